//! Checks the firewalls: tries to connect to every port of every member, from outside and from each host.
//!
//! In: the ports of the site, and the hosts that need them. Out: one check for each machine that connects. This module does not
//! know why a port is open.

use std::net::SocketAddr;

use anyhow::{Result, anyhow};

use super::HostsTest;
use super::site::MemberPort;
use crate::remote::{self, AgentRequest, PortState};

/// The port of SSH, which every host must keep open.
const SSH_PORT: u16 = 22;

impl HostsTest {
    /// Tries to connect to every port of every member, from outside and from the hosts whose members need it.
    pub(super) async fn scan_ports(&mut self) -> Result<()> {
        eprintln!("checking ports");
        for service in &self.unchecked_services {
            let why = "its ports are excluded on the command line";
            self.results.record_skip(service, why);
        }
        let runs = |service: &str| {
            self.projects
                .values()
                .any(|project| project.has_service(service))
        };
        let entry_points = self
            .site
            .ports
            .iter()
            .filter(|entry_point| runs(&entry_point.service));
        let entry_points: Vec<&MemberPort> = entry_points.collect();
        let mut checks = Vec::new();
        let client = self.client_agent_config();
        let at = ports(
            entry_points
                .iter()
                .copied()
                .filter(|entry_point| entry_point.is_public),
        );
        let title = "from outside, every public port answers".to_owned();
        checks.push((client.clone(), at, vec![PortState::Open], title));
        let at = ports(
            entry_points
                .iter()
                .copied()
                .filter(|entry_point| !entry_point.is_public),
        );
        let title = "from outside, no other port of any member answers".to_owned();
        checks.push((client.clone(), at, vec![PortState::Silent], title));
        let mut at = Vec::new();
        for (name, addresses) in &self.site.hosts {
            for address in addresses {
                let ssh = SocketAddr::new(*address, SSH_PORT);
                at.push((format!("{name} at {address}"), ssh));
            }
        }
        let title = "the firewall admits SSH on every address".to_owned();
        checks.push((client, at, vec![PortState::Open, PortState::Refused], title));
        for host in self.site.hosts.keys() {
            let seen = entry_points.iter().copied();
            let seen =
                seen.filter(|entry_point| !self.unchecked_services.contains(&entry_point.service));
            let at = ports(seen.filter(|entry_point| entry_point.caller_hosts.contains(host)));
            let title = format!("from {host}, every port that its members need answers");
            checks.push((self.agent_config(host), at, vec![PortState::Open], title));
        }
        for (agent_config, at, expected, title) in checks {
            if at.is_empty() {
                let why = "no started member has such a port";
                self.results.record_skip(&title, why);
                continue;
            }
            let addresses = at.iter().map(|(_, address)| *address).collect();
            let found: Vec<PortState> =
                remote::request_once(&agent_config, &AgentRequest::Knock(addresses)).await?;
            let mismatched = at.iter().zip(&found);
            let mismatched = mismatched.filter(|(_, entry_point)| !expected.contains(entry_point));
            let mismatched: Vec<&str> = mismatched.map(|((name, _), _)| name.as_str()).collect();
            let (all, few, names) = (at.len(), mismatched.len(), mismatched.join(", "));
            let outcome = match mismatched.is_empty() {
                true => Ok(()),
                false => Err(anyhow!("{few} of {all}: {names}")),
            };
            self.results.check("", &format!("{title} ({all})"), outcome);
        }
        Ok(())
    }
}

/// The addresses of ports, with their names in messages.
fn ports<'a>(entry_points: impl Iterator<Item = &'a MemberPort>) -> Vec<(String, SocketAddr)> {
    let ports = entry_points.map(|entry_point| {
        (
            format!("{} at {}", entry_point.service, entry_point.address),
            entry_point.address,
        )
    });
    ports.collect()
}
