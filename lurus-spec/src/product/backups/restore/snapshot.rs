//! Restores of the stores without point-in-time recovery, and of the volumes of services. They return to one of their backups.

use super::actions::{BACKUPS, Line, TIME, erase, instead, manual, repeat, run, start, stop};
use super::{Restore, list_times, start_client, stop_client, text};
use crate::literal::Name;
use crate::localization::{Language, Words};
use crate::plan::Instruction;
use crate::plan::automation::AutomatedStep;
use crate::plan::automation::Effect::{Change, Check, Destroy, StartClients, StopClients, Trial};
use crate::product::backups::layout::{Layout, StoreLayout};

/// `None` for a store that can only be restored as a whole.
pub(super) fn part_lost(layout: &Layout<'_>, store: &StoreLayout<'_>) -> Option<Restore> {
    let (name, parts) = (store.name, store.parts.as_ref()?);
    let title = text::part_title(parts, name, parts.of(Language::Chinese));
    let mut restore = Restore::new(format!("part-lost-{name}"), title, text::part(name));
    restore.command("restore", name, "only:text to:time? backup:found");
    restore.automated([
        choose_backup(store, "<to> --only"),
        store
            .step("load-parts", Change, format!("restore the missing {parts}"))
            .attached()
            .with([load(store, "<backup> --only <only> --yes")]),
    ]);

    let mut description = vec![text::restore_part()];
    description.extend(store.volume_server.map(|_| text::file_patterns()));
    description.push(text::asks_first());
    restore.manual_step(list_times(layout, &[store]));
    let line = load(store, &format!("{TIME} --only PATTERN"));
    restore.manual_step(manual(text::paragraph(description), [line]));
    Some(restore)
}

pub(super) fn data_lost(layout: &Layout<'_>, store: &StoreLayout<'_>) -> Restore {
    let name = store.name;
    let caveat = match store.volume_server {
        Some(_) => text::files_may_be_incomplete(),
        None => text::members_resync(),
    };
    let explains = text::paragraph([text::store(name, &layout.schedule), caveat]);
    let mut restore = Restore::new(
        format!("data-lost-{name}"),
        text::store_title(name),
        explains,
    );
    restore.command("restore", name, "to:time? backup:found");
    restore.automated([choose_backup(store, "<to>")]);
    restore.manual_step(list_times(layout, &[store]));

    if !store.users.is_empty() {
        let lines = store.users.iter().map(stop_client);
        let step = store.step(
            "stop-users",
            StopClients,
            format!("stop everything that uses {name}"),
        );
        restore.step(text::stop_users(name), step.with(lines));
    }
    let title = "back up the current data, so that you can return to it";
    let backup = store
        .step("last-backup", Trial, title)
        .with([repeat(&store.backup)]);
    restore.step(text::back_up_first(name), backup);

    let title = format!("delete the data of {name}, and restore the backup");
    restore.automated([overwrite(store, title, Vec::new())]);
    if let Some(server) = store.volume_server {
        restore.manual_step(manual(text::empty_volumes(), [empty_volumes(server)]));
    } else {
        restore.automated([store.wait_until_healthy()]);
        restore.manual_step(manual(text::erase_store(), store.members.iter().map(erase)));
        manual_start(&mut restore, store);
    }
    restore.manual_step(manual_load(text::restore_backup(), store, TIME));

    if !store.users.is_empty() {
        let lines = store.users.iter().map(start_client);
        let step = store.step(
            "start-users",
            StartClients,
            format!("start everything that uses {name}"),
        );
        restore.step(text::start_users(name), step.with(lines));
    }
    restore.step(text::back_up_restored(), store.new_backup());
    restore
}

/// Its part in the restore of a site.
pub(super) fn on_empty_hosts(restore: &mut Restore, layout: &Layout<'_>, store: &StoreLayout<'_>) {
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
        restore.manual_step(manual(text::start_volume_server(), lines));
        restore.manual_step(manual(text::empty_volumes(), [empty_volumes(server)]));
    }
    restore.manual_step(manual_load(text::restore_newest(name), store, ""));

    // The backup is chosen before the store starts, because its schedule may back it up while it is empty.
    let title = format!("the newest backup of {name} is known");
    restore.automated([
        store
            .step("choose-backup", Check, title)
            .with([find_backup(layout, store)]),
        overwrite(store, format!("restore {name}"), create_volumes),
    ]);
}

/// Asks the repository, because the task of the restore test may need a running store.
pub(super) fn find_backup(layout: &Layout<'_>, store: &StoreLayout<'_>) -> Line {
    let arguments = format!("can-restore {} <to> --only", store.name);
    run(layout.repository, BACKUPS, arguments)
}

fn choose_backup(store: &StoreLayout<'_>, arguments: &str) -> AutomatedStep {
    let title = "a backup from that time can be restored";
    let arguments = format!("can-restore {} {arguments}", store.name);
    store.step("choose-backup", Check, title).with([instead(
        &store.restore_test,
        BACKUPS,
        arguments,
    )])
}

/// Emptying and loading are one step, because an interrupted load leaves data behind. It begins with `lines`.
fn overwrite(store: &StoreLayout<'_>, title: String, mut lines: Vec<Line>) -> AutomatedStep {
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
        .with(lines)
}

fn load(store: &StoreLayout<'_>, arguments: &str) -> Line {
    let arguments = format!("restore {} {arguments}", store.name);
    instead(&store.restore_test, BACKUPS, arguments)
}

fn manual_load(description: Words, store: &StoreLayout<'_>, time: &str) -> Instruction {
    let name = store.name;
    manual(description, [load(store, time)]).expect(format!(
        "The backup of … has …. It will be restored into {name}, which must be empty.\n\
         …\n\
         restored into {name}: …"
    ))
}

fn empty_volumes(server: &Name) -> Line {
    run(server, &["find"], "/volumes -mindepth 2 -delete")
}

fn manual_start(restore: &mut Restore, store: &StoreLayout<'_>) {
    restore.manual_step(manual(
        text::start_empty(store.name),
        store.members.iter().map(start),
    ));
    if !store.tasks.is_empty() {
        restore.manual_step(manual(text::run_setup_tasks(), store.run_setup_tasks()));
    }
}
