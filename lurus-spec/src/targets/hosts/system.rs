//! The system files of each host, in the folders where they belong.
//!
//! In: host services and kernel settings of a plan. Out: for each host a tree that is copied onto its root, the list of all
//! hosts, and the step that sets them up.

use std::collections::{BTreeMap, BTreeSet};

use crate::file_tree::{File, FileTree, Impact, header};
use crate::literal::HostName;
use crate::plan::{KernelSetting, Member, Plan, Symbol, Workload};
use crate::targets::hosts::machine::{Machine, Machines};
use crate::targets::hosts::time_servers::TimeServers;
use crate::targets::hosts::{
    Hosts, baseline, bridge_network, drift, journal, names, rollout, task,
};
use crate::targets::{RunbookStep, upload_cost};
use crate::yaml::{Node, document, map, seq};

/// The function that gives the files of a host's system, once for each host.
pub(super) fn system_trees(
    plan: &Plan,
    time_servers: &TimeServers<'_>,
    fill: &dyn Fn(&Member, &Symbol) -> String,
) -> impl FnMut(&HostName, &Machine<'_>) -> FileTree {
    let project = plan.identity().project();
    let in_common = [baseline::files(plan).into(), journal::files(plan)].concat();
    let kernel = format!("etc/sysctl.d/60-{project}.conf");
    let mut required = required_sysctls(plan);
    let default_value = sysctl_file(plan, BTreeMap::new());
    let (tells, checks) = (drift::files(plan), super::readiness::files(plan));
    move |host, machine| {
        let mut tree = FileTree::default();
        for service in &machine.services {
            let member = &service.member;
            for file in &service.files {
                let body = file.body.resolve(|symbol| fill(member, symbol));
                let text = format!("# {}\n{body}", header(&plan.cluster));
                let written = File::text(text).with_reader(member.name.as_str(), file.cost.clone());
                tree.add(&file.path.as_str()[1..], written);
            }
        }
        let metrics = tells.iter().chain(&checks).filter(|_| machine.is_monitored);
        let files = in_common.iter().chain(metrics).cloned();
        let files = files.chain(task::files(plan, machine));
        for (path, file) in files.chain(time_servers.files(host)) {
            tree.add(path, file);
        }
        let host_sysctls = required
            .remove(host)
            .map(|required| sysctl_file(plan, required));
        tree.add(
            kernel.as_str(),
            host_sysctls.unwrap_or_else(|| default_value.clone()),
        );
        tree
    }
}

/// Settings of a kernel, with the members that need each.
type RequiredSysctls = BTreeMap<KernelSetting, BTreeSet<String>>;

/// Adds a setting, unless its key has another value already.
fn add_default_sysctl(required: &mut RequiredSysctls, setting: KernelSetting, reader: &str) {
    let is_other = |other: &KernelSetting| other.key == setting.key && other.value != setting.value;
    if !required.keys().any(is_other) {
        required
            .entry(setting)
            .or_default()
            .insert(reader.to_owned());
    }
}

/// The file with the settings of a host's kernel: those of every host, and those that its members need.
fn sysctl_file(plan: &Plan, mut required: RequiredSysctls) -> File {
    for setting in baseline::base_sysctls() {
        add_default_sysctl(&mut required, setting, "the host itself");
    }
    let mut text = format!("# {}\n", header(&plan.cluster));
    for KernelSetting { key, value, why } in required.keys() {
        text += &format!("\n# {why}\n{key} = {value}\n");
    }
    let impact = Impact {
        workloads: required.into_values().flatten().collect(),
        cost: upload_cost("sysctl --system"),
        ..Impact::default()
    };
    File::with_impact(text, impact)
}

/// The step that sets up the hosts, whose folders were copied to them; `None` if nothing runs on them.
pub(super) fn setup_step(plan: &Plan) -> Option<RunbookStep> {
    let hosts: Vec<&str> = baseline::used_hosts(plan)
        .into_iter()
        .map(HostName::as_str)
        .collect();
    if hosts.is_empty() {
        return None;
    }
    let script = format!("{}/{}", Hosts::folder(plan), rollout::SCRIPT);
    let names = names::arguments(plan).map_or_default(|arguments| {
        format!("  ssh \"$host\" sudo sh {script} {arguments} || break\n")
    });
    Some(RunbookStep::new(
        "Set up the systems of the hosts before anything runs on them: packages, Docker if there is none, the firewall, host names, kernel settings and timers. This can be repeated. The firewall lets in SSH on the described port; it is rolled back after a minute unless the second command, which opens a new connection, confirms it:",
        "在启动服务之前，先配置各主机的系统：软件包、Docker 引擎（如果没有）、防火墙、主机名、内核参数和定时器。可以重复执行。防火墙会放行所描述端口上的 SSH；如果第二条命令没有通过新的连接加以确认，新规则会在一分钟后自动撤销：",
        format!(
            "for host in {}; do\n  ssh \"$host\" sudo sh {script} set-up && ssh -oControlPath=none \"$host\" sudo sh {script} reached || break\n{names}done",
            hosts.join(" ")
        ),
    ))
}

/// The name of the file with all hosts.
pub(super) const INVENTORY_FILE: &str = "inventory.yml";

/// The names of the variables in [`inventory`]: the packages, the units and the timers of a host, and the names of all hosts.
fn variables(plan: &Plan) -> [String; 4] {
    ["packages", "units", "timers", "names"].map(|what| plan.identity().ansible_variable(what))
}

/// Without it, a play waits for minutes at a host that has lost power.
const KEEP_ALIVE: &str = "-o ServerAliveInterval=5";

/// All hosts, as Ansible reads them: how they are reached, and what their systems need.
pub(super) fn inventory(plan: &Plan, machines: &Machines<'_>, names: &str) -> File {
    let [in_packages, in_units, in_timers, in_names] = variables(plan);
    let hosts = machines.iter().map(|(host, machine)| {
        let site = &plan.inventory;
        let host_named = site.host_named(host);
        let mut networks = site.networks().iter();
        let address = networks.find_map(|network| host_named?.address_on(&network.name));
        let address = address.map(|address| address.ip.to_string());
        let ssh_address = host_named.and_then(|host| host.ssh_address.as_ref());
        let ssh_address = ssh_address.map(|set| set.value.to_string());
        let user = host_named.and_then(|host| host.ssh_user.as_ref());
        let port = host_named.and_then(|host| host.ssh_port.as_ref());
        let vars = Node::empty_map()
            .with_some("ansible_host", ssh_address.or(address))
            .with_some("ansible_user", user.map(|set| set.value.to_string()))
            .with_some("ansible_port", port.map(|set| set.value.get()))
            .with(in_packages.clone(), seq(machine.packages()))
            .with(in_units.clone(), seq(machine.units(plan)))
            .with_non_empty(in_timers.clone(), seq(task::timers(plan, machine)));
        (host.to_string(), vars)
    });
    let vars = map([(in_names, names)]).with("ansible_ssh_extra_args", KEEP_ALIVE);
    let all = map([("hosts", map(hosts))]).with("vars", vars);
    let text = document(&header(&plan.cluster), &map([("all", all)]));
    File::text(text)
}

/// The lowest port on which programs may listen without the rights of root.
const UNPRIVILEGED_PORT_START: &str = "net.ipv4.ip_unprivileged_port_start";

/// The settings that members need of their hosts' kernels.
fn required_sysctls(plan: &Plan) -> BTreeMap<&HostName, RequiredSysctls> {
    let mut hosts: BTreeMap<_, RequiredSysctls> = BTreeMap::new();
    for (workload, member) in plan.members() {
        let settings = workload.kernel.iter().cloned();
        for setting in settings.chain(low_port_sysctl(workload, member)) {
            let required = hosts.entry(&member.host).or_default();
            let members = required.entry(setting).or_default();
            members.insert(member.name.to_string());
        }
    }
    for (workload, member) in plan.members() {
        for setting in &workload.internal.host_kernel {
            add_default_sysctl(
                hosts.entry(&member.host).or_default(),
                setting.clone(),
                member.name.as_str(),
            );
        }
    }
    hosts.values_mut().for_each(with_lowest_port);
    hosts
}

/// What a member needs that listens on a port below 1024: it is on the network of its host, and has no rights of root there.
fn low_port_sysctl(workload: &Workload, member: &Member) -> Option<KernelSetting> {
    let has_own = workload
        .kernel
        .iter()
        .any(|host_sysctls| host_sysctls.key == UNPRIVILEGED_PORT_START);
    let ports = member.ports.iter().map(|port| port.port.get());
    let lowest = ports.min().filter(|port| *port < 1024)?;
    (!has_own && !bridge_network::uses_bridge(workload)).then(|| KernelSetting {
        key: UNPRIVILEGED_PORT_START,
        value: lowest.to_string(),
        why: "Lets members listen on this port and above without root or a capability.",
    })
}

/// Leaves one value for low ports: the lowest one serves all members of a host.
fn with_lowest_port(required: &mut RequiredSysctls) {
    let (ports, others): (Vec<_>, Vec<_>) = std::mem::take(required)
        .into_iter()
        .partition(|(setting, _)| setting.key == UNPRIVILEGED_PORT_START);
    required.extend(others);
    let number = |setting: &KernelSetting| setting.value.parse::<u16>().ok();
    let lowest = ports
        .iter()
        .map(|(setting, _)| setting)
        .min_by_key(|set| number(set));
    if let Some(lowest) = lowest.cloned() {
        let members = ports.into_iter().flat_map(|(_, members)| members);
        required.insert(lowest, members.collect());
    }
}
