//! Drift detection and secret rotation for running members.

use crate::component::Lowering;
use crate::literal::Name;
use crate::localization::Words;
use crate::plan::{DriftCheck, Rotation};
use crate::product::postgres::common::rotation::Servers;
use crate::product::postgres::common::scripts;
use crate::product::postgres::patroni::Patroni;
use crate::product::postgres::patroni::shared_settings::MOUNT;

/// The comparisons for one group of members.
pub(in crate::product) fn drift_checks(group: &Name, lowering: &Lowering<'_>) -> Vec<DriftCheck> {
    let members = lowering.members(group).iter();
    scripts::drift_checks(
        Words::new(
            "roles, databases and settings of PostgreSQL",
            "PostgreSQL 的角色、数据库与设置",
        ),
        members.map(|member| member.name.clone()).collect(),
        MOUNT,
    )
}

/// The members of these groups, whose passwords change together.
pub(in crate::product) fn rotation_servers(groups: &[Name], lowering: &Lowering<'_>) -> Servers {
    let members = groups.iter().flat_map(|group| lowering.members(group));
    Servers {
        members: members.map(|member| member.name.clone()).collect(),
        mount: MOUNT,
        client_impact: Words::new(
            "When the primary is recreated, another member takes over: direct connections to it are dropped, and writes pause for 3 to 10 seconds.",
            "重建主库时由其他成员接管：到主库的连接会断开，写入中断 3 到 10 秒。",
        ),
    }
}

pub(in crate::product) fn rotations(
    patroni: &Patroni,
    groups: &[Name],
    lowering: &Lowering<'_>,
) -> Vec<Rotation> {
    let servers = rotation_servers(groups, lowering);
    let secret = |suffix| patroni.meta.secret(suffix);
    let rest = Words::new(
        "Until all members have the new one, they reject each other's API calls, and a primary that loses the election store is demoted.",
        "在所有成员换用新口令之前，成员之间的命令会被拒绝；此时若选主所用的存储不可达，主库无法保持身份。",
    );
    let internal_rotations = [
        servers.internal_rotation(secret("superuser-password"), "PATRONI_SUPERUSER_PASSWORD"),
        servers.internal_rotation(
            secret("replication-password"),
            "PATRONI_REPLICATION_PASSWORD",
        ),
        servers.internal_rotation(secret("rewind-password"), "PATRONI_REWIND_PASSWORD"),
        servers.restart_rotation(secret("rest-password"), &rest),
    ];
    let login_rotations = servers.login_rotations(&patroni.contents(), lowering);
    login_rotations
        .into_iter()
        .chain(internal_rotations)
        .collect()
}
