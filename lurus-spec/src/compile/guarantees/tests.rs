//! Edits of one cluster, and whether each weakens it.

use crate::check::check_view;
use crate::compile::planned;
use crate::component::View;
use crate::fixture::{APP, DATA, NODES, SIX_NODES, inventory_with, six_host_inventory};
use crate::guarantees::Guarantees;
use crate::model::RuleFile;
use crate::plan::checked;
use crate::prelude::*;
use crate::settings::Record;
use crate::targets::hosts::Hosts;

/// Each edit, with a part of a weakening that it causes, and whether undoing it is harmless.
const WEAKENING_EDITS: &str = "\
webhook host | receiver oncall = https://other.example.net | no
webhook path | receiver oncall = | no
critical only | no longer ensures receiver oncall gets warning alerts | yes
no receiver | no longer ensures receiver oncall = | yes
late alert | alert Gone notifies after <= 7d | yes
muted alert | alert Gone = | no
lesser alert | no longer ensures alert Gone is critical | yes
no rules | no longer ensures alert Gone = | yes
no monitoring | pg no longer ensures built-in alerts | yes
public | tools now allows port http from anyone | yes
socket | tools now allows using host socket /var/run/docker.sock | yes
socket | tools now allows warning L1271 for host_path | yes
dsn | tools now holds secret pg-app-password | yes
account | web ensures image repository = stranger/app | no
root | web now allows running as root | yes
writable | web no longer ensures a read-only root file system | yes
no deny | no longer ensures denied requests under /admin | yes
no login | edge/shop.example.com no longer ensures a password | yes
no allow list | allows clients from anyone | yes
public route | allows clients from anyone to /staff/export, /staff/export/* | yes
no route list | allows clients from 10.9.0.0/16 with the password of team | yes
IPv6 proxy | edge now allows forwarded addresses from 2001:db8::/32 | no
no proxy | no longer ensures that its lists see the clients behind 10.9.0.5/32 | no
maintenance | edge/shop.example.com now allows a maintenance page | yes
rotated | key:data-key no longer ensures that it is never rotated | yes
no singleton | cron no longer ensures at most one instance | no
no autovacuum | pg now allows warning L1412 for parameter[autovacuum] as accepted | yes
published | allows requests to worker http under /jobs/ | yes
writes | pg/bi now holds write access to database app | yes
all data | pg/bi now allows the rights of pg_write_all_data | yes
open etcd | etcd now allows port client from anyone | yes
open etcd | etcd now allows warning L0114 | yes
open pg | pg now allows postgresql from anyone | yes
open port | host:node-1 now allows port 9999/tcp from anyone | yes
more operators | allows SSH from 10.8.0.0/15 | yes
no operators | allows SSH from anyone | no
small journal | cluster ensures journal size >= 1GiB (was 2GiB) | yes
no fsync | pg no longer ensures fsync | yes
no fsync | pg now allows warning L1412 | yes
asynchronous | pg no longer ensures synchronous replication | yes
no TLS | pg no longer ensures TLS | yes
excepted | worker no longer ensures the claim to survive host failures | yes
RPO | pg ensures claimed RPO <= 1d (was 1m) | yes
RTO | pg ensures claimed RTO <= 4h (was 30m) | yes
shorter backups | pg ensures backup retention >= 8d (was 14d) | yes
no off-site | pg no longer ensures off-site copy | yes
no backups | pg no longer ensures backups | yes
eviction | cache no longer ensures that keys without a TTL | yes
max age | nats/USAGE ensures age limit >= 5m (was unlimited) | yes";

const HARMLESS_EDITS: [&str; 11] = [
    "shorter route list",
    "service",
    "no worker",
    "host",
    "stream",
    "alert",
    "longer backups",
    "route",
    "database",
    "store",
    "new secret",
];

const INVISIBLE_EDITS: [&str; 5] = ["image", "variable", "memory", "order", "subject"];

fn site(edit: &str) -> Cluster {
    let count = if edit == "host" { 4 } else { 3 };
    let all = six_host_inventory();
    let hosts = all.hosts()[..count].iter().cloned();
    let mut hosts = Vec::from_iter(hosts.map(|host| host.open_port(checked("51820/udp"))));
    if edit == "open port" {
        hosts[0] = hosts[0].clone().open_port(checked("9999/tcp"));
    }
    for host in &mut hosts {
        host.disk = Size::gib(500);
    }
    let patroni = ("patroni", "ghcr.io/lurus/patroni:4.1.6-pg16-backrest2.60.1");
    let pins = match edit {
        "image" => inventory_with(&[patroni, ("app", "example/app:1.0.1")]),
        "account" => inventory_with(&[patroni, ("app", "stranger/app:1.0.1")]),
        _ => inventory_with(&[patroni]),
    };
    let inventory = Inventory::new(all.networks().into(), hosts, pins.images().into());
    let cluster = Cluster::new("test", inventory).network(DATA);
    let cluster = cluster.trusts(APP).trusts(DATA);
    let cluster = match edit {
        "small journal" => cluster.journal("1GiB"),
        _ => cluster.journal("2GiB"),
    };
    let cluster = match edit {
        "no operators" => cluster,
        "more operators" => cluster.operators("10.8.0.0/15"),
        _ => cluster.operators("10.9.0.0/16"),
    };
    match edit {
        "no TLS" => cluster.encryption(Encryption::Off),
        _ => cluster.encryption(Encryption::Required),
    }
}

fn add_monitoring(cluster: &mut Cluster, edit: &str) {
    let oncall = |url: &'static str| Receiver::webhook("oncall", url);
    let usual = oncall("https://pager.example.com/hook");
    let alertmanager = Alertmanager::new("alertmanager").on(NODES);
    let alertmanager = cluster.add(match edit {
        "no receiver" => alertmanager,
        "webhook host" => alertmanager.receiver(oncall("https://other.example.net/hook")),
        "webhook path" => alertmanager.receiver(oncall("https://pager.example.com/other")),
        "critical only" => alertmanager.receiver(usual.from(Severity::Critical)),
        _ => alertmanager.receiver(usual),
    });
    let rule = "      - alert: Gone
        expr: sum(up) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: gone
          description: Look.
";
    let rules = match edit {
        "late alert" => rule.replace("1m", "7d"),
        "muted alert" => rule.replace("==", "<"),
        "lesser alert" => rule.replace("critical", "warning"),
        "alert" => format!("{rule}{}", rule.replace("Gone", "Lost")),
        _ => rule.to_owned(),
    };
    let text = format!("groups:\n  - name: team\n    rules:\n{rules}");
    let file = (edit != "no rules").then(|| RuleFile::new("spec/rules/team.yml", text));
    if edit != "no monitoring" {
        let prometheus = Prometheus::new("prometheus").on(NODES).rule_files(file);
        cluster.add(prometheus.alertmanager(&alertmanager));
    }
}

fn add_applications(cluster: &mut Cluster, edit: &str, dsn: Value, mut loss: Loss) -> Loss {
    let hosts = &SIX_NODES[..cluster.inventory.hosts().len()];
    let service = |name: &'static str, port: &'static str| {
        let service = Service::new(name, ImageRef::new("app")).on(hosts.iter().copied());
        service.port("http", port).readiness(Check::http("/"))
    };
    let web =
        service(if edit == "renamed" { "site" } else { "web" }, "8000").env("DB", dsn.clone());
    let web = match edit {
        "variable" => web.env("LOG", "debug"),
        "memory" => web.memory("1GiB"),
        "root" => web.user(0),
        "writable" => web.writable_root(),
        "new secret" => web.env("KEY", cluster.key("web-key", Key::hex(64))),
        _ => web,
    };
    let key = if edit == "rotated" {
        Key::hex(64)
    } else {
        Key::hex(64).never_rotated()
    };
    let web = web.env("DATA_KEY", cluster.key("data-key", key));
    let web = cluster.add(web);
    let cron = service("cron", "8300");
    let cron = cluster.add(if edit == "no singleton" {
        cron
    } else {
        cron.singleton()
    });
    loss = loss.except(&cron);
    let (tools, socket) = (service("tools", "8100"), "/var/run/docker.sock");
    let tools = match edit {
        "service" => Some(tools),
        "public" => Some(tools.public("http")),
        "socket" => Some(
            tools
                .host_path_writable(socket, socket)
                .accept("L1271", "needed"),
        ),
        "dsn" => Some(tools.env("DB", dsn.clone())),
        _ => None,
    };
    if let Some(tools) = tools {
        cluster.add(tools);
    }
    let mut site = VirtualHost::new("shop.example.com").route("/", web.http());
    if edit != "no worker" {
        let worker = cluster.add(service("worker", "8200").env("DB", dsn));
        match edit {
            "published" => site = site.route("/jobs/", worker.http()),
            "route" => site = site.route("/v2/", web.http()),
            "excepted" => loss = loss.except(&worker),
            _ => {}
        }
    }
    if edit != "no deny" {
        site = site.deny("/admin");
    }
    if edit != "no login" {
        site = site.basic_auth("team");
    }
    if edit != "no allow list" {
        site = site.directive("allow 10.9.0.0/16;").directive("deny all;");
    }
    let staff = Route::new("/staff/", web.http());
    site = site.with(match edit {
        "no route list" => staff,
        "shorter route list" => staff.directive("allow 10.9.1.7; deny all;"),
        _ => staff.directive("allow 10.9.1.0/24; deny all;"),
    });
    site = match edit {
        "public route" => site.with(Route::new("/staff/export/", web.http()).public()),
        "maintenance" => site.maintenance("Soon"),
        _ => site,
    };
    let proxies = (edit == "IPv6 proxy").then_some("2001:db8::/32");
    let proxies = proxies
        .into_iter()
        .chain((edit != "no proxy").then_some("10.9.0.5/32"));
    let certificate = Certificate::new("web").covers("shop.example.com");
    cluster.add(
        proxies
            .fold(Nginx::new("edge"), Nginx::behind)
            .on(NODES)
            .certificate(certificate)
            .serves(site),
    );
    loss
}

fn described(edit: &str) -> Cluster {
    let mut cluster = site(edit);
    let etcd = Etcd::new("etcd").on(NODES);
    let etcd = cluster.add(match edit {
        "open etcd" => etcd.open_to("0.0.0.0/0"),
        _ => etcd,
    });
    let user = SqlUser::new("bi");
    let pg = Patroni::new("pg").on(NODES).etcd(&etcd).database("app");
    let pg = pg.user(match edit {
        "writes" => user.writes("app"),
        "all data" => user.reads("app").member_of("pg_write_all_data"),
        _ => user.reads("app"),
    });
    let pg = pg
        .parameter("log_statement", "all")
        .accept("L1412", "auditors");
    let pg = cluster.add(match edit {
        "no autovacuum" => pg.parameter("autovacuum", "off"),
        "open pg" => pg.open_to("0.0.0.0/0"),
        "no fsync" => pg.parameter("fsync", "off"),
        "asynchronous" => pg.synchronous(false),
        "database" => pg.database("more"),
        _ => pg,
    });
    let hosts = &SIX_NODES[..cluster.inventory.hosts().len()];
    cluster.add(
        HaProxy::new("haproxy")
            .on(hosts.iter().copied())
            .postgres(&pg),
    );
    let cache = Redis::new("cache").on([NODES[0]]).may_be_lost("a cache");
    let cache = cluster.add(match edit {
        "eviction" => cache.policy(Eviction::AllKeysLru),
        "memory" => cache.max_memory("1GiB"),
        _ => cache,
    });
    let usage = Stream::new("USAGE").subject("usage.>");
    let nats = Nats::new("nats").on(NODES).may_be_lost("a buffer");
    let nats = cluster.add(match edit {
        "stream" => nats.stream(usage).stream(Stream::new("AUDIT")),
        "subject" => nats.stream(usage.subject("quota.>")),
        "max age" => nats.stream(usage.max_age("5m")),
        _ => nats.stream(usage),
    });
    let mut loss = Loss::of(1).hosts().except(&cache);
    let mut expendable = vec![cache];
    if edit == "store" {
        let more = cluster.add(Redis::new("more").on([NODES[1]]));
        loss = loss.except(&more);
        expendable.push(more);
    }
    add_monitoring(&mut cluster, edit);
    let loss = add_applications(&mut cluster, edit, pg.primary().dsn("app"), loss);
    if edit == "no backups" {
        return cluster.survives(loss);
    }
    let backups = Backups::new("backups").on([NODES[2]]).of(&pg).disk("99GiB");
    let backups = backups.passphrase_stored("the safe");
    let bucket = Bucket::new("https://s3.example.com", "offsite");
    let backups = cluster.add(match edit {
        "no off-site" => backups,
        "shorter backups" => backups.offsite(bucket).keep("8d"),
        "longer backups" => backups.offsite(bucket).keep("15d"),
        _ => backups.offsite(bucket),
    });
    let mut recovery = Recovery::to(&backups)
        .losing(if edit == "RPO" { "1d" } else { "1m" })
        .within(if edit == "RTO" { "4h" } else { "30m" })
        .except(&nats, "a buffer");
    for store in &expendable {
        recovery = recovery.except(store, "a cache");
    }
    if edit == "order" {
        cluster.components.reverse();
    }
    cluster.survives(loss.except(&backups)).recovers(recovery)
}

/// The guarantees as they are read from their file. No other file is rendered.
fn guarantees(edit: &str) -> Result<Guarantees, String> {
    let cluster = described(edit);
    let refused = |report| format!("{edit} is refused: {report:?}");
    let checked = check_view(&View::new(&cluster)).map_err(refused)?;
    let (plan, mut found) = planned(&checked, &Hosts);
    found.extend(checked.warnings.clone());
    if found.has_errors() {
        return Err(refused(found));
    }
    let derived = super::derive(&checked, &[&plan.unwrap()], &Record::of(&cluster), &found);
    assert_eq!(Guarantees::parse(&derived.to_string()), derived);
    Ok(derived)
}

fn weakenings(before: &Guarantees, after: &Guarantees) -> Vec<String> {
    let changes = after.changes_since(before).into_iter();
    let weaker = changes.filter(|change| change.weakens);
    weaker.map(|change| change.to_string()).collect()
}

#[test]
fn harmful_edits_weaken() {
    let before = guarantees("").unwrap();
    let mut problems = Vec::new();
    for row in WEAKENING_EDITS.lines() {
        let cells: Vec<&str> = row.split(" | ").collect();
        match guarantees(cells[0]) {
            Err(why) => problems.push(why),
            Ok(after) => {
                let (done, undone) = (weakenings(&before, &after), weakenings(&after, &before));
                let is_named = done.iter().any(|line| line.contains(cells[1]));
                if !is_named || undone.is_empty() != (cells[2] == "yes") {
                    problems.push(format!("{row}: {done:#?}, undone: {undone:#?}"));
                }
            }
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

#[test]
fn harmless_edits_weaken_nothing_and_releases_change_nothing() {
    let before = guarantees("").unwrap();
    let mut problems = Vec::new();
    for edit in HARMLESS_EDITS.into_iter().chain(INVISIBLE_EDITS) {
        match guarantees(edit) {
            Err(why) => problems.push(why),
            Ok(after) => {
                let weaker = weakenings(&before, &after);
                if !weaker.is_empty() {
                    problems.push(format!("{edit}: {weaker:#?}"));
                } else if (after == before) != INVISIBLE_EDITS.contains(&edit) {
                    problems.push(format!("{edit}: {:#?}", after.changes_since(&before)));
                }
            }
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

#[test]
fn users_feel_new_access_rules_also_if_nothing_weakens() {
    let before = guarantees("").unwrap();
    for (edit, is_felt) in [
        ("shorter route list", true),
        ("no deny", true),
        ("service", false),
    ] {
        let changes = guarantees(edit).unwrap().changes_since(&before);
        let found = changes.iter().any(|change| change.changes_access());
        assert_eq!(found, is_felt, "{edit}");
    }
}

#[test]
fn a_new_service_or_host_adds_lines_only_about_itself() {
    let before = guarantees("").unwrap();
    for (edit, subject) in [("dsn", "tools"), ("host", "host:node-4")] {
        for change in guarantees(edit).unwrap().changes_since(&before) {
            assert!(change.subject.starts_with(subject), "{change}");
        }
    }
}

#[test]
fn the_file_is_sorted_hides_webhook_paths_and_may_be_missing_from_the_base() {
    let all = guarantees("").unwrap();
    assert!(all.facts().map(ToString::to_string).is_sorted());
    assert!(!all.to_string().contains("/hook"));
    assert!(all.changes_since(&Guarantees::parse("")).is_empty());
}

#[test]
fn a_second_accepted_warning_has_its_own_title() {
    let (before, after) = (
        guarantees("").unwrap(),
        guarantees("no autovacuum").unwrap(),
    );
    let changes = after.changes_since(&Guarantees::parse(&before.to_string()));
    let titles = Vec::from_iter(
        changes
            .iter()
            .filter(|change| change.weakens)
            .filter_map(|change| change.title.as_deref()),
    );
    assert!(
        matches!(titles[..], [title] if title.starts_with("dead rows fill")),
        "{changes:#?}"
    );
    assert!(after.implies("pg warning: allows warning L1412"));
}

#[test]
fn a_renamed_service_weakens_nothing() {
    let (before, after) = (guarantees("").unwrap(), guarantees("renamed").unwrap());
    assert_eq!(
        [weakenings(&before, &after), weakenings(&after, &before)].concat(),
        [""; 0]
    );
}

#[test]
fn the_wording_of_release_0_6_weakens_nothing_and_hides_no_edit() {
    const FORMER: &str = r#"
edge/shop.example.com reach: allows clients from 10.9.0.0/16
edge/shop.example.com reach: allows directive "location /staff/ { allow 10.9.1.0/24; }"
edge/shop.example.com reach: ensures directive "location /staff/ { deny all; }"
pg warning: allows warning L1412
pg warning: allows warning L1412 as accepted"#;
    let now = guarantees("maintenance").unwrap();
    let lines = now.facts().map(ToString::to_string);
    let same = lines.filter(|line| {
        ![
            "clients from",
            "L1412",
            "maintenance",
            "key:",
            "one instance",
        ]
        .iter()
        .any(|new| line.contains(new))
    });
    let previous = Guarantees::parse(&(Vec::from_iter(same).join("\n") + FORMER));
    assert_eq!(weakenings(&previous, &now), [""; 0]);
    assert_ne!(
        weakenings(&previous, &guarantees("no login").unwrap()),
        [""; 0]
    );
}
