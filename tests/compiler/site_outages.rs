//! What a claim with exceptions means for each site, and what the runbook says about a service with a volume.

use lurus_spec::check::loss::failover_time::explain_failover;
use lurus_spec::guarantees::Guarantees;
use lurus_spec::ip;
use lurus_spec::model::Described as _;
use lurus_spec::prelude::*;

use super::synapse;
use crate::compiled::{compiled, read};
use crate::rules::site::{NODE_1, NODE_2, NODE_3, NODES, ready_for_backups};

fn service(name: &str, port: u16) -> Service {
    let service = Service::new(name, ImageRef::new("app")).user(1000);
    service.port("http", port)
}

fn edge(sites: impl IntoIterator<Item = VirtualHost>) -> Nginx {
    let certificate = Certificate::new("web").covers("*.example.com");
    let edge = Nginx::new("edge").on(NODES).certificate(certificate);
    sites.into_iter().fold(edge, |edge, site| edge.serves(site))
}

fn site(name: &str) -> VirtualHost {
    VirtualHost::new(format!("{name}.example.com"))
}

/// The lines of `explain failover` about sites.
fn outages(cluster: &Cluster) -> Vec<String> {
    let text = explain_failover(cluster);
    let lines = text.lines().filter(|line| line.contains(" is down "));
    lines.map(str::to_owned).collect()
}

/// `worker` calls `main`, which needs `cache`; `pages` can do without `main`. The claim excepts all that may stop.
fn chat(main_on: &[HostRef], cache_on: HostRef, loss: Option<Loss>) -> Cluster {
    let mut cluster = ready_for_backups([]);
    let cache = cluster.add(Redis::new("cache").on([cache_on]));
    let main = service("main", 8100).on(main_on.iter().copied());
    let main = cluster.add(main.env("CACHE", cache.url()));
    let worker = cluster.add(service("worker", 8200).on(NODES).env("MAIN", main.url()));
    let pages = service("pages", 8300).on(NODES);
    let pages = cluster.add(pages.env("MAIN", main.url().optional()));
    let www = site("www").route("/", pages.http());
    let edge = cluster.add(edge([
        site("chat").route("/", worker.http()),
        site("docs").route("/", pages.http()),
        www.route("/media/", main.http()),
    ]));
    let Some(loss) = loss else { return cluster };
    let loss = loss.except(&cache).except(&main);
    cluster.survives(loss.except(&worker).except(&edge))
}

#[test]
fn synapse_on_three_hosts_is_down_with_one_of_them() {
    let loss = Loss::of(1)
        .hosts()
        .except(&Service::named("main"))
        .except(&Service::named("worker"))
        .except(&Redis::new("cache").reference())
        .except(&Nginx::new("edge").reference());
    let cluster = synapse::spread(NODES).survives_within(loss, "30s");
    assert_eq!(
        outages(&cluster),
        ["chat.example.com is down while node-1 is: the claim excepts cache and main"]
    );
    let compiled = compiled(&cluster);
    let facts = read(&compiled, "test/guarantees.txt").lines();
    assert_eq!(
        Vec::from_iter(facts.filter_map(|it| it.strip_prefix("edge/chat.example.com survival: "))),
        [
            "ensures hosts that can stop it alone <= 1  # node-1",
            "notes that it is down while node-1 is",
        ]
    );
}

#[test]
fn an_outage_follows_the_calls_that_are_not_optional() {
    assert_eq!(
        outages(&chat(&[NODE_2], NODE_3, Some(Loss::of(1).hosts()))),
        [
            "chat.example.com is down while node-2 is: the claim excepts main",
            "chat.example.com is down while node-3 is: the claim excepts cache",
            "www.example.com is down for /media/ while node-2 is: the claim excepts main",
            "www.example.com is down for /media/ while node-3 is: the claim excepts cache",
        ]
    );
}

#[test]
fn an_outage_has_the_failures_that_are_claimed() {
    let of_chat = |main_on: &[HostRef], cache_on, loss| {
        let all = outages(&chat(main_on, cache_on, Some(loss))).into_iter();
        Vec::from_iter(all.filter_map(|line| {
            let rest = line.strip_prefix("chat.example.com is down while ")?;
            Some(rest.split_once(':')?.0.to_owned())
        }))
    };
    let (pair, two) = ([NODE_1, NODE_2], || Loss::of(2).hosts());
    assert_eq!(
        of_chat(&pair, NODE_3, two()),
        ["node-3 is", "node-1 and node-2 are"]
    );
    assert_eq!(of_chat(&pair, NODE_1, two()), ["node-1 is"]);
    assert_eq!(of_chat(&pair, NODE_3, Loss::of(1).zones()), ["zone c is"]);
    assert_eq!(of_chat(&pair, NODE_3, Loss::zone("a")), [""; 0]);
}

#[test]
fn a_site_is_down_with_its_virtual_ip() {
    let mut cluster = ready_for_backups([]);
    let web = cluster.add(service("web", 8100).on(NODES));
    let edge = cluster.add(edge([site("www").route("/", web.http())]));
    let vip = Vip::new("vip", ip!("10.0.1.100")).on([NODE_2]);
    let vip = cluster.add(vip.interface("eth0").leads_to(&edge));
    assert_eq!(
        outages(&cluster.survives(Loss::of(1).hosts().except(&vip))),
        ["www.example.com is down while node-2 is: the claim excepts vip"]
    );
}

#[test]
fn a_site_weakens_only_if_more_hosts_can_stop_it() {
    let file = |main_on, cache_on, loss| {
        let compiled = compiled(&chat(&[main_on], cache_on, loss));
        read(&compiled, "test/guarantees.txt").to_owned()
    };
    let weakened = |before: &str, after: &str| {
        let changes = Guarantees::parse(after).changes_since(&Guarantees::parse(before));
        let weaker = changes
            .iter()
            .filter(|it| it.weakens && it.subject == "edge/chat.example.com");
        Vec::from_iter(weaker.map(ToString::to_string))
    };
    let one = || Some(Loss::of(1).hosts());
    let (together, apart) = (file(NODE_1, NODE_1, one()), file(NODE_1, NODE_3, one()));
    assert_eq!(
        weakened(&together, &apart),
        [
            "edge/chat.example.com ensures hosts that can stop it alone <= 2 (was 1)  # node-1 and node-3"
        ]
    );
    let is_of_site = |line: &str| line.contains(".example.com survival: ");
    let of_0_7 = Vec::from_iter(apart.lines().filter(|line| !is_of_site(line))).join("\n");
    for (change, before, after) in [
        ("fewer hosts", &apart, &together),
        ("a move", &together, &file(NODE_2, NODE_2, one())),
        ("the first claim", &file(NODE_1, NODE_3, None), &apart),
        ("an upgrade", &of_0_7, &apart),
    ] {
        assert_eq!(weakened(before, after), [""; 0], "{change}");
    }
}

#[test]
fn the_runbook_of_a_service_with_a_volume_leads_to_its_restore() {
    let book = |has_backup| {
        let mut cluster = ready_for_backups([]).book(Language::English);
        let main = service("main", 8100).on([NODE_2]);
        let main = cluster.add(main.volume("media", "/data", "1GiB"));
        let worker = service("worker", 8200).on([NODE_2]);
        cluster.add(worker.shares(&main, "media", "/data"));
        if has_backup {
            let backups = Backups::new("backups").on([NODE_3]).of(&main);
            cluster.add(backups.passphrase_stored("the safe"));
        }
        compiled(&cluster.book(Language::Chinese))
    };
    let (with, without) = (book(true), book(false));
    for (extension, stateless, no_backup) in [
        (
            "md",
            ["any instance", "another host first"],
            "have no backup",
        ),
        ("zh.md", ["任一实例", "写在最前面"], "没有备份"),
    ] {
        for name in ["main", "worker"] {
            let path = format!("test/book/hosts/components/{name}.{extension}");
            let page = read(&with, &path);
            let (mut lines, link) = (page.lines(), format!("(backups.{extension}#recovery)"));
            let restore =
                lines.find(|line| line.contains("`cargo xtask restore test main --on hosts`"));
            assert!(restore.is_some_and(|line| line.contains(&link)), "{page}");
            assert!(!stateless.iter().any(|it| page.contains(it)), "{page}");
            assert!(read(&without, &path).contains(no_backup), "{path}");
        }
    }
}
