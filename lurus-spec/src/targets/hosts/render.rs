//! One compose project for each host.

use std::collections::BTreeSet;

use crate::file_tree::{File, FileTree, TreePath};
use crate::literal::HostName;
use crate::plan::{Cost, Index, Member, Plan, Symbol, Text, Workload};
use crate::targets::clients::{CLIENTS, clients};
use crate::targets::compose::{Delivery, DeployedMember, Scripts, Services, write};
use crate::targets::hosts::firewall::Firewall;
use crate::targets::hosts::machine::machines;
use crate::targets::hosts::symbols::fill;
use crate::targets::hosts::time_servers::TimeServers;
use crate::targets::hosts::{
    apply, bridge_network, drift, names, playbook, probes, readiness, rollout, ssh_config, system,
};
use crate::yaml::{Node, map, seq};

pub(super) fn render(plan: &Plan) -> FileTree {
    let machines = machines(plan);
    let index = Index::of(plan);
    let time_servers = TimeServers::of(plan, &machines);
    let firewall = Firewall::of(plan, &time_servers);
    let fill = |member: &Member, symbol: &Symbol| fill(&index, member, symbol);
    let mut services = Services::new();
    let mut scripts = drift::scripts(plan, &index);
    let mut probes = probes::scripts(plan, &index);
    let names = names::lines(plan, &machines);
    let mut rollouts = rollout::Scripts::new(plan, &names);
    let applies = apply::Scripts::new(plan, &index);
    let mut system_of = system::trees(plan, &time_servers, &fill);
    let folders = machines.iter().map(|(&host, machine)| {
        let members = &machine.members;
        let mut system = system_of(host, machine);
        let mut files = FileTree::default();
        if !members.is_empty() {
            files = host_tree(plan, &fill, host, members, &mut services);
            let reload = Cost::Reload("nft -f /etc/nftables.conf".to_owned());
            let described = plan.inventory.host_named(host);
            let described = described.expect("a checked member is on a host of the inventory");
            let rules = File::text(firewall.render(described, members));
            let rules = rules.read_by("the host's firewall", reload);
            system.add("etc/nftables.conf", rules);
        }
        if let Some(script) = scripts.remove(host) {
            files.add(drift::SCRIPT, File::text(script));
        }
        if let Some(script) = probes.remove(host) {
            files.add(probes::SCRIPT, script);
        }
        if let Some(script) = readiness::script(plan, members) {
            files.add(readiness::SCRIPT, script);
        }
        files.add(apply::SCRIPT, applies.of(host, machine, &files));
        files.add(rollout::SCRIPT, rollouts.of(host, machine, &system));
        TreePath::new("system")
            .and_then(|folder| files.mount(&folder, system))
            .expect("no two files of a host have the same path");
        (host, files)
    });
    let mut tree = FileTree::of_hosts(folders.collect());
    tree.add(
        system::INVENTORY,
        system::inventory(plan, &machines, &names),
    );
    tree.add(playbook::NAME, playbook::file(plan));
    tree.add(playbook::COMMIT, playbook::commit_script(plan));
    if names::are_shared(plan) {
        tree.add(names::FILE, names::file(plan, &names));
    }
    if let Some(config) = ssh_config::file(plan) {
        tree.add(ssh_config::NAME, config);
    }
    tree.add(CLIENTS, clients(plan, &index, &fill, &plan.floating));
    tree
}

fn host_tree(
    plan: &Plan,
    fill: &dyn Fn(&Member, &Symbol) -> String,
    host: &HostName,
    members: &[(&Workload, &Member)],
    services: &mut Services,
) -> FileTree {
    let is_colocated = |member: &Member| &member.host == host;
    let mut tree = FileTree::default();
    let deployed = members.iter().map(|(workload, member)| {
        let deployed = DeployedMember {
            plan,
            workload,
            member,
            fill,
            is_in_project: &is_colocated,
            delivery: Delivery::InPlace,
        };
        let network = match bridge_network::is_inside(workload) {
            true => bridge_network::connection(workload, member),
            false => map([("network_mode", "host")]),
        };
        (deployed, with_names(network, workload, member, fill))
    });
    let mut scripts = Scripts::default();
    let deployed = deployed.inspect(|(own, _)| scripts.add(own)).collect();
    scripts.add_to(&mut tree);
    let mut workloads = members.iter().map(|(workload, _)| workload);
    let networks = match workloads.any(|workload| bridge_network::is_inside(workload)) {
        true => bridge_network::network(plan),
        false => Node::empty_map(),
    };
    let file = "docker-compose.yml";
    let more = Node::empty_map().with_filled("networks", networks);
    write(&mut tree, file, plan, deployed, more, Some(services));
    super::migration::add_scripts(&mut tree, plan, members, fill);
    tree
}

/// Makes the host names in the variables of a workload resolve in its containers, whatever the host's `/etc/hosts` says.
fn with_names(
    network: Node,
    workload: &Workload,
    member: &Member,
    fill: &dyn Fn(&Member, &Symbol) -> String,
) -> Node {
    if workload.host_names.is_empty() {
        return network;
    }
    let names = workload.host_names.iter();
    let names = names.map(|(name, address)| format!("{name}:{address}"));
    let names = names.map(|entry| Text::fill(&entry, |symbol| fill(member, symbol)));
    // Docker then no longer copies the host's file, and programs in Java fail if their own hostname does not resolve.
    let hostname = (!bridge_network::is_inside(workload)).then(|| member.host.to_string());
    let own = hostname.as_ref();
    let own = own.map(|name| format!("{name}:{}", member.address));
    // Two placeholders may stand for the same host, and Compose refuses an entry that is repeated.
    let entries: BTreeSet<String> = names.chain(own).collect();
    network
        .with_some("hostname", hostname)
        .with("extra_hosts", seq(entries))
}
