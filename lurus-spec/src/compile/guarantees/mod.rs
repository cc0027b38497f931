//! Derives the guarantees of a cluster from its checked plans. What only a product knows comes from the details of a plan.

mod alerting;
mod connectivity;
mod failures;
mod privilege;
mod sites;
mod warnings;

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use crate::component::{Checked, Cluster, Component, Declaration, name_of};
use crate::file_tree::{File, FileTree, TreePath, header};
use crate::guarantees::{CLUSTER_SUBJECT, Fact, Guarantees, Kind, NAME, Writer};
use crate::literal::Name;
use crate::plan::{Plan, Workload};
use crate::product::BUILT_IN;
use crate::report::Report;
use crate::settings::Record;

/// A component in the first production plan that has it.
struct DeployedComponent<'a> {
    name: &'a Name,
    component: &'a dyn Component,
    declaration: &'a Declaration,
    is_application: bool,
    plan: &'a Plan,
}

impl DeployedComponent<'_> {
    fn is_built_in(&self) -> bool {
        let kind = self.component.kind();
        BUILT_IN.iter().any(|product| product.manual.kind == kind)
    }

    fn workloads(&self) -> impl Iterator<Item = &Workload> {
        let all = self.plan.workloads.iter();
        all.filter(|workload| &workload.component == self.name)
    }
}

/// `plans` are those for production, and `found` has the warnings before any is accepted.
pub(super) fn derive(
    checked: &Checked<'_>,
    plans: &[&Plan],
    record: &Record,
    found: &Report,
) -> Guarantees {
    let deployed = checked.components.iter().filter_map(|&component| {
        let name = name_of(component);
        let mut plans = plans.iter().copied();
        Some(DeployedComponent {
            name,
            component,
            declaration: checked.declarations.get(name)?.as_ref(),
            is_application: component.http_role().is_application,
            plan: plans.find(|plan| plan.settings.contains_key(name))?,
        })
    });
    let all: Vec<DeployedComponent<'_>> = deployed.collect();
    let mut facts = product_facts(plans);
    connectivity::add_cluster_facts(checked.cluster, &mut facts);
    if let Some(size) = checked.cluster.journal_size() {
        let text = format!("journal size >= {size}");
        Writer::new(&mut facts, CLUSTER_SUBJECT, Kind::Durability).ensures(&text);
    }
    failures::add_survival_facts(checked, &all, &mut facts);
    warnings::add_rules(checked.cluster, &mut facts);
    privilege::add_key_facts(checked.cluster, &mut facts);
    let is_monitored = all.iter().any(|one| one.component.collects_metrics());
    for one in &all {
        connectivity::add_facts(one, &all, &mut facts);
        sites::add_facts(one, &all, &mut facts);
        privilege::add_facts(one, &mut facts);
        failures::add_recovery_facts(checked, one, &mut facts);
        if is_monitored {
            alerting::add_facts(one, &mut facts);
        }
    }
    Guarantees::derived(
        facts,
        warnings::titled_facts(checked.cluster, record, found),
    )
}

/// A later target adds only what is about components that the earlier ones lack.
fn product_facts(plans: &[&Plan]) -> Vec<Fact> {
    let mut facts = Vec::new();
    let mut known: BTreeSet<&str> = BTreeSet::new();
    for plan in plans {
        for fact in &plan.facts {
            let component = fact.subject().split('/').next().unwrap_or(CLUSTER_SUBJECT);
            if !known.contains(component) {
                facts.push(fact.clone());
            }
        }
        known.extend(plan.settings.keys().map(Name::as_str));
    }
    facts
}

pub(super) fn tree(cluster: &Cluster, guarantees: &Guarantees) -> FileTree {
    let text = format!("# {}\n{guarantees}", header(&cluster.name.value));
    let mut tree = FileTree::default();
    TreePath::new(NAME)
        .and_then(|path| tree.insert(path, File::text(text)))
        .expect("the only file of a tree");
    tree
}
