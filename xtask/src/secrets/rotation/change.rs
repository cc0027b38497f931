//! Which secrets change, from which value to which.

use std::collections::{BTreeMap, BTreeSet};

use camino::Utf8Path;
use lurus_spec::plan::{Plan, Secret};

use super::super::advice::stepwise_change;
use super::super::declared::{is_encryption_key, rotation_blocker};
use super::super::key_format::random_value;
use super::super::store::PreviousValue;
use super::super::value::variable;
use crate::system::outcome::Failure;
use crate::system::target::On;
use crate::system::terminal::{WARNING, eprint};

pub(crate) struct Values {
    pub(crate) new: String,
    pub(crate) old: String,
}

/// The secrets that change: those whose change has begun, and those that are named; all but the applications' keys if there are none of either.
///
/// `written` has the values that the cluster still runs with where somebody wrote another one into the store. That is then the new
/// value, as if it had been generated.
pub(super) fn changes<'p>(
    plan: &'p Plan,
    on: On,
    store: &Utf8Path,
    names: &[String],
    values: &BTreeMap<String, String>,
    in_progress: &BTreeMap<String, PreviousValue>,
    written: &BTreeMap<String, String>,
) -> Result<Vec<(&'p Secret, Values)>, Failure> {
    let secrets = plan.secrets.iter();
    let variables: Vec<String> = secrets.map(|one| one.name.env_name().to_string()).collect();
    let named = names
        .iter()
        .map(|name| variable(&plan.folder, &variables, name));
    let named: BTreeSet<String> = named.collect::<Result<_, Failure>>()?;
    let is_all = named.is_empty() && in_progress.is_empty();
    let mut changes = Vec::new();
    for secret in &plan.secrets {
        let name = secret.name.env_name().to_string();
        let is_named = named.contains(&name);
        let has_begun = in_progress.get(&name);
        if !is_all && !is_named && has_begun.is_none() {
            continue;
        }
        let Some(value) = values.get(&name) else {
            if !is_named && secret.given.is_some() {
                continue;
            }
            let cluster = &plan.folder;
            return Err(Failure::Machine(format!(
                "{name} has no value yet: run `cargo xtask secrets {cluster}`"
            )));
        };
        let runs_with = written.get(&name).or(has_begun.map(|old| &old.value));
        if let Some(why) = rotation_blocker(plan, secret) {
            if is_named || runs_with.is_some() {
                let back =
                    runs_with.map_or_default(|_| format!(" Put the old value back into {store}."));
                return Err(Failure::Machine(format!(
                    "{name} cannot be rotated. {why}{back}"
                )));
            }
            eprint(&format!("{WARNING}skipped:{WARNING:#} {name}. {why}\n"));
            continue;
        }
        if is_all && is_encryption_key(plan, secret) {
            let command = stepwise_change(plan.folder.as_str(), &[&name], on.name());
            eprint(&format!(
                "{WARNING}skipped:{WARNING:#} {name}. An application may have encrypted data with it. `{command}` replaces it, and keeps the old value.\n"
            ));
            continue;
        }
        let (new, old) = match (runs_with, &secret.given) {
            (Some(old), _) => (value.clone(), old.clone()),
            (None, None) => (random_value(secret.form)?, value.clone()),
            (None, Some(_)) if is_named && plan.is_login(&secret.name) => {
                return Err(Failure::Machine(format!(
                    "{name} is a registry login, which no member has: write the new value into {store}, and `cargo xtask rollout {}` uses it",
                    plan.folder
                )));
            }
            (None, Some(from)) if is_named => {
                return Err(Failure::Machine(format!(
                    "{name} comes from a third party ({from}): write the new value into {store}, and run the command again; if it is there already, `cargo xtask status {0}` with the same `--on` shows whether the cluster has it",
                    plan.folder
                )));
            }
            (None, Some(_)) => continue,
        };
        changes.push((secret, Values { new, old }));
    }
    Ok(changes)
}
