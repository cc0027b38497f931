use lurus_spec::targets::compose::ObservedContainer;

use super::*;
use crate::observe::reply::Replies;

const NODE_1: &str = r#"==> certificates 0
61 lurus-cn
==> disks 0
41 60000000 /
100 12 /var/lib/docker
==> firing.prometheus-1 0
{"data":{"alerts":[{"state":"firing","labels":{"alertname":"HostDown","severity":"critical","host":"node-3"},"annotations":{"summary":"host node-3 is down"}},{"state":"firing","labels":{"alertname":"PatroniDown","severity":"critical","host":"node-3"}},{"state":"pending","labels":{"alertname":"Soon"}},{"state":"firing","labels":{"alertname":"Heartbeat","severity":"info"}}]}}
==> health.haproxy-1 124

==> health.nats-1 1
Error response from daemon: it is not running
==> link.node-2 1

==> probes 0
virtual_ip_held{address="10.0.1.100"} 1
# failed: pg: a write through haproxy fails: timeout expired
==> readiness 0
service_ready{service="gateway",member="gateway-1"} 0
==> summary.pg-1 0
primary; lag: pg-2 0 bytes
"#;

/// A cluster in which these members run.
fn running(plan: &Plan, runs: impl Fn(&str) -> bool) -> Observed {
    let mut observed = Observed::default();
    for (_, member) in plan.members().filter(|(_, one)| runs(one.name.as_str())) {
        let line = format!(
            "1\t{}\trunning\tUp\tregistry:5000/a:1.2.0@sha256:ab\td\tf",
            member.name
        );
        let facts = observed.hosts.entry(member.host.to_string()).or_default();
        facts.containers.extend(ObservedContainer::parse(&line));
    }
    observed
}

#[test]
fn the_hosts_that_stand_in_for_a_member_must_not_fail() {
    let plan = &crate::fixture::minimal().plans["hosts"];
    let risks = |down: &[&str]| {
        HealthReport::of(plan, &running(plan, |member| !down.contains(&member))).risks()
    };
    assert_eq!([risks(&[]), risks(&["etcd-1", "etcd-2"])].concat(), [""; 0]);
    let voters = risks(&["etcd-2"]);
    assert_eq!(voters.len(), 2, "{voters:?}");
    assert!(voters[1].starts_with("node-3 must not fail now: etcd needs a majority"));
    let replica = risks(&["redis-1"]);
    assert!(
        matches!(&replica[..], [only] if only.ends_with("redis needs a node of shard 1")),
        "{replica:?}"
    );
}

#[test]
fn causes_come_before_effects_and_silence_is_no_answer() {
    let compiled = crate::fixture::minimal();
    let plan = &compiled.plans["hosts"];
    let answer = NODE_1.replace("10.0.1.100", &plan.floating_ips[0].ip.to_string());
    let mut observed = running(plan, |name| {
        ["haproxy-1", "pg-1", "gateway-1", "etcd-2"].contains(&name)
    });
    observed.hosts.get_mut("node-1").unwrap().replies = Replies::read(&answer);
    observed
        .unreachable
        .insert("node-2".to_owned(), "no answer".to_owned());
    let health_report = HealthReport::of(plan, &observed);
    let causes = health_report
        .causes(&[])
        .into_iter()
        .map(|one| format!("{}: {}", one.kind, one.message));
    assert_eq!(
        Vec::from_iter(causes),
        [
            "not ready: node-2 cannot be reached from node-1",
            "not ready: the disk /var/lib/docker on node-1 is full",
            "not ready: gateway-1 on node-1: fails its readiness check",
            "not ready: pg: a write through haproxy fails on node-1: timeout expired",
            "unknown: haproxy-1 on node-1: does not answer its checks",
            "unknown: node-2 cannot run its checks: no answer",
        ]
    );
    assert_eq!(
        health_report.alerts(),
        ["HostDown (critical): host node-3 is down"]
    );
    let table = table::text(&health_report);
    for row in [
        "pg-1: primary; lag: pg-2 0 bytes",
        "1.2.0, 0 of ",
        "no primary answers",
        "0 of 3 up, 2 unknown",
        "100 on node-1",
        "100 % used",
        "lurus-cn: 61 days left",
    ] {
        assert!(table.contains(row), "{row}\n{table}");
    }
}

#[test]
fn a_store_that_is_down_keeps_its_row() {
    let compiled = crate::fixture::minimal();
    let plan = &compiled.plans["hosts"];
    let table = table::text(&HealthReport::of(
        plan,
        &running(plan, |name| name == "haproxy-3"),
    ));
    for store in ["clickhouse", "consul", "etcd", "nats", "pg", "redis"] {
        let row = table
            .lines()
            .find(|row| row.starts_with(&format!("  {store} ")));
        assert!(
            row.is_some_and(|row| row.contains(" 0 of ")),
            "{store}\n{table}"
        );
    }
}

#[test]
fn checks_that_time_out_are_no_outage() {
    let plan = &crate::fixture::template::TEMPLATE.compiled[0].plans["hosts"];
    let mut observed = running(plan, |_| true);
    for (number, facts) in (1..).zip(observed.hosts.values_mut()) {
        facts.replies = Replies::read(&format!(
            "==> health.etcd-{number} 1\ncontext deadline exceeded\n==> health.pg-{number} 124\n\n\
             ==> link.node-1 124\n\n==> readiness 124\n\n==> summary.pg-{number} 137\n\n"
        ));
    }
    let health_report = HealthReport::of(plan, &observed);
    let causes = health_report.causes(&[]);
    assert_eq!(
        Vec::from_iter(causes.iter().map(|one| one.kind)),
        [Kind::Unknown; 3]
    );
    assert!(causes[0].message.starts_with("node-1 may be overloaded"));
    let table = table::text(&health_report);
    for group in ["etcd", "pg", "web"] {
        let mut rows = table.lines();
        let row = rows.find(|row| row.starts_with(&format!("  {group} ")));
        assert!(
            row.unwrap().ends_with("unknown: no member answers"),
            "{table}"
        );
    }
}
