//! Finds servers that leave most of their hosts unused.

use std::collections::BTreeMap;

use crate::component::{Check, Rule, View, name_of};
use crate::literal::Size;
use crate::model::HostRef;
use crate::product::postgres::check::servers;
use crate::report::Report;

pub(super) const UNUSED_RESOURCES: Rule = Rule {
    code: "L0508",
    ensures: "Warn of a PostgreSQL that leaves most of the memory of its hosts unused.",
    explain: r#"A member has 2 GiB unless the description says more, on a host of any size. That limit includes the page cache, so data
beyond it is read from disk again and again, while the rest of the host is idle.

`.memory_share("50%")` gives each member a share of its host, and derives PostgreSQL's settings from the memory, the cores and the kind of
disk. Adding it costs a rolling restart. `cargo xtask explain FILE` then shows how each value comes about.

The warning appears if all hosts of the component have more than half of their memory, and at least 16 GiB, that no member may use. If that is
meant for something else, write `.accept("L0508", "REASON")`."#,
    source: "Linux, cgroup v2: the page cache counts towards memory.max; seen with pgbench: 12,000 reads a second in 2 GiB, 24,500 in 12 GiB",
    check: Check::Described(check_unused),
};

const WARNING_THRESHOLD: Size = Size::gib(16);

/// What the members of a host take.
#[derive(Clone, Copy, Default)]
struct HostUsage {
    bytes: u64,
    servers: u64,
}

fn check_unused(view: &View<'_>, report: &mut Report) {
    let mut options: Vec<_> = servers(view).iter().filter_map(|item| item.sizes).collect();
    options.retain(|item| item.memory_share.is_none());
    if view.site.development || options.is_empty() {
        return;
    }
    let mut taken: BTreeMap<HostRef, HostUsage> = BTreeMap::new();
    for (component, group, member) in view.members() {
        let is_own = options
            .iter()
            .any(|item| item.meta.name.value == *name_of(component));
        let host = taken.entry(member.host).or_default();
        host.bytes = host.bytes.saturating_add(member.memory.bytes());
        host.servers += u64::from(is_own && group.flushes);
    }
    for item in options {
        let hosts = item.meta.hosts().iter().filter_map(|handle| {
            let (host, taken) = (view.site.host(*handle)?, taken.get(handle)?);
            let used = host
                .system_memory()
                .saturating_add(Size::of_bytes(taken.bytes));
            Some((host, host.memory.saturating_sub(used), taken.servers.max(1)))
        });
        let hosts: Vec<_> = hosts.collect();
        let is_idle = hosts.iter().all(|(host, unused, _)| {
            *unused >= WARNING_THRESHOLD && unused.bytes() > host.memory.bytes() / 2
        });
        let Some((host, unused, _)) = hosts.iter().min_by_key(|(_, unused, _)| *unused) else {
            continue;
        };
        if !is_idle {
            continue;
        }
        // More than half of each host is free, so this fits.
        let percent = (50
            / hosts
                .iter()
                .map(|(.., servers)| *servers)
                .max()
                .unwrap_or(1))
        .max(1);
        let line = format!("`.memory_share(\"{percent}%\")`");
        let (name, memory) = (&item.meta.name.value, item.sizes_for(&view.site).memory);
        let unused = Size::gib(unused.bytes() / Size::gib(1).bytes());
        report.push(
            UNUSED_RESOURCES
                .warning(format!(
                    "`{name}` leaves most of the memory of its hosts unused"
                ))
                .primary(
                    item.meta.blame(item.meta.memory.as_ref()),
                    format!("each member has {memory}"),
                )
                .secondary(
                    host.memory_origin.clone(),
                    format!("{unused} of {} are unused", host.name),
                )
                .help(match item.meta.memory {
                    Some(_) => format!("write {line} in place of `.memory(…)`"),
                    None => format!("add {line} to `{name}`"),
                }),
        );
    }
}
