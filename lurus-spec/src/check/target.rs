//! Checks of the targets that a description names, and of the components and features that it leaves out on them.

use std::collections::{BTreeMap, BTreeSet};

use crate::check::target_named;
use crate::component::{Check, Rule, View, name_of};
use crate::literal::Name;
use crate::localization::format_list;
use crate::model::Omitted;
use crate::plan::PlatformService;
use crate::report::{Origin, Report};
use crate::targets::TARGETS;

pub(super) const TARGETS_EXIST_RULE: Rule = Rule {
    code: "L0111",
    ensures: "Ensure every target exists that a cluster asks for or leaves something out on.",
    explain: r#"`.target("k3s")` generates files for one more target, in addition to those that every cluster has. `.omit(&component,
"k3s")` leaves a component out on that target. If the target does not exist, neither call has an effect.
`.monitors("k3s", "monitoring")` needs a target whose platform knows where members run, so that a Prometheus outside the
cluster can find them. `.without_target(…)` leaves out only `local`.

Write the name of a target as it appears as a folder of `generated/<cluster>/`."#,
    source: "the list of targets: `lurus-spec/src/targets/mod.rs`",
    check: Check::Described(check_targets_exist),
};

pub(super) const OMISSIONS_RULE: Rule = Rule {
    code: "L0922",
    ensures: "Ensure everything that is left out on a target is in the cluster, and is left out only once.",
    explain: r#"`cluster.omit(&consul, "k3s")` is for a component that was added with `cluster.add`. For any other component it leaves
out nothing. If the line is written twice, it is easy to remove only one of the two later. The line may name a target
that this cluster is not generated for, because one function may describe several clusters.

Remove the line, or add the component."#,
    source: "the meaning of `Cluster::omit`",
    check: Check::Described(check_omissions),
};

fn check_omissions(view: &View<'_>, report: &mut Report) {
    let mut known: BTreeMap<(&Omitted, &Name), &Origin> = BTreeMap::new();
    let all = view.cluster.components.iter();
    let added: BTreeSet<&Name> = all.map(|component| name_of(component.as_ref())).collect();
    for (what, target) in &view.cluster.omitted {
        let (on, origin) = (&target.value, &target.origin);
        if let Some(first) = known.insert((what, on), origin) {
            report.push(
                OMISSIONS_RULE
                    .error(format!("`{what}` is left out twice on `{on}`"))
                    .primary(origin.clone(), "the second line")
                    .secondary(first.clone(), "the first line")
                    .help("remove one of the two lines"),
            );
        }
        if let Omitted::Component(name) = what
            && !added.contains(name)
        {
            let title = format!("`{name}` is left out on `{on}` but is not in the cluster");
            let help = format!("add `{name}` with `cluster.add(…)`, or remove this line");
            report.push(
                OMISSIONS_RULE
                    .error(title)
                    .primary(origin.clone(), "this line leaves out nothing")
                    .help(help),
            );
        }
    }
}

fn check_targets_exist(view: &View<'_>, report: &mut Report) {
    let cluster = view.cluster;
    if let Some(class) = &cluster.storage_class
        && !TARGETS
            .iter()
            .any(|candidate| candidate.moves_members() && cluster.is_for(*candidate))
    {
        report.push(
            TARGETS_EXIST_RULE
                .error("a storage class needs the target `k3s`")
                .primary(class.origin.clone(), "has no effect")
                .help("add `.target(\"k3s\")`, or remove it"),
        );
    }
    let omitted = cluster.omitted.iter().map(|(_, target)| target);
    let retained_targets = cluster.retained_components.iter().map(|(_, target)| target);
    let monitors = || cluster.monitors.iter().map(|(target, _)| target);
    let named = cluster
        .targets
        .iter()
        .chain(omitted)
        .chain(retained_targets);
    for target in named.chain(monitors()) {
        if target_named(&target.value).is_none() {
            let names = format_list(TARGETS.iter().map(|target| target.name()));
            report.push(
                TARGETS_EXIST_RULE
                    .error(format!("target `{}` does not exist", target.value))
                    .primary(target.origin.clone(), "used here")
                    .help(format!("write one of {names}")),
            );
        }
    }
    for target in &cluster.without_targets {
        if target_named(&target.value).is_none_or(|target| target.is_production()) {
            report.push(
                TARGETS_EXIST_RULE
                    .error(format!("target `{}` cannot be left out", target.value))
                    .primary(target.origin.clone(), "used here")
                    .help("write `local`, or remove the call"),
            );
        }
    }
    for on in monitors() {
        let services = target_named(&on.value).map(|target| target.platform_services());
        if services.is_some_and(|all| !all.contains(&PlatformService::Discovery)) {
            report.push(
                TARGETS_EXIST_RULE
                    .error(format!("`{}` does not support `monitors`", on.value))
                    .primary(on.origin.clone(), "used here")
                    .help("write `k3s`, or remove the call"),
            );
        }
    }
}
