//! Writes the `.env` copies of a store, and finds those that have other values.

use std::collections::BTreeMap;

use camino::{Utf8Path, Utf8PathBuf};
use fs_err as fs;
use lurus_spec::Compiled;

use super::file::{parent, read, write_private};
use super::scope::{Scope, target_of};
use super::store::parse;
use super::{copies, rendered_files};
use crate::system::outcome::Failure;

/// Writes the copies in these folders of a cluster, and returns those that changed. Secrets that are held keep the value that each
/// copy has. A copy that lacks one gets it from the others of its target: a new host has to join members that may run with an
/// older value than that in the store.
pub(super) fn write_copies(
    compiled: &Compiled,
    folder: &Utf8Path,
    values: &BTreeMap<String, String>,
    is_wanted: impl Fn(&str) -> bool,
    is_pinned: impl Fn(&str) -> bool,
) -> Result<Vec<Utf8PathBuf>, Failure> {
    let mut known: BTreeMap<String, BTreeMap<String, String>> = BTreeMap::new();
    for (copy_dir, drifted) in drifted_copies_in(compiled, folder, values, &is_wanted)? {
        let known = known.entry(target_of(&copy_dir).to_owned());
        let pinned = drifted.into_iter().filter(|(name, _)| is_pinned(name));
        known.or_insert_with(|| values.clone()).extend(pinned);
    }
    let mut copies = Vec::new();
    for (copy_dir, wanted) in copies::required_copies(compiled) {
        if !is_wanted(&copy_dir) {
            continue;
        }
        let copy = folder.join(&copy_dir).join(".env");
        let (before, _) = parse(&read(&copy)?.unwrap_or_default());
        let store = match Scope::of(&copy_dir) {
            Scope::Deployed => "the .env of the cluster's folder",
            Scope::Local => "secrets/.env",
        };
        let mut text = format!(
            "# Made by `cargo xtask secrets {}` from {store}; do not edit.\n{}",
            compiled.name,
            wanted.updated_text(&before, &known[target_of(&copy_dir)], &is_pinned)
        );
        if Scope::of(&copy_dir) == Scope::Local {
            text +=
                &crate::system::ports::variables(folder, &compiled.plans[target_of(&copy_dir)])?;
        }
        fs::create_dir_all(parent(&copy))?;
        if write_private(&copy, &text)? {
            copies.push(copy);
        }
        rendered_files::refresh(&folder.join(&copy_dir))?;
    }
    Ok(copies)
}

/// The folder of a copy, and values in it, by the names of their secrets.
pub(super) type DriftedCopy = (String, BTreeMap<String, String>);

/// The secrets of which the copies of a store have other values.
pub(super) fn drifted_copies(
    compiled: &Compiled,
    scope: Scope,
    folder: &Utf8Path,
    values: &BTreeMap<String, String>,
) -> Result<Vec<DriftedCopy>, Failure> {
    drifted_copies_in(compiled, folder, values, |copy_dir| scope.has(copy_dir))
}

/// The same for the copies in the wanted folders.
fn drifted_copies_in(
    compiled: &Compiled,
    folder: &Utf8Path,
    values: &BTreeMap<String, String>,
    is_wanted: impl Fn(&str) -> bool,
) -> Result<Vec<DriftedCopy>, Failure> {
    let mut drifted = Vec::new();
    let all = copies::required_copies(compiled).into_iter();
    for (copy_dir, wanted) in all.filter(|(copy_dir, _)| is_wanted(copy_dir)) {
        let (before, _) = parse(&read(&folder.join(&copy_dir).join(".env"))?.unwrap_or_default());
        drifted.push((copy_dir, wanted.differing_values(&before, values)));
    }
    Ok(drifted)
}
