//! What Redis and Sentinel allow without the password. Real servers run the generated scripts, in their own namespaces.

use std::fs;
use std::process::Command;

use lurus_spec::prelude::*;
use lurus_spec::targets::Target as _;
use lurus_spec::targets::hosts::Hosts;

use crate::compiled::{compiled, read};
use crate::doubles::folder;
use crate::rules::site::{NODES, empty};

const FILES: [&str; 5] = [
    "redis.conf",
    "start.sh",
    "tls.sh",
    "password.sh",
    "compare.sh",
];

#[test]
#[ignore = "needs root and redis-server; .ci/run has them"]
fn without_the_password_there_are_only_statistics_and_discovery() {
    let mut cluster = empty().encryption(Encryption::Required);
    cluster.omit(TargetFeature::Hosts, "local");
    cluster.add(Redis::new("cache").on(NODES));
    let compiled = compiled(&cluster);
    let folder = folder(&[("scenario.sh", include_str!("redis_access/scenario.sh"))]);
    for number in 1..=NODES.len() {
        let member = folder.path().join(number.to_string());
        fs::create_dir(&member).expect("a folder");
        for name in FILES {
            let path = format!("test/hosts/node-{number}/config/cache-{number}/redis/{name}");
            fs::write(member.join(name), read(&compiled, &path)).expect("a file");
        }
        let plan = &compiled.plans["hosts"];
        let (servers, own) = plan
            .member(&format!("cache-{number}").parse().expect("a name"))
            .expect("a member");
        let args = servers.switchover.as_ref().expect("it has replicas");
        let line = Hosts.query_command(plan, own, args).expect("hosts can ask");
        let local = r#"ssh() { sh -c "sudo() { shift 3; \"\$@\"; }; $2"; }"#;
        fs::write(member.join("switchover.sh"), format!("{local}\n{line}\n")).expect("a file");
    }
    // All servers end with the shell, which is process 1 there.
    let output = Command::new("unshare")
        .args(["--net", "--mount", "--pid", "--kill-child"])
        .args(["bash", "scenario.sh"])
        .current_dir(folder.path())
        .output()
        .expect("unshare is installed");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{stderr}");
}
