//! Rotates the ClickHouse passwords. There is one server, and it knows one password for each user.

use crate::component::Lowering;
use crate::localization::Words;
use crate::plan::{Rotation, RotationStep};
use crate::product::clickhouse::ClickHouse;

pub(super) fn rotations(clickhouse: &ClickHouse, lowering: &Lowering<'_>) -> Vec<Rotation> {
    let servers = lowering.members(&clickhouse.meta.name.value).iter();
    let server = RotationStep::Recreate {
        description: Words::new("Give the new password to the server", "让服务器使用新密码"),
        members: servers.map(|server| server.name.clone()).collect(),
    };
    let rotation = |suffix: &str| Rotation {
        secret: clickhouse.meta.secret(suffix),
        explanation: Words::new(
            "The server is unavailable while it restarts. Then it rejects each client that still has the old password, until that client is recreated too. Rows that the writers cannot buffer for that long are lost.",
            "服务器重新启动期间不会应答。之后，仍使用旧密码的客户端在重建之前会被拒绝；写入方在此期间保存不下的日志会丢失。",
        ),
        steps: vec![server.clone(), RotationStep::RecreateClients],
    };
    let built_in = ["admin-password", "writer-password", "reader-password"].map(rotation);
    let owned = clickhouse.owned_databases().into_iter();
    let owners = owned.map(|database| rotation(&database.secret_suffix()));
    built_in.into_iter().chain(owners).collect()
}
