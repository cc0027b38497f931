//! `e2e`: tests a generated cluster under load and with faults. The crate `lurus-e2e` does the work. Only this command
//! builds it, because its clients would slow down the build of all other commands.

mod files;

use camino::Utf8PathBuf;
use clap::Args;
use lurus_spec::Compiled;
use lurus_spec::plan::Platform as _;
use lurus_spec::targets::local::Local;
use lurus_spec::targets::local::machine::PORT_OFFSET;

use crate::backend::docker::{LocalProject, containers};
use crate::repo::cargo;
use crate::repo::description::{self, Warnings};
use crate::repo::workspace::Workspace;
use crate::system::outcome::{Failure, Verdict};
use crate::system::terminal::eprint;
use crate::system::{arp_table, ports};

pub use self::files::{Files, Refusal};

/// Start new clusters, kill a member of each kind under load, trigger alerts, and check that no acknowledged write is lost
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  cargo xtask e2e
  cargo xtask e2e shop
  cargo xtask e2e shop --hosts
  cargo xtask e2e shop --hosts --only etcd,pg,haproxy -- --no-faults
  cargo xtask e2e shop --hosts --from ../last-release/generated
  cargo xtask e2e shop -- --keep --bound-up 600

Real clients write to every store, send requests through the edge and read event streams while members are killed:
leaders, followers, monitoring, and then each layer that a request passes through. Tables at the end show the downtime of
each failure and its limit. A service whose image is not available here is left out; the output names and counts it.

With --hosts, every host of the cluster has its own network, disk and Docker daemon on this machine, and only its own generated
folder. The test starts the cluster as `rollout` does, and runs the runbook's checks unchanged. It then rolls out one changed
value of the description. Finally it cuts off and kills each host as a whole, while clients on the other
hosts and outside keep working.

Images that have a generated Dockerfile are built first, so the test runs what hosts run.

The test uses its own secrets, and a compose project and volumes of its own, lurus-e2e-<cluster>, which it deletes before
and after the run. It needs the same ports as `cargo xtask up`, so run `cargo xtask down shop` first. A second run on the same
Docker host is refused.")]
pub struct Arguments {
    /// The cluster's name; without it, all clusters that are described for `local` are tested
    pub cluster: Option<String>,
    /// Test the files for hosts, each on a host of its own on this machine; needs root. PROGRAM creates the hosts in another way
    #[arg(
        long,
        value_name = "PROGRAM",
        num_args = 0..=1,
        requires = "cluster"
    )]
    pub hosts: Option<Option<Utf8PathBuf>>,
    /// Start the hosts with the files of this folder, the `generated/` of an older commit, and upgrade them to today's files
    /// as `cargo xtask rollout` does. Stores keep the encryption that they have there
    #[arg(long, value_name = "GENERATED", requires = "hosts")]
    pub from: Option<Utf8PathBuf>,
    /// Start only these components on the hosts, for example `etcd,pg,redis`; include the components that they need
    #[arg(
        long,
        value_name = "COMPONENT",
        value_delimiter = ',',
        requires = "hosts"
    )]
    pub only: Vec<String>,
    /// Arguments for the test driver; `cargo xtask e2e CLUSTER -- --help` lists them
    #[arg(last = true, value_name = "ARGUMENT")]
    pub rest: Vec<String>,
}

/// The end-to-end test, as a program includes it. It returns whether every check passed.
#[derive(Clone, Copy, Debug)]
pub struct Tool(pub fn(&Files, &Arguments) -> Result<bool, Refusal>);

pub(crate) fn run(
    workspace: &Workspace,
    tools: &[Tool],
    arguments: &Arguments,
) -> Result<Verdict, Failure> {
    // Whatever is in the way is said before the test is built, which takes minutes.
    let description =
        description::compiled(workspace, arguments.cluster.as_deref(), Warnings::Hidden)?;
    description.ensure_fresh(workspace)?;
    let is_local = |compiled: &Compiled| compiled.plans.contains_key(Local.name());
    // A run that skipped every cluster would pass without a test.
    let may_skip = description.compiled.iter().any(is_local);
    let local_clusters = description.compiled.iter();
    for compiled in local_clusters.filter(|_| arguments.hosts.is_none()) {
        let name = compiled.name.as_str();
        if may_skip && !is_local(compiled) {
            eprint(&format!("skipped: {name} is not described for local\n"));
            continue;
        }
        let files = LocalProject::open(workspace, name)?.files()?;
        if !containers(&files)?.is_empty() {
            return Err(Failure::Machine(format!(
                "{name} has containers on this machine that use the ports of the test: run `cargo xtask down {name}`, which keeps its data"
            )));
        }
        if !tools.is_empty() {
            arp_table::warn(files.started_services().count());
            if ports::offset(
                &workspace.generated.join(name),
                &compiled.plans[Local.name()],
            )? > 0
            {
                eprint(&format!(
                    "note: the test ignores {PORT_OFFSET}, and needs the ports that {name} has without it\n"
                ));
            }
        }
    }
    let Some(tool) = tools.first() else {
        return Err(cargo::reexec_with_feature(workspace));
    };
    let passed = tool.0(&Files(workspace.clone()), arguments);
    passed.map(Verdict::ok_if).map_err(|Refusal(why)| why)
}
