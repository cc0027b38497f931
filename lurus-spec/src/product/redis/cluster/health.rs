//! The probe of Redis Cluster, its alert, and the row in `status`.

use crate::component::monitoring::RuleGroup;
use crate::component::{Lowering, Site};
use crate::literal::Name;
use crate::plan::{ClientProbe, Symbol};
use crate::product::common::{inline_script, probes};
use crate::product::redis::common::tls;

pub(super) fn probes(name: &Name, lowering: &Lowering<'_>) -> Vec<ClientProbe> {
    let state = lowering.site.encryption(name);
    let port = Symbol::OwnPort(tls::port(state).into()).token();
    let client = [&tls::cli_command(state)[..], &["-p", &port]].concat();
    let write = inline_script(include_str!("probe.sh"), client);
    probes::per_host_probes(name, lowering, "a write to each shard", &write)
}

/// Adds the probe's alert, if hosts report their probes.
pub(super) fn with_probe_alert(group: RuleGroup, site: &Site<'_>) -> RuleGroup {
    if !site.exports_host_metrics {
        return group;
    }
    let action = "Applications cannot write some or all keys. `cargo xtask status` names the master and prints its error.";
    group
        .procedures(&[("RedisWritesFail", "refused")])
        .alert(probes::probe_failure_alert("RedisWritesFail", action))
}
