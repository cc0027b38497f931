//! Hosts that have no members any more, and still run what they did.
//!
//! In: the settings that the other hosts were described with. Out: the stage that stops it. Volumes stay.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::record::{Record, Subject};
use lurus_spec::targets::hosts::{Hosts, quoted};

use super::Rollout;
use super::facts::HostFacts;
use crate::deploy::stage::{Stage, Step, StepKind};
use crate::remote::each;
use crate::terminal::{WARNING, eprint};

impl Rollout<'_> {
    /// Stops the cluster on hosts that have left it.
    pub(super) fn left(&self, hosts: &BTreeMap<String, HostFacts>) -> Option<Stage> {
        let before = Record::parse(&self.settings(hosts)?);
        let former = before.subjects().filter_map(|subject| match subject {
            Subject::Host(host) => Some(host.as_str()),
            Subject::Cluster | Subject::Component(_) | Subject::Image(_) | Subject::Network(_) => {
                None
            }
        });
        let stays =
            |host: &str| hosts.contains_key(host) || self.without.iter().any(|one| one == host);
        let gone: BTreeSet<&str> = former.filter(|host| !stays(host)).collect();
        let gone: Vec<&str> = gone.into_iter().collect();
        let described = self.plan.inventory.hosts().iter();
        let described = described.filter(|host| stays(host.name.as_str()));
        let addresses = described.flat_map(|host| &host.addresses);
        let addresses: Vec<String> = addresses.map(|address| address.ip.to_string()).collect();
        let find = Hosts::find_folder(self.plan);
        let typed = format!("{find}[ ! -e \"$folder/docker-compose.yml\" ] || hostname -I");
        let typed = quoted(&["sudo", "sh", "-c", &typed]);
        let runs = each(&gone, |host| {
            match self.shell.ask(&quoted(&["ssh", host, &typed])) {
                // A host with another name is still one of the cluster.
                Ok(own) => {
                    let mut own = own.split_whitespace().peekable();
                    own.peek().is_some() && own.all(|own| addresses.iter().all(|one| one != own))
                }
                Err(_) if !before.has_members_on(host) => false,
                Err(why) => {
                    eprint(&format!(
                        "{WARNING}warning:{WARNING:#} {host} has left the cluster and does not answer, so nothing is stopped there: {why}\n"
                    ));
                    false
                }
            }
        });
        let like = hosts.keys().next()?;
        let gone = gone.into_iter().zip(runs).filter(|(_, runs)| *runs);
        let steps = gone.map(|(host, _)| Step::new(StepKind::Removal,
            format!(
                "stop the members on {host} and remove its files; its volumes and its firewall stay"
            ),
            vec![Hosts::without_files(self.plan, host, like, "leave")],
        ));
        let steps: Vec<Step> = steps.collect();
        (!steps.is_empty()).then(|| Stage::of(steps))
    }
}
