//! Online rotation of the gossip key. Agents can hold several keys at once.

use crate::component::Lowering;
use crate::literal::Name;
use crate::localization::Words;
use crate::plan::{Rotation, RotationStep};
use crate::product::consul::Consul;

pub(super) fn rotations(consul: &Consul, lowering: &Lowering<'_>) -> Vec<Rotation> {
    let servers = lowering.members(&consul.meta.name.value).iter();
    let servers: Vec<Name> = servers.map(|server| server.name.clone()).collect();
    let keyring_step = |english: &'static str, chinese: &'static str, method: &str| {
        // The script is no file of the agents, because another file would cost them a new container on some targets.
        let script = include_str!("keyring.sh");
        let command = ["sh", "-c", script, "keyring.sh", method];
        RotationStep::Exec {
            description: Words::new(english, chinese),
            // It passes the key on to all the others.
            members: servers.iter().take(1).cloned().collect(),
            command: command.map(str::to_owned).to_vec(),
        }
    };
    vec![Rotation {
        secret: consul.meta.secret("gossip-key"),
        explanation: Words::new(
            "Agents accept both keys until each has restarted with the new one. When the leader stops, the others elect a new one within a few seconds.",
            "各代理在以新密钥重新启动之前同时接受两个密钥。leader 停止时，其他服务器会在几秒内选出新的 leader。",
        ),
        steps: vec![
            keyring_step(
                "Install the new key on every agent",
                "让每个代理接受新密钥",
                "POST",
            ),
            keyring_step(
                "Switch every agent to the new key",
                "让每个代理改用新密钥",
                "PUT",
            ),
            RotationStep::Recreate {
                description: Words::new(
                    "Restart the servers with the new key",
                    "以新密钥重启各服务器",
                ),
                members: servers.clone(),
            },
            RotationStep::RecreateClients,
        ],
    }]
}
