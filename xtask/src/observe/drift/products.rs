//! How the data of products differs from their description, as they report it themselves.

use std::collections::BTreeSet;

use lurus_spec::literal::Name;
use lurus_spec::plan::{DriftCheck, Member, MemberAction, Plan};

use super::{Finding, Kind};
use crate::observe::hosts::Observed;
use crate::observe::query::literal;
use crate::observe::reply::Reply;
use crate::observe::{Observer, Query};
use crate::system::target::On;

/// Each comparison with the name of its question, and with the first member that runs. If none does, that is a finding already.
fn comparisons<'p>(
    plan: &'p Plan,
    running: &BTreeSet<String>,
) -> Vec<(String, &'p Name, &'p DriftCheck, &'p Member)> {
    let mut found = Vec::new();
    for (component, all) in &plan.drift_checks {
        for (number, comparison) in all.iter().enumerate() {
            let name = comparison
                .members
                .iter()
                .find(|name| running.contains(name.as_str()));
            if let Some((_, member)) = name.and_then(|name| plan.member(name)) {
                found.push((
                    format!("compare {component} {number}"),
                    component,
                    comparison,
                    member,
                ));
            }
        }
    }
    found
}

/// The comparisons that have no answer yet.
pub(crate) fn queries<'p>(
    plan: &'p Plan,
    observed: &Observed,
    running: &BTreeSet<String>,
    seconds: u64,
) -> Vec<Query<'p>> {
    let all = comparisons(plan, running).into_iter();
    let open = all.filter(|(name, .., member)| {
        matches!(observed.reply(name, member), None | Some(Reply::Unknown(_)))
    });
    let questions = open.map(|(name, _, comparison, member)| {
        Query::new(&name, member, literal(&comparison.command)).with_timeout(seconds)
    });
    questions.collect()
}

/// Asks those, and returns what all have found.
pub(crate) fn compare(
    observer: &Observer<'_>,
    observed: &mut Observed,
    running: &BTreeSet<String>,
) -> Vec<Finding> {
    let (plan, on) = (observer.plan, observer.target);
    let open = queries(plan, observed, running, 60);
    observer.query(observed, &open);
    let mut all = Vec::new();
    for (name, component, comparison, member) in comparisons(plan, running) {
        if let Some(reply) = observed.reply(&name, member) {
            all.extend(findings(plan, on, component, comparison, member, reply));
        }
    }
    all
}

fn findings(
    plan: &Plan,
    on: On,
    component: &Name,
    comparison: &DriftCheck,
    member: &Member,
    reply: &Reply,
) -> Vec<Finding> {
    let typed = |args: Vec<String>| on.target().command(plan, member, &MemberAction::Run(args));
    let Some(line) = typed(comparison.command.clone()) else {
        return Vec::new();
    };
    let answer = match reply.result() {
        Ok(answer) => answer,
        Err(why) => {
            return vec![Finding {
                subject: None,
                kind: Kind::Unknown,
                message: format!("{component}: cannot compare {}: {why}", comparison.what),
                fix_commands: vec![match line.contains('\n') || line.len() > 200 {
                    true => format!(
                        "cargo xtask logs {} {} --on {}",
                        plan.folder,
                        member.name,
                        on.name()
                    ),
                    false => line,
                }],
            }];
        }
    };
    let differences = answer.lines().filter(|line| !line.trim().is_empty());
    let findings = differences.map(|line| {
        let (says, ends) = line.split_once('\t').unwrap_or((line, ""));
        let procedure = ends.strip_prefix("procedure ");
        let procedure = procedure
            .map(|args| format!("cargo xtask run {} {args} --on {}", plan.folder, on.name()));
        let ends = (!ends.is_empty()).then(|| ["sh", "-c", ends].map(str::to_owned).to_vec());
        Finding {
            subject: None,
            kind: Kind::Drifted,
            message: format!("{component}: {says}"),
            fix_commands: procedure
                .or_else(|| ends.and_then(typed))
                .or_else(|| first_run_command(plan, on, says))
                .into_iter()
                .collect(),
        }
    });
    findings.collect()
}

/// The command that runs the scheduled task whose first run this line misses.
fn first_run_command(plan: &Plan, on: On, line: &str) -> Option<String> {
    let (_, task) = plan.members().find(|(task, _)| {
        task.before_first_run.as_deref() == Some(line) && !task.has_automatic_first_run
    })?;
    on.target().command(plan, task, &MemberAction::Rerun)
}
