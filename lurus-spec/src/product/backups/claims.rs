//! Compares what the description says about the data with the disks, and with what backups measure.

use std::collections::BTreeMap;

use crate::component::monitoring::{Alert, RuleGroup, Severity};
use crate::component::{Check, Means, Promise, Rule, Site, View, backticked};
use crate::literal::{Duration, Name, Size};
use crate::model::Recovery;
use crate::product::backups::Backups;
use crate::product::backups::series::{store_matcher, test_series};
use crate::report::Report;

pub(super) const DATA_FITS: Rule = Rule {
    code: "L1309",
    ensures: "Warn if the data that backups expect is more than the volumes of the stores can hold.",
    explain: r#"`.data(…)` says how much all stores hold together. A PostgreSQL member is planned with a volume of 20 GiB unless the
description says more. If the data is larger, the disks of its hosts were checked for too little, and its WAL is limited as for a small database.

Write the size on the store, such as `.disk("200GiB")` or `.disk_share("50%")`. Leave room for WAL, and for a restore beside the live data:
twice the data is a good start. `L0510` then compares it with the disks of the hosts."#,
    source: "the meaning of a volume's size",
    check: Check::Described(check_data_fits),
};

fn check_data_fits(view: &View<'_>, report: &mut Report) {
    for (backups, _) in view.all::<Backups>() {
        let stores = backups.stores(&view.site);
        let sizes = stores.iter().map(|store| store.backup.size);
        let capacity = sizes.fold(Size::of_bytes(0), Size::saturating_add);
        let mut archived = stores.iter();
        let server = archived.find(|store| matches!(store.backup.means, Means::Archive(_)));
        let data = backups.data.as_ref().filter(|set| set.value > capacity);
        let (Some(data), Some(server)) = (data, server) else {
            continue;
        };
        let others = capacity.saturating_sub(server.backup.size);
        let wanted = data
            .value
            .saturating_sub(others)
            .saturating_mul(2)
            .rounded();
        report.push(
            DATA_FITS
                .warning(format!(
                    "the data is larger than the volumes of {}",
                    backticked(stores.iter().map(|store| store.name))
                ))
                .primary(data.origin.clone(), format!("{} of data", data.value))
                .secondary(
                    server.origin.clone(),
                    format!("`{}` is planned with {}", server.name, server.backup.size),
                )
                .help(format!(
                    "write `.disk(\"{wanted}\")` on `{}`, which leaves room for WAL and a restore",
                    server.name
                )),
        );
    }
}

/// Adds the alerts that fire when a claimed RTO no longer holds. The compiler has checked it only against `.data(…)`.
pub(super) fn alerts(
    rules: RuleGroup,
    backups: &Name,
    site: &Site<'_>,
    stores: &[Name],
) -> RuleGroup {
    let mut claimed: BTreeMap<Duration, Vec<&Name>> = BTreeMap::new();
    for store in stores {
        let claim = Recovery::about(&site.description.recovers, store, backups);
        if let Some(within) = claim.and_then(|claim| claim.value.within.as_ref()) {
            claimed.entry(within.value).or_default().push(store);
        }
    }
    let Some((&within, first)) = claimed.first_key_value() else {
        return rules;
    };
    let alert = |name: &'static str, metric: &str, limit: fn(Duration) -> u64| {
        let each = claimed.iter().map(|(within, stores)| {
            format!(
                "{metric}{{$job,{}}} > {}",
                store_matcher(stores),
                limit(*within)
            )
        });
        let expression = each.collect::<Vec<_>>().join(" or ");
        let (series, limit) = (test_series(metric, Some(first[0])), limit(within));
        let labels = [
            ("job", "$name"),
            ("instance", "a"),
            ("store", first[0].as_str()),
        ];
        Alert::new(name, Severity::Warning, Duration::minutes(1), expression)
            .fires(
                &[(&series, &format!("{}x60", limit.saturating_add(1)))],
                &labels,
            )
            .silent(&[(&series, &format!("{limit}x60"))])
    };
    let slow = alert("RestoreTestMissedRto", "backup_restore_duration_seconds", Duration::as_secs).says(
        "the last restore test of {{ $labels.store }} took longer than the claimed RTO",
        "A real restore would take at least as long. Follow \"A restore takes longer than the RTO\" in the runbook.",
    );
    let large = alert("DataTooLargeForRto", "backup_data_bytes", |within| Promise::restorable_size(within).bytes()).says(
        "{{ $labels.store }} has more data than can be restored within the claimed RTO",
        "Write the real size into `.data(…)` of the backups. `cargo xtask check` then says which RTO holds, and whether the disks suffice.",
    );
    rules.alert(slow).alert(large)
}
