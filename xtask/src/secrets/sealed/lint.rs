//! What `check` can say about sealed secrets without a key and without `age`, as in the job of a pull request.

use std::collections::BTreeMap;

use fs_err as fs;
use lurus_spec::ir::Compiled;

use super::super::declared::declared;
use super::super::scope::Scope;
use super::super::tls;
use super::age::is_complete;
use super::folder::{Folder, KEY};
use super::key::published;
use crate::drift::few;
use crate::outcome::Failure;
use crate::workspace::Workspace;

/// The problems that would stop a rollout, each with what to type.
pub(crate) fn lint(workspace: &Workspace, compiled: &Compiled) -> Result<Vec<String>, Failure> {
    let (folder, mut problems) = (Folder::of(workspace, compiled), Vec::new());
    if !folder.exists() {
        return Ok(problems);
    }
    if let Err(Failure::Machine(why)) = published(&folder) {
        problems.push(why);
    }
    let mut files = folder.read()?;
    let key = fs::read(folder.file(KEY)).unwrap_or_default();
    files.insert(KEY.to_owned(), key);
    let mut seen = BTreeMap::new();
    for (name, sealed) in &files {
        if !is_complete(sealed) {
            problems.push(folder.damaged(name));
        } else if let Some(other) = seen.insert(sealed, name) {
            let shown = folder.shown();
            problems.push(format!(
                "{shown}/{name}.age and {other}.age are the same file: `git log --stat -- {shown}` shows which was overwritten; restore it with `git checkout COMMIT -- FILE`"
            ));
        }
    }
    let mut generated = Vec::new();
    for (name, secret) in declared(compiled, Scope::Deployed) {
        match &secret.given {
            Some(from) if !files.contains_key(&name) => problems.push(format!(
                "{} lacks {name} ({from}): pipe its value into `{} {name}`",
                folder.shown(),
                folder.command("set")
            )),
            Some(_) => {}
            None => generated.push(name),
        }
    }
    generated.extend(tls::certificate_files(workspace, compiled));
    generated.retain(|name| !files.contains_key(name));
    if !generated.is_empty() {
        problems.push(format!(
            "{} lacks {}: a reader runs `cargo xtask secrets {}`, and commits the folder",
            folder.shown(),
            few(&generated),
            compiled.name
        ));
    }
    Ok(problems)
}
