//! The real Redis judges an author's directives, by the command that a rollout runs first.

use std::fs;
use std::process::{Command, Output};

use lurus_spec::prelude::*;

use crate::compiled::{compiled, read};
use crate::rules::site::{NODE_1, NODES, empty};

fn validate(cluster: &Cluster) -> Output {
    let (compiled, folder) = (compiled(cluster), tempfile::TempDir::new().unwrap());
    let file = folder.path().join("redis.conf");
    fs::write(
        &file,
        read(
            &compiled,
            "test/hosts/node-1/config/cache-1/redis/redis.conf",
        ),
    )
    .unwrap();
    let workload = compiled.plans["hosts"].workload(&name!("cache")).unwrap();
    let mut docker = Command::new("docker");
    docker.args([
        "run",
        "--rm",
        "--network",
        "none",
        "--read-only",
        "--user",
        "999:999",
        "--entrypoint",
        "",
    ]);
    docker.args([
        "--volume",
        &format!("{}:/etc/redis/redis.conf:ro", file.display()),
    ]);
    docker
        .arg(workload.image.to_string())
        .args(workload.config_test.as_ref().unwrap());
    docker.output().unwrap()
}

#[test]
#[ignore = "needs Docker; .ci/run has it"]
fn a_directive_is_tried_without_ports_certificates_or_data() {
    for (directive, is_valid) in [
        ("notify-keyspace-events Ex", true),
        ("notify-keyspace-events ?", false),
        ("notify-events Ex", false),
    ] {
        let (mut single, mut sharded) = (
            empty().encryption(Encryption::Required),
            empty().encryption(Encryption::Required),
        );
        single.add(Redis::new("cache").on([NODE_1]).directive(directive));
        sharded.add(RedisCluster::new("cache").on(NODES).directive(directive));
        for output in [validate(&single), validate(&sharded)] {
            let is_named = String::from_utf8_lossy(&output.stderr).contains(directive);
            assert_eq!(
                (output.status.success(), is_named),
                (is_valid, !is_valid),
                "{output:?}"
            );
        }
    }
}
