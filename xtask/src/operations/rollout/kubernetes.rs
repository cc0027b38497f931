//! The rollout of a cluster on K3S.
//!
//! In: the hosts as they answered. Out: the stages of [`nodes`] and then those of [`pods`], or why nothing may begin. Kubernetes is
//! asked what the manifests would change, so it does not matter who has applied the older ones.

use std::collections::BTreeMap;

use lurus_spec::targets::encryption;
use lurus_spec::targets::k3s::{K3s, Node};
use serde_json::Value;

use super::{Options, Rollout};
use crate::backend::answer::Answer;
use crate::observe::drift;
use crate::observe::facts::HostFacts;
use crate::observe::hosts::Observed;
use crate::observe::nodes::Cluster;
use crate::observe::{Observer, Query};
use crate::planner::kubernetes::images;
use crate::planner::kubernetes::nodes;
use crate::planner::kubernetes::nodes::{Nodes, SetUp};
use crate::planner::kubernetes::pods::Pods;
use crate::safety::hosts::unhealthy_refusal;
use crate::safety::{CheckedPlan, Refusal, Risk, Waivers, check, kubernetes, primaries};
use crate::system::outcome::{Failure, refuse};
use crate::system::remote::parallel_map;
use crate::system::target::On;
use crate::system::terminal::{WARNING, eprint, print};

impl Rollout<'_> {
    /// Makes sure that `kubectl` reaches the Kubernetes of these hosts, if they have one. Returns how far its pods are encrypted.
    pub(crate) fn ensure_kubectl_access(
        &self,
        hosts: &BTreeMap<String, HostFacts>,
    ) -> Result<String, Failure> {
        let nodes = K3s::nodes(self.plan);
        let (servers, shell) = (nodes::installed_servers(&nodes, hosts), self.shell);
        let Some(first) = servers.first() else {
            return Ok(String::new());
        };
        // Credentials expire, and their server may be gone. If no server answers directly, the former ones may lead through a tunnel.
        let mut all = servers.iter();
        let answering = all.find(|node| {
            shell
                .query(&K3s::fetch_credentials_command(self.plan, node))
                .is_ok()
        });
        let unreachable_error = |why: String| {
            Failure::Machine(format!(
                "nothing was changed: Kubernetes does not answer: {why}; see `ssh {} sudo k3s kubectl get nodes`; if certificates have expired, `sudo systemctl restart k3s` on each server renews them",
                first.host
            ))
        };
        let cluster = self.cluster().map_err(unreachable_error)?;
        let is_known = |node: &&Node| {
            let mut joined = cluster.nodes.values();
            joined.any(|joined| joined.address == node.address.to_string())
        };
        if !servers.iter().any(is_known) {
            refuse(vec![format!(
                "`kubectl` reaches a Kubernetes cluster without {0} at {1}: see `ssh {0} sudo k3s kubectl get nodes -o wide`, and whether this machine reaches port 6443 there; a server cannot change its address, as `cargo xtask diff` explains",
                first.host, first.address
            )])?;
        }
        if let Some(server) = answering {
            // With it, snapshots of K3S can be restored after all servers are lost.
            let token = shell.query(&K3s::write_token_command(self.plan, server));
            token.map_err(|why| Failure::Machine(format!("cannot copy the token: {why}")))?;
        }
        shell
            .query(&encryption::pod_states_command(self.plan))
            .map_err(unreachable_error)
    }

    fn cluster(&self) -> Result<Cluster, String> {
        Cluster::read(&self.shell.query(&Cluster::line())?)
    }

    /// The stages that bring hosts and pods to the files of this rollout.
    pub(crate) fn pod_stages(
        &self,
        options: &Options,
        hosts: &BTreeMap<String, HostFacts>,
    ) -> Result<CheckedPlan, Failure> {
        let (shell, waivers) = (self.shell, options.waivers);
        let run_query = |line: &str| shell.query(line);
        let described = K3s::nodes(self.plan);
        let runs = !nodes::installed_servers(&described, hosts).is_empty();
        let cluster = runs.then(|| self.cluster()).transpose();
        let cluster = cluster.map_err(Failure::Machine)?.unwrap_or_default();
        let nodes = Nodes {
            compiled: self.compiled,
            plan: self.plan,
            hosts,
            cluster: &cluster,
            pending_restarts: &self.due_restarts(&described, hosts)?,
        };
        let generated = &self.workspace.generated;
        let run_query = runs.then_some(&run_query as _);
        let mut survey = drift::survey(generated, self.compiled, self.plan, run_query)?;
        let set_up = self.survey_setup(nodes.set_up(&survey), &described, waivers)?;
        let removed = self.emptied_nodes(&cluster, hosts);
        let mut found = kubernetes::node_refusals(self.plan, hosts, &cluster, &removed);
        let mut waived = waivers.partition_refusals(
            kubernetes::unknown_nodes(hosts, &cluster, &removed),
            &mut found,
        );
        refuse(found)?;
        for host in nodes.replaced_hosts() {
            // This rollout is the fix for its members, and deletes the finished runs of their tasks.
            survey.broken_members.retain(|(object, _)| object != host);
            for task in nodes.recovery_tasks(host) {
                let runs = survey.live_objects.iter_mut().filter(|object| {
                    let group = &object["metadata"]["labels"]["app.kubernetes.io/name"];
                    object["kind"] == "Job" && group == task.name.as_str()
                });
                runs.for_each(|job| job["status"] = Value::Null);
            }
        }
        let mut running = Vec::from_iter(self.plan.members());
        running.retain(|(group, _)| {
            survey
                .group_objects("Pod", group.name.as_str())
                .next()
                .is_some()
        });
        let mut questions = Query::alerts(self.plan, |one| {
            !self.pass.switches_clients() && running.iter().any(|(_, other)| other.name == one.name)
        });
        running.retain(|(_, one)| nodes.replaced_hosts().all(|host| host != one.host.as_str()));
        questions.extend(Query::roles(running.clone()));
        let mut answers = Observed::default();
        Observer::new(self.plan, On::K3s, shell).query(&mut answers, &questions);
        let is_tolerant = waivers.covers(Risk::UnknownPrimary);
        let pods = Pods {
            compiled: self.compiled,
            plan: self.plan,
            survey: &survey,
            pass: self.pass,
            waivers,
            skips_migrations: self.skips_migrations,
            leaders: &primaries::primaries_among(
                &answers,
                self.plan,
                On::K3s,
                is_tolerant,
                running,
            )
            .map_err(primaries::add_waiver_hint)?,
            alerts: answers.alerts.clone(),
        };
        let mut found = survey.refused.clone();
        if !self.pass.changes_encryption() {
            let dangers = kubernetes::data_dangers(self.compiled, self.plan, &survey);
            print(&self.ensure_allowed(options, dangers)?)?;
            found.extend(kubernetes::undescribed_stores(self.plan, &survey));
        }
        if !survey.differing_variables.is_empty() {
            found.push(format!(
                "Kubernetes has other values of {}: if they were changed here, `cargo xtask secrets rotate {folder} --on k3s` changes them there; else copy generated/{folder}/.env from the machine that has the secrets of this cluster",
                survey.differing_variables.join(", "),
                folder = self.plan.folder
            ));
        }
        let broken = survey
            .broken_members
            .iter()
            .map(|(_, how)| unhealthy_refusal(how));
        let manual = pods
            .manual_steps()
            .into_iter()
            .filter(|_| !self.pass.changes_encryption());
        let manual = manual.map(|step| {
            let fact = format!("{step} is a manual step");
            Refusal::new(Risk::ManualStep, fact, "add `--anyway` for all other steps")
        });
        waived.extend(waivers.partition_refusals(broken.chain(manual), &mut found));
        refuse(found)?;
        let mut stages = vec![self.pass.precheck(&K3s, self.plan)];
        let (systems, mut filters) = (set_up.stages, set_up.firewalls);
        // New hosts have to be let in before they join, and those that leave until they have left.
        if removed.is_empty() || hosts.values().any(|facts| facts.k3s_version.is_empty()) {
            stages.append(&mut filters);
        }
        stages.extend(systems);
        stages.extend(nodes::spread_dns(&cluster, &described));
        let changed: Vec<_> = pods.affected_groups().collect();
        stages.extend(images::stages(self.plan, &changed, hosts, self.images));
        stages.extend(pods.stages());
        let leaves =
            |host: &String| nodes::remove_node(self.plan, host, cluster.nodes[host].is_server);
        stages.extend(removed.iter().map(leaves));
        stages.extend(filters);
        for stage in &mut stages {
            stage.steps.retain(|step| !step.is_empty());
        }
        stages.retain(|stage| !stage.steps.is_empty());
        options.extent.limit_stages(&mut stages);
        if let Some(first) = stages.first_mut() {
            first.notes.extend(waived);
        }
        let state = pods.state().with_roles(&answers);
        check(self.plan, options.target, state, stages, waivers)
    }

    /// The hosts on which K3S has to restart although no file has changed, each with the purpose.
    fn due_restarts(
        &self,
        nodes: &[Node],
        hosts: &BTreeMap<String, HostFacts>,
    ) -> Result<BTreeMap<String, String>, Failure> {
        let has_k3s = |node: &&Node| {
            hosts
                .get(&node.host)
                .is_some_and(|node_state| !node_state.k3s_version.is_empty())
        };
        let nodes: Vec<&Node> = nodes.iter().filter(has_k3s).collect();
        let answers = parallel_map(&nodes, |node| {
            self.shell
                .query(&K3s::restart_reasons_command(self.plan, node))
        });
        let mut due = BTreeMap::new();
        for (Node { host, .. }, answer) in nodes.into_iter().zip(answers) {
            let answer =
                answer.map_err(|why| Failure::Machine(format!("cannot survey {host}: {why}")))?;
            let purpose = answer.lines().find_map(|line| line.strip_prefix("due "));
            due.extend(purpose.map(|purpose| (host.clone(), purpose.to_owned())));
        }
        Ok(due)
    }

    /// The set-up with what the operator has to know about it. Fails if a host has a K3S or a firewall of somebody else.
    fn survey_setup(
        &self,
        mut set_up: SetUp,
        nodes: &[Node],
        waivers: Waivers,
    ) -> Result<SetUp, Failure> {
        let names: Vec<&str> = set_up.hosts.iter().map(String::as_str).collect();
        let notes = self.survey_with(&names, waivers, |name| {
            let host_nodes = nodes.iter().filter(|node| node.host == name);
            host_nodes
                .map(|node| K3s::preflight_command(self.plan, node))
                .collect()
        })?;
        let mut notes: Vec<String> = notes.into_values().flatten().collect();
        if set_up.downloads && !self.images.0.is_empty() {
            notes.push(
                "`--images` does not cover K3S: hosts download it from get.k3s.io and GitHub, and its own images from Docker Hub".to_owned(),
            );
        }
        let mut stages = set_up.firewalls.iter_mut().chain(&mut set_up.stages);
        if let Some(first) = stages.find(|stage| !stage.steps.is_empty()) {
            first.notes = notes;
        }
        Ok(set_up)
    }

    /// The nodes that a rollout has set up, and that have no members any more.
    fn emptied_nodes(&self, cluster: &Cluster, hosts: &BTreeMap<String, HostFacts>) -> Vec<String> {
        let others = cluster.nodes.keys().map(String::as_str);
        let others: Vec<&str> = others.filter(|name| !hosts.contains_key(*name)).collect();
        let ours = parallel_map(&others, |host| {
            match Answer::from_probe(self.shell, &nodes::is_managed(self.plan, host)) {
                Answer::Yes => return Some((*host).to_owned()),
                Answer::No => {}
                Answer::Unknown(why) => eprint(&format!(
                    "{WARNING}warning:{WARNING:#} the node {host} has no members, and stays in Kubernetes because it does not answer: {why}\n"
                )),
            }
            None
        });
        ours.into_iter().flatten().collect()
    }
}
