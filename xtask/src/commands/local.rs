//! `up` and `down`: start and stop a generated cluster on the local Docker.

use clap::Args;

use crate::operations::rollout::local::{self, Options};
use crate::planner::local::START_TIMEOUT;
use crate::repo::workspace::Workspace;
use crate::system::outcome::{Failure, Verdict};

/// Start a cluster on the local Docker, and wait until all services are ready
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask up shop
  cargo xtask up shop --timeout 600

The local cluster has its own passwords and CA: `up` creates them, and needs no production secret.
Enter third-party secrets, such as a mail server's password, in generated/shop/local/secrets/.env.
If one is missing, the command names it and starts nothing.

A taken port or address range stops it before anything starts. To move all ports on this
machine, add a line such as LOCAL_PORT_OFFSET=10000 to the same file.

Running services that have not changed are left alone. Changed ones are recreated by a rolling
restart: primary last, with the component's own check between two members.

It returns once replicas stream, the edge reaches its services and each store has its first
backup, and prints the addresses.")]
pub(crate) struct Up {
    /// The cluster's name
    cluster: String,
    /// How long to wait for a restarted member, and after all containers are started
    #[arg(long, value_name = "SECONDS", default_value_t = START_TIMEOUT)]
    timeout: u64,
    /// Rebuild locally built images, after their Dockerfile has changed
    #[arg(long)]
    build: bool,
    /// Recreate all changed services at once: faster, but it interrupts clients
    #[arg(long)]
    at_once: bool,
    /// Start services without running their migrations
    #[arg(long)]
    skip_migrations: bool,
    /// Show the steps of the rolling restart, and change nothing
    #[arg(long)]
    plan: bool,
}

/// Stop a cluster on the local Docker
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask down shop
  cargo xtask down shop --volumes    also delete its data")]
pub(crate) struct Down {
    /// The cluster's name
    cluster: String,
    /// Delete its volumes, with all data in them
    #[arg(long)]
    volumes: bool,
}

pub(crate) fn up(workspace: &Workspace, arguments: &Up) -> Result<Verdict, Failure> {
    let options = Options {
        timeout: arguments.timeout,
        build: arguments.build,
        recreates_together: arguments.at_once,
        is_dry_run: arguments.plan,
        skips_migrations: arguments.skip_migrations,
    };
    local::up(workspace, &arguments.cluster, &options)
}

pub(crate) fn down(workspace: &Workspace, arguments: &Down) -> Result<Verdict, Failure> {
    local::down(workspace, &arguments.cluster, arguments.volumes)
}
