//! Drift detection and password rotation, for Redis and Redis Cluster.

use crate::component::Lowering;
use crate::literal::Name;
use crate::localization::Words;
use crate::model::Meta;
use crate::plan::{DriftCheck, Rotation, RotationStep};

/// The comparison of a group of servers. Each shard names its members, as `compare.sh` reads them.
pub(in crate::product) fn config_drift_check(
    what: Words,
    group: &Name,
    lowering: &Lowering<'_>,
    shards: impl IntoIterator<Item = String>,
) -> DriftCheck {
    let command = ["sh", "/etc/redis/compare.sh"].map(str::to_owned);
    let members = lowering.members(group).iter();
    DriftCheck {
        what,
        members: members.map(|member| member.name.clone()).collect(),
        command: command.into_iter().chain(shards).collect(),
    }
}

/// The password rotation of servers with replicas. `sentinels` says whether a Sentinel runs beside each.
pub(in crate::product) fn rotation(
    meta: &Meta,
    lowering: &Lowering<'_>,
    sentinels: bool,
) -> Rotation {
    let explanation = Words::new(
        "Members accept both passwords until all clients have the new one, so no login fails. Each master switches over to a replica before it is recreated; writes pause for about 2 s.",
        "在所有客户端换用新口令之前，成员同时接受新旧两个口令，不会有登录被拒绝。每个主节点在重建之前先切换到从节点，写入暂停约 2 秒。",
    );
    password_rotation(meta, lowering, explanation, sentinels)
}

/// How the password of a component's servers changes.
pub(in crate::product) fn password_rotation(
    meta: &Meta,
    lowering: &Lowering<'_>,
    explanation: Words,
    sentinels: bool,
) -> Rotation {
    let members = lowering.members(&meta.name.value).iter();
    let members: Vec<Name> = members.map(|member| member.name.clone()).collect();
    let exec_step = |description, what: &str| RotationStep::Exec {
        description,
        members: members.clone(),
        command: ["sh", "/etc/redis/password.sh", what]
            .into_iter()
            .chain(sentinels.then_some("sentinel"))
            .map(str::to_owned)
            .collect(),
    };
    let both = Words::new(
        "Accept both passwords on every member",
        "让每个成员同时接受新旧口令",
    );
    let recreate = Words::new("Give the new password to the members", "让成员换用新口令");
    let only = Words::new(
        "Accept only the new password on every member",
        "让每个成员只接受新口令",
    );
    Rotation {
        secret: meta.secret("password"),
        explanation,
        steps: vec![
            exec_step(both, "both"),
            RotationStep::Recreate {
                description: recreate,
                members: members.clone(),
            },
            RotationStep::RecreateClients,
            exec_step(only, "new"),
        ],
    }
}
