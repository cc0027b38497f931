//! `copy`: streams a database from one cluster into another. Each end logs in with its own secrets, so none crosses over.

use camino::{Utf8Path, Utf8PathBuf};
use clap::{ArgGroup, Args};
use fs_err as fs;
use lurus_spec::targets::hosts::shell_line;

use crate::operations::members::{ClusterTarget, RunningCluster};
use crate::operations::procedure::{Approval, Request, Run};
use crate::repo::description::clusters;
use crate::repo::workspace::Workspace;
use crate::system::outcome::{Failure, Verdict};
use crate::system::target::On;

/// The SQL is an argument of a process, after it has been quoted for several shells.
const MAX_SQL_BYTES: usize = 30_000;

/// Copy a database to another cluster or to this machine, and scrub it on the way
#[derive(Args)]
#[command(group(ArgGroup::new("scrubbing").required(true)), after_help = "\
Examples:
  cargo xtask copy shop shop-staging --scrub scrub.sql
  cargo xtask copy shop local --scrub scrub.sql          into the cluster of `cargo xtask up shop`
  cargo xtask copy shop shop-staging --database billing --no-scrub --without-rows events

The source is only read. Nobody can read the copy before the SQL has run; if that fails, the
destination keeps its database.")]
pub(crate) struct Arguments {
    /// The cluster to read
    source: String,
    /// The cluster to overwrite, or `local` for the source's own cluster on this machine
    destination: String,
    /// The database [default: the only one]
    #[arg(long)]
    database: Option<String>,
    /// The component that has it, in both clusters [default: the only one]
    #[arg(long)]
    store: Option<String>,
    /// A file with SQL that removes personal data from the copy
    #[arg(long, value_name = "FILE", group = "scrubbing")]
    scrub: Option<Utf8PathBuf>,
    /// Copy the data as it is
    #[arg(long, group = "scrubbing")]
    no_scrub: bool,
    /// Copy this table empty. May be repeated
    #[arg(long, value_name = "TABLE")]
    without_rows: Vec<String>,
    /// The target of the source
    #[arg(long, value_name = "TARGET", value_enum, default_value_t = On::Hosts)]
    on: On,
    /// The target of the destination [default: that of the source]
    #[arg(long, value_name = "TARGET", value_enum)]
    destination_on: Option<On>,
    /// Allow a destination that is not marked with `.disposable()`
    #[arg(long)]
    overwrite_production: bool,
    #[command(flatten)]
    approval: Approval,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let from = ClusterTarget {
        cluster: arguments.source.clone(),
        on: arguments.on,
    };
    let to = arguments.destination(workspace)?;
    let scrub = arguments.scrub.as_deref().map(scrubbing_sql).transpose()?;
    let (source, destination) = (
        RunningCluster::open(workspace, &from)?,
        RunningCluster::open(workspace, &to)?,
    );
    let request = |verb, cluster| {
        Request::new("copy", verb, cluster, arguments.store.as_deref())
            .option("database", arguments.database.as_deref())
    };
    let sending = request("copy-out", &source).options("without-rows", &arguments.without_rows);
    let mut receiving = request("copy-in", &destination).option("scrub", scrub.as_deref());
    receiving.command_line = arguments.command_line();
    let sender = Run::new(workspace, &source, &sending)?;
    let mut run = Run::new(workspace, &destination, &receiving)?;
    (run.source, run.confirmation_name) = (Some(&sender), &arguments.destination);
    run.execute(&arguments.approval)
}

impl Arguments {
    /// Refuses what two swapped or repeated arguments would mean.
    fn destination(&self, workspace: &Workspace) -> Result<ClusterTarget, Failure> {
        let refuse = |why: String| Err(Failure::Usage(format!("nothing was changed: {why}")));
        let (source, destination) = (&self.source, &self.destination);
        let (cluster, on) = match (destination.as_str(), self.destination_on) {
            ("local", None | Some(On::Local)) => (source, On::Local),
            (_, on) => (destination, on.unwrap_or(self.on)),
        };
        if (cluster, on) == (source, self.on) {
            return refuse(format!(
                "{source} on {} is both the source and the destination",
                on.name()
            ));
        }
        let is_development = clusters(workspace, Some(cluster))?[0].development;
        if on != On::Local && !is_development && !self.overwrite_production {
            return refuse(format!(
                "this would overwrite {destination}, which is not marked with `.disposable()`. The source comes first: did you mean `cargo xtask copy {destination} {source}`? If not, add `--overwrite-production`"
            ));
        }
        Ok(ClusterTarget {
            cluster: cluster.clone(),
            on,
        })
    }

    fn command_line(&self) -> String {
        let mut args = vec![
            "cargo",
            "xtask",
            "copy",
            &self.source,
            &self.destination,
            "--on",
            self.on.name(),
        ];
        let options = [
            ("--destination-on", self.destination_on.map(On::name)),
            ("--store", self.store.as_deref()),
            ("--database", self.database.as_deref()),
            ("--scrub", self.scrub.as_deref().map(Utf8Path::as_str)),
        ];
        args.extend(
            options
                .into_iter()
                .filter_map(|(name, value)| Some([name, value?]))
                .flatten(),
        );
        let emptied = self.without_rows.iter();
        args.extend(emptied.flat_map(|table| ["--without-rows", table]));
        args.extend(self.no_scrub.then_some("--no-scrub"));
        args.extend(
            self.overwrite_production
                .then_some("--overwrite-production"),
        );
        shell_line(&args)
    }
}

fn scrubbing_sql(file: &Utf8Path) -> Result<String, Failure> {
    let sql = fs::read_to_string(file).map_err(|error| Failure::Usage(error.to_string()))?;
    match sql.trim().len() {
        0 => Err(Failure::Usage(format!(
            "{file} is empty: to copy the data as it is, use `--no-scrub`"
        ))),
        1..=MAX_SQL_BYTES => Ok(sql),
        _ => Err(Failure::Usage(format!(
            "{file} has more than {MAX_SQL_BYTES} bytes: put its statements into a procedure of the database, and call that"
        ))),
    }
}
