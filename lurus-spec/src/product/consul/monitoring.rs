//! Metrics, alerts and dashboard of Consul.

use crate::component::Group;
use crate::component::monitoring::{Alert, Dashboard, Metrics, Panel, RuleGroup, Severity, Unit};
use crate::literal::{Duration, Name};

/// Every agent has its own metrics.
pub(super) fn metrics(groups: &[Group], port: &'static str) -> Vec<Metrics> {
    let group_metrics = |group: &Group| Metrics {
        path: "/v1/agent/metrics",
        parameters: vec![("format", "prometheus".to_owned())],
        ..Metrics::new(
            &group.name,
            &group.name,
            port,
            "consul 1.23",
            include_str!("metrics.tsv"),
        )
    };
    groups.iter().map(group_metrics).collect()
}

/// The labels of an alert about one agent.
const AGENT_LABELS: &[(&str, &str)] = &[("job", "$name"), ("instance", "a")];

/// The alert for an agent that does not answer. `action` says what to do.
fn agent_down_alert(name: &'static str, severity: Severity, action: &str) -> Alert {
    Alert::new(name, severity, Duration::minutes(2), "up{$job} == 0")
        .says("Consul {{ $labels.instance }} is down", action)
        .fires(&[("up{$job,instance=\"a\"}", "0x60")], AGENT_LABELS)
        .silent(&[("up{$job,instance=\"a\"}", "1x60")])
}

pub(super) fn server_rules(job: &Name) -> RuleGroup {
    let healthy = "consul_autopilot_healthy{$job,instance=\"a\"}";
    let candidate = "consul_raft_state_candidate{$job,instance=\"a\"}";
    let last_contact = "consul_raft_leader_lastContact{$job,instance=\"a\",quantile=\"0.9\"}";
    RuleGroup::of(job).procedures(&[("ConsulLeaderChanges", "slow"), ("ConsulLeaderContactSlow", "slow"), ("ConsulServerDown", "server-lost"), ("ConsulUnhealthy", "server-lost")])
        .record(
            "job:consul_rpc_request:rate5m",
            "sum by (job) (rate(consul_rpc_request{$job}[5m]))",
        )
        .alert(agent_down_alert(
            "ConsulServerDown",
            Severity::Critical,
            "The catalogue still works while the servers have quorum. Instances on this server's host are missing \
             from the catalogue until it is back. Check its log and its host.",
        ))
        .alert(
            Alert::new(
                "ConsulUnhealthy",
                Severity::Critical,
                Duration::minutes(1),
                "min by (job) (consul_autopilot_healthy{$job}) == 0",
            )
            .says(
                "a Consul server is missing or lagging",
                "`consul operator raft list-peers` shows which server is missing. Without quorum, the catalogue \
                 cannot be updated.",
            )
            .fires(&[(healthy, "0x60")], &[("job", "$name")])
            .silent(&[(healthy, "1x60")]),
        )
        .alert(
            Alert::new(
                "ConsulLeaderChanges",
                Severity::Warning,
                Duration::minutes(0),
                "increase(consul_raft_state_candidate{$job}[10m]) > 2",
            )
            .says(
                "Consul has frequent leader elections",
                "The leader's heartbeats arrive too late: check the servers' CPU, disk and network.",
            )
            .fires(&[(candidate, "0+2x60")], AGENT_LABELS)
            .silent(&[(candidate, "1x60")]),
        )
        .alert(
            Alert::new(
                "ConsulLeaderContactSlow",
                Severity::Warning,
                Duration::minutes(5),
                "consul_raft_leader_lastContact{$job,quantile=\"0.9\"} > 200",
            )
            .says(
                "the Consul leader is slow to reach its followers",
                "Above 200 ms an election is likely: check the servers' CPU, disk and network.",
            )
            .fires(
                &[(last_contact, "450x60")],
                &[AGENT_LABELS, &[("quantile", "0.9")]].concat(),
            )
            .silent(&[(last_contact, "40x60")]),
        )
}

pub(super) fn agent_rules(job: &Name) -> RuleGroup {
    RuleGroup::of(job).procedures(&[("ConsulAgentDown", "agent-down")]).alert(agent_down_alert(
        "ConsulAgentDown",
        Severity::Warning,
        "Instances on its host are missing from the catalogue while it is down. Check its log and its host.",
    ))
}

pub(super) fn dashboard(job: &Name) -> Dashboard {
    let lines = |title, unit, query| Panel::lines(title, unit, &[(query, "{{instance}}")]);
    Dashboard::new(job.as_str()).over(
        job,
        [
            Panel::last(
                "All servers are healthy",
                Unit::UpDown,
                &[("min(consul_autopilot_healthy{$job})", "servers")],
            ),
            Panel::last(
                "Failure tolerance",
                Unit::Number,
                &[("min(consul_autopilot_failure_tolerance{$job})", "servers")],
            ),
            lines(
                "Elections",
                Unit::PerSecond,
                "rate(consul_raft_state_candidate{$job}[5m])",
            ),
            lines(
                "Raft commit latency (p90)",
                Unit::Seconds,
                "consul_raft_commitTime{$job,quantile=\"0.9\"} / 1000",
            ),
            lines(
                "RPC requests",
                Unit::PerSecond,
                "rate(consul_rpc_request{$job}[5m])",
            ),
            lines("Memory", Unit::Bytes, "consul_runtime_alloc_bytes{$job}"),
        ],
    )
}
