//! Takes changes of the sealed files into the working copy, and keeps those that were made there. All problems are found before anything
//! is written.

use std::collections::BTreeSet;

use lurus_spec::file_tree::digest;

use super::super::scope::Scope;
use super::super::separate::separate;
use super::folder::{Folder, Items, KEY, PUBLIC};
use super::index::Index;
use super::item::is_secret;
use super::key::{ClusterKey, Keyring, Opened, published};
use super::working;
use crate::deploy::session::refuse;
use crate::drift::few;
use crate::outcome::Failure;
use crate::remote::each;
use crate::sync::Lock;
use crate::terminal::{WARNING, eprint};

/// What happens to an item that was changed both in this clone and in the repository.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Conflicts {
    Refused,
    /// The clone's version stays.
    Ours,
    /// The clone gives up all of its changes, also those without a conflict: certificates only work together with their CA.
    Theirs,
}

pub(super) fn merge(
    folder: &Folder<'_>,
    lock: &Lock,
    keyring: &mut Keyring,
    conflicts: Conflicts,
) -> Result<(), Failure> {
    let (compiled, root) = (folder.compiled, folder.working());
    let recipient = published(folder)?;
    if compiled.known_as() != compiled.name.as_str() && !Scope::Deployed.store(&root).exists() {
        lock.bring_along(compiled.known_as(), compiled.name.as_str())?;
    }
    let (mut index, files, ours) = (Index::read(folder)?, folder.read()?, working::read(folder)?);
    let key_files = folder.text(&format!("{KEY}.age"))? + &folder.text(PUBLIC)?;
    let key_files = digest(key_files.as_bytes());
    let reads_all = index.recipient != recipient || conflicts == Conflicts::Theirs;
    let unread = files.iter().filter(|(name, sealed)| {
        reads_all || !index.has_file(name, sealed) || !ours.contains_key(*name)
    });
    let unread: Vec<&String> = unread.map(|(name, _)| name).collect();
    let mut theirs = Items::new();
    if !unread.is_empty() || index.key_files != key_files {
        let key = keyring.cluster_key(folder)?;
        key.must_match(folder)?;
        theirs = decrypt(folder, key, &unread)?;
    }

    let (mut taken, mut removed) = (Items::new(), BTreeSet::new());
    let (mut restored, mut both) = (Vec::new(), Vec::new());
    let gives_way = |name: &str, own: &[u8]| conflicts == Conflicts::Theirs || index.has(name, own);
    for (name, content) in &theirs {
        match ours.get(name) {
            // A lost line must not become a new password.
            None if index.has(name, content) => restored.push(name),
            None => {}
            Some(own) if own == content => continue,
            Some(own) if gives_way(name, own) => {}
            // It was only sealed again.
            Some(_) if index.has(name, content) => continue,
            Some(own) if is_secret(name) && value(own) == value(content) => {}
            Some(_) => {
                both.push(name);
                continue;
            }
        }
        taken.insert(name.clone(), content.clone());
    }
    for (name, own) in &ours {
        if !files.contains_key(name) && gives_way(name, own) {
            removed.insert(name.clone());
        }
    }
    if !both.is_empty() && conflicts == Conflicts::Refused {
        let (shown, seal) = (folder.shown(), folder.command("seal"));
        return Err(Failure::Machine(format!(
            "both this clone and {shown} have changed {}\nto use the sealed secrets, run `{seal} --theirs`, which keeps a backup of yours\nif the cluster runs with yours, run `{seal} --ours`",
            few(&both)
        )));
    }

    separate(compiled, &root)?;
    working::write(folder, &ours, &taken, &removed)?;
    if !restored.is_empty() && !folder.workspace.is_scratch {
        eprint(&format!(
            "{WARNING}restored:{WARNING:#} {}; to delete a secret for good, `git rm` its file in {}\n",
            few(&restored),
            folder.shown()
        ));
    }
    // An item may read back differently, if it names a target that this description lacks. That is no edit.
    let now = working::read(folder)?;
    index.items.retain(|name, _| files.contains_key(name));
    for (name, content) in &theirs {
        let written = now.get(name).filter(|_| taken.contains_key(name));
        index.record(name, &files[name], written.unwrap_or(content));
    }
    (index.recipient, index.key_files) = (recipient, key_files);
    index.write(folder)
}

/// The line of a secret's item that has its value.
fn value(content: &[u8]) -> Option<&[u8]> {
    content.split(|byte| *byte == b'\n').next()
}

fn decrypt(folder: &Folder<'_>, key: &ClusterKey, names: &[&String]) -> Result<Items, Failure> {
    let (mut items, mut problems) = (Items::new(), Vec::new());
    for (name, opened) in names.iter().zip(each(names, |name| key.open(folder, name))) {
        match opened? {
            Opened::Current(content) => drop(items.insert((*name).clone(), content)),
            Opened::Former(_) => problems.push(format!(
                "{}/{name}.age is sealed for a former key, which a removed reader has: run `{}`, and then rotate it",
                folder.shown(),
                folder.command("seal")
            )),
            Opened::Refused(why) => problems.push(why),
        }
    }
    refuse(problems).map(|()| items)
}
