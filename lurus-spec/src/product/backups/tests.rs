//! Tests of backups.

mod custom_store;

use std::collections::BTreeSet;

use serde_json::{Value as Json, json};

use crate::check::check;
use crate::component::Cluster;
use crate::fixture::{
    APP, DATA, NODES, codes, file, on_single_host, plan, services_text, with_images,
    with_pods_target,
};
use crate::literal::{EnvName, Name};
use crate::model::{Described as _, ImageRef, Recovery};
use crate::plan::{Cost, Flow, Kind, MemberAction, RotationStep, checked};
use crate::product::backups::configuration::{Configuration, S3, Server, Stanza};
use crate::product::backups::{Backups, Bucket};
use crate::product::etcd::Etcd;
use crate::product::haproxy::HaProxy;
use crate::product::postgres::{Citus, Patroni, Streaming};
use crate::product::redis::{Eviction, Redis};
use crate::settings::Record;
use crate::targets::TARGETS;
use crate::template::check_against;

use custom_store::Shelf;

pub(super) const PGBACKREST_IMAGE: &str = "ghcr.io/lurus/patroni:4.1.6-pg16-backrest2.60.1";

/// A cluster without components, with this image of Patroni.
fn empty_cluster(patroni: &'static str) -> Cluster {
    let images = with_images(&[
        ("app", "example/app:1.0.0"),
        (
            "citus",
            "ghcr.io/lurus/citus:4.1.6-citus12.1-backrest2.60.1",
        ),
        ("citus-base", "citusdata/citus:12.1"),
        ("etcd", "quay.io/coreos/etcd:v3.5.37"),
        ("haproxy", "haproxy:3.2.31-alpine"),
        ("nats", "nats:2.15.4-alpine"),
        ("patroni", patroni),
        ("postgres", "postgres:16.16-bookworm"),
        ("redis", "redis:7.2.17-alpine"),
    ]);
    on_single_host(Cluster::new("test", images).network(DATA))
        .trusts(APP)
        .trusts(DATA)
}

fn backups() -> Backups {
    Backups::new("backups")
        .on([NODES[2]])
        .passphrase_stored("the safe of the operations team")
}

/// PostgreSQL and a shelf, both of which are backed up by what a test makes of the backups.
pub(super) fn full_cluster(
    patroni: &'static str,
    change: impl FnOnce(Backups) -> Backups,
) -> Cluster {
    let mut cluster = empty_cluster(patroni);
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("orders"));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    let shelf = cluster.add(Shelf::new("shelf").on([NODES[0]]));
    cluster.add(change(backups().of(&pg).of(&shelf)));
    cluster
}

#[test]
fn the_template_reads_what_it_is_given() {
    let configuration = Configuration {
        s3: Some(S3::default()),
        stanzas: vec![Stanza {
            members: vec![Server::default()],
            ..Stanza::default()
        }],
        ..Configuration::default()
    };
    let template = include_str!("files/repository.conf.hbs");
    let errors = check_against(template, &configuration);
    assert!(errors.is_empty(), "{errors:?}");
}

#[test]
fn sound_backups_have_no_findings() {
    let found = codes(&full_cluster(PGBACKREST_IMAGE, |backups| backups));
    assert!(found.is_empty(), "{found:?}");
    let bucket = || Bucket::new("https://s3.example.com", "lurus-backups").region("eu-1");
    let found = codes(&full_cluster(PGBACKREST_IMAGE, |backups| {
        backups.s3(bucket())
    }));
    assert!(found.is_empty(), "{found:?}");
}

#[test]
fn what_cannot_be_copied_is_refused() {
    let missing = Shelf::new("elsewhere").reference();
    let found = codes(&full_cluster(PGBACKREST_IMAGE, |backups| {
        backups.of(&missing)
    }));
    assert_eq!(found, ["error L1301"]);
    // Its members write their own data, which is nothing to copy.
    let itself = backups().reference();
    let found = codes(&full_cluster(PGBACKREST_IMAGE, |backups| {
        backups.of(&itself)
    }));
    assert_eq!(found, ["error L1301"]);
    let shelf = Shelf::new("shelf").reference();
    let found = codes(&full_cluster(PGBACKREST_IMAGE, |backups| {
        backups.of(&shelf)
    }));
    assert_eq!(found, ["error L1301"]);
}

#[test]
fn figures_that_cannot_hold_are_refused() {
    type Change = fn(Backups) -> Backups;
    let cases: [(&str, Change); 20] = [
        ("error L1302", |backups| backups.on(NODES)),
        ("error L1304", |backups| backups.disk("18GiB")),
        // The log since the oldest full backup does not fit.
        ("warning L1304", |backups| backups.disk("19GiB")),
        ("warning L1304", |backups| backups.disk("25GiB")),
        ("", |backups| backups.disk("26GiB")),
        ("warning L1304", |backups| backups.full("60d")),
        ("error L1304, warning L1309", |backups| {
            backups.data("100GiB")
        }),
        ("error L1304", |backups| {
            let bucket = Bucket::new("https://s3.example.com", "lurus-backups");
            backups.s3(bucket).disk("1GiB")
        }),
        ("error L1305", |backups| backups.archives("9s")),
        ("error L1305", |backups| backups.archives("10500ms")),
        ("", |backups| backups.archives("10s")),
        ("warning L1307", |backups| backups.keep("0d")),
        ("warning L1307", |backups| backups.keep("23h")),
        ("", |backups| backups.keep("1d")),
        ("warning L1307", |backups| {
            backups.schedule("0 3 1 1 *").changes("1MiB")
        }),
        ("", |backups| backups.schedule("sunday 03:00").keep("7d")),
        ("warning L1308", |backups| backups.schedule("every 1m")),
        ("", |backups| backups.schedule("every 2m")),
        ("warning L1308", |backups| backups.restore_tests("every 1m")),
        // Nothing is divided by it.
        ("error L1304", |backups| backups.full("0s").keep("365d")),
    ];
    for (expected, change) in cases {
        let found = codes(&full_cluster(PGBACKREST_IMAGE, change)).join(", ");
        assert_eq!(found, expected);
    }
    let mut cluster = empty_cluster(PGBACKREST_IMAGE);
    let shelf = cluster.add(Shelf::new("shelf").on([NODES[0]]));
    cluster.add(Backups::new("backups").on([NODES[0]]).of(&shelf));
    assert_eq!(codes(&cluster), ["error L1303"]);
    let mut cluster = empty_cluster(PGBACKREST_IMAGE);
    cluster.add(backups());
    assert_eq!(codes(&cluster), ["error L1301"]);
}

#[test]
fn the_image_says_that_it_has_the_program() {
    for tag in [
        "4.1.6-pg16",
        "4.1.6-pg16-backrest2.59.0",
        "4.1.6-pg16-backrest",
    ] {
        let image = format!("ghcr.io/lurus/patroni:{tag}");
        let found = codes(&full_cluster(image.leak(), |backups| backups));
        assert_eq!(found, ["error L1306"], "{tag}");
    }
    let half = "ghcr.io/lurus/patroni:4.1.6-pg16-backrest2.50";
    let report = check(&full_cluster(half, |backups| backups)).unwrap_err();
    let mut labels = report.iter().flat_map(|finding| &finding.labels);
    assert!(labels.any(|label| label.text.contains("write three numbers, as in `2.60.1`")));
}

/// Their image is built on that of PostgreSQL, also where only other stores are copied.
#[test]
fn backups_need_a_base_for_their_image() {
    for (postgres, expected) in [
        (
            None,
            Some("the base image of `backups` is not in the inventory"),
        ),
        (
            Some("postgres:14.19-bookworm"),
            Some("`backups` needs PostgreSQL 15 to 18, not postgres:14.19-bookworm"),
        ),
        (Some("postgres:16.16-bookworm"), None),
    ] {
        let mut images = vec![("app", "example/app:1.0.0"), ("patroni", PGBACKREST_IMAGE)];
        images.extend(postgres.map(|image| ("postgres", image)));
        let mut cluster = empty_cluster(PGBACKREST_IMAGE);
        cluster.inventory = with_images(&images);
        let shelf = cluster.add(Shelf::new("shelf").on([NODES[0]]));
        cluster.add(backups().of(&shelf));
        let report = check(&cluster).err();
        let findings = report.iter().flatten();
        let titles: Vec<&str> = findings.map(|finding| finding.title.as_str()).collect();
        assert_eq!(titles, Vec::from_iter(expected));
    }
}

/// Another release of a store is another image for its backups, also on hosts that have one, and the members of PostgreSQL keep theirs.
#[test]
fn backups_have_an_image_of_their_own() {
    let with = |redis| {
        let cache = Redis::new("redis").on([NODES[0]]);
        let stream = crate::product::nats::Stream::new("S").subject("s.>");
        let nats = crate::product::nats::Nats::new("nats")
            .on(NODES)
            .stream(stream);
        let mut cluster = full_cluster(PGBACKREST_IMAGE, |backups| {
            backups.of(&cache.reference()).of(&nats.reference())
        });
        cluster.add(cache);
        cluster.add(nats);
        cluster.inventory = with_images(&[
            ("app", "example/app:1.0.0"),
            ("etcd", "quay.io/coreos/etcd:v3.5.37"),
            ("haproxy", "haproxy:3.2.31-alpine"),
            ("nats", "nats:2.15.4-alpine"),
            ("patroni", PGBACKREST_IMAGE),
            ("postgres", "postgres:16.16-bookworm"),
            ("redis", redis),
        ]);
        let image = |name: &str| {
            let plan = plan(&cluster, "hosts");
            let workload = plan.workload(&checked(name)).expect(name);
            let build = workload.build.as_ref().expect("no registry has it");
            (workload.image.to_string(), build.dockerfile.clone())
        };
        assert_eq!(image("backups"), image("backups-shelf-try"));
        (image("pg"), image("backups"))
    };
    let (members, (image, dockerfile)) = with("redis:7.2.17-alpine");
    let own = "ghcr.io/lurus/patroni-backups:16.16-nats2.15.4-redis7.2.17-";
    assert!(image.starts_with(own), "{image}");
    for part in [
        "'pgbackrest=2.60.1-*'",
        "COPY --from=redis:7.2.17-bookworm /usr/local/bin/redis-server ",
        "COPY --from=redis:7.2.17-bookworm /usr/local/bin/redis-cli ",
        "COPY --from=nats:2.15.4 /nats-server ",
    ] {
        assert!(dockerfile.contains(part), "{part}: {dockerfile}");
    }
    let (same, (other, _)) = with("redis:7.2.18-alpine");
    assert_eq!(members, same);
    assert!(other.contains("-redis7.2.18-"), "{other}");
}

/// A restore test opens the members' data, so it needs their release of TimescaleDB.
#[test]
fn members_and_backups_install_the_pinned_extension_release() {
    let patroni = "ghcr.io/lurus/patroni:4.1.6-pg16-backrest2.60.1-cron-timescaledb2.19.3";
    let plan = plan(&full_cluster(patroni, |backups| backups), "hosts");
    for name in ["pg", "backups"] {
        let workload = plan.workload(&checked(name)).expect(name);
        let dockerfile = &workload.build.as_ref().expect("a Dockerfile").dockerfile;
        for package in [
            " 'postgresql-16-timescaledb=2.19.3[+-]*[0-9]' ",
            " postgresql-16-cron ",
        ] {
            assert!(dockerfile.contains(package), "{dockerfile}");
        }
    }
}

/// Since 8.4, Redis has no image for bookworm.
#[test]
fn the_tools_of_redis_come_from_an_image_that_exists_and_run_on_the_base() {
    let with = |postgres, is_backed_up: bool| {
        let mut cluster = empty_cluster(PGBACKREST_IMAGE);
        cluster.inventory = with_images(&[
            ("nats", "nats:2.15.4-alpine"),
            ("nats-exporter", "natsio/prometheus-nats-exporter:0.20.3"),
            ("patroni", PGBACKREST_IMAGE),
            ("postgres", postgres),
            ("redis", "redis:8.4.0-alpine"),
            ("redis-exporter", "oliver006/redis_exporter:v1.97.0-alpine"),
        ]);
        let redis = cluster.add(Redis::new("redis").on([NODES[0]]));
        let stream = crate::product::nats::Stream::new("S").subject("s.>");
        let nats = cluster.add(
            crate::product::nats::Nats::new("nats")
                .on(NODES)
                .stream(stream),
        );
        cluster.add(match is_backed_up {
            true => backups().of(&redis),
            false => backups().of(&nats),
        });
        cluster
    };
    let dockerfile = |cluster| {
        let plan = plan(&cluster, "hosts");
        let workload = plan.workload(&checked("backups")).expect("a repository");
        workload.build.clone().expect("a Dockerfile").dockerfile
    };
    let newer = dockerfile(with("postgres:16.16-trixie", true));
    assert!(newer.contains("COPY --from=redis:8.4.0-trixie "), "{newer}");
    let unneeded = dockerfile(with("postgres:16.16-bookworm", false));
    assert!(!unneeded.contains("redis:"), "{unneeded}");
    let found = codes(&with("postgres:16.16-bookworm", true));
    assert!(found.contains(&"error L1306".to_owned()), "{found:?}");
}

#[test]
fn only_a_store_with_backups_adds_its_tools() {
    let with = |choose: &dyn Fn(&str) -> bool| {
        let mut cluster = empty_cluster(PGBACKREST_IMAGE);
        cluster.inventory = with_images(&[
            ("nats", "nats:2.15.4-alpine"),
            ("patroni", PGBACKREST_IMAGE),
            ("postgres", "postgres:16.16-trixie"),
            ("redis", "redis:7.2.17-alpine"),
            ("redis-exporter", "oliver006/redis_exporter:v1.97.0-alpine"),
            ("valkey", "valkey/valkey:8.1.9-alpine"),
        ]);
        let mut backups = backups();
        for (name, host) in ["redis", "valkey"].into_iter().zip(NODES) {
            let store = cluster.add(Redis::new(name).on([host]).image(ImageRef::new(name)));
            if choose(name) {
                backups = backups.of(&store);
            }
        }
        cluster.add(backups);
        cluster
    };
    let plan = plan(&with(&|name| name == "valkey"), "hosts");
    let workload = plan.workload(&checked("backups")).expect("a repository");
    let mut bases = workload
        .required_build()
        .expect("a Dockerfile")
        .base_images();
    bases.dedup();
    let bases = Vec::from_iter(bases.iter().map(ToString::to_string));
    assert_eq!(
        bases,
        ["postgres:16.16-trixie", "valkey/valkey:8.1.9-trixie"]
    );
    assert!(codes(&with(&|_| true)).contains(&"warning L1306".into()));
}

/// Programs of another release may not read the copies, and without any there are no copies.
#[test]
fn the_programs_of_a_store_are_of_the_release_that_it_runs() {
    let with = |cache| {
        let mut cluster = empty_cluster(PGBACKREST_IMAGE);
        cluster.inventory = with_images(&[
            ("cache", cache),
            ("patroni", PGBACKREST_IMAGE),
            ("postgres", "postgres:16.16-bookworm"),
            ("redis", "redis:7.2.17-alpine"),
            ("redis-exporter", "oliver006/redis_exporter:v1.97.0-alpine"),
        ]);
        let redis = Redis::new("redis")
            .on([NODES[0]])
            .image(ImageRef::new("cache"));
        let redis = cluster.add(redis);
        cluster.add(backups().of(&redis));
        cluster
    };
    let newer = with("redis:8.0.3-alpine");
    let plan = plan(&newer, "hosts");
    let workload = plan.workload(&checked("backups-redis")).expect("a task");
    let dockerfile = &workload.build.as_ref().expect("a recipe").dockerfile;
    let program = "COPY --from=redis:8.0.3-bookworm /usr/local/bin/redis-cli ";
    assert!(dockerfile.contains(program), "{dockerfile}");
    let image = workload.image.to_string();
    assert!(image.contains("-redis8.0.3-"), "{image}");

    let unknown = codes(&with("redis:alpine"));
    assert!(unknown.contains(&"error L1306".into()), "{unknown:?}");
}

#[test]
fn members_and_the_repository_connect_and_do_not_wait_for_each_other() {
    let cluster = full_cluster(PGBACKREST_IMAGE, |backups| backups);
    let plan = plan(&cluster, "hosts");
    for (from, to, port) in [
        ("pg", "backups", "archive"),
        ("backups", "pg", "archive"),
        ("backups-pg", "pg", "archive"),
        ("backups-shelf", "shelf", "http"),
        ("backups-shelf-try", "shelf", "http"),
    ] {
        let flow = Flow::new(&checked(from), &checked(to), &port.into());
        assert!(plan.flows.contains(&flow), "{flow:?}");
    }
    for step in &plan.order {
        let after: Vec<&str> = step.after.iter().map(|name| name.as_str()).collect();
        assert!(!after.contains(&"backups"), "{step:?}");
        assert!(step.component.as_str() != "backups" || after.is_empty());
    }
}

#[test]
fn members_send_their_log() {
    let cluster = full_cluster(PGBACKREST_IMAGE, |backups| backups.archives("90s"));
    let patroni = file(&cluster, "hosts/node-1/config/pg-1/patroni/patroni.yml");
    for line in [
        "archive_mode: \"on\"",
        "archive_timeout: \"90s\"",
        "archive_command: \"PGBACKREST_STANZA=pg sh /etc/pgbackrest/push.sh %p\"",
        "restore_command: \". /etc/patroni/member.sh && fetch_wal pg %f %p || exit 1\"",
    ] {
        assert!(patroni.contains(line), "{line}: {patroni}");
    }
    let archive = file(
        &cluster,
        "hosts/node-1/config/pg-1/pgbackrest/pgbackrest.conf",
    );
    for line in [
        "repo1-host=10.0.1.13",
        "repo1-host-port=8433",
        "tls-server-address=10.0.1.11",
        "tls-server-port=8432",
        "archive-push-queue-max=5GiB",
        "[pg]",
        "pg1-port=5432",
    ] {
        assert!(archive.lines().any(|found| found == line), "{line}");
    }
    let file = services_text(&cluster, "node-1");
    assert!(file.contains("/etc/pgbackrest/start.sh"), "{file}");
}

#[test]
fn other_clusters_notice_nothing() {
    let mut cluster = empty_cluster(PGBACKREST_IMAGE);
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("orders"));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    let patroni = file(&cluster, "hosts/node-1/config/pg-1/patroni/patroni.yml");
    assert!(!patroni.contains("archive"), "{patroni}");
    let file = services_text(&cluster, "node-1");
    assert!(!file.contains("pgbackrest"), "{file}");
}

#[test]
fn the_repository_knows_what_it_keeps() {
    let cluster = full_cluster(PGBACKREST_IMAGE, |backups| backups);
    let site = file(
        &cluster,
        "hosts/node-3/config/backups-1/backups/backups.json",
    );
    let site: Json = serde_json::from_str(&site).expect("it is JSON");
    assert_eq!(
        site,
        json!({
            "cluster": "test",
            "target": "hosts",
            "keep_seconds": 1_209_600,
            "bind": "10.0.1.13",
            "archive_port": 8433,
            "metrics_port": 9854,
            "s3": null,
            "s3_uri_style": null,
            "stores": {
                "pg": { "archives": ["pg"], "full_seconds": 604_800 },
                "shelf": { "program": "shelf-books.sh" },
            },
        })
    );
    let plan = plan(&cluster, "hosts");
    for (task, runs) in [
        ("backups-pg", "every 6h"),
        ("backups-pg-try", "sunday 05:00"),
    ] {
        let workload = plan.workload(&checked(task)).expect(task);
        let Kind::Scheduled(found) = &workload.kind else {
            panic!("{task} has no schedule");
        };
        assert_eq!(found.schedule.to_string(), runs);
        assert_eq!(workload.shared_volumes.len(), 1);
    }
}

#[test]
fn a_bucket_takes_the_place_of_the_disk() {
    let bucket = Bucket::new("https://s3.example.com:9000", "lurus-backups").region("eu-1");
    let cluster = full_cluster(PGBACKREST_IMAGE, |backups| backups.s3(bucket));
    let path = "hosts/node-3/config/backups-1/backups/pgbackrest.conf";
    let archive = file(&cluster, path);
    for line in [
        "repo1-type=s3",
        "repo1-path=/test/pgbackrest",
        "repo1-s3-endpoint=s3.example.com:9000",
        "repo1-s3-bucket=lurus-backups",
        "repo1-s3-region=eu-1",
    ] {
        assert!(archive.lines().any(|found| found == line), "{line}");
    }
    let plan = plan(&cluster, "hosts");
    let destinations = plan.egress.iter().map(|egress| egress.to.to_string());
    assert_eq!(destinations.collect::<Vec<_>>(), ["s3.example.com:9000"; 5]);
    for (store, name) in [
        ("s3.example.com", "lurus-backups"),
        ("https://s3.example.com/backups", "lurus-backups"),
        ("https://10.0.0.0/8", "lurus-backups"),
        ("https://s3.example.com:0", "lurus-backups"),
        ("https://s3.example.com", "Lurus"),
        ("https://s3.example.com", "a/b"),
        ("https://s3.example.com", "10.0.1.50"),
        ("https://x-y.s3.eu-central-1.amazonaws.com", "x-y"),
    ] {
        assert_eq!(Bucket::new(store, name).refused.len(), 1, "{store} {name}");
    }
    for (store, region) in [
        ("https://s3.eu-central-1.amazonaws.com", "eu-central-1"),
        ("https://s3.cn-north-1.amazonaws.com.cn", "cn-north-1"),
        ("https://s3.dualstack.eu-west-1.amazonaws.com", "eu-west-1"),
        ("https://s3.amazonaws.com", "us-east-1"),
        ("https://s3.example.com", "us-east-1"),
        // A store may have the name of a bucket.
        ("https://lurus-backups.example.com", "us-east-1"),
    ] {
        let bucket = Bucket::new(store, "lurus-backups");
        assert!(bucket.refused.is_empty(), "{store}");
        assert_eq!(bucket.region.as_str(), region, "{store}");
    }
}

/// A laptop's backups would become the newest ones of production.
#[test]
fn local_knows_neither_the_bucket_nor_its_key() {
    let with = |bucket| {
        crate::compile(&full_cluster(PGBACKREST_IMAGE, |backups| {
            backups.s3(bucket)
        }))
        .unwrap()
    };
    let bucket = Bucket::new("https://s3.example.com", "lurus-backups");
    let uses_bucket = |compiled: &crate::Compiled, target: &str| {
        let plan = &compiled.plans[target];
        let names = |word: &str| {
            let mut files = compiled.tree.iter();
            files.any(|(path, file)| {
                path.as_str().starts_with(&format!("test/{target}/")) && file.text.contains(word)
            })
        };
        let mut secrets = plan.secrets.iter();
        let mut rotated = plan.rotations.keys();
        let repository = plan.workload(&checked("backups")).expect("it runs");
        [
            names("s3.example.com"),
            names("BACKUPS_S3_KEY"),
            secrets.any(|secret| secret.name.as_str().contains("s3-key")),
            rotated.any(|secret| secret.as_str().contains("s3-key")),
            !plan.egress.is_empty(),
            // Otherwise `gen` would refuse to take the bucket from the files of release 0.2.0.
            repository.key_costs.iter().any(|cost| cost.key == "s3"),
        ]
    };
    let compiled = with(bucket.clone());
    assert_eq!(uses_bucket(&compiled, "hosts"), [true; 6]);
    assert_eq!(uses_bucket(&compiled, "local"), [false; 6]);
    // The recovery test depends on this.
    let compiled = with(bucket.disposable());
    assert_eq!(uses_bucket(&compiled, "local")[..5], [true; 5]);
}

#[test]
fn a_virtual_hosted_bucket_is_a_part_of_the_host_name() {
    let store = "https://oss.example.com";
    let bucket = Bucket::new(store, "lurus-backups").virtual_hosted();
    let cluster = full_cluster(PGBACKREST_IMAGE, |backups| backups.s3(bucket));
    let folder = "hosts/node-3/config/backups-1/backups";
    let archive = file(&cluster, &format!("{folder}/pgbackrest.conf"));
    assert!(archive.contains("\nrepo1-s3-uri-style=host\n"), "{archive}");
    let site = file(&cluster, &format!("{folder}/backups.json"));
    let site: Json = serde_json::from_str(&site).expect("it is JSON");
    assert_eq!(site["s3_uri_style"], "host");
    let plan = plan(&cluster, "hosts");
    let destinations = plan.egress.iter().map(|egress| egress.to.to_string());
    let expected = ["lurus-backups.oss.example.com:443"; 5];
    assert_eq!(destinations.collect::<Vec<_>>(), expected);
    for (store, name) in [
        ("https://10.0.1.50:9000", "lurus-backups"),
        ("https://lurus-backups.oss.example.com", "lurus-backups"),
        (store, "lurus.backups"),
    ] {
        let bucket = Bucket::new(store, name).virtual_hosted();
        assert_eq!(bucket.refused.len(), 1, "{store} {name}");
    }
}

#[test]
fn renamed_options_are_no_change() {
    let record = |schedule: &str| {
        Record::of(&full_cluster(PGBACKREST_IMAGE, |backups| {
            let backups = backups.schedule(schedule).restore_tests("monday 04:00");
            backups.passphrase_stored("a safe")
        }))
    };
    let text = record("every 3h").to_string();
    for line in [
        "component backups copies = \"every 3h\"",
        "component backups tries = \"monday 04:00\"",
        "component backups pass_kept = \"a safe\"",
    ] {
        assert!(text.lines().any(|found| found == line), "{line}: {text}");
    }
    let changed = |schedule: &str| {
        let changes = Record::parse(&text).changes(&record(schedule)).into_iter();
        changes.map(|change| change.option).collect::<Vec<_>>()
    };
    assert!(changed("every 3h").is_empty());
    assert_eq!(changed("every 4h"), ["schedule"]);
}

#[test]
fn another_place_or_pass_endangers_what_is_kept() {
    let plan = plan(&full_cluster(PGBACKREST_IMAGE, |backups| backups), "hosts");
    let repository = plan.workload(&checked("backups")).expect("it runs");
    let is_danger = |cost: &Cost| matches!(cost, Cost::DataDanger(_));
    let pass = checked::<EnvName>("PGBACKREST_REPO1_CIPHER_PASS");
    assert!(is_danger(&repository.env_costs[&pass]));
    let mut keys = repository.key_costs.iter();
    assert!(keys.any(|key| key.key == "s3" && is_danger(&key.cost)));
}

#[test]
fn every_secret_says_what_another_value_costs() {
    let secrets = |cluster: &Cluster| {
        let plan = plan(cluster, "hosts");
        let rotations = plan.rotations.into_iter();
        let own = rotations.filter(|(secret, _)| secret.as_str().starts_with("backups-"));
        own.map(|(secret, rotation)| (secret.to_string(), rotation.steps))
            .collect::<Vec<_>>()
    };
    let on_disk = secrets(&full_cluster(PGBACKREST_IMAGE, |backups| backups));
    let [(link, _), (pass, turns)] = &on_disk[..] else {
        panic!("{on_disk:?}");
    };
    assert_eq!((&**link, &**pass), ("backups-link", "backups-pass"));
    // The backups open with the new pass before the repository has it.
    let Some(RotationStep::Exec { command, .. }) = turns.first() else {
        panic!("{turns:?}");
    };
    assert_eq!(command.last().map(String::as_str), Some("renew"));
    let bucket = Bucket::new("https://s3.example.com", "lurus-backups");
    let in_bucket = secrets(&full_cluster(PGBACKREST_IMAGE, |backups| {
        backups.s3(bucket)
    }));
    assert_eq!(in_bucket.len(), 4);
}

/// Only an operator can make a platform forget the elections that it remembers.
#[test]
fn an_earlier_moment_ends_the_last_election() {
    let cluster = with_pods_target(full_cluster(PGBACKREST_IMAGE, |backups| backups));
    for target in TARGETS {
        let plan = plan(&cluster, target.name());
        let procedures = plan.operations[&checked::<Name>("backups")].iter();
        let steps = procedures.flat_map(|procedure| &procedure.steps);
        let mut actions = steps.flat_map(|step| &step.actions);
        let remembers = target.elections(plan.identity()).is_some();
        let forgets = actions.any(|(_, action)| *action == MemberAction::ClearElectionState);
        assert_eq!(forgets, remembers, "{}", target.name());
    }
}

#[test]
fn every_scheme_of_postgresql_has_an_archive() {
    let mut cluster = empty_cluster(PGBACKREST_IMAGE);
    let pg = cluster.add(Streaming::new("pg").on(NODES).database("orders"));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    cluster.add(backups().of(&pg));
    let found = codes(&cluster);
    assert!(found.is_empty(), "{found:?}");
    let folder = "hosts/node-1/config/pg-1/postgresql";
    let server = file(&cluster, &format!("{folder}/postgresql.conf"));
    assert!(
        server.ends_with("\narchive_mode = on\ninclude 'archive.conf'\n"),
        "{server}"
    );
    let archive = file(&cluster, &format!("{folder}/archive.conf"));
    assert!(archive.contains("archive_timeout = '60s'\n"), "{archive}");
    let fetch = "restore_command = '. /etc/postgresql/member.sh && fetch_wal ";
    assert!(archive.contains(fetch), "{archive}");
    let member = file(&cluster, &format!("{folder}/member.sh"));
    assert!(member.contains("\nfetch_wal() {\n"), "{member}");

    let mut cluster = empty_cluster(PGBACKREST_IMAGE);
    cluster.accept(
        "L0804",
        "no release of the image of Citus is without faults",
    );
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Citus::new("pg").on(NODES).etcd(&etcd).database("orders"));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    cluster.add(backups().of(&pg).disk("20GiB").changes("512MiB"));
    let found = codes(&cluster);
    assert!(found.is_empty(), "{found:?}");
    let archive = file(
        &cluster,
        "hosts/node-3/config/backups-1/backups/pgbackrest.conf",
    );
    for line in [
        "[pg]",
        "[pg-worker-1]",
        "[pg-worker-2]",
        "pg1-host-port=8442",
    ] {
        assert!(archive.lines().any(|found| found == line), "{line}");
    }
}

#[test]
fn the_claim_is_held_by_what_is_promised() {
    let claims = |losing: &str| {
        let claim = Recovery::to(&backups().reference());
        codes(
            &full_cluster(PGBACKREST_IMAGE, |backups| backups)
                .recovers(claim.losing(losing).within("1h")),
        )
    };
    // A run every six hours, which may take two.
    assert!(claims("8h").is_empty());
    assert!(!claims("7h").is_empty());
}

#[test]
fn a_claim_about_keys_that_are_evicted_is_reported() {
    let is_reported = |policy, is_claimed: bool| {
        let mut cluster = empty_cluster(PGBACKREST_IMAGE);
        let cache = cluster.add(Redis::new("cache").on([NODES[0]]).policy(policy));
        let backups = cluster.add(backups().of(&cache));
        if is_claimed {
            cluster = cluster.recovers(Recovery::to(&backups).losing("1d").within("1d"));
        }
        codes(&cluster).contains(&"warning L0512".to_owned())
    };
    assert!(is_reported(Eviction::AllKeysLru, true));
    assert!(!is_reported(Eviction::AllKeysLru, false));
    assert!(!is_reported(Eviction::VolatileLru, true));
}

/// Some servers hold all of their data in memory, and the task that copies it has no room for that.
#[test]
fn a_copy_comes_back_with_as_much_memory_as_in_its_drill() {
    let plan = plan(&full_cluster(PGBACKREST_IMAGE, |backups| backups), "hosts");
    let procedures = plan.operations[&checked::<Name>("backups")].iter();
    let actions = procedures.flat_map(|procedure| &procedure.steps);
    let actions = actions.flat_map(|step| &step.actions);
    let restores = actions.filter(
        |(_, action)| matches!(action, MemberAction::RunOneOff(words) if words.contains(&"restore".into())),
    );
    let by: BTreeSet<&str> = restores.map(|(member, _)| member.as_str()).collect();
    assert_eq!(by, BTreeSet::from(["backups-shelf-try"]));
    let memory = |name: &str| plan.workload(&checked(name)).expect(name).resources.memory;
    assert!(memory("backups-shelf-try") > memory("backups-shelf"));
}

#[test]
fn clients_of_postgresql_wait_for_no_other_store() {
    let plan = plan(&full_cluster(PGBACKREST_IMAGE, |backups| backups), "hosts");
    let procedures = plan.operations[&checked::<Name>("backups")].iter();
    let site = procedures.filter(|procedure| procedure.id == "site-lost");
    let actions = site.flat_map(|procedure| &procedure.steps);
    let actions: Vec<&(Name, MemberAction)> = actions.flat_map(|step| &step.actions).collect();
    let of = |wanted: &str| {
        actions
            .iter()
            .position(|(member, _)| member.as_str() == wanted)
    };
    let balancer = of("haproxy-1").expect("a step that starts it");
    assert!(of("pg-1").is_some_and(|pg| pg < balancer));
    assert!(of("shelf-1").is_some_and(|shelf| balancer < shelf));
}

#[test]
fn the_end_to_end_test_finds_its_procedures() {
    let plan = plan(&full_cluster(PGBACKREST_IMAGE, |backups| backups), "local");
    let procedures = &plan.operations[&checked::<Name>("backups")];
    for id in [
        "made",
        "proven",
        "table-dropped-pg",
        "database-wrong-pg",
        "site-lost",
    ] {
        let found = procedures.iter().find(|procedure| procedure.id == id);
        assert!(
            found.is_some_and(|rotation| !rotation.steps.is_empty()),
            "{id}"
        );
    }
}
