//! A VRRP router (keepalived) on each host, each with its own configuration file.

use serde::Serialize;

use crate::component::Lowering;
use crate::literal::Ip;
use crate::localization::Words;
use crate::plan::{Cost, HostFile, HostService, Member, checked};
use crate::product::vip::Vip;
use crate::template;

/// The values for `keepalived.conf.hbs`.
#[derive(Debug, Default, Serialize)]
pub(super) struct Configuration {
    pub(super) host: String,
    pub(super) name: String,
    pub(super) script: &'static str,
    /// The status addresses of the edge on the same host and of some others, joined by spaces.
    pub(super) edges: String,
    pub(super) interface: String,
    pub(super) router: u32,
    pub(super) priority: u32,
    pub(super) own: String,
    pub(super) peers: Vec<String>,
    /// With the prefix length of its network.
    pub(super) address: String,
}

/// The IP protocol number of VRRP (RFC 5798, section 5.1.1.4).
const VRRP_PROTOCOL: u8 = 112;
/// The priority of the first host. Each further host has one less. 255 is reserved for the owner of an address (RFC
/// 5798).
const HIGHEST_PRIORITY: u32 = 200;
/// Maximum number of hosts. It keeps priorities far above 0, with which a router gives up the address.
pub(super) const MAX_HOSTS: usize = 100;
/// How many other edges a host compares its own with. keepalived limits the length of a line.
const MAX_COMPARED_EDGES: usize = 8;
const SCRIPT: &str = "/etc/keepalived/check-edge.sh";

pub(super) fn host_services(vip: &Vip, lowering: &Lowering<'_>) -> Vec<HostService> {
    let members = lowering.members(&vip.meta.name.value);
    let service = |member: &Member| {
        let others = members.iter().filter(|peer| peer.name != member.name);
        let peers: Vec<Ip> = others.map(|peer| peer.address).collect();
        let configuration = template::render(
            "keepalived.conf",
            include_str!("keepalived.conf.hbs"),
            &configuration(vip, lowering, member, &peers),
        );
        let script = HostFile {
            path: checked(SCRIPT),
            body: include_str!("check-edge.sh").into(),
            cost: Cost::Nothing,
        };
        HostService {
            component: vip.meta.name.value.clone(),
            member: member.clone(),
            packages: &["keepalived", "curl"],
            unit: "keepalived",
            files: vec![
                HostFile {
                    path: checked("/etc/keepalived/keepalived.conf"),
                    body: configuration.into(),
                    cost: Cost::Procedure(Words::new(
                        "start with the hosts that do not have the address, one at a time: copy the file, run `keepalived -t`, then `systemctl reload keepalived`",
                        "先处理未持有该地址的主机，逐台进行：复制文件，运行 `keepalived -t`，再运行 `systemctl reload keepalived`",
                    )),
                },
                script,
            ],
            protocol: VRRP_PROTOCOL,
            peers,
        }
    };
    members.iter().map(service).collect()
}

fn configuration(
    vip: &Vip,
    lowering: &Lowering<'_>,
    member: &Member,
    peers: &[Ip],
) -> Configuration {
    let (Some(edge), Some(interface)) = (&vip.leads_to, &vip.interface) else {
        unreachable!("a checked address leads to an edge, and has an interface");
    };
    let edge = edge.value.status();
    let (group, port) = lowering
        .entry(&edge)
        .expect("a checked need names an endpoint that exists");
    let network = lowering
        .site
        .inventory
        .network_named(&member.network)
        .expect("a member of a checked plan is on a declared network");
    let holders = lowering.members(&vip.meta.name.value);
    let mut edges: Vec<&Member> = lowering
        .members(group)
        .iter()
        .filter(|edge| holders.iter().any(|holder| holder.host == edge.host))
        .collect();
    edges.sort_by_key(|edge| edge.host != member.host);
    let edges: Vec<String> = edges
        .into_iter()
        .take(1 + MAX_COMPARED_EDGES)
        .map(|edge| lowering.peer(group, edge, port).to_string())
        .collect();
    Configuration {
        host: member.host.to_string(),
        name: vip.meta.name.value.to_string(),
        script: SCRIPT,
        edges: edges.join(" "),
        interface: interface.value.to_string(),
        router: vip.router_or_default().value,
        priority: HIGHEST_PRIORITY + 1 - member.index,
        own: member.address.to_string(),
        peers: peers.iter().map(ToString::to_string).collect(),
        address: format!(
            "{}/{}",
            vip.address.value,
            network
                .local_subnet(vip.address.value)
                .unwrap_or(network.cidr)
                .prefix()
        ),
    }
}
