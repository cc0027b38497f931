//! Checks that the memory of a member is enough for its cache and its connections.

use crate::component::{Check, Rule, View};
use crate::literal::Size;
use crate::model::Setting;
use crate::product::postgres::check::elected::patroni_clusters;
use crate::product::postgres::check::servers as described;
use crate::product::postgres::common::Limits;
use crate::product::postgres::streaming::Streaming;
use crate::report::Report;

/// Memory of a mostly idle connection: a process with its own catalog caches.
const CONNECTION_MEMORY: Size = Size::mib(5);

/// Memory for three autovacuum workers with `maintenance_work_mem` each, and for the WAL buffers.
const MAINTENANCE_MEMORY: Size = Size::mib(3 * 64 + 16);

/// Parameters that say how much memory one operation may take: a sort, a session, or one of the workers that clean up.
const PER_OPERATION_PARAMETERS: [&str; 5] = [
    "autovacuum_work_mem",
    "logical_decoding_work_mem",
    "maintenance_work_mem",
    "temp_buffers",
    "work_mem",
];

pub(super) const MEMORY: Rule = Rule {
    code: "L0507",
    ensures: "Ensure a PostgreSQL member has enough memory for shared buffers, connections and maintenance.",
    explain: r"When a member reaches its memory limit, the OOM killer ends it. All connections are lost, and PostgreSQL
runs crash recovery from the WAL. `shared_buffers` is allocated permanently. Each connection is a process of about 5 MiB, and
more while it sorts. Three autovacuum workers take 64 MiB each.

`shared_buffers` is a quarter of the memory unless you set it. Up to 40 % is sensible, because the operating system also caches
pages, and its cache counts towards the same limit. With less than 15 %, memory is left unused.

`work_mem` applies to each sort, and a query may have several. Above a quarter of the memory, a few concurrent sorts use up what
`shared_buffers` leaves.",
    source: "PostgreSQL 16, resource consumption: 25 % of the memory, rarely more than 40 %",
    check: Check::Described(check_memory),
};

/// The limits of each component that runs PostgreSQL.
pub(in crate::product) fn servers(view: &View<'_>) -> Vec<Limits> {
    let elected = patroni_clusters(view).map(|cluster| {
        let sizes = cluster.patroni.sizes().production_sizes(&view.site);
        cluster.patroni.limits(&sizes)
    });
    let declared = view.all::<Streaming>();
    let declared = declared
        .map(|(streaming, _)| streaming.limits(&streaming.sizes().production_sizes(&view.site)));
    elected.chain(declared).collect()
}

/// Advice to give a server this many connections, with the memory for them if it has too little.
pub(in crate::product) fn more_connections(server: &Limits, count: u64) -> String {
    let overhead = non_cache_memory(count);
    let needed = server.cache.value.saturating_add(overhead);
    let memory = if needed > server.memory {
        // Unless it is written, the cache grows too, to a quarter of the new memory.
        let with_quarter = Size::of_bytes(overhead.bytes().div_ceil(3)).saturating_mul(4);
        format!(".memory(\"{}\")", needed.max(with_quarter).in_whole_mib())
    } else {
        String::new()
    };
    format!(
        "write `.max_connections({count}){memory}` on `{}`",
        server.name
    )
}

/// The memory that a member needs apart from its shared buffers.
fn non_cache_memory(connections: u64) -> Size {
    CONNECTION_MEMORY
        .saturating_mul(connections)
        .saturating_add(MAINTENANCE_MEMORY)
}

/// Reports parameters with which a few operations take all memory.
fn check_operation_memory(view: &View<'_>, report: &mut Report) {
    for server in described(view).iter().filter_map(|server| server.sizes) {
        let component = &server.meta.name.value;
        let memory = server.production_sizes(&view.site).memory;
        for Setting { value, origin } in server.parameters {
            let is_per_operation = PER_OPERATION_PARAMETERS
                .iter()
                .any(|name| value.has_name(name));
            let Some(each) = value.size().filter(|_| is_per_operation) else {
                continue;
            };
            let name = &value.name;
            let finding = if each > memory {
                MEMORY.error(format!("`{name}` of `{component}` is more than its memory"))
            } else if each.bytes() > memory.bytes() / 4 {
                MEMORY.warning(format!(
                    "`{name}` of `{component}` is more than a quarter of its memory"
                ))
            } else {
                continue;
            };
            let what = format!("{} of {memory}, for each operation", value.value);
            let finding = finding.primary(origin.clone(), what);
            report.push(finding.help("write a size such as `64MB`, or raise `.memory`"));
        }
    }
}

fn check_memory(view: &View<'_>, report: &mut Report) {
    check_operation_memory(view, report);
    for member in servers(view) {
        let Limits { name, memory, .. } = member;
        let (cache, origin) = member.cache.into_parts();
        let (count, connections_origin) = member.connections.into_parts();
        let part = |percent: u64| Size::of_bytes(memory.bytes() / 100 * percent);
        if cache > part(40) {
            report.push(
                MEMORY.error(format!("`shared_buffers` of `{name}` is more than 40 % of its memory"))
                .primary(origin, format!("{cache} of {memory}"))
                .help(format!(
                    "remove `.shared_buffers` to use a quarter of the memory, or write `.memory(\"{}\")`",
                    Size::of_bytes(cache.bytes().saturating_mul(4))
                )),
            );
            continue;
        }
        if cache < part(15) {
            report.push(
                MEMORY
                    .warning(format!(
                        "`shared_buffers` of `{name}` is less than 15 % of its memory"
                    ))
                    .primary(origin, format!("{cache} of {memory}"))
                    .help("remove `.shared_buffers` to use a quarter of the memory, or lower `.memory`"),
            );
        }
        let connections = CONNECTION_MEMORY.saturating_mul(count.into());
        let needed = cache.saturating_add(non_cache_memory(count.into()));
        if needed > memory {
            let mib = needed.in_whole_mib();
            report.push(
                MEMORY.error(format!("`{name}` runs out of memory when all its connections are in use"))
                .primary(
                    connections_origin,
                    format!("{count} connections take {connections}"),
                )
                .note(format!(
                    "with {cache} of shared buffers and {MAINTENANCE_MEMORY} for maintenance, it needs {mib}, but the limit is {memory}"
                ))
                .help("raise `.memory`, or lower `.max_connections`"),
            );
        }
    }
}
