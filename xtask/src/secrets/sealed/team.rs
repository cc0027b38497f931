//! `secrets seal`, `add-reader` and `remove-reader`: the only commands that change who can read a cluster's secrets.

use std::env;

use camino::Utf8Path;
use fs_err as fs;
use lurus_spec::Compiled;

use super::super::file::write_private;
use super::super::fingerprint::{self, Fingerprint};
use super::super::guard;
use super::folder::{Folder, KEY, READERS};
use super::history::History;
use super::identity::CHOOSE;
use super::index::Index;
use super::key::{ClusterKey, Decrypted, Keyring};
use super::label::{Label, removal};
use super::merge::merge;
use super::readers::{self, NAME_RULE, Reader, Readers};
use super::resolve::{self, Resolved};
use super::save::{remind, save};
use super::winner::Conflicts;
use super::{age, item, offboarding, working_copy};
use crate::observe::drift::abbreviate;
use crate::repo::sync::Lock;
use crate::repo::workspace::Workspace;
use crate::run::Consent;
use crate::system::outcome::{Failure, refuse};
use crate::system::remote::each;
use crate::system::terminal::{SUCCESS, WARNING, count, print};

/// Seals the working copy, for the first time or again, repairs a merge or a revert, and confirms an edited list of readers.
/// It generates no secret.
pub(crate) fn seal(
    workspace: &Workspace,
    compiled: &Compiled,
    conflicts: Conflicts,
    takes: &[String],
    consent: &Consent,
) -> Result<(), Failure> {
    age::ensure_installed()?;
    let (folder, keyring) = (&Folder::of(workspace, compiled), &mut Keyring::default());
    let lock = Lock::exclusive(&workspace.generated)?;
    // Git runs there, and may know an earlier folder.
    fs::create_dir_all(&folder.path)?;
    let (mut text, history) = (folder.text(READERS)?, &History::read(folder)?);
    let before = match folder.exists() {
        true if history.is_disputed(KEY) => {
            let (key, merged) = resolve::key(folder, history, keyring)?;
            text = merged;
            Some(key)
        }
        true => Some(keyring.cluster_key(folder)?.clone()),
        false if folder.read()?.is_empty() => None,
        false => return Err(Failure::Machine(folder.restore(KEY, "is missing"))),
    };
    let listed = folder.parse_readers(&text)?;
    let resolved = match &before {
        Some(key) => resolve::items(folder, history, key, takes)?,
        None if takes.is_empty() => Resolved::default(),
        None => {
            return Err(Failure::Usage(
                "nothing is sealed yet: leave out `--take`".to_owned(),
            ));
        }
    };
    let confirmed = before.as_ref().map(|key| key.readers.clone());
    let confirmed = confirmed.unwrap_or_default();
    ensure_names(folder, &text, &confirmed)?;
    let mut changes = readers::changes(&confirmed, &listed);
    if history.is_disputed(KEY) {
        changes += &format!(
            "  after this merge or revert: {}\n",
            readers::names(&listed)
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
            text = first_list(folder, keyring)?;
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
        count(folder.read()?.len(), "secret"),
        folder.display_path(),
        readers::names(&folder.readers()?)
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
    remind(workspace, compiled)
}

/// Refuses a new line such as `KEY ann (desktop)`, which `remove-reader ann` would miss.
fn ensure_names(folder: &Folder<'_>, text: &str, confirmed: &Readers) -> Result<(), Failure> {
    let problems = (1..).zip(text.lines()).filter_map(|(number, line)| {
        let (key, name) = readers::split(line).ok()?;
        let is_fine = readers::is_name(&name) || confirmed.contains(&Reader { name, key });
        (!is_fine).then(|| {
            format!(
                "{}/{READERS}:{number}: a name {NAME_RULE}; write a note as `KEY NAME # NOTE`",
                folder.display_path()
            )
        })
    });
    refuse(problems.collect())
}

/// A list whose only reader is the user.
fn first_list(folder: &Folder<'_>, keyring: &mut Keyring) -> Result<String, Failure> {
    let own = keyring.identities()?.first();
    let public = own.map(|(_, identity)| identity.public()).transpose()?;
    let Some(public) = public.flatten() else {
        return Err(Failure::Machine(format!(
            "your public key was not found: create a key with `ssh-keygen -t ed25519`, or write a line `PUBLIC_KEY NAME` into {}/{READERS}\nfor a private key outside ~/.ssh, {CHOOSE}",
            folder.display_path()
        )));
    };
    let (key, _) = readers::split(&public).map_err(|why| Failure::Machine(why.to_owned()))?;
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
    let keys: Result<Vec<_>, _> = keys.map(readers::split).collect();
    let keys = keys.map_err(|why| Failure::Usage(format!("{what}: {why}")))?;
    if keys.is_empty() {
        return Err(Failure::Usage(format!("{what}: there is no public key")));
    }
    edit(workspace, compiled, |mut text, listed| {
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
    remind(workspace, compiled)
}

pub(crate) fn remove_reader(
    workspace: &Workspace,
    compiled: &Compiled,
    name: &str,
) -> Result<(), Failure> {
    edit(workspace, compiled, |text, listed| {
        match listed.iter().any(|reader| reader.name == name) {
            true => Ok(readers::without(&text, name)),
            false => Err(Failure::Usage(format!(
                "{} has no reader `{name}`; it has: {}",
                compiled.name,
                readers::names(listed)
            ))),
        }
    })?;
    remind(workspace, compiled)
}

/// Changes a list of readers that has no unconfirmed edits.
fn edit(
    workspace: &Workspace,
    compiled: &Compiled,
    change: impl FnOnce(String, &Readers) -> Result<String, Failure>,
) -> Result<(), Failure> {
    let (folder, keyring) = (&Folder::of(workspace, compiled), &mut Keyring::default());
    if !folder.exists() {
        return Err(Failure::Machine(format!(
            "the secrets of {} are not sealed: first run `{}`",
            compiled.name,
            folder.command("seal")
        )));
    }
    let _lock = Lock::exclusive(&workspace.generated)?;
    let history = &History::read(folder)?;
    history.ensure_settled()?;
    let before = keyring.cluster_key(folder)?.clone();
    before.ensure_matches(folder)?;
    let text = change(folder.text(READERS)?, &before.readers)?;
    change_readers(
        folder,
        history,
        keyring,
        Some(before),
        &text,
        Resolved::default(),
    )
}

/// Makes this the confirmed list, with a new cluster key if somebody has left it, and seals every file for the current key.
///
/// The new key is written before the files, and contains the former one, so `seal` can finish an interrupted run.
fn change_readers(
    folder: &Folder<'_>,
    history: &History<'_>,
    keyring: &mut Keyring,
    before: Option<ClusterKey>,
    text: &str,
    mut resolved: Resolved,
) -> Result<(), Failure> {
    let listed = folder.parse_readers(text)?;
    ensure_usable(folder, &listed)?;
    let confirmed = before.as_ref().map(|key| key.readers.clone());
    let mut leavers = confirmed.clone().unwrap_or_default();
    leavers.retain(|one| listed.iter().all(|other| other.key != one.key));
    let key = match before {
        Some(mut key) if leavers.is_empty() && !key.is_exposed => {
            key.readers = listed;
            key
        }
        former => ClusterKey::generate(listed, former)?,
    };

    let mut files = Vec::from_iter(folder.read()?);
    files.retain(|(name, _)| !resolved.drafts.contains_key(name));
    let opened = each(&files, |(name, file)| key.open_file(folder, name, file));
    let (mut labels, mut problems) = (Vec::new(), Vec::new());
    for ((name, file), opened) in files.into_iter().zip(opened) {
        let label = history
            .current(&name)
            .cloned()
            .unwrap_or_else(|| Label::implied(&file));
        match opened? {
            Decrypted::Current(content) => {
                labels.push((label.sealed(&key.recipient, &name, &content, &file), name))
            }
            Decrypted::Previous(content) => {
                resolved.exposed.insert(name.clone());
                resolved.drafts.insert(name, (content, label));
            }
            Decrypted::Refused(why) => problems.push(why),
        }
    }
    refuse(problems)?;

    if confirmed.as_ref() != Some(&key.readers) || history.is_disputed(KEY) {
        let encrypted = key.encrypted(folder)?;
        keyring.replace(key.clone(), &encrypted)?;
        let mut label = Label::replacing(history.all(KEY)).sealed(
            &key.recipient,
            KEY,
            b"",
            encrypted.as_bytes(),
        );
        label
            .lineage
            .extend(leavers.iter().map(|one| removal(&label.file, &one.key)));
        write_private(&folder.path.join(READERS), text)?;
        folder.write_label(KEY, &label)?;
        write_private(&folder.file(KEY), &encrypted)?;
        remember_readers(folder, &leavers, label)?;
    } else if let Some(label) = history.current(KEY) {
        let recipient = key.recipient.clone();
        folder.write_label(
            KEY,
            &Label {
                recipient,
                ..label.clone()
            },
        )?;
    }
    key.publish(folder)?;
    folder.write(&key.recipient, &resolved.drafts)?;
    for (label, name) in labels {
        folder.write_label(&name, &label)?;
    }
    print(&String::from_iter(resolved.notes))?;
    if !leavers.is_empty() {
        print(&offboarding::checklist(folder, &leavers)?)?;
    } else if !resolved.exposed.is_empty() {
        print(&format!(
            "{WARNING}rotate{WARNING:#} {}: a removed reader can open the earlier commits\n",
            item::listed(&resolved.exposed)
        ))?;
    }
    Ok(())
}

/// Notes a new version of the key in this clone. A removal takes the place of one that a rebase has dropped.
fn remember_readers(folder: &Folder<'_>, leavers: &Readers, label: Label) -> Result<(), Failure> {
    let mut index = Index::read(folder)?;
    let seen = index.lineages.entry(KEY.to_owned()).or_default();
    seen.retain(|entry| {
        leavers
            .iter()
            .all(|one| !entry.ends_with(&removal("", &one.key)))
    });
    seen.extend(label.lineage);
    index.write(folder)
}

/// Asks `age` about each key: only it knows a wrong checksum, an RSA key that is too short, or a missing plugin.
fn ensure_usable(folder: &Folder<'_>, listed: &Readers) -> Result<(), Failure> {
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
