//! Compares what Docker and its host answered with the committed files.
//!
//! Input: the files of one Docker host, and its facts. Output: findings. This module asks nobody.
//!
//! Hosts repeat some of this in `differences.sh.hbs`, because they have only a shell. The script cannot replace this module: it
//! knows only the files of its host, and Docker on this machine has no script.

pub(super) mod unloaded;

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::file_tree::File;
use lurus_spec::plan::{self, MemberAction, Plan};
use lurus_spec::targets::Target as _;
use lurus_spec::targets::compose::{
    ComposeFile, Container, ObservedContainer, not_ready_reasons, parse_digests,
};
use lurus_spec::targets::hosts::{Hosts, TaskProblem};

use super::folder::Folder;
use super::maintenance::out_of_service;
use super::{Finding, Kind, On, abbreviate, rollout_command};
use crate::observe::facts::{HostFacts, parse_checksums};
use crate::step::DowntimePurpose;
use crate::system::remote::last_line;

/// An engine, and what is committed for it.
#[derive(Debug, Default)]
pub(super) struct DockerHost<'c> {
    /// Its host; `None` for the engine of this machine.
    pub(super) host: Option<&'c str>,
    /// The services of its compose files.
    pub(super) project: ComposeFile,
    /// The system files of the host, by their paths there.
    pub(super) system_files: BTreeMap<String, &'c File>,
    /// The files that Compose alone does not put into effect, by their paths in the folder.
    pub(super) reloadable_files: BTreeMap<&'c str, &'c File>,
    /// The folder that is copied to the host.
    pub(super) folder: Folder,
}

/// States of a service that a new start would not fix.
const ACTIVE_STATES: [&str; 5] = [
    "starting",
    "unhealthy",
    "restarting",
    "running",
    Container::HEALTH_TIMED_OUT,
];

/// An application may crash once or twice while its stores start.
const CRASH_THRESHOLD: u64 = 3;

/// Which hints start members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Files {
    /// The engine has the committed files, so Compose can start them.
    Current,
    /// Compose can start those that the older files have.
    Older,
    /// The files are not where the usual commands expect them, or an unfinished rollout has to start members in its own order.
    ForRollout,
}

impl DockerHost<'_> {
    /// What differs, and which members run.
    pub(super) fn compare(
        &self,
        plan: &Plan,
        facts: &HostFacts,
    ) -> (Vec<Finding>, BTreeSet<String>) {
        let answer = |name: &str| facts.replies.get(name).unwrap_or(Err(""));
        let unfinished = self
            .host
            .and_then(|host| unfinished_rollout(plan, host, facts));
        let is_unfinished = unfinished.is_some();
        let mut findings = Vec::from_iter(unfinished);
        let out = facts.maintenance_reason();
        let pending = out.or(facts
            .marks
            .contains("reboot")
            .then_some(DowntimePurpose::Reboot));
        if let Some((host, purpose)) = self.host.zip(pending) {
            findings.push(out_of_service(plan, On::Hosts, host, purpose));
        }
        // Its members are stopped on purpose, and no hint may start them.
        if out.is_some() {
            return (findings, BTreeSet::new());
        }
        if let Some(why) = &facts.docker_error {
            findings.push(self.unreachable_finding(why));
            return (findings, BTreeSet::new());
        }
        let made = &facts.containers;
        let mut files = Files::Current;
        if let Some(host) = self.host {
            findings.extend(self.folder.secret_drift(plan, host, facts));
            let drift = self.folder.drift(plan, host, facts);
            if is_unfinished || facts.loaded_files.is_some() || facts.folder != Hosts::folder(plan)
            {
                files = Files::ForRollout;
            } else if drift.is_some() {
                files = Files::Older;
            }
            findings.extend(drift);
            if !is_unfinished {
                findings.extend(unloaded::findings(plan, host, self, facts));
            }
            let left_alone = facts.mark_text("left-alone");
            findings.extend(self.system_drift(plan, host, answer("system"), left_alone));
            if facts.replies.get("described").is_some() {
                findings.extend(firewall_drift(
                    plan,
                    host,
                    answer("loaded"),
                    answer("described"),
                ));
            }
            findings.extend(task_findings(plan, host, facts.replies.output("tasks")));
        }
        findings.extend(self.member_findings(plan, made, answer("services"), files));
        match facts.replies.get("restarts") {
            Some(Ok(counts)) => findings.extend(self.crashing_instances(plan, made, counts)),
            Some(Err(why)) => findings.push(self.unreachable_finding(why)),
            None => {}
        }
        let running = made.iter().map(|made| &made.container);
        let running = running.filter(|container| container.state == "running");
        let running = running.map(|container| container.service.clone());
        (findings, running.collect())
    }

    /// The finding for an engine that does not answer.
    pub(super) fn unreachable_finding(&self, why: &str) -> Finding {
        let why = last_line(why).unwrap_or("it printed nothing");
        Finding {
            subject: self.host.map(str::to_owned),
            kind: Kind::Unknown,
            message: match self.host {
                Some(host) => format!("{host} does not answer: {why}"),
                None => format!("Docker does not answer: {why}"),
            },
            fix_commands: self
                .host
                .iter()
                .map(|host| format!("ssh {host} sudo -n docker ps"))
                .collect(),
        }
    }

    /// The members that do not run as described.
    fn member_findings(
        &self,
        plan: &Plan,
        made: &[ObservedContainer],
        services: Result<&str, &str>,
        files: Files,
    ) -> Vec<Finding> {
        let on = self.host.map(|host| format!(" on {host}"));
        let on = on.unwrap_or_default();
        let containers: Vec<Container> = made.iter().map(|made| made.container.clone()).collect();
        let started = self.project.started_services();
        let started = started.map(|(name, service)| (name.as_str(), service.kind()));
        let not_ready = not_ready_reasons(started, &containers);
        let (stopped, at_work): (Vec<_>, Vec<_>) = not_ready
            .iter()
            .map(|(name, how)| (*name, how.as_str()))
            .partition(|(_, how)| !ACTIVE_STATES.contains(how));
        let stopped: Vec<&str> = stopped.into_iter().map(|(name, _)| name).collect();
        let digests = services.map_or_default(parse_digests);
        // A member that is new is not in the older files of a host.
        let has_files = stopped.iter().all(|name| digests.contains_key(name));
        let start = match files {
            Files::Older if has_files => self.up_command(plan, &stopped, Files::Current),
            Files::Current | Files::Older | Files::ForRollout => {
                self.up_command(plan, &stopped, files)
            }
        };
        let finding = |kind, message, fix_commands| Finding {
            subject: None,
            kind,
            message,
            fix_commands,
        };
        if containers.is_empty() && !stopped.is_empty() {
            let location = match self.host {
                Some(_) => on,
                None => " here; if it runs on its hosts, use `--on hosts`".to_owned(),
            };
            let message = format!("nothing of {} runs{location}", plan.folder);
            return vec![finding(Kind::NotReady, message, start)];
        }
        let mut findings = Vec::new();
        for name in &stopped {
            let message = format!("{name}{on}: {}", not_ready[name]);
            // `stop` has also drained it, which Compose would not undo.
            let service = plan.members().find(|(group, one)| {
                one.name.as_str() == *name
                    && group.connections.is_some()
                    && group.kind == plan::Kind::Service
            });
            let fix_commands =
                match service.filter(|_| self.host.is_some() && files == Files::Current) {
                    Some((group, _)) => {
                        vec![format!("cargo xtask start {} {}", plan.folder, group.name)]
                    }
                    None => start.clone(),
                };
            findings.push(finding(Kind::NotReady, message, fix_commands));
        }
        for (name, how) in at_work {
            let fix_commands = match how {
                "starting" => Vec::new(),
                _ => self.logs_command(plan, name),
            };
            let kind = match how {
                Container::HEALTH_TIMED_OUT => Kind::Unknown,
                _ => Kind::NotReady,
            };
            findings.push(Finding {
                subject: Some(name.to_owned()),
                ..finding(kind, format!("{name}{on}: {how}"), fix_commands)
            });
        }
        if let Err(why) = services {
            let why = last_line(why).unwrap_or_default();
            let message = format!("compose cannot read the files{on}: {why}");
            let fix_commands = self.host.map_or_default(|_| rollout_command(plan));
            findings.push(finding(Kind::Drifted, message, fix_commands));
        }
        let (mut older, mut others) = (Vec::new(), Vec::new());
        for made in made {
            let name = made.container.service.as_str();
            match self.project.services.get(name) {
                None => others.push(format!("{name}{on} is no longer described")),
                // Its start recreates it.
                Some(_) if stopped.contains(&name) => {}
                Some(service) => {
                    // A service may have several valid digests.
                    let own = format!("{name} {}", made.service_digest);
                    let is_listed = services.is_ok_and(|all| all.lines().any(|line| line == own));
                    let digest = digests.get(name).copied().filter(|_| !is_listed);
                    let differs = made.difference(service, digest);
                    older.extend(differs.map(|how| (name, format!("{name}{on} {how}"))));
                }
            }
        }
        let mut arguments: Vec<&str> = older.iter().map(|(name, _)| *name).collect();
        let mut replaced = made
            .iter()
            .filter(|made| crate::system::images::is_replaced(&made.image));
        if replaced.any(|made| arguments.contains(&made.container.service.as_str())) {
            arguments.insert(0, "--force-recreate");
        }
        let up = self.up_command(plan, &arguments, files);
        let older = older.into_iter().map(|(_, message)| message);
        let differs = older.chain(others);
        findings.extend(differs.map(|message| finding(Kind::Drifted, message, up.clone())));
        findings
    }

    /// The instances of applications that look fine only because Docker has just restarted them once more. Stores have checks of their own.
    fn crashing_instances(
        &self,
        plan: &Plan,
        made: &[ObservedContainer],
        counts: &str,
    ) -> Vec<Finding> {
        let on = self.host.map(|host| format!(" on {host}"));
        let on = on.unwrap_or_default();
        let findings = counts.lines().filter_map(|line| {
            let (id, count) = line.split_once(' ')?;
            let count = count
                .parse()
                .ok()
                .filter(|count: &u64| *count >= CRASH_THRESHOLD)?;
            let name = &made
                .iter()
                .find(|made| made.container.id == id)?
                .container
                .service;
            let (group, _) = plan.members().find(|(_, one)| one.name.as_str() == name)?;
            group.connections.is_some().then(|| Finding {
                subject: Some(name.clone()),
                kind: Kind::NotReady,
                message: format!(
                    "{name}{on}: has crashed {count} times, last in the past two minutes"
                ),
                fix_commands: self.logs_command(plan, name),
            })
        });
        findings.collect()
    }

    /// What makes these members from the files, and removes those that are not described; without members, only the latter.
    fn up_command(&self, plan: &Plan, members: &[&str], files: Files) -> Vec<String> {
        let Some(host) = self.host else {
            // `up` removes nothing where there is nothing to start.
            let verb = match self.project.services.is_empty() {
                true => "down",
                false => "up",
            };
            return vec![format!("cargo xtask {verb} {}", plan.folder)];
        };
        if files != Files::Current {
            return rollout_command(plan);
        }
        vec![match members {
            [] => Hosts::finish_change(plan, host),
            _ => Hosts::up_removing_orphans(plan, host, &members.join(" ")),
        }]
    }

    /// What shows the end of a member's log.
    fn logs_command(&self, plan: &Plan, name: &str) -> Vec<String> {
        let on = match self.host {
            Some(_) => On::Hosts,
            None => On::Local,
        };
        let mut members = plan.workloads.iter().flat_map(|group| &group.members);
        let member = members.find(|member| member.name.as_str() == name);
        let line = member.and_then(|member| on.target().command(plan, member, &MemberAction::Logs));
        line.into_iter().collect()
    }

    /// The system files that differ from the committed ones, but for those in whose place the host keeps its own.
    fn system_drift(
        &self,
        plan: &Plan,
        host: &str,
        answer: Result<&str, &str>,
        left_alone: &str,
    ) -> Vec<Finding> {
        let (Ok(text) | Err(text)) = answer;
        let remote_digests = parse_checksums(text);
        let differ = self.system_files.iter().filter(|(path, file)| {
            remote_digests.get(path.as_str()) != Some(&file.digest().as_str())
                && !left_alone.lines().any(|own| own == *path)
        });
        let findings = differ.map(|(path, _)| Finding {
            subject: None,
            kind: Kind::Drifted,
            message: format!("{path} on {host} differs from the committed one"),
            fix_commands: rollout_command(plan),
        });
        findings.collect()
    }
}

/// A rollout that runs on a host, or that stopped before its end.
fn unfinished_rollout(plan: &Plan, host: &str, facts: &HostFacts) -> Option<Finding> {
    let (message, fix_commands) = if !facts.lock.is_empty() {
        let (by, cluster) = (&facts.lock, &plan.folder);
        let message = format!(
            "a rollout holds the lock on {host} ({by}): wait for it; if it was interrupted, run `cargo xtask rollout {cluster}` again"
        );
        (message, Vec::new())
    } else if facts.marks.contains("pending") {
        (
            format!("the set-up of {host} is unfinished"),
            rollout_command(plan),
        )
    } else if facts.marks.contains("before") || facts.marks.contains("first") {
        (
            format!("a rollout on {host} is unfinished"),
            rollout_command(plan),
        )
    } else {
        return None;
    };
    let kind = Kind::Unfinished;
    Some(Finding {
        subject: None,
        kind,
        message,
        fix_commands,
    })
}

/// The scheduled tasks of a host that failed or are paused.
fn task_findings(plan: &Plan, host: &str, answer: Result<&str, String>) -> Vec<Finding> {
    let problems = match answer {
        Ok(answer) => Hosts::task_problems(plan, answer).into_iter(),
        Err(why) => {
            let message = format!("cannot tell whether the tasks of {host} succeed: {why}");
            let list = format!("ssh {host} sudo systemctl list-timers");
            return vec![Finding {
                subject: None,
                kind: Kind::Unknown,
                message,
                fix_commands: vec![list],
            }];
        }
    };
    let findings = problems.map(|(member, problem)| {
        let (kind, how, act) = match problem {
            TaskProblem::Failed => (Kind::NotReady, "the last run failed", MemberAction::Logs),
            TaskProblem::Paused => (
                Kind::Drifted,
                "the schedule is paused",
                MemberAction::Resume,
            ),
        };
        Finding {
            subject: None,
            kind,
            message: format!("{} on {host}: {how}", member.name),
            fix_commands: Hosts.command(plan, member, &act).into_iter().collect(),
        }
    });
    findings.collect()
}

/// Compares the firewall rules that a host has loaded with the committed ones, both as the kernel prints them.
fn firewall_drift(
    plan: &Plan,
    host: &str,
    loaded: Result<&str, &str>,
    described: Result<&str, &str>,
) -> Option<Finding> {
    let (kind, message, fix_commands) = match (loaded, described) {
        (Ok(loaded), Ok(described)) => {
            let rules = |text| str::lines(text).map(str::trim).collect::<BTreeSet<&str>>();
            let (loaded, described) = (rules(loaded), rules(described));
            let more = loaded.difference(&described);
            let more = more.map(|rule| format!("`{rule}` is not described"));
            let less = described.difference(&loaded);
            let less = less.map(|rule| format!("`{rule}` is missing"));
            let all: Vec<String> = more.chain(less).collect();
            if all.is_empty() {
                return None;
            }
            let message = format!("the firewall of {host}: {}", abbreviate(&all));
            (Kind::Drifted, message, rollout_command(plan))
        }
        (Err(why), _) if why.contains("No such file") => {
            let message = format!("{host} has not loaded its firewall rules");
            (Kind::Drifted, message, rollout_command(plan))
        }
        (Err(why), _) | (Ok(_), Err(why)) => {
            let why = why.lines().next().unwrap_or_default();
            let message = format!("cannot compare the firewall of {host}: {why}");
            let list = format!("ssh {host} sudo nft list ruleset");
            (Kind::Unknown, message, vec![list])
        }
    };
    Some(Finding {
        subject: None,
        kind,
        message,
        fix_commands,
    })
}
