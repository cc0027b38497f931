//! The smallest clusters that the rules of `plan_recovery` refuse.

use std::collections::BTreeMap;

use super::lowered;
use lurus_spec::name;
use lurus_spec::plan::{Fate, Plan, Recovers};
use lurus_spec::report::Origin;

/// A claim in a cluster with a volume that could be copied, and with one that no component knows how to copy.
pub(crate) fn l0213() -> Plan {
    let mut plan = lowered::plan();
    plan.recovers = Some(Recovers {
        claim: Origin::caller(),
        backups: name!("backups"),
        fates: BTreeMap::from([(name!("nats"), Fate::NotCopied)]),
    });
    plan
}

#[test]
fn volumes_count_only_where_their_data_is_left_open() {
    let found = |etcd: Fate, nats: Fate| {
        let mut plan = l0213();
        let recovers = plan.recovers.as_mut().expect("a claim");
        recovers.fates = BTreeMap::from([(name!("etcd"), etcd), (name!("nats"), nats)]);
        let report = lurus_spec::check::plan::check(&plan).into_iter();
        report.map(|finding| finding.title).collect::<Vec<_>>()
    };
    let none: [&str; 0] = [];
    assert_eq!(found(Fate::MayBeLost, Fate::ComesBack), none);
    assert_eq!(
        found(Fate::MayBeLost, Fate::Unclaimed),
        ["no recovery claim covers the data of `nats`"]
    );
}
