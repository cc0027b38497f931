//! Changes to running members: drift detection and password rotation.

use crate::component::Lowering;
use crate::literal::Name;
use crate::localization::Words;
use crate::plan::{DriftCheck, Rotation};
use crate::product::postgres::common::rotation::Servers;
use crate::product::postgres::common::scripts;
use crate::product::postgres::streaming::Streaming;
use crate::product::postgres::streaming::lower::MOUNT;

fn members(streaming: &Streaming, lowering: &Lowering<'_>) -> Vec<Name> {
    let members = lowering.members(&streaming.meta.name.value).iter();
    members.map(|member| member.name.clone()).collect()
}

pub(super) fn comparisons(streaming: &Streaming, lowering: &Lowering<'_>) -> Vec<DriftCheck> {
    scripts::comparisons(
        Words::new(
            "PostgreSQL roles and databases",
            "PostgreSQL 的角色与数据库",
        ),
        members(streaming, lowering),
        MOUNT,
    )
}

/// The servers whose passwords change, also for those who have users of their own there.
pub(in crate::product) fn servers(members: Vec<Name>) -> Servers {
    Servers {
        members,
        mount: MOUNT,
        pause: Words::new(
            "Writes fail for a few seconds while the primary restarts.",
            "主库重新启动期间写入失败，持续数秒。",
        ),
    }
}

pub(super) fn rotations(streaming: &Streaming, lowering: &Lowering<'_>) -> Vec<Rotation> {
    let servers = servers(members(streaming, lowering));
    let replication = streaming.meta.secret("replication-password");
    let own = servers.internal_rotation(replication, "REPLICATION_PASSWORD");
    let of_contents = servers.of_contents(&streaming.contents(), lowering);
    of_contents.into_iter().chain([own]).collect()
}
