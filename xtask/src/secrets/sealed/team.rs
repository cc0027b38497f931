//! `secrets seal`, `add-reader` and `remove-reader`: the only commands that change who can read a cluster's secrets.

use std::env;

use camino::Utf8Path;
use fs_err as fs;
use lurus_spec::Compiled;

use super::super::file::write_private;
use super::super::fingerprint::{self, Fingerprint};
use super::super::guard;
use super::folder::{CLUSTER_KEY_NAME, READERS_FILE, SealedFolder};
use super::history::History;
use super::identity::CHOOSE_KEY_HINT;
use super::index::Index;
use super::key::{ClusterKey, Decrypted, Keyring};
use super::label::{Label, removal_entry};
use super::merge::merge;
use super::readers::{self, NAME_RULE, Reader, Readers};
use super::resolve::{self, ResolvedItems};
use super::save::{remind_to_commit, save};
use super::winner::ConflictPolicy;
use super::{age, item, offboarding, working_copy};
use crate::observe::drift::abbreviate;
use crate::repo::sync::Lock;
use crate::repo::workspace::Workspace;
use crate::run::Consent;
use crate::system::outcome::{Failure, refuse};
use crate::system::remote::parallel_map;
use crate::system::terminal::{SUCCESS, WARNING, pluralize, print};

/// Seals the working copy, for the first time or again, repairs a merge or a revert, and confirms an edited list of readers.
/// It generates no secret.
pub(crate) fn seal(
    workspace: &Workspace,
    compiled: &Compiled,
    conflicts: ConflictPolicy,
    takes: &[String],
    consent: &Consent,
) -> Result<(), Failure> {
    age::ensure_installed()?;
    let (folder, keyring) = (
        &SealedFolder::of(workspace, compiled),
        &mut Keyring::default(),
    );
    let lock = Lock::exclusive(&workspace.generated)?;
    // Git runs there, and may know an earlier folder.
    fs::create_dir_all(&folder.path)?;
    let (mut text, history) = (folder.text(READERS_FILE)?, &History::read(folder)?);
    let before = match folder.exists() {
        true if history.has_conflict(CLUSTER_KEY_NAME) => {
            let (key, merged) = resolve::resolve_key(folder, history, keyring)?;
            text = merged;
            Some(key)
        }
        true => Some(keyring.cluster_key(folder)?.clone()),
        false if folder.read()?.is_empty() => None,
        false => {
            return Err(Failure::Machine(
                folder.restore_advice(CLUSTER_KEY_NAME, "is missing"),
            ));
        }
    };
    let listed = folder.parse_readers(&text)?;
    let resolved = match &before {
        Some(key) => resolve::resolve_items(folder, history, key, takes)?,
        None if takes.is_empty() => ResolvedItems::default(),
        None => {
            return Err(Failure::Usage(
                "nothing is sealed yet: leave out `--take`".to_owned(),
            ));
        }
    };
    let confirmed = before.as_ref().map(|key| key.readers.clone());
    let confirmed = confirmed.unwrap_or_default();
    ensure_names(folder, &text, &confirmed)?;
    let mut changes = readers::describe_changes(&confirmed, &listed);
    if history.has_conflict(CLUSTER_KEY_NAME) {
        changes += &format!(
            "  after this merge or revert: {}\n",
            readers::format_names(&listed)
        );
    }
    if !changes.is_empty() {
        print(&format!("the readers of {}:\n{changes}", compiled.name))?;
        consent.confirm("confirm these changes?")?;
    }
    if before.is_none() {
        Fingerprint::read(workspace, compiled)?.ensure_matches(None)?;
        working_copy::read(folder)?;
        if listed.is_empty() {
            text = initial_readers(folder, keyring)?;
        }
        // With the index of an earlier folder, all secrets would count as deleted by a colleague.
        Index::default().write(folder)?;
    }
    change_readers(folder, history, keyring, before, &text, resolved)?;
    merge(folder, &lock, keyring, conflicts)?;
    save(workspace, compiled, &lock)?;
    fingerprint::remove(workspace, compiled)?;
    let mut message = format!(
        "{SUCCESS}sealed:{SUCCESS:#} {} in {}, for {}\n",
        pluralize(folder.read()?.len(), "secret"),
        folder.display_path(),
        readers::format_names(&folder.readers()?)
    );
    let missing = guard::to_generate(workspace, compiled)?;
    if !missing.is_empty() {
        message += &format!(
            "  still missing: {}; `cargo xtask secrets {}` creates and seals them\n",
            abbreviate(&missing),
            compiled.name
        );
    }
    print(&message)?;
    remind_to_commit(workspace, compiled)
}

/// Refuses a new line such as `KEY ann (desktop)`, which `remove-reader ann` would miss.
fn ensure_names(folder: &SealedFolder<'_>, text: &str, confirmed: &Readers) -> Result<(), Failure> {
    let problems = (1..).zip(text.lines()).filter_map(|(number, line)| {
        let (key, name) = readers::split_key_and_name(line).ok()?;
        let is_valid = readers::is_name(&name) || confirmed.contains(&Reader { name, key });
        (!is_valid).then(|| {
            format!(
                "{}/{READERS_FILE}:{number}: a name {NAME_RULE}; write a note as `KEY NAME # NOTE`",
                folder.display_path()
            )
        })
    });
    refuse(problems.collect())
}

/// A list whose only reader is the user.
fn initial_readers(folder: &SealedFolder<'_>, keyring: &mut Keyring) -> Result<String, Failure> {
    let own = keyring.identities()?.first();
    let public = own.map(|(_, identity)| identity.public_key()).transpose()?;
    let Some(public) = public.flatten() else {
        return Err(Failure::Machine(format!(
            "your public key was not found: create a key with `ssh-keygen -t ed25519`, or write a line `PUBLIC_KEY NAME` into {}/{READERS_FILE}\nfor a private key outside ~/.ssh, {CHOOSE_KEY_HINT}",
            folder.display_path()
        )));
    };
    let (key, _) =
        readers::split_key_and_name(&public).map_err(|why| Failure::Machine(why.to_owned()))?;
    let name = env::var("USER").unwrap_or_else(|_| "owner".to_owned());
    Ok(format!(
        "# Who can read the secrets of {}: a public key and a name on each line.\n{}\n",
        folder.compiled.name,
        Reader { name, key }
    ))
}

/// `key` is a public key, or the path of a file with one on each line.
pub(crate) fn add_reader(
    workspace: &Workspace,
    compiled: &Compiled,
    name: &str,
    key: &str,
) -> Result<(), Failure> {
    if !readers::is_name(name) {
        return Err(Failure::Usage(format!(
            "the name comes before the key, and {NAME_RULE}"
        )));
    }
    let (keys, what) = match Utf8Path::new(key).exists() {
        true => (fs::read_to_string(key)?, key),
        false => (key.to_owned(), "the last argument is not a file"),
    };
    let keys = keys.lines().map(str::trim);
    let keys = keys.filter(|line| !line.is_empty() && !line.starts_with('#'));
    let keys: Result<Vec<_>, _> = keys.map(readers::split_key_and_name).collect();
    let keys = keys.map_err(|why| Failure::Usage(format!("{what}: {why}")))?;
    if keys.is_empty() {
        return Err(Failure::Usage(format!("{what}: there is no public key")));
    }
    edit_readers(workspace, compiled, |mut text, listed| {
        for (key, _) in keys {
            match listed.iter().find(|other| other.key == key) {
                Some(other) if other.name == name => {}
                Some(Reader { name: other, .. }) => {
                    return Err(Failure::Usage(format!(
                        "this is the key of {other}: give {name} a key of their own"
                    )));
                }
                None => text = format!("{}\n{key} {name}\n", text.trim_end()),
            }
        }
        Ok(text)
    })?;
    print(&format!(
        "{SUCCESS}added:{SUCCESS:#} {name} can read the secrets of {}\n",
        compiled.name
    ))?;
    remind_to_commit(workspace, compiled)
}

pub(crate) fn remove_reader(
    workspace: &Workspace,
    compiled: &Compiled,
    name: &str,
) -> Result<(), Failure> {
    edit_readers(workspace, compiled, |text, listed| {
        match listed.iter().any(|reader| reader.name == name) {
            true => Ok(readers::without_reader(&text, name)),
            false => Err(Failure::Usage(format!(
                "{} has no reader `{name}`; it has: {}",
                compiled.name,
                readers::format_names(listed)
            ))),
        }
    })?;
    remind_to_commit(workspace, compiled)
}

/// Changes a list of readers that has no unconfirmed edits.
fn edit_readers(
    workspace: &Workspace,
    compiled: &Compiled,
    change: impl FnOnce(String, &Readers) -> Result<String, Failure>,
) -> Result<(), Failure> {
    let (folder, keyring) = (
        &SealedFolder::of(workspace, compiled),
        &mut Keyring::default(),
    );
    if !folder.exists() {
        return Err(Failure::Machine(format!(
            "the secrets of {} are not sealed: first run `{}`",
            compiled.name,
            folder.command("seal")
        )));
    }
    let _lock = Lock::exclusive(&workspace.generated)?;
    let history = &History::read(folder)?;
    history.ensure_no_conflicts()?;
    let before = keyring.cluster_key(folder)?.clone();
    before.ensure_matches(folder)?;
    let text = change(folder.text(READERS_FILE)?, &before.readers)?;
    change_readers(
        folder,
        history,
        keyring,
        Some(before),
        &text,
        ResolvedItems::default(),
    )
}

/// Makes this the confirmed list, with a new cluster key if somebody has left it, and seals every file for the current key.
///
/// The new key is written before the files, and contains the former one, so `seal` can finish an interrupted run.
fn change_readers(
    folder: &SealedFolder<'_>,
    history: &History<'_>,
    keyring: &mut Keyring,
    before: Option<ClusterKey>,
    text: &str,
    mut resolved: ResolvedItems,
) -> Result<(), Failure> {
    let listed = folder.parse_readers(text)?;
    ensure_usable(folder, &listed)?;
    let confirmed = before.as_ref().map(|key| key.readers.clone());
    let mut removed_readers = confirmed.clone().unwrap_or_default();
    removed_readers.retain(|one| listed.iter().all(|other| other.key != one.key));
    let key = match before {
        Some(mut key) if removed_readers.is_empty() && !key.is_exposed => {
            key.readers = listed;
            key
        }
        former => ClusterKey::generate(listed, former)?,
    };

    let mut files = Vec::from_iter(folder.read()?);
    files.retain(|(name, _)| !resolved.drafts.contains_key(name));
    let opened = parallel_map(&files, |(name, file)| key.open_file(folder, name, file));
    let (mut labels, mut problems) = (Vec::new(), Vec::new());
    for ((name, file), opened) in files.into_iter().zip(opened) {
        let label = history
            .current_label(&name)
            .cloned()
            .unwrap_or_else(|| Label::implied(&file));
        match opened? {
            Decrypted::Current(content) => labels.push((
                label.with_sealed_file(&key.recipient, &name, &content, &file),
                name,
            )),
            Decrypted::Previous(content) => {
                resolved.exposed.insert(name.clone());
                resolved.drafts.insert(name, (content, label));
            }
            Decrypted::Refused(why) => problems.push(why),
        }
    }
    refuse(problems)?;

    if confirmed.as_ref() != Some(&key.readers) || history.has_conflict(CLUSTER_KEY_NAME) {
        let encrypted = key.encrypt(folder)?;
        keyring.replace_key(key.clone(), &encrypted)?;
        let mut label = Label::for_new_version(history.merged_lineage(CLUSTER_KEY_NAME))
            .with_sealed_file(&key.recipient, CLUSTER_KEY_NAME, b"", encrypted.as_bytes());
        label.lineage.extend(
            removed_readers
                .iter()
                .map(|one| removal_entry(&label.file, &one.key)),
        );
        write_private(&folder.path.join(READERS_FILE), text)?;
        folder.write_label(CLUSTER_KEY_NAME, &label)?;
        write_private(&folder.file(CLUSTER_KEY_NAME), &encrypted)?;
        record_key_version(folder, &removed_readers, label)?;
    } else if let Some(label) = history.current_label(CLUSTER_KEY_NAME) {
        let recipient = key.recipient.clone();
        folder.write_label(
            CLUSTER_KEY_NAME,
            &Label {
                recipient,
                ..label.clone()
            },
        )?;
    }
    key.write_public_key(folder)?;
    folder.write(&key.recipient, &resolved.drafts)?;
    for (label, name) in labels {
        folder.write_label(&name, &label)?;
    }
    print(&String::from_iter(resolved.notes))?;
    if !removed_readers.is_empty() {
        print(&offboarding::checklist(folder, &removed_readers)?)?;
    } else if !resolved.exposed.is_empty() {
        print(&format!(
            "{WARNING}rotate{WARNING:#} {}: a removed reader can open the earlier commits\n",
            item::format_names(&resolved.exposed)
        ))?;
    }
    Ok(())
}

/// Notes a new version of the key in this clone. A removal takes the place of one that a rebase has dropped.
fn record_key_version(
    folder: &SealedFolder<'_>,
    removed_readers: &Readers,
    label: Label,
) -> Result<(), Failure> {
    let mut index = Index::read(folder)?;
    let known_lineage = index
        .lineages
        .entry(CLUSTER_KEY_NAME.to_owned())
        .or_default();
    known_lineage.retain(|entry| {
        removed_readers
            .iter()
            .all(|one| !entry.ends_with(&removal_entry("", &one.key)))
    });
    known_lineage.extend(label.lineage);
    index.write(folder)
}

/// Asks `age` about each key: only it knows a wrong checksum, an RSA key that is too short, or a missing plugin.
fn ensure_usable(folder: &SealedFolder<'_>, listed: &Readers) -> Result<(), Failure> {
    let mut problems = Vec::new();
    if listed.is_empty() {
        problems.push(format!(
            "no reader would be left: first add another one with `{} NAME PUBLIC_KEY`",
            folder.command("add-reader")
        ));
    }
    for Reader { name, key } in listed {
        if let Err(why) = age::encrypt(&[key], b"")? {
            problems.push(format!(
                "age cannot use the key of {name} ({why}): copy it again, or create one with `ssh-keygen -t ed25519`"
            ));
        }
    }
    refuse(problems)
}
