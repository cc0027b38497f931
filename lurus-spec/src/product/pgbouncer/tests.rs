//! Tests of PgBouncer.

use crate::component::Cluster;
use crate::fixture::{NODES, SIX_NODES, cluster, cluster_of_six, codes, file};
use crate::model::{Described as _, HostRef};
use crate::product::etcd::Etcd;
use crate::product::haproxy::HaProxy;
use crate::product::pgbouncer::PgBouncer;
use crate::product::pgbouncer::lower::{Configuration, Database, Limit, Start, User};
use crate::product::pgbouncer::pools::Server;
use crate::product::postgres::tests::resolved;
use crate::product::postgres::{Patroni, SqlUser};
use crate::template::check_against;

#[test]
fn the_templates_read_what_they_are_given() {
    let configuration = Configuration {
        databases: vec![Database::default()],
        limits: vec![Limit::default()],
        unlisted: Some(Database::default()),
        ..Configuration::default()
    };
    let start = Start {
        users: vec![User::default()],
        ..Start::default()
    };
    let mut errors = check_against(include_str!("pgbouncer.ini.hbs"), &configuration);
    errors.extend(check_against(include_str!("start.sh.hbs"), &start));
    assert!(errors.is_empty(), "{errors:?}");
}

/// PostgreSQL and its balancer on three hosts, and what a test pools it with.
fn pooled_cluster(
    mut cluster: Cluster,
    postgres: impl FnOnce(Patroni) -> Patroni,
    balancer: HaProxy,
    pooler: PgBouncer,
) -> Cluster {
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = Patroni::new("pg").on(NODES).etcd(&etcd);
    let pg = cluster.add(postgres(pg));
    cluster.add(balancer.postgres(&pg));
    cluster.add(pooler.postgres(&pg));
    cluster
}

fn two_databases(pg: Patroni) -> Patroni {
    pg.database("orders").database("users")
}

fn haproxy() -> HaProxy {
    HaProxy::new("haproxy").on(NODES)
}

fn pgbouncer() -> PgBouncer {
    PgBouncer::new("pgbouncer").on(NODES)
}

fn with_pooler(pooler: PgBouncer) -> Cluster {
    pooled_cluster(cluster(), two_databases, haproxy(), pooler)
}

fn with_postgres(postgres: impl FnOnce(Patroni) -> Patroni) -> Cluster {
    pooled_cluster(cluster(), postgres, haproxy(), pgbouncer())
}

#[test]
fn derived_pools_fit_wherever_they_are_placed() {
    assert!(codes(&with_pooler(pgbouncer())).is_empty());
    let on = |hosts: &[HostRef], databases: usize| {
        let names = (0..databases).map(|n| format!("db{n}"));
        let pooler = PgBouncer::new("pgbouncer").on(hosts.iter().copied());
        codes(&pooled_cluster(
            cluster_of_six(),
            |pg| names.fold(pg, |pg, name| pg.database(name.as_str())),
            haproxy(),
            pooler,
        ))
    };
    // The balancer is on the first three hosts. Elsewhere, only its absence is reported.
    let fits = |hosts, databases| on(hosts, databases).iter().all(|it| it == "warning L0418");
    for databases in 1..=2 {
        for hosts in 1..=6 {
            assert!(
                fits(&SIX_NODES[..hosts], databases),
                "{databases} on {hosts}"
            );
        }
        assert!(fits(&SIX_NODES[3..], databases), "{databases} elsewhere");
    }
}

#[test]
fn a_pool_larger_than_the_server_allows_is_refused() {
    // 182 connections for clients, 40 for writes and 20 for reads through each balancer; 4 of the 40 are for others.
    let sizes =
        |write: u32, read: u32| with_pooler(pgbouncer().pool_size(write).read_pool_size(read));
    assert!(codes(&sizes(15, 7)).is_empty());
    // What lies between counts, too.
    let narrow = haproxy().write_connections(10).read_connections(10);
    let refused = [
        sizes(16, 7),
        sizes(15, 8),
        sizes(500, 7),
        with_pooler(pgbouncer().pool_size(15).reserve(3)),
        with_pooler(pgbouncer().pool_size(15).direct_connections(5)),
        pooled_cluster(cluster(), two_databases, narrow, pgbouncer()),
    ];
    assert_eq!(refused.map(|it| codes(&it)), [["error L0506"]; 6]);
}

#[test]
fn what_a_finding_says_to_type_mends_it() {
    let report = crate::check::check(&with_pooler(pgbouncer().pool_size(500))).unwrap_err();
    let help = report.iter().next().unwrap().help.clone().unwrap();
    assert!(
        help.contains("`.pool_size(15)` and `.read_pool_size(7)`"),
        "{help}"
    );
    let small = with_postgres(|pg| two_databases(pg).max_connections(40));
    assert_eq!(codes(&small), ["error L0506"]);
}

/// A database for each customer, of which few are busy at a time.
#[test]
fn many_databases_share_their_connections() {
    let names: Vec<String> = (0..100).map(|n| format!("customer-{n}")).collect();
    let with = |pooler: PgBouncer| {
        let many = |pg: Patroni| {
            let pg = names.iter().fold(pg, |pg, name| pg.database(name.as_str()));
            pg.max_connections(300).memory("8GiB")
        };
        pooled_cluster(cluster(), many, haproxy(), pooler)
    };
    let read = |cluster: &Cluster| {
        let ini = "hosts/node-1/config/pgbouncer-1/pgbouncer/pgbouncer.ini";
        file(cluster, ini)
    };
    assert!(codes(&with(pgbouncer())).is_empty());
    let ini = read(&with(pgbouncer()));
    // Each of three instances may open 32 for reads, and one of them is for passwords.
    assert!(ini.contains("\nmax_user_connections = 31\n"), "{ini}");
    assert!(ini.contains("\nauth_dbname = customer-0_ro\n"), "{ini}");
    assert!(ini.ends_with("[users]\npgbouncer = max_user_connections=1\n"));
    let start = "hosts/node-1/config/pgbouncer-1/pgbouncer/start.sh";
    assert!(file(&with(pgbouncer()), start).contains("'app' \"$APP_PASSWORD\""));

    let sized = || pgbouncer().pool_size(1).read_pool_size(1);
    let sized = || sized().reserve(0).direct_connections(0);
    let report = crate::check::check(&with(sized())).unwrap_err();
    let help = report.iter().next().unwrap().help.clone().unwrap();
    assert!(
        help.contains("`.max_connections(31)` on `pgbouncer`"),
        "{help}"
    );
    assert!(codes(&with(sized().max_connections(31))).is_empty());
    assert_eq!(codes(&with(sized().max_connections(32))), ["error L0506"]);
    assert_eq!(codes(&with(sized().max_connections(0))), ["error L0506"; 2]);
}

#[test]
fn undescribed_databases_are_reached() {
    let maker = |pg: Patroni| two_databases(pg).user(SqlUser::new("app").creates_databases());
    let ini = file(
        &with_postgres(maker),
        "hosts/node-1/config/pgbouncer-1/pgbouncer/pgbouncer.ini",
    );
    assert!(ini.contains("\n* = host="), "{ini}");
    assert!(ini.contains("\nauth_dbname = orders_ro\n"), "{ini}");
    assert!(ini.contains("\nmax_user_connections = "), "{ini}");
}

/// `L0102` reports the name, and nothing is missing besides.
#[test]
fn a_refused_name_is_the_only_finding() {
    assert_eq!(
        codes(&with_postgres(|pg| pg.database("my app"))),
        ["error L0102"]
    );
    assert_eq!(codes(&with_postgres(|pg| pg)), ["error L0411"]);
}

#[test]
fn sizes_are_shares_of_what_the_server_has() {
    let server = Server {
        connections: 182,
        shares: 3,
        databases: 2,
        users: 1,
        has_undescribed_databases: false,
    };
    let pools = pgbouncer().pools(server);
    assert_eq!((pools.write, pools.read), (15, 7));
    assert_eq!((pools.max_writes(), pools.max_reads()), (40, 20));
    assert_eq!(pools.max_connections(5), 8);
    let none = Server {
        connections: 0,
        ..server
    };
    let pools = pgbouncer().pools(none);
    assert_eq!((pools.write, pools.read), (1, 1));
}

#[test]
fn clients_ask_for_writes_and_for_reads() {
    let cluster = with_pooler(pgbouncer());
    let pool = pgbouncer().reference();
    let read = |value| resolved(&cluster, "local", "haproxy", &value);
    // The password is the database's, the way is the pool's.
    assert_eq!(
        read(pool.primary().dsn("orders")),
        "postgresql://app:<Secret(SecretName(\"pg-app-password\"))>@<Beside(Name(\"pgbouncer\"), \"sql\")>/orders?sslmode=disable"
    );
    assert!(read(pool.replica().dsn("orders")).contains("/orders_ro?"));
}

#[test]
fn the_database_knows_the_pool_only_where_there_is_one() {
    let folder = "hosts/node-1/config/pg-1/patroni";
    let described = format!("{folder}/contents.json");
    let with = file(&with_pooler(pgbouncer()), &described);
    assert_eq!(with.matches("\"pooler\": \"pgbouncer\"").count(), 2);
    let member = file(&with_pooler(pgbouncer()), &format!("{folder}/member.sh"));
    assert!(member.contains("pgbouncer ROLE_POOLER_PASSWORD"));
    let mut cluster = cluster();
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("orders"));
    cluster.add(haproxy().postgres(&pg));
    assert!(!file(&cluster, &described).contains("pooler"));
}

#[test]
fn a_user_with_a_limit_has_a_share_of_it_in_each_instance() {
    let limited = |connections: u32| {
        with_postgres(|pg| {
            let user = SqlUser::new("reporting").reads("orders");
            two_databases(pg).user(user.connections(connections))
        })
    };
    let ini = "hosts/node-1/config/pgbouncer-1/pgbouncer/pgbouncer.ini";
    let ini = file(&limited(20), ini);
    assert!(
        ini.ends_with("[users]\nreporting = max_user_connections=6\n"),
        "{ini}"
    );
    assert_eq!(codes(&limited(2)), ["error L1406"]);
    // PgBouncer takes idle connections only from users that it knows by itself.
    let start = "hosts/node-1/config/pgbouncer-1/pgbouncer/start.sh";
    let start = file(&limited(20), start);
    assert!(
        start.contains("'reporting' \"$USER_REPORTING_PASSWORD\""),
        "{start}"
    );
    assert!(!start.contains("APP_PASSWORD"), "{start}");
}

#[test]
fn two_names_for_one_thing_are_refused() {
    let taken = with_postgres(|pg| two_databases(pg).database("orders_ro"));
    assert_eq!(codes(&taken), ["error L0411"]);
    assert!(codes(&with_postgres(|pg| two_databases(pg).database("stock_ro"))).is_empty());
}

#[test]
fn idle_connections_are_closed_from_the_right_end() {
    let times = |idle: &str, wait: &str| {
        codes(&with_pooler(
            pgbouncer().idle_timeout(idle).wait_timeout(wait),
        ))
    };
    assert!(times("29m", "1s").is_empty());
    assert_eq!(times("30m", "1s"), ["error L0605"]);
    assert_eq!(times("10m", "0s"), ["error L0605"]);
    assert_eq!(times("1500ms", "1s"), ["error L0605"]);
}

#[test]
fn the_server_must_not_close_idle_connections_first() {
    let found = |limit: &'static str, pooler: PgBouncer| {
        let limited = |pg| two_databases(pg).parameter("idle_session_timeout", limit);
        codes(&pooled_cluster(
            cluster(),
            limited,
            HaProxy::new("haproxy").on(NODES),
            pooler,
        ))
    };
    assert_eq!(found("5min", pgbouncer()), ["warning L0605"]);
    assert_eq!(found("600000", pgbouncer()), ["warning L0605"]);
    assert!(found("5min", pgbouncer().idle_timeout("100s")).is_empty());
    assert!(found("11min", pgbouncer()).is_empty());
    assert!(found("0", pgbouncer()).is_empty());
}
