//! Metrics, alerts and the dashboard of HAProxy and of the servers behind it.

use crate::component::Site;
use crate::component::monitoring::{Alert, Dashboard, Metrics, Panel, RuleGroup, Severity, Unit};
use crate::literal::{Duration, Name};
use crate::localization::without_doubled_words;
use crate::product::haproxy::{HaProxy, STATS};
use crate::product::postgres::has_replicas;
use crate::product::postgres::monitoring::time_series_panel;

pub(super) fn metrics(name: &Name) -> Metrics {
    Metrics::new(
        name,
        name,
        STATS,
        "haproxy 3.2",
        include_str!("metrics.tsv"),
    )
}

const WRITE_PROXY_LABELS: &[(&str, &str)] = &[
    ("job", "$name"),
    ("instance", "a"),
    ("proxy", "postgres_rw"),
];

pub(super) fn rules(haproxy: &HaProxy, site: &Site<'_>) -> RuleGroup {
    let reach = match haproxy.postgres {
        Some(_) => {
            "cannot reach the database through it. Check its logs. It starts even without a database"
        }
        None => {
            "cannot reach its backends. Check its logs. It starts even without a healthy backend"
        }
    };
    let group = RuleGroup::of(&haproxy.meta.name.value).procedures(&[("HAProxyNoReplica", "no-replica"), ("HAProxyQueueing", "overloaded"), ("HAProxyConnectionLimit", "overloaded"), ("HAProxyConnectErrors", "connect-errors"), ("HAProxyDown", "instance-fails"), ("HAProxyNoPrimary", "writes-refused"), ("HAProxyTwoPrimaries", "writes-refused"), ("HAProxyBackendSaturated", "connection-limit")])
        .record(
            "job:haproxy_backend_current_sessions:sum",
            "sum by (job, proxy) (haproxy_backend_current_sessions{$job})",
        )
        .alert(Alert::down(
            "HAProxyDown",
            Severity::Critical,
            "HAProxy {{ $labels.instance }} is down",
            format!(
                "Applications on {{{{ $labels.host }}}} {reach}, so the most likely cause is an invalid configuration."
            ),
        ));
    let mut group = match &haproxy.postgres {
        Some(postgres) => with_database_alerts(group, has_replicas(site, &postgres.value)),
        None => group,
    };
    let balanced = haproxy
        .balanced
        .iter()
        .map(|set| (set.value.proxy_name(), &set.value.endpoint.component));
    let nats = haproxy
        .nats
        .iter()
        .map(|set| (set.value.proxy_name(), set.value.nats.name()));
    let backends = Vec::from_iter(balanced.chain(nats));
    let names = Vec::from_iter(backends.iter().map(|(proxy, _)| camel_case(proxy)));
    let short_names = Vec::from_iter(names.iter().map(|name| without_doubled_words(name)));
    for ((backend, name), short) in backends.into_iter().zip(&names).zip(&short_names) {
        // Two backends may differ only in a doubled word, and each alert needs a name of its own.
        let is_unique = short_names.iter().filter(|other| *other == short).count() == 1;
        group = no_members_alert(group, if is_unique { short } else { name }, backend);
    }
    with_connection_alerts(group)
}

/// The alert for an endpoint without a working member.
fn no_members_alert(
    group: RuleGroup,
    name: &str,
    (proxy, component): (String, &Name),
) -> RuleGroup {
    let series = |instance: &str| {
        format!("haproxy_backend_status{{$job,{instance}proxy=\"{proxy}\",state=\"UP\"}}")
    };
    let one = series("instance=\"a\",");
    let labels = [
        ("job", "$name"),
        ("instance", "a"),
        ("proxy", &proxy),
        ("state", "UP"),
    ];
    group.procedures(&[("HAProxyBackendDown*", "no-backend")]).alert(
        Alert::new(
            format!("HAProxyBackendDown{name}"),
            Severity::Critical,
            Duration::minutes(1),
            format!("{} == 0", series("")),
        )
        .says(
            format!("HAProxy {{{{ $labels.instance }}}} has no healthy {component} backend"),
            format!(
                "Clients go to any member that still accepts connections, or are refused. Check whether {component} runs, and whether {{{{ $labels.host }}}} can reach it."
            ),
        )
        .fires(&[(&one, "0x60")], &labels)
        .silent(&[(&one, "1x60")]),
    )
}

/// `RabbitAmqp` for `rabbit.amqp`, so that each endpoint behind one HAProxy has an alert name of its own.
fn camel_case(proxy: &str) -> String {
    let words = proxy.split(['.', '-']).map(|word| {
        let (first, others) = word.split_at(word.len().min(1));
        first.to_ascii_uppercase() + others
    });
    words.collect()
}

/// The limit of one instance is far below PostgreSQL's own, and light traffic forms no long queue.
fn saturation_alert() -> Alert {
    let series = |metric: &str| {
        format!(
            "haproxy_server_{metric}_sessions{{$job,instance=\"a\",proxy=\"postgres_rw\",server=\"x\"}}"
        )
    };
    let (open, max) = (series("current"), series("limit"));
    let expression = "max by (job, instance, proxy) (haproxy_server_current_sessions{$job} / (haproxy_server_limit_sessions{$job} > 0)) >= 1";
    Alert::new("HAProxyBackendSaturated", Severity::Warning, Duration::minutes(1), expression)
        .says(
            "HAProxy {{ $labels.instance }} is at its connection limit for {{ $labels.proxy }}",
            "New connections through it wait 10 s, and then fail. Look for lock waits, and for an application that leaks connections.",
        )
        .fires(&[(&open, "40x60"), (&max, "40x60")], WRITE_PROXY_LABELS)
        .silent(&[(&open, "39x60"), (&max, "40x60")])
}

fn with_database_alerts(group: RuleGroup, has_replicas: bool) -> RuleGroup {
    let backend = "haproxy_backend_status{$job,instance=\"a\",proxy=\"postgres_rw\",state=\"UP\"}";
    let server = |proxy: &str, server: &str| {
        format!(
            "haproxy_server_status{{$job,instance=\"a\",proxy=\"{proxy}\",server=\"{server}\",state=\"UP\"}}"
        )
    };
    let replica = server("postgres_ro", "x");
    let (first, second) = (server("postgres_rw", "x"), server("postgres_rw", "y"));
    let group = group
        .alert(saturation_alert())
        .alert(
            Alert::new(
                "HAProxyNoPrimary",
                Severity::Critical,
                Duration::minutes(1),
                "haproxy_backend_status{$job,proxy=\"postgres_rw\",state=\"UP\"} == 0",
            )
            .says(
                "HAProxy {{ $labels.instance }} finds no PostgreSQL primary",
                "Writes wait and then fail. During a failover this lasts less than a minute. If it lasts longer, check whether the members \
                 have elected a primary, and whether this host can reach their REST port.",
            )
            .fires(&[(backend, "0x60")], &[WRITE_PROXY_LABELS, &[("state", "UP")]].concat())
            .silent(&[(backend, "1x60")]),
        );
    if !has_replicas {
        return group;
    }
    group
        .alert(
            Alert::new(
                "HAProxyNoReplica",
                Severity::Warning,
                Duration::minutes(5),
                "sum by (job, instance, proxy) (haproxy_server_status{$job,proxy=\"postgres_ro\",state=\"UP\"}) < 1",
            )
            .says(
                "HAProxy {{ $labels.instance }} finds no up-to-date PostgreSQL replica",
                "Meanwhile reads go to the primary, and a failover would lose data. Check the replication lag.",
            )
            .fires(
                &[(&replica, "0x60")],
                &[("job", "$name"), ("instance", "a"), ("proxy", "postgres_ro")],
            )
            .silent(&[(&replica, "1x60")]),
        )
        .alert(
            Alert::new(
                "HAProxyTwoPrimaries",
                Severity::Critical,
                Duration::minutes(1),
                "sum by (job, instance, proxy) (haproxy_server_status{$job,proxy=\"postgres_rw\",state=\"UP\"}) > 1",
            )
            .says(
                "HAProxy {{ $labels.instance }} finds two PostgreSQL primaries (split brain) and refuses writes",
                "One of them is isolated and has not noticed. Find out which one holds the leader lock, and stop the other.",
            )
            .fires(&[(&first, "1x60"), (&second, "1x60")], WRITE_PROXY_LABELS)
            .silent(&[(&first, "1x60"), (&second, "0x60")]),
        )
}

fn with_connection_alerts(group: RuleGroup) -> RuleGroup {
    let queue = "haproxy_backend_current_queue{$job,instance=\"a\",proxy=\"postgres_rw\"}";
    let instance = [("job", "$name"), ("instance", "a")];
    let open = "haproxy_process_current_connections{$job,instance=\"a\"}";
    let max = "haproxy_process_max_connections{$job,instance=\"a\"}";
    let errors =
        "haproxy_backend_connection_errors_total{$job,instance=\"a\",proxy=\"postgres_rw\"}";
    group
        .alert(
            Alert::new(
                "HAProxyQueueing",
                Severity::Warning,
                Duration::minutes(2),
                "haproxy_backend_current_queue{$job} > 10",
            )
            .says(
                "clients of {{ $labels.proxy }} are queued at HAProxy {{ $labels.instance }}",
                "All connections that the backend allows are in use. Look for clients that hold them before raising the limit.",
            )
            .fires(&[(queue, "20x60")], WRITE_PROXY_LABELS)
            .silent(&[(queue, "2x60")]),
        )
        .alert(
            Alert::new(
                "HAProxyConnectionLimit",
                Severity::Warning,
                Duration::minutes(5),
                "haproxy_process_current_connections{$job} / haproxy_process_max_connections{$job} > 0.8",
            )
            .says(
                "HAProxy {{ $labels.instance }} is near its connection limit",
                "Beyond `.max_connections(…)` clients wait. Look for applications that leak connections.",
            )
            .fires(&[(open, "90x60"), (max, "100x60")], &instance)
            .silent(&[(open, "10x60"), (max, "100x60")]),
        )
        .alert(
            Alert::new(
                "HAProxyConnectErrors",
                Severity::Warning,
                Duration::minutes(5),
                "rate(haproxy_backend_connection_errors_total{$job}[5m]) > 1",
            )
            .says(
                "HAProxy {{ $labels.instance }} cannot connect to {{ $labels.proxy }}",
                "A member passes its health check but refuses connections. Check its log and its number of connections.",
            )
            .fires(&[(errors, "0+1200x60")], WRITE_PROXY_LABELS)
            .silent(&[(errors, "9x60")]),
        )
}

pub(super) fn dashboard(name: &Name) -> Dashboard {
    Dashboard::new(name.as_str()).over(
        name,
        [
            Panel::last("Instances", Unit::UpDown, &[("up{$job}", "{{instance}}")]),
            time_series_panel(
                "Healthy servers",
                Unit::Number,
                "sum by (instance, proxy) (haproxy_server_status{$job,state=\"UP\"})",
                "{{instance}} {{proxy}}",
            ),
            time_series_panel(
                "Sessions",
                Unit::Number,
                "haproxy_backend_current_sessions{$job}",
                "{{instance}} {{proxy}}",
            ),
            time_series_panel(
                "Queued clients",
                Unit::Number,
                "haproxy_backend_current_queue{$job}",
                "{{instance}} {{proxy}}",
            ),
            time_series_panel(
                "Sent to clients",
                Unit::BytesPerSecond,
                "sum by (instance, proxy) (rate(haproxy_backend_bytes_out_total{$job}[5m]))",
                "{{instance}} {{proxy}}",
            ),
        ],
    )
}
