//! The working copy as items, and back.
//!
//! The item of a secret has its lines of `.env`, including the state of a rotation, and the value of each target that still runs with
//! another one. So any clone can resume what another has begun.

use std::collections::{BTreeMap, BTreeSet};

use fs_err as fs;

use super::super::backup::Backup;
use super::super::declared::deployed_by_rollout;
use super::super::distribute::{drifted_copies, write_copies};
use super::super::file::{
    self, files_below, remove_with_folders, write_private, write_private_bytes,
};
use super::super::provided::{self, FOLDER};
use super::super::scope::{Scope, target_of};
use super::super::{previous_values, store, tls};
use super::folder::{Items, SealedFolder, create_folder};
use super::item::{self, DEPLOYED_PREFIX, is_item, is_secret};
use crate::system::outcome::Failure;

fn store_text(folder: &SealedFolder<'_>) -> Result<String, Failure> {
    let path = Scope::Deployed.store_path(&folder.working_dir());
    let text = file::read(&path)?;
    let text = text.unwrap_or_else(|| store::header(&folder.compiled.name, Scope::Deployed));
    match &store::parse(&text).1[..] {
        [] => Ok(text),
        problems => Err(Failure::Machine(format!(
            "{} cannot be used:\n  {}",
            folder.workspace.display_path(&path),
            problems.join("\n  ")
        ))),
    }
}

pub(super) fn read(folder: &SealedFolder<'_>) -> Result<Items, Failure> {
    let (root, text) = (folder.working_dir(), store_text(folder)?);
    let by_rollout = deployed_by_rollout(folder.compiled);
    let text = previous_values::with_previous_values(folder.compiled, &root, text, |name| {
        by_rollout.contains(name)
    })?;
    let values = store::values(store::parse(&text).0);
    let copies = drifted_copies(folder.compiled, Scope::Deployed, &root, &values)?;
    let mut items = Items::new();
    for (name, value) in &values {
        let mut lines = format!("{name}={value}\n{}", store::comments_of(&text, name));
        let deployed = copies
            .iter()
            .filter_map(|(copy_dir, others)| Some((target_of(copy_dir), others.get(name)?)));
        // A rollout must not change an item, because a pipeline could not commit that.
        let deployed = deployed.filter(|_| !by_rollout.contains(name));
        for (target, value) in BTreeMap::from_iter(deployed) {
            lines += &format!("{DEPLOYED_PREFIX}{target}: {value}\n");
        }
        items.insert(name.clone(), lines.into_bytes());
    }
    for file in files_below(&root.join(FOLDER))? {
        let name = format!("{FOLDER}/{file}");
        if is_item(&name) {
            items.insert(name.clone(), fs::read(root.join(name))?);
        }
    }
    Ok(items)
}

/// Writes and removes items, and updates the copies of all targets. `before` is what [`read`] returned.
pub(super) fn write(
    folder: &SealedFolder<'_>,
    before: &Items,
    taken: &Items,
    removed: &BTreeSet<String>,
) -> Result<Backup, Failure> {
    let (workspace, compiled, root) = (folder.workspace, folder.compiled, folder.working_dir());
    let replaced = taken.keys().chain(removed);
    let backup = back_up(folder, replaced.filter(|name| before.contains_key(*name)))?;

    let mut text = store_text(folder)?;
    for name in removed {
        if is_secret(name) {
            text = store::with_lines(&text, name, "");
        } else {
            remove_with_folders(&root.join(name).with_file_name(tls::INSPECTION_CACHE_FILE))?;
            remove_with_folders(&root.join(name))?;
        }
    }
    let mut deployed: BTreeMap<&str, Vec<(String, String)>> = BTreeMap::new();
    for (name, content) in taken {
        if !is_secret(name) {
            create_folder(folder, &root.join(name))?;
            write_private_bytes(&root.join(name), content)?;
            continue;
        }
        let mut lines = String::new();
        for line in str::from_utf8(content)?.lines() {
            match item::parse_deployed_line(line) {
                Some((target, value)) => {
                    let target_values = deployed.entry(target).or_default();
                    target_values.push((name.clone(), value.to_owned()));
                }
                None => lines += &format!("{line}\n"),
            }
        }
        text = store::with_lines(&text, name, &lines);
    }
    if taken.keys().chain(removed).any(|name| is_secret(name)) {
        fs::create_dir_all(&root)?;
        write_private(&Scope::Deployed.store_path(&root), &text)?;
    }

    let is_deployed = |copy_dir: &str| Scope::Deployed.has(copy_dir);
    for target in compiled.plans.keys().filter(|target| is_deployed(target)) {
        let mut values = store::values(store::parse(&text).0);
        values.extend(deployed.remove(&**target).unwrap_or_default());
        let is_wanted = |copy_dir: &str| target_of(copy_dir) == *target;
        let is_pinned = |name: &str| !taken.contains_key(name) && !removed.contains(name);
        write_copies(compiled, &root, &values, is_wanted, is_pinned)?;
    }
    previous_values::update_copies(compiled, &root)?;
    provided::distribute(compiled, &root)?;
    tls::distribute(workspace, compiled)?;
    Ok(backup)
}

/// Keeps what is about to be replaced: after a `git reset`, it may be the only copy of a rotated password.
fn back_up<'n>(
    folder: &SealedFolder<'_>,
    names: impl Iterator<Item = &'n String>,
) -> Result<Backup, Failure> {
    let root = folder.working_dir();
    let backup = Backup::of(&root);
    let files = names.map(|name| match is_secret(name) {
        true => Scope::Deployed.store_path(&root),
        false => root.join(name),
    });
    for file in BTreeSet::from_iter(files) {
        backup.copy(&file)?;
    }
    Ok(backup)
}
