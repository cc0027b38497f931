//! `exec` and `psql`: run a command or a product's console in a member, with the operator's input and output.

use std::io::{self, IsTerminal as _};

use clap::Args;
use lurus_spec::plan::{Kind, Member, Text, Workload};
use lurus_spec::targets::Access;

use crate::members::{Running, Where, named};
use crate::outcome::{Failure, Verdict};
use crate::remote::{each, process};
use crate::terminal::eprint;
use crate::workspace::Workspace;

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
    place: Where,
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
  cargo xtask psql shop <report.sql

psql runs inside the member, so it does not see the files of this machine. The exit code is its own.")]
pub(crate) struct Client {
    #[command(flatten)]
    place: Where,
    /// A component or a member [default: the only component that has this client]
    name: Option<String>,
    /// Arguments for the client
    #[arg(last = true)]
    arguments: Vec<String>,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Exec) -> Result<Verdict, Failure> {
    let cluster = Running::open(workspace, &arguments.place)?;
    let (group, member) = choose(&cluster, &arguments.name)?;
    let words = match (&group.console, arguments.command.is_empty()) {
        (_, false) => literal(&arguments.command),
        (Some(console), true) => console.command.clone(),
        (None, true) => vec![Text::literal("sh")],
    };
    enter(&cluster, member, &words)
}

/// Opens the console that products declare with this program.
pub(crate) fn client(
    workspace: &Workspace,
    program: &str,
    arguments: &Client,
) -> Result<Verdict, Failure> {
    let cluster = Running::open(workspace, &arguments.place)?;
    let command = |group: &Workload| {
        let command = &group.console.as_ref()?.command;
        (command.first()?.tokens() == program).then(|| command.clone())
    };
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
    let name = match (&arguments.name, &components[..]) {
        (Some(name), _) => name.as_str(),
        (None, [only]) => *only,
        (None, _) => return Err(refuse(format!("several components have {program}"))),
    };
    let (group, _) = named(&cluster.plan, name)?[0];
    let mut words = command(group).ok_or_else(|| refuse(format!("{name} has no {program}")))?;
    words.extend(literal(&arguments.arguments));
    enter(&cluster, choose(&cluster, name)?.1, &words)
}

fn literal(words: &[String]) -> Vec<Text> {
    words.iter().map(|word| Text::literal(word)).collect()
}

/// The member with this name; of a component, the primary, or else the first one that runs.
fn choose<'c>(cluster: &'c Running, name: &str) -> Result<(&'c Workload, &'c Member), Failure> {
    let (plan, target) = (&cluster.plan, cluster.on.target());
    let mut members = named(plan, name)?;
    let (group, first) = members[0];
    if group.kind != Kind::Service {
        return Err(Failure::Usage(format!(
            "{name} is a task, so it has no running container: `cargo xtask logs {} {name}` prints its log",
            plan.folder
        )));
    }
    if first.name.as_str() == name {
        return Ok((group, first));
    }
    members.retain(|(own, _)| own.name == group.name);
    let writable = group.console.as_ref().and_then(|own| own.writable.as_ref());
    let answers = each(&members, |(_, member)| {
        let line = match writable {
            Some(words) => target.asks(plan, member, words),
            None => target.access(plan, member, Access::Probe),
        };
        cluster.ask(&line.ok_or("it cannot be asked")?)
    });
    if let Some(at) = answers.iter().position(Result::is_ok) {
        eprint(&format!("member: {}\n", members[at].1.name));
        return Ok(members[at]);
    }
    let reasons = members.iter().zip(answers);
    let reasons = reasons.filter_map(|((_, one), why)| Some((&one.name, why.err()?)));
    let reasons = reasons.map(|(member, why)| format!("\n  {member}: {why}"));
    let problem = match writable {
        Some(_) => "is the primary; to use another one, name it",
        None => "runs",
    };
    Err(Failure::Machine(format!(
        "no member of {name} {problem}{}{}",
        reasons.collect::<Vec<_>>().concat(),
        cluster.other_target()
    )))
}

/// Replaces this process with the command, so that signals and the exit code are its own.
fn enter(cluster: &Running, member: &Member, words: &[Text]) -> Result<Verdict, Failure> {
    let terminal = io::stdin().is_terminal() && io::stdout().is_terminal();
    let access = Access::Exec { words, terminal };
    let line = cluster.on.target().access(&cluster.plan, member, access);
    let line = line.ok_or_else(|| Failure::Usage(format!("{} runs no commands", member.name)))?;
    Err(process::exec(cluster.shell(&line)).into())
}
