//! Whether claims are complete, and about data that is backed up.

use crate::check::group_by_shared_key;
use crate::check::recovery::{backups_of, likely_variable_name};
use crate::component::{Check, Cluster, Component, Rule, View, backticked, label_origins, name_of};
use crate::literal::Name;
use crate::model::Recovery;
use crate::report::{Diagnostic, Origin, Report};

pub(super) const CLAIM_COVERAGE_RULE: Rule = Rule {
    code: "L0213",
    ensures: "Ensure a cluster that claims recovery claims it for all data that is backed up.",
    explain: r#"`cluster.recovers(Recovery::to(&backups).of(&pg).losing("1m").within("30m"))` gives `pg` an RPO and an RTO. If `backups`
also holds other data, readers of the runbook would expect figures for that too, and nothing would check how old its backups can be.

Name the component in a claim, or add a claim without `.of(…)`, which is about everything that no other claim names."#,
    source: "the meaning of the claim",
    check: Check::Described(check_claim_coverage),
};

pub(super) const CLAIMS_RULE: Rule = Rule {
    code: "L0214",
    ensures: "Ensure a claim `recovers(…)` is about data that is backed up, and that each component is in one claim only.",
    explain: r#"`cluster.recovers(Recovery::to(&backups).of(&pg).losing("1m").within("30m"))` claims that `pg` can be restored from
`backups`. If `backups` does not back up `pg`, there is nothing to restore. Two claims about one
component would promise two different things, and readers of the runbook could not tell which one holds.

A claim without `.of(…)` is about everything that is backed up there and that no other claim names. `.except(&cache, "it
fills again")` has the effect of `.may_be_lost(…)` on that component. Later readers have to know whether the reason still holds,
so it is required. Data that is backed up is not lost, so it needs no exception.

Name the component where the backups are described, such as `Backups::new("backups").of(&pg)`, and once in a claim."#,
    source: "the meaning of the claim",
    check: Check::Described(check_claims),
};

pub(super) const OBJECTIVES_SET_RULE: Rule = Rule {
    code: "L0215",
    ensures: "Ensure a claim `recovers(…)` has an RPO (how much data may be lost) and an RTO (how long a restore may take).",
    explain: r#"Every backup restores something eventually. A claim with neither an RPO nor an RTO is met by last year's
backup that takes a week to restore, so it says nothing to the people who rely on it.

Ask how much work people can repeat, and how long they can wait. Then write both: `.losing("1h")` is the recovery point
objective (RPO): the last hour of writes may be lost. `.within("2h")` is the recovery time objective (RTO): the data is
restored two hours after somebody starts."#,
    source: "the meaning of the claim",
    check: Check::Described(check_objectives_set),
};

fn check_claim_coverage(view: &View<'_>, report: &mut Report) {
    let (claims, backups) = (&view.cluster.recovers, backups_of(view));
    let backup_components = Vec::from_iter(backups.iter().map(|backup| name_of(backup.repository)));
    // `L0214` reports a claim about other backups.
    let is_valid = claims
        .iter()
        .all(|it| backup_components.contains(&&it.value.backups));
    let Some(claim) = claims.first().filter(|_| is_valid) else {
        return;
    };
    for (component, _) in &view.declared {
        let (meta, store) = (component.meta(), name_of(*component));
        let mut store_backups = backups.iter().filter(|backup| backup.store == store);
        let Some(backup) = store_backups
            .clone()
            .find(|backup| backup.objectives.is_some())
        else {
            continue;
        };
        if store_backups.any(|backup| backup.claim.is_some()) || view.cluster.may_lose_data(meta) {
            continue;
        }
        let [backup_component, named] =
            [name_of(backup.repository), store].map(likely_variable_name);
        report.push(
            CLAIM_COVERAGE_RULE
                .error(format!("no recovery claim covers the data of `{store}`"))
                .primary(meta.name.origin.clone(), "is backed up, but no claim covers it")
                .secondary(claim.origin.clone(), "the cluster claims that lost data can be restored")
                .help(format!(
                    "add `.recovers(Recovery::to(&{backup_component}).of(&{named}).losing(\"1d\").within(\"2h\"))` to the cluster"
                )),
        );
    }
}

fn check_claims(view: &View<'_>, report: &mut Report) {
    let cluster = view.cluster;
    for claim in &cluster.recovers {
        let Some(backup_component) = find_component(cluster, &claim.value.backups) else {
            report.push(missing_component_finding(
                view,
                &claim.value.backups,
                &claim.origin,
            ));
            continue;
        };
        if backup_component.backs_up().is_empty() {
            let name = name_of(backup_component);
            report.push(
                CLAIMS_RULE
                    .error(format!("`{name}` has no backups to restore from"))
                    .primary(claim.origin.clone(), format!("claims that data can be restored from `{name}`"))
                    .secondary(backup_component.meta().name.origin.clone(), "backs up nothing")
                    .help("name a component that makes backups, such as `Backups::new(\"backups\").of(&pg)`"),
            );
            continue;
        }
        check_claimed_components(view, &claim.value, backup_component, report);
        check_excepted_components(view, &claim.value, backup_component, report);
    }
    check_duplicate_claims(cluster, report);
}

/// Checks the components that a claim names.
fn check_claimed_components(
    view: &View<'_>,
    claim: &Recovery,
    backup_component: &dyn Component,
    report: &mut Report,
) {
    let (backups, copied) = (name_of(backup_component), backup_component.backs_up());
    for set in &claim.of {
        let store = &set.value;
        if find_component(view.cluster, store).is_none() {
            report.push(missing_component_finding(view, store, &set.origin));
        } else if !copied.contains(&store) {
            let place = backup_component.meta().name.origin.clone();
            let title =
                format!("`{store}` cannot be restored from `{backups}`, which does not back it up");
            report.push(
                CLAIMS_RULE
                    .error(title)
                    .primary(
                        set.origin.clone(),
                        format!("claims that `{store}` can be restored"),
                    )
                    .secondary(place, format!("backs up {}", backticked(&copied)))
                    .help(format!(
                        "add `.of(&{})` where `{backups}` is described",
                        likely_variable_name(store)
                    )),
            );
        }
    }
}

/// Checks the components whose data may be lost.
fn check_excepted_components(
    view: &View<'_>,
    claim: &Recovery,
    backup_component: &dyn Component,
    report: &mut Report,
) {
    let (backups, copied) = (name_of(backup_component), backup_component.backs_up());
    for (store, reason) in &claim.except {
        let origin = &reason.origin;
        if find_component(view.cluster, store).is_none() {
            report.push(missing_component_finding(view, store, origin));
        } else if copied.contains(&store) {
            let place = backup_component.meta().name.origin.clone();
            report.push(
                CLAIMS_RULE
                    .error(format!(
                        "`{store}` may be lost, but `{backups}` backs it up"
                    ))
                    .primary(origin.clone(), "says that its data may be lost")
                    .secondary(place, format!("backs up {}", backticked(&copied)))
                    .help(format!(
                        "remove the exception, or take it out of `{backups}`"
                    )),
            );
        } else if !reason.value.chars().any(char::is_alphabetic) {
            report.push(
                CLAIMS_RULE
                    .error(format!("`{store}` may be lost without a reason"))
                    .primary(origin.clone(), "the reason has no words")
                    .help("write in a few words why its data may be lost: `\"it fills itself again\"`"),
            );
        }
    }
}

/// Reports components that several claims are about.
fn check_duplicate_claims(cluster: &Cluster, report: &mut Report) {
    let named = cluster.recovers.iter().flat_map(|claim| &claim.value.of);
    for (store, places) in group_by_shared_key(named.map(|set| (&set.value, &set.origin))) {
        let finding = CLAIMS_RULE.error(format!("`{store}` is claimed {} times", places.len()));
        let places = places.into_iter();
        let places =
            places.map(|origin| (origin, format!("claims that `{store}` can be restored")));
        report
            .push(label_origins(finding, places).help(format!("name `{store}` in one claim only")));
    }
    let general = cluster.recovers.iter();
    let general = general.filter(|claim| claim.value.of.is_empty());
    let general = general.map(|claim| (&claim.value.backups, &claim.origin));
    for (backups, places) in group_by_shared_key(general) {
        let title = format!(
            "{} claims are about everything from `{backups}`",
            places.len()
        );
        let places = places.into_iter();
        let places = places.map(|origin| (origin, "names no component".to_owned()));
        let finding = label_origins(CLAIMS_RULE.error(title), places);
        report.push(
            finding.help("say with `.of(…)` what each claim is about; one may be about the rest"),
        );
    }
}

fn find_component<'c>(cluster: &'c Cluster, name: &Name) -> Option<&'c dyn Component> {
    let mut all = cluster.components.iter();
    let found = all.find(|component| &component.meta().name.value == name)?;
    Some(found.as_ref())
}

/// A claim about a component that was never added.
fn missing_component_finding(view: &View<'_>, name: &Name, origin: &Origin) -> Diagnostic {
    let cluster = view.site.folder;
    CLAIMS_RULE
        .error(format!(
            "the claim names `{name}`, which is not in cluster `{cluster}`"
        ))
        .primary(origin.clone(), format!("there is no `{name}`"))
        .help(format!(
            "add `{name}` to this cluster with `cluster.add(…)`"
        ))
}

fn check_objectives_set(view: &View<'_>, report: &mut Report) {
    let refused = &view.cluster.refused;
    // `L0102` reports a figure that cannot be read.
    let is_refused = |option: &str| refused.iter().any(|refused| refused.option == option);
    for claim in &view.cluster.recovers {
        let Recovery { rpo, within, .. } = &claim.value;
        let lacks_rpo = rpo.is_none() && !is_refused("losing");
        let lacks_rto = within.is_none() && !is_refused("within");
        let (what, help) = match (lacks_rpo, lacks_rto) {
            (false, false) => continue,
            (true, false) => ("how much may be lost (RPO)", "add `.losing(\"1h\")`"),
            (false, true) => ("how long a restore takes (RTO)", "add `.within(\"2h\")`"),
            (true, true) => ("its RPO or its RTO", "add `.losing(\"1h\").within(\"2h\")`"),
        };
        report.push(
            OBJECTIVES_SET_RULE
                .error(format!("a recovery claim does not state {what}"))
                .primary(
                    claim.origin.clone(),
                    "claims that lost data can be restored",
                )
                .help(format!(
                    "{help}, with values that the data's users can accept"
                )),
        );
    }
}
