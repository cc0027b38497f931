//! `restore`: runs the recovery procedure that fits the options.

use camino::Utf8PathBuf;
use clap::Args;

use crate::deploy::missed;
use crate::members::{Running, Where};
use crate::outcome::{Failure, Verdict};
use crate::procedure::{Approval, Request, Run};
use crate::target::On;
use crate::workspace::Workspace;

/// Restore a table, a database, a store or the whole site from the backups
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask restore shop --table orders --to '10 minutes ago'    beside the live table
  cargo xtask restore shop --table orders --swap                   put it in the live one's place
  cargo xtask restore shop --database app --to '14:05 UTC'         beside the live database
  cargo xtask restore shop pg --to 2026-12-20T14:05:00Z            all of it, with downtime
  cargo xtask restore shop cache                                   its newest backup
  cargo xtask restore shop --site                                  everything, onto empty hosts

Before anything stops, it checks the time, the backups and the disk, and says what will be lost.
If it is interrupted, the same command resumes it; until then `rollout` refuses.")]
pub(crate) struct Arguments {
    #[command(flatten)]
    place: Where,
    /// A component that is backed up [default: the only one that takes these options]
    store: Option<String>,
    /// The point in time: `10 minutes ago`, ISO 8601, or `2026-12-20 14:05` with `UTC`, `local` or a zone such as `Europe/Berlin`
    #[arg(long, value_name = "TIME")]
    to: Option<String>,
    /// Restore only this table, beside the live one
    #[arg(long)]
    table: Option<String>,
    /// Restore only this database, beside the live one; with `--table`, that table's database
    #[arg(long)]
    database: Option<String>,
    /// Replace the live table or database with the restored one
    #[arg(long, conflicts_with = "discard")]
    swap: bool,
    /// Drop what a restore has left beside the live table or database
    #[arg(long)]
    discard: bool,
    /// Restore only the missing keys, streams or files with such a name, while the store is in use; `*` matches any text
    #[arg(long, value_name = "PATTERN")]
    only: Option<String>,
    /// Set up empty hosts, restore the newest data of every store, and start everything
    #[arg(long, conflicts_with_all = ["store", "to", "table", "database", "swap", "discard", "only"])]
    site: bool,
    /// With `--site`: copy the images in this folder to hosts that cannot reach a registry
    #[arg(long, value_name = "FOLDER", requires = "site")]
    images: Option<Utf8PathBuf>,
    /// Overwrite a whole store although its current data cannot be backed up first
    #[arg(long, conflicts_with_all = ["site", "table", "database", "only"])]
    anyway: bool,
    /// Restore a store without the members on this host, which is down. They follow the restored one when it is back. May be repeated
    #[arg(long, value_name = "HOST", conflicts_with = "site")]
    without: Vec<String>,
    #[command(flatten)]
    approval: Approval,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let cluster = Running::open(workspace, &arguments.place)?;
    if arguments.site && cluster.on != On::Hosts {
        return Err(Failure::Usage(format!(
            "`--site` works only on hosts: on {}, follow \"The whole site is lost\" in the runbook",
            cluster.on.name()
        )));
    }
    let verb = if arguments.site {
        "restore-site"
    } else {
        "restore"
    };
    let mut request = Request::new("restore", verb, &cluster, arguments.store.as_deref())
        .option("database", arguments.database.as_deref())
        .option("table", arguments.table.as_deref())
        .option("only", arguments.only.as_deref())
        .option("to", arguments.to.as_deref())
        .flag("swap", arguments.swap)
        .flag("discard", arguments.discard);
    request.typed.extend(arguments.site.then_some(" --site"));
    if let Some(part) = arguments.table.as_ref().or(arguments.database.as_ref()) {
        request.noun = format!("restore of `{part}`");
    }
    let mut run = Run::new(workspace, &cluster, &request)?;
    missed::must_be_hosts(&cluster.plan, cluster.on, &arguments.without)?;
    run.without = &arguments.without;
    run.images = arguments.images.as_deref();
    run.carry_out(&arguments.approval.anyway(arguments.anyway))
}
