//! How a running cluster differs from its committed files, and what to type to fix it.
//!
//! [`docker_host`] compares what a Docker host has answered, and [`kubernetes`] asks through `kubectl`. [`products`] report on their own data.

mod docker_host;
mod folder;
mod image_contents;
mod kubernetes;
mod maintenance;
pub(crate) mod member_lists;
pub(crate) mod products;
#[cfg(test)]
pub(crate) mod servers;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use lurus_spec::Compiled;
use lurus_spec::plan::Plan;
use lurus_spec::targets::compose::{ComposeFile, is_compose_file};

use crate::backend::docker::LocalProject;
use crate::backend::runtime::RunQuery;
use crate::backend::shell::Shell;
use crate::observe::drift::docker_host::DockerHost;
use crate::observe::drift::docker_host::unloaded;
use crate::observe::drift::folder::Folder;
use crate::observe::drift::kubernetes::Cluster;
use crate::observe::hosts::{LOCAL_HOST, Observed};
use crate::observe::{Observer, Topic};
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;
use crate::system::target::On;
use crate::system::terminal::{ERROR, WARNING};
use crate::system::threads::join;

pub(crate) use self::folder::line_digests;
pub(crate) use self::kubernetes::survey::{Survey, survey};

/// Something that is not as described.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Finding {
    /// The member or the host that does not work, if it is about one.
    pub(crate) subject: Option<String>,
    pub(crate) kind: Kind,
    pub(crate) message: String,
    /// What to type to end it, line by line.
    pub(crate) fix_commands: Vec<String>,
}

/// The kinds of findings, in the order in which they are printed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    /// A rollout or a change of secrets has begun and not ended. What follows may come from it.
    Unfinished,
    /// A member does not run, or does not work.
    NotReady,
    /// Something runs that is not described, or with other settings.
    Drifted,
    /// Somebody did not answer.
    Unknown,
}

/// What the engines or Kubernetes have answered.
#[derive(Default)]
pub(crate) struct Drift {
    /// The number of described services.
    pub(crate) services: usize,
    /// About the hosts that do not answer at all.
    pub(crate) unreachable: Vec<Finding>,
    pub(crate) findings: Vec<Finding>,
    pub(crate) running: BTreeSet<String>,
}

/// Observes a cluster, and compares it with the committed files. What its products say takes a further round.
pub(crate) fn find(
    workspace: &Workspace,
    compiled: &Compiled,
    on: On,
    shell: &Shell<'_>,
) -> Result<(Observed, Drift), Failure> {
    let plan = &compiled.plans[on.name()];
    let mut observer = Observer::new(plan, on, shell);
    if on == On::K3s {
        let (cluster, run_query) = (
            Cluster::of(&workspace.generated, compiled, plan)?,
            &*observer.runner,
        );
        let (observed, (mut findings, running)) =
            join(|| observer.observe(&[]), || cluster.compare(run_query));
        findings.splice(..0, maintenance::cordoned_nodes(plan, run_query));
        findings.extend(kubernetes::expiry::expiry_finding(plan, run_query));
        return Ok((
            observed,
            Drift {
                services: cluster.member_count(),
                unreachable: Vec::new(),
                findings,
                running,
            },
        ));
    }
    if on == On::Local {
        let project = LocalProject::open(workspace, compiled.name.as_str())?;
        observer = observer.with_compose_file(project.file.as_str());
    }
    let topics = [
        Topic::Containers,
        Topic::Digests,
        Topic::Drift(&compiled.tree),
    ];
    let (observed, places) = join(
        || observer.observe(&topics),
        || docker_hosts(workspace, compiled, on),
    );
    let drift = from_hosts(plan, &places?, &observed);
    Ok((observed, drift))
}

/// The engines of a cluster, with the files that are committed for each.
fn docker_hosts<'c>(
    workspace: &Workspace,
    compiled: &'c Compiled,
    on: On,
) -> Result<Vec<DockerHost<'c>>, Failure> {
    let folder = format!("{}/{}/", compiled.name, on.name());
    let mut places: BTreeMap<&str, DockerHost<'c>> = BTreeMap::new();
    for (path, file) in compiled.tree.iter() {
        let Some(path) = path.as_str().strip_prefix(folder.as_str()) else {
            continue;
        };
        let (host, path) = match path.split_once('/') {
            _ if on == On::Local => ("", path),
            Some(both) => both,
            // It is about all hosts.
            None => continue,
        };
        let place = places.entry(host).or_default();
        if is_compose_file(path) {
            let read = ComposeFile::parse(&file.text);
            let read = read.map_err(|why| Failure::Machine(format!("{folder}{path}: {why}")))?;
            place.project.services.extend(read.services);
        } else if let Some(path) = path.strip_prefix("system/") {
            place.system_files.insert(format!("/{path}"), file);
        } else if unloaded::needs_loading(file) {
            place.reloadable_files.insert(path, file);
        }
    }
    if on == On::Local {
        return Ok(places.into_values().collect());
    }
    for (host, place) in &mut places {
        let folder = workspace.generated.join(&folder).join(host);
        place.host = Some(*host);
        place.folder = Folder::read(&folder)?;
    }
    Ok(places.into_values().collect())
}

fn from_hosts(plan: &Plan, places: &[DockerHost<'_>], observed: &Observed) -> Drift {
    let mut drift = Drift::default();
    for place in places {
        let host = place.host.unwrap_or(LOCAL_HOST);
        drift.services += place.project.started_services().count();
        drift.unreachable.extend(
            observed
                .unreachable
                .get(host)
                .map(|why| place.unreachable_finding(why)),
        );
        if let Some(facts) = observed.hosts.get(host) {
            let (findings, running) = place.compare(plan, facts);
            drift.findings.extend(findings);
            drift.running.extend(running);
        }
    }
    drift
        .findings
        .extend(image_contents::compare(plan, observed));
    drift
}

impl Finding {
    /// During a rollout or maintenance, instances are drained and primaries are moved on purpose. A shell command would undo that,
    /// without the lock and the checks of Lurus's own commands.
    pub(crate) fn retain_safe_advice(&mut self) {
        let is_checked = |line: &String| line.starts_with("cargo xtask ");
        if self.kind == Kind::Drifted && !self.fix_commands.iter().all(is_checked) {
            self.fix_commands.clear();
        }
    }

    pub(crate) fn json(&self, cluster: &str, on: &str) -> String {
        let line = serde_json::json!({
            "cluster": cluster,
            "on": on,
            "kind": self.kind.to_string(),
            "says": self.message,
            "type": self.fix_commands,
        });
        format!("{line}\n")
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Kind::Unfinished => "unfinished",
            Kind::NotReady => "not ready",
            Kind::Drifted => "differs",
            Kind::Unknown => "unknown",
        })
    }
}

/// The findings as lines. What ends several of them is printed once, below the last one.
pub(crate) fn text(findings: &[Finding]) -> String {
    let mut out = String::new();
    for (
        at,
        Finding {
            kind,
            message,
            fix_commands,
            ..
        },
    ) in findings.iter().enumerate()
    {
        let style = match kind {
            Kind::Unfinished | Kind::NotReady => ERROR,
            Kind::Drifted | Kind::Unknown => WARNING,
        };
        out += &format!("{style}{kind}:{style:#} {message}\n");
        if findings
            .get(at + 1)
            .is_none_or(|next| &next.fix_commands != fix_commands)
        {
            out.extend(fix_commands.iter().map(|line| format!("    {line}\n")));
        }
    }
    out
}

/// The command that fixes drift in the files, the system files and the firewall of hosts.
fn rollout_command(plan: &Plan) -> Vec<String> {
    vec![format!("cargo xtask rollout {}", plan.folder)]
}

/// The first ones, and the number of the others.
pub(crate) fn abbreviate<T: AsRef<str>>(all: &[T]) -> String {
    const MAX_LISTED: usize = 5;
    let named: Vec<&str> = all.iter().take(MAX_LISTED).map(AsRef::as_ref).collect();
    let named = named.join(", ");
    match all.len().saturating_sub(MAX_LISTED) {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}
