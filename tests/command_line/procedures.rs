//! The runner of procedures and its commands, with the component of `ledger.rs`. `tests/cluster/hosts/restore.sh` has the real stores.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::process::{Command, Stdio};

use crate::place::{CommandOutput, Fixture};

/// Notes its arguments. A file tells it to fail, or to kill the command first.
const STEP: &str = r#"if [ -e "kill.$1" ]; then rm "kill.$1"; until [ -s pid ]; do sleep 0.1; done; kill -9 "$(cat pid)"; exit 1; fi
[ ! -e "fail.$1" ] || { echo "$1 is impossible"; exit 1; }
printf '%s\n' "$* in $MEMBER" >>steps"#;

struct Bank(Fixture);

impl Bank {
    fn new() -> Self {
        let bank = Self(Fixture::empty());
        fs::create_dir(bank.0.dir()).unwrap();
        for tool in ["docker", "kubectl", "ssh", "sudo", "timeout"] {
            let path = format!("../tools/{tool}");
            bank.0.write(&path, include_str!("procedures.sh"));
            fs::set_permissions(bank.0.path(&path), Permissions::from_mode(0o755)).unwrap();
        }
        for (name, text) in [("step", STEP), ("steps", ""), ("primary", "ledger-2")] {
            bank.write(name, text);
        }
        bank
    }

    fn write(&self, name: &str, text: &str) {
        self.0.write(&format!("../{name}"), text);
    }

    fn remove(&self, name: &str) {
        fs::remove_file(self.0.root.path().join(name)).unwrap();
    }

    fn steps(&self) -> String {
        self.0.read("../steps")
    }

    fn command(&self, command_line: &str) -> Command {
        let path = format!(
            "{}:{}",
            self.0.path("../tools").display(),
            std::env::var("PATH").unwrap()
        );
        let mut command = self.0.command(command_line);
        command
            .env("PATH", path)
            .env("LEDGER", "1")
            .env("TZ", "JST-9");
        command
    }

    #[track_caller]
    fn run(&self, command_line: &str, code: i32) -> CommandOutput {
        CommandOutput::of(&mut self.command(command_line), code)
    }
}

const RESTORE: &str = "restore bank --to 2020-01-01T12:00Z --confirm bank";

#[test]
fn a_killed_restore_resumes_with_the_same_values_and_repeats_no_step() {
    for (on, killed) in [("local", "erase"), ("hosts", "load"), ("k3s", "open")] {
        let bank = Bank::new();
        let table = "Bob's \"<to>\" $(id) `id` \\ !";
        let restore = || {
            let mut command = bank.command(&format!("restore bank --on {on} --confirm bank"));
            command.args(["--to", "10 minutes ago", "--table", table]);
            command
        };
        bank.write(&format!("kill.{killed}"), "");
        let mut first = restore()
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        bank.write("pid", &first.id().to_string());
        assert_eq!(first.wait().unwrap().code(), None, "{on}");

        for other in [RESTORE, "switchover bank --yes", "backup bank"] {
            bank.run(&format!("{other} --on {on}"), 1)
                .assert_prints("of ledger is unfinished")
                .assert_prints("--to '10 minutes ago'");
        }
        CommandOutput::of(&mut restore(), 0)
            .assert_prints("resuming")
            .assert_prints("ledger is back to 2020-01-01 11:58:00 UTC")
            .assert_not_printed("will be lost");
        let steps = bank.steps();
        let values = steps
            .lines()
            .next()
            .unwrap()
            .strip_prefix("erase ")
            .unwrap();
        assert!(
            values.ends_with(&format!(" {table} in ledger-2")),
            "{values}"
        );
        assert_eq!(
            steps,
            format!("erase {values}\nload {values}\nopen {values}\n")
        );
        bank.run(&format!("backup bank --on {on}"), 0);
    }
}

#[test]
fn nothing_changes_before_the_checks_and_the_name() {
    let bank = Bank::new();
    for (command_line, code, expected) in [
        (
            "--to 2020-01-01T12:00Z --plan",
            0,
            "2020-01-01 12:00:00 UTC (2020-01-01 21:00:00 +09:00 local time)\n3 entries will be lost",
        ),
        ("--to now --yes", 2, "add `--confirm bank`"),
        (
            "--to now --confirm bank-staging",
            2,
            "this command changes bank",
        ),
        ("--to 2999-01-01T12:00Z --confirm bank", 2, "in the future"),
        (
            "--to 2020-01-01T12:00 --confirm bank",
            2,
            "has no time zone",
        ),
        ("--to now --table= --confirm bank", 2, "its value is empty"),
        (
            "--swap",
            2,
            "cargo xtask restore bank ledger --to TIME [--table TABLE]",
        ),
        ("web --to now", 2, "name ledger"),
    ] {
        bank.run(&format!("restore bank {command_line}"), code)
            .assert_prints(expected);
    }
    for (file, expected) in [
        ("no-backup", "nothing was changed: no backup is that old"),
        ("down.node-1", "node-1 does not answer"),
        ("node-2/bank.state/lock/by", "being changed by a colleague"),
        ("unreadable", "add `--anyway`"),
        // A refusal of the product leaves nothing to resume.
        ("fail.erase", "erase is impossible"),
    ] {
        bank.write(file, "a colleague\n");
        bank.run(RESTORE, 1)
            .assert_prints(expected)
            .assert_not_printed("unfinished");
        bank.remove(file);
    }
    assert_eq!(bank.steps(), "");
    bank.write("unreadable", "");
    bank.run(&format!("{RESTORE} --anyway"), 0)
        .assert_not_printed("resuming");
}

#[test]
fn an_unfinished_restore_is_reported_until_it_is_abandoned() {
    let bank = Bank::new();
    bank.run("gen", 0);
    bank.write("fail.load", "");
    bank.run(&format!("{RESTORE} --on local"), 1);
    for command in ["status bank --on local", "up bank"] {
        bank.run(command, 1)
            .assert_prints("unfinished (2 of 4 steps; next: load it)");
    }
    bank.run(&format!("{RESTORE} --on local --abandon"), 0);
    bank.run("status bank --on local", 1)
        .assert_not_printed("unfinished");
}

#[test]
fn a_restore_that_was_abandoned_with_stopped_members_is_remembered() {
    let bank = Bank::new();
    bank.run("gen", 0);
    let restore = "restore bank --only all --on local --yes";
    for recovery_command in [restore.to_owned(), format!("{restore} --abandon --anyway")] {
        bank.write("fail.overwrite", "");
        bank.run(restore, 1);
        bank.run(&format!("{restore} --abandon"), 0);
        for command in [
            "status bank --on local",
            "up bank",
            &format!("{restore} --abandon"),
        ] {
            bank.run(command, 1)
                .assert_prints("was abandoned after 1 of 2 steps");
        }
        bank.remove("fail.overwrite");
        bank.run(&recovery_command, 0);
        bank.run("status bank --on local", 1)
            .assert_not_printed("abandoned");
    }
}

#[test]
fn an_abandoned_restore_with_unknown_steps_keeps_members_stopped() {
    let bank = Bank::new();
    bank.run("gen", 0);
    let restore = "restore bank --only all --on local --yes";
    bank.write("fail.overwrite", "");
    bank.run(restore, 1);
    let path = "../target/lurus/procedures/bank/procedure";
    let reworded = bank.0.read(path).replace("overwrite it", "replace it");
    bank.0.write(path, &reworded);
    bank.run(&format!("{restore} --plan"), 0)
        .assert_prints("resuming");
    // As an earlier release would have written it.
    bank.0.write(path, &reworded.replace("records", "ignored"));
    bank.run(restore, 1).assert_prints("has other steps");
    bank.run(&format!("{restore} --abandon"), 0);
    bank.run("up bank", 1).assert_prints("was abandoned");
    bank.remove("fail.overwrite");
    bank.run(restore, 0);
    bank.run("status bank --on local", 1)
        .assert_not_printed("abandoned");
}

#[test]
fn a_restore_that_is_resumed_after_its_overwrite_lifts_the_guard() {
    let bank = Bank::new();
    bank.run("gen", 0);
    let first = "restore bank --only all --on local --yes";
    bank.write("fail.overwrite", "");
    bank.run(first, 1);
    bank.run(&format!("{first} --abandon"), 0);
    bank.write("fail.open", "");
    bank.run(&format!("{RESTORE} --on local"), 1);
    bank.remove("fail.open");
    bank.run(&format!("{RESTORE} --on local"), 0);
    bank.run("status bank --on local", 1)
        .assert_not_printed("abandoned");
}

#[test]
fn a_step_that_finds_no_primary_leaves_nothing_to_resume() {
    let bank = Bank::new();
    bank.write("primary", "none");
    bank.run(RESTORE, 1)
        .assert_prints("no primary")
        .assert_not_printed("unfinished");
}

#[test]
fn a_site_is_not_restored_with_a_new_key_unasked() {
    let bank = Bank::new();
    let run = |command_line: &str, code| {
        CommandOutput::of(bank.command(command_line).env("DATA_KEY", "1"), code)
    };
    let restore = "restore bank --site --confirm bank";
    run("gen bank", 0);
    bank.0.write("bank/.env", "# Written from memory.\n");
    run(restore, 1)
        .assert_prints("DATA_KEY=…")
        .assert_prints("`cargo xtask secrets bank --allow-danger`");
    assert!(!bank.0.read("bank/.env").contains("DATA_KEY"));
    run("secrets bank --allow-danger", 0).assert_prints("DATA_KEY is new");
    run("secrets bank", 0).assert_not_printed("DATA_KEY is new");
    run(&format!("{restore} --plan"), 0).assert_prints("DATA_KEY of this clone has to be");
}

#[test]
fn scratch_work_needs_no_lock_and_ends_with_its_command() {
    let bank = Bank::new();
    let hears = |text: &str| {
        let path = bank.0.path("../heard");
        while fs::read_to_string(&path).ok().as_deref() != Some(text) {
            std::thread::sleep(std::time::Duration::from_millis(20));
        }
    };
    bank.write("node-2/bank.state/lock/by", "a colleague\n");
    bank.run("restore bank --past --yes --to now", 0);
    assert_eq!(bank.0.read("../heard"), "lifeline\n");
    bank.remove("heard");
    bank.write("waits", "");
    let mut command = bank.command("restore bank --past --yes");
    let command = command.stdout(Stdio::null()).stderr(Stdio::null());
    let mut restore = command.spawn().unwrap();
    hears("lifeline\n");
    restore.kill().unwrap();
    restore.wait().unwrap();
    hears("lifeline\ncut\n");
}

#[test]
fn a_repeated_restore_keeps_the_time_of_its_first_attempt() {
    let bank = Bank::new();
    let restore = |time: &str| {
        let mut command = bank.command("restore bank --past --yes --to");
        command.arg(time);
        command
    };
    let time = |output: std::process::Output| {
        let text = String::from_utf8(output.stdout).unwrap();
        let line = text.lines().find(|line| line.starts_with("to: "));
        (
            line.expect(&text)[..23].to_owned(),
            text.contains("resuming"),
        )
    };
    bank.write("waits", "");
    let mut first = restore("10m ago");
    let mut first = first
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    while !bank.0.path("../heard").exists() {
        std::thread::sleep(std::time::Duration::from_millis(20));
    }
    first.kill().unwrap();
    let (meant, _) = time(first.wait_with_output().unwrap());
    bank.remove("waits");
    // Times are printed in whole seconds.
    std::thread::sleep(std::time::Duration::from_secs(1));
    assert_eq!(
        time(restore("10m ago").output().unwrap()),
        (meant.clone(), true)
    );
    let (later, is_resumed) = time(restore("10m ago").output().unwrap());
    assert!(later > meant && !is_resumed, "{later}");
}

#[test]
fn a_dump_is_a_new_private_file_that_is_complete_or_missing() {
    let bank = Bank::new();
    let file = bank.0.root.path().join("ledger.dump");
    let dump = |code| CommandOutput::of(bank.command("restore bank --yes --dump").arg(&file), code);
    bank.write("unreadable", "");
    dump(1);
    assert!(!file.exists());
    bank.remove("unreadable");
    dump(0).assert_prints("8 bytes");
    assert_eq!(fs::read_to_string(&file).unwrap(), "entries\n");
    assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    dump(2).assert_prints("it exists");
}

#[test]
fn a_destructive_step_that_fails_halfway_stays_unfinished() {
    let bank = Bank::new();
    bank.write("fail.second", "");
    bank.run("run bank purge --confirm bank", 1)
        .assert_prints("unfinished");
    bank.run("backup bank", 1).assert_prints("unfinished");
}

#[test]
fn a_journal_that_appears_after_the_plan_is_not_overwritten() {
    let bank = Bank::new();
    bank.write("fail.load", "");
    bank.run(RESTORE, 1);
    bank.write("journal", &bank.0.read("../node-1/bank.state/procedure"));
    for number in 1..=3 {
        bank.remove(&format!("node-{number}/bank.state/procedure"));
    }
    bank.write("meanwhile", "cp journal node-1/bank.state/procedure");
    bank.run(RESTORE, 1).assert_prints("has run meanwhile");
    assert_eq!(bank.steps().matches("erase").count(), 1);
}

#[test]
fn a_host_that_missed_the_end_repeats_nothing() {
    let bank = Bank::new();
    bank.write("fail.load", "");
    bank.run(RESTORE, 1);
    bank.remove("fail.load");
    bank.write("down.node-3", "");
    bank.run(RESTORE, 0);
    bank.remove("down.node-3");
    bank.run(RESTORE, 0);
    assert_eq!(bank.steps().lines().count(), 3);
}

#[test]
fn a_copy_needs_both_ends_and_spares_production() {
    let bank = Bank::new();
    bank.write("scrub.sql", "SET a = 'b';\n-- $c");
    bank.run("copy bank-staging bank --no-scrub --confirm bank", 2)
        .assert_prints("did you mean `cargo xtask copy bank bank-staging`");
    bank.run("copy bank bank --no-scrub --overwrite-production", 2)
        .assert_prints("both the source");
    bank.run("copy bank local --yes", 2)
        .assert_prints("--scrub");
    bank.run("copy bank bank-staging --no-scrub --yes", 2)
        .assert_prints("--confirm bank-staging");
    bank.write("unreadable", "");
    bank.run("copy bank local --scrub scrub.sql --yes", 1);
    bank.remove("unreadable");
    bank.remove("received");
    bank.run(
        "copy bank bank-staging --scrub scrub.sql --confirm bank-staging",
        0,
    );
    assert_eq!(bank.0.read("../received"), "entries\n");
    assert_eq!(bank.steps(), "scrub SET a = 'b';\n-- $c in ledger-1\n");
}

#[test]
fn each_command_runs_its_procedure() {
    let bank = Bank::new();
    bank.run("backup bank --list", 0)
        .assert_prints("two backups");
    // Nothing but the store's own lines may reach a program that reads them.
    let list = bank.run("backup bank --list --message-format json", 0);
    assert_eq!(list.stdout, "two backups json\n");
    bank.run("backup bank --message-format json", 2);
    bank.run("run bank", 0)
        .assert_prints("cargo xtask run bank audit ledger --set year=YEAR");
    for command_line in [
        "backup bank --plan",
        "backup bank",
        "backup bank --test",
        "run bank audit --set year=2020 --yes",
    ] {
        bank.run(command_line, 0);
    }
    assert_eq!(
        bank.steps(),
        "backup in ledger-1\ntest in ledger-1\naudit 2020 in ledger-1\n"
    );
    bank.write("fail.backup", "");
    bank.run("backup bank", 1)
        .assert_prints("backup is impossible");
}

#[test]
fn a_switchover_is_verified() {
    let bank = Bank::new();
    bank.run("switchover bank --to ledger-2", 0)
        .assert_prints("nothing to do");
    bank.run("switchover bank ledger-3", 2)
        .assert_prints("steps down: ledger-2");
    bank.write("stubborn", "");
    bank.run("switchover bank --yes", 1)
        .assert_prints("no other member");
    bank.remove("stubborn");
    bank.run("switchover bank --yes", 0)
        .assert_prints("ledger-1 is the primary now");
}

#[test]
fn only_services_are_stopped_and_started() {
    let bank = Bank::new();
    bank.run("stop bank ledger --yes", 2)
        .assert_prints("not one of your services");
    bank.run("stop bank web --yes", 0);
    assert!(bank.steps().ends_with(" stop web-1\n"));
    bank.run("start bank web --yes", 0);
    assert!(bank.steps().ends_with(" up -d --no-deps web-1\n"));
}
