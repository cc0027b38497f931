//! How the secrets and certificates of this clone differ from those of the hosts. Only digests are compared.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::plan::{Plan, Tls};

use crate::observe::facts::HostFacts;

/// What this clone would give each host.
#[derive(Clone, Debug, Default)]
pub(crate) struct LocalSecrets(pub(crate) BTreeMap<String, HostSecrets>);

#[derive(Clone, Debug, Default)]
pub(crate) struct HostSecrets {
    /// The digest of each line of `.env`, by its variable.
    pub(crate) variables: BTreeMap<String, String>,
    /// The third-party secrets of which the host has a known, earlier value.
    pub(crate) superseded: BTreeSet<String>,
    /// The digest of each certificate, by its path among the provided files.
    pub(crate) certificates: BTreeMap<String, String>,
}

impl LocalSecrets {
    pub(crate) fn of(&self, host: &str) -> &HostSecrets {
        static NONE: HostSecrets = HostSecrets {
            variables: BTreeMap::new(),
            superseded: BTreeSet::new(),
            certificates: BTreeMap::new(),
        };
        self.0.get(host).unwrap_or(&NONE)
    }

    /// The members that read a secret which the rollout replaces, each with the names of those secrets.
    pub(crate) fn affected_members<'p>(
        &self,
        plan: &'p Plan,
        hosts: &BTreeMap<String, HostFacts>,
    ) -> BTreeMap<&'p str, BTreeSet<String>> {
        let mut members: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
        for (host, facts) in hosts {
            let replaced = self.of(host).replaced_variables(facts);
            if replaced.is_empty() {
                continue;
            }
            for (workload, member) in plan.members().filter(|(_, one)| one.host.as_str() == host) {
                for (name, spelling) in workload.secrets() {
                    if replaced.contains(&spelling.variable(name).to_string().as_str()) {
                        let names = members.entry(member.name.as_str()).or_default();
                        names.insert(name.env_name().to_string());
                    }
                }
            }
        }
        members
    }
}

impl HostSecrets {
    /// The variables of which a host has other values.
    pub(crate) fn differing_variables(&self, facts: &HostFacts) -> Vec<&str> {
        let all = self.variables.iter();
        let others = all.filter(|(name, local)| {
            facts
                .secrets
                .get(*name)
                .is_some_and(|remote| remote != *local)
        });
        others.map(|(name, _)| name.as_str()).collect()
    }

    /// Those that a rollout replaces: the superseded ones, and all of a rotation that the host has missed.
    fn replaced_variables(&self, facts: &HostFacts) -> Vec<&str> {
        match facts.has_missed_rotation {
            true => self.differing_variables(facts),
            false => self.superseded.iter().map(String::as_str).collect(),
        }
    }

    /// The others, for which this clone may be behind.
    pub(crate) fn conflicts(&self, facts: &HostFacts) -> Vec<&str> {
        let (mut names, replaced) = (
            self.differing_variables(facts),
            self.replaced_variables(facts),
        );
        names.retain(|name| !replaced.contains(name));
        names
    }

    /// Whether members of a host trust another CA than this machine has. Its certificates would cut them off from the others.
    pub(crate) fn has_other_ca(&self, facts: &HostFacts) -> bool {
        let mut paths = facts.certificates.keys();
        paths.any(|path| {
            path.starts_with(Tls::FOLDER)
                && path.ends_with("/ca.crt")
                && self.has_other_certificate(facts, path)
        })
    }

    /// Whether a host has another certificate at this path.
    pub(crate) fn has_other_certificate(&self, facts: &HostFacts, path: &str) -> bool {
        let both = facts
            .certificates
            .get(path)
            .zip(self.certificates.get(path));
        both.is_some_and(|(remote, local)| remote != local)
    }
}
