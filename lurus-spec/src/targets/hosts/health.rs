//! The questions that ask a host what serves now.

use std::collections::{BTreeMap, BTreeSet};

use crate::plan::{Index, Kind};
use crate::targets::hosts::queries::Queries;
use crate::targets::hosts::{probes, state};
use crate::targets::shell;

const FUNCTIONS: &str = include_str!("vitals.sh");

/// The time limit of a question that a member gets twice, for ten seconds each.
const RETRY_TIMEOUT: u64 = 30;

impl Queries<'_> {
    /// `readiness`: the metrics of the script of that name, which runs again if an instance fails.
    pub fn add_readiness(&mut self) {
        self.define_functions(FUNCTIONS);
        self.add_with_timeout("readiness", 50, "readiness");
    }

    /// | answer | has |
    /// |---|---|
    /// | `readiness`, `probes` | the metrics that the scripts of these names print |
    /// | `health.MEMBER` | an error if it fails its health check twice |
    /// | `summary.MEMBER`, `firing.MEMBER` | the output of the commands `status` and `firing` of its workload |
    /// | `link.HOST` | an error if it cannot reach the peer of one of its members there |
    /// | `disks`, `certificates` | as `vitals.sh` says |
    pub fn add_health(&mut self, index: &Index<'_>, dead: &BTreeSet<String>) {
        let (plan, host) = (self.plan, self.host);
        let project = plan.identity().project();
        let issuers = plan
            .workloads
            .iter()
            .flat_map(|workload| &workload.internal.issuer);
        let issued = issuers
            .flat_map(|issuer| &issuer.certificates)
            .map(|name| name.as_str());
        self.define_functions(state::HEALTH_FUNCTIONS);
        self.add_readiness();
        self.add_query("probes", &shell::line(["installed", probes::SCRIPT]));
        self.add_query("disks", "disks");
        self.add_query(
            "certificates",
            &shell::line(["certificates"].into_iter().chain(issued)),
        );
        let mut links = BTreeMap::new();
        for (workload, member) in plan.members().filter(|(_, one)| one.host.as_str() == host) {
            let name = &member.name;
            if let Some(flow) = plan
                .flows
                .iter()
                .find(|flow| flow.from == workload.name && flow.to == flow.from)
            {
                let peers = workload
                    .members
                    .iter()
                    .filter(|peer| peer.host != member.host && !dead.contains(peer.host.as_str()));
                for (peer, port) in peers
                    .filter_map(|peer| Some((peer, peer.port(&flow.port)?)))
                    .take(8)
                {
                    links.entry(&peer.host).or_insert((peer.address, port));
                }
            }
            // An application's check may take any time, and Docker runs it often. Exporters have alerts.
            let serves = !workload.volumes.is_empty() || !workload.published.is_empty();
            if serves
                && workload.health.is_some()
                && workload.kind == Kind::Service
                && workload.connections.is_none()
            {
                let command = format!("twice health_check {project}-{name}-1");
                self.add_with_timeout(&format!("health.{name}"), RETRY_TIMEOUT, &command);
            }
            for (query, args) in [
                ("summary", &workload.status),
                ("firing", &workload.internal.active_alerts_command),
            ] {
                if let Some(args) = args {
                    let command = format!(
                        "twice timeout 10 {}",
                        self.exec_in_member(index, member, args)
                    );
                    self.add_with_timeout(&format!("{query}.{name}"), RETRY_TIMEOUT, &command);
                }
            }
        }
        for (peer, (address, port)) in links {
            self.add_query(
                &format!("link.{peer}"),
                &format!("twice reaches {address} {port}"),
            );
        }
    }
}
