//! Dangers to data, from `gen` to the plan of a rollout.

use std::cell::RefCell;
use std::panic::catch_unwind;
use std::process::Command;

use clap::Parser;
use lurus_spec::model::OptionCost;
use lurus_spec::prelude as dsl;
use lurus_spec::product::BUILT_IN;
use sample::inventory::minimal::{hosts, inventory, networks};

use super::*;
use crate::changes::danger::Consents;
use crate::commands::r#gen;
use crate::repo::description::{self, Warnings};
use crate::system::outcome::Verdict;

type Text = &'static str;

thread_local! {
    /// The option and the value of [`cluster`], because a description is a function without arguments.
    static DESCRIBED: RefCell<(Text, Text)> = const { RefCell::new(("", "")) };
}

/// A small cluster in which an option has this value.
fn cluster((option, value): (Text, Text)) -> dsl::Cluster {
    let pinned = inventory();
    let images = pinned.images().iter().map(|pin| {
        let image = match pin.name.as_str() {
            name if option.strip_prefix("image ") == Some(name) => value,
            // Only before 2.12 can new, empty servers outvote those with the data.
            "nats" if option != "nats on" => "nats:2.10.18-alpine",
            _ => return pin.clone(),
        };
        ImagePin::new(pin.name.clone(), image.parse().unwrap())
    });
    let inventory = Inventory::new(
        pinned.networks().to_vec(),
        pinned.hosts().to_vec(),
        images.collect(),
    );
    let mut cluster = dsl::Cluster::new("shop", inventory)
        .network(networks::DATA)
        .trusts(networks::DATA)
        .book(dsl::Language::English)
        .without_target("local")
        .disposable()
        .may_be_lost("only tests write to it");
    let (all, last) = (
        [hosts::NODE_1, hosts::NODE_2, hosts::NODE_3],
        [hosts::NODE_3],
    );
    let some = || all.into_iter().take(value.parse().unwrap());
    // It keeps hosts in the cluster. Consul would need an agent beside it.
    if !option.starts_with("consul") {
        cluster.add(dsl::NodeExporter::new("node-exporter").on(all));
    }
    let cache = cluster.add(dsl::Redis::new("cache").on([hosts::NODE_1]));
    let backups = dsl::Backups::new("backups")
        .on(last)
        .of(&cache)
        .disk("40GiB")
        .data("128MiB")
        .changes("16MiB")
        .passphrase_stored("the safe");
    let (nats, stream) = (dsl::Nats::new("nats"), dsl::Stream::new("USAGE"));
    let alertmanager = dsl::Alertmanager::new("alertmanager");
    let clickhouse = dsl::ClickHouse::new("clickhouse").on(last).disk("10GiB");
    let prometheus = dsl::Prometheus::new("prometheus").on(last);
    let consul = dsl::Consul::new("consul").on([hosts::NODE_1]);
    let streaming = dsl::Streaming::new("pg").on(last).primary(hosts::NODE_3);
    match option {
        "alertmanager on" => _ = cluster.add(alertmanager.on(some())),
        "alertmanager retention" => _ = cluster.add(alertmanager.on(last).retention(value)),
        "backups keep" if value == "14d" => _ = cluster.add(backups),
        "backups keep" => _ = cluster.add(backups.keep(value)),
        "backups s3" => {
            _ = cluster.add(backups.s3(dsl::Bucket::new("https://s3.example.com", value)))
        }
        "clickhouse disk" => _ = cluster.add(clickhouse.disk(value)),
        "clickhouse retention" => _ = cluster.add(clickhouse.retention(value)),
        "consul agents" => _ = cluster.add(consul.agents(some().skip(1))),
        "consul datacenter" => _ = cluster.add(consul.datacenter(value)),
        "nats bucket" => {
            _ = cluster.add(
                nats.on(all)
                    .bucket(dsl::KeyValue::new("sessions").ttl(value)),
            )
        }
        "nats on" | "nats 2.10 on" => {
            _ = cluster.add(
                nats.on(some())
                    .stream(stream.replicas(value.parse::<u32>().unwrap())),
            )
        }
        "nats stream" => _ = cluster.add(nats.on(all).stream(stream.max_bytes(value))),
        "prometheus disk" => _ = cluster.add(prometheus.disk(value)),
        "prometheus retention" => _ = cluster.add(prometheus.retention(value)),
        "vip router" => {
            let web = dsl::Service::new("web", dsl::ImageRef::new("nats"))
                .on(all)
                .user(1000);
            let web = cluster.add(web.port("http", 8000).readiness(dsl::Check::http("/")));
            let edge = dsl::Nginx::new("edge")
                .on(all)
                .certificate(dsl::Certificate::new("web").covers("shop.example.com"))
                .serves(dsl::VirtualHost::new("shop.example.com").route("/", web.http()));
            let edge = cluster.add(edge);
            let vip = dsl::Vip::new("vip", lurus_spec::literal::Ip::new(10, 0, 1, 100))
                .on(all)
                .leads_to(&edge);
            cluster.add(vip.interface("eth0").router(value.parse().unwrap()));
        }
        "prometheus on" => {
            let hosts = value.split(' ').map(dsl::HostRef::new);
            cluster.add(dsl::Prometheus::new("prometheus").on(hosts));
        }
        "name" => _ = cluster.add(dsl::Etcd::new(value).on(last)),
        "databases" => {
            _ = cluster.add(
                value
                    .split(' ')
                    .fold(streaming, |pg, name| pg.database(name)),
            )
        }
        "image postgres" if value.starts_with("postgres:16") => {
            let etcd = cluster.add(dsl::Etcd::new("etcd").on(all));
            cluster.add(dsl::Patroni::new("pg").on(all).etcd(&etcd).database("app"));
        }
        "image postgres" => _ = cluster.add(streaming.database("app")),
        "image etcd" => _ = cluster.add(dsl::Etcd::new("etcd").on(all)),
        other => panic!("no cluster has `{other}`"),
    }
    cluster
}

#[derive(Parser)]
struct Gen {
    #[command(flatten)]
    arguments: r#gen::Arguments,
}

/// A repository without git, so nothing can depend on its history.
struct Repository {
    option: Text,
    workspace: Workspace,
    _folder: TempDir,
}

impl Repository {
    /// After `gen` has written these values in turn. It has to refuse exactly those with a `!`, which are then allowed.
    fn after(option: Text, values: &[Text]) -> Self {
        let folder = TempDir::new().unwrap();
        let generated = Utf8Path::from_path(folder.path())
            .unwrap()
            .join("generated");
        let spec = Spec {
            clusters: || vec![cluster(DESCRIBED.with_borrow(|own| *own))],
            ..Spec::default()
        };
        let repository = Self {
            option,
            workspace: Workspace::new(spec, Some(generated)).unwrap(),
            _folder: folder,
        };
        for value in values {
            DESCRIBED.set((option, value.trim_end_matches('!')));
            let is_refused = repository.run("gen") == Verdict::Findings;
            assert_eq!(is_refused, value.ends_with('!'), "{option} {value}");
            if is_refused {
                let line = "gen --allow-danger=shop --reason 'the disk is full'";
                assert_eq!(repository.run(line), Verdict::Success);
            }
        }
        // This would withdraw a consent that it takes for obsolete.
        assert_eq!(repository.run("gen"), Verdict::Success);
        repository
    }

    fn run(&self, line: &str) -> Verdict {
        let split = format!("printf '%s\\n' {line}");
        let words = Command::new("sh").args(["-c", &split]).output().unwrap();
        let line = Gen::try_parse_from(String::from_utf8(words.stdout).unwrap().lines());
        r#gen::run(&self.workspace, &line.unwrap().arguments).unwrap()
    }

    fn description(&self, value: Text) -> Description {
        let clusters = [cluster((self.option, value.trim_end_matches('!')))];
        description::of(&self.workspace, &clusters, None, Warnings::Hidden).unwrap()
    }

    /// The plan or the refusal for one value, if node-1 runs the first of these others, and the other hosts the last.
    fn plan(&self, deployed: &[Text], value: Text, anyway: bool) -> Result<String, String> {
        let before = Vec::from_iter(deployed.iter().map(|value| self.description(value)));
        let before = Vec::from_iter(before.iter().map(Commit::of));
        let mut observed = before.last().unwrap().deployed_hosts();
        observed
            .hosts
            .insert("node-1".to_owned(), before[0].healthy_host("node-1"));
        let commit = Commit {
            description: &self.description(value),
            workspace: self.workspace.clone(),
            anyway,
            _folder: TempDir::new().unwrap(),
        };
        let in_use = former_hosts::hosts_in_use(commit.hosts_plan());
        observed
            .hosts
            .retain(|host, _| in_use.contains(host.as_str()));
        match commit.stages(&observed, &[]) {
            Ok((summary, stages)) => {
                // On hosts, no file has the size of that volume.
                let has_steps = !stages.is_empty() || self.option == "clickhouse disk";
                assert!(has_steps, "{} changes nothing", self.option);
                Ok(summary.join("\n") + "\n" + &listing("shop", &stages))
            }
            Err(Failure::Machine(refusal)) => Err(refusal),
            Err(other) => panic!("{other:?}"),
        }
    }
}

/// The plan for hosts that have the first value, after `gen` has written all.
fn plan(option: Text, values: &[Text]) -> Result<String, String> {
    Repository::after(option, values).plan(&values[..1], values[values.len() - 1], false)
}

const ALLOWED: &str = "allowed danger to data:";

fn check_all(cases: &[(Text, &[Text])], check: fn(Text, &[Text])) {
    let mut failed = cases.to_vec();
    failed.retain(|&(option, values)| catch_unwind(|| check(option, values)).is_err());
    assert!(failed.is_empty(), "{failed:?}");
}

#[test]
fn each_dangerous_option_goes_from_gen_to_a_plan() {
    let cases: &[(Text, &[Text])] = &[
        ("alertmanager retention", &["5d", "2d!"]),
        ("backups keep", &["14d", "8d!"]),
        ("backups s3", &["first", "second!"]),
        ("clickhouse disk", &["10GiB", "8GiB!"]),
        ("clickhouse retention", &["30d", "7d!"]),
        ("consul datacenter", &["dc1", "main!"]),
        ("nats bucket", &["2d", "1d!"]),
        ("nats stream", &["128MiB", "64MiB!"]),
        ("prometheus disk", &["10GiB", "8GiB!"]),
        ("prometheus retention", &["15d", "7d!"]),
        ("vip router", &["51", "52!"]),
    ];
    let mut options = BTreeSet::new();
    for manual in BUILT_IN.iter().map(|own| &own.manual) {
        let own = manual
            .all_options()
            .filter(|own| own.cost == OptionCost::DataDanger);
        options.extend(own.map(|own| format!("{} {}", manual.kind, own.name)));
    }
    check_all(cases, |option, values| {
        let repository = Repository::after(option, values);
        let mut plan = repository.plan(&values[..1], values[1], false);
        if option == "consul datacenter" {
            assert!(plan.unwrap_err().contains("`consul kv export`"));
            plan = repository.plan(&values[..1], values[1], true);
        }
        let plan = plan.unwrap();
        assert!(
            plan.contains(ALLOWED) && plan.contains("reason: the disk is full"),
            "{plan}"
        );
    });
    assert_eq!(
        options,
        BTreeSet::from_iter(cases.iter().map(|case| case.0.to_owned()))
    );
}

#[test]
fn hosts_may_be_several_commits_behind() {
    let cases: &[(Text, &[Text])] = &[
        ("backups keep", &["14d", "10d!", "8d!"]),
        ("backups keep", &["14d", "30d", "8d!"]),
        ("backups keep", &["14d", "8d!", "10d"]),
        ("backups keep", &["14d", "8d!", "14d", "8d!"]),
        ("nats stream", &["128MiB", "256MiB", "32MiB!", "64MiB"]),
        (
            "databases",
            &["one two three", "one two four!", "one five four!"],
        ),
        ("name", &["first", "second!", "third!"]),
    ];
    check_all(cases, |option, values| {
        assert!(plan(option, values).unwrap().contains(ALLOWED))
    });
}

#[test]
fn consent_holds_for_no_other_change() {
    let repository = Repository::after("backups keep", &["14d", "10d!"]);
    let is_refused = |deployed: &[Text], value| {
        let plan = repository.plan(deployed, value, true);
        plan.is_err_and(|refusal| refusal.contains("is not allowed"))
    };
    assert!(is_refused(&["14d"], "8d"));
    // Only the backup host is behind.
    assert!(is_refused(&["10d", "30d"], "10d"));
    assert!(
        repository
            .plan(&["10d", "14d"], "10d", false)
            .unwrap()
            .contains(ALLOWED)
    );
}

#[test]
fn a_revert_withdraws_consent_and_the_refusal_has_a_command_that_works() {
    let cases: &[(Text, &[Text])] = &[
        ("backups keep", &["14d", "8d!", "14d"]),
        ("databases", &["one two", "one three!", "one two!"]),
        ("name", &["first", "second!", "first!"]),
    ];
    check_all(cases, |option, values| {
        let reverted = Repository::after(option, values);
        assert!(reverted.plan(&values[..1], values[1], true).is_err());
        // As after a change that an earlier release has allowed.
        let repository = Repository::after(option, &values[..2]);
        fs_err::remove_dir_all(Consents::folder(&repository.workspace.generated)).unwrap();
        let refusal = repository.plan(&values[..1], values[1], true).unwrap_err();
        let (_, command) = refusal.rsplit_once("cargo xtask ").unwrap();
        for line in [command, "gen", "gen --check"] {
            assert_eq!(repository.run(line), Verdict::Success);
        }
        repository.plan(&values[..1], values[1], false).unwrap();
    });
}

#[test]
fn harmless_edits_are_no_danger() {
    let cases: &[(Text, &[Text])] = &[
        ("alertmanager on", &["3", "2"]),
        ("backups keep", &["14d", "336h", "30d"]),
        ("consul agents", &["3", "2", "1"]),
        ("databases", &["one", "one two"]),
        ("databases", &["one two", "one"]),
        ("prometheus disk", &["8GiB", "10GiB"]),
    ];
    check_all(cases, |option, values| {
        assert!(!plan(option, values).unwrap().contains(ALLOWED))
    });
}

#[test]
fn no_consent_deploys_a_version_that_cannot_read_the_data() {
    let values = ["postgres:17.6-bookworm", "postgres:18.1-bookworm!"];
    let refusal = Repository::after("image postgres", &values).plan(&values[..1], values[1], true);
    assert!(refusal.unwrap_err().contains("describe a second component"));
}

#[test]
fn no_consent_reorders_the_hosts_of_a_store() {
    let values = ["node-1 node-2", "node-2 node-1!"];
    let refusal = Repository::after("prometheus on", &values).plan(&values[..1], values[1], true);
    let refusal = refusal.unwrap_err();
    assert!(refusal.contains("keep the order of the hosts"), "{refusal}");
}

#[test]
fn a_downgrade_waits_for_its_manual_steps() {
    let values = ["quay.io/coreos/etcd:v3.6.5", "quay.io/coreos/etcd:v3.5.37!"];
    let repository = Repository::after("image etcd", &values);
    let plan = |anyway| repository.plan(&values[..1], values[1], anyway);
    assert!(
        plan(false)
            .unwrap_err()
            .contains("`rollout --anyway=manual-step`")
    );
    plan(true).unwrap();
}

#[test]
fn another_debian_release() {
    let values = [
        "postgres:16.10-bookworm",
        "postgres:16.10-trixie!",
        "postgres:16.11-trixie",
    ];
    assert_plan(
        "another-debian-release",
        &plan("image postgres", &values).unwrap(),
    );
}

#[test]
fn nats_between_one_server_and_three() {
    let allowed = plan("nats 2.10 on", &["1", "3!"]).unwrap();
    assert!(allowed.contains("pin a later image"), "{allowed}");
    assert_plan(
        "nats-to-three-servers",
        &plan("nats on", &["1", "3"]).unwrap(),
    );
    assert_plan(
        "nats-to-one-server",
        &plan("nats on", &["3", "1!"]).unwrap(),
    );
}

#[test]
fn another_off_site_retention_waits_for_the_lifecycle_rules() {
    let [month, quarter] = ["30d", "90d"].map(|keep| {
        edited(|mut cluster| {
            for component in &mut cluster.components {
                let component: &mut dyn std::any::Any = component.as_mut();
                if let Some(backups) = component.downcast_mut::<dsl::Backups>() {
                    let bucket = dsl::Bucket::new("https://s3.example.com", "offsite");
                    *backups = backups.clone().offsite(bucket).offsite_keep(keep);
                }
            }
            cluster
        })
    });
    let is_manual = |from: &Description, to: &Description| {
        let plan = Commit::of(to).plan(&Commit::of(from).deployed_hosts(), &[]);
        plan.contains("this step is manual") && plan.contains("apply the new `lifecycle.json`")
    };
    assert!(is_manual(&month, &quarter));
    assert!(!is_manual(&TEMPLATE, &month));
}

#[test]
fn one_host_of_the_last_release_needs_consent_to_a_default_of_the_cluster() {
    let description = Repository::after("name", &["etcd"]).description("etcd");
    let commit = Commit::of(&description);
    let mut observed = commit.deployed_hosts();
    let host = observed.hosts.get_mut("node-3").unwrap();
    let lines = host.running_files[NAME].split_inclusive('\n');
    let settings = String::from_iter(lines.filter(|line| !line.contains(" encryption = ")));
    let version = format!("version = \"{}\"", env!("CARGO_PKG_VERSION"));
    let mut runs = BTreeMap::clone(&host.running_files);
    runs.insert(
        NAME.to_owned(),
        settings.replace(&version, "version = \"0.7.0\""),
    );
    host.running_files = runs.into();
    let refusal = commit.plan(&observed, &[]);
    let danger = "a changed default is not allowed: the cluster encryption off → required";
    assert!(refusal.contains(danger), "{refusal}");
}
