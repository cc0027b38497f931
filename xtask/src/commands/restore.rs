//! `restore`: runs the recovery procedure that fits the options.

use camino::{Utf8Path, Utf8PathBuf};
use clap::Args;
use tempfile::NamedTempFile;

use crate::observe::skipped_hosts;
use crate::operations::members::{ClusterTarget, RunningCluster};
use crate::operations::procedure::{Approval, Request, Run};
use crate::repo::workspace::Workspace;
use crate::system::outcome::{Failure, Verdict};
use crate::system::target::On;
use crate::system::terminal::{SUCCESS, print};

/// Restore a table, a database, a store or the whole site from the backups
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask restore shop --table orders --to '10 minutes ago'    beside the live table
  cargo xtask restore shop --table orders --merge                  add the rows that it lacks
  cargo xtask restore shop --table orders --swap                   or replace all of its rows
  cargo xtask restore shop --past --to '14:05 UTC'                 for `psql --past`, and later restores
  cargo xtask restore shop --dump app.dump                         a dump of that time, on this machine
  cargo xtask restore shop --database app --to '14:05 UTC'         beside the live database
  cargo xtask restore shop pg --to 2026-12-20T14:05:00Z            all of it, with a short downtime
  cargo xtask restore shop cache                                   its newest backup
  cargo xtask restore shop --site                                  everything, onto empty hosts
  cargo xtask restore shop --site --offsite '2 days ago'           from the off-site copy as it was then
  cargo xtask restore shop --monthly 2026-03                       get old backups back, to restore from

Before anything stops, it checks the time, the backups and the disk, and says what will be lost.
If it is interrupted, the same command resumes it; until then `rollout` refuses.
A recovery beside the live data starts over, so repeat it with the absolute time that it has printed.")]
pub(crate) struct Arguments {
    #[command(flatten)]
    place: ClusterTarget,
    /// A component that is backed up [default: the only one that takes these options]
    store: Option<String>,
    /// The point in time: `10 minutes ago`, ISO 8601, or `2026-12-20 14:05` with `UTC`, `local` or a zone such as `Europe/Berlin`
    #[arg(long, value_name = "TIME")]
    to: Option<String>,
    /// Restore only this table, beside the live one. May be repeated
    #[arg(long)]
    table: Vec<String>,
    /// Restore only this database, beside the live one; with `--table`, that table's database
    #[arg(long)]
    database: Option<String>,
    /// Replace the live table or database with the restored one; with `--offsite` or `--monthly`, the repository's backups with the copy
    #[arg(long, conflicts_with = "discard")]
    swap: bool,
    /// Add the restored rows that the live tables lack, in one transaction and without triggers
    #[arg(long, requires = "table", conflicts_with_all = ["swap", "discard"])]
    merge: bool,
    /// Drop what a restore has left beside the live table or database; with `--past`, delete the recovered server
    #[arg(long)]
    discard: bool,
    /// Only start the recovered server. Tables, databases and dumps without `--to` then come from it
    #[arg(long)]
    past: bool,
    /// Write the past database, or its tables, into this new file on this machine, for `pg_restore`
    #[arg(long, value_name = "FILE")]
    dump: Option<Utf8PathBuf>,
    /// Restore only the missing keys, streams or files with such a name, while the store is in use; `*` matches any text
    #[arg(long, value_name = "PATTERN")]
    only: Option<String>,
    /// Set up empty hosts, restore every store, and start everything
    #[arg(long, conflicts_with_all = ["store", "table", "database", "swap", "discard", "only", "past", "dump"])]
    site: bool,
    /// Download the off-site copy as it was at this time. Without `--site`, this only adds its backups to the repository
    #[arg(long, value_name = "TIME")]
    offsite: Option<String>,
    /// The same for the monthly off-site copy from the beginning of this month, such as `2026-03`
    #[arg(long, value_name = "MONTH", conflicts_with = "offsite", value_parser = month)]
    monthly: Option<String>,
    /// With `--site`: copy the images in this folder to hosts that cannot reach a registry
    #[arg(long, value_name = "FOLDER", requires = "site")]
    images: Option<Utf8PathBuf>,
    /// Overwrite a whole store although its current data cannot be backed up first. With `--site`, do not ask the off-site bucket from this machine. With `--abandon`, accept the data that stopped members have
    #[arg(long)]
    anyway: bool,
    /// Restore a store without the members on this host, which is down. They follow the restored one when it is back. May be repeated
    #[arg(long, value_name = "HOST", conflicts_with = "site")]
    without: Vec<String>,
    #[command(flatten)]
    approval: Approval,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let is_part = arguments.database.is_some() || arguments.only.is_some();
    let is_whole = !is_part && arguments.table.is_empty();
    if arguments.anyway && !is_whole && !arguments.approval.abandon {
        return Err(Failure::Usage(
            "`--anyway` is only for a whole store, `--site` or `--abandon`: leave it out"
                .to_owned(),
        ));
    }
    let cluster = RunningCluster::open(workspace, &arguments.place)?;
    if arguments.site && cluster.target != On::Hosts {
        return Err(Failure::Usage(format!(
            "`--site` works only on hosts: on {}, follow \"The whole site is lost\" in the runbook",
            cluster.target.name()
        )));
    }
    if arguments.offsite.is_some() || arguments.monthly.is_some() {
        check_offsite_arguments(&cluster, arguments)?;
    }
    let verb = if arguments.site {
        "restore-site"
    } else {
        "restore"
    };
    let mut request = Request::new("restore", verb, &cluster, arguments.store.as_deref())
        .option("database", arguments.database.as_deref())
        .options("table", &arguments.table)
        .option("only", arguments.only.as_deref())
        .option("to", arguments.to.as_deref())
        .option("offsite", arguments.offsite.as_deref())
        .option("monthly", arguments.monthly.as_deref())
        .option("dump", arguments.dump.as_deref().map(Utf8Path::as_str))
        .flag("past", arguments.past)
        .flag("merge", arguments.merge)
        .flag("swap", arguments.swap)
        .flag("discard", arguments.discard);
    request
        .command_line
        .extend(arguments.site.then_some(" --site"));
    let tables = (!arguments.table.is_empty()).then(|| arguments.table.join("`, `"));
    if arguments.dump.is_some() {
        request.label = "dump".to_owned();
    } else if arguments.past {
        request.label = "work on the recovered server".to_owned();
    } else if let Some(part) = tables.as_ref().or(arguments.database.as_ref()) {
        request.label = format!("restore of `{part}`");
    }
    let dump = arguments.dump.as_deref().map(Dump::begin).transpose()?;
    let mut run = Run::new(workspace, &cluster, &request)?;
    skipped_hosts::ensure_hosts(&cluster.plan, cluster.target, &arguments.without)?;
    run.down_hosts = &arguments.without;
    run.images = arguments.images.as_deref();
    run.output_file = dump.as_ref().map(|dump| dump.partial_path.as_path());
    let verdict = run.execute(&arguments.approval.with_anyway(arguments.anyway))?;
    if let Some(dump) = dump.filter(|_| !arguments.approval.plan && !arguments.approval.abandon) {
        dump.finish()?;
    }
    Ok(verdict)
}

fn month(text: &str) -> Result<String, String> {
    match format!("{text}-01").parse::<jiff::civil::Date>() {
        Ok(_) if text.len() == "2026-03".len() => Ok(text.to_owned()),
        Ok(_) | Err(_) => Err("write the year and the month, such as `2026-03`".to_owned()),
    }
}

fn check_offsite_arguments(cluster: &RunningCluster, arguments: &Arguments) -> Result<(), Failure> {
    let (folder, on) = (&cluster.plan.folder, cluster.target.name());
    let all = cluster.plan.automations().map(|(_, automation)| automation);
    let copies = Vec::from_iter(all.filter(|automation| {
        automation
            .parameters
            .iter()
            .any(|one| one.name == "offsite")
    }));
    if copies.is_empty() {
        return Err(Failure::Usage(format!(
            "{folder} has no off-site copy on {on}: `.offsite(…)` of its backups makes one on hosts"
        )));
    }
    let store = arguments.store.as_ref();
    let restores_data = store
        .is_some_and(|name| copies.iter().all(|automation| automation.subject != *name))
        || [&arguments.to, &arguments.database, &arguments.only]
            .into_iter()
            .any(Option::is_some)
        || !arguments.table.is_empty();
    if restores_data && !arguments.site {
        return Err(Failure::Usage(format!(
            "this takes two commands: first `cargo xtask restore {folder}` with only `--offsite` or `--monthly`, which adds that copy's backups to the repository, and then this one without that option"
        )));
    }
    Ok(())
}

/// A file that only its owner can read, and that gets its name once it is complete.
struct Dump<'a> {
    path: &'a Utf8Path,
    partial: NamedTempFile,
    partial_path: Utf8PathBuf,
}

impl<'a> Dump<'a> {
    fn begin(path: &'a Utf8Path) -> Result<Self, Failure> {
        let refuse = |why| Failure::Usage(format!("nothing was changed: --dump {path}: {why}"));
        if path.symlink_metadata().is_ok() {
            return Err(refuse("it exists: name a new file".to_owned()));
        }
        let absolute_path = std::path::absolute(path).map_err(|why| refuse(why.to_string()))?;
        let mut builder = tempfile::Builder::new();
        let partial = builder.prefix("lurus-dump.").suffix(".partial");
        let partial = partial.tempfile_in(absolute_path.parent().unwrap_or(&absolute_path));
        let partial = partial.map_err(|why| refuse(format!("its folder: {}", why.kind())))?;
        Ok(Self {
            path,
            partial_path: partial.path().to_owned().try_into()?,
            partial,
        })
    }

    fn finish(self) -> Result<(), Failure> {
        let path = self.path;
        let file = self.partial.persist_noclobber(path);
        let bytes = file.map_err(|why| why.error)?.metadata()?.len();
        print(&format!(
            "{SUCCESS}written:{SUCCESS:#} {path}, {bytes} bytes; `pg_restore` reads it\n"
        ))
    }
}
