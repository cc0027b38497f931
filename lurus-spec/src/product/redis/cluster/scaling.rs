//! What `diff` says about adding and removing shards.

use crate::localization::Words;
use crate::plan::{Cost, MemberSteps, ResizeLimit, Resizing};
use crate::product::redis::cluster::RedisCluster;

pub(super) fn resizing(redis: &RedisCluster) -> Resizing {
    let task = redis.task();
    let copies = redis.replicas_or_default().value.saturating_add(1);
    Resizing {
        joining: Some(MemberSteps {
            steps: Words::new(
                format!(
                    "once they are running, {task} adds them, and rebalances the keys onto any new shards, without downtime"
                ),
                format!(
                    "它们运行之后，{task} 会把它们加入集群；如有新分片，还会把应有份额的键移过去，客户端不受影响"
                ),
            ),
            limit: None,
        }),
        leaving: MemberSteps {
            steps: Words::new(
                format!(
                    "remove them only after {task} has printed `no slots` for each of their shards"
                ),
                format!("只有在 {task} 对其每个分片都输出 `no slots` 之后，才能移除它们"),
            ),
            limit: Some((
                ResizeLimit::ForEach("emptied", usize::try_from(copies).unwrap_or(usize::MAX)),
                Words::new(
                    format!(
                        "their keys would be lost: first mark them with `.emptied(…)`, and wait until {task} has moved the keys to the other shards. \
                         If you have only lowered `.replicas(…)`, undo that: a running cluster cannot have fewer"
                    ),
                    format!(
                        "它们的键会丢失：先用 `.emptied(…)` 描述它们，等 {task} 把键移到其他分片。如果只是调低了 `.replicas(…)`，请改回去：运行中的集群不能减少副本"
                    ),
                ),
            )),
        },
    }
}

/// The cost of another layout for the task that forms the cluster.
pub(super) fn layout_change_cost(redis: &RedisCluster) -> Cost {
    let emptied = redis.emptied_or_default().value;
    if emptied == 0 {
        return Cost::Restart;
    }
    let which = match emptied {
        1 => "the last shard".to_owned(),
        _ => format!("the last {emptied} shards"),
    };
    Cost::Procedure(Words::new(
        format!(
            "it moves the slots of {which} to the others on its next run, without downtime; once it prints `no slots` for a shard, that shard can be removed from the description"
        ),
        format!(
            "再次运行时，它把最后 {emptied} 个分片的槽移到其他分片，客户端不受影响；对每个分片都输出 `no slots` 之后，即可从描述中删除它们"
        ),
    ))
}
