//! The commands that `status` prints for Redis Cluster lose no key. Real servers run the generated scripts, in their own namespaces.

use std::fs;
use std::process::Command;

use lurus_spec::prelude::*;

use crate::compiled::compiled;
use crate::doubles::folder;
use crate::rules::site::{NODES, empty};

#[test]
#[ignore = "needs root and redis-server; .ci/run has them"]
fn following_the_advice_for_an_empty_master_loses_no_key() {
    let mut cluster = empty();
    cluster.add(RedisCluster::new("redis").on(NODES));
    let compiled = compiled(&cluster);
    let folder = folder(&[("scenario.sh", include_str!("redis_drift/scenario.sh"))]);
    for (path, file) in compiled.tree.iter() {
        let parts = Vec::from_iter(path.as_str().split('/'));
        if let [_, "hosts", _, "config", member, "redis", name] = parts[..] {
            let member = folder.path().join(member);
            fs::create_dir_all(&member).expect("a folder");
            fs::write(member.join(name), &file.text).expect("a file");
        }
    }
    let mut comparisons = compiled.plans["hosts"].drift_checks.values().flatten();
    let shards = &comparisons.next().expect("a comparison").command[4..];
    // All servers end with the shell, which is process 1 there.
    let output = Command::new("unshare")
        .args(["--net", "--pid", "--kill-child", "bash", "scenario.sh"])
        .args(shards)
        .current_dir(folder.path())
        .output()
        .expect("unshare is installed");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{stderr}");
}
