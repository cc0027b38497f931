//! The chapter about backup coverage: what can be restored, with which RPO and RTO.
//!
//! In: facts and phrases. Out: blocks. The restore commands are procedures of its components.

use crate::check::recovery::BackupRepository;
use crate::component::Promise;
use crate::literal::Name;
use crate::markdown::{Block, Markdown};
use crate::runbook::Facts;
use crate::runbook::blocks::{heading, name_list, sentence, table_header};
use crate::runbook::phrases::Phrases;

/// A sentence for clusters that have data and no backups.
pub(super) fn no_backups_note(facts: &Facts<'_>, phrases: &Phrases) -> Option<Block> {
    let mut workloads = facts.plan().workloads.iter();
    let has_data = workloads.any(|workload| !workload.volumes.is_empty());
    (has_data && facts.recovery.rows.is_empty()).then(|| sentence(phrases.no_backups))
}

/// Backup coverage; nothing if the cluster keeps no backups.
pub(super) fn recovery_section(facts: &Facts<'_>, phrases: &Phrases) -> Vec<Block> {
    let table = facts.recovery;
    if table.rows.is_empty() {
        return Vec::new();
    }
    let has_claim = !facts.checked.cluster.recovers.is_empty();
    let mut blocks = vec![heading(2, phrases.recovery_title)];
    if !has_claim {
        blocks.push(sentence(phrases.no_recovery_claim));
    }
    blocks.push(sentence((phrases.recovery_intro)(
        Promise::RESTORE_TEST_METRICS,
    )));
    // Without a claim, its columns say nothing.
    let columns = |mut cells: Vec<Markdown>| {
        if !has_claim {
            cells.remove(4);
            cells.remove(2);
        }
        cells
    };
    let rows = table.rows.iter().map(|row| {
        let (losing, within) = (row.claimed_rpo, row.claimed_rto);
        columns(vec![
            Markdown::text(&row.component),
            Markdown::text(&row.backups),
            losing.map_or_else(Markdown::default, Markdown::text),
            Markdown::text(row.rpo),
            within.map_or_else(Markdown::default, Markdown::text),
            Markdown::text(row.rto),
        ])
    });
    let rows = rows.collect();
    blocks.push(Block::Table(
        columns(table_header(phrases.recovery_header)),
        rows,
    ));
    let keepers = table.repositories.iter();
    let kept = keepers.flat_map(|keeper| backup_storage(keeper, phrases));
    blocks.push(Block::List(kept.collect()));
    let keys = &facts.target_pages[0].plan.data_secrets.keys;
    if !keys.is_empty() {
        let keys = Markdown::joined(keys.iter().map(Markdown::code), phrases.comma);
        blocks.push(sentence((phrases.key_storage)(&keys.to_string())));
    }
    let lost = table.may_be_lost.iter();
    let lost = lost.filter(|(component, _)| has_data(facts, component));
    let lost: Vec<Markdown> = lost
        .map(|(component, why)| {
            let component = Markdown::text(component);
            let why = Markdown::text(phrases.localize(why));
            Markdown::raw((phrases.lost_component)(
                &component.to_string(),
                &why.to_string(),
            ))
        })
        .collect();
    if !lost.is_empty() {
        blocks.push(sentence(phrases.may_be_lost));
        blocks.push(Block::List(lost));
    }
    let not_copied = table.not_backed_up.iter();
    let not_copied: Vec<&Name> = not_copied
        .filter(|component| has_data(facts, component))
        .collect();
    if !not_copied.is_empty() {
        let not_copied = name_list(phrases, &not_copied).to_string();
        blocks.push(sentence((phrases.not_backed_up)(&not_copied)));
    }
    blocks
}

/// Where copies are, what their loss costs, and where their pass is kept.
fn backup_storage(keeper: &BackupRepository, phrases: &Phrases) -> [Markdown; 2] {
    let backups = Markdown::text(&keeper.name).to_string();
    let copies = match keeper.hosts.as_slice() {
        [] => (phrases.backups_offsite)(&backups),
        hosts => {
            let hosts = name_list(phrases, hosts).to_string();
            let colocated = name_list(phrases, &keeper.colocated).to_string();
            let colocated = (!keeper.colocated.is_empty()).then_some(colocated.as_str());
            (phrases.backups_on)(&backups, &hosts, colocated)
        }
    };
    let pass = keeper.passphrase_location.as_ref();
    let pass = pass.map(|place| Markdown::text(place).to_string());
    let pass = (phrases.passphrase_storage)(&backups, pass.as_deref());
    [copies, pass].map(Markdown::raw)
}

/// Whether a component has a volume on any target.
fn has_data(facts: &Facts<'_>, component: &Name) -> bool {
    let mut workloads = facts
        .target_pages
        .iter()
        .flat_map(|part| &part.plan.workloads);
    workloads.any(|workload| &workload.component == component && !workload.volumes.is_empty())
}
