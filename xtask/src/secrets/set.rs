//! `secrets set`: takes the value of one secret from standard input, so that it is on no command line.

use std::collections::BTreeSet;
use std::io::{self, IsTerminal as _, Read as _};

use fs_err as fs;
use lurus_spec::Compiled;
use lurus_spec::plan::Platform as _;
use lurus_spec::targets::hosts::Hosts;
use lurus_spec::text_file;

use super::advice::stepwise_change;
use super::declared::{data_secrets, declared_secrets, deployed_by_rollout, secrets_in_urls};
use super::distribute::drifted_copies;
use super::file::write_private;
use super::scope::{Scope, target_of};
use super::store::{self, StoreEntries};
use super::value::{validate, variable};
use super::{multiline, previous_values, sealed};
use crate::repo::sync::Lock;
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;
use crate::system::terminal::{SUCCESS, print};

/// The size limit of a value. Linux passes no variable of twice this size to a program.
const MAX_LENGTH: usize = 64 * 1024;

pub(crate) fn set(workspace: &Workspace, compiled: &Compiled, name: &str) -> Result<(), Failure> {
    let (cluster, scope) = (&compiled.name, Scope::Deployed);
    let secrets = declared_secrets(compiled, scope);
    if name.contains('=') || io::stdin().is_terminal() {
        return Err(Failure::Usage(format!(
            "the value comes from a pipe or a file, so that it is not shown: `cargo xtask secrets set {cluster} NAME < FILE`"
        )));
    }
    let name = &variable(cluster, &Vec::from_iter(secrets.keys().cloned()), name)?;
    let value = &read_input()?;
    let found = StoreEntries::from([(name.clone(), (value.clone(), 1))]);
    let mut problems = multiline::validate(&found, compiled);
    problems.extend(validate(&found, &secrets, &secrets_in_urls(compiled)));
    if let Some(why) = problems.first() {
        return Err(Failure::Machine(format!("standard input, {why}")));
    }
    let mut message = format!("{SUCCESS}set:{SUCCESS:#} {name} of {cluster}\n");
    if !sealed::save_first_value(workspace, compiled, name, value)? {
        sealed::open(workspace, compiled)?;
        for target in replace(workspace, compiled, name, value, &mut message)? {
            let rotate = stepwise_change(cluster.as_str(), &[name], &target);
            let command =
                match target == Hosts.name() && deployed_by_rollout(compiled).contains(name) {
                    true => format!("cargo xtask rollout {cluster}"),
                    false => rotate,
                };
            message += &format!("  if {cluster} runs on {target}, `{command}` deploys it\n");
        }
    }
    print(&message)?;
    sealed::remind_to_commit(workspace, compiled)
}

fn read_input() -> Result<String, Failure> {
    let mut bytes = Vec::new();
    let limit = MAX_LENGTH as u64 + 1;
    io::stdin().take(limit).read_to_end(&mut bytes)?;
    let text = str::from_utf8(&bytes).map(text_file::content);
    let why = match text.map(|text| text.trim_end_matches(['\r', '\n'])) {
        _ if bytes.len() > MAX_LENGTH => "is longer than 64 KiB",
        Err(_) => "is not UTF-8: pipe it through `base64 -w 0`, or convert it",
        Ok("") => "is empty: check the command that prints it",
        // Its file gets every byte, also the last line break.
        Ok(text) if text.contains('\n') => {
            match multiline::escape_multiline(&String::from_utf8_lossy(&bytes)) {
                value if value.len() > MAX_LENGTH => "is longer than 64 KiB",
                value => return Ok(value),
            }
        }
        Ok(text) => return Ok(text.to_owned()),
    };
    Err(Failure::Machine(format!(
        "nothing was changed, because the value on standard input {why}"
    )))
}

/// Writes the value into the store, and returns the targets whose copies had another one. Adds to `message` where a replaced key is kept.
fn replace(
    workspace: &Workspace,
    compiled: &Compiled,
    name: &str,
    value: &str,
    message: &mut String,
) -> Result<BTreeSet<String>, Failure> {
    let lock = Lock::exclusive(&workspace.generated)?;
    let folder = workspace.generated.join(compiled.name.as_str());
    let path = Scope::Deployed.store_path(&folder);
    if !path.exists() {
        return Err(Failure::Machine(format!(
            "there is no {}: first run `cargo xtask secrets {}`",
            workspace.display_path(&path),
            compiled.name
        )));
    }
    let text = fs::read_to_string(&path)?;
    if let Some(old) = store::pending_old_values(&text).get(name) {
        return Err(Failure::Machine(format!(
            "the rotation of {name} is unfinished: run `{}` to resume",
            old.command
        )));
    }
    let mut changed = store::with_value(&text, name, value);
    if let Some(old) = store::values(store::parse(&text).0).get(name)
        && old != value
    {
        if deployed_by_rollout(compiled).contains(name) {
            // A pipeline may have deployed it, whatever the copies have.
            changed = store::with_replaced(&changed, name, old);
        } else if data_secrets(compiled).keys.contains(name) {
            changed = store::with_former(&changed, name, old);
            *message += &store::previous_value_hint(workspace.display_path(&path), name);
        }
    }
    write_private(&path, &changed)?;
    let values = [(name.to_owned(), value.to_owned())].into();
    let copies = drifted_copies(compiled, Scope::Deployed, &folder, &values)?.into_iter();
    previous_values::update_copies(compiled, &folder)?;
    sealed::save(workspace, compiled, &lock)?;
    let outdated = copies.filter(|(_, others)| !others.is_empty());
    Ok(outdated
        .map(|(copy_dir, _)| target_of(&copy_dir).to_owned())
        .collect())
}
