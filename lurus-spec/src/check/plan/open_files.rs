//! Checks that the kernel allows programs as many open files as they need.

use crate::check::plan::origin;
use crate::component::{Check, Rule};
use crate::plan::{MAX_OPEN_FILES, Plan};
use crate::report::Report;

pub(super) const OPEN_FILES_RULE: Rule = Rule {
    code: "L0513",
    ensures: "Ensure no member needs more open files than a kernel allows one program.",
    explain: r"Every connection is an open file, so the limit of a member (`nofile`) is computed from the number of
connections that it accepts. The limit is never lower than the member's own configuration requires. The kernel has an
upper bound for it, `fs.nr_open`, which is 1,048,576 by default. A container that needs more does not start (`error
setting rlimits`).

Let one member accept fewer connections, and place more members: a program that serves a million clients at a time runs
out of CPU and memory before it runs out of files.",
    source: "Linux, Documentation/admin-guide/sysctl/fs.rst: nr_open; getrlimit(2), RLIMIT_NOFILE",
    check: Check::Planned(check_open_files),
};

fn check_open_files(plan: &Plan, report: &mut Report) {
    let max = format!("a kernel allows a program at most {MAX_OPEN_FILES}");
    for workload in &plan.workloads {
        let (name, wanted) = (&workload.name, workload.resources.open_files);
        if wanted > MAX_OPEN_FILES {
            report.push(
                OPEN_FILES_RULE
                    .error(format!("`{name}` needs too many open files ({wanted})"))
                    .primary(origin(workload), max.clone())
                    .help("let one member accept fewer connections, and place more members"),
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::component::Cluster;
    use crate::fixture::{NODES, Web, cluster, codes, plan};
    use crate::literal::Name;
    use crate::model::Certificate;
    use crate::plan::{Body, checked};
    use crate::product::etcd::Etcd;
    use crate::product::haproxy::HaProxy;
    use crate::product::nats::Nats;
    use crate::product::nginx::{Nginx, VirtualHost};
    use crate::product::pgbouncer::PgBouncer;
    use crate::product::postgres::Patroni;
    use crate::product::redis::{Redis, RedisCluster};

    use super::*;

    /// What takes connections, each of so many where that can be said.
    fn cluster_with_connections(connections: u32) -> Cluster {
        let mut cluster = cluster();
        let etcd = cluster.add(Etcd::new("etcd").on(NODES));
        let pg = cluster.add(
            Patroni::new("pg")
                .on(NODES)
                .etcd(&etcd)
                .role("app")
                .database("orders")
                .database("bills"),
        );
        cluster.add(
            HaProxy::new("haproxy")
                .on(NODES)
                .postgres(&pg)
                .max_connections(connections),
        );
        cluster.add(
            PgBouncer::new("pgbouncer")
                .on(NODES)
                .postgres(&pg)
                .max_clients(connections),
        );
        let web = cluster.add(Web::new("web").on(NODES));
        cluster.add(
            Nginx::new("nginx")
                .on(NODES)
                .certificate(Certificate::new("own").covers("example.com"))
                .serves(VirtualHost::new("example.com").route("/", web.http()))
                .connections(connections),
        );
        cluster.add(RedisCluster::new("redis").on(NODES));
        cluster.add(Redis::new("cache").on([NODES[0]]));
        cluster.add(Nats::new("nats").on(NODES));
        cluster
    }

    /// Every number after a key in the files of a workload, added up.
    fn sum_setting(plan: &Plan, workload: &str, key: &str) -> u32 {
        let workload = plan.workload(&checked::<Name>(workload)).expect(workload);
        let mut sum = 0;
        for file in workload.all_config().flat_map(|folder| &folder.files) {
            let Body::Lines(text) = &file.body else {
                continue;
            };
            for after in text.tokens().split(key).skip(1) {
                let after = after.trim_start_matches([' ', '=', ':']);
                let end = after.find(|c: char| !c.is_ascii_digit());
                let digits = &after[..end.unwrap_or(after.len())];
                sum += digits.parse::<u32>().unwrap_or_default();
            }
        }
        assert!(sum > 0, "{} has no `{key}`", workload.name);
        sum
    }

    #[test]
    fn limits_follow_from_the_connections_of_the_configuration() {
        for connections in [100, 980, 100_000] {
            let plan = plan(&cluster_with_connections(connections), "hosts");
            let sum = |workload, keys: &[&str]| -> u32 {
                keys.iter()
                    .map(|key| sum_setting(&plan, workload, key))
                    .sum()
            };
            let needed = [
                // redis.conf, maxclients: the server keeps 32 files for itself.
                ("redis", 32 + sum("redis", &["\nmaxclients"])),
                ("cache", 32 + sum("cache", &["\nmaxclients"])),
                // PgBouncer's manual, max_client_conn: and the connections of all pools, which `max_db_connections` bounds.
                (
                    "pgbouncer",
                    sum("pgbouncer", &["max_client_conn", "max_db_connections"]),
                ),
                // A client and a server for each session.
                ("haproxy", 2 * sum("haproxy", &["\n    maxconn"])),
                ("nginx", sum("nginx", &["worker_connections"])),
                ("nats", sum("nats", &["max_connections"])),
            ];
            for (name, needed) in needed {
                let workload = plan.workload(&checked::<Name>(name)).unwrap();
                let open_files = workload.resources.open_files;
                assert!(open_files > needed, "{name}: {open_files} of {needed}");
            }
        }
    }

    #[test]
    fn more_than_a_kernel_gives_is_refused_and_overflows_nowhere() {
        for connections in [1_000_000, u32::MAX - 1000, u32::MAX] {
            let found = codes(&cluster_with_connections(connections));
            // So many connections need more memory than the hosts have, too.
            let expected = ["error L0513", "error L0501", "warning L0515"];
            let are_expected = found.iter().all(|code| expected.contains(&code.as_str()));
            assert!(
                !found.is_empty() && are_expected,
                "{connections}: {found:?}"
            );
        }
    }
}
