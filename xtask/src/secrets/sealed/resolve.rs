//! Works out what `seal` has to write after a merge or a revert: the newest version of each item, and one key for both sides.

use std::collections::{BTreeMap, BTreeSet};

use super::folder::{CLUSTER_KEY_NAME, Drafts, READERS_FILE, SealedFolder};
use super::history::History;
use super::item::{display_name, is_item, merge_previous_values};
use super::key::{ClusterKey, Decrypted, Keyring};
use super::label::{Label, id};
use super::readers::{self, Reader};
use super::winner::stays_removed;
use crate::system::outcome::Failure;
use crate::system::terminal::SUCCESS;

/// A key with the private keys and the readers of every side, and the text of `readers` without those whom one side has removed.
pub(super) fn resolve_key(
    folder: &SealedFolder<'_>,
    history: &History<'_>,
    keyring: &mut Keyring,
) -> Result<(ClusterKey, String), Failure> {
    let mut sides = Vec::new();
    for version in history.newest(CLUSTER_KEY_NAME) {
        let file = history.file(version.revision.as_deref(), CLUSTER_KEY_NAME)?;
        sides.push((
            &version.label.lineage,
            keyring.unlock(folder, &file.unwrap_or_default())?,
        ));
    }
    let lists: Vec<_> = sides
        .iter()
        .map(|(lineage, key)| (*lineage, &key.readers))
        .collect();
    let known = history.merged_lineage(CLUSTER_KEY_NAME);
    let mut text = String::new();
    for line in readers::merge_conflict_sides(&folder.text(READERS_FILE)?) {
        if !readers::split_key_and_name(line)
            .is_ok_and(|(key, name)| stays_removed(&Reader { name, key }, &known, &lists))
        {
            text += &format!("{line}\n");
        }
    }
    let key = sides
        .into_iter()
        .map(|(_, key)| key)
        .reduce(ClusterKey::merged_with);
    Ok((
        key.ok_or_else(|| Failure::Machine(folder.damaged_message(CLUSTER_KEY_NAME)))?,
        text,
    ))
}

/// The items that get another version.
#[derive(Default)]
pub(super) struct ResolvedItems {
    pub(super) drafts: Drafts,
    /// Those of them that were sealed for a former key.
    pub(super) exposed: BTreeSet<String>,
    /// What to print once they are written.
    pub(super) notes: BTreeSet<String>,
}

/// `takes` are the user's choices, each `NAME` or `NAME@COMMIT`. Fails with the commands to choose from if one is missing.
pub(super) fn resolve_items(
    folder: &SealedFolder<'_>,
    history: &History<'_>,
    key: &ClusterKey,
    takes: &[String],
) -> Result<ResolvedItems, Failure> {
    let chosen = chosen_revisions(history, takes)?;
    let names = history
        .conflicting_items()
        .filter(|name| *name != CLUSTER_KEY_NAME)
        .chain(chosen.keys().copied());
    let (mut resolved, mut choices) = (ResolvedItems::default(), BTreeSet::new());
    for name in BTreeSet::from_iter(names) {
        let (newest, what) = (history.newest(name), display_name(name));
        let mut competing_versions = Vec::new();
        for version in &newest {
            let file = history.file(version.revision.as_deref(), name)?;
            // A label may have been committed without its file.
            let file = file.filter(|file| id(file) == version.label.file);
            competing_versions.push(key.open_file(folder, name, &file.unwrap_or_default())?);
        }
        let is_clear = competing_versions
            .iter()
            .all(|one| one.content().is_some() && one.content() == competing_versions[0].content());
        let (revision, label, verb) = match chosen.get(name) {
            Some(revision) => (
                *revision,
                Label::for_new_version(history.merged_lineage(name)),
                "taken",
            ),
            None if is_clear => {
                let label = Label {
                    lineage: history.merged_lineage(name),
                    ..newest[0].label.clone()
                };
                (newest[0].revision.as_deref(), label, "restored")
            }
            None => {
                for (version, opened) in newest.iter().zip(&competing_versions) {
                    let revision = version.revision.as_deref();
                    choices.insert(match (opened.content(), revision) {
                        (None, _) => format!("\n  --take {what}@COMMIT  (any commit; this version cannot be opened: {})", history.origin(revision)?),
                        (_, Some(commit)) => format!("\n  --take {what}@{commit}  ({})", history.origin(revision)?),
                        (_, None) => format!("\n  --take {what}  ({})", history.origin(revision)?),
                    });
                }
                continue;
            }
        };
        let file = history.file(revision, name)?.unwrap_or_default();
        let opened = key.open_file(folder, name, &file)?;
        let Some(content) = opened.content() else {
            return Err(Failure::Machine(format!(
                "nothing was changed, because {} has no {name} that this cluster's key opens: `git log -- {}/{name}.age` lists its versions",
                revision.unwrap_or("this checkout"),
                folder.display_path()
            )));
        };
        if matches!(opened, Decrypted::Previous(_)) {
            resolved.exposed.insert(name.to_owned());
        }
        let losers = competing_versions.iter().filter_map(Decrypted::content);
        let content = losers.fold(content.to_vec(), |own, loser| {
            merge_previous_values(folder.compiled, name, &own, loser)
        });
        resolved.drafts.insert(name.to_owned(), (content, label));
        let undo_hint = match chosen.contains_key(name) {
            true => String::new(),
            false => format!(", its newest value; for an older one, add `--take {what}@COMMIT`"),
        };
        resolved.notes.insert(format!(
            "{SUCCESS}{verb}:{SUCCESS:#} {what} ({}){undo_hint}\n",
            history.origin(revision)?
        ));
    }
    match choices.is_empty() {
        true => Ok(resolved),
        false => Err(Failure::Machine(format!(
            "nothing was changed, because two branches have changed the same secrets\nrun `{}` with one of these for each; if one was rotated, take the version that the cluster runs with:{}",
            folder.command("seal"),
            String::from_iter(choices)
        ))),
    }
}

/// The revision that the user has chosen, by item. A folder stands for its disputed files.
fn chosen_revisions<'t>(
    history: &'t History<'_>,
    takes: &'t [String],
) -> Result<BTreeMap<&'t str, Option<&'t str>>, Failure> {
    let mut chosen = BTreeMap::new();
    for take in takes {
        let parts = take.split_once('@');
        let (what, revision) = parts.map_or((take.as_str(), None), |(what, at)| (what, Some(at)));
        let mut names: Vec<&str> = history
            .conflicting_items()
            .filter(|name| *name != CLUSTER_KEY_NAME && display_name(name) == what)
            .collect();
        names.extend(is_item(what).then_some(what));
        if names.is_empty()
            || revision.is_some_and(|at| at.is_empty() || at.contains(char::is_whitespace))
        {
            return Err(Failure::Usage(format!(
                "`--take {take}`: write the variable of a secret, or a folder that is in conflict, and then `@COMMIT`"
            )));
        }
        chosen.extend(names.into_iter().map(|name| (name, revision)));
    }
    Ok(chosen)
}
