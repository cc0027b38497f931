//! Tests of Prometheus.

use crate::component::Cluster;
use crate::fixture::{DATA, NODES, cluster, codes, file, runbook_text, services_text, with_images};
use crate::model::{Described as _, OptionCost, RuleFile};
use crate::product::alertmanager::Alertmanager;
use crate::product::node_exporter::NodeExporter;
use crate::product::prometheus::Prometheus;
use crate::settings::Record;

/// Two servers that collect from each other, Alertmanager and every host, and one that takes their aggregates.
fn monitored_cluster(prometheus: impl FnOnce(Prometheus) -> Prometheus) -> Cluster {
    let mut cluster = cluster();
    let alertmanager = cluster.add(Alertmanager::new("alertmanager").on([NODES[0], NODES[1]]));
    let collecting = Prometheus::new("prometheus")
        .on([NODES[0], NODES[1]])
        .alertmanager(&alertmanager);
    let collecting = cluster.add(prometheus(collecting));
    cluster.add(
        Prometheus::new("overview")
            .on([NODES[2]])
            .alertmanager(&alertmanager)
            .federating(&collecting),
    );
    cluster.add(NodeExporter::new("hosts").on(NODES));
    cluster
}

const TESTS: &str = "hosts/promtool.prometheus.tests.yml";

/// A rule file of the first server.
fn rules(cluster: &Cluster, of: &str) -> String {
    let folder = "hosts/node-1/config/prometheus-1/prometheus-rules";
    file(cluster, &format!("{folder}/{of}.yml"))
}

#[test]
fn less_time_or_room_for_series_is_a_danger_to_data() {
    let retention = |time: &str, disk: &str| {
        let cluster = monitored_cluster(|prometheus| prometheus.retention(time).disk(disk));
        Record::of(&cluster)
    };
    let changes = retention("180d", "50GiB").changes(&retention("30d", "20GiB"));
    let costs = changes
        .iter()
        .map(|change| (change.option.as_str(), change.cost));
    let danger = Some(OptionCost::DataDanger);
    assert_eq!(
        costs.collect::<Vec<_>>(),
        [("disk", danger), ("retention", danger)]
    );
}

#[test]
fn jobs_are_what_components_declare() {
    let cluster = monitored_cluster(|prometheus| prometheus.scrape_interval("30s"));
    for (server, folder) in [
        ("collecting", "node-2/config/prometheus-2"),
        ("federating", "node-3/config/overview-1"),
    ] {
        let path = format!("hosts/{folder}/prometheus/prometheus.yml");
        insta::assert_snapshot!(server, file(&cluster, &path));
    }
}

#[test]
fn servers_differ_in_their_names_only() {
    let cluster = monitored_cluster(|prometheus| prometheus);
    let of = |member: u32, name: &str| {
        let folder = format!("hosts/node-{member}/config/prometheus-{member}");
        file(&cluster, &format!("{folder}/{name}"))
    };
    let named = of(1, "prometheus/prometheus.yml")
        .replace("replica: prometheus-1", "replica: prometheus-2");
    assert_eq!(named, of(2, "prometheus/prometheus.yml"));
    for rules in ["hosts.yml", "prometheus.yml"] {
        let rules = format!("prometheus-rules/{rules}");
        assert_eq!(of(1, &rules), of(2, &rules));
    }
}

#[test]
fn series_fill_four_fifths_of_the_disk_at_most() {
    let cluster = monitored_cluster(|prometheus| prometheus.disk("5GiB").retention("36h"));
    let started_as = services_text(&cluster, "node-1");
    for (flag, is_set) in [
        ("--storage.tsdb.retention.size=4294967296B", true),
        ("--storage.tsdb.retention.time=36h", true),
        ("lifecycle", false),
    ] {
        assert_eq!(started_as.contains(flag), is_set, "{flag}: {started_as}");
    }
}

#[test]
fn alerts_link_to_the_runbook_where_there_is_one() {
    let with = |url: &str| monitored_cluster(|prometheus| prometheus.runbooks(url));
    let linked = rules(&with("https://wiki.example.com/runbook"), "hosts");
    assert!(linked.contains("runbook_url: \"https://wiki.example.com/runbook#hostdiskfull\""));
    let published = with("https://git.example.com/test/book/hosts/README.zh.md");
    let published = rules(&published, "hosts");
    assert!(published.contains("\"https://git.example.com/test/book/hosts/components/"));
    assert!(published.contains(".zh.md#disk-full\""));
    let without = rules(&monitored_cluster(|prometheus| prometheus), "hosts");
    assert!(without.contains("runbook_url: \"book/hosts/components/"));
    assert_eq!(codes(&with("wiki")), ["error L0102"]);
}

#[test]
fn the_tests_of_the_rules_stand_once_for_each_target_and_on_no_host() {
    let compiled = crate::compile::compile(&monitored_cluster(|prometheus| prometheus)).unwrap();
    let paths = compiled.tree.iter().map(|(path, _)| path.as_str());
    assert_eq!(
        Vec::from_iter(paths.filter(|path| path.ends_with(".tests.yml"))),
        [
            "test/hosts/promtool.overview.tests.yml",
            "test/hosts/promtool.prometheus.tests.yml",
            "test/local/promtool.overview.tests.yml",
            "test/local/promtool.prometheus.tests.yml"
        ]
    );
}

#[test]
fn what_alerts_say_of_series_arrives_as_it_was_written() {
    let cluster = monitored_cluster(|prometheus| prometheus);
    let hosts = rules(&cluster, "hosts");
    assert!(hosts.contains("{{ $labels.mountpoint }}"), "{hosts}");
    let tests = file(&cluster, TESTS);
    assert!(!tests.contains("$labels"), "{tests}");
    for sentence in [
        "/ on h has less than 10 % free disk space",
        "and its disk on h: a full",
        // Where members are not tied to hosts, the sentence is whole as well.
        "and its disk: a full",
    ] {
        assert!(tests.contains(sentence), "{tests}");
    }
}

#[test]
fn a_server_that_sends_alerts_nowhere_is_not_asked_whether_they_arrive() {
    let mut cluster = cluster();
    let alertmanager = cluster.add(Alertmanager::new("alertmanager").on(NODES));
    let collecting = cluster.add(
        Prometheus::new("prometheus")
            .on([NODES[0]])
            .alertmanager(&alertmanager),
    );
    cluster.add(
        Prometheus::new("overview")
            .on([NODES[1]])
            .federating(&collecting),
    );
    assert!(rules(&cluster, "prometheus").contains("PrometheusNoAlertmanager"));
    assert!(rules(&cluster, "overview").contains("PrometheusNoAlertmanager"));
    let mut alone = crate::fixture::cluster().disposable();
    alone.add(Prometheus::new("prometheus").on([NODES[0]]));
    let alone = rules(&alone, "prometheus");
    assert!(!alone.contains("PrometheusNoAlertmanager"));
    assert!(alone.contains("PrometheusConfigReloadFailed"));
}

#[test]
fn files_of_the_team_are_evaluated_with_those_of_components() {
    let text =
        "groups:\n- name: team\n  rules:\n  - record: job:up:min\n    expr: min by (job) (up)\n";
    let team = RuleFile::new("spec/rules/team.yml", text);
    let cluster = monitored_cluster(|prometheus| prometheus.rule_files([team]));
    assert!(rules(&cluster, "own.team").contains("record: \"job:up:min\""));
    assert!(file(&cluster, TESTS).contains("- own.team.yml\n"));
    let configuration = "hosts/node-1/config/prometheus-1/prometheus/prometheus.yml";
    let listed = "- /etc/prometheus-rules/own.team.yml\n";
    assert!(file(&cluster, configuration).contains(listed));
}

/// The platform of one target does what a component is for: that is no reason to refuse what the others evaluate.
#[test]
fn rules_of_the_team_about_what_a_target_lacks_are_left_out_there() {
    let text = "\
groups:
- name: team
  rules:
  - record: job:idle:sum
    expr: sum by (job) (node_load1{job=\"hosts\"})
  - alert: Idle
    expr: job:idle:sum == 0
    labels: {severity: info}
    annotations: {summary: nobody works}
  - alert: Gone
    expr: up{job=~\"hosts|prometheus\"} == 0
    labels: {severity: info}
    annotations: {summary: nobody answers}
";
    let team = RuleFile::new("spec/rules/team.yml", text);
    let mut cluster = monitored_cluster(|prometheus| prometheus.rule_files([team]));
    cluster.omit(&NodeExporter::new("hosts").reference(), "local");
    let of = |target: &str| {
        let path = "config/prometheus-1/prometheus-rules/own.team.yml";
        file(&cluster, &format!("{target}/{path}"))
    };
    for (rule, there) in [("job:idle:sum", false), ("Idle", false), ("Gone", true)] {
        assert!(of("hosts/node-1").contains(rule), "{rule}");
        assert_eq!(of("local").contains(rule), there, "{rule}");
    }
    // The recording, and the alert that reads it.
    assert_eq!(codes(&cluster), ["warning L1102", "warning L1102"]);
}

#[test]
fn rules_that_never_have_a_result_are_refused() {
    let rule = |expression: &str| {
        let text = format!(
            "groups:\n- name: team\n  rules:\n  - record: job:x:y\n    expr: {expression}\n"
        );
        let file = RuleFile::new("spec/rules/team.yml", text);
        codes(&monitored_cluster(|prometheus| {
            prometheus.rule_files([file])
        }))
    };
    assert_eq!(rule("up[5m]"), ["error L1101"]);
    assert_eq!(rule("rate(up)"), ["error L1101"]);
    assert_eq!(rule("holt_winters(up[1h], 0.5, 0.5)"), ["error L1101"]);
    assert_eq!(rule("histogram_avg(rate(up[5m])) > 5m"), [""; 0]);
    assert_eq!(rule("node_hwmon_temp_alarm == 1"), [""; 0]);
    assert_eq!(rule("node_hwmn_temp_alarm == 1"), ["error L1102"]);
}

/// Nobody goes on in the place of the one that takes aggregates.
#[test]
fn the_book_speaks_of_other_servers_where_there_are_some() {
    let cluster = monitored_cluster(|prometheus| prometheus);
    let failure = |of: &str| file(&cluster, &format!("book/hosts/components/{of}.md"));
    assert!(failure("prometheus").contains("The other servers still have theirs"));
    assert!(failure("overview").contains("No other server has a copy"));
    assert!(!failure("overview").contains("The other servers"));
}

#[test]
fn no_target_down_is_an_empty_list_and_not_silence() {
    let runbook = runbook_text(&monitored_cluster(|prometheus| prometheus));
    assert!(runbook.contains("Expect `[]`:"));
    assert!(!runbook.contains("```text\n\n```"));
}

/// Who has pinned an old server keeps its functions, and does not have those of the new one.
#[test]
fn an_expression_is_judged_for_the_server_that_is_pinned() {
    let validated = |expression: &str| {
        let text = format!(
            "groups:\n- name: team\n  labels: {{a: b}}\n  rules:\n  - record: job:x:y\n    expr: {expression}\n"
        );
        let images = [("prometheus", "prom/prometheus:v2.48.0")];
        let mut cluster = Cluster::new("test", with_images(&images)).network(DATA);
        let file = RuleFile::new("spec/rules/team.yml", text);
        cluster.add(
            Prometheus::new("prometheus")
                .on([NODES[0]])
                .rule_files([file]),
        );
        let codes = codes(&cluster);
        assert!(codes.iter().any(|code| code == "error L1106"), "{codes:?}");
        codes.iter().any(|code| code == "error L1101")
    };
    assert!(!validated("holt_winters(up[1h], 0.5, 0.5)"));
    assert!(validated("histogram_avg(up)"));
    assert!(validated("up > 5m"));
}

#[test]
fn servers_have_the_authority_one_step_before_they_scrape_with_it() {
    let found = crate::model::Encryption::ALL.map(|state| {
        let mut cluster = monitored_cluster(|prometheus| prometheus);
        cluster.add(crate::product::consul::Consul::new("consul").on(NODES));
        let cluster = crate::fixture::with_encryption(cluster, state);
        let jobs = file(
            &cluster,
            "local/config/prometheus-1/prometheus/prometheus.yml",
        );
        let plan = crate::fixture::plan(&cluster, "local");
        let servers = plan.workload(&crate::plan::checked("prometheus")).unwrap();
        (servers.tls.is_some(), jobs.matches("scheme: https").count())
    });
    assert_eq!(found, [(false, 0), (true, 0), (true, 1), (true, 1)]);
}

#[test]
fn a_federation_alerts_through_the_alertmanager_of_its_source() {
    let mut cluster = cluster().disposable();
    let alertmanager = cluster.add(Alertmanager::new("alertmanager").on([NODES[0]]));
    let source = cluster.add(
        Prometheus::new("prometheus")
            .on([NODES[1]])
            .alertmanager(&alertmanager),
    );
    cluster.add(
        Prometheus::new("history")
            .on([NODES[2]])
            .federating(&source),
    );
    let settings = file(
        &cluster,
        "hosts/node-3/config/history-1/prometheus/prometheus.yml",
    );
    assert!(settings.contains("10.0.1.11:9093"), "{settings}");
    let flows = crate::fixture::plan(&cluster, "hosts").flows;
    assert!(
        flows
            .iter()
            .any(|flow| (flow.from.as_str(), flow.to.as_str()) == ("history", "alertmanager"))
    );
    let front = file(&cluster, "book/hosts/README.md");
    assert!(front.contains("`FederationSourceDown` (history): [A source does not answer](components/history.md#source-down)"));
}
