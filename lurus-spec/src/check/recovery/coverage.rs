//! Whether all data has a backup, or a reason to be lost.

use std::collections::BTreeSet;

use crate::check::recovery::likely_variable_name;
use crate::component::{Check, Data, Rule, View, name_of};
use crate::plan::Plan;
use crate::report::Report;

pub(super) const BACKUP_COVERAGE_RULE: Rule = Rule {
    code: "L0222",
    ensures: "Ensure all data has a backup, unless the description says why it may be lost.",
    explain: r#"Replicas do not replace a backup: they repeat a bad migration or a deleted table at once. So every store, and every
service with a volume, has to be named in `.of(…)` of a `Backups` component.

If you can afford to lose the data, write `.may_be_lost("the application fills it again")` on its component. The runbook prints the
reason. If that holds for a whole cluster, such as staging, write `.disposable()` after `Cluster::new(…)`.
Lurus cannot back up Consul's KV store, nor what people save in Grafana, so these two always need such a reason.

A custom component declares in `Component::data` how its volumes are backed up, or why they hold nothing of value."#,
    source: "the meaning of a volume: it holds what has to outlive its container",
    check: Check::Deployed(check_backup_coverage),
};

fn check_backup_coverage(view: &View<'_>, plans: &[&Plan], report: &mut Report) {
    let workloads = plans.iter().flat_map(|plan| &plan.workloads);
    let workloads = workloads.filter(|workload| !workload.volumes.is_empty());
    let with_volumes = BTreeSet::from_iter(workloads.map(|workload| &workload.component));
    let components = || view.declared.iter().map(|(component, _)| *component);
    let backup_components = Vec::from_iter(components().filter(|one| !one.backs_up().is_empty()));
    for component in components() {
        let (meta, name) = (component.meta(), name_of(component));
        let is_covered = backup_components.iter().any(|backup_component| {
            name_of(*backup_component) == name || backup_component.backs_up().contains(&name)
        });
        if !with_volumes.contains(name) || is_covered || view.cluster.may_lose_data(meta) {
            continue;
        }
        let of = format!(".of(&{})", likely_variable_name(name));
        let finding = BACKUP_COVERAGE_RULE.error(format!("the data of `{name}` has no backup"));
        let origin = meta.name.origin.clone();
        let accept_loss_help = format!(
            "if you can afford to lose its data, write `.may_be_lost(\"the reason\")` on `{name}`"
        );
        let remedy = match (component.data(&view.site), backup_components.first()) {
            (Some(Data::Expendable(_)), _) => continue,
            (Some(Data::WithoutBackup(what)), _) => {
                let finding = finding.primary(origin, what.to_string());
                report.push(finding.help(format!("Lurus cannot back it up; {accept_loss_help}")));
                continue;
            }
            (None, _) => "implement `Component::data`, and back it up".to_owned(),
            (Some(Data::Copied(_) | Data::Files(_)), Some(backup_component)) => {
                format!("add `{of}` to `{}`", name_of(*backup_component))
            }
            (Some(Data::Copied(_) | Data::Files(_)), None) => format!(
                "add `cluster.add(Backups::new(\"backups\").on(hosts.last()){of}.disk(\"30GiB\"));`"
            ),
        };
        let finding = finding.primary(origin, "nothing can restore this");
        report.push(finding.help(format!("{remedy}; or, {accept_loss_help}")));
    }
}
