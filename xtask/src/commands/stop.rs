//! `stop` and `start`: take the instances of a service out of operation, and put them back.

use clap::Args;

use crate::backend::members;
use crate::operations::members::{ClusterTarget, RunningCluster, members_named};
use crate::planner::in_place::Toggle;
use crate::repo::workspace::Workspace;
use crate::run::Consent;
use crate::safety::Waivers;
use crate::system::outcome::{Failure, Verdict};

#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask stop shop worker       its instances finish their requests, and stop
  cargo xtask start shop worker      they get requests again once they are ready
  cargo xtask stop shop web-2

Of a service with a schedule, the schedule is paused and resumed. `status` reports what is
stopped, and on hosts and local the next rollout starts stopped instances again.")]
pub(crate) struct Arguments {
    #[command(flatten)]
    place: ClusterTarget,
    /// Services or their instances
    #[arg(required = true, value_name = "NAME")]
    names: Vec<String>,
    #[command(flatten)]
    consent: Consent,
}

pub(crate) fn stop(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    run(workspace, arguments, ["stop", "stopped"], members::stop)
}

pub(crate) fn start(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    run(workspace, arguments, ["start", "started"], members::start)
}

fn run(
    workspace: &Workspace,
    arguments: &Arguments,
    [verb, done]: [&str; 2],
    step: Toggle,
) -> Result<Verdict, Failure> {
    let cluster = RunningCluster::open(workspace, &arguments.place)?;
    let mut members = Vec::new();
    for name in &arguments.names {
        members.extend(members_named(&cluster.plan, name)?);
        if members.iter().any(|(group, _)| group.connections.is_none()) {
            return Err(Failure::Usage(format!(
                "{name} is not one of your services: `restart` restarts it, and `maintenance` stops everything on a host safely"
            )));
        }
    }
    let observed = cluster.observe(Waivers::default(), |_, _| false)?;
    let checked = observed
        .stop_or_start(&members, step)
        .map_err(|failure| match failure {
            Failure::Machine(why) => Failure::Machine(why + cluster.target.other_target_hint()),
            Failure::Usage(_) | Failure::Refused => failure,
        })?;
    let words = [verb, done, "fix the cause and run the command again"];
    cluster.apply_stages(&observed, &arguments.consent, words, checked)
}
