//! Holds the generated compose files against what the public images contain, as `images/public.tsv` lists it. The stand-ins that the
//! cluster tests run are more forgiving. `programs.rs` checks the programs of the same table.

mod new_volume;
pub(crate) mod table;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use lurus_spec::Compiled;
use lurus_spec::literal::Image;
use lurus_spec::model::{Host, ImagePin};
use lurus_spec::prelude::*;
use lurus_spec::size;
use serde_json::Value;

use self::table::{Row, row};
use crate::compiled::{SAMPLE, compiled};
use crate::compiler::programs::is_application;
use crate::rules::site::{DATA, NODES, data, hosts, images};

/// The test site with large disks, and with these pins in place of the usual ones.
pub(crate) fn inventory(pins: &[(&str, &str)]) -> Inventory {
    let images = images().into_iter().map(|pin| {
        match pins.iter().find(|(name, _)| *name == pin.name.as_str()) {
            Some((_, image)) => ImagePin::new(pin.name, image.parse().expect("an image")),
            None => pin,
        }
    });
    let hosts = hosts().into_iter().map(|host| Host {
        disk: size!("1TiB"),
        memory: size!("64GiB"),
        ..host
    });
    Inventory::new(vec![data()], hosts.collect(), images.collect())
}

/// Clusters with every store, on one major version of PostgreSQL.
fn stores(major: u32, encryption: Encryption) -> Vec<Cluster> {
    let patroni = format!("ghcr.io/lurus/patroni:4.1.6-pg{major}-backrest2.60.1");
    let postgres = format!("postgres:{major}.1-bookworm");
    let new = || {
        let inventory = inventory(&[("patroni", &patroni), ("postgres", &postgres)]);
        let cluster = Cluster::new("test", inventory).network(DATA).trusts(DATA);
        cluster.encryption(encryption)
    };
    let mut elected = new();
    let etcd = elected.add(Etcd::new("etcd").on(NODES));
    let pg = elected.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("orders"));
    elected.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    elected.add(PgBouncer::new("pool").on(NODES).postgres(&pg));
    let redis = elected.add(RedisCluster::new("redis").on(NODES));
    elected.add(Nats::new("nats").on(NODES));
    let logs = elected.add(ClickHouse::new("logs").on([NODES[0]]));
    let backups = Backups::new("backups").on([NODES[2]]).disk("30GiB");
    elected.add(
        backups
            .passphrase_stored("a safe")
            .of(&pg)
            .of(&redis)
            .of(&logs),
    );

    let mut manual = new();
    let pg = manual.add(Streaming::new("pg").on(NODES).database("orders"));
    manual.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    manual.add(Redis::new("cache").on(NODES));

    let mut sharded = new();
    let etcd = sharded.add(Etcd::new("etcd").on(NODES));
    sharded.accept("L0804", "no release of its image is without faults");
    let pg = sharded.add(Citus::new("pg").on(NODES).etcd(&etcd).database("orders"));
    sharded.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    vec![elected, manual, sharded]
}

/// A service of a generated compose file.
struct Container {
    /// Its name and its image, for messages.
    name: String,
    service: Value,
    /// Its public image, with what its Dockerfile changes.
    image: Row,
}

impl Container {
    fn texts(&self, key: &str) -> impl Iterator<Item = &str> {
        words(&self.service[key])
    }

    /// The mount points of its named volumes.
    fn volumes(&self) -> impl Iterator<Item = &str> {
        let volumes = self.texts("volumes");
        let named = volumes.filter(|mount| !mount.starts_with(['.', '/']));
        named.filter_map(|mount| mount.split(':').nth(1))
    }

    /// Its user and group. Docker gives a bare UID the group of its account, which no directory here relies on.
    fn user(&self) -> (&str, &str) {
        match self.service["user"].as_str().unwrap_or(self.image.user) {
            "postgres" => ("999", "999"),
            user => user.split_once(':').unwrap_or((user, "")),
        }
    }
}

fn words(list: &Value) -> impl Iterator<Item = &str> {
    let items = list.as_array().into_iter().flatten();
    items.filter_map(Value::as_str)
}

/// The base image of a Dockerfile's last stage, with what that stage adds. What `RUN` writes below a `VOLUME` does not count: the
/// legacy builder discards it.
fn built_image(dockerfile: &str) -> Row {
    let (stages, last) = dockerfile.rsplit_once("\nFROM ").expect("a base image");
    let base = last.lines().next().expect("a base image");
    let mut image = row(&base.parse().expect("an image")).clone();
    let copy = "\nCOPY --from=layout --chown=postgres:postgres /layout/ /var/lib/postgresql/\n";
    if stages.contains("\nRUN mkdir -p /layout/data ") && last.contains(copy) {
        let data = "/var/lib/postgresql/data";
        image.directories.insert(data, "999:999:755");
    }
    if last.contains("\nUSER postgres\n") {
        image.user = "999:999";
    }
    image.has_init &= !last.contains("\nENTRYPOINT ");
    image
}

fn containers(compiled: &Compiled) -> Vec<Container> {
    let mut containers = Vec::new();
    let workloads = compiled.plans.values().flat_map(|plan| &plan.workloads);
    let dockerfiles: BTreeMap<String, &str> = workloads
        .filter_map(|it| Some((it.image.to_string(), it.build.as_ref()?.dockerfile.as_str())))
        .collect();
    for (path, file) in compiled.tree.iter() {
        let Some((_, name)) = path.as_str().rsplit_once('/') else {
            continue;
        };
        if !(name.starts_with("docker-compose") && name.ends_with(".yml")) {
            continue;
        }
        let file: Value = serde_yaml::from_str(&file.text).expect("YAML");
        let services = file["services"].as_object().into_iter().flatten();
        // These never get a container.
        for (name, service) in
            services.filter(|(name, _)| !name.ends_with("_wait") && !name.ends_with("_image"))
        {
            let image = service["image"].as_str().expect("an image");
            let public = match dockerfiles.get(image) {
                Some(dockerfile) => built_image(&format!("\n{dockerfile}")),
                None if is_application(image) => continue,
                None => row(&image.parse().expect("an image")).clone(),
            };
            containers.push(Container {
                name: format!("{name} ({image})"),
                service: service.clone(),
                image: public,
            });
        }
    }
    containers
}

static CONTAINERS: LazyLock<Vec<Container>> = LazyLock::new(|| {
    let own = [(16, Encryption::Required), (18, Encryption::Off)].into_iter();
    let own = own.flat_map(|(major, encryption)| stores(major, encryption));
    let own = own.chain(shop::clusters());
    let own: Vec<Compiled> = own.map(|cluster| compiled(&cluster)).collect();
    SAMPLE.iter().chain(&own).flat_map(containers).collect()
});

/// Fails with everything that `find` says about any container.
#[track_caller]
fn assert_no_problems(find: impl Fn(&Container) -> Vec<String>) {
    assert!(CONTAINERS.len() > 100, "{} containers", CONTAINERS.len());
    let found = CONTAINERS.iter().flat_map(|container| {
        let found = find(container).into_iter();
        found.map(move |what| format!("{}: {what}", container.name))
    });
    let found = Vec::from_iter(found.collect::<BTreeSet<_>>());
    assert!(found.is_empty(), "{}", found.join("\n"));
}

#[test]
fn every_pinned_image_is_in_the_table() {
    for pins in [
        include_str!("../../spec/images.toml"),
        include_str!("../../xtask/lurus/template/spec/images.toml"),
        include_str!("../../lurus-spec/src/fixture/images.toml"),
        include_str!("images/pins.toml"),
    ] {
        let lines = pins.lines().filter(|line| !line.starts_with('#'));
        let pins: BTreeMap<_, _> = lines.filter_map(|line| line.split_once(" = ")).collect();
        assert!(!pins.is_empty());
        for (name, image) in pins {
            let image: Image = image.trim_matches('"').parse().expect("an image");
            // The first two are built from other pins, and the last one only names the release that hosts install.
            if !["patroni", "citus", "k3s"].contains(&name) && !is_application(image.repository()) {
                row(&image);
            }
        }
    }
}

/// Containers have no capabilities, so permissions also bind root.
#[test]
fn every_new_volume_is_writable() {
    assert_no_problems(|container| {
        let (user, group) = container.user();
        let unwritable = container.volumes().filter_map(|path| {
            // Docker creates a missing mount point for root.
            let directories = &container.image.directories;
            let found = directories.get(path).unwrap_or(&"0:0:755");
            let parts: Vec<&str> = found.split(':').collect();
            let mode = u32::from_str_radix(parts[2], 8).expect("a mode");
            let needed = match (parts[0] == user, parts[1] == group) {
                (true, _) => 0o300,
                (false, true) => 0o030,
                (false, false) => 0o003,
            };
            (mode & needed != needed).then(|| format!("user {user} cannot write {path} ({found})"))
        });
        unwritable.collect()
    });
}

#[test]
fn no_container_leaves_an_anonymous_volume() {
    assert_no_problems(|container| {
        let tmpfs = container.texts("tmpfs");
        let tmpfs = tmpfs.filter_map(|mount| mount.split(':').next());
        let mounted: Vec<&str> = container.volumes().chain(tmpfs).collect();
        let declared = container.image.volumes.iter();
        let anonymous = declared.filter(|path| !mounted.contains(path));
        let problems = anonymous.map(|path| format!("nothing is mounted on its VOLUME {path}"));
        problems.collect()
    });
}

/// The kernel refuses to run a file with an effective capability that the container lacks.
#[test]
fn no_program_needs_a_file_capability_that_is_dropped() {
    assert_no_problems(|container| {
        let command = container.texts("entrypoint");
        let mut command = command.chain(container.texts("command"));
        let health = words(&container.service["healthcheck"]["test"]).nth(1);
        let first = command.next();
        let dropped = container
            .image
            .capabilities
            .iter()
            .filter(|(file, needed)| {
                let mut granted = container.texts("cap_add");
                let mut run = first.into_iter().chain(health);
                // Without a command, the image runs its own program.
                (first.is_none() || run.any(|word| word.rsplit('/').next() == Some(**file)))
                    && !granted.any(|granted| granted.eq_ignore_ascii_case(needed))
            });
        let problems = dropped.map(|(file, needed)| format!("{file} needs {needed}"));
        problems.collect()
    });
}

#[test]
fn no_health_check_leaves_zombies() {
    assert_no_problems(|container| {
        let check = Vec::from_iter(words(&container.service["healthcheck"]["test"])).join(" ");
        let has_busybox = ["alpine", "busybox"].contains(&container.image.system);
        let orphans = check.contains("wget") && check.contains("https://");
        let orphans = orphans || check.contains(" timeout ") || check.contains("ssl_client");
        let keeps_init = container.image.has_init && container.service["entrypoint"].is_null();
        let has_init = keeps_init || container.service["init"] == true;
        let leaks = has_busybox && orphans && !has_init;
        Vec::from_iter(leaks.then(|| format!("no init reaps the children of `{check}`")))
    });
}

#[test]
fn the_example_and_the_template_pull_nothing_from_the_placeholder_namespace() {
    let example = include_str!("../../spec/images.toml");
    let template = include_str!("../../xtask/lurus/template/spec/images.toml");
    for line in example.lines().chain(template.lines()) {
        let is_built = line.starts_with("patroni =") || line.starts_with("citus =");
        assert!(is_built || !line.contains("ghcr.io/lurus/"), "{line}");
    }
}

#[test]
fn a_missing_image_is_offered_as_the_template_or_the_example_pins_it() {
    let files = [
        include_str!("../../spec/images.toml"),
        include_str!("../../xtask/lurus/template/spec/images.toml"),
    ];
    let lines = files
        .into_iter()
        .flat_map(str::lines)
        .filter(|line| !line.starts_with('#'));
    let mut pins = BTreeMap::from_iter(lines.filter_map(|line| line.split_once(" = ")));
    pins.retain(|name, image| *name != "new-api" && !image.contains("busybox"));
    assert!(pins.len() > 20);
    for (name, image) in pins {
        use lurus_spec::prelude::{Cluster, HostRef, ImageRef, Inventory, Service};
        let mut cluster = Cluster::new("test", Inventory::default());
        cluster.add(Service::new("a", ImageRef::new(name)).on([HostRef::new("a")]));
        let report = lurus_spec::check::check(&cluster).expect_err("a finding");
        let mut helps = report.iter().filter_map(|finding| finding.help.as_ref());
        let line = format!("`{name} = {image}`");
        assert!(helps.any(|help| help.contains(&line)), "{line}: {report:?}");
    }
}
