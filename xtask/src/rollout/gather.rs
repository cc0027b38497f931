//! Asks the hosts of a rollout what they run.

use std::collections::{BTreeMap, BTreeSet};

use camino::Utf8PathBuf;
use fs_err as fs;
use tempfile::TempDir;

use super::facts::HostFacts;
use super::{Rollout, refuse};
use crate::outcome::Failure;
use crate::remote::{self, each};
use crate::target::On;

impl Rollout<'_> {
    /// Asks all hosts at the same time. Fails with the names of all that do not answer. The folder has the copies of their files.
    pub(super) fn gather_facts(
        &self,
        on: On,
    ) -> Result<(TempDir, BTreeMap<String, HostFacts>), Failure> {
        let folder = tempfile::tempdir()?;
        let copies = &Utf8PathBuf::try_from(folder.path().to_owned())?;
        let members = self.plan.members().map(|(_, member)| member.host.as_str());
        let services = self.plan.host_services.iter();
        let services = services.map(|service| service.member.host.as_str());
        let names: BTreeSet<&str> = members.chain(services).collect();
        if let Some(other) = self
            .without
            .iter()
            .find(|host| self.plan.inventory.find_host(host).is_none())
        {
            let names: Vec<&str> = names.into_iter().collect();
            return Err(Failure::Usage(format!(
                "`--without {other}`: the hosts of {} are {}",
                self.plan.folder,
                names.join(", ")
            )));
        }
        let names = names
            .into_iter()
            .filter(|name| self.without.iter().all(|host| host != name));
        let names: Vec<&str> = names.collect();
        if names.is_empty() && !self.without.is_empty() {
            return Err(Failure::Usage(
                "`--without` leaves no host to roll out to".to_owned(),
            ));
        }
        remote::mind_jump_hosts(&names);
        let look = copies.join("look.sh");
        fs::write(&look, HostFacts::script(self.plan))?;
        let shell = self.shell;
        let answers = each(&names, |host| match on {
            On::K3s => HostFacts::look(host, &look, shell),
            On::Hosts | On::Local => HostFacts::ask(self.plan, host, copies, &look, shell),
        });
        let mut hosts = BTreeMap::new();
        let mut silent = Vec::new();
        for (name, answer) in names.into_iter().zip(answers) {
            match answer {
                Ok(facts) => drop(hosts.insert(name.to_owned(), facts)),
                Err(why) => silent.push((name, why)),
            }
        }
        let others_run =
            on == On::Hosts && hosts.values().any(|facts| !facts.containers.is_empty());
        let silent = silent.into_iter().map(|(name, why)| {
            let way = match (why.contains("Could not resolve"), others_run) {
                (true, _) => format!("write `ssh_address` under [hosts.{name}] in spec/, or name it in ~/.ssh/config"),
                (false, true) => format!("see `ssh {name} true`; if it is down, `--without {name}` rolls out to the others"),
                (false, false) => format!("see `ssh {name} true`"),
            };
            format!("{name} does not answer: {why}; {way}")
        });
        refuse(silent.collect())?;
        Ok((folder, hosts))
    }
}
