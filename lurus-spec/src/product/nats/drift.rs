//! Drift detection for streams and buckets.

use std::collections::BTreeMap;

use crate::component::{Lowering, Site};
use crate::localization::Words;
use crate::model::{FailureDomain, Loss};
use crate::plan::{DriftCheck, Text};
use crate::product::common::inline_script;
use crate::product::nats::check::MAX_REPLICAS;
use crate::product::nats::{Nats, SETTINGS_SCRIPT, SHELL_FUNCTIONS};

/// Asks any server.
pub(super) fn drift_checks(nats: &Nats, lowering: &Lowering<'_>) -> Vec<DriftCheck> {
    let (assets, replicas) = (nats.assets(), needed_replicas(nats, &lowering.site));
    if assets.is_empty() && replicas <= 1 {
        return Vec::new();
    }
    let servers = lowering.members(&nats.meta.name.value).iter();
    // The descriptions are no file of the servers: where a changed file costs a new container, a new stream would cost that too.
    let mut arguments = vec![replicas.to_string()];
    for asset in assets {
        arguments.push(asset.value.to_json().lines().map(str::trim).collect());
    }
    let script = [SHELL_FUNCTIONS, SETTINGS_SCRIPT, include_str!("compare.sh")].concat();
    let command = inline_script(&script, arguments);
    vec![DriftCheck {
        what: Words::new("streams", "流（stream）"),
        members: servers.map(|server| server.name.clone()).collect(),
        command: command.iter().map(Text::tokens).collect(),
    }]
}

/// The replicas with which a stream keeps its majority in every claimed loss, wherever the servers place them.
fn needed_replicas(nats: &Nats, site: &Site<'_>) -> usize {
    let claims = site.description.survives.iter().map(|claim| &claim.value);
    let claims = claims.filter(|loss| !loss.except.contains(&nats.meta.name.value));
    let lost = claims.map(|loss| lost_servers(nats, site, loss)).max();
    let max = nats.meta.hosts().len().min(MAX_REPLICAS as usize);
    max.min(2 * lost.unwrap_or(0) + 1)
}

/// How many servers a loss takes at worst.
fn lost_servers(nats: &Nats, site: &Site<'_>, loss: &Loss) -> usize {
    let mut servers: BTreeMap<Option<String>, usize> = BTreeMap::new();
    let hosts = nats.meta.hosts().iter();
    for host in hosts.filter_map(|host| site.inventory.host(*host)) {
        let domain = match loss.domain {
            FailureDomain::Host => Some(host.name.to_string()),
            FailureDomain::Zone => host.zone.as_ref().map(ToString::to_string),
        };
        if loss.named_domain.is_none() || loss.named_domain == domain {
            *servers.entry(domain).or_default() += 1;
        }
    }
    let mut counts: Vec<usize> = servers.into_values().collect();
    counts.sort_unstable();
    counts.iter().rev().take(loss.count).sum()
}
