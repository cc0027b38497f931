//! The probe of Consul, its alert, and the row in `status`.

use crate::component::observe::RuleGroup;
use crate::component::{Lowering, Site};
use crate::literal::Name;
use crate::plan::{Details, Symbol, Text};
use crate::product::{inline_script, probes};

pub(super) fn describe(name: &Name, lowering: &Lowering<'_>, details: &mut Details) {
    details.workload_mut(name).summary =
        Some(inline_script(include_str!("summary.sh"), [Symbol::OwnIp]));
    let read = inline_script(include_str!("probe.sh"), Vec::<Text>::new());
    details.probes.extend(probes::on_each_host(
        name,
        lowering,
        "a consistent read",
        &read,
    ));
}

/// Adds the probe's alert, if hosts report their probes.
pub(super) fn with_alert(group: RuleGroup, site: &Site<'_>) -> RuleGroup {
    if !site.hosts_told {
        return group;
    }
    let action = "The servers have probably lost their quorum, so the catalogue is out of date. `cargo xtask status` prints the error.";
    group
        .procedures(&[("ConsulReadsFail", "majority-fails")])
        .alert(probes::failing("ConsulReadsFail", action))
}
