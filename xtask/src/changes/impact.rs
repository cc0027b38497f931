//! The parts of the report about a change: what it costs where the files run, and the order of the hosts.
//! Each part is data with a method that formats it for a terminal.

use std::collections::BTreeMap;

use lurus_spec::file_tree::TreePath;

use super::effect::{Line, Severity};
use super::resized::PreviousSettings;
use super::{Compose, by_place, steps_at};
use crate::repo::sync::FileDiff;
use crate::system::terminal::{ERROR, HEADING, SUCCESS, WARNING};

mod firewall;
mod order;
mod overview;

pub(crate) use self::order::{Disruption, StaleMembers, forced_restarts, order};
pub(super) use self::order::{disruption, orders};
pub(super) use self::overview::Overview;
pub(crate) use self::overview::fits_screen;

/// The cost of a change in one place, the most dangerous steps first; or the reason why it is unknown.
pub(super) struct TargetCost {
    /// The folder from which the services are started.
    pub(super) place: String,
    pub(super) lines: Result<Vec<Line>, String>,
}

/// The cost of a change, for each place where a cluster runs.
pub(super) fn costs_by_place(
    compose: &BTreeMap<TreePath, Compose>,
    diffs: &[FileDiff],
    earlier: &PreviousSettings<'_>,
) -> Vec<TargetCost> {
    let places = by_place(compose, diffs).into_iter();
    let target_costs = places.map(|(place, diffs)| TargetCost {
        lines: steps_at(&place, compose, &diffs, earlier).map_err(Clone::clone),
        place,
    });
    target_costs.collect()
}

impl TargetCost {
    /// Whether running services are not affected.
    pub(super) fn is_empty(&self) -> bool {
        let lines = self.lines.as_ref();
        lines.is_ok_and(|lines| lines.iter().all(|line| line.severity == Severity::Nothing))
    }

    pub(super) fn text(&self) -> String {
        let place = match self.place.as_str() {
            "" => "every cluster",
            place => place,
        };
        let mut out = format!("{HEADING}{place}{HEADING:#}\n");
        if let Err(error) = &self.lines {
            out += &format!(
                "{WARNING}{:>11}{WARNING:#}  the compose files cannot be compared: {error}\n",
                "unknown"
            );
        }
        for line in self.lines.iter().flatten() {
            out += &row(line.severity, &line.text);
        }
        out
    }
}

/// A step as a terminal shows it.
fn row(severity: Severity, text: &str) -> String {
    let style = match severity {
        Severity::Danger | Severity::Removed => ERROR,
        Severity::Procedure | Severity::Recreate | Severity::Restart => WARNING,
        Severity::Reload | Severity::Apply | Severity::New | Severity::Nothing => SUCCESS,
    };
    format!("{style}{:>11}{style:#}  {text}\n", severity.to_string())
}
