//! Checks that data has backups, and every claim `recovers(…)` of a cluster.
//!
//! In: a described cluster, and what the components that keep backups promise. Out: a finding for data that can be lost and for each
//! claim that is not complete or does not hold, and the table of what can be restored. The figures are computed: only restore tests show
//! that a backup can be read. This module must not know any product.

mod claims;
mod coverage;
mod isolation;
mod objectives;
mod table;

use crate::component::{Cluster, Component, Declarations, Promise, Rule, Site, View, name_of};
use crate::literal::Name;
use crate::model::{Recovery, Setting};

pub(crate) use table::recovery_table;
pub use table::{BackupRepository, RecoveryRow, RecoveryTable};

/// The rules about backups and claims, by code.
pub const RULES: &[Rule] = &[
    claims::CLAIM_COVERAGE_RULE,
    claims::CLAIMS_RULE,
    claims::OBJECTIVES_SET_RULE,
    objectives::RPO_RULE,
    objectives::RTO_RULE,
    isolation::ISOLATION_RULE,
    coverage::BACKUP_COVERAGE_RULE,
];

/// The data of one component that another one copies.
struct Backup<'a> {
    /// Whose data it is.
    store: &'a Name,
    /// The component that keeps the copies.
    repository: &'a dyn Component,
    /// What it promises; `None` if it does not say.
    objectives: Option<Promise>,
    /// Why the promise is that of the off-site copy, if it is.
    offsite_reason: Option<&'static str>,
    /// The claim about this data, if there is one.
    claim: Option<&'a Setting<Recovery>>,
}

/// Everything that these components copy, in their order.
fn backups<'a>(
    cluster: &'a Cluster,
    site: &Site<'_>,
    declarations: &Declarations,
    components: impl Iterator<Item = &'a dyn Component>,
) -> Vec<Backup<'a>> {
    let mut all = Vec::new();
    for repository in components {
        for store in repository.backs_up() {
            let because = match repository.claims_intrusion_survival() {
                true => Some("the claim includes a break-in"),
                false => is_lost_with(repository, store, site, declarations)
                    .then_some("one failure can take the data and the backups beside it"),
            };
            let offsite = because.and_then(|_| repository.offsite_objectives(site, store));
            all.push(Backup {
                store,
                repository,
                offsite_reason: because.filter(|_| offsite.is_some()),
                objectives: offsite.or_else(|| repository.recovery_objectives(site, store)),
                claim: Recovery::about(&cluster.recovers, store, name_of(repository)),
            });
        }
    }
    all
}

/// Whether one failure can take a part of a store's data together with the hosts of its backups.
pub(crate) fn is_lost_with(
    backup_component: &dyn Component,
    store: &Name,
    site: &Site<'_>,
    declarations: &Declarations,
) -> bool {
    let hosts = backup_component.meta().hosts();
    let declaration = declarations.get(store);
    declaration.is_some_and(|declared| {
        !isolation::domains_losing_both(site, store, declared, hosts).is_empty()
    })
}

/// Everything that is copied in the cluster that a rule checks.
fn backups_of<'v>(view: &'v View<'_>) -> Vec<Backup<'v>> {
    let components = view.declared.iter();
    let components = components.map(|(component, _)| *component);
    backups(view.cluster, &view.site, &view.by_component, components)
}

/// The variable that an author probably gave to a component, for code in a help text.
pub(crate) fn likely_variable_name(component: &Name) -> String {
    component.as_str().replace('-', "_")
}
