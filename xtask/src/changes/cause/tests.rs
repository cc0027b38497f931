use lurus_spec::component::Cluster;
use lurus_spec::ir::compile;
use lurus_spec::literal::{HostName, Size};
use lurus_spec::model::{
    Host, HostRef, ImagePin, Inventory, Network, NetworkRef, OptionCost, TargetFeature,
};
use lurus_spec::product::etcd::Etcd;
use lurus_spec::product::haproxy::HaProxy;
use lurus_spec::product::nats::Nats;
use lurus_spec::product::postgres::Patroni;
use lurus_spec::{cidr, image, ip, name};

use super::*;
use crate::fixture::changed_file;

const HOSTS: [HostRef; 3] = [
    HostRef::new("node-1"),
    HostRef::new("node-2"),
    HostRef::new("node-3"),
];

/// What the tests vary.
#[derive(Clone, Copy)]
struct Said {
    nats_memory: &'static str,
    etcd_image: &'static str,
    databases: &'static [&'static str],
    cores: u32,
}

const BEFORE: Said = Said {
    nats_memory: "512MiB",
    etcd_image: "quay.io/coreos/etcd:v3.5.9",
    databases: &["app"],
    cores: 8,
};

const MORE_MEMORY: Said = Said {
    nats_memory: "1GiB",
    ..BEFORE
};

fn compiled(said: Said) -> Compiled {
    let hosts = (11..).zip(HOSTS).map(|(last, host)| {
        let name: HostName = host.host_name();
        Host::new(name, said.cores, Size::gib(32), Size::gib(500))
            .at(name!("data"), lurus_spec::literal::Ip::new(10, 0, 1, last))
    });
    let network = Network::new(name!("data"), cidr!("10.0.1.0/24"), ip!("10.0.1.1"));
    let images = vec![
        ImagePin::new(name!("etcd"), said.etcd_image.parse().unwrap()),
        ImagePin::new(name!("haproxy"), image!("haproxy:2.8.3")),
        ImagePin::new(name!("k3s"), image!("rancher/k3s:v1.35.5-k3s1")),
        ImagePin::new(name!("nats"), image!("nats:2.10.7-alpine")),
        ImagePin::new(
            name!("patroni"),
            image!("registry.example.com/patroni:3.2.0"),
        ),
        ImagePin::new(name!("postgres"), image!("postgres:16.1-bookworm")),
    ];
    let inventory = Inventory::new(vec![network], hosts.collect(), images);
    let mut cluster = Cluster::new("shop", inventory)
        .network(NetworkRef::new("data"))
        .target("k3s");
    cluster.omit(TargetFeature::Hosts, "local");
    cluster.omit(TargetFeature::Networks, "k3s");
    cluster.add(Nats::new("nats").on(HOSTS).memory(said.nats_memory));
    let etcd = cluster.add(Etcd::new("etcd").on(HOSTS));
    let pg = Patroni::new("pg").on(HOSTS).etcd(&etcd);
    let databases = said.databases.iter();
    let pg = cluster.add(databases.fold(pg, |pg, database| pg.database(*database)));
    cluster.add(HaProxy::new("haproxy").on(HOSTS).postgres(&pg));
    compile(&cluster).unwrap_or_else(|report| panic!("{report:?}"))
}

/// The causes of everything that differs from [`BEFORE`], a line for each change, with the files below.
fn check(after: Said, expected: &[&str]) {
    let (before, after) = (compiled(BEFORE), compiled(after));
    let mut files = Vec::new();
    for (path, file) in after.tree.iter() {
        let old = before.tree.get(path);
        if old.is_some_and(|old| old.text == file.text) {
            continue;
        }
        let is_compose = path.as_str().contains("docker-compose");
        let compose = |text: Option<&str>| {
            let text = text.filter(|_| is_compose).unwrap_or_default();
            ProjectFiles::read(text).unwrap_or_default()
        };
        let (old, new) = (old.map(|old| old.text.as_str()), Some(file.text.as_str()));
        let diff = changed_file(path.as_str(), old, new, Some(file.impact.clone()));
        files.push(Owned {
            path: path.as_str().strip_prefix("shop/").unwrap(),
            owners: owners(&components(&after), &diff, &compose(old), &compose(new)),
            objects: Objects::of(&diff),
        });
    }
    let old = Record::parse(&before.record.to_string());
    let mut lines = Vec::new();
    for cause in causes(&after, &old, &files) {
        // Places are those of this file, and move with it.
        let changes = cause.changes.iter();
        let changes = changes.map(|change| match change.split_once(" (xtask/") {
            Some((what, rest)) => format!("{what}{}", rest.split_once(')').unwrap().1),
            None => change.clone(),
        });
        let changes = match cause.everything {
            true => "everything".to_owned(),
            false => changes.collect::<Vec<_>>().join(", "),
        };
        lines.push(format!("{changes}: {}", cause.files));
    }
    assert_eq!(lines, expected);
}

#[test]
fn an_unchanged_description_causes_nothing() {
    check(BEFORE, &[]);
}

#[test]
fn one_change_is_the_cause_of_everything() {
    let expected = "nats memory 512MiB → 1GiB; costs a new container: hosts: 3 files on 3 hosts; k3s: 1 StatefulSet; local: 1 file";
    check(MORE_MEMORY, &[expected]);
}

#[test]
fn files_follow_from_what_was_said_of_their_component() {
    check(
        Said {
            databases: &["app", "log"],
            ..MORE_MEMORY
        },
        &[
            "nats memory 512MiB → 1GiB; costs a new container: hosts: 3 files on 3 hosts; k3s: 1 StatefulSet; local: 1 file",
            "pg database log, previously not set; costs a reload: hosts: 6 files on 3 hosts; k3s: 1 ConfigMap, 1 StatefulSet; local: 7 files",
        ],
    );
}

#[test]
fn a_changed_image_is_the_cause_for_its_members() {
    check(
        Said {
            etcd_image: "quay.io/coreos/etcd:v3.5.10",
            ..MORE_MEMORY
        },
        &[
            "nats memory 512MiB → 1GiB; costs a new container: k3s: 1 StatefulSet; local: 1 file",
            "image etcd quay.io/coreos/etcd:v3.5.9 → quay.io/coreos/etcd:v3.5.10: local: 1 file",
            "everything: hosts: 3 files on 3 hosts",
        ],
    );
}

#[test]
fn what_is_said_of_hosts_may_reach_every_file() {
    let fewer_cores = Said {
        cores: 4,
        ..MORE_MEMORY
    };
    let expected =
        "everything: hosts: 3 files on 3 hosts; k3s: 1 StatefulSet; local: 1 file; book: 3 files";
    check(fewer_cores, &[expected]);
}

#[test]
fn only_less_room_is_called_a_danger_to_data() {
    let line = |before: &str, after: &str| {
        said(&[&Change {
            subject: Subject::Component("logs".to_owned()),
            option: "retention".to_owned(),
            before: Some(before.to_owned()),
            after: Some(after.to_owned()),
            origin: None,
            cost: Some(OptionCost::DataDanger),
            instead: None,
        }])
    };
    assert_eq!(line("30d", "60d"), "logs retention 30d → 60d");
    let less = "logs retention 60d → 30d; costs danger to data";
    assert_eq!(line("60d", "30d"), less);
}

#[test]
fn what_is_said_of_several_components_in_the_same_words_is_one_thing() {
    let change = |subject: Subject, before: &str, after: &str| Change {
        subject,
        option: "on".to_owned(),
        before: Some(before.to_owned()),
        after: Some(after.to_owned()),
        origin: None,
        cost: None,
        instead: None,
    };
    let of = |name: &str| Subject::Component(name.to_owned());
    let changes = [
        change(of("nats"), "a, b", "a, b, c"),
        change(of("pg"), "b", "b, d"),
        change(of("etcd"), "a", "a, c"),
        change(Subject::Host("x".to_owned()), "a", "a, c"),
    ];
    let sayings = sayings(&compiled(BEFORE), &changes);
    let lines: Vec<&str> = sayings.iter().map(|saying| saying.line.as_str()).collect();
    let alike = "nats, etcd on: c added";
    assert_eq!(lines, [alike, "pg on: d added", "host x on: c added"]);
    let names = ["etcd", "nats"].map(str::to_owned);
    assert_eq!(sayings[0].about, Some(BTreeSet::from(names)));
    assert_eq!(sayings[2].about, None);
}

#[test]
fn a_target_that_is_gone_is_no_part_of_the_book() {
    let mut compiled = compiled(BEFORE);
    compiled.plans.remove("k3s");
    let files = ["README.md", "k3s/groups/nats.yaml"].map(|path| Owned {
        path,
        owners: BTreeSet::new(),
        objects: None,
    });
    let files: Vec<&Owned<'_>> = files.iter().collect();
    assert_eq!(counted(&compiled, &files), "k3s: 1 file; book: 1 file");
}

#[test]
fn what_stays_is_said_with_and_without_a_cost() {
    let line = |cost| {
        said(&[&Change {
            subject: Subject::Component("pg".to_owned()),
            option: "user".to_owned(),
            before: Some("anna".to_owned()),
            after: None,
            origin: None,
            cost,
            instead: Some("she stays".to_owned()),
        }])
    };
    assert_eq!(line(None), "pg user anna, no longer set; she stays");
    assert_eq!(
        line(Some(OptionCost::Reload)),
        "pg user anna, no longer set; costs a reload: she stays"
    );
}
