//! Certificates that differ between this machine and a host.
//!
//! In: the digests of those that the members of a host have read. Out: what it costs to give them today's.

use std::collections::BTreeMap;

use camino::{Utf8Path, Utf8PathBuf};
use lurus_spec::file_tree::digest;
use lurus_spec::ir::Plan;
use lurus_spec::plan::{Content, Cost, Member, Tls, Workload};
use lurus_spec::targets::holders;
use lurus_spec::targets::hosts::Hosts;

use super::facts::HostFacts;
use super::steps::FactsByHost;
use crate::secrets::served;
use crate::target::On;

/// Whether a host has a provided file, and this machine another one in the folder of that host.
fn differs(folder: &Utf8Path, facts: &HostFacts, path: &str) -> bool {
    let here = std::fs::read(folder.join("provided").join(path));
    let both = facts.certificates.get(path).zip(here.ok());
    both.is_some_and(|(facts, here)| *facts != digest(&here))
}

/// What makes a running member use the certificates in `folder`.
pub(super) fn renewals(
    folder: &Utf8Path,
    facts: &HostFacts,
    workload: &Workload,
    member: &Member,
) -> Vec<Cost> {
    let provided = workload.provided.iter();
    let provided = provided.map(|own| (own.name.to_string(), &own.cost));
    let serves = workload.tls.iter().filter_map(|tls| tls.serves.as_ref());
    let serves = serves.map(|own| (format!("{}/{}", Tls::FOLDER, member.name), &own.renewal));
    let all = provided.chain(serves);
    let changed =
        all.filter(|(name, _)| differs(folder, facts, &format!("{name}/{}", Content::CHAIN)));
    changed.map(|(_, cost)| cost.clone()).collect()
}

/// By host, the lines that verify that running members serve their renewed certificates. `folder` gives the generated folder of a host.
pub(super) fn verifications(
    plan: &Plan,
    hosts: &FactsByHost<'_>,
    folder: impl Fn(&str) -> Utf8PathBuf,
) -> BTreeMap<String, Vec<String>> {
    let mut all: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for holder in &holders(&Hosts, plan) {
        for member in holder.members {
            let (host, name) = (member.host.as_str(), member.name.as_str());
            let path = format!("{}/{name}/{}", Tls::FOLDER, Content::CHAIN);
            let facts = hosts.get(host);
            if facts.is_some_and(|facts| facts.runs(name) && differs(&folder(host), facts, &path)) {
                let lines = served::lines(On::Hosts, plan, holder, member);
                all.entry(host.to_owned()).or_default().extend(lines);
            }
        }
    }
    all
}

/// Whether members of a host trust another authority than this machine has. Its certificates would cut them off from the others.
pub(super) fn has_other_authority(folder: &Utf8Path, facts: &HostFacts) -> bool {
    let mut paths = facts.certificates.keys();
    paths.any(|path| {
        path.starts_with(Tls::FOLDER) && path.ends_with("/ca.crt") && differs(folder, facts, path)
    })
}

#[cfg(test)]
mod tests {
    use lurus_spec::model::Encryption;

    use super::*;

    #[test]
    fn a_newer_certificate_is_read_and_another_authority_refused() {
        let mut clusters = released::clusters();
        clusters.retain(|cluster| cluster.name.value.as_str() == "minimal");
        let compiled =
            lurus_spec::ir::compile(&clusters.remove(0).encryption(Encryption::Required));
        let plan = &compiled.unwrap().plans["hosts"];
        let (workload, member) = plan.member(&"pgbouncer-1".parse().unwrap()).unwrap();
        let folder = tempfile::tempdir().unwrap();
        let folder = Utf8Path::from_path(folder.path()).unwrap();
        let own = folder.join("provided/tls.d/pgbouncer-1");
        std::fs::create_dir_all(&own).unwrap();
        let mut facts = HostFacts::default();
        for file in ["ca.crt", "tls.crt"] {
            std::fs::write(own.join(file), "old").unwrap();
            facts
                .certificates
                .insert(format!("tls.d/pgbouncer-1/{file}"), digest(b"old"));
        }
        let found = || {
            (
                renewals(folder, &facts, workload, member),
                has_other_authority(folder, &facts),
            )
        };
        assert_eq!(found(), (Vec::new(), false));
        std::fs::write(own.join("tls.crt"), "new").unwrap();
        assert_eq!(found(), (vec![Cost::signal("HUP")], false));
        std::fs::write(own.join("ca.crt"), "new").unwrap();
        assert!(found().1);
    }
}
