//! Which secrets and files are sealed. Each is an item, named by its variable or by its path from the cluster's generated folder.

use std::collections::BTreeSet;

use lurus_spec::Compiled;
use lurus_spec::literal::{EnvName, Name};
use lurus_spec::plan::{Content, Tls};

use super::super::declared::deployed_by_rollout;
use super::super::provided::FOLDER;
use super::super::store::{previous_values, with_replaced};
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

/// How the line begins that has the value of a target.
pub(super) const DEPLOYED_PREFIX: &str = "# Deployed on ";

/// The target and the value in such a line.
pub(super) fn parse_deployed_line(line: &str) -> Option<(&str, &str)> {
    line.strip_prefix(DEPLOYED_PREFIX)?.split_once(": ")
}

/// The value in a secret's item.
pub(super) fn value<'c>(name: &str, content: &'c [u8]) -> Option<&'c str> {
    let first = str::from_utf8(content).ok()?.lines().next()?;
    first.strip_prefix(name)?.strip_prefix('=')
}

/// What messages call an item: certificates and keys go by their folder, because they only work together.
pub(super) fn display_name(name: &str) -> &str {
    let is_of_members = name.split('/').nth(1) == Some(Tls::FOLDER);
    let end = name.match_indices('/').nth(1 + usize::from(is_of_members));
    end.map_or(name, |(end, _)| &name[..end])
}

/// `API_TOKEN, provided/web`
pub(super) fn format_names<'n>(names: impl IntoIterator<Item = &'n String>) -> String {
    let groups: BTreeSet<&str> = names.into_iter().map(|name| display_name(name)).collect();
    Vec::from_iter(groups).join(", ")
}

/// The content that has won, with the loser's values among its earlier ones: hosts may have those, and a rollout has to replace them.
pub(super) fn merge_previous_values(
    compiled: &Compiled,
    name: &str,
    winner: &[u8],
    loser: &[u8],
) -> Vec<u8> {
    if !deployed_by_rollout(compiled).contains(name) {
        return winner.to_vec();
    }
    let [own, other] = [winner, loser].map(String::from_utf8_lossy);
    let lost = previous_values(&other, name).chain(value(name, loser));
    let lost = lost.filter(|lost| Some(*lost) != value(name, winner));
    lost.fold(own.into_owned(), |text, lost| {
        with_replaced(&text, name, lost)
    })
    .into_bytes()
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
