//! Tests of Citus.

use crate::component::{Cluster, Component};
use crate::fixture::{
    DATA, NODES, cluster, codes, errors, file, inventory_with, on_single_host, plan,
};
use crate::model::{Described, ImageRef, Loss};
use crate::plan::checked;
use crate::product::etcd::{Etcd, EtcdRef};
use crate::product::haproxy::HaProxy;
use crate::product::pgbouncer::{PgBouncer, PgBouncerRef};
use crate::product::postgres::citus::Citus;
use crate::product::postgres::citus::lower::FinishScriptValues;
use crate::product::postgres::citus::scripts::GroupsScriptValues;
use crate::product::postgres::common::Postgres;
use crate::product::postgres::managed::ManagedPostgres;
use crate::product::postgres::patroni::Patroni;
use crate::product::postgres::streaming::Streaming;
use crate::product::service::Service;
use crate::template::check_against;

#[test]
fn the_template_reads_what_it_is_given() {
    let finish = FinishScriptValues {
        groups: vec![String::new()],
        ..FinishScriptValues::default()
    };
    let mut errors = check_against(include_str!("finish.sh.hbs"), &finish);
    let groups = include_str!("files/groups.sh.hbs");
    errors.extend(check_against(groups, &GroupsScriptValues::default()));
    assert!(errors.is_empty(), "{errors:?}");
}

/// A whole database: what a test makes of Citus, with an etcd, a balancer and a pool around it.
fn database(mut cluster: Cluster, change: impl FnOnce(Citus) -> Citus) -> Cluster {
    cluster.accept("L0804", "no release of its image is without faults");
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(change(citus(&etcd)));
    with_proxies(&mut cluster, &pg);
    cluster
}

fn with_proxies(cluster: &mut Cluster, pg: &impl Postgres) -> PgBouncerRef {
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(pg));
    cluster.add(PgBouncer::new("pgbouncer").on(NODES).postgres(pg))
}

#[test]
fn groups_are_spread_and_members_of_one_are_apart() {
    let cluster = database(cluster(), |citus| citus);
    assert!(codes(&cluster).is_empty(), "{:?}", codes(&cluster));
    let plan = plan(&cluster, "hosts");
    let servers = plan
        .workloads
        .iter()
        .filter(|workload| workload.name.as_str().starts_with("pg"))
        .filter(|workload| workload.name.as_str() != "pgbouncer");
    let placed: Vec<String> = servers
        .flat_map(|workload| &workload.members)
        .map(|member| {
            let port = member.port("sql");
            let port = port.map_or_default(|port| format!(" {port}"));
            format!("{} {}{port}", member.name, member.host)
        })
        .collect();
    insta::assert_snapshot!(placed.join("\n"), @r"
    pg-1 node-1 5432
    pg-2 node-2 5432
    pg-finish node-1
    pg-worker-1-1 node-2 5433
    pg-worker-1-2 node-3 5433
    pg-worker-2-1 node-3 5434
    pg-worker-2-2 node-1 5434
    ");
}

#[test]
fn a_lost_host_leaves_a_member_of_each_group() {
    let claim = cluster().survives(Loss::of(1).hosts());
    assert!(codes(&database(claim, |citus| citus)).is_empty());
    let alone = database(cluster().survives(Loss::of(1).hosts()), |citus| {
        citus.replicas(0)
    });
    let refused = codes(&alone);
    assert!(refused.contains(&"error L0204".to_owned()), "{refused:?}");
    assert!(refused.contains(&"error L0205".to_owned()), "{refused:?}");
}

#[test]
fn what_cannot_be_spread_is_refused() {
    let refused = |citus: fn(Citus) -> Citus| codes(&database(cluster(), citus));
    assert!(refused(|citus| citus.workers(100)).contains(&"error L0212".to_owned()));
    assert!(refused(|citus| citus.replicas(3)).contains(&"error L0212".to_owned()));
    // What holds for Patroni holds for each group.
    assert_eq!(refused(|citus| citus.ttl("20s")), ["error L0601"]);
    assert_eq!(
        refused(|citus| citus.synchronous_strict(true)),
        ["error L0205", "error L0205", "error L0205"]
    );
    assert_eq!(
        refused(|citus| citus.port(65534).workers(3)),
        ["error L0212", "error L0212"]
    );
}

#[test]
fn the_image_is_built_of_versions_that_carry_it() {
    let with = |base: &str, own: &str| {
        let inventory = inventory_with(&[("citus-base", base), ("citus", own)]);
        errors(&database(
            on_single_host(Cluster::new("test", inventory).network(DATA).trusts(DATA)),
            |citus| citus,
        ))
    };
    let (base, own) = (
        "citusdata/citus:12.1",
        "ghcr.io/lurus/citus:3.2.0-citus12.1",
    );
    assert!(with(base, own).is_empty());
    assert_eq!(with("citusdata/citus:11.3", own), ["error L0801"]);
    assert_eq!(with("citusdata/citus:12.0.1", own), ["error L0801"]);
    assert_eq!(with(base, "ghcr.io/lurus/citus:2.1.0"), ["error L0801"]);
}

/// Members run an image that is built on it, with its PostgreSQL.
#[test]
fn the_faults_of_the_base_image_are_known() {
    let mut cluster = cluster();
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(citus(&etcd));
    with_proxies(&mut cluster, &pg);
    assert_eq!(codes(&cluster), ["warning L0804"]);
}

#[test]
fn the_tag_updates_postgres_to_a_release_without_them() {
    let with = |base: &str, update: &str| {
        let base = format!("citusdata/citus:{base}");
        let own = format!("ghcr.io/lurus/citus:4.1.6{update}");
        let inventory = inventory_with(&[("citus-base", &base), ("citus", &own)]);
        let mut cluster =
            on_single_host(Cluster::new("test", inventory).network(DATA).trusts(DATA));
        let etcd = cluster.add(Etcd::new("etcd").on(NODES));
        let pg = cluster.add(citus(&etcd));
        with_proxies(&mut cluster, &pg);
        cluster
    };
    for (base, release) in [
        ("12.1", "16.16"),
        ("14.1.0-pg17", "17.12"),
        ("14.1.0", "18.7"),
    ] {
        let (cluster, major) = (with(base, &format!("-postgres{release}")), &release[..2]);
        assert!(codes(&cluster).is_empty(), "{:?}", codes(&cluster));
        let built = file(&cluster, "local/build/citus/Dockerfile");
        assert!(
            built.contains(&format!("'postgresql-{major}={release}-")),
            "{built}"
        );
        let member = file(&cluster, "local/config/pg-1/patroni/patroni.yml");
        assert!(
            member.contains(&format!("/postgresql/{major}/bin")),
            "{member}"
        );
    }
    assert_eq!(codes(&with("14.1.0", "")), ["warning L0804"]);
    assert_eq!(codes(&with("14.1.0", "-postgres18.6")), ["warning L0804"]);
    assert_eq!(errors(&with("14.1.0", "-postgres17.12")), ["error L1404"]);
    assert_eq!(errors(&with("14.1.0", "-postgres18")), ["error L1404"]);
}

#[test]
fn diff_names_the_procedure_for_another_number_of_workers() {
    let told = |before, after| {
        Citus::new("pg").change_costs(&crate::fixture::inventory())("workers", before, after)?
            .warning
    };
    assert!(told(None, Some("1")).unwrap().contains(" drain "));
    assert!(told(Some("9"), Some("10")).unwrap().contains(" rebalance"));
    assert_eq!(told(None, Some("2")), None);
}

#[test]
fn only_the_patch_release_may_change() {
    let is_refused = |before, after| {
        let [before, after] = [before, after].map(|tag: &str| format!("citusdata/citus:{tag}"));
        let mut upgrades = Citus::new("pg").upgrades().iter();
        upgrades.any(|upgrade| upgrade.refuses(&before, &after))
    };
    let versions = ["12.1", "14.0.1", "14.1.0", "14.2.0"];
    for before in versions {
        for after in versions {
            assert_eq!(
                is_refused(before, after),
                before != after,
                "{before} to {after}"
            );
        }
    }
    assert!(!is_refused("14.0.0", "14.0.1"));
}

fn patroni(etcd: &EtcdRef) -> Patroni {
    Patroni::new("pg").on(NODES).etcd(etcd).database("orders")
}

fn citus(etcd: &EtcdRef) -> Citus {
    Citus::new("pg").on(NODES).etcd(etcd).database("orders")
}

fn streaming(_: &EtcdRef) -> Streaming {
    Streaming::new("pg").on(NODES).database("orders")
}

/// A system on any scheme: changing it is changing what `pg` is.
fn cluster_on_scheme<C>(mut cluster: Cluster, pg: impl FnOnce(&EtcdRef) -> C) -> Cluster
where
    C: Component + Described,
    C::Ref: Postgres,
{
    cluster.accept(
        "L0804",
        "no release of the image of Citus is without faults",
    );
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(pg(&etcd));
    let pool = with_proxies(&mut cluster, &pg);
    cluster.add(
        Service::new("orders", ImageRef::new("web"))
            .on(NODES)
            .port("http", 18100)
            .env("PG_DSN", pool.primary().dsn("orders")),
    );
    cluster
}

#[test]
fn the_scheme_is_one_line_and_what_cannot_follow_is_a_finding() {
    let claim = || cluster().survives(Loss::of(1).hosts());
    let two = cluster_on_scheme(claim(), |etcd| citus(etcd).database("ledger"));
    let other = cluster_on_scheme(claim(), |etcd| {
        Citus::new("pg").on(NODES).etcd(etcd).database("ledger")
    });
    let managed = cluster_on_scheme(claim(), |_| {
        let pg = ManagedPostgres::new("pg").host("pg.example.com");
        pg.database("orders")
    });
    let outcomes = [
        ("patroni", cluster_on_scheme(claim(), patroni)),
        ("citus", cluster_on_scheme(claim(), citus)),
        ("citus, with a second database", two),
        ("citus, without the database that is asked for", other),
        ("streaming", cluster_on_scheme(claim(), streaming)),
        ("managed", managed),
    ]
    .map(|(scheme, cluster)| format!("{scheme}: {:?}", codes(&cluster)));
    insta::assert_snapshot!(outcomes.join("\n"), @r#"
    patroni: []
    citus: []
    citus, with a second database: ["error L0416"]
    citus, without the database that is asked for: ["error L0410"]
    streaming: ["error L0204"]
    managed: ["error L0414"]
    "#);
}

#[test]
fn clients_are_led_to_the_coordinator() {
    let cluster = database(cluster(), |citus| citus);
    let config = "hosts/node-1/config/haproxy-1/haproxy/haproxy.cfg";
    let config = file(&cluster, config);
    assert!(config.contains("server pg-1 "), "{config}");
    assert!(!config.contains("worker"), "{config}");
}

#[test]
fn the_files_of_a_worker_group() {
    let cluster = database(cluster(), |citus| citus);
    let group = "hosts/node-2/config/pg-worker-1-1/patroni";
    for (name, path) in [
        ("worker", format!("{group}/patroni.yml")),
        ("finish", "local/config/pg-finish/citus/finish.sh".into()),
    ] {
        insta::assert_snapshot!(name, file(&cluster, &path));
    }
    // The coordinator tells it what is in the database.
    let contents = file(&cluster, &format!("{group}/contents.json"));
    assert!(contents.contains("\"received\": true"), "{contents}");
    assert!(
        contents.contains("edit-config --group 1 --force\""),
        "{contents}"
    );
}

#[test]
fn no_scheme_finds_the_data_of_another() {
    let volumes = |cluster: Cluster| -> Vec<&'static str> {
        let plan = plan(&cluster, "hosts");
        let workload = plan.workload(&checked("pg")).unwrap();
        workload.volumes.iter().map(|volume| volume.name).collect()
    };
    let kept = [
        volumes(cluster_on_scheme(cluster(), patroni)),
        volumes(cluster_on_scheme(cluster(), citus)),
        volumes(cluster_on_scheme(cluster(), streaming)),
    ];
    assert_eq!(kept, [["data"], ["citus-data"], ["streaming-data"]]);
}
