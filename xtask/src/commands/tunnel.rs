//! `tunnel`: forwards a port of a member to this machine.

use std::net::{Ipv4Addr, TcpListener};
use std::num::NonZeroU16;
use std::time::Duration;

use clap::Args;
use lurus_spec::plan::MemberAction;

use crate::operations::members::{ClusterTarget, RunningCluster, choose_member, members_named};
use crate::repo::workspace::Workspace;
use crate::system::interrupt;
use crate::system::outcome::{Failure, Verdict};
use crate::system::remote::process;
use crate::system::target::On;
use crate::system::terminal::print;

/// Open a tunnel to a dashboard, a service or a database, until Ctrl-C
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask tunnel shop prometheus
  cargo xtask tunnel shop pg --port 5432    to the primary, also after a failover

It listens on 127.0.0.1 only. Log in with a password from generated/CLUSTER/.env.
With TLS, give psql sslmode=require.")]
pub(crate) struct Arguments {
    #[command(flatten)]
    place: ClusterTarget,
    /// A component or a member
    name: String,
    /// The port on this machine [default: the member's own, or any free one]
    #[arg(long)]
    port: Option<NonZeroU16>,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let cluster = RunningCluster::open(workspace, &arguments.place)?;
    let (plan, name) = (&cluster.plan, arguments.name.as_str());
    if cluster.target == On::Local {
        return Err(Failure::Usage(format!(
            "local needs no tunnel: `cargo xtask up {}` prints its addresses",
            plan.folder
        )));
    }
    let (group, first) = members_named(plan, name)?[0];
    let (entrance, port) = match &group.internal.proxy {
        Some((proxy, port)) if first.name.as_str() != name => (proxy.as_str(), Some(port)),
        Some(_) | None => (
            name,
            group
                .published
                .first()
                .or(first.ports.first().map(|candidate| &candidate.name)),
        ),
    };
    let no_port = || Failure::Usage(format!("{name} has no port to forward"));
    let port = port.ok_or_else(no_port)?;
    let (_, member) = choose_member(&cluster, entrance)?;
    let remote = member.port(port).ok_or_else(no_port)?.get();
    let free = |port| TcpListener::bind((Ipv4Addr::LOCALHOST, port))?.local_addr();
    let local = match arguments.port {
        Some(port) => free(port.get()).map_err(|why| {
            Failure::Usage(format!(
                "cannot listen on port {port}: {why}; choose another `--port`"
            ))
        })?,
        None => free(remote).or_else(|_| free(0))?,
    };
    let line = match cluster.target {
        // On a shared connection, the forward would outlive this command.
        On::Hosts => format!(
            "ssh -oControlPath=none -oExitOnForwardFailure=yes -N -L{local}:{}:{remote} {}",
            member.address, member.host
        ),
        On::K3s | On::Local => {
            let line = cluster
                .target
                .target()
                .command(plan, member, &MemberAction::PortForward(port.clone()))
                .ok_or_else(no_port)?;
            format!(
                "{} {}:{remote}",
                line.rsplit_once(' ').ok_or_else(no_port)?.0,
                local.port()
            )
        }
    };
    print(&format!("forwarding {local} to {name}; Ctrl-C ends it\n"))?;
    if let Some(token) = &group.token {
        print(&format!(
            "log in with {} from generated/{}/.env as the user name, and no password\n",
            token.env_name(),
            plan.folder
        ))?;
    }
    // A signal for this process alone must close the port too.
    let _deferred = interrupt::InterruptGuard::begin()?;
    let mut forwarder = cluster.shell(&line).spawn()?;
    process::wait(&mut forwarder, Duration::MAX, || !interrupt::is_requested())?;
    if interrupt::is_requested() {
        return Ok(Verdict::Success);
    }
    Err(Failure::Machine(format!("the tunnel to {name} has closed")))
}
