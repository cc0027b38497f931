//! The machines that the hosts were deployed with, and that the description no longer has. A machine is known by its addresses.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::plan::Plan;
use lurus_spec::settings::resized::recorded_values;
use lurus_spec::settings::{Record, Subject};

use super::facts::HostFacts;
use crate::system::remote::Alias;

#[derive(Clone, Debug)]
pub(crate) struct FormerHost {
    /// How ssh reaches it. If a new machine has taken its name, it is called `NAME-old`.
    pub(crate) ssh: Alias,
    /// By network.
    pub(crate) addresses: BTreeMap<String, String>,
    /// Those that no described host has taken over.
    released_addresses: Vec<String>,
    /// Its answer, or why there is none.
    pub(crate) facts: Result<HostFacts, String>,
}

impl FormerHost {
    pub(crate) fn name(&self) -> &str {
        &self.ssh.name
    }

    pub(crate) fn is(&self, facts: &HostFacts) -> bool {
        self.released_addresses
            .iter()
            .any(|address| facts.addresses.contains(address))
    }
}

fn addresses(record: &Record, host: &str) -> BTreeMap<String, String> {
    let values = recorded_values(record, &Subject::Host(host.to_owned()), "address").into_iter();
    let pairs = values.filter_map(|value| value.split_once(" on "));
    pairs
        .map(|(address, network)| (network.to_owned(), address.to_owned()))
        .collect()
}

/// The hosts on which the description places something.
pub(crate) fn hosts_in_use(plan: &Plan) -> BTreeSet<&str> {
    let services = plan.host_services.iter().map(|service| &service.member);
    let members = plan.members().map(|(_, member)| member).chain(services);
    members.map(|member| member.host.as_str()).collect()
}

/// The values of all components' options, item by item. A store may list hosts in other options than `on`.
fn option_values(settings: &str) -> BTreeSet<&str> {
    let values = settings
        .lines()
        .filter_map(|line| line.strip_prefix("component ")?.split_once(" = "));
    values
        .flat_map(|(_, value)| value.trim_matches('"').split(", "))
        .collect()
}

/// Those of these settings. They have not been asked yet.
pub(crate) fn find<'t>(
    plan: &Plan,
    now: &Record,
    hosts: &BTreeMap<String, HostFacts>,
    settings: impl IntoIterator<Item = &'t String>,
) -> Vec<FormerHost> {
    let in_use = hosts_in_use(plan);
    let mut known: BTreeSet<String> = in_use
        .iter()
        .flat_map(|host| addresses(now, host).into_values())
        .collect();
    let mut found: Vec<FormerHost> = Vec::new();
    for text in settings {
        let (before, used) = (Record::parse(text), option_values(text));
        for subject in before.subjects() {
            let Subject::Host(name) = subject else {
                continue;
            };
            let addresses = addresses(&before, name);
            // Only the same machine can have been deployed with its old addresses.
            let is_readdressed = || {
                hosts
                    .get(name)
                    .is_some_and(|facts| facts.settings.contains(text))
            };
            let released_addresses = Vec::from_iter(
                addresses
                    .values()
                    .filter(|one| !known.contains(*one))
                    .cloned(),
            );
            let keeps_members = || {
                let mut members = plan
                    .members()
                    .filter(|(_, one)| one.host.as_str() == name)
                    .peekable();
                members.peek().is_some()
                    && members.all(|(_, one)| {
                        addresses.get(one.network.as_str()) == Some(&one.address.to_string())
                    })
            };
            if released_addresses.is_empty()
                || !used.contains(name.as_str())
                || keeps_members()
                || is_readdressed()
            {
                continue;
            }
            known.extend(addresses.values().cloned());
            let mut alias = name.clone();
            while in_use.contains(alias.as_str()) || found.iter().any(|other| other.name() == alias)
            {
                alias += "-old";
            }
            let value = |option| recorded_values(&before, subject, option).pop();
            // ~/.ssh/config may lead to the new machine by now.
            let own_address = released_addresses.first().filter(|_| alias != *name);
            let options = [
                (
                    "HostName",
                    value("ssh_address").or(own_address.map(String::as_str)),
                ),
                ("User", value("ssh_user")),
                ("Port", value("ssh_port")),
            ];
            let options = options
                .iter()
                .filter_map(|(key, value)| Some(format!("{key}={}", (*value)?)));
            found.push(FormerHost {
                ssh: Alias {
                    name: alias,
                    host: name.clone(),
                    options: options.collect(),
                },
                addresses,
                released_addresses,
                facts: Err("it is left out".to_owned()),
            });
        }
    }
    found
}

/// Settings in which former hosts have their aliases, so that a comparison does not take them for the machines that have their names now.
pub(crate) fn with_aliases(settings: &str, former: &[FormerHost]) -> String {
    let record = Record::parse(settings);
    let renamed = |host: &str| {
        let mut former = former.iter().filter(|one| one.ssh.host == host);
        former
            .find(|one| one.addresses == addresses(&record, host))
            .map_or(host, FormerHost::name)
            .to_owned()
    };
    let lines = settings
        .lines()
        .map(|line| match Vec::from_iter(line.splitn(3, ' '))[..] {
            ["host", host, rest] => format!("host {} {rest}\n", renamed(host)),
            ["component", name, rest] if let Some(hosts) = rest.strip_prefix("on = ") => {
                let hosts = Vec::from_iter(hosts.trim_matches('"').split(", ").map(renamed));
                format!("component {name} on = \"{}\"\n", hosts.join(", "))
            }
            _ => format!("{line}\n"),
        });
    lines.collect()
}
