//! The description and the files of a pass that is not the last.

use std::os::unix::fs::{PermissionsExt as _, symlink};

use camino::{Utf8Path, Utf8PathBuf};
use fs_err as fs;
use lurus_spec::file_tree::digest;

use crate::migrations::SHARED_KUBECONFIG;
use crate::planner::encryption::Pass;
use crate::repo::description::{self, Description, Warnings};
use crate::repo::sync::{Mode, sync};
use crate::repo::workspace::Workspace;
use crate::secrets::{self, MissingPolicy, Scope};
use crate::system::outcome::Failure;
use crate::system::target::On;

pub(super) struct IntermediatePass {
    pub(super) workspace: Workspace,
    pub(super) description: Description,
    /// Whether members have other addresses than the described ones, and so other certificates.
    has_own_certificates: bool,
}

impl IntermediatePass {
    pub(super) fn of(pass: &Pass, workspace: &Workspace, cluster: &str) -> Result<Self, Failure> {
        let mut clusters = description::clusters(workspace, Some(cluster))?;
        clusters
            .iter_mut()
            .for_each(|described| pass.apply_to_description(described));
        let description = description::of(workspace, &clusters, Some(cluster), Warnings::Hidden)?;
        // On `local`, members of the pass before still have its folder mounted.
        let all = scratch_dir(workspace, cluster);
        let root = all.join(&digest(description.compiled[0].record.to_string().as_bytes())[..12]);
        Ok(Self {
            workspace: workspace.with_generated_dir(root.join("generated")),
            description,
            has_own_certificates: pass.places_members(),
        })
    }

    /// Writes the files beside the generated ones of `workspace`, with the same secrets and certificates.
    pub(super) fn write(&self, workspace: &Workspace, on: On) -> Result<(), Failure> {
        let (intermediate, description) = (&self.workspace, &self.description);
        let (root, cluster) = (
            intermediate.generated_parent(),
            description.compiled[0].name.as_str(),
        );
        fs::create_dir_all(root)?;
        let private = std::fs::Permissions::from_mode(0o700);
        fs::set_permissions(scratch_dir(workspace, cluster), private)?;
        let tree = description.tree();
        sync(
            &tree,
            &intermediate.generated,
            &description.scope,
            Mode::Write,
        )?;
        let (secret, copy) = (
            workspace.generated.join(cluster),
            intermediate.generated.join(cluster),
        );
        // Secrets that only other states have would be warned of.
        let plans = description.compiled[0].plans.values();
        let secrets = plans.flat_map(|plan| &plan.secrets);
        let secrets: Vec<String> = secrets
            .map(|secret| format!("{}=", secret.name.env_name()))
            .chain([format!(
                "{}=",
                lurus_spec::targets::local::machine::PORT_OFFSET
            )])
            .collect();
        let scope = Scope::of(on.name());
        let (store, copied) = (scope.store_path(&secret), scope.store_path(&copy));
        let all = fs::read_to_string(&store)?;
        let needed = all.split_inclusive('\n');
        // Comments have the earlier values, which a rollout may replace.
        let needed = needed.filter(|line| {
            line.starts_with('#') || secrets.iter().any(|name| line.starts_with(name))
        });
        fs::create_dir_all(copied.with_file_name(""))?;
        fs::copy(store, &copied)?;
        fs::write(copied, needed.collect::<String>())?;
        fs::create_dir_all(secret.join("provided"))?;
        let previous = workspace.generated.with_file_name(SHARED_KUBECONFIG);
        let provided = (secret.join("provided"), copy.join("provided"));
        let mut links = vec![(previous, root.join(SHARED_KUBECONFIG))];
        if self.has_own_certificates {
            copy_folder(&provided.0, &provided.1)?;
        } else {
            links.push(provided);
        }
        for (original, link) in links {
            if !link.is_symlink() {
                symlink(original, link)?;
            }
        }
        secrets::reconcile(
            intermediate,
            &description.compiled[0],
            scope,
            MissingPolicy::Report,
        )?;
        Ok(())
    }
}

fn copy_folder(from: &Utf8Path, to: &Utf8Path) -> Result<(), Failure> {
    if to.exists() {
        fs::remove_dir_all(to)?;
    }
    fs::create_dir(to)?;
    for entry in from.read_dir_utf8()? {
        let entry = entry?;
        let copy = to.join(entry.file_name());
        if entry.path().is_dir() {
            copy_folder(entry.path(), &copy)?;
        } else {
            fs::copy(entry.path(), copy)?;
        }
    }
    Ok(())
}

/// The folder with the files of all passes of a cluster.
fn scratch_dir(workspace: &Workspace, cluster: &str) -> Utf8PathBuf {
    let target = workspace.generated.with_file_name("target");
    target.join("encryption").join(cluster)
}

/// Deletes the files of the passes, with their copies of the secrets.
pub(super) fn delete_pass_files(workspace: &Workspace, cluster: &str) -> Result<(), Failure> {
    let folder = scratch_dir(workspace, cluster);
    if folder.exists() {
        fs::remove_dir_all(folder)?;
    }
    Ok(())
}
