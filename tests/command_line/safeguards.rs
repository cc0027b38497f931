//! What every command that changes a cluster does, and `apply.sh`, when something is wrong with PostgreSQL or with node-3.
//!
//! The commands only plan, on mock hosts. `xtask/src/run/faults.rs` shows that a check which fails holds its plan up.

use std::collections::BTreeSet;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use self::Expectation::{NeedsAnyway, NotApplicable, Refuses, StopsNoMember, Waits, Waives};
use crate::place::Fixture;

#[derive(Clone, Copy, Debug, PartialEq)]
enum ClusterFault {
    UnfinishedRestore,
    AbandonedRestore,
    Maintenance,
    UnresponsivePeer,
    StoppedPeer,
    /// pg-3 runs, and Docker calls it healthy, but it does not replicate.
    FailingPeer,
    /// pg-3 runs, and every question to it times out, even its health check.
    UnansweredPeer,
}

const CLUSTER_FAULTS: [ClusterFault; 7] = [
    ClusterFault::UnfinishedRestore,
    ClusterFault::AbandonedRestore,
    ClusterFault::Maintenance,
    ClusterFault::UnresponsivePeer,
    ClusterFault::StoppedPeer,
    ClusterFault::FailingPeer,
    ClusterFault::UnansweredPeer,
];

#[derive(Clone, Copy, Debug)]
enum Expectation {
    /// With these words, and also with `--anyway`.
    Refuses(&'static str),
    /// It refuses, and with `--anyway` its plan names this waiver.
    NeedsAnyway(&'static str),
    /// Its plan has these words without any flag.
    Waives(&'static str),
    /// The check of PostgreSQL comes before the first stop of one of its members.
    Waits,
    /// It stops no member of PostgreSQL.
    StopsNoMember,
    /// `local` cannot be in this state.
    NotApplicable,
}

const UNFINISHED: Expectation = Refuses("is unfinished");
const ABANDONED: Expectation = Refuses("may lose data");
const IN_MAINTENANCE: Expectation = Refuses("node-3 is in maintenance");
const HOST_UNRESPONSIVE: Expectation = Refuses("node-3 does not answer");
const HOST_DOWN: Expectation = NeedsAnyway("host-down");
const MEMBER_UNHEALTHY: Expectation = NeedsAnyway("unhealthy-member");

/// The cells are in the order of [`CLUSTER_FAULTS`].
#[rustfmt::skip]
const TABLE: &[(&str, [Expectation; 7])] = &[
    ("rollout shop",                              [UNFINISHED, ABANDONED, IN_MAINTENANCE, HOST_UNRESPONSIVE, Waits, Waits, MEMBER_UNHEALTHY]),
    ("up shop",                                   [UNFINISHED, ABANDONED, NotApplicable, NotApplicable, Waives("`up` waives unhealthy-member"), Waives("its check does not pass now"), Waives("`up` waives unhealthy-member")]),
    ("restart shop pg-2",                         [UNFINISHED, ABANDONED, HOST_DOWN, HOST_DOWN, MEMBER_UNHEALTHY, Waits, MEMBER_UNHEALTHY]),
    ("reboot shop node-2",                        [UNFINISHED, ABANDONED, HOST_DOWN, HOST_DOWN, MEMBER_UNHEALTHY, Waits, MEMBER_UNHEALTHY]),
    ("maintenance shop node-2",                   [UNFINISHED, MEMBER_UNHEALTHY, HOST_DOWN, HOST_DOWN, MEMBER_UNHEALTHY, Waits, MEMBER_UNHEALTHY]),
    ("maintenance shop node-3 --end",             [UNFINISHED, ABANDONED, StopsNoMember, HOST_UNRESPONSIVE, StopsNoMember, StopsNoMember, StopsNoMember]),
    ("secrets rotate shop PG_SUPERUSER_PASSWORD --on hosts", [UNFINISHED, Refuses("must be healthy"), Refuses("must be healthy"), HOST_UNRESPONSIVE, Refuses("must be healthy"), Waits, Refuses("must be healthy")]),
    ("switchover shop pg",                        [UNFINISHED, ABANDONED, StopsNoMember, StopsNoMember, StopsNoMember, StopsNoMember, StopsNoMember]),
    ("stop shop web",                             [UNFINISHED, StopsNoMember, IN_MAINTENANCE, Refuses("node-3, which does not answer"), StopsNoMember, StopsNoMember, StopsNoMember]),
    ("start shop web",                            [UNFINISHED, StopsNoMember, IN_MAINTENANCE, Refuses("node-3, which does not answer"), StopsNoMember, StopsNoMember, StopsNoMember]),
    ("restore shop pg --to now",                  [UNFINISHED, Waives("the restore waives abandoned-restore"), IN_MAINTENANCE, HOST_UNRESPONSIVE, Waives("outage: pg is down"), Waives("outage: pg is down"), Waives("outage: pg is down")]),
    ("backup shop pg",                            [UNFINISHED, StopsNoMember, StopsNoMember, StopsNoMember, StopsNoMember, StopsNoMember, StopsNoMember]),
    ("run shop quorum-recovery etcd-1",           [UNFINISHED, ABANDONED, StopsNoMember, StopsNoMember, StopsNoMember, StopsNoMember, StopsNoMember]),
    ("copy shop-staging shop --no-scrub --overwrite-production", [UNFINISHED, StopsNoMember, StopsNoMember, StopsNoMember, StopsNoMember, StopsNoMember, StopsNoMember]),
    ("move shop start",                           [UNFINISHED, StopsNoMember, StopsNoMember, StopsNoMember, StopsNoMember, StopsNoMember, StopsNoMember]),
    (APPLY,                                       [UNFINISHED, ABANDONED, Waits, Waits, Waits, Waits, Waits]),
];

const APPLY: &str = "apply.sh";

/// The commands that change no running cluster. `down` and `e2e` end a whole local one, and `exec` and `psql` do what they are told.
const OTHER_COMMANDS: &str = "gen diff check completions verify explain options graph pins history images set-image \
                      status logs queries tunnel down e2e exec psql";

const JOURNAL: &str = r#"{"began":"2027-01-01 10:00:00","id":"restore pg","title":"the restore of pg","command":"cargo xtask restore shop pg","values":{},"steps":["stop","overwrite"],"done":1}"#;
const HOSTS: [&str; 3] = ["node-1", "node-2", "node-3"];

/// `shop`, deployed on mock hosts. pg-1 is the primary.
pub(crate) struct Rig(pub(crate) Fixture, &'static str);

impl Rig {
    fn new() -> Self {
        Self::of("SAFEGUARDS")
    }

    /// With the clusters that `program.rs` describes for this variable.
    pub(crate) fn of(variable: &'static str) -> Self {
        let rig = Self(Fixture::empty(), variable);
        fs::create_dir(rig.0.dir()).unwrap();
        for tool in "curl df docker getent hostname ip nft ssh sshd sudo systemctl".split(' ') {
            let path = format!("../tools/{tool}");
            rig.0.write(&path, include_str!("safeguards.sh"));
            fs::set_permissions(rig.0.path(&path), Permissions::from_mode(0o755)).unwrap();
        }
        for store in ["shop/.env", "shop/local/secrets/.env"] {
            rig.0.write(store, "PG_SOURCE_APP_PASSWORD=of-the-source\n");
        }
        let mut certificate = Command::new("sh");
        certificate.arg("-ec").arg(
            "mkdir -p generated/shop/provided/web; cd generated/shop/provided/web
            openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj /CN=shop \
                -addext subjectAltName=DNS:shop.example.com -keyout tls.key -out tls.crt",
        );
        assert!(variable != "RELEASE" || rig.run(certificate).0);
        for command_line in ["gen", "secrets shop"] {
            let (is_done, output) = rig.run(rig.0.command(command_line));
            assert!(is_done, "{output}");
        }
        // What `docker compose config` makes of the files of `local`.
        let mut services = serde_json::Map::new();
        for file in fs::read_dir(rig.0.path("shop/local")).unwrap() {
            let name = file.unwrap().file_name().into_string().unwrap();
            if name.starts_with("docker-compose") {
                let text = rig.0.read(&format!("shop/local/{name}"));
                let compose: serde_json::Value = serde_yaml::from_str(&text).unwrap();
                services.extend(compose["services"].as_object().cloned().unwrap_or_default());
            }
        }
        let compose = serde_json::json!({"name": "lurus-shop", "services": services});
        rig.0.write("../compose.json", &compose.to_string());
        let deploy = r#"for host; do
            mkdir -p "$host/shop.state" && cp -R "generated/shop/hosts/$host" "$host/shop"
            cp generated/shop/settings.txt "$host/shop" && cp -R "$host/shop" "$host/shop.state/applied"
        done"#;
        let mut shell = Command::new("sh");
        shell.args(["-ec", deploy, "deploy"]).args(HOSTS);
        assert!(rig.run(shell).0);
        rig
    }

    /// A command that finds the mocks.
    pub(crate) fn mocked_command(&self, mut command: Command) -> Command {
        let (root, path) = (self.0.root.path(), std::env::var("PATH").unwrap());
        command
            .current_dir(root)
            .env("PATH", format!("{}/tools:{path}", root.display()))
            .env("RIG", root)
            .env(self.1, "1")
            .env_remove("HOST")
            .env_remove("CI");
        command
    }

    /// Whether it has succeeded, and what it has printed.
    fn run(&self, command: Command) -> (bool, String) {
        let output = self.mocked_command(command).output().unwrap();
        let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        (output.status.success(), printed)
    }

    /// Does some work while the rig has these files.
    pub(crate) fn with_files<T>(&self, files: &[(String, String)], work: impl FnOnce() -> T) -> T {
        for (path, text) in files {
            self.0.write(&format!("../{path}"), text);
        }
        let result = work();
        for (path, _) in files {
            fs::remove_file(self.0.root.path().join(path)).unwrap();
        }
        result
    }

    /// Runs the steps of `apply.sh` that restart stores, on node-1. Its lock and the installation of files are left out.
    fn apply(&self) -> (bool, String) {
        let main = r#"home=$RIG/node-1/shop state=$RIG/node-1/shop.state
            stage() { [ -n "$is_staged" ] || verify; is_staged=yes next=$PWD; }; install_files() { :; }; changed() { :; }; sleep() { :; }
            main stores primaries"#;
        let script = self.0.read("shop/hosts/node-1/apply.sh");
        let mut shell = Command::new("env");
        shell.args(["HOST=node-1", "TIME_LIMIT=0", "sh", "-c"]);
        shell.arg(script.replace("main \"$@\"", main));
        shell.arg(self.0.path("shop/hosts/node-1/apply.sh"));
        self.run(shell)
    }

    /// What Docker was told to stop or start since the last call.
    pub(crate) fn take_changes(&self) -> String {
        let path = self.0.root.path().join("changes");
        let changes = fs::read_to_string(&path).unwrap_or_default();
        fs::write(path, "").unwrap();
        changes
    }

    /// What is wrong with a cell, if anything.
    fn mismatch(&self, command_line: &str, expectation: Expectation) -> Option<String> {
        let plan = |flag: &str| match command_line {
            APPLY => self.apply(),
            _ if command_line.starts_with("up ") => {
                self.run(self.0.command("rollout shop --on local --plan"))
            }
            _ => self.run(self.0.command(&format!("{command_line} --plan {flag}"))),
        };
        let has_flag = [
            "rollout",
            "restart",
            "reboot",
            "maintenance shop node-2",
            "secrets",
        ];
        let has_flag = has_flag.iter().any(|start| command_line.starts_with(start));
        let (is_planned, mut said) = plan("");
        let is_right = match expectation {
            Refuses(words) => {
                let refuses =
                    |(is_planned, said): (bool, String)| !is_planned && said.contains(words);
                refuses((is_planned, said.clone())) && (!has_flag || refuses(plan("--anyway")))
            }
            NeedsAnyway(name) => {
                let advises = !is_planned && said.contains(&format!("`--anyway={name}`"));
                // The advice is enough, and a second refusal may follow the first.
                let follow = |said: &str| {
                    let advised = said
                        .split('`')
                        .filter(|words| words.starts_with("--anyway="));
                    plan(&Vec::from_iter(advised).join(" "))
                };
                let (mut is_planned, mut waived) = follow(&said);
                said += &waived;
                if !is_planned {
                    (is_planned, waived) = follow(&said);
                    said += &waived;
                }
                advises && is_planned && waived.contains(&format!("`--anyway` waives {name}: "))
            }
            Waives(words) => is_planned && said.contains(words),
            Waits if command_line == APPLY => !is_planned && said.contains("in vain for pg"),
            Waits => {
                let is_check = |line: &str| {
                    line.ends_with("until pg is healthy") || line.ends_with("all checks pass")
                };
                let check = said.lines().position(is_check);
                is_planned && check.is_some() && check < said.lines().position(stops_pg)
            }
            StopsNoMember => is_planned && !said.lines().any(stops_pg),
            NotApplicable => unreachable!("it is skipped"),
        };
        let changes = self.take_changes();
        (!is_right || !changes.is_empty()).then(|| format!("{said}{changes}"))
    }
}

/// Whether a line of a plan stops a member of PostgreSQL that runs in all columns.
fn stops_pg(line: &str) -> bool {
    let title = line
        .trim_start_matches([' ', '-', '/'])
        .trim_start_matches(|c: char| c.is_ascii_digit() || c == '/');
    let restarts = ["pg-1 on ", "pg-2 on "]
        .iter()
        .any(|start| title.trim_start().starts_with(start));
    restarts || line.contains("the members on ") || line.contains("outage: pg ")
}

pub(crate) fn flags(prefix: &str, members: &str) -> Vec<(String, String)> {
    let paths = members
        .split(' ')
        .map(|member| format!("{prefix}.{member}"));
    paths.map(|path| (path, String::new())).collect()
}

impl ClusterFault {
    fn files(self) -> Vec<(String, String)> {
        let marks = |name: &str, text: &str| {
            let folders = HOSTS.map(|host| format!("{host}/shop.state")).into_iter();
            let folders = folders.chain(["target/lurus/procedures/shop".to_owned()]);
            let marks = folders.map(|folder| (format!("{folder}/{name}"), format!("{text}\n")));
            marks.chain(flags("stopped", "pg-1 pg-2 pg-3")).collect()
        };
        let mut files = match self {
            Self::UnfinishedRestore => marks("procedure", &format!("it is unfinished\n{JOURNAL}")),
            Self::AbandonedRestore => marks("procedure-abandoned", JOURNAL),
            Self::Maintenance => {
                let mut files = flags("stopped", "etcd-3 pg-3 web-3");
                files.push((
                    "node-3/shop.state/maintenance".into(),
                    "maintenance\n".into(),
                ));
                files
            }
            Self::UnresponsivePeer => flags("down", "node-3"),
            Self::StoppedPeer => flags("stopped", "pg-3"),
            Self::FailingPeer => Vec::new(),
            Self::UnansweredPeer => flags("unanswered", "pg-3"),
        };
        files.push(("degraded".to_owned(), String::new()));
        files
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn each_command_refuses_waits_or_names_its_waiver() {
    let (rig, mut faults) = (Rig::new(), Vec::new());
    for (command_line, expectations) in TABLE {
        // These restart only what has changed.
        let outdated = match command_line.split(' ').next() {
            Some("rollout" | "up" | APPLY) => flags("outdated", "pg-1 pg-2"),
            _ => Vec::new(),
        };
        for (cluster_fault, expectation) in CLUSTER_FAULTS.into_iter().zip(*expectations) {
            if !matches!(expectation, NotApplicable) {
                let files = [cluster_fault.files(), outdated.clone()].concat();
                let fault = rig.with_files(&files, || rig.mismatch(command_line, expectation));
                faults.extend(fault.map(|said| {
                    format!("`{command_line}`, {cluster_fault:?}: not {expectation:?}\n{said}")
                }));
            }
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));

    // The mocks are not why it waits.
    let (is_done, said) = rig.with_files(&flags("outdated", "pg-1"), || rig.apply());
    assert!(
        is_done && rig.take_changes().contains("--force-recreate pg-1"),
        "{said}"
    );
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn what_does_not_answer_is_neither_serving_nor_down() {
    let rig = Rig::new();
    let plan = |silent: &str, command_line: &str| {
        let files = [
            flags("unanswered", silent),
            flags("outdated", "web-1 web-2 web-3"),
        ];
        rig.with_files(&files.concat(), || {
            rig.run(rig.0.command(&format!("{command_line} --plan")))
        })
    };
    for (silent, command_line) in [
        ("node-2 node-3", "restart shop web-1"),
        ("node-1 node-2 node-3", "rollout shop"),
    ] {
        let (is_planned, output) = plan(silent, command_line);
        assert!(
            !is_planned && output.contains("may be the only member of web"),
            "{output}"
        );
        let (is_planned, output) = plan(silent, &format!("{command_line} --anyway"));
        assert!(
            is_planned && output.contains("`--anyway` waives outage: "),
            "{output}"
        );
    }
    let down = flags("down", "node-1 node-2 node-3");
    let (_, output) = rig.with_files(&down, || rig.run(rig.0.command("status shop")));
    assert!(
        output.contains("error: no host of shop answers"),
        "{output}"
    );

    let (is_planned, output) = plan("node-2 node-3", "rollout shop");
    let position_of = |number| {
        output
            .find(&format!("web-{number} on node-{number}"))
            .expect(&output)
    };
    assert!(
        is_planned && position_of(2) < position_of(1) && position_of(3) < position_of(1),
        "{output}"
    );
}

#[test]
fn every_command_has_a_row_or_changes_no_cluster() {
    let help = Fixture::empty().run("--help", 0).stdout;
    let listed = help.lines().take_while(|line| *line != "Options:");
    let commands = listed.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let rows = TABLE
        .iter()
        .filter_map(|(command_line, _)| command_line.split(' ').next());
    let known = rows
        .filter(|name| *name != APPLY)
        .chain(OTHER_COMMANDS.split(' '));
    assert_eq!(BTreeSet::from_iter(commands), BTreeSet::from_iter(known));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn an_upgrade_ends_with_each_leftover_and_its_command() {
    let rig = Rig::new();
    let mut older = Command::new("sh");
    older.arg("-ec").arg(
        r#"for folder in node-*/shop node-*/shop.state/applied; do
            sed -i '/^compiler version/s/"$/-rc.1"/' "$folder/settings.txt"
            echo '# older' >>"$folder/lib/patroni/differences.sh"
        done"#,
    );
    assert!(rig.run(older).0);
    let left = "role anna has DELETE, which is not described\tpsql -c REVOKE\n";
    let (is_done, output) = rig.with_files(&[("differences".to_owned(), left.to_owned())], || {
        rig.run(rig.0.command("rollout shop --yes"))
    });
    assert!(is_done, "{output}");
    let (_, end) = output.split_once("not as described: ").expect(&output);
    assert!(end.contains("pg: role anna has DELETE"), "{output}");
    assert!(end.contains("psql -c REVOKE"), "{output}");
}
