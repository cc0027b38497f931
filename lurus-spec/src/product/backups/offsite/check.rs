//! Rules about the off-site copy, and about the claim that needs one.

use std::any::Any;

use crate::component::{Check, Cluster, Rule, View, backticked};
use crate::literal::Duration;
use crate::model::Setting;
use crate::product::backups::{Backups, Bucket};
use crate::product::common::address::InternalDestination;
use crate::report::{Diagnostic, Origin, Report};

const ADD_OFFSITE_HELP: &str =
    r#"add `.offsite(Bucket::new("https://s3.example.com", "lurus-offsite"))`"#;

pub(in crate::product::backups) const BREAK_IN: Rule = Rule {
    code: "L1310",
    ensures: "Ensure no host can delete the data and all its backups, if the backups claim to survive a break-in.",
    explain: r"The backup host has access to every store that it backs up. It also has the backups on its disk, or with `.s3(…)` a key
that deletes them. Whoever becomes root there can destroy both.

`.offsite(…)` adds a copy in a versioned bucket, whose key on the hosts cannot delete old versions. The compiler cannot see that bucket:
`cargo xtask backup CLUSTER --test` tries its protection, and `status` shows the result. A bucket on the backup host itself has
no such protection, and neither has one at Cloudflare R2, which keeps no versions.

The claim covers neither theft of data nor a break-in at the account that owns the bucket.",
    source: "the meaning of the claim",
    check: Check::Described(check_break_in),
};

pub(in crate::product::backups) const OPTIONS: Rule = Rule {
    code: "L1311",
    ensures: "Ensure an off-site copy has a repository on a disk, a bucket of its own and a usable retention period.",
    explain: r"`.offsite(…)` copies the repository's disk, so it excludes `.s3(…)`, which keeps no backups there. To change over,
rename `.s3(…)` to `.formerly_s3(…)`: the repository then imports the backups from that bucket.

A bucket holds one off-site copy, and only the target `hosts` makes one. Lifecycle rules count in whole days.
`.offsite_keep(…)`, `.offsite_months(…)` and `.formerly_s3(…)` have no effect without `.offsite(…)`.",
    source: "the meaning of the options",
    check: Check::Described(check_options),
};

pub(in crate::product::backups) const UNIQUE_BUCKET: Rule = Rule {
    code: "L1312",
    ensures: "Ensure no two clusters keep their off-site copies in one bucket.",
    explain: r"An off-site copy has the same folders in its bucket, whatever the name of its cluster. So only the first cluster that writes
there would have a copy, and the key of the other one could delete it.

Create a bucket for each cluster. If one function describes several clusters, pass the bucket to it. With `.s3(…)`, clusters can share a
bucket, because each has a folder with its name there.",
    source: "the layout of the off-site bucket",
    check: Check::CrossCluster(check_unique_bucket),
};

fn offsite_buckets(cluster: &Cluster) -> impl Iterator<Item = &Setting<Bucket>> {
    cluster.components.iter().filter_map(|component| {
        let component: &dyn Any = component.as_ref();
        component.downcast_ref::<Backups>()?.offsite.as_ref()
    })
}

fn check_unique_bucket(cluster: &Cluster, before: &[Cluster], report: &mut Report) {
    for bucket in offsite_buckets(cluster) {
        for other in before {
            let Some(other_bucket) =
                offsite_buckets(other).find(|it| it.value.is_same(&bucket.value))
            else {
                continue;
            };
            let (first, second) = (&other.name.value, &cluster.name.value);
            report.push(
                UNIQUE_BUCKET
                    .error(format!(
                        "`{first}` and `{second}` share their off-site bucket"
                    ))
                    .primary(
                        bucket.origin.clone(),
                        format!("`{second}` writes its copy here"),
                    )
                    .secondary(other_bucket.origin.clone(), format!("so does `{first}`"))
                    .help(format!(
                        "create another bucket for `{second}`, and name it here"
                    )),
            );
        }
    }
}

fn check_break_in(view: &View<'_>, report: &mut Report) {
    for (backups, _) in view.all::<Backups>() {
        report.extend(unprotected_finding(view, backups));
        let meta = &backups.meta;
        let (Some(claim), None, Some(host)) =
            (&backups.survives_break_in, &backups.offsite, backups.host())
        else {
            continue;
        };
        let stores = backticked(backups.of.iter().map(|set| &set.value));
        let (place, power, help) = match &backups.s3 {
            Some(bucket) => (
                bucket.origin.clone(),
                "a key that deletes in this bucket",
                format!("{ADD_OFFSITE_HELP}, and rename `.s3(…)` to `.formerly_s3(…)`"),
            ),
            None => (
                meta.blame(meta.on.as_ref()),
                "the only backups",
                ADD_OFFSITE_HELP.to_owned(),
            ),
        };
        report.push(
            BREAK_IN
                .error(format!(
                    "a break-in at {host} can delete the data and all its backups"
                ))
                .primary(place, format!("{host} has access to {stores}, and {power}"))
                .secondary(
                    claim.origin.clone(),
                    "claims that the backups survive a break-in",
                )
                .help(help),
        );
    }
}

fn internal_destination<'v>(view: &View<'v>, bucket: &Bucket) -> Option<InternalDestination<'v>> {
    InternalDestination::of(view, bucket.host()?)
}

/// An off-site copy whose address shows that the backup host can destroy it.
fn unprotected_finding(view: &View<'_>, backups: &Backups) -> Option<Diagnostic> {
    let (bucket, host) = (backups.offsite.as_ref()?, backups.host()?);
    let why = if internal_destination(view, &bucket.value) == Some(InternalDestination::Host(host))
    {
        format!("this is an address of {host}, which also has the backups")
    } else if bucket.value.host()?.ends_with(".r2.cloudflarestorage.com") {
        "Cloudflare R2 keeps no old versions of objects".to_owned()
    } else {
        return None;
    };
    let title = format!("a break-in at {host} can delete the off-site copy");
    let finding = match &backups.survives_break_in {
        Some(claim) => BREAK_IN.error(title).secondary(
            claim.origin.clone(),
            "claims that the backups survive a break-in",
        ),
        None => BREAK_IN.warning(title),
    };
    let finding = finding.primary(bucket.origin.clone(), why);
    Some(finding.help("name a bucket with versioning, at another site"))
}

/// Warns of buckets that are lost together with the data.
pub(in crate::product) fn check_external_addresses(
    view: &View<'_>,
    rule: &Rule,
    report: &mut Report,
) {
    for (backups, _) in view.all::<Backups>() {
        let name = &backups.meta.name.value;
        if let Some(bucket) = &backups.s3
            && let Some(place) =
                internal_destination(view, &bucket.value).filter(InternalDestination::is_cluster)
        {
            report.push(
                rule.warning(format!("the bucket of `{name}` is lost with the cluster"))
                    .primary(bucket.origin.clone(), place.to_string())
                    .help("name a bucket outside the cluster"),
            );
        }
        if let Some(bucket) = &backups.offsite
            && let Some(place) = internal_destination(view, &bucket.value)
            && unprotected_finding(view, backups).is_none()
        {
            report.push(
                rule.warning(format!(
                    "the off-site copy of `{name}` is lost with the site"
                ))
                .primary(bucket.origin.clone(), place.to_string())
                .help("name a bucket at another site"),
            );
        }
    }
}

fn check_options(view: &View<'_>, report: &mut Report) {
    const DAY: Duration = Duration::secs(24 * 60 * 60);
    const MAX_MONTHS: u32 = 120;
    let mut refuse = |title: String, place: &Origin, why: &str, help: &str| {
        let finding = OPTIONS.error(title).primary(place.clone(), why.to_owned());
        report.push(finding.help(help.to_owned()));
    };
    let mut used_buckets: Vec<&Bucket> = Vec::new();
    for (backups, _) in view.all::<Backups>() {
        let name = &backups.meta.name.value;
        let (keep, months) = (
            backups.offsite_keep.as_ref(),
            backups.offsite_months.as_ref(),
        );
        let Some(bucket) = &backups.offsite else {
            let places = [
                keep.map(|set| &set.origin),
                months.map(|set| &set.origin),
                backups.formerly_s3.as_ref().map(|set| &set.origin),
            ];
            for place in places.into_iter().flatten() {
                let title = format!("`{name}` has no off-site copy");
                refuse(title, place, "this option needs one", ADD_OFFSITE_HELP);
            }
            continue;
        };
        if let Some(s3) = &backups.s3 {
            refuse(
                format!("`{name}` has no backups on its disk to copy off-site"),
                &s3.origin,
                "keeps them in this bucket instead",
                "rename `.s3(…)` to `.formerly_s3(…)`, which imports its backups; or remove it if there are none yet",
            );
        }
        if let Some(keep) = keep.filter(|set| set.value < DAY) {
            refuse(
                format!("`{name}` keeps old versions off-site for less than a day"),
                &keep.origin,
                "a break-in has to be noticed within this time",
                r#"write `.offsite_keep("30d")`"#,
            );
        }
        if let Some(months) = months.filter(|set| set.value > MAX_MONTHS) {
            refuse(
                format!("`{name}` keeps monthly copies for more than ten years"),
                &months.origin,
                "this is a number of months",
                "write `.offsite_months(12)` for a year",
            );
        }
        if used_buckets.iter().any(|other| bucket.value.is_same(other)) {
            refuse(
                format!("`{name}` shares its off-site bucket with other backups"),
                &bucket.origin,
                "a bucket holds one copy",
                "create another bucket, and name it here",
            );
        }
        used_buckets.push(&bucket.value);
        for target in &view.cluster.targets {
            if !["hosts", "local"].contains(&target.value.as_str()) {
                refuse(
                    format!("`{name}` cannot make an off-site copy on {}", target.value),
                    &bucket.origin,
                    "only for `hosts`",
                    "remove that target, or keep the backups in a bucket with `.s3(…)` instead",
                );
            }
        }
    }
}
