//! Reads PromQL expressions.
//!
//! In: an expression from a rule or a panel. Out: the series that it selects, with the position of each part in bytes,
//! and the type of its value; or the first error. Argument types of functions and operators are checked, because a
//! server does not start with an invalid expression. It does not know which series exist.
//!
//! The language is that of [`PROMETHEUS_RELEASE`]. Where older releases differ, the query has a [`Feature`].

mod call;
mod expression;
mod keywords;
mod lexer;
mod pattern;
mod select;

use crate::literal::Duration;
pub use keywords::PROMETHEUS_RELEASE;
pub use lexer::parse_duration;
pub(crate) use lexer::unquote;

/// The series that an expression selects, and the type of its value.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Query {
    /// The selected series, in the order of the text.
    pub selectors: Vec<Selector>,
    /// The type of its value.
    pub value_type: Kind,
    /// The parts that not every release of the server understands.
    pub features: Vec<Feature>,
}

/// A part of an expression that some releases of the server refuse.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Feature {
    /// Where it stands.
    pub offset: usize,
    /// What it is, as in "Prometheus 2.48 has no …".
    pub name: String,
    /// The first release that has it; none when all old ones do.
    pub since: Option<&'static str>,
    /// The first release without it.
    pub until: Option<&'static str>,
}

/// The type of an expression's value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Kind {
    /// One number, as `time()` is.
    Scalar,
    /// A text in quotes.
    Text,
    /// A value of each series, as `up` is.
    #[default]
    InstantVector,
    /// All values of each series over a span of time, as `up[5m]` is.
    RangeVector,
}

/// Series that an expression selects.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Selector {
    /// The name before the braces. A name in quotes between them is a condition on `__name__`.
    pub name: Option<String>,
    /// The conditions between them.
    pub matchers: Vec<Matcher>,
    /// The time range in `[5m]`; `None` for a subquery, which reads results and not samples.
    pub range: Option<Duration>,
    /// Where it begins.
    pub offset: usize,
}

/// A condition on a label.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Matcher {
    /// The label.
    pub label: String,
    /// How it is compared.
    pub op: MatchOp,
    /// The value to compare with.
    pub value: String,
    /// Where the label stands.
    pub offset: usize,
    /// The position of the value, without the opening quote.
    pub value_offset: usize,
}

/// How a label is compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MatchOp {
    /// `=`
    Equal,
    /// `!=`
    NotEqual,
    /// `=~`
    Matches,
    /// `!~`
    NotMatches,
}

/// An error in an expression.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParseError {
    /// Where, in bytes from its beginning.
    pub offset: usize,
    /// The problem, in lower case: the message follows the expression as its own sentence.
    pub reason: String,
}

/// Reads an expression.
///
/// ```
/// use lurus_spec::promql::parse;
///
/// let query = parse(r#"rate(http_requests_total{code=~"5.."}[5m]) > 1"#).unwrap();
/// assert_eq!(query.selectors[0].name.as_deref(), Some("http_requests_total"));
/// assert_eq!(query.selectors[0].matchers[0].value, "5..");
///
/// assert_eq!(parse("sum(up").unwrap_err().offset, 3);
/// assert_eq!(parse("rate(up)").unwrap_err().offset, 5);
/// ```
///
/// # Errors
/// The first place that is not valid PromQL.
pub fn parse(expression: &str) -> Result<Query, ParseError> {
    let mut parser = Parser::new(expression);
    let whole = parser.parse_expression(0)?;
    match parser.peek() {
        None => Ok(Query {
            selectors: parser.selectors,
            value_type: whole.kind,
            features: parser.features,
        }),
        Some(')') => Err(error(parser.position, "`)` closes nothing")),
        Some(_) => Err(parser.missing_operator_error()),
    }
}

/// A call of each function with all its arguments, and then one of each experiment, for whoever compares the tables with a server.
pub fn sample_calls() -> impl Iterator<Item = String> {
    let functions = keywords::FUNCTIONS.iter().map(|function| {
        let takes = function.parameters.iter().map(|kind| match kind {
            Kind::Scalar => "1",
            Kind::Text => "\"a\"",
            Kind::InstantVector => "up",
            Kind::RangeVector => "up[5m]",
        });
        format!(
            "{}({})",
            function.name,
            takes.collect::<Vec<_>>().join(", ")
        )
    });
    functions.chain(
        keywords::EXPERIMENTAL_NAMES
            .iter()
            .map(|name| format!("{name}(up)")),
    )
}

struct Parser<'a> {
    text: &'a str,
    position: usize,
    /// How many expressions are being read, one inside the other.
    depth: usize,
    selectors: Vec<Selector>,
    features: Vec<Feature>,
}

/// A part of an expression, as the surrounding expression sees it.
#[derive(Clone, Copy)]
struct Operand {
    offset: usize,
    kind: Kind,
    form: Form,
}

/// The suffixes that a part may have.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    /// A selector, which a span of time may follow.
    Selector,
    /// Something with a span of time.
    Ranged,
    /// Anything else.
    Other,
}

impl<'a> Parser<'a> {
    fn new(text: &'a str) -> Self {
        Self {
            text,
            position: 0,
            depth: 0,
            selectors: Vec::new(),
            features: Vec::new(),
        }
    }

    /// Notes a part that releases before this one refuse.
    fn record_feature(&mut self, offset: usize, name: impl Into<String>, since: &'static str) {
        self.features.push(Feature {
            offset,
            name: name.into(),
            since: Some(since),
            until: None,
        });
    }
}

impl Operand {
    /// A part that has no suffixes of its own.
    fn new(offset: usize, kind: Kind) -> Self {
        let form = Form::Other;
        Self { offset, kind, form }
    }
}

fn error(offset: usize, why: impl Into<String>) -> ParseError {
    ParseError {
        offset,
        reason: why.into(),
    }
}

impl Selector {
    /// The name of the series, wherever it is said: before the braces or as `__name__="…"` between them.
    pub fn series_name(&self) -> Option<&str> {
        let mut matchers = self.matchers.iter();
        let named =
            matchers.find(|matcher| matcher.label == "__name__" && matcher.op == MatchOp::Equal);
        let name = self.name.as_deref();
        name.or(named.map(|matcher| matcher.value.as_str()))
    }
}

#[cfg(test)]
mod tests;
