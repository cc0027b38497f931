//! The secrets that a cluster declares: in git-ignored files where Compose finds them, and their rotation while the cluster runs.
//!
//! A cluster has two stores, one for each [`Scope`]; only `rotate`, `fetch`, `set` and [`sealed`] change a value in them. Each Compose project has a copy
//! next to it, with the secrets that it uses. Values are never printed.
//!
//! Third-party secrets, such as the password of a mail server, are entered by people and never generated.

mod backup;
mod certificate;
mod copies;
mod fetch;
mod file;
mod filled;
mod form;
pub(crate) mod guard;
mod hosts;
mod keep;
pub(crate) mod provided;
mod rotate;
mod scope;
mod scratch;
pub(crate) mod sealed;
mod separate;
pub(crate) mod served;
mod set;
mod store;
#[cfg(test)]
mod tests;
pub(crate) mod tls;
mod value;

use std::collections::BTreeMap;

use lurus_spec::ir::Compiled;
use lurus_spec::literal::Name;
use lurus_spec::plan::Platform as _;
use lurus_spec::targets::local::Local;

pub(crate) use self::hosts::Unreachable;
use self::keep::{Edited, update};
pub(crate) use self::rotate::rotate;
use crate::description::{self, Warnings};
use crate::outcome::{Failure, Verdict};
use crate::sync::Lock;
use crate::target::On;
use crate::terminal::{ERROR, GOOD, WARNING, eprint, print};
use crate::workspace::Workspace;

pub(crate) use self::keep::{keep, must_be_deployed};
pub(crate) use self::scope::Scope;
pub(crate) use self::scratch::Scratch;
pub(crate) use self::set::set;

/// Creates the secrets that a cluster lacks, and copies them to where its members read them.
pub(crate) fn create(
    workspace: &Workspace,
    cluster: &str,
    on: Option<On>,
    allow_danger: bool,
    unreachable: Unreachable,
) -> Result<Verdict, Failure> {
    let description = compiled(workspace, cluster)?;
    let edited = match allow_danger {
        true => Edited::Copied,
        false => Edited::Refused,
    };
    let mut verdict = Verdict::Fine;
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
            sealed::open(workspace, compiled)?;
            if guard::is_ci() && sealed::is_sealed(workspace, compiled) {
                guard::must_be_complete(workspace, compiled)?;
            }
            guard::must_not_run(workspace, compiled, unreachable, &hosts::ask(compiled))?;
        }
        for &scope in &scopes {
            let kept = update(workspace, compiled, scope, Absent::Named, edited)?;
            let mut text = format!(
                "{GOOD}{}:{GOOD:#} {} created, {} already there\n",
                workspace.shown(&kept.store),
                kept.made,
                kept.values.len() - kept.made
            );
            for copy in &kept.copies {
                text += &format!("  copied to {}\n", workspace.shown(copy));
            }
            print(&text)?;
            if scope == Scope::Deployed {
                share(workspace, compiled)?;
            }
            match kept.missing(workspace) {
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
            for (what, command) in tls::unfinished(workspace, compiled, scope)? {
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
    for compiled in &compiled(workspace, cluster)?.compiled {
        sealed::open(workspace, compiled)?;
        fetch::fetch(workspace, compiled, unreachable, &hosts::ask(compiled))?;
        share(workspace, compiled)?;
    }
    Ok(Verdict::Fine)
}

/// Seals what a command has changed, and asks for a commit.
pub(crate) fn share(workspace: &Workspace, compiled: &Compiled) -> Result<(), Failure> {
    sealed::save(workspace, compiled, &Lock::exclusive(&workspace.generated)?)?;
    sealed::remind(workspace, compiled)
}

/// The cluster of this name. Which secrets it has, and who reads them, follows from its description.
pub(crate) fn compiled(
    workspace: &Workspace,
    cluster: &str,
) -> Result<description::Description, Failure> {
    let description = description::compiled(workspace, Some(cluster), Warnings::Hidden);
    description.inspect_err(|failure| {
        if *failure == Failure::Refused {
            eprint(&format!(
                "the secrets of {cluster} are unchanged: they follow from its description, so fix that first\n"
            ));
        }
    })
}

/// What stands before the target in [`stepwise_change`].
const ON: &str = " --on ";

/// The command that changes these secrets of a running cluster, or goes on with what was interrupted there.
fn stepwise_change(cluster: &str, names: &[&str], target: &str) -> String {
    let mut command = format!("cargo xtask secrets rotate {cluster}");
    for name in names {
        command += &format!(" {name}");
    }
    if target != Local.name() {
        command += &format!("{ON}{target}");
    }
    command
}

/// The command that copies the secrets of a cluster from its hosts.
fn fetch_command(cluster: &Name) -> String {
    format!("cargo xtask secrets fetch {cluster}")
}

/// The secrets whose change has begun and not ended, each with the command that goes on with it.
pub(crate) fn unfinished(
    workspace: &Workspace,
    compiled: &Compiled,
    scope: Scope,
) -> Result<BTreeMap<String, String>, Failure> {
    let path = workspace.generated.join(compiled.name.as_str());
    let text = file::read(&scope.store(&path))?.unwrap_or_default();
    let olds = store::olds(&text).into_iter();
    let olds = olds.map(|(name, old)| (name, old.command));
    Ok(olds
        .chain(tls::unfinished(workspace, compiled, scope)?)
        .collect())
}

/// How to handle a secret that others issue, as long as its value is not entered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Absent {
    /// It has no value, and is reported as missing.
    Named,
    /// It gets a random value, for a test that does not contact other systems.
    MadeUp,
}
