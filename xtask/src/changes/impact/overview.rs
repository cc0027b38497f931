//! Shortens the steps of a change: a step that many hosts share is one line, and long lists end with a count.
//!
//! Every kind of cost of every target stays.

use std::collections::{BTreeMap, BTreeSet};

use super::{TargetCost, row};
use crate::changes::effect::Severity;
use crate::system::terminal::{HEADING, pluralize};

/// The size of a screen, without the lines of the prompt and of the closing hint.
const SCREEN_ROWS: usize = 40;
const SCREEN_COLUMNS: usize = 160;
/// How many characters of a step leave room for its cost and its hosts.
const STEP_WIDTH: usize = 110;

/// Whether a text fits on a screen that wraps long lines.
pub(crate) fn fits_screen(text: &str) -> bool {
    let rows = |line: &str| line.chars().count().div_ceil(SCREEN_COLUMNS).max(1);
    text.lines().take(SCREEN_ROWS + 1).map(rows).sum::<usize>() <= SCREEN_ROWS
}

pub(in crate::changes) struct Overview<'s> {
    targets: Targets<'s>,
    /// The places whose files cannot be compared.
    unknown: Vec<&'s TargetCost>,
}

/// Steps that differ only in their hosts and in the numbers of their members.
struct SimilarSteps<'s> {
    first: &'s str,
    hosts: Vec<&'s str>,
}

/// The steps of each target, by their cost and by what they have in common.
type Targets<'s> = BTreeMap<&'s str, BTreeMap<Severity, BTreeMap<String, SimilarSteps<'s>>>>;

fn targets<'s>(target_costs: &'s [TargetCost], fresh: &BTreeSet<String>) -> Targets<'s> {
    let mut targets = Targets::new();
    for TargetCost { place, lines } in target_costs {
        let (target, host) = match place.rsplit_once('/') {
            Some((target, host)) if target.contains('/') => (target, Some(host)),
            Some(_) | None => (place.as_str(), None),
        };
        for line in lines.iter().flatten() {
            // That a new host has to be set up goes without saying.
            let is_set_up = fresh.contains(place) && line.text.starts_with("the host");
            if line.severity == Severity::Nothing || is_set_up {
                continue;
            }
            let shape = host.map_or_else(|| line.text.clone(), |host| shape(&line.text, host));
            let steps = targets
                .entry(target)
                .or_default()
                .entry(line.severity)
                .or_default();
            let similar = steps.entry(shape).or_insert(SimilarSteps {
                first: &line.text,
                hosts: Vec::new(),
            });
            if similar.hosts.last() != host.as_ref() {
                similar.hosts.extend(host);
            }
        }
    }
    targets
}

fn shape(step: &str, host: &str) -> String {
    let step = step.replace(&format!("-{host}"), "");
    step.replace(|c: char| c.is_ascii_digit(), "")
}

impl<'s> Overview<'s> {
    /// `fresh` has the places in which nothing has run so far.
    pub(in crate::changes) fn of(target_costs: &'s [TargetCost], fresh: &BTreeSet<String>) -> Self {
        Self {
            targets: targets(target_costs, fresh),
            unknown: target_costs
                .iter()
                .filter(|target_cost| target_cost.lines.is_err())
                .collect(),
        }
    }

    /// The steps for a screen, with at most so many entries in each list.
    pub(in crate::changes) fn shortened(&self, max: usize) -> String {
        let mut out: String = self
            .unknown
            .iter()
            .take(max)
            .map(|target_cost| target_cost.text())
            .collect();
        for (target, costs) in &self.targets {
            out += &format!("{HEADING}{target}{HEADING:#}\n");
            for (severity, steps) in costs {
                for (number, similar) in (1..=max).zip(steps.values()) {
                    let mut text = similar.text(*severity);
                    if number == max && steps.len() > max {
                        text += &format!("; and {}", pluralize(steps.len() - max, "other"));
                    }
                    out += &row(*severity, &text);
                }
            }
        }
        out
    }
}

impl SimilarSteps<'_> {
    fn text(&self, severity: Severity) -> String {
        let step = match severity == Severity::Danger {
            true => self.first.to_owned(),
            false => truncate(self.first, STEP_WIDTH),
        };
        match self.hosts.as_slice() {
            [] => step,
            [host] => format!("{host}: {step}"),
            [host, others @ ..] => format!("{host} and {} more: {step}", others.len()),
        }
    }
}

fn truncate(text: &str, width: usize) -> String {
    match text.chars().count() > width {
        true => text.chars().take(width - 1).chain(['…']).collect(),
        false => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use anstream::adapter::strip_str;

    use super::*;
    use crate::changes::effect::Line;

    #[test]
    fn a_thousand_hosts_share_a_line_and_hide_no_danger() {
        let target_cost = |number: usize| {
            let line = match number {
                700 => Line::new(Severity::Danger, "pg-3 starts empty".to_owned()),
                1000 => Line::new(Severity::Procedure, "the host's clock".to_owned()),
                _ => Line::new(Severity::Reload, format!("edge-{number} (nginx.conf)")),
            };
            TargetCost {
                place: format!("shop/hosts/node-{number}"),
                lines: Ok(vec![line]),
            }
        };
        let target_costs = Vec::from_iter((1..=1000).map(target_cost));
        let overview = Overview::of(&target_costs, &["shop/hosts/node-1000".to_owned()].into());
        let expected = "\
shop/hosts
     danger  node-700: pg-3 starts empty
     reload  node-1 and 997 more: edge-1 (nginx.conf)
";
        assert_eq!(strip_str(&overview.shortened(8)).to_string(), expected);
    }
}
