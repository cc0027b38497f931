//! `backup`: makes, lists and tests backups.

use clap::Args;

use crate::operations::members::{ClusterTarget, RunningCluster};
use crate::operations::procedure::{Approval, Request, Run};
use crate::repo::workspace::Workspace;
use crate::system::format::Format;
use crate::system::outcome::{Failure, Verdict};
use crate::system::terminal::{ERROR, eprint};

/// Make a backup now, list the backups, or test a restore
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask backup shop              back up every store; they stay online
  cargo xtask backup shop pg
  cargo xtask backup shop --list       times, sizes, the recoverable range, the last restore test
  cargo xtask backup shop --test       restore to a scratch directory, and read everything")]
pub(crate) struct Arguments {
    #[command(flatten)]
    place: ClusterTarget,
    /// A component that is backed up, or the off-site copy, such as `backups-offsite` [default: all of them]
    store: Option<String>,
    /// List the backups
    #[arg(long, conflicts_with_all = ["test", "plan"])]
    list: bool,
    /// Run a restore test of the newest backup and of its off-site copy, and try that bucket's protection. It does not touch the live data
    #[arg(long)]
    test: bool,
    /// Show the steps, and change nothing
    #[arg(long)]
    plan: bool,
    /// The format; `json` prints a line for each store of the list, and for the off-site copy
    #[arg(long, value_name = "FORMAT", value_enum, default_value_t = Format::Human)]
    #[arg(requires = "list", conflicts_with_all = ["test", "plan"])]
    message_format: Format,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let cluster = RunningCluster::open(workspace, &arguments.place)?;
    let (verb, noun) = match (arguments.list, arguments.test) {
        (true, _) => ("backup-list", "backup"),
        (_, true) => ("backup-test", "restore test"),
        _ => ("backup", "backup"),
    };
    let format = (arguments.message_format == Format::Json).then_some("json");
    let mut request = Request::new("backup", verb, &cluster, arguments.store.as_deref())
        .option("message-format", format);
    noun.clone_into(&mut request.label);
    let mut failures = Vec::new();
    for automation in request.candidates(&cluster.plan)? {
        request.subject = Some(automation.subject.clone());
        match Run::new(workspace, &cluster, &request)?.execute(&Approval::new(arguments.plan, true))
        {
            // One broken store must not leave the others without a backup.
            Err(Failure::Machine(why)) if !why.ends_with("interrupted") => failures.push(why),
            other => drop(other?),
        }
    }
    failures.dedup();
    for why in &failures {
        eprint(&format!("{ERROR}error:{ERROR:#} {why}\n"));
    }
    Ok(Verdict::ok_if(failures.is_empty()))
}
