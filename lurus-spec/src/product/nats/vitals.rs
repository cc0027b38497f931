//! The probe of NATS, its alert, and the row in `status`.

use crate::component::observe::RuleGroup;
use crate::component::{Lowering, Site};
use crate::plan::{Details, Symbol, Text};
use crate::product::nats::{MONITOR, Nats};
use crate::product::{inline_script, probes};

pub(super) fn describe(nats: &Nats, lowering: &Lowering<'_>, details: &mut Details) {
    let name = &nats.meta.name.value;
    let monitor = format!("{}:{}", Symbol::OwnAddress, Symbol::OwnPort(MONITOR.into()));
    details.workload_mut(name).summary = Some(inline_script(
        include_str!("summary.sh"),
        [monitor, Symbol::OwnName.token()],
    ));
    let streams = nats
        .streams
        .iter()
        .map(|stream| Text::literal(stream.value.name.to_string().as_str()));
    let request = inline_script(include_str!("probe.sh"), streams);
    details.probes.extend(probes::on_each_host(
        name,
        lowering,
        "a JetStream request",
        &request,
    ));
}

/// Adds the probe's alert, if hosts report their probes.
pub(super) fn with_alert(group: RuleGroup, site: &Site<'_>) -> RuleGroup {
    if !site.hosts_told {
        return group;
    }
    let action = "Applications cannot log in, or a stream is missing or has no leader. `cargo xtask status` prints the error.";
    group
        .procedures(&[("JetStreamRequestsFail", "requests-fail")])
        .alert(probes::failing("JetStreamRequestsFail", action))
}
