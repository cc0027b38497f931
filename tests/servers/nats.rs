//! Real NATS servers run the generated files in their own namespaces, with nats-py at its defaults as the application.

use std::collections::BTreeMap;
use std::process::Command;

use lurus_spec::plan::MemberAction;
use lurus_spec::prelude::*;
use lurus_spec::product::nats::Subject;
use serde_json::{Value, json};

use crate::compiled::compiled;
use crate::doubles::folder;
use crate::rules::site::{NODE_1, NODES, empty};

const PROBE: &str = include_str!("../../lurus-spec/src/product/nats/probe.sh");
const SUMMARY: &str = include_str!("../../lurus-spec/src/product/nats/summary.sh");

/// What the scenarios need of a cluster: its files, variables and commands.
pub(super) fn deployment(mut cluster: Cluster, nats: Nats) -> Value {
    cluster.omit(TargetFeature::Hosts, "local");
    let nats = cluster.add(nats.max_file_store("4GiB"));
    let backups = Backups::new("backups").on([NODE_1]).of(&nats);
    let backups = backups.image(ImageRef::new("patroni")).data("100MiB");
    cluster.add(backups.passphrase_stored("a safe"));
    let compiled = compiled(&cluster);
    let (plan, name) = (&compiled.plans["hosts"], "nats".parse().expect("a name"));
    let env = plan.workloads.iter().map(|workload| {
        let env = workload.env.iter();
        let env = env.map(|(key, text)| (key.to_string(), text.resolve(|_| "secret".to_owned())));
        (workload.name.to_string(), BTreeMap::from_iter(env))
    });
    let gates = plan.gates(&name).into_iter().map(|gate| {
        let actions = gate.actions.iter().map(|(member, action)| {
            let MemberAction::Run(args) = action else {
                panic!("a gate has only commands");
            };
            (member.as_str(), args)
        });
        (Vec::from_iter(actions), gate.expect)
    });
    let files = compiled.tree.clone().into_iter();
    let files = files.map(|(path, file)| (path.as_str().to_owned(), file.text));
    json!({
        "files": BTreeMap::from_iter(files),
        "env": BTreeMap::from_iter(env),
        "gates": Vec::from_iter(gates),
        "compare": plan.drift_checks[&name][0].command,
    })
}

/// A stream, a queue, dead letters and a bucket.
fn with_usual_streams(hosts: &[HostRef]) -> Nats {
    let replicas = u32::try_from(hosts.len()).expect("few hosts");
    let stream = |name: &str| Stream::new(name).replicas(replicas).max_bytes("2MiB");
    let sessions = KeyValue::new("sessions").history(3).ttl("1h");
    Nats::new("nats")
        .on(hosts.to_vec())
        .stream(
            stream("ORDERS")
                .subject("orders.>")
                .subject(r#"größe.it's.a\"<&.$(id)"#),
        )
        .stream(stream("JOBS").retention(Retention::Interest))
        .stream(stream("DEAD").subject("$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.>"))
        .bucket(sessions.replicas(replicas).max_bytes("2MiB"))
}

fn one(nats: Nats, state: Encryption) -> Value {
    deployment(empty().without_failover().encryption(state), nats)
}

fn three() -> Value {
    let backups = empty().add(Backups::new("backups"));
    let claim = Loss::of(1).except(&backups);
    deployment(empty().survives(claim), with_usual_streams(&NODES))
}

/// Calls a function of `scenarios.py`.
fn run(scenario: &str, arguments: &[Value]) {
    run_in(include_str!("nats/scenarios.py"), scenario, arguments);
}

/// Calls a function of a Python program that can import `servers`, in namespaces of its own.
pub(super) fn run_in(program: &str, scenario: &str, arguments: &[Value]) {
    let folder = folder(&[
        ("scenarios.py", program),
        ("servers.py", include_str!("nats/servers.py")),
        ("probe.sh", PROBE),
        ("summary.sh", SUMMARY),
        ("arguments.json", &json!(arguments).to_string()),
    ]);
    // All servers end with Python, which is process 1 there.
    let output = Command::new("unshare")
        .args(["--net", "--pid", "--mount-proc", "--kill-child"])
        .args(["python3", "scenarios.py", scenario])
        .current_dir(folder.path())
        .output()
        .expect("unshare is installed");
    print!("{}", String::from_utf8_lossy(&output.stdout));
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{stderr}");
}

#[test]
#[ignore = "needs root, nats-server, busybox and nats-py; .ci/run has them"]
fn one_server_works_in_plaintext_and_with_tls() {
    for state in [Encryption::Off, Encryption::Required] {
        run("standalone", &[one(with_usual_streams(&[NODE_1]), state)]);
    }
}

#[test]
#[ignore = "needs root, nats-server, busybox and nats-py; .ci/run has them"]
fn a_cluster_serves_its_applications_and_leaves_their_streams_alone() {
    run("cluster", &[three()]);
}

#[test]
#[ignore = "needs root, nats-server, busybox and nats-py; .ci/run has them"]
fn describing_an_existing_stream_takes_nothing_away() {
    let nats = with_usual_streams(&[NODE_1])
        .stream(Stream::new("BIG").replicas(1).max_bytes("1MiB"))
        .stream(
            Stream::new("NAMED")
                .replicas(1)
                .max_bytes("1MiB")
                .never_expires(),
        )
        .bucket(KeyValue::new("locks").replicas(1).per_key_ttl());
    run("adoption", &[one(nats, Encryption::Off)]);
}

#[test]
#[ignore = "needs root, nats-server, busybox and nats-py; .ci/run has them"]
fn a_backup_takes_streams_from_three_servers_to_one() {
    run(
        "shrinking",
        &[one(with_usual_streams(&[NODE_1]), Encryption::Off), three()],
    );
}

#[test]
#[ignore = "needs root, nats-server, busybox and nats-py; .ci/run has them"]
fn the_server_accepts_the_same_subjects() {
    let subjects = "*|>|*.a|a.*.>|a.>.b|a..b|a.|a b|a*|a.b>|ö.a:b/c@d|$JS|$JS.>|$JS.API.x|$JS.*.x|$JS.EVENT|\
                    $JS.EVENT.METRIC.>|$JSC.a|$NRG.a|$SYS.a|$SYS.ACCOUNT.>|$KV.a.>|$OTHER.a";
    let verdicts = subjects.split('|');
    let verdicts = verdicts.map(|text| (text, text.parse::<Subject>().is_ok()));
    let verdicts = json!(BTreeMap::from_iter(verdicts));
    run(
        "subjects",
        &[
            one(with_usual_streams(&[NODE_1]), Encryption::Off),
            verdicts,
        ],
    );
}

#[test]
#[ignore = "needs root, nats-server, busybox and nats-py; .ci/run has them"]
fn a_bucket_reads_its_own_writes() {
    let nats = Nats::new("nats").on(NODES);
    let nats = nats.bucket(KeyValue::new("sessions").ttl("1d"));
    run("own_writes", &[deployment(empty(), nats)]);
}

#[test]
#[ignore = "needs root, nats-server, busybox and nats-py; .ci/run has them"]
fn a_default_deletes_nothing_and_stops_no_publisher() {
    let with = |stream: Stream, bucket: KeyValue| {
        let nats = Nats::new("nats").on([NODE_1]).stream(stream.replicas(1));
        one(nats.bucket(bucket.replicas(1)), Encryption::Off)
    };
    let (orders, sessions) = (|| Stream::new("ORDERS"), || KeyValue::new("sessions"));
    let deployments = [
        with(orders(), sessions()),
        with(orders(), sessions().history(5)),
        with(orders().discard(Discard::Old), sessions().history(5)),
    ];
    run("defaults", &deployments);
}

/// Applies each of these changes with a chance of a half.
pub(super) fn apply_random_changes<T>(
    random: &mut fastrand::Rng,
    value: T,
    changes: &[fn(T) -> T],
) -> T {
    let chosen = changes.iter().filter(|_| random.bool());
    chosen.fold(value, |value, change| change(value))
}

/// The generator for `STORES_SEED`.
pub(super) fn seeded_rng() -> fastrand::Rng {
    let seed = std::env::var("STORES_SEED").map_or(1, |text| text.parse().expect("a number"));
    fastrand::Rng::with_seed(seed)
}

#[test]
#[ignore = "needs root, nats-server, busybox and nats-py; .ci/run has them"]
fn streams_and_buckets_keep_nothing_of_an_earlier_description() {
    let of_stream: [fn(Stream) -> Stream; 6] = [
        |it| it.subject("orders.>").subject("returns.>"),
        |it| it.retention(Retention::Interest),
        |it| it.discard(Discard::New),
        |it| it.max_bytes("2MiB"),
        |it| it.max_age("1m"),
        |it| it.duplicate_window("30s"),
    ];
    let of_bucket: [fn(KeyValue) -> KeyValue; 4] = [
        |it| it.max_bytes("2MiB"),
        |it| it.history(5),
        |it| it.ttl("1m"),
        |it| it.direct_reads(true),
    ];
    let mut random = seeded_rng();
    let deployments = (0..8).map(|_| {
        // The task refuses to take subjects away for a default.
        let orders = Stream::new("ORDERS").subject("audit").replicas(1);
        let sessions = KeyValue::new("sessions").replicas(1);
        let nats = Nats::new("nats")
            .on([NODE_1])
            .stream(apply_random_changes(&mut random, orders, &of_stream))
            .bucket(apply_random_changes(&mut random, sessions, &of_bucket));
        one(nats, Encryption::Off)
    });
    run("in_turn", &Vec::from_iter(deployments));
}
