//! Certificates for TLS between members: keeps the [`Store`] of each target complete, and copies to each member what it needs.
//!
//! Each target has its own CA, so that a key for development is worth nothing in production, and so that replacing
//! one CA does not affect the others. The key of a CA is never copied.

mod ca;
mod fetched;
mod openssl;
mod rotation;
mod shared;
mod store;

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use camino::{Utf8Path, Utf8PathBuf};
use fs_err as fs;
use lurus_spec::Compiled;
use lurus_spec::literal::Name;
use lurus_spec::plan::{Content, Plan, Platform as _, Tls};
use lurus_spec::targets::hosts::Hosts;
use lurus_spec::targets::{TARGETS, Target};

use self::ca::{CERTIFICATE_FILE, CertificateAuthority};
use super::certificate::now;
use super::provided::{FOLDER, create_private_dir, write_readable};
use super::scope::Scope;
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;
use crate::system::stray_files::is_stray;
use crate::system::terminal::{WARNING, eprint};

pub(super) use self::ca::INSPECTION_CACHE_FILE;
pub(super) use self::fetched::FetchedTls;
pub(crate) use self::rotation::CanaryBackup;
pub(super) use self::shared::SharedFiles;
pub(crate) use self::store::Store;

/// Creates what is missing on the wanted targets, and updates their copies; returns the folders in which something changed.
pub(crate) fn provide_for(
    workspace: &Workspace,
    compiled: &Compiled,
    is_wanted: impl Fn(&str) -> bool,
) -> Result<BTreeSet<Utf8PathBuf>, Failure> {
    let mut written = BTreeSet::new();
    for store in stores(workspace, compiled).filter(|store| is_wanted(store.target)) {
        if !store.holders.is_empty() {
            written.extend(store.provide(now())?);
            if let Some(why) = store.strictness_warning(now())? {
                eprint(&format!("{WARNING}warning:{WARNING:#} {why}\n"));
            }
            if let Some((why, what)) = store.expiry_warning(now())? {
                let advice = store.advice(what);
                eprint(&format!("{WARNING}warning:{WARNING:#} {why}: {advice}\n"));
            }
        }
    }
    if is_wanted(Hosts.name()) {
        prune(workspace, compiled)?;
    }
    Ok(written)
}

/// Updates the copies on all targets except `local`, and creates nothing.
pub(super) fn distribute(workspace: &Workspace, compiled: &Compiled) -> Result<(), Failure> {
    deployed_stores(workspace, compiled).try_for_each(|store| store.distribute(now()))?;
    prune(workspace, compiled)
}

/// The CAs and certificates that [`provide_for`] would create for these targets.
pub(super) fn to_generate(
    workspace: &Workspace,
    compiled: &Compiled,
) -> Result<Vec<String>, Failure> {
    let all = deployed_stores(workspace, compiled).map(|store| store.to_generate(now()));
    Ok(all.collect::<Result<Vec<_>, _>>()?.concat())
}

/// The files that a team shares, for each of these targets.
pub(super) fn sealed_files<'a>(
    workspace: &'a Workspace,
    compiled: &'a Compiled,
) -> Vec<SharedFiles<'a>> {
    deployed_stores(workspace, compiled)
        .map(SharedFiles::of)
        .collect()
}

/// Whether other clones need the file with this path below `tls.d`.
pub(super) fn is_shared(path: &[&str]) -> bool {
    let [target, inside @ ..] = path else {
        return false;
    };
    let is_needed = match inside {
        [CERTIFICATE_FILE | rotation::ROTATION_FILE]
        | [
            store::CURRENT_DIR | store::NEXT_DIR,
            CERTIFICATE_FILE | ca::KEY_FILE,
        ] => true,
        [
            store::CURRENT_DIR | store::NEXT_DIR,
            member,
            Content::CHAIN | Content::KEY,
        ] => member.parse::<Name>().is_ok(),
        _ => false,
    };
    is_needed && Scope::Deployed.has(target) && TARGETS.iter().any(|one| one.name() == *target)
}

/// The stores that have members, except that of `local`.
fn deployed_stores<'a>(
    workspace: &'a Workspace,
    compiled: &'a Compiled,
) -> impl Iterator<Item = Store<'a>> {
    stores(workspace, compiled)
        .filter(|store| Scope::Deployed.has(store.target) && !store.holders.is_empty())
}

/// Deletes the copies of members that hosts no longer have. Those of `local` stay: they never leave this machine, and members that are yet
/// to be replaced still read them.
fn prune(workspace: &Workspace, compiled: &Compiled) -> Result<(), Failure> {
    let mut wanted = BTreeSet::new();
    for store in deployed_stores(workspace, compiled) {
        wanted.extend(store.holders.iter().map(|holder| store.copy_of(holder)));
    }
    let hosts = workspace.generated.join(compiled.name.as_str());
    for host in entries(&hosts.join(Hosts.name()))? {
        for copy in entries(&host.join(FOLDER).join(Tls::FOLDER))? {
            if !copy.is_dir() {
                fs::remove_file(copy)?;
            } else if !wanted.contains(&copy) {
                fs::remove_dir_all(copy)?;
            }
        }
    }
    Ok(())
}

/// Whether the folder of a cluster has a CA for its hosts, or a part of one. Otherwise [`provide_for`] would make a new one.
pub(super) fn has_ca(cluster: &Utf8Path) -> io::Result<bool> {
    let store = cluster.join(FOLDER).join(Tls::FOLDER).join(Hosts.name());
    let has = |name| entries(&store.join(name)).map(|all| !all.is_empty());
    // At the end of a rotation, `current` is moved away before `next` takes its place.
    Ok(has(store::CURRENT_DIR)?
        || (has(store::NEXT_DIR)? && store.join(rotation::ROTATION_FILE).exists()))
}

/// The stores of all targets of a cluster.
fn stores<'a>(workspace: &'a Workspace, compiled: &'a Compiled) -> impl Iterator<Item = Store<'a>> {
    TARGETS.iter().filter_map(|target| {
        let plan = compiled.plans.get(target.name())?;
        Some(Store::of(workspace, *target, plan))
    })
}

/// What is being replaced on some target, with the command that goes on with it.
pub(super) fn unfinished_rotations(
    workspace: &Workspace,
    compiled: &Compiled,
    scope: Scope,
) -> Result<BTreeMap<String, String>, Failure> {
    let mut all = BTreeMap::new();
    for store in stores(workspace, compiled)
        .filter(|store| scope.has(store.target) && !store.holders.is_empty())
    {
        if let Some((phase, _)) = store.progress()? {
            let what = format!("TLS on {}", store.target);
            all.insert(what, store.rotate_command(phase.replaces()));
        }
    }
    Ok(all)
}

/// What is weak on a target, or expires within the month, and the command that replaces it.
pub(crate) fn expiry_warnings(
    workspace: &Workspace,
    target: &dyn Target,
    plan: &Plan,
) -> Result<Option<(String, String)>, Failure> {
    let store = Store::of(workspace, target, plan);
    Ok(store
        .expiry_warning(now())?
        .map(|(why, what)| (why, store.rotate_command(what))))
}

/// Issues new certificates for the members on hosts if theirs end within the month, or says who can.
pub(crate) fn renew_if_due(
    workspace: &Workspace,
    plan: &Plan,
    can_store: bool,
) -> Result<(), Failure> {
    if let Some(message) = Store::of(workspace, &Hosts, plan).renew_if_due(now(), can_store)? {
        eprint(&format!("{message}\n"));
    }
    Ok(())
}

/// Fills an empty folder with files as a member has them, of an authority that is only for this.
pub(crate) fn create_member_files(folder: &Utf8Path) -> Result<(), Failure> {
    let (own, now) = (folder.with_extension("authority"), now());
    let ca = CertificateAuthority::create(&own, "test", now)?;
    let names = BTreeSet::from(["example.com".to_owned()]);
    ca.issue("test", &names, now)?;
    for file in [Content::CHAIN, Content::KEY] {
        write_readable(&folder.join(file), &fs::read(own.join("test").join(file))?)?;
    }
    write_readable(&folder.join(CERTIFICATE_FILE), ca.roots.as_bytes()).map(drop)
}

/// Gives a folder these files and no others; returns whether anything changed. The folder stays, because a container has it mounted.
fn sync_folder(copy: &Utf8Path, files: &[(&str, String)], prunes: bool) -> Result<bool, Failure> {
    let mut ancestors = copy.ancestors();
    let private = ancestors.find(|folder| folder.file_name() == Some(FOLDER));
    create_private_dir(private.expect("copies are among provided files"), copy)?;
    let mut changed = false;
    for (name, text) in files {
        changed |= write_readable(&copy.join(name), text.as_bytes())?;
    }
    for path in entries(copy)?.into_iter().filter(|_| prunes) {
        if !files.iter().any(|(name, _)| path.ends_with(name)) {
            fs::remove_file(path)?;
            changed = true;
        }
    }
    Ok(changed)
}

/// What is in a folder, except stray files; nothing if there is no such folder.
fn entries(folder: &Utf8Path) -> io::Result<Vec<Utf8PathBuf>> {
    if !folder.is_dir() {
        return Ok(Vec::new());
    }
    let paths = folder.read_dir_utf8()?.map(|entry| Ok(entry?.into_path()));
    paths
        .filter(|path| !path.as_ref().is_ok_and(is_stray))
        .collect()
}

#[cfg(test)]
pub(crate) mod tests;
