use std::any::Any;

use lurus_spec::model::Accept as _;
use lurus_spec::name;
use lurus_spec::prelude::{
    Alertmanager, Backups, Check, Cluster, Etcd, HostRef, ImageRef, Inventory, NetworkRef, Patroni,
    Receiver, Service, SqlUser,
};

use super::*;
use crate::changes::dedup::edits;
use crate::fixture::template::{TEMPLATE, edited, on_hosts};
use crate::repo::sync::Baseline;

const HOSTS: [(&str, u8); 4] = [
    ("node-1", 11),
    ("node-2", 12),
    ("node-3", 13),
    ("node-4", 14),
];

fn set<C: Any + Clone>(cluster: &mut Cluster, edit: impl Fn(C) -> C) {
    for component in &mut cluster.components {
        let component: &mut dyn Any = component.as_mut();
        if let Some(component) = component.downcast_mut::<C>() {
            *component = edit(component.clone());
        }
    }
}

fn with(edit: impl FnOnce(&mut Cluster)) -> Description {
    edited(|mut cluster| {
        edit(&mut cluster);
        cluster
    })
}

/// The comment, if the base has one more line in the files whose paths end in `hand_edited`.
fn comment(old: &Description, new: &Description, hand_edited: Option<&str>) -> String {
    let (old, tree) = (old.tree(), new.tree());
    let files = old.iter().map(|(path, file)| {
        let mut text = file.text.clone();
        if hand_edited.is_some_and(|end| path.as_str().ends_with(end)) {
            text += "by hand\n";
        }
        (path.clone(), text.into_bytes(), file.executable)
    });
    let comparison = Baseline::from_commit(files)
        .compare_with_diffs(&tree, &new.scope)
        .unwrap();
    let report = Report::of(
        new,
        &tree,
        &comparison,
        &[],
        &Consents::default(),
        Vec::new(),
        |_, _| Vec::new(),
    );
    report.comment(&edits(new, &comparison, &report), None)
}

/// `--show-output` prints the comments.
#[track_caller]
fn check(comment: &str, once: &[&str], never: &[&str]) {
    println!("{comment}");
    let missing = once
        .iter()
        .filter(|text| comment.matches(**text).count() != 1);
    let problems =
        Vec::from_iter(missing.chain(never.iter().filter(|text| comment.contains(**text))));
    assert!(problems.is_empty(), "{problems:#?}");
}

#[test]
fn a_release_is_one_change_and_is_not_blamed_for_a_hand_edit() {
    let [old, new] = [1, 2].map(|release| on_hosts(&HOSTS[..3], release));
    let once = [
        "image web example.com/web:1.0.0 → example.com/web:2.0.0",
        "# docker-compose.yml, changed for web-1..web-3 of shop\n",
        "+image: ",
    ];
    check(
        &comment(&old, &new, None),
        &once,
        &["⚠️", "uarantees", "No setting"],
    );
    let once = [
        "No setting explains",
        "```text\nshop/hosts/node-1/config/cache-1/redis/redis.conf\n```",
        "-by hand",
    ];
    check(&comment(&old, &new, Some("/redis.conf")), &once, &[]);
}

#[test]
fn a_change_on_two_hundred_hosts_stands_once() {
    let template = shop::inventory::production::inventory();
    let (mut hosts, mut on) = (Vec::new(), Vec::new());
    for number in 1..=200 {
        let name: &'static str = format!("node-{number}").leak();
        let mut host = template.hosts()[0].clone();
        host.name = name.parse().unwrap();
        host.addresses[0].ip = format!("10.0.0.{}", number + 10).parse().unwrap();
        hosts.push(host);
        on.push(HostRef::new(name));
    }
    let [old, new] = ["info", "debug"].map(|level| {
        let (networks, images) = (template.networks().to_vec(), template.images().to_vec());
        let cluster = Cluster::new("shop", Inventory::new(networks, hosts.clone(), images));
        let mut cluster = cluster.network(NetworkRef::new("lan")).disposable();
        let web = Service::new("web", ImageRef::new("web")).on(on.clone());
        cluster.add(web.env("LOG", level));
        edited(|_| cluster)
    });
    let text = comment(&old, &new, None);
    check(
        &text,
        &["for web-1..web-200 of shop", "LOG: debug"],
        &["Too long"],
    );
}

#[test]
fn a_new_host_comes_with_its_settings_and_without_its_files() {
    let text = comment(&on_hosts(&HOSTS[..3], 1), &on_hosts(&HOSTS, 1), None);
    check(
        &text,
        &["host node-4 address[lan] = 10.0.0.14", " on: node-4 added"],
        &["⚠️", "No setting", "daemon.json"],
    );
}

#[test]
fn small_edits_are_all_shown_with_their_true_costs() {
    let cluster = |pager: &'static str, file: &str, user: SqlUser| {
        with(|cluster| {
            set(cluster, |alerts: Alertmanager| {
                alerts.receiver(Receiver::webhook("oncall", pager))
            });
            set(cluster, |web: Service| web.file("/www/login.sh", file));
            set(cluster, |pg: Patroni| pg.user(user.clone()));
        })
    };
    let old = cluster(
        "https://pager.example.com/",
        "login=1\n",
        SqlUser::new("bi").reads("app"),
    );
    let new = cluster(
        "https://other.example.net/",
        "login=0\n",
        SqlUser::new("bi").writes("app"),
    );
    let once = [
        "https://pager.example.com/ → https://other.example.net/",
        "**Your own files**",
        "-login=1\n+login=0\n",
        ", apply | ",
    ];
    check(
        &comment(&old, &new, None),
        &once,
        &["No setting", "no effect", "ssh "],
    );
}

#[test]
fn a_new_component_comes_with_its_settings() {
    let new = with(|cluster| {
        let tools =
            Service::new("tools", ImageRef::new("web")).on(["node-1", "node-2"].map(HostRef::new));
        cluster.add(
            tools
                .port("http", 8100)
                .readiness(Check::http("/"))
                .env("MODE", "debug"),
        );
    });
    let once = [
        "tools is new: service",
        "tools env[MODE] = debug",
        "MODE: debug",
    ];
    check(
        &comment(&TEMPLATE, &new, None),
        &once,
        &["⚠️", "No setting"],
    );
}

#[test]
fn weaker_guarantees_come_first_and_dangers_next() {
    let new = with(|cluster| {
        set(cluster, |etcd: Etcd| etcd.open_to("10.9.0.0/16"));
        set(cluster, |pg: Patroni| pg.parameter("fsync", "off"));
        set(cluster, |backups: Backups| backups.keep("8d"));
    });
    let text = comment(&TEMPLATE, &new, None);
    let titles = [
        "Guarantees that weaken",
        "Data is in danger",
        "Settings of shop",
    ];
    check(&text, &titles, &["No setting"]);
    assert!(text.contains("# /etc/nftables.conf, changed for node-1"));
    assert!(titles.map(|title| text.find(title)).is_sorted());
}

/// A report in which these clusters give these components a variable.
fn report(clusters: &[&str], values: &[(&str, &str)]) -> Report {
    let settings = values.iter().map(|(component, value)| Change {
        subject: Subject::Component((*component).to_owned()),
        option: "env[A]".to_owned(),
        before: Some("0".to_owned()),
        after: Some((*value).to_owned()),
        origin: None,
        cost: None,
        instead: None,
        changed_default: None,
    });
    let clusters = clusters.iter().map(|name| ClusterReport {
        name: (*name).to_owned(),
        settings: settings.clone().collect(),
        ..ClusterReport::default()
    });
    Report {
        clusters: clusters.collect(),
        costs: vec![TargetCost {
            place: "a".to_owned(),
            lines: Ok(Vec::new()),
        }],
        ..Report::default()
    }
}

#[test]
fn what_clusters_and_components_share_stands_once() {
    let text = report(&["a", "b"], &[("api", "1"), ("log", "2"), ("web", "1")]).comment(&[], None);
    check(
        &text,
        &[
            "Settings of",
            "of a, b**",
            "text\napi, web env[A] 0 → 1\nlog env[A] 0 → 2\n```",
        ],
        &[],
    );
}

#[test]
fn text_of_a_description_stays_text() {
    let text = report(&["a"], &[("web", "</details> @everyone\n```\n# b")]).comment(&[], None);
    check(
        &text,
        &["````text\nweb env[A] 0 → </details> @everyone\\n```\\n# b\n````\n"],
        &[],
    );
}

#[test]
fn what_is_cut_is_counted_and_is_never_a_risk() {
    let mut values = Vec::from_iter((1..3_000).map(|number| format!("ä{number}")));
    values.insert(0, "ä".repeat(MAX_COMMENT_BYTES));
    let mut report = report(
        &["a"],
        &Vec::from_iter(values.iter().map(|value| ("web", value.as_str()))),
    );
    for risks in [0, 300, 2_000] {
        let facts = Vec::from_iter((0..risks).map(|port| format!("pg reach: allows port {port}")));
        let before = Guarantees::parse("pg reach: notes a");
        report.clusters[0].guarantees = Guarantees::parse(&facts.join("\n")).changes_since(&before);
        let text = report.comment(&[], None);
        assert_eq!(text.matches("allows port").count(), risks);
        assert_eq!(report.overview().matches("allows port").count(), risks);
        assert_eq!(text.len() > MAX_COMMENT_BYTES, risks == 2_000);
        let cut = values.len() - text.matches("env[A]").count();
        assert!(
            text.contains(&format!(" {cut} lines of settings")),
            "{text}"
        );
        assert_eq!(text.contains("ä1\n"), risks < 2_000);
    }
}

#[test]
fn a_first_claim_says_which_host_takes_a_site_down() {
    let on_one_host = |is_claimed| {
        with(|cluster| {
            set(cluster, |web: Service| web.on([HostRef::new("node-2")]));
            let claim = &mut cluster.survives[0].value;
            claim.except.extend([name!("web"), name!("edge")]);
            cluster.survives.retain(|_| is_claimed);
        })
    };
    let outage = "shop: shop.example.com is down while node-2 is\n";
    let text = comment(&on_one_host(false), &on_one_host(true), None);
    let section = format!("**Outages that the claims accept**\n\n```text\n{outage}```");
    assert!(text.contains(&section), "{text}");
    assert!(!text.contains("Guarantees that weaken"), "{text}");

    let mut report = report(&["shop"], &[]);
    let after = "edge/shop.example.com survival: notes that it is down while node-2 is";
    let before = Guarantees::parse("pg reach: notes a");
    report.clusters[0].guarantees = Guarantees::parse(after).changes_since(&before);
    for text in [report.overview(), report.text()] {
        assert!(text.contains(outage), "{text}");
    }
}

#[test]
fn a_database_that_only_goes_is_no_danger_and_a_renamed_one_stands_once() {
    let [sales, orders] = ["sales", "orders"]
        .map(|name| with(|cluster| set(cluster, |pg: Patroni| pg.database(name))));
    check(
        &comment(&sales, &TEMPLATE, None),
        &["sales is kept with its data"],
        &["⚠️"],
    );
    let once = [
        "shop/hosts/node-1..shop/hosts/node-3: ",
        "stays as it is",
        "cargo xtask gen --allow-danger=shop",
    ];
    check(&comment(&sales, &orders, None), &once, &[]);
}

#[test]
fn a_new_warning_has_its_title() {
    let new = with(|cluster| {
        set(cluster, |pg: Patroni| {
            pg.parameter("autovacuum", "off").accept("L1412", "a test")
        })
    });
    check(
        &comment(&TEMPLATE, &new, None),
        &[
            "pg: dead rows fill",
            "(L1412 for parameter[autovacuum], accepted: a test)",
        ],
        &[],
    );
}

#[test]
fn one_more_instance_on_each_host_gets_a_short_comment() {
    let [old, new] = [2, 3].map(|count| {
        with(|cluster| {
            set(cluster, |web: Service| {
                web.replicas(count)
                    .memory("64MiB")
                    .file("/www/a.txt", "unedited\n")
            })
        })
    });
    let text = comment(&old, &new, None);
    check(&text, &[], &["unedited", "local: recreate", "ssh "]);
    assert!(text.lines().count() < 200);
}
