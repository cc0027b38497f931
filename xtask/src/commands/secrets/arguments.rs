//! The command line of `secrets`.

use clap::{Args, Subcommand};

use super::{list, team};
use crate::run::Anyway;
use crate::system::target::On;

/// Create a cluster's missing secrets, list them, share them with a team, fetch them from its hosts, or rotate them
#[derive(Args)]
#[command(
    args_conflicts_with_subcommands = true,
    subcommand_negates_reqs = true,
    disable_help_subcommand = true,
    after_help = "\
Examples:
  cargo xtask secrets shop               create the missing secrets and certificates
  cargo xtask secrets shop --on local    only those for the local Docker
  cargo xtask secrets list shop          their names and states, without values
  cargo xtask secrets seal shop          encrypt them into secrets/shop, to be committed
  cargo xtask secrets fetch shop         copy production's secrets from the hosts
  cargo xtask secrets rotate --help      how to change passwords, certificates and the CA

Values are kept in two files, which git ignores and only you can read:
  generated/shop/.env                    for hosts and K3S
  generated/shop/local/secrets/.env      for the local Docker, which has its own passwords
Each host gets a copy with only the secrets that it needs, in generated/shop/hosts/<host>/.env.
Compose reads the local values from generated/shop/local/.env. Do not edit the copies.

Before a clone creates its first production secrets or CA, it asks the hosts whose keys ssh knows.
If the cluster runs there, nothing is created: run `secrets fetch`.

Unless the secrets are sealed, commit secrets/shop.fingerprint. A clone without these secrets then
creates and prints none. Nor does any clone without secrets, once git shares the manifests for K3S.
`--allow-danger` overrides both. Use it only for a cluster that has never run, or whose secrets are
lost for good: new values lock a running cluster out of its data and its backups.

To choose a value yourself, write NAME=value into one of the two files. If the cluster already
runs, then run `secrets rotate` with that name. The value needs 16 or more of these characters:
  A-Z a-z 0-9 . _ ~ -
If no URL contains it, + / = are allowed too, as `openssl rand -base64 32` prints them.

Third-party secrets, such as a mail server's password or a chat webhook, are never generated. The
command lists the missing ones and where to get them, and exits with 1. Write each value after the
`=` of its line, unchanged and without quotes. All characters are allowed.

For TLS between members, each target has its own CA in generated/shop/provided/tls.d/. It is valid
for ten years, and a member's certificate for two. docs/certificates.md says how to use your own CA.

For certificates without ACME, put tls.crt and tls.key into generated/shop/provided/<name>/,
and run the command again to copy them to the hosts' folders. Without them, the local Docker gets
a self-signed certificate, in generated/shop/local/provided/<name>/."
)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    pub(super) verb: Option<Verb>,
    #[command(flatten)]
    pub(super) create: Create,
}

#[derive(Args)]
pub(super) struct Create {
    /// The cluster's name
    // Further words are a mistake, such as a misplaced verb, for which the command prints the right line.
    #[arg(required = true, value_name = "CLUSTER")]
    pub(super) words: Vec<String>,
    /// Also copy edited values that a running cluster can only take by a rotation, generate deleted secrets or lost keys again, and replace those of another clone; first read what the command says without this option
    #[arg(long)]
    pub(super) allow_danger: bool,
    /// Continue without the hosts that do not answer
    #[arg(long)]
    pub(super) ignore_unreachable: bool,
    /// Only the secrets of this target; hosts and k3s share theirs [default: all targets]
    #[arg(long, value_name = "TARGET", value_enum)]
    pub(super) on: Option<On>,
    /// Create nothing, and print the Kubernetes Secrets, unencrypted, for kubectl, SOPS or kubeseal. Needs kubectl
    #[arg(long, conflicts_with_all = ["allow_danger", "ignore_unreachable", "on"])]
    pub(super) yaml: bool,
}

#[derive(Subcommand)]
pub(super) enum Verb {
    List(list::Arguments),
    Rotate(Rotate),
    Fetch(Fetch),
    #[command(flatten)]
    Team(team::Verb),
}

/// Change passwords, certificates or the CA of a running cluster
#[derive(Args)]
#[command(
    override_usage = "cargo xtask secrets rotate [OPTIONS] <CLUSTER> [SECRET]...",
    after_help = "\
Examples:
  cargo xtask secrets rotate shop --on local                   all generated passwords, on the local Docker
  cargo xtask secrets rotate shop CACHE_PASSWORD --on hosts    one secret, on the hosts, by ssh
  cargo xtask secrets rotate shop --on k3s                     on Kubernetes, by kubectl
  cargo xtask secrets rotate shop --certificates --on hosts    renew the members' certificates
  cargo xtask secrets rotate shop --ca --on hosts              replace the CA

Members get the new values in an order that keeps clients connected wherever the product allows
it. The command first prints each step and what clients will notice, and asks. It starts only if
all affected members are healthy and have no drift. Other targets keep their values.

Members restart as in a rollout: under the lock on the hosts, primary last, with the component's
own check between two members. A new critical alert stops the rotation.

The old value stays in the secrets file until the last step is done. If the command is interrupted,
run it again to resume. If a host has died in between, add `--without HOST`.

An application's key rotates only when it is named. Its old value stays in the secrets file for good.

After new certificates or a new CA, the command connects to every TLS port, and fails if the serial
number of the served certificate differs from the file's. Both options also work after a
certificate has expired."
)]
pub(super) struct Rotate {
    /// The cluster's name
    pub(super) cluster: Option<String>,
    /// The secrets to rotate [default: all generated ones, except applications' keys]
    #[arg(value_name = "SECRET")]
    pub(super) names: Vec<String>,
    /// Where the cluster runs [default: `default-target` in Cargo.toml, or else hosts]
    #[arg(long, value_name = "TARGET", value_enum)]
    pub(super) on: Option<On>,
    /// Give every member a new TLS key and certificate, and change no other secret
    #[arg(long, conflicts_with = "ca")]
    pub(super) certificates: bool,
    /// Replace the CA, and with it all members' certificates
    #[arg(long)]
    pub(super) ca: bool,
    /// Leave out a host that is down; the next rollout catches it up. May be repeated
    #[arg(long, value_name = "HOST")]
    pub(super) without: Vec<String>,
    #[command(flatten)]
    pub(super) anyway: Anyway,
    /// Show the steps, and change nothing
    #[arg(long)]
    pub(super) plan: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    pub(super) yes: bool,
}

/// Copy the secrets of a running cluster from its hosts into this clone
#[derive(Args)]
#[command(
    override_usage = "cargo xtask secrets fetch [OPTIONS] <CLUSTER>",
    after_help = "\
Example:
  cargo xtask secrets fetch shop

Copies the passwords, the certificates and their keys, and changes nothing on the hosts. Files that
it replaces are kept in generated/shop/provided/backup.d/. The CA's private key is on no host, so it
cannot be fetched. `cargo xtask up` needs none of these secrets."
)]
pub(super) struct Fetch {
    /// The cluster's name
    pub(super) cluster: Option<String>,
    /// Continue without the hosts that do not answer
    #[arg(long)]
    pub(super) ignore_unreachable: bool,
}
