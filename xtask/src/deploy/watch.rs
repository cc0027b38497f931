//! What a rolling restart asks running members, on every target: who is primary, and which alerts fire.

use std::collections::BTreeSet;

use lurus_spec::ir::Plan;
use lurus_spec::literal::Name;
use lurus_spec::plan::{Member, Workload};
use lurus_spec::targets::Target;
use lurus_spec::targets::hosts::quoted;

use super::runner::Shell;
use crate::remote::each;

/// The line that succeeds if other members follow this one; `None` if its group has no such member.
pub(crate) fn leads(
    target: &dyn Target,
    plan: &Plan,
    workload: &Workload,
    member: &Member,
) -> Option<String> {
    target.asks(plan, member, workload.leads.as_ref()?)
}

/// The members that others follow, among those that are asked.
pub(crate) fn leaders(
    target: &dyn Target,
    plan: &Plan,
    shell: &Shell<'_>,
    is_asked: impl Fn(&Workload, &Member) -> bool,
) -> BTreeSet<String> {
    let asked = plan.members().filter(|(group, one)| is_asked(group, one));
    let asked =
        asked.filter_map(|(group, one)| Some((&one.name, leads(target, plan, group, one)?)));
    let leading = each(&asked.collect::<Vec<_>>(), |(name, line)| {
        shell.ask(line).ok().map(|_| name.to_string())
    });
    leading.into_iter().flatten().collect()
}

/// Lines that succeed for the members of a component that others follow.
#[derive(Clone, Debug)]
pub(crate) struct Watch {
    pub(crate) component: String,
    pub(crate) lines: Vec<String>,
    /// Whether the stage replaces such a member.
    pub(crate) is_leader: bool,
}

impl Watch {
    /// `None` if no member leads this component.
    pub(crate) fn of(
        target: &dyn Target,
        plan: &Plan,
        component: &Name,
        is_leader: bool,
    ) -> Option<Self> {
        let own = plan
            .members()
            .filter(|(group, _)| &group.component == component);
        let lines = own.filter_map(|(group, one)| leads(target, plan, group, one));
        let lines: Vec<String> = lines.collect();
        (!lines.is_empty()).then(|| Self {
            component: component.to_string(),
            lines,
            is_leader,
        })
    }
}

/// The critical alerts that fire before a change, and the line that asks for them.
#[derive(Debug)]
pub(crate) struct Alerts {
    line: String,
    known: Vec<String>,
}

impl Alerts {
    /// `None` unless a member that watches others runs and answers.
    pub(crate) fn now(
        target: &dyn Target,
        plan: &Plan,
        shell: &Shell<'_>,
        runs: impl Fn(&Workload, &Member) -> bool,
    ) -> Option<Self> {
        plan.members().find_map(|(group, one)| {
            let words = group.alarms.as_ref().filter(|_| runs(group, one))?;
            let line = target.asks(plan, one, words)?;
            let known = shell.ask(&line).ok()?.lines().map(str::to_owned).collect();
            Some(Self { line, known })
        })
    }

    #[cfg(test)]
    pub(crate) fn known(line: &str, known: &[String]) -> Self {
        let (line, known) = (line.to_owned(), known.to_vec());
        Self { line, known }
    }

    /// The line that fails if another alert fires.
    pub(crate) fn no_new_alerts(&self) -> String {
        let known = self.known.iter().map(String::as_str);
        let words = ["no_new_alerts", self.line.as_str()].into_iter();
        quoted(&words.chain(known).collect::<Vec<_>>())
    }
}
