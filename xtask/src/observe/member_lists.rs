//! What stores say about their members and their quorum.

use lurus_spec::plan::member_list::{ListedMember, MemberList};
use lurus_spec::plan::{Member, Membership, Plan, Text, Workload};
use lurus_spec::targets::Target;

use super::Query;
use super::hosts::Observed;
use super::reply::Reply;
use crate::backend::answer::Answer;
use crate::system::remote::last_line;

const LIST_QUERY: &str = "list";
const QUORUM_QUERY: &str = "quorum";

/// The groups that keep a list.
pub(crate) fn stores(plan: &Plan) -> impl Iterator<Item = (&Workload, &MemberList)> {
    let groups = plan.workloads.iter();
    groups.filter_map(|group| Some((group, group.membership.list.as_ref()?)))
}

/// The line that runs a command of a list in a member.
pub(crate) fn line(target: &dyn Target, plan: &Plan, member: &Member, args: &[String]) -> String {
    let args = Vec::from_iter(args.iter().cloned().map(Text::from));
    target
        .query_command(plan, member, &args)
        .unwrap_or_else(|| "false".to_owned())
}

/// Asks the `running` members of a group for their lists, and `with_quorum` also whether they have one.
pub(crate) fn queries<'m>(
    group: &Workload,
    running: &[&'m Member],
    with_quorum: bool,
) -> Vec<Query<'m>> {
    let mut questions = Vec::new();
    for &member in running {
        if let Some(commands) = group.membership.list.as_ref() {
            let args = commands.list.iter().cloned().map(Text::from);
            questions.push(Query::new(LIST_QUERY, member, args.collect()).with_retry());
        }
        if with_quorum && let Some(args) = &group.membership.quorum_check {
            questions.push(
                Query::new(QUORUM_QUERY, member, args.clone())
                    .with_timeout(60)
                    .with_retry(),
            );
        }
    }
    questions
}

/// The different lists that these members have: none without a quorum, and several if they have split into clusters.
pub(crate) fn lists(
    observed: &Observed,
    commands: &MemberList,
    members: &[&Member],
) -> Vec<Vec<ListedMember>> {
    let answers = members
        .iter()
        .filter_map(|one| observed.output(LIST_QUERY, one));
    let mut lists = Vec::from_iter(answers.map(commands.parse));
    for list in &mut lists {
        list.sort();
    }
    lists.retain(|list| !list.is_empty());
    lists.sort();
    lists.dedup();
    lists
}

/// Whether an entry is that of a member on a host. An entry has no name before its first start.
pub(crate) fn is_entry_of(entry: &ListedMember, member: &Member) -> bool {
    let has_name = entry.name.is_empty() || entry.name == member.name.as_str();
    has_name && entry.addresses.contains(&member.address.to_string())
}

/// How messages name an entry.
pub(crate) fn label(entry: &ListedMember) -> String {
    let name = if entry.name.is_empty() {
        "a member that never started"
    } else {
        &entry.name
    };
    format!("{name} at {}", entry.addresses.join(" and "))
}

/// The command that makes a survivor a cluster of its own.
pub(crate) fn recovery_command(plan: &Plan, group: &Workload, survivor: &Member) -> Option<String> {
    let args = group.membership.recover.as_ref()?;
    let args = args.replace(Membership::NAME, survivor.name.as_str());
    Some(format!("cargo xtask run {} {args} --on hosts", plan.folder))
}

/// Whether a store has a quorum, if members were asked. One yes is enough, and a no takes all of them.
pub(crate) fn quorum(observed: &Observed, group: &Workload) -> Option<Answer> {
    let mut answer = None;
    for member in &group.members {
        match observed.reply(QUORUM_QUERY, member) {
            Some(Reply::Output(_)) => return Some(Answer::Yes),
            Some(Reply::Unknown(text)) => {
                answer = Some(Answer::Unknown(match last_line(text) {
                    Some(line) => format!("{} says: {line}", member.name),
                    None => format!("{} does not answer", member.name),
                }));
            }
            Some(Reply::Failed(_)) => answer = answer.or(Some(Answer::No)),
            None => {}
        }
    }
    answer
}
