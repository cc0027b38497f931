//! Tests of Patroni.

use crate::component::{Check, Cluster, Component as _, EndpointRef};
use crate::fixture::{
    APP, DATA, NODES, cluster, codes, errors, file, inventory, inventory_with, on_single_host,
    plan, with_images,
};
use crate::literal::Name;
use crate::model::{Described as _, Encryption, Inventory, Manual, OptionCost, Settings as _};
use crate::plan::{Body, MemberAction, Plan, ProcedureKind, checked};
use crate::product::etcd::Etcd;
use crate::product::haproxy::HaProxy;
use crate::product::postgres::citus::Citus;
use crate::product::postgres::common::tests::resolved;
use crate::product::postgres::common::{Postgres as _, SqlDatabase, SqlName, SqlUser};
use crate::product::postgres::patroni::ACCESS;
use crate::product::postgres::patroni::Patroni;
use crate::product::postgres::patroni::configuration::FILE;
use crate::product::postgres::streaming::Streaming;
use crate::report::Report;
use crate::yaml::{Node, map, seq};

/// A whole database: what a test makes of Patroni, with an etcd and a balancer around it.
fn database(patroni: impl FnOnce(Patroni) -> Patroni) -> Cluster {
    cluster_with(cluster(), Etcd::new("etcd").on(NODES), patroni)
}

fn cluster_with(
    mut cluster: Cluster,
    etcd: Etcd,
    patroni: impl FnOnce(Patroni) -> Patroni,
) -> Cluster {
    let etcd = cluster.add(etcd);
    let plain = Patroni::new("pg").on(NODES).etcd(&etcd);
    let pg = cluster.add(patroni(
        plain
            .role("lurus")
            .database("lurus_billing")
            .database("lurus_provider"),
    ));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    cluster
}

#[test]
fn a_member_in_another_data_centre_may_copy_the_primary() {
    let site = inventory();
    let (mut networks, mut hosts) = (site.networks().to_vec(), site.hosts().to_vec());
    let is_data = |name: &Name| name.as_str() == DATA.name();
    let mut all = networks.iter_mut();
    let data = all.find(|network| is_data(&network.name)).unwrap();
    data.routed.push("10.8.1.0/24".parse().unwrap());
    let mut addresses = hosts[2].addresses.iter_mut();
    let address = addresses.find(|address| is_data(&address.network)).unwrap();
    address.ip = "10.8.1.13".parse().unwrap();
    let site = Inventory::new(networks, hosts, site.images().to_vec());
    let cluster = on_single_host(Cluster::new("test", site).network(DATA));
    let cluster = cluster.trusts(APP).trusts(DATA);
    let cluster = cluster_with(cluster, Etcd::new("etcd").on(NODES), |pg| pg);
    assert_eq!(errors(&cluster), [""; 0]);
}

#[test]
fn one_more_user_is_a_new_container_with_the_password() {
    let variables = |cluster: &Cluster| {
        let plan = plan(cluster, "hosts");
        plan.workload(&checked("pg")).unwrap().env.len()
    };
    let more = database(|pg| pg.user(SqlUser::new("reporting").reads("lurus_billing")));
    assert_eq!(variables(&more), variables(&database(|pg| pg)) + 1);
    for manual in [
        Manual::of::<Patroni>(),
        Manual::of::<Citus>(),
        Manual::of::<Streaming>(),
    ] {
        let mut options = manual.options.iter();
        let user = options.find(|option| option.name == "user");
        let cost = user.map(|option| option.cost);
        assert_eq!(cost, Some(OptionCost::Recreate), "{}", manual.kind);
    }
}

#[test]
fn a_parameter_costs_a_reload_unless_it_needs_steps() {
    let said = |name: &str, value: &str| {
        let settings = Patroni::new("pg").parameter(name, value).settings();
        settings[0].value.clone()
    };
    let cost = |name: &str, before: &str, after: &str| {
        let (before, after) = (said(name, before), said(name, after));
        let costs = Patroni::new("pg").change_costs(&crate::fixture::inventory());
        costs("parameter", Some(&before), Some(&after)).map(|cost| cost.cost)
    };
    assert_eq!(cost("work_mem", "4MB", "16MB"), Some(OptionCost::Reload));
    assert_eq!(cost("max_wal_senders", "10", "20"), None);
    assert_eq!(cost("max_files_per_process", "1000", "2000"), None);
    // The server reads this one of an extension only when it starts.
    assert_eq!(cost("pg_stat_statements.max", "5000", "9000"), None);
}

#[test]
fn members_are_spread() {
    let [one, two, _] = NODES;
    assert!(codes(&database(|pg| pg.on([one, two]))).is_empty());
    // Their ports collide as well.
    let together = codes(&database(|pg| pg.on([one, two, one])));
    assert!(together.contains(&"error L0205".to_owned()), "{together:?}");
    assert_eq!(
        codes(&database(|pg| pg.on([one, two]).synchronous_strict(true))),
        ["error L0205"]
    );
    assert!(codes(&database(|pg| pg.synchronous_strict(true))).is_empty());
    let development = cluster_with(cluster().disposable(), Etcd::new("etcd").on([one]), |pg| {
        pg.on([one])
    });
    assert!(codes(&development).is_empty());
}

#[test]
fn the_lock_outlasts_its_renewal() {
    let with = |ttl: &str, wait: &str, retry: &str| {
        codes(&database(|pg| {
            pg.ttl(ttl).loop_wait(wait).retry_timeout(retry)
        }))
    };
    assert!(with("30s", "10s", "10s").is_empty());
    assert!(with("20s", "5s", "5s").is_empty());
    assert_eq!(with("19s", "5s", "5s"), ["error L0601"]);
    assert_eq!(with("30s", "0s", "5s"), ["error L0601"]);
    assert_eq!(with("30s", "5s", "2s"), ["error L0601"]);
    assert_eq!(with("30s", "500ms", "5s"), ["error L0601"]);
    assert_eq!(codes(&database(|pg| pg.ttl("20s"))), ["error L0601"]);
}

#[test]
fn patroni_retries_for_longer_than_an_election_takes() {
    let etcd = Etcd::new("etcd").on(NODES).election_timeout("9s");
    assert!(codes(&cluster_with(cluster(), etcd, |pg| pg)).is_empty());
}

#[test]
fn the_image_is_built_of_known_versions() {
    let with = |patroni: &'static str, postgres: Option<&'static str>| {
        let mut images = vec![
            ("etcd", "quay.io/coreos/etcd:v3.5.9"),
            ("haproxy", "haproxy:2.8.10-alpine"),
            ("patroni", patroni),
        ];
        images.extend(postgres.map(|image| ("postgres", image)));
        let cluster = Cluster::new("test", with_images(&images))
            .network(crate::fixture::DATA)
            .trusts(crate::fixture::DATA);
        let cluster = on_single_host(cluster);
        errors(&cluster_with(cluster, Etcd::new("etcd").on(NODES), |pg| pg))
    };
    let ours = "ghcr.io/lurus/patroni:3.2.0-pg16";
    let older = "ghcr.io/lurus/patroni:3.2.0-pg15";
    assert!(with(older, Some("postgres:15.13-bookworm")).is_empty());
    let newer = "ghcr.io/lurus/patroni:4.1.6-pg18";
    assert!(with(newer, Some("postgres:18.1-bookworm")).is_empty());
    assert_eq!(with(ours, Some("postgres:19.0-bookworm")), ["error L0801"]);
    assert_eq!(with(ours, None), ["error L0801"]);
    assert_eq!(
        with(ours, Some("postgres:16.16-alpine3.22")),
        ["error L0801"]
    );
    // The recipe installs the release of the tag, so that there has to be one, and one that reads the file.
    let tagged = |tag: &'static str| with(tag, Some("postgres:16.9-bookworm"));
    assert!(tagged("ghcr.io/lurus/patroni:4.1.6-pg16").is_empty());
    for tag in ["3.1.2-pg16", "5.0.0-pg16", "4.1-pg16", "pg16"] {
        let image = format!("ghcr.io/lurus/patroni:{tag}");
        assert_eq!(tagged(image.leak()), ["error L0801"], "{tag}");
    }
}

/// What the rule about the access list finds in a plan.
fn findings(plan: &Plan) -> Report {
    let mut report = Report::new();
    if let Check::Planned(check) = ACCESS.check {
        check(plan, &mut report);
    }
    report
}

/// The plan with another access list.
fn with_list(mut plan: Plan, change: impl Fn(&mut Vec<Node>)) -> Plan {
    let mut workloads = plan.workloads.iter_mut();
    let workload = workloads.find(|workload| workload.name.as_str() == "pg");
    let body = &mut workload.expect("a workload of Patroni").config[0].files[0].body;
    let Body::Yaml(tree) = &*body else {
        panic!("patroni.yml is YAML");
    };
    let section = tree.node().get("postgresql");
    let Some(Node::Seq(mut list)) = section.and_then(|node| node.get("pg_hba")).cloned() else {
        panic!("a list of lines");
    };
    change(&mut list);
    *body = Body::yaml(map([("postgresql", map([("pg_hba", seq(list))]))]));
    plan
}

/// How many mistakes the rule finds without the lines that have this word.
fn errors_without(plan: &Plan, word: &str) -> usize {
    let has = |line: &Node| line.any_string(&|text| text.contains(word));
    let without = with_list(plan.clone(), |lines| lines.retain(|line| !has(line)));
    findings(&without).errors()
}

#[test]
fn the_access_list_is_read_back() {
    let cluster = database(|pg| pg);
    for target in ["local", "hosts"] {
        let plan = plan(&cluster, target);
        assert!(findings(&plan).is_empty(), "{:?}", findings(&plan));
        // Every line but the first is needed by someone, where each has an address of its own.
        assert_eq!(errors_without(&plan, "host all postgres"), 1);
        // The member's own host, and each of three members.
        assert_eq!(errors_without(&plan, " replicator "), 4);
        assert_eq!(errors_without(&plan, " rewind "), 3);
        for line in [
            "host all all 0.0.0.0/0 scram-sha-256",
            "host all all all scram-sha-256",
            "host all lurus 10.0.1.11/32 trust",
            "nonsense",
        ] {
            let with = with_list(plan.clone(), |lines| lines.push(line.into()));
            assert_eq!(findings(&with).errors(), 1, "{line}");
        }
    }
    // Replicator, rewind and HAProxy of the second host.
    let plan = plan(&cluster, "hosts");
    assert_eq!(errors_without(&plan, "10.0.1.12/32"), 3);
}

#[test]
fn clients_of_another_network_are_let_in_by_the_address_that_they_come_from() {
    let mut cluster = cluster();
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("lurus"));
    cluster.add(HaProxy::new("haproxy").on(NODES).network(APP).postgres(&pg));
    let list = file(&cluster, "hosts/node-1/config/pg-1/patroni/patroni.yml");
    assert!(
        list.contains("host lurus app,app_rotating 10.0.1.12/32"),
        "{list}"
    );
    let list = file(&cluster, "local/config/pg-1/patroni/patroni.yml");
    assert!(
        list.contains("host lurus app,app_rotating 10.0.1.0/24"),
        "{list}"
    );
}

#[test]
fn times_and_memory_reach_the_file() {
    let cluster = database(|pg| {
        pg.memory("4GiB")
            .ttl("20s")
            .loop_wait("5s")
            .retry_timeout("6s")
    });
    let text = file(&cluster, "hosts/node-1/config/pg-1/patroni/patroni.yml");
    for line in [
        "ttl: 20\n",
        "loop_wait: 5\n",
        "retry_timeout: 6\n",
        "shared_buffers: \"1024MB\"\n",
        "effective_cache_size: \"3072MB\"\n",
    ] {
        assert!(text.contains(line), "{line} is not in {text}");
    }
}

#[test]
fn settings_that_are_derived_or_unusual_have_a_comment() {
    let cluster = database(|pg| pg.disk("20GiB").parameter("log_parameter_max_length", "-1"));
    let text = file(&cluster, "hosts/node-1/config/pg-1/patroni/patroni.yml");
    let lines = Vec::from_iter(text.lines().map(str::trim));
    let comment = |key: &str| {
        let at = lines
            .iter()
            .position(|line| line.split(':').next() == Some(key));
        lines[at.expect(key) - 1].strip_prefix("# ")
    };
    let keys = "scope allowlist bootstrap ttl loop_wait retry_timeout maximum_lag_on_failover primary_start_timeout synchronous_mode \
        synchronous_mode_strict synchronous_node_count failsafe_mode member_slots_ttl max_connections max_wal_senders max_replication_slots \
        wal_level wal_keep_size use_unix_socket pre_promote shared_buffers effective_cache_size max_slot_wal_keep_size \
        idle_in_transaction_session_timeout shared_preload_libraries pg_hba watchdog";
    for key in keys.split(' ') {
        assert!(comment(key).is_some(), "{key} has no comment in {text}");
    }
    // The reason for a default would be false above another value.
    assert_eq!(
        comment("log_parameter_max_length"),
        Some("Set in the description.")
    );
    assert_eq!(
        comment("max_wal_size"),
        Some("Derived: 1/5 of the disk, from 256MiB to 32GiB.")
    );
}

/// It drops the slot of a member that is away.
#[test]
fn a_patroni_before_release_4_keeps_more_of_the_log() {
    for (image, size, has_slots) in [
        ("ghcr.io/lurus/patroni:3.2.0-pg16", "4GB", false),
        ("ghcr.io/lurus/patroni:4.0.0-pg16", "256MB", true),
    ] {
        let mut cluster = database(|pg| pg);
        cluster.inventory = inventory_with(&[("patroni", image)]);
        let text = file(&cluster, "hosts/node-1/config/pg-1/patroni/patroni.yml");
        assert!(
            text.contains(&format!("wal_keep_size: \"{size}\"\n")),
            "{text}"
        );
        assert_eq!(text.contains("member_slots_ttl"), has_slots, "{text}");
    }
}

/// Members on other targets would take part in the elections otherwise.
#[test]
fn an_etcd_that_exists_is_used_by_each_target_for_itself() {
    let mut cluster = cluster();
    let pg = Patroni::new("pg").on(NODES).database("lurus");
    let pg = pg
        .etcd_at("http://10.0.5.21:2379")
        .etcd_at("http://etcd-2.example.com:2379");
    let pg = cluster.add(pg);
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    let hosts = "etcd3:\n  hosts:\n    - \"10.0.5.21:2379\"\n    - \"etcd-2.example.com:2379\"\n";
    for (target, path) in [
        ("hosts", "hosts/node-1/config/pg-1/patroni/patroni.yml"),
        ("local", "local/config/pg-1/patroni/patroni.yml"),
    ] {
        let text = file(&cluster, path);
        assert!(text.contains(hosts), "{text}");
        let folder = format!("namespace: /service/{target}/\n");
        assert!(text.contains(&folder), "{text}");
    }
    let called = plan(&cluster, "hosts").egress_networks;
    assert!(
        called.iter().any(|one| one.from.as_str() == "pg"),
        "{called:?}"
    );
}

#[test]
fn an_external_etcd_is_reached_with_tls_and_a_client_certificate() {
    const CA: &str = "-----BEGIN CERTIFICATE-----\nAA\n";
    let with = |pg: Patroni| {
        let mut cluster = cluster();
        let pg = cluster.add(pg.on(NODES).database("lurus"));
        cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
        cluster
    };
    let at = |address: &str| Patroni::new("pg").etcd_at(address);
    let (tls, plain) = ("10.0.5.21:2379", "http://10.0.5.22:2379");
    for refused in [
        at(tls),
        at(plain).etcd_ca(CA),
        at(tls).etcd_at(plain).etcd_ca(CA),
    ] {
        assert_eq!(crate::fixture::codes(&with(refused)), ["error L0408"]);
    }
    let cluster = with(at(tls).etcd_ca(CA));
    let read = |name| {
        file(
            &cluster,
            &format!("hosts/node-1/config/pg-1/patroni/{name}"),
        )
    };
    let verified = "  protocol: https\n  cacert: /etc/patroni/etcd-ca.crt\n";
    assert!(read("patroni.yml").contains(verified));
    assert!(read("etcd-ca.crt").contains(CA));
    let plan = plan(&cluster, "hosts");
    let members = plan
        .workloads
        .iter()
        .find(|one| one.name.as_str() == "pg")
        .unwrap();
    assert!(members.tls.as_ref().unwrap().server_certificate.is_some());
    assert!(
        members
            .env
            .keys()
            .any(|name| name.as_str() == "PATRONI_ETCD3_KEY")
    );
}

#[test]
fn the_runbook_has_the_limit_for_retained_wal_that_the_members_have() {
    let runbook = |describe: fn(Patroni) -> Patroni| {
        format!("{:?}", plan(&database(describe), "hosts").operations)
    };
    assert!(runbook(|pg| pg).contains("retains up to 4GiB of WAL"));
    let chosen = runbook(|pg| {
        pg.parameter("max_slot_wal_keep_size", "6GB")
            .parameter("wal_keep_size", "6GB")
    });
    assert!(chosen.contains("retains up to 6GiB of WAL"));
}

#[test]
fn each_key_costs_what_the_program_needs() {
    let plan = plan(&database(|pg| pg.max_connections(250)), "hosts");
    let workload = plan.workload(&checked("pg")).unwrap();
    let file = workload.config[0].files.iter().find(|it| it.name == FILE);
    let Body::Yaml(tree) = &file.expect("its own file").body else {
        panic!("patroni.yml is YAML");
    };
    let of_file = workload
        .key_costs
        .iter()
        .filter(|priced| priced.file == FILE);
    for priced in of_file {
        let found = priced.key.split('.').try_fold(tree.node(), Node::get);
        // Only Citus has the first, and an earlier description may have had any parameter.
        let is_optional = priced.key == "citus" || priced.key.starts_with("postgresql.parameters.");
        let known = found.is_some() || is_optional;
        assert!(known, "{}", priced.key);
    }
    let cost = |key: &str| {
        let mut costs = workload.key_costs.iter();
        let priced = costs.find(|priced| priced.key == key);
        priced.map_or_else(|| "reload".to_owned(), |priced| priced.cost.to_string())
    };
    for removed in [
        "huge_pages",
        "shared_preload_libraries",
        "cron.database_name",
    ] {
        assert_eq!(
            cost(&format!("postgresql.parameters.{removed}")),
            cost("postgresql.parameters.shared_buffers")
        );
    }
    let costs = [
        "bootstrap.dcs.postgresql.parameters.max_connections",
        "bootstrap.dcs.postgresql.parameters.wal_level",
        "bootstrap.dcs.postgresql.parameters.wal_keep_size",
        "bootstrap.dcs.synchronous_mode",
        "bootstrap.dcs.ttl",
        "bootstrap",
        "etcd3",
        "postgresql.parameters.shared_buffers",
        "postgresql.parameters.work_mem",
        "postgresql.pg_hba",
        "scope",
    ]
    .map(|key| format!("{key}\n    {}", cost(key)));
    insta::assert_snapshot!("costs", costs.join("\n"));
}

#[test]
fn a_member_of_the_new_owner_needs_no_manual_step() {
    let cluster = database(|pg| {
        pg.database(SqlDatabase::new("crm").owner("sales"))
            .user("sales")
            .user(SqlUser::new("lurus").member_of("sales"))
    });
    let plan = plan(&cluster, "hosts");
    let costs = &plan.workload(&checked("pg")).unwrap().key_costs;
    let previous = costs
        .iter()
        .find(|it| it.key == "owners.database.crm.lurus");
    assert_eq!(previous.unwrap().cost.to_string(), "nothing");
}

/// The keys are those of the file, so that `diff` finds the cost of the one that changes.
#[test]
fn tables_and_data_that_stay_behind_are_told() {
    let cluster = database(|pg| pg);
    let contents = file(&cluster, "hosts/node-1/config/pg-1/patroni/contents.json");
    let plan = plan(&cluster, "hosts");
    let workload = plan.workload(&checked("pg")).unwrap();
    let cost = |key: &str| {
        let mut costs = workload.key_costs.iter();
        let priced = costs.find(|priced| priced.key == key);
        priced.map(|priced| priced.cost.to_string()).unwrap()
    };
    assert!(contents.contains("\"database.lurus_billing.lurus\": true"));
    assert_eq!(cost("owners.database.lurus_billing.lurus"), "nothing");
    let owner = cost("owners.database.lurus_billing");
    assert!(owner.contains("`.member_of(\"lurus\")`"), "{owner}");
    let name = cost("owners.database");
    assert!(name.starts_with("danger to data: "), "{name}");
    assert!(name.contains("RENAME TO"), "{name}");
}

#[test]
fn a_connection_string_leads_to_what_stands_in_front() {
    let cluster = database(|pg| pg);
    let pg = Patroni::new("pg").reference();
    let string = pg.primary().dsn("lurus_provider");
    // From a host that carries HAProxy: the one beside.
    assert_eq!(
        resolved(&cluster, "local", "etcd", &string),
        "postgresql://lurus:<Secret(SecretName(\"pg-app-password\"))>@<Beside(Name(\"haproxy\"), \"write\")>/lurus_provider?sslmode=disable"
    );
    let value = pg.replica().dsn("lurus_provider");
    let endpoints: Vec<_> = value.endpoints().collect();
    assert_eq!(endpoints[0], &EndpointRef::new(&pg, "replica"));
    assert!(value.refused().is_empty());
    assert_eq!(pg.primary().dsn("x'; drop").refused().len(), 1);
}

/// A database with users of its own.
fn with_users() -> Cluster {
    database(|pg| {
        let reports = SqlDatabase::new("reports").owner("reporting");
        pg.database(reports.extension("pg_stat_statements").publication("feed"))
            .user(SqlUser::new("reporting").reads("lurus_billing"))
            .user(SqlUser::group("analysts").reads("lurus_provider"))
            .user(SqlUser::new("anna").member_of("analysts"))
            .parameter("work_mem", "16MB")
            .logical_slot("debezium", "reports")
    })
}

#[test]
fn each_user_is_let_in_to_its_databases_and_has_a_connection_string() {
    let cluster = with_users();
    assert_eq!(codes(&cluster), [""; 0]);
    let folder = "hosts/node-1/config/pg-1/patroni";
    let list = file(&cluster, &format!("{folder}/patroni.yml"));
    for line in [
        "host lurus_billing,lurus_provider lurus,lurus_rotating 10.0.1.12/32",
        "host lurus_billing,reports reporting,reporting_rotating 10.0.1.12/32",
        "host lurus_provider anna,anna_rotating 10.0.1.12/32",
        "wal_level: logical",
        "work_mem: \"16MB\"",
        "shared_preload_libraries: pg_stat_statements",
    ] {
        assert!(list.contains(line), "{line} is not in {list}");
    }
    // Nobody logs in as a group.
    assert!(!list.contains(" analysts "), "{list}");
    let member = file(&cluster, &format!("{folder}/member.sh"));
    assert!(member.contains("\nanna USER_ANNA_PASSWORD\n"), "{member}");
    let pg = Patroni::new("pg").reference();
    let anna = pg.replica().user("anna").dsn("lurus_provider");
    assert_eq!(
        resolved(&cluster, "local", "etcd", &anna),
        "postgresql://anna:<Secret(SecretName(\"pg-user-anna-password\"))>@<Beside(Name(\"haproxy\"), \"read\")>/lurus_provider?sslmode=disable"
    );
    assert_eq!(pg.primary().user("anna smith").dsn("x").refused().len(), 1);
}

#[test]
fn settings_keep_what_was_written_before() {
    let said = |patroni: Patroni| {
        let settings = patroni.settings().into_iter();
        let settings = settings.map(|set| format!("{} = {}", set.option, set.value));
        settings.collect::<Vec<_>>()
    };
    let name: SqlName = checked("orders");
    let plain = Patroni::new("pg").role("app").database("orders");
    assert_eq!(said(plain), ["database = orders", "role = app"]);
    assert_eq!(
        said(Patroni::new("pg").database(&name)),
        ["database = orders"]
    );
    assert_eq!(
        said(Patroni::new("pg").database(name)),
        ["database = orders"]
    );
}

#[test]
fn every_password_can_change() {
    let plan = plan(&with_users(), "hosts");
    let mut left = plan.secrets.iter().filter(|secret| {
        let own = secret.owner.as_str() == "pg";
        own && !plan.rotations.contains_key(&secret.name)
    });
    assert!(left.next().is_none());
}

#[test]
fn a_reader_of_changes_finds_its_place_on_every_member() {
    let settings = |cluster: &Cluster| {
        let plan = plan(cluster, "hosts");
        let members = plan.workload(&checked("pg")).unwrap();
        let mut files = members.config[0].files.iter();
        let file = files.find(|file| file.name == FILE).unwrap();
        let Body::Yaml(tree) = &file.body else {
            panic!("{file:?}");
        };
        let store = tree.node().get("bootstrap").unwrap().get("dcs").unwrap();
        let level = store.get("postgresql").unwrap().get("parameters").unwrap();
        (
            store.get("slots").map(Node::to_yaml),
            level.get("wal_level").cloned(),
        )
    };
    let without = settings(&database(|pg| pg));
    assert_eq!(without, (None, Some(Node::str("replica"))));
    let orders = SqlDatabase::new("orders").publication("feed");
    let read = database(|pg| pg.database(orders).logical_slot("debezium", "orders"));
    let slots = "debezium:\n  type: logical\n  database: orders\n  plugin: pgoutput\n";
    let logical = Some(Node::str("logical"));
    assert_eq!(settings(&read), (Some(slots.to_owned()), logical));
    let copied = database(|pg| pg.physical_slot("barman"));
    let slots = "barman:\n  type: physical\n".to_owned();
    assert_eq!(settings(&copied), (Some(slots), Some(Node::str("replica"))));
    let twice = database(|pg| pg.physical_slot("barman").physical_slot("barman"));
    assert_eq!(codes(&twice), ["error L1413"]);
}

#[test]
fn the_last_member_comes_and_goes() {
    let mut cluster = cluster();
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = Patroni::new("pg").on(NODES).etcd(&etcd).database("lurus");
    let pg = cluster.add(pg);
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    let plan = plan(&cluster, "hosts");
    let procedures = plan.operations[&checked::<Name>("pg")].iter();
    let growing = procedures.filter(|procedure| procedure.kind == ProcedureKind::Resize);
    let steps = growing.flat_map(|procedure| &procedure.steps);
    let typed = steps.flat_map(|step| &step.actions).map(|(member, act)| {
        let MemberAction::Run(args) = act else {
            panic!("{act:?}");
        };
        format!("{member}: {}", args.join(" "))
    });
    let typed: Vec<String> = typed.collect();
    let patronictl = "pg-1: patronictl -c /etc/patroni/patroni.yml";
    let expected = [
        "pg-1: sh -c kill -HUP 1".to_owned(),
        "pg-2: sh -c kill -HUP 1".to_owned(),
        format!("{patronictl} list"),
        format!("{patronictl} switchover test-pg --leader pg-3 --force"),
        format!("{patronictl} list"),
    ];
    assert_eq!(typed, expected);
}

#[test]
fn quorum_commit_needs_three_members_and_patroni_4_and_comes_after_the_restarts() {
    for (tag, members, mode, timeout) in [
        ("4.1.6", 3, "quorum", false),
        ("4.1.6", 2, "true", true),
        ("3.2.0", 3, "true", true),
    ] {
        let mut site = cluster();
        site.inventory =
            inventory_with(&[("patroni", &format!("ghcr.io/lurus/patroni:{tag}-pg16"))]);
        let cluster = cluster_with(site, Etcd::new("etcd").on(NODES), |pg| {
            pg.on(NODES[..members].to_vec())
        });
        let text = file(&cluster, "hosts/node-1/config/pg-1/patroni/patroni.yml");
        assert!(
            text.contains(&format!("synchronous_mode: {mode}\n")),
            "{text}"
        );
        assert_eq!(text.contains("wal_sender_timeout"), timeout);
        let plan = plan(&cluster, "hosts");
        let mut costs = plan.workload(&checked("pg")).unwrap().key_costs.iter();
        let cost = &costs
            .find(|cost_entry| cost_entry.key.ends_with(".synchronous_mode"))
            .unwrap()
            .cost;
        assert!(
            matches!(cost, crate::plan::Cost::Steps(steps) if steps.first.is_some() == (mode == "true"))
        );

        // Strict mode begins after new standbys have joined, and ends before they leave.
        let is_strict = members > 2;
        assert!(text.contains(&format!("synchronous_mode_strict: {is_strict}\n")));
        let mut costs = plan.workload(&checked("pg")).unwrap().key_costs.iter();
        let strict = costs
            .find(|cost_entry| cost_entry.key.ends_with("_strict"))
            .unwrap();
        assert!(
            matches!(&strict.cost, crate::plan::Cost::Steps(steps) if steps.post_command.is_some() == is_strict && steps.first.is_some() != is_strict)
        );
    }
}

#[test]
fn a_member_has_no_client_certificate_while_a_peer_may_serve_plain_http() {
    let has = |state, section: &str| {
        let cluster = database(|pg| pg).encryption(state);
        let text = file(&cluster, "hosts/node-1/config/pg-1/patroni/patroni.yml");
        let lines = text.lines().skip_while(|line| *line != section).skip(1);
        let mut keys = lines.take_while(|line| line.starts_with(' '));
        keys.any(|line| line.contains("certfile"))
    };
    for pass in Encryption::ALL.windows(2) {
        let all_serve_https = pass.iter().all(|state| has(*state, "restapi:"));
        let any_needs_https = pass.iter().any(|state| has(*state, "ctl:"));
        assert_eq!(any_needs_https, all_serve_https, "{pass:?}");
    }
}

#[test]
fn gates_ask_by_both_schemes_while_members_change_theirs() {
    for state in [Encryption::Offered, Encryption::Accepted] {
        let cluster = database(|pg| pg).encryption(state);
        let page = file(&cluster, "book/hosts/components/pg.md");
        for filter in ["role", "pending_restart"] {
            let mut requests = page.lines().filter(|line| line.contains("/cluster"));
            let gate = requests.find(|line| line.contains(filter)).unwrap();
            assert!(
                gate.contains("http://") && gate.contains("https://"),
                "{gate}"
            );
        }
    }
}
