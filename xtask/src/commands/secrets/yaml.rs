//! `secrets --yaml`: the Secrets of the target `k3s`, for tools that deploy its manifests.

use camino::Utf8Path;
use lurus_spec::targets::k3s::secret_manifests;

use crate::repo::workspace::Workspace;
use crate::secrets::{
    Scope, compile_cluster, ensure_copied, ensure_deployed, ensure_same_secrets,
    record_fingerprint, sealed, unfinished_changes,
};
use crate::system::outcome::{Failure, Verdict};
use crate::system::remote;
use crate::system::target::On;
use crate::system::terminal::print;

pub(super) fn run(workspace: &Workspace, cluster: &str) -> Result<Verdict, Failure> {
    let mut text = String::new();
    for compiled in &compile_cluster(workspace, cluster)?.compiled {
        let plan = compiled.plans.get(On::K3s.name());
        let plan =
            plan.ok_or_else(|| Failure::Usage(format!("{cluster} is not described for k3s")))?;
        sealed::open(workspace, compiled)?;
        if let Some((name, command)) = unfinished_changes(workspace, compiled, Scope::Deployed)?
            .into_iter()
            .next()
        {
            return Err(Failure::Machine(format!(
                "the rotation of {name} is unfinished: first run `{command}`"
            )));
        }
        ensure_same_secrets(workspace, compiled, Some(On::K3s))?;
        // The Secrets are made from the copies, which stay behind when a colleague's `.env` arrives.
        ensure_deployed(workspace, compiled)?;
        ensure_copied(workspace, compiled, On::K3s.name())?;
        let folder = workspace.generated.join(cluster);
        for (file, line) in secret_manifests(plan, folder.as_str()) {
            let file = Utf8Path::new(&file);
            let display_path = workspace.display_path(file);
            if !file.exists() {
                return Err(Failure::Machine(format!(
                    "{display_path} is missing: first run `cargo xtask secrets {cluster}`"
                )));
            }
            // What `kubectl` says about a file that it cannot read may contain a value.
            let secret = remote::run_query(&line).map_err(|_| {
                Failure::Machine(format!(
                    "`kubectl` is not installed, or cannot make a Secret of {display_path}"
                ))
            })?;
            text += &format!("---\n{}\n", secret.trim_end());
        }
        record_fingerprint(workspace, compiled)?;
    }
    print(&text)?;
    Ok(Verdict::Success)
}
