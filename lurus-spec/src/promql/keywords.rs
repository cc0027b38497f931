//! The keywords, operators and functions of PromQL, as in `promql/parser/functions.go` and `generated_parser.y` of
//! [`RELEASE`].

use super::Kind::{self, Number, Series, Span, Text};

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
    ("bottomk", Some(Number)),
    ("count", None),
    ("count_values", Some(Text)),
    ("group", None),
    ("max", None),
    ("min", None),
    ("quantile", Some(Number)),
    ("stddev", None),
    ("stdvar", None),
    ("sum", None),
    ("topk", Some(Number)),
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
    pub(super) takes: &'static [Kind],
    pub(super) last: Last,
    pub(super) gives: Kind,
    /// The first release that has it; none when all old ones do.
    pub(super) since: Option<&'static str>,
    /// The first release without it.
    pub(super) until: Option<&'static str>,
}

/// How often the last argument of a function stands there.
#[derive(Clone, Copy)]
pub(super) enum Last {
    /// Once.
    Needed,
    /// Once or not at all.
    Optional,
    /// Any number of times, including none.
    Repeated,
}

const fn of(name: &'static str, takes: &'static [Kind]) -> Function {
    Function {
        name,
        takes,
        last: Last::Needed,
        gives: Series,
        since: None,
        until: None,
    }
}

impl Function {
    const fn last(self, last: Last) -> Self {
        Self { last, ..self }
    }

    const fn number(self) -> Self {
        Self {
            gives: Number,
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
    of("abs", &[Series]),
    of("absent", &[Series]),
    of("absent_over_time", &[Span]),
    of("acos", &[Series]),
    of("acosh", &[Series]),
    of("asin", &[Series]),
    of("asinh", &[Series]),
    of("atan", &[Series]),
    of("atanh", &[Series]),
    of("avg_over_time", &[Span]),
    of("ceil", &[Series]),
    of("changes", &[Span]),
    of("clamp", &[Series, Number, Number]),
    of("clamp_max", &[Series, Number]),
    of("clamp_min", &[Series, Number]),
    of("cos", &[Series]),
    of("cosh", &[Series]),
    of("count_over_time", &[Span]),
    of("day_of_month", &[Series]).last(Last::Optional),
    of("day_of_week", &[Series]).last(Last::Optional),
    of("day_of_year", &[Series]).last(Last::Optional),
    of("days_in_month", &[Series]).last(Last::Optional),
    of("deg", &[Series]),
    of("delta", &[Span]),
    of("deriv", &[Span]),
    of("exp", &[Series]),
    of("floor", &[Series]),
    of("histogram_avg", &[Series]).since("2.51"),
    of("histogram_count", &[Series]),
    of("histogram_fraction", &[Number, Number, Series]),
    of("histogram_quantile", &[Number, Series]),
    of("histogram_stddev", &[Series]),
    of("histogram_stdvar", &[Series]),
    of("histogram_sum", &[Series]),
    of("holt_winters", &[Span, Number, Number]).until("3.0"),
    of("hour", &[Series]).last(Last::Optional),
    of("idelta", &[Span]),
    of("increase", &[Span]),
    of("irate", &[Span]),
    of("label_join", &[Series, Text, Text, Text]).last(Last::Repeated),
    of("label_replace", &[Series, Text, Text, Text, Text]),
    of("last_over_time", &[Span]),
    of("ln", &[Series]),
    of("log10", &[Series]),
    of("log2", &[Series]),
    of("max_over_time", &[Span]),
    of("min_over_time", &[Span]),
    of("minute", &[Series]).last(Last::Optional),
    of("month", &[Series]).last(Last::Optional),
    of("pi", &[]).number(),
    of("predict_linear", &[Span, Number]),
    of("present_over_time", &[Span]),
    of("quantile_over_time", &[Number, Span]),
    of("rad", &[Series]),
    of("rate", &[Span]),
    of("resets", &[Span]),
    of("round", &[Series, Number]).last(Last::Optional),
    of("scalar", &[Series]).number(),
    of("sgn", &[Series]),
    of("sin", &[Series]),
    of("sinh", &[Series]),
    of("sort", &[Series]),
    of("sort_desc", &[Series]),
    of("sqrt", &[Series]),
    of("stddev_over_time", &[Span]),
    of("stdvar_over_time", &[Span]),
    of("sum_over_time", &[Span]),
    of("tan", &[Series]),
    of("tanh", &[Series]),
    of("time", &[]).number(),
    of("timestamp", &[Series]),
    of("vector", &[Number]),
    of("year", &[Series]).last(Last::Optional),
];
