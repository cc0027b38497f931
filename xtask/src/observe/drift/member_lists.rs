//! How the member lists of stores on hosts differ from the description. Healthy containers say nothing about that.

use std::collections::BTreeMap;

use lurus_spec::literal::Name;
use lurus_spec::plan::member_list::ListedMember;
use lurus_spec::plan::{Member, Plan, Workload};

use super::{Finding, Kind};
use crate::backend::answer::Answer;
use crate::observe::Query;
use crate::observe::hosts::Observed;
use crate::observe::member_lists::{self, is_entry_of, label};

#[derive(Default)]
pub(crate) struct MemberLists {
    pub(crate) findings: Vec<Finding>,
    /// The list of each group whose members agree on one.
    pub(crate) agreed_lists: BTreeMap<Name, Vec<ListedMember>>,
}

impl MemberLists {
    pub(crate) fn queries(plan: &Plan, runs: impl Fn(&Member) -> bool) -> Vec<Query<'_>> {
        let queries = plan.workloads.iter().flat_map(|group| {
            let members = Vec::from_iter(group.members.iter().filter(|one| runs(one)));
            let lacks_majority = members.len() * 2 <= group.members.len();
            member_lists::queries(group, &members, lacks_majority)
        });
        queries.collect()
    }

    pub(crate) fn of(plan: &Plan, observed: &Observed, runs: impl Fn(&Member) -> bool) -> Self {
        let mut all = Self::default();
        for group in &plan.workloads {
            let members = Vec::from_iter(group.members.iter().filter(|one| runs(one)));
            match member_lists::quorum(observed, group) {
                Some(Answer::No) => all.findings.extend(findings(plan, group, &members, &[])),
                Some(Answer::Unknown(why)) => all.findings.push(Finding {
                    kind: Kind::Unknown,
                    message: format!("{}: cannot tell whether it has a quorum: {why}", group.name),
                    fix_commands: Vec::new(),
                    subject: None,
                }),
                Some(Answer::Yes) | None => {}
            }
            let Some(commands) = group.membership.list.as_ref() else {
                continue;
            };
            let lists = member_lists::lists(observed, commands, &members);
            all.findings.extend(findings(plan, group, &members, &lists));
            if let [list] = &lists[..] {
                all.agreed_lists.insert(group.name.clone(), list.clone());
            }
        }
        all
    }
}

fn findings(
    plan: &Plan,
    group: &Workload,
    running: &[&Member],
    lists: &[Vec<ListedMember>],
) -> Vec<Finding> {
    let finding = |kind, text: String, fix_commands| Finding {
        kind,
        message: format!("{}: {text}", group.name),
        fix_commands,
        subject: None,
    };
    let list = match (lists, running.first()) {
        ([list], _) => list,
        ([], None) => return Vec::new(),
        ([], Some(survivor)) if running.len() * 2 <= group.members.len() => {
            let text = "it has no quorum; bring the other members back, or if they are lost for good, recover from a survivor";
            return vec![finding(
                Kind::NotReady,
                text.into(),
                Vec::from_iter(member_lists::recovery_command(plan, group, survivor)),
            )];
        }
        ([], Some(_)) => {
            return vec![finding(
                Kind::Unknown,
                "no member tells its member list".into(),
                Vec::new(),
            )];
        }
        (_, _) => {
            let text = "its members have different member lists; if hosts have returned after a quorum recovery, turn them off";
            return vec![finding(Kind::NotReady, text.into(), Vec::new())];
        }
    };
    let strays = list
        .iter()
        .filter(|entry| !group.members.iter().any(|one| is_entry_of(entry, one)));
    let strays = strays.map(|entry| format!("it lists {}, which is not described", label(entry)));
    let missing = group.members.iter().filter(|one| {
        !list
            .iter()
            .any(|entry| entry.is_voter && is_entry_of(entry, one))
    });
    let missing = missing.map(|one| format!("{} is not among its voting members", one.name));
    let rollout = || vec![format!("cargo xtask rollout {}", plan.folder)];
    strays
        .chain(missing)
        .map(|text| finding(Kind::Drifted, text, rollout()))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::template::TEMPLATE;
    use crate::observe::reply::Reply;

    fn found(running: &[&str], answer: &str) -> String {
        let plan = &TEMPLATE.compiled[0].plans["hosts"];
        let runs = |one: &Member| running.contains(&one.name.as_str());
        let observed = Observed::with_replies(MemberLists::queries(plan, runs), answer);
        MemberLists::of(plan, &observed, runs)
            .findings
            .iter()
            .map(|one| format!("{} {:?}\n", one.message, one.fix_commands))
            .collect()
    }

    #[test]
    fn a_member_that_never_started_and_a_lost_quorum_are_named_with_their_commands() {
        let line = |number| {
            format!("{number}, started, etcd-{number}, https://10.0.0.1{number}:2382, -, false\n")
        };
        let (all, three) = (["etcd-1", "etcd-2", "etcd-3"], [1, 2, 3].map(line).concat());
        assert_eq!(found(&all, &three), "");
        assert_eq!(
            found(
                &all,
                &(three + "4, unstarted, , https://10.0.0.14:2382, , false")
            ),
            "etcd: it lists a member that never started at 10.0.0.14, which is not described [\"cargo xtask rollout shop\"]\n"
        );
        assert!(found(&all, &[1, 3].map(line).concat()).contains("etcd-2 is not among"));
        assert!(found(&["etcd-3"], "").contains("run shop quorum-recovery etcd-3"));
    }

    #[test]
    fn silence_is_no_reason_to_recover_a_quorum() {
        let plan = &crate::fixture::minimal().plans["hosts"];
        let runs = |one: &Member| one.name.as_str() == "nats-3";
        let failed = (Reply::Failed(String::new()), true);
        for (reply, recovers) in [failed, (Reply::Unknown(String::new()), false)] {
            let mut observed = Observed::with_replies(MemberLists::queries(plan, runs), "");
            for given in observed.replies.values_mut() {
                given.clone_from(&reply);
            }
            let finding = &MemberLists::of(plan, &observed, runs).findings[0];
            let advice = finding.fix_commands.concat();
            assert_eq!(advice.contains("quorum-recovery"), recovers, "{reply:?}");
        }
    }
}
