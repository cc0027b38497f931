//! Tests of PostgreSQL that somebody outside the cluster runs.

use crate::component::Cluster;
use crate::fixture::{NODES, cluster, codes, file, plan};
use crate::model::Described as _;
use crate::product::pgbouncer::PgBouncer;
use crate::product::postgres::common::Postgres as _;
use crate::product::postgres::common::tests::resolved;
use crate::product::postgres::managed::ManagedPostgres;

fn managed() -> ManagedPostgres {
    ManagedPostgres::new("pg")
        .host("pg.example.com")
        .read_host("pg-ro.example.com")
        .database("orders")
}

/// What a test makes of the service, with a pool in front.
fn pooled(managed: ManagedPostgres) -> Cluster {
    let mut cluster = cluster();
    let pg = cluster.add(managed);
    cluster.add(PgBouncer::new("pgbouncer").on(NODES).postgres(&pg));
    cluster
}

#[test]
fn a_managed_service_has_no_members() {
    let cluster = pooled(managed());
    assert!(codes(&cluster).is_empty());
    let plan = plan(&cluster, "hosts");
    let workloads = plan.workloads.iter();
    let workloads: Vec<_> = workloads.map(|found| found.name.as_str()).collect();
    assert_eq!(workloads, ["pgbouncer"]);
    let destinations = plan.egress.iter();
    let destinations = destinations.map(|egress| format!("{} to {}", egress.from, egress.to));
    let destinations: Vec<String> = destinations.collect();
    assert_eq!(
        destinations,
        [
            "pgbouncer to pg-ro.example.com:5432",
            "pgbouncer to pg.example.com:5432"
        ]
    );
}

#[test]
fn a_pool_logs_in_as_the_application_and_asks_for_a_certificate() {
    let path = "hosts/node-1/config/pgbouncer-1/pgbouncer/pgbouncer.ini";
    let ini = |managed| file(&pooled(managed), path);
    let verified = ini(managed());
    for line in [
        "orders = host=pg.example.com port=5432 dbname=orders pool_size=13 max_db_connections=16\n",
        "orders_ro = host=pg-ro.example.com port=5432 dbname=orders pool_size=7 max_db_connections=10\n",
        "server_tls_sslmode = verify-full\nserver_tls_ca_file = /etc/ssl/certs/ca-certificates.crt\n",
    ] {
        assert!(verified.contains(line), "{line} is not in {verified}");
    }
    let encrypted = ini(managed().verify(false));
    assert!(encrypted.contains("server_tls_sslmode = require\n"));
    assert!(!encrypted.contains("server_tls_ca_file"));
    let own = ini(managed().authorities("/etc/lurus/rds/ca.pem"));
    assert!(own.contains("server_tls_ca_file = /etc/lurus/rds/ca.pem\n"));
}

#[test]
fn a_connection_string_says_how_far_the_service_is_trusted() {
    let pg = managed().reference();
    let string = |managed, value| resolved(&pooled(managed), "hosts", "pgbouncer", &value);
    assert_eq!(
        string(managed(), pg.primary().dsn("orders")),
        "postgresql://app:<SecretInUrl(SecretName(\"pg-app-password\"))>@pg.example.com:5432/orders?sslmode=verify-full"
    );
    let read = string(managed().verify(false), pg.replica().dsn("orders"));
    assert!(
        read.ends_with("@pg-ro.example.com:5432/orders?sslmode=require"),
        "{read}"
    );
    let own = managed().authorities("/etc/ca.pem");
    let own = string(own, pg.primary().dsn("orders"));
    assert!(
        own.ends_with("?sslmode=verify-full&sslrootcert=/etc/ca.pem"),
        "{own}"
    );
}

#[test]
fn what_cannot_follow_is_refused() {
    let mut nameless = cluster();
    nameless.add(ManagedPostgres::new("pg"));
    assert_eq!(codes(&nameless), ["error L0413"]);
    // 90 of 100 connections are for clients.
    let mut pools = cluster();
    let pg = pools.add(managed());
    pools.add(PgBouncer::new("pool").on(NODES).postgres(&pg).pool_size(30));
    assert_eq!(codes(&pools), ["error L0506"]);
}

#[test]
fn its_password_may_have_any_character() {
    let cluster = pooled(managed());
    let plan = plan(&cluster, "hosts");
    let provided = plan.secrets[0].given.as_ref();
    let from = provided.expect("whoever runs it gave it").to_string();
    assert!(from.contains("role app at pg.example.com"));
    let start = "hosts/node-1/config/pgbouncer-1/pgbouncer/start.sh";
    let start = file(&cluster, start);
    assert!(
        start.contains(
            r#"printf '"%s" "%s"\n' 'app' "$(printf %s "$APP_PASSWORD" | sed 's/"/""/g')""#
        )
    );
}
