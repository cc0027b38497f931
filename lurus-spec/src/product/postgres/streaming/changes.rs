//! Changes to running members: drift detection and password rotation.

use crate::component::Lowering;
use crate::literal::Name;
use crate::localization::Words;
use crate::plan::{DriftCheck, Rotation};
use crate::product::postgres::common::rotation::Servers;
use crate::product::postgres::common::scripts;
use crate::product::postgres::streaming::Streaming;
use crate::product::postgres::streaming::lower::MOUNT_PATH;

fn members(streaming: &Streaming, lowering: &Lowering<'_>) -> Vec<Name> {
    let members = lowering.members(&streaming.meta.name.value).iter();
    members.map(|member| member.name.clone()).collect()
}

pub(super) fn drift_checks(streaming: &Streaming, lowering: &Lowering<'_>) -> Vec<DriftCheck> {
    scripts::drift_checks(
        Words::new(
            "PostgreSQL roles and databases",
            "PostgreSQL 的角色与数据库",
        ),
        members(streaming, lowering),
        MOUNT_PATH,
    )
}

/// The servers whose passwords change, also for those who have users of their own there.
pub(in crate::product) fn rotation_servers(members: Vec<Name>) -> Servers {
    Servers {
        members,
        mount: MOUNT_PATH,
        client_impact: Words::new(
            "Writes fail for a few seconds while the primary restarts.",
            "主库重新启动期间写入失败，持续数秒。",
        ),
    }
}

pub(super) fn rotations(streaming: &Streaming, lowering: &Lowering<'_>) -> Vec<Rotation> {
    let servers = rotation_servers(members(streaming, lowering));
    let replication = streaming.meta.secret("replication-password");
    let internal_rotation = servers.internal_rotation(replication, "REPLICATION_PASSWORD");
    let login_rotations = servers.login_rotations(&streaming.contents(), lowering);
    login_rotations
        .into_iter()
        .chain([internal_rotation])
        .collect()
}
