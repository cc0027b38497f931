//! Tests of PostgreSQL with streaming replication.

use crate::component::Cluster;
use crate::component::monitoring::METRICS_PORT_NAME;
use crate::fixture::{NODES, cluster, codes, file, plan};
use crate::literal::Name;
use crate::model::{ImageRef, Loss};
use crate::plan::{MemberAction, Procedure, checked};
use crate::product::backups::Backups;
use crate::product::haproxy::HaProxy;
use crate::product::pgbouncer::PgBouncer;
use crate::product::postgres::streaming::Streaming;
use crate::product::postgres::streaming::lower::{AccessList, Configuration, ServerScriptValues};
use crate::product::prometheus::Prometheus;
use crate::template::check_against;

#[test]
fn the_templates_read_what_they_are_given() {
    let list = AccessList {
        lines: vec![String::new()],
    };
    let start = ServerScriptValues::default();
    let configuration = Configuration {
        chosen: vec![String::new()],
        ..Configuration::default()
    };
    let mut errors = check_against(include_str!("postgresql.conf.hbs"), &configuration);
    errors.extend(check_against(include_str!("pg_hba.conf.hbs"), &list));
    errors.extend(check_against(include_str!("server.sh.hbs"), &start));
    assert!(errors.is_empty(), "{errors:?}");
}

fn streaming() -> Streaming {
    Streaming::new("pg").on(NODES).database("orders")
}

/// What a test makes of it, with a balancer and a pool in front.
fn with_proxies(mut cluster: Cluster, streaming: Streaming) -> Cluster {
    let pg = cluster.add(streaming);
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    cluster.add(PgBouncer::new("pgbouncer").on(NODES).postgres(&pg));
    cluster
}

#[test]
fn writes_go_to_the_declared_primary_and_reads_to_the_others() {
    let path = "hosts/node-1/config/haproxy-1/haproxy/haproxy.cfg";
    let config = |streaming| file(&with_proxies(cluster(), streaming), path);
    let second = config(streaming().primary(NODES[1]));
    let (writes, reads) = second.split_once("\nbackend postgres_ro\n").unwrap();
    let servers = |text: &str| text.matches("    server pg-").count();
    assert!(writes.contains("server pg-2 10.0.1.12:5432 check"));
    assert_eq!((servers(writes), servers(reads)), (1, 3), "{second}");
    // It is asked whether it lets clients in, and not who it is.
    assert_eq!(second.matches("option pgsql-check user monitor").count(), 2);
    let first = config(streaming());
    assert_eq!(first.matches("server pg-1 10.0.1.11:5432 check").count(), 1);
    assert!(!first.contains("8008"));
}

#[test]
fn commits_need_a_standby_from_three_members_on_or_by_choice() {
    let two = || streaming().on([NODES[0], NODES[1]]);
    for (pg, needs) in [
        (streaming(), true),
        (streaming().synchronous(false), false),
        (two(), false),
        (two().synchronous(true), true),
    ] {
        let cluster = with_proxies(cluster(), pg);
        let member = file(&cluster, "local/config/pg-1/postgresql/member.sh");
        assert_eq!(member.contains("\nneeds_standby=true\n"), needs);
    }
}

#[test]
fn a_lost_primary_is_not_replaced() {
    let claim = cluster().survives(Loss::of(1).hosts());
    let report = crate::check::check(&with_proxies(claim, streaming())).unwrap_err();
    let help = "accept the downtime, with `.except(&pg)` in the claim: nothing replaces `pg-1` automatically";
    let mut helps = report.iter().filter_map(|finding| finding.help.as_deref());
    assert!(helps.any(|said| said == help), "{report:?}");
}

#[test]
fn its_memory_holds_its_cache_and_its_connections() {
    let with = |streaming: Streaming| codes(&with_proxies(cluster(), streaming));
    assert!(with(streaming().memory("4GiB").max_connections(400)).is_empty());
    assert_eq!(with(streaming().max_connections(400)), ["error L0507"]);
}

#[test]
fn each_member_is_watched_where_metrics_are_collected() {
    let exporters = |cluster: &Cluster| {
        let plan = plan(cluster, "hosts");
        let mut workloads = plan.workloads.into_iter();
        workloads.find(|workload| workload.name.as_str() == "pg-exporter")
    };
    let mut cluster = with_proxies(cluster(), streaming().exporter_port(9287));
    assert!(exporters(&cluster).is_none());
    cluster.add(Prometheus::new("prometheus").on(NODES));
    let exporters = exporters(&cluster).expect("exporters");
    let ports = exporters
        .members
        .iter()
        .map(|member| member.port(METRICS_PORT_NAME));
    assert_eq!(
        ports.flatten().map(|port| port.get()).sum::<u16>(),
        3 * 9287
    );
    let list = file(&cluster, "hosts/node-2/config/pg-2/postgresql/pg_hba.conf");
    assert!(
        list.contains("host postgres,orders monitor 10.0.1.12/32"),
        "{list}"
    );
}

#[test]
fn the_files_of_a_target() {
    let cluster = with_proxies(cluster(), streaming());
    for name in ["pg_hba.conf", "postgresql.conf", "server.sh"] {
        let path = format!("local/config/pg-1/postgresql/{name}");
        insta::assert_snapshot!(name, file(&cluster, &path));
    }
}

#[test]
fn programs_outside_are_promised_nothing_that_a_lost_primary_takes_along() {
    let cluster = with_proxies(cluster(), streaming());
    let clients = file(&cluster, "local/clients.json");
    assert!(clients.contains("\"synchronous\": false"), "{clients}");
    assert!(!clients.contains("cluster_status"), "{clients}");
}

/// `server.sh` leaves lines that include a file out of the settings that backups take along.
#[test]
fn only_the_archive_has_settings_in_a_file_of_its_own() {
    let mut cluster = cluster();
    let pg = cluster.add(streaming().image(ImageRef::new("patroni")));
    let backups = Backups::new("backups").on([NODES[2]]).of(&pg);
    let backups = backups.passphrase_stored("the safe of the operations team");
    cluster.add(backups.image(ImageRef::new("patroni")));
    let settings = file(&cluster, "local/config/pg-1/postgresql/postgresql.conf");
    let included = settings.lines().filter(|line| line.starts_with("include "));
    assert_eq!(included.collect::<Vec<_>>(), ["include 'archive.conf'"]);
}

#[test]
fn the_book_compares_standbys_before_it_promotes_one() {
    let cluster = with_proxies(cluster(), streaming());
    let plan = plan(&cluster, "hosts");
    let procedures = plan.operations[&checked::<Name>("pg")].iter();
    let typed = |procedure: &Procedure| {
        let acts = procedure.steps.iter().flat_map(|step| &step.actions);
        let queries = acts.filter_map(|(member, act)| {
            let MemberAction::Run(args) = act else {
                return None;
            };
            Some(format!("{member}: {}", args.last()?))
        });
        queries.collect::<Vec<String>>()
    };
    let promoting = procedures.map(typed).filter(|typed| {
        let mut typed = typed.iter();
        typed.any(|query| query.contains("pg_promote"))
    });
    let promoting: Vec<Vec<String>> = promoting.collect();
    let expected = [
        "pg-2: SELECT greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())",
        "pg-3: SELECT greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())",
        "pg-2: SELECT pg_promote()",
    ];
    assert_eq!(promoting, [expected, expected]);
}

#[test]
fn a_rollout_waits_only_for_servers_that_the_proxy_has() {
    let mut cluster = crate::fixture::cluster().disposable();
    let pg = cluster.add(Streaming::new("pg").on(NODES).database("orders"));
    cluster.add(HaProxy::new("haproxy").on([NODES[0]]).postgres(&pg));
    let page = file(&cluster, "book/hosts/components/haproxy.md");
    let settings = file(
        &cluster,
        "hosts/node-1/config/haproxy-1/haproxy/haproxy.cfg",
    );
    for backend in ["postgres_rw", "postgres_ro"] {
        let mut sections = settings.split("\nbackend ");
        let section = sections
            .find(|text| text.lines().next() == Some(backend))
            .unwrap();
        let awaited = page.matches(&format!("proxy=\"{backend}\",server")).count();
        assert_eq!(awaited, section.matches(" server pg-").count(), "{backend}");
    }
}
