//! Rules of ClickHouse.

use crate::component::{Check, Rule, View};
use crate::product::clickhouse::ClickHouse;
use crate::report::Report;

/// The rules of this product, by code.
pub(crate) const RULES: &[Rule] = &[ONE_HOST, RETENTION_DAYS];

const ONE_HOST: Rule = Rule {
    code: "L0221",
    ensures: "Ensure ClickHouse is on one host.",
    explain: r"ClickHouse servers do not share data unless they are set up as a cluster. Each server would hold only the lines that were sent to
it, and a query would find only a part of the logs. Replication needs replicated tables and three keepers, which is too much effort for
logs here.

Name one host in `.on([…])`. If the cluster claims to survive the loss of a host, exclude the logs from this claim, because they
are unavailable for a while: `Loss::of(1).hosts().except(&logs)`.",
    source: "ClickHouse 23.8, Data Replication: only tables of the ReplicatedMergeTree family are copied, by way of a keeper",
    check: Check::Described(check_one_host),
};

const RETENTION_DAYS: Rule = Rule {
    code: "L0610",
    ensures: "Ensure logs are kept for whole days, and for at least one.",
    explain: r#"The table has one partition per day, which is dropped when its last row has expired. A retention of less than
a day would delete lines as they are written.

Write a whole number of days, such as `.retention("30d")`."#,
    source: "ClickHouse 23.8, TTL of tables; the table is partitioned by day",
    check: Check::Described(check_retention_days),
};

fn check_one_host(view: &View<'_>, report: &mut Report) {
    for (clickhouse, _) in view.all::<ClickHouse>() {
        let name = &clickhouse.meta.name.value;
        if let Some(placement) = clickhouse
            .meta
            .on
            .as_ref()
            .filter(|placement| placement.value.len() > 1)
        {
            report.push(
                ONE_HOST.error(format!(
                    "`{name}` is on several hosts, but its servers do not share their logs"
                ))
                .primary(placement.origin.clone(), format!("names {} hosts", placement.value.len()))
                .help(format!(
                    "write `.on([…])` with one host, and add `.except(&{})` to the `Loss` of the cluster",
                    name.as_str().replace('-', "_")
                )),
            );
        }
    }
}

fn check_retention_days(view: &View<'_>, report: &mut Report) {
    for (clickhouse, _) in view.all::<ClickHouse>() {
        let set = clickhouse.retention.as_ref();
        let day = super::DAY * 1000;
        let is_invalid = |millis: u64| millis < day || !millis.is_multiple_of(day);
        if let Some(set) = set.filter(|set| is_invalid(set.value.as_millis())) {
            report.push(
                RETENTION_DAYS
                    .error(format!(
                        "`{}` keeps logs for {}, not for whole days",
                        clickhouse.meta.name.value, set.value
                    ))
                    .primary(set.origin.clone(), "needs whole days, and at least one")
                    .help("write `.retention(\"30d\")`"),
            );
        }
    }
}
