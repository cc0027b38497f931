//! Runs what a rollout does on a host, without root: its folders are below one of the test, and its programs are doubles.
//! `rollout/` has the same on real hosts; these are the cases that would each need a host of their own.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::{Command, Output};

use lurus_spec::prelude::*;
use lurus_spec::targets::hosts::Hosts;
use tempfile::TempDir;

use crate::compiled::{compiled, read};
use crate::doubles::{folder, linux_path};
use crate::rules::site::{NODES, empty};

const HOME: &str = "opt/lurus/test";
const STATE: &str = "opt/lurus/test.state";
const NEXT: &str = "opt/lurus/test.state/next";

/// Answers as Debian 13 does, except where a file of the test says otherwise. It notes what it is told to change.
const MOCK_SYSTEM: &str = r#"#!/bin/sh
cd "$ROOT"
for last; do :; done
case "${0##*/} $*" in
    'dpkg-query '*Status*) grep -qsx "$last" packages && echo installed ;;
    'apt-cache policy '*) sed -n "s/^$last /  Candidate: /p" candidates ;;
    'dpkg --compare-versions'*) [ -n "$2" ] && [ "$(printf '%s\n' "$2" "$4" | sort -V | head -n 1)" = "$4" ] ;;
    'systemctl is-'*) grep -qsx "$last" enabled ;;
    'getent passwd') echo "admin:x:1000:1000::$ROOT/home:/bin/sh" ;;
    'ufw status') cat ufw-status ;;
    'nft list ruleset') cat ruleset ;;
    'nft list table'*) cat loaded ;;
    'unshare '*) echo rules ;;
    'ss '*) cat listeners ;;
    'sysctl '*) [ ! -e broken ] ;;
    *) echo "${0##*/} $*" >> told ;;
esac
"#;

/// The root of a host, to which new files have come.
struct MockHost(TempDir);

impl MockHost {
    /// `engine` is the body of the double of `docker`.
    fn new(engine: &str) -> Self {
        let programs = "dpkg-query dpkg apt-cache apt-get systemctl journalctl systemd-tmpfiles getent ufw nft iptables unshare ss sysctl flock setsid chronyc";
        let mut programs: Vec<_> = programs
            .split(' ')
            .map(|name| (name, MOCK_SYSTEM))
            .collect();
        let engine = format!("#!/bin/sh\n{engine}\n");
        programs.push(("docker", &engine));
        let home = Self(folder(&programs));
        home.write("packages", "chrony\ncurl\nnftables\n");
        home.write("etc/hosts", "127.0.0.1 localhost\n");
        home.write("run/booted", "");
        home.receive_files();
        home
    }

    /// Gets the generated files, as a rollout sends them.
    fn receive_files(&self) {
        self.receive_service_files(Service::new("web", ImageRef::new("app")));
    }

    fn receive_service_files(&self, service: Service) {
        let mut cluster = empty();
        cluster.add(service.on([NODES[0]]));
        self.receive_files_of(&cluster);
    }

    fn receive_files_of(&self, cluster: &Cluster) {
        let compiled = compiled(cluster);
        let root = self.path().display();
        for (path, file) in compiled.tree.iter() {
            let Some(path) = path.as_str().strip_prefix("test/hosts/node-1/") else {
                continue;
            };
            // The script finds a system file by its whole path, which has the root of the test in it.
            let path = path.replace("system/etc/", &format!("system{root}/etc/"));
            self.write(&format!("{NEXT}/{path}"), &file.text);
        }
        let mut script = read(&compiled, "test/hosts/node-1/rollout.sh").to_owned();
        for top in [
            "/opt/",
            "/etc/",
            "/run/",
            "/var/",
            "/proc/cpuinfo",
            "/proc/sys/fs/",
        ] {
            script = script.replace(top, &format!("{root}{top}"));
        }
        self.write(&format!("{NEXT}/rollout.sh"), &script);
    }

    fn path(&self) -> &Path {
        self.0.path()
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn text(&self, name: &str) -> Option<String> {
        fs::read_to_string(self.path().join(name)).ok()
    }

    fn run(&self, args: &[&str]) -> Output {
        let mut shell = Command::new("sh");
        shell.arg(format!("{NEXT}/rollout.sh")).args(args);
        shell.current_dir(self.path()).env("ROOT", self.path());
        shell.env("PATH", linux_path(self.path()));
        shell.output().unwrap()
    }

    /// Whether the script did it.
    fn succeeds(&self, args: &[&str]) -> bool {
        self.run(args).status.success()
    }

    /// What the script prints for a word that has to succeed.
    #[track_caller]
    fn output_of(&self, word: &str) -> String {
        let output = self.run(&[word]);
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// What its programs were told to change since the last call.
    fn take_changes(&self) -> String {
        let calls = self.text("told").unwrap_or_default();
        self.write("told", "");
        calls
    }
}

/// A Docker with a new compose plugin, and the containers in the file `containers`.
const MOCK_DOCKER: &str =
    r#"case $* in *version*) echo 2.26.1 ;; *Names*) cat "$ROOT/containers" ;; esac"#;

#[test]
fn files_are_replaced_and_the_older_ones_kept_until_all_is_done() {
    let home = MockHost::new("");
    for (name, text) in [
        ("changed", "old"),
        ("config/gone", "1"),
        (".env", "A=1"),
        ("provided/web/tls.key", "secret"),
    ] {
        home.write(&format!("{NEXT}/{name}"), text);
    }
    home.output_of("put");
    for folder in [HOME, STATE, &format!("{HOME}/provided")] {
        let mode = fs::metadata(home.path().join(folder))
            .unwrap()
            .permissions();
        assert_eq!(mode.mode() & 0o777, 0o700, "{folder}");
    }
    home.write(&format!("{HOME}/dump.sql"), "not ours");
    home.receive_files();
    home.write(&format!("{NEXT}/changed"), "new");
    let text = |name: &str| home.text(&format!("{HOME}/{name}"));
    // Whoever repeats it does not lose the files that the members were made from.
    for _ in 0..2 {
        home.output_of("take");
        assert_eq!(text("changed").as_deref(), Some("new"));
        assert_eq!(
            home.text(&format!("{STATE}/before/changed")).as_deref(),
            Some("old")
        );
        assert_eq!(text("config/gone"), None);
        // Members that still run need them.
        assert_eq!(text(".env").as_deref(), Some("A=1"));
        assert_eq!(text("provided/web/tls.key").as_deref(), Some("secret"));
    }
    home.output_of("done");
    assert!(!home.path().join(STATE).join("before").exists());
    assert_eq!(text("provided/web/tls.key"), None);
    assert_eq!(text("dump.sql").as_deref(), Some("not ours"));
}

#[test]
fn running_members_keep_their_programs_while_these_move_to_lib_and_back() {
    let shared = super::shared_programs::cluster(|pg| pg);
    // With an own image, the files are where release 0.5 had them.
    let beside = super::shared_programs::cluster(|pg| pg.image(ImageRef::new("patroni")));
    let (old, new) = ("config/pg-1/pgbackrest/push.sh", "lib/pgbackrest/push.sh");
    let home = MockHost::new("");
    let text = |name: &str| home.text(&format!("{HOME}/{name}"));
    home.receive_files_of(&beside);
    home.write(&format!("{NEXT}/{old}"), "older");
    home.output_of("put");
    // After `put`, the operator has yet to restart the members.
    for word in ["take", "take", "put", "take"] {
        home.receive_files_of(&shared);
        home.output_of(word);
        assert_eq!(text(old), Some(text(new).unwrap()), "{word}");
    }
    home.output_of("done");
    assert_eq!(text(old), None);

    home.receive_files_of(&beside);
    home.output_of("take");
    assert!(text(new).is_some() && text("config/pg-1/pgbackrest/entrypoint.sh").is_some());
    home.output_of("done");
    assert!(text(new).is_none() && text(old).is_some());
}

#[test]
fn a_folder_of_the_same_name_is_left_alone() {
    let home = MockHost::new(MOCK_DOCKER);
    home.write("home/test/.env", "the only copy");
    home.write(&format!("{HOME}/notes"), "");
    assert!(
        home.output_of("survey")
            .contains("has files that are not this cluster's")
    );
    assert!(!home.succeeds(&["set-up"]));
    assert_eq!(home.take_changes().replace("iptables -S INPUT\n", ""), "");
    fs::remove_dir_all(home.path().join(HOME)).unwrap();
    home.output_of("put");
    assert_eq!(
        home.text("home/test/.env").as_deref(),
        Some("the only copy")
    );
}

#[test]
fn a_cpu_on_which_a_member_would_crash_is_refused() {
    let survey = |release: &str, cpuinfo: &str| {
        let image = format!("clickhouse/clickhouse-server:{release}-alpine");
        let mut cluster = empty();
        cluster.inventory = crate::compiler::images::inventory(&[("clickhouse", &image)]);
        cluster.add(ClickHouse::new("logs").on([NODES[0]]));
        let home = MockHost::new(MOCK_DOCKER);
        home.receive_files_of(&cluster);
        home.write("proc/cpuinfo", cpuinfo);
        home.output_of("survey")
    };
    let generic = "flags\t\t: fpu sse4_2 avx fma4 bmi1\n";
    let output = survey("26.8.36.3", generic);
    for part in ["refuse logs-1 ", "lacks avx2 bmi2 fma:", "ClickHouse 26.3"] {
        assert!(output.contains(part), "{output}");
    }
    for (release, cpuinfo) in [
        ("26.3.9.8", generic),
        ("26.8.36.3", "flags\t\t: fpu fma bmi1 bmi2 avx2\n"),
        ("26.8.36.3", "Features\t: fp asimd\n"),
    ] {
        let output = survey(release, cpuinfo);
        assert!(!output.contains("refuse"), "{output}");
    }
}

#[test]
fn a_firewall_that_would_drop_the_cluster_is_refused_and_one_that_is_off_is_not() {
    let refused = |file: &str, text: &str| {
        let home = MockHost::new(MOCK_DOCKER);
        // Ubuntu's unit is active in any case.
        home.write("enabled", "ufw\n");
        home.write(file, text);
        home.output_of("survey").contains("refuse")
    };
    assert!(!refused("ufw-status", "Status: inactive\n"));
    assert!(refused("ufw-status", "Status: active\n"));
    let table = |name: &str, hook: &str, rest: &str| {
        format!(
            "table inet {name} {{\n\tchain a {{\n\t\ttype filter hook {hook} priority filter; {rest}\n\t}}\n}}\n"
        )
    };
    for (text, expected) in [
        (table("own", "input", "policy drop;"), true),
        (
            table(
                "own",
                "input",
                "policy accept;\n\t\tcounter packets 1 bytes 2 reject",
            ),
            true,
        ),
        (
            table(
                "own",
                "input",
                "policy accept;\n\t\tip saddr 192.0.2.1 drop",
            ),
            false,
        ),
        (table("own", "forward", "policy drop;"), false),
        (table("lurus-test", "input", "policy drop;"), false),
    ] {
        assert_eq!(refused("ruleset", &text), expected, "{text}");
    }
}

#[test]
fn what_is_not_ours_is_named_first() {
    let home = MockHost::new(MOCK_DOCKER);
    home.write("packages", "systemd-timesyncd\n");
    home.write("containers", "wiki other\n");
    home.write("etc/sysctl.d/60-lurus-test.conf", "by hand");
    home.write(
        "listeners",
        "tcp LISTEN 0 1 *:8080 *:* users:((\"nginx\",pid=1,fd=3))\ntcp LISTEN 0 1 127.0.0.1:25 *:*\nudp UNCONN 0 0 *:68 *:* users:((\"dhclient\",pid=2,fd=3))\n",
    );
    let output = home.output_of("survey");
    for text in [
        "60-lurus-test.conf on node-1 is not this cluster's",
        "note Docker keeps its own settings and is not restarted; these containers stay as they are: wiki;",
        "note chrony replaces systemd-timesyncd",
    ] {
        assert!(output.contains(text), "{output}");
    }
    assert!(
        output.ends_with("servers\nport 8080/tcp nginx\n"),
        "{output}"
    );
}

#[test]
fn packages_have_the_names_of_each_distribution_or_nothing_is_installed() {
    let installed = |candidates: &str| {
        let home = MockHost::new("exit 1");
        home.write("candidates", candidates);
        let stderr = String::from_utf8(home.run(&["set-up"]).stderr).unwrap();
        let calls = home.take_changes();
        let install = calls.lines().find_map(|line| line.split_once(" install "));
        assert!(install.is_none_or(|(options, _)| options.contains("DPkg::Lock::Timeout")));
        install.map_or(stderr, |(_, packages)| packages.to_owned())
    };
    let ubuntu = "docker.io 27.5.1-0ubuntu3\ndocker-compose-v2 2.33.0+ds1-0ubuntu1\ndocker-compose 1.29.2-6ubuntu1\n";
    assert!(installed(ubuntu).ends_with(" docker-compose-v2"));
    assert!(installed("docker-compose 2.26.1-4\n").ends_with(" docker-compose"));
    // Debian 12, with and without lists of packages.
    for old in ["docker.io 20.10.24\ndocker-compose 1.29.2-3\n", ""] {
        assert!(installed(old).contains("add Docker's own"), "{old}");
    }
}

#[test]
fn a_set_up_that_stopped_in_the_middle_is_finished_by_the_next() {
    let home = MockHost::new(MOCK_DOCKER);
    home.write("broken", "");
    assert!(!home.succeeds(&["set-up"]));
    assert!(home.output_of("drift").contains("a set-up was interrupted"));
    fs::remove_file(home.path().join("broken")).unwrap();
    home.take_changes();
    home.output_of("set-up");
    let calls = home.take_changes();
    for text in [
        "daemon-reload",
        "reload-or-restart chrony",
        "restart docker",
    ] {
        assert!(calls.contains(text), "{calls}");
    }
    home.output_of("set-up");
    assert!(!home.take_changes().contains("restart"));
}

/// A task that fell due in the middle of a first start failed, and `status` reported it until the next run.
#[test]
fn timers_start_at_the_end_of_a_rollout_and_at_once_without_one() {
    const STARTED: &str = "enable --now lurus-test-report.timer";
    for is_rollout in [true, false] {
        let home = MockHost::new(MOCK_DOCKER);
        home.receive_service_files(Service::new("report", ImageRef::new("app")).schedule("03:00"));
        if is_rollout {
            home.write(&format!("{STATE}/lock/by"), "somebody\n");
        }
        home.output_of("set-up");
        assert_eq!(home.take_changes().contains(STARTED), !is_rollout);
        assert_eq!(home.output_of("drift").contains("timers"), is_rollout);
        home.output_of("put");
        assert_eq!(home.take_changes().contains(STARTED), is_rollout);
        assert_eq!(home.text(&format!("{STATE}/timers")), None);
    }
}

#[test]
fn a_firewall_that_is_not_loaded_is_not_confirmed() {
    let home = MockHost::new(MOCK_DOCKER);
    home.output_of("set-up");
    assert!(!home.succeeds(&["reached"]));
    assert_eq!(home.text("etc/nftables.conf"), None);
    home.write("loaded", "rules\n");
    home.output_of("reached");
    assert_eq!(home.output_of("drift"), "");
}

#[test]
fn what_is_no_longer_described_is_stopped_and_removed() {
    let home = MockHost::new(MOCK_DOCKER);
    home.output_of("set-up");
    let ours = home.text("etc/sysctl.d/60-lurus-test.conf").unwrap();
    let mut listed = home.text(&format!("{STATE}/system")).unwrap();
    for (name, text) in [
        ("keepalived.conf", &*ours),
        ("a.timer", &ours),
        ("taken-over.conf", "by hand"),
    ] {
        home.write(&format!("etc/{name}"), text);
        listed += &format!("{}/etc/{name}\n", home.path().display());
    }
    home.write(&format!("{STATE}/system"), &listed);
    home.write(&format!("{STATE}/units"), "chrony\nkeepalived\n");
    home.output_of("set-up");
    let calls = home.take_changes();
    let stopped = calls
        .lines()
        .filter_map(|line| line.strip_prefix("systemctl disable --quiet --now "));
    assert_eq!(stopped.collect::<Vec<_>>(), ["keepalived", "a.timer"]);
    let left = ["keepalived.conf", "a.timer", "taken-over.conf"]
        .map(|name| home.text(&format!("etc/{name}")).is_some());
    assert_eq!(left, [false, false, true]);
}

#[test]
fn a_member_that_does_not_get_ready_ends_the_rollout() {
    let ready = MockHost::new("echo web-1:running:healthy:0; echo form:exited::0");
    assert!(ready.succeeds(&["wait", "0", "web-1", "form"]));
    for state in ["running:unhealthy:0", "exited::1", "restarting::1"] {
        let late = MockHost::new(&format!("echo 'web-1:{state}'"));
        assert!(!late.succeeds(&["wait", "0", "web-1"]), "{state}");
    }
}

#[test]
fn an_image_that_cannot_be_had_ends_the_rollout() {
    let engine = |has: &str| {
        format!(
            "case $* in *config*) echo app:1 ;; 'image inspect'*) {has} ;; *pull*|*build*) exit 1 ;; esac"
        )
    };
    assert!(MockHost::new(&engine("true")).succeeds(&["images", "web-1"]));
    assert!(!MockHost::new(&engine("exit 1")).succeeds(&["images", "web-1"]));
}

#[test]
fn a_host_whose_containers_cannot_send_signals_is_refused() {
    // The first image has no shell.
    let home = MockHost::new(
        r#"cd "$ROOT"; for script; do :; done; case $* in
            *--images*) printf '%s\n' a:1 b:1 ;;
            run*a:1*) exit 127 ;;
            run*) echo run >>told; sh -c "$(cat container); $script" ;;
        esac"#,
    );
    home.write("container", r#"kill() { command kill "$1"; false; }"#);
    let args: [&[&str]; 4] = [
        &["judge"],
        &["images", "web-1"],
        &["build", "web-1"],
        &["note-image", "b:1"],
    ];
    for args in args {
        let output = home.run(args);
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(
            !output.status.success() && error.contains("cannot signal each other"),
            "{args:?}: {error}"
        );
    }
    // No answer is no refusal, and no pass either. A pass is not repeated.
    for (container, is_tried) in [
        ("exit 124", true),
        ("exit 125", true),
        (":", true),
        (":", false),
    ] {
        home.write("container", container);
        home.take_changes();
        home.output_of("judge");
        assert_eq!(
            home.take_changes().lines().any(|line| line == "run"),
            is_tried,
            "{container}"
        );
    }
}

#[test]
fn an_image_that_a_rebuild_has_replaced_is_removed_once_it_is_unused() {
    let home = MockHost::new(
        r#"cd "$ROOT"; case $* in
            'image inspect'*) cat built ;;
            *dangling*) printf '%s\n' sha256:old sha256:foreign ;;
            'image rm'*) [ ! -s used ] && echo "$3" >>removed ;;
        esac"#,
    );
    for id in ["sha256:old", "sha256:new"] {
        home.write("built", id);
        assert!(home.succeeds(&["note-image", "app:1"]));
    }
    for (used, removed) in [("yes", None), ("", Some("sha256:old\n"))] {
        home.write("used", used);
        home.receive_files();
        home.output_of("put");
        assert_eq!(home.text("removed").as_deref(), removed);
    }
}

#[test]
fn a_newer_compose_outdates_no_container_and_hides_no_change() {
    let home = MockHost::new(
        r#"case $* in
            *--hash*) echo web-1 new ;;
            *config-hash*) echo web-1 old 2.26.1 ;;
            *version*) cat "$ROOT/version" ;;
        esac"#,
    );
    let put = |limit: &str, secrets: &str| {
        home.receive_files();
        let web = format!("  web-1:\n    mem_limit: {limit}\n    command: \"${{A:?hint}}\"\n");
        let file = format!("services:\n{web}  other:\n    command: {secrets:?}\n");
        home.write(&format!("{NEXT}/docker-compose.yml"), &file);
        home.write(&format!("{NEXT}/.env"), secrets);
        home.output_of("put");
    };
    let is_current = || {
        let functions = include_str!("../../lurus-spec/src/targets/hosts/hashes.sh");
        let script = format!("{functions}service_hashes lurus-test {HOME} {STATE}");
        home.write(&format!("{NEXT}/rollout.sh"), &script);
        home.output_of("") == "web-1 old\n"
    };
    put("1g", "A=1\nB=1\n");
    home.write("version", "2.26.1-4");
    assert!(!is_current());
    home.write("version", "5.0.2");
    assert!(is_current());
    for (limit, secrets, expected) in [
        ("1g", "A=1\nB=2\n", true),
        ("1g", "A=2\nB=2\n", false),
        ("2g", "A=1\nB=2\n", false),
        ("1g", "A=1\nB=3\n", true),
    ] {
        put(limit, secrets);
        assert_eq!(is_current(), expected, "{limit} {secrets}");
    }
}

/// A cluster with a service on each of so many hosts.
fn on_hosts(hosts: u16) -> Cluster {
    let (inventory, hosts) = crate::compiler::scale::site(hosts);
    let mut cluster = Cluster::new("test", inventory).network(NetworkRef::new("lan"));
    cluster.add(Service::new("web", ImageRef::new("web")).on(hosts));
    cluster
}

#[test]
fn chrony_learns_of_a_new_time_server_without_a_restart() {
    let home = MockHost::new(MOCK_DOCKER);
    home.receive_files_of(&on_hosts(3));
    home.output_of("set-up");
    home.take_changes();
    home.receive_files_of(&on_hosts(4));
    home.output_of("set-up");
    let calls = home.take_changes();
    assert!(calls.contains("chronyc reload sources"), "{calls}");
    assert!(!calls.contains("restart"), "{calls}");
    assert!(home.text("etc/hosts").unwrap().contains(" node-4 "));
}

#[test]
fn the_hosts_of_a_large_cluster_get_their_names_from_one_file() {
    let (home, cluster) = (MockHost::new(MOCK_DOCKER), on_hosts(51));
    home.receive_files_of(&cluster);
    let (compiled, path) = (compiled(&cluster), "test/hosts/names.txt");
    home.write(&format!("generated/{path}"), read(&compiled, path));
    let line = Hosts::update_etc_hosts(&compiled.plans["hosts"], "node-1").unwrap();
    let line = line.strip_prefix("ssh node-1 sudo sh /").unwrap();
    let mut shell = Command::new("sh");
    shell.args(["-c", &format!("sh {line} && sh {line}")]);
    shell.env("PATH", linux_path(home.path()));
    assert!(shell.current_dir(home.path()).status().unwrap().success());
    // Neither of these may remove them.
    home.output_of("set-up");
    assert!(!home.succeeds(&["names"]));
    let names = home.text("etc/hosts").unwrap();
    assert!(names.starts_with("127.0.0.1 localhost\n# BEGIN test\n"));
    assert_eq!(names.matches("-lan\n").count(), 51);
}

#[test]
fn a_host_sets_modes_itself_and_repairs_only_its_own_files() {
    let home = MockHost::new(MOCK_DOCKER);
    let chmod = |path: String, mode| {
        fs::set_permissions(home.path().join(path), fs::Permissions::from_mode(mode)).unwrap()
    };
    let mode_of = |path: String| {
        fs::metadata(home.path().join(path))
            .unwrap()
            .permissions()
            .mode()
            & 0o777
    };
    let expected = [
        ("config/web-1/a b.conf", 0o644),
        ("config/web-1", 0o755),
        (".env", 0o600),
    ];
    home.write(&format!("{NEXT}/config/web-1/a b.conf"), "text");
    home.write(&format!("{NEXT}/.env"), "A=1");
    home.write(&format!("{HOME}/config/notes"), "not ours");
    chmod(format!("{HOME}/config/notes"), 0o600);
    for (folder, word) in [(NEXT, "take"), (HOME, "take"), (HOME, "set-up")] {
        for (path, _) in expected {
            chmod(format!("{folder}/{path}"), 0o750);
        }
        assert_eq!(
            home.output_of("drift").contains(".env and 2 more"),
            folder == HOME
        );
        home.output_of(word);
        for (path, mode) in expected {
            assert_eq!(mode_of(format!("{HOME}/{path}")), mode, "{word}: {path}");
        }
        assert!(!home.output_of("drift").contains("wrong mode"));
    }
    assert_eq!(mode_of(format!("{HOME}/config/notes")), 0o600);
}

#[test]
fn an_image_of_another_architecture_is_refused_unless_it_can_run() {
    let home = MockHost::new(
        r#"case $1 in version) echo amd64 ;; compose) echo web:1 ;; *) cat "$ROOT/docker-$1" ;; esac"#,
    );
    let check = ["check-architecture", "web-1"];
    home.write("docker-image", "amd64");
    assert!(home.succeeds(&check));
    home.write("docker-image", "arm64");
    let output = home.run(&check);
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(
        !output.status.success()
            && error.contains("web:1 is built for arm64, and node-1 needs amd64"),
        "{error}"
    );
    for (file, text) in [
        ("docker-ps", "1f"),
        ("proc/sys/fs/binfmt_misc/qemu-aarch64", "enabled"),
    ] {
        home.write(file, text);
        assert!(home.succeeds(&check), "{file}");
        home.write(file, "");
    }
}

#[test]
fn files_that_another_tool_has_copied_do_not_count_as_loaded() {
    let home = MockHost::new("case $* in 'ps --quiet'*) echo 1f ;; esac");
    let send = |text: &str| {
        home.receive_files();
        home.write(&format!("{NEXT}/config/a"), text);
    };
    let kept = |copy: &str| home.text(&format!("{STATE}/{copy}/config/a")).unwrap();
    send("loaded");
    home.output_of("take");
    home.output_of("done");
    send("put");
    home.output_of("put");
    home.write(&format!("{HOME}/config/a"), "copied");
    send("today");
    home.output_of("take");
    assert_eq!(["before", "attempted"].map(kept), ["loaded", "copied"]);
    home.output_of("done");
    assert_eq!(kept("applied"), "today");
}

#[test]
fn an_issued_certificate_outlives_the_folder_of_the_cluster() {
    let (home, served) = (MockHost::new(""), format!("{HOME}/provided/web/served.pem"));
    let mut cluster = empty();
    let web = Service::new("web", ImageRef::new("app")).port("http", 8000);
    let web = cluster.add(web.on([NODES[0]]));
    let site = VirtualHost::new("a.example.com").route("/", web.http());
    let edge = Nginx::new("edge").on([NODES[0]]).serves(site);
    cluster.add(edge.acme(Certificate::new("web").covers("a.example.com")));
    home.receive_files_of(&cluster);
    fs::create_dir_all(home.path().join(NEXT).join("provided/web")).unwrap();
    // Release 0.5 has it here.
    home.write(&served, "issued");
    for _ in 0..2 {
        home.output_of("take");
        assert_eq!(home.text(&served).as_deref(), Some("issued"));
        fs::remove_dir_all(home.path().join(HOME).join("provided")).unwrap();
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_member_is_started_from_older_files_only_if_they_were_replaced() {
    let home = MockHost::new(r#"case $* in *" up "*) echo "$*" >> "$ROOT/started" ;; esac"#);
    home.output_of("put");
    home.receive_files();
    assert!(home.succeeds(&["revert", "web-1"]));
    assert_eq!(home.text("started"), None);
    home.output_of("take");
    assert!(home.succeeds(&["revert", "web-1"]));
    let started = home.text("started").unwrap();
    assert!(started.ends_with("before/docker-compose.yml up -d --no-deps web-1\n"));
}
