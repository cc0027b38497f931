//! The critical alerts that fire before a change.

use lurus_spec::migrations::alerts::current_alert_name;
use lurus_spec::targets::hosts::shell_line;

/// Their names, and the line that asks for them.
#[derive(Clone, Debug)]
pub(crate) struct Alerts {
    line: String,
    known: Vec<String>,
}

impl Alerts {
    /// `firing` is what the first of these lines has printed.
    pub(crate) fn new(lines: &[&str], firing: &str) -> Self {
        // COMPAT(0.7.0): the rollout reloads Prometheus, and the same problem then fires under its new name.
        let known = firing.lines().map(str::to_owned);
        let known = known.chain(firing.lines().filter_map(current_alert_name));
        Self {
            line: format!("any_of {}", shell_line(lines)),
            known: known.collect(),
        }
    }

    #[cfg(test)]
    pub(crate) fn none_firing(
        plan: &lurus_spec::plan::Plan,
        on: crate::system::target::On,
        runs: impl Fn(&lurus_spec::plan::Member) -> bool,
    ) -> Option<Self> {
        let queries = super::Query::alerts(plan, runs);
        let lines = Vec::from_iter(
            queries
                .iter()
                .filter_map(|one| on.target().query_command(plan, one.member, &one.args)),
        );
        (!lines.is_empty())
            .then(|| Self::new(&Vec::from_iter(lines.iter().map(String::as_str)), ""))
    }

    /// The line that fails if another alert fires.
    pub(crate) fn no_new_alerts(&self) -> String {
        let known = self.known.iter().map(String::as_str);
        let args = ["no_new_alerts", self.line.as_str()].into_iter();
        shell_line(&args.chain(known).collect::<Vec<_>>())
    }
}

#[cfg(test)]
mod tests {
    use super::Alerts;

    #[test]
    fn an_alert_that_fired_under_its_former_name_is_not_new() {
        let firing = "ArchiveStands\nHostDown\nHAProxyNobodyServesQueueNats\n";
        assert_eq!(
            Alerts::new(&["ask"], firing).no_new_alerts(),
            "no_new_alerts 'any_of ask' ArchiveStands HostDown HAProxyNobodyServesQueueNats \
             WalArchivingStalled HAProxyBackendDownQueueNats"
        );
    }
}
