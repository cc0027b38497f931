//! Checks that one Docker host has room for the whole cluster.
//!
//! In: a plan. Out: findings about addresses, published ports and names that the engine cannot provide.

use crate::component::{Check, Rule};
use crate::literal::Name;
use crate::plan::Plan;
use crate::report::Report;
use crate::targets::local::WHOLE;
use crate::targets::local::address::addresses;

pub(super) const RULES: &[Rule] = &[NO_ROOM];

const NO_ROOM: Rule = Rule {
code: "L0901",
ensures: "Ensure the local Docker host has an address, a free port and a file name for every member.",
explain: "\
On `local`, all members of the cluster run on one machine. A member whose address must stay when it is recreated gets an address
from the upper half of its network. Docker gives the others addresses from the lower half. If several members publish the
same port, they get ports in steps of 100: 6379, 6479, 6579, up to 65535. Each stack has a file `docker-compose.<stack>.yml`, and
`docker-compose.distributed.yml` includes them all.

Give a network that is too small a shorter prefix, choose a lower port, or give the stack another name.",
source: "the address pool of a Compose network (`ipam`, `ip_range`); the port numbers of TCP, RFC 9293",
check: Check::Planned(room),
};

fn room(plan: &Plan, report: &mut Report) {
    let addresses = addresses(plan);
    let origin = |name: &Name| plan.member(name).map(|(_, member)| member.origin.clone());
    for name in &addresses.without_address {
        if let Some(origin) = origin(name) {
            report.push(
                NO_ROOM
                    .error(format!("no fixed address is left for `{name}` on `local`"))
                    .primary(origin, "needs an address that stays when it is recreated")
                    .note("on `local`, fixed addresses come from the upper half of a network")
                    .help("give the network a shorter prefix, such as `/23` instead of `/24`"),
            );
        }
    }
    for (name, port) in &addresses.without_port {
        if let Some(origin) = origin(name) {
            report.push(
                NO_ROOM
                    .error(format!("`{name}` cannot publish its port {port}"))
                    .primary(origin, "has no free port up to 65535, in steps of 100")
                    .help("choose a lower port"),
            );
        }
    }
    for workload in plan
        .workloads
        .iter()
        .filter(|workload| workload.stack.as_str() == WHOLE)
    {
        for member in workload.members.iter().take(1) {
            report.push(
                NO_ROOM.error(format!("a stack cannot have the name `{WHOLE}`"))
                    .primary(member.origin.clone(), format!("`{}` is in this stack", workload.component))
                    .help(format!("choose another name: `docker-compose.{WHOLE}.yml` is the file that includes every stack")),
            );
        }
    }
}
