//! The keywords, operators and functions of PromQL, as in `promql/parser/functions.go` and `generated_parser.y` of
//! [`RELEASE`].

use super::Kind::{self, InstantVector, RangeVector, Scalar, Text};

/// The release of Prometheus whose language this is. For a newer one, compare these tables with its sources, and add what
/// is new with its `since`.
pub const RELEASE: &str = "3.13.2";

pub(super) struct Operator {
    /// As it is written; a word, in whatever letters.
    pub(super) sign: &'static str,
    /// How tightly it binds: more than those of smaller numbers.
    pub(super) binds: u8,
    pub(super) operation: Operation,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Operation {
    /// Joins sets of series.
    Set,
    Comparison,
    Arithmetic,
    /// Like arithmetic, but evaluated from the right.
    Power,
}

/// Every operator; those that begin with another one before it.
pub(super) const OPERATORS: &[Operator] = &[
    operator("or", 1, Operation::Set),
    operator("and", 2, Operation::Set),
    operator("unless", 2, Operation::Set),
    operator(TRIMS[0], 3, Operation::Arithmetic),
    operator(TRIMS[1], 3, Operation::Arithmetic),
    operator("==", 3, Operation::Comparison),
    operator("!=", 3, Operation::Comparison),
    operator("<=", 3, Operation::Comparison),
    operator(">=", 3, Operation::Comparison),
    operator("<", 3, Operation::Comparison),
    operator(">", 3, Operation::Comparison),
    operator("+", 4, Operation::Arithmetic),
    operator("-", 4, Operation::Arithmetic),
    operator("*", 5, Operation::Arithmetic),
    operator("/", 5, Operation::Arithmetic),
    operator("%", 5, Operation::Arithmetic),
    operator("atan2", 5, Operation::Arithmetic),
    operator("^", 6, Operation::Power),
];

const fn operator(sign: &'static str, binds: u8, operation: Operation) -> Operator {
    Operator {
        sign,
        binds,
        operation,
    }
}

/// The operators that cut off a part of a histogram, which are new in 3.11.
pub(super) const TRIMS: [&str; 2] = ["</", ">/"];

/// Words by which no series is selected. Any other one may be the name of a series.
pub(super) const NEVER_SERIES: &[&str] = &[
    "atan2",
    "bool",
    "group_left",
    "group_right",
    "ignoring",
    "on",
];

/// What makes one series of many, with the type of its parameter before the series.
pub(super) const AGGREGATIONS: &[(&str, Option<Kind>)] = &[
    ("avg", None),
    ("bottomk", Some(Scalar)),
    ("count", None),
    ("count_values", Some(Text)),
    ("group", None),
    ("max", None),
    ("min", None),
    ("quantile", Some(Scalar)),
    ("stddev", None),
    ("stdvar", None),
    ("sum", None),
    ("topk", Some(Scalar)),
];

/// Functions, aggregations and modifiers that a server knows only when it is started with a flag, which no generated one is.
pub(super) const EXPERIMENTS: &[&str] = &[
    "double_exponential_smoothing",
    "end",
    "fill",
    "fill_left",
    "fill_right",
    "first_over_time",
    "histogram_quantiles",
    "info",
    "limit_ratio",
    "limitk",
    "mad_over_time",
    "max_of",
    "min_of",
    "range",
    "sort_by_label",
    "sort_by_label_desc",
    "start",
    "step",
    "ts_of_first_over_time",
    "ts_of_last_over_time",
    "ts_of_max_over_time",
    "ts_of_min_over_time",
];

pub(super) struct Function {
    pub(super) name: &'static str,
    pub(super) parameters: &'static [Kind],
    pub(super) last: LastArgument,
    pub(super) returns: Kind,
    /// The first release that has it; none when all old ones do.
    pub(super) since: Option<&'static str>,
    /// The first release without it.
    pub(super) until: Option<&'static str>,
}

/// How often the last argument of a function stands there.
#[derive(Clone, Copy)]
pub(super) enum LastArgument {
    /// Once.
    Required,
    /// Once or not at all.
    Optional,
    /// Any number of times, including none.
    Repeated,
}

const fn of(name: &'static str, parameters: &'static [Kind]) -> Function {
    Function {
        name,
        parameters,
        last: LastArgument::Required,
        returns: InstantVector,
        since: None,
        until: None,
    }
}

impl Function {
    const fn last(self, last: LastArgument) -> Self {
        Self { last, ..self }
    }

    const fn number(self) -> Self {
        Self {
            returns: Scalar,
            ..self
        }
    }

    const fn since(self, release: &'static str) -> Self {
        Self {
            since: Some(release),
            ..self
        }
    }

    const fn until(self, release: &'static str) -> Self {
        Self {
            until: Some(release),
            ..self
        }
    }
}

/// Every function that needs no server flag, sorted for binary search.
pub(super) const FUNCTIONS: &[Function] = &[
    of("abs", &[InstantVector]),
    of("absent", &[InstantVector]),
    of("absent_over_time", &[RangeVector]),
    of("acos", &[InstantVector]),
    of("acosh", &[InstantVector]),
    of("asin", &[InstantVector]),
    of("asinh", &[InstantVector]),
    of("atan", &[InstantVector]),
    of("atanh", &[InstantVector]),
    of("avg_over_time", &[RangeVector]),
    of("ceil", &[InstantVector]),
    of("changes", &[RangeVector]),
    of("clamp", &[InstantVector, Scalar, Scalar]),
    of("clamp_max", &[InstantVector, Scalar]),
    of("clamp_min", &[InstantVector, Scalar]),
    of("cos", &[InstantVector]),
    of("cosh", &[InstantVector]),
    of("count_over_time", &[RangeVector]),
    of("day_of_month", &[InstantVector]).last(LastArgument::Optional),
    of("day_of_week", &[InstantVector]).last(LastArgument::Optional),
    of("day_of_year", &[InstantVector]).last(LastArgument::Optional),
    of("days_in_month", &[InstantVector]).last(LastArgument::Optional),
    of("deg", &[InstantVector]),
    of("delta", &[RangeVector]),
    of("deriv", &[RangeVector]),
    of("exp", &[InstantVector]),
    of("floor", &[InstantVector]),
    of("histogram_avg", &[InstantVector]).since("2.51"),
    of("histogram_count", &[InstantVector]),
    of("histogram_fraction", &[Scalar, Scalar, InstantVector]),
    of("histogram_quantile", &[Scalar, InstantVector]),
    of("histogram_stddev", &[InstantVector]),
    of("histogram_stdvar", &[InstantVector]),
    of("histogram_sum", &[InstantVector]),
    of("holt_winters", &[RangeVector, Scalar, Scalar]).until("3.0"),
    of("hour", &[InstantVector]).last(LastArgument::Optional),
    of("idelta", &[RangeVector]),
    of("increase", &[RangeVector]),
    of("irate", &[RangeVector]),
    of("label_join", &[InstantVector, Text, Text, Text]).last(LastArgument::Repeated),
    of("label_replace", &[InstantVector, Text, Text, Text, Text]),
    of("last_over_time", &[RangeVector]),
    of("ln", &[InstantVector]),
    of("log10", &[InstantVector]),
    of("log2", &[InstantVector]),
    of("max_over_time", &[RangeVector]),
    of("min_over_time", &[RangeVector]),
    of("minute", &[InstantVector]).last(LastArgument::Optional),
    of("month", &[InstantVector]).last(LastArgument::Optional),
    of("pi", &[]).number(),
    of("predict_linear", &[RangeVector, Scalar]),
    of("present_over_time", &[RangeVector]),
    of("quantile_over_time", &[Scalar, RangeVector]),
    of("rad", &[InstantVector]),
    of("rate", &[RangeVector]),
    of("resets", &[RangeVector]),
    of("round", &[InstantVector, Scalar]).last(LastArgument::Optional),
    of("scalar", &[InstantVector]).number(),
    of("sgn", &[InstantVector]),
    of("sin", &[InstantVector]),
    of("sinh", &[InstantVector]),
    of("sort", &[InstantVector]),
    of("sort_desc", &[InstantVector]),
    of("sqrt", &[InstantVector]),
    of("stddev_over_time", &[RangeVector]),
    of("stdvar_over_time", &[RangeVector]),
    of("sum_over_time", &[RangeVector]),
    of("tan", &[InstantVector]),
    of("tanh", &[InstantVector]),
    of("time", &[]).number(),
    of("timestamp", &[InstantVector]),
    of("vector", &[Scalar]),
    of("year", &[InstantVector]).last(LastArgument::Optional),
];
