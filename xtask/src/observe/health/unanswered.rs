//! The checks that have given no answer. Their members may well serve, so `status` does not count them as down.

use lurus_spec::plan::{Member, Workload};

use super::{CHECKS, Vitals};
use crate::observe::drift::{Finding, Kind, few};
use crate::observe::facts::read::readiness;
use crate::observe::reply::Reply;

/// If more members of one host do not answer, the host is the likelier cause.
const FEW: usize = 2;

impl Vitals<'_> {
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
        self.is_late(name)
    }

    fn is_late(&self, member: &str) -> bool {
        let is_late = |check: &&str| matches!(self.reply(check, member), Some(Reply::Unknown(_)));
        let has_failed = |check: &&str| self.failure(check, member).is_some();
        CHECKS.iter().any(is_late) && !CHECKS.iter().any(has_failed)
    }

    /// The findings about questions that hosts have left unanswered, without the members that `is_known`.
    pub(super) fn unanswered(&self, is_known: impl Fn(&str) -> bool) -> Vec<Finding> {
        let mut findings = Vec::new();
        for (host, facts) in &self.observed.hosts {
            if !self.has_answered(host) {
                continue;
            }
            let members = self.plan.members().filter(|(group, one)| {
                let name = one.name.as_str();
                one.host.as_str() == host
                    && !is_known(name)
                    && (self.is_unknown(group, one) || self.is_late(name))
            });
            let members = Vec::from_iter(members.map(|(_, one)| one.name.as_str()));
            let others = ["probes", "disks", "certificates"].into_iter();
            let others =
                others.filter(|name| matches!(facts.replies.reply(name), Some(Reply::Unknown(_))));
            let unknown = |says, types| Finding {
                subject: None,
                kind: Kind::Unknown,
                says,
                types,
            };
            let mut unanswered = Vec::from_iter(others);
            if members.len() > FEW {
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
                let says = format!(
                    "{host} may be overloaded: no answer from the checks of {}",
                    few(&unanswered)
                );
                findings.push(unknown(says, Vec::new()));
            }
        }
        findings
    }
}
