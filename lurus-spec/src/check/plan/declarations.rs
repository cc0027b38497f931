//! Checks that a plan matches the declarations of its components.

use crate::component::{Check, Rule};
use crate::literal::{HostName, Name};
use crate::localization::format_list;
use crate::plan::{DeclaredGroup, Plan, Workload};
use crate::report::{Diagnostic, Report};

pub(super) const DECLARATION_RULE: Rule = Rule {
    code: "L1006",
    ensures: "Ensure a component runs the groups that it declared, with the declared members and memory limits.",
    explain: r"Quorums, fault tolerance and memory are checked on the component's declaration, but the lowered workloads
are what runs. A group that is declared but not lowered does not run, although other components count on it. A group
that is lowered with other members, on other hosts or with more memory was never checked.

This is a mistake in the code of a component. `Lowering::workload` takes members from the declaration; pass the group's
memory to `Resources::memory`.",
    source: "the meaning of a plan: `lurus-spec/src/plan/mod.rs`",
    check: Check::Planned(check_declarations),
};

fn check_declarations(plan: &Plan, report: &mut Report) {
    for (name, declared) in &plan.declared_groups {
        match plan.workload(name) {
            Some(workload) => compare(workload, declared, report),
            // A group without members has nothing to run.
            None if declared.members.is_empty() => {}
            None => report.push(finding(name, declared, "is declared but does not run")),
        }
    }
    for workload in &plan.workloads {
        if !plan.declared_groups.contains_key(&workload.name) {
            let finding =
                DECLARATION_RULE.error(format!("`{}` runs but is not declared", workload.name));
            let by = format!("`{}` lowers it", workload.component);
            report.push(finding.primary(workload.resources.origin.clone(), by));
        }
    }
}

fn compare(workload: &Workload, declared: &DeclaredGroup, report: &mut Report) {
    let name = &workload.name;
    let mut lowered: Vec<&HostName> = workload.members.iter().map(|member| &member.host).collect();
    lowered.sort();
    let mut placed: Vec<&HostName> = declared.members.values().map(|(host, _)| host).collect();
    placed.sort();
    if lowered != placed {
        let hosts = |hosts: &[&HostName]| match hosts {
            [] => "nowhere".to_owned(),
            _ => format!("on {}", format_list(hosts)),
        };
        report.push(
            finding(name, declared, "does not run on its declared hosts")
                .note(format!("declared {}", hosts(&placed)))
                .note(format!("lowered {}", hosts(&lowered))),
        );
    }
    let memory = workload.resources.memory;
    let mut members = declared.members.values();
    if let Some((_, other)) = members.find(|(_, size)| *size != memory) {
        let what = format!("declares {other} of memory but uses {memory}");
        report.push(finding(name, declared, &what));
    }
}

fn finding(group: &Name, declared: &DeclaredGroup, what: &str) -> Diagnostic {
    let of = format!("a group of `{}`", declared.component);
    DECLARATION_RULE
        .error(format!("`{group}` {what}"))
        .primary(declared.origin.clone(), of)
}
