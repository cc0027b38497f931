//! The table of programs. After reading the release notes of a program, update its `good` tag and add the relevant
//! fixes as [`KnownBug`]s.

use super::{KnownBug, Program, ReleaseLine, VersionRequirement};

/// A fault that all releases before the first of these have.
const fn known_bug(
    effect: &'static str,
    fixed_in: &'static [&'static str],
    source: &'static str,
) -> KnownBug {
    KnownBug {
        effect,
        since: None,
        fixed_in,
        causes_warning: true,
        source,
    }
}

/// A fault that only `cargo xtask pins` shows.
const fn without_warning(bug: KnownBug) -> KnownBug {
    KnownBug {
        causes_warning: false,
        ..bug
    }
}

const fn line(line: &'static str, end_of_life: &'static str) -> ReleaseLine {
    ReleaseLine { line, end_of_life }
}

const PATRONI_SUPPORT: &str = "Patroni publishes no dates";

const PATRONI: &[KnownBug] = &[
    without_warning(known_bug(
        "may hang when it is told to stop, until it is killed",
        &["4.1.6"],
        "Patroni release notes of 4.1.6, deadlocks in the SIGTERM handler",
    )),
    known_bug(
        "may stop all writes when etcd members fail one by one, although every PostgreSQL member is up",
        &["4.0.7"],
        "Patroni release notes of 4.0.7, #3404; seen with 3.2.0 in 2 of 3 losses",
    ),
    known_bug(
        "drops the replication slot of a stopped replica after half a minute, so that the replica may never catch up",
        &["4.0.0"],
        "Patroni release notes of 4.0.0, member_slots_ttl; seen with 3.2.0",
    ),
    known_bug(
        "keeps an invalidated replication slot, so that the next longer outage breaks the same replica again",
        &["4.1.4"],
        "Patroni release notes of 4.1.4, #3659",
    ),
    known_bug(
        "reports a replica as ready although it is not replicating, so a rolling restart of pods continues with the next one",
        &["4.1.0"],
        "Patroni release notes of 4.1.0, readiness of replicas",
    ),
    known_bug(
        "may export a metric that makes Prometheus reject the whole scrape, which looks as if the member were down",
        &["4.0.2"],
        "Patroni release notes of 4.0.2, #3165",
    ),
];

/// All known programs. If two match an image, the first one counts.
pub(crate) const PROGRAMS: &[Program] = &[
    Program {
        name: "Citus",
        // The repository of the project; what is built on it is called as the release of Patroni in it.
        repositories: &["citusdata/citus"],
        recommended: "",
        support_source: "",
        lines: &[],
        requirements: &[],
        known_bugs: &[known_bug(
            "contains a PostgreSQL that lets any user who can create a table execute code on the server (CVE-2026-6460)",
            &[],
            "citusdata/docker: the images up to 14.1.0 are built on PostgreSQL 16.10, 17.6 and 18.4, or older",
        )],
    },
    Program {
        name: "etcd",
        repositories: &["etcd"],
        recommended: "v3.5.37",
        support_source: "endoflife.date/etcd",
        lines: &[line("3.5", "2027-07"), line("3.4", "2025-05-15")],
        requirements: &[],
        known_bugs: &[
            without_warning(known_bug(
                "may lose writes if the power fails just after a defragmentation",
                &["3.5.37", "3.6.18"],
                "etcd CHANGELOG-3.5 and 3.6, pull requests 23096 and 23097",
            )),
            known_bug(
                "may corrupt its data when it is defragmented while it applies a snapshot",
                &["3.5.23", "3.6.5"],
                "etcd CHANGELOG-3.5 and 3.6, pull requests 20653 and 20650",
            ),
            known_bug(
                "may serve stale reads after its process was paused, so that Patroni sees a former primary",
                &["3.5.28", "3.6.9"],
                "etcd CHANGELOG-3.5 and 3.6, pull requests 21421 and 21417",
            ),
            known_bug(
                "may serve stale reads while its leader changes, so that Patroni sees a former primary",
                &["3.5.28", "3.6.9"],
                "etcd CHANGELOG-3.5 and 3.6, pull requests 21387 and 21378",
            ),
            known_bug(
                "may go back to an older revision after a crash, so that PostgreSQL members see an old primary",
                &["3.5.14"],
                "etcd CHANGELOG-3.5, v3.5.14",
            ),
            known_bug(
                "may revoke the leader lock of a healthy primary when a former etcd leader resumes",
                &["3.5.13"],
                "etcd CHANGELOG-3.5, v3.5.13; seen: the primary took its lock again after 23 s",
            ),
            known_bug(
                "may drop watch events after a compaction, which runs every hour",
                &["3.5.13"],
                "etcd CHANGELOG-3.5, v3.5.13",
            ),
        ],
    },
    Program {
        name: "Patroni",
        repositories: &["patroni", "lurus-patroni"],
        recommended: "4.1.6-pg16",
        support_source: PATRONI_SUPPORT,
        lines: &[],
        requirements: &[],
        known_bugs: PATRONI,
    },
    Program {
        name: "Patroni with Citus",
        repositories: &["citus"],
        recommended: "4.1.6-citus12.1",
        support_source: PATRONI_SUPPORT,
        lines: &[],
        requirements: &[],
        known_bugs: PATRONI,
    },
    Program {
        name: "PostgreSQL",
        repositories: &["postgres"],
        recommended: "16.16-bookworm",
        support_source: "postgresql.org/support/versioning",
        lines: &[
            line("18", "2030-11-14"),
            line("17", "2029-11-08"),
            line("16", "2028-11-09"),
            line("15", "2027-11-11"),
            line("14", "2026-11-12"),
        ],
        requirements: &[],
        known_bugs: &[
            known_bug(
                "lets any user who can create a table execute code on the server (CVE-2026-6460, and 51 more vulnerabilities)",
                &["15.20", "16.16", "17.12", "18.7"],
                "PostgreSQL, release of 2026-11-12",
            ),
            known_bug(
                "can be made to crash by anyone who reaches its port, without a password (CVE-2026-6479)",
                &["15.18", "16.14", "17.10", "18.4"],
                "PostgreSQL, release of 2026-05-14",
            ),
            known_bug(
                "has a buffer overflow for some inputs that an application passes on (CVE-2026-6473)",
                &["15.18", "16.14", "17.10", "18.4"],
                "PostgreSQL, release of 2026-05-14",
            ),
        ],
    },
    Program {
        name: "HAProxy",
        repositories: &["haproxy"],
        recommended: "3.2.31-alpine",
        support_source: "haproxy.org",
        lines: &[
            line("3.2", "2030-04"),
            line("3.0", "2029-04"),
            line("2.8", "2028-04"),
            line("2.6", "2027-04"),
            line("2.4", "2026-04"),
        ],
        requirements: &[],
        known_bugs: &[known_bug(
            "may queue database connections although one is free, or exceed its connection limit",
            &["2.8.14"],
            "HAProxy, changelog of 2.8.13 and 2.8.14: queues of servers",
        )],
    },
    Program {
        name: "PgBouncer",
        repositories: &["pgbouncer"],
        recommended: "v1.26.1-p0",
        support_source: "only the newest release of PgBouncer gets fixes",
        lines: &[],
        requirements: &[VersionRequirement {
            kind: "pgbouncer",
            needle: "max_prepared_statements",
            since: "1.21",
            effect_if_older: "the statements that most drivers prepare fail on any other connection",
            source: "PgBouncer, changelog of 1.21.0; seen: an unknown key is logged and left out",
        }],
        known_bugs: &[
            // A warning would advise an image that is not known to be published.
            without_warning(known_bug(
                "lets a client of a transaction pool run SQL as another user (CVE-2026-145683); session mode is not affected",
                &["1.26.2"],
                "PgBouncer, changelog of 1.26.2",
            )),
            known_bug(
                "lets anyone who knows one password of its own file log in as any other user (CVE-2026-107350)",
                &["1.26.1"],
                "PgBouncer, changelog of 1.26.1",
            ),
            known_bug(
                "can be made to crash by anyone who reaches its port, without a password (CVE-2026-19888)",
                &["1.26.0"],
                "PgBouncer, changelog of 1.26.0",
            ),
            known_bug(
                "can be made to crash by a malformed login (CVE-2026-6664)",
                &["1.25.2"],
                "PgBouncer, changelog of 1.25.2",
            ),
            known_bug(
                "leaks a server connection after each `COPY … FROM STDIN`, until none is left",
                &["1.22.1"],
                "PgBouncer, changelog of 1.22.1, #1025; seen with 1.21.0",
            ),
            known_bug(
                "loses prepared statements after `DEALLOCATE ALL` or `DISCARD ALL`, with which drivers clean a connection",
                &["1.22.0"],
                "PgBouncer, changelog of 1.22.0, #972; seen with 1.21.0",
            ),
        ],
    },
    Program {
        name: "Redis",
        repositories: &["redis"],
        recommended: "7.2.17-alpine",
        support_source: "endoflife.date/redis",
        lines: &[line("7.2", "2029-12")],
        requirements: &[],
        known_bugs: &[
            known_bug(
                "lets anyone with its password execute code on its host (CVE-2025-49844)",
                &["7.2.11", "7.4.6", "8.0.4", "8.2.2"],
                "Redis 7.2 release notes, 7.2.11",
            ),
            known_bug(
                "can be made to use up its memory by anyone who reaches its port, without a password (CVE-2025-21605)",
                &["7.2.8", "7.4.3"],
                "Redis 7.2 release notes, 7.2.8",
            ),
            without_warning(known_bug(
                "can be made to crash by a message to its cluster bus port (CVE-2026-92925)",
                &["8.10.0"],
                "security-tracker.debian.org/tracker/CVE-2026-92925: no release of 7.2 fixes it, and only hosts of the cluster reach that port",
            )),
        ],
    },
    Program {
        name: "NATS",
        repositories: &["nats"],
        recommended: "2.15.4-alpine",
        support_source: "docs.nats.io/release-notes: the newest minor version and the one before it",
        lines: &[
            line("2.12", "2026-09-19"),
            line("2.11", "2026-04-30"),
            line("2.10", "2025-09-22"),
        ],
        requirements: &[],
        known_bugs: &[
            known_bug(
                "may delete its own streams when it starts or stops",
                &["2.10.19"],
                "nats-server, commits e8b0ee7af and 913e43f22, in 2.10.19",
            ),
            // Seen in 2.10.20 to 2.10.22. The first affected release is unknown, so no older release is proposed.
            known_bug(
                "may lose whole streams when servers are killed",
                &["2.10.23"],
                "nats-server issue 6888 (Jepsen), fixed in 2.10.23",
            ),
            KnownBug {
                since: Some("2.15.0"),
                ..known_bug(
                    "may drop consumers when it recovers, and damage a stream's file when it truncates that",
                    &["2.15.4"],
                    "nats-server, commits cd11d23cc, 84374bdaa and 553dab17d, in 2.15.4",
                )
            },
        ],
    },
    Program {
        name: "Nginx",
        repositories: &["nginx", "nginx-unprivileged"],
        recommended: "1.30.9-alpine",
        support_source: "nginx.org: a stable branch ends when the next one begins, in April",
        lines: &[
            line("1.30", "2027-04"),
            line("1.28", "2026-04"),
            line("1.26", "2025-04-23"),
        ],
        requirements: &[],
        known_bugs: &[
            KnownBug {
                since: Some("1.9.5"),
                ..known_bug(
                    "lets anyone on the internet crash it over HTTP/2, and perhaps execute code (CVE-2026-123007)",
                    &["1.30.7", "1.31.9"],
                    "nginx.org/en/security_advisories.html",
                )
            },
            known_bug(
                "can be made to crash or to hang by HTTP/2 and TLS 1.3 (CVE-2026-123633, CVE-2026-118899)",
                &["1.30.7", "1.31.9"],
                "nginx.org/en/security_advisories.html",
            ),
            known_bug(
                "can be made to crash by a request whose body it does not want (CVE-2026-137663, CVE-2026-141128)",
                &["1.30.9", "1.31.11"],
                "nginx.org/en/security_advisories.html",
            ),
        ],
    },
    Program {
        name: "Caddy",
        repositories: &["caddy"],
        recommended: "2.11.9-alpine",
        support_source: "only the newest release of Caddy gets fixes",
        lines: &[],
        requirements: &[],
        known_bugs: &[],
    },
    Program {
        name: "Alertmanager",
        repositories: &["alertmanager"],
        recommended: "v0.35.1",
        support_source: "only the newest release of Alertmanager gets fixes",
        lines: &[],
        requirements: &[],
        known_bugs: &[
            known_bug(
                "crashes when a webhook with a token answers with an error, as it does in a storm of alerts",
                &["0.28.0"],
                "prometheus/alertmanager #3800",
            ),
            known_bug(
                "treats an email as sent although the server rejected it",
                &["0.28.0"],
                "prometheus/alertmanager #4006",
            ),
            known_bug(
                "may drop an alert that still fires, or stop sending notifications",
                &["0.28.0"],
                "prometheus/alertmanager #3826, #3715",
            ),
        ],
    },
    Program {
        name: "Prometheus",
        repositories: &["prometheus"],
        recommended: "v3.13.5",
        support_source: "prometheus.io/docs/introduction/release-cycle",
        lines: &[
            line("3.13", "2027-07-31"),
            line("3.5", "2026-07-31"),
            line("2.53", "2025-07-31"),
            line("2", "2025-07-31"),
        ],
        requirements: &[],
        known_bugs: &[
            known_bug(
                "can be made to use up its memory by a query of another server (CVE-2026-42154)",
                &["3.5.3", "3.11.3"],
                "prometheus/prometheus GHSA-8rm2-7qqf-34qm",
            ),
            known_bug(
                "runs scripts in the browser of anyone who views a crafted metric (CVE-2026-40179, CVE-2026-44903)",
                &["3.5.3", "3.11.3"],
                "prometheus/prometheus GHSA-vffh-x6r8-xx99, GHSA-fw8g-cg8f-9j28",
            ),
        ],
    },
    Program {
        name: "Grafana",
        repositories: &["grafana", "grafana-oss", "grafana-enterprise"],
        recommended: "12.4.15",
        support_source: "grafana.com/docs/grafana/latest/upgrade-guide/when-to-upgrade",
        lines: &[
            line("13.2", "2027-05-18"),
            line("13.1", "2027-03-20"),
            line("13.0", "2027-01-09"),
            line("12.4", "2027-05-24"),
            line("12.3", "2026-08-19"),
            line("11.6", "2026-06-25"),
            line("10.4", "2025-06-05"),
            line("10.3", "2024-10-23"),
            line("10.2", "2024-07-24"),
        ],
        requirements: &[],
        known_bugs: &[known_bug(
            "runs foreign scripts in the browser of anyone who follows a crafted link (CVE-2025-4123)",
            &[
                "10.4.19", "11.2.10", "11.3.7", "11.4.5", "11.5.5", "11.6.2", "12.0.1",
            ],
            "grafana.com/security/security-advisories/cve-2025-4123",
        )],
    },
    Program {
        name: "Consul",
        repositories: &["consul"],
        recommended: "2.1.0",
        support_source: "HashiCorp: a release and the two before it",
        lines: &[line("1.22", "2026-10-31"), line("1.17", "2024-10")],
        requirements: &[],
        known_bugs: &[
            known_bug(
                "can be made to use up its memory by anyone who reaches its port, without a token (CVE-2026-105626)",
                &["2.1.0"],
                "HCSEC-2026-48",
            ),
            known_bug(
                "can be made to stop by a request that claims to be very long (CVE-2025-11374, CVE-2025-11375)",
                &["1.22.0"],
                "Consul, changelog of 1.22.0",
            ),
        ],
    },
    Program {
        name: "ClickHouse",
        repositories: &["clickhouse-server", "clickhouse"],
        recommended: "26.8.36.3-alpine",
        support_source: "endoflife.date/clickhouse: releases for the long term have a year",
        lines: &[
            line("26.8", "2027-08"),
            line("26.3", "2027-03-26"),
            line("25.8", "2026-08-29"),
            line("25.3", "2026-03-20"),
            line("23.8", "2024-08"),
        ],
        requirements: &[],
        known_bugs: &[],
    },
    Program {
        name: "K3S",
        repositories: &["k3s"],
        recommended: "v1.36.8-k3s1",
        support_source: "kubernetes.io/releases",
        lines: &[line("1.36", "2027-06"), line("1.35", "2027-02-28")],
        requirements: &[],
        known_bugs: &[
            without_warning(known_bug(
                "has a containerd that blocks all signals inside containers on an updated Ubuntu 26.04, so that PostgreSQL does not start",
                &["1.36.8"],
                "containerd issue 14485, fixed in containerd 2.3.8",
            )),
            known_bug(
                "has a Traefik that lets requests past a guarded route to a server that another route leads to as well (CVE-2026-88009)",
                &["1.35.9"],
                "traefik/traefik GHSA-f52w-8j3h-j724, fixed in Traefik 3.7.13",
            ),
        ],
    },
    Program {
        name: "new-api",
        repositories: &["new-api"],
        recommended: "v1.0.0-rc.51",
        support_source: "only the newest release of new-api gets fixes",
        lines: &[],
        requirements: &[],
        known_bugs: &[
            known_bug(
                "lets any user turn a charge into credit (CVE-2026-71479), which was done in July 2026",
                &["1.0.0-rc.18"],
                "QuantumNous/new-api GHSA-8r8v-xf7q-rcpr",
            ),
            known_bug(
                "shows the token of its root account to any administrator (CVE-2026-64859)",
                &["1.0.0-rc.7"],
                "QuantumNous/new-api GHSA-6x2c-phff-wx57",
            ),
            known_bug(
                "can be made to use up memory and disk without a login (CVE-2026-64868)",
                &["1.0.0-rc.11"],
                "QuantumNous/new-api GHSA-v828-m3pf-vq9q",
            ),
            known_bug(
                "sends requests inside the cluster for any user who is logged in (CVE-2026-33655, CVE-2026-42339)",
                &["0.12.0"],
                "QuantumNous/new-api GHSA-6qcr-qxgr-m7fv, GHSA-v5c3-6wvc-pc2q",
            ),
            known_bug(
                "can be slowed down by a search of any user (CVE-2026-25591)",
                &["0.10.8"],
                "QuantumNous/new-api GHSA-w6x6-9fp7-fqm4",
            ),
            known_bug(
                "sends requests inside the cluster for any user who is logged in (CVE-2025-59146, CVE-2025-62155)",
                &["0.9.6"],
                "QuantumNous/new-api, security advisories of 0.9.0.5 and 0.9.6",
            ),
        ],
    },
];
