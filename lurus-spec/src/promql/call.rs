//! Functions and aggregations, with checks of their arguments.

use super::keywords::{AGGREGATIONS, EXPERIMENTAL_NAMES, FUNCTIONS, LastArgument};
use super::{Feature, Form, Kind, Operand, ParseError, Parser, error};
use crate::report::nearest;

impl Parser<'_> {
    /// Reads a call after its name.
    pub(super) fn parse_call(&mut self, name: &str, offset: usize) -> Result<Operand, ParseError> {
        let Ok(index) = FUNCTIONS.binary_search_by_key(&name, |function| function.name) else {
            if EXPERIMENTAL_NAMES.contains(&&*name.to_ascii_lowercase()) {
                let why =
                    format!("`{name}` is an experiment, which the server refuses without a flag");
                return Err(error(offset, why));
            }
            let names = FUNCTIONS.iter().filter(|function| function.until.is_none());
            let names = names.map(|function| function.name);
            let known = names.chain(AGGREGATIONS.iter().map(|(name, _)| *name));
            let suggestion = nearest(name, known);
            let hint =
                suggestion.map_or_default(|suggestion| format!("; did you mean `{suggestion}`?"));
            return Err(error(
                offset,
                format!("there is no function `{name}`{hint}"),
            ));
        };
        let function = &FUNCTIONS[index];
        if function.since.is_some() || function.until.is_some() {
            self.features.push(Feature {
                offset,
                name: format!("function `{name}`"),
                since: function.since,
                until: function.until,
            });
        }
        let arguments = self.parse_arguments(name)?;
        let takes = function.parameters;
        let (min, max) = match function.last_argument {
            LastArgument::Required => (takes.len(), Some(takes.len())),
            LastArgument::Optional => (takes.len() - 1, Some(takes.len())),
            LastArgument::Repeated => (takes.len() - 1, None),
        };
        check_argument_count(name, offset, arguments.len(), min, max)?;
        // Repeated arguments have the type of the last one.
        let kinds = takes.iter().chain(takes.last().into_iter().cycle());
        for (argument, kind) in arguments.iter().zip(kinds) {
            check_argument(name, *argument, *kind)?;
        }
        Ok(Operand::new(offset, function.returns))
    }

    /// Reads an aggregation after its name; `None` if the name is that of a series.
    pub(super) fn parse_aggregation(
        &mut self,
        name: &str,
        at: usize,
    ) -> Option<Result<Operand, ParseError>> {
        let aggregation = AGGREGATIONS.iter().find(|(known, _)| *known == name)?;
        let by = self.parse_grouping();
        if by.is_none() && self.peek() != Some('(') {
            return None;
        }
        Some(self.parse_aggregation_arguments(*aggregation, by, at))
    }

    /// `by` or `without`, when it is next.
    fn parse_grouping(&mut self) -> Option<&'static str> {
        let mut words = ["by", "without"].into_iter();
        words.find(|word| self.eat_keyword(word))
    }

    fn parse_aggregation_arguments(
        &mut self,
        (name, of): (&str, Option<Kind>),
        by: Option<&str>,
        at: usize,
    ) -> Result<Operand, ParseError> {
        if let Some(by) = by {
            self.parse_labels(by)?;
            if self.peek() != Some('(') {
                let why = "`(` is missing after the labels of an aggregation";
                return Err(error(self.position, why));
            }
        }
        let arguments = self.parse_arguments(name)?;
        if by.is_none()
            && let Some(by) = self.parse_grouping()
        {
            self.parse_labels(by)?;
        }
        let takes: Vec<Kind> = of.into_iter().chain([Kind::InstantVector]).collect();
        let count = takes.len();
        check_argument_count(name, at, arguments.len(), count, Some(count))?;
        for (argument, kind) in arguments.iter().zip(takes) {
            check_argument(name, *argument, kind)?;
        }
        Ok(Operand::new(at, Kind::InstantVector))
    }

    /// The arguments in brackets after a name.
    fn parse_arguments(&mut self, name: &str) -> Result<Vec<Operand>, ParseError> {
        let open = self.expect_open_paren(name)?;
        let mut arguments = Vec::new();
        if self.peek() == Some(')') {
            self.position += 1;
            return Ok(arguments);
        }
        loop {
            arguments.push(self.parse_expression(0)?);
            match self.peek() {
                Some(',') => self.position += 1,
                Some(')') => {
                    self.position += 1;
                    return Ok(arguments);
                }
                Some(_) => return Err(self.missing_operator_error()),
                None => return Err(error(open, "this bracket is never closed")),
            }
        }
    }
}

fn check_argument_count(
    name: &str,
    at: usize,
    argument_count: usize,
    min: usize,
    max: Option<usize>,
) -> Result<(), ParseError> {
    if argument_count >= min && max.is_none_or(|max| argument_count <= max) {
        return Ok(());
    }
    let bound = match max {
        Some(max) if max == min => String::new(),
        Some(max) if argument_count > max => "at most ".to_owned(),
        Some(_) | None => "at least ".to_owned(),
    };
    let wanted = max.filter(|max| argument_count > *max).unwrap_or(min);
    let many = if wanted == 1 { "" } else { "s" };
    let why =
        format!("`{name}` takes {bound}{wanted} argument{many}, and here are {argument_count}");
    Err(error(at, why))
}

/// Checks the type of an argument.
fn check_argument(name: &str, argument: Operand, wanted: Kind) -> Result<(), ParseError> {
    let actual_kind = argument.kind;
    if actual_kind == wanted {
        return Ok(());
    }
    let why = match (wanted, actual_kind) {
        (Kind::RangeVector, Kind::InstantVector) if argument.form == Form::Selector => {
            format!("`{name}` needs a range; write `…[5m]`")
        }
        (Kind::RangeVector, Kind::InstantVector) => {
            format!("`{name}` needs a range; put it around the series: `{name}(…[5m])`")
        }
        (Kind::InstantVector, Kind::RangeVector) => {
            format!("`{name}` needs an instant vector; leave out the range `[…]`")
        }
        (Kind::InstantVector, Kind::Scalar) => {
            format!("`{name}` takes series here, and this is a number")
        }
        (Kind::InstantVector | Kind::RangeVector, _) => {
            format!("`{name}` takes series here, and no {}", actual_kind.label())
        }
        (Kind::Scalar, Kind::InstantVector) => {
            format!("`{name}` takes a number here; of a single series write `scalar(…)`")
        }
        (Kind::Scalar, _) => format!(
            "`{name}` takes a number here, and no {}",
            actual_kind.label()
        ),
        (Kind::Text, _) => format!("`{name}` takes a text in quotes here"),
    };
    Err(error(argument.offset, why))
}
