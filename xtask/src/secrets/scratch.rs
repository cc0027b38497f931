//! A temporary copy of a cluster's generated folder. `status` and `--plan` decrypt and prepare secrets there, so the clone stays as it is.

use std::os::unix::fs::{PermissionsExt as _, symlink};

use camino::Utf8PathBuf;
use fs_err as fs;
use lurus_spec::Compiled;
use tempfile::TempDir;

use super::file::{files_below, parent};
use super::provided::FOLDER;
use super::scope::Scope;
use super::{sealed, tls};
use crate::migrations;
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;

/// The copy is deleted when this is dropped.
pub(crate) struct ScratchCopy {
    _folder: TempDir,
    pub(crate) workspace: Workspace,
}

impl ScratchCopy {
    pub(crate) fn of(original: &Workspace, compiled: &Compiled) -> Result<Self, Failure> {
        let private = std::fs::Permissions::from_mode(0o700);
        let folder = tempfile::Builder::new().permissions(private).tempdir()?;
        let root = Utf8PathBuf::try_from(folder.path().to_owned())?;
        let workspace = Workspace {
            generated: root.join("generated"),
            root,
            original_generated: Some(original.generated.clone()),
            ..original.clone()
        };
        let mut clusters = vec![compiled.name.as_str(), compiled.deployed_name()];
        clusters.dedup();
        for cluster in clusters {
            let from = original.generated.join(cluster);
            for file in files_below(&from)? {
                let copy = workspace.generated.join(cluster).join(&file);
                fs::create_dir_all(parent(&copy))?;
                fs::copy(from.join(file), copy)?;
            }
        }
        // These are only read.
        symlink(original.secrets_dir(), workspace.secrets_dir())?;
        for file in [migrations::SHARED_KUBECONFIG, migrations::SHARED_TOKEN] {
            let own = original.generated.with_file_name(file);
            symlink(own, workspace.root.join(file))?;
        }
        Ok(Self {
            _folder: folder,
            workspace,
        })
    }

    /// A copy with the current secrets of a target, if they are sealed.
    pub(crate) fn with_unsealed(
        original: &Workspace,
        compiled: &Compiled,
        scope: Scope,
    ) -> Result<Option<Self>, Failure> {
        if scope == Scope::Local || !sealed::is_sealed(original, compiled) {
            return Ok(None);
        }
        let scratch = Self::of(original, compiled)?;
        sealed::open(&scratch.workspace, compiled)?;
        Ok(Some(scratch))
    }

    /// Fails if preparing the copy has changed what members read, for a plan that needs those files in the clone itself.
    pub(crate) fn ensure_equal(
        &self,
        original: &Workspace,
        compiled: &Compiled,
        target: &str,
    ) -> Result<(), Failure> {
        let cluster = compiled.name.as_str();
        let [own, other] = [&self.workspace, original].map(|one| one.generated.join(cluster));
        let is_bookkeeping = |file: &str| {
            file.ends_with(tls::INSPECTION_CACHE_FILE)
                || file == format!("{FOLDER}/{}", sealed::INDEX_FILE)
        };
        for file in files_below(&own)? {
            if !is_bookkeeping(&file)
                && fs::read(other.join(&file)).ok() != Some(fs::read(own.join(&file))?)
            {
                return Err(Failure::Machine(format!(
                    "this plan needs the current secrets in generated/{cluster}, and `--plan` writes none: first run `cargo xtask secrets {cluster} --on {target}`"
                )));
            }
        }
        Ok(())
    }
}
