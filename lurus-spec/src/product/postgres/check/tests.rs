//! Tests of what databases may have.

use crate::check::check;
use crate::component::Cluster;
use crate::fixture::{APP, DATA, NODES, cluster, codes, inventory_with, on_single_host};
use crate::product::etcd::Etcd;
use crate::product::haproxy::HaProxy;
use crate::product::postgres::common::{SqlDatabase, SqlUser};
use crate::product::postgres::patroni::Patroni;
use crate::product::postgres::streaming::Streaming;

/// The codes of what is wrong with these databases, on an image that has `pg_cron`.
fn finding_codes(
    databases: &[SqlDatabase],
    parameter: Option<(&'static str, &str)>,
) -> Vec<String> {
    let images = inventory_with(&[("patroni", "ghcr.io/lurus/patroni:4.1.6-pg16-cron")]);
    let cluster = Cluster::new("test", images).network(DATA);
    let mut cluster = on_single_host(cluster).trusts(APP).trusts(DATA);
    let pg = Streaming::new("pg").on(NODES);
    let databases = databases.iter().cloned();
    let mut pg = databases.fold(pg, |pg, database| pg.database(database));
    if let Some((name, value)) = parameter {
        pg = pg.parameter(name, value);
    }
    let pg = cluster.add(pg);
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    let codes = codes(&cluster).into_iter();
    codes.filter(|code| code.starts_with("error")).collect()
}

#[test]
fn jobs_are_in_one_database() {
    let orders = SqlDatabase::new("orders").extension("pg_cron");
    let reports = SqlDatabase::new("reports").extension("pg_cron");
    let one = [orders.clone(), SqlDatabase::new("plain")];
    assert!(
        finding_codes(&one, None).is_empty(),
        "{:?}",
        finding_codes(&one, None)
    );
    assert_eq!(finding_codes(&[orders, reports], None), ["error L1404"]);
    assert!(finding_codes(&one, Some(("cron.database_name", "orders"))).is_empty());
    let elsewhere = finding_codes(&one, Some(("cron.database_name", "plain")));
    assert_eq!(elsewhere, ["error L1411"]);
}

#[test]
fn the_image_has_what_the_server_loads() {
    let orders = [SqlDatabase::new("orders")];
    let loaded = |names: &str| finding_codes(&orders, Some(("shared_preload_libraries", names)));
    assert!(loaded("pg_cron, auto_explain, \"pg_prewarm\"").is_empty());
    assert_eq!(loaded("pgaudit"), ["error L1404"]);
    assert_eq!(loaded("auto_explain,pg_overexplain"), ["error L1404"]);
    assert_eq!(loaded("unheard_of"), ["error L1404"]);
}

#[test]
fn a_session_cannot_be_the_first_to_load_pg_cron() {
    let (orders, session) = (
        SqlDatabase::new("orders"),
        Some(("session_preload_libraries", "pg_cron")),
    );
    assert!(finding_codes(&[orders.clone().extension("pg_cron")], session).is_empty());
    assert_eq!(finding_codes(&[orders], session), ["error L1404"]);
}

/// Only Patroni gives the place of a reader to each member.
#[test]
fn readers_of_changes_are_told_that_they_lose_their_place() {
    let with = |level| {
        let mut cluster = cluster();
        let pg = Streaming::new("pg").on(NODES).database("orders");
        let pg = cluster.add(pg.parameter("wal_level", level));
        cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
        codes(&cluster).contains(&"warning L1412".into())
    };
    assert!(with("logical") && !with("replica"));
}

/// The cure keeps the rest of the tag, and does not add the package beside the wrong one.
#[test]
fn a_package_with_a_typing_error_is_corrected_in_the_tag() {
    let patroni = "ghcr.io/lurus/patroni:4.1.6-pg16-pgvektor-cron";
    let images = inventory_with(&[("patroni", patroni)]);
    let mut cluster = Cluster::new("test", images).network(DATA).trusts(DATA);
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let orders = SqlDatabase::new("orders").extension("vector");
    cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database(orders));
    let report = check(&cluster).expect_err("the image lacks it");
    let finding = report.iter().next().expect("a finding");
    let label = &finding.labels[1].text;
    assert_eq!(
        label,
        "no package is called `pgvektor`: did you mean `pgvector`?"
    );
    assert_eq!(
        finding.help.as_deref(),
        Some("write `ghcr.io/lurus/patroni:4.1.6-pg16-pgvector-cron`, and build it")
    );
}

#[test]
fn timescaledb_is_pinned_to_one_release() {
    let with = |tag: &str| {
        let patroni = format!("ghcr.io/lurus/patroni:4.1.6-pg16-{tag}");
        let images = inventory_with(&[("patroni", &patroni)]);
        let mut cluster = Cluster::new("test", images).network(DATA).trusts(DATA);
        let etcd = cluster.add(Etcd::new("etcd").on(NODES));
        let orders = SqlDatabase::new("orders").extension("timescaledb");
        cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database(orders));
        let mut found = codes(&cluster);
        found.retain(|code| code.ends_with("L1404"));
        found
    };
    assert!(with("timescaledb2.19.3").is_empty());
    assert_eq!(with("timescaledb"), ["error L1404"]);
    assert_eq!(with("timescaledb2.19"), ["error L1404"]);
    assert_eq!(with("timescaledb2.x"), ["error L1404"]);
}

#[test]
fn the_log_and_each_operation_fit() {
    let orders = [SqlDatabase::new("orders")];
    let with = |name: &'static str, value: &str| finding_codes(&orders, Some((name, value)));
    // It may fit on the disk, or never reach its limit: a warning is enough.
    assert!(with("wal_keep_size", "30GB").is_empty());
    assert!(with("max_wal_size", "10TB").is_empty());
    assert!(with("work_mem", "64MB").is_empty());
}

/// The codes of what is wrong with these users of the database `orders`.
fn user_finding_codes<const N: usize>(users: [SqlUser; N]) -> Vec<String> {
    let mut cluster = cluster();
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = Patroni::new("pg").on(NODES).etcd(&etcd).database("orders");
    cluster.add(users.into_iter().fold(pg, |pg, user| pg.user(user)));
    codes(&cluster)
}

/// Patroni takes neither, or the cluster waits for long.
#[test]
fn options_of_patroni_are_used_and_quick() {
    let found = |change: fn(Patroni) -> Patroni| {
        let mut cluster = cluster();
        let etcd = cluster.add(Etcd::new("etcd").on(NODES));
        cluster.add(change(Patroni::new("pg").on(NODES).etcd(&etcd)));
        codes(&cluster)
    };
    assert!(found(|pg| pg.max_connections(25).ttl("5m")).is_empty());
    assert_eq!(found(|pg| pg.max_connections(24)), ["warning L1412"]);
    assert_eq!(found(|pg| pg.ttl("1h")), ["warning L1412"]);
}

#[test]
fn refused_names_are_not_taken_for_the_same_one() {
    let anna = SqlUser::new("anna smith").reads("orders");
    let found = user_finding_codes([anna, SqlUser::new("bert,1")]);
    assert_eq!(found, ["error L0102", "error L0102"]);
}

/// Whoever copies the whole server, or makes its own databases, names none.
#[test]
fn a_user_without_a_database_has_another_use() {
    let plain = |name| SqlUser::new(name);
    let useful = [
        plain("barman").replicates(),
        plain("app2").creates_databases(),
    ];
    assert!(user_finding_codes(useful).is_empty());
    // The right that it lacks is among the refused texts.
    assert_eq!(
        user_finding_codes([plain("anna").reads("my orders")]),
        ["error L0102"]
    );
}

#[test]
fn a_right_in_one_schema_is_one_in_a_database_that_is_there() {
    let found = |database: &str| {
        let anna = SqlUser::new("anna").reads_schema(database, "reports");
        let mut found = user_finding_codes([anna]);
        found.retain(|code| code.starts_with("error L14"));
        found
    };
    assert!(found("orders").is_empty(), "{:?}", found("orders"));
    assert_eq!(found("order"), ["error L1403"]);
}
