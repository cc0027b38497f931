//! Tests of a single Redis.

use crate::component::Cluster;
use crate::fixture::{NODES, cluster, codes, file, plan};
use crate::literal::{Name, Size};
use crate::localization::Language;
use crate::model::{Described as _, Encryption, HostRef, ImageRef, Loss, RuleFile};
use crate::plan::{ProcedureKind, checked};
use crate::product::backups::Backups;
use crate::product::haproxy::HaProxy;
use crate::product::prometheus::Prometheus;
use crate::product::redis::single::lower::configuration;
use crate::product::redis::single::{Redis, replicas};
use crate::product::service::{RedisClient, Service};
use crate::settings::Record;
use crate::template::check_against;

fn cache() -> Redis {
    Redis::new("cache").on([NODES[0]])
}

fn of(redis: Redis) -> Cluster {
    let mut cluster = cluster();
    cluster.add(redis);
    cluster
}

/// A program that speaks to one server, on all hosts.
fn with_client(redis: Redis, change: impl FnOnce(Service) -> Service) -> Cluster {
    let mut cluster = cluster();
    let cache = cluster.add(redis);
    let web = Service::new("web", ImageRef::new("app"))
        .on(NODES)
        .speaks(RedisClient::Single)
        .env("REDIS_CONN_STRING", cache.url());
    let web = cluster.add(change(web));
    cluster.connection_files(&web);
    cluster
}

#[test]
fn the_template_reads_what_it_is_given() {
    let errors = check_against(
        include_str!("redis.conf.hbs"),
        &configuration(
            &cache().on(NODES).directive("hz 20"),
            Encryption::Accepted,
            crate::product::redis::AppendSync::Always,
        ),
    );
    assert!(errors.is_empty(), "{errors:?}");
}

#[test]
fn its_file_says_what_was_described() {
    let cluster = of(cache().max_memory("1GiB").port(6400));
    let text = file(&cluster, "hosts/node-1/config/cache-1/redis/redis.conf");
    assert!(text.contains("\nmaxmemory 1073741824\n"), "{text}");
    assert!(text.contains("\nport 6400\n"), "{text}");
}

#[test]
fn less_room_for_data_asks_for_a_look_at_used_memory() {
    let record = |memory: Option<&str>| {
        let redis = memory.map_or_else(cache, |memory| cache().max_memory(memory));
        Record::of(&of(redis))
    };
    let is_told = |before: Option<&str>, after: Option<&str>| {
        let changes = record(before).changes(&record(after));
        assert_eq!(changes.len(), 1, "{changes:?}");
        let advice = changes[0].instead.as_deref();
        advice.is_some_and(|advice| advice.contains("`used_memory`"))
    };
    assert!(is_told(Some("768MiB"), Some("640MiB")));
    assert!(!is_told(Some("640MiB"), Some("768MiB")));
    // The default is 512 MiB.
    assert!(is_told(None, Some("256MiB")));
    assert!(is_told(Some("1GiB"), None));
    assert!(!is_told(Some("256MiB"), None));
}

#[test]
fn a_program_is_given_one_url_with_the_password() {
    let cluster = with_client(cache(), |web| web);
    let read = |folder: &str| file(&cluster, &format!("{folder}/connections/web.env"));
    let url = |address: &str| {
        format!("REDIS_CONN_STRING=\"redis://default:${{CACHE_PASSWORD}}@{address}/0\"\n")
    };
    assert!(read("hosts/node-3").ends_with(&url("10.0.1.11:6379")));
    assert!(read("local").ends_with(&url("cache-1:6379")));
}

#[test]
fn a_url_names_one_of_16_databases() {
    let with = |database| {
        let url = cache().reference().database_url(database);
        with_client(cache(), |web| web.env("QUEUE_URL", url))
    };
    let values = file(&with(15), "local/connections/web.env");
    assert!(values.contains("@cache-1:6379/15\""), "{values}");
    let server = file(&with(15), "hosts/node-1/config/cache-1/redis/redis.conf");
    assert!(server.contains("\ndatabases 16\n"), "{server}");
    assert_eq!(codes(&with(16)), ["error L0102"]);
}

#[test]
fn a_client_for_clusters_cannot_use_it() {
    let web = |web: Service| web.speaks(RedisClient::Cluster);
    assert_eq!(codes(&with_client(cache(), web)), ["error L1211"]);
}

#[test]
fn it_does_not_outlive_its_host() {
    let claimed = |except: bool| {
        let redis = cache();
        let loss = Loss::of(1).hosts();
        let loss = if except {
            loss.except(&redis.reference())
        } else {
            loss
        };
        let mut cluster = cluster().survives(loss);
        cluster.add(redis);
        codes(&cluster)
    };
    assert_eq!(claimed(false), ["error L0204"]);
    assert!(claimed(true).is_empty());
}

#[test]
fn it_stands_on_one_host_with_enough_memory() {
    assert_eq!(
        codes(&of(cache().on([NODES[0], NODES[1]]))),
        ["error L0211"]
    );
    assert_eq!(
        codes(&of(cache().on(NODES).min_replicas(3))),
        ["error L0211"]
    );
    assert_eq!(codes(&of(cache().memory("831MiB"))), ["error L0512"]);
    assert!(codes(&of(cache().memory("832MiB"))).is_empty());
    let three = || cache().on(NODES);
    for (redis, found) in [
        (cache().max_memory("0B"), Some("error L0512")),
        (cache().max_memory("3MiB"), Some("error L0512")),
        (cache().max_memory("4MiB"), None),
        (three().max_memory("19MiB"), Some("error L0512")),
        (three().max_memory("20MiB"), None),
        (three().min_replicas(2), Some("warning L0211")),
        (three().min_replicas(0), None),
    ] {
        let settings = format!("{redis:?}");
        assert_eq!(Vec::from_iter(found), codes(&of(redis)), "{settings}");
    }
}

#[test]
fn pools_leave_it_a_connection_for_everyone() {
    let pool = |each: u32| {
        let mut cluster = cluster();
        let cache = cluster.add(cache());
        cluster.add(
            Service::new("web", ImageRef::new("app"))
                .on(NODES)
                .env("REDIS_CONN_STRING", cache.url())
                .pool(cache.address(), each),
        );
        codes(&cluster)
    };
    // 10,000 without 32 for others.
    assert!(pool(3322).is_empty());
    assert_eq!(pool(3323), ["error L1217"]);
}

#[test]
fn it_has_an_exporter_if_metrics_are_collected() {
    let mut cluster = with_client(cache(), |web| web).disposable();
    let runs = |cluster: &Cluster| {
        let plan = plan(cluster, "hosts");
        let mut workloads = plan.workloads.iter();
        workloads.any(|workload| workload.name.as_str() == "cache-exporter")
    };
    assert!(!runs(&cluster));
    cluster.add(Prometheus::new("prometheus").on([NODES[1]]));
    assert!(runs(&cluster));
    let read = |path: &str| file(&cluster, path);
    let jobs = read("hosts/node-2/config/prometheus-1/prometheus/prometheus.yml");
    assert!(jobs.contains("instance: cache-1\n"), "{jobs}");
    assert!(jobs.contains("\"redis://10.0.1.11:6379\""), "{jobs}");
    assert!(jobs.contains("\"10.0.1.11:9122\""), "{jobs}");
    let rules = read("hosts/node-2/config/prometheus-1/prometheus-rules/cache.yml");
    for alert in ["RedisDown", "RedisExporterDown", "RedisMemoryHigh"] {
        assert!(rules.contains(&format!("alert: {alert}\n")), "{rules}");
    }
    assert!(!rules.contains("redis_cluster"), "{rules}");
    // Callers choose the server that it logs in to.
    let plan = plan(&cluster, "hosts");
    let exporter = plan.workload(&checked("cache-exporter"));
    let exporter = exporter.expect("it runs");
    let given = format!("{:?} {:?}", exporter.env, exporter.command);
    assert!(!given.contains("CACHE_PASSWORD"), "{given}");
}

#[test]
fn the_runbook_says_whether_a_lost_volume_comes_back() {
    let says = |copied: bool| {
        let mut cluster = cluster();
        let cache = cluster.add(cache());
        if copied {
            let backups = Backups::new("backups").on([NODES[2]]).of(&cache);
            let backups = backups.passphrase_stored("the safe of the operations team");
            cluster.add(backups.image(ImageRef::new("patroni")));
        }
        let plan = plan(&cluster, "hosts");
        let mut procedures = plan.operations[&checked::<Name>("cache")].iter();
        let failure = procedures.find(|procedure| {
            procedure.kind == ProcedureKind::Failure && procedure.id == "data-lost"
        });
        let explains = &failure.expect("a volume can be lost").explanation;
        explains.of(Language::English).to_owned()
    };
    assert!(says(false).ends_with("Data that was stored only here is lost."));
    assert!(says(true).ends_with("](#recovery) from the newest backup."));
}

/// A server takes more than its data: 12 % were measured.
#[test]
fn a_copy_comes_back_however_large_it_is() {
    for gib in [1, 8] {
        let data = Size::gib(gib);
        let mut cluster = cluster();
        let cache = cluster.add(cache().max_memory(data));
        let backups = Backups::new("backups").on([NODES[2]]).of(&cache);
        let backups = backups.image(ImageRef::new("patroni")).data(data);
        cluster.add(backups.disk("500GiB").passphrase_stored("the safe"));
        let plan = plan(&cluster, "hosts");
        let drill = plan.workload(&checked("backups-cache-try"));
        let memory = drill.expect("copies are tried").resources.memory;
        assert!(memory.bytes() > data.bytes() / 100 * 115, "{memory}");
    }
}

#[test]
fn clients_say_the_same_for_one_host_and_for_many() {
    let used = |hosts: &[HostRef]| {
        let mut cluster = cluster();
        let cache = cluster.add(Redis::new("cache").on(hosts.to_vec()));
        cluster.add(HaProxy::new("haproxy").on(NODES).redis(&cache, 6380));
        let web = Service::new("web", ImageRef::new("app")).on(NODES);
        let web = cluster.add(web.env("REDIS_URL", cache.url()));
        cluster.connection_files(&web);
        cluster
    };
    let url = |cluster: &Cluster| {
        let variables = file(cluster, "hosts/node-3/connections/web.env");
        let url = variables
            .lines()
            .last()
            .and_then(|line| line.split_once('@'));
        url.expect("a URL with a password").1.to_owned()
    };
    assert_eq!(url(&used(&NODES[..1])), "10.0.1.11:6379/0\"");
    let many = used(&NODES).survives(Loss::of(1).hosts());
    assert_eq!(codes(&many), [""; 0]);
    assert_eq!(url(&many), "10.0.1.13:6380/0\"");
    insta::assert_snapshot!(
        "replicas",
        file(&many, "hosts/node-2/config/cache-2/redis/redis.conf")
    );
}

#[test]
fn the_templates_of_replicas_read_what_they_are_given() {
    let start = replicas::StartScriptValues {
        servers: vec![String::new()],
        ..replicas::StartScriptValues::default()
    };
    let mut errors = check_against(include_str!("replicas.sh.hbs"), &start);
    let link = replicas::TlsScriptValues::of(Encryption::Offered);
    errors.extend(check_against(include_str!("tls.sh.hbs"), &link));
    assert!(errors.is_empty(), "{errors:?}");
}

#[test]
fn the_proxy_takes_both_kinds_on_one_port_until_tls_is_required() {
    let proxy = |state| {
        let mut cluster = cluster().encryption(state);
        let cache = cluster.add(cache().on(NODES));
        cluster.add(HaProxy::new("haproxy").on(NODES).redis(&cache, 6380));
        let text = file(
            &cluster,
            "hosts/node-1/config/haproxy-1/haproxy/haproxy.cfg",
        );
        let lines = text.lines().map(str::trim);
        let lines = lines
            .filter(|line| line.starts_with("use_backend") || line.starts_with("server cache-1"));
        lines
            .collect::<Vec<_>>()
            .join("\n")
            .replace("10.0.1.11", "")
    };
    let verified = "server cache-1 :6389 check check-ssl verify required ca-file /etc/cluster-tls/ca.crt verifyhost cache";
    let twin =
        |word| format!("use_backend redis-cache.twin {word} {{ req.payload(0,1) -m bin 16 }}");
    let tracked = |port| format!("server cache-1 :{port} track redis-cache/cache-1");
    let plain = "server cache-1 :6379 check";
    assert_eq!(proxy(Encryption::Off), plain);
    assert_eq!(
        proxy(Encryption::Offered),
        format!("{}\n{plain}\n{}", twin("if"), tracked(6389))
    );
    assert_eq!(
        proxy(Encryption::Accepted),
        format!("{}\n{verified}\n{}", twin("unless"), tracked(6379))
    );
    assert_eq!(proxy(Encryption::Required), verified);
}

#[test]
fn no_sentinel_runs_while_servers_change_their_kind() {
    let mut cluster = cluster().encryption(Encryption::Accepted);
    cluster.add(cache().on(NODES));
    let plan = plan(&cluster, "hosts");
    let rising = plan
        .encryption_states
        .values()
        .flat_map(|steps| &steps.before_raising);
    let steps: Vec<&str> = rising.map(|order| order.command[2].as_str()).collect();
    assert_eq!(steps, [["hold"; 3], ["yes"; 3], ["release"; 3]].concat());
}

#[test]
fn a_rule_on_a_series_that_the_exporter_may_not_read_is_refused() {
    let rules =
        "groups:\n- name: team\n  rules:\n  - record: slow\n    expr: redis_slowlog_last_id\n";
    let prometheus = Prometheus::new("prometheus").on([NODES[1]]);
    let mut cluster = of(cache());
    cluster.add(prometheus.rule_files([RuleFile::new("spec/rules/team.yml", rules)]));
    let mut found = codes(&cluster);
    found.retain(|code| code.ends_with("L1102"));
    assert_eq!(found, ["error L1102"]);
}
