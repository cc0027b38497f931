//! `secrets`: creates the secrets that a cluster declares, in git-ignored files where compose finds them, and changes them while
//! the cluster runs.
//!
//! `generated/<cluster>/.env` is the store; without `rotate`, values in it are never changed. Each compose project has a copy
//! next to it, with the secrets that it uses. Values are never printed.
//!
//! Secrets that others issue, such as the password of a mail server, are entered by people and never generated.

mod backup;
mod certificate;
mod copies;
mod fetch;
mod file;
pub(super) mod guard;
mod hosts;
mod keep;
pub(crate) mod provided;
mod rotate;
mod store;
#[cfg(test)]
mod tests;
pub(crate) mod tls;
mod value;

use std::collections::BTreeMap;

use clap::Args;
use lurus_spec::Compiled;
use lurus_spec::literal::Name;
use lurus_spec::plan::Platform as _;
use lurus_spec::targets::local::Local;

use self::hosts::Unreachable;
use self::keep::{Edited, update};
use self::rotate::rotate;
use self::tls::Phase;
use crate::description::{self, Warnings, clusters};
use crate::outcome::{Failure, Verdict};
use crate::target::On;
use crate::terminal::{ERROR, GOOD, eprint, print};
use crate::workspace::Workspace;

pub(crate) use self::keep::{keep, keep_local, must_be_deployed};

/// Create the missing secrets of a cluster, fetch them from its hosts, or change them while it runs
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask secrets minimal                          create the missing secrets
  cargo xtask secrets fetch minimal                    copy them from the hosts into this clone
  cargo xtask secrets rotate minimal                   change all secrets that Lurus generated
  cargo xtask secrets rotate minimal REDIS_PASSWORD    change one
  cargo xtask secrets rotate minimal --on hosts        on the cluster's hosts, by ssh
  cargo xtask secrets rotate minimal --on k3s          on Kubernetes, by kubectl
  cargo xtask secrets rotate minimal --certificates    renew the certificates of all members
  cargo xtask secrets rotate minimal --authority       replace their authority

The values are kept in generated/minimal/.env, which git ignores. Each host gets a copy with the
secrets that it needs, in generated/minimal/hosts/<host>/.env. The copy with all secrets is
generated/minimal/local/.env. All these files have mode 0600.

Before a clone creates its first secrets or its CA, it asks the hosts whose keys ssh knows. If the
cluster runs there, nothing is created: run `fetch`. It copies the passwords, the certificates and
their keys, and keeps what it replaces in generated/minimal/provided/backup.d/. The key of the CA
is on no host, so it is not fetched.

`rotate` makes new values and gives them to the members that need them, in an order that keeps
clients connected wherever the program can do that. First it prints each step and what clients
notice, and then it asks. It begins only if all members that need the secrets run as described.
The old value stays in generated/minimal/.env until the last step has ended. If the command is
interrupted, run it again: it goes on. If a host was lost for good in between, first take it out
of the description, and run `gen`.

To choose a value yourself, write NAME=value into generated/minimal/.env. If the cluster runs
already, then run `rotate` with that name. The value needs 16 or more of these characters:
  A-Z a-z 0-9 . _ ~ -
Where no URL contains it, + / = are allowed too, as `openssl rand -base64 32` prints them.

Secrets that others issue, such as the password of a mail server or the webhook of a chat, are
never generated: the command lists the missing ones and where to get them, and the exit code
is 1. Write each value after the `=` of its line, unchanged and without quotes. All characters
are allowed.

For TLS between members, each target has an authority in generated/minimal/provided/tls.d/. It
lasts ten years, and the certificate of a member two. docs/certificates.md says how to use your own.

You provide certificates for users: put tls.crt and tls.key into generated/minimal/provided/<name>/,
and run the command again to copy them to the hosts' folders. If they are missing, development
gets a self-signed certificate, in generated/minimal/local/provided/<name>/.")]
pub(crate) struct Arguments {
    /// The cluster's name; or `fetch` and the cluster's name; or `rotate`, the cluster's name, and the secrets to change [default: all]
    #[arg(required = true, value_name = "CLUSTER")]
    words: Vec<String>,
    /// Also copy edited values of secrets that a running cluster has to change step by step; first read what the command says
    /// without this option
    #[arg(long)]
    allow_danger: bool,
    /// Go on without the hosts that do not answer
    #[arg(long)]
    ignore_unreachable: bool,
    /// With `rotate`: give every member a new key and certificate for TLS between members, and change no other secret
    #[arg(long, conflicts_with = "authority")]
    certificates: bool,
    /// With `rotate`: replace the authority of these certificates, and all of them with it
    #[arg(long)]
    authority: bool,
    /// With `rotate`: where the cluster runs [default: local]
    #[arg(long, value_name = "TARGET", value_enum)]
    on: Option<On>,
    /// With `rotate`: do not ask before it begins
    #[arg(long)]
    yes: bool,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let Arguments {
        words,
        allow_danger,
        ignore_unreachable,
        certificates,
        authority,
        on,
        yes,
    } = arguments;
    let tls = certificates.then_some(Phase::Renew);
    let tls = tls.or(authority.then_some(Phase::TrustBoth));
    if let Some(first) = tls.filter(|_| !matches!(&words[..], [word, _] if word == "rotate")) {
        return Err(Failure::Usage(format!(
            "run `cargo xtask secrets rotate CLUSTER --{}`, without names of secrets",
            first.replaces()
        )));
    }
    let unreachable = match ignore_unreachable {
        true => Unreachable::Ignored,
        false => Unreachable::Refused,
    };
    match &words[..] {
        // A cluster may have any name.
        [cluster] => {
            let is_verb = matches!(cluster.as_str(), "rotate" | "fetch");
            if is_verb && clusters(workspace, Some(cluster)).is_err() {
                return Err(Failure::Usage(format!(
                    "say which cluster: `cargo xtask secrets {cluster} CLUSTER`"
                )));
            }
            if *yes || on.is_some() {
                return Err(Failure::Usage(format!(
                    "`--on` and `--yes` are for `cargo xtask secrets rotate {cluster}`"
                )));
            }
            create(workspace, cluster, *allow_danger, unreachable)
        }
        [word, cluster, names @ ..] if word == "fetch" => {
            if *yes || *allow_danger || on.is_some_and(|on| on != On::Hosts) || !names.is_empty() {
                return Err(Failure::Usage(format!(
                    "run `cargo xtask secrets fetch {cluster}`: it copies all secrets from the hosts, and its only option is `--ignore-unreachable`"
                )));
            }
            for compiled in &compiled(workspace, cluster)?.compiled {
                fetch::fetch(workspace, compiled, unreachable, &hosts::ask(compiled))?;
            }
            Ok(Verdict::Fine)
        }
        [word, cluster, names @ ..] if word == "rotate" => {
            if *ignore_unreachable {
                return Err(Failure::Usage(
                    "`rotate` needs every host that a secret concerns: leave out `--ignore-unreachable`".to_owned(),
                ));
            }
            if *allow_danger {
                return Err(Failure::Usage(format!(
                    "`--allow-danger` is for `cargo xtask secrets {cluster}`"
                )));
            }
            rotate(
                workspace,
                cluster,
                names,
                tls,
                on.unwrap_or(On::Local),
                *yes,
            )
        }
        [cluster, word] if word == "fetch" => Err(Failure::Usage(format!(
            "run `cargo xtask secrets fetch {cluster}`"
        ))),
        [cluster, names @ ..] => {
            // `rotate` may be among them, in the wrong place.
            let names = names.iter().filter(|name| *name != "rotate");
            let names: String = names.map(|name| format!(" {name}")).collect();
            Err(Failure::Usage(format!(
                "to change secrets, run `cargo xtask secrets rotate {cluster}{names}`"
            )))
        }
        [] => Err(Failure::Usage("say which cluster".to_owned())),
    }
}

fn create(
    workspace: &Workspace,
    cluster: &str,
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
        guard::must_not_run(workspace, compiled, unreachable, &hosts::ask(compiled))?;
        let kept = update(workspace, compiled, Absent::Named, edited)?;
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
        if let Some(missing) = kept.missing(workspace) {
            eprint(&format!("{ERROR}error:{ERROR:#} {missing}\n"));
            verdict = Verdict::Findings;
        }
        for (what, command) in tls::unfinished(workspace, compiled)? {
            eprint(&format!(
                "{ERROR}error:{ERROR:#} the change of {what} has begun and not ended: run `{command}`, which goes on with it\n"
            ));
            verdict = Verdict::Findings;
        }
    }
    Ok(verdict)
}

/// The cluster of this name. Which secrets it has, and who reads them, follows from its description.
fn compiled(workspace: &Workspace, cluster: &str) -> Result<description::Description, Failure> {
    let description = description::compiled(workspace, Some(cluster), Warnings::Hidden);
    description.inspect_err(|failure| {
        if *failure == Failure::Refused {
            eprint(&format!(
                "the secrets of {cluster} are unchanged: they follow from its description, so mend that first\n"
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
) -> Result<BTreeMap<String, String>, Failure> {
    let path = workspace.generated.join(compiled.name.as_str());
    let text = file::read(&path.join(".env"))?.unwrap_or_default();
    let olds = store::olds(&text).into_iter();
    let olds = olds.map(|(name, old)| (name, old.command));
    Ok(olds.chain(tls::unfinished(workspace, compiled)?).collect())
}

/// How to handle a secret that others issue, as long as its value is not entered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Absent {
    /// It has no value, and is reported as missing.
    Named,
    /// It gets a random value, for a test that does not contact other systems.
    MadeUp,
}
