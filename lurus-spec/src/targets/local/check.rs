//! Checks that one Docker host has room for the whole cluster.
//!
//! In: a plan. Out: findings about addresses, published ports and names that the engine cannot provide.

use std::collections::BTreeSet;

use crate::component::{Check, Rule};
use crate::literal::Name;
use crate::model::{Network, Setting};
use crate::plan::Plan;
use crate::report::{Diagnostic, Report};
use crate::targets::local::ROOT_FILE;
use crate::targets::local::address::{addresses, dynamic_range};

pub(super) const RULES: &[Rule] = &[NO_CAPACITY, LOCAL_RANGE];

const NO_CAPACITY: Rule = Rule {
code: "L0901",
ensures: "Ensure the local Docker host has an address, a free port and a file name for every member.",
explain: "\
On `local`, all members of the cluster run on one machine. A member whose address must stay when it is recreated gets an address
from the upper half of its network. Docker gives the others addresses from the lower half. If several members publish the
same port, they get ports in steps of 100: 6379, 6479, 6579, up to 65535. Each stack has a file `docker-compose.<stack>.yml`, and
`docker-compose.distributed.yml` includes them all.

Give a network that is too small a shorter prefix, choose a lower port, or give the stack another name. A cluster with
hundreds of hosts does not fit on one machine: write `.without_target(\"local\")` on it, and develop with a smaller cluster
that has the same components, such as staging.",
source: "the address pool of a Compose network (`ipam`, `ip_range`); the port numbers of TCP, RFC 9293",
check: Check::Planned(check_capacity),
};

const LOCAL_RANGE: Rule = Rule {
    code: "L0911",
    ensures: "Ensure the `local` range of a network is private, large enough, and overlaps no other range.",
    explain: r#"On Linux, Docker adds a route for each of its networks. While a cluster runs on `local`, that machine therefore cannot
reach other machines with the same addresses. By default these are the cluster's own hosts. To avoid that, write an unused
private range beside the network's `cidr`: `local = "10.213.0.0/24"`. Hosts are not affected.

To change the range of an existing local cluster, run `cargo xtask down CLUSTER`, then `gen` and `up`. Its volumes stay.
But a few stores keep the addresses of their peers on disk, and may not find them again: the manual names them under
"Ports and networks on your machine". With those, keep the range until you can do without the local data, and then add
`--volumes` to `down`."#,
    source: "a bridge's connected route takes precedence over a wider route; private ranges, RFC 1918",
    check: Check::Planned(local_ranges),
};

fn local_ranges(plan: &Plan, report: &mut Report) {
    let networks = plan.inventory.networks();
    let local = |network: &Network| plan.inventory.local_range(&network.name);
    for (index, network) in networks.iter().enumerate() {
        let Some(Setting {
            value: range,
            origin,
        }) = local(network)
        else {
            continue;
        };
        let finding = |problem: &str| {
            LOCAL_RANGE
                .error(format!(
                    "the `local` range of network {} {problem}",
                    network.name
                ))
                .primary(origin.clone(), format!("it is {range}"))
        };
        let help = "write an unused private range, such as `10.213.7.0/24`";
        let members = plan
            .members()
            .filter(|(_, it)| it.network == network.name)
            .count();
        let capacity =
            dynamic_range(range).map_or(0, |half| half.hosts().take(members + 1).count());
        if !(range.network().addr().is_private() && range.broadcast().addr().is_private()) {
            report.push(finding("is not private").help(help));
        } else if capacity <= members {
            let note = format!("half of it has to hold {members} members and a gateway");
            report.push(
                finding("is too small")
                    .note(note)
                    .help("write a shorter prefix"),
            );
        }
        let of_hosts = networks
            .iter()
            .flat_map(|it| it.ranges().map(|range| (range, &it.cidr_origin)));
        let earlier = networks[..index].iter().filter_map(local);
        let mut others = of_hosts.chain(earlier.map(|set| (set.value, &set.origin)));
        if let Some((other, at)) = others.find(|(other, _)| other.overlaps(range)) {
            let finding = finding("overlaps another range");
            report.push(
                finding
                    .secondary(at.clone(), format!("this is {other}"))
                    .help(help),
            );
        }
    }
}

fn check_capacity(plan: &Plan, report: &mut Report) {
    if let Some(finding) = overflow_finding(plan) {
        report.push(finding);
    }
    for workload in plan
        .workloads
        .iter()
        .filter(|workload| workload.stack.as_str() == ROOT_FILE)
    {
        for member in workload.members.iter().take(1) {
            report.push(
                NO_CAPACITY.error(format!("a stack cannot have the name `{ROOT_FILE}`"))
                    .primary(member.origin.clone(), format!("`{}` is in this stack", workload.component))
                    .help(format!("choose another name: `docker-compose.{ROOT_FILE}.yml` is the file that includes every stack")),
            );
        }
    }
}

/// One finding for all members that get no address or no port: in a large cluster, there are thousands.
fn overflow_finding(plan: &Plan) -> Option<Diagnostic> {
    let addresses = addresses(plan);
    let (no_address, no_port) = (&addresses.without_address, &addresses.without_port);
    let members = no_port.iter().map(|(name, _)| name).chain(no_address);
    let missing = members.collect::<BTreeSet<&Name>>().len();
    let port = no_port.first().map(|(name, port)| {
        let lacks = format!("no free number up to 65535 for its port {port}, in steps of 100");
        (name, lacks, "choose a lower port")
    });
    let address = no_address.first().map(|name| {
        let lacks = "no fixed address in the upper half of its network".to_owned();
        (name, lacks, "give the network a shorter prefix")
    });
    let all = plan.members().count();
    let mut finding = NO_CAPACITY.error(format!(
        "the target `local` has no room for {missing} of {all} members"
    ));
    let mut fixes = Vec::new();
    for (name, lacks, fix) in port.into_iter().chain(address) {
        let origin = plan.member(name)?.1.origin.clone();
        let label = format!("`{name}` finds {lacks}");
        finding = match fixes.is_empty() {
            true => finding.primary(origin, label),
            false => finding.secondary(origin, label),
        };
        fixes.push(fix);
    }
    let help = format!(
        "write `.without_target(\"local\")` on a large cluster, or leave components out with `cluster.omit(&component, \"local\")`; in a small one, {}",
        fixes.join(" and ")
    );
    let note = "`local` runs the members of all hosts on one machine";
    (missing > 0).then(|| finding.note(note).help(help))
}
