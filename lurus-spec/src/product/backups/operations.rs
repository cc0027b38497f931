//! The runbook of the backups. Its checks and failures are in `runbook.md.hbs`, and its restores in [`restore`].

use serde_json::{Value, json};

use crate::component::Lowering;
use crate::plan::{Details, Procedure, ProcedureKind, runbook};
use crate::product::backups::layout::Layout;
use crate::product::backups::lower::TASK_PROGRAM;
use crate::product::backups::offsite::Offsite;
use crate::product::backups::{Backups, restore};
use crate::product::postgres::{archive, sizes_of};

const RUNBOOK_EN: &str = include_str!("runbook.md.hbs");

/// A command of the program that keeps the backups.
pub(super) fn backup_command<'a>(args: impl IntoIterator<Item = &'a str>) -> Vec<&'a str> {
    let program = ["python3", TASK_PROGRAM].into_iter();
    program.chain(args).collect()
}

pub(super) fn operations(backups: &Backups, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let Some(layout) = Layout::of(backups, lowering) else {
        return Vec::new();
    };
    let chinese = include_str!("runbook.zh.md.hbs");
    let runbook_text = runbook(
        RUNBOOK_EN,
        chinese,
        &runbook_data(backups, lowering, &layout),
    )
    .into_iter();
    let (of_hosts, mut all): (Vec<_>, Vec<_>) =
        runbook_text.partition(|procedure| procedure.kind == ProcedureKind::Recovery);
    let of_stores = restore::store_restores(&layout).into_iter();
    all.extend(of_stores.map(|restore| restore.procedure));
    all.extend(of_hosts);
    all.push(restore::site_restore(&layout).procedure);
    all
}

pub(super) fn automate(backups: &Backups, lowering: &Lowering<'_>, details: &mut Details) {
    let Some(layout) = Layout::of(backups, lowering) else {
        return;
    };
    let name = &backups.meta.name.value;
    details.automate(name, RUNBOOK_EN, &runbook_data(backups, lowering, &layout));
    for restore in restore::store_restores(&layout) {
        details.add_automations(name, restore.commands);
    }
    let mut of_site = restore::site_restore(&layout).commands;
    for command in &mut of_site {
        command.preflight = Offsite::of(backups, &lowering.site).map(|offsite| offsite.preflight());
    }
    details.add_automations(name, of_site);
    for store in &layout.stores {
        if let [only] = &store.groups[..] {
            details.workload_mut(&only.name).internal.recovery_server =
                Some(archive::recovered_server());
        }
    }
}

fn runbook_data(backups: &Backups, lowering: &Lowering<'_>, layout: &Layout<'_>) -> Value {
    let stores = layout.stores.iter().map(|store| {
        let groups = store.groups.iter().map(|group| json!({"name": group.name}));
        json!({
            "name": store.name,
            "copy": store.backup,
            "restore_test": store.restore_test,
            "groups": Vec::from_iter(groups),
        })
    });
    let on_one_host = layout.stores.iter().filter(|store| store.is_on_one_host);
    let sizes = layout
        .stores
        .iter()
        .filter_map(|store| sizes_of(&lowering.site, store.name));
    json!({
        "stores": Vec::from_iter(stores),
        // Without a name, the program lists the times of all stores.
        "only": match layout.stores.as_slice() {
            [store] => Some(store.name),
            _ => None,
        },
        "repository": layout.repository,
        "host": layout.host,
        // One of the members that archive WAL.
        "sender": layout.stores.iter().find_map(|store| store.restored_members().next()),
        "on_one_host": Vec::from_iter(on_one_host.map(|store| store.name)),
        "only_host": lowering.site.inventory.hosts().len() == 1,
        "bucket": layout.is_in_bucket,
        "offsite": layout.offsite,
        // The description has a bucket, which this target does not use.
        "bucket_elsewhere": !layout.is_in_bucket && backups.s3.is_some(),
        "target": layout.target,
        "copies": layout.schedule,
        "tries": backups.restore_tests_or_default().value.to_string(),
        "keep": backups.keep_or_default().value.to_string(),
        "queue": sizes.map(|sizes| sizes.wal_queue).min().map(|size| size.to_string()),
        "folder": layout.folder,
        "pass": layout.passphrase,
        "pass_kept": layout.passphrase_stored,
    })
}
