//! Deploys the committed files to the hosts of a cluster, whatever they run now.
//!
//! [`hosts`] observes them and calls the [planner](crate::planner::rollout::Planner), whose checked plans go to the [`Runner`].
//!
//! What the hosts run is read from them and not from the last commit: they may be behind it, and not all equally. Steps may be repeated, so
//! the same command finishes an interrupted rollout.

pub(crate) mod dangers;
mod empty_start;
pub(crate) mod encryption;
mod hosts;
pub(crate) mod kubernetes;
mod leftovers;
pub(crate) mod local;
pub(crate) mod passes;
#[cfg(test)]
pub(crate) mod plans;
pub(crate) mod preflight;
pub(crate) mod secrets;
pub(crate) mod summary;
pub(crate) mod survey;

use std::collections::{BTreeMap, BTreeSet};

use camino::Utf8PathBuf;
use lurus_spec::Compiled;
use lurus_spec::plan::Plan;
use lurus_spec::plan::Platform as _;
use lurus_spec::targets::hosts::Hosts;

use self::passes::{DeployTarget, PassGoal, Passes};
pub(crate) use self::preflight::{print_waivers, saved_images, uncommitted_files};
use crate::backend::shell::Shell;
use crate::observe::facts::HostFacts;
use crate::observe::former_hosts;
use crate::observe::history::{Deployment, ROLLOUT};
use crate::observe::hosts::Observed;
pub(crate) use crate::planner::encryption::Pass;
pub(crate) use crate::planner::rollout::RolloutExtent;
use crate::repo::commit::Checkout;
use crate::repo::description::Description;
use crate::repo::workspace::Workspace;
use crate::run::lock::HostLock;
use crate::run::{Consent, Runner};
use crate::safety::{CheckedPlan, Waivers};
use crate::secrets::guard::is_ci;
use crate::system::images::SavedImages;
use crate::system::outcome::Failure;
use crate::system::target::On;
use crate::system::terminal::{HEADING, SUCCESS, WARNING, pluralize, print};

/// What the operator has asked for.
#[derive(Clone)]
pub(crate) struct Options {
    pub(crate) target: On,
    pub(crate) consent: Consent,
    pub(crate) waivers: Waivers,
    /// The operator's own, also while a pass deploys files from elsewhere.
    pub(crate) checkout: Checkout,
    /// Whether it may lack the commit that the hosts run.
    pub(crate) rolls_back: bool,
    /// A former host of which no described one knows.
    pub(crate) former_host: Option<String>,
    /// Whether hosts without any data are expected, also if the cluster has run before.
    pub(crate) starts_empty: bool,
    pub(crate) extent: RolloutExtent,
}

/// One cluster on its way to the files of a description.
#[derive(Clone, Copy)]
pub(crate) struct Rollout<'a> {
    pub(crate) workspace: &'a Workspace,
    pub(crate) description: &'a Description,
    pub(crate) compiled: &'a Compiled,
    pub(crate) plan: &'a Plan,
    pub(crate) shell: &'a Shell<'a>,
    /// Images that hosts get from files.
    pub(crate) images: &'a SavedImages,
    /// The hosts that are left out because they are down.
    pub(crate) down_hosts: &'a [String],
    /// How many seconds an instance may take to pass its readiness check.
    pub(crate) timeout: Option<u64>,
    /// Whether the operator leaves the migrations out.
    pub(crate) skips_migrations: bool,
    /// The step of encryption that it takes.
    pub(crate) pass: &'a Pass,
}

impl Rollout<'_> {
    /// All phases. `plan_of` says what is deployed of the description of an intermediate step of encryption.
    pub(crate) fn run(
        &self,
        options: &Options,
        plan_of: &dyn Fn(&Compiled) -> Plan,
    ) -> Result<(), Failure> {
        let observed = self.observe(options)?;
        let hosts = &observed.hosts;
        self.check_commits(options, hosts)?;
        print_waivers(&self.check_hosts(&observed, options)?)?;
        print(&self.check_empty_start(options, &observed, is_ci())?)?;
        self.warn_of_hosts(options.target, hosts);
        print(&self.check_dangers(options, &observed)?)?;
        let passes = self.passes(options, &observed)?;
        let target = Remote {
            rollout: self,
            options,
            observed: &observed,
            plan_of,
        };
        let passes = Passes::plan(
            &target,
            options.target,
            self.workspace,
            self.description,
            passes,
        )?;
        let shell = &self.shell_with_former_hosts(&observed.former_hosts);
        Rollout { shell, ..*self }.execute(options, hosts, passes)
    }

    /// The plan of one pass.
    fn plan_pass(&self, options: &Options, observed: &Observed) -> Result<CheckedPlan, Failure> {
        let hosts = &observed.hosts;
        let plan = &self.order_components(options, hosts)?;
        let shell = &self.shell_with_former_hosts(&observed.former_hosts);
        let down_hosts = &self.missing_hosts();
        let rollout = Rollout {
            plan,
            shell,
            down_hosts,
            ..*self
        };
        match options.target {
            On::K3s => rollout.pod_stages(options, hosts),
            On::Hosts | On::Local => rollout.host_stages(options, observed),
        }
    }

    /// The hosts that are left out, except former ones: no group lacks those.
    pub(crate) fn missing_hosts(&self) -> Vec<String> {
        let in_use = former_hosts::hosts_in_use(self.plan);
        self.down_hosts
            .iter()
            .filter(|host| in_use.contains(host.as_str()))
            .cloned()
            .collect()
    }

    /// Carries out stages if the operator agrees, while nobody else does.
    fn execute(
        &self,
        options: &Options,
        hosts: &BTreeMap<String, HostFacts>,
        passes: Passes<'_>,
    ) -> Result<(), Failure> {
        let cluster = self.compiled.name.as_str();
        let lock = self
            .lock(hosts)
            .with_workaround(options.target == On::Hosts)
            .with_deployment(Deployment {
                commit: options.checkout.head.clone(),
                changes: self.summary(options, hosts, &passes.passes)?,
            });
        if passes.is_empty() {
            // Otherwise the next rollout would need the flag again. A host that was down when a command ended still has its lock.
            let is_locked = hosts.values().any(|facts| !facts.lock.is_empty());
            if (options.rolls_back || is_locked) && options.consent.plan.is_none() {
                Runner::new(lock, &options.consent).run_plan(CheckedPlan::default(), "")?;
            }
            let run = if hosts.len() == 1 { "runs" } else { "run" };
            let hosts = pluralize(hosts.len(), "host");
            return print(&format!(
                "{SUCCESS}nothing to do:{SUCCESS:#} {hosts} of {cluster} {run} as described\n"
            ));
        }
        let missing = self.missing_hosts();
        if !missing.is_empty() {
            print(&format!(
                "{WARNING}left out:{WARNING:#} {}, until the next rollout; readiness checks are asked, but neither alerts nor checks that need every host\n",
                missing.join(", ")
            ))?;
        }
        if !lock.deployment.changes.is_empty() {
            let changes = lock.deployment.changes.join("\n  ");
            print(&format!(
                "{HEADING}{cluster}{HEADING:#} changes\n  {changes}\n"
            ))?;
        }
        let awaits_restore = passes.awaits_restore();
        let done = match options.extent {
            _ if awaits_restore => "started empty",
            RolloutExtent::SetUp => "set up",
            RolloutExtent::Full | RolloutExtent::Rest => "rolled out",
        };
        let runner = Runner {
            prompt: Some(format!("deploy {cluster}?")),
            success_message: Some(done),
            ..Runner::new(lock, &options.consent)
        };
        let has_run = passes.run(&runner)?;
        if has_run && awaits_restore {
            print(&format!(
                "its services stay stopped: restore the store as the plan says, and then run `cargo xtask rollout {cluster}`\n"
            ))?;
        } else if has_run && options.extent != RolloutExtent::SetUp {
            self.list_leftovers(options, hosts)?;
        }
        Ok(())
    }

    /// Removes the lock of an interrupted command.
    pub(crate) fn unlock(&self, on: On) -> Result<(), Failure> {
        let hosts = self.gather_facts(on)?;
        self.lock(&hosts).force_release()?;
        let holders = hosts.values().map(|facts| facts.lock.as_str());
        let holders: BTreeSet<&str> = holders.filter(|by| !by.is_empty()).collect();
        print(&match holders.first() {
            Some(by) => format!("{SUCCESS}unlocked:{SUCCESS:#} it was locked by {by}\n"),
            None => "nobody had locked it\n".to_owned(),
        })
    }

    pub(crate) fn lock<'h>(&'h self, hosts: &'h BTreeMap<String, HostFacts>) -> HostLock<'h> {
        let names = hosts.keys().map(String::as_str).collect();
        let histories = hosts.values().map(|facts| &facts.history);
        HostLock::new(self.plan, self.shell, names, ROLLOUT).with_histories(histories)
    }

    /// The generated folder of a host.
    pub(crate) fn folder(&self, host: &str) -> Utf8PathBuf {
        let cluster = self.workspace.generated.join(self.compiled.name.as_str());
        cluster.join(Hosts.name()).join(host)
    }
}

/// Hosts with Compose or K3S.
struct Remote<'a> {
    rollout: &'a Rollout<'a>,
    options: &'a Options,
    /// Before the first pass.
    observed: &'a Observed,
    plan_of: &'a dyn Fn(&Compiled) -> Plan,
}

impl DeployTarget for Remote<'_> {
    fn plan(&self, goal: PassGoal<'_>, has_begun: bool) -> Result<CheckedPlan, Failure> {
        if *goal.pass == Pass::default() {
            return self.rollout.plan_pass(self.options, self.observed);
        }
        let compiled = &goal.description.compiled[0];
        let plan = &(self.plan_of)(compiled);
        // A pass may still have hosts that the description has dropped.
        let shell = self
            .rollout
            .shell_with_former_hosts(&self.observed.former_hosts);
        // The first pass forgets those that are dead.
        let mut without = self.rollout.down_hosts.to_vec();
        without.retain(|host| !has_begun || plan.inventory.find_host(host).is_some());
        let rollout = Rollout {
            pass: goal.pass,
            workspace: goal.workspace,
            description: goal.description,
            compiled,
            plan,
            down_hosts: &without,
            shell: &shell.in_folder(goal.workspace.generated_parent()),
            ..*self.rollout
        };
        let mut observed = rollout.observe(self.options)?;
        if has_begun {
            // The lock is this command's own.
            for facts in observed.hosts.values_mut() {
                facts.lock.clear();
            }
        }
        rollout.check_hosts(&observed, self.options)?;
        rollout.plan_pass(self.options, &observed)
    }

    fn advice(&self) -> String {
        let was_running =
            |facts: &HostFacts| !facts.containers.is_empty() || !facts.k3s_version.is_empty();
        let is_first = |facts: &HostFacts| !was_running(facts) || facts.marks.contains("first");
        let advice = match self.observed.hosts.values().all(is_first) {
            true => "the cluster is not fully started yet: fix the cause and run the command again",
            false => {
                "the steps before it are done, and later members run as before\nto resume, fix the cause and run the command again; to roll back, revert the change of spec/, run `gen`, commit and roll out, unless `diff` has said `no way back`"
            }
        };
        advice.to_owned()
    }
}
