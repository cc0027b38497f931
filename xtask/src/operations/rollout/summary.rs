//! What a rollout changes, in the terms of the description: the lines above its steps, which also go into the history.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::settings::{NAME, Record, Subject};

use super::{Options, Pass, Rollout};
use crate::observe::facts::HostFacts;
use crate::system::outcome::Failure;
use crate::system::target::On;

/// Longer lists and lines are cut; `diff` has them in full.
const MAX_LINES: usize = 20;
const MAX_COLUMNS: usize = 200;

impl Rollout<'_> {
    pub(crate) fn summary(
        &self,
        options: &Options,
        hosts: &BTreeMap<String, HostFacts>,
        passes: &[Pass],
    ) -> Result<Vec<String>, Failure> {
        let mut lines = self.new_images(hosts);
        let secrets = self.local_secrets(hosts)?;
        if options.target == On::Hosts {
            let renewed = secrets
                .affected_members(self.plan, hosts)
                .into_values()
                .flatten();
            lines.extend(renewed.map(|name| format!("a new value of {name}")));
        }
        // All passes deploy one commit, so its settings do not tell which state the stores are in.
        for pass in passes.iter().filter(|pass| pass.changes_encryption()) {
            lines.push(format!("encryption of {}", pass.text()));
        }
        for text in Self::deployed_settings(options, hosts) {
            let mut changes = Record::parse(&text).changes(&self.compiled.record);
            if passes.iter().any(Pass::changes_encryption) {
                changes.retain(|change| change.option != "encryption");
            }
            lines.extend(changes.iter().map(|change| {
                match (&change.subject, &change.before, &change.after) {
                    (Subject::Image(name), Some(old), Some(new)) => {
                        format_version_change(name, old, new)
                    }
                    _ => change.to_string(),
                }
            }));
        }
        for (host, facts) in hosts {
            let renewed = facts
                .certificates
                .keys()
                .filter(|path| secrets.of(host).has_other_certificate(facts, path));
            let names = renewed.filter_map(|path| path.rsplit('/').nth(1));
            lines.extend(names.map(|name| format!("the certificate of {name} changes")));
        }
        Ok(truncate_summary(lines))
    }

    /// The texts of `settings.txt` that the hosts run. They may be at different commits.
    pub(super) fn deployed_settings(
        options: &Options,
        hosts: &BTreeMap<String, HostFacts>,
    ) -> BTreeSet<String> {
        match options.target {
            On::K3s => {
                let mut deployed = hosts
                    .values()
                    .filter_map(|facts| facts.history.last_deployment());
                let text = deployed.find_map(|(_, commit)| options.checkout.file(commit, NAME));
                text.into_iter().collect()
            }
            On::Hosts | On::Local => hosts
                .values()
                .filter_map(|facts| facts.running_files.get(NAME).cloned())
                .collect(),
        }
    }

    /// The containers tell what the files cannot: after half a release, the way back changes no setting.
    fn new_images(&self, hosts: &BTreeMap<String, HostFacts>) -> Vec<String> {
        let lines = self.plan.members().filter_map(|(workload, member)| {
            let mut containers = hosts.get(member.host.as_str())?.containers.iter();
            let container =
                containers.find(|container| container.container.service == member.name.as_str())?;
            let mut pins = self.plan.inventory.images().iter();
            let pin = pins.find(|pin| pin.image == workload.image)?;
            let (old, new) = (&container.image, workload.image.to_string());
            // Docker may leave out the tag of an image with a digest.
            let is_same = old.rsplit('@').next() == new.rsplit('@').next();
            (!is_same && !old.starts_with("sha256:"))
                .then(|| format_version_change(pin.name.as_str(), old, &new))
        });
        lines.collect()
    }
}

/// `web 1.1.0 → 1.2.0`. Repositories and digests are named only if the tags do not tell the difference.
fn format_version_change(name: &str, old: &str, new: &str) -> String {
    let parts = [old, new].map(|image| {
        let (tagged, digest) = image.split_once("@sha256:").unwrap_or((image, ""));
        let split = tagged
            .rsplit_once(':')
            .filter(|(_, tag)| !tag.contains('/'));
        let (repository, tag) = split.unwrap_or((tagged, ""));
        (tagged, repository, tag, digest)
    });
    let [
        (_, old_repository, old_tag, _),
        (_, new_repository, new_tag, _),
    ] = parts;
    let [old, new] = parts.map(|(tagged, _, tag, digest)| {
        if old_repository != new_repository {
            tagged.to_owned()
        } else if (old_tag == new_tag || tag.is_empty()) && !digest.is_empty() {
            format!("{tag}@{digest:.12}")
        } else {
            tag.to_owned()
        }
    });
    format!("{name} {old} → {new}")
}

fn truncate_summary(mut lines: Vec<String>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    lines.retain(|line| seen.insert(line.clone()));
    if lines.len() > MAX_LINES {
        let more = lines.split_off(MAX_LINES - 1).len();
        lines.push(format!("and {more} more changes"));
    }
    for line in &mut lines {
        *line = line.replace(char::is_control, " ");
        if line.chars().count() > MAX_COLUMNS {
            *line = format!("{line:.MAX_COLUMNS$}…");
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_release_names_what_differs() {
        for (old, new, expected) in [
            ("r:5000/a:1.1.0", "r:5000/a:1.2.0", "web 1.1.0 → 1.2.0"),
            ("a:1@sha256:aa", "a:2@sha256:bb", "web 1 → 2"),
            (
                "a:1",
                "a:1@sha256:0123456789abcdef",
                "web 1 → 1@0123456789ab",
            ),
            ("a:1", "b:1", "web a:1 → b:1"),
        ] {
            assert_eq!(format_version_change("web", old, new), expected);
        }
    }
}
