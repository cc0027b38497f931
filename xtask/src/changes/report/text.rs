//! Prints the report for a terminal.

use anstyle::Style;

use super::Report;
use super::sections::Section;
use crate::changes::dedup::{Class, Edit, programs_line};
use crate::changes::impact::{Overview, TargetCost, fits_screen};
use crate::system::terminal::{ERROR, HEADING, SUCCESS, pluralize};

impl Report {
    /// Everything but the changed lines.
    pub(crate) fn text(&self) -> String {
        let mut out = render_sections(&self.risks(), ERROR, usize::MAX);
        out += &render_sections(&self.user_impact(), HEADING, usize::MAX);
        out += &render_sections(&self.causes(), HEADING, usize::MAX);
        out += &render_sections(&self.guarantees(false), HEADING, usize::MAX);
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
        let risks = render_sections(&self.risks(), ERROR, usize::MAX)
            + &render_sections(&self.user_impact(), HEADING, usize::MAX);
        let causes = self.causes();
        let steps = Overview::of(&self.costs, &self.undeployed_places);
        // The steps of an order are indented, and its warnings are not.
        let orders = self.orders.lines().filter(|line| !line.starts_with(' '));
        let orders: String = orders
            .map(|line| line.replace(" in this order,", "") + "\n")
            .collect();
        let text = |max: usize| {
            let causes = render_sections(&causes, HEADING, 2 * max - 1);
            format!("{risks}{causes}{}{orders}", steps.shortened(max))
        };
        let mut texts = (2..=8).rev().map(text);
        texts
            .find(|text| fits_screen(text))
            .unwrap_or_else(|| text(1))
    }

    /// The distinct changes, and then the [text](Self::text).
    pub(crate) fn text_with(&self, edits: &[Edit]) -> String {
        let visible = edits.iter().filter(|edit| edit.class != Class::Program);
        let mut out = String::new();
        for line in visible.flat_map(Edit::lines).chain(programs_line(edits)) {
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
fn render_sections(sections: &[Section], style: Style, max: usize) -> String {
    let mut out = String::new();
    for Section { title, lines } in sections {
        out += &format!("{style}{title}{style:#}");
        if lines.len() > max {
            out += &format!(" ({max} of {})", pluralize(lines.len(), "line"));
        }
        out.push('\n');
        out.extend(lines.iter().take(max).map(|line| format!("    {line}\n")));
    }
    out
}
