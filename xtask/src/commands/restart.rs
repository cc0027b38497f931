//! `restart`: a rolling restart of members whose description has not changed.

use clap::Args;
use lurus_spec::plan::Kind;

use crate::operations::members::{ClusterTarget, RunningCluster, members_named};
use crate::repo::workspace::Workspace;
use crate::run::{Anyway, Consent};
use crate::system::outcome::{Failure, Verdict};
use crate::system::target::On;
use crate::system::terminal::{WARNING, eprint};

/// Restart the members of a component one at a time, the primary last
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask restart shop web           each instance is drained, restarted and checked
  cargo xtask restart shop pg --plan     the steps, with the switchover
  cargo xtask restart shop pg-2 web-1

Members keep their image and variables; `rollout` deploys changes.")]
pub(crate) struct Arguments {
    #[command(flatten)]
    place: ClusterTarget,
    /// Components or members
    #[arg(required = true, value_name = "NAME")]
    names: Vec<String>,
    #[command(flatten)]
    anyway: Anyway,
    #[command(flatten)]
    consent: Consent,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let cluster = RunningCluster::open(workspace, &arguments.place)?;
    let plan = &cluster.plan;
    let waivers = arguments.anyway.waivers(arguments.consent.yes);
    let mut names = Vec::new();
    for name in &arguments.names {
        let mut members = members_named(plan, name)?;
        members.retain(|(group, _)| group.kind == Kind::Service);
        if members.is_empty() {
            return Err(Failure::Usage(format!(
                "{name} is a task, so nothing keeps running: its runbook page says how to run it again"
            )));
        }
        names.extend(members.iter().map(|(_, member)| &member.name));
    }
    let observed = cluster.observe(waivers, |_, one| names.contains(&&one.name))?;
    let checked = observed.restart(&names)?;
    for (host, why) in observed
        .unreachable
        .iter()
        .filter(|_| cluster.target == On::Hosts)
    {
        eprint(&format!(
            "{WARNING}warning:{WARNING:#} {host} does not answer, so a load balancer there is not told of the restarts: {why}\n"
        ));
    }
    let advice = "fix the cause, and name the members that have not restarted";
    cluster.apply_stages(
        &observed,
        &arguments.consent,
        ["restart", "restarted", advice],
        checked,
    )
}
