//! The probe of NATS, its alert, and the row in `status`.

use crate::component::monitoring::RuleGroup;
use crate::component::{Lowering, Site};
use crate::plan::{ClientProbe, Symbol, Text};
use crate::product::common::{inline_script, probes};
use crate::product::nats::{MONITOR, Nats, SHELL_FUNCTIONS};

pub(super) fn status(nats: &Nats) -> Vec<Text> {
    let monitor = format!("{}:{}", Symbol::OwnAddress, Symbol::OwnPort(MONITOR.into()));
    let leaderless = match nats.is_clustered() {
        true => "no meta leader",
        false => "standalone",
    };
    inline_script(
        &[SHELL_FUNCTIONS, include_str!("summary.sh")].concat(),
        [monitor, Symbol::OwnName.token(), leaderless.to_owned()],
    )
}

pub(super) fn probes(nats: &Nats, lowering: &Lowering<'_>) -> Vec<ClientProbe> {
    let name = &nats.meta.name.value;
    let script = [SHELL_FUNCTIONS, include_str!("probe.sh")].concat();
    let request = inline_script(&script, nats.stream_names());
    probes::per_host_probes(name, lowering, "a JetStream request", &request)
}

/// Adds the probe's alert, if hosts report their probes.
pub(super) fn with_alert(group: RuleGroup, site: &Site<'_>) -> RuleGroup {
    if !site.exports_host_metrics {
        return group;
    }
    let action = "Applications cannot log in, or a stream is missing or has no leader. `cargo xtask status` prints the error.";
    group
        .procedures(&[("NatsJetStreamRequestsFail", "requests-fail")])
        .alert(probes::probe_failure_alert(
            "NatsJetStreamRequestsFail",
            action,
        ))
}
