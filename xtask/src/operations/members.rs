//! The members that an operator names on the command line, and the shell that reaches them.

use std::process::Command;

use camino::Utf8PathBuf;
use clap::Args;
use lurus_spec::plan::{Kind, Member, Plan, Workload};
use lurus_spec::report::nearest;
use lurus_spec::targets::Access;
use lurus_spec::targets::hosts::shell_line;

use crate::backend::shell::Shell;
use crate::observe::reply::Reply;
use crate::observe::{Observer, Query, Topic};
use crate::planner::in_place::InPlace;
use crate::repo::description::{self, Warnings};
use crate::repo::workspace::Workspace;
use crate::run::lock::HostLock;
use crate::run::{Consent, Runner};
use crate::safety::{CheckedPlan, Waivers};
use crate::system::outcome::{Failure, Verdict};
use crate::system::remote::{self, parallel_map};
use crate::system::target::On;
use crate::system::terminal::eprint;

/// A cluster on a target.
#[derive(Args)]
pub(crate) struct ClusterTarget {
    /// The cluster's name
    pub(crate) cluster: String,
    /// The target
    #[arg(long, value_name = "TARGET", value_enum, default_value_t = On::Hosts)]
    pub(crate) on: On,
}

/// A cluster that is expected to run.
pub(crate) struct RunningCluster {
    pub(crate) plan: Plan,
    pub(crate) target: On,
    /// The folder with `generated`.
    root: Utf8PathBuf,
    /// What each shell reads first.
    prelude: String,
}

impl RunningCluster {
    /// The generated files may be stale: whoever edits the description still needs the logs.
    pub(crate) fn open(workspace: &Workspace, place: &ClusterTarget) -> Result<Self, Failure> {
        let (name, target) = (place.cluster.as_str(), place.on);
        let description = description::compiled(workspace, Some(name), Warnings::Hidden)?;
        let plans = &description.compiled[0].plans;
        let Some(plan) = plans.get(target.name()) else {
            let targets: Vec<String> = plans.keys().map(|name| format!("`--on {name}`")).collect();
            return Err(Failure::Usage(format!(
                "{name} is not described for {}: use {}",
                target.name(),
                targets.join(" or ")
            )));
        };
        target.announce(name);
        let root = workspace.generated_parent();
        let enter = shell_line(&["cd", root.as_str()]);
        Ok(Self {
            prelude: format!("{enter} || exit\n{}", remote::ssh_function(plan)),
            root: root.to_owned(),
            plan: plan.clone(),
            target,
        })
    }

    /// A shell that runs this line.
    pub(crate) fn shell(&self, line: &str) -> Command {
        remote::process::shell(&format!("{}{line}", self.prelude))
    }

    /// The shell that runs stages.
    pub(crate) fn deploy_shell(&self) -> Shell<'_> {
        Shell::new(&self.root, &self.plan)
    }

    /// Asks the hosts what runs, and these members for their roles.
    pub(crate) fn observe(
        &self,
        waivers: Waivers,
        is_selected: impl Fn(&Workload, &Member) -> bool,
    ) -> Result<InPlace<'_>, Failure> {
        let (plan, on, shell) = (&self.plan, self.target, &self.deploy_shell());
        let selected = Vec::from_iter(
            plan.members()
                .filter(|(group, one)| is_selected(group, one)),
        );
        let mut topics = vec![Topic::Containers, Topic::Reboot];
        if selected.iter().any(|(group, _)| group.gate.is_some()) {
            topics.push(Topic::Readiness);
        }
        let observer = Observer::new(plan, on, shell);
        let mut observed = observer.observe(&topics);
        let states = observed.states(plan);
        let is_known = |one: &Member| states.contains_key(one.name.as_str());
        let mut queries = Query::roles(selected.iter().copied().filter(|(_, one)| is_known(one)));
        // While a host is down, its alerts begin to fire one by one.
        if !selected.is_empty() && (on != On::Hosts || observed.unknown_hosts().is_empty()) {
            queries.extend(Query::alerts(plan, is_known));
        }
        observer.query(&mut observed, &queries);
        InPlace::of(plan, on, &observed, waivers)
    }

    /// Shows the stages, asks, and runs them while the hosts are locked. `words` are the command, what is printed at the end, and
    /// what to do if a step fails.
    pub(crate) fn apply_stages(
        &self,
        observed: &InPlace<'_>,
        consent: &Consent,
        words: [&str; 3],
        checked: CheckedPlan,
    ) -> Result<Verdict, Failure> {
        let (plan, shell, [command, done, advice]) = (&self.plan, &self.deploy_shell(), words);
        let hosts = Vec::from_iter(observed.hosts.iter().map(|host| host.name.as_str()));
        let mut lock = HostLock::new(plan, shell, hosts, command);
        if consent.may_be_delayed() {
            lock = lock.with_current_histories(None)?;
        }
        let runner = Runner {
            prompt: Some(format!("begin the {command}?")),
            success_message: Some(done),
            ..Runner::new(lock, consent)
        };
        runner.run_plan(checked, advice).map(|()| Verdict::Success)
    }

    /// What a line prints, or why it failed. It has to end soon.
    pub(crate) fn query(&self, line: &str) -> Result<String, String> {
        remote::run_query(&format!("{}{line}", self.prelude))
    }
}

/// The member with this name, or those of a group or a component. The exporters and tasks of a component are groups with names of
/// their own.
pub(crate) fn members_named<'p>(
    plan: &'p Plan,
    name: &str,
) -> Result<Vec<(&'p Workload, &'p Member)>, Failure> {
    let is_group = |group: &Workload| group.name.as_str() == name;
    let has_group = plan.workloads.iter().any(is_group);
    let found = plan.members().filter(|(group, member)| {
        // The shards of a database are groups with a leader each.
        let is_main = !has_group || group.leads.is_some();
        let is_of_component = group.component.as_str() == name && is_main;
        member.name.as_str() == name || is_group(group) || is_of_component
    });
    let found: Vec<_> = found.collect();
    if !found.is_empty() {
        return Ok(found);
    }
    let groups = plan.workloads.iter().map(|group| group.name.as_str());
    let groups: Vec<&str> = groups.collect();
    let members = plan.members().map(|(_, member)| member.name.as_str());
    let near = nearest(name, groups.iter().copied().chain(members));
    let hint = near.map_or_default(|near| format!("did you mean `{near}`? "));
    Err(Failure::Usage(format!(
        "no container of {} belongs to `{name}`; {hint}name one of these, or one of their members: {}",
        plan.folder,
        groups.join(", ")
    )))
}

/// The member with this name; of a component, the primary, or else the first one that runs.
pub(crate) fn choose_member<'c>(
    cluster: &'c RunningCluster,
    name: &str,
) -> Result<(&'c Workload, &'c Member), Failure> {
    let (plan, target) = (&cluster.plan, cluster.target.target());
    let mut members = members_named(plan, name)?;
    let (group, first) = members[0];
    if group.kind != Kind::Service {
        return Err(Failure::Usage(format!(
            "{name} is a task, so it has no running container: `cargo xtask logs {} {name}` prints its log",
            plan.folder
        )));
    }
    if first.name.as_str() == name {
        return Ok((group, first));
    }
    members.retain(|(console, _)| console.name == group.name);
    let writable = group
        .console
        .as_ref()
        .and_then(|console| console.writable_check.as_ref());
    let answers = parallel_map(&members, |(_, member)| {
        let line = match writable {
            Some(args) => target.query_command(plan, member, args),
            None => target.access(plan, member, Access::Probe),
        };
        let Some(line) = line else {
            return Reply::Unknown("it cannot be asked".to_owned());
        };
        let (code, printed) = remote::query_with_code(&format!("{}{line}", cluster.prelude));
        Reply::new(code, printed)
    });
    if let Some(at) = answers.iter().position(|reply| reply.result().is_ok()) {
        eprint(&format!("member: {}\n", members[at].1.name));
        return Ok(members[at]);
    }
    let (mut reasons, mut silent) = (String::new(), Vec::new());
    for ((_, member), reply) in members.iter().zip(&answers) {
        let (Ok(why) | Err(why)) = reply.result();
        reasons += &format!("\n  {}: {why}", member.name);
        silent.extend(matches!(reply, Reply::Unknown(_)).then_some(member.name.as_str()));
    }
    let (wanted, advice) = match writable {
        Some(_) => ("is the primary", "; to use another one, name it"),
        None => ("runs", ""),
    };
    let problem = match silent.len() {
        0 => format!("no member of {name} {wanted}{advice}"),
        count if count == members.len() => format!("no member of {name} answers"),
        _ => format!(
            "cannot tell which member of {name} {wanted}, without an answer from {}{advice}",
            silent.join(" and ")
        ),
    };
    let hint = cluster.target.other_target_hint();
    Err(Failure::Machine(format!("{problem}{reasons}{hint}")))
}
