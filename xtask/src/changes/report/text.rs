//! Prints the report for a terminal.

use anstyle::Style;

use super::Report;
use super::sections::Section;
use crate::changes::dedup::{Class, Edit, programs};
use crate::changes::impact::{Overview, TargetCost, fits};
use crate::system::terminal::{ERROR, HEADING, SUCCESS, count};

impl Report {
    /// Everything but the changed lines.
    pub(crate) fn text(&self) -> String {
        let mut out = printed(&self.risks(), ERROR, usize::MAX);
        out += &printed(&self.user_impact(), HEADING, usize::MAX);
        out += &printed(&self.causes(), HEADING, usize::MAX);
        out += &printed(&self.guarantees(false), HEADING, usize::MAX);
        for cluster in self.clusters.iter().filter(|one| !one.files.is_empty()) {
            out += &format!(
                "{HEADING}Files of {}{HEADING:#}: {}\n",
                cluster.name,
                cluster.file_counts()
            );
        }
        out.extend(self.costs.iter().map(TargetCost::text));
        out + &self.orders
    }

    /// The same, shortened to a screen. All risks stay.
    pub(crate) fn overview(&self) -> String {
        let risks = printed(&self.risks(), ERROR, usize::MAX)
            + &printed(&self.user_impact(), HEADING, usize::MAX);
        let causes = self.causes();
        let steps = Overview::of(&self.costs, &self.fresh);
        // The steps of an order are indented, and its warnings are not.
        let orders = self.orders.lines().filter(|line| !line.starts_with(' '));
        let orders: String = orders
            .map(|line| line.replace(" in this order,", "") + "\n")
            .collect();
        let text = |max: usize| {
            let causes = printed(&causes, HEADING, 2 * max - 1);
            format!("{risks}{causes}{}{orders}", steps.shortened(max))
        };
        let mut texts = (2..=8).rev().map(text);
        texts.find(|text| fits(text)).unwrap_or_else(|| text(1))
    }

    /// The distinct changes, and then the [text](Self::text).
    pub(crate) fn text_with(&self, edits: &[Edit]) -> String {
        let visible = edits.iter().filter(|edit| edit.class != Class::Program);
        let mut out = String::new();
        for line in visible.flat_map(Edit::lines).chain(programs(edits)) {
            let style = match line.chars().next() {
                Some('#') => HEADING,
                Some('+') => SUCCESS,
                Some('-') => ERROR,
                Some(_) | None => Style::new(),
            };
            out += &format!("{style}{line}{style:#}\n");
        }
        out + &self.text()
    }
}

/// The sections, each with at most so many lines.
fn printed(sections: &[Section], style: Style, max: usize) -> String {
    let mut out = String::new();
    for Section { title, lines } in sections {
        out += &format!("{style}{title}{style:#}");
        if lines.len() > max {
            out += &format!(" ({max} of {})", count(lines.len(), "line"));
        }
        out.push('\n');
        out.extend(lines.iter().take(max).map(|line| format!("    {line}\n")));
    }
    out
}
