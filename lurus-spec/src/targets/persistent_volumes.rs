//! Where a running cluster keeps its data, according to the generated files of a target.
//!
//! Each target reads this from its own files, so that a change that would leave data behind is found before it is written.

use std::collections::{BTreeMap, BTreeSet};

/// The names by which a platform finds the data of members.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PersistentVolumes {
    /// The projects or namespaces of the volumes, such as `project lurus-shop` or `namespace lurus-shop`, each with the command
    /// that stops everything in it.
    pub namespaces: BTreeMap<String, String>,
    /// The members that use each volume.
    pub volumes: BTreeMap<String, BTreeSet<String>>,
    /// All members, also those without data.
    pub members: BTreeSet<String>,
}

impl PersistentVolumes {
    /// Adds the data of another file of the same cluster and target.
    pub fn extend(&mut self, other: Self) {
        self.namespaces.extend(other.namespaces);
        self.members.extend(other.members);
        for (volume, users) in other.volumes {
            self.volumes.entry(volume).or_default().extend(users);
        }
    }

    /// The data that is no longer found when `after` replaces this, one sentence for each case.
    pub fn lost_data(&self, after: &Self) -> Vec<String> {
        let mut lost = Vec::new();
        let removed = |space: &&String| !after.namespaces.contains_key(*space);
        let is_new = |space: &&String| !self.namespaces.contains_key(*space);
        let removed = self.namespaces.keys().filter(removed);
        for (before, now) in removed.zip(after.namespaces.keys().filter(is_new)) {
            lost.push(format!(
                "{before} becomes {now}: every volume starts empty, and what runs in {before} keeps running until `{}`",
                self.namespaces[before]
            ));
        }
        let removed = self.volumes.keys();
        for volume in removed.filter(|volume| !after.volumes.contains_key(*volume)) {
            lost.push(format!(
                "nothing uses volume {volume} any more: its data stays there, unread"
            ));
        }
        for (volume, users) in &after.volumes {
            let users: Vec<&str> = users
                .intersection(&self.members)
                .map(String::as_str)
                .collect();
            if !self.volumes.contains_key(volume) && !users.is_empty() {
                lost.push(format!(
                    "volume {volume} of {} is new and starts empty: it does not have the current data",
                    users.join(", ")
                ));
            }
        }
        lost
    }
}

#[cfg(test)]
mod tests {
    use crate::targets::hosts::Hosts;
    use crate::targets::k3s::K3s;
    use crate::targets::{PersistentVolumes, Target};

    const COMPOSE: &str = "
name: lurus-x
services:
  a-1: {image: 'a:1', volumes: ['./config/a-1:/etc:ro', 'a-1-data:/data']}
  a-2: {image: 'a:1', volumes: ['a-2-data:/data']}
  b: {image: 'b:1'}
volumes: {a-1-data: {}, a-2-data: {}}
";

    const MANIFEST: &str = "\
kind: Namespace
metadata: {name: lurus-x}
---
kind: PersistentVolume
metadata: {name: x-a-1-data}
spec: {claimRef: {name: data-a-1}}
";

    /// What is lost when this is replaced in a file of a target.
    #[track_caller]
    fn check(target: &dyn Target, replace: &[(&str, &str)], expected: &[&str]) {
        let (path, old) = match target.name() {
            "k3s" => ("volumes.yaml", MANIFEST),
            _ => ("node-1/docker-compose.yml", COMPOSE),
        };
        let new = replace.iter().fold(old.to_owned(), |text, (from, to)| {
            assert!(text.contains(from), "{from} is not in the old text");
            text.replace(from, to)
        });
        let read_volumes = |text: &str| target.read_storage(path, text).unwrap();
        assert_eq!(read_volumes(old).lost_data(&read_volumes(&new)), expected);
        assert_eq!(
            target.read_storage("notes.txt", &new).unwrap(),
            PersistentVolumes::default()
        );
    }

    #[test]
    fn volumes_under_another_name_are_lost() {
        check(&Hosts, &[], &[]);
        check(&Hosts, &[("image: 'a:1'", "image: 'a:2'")], &[]);
        check(
            &Hosts,
            &[("a-1-data", "a-1-store")],
            &[
                "nothing uses volume a-1-data any more: its data stays there, unread",
                "volume a-1-store of a-1 is new and starts empty: it does not have the current data",
            ],
        );
        check(
            &K3s,
            &[("x-a-1-data", "x-a-1-store")],
            &[
                "nothing uses volume x-a-1-data any more: its data stays there, unread",
                "volume x-a-1-store of data-a-1 is new and starts empty: it does not have the current data",
            ],
        );
    }

    #[test]
    fn a_new_member_brings_its_own_volume() {
        check(
            &Hosts,
            &[
                (
                    "  b: {",
                    "  a-3: {image: 'a:1', volumes: ['a-3-data:/data']}\n  b: {",
                ),
                ("volumes: {a-1", "volumes: {a-3-data: {}, a-1"),
            ],
            &[],
        );
    }

    #[test]
    fn another_project_or_namespace_finds_nothing() {
        check(
            &Hosts,
            &[("name: lurus-x", "name: lurus-y")],
            &[
                "project lurus-x becomes project lurus-y: every volume starts empty, and what runs in project lurus-x keeps running until `docker compose --project-name lurus-x down`",
            ],
        );
        check(
            &K3s,
            &[("name: lurus-x", "name: lurus-y")],
            &[
                "namespace lurus-x becomes namespace lurus-y: every volume starts empty, and what runs in namespace lurus-x keeps running until `kubectl delete namespace/lurus-x`",
            ],
        );
    }
}
