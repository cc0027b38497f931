//! The keywords, operators and functions of PromQL, as in `promql/parser/functions.go` and `generated_parser.y` of
//! [`PROMETHEUS_RELEASE`].

use super::Kind::{self, InstantVector, RangeVector, Scalar, Text};

/// The release of Prometheus whose language this is. For a newer one, compare these tables with its sources, and add what
/// is new with its `since`.
pub const PROMETHEUS_RELEASE: &str = "3.13.2";

pub(super) struct Operator {
    /// As it is written; a word, in whatever letters.
    pub(super) symbol: &'static str,
    /// How tightly it binds: more than those of smaller numbers.
    pub(super) precedence: u8,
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
    operator(TRIM_OPERATORS[0], 3, Operation::Arithmetic),
    operator(TRIM_OPERATORS[1], 3, Operation::Arithmetic),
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

const fn operator(symbol: &'static str, precedence: u8, operation: Operation) -> Operator {
    Operator {
        symbol,
        precedence,
        operation,
    }
}

/// The operators that cut off a part of a histogram, which are new in 3.11.
pub(super) const TRIM_OPERATORS: [&str; 2] = ["</", ">/"];

/// Words by which no series is selected. Any other one may be the name of a series.
pub(super) const RESERVED_WORDS: &[&str] = &[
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
pub(super) const EXPERIMENTAL_NAMES: &[&str] = &[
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
    pub(super) last_argument: LastArgument,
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

const fn function(name: &'static str, parameters: &'static [Kind]) -> Function {
    Function {
        name,
        parameters,
        last_argument: LastArgument::Required,
        returns: InstantVector,
        since: None,
        until: None,
    }
}

impl Function {
    const fn last_argument(self, last_argument: LastArgument) -> Self {
        Self {
            last_argument,
            ..self
        }
    }

    const fn returning_scalar(self) -> Self {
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
    function("abs", &[InstantVector]),
    function("absent", &[InstantVector]),
    function("absent_over_time", &[RangeVector]),
    function("acos", &[InstantVector]),
    function("acosh", &[InstantVector]),
    function("asin", &[InstantVector]),
    function("asinh", &[InstantVector]),
    function("atan", &[InstantVector]),
    function("atanh", &[InstantVector]),
    function("avg_over_time", &[RangeVector]),
    function("ceil", &[InstantVector]),
    function("changes", &[RangeVector]),
    function("clamp", &[InstantVector, Scalar, Scalar]),
    function("clamp_max", &[InstantVector, Scalar]),
    function("clamp_min", &[InstantVector, Scalar]),
    function("cos", &[InstantVector]),
    function("cosh", &[InstantVector]),
    function("count_over_time", &[RangeVector]),
    function("day_of_month", &[InstantVector]).last_argument(LastArgument::Optional),
    function("day_of_week", &[InstantVector]).last_argument(LastArgument::Optional),
    function("day_of_year", &[InstantVector]).last_argument(LastArgument::Optional),
    function("days_in_month", &[InstantVector]).last_argument(LastArgument::Optional),
    function("deg", &[InstantVector]),
    function("delta", &[RangeVector]),
    function("deriv", &[RangeVector]),
    function("exp", &[InstantVector]),
    function("floor", &[InstantVector]),
    function("histogram_avg", &[InstantVector]).since("2.51"),
    function("histogram_count", &[InstantVector]),
    function("histogram_fraction", &[Scalar, Scalar, InstantVector]),
    function("histogram_quantile", &[Scalar, InstantVector]),
    function("histogram_stddev", &[InstantVector]),
    function("histogram_stdvar", &[InstantVector]),
    function("histogram_sum", &[InstantVector]),
    function("holt_winters", &[RangeVector, Scalar, Scalar]).until("3.0"),
    function("hour", &[InstantVector]).last_argument(LastArgument::Optional),
    function("idelta", &[RangeVector]),
    function("increase", &[RangeVector]),
    function("irate", &[RangeVector]),
    function("label_join", &[InstantVector, Text, Text, Text])
        .last_argument(LastArgument::Repeated),
    function("label_replace", &[InstantVector, Text, Text, Text, Text]),
    function("last_over_time", &[RangeVector]),
    function("ln", &[InstantVector]),
    function("log10", &[InstantVector]),
    function("log2", &[InstantVector]),
    function("max_over_time", &[RangeVector]),
    function("min_over_time", &[RangeVector]),
    function("minute", &[InstantVector]).last_argument(LastArgument::Optional),
    function("month", &[InstantVector]).last_argument(LastArgument::Optional),
    function("pi", &[]).returning_scalar(),
    function("predict_linear", &[RangeVector, Scalar]),
    function("present_over_time", &[RangeVector]),
    function("quantile_over_time", &[Scalar, RangeVector]),
    function("rad", &[InstantVector]),
    function("rate", &[RangeVector]),
    function("resets", &[RangeVector]),
    function("round", &[InstantVector, Scalar]).last_argument(LastArgument::Optional),
    function("scalar", &[InstantVector]).returning_scalar(),
    function("sgn", &[InstantVector]),
    function("sin", &[InstantVector]),
    function("sinh", &[InstantVector]),
    function("sort", &[InstantVector]),
    function("sort_desc", &[InstantVector]),
    function("sqrt", &[InstantVector]),
    function("stddev_over_time", &[RangeVector]),
    function("stdvar_over_time", &[RangeVector]),
    function("sum_over_time", &[RangeVector]),
    function("tan", &[InstantVector]),
    function("tanh", &[InstantVector]),
    function("time", &[]).returning_scalar(),
    function("timestamp", &[InstantVector]),
    function("vector", &[Scalar]),
    function("year", &[InstantVector]).last_argument(LastArgument::Optional),
];
