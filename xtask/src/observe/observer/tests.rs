//! The real scripts, on hosts whose Docker is a double.

use lurus_spec::plan::Text;

use super::*;
use crate::fixture::template::TEMPLATE;
use crate::observe::drift::servers::Servers;

fn plan() -> &'static Plan {
    &TEMPLATE.compiled[0].plans["hosts"]
}

/// Three empty hosts, whose `docker` runs this script.
fn servers(docker: &str) -> Servers {
    let servers = Servers::new();
    servers.sh("mkdir node-1 node-2 node-3");
    servers.sh(&(shell_line(&["printf", r"#!/bin/sh\n%s\n", docker]) + " >tools/docker"));
    servers
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn a_round_is_one_call_and_a_silent_host_gets_only_the_first() {
    let servers = servers("case $2 in *-pg-2-*) exit 1 ;; esac");
    servers.sh("touch node-3/down");
    let observer = Observer::with_runner(plan(), On::Hosts, |line| servers.query(line));
    let mut observed = observer.observe(&[Topic::Containers, Topic::Readiness, Topic::Digests]);
    let (_, unreachable) = plan().member(&"pg-3".parse().unwrap()).unwrap();
    let mut questions = Query::roles(
        plan()
            .members()
            .filter(|(_, one)| one.host != unreachable.host),
    );
    questions.extend(Query::alerts(plan(), |_| true));
    questions.push(Query::new("any", unreachable, Vec::new()));
    observer.query(&mut observed, &questions);

    assert_eq!(
        servers.sh("sort contacted | xargs"),
        "node-1 node-1 node-2 node-2 node-3\n"
    );
    assert_eq!(
        [&observed.roles["pg-1"], &observed.roles["pg-2"]],
        [&Answer::Yes, &Answer::No]
    );
    let why = "Connection timed out".to_owned();
    assert_eq!(
        observed.reply("any", unreachable),
        Some(&Reply::Unknown(why.clone()))
    );
    assert!(observed.alerts.is_some() && !observed.states(plan()).contains_key("pg-3"));
    observed
        .roles
        .insert("pg-3".to_owned(), Answer::Unknown(why));
    let leaders = |anyway| {
        crate::safety::primaries::primaries_among(
            &observed,
            plan(),
            On::Hosts,
            anyway,
            plan().members(),
        )
    };
    assert!(format!("{:?}", leaders(false)).contains("cannot tell whether pg-3 is the primary"));
    assert!(leaders(true).unwrap().contains("pg-1"));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn questions_run_side_by_side_each_until_its_own_limit() {
    let servers = servers(r#"[ "$1" != exec ] || eval "$3""#);
    let (_, member) = plan().members().next().unwrap();
    let text = |text: &str| text.to_owned();
    let cases = [
        ("sleep 600", 1, Reply::Unknown(String::new())),
        ("cat pipe", 250, Reply::Output(text("met"))),
        (
            "echo met >pipe; echo warning >&2",
            250,
            Reply::Output(String::new()),
        ),
        ("echo why >&2; false", 250, Reply::Failed(text("why"))),
    ];
    servers.sh("mkfifo pipe");
    let questions = cases.each_ref().map(|(command, seconds, _)| {
        Query::new(command, member, vec![Text::literal(command)]).with_timeout(*seconds)
    });
    let mut observed = Observed::default();
    Observer::with_runner(plan(), On::Hosts, |line| servers.query(line))
        .query(&mut observed, &questions);
    for (command, _, reply) in &cases {
        assert_eq!(observed.reply(command, member), Some(reply));
    }
}

#[test]
fn an_error_of_docker_is_neither_yes_nor_no() {
    for (code, printed, expected) in [
        (0, "", Some("yes\n")),
        (22, "curl: 503", Some("no\n")),
        (
            1,
            "Error response from daemon: container 1f is not running",
            Some("no\n"),
        ),
        (1, "Cannot connect to the Docker daemon", None),
        (75, "", None),
        (137, "", None),
    ] {
        let call = shell_line(&[
            "yes_or_no",
            "sh",
            "-c",
            "echo $1; exit $0",
            &code.to_string(),
            printed,
        ]);
        let script = ["sleep() { :; }\n", include_str!("../members.sh"), &call].concat();
        let answer = remote::run_query(&script);
        assert_eq!(answer.ok().as_deref(), expected, "{code} {printed}");
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
fn the_files_of_an_unfinished_rollout_arrive_unchanged_and_without_secrets() {
    let servers = servers("");
    servers.sh(r"
        mkdir -p node-1/opt/lurus && cd node-1/opt/lurus
        mkdir -p shop/config shop/provided shop.state/former-settings
        echo 'services: {}' >shop/docker-compose.yml
        echo A=hunter2 | tee shop/.env shop/provided/key
        printf ' a\n\n==> clock 1\nb' >'shop/config/a b'
        touch shop/config/empty
        cp -R shop shop.state/before && cp -R shop shop.state/attempted
        echo new >shop/config/empty
        echo old >shop.state/former-settings/1f
        (cd shop && find . -type f | cut -c 3-) >shop.state/brought
    ");
    let observer = Observer::with_runner(plan(), On::Hosts, |line| servers.query(line));
    let observed = observer.observe(&[Topic::Deployment, Topic::Digests]);
    assert_eq!(observed.unreachable, BTreeMap::new());
    let (facts, empty) = (&observed.hosts["node-1"], &observed.hosts["node-2"]);
    assert_eq!(facts.running_files["config/a b"], " a\n\n==> clock 1\nb");
    let versions = [
        &facts.running_files,
        &facts.attempted_files[0],
        &facts.attempted_files[1],
    ];
    assert_eq!(
        versions.map(|files| files["config/empty"].as_str()),
        ["", "new\n", ""]
    );
    assert_eq!(Vec::from_iter(&facts.interrupted_settings), ["old\n"]);
    assert!(facts.is_unfinished && facts.secrets.contains_key("A"));
    assert!(!format!("{facts:?}").contains("hunter2"));
    assert!(!empty.is_unfinished && !empty.has_cluster() && empty.running_files.is_empty());
}

#[test]
fn a_missing_answer_is_not_an_empty_one() {
    let healthy = "==> engine 0\n28.0\n==> compose 0\n2.30\n==> project 0\nlurus-shop\n\
                   ==> installed 0\n\n==> volumes 0\n\n==> readiness 124\n\n==> clock 0\n1000";
    for (from, to, why) in [
        ("", "", None),
        ("volumes 0", "volumes 124", Some("no answer within 60 s")),
        ("volumes 0", "volumes 1", Some("`volumes`")),
        ("engine 0", "engine 1", Some("Docker fails there")),
        ("==> clock", "", Some("ended early")),
        ("\n1000", "\nnoon", Some("does not tell its time")),
    ] {
        let observer =
            Observer::with_runner(plan(), On::Hosts, |_| Ok(healthy.replacen(from, to, 1)));
        let observed = observer.observe(&[]);
        match why {
            Some(why) => assert!(observed.unreachable["node-1"].contains(why), "{observed:?}"),
            None => assert!(observed.hosts["node-1"].clock_skew < -1_000_000),
        }
    }
}

#[test]
fn free_space_is_that_of_the_fuller_disk_of_docker_and_containerd() {
    let doubles = r#"
docker() { echo "/docker|[[driver-type $driver]]"; }
containerd() { echo "root = '/images'"; }
df() { for path; do case $path in -*) echo head ;; /images) echo a 2048 0 1024 ;; *) echo b 9999 0 8192 ;; esac; done; }
echo '==> sizes 0'
"#;
    for (driver, room) in [("overlay2", 8), ("io.containerd.snapshotter.v1", 1)] {
        let script = ["driver=", driver, doubles, topic::FUNCTIONS, "sizes"].concat();
        let replies = Replies::read(&remote::run_query(&script).unwrap());
        let facts = HostFacts::read(plan(), "node-1", replies).unwrap();
        assert_eq!(
            (facts.free_disk_mib, facts.capacity.disk),
            (Some(room), Some(9999 * 1024))
        );
    }
}

#[test]
fn a_check_without_an_answer_is_repeated_and_then_unknown() {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use crate::backend::runtime::Readiness::{Unknown, Unready};

    let says =
        |value: &str| format!("0\nservice_ready{{service=\"web\",member=\"web-1\"}} {value}");
    let host = |health: &str, readiness: &str| {
        format!(
            "==> containers 0\n1\tweb-1\trunning\tUp\ti\td\tf\n2\tetcd-1\trunning\tUp ({health})\ti\td\tf\n\
             ==> readiness {readiness}\n==> clock 0\n1000"
        )
    };
    let (fine, late) = (host("healthy", &says("1")), host("healthy", "124\n"));
    let (sick, silent) = (
        host("unhealthy", &says("1")),
        host("health: unknown", &says("1")),
    );
    let always = |readiness: &str| vec![host("healthy", readiness); 2];
    for (rounds, expected) in [
        (vec![fine.clone()], None),
        (vec![host("healthy", &says("0"))], Some(("web-1", Unready))),
        (vec![late, fine.clone()], None),
        (vec![sick, fine.clone()], None),
        (vec![silent.clone(), fine], None),
        (vec![silent; 2], Some(("etcd-1", Unknown))),
        (always("124\n"), Some(("web-1", Unknown))),
        (always("1\nConnection refused"), Some(("web-1", Unknown))),
        (always("0\n<html>"), Some(("web-1", Unknown))),
        (always(&says("NaN")), Some(("web-1", Unknown))),
    ] {
        let calls = AtomicUsize::new(0);
        let observer = Observer::with_runner(plan(), On::Hosts, |_| {
            Ok(rounds[calls.fetch_add(1, Ordering::Relaxed)].clone())
        });
        let facts = observer.facts("node-1", &[]).unwrap();
        let found = facts
            .unready
            .iter()
            .map(|(name, how)| (name.as_str(), *how));
        assert_eq!(
            Vec::from_iter(found),
            Vec::from_iter(expected),
            "{rounds:?}"
        );
        assert_eq!(
            facts.is_ready("etcd-1") && facts.is_ready("web-1"),
            expected.is_none()
        );
        assert_eq!(calls.load(Ordering::Relaxed), rounds.len());
    }
}

#[test]
fn an_answer_of_kubernetes_that_cannot_be_read_leaves_its_pods_unknown() {
    let pods = |answer: &str| {
        Observer::with_runner(plan(), On::Hosts, |_| Ok(answer.to_owned())).ready_pods()
    };
    assert!(pods("<html>").is_err());
    assert_eq!(pods(r#"{"items": []}"#), Ok(BTreeMap::new()));
}
