//! A small cluster that changes while clients write to it, stage by stage: the test does to it what operators do to theirs.
//!
//! In: nothing. Out: the whole cluster as it is described in each stage. To leave a stage out, delete its entry in [`STAGES`]: what
//! it describes then comes with the next one. The major versions are last, because all later stages would need their images.

mod course;
mod record;
mod run;
mod shell;
mod state;
mod writers;

use std::collections::BTreeMap;

use lurus_spec::literal::DiskKind;
use lurus_spec::model::{Host, ImagePin, Network};
use lurus_spec::prelude::*;

use self::course::{OperatorAction, Revision};

pub(crate) use self::course::STAGE;
pub(crate) use self::run::{Options, run};

/// The stages, in the order that needs the fewest restarts.
const STAGES: &[Revision] = &[
    Revision {
        title: "the first start",
        cluster: || cluster(&FIRST),
        steps: &[],
    },
    Revision {
        title: "databases with an extension and another encoding, users and a group, two server parameters, and room for a stream",
        cluster: || cluster(&REPORTS),
        steps: &[
            // Members that start give the rights in it at once, and others within a minute.
            asked(
                "SET ROLE app; CREATE SCHEMA books; SELECT 'the books are ' || 'there'",
                "the books are there",
            ),
            OperatorAction::Apply,
            asked(
                "SELECT current_setting('work_mem') || ' ' || current_setting('max_files_per_process')",
                "16MB 2000",
            ),
            asked(
                "SET ROLE auditor; SELECT 'the auditor reads: ' || (count(*) > 0) FROM lurus_e2e",
                "the auditor reads: true",
            ),
            asked(
                "SET ROLE auditor; INSERT INTO lurus_e2e VALUES ('auditor', 1)",
                "permission denied for table lurus_e2e",
            ),
            // Nobody else sees these tables before they are read, so nobody can give a right to them.
            asked(
                "SET ROLE app; CREATE TABLE later (); SET ROLE auditor; SELECT 'the auditor reads what is new: ' || (count(*) = 0) FROM later",
                "the auditor reads what is new: true",
            ),
            asked(
                "SET ROLE app; CREATE TABLE books.later (); SET ROLE clerk; SELECT 'the clerk reads new books: ' || (count(*) = 0) FROM books.later",
                "the clerk reads new books: true",
            ),
            asked(
                "SET ROLE clerk; SELECT count(*) FROM lurus_e2e",
                "permission denied for table lurus_e2e",
            ),
        ],
    },
    Revision {
        title: "a user, a stream and a setting that somebody changed by hand",
        cluster: || cluster(&REPORTS),
        steps: &[
            // A standby refuses with the words of the statement.
            asked(
                "CREATE ROLE mallory LOGIN; SELECT 'mallory is ' || 'there'",
                "mallory is there",
            ),
            OperatorAction::Run {
                component: "nats",
                command: &[
                    "sh",
                    "/etc/nats/ask.sh",
                    "app",
                    "$JS.API.STREAM.CREATE.BYHAND",
                ],
                last: r#"{"name":"BYHAND","subjects":["byhand"],"storage":"file","num_replicas":1}"#,
                prints: r#""did_create":true"#,
            },
            OperatorAction::Run {
                component: "pg",
                command: &[
                    "patronictl",
                    "-c",
                    "/etc/patroni/patroni.yml",
                    "edit-config",
                    "--force",
                    "-s",
                ],
                last: "maximum_lag_on_failover=2097152",
                prints: "Configuration changed",
            },
            OperatorAction::Named(&[
                "role mallory is not described",
                "stream BYHAND is there, but not described",
                "setting maximum_lag_on_failover is 2097152",
            ]),
            // What the exporter reads. The members themselves renew it once a minute.
            OperatorAction::Run {
                component: "pg",
                command: &["sh", "-c"],
                last: "sh /etc/patroni/post_bootstrap.sh; psql --no-psqlrc --tuples-only --dbname=postgres --command='SET ROLE monitor; SELECT described.differences()'",
                prints: "role mallory is not described",
            },
        ],
    },
    Revision {
        title: "the guest leaves; five members of etcd, a third one of PostgreSQL, six shards of Redis",
        cluster: || cluster(&MORE),
        steps: &[
            OperatorAction::Follow {
                component: "etcd",
                procedure: "add-members",
            },
            OperatorAction::Apply,
        ],
    },
    Revision {
        title: "three shards of Redis give their keys away; meanwhile, the passwords of PostgreSQL",
        cluster: || cluster(&EMPTIED),
        steps: &[
            OperatorAction::Apply,
            OperatorAction::Rotate(&["pg", "pgbouncer"]),
        ],
    },
    Revision {
        title: "three shards of Redis; and every other password",
        cluster: || cluster(&FEWER),
        steps: &[
            OperatorAction::Apply,
            OperatorAction::Rotate(&["haproxy", "nats", "redis"]),
        ],
    },
    Revision {
        title: "Redis 8; PostgreSQL 17, and back to 15",
        cluster: || cluster(&NEXT),
        steps: &[
            OperatorAction::Apply,
            OperatorAction::Upgrade {
                component: "pg",
                procedure: "upgrade",
            },
            // Cloning a large database takes hours, so the rollback must work on a replica that has no data directory yet.
            asked(
                "ALTER ROLE replicator NOLOGIN; SELECT 'nobody can ' || 'clone'",
                "nobody can clone",
            ),
            OperatorAction::Run {
                component: "pg",
                command: &["sh", "-c"],
                last: DROP_THE_CLONE,
                prints: "it has no data",
            },
            OperatorAction::Return {
                component: "pg",
                procedure: "return",
            },
        ],
    },
];

/// Makes a replica that has set its old data aside start its clone again, if it has finished it.
const DROP_THE_CLONE: &str = "config=/etc/patroni/patroni.yml control=pgdata/global/pg_control; \
    cd /var/lib/postgresql/data && [ -d pgdata-15 ] || exit; \
    [ ! -e $control ] || timeout 20 patronictl -c $config reinit --force e2e-life-pg $(sed -n 's/^name: //p' $config) || exit; \
    for _ in $(seq 100); do [ -e $control ] || exec echo 'it has no data'; sleep 0.2; done";

/// The clusters that the commands of this program know: while the test changes its cluster, only that one, as it is described then.
pub(crate) fn clusters() -> Vec<Cluster> {
    let number = std::env::var(STAGE).ok();
    let number = number.and_then(|number| number.parse::<usize>().ok());
    match number.and_then(|number| STAGES.get(number)) {
        Some(stage) => vec![(stage.cluster)()],
        None => released::clusters(),
    }
}

/// A statement of the administrator in the database to which the clients of the test write, and a part of the answer.
const fn asked(statement: &'static str, prints: &'static str) -> OperatorAction {
    OperatorAction::Run {
        component: "pg",
        command: &[
            "psql",
            "--no-psqlrc",
            "--no-align",
            "--tuples-only",
            "--dbname=orders",
            "--command",
        ],
        last: statement,
        prints,
    }
}

/// What differs between the stages.
struct Shape {
    /// Whether there are reports, with a database and users of their own.
    has_reports: bool,
    /// Whether there is a guest, who reads the orders.
    has_guest: bool,
    /// How much the stream may hold.
    room: &'static str,
    /// Members of etcd.
    etcd: usize,
    /// Members of PostgreSQL.
    postgres: usize,
    /// Shards of Redis beyond the first three.
    further: usize,
    /// Shards of Redis that give their keys away.
    emptied: u32,
    /// The end of the names of the images that take the place of others.
    images: &'static str,
}

const FIRST: Shape = Shape {
    has_reports: false,
    has_guest: false,
    room: "64MiB",
    etcd: 3,
    postgres: 2,
    further: 0,
    emptied: 0,
    images: "",
};
const REPORTS: Shape = Shape {
    has_reports: true,
    has_guest: true,
    room: "128MiB",
    ..FIRST
};
const MORE: Shape = Shape {
    has_guest: false,
    etcd: 5,
    postgres: 3,
    further: 3,
    ..REPORTS
};
const EMPTIED: Shape = Shape { emptied: 3, ..MORE };
const FEWER: Shape = Shape {
    further: 0,
    emptied: 0,
    ..EMPTIED
};
const NEXT: Shape = Shape {
    images: "-next",
    ..FEWER
};

const NODES: [HostRef; 6] = [
    HostRef::new("node-1"),
    HostRef::new("node-2"),
    HostRef::new("node-3"),
    HostRef::new("node-4"),
    HostRef::new("node-5"),
    HostRef::new("node-6"),
];
const DATA: NetworkRef = NetworkRef::new("data");

/// The first hosts.
fn first(count: usize) -> impl Iterator<Item = HostRef> {
    NODES.into_iter().take(count)
}

fn cluster(shape: &Shape) -> Cluster {
    let mut cluster = Cluster::new("e2e-life", inventory(shape.images))
        .network(DATA)
        .trusts(DATA);
    cluster.omit(TargetFeature::Hosts, "local");
    let etcd = cluster.add(Etcd::new("etcd").on(first(shape.etcd)));
    let mut postgres = Patroni::new("pg")
        .on(first(shape.postgres))
        .etcd(&etcd)
        // Whoever changes members one after the other waits for three loops after each.
        .loop_wait("2s")
        .role("app")
        .database("orders");
    if shape.has_reports {
        postgres = postgres
            .database(
                SqlDatabase::new("reports")
                    .owner("reporting")
                    .extension("pgcrypto"),
            )
            .user(SqlUser::new("reporting").writes("reports"))
            .user(SqlUser::new("auditor").reads("orders"))
            .database(SqlDatabase::new("letters").encoding("LATIN1"))
            .user(SqlUser::group("staff").reads_schema("orders", "books"))
            .user(
                SqlUser::new("clerk")
                    .member_of("staff")
                    .connections(20)
                    .until("2099-12-31"),
            )
            .parameter("work_mem", "16MB")
            // The server reads this one only when it starts.
            .parameter("max_files_per_process", 2000);
    }
    if shape.has_guest {
        postgres = postgres.user(SqlUser::new("guest").reads("orders"));
    }
    let postgres = cluster.add(postgres);
    cluster.add(HaProxy::new("haproxy").on(first(2)).postgres(&postgres));
    let pool = cluster.add(PgBouncer::new("pgbouncer").on(first(1)).postgres(&postgres));
    let mut redis = RedisCluster::new("redis")
        .on(first(3))
        .max_memory("64MiB")
        .further_shards(NODES.into_iter().skip(3).take(shape.further));
    if shape.emptied > 0 {
        redis = redis.emptied(shape.emptied);
    }
    let redis = cluster.add(redis);
    let events = Stream::new("EVENTS")
        .subject("events.>")
        .max_bytes(shape.room);
    let nats = cluster.add(Nats::new("nats").on(first(3)).stream(events));
    cluster.add(
        application("shop", 18100)
            .env("PG_DSN", pool.primary().dsn("orders"))
            .env("PG_REPLICA_DSN", pool.replica().dsn("orders"))
            .env("REDIS_ADDRS", redis.addresses())
            .env("REDIS_PASSWORD", redis.password())
            .env("NATS_URL", nats.url()),
    );
    if shape.has_reports {
        let auditor = pool.replica().user("auditor");
        cluster.add(
            application("reports", 18110)
                .env("PG_DSN", pool.primary().user("reporting").dsn("reports"))
                .env("PG_REPLICA_DSN", auditor.dsn("orders")),
        );
    }
    cluster
}

/// An application that is only ready while it reaches everything that its variables name.
fn application(name: &'static str, port: u16) -> Service {
    Service::new(name, ImageRef::new("gateway"))
        .on(first(1))
        .port("http", port)
        .env("PORT", Own::port("http"))
        .readiness(Check::http("/readyz"))
        .probe_with(ProbeTool::Wget)
}

/// Six hosts on one network, and the images of `life.toml`. Those whose names end like this take the place of others.
fn inventory(ending: &str) -> Inventory {
    let network = Network::new(name!("data"), cidr!("10.0.1.0/24"), ip!("10.0.1.1"));
    let addresses = [
        ip!("10.0.1.11"),
        ip!("10.0.1.12"),
        ip!("10.0.1.13"),
        ip!("10.0.1.14"),
        ip!("10.0.1.15"),
        ip!("10.0.1.16"),
    ];
    let hosts = NODES.into_iter().zip(addresses).map(|(node, address)| {
        let name = node.name().parse().expect("the name of a host");
        Host::new(name, 4, size!("16GiB"), size!("100GiB"))
            .at(name!("data"), address)
            .disk_kind(DiskKind::Ssd)
    });
    let lines = include_str!("life.toml").lines();
    let all = lines.filter_map(|line| line.split_once(" = "));
    let all: BTreeMap<&str, &str> = all.collect();
    let names = all.keys().filter(|name| !name.ends_with("-next"));
    let images = names.map(|name| {
        let image = all.get(format!("{name}{ending}").as_str());
        let image = image.unwrap_or(&all[name]).trim_matches('"');
        let name = name.parse().expect("the name of an image");
        ImagePin::new(name, image.parse().expect("an image"))
    });
    Inventory::new(vec![network], hosts.collect(), images.collect())
}

#[cfg(test)]
mod tests {
    use lurus_spec::plan::Platform as _;
    use lurus_spec::targets::local::Local;

    use super::course::{shows, steps};
    use super::*;

    #[test]
    fn every_stage_passes_every_check_and_has_its_procedures() {
        for stage in STAGES {
            let cluster = (stage.cluster)();
            let compiled = lurus_spec::compile(&cluster);
            let compiled = compiled.unwrap_or_else(|report| panic!("{}: {report:?}", stage.title));
            assert_eq!(compiled.name.as_str(), "e2e-life");
            let plan = &compiled.plans[Local.name()];
            for step in stage.steps {
                let found = match step {
                    OperatorAction::Follow {
                        component,
                        procedure,
                    } => steps(plan, component, procedure, |_| true),
                    OperatorAction::Upgrade {
                        component,
                        procedure,
                    }
                    | OperatorAction::Return {
                        component,
                        procedure,
                    } => steps(plan, component, procedure, shows),
                    OperatorAction::Apply
                    | OperatorAction::Rotate(_)
                    | OperatorAction::Run { .. }
                    | OperatorAction::Named(_) => continue,
                };
                found.unwrap();
            }
        }
    }
}
