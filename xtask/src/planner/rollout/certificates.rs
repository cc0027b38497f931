//! Certificates that differ between this machine and a host.
//!
//! In: the digests of those that the members of a host have read. Out: what it costs to give them today's.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::literal::Name;
use lurus_spec::plan::{Content, Cost, Member, Plan, Tls, Workload};
use lurus_spec::targets::hosts::Hosts;
use lurus_spec::targets::{CertificateHolder, holders};

use super::FactsByHost;
use crate::backend::served_certificates;
use crate::observe::facts::HostFacts;
use crate::observe::hosts::Observed;
use crate::observe::secrets::{HostSecrets, LocalSecrets};
use crate::planner::canary::{Canary, backup_name, remove_backup};
use crate::step::Stage;
use crate::system::target::On;

/// Whether a member may have loaded another certificate for TLS between members than the one of this clone.
fn is_renewed(secrets: &HostSecrets, facts: &HostFacts, member: &Member) -> bool {
    let path = format!("{}/{}/{}", Tls::FOLDER, member.name, Content::CHAIN);
    secrets.has_other_certificate(facts, &path) || facts.marks.contains(&backup_name(member))
}

/// The running members that get a new certificate, in the order in which they would try it; and whether the first has begun to.
fn canary_candidates<'a>(
    plan: &'a Plan,
    holders: &'a [CertificateHolder<'a>],
    observed: &Observed,
    secrets: &LocalSecrets,
) -> (Vec<Canary<'a>>, bool) {
    let mut candidates = Canary::candidates(On::Hosts, plan, holders);
    candidates.retain(|&Canary { member, .. }| {
        let (host, name) = (member.host.as_str(), member.name.as_str());
        observed.hosts.get(host).is_some_and(|facts| {
            facts.is_running(name)
                && facts.foreign_containers.is_empty()
                && is_renewed(secrets.of(host), facts, member)
        })
    });
    // After an interruption, the same member goes first again: only then are its old files put back.
    let has_begun = |Canary { member, .. }: &Canary<'_>| {
        observed.hosts[member.host.as_str()]
            .marks
            .contains(&backup_name(member))
    };
    candidates.sort_by_key(|canary| !has_begun(canary));
    let is_resumed = candidates.first().is_some_and(has_begun);
    (candidates, is_resumed)
}

/// Components with their checks, of which [`canary_stage`] needs one that passes. A check that fails already says nothing about a certificate.
pub(crate) fn canary_checks(
    plan: &Plan,
    observed: &Observed,
    secrets: &LocalSecrets,
) -> Vec<(Name, Vec<String>)> {
    let holders = holders(&Hosts, plan);
    let (candidates, is_resumed) = canary_candidates(plan, &holders, observed, secrets);
    let mut seen = BTreeSet::new();
    let checks = candidates.iter().filter_map(|canary| {
        let component = &canary.holder.workload.component;
        (!is_resumed && seen.insert(component)).then(|| (component.clone(), canary.checks(0)))
    });
    checks.collect()
}

/// The stage in which one member tries its new certificate, before anything else changes.
pub(super) fn canary_stage(
    plan: &Plan,
    observed: &Observed,
    secrets: &LocalSecrets,
) -> Option<Stage> {
    let holders = holders(&Hosts, plan);
    let (candidates, is_resumed) = canary_candidates(plan, &holders, observed, secrets);
    let is_healthy =
        |canary: &Canary<'_>| observed.healthy.contains(&canary.holder.workload.component);
    let canary = candidates
        .iter()
        .find(|one| is_resumed || is_healthy(one))?;
    Some(canary.stage(served_certificates::lines(
        On::Hosts,
        plan,
        canary.holder,
        canary.member,
    )))
}

/// What makes a running member use the certificates of this clone.
pub(crate) fn renewal_actions(
    secrets: &HostSecrets,
    facts: &HostFacts,
    workload: &Workload,
    member: &Member,
) -> Vec<Cost> {
    let provided = workload.provided_files.iter();
    let provided = provided.filter(|files| {
        secrets.has_other_certificate(facts, &format!("{}/{}", files.name, Content::CHAIN))
    });
    let serves = workload
        .tls
        .iter()
        .filter_map(|tls| tls.server_certificate.as_ref());
    let serves = serves.filter(|_| is_renewed(secrets, facts, member));
    let costs = provided
        .map(|files| &files.cost)
        .chain(serves.map(|serves| &serves.renewal_cost));
    costs.cloned().collect()
}

/// By host, the lines that verify that running members serve their renewed certificates.
pub(crate) fn verification_commands(
    plan: &Plan,
    hosts: &FactsByHost<'_>,
    secrets: &LocalSecrets,
) -> BTreeMap<String, Vec<String>> {
    let mut all: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for holder in &holders(&Hosts, plan) {
        for member in holder.members {
            let (host, name) = (member.host.as_str(), member.name.as_str());
            if let Some(facts) = hosts.get(host)
                && facts.is_running(name)
                && is_renewed(secrets.of(host), facts, member)
            {
                let lines = all.entry(host.to_owned()).or_default();
                lines.extend(served_certificates::lines(On::Hosts, plan, holder, member));
                if facts.marks.contains(&backup_name(member)) {
                    lines.push(remove_backup(plan, member));
                }
            }
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use lurus_spec::targets::compose::ObservedContainer;

    use super::*;

    #[test]
    fn a_newer_certificate_is_tried_and_read_and_another_authority_refused() {
        let compiled = crate::fixture::minimal_with_tls();
        let plan = &compiled.plans["hosts"];
        let (workload, member) = plan.member(&"pgbouncer-1".parse().unwrap()).unwrap();
        let certificates = |ca: &str, own: &str| {
            let files = [("ca.crt", ca), ("tls.crt", own)];
            BTreeMap::from(
                files.map(|(file, sum)| (format!("tls.d/pgbouncer-1/{file}"), sum.to_owned())),
            )
        };
        let here = |ca, own| HostSecrets {
            certificates: certificates(ca, own),
            ..HostSecrets::default()
        };
        let mut facts = HostFacts {
            certificates: certificates("old", "old"),
            containers: ObservedContainer::parse("1\tpgbouncer-1\trunning\tUp\ti\td\tf"),
            ..HostFacts::default()
        };
        let found = |secrets: HostSecrets| {
            (
                renewal_actions(&secrets, &facts, workload, member),
                secrets.has_other_ca(&facts),
            )
        };
        assert_eq!(found(here("old", "old")), (Vec::new(), false));
        assert_eq!(
            found(here("old", "new")),
            (vec![Cost::signal("HUP")], false)
        );
        assert!(found(here("new", "new")).1);

        let goes_first = |facts: &HostFacts, own, is_healthy: bool| {
            let secrets = LocalSecrets([("node-1".to_owned(), here("old", own))].into());
            let mut observed = Observed::default();
            observed.hosts.insert("node-1".to_owned(), facts.clone());
            let checks = canary_checks(plan, &observed, &secrets).into_iter();
            observed
                .healthy
                .extend(checks.filter(|_| is_healthy).map(|(name, _)| name));
            canary_stage(plan, &observed, &secrets).is_some_and(|stage| !stage.undo.is_empty())
        };
        assert!(goes_first(&facts, "new", true));
        assert!(!goes_first(&facts, "new", false) && !goes_first(&facts, "old", true));
        facts.marks.insert(backup_name(member));
        assert!(goes_first(&facts, "old", false));
    }
}
