//! Which alerts are not sent while the alert about their cause fires.

use crate::yaml::{Node, map, seq};

/// Causes that explain every other alert with the same `host`. The first also explains the second.
const HOST_CAUSES: [(&str, &str); 2] = [
    ("HostDown", "HostDown"),
    ("HostDiskExhausted", "HostDown|HostDiskExhausted"),
];

/// Causes, and what follows from them elsewhere. That a store has no primary or no quorum is always sent.
const REMOTE_EFFECTS: [(&str, &str); 11] = [
    (
        "HostDown",
        "AlertmanagerClusterSplit|ConsulUnhealthy|NatsRoutesMissing|RedisClusterNodesMissing|RedisMasterWithoutReplica|RedisMastersColocated|\
         RedisReplicaLinkDown|EtcdQuorumAtRisk|NatsSlowConsumers|PrometheusNotificationsDropped",
    ),
    (
        "PatroniNoLeader",
        "HAProxyNoPrimary|PostgresWritesFail|PgBouncerMaxWait",
    ),
    ("RedisNoMaster", "RedisWritesFail|RedisReplicaLinkDown"),
    ("PostgresNoPrimary", "PostgresWritesFail"),
    ("RedisClusterDown|RedisClusterSlotsLost", "RedisWritesFail"),
    ("NatsJetStreamNoMetaLeader", "NatsJetStreamRequestsFail"),
    (
        "ClickHouseDown|ClickHouseInsertsRejected",
        "ClickHouseInsertsFail",
    ),
    ("PrometheusDown", "FederationSourceDown"),
    ("EtcdMemberDown", "EtcdQuorumAtRisk"),
    ("NatsServerDown|NatsUnhealthy", "NatsRoutesMissing"),
    ("ServiceUnavailable|VipUnassigned", "EdgeRequestsFail"),
];

pub(super) fn rules() -> Node {
    let name_matcher = |operator: &str, names: &str| format!("alertname{operator}\"{names}\"");
    let rule = |source: &[&str], target: &str, equal: &[&str]| {
        map([
            ("source_matchers", seq(source.iter().copied())),
            ("target_matchers", seq([target])),
            ("equal", seq(["cluster"].iter().chain(equal).copied())),
        ])
    };
    let mut rules = vec![
        rule(
            &[r#"severity="critical""#, r#"instance!="""#],
            r#"severity=~"warning|info""#,
            &["job", "instance"],
        ),
        rule(
            &[&name_matcher("=", "ServiceUnavailable")],
            &name_matcher("=", "ServiceInstanceNotReady"),
            &["service"],
        ),
        rule(
            &[&name_matcher("=~", "HAProxyDown|PgBouncerDown")],
            &name_matcher("=", "ServiceInstanceNotReady"),
            &["host"],
        ),
    ];
    rules.extend(HOST_CAUSES.map(|(cause, except)| {
        rule(
            &[&name_matcher("=", cause), r#"host!="""#],
            &name_matcher("!~", except),
            &["host"],
        )
    }));
    rules.extend(REMOTE_EFFECTS.map(|(cause, effects)| {
        rule(
            &[&name_matcher("=~", cause)],
            &name_matcher("=~", effects),
            &[],
        )
    }));
    seq(rules)
}
