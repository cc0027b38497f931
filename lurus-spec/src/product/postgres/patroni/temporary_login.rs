//! The logins that applications use while their passwords are rotated.

use super::Patroni;
use crate::component::Lowering;
use crate::literal::SecretName;
use crate::plan::temporary_login::TemporaryLogin;

/// PostgreSQL cuts longer names.
const MAX_NAME_LENGTH: usize = 63;

pub(super) fn temporary_logins(
    patroni: &Patroni,
    lowering: &Lowering<'_>,
) -> Vec<(SecretName, TemporaryLogin)> {
    let contents = patroni.contents();
    let pooler = contents
        .pooler_login(lowering)
        .map(|login| login.user.as_str());
    let logins = contents.logins(lowering).into_iter();
    let all = logins.filter_map(|(user, _, secret)| {
        let temporary_user = format!("{user}_rotating");
        // A member of a role does not get its REPLICATION attribute.
        let replicates = contents
            .other_users()
            .any(|other| other.name.as_str() == user && other.replicates);
        if user == "monitor"
            || Some(user.as_str()) == pooler
            || replicates
            || temporary_user.len() > MAX_NAME_LENGTH
        {
            return None;
        }
        let [create, check, remove] = ["create", "check", "remove"].map(|verb| {
            [
                "sh",
                "/etc/patroni/temporary-login.sh",
                verb,
                &user,
                &temporary_user,
            ]
            .map(str::to_owned)
            .to_vec()
        });
        Some((
            secret,
            TemporaryLogin {
                user,
                temporary_user,
                create,
                check,
                remove,
            },
        ))
    });
    all.collect()
}

/// A line of `pg_hba` that also admits the temporary logins of its users.
pub(super) fn with_temporary_logins(line: &str, logins: &[(SecretName, TemporaryLogin)]) -> String {
    let mut words: Vec<String> = line.split(' ').map(str::to_owned).collect();
    for (_, login) in logins {
        if words[2].split(',').any(|user| user == login.user) {
            words[2] += &format!(",{}", login.temporary_user);
        }
    }
    words.join(" ")
}
