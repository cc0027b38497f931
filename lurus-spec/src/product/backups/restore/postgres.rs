//! Point-in-time recovery of a whole PostgreSQL store. One member of each group gets the data, and the others clone it.

use super::actions::{
    ActionLine, BACKUPS, Program, RESTORE, RESTORE_IF_CURRENT, TIME_PLACEHOLDER, erase, forget,
    manual_instruction, run, run_one_off, start, stop,
};
use super::{Restore, list_times, text};
use crate::plan::Instruction;
use crate::plan::automation::Effect::{Change, Check, Destroy, Scratch, Wait};
use crate::plan::automation::{AutomatedStep, MemberSelector};
use crate::product::backups::layout::{Group, Layout, StoreLayout};

const OVERWRITE: Program = &["sh", "/etc/pgbackrest/restore.sh"];
const OVERWRITE_OUTPUT: &str = "…\ncopied …\n…\nPostgreSQL is back up to ….";
const SHARDED: Program = &["python3", "/etc/pgbackrest/sharded.py"];

/// COMPAT(0.4.0): members may lack the program.
const SHARDED_IF_CURRENT: Program = &[
    "sh",
    "-c",
    "test -e \"$1\" || { echo \"The members have the scripts of an earlier release: \
     roll out first.\"; exit 1; }; exec python3 \"$@\"",
    "sh",
    SHARDED[1],
];

/// COMPAT(0.4.0): an unfinished restore has a time but no restore point, and its hosts have no `sharded.py`.
const OVERWRITE_GROUP: Program = &[
    "sh",
    "-c",
    "[ -n \"$2\" ] || exec sh /etc/pgbackrest/restore.sh --yes \"$3\"; \
     exec python3 /etc/pgbackrest/sharded.py restore \"$1\" \"$2\" --yes",
    "sh",
];

const WAIT_FOR_PRIMARY: Program = &[
    "sh",
    "-c",
    "until psql -d postgres -Atc \"SELECT pg_is_in_recovery()\" 2>/dev/null | grep -q f; \
     do sleep 2; done",
];

const ACCEPT_STANZA: Program = &[
    "sh",
    "-c",
    r#"pgbackrest "$@" stanza-upgrade || pgbackrest "$@" stanza-create"#,
    "sh",
    "--config=/var/lib/postgresql/data/program/pgbackrest.conf",
    "--log-level-console=error",
];

const REMOVE_STATE: &str =
    "(echo SCOPE; echo Yes I am aware) | patronictl -c /etc/patroni/patroni.yml remove SCOPE";

pub(super) fn full_restore(layout: &Layout<'_>, store: &StoreLayout<'_>) -> Restore {
    let name = store.name;
    let (scope, point, checks) = match store.is_sharded() {
        true => (text::pitr_of_groups(), "point:found", check_groups(store)),
        false => (
            text::pitr_of_one_group(),
            "",
            check_only_group(layout, store),
        ),
    };
    let explanation = text::paragraph([text::pitr(name, &layout.restore_time, layout.data), scope]);
    let mut restore = Restore::new(
        format!("all-wrong-{name}"),
        text::pitr_title(name),
        explanation,
    );
    restore.begin_command(
        "restore",
        name,
        &format!("to:time? {point} prepared:found in-place:found"),
    );
    restore.automated_steps(checks);
    restore.automated_steps(prepare(store));
    restore.manual_step(list_times(layout, &[store]));
    if let Some(step) = store.stop_clients() {
        restore.step(text::stop_clients(name), step);
    }
    stop_store(&mut restore, store);

    let title = if store.is_sharded() {
        manual_group_restore(&mut restore, store);
        format!("overwrite the data of all groups of {name} from the backups")
    } else {
        let line = run_one_off(store.groups[0].restored_member, OVERWRITE, TIME_PLACEHOLDER);
        restore.manual_step(
            manual_instruction(text::restore_member(), [line]).expect(OVERWRITE_OUTPUT),
        );
        format!("overwrite the data of {name} from the backups")
    };
    restore.automated_steps([overwrite(store, title, &["env", "PREPARED=<prepared>"])]);
    restore.step(text::start_member(), start_restored(store, Vec::new()));
    promote(&mut restore, layout, store);
    restore.manual_step(Instruction::text_only(text::inspect_data()));

    if store.replicas().next().is_some() {
        let lines = store
            .replicas()
            .flat_map(|replica| [erase(replica), start(replica)]);
        let rebuild = store.step("rebuild-replicas", Destroy, "rebuild the replicas");
        restore.step(text::rebuild_replicas(), rebuild.with_actions(lines));
    }
    let clean_up = store
        .step("clean-up", Change, "delete the replaced data")
        .with_actions(
            store
                .restored_members()
                .map(|member| run(member, RESTORE, "clean-up")),
        );
    if let Some(step) = store.start_clients() {
        restore.step(text::start_clients(name), step);
    }
    restore.automated_steps([store.wait_until_healthy(), clean_up]);
    restore.step(text::back_up_again(), store.new_backup());
    restore
}

/// Its part in the restore of a site.
pub(super) fn site_restore_steps(
    restore: &mut Restore,
    layout: &Layout<'_>,
    store: &StoreLayout<'_>,
) {
    let name = store.name;
    let title = if store.is_sharded() {
        manual_group_restore(restore, store);
        let choose = store.step(
            "choose-point",
            Check,
            format!("the restore point of {name} is known"),
        );
        restore.automated_steps([choose.with_actions([choose_restore_point(store, "<to>")])]);
        format!("restore all groups of {name} from the backups and the WAL")
    } else {
        let line = run_one_off(store.groups[0].restored_member, OVERWRITE, "");
        restore.manual_step(
            manual_instruction(text::restore_to_end(name), [line]).expect(OVERWRITE_OUTPUT),
        );
        format!("restore {name} from the backups and the WAL")
    };
    restore.automated_steps([overwrite(store, title, &[])]);
    let dependencies = store.dependencies.iter().map(start).collect();
    restore.step(
        text::start_with_dependencies(),
        start_restored(store, dependencies),
    );
    promote(restore, layout, store);
    if store.replicas().next().is_some() {
        let step = store.step("start-replicas", Change, "start the replicas");
        restore.step(
            text::start_replicas(),
            step.with_actions(store.replicas().map(start)),
        );
    }
    restore.automated_steps([store.wait_until_healthy()]);
    if !store.proxies.is_empty() {
        restore.manual_step(manual_instruction(
            text::start_proxies(),
            store.proxies.iter().map(start),
        ));
    }
}

/// The stopped coordinator chooses the restore point of all groups.
pub(super) fn choose_restore_point(store: &StoreLayout<'_>, time: &str) -> ActionLine {
    let workers = store.groups.len() - 1;
    run_one_off(
        store.groups[0].restored_member,
        SHARDED,
        format!("choose {workers} {time}"),
    )
}

fn check_only_group(layout: &Layout<'_>, store: &StoreLayout<'_>) -> [AutomatedStep; 2] {
    let first = store.groups[0].restored_member;
    let open = format!("can-restore {} <to>", store.name);
    let title = "the WAL archive is up to date and reaches the target, and the disk has room";
    [
        store
            .step("has-backup", Check, "the backups can be opened")
            .with_actions([run(layout.repository, BACKUPS, open)]),
        store.step("reaches-target", Check, title).with_actions([
            run(
                MemberSelector::Any.qualify(first),
                RESTORE_IF_CURRENT,
                "check-all <to>",
            ),
            run(
                MemberSelector::NamedOrStandIn.qualify(first),
                RESTORE,
                "check-disk <to>",
            ),
        ]),
    ]
}

fn check_groups(store: &StoreLayout<'_>) -> [AutomatedStep; 2] {
    let archive = store.groups.iter().map(|group| {
        let arguments = format!("archive {}", group.number);
        run(
            MemberSelector::Any.qualify(group.restored_member),
            SHARDED_IF_CURRENT,
            arguments,
        )
    });
    let choose = format!("choose {} <to>", store.groups.len() - 1);
    let reach = store.groups.iter().flat_map(|group| {
        [
            restore_in_group(store, group, MemberSelector::Any, "check-all <point>"),
            restore_in_group(
                store,
                group,
                MemberSelector::NamedOrStandIn,
                "check-disk <point>",
            ),
        ]
    });
    let title = "all groups have archived one restore point";
    let choose = store
        .step("choose-point", Check, title)
        .with_actions(archive)
        .with_actions([run(
            MemberSelector::Any.qualify(store.groups[0].restored_member),
            SHARDED,
            choose,
        )]);
    let title = "each group reaches it, and its disk has room";
    [
        choose,
        store
            .step("reaches-target", Check, title)
            .with_actions(reach),
    ]
}

/// Runs [`RESTORE`], unless the group is younger than the restore point.
fn restore_in_group(
    store: &StoreLayout<'_>,
    group: &Group<'_>,
    pick: MemberSelector,
    arguments: &str,
) -> ActionLine {
    if !store.is_sharded() {
        return run(pick.qualify(group.restored_member), RESTORE, arguments);
    }
    let number = group.number.to_string();
    let program = [SHARDED, &["if-in", &number, "<point>"], RESTORE].concat();
    run(pick.qualify(group.restored_member), &program, arguments)
}

fn prepare(store: &StoreLayout<'_>) -> [AutomatedStep; 2] {
    let in_each_group =
        |arguments: &str| {
            let groups = store.groups.iter();
            Vec::from_iter(groups.map(|group| {
                restore_in_group(store, group, MemberSelector::NamedOrStandIn, arguments)
            }))
        };
    let prepare = match store.is_sharded() {
        true => in_each_group("prepare <point> <prepared> <in-place>"),
        false => in_each_group("prepare <to> <prepared> <in-place>"),
    };
    let title = "recover the data beside the live data, if there is room";
    let prepare = store.step("prepare", Scratch, title).with_actions(prepare);
    let check = store
        .step(
            "can-switch",
            Check,
            format!("{} can be switched", store.name),
        )
        .with_actions(in_each_group("check-switch <prepared> <in-place>"));
    [prepare.attached(), check]
}

fn stop_store(restore: &mut Restore, store: &StoreLayout<'_>) {
    let title = format!("stop {}; its clients fail from here on", store.name);
    let lines = store.restored_members().chain(store.replicas()).map(stop);
    restore.step(
        text::stop_members(),
        store.step("stop", Change, title).with_actions(lines),
    );

    // In a larger group, the replicas keep the previous data until the end.
    let single_member_groups = store.groups.iter().filter(|group| group.members.len() == 1);
    let copies = Vec::from_iter(single_member_groups.map(|group| {
        run_one_off(
            group.restored_member,
            &["cp", "-a"],
            format!("{0} {0}.before", group.folder),
        )
    }));
    if !copies.is_empty() {
        restore.manual_step(manual_instruction(text::save_data_directory(), copies));
    }
    if store.groups.iter().any(|group| group.has_election) {
        let lines = store.groups.iter().map(|group| remove_state(store, group));
        let step = store.step("remove-state", Wait, "Patroni's cluster state is removed");
        restore.step(text::remove_cluster_state(), step.with_actions(lines));
    }
}

fn remove_state(store: &StoreLayout<'_>, group: &Group<'_>) -> ActionLine {
    let Some(scope) = &group.scope else {
        return forget(group.restored_member);
    };
    let mut script = REMOVE_STATE.replace("SCOPE", scope);
    if store.is_sharded() {
        script += &format!(" --group={}", group.number);
    }
    run_one_off(group.restored_member, &["sh", "-c", &script], "")
}

fn manual_group_restore(restore: &mut Restore, store: &StoreLayout<'_>) {
    let choose = manual_instruction(
        text::choose_restore_point(),
        [choose_restore_point(store, TIME_PLACEHOLDER)],
    );
    restore.manual_step(choose.expect("…\nset point=…"));
    let lines = store.groups.iter().map(|group| {
        let arguments = format!("restore {} POINT", group.number);
        run_one_off(group.restored_member, SHARDED, arguments)
    });
    restore.manual_step(manual_instruction(text::restore_groups(), lines));
}

fn overwrite(store: &StoreLayout<'_>, title: String, environment: Program) -> AutomatedStep {
    let lines = store.groups.iter().map(|group| {
        let (program, arguments) = match store.is_sharded() {
            true => (OVERWRITE_GROUP, format!("{} <point> <to>", group.number)),
            false => (OVERWRITE, "--yes <to>".to_owned()),
        };
        run_one_off(
            group.restored_member,
            &[environment, program].concat(),
            arguments,
        )
    });
    store
        .step("overwrite", Destroy, title)
        .attached()
        .with_actions(lines)
}

fn start_restored(store: &StoreLayout<'_>, dependencies: Vec<ActionLine>) -> AutomatedStep {
    store
        .step("start-restored", Change, "start the restored member")
        .with_actions(dependencies)
        .with_actions(store.restored_members().map(start))
}

/// Waits until the restored members are primaries, and makes them fit for today's clients.
fn promote(restore: &mut Restore, layout: &Layout<'_>, store: &StoreLayout<'_>) {
    let name = store.name;
    let wait = store
        .step("has-primary", Wait, format!("{name} has a primary"))
        .with_actions(
            store
                .restored_members()
                .map(|member| run(member, WAIT_FOR_PRIMARY, "")),
        );
    restore.silent_step(text::wait_for_primary(), wait);

    // The setup tasks and the clients would otherwise wait until a replica is cloned.
    let has_replicas = store.replicas().next().is_some();
    let (argument, also) = match has_replicas {
        true => (
            " without-standby",
            ", and take writes without a standby until one streams",
        ),
        false => ("", ""),
    };
    let lines = store.groups.iter().map(|group| {
        let folder = if group.has_election {
            "patroni"
        } else {
            "postgresql"
        };
        let script = format!("/etc/{folder}/post_bootstrap.sh{argument}");
        run(group.restored_member, &["sh"], script)
    });
    let title = format!("set the current passwords{also}");
    let passwords = store
        .step("set-passwords", Change, title)
        .with_actions(lines);
    match has_replicas {
        true => restore.step(
            text::paragraph([text::without_standby(), text::set_passwords()]),
            passwords,
        ),
        false => restore.silent_step(text::set_passwords(), passwords),
    }
    restore.manual_step(Instruction::text_only(text::repair_subscriptions()));

    if store.is_sharded() {
        let title = format!("the groups of {name} agree on every transaction");
        let line = run(
            store.groups[0].restored_member,
            &["sh"],
            "/etc/patroni/settle.sh",
        );
        restore.step(
            text::settle_transactions(),
            store.step("settle", Wait, title).with_actions([line]),
        );

        let title = format!("the repository accepts every group of {name}");
        let lines = store.groups[1..].iter().map(|worker| {
            let stanza = format!("--stanza={}", worker.name);
            run(layout.repository, ACCEPT_STANZA, stanza)
        });
        restore.step(
            text::accept_groups(),
            store.step("accept-groups", Wait, title).with_actions(lines),
        );
    }
    if !store.setup_tasks.is_empty() {
        let step = store.step(
            "setup-tasks",
            Change,
            format!("run the setup tasks of {name}"),
        );
        restore.step(
            text::run_setup_tasks(),
            step.with_actions(store.run_setup_tasks()),
        );
    }
}
