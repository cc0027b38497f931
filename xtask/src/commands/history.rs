//! `history`: who deployed what and when, as the hosts have recorded it.

use std::collections::BTreeSet;

use clap::Args;

use crate::observe::history::{Entry, History};
use crate::operations::members::{ClusterTarget, RunningCluster};
use crate::repo::workspace::Workspace;
use crate::system::format::Format;
use crate::system::outcome::{Failure, Verdict};
use crate::system::target::On;
use crate::system::terminal::{ERROR, SUCCESS, print};

/// List who deployed what and when, the newest first
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask history shop
  cargo xtask history shop -n 1 --message-format json

The hosts record each rollout, rotation, restart, reboot and maintenance. If a host does not
answer, the entries of the others are listed, and the exit code is 1.")]
pub(crate) struct Arguments {
    #[command(flatten)]
    place: ClusterTarget,
    /// How many entries to list
    #[arg(long, short = 'n', value_name = "COUNT", default_value_t = 20)]
    limit: usize,
    /// The format; `json` prints a line for each entry
    #[arg(long, value_name = "FORMAT", value_enum, default_value_t = Format::Human)]
    message_format: Format,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let cluster = RunningCluster::open(workspace, &arguments.place)?;
    if cluster.target == On::Local {
        let why = "only hosts keep a history: leave out `--on local`";
        return Err(Failure::Usage(why.to_owned()));
    }
    let (plan, limit) = (&cluster.plan, arguments.limit);
    let hosts: BTreeSet<&str> = plan.members().map(|(_, one)| one.host.as_str()).collect();
    let answers = History::fetch(plan, &cluster.deploy_shell(), &Vec::from_iter(hosts), limit);
    let entries = merge_entries(answers.iter().flatten());
    for entry in entries.iter().take(limit) {
        print(&match arguments.message_format {
            Format::Json => serde_json::to_string(entry)? + "\n",
            Format::Human => text(entry),
        })?;
    }
    let unreachable = answers.iter().filter_map(|answer| answer.as_ref().err());
    let unreachable: Vec<String> = unreachable.cloned().collect();
    if !unreachable.is_empty() {
        return Err(Failure::Machine(unreachable.join("\n")));
    }
    if entries.is_empty() && arguments.message_format == Format::Human {
        print("nothing is recorded yet: the history begins with the next rollout\n")?;
    }
    Ok(Verdict::Success)
}

/// Each entry once, the newest first.
fn merge_entries<'h>(histories: impl Iterator<Item = &'h History>) -> Vec<&'h Entry> {
    let mut entries: Vec<&Entry> = histories
        .flat_map(|history| history.0.iter().rev())
        .collect();
    // A host that was unreachable at the end has not learnt the result.
    entries.sort_by_key(|entry| (entry.result == "running", entry.result == "interrupted"));
    let mut seen = BTreeSet::new();
    entries.retain(|entry| seen.insert((&entry.id, &entry.time)));
    entries.sort_by_key(|entry| std::cmp::Reverse(&entry.time));
    entries
}

fn text(entry: &Entry) -> String {
    let Entry {
        time,
        command,
        result,
        by,
        deployment,
        ..
    } = entry;
    let style = if result == "done" { SUCCESS } else { ERROR };
    let mut out = format!("{time} UTC  {style}{result:<11}{style:#}  {command} by {by}\n");
    let commit = deployment.commit.as_ref().map(|commit| {
        let dirty = if commit.dirty {
            ", with uncommitted changes"
        } else {
            ""
        };
        format!("commit {} {:?}{dirty}", commit.short(), commit.subject)
    });
    let lines = commit.iter().chain(&deployment.changes);
    out.extend(lines.map(|line| format!("    {line}\n")));
    out
}
