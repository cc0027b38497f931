//! Tests of application services.

use crate::check::check;
use crate::component::{Cluster, Component as _, Own};
use crate::fixture::{
    NODES, SIX_NODES, cluster, cluster_of_six, codes, container, file, plan, runbook_text,
};
use crate::literal::Duration;
use crate::model::{
    Described as _, Encryption, ImageRef, Loss, OptionCost, Settings as _, TargetFeature,
};
use crate::plan::{Ask, MemberAction, ProcedureKind, Workload, checked};
use crate::product::alertmanager::{Alertmanager, Receiver};
use crate::product::etcd::Etcd;
use crate::product::haproxy::HaProxy;
use crate::product::nats::Nats;
use crate::product::node_exporter::NodeExporter;
use crate::product::postgres::{Patroni, PatroniRef, Postgres as _};
use crate::product::prometheus::Prometheus;
use crate::product::redis::RedisCluster;
use crate::product::service::{Check, ProbeTool, RedisClient, Service, monitoring};
use crate::targets::holders;
use crate::targets::hosts::Hosts;

const APP: ImageRef = ImageRef::new("app");

fn web() -> Service {
    Service::new("web", APP).on(NODES)
}

/// A cluster of one service.
fn cluster_of(service: Service) -> Cluster {
    let mut cluster = cluster();
    cluster.add(service);
    cluster
}

/// The service's workload where production runs.
fn production_workload(cluster: &Cluster) -> Workload {
    let plan = plan(cluster, "hosts");
    let web = plan.workload(&checked("web"));
    web.expect("a service of this name").clone()
}

fn postgres(cluster: &mut Cluster) -> PatroniRef {
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("web"));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    pg
}

/// A gateway as the guide has it: it writes and reads PostgreSQL, Redis Cluster and NATS.
fn full_cluster() -> Cluster {
    let mut cluster = cluster().survives(Loss::of(1).hosts());
    for target in ["hosts", "local"] {
        cluster.omit(TargetFeature::Liveness, target);
    }
    let pg = postgres(&mut cluster);
    let redis = cluster.add(RedisCluster::new("redis").on(NODES));
    let nats = cluster.add(Nats::new("nats").on(NODES));
    cluster.add(
        web()
            .replicas(2)
            .port("http", 18100)
            .env("PORT", Own::port("http"))
            .env("PG_DSN", pg.primary().dsn("web"))
            .env("PG_REPLICA_DSN", pg.replica().dsn("web"))
            .env("REDIS_ADDRS", redis.addresses())
            .env("REDIS_PASSWORD", redis.password())
            .env("NATS_URL", nats.url())
            .env("NODE_TYPE", Own::first_else("master", "slave"))
            .secret("SESSION_SECRET", "session-secret")
            .speaks(RedisClient::Cluster)
            .pool(redis.addresses(), 20)
            .readiness(Check::http("/readyz"))
            .liveness(Check::http("/livez"))
            .probe_with(ProbeTool::Wget)
            .metrics("/metrics")
            .timeout("120s"),
    );
    cluster.connection_files(&Service::named("web"));
    cluster
}

#[test]
fn applications_find_what_instances_are_told() {
    let cluster = full_cluster();
    for (target, folder) in [("hosts", "hosts/node-2"), ("local", "local")] {
        let read = |extension| file(&cluster, &format!("{folder}/connections/web.{extension}"));
        insta::assert_snapshot!(format!("variables_{target}"), read("env"));
        insta::assert_snapshot!(format!("connections_{target}"), read("yml"));
    }
}

/// The names in the certificate of a member on hosts: all, and those that are required.
fn certificate_names(cluster: &Cluster, member: &str) -> [String; 2] {
    let plan = plan(cluster, "hosts");
    let mut all = holders(&Hosts, &plan).into_iter();
    let holder = all.find(|holder| holder.name.as_str() == member).unwrap();
    [holder.names, holder.required_names].map(|names| {
        let names = names.into_iter().filter(|name| name.starts_with("node-"));
        names.collect::<Vec<_>>().join(" ")
    })
}

#[test]
fn tls_connections_use_names_that_resolve_and_are_certified() {
    let cluster = full_cluster().encryption(Encryption::Required);
    let network = production_workload(&cluster).members[0].network.clone();
    let web = container(&cluster, "node-2", "web-3");
    let connections = file(&cluster, "hosts/node-2/connections/web.env");
    for (variable, member, host) in [
        ("PG_DSN", "pg-1", "node-2"),
        ("REDIS_ADDRS", "redis-1", "node-1"),
        ("NATS_URL", "nats-1", "node-3"),
    ] {
        let name = format!("{host}-{network}");
        let value = web["environment"][variable].as_str().unwrap();
        assert!(value.contains(&format!("{name}:")), "{value}");
        assert!(
            certificate_names(&cluster, member)[0].contains(&name),
            "{member}"
        );
        let addresses: Vec<&str> = (web["extra_hosts"].as_array().unwrap().iter())
            .filter_map(|entry| entry.as_str()?.strip_prefix(&format!("{name}:")))
            .collect();
        // The target refuses a repeated entry.
        assert_eq!(addresses.len(), 1, "{name}");
        let line = format!("# /etc/hosts: {} {name}\n", addresses[0]);
        assert_eq!(connections.matches(&line).count(), 1, "{connections}");
    }
    assert!(production_workload(&full_cluster()).host_names.is_empty());
}

#[test]
fn only_used_names_are_listed_and_required() {
    let with = |service: Service| {
        let mut cluster = cluster().encryption(Encryption::Required);
        let pg = postgres(&mut cluster);
        cluster.add(service.env("DSN", pg.primary().dsn("web").without_ca_file()));
        cluster
    };
    // With the names of other hosts, a new host would restart every instance.
    let named = with(web());
    assert_eq!(production_workload(&named).host_names.len(), 1);
    let [names, required] = certificate_names(&named, "pg-1");
    assert_eq!(names, required);

    let mut addressed = with(web().by_address());
    addressed.connection_files(&Service::named("web"));
    assert_eq!(
        certificate_names(&addressed, "pg-1"),
        [names, String::new()]
    );
    let connections = file(&addressed, "hosts/node-2/connections/web.env");
    assert!(!connections.contains("node-2"), "{connections}");
    assert!(connections.ends_with("?sslmode=verify-full\"\n"));
}

#[test]
fn instances_of_one_host_have_ports_of_their_own() {
    let members = production_workload(&full_cluster()).members;
    let places = members.iter().map(|member| {
        let port = member.port("http").expect("it has one");
        format!("{} on {}: {port}", member.name, member.host)
    });
    let expected = [
        "web-1 on node-1: 18100",
        "web-2 on node-1: 18101",
        "web-3 on node-2: 18100",
        "web-4 on node-2: 18101",
        "web-5 on node-3: 18100",
        "web-6 on node-3: 18101",
    ];
    assert_eq!(places.collect::<Vec<_>>(), expected);
}

#[test]
fn one_more_host_renames_no_instance() {
    let on = |hosts: usize| {
        let mut cluster = cluster_of_six();
        let hosts = SIX_NODES.into_iter().take(hosts);
        cluster.add(Service::new("web", APP).on(hosts).replicas(2));
        production_workload(&cluster).members
    };
    let (three, four) = (on(3), on(4));
    assert_eq!(four.len(), 8);
    for (a, b) in three.iter().zip(&four) {
        assert_eq!((&a.name, &a.host), (&b.name, &b.host));
    }
}

/// An instance may drain for as long as a request takes.
#[test]
fn another_timeout_is_another_container() {
    let grace = |timeout: &str| {
        production_workload(&cluster_of(web().timeout(timeout)))
            .stop
            .grace
    };
    assert_ne!(grace("60s"), grace("90s"));
    let mut options = Service::OPTIONS.iter();
    let timeout = options.find(|option| option.name == "timeout");
    assert_eq!(
        timeout.map(|option| option.cost),
        Some(OptionCost::Recreate)
    );
}

#[test]
fn another_secret_cannot_read_what_the_old_one_encrypted() {
    let said = |variable: &str, secret: &str| {
        let mut settings = web().secret(variable, secret).settings().into_iter();
        settings.find(|set| set.option == "secret").unwrap().value
    };
    let old = said("KEY", "crypto-secret");
    let cost = |new: &str| {
        let cost =
            web().change_costs(&crate::fixture::inventory())("secret", Some(&old), Some(new));
        cost.map(|cost| cost.cost)
    };
    assert_eq!(cost(&said("KEY", "crypto")), Some(OptionCost::DataDanger));
    assert_eq!(cost(&said("OTHER", "crypto-secret")), None);
}

#[test]
fn flows_follow_from_values() {
    let plan = plan(&full_cluster(), "hosts");
    let flows = plan.flows.iter().filter(|flow| flow.from.as_str() == "web");
    let reached = flows.map(|flow| (flow.to.as_str(), flow.port.as_ref()));
    let reached: Vec<(&str, &str)> = reached.collect();
    assert_eq!(
        reached,
        [
            ("haproxy", "read"),
            ("haproxy", "write"),
            ("nats", "client"),
            ("redis", "client"),
        ]
    );
}

#[test]
fn readiness_and_liveness_are_kept_apart() {
    let workload = production_workload(&full_cluster());
    let asked = |probe: Option<crate::plan::Probe>| probe.expect("it is asked").check;
    assert_eq!(asked(workload.readiness), Ask::Http("/readyz".into()));
    assert_eq!(asked(workload.liveness), Ask::Http("/livez".into()));

    let other = web()
        .port("http", 18100)
        .port("grpc", 18200)
        .readiness(Check::tcp().at("grpc"));
    let workload = production_workload(&cluster_of(other));
    let ready = workload.readiness.expect("it is asked");
    assert_eq!((ready.port.as_ref(), ready.check), ("grpc", Ask::Tcp));
    assert_eq!((workload.liveness, workload.health), (None, None));
}

#[test]
fn a_stop_waits_as_long_as_a_request_may_take() {
    let stop = production_workload(&full_cluster()).stop;
    assert_eq!(stop.needed, Duration::secs(120));
    assert_eq!(stop.grace, Duration::secs(125));
    assert_eq!(codes(&cluster_of(web().stop_grace("60s"))), ["error L0604"]);
    assert!(codes(&cluster_of(web().drain("60s").timeout("60s"))).is_empty());
    assert_eq!(codes(&cluster_of(web().drain("59s"))), ["warning L1216"]);
}

#[test]
fn one_instance_survives_nothing() {
    let claims = |service: Service| {
        let mut cluster = cluster().survives(Loss::of(1).hosts());
        cluster.add(service);
        codes(&cluster)
    };
    assert!(claims(web()).is_empty());
    assert_eq!(claims(web().singleton()), ["error L0204"]);
    let workload = production_workload(&cluster_of(web().singleton()));
    assert_eq!(workload.members.len(), 1);
    assert_eq!(workload.members[0].host.as_str(), "node-1");
}

/// Who is called at night is told whether somebody else serves.
#[test]
fn the_book_names_no_other_instance_beside_the_only_one() {
    let said = |service: Service| {
        let cluster = cluster_of(service.port("http", 18100).metrics("/metrics"));
        runbook_text(&cluster)
    };
    for others in [
        "the remaining instances take all the load",
        "Instances are drained and replaced in turn",
    ] {
        assert!(said(web()).contains(others), "{others}");
        assert!(!said(web().singleton()).contains(others), "{others}");
    }
    assert!(said(web().singleton()).contains("The service is unavailable meanwhile"));
    let told = |instances| {
        let rules = monitoring::rules(&checked("web"), instances);
        rules.alerts[0].action.contains("The other instances")
    };
    assert_eq!((told(1), told(2)), (false, true));
}

#[test]
fn an_image_of_root_runs_as_another_user() {
    assert_eq!(production_workload(&cluster_of(web())).user, None);
    let user = production_workload(&cluster_of(web().user(1000))).user;
    assert_eq!(user.as_deref(), Some("1000:1000"));
}

#[test]
fn two_services_share_no_port_of_a_host() {
    let web = web().replicas(2).port("http", 18100);
    let mut both = cluster_of(web.env("PORT", Own::port("http")));
    let other = Service::new("other", APP).on([NODES[2]]);
    both.add(other.port("http", 18101));
    assert_eq!(codes(&both), ["error L0301"]);
}

#[test]
fn pools_fill_what_a_server_takes_and_no_more() {
    let open = |connections: u32| {
        let mut cluster = cluster();
        let pg = postgres(&mut cluster);
        let web = web().env("PG_DSN", pg.primary().dsn("web"));
        cluster.add(web.pool(pg.primary(), connections));
        codes(&cluster)
    };
    assert_eq!(open(0), ["warning L1217"]);
    // Each HAProxy admits 40.
    assert!(open(40).is_empty());
    assert_eq!(open(41), ["warning L1217"]);
    // 200 of PostgreSQL, 18 of which are for others.
    assert_eq!(open(60), ["warning L1217"]);
    assert_eq!(open(61), ["error L1217", "warning L1217"]);
}

#[test]
fn pools_of_a_cluster_leave_room_for_its_members_and_operators() {
    let open = |connections: u32| {
        let mut cluster = cluster();
        let redis = cluster.add(RedisCluster::new("redis").on(NODES));
        cluster.add(web().on([NODES[0]]).pool(redis.addresses(), connections));
        codes(&cluster)
    };
    // 10,000 without 32 for others and two for each of five other members.
    assert!(open(9_958).is_empty());
    assert_eq!(open(9_959), ["error L1217"]);
}

#[test]
fn a_literal_secret_is_seen_and_a_setting_is_not() {
    let set = |name: &'static str, value: &str| codes(&cluster_of(web().env(name, value)));
    for (name, value) in [
        ("REDIS_URL", "redis://:hunter2@cache:6379/0"),
        ("NATS_URL", "nats://a:4222,nats://app:hunter2@b:4222"),
    ] {
        assert_eq!(set(name, value), ["error L1213"], "{name}={value}");
    }
    for (name, value) in [
        ("REDIS_URL", "redis://cache:6379/0"),
        ("NATS_URL", "nats://a:4222,nats://b:4222"),
        ("MAX_TOKEN", "4096"),
        ("USE_TOKEN", "true"),
        ("TLS_KEY", "/run/tls/key.pem"),
        ("CALLBACK", "https://example.com/a:b@c"),
        ("PASSWORD_HINT", "the usual"),
    ] {
        assert!(set(name, value).is_empty(), "{name}={value}");
    }
}

/// The finding underlines the call, and its text says where such a value belongs.
#[test]
fn a_variable_that_cannot_be_one_is_told_what_to_write() {
    let told = |service: Service| {
        let elsewhere = service.meta.blame(service.meta.on.as_ref());
        let report = check(&cluster_of(service)).expect_err("it is refused");
        let finding = report.iter().next().expect("a finding");
        let label = &finding.labels[0];
        assert_ne!(label.origin.line, elsewhere.line, "{label:?}");
        label.text.clone()
    };
    let lines = told(web().env("WORKER_CONFIG", "threads: 4\r\nqueue: jobs"));
    assert!(lines.contains("carriage return"), "{lines}");
    let private = told(web().env("A", "\u{f0001}"));
    assert!(private.contains("private use area"), "{private}");
    let name = told(web().env("MY KEY", "x"));
    assert!(name.contains("write letters"), "{name}");
}

/// A log keeps what it prints.
#[test]
fn no_finding_repeats_a_secret() {
    let key = "-----BEGIN PRIVATE KEY-----\nhunter2\n-----END PRIVATE KEY-----\n";
    let told = |cluster: Cluster, help: &str| {
        let report = check(&cluster).map_or_else(|report| report, |checked| checked.warnings);
        let display = format!("{report:?}");
        assert!(
            !report.is_empty() && !display.contains("hunter2"),
            "{display}"
        );
        assert!(display.contains(help), "{display}");
    };
    let declared = "cluster.secret(\\\"jwt-key\\\")";
    told(cluster_of(web().env("JWT_KEY", key)), declared);
    told(
        cluster_of(web().env("JWT", "user\rhunter2")),
        "control character",
    );
    told(cluster_of(web().file("/etc/web/key.pem", key)), "web-key");
    let one_line = key.replace('\n', "|");
    told(
        cluster_of(web().env("SIGNER", one_line)),
        "this is a private key",
    );
    // Other setters that are given a password, and a value in place of a name.
    told(
        cluster_of(web().reaches("app:hunter2@example.com", 443)),
        "this text is not",
    );
    told(
        cluster_of(web().secret("SESSION", "hunter2!")),
        "this text is not",
    );
    let mut alerts = cluster();
    let chat = Receiver::webhook("chat", "https://app:hunter2@example.com/");
    alerts.add(Alertmanager::new("alertmanager").on(NODES).receiver(chat));
    told(alerts, "it contains a user name");
}

#[test]
fn what_a_type_refuses_is_a_finding() {
    let serving = || web().port("http", 18100).metrics("/metrics");
    let series = |lines| serving().series("web 1", lines);
    for refused in [
        web().env("PG=DSN", "x"),
        web().port("HTTP", 80),
        web().port("http", 0),
        web().secret("A", "Not A Name"),
        serving().readiness(Check::http("readyz")),
        serving().readiness(Check::http("/a b")),
        series("a_total counter"),
        series("a_total\tnumber\t"),
        series("b\tgauge\t\na\tgauge\t"),
    ] {
        let display = format!("{refused:?}");
        assert_eq!(codes(&cluster_of(refused)), ["error L0102"], "{display}");
    }
    assert!(codes(&cluster_of(series("a_total\tcounter\tcode\nb\tgauge\t"))).is_empty());
}

#[test]
fn its_own_secrets_belong_to_it() {
    let plan = plan(&full_cluster(), "local");
    let mut secrets = plan.secrets.iter();
    let own = secrets.find(|secret| secret.owner.as_str() == "web");
    assert_eq!(own.expect("one").name.as_str(), "web-session-secret");
}

#[test]
fn the_alert_about_a_missing_job_is_called_after_it() {
    let alerts = monitoring::rules(&checked("new-api"), 3).alerts;
    let names: Vec<&str> = alerts.iter().map(|alert| alert.name.as_ref()).collect();
    assert_eq!(names, ["ServiceInstanceDown", "NewApiJobAbsent"]);
}

#[test]
fn the_book_asks_an_instance_what_the_engine_asks_it() {
    for (target, address) in [("hosts", "10.0.1.11"), ("local", "web-1")] {
        let plan = plan(&full_cluster(), target);
        let [check, ..] = plan.operations[&checked("web")].as_slice() else {
            panic!("it has procedures");
        };
        let url = format!("http://{address}:18100/readyz");
        let args = ["wget", "-q", "-T", "4", "-O", "/dev/null", &url].map(str::to_owned);
        let asked = MemberAction::Run(args.to_vec());
        assert_eq!(check.steps[0].actions, [(checked("web-1"), asked)]);
    }
}

#[test]
fn people_are_told_of_a_task_that_failed_or_is_late() {
    let mut cluster = cluster();
    cluster.add(Prometheus::new("prometheus").on([NODES[0]]));
    cluster.add(NodeExporter::new("node-exporter").on(NODES));
    let report = Service::new("report", APP).on([NODES[1]]);
    cluster.add(report.schedule("03:00 Asia/Shanghai").timeout("2h"));
    let rules = "hosts/node-1/config/prometheus-1/prometheus-rules/report.yml";
    insta::assert_snapshot!("task_alerts", file(&cluster, rules));
}

/// Four instances of an image that always listens on port 8000, and who asks them.
fn fixed_port_cluster(change: impl FnOnce(Service) -> Service) -> Cluster {
    let mut cluster = cluster();
    let api = Service::new("api", APP).on([NODES[0], NODES[1]]);
    let api = cluster.add(change(api.replicas(2).port("http", 18000)));
    cluster.add(web().on([NODES[0], NODES[1]]).env("API", api.url()));
    cluster
}

#[test]
fn a_program_chooses_its_port_or_is_told() {
    let fixed = |api: Service| api.fixed_port("http", 8000);
    assert!(codes(&fixed_port_cluster(fixed)).is_empty());
    assert_eq!(codes(&fixed_port_cluster(|api| api)), ["error L1215"]);
    let told = |api: Service| api.env("PORT", Own::port("http"));
    assert_eq!(
        codes(&fixed_port_cluster(|api| told(fixed(api)))),
        ["error L1215"]
    );
    let mistyped = |api: Service| told(api).fixed_port("htp", 8000);
    assert_eq!(codes(&fixed_port_cluster(mistyped)), ["error L1214"]);
}

#[test]
fn every_instance_is_set_up_before_users_come() {
    let plan = plan(&cluster_of(web().setup(["shop", "create-owner"])), "hosts");
    let [_, setup, ..] = plan.operations[&checked("web")].as_slice() else {
        panic!("it has procedures");
    };
    assert_eq!(setup.kind, ProcedureKind::Check);
    let acts = setup.steps[0].actions.iter();
    let told: Vec<(&str, &MemberAction)> =
        acts.map(|(member, act)| (member.as_str(), act)).collect();
    let run = &MemberAction::Run(["shop", "create-owner"].map(str::to_owned).to_vec());
    assert_eq!(told, [("web-1", run), ("web-2", run), ("web-3", run)]);
}

#[test]
fn what_no_instance_can_start_with_is_refused() {
    let many = codes(&cluster_of(web().replicas(u32::MAX)));
    assert!(many.contains(&"error L1215".to_owned()), "{many:?}");
    assert_eq!(codes(&cluster_of(web().writes("/usr"))), ["error L1219"]);
    assert!(codes(&cluster_of(web().writes("/run"))).is_empty());
    assert_eq!(codes(&cluster_of(web().setup([""; 0]))), ["error L0102"]);
}
