//! The smallest clusters that the rules of `plan_disk` refuse.

use super::lowered;
use super::site::{NODE_1, NODES, sized};
use lurus_spec::component::Component;
use lurus_spec::plan::Plan;
use lurus_spec::prelude::*;

/// A volume for which the disk would be large enough, were it empty: the others and the logs need some too.
pub(crate) fn l0510() -> Plan {
    lowered::with("etcd", |etcd| etcd.volumes[0].size = size!("80GiB"))
}

#[test]
fn the_setting_that_makes_a_volume_too_large_is_underlined() {
    fn assert_underlined(component: impl Component + lurus_spec::model::Described) {
        let settings = component.settings();
        let setting = settings.iter().find(|set| set.value.contains("GiB"));
        let origin = &setting.expect("a size").origin;
        let mut cluster = sized(4, size!("4096GiB"), size!("100GiB")).disposable();
        cluster.add(component);
        let report = lurus_spec::compile_plans(&cluster).map(drop).unwrap_err();
        let findings = report.iter().filter(|one| one.title.contains("disk space"));
        let mut labels = findings.flat_map(|one| &one.labels);
        assert!(labels.any(|one| one.origin == *origin), "{report:#?}");
    }
    assert_underlined(Redis::new("cache").on([NODE_1]).max_memory("256GiB"));
    assert_underlined(RedisCluster::new("shards").on(NODES).max_memory("256GiB"));
    assert_underlined(Nats::new("nats").on(NODES).max_file_store("256GiB"));
    assert_underlined(ClickHouse::new("logs").on([NODE_1]).disk("256GiB"));
    assert_underlined(Prometheus::new("metrics").on([NODE_1]).disk("256GiB"));
    assert_underlined(Streaming::new("pg").on(NODES).disk("256GiB"));
    let wiki = Service::new("wiki", ImageRef::new("nats")).on([NODE_1]);
    assert_underlined(wiki.user(1000).volume("pages", "/pages", "256GiB"));
}
