//! One compose project for each host.

use std::collections::BTreeSet;

use crate::file_tree::{File, FileTree, TreePath};
use crate::literal::HostName;
use crate::plan::{Cost, Index, Member, Plan, Symbol, Text, Workload};
use crate::targets::clients::{CLIENTS, render_clients};
use crate::targets::compose::{
    Delivery, DeployedMember, Scripts, Services, write_compose_file, write_tool_files,
};
use crate::targets::hosts::firewall::Firewall;
use crate::targets::hosts::machine::machines;
use crate::targets::hosts::symbols::fill_symbol;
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
    let fill = |member: &Member, symbol: &Symbol| fill_symbol(&index, member, symbol);
    let mut services = Services::new();
    let mut scripts = drift::scripts(plan, &index);
    let mut probes = probes::scripts(plan, &index);
    let names = names::etc_hosts_lines(plan, &machines);
    let mut rollouts = rollout::Scripts::new(plan, &names);
    let applies = apply::Scripts::new(plan, &index);
    let mut system_of = system::system_trees(plan, &time_servers, &fill);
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
            let rules = rules.with_reader("the host's firewall", reload);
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
        files.add(apply::SCRIPT, applies.script_for(host, machine, &files));
        files.add(rollout::SCRIPT, rollouts.of(host, machine, &system));
        TreePath::new("system")
            .and_then(|folder| files.mount(&folder, system))
            .expect("no two files of a host have the same path");
        (host, files)
    });
    let mut tree = FileTree::from_host_trees(folders.collect());
    tree.add(
        system::INVENTORY_FILE,
        system::inventory(plan, &machines, &names),
    );
    tree.add(playbook::FILE_NAME, playbook::file(plan));
    tree.add(playbook::COMMIT_SCRIPT, playbook::commit_script(plan));
    if names::uses_shared_file(plan) {
        tree.add(names::FILE_NAME, names::file(plan, &names));
    }
    if let Some(config) = ssh_config::file(plan) {
        tree.add(ssh_config::FILE_NAME, config);
    }
    write_tool_files(&mut tree, plan, &fill);
    tree.add(
        CLIENTS,
        render_clients(plan, &index, &fill, &plan.floating_ips),
    );
    tree
}

fn host_tree(
    plan: &Plan,
    fill_symbol: &dyn Fn(&Member, &Symbol) -> String,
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
            fill_symbol,
            is_in_project: &is_colocated,
            delivery: Delivery::InPlace,
        };
        let network = match bridge_network::uses_bridge(workload) {
            true => bridge_network::connection(workload, member),
            false => map([("network_mode", "host")]),
        };
        (
            deployed,
            with_host_names(network, workload, member, fill_symbol),
        )
    });
    let mut scripts = Scripts::default();
    let deployed = deployed.inspect(|(own, _)| scripts.add(own)).collect();
    scripts.add_to(&mut tree);
    let mut workloads = members.iter().map(|(workload, _)| workload);
    let networks = match workloads.any(|workload| bridge_network::uses_bridge(workload)) {
        true => bridge_network::network(plan),
        false => Node::empty_map(),
    };
    let file = "docker-compose.yml";
    let network_entries = Node::empty_map().with_non_empty("networks", networks);
    write_compose_file(
        &mut tree,
        file,
        plan,
        deployed,
        network_entries,
        Some(services),
    );
    super::migration::add_scripts(&mut tree, plan, members, fill_symbol);
    tree
}

/// Makes the host names in the variables of a workload resolve in its containers, whatever the host's `/etc/hosts` says.
fn with_host_names(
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
    let hostname = (!bridge_network::uses_bridge(workload)).then(|| member.host.to_string());
    let own = hostname.as_ref();
    let own = own.map(|name| format!("{name}:{}", member.address));
    // Two placeholders may stand for the same host, and Compose refuses an entry that is repeated.
    let entries: BTreeSet<String> = names.chain(own).collect();
    network
        .with_some("hostname", hostname)
        .with("extra_hosts", seq(entries))
}
