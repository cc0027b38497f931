//! Shortens the summary of a change to a screen: a step that many hosts share is one line, and long lists end with a count.
//!
//! Every kind of cost of every target stays, and so does every warning about the order.

use std::collections::BTreeMap;

use lurus_spec::model::OptionCost;

use super::{Price, row};
use crate::changes::effect::Severity;
use crate::changes::{Summary, cost};
use crate::terminal::{HEADING, count};

/// The size of a screen, without the lines of the prompt and of the closing hint.
const ROWS: usize = 40;
const COLUMNS: usize = 160;
/// How many characters of a step leave room for its cost and its hosts.
const STEP: usize = 110;

/// Whether a text fits on a screen that wraps long lines.
pub(crate) fn fits(text: &str) -> bool {
    let rows = |line: &str| line.chars().count().div_ceil(COLUMNS).max(1);
    text.lines().take(ROWS + 1).map(rows).sum::<usize>() <= ROWS
}

pub(in crate::changes) fn overview(summary: &Summary) -> String {
    let targets = targets(summary);
    let text = |most| shortened(summary, &targets, most);
    let mut texts = (2..=8).rev().map(text);
    texts.find(|text| fits(text)).unwrap_or_else(|| text(1))
}

/// Steps that differ only in their hosts and in the numbers of their members.
struct Alike<'s> {
    first: &'s str,
    hosts: Vec<&'s str>,
}

/// The steps of each target, by their cost and by what they have in common.
type Targets<'s> = BTreeMap<&'s str, BTreeMap<Severity, BTreeMap<String, Alike<'s>>>>;

fn targets(summary: &Summary) -> Targets<'_> {
    let mut targets = Targets::new();
    for Price { place, lines } in &summary.prices {
        let (target, host) = match place.rsplit_once('/') {
            Some((target, host)) if target.contains('/') => (target, Some(host)),
            Some(_) | None => (place.as_str(), None),
        };
        for line in lines.iter().flatten() {
            // That a new host has to be set up goes without saying.
            let is_set_up = summary.fresh.contains(place) && line.text.starts_with("the host");
            if line.severity == Severity::Nothing || is_set_up {
                continue;
            }
            let shape = host.map_or_else(|| line.text.clone(), |host| shape(&line.text, host));
            let steps = targets
                .entry(target)
                .or_default()
                .entry(line.severity)
                .or_default();
            let alike = steps.entry(shape).or_insert(Alike {
                first: &line.text,
                hosts: Vec::new(),
            });
            if alike.hosts.last() != host.as_ref() {
                alike.hosts.extend(host);
            }
        }
    }
    targets
}

fn shape(step: &str, host: &str) -> String {
    let step = step.replace(&format!("-{host}"), "");
    step.replace(|c: char| c.is_ascii_digit(), "")
}

/// The summary with at most so many entries in each list.
fn shortened(summary: &Summary, targets: &Targets<'_>, most: usize) -> String {
    let mut out = String::new();
    for reason in &summary.reasons {
        let text = reason.text();
        let mut more = 0;
        for (number, line) in text.lines().enumerate() {
            if line.contains(cost(OptionCost::DataDanger)) {
                out += &format!("{line}\n");
            } else if number <= 2 * most {
                out += &(clipped(line, COLUMNS) + "\n");
            } else {
                more += 1;
            }
        }
        if more > 0 {
            out += &format!("    and {}\n", count(more, "more line"));
        }
    }
    let unknown = summary.prices.iter().filter(|price| price.lines.is_err());
    out.extend(unknown.take(most).map(Price::text));
    for (target, costs) in targets {
        out += &format!("{HEADING}{target}{HEADING:#}\n");
        for (severity, steps) in costs {
            for (number, alike) in (1..=most).zip(steps.values()) {
                let mut text = alike.text(*severity);
                if number == most && steps.len() > most {
                    text += &format!("; and {}", count(steps.len() - most, "other"));
                }
                out += &row(*severity, &text);
            }
        }
    }
    // The steps of an order are indented, and its warnings are not.
    let headings = summary.orders.lines().filter(|line| !line.starts_with(' '));
    out.extend(headings.map(|line| line.replace(" in this order,", "") + "\n"));
    out
}

impl Alike<'_> {
    fn text(&self, severity: Severity) -> String {
        let step = match severity == Severity::Danger {
            true => self.first.to_owned(),
            false => clipped(self.first, STEP),
        };
        match self.hosts.as_slice() {
            [] => step,
            [host] => format!("{host}: {step}"),
            [host, others @ ..] => format!("{host} and {} more: {step}", others.len()),
        }
    }
}

fn clipped(text: &str, width: usize) -> String {
    match text.chars().count() > width {
        true => text.chars().take(width - 1).chain(['…']).collect(),
        false => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use anstream::adapter::strip_str;

    use super::*;
    use crate::changes::cause::Cause;
    use crate::changes::effect::Line;
    use crate::changes::story::{Reason, Why};

    #[test]
    fn the_danger_at_the_end_of_a_long_line_stays() {
        let mut changes = vec!["web env A".to_owned(); 50];
        changes.push(format!("pg {}; costs danger to data", "x".repeat(COLUMNS)));
        let cause = Cause {
            changes,
            everything: false,
            files: String::new(),
        };
        let summary = Summary {
            reasons: vec![Reason {
                cluster: "shop".to_owned(),
                was: None,
                why: Why::Causes(vec![cause]),
            }],
            prices: Vec::new(),
            orders: String::new(),
            fresh: [].into(),
        };
        assert!(overview(&summary).contains("danger to data"));
    }

    #[test]
    fn a_thousand_hosts_share_a_line_and_hide_no_danger() {
        let price = |number: usize| {
            let line = match number {
                700 => Line::new(Severity::Danger, "pg-3 starts empty".to_owned()),
                1000 => Line::new(Severity::Procedure, "the host's clock".to_owned()),
                _ => Line::new(Severity::Reload, format!("edge-{number} (nginx.conf)")),
            };
            Price {
                place: format!("shop/hosts/node-{number}"),
                lines: Ok(vec![line]),
            }
        };
        let summary = Summary {
            reasons: Vec::new(),
            prices: (1..=1000).map(price).collect(),
            orders: "no way back: pg\n          1  edge\n".to_owned(),
            fresh: ["shop/hosts/node-1000".to_owned()].into(),
        };
        let expected = "\
shop/hosts
     danger  node-700: pg-3 starts empty
     reload  node-1 and 997 more: edge-1 (nginx.conf)
no way back: pg
";
        assert_eq!(strip_str(&overview(&summary)).to_string(), expected);
    }
}
