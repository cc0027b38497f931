//! Changes that lose data are not written without being asked for.

use std::fs;

use crate::place::{Fixture, with_previous_setting};

const REDIS: &str = "minimal/local/docker-compose.redis-cluster.yml";

impl Fixture {
    /// Everything below a folder of the generated files, as it was before something in it was called otherwise.
    fn rename(&self, path: &str, from: &str, to: &str) -> String {
        let text = self.read(path);
        assert!(text.contains(from), "{path} has no {from}");
        let text = text.replace(from, to);
        self.write(path, &text);
        text
    }
}

#[test]
fn a_volume_is_not_left_behind_unasked() {
    let fixture = Fixture::with_parts("redis local");
    let now = fixture.read(REDIS);
    let before = fixture.rename(REDIS, "redis-1-data", "redis-1-store");
    fixture
        .run("gen", 1)
        .assert_prints("error: data of minimal is in danger\n")
        .assert_prints("minimal/local: nothing uses volume redis-1-store any more")
        .assert_prints("minimal/local: volume redis-1-data of redis-1 is new and starts empty")
        .assert_prints("run `cargo xtask gen --allow-danger=minimal`\n")
        .assert_prints("was not changed\n");
    assert_eq!(fixture.read(REDIS), before, "nothing is written");
    fixture
        .run("gen --check", 1)
        .assert_not_printed("refused: ");
    fixture
        .run("gen --allow-danger", 0)
        .assert_prints("written: ");
    assert_eq!(fixture.read(REDIS), now);
    fixture.run("gen", 0).assert_prints("fresh: ");
}

#[test]
fn a_cluster_that_never_ran_has_no_data_to_lose() {
    let fixture = Fixture::with_parts("redis local");
    fixture.git(&["init", "--quiet"]);
    let change = || drop(fixture.rename(REDIS, "redis-1-data", "redis-1-store"));
    change();
    fixture.run("diff", 1).assert_not_printed("--allow-danger");
    fixture.run("gen", 0).assert_prints("written: ");
    // With secrets, it may have run on this machine.
    fixture.run("secrets minimal", 0);
    change();
    fixture.run("diff", 1).assert_prints("--allow-danger");
    fixture
        .run("gen", 1)
        .assert_prints("data of minimal is in danger");
    fixture.run("gen --allow-danger", 0);
    // A clone has no secrets, and the cluster may run elsewhere.
    for file in walkdir::WalkDir::new(fixture.dir()) {
        let file = file.unwrap();
        if file.file_name() == ".env" {
            fs::remove_file(file.path()).unwrap();
        }
    }
    fixture.commit();
    change();
    // Only this repository has the commit.
    fixture.run("gen", 0).assert_prints("written: ");
    fixture.git(&["remote", "add", "origin", "https://git.example.com/shop"]);
    change();
    fixture
        .run("gen", 1)
        .assert_prints("data of minimal is in danger")
        .assert_prints("if the cluster never ran or you have backed up the data that you need, run `cargo xtask gen --allow-danger=minimal`");
}

#[test]
fn a_new_repository_needs_no_consent_until_it_has_secrets_for_servers() {
    let fixture = Fixture::with_parts("redis local hosts");
    let mark = fixture
        .dir()
        .with_file_name("consent")
        .join("minimal/never-deployed");
    let put_mark = || {
        fs::create_dir_all(mark.parent().unwrap()).unwrap();
        fs::write(&mark, "").unwrap();
    };
    let change = || drop(fixture.rename(REDIS, "redis-1-data", "redis-1-store"));
    fixture.git(&["init", "--quiet"]);
    fixture.git(&["remote", "add", "origin", "https://git.example.com/shop"]);
    put_mark();
    fixture
        .run("secrets minimal --on local", 0)
        .assert_not_printed("removed: ");
    change();
    fixture.commit();
    fixture.run("diff", 1).assert_not_printed("not allowed");
    fixture
        .run("gen", 0)
        .assert_prints("down minimal --volumes");
    // The pull request that does so may also create the secrets.
    fixture
        .run("secrets minimal --on hosts", 0)
        .assert_prints("removed: ");
    assert!(!mark.exists());
    fixture.run("diff --base HEAD --deny-dangers", 0);
    change();
    fixture.commit();
    fixture.run("diff", 1).assert_prints("not allowed");
    fixture
        .run("gen", 1)
        .assert_prints("data of minimal is in danger");
    // A revert brings the mark back, into a clone without secrets.
    fs::remove_file(fixture.dir().join("minimal/.env")).unwrap();
    put_mark();
    fixture.commit();
    fixture
        .run("gen", 1)
        .assert_prints("data of minimal is in danger");
    fixture.run("gen --allow-danger", 0);
    for file in fs::read_dir(mark.parent().unwrap()).unwrap() {
        fs::remove_file(file.unwrap().path()).unwrap();
    }
    fixture.run("diff --base HEAD --deny-dangers", 1);
}

#[test]
fn a_claim_is_no_cause_of_lost_data() {
    let fixture = Fixture::with_parts("redis local");
    fixture.rename(REDIS, "redis-1-data", "redis-1-store");
    let path = "minimal/settings.txt";
    let edited = fixture.read(path) + "cluster survives = \"1 host\"\n";
    fixture.write(path, &edited);
    fixture
        .run("gen", 1)
        .assert_prints("nothing uses volume redis-1-store any more")
        .assert_not_printed("survives");
}

#[test]
fn a_setting_on_which_data_depends_is_named_with_its_line() {
    let fixture = Fixture::with_parts("clickhouse");
    let now = with_previous_setting(&fixture, "component clickhouse retention", "90d");
    fixture
        .run("gen", 1)
        .assert_prints(&format!("clickhouse retention 90d → {now}"))
        .assert_prints("--> tests/command_line/program.rs:")
        .assert_prints(".retention(");
    // More time, and a setting that was left to its default, lose nothing.
    with_previous_setting(&fixture, "component clickhouse retention", "1d");
    fixture.run("gen", 0).assert_prints("written: ");
}

#[test]
fn members_that_change_hosts_are_told_which_order_keeps_their_data() {
    let fixture = Fixture::with_parts("pg");
    let hosts = "node-0, node-1, node-2, node-3";
    with_previous_setting(&fixture, "component pg on", hosts);
    let path = "minimal/hosts/node-1/docker-compose.yml";
    fixture.rename(path, "pg-1-data", "pg-2-data");
    fixture.run("gen", 1).assert_prints("pg on: node-0 gone").assert_prints(
        "to a new one or to the last, as in `node-3, node-1, node-2`; or, if minimal never ran on hosts",
    );
}

#[test]
fn an_identity_is_not_changed_unasked() {
    let fixture = Fixture::with_parts("pg local");
    let path = "minimal/local/config/pg-1/patroni/patroni.yml";
    fixture.rename(path, "scope: minimal-pg", "scope: shop-pg");
    fixture
        .run("gen", 1)
        .assert_prints("minimal/local: pg-1 (scope in patroni.yml): ");
}

#[test]
fn a_cluster_that_is_described_no_more_had_data() {
    let fixture = Fixture::with_parts("redis local");
    let text = "name: other\nservices: {}\nvolumes:\n  data: {}\n";
    fixture.add_stale_file("other/local/docker-compose.distributed.yml", text);
    fixture
        .run("gen", 1)
        .assert_prints("cluster other is no longer described; its data would be left behind")
        .assert_prints("other/local: nothing uses volume data any more")
        .assert_prints("run `cargo xtask gen --allow-danger=other`");
    fixture
        .run("gen other", 2)
        .assert_prints("to delete its generated files, run `cargo xtask gen --allow-danger=other`");
    // It is none of the only cluster that is asked for.
    fixture.run("gen minimal", 0);
    fixture
        .run("gen --allow-danger=othr", 2)
        .assert_prints("did you mean `other`?");

    // What is allowed of one is not allowed of another, and one command allows what is left.
    fixture.rename(REDIS, "redis-1-data", "redis-1-store");
    fixture
        .run("gen --allow-danger=other", 1)
        .assert_not_printed("no longer described")
        .assert_prints("data of minimal is in danger")
        .assert_prints(
            "to allow all these changes:\n  cargo xtask gen --allow-danger=minimal,other\n",
        );
    assert!(fixture.path("other").exists());
    fixture.run("gen --allow-danger=minimal,other", 0);
    assert!(!fixture.path("other").exists());
}

#[test]
fn a_version_is_not_moved_farther_than_its_data() {
    let fixture = Fixture::with_parts("pg k3s");
    for (image, before, refused) in [
        (
            "patroni",
            "ghcr.io/lurus/patroni:3.2.0-pg15",
            "PostgreSQL does not start on data",
        ),
        (
            "etcd",
            "quay.io/coreos/etcd:v3.3.27",
            "skip a minor version",
        ),
        ("k3s", "rancher/k3s:v1.37.1-k3s1", "or go back"),
    ] {
        let now = with_previous_setting(&fixture, &format!("image {image}"), before);
        fixture
            .run("gen minimal", 1)
            .assert_prints(&format!("image {image} {before} → {now}"))
            .assert_prints("--> spec/images.toml:")
            .assert_prints("`rollout` refuses this even if it is allowed")
            .assert_prints(refused);
        with_previous_setting(&fixture, &format!("image {image}"), &now);
    }
    // The program takes one step at a time, but none back.
    with_previous_setting(&fixture, "image etcd", "quay.io/coreos/etcd:v3.4.30");
    fixture
        .run("gen minimal", 1)
        .assert_prints("no way back")
        .assert_not_printed("`rollout` refuses");
    fixture.run("gen minimal --allow-danger", 0);
}

#[test]
fn members_that_remember_each_other_do_not_all_move_unasked() {
    let fixture = Fixture::fresh();
    fixture.rename("minimal/settings.txt", "\"10.0.1.", "\"10.5.1.");
    for host in ["node-1", "node-2", "node-3"] {
        let path = format!("minimal/hosts/{host}/docker-compose.yml");
        fixture.rename(&path, "10.0.1.", "10.5.1.");
    }
    fixture
        .run("gen minimal", 1)
        .assert_prints("--> spec/minimal.toml:")
        .assert_prints("host node-1 address 10.5.1.11 on data → 10.0.1.11 on data")
        .assert_prints("minimal/hosts/node-3: etcd-3 (command, healthcheck): ")
        .assert_prints("--peer-urls=https://10.5.1.13:2382,https://10.0.1.13:2382");
    fixture
        .run("diff minimal --summary", 1)
        .assert_prints("  3  node-3, with everything on it\n")
        .assert_not_printed("etcd: node-1 (");
}

#[test]
fn a_database_is_not_left_behind_unasked() {
    let fixture = Fixture::with_parts("pg local");
    fixture.rename(
        "minimal/local/config/pg-1/patroni/contents.json",
        "database.orders.app",
        "database.sales.app",
    );
    fixture
        .run("gen", 1)
        .assert_prints("a database that is no longer described stays as it is");
}

#[test]
fn a_host_keeps_its_data_under_another_name() {
    let fixture = Fixture::with_parts("clickhouse small");
    let [before, after] = ["small/hosts/first", "small/hosts/node-1"];
    fs::rename(fixture.path(after), fixture.path(before)).unwrap();
    for list in [".manifest", crate::place::DIGESTS] {
        fixture.rename(list, &format!("{after}/"), &format!("{before}/"));
    }
    fixture.rename("small/settings.txt", "node-1", "first");
    let compose = format!("{before}/docker-compose.yml");
    let text = fixture.read(&compose);
    let text = text.replace("lurus.host: node-1", "lurus.host: first");
    fixture.add_stale_file(&compose, &text);
    fixture
        .run("diff small --summary", 1)
        .assert_prints("host node-1 name first → node-1 (spec/minimal.toml:")
        .assert_not_printed("nothing uses volume")
        .assert_not_printed("starts empty");
    fixture.run("gen small", 0);
    assert!(!fixture.path(before).exists());
    fixture.run("gen", 0).assert_prints("fresh: ");
}

#[test]
fn a_stream_that_stays_is_named_before_it_refuses_another() {
    let fixture = Fixture::with_parts("nats local");
    let before = "USAGE (events.>, 3 replicas, 64MiB)";
    with_previous_setting(&fixture, "component nats stream", before);
    fixture
        .run("gen", 1)
        .assert_prints("nats stream USAGE (events.>, 3 replicas, 64MiB) → EVENTS (")
        .assert_prints("so the servers reject EVENTS")
        .assert_prints("$JS.API.STREAM.DELETE.USAGE");
}

#[test]
fn a_user_that_is_gone_loses_its_login() {
    let fixture = Fixture::with_parts("pg");
    let role = "component pg role = ";
    let user = format!("component pg user = \"anna\"\n{role}");
    fixture.rename("minimal/settings.txt", role, &user);
    fixture.rename("minimal/README.md", "minimal", "shop");
    fixture
        .run("diff minimal --summary", 1)
        .assert_prints("removed: anna; anna loses its login and its described privileges; ");
}

#[test]
fn a_database_does_not_get_another_locale_unasked() {
    let fixture = Fixture::with_parts("pg");
    with_previous_setting(&fixture, "component pg database", "orders (locale de-DE)");
    fixture
        .run("gen", 1)
        .assert_prints("error: data of minimal is in danger\n")
        .assert_prints("an existing database keeps its locale");
    let moving = "orders (source postgresql://mover@old.example.com/orders)";
    with_previous_setting(&fixture, "component pg database", moving);
    fixture.run("gen", 0);
}

#[test]
fn another_debian_release_under_postgresql_is_refused_with_its_steps() {
    let fixture = Fixture::with_parts("pg");
    fixture.rename("minimal/settings.txt", "-bookworm", "-bullseye");
    let steps = "Change the operating system release of the image";
    fixture
        .run("gen", 1)
        .assert_prints("bookworm sorts text differently from bullseye")
        .assert_prints(steps);
    assert!(
        fixture
            .read("minimal/book/hosts/components/pg.md")
            .contains(steps)
    );
    fixture
        .run("gen --allow-danger=minimal", 0)
        .assert_prints(steps);
}

#[test]
fn consent_counts_only_for_the_branch_that_gives_it() {
    let fixture = Fixture::with_parts("clickhouse");
    // With secrets, it may have run.
    fixture.write("minimal/.env", "");
    let danger = || {
        let json = fixture
            .run("diff minimal --base main --message-format json", 0)
            .stdout;
        serde_json::from_str::<serde_json::Value>(&json).unwrap()["dangers"][0].take()
    };
    // The second time, main has the consent of the first.
    for reason in ["first", "second"] {
        with_previous_setting(&fixture, "component clickhouse retention", "90d");
        fixture.commit();
        assert_eq!(danger()["allowed"], false);
        fixture.run("gen minimal", 1);
        fixture
            .run(&format!("gen minimal --allow-danger --reason {reason}"), 0)
            .assert_prints("consent/minimal/clickhouse-retention-");
        assert_eq!(danger()["reason"], reason);
    }
    fixture.run("gen --check", 0);
    fs::write(fixture.path("../consent/minimal/mine.allow"), "allow all\n").unwrap();
    let end = fixture.command("gen minimal").output().unwrap();
    assert!(String::from_utf8_lossy(&end.stderr).contains("mine.allow:1: "));
}
