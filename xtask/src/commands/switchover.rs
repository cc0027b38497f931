//! `switchover`: makes another member the primary.

use clap::Args;
use lurus_spec::plan::Plan;

use crate::observe::hosts::Observed;
use crate::observe::{Observer, Query};
use crate::operations::members::{ClusterTarget, RunningCluster, members_named};
use crate::operations::procedure::{Approval, Request, Run};
use crate::planner::in_place::no_switchover_error;
use crate::repo::workspace::Workspace;
use crate::run::Consent;
use crate::safety::Waivers;
use crate::safety::primaries::primaries_among;
use crate::system::outcome::{Failure, Verdict};
use crate::system::terminal::print;

/// Make another member the primary, without losing a write
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask switchover shop pg               to the member that is best prepared
  cargo xtask switchover shop pg --to pg-3
  cargo xtask switchover shop redis-2          of a store with shards, name the primary that steps down")]
pub(crate) struct Arguments {
    #[command(flatten)]
    place: ClusterTarget,
    /// A component, or its primary [default: the only component that can switch over]
    name: Option<String>,
    /// The new primary
    #[arg(long, value_name = "MEMBER")]
    to: Option<String>,
    /// Show the steps, and change nothing
    #[arg(long)]
    plan: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let cluster = RunningCluster::open(workspace, &arguments.place)?;
    let (plan, on, shell) = (&cluster.plan, cluster.target, cluster.deploy_shell());
    let name = match arguments.name.as_ref().or(arguments.to.as_ref()) {
        Some(name) => name,
        None => only_store(plan)?,
    };
    let members = members_named(plan, name)?;
    let component = &members[0].0.component;
    if members[0].0.switchover.is_none() {
        return Err(no_switchover_error(component));
    }
    let mut observed = cluster.observe(Waivers::default(), |_, _| false)?;
    // A replica that is down does not stand in the way.
    let primaries = || {
        let mut answers = Observed::default();
        answers.unreachable.extend(observed.unreachable.clone());
        let members = plan
            .members()
            .filter(|(group, _)| group.component == *component);
        Observer::new(plan, on, &shell).query(&mut answers, &Query::roles(members));
        primaries_among(&answers, plan, on, true, plan.members())
    };
    let before = primaries()?;
    if let Some(to) = &arguments.to {
        if before.contains(to) {
            return print(&format!("nothing to do: {to} is the primary\n"))
                .map(|()| Verdict::Success);
        }
        let request = Request::new(
            "switchover",
            "switchover",
            &cluster,
            Some(component.as_str()),
        )
        .option("to", Some(to));
        let run = Run::new(workspace, &cluster, &request);
        let run = run.map_err(|_| {
            Failure::Usage(format!(
                "{component} chooses its next primary itself: leave `--to` out"
            ))
        })?;
        return run.execute(&Approval::new(arguments.plan, arguments.yes));
    }

    let leading = Vec::from_iter(
        members
            .iter()
            .filter(|(_, one)| before.contains(one.name.as_str())),
    );
    let [(group, primary)] = leading[..] else {
        return Err(match Vec::from_iter(before).join(" or ").as_str() {
            "" => Failure::Machine(format!(
                "no member of {component} says that it is the primary{}",
                cluster.target.other_target_hint()
            )),
            names => Failure::Usage(format!(
                "name the primary that steps down: {names}; `--to` names the new one"
            )),
        });
    };
    observed.leaders.clone_from(&before);
    let checked = observed.switchover(group, primary)?;
    let words = [
        "switchover",
        "switched over",
        "`status` shows whether a replica is healthy",
    ];
    cluster.apply_stages(
        &observed,
        &Consent::new(arguments.plan, arguments.yes),
        words,
        checked,
    )?;
    if !arguments.plan {
        let after = primaries()?;
        let new = after.difference(&before).next();
        let new = new.ok_or_else(|| {
            Failure::Machine(format!(
                "no other member of {component} says that it is the primary now"
            ))
        })?;
        print(&format!("{new} is the primary now\n"))?;
    }
    Ok(Verdict::Success)
}

fn only_store(plan: &Plan) -> Result<&str, Failure> {
    let groups = plan
        .workloads
        .iter()
        .filter(|group| group.switchover.is_some());
    let mut names = Vec::from_iter(groups.map(|group| group.component.as_str()));
    names.dedup();
    match names[..] {
        [only] => Ok(only),
        [] => Err(Failure::Usage(format!(
            "no component of {} has an automatic switchover",
            plan.folder
        ))),
        _ => Err(Failure::Usage(format!(
            "name the store: {}",
            names.join(" or ")
        ))),
    }
}
