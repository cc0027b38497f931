//! NATS password rotation without downtime.
//!
//! A server knows one password for each account. The pauses below were measured on NATS 2.10 and 2.15 with a client that wrote to
//! a stream with three replicas all the time.

use crate::component::Lowering;
use crate::literal::Name;
use crate::localization::Words;
use crate::plan::temporary_login::TemporaryLogin;
use crate::plan::{Rotation, RotationStep};
use crate::product::nats::Nats;

pub(super) fn rotations(nats: &Nats, lowering: &Lowering<'_>) -> Vec<Rotation> {
    let servers = lowering.members(&nats.meta.name.value).iter();
    let servers: Vec<Name> = servers.map(|server| server.name.clone()).collect();
    vec![
        app_rotation(nats, &servers, nats.is_proxied(&lowering.site)),
        operator_rotation(nats, &servers),
        route_rotation(nats, &servers),
    ]
}

fn recreate_step(english: &'static str, chinese: &'static str, members: &[Name]) -> RotationStep {
    RotationStep::Recreate {
        description: Words::new(english, chinese),
        members: members.to_vec(),
    }
}

/// Behind a proxy, a client cannot choose a server that has its password.
pub(super) fn temporary_login(nats: &Nats, lowering: &Lowering<'_>) -> Option<TemporaryLogin> {
    const TEMPORARY_USER: &str = "app_rotating";
    const SCRIPT: &str = "/etc/nats/temporary-login.sh";
    (nats.is_clustered() && nats.is_proxied(&lowering.site)).then(|| TemporaryLogin {
        user: "app".to_owned(),
        temporary_user: TEMPORARY_USER.to_owned(),
        create: ["sh", SCRIPT, "create", TEMPORARY_USER]
            .map(str::to_owned)
            .to_vec(),
        check: Vec::new(),
        remove: ["sh", SCRIPT, "remove"].map(str::to_owned).to_vec(),
    })
}

/// If clients know every server, one of them always takes the password that a client has.
fn app_rotation(nats: &Nats, servers: &[Name], is_proxied: bool) -> Rotation {
    let (first, others) = servers.split_at(servers.len().min(1));
    let explanation = match others {
        [] => Words::new(
            "There is only one server. After its restart, it rejects each client until that client is recreated too.",
            "只有一台服务器：它以新口令启动后，各客户端在重建之前会被拒绝。",
        ),
        _ if is_proxied => Words::new(
            "Until the last step, HAProxy may lead a new connection to a server with the other password, which refuses it. On hosts, `secrets rotate` avoids that with a temporary login.",
            "在最后一步之前，HAProxy 可能把新连接转给使用另一个口令的服务器，该连接会被拒绝。在主机上，`secrets rotate` 通过临时登录避免这一点。",
        ),
        _ => Words::new(
            "No client is locked out: one server gets the new password before the clients do, and the others keep the old one until then. Clients reconnect within a second when their server stops; a publish at that moment fails, and has to be repeated.",
            "不会有客户端被拒绝：先有一台服务器接受新口令，其他服务器在客户端更换之前仍接受旧口令。服务器停止时，其客户端会在一秒内重新连接；此刻的发布会失败，需要重试。",
        ),
    };
    let mut rotation_steps = vec![
        recreate_step(
            "Give the new password to one server",
            "让一台服务器使用新口令",
            first,
        ),
        RotationStep::RecreateClients,
    ];
    if !others.is_empty() {
        rotation_steps.push(recreate_step(
            "Give it to the other servers",
            "让其他服务器使用新口令",
            others,
        ));
    }
    Rotation {
        secret: nats.meta.secret("app-password"),
        explanation,
        steps: rotation_steps,
    }
}

fn operator_rotation(nats: &Nats, servers: &[Name]) -> Rotation {
    Rotation {
        secret: nats.meta.secret("sys-password"),
        explanation: Words::new(
            "Only operators use this account, on the servers themselves. Clients reconnect within a second when their server stops.",
            "只有运维人员在服务器上使用该账户。服务器停止时，其客户端会在一秒内重新连接。",
        ),
        steps: vec![recreate_step(
            "Give the new password to the servers",
            "让各服务器使用新口令",
            servers,
        )],
    }
}

/// Without the first step, the servers would be apart: streams took no messages for 10 seconds, and others were lost for half a
/// minute.
fn route_rotation(nats: &Nats, servers: &[Name]) -> Rotation {
    if !nats.is_clustered() {
        return Rotation {
            secret: nats.meta.secret("route-password"),
            explanation: Words::new(
                "A single server has no routes, and only keeps this password for later. Clients reconnect after its restart.",
                "单台服务器没有路由，只是保留该口令备用。服务器重启后，客户端会重新连接。",
            ),
            ..operator_rotation(nats, servers)
        };
    }
    Rotation {
        secret: nats.meta.secret("route-password"),
        explanation: Words::new(
            "The servers stay connected. Clients reconnect within a second when their server stops.",
            "服务器之间的连接不会中断。服务器停止时，其客户端会在一秒内重新连接。",
        ),
        steps: vec![
            RotationStep::Exec {
                description: Words::new(
                    "Accept the new route password on every server",
                    "让每台服务器接受其他服务器的新口令",
                ),
                members: servers.to_vec(),
                command: ["sh", "/etc/nats/route.sh"].map(str::to_owned).to_vec(),
            },
            recreate_step(
                "Give the new password to the servers",
                "让各服务器使用新口令",
                servers,
            ),
        ],
    }
}
