//! Which secrets and files are sealed. Each is an item, named by its variable or by its path from the cluster's generated folder.

use lurus_spec::literal::{EnvName, Name};
use lurus_spec::plan::{Content, Tls};

use super::super::provided::FOLDER;
use super::super::tls;

pub(super) fn is_secret(name: &str) -> bool {
    name.parse::<EnvName>()
        .is_ok_and(|name| name.is_upper_case())
}

/// Whether the team shares what has this name. What follows from other files, or comes from the hosts, stays in the clone.
pub(super) fn is_item(name: &str) -> bool {
    match name.split('/').collect::<Vec<_>>()[..] {
        [FOLDER, Tls::FOLDER, ref inside @ ..] => tls::is_shared(inside),
        [FOLDER, certificate, Content::CHAIN | Content::KEY] => certificate.parse::<Name>().is_ok(),
        _ => is_secret(name),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_the_team_needs_is_an_item() {
        for shared in [
            "PG_APP_PASSWORD",
            "provided/web/tls.key",
            "provided/tls.d/hosts/rotation.txt",
            "provided/tls.d/hosts/next/ca.key",
            "provided/tls.d/k3s/current/pg-1/tls.crt",
        ] {
            assert!(is_item(shared), "{shared}");
        }
        for own in [
            "cluster-key",
            "hosts/node-1/rollout.sh",
            "provided/sealed.txt",
            "provided/k3s.d/token",
            "provided/backup.d/1/.env",
            "provided/tls.d/local/current/ca.key",
            "provided/tls.d/hosts/former/ca.key",
            "provided/tls.d/hosts/current/pg-1/examined.txt",
            "provided/tls.d/hosts/current/pg-1.new/tls.key",
        ] {
            assert!(!is_item(own), "{own}");
        }
    }
}
