//! Tests of NATS and its streams.

use std::collections::BTreeSet;

use crate::component::{Cluster, Component as _, Data, View};
use crate::fixture::{NODES, SIX_NODES, cluster_of_six, codes, errors, file, plan};
use crate::literal::{Name, SecretName, Size};
use crate::model::Encryption;
use crate::model::Loss;
use crate::plan::{MemberAction, ProcedureKind, RotationStep, checked};
use crate::product::nats::lower::{RequestScript, Start, Task, TaskStream, configuration};
use crate::product::nats::tls::TlsSettings;
use crate::product::nats::{
    Discard, KeyValue, Nats, Retention, Stream, StreamName, Subject, backup,
};
use crate::product::prometheus::Prometheus;
use crate::template::check_against;

fn three_servers() -> Nats {
    Nats::new("nats").on(NODES)
}

fn cluster_with(nats: Nats) -> Cluster {
    let mut cluster = cluster_of_six();
    cluster.add(nats);
    cluster
}

fn orders() -> Stream {
    Stream::new("ORDERS")
}

#[test]
fn the_templates_read_what_they_are_given() {
    let example = configuration(
        &three_servers(),
        String::new(),
        vec![String::new()],
        Encryption::Accepted,
        None,
    );
    let mut errors = check_against(include_str!("nats.conf.hbs"), &example);
    let task = Task {
        authority: None,
        streams: vec![TaskStream::default()],
    };
    errors.extend(check_against(include_str!("streams.sh.hbs"), &task));
    errors.extend(check_against(
        include_str!("ask.sh.hbs"),
        &RequestScript::local(Encryption::Accepted),
    ));
    let served = TlsSettings::of(Encryption::Accepted);
    errors.extend(check_against(include_str!("tls.sh.hbs"), &served));
    for script in [
        include_str!("start.sh.hbs"),
        include_str!("route.sh.hbs"),
        include_str!("temporary-login.sh.hbs"),
        include_str!("check.sh.hbs"),
    ] {
        errors.extend(check_against(script, &Start::of(3)));
    }
    assert!(errors.is_empty(), "{errors:?}");
}

#[test]
fn a_stream_is_what_the_task_creates() {
    let stream = orders()
        .subject("orders.>")
        .subject("returns.*.new")
        .retention(Retention::WorkQueue)
        .discard(Discard::New)
        .max_bytes("64MiB")
        .max_age("7d")
        .duplicate_window("1m");
    let script = file(
        &cluster_with(three_servers().stream(stream)),
        "local/config/nats-streams/nats/streams.sh",
    );
    let (_, config) = script.split_once("/ORDERS.json\" <<'END'\n").unwrap();
    let (config, _) = config.split_once("\nEND\n").unwrap();
    insta::assert_snapshot!("stream", config);
    assert!(serde_json::from_str::<serde_json::Value>(config).is_ok());
}

#[test]
fn servers_without_streams_have_no_task() {
    let compiled = crate::compile(&cluster_with(three_servers())).unwrap();
    for plan in compiled.plans.values() {
        let names = plan.workloads.iter().map(|workload| workload.name.as_str());
        assert_eq!(names.collect::<Vec<_>>(), ["nats"]);
    }
}

/// Where all pods have one command, it names the server with the number of the exporter.
#[test]
fn the_nth_exporter_is_beside_the_nth_server_in_any_order_of_hosts() {
    let [one, two, three] = NODES;
    let mut cluster = cluster_with(Nats::new("nats").on([three, one, two]));
    cluster.add(Prometheus::new("prometheus").on([one]));
    let plan = plan(&cluster, "hosts");
    let hosts = |group: &str| {
        let workload = plan.workload(&checked(group)).unwrap();
        let hosts = workload.members.iter().map(|member| member.host.as_str());
        hosts.collect::<Vec<_>>()
    };
    assert_eq!(hosts("nats"), ["node-3", "node-1", "node-2"]);
    assert_eq!(hosts("nats-exporter"), hosts("nats"));
}

#[test]
fn names_and_subjects_smuggle_nothing() {
    for good in ["ORDERS", "usage-events", "a_1"] {
        assert!(good.parse::<StreamName>().is_ok(), "{good}");
    }
    for bad in ["", "orders.eu", "a b", "a'b", "$(id)", "a/b", "END\n", "ö"] {
        assert!(bad.parse::<StreamName>().is_err(), "{bad}");
    }
    for good in [
        "orders",
        "orders.>",
        "usage.*.done",
        "a.*.>",
        "*",
        "$JS.EVENT.>",
        "größe.a:b",
    ] {
        assert!(good.parse::<Subject>().is_ok(), "{good}");
    }
    for bad in [
        "",
        ">",
        "*.done",
        "orders.",
        "orders..new",
        "a.>.b",
        "a b",
        "$JS.API.>",
        "$JS.*.x",
        "a\nEND",
        "$SYS.>",
    ] {
        assert!(bad.parse::<Subject>().is_err(), "{bad}");
    }
}

#[test]
fn subjects_meet_as_the_server_says() {
    let meets = |one: &str, other: &str| {
        let (one, other): (Subject, Subject) = (one.parse().unwrap(), other.parse().unwrap());
        assert_eq!(one.overlaps(&other), other.overlaps(&one), "{one} {other}");
        one.overlaps(&other)
    };
    for (one, other) in [
        ("a", "a"),
        ("a.>", "a.b"),
        ("a.>", "a.b.c"),
        ("a.*", "a.b"),
        ("a.*.c", "a.b.*"),
        ("a.>", "a.*.c"),
    ] {
        assert!(meets(one, other), "{one} {other}");
    }
    for (one, other) in [
        ("a", "b"),
        ("a.>", "a"),
        ("a.*", "a.b.c"),
        ("a.*.c", "a.b.d"),
        ("a.>", "b.>"),
    ] {
        assert!(!meets(one, other), "{one} {other}");
    }
}

#[test]
fn what_a_stream_refused_is_told_by_its_servers() {
    let nats = three_servers()
        .lame_duck("long")
        .stream(Stream::new("a b").subject("c d").max_bytes("much"));
    let refused: Vec<&str> = nats
        .refused()
        .iter()
        .map(|refused| refused.text.as_str())
        .collect();
    assert_eq!(refused, ["long", "a b", "c d", "much"]);
}

#[test]
fn the_contract_names_a_stream_that_keeps_its_messages() {
    let clients = |nats: Nats| {
        let text = file(&cluster_with(nats), "local/clients.json");
        let clients: serde_json::Value = serde_json::from_str(&text).unwrap();
        clients["jetstream"].clone()
    };
    let queue = Stream::new("JOBS").retention(Retention::WorkQueue);
    let entry = clients(three_servers().stream(queue.clone()).stream(orders()));
    assert_eq!(entry[0]["stream"], "ORDERS");
    assert_eq!(entry[0]["subject"], "orders.e2e");
    assert_eq!(entry[0]["members"][1]["service"], "nats-2");
    assert!(clients(three_servers().stream(queue)).is_null());
}

#[test]
fn a_copy_has_room_for_all_streams() {
    let size = |nats: Nats| {
        let Data::Copied(copied) =
            backup::backup_data(&nats, &View::new(&crate::fixture::cluster()).site)
        else {
            panic!("streams are of value");
        };
        copied.size
    };
    let small = Stream::new("B").max_bytes("512MiB");
    assert_eq!(
        size(three_servers().stream(orders()).stream(small)),
        Size::mib(1536)
    );
    assert_eq!(size(three_servers()), Size::of_bytes(0));
}

#[test]
fn a_stream_with_few_copies_survives_no_loss() {
    let survives = |stream: Stream| {
        let mut cluster = cluster_of_six().survives(Loss::of(1).hosts());
        cluster.add(three_servers().stream(stream));
        errors(&cluster)
    };
    let mut two = cluster_of_six().survives(Loss::of(1).hosts());
    two.add(three_servers().stream(orders().replicas(2)));
    let report = crate::check::check(&two).unwrap_err();
    let help = report.iter().flat_map(|finding| &finding.help).next();
    assert!(
        help.is_some_and(|help| help.starts_with("write `.replicas(3)` on the stream `ORDERS`")),
        "{help:?}"
    );
    assert_eq!(survives(orders()), [""; 0]);
    assert_eq!(survives(orders().replicas(2)), ["error L0204"]);
    assert_eq!(survives(orders().replicas(1)), ["error L0204"]);
}

/// The smallest bad cluster of each rule, one for each way to break it.
#[test]
fn each_rule_refuses_its_bad_cluster_alone() {
    let stream = |stream: Stream| three_servers().stream(stream);
    let small = || three_servers().max_file_store("1GiB");
    let on_five = Nats::new("nats").on(SIX_NODES[..5].to_vec());
    let other = || Stream::new("B");
    let bucket = || KeyValue::new("b");
    let mut refused = BTreeSet::new();
    for (code, nats) in [
        ("L0110", stream(orders()).stream(orders().subject("b.>"))),
        (
            "L0110",
            stream(orders()).stream(other().subject("orders.new")),
        ),
        ("L0110", stream(orders().subject("a.>").subject("a.new"))),
        ("L0110", stream(orders().subject("orders*"))),
        ("L0110", stream(Stream::new("KV_sessions"))),
        ("L0110", three_servers().bucket(bucket()).bucket(bucket())),
        ("L0110", stream(orders().subject("$KV.>")).bucket(bucket())),
        ("L0505", three_servers().bucket(bucket().history(65))),
        ("L0505", small().stream(orders()).bucket(bucket())),
        (
            "L0505",
            stream(
                orders()
                    .retention(Retention::Interest)
                    .discard(Discard::Old),
            ),
        ),
        ("L0609", three_servers().bucket(bucket().ttl("50ms"))),
        ("L0504", three_servers().memory("400MiB")),
        (
            "L0504",
            three_servers().max_memory_store("1GiB").memory("1GiB"),
        ),
        ("L0505", stream(orders().replicas(0))),
        ("L0505", stream(orders().max_bytes("0B"))),
        ("L0505", stream(orders().max_bytes("1023KiB"))),
        ("L0505", stream(orders().replicas(2))),
        ("L0505", on_five.stream(orders().replicas(6))),
        ("L0505", stream(orders().replicas(5))),
        ("L0505", small().stream(orders().max_bytes("2GiB"))),
        (
            "L0505",
            small()
                .stream(orders().max_bytes("600MiB"))
                .stream(other().max_bytes("600MiB")),
        ),
        ("L0608", three_servers().lame_duck("29s")),
        (
            "L0609",
            stream(orders().max_age("1m").duplicate_window("2m")),
        ),
        ("L0609", stream(orders().duplicate_window("10ms"))),
        ("L0609", stream(orders().duplicate_window("25h"))),
        (
            "L0609",
            stream(orders().max_age("50ms").duplicate_window("100ms")),
        ),
    ] {
        let settings = format!("{nats:?}");
        let found: BTreeSet<String> = codes(&cluster_with(nats)).into_iter().collect();
        assert_eq!(found.len(), 1, "{found:?}: {settings}");
        assert!(found.first().is_some_and(|found| found.ends_with(code)));
        refused.insert(code);
    }
    let rules: BTreeSet<&str> = super::RULES.iter().map(|rule| rule.code).collect();
    assert_eq!(rules, refused);
}

#[test]
fn the_edge_of_each_rule_is_fine() {
    for nats in [
        three_servers().memory("512MiB").lame_duck("30s"),
        three_servers().stream(orders().max_age("2m").max_bytes("1MiB")),
        three_servers().stream(orders().duplicate_window("1d")),
        three_servers()
            .max_file_store("1GiB")
            .stream(orders().max_bytes("512MiB"))
            .stream(Stream::new("B").max_bytes("512MiB")),
        Nats::new("nats")
            .on(SIX_NODES[..5].to_vec())
            .stream(orders().replicas(5)),
    ] {
        let settings = format!("{nats:?}");
        assert_eq!(codes(&cluster_with(nats)), [""; 0], "{settings}");
    }
}

#[test]
fn a_client_always_finds_a_server_that_takes_its_password() {
    let rotation_steps = |servers: usize| {
        let mut cluster = cluster_of_six().disposable();
        cluster.add(Nats::new("nats").on(SIX_NODES[..servers].to_vec()));
        let mut plan = plan(&cluster, "local");
        let rotation = plan
            .rotations
            .remove(&checked::<SecretName>("nats-app-password"));
        let rotation_steps = rotation.unwrap().steps.into_iter();
        let rotation_steps = rotation_steps.map(|rotation_step| match rotation_step {
            RotationStep::Recreate { members, .. } => members.len(),
            RotationStep::RecreateClients => 0,
            RotationStep::Exec { .. } => panic!("a server has one password"),
        });
        rotation_steps.collect::<Vec<_>>()
    };
    assert_eq!(rotation_steps(3), [1, 0, 2]);
    assert_eq!(rotation_steps(1), [1, 0]);
}

#[test]
fn servers_accept_a_new_password_before_one_of_them_uses_it() {
    let plan = plan(&cluster_with(three_servers()), "hosts");
    let rotation = &plan.rotations[&checked::<SecretName>("nats-route-password")];
    let [
        RotationStep::Exec { members: told, .. },
        RotationStep::Recreate { members, .. },
    ] = &rotation.steps[..]
    else {
        panic!("{rotation:?}");
    };
    assert_eq!((told.len(), told), (3, members));
}

#[test]
fn the_streams_of_applications_need_the_replicas_of_the_claim() {
    let needed = |mut cluster: Cluster| {
        cluster.add(Nats::new("nats").on(SIX_NODES[..5].to_vec()));
        let plan = plan(&cluster, "hosts");
        let comparison = plan.drift_checks[&checked::<Name>("nats")].first()?;
        comparison.command.last().cloned()
    };
    assert_eq!(needed(cluster_of_six()), None);
    for (lost, replicas) in [(1, "3"), (2, "5")] {
        let cluster = cluster_of_six().survives(Loss::of(lost));
        assert_eq!(needed(cluster).as_deref(), Some(replicas));
    }
}

#[test]
fn a_bucket_counts_for_claims_and_backups() {
    let nats = three_servers().bucket(KeyValue::new("b").replicas(1));
    let Data::Copied(copied) =
        backup::backup_data(&nats, &View::new(&crate::fixture::cluster()).site)
    else {
        panic!("buckets are of value");
    };
    assert_eq!(copied.size, Size::gib(1));
    let mut cluster = cluster_of_six().survives(Loss::of(1));
    cluster.add(nats);
    assert_eq!(errors(&cluster), ["error L0204"]);
}

#[test]
fn the_last_server_leaves_jetstream_before_it_stops() {
    let plan = plan(&cluster_with(three_servers()), "hosts");
    let procedures = plan.operations.values().flatten();
    let mut growing = procedures.filter(|procedure| procedure.kind == ProcedureKind::Resize);
    let (Some(_), Some(remove), None) = (growing.next(), growing.next(), growing.next()) else {
        panic!("more servers, and fewer");
    };
    let (asked, action) = &remove.steps[0].actions[0];
    let MemberAction::Run(args) = action else {
        panic!("{action:?}");
    };
    assert_eq!(asked.as_str(), "nats-1");
    assert!(args.ends_with(&[
        "$JS.API.SERVER.REMOVE".to_owned(),
        r#"{"peer":"nats-3"}"#.to_owned()
    ]));
    // Two remain.
    let (_, counted) = &remove.steps[1].actions[0];
    assert!(matches!(counted, MemberAction::Run(args) if args.last().unwrap() == "2"));
}

#[test]
fn a_stream_says_all_by_which_messages_are_lost() {
    let stream = || Stream::new("A").max_bytes("1GiB");
    assert_eq!(stream().to_string(), "A (a.>, 3 replicas, 1GiB)");
    let stream = stream().max_age("1h").retention(Retention::WorkQueue);
    assert_eq!(
        stream.discard(Discard::New).to_string(),
        "A (a.>, 3 replicas, 1GiB, for 1h, until one has them, refuses when full)"
    );
}

#[test]
fn a_full_work_queue_keeps_its_jobs() {
    let discard = |stream: Stream| {
        let json: serde_json::Value = serde_json::from_str(&stream.asset().to_json()).unwrap();
        json["settings"]["discard"]
            .as_str()
            .unwrap_or("unset")
            .to_owned()
    };
    let queue = || orders().retention(Retention::WorkQueue);
    assert_eq!(discard(queue()), "new");
    assert_eq!(discard(queue().discard(Discard::Old)), "old");
    assert_eq!(discard(orders().retention(Retention::Interest)), "new");
    assert_eq!(discard(orders()), "new");
    assert_eq!(discard(orders().max_age("1d")), "new");
    assert_eq!(discard(orders().max_bytes("1GiB")), "old");
    // What an earlier release wrote into `settings.txt` of such a cluster, so that the new default is no danger to its data.
    assert_eq!(
        queue().to_string(),
        "ORDERS (orders.>, 3 replicas, 1GiB, until one has them)"
    );
}

#[test]
fn messages_may_be_larger_than_the_default() {
    let conf = |nats| {
        file(
            &cluster_with(nats),
            "hosts/node-1/config/nats-1/nats/nats.conf",
        )
    };
    assert!(conf(three_servers()).contains("\nmax_payload: 1048576\n"));
    assert!(conf(three_servers().max_payload("8MiB")).contains("\nmax_payload: 8388608\n"));
    for refused in ["0B", "9MiB"] {
        assert_eq!(
            errors(&cluster_with(three_servers().max_payload(refused))).len(),
            1
        );
    }
}

#[test]
fn a_single_server_waits_for_no_peer() {
    for state in [Encryption::Off, Encryption::Required] {
        let mut cluster = cluster_of_six().disposable().encryption(state);
        let nats = Nats::new("nats").on([NODES[0]]);
        cluster.add(nats.stream(orders().replicas(1)));
        cluster.add(Prometheus::new("prometheus").on([NODES[0]]));
        let read = |name| file(&cluster, &format!("hosts/node-1/config/nats-1/nats/{name}"));
        assert!(!read("nats.conf").contains("cluster {"));
        assert!(!read("start.sh").contains("kill"));
    }
}

#[test]
fn a_stream_with_a_short_age_gets_a_window_that_fits() {
    let ticks = Stream::new("TICKS").max_age("30s");
    assert_eq!(ticks.window().as_secs(), 30);
    assert_eq!(Stream::new("DAYS").max_age("1d").window().as_secs(), 120);
    let mut cluster = cluster_of_six();
    cluster.add(three_servers().stream(ticks));
    assert_eq!(codes(&cluster), Vec::<String>::new());
}
