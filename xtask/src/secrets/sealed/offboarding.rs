//! What is left to do after a reader was removed: earlier commits still open with their key.

use std::collections::BTreeSet;

use lurus_spec::plan::Platform as _;
use lurus_spec::targets::k3s::K3s;
use lurus_spec::targets::{TARGETS, holders};

use super::super::advice::stepwise_change;
use super::super::declared::{is_encryption_key, rotation_blocker};
use super::super::file::{parent, read};
use super::super::provided::FOLDER;
use super::super::scope::Scope;
use super::folder::{READERS_FILE, SealedFolder};
use super::readers::{self, Readers};
use crate::system::outcome::Failure;
use crate::system::terminal::{HEADING, SUCCESS};

pub(super) fn checklist(
    folder: &SealedFolder<'_>,
    removed_readers: &Readers,
) -> Result<String, Failure> {
    let (compiled, who) = (folder.compiled, readers::format_names(removed_readers));
    let cluster = compiled.name.as_str();
    let mut rotations = Vec::new();
    let [mut issued, mut keys, mut in_data, mut fixed] = [const { BTreeSet::new() }; 4];
    for target in TARGETS {
        let on = target.name();
        let Some(plan) = compiled.plans.get(on).filter(|_| Scope::Deployed.has(on)) else {
            continue;
        };
        rotations.push(stepwise_change(cluster, &[], on));
        if !holders(*target, plan).is_empty() {
            rotations.push(stepwise_change(cluster, &["--ca"], on));
        }
        for secret in &plan.secrets {
            let name = secret.name.env_name();
            if let Some(why) = rotation_blocker(plan, secret) {
                fixed.insert(format!("{name}: {why}"));
            } else if let Some(from) = &secret.given {
                let set = folder.command("set");
                issued.insert(format!(
                    "{name} ({from}): `{set} {name}`, which says how to deploy it"
                ));
            } else if is_encryption_key(plan, secret) {
                keys.insert(stepwise_change(cluster, &[name.as_str()], on));
            } else if secret.is_stored_in_data {
                in_data.insert(format!("{name} ({})", secret.owner));
            }
        }
        for provided in plan
            .workloads
            .iter()
            .flat_map(|group| &group.provided_files)
        {
            let name = &provided.name;
            issued.insert(format!(
                "the certificate in generated/{cluster}/{FOLDER}/{name}, with a new key: `cargo xtask secrets {cluster}`, and a rollout"
            ));
        }
        if on == K3s.name() {
            fixed.insert(
                "the join token and admin credentials of K3S: see `k3s token rotate` and `k3s certificate rotate-ca`".to_owned(),
            );
        }
    }
    let mut access =
        vec!["delete their SSH keys on the hosts, and their access to the repository".to_owned()];
    access.extend(other_clusters(folder, removed_readers)?);
    let sections = [
        ("Take away their access", access),
        ("Rotate, on each target where the cluster runs", rotations),
        (
            "Rotate the keys whose application encrypts no stored data with them, or can re-encrypt it",
            Vec::from_iter(keys),
        ),
        (
            "Revoke and replace what others have issued",
            Vec::from_iter(issued),
        ),
        (
            "Copies of data from before the rotation still accept the old value; see the component's runbook",
            Vec::from_iter(in_data),
        ),
        ("Lurus cannot rotate these", Vec::from_iter(fixed)),
    ];
    let remaining = folder.readers()?;
    let who = match remaining.iter().any(|one| {
        removed_readers
            .iter()
            .any(|removed| removed.name == one.name)
    }) {
        true => format!("the removed keys of {who}"),
        false => who,
    };
    let mut text = format!(
        "{SUCCESS}removed:{SUCCESS:#} {who} cannot open what is sealed for {cluster} from now on, but can still read today's values in earlier commits\n"
    );
    text += &format!(
        "  remaining readers: {}\n",
        readers::format_names(&remaining)
    );
    for (title, lines) in sections.iter().filter(|(_, lines)| !lines.is_empty()) {
        text += &format!("{HEADING}{title}:{HEADING:#}\n");
        text.extend(lines.iter().map(|line| format!("  {line}\n")));
    }
    Ok(text)
}

/// The other clusters of the repository that these keys still open.
fn other_clusters(
    folder: &SealedFolder<'_>,
    removed_readers: &Readers,
) -> Result<BTreeSet<String>, Failure> {
    let mut lines = BTreeSet::new();
    for entry in parent(&folder.path).read_dir_utf8()? {
        let entry = entry?;
        let text = read(&entry.path().join(READERS_FILE)).ok().flatten();
        for reader in readers::parse(&text.unwrap_or_default()).unwrap_or_default() {
            if removed_readers
                .iter()
                .any(|removed_reader| removed_reader.key == reader.key)
            {
                lines.insert(format!(
                    "cargo xtask secrets remove-reader {} {}",
                    entry.file_name(),
                    reader.name
                ));
            }
        }
    }
    Ok(lines)
}
