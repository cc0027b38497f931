//! Finds clusters and hosts that were renamed. Input: the files that were generated, and the description. Output: the old and
//! the new name of each cluster, and the old files under the new names.
//!
//! A cluster that is no longer described and a new cluster are the same one if the new one says so, or if most of their
//! hosts and most of their components have the same names. This module must not depend on any product.

use std::collections::BTreeSet;

use lurus_spec::Compiled;
use lurus_spec::plan::Platform as _;
use lurus_spec::settings::{NAME, Record, Subject};
use lurus_spec::targets::hosts::Hosts;

use crate::repo::description::Description;
use crate::repo::sync::Baseline;

/// A cluster that was renamed.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Renamed {
    pub(crate) from: String,
    pub(crate) to: String,
    /// The name on the machines, under which its data is found.
    pub(crate) deployed_name: String,
    /// Whether the description keeps that name on the machines.
    pub(crate) keeps_name: bool,
}

/// Finds renamed clusters and hosts, and treats the old files of each as files of its new name.
pub(crate) fn apply_renames(before: &mut Baseline, description: &Description) -> Vec<Renamed> {
    let clusters = before.clusters();
    let mut removed: Vec<String> = clusters.iter().map(ToString::to_string).collect();
    removed.retain(|name| !description.all_clusters.contains_key(name));
    let is_new = |compiled: &&Compiled| !clusters.contains(compiled.name.as_str());
    let mut new: Vec<&Compiled> = description.compiled.iter().filter(is_new).collect();
    let mut all = Vec::new();
    for from in removed {
        let Some(text) = before.text(&format!("{from}/{NAME}")) else {
            continue;
        };
        let record = Record::parse(&text);
        let deployed_name = record.former_name().unwrap_or(&from);
        let scored = new.iter().enumerate().filter_map(|(at, compiled)| {
            let keeps_name = compiled.deployed_name() == deployed_name;
            let score = similarity(&record, &compiled.record);
            (keeps_name || score.is_some()).then_some((keeps_name, score, at))
        });
        if let Some((keeps_name, _, at)) = scored.max() {
            all.push(Renamed {
                to: new.remove(at).name.to_string(),
                deployed_name: deployed_name.to_owned(),
                keeps_name,
                from,
            });
        }
    }
    for Renamed { from, to, .. } in &all {
        before.rename(from, to);
    }
    for compiled in &description.compiled {
        let name = &compiled.name;
        let record = before.text(&format!("{name}/{NAME}"));
        let record = record.map_or_default(|text| Record::parse(&text));
        // Only this target has a folder for each host.
        let folder = format!("{name}/{}", Hosts.name());
        for (from, to) in record.renamed_hosts(&compiled.record) {
            before.rename(&format!("{folder}/{from}"), &format!("{folder}/{to}"));
        }
    }
    all
}

/// The number of hosts and components that two descriptions share; `None` unless they share most of both.
fn similarity(one: &Record, other: &Record) -> Option<usize> {
    let names = |record: &Record, is_host: bool| -> BTreeSet<Subject> {
        let subjects = record.subjects();
        let wanted = subjects.filter(|subject| match is_host {
            true => matches!(subject, Subject::Host(_)),
            false => matches!(subject, Subject::Component(_)),
        });
        wanted.cloned().collect()
    };
    let shared = [true, false].map(|is_host| {
        let (one, other) = (names(one, is_host), names(other, is_host));
        let shared = one.intersection(&other).count();
        (2 * shared > one.union(&other).count()).then_some(shared)
    });
    let [hosts, components] = shared;
    Some(hosts? + components?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn most_hosts_and_most_components_make_a_cluster() {
        let record = |hosts: &[&str], components: &[&str]| {
            let hosts = hosts
                .iter()
                .map(|name| format!("host {name} cores = \"4\"\n"));
            let components = components
                .iter()
                .map(|name| format!("component {name} = \"x\"\n"));
            Record::parse(&hosts.chain(components).collect::<String>())
        };
        let shop = record(&["a", "b", "c"], &["pg", "redis", "nats"]);
        assert_eq!(similarity(&shop, &shop), Some(6));
        let grown = record(&["a", "b", "c", "d"], &["pg", "redis"]);
        assert_eq!(similarity(&shop, &grown), Some(5));
        // Another team on its own hosts, and another cluster on the same hosts.
        let others = record(&["x", "y", "z"], &["pg", "redis", "nats"]);
        assert_eq!(similarity(&shop, &others), None);
        let beside = record(&["a", "b", "c"], &["clickhouse", "grafana", "nats"]);
        assert_eq!(similarity(&shop, &beside), None);
    }
}
