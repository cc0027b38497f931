//! Connection files for applications have the same values as the variables of their containers, as other programs read them.

use std::collections::BTreeMap;
use std::process::Command;

use lurus_spec::Compiled;
use lurus_spec::prelude::*;
use serde_json::Value as Json;

use crate::compiled::{compiled, read};
use crate::rules::site::{NODES, empty};

const APP: ImageRef = ImageRef::new("app");

/// Texts with characters that are special for a shell or a reader of env files.
const TEXTS: [&str; 9] = [
    "plain",
    "",
    "two words",
    "it's",
    "a\"b\\c",
    "$HOME ${HOME} $(id) `id`",
    "a#b #c",
    "*?~[x]!",
    "中文",
];

fn apps() -> Compiled {
    let mut cluster = empty().book(Language::English).book(Language::Chinese);
    for name in ["billing", "sync"] {
        cluster.connection_files(&Service::named(name));
    }
    cluster.omit(TargetFeature::Hosts, "local");
    cluster.secret("mail-token");
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("billing"));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    let pool = PgBouncer::new("pgbouncer").on(NODES).session_mode(false);
    let pool = cluster.add(pool.postgres(&pg));
    let redis = cluster.add(RedisCluster::new("redis").on(NODES));
    let nats = cluster.add(Nats::new("nats").on(NODES));
    let billing = cluster.add(
        TEXTS.iter().enumerate().fold(
            Service::new("billing", APP)
                .on(NODES)
                .replicas(2)
                .port("http", port!(18110))
                .env("PORT", Own::port("http"))
                .env("NODE_TYPE", Own::first_else("master", "slave"))
                .env("HOST", Own::Host)
                .env("PG_DSN", pool.primary().dsn("billing"))
                .env("PG_MIGRATION_DSN", pg.primary().dsn("billing"))
                .env("REDIS_ADDRS", redis.addresses())
                .env("REDIS_PASSWORD", redis.password())
                .env("NATS_URL", nats.url())
                .env("MAIL_TOKEN", secret!("mail-token"))
                .secret("SESSION_SECRET", "session-secret"),
            |service, (number, text)| service.env(format!("TEXT_{number}"), *text),
        ),
    );
    cluster.add(
        Service::new("sync", APP)
            .on(NODES)
            .singleton()
            .env("BILLING_URL", billing.url()),
    );
    compiled(&cluster)
}

/// The value of a secret, in this test.
fn secret(name: &str) -> String {
    format!("s-{}", name.to_lowercase())
}

/// Secrets of a text filled in, as compose fills `${NAME:?…}` and applications `${NAME}`.
fn fill_secrets(text: &str) -> String {
    let mut out = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once("${") {
        let (name, tail) = after.split_once('}').expect("it is closed");
        out.push_str(before);
        out.push_str(&secret(name.split(':').next().unwrap_or(name)));
        rest = tail;
    }
    out + rest
}

/// The variables of the container with this name.
fn environment(compose: &str, member: &str) -> BTreeMap<String, String> {
    let file: Json = serde_yaml::from_str(compose).expect("it is YAML");
    let variables = file["services"][member]["environment"].as_object();
    variables
        .expect("it has variables")
        .iter()
        .map(|(name, value)| {
            let text = value.as_str().expect("a text");
            // `$$` is a dollar sign; all other dollar signs are references.
            let parts: Vec<String> = text.split("$$").map(fill_secrets).collect();
            (name.clone(), parts.join("$"))
        })
        .collect()
}

/// The variables that a shell reads from an env file.
fn sourced_variables(file: &str, names: impl Iterator<Item = String>) -> BTreeMap<String, String> {
    let path = std::env::temp_dir().join(format!("lurus-connections-{}", std::process::id()));
    std::fs::write(&path, file).expect("a temporary file");
    let secrets = [
        "PG_APP_PASSWORD",
        "REDIS_PASSWORD",
        "NATS_APP_PASSWORD",
        "MAIL_TOKEN",
        "BILLING_SESSION_SECRET",
    ];
    let read: BTreeMap<String, String> = names
        .map(|name| {
            let script = format!("set -eu; . '{}'; printf %s \"${name}\"", path.display());
            let output = Command::new("sh")
                .args(["-c", &script])
                .env_clear()
                .envs(secrets.map(|name| (name, secret(name))))
                .output()
                .expect("a shell");
            assert!(output.status.success(), "{name}: {output:?}");
            let value = String::from_utf8(output.stdout).expect("it is UTF-8");
            (name, value)
        })
        .collect();
    std::fs::remove_file(&path).expect("it is there");
    read
}

/// Every text of a tree.
fn texts(tree: &Json) -> Vec<String> {
    match tree {
        Json::Object(entries) => entries.values().flat_map(texts).collect(),
        Json::Array(items) => {
            let items: Vec<String> = items.iter().flat_map(texts).collect();
            vec![items.join(",")]
        }
        other @ (Json::Null | Json::Bool(_) | Json::Number(_) | Json::String(_)) => {
            vec![other.as_str().expect("a text").to_owned()]
        }
    }
}

#[test]
fn files_and_containers_say_the_same() {
    let compiled = apps();
    for (folder, compose, member) in [
        ("test/hosts/node-1", "docker-compose.yml", "billing-1"),
        ("test/hosts/node-1", "docker-compose.yml", "billing-2"),
        ("test/hosts/node-3", "docker-compose.yml", "billing-5"),
        ("test/hosts/node-3", "docker-compose.yml", "billing-6"),
        ("test/local", "docker-compose.billing.yml", "billing-1"),
    ] {
        let compose = read(&compiled, &format!("{folder}/{compose}"));
        let file = read(&compiled, &format!("{folder}/connections/billing.env"));
        let tree = read(&compiled, &format!("{folder}/connections/billing.yml"));
        let tree: Json = serde_yaml::from_str(tree).expect("it is YAML");
        let mut given = environment(compose, member);
        // These differ between instances.
        for own in ["PORT", "NODE_TYPE"] {
            assert!(given.remove(own).is_some(), "{member} is told {own}");
        }
        assert_eq!(
            sourced_variables(file, given.keys().cloned()),
            given,
            "{member}"
        );

        let mut expected: Vec<String> = given.into_values().collect();
        // A text that contains a dollar sign itself is not a reference.
        let filled = |text: String| match text.contains("$HOME") {
            true => text,
            false => fill_secrets(&text),
        };
        let mut found: Vec<String> = texts(&tree).into_iter().map(filled).collect();
        expected.sort();
        found.sort();
        assert_eq!(found, expected, "{member}");
    }
}

#[test]
fn a_connection_file_names_the_variables_of_its_secrets() {
    let compiled = apps();
    let file = read(&compiled, "test/local/connections/billing.env");
    assert!(file.contains(
        "PG_DSN=\"postgresql://app:${PG_APP_PASSWORD}@pgbouncer-1:6432/billing?sslmode=disable\"\n"
    ));
    assert!(file.contains("MAIL_TOKEN=\"${MAIL_TOKEN}\"\n"));
}

#[test]
fn a_migration_goes_past_the_pool() {
    let compiled = apps();
    for (folder, pool, balancer) in [
        ("test/local", "pgbouncer-1", "haproxy-1"),
        ("test/hosts/node-2", "10.0.1.12", "10.0.1.12"),
    ] {
        let dsn = |at: &str| {
            format!("postgresql://app:${{PG_APP_PASSWORD}}@{at}/billing?sslmode=disable")
        };
        let (pool, balancer) = (format!("{pool}:6432"), format!("{balancer}:5000"));
        let file = read(&compiled, &format!("{folder}/connections/billing.env"));
        let line = format!("PG_MIGRATION_DSN=\"{}\"\n", dsn(&balancer));
        assert!(file.contains(&line), "{file}");
        let tree = read(&compiled, &format!("{folder}/connections/billing.yml"));
        let tree: Json = serde_yaml::from_str(tree).expect("it is YAML");
        let database = &tree["database"];
        assert_eq!(database["primary_dsn"], dsn(&pool).as_str());
        assert_eq!(database["migration_dsn"], dsn(&balancer).as_str());
    }
    for runbook in ["pgbouncer.md", "pgbouncer.zh.md"] {
        let runbook = read(&compiled, &format!("test/book/local/components/{runbook}"));
        assert!(runbook.contains("`database.migration_dsn`"), "{runbook}");
        assert!(
            runbook.contains("pg_isready -h haproxy-1 -p 5000"),
            "{runbook}"
        );
    }
}

#[test]
fn two_proxies_of_one_database_are_advised_shares_that_fit() {
    let findings = |edit: fn(HaProxy) -> HaProxy| {
        let mut cluster = empty().without_target("local");
        let etcd = cluster.add(Etcd::new("etcd").on(NODES));
        let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("app"));
        for (name, hosts) in [("one", &NODES[..2]), ("other", &NODES[2..])] {
            cluster.add(edit(
                HaProxy::new(name).on(hosts.iter().copied()).postgres(&pg),
            ));
        }
        format!("{:?}", crate::compiled::found(&cluster))
    };
    let refused = findings(|proxy| proxy);
    assert!(
        refused.contains(".write_connections(40).read_connections(20)"),
        "{refused}"
    );
    let advised = findings(|proxy| proxy.write_connections(40).read_connections(20));
    assert!(!advised.contains("L0503"), "{advised}");
}

#[test]
fn a_service_is_reached_on_the_same_host() {
    let compiled = apps();
    let file = read(&compiled, "test/hosts/node-1/connections/sync.env");
    assert!(
        file.ends_with("BILLING_URL=http://10.0.1.11:18110\n"),
        "{file}"
    );
}
