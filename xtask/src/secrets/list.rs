//! Which secrets a cluster declares, and which of them this clone has. No value leaves this module.

use lurus_spec::Compiled;
use lurus_spec::plan::Secret;

use super::declared::declared_secrets;
use super::file::read;
use super::scope::Scope;
use super::scratch::ScratchCopy;
use super::store;
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;

pub(crate) struct ListedSecret<'c> {
    pub(crate) variable: String,
    pub(crate) secret: &'c Secret,
    pub(crate) state: State,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    Set,
    Missing,
    /// Its rotation is unfinished.
    Rotating,
}

/// The secrets of one store, sorted by variable. It changes nothing in the clone.
pub(crate) fn list<'c>(
    workspace: &Workspace,
    compiled: &'c Compiled,
    scope: Scope,
) -> Result<Vec<ListedSecret<'c>>, Failure> {
    let scratch = ScratchCopy::with_unsealed(workspace, compiled, scope)?;
    let current = scratch.as_ref().map_or(workspace, |copy| &copy.workspace);
    let path = |of: &Workspace| scope.store_path(&of.generated.join(compiled.name.as_str()));
    let text = read(&path(current))?.unwrap_or_default();
    let (found, problems) = store::parse(&text);
    if let Some(problem) = problems.first() {
        let path = path(workspace);
        return Err(Failure::Machine(format!(
            "{}: {problem}",
            workspace.display_path(&path)
        )));
    }
    let (values, old_values) = (store::values(found), store::pending_old_values(&text));
    let secrets = declared_secrets(compiled, scope).into_iter();
    let listed = secrets.map(|(variable, secret)| {
        let state = match (
            old_values.contains_key(&variable),
            values.contains_key(&variable),
        ) {
            (true, _) => State::Rotating,
            (false, true) => State::Set,
            (false, false) => State::Missing,
        };
        ListedSecret {
            variable,
            secret,
            state,
        }
    });
    Ok(listed.collect())
}
