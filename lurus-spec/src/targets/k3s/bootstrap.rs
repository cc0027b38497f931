//! The files that each host of a K3S cluster needs before it starts.
//!
//! In: a plan. Out: the configuration of K3S for each host, its firewall, and for servers the manifests that K3S applies
//! automatically. K3S stores the state of Kubernetes on its servers: three servers if the cluster has at least three hosts,
//! each in another zone if there are zones.

use std::collections::BTreeSet;

use crate::file_tree::{File, Impact, header};
use crate::literal::Ip;
use crate::localization::Words;
use crate::model::Host;
use crate::plan::{Cost, Plan};
use crate::targets::k3s::address::DOMAIN;
use crate::targets::k3s::fields::ZONE_LABEL;
use crate::targets::k3s::ranges::{self, Ranges};
use crate::targets::k3s::topology::{API_PORT, Nodes};
use crate::targets::k3s::traefik;
use crate::targets::k3s::{edge, firewall, host_reserves};
use crate::targets::{nftables, upload_cost};
use crate::yaml::{Node, document, documents, seq};

/// The file with the token that hosts use to join.
pub(super) const TOKEN_FILE: &str = "/etc/rancher/k3s/token";

/// How to make K3S read a changed configuration. Pods keep running meanwhile.
fn restart_instructions() -> Words {
    Words::new(
        "one host at a time, servers first: copy the file, run `systemctl restart k3s` (`k3s-agent` on an agent), and wait \
         until the host is `Ready`",
        "逐台主机进行，先 server 后 agent：复制该文件，然后执行 `systemctl restart k3s`（agent 上为 `k3s-agent`），等待主机变为 `Ready`",
    )
}

/// The cost of a changed server address. K3S looks for its own address in the data that the servers share, and exits if it is
/// missing.
fn address_change_cost() -> Words {
    Words::new(
        "K3S servers store each other's addresses in their data, and a server with a changed address does not start. Remove \
         and rejoin one server at a time: run `kubectl delete node HOST` and `systemctl stop k3s`, move \
         `/var/lib/rancher/k3s/server/db` on that host away, and start it with the new file, with `server:` of another server \
         in place of `cluster-init`",
        "K3S 的各 server 把彼此的地址保存在数据中，地址变更后的 server 无法启动。须逐台退出并重新加入：`kubectl delete node HOST`，\
         `systemctl stop k3s`，移走该主机上的 `/var/lib/rancher/k3s/server/db`，再用新文件启动，并以指向另一台 server 的 `server:` 代替 `cluster-init`",
    )
}

/// The configuration of K3S and the packet filter of each host, by path.
pub(super) fn files(plan: &Plan) -> Vec<(String, File)> {
    let with_cost = |text: String, cost: Cost| {
        let impact = Impact {
            cost,
            ..Impact::default()
        };
        File::with_impact(text, impact)
    };
    let Some(nodes) = Nodes::of(plan) else {
        return Vec::new();
    };
    let header = header(&plan.cluster);
    let settings = edge::settings(plan);
    let mut files = Vec::new();
    for (host, ip) in nodes.all() {
        let is_server = nodes.is_server(host);
        let node = match is_server {
            true => server_settings(plan, &nodes, host, ip),
            false => node_settings(&nodes, host, ip),
        };
        let mut config = with_cost(
            document(&header, &node),
            Cost::Procedure(restart_instructions()),
        );
        // Agents do not have this key.
        let danger = Cost::DataDanger(address_change_cost());
        config
            .impact
            .keys
            .insert("advertise-address".to_owned(), danger);
        let danger = Cost::DataDanger(ranges::cost_of_change());
        config.impact.keys.insert("cluster-cidr".to_owned(), danger);
        let reload = Cost::Reload("nft -f /etc/nftables.conf".to_owned());
        let filter = with_cost(firewall::render(plan, &nodes, host), reload);
        let unit = nftables::unit(plan.identity());
        let unit = with_cost(unit, upload_cost("systemctl daemon-reload"));
        let unit_path = nftables::unit_path(plan.identity());
        let folder = format!("bootstrap/{}", host.name);
        files.extend([
            (format!("{folder}/etc/rancher/k3s/config.yaml"), config),
            (format!("{folder}/etc/nftables.conf"), filter),
            (format!("{folder}/{unit_path}"), unit),
        ]);
        for (path, objects) in settings.iter().filter(|_| is_server) {
            let cost = Cost::Reload(format!("copy it to /{path}, and K3S applies it"));
            let file = with_cost(documents(&header, objects), cost);
            files.push((format!("{folder}/{path}"), file));
        }
    }
    files
}

/// The settings that servers and agents have in common. A host asks one server when it joins. After that it knows all servers,
/// and remembers them while it is off. So servers ask the first server, and agents are spread over all servers.
fn node_settings(nodes: &Nodes<'_>, host: &Host, ip: Ip) -> Node {
    let mut agents = nodes.agents.iter();
    let agent = agents.position(|(agent, _)| agent.name == host.name);
    let server_index = agent.map_or(0, |number| number % nodes.servers.len().max(1));
    let joins = nodes.servers.get(server_index);
    let joins = joins.filter(|(server, _)| server.name != host.name);
    let server = joins.map(|(_, server)| format!("https://{server}:{API_PORT}"));
    let zone = host.zone.as_ref();
    let labels = zone.map(|zone| format!("{ZONE_LABEL}={zone}"));
    Node::empty_map()
        .with_some("cluster-init", joins.is_none().then_some(true))
        .with_some("server", server)
        .with("token-file", TOKEN_FILE)
        .with("node-name", host.name.to_string())
        .with("node-ip", ip.to_string())
        .with_non_empty("node-label", seq(labels))
        // The remaining memory is for pods. Kubernetes places no pod where its limit does not fit.
        .with(
            "kubelet-arg",
            seq(host_reserves::kubelet_reserved(nodes, host)),
        )
}

/// All settings after the address of the host must be equal on all servers: K3S refuses a server with different values.
fn server_settings(plan: &Plan, nodes: &Nodes<'_>, host: &Host, ip: Ip) -> Node {
    let floating = plan.floating_ips.iter().map(|floating| floating.ip);
    let names = nodes.servers.iter().map(|(_, ip)| *ip).chain(floating);
    let names: BTreeSet<Ip> = names.collect();
    let ranges = Ranges::of(&plan.inventory);
    node_settings(nodes, host, ip)
        .with("advertise-address", ip.to_string())
        .with("tls-san", seq(names.iter().map(ToString::to_string)))
        .with("cluster-cidr", ranges.pods.to_string())
        .with("service-cidr", ranges.services.to_string())
        .with("cluster-dns", ranges.dns_address.to_string())
        .with("cluster-domain", DOMAIN)
        .with("flannel-backend", "vxlan")
        .with("secrets-encryption", true)
        .with_non_empty("disable", seq(disabled_components(plan)))
        .with("etcd-snapshot-schedule-cron", "0 */6 * * *")
        .with("etcd-snapshot-retention", Node::Int(28))
        .with("write-kubeconfig-mode", "0600")
}

/// The parts of K3S that this cluster does not need. If a component is the edge,
/// the edge of K3S would take its ports.
fn disabled_components(plan: &Plan) -> impl Iterator<Item = &'static str> {
    let edge = plan.edges.is_empty().then_some(traefik::CONTROLLER);
    let has_folders = super::address::configured_storage_class(plan).is_none();
    edge.into_iter()
        .chain(has_folders.then_some("local-storage"))
}
