//! Alerts and dashboard of a Redis Cluster. One exporter on each host queries every member on that host, replicas
//! included.

use crate::component::monitoring::{Alert, Dashboard, Panel, RuleGroup, Severity, Unit};
use crate::literal::{Duration, Name};
use crate::product::redis::common::server::{self, SERVER_LABELS};

/// Alerts of a cluster with this number of members.
pub(super) fn rules(name: &Name, members: usize) -> RuleGroup {
    let known = format!("redis_cluster_known_nodes{{$job}} < {members}");
    let (fewer, all) = (
        format!("{}x60", members.saturating_sub(1)),
        format!("{members}x60"),
    );
    let role = |instance, host, role| {
        format!(
            "redis_instance_info{{$job,instance=\"{instance}\",host=\"{host}\",role=\"{role}\"}}"
        )
    };
    let (first, second) = (role("a", "h", "master"), role("b", "h", "master"));
    let (follows, elsewhere) = (role("b", "h", "slave"), role("c", "i", "master"));
    let of_host = [("job", "$name"), ("host", "h")];
    let of_servers = server::rules(
        name,
        "Redis {{ $labels.instance }} is down",
        "If it was a master, a replica has been promoted. Check its log{{ with $labels.host }} on {{ . }}{{ end }}; when it restarts, it replicates the \
         new master, and then fails back automatically.",
    );
    of_servers
        .procedures(&[("RedisDown", "master-fails"), ("RedisClusterDown", "shard-lost"), ("RedisClusterSlotsLost", "shard-lost"), ("RedisClusterNodesMissing", "volume-lost"), ("RedisReplicaLinkDown", "replica-fails"), ("RedisMasterWithoutReplica", "replica-fails"), ("RedisMastersColocated", "fail-back")])
        .alert(
            Alert::new(
                "RedisClusterDown",
                Severity::Critical,
                Duration::minutes(1),
                "redis_cluster_state{$job} == 0",
            )
            .says(
                "the Redis Cluster is down, according to {{ $labels.instance }}",
                "A shard has no master, or this member sees no majority of masters. `cargo xtask status` names the members that are down.",
            )
            .fires(&[("redis_cluster_state{$job,instance=\"a\"}", "0x60")], SERVER_LABELS)
            .silent(&[("redis_cluster_state{$job,instance=\"a\"}", "1x60")]),
        )
        .alert(
            Alert::new(
                "RedisClusterSlotsLost",
                Severity::Critical,
                Duration::minutes(1),
                "redis_cluster_slots_ok{$job} < 16384",
            )
            .says(
                "some Redis Cluster slots have no master, according to {{ $labels.instance }}",
                "Commands on their keys fail. `cargo xtask status` names the members that are down; start them.",
            )
            .fires(&[("redis_cluster_slots_ok{$job,instance=\"a\"}", "10922x60")], SERVER_LABELS)
            .silent(&[("redis_cluster_slots_ok{$job,instance=\"a\"}", "16384x60")]),
        )
        .alert(
            Alert::new("RedisClusterNodesMissing", Severity::Warning, Duration::minutes(5), known)
                .says(
                    "Redis {{ $labels.instance }} does not know all members of its cluster",
                    "A member was removed, or has never joined. Rerun the task that forms the cluster to add it.",
                )
                .fires(&[("redis_cluster_known_nodes{$job,instance=\"a\"}", &fewer)], SERVER_LABELS)
                .silent(&[("redis_cluster_known_nodes{$job,instance=\"a\"}", &all)]),
        )
        .alert(server::link_down_alert())
        .alert(
            Alert::new(
                "RedisMastersColocated",
                Severity::Warning,
                Duration::minutes(10),
                // Without a `host` label it is unknown which masters share a host.
                "count by (job, host) (redis_instance_info{$job,host!=\"\",role=\"master\"}) > 1",
            )
            .says(
                "host {{ $labels.host }} runs more than one Redis master",
                "All keys are served, but a failure of this host would take down several masters at once. Without a \
                 majority of masters there is no failover. Start the members that are down; they fail back automatically.",
            )
            .fires(&[(&first, "1x60"), (&second, "1x60")], &of_host)
            .silent(&[(&first, "1x60"), (&follows, "1x60"), (&elsewhere, "1x60")]),
        )
        .alert(server::no_replica_alert())
}

pub(super) fn dashboard(name: &Name) -> Dashboard {
    Dashboard::new(name.as_str()).over(
        name,
        [
            Panel::last(
                "Members",
                Unit::UpDown,
                &[("redis_up{$job}", "{{instance}}")],
            ),
            Panel::last(
                "Masters by host",
                Unit::Number,
                &[(
                    "count by (host) (redis_instance_info{$job,role=\"master\"})",
                    "{{host}}",
                )],
            ),
            Panel::lines(
                "Slots served",
                Unit::Number,
                &[("min by (job) (redis_cluster_slots_ok{$job})", "slots")],
            ),
        ]
        .into_iter()
        .chain(server::panels()),
    )
}
