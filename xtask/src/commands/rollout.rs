//! `rollout`: deploys the committed files to the hosts of a cluster, whatever they run now.

use camino::Utf8PathBuf;
use clap::Args;
use lurus_spec::literal::HostName;

use crate::backend::shell::Shell;
use crate::observe::external_probe;
use crate::operations::rollout::{
    Options, Pass, Rollout, RolloutExtent, local, print_waivers, saved_images, uncommitted_files,
};
use crate::repo::commit::Checkout;
use crate::repo::description::{self, Warnings};
use crate::repo::workspace::Workspace;
use crate::run::{Anyway, Consent};
use crate::system::outcome::{Failure, Verdict};
use crate::system::target::On;
use crate::system::terminal::print;

/// Deploy the committed files to running or fresh hosts, while clients keep working
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask rollout shop                         show the steps, ask, and carry them out
  cargo xtask rollout shop --plan rollout.sh       write the steps as a script, and change nothing
  cargo xtask rollout shop --images images         copy the images too, from `cargo xtask images`
  cargo xtask rollout shop --without node-2        node-2 is down: change the others
  cargo xtask rollout shop --on k3s                install K3S on the hosts, and apply the manifests
  cargo xtask rollout shop --on local              the same as `cargo xtask up shop`

The first start of fresh hosts, a changed setting, one more host and a newer image take the same
command. Hosts need SSH with a key, and a user who may become root by `sudo` without a password.

Before anything changes, every host is asked what it runs, and the steps name whatever they touch
that is not Lurus's. Then comes a rolling restart, primary last: the component's own check, or a
service's readiness check, has to pass before the next member is replaced.

At the first failure it stops and says where. The same command resumes from there.")]
pub(crate) struct Arguments {
    /// The cluster's name
    cluster: String,
    /// The target
    #[arg(long, value_name = "TARGET", value_enum, default_value_t = On::Hosts)]
    on: On,
    #[command(flatten)]
    consent: Consent,
    /// Copy the images in this folder, saved by `cargo xtask images CLUSTER --save FOLDER`, to hosts that cannot reach a registry
    #[arg(long, value_name = "FOLDER")]
    images: Option<Utf8PathBuf>,
    /// Leave out a host that is down; the next rollout catches it up. If members move away from it, it has to stay off. May be repeated
    #[arg(long, value_name = "HOST")]
    without: Vec<String>,
    /// Move the members of this former host, with their data. It is needed only if no host stays, because the others know of it
    #[arg(long, value_name = "HOST", value_parser = |name: &str| name.parse::<HostName>().map_err(|why| why.to_string()))]
    from: Option<HostName>,
    /// Start with empty stores, although the cluster may have run on other hosts. If only one store is lost, its services stay stopped until it is restored
    #[arg(long, conflicts_with = "from")]
    start_empty: bool,
    /// How long an instance of a service may take to pass its readiness check [default: 180]
    #[arg(long, value_name = "SECONDS")]
    patience: Option<u64>,
    #[command(flatten)]
    anyway: Anyway,
    /// Deploy this checkout although it lacks the commit that the hosts run, and so undo that commit's changes
    #[arg(long)]
    roll_back: bool,
    /// Run no migration, as when you go back to a release whose migration tool refuses the newer schema
    #[arg(long)]
    skip_migrations: bool,
    /// Remove the lock left by somebody else's interrupted rollout, rotation or reboot
    #[arg(long)]
    unlock: bool,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let Arguments {
        cluster,
        on,
        consent,
        anyway,
        ..
    } = arguments;
    arguments.check_applicable()?;
    if *on == On::Local {
        let options = local::Options {
            is_dry_run: consent.plan.is_some(),
            skips_migrations: arguments.skip_migrations,
            ..local::Options::default()
        };
        return local::up(workspace, cluster, &options);
    }
    let description = description::compiled(workspace, Some(cluster), Warnings::Hidden)?;
    description.ensure_fresh(workspace)?;
    let waivers = anyway.waivers(consent.yes);
    print_waivers(&waivers.ensure_waived(uncommitted_files(workspace, cluster)?)?)?;
    let root = workspace.runbook_root("rollout")?;
    let options = Options {
        target: *on,
        consent: consent.clone(),
        waivers,
        checkout: Checkout::of(workspace, cluster),
        former_host: arguments.from.as_ref().map(ToString::to_string),
        rolls_back: arguments.roll_back,
        starts_empty: arguments.start_empty,
        extent: RolloutExtent::Full,
    };
    for compiled in &description.compiled {
        let target = on.name();
        let Some(plan) = compiled.plans.get(target) else {
            return Err(Failure::Usage(format!(
                "{cluster} is not described for {target}; `--on local` starts it on this machine"
            )));
        };
        on.announce(cluster);
        let images = arguments.images.as_deref();
        let images = images.map(|folder| saved_images(folder, cluster, plan));
        let rollout = Rollout {
            workspace,
            description: &description,
            compiled,
            plan,
            shell: &Shell::new(root, plan),
            images: &images.transpose()?.unwrap_or_default(),
            down_hosts: &arguments.without,
            timeout: arguments.patience,
            skips_migrations: arguments.skip_migrations,
            pass: &Pass::default(),
        };
        if arguments.unlock {
            rollout.unlock(*on)?;
        } else {
            rollout.with_secrets(&options, |rollout| {
                rollout.run(&options, &|between| between.plans[target].clone())
            })?;
            if *on == On::Hosts && consent.plan.is_none() {
                rollout.mark_as_deployed(&options);
                print(&external_probe::report(plan, |host| {
                    arguments.without.iter().any(|down| down == host)
                }))?;
            }
        }
    }
    Ok(Verdict::Success)
}

impl Arguments {
    /// Refuses options that do nothing on the target.
    fn check_applicable(&self) -> Result<(), Failure> {
        let (is_local, on_hosts) = (self.on == On::Local, self.on == On::Hosts);
        let unused = [
            ("--images", is_local && self.images.is_some()),
            ("--roll-back", is_local && self.roll_back),
            ("--unlock", is_local && self.unlock),
            (
                "--plan FILE",
                is_local && self.consent.script_path().is_some(),
            ),
            ("--without", !on_hosts && !self.without.is_empty()),
            ("--from", !on_hosts && self.from.is_some()),
            ("--start-empty", !on_hosts && self.start_empty),
            ("--patience", !on_hosts && self.patience.is_some()),
        ];
        match unused.into_iter().find(|(_, is_unused)| *is_unused) {
            Some((option, _)) => Err(Failure::Usage(format!(
                "`{option}` does nothing on {}: leave it out",
                self.on.name()
            ))),
            None => Ok(()),
        }
    }
}
