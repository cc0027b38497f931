//! `reboot` and `maintenance`: choose the hosts.

use clap::{ArgGroup, Args};
use lurus_spec::check::{check, loss};

use crate::operations::members::{ClusterTarget, RunningCluster};
use crate::planner::in_place::InPlace;
use crate::repo::description;
use crate::repo::workspace::Workspace;
use crate::run::{Anyway, Consent};
use crate::safety::Waivers;
use crate::system::outcome::{Failure, Verdict};
use crate::system::target::On;
use crate::system::terminal::print;

/// Reboot hosts one at a time, while the cluster serves
#[derive(Args)]
#[command(group = ArgGroup::new("which").required(true),
    override_usage = "cargo xtask reboot [OPTIONS] <CLUSTER> <HOST...|--all|--needed>", after_help = "\
Examples:
  cargo xtask reboot shop node-2
  cargo xtask reboot shop --needed --plan   which hosts need one, and what would be unavailable
  cargo xtask reboot shop --all --update    install updates on the way

For each host: all checks pass, primaries move away, members stop, the host reboots, members start,
and all checks pass again. After an interruption, run the same command: it skips the hosts that are
done. A host in maintenance reboots and stays out.")]
pub(crate) struct Reboot {
    #[command(flatten)]
    place: ClusterTarget,
    /// The hosts
    #[arg(value_name = "HOST", group = "which")]
    hosts: Vec<String>,
    /// Every host of the cluster
    #[arg(long, group = "which")]
    all: bool,
    /// The hosts that have /run/reboot-required, or a kernel that was installed since they booted
    #[arg(long, group = "which")]
    needed: bool,
    /// Install the updates of each host with apt, while it is out of service
    #[arg(long)]
    update: bool,
    #[command(flatten)]
    anyway: Anyway,
    #[command(flatten)]
    consent: Consent,
}

/// Take a host out of service, or put it back
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask maintenance shop node-2         primaries move away, and its members stop
  cargo xtask maintenance shop node-2 --end   they start, and all checks pass

The host stays out across reboots. Meanwhile `status` names it, and `rollout` refuses it;
on hosts, `rollout --without HOST` changes the others.")]
pub(crate) struct Service {
    #[command(flatten)]
    place: ClusterTarget,
    /// The host
    host: String,
    /// Put the host back into service
    #[arg(long, conflicts_with = "anyway")]
    end: bool,
    #[command(flatten)]
    anyway: Anyway,
    #[command(flatten)]
    consent: Consent,
}

pub(crate) fn reboot(workspace: &Workspace, arguments: &Reboot) -> Result<Verdict, Failure> {
    let cluster = RunningCluster::open(workspace, &arguments.place)?;
    let waivers = arguments.anyway.waivers(arguments.consent.yes);
    let observed = observe(workspace, &cluster, waivers, true)?;
    let mut chosen = observed.resolve_hosts(&arguments.hosts)?;
    chosen.extend(observed.hosts.iter().filter(|host| {
        let is_needed = host.needs_reboot || host.booted_since_mark.is_some();
        arguments.all || arguments.needed && is_needed
    }));
    if chosen.is_empty() {
        // A host that does not answer may need one.
        let unreachable = observed.unreachable.iter().map(|(host, _)| host.clone());
        observed.resolve_hosts(&Vec::from_iter(unreachable))?;
        print("nothing to do: no host needs a reboot\n")?;
        return Ok(Verdict::Success);
    }
    let checked = observed.reboot(&chosen, arguments.update)?;
    for host in chosen.iter().filter(|host| host.has_rebooted()) {
        print(&format!(
            "{} has rebooted since the interrupted run began\n",
            host.name
        ))?;
    }
    let advice = "fix the cause and run the command again: it skips the hosts that are done";
    let words = ["reboot", "rebooted", advice];
    cluster.apply_stages(&observed, &arguments.consent, words, checked)
}

pub(crate) fn maintenance(workspace: &Workspace, arguments: &Service) -> Result<Verdict, Failure> {
    let cluster = RunningCluster::open(workspace, &arguments.place)?;
    let waivers = arguments.anyway.waivers(arguments.consent.yes);
    let observed = observe(workspace, &cluster, waivers, !arguments.end)?;
    let host = observed.resolve_hosts(std::slice::from_ref(&arguments.host))?[0];
    let (checked, done) = match arguments.end {
        true => (observed.end_maintenance(host)?, "back in service"),
        false => (observed.begin_maintenance(host)?, "out of service"),
    };
    let done = format!("{} is {done}", arguments.host);
    let advice = "fix the cause and run the command again";
    let words = ["maintenance", &done, advice];
    cluster.apply_stages(&observed, &arguments.consent, words, checked)
}

/// The cluster, with what is unavailable while each host is out.
fn observe<'c>(
    workspace: &Workspace,
    cluster: &'c RunningCluster,
    waivers: Waivers,
    needs_roles: bool,
) -> Result<InPlace<'c>, Failure> {
    let (plan, name) = (&cluster.plan, cluster.plan.folder.as_str());
    if cluster.target == On::Local {
        return Err(Failure::Usage(
            "a local cluster has no hosts: use `--on hosts` or `--on k3s`".to_owned(),
        ));
    }
    let mut observed = cluster.observe(waivers, |group, _| needs_roles || group.leads.is_none())?;
    let clusters = description::clusters(workspace, Some(name))?;
    let checked = check(&clusters[0]).map_err(|_| Failure::Refused)?;
    let outages = loss::outages(&checked);
    for host in &mut observed.hosts {
        let stopped = outages.get(host.name.as_str()).into_iter().flatten();
        let stopped = stopped.filter(|name| {
            plan.order
                .iter()
                .any(|start_step| start_step.component == ***name)
        });
        let stopped: Vec<&str> = stopped.map(|name| name.as_str()).collect();
        if !stopped.is_empty() {
            host.warnings.push(format!(
                "unavailable while {} is out: {}",
                host.name,
                stopped.join(", ")
            ));
        }
        if !host.foreign_containers.is_empty() {
            host.warnings.push(format!(
                "a reboot also stops these other containers: {}",
                host.foreign_containers.join(", ")
            ));
        }
    }
    Ok(observed)
}
