//! Clusters and hosts with another name. In: the old and the new record. Out: the changes of names, and the old record with the
//! new names of hosts, so that nothing else seems to change.

use std::collections::{BTreeMap, BTreeSet};

use super::{Change, Record, Subject};

impl Record {
    /// The new name of each host that was renamed, by its old name. A host that is gone and a new one are the same machine if they
    /// have the same addresses and the same members.
    pub fn renamed_hosts(&self, new: &Self) -> BTreeMap<String, String> {
        let (removed, added) = (self.hosts_missing_from(new), new.hosts_missing_from(self));
        let renamed = removed.into_iter().filter_map(|(addresses, from)| {
            let mut added = added.iter();
            let (_, to) = added.find(|(others, _)| *others == addresses)?;
            let is_same = self.members_move(from, new, to);
            is_same.then(|| (from.to_owned(), (*to).to_owned()))
        });
        renamed.collect()
    }

    /// The hosts that the other record does not have, each with its addresses before its name.
    fn hosts_missing_from(&self, other: &Self) -> Vec<(BTreeSet<&str>, &str)> {
        let hosts = self
            .values
            .iter()
            .filter_map(|((subject, option), declared)| {
                let Subject::Host(name) = subject else {
                    return None;
                };
                let addresses: BTreeSet<&str> = declared
                    .iter()
                    .map(|declared| declared.value.as_str())
                    .collect();
                let is_meant = option == "address" && !other.has_subject(subject);
                is_meant.then_some((addresses, name.as_str()))
            });
        hosts.collect()
    }

    /// Whether the n-th member of each component was on the one host and is on the other now, or is on neither.
    fn members_move(&self, from: &str, new: &Self, to: &str) -> bool {
        let place = |hosts: &str, host: &str| hosts.split(", ").position(|other| other == host);
        self.subjects().all(|subject| {
            let lists = self
                .single_value(subject, "on")
                .zip(new.single_value(subject, "on"));
            lists.is_none_or(|(before, after)| place(before, from) == place(after, to))
        })
    }

    fn has_value(&self, key: &(Subject, String), value: &str) -> bool {
        let mut declared = self.values.get(key).into_iter().flatten();
        declared.any(|declared| declared.value == value)
    }

    /// This old record with the new names of hosts, wherever the new one has them.
    pub(super) fn with_renamed_hosts(
        &self,
        renamed: &BTreeMap<String, String>,
        new: &Self,
    ) -> Self {
        let mut old = self.clone();
        if renamed.is_empty() {
            return old;
        }
        let new_name_of = |name: &str| renamed.get(name).map_or(name, String::as_str).to_owned();
        old.values = std::mem::take(&mut old.values)
            .into_iter()
            .map(|((subject, option), mut declared)| {
                let subject = match &subject {
                    Subject::Host(name) => Subject::Host(new_name_of(name)),
                    Subject::Cluster
                    | Subject::Component(_)
                    | Subject::Image(_)
                    | Subject::Network(_) => subject,
                };
                let key = (subject, option);
                for declared in &mut declared {
                    let names: Vec<String> = declared.value.split(", ").map(new_name_of).collect();
                    let value = names.join(", ");
                    // Other texts may have the same word.
                    if key.1 == "on" || new.has_value(&key, &value) {
                        declared.value = value;
                    }
                }
                (key, declared)
            })
            .collect();
        old
    }

    /// The new names of the cluster and of hosts, as changes.
    pub(super) fn rename_changes(
        &self,
        renamed: &BTreeMap<String, String>,
        new: &Self,
    ) -> Vec<Change> {
        let named = |subject, before: &str, after: &str| Change {
            subject,
            option: "name".to_owned(),
            before: Some(before.to_owned()),
            after: Some(after.to_owned()),
            origin: None,
            cost: None,
            instead: None,
            changed_default: None,
        };
        let cluster = self.name.as_deref().zip(new.name.as_deref());
        // The setting for the former name says it already.
        let cluster = cluster.filter(|(before, after)| {
            before != after && new.former_name().is_none_or(|known_as| known_as != *before)
        });
        let cluster = cluster.map(|(before, after)| named(Subject::Cluster, before, after));
        let hosts = renamed.iter().map(|(before, after)| {
            let subject = Subject::Host(after.clone());
            let addresses = new.values.get(&(subject.clone(), "address".to_owned()));
            let address = addresses.and_then(|addresses| addresses.first());
            Change {
                origin: address.and_then(|declared| declared.origin.clone()),
                instead: Some(format!("it has the same addresses and members, so it is treated as the same machine; before you copy its files, make sure that `ssh {after}` reaches it; its metrics start new series under that name")),
                ..named(subject, before, after)
            }
        });
        cluster.into_iter().chain(hosts).collect()
    }
}

/// The name of the cluster in the first line of its settings.
pub(super) fn parse_cluster_name(text: &str) -> Option<&str> {
    let mut comments = text.lines().filter(|line| line.starts_with('#'));
    let named = comments.find_map(|line| line.split_once(" from the cluster "));
    let (name, _) = named?.1.split_once(';')?;
    Some(name)
}
