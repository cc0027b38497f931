//! Rotates PostgreSQL passwords without downtime.
//!
//! A role has one password. Connections that are open stay open when it changes, so the members are told first, and clients get the
//! new one right after that. A member that was told has the new password also after a restart (`tell.sh`).

use crate::component::Lowering;
use crate::literal::{Name, SecretName};
use crate::localization::{Language, Words};
use crate::plan::{Rotation, RotationStep};
use crate::product::postgres::common::Contents;

/// The servers whose passwords change.
#[derive(Debug)]
pub(in crate::product) struct Servers {
    /// Their names, in every group.
    pub(in crate::product) members: Vec<Name>,
    /// The folder with the scripts in each of them.
    pub(in crate::product) mount: &'static str,
    /// What clients notice while the members are recreated.
    pub(in crate::product) client_impact: Words,
}

impl Servers {
    /// The steps for a password that only the members use.
    pub(in crate::product) fn internal_rotation(
        &self,
        secret: SecretName,
        variable: &str,
    ) -> Rotation {
        let explanation = Words::new(
            "Members accept both the old and the new password from each other until all have the new one.",
            "在所有成员换用新密码之前，成员之间新旧密码均可使用。",
        );
        Rotation {
            secret,
            explanation: self.with_client_impact(&explanation),
            steps: vec![self.set_password_step(variable), self.recreate_step()],
        }
    }

    /// The steps for a password that others log in with.
    pub(in crate::product) fn client_rotation(
        &self,
        secret: SecretName,
        variable: &str,
        explanation: &Words,
    ) -> Rotation {
        Rotation {
            secret,
            explanation: self.with_client_impact(explanation),
            steps: vec![
                self.set_password_step(variable),
                RotationStep::RecreateClients,
                self.recreate_step(),
            ],
        }
    }

    /// The steps for a secret that each member reads when it starts.
    pub(in crate::product) fn restart_rotation(
        &self,
        secret: SecretName,
        explanation: &Words,
    ) -> Rotation {
        Rotation {
            secret,
            explanation: self.with_client_impact(explanation),
            steps: vec![self.recreate_step()],
        }
    }

    fn with_client_impact(&self, explanation: &Words) -> Words {
        let combined_text = |language| {
            format!(
                "{} {}",
                explanation.of(language),
                self.client_impact.of(language)
            )
        };
        let chinese = combined_text(Language::Chinese).replace("。 ", "。");
        Words::new(combined_text(Language::English), chinese)
    }

    fn set_password_step(&self, variable: &str) -> RotationStep {
        let script = format!("{}/tell.sh", self.mount);
        RotationStep::Exec {
            description: Words::new("Set the new password in PostgreSQL", "让数据库接受新密码"),
            members: self.members.clone(),
            command: vec!["sh".to_owned(), script, variable.to_owned()],
        }
    }

    fn recreate_step(&self) -> RotationStep {
        RotationStep::Recreate {
            description: Words::new(
                "Give the new password to the members",
                "让数据库成员使用新密码",
            ),
            members: self.members.clone(),
        }
    }

    /// The passwords of everybody who logs in from outside the members, except for the pooler, which has its own.
    pub(in crate::product) fn login_rotations(
        &self,
        contents: &Contents<'_>,
        lowering: &Lowering<'_>,
    ) -> Vec<Rotation> {
        let pooler = contents
            .pooler_login(lowering)
            .map(|login| login.user.as_str());
        let logins = contents.logins(lowering).into_iter();
        let logins = logins.filter(|(role, ..)| Some(role.as_str()) != pooler);
        let rotations = logins.map(|(role, variable, secret)| {
            let explanation = match role.as_str() {
                "monitor" => Words::new(
                    "Metrics are missing for a few seconds, until the exporters are recreated.",
                    "重建 exporter 之前的数秒内没有指标。",
                ),
                _ if pooler.is_some() => Words::new(
                    "The old password is refused from the first step on. Open connections stay open, but PgBouncer renews its own within five minutes, and then disconnects clients with the old password. Unless there are very many clients, all are recreated before that.",
                    "从第一步起，旧密码被拒绝。已打开的连接不受影响，但 PgBouncer 会在五分钟内更新它的连接，此后仍使用旧密码的客户端会断开。客户端不太多时，它们会在此之前重建完毕。",
                ),
                _ => Words::new(
                    "The old password is refused from the first step on. Open connections stay open. A client can open new ones once it is recreated.",
                    "从第一步起，旧密码被拒绝。已打开的连接不受影响；需要新连接的客户端在重建之后才能连上。",
                ),
            };
            self.client_rotation(secret, variable.as_str(), &explanation)
        });
        rotations.collect()
    }
}
