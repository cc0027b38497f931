//! The verbs of `secrets` with which a team shares them.

use clap::{Args, Subcommand};

use super::cluster_argument;
use crate::repo::workspace::Workspace;
use crate::run::Consent;
use crate::secrets::sealed::{self, ConflictPolicy};
use crate::secrets::{compile_cluster, set};
use crate::system::outcome::{Failure, Verdict};

#[derive(Subcommand)]
pub(super) enum Verb {
    /// Encrypt a cluster's secrets into secrets/CLUSTER, to be committed
    #[command(
        override_usage = "cargo xtask secrets seal [OPTIONS] <CLUSTER>",
        after_help = "\
Example:
  cargo xtask secrets seal shop

The first run converts the cluster, with you as its only reader. From then on, every command
decrypts what a colleague has changed, and seals what it changes itself. Run it again to confirm
an edit of secrets/shop/readers, to resolve a merge conflict in secrets/shop, or when another
command says so. It needs the program `age`.

Your SSH or age key comes from the first of these:
  LURUS_KEY            the private key itself
  LURUS_KEY_FILE       its path
  LURUS_KEY_COMMAND    a command that prints it, such as that of a password manager
  ~/.ssh/id_ed25519, ~/.ssh/id_rsa"
    )]
    Seal {
        #[command(flatten)]
        of: Cluster,
        /// Where both this clone and the repository have changed a secret, keep the clone's
        #[arg(long, conflicts_with = "theirs")]
        ours: bool,
        /// Move this clone's unsealed changes into a backup, and use the repository's secrets
        #[arg(long)]
        theirs: bool,
        /// Use the version that a secret has in this commit, or as it is checked out, even if another one is newer
        #[arg(long, value_name = "SECRET[@COMMIT]")]
        take: Vec<String>,
        /// Confirm an edited list of readers without asking
        #[arg(long)]
        yes: bool,
    },
    /// Let a person or a pipeline read the sealed secrets
    #[command(
        override_usage = "cargo xtask secrets add-reader <CLUSTER> <NAME> <KEY>",
        after_help = "\
Examples:
  cargo xtask secrets add-reader shop colleague id_ed25519.pub
  cargo xtask secrets add-reader shop pipeline \"$(age-keygen -y ~/pipeline.key)\""
    )]
    AddReader {
        #[command(flatten)]
        of: Cluster,
        /// The reader's name
        name: Option<String>,
        /// An ssh-ed25519, ssh-rsa or age public key, or a file of such keys
        key: Option<String>,
    },
    /// Seal the secrets for a new key that a reader lacks, and list what has to be rotated
    #[command(
        override_usage = "cargo xtask secrets remove-reader <CLUSTER> <NAME>",
        after_help = "Example:\n  cargo xtask secrets remove-reader shop colleague"
    )]
    RemoveReader {
        #[command(flatten)]
        of: Cluster,
        /// The reader's name
        name: Option<String>,
    },
    /// Set the value of a production secret from standard input
    #[command(
        override_usage = "cargo xtask secrets set <CLUSTER> <SECRET>",
        after_help = "\
Example:
  pass show shop/smtp | cargo xtask secrets set shop SMTP_PASSWORD

The value has at most 64 KiB, and several lines only if it goes into a file. The first value of a sealed secret needs no key.
On hosts, the next rollout deploys a third-party value. Any other needs `secrets rotate`."
    )]
    Set {
        #[command(flatten)]
        of: Cluster,
        /// The secret's name
        secret: Option<String>,
    },
}

#[derive(Args)]
pub(super) struct Cluster {
    /// The cluster's name
    cluster: Option<String>,
}

impl Verb {
    pub(super) const NAMES: [&str; 4] = ["seal", "add-reader", "remove-reader", "set"];

    /// The verb as it is typed, and the cluster after it.
    fn parts(&self) -> (&'static str, &Cluster) {
        let [seal, add, remove, set] = Self::NAMES;
        match self {
            Self::Seal { of, .. } => (seal, of),
            Self::AddReader { of, .. } => (add, of),
            Self::RemoveReader { of, .. } => (remove, of),
            Self::Set { of, .. } => (set, of),
        }
    }

    pub(super) fn run(&self, workspace: &Workspace) -> Result<Verdict, Failure> {
        let (verb, of) = self.parts();
        let cluster = cluster_argument(workspace, verb, of.cluster.as_deref())?;
        let usage = |rest: &str| {
            Failure::Usage(format!("run `cargo xtask secrets {verb} {cluster} {rest}`"))
        };
        for compiled in &compile_cluster(workspace, cluster)?.compiled {
            match self {
                Self::Seal {
                    ours,
                    theirs,
                    take,
                    yes,
                    ..
                } => {
                    let conflicts = match (ours, theirs) {
                        (true, _) => ConflictPolicy::Ours,
                        (_, true) => ConflictPolicy::Theirs,
                        _ => ConflictPolicy::Refused,
                    };
                    sealed::seal(
                        workspace,
                        compiled,
                        conflicts,
                        take,
                        &Consent::new(false, *yes),
                    )?;
                }
                Self::AddReader { name, key, .. } => {
                    let both = name.as_ref().zip(key.as_ref());
                    let (name, key) = both.ok_or_else(|| usage("NAME PUBLIC_KEY"))?;
                    sealed::add_reader(workspace, compiled, name, key)?;
                }
                Self::RemoveReader { name, .. } => {
                    let name = name.as_ref().ok_or_else(|| usage("NAME"))?;
                    sealed::remove_reader(workspace, compiled, name)?;
                }
                Self::Set { secret, .. } => {
                    let secret = secret.as_ref().ok_or_else(|| usage("SECRET < FILE"))?;
                    set(workspace, compiled, secret)?;
                }
            }
        }
        Ok(Verdict::Success)
    }
}
