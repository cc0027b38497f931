//! Keeps the store and its copies complete: creates missing secrets, and copies them to where compose finds them.
//!
//! The copies show which values were deployed. A secret that products change step by step is not simply copied when its value
//! was edited: [`rotate`](mod@super::rotate) deploys the new value.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use camino::{Utf8Path, Utf8PathBuf};
use fs_err as fs;
use lurus_spec::Compiled;
use lurus_spec::plan::{Platform as _, Secret};
use lurus_spec::targets::hosts::Hosts;

use super::advice::{fetch_command, stepwise_change};
use super::declared::{
    data_secrets, declared_secrets, deployed_by_rollout, secrets_in_urls, stepwise_secrets,
};
use super::distribute::{DriftedCopy, drifted_copies, write_copies};
use super::file::{parent, read, write_private};
use super::migrations::{shared_values_warning, split_local_store};
use super::scope::{Scope, target_of};
use super::store::{
    MissingPolicy, StoreEntries, add_missing_secrets, header, parse, pending_old_values,
    with_rotation_ended,
};
use super::value::{validate, warn_of_syntax};
use super::{copies, logins, previous_values, provided, sealed, tls};
use crate::repo::sync::Lock;
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;
use crate::system::terminal::{WARNING, align_columns, eprint, pluralize};

/// The values of a cluster's secrets, and where they are.
pub(crate) struct StoredSecrets {
    /// The value of every declared secret that has one, by the name of its variable.
    pub(crate) values: BTreeMap<String, String>,
    /// Secrets whose value is not entered yet: the variable, and where to get the value.
    missing: BTreeMap<String, String>,
    pub(super) store: Utf8PathBuf,
    /// The command that takes a value, if the store is sealed.
    set_command: Option<String>,
    /// The variables of the values that are new.
    pub(super) created: Vec<String>,
    /// Copies that had to be written.
    pub(super) copies: Vec<Utf8PathBuf>,
}

impl StoredSecrets {
    /// A line for each new secret that data will depend on.
    pub(crate) fn storage_advice(&self, compiled: &Compiled) -> String {
        let mut text = String::new();
        for name in data_secrets(compiled).all() {
            if self.created.contains(name) {
                text += &format!(
                    "{WARNING}keep a copy outside the cluster:{WARNING:#} {name} is new, \
                     no backup has it, and it decrypts no earlier data\n"
                );
            }
        }
        text
    }

    /// The secrets that are not entered yet, where to get them and what to type; `None` if nothing is missing.
    pub(crate) fn missing(&self, workspace: &Workspace) -> Option<String> {
        let Self { missing, store, .. } = self;
        if missing.is_empty() {
            return None;
        }
        let lines: String = missing
            .iter()
            .map(|(name, from)| format!("\n  {name}\t{from}"))
            .collect();
        let lines = align_columns(&lines);
        let enter = match &self.set_command {
            Some(set) => format!("pipe each value into `{set} NAME`"),
            None => format!(
                "write each value into {} after `NAME=`, unchanged and without quotes",
                workspace.display_path(store)
            ),
        };
        Some(format!(
            "{} missing, which Lurus cannot generate:{lines}\n{enter}, and run the command again",
            pluralize(missing.len(), "third-party secret"),
        ))
    }
}

/// Fails with what to type if a deployed cluster may not have the values in the store yet.
pub(crate) fn ensure_deployed(workspace: &Workspace, compiled: &Compiled) -> Result<(), Failure> {
    let (scope, folder) = (
        Scope::Deployed,
        workspace.generated.join(compiled.name.as_str()),
    );
    let (found, _) = parse(&read(&scope.store_path(&folder))?.unwrap_or_default());
    let values = found
        .into_iter()
        .map(|(name, (value, _))| (name, value))
        .collect();
    let others = drifted_copies(compiled, scope, &folder, &values)?;
    let applied = already_applied(compiled, &folder, &values)?;
    let stepwise = stepwise_secrets(compiled)
        .difference(&applied)
        .cloned()
        .collect();
    refuse_edited(workspace, compiled, scope, &stepwise, &others)
}

/// Fails if `secrets CLUSTER` would still add to the copy of a target, or update it.
pub(crate) fn ensure_copied(
    workspace: &Workspace,
    compiled: &Compiled,
    target: &str,
) -> Result<(), Failure> {
    let (scope, folder) = (
        Scope::Deployed,
        workspace.generated.join(compiled.name.as_str()),
    );
    let Some(wanted) = copies::required_copies(compiled).remove(target) else {
        return Ok(());
    };
    let (copy, _) = parse(&read(&folder.join(target).join(".env"))?.unwrap_or_default());
    let (found, _) = parse(&read(&scope.store_path(&folder))?.unwrap_or_default());
    let values = BTreeMap::from_iter(found.into_iter().map(|(name, (value, _))| (name, value)));
    let pinned = &pinned_secrets(workspace, compiled, scope, EditPolicy::Refused)
        | &stepwise_secrets(compiled);
    let mut names =
        &BTreeSet::from_iter(wanted.differing_values(&copy, &values).into_keys()) - &pinned;
    names.extend(wanted.missing_secrets(&copy).cloned());
    if names.is_empty() {
        return Ok(());
    }
    Err(Failure::Machine(format!(
        "the secrets of {target} lack the current value of {}: first run `cargo xtask secrets {}`",
        Vec::from_iter(names).join(", "),
        compiled.name
    )))
}

/// What becomes of edited values of secrets that products change step by step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EditPolicy {
    /// If a copy has another value, and no target has the edited one yet, nothing is written.
    Refused,
    /// Copies keep their values.
    Pinned,
    /// They are copied.
    Copied,
}

/// Creates the missing secrets in one store of a cluster, and updates its copies. It touches no target of the other store. The text of an
/// error never contains a value.
///
/// For `local`, writes nothing if a secret was edited that needs a rotation. For other targets, [`ensure_deployed`] checks that.
pub(crate) fn reconcile(
    workspace: &Workspace,
    compiled: &Compiled,
    scope: Scope,
    absent: MissingPolicy,
) -> Result<StoredSecrets, Failure> {
    let edited = match scope {
        Scope::Deployed => EditPolicy::Pinned,
        Scope::Local => EditPolicy::Refused,
    };
    update(workspace, compiled, scope, absent, edited)
}

/// Does the work of [`reconcile`].
pub(crate) fn update(
    workspace: &Workspace,
    compiled: &Compiled,
    scope: Scope,
    absent: MissingPolicy,
    edited: EditPolicy,
) -> Result<StoredSecrets, Failure> {
    let folder = workspace.generated.join(compiled.name.as_str());
    // Two runs at once would create two values for one secret, and `gen` replaces the whole folder.
    let lock = Lock::exclusive(&workspace.generated)?;
    fs::create_dir_all(&folder)?;
    let path = scope.store_path(&folder);
    // If the rename came with another person's commit, the values here are still in the folder with the old name.
    if compiled.deployed_name() != compiled.name.as_str() && !path.exists() {
        lock.move_user_files(compiled.deployed_name(), compiled.name.as_str())?;
    }
    split_local_store(compiled, &folder)?;
    let before = read(&path)?;
    let display_path = workspace.display_path(&path);
    let secrets = declared_secrets(compiled, scope);
    let (mut found, mut problems) = parse(before.as_deref().unwrap_or_default());
    if scope == Scope::Local {
        found.remove(lurus_spec::targets::local::machine::PORT_OFFSET);
    }
    // What only targets of the other store declare is no leftover.
    let all = compiled.plans.values().flat_map(|plan| &plan.secrets);
    let all: BTreeSet<String> = all
        .map(|secret| secret.name.env_name().to_string())
        .collect();
    found.retain(|name, _| secrets.contains_key(name) || !all.contains(name));
    if problems.is_empty() {
        problems = validate(&found, &secrets, &secrets_in_urls(compiled));
        problems.extend(super::multiline::validate(&found, compiled));
    }
    if !problems.is_empty() {
        let problems = problems.join("\n  ");
        let why = format!("{display_path} cannot be used:\n  {problems}");
        return Err(Failure::Machine(why));
    }
    let old_values = pending_old_values(before.as_deref().unwrap_or_default());
    if let Some((name, old)) = old_values
        .first_key_value()
        .filter(|_| edited != EditPolicy::Copied)
    {
        return Err(Failure::Machine(format!(
            "the rotation of {name} is unfinished: run `{}` to resume",
            old.command
        )));
    }
    let stepwise = stepwise_secrets(compiled);
    refuse_renamed(&found, &secrets, &stepwise, display_path)?;
    if scope == Scope::Deployed && edited != EditPolicy::Copied {
        refuse_new_keys(compiled, &found, display_path)?;
    }
    for name in found.keys().filter(|name| !secrets.contains_key(*name)) {
        eprint(&format!(
            "{WARNING}warning:{WARNING:#} {display_path} has a value for {name}, which no component declares: delete the line if nothing needs it any more\n"
        ));
    }
    warn_of_syntax(&found, &secrets, display_path);
    let text = before.unwrap_or_else(|| header(&compiled.name, scope));
    let (after, made) = add_missing_secrets(text, &found, &secrets, absent)?;
    // Whoever copies everything has given up the changes that had begun.
    let after = old_values
        .keys()
        .fold(after, |text, name| with_rotation_ended(&text, name, true));
    let values: BTreeMap<String, String> = found
        .into_iter()
        .map(|(name, (value, _))| (name, value))
        .filter(|(name, value)| secrets.contains_key(name) && !value.is_empty())
        .chain(made.clone())
        .collect();
    if edited == EditPolicy::Refused {
        let applied = match scope {
            Scope::Deployed => already_applied(compiled, &folder, &values)?,
            Scope::Local => BTreeSet::new(),
        };
        let others = drifted_copies(compiled, scope, &folder, &values)?;
        let (applied, pending) = stepwise
            .iter()
            .cloned()
            .partition(|name| applied.contains(name));
        warn_of_stale(compiled, &others, &applied);
        refuse_edited(workspace, compiled, scope, &pending, &others)?;
    }
    let pinned = pinned_secrets(workspace, compiled, scope, edited);
    if edited == EditPolicy::Refused {
        let others = drifted_copies(compiled, scope, &folder, &values)?;
        warn_of_stale(compiled, &others, &(&pinned - &stepwise));
    }
    let after = match scope {
        Scope::Deployed => {
            previous_values::with_previous_values(compiled, &folder, after, |name| {
                !pinned.contains(name) && !stepwise.contains(name)
            })?
        }
        Scope::Local => after,
    };
    fs::create_dir_all(parent(&path))?;
    write_private(&path, &after)?;
    let missing = secrets.iter().filter_map(|(name, secret)| {
        let from = secret.given.as_ref()?.to_string();
        (!values.contains_key(name) && !logins::is_external(compiled, secret))
            .then(|| (name.clone(), from))
    });
    let missing = missing.collect();
    let is_pinned = |name: &str| pinned.contains(name);
    let is_wanted = |copy_dir: &str| scope.has(copy_dir);
    let mut copies = write_copies(compiled, &folder, &values, is_wanted, is_pinned)?;
    copies.extend(provided::provide(workspace, compiled, &folder, is_wanted)?);
    copies.extend(tls::provide_for(workspace, compiled, is_wanted)?);
    match scope {
        Scope::Deployed => warn_of_leftovers(workspace, compiled, &folder)?,
        Scope::Local => {
            if let Some(why) = shared_values_warning(workspace, compiled, &folder, &values) {
                eprint(&format!("{WARNING}warning:{WARNING:#} {why}\n"));
            }
        }
    }
    Ok(StoredSecrets {
        values,
        missing,
        store: path,
        set_command: (scope == Scope::Deployed && sealed::is_sealed(workspace, compiled))
            .then(|| format!("cargo xtask secrets set {}", compiled.name)),
        created: made.into_keys().collect(),
        copies,
    })
}

/// The secrets whose copies keep their values.
fn pinned_secrets(
    workspace: &Workspace,
    compiled: &Compiled,
    scope: Scope,
    edited: EditPolicy,
) -> BTreeSet<String> {
    match edited {
        EditPolicy::Copied => BTreeSet::new(),
        // From the copies, colleagues and `check` learn that a rotation is due.
        EditPolicy::Refused
            if scope == Scope::Deployed && sealed::is_sealed(workspace, compiled) =>
        {
            &BTreeSet::from_iter(declared_secrets(compiled, scope).into_keys())
                - &deployed_by_rollout(compiled)
        }
        EditPolicy::Refused | EditPolicy::Pinned => stepwise_secrets(compiled),
    }
}

/// Fails if the store was written by hand for a restore, and lacks a key. Lurus never writes a passphrase without the passwords.
fn refuse_new_keys(
    compiled: &Compiled,
    found: &StoreEntries,
    display_path: &Utf8Path,
) -> Result<(), Failure> {
    let has = |name: &String| found.get(name).is_some_and(|(value, _)| !value.is_empty());
    let data = data_secrets(compiled);
    let mut generated = declared_secrets(compiled, Scope::Deployed);
    generated.retain(|_, secret| secret.given.is_none());
    let mut passwords = generated
        .keys()
        .filter(|name| data.all().all(|own| own != *name));
    let keys = generated.keys().filter(|name| data.keys.contains(*name));
    let lines = Vec::from_iter(
        keys.filter(|name| !has(name))
            .map(|name| format!("{name}=…")),
    );
    if lines.is_empty() || passwords.any(has) || !data.passphrases.iter().any(has) {
        return Ok(());
    }
    Err(Failure::Machine(format!(
        "nothing was generated: {display_path} has a backup passphrase, \
         but not the keys of the data in those backups\n\
         write these lines into it: {}\n\
         if there is no data yet, or a key is lost for good, \
         `cargo xtask secrets {} --allow-danger` generates new ones",
        lines.join(", "),
        compiled.name
    )))
}

/// Fails if a secret that would get a new value seems to have been renamed: the value of another secret of the same component is
/// left over. An application may have encrypted data with it. Secrets that products change step by step are left out, because
/// those are passwords.
fn refuse_renamed(
    found: &StoreEntries,
    secrets: &BTreeMap<String, &Secret>,
    stepwise: &BTreeSet<String>,
    display_path: &Utf8Path,
) -> Result<(), Failure> {
    let created = secrets.iter().filter(|(name, secret)| {
        secret.given.is_none() && !found.contains_key(*name) && !stepwise.contains(*name)
    });
    let lines = created.filter_map(|(name, secret)| {
        let component = secret.owner.as_str().to_uppercase().replace('-', "_");
        let component = format!("{component}_");
        let previous = found.iter().filter(|(previous, (value, _))| {
            previous.starts_with(&component)
                && !value.is_empty()
                && !secrets.contains_key(*previous)
        });
        let previous: Vec<String> = previous
            .map(|(previous, _)| format!("`{previous}=`"))
            .collect();
        let previous = (!previous.is_empty()).then(|| previous.join(" or "))?;
        Some(format!("\n  write `{name}=` in place of {previous}"))
    });
    let lines: String = lines.collect();
    if lines.is_empty() {
        return Ok(());
    }
    Err(Failure::Machine(format!(
        "a secret seems to have been renamed; with a new value, nothing could read what was encrypted with the old one\nto keep the old value, edit {display_path}:{lines}\nto create a new value, write `#` before the line with the old one\nthen run the command again"
    )))
}

/// The secrets whose values some copy has already: they were changed step by step on one target, and the others keep theirs.
/// COMPAT(0.2.0): the copy of `local` counts too, because a rotation there changed this store.
fn already_applied(
    compiled: &Compiled,
    folder: &Utf8Path,
    values: &BTreeMap<String, String>,
) -> Result<BTreeSet<String>, Failure> {
    let mut applied = BTreeSet::new();
    for (copy_dir, wanted) in copies::required_copies(compiled) {
        let (before, _) = parse(&read(&folder.join(&copy_dir).join(".env"))?.unwrap_or_default());
        let (after, _) = parse(&wanted.text(values));
        let is_stored = |name: &String, value: &String| {
            let stored = before.get(name);
            stored.is_some_and(|(stored, _)| stored == value)
        };
        let same = after
            .into_iter()
            .filter(|(name, (value, _))| is_stored(name, value));
        applied.extend(same.map(|(name, _)| name));
    }
    Ok(applied)
}

/// Warns about targets that still have the former value of a secret that was changed on another one.
fn warn_of_stale(compiled: &Compiled, others: &[DriftedCopy], applied: &BTreeSet<String>) {
    let mut previous: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    for (copy_dir, other) in others {
        let names = other.keys().filter(|name| applied.contains(*name));
        previous
            .entry(target_of(copy_dir))
            .or_default()
            .extend(names.cloned());
    }
    for (target, names) in previous.iter().filter(|(_, names)| !names.is_empty()) {
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        let cluster = &compiled.name;
        let command = stepwise_change(cluster.as_str(), &names, target);
        let names = names.join(", ");
        eprint(&format!(
            "{WARNING}warning:{WARNING:#} `{target}` still has the old value of {names}; if {cluster} runs there, run `{command}`\n"
        ));
    }
}

/// Fails if one of these copies has another value of a secret that products change step by step.
fn refuse_edited(
    workspace: &Workspace,
    compiled: &Compiled,
    scope: Scope,
    stepwise: &BTreeSet<String>,
    others: &[DriftedCopy],
) -> Result<(), Failure> {
    let mut changed: BTreeMap<&str, &str> = BTreeMap::new();
    for (copy_dir, others) in others {
        let others = others.keys().filter(|name| stepwise.contains(*name));
        for name in others {
            changed.entry(name).or_insert(copy_dir);
        }
    }
    if changed.is_empty() {
        return Ok(());
    }
    let cluster = &compiled.name;
    let folder = workspace.generated.join(cluster.as_str());
    let lines = changed.iter().map(|(name, copy_dir)| {
        let copy = folder.join(copy_dir).join(".env");
        format!(
            "\n  {name}: another value is in {}",
            workspace.display_path(&copy)
        )
    });
    let lines: String = lines.collect();
    let names: Vec<&str> = changed.keys().copied().collect();
    let targets: BTreeSet<&str> = changed
        .values()
        .map(|copy_dir| target_of(copy_dir))
        .collect();
    let rotate = targets
        .iter()
        .map(|target| format!("`{}`", stepwise_change(cluster.as_str(), &names, target)));
    let rotate = rotate.collect::<Vec<_>>().join(" or ");
    let store = scope.store_path(&folder);
    let store = workspace.display_path(&store);
    let fetch = targets.contains(Hosts.name()).then(|| {
        let fetch = fetch_command(cluster);
        format!("\nif {cluster} runs on its hosts, `{fetch}` gets the values that it runs with, and keeps a backup of the others")
    });
    let fetch = fetch.unwrap_or_default();
    let only = match scope {
        Scope::Deployed => "",
        Scope::Local => " --on local",
    };
    Err(Failure::Machine(format!(
        "{store} and its copies disagree about secrets that a running cluster cannot change all at once:{lines}{fetch}\nif {store} has the values that {cluster} runs with, as when it came from a colleague, or if there is no data yet, run `cargo xtask secrets {cluster} --allow-danger{only}`; that only updates the copies in this clone\nif you edited the values to rotate them, run {rotate}\nif you edited or deleted them by mistake, put the values from the copies back into {store} and run the command again"
    )))
}

/// Warns about secrets of hosts that no longer have members. Only the operator knows whether such a host still runs.
fn warn_of_leftovers(
    workspace: &Workspace,
    compiled: &Compiled,
    folder: &Utf8Path,
) -> Result<(), Failure> {
    let hosts = folder.join(Hosts.name());
    let wanted = copies::required_copies(compiled);
    let entries = match hosts.read_dir_utf8() {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(Failure::Machine(format!("{hosts}: {error}"))),
    };
    for entry in entries {
        let entry = entry?;
        let copy = entry.path().join(".env");
        if !wanted.contains_key(&format!("{}/{}", Hosts.name(), entry.file_name())) && copy.exists()
        {
            eprint(&format!(
                "{WARNING}warning:{WARNING:#} {} has secrets of a host that no longer has any services: delete the file\n",
                workspace.display_path(&copy)
            ));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests;
