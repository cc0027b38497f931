//! Checks that the claim about lost data covers every volume.

use std::collections::BTreeMap;

use crate::check::plan::origin;
use crate::check::recovery::variable;
use crate::component::{Check, Rule};
use crate::literal::Name;
use crate::plan::{Fate, Plan, Workload};
use crate::report::Report;

pub(super) const VOLUMES: Rule = Rule {
    code: "L0213",
    ensures: "Ensure every volume can be restored, or has a stated reason to be lost, if the cluster claims recovery.",
    explain: r#"`cluster.recovers(Recovery::to(&backups).losing("1d").within("2h"))` claims that lost data can be
restored, with an RPO of one day and an RTO of two hours. An overlooked volume would break this claim, and nobody would
notice until the day of the restore.

A component's data is covered if it is backed up and a claim includes it, if the component itself declares that it holds
nothing of value, or if the description says why it may be lost: `.except(&cache, "it fills itself again")`. Data that a
component only replicates from elsewhere needs no backup of its own.

Back up the component, such as with `Backups::new("backups").of(&redis)`, or add an exception. A custom component
declares how its data is backed up in `Component::data`."#,
    source: "the meaning of the claim",
    check: Check::Planned(volumes),
};

fn volumes(plan: &Plan, report: &mut Report) {
    let Some(recovers) = &plan.recovers else {
        return;
    };
    let with_data = plan.workloads.iter();
    let with_data = with_data.filter(|workload| !workload.volumes.is_empty());
    let with_data: BTreeMap<&Name, &Workload> = with_data
        .map(|workload| (&workload.component, workload))
        .collect();
    for (component, workload) in with_data {
        let (backups, named) = (&recovers.backups, variable(component));
        let accept =
            format!("`.except(&{named}, \"the reason\")` to the claim, if its data may be lost");
        let fate = recovers.fates.get(component).copied();
        let (title, why, help) = match fate.unwrap_or(Fate::Unknown) {
            Fate::ComesBack | Fate::MayBeLost => continue,
            Fate::Unclaimed => (
                format!("no recovery claim covers the data of `{component}`"),
                "is backed up, but no claim covers it",
                format!("add `.of(&{named})` to the claim"),
            ),
            Fate::NotCopied => (
                format!("the data of `{component}` has no backup"),
                "could be backed up, but is not",
                format!("add `.of(&{named})` where `{backups}` is described; or add {accept}"),
            ),
            Fate::Unknown => (
                format!("the data of `{component}` has no backup"),
                "does not declare how its data is backed up",
                format!("add {accept}; or implement `Component::data`"),
            ),
        };
        let declared = plan.declared.get(&workload.name);
        let place = declared.map_or_else(|| origin(workload), |declared| declared.origin.clone());
        report.push(
            VOLUMES
                .error(title)
                .primary(place, why)
                .secondary(
                    recovers.claim.clone(),
                    "the cluster claims that lost data can be restored",
                )
                .help(help),
        );
    }
}
