//! Starts and changes the cluster as its operators do: by `rollout`.
//!
//! In: a description, and the folder of its files. Out: checks and measured times.

use std::time::Instant;

use anyhow::{Context as _, Result, ensure};
use futures_util::future::try_join_all;
use lurus_spec::plan::{Plan, ProcedureKind};
use lurus_spec::targets::hosts::Hosts;

use super::change::{Change, GeneratedCluster};
use super::{COMPOSE_FILE, HostsTest};
use crate::lane;
use crate::runbook::{RunbookStep, steps};
use crate::wait::{self, INTERVAL};

impl HostsTest {
    /// Brings the hosts to a description, but for what this test does not start or cannot see.
    pub(super) async fn roll_out(&mut self, described: &GeneratedCluster) -> Result<()> {
        self.open_projects(&described.hosts).await?;
        let runs = |member: &str| {
            self.projects
                .values()
                .any(|project| project.has_service(member))
        };
        let members = self.plan.members().map(|(_, member)| member.name.as_str());
        let absent: Vec<&str> = members.filter(|member| !runs(member)).collect();
        let components = self
            .plan
            .order
            .iter()
            .map(|start_step| start_step.component.as_str());
        let unchecked: Vec<&str> = components
            .filter(|own| self.check_skip_reason(own).is_some())
            .collect();
        let part = &self.subset;
        let narrow = |plan: &mut Plan| {
            plan.order
                .retain(|start_step| part.has(start_step.component.as_str()));
            plan.operations
                .retain(|own, _| !unchecked.contains(&own.as_str()));
            plan.workloads.retain(|group| {
                let mut members = group.members.iter();
                members.any(|member| !absent.contains(&member.name.as_str()))
            });
            // Alerts would fire for whatever is absent.
            for group in plan.workloads.iter_mut().filter(|_| !absent.is_empty()) {
                group.alerts_command = None;
            }
        };
        let GeneratedCluster { files, cluster, .. } = described;
        let tools = self.shell.tools();
        Ok(tokio::task::block_in_place(|| {
            files.roll_out(cluster, tools, &narrow)
        })?)
    }

    /// Starts the hosts from the files of an older release, which may know no rollout: everything at once.
    pub(super) async fn start_older(&mut self, older: &camino::Utf8Path) -> Result<()> {
        self.open_projects(older).await?;
        let home = self.plan.cluster.as_str();
        let hosts = self.projects.iter().map(async |(host, project)| {
            let copy = format!("cp -a {older}/{host} {home} && cp -r {home}/system/etc /");
            self.shell
                .run_command(&format!("ssh {host} '{copy}'"))
                .await?;
            self.boot(host).await?;
            let services = project.layout().services().map(|(name, _)| name);
            let services: Vec<&str> = services.filter(|name| project.has_service(name)).collect();
            let up = format!(
                "docker compose -f {home}/{COMPOSE_FILE} up -d {}",
                services.join(" ")
            );
            self.shell.run_command(&format!("ssh {host} {up}")).await
        });
        try_join_all(hosts).await.map(drop)
    }

    /// Runs the check of each component as the book has it, also the steps that a rollout leaves to people.
    pub(super) async fn check_components(&mut self) {
        for start_step in &self.plan.order {
            let component = start_step.component.as_str();
            if !self.subset.has(component) {
                continue;
            }
            if let Some(why) = self.check_skip_reason(component) {
                self.results
                    .record_skip(&format!("the check of {component}"), why);
                continue;
            }
            let outcome = self.retry_check_steps(component).await;
            let title = format!("{component}: its check passes");
            self.results.check(component, &title, outcome);
        }
    }

    /// Repeats the steps of a check until they succeed.
    async fn retry_check_steps(&self, component: &str) -> Result<()> {
        for step in self.check(component) {
            let what = format!("{component}: {}", step.description.trim_end_matches(':'));
            let bound = match step.runs_tasks() {
                true => self.options.bounds.up,
                false => self.options.bounds.others * 4,
            };
            wait::until(&what, bound, INTERVAL, async || {
                self.shell.run_step(&step).await
            })
            .await?;
        }
        Ok(())
    }

    fn check(&self, component: &str) -> Vec<RunbookStep> {
        steps(&Hosts, &self.plan, component, ProcedureKind::Check)
    }

    /// Why the check of a component cannot succeed in this test.
    fn check_skip_reason(&self, component: &str) -> Option<&'static str> {
        let runs = |member: &str| {
            self.projects
                .values()
                .any(|project| project.has_service(member))
        };
        let members = self.plan.members();
        let mut members = members.filter(|(own, _)| self.subset.has(own.component.as_str()));
        let lacks_some = members.any(|(_, member)| !runs(member.name.as_str()));
        let mut start_steps = self.plan.order.iter();
        let watches = start_steps
            .any(|start_step| start_step.component.as_str() == component && start_step.watches);
        let check = self.check(component);
        let check_lines = || check.iter().flat_map(|step| &step.lines);
        let is_member = |name: &str| {
            self.plan
                .members()
                .any(|(_, own)| own.name.as_str() == name)
        };
        if watches && lacks_some {
            Some("it checks every service, but some images are not available")
        } else if check_lines().any(|line| is_member(&line.member) && !runs(&line.member)) {
            Some("its images are not available")
        } else if check_lines().any(|line| self.unchecked_services.contains(&line.member)) {
            Some("its ports are excluded on the command line")
        } else {
            None
        }
    }

    /// Applies a change while clients write.
    pub(super) async fn apply_change(&mut self, change: &Change) -> Result<()> {
        let bounds = self.options.bounds;
        let step = change.description;
        eprintln!("{step}");
        self.wait_healthy(bounds.rejoin, None).await?;
        for line in &change.verify_commands {
            let printed = self.shell.run_command(&line.command).await?;
            ensure!(
                printed.trim() != change.expected_output,
                "{} has the new value before the change",
                line.member
            );
        }
        lane::start(&mut self.lanes, "the change", bounds.others).await?;
        let first = Instant::now();
        self.roll_out(&change.after).await.context(step)?;
        self.results
            .check("", &format!("the rollout ends ({step})"), Ok(()));
        let done = Instant::now();
        for line in &change.verify_commands {
            let printed = self.shell.run_command(&line.command).await;
            let title = format!("{} has the new value ({step})", line.member);
            let outcome = printed.and_then(|printed| {
                ensure!(
                    printed.trim() == change.expected_output,
                    "it has {}",
                    printed.trim()
                );
                Ok(())
            });
            self.results.check("", &title, outcome);
        }
        lane::check_recovery(&self.lanes, done, bounds.others, &mut self.results, step).await;
        lane::stop(&mut self.lanes).await?;
        let pause = ("during the change", (first, Instant::now()));
        self.check_pauses(&[], step, &[pause]);
        self.read_back(step).await;
        self.restore_roles(step).await
    }
}
