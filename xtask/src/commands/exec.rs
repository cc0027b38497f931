//! `exec`, `psql` and `queries`: run a command or a product's console in a member, with the operator's input and output.

use std::io::{self, IsTerminal as _};

use clap::Args;
use lurus_spec::plan::recovery_server::RecoveryServer;
use lurus_spec::plan::{Member, Text, Workload};
use lurus_spec::targets::Access;

use crate::backend::answer::Answer;
use crate::operations::members::{ClusterTarget, RunningCluster, choose_member, members_named};
use crate::repo::workspace::Workspace;
use crate::system::outcome::{Failure, Verdict};
use crate::system::remote::{parallel_map, process};

/// Run a command in a member, or open its console
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask exec shop web                          a shell in an instance that runs
  cargo xtask exec shop web -- ./manage.py check     a command, with the service's variables
  cargo xtask exec shop cache                        the store's own client, logged in
  cargo xtask exec shop pg-2 --on k3s -- df -h       in this member

Of a store with a primary, the primary is chosen. The exit code is that of the command.")]
pub(crate) struct Exec {
    #[command(flatten)]
    place: ClusterTarget,
    /// A component or a member
    name: String,
    /// The command and its arguments [default: the component's console, or sh]
    #[arg(last = true)]
    command: Vec<String>,
}

/// Open psql on the primary, as the superuser
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask psql shop                              the first database of the description
  cargo xtask psql shop -- -d billing -c 'TABLE plans'
  cargo xtask psql shop pg-2                         on this member, even if it is a replica
  cargo xtask psql shop --past                       the server of `restore shop --past --to TIME`
  cargo xtask psql shop <report.sql

psql runs inside the member, so it does not see the files of this machine. The exit code is its own.")]
pub(crate) struct Client {
    #[command(flatten)]
    place: ClusterTarget,
    /// A component or a member [default: the only component that has this client]
    name: Option<String>,
    /// Connect to the recovered server, which the last restore with `--to` has left running
    #[arg(long)]
    past: bool,
    /// Arguments for the client
    #[arg(last = true)]
    arguments: Vec<String>,
}

/// Show the blocking, long-running and slowest queries of the primary
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask queries shop
  cargo xtask queries shop pg-2    of this member, even if it is a replica")]
pub(crate) struct Queries {
    #[command(flatten)]
    place: ClusterTarget,
    /// A component or a member [default: the only database]
    name: Option<String>,
}

pub(crate) fn queries(workspace: &Workspace, arguments: &Queries) -> Result<Verdict, Failure> {
    let cluster = RunningCluster::open(workspace, &arguments.place)?;
    let command = |group: &Workload| group.internal.queries.clone();
    let name = arguments.name.as_deref();
    let (name, args) = declared_command(&cluster, "queries to show", name, command)?;
    exec_command(&cluster, choose_member(&cluster, name)?.1, &args)
}

pub(crate) fn run(workspace: &Workspace, arguments: &Exec) -> Result<Verdict, Failure> {
    let cluster = RunningCluster::open(workspace, &arguments.place)?;
    let (group, member) = choose_member(&cluster, &arguments.name)?;
    let args = match (&group.console, arguments.command.is_empty()) {
        (_, false) => literal(&arguments.command),
        (Some(console), true) => console.command.clone(),
        (None, true) => vec![Text::literal("sh")],
    };
    exec_command(&cluster, member, &args)
}

/// Opens the console that products declare with this program.
pub(crate) fn open_console(
    workspace: &Workspace,
    program: &str,
    arguments: &Client,
) -> Result<Verdict, Failure> {
    let cluster = RunningCluster::open(workspace, &arguments.place)?;
    let command = |group: &Workload| {
        let command = &group.console.as_ref()?.command;
        (command.first()?.tokens() == program).then(|| command.clone())
    };
    let (name, mut words) =
        declared_command(&cluster, program, arguments.name.as_deref(), command)?;
    words.extend(literal(&arguments.arguments));
    if !arguments.past {
        return exec_command(&cluster, choose_member(&cluster, name)?.1, &words);
    }
    let (member, past) = member_with_recovered_server(&cluster, name)?;
    exec_command(
        &cluster,
        member,
        &[past.client_wrapper.clone(), words].concat(),
    )
}

/// Of the members with this name, the one that has a recovered server.
fn member_with_recovered_server<'c>(
    cluster: &'c RunningCluster,
    name: &str,
) -> Result<(&'c Member, &'c RecoveryServer), Failure> {
    let (plan, shell) = (&cluster.plan, cluster.deploy_shell());
    let members = members_named(plan, name)?;
    let past = members[0].0.internal.recovery_server.as_ref().ok_or_else(|| {
        Failure::Usage(format!(
            "{name} cannot have a recovered server: it has no backups, or is restored only as a whole"
        ))
    })?;
    let answers = parallel_map(&members, |(_, member)| {
        let line = cluster
            .target
            .target()
            .query_command(plan, member, &past.presence_check);
        line.map_or(Answer::No, |line| Answer::from_probe(&shell, &line))
    });
    let mut silent = String::new();
    for ((_, member), answer) in members.into_iter().zip(answers) {
        match answer {
            Answer::Yes => return Ok((member, past)),
            Answer::No => {}
            Answer::Unknown(why) => silent += &format!("\n{} does not answer: {why}", member.name),
        }
    }
    Err(Failure::Machine(format!(
        "no running member of {name} has a recovered server: start one with `cargo xtask restore {} {name} --on {} --past --to TIME`{silent}",
        plan.folder,
        cluster.target.name()
    )))
}

/// A command that products declare, with the given name or that of the only component that has it.
fn declared_command<'c>(
    cluster: &'c RunningCluster,
    program: &str,
    name: Option<&'c str>,
    command: impl Fn(&Workload) -> Option<Vec<Text>>,
) -> Result<(&'c str, Vec<Text>), Failure> {
    let groups = cluster.plan.workloads.iter();
    let groups = groups.filter(|group| command(group).is_some());
    let mut components: Vec<&str> = groups.map(|group| group.component.as_str()).collect();
    components.dedup();
    let refuse = |problem: String| {
        Failure::Usage(match components.is_empty() {
            true => format!("no member of {} has {program}", cluster.plan.folder),
            false => format!("{problem}: name {}", components.join(" or ")),
        })
    };
    let name = match (name, &components[..]) {
        (Some(name), _) => name,
        (None, [only]) => *only,
        (None, _) => return Err(refuse(format!("several components have {program}"))),
    };
    let (group, _) = members_named(&cluster.plan, name)?[0];
    let args = command(group).ok_or_else(|| refuse(format!("{name} has no {program}")))?;
    Ok((name, args))
}

fn literal(args: &[String]) -> Vec<Text> {
    args.iter().map(|word| Text::literal(word)).collect()
}

/// Replaces this process with the command, so that signals and the exit code are its own.
fn exec_command(
    cluster: &RunningCluster,
    member: &Member,
    args: &[Text],
) -> Result<Verdict, Failure> {
    let terminal = io::stdin().is_terminal() && io::stdout().is_terminal();
    let access = Access::Exec {
        argv: args,
        terminal,
    };
    let line = cluster
        .target
        .target()
        .access(&cluster.plan, member, access);
    let line = line.ok_or_else(|| Failure::Usage(format!("{} runs no commands", member.name)))?;
    Err(process::exec(cluster.shell(&line)).into())
}
