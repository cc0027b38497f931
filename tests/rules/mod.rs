//! One bad cluster for every rule of the compiler, and what its finding looks like.
//!
//! The rules of `check/capacity.rs` have their cases in `tests/rules/capacity.rs`: for `L0501` a function `l0501` that makes a
//! cluster or, when the rule is about plans, a good plan broken by hand. [`CASES`] lists them; a test fails while a code has none.
//! Only this rule may fire on its case. One case may break its rule in several ways.
//!
//! `tests/rules/<code>.snap` is what a terminal shows. After an intended change, update it with
//! `INSTA_UPDATE=always cargo test --test compiler rules`, and read the diff.

use std::collections::BTreeSet;

use lurus_spec::check::{all_rules, check_accepted, check_against_earlier};
use lurus_spec::component::{Check, Cluster, Reach, Rule};
use lurus_spec::model::{Inventory, Network};
use lurus_spec::plan::Plan;
use lurus_spec::report::{Report, Style, render};
use lurus_spec::targets::{TARGETS, Target};
use lurus_spec::{Compiled, cidr, ip, name, size};

use crate::compiled::{SAMPLE, codes, compiled, deployed, described, found};
use site::{NODES, empty};
use sketch::Sketch;

mod acceptance;
mod accepted;
mod advice;
mod alertmanager;
mod backed_up;
mod backups;
mod caddy;
mod capacity;
mod citus;
mod claims;
mod clickhouse;
mod collected;
mod consul;
mod container;
pub(crate) mod edge;
mod encryption;
mod etcd;
mod grafana;
mod habits;
mod haproxy;
mod hosts;
mod k3s;
mod limits;
mod local;
mod loss;
pub(crate) mod lowered;
mod managed_postgres;
mod mirror;
mod monitoring;
mod names;
mod nats;
mod neighbours;
mod network;
mod nginx;
mod paths;
mod patroni;
mod pgbouncer;
mod placement;
mod plan_disk;
mod plan_files;
mod plan_kept;
mod plan_kernel;
mod plan_place;
mod plan_public;
mod plan_reference;
mod plan_schedule;
mod plan_storage;
mod plan_text;
mod plan_unsupported;
mod platform;
mod port;
mod postgres;
mod private;
mod production;
mod prometheus;
mod recovery;
mod redis;
mod redis_cluster;
mod reference;
mod service;
pub(crate) mod site;
mod sketch;
mod stop_signal;
mod streaming;
mod target;
mod text;
mod values;
mod version;
mod vip;
mod written;

/// What a rule refuses.
enum Case {
    Described(fn() -> Cluster),
    /// A cluster that only one of its targets refuses.
    Compiled(fn() -> Cluster),
    Planned(fn() -> Plan),
    /// A cluster that compiles, but that no command accepts.
    Deployed(fn() -> Cluster),
    /// Clusters of which each is fine.
    Together(fn() -> Vec<Cluster>),
}

const CASES: &[(&str, Case)] = &[
    ("L0101", Case::Described(names::l0101)),
    ("L0102", Case::Described(names::l0102)),
    ("L0103", Case::Described(network::l0103)),
    ("L0104", Case::Described(network::l0104)),
    ("L0105", Case::Described(network::l0105)),
    ("L0106", Case::Described(network::l0106)),
    ("L0107", Case::Described(network::l0107)),
    ("L0108", Case::Described(network::l0108)),
    ("L0110", Case::Described(nats::l0110)),
    ("L0111", Case::Described(target::l0111)),
    ("L0112", Case::Described(acceptance::l0112)),
    ("L0113", Case::Together(acceptance::l0113)),
    ("L0114", Case::Described(network::l0114)),
    ("L0115", Case::Together(neighbours::l0115)),
    ("L0116", Case::Compiled(plan_public::l0116)),
    ("L0117", Case::Described(limits::l0117)),
    ("L0118", Case::Described(names::l0118)),
    ("L0201", Case::Described(placement::l0201)),
    ("L0202", Case::Described(placement::l0202)),
    ("L0203", Case::Described(placement::l0203)),
    ("L0204", Case::Described(loss::l0204)),
    ("L0205", Case::Described(patroni::l0205)),
    ("L0206", Case::Described(loss::l0206)),
    ("L0207", Case::Described(loss::l0207)),
    ("L0208", Case::Described(redis_cluster::l0208)),
    ("L0209", Case::Described(streaming::l0209)),
    ("L0210", Case::Described(consul::l0210)),
    ("L0211", Case::Described(redis::l0211)),
    ("L0212", Case::Described(citus::l0212)),
    ("L0213", Case::Described(recovery::l0213)),
    ("L0214", Case::Described(recovery::l0214)),
    ("L0215", Case::Described(recovery::l0215)),
    ("L0216", Case::Described(recovery::l0216)),
    ("L0217", Case::Described(recovery::l0217)),
    ("L0218", Case::Deployed(backed_up::l0218)),
    ("L0221", Case::Described(clickhouse::l0221)),
    ("L0222", Case::Deployed(backed_up::l0222)),
    ("L0230", Case::Described(claims::l0230)),
    ("L0240", Case::Described(loss::l0240)),
    ("L0301", Case::Described(port::l0301)),
    ("L0302", Case::Described(redis_cluster::l0302)),
    ("L0303", Case::Described(port::l0303)),
    ("L0304", Case::Described(port::l0304)),
    ("L0401", Case::Described(reference::l0401)),
    ("L0402", Case::Described(reference::l0402)),
    ("L0403", Case::Described(reference::l0403)),
    ("L0404", Case::Described(reference::l0404)),
    ("L0405", Case::Described(reference::l0405)),
    ("L0406", Case::Planned(plan_reference::l0406)),
    ("L0407", Case::Described(reference::l0407)),
    ("L0408", Case::Described(patroni::l0408)),
    ("L0409", Case::Described(haproxy::l0409)),
    ("L0410", Case::Described(reference::l0410)),
    ("L0411", Case::Described(pgbouncer::l0411)),
    ("L0412", Case::Described(pgbouncer::l0412)),
    ("L0413", Case::Described(managed_postgres::l0413)),
    ("L0414", Case::Described(managed_postgres::l0414)),
    ("L0415", Case::Described(mirror::l0415)),
    ("L0416", Case::Described(citus::l0416)),
    ("L0417", Case::Described(haproxy::l0417)),
    ("L0418", Case::Described(haproxy::l0418)),
    ("L0419", Case::Described(service::l0419)),
    ("L0420", Case::Described(text::l0420)),
    ("L0501", Case::Described(capacity::l0501)),
    ("L0502", Case::Described(redis_cluster::l0502)),
    ("L0503", Case::Described(haproxy::l0503)),
    ("L0504", Case::Described(nats::l0504)),
    ("L0505", Case::Described(nats::l0505)),
    ("L0506", Case::Described(pgbouncer::l0506)),
    ("L0507", Case::Described(postgres::l0507)),
    ("L0508", Case::Described(postgres::l0508)),
    ("L0510", Case::Planned(plan_disk::l0510)),
    ("L0511", Case::Described(capacity::l0511)),
    ("L0512", Case::Described(redis::l0512)),
    ("L0513", Case::Planned(plan_files::l0513)),
    ("L0514", Case::Described(capacity::l0514)),
    ("L0515", Case::Described(values::l0515)),
    ("L0601", Case::Described(patroni::l0601)),
    ("L0602", Case::Described(etcd::l0602)),
    ("L0603", Case::Described(patroni::l0603)),
    ("L0604", Case::Planned(plan_storage::l0604)),
    ("L0605", Case::Described(pgbouncer::l0605)),
    ("L0608", Case::Described(nats::l0608)),
    ("L0609", Case::Described(nats::l0609)),
    ("L0610", Case::Described(clickhouse::l0610)),
    ("L0611", Case::Described(redis_cluster::l0611)),
    ("L0612", Case::Described(etcd::l0612)),
    ("L0613", Case::Described(values::l0613)),
    ("L0630", Case::Described(claims::l0630)),
    ("L0701", Case::Planned(patroni::l0701)),
    ("L0702", Case::Described(private::l0702)),
    ("L0703", Case::Described(private::l0703)),
    ("L0704", Case::Described(encryption::l0704)),
    ("L0705", Case::Described(encryption::l0705)),
    ("L0706", Case::Described(encryption::l0706)),
    ("L0707", Case::Described(nginx::l0707)),
    ("L0708", Case::Described(private::l0708)),
    ("L0709", Case::Described(encryption::l0709)),
    ("L0710", Case::Described(etcd::l0710)),
    ("L0801", Case::Described(patroni::l0801)),
    ("L0802", Case::Described(redis_cluster::l0802)),
    ("L0803", Case::Described(version::l0803)),
    ("L0804", Case::Described(version::l0804)),
    ("L0805", Case::Described(version::l0805)),
    ("L0806", Case::Compiled(version::l0806)),
    ("L0807", Case::Compiled(version::l0807)),
    ("L0808", Case::Compiled(version::l0808)),
    ("L0901", Case::Planned(local::l0901)),
    ("L0903", Case::Planned(k3s::l0903)),
    ("L0904", Case::Planned(k3s::l0904)),
    ("L0905", Case::Planned(k3s::l0905)),
    ("L0906", Case::Compiled(platform::l0906)),
    ("L0907", Case::Described(platform::l0907)),
    ("L0908", Case::Compiled(platform::l0908)),
    ("L0909", Case::Compiled(k3s::l0909)),
    ("L0910", Case::Planned(hosts::l0910)),
    ("L0911", Case::Planned(local::l0911)),
    ("L0920", Case::Compiled(plan_unsupported::l0920)),
    ("L0921", Case::Planned(plan_unsupported::l0921)),
    ("L0922", Case::Described(target::l0922)),
    ("L0930", Case::Compiled(k3s::l0930)),
    ("L0931", Case::Compiled(k3s::l0931)),
    ("L0932", Case::Compiled(k3s::l0932)),
    ("L0933", Case::Compiled(k3s::l0933)),
    ("L0940", Case::Compiled(k3s::l0940)),
    ("L0941", Case::Compiled(k3s::l0941)),
    ("L0942", Case::Planned(k3s::l0942)),
    ("L1001", Case::Planned(plan_place::l1001)),
    ("L1002", Case::Planned(plan_reference::l1002)),
    ("L1003", Case::Planned(plan_reference::l1003)),
    ("L1004", Case::Planned(plan_place::l1004)),
    ("L1005", Case::Planned(plan_storage::l1005)),
    ("L1006", Case::Planned(plan_kept::l1006)),
    ("L1008", Case::Planned(plan_storage::l1008)),
    ("L1009", Case::Planned(plan_text::l1009)),
    ("L1010", Case::Planned(plan_kernel::l1010)),
    ("L1011", Case::Planned(plan_schedule::l1011)),
    ("L1101", Case::Described(monitoring::l1101)),
    ("L1102", Case::Described(monitoring::l1102)),
    ("L1103", Case::Described(monitoring::l1103)),
    ("L1104", Case::Described(monitoring::l1104)),
    ("L1105", Case::Described(monitoring::l1105)),
    ("L1106", Case::Described(written::l1106)),
    ("L1107", Case::Described(written::l1107)),
    ("L1108", Case::Described(prometheus::l1108)),
    ("L1109", Case::Described(prometheus::l1109)),
    ("L1110", Case::Described(prometheus::l1110)),
    ("L1111", Case::Described(prometheus::l1111)),
    ("L1112", Case::Described(prometheus::l1112)),
    ("L1121", Case::Described(grafana::l1121)),
    ("L1122", Case::Described(grafana::l1122)),
    ("L1123", Case::Described(grafana::l1123)),
    ("L1124", Case::Described(grafana::l1124)),
    ("L1131", Case::Described(alertmanager::l1131)),
    ("L1132", Case::Described(alertmanager::l1132)),
    ("L1133", Case::Described(alertmanager::l1133)),
    ("L1134", Case::Described(alertmanager::l1134)),
    ("L1135", Case::Described(alertmanager::l1135)),
    ("L1136", Case::Together(alertmanager::l1136)),
    ("L1137", Case::Described(alertmanager::l1137)),
    ("L1211", Case::Described(service::l1211)),
    ("L1212", Case::Described(service::l1212)),
    ("L1213", Case::Described(service::l1213)),
    ("L1214", Case::Described(service::l1214)),
    ("L1215", Case::Described(service::l1215)),
    ("L1216", Case::Described(service::l1216)),
    ("L1217", Case::Described(service::l1217)),
    ("L1218", Case::Described(service::l1218)),
    ("L1219", Case::Described(service::l1219)),
    ("L1220", Case::Described(service::l1220)),
    ("L1221", Case::Described(service::l1221)),
    ("L1222", Case::Described(service::l1222)),
    ("L1223", Case::Described(paths::l1223)),
    ("L1224", Case::Described(paths::l1224)),
    ("L1229", Case::Described(service::l1229)),
    ("L1230", Case::Described(nginx::l1230)),
    ("L1231", Case::Described(nginx::l1231)),
    ("L1232", Case::Described(nginx::l1232)),
    ("L1233", Case::Described(nginx::l1233)),
    ("L1234", Case::Described(nginx::l1234)),
    ("L1235", Case::Described(nginx::l1235)),
    ("L1236", Case::Described(nginx::l1236)),
    ("L1237", Case::Described(nginx::l1237)),
    ("L1238", Case::Described(nginx::l1238)),
    ("L1239", Case::Described(nginx::l1239)),
    ("L1240", Case::Described(vip::l1240)),
    ("L1241", Case::Described(vip::l1241)),
    ("L1242", Case::Described(vip::l1242)),
    ("L1243", Case::Described(vip::l1243)),
    ("L1244", Case::Described(caddy::l1244)),
    ("L1245", Case::Described(caddy::l1245)),
    ("L1246", Case::Described(caddy::l1246)),
    ("L1247", Case::Described(caddy::l1247)),
    ("L1248", Case::Described(vip::l1248)),
    ("L1249", Case::Described(caddy::l1249)),
    ("L1250", Case::Described(caddy::l1250)),
    ("L1251", Case::Described(caddy::l1251)),
    ("L1252", Case::Described(text::l1252)),
    ("L1253", Case::Described(text::l1253)),
    ("L1254", Case::Described(text::l1254)),
    ("L1255", Case::Described(text::l1255)),
    ("L1256", Case::Described(nginx::l1256)),
    ("L1257", Case::Described(nginx::l1257)),
    ("L1258", Case::Described(nginx::l1258)),
    ("L1259", Case::Described(nginx::l1259)),
    ("L1260", Case::Described(nginx::l1260)),
    ("L1261", Case::Described(nginx::l1261)),
    ("L1262", Case::Described(nginx::l1262)),
    ("L1263", Case::Described(nginx::l1263)),
    ("L1264", Case::Described(vip::l1264)),
    ("L1270", Case::Described(container::l1270)),
    ("L1271", Case::Described(container::l1271)),
    ("L1280", Case::Described(stop_signal::l1280)),
    ("L1285", Case::Described(service::l1285)),
    ("L1286", Case::Described(nginx::l1286)),
    ("L1287", Case::Described(nginx::l1287)),
    ("L1301", Case::Described(backups::l1301)),
    ("L1302", Case::Described(backups::l1302)),
    ("L1303", Case::Described(backups::l1303)),
    ("L1304", Case::Described(backups::l1304)),
    ("L1305", Case::Described(backups::l1305)),
    ("L1306", Case::Described(backups::l1306)),
    ("L1307", Case::Described(backups::l1307)),
    ("L1308", Case::Described(backups::l1308)),
    ("L1309", Case::Described(backups::l1309)),
    ("L1310", Case::Described(backups::l1310)),
    ("L1311", Case::Described(backups::l1311)),
    ("L1312", Case::Together(backed_up::l1312)),
    ("L1401", Case::Described(postgres::l1401)),
    ("L1402", Case::Described(postgres::l1402)),
    ("L1403", Case::Described(postgres::l1403)),
    ("L1404", Case::Described(postgres::l1404)),
    ("L1405", Case::Described(postgres::l1405)),
    ("L1406", Case::Described(pgbouncer::l1406)),
    ("L1410", Case::Described(postgres::l1410)),
    ("L1411", Case::Described(postgres::l1411)),
    ("L1412", Case::Described(postgres::l1412)),
    ("L1413", Case::Described(postgres::l1413)),
    ("L1414", Case::Described(postgres::l1414)),
    ("L1415", Case::Described(version::l1415)),
    ("L1416", Case::Described(version::l1416)),
    ("L1417", Case::Described(version::l1417)),
    ("L1418", Case::Described(postgres::l1418)),
    ("L1420", Case::Described(redis_cluster::l1420)),
];

#[test]
fn every_rule_has_a_case() {
    let rules: Vec<&str> = all_rules().iter().map(|rule| rule.code).collect();
    let cases: Vec<&str> = CASES.iter().map(|(code, _)| *code).collect();
    assert_eq!(cases, rules);
}

#[test]
fn each_case_is_refused_by_its_rule_alone() {
    for (code, case) in CASES {
        let report = judge(code, case);
        let mut codes = codes(&report);
        // An image that is too old for something has known faults as well.
        if matches!(*code, "L0801" | "L0802" | "L1132" | "L1137") {
            codes.remove("L0804");
        }
        assert_eq!(codes, BTreeSet::from([*code]), "{}", drawn(&report));
    }
}

/// The reader's terminal, for each rule.
#[test]
fn findings_are_drawn_at_their_places() {
    let mut settings = insta::Settings::clone_current();
    settings.set_snapshot_path(".");
    settings.set_prepend_module_to_snapshot(false);
    settings.set_omit_expression(true);
    settings.bind(|| {
        for (code, case) in CASES {
            insta::assert_snapshot!(*code, drawn(&judge(code, case)));
        }
    });
}

#[test]
fn rules_say_what_they_ensure_and_why() {
    let mut codes = BTreeSet::new();
    for rule in all_rules() {
        let code = rule.code;
        assert!(codes.insert(code), "two rules are {code}");
        let begins = ["Ensure ", "Warn "];
        assert!(
            begins.iter().any(|begin| rule.ensures.starts_with(begin))
                && rule.ensures.ends_with('.'),
            "{code}: {}",
            rule.ensures
        );
        assert!(
            rule.explain.len() > 200,
            "{code}: a long text says what goes wrong and how to mend it"
        );
        assert!(!rule.source.is_empty(), "{code} has a source");
    }
}

#[test]
fn a_cluster_with_several_mistakes_hears_of_all_of_them_at_once() {
    let [one, two, _] = NODES;
    let parts = || {
        vec![
            Sketch::new("late").on([two]).port("http", 40_000),
            Sketch::new("3scale").on([one]),
            Sketch::new("even").on([one, two]).voting(),
            Sketch::new("web").on([one]).port("http", 8080),
            Sketch::new("proxy").on([one]).port("http", 8080),
            Sketch::new("app").on([one]).needs("billing", "http"),
        ]
    };
    let judged = |parts: Vec<Sketch>| {
        let mut cluster = empty();
        for part in parts {
            cluster.add(part);
        }
        described(&cluster)
    };
    let report = judged(parts());
    let codes: Vec<&str> = report
        .iter()
        .filter_map(|finding| finding.code.map(|code| code.as_str()))
        .collect();
    // Errors by their places, then warnings.
    assert_eq!(codes, ["L0101", "L0201", "L0301", "L0401", "L0303"]);
    let backwards = parts().into_iter().rev().collect();
    assert_eq!(judged(backwards), report, "the order has no meaning");
}

/// What is just allowed, next to what the cases refuse.
#[test]
fn the_edge_of_each_rule_is_fine() {
    let [one, two, three] = NODES;
    let mut alone = empty().disposable();
    alone.add(Sketch::new("a").on([one]).voting());
    alone.add(Sketch::new(&"b".repeat(40)).on([one]));

    let mut busy = empty();
    busy.add(Sketch::new("a").on([one]).port("http", 8080));
    busy.add(Sketch::new("b").on([two]).port("http", 8080));
    // A tenth of 16 GiB is for the system.
    busy.add(Sketch::new("c").on([three]).memory(size!("14745MiB")));

    let mut front = empty();
    let pg = Sketch::new("pg").on(NODES).port("primary", 5432);
    front.add(pg.endpoint("primary", Reach::Role));
    let balancer = Sketch::new("balancer").on(NODES).port("write", 5000);
    front.add(balancer.in_front_of("pg", "primary", "write"));
    front.add(Sketch::new("web").on(NODES).needs("pg", "primary"));

    // A point-to-point link has neither a name nor a broadcast address.
    let link = Network::new(name!("link"), cidr!("10.9.9.0/31"), ip!("10.9.9.0"));
    let mut hosts = site::hosts();
    hosts[0] = hosts[0].clone().at(name!("link"), ip!("10.9.9.1"));
    let networks = vec![site::data(), link];
    let linked = Cluster::new("test", Inventory::new(networks, hosts, Vec::new()));

    // What engines and pods are given follows from the networks of the site. Of two zones, one always holds a majority.
    let bridge = Network::new(name!("bridge"), cidr!("172.17.0.0/16"), ip!("172.17.0.1"));
    let office = Network::new(
        name!("office"),
        cidr!("192.168.40.0/24"),
        ip!("192.168.40.1"),
    );
    let networks = vec![site::data(), bridge, office];
    let mut hosts = site::hosts();
    hosts[2] = hosts[2].clone().zone(name!("a"));
    let mut small = Cluster::new("test", Inventory::new(networks, hosts, site::images()))
        .network(site::DATA)
        .trusts(site::DATA);
    small.add(Sketch::new("a").on(NODES).voting());

    for cluster in [alone, busy, front, linked, small] {
        let report = described(&cluster);
        assert!(report.is_empty(), "{}", drawn(&report));
    }
}

#[test]
fn the_sample_clusters_have_no_finding() {
    for compiled in SAMPLE.iter() {
        let report = &compiled.warnings;
        assert!(report.is_empty(), "{}", drawn(report));
    }
}

/// Turns of phrase at which a reader has to stop.
const RIDDLES: [&str; 10] = [
    "whoever",
    "whomever",
    "nobody",
    "anew",
    "as whom",
    "of which",
    "there are not",
    "that there",
    "described no more",
    "by itself",
];

/// A title says what is wrong to somebody who has never seen its rule.
#[test]
fn titles_are_short_and_plain() {
    let mut wrong = Vec::new();
    for (code, case) in CASES {
        for finding in &judge(code, case) {
            let title = &finding.title;
            let length = title.chars().count();
            // What stands between backticks is quoted.
            let own: String = title.split('`').step_by(2).collect();
            let riddle = RIDDLES.iter().find(|riddle| own.contains(**riddle));
            if length > 90 || riddle.is_some() {
                wrong.push(format!("{code}: {length} characters, {riddle:?}: {title}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Names in the cases that findings also use as words.
const ALSO_WORDS: [&str; 11] = [
    "backups",
    "balancer",
    "bridge",
    "elsewhere",
    "etcd",
    "hosts",
    "idle",
    "logs",
    "plain",
    "pool",
    "spread",
];

/// Else `pool pools connections to pg` looks like broken English.
#[test]
fn names_of_components_are_in_backticks() {
    let mut wrong = BTreeSet::new();
    for (code, case) in CASES {
        let clusters = match case {
            Case::Described(cluster) | Case::Compiled(cluster) | Case::Deployed(cluster) => {
                vec![cluster()]
            }
            Case::Together(clusters) => clusters(),
            Case::Planned(_) => Vec::new(),
        };
        let components = clusters.iter().flat_map(|cluster| &cluster.components);
        let names = components.map(|component| component.meta().name.value.to_string());
        let names: BTreeSet<String> = names.collect();
        for finding in &judge(code, case) {
            let labels = finding.labels.iter().map(|label| &label.text);
            let others = finding.notes.iter().chain(&finding.help);
            for text in [&finding.title].into_iter().chain(labels).chain(others) {
                // What stands between backticks is quoted.
                let own = text.split('`').step_by(2);
                let words = own.flat_map(|own| own.split([' ', ',', ';']));
                // Before a colon or a dot it may be a part of an image or a domain.
                let mut words = words.map(|word| word.trim_end_matches([':', '.']));
                let is_bare = |word: &&str| names.contains(*word) && !ALSO_WORDS.contains(word);
                if let Some(name) = words.find(is_bare) {
                    wrong.insert(format!("{code}: {name} in: {text}"));
                }
            }
        }
    }
    let wrong: Vec<String> = wrong.into_iter().collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn the_good_plan_has_no_finding() {
    let good: [(&str, Case); 2] = [
        ("L0901", Case::Planned(lowered::plan)),
        ("L0903", Case::Planned(lowered::for_k3s)),
    ];
    for (code, case) in good {
        let report = judge(code, &case);
        assert!(report.is_empty(), "{}", drawn(&report));
    }
}

/// Everything that the compiler has to say: of a description its rules, of a plan those of plans and of all products, and of
/// the target that the case is about.
fn judge(code: &str, case: &Case) -> Report {
    match case {
        Case::Described(cluster) => described(&cluster()),
        Case::Compiled(cluster) => found(&cluster()),
        Case::Deployed(cluster) => deployed(&cluster()),
        Case::Together(clusters) => {
            let compiled: Vec<Compiled> = clusters().iter().map(compiled).collect();
            let accepted: Vec<_> = compiled.iter().map(|one| &one.accepted[..]).collect();
            let mut report = check_accepted(&accepted);
            for (later, cluster) in clusters().iter().enumerate() {
                report.extend(check_against_earlier(cluster, &clusters()[..later]).0);
            }
            report.extend(compiled.into_iter().flat_map(|one| one.warnings));
            report
        }
        Case::Planned(plan) => {
            let plan = plan();
            let mut report = Report::new();
            let other = |rule: &Rule| {
                let has = |target: &&dyn Target, code: &str| {
                    target.rules().iter().any(|rule| rule.code == code)
                };
                let mut targets = TARGETS.iter();
                targets.any(|target| has(target, rule.code) && !has(target, code))
            };
            for rule in all_rules().into_iter().filter(|rule| !other(rule)) {
                match rule.check {
                    Check::Planned(check) => check(&plan, &mut report),
                    Check::Described(_)
                    | Check::Accepted(_)
                    | Check::CrossCluster(_)
                    | Check::Deployed(_) => {}
                }
            }
            report
        }
    }
}

fn drawn(report: &Report) -> String {
    // Tests run in the root of the workspace, from which places count.
    let source = |file: &str| std::fs::read_to_string(std::path::Path::new("..").join(file)).ok();
    render(report, &source, Style::Plain)
}
