//! The probe of Consul, its alert, and the row in `status`.

use crate::component::monitoring::RuleGroup;
use crate::component::{Lowering, Site};
use crate::literal::Name;
use crate::plan::{ClientProbe, Symbol, Text};
use crate::product::common::{inline_script, probes};

pub(super) fn status() -> Vec<Text> {
    inline_script(include_str!("summary.sh"), [Symbol::OwnIp])
}

pub(super) fn probes(name: &Name, lowering: &Lowering<'_>) -> Vec<ClientProbe> {
    let read = inline_script(include_str!("probe.sh"), Vec::<Text>::new());
    probes::per_host_probes(name, lowering, "a consistent read", &read)
}

/// Adds the probe's alert, if hosts report their probes.
pub(super) fn with_alert(group: RuleGroup, site: &Site<'_>) -> RuleGroup {
    if !site.exports_host_metrics {
        return group;
    }
    let action = "The servers have probably lost their quorum, so the catalogue is out of date. `cargo xtask status` prints the error.";
    group
        .procedures(&[("ConsulReadsFail", "reads-fail")])
        .alert(probes::probe_failure_alert("ConsulReadsFail", action))
}
