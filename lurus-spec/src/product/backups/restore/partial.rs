//! Restores of tables and databases of PostgreSQL. They come from a recovered server, while the store keeps serving.

use super::actions::{
    ActionLine, Program, RESTORE, RESTORE_IF_CURRENT, TIME_PLACEHOLDER, manual_instruction, run,
};
use super::{Restore, list_times, text};
use crate::localization::Words;
use crate::plan::Instruction;
use crate::plan::automation::Effect::{Change, Check, Destroy, Scratch, Stream};
use crate::plan::automation::{AutomatedStep, MemberSelector};
use crate::product::backups::layout::{Group, Layout, StoreLayout};

const DROPPED_SCRIPT: Program = &["sh", "/etc/pgbackrest/dropped.sh"];
const ONE_TABLE: Program = &["sh", "/etc/pgbackrest/one-table.sh"];
const ONE_DATABASE: Program = &["sh", "/etc/pgbackrest/one-database.sh"];
const PATRONICTL: Program = &["patronictl", "-c", "/etc/patroni/patroni.yml"];

pub(super) fn restores(
    layout: &Layout<'_>,
    store: &StoreLayout<'_>,
    group: &Group<'_>,
) -> [Restore; 4] {
    let parts = PartialRestores {
        layout,
        store,
        group,
    };
    [
        parts.inspect_past_data(),
        parts.restore_rows(),
        parts.table_dropped(),
        parts.restore_database(),
    ]
}

struct PartialRestores<'a> {
    layout: &'a Layout<'a>,
    store: &'a StoreLayout<'a>,
    group: &'a Group<'a>,
}

impl PartialRestores<'_> {
    fn inspect_past_data(&self) -> Restore {
        let (store, name) = (self.store, self.store.name);
        let explanation = text::past(self.layout.folder, name);
        let mut restore = Restore::new(format!("past-{name}"), text::past_title(name), explanation);

        restore.begin_command("restore", name, "past:flag to:position");
        restore.automated_steps([
            self.check_recovery_server("check-recover <to>"),
            self.recover("recover <to>"),
        ]);

        restore.begin_command(
            "restore",
            name,
            "dump:text to:position? database:text? table:text?",
        );
        restore.automated_steps([
            self.check_recovery_server("check-recover <to>"),
            self.recover("check-dump <database> <table> <to>"),
            store
                .step("dump", Stream, "write the dump")
                .attached()
                .with_actions([self.in_recovery_server("dump <database> <table> <to>")]),
        ]);

        restore.begin_command("restore", name, "past:flag discard:flag");
        let members = self.group.members.iter();
        let lines =
            members.map(|member| run(MemberSelector::Running.qualify(member), RESTORE, "discard"));
        let discard = store.step("discard-past", Scratch, "delete the recovered server");
        restore.automated_steps([discard.with_actions(lines)]);

        let query = "enter psql -d DATABASE -c QUERY";
        restore.manual_step(self.manual_instruction(
            text::recover_past(),
            RESTORE,
            format!("recover {TIME_PLACEHOLDER}"),
        ));
        restore.manual_step(self.manual_instruction(text::query_past(), RESTORE, query));
        restore.manual_step(self.manual_instruction(text::discard_past(), RESTORE, "discard"));
        restore
    }

    fn restore_rows(&self) -> Restore {
        const OTHER_PARAMETERS: &str = "database:text? state:found bytes:found";
        let (store, name) = (self.store, self.store.name);
        let mut restore = Restore::new(
            format!("rows-wrong-{name}"),
            text::rows_title(name),
            text::rows(),
        );

        restore.begin_command(
            "restore",
            name,
            &format!("table:text to:position? {OTHER_PARAMETERS}"),
        );
        restore.automated_steps(self.load_rows(""));

        let merge = store.step(
            "merge-rows",
            Change,
            "add the missing rows; writes to the table wait",
        );
        let swap = store.step(
            "swap-rows",
            Destroy,
            "swap the rows in; writes to the table wait",
        );
        for (flag, apply) in [("merge", merge), ("swap", swap)] {
            let apply = apply.attached().with_actions([
                self.in_primary(format!("{flag}-table <database> <table> <state>"))
            ]);
            let fits = store
                .step("rows-fit", Check, "the restored rows fit the table")
                .with_actions([self.in_primary(format!("check-{flag}-table <database> <table>"))]);
            restore.begin_command(
                "restore",
                name,
                &format!("table:text {flag}:flag {OTHER_PARAMETERS}"),
            );
            // A merge takes no live row back, so what a service remembers stays true.
            let with_clients = |apply| match flag {
                "swap" => [store.stop_clients(), Some(apply), store.start_clients()],
                _ => [None, Some(apply), None],
            };
            restore.automated_steps([fits, self.check_free_space()]);
            restore.automated_steps(with_clients(apply.clone()).into_iter().flatten());

            restore.begin_command(
                "restore",
                name,
                &format!("table:text to:position {flag}:flag {OTHER_PARAMETERS}"),
            );
            restore.automated_steps(self.load_rows(flag));
            let apply = AutomatedStep {
                prompt: (flag == "merge").then_some("merge these rows?"),
                ..apply
            };
            restore.automated_steps(with_clients(apply).into_iter().flatten());
        }

        restore.begin_command("restore", name, "table:text discard:flag database:text?");
        let discard = store.step("discard-rows", Change, "drop the restored table");
        restore.automated_steps([
            discard.with_actions([self.in_primary("discard-table <database> <table>")])
        ]);

        self.find_primary(&mut restore);
        let load = format!("table DATABASE TABLE {TIME_PLACEHOLDER}");
        restore.manual_step(self.manual_instruction(text::restore_rows(), RESTORE, load));
        restore.manual_step(self.manual_instruction(
            text::merge_rows(),
            RESTORE,
            "merge-table DATABASE TABLE",
        ));
        restore.manual_step(self.manual_instruction(
            text::check_swap(),
            RESTORE,
            "check-swap-table DATABASE TABLE",
        ));
        self.manual_swap(
            &mut restore,
            self.manual_instruction(text::swap_rows(), RESTORE, "swap-table DATABASE TABLE"),
        );
        restore
    }

    fn table_dropped(&self) -> Restore {
        let name = self.store.name;
        let explanation = text::dropped(self.layout.folder, name);
        let mut restore = Restore::new(
            format!("table-dropped-{name}"),
            text::dropped_title(name),
            explanation,
        );
        self.find_primary(&mut restore);
        let list = self.manual_instruction(text::list_drops(), DROPPED_SCRIPT, "1");
        restore.manual_step(list.expect("…  0/…  DATABASE  … files dropped\n…"));
        restore.manual_step(Instruction::text_only(text::table_still_exists(name)));
        let load =
            self.manual_instruction(text::restore_table(), ONE_TABLE, "DATABASE TABLE MOMENT");
        restore.manual_step(load.expect("copied …\n…\nTABLE is back with … rows."));
        restore.manual_step(Instruction::text_only(text::complete_table()));
        restore
    }

    fn restore_database(&self) -> Restore {
        let (store, name) = (self.store, self.store.name);
        let mut restore = Restore::new(
            format!("database-wrong-{name}"),
            text::database_title(name),
            text::database(),
        );

        restore.begin_command(
            "restore",
            name,
            "database:text to:position? state:found bytes:found",
        );
        restore.automated_steps(self.load_database(""));

        let exists = store
            .step("database-exists", Check, "there is a restored database")
            .with_actions([self.in_primary("check-swap-database <database>")]);
        let swap = store
            .step("swap-database", Destroy, "swap the database in")
            .attached()
            .with_actions([self.in_primary("swap-database <database> <state>")]);
        restore.begin_command("restore", name, "database:text swap:flag state:found");
        let swap = [store.stop_clients(), Some(swap), store.start_clients()];
        restore.automated_steps([exists]);
        restore.automated_steps(swap.iter().flatten().cloned());

        restore.begin_command(
            "restore",
            name,
            "database:text to:position swap:flag state:found bytes:found",
        );
        restore.automated_steps(self.load_database("swap"));
        restore.automated_steps(swap.into_iter().flatten());

        restore.begin_command("restore", name, "database:text discard:flag");
        let discard = store.step("discard-database", Change, "drop the restored database");
        restore.automated_steps([
            discard.with_actions([self.in_primary("discard-database <database>")])
        ]);

        self.find_primary(&mut restore);
        restore.manual_step(list_times(self.layout, &[store]));
        let load = self.manual_instruction(
            text::restore_database(),
            ONE_DATABASE,
            format!("DATABASE {TIME_PLACEHOLDER}"),
        );
        restore.manual_step(
            load.expect("copied …\n…\nDATABASE is back under the name DATABASE_restored."),
        );
        restore.manual_step(Instruction::text_only(text::inspect_database()));
        let swap = self.manual_instruction(text::swap_database(), ONE_DATABASE, "DATABASE --use");
        self.manual_swap(
            &mut restore,
            swap.expect(
                "Clients get the restored DATABASE from now on. \
             DATABASE_before has what they had, and lets nobody in.",
            ),
        );
        restore.manual_step(Instruction::text_only(text::after_database()));
        restore
    }

    fn manual_swap(&self, restore: &mut Restore, swap: Instruction) {
        let (store, name) = (self.store, self.store.name);
        if let Some(step) = store.stop_clients() {
            restore.manual_step(manual_instruction(text::stop_clients(name), step.lines));
        }
        restore.manual_step(swap);
        if let Some(step) = store.start_clients() {
            restore.manual_step(manual_instruction(text::start_clients(name), step.lines));
        }
    }

    /// `next_action` tells the program what follows: `merge`, `swap` or nothing.
    fn load_rows(&self, next_action: &str) -> [AutomatedStep; 4] {
        let arguments = format!("<database> <table> <to> {next_action}");
        [
            self.check_recovery_server(format!("check-table {arguments}")),
            self.recover(format!("weigh-table {arguments}")),
            self.check_free_space(),
            self.store
                .step("load-rows", Change, "restore the rows beside the live ones")
                .attached()
                .with_actions([self.in_recovery_server(format!("table {arguments}"))]),
        ]
    }

    fn load_database(&self, next_action: &str) -> [AutomatedStep; 4] {
        let title = "restore the database beside the live one";
        [
            self.check_recovery_server(format!("check-database <database> <to> {next_action}")),
            self.recover("weigh-database <database> <to>"),
            self.check_free_space(),
            self.store
                .step("load-database", Change, title)
                .attached()
                .with_actions([
                    self.in_recovery_server(format!("database <database> <to> {next_action}"))
                ]),
        ]
    }

    fn check_recovery_server(&self, arguments: impl AsRef<str>) -> AutomatedStep {
        let title = "the backups reach the target, and a member has the disk space";
        let line = run(
            MemberSelector::RecoveryServer.qualify(self.group.restored_member),
            RESTORE_IF_CURRENT,
            arguments,
        );
        self.store
            .step("can-recover", Check, title)
            .with_actions([line])
    }

    fn recover(&self, arguments: impl AsRef<str>) -> AutomatedStep {
        self.store
            .step("recover", Scratch, "recover the past beside the live data")
            .attached()
            .with_actions([self.in_recovery_server(arguments)])
    }

    fn check_free_space(&self) -> AutomatedStep {
        let lines = self.group.members.iter().map(|member| {
            let arguments = format!("check-room {member} <bytes>");
            run(MemberSelector::Running.qualify(member), RESTORE, arguments)
        });
        self.store
            .step("has-room", Check, "each member has the disk space")
            .with_actions(lines)
    }

    fn find_primary(&self, restore: &mut Restore) {
        if self.group.has_election && self.group.members.len() > 1 {
            restore.manual_step(self.manual_instruction(
                text::find_primary(self.group.restored_member),
                PATRONICTL,
                "list",
            ));
        }
    }

    fn in_recovery_server(&self, arguments: impl AsRef<str>) -> ActionLine {
        run(
            MemberSelector::RecoveryServer.qualify(self.group.restored_member),
            RESTORE,
            arguments,
        )
    }

    fn in_primary(&self, arguments: impl AsRef<str>) -> ActionLine {
        run(
            MemberSelector::Primary.qualify(self.group.restored_member),
            RESTORE,
            arguments,
        )
    }

    fn manual_instruction(
        &self,
        description: Words,
        program: Program,
        arguments: impl AsRef<str>,
    ) -> Instruction {
        manual_instruction(
            description,
            [run(self.group.restored_member, program, arguments)],
        )
    }
}
