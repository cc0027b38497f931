//! Functions and aggregations, with checks of their arguments.

use super::keywords::{AGGREGATIONS, EXPERIMENTS, FUNCTIONS, Last};
use super::{Feature, Form, Kind, Mistake, Part, Reader, mistake};
use crate::report::nearest;

impl Reader<'_> {
    /// Reads a call after its name.
    pub(super) fn call(&mut self, name: &str, at: usize) -> Result<Part, Mistake> {
        let Ok(index) = FUNCTIONS.binary_search_by_key(&name, |function| function.name) else {
            if EXPERIMENTS.contains(&&*name.to_ascii_lowercase()) {
                let why =
                    format!("`{name}` is an experiment, which the server refuses without a flag");
                return Err(mistake(at, why));
            }
            let names = FUNCTIONS.iter().filter(|function| function.until.is_none());
            let names = names.map(|function| function.name);
            let known = names.chain(AGGREGATIONS.iter().map(|(name, _)| *name));
            let meant = nearest(name, known);
            let ask = meant.map_or_default(|meant| format!("; did you mean `{meant}`?"));
            return Err(mistake(at, format!("there is no function `{name}`{ask}")));
        };
        let function = &FUNCTIONS[index];
        if function.since.is_some() || function.until.is_some() {
            self.features.push(Feature {
                at,
                name: format!("function `{name}`"),
                since: function.since,
                until: function.until,
            });
        }
        let arguments = self.arguments(name)?;
        let takes = function.takes;
        let (least, most) = match function.last {
            Last::Needed => (takes.len(), Some(takes.len())),
            Last::Optional => (takes.len() - 1, Some(takes.len())),
            Last::Repeated => (takes.len() - 1, None),
        };
        counted(name, at, arguments.len(), least, most)?;
        // Repeated arguments have the type of the last one.
        let kinds = takes.iter().chain(takes.last().into_iter().cycle());
        for (argument, kind) in arguments.iter().zip(kinds) {
            fits(name, *argument, *kind)?;
        }
        Ok(Part::new(at, function.gives))
    }

    /// Reads an aggregation after its name; `None` if the name is that of a series.
    pub(super) fn aggregation(&mut self, name: &str, at: usize) -> Option<Result<Part, Mistake>> {
        let aggregation = AGGREGATIONS.iter().find(|(known, _)| *known == name)?;
        let by = self.by();
        if by.is_none() && self.peek() != Some('(') {
            return None;
        }
        Some(self.aggregated(*aggregation, by, at))
    }

    /// `by` or `without`, when it is next.
    fn by(&mut self) -> Option<&'static str> {
        let mut words = ["by", "without"].into_iter();
        words.find(|word| self.next_is(word))
    }

    fn aggregated(
        &mut self,
        (name, of): (&str, Option<Kind>),
        by: Option<&str>,
        at: usize,
    ) -> Result<Part, Mistake> {
        if let Some(by) = by {
            self.labels(by)?;
            if self.peek() != Some('(') {
                let why = "`(` is missing after the labels of an aggregation";
                return Err(mistake(self.at, why));
            }
        }
        let arguments = self.arguments(name)?;
        if by.is_none()
            && let Some(by) = self.by()
        {
            self.labels(by)?;
        }
        let takes: Vec<Kind> = of.into_iter().chain([Kind::Series]).collect();
        let count = takes.len();
        counted(name, at, arguments.len(), count, Some(count))?;
        for (argument, kind) in arguments.iter().zip(takes) {
            fits(name, *argument, kind)?;
        }
        Ok(Part::new(at, Kind::Series))
    }

    /// The arguments in brackets after a name.
    fn arguments(&mut self, name: &str) -> Result<Vec<Part>, Mistake> {
        let open = self.open(name)?;
        let mut arguments = Vec::new();
        if self.peek() == Some(')') {
            self.at += 1;
            return Ok(arguments);
        }
        loop {
            arguments.push(self.expression(0)?);
            match self.peek() {
                Some(',') => self.at += 1,
                Some(')') => {
                    self.at += 1;
                    return Ok(arguments);
                }
                Some(_) => return Err(self.between()),
                None => return Err(mistake(open, "this bracket is never closed")),
            }
        }
    }
}

fn counted(
    name: &str,
    at: usize,
    given: usize,
    least: usize,
    most: Option<usize>,
) -> Result<(), Mistake> {
    if given >= least && most.is_none_or(|most| given <= most) {
        return Ok(());
    }
    let bound = match most {
        Some(most) if most == least => String::new(),
        Some(most) if given > most => "at most ".to_owned(),
        Some(_) | None => "at least ".to_owned(),
    };
    let wanted = most.filter(|most| given > *most).unwrap_or(least);
    let many = if wanted == 1 { "" } else { "s" };
    let why = format!("`{name}` takes {bound}{wanted} argument{many}, and here are {given}");
    Err(mistake(at, why))
}

/// Checks the type of an argument.
fn fits(name: &str, argument: Part, wanted: Kind) -> Result<(), Mistake> {
    let given = argument.kind;
    if given == wanted {
        return Ok(());
    }
    let why = match (wanted, given) {
        (Kind::Span, Kind::Series) if argument.form == Form::Selector => {
            format!("`{name}` needs a range; write `…[5m]`")
        }
        (Kind::Span, Kind::Series) => {
            format!("`{name}` needs a range; put it around the series: `{name}(…[5m])`")
        }
        (Kind::Series, Kind::Span) => {
            format!("`{name}` needs an instant vector; leave out the range `[…]`")
        }
        (Kind::Series, Kind::Number) => {
            format!("`{name}` takes series here, and this is a number")
        }
        (Kind::Series | Kind::Span, _) => {
            format!("`{name}` takes series here, and no {}", given.said())
        }
        (Kind::Number, Kind::Series) => {
            format!("`{name}` takes a number here; of a single series write `scalar(…)`")
        }
        (Kind::Number, _) => format!("`{name}` takes a number here, and no {}", given.said()),
        (Kind::Text, _) => format!("`{name}` takes a text in quotes here"),
    };
    Err(mistake(argument.at, why))
}
