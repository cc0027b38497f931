//! Whether backups are made often enough, and are small enough, for what the cluster claims.

use std::collections::BTreeMap;

use crate::check::recovery::{Backup, backups_of, likely_variable_name};
use crate::component::{Check, Rule, View, backticked, name_of};
use crate::literal::{Duration, Name};
use crate::report::{Origin, Report};

pub(super) const RPO_RULE: Rule = Rule {
    code: "L0216",
    ensures: "Ensure backups are made often enough for the claimed recovery point objective (RPO).",
    explain: r#"A backup holds what was there when it was made. Everything that was written since then is lost if the backup is all that
is left. With backups every 6 hours that take up to one hour, that is up to 7 hours of writes. A database with continuous
WAL archiving loses only the WAL that was not archived yet. The upload to an off-site bucket counts too if one host has both the data and the
backups, or with `.survives_break_in()`.

Back up more often, or claim an RPO that the schedule can meet. If only some components need it, give them a claim of their own:
`cluster.recovers(Recovery::to(&backups).of(&pg).losing("1m").within("30m"))`."#,
    source: "PostgreSQL, continuous archiving: archive_timeout; for scheduled backups, the longest interval of their schedule",
    check: Check::Described(check_rpo),
};

pub(super) const RTO_RULE: Rule = Rule {
    code: "L0217",
    ensures: "Ensure data can be restored within the claimed recovery time objective (RTO).",
    explain: r#"Lost data is read from the repository, sent to its host and written there. The compiler assumes one minute to start and
50 MiB a second for all data that there can be. This is conservative for current disks and networks, but no guarantee:
restore tests measure how long it really takes, and the metric `backup_restore_duration_seconds` has the result.
The download of all backups and all WAL from an off-site bucket counts too if one host has both the data and the backups, or with
`.survives_break_in()`.

The amount of data is `.data(…)` of the backups. Without it, the compiler assumes that the store's volume is full. Write the
amount that you expect, or claim a longer time."#,
    source: "the sequential speed of a network disk; restore tests measure the real one",
    check: Check::Described(check_rto),
};

/// A figure that a cluster claims, and the worse one that its backups promise.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ObjectiveGap<'a> {
    claim_origin: &'a Origin,
    claimed: Duration,
    achieved_origin: &'a Origin,
    achieved: Duration,
    /// The option that decides what is promised.
    option: &'static str,
    backups: &'a Name,
    /// Whether the claim names no component.
    is_general: bool,
    offsite_reason: Option<&'static str>,
}

fn check_rpo(view: &View<'_>, report: &mut Report) {
    let backups = backups_of(view);
    let mut gaps: BTreeMap<ObjectiveGap<'_>, Vec<&Name>> = BTreeMap::new();
    for Backup {
        store,
        repository,
        objectives: promise,
        offsite_reason,
        claim,
    } in &backups
    {
        let Some(claim) = claim else { continue };
        let Some(promise) = promise else {
            let name = name_of(*repository);
            report.push(
                RPO_RULE
                    .error(format!(
                        "`{name}` does not say how old its backups of `{store}` can be"
                    ))
                    .primary(repository.meta().name.origin.clone(), format!("backs up `{store}`"))
                    .secondary(claim.origin.clone(), "this claim cannot be checked")
                    .help(format!(
                        "implement `Component::promises` of `{name}`, and `Component::data` of `{store}`"
                    )),
            );
            continue;
        };
        let Some(claimed) = &claim.value.rpo else {
            continue;
        };
        if promise.rpo.value > claimed.value {
            let gap = ObjectiveGap {
                claim_origin: &claimed.origin,
                claimed: claimed.value,
                achieved_origin: &promise.rpo.origin,
                achieved: promise.rpo.value,
                option: promise.rpo_option,
                backups: name_of(*repository),
                is_general: claim.value.of.is_empty(),
                offsite_reason: *offsite_reason,
            };
            gaps.entry(gap).or_default().push(store);
        }
    }
    for (gap, stores) in gaps {
        let ObjectiveGap {
            claimed,
            achieved,
            option,
            backups,
            ..
        } = gap;
        let title = format!(
            "{} may lose {achieved}, but the cluster claims at most {claimed}",
            backticked(&stores)
        );
        let mut finding = RPO_RULE
            .error(title)
            .primary(
                gap.claim_origin.clone(),
                format!("claims at most {claimed}"),
            )
            .secondary(
                gap.achieved_origin.clone(),
                format!("`{option}` of `{backups}` allows {achieved}"),
            );
        if let Some(because) = gap.offsite_reason {
            finding = finding.note(format!(
                "{because}, so the upload to the off-site copy counts too"
            ));
        }
        if let (true, Some(first)) = (gap.is_general, stores.first()) {
            finding = finding.note(format!(
                "components with other needs can have a claim of their own, with `.of(&{})`",
                likely_variable_name(first)
            ));
        }
        let scope = if gap.is_general {
            " for all its stores"
        } else {
            ""
        };
        report.push(finding.help(format!(
            "change `{option}` of `{backups}` so that less is lost; or weaken the claim{scope}, with `.losing(\"{achieved}\")`"
        )));
    }
}

fn check_rto(view: &View<'_>, report: &mut Report) {
    for backup in backups_of(view) {
        let (Some(claim), Some(promise)) = (backup.claim, &backup.objectives) else {
            continue;
        };
        let (promised, store) = (promise.rto, backup.store);
        let claimed = claim.value.within.as_ref();
        let Some(claimed) = claimed.filter(|claimed| promised > claimed.value) else {
            continue;
        };
        let (longest, backups) = (claimed.value, name_of(backup.repository));
        let place = backup.repository.meta().name.origin.clone();
        report.push(
            RTO_RULE
                .error(format!(
                    "restoring `{store}` takes {promised}, but the claim is {longest}"
                ))
                .primary(claimed.origin.clone(), format!("claims at most {longest}"))
                .secondary(place, format!("`{backups}` has this much data to restore"))
                .help(format!(
                    "write the amount of data in `.data(…)` of `{backups}`, because without it full volumes are assumed; or weaken the claim, with `.within(\"{promised}\")`"
                )),
        );
    }
}
