//! The secrets with which members of Patroni talk to each other: what each is for, and the variable in which a member gets it.

use std::collections::BTreeSet;

use crate::component::SecretDeclaration;
use crate::literal::{EnvName, SecretName};
use crate::localization::Words;
use crate::plan::{Symbol, Text, checked};
use crate::product::postgres::patroni::Patroni;

/// The end of a secret's name, the variable with it, and its purpose in both languages.
const INTERNAL_SECRETS: [(&str, &str, &str, &str); 4] = [
    (
        "superuser-password",
        "PATRONI_SUPERUSER_PASSWORD",
        "the superuser, for Patroni",
        "超级用户，供 Patroni 使用",
    ),
    (
        "replication-password",
        "PATRONI_REPLICATION_PASSWORD",
        "streaming replication between members",
        "成员之间的流复制",
    ),
    (
        "rewind-password",
        "PATRONI_REWIND_PASSWORD",
        "pg_rewind, when an old primary rejoins",
        "旧主库重新加入时使用（pg_rewind）",
    ),
    (
        "rest-password",
        "PATRONI_RESTAPI_PASSWORD",
        "Patroni's REST API",
        "向成员下达命令（REST 接口）",
    ),
];

impl Patroni {
    /// Passwords of the server's roles, and of the roles that Patroni itself uses.
    pub(in crate::product) fn secrets(&self) -> impl Iterator<Item = SecretDeclaration> {
        let internal_secrets = INTERNAL_SECRETS.map(|(suffix, _, english, chinese)| {
            SecretDeclaration::new(&self.meta, suffix, Words::new(english, chinese))
        });
        self.contents()
            .secrets()
            .into_iter()
            .chain(internal_secrets)
    }

    /// The secrets that are passwords of roles in the database. Patroni reads the other one at each start.
    pub(in crate::product) fn secrets_in_data(&self) -> BTreeSet<SecretName> {
        let read_at_start = self.meta.secret("rest-password");
        let names = self.secrets().map(|secret| secret.name);
        names.filter(|name| *name != read_at_start).collect()
    }

    /// The variables with the secrets that Patroni itself uses.
    pub(super) fn variables(&self) -> [(EnvName, Text); 4] {
        INTERNAL_SECRETS.map(|(suffix, variable, ..)| {
            let secret = Symbol::Secret(self.meta.secret(suffix));
            (checked(variable), secret.into())
        })
    }
}
