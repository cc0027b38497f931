//! What the probes of several products share.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use crate::component::Lowering;
use crate::component::monitoring::{Alert, Severity};
use crate::literal::{Duration, Name};
use crate::plan::{ClientProbe, Text};

/// Runs a command in one member of a component on each of its hosts. A second one would repeat the host's series.
pub(in crate::product) fn per_host_probes(
    component: &Name,
    lowering: &Lowering<'_>,
    what: &str,
    command: &[Text],
) -> Vec<ClientProbe> {
    let mut hosts = BTreeSet::new();
    lowering
        .members(component)
        .iter()
        .filter(|member| hosts.insert(&member.host))
        .map(|member| ClientProbe {
            component: component.clone(),
            description: what.to_owned(),
            member: member.clone(),
            is_on_host: false,
            command: command.to_vec(),
        })
        .collect()
}

/// Fires if a probe fails on every host that runs it. What fails on only one host has an alert of its own.
pub(in crate::product) fn probe_failure_alert(name: &'static str, action: &str) -> Alert {
    let series = ClientProbe::SERIES;
    let host_series = |host| format!("{series}{{component=\"$name\",probe=\"p\",host=\"{host}\"}}");
    let (one, other) = (host_series("h"), host_series("i"));
    // Longer than the alerts about causes take, which inhibit this one.
    let hold = Duration::secs(150);
    let expression = format!("max by (component, probe) ({series}{{component=\"$name\"}}) == 0");
    Alert::new(name, Severity::Critical, hold, expression)
        .says("{{ $labels.component }}: {{ $labels.probe }} fails", action)
        .fires(
            &[(&one, "0x60"), (&other, "0x60")],
            &[("component", "$name"), ("probe", "p")],
        )
        .silent(&[(&one, "0x60"), (&other, "1x60")])
}
