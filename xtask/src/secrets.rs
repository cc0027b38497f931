//! The secrets that a cluster declares: in git-ignored files where Compose finds them. Nothing here restarts a member.
//!
//! A cluster has two stores, one for each [`Scope`]; only `rotation`, `fetch`, `set` and [`sealed`] change a value in them. Each Compose project has a copy
//! next to it, with the secrets that it uses. Values are never printed.
//!
//! Third-party secrets, such as the password of a mail server, are entered by people and never generated.
//!
//! Imports have one direction, from commands down to files; `tests/architecture.rs` has the order.

mod advice;
mod backup;
pub(crate) mod certificate;
mod copies;
pub(crate) mod declared;
mod distribute;
mod fetch;
mod file;
mod fingerprint;
pub(crate) mod guard;
pub(crate) mod hosts;
mod key_format;
pub(crate) mod list;
pub(crate) mod logins;
mod migrations;
mod multiline;
pub(crate) mod previous_values;
pub(crate) mod provided;
mod reconcile;
mod rendered_files;
pub(crate) mod rotation;
mod scope;
mod scratch;
pub(crate) mod sealed;
mod set;
pub(crate) mod store;
#[cfg(test)]
mod tests;
pub(crate) mod tls;
mod value;

use lurus_spec::Compiled;

pub(crate) use self::declared::{compile_cluster, data_secrets};
use self::fingerprint::Fingerprint;
pub(crate) use self::guard::unfinished_changes;
pub(crate) use self::hosts::Unreachable;
pub(crate) use self::reconcile::{EditPolicy, ensure_copied, ensure_deployed, reconcile, update};
pub(crate) use self::scope::Scope;
pub(crate) use self::scratch::ScratchCopy;
pub(crate) use self::set::set;
pub(crate) use self::store::MissingPolicy;
use crate::observe::drift::abbreviate;
use crate::repo::sync::Lock;
use crate::repo::workspace::Workspace;
use crate::system::outcome::{Failure, Verdict};
use crate::system::target::On;
use crate::system::terminal::{ERROR, SUCCESS, WARNING, eprint, print};

/// Creates the secrets that a cluster lacks, and copies them to where its members read them.
pub(crate) fn create(
    workspace: &Workspace,
    cluster: &str,
    on: Option<On>,
    allow_danger: bool,
    unreachable: Unreachable,
) -> Result<Verdict, Failure> {
    let description = compile_cluster(workspace, cluster)?;
    let edited = match allow_danger {
        true => EditPolicy::Copied,
        false => EditPolicy::Refused,
    };
    let mut verdict = Verdict::Success;
    for compiled in &description.compiled {
        let scopes = match on.map(On::name) {
            None => Scope::all(compiled),
            Some(target) if compiled.plans.contains_key(target) => vec![Scope::of(target)],
            Some(target) => {
                return Err(Failure::Usage(format!(
                    "{cluster} is not described for {target}"
                )));
            }
        };
        if scopes.contains(&Scope::Deployed) {
            if !allow_danger && !guard::is_ci() {
                sealed::recover(workspace, compiled)?;
            }
            sealed::open(workspace, compiled)?;
            if guard::is_ci() && sealed::is_sealed(workspace, compiled) {
                ensure_complete(workspace, compiled)?;
            }
            guard::ensure_never_deployed(
                workspace,
                compiled,
                unreachable,
                &hosts::query_runner(compiled),
            )?;
            if !allow_danger {
                ensure_same_secrets(workspace, compiled, on)?;
            }
        }
        for &scope in &scopes {
            let stored_secrets = update(workspace, compiled, scope, MissingPolicy::Report, edited)?;
            let mut text = format!(
                "{SUCCESS}{}:{SUCCESS:#} {} created, {} already there\n",
                workspace.display_path(&stored_secrets.store),
                stored_secrets.created.len(),
                stored_secrets.values.len() - stored_secrets.created.len()
            );
            if (1..stored_secrets.values.len()).contains(&stored_secrets.created.len()) {
                text += &format!("  new: {}\n", stored_secrets.created.join(", "));
            }
            for copy in &stored_secrets.copies {
                text += &format!("  copied to {}\n", workspace.display_path(copy));
            }
            print(&text)?;
            if scope == Scope::Deployed {
                print(&stored_secrets.storage_advice(compiled))?;
                seal_changes(workspace, compiled)?;
                with_fingerprint(workspace, compiled, |fingerprint| {
                    if allow_danger {
                        fingerprint.adopt(on);
                    }
                    fingerprint.record()
                })?;
            }
            match stored_secrets.missing(workspace) {
                // A deployment does not depend on the values for `local`.
                Some(missing) if scope == Scope::Local && scopes.len() > 1 => {
                    eprint(&format!(
                        "{WARNING}warning:{WARNING:#} only for `cargo xtask up`: {missing}\n"
                    ));
                }
                Some(missing) => {
                    eprint(&format!("{ERROR}error:{ERROR:#} {missing}\n"));
                    verdict = Verdict::Findings;
                }
                None => {}
            }
            for (what, command) in tls::unfinished_rotations(workspace, compiled, scope)? {
                eprint(&format!(
                    "{ERROR}error:{ERROR:#} the rotation of {what} is unfinished: run `{command}` to resume\n"
                ));
                verdict = Verdict::Findings;
            }
        }
    }
    Ok(verdict)
}

/// Copies the secrets of a cluster from its hosts.
pub(crate) fn fetch(
    workspace: &Workspace,
    cluster: &str,
    unreachable: Unreachable,
) -> Result<Verdict, Failure> {
    for compiled in &compile_cluster(workspace, cluster)?.compiled {
        sealed::open(workspace, compiled)?;
        fetch::fetch(
            workspace,
            compiled,
            unreachable,
            &hosts::query_runner(compiled),
        )?;
        seal_changes(workspace, compiled)?;
        with_fingerprint(workspace, compiled, |fingerprint| {
            fingerprint.adopt(Some(On::Hosts));
            fingerprint.record()
        })?;
    }
    Ok(Verdict::Success)
}

/// Works on the fingerprint of a cluster's secrets. Sealed ones have none, because all clones have the same.
pub(crate) fn with_fingerprint(
    workspace: &Workspace,
    compiled: &Compiled,
    work: impl FnOnce(&mut Fingerprint<'_>) -> Result<(), Failure>,
) -> Result<(), Failure> {
    if sealed::is_sealed(workspace, compiled) {
        return Ok(());
    }
    let _lock = Lock::exclusive(&workspace.generated)?;
    work(&mut Fingerprint::read(workspace, compiled)?)
}

/// Fails if the cluster has, or may have, other secrets than this clone.
pub(crate) fn ensure_same_secrets(
    workspace: &Workspace,
    compiled: &Compiled,
    on: Option<On>,
) -> Result<(), Failure> {
    with_fingerprint(workspace, compiled, |fingerprint| {
        fingerprint.ensure_matches(on)?;
        fingerprint.ensure_first_deployment()
    })
}

/// Brings the fingerprint up to the secrets of this clone, and asks for a commit.
pub(crate) fn record_fingerprint(
    workspace: &Workspace,
    compiled: &Compiled,
) -> Result<(), Failure> {
    with_fingerprint(workspace, compiled, |fingerprint| fingerprint.record())
}

/// Seals what a command has changed, and asks for a commit.
pub(crate) fn seal_changes(workspace: &Workspace, compiled: &Compiled) -> Result<(), Failure> {
    sealed::save(workspace, compiled, &Lock::exclusive(&workspace.generated)?)?;
    sealed::remind_to_commit(workspace, compiled)
}

/// Fails with whom to ask if anything would have to be generated.
pub(crate) fn ensure_complete(workspace: &Workspace, compiled: &Compiled) -> Result<(), Failure> {
    let (missing, cluster) = (guard::to_generate(workspace, compiled)?, &compiled.name);
    if missing.is_empty() {
        return Ok(());
    }
    let advice = match sealed::reader_names(workspace, compiled)? {
        Some(readers) => format!(
            "run `git pull`; if they are new, a reader ({readers}) runs `cargo xtask secrets {cluster}` on a workstation, and commits secrets/"
        ),
        None => format!(
            "a CI job would have the only copy of new ones: ask whoever has the secrets to run `cargo xtask secrets seal {cluster}` and `cargo xtask secrets add-reader {cluster} pipeline PUBLIC_KEY`\nfor a throwaway cluster, first run `cargo xtask secrets {cluster}` in the job"
        ),
    };
    Err(Failure::Machine(format!(
        "nothing was generated, and {cluster} lacks {}\n{advice}",
        abbreviate(&missing)
    )))
}
