//! Takes changes of the sealed files into the working copy, and keeps those that were made there. All problems are found before anything
//! is written.

use std::collections::BTreeSet;

use lurus_spec::file_tree::digest;

use super::super::migrations::split_local_store;
use super::super::scope::Scope;
use super::folder::{CLUSTER_KEY_NAME, Items, PUBLIC_KEY_FILE, SealedFolder};
use super::history::History;
use super::index::Index;
use super::item::{display_name, format_names, is_secret, merge_previous_values, value};
use super::key::{ClusterKey, Decrypted, Keyring, read_public_key};
use super::readers::Reader;
use super::winner::{ConflictPolicy, Difference, SealedState, Winner, stays_removed};
use super::working_copy;
use crate::repo::sync::Lock;
use crate::system::outcome::{Failure, refuse};
use crate::system::remote::parallel_map;
use crate::system::terminal::{WARNING, eprint};

pub(super) fn merge(
    folder: &SealedFolder<'_>,
    lock: &Lock,
    keyring: &mut Keyring,
    conflicts: ConflictPolicy,
) -> Result<(), Failure> {
    let (compiled, root) = (folder.compiled, folder.working_dir());
    let history = History::read(folder)?;
    history.ensure_no_conflicts()?;
    let recipient = read_public_key(folder)?;
    if compiled.deployed_name() != compiled.name.as_str()
        && !Scope::Deployed.store_path(&root).exists()
    {
        lock.move_user_files(compiled.deployed_name(), compiled.name.as_str())?;
    }
    let (mut index, files, ours) = (
        Index::read(folder)?,
        folder.read()?,
        working_copy::read(folder)?,
    );
    let key_files =
        folder.text(&format!("{CLUSTER_KEY_NAME}.age"))? + &folder.text(PUBLIC_KEY_FILE)?;
    let key_files = digest(key_files.as_bytes());
    let reads_all = index.recipient != recipient || conflicts == ConflictPolicy::Theirs;
    let unread = files.iter().filter(|(name, sealed)| {
        reads_all || !index.has_file(name, sealed) || !ours.contains_key(*name)
    });
    let unread: Vec<&String> = unread.map(|(name, _)| name).collect();
    let mut theirs = Items::new();
    if !unread.is_empty() || index.key_files != key_files {
        let key = keyring.cluster_key(folder)?;
        key.ensure_matches(folder)?;
        theirs = decrypt(folder, key, &unread)?;
    }

    match conflicts {
        ConflictPolicy::Theirs => index.lineages.clear(),
        ConflictPolicy::Ours | ConflictPolicy::Refused => {
            ensure_no_readmission(folder, &history, &index)?
        }
    }

    let mut outcome = MergeOutcome::default();
    for (name, content) in theirs.iter().filter(|(name, _)| !ours.contains_key(*name)) {
        // A lost line must not become a new password.
        outcome
            .restored
            .extend(index.has_content(name, content).then_some(name));
        outcome.incoming.insert(name.clone(), content.clone());
    }
    for (name, own) in &ours {
        let (content, lineage) = (theirs.get(name), &history.merged_lineage(name));
        let sealed = match content {
            None if files.contains_key(name) => continue,
            None => SealedState::Absent,
            Some(content) if content == own => continue,
            Some(content) if index.has_content(name, content) => SealedState::Unchanged,
            Some(content) => SealedState::Changed {
                lineage,
                has_same_value: is_secret(name) && value(name, own) == value(name, content),
            },
        };
        let difference = Difference {
            is_edited: !index.has_content(name, own),
            lineage: &index.lineage(name),
            sealed,
        };
        match (difference.winner(conflicts), content) {
            (Winner::Theirs, Some(content)) => {
                drop(outcome.incoming.insert(name.clone(), content.clone()))
            }
            (Winner::Theirs, None) => drop(outcome.removed.insert(name.clone())),
            (Winner::Ours, Some(content)) => drop(outcome.local.insert(
                name.clone(),
                merge_previous_values(compiled, name, own, content),
            )),
            (Winner::Ours, None) => {}
            (Winner::BothChanged, _) => outcome.both_changed.push(name),
            (Winner::Reverted, _) => outcome.reverted.push(name),
        }
    }
    outcome.ensure_resolved(folder)?;
    outcome.write(folder, &ours)?;

    // An item may read back differently, if it names a target that this description lacks. That is no edit.
    let now = working_copy::read(folder)?;
    index.items.retain(|name, _| files.contains_key(name));
    index
        .lineages
        .retain(|name, _| files.contains_key(name) || name == CLUSTER_KEY_NAME);
    for (name, content) in &theirs {
        let written = now
            .get(name)
            .filter(|_| outcome.incoming.contains_key(name));
        index.record(name, &files[name], written.unwrap_or(content));
        if !outcome.local.contains_key(name) {
            index.lineages.remove(name);
        }
    }
    for name in files.keys().map(String::as_str).chain([CLUSTER_KEY_NAME]) {
        // COMPAT(0.3.0): its next version of a file would not name its predecessor.
        if let Some(label) = history
            .current_label(name)
            .filter(|label| !label.is_implied())
        {
            index
                .lineages
                .entry(name.to_owned())
                .or_default()
                .extend(label.lineage.iter().cloned());
        }
    }
    (index.recipient, index.key_files) = (recipient, key_files);
    index.write(folder)
}

/// The items that differ, by what becomes of them in the working copy.
#[derive(Default)]
struct MergeOutcome<'n> {
    incoming: Items,
    local: Items,
    removed: BTreeSet<String>,
    /// They were deleted from the working copy only.
    restored: Vec<&'n String>,
    both_changed: Vec<&'n String>,
    reverted: Vec<&'n String>,
}

impl MergeOutcome<'_> {
    fn ensure_resolved(&self, folder: &SealedFolder<'_>) -> Result<(), Failure> {
        let (shown, seal) = (folder.display_path(), folder.command("seal"));
        let [both, back] =
            [&self.both_changed, &self.reverted].map(|names| format_names(names.iter().copied()));
        let mut why = String::new();
        if !both.is_empty() {
            why += &format!("both this clone and {shown} have changed {both}\n");
        }
        if !back.is_empty() {
            why += &format!(
                "{shown} lacks this clone's version of {back}, as after a reset, a rebase or a switch of branches\nif this checkout is behind, return to the newest commit; to undo a release, `git revert` it there\n"
            );
        }
        match why.is_empty() {
            true => Ok(()),
            false => Err(Failure::Machine(format!(
                "{why}to use the sealed secrets, run `{seal} --theirs`, which keeps a backup of yours\nif the cluster runs with yours, run `{seal} --ours`"
            ))),
        }
    }

    fn write(&self, folder: &SealedFolder<'_>, ours: &Items) -> Result<(), Failure> {
        let (mut written, mut removed) = (self.local.clone(), self.removed.clone());
        written.retain(|name, content| ours[name] != *content);
        written.extend(self.incoming.clone());
        // Certificates that stay need the rest of their folder, such as the next CA.
        removed.retain(|name| {
            self.local
                .keys()
                .all(|kept| display_name(kept) != display_name(name))
        });
        split_local_store(folder.compiled, &folder.working_dir())?;
        let backup = working_copy::write(folder, ours, &written, &removed)?;
        if folder.workspace.is_scratch() {
            return Ok(());
        }
        let display_path = folder.display_path();
        let replaced = self.incoming.keys().filter(|name| ours.contains_key(*name));
        for (verb, names, why) in [
            (
                "updated",
                format_names(replaced),
                format!(", from {display_path}"),
            ),
            (
                "removed",
                Vec::from_iter(removed).join(", "),
                format!(", which {display_path} does not have"),
            ),
            (
                "restored",
                format_names(self.restored.iter().copied()),
                format!("; to delete a secret, `git rm` its files in {display_path}"),
            ),
        ] {
            if !names.is_empty() {
                eprint(&format!("{WARNING}{verb}:{WARNING:#} {names}{why}\n"));
            }
        }
        if let Some(kept) = backup.folder() {
            eprint(&format!(
                "  this clone's earlier secrets are in {}\n",
                folder.workspace.display_path(kept)
            ));
        }
        Ok(())
    }
}

/// Refuses a cluster key from before a removal that this clone has seen: new values would be sealed for the removed reader.
pub(super) fn ensure_no_readmission(
    folder: &SealedFolder<'_>,
    history: &History<'_>,
    index: &Index,
) -> Result<(), Failure> {
    let (listed, lineage, seen) = (
        folder.readers()?,
        history.merged_lineage(CLUSTER_KEY_NAME),
        index.lineage(CLUSTER_KEY_NAME),
    );
    let back = listed
        .iter()
        .filter(|one| stays_removed(one, &seen, &[(&lineage, &listed)]));
    let problems = back.map(|Reader { name, .. }| {
        format!(
            "{name} was removed, and can read {} again, as after a reset or a rebase: run `{} {name}`; to accept that and all sealed values, run `{} --theirs`",
            folder.display_path(),
            folder.command("remove-reader"),
            folder.command("seal")
        )
    });
    refuse(Vec::from_iter(BTreeSet::from_iter(problems)))
}

fn decrypt(
    folder: &SealedFolder<'_>,
    key: &ClusterKey,
    names: &[&String],
) -> Result<Items, Failure> {
    let (mut items, mut problems) = (Items::new(), Vec::new());
    for (name, opened) in names
        .iter()
        .zip(parallel_map(names, |name| key.open(folder, name)))
    {
        match opened? {
            Decrypted::Current(content) => drop(items.insert((*name).clone(), content)),
            Decrypted::Previous(_) => problems.push(format!(
                "{}/{name}.age is sealed for a former key, which a removed reader has: run `{}`, and then rotate it",
                folder.display_path(),
                folder.command("seal")
            )),
            Decrypted::Refused(why) => problems.push(why),
        }
    }
    refuse(problems).map(|()| items)
}
