//! What becomes of the data of each component, for the runbook, whether the cluster claims anything or not.

use std::collections::{BTreeMap, BTreeSet};

use crate::check::recovery::{Backup, backups};
use crate::component::{Checked, Component, Data, Promise, name_of};
use crate::literal::{Duration, Name};
use crate::localization::Words;
use crate::model::HostRef;

/// What can be restored after data was lost, and what cannot. It is empty if the cluster keeps no backups.
#[derive(Clone, Debug, Default)]
pub struct RecoveryTable {
    /// The data that can be restored, by component.
    pub rows: Vec<RecoveryRow>,
    /// The components that keep backups, by name.
    pub repositories: Vec<BackupRepository>,
    /// The components whose data may be lost, with the reason of each.
    pub may_be_lost: BTreeMap<Name, Words>,
    /// The components that are not backed up, without a reason. A component without data can be among them.
    pub not_backed_up: BTreeSet<Name>,
}

/// How the data of one component is restored. All computed figures follow from schedules and sizes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoveryRow {
    /// Whose data it is.
    pub component: Name,
    /// The component that keeps the backups.
    pub backups: Name,
    /// The most that is missing then, as computed.
    pub rpo: Duration,
    /// The most that the cluster claims to lose, if it claims anything.
    pub claimed_rpo: Option<Duration>,
    /// The time until it is restored, as computed.
    pub rto: Duration,
    /// The time that the cluster claims, if it claims anything.
    pub claimed_rto: Option<Duration>,
}

/// A component that keeps backups.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackupRepository {
    /// The component.
    pub name: Name,
    /// The hosts that have the backups; empty if these are outside of the cluster.
    pub hosts: Vec<HostRef>,
    /// The components with backed-up data that have a member on one of these hosts, by name.
    pub colocated: Vec<Name>,
    /// Where people keep its passphrase outside of the cluster.
    pub passphrase_location: Option<String>,
}

/// What can be restored in a checked cluster.
pub(crate) fn recovery_table(checked: &Checked<'_>) -> RecoveryTable {
    let (cluster, site) = (checked.cluster, &checked.site);
    let copied = backups(
        cluster,
        site,
        &checked.declarations,
        checked.components.iter().copied(),
    );
    let mut table = RecoveryTable::default();
    let mut repositories: BTreeMap<&Name, (&Promise, BTreeSet<&Name>)> = BTreeMap::new();
    for backup in &copied {
        let Backup {
            store,
            repository,
            objectives: Some(promise),
            claim,
            ..
        } = backup
        else {
            continue;
        };
        let claim = claim.map(|claim| &claim.value);
        let rpo = claim.and_then(|claim| claim.rpo.as_ref());
        let rto = claim.and_then(|claim| claim.within.as_ref());
        table.rows.push(RecoveryRow {
            component: (*store).clone(),
            backups: name_of(*repository).clone(),
            rpo: promise.rpo.value,
            claimed_rpo: rpo.map(|set| set.value),
            rto: promise.rto,
            claimed_rto: rto.map(|set| set.value),
        });
        let repository = repositories.entry(name_of(*repository));
        let (_, colocated) = repository.or_insert_with(|| (promise, BTreeSet::new()));
        let declaration = checked.declarations.get(*store);
        let groups = declaration
            .into_iter()
            .flat_map(|declared| &declared.groups);
        let mut members = groups.flat_map(|group| &group.members);
        if members.any(|member| promise.hosts.contains(&member.host)) {
            colocated.insert(*store);
        }
    }
    if table.rows.is_empty() {
        return table;
    }
    table.rows.sort_by(|a, b| a.component.cmp(&b.component));
    let repositories = repositories.into_iter();
    table.repositories = repositories
        .map(|(name, (promise, colocated))| BackupRepository {
            name: name.clone(),
            hosts: promise.hosts.clone(),
            colocated: colocated.into_iter().cloned().collect(),
            passphrase_location: promise.pass.clone(),
        })
        .collect();
    for component in &checked.components {
        let name = name_of(*component);
        // A component that is left out on this target may keep the backups of the others.
        let mut all = cluster.components.iter();
        if all.any(|other| other.backs_up().contains(&name)) {
            continue;
        }
        if let Some(reason) = loss_reason(checked, *component) {
            table.may_be_lost.insert(name.clone(), reason);
        } else if component.backs_up().is_empty() {
            table.not_backed_up.insert(name.clone());
        }
    }
    table
}

/// Why the data of a component may be lost: as the description says it, or else the component itself.
fn loss_reason(checked: &Checked<'_>, component: &dyn Component) -> Option<Words> {
    let stated = checked.cluster.loss_reason(component.meta());
    match (stated, component.data(&checked.site)) {
        (Some(stated), _) => Some(Words::from(stated.to_owned())),
        (None, Some(Data::WithoutBackup(why) | Data::Expendable(why))) => Some(why),
        (None, Some(Data::Copied(_) | Data::Files(_)) | None) => None,
    }
}
