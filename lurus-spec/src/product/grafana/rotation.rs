//! How Grafana's secrets are rotated. It stores both in its database.

use crate::component::{Lowering, is_at_least_version};
use crate::literal::Name;
use crate::localization::Words;
use crate::plan::{Rotation, RotationStep};
use crate::product::grafana::Grafana;

/// The first major release whose program has the command itself. Earlier images have another program for it.
const SINGLE_BINARY_SINCE: [u64; 1] = [10];

pub(super) fn rotations(grafana: &Grafana, lowering: &Lowering<'_>) -> Vec<Rotation> {
    let meta = &grafana.meta;
    let instances = lowering.members(&meta.name.value).iter();
    let instances: Vec<Name> = instances.map(|instance| instance.name.clone()).collect();
    let program: &[&str] = match is_at_least_version(&lowering.image(meta), &SINGLE_BINARY_SINCE) {
        true => &["grafana", "cli"],
        false => &["grafana-cli"],
    };
    let reset = [
        "--homepath",
        "/usr/share/grafana",
        "admin",
        "reset-admin-password",
        "--password-from-stdin",
    ];
    let command = program.iter().chain(&reset);
    vec![
        Rotation {
            secret: meta.secret("admin-password"),
            explanation: Words::new(
                "Anyone who logs in as admin needs the new password. Each instance is unavailable for a few seconds while it restarts. Alerts do not depend on it.",
                "以 admin 登录需使用新密码。每个实例重新启动时有数秒不会应答，告警不受影响。",
            ),
            steps: vec![
                RotationStep::Exec {
                    description: Words::new(
                        "Set the new password in the database of each instance",
                        "把新密码写入每个实例的数据",
                    ),
                    members: instances,
                    command: command.map(ToString::to_string).collect(),
                },
                RotationStep::RecreateClients,
            ],
        },
        Rotation {
            secret: meta.secret("secret-key"),
            explanation: Words::new(
                "Grafana uses this key to encrypt what users save in it, such as the passwords of their own datasources, and cannot decrypt that with another key. So rotating the key means discarding the data: stop an instance, erase its volume, and start it again. This cluster's dashboards and datasources are provisioned again from files; anything created in Grafana itself is lost.",
                "Grafana 用该密钥加密用户保存在其中的内容（例如自建数据源的密码），更换密钥后将无法读取。因此只能连同数据一起更换：停止实例、清空其卷、再启动。本集群的仪表盘和数据源均为文件，会自动恢复；用户在 Grafana 中自行创建的内容会丢失。",
            ),
            steps: Vec::new(),
        },
    ]
}
