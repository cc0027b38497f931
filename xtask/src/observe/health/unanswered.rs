//! The checks that have given no answer. Their members may well serve, so `status` does not count them as down.

use lurus_spec::plan::{Member, Workload};

use super::{CHECKS, HealthReport};
use crate::observe::drift::{Finding, Kind, abbreviate};
use crate::observe::facts::read::readiness;
use crate::observe::reply::Reply;

/// If more members of one host do not answer, the host is the likelier cause.
const MAX_UNRESPONSIVE: usize = 2;

impl HealthReport<'_> {
    /// Whether nothing shows that a member serves, and nothing that it does not.
    pub(super) fn is_unknown(&self, group: &Workload, member: &Member) -> bool {
        let (name, host) = (member.name.as_str(), member.host.as_str());
        if !self.has_answered(host) {
            return true;
        }
        if group.gate.is_some() {
            let replies = &self.observed.hosts[host].replies;
            return self.running.contains_key(name) && readiness(replies).is_none();
        }
        self.timed_out(name)
    }

    fn timed_out(&self, member: &str) -> bool {
        let is_late = |check: &&str| matches!(self.reply(check, member), Some(Reply::Unknown(_)));
        let has_failed = |check: &&str| self.failure(check, member).is_some();
        CHECKS.iter().any(is_late) && !CHECKS.iter().any(has_failed)
    }

    /// The findings about questions that hosts have left unanswered, without the members that `is_known`.
    pub(super) fn unanswered_findings(&self, is_known: impl Fn(&str) -> bool) -> Vec<Finding> {
        let mut findings = Vec::new();
        for (host, facts) in &self.observed.hosts {
            if !self.has_answered(host) {
                continue;
            }
            let members = self.plan.members().filter(|(group, one)| {
                let name = one.name.as_str();
                one.host.as_str() == host
                    && !is_known(name)
                    && (self.is_unknown(group, one) || self.timed_out(name))
            });
            let members = Vec::from_iter(members.map(|(_, one)| one.name.as_str()));
            let others = ["probes", "disks", "certificates"].into_iter();
            let others =
                others.filter(|name| matches!(facts.replies.reply(name), Some(Reply::Unknown(_))));
            let unknown = |message, fix_commands| Finding {
                subject: None,
                kind: Kind::Unknown,
                message,
                fix_commands,
            };
            let mut unanswered = Vec::from_iter(others);
            if members.len() > MAX_UNRESPONSIVE {
                unanswered.splice(..0, members);
            } else {
                findings.extend(members.iter().map(|name| {
                    unknown(
                        format!("{name} on {host}: does not answer its checks"),
                        vec![format!("cargo xtask logs {} {name}", self.plan.folder)],
                    )
                }));
            }
            if !unanswered.is_empty() {
                let message = format!(
                    "{host} may be overloaded: no answer from the checks of {}",
                    abbreviate(&unanswered)
                );
                findings.push(unknown(message, Vec::new()));
            }
        }
        findings
    }
}
