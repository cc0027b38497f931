//! Until 0.2.0, `local` shared the store of the other targets. This gives an existing local cluster its own store, with the values that
//! its volumes have. Whatever writes a store calls it first, so that commands which only read leave a clone as it is.

use std::collections::BTreeMap;

use camino::Utf8Path;
use fs_err as fs;
use lurus_spec::Compiled;
use lurus_spec::plan::Platform as _;
use lurus_spec::targets::local::Local;

use super::copies;
use super::declared::declared_secrets;
use super::file::{parent, read, write_private};
use super::scope::Scope;
use super::store::{
    self, parse, pending_old_values, with_pending, with_rotation_ended, with_value,
};
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;
use crate::system::terminal::pluralize;

/// Creates the local store from `local/.env`, if only that exists. The caller holds the lock of the generated files.
pub(super) fn split_local_store(compiled: &Compiled, folder: &Utf8Path) -> Result<(), Failure> {
    let [own_path, shared_path] =
        [Scope::Local, Scope::Deployed].map(|scope| scope.store_path(folder));
    if own_path.exists() {
        return Ok(());
    }
    let Some(copy) = read(&folder.join(Local.name()).join(".env"))? else {
        return Ok(());
    };
    let [local, deployed] =
        [Scope::Local, Scope::Deployed].map(|scope| declared_secrets(compiled, scope));
    let wanted = copies::required_copies(compiled);
    let lines = store::values(parse(&copy).0).into_iter();
    let values = lines.map(|(variable, line)| copies::parse_line(&wanted, &variable, &line));
    // What only other targets declare, such as the key of a bucket, stays with them.
    let values =
        values.filter(|(name, _)| local.contains_key(name) || !deployed.contains_key(name));
    let values: BTreeMap<String, String> = values.collect();
    let mut header = store::header(&compiled.name, Scope::Local);
    for (name, value) in &values {
        header = with_value(&header, name, value);
    }

    let before = read(&shared_path)?.unwrap_or_default();
    let (mut shared, shared_values) = (before.clone(), store::values(parse(&before).0));
    for (name, old) in pending_old_values(&before) {
        if let Some(new) = shared_values
            .get(&name)
            .filter(|_| old.target() == Local.name())
        {
            header = with_pending(&with_value(&header, &name, new), &name, new, &old);
            shared = with_rotation_ended(&shared, &name, true);
        }
    }
    fs::create_dir_all(parent(&own_path))?;
    write_private(&own_path, &header)?;
    if shared != before {
        write_private(&shared_path, &shared)?;
    }
    Ok(())
}

/// The warning about generated secrets that have the same value in both stores. `values` are those of `local`.
pub(super) fn shared_values_warning(
    workspace: &Workspace,
    compiled: &Compiled,
    folder: &Utf8Path,
    values: &BTreeMap<String, String>,
) -> Option<String> {
    let [own, shared] = [Scope::Local, Scope::Deployed].map(|scope| scope.store_path(folder));
    // `up` works without that store, also if it cannot be read.
    let others = store::values(parse(&read(&shared).ok()??).0);
    let same = declared_secrets(compiled, Scope::Deployed)
        .into_iter()
        .filter(|(name, secret)| {
            secret.given.is_none()
                && values
                    .get(name)
                    .is_some_and(|own| others.get(name) == Some(own))
        });
    let (same, cluster) = (same.count(), &compiled.name);
    (same > 0).then(|| {
        format!(
            "`local` still shares {} with production ({}), because its volumes may need them\nto give it its own, run `cargo xtask secrets rotate {cluster} --on local` while it runs, and then the commands that it prints for keys\nif you do not need its data, run `cargo xtask down {cluster} --volumes` instead, and delete {} and {}",
            pluralize(same, "secret"),
            workspace.display_path(&shared),
            workspace.display_path(&own),
            workspace.display_path(&folder.join(Local.name()).join(".env"))
        )
    })
}
