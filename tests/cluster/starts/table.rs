//! The cases, and the tests that keep their table complete.

use lurus_spec::prelude::*;

use super::clusters;

/// The end-to-end test deletes only projects with this prefix.
pub(super) const PREFIX: &str = "lurus-e2e";

#[derive(Clone)]
pub(super) struct Case {
    pub(super) name: String,
    describe: fn() -> Cluster,
    requires_tls: bool,
    pub(super) smoke_checks: &'static [SmokeCheck],
    pub(super) variation: Variation,
}

/// A script that runs in a member as soon as `up --wait` returns, and gets one try. The clients of `clients.json` follow.
pub(super) struct SmokeCheck {
    pub(super) claim: &'static str,
    pub(super) member: &'static str,
    pub(super) script: &'static str,
    pub(super) expected_output: &'static str,
}

/// What sets a case apart from a plain start.
#[derive(Clone, Copy)]
pub(super) enum Variation {
    None,
    /// The first backups and restore tests are run, as the runbook says.
    Backups,
    /// Only this stack is started, from its own compose file.
    OnlyStack(&'static str),
    /// The server of `provider.yml` runs beside the cluster.
    Provider,
    /// The primary moves to where this description has it.
    Switchover(fn() -> Cluster),
    /// The edge leads to a WebSocket server at this host name and path.
    WebSocket(&'static str),
}

const SQL: SmokeCheck = SmokeCheck {
    claim: "an application writes and reads with its connection strings",
    member: "client-1",
    script: "psql \"$PG_DSN\" -qc 'CREATE TABLE first_use AS SELECT 42 AS id'; \
             psql \"$PG_REPLICA_DSN\" -Atc 'TABLE first_use'",
    expected_output: "42",
};

const DISTRIBUTED: SmokeCheck = SmokeCheck {
    claim: "a table is distributed, and read from the worker",
    member: "client-1",
    script: "psql \"$PG_DSN\" -qc \"SELECT create_distributed_table('first_use', 'id')\"; \
             psql \"$PG_DSN\" -Atc 'TABLE first_use'",
    expected_output: "42",
};

const ALERT: SmokeCheck = SmokeCheck {
    claim: "Alertmanager takes an alert, and lists it",
    member: "alertmanager-1",
    script: "url='--alertmanager.url=http://alertmanager-1:9093 --http.config.file=/tmp/amtool.yml'; \
             amtool $url alert add alertname=FirstUse; \
             amtool $url --output=json alert query | grep -o FirstUse",
    expected_output: "FirstUse",
};

const PANEL: SmokeCheck = SmokeCheck {
    claim: "Grafana queries Prometheus for its administrator",
    member: "grafana-1",
    script: "wget -q -O - \"http://admin:$GF_SECURITY_ADMIN_PASSWORD@grafana-1:3000\
             /api/datasources/proxy/uid/prometheus/api/v1/query?query=1\" | grep -o scalar",
    expected_output: "scalar",
};

const REPLICAS: SmokeCheck = SmokeCheck {
    claim: "the pool leads to a primary with both replicas",
    member: "pg-1",
    script: "PGPASSWORD=$ROLE_APP_PASSWORD psql -h pgbouncer-1 -p 6432 -U lurus -d lurus_billing \
             -Atc 'SELECT count(*) FROM pg_stat_replication'",
    expected_output: "2",
};

const SLOTS: SmokeCheck = SmokeCheck {
    claim: "the Redis Cluster is formed",
    member: "redis-1",
    script: "redis-cli --tls --cacert /etc/cluster-tls/ca.crt -p 7501 cluster info | grep -o 'cluster_state:[a-z]*'",
    expected_output: "cluster_state:ok",
};

const STREAMS: SmokeCheck = SmokeCheck {
    claim: "the streams exist",
    member: "nats-1",
    script: "sh /etc/nats/ask.sh app '$JS.API.STREAM.NAMES' | grep -o EVENTS",
    expected_output: "EVENTS",
};

const LEADER: SmokeCheck = SmokeCheck {
    claim: "Consul has a leader",
    member: "consul-1",
    script: "consul operator raft list-peers | grep -ow leader",
    expected_output: "leader",
};

/// Every built-in product at the smallest size that `check` allows. Each row runs in plaintext, and as `NAME-tls` with TLS required.
fn smallest_cases() -> Vec<Case> {
    let websocket = Variation::WebSocket("www.example.com/live/");
    vec![
        case("stores", clusters::stores)
            .with_smoke_check(&[SQL])
            .with(Variation::Backups),
        case("streaming", clusters::streaming).with_smoke_check(&[SQL]),
        case("citus", || clusters::citus(1, 1, 0)).with_smoke_check(&[SQL, DISTRIBUTED]),
        case("managed", clusters::managed)
            .with_smoke_check(&[SQL])
            .with(Variation::Provider),
        case("redis-cluster", || clusters::redis_cluster(3, 3, 1)),
        case("consul", clusters::consul).with_smoke_check(&[LEADER]),
        case("clickhouse", clusters::clickhouse),
        case("edge", clusters::edge)
            .with_smoke_check(&[ALERT, PANEL])
            .with(websocket),
    ]
}

/// Larger clusters, with the encryption that they describe.
fn larger_cases() -> Vec<Case> {
    let example = || lurus_example::clusters().remove(0);
    let stack = |name| case(&format!("stack-{name}"), example).with(Variation::OnlyStack(name));
    let switchover = Variation::Switchover(clusters::after_switchover);
    vec![
        case("switchover", clusters::before_switchover).with(switchover),
        stack("pg-ha").with_smoke_check(&[REPLICAS]),
        stack("redis-cluster").with_smoke_check(&[SLOTS]),
        stack("nats-cluster").with_smoke_check(&[STREAMS]),
        stack("consul").with_smoke_check(&[LEADER]),
        case("template", || shop::clusters().remove(0)).with(Variation::Backups),
        case("example", example).with(Variation::Backups),
    ]
}

pub(super) fn cases() -> Vec<Case> {
    let both = smallest_cases().into_iter().flat_map(|plaintext| {
        let encrypted = Case {
            name: format!("{}-tls", plaintext.name),
            requires_tls: true,
            ..plaintext.clone()
        };
        [plaintext, encrypted]
    });
    both.chain(larger_cases()).collect()
}

fn case(name: &str, describe: fn() -> Cluster) -> Case {
    Case {
        name: name.to_owned(),
        describe,
        requires_tls: false,
        smoke_checks: &[],
        variation: Variation::None,
    }
}

impl Case {
    fn with_smoke_check(self, smoke_checks: &'static [SmokeCheck]) -> Self {
        Self {
            smoke_checks,
            ..self
        }
    }

    fn with(self, variation: Variation) -> Self {
        Self { variation, ..self }
    }

    pub(super) fn cluster(&self) -> Cluster {
        let cluster = (self.describe)().prefix(PREFIX);
        match self.requires_tls {
            true => cluster.encryption(Encryption::Required),
            false => cluster,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use lurus_spec::check::check;
    use lurus_spec::product::BUILT_IN;

    use super::*;

    #[test]
    fn every_built_in_product_has_a_row() {
        let components = smallest_cases()
            .into_iter()
            .flat_map(|case| case.cluster().components);
        let kinds: BTreeSet<&str> = components.map(|component| component.kind()).collect();
        for product in BUILT_IN {
            let kind = product.manual.kind;
            assert!(kinds.contains(kind), "add {kind} to a row of `smallest`");
        }
    }

    #[test]
    fn every_case_compiles() {
        let mut refused = Vec::new();
        for case in cases() {
            let mut clusters = vec![case.cluster()];
            if let Variation::OnlyStack(_) = case.variation {
                // The case `example` compiles it.
                continue;
            }
            if let Variation::Switchover(after) = case.variation {
                clusters.push(after());
            }
            for cluster in clusters {
                if let Err(report) = lurus_spec::compile(&cluster) {
                    refused.push(format!("{}: {report:?}", case.name));
                }
            }
        }
        assert!(refused.is_empty(), "{}", refused.join("\n"));
    }

    #[test]
    fn check_allows_no_smaller_size() {
        for case in smallest_cases() {
            let cluster = case.cluster();
            let checked = check(&cluster).unwrap();
            for (name, declaration) in &checked.declarations {
                let sizes = declaration.groups.iter().map(|group| group.members.len());
                let min = match (case.name.as_str(), name.as_str()) {
                    ("redis-cluster", "redis") => 6,
                    _ => 1,
                };
                assert!(
                    sizes.max() <= Some(min),
                    "{name} of {} can shrink",
                    case.name
                );
            }
        }
        for (what, cluster, code) in [
            ("two hosts", clusters::redis_cluster(2, 3, 1), "L0208"),
            ("two shards", clusters::redis_cluster(3, 2, 1), "L0208"),
            ("no replica", clusters::redis_cluster(3, 3, 0), "L0208"),
            ("no worker", clusters::citus(1, 0, 0), "L0212"),
        ] {
            let Err(report) = check(&cluster.disposable()).map(drop) else {
                panic!("`check` allows {what}: make its row smaller");
            };
            assert!(format!("{report:?}").contains(code), "{what}: {report:?}");
        }
    }
}
