//! The failures that components survive, and what can be restored.

use std::collections::BTreeSet;

use super::DeployedComponent;
use crate::check::loss::{
    SiteClaim, client_conditions, reached_by_lists, site_claims, survival_table,
};
use crate::check::recovery::is_lost_with;
use crate::component::Checked;
use crate::guarantees::{CLUSTER_SUBJECT, Fact, Kind, OUTAGE_PREFIX, Verb, Writer};
use crate::localization::format_list;
use crate::model::{Loss, Recovery};
use crate::product::rules::failover::failover_pause;

/// Above this, only claims count: going from ten instances to nine is no news.
const MAX_FAILURES: usize = 2;

pub(super) fn add_survival_facts(
    checked: &Checked<'_>,
    all: &[DeployedComponent<'_>],
    facts: &mut Vec<Fact>,
) {
    let cluster = checked.cluster;
    if cluster.development || cluster.may_be_lost.is_some() {
        Writer::new(facts, CLUSTER_SUBJECT, Kind::Recovery).allows("the loss of all data");
    }
    for one in all {
        if one.component.meta().may_be_lost.is_some() {
            Writer::new(facts, one.name, Kind::Recovery).allows("the loss of its data");
        }
    }
    if cluster.allows_one_member() {
        Writer::new(facts, CLUSTER_SUBJECT, Kind::Survival).allows("stores without failover");
    }
    for it in client_conditions(&checked.site, &checked.declarations) {
        if all.iter().any(|one| one.name == it.client) {
            let text = format!("the claimed time depends on its client of {}", it.server);
            let remark = format!("it has to set {}", it.setting);
            Writer::new(facts, it.client, Kind::Survival).add(Verb::Notes, &text, &remark);
        }
    }
    for site in site_claims(&checked.site, &checked.declarations) {
        add_site_facts(&site, facts);
    }
    let by_lists = reached_by_lists(&checked.site, &checked.declarations);
    for row in survival_table(checked) {
        let Some(deployed) = all.iter().find(|one| *one.name == row.component) else {
            continue;
        };
        let mut writer = Writer::new(facts, &row.component, Kind::Survival);
        for (domain, count) in [("host", Some(row.hosts)), ("zone", row.zones)] {
            match count.map(|count| count.min(MAX_FAILURES)) {
                None => {}
                Some(0) => writer.notes(&format!("one {domain} failure can stop it")),
                Some(count) => writer.ensures(&format!("tolerated {domain} failures >= {count}")),
            }
        }
        if let Some(time) = cluster.failover_time(&row.component)
            && let Some(pause) = failover_pause(deployed.component, &checked.site)
        {
            let for_lists = by_lists.contains(&row.component);
            let for_lists =
                for_lists.then(|| "if clients with a list of addresses set timeouts".to_owned());
            let remark = pause.client_setting;
            let remark = remark
                .map(|setting| format!("if clients set {setting}"))
                .or(for_lists);
            if remark.is_none() {
                writer.ensures("failover for clients with default settings");
            }
            let text = format!("claimed failover time <= {}", time.value);
            writer.add(Verb::Ensures, &text, &remark.unwrap_or_default());
        }
        let claims = cluster.survives.iter().map(|claim| &claim.value);
        for claim in claims.filter(|claim| !claim.except.contains(&row.component)) {
            writer.ensures(&claim_text(claim, claim.count));
        }
    }
}

/// The protection of a claim, for so many failures.
fn claim_text(claim: &Loss, count: usize) -> String {
    let domain = claim.domain;
    match &claim.named_domain {
        Some(name) => format!("the claim to survive the failure of {domain} {name}"),
        None => format!("the claim to survive {domain} failures >= {count}"),
    }
}

/// An outage is only noted, and what the site survives is ensured. As an exposure, an outage would weaken when it is first stated:
/// with the first claim, with a wider one, or after an upgrade from a release that said nothing about sites.
fn add_site_facts(site: &SiteClaim<'_>, facts: &mut Vec<Fact>) {
    let (claim, outages) = (site.claim, &site.outages);
    let subject = format!("{}/{}", site.edge, site.site);
    let mut writer = Writer::new(facts, subject, Kind::Survival);
    for outage in outages {
        writer.notes(&format!("{OUTAGE_PREFIX}{}", outage.condition_text()));
    }
    let smallest = outages.first();
    let survived = smallest.map_or(claim.count, |outage| outage.lost_domains.len() - 1);
    if survived > 0 {
        writer.ensures(&claim_text(claim, survived));
    }
    if claim.named_domain.is_none() {
        let single_failures = outages
            .iter()
            .filter(|outage| outage.lost_domains.len() == 1);
        let single_failures =
            BTreeSet::from_iter(single_failures.map(|outage| outage.lost_domains[0].to_string()));
        let text = format!(
            "{}s that can stop it alone <= {}",
            claim.domain,
            single_failures.len()
        );
        writer.add(Verb::Ensures, &text, &format_list(single_failures));
    }
}

/// The computed RTO is left out: it grows with the data, and the claim bounds it.
pub(super) fn add_recovery_facts(
    checked: &Checked<'_>,
    backup_component: &DeployedComponent<'_>,
    facts: &mut Vec<Fact>,
) {
    let site = &checked.site;
    for store in backup_component.component.backs_up() {
        let mut writer = Writer::new(facts, store, Kind::Recovery);
        writer.ensures("backups");
        let offsite = || backup_component.component.offsite_objectives(site, store);
        let is_beside = is_lost_with(
            backup_component.component,
            store,
            site,
            &checked.declarations,
        );
        let promise = is_beside.then(offsite).flatten();
        if let Some(promise) =
            promise.or_else(|| backup_component.component.recovery_objectives(site, store))
        {
            writer.ensures(&format!("RPO <= {}", promise.rpo.value));
            if promise.hosts.is_empty() {
                writer.ensures("backups outside the cluster");
            }
        }
        if let Some(promise) =
            offsite().filter(|_| backup_component.component.claims_intrusion_survival())
        {
            writer.ensures(&format!("RPO after a break-in <= {}", promise.rpo.value));
        }
        let Some(claim) = Recovery::about(&checked.cluster.recovers, store, backup_component.name)
        else {
            continue;
        };
        if let Some(rpo) = &claim.value.rpo {
            writer.ensures(&format!("claimed RPO <= {}", rpo.value));
        }
        if let Some(rto) = &claim.value.within {
            writer.ensures(&format!("claimed RTO <= {}", rto.value));
        }
    }
}
