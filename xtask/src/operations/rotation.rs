//! `secrets rotate`: gives a running cluster new [`passwords`] or [`certificates`].
//!
//! Each round of [the plan](crate::planner::rotation) is a phase for the runner. Between the stages, the store notes how far it has come.

mod certificates;
mod observe;
mod passwords;
#[cfg(test)]
mod plans;
mod pods;

use std::collections::BTreeSet;

use lurus_spec::plan::{Member, Plan};

use crate::backend::docker::ensure_available;
use crate::backend::runtime::RunQuery;
use crate::backend::shell::Shell;
use crate::observe::skipped_hosts::ensure_hosts;
use crate::planner::rotation::certificates::Phase;
use crate::repo::commit::Checkout;
use crate::repo::workspace::Workspace;
use crate::run::lock::HostLock;
use crate::run::session::{Simulator, stage_listing};
use crate::run::{self, Consent, Runner};
use crate::safety::CheckedPlan;
use crate::safety::Waivers;
use crate::secrets::rotation::Store;
use crate::secrets::{self, Scope, ScratchCopy, guard, hosts, sealed};
use crate::system::outcome::{Failure, Verdict};
use crate::system::target::On;
use crate::system::terminal::{WARNING, eprint};

/// What the operator has said about a cluster that lacks hosts.
#[derive(Clone, Copy, Default)]
pub(crate) struct Outage<'a> {
    /// The hosts that are down.
    pub(crate) down_hosts: &'a [String],
    pub(crate) waivers: Waivers,
}

/// Gives these secrets of a cluster new values, or all but the applications' keys if none is named. With `tls`, it replaces certificates instead.
pub(crate) fn rotate(
    workspace: &Workspace,
    name: &str,
    names: &[String],
    tls: Option<Phase>,
    on: On,
    outage: Outage<'_>,
    consent: &Consent,
) -> Result<Verdict, Failure> {
    let description = secrets::compile_cluster(workspace, name)?;
    on.announce(name);
    description.ensure_fresh(workspace)?;
    workspace.runbook_root("rotate")?;
    let compiled = &description.compiled[0];
    let Some(plan) = compiled.plans.get(on.name()) else {
        let why = format!("{name} is not described for {}", on.name());
        return Err(Failure::Usage(why));
    };
    ensure_hosts(plan, on, outage.down_hosts)?;
    if on == On::Local {
        ensure_available()?;
    }
    let scope = Scope::of(on.name());
    let scratch = match consent.plan {
        Some(_) if scope == Scope::Deployed => {
            let copy = ScratchCopy::of(workspace, compiled)?;
            sealed::open(&copy.workspace, compiled)?;
            Some(copy)
        }
        Some(_) | None => None,
    };
    let workspace = scratch.as_ref().map_or(workspace, |copy| &copy.workspace);
    let seals =
        scope == Scope::Deployed && scratch.is_none() && sealed::is_sealed(workspace, compiled);
    if seals {
        if guard::is_ci() {
            let why = "nothing was changed, because a CI job would have the only copy of the new \
                       secrets: rotate on a workstation, and commit secrets/";
            return Err(Failure::Machine(why.to_owned()));
        }
        sealed::open(workspace, compiled)?;
    }
    let shell = Shell::new(workspace.runbook_root("rotate")?, plan);
    let rotation = Rotation {
        store: Store::open(workspace, compiled, on)?,
        plan,
        on,
        outage,
        shell: &shell,
        run_query: &|line| shell.query(line),
        simulator: None,
    };
    let rotated = match tls {
        None => passwords::prepare(&rotation, names).and_then(|run| run.start(consent)),
        Some(first) => certificates::rotate(&rotation, first, consent),
    };
    // The team needs the state of an interrupted rotation too.
    let reminded = seals.then(|| sealed::remind_to_commit(workspace, compiled));
    rotated?;
    reminded.transpose()?;
    if scope == Scope::Deployed {
        secrets::record_fingerprint(workspace, compiled)?;
    }
    Ok(Verdict::Success)
}

struct Rotation<'a> {
    store: Store<'a>,
    plan: &'a Plan,
    on: On,
    outage: Outage<'a>,
    shell: &'a Shell<'a>,
    run_query: &'a RunQuery<'a>,
    simulator: Option<&'a Simulator<'a>>,
}

impl<'a> Rotation<'a> {
    /// A runner that locks the hosts of these members. Refuses a checkout that is behind them.
    fn runner(
        &self,
        members: &[&'a Member],
        question: String,
        consent: &'a Consent,
    ) -> Result<Runner<'a>, Failure> {
        let mut locked = hosts_of(members);
        match self.on {
            On::Local => locked.clear(),
            On::Hosts => {}
            // A team may reach Kubernetes by `kubectl` alone.
            On::K3s => {
                locked.retain(|host| hosts::is_known_host(host, self.run_query) != Ok(false));
                if locked.is_empty() {
                    eprint(&warning(
                        "ssh knows none of the hosts, so they are not locked: \
                         see that nobody rolls out meanwhile",
                    ));
                }
            }
        }
        let checkout = Checkout::of(self.store.workspace, self.plan.folder.as_str());
        let lock = HostLock::new(self.plan, self.shell, locked, "secrets rotate")
            .with_workaround(self.on == On::Hosts)
            .with_current_histories(Some(&checkout))?;
        Ok(Runner {
            prompt: Some(question),
            simulator: self.simulator,
            ..Runner::new(lock, consent)
        })
    }
}

fn hosts_of<'m>(members: &[&'m Member]) -> Vec<&'m str> {
    let hosts = BTreeSet::from_iter(members.iter().map(|member| member.host.as_str()));
    Vec::from_iter(hosts)
}

fn numbered_phase(number: &str, plan: CheckedPlan) -> run::Phase {
    run::Phase {
        number: Some(number.to_owned()),
        ..run::Phase::of(plan)
    }
}

/// The steps of a round, with a number before the first.
fn steps(mut number: &str, plan: &CheckedPlan) -> String {
    let stages = plan.stages().iter();
    stages
        .map(|stage| stage_listing(std::mem::take(&mut number), stage))
        .collect()
}

fn warning(text: &str) -> String {
    format!("{WARNING}warning:{WARNING:#} {text}\n")
}
