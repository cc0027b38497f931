//! Checks the firewalls: tries to connect to every port of every member, from outside and from each host.
//!
//! In: the ports of the site, and the hosts that need them. Out: one check for each machine that connects. This module does not
//! know why a port is open.

use std::net::SocketAddr;

use anyhow::{Result, anyhow};

use super::Field;
use super::site::Way;
use crate::remote::{self, Ask, Door};

/// The port of SSH, which every host must keep open.
const SSH: u16 = 22;

impl Field {
    /// Tries to connect to every port of every member, from outside and from the hosts whose members need it.
    pub(super) async fn knock(&mut self) -> Result<()> {
        eprintln!("checking ports");
        for service in &self.unseen {
            let why = "its ports are excluded on the command line";
            self.score.leave_out(service, why);
        }
        let runs = |service: &str| self.projects.values().any(|project| project.has(service));
        let doors = self.site.doors.iter().filter(|door| runs(&door.service));
        let doors: Vec<&Way> = doors.collect();
        let mut checks = Vec::new();
        let client = self.client_post();
        let at = ports(doors.iter().copied().filter(|door| door.anyone));
        let title = "from outside, every public port answers".to_owned();
        checks.push((client.clone(), at, vec![Door::Open], title));
        let at = ports(doors.iter().copied().filter(|door| !door.anyone));
        let title = "from outside, no other port of any member answers".to_owned();
        checks.push((client.clone(), at, vec![Door::Silent], title));
        let mut at = Vec::new();
        for (name, addresses) in &self.site.hosts {
            for address in addresses {
                let ssh = SocketAddr::new(*address, SSH);
                at.push((format!("{name} at {address}"), ssh));
            }
        }
        let title = "the firewall admits SSH on every address".to_owned();
        checks.push((client, at, vec![Door::Open, Door::Refused], title));
        for host in self.site.hosts.keys() {
            let seen = doors.iter().copied();
            let seen = seen.filter(|door| !self.unseen.contains(&door.service));
            let at = ports(seen.filter(|door| door.from.contains(host)));
            let title = format!("from {host}, every port that its members need answers");
            checks.push((self.post(host), at, vec![Door::Open], title));
        }
        for (post, at, expected, title) in checks {
            if at.is_empty() {
                let why = "no started member has such a port";
                self.score.leave_out(&title, why);
                continue;
            }
            let addresses = at.iter().map(|(_, address)| *address).collect();
            let found: Vec<Door> = remote::ask(&post, &Ask::Knock(addresses)).await?;
            let wrong = at.iter().zip(&found);
            let wrong = wrong.filter(|(_, door)| !expected.contains(door));
            let wrong: Vec<&str> = wrong.map(|((name, _), _)| name.as_str()).collect();
            let (all, few, names) = (at.len(), wrong.len(), wrong.join(", "));
            let outcome = match wrong.is_empty() {
                true => Ok(()),
                false => Err(anyhow!("{few} of {all}: {names}")),
            };
            self.score.check("", &format!("{title} ({all})"), outcome);
        }
        Ok(())
    }
}

/// The addresses of ports, with their names in messages.
fn ports<'a>(doors: impl Iterator<Item = &'a Way>) -> Vec<(String, SocketAddr)> {
    let ports = doors.map(|door| (format!("{} at {}", door.service, door.at), door.at));
    ports.collect()
}
