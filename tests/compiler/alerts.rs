//! Every alert of every built-in component has a test that it fires and one that it does not, and its text can be filled in.
//!
//! `promtool test rules` runs these tests; this file checks that they exist.

use std::collections::BTreeSet;

use lurus_spec::Compiled;
use lurus_spec::check::check;
use lurus_spec::component::monitoring::Alert;
use lurus_spec::literal::Image;
use lurus_spec::migrations::alerts::current_alert_name;
use lurus_spec::model::RuleFile;
use lurus_spec::prelude::*;
use lurus_spec::product::BUILT_IN;
use lurus_spec::promql;
use lurus_spec::versions::{Program, Version};
use sample::inventory::{images, minimal, recommended};

use crate::compiled::{compiled, read};
use crate::rules::site::{NODES, empty};

/// A cluster on the hosts of the minimal one.
fn on_nodes(name: &str) -> Cluster {
    let mut cluster = Cluster::new(name, minimal::inventory())
        .network(minimal::networks::DATA)
        .trusts(minimal::networks::DATA)
        .disposable();
    cluster.add(Prometheus::new("prometheus").on(NODES));
    cluster
}

/// Components that no cluster of this repository has.
fn other_components() -> Cluster {
    let mut cluster = on_nodes("others");
    let cache = cluster.add(Redis::new("cache").on([NODES[0]]));
    let backups = Backups::new("backups").on([NODES[1]]).of(&cache);
    let backups = backups.passphrase_stored("the safe of the operations team");
    cluster.add(backups);
    cluster.add(Streaming::new("pg").on(NODES).database("orders"));
    let web = Service::new("web", images::GATEWAY).on(NODES);
    let web = cluster.add(web.port("http", 9080));
    let caddy = Caddy::new("caddy").on(NODES);
    cluster.add(caddy.with(Route::new("/", web.http())));
    cluster
}

/// PostgreSQL with worker groups, which uses the ports of the one in [`other_components`].
fn sharded() -> Cluster {
    let mut cluster = on_nodes("sharded");
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    cluster.add(Citus::new("pg").on(NODES).etcd(&etcd).database("orders"));
    cluster
}

fn clusters() -> Vec<Cluster> {
    let mut clusters = sample::clusters();
    clusters.extend([other_components(), sharded()]);
    clusters
}

/// Every alert, with the component that declares it.
fn alerts() -> Vec<(String, Alert)> {
    let mut alerts = Vec::new();
    for cluster in clusters() {
        let checked = check(&cluster).unwrap_or_else(|report| panic!("{report:#?}"));
        for (component, declaration) in &checked.declarations {
            let of = format!("{}: {component}", cluster.name.value);
            let groups = declaration.rule_groups.iter();
            let own = groups.flat_map(|group| &group.alerts);
            alerts.extend(own.map(|alert| (of.clone(), alert.clone())));
        }
    }
    alerts
}

#[test]
fn every_alert_has_a_case_that_fires_it_and_one_that_does_not() {
    let alerts = alerts();
    assert!(alerts.len() > 150, "only {} alerts", alerts.len());
    for (of, alert) in alerts {
        let fires = alert
            .tests
            .iter()
            .any(|proof| !proof.expected_alerts.is_empty());
        let silent = alert
            .tests
            .iter()
            .any(|proof| proof.expected_alerts.is_empty());
        assert!(fires, "{of}: {} is never shown to fire", alert.name);
        assert!(silent, "{of}: {} is never shown to be silent", alert.name);
    }
}

#[test]
fn only_described_replicas_are_missed() {
    let missed = |kind: &str, replicas: u32| {
        let mut cluster = on_nodes("small");
        let etcd = cluster.add(Etcd::new("etcd").on(NODES));
        let hosts = NODES.into_iter().take(replicas as usize + 1);
        let haproxy = HaProxy::new("haproxy").on(NODES);
        let haproxy = match kind {
            "patroni" => {
                let pg = Patroni::new("pg").on(hosts).etcd(&etcd);
                haproxy.postgres(&cluster.add(pg.database("orders")))
            }
            "citus" => {
                let pg = Citus::new("pg").on(NODES).replicas(replicas).etcd(&etcd);
                haproxy.postgres(&cluster.add(pg.database("orders")))
            }
            _ => haproxy.postgres(&cluster.add(Streaming::new("pg").on(hosts).database("orders"))),
        };
        cluster.add(haproxy);
        let checked = check(&cluster).unwrap_or_else(|report| panic!("{report:#?}"));
        ["HAProxyNoReplica", "PatroniNoSyncStandby"].map(|name| {
            let groups = checked.declarations.values().flat_map(|of| &of.rule_groups);
            let mut alerts = groups.flat_map(|group| &group.alerts);
            alerts.any(|alert| alert.name == name)
        })
    };
    for kind in ["patroni", "citus", "streaming"] {
        assert_eq!(missed(kind, 0), [false, false], "{kind}");
        assert_eq!(missed(kind, 1), [true, kind != "streaming"], "{kind}");
    }
}

/// A value needs its unit, and changes the text of a message that is sent again. A label that the series lacks leaves a gap in
/// the text.
#[test]
fn what_an_alert_says_is_filled_with_labels_that_it_has() {
    for (of, alert) in alerts() {
        for text in [&alert.summary, &alert.action] {
            assert!(!text.is_empty(), "{of}: {} says nothing", alert.name);
            // This part only appears if the label is known.
            let certain = text.replace("{{ with $labels.host }} on {{ . }}{{ end }}", "");
            for hole in certain.split("{{").skip(1) {
                let (hole, _) = hole.split_once("}}").expect("a hole ends");
                let label = hole.trim().strip_prefix("$labels.");
                let label = label.unwrap_or_else(|| panic!("{of}: {} has {hole}", alert.name));
                for fired in alert.tests.iter().flat_map(|proof| &proof.expected_alerts) {
                    assert!(
                        fired.iter().any(|(name, _)| *name == label),
                        "{of}: {} speaks of {label}, and fires without it",
                        alert.name
                    );
                }
            }
        }
    }
}

/// Lists that were made from an older minor release than the pinned one, because no source of that could be read. That of Grafana is
/// from sources of several minor releases.
const OLDER_LISTS: &[(&str, &str)] = &[
    ("alertmanager 0.34.0", "0.35.1"),
    ("clickhouse 26.7.2", "26.8.36.3"),
    ("consul 1.23", "2.1.0"),
    ("grafana 12", "12.4.15"),
    ("redis_exporter 1.88.0", "1.97.0"),
];

/// Whoever pins another release also reads what is new in it: its functions, its series and its known faults.
#[test]
fn catalogues_are_of_the_pinned_releases() {
    let pins = include_str!("../../spec/images.toml").lines();
    let pins = pins.filter_map(|line| line.split_once(" = \"")?.1.strip_suffix('"'));
    let pins: Vec<Image> = pins.map(|image| image.parse().unwrap()).collect();
    let mut lists: BTreeSet<String> = BTreeSet::new();
    for cluster in clusters() {
        let checked = check(&cluster).unwrap_or_else(|report| panic!("{report:#?}"));
        let metrics = checked.declarations.values().flat_map(|of| &of.metrics);
        lists.extend(metrics.map(|metrics| metrics.catalog.exporter.to_owned()));
    }
    lists.insert(format!("prometheus {}", promql::PROMETHEUS_RELEASE));
    let mut old = Vec::new();
    let mut found = 0;
    for list in &lists {
        // Programs of this repository have no release.
        let Some((name, release)) = list.split_once(' ') else {
            continue;
        };
        let repository = name
            .replace('_', "-")
            .replace("clickhouse", "clickhouse-server");
        let of = |pin: &&Image| {
            let last = pin.repository().rsplit('/').next().unwrap_or_default();
            last.replace('_', "-") == repository
        };
        // Services.
        let Some(pin) = pins.iter().find(of) else {
            continue;
        };
        found += 1;
        let pinned = Version::of(pin).expect("a release").to_string();
        let minor = |release: &str| release.split('.').take(2).collect::<Vec<_>>().join(".");
        if minor(release) != minor(&pinned) && !OLDER_LISTS.contains(&(list, &pinned)) {
            old.push(format!("the series of {list}, where {pinned} is pinned"));
        }
    }
    assert!(found >= 15, "only {found} lists: {lists:?}");
    for pin in &pins {
        let program = Program::of(pin).filter(|program| !program.recommended.is_empty());
        if let Some(program) = program
            && Version::parse(program.recommended) != Version::of(pin)
        {
            let (name, good) = (program.name, program.recommended);
            old.push(format!(
                "the faults of {name} up to {good}, where {pin} is pinned"
            ));
        }
    }
    assert_eq!(
        old, [""; 0],
        "read the sources and release notes, then correct the lists"
    );
}

/// On K3S, the alert needs a collector that the description names.
#[test]
fn the_book_says_when_nobody_is_told_of_a_failed_run() {
    let raises_alert = |change: fn(Cluster) -> Cluster| {
        let mut cluster = change(empty().target("k3s"));
        cluster.omit(TargetFeature::Networks, "k3s");
        let report = Service::new("report", ImageRef::new("app")).on([NODES[0]]);
        cluster.add(report.user(10001).schedule("03:00"));
        let compiled = compiled(&cluster);
        let book = read(&compiled, "test/book/k3s/components/report.md");
        assert!(book.contains("raises an alert only if"), "{book}");
        let mut files = compiled.tree.iter();
        files.any(|(path, file)| {
            path.as_str().starts_with("test/k3s/") && file.text.contains("TaskFailed")
        })
    };
    assert!(!raises_alert(|cluster| cluster));
    assert!(raises_alert(|cluster| cluster.monitors("k3s", "monitoring")));
}

#[test]
fn every_built_in_component_is_among_them() {
    let shown: BTreeSet<&str> = clusters()
        .iter()
        .flat_map(|cluster| &cluster.components)
        .map(|component| component.kind())
        .collect();
    for built_in in BUILT_IN {
        let kind = built_in.manual.kind;
        // It only has objects of its provider, which are monitored there.
        let is_managed = kind == "managed-postgres";
        assert_eq!(shown.contains(kind), !is_managed, "{kind}");
    }
}

/// The expected number of members is counted from the declarations: no threshold is written down a second time.
#[test]
fn thresholds_follow_the_number_of_members() {
    use recommended::hosts::ALL;
    let thresholds = |members: usize, shards: u32| -> Vec<String> {
        let hosts = || ALL.into_iter().take(members);
        let mut cluster = Cluster::new("counted", recommended::inventory())
            .network(recommended::networks::DATA)
            .trusts(recommended::networks::DATA);
        cluster.add(Etcd::new("etcd").on(hosts()));
        cluster.add(Nats::new("nats").on(hosts()));
        let redis = RedisCluster::new("redis").on(ALL).shards(shards);
        cluster.add(redis.replicas(1));
        let alertmanager = cluster.add(Alertmanager::new("alertmanager").on(hosts()));
        let prometheus = Prometheus::new("prometheus").on(hosts());
        cluster.add(prometheus.alertmanager(&alertmanager));
        let checked = check(&cluster).unwrap_or_else(|report| panic!("{report:#?}"));
        let groups = checked.declarations.values().flat_map(|of| &of.rule_groups);
        let alerts: Vec<&Alert> = groups.flat_map(|group| &group.alerts).collect();
        let counting = [
            "EtcdQuorumLost",
            "EtcdQuorumAtRisk",
            "NatsRoutesMissing",
            "RedisClusterNodesMissing",
            "AlertmanagerClusterSplit",
        ];
        let threshold = |name: &str| {
            let alert = alerts.iter().find(|alert| alert.name == name);
            let alert = alert.unwrap_or_else(|| panic!("no alert {name}"));
            // `… < 2`
            let (rest, number) = alert.expression.rsplit_once(' ').expect("a comparison");
            let (_, comparison) = rest.rsplit_once(' ').expect("a comparison");
            format!("{comparison} {number}")
        };
        counting.into_iter().map(threshold).collect()
    };
    // The majority is lost; only just a majority is left; every other server; every member; every Alertmanager.
    assert_eq!(thresholds(3, 3), ["< 2", "== 2", "< 2", "< 6", "< 3"]);
    assert_eq!(thresholds(5, 4), ["< 3", "== 3", "< 4", "< 8", "< 5"]);
}

/// Each store with one member, for which the runbook has no procedures about failover.
fn single_member_stores() -> Cluster {
    let mut cluster = on_nodes("alone");
    let host = [NODES[0]];
    let etcd = cluster.add(Etcd::new("etcd").on(host));
    cluster.add(Patroni::new("pg").on(host).etcd(&etcd));
    cluster.add(Nats::new("nats").on(host));
    cluster.add(Consul::new("consul").on(host).agents([NODES[1], NODES[2]]));
    cluster.add(NodeExporter::new("node-exporter").on(NODES));
    cluster
}

/// Whether the link leads to a procedure, and not to the section that an alert without one gets.
fn is_procedure(cluster: &Compiled, url: &str) -> bool {
    let (page, anchor) = url.split_once('#').expect("an anchor");
    let page = read(cluster, &format!("{}/{page}", cluster.name));
    let anchor = format!("<a id=\"{anchor}\"></a>");
    let mut headings = page.lines().filter(|line| line.starts_with("## "));
    // The heading of a procedure has its kind, a colon, and its title.
    headings.any(|heading| heading.contains(&anchor) && heading.contains(": "))
}

#[test]
fn every_alert_links_to_a_procedure_and_inhibition_names_real_alerts() {
    let (mut known, mut inhibited, mut missing) =
        (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    let mut replicated = on_nodes("replicated");
    let cache = replicated.add(Redis::new("cache").on(NODES));
    replicated.add(HaProxy::new("haproxy").on(NODES).redis(&cache, 6380));
    let own = [
        other_components(),
        sharded(),
        single_member_stores(),
        replicated,
        shop::clusters().remove(0),
    ]
    .map(|cluster| compiled(&cluster));
    for cluster in own.iter().chain(crate::compiled::SAMPLE.iter()) {
        let files = cluster
            .tree
            .iter()
            .map(|(path, file)| (path.as_str(), &file.text));
        for (path, text) in files {
            if path.ends_with("/alertmanager/alertmanager.yml") {
                let matchers = text.lines().filter(|line| line.contains("alertname"));
                let words = matchers.flat_map(|line| line.split(|c: char| !c.is_alphanumeric()));
                inhibited.extend(
                    words
                        .filter(|word| word.starts_with(char::is_uppercase))
                        .map(str::to_owned),
                );
            }
            if !path.contains("-1/prometheus-rules/")
                || path.contains("/own.")
                || path.contains("promtool")
            {
                continue;
            }
            let file = lurus_spec::yaml::value(text).unwrap();
            for rule in file["groups"]
                .as_array()
                .unwrap()
                .iter()
                .flat_map(|group| group["rules"].as_array().unwrap())
            {
                let Some(name) = rule["alert"].as_str() else {
                    continue;
                };
                known.insert(name.to_owned());
                let url = rule["annotations"]["runbook_url"].as_str().expect(name);
                if !is_procedure(cluster, url) {
                    missing.insert(format!("{}: {name}: {url}", cluster.name));
                }
            }
        }
    }
    assert!(missing.is_empty(), "without a procedure: {missing:#?}");
    assert!(
        inhibited.contains("HostDown") && inhibited.is_subset(&known),
        "{:?}",
        &inhibited - &known
    );
}

#[test]
fn a_rule_that_reads_a_renamed_alert_is_told_the_new_name() {
    let rules = "groups:\n- name: team\n  rules:\n  - record: job:stalled:count\n    \
                 expr: count(ALERTS{alertname=~\"HostDown|ArchiveStands\"})\n";
    let mut cluster = empty();
    let prometheus = Prometheus::new("prometheus").on(NODES);
    cluster.add(prometheus.rule_files([RuleFile::new("spec/rules/team.yml", rules)]));
    let findings = format!("{:?}", crate::compiled::described(&cluster));
    assert!(
        findings.contains("write `WalArchivingStalled`"),
        "{findings}"
    );
}

#[test]
fn the_changelog_lists_renamed_alerts_as_the_program_knows_them() {
    let changelog = include_str!("../../CHANGELOG.md");
    let (_, rest) = changelog
        .split_once("### Renamed alerts")
        .expect("a section");
    let (section, _) = rest.split_once("\n#").expect("a next section");
    let rows = Vec::from_iter(section.lines().filter(|line| line.starts_with("| `")));
    assert!(rows.len() > 30, "{section}");
    for row in rows {
        let cells = Vec::from_iter(row.split('`'));
        assert_eq!(current_alert_name(cells[1]).as_deref(), Some(cells[3]));
    }
}

#[test]
fn no_alert_has_a_doubled_word_in_its_name() {
    for (of, alert) in alerts() {
        let letters = alert.name.as_bytes();
        let words = Vec::from_iter(letters.chunk_by(|_, next| !next.is_ascii_uppercase()));
        let is_doubled = words
            .windows(2)
            .any(|pair| pair[0] == pair[1] && pair[0].len() > 1);
        assert!(!is_doubled, "{of}: {}", alert.name);
    }
}

#[test]
fn backends_that_differ_only_in_a_doubled_word_keep_it() {
    let mut cluster = on_nodes("doubled");
    let mut haproxy = HaProxy::new("haproxy").on(NODES);
    for (name, endpoint, port) in [("web-api", "v1", 7100_u16), ("web", "web-api-v1", 7200)] {
        let service = Service::new(name, images::GATEWAY).on(NODES);
        let service = cluster.add(service.port(endpoint, port));
        haproxy = haproxy.balances(&service, endpoint, port + 10);
    }
    cluster.add(haproxy);
    let checked = check(&cluster).unwrap_or_else(|report| panic!("{report:#?}"));
    let declared = format!("{:?}", checked.declarations);
    for name in ["BackendDownWebApiV1", "BackendDownWebWebApiV1"] {
        assert!(declared.contains(name), "{name}");
    }
}
