//! What is written, what would be, and what is left alone.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use crate::place::{CONFIG, Place, as_if_said};

#[test]
fn gen_writes_once() {
    let place = Place::empty();
    place.run("gen --check", 1).says("  missing ");
    assert!(!place.dir().exists(), "a check wrote something");
    place.run("gen", 0).says("written: ");
    place.run("gen", 0).says("fresh: ");
    place.run("gen --check", 0).says("fresh: ");
    place.run("diff", 0).says("fresh: ");
}

#[test]
fn what_is_not_fresh_is_named_and_mended() {
    let place = Place::with("nats local");
    let config = place.read(CONFIG);
    place.write(CONFIG, "edited\n");
    fs::remove_file(place.path("minimal/local/clients.json")).unwrap();
    place.leave_behind("minimal/local/old.conf", "old\n");
    place
        .run("gen --check", 1)
        .says(&format!("    stale {CONFIG}\n"))
        .says("  missing minimal/local/clients.json\n")
        .says("    stray minimal/local/old.conf\n")
        .says(&format!(
            "edited by hand, and `gen` would replace it {CONFIG}\n"
        ))
        .says("to update it:\n  cargo xtask gen\n");
    assert_eq!(place.read(CONFIG), "edited\n", "a check wrote something");
    place
        .run("diff --full", 1)
        .says("-edited\n")
        .says("minimal/local\n");
    place
        .run("gen", 0)
        .says(&format!("edited by hand, and replaced {CONFIG}\n"))
        .says("  removed minimal/local/old.conf\n");
    assert_eq!(place.read(CONFIG), config);
    place.run("gen --check", 0);
}

#[test]
fn diff_shows_as_much_as_fits_on_a_screen() {
    let place = Place::fresh();
    place.write(CONFIG, &(place.read(CONFIG) + "edited\n"));
    place.run("diff", 1).says("-edited\n");

    place.write(CONFIG, &"edited\n".repeat(50));
    let summary = place.run("diff --summary", 1).out;
    let hint = "1 changed file: `--distinct` shows each change once, `--full` every line\n";
    assert_eq!(place.run("diff", 1).out, summary + hint);

    let everything = Place::empty().run("diff", 1);
    assert!(everything.out.lines().count() <= 41, "{}", everything.out);
    everything
        .says("minimal/hosts\n")
        .says("`--summary` shows every step");
}

#[test]
fn a_change_of_one_service_names_no_other() {
    let place = Place::with("nats local");
    let compose = "minimal/local/docker-compose.nats-cluster.yml";
    let text = place.read(compose);
    let at = text.find("  nats-2:").unwrap();
    let (before, after) = text.split_at(at);
    let changed = after.replacen("restart: unless-stopped", "restart: always", 1);
    place.write(compose, &format!("{before}{changed}"));
    let end = place.run("diff --summary", 1);
    let price = end.out.lines().skip_while(|line| *line != "minimal/local");
    let price: Vec<&str> = price.take(2).collect();
    assert_eq!(price, ["minimal/local", "   recreate  nats-2 (restart)"]);
}

#[test]
fn a_new_pull_policy_restarts_nothing() {
    let place = Place::with("pg");
    let compose = "minimal/hosts/node-1/docker-compose.yml";
    place.write(
        compose,
        &place.read(compose).replace("    pull_policy: never\n", ""),
    );
    place.run("diff --summary", 1).hides("pg-1");
}

#[test]
fn movable_ports_and_a_single_build_restart_nothing() {
    let place = Place::fresh();
    let built = "\n  pg-2:\n    build: {context: ./build/patroni}\n";
    for (stack, now, before) in [
        ("nats-cluster", "${LOCAL_PORT_4222:-4222}", "4222"),
        ("pg", "\n  pg-2:\n", built),
    ] {
        let compose = format!("minimal/local/docker-compose.{stack}.yml");
        let text = place.read(&compose);
        assert!(text.contains(now), "{now}");
        place.write(&compose, &text.replace(now, before));
    }
    place.run("diff --summary", 1).hides("recreate");
}

#[test]
fn users_feel_a_port_that_no_longer_admits_them() {
    let place = Place::with("redis local");
    let file = "minimal/guarantees.txt";
    let line = "redis reach: allows port client from 172.22.9.0/24\n";
    place.write(file, &(place.read(file) + line));
    place
        .run("diff --summary", 1)
        .says("What users will feel\n    minimal: who may connect to redis changes\n");
}

#[test]
fn a_change_is_told_with_its_cause() {
    let place = Place::with("redis local");
    let memory = as_if_said(&place, "component redis max_memory", "1MiB");
    let config = "minimal/local/config/redis-1/redis/redis.conf";
    place.write(config, "maxmemory 1mb\n");
    let end = place.run("diff --summary", 1);
    let felt = "What users will feel\n    minimal: nothing\n";
    let mut lines = end.out.strip_prefix(felt).expect(&end.out).lines();
    assert_eq!(lines.next(), Some("Settings of minimal"), "{}", end.out);
    let cause = format!("    redis max_memory 1MiB → {memory} (tests/command_line/");
    assert!(lines.next().unwrap().starts_with(&cause), "{}", end.out);
    end.says("Files of minimal: local: 1 file\n");
}

#[test]
fn a_change_without_a_cause_is_told_as_one() {
    let place = Place::with("redis local");
    place.write("minimal/local/config/redis-1/redis/redis.conf", "old\n");
    place
        .run("diff --summary", 1)
        .says("No setting explains these files: ")
        .says("\n    minimal/local/config/redis-1/redis/redis.conf\n");
    fs::remove_file(place.path("minimal/settings.txt")).unwrap();
    place
        .run("diff --summary", 1)
        .says("its previous settings are unknown: ");
}

#[test]
fn a_blocked_directory_is_left_as_it_is() {
    let place = Place::empty_with("nats local");
    fs::write(place.dir(), "mine").unwrap();
    place.run("gen", 1).says("is not a folder; move it away");
    assert_eq!(fs::read_to_string(place.dir()).unwrap(), "mine");
    let place = Place::empty_with("nats local");
    place.write(CONFIG, "mine");
    place
        .run("gen", 1)
        .says("files that `gen` did not write are where it has to write")
        .says(CONFIG);
    assert_eq!(place.read(CONFIG), "mine");
    place.run("diff --summary", 1).says("in the way: ");
}

#[test]
fn one_cluster_leaves_the_others_alone() {
    let place = Place::with("nats local");
    place.leave_behind("other/local/x.conf", "x\n");
    place.write(CONFIG, "edited\n");
    place
        .run("gen minimal --check", 1)
        .says("cargo xtask gen minimal\n")
        .hides("other/");
    place.run("gen minimal", 0).hides("other/");
    assert_eq!(place.read("other/local/x.conf"), "x\n");
    // It is still known as written by gen, so that a run for all clusters removes it.
    place.run("gen", 0).says("  removed other/local/x.conf\n");
    assert!(!place.path("other").exists());
}

#[test]
fn gen_lets_containers_read_a_checkout_with_a_strict_umask() {
    let place = Place::with("nats local");
    let (folder, _) = CONFIG.rsplit_once('/').unwrap();
    let notes = format!("{folder}/notes");
    place.write(&notes, "private");
    let modes = [
        (CONFIG, 0o644),
        (folder, 0o755),
        (&notes, 0o600),
        ("minimal", 0o700),
    ];
    for outcome in ["fresh: ", "written: "] {
        for (path, mode) in modes {
            fs::set_permissions(place.path(path), fs::Permissions::from_mode(mode & 0o700))
                .unwrap();
        }
        place.run("gen", 0).says(outcome);
        for (path, mode) in modes {
            let found = fs::metadata(place.path(path)).unwrap().permissions();
            assert_eq!(found.mode() & 0o777, mode, "{outcome}{path}");
        }
        fs::remove_file(place.path("minimal/local/clients.json")).unwrap();
    }
}
