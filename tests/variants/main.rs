//! `variants FOLDER` writes the files of clusters that `generated/` lacks, each variant into a folder of its own.
//!
//! `compare.sh` also builds this program with earlier commits, so it uses only what the last release has.

#[path = "../cluster/starts/clusters.rs"]
#[expect(
    dead_code,
    reason = "the example has the products of the other clusters"
)]
mod clusters;

use std::path::PathBuf;

use fs_err as fs;
use lurus_spec::plan::Plan;
use lurus_spec::prelude::*;

use self::clusters::{NODE_1, NODES};

fn variants() -> Vec<(String, Cluster)> {
    let mut all = Vec::new();
    for cluster in shop::clusters() {
        all.push(("template".to_owned(), cluster));
    }
    for state in [
        Encryption::Off,
        Encryption::Offered,
        Encryption::Accepted,
        Encryption::Required,
    ] {
        for cluster in [shop::clusters().remove(0), other_stores()] {
            all.push((format!("tls-{state}"), cluster.encryption(state)));
        }
    }
    for cluster in [
        clusters::before_switchover(),
        clusters::citus(3, 2, 1),
        clusters::managed(),
        clusters::edge(),
        clusters::stores(),
    ] {
        all.push(("schemes".to_owned(), cluster));
    }
    all
}

/// The stores that the template lacks, a pooler and a migration.
fn other_stores() -> Cluster {
    let nodes = NODES;
    let mut cluster = clusters::empty("stores").disposable();
    cluster.add(RedisCluster::new("redis").on(nodes).max_memory("64MiB"));
    let cache = cluster.add(Redis::new("cache").on(nodes).max_memory("64MiB"));
    let events = Stream::new("EVENTS").subject("events.>").max_bytes("64MiB");
    cluster.add(Nats::new("nats").on(nodes).stream(events));
    let pg = cluster.add(
        Streaming::new("pg")
            .on(nodes)
            .primary(NODE_1)
            .database("app"),
    );
    cluster.add(
        HaProxy::new("haproxy")
            .on(nodes)
            .postgres(&pg)
            .redis(&cache, 6390),
    );
    let pool = cluster.add(PgBouncer::new("pool").on(nodes).postgres(&pg));
    cluster.add(
        Service::new("web", clusters::BUSYBOX)
            .on([NODE_1])
            .env("DATABASE_URL", pool.primary().dsn("app"))
            .migrate(["migrate"]),
    );
    cluster
}

/// The scripts that a change of encryption passes to `sh -c`. No generated file has them.
fn inline_scripts(plan: &Plan) -> Vec<(String, &str)> {
    let mut scripts = Vec::new();
    for (store, encrypted) in &plan.encryption_states {
        let orders = [
            &encrypted.before_raising,
            &encrypted.before_lowering,
            &encrypted.plaintext_clients,
        ];
        for (number, order) in (1..).zip(orders.into_iter().flatten()) {
            let args: Vec<&str> = order.command.iter().map(String::as_str).collect();
            if let ["sh", "-c" | "-ec", script, ..] = args[..] {
                scripts.push((format!("{}.{store}.{number}.sh", plan.folder), script));
            }
        }
    }
    scripts
}

fn main() -> std::io::Result<()> {
    let folder = PathBuf::from(std::env::args_os().nth(1).expect("usage: variants FOLDER"));
    for (variant, cluster) in variants() {
        let compiled = lurus_spec::compile(&cluster);
        let compiled = compiled.unwrap_or_else(|report| panic!("{variant}: {report:#?}"));
        let folder = folder.join(variant);
        // `diff` ignores file modes.
        let mut executables = String::new();
        for (path, file) in compiled.tree.iter() {
            if file.executable {
                executables += &format!("{path}\n");
            }
            let path = folder.join(path.as_str());
            fs::create_dir_all(path.with_file_name(""))?;
            fs::write(path, &file.text)?;
        }
        for (name, script) in inline_scripts(&compiled.plans["hosts"]) {
            fs::write(folder.join(name), script)?;
        }
        let list = format!("{}.executables", compiled.name);
        fs::write(folder.join(list), executables)?;
    }
    Ok(())
}
