//! The line that asks a host what serves now.

use std::collections::{BTreeMap, BTreeSet};

use crate::plan::{Index, Kind, ir};
use crate::targets::hosts::{Hosts, probes, state};
use crate::targets::shell;

impl Hosts {
    /// [`answers`](crate::targets::compose::answers) reads the output. `history` is a further line to run.
    ///
    /// | answer | has |
    /// |---|---|
    /// | `readiness`, `probes` | the metrics that the scripts of these names print |
    /// | `health.MEMBER` | an error if it fails its health check twice |
    /// | `summary.MEMBER`, `firing.MEMBER` | the output of these commands of [`WorkloadDetails`](crate::plan::WorkloadDetails) |
    /// | `link.HOST` | an error if it cannot reach the peer of one of its members there |
    /// | `running` | a line with each running member and its image |
    /// | `disks`, `certificates`, `history` | as `vitals.sh` says |
    #[doc(hidden)]
    pub fn vitals(
        plan: &ir::Plan,
        index: &Index<'_>,
        host: &str,
        dead: &BTreeSet<String>,
        history: &str,
    ) -> String {
        let (project, home, state) = (
            plan.identity().project(),
            Self::folder(plan),
            Self::state_folder(plan),
        );
        let issuers = plan
            .workloads
            .iter()
            .flat_map(|workload| &plan.details_of(workload).issuer);
        let issued: String = issuers
            .flat_map(|issuer| &issuer.certificates)
            .map(|name| format!("{name} "))
            .collect();
        let mut script = format!(
            r#"home={home} before={state}/before issued=' {issued}'
{}{}
ask readiness readiness
ask probes installed {}
ask disks disks
ask certificates certificates
ask history {}
ask running timeout 20 docker ps --filter status=running --filter label=com.docker.compose.project={project} \
    --filter label=com.docker.compose.oneoff=False --format '{{{{.Label "com.docker.compose.service"}}}} {{{{.Image}}}}'
"#,
            state::HEALTH,
            include_str!("vitals.sh"),
            probes::SCRIPT,
            shell::line(["sh", "-c", history]),
        );
        let mut links = BTreeMap::new();
        for (workload, member) in plan.members().filter(|(_, one)| one.host.as_str() == host) {
            let (name, details) = (&member.name, plan.details_of(workload));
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
                script += &format!("ask health.{name} twice health_check {project}-{name}-1\n");
            }
            for (question, words) in [("summary", &details.summary), ("firing", &details.firing)] {
                if let Some(words) = words {
                    let command = probes::inside(plan, index, member, words);
                    script += &format!("ask {question}.{name} twice timeout 10 {command}\n");
                }
            }
        }
        for (peer, (address, port)) in links {
            script += &format!("ask link.{peer} twice reaches {address} {port}\n");
        }
        script += "wait\ncat \"$answers\"/*\n";
        shell::remote(
            host,
            &shell::line(["sudo", "-n", "sh", "-c", &script]),
            shell::Terminal::None,
        )
    }
}
