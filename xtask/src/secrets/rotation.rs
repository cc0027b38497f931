//! What a rotation of passwords reads and writes in the store. Other targets of the same store keep the old values.

mod change;
mod finished;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::TryLockError;

use camino::Utf8PathBuf;
use fs_err as fs;
use lurus_spec::Compiled;
use lurus_spec::file_tree::digest;
use lurus_spec::literal::Name;

use self::change::{Values, changes};
use super::advice::{fetch_command, stepwise_change};
use super::declared::{declared_secrets, deployed_by_rollout, secrets_in_urls};
use super::distribute::{drifted_copies, write_copies};
use super::file::{parent, read, write_private};
use super::migrations::split_local_store;
use super::scope::{Scope, target_of};
use super::store::{PreviousValue, parse, pending_old_values, with_pending, with_rotation_ended};
use super::value::validate;
use super::{copies, previous_values, sealed, store};
use crate::planner::rotation::Change;
use crate::repo::sync::Lock;
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;
use crate::system::target::On;

/// The store of one target. No other rotation can open it until this is dropped, even by a kill.
pub(crate) struct Store<'a> {
    pub(crate) workspace: &'a Workspace,
    compiled: &'a Compiled,
    on: On,
    /// The folder around `generated`, because `gen` replaces the folders in it.
    lock_file: fs::File,
}

impl Drop for Store<'_> {
    /// A program that starts in another thread has the file open too, for a moment.
    fn drop(&mut self) {
        let _ = self.lock_file.file().unlock();
    }
}

/// A rotation that the operator has yet to confirm.
pub(crate) struct PendingRotation {
    /// What the store had when it was planned.
    text: String,
    /// By the names of their variables.
    pub(crate) values: BTreeMap<String, Values>,
}

impl<'a> Store<'a> {
    pub(crate) fn open(
        workspace: &'a Workspace,
        compiled: &'a Compiled,
        on: On,
    ) -> Result<Self, Failure> {
        let lock_file = fs::File::open(parent(&workspace.generated))?;
        match lock_file.file().try_lock() {
            Ok(()) => Ok(Self {
                workspace,
                compiled,
                on,
                lock_file,
            }),
            Err(TryLockError::WouldBlock) => Err(Failure::Machine(
                "another rotation is running: wait until it has finished".to_owned(),
            )),
            Err(TryLockError::Error(error)) => Err(error.into()),
        }
    }

    /// Puts into the copies which of its [earlier values](previous_values) a secret has in the cluster, because a rotation starts from them.
    /// `digests` has those of the lines of a host, or else of Kubernetes.
    pub(crate) fn learn_running_values(
        &self,
        without: &[String],
        digests: impl Fn(Option<&str>) -> Result<BTreeMap<String, String>, Failure>,
    ) -> Result<(), Failure> {
        let (compiled, folder) = (self.compiled, self.folder());
        let _lock = Lock::exclusive(&self.workspace.generated)?;
        split_local_store(compiled, &folder)?;
        let text = self.text()?;
        let (values, names) = (self.values(&text)?, deployed_by_rollout(compiled));
        if self.on == On::Local || !pending_old_values(&text).is_empty() {
            return Ok(());
        }
        let has_earlier = |name: &String| store::previous_values(&text, name).next().is_some();
        let mut running = Vec::new();
        for (copy_dir, wanted) in copies::required_copies(compiled) {
            let host = copy_dir.split_once('/').map(|(_, host)| host);
            let is_skipped = without.iter().any(|down| Some(down.as_str()) == host);
            if self.is_for_target(&copy_dir) && !is_skipped && wanted.secrets().any(has_earlier) {
                running.push((digests(host)?, copy_dir, wanted));
            }
        }
        let text = previous_values::with_previous_values(compiled, &folder, text, |name| {
            names.contains(name)
        })?;
        write_private(&self.store_path(), &text)?;
        for (digests, copy_dir, wanted) in running {
            let host_values = previous_values::recognized_values(&text, &wanted, &digests);
            let values = values
                .clone()
                .into_iter()
                .chain(host_values.clone())
                .collect();
            let is_pinned = |name: &str| !host_values.contains_key(name);
            write_copies(compiled, &folder, &values, |one| one == copy_dir, is_pinned)?;
        }
        Ok(())
    }

    /// The secrets whose rotation has begun, and those that are named; all but the applications' keys if there are none of either.
    pub(crate) fn pending(
        &self,
        names: &[String],
    ) -> Result<(PendingRotation, Vec<Change<'a>>), Failure> {
        let (plan, text) = (&self.compiled.plans[self.on.name()], self.text()?);
        let (stored, old_values) = (self.values(&text)?, pending_old_values(&text));
        self.end_undeclared(&old_values)?;
        if let Some((name, old)) = old_values
            .iter()
            .find(|(_, old)| old.target() != self.on.name())
        {
            return Err(Failure::Machine(format!(
                "the rotation of {name} is unfinished on another target: first run `{}`",
                old.command
            )));
        }
        let written = self.edited_values(&stored)?;
        self.ensure_two_values(&old_values, &written, &self.resume_command())?;
        let (mut values, mut all) = (BTreeMap::new(), Vec::new());
        let display_path = self.display_path();
        for (secret, both) in changes(
            plan,
            self.on,
            &display_path,
            names,
            &stored,
            &old_values,
            &written,
        )? {
            let mut change = Change::new(plan, self.on, secret);
            change.is_resumed = old_values.contains_key(&change.variable);
            change.is_distributed = change.is_resumed && !written.contains_key(&change.variable);
            if change.is_resumed {
                let members = finished::finished_members(&text, &change.variable, &both.new);
                change.finished_members = members.into_iter().map(str::to_owned).collect();
            }
            values.insert(change.variable.clone(), both);
            all.push(change);
        }
        Ok((PendingRotation { text, values }, all))
    }

    /// Writes the new values, each with the old one in the next line.
    pub(crate) fn begin(
        &self,
        pending: &PendingRotation,
        changes: &[Change<'_>],
    ) -> Result<(), Failure> {
        self.edit(|mut text| {
            if text != pending.text {
                let why = "somebody has edited the secrets in the meantime";
                return Err(Failure::Machine(why.to_owned()));
            }
            for Change {
                variable,
                is_resumed,
                ..
            } in changes
            {
                let Values { new, old } = &pending.values[variable];
                if !is_resumed {
                    text = with_pending(&text, variable, new, &self.previous_value(old));
                }
                // Members may get another value than in the last run.
                text = finished::retain_value(&text, variable, new);
            }
            Ok(text)
        })
    }

    /// Ends a rotation that has not reached its data store. The new value stays as a comment, in case only the answer was lost.
    pub(crate) fn abort(&self, pending: &PendingRotation, name: &str) -> Result<(), Failure> {
        let Values { new, old } = &pending.values[name];
        self.edit(|text| {
            let swapped = with_pending(
                &with_rotation_ended(&text, name, false),
                name,
                old,
                &self.previous_value(new),
            );
            Ok(finished::without_comment(
                &with_rotation_ended(&swapped, name, true),
                name,
            ))
        })
    }

    /// Gives the copies of the target the value of one secret.
    pub(crate) fn distribute_secret(&self, name: &str) -> Result<(), Failure> {
        let is_wanted = |folder: &str| self.is_for_target(folder);
        let is_pinned = |other: &str| other != name;
        self.write(|| {
            let values = self.values(&self.text()?)?;
            write_copies(self.compiled, &self.folder(), &values, is_wanted, is_pinned).map(drop)
        })
    }

    /// Notes that members have the new values of these secrets.
    pub(crate) fn record_finished_members(
        &self,
        pending: &PendingRotation,
        names: &[&str],
        members: &[Name],
    ) -> Result<(), Failure> {
        self.edit(|mut text| {
            for name in names {
                for member in members {
                    text = finished::with_member(
                        &text,
                        name,
                        &pending.values[*name].new,
                        member.as_str(),
                    );
                }
            }
            Ok(text)
        })
    }

    /// Forgets the old value, unless data may still need it.
    pub(crate) fn end(&self, change: &Change<'_>) -> Result<(), Failure> {
        let (name, is_needed) = (
            &change.variable,
            change.secret.is_stored_in_data || change.is_encryption_key,
        );
        self.edit(|text| {
            Ok(finished::without_comment(
                &with_rotation_ended(&text, name, is_needed),
                name,
            ))
        })
    }

    /// Where the old value of a key is after its rotation.
    pub(crate) fn previous_key_path(&self, name: &str) -> String {
        store::previous_value_hint(&self.display_path(), name)
    }

    /// The command that resumes a rotation.
    pub(crate) fn resume_command(&self) -> String {
        stepwise_change(self.compiled.name.as_str(), &[], self.on.name())
    }

    fn previous_value(&self, value: &str) -> PreviousValue {
        PreviousValue {
            value: value.to_owned(),
            command: self.resume_command(),
        }
    }

    /// Its path, for messages.
    pub(crate) fn display_path(&self) -> Utf8PathBuf {
        self.workspace.display_path(&self.store_path()).to_owned()
    }

    /// Says if a host has other files or secrets than this clone, given the digest of each file there.
    pub(crate) fn host_drift(
        &self,
        host: &str,
        digests: &BTreeMap<String, String>,
    ) -> Option<String> {
        let folder = format!("{}/{}/{host}/", self.compiled.name, self.on.name());
        // Without the copy, nothing shows that the values of this clone are those of the host.
        let secrets = fs::read(self.workspace.generated.join(&folder).join(".env"));
        let has_secrets = secrets.is_ok_and(|text| digests.get(".env") == Some(&digest(&text)));
        let has_files = self.compiled.tree.iter().all(|(path, file)| {
            let path = path.as_str().strip_prefix(&folder);
            path.is_none_or(|path| digests.get(path) == Some(&file.digest()))
        });
        (!has_secrets || !has_files).then(|| {
            format!(
                "{host} does not have the current files and secrets of this clone; if a colleague \
                 has changed them, run `git pull`, or `{}` if they are not sealed",
                fetch_command(&self.compiled.name)
            )
        })
    }

    /// Refuses a value that was edited after members had got the one before it. Steps know only one old value.
    fn ensure_two_values(
        &self,
        old_values: &BTreeMap<String, PreviousValue>,
        written: &BTreeMap<String, String>,
        go_on: &str,
    ) -> Result<(), Failure> {
        let is_third = |name: &str, old: &PreviousValue| {
            let written = written.get(name);
            written.is_some_and(|written| *written != old.value)
        };
        let Some((name, _)) = old_values.iter().find(|(name, old)| is_third(name, old)) else {
            return Ok(());
        };
        let copies = self.folder().join(self.on.name());
        Err(Failure::Machine(format!(
            "{name} was edited during its rotation, and members have two other values: copy its value from the .env files in {} into {}, and run `{go_on}`",
            self.workspace.display_path(&copies),
            self.workspace.display_path(&self.store_path())
        )))
    }

    /// Ends changes of secrets that their target does not have any more: nobody can go on with them, and `up` waits for their end.
    fn end_undeclared(&self, old_values: &BTreeMap<String, PreviousValue>) -> Result<(), Failure> {
        let is_there = |name: &str, old: &PreviousValue| {
            let plan = self.compiled.plans.get(old.target());
            let mut secrets = plan.into_iter().flat_map(|plan| &plan.secrets);
            secrets.any(|secret| secret.name.env_name().as_str() == name)
        };
        let removed = old_values.iter().filter(|(name, old)| !is_there(name, old));
        let removed: Vec<&str> = removed.map(|(name, _)| name.as_str()).collect();
        if removed.is_empty() {
            return Ok(());
        }
        self.edit(|text| {
            let names = removed.iter();
            Ok(names.fold(text, |text, name| {
                finished::without_comment(&with_rotation_ended(&text, name, true), name)
            }))
        })?;
        Err(Failure::Machine(format!(
            "the rotation of {} was interrupted, and no component there declares it any more: nothing is left to do, and the old value stays in the secrets file as a comment; to rotate other secrets, run the command again",
            removed.join(" and ")
        )))
    }

    /// The text of the store.
    fn text(&self) -> Result<String, Failure> {
        let path = self.store_path();
        read(&path)?.ok_or_else(|| {
            let next_step = match self.on {
                On::Hosts => format!("run `{}`", fetch_command(&self.compiled.name)),
                On::Local => format!("`cargo xtask up {}` creates it", self.compiled.name),
                On::K3s => "it is on the machine from which the cluster was started".to_owned(),
            };
            Failure::Machine(format!(
                "there is no {}: {next_step}",
                self.workspace.display_path(&path)
            ))
        })
    }

    fn scope(&self) -> Scope {
        Scope::of(self.on.name())
    }

    fn store_path(&self) -> Utf8PathBuf {
        self.scope().store_path(&self.folder())
    }

    fn folder(&self) -> Utf8PathBuf {
        let cluster = self.compiled.name.as_str();
        self.workspace.generated.join(cluster)
    }

    /// Changes the text of the store.
    fn edit(&self, change: impl FnOnce(String) -> Result<String, Failure>) -> Result<(), Failure> {
        self.write(|| write_private(&self.store_path(), &change(self.text()?)?).map(drop))
    }

    /// Changes files of the store or its copies. They are sealed before any member gets them.
    pub(crate) fn write<T>(
        &self,
        change: impl FnOnce() -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let lock = Lock::exclusive(&self.workspace.generated)?;
        let changed = change()?;
        if self.scope() == Scope::Deployed {
            sealed::save(self.workspace, self.compiled, &lock)?;
        }
        Ok(changed)
    }

    /// The values in the store.
    fn values(&self, text: &str) -> Result<BTreeMap<String, String>, Failure> {
        let compiled = self.compiled;
        let (found, mut problems) = parse(text);
        if problems.is_empty() {
            problems = validate(
                &found,
                &declared_secrets(compiled, self.scope()),
                &secrets_in_urls(compiled),
            );
        }
        if !problems.is_empty() {
            let path = self.store_path();
            return Err(Failure::Machine(format!(
                "{} cannot be used:\n  {}",
                self.workspace.display_path(&path),
                problems.join("\n  ")
            )));
        }
        let values = found.into_iter().map(|(name, (value, _))| (name, value));
        Ok(values.filter(|(_, value)| !value.is_empty()).collect())
    }

    /// The values that the target still has of secrets that somebody edited in the store.
    fn edited_values(
        &self,
        values: &BTreeMap<String, String>,
    ) -> Result<BTreeMap<String, String>, Failure> {
        let others = drifted_copies(self.compiled, self.scope(), &self.folder(), values)?;
        let local = others
            .into_iter()
            .filter(|(folder, _)| self.is_for_target(folder));
        Ok(local.flat_map(|(_, others)| others).collect())
    }

    /// Whether a copy in this folder is for the target.
    fn is_for_target(&self, folder: &str) -> bool {
        target_of(folder) == self.on.name()
    }

    /// Names the other targets whose files have the old values: the cluster may run there too.
    pub(crate) fn other_targets(&self, changes: &[Change<'_>]) -> Result<String, Failure> {
        let names = Vec::from_iter(changes.iter().map(|change| change.variable.as_str()));
        let values = self.values(&self.text()?)?;
        let others = drifted_copies(self.compiled, self.scope(), &self.folder(), &values)?;
        let mut previous: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for (folder, others) in &others {
            let kept = names.iter().filter(|name| others.contains_key(**name));
            previous.entry(target_of(folder)).or_default().extend(kept);
        }
        previous.retain(|_, names| !names.is_empty());
        if previous.is_empty() {
            return Ok(String::new());
        }
        let cluster = &self.compiled.name;
        let mut text =
            format!("other targets keep the old values, because {cluster} may run there too:\n");
        for (target, names) in previous {
            let names: Vec<&str> = names.into_iter().collect();
            let command = stepwise_change(cluster.as_str(), &names, target);
            text += &format!("  {target}: `{command}`\n");
        }
        text += &format!(
            "if it runs nowhere else, `cargo xtask secrets {cluster} --allow-danger` copies the new values\n"
        );
        Ok(text)
    }
}
