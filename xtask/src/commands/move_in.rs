//! `move`: the steps by which a database moves in from a server outside the cluster.

use clap::{Args, ValueEnum};

use crate::operations::members::{ClusterTarget, RunningCluster};
use crate::operations::procedure::{Approval, Request, Run};
use crate::repo::workspace::Workspace;
use crate::system::outcome::{Failure, Verdict};
use crate::system::ports;
use crate::system::target::On;
use crate::system::terminal::eprint;

/// Move a live database into the cluster, from the server that its `.source(…)` names
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask move shop check      what is in the way, with a script of fixes
  cargo xtask move shop start
  cargo xtask move shop status     repeat until it is ready; prints the new connection string
  cargo xtask move shop switch
  cargo xtask move shop finish")]
pub(crate) struct Arguments {
    #[command(flatten)]
    place: ClusterTarget,
    /// The step
    step: Step,
    /// The database [default: the only one with a source]
    #[arg(long)]
    database: Option<String>,
    /// Its component [default: the only one that has such a database]
    #[arg(long)]
    store: Option<String>,
    /// Leave out a schema, with its extensions. May be repeated
    #[arg(long, value_name = "SCHEMA", value_parser = name)]
    without_schema: Vec<String>,
    /// Leave out an extension. May be repeated
    #[arg(long, value_name = "EXTENSION", value_parser = name)]
    without_extension: Vec<String>,
    /// Let a table arrive empty. May be repeated
    #[arg(long, value_name = "SCHEMA.TABLE", value_parser = name)]
    without_rows: Vec<String>,
    /// A role on the source that never writes, and stays connected. May be repeated
    #[arg(long, value_name = "ROLE", value_parser = name)]
    ignore: Vec<String>,
    /// Do without the way back
    #[arg(long)]
    one_way: bool,
    /// Accept another locale, in which text sorts differently
    #[arg(long)]
    other_collation: bool,
    /// Accept that row security treats the new owner differently
    #[arg(long)]
    other_owner: bool,
    /// With `check`: check for `dump`, which needs no replication
    #[arg(long)]
    dump: bool,
    /// With `check`: print only the script of fixes for the source
    #[arg(long)]
    sql: bool,
    /// With `dump`: only make a writable copy, and leave the source as it is
    #[arg(long)]
    trial: bool,
    /// With `finish` or `abort`: clean up only the cluster, because the source is gone
    #[arg(long)]
    without_source: bool,
    /// Show the steps, and change nothing
    #[arg(long)]
    plan: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

#[derive(Clone, Copy, ValueEnum)]
enum Step {
    /// Name what is in the way, and rehearse the move; changes nothing
    Check,
    /// Copy the data, and follow the source's changes
    Start,
    /// Show the progress, the new connection string, and what has gone wrong
    Status,
    /// Lock the source's clients out, and let the cluster take the writes
    Switch,
    /// In place of `start` and `switch`: copy everything while writers wait
    Dump,
    /// Let the source take the writes again
    Back,
    /// End the move, and give up the way back
    Finish,
    /// Give up before the switch
    Abort,
}

/// A procedure gets a repeated option as lines.
fn name(text: &str) -> Result<String, &'static str> {
    let is_line = !text.is_empty() && !text.contains('\n');
    is_line.then(|| text.to_owned()).ok_or("write one name")
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let cluster = RunningCluster::open(workspace, &arguments.place)?;
    if cluster.target == On::Local {
        let folder = workspace.generated.join(cluster.plan.folder.as_str());
        eprint(&ports::offset_note(
            ports::offset(&folder, &cluster.plan)?,
            "the new connection string",
        ));
    }
    let step = arguments.step.to_possible_value().expect("none is hidden");
    let verb = format!("move-{}", step.get_name());
    let mut request = Request::new("move", &verb, &cluster, arguments.store.as_deref())
        .option("database", arguments.database.as_deref())
        .flag("one-way", arguments.one_way)
        .flag("other-collation", arguments.other_collation)
        .flag("other-owner", arguments.other_owner)
        .flag("dump", arguments.dump)
        .flag("sql", arguments.sql)
        .flag("trial", arguments.trial)
        .flag("without-source", arguments.without_source);
    request.label = format!("`move {}`", step.get_name());
    for (option, names) in [
        ("without-schema", &arguments.without_schema),
        ("without-extension", &arguments.without_extension),
        ("without-rows", &arguments.without_rows),
        ("ignore", &arguments.ignore),
    ] {
        let lines = (!names.is_empty()).then(|| names.join("\n"));
        request = request.option(option, lines.as_deref());
    }
    Run::new(workspace, &cluster, &request)?.execute(&Approval::new(arguments.plan, arguments.yes))
}
