//! The restore of all stores on empty hosts.

use super::actions::{BACKUPS, Program, manual_instruction, repeat, run, run_one_off, start};
use super::{Restore, list_times, postgres, snapshot, text};
use crate::literal::Name;
use crate::localization::Words;
use crate::plan::automation::AutomatedStep;
use crate::plan::automation::Effect::{Change, Check, Deploy, SetUp};
use crate::plan::{Gate, Instruction};
use crate::product::backups::layout::{Layout, StoreLayout};

const FETCH: Program = &["python3", "/etc/backups/offsite.py", "fetch-site"];
const OFFSITE: Program = &["python3", "/etc/backups/offsite.py"];

pub(in crate::product::backups) fn site_restore(layout: &Layout<'_>) -> Restore {
    let mut restore = Restore::new(
        "site-lost".to_owned(),
        text::site_title(),
        explanation(layout),
    );
    let mut parameters = vec!["to:time?"];
    if layout.offsite.is_some() {
        parameters.push("offsite:time? monthly:text?");
    }
    parameters.push("backup:found");
    if layout.stores.iter().any(StoreLayout::is_sharded) {
        parameters.push("point:found");
    }
    restore.begin_command("restore-site", layout.folder, &parameters.join(" "));

    if layout.has_storage_class {
        let advice = text::site_without_storage_class(layout.folder);
        restore.manual_step(Instruction::text_only(advice));
    }
    restore.manual_step(Instruction::text_only(secrets_instruction(layout)));
    restore.step(
        text::set_up_hosts(),
        AutomatedStep::new("set-up", SetUp, "set up the empty hosts"),
    );
    open_backups(&mut restore, layout);
    manual_open_backups(&mut restore, layout);
    for store in &layout.stores {
        match store.groups.is_empty() {
            true => snapshot::site_restore_steps(&mut restore, layout, store),
            false => postgres::site_restore_steps(&mut restore, layout, store),
        }
    }
    restore.step(
        text::start_the_rest(),
        AutomatedStep::new("deploy", Deploy, "start all other components"),
    );
    let backups = AutomatedStep::new("new-backups", Change, "back up each store")
        .with_actions(layout.stores.iter().map(|store| repeat(&store.backup)));
    restore.step(text::back_up_all(), backups);
    if let Some(offsite) = layout.offsite {
        leave_offsite_copy(&mut restore, layout, offsite);
    }

    // No other target can get its files without starting empty stores.
    if layout.target != "hosts" {
        restore.commands.clear();
    }
    restore
}

/// Only the operator knows whether this was a rehearsal.
fn leave_offsite_copy(restore: &mut Restore, layout: &Layout<'_>, offsite: &Name) {
    let take_over = run(offsite, OFFSITE, "take-over");
    let command = format!(
        "cargo xtask exec {} {offsite} -- {} take-over",
        layout.folder,
        OFFSITE.join(" ")
    );
    let remind = run(offsite, &[OFFSITE, &["remind", &command]].concat(), "");
    let title = "ask who owns the off-site copy";
    restore.automated_steps([
        AutomatedStep::new("offsite-owner", Change, title).with_actions([remind])
    ]);
    restore.manual_step(manual_instruction(text::take_over_offsite(), [take_over]));
}

fn explanation(layout: &Layout<'_>) -> Words {
    let mut parts = vec![match (layout.is_in_bucket, layout.offsite) {
        (true, _) => text::site_from_bucket(),
        (false, Some(_)) => text::site_from_offsite(layout.host),
        (false, None) => text::site_from_tar(layout.host),
    }];
    parts.extend(layout.data_keys.as_ref().map(text::site_needs_keys));
    parts.push(text::site_duration(layout.data, &layout.restore_time));
    parts.extend(layout.offsite.map(|_| text::site_download()));
    text::paragraph(parts)
}

fn secrets_instruction(layout: &Layout<'_>) -> Words {
    let mut parts = vec![text::put_back_secrets(
        &layout.secrets_file,
        layout.folder,
        &layout.passphrase,
        &layout.passphrase_stored,
    )];
    parts.extend(layout.data_keys.as_ref().map(text::put_back_keys));
    parts.push(text::generate_secrets(layout.folder));
    text::paragraph(parts)
}

fn open_backups(restore: &mut Restore, layout: &Layout<'_>) {
    // COMPAT(0.5.0): not an argument, which its program would refuse when its restore is resumed.
    let fetch = [&["env", "RECOVERY_TARGET=<to>"], FETCH].concat();
    restore.automated_steps(layout.offsite.map(|offsite| {
        AutomatedStep::new("download", Change, "download the off-site copy")
            .attached()
            .with_actions([run_one_off(offsite, &fetch, "<offsite> <monthly>")])
    }));
    let title = "start the repository, and open the backups";
    let open = [
        start(layout.repository),
        run(layout.repository, BACKUPS, "check"),
    ];
    let find = layout.stores.iter().map(|store| match store.is_sharded() {
        true => postgres::choose_restore_point(store, "<to>"),
        false => snapshot::find_backup(layout, store),
    });
    restore.automated_steps([
        AutomatedStep::new("open-backups", Change, title).with_actions(open),
        AutomatedStep::new("has-backups", Check, "every store has a backup").with_actions(find),
    ]);
}

fn manual_open_backups(restore: &mut Restore, layout: &Layout<'_>) {
    let repository = layout.repository;
    restore.manual_step(manual_instruction(
        text::start_repository(),
        [start(repository)],
    ));
    let download = layout
        .offsite
        .map(|offsite| run_one_off(offsite, FETCH, ""));
    restore.manual_step(match layout.is_in_bucket {
        true => manual_instruction(text::take_over(), [run(repository, BACKUPS, "take-over")]),
        false => manual_instruction(text::load_offsite(), download),
    });
    let mut check = manual_instruction(
        text::check_repository(),
        [run(repository, BACKUPS, "check")],
    );
    check.gate = Some(Gate::new("the repository can take backups"));
    restore.manual_step(check.expect("backups can be kept"));
    restore.manual_step(list_times(layout, &Vec::from_iter(&layout.stores)));
}
