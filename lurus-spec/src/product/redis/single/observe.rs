//! Redis alerts and dashboard. The alert text says whether there is a failover.

use crate::component::observe::{Dashboard, Panel, RuleGroup, Unit};
use crate::literal::Name;
use crate::product::redis::common::server;

pub(super) fn rules(name: &Name, replicas: bool) -> RuleGroup {
    if replicas {
        return server::rules(
            name,
            "Redis {{ $labels.instance }} is down",
            "If it was the master, a replica has been promoted. Check its log{{ with $labels.host }} on {{ . }}{{ end }}; when it restarts, it \
             replicates the new master.",
        )
        .alert(server::link_down())
        .alert(server::without_replica());
    }
    server::rules(
        name,
        "Redis {{ $labels.instance }} is down, and there is no failover",
        "Services that depend on it are unavailable. It restarts automatically if its process exits; check its log{{ with \
         $labels.host }} on {{ . }}{{ end }}. After a start it first loads its append-only file, which takes a while.",
    )
}

pub(super) fn dashboard(name: &Name) -> Dashboard {
    let answers = Panel::last("Up", Unit::UpDown, &[("redis_up{$job}", "{{instance}}")]);
    Dashboard::new(name.as_str()).over(name, [answers].into_iter().chain(server::panels()))
}
