//! Restores of the stores without point-in-time recovery, and of the volumes of services. They return to one of their backups.

use super::actions::{
    ActionLine, BACKUPS, TIME_PLACEHOLDER, erase, manual_instruction, repeat, run, run_one_off,
    start, stop,
};
use super::{Restore, list_times, start_client, stop_client, text};
use crate::literal::Name;
use crate::localization::{Language, Words};
use crate::plan::Instruction;
use crate::plan::automation::AutomatedStep;
use crate::plan::automation::Effect::{
    Change, Check, Destroy, Precaution, StartClients, StopClients,
};
use crate::product::backups::layout::{Layout, StoreLayout};

/// `None` for a store that can only be restored as a whole.
pub(super) fn partial_restore(layout: &Layout<'_>, store: &StoreLayout<'_>) -> Option<Restore> {
    let (name, parts) = (store.name, store.restorable_parts.as_ref()?);
    let title = text::part_title(parts, name, parts.of(Language::Chinese));
    let mut restore = Restore::new(format!("part-lost-{name}"), title, text::part(name));
    restore.begin_command("restore", name, "only:text to:time? backup:found");
    restore.automated_steps([
        choose_backup(store, "<to> --only"),
        store
            .step("load-parts", Change, format!("restore the missing {parts}"))
            .attached()
            .with_actions([load(store, "<backup> --only <only> --yes")]),
    ]);

    let mut description = vec![text::restore_part()];
    description.extend(store.volume_server.map(|_| text::file_patterns()));
    description.push(text::asks_first());
    restore.manual_step(list_times(layout, &[store]));
    let line = load(store, &format!("{TIME_PLACEHOLDER} --only PATTERN"));
    restore.manual_step(manual_instruction(text::paragraph(description), [line]));
    Some(restore)
}

pub(super) fn full_restore(layout: &Layout<'_>, store: &StoreLayout<'_>) -> Restore {
    let name = store.name;
    let caveat = match store.volume_server {
        Some(_) => text::files_may_be_incomplete(),
        None => text::members_resync(),
    };
    let explanation = text::paragraph([text::store(name, &layout.schedule), caveat]);
    let mut restore = Restore::new(
        format!("data-lost-{name}"),
        text::store_title(name),
        explanation,
    );
    restore.begin_command("restore", name, "to:time? backup:found");
    restore.automated_steps([choose_backup(store, "<to>")]);
    restore.manual_step(list_times(layout, &[store]));

    if !store.users.is_empty() {
        let lines = store.users.iter().map(stop_client);
        let step = store.step(
            "stop-users",
            StopClients,
            format!("stop everything that uses {name}"),
        );
        restore.step(text::stop_users(name), step.with_actions(lines));
    }
    let title = "back up the current data, so that you can return to it";
    let backup = store
        .step("last-backup", Precaution, title)
        .with_actions([repeat(&store.backup)]);
    restore.step(text::back_up_first(name), backup);

    let title = format!("delete the data of {name}, and restore the backup");
    restore.automated_steps([overwrite(store, title, Vec::new())]);
    if let Some(server) = store.volume_server {
        restore.manual_step(manual_instruction(
            text::empty_volumes(),
            [empty_volumes(server)],
        ));
    } else {
        restore.automated_steps([store.wait_until_healthy()]);
        restore.manual_step(manual_instruction(
            text::erase_store(),
            store.members.iter().map(erase),
        ));
        manual_start(&mut restore, store);
    }
    restore.manual_step(manual_load(text::restore_backup(), store, TIME_PLACEHOLDER));

    if !store.users.is_empty() {
        let lines = store.users.iter().map(start_client);
        let step = store.step(
            "start-users",
            StartClients,
            format!("start everything that uses {name}"),
        );
        restore.step(text::start_users(name), step.with_actions(lines));
    }
    restore.step(text::back_up_restored(), store.new_backup());
    restore
}

/// Its part in the restore of a site.
pub(super) fn site_restore_steps(
    restore: &mut Restore,
    layout: &Layout<'_>,
    store: &StoreLayout<'_>,
) {
    let name = store.name;
    let mut create_volumes = Vec::new();
    manual_start(restore, store);
    if let Some(server) = store.volume_server {
        create_volumes.extend(
            store
                .members
                .iter()
                .flat_map(|member| [start(member), stop(member)]),
        );
        let lines = store.members.iter().map(stop).chain([start(server)]);
        restore.manual_step(manual_instruction(text::start_volume_server(), lines));
        restore.manual_step(manual_instruction(
            text::empty_volumes(),
            [empty_volumes(server)],
        ));
    }
    restore.manual_step(manual_load(text::restore_newest(name), store, ""));

    // The backup is chosen before the store starts, because its schedule may back it up while it is empty.
    let title = format!("the newest backup of {name} is known");
    restore.automated_steps([
        store
            .step("choose-backup", Check, title)
            .with_actions([find_backup(layout, store)]),
        overwrite(store, format!("restore {name}"), create_volumes),
    ]);
}

/// Asks the repository, because the task of the restore test may need a running store.
pub(super) fn find_backup(layout: &Layout<'_>, store: &StoreLayout<'_>) -> ActionLine {
    let arguments = format!("can-restore {} <to> --only", store.name);
    run(layout.repository, BACKUPS, arguments)
}

fn choose_backup(store: &StoreLayout<'_>, arguments: &str) -> AutomatedStep {
    let title = "a backup from that time can be restored";
    let arguments = format!("can-restore {} {arguments}", store.name);
    store
        .step("choose-backup", Check, title)
        .with_actions([run_one_off(&store.restore_test, BACKUPS, arguments)])
}

/// Emptying and loading are one step, because an interrupted load leaves data behind. It begins with `lines`.
fn overwrite(store: &StoreLayout<'_>, title: String, mut lines: Vec<ActionLine>) -> AutomatedStep {
    if let Some(server) = store.volume_server {
        lines.extend([start(server), empty_volumes(server)]);
    } else {
        lines.extend(store.members.iter().map(erase));
        lines.extend(store.members.iter().map(start));
        lines.extend(store.run_setup_tasks());
    }
    lines.push(load(store, "<backup> --yes"));
    store
        .step("overwrite", Destroy, title)
        .attached()
        .with_actions(lines)
}

fn load(store: &StoreLayout<'_>, arguments: &str) -> ActionLine {
    let arguments = format!("restore {} {arguments}", store.name);
    run_one_off(&store.restore_test, BACKUPS, arguments)
}

fn manual_load(description: Words, store: &StoreLayout<'_>, time: &str) -> Instruction {
    let name = store.name;
    manual_instruction(description, [load(store, time)]).expect(format!(
        "The backup of … has …. It will be restored into {name}, which must be empty.\n\
         …\n\
         restored into {name}: …"
    ))
}

fn empty_volumes(server: &Name) -> ActionLine {
    run(server, &["find"], "/volumes -mindepth 2 -delete")
}

fn manual_start(restore: &mut Restore, store: &StoreLayout<'_>) {
    restore.manual_step(manual_instruction(
        text::start_empty(store.name),
        store.members.iter().map(start),
    ));
    if !store.setup_tasks.is_empty() {
        restore.manual_step(manual_instruction(
            text::run_setup_tasks(),
            store.run_setup_tasks(),
        ));
    }
}
