//! `status`: reports drift between the committed files and a running cluster, and what to type to fix it.

use std::collections::BTreeSet;

use clap::{Args, ValueEnum};
use lurus_spec::ir::{Compiled, Plan};

use crate::commit::Checkout;
use crate::deploy::history::{History, missing_commits};
use crate::deploy::runner::Shell;
use crate::description::{self, Warnings};
use crate::drift::{self, Finding, Kind, text};
use crate::outcome::{Failure, Verdict};
use crate::secrets::{self, Scope, Scratch};
use crate::target::On;
use crate::terminal::{GOOD, count, print};
use crate::workspace::Workspace;

/// Report drift and unhealthy members: compare a running cluster with its committed files
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask status minimal               on the local Docker host
  cargo xtask status minimal --on hosts    on its hosts, by ssh
  cargo xtask status minimal --on k3s      on Kubernetes, by kubectl

First comes an unfinished rollout or secret rotation, then members that do not run or
are not healthy, then drift: containers, images, files, secrets, firewall rules, Kubernetes
objects, and what products report themselves, such as a missing role. Below each is the command
that fixes it, if there is one. Nothing is changed.

The exit code is 0 if all is as described, 1 if something differs, and 2 if nothing is known to
differ, but not everything could be compared.")]
pub(crate) struct Arguments {
    /// The cluster's name [default: every cluster]
    cluster: Option<String>,
    /// The target
    #[arg(long, value_name = "TARGET", value_enum, default_value_t = On::Local)]
    on: On,
    /// The format of the differences
    #[arg(long, value_name = "FORMAT", value_enum, default_value_t = Format::Human)]
    message_format: Format,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Format {
    /// Text
    Human,
    /// One line of JSON for each difference
    Json,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let mut kinds = BTreeSet::new();
    for (name, members, findings) in compared(workspace, arguments).map_err(unknown)? {
        kinds.extend(findings.iter().map(|finding| finding.kind));
        let on = arguments.on.name();
        // A description may leave everything out on this machine.
        let is_elsewhere = members == 0 && arguments.on == On::Local;
        let elsewhere = is_elsewhere
            .then(|| format!("; `cargo xtask status {name} --on hosts` asks its hosts"));
        let said: String = match arguments.message_format {
            Format::Json => findings.iter().map(|one| one.json(&name, on)).collect(),
            Format::Human if findings.is_empty() => format!(
                "{GOOD}as described:{GOOD:#} {name} on {on}, {}{}\n",
                count(members, "service"),
                elsewhere.unwrap_or_default()
            ),
            Format::Human => text(&findings),
        };
        print(&said)?;
    }
    if kinds == BTreeSet::from([Kind::Unknown]) {
        return Err(Failure::Usage(
            "nothing is known to differ, but not everything could be compared".to_owned(),
        ));
    }
    Ok(Verdict::fine_if(kinds.is_empty()))
}

/// A comparison that cannot be made ends with 2, unlike one that finds a difference.
fn unknown(failure: Failure) -> Failure {
    match failure {
        Failure::Machine(text) | Failure::Usage(text) => Failure::Usage(text),
        Failure::Refused => Failure::Usage(
            "a cluster is compared only while its description has no errors".to_owned(),
        ),
    }
}

/// The findings of each cluster, with its name and the number of its services.
fn compared(
    workspace: &Workspace,
    arguments: &Arguments,
) -> Result<Vec<(String, usize, Vec<Finding>)>, Failure> {
    let name = arguments.cluster.as_deref();
    let description = description::compiled(workspace, name, Warnings::Hidden)?;
    description.must_be_fresh(workspace)?;
    let mut compared = Vec::new();
    for compiled in &description.compiled {
        let Some(plan) = compiled.plans.get(arguments.on.name()) else {
            continue;
        };
        arguments.on.announce(compiled.name.as_str());
        let scope = Scope::of(arguments.on.name());
        let (clone, scratch) = (workspace, Scratch::opened(workspace, compiled, scope)?);
        let workspace = scratch.as_ref().map_or(clone, |copy| &copy.workspace);
        let (members, found) = drift::find(workspace, compiled, plan, arguments.on)?;
        let mut findings = unfinished(workspace, compiled, arguments.on)?;
        // Only drift is worth another question, and not while a host would keep it waiting.
        let has = |kind| found.iter().any(|finding| finding.kind == kind);
        if arguments.on == On::Hosts && has(Kind::Differs) && !has(Kind::Unknown) {
            findings.extend(behind(clone, plan));
        }
        findings.extend(found);
        let ending = secrets::tls::ending(workspace, arguments.on.target(), plan)?;
        findings.extend(ending.map(|(says, command)| Finding {
            kind: Kind::Differs,
            says,
            types: vec![command],
        }));
        for finding in findings.iter_mut().filter(|_| workspace.is_scratch) {
            let (copy, own) = (workspace.generated.as_str(), clone.generated.as_str());
            // A fix that reads secrets needs them in the clone, where they may be out of date.
            if finding.types.iter().any(|line| line.contains(copy)) {
                let lines = finding.types.iter().map(|line| line.replace(copy, own));
                let decrypt = format!("cargo xtask secrets {}", compiled.name);
                finding.types = [decrypt].into_iter().chain(lines).collect();
            }
        }
        compared.push((compiled.name.to_string(), members, findings));
    }
    if compared.is_empty() {
        let on = arguments.on.name();
        return Err(Failure::Usage(match name {
            Some(name) => format!("{name} is not described for {on}"),
            None => format!("no cluster is described for {on}"),
        }));
    }
    Ok(compared)
}

/// Says if the hosts differ because this checkout is older than they are.
fn behind(workspace: &Workspace, plan: &Plan) -> Vec<Finding> {
    let hosts: BTreeSet<&str> = plan.members().map(|(_, one)| one.host.as_str()).collect();
    let (cluster, shell) = (plan.folder.as_str(), Shell::new(&workspace.root, plan));
    let answers = History::ask(plan, &shell, &Vec::from_iter(hosts), 1);
    let checkout = Checkout::of(workspace, cluster);
    let missing = missing_commits(cluster, &checkout, answers.iter().flatten());
    let finding = |says| Finding {
        kind: Kind::Differs,
        says,
        types: Vec::new(),
    };
    missing.into_iter().map(finding).collect()
}

/// The changes of secrets that were interrupted. Whoever copies files instead gives the new values to everybody at once.
fn unfinished(workspace: &Workspace, compiled: &Compiled, on: On) -> Result<Vec<Finding>, Failure> {
    let begun = secrets::unfinished(workspace, compiled, Scope::of(on.name()))?.into_iter();
    let findings = begun.map(|(name, command)| Finding {
        kind: Kind::Unfinished,
        says: format!("the rotation of {name} is unfinished; resume it before anything else"),
        types: vec![command],
    });
    Ok(findings.collect())
}
