use camino::Utf8Path;
use lurus_spec::file_tree::{File, FileTree};
use lurus_spec::plan::DriftCheck;
use lurus_spec::prelude::Service;
use lurus_spec::targets::hosts::Hosts;
use sample::inventory::images;
use sample::inventory::minimal::hosts;

use super::servers::Servers;
use super::*;
use crate::fixture::cluster;
use crate::observe::facts::HostFacts;
use crate::observe::reply::Replies;
use crate::observe::topic;
use crate::secrets;

/// As a host with Docker 20.10, Compose 2.26 and nftables 1.0 answers, without most of its rules.
const ANSWER: &str = "\
==> folder 0
/opt/lurus/mini
==> described 0
table inet lurus-mini {
	chain input {
		type filter hook input priority filter; policy drop;
		iif \"lo\" accept
		tcp dport 22 accept
		ip saddr 10.0.1.12 ip daddr 10.0.1.11 tcp dport 8432 accept
	}
}
==> loaded 0
table inet lurus-mini {
	chain input {
		type filter hook input priority filter; policy drop;
		iif \"lo\" accept
		tcp dport 22 accept
		ip saddr 10.0.1.12 ip daddr 10.0.1.11 tcp dport 8432 accept
	}
}
==> files 0
8741f5e09c7fa1eadd29c64a0192641947784de20b67994049d383c08d0e9658  ./.env
7d450a25c5202b2c7e933371f24aad190f5b6b728ec768ffcd233681424d5045  ./config/redis-1/redis/redis.conf
==> system 0
e41ffe89ebb3e543f1c53aa30d9aa556086463ba07a657499c2f95be09664d5d  /etc/sysctl.d/60-lurus-mini.conf
==> containers 0
56cc8429cc60be1371d73028cc90fabb5b056b1d9228072e5cf8dfbd6d45a4c1	redis-1	running	Up 2 minutes (healthy)	redis:7.2.17-alpine	ae2f9231c69e81b5c9d5e27b4aa33b014fdc6b8f477e7c1588baa2ed420da63d	0e6007465eeefe9d
16bb1d69787c2de186fe6e45b744fa3c8fcbd1a3311eefcad220c2fec790d47b	redis-form	exited	Exited (0) 2 minutes ago	redis:7.2.17-alpine	b484196d93025ddb825f36db5d2690792d5e2fb104f07e2e8875462a81fe93f2	c150aac409378853
==> services 0
redis-1 ae2f9231c69e81b5c9d5e27b4aa33b014fdc6b8f477e7c1588baa2ed420da63d
redis-form bbe81323d7045eaa340e6ca82d2b4fc4585b5ac9a1559f5d30858e61ddb0b9f1
";

const PROJECT: &str = "\
services:
  redis-1:
    image: \"redis:7.2.17-alpine\"
    restart: unless-stopped
    labels: {lurus.config: \"0e6007465eeefe9d\"}
  redis-form:
    image: \"redis:7.2.17-alpine\"
    depends_on: {redis-1: {condition: service_started}}
    restart: on-failure
    labels: {lurus.config: \"c150aac409378853\"}
";

fn plan(on: On) -> Plan {
    let mut compiled = lurus_spec::compile(&cluster("mini")).unwrap();
    compiled.plans.remove(on.target().name()).unwrap()
}

fn place(host: Option<&str>) -> DockerHost<'_> {
    let files = [
        (
            ".env",
            "8741f5e09c7fa1eadd29c64a0192641947784de20b67994049d383c08d0e9658",
        ),
        (
            "config/redis-1/redis/redis.conf",
            "7d450a25c5202b2c7e933371f24aad190f5b6b728ec768ffcd233681424d5045",
        ),
    ];
    let files = files.map(|(path, digest)| (path.to_owned(), digest.to_owned()));
    DockerHost {
        host,
        project: ComposeFile::parse(PROJECT).unwrap(),
        folder: Folder {
            files: files.into(),
            ..Folder::default()
        },

        ..DockerHost::default()
    }
}

impl DockerHost<'_> {
    fn with_answer(&self, plan: &Plan, answer: &str) -> (Vec<Finding>, BTreeSet<String>) {
        self.compare(
            plan,
            &HostFacts::read(plan, "node-1", Replies::read(answer)).unwrap(),
        )
    }
}

/// What is found on a host that answers this.
fn findings_for(answer: &str) -> Vec<(Kind, String)> {
    let sysctl = File::text("vm.swappiness = 1\n");
    let mut place = place(Some("node-1"));
    let path = "/etc/sysctl.d/60-lurus-mini.conf".to_owned();
    place.system_files.insert(path, &sysctl);
    let (findings, _) = place.with_answer(&plan(On::Hosts), answer);
    let findings = findings.into_iter();
    findings
        .map(|finding| (finding.kind, finding.message))
        .collect()
}

#[test]
fn a_worker_is_reported_between_two_crashes() {
    let mut cluster = cluster("mini");
    cluster.add(
        Service::new("worker", images::GATEWAY)
            .user(1000)
            .on([hosts::NODE_1]),
    );
    let compiled = lurus_spec::compile(&cluster).unwrap();
    let is_reported = |count: u32| {
        let answer = format!(
            "==> containers 0\nab\tworker-1\trunning\tUp 4 seconds\ta:1\tb\tc\n==> restarts 0\nab {count}\n"
        );
        let (findings, _) = place(None).with_answer(&compiled.plans["local"], &answer);
        text(&findings).contains("worker-1: has crashed")
    };
    assert!(is_reported(3) && !is_reported(2));
}

#[test]
fn each_difference_is_found() {
    let findings = findings_for(ANSWER);
    assert!(findings.is_empty(), "{findings:?}");
    for (from, to, kind, expected) in [
        (
            "(healthy)",
            "(unhealthy)",
            Kind::NotReady,
            "redis-1 on node-1: unhealthy",
        ),
        (
            "(healthy)",
            "(health: starting)",
            Kind::NotReady,
            "redis-1 on node-1: starting",
        ),
        (
            "running\tUp",
            "exited\tExited (1)",
            Kind::NotReady,
            "redis-1 on node-1: exited with 1",
        ),
        (
            "\tredis:7.2.17-alpine\tae2f",
            "\tredis:7.2.5-alpine\tae2f",
            Kind::Drifted,
            "redis-1 on node-1 runs redis:7.2.5-alpine instead of redis:7.2.17-alpine",
        ),
        (
            "redis-1 ae2f",
            "redis-1 ffff",
            Kind::Drifted,
            "redis-1 on node-1 was made from older files",
        ),
        (
            "==> services 0\n",
            "==> services 15\nrequired variable REDIS_PASSWORD is missing a value: run cargo xtask secrets mini\n==> others 0\n",
            Kind::Drifted,
            "compose cannot read the files on node-1: required variable REDIS_PASSWORD is missing a value: run cargo xtask secrets mini",
        ),
        (
            "==> services 0\n",
            "9\told-1\trunning\tUp 2 days\tredis:7\tff\t\n==> services 0\n",
            Kind::Drifted,
            "old-1 on node-1 is no longer described",
        ),
        (
            "7d450a25",
            "ffffffff",
            Kind::Drifted,
            "files on node-1 differ from the committed ones: config/redis-1/redis/redis.conf",
        ),
        (
            "==> system 0\n",
            "==> system 1\nsha256sum: ",
            Kind::Drifted,
            "/etc/sysctl.d/60-lurus-mini.conf on node-1 differs from the committed one",
        ),
        (
            "==> containers 0\n",
            "==> containers 127\nsh: 1: docker: not found\n==> others 0\n",
            Kind::Unknown,
            "node-1 does not answer: sh: 1: docker: not found",
        ),
    ] {
        let answer = ANSWER.replacen(from, to, 1);
        assert_ne!(answer, ANSWER, "{from}");
        assert_eq!(
            findings_for(&answer),
            [(kind, expected.to_owned())],
            "{from}"
        );
    }
}

#[test]
fn a_task_that_failed_or_is_paused_is_found() {
    let mut cluster = cluster("mini");
    let report = Service::new("report", images::GATEWAY).on([hosts::NODE_1]);
    cluster.add(report.schedule("03:00"));
    let plan = lurus_spec::compile(&cluster).unwrap().plans.remove("hosts");
    let plan = plan.unwrap();
    let probes =
        |host| topic::queries(&plan, On::Hosts, host, &[Topic::Drift(&FileTree::new())]).script();
    assert!(probes("node-1").contains("lurus-mini-report.timer"));
    assert!(!probes("node-2").contains("systemctl"));
    // As systemd 252 answers.
    let units = "\
==> tasks 0
Result=success
Id=lurus-mini-report.service
UnitFileState=static

Result=success
Id=lurus-mini-report.timer
UnitFileState=enabled
";
    let found = |from: &str, to: &str| {
        let answer = format!("{ANSWER}{}", units.replacen(from, to, 1));
        let (findings, _) = place(Some("node-1")).with_answer(&plan, &answer);
        let findings = findings.into_iter();
        findings
            .map(|finding| (finding.message, finding.fix_commands.concat()))
            .collect::<Vec<_>>()
    };
    assert_eq!(found("", ""), []);
    let check = |from: &str, to: &str, expected: &str, types: &str| {
        assert_eq!(found(from, to), [(expected.to_owned(), types.to_owned())]);
    };
    check(
        "Result=success",
        "Result=exit-code",
        "report on node-1: the last run failed",
        "ssh node-1 sudo journalctl --no-pager -n 50 -u lurus-mini-report",
    );
    check(
        "=enabled",
        "=disabled",
        "report on node-1: the schedule is paused",
        "ssh node-1 'sudo systemctl clean --what=state lurus-mini-report.timer && sudo systemctl enable --now lurus-mini-report.timer'",
    );
}

#[test]
fn the_loaded_packet_filter_is_compared() {
    let (before, after) = ANSWER.split_once("==> loaded 0\n").unwrap();
    let check = |loaded: &str, kind: Kind, says: &str| {
        let answer = format!("{before}{loaded}");
        assert_eq!(findings_for(&answer), [(kind, says.to_owned())]);
    };
    let ssh = "\t\ttcp dport 22 accept\n";
    let other = after.replacen(ssh, "\t\ttcp dport 9999 accept\n", 1);
    check(
        &format!("==> loaded 0\n{other}"),
        Kind::Drifted,
        "the firewall of node-1: `tcp dport 9999 accept` is not described, `tcp dport 22 accept` is missing",
    );
    let (_, rest) = after.split_once("==> files").unwrap();
    let none =
        "Error: No such file or directory\nlist table inet lurus-mini\n                ^^^^^^^^^^";
    check(
        &format!("==> loaded 1\n{none}\n==> files{rest}"),
        Kind::Drifted,
        "node-1 has not loaded its firewall rules",
    );
    let refused = "sudo: a terminal is required to read the password\nsudo: a password is required";
    check(
        &format!("==> loaded 1\n{refused}\n==> files{rest}"),
        Kind::Unknown,
        "cannot compare the firewall of node-1: sudo: a terminal is required to read the password",
    );
}

/// A clone with its secrets, and hosts that have its files as after a rollout.
struct Site {
    directory: tempfile::TempDir,
    workspace: Workspace,
    compiled: Compiled,
    servers: Servers,
}

/// The folder on the first host, and the one with its state.
const REMOTE_DIR: &str = "node-1/opt/lurus/shop";
const STATE_DIR: &str = "node-1/opt/lurus/shop.state";
const ROLLOUT: &str = "cargo xtask rollout shop";

impl Site {
    fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let generated = Utf8Path::from_path(directory.path())
            .unwrap()
            .join("generated");
        let compiled = lurus_spec::compile(&cluster("shop")).unwrap();
        for (path, file) in compiled.tree.iter() {
            let path = generated.join(path.as_str());
            fs_err::create_dir_all(path.parent().unwrap()).unwrap();
            fs_err::write(path, &file.text).unwrap();
        }
        let workspace = Workspace::new(crate::Spec::default(), Some(generated)).unwrap();
        secrets::reconcile(
            &workspace,
            &compiled,
            secrets::Scope::Deployed,
            secrets::MissingPolicy::Report,
        )
        .unwrap();
        let servers = Servers::deployed(&workspace.generated.join("shop"));
        servers.sh(&format!(
            "cd {REMOTE_DIR}; touch settings.txt; find . -type f | cut -c 3- > ../shop.state/brought"
        ));
        Self {
            directory,
            workspace,
            compiled,
            servers,
        }
    }

    /// What is found after this script, with its hints. Members are left out.
    fn findings_after(&self, script: &str) -> Vec<(String, String)> {
        let here = self.directory.path().join("generated/shop/hosts/node-1");
        self.servers
            .sh(&format!("here={}\n{script}", here.display()));
        let plan = &self.compiled.plans["hosts"];
        let mut places = docker_hosts(&self.workspace, &self.compiled, On::Hosts).unwrap();
        places[0].project = ComposeFile::default();
        let observer = Observer::with_runner(plan, On::Hosts, |line| self.servers.query(line));
        let topics = [
            Topic::Containers,
            Topic::Digests,
            Topic::Drift(&self.compiled.tree),
        ];
        let observed = observer.with_hosts(["node-1"]).observe(&topics);
        assert_eq!(observed.unreachable, BTreeMap::new());
        let findings = from_hosts(plan, &places, &observed).findings.into_iter();
        findings
            .map(|finding| (finding.message, finding.fix_commands.concat()))
            .collect()
    }

    #[track_caller]
    fn finds(&self, script: &str, expected: &str, hint: &str) {
        let found = self.findings_after(script);
        let fits = matches!(&found[..], [(own, types)] if own.contains(expected) && types == hint);
        assert!(fits, "{found:#?}");
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_host_is_clean_after_a_rollout_whatever_else_lies_there() {
    let site = Site::new();
    assert_eq!(site.findings_after(""), []);
    assert_eq!(
        site.findings_after(&format!("touch {REMOTE_DIR}/notes.txt")),
        []
    );
    let own = "echo {} > node-1/etc/docker/daemon.json";
    site.finds(own, "/etc/docker/daemon.json on node-1 differs", ROLLOUT);
    let left = format!("echo /etc/docker/daemon.json > {STATE_DIR}/left-alone");
    assert_eq!(site.findings_after(&left), []);
    let stale = format!("touch {REMOTE_DIR}/old.conf; echo old.conf >> {STATE_DIR}/brought");
    site.finds(&stale, "committed ones: old.conf", ROLLOUT);
    assert_eq!(site.findings_after(&format!("rm {STATE_DIR}/brought")), []);
    // A clone without secrets compares everything else.
    assert_eq!(site.findings_after("rm $here/.env"), []);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn files_are_found_in_a_home_folder() {
    let site = Site::new();
    let home = "node-1/home/admin/shop";
    let moved = format!("mkdir -p node-1/home/admin; mv {REMOTE_DIR} {home}; rm -r node-1/opt");
    assert_eq!(site.findings_after(&moved), []);
    // The usual commands would not find the compose file.
    let left = r"printf '9\told-1\trunning\tUp 2 days\tredis:7\tff\t\n' > node-1/containers";
    site.finds(left, "old-1 on node-1 is no longer described", ROLLOUT);
    let edited = format!("rm node-1/containers; echo >> {home}/docker-compose.yml");
    site.finds(&edited, "committed ones: docker-compose.yml", ROLLOUT);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn no_hint_replaces_the_secrets_of_a_host() {
    let site = Site::new();
    let fetch = "cargo xtask secrets fetch shop";
    let both = format!("echo A=1 >> {REMOTE_DIR}/.env; echo A=2 >> $here/.env");
    site.finds(&both, "has other values than this clone: A;", fetch);
    // A secret that the host does not have yet replaces nothing.
    let new = format!("cp {REMOTE_DIR}/.env $here/.env; echo B=1 >> $here/.env");
    site.finds(&new, "committed ones: .env", ROLLOUT);
    let differs = |file: &str| {
        format!(
            "cp {REMOTE_DIR}/.env $here/.env; for at in $here {REMOTE_DIR}; do mkdir -p $at/provided/tls.d/pg-1; echo $at > $at/provided/tls.d/pg-1/{file}; done"
        )
    };
    site.finds(&differs("tls.crt"), "renewed on another machine", "");
    site.finds(&differs("ca.crt"), "trusts another CA", fetch);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_host_that_is_out_of_service_is_named() {
    let site = Site::new();
    let reboot = "cargo xtask reboot shop node-1 --on hosts";
    let marked = format!("echo 1f > {STATE_DIR}/reboot");
    site.finds(&marked, "the reboot of node-1 is unfinished", reboot);
    let end = "cargo xtask maintenance shop node-1 --on hosts --end";
    let out = format!("echo maintenance > {STATE_DIR}/maintenance");
    site.finds(&out, "node-1 is in maintenance", end);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_running_or_unfinished_rollout_is_named() {
    let site = Site::new();
    let first = format!("touch {STATE_DIR}/first");
    site.finds(&first, "a rollout on node-1 is unfinished", ROLLOUT);
    let before = format!("rm {STATE_DIR}/first; mkdir {STATE_DIR}/before");
    site.finds(&before, "a rollout on node-1 is unfinished", ROLLOUT);
    let pending = format!("touch {STATE_DIR}/pending");
    site.finds(&pending, "the set-up of node-1 is unfinished", ROLLOUT);
    let lock = format!("mkdir {STATE_DIR}/lock; echo ada@laptop > {STATE_DIR}/lock/by");
    site.finds(&lock, "holds the lock on node-1 (ada@laptop)", "");
}

#[test]
fn only_the_unfinished_rollout_starts_its_members() {
    let answer = ANSWER.replace("running\tUp 2 minutes (healthy)", "created\tCreated")
        + "==> marks 0\nbefore";
    let (findings, _) = place(Some("node-1")).with_answer(&plan(On::Hosts), &answer);
    let created = findings
        .iter()
        .find(|one| one.message == "redis-1 on node-1: created");
    assert_eq!(created.unwrap().fix_commands, ["cargo xtask rollout mini"]);
}

#[test]
fn a_new_member_needs_the_new_files() {
    let is_of_new = |line: &str| line.contains("\tredis-1\t") || line.starts_with("redis-1 ");
    let lines: Vec<&str> = ANSWER.lines().filter(|line| !is_of_new(line)).collect();
    let answer = lines.join("\n").replace("7d450a25", "ffffffff");
    let (findings, _) = place(Some("node-1")).with_answer(&plan(On::Hosts), &answer);
    let mut findings = findings.iter();
    let new = findings.find(|finding| finding.message == "redis-1 on node-1: not created");
    assert_eq!(new.unwrap().fix_commands, ["cargo xtask rollout mini"]);
}

#[test]
fn what_ends_a_difference_is_typed_once() {
    let answer = ANSWER.replace("redis:7.2.17-alpine", "redis:7.2.5-alpine");
    let (findings, _) = place(None).with_answer(&plan(On::Local), &answer);
    assert_eq!(findings.len(), 2);
    let message = text(&findings);
    assert!(
        message.ends_with("\n    cargo xtask up mini\n"),
        "{message}"
    );
    assert_eq!(
        message.matches("cargo xtask up mini").count(),
        1,
        "{message}"
    );

    let (findings, _) = place(Some("node-1")).with_answer(&plan(On::Hosts), &answer);
    let typed = Hosts::up_removing_orphans(&plan(On::Hosts), "node-1", "redis-1 redis-form");
    assert_eq!(findings[0].fix_commands[0], typed);
}

#[test]
fn a_replaced_image_needs_a_forced_recreation() {
    let answer = ANSWER.replace("redis:7.2.17-alpine", "sha256:a2b973892cf2");
    let (findings, _) = place(Some("node-1")).with_answer(&plan(On::Hosts), &answer);
    let typed = &findings[0].fix_commands[0];
    assert!(
        typed.ends_with(" --force-recreate redis-1 redis-form"),
        "{typed}"
    );
}

/// `up` could not remove it.
#[test]
fn what_is_left_here_of_a_cluster_that_has_only_hosts_is_taken_down() {
    let mut place = place(None);
    place.project = ComposeFile::default();
    let (findings, _) = place.with_answer(&plan(On::Local), ANSWER);
    assert_eq!(findings.len(), 2, "{findings:?}");
    assert_eq!(findings[0].fix_commands, ["cargo xtask down mini"]);
}

#[test]
fn products_report_their_own_drift() {
    let mut plan = plan(On::Hosts);
    let member = plan.workloads[0].members[0].name.clone();
    let component = plan.workloads[0].component.clone();
    let comparison = DriftCheck {
        what: "databases and roles".into(),
        members: vec![member.clone()],
        command: vec!["compare".to_owned()],
    };
    plan.drift_checks = BTreeMap::from([(component.clone(), vec![comparison])]);
    let compared = |answer| compare(&plan, member.as_str(), answer);
    assert_eq!(compared(Ok("")), []);

    let findings = compared(Ok("role a is not there\nrole b is not described\tdrop b\n"));
    assert_eq!(
        findings[0].message,
        format!("{component}: role a is not there")
    );
    assert!(findings[0].fix_commands.is_empty());
    assert!(
        findings[1].fix_commands[0].contains("sh -c 'drop b'"),
        "{findings:?}"
    );

    let findings = compared(Err("no primary"));
    let message = format!("{component}: cannot compare databases and roles: no primary");
    assert!(
        findings.iter().any(|finding| finding.message == message),
        "{findings:?}"
    );
}

/// The findings if only this member runs, and gives this answer to its first comparison.
fn compare(plan: &Plan, member: &str, answer: Result<&str, &str>) -> Vec<Finding> {
    let (code, Ok(text) | Err(text)) = (u8::from(answer.is_err()), answer);
    let observer = Observer::with_runner(plan, On::Hosts, |_| {
        Ok(format!("==> 0 {code}\n{text}\n==> clock 0\n1"))
    });
    products::compare(
        &observer,
        &mut Observed::default(),
        &[member.to_owned()].into(),
    )
}

#[test]
fn during_a_change_no_cure_goes_around_the_lock() {
    let plan = &crate::fixture::template::TEMPLATE.compiled[0].plans["hosts"];
    let answer = "web-1 is drained\tsh enable web-1\npg-2 is stuck\tprocedure rebuild pg-2\n";
    let mut found = compare(plan, "pg-1", Ok(answer));
    assert!(text(&found).contains("enable web-1"));
    found.iter_mut().for_each(Finding::retain_safe_advice);
    let message = text(&found);
    assert!(!message.contains("enable web-1"), "{message}");
    assert!(message.contains("web-1 is drained") && message.contains("run shop rebuild pg-2"));
}
