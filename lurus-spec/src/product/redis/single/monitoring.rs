//! Redis alerts and dashboard. The alert text says whether there is a failover.

use crate::component::monitoring::{Alert, Dashboard, Panel, RuleGroup, Severity, Unit};
use crate::literal::{Duration, Name};
use crate::product::redis::common::server;

pub(super) fn rules(name: &Name, replicas: bool, is_probed: bool) -> RuleGroup {
    let group = server_rules(name, replicas);
    if !is_probed {
        return group;
    }
    let action = "Applications cannot connect or write. `cargo xtask status` prints the error that they get.";
    group.procedures(&[("RedisWritesFail", "refused")]).alert(
        crate::product::common::probes::probe_failure_alert("RedisWritesFail", action),
    )
}

fn no_master_alert() -> Alert {
    let (up, master) = (
        "up{$job,instance=\"a\"}",
        "redis_instance_info{$job,instance=\"a\",role=\"master\"}",
    );
    // A replica with a link has a master, also if this Prometheus cannot reach it.
    let expression = "count by (job) (up{$job}) unless count by (job) (redis_instance_info{$job,role=\"master\"}) \
                      unless max by (job) (redis_master_link_up{$job}) == 1";
    Alert::new(
        "RedisNoMaster",
        Severity::Critical,
        Duration::minutes(1),
        expression,
    )
    .says(
        "Redis {{ $labels.job }} has no master",
        "All commands fail. Sentinel promotes a replica only while most members reach each other.",
    )
    .fires(&[(up, "1x60")], &[("job", "$name")])
    .silent(&[(up, "1x60"), (master, "1x60")])
}

fn server_rules(name: &Name, replicas: bool) -> RuleGroup {
    if replicas {
        return server::rules(
            name,
            "Redis {{ $labels.instance }} is down",
            "If it was the master, a replica has been promoted. Check its log{{ with $labels.host }} on {{ . }}{{ end }}; when it restarts, it \
             replicates the new master.",
        )
        .procedures(&[("RedisDown", "master-fails"), ("RedisReplicaLinkDown", "replica-fails"), ("RedisMasterWithoutReplica", "replica-fails"), ("RedisNoMaster", "master-fails")])
        .alert(no_master_alert())
        .alert(server::link_down_alert())
        .alert(server::no_replica_alert());
    }
    server::rules(
        name,
        "Redis {{ $labels.instance }} is down, and there is no failover",
        "Services that depend on it are unavailable. It restarts automatically if its process exits; check its log{{ with \
         $labels.host }} on {{ . }}{{ end }}. After a start it first loads its append-only file, which takes a while.",
    )
    .procedures(&[("RedisDown", "server-lost")])
}

pub(super) fn dashboard(name: &Name) -> Dashboard {
    let answers = Panel::last("Up", Unit::UpDown, &[("redis_up{$job}", "{{instance}}")]);
    Dashboard::new(name.as_str()).over(name, [answers].into_iter().chain(server::panels()))
}
