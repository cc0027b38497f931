//! Every probe and gate on which a stop, a promotion or a recovery depends, while its server gives no answer. None may say yes or no.

use std::collections::{BTreeMap, BTreeSet};

use lurus_commands::tool::ExpectedOutput;
use lurus_spec::plan::{MemberAction, Plan};
use lurus_spec::prelude::*;
use lurus_spec::targets::Target as _;
use lurus_spec::targets::hosts::{Hosts, shell_line};

use crate::compiled::{SAMPLE, SHOP};
use crate::doubles::{folder, shell};
use crate::rules::site::{NODES, empty};

const FAULTS: [&str; 4] = ["refused", "timeout", "error", "garbage"];

const UNKNOWN: [i32; 4] = [75; 4];

/// The exit codes of each probe, in the order of [`FAULTS`].
const EXPECTED_EXIT_CODES: &[(&str, [i32; 4])] = &[
    ("cache caught_up", UNKNOWN),
    ("cache has_quorum", UNKNOWN),
    ("cache leads", UNKNOWN),
    ("cache switchover", UNKNOWN),
    ("cache writable", UNKNOWN),
    ("consul caught_up", UNKNOWN),
    ("consul has_quorum", UNKNOWN),
    ("nats caught_up", UNKNOWN),
    ("nats has_quorum", UNKNOWN),
    ("pg has_quorum", UNKNOWN),
    ("pg leads", UNKNOWN),
    // Patroni cancels the promotion at any exit code but 0.
    ("pg pre_promote", [1; 4]),
    ("pg switchover", UNKNOWN),
    // A server that refuses its superuser at its own socket takes no writes, and `restore` has to get past it.
    ("pg writable", [1, 75, 1, 75]),
    ("redis caught_up", UNKNOWN),
    ("redis has_quorum", UNKNOWN),
    ("redis leads", UNKNOWN),
    ("redis switchover", UNKNOWN),
];

const WAITS: [bool; 4] = [false; 4];

/// Such a gate reads only the HTTP status, so any body passes with a 200.
const STATUS_ONLY: [bool; 4] = [false, false, false, true];

/// Whether each gate passes, by its claim. A gate cannot say no: the rollout keeps waiting, and prints what it got.
const GATES: &[(&str, [bool; 4])] = &[
    ("a standby confirms commits", WAITS),
    ("all members agree, and every slot has a master", WAITS),
    ("all members are healthy", WAITS),
    (
        "each group has one primary, and its replicas stream from it",
        WAITS,
    ),
    ("each instance responds", WAITS),
    ("each server is healthy", STATUS_ONLY),
    ("each stream has a leader and current replicas", WAITS),
    ("every instance accepts clients", WAITS),
    ("every instance knows the primary", WAITS),
    ("every scrape target is up", WAITS),
    (
        "every server is a healthy voter, and one is the leader",
        WAITS,
    ),
    ("every standby is streaming", WAITS),
    ("exactly one host has the address", WAITS),
    ("host metrics are available", WAITS),
    ("it uses all members of web.http", WAITS),
    ("its database works", STATUS_ONLY),
    ("its upstream services are healthy", WAITS),
    (
        "no member waits for a restart, and automatic failover is not paused",
        WAITS,
    ),
    (
        "one member is the primary, and the others stream from it",
        WAITS,
    ),
    (
        "one server is the master, and the others are replicas",
        WAITS,
    ),
    ("the cluster is healthy", WAITS),
    ("the coordinator knows the primary of every group", WAITS),
    (
        "the groups reach each other as the application's role",
        WAITS,
    ),
    ("the last AOF rewrite succeeded", WAITS),
    ("the primary accepts direct connections", WAITS),
    ("the repository can take backups", WAITS),
    ("the server responds", WAITS),
    ("the services are registered", WAITS),
    ("there is a meta leader that counts all servers", WAITS),
];

/// The clients, with the exit codes of the real ones. `ssh`, `sudo` and `docker` only run their command.
const MOCK_CLIENTS: &str = r#"#!/bin/sh
case ${0##*/} in
    ssh) for line; do :; done; exec sh -c "$line" ;;
    sudo) exec "$@" ;;
    docker) shift 2; exec "$@" ;;
esac
# These judge the answer themselves.
case "${0##*/} $*" in pg_isready* | *'--cluster check'*) exit 2 ;; esac
[ "$FAULT" != garbage ] || { echo '<html>'; exit 0; }
case ${0##*/}:$FAULT:" $* " in
    curl:error:*http_code*) printf 502 ;;
    curl:error:*' -f'*) exit 22 ;;
    curl:error:*) echo 'Bad Gateway' ;;
    curl:*) case $* in *http_code*) printf 000 ;; esac; [ "$FAULT" = timeout ] && exit 28 || exit 7 ;;
    *:timeout:*) exit 124 ;;
    psql:*) exit 2 ;;
    redis-cli:error:*) echo 'LOADING Redis is loading the dataset in memory'; exit 1 ;;
    *) exit 1 ;;
esac
"#;

/// The line of each probe, by its group and its name.
fn probes(plan: &Plan) -> impl Iterator<Item = (String, String)> {
    plan.workloads.iter().flat_map(move |group| {
        let console = group.console.as_ref();
        let all = [
            ("caught_up", group.membership.caught_up.as_ref()),
            ("has_quorum", group.membership.quorum_check.as_ref()),
            ("leads", group.leads.as_ref()),
            ("switchover", group.switchover.as_ref()),
            (
                "writable",
                console.and_then(|own| own.writable_check.as_ref()),
            ),
        ];
        all.into_iter().filter_map(move |(name, words)| {
            let line = Hosts.query_command(plan, group.members.first()?, words?)?;
            Some((format!("{} {name}", group.name), line))
        })
    })
}

/// Patroni's hook, with the member's functions.
fn pre_promote() -> String {
    let file = |end: &str| {
        let mut files = SHOP.tree.iter();
        let found = files.find(|(path, _)| {
            path.as_str().contains("/hosts/node-1/") && path.as_str().ends_with(end)
        });
        found.unwrap().1.text.replace("/tmp/", "")
    };
    let settings: serde_json::Value = serde_yaml::from_str(&file("/patroni/patroni.yml")).unwrap();
    let hook = settings["postgresql"]["pre_promote"].as_str().unwrap();
    let functions = file("/patroni/member.sh");
    format!(
        "cat >member.sh <<'END'\n{functions}\nEND\n{}",
        hook.replace("/etc/patroni/", "./")
    )
}

#[test]
fn no_probe_takes_silence_for_an_answer() {
    let mut sentinel = empty();
    sentinel.add(Redis::new("cache").on(NODES));
    let clusters = [sample::clusters().remove(0), sentinel];
    let compiled = clusters.map(|cluster| lurus_spec::compile_plans(&cluster).unwrap());
    let plans = compiled.iter().map(|compiled| &compiled.plans["hosts"]);
    let mut lines = BTreeMap::from_iter(plans.flat_map(probes));
    lines.insert("pg pre_promote".to_owned(), pre_promote());

    let mut found = Vec::new();
    for (name, line) in &lines {
        let tools = ["curl", "docker", "psql", "redis-cli", "ssh", "sudo", "wget"];
        let mut files = Vec::from_iter(tools.map(|tool| (tool, MOCK_CLIENTS)));
        files.push(("probe.sh", line));
        let folder = folder(&files);
        let codes = FAULTS.map(|fault| {
            let mut probe = shell(&folder, "probe.sh");
            probe.env("FAULT", fault).env("CONSUL_HTTP_ADDR", "consul");
            probe.output().unwrap().status.code().unwrap()
        });
        found.push((name.as_str(), codes));
    }
    assert_eq!(found, EXPECTED_EXIT_CODES);
}

/// What neither the example nor the template has.
fn other_stores() -> [Cluster; 3] {
    let [mut redis, mut streaming, mut citus] = [(); 3].map(|()| empty().without_failover());
    redis.add(Redis::new("cache").on(NODES));
    let web = Service::new("web", ImageRef::new("app"))
        .on(NODES)
        .user(10001)
        .port("http", 8000);
    let web = redis.add(web.readiness(Check::http("/")).probe_with(ProbeTool::Wget));
    redis.add(
        HaProxy::new("haproxy")
            .on(NODES)
            .balances(&web, "http", 8001),
    );
    streaming.add(Streaming::new("pg").on(NODES).database("app"));
    let etcd = citus.add(Etcd::new("etcd").on(NODES));
    citus.add(
        Citus::new("pg")
            .on(NODES)
            .etcd(&etcd)
            .workers(1)
            .database("app"),
    );
    [redis, streaming, citus]
}

#[test]
fn no_gate_passes_without_an_answer() {
    let minimal = SAMPLE
        .iter()
        .find(|one| one.name.as_str() == "minimal")
        .unwrap();
    let others = other_stores().map(|cluster| lurus_spec::compile_plans(&cluster).unwrap());
    let plans = [minimal, &*SHOP].map(|one| &one.plans["hosts"]).into_iter();
    let plans = plans.chain(others.iter().map(|one| &one.plans["hosts"]));
    let mut lines = BTreeMap::new();
    for plan in plans {
        for start_step in &plan.order {
            for step in plan.gates(&start_step.component) {
                let commands = step.actions.iter().map(|(_, action)| {
                    let (MemberAction::Run(words) | MemberAction::OnHost(words)) = action else {
                        panic!("{action:?}");
                    };
                    shell_line(&Vec::from_iter(words.iter().map(String::as_str)))
                });
                let command_line = Vec::from_iter(commands).join("; echo; ");
                let line = ExpectedOutput::of(plan).poll_command("0", &command_line, step.expect);
                lines.insert((step.gate.claim, start_step.component.to_string()), line);
            }
        }
    }

    let local = |text: &str| text.replace("/etc/nats/", "./");
    let scripts = Vec::from_iter(minimal.tree.iter().filter_map(|(path, file)| {
        let (_, name) = path
            .as_str()
            .split_once("/hosts/node-1/config/nats-1/nats/")?;
        Some((name, local(&file.text)))
    }));
    let tools = "consul curl etcdctl ip nc patronictl pg_isready promtool psql redis-cli wget";
    let mut found = BTreeSet::new();
    for ((claim, _), line) in &lines {
        let script = [ExpectedOutput::FUNCTIONS, &local(line)].concat();
        let mut files = Vec::from_iter(tools.split(' ').map(|tool| (tool, MOCK_CLIENTS)));
        files.extend(scripts.iter().map(|(name, text)| (*name, text.as_str())));
        files.extend([("sleep", "#!/bin/sh"), ("gate.sh", script.as_str())]);
        let folder = folder(&files);
        let passes = FAULTS.map(|fault| {
            let mut gate = shell(&folder, "gate.sh");
            gate.env("FAULT", fault).env("NATS_APP_PASSWORD", "secret");
            gate.output().unwrap().status.success()
        });
        found.insert((claim.as_str(), passes));
    }
    assert_eq!(Vec::from_iter(found), GATES);
}
