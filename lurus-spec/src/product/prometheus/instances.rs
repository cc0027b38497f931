//! The instances of applications on a platform that checks their readiness itself, and lists the ready ones in DNS.

use crate::component::Lowering;
use crate::component::monitoring::{Alert, RuleGroup, Severity};
use crate::literal::{Duration, Name};
use crate::yaml::{Node, map, seq};

/// The `dns_sd_configs` for all addresses of a name.
pub(super) fn dns_sd_configs(name: &str, port: u16) -> Node {
    seq([map([("names", seq([name]))])
        .with("type", "A")
        .with("port", Node::Int(port.into()))
        .with("refresh_interval", "10s")])
}

/// A job for each application that scrapes nothing: the server only counts the targets that it discovers.
pub(super) fn jobs(lowering: &Lowering<'_>) -> Vec<Node> {
    let jobs = lowering.declarations().filter_map(|(service, _)| {
        let ready = lowering.ready_instances_name(service)?;
        let job = map([("job_name", format!("{service}.ready"))])
            .with("dns_sd_configs", dns_sd_configs(&ready, 1))
            .with("relabel_configs", seq([map([("action", "drop")])]));
        Some(job)
    });
    jobs.collect()
}

/// The alerts about that count. On hosts, those of the same names read what a timer has found.
pub(super) fn rules(service: &Name, lowering: &Lowering<'_>) -> Option<RuleGroup> {
    lowering.ready_instances_name(service)?;
    let wanted = lowering.members(service).len();
    let series = format!(r#"prometheus_sd_discovered_targets{{config="{service}.ready"}}"#);
    let ready = format!(r#"label_replace(max({series}), "service", "{service}", "", "")"#);
    let alert = |name: &'static str, severity, minutes, min: usize| {
        Alert::new(
            name,
            severity,
            Duration::minutes(minutes),
            format!("{ready} < {min}"),
        )
        .fires(&[(&series, "0x60")], &[("service", service.as_str())])
        .silent(&[(&series, &format!("{min}x60"))])
    };
    let unavailable = alert("ServiceUnavailable", Severity::Critical, 2, 1).says(
        "no instance of {{ $labels.service }} passes its readiness check",
        "Read the log of an instance. If the alerts of a store fire too, start with those.",
    );
    let degraded = alert("ServiceInstanceNotReady", Severity::Warning, 3, wanted).says(
        "an instance of {{ $labels.service }} is not ready",
        "The other instances get its requests. `cargo xtask status` says which one it is, and why.",
    );
    let group = RuleGroup::of(service).procedures(&[("Service*", "instance-lost")]);
    Some(group.alert(unavailable).alert(degraded))
}
