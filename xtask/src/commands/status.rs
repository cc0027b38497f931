//! `status`: what does not serve and why, the state of a cluster in one table, and its drift from the committed files.

use std::collections::BTreeSet;

use clap::Args;
use lurus_spec::Compiled;
use lurus_spec::plan::Plan;

use crate::backend::shell::Shell;
use crate::observe::Observer;
use crate::observe::drift::{self, Finding, Kind, products, text};
use crate::observe::external_probe;
use crate::observe::health::{HealthReport, table};
use crate::observe::history::missing_commits;
use crate::observe::journal::Journals;
use crate::repo::commit::Checkout;
use crate::repo::description::{self, Warnings};
use crate::repo::workspace::Workspace;
use crate::secrets::{self, Scope, ScratchCopy};
use crate::system::format::Format;
use crate::system::outcome::{Failure, Verdict};
use crate::system::target::On;
use crate::system::terminal::{SUCCESS, eprint, pluralize, print};
use crate::system::threads::join;

/// Show what does not serve, the state of a cluster, and its drift from the committed files
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask status shop                  on its hosts, by ssh
  cargo xtask status shop --on local       on the local Docker host
  cargo xtask status shop --on k3s         on Kubernetes, by kubectl

First come dead hosts, an unfinished rollout, restore or rotation, and what does not serve. On
hosts, firing alerts follow, and a table: primaries, versions, backups, disks and certificates.
The site is requested from this machine, at the addresses of the inventory.
Last comes drift: containers, images, files, secrets, firewall rules, Kubernetes objects, and what
products report themselves. Below each finding is the command that helps. Nothing is changed.

The exit code is 0 if all is as described, 1 if something differs, and 2 if nothing is known to
differ, but not everything could be compared. Alerts and that request do not change it.")]
pub(crate) struct Arguments {
    /// The cluster's name [default: every cluster]
    cluster: Option<String>,
    /// The target
    #[arg(long, value_name = "TARGET", value_enum, default_value_t = On::Hosts)]
    on: On,
    /// The format; `json` prints a line for each difference
    #[arg(long, value_name = "FORMAT", value_enum, default_value_t = Format::Human)]
    message_format: Format,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let kinds = report_all(workspace, arguments).map_err(comparison_failure)?;
    Ok(Verdict::ok_if(kinds.is_empty()))
}

/// A comparison that cannot be made ends with 2, unlike one that finds a difference.
fn comparison_failure(failure: Failure) -> Failure {
    match failure {
        Failure::Machine(text) | Failure::Usage(text) => Failure::Usage(text),
        Failure::Refused => Failure::Usage(
            "a cluster is compared only while its description has no errors".to_owned(),
        ),
    }
}

/// Prints the findings of each cluster, and returns their kinds. Fails if all are about missing answers.
fn report_all(workspace: &Workspace, arguments: &Arguments) -> Result<BTreeSet<Kind>, Failure> {
    let (name, on) = (arguments.cluster.as_deref(), arguments.on.name());
    let description = description::compiled(workspace, name, Warnings::Hidden)?;
    description.ensure_fresh(workspace)?;
    let clusters = description.compiled.iter();
    let clusters =
        Vec::from_iter(clusters.filter_map(|compiled| Some((compiled, compiled.plans.get(on)?))));
    if clusters.is_empty() {
        return Err(Failure::Usage(match name {
            Some(name) => format!("{name} is not described for {on}: name its target with `--on`"),
            None => format!("no cluster is described for {on}: name a target with `--on`"),
        }));
    }
    let (mut kinds, mut silent) = (BTreeSet::new(), Vec::new());
    for (compiled, plan) in clusters {
        arguments.on.announce(compiled.name.as_str());
        let scratch = ScratchCopy::with_unsealed(workspace, compiled, Scope::of(on))?;
        let mut report = Report {
            checkout: workspace,
            workspace: scratch.as_ref().map_or(workspace, |copy| &copy.workspace),
            compiled,
            plan,
            target: arguments.on,
            format: arguments.message_format,
            has_hints: true,
            is_unreachable: false,
            kinds: BTreeSet::new(),
        };
        report.run()?;
        kinds.extend(report.kinds);
        silent.extend(report.is_unreachable.then_some(compiled.name.as_str()));
    }
    if kinds != BTreeSet::from([Kind::Unknown]) {
        return Ok(kinds);
    }
    Err(Failure::Usage(match silent.join(" or ").as_str() {
        "" => "not everything could be compared; the rest is as described".to_owned(),
        names => format!(
            "no host of {names} answers{}",
            arguments.on.other_target_hint()
        ),
    }))
}

/// The report on one cluster. Each part is printed as soon as it is known.
struct Report<'a> {
    checkout: &'a Workspace,
    /// The clone, or a copy of it with the sealed secrets opened.
    workspace: &'a Workspace,
    compiled: &'a Compiled,
    plan: &'a Plan,
    target: On,
    format: Format,
    has_hints: bool,
    /// Whether no host has answered.
    is_unreachable: bool,
    /// Of the findings so far.
    kinds: BTreeSet<Kind>,
}

impl Report<'_> {
    fn run(&mut self) -> Result<(), Failure> {
        let Self {
            checkout,
            workspace,
            compiled,
            plan,
            target,
            ..
        } = *self;
        let shell = Shell::new(checkout.generated_parent(), plan);
        let (mut observed, mut drift) = drift::find(workspace, compiled, target, &shell)?;
        let dead = BTreeSet::from_iter(observed.unreachable.keys().cloned());
        self.findings(drift.unreachable.clone())?;
        self.is_unreachable = target == On::Hosts && observed.hosts.is_empty();
        let rotations = interrupted_rotations(workspace, compiled, target)?;
        let is_rotating = !rotations.is_empty();
        self.findings(rotations)?;
        let journals = Journals::of(plan, target, &observed).map_err(Failure::Machine)?;
        for host in &journals.skipped_hosts {
            self.findings(vec![Finding {
                subject: None,
                kind: Kind::Unfinished,
                message: format!(
                    "{host} has missed a rotation; catch it up once it is back or replaced"
                ),
                fix_commands: vec![format!("cargo xtask rollout {}", plan.folder)],
            }])?;
        }
        // The usual fixes would fetch old secrets, or drop a temporary login that is in use.
        let has_hints = !is_rotating && journals.skipped_hosts.is_subset(&dead);
        if let Some(journal) = journals.unfinished {
            // The lock is its own, and so is the rollout of a site.
            drift
                .findings
                .retain(|finding| finding.kind != Kind::Unfinished);
            self.findings(vec![Finding {
                subject: None,
                kind: Kind::Unfinished,
                message: format!(
                    "{}; unless it is still running, resume it before anything else",
                    journal.summary()
                ),
                fix_commands: vec![journal.command],
            }])?;
            // The usual fixes would start members with half of their data.
            self.has_hints = false;
        } else if !journals.abandoned.is_empty() {
            let findings = journals.abandoned.iter().map(|abandoned| Finding {
                subject: None,
                kind: Kind::Unfinished,
                message: abandoned.consequences(),
                fix_commands: vec![abandoned.command.clone()],
            });
            self.findings(findings.collect())?;
            self.has_hints = false;
        }
        self.has_hints &= has_hints;
        drift.findings.sort_by_key(|finding| finding.kind);
        let (causes, mut rest): (Vec<_>, Vec<_>) = drift
            .findings
            .into_iter()
            .partition(|one| one.kind <= Kind::NotReady);
        self.findings(causes.clone())?;
        let is_changing = causes.iter().any(|one| one.kind == Kind::Unfinished);
        let observer = Observer::new(plan, target, &shell);
        if target == On::Hosts {
            // In an incident they may be slow, and the table must not wait for them.
            let comparisons = match self.kinds.is_empty() {
                true => products::queries(plan, &observed, &drift.running, 20),
                false => Vec::new(),
            };
            let (site, health_report) = &join(
                || external_probe::report(plan, |host| dead.contains(host)),
                || HealthReport::query(&observer, &mut observed, comparisons),
            );
            self.findings(
                health_report.causes(&[drift.unreachable, causes, rest.clone()].concat()),
            )?;
            // They would keep the questions below waiting.
            drift
                .running
                .retain(|member| !health_report.is_unresponsive(member));
            self.print_text(&table::text(health_report))?;
            match self.format {
                Format::Human => print(site)?,
                Format::Json => eprint(site),
            }
            if rest.iter().any(|finding| finding.kind == Kind::Drifted) {
                rest.splice(..0, outdated_checkout(checkout, health_report));
            }
        }
        let ending = secrets::tls::expiry_warnings(workspace, target.target(), plan)?;
        rest.extend(ending.map(|(message, command)| Finding {
            subject: None,
            kind: Kind::Drifted,
            message,
            fix_commands: vec![command],
        }));
        rest.extend(products::compare(&observer, &mut observed, &drift.running));
        rest.sort_by_key(|finding| finding.kind);
        if is_changing {
            rest.iter_mut().for_each(Finding::retain_safe_advice);
        }
        self.findings(rest)?;
        if !self.kinds.is_empty() {
            return Ok(());
        }
        let name = &compiled.name;
        // A description may leave everything out on this machine.
        let elsewhere = (drift.services == 0 && target == On::Local)
            .then(|| format!("; `cargo xtask status {name} --on hosts` asks its hosts"));
        self.print_text(&format!(
            "{SUCCESS}as described:{SUCCESS:#} {name} on {}, {}{}\n",
            target.name(),
            pluralize(drift.services, "service"),
            elsewhere.unwrap_or_default()
        ))
    }

    fn print_text(&self, text: &str) -> Result<(), Failure> {
        match self.format {
            Format::Human => print(text),
            Format::Json => Ok(()),
        }
    }

    fn findings(&mut self, mut findings: Vec<Finding>) -> Result<(), Failure> {
        let (name, copy, own) = (
            self.compiled.name.as_str(),
            self.workspace.generated.as_str(),
            self.checkout.generated.as_str(),
        );
        for finding in &mut findings {
            self.kinds.insert(finding.kind);
            finding.fix_commands.retain(|_| self.has_hints);
            // A fix that reads secrets needs them in the clone, where they may be out of date.
            if self.workspace.is_scratch()
                && finding.fix_commands.iter().any(|line| line.contains(copy))
            {
                let lines = finding
                    .fix_commands
                    .iter()
                    .map(|line| line.replace(copy, own));
                finding.fix_commands = [format!("cargo xtask secrets {name}")]
                    .into_iter()
                    .chain(lines)
                    .collect();
            }
        }
        print(&match self.format {
            Format::Json => findings
                .iter()
                .map(|one| one.json(name, self.target.name()))
                .collect(),
            Format::Human => text(&findings),
        })
    }
}

/// Says if the hosts differ because this checkout is older than they are.
fn outdated_checkout(workspace: &Workspace, health_report: &HealthReport<'_>) -> Vec<Finding> {
    let cluster = health_report.plan.folder.as_str();
    let missing = missing_commits(
        cluster,
        &Checkout::of(workspace, cluster),
        health_report.histories(),
    );
    let finding = |message| Finding {
        subject: None,
        kind: Kind::Drifted,
        message,
        fix_commands: Vec::new(),
    };
    missing.into_iter().map(finding).collect()
}

/// The changes of secrets that were interrupted. Whoever copies files instead gives the new values to everybody at once.
fn interrupted_rotations(
    workspace: &Workspace,
    compiled: &Compiled,
    on: On,
) -> Result<Vec<Finding>, Failure> {
    let begun = secrets::unfinished_changes(workspace, compiled, Scope::of(on.name()))?.into_iter();
    let findings = begun.map(|(name, command)| Finding {
        subject: None,
        kind: Kind::Unfinished,
        message: format!("the rotation of {name} is unfinished; resume it before anything else"),
        fix_commands: vec![command],
    });
    Ok(findings.collect())
}
