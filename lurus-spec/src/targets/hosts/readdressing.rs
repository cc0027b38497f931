//! How to change the addresses of hosts while everything on them keeps running.
//!
//! In: a plan. Out: the commands, for the runbook. The files of a host use addresses of one range for all hosts. Until the last
//! host has its new files, each host answers at its old and its new address, and translates the addresses of the others to
//! those in its own files. So programs notice nothing, and the order of components does not matter.

use super::{Hosts, compose};
use crate::plan::Plan;
use crate::targets::RunbookStep;

pub(super) fn steps(plan: &Plan) -> Vec<RunbookStep> {
    let table = plan.identity().project();
    let nft = |rules: &str| format!("ssh HOST sudo nft -f - <<'END'\n{rules}\nEND");
    let both = nft(&format!(
        "table ip {table}-move
delete table ip {table}-move
table ip {table}-move {{
  chain to {{ type nat hook prerouting priority -100; ip daddr THERE dnat ip prefix to ip daddr map {{ THERE : HERE }}; }}
  chain from {{ type nat hook input priority 100; ip saddr THERE snat ip prefix to ip saddr map {{ THERE : HERE }}; }}
}}
insert rule inet {table} input ip saddr {{ HERE, THERE }} accept"
    ));
    let last = nft(&format!(
        "delete table ip {table}-move
insert rule inet {table} input ct original ip daddr THERE ip protocol tcp reject with tcp reset"
    ));
    vec![
        RunbookStep::new(
            "Run this on every host before any host gets its new files. It adds the new address next to the old one, and redirects packets for either address to the one in the host's current files. Replace `HERE` with the range that these files use, such as `10.0.1.0/24`, and `THERE` with the other range. A host keeps its part of the address, such as `.11`. If only one host gets another address, write both ranges as single addresses, with `/32`:",
            "在任何主机得到新文件之前，先在每台主机上执行：在旧地址之外加上新地址，并把发往任一地址的数据包转到其文件所用的地址。`HERE` 是该主机当前文件所用的网段，例如 `10.0.1.0/24`，`THERE` 是另一个网段。主机在网段内的部分（例如 `.11`）保持不变；如果只有一台主机换地址，两个网段都写单个地址，以 `/32` 结尾：",
            format!("ssh HOST sudo ip address add NEW_ADDRESS/24 dev INTERFACE\n{both}"),
        ),
        RunbookStep::new(
            "First complete the steps below that components require before the first host moves. Then move one host at a time, with everything on it. Move its primaries to other hosts ([switchover](#switchover)), and stop its members. Copy the new files, and set up its system as at the [start](#start). Run the rules above again, now with the new range for `HERE` and the old one for `THERE`, and start everything. Continue with the next host only when all checks are complete:",
            "先完成下文各组件要求在第一台主机迁移之前做的事。然后逐台迁移主机及其上的全部成员：移走其成员的主节点角色（[主动切换](#switchover)）并停止它们，送去新文件，再按[启动](#start)一节设置其系统。再次执行上面的规则，此时 `HERE` 为新网段，`THERE` 为旧网段，然后启动全部成员。所有检查完成之后，才能处理下一台主机：",
            format!(
                "ssh HOST {compose} stop\n{}\nssh HOST {compose} up -d\n{}",
                Hosts::upload_all(plan, "HOST"),
                Hosts::wait_ready(plan, "HOST"),
                compose = compose(plan),
            ),
        ),
        RunbookStep::new(
            "When the last host has moved, and you have told the components so, close the connections that still use old addresses. Do this host by host, with the old range for `THERE`, and complete all checks after each host. A connection that only loses its address still seems to be alive for many minutes:",
            "最后一台主机迁移完成、并已告知各组件之后：逐台结束仍在使用旧地址的连接，`THERE` 为旧网段，每台之后完成所有检查。仅仅失去地址的连接，会在很长时间内仍被当作正常连接：",
            last,
        ),
        RunbookStep::new(
            "Then remove the old addresses:",
            "然后删除旧地址：",
            "ssh HOST sudo ip address delete OLD_ADDRESS/24 dev INTERFACE\nssh HOST sudo nft -f /etc/nftables.conf",
        ),
    ]
}
