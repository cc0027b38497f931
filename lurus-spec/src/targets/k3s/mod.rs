//! Kubernetes with K3S: the objects of each group, and the configuration of the hosts themselves.
//!
//! In: a plan. Out: manifests that `kubectl apply -k` takes, and the configuration of K3S on each host. Members are pods,
//! addressed by the names that a headless Service gives them. A member with data stays on the host that the description names,
//! because its volume is there; a member without data may run on any host of its group. Per-host agents run on each host, in a
//! separate namespace whose pods may see their host.

mod acme;
mod address;
mod backend;
mod bootstrap;
mod check;
mod command;
mod config;
mod controller;
mod denied;
pub mod deployment;
mod directory;
mod dns;
mod dockerfile;
mod edge;
mod election;
mod external_servers;
mod external_traffic;
mod fields;
mod findings;
mod firewall;
mod flux;
mod group;
mod host_reserves;
mod image_volumes;
mod login;
pub mod manifests;
mod metadata;
mod middleware;
pub mod migration;
mod migration_gate;
mod monitor;
mod mount;
mod name;
mod network;
mod node;
mod ownership;
mod part;
mod pod;
mod probe;
mod ranges;
mod read;
mod render;
mod restricted;
mod script;
mod secret_files;
mod start;
pub mod state;
mod storage;
mod symbols;
mod task_wrapper;
mod tls;
mod topology;
mod traefik;
mod user;

#[cfg(test)]
mod tests;

pub use self::address::is_deployment;
pub use self::start::secret_manifests;

use crate::component::Rule;
use crate::file_tree::FileTree;
use crate::literal::{Cidr, Name};
use crate::localization::Words;
use crate::model::{Identity, Inventory, TargetFeature, Upgrade, VersionStep};
use crate::plan::{Elections, Member, MemberAction, Plan, Platform, PlatformService, Role, Text};
use crate::report::Report;
use crate::targets::hosts::Hosts;
use crate::targets::k3s::ranges::Ranges;
use crate::targets::{Access, Names, PersistentVolumes, RunbookStep, SecretCopies, Target};

pub use node::Node;
pub use read::{Objects, parse_objects};
pub use state::{ProvidedSecret, parse_diff, parse_object_list};

/// A cluster of K3S.
#[derive(Clone, Copy, Debug)]
pub struct K3s;

impl Platform for K3s {
    fn name(&self) -> &'static str {
        "k3s"
    }

    fn is_always_generated(&self) -> bool {
        false
    }

    fn address(&self, cluster: Identity<'_>, group: &Name, member: &Member) -> String {
        address::member_address(cluster, group, member)
    }

    /// A pod has any free address of the pod network. Network policies decide which pods may really connect.
    fn source(&self, inventory: &Inventory, member: &Member, network: &Name) -> Cidr {
        if member.is_host_bound {
            return Hosts.source(inventory, member, network);
        }
        Ranges::of(inventory).pods
    }

    fn platform_services(&self) -> &'static [PlatformService] {
        &[
            PlatformService::VirtualAddress,
            PlatformService::Balancing,
            PlatformService::Discovery,
            PlatformService::Election,
            PlatformService::Edge,
        ]
    }

    fn role_address(&self, cluster: Identity<'_>, group: &Name, role: &Role) -> Option<String> {
        let service = address::role_service(group, role);
        Some(address::service_fqdn(cluster, &service))
    }

    fn elections(&self, cluster: Identity<'_>) -> Option<Elections> {
        Some(election::election_settings(cluster))
    }

    fn has_member_network(&self) -> bool {
        true
    }

    fn member_network(&self, inventory: &Inventory) -> Option<Cidr> {
        Some(Ranges::of(inventory).pods)
    }

    fn moves_members(&self) -> bool {
        true
    }

    fn resolver(&self, inventory: &Inventory) -> Option<&'static str> {
        Some(Ranges::of(inventory).resolver)
    }

    /// In a pod that shares its processes, process 1 is `pause`, which drops signals. The program is then the oldest other process
    /// without a parent.
    fn main_process(&self) -> &'static str {
        r#"$(grep -hs "^[0-9]* ([^ ]*) . 0 " /proc/[0-9]*/stat | grep -v "(pause)" | sort -n -k 22 | head -n 1 | cut -d " " -f 1)"#
    }

    fn features(&self) -> &'static [TargetFeature] {
        // A stack is only a label here: one folder is applied as a whole.
        &[
            TargetFeature::Hosts,
            TargetFeature::Callers,
            TargetFeature::Operators,
            TargetFeature::Liveness,
        ]
    }
}

impl Target for K3s {
    fn start_file(&self, _plan: &Plan) -> Option<String> {
        Some("kustomization.yaml".to_owned())
    }

    fn summary(&self) -> Words {
        Words::new(
            "Kubernetes: manifests for `kubectl apply -k`, and the bootstrap of K3S on each host",
            "Kubernetes：供 `kubectl apply -k` 使用的清单，以及每台主机上 K3S 的引导配置",
        )
    }

    fn start(&self, plan: &Plan) -> Vec<RunbookStep> {
        start::start(plan)
    }

    fn command(&self, plan: &Plan, member: &Member, action: &MemberAction) -> Option<String> {
        let (workload, member) = plan.member(&member.name)?;
        command::command(plan, workload, member, action)
    }

    fn access(&self, plan: &Plan, member: &Member, access: Access<'_>) -> Option<String> {
        let (workload, member) = plan.member(&member.name)?;
        command::access_command(plan, workload, member, access)
    }

    fn query_command(&self, plan: &Plan, member: &Member, args: &[Text]) -> Option<String> {
        let (workload, member) = plan.member(&member.name)?;
        let args = command::resolve_args(plan, workload, member, args);
        command::command(plan, workload, member, &MemberAction::Run(args))
    }

    fn upgrades(&self) -> &'static [Upgrade] {
        &[Upgrade {
            image: topology::IMAGE,
            version_prefix: "",
            max_step: VersionStep::NextMinor,
            instead: "Kubernetes servers cannot skip a minor version or go back: pin each version in turn, and update all \
             servers before the next one",
        }]
    }

    fn secrets(&self) -> SecretCopies {
        SecretCopies::Kubectl
    }

    fn names<'p>(&self, plan: &'p Plan) -> Names<'p> {
        address::names(plan)
    }

    fn rules(&self) -> &'static [Rule] {
        check::RULES
    }

    fn check(&self, plan: &Plan) -> Report {
        let mut report = super::check_rules(self.rules(), plan);
        restricted::check(plan, &mut report);
        edge::check_options_and_assets(plan, &mut report);
        report
    }

    fn render(&self, plan: &Plan) -> FileTree {
        render::render(plan)
    }

    fn read_storage(&self, path: &str, text: &str) -> Result<PersistentVolumes, String> {
        read::read_storage(path, text)
    }
}
