//! Lints the generated scripts that the example clusters lack: those of migrations, and of Redis with Sentinel.

use std::process::Command;

use lurus_spec::prelude::*;
use sample::inventory::{images, minimal};

use crate::compiled::{compiled, read};
use crate::doubles::folder;

#[test]
#[ignore = "needs shellcheck; .ci/run has it"]
fn scripts_of_migrations_and_sentinel_pass_shellcheck() {
    use minimal::hosts::{NODE_1, NODE_2, NODE_3};
    let all = [NODE_1, NODE_2, NODE_3];
    let mut cluster = Cluster::new("shop", minimal::inventory())
        .network(minimal::networks::DATA)
        .trusts(minimal::networks::DATA)
        .target("k3s")
        .disposable();
    cluster.omit(TargetFeature::Networks, "k3s");
    let cache = cluster.add(Redis::new("cache").on(all));
    cluster.add(HaProxy::new("haproxy").on(all).redis(&cache, 6380));
    let web = Service::new("web", images::GATEWAY).on(all).user(1000);
    cluster.add(web.migrate(["migrate"]));
    let compiled = compiled(&cluster);
    let paths = compiled.tree.iter().map(|(path, _)| path.as_str());
    let paths = paths.filter(|path| {
        path.ends_with(".sh") && (path.contains("migrate") || path.contains("/cache-1/"))
    });
    let scripts = Vec::from_iter(paths.map(|path| (path, read(&compiled, path))));
    assert!(scripts.iter().any(|(path, _)| path.contains("k3s")));
    assert!(scripts.iter().any(|(_, text)| text.contains("sentinel")));
    for (path, text) in scripts {
        let folder = folder(&[("script.sh", text)]);
        let mut lint = Command::new("shellcheck");
        // Scripts use the variables of those that read them.
        lint.args([
            "--shell=busybox",
            "--severity=warning",
            "--exclude=SC1007,SC2034,SC2154",
        ]);
        let output = lint.arg(folder.path().join("script.sh")).output().unwrap();
        assert!(
            output.status.success(),
            "{path}: {}",
            String::from_utf8_lossy(&output.stdout)
        );
    }
}
