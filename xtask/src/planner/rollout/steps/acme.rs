//! The stages for certificates that the hosts order themselves.

use lurus_spec::literal::Name;
use lurus_spec::plan::{Content, Issuer, Plan};
use lurus_spec::targets::Target as _;
use lurus_spec::targets::hosts::{Hosts, shell_line};

use super::Builder;
use crate::changes::phases::{Update, UpdateStep};
use crate::planner::rollout::FactsByHost;
use crate::step::{Action, Stage, Step};
use crate::system::remote::Root;

impl Builder<'_> {
    /// Gives each host that begins to order certificates one to serve meanwhile: its own, or else that of another host.
    pub(super) fn seed_certificates(&mut self, component: &Name) {
        let plan = self.plan;
        let mut stage = Stage::default();
        for (workload, member) in plan
            .members()
            .filter(|(host_facts, _)| host_facts.component == *component)
        {
            let (Some(issuer), Some(facts)) = (
                &workload.internal.issuer,
                self.hosts.get(member.host.as_str()),
            ) else {
                continue;
            };
            if facts.has_container(member.name.as_str()) {
                continue;
            }
            // Hosts that do not change are not among the facts.
            let peers = workload.members.iter().filter(|peer| {
                let facts = self.hosts.get(peer.host.as_str());
                facts.is_none_or(|host_facts| !host_facts.containers.is_empty())
                    && !self.planner.down_hosts.contains(&peer.host.to_string())
            });
            let mut sources = Vec::from_iter(peers.map(|peer| peer.host.as_str()));
            sources.sort_by_key(|host| *host != member.host.as_str());
            let previous = self
                .observed
                .former_hosts
                .iter()
                .filter(|host| host.facts.is_ok());
            sources.extend(previous.map(|host| host.name()));
            if sources.is_empty() {
                continue;
            }
            let lines = issuer.certificates.iter().map(|name| {
                copy_certificate_command(plan, name, &sources, member.host.as_str(), "write")
            });
            stage.steps.push(Step::new(
                Action::SeedCertificates(member.host.to_string()),
                self.runtime
                    .install(member.host.as_str())
                    .into_iter()
                    .chain(lines)
                    .collect(),
            ));
        }
        self.stages.push(stage);
    }

    /// Orders the certificates of the components that restart. A CA that refuses causes a warning, because the hosts keep trying.
    pub(in crate::planner::rollout) fn order_certificates(&mut self) {
        let restarted = self.components_with_batch(Update::Restart);
        let steps = self.plan.members().filter_map(|(workload, member)| {
            let issuer = workload.internal.issuer.as_ref()?;
            let is_due = restarted.contains(&workload.component)
                && self.hosts.contains_key(member.host.as_str());
            let line = Hosts
                .query_command(self.plan, member, &issuer.order)
                .filter(|_| is_due)?;
            Some(Step::new(
                Action::OrderCertificates(member.name.to_string()),
                vec![line],
            ))
        });
        let stage = Stage::of(steps.collect());
        self.stages.push(stage);
    }
}

/// Gives an edge that the CA has refused the certificate of a peer: after orders, and whenever a rollout finds such an edge.
pub(crate) fn share_certificates(
    plan: &Plan,
    hosts: &FactsByHost<'_>,
    batches: &[UpdateStep<'_>],
) -> Stage {
    let mut lines = Vec::new();
    for workload in &plan.workloads {
        let has_ordered = batches
            .iter()
            .any(|batch| batch.is(Update::Restart, &workload.component));
        let edges = workload.members.iter().map(|member| member.host.as_str());
        let edges = edges.filter(|host| hosts.contains_key(host));
        for name in workload
            .internal
            .issuer
            .iter()
            .flat_map(|issuer| &issuer.certificates)
        {
            let is_valid =
                |host: &str| hosts[host].acme_certificates.get(name.as_str()) == Some(&true);
            for host in edges.clone().filter(|host| !is_valid(host)) {
                let sources = Vec::from_iter(
                    edges
                        .clone()
                        .filter(|peer| *peer != host && (has_ordered || is_valid(peer))),
                );
                lines.extend(
                    (!sources.is_empty())
                        .then(|| copy_certificate_command(plan, name, &sources, host, "offer")),
                );
            }
        }
    }
    Stage::single_step(Action::ShareCertificates, lines)
}

/// The line that passes the first valid certificate of `sources` to a word of `issued.sh` on a host.
fn copy_certificate_command(
    plan: &Plan,
    name: &Name,
    sources: &[&str],
    to: &str,
    word: &str,
) -> String {
    let folder = format!("{}/provided/{name}", Hosts::folder(plan));
    let on = |host, word| {
        Root(host).script(
            include_str!("issued.sh"),
            &[word, &folder, Issuer::FILE, Content::CHAIN, Content::KEY],
        )
    };
    let mut args = vec!["fed_by_first".to_owned(), on(to, word)];
    args.extend(sources.iter().map(|host| on(host, "read")));
    shell_line(&Vec::from_iter(args.iter().map(String::as_str)))
}
