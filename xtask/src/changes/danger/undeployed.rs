//! Knows clusters that have no data on servers yet.
//!
//! A cluster runs only with its secrets. This clone sees its own. For other clones, `lurus new` writes a mark beside the consents,
//! which the first secrets for servers remove.

use std::collections::BTreeSet;

use camino::{Utf8Path, Utf8PathBuf};
use fs_err as fs;
use lurus_spec::plan::Platform as _;
use lurus_spec::targets::hosts::Hosts;
use walkdir::WalkDir;

use super::Consents;
use crate::repo::commit::{Git, may_be_shared};
use crate::repo::workspace::Workspace;
use crate::system::terminal::{WARNING, eprint};

pub(super) const MARK: &str = "never-deployed";

/// Whether a cluster cannot have run on servers. If that is not certain, it may have.
pub(crate) fn is_undeployed(workspace: &Workspace, cluster: &str) -> bool {
    marked_clusters(workspace).contains(cluster)
        || is_only_local(&workspace.generated.join(cluster))
}

/// The clusters whose marks still hold.
fn marked_clusters(workspace: &Workspace) -> BTreeSet<String> {
    let holds = |cluster: &String| {
        !has_secrets(workspace, cluster) && !was_removed(&workspace.generated, cluster, "--all")
    };
    with_marks(&workspace.generated).filter(holds).collect()
}

fn with_marks(generated: &Utf8Path) -> impl Iterator<Item = String> {
    let folders = fs::read_dir(Consents::folder(generated));
    let folders = folders.into_iter().flatten().flatten();
    let clusters = folders.map(|folder| folder.file_name().to_string_lossy().into_owned());
    clusters.filter(move |cluster| mark(generated, cluster).is_file())
}

/// Removes the marks of the clusters that have got secrets for servers.
pub(crate) fn remove_outdated_marks(workspace: &Workspace) {
    for cluster in with_marks(&workspace.generated).filter(|name| has_secrets(workspace, name)) {
        let mark = mark(&workspace.generated, &cluster);
        let display_path = workspace.display_path(&mark);
        eprint(&match fs::remove_file(&mark) {
            Ok(()) => format!(
                "{WARNING}removed:{WARNING:#} {display_path}; commit that, so that every clone guards the data of {cluster}\n"
            ),
            Err(why) => format!("{WARNING}warning:{WARNING:#} {why}: delete it, and commit that\n"),
        });
    }
}

fn mark(generated: &Utf8Path, cluster: &str) -> Utf8PathBuf {
    Consents::folder(generated).join(cluster).join(MARK)
}

fn has_secrets(workspace: &Workspace, cluster: &str) -> bool {
    let store = workspace.generated.join(cluster).join(Hosts.secrets_file());
    store.exists() || workspace.secrets_dir().join(cluster).exists()
}

/// Whether one of these commits has deleted the mark, which a revert may have brought back.
pub(super) fn was_removed(generated: &Utf8Path, cluster: &str, commits: &str) -> bool {
    let root = generated.parent().unwrap_or(generated);
    let path = format!("consent/{cluster}/{MARK}");
    let deletions = [
        "log",
        "--full-history",
        "--no-renames",
        "--diff-filter=D",
        "--format=%h",
    ];
    let answers = Git(root).try_run(&[&deletions[..], &[commits, "--", &path]].concat());
    matches!(answers, Ok(Ok(said)) if !said.is_empty())
}

/// Whether no other machine can have the folder of a cluster, and this one has no secrets in it.
fn is_only_local(folder: &Utf8Path) -> bool {
    let mut needs_secrets = false;
    for file in WalkDir::new(folder) {
        let Ok(file) = file else { return false };
        let name = file.file_name().to_string_lossy();
        if name == ".env" {
            return false;
        }
        // Only a cluster without any secret starts without that file.
        needs_secrets |= name.starts_with("docker-compose.")
            && fs::read_to_string(file.path()).is_ok_and(|text| text.contains("${"));
    }
    needs_secrets && !may_be_shared(folder)
}
