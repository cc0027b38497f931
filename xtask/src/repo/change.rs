//! The change that `e2e --hosts` makes while a cluster is serving: one value of its description.
//!
//! This module only defines the change as data, for any cluster; `e2e` applies it.

use std::any::Any;

use lurus_spec::component::Cluster;
use lurus_spec::plan::Member;
use lurus_spec::product::redis::RedisCluster;

/// A change of a description, and how to see it in the running program.
#[derive(Clone, Copy, Debug)]
pub struct Change {
    /// Describes the change to the operator.
    pub description: &'static str,
    /// The component whose members are checked.
    pub component: &'static str,
    /// Applies the change to a description.
    pub apply: fn(&mut Cluster),
    /// The command that shows the value inside a member; `None` for a member that does not have it.
    pub query_command: fn(&Member) -> Option<Vec<String>>,
    /// The output that is expected after the change, and not before it.
    pub expected_output: &'static str,
}

/// Gives Redis more memory for its data. This recreates every member of a quorum, masters included.
pub const MORE_MEMORY: Change = Change {
    description: "redis max_memory becomes 1GiB",
    component: "redis",
    apply: more_memory,
    query_command: memory,
    expected_output: "maxmemory\n1073741824",
};

fn more_memory(cluster: &mut Cluster) {
    for component in &mut cluster.components {
        let component: &mut dyn Any = component.as_mut();
        if let Some(redis) = component.downcast_mut::<RedisCluster>() {
            *redis = redis.clone().max_memory("1GiB");
        }
    }
}

fn memory(member: &Member) -> Option<Vec<String>> {
    // Members that only export metrics or form the cluster have no client port.
    let port = member.port("client")?.to_string();
    let args = ["redis-cli", "-p", &port, "config", "get", "maxmemory"];
    Some(args.map(str::to_owned).to_vec())
}
