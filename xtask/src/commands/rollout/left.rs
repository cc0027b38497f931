//! Hosts that have no members any more, and still run what they did.
//!
//! In: the settings that the other hosts were described with. Out: the stage that stops it. Volumes stay.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::record::{Record, Subject};
use lurus_spec::targets::hosts::quoted;

use super::Rollout;
use super::stage::{Stage, Step};
use super::there::There;
use crate::remote::each;

impl Rollout<'_> {
    /// Stops the cluster on hosts that have left it. One that does not answer needs nothing.
    pub(super) fn left(&self, hosts: &BTreeMap<String, There>) -> Option<Stage> {
        let before = Record::parse(&self.settings(hosts)?);
        let former = before.subjects().filter_map(|subject| match subject {
            Subject::Host(host) => Some(host.as_str()),
            Subject::Cluster | Subject::Component(_) | Subject::Image(_) | Subject::Network(_) => {
                None
            }
        });
        let gone: BTreeSet<&str> = former.filter(|host| !hosts.contains_key(*host)).collect();
        let gone: Vec<&str> = gone.into_iter().collect();
        let described = self.plan.inventory.hosts().iter();
        let described = described.filter(|host| hosts.contains_key(host.name.as_str()));
        let addresses = described.flat_map(|host| &host.addresses);
        let addresses: Vec<String> = addresses.map(|address| address.ip.to_string()).collect();
        let cluster = self.plan.cluster.as_str();
        let file = format!("{cluster}/docker-compose.yml");
        let runs = each(&gone, |host| {
            let typed = quoted(&[&format!("test -e {file} && hostname -I")]);
            let answer = self.shell().ask(&format!("ssh {host} {typed}"));
            // A host with another name is still one of the cluster.
            answer.is_ok_and(|own| {
                let mut own = own.split_whitespace();
                own.all(|own| addresses.iter().all(|address| address != own))
            })
        });
        let gone = gone.into_iter().zip(runs).filter(|(_, runs)| *runs);
        let steps = gone.map(|(host, _)| Step {
            says: format!("{host} stops what it runs, and keeps its volumes"),
            lines: vec![
                format!("ssh {host} docker compose -f {file} down --remove-orphans"),
                format!("ssh {host} rm {file}"),
            ],
        });
        let steps: Vec<Step> = steps.collect();
        (!steps.is_empty()).then(|| Stage::of(steps))
    }
}
