//! What is written, what would be, and what is left alone.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use crate::place::{CONFIG, Fixture, with_previous_setting};

#[test]
fn gen_writes_once() {
    let fixture = Fixture::empty();
    fixture.run("gen --check", 1).assert_prints("  missing ");
    assert!(!fixture.dir().exists(), "a check wrote something");
    fixture.run("gen", 0).assert_prints("written: ");
    fixture.run("gen", 0).assert_prints("fresh: ");
    fixture.run("gen --check", 0).assert_prints("fresh: ");
    fixture.run("diff", 0).assert_prints("fresh: ");
}

#[test]
fn what_is_not_fresh_is_named_and_mended() {
    let fixture = Fixture::with_parts("nats local");
    let config = fixture.read(CONFIG);
    fixture.write(CONFIG, "edited\n");
    fs::remove_file(fixture.path("minimal/local/clients.json")).unwrap();
    fixture.add_stale_file("minimal/local/old.conf", "old\n");
    fixture
        .run("gen --check", 1)
        .assert_prints(&format!("    stale {CONFIG}\n"))
        .assert_prints("  missing minimal/local/clients.json\n")
        .assert_prints("    stray minimal/local/old.conf\n")
        .assert_prints(&format!(
            "edited by hand, and `gen` would replace it {CONFIG}\n"
        ))
        .assert_prints("to update it:\n  cargo xtask gen\n");
    assert_eq!(fixture.read(CONFIG), "edited\n", "a check wrote something");
    fixture
        .run("diff --full", 1)
        .assert_prints("-edited\n")
        .assert_prints("minimal/local\n");
    fixture
        .run("gen", 0)
        .assert_prints(&format!("edited by hand, and replaced {CONFIG}\n"))
        .assert_prints("  removed minimal/local/old.conf\n");
    assert_eq!(fixture.read(CONFIG), config);
    fixture.run("gen --check", 0);
}

#[test]
fn diff_shows_as_much_as_fits_on_a_screen() {
    let fixture = Fixture::fresh();
    fixture.write(CONFIG, &(fixture.read(CONFIG) + "edited\n"));
    fixture.run("diff", 1).assert_prints("-edited\n");

    fixture.write(CONFIG, &"edited\n".repeat(50));
    let summary = fixture.run("diff --summary", 1).stdout;
    let hint = "1 changed file: `--distinct` shows each change once, `--full` every line\n";
    assert_eq!(fixture.run("diff", 1).stdout, summary + hint);

    let full_diff = Fixture::empty().run("diff", 1);
    assert!(
        full_diff.stdout.lines().count() <= 41,
        "{}",
        full_diff.stdout
    );
    full_diff
        .assert_prints("minimal/hosts\n")
        .assert_prints("`--summary` shows every step");
}

#[test]
fn a_change_of_one_service_names_no_other() {
    let fixture = Fixture::with_parts("nats local");
    let compose = "minimal/local/docker-compose.nats-cluster.yml";
    let text = fixture.read(compose);
    let at = text.find("  nats-2:").unwrap();
    let (before, after) = text.split_at(at);
    let changed = after.replacen("restart: unless-stopped", "restart: always", 1);
    fixture.write(compose, &format!("{before}{changed}"));
    let end = fixture.run("diff --summary", 1);
    let price = end
        .stdout
        .lines()
        .skip_while(|line| *line != "minimal/local");
    let price: Vec<&str> = price.take(2).collect();
    assert_eq!(price, ["minimal/local", "   recreate  nats-2 (restart)"]);
}

#[test]
fn a_new_pull_policy_restarts_nothing() {
    let fixture = Fixture::with_parts("pg");
    let compose = "minimal/hosts/node-1/docker-compose.yml";
    fixture.write(
        compose,
        &fixture
            .read(compose)
            .replace("    pull_policy: never\n", ""),
    );
    fixture.run("diff --summary", 1).assert_not_printed("pg-1");
}

#[test]
fn movable_ports_and_a_single_build_restart_nothing() {
    let fixture = Fixture::fresh();
    let built = "\n  pg-2:\n    build: {context: ./build/patroni}\n";
    for (stack, now, before) in [
        ("nats-cluster", "${LOCAL_PORT_4222:-4222}", "4222"),
        ("pg", "\n  pg-2:\n", built),
    ] {
        let compose = format!("minimal/local/docker-compose.{stack}.yml");
        let text = fixture.read(&compose);
        assert!(text.contains(now), "{now}");
        fixture.write(&compose, &text.replace(now, before));
    }
    fixture
        .run("diff --summary", 1)
        .assert_not_printed("recreate");
}

#[test]
fn users_feel_a_port_that_no_longer_admits_them() {
    let fixture = Fixture::with_parts("redis local");
    let file = "minimal/guarantees.txt";
    let line = "redis reach: allows port client from 172.22.9.0/24\n";
    fixture.write(file, &(fixture.read(file) + line));
    fixture
        .run("diff --summary", 1)
        .assert_prints("What users will feel\n    minimal: who may connect to redis changes\n");
}

#[test]
fn a_change_is_told_with_its_cause() {
    let fixture = Fixture::with_parts("redis local");
    let memory = with_previous_setting(&fixture, "component redis max_memory", "1MiB");
    let config = "minimal/local/config/redis-1/redis/redis.conf";
    fixture.write(config, "maxmemory 1mb\n");
    let end = fixture.run("diff --summary", 1);
    let impact = "What users will feel\n    minimal: nothing\n";
    let mut lines = end.stdout.strip_prefix(impact).expect(&end.stdout).lines();
    assert_eq!(lines.next(), Some("Settings of minimal"), "{}", end.stdout);
    let cause = format!("    redis max_memory 1MiB → {memory} (tests/command_line/");
    assert!(lines.next().unwrap().starts_with(&cause), "{}", end.stdout);
    end.assert_prints("Files of minimal: local: 1 file\n");
}

#[test]
fn a_change_without_a_cause_is_told_as_one() {
    let fixture = Fixture::with_parts("redis local");
    fixture.write("minimal/local/config/redis-1/redis/redis.conf", "old\n");
    fixture
        .run("diff --summary", 1)
        .assert_prints("No setting explains these files: ")
        .assert_prints("\n    minimal/local/config/redis-1/redis/redis.conf\n");
    fs::remove_file(fixture.path("minimal/settings.txt")).unwrap();
    fixture
        .run("diff --summary", 1)
        .assert_prints("its previous settings are unknown: ");
}

#[test]
fn a_blocked_directory_is_left_as_it_is() {
    let fixture = Fixture::empty_with("nats local");
    fs::write(fixture.dir(), "mine").unwrap();
    fixture
        .run("gen", 1)
        .assert_prints("is not a folder; move it away");
    assert_eq!(fs::read_to_string(fixture.dir()).unwrap(), "mine");
    let fixture = Fixture::empty_with("nats local");
    fixture.write(CONFIG, "mine");
    fixture
        .run("gen", 1)
        .assert_prints("files that `gen` did not write are where it has to write")
        .assert_prints(CONFIG);
    assert_eq!(fixture.read(CONFIG), "mine");
    fixture
        .run("diff --summary", 1)
        .assert_prints("in the way: ");
}

#[test]
fn one_cluster_leaves_the_others_alone() {
    let fixture = Fixture::with_parts("nats local");
    fixture.add_stale_file("other/local/x.conf", "x\n");
    fixture.write(CONFIG, "edited\n");
    fixture
        .run("gen minimal --check", 1)
        .assert_prints("cargo xtask gen minimal\n")
        .assert_not_printed("other/");
    fixture.run("gen minimal", 0).assert_not_printed("other/");
    assert_eq!(fixture.read("other/local/x.conf"), "x\n");
    // It is still known as written by gen, so that a run for all clusters removes it.
    fixture
        .run("gen", 0)
        .assert_prints("  removed other/local/x.conf\n");
    assert!(!fixture.path("other").exists());
}

#[test]
fn gen_lets_containers_read_a_checkout_with_a_strict_umask() {
    let fixture = Fixture::with_parts("nats local");
    let (folder, _) = CONFIG.rsplit_once('/').unwrap();
    let notes = format!("{folder}/notes");
    fixture.write(&notes, "private");
    let modes = [
        (CONFIG, 0o644),
        (folder, 0o755),
        (&notes, 0o600),
        ("minimal", 0o700),
    ];
    for outcome in ["fresh: ", "written: "] {
        for (path, mode) in modes {
            fs::set_permissions(fixture.path(path), fs::Permissions::from_mode(mode & 0o700))
                .unwrap();
        }
        fixture.run("gen", 0).assert_prints(outcome);
        for (path, mode) in modes {
            let found = fs::metadata(fixture.path(path)).unwrap().permissions();
            assert_eq!(found.mode() & 0o777, mode, "{outcome}{path}");
        }
        fs::remove_file(fixture.path("minimal/local/clients.json")).unwrap();
    }
}
