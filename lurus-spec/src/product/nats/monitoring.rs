//! Metrics, alerts and the dashboard of NATS. An exporter runs beside each server, because servers have no Prometheus metrics.

use crate::component::monitoring::{
    Alert, Dashboard, METRICS_PORT_NAME, Metrics, Panel, RuleGroup, Severity, Unit,
};
use crate::literal::{Duration, Name};
use crate::model::Meta;
use crate::product::nats::Nats;

pub(super) fn metrics(meta: &Meta) -> Metrics {
    let name = &meta.name.value;
    Metrics {
        sidecar_of: Some(name.clone()),
        ..Metrics::new(
            name,
            &meta.derive("exporter"),
            METRICS_PORT_NAME,
            "prometheus-nats-exporter 0.20.1",
            include_str!("metrics.tsv"),
        )
    }
}

const SERVER_LABELS: &[(&str, &str)] = &[("job", "$name"), ("instance", "a")];

/// The alerts of a cluster with this number of servers.
pub(super) fn rules(name: &Name, servers: usize) -> RuleGroup {
    let others = servers.saturating_sub(1);
    let remotes = format!("min by (job, instance) (gnatsd_varz_remotes{{$job}}) < {others}");
    let (fewer, all) = (
        format!("{}x60", others.saturating_sub(1)),
        format!("{others}x60"),
    );
    let server = |metric| format!("{metric}{{$job,instance=\"a\",server_id=\"s\"}}");
    let healthz = server("gnatsd_healthz_status");
    let slow = server("gnatsd_varz_slow_consumers");
    let remotes_series = server("gnatsd_varz_remotes");
    let used = server("gnatsd_varz_jetstream_stats_storage");
    let capacity = server("gnatsd_varz_jetstream_config_max_storage");
    let up = "up{$job,instance=\"a\",host=\"h\"}";
    let disabled = "jetstream_server_jetstream_disabled{$job,instance=\"a\",cluster=\"c\"}";
    let pending = "jetstream_consumer_num_pending{$job,instance=\"a\",stream_name=\"S\",consumer_name=\"c\",is_consumer_leader=\"true\"}";
    let with_id = [SERVER_LABELS, &[("server_id", "s")]].concat();
    let group = RuleGroup::of(name).procedures(&[("NatsJetStreamDisabled", "disabled"), ("NatsExporterDown", "exporter-down"), ("NatsSlowConsumers", "slow-consumers"), ("NatsConsumerBacklog", "slow-consumers"), ("NatsJetStreamStorageFull", "storage-full"), ("NatsServerDown", "server-fails"), ("NatsUnhealthy", "server-fails"), ("NatsJetStreamNoMetaLeader", "majority-fails"), ("NatsRoutesMissing", "server-fails")])
        .record(
            "job:gnatsd_varz_in_msgs:rate5m",
            "sum by (job) (rate(gnatsd_varz_in_msgs{$job}[5m]))",
        )
        .record(
            "job:gnatsd_varz_connections:sum",
            "sum by (job) (gnatsd_varz_connections{$job})",
        )
        .alert(Alert::down(
            "NatsExporterDown",
            Severity::Warning,
            "NATS {{ $labels.instance }} is not monitored",
            "The exporter{{ with $labels.host }} on {{ . }}{{ end }} is down, so a failure of this server would go unnoticed. Check its log.",
        ))
        .alert(
            // The exporter repeats the last values of a server that is down. Only the health metric disappears.
            Alert::new(
                "NatsServerDown",
                Severity::Critical,
                Duration::minutes(2),
                "up{$job} == 1 unless on (job, instance) gnatsd_healthz_status{$job}",
            )
            .says(
                "NATS {{ $labels.instance }} is down",
                "Clients have moved to the other servers, if there are any. Streams work while a majority of their replicas is online. Check its \
                 log{{ with $labels.host }} on {{ . }}{{ end }}.",
            )
            .fires(&[(up, "1x60")], &[SERVER_LABELS, &[("host", "h")]].concat())
            .silent(&[(up, "1x60"), (&healthz, "0x60")]),
        )
        .alert(
            Alert::new(
                "NatsUnhealthy",
                Severity::Critical,
                Duration::minutes(1),
                "max by (job, instance) (gnatsd_healthz_status{$job}) == 1",
            )
            .says(
                "NATS {{ $labels.instance }} is unhealthy",
                "`/healthz` on its monitoring port shows why. Usually JetStream has no leader yet, or a stream is not current. Do not \
                 restart other servers until it is healthy.",
            )
            .fires(&[(&healthz, "1x60")], SERVER_LABELS)
            .silent(&[(&healthz, "0x60")]),
        )
        .alert(
            Alert::new(
                "NatsSlowConsumers",
                Severity::Warning,
                Duration::minutes(1),
                // The total also counts routes to a dead server. Older servers report nothing else.
                "increase(gnatsd_varz_slow_consumers{$job}[5m]) > 0 unless increase(gnatsd_varz_slow_consumer_stats_clients{$job}[5m]) == 0",
            )
            .says(
                "NATS {{ $labels.instance }} is disconnecting slow consumers",
                "These clients lose any messages that are not stored in a stream. The server's log names the clients.",
            )
            .fires(&[(&slow, "0+1x60")], &with_id)
            .silent(&[(&slow, "0+1x60"), (&server("gnatsd_varz_slow_consumer_stats_clients"), "4x60")]),
        )
        .alert(
            Alert::new(
                "NatsJetStreamDisabled",
                Severity::Critical,
                Duration::minutes(1),
                "max by (job, instance) (jetstream_server_jetstream_disabled{$job}) == 1",
            )
            .says(
                "NATS {{ $labels.instance }} has disabled JetStream",
                "Its store is corrupt or its disk is full; check its log.",
            )
            .fires(&[(disabled, "1x60")], SERVER_LABELS)
            .silent(&[(disabled, "0x60")]),
        )
        .alert(
            Alert::new(
                "NatsJetStreamStorageFull",
                Severity::Warning,
                Duration::minutes(5),
                "gnatsd_varz_jetstream_stats_storage{$job} / (gnatsd_varz_jetstream_config_max_storage{$job} > 0) > 0.85",
            )
            .says(
                "NATS {{ $labels.instance }} uses more than 85% of its JetStream storage",
                "When it is full, publishing fails. Raise `.max_file_store(…)`. Lowering `.max_bytes(…)` of a stream deletes messages.",
            )
            .fires(&[(&used, "90x60"), (&capacity, "100x60")], &with_id)
            .silent(&[(&used, "10x60"), (&capacity, "100x60")]),
        )
        .alert(
            Alert::new(
                "NatsConsumerBacklog",
                Severity::Warning,
                Duration::minutes(10),
                "max by (job, stream_name, consumer_name) (jetstream_consumer_num_pending{$job,is_consumer_leader=\"true\"}) > 10000",
            )
            .says(
                "consumer {{ $labels.consumer_name }} of stream {{ $labels.stream_name }} has a large backlog",
                "It reads more slowly than messages are published, or not at all. Check that its application is running.",
            )
            .fires(
                &[(pending, "20000x60")],
                &[("job", "$name"), ("stream_name", "S"), ("consumer_name", "c")],
            )
            .silent(&[(pending, "5x60")]),
        );
    if others == 0 {
        return group;
    }
    let group = group
        .alert(
            Alert::new(
                "NatsJetStreamNoMetaLeader",
                Severity::Critical,
                Duration::minutes(2),
                "count by (job, cluster) (jetstream_server_total_streams{$job}) unless on (job, cluster) \
                 count by (job, cluster) (jetstream_server_total_streams{$job,is_meta_leader=\"true\"})",
            )
            .says(
                "NATS cluster {{ $labels.cluster }} has no JetStream meta leader",
                "Streams cannot be created or moved, and a stream that loses its leader gets no new one. A majority of the servers is \
                 down, or the servers cannot reach each other.",
            )
            .fires(
                &[("jetstream_server_total_streams{$job,instance=\"a\",cluster=\"c\",is_meta_leader=\"false\"}", "3x60")],
                &[("job", "$name"), ("cluster", "c")],
            )
            .silent(&[("jetstream_server_total_streams{$job,instance=\"a\",cluster=\"c\",is_meta_leader=\"true\"}", "3x60")]),
        );
    group.alert(
        Alert::new("NatsRoutesMissing", Severity::Critical, Duration::minutes(2), remotes)
            .says(
                "NATS {{ $labels.instance }} is not connected to all other servers",
                "A server is down, or there is a network partition. Streams work while a majority is connected. Check which server is missing from the routes of the others.",
            )
            .fires(&[(&remotes_series, &fewer)], SERVER_LABELS)
            .silent(&[(&remotes_series, &all)]),
    )
}

/// Adds the alerts for streams near their limits. A log that deletes only what has been read is meant to be full.
pub(super) fn with_limit_alerts(group: RuleGroup, nats: &Nats) -> RuleGroup {
    // The exporter does not say which streams reject messages.
    let assets = nats.streams.iter().map(|stream| stream.value.asset());
    let described = assets.filter(|asset| asset.refuses_when_full);
    let mut refusing = vec!["KV_.+".to_owned(), "OBJ_.+".to_owned()];
    refusing.extend(described.map(|asset| asset.stream));
    let refusing = refusing.join("|");
    let highest = |query: &str| format!("max by (job, stream_name) ({query})");
    let fullness = |matches: &str| {
        let [bytes, messages] = ["bytes", "messages"].map(|unit| {
            format!(
                "jetstream_stream_total_{unit}{{$job,stream_name{matches}\"{refusing}\"}} \
                 / (jetstream_stream_limit_{unit}{{$job}} > 0) > 0.8"
            )
        });
        highest(&format!("{bytes} or {messages}"))
    };
    let unread =
        highest("jetstream_consumer_num_pending{$job} + jetstream_consumer_num_ack_pending{$job}");
    let stored = highest("jetstream_stream_total_messages{$job}");
    let at_risk = format!("{} and {unread} / {stored} > 0.8", fullness("!~"));

    let series = |metric: &str, stream: &str| {
        format!("jetstream_{metric}{{$job,instance=\"a\",stream_name=\"{stream}\"}}")
    };
    let [used, limit] =
        ["stream_total_bytes", "stream_limit_bytes"].map(|metric| series(metric, "KV_a"));
    let almost_full = Alert::new(
        "NatsStreamAlmostFull",
        Severity::Warning,
        Duration::minutes(1),
        fullness("=~"),
    )
    .says(
        "stream {{ $labels.stream_name }} is more than 80% full",
        "When it is full, it rejects writes. Check that its consumers are running, \
             or raise its `.max_bytes(…)`, on a stream together with `.discard(Discard::New)`.",
    )
    .fires(
        &[(&used, "90x60"), (&limit, "100x60")],
        &[("job", "$name"), ("stream_name", "KV_a")],
    )
    .silent(&[(&used, "50x60"), (&limit, "100x60")]);

    // No described stream can have this name.
    let log = "app:log";
    let [used, limit, messages, pending, delivered] = [
        "stream_total_bytes",
        "stream_limit_bytes",
        "stream_total_messages",
        "consumer_num_pending",
        "consumer_num_ack_pending",
    ]
    .map(|metric| series(metric, log));
    let with_pending = |values| {
        [
            (used.as_str(), "90x60"),
            (limit.as_str(), "100x60"),
            (messages.as_str(), "10x60"),
            (delivered.as_str(), "1x60"),
            (pending.as_str(), values),
        ]
    };
    let at_risk = Alert::new(
        "NatsUnreadMessagesAtRisk",
        Severity::Warning,
        Duration::minutes(1),
        at_risk,
    )
    .says(
        "stream {{ $labels.stream_name }} is almost full of unread messages",
        "When it is full, it deletes its oldest messages or rejects new ones. \
             Check that its consumers are running, or raise its limit.",
    )
    .fires(
        &with_pending("8x60"),
        &[("job", "$name"), ("stream_name", log)],
    )
    .silent(&with_pending("1x60"));
    group
        .procedures(&[
            ("NatsStreamAlmostFull", "stream-full"),
            ("NatsUnreadMessagesAtRisk", "stream-full"),
        ])
        .alert(almost_full)
        .alert(at_risk)
}

pub(super) fn dashboard(name: &Name) -> Dashboard {
    let lines = |title, unit, query| Panel::lines(title, unit, &[(query, "{{instance}}")]);
    Dashboard::new(name.as_str()).over(
        name,
        [
            Panel::last(
                "Healthy servers",
                Unit::UpDown,
                &[("1 - max by (instance) (gnatsd_healthz_status{$job})", "{{instance}}")],
            ),
            Panel::last(
                "Connected peers",
                Unit::Number,
                &[("gnatsd_varz_remotes{$job}", "{{instance}}")],
            ),
            lines(
                "Messages received",
                Unit::PerSecond,
                "rate(gnatsd_varz_in_msgs{$job}[5m])",
            ),
            lines(
                "Messages sent",
                Unit::PerSecond,
                "rate(gnatsd_varz_out_msgs{$job}[5m])",
            ),
            lines("Clients", Unit::Number, "gnatsd_varz_connections{$job}"),
            lines(
                "JetStream storage used",
                Unit::Ratio,
                "gnatsd_varz_jetstream_stats_storage{$job} / (gnatsd_varz_jetstream_config_max_storage{$job} > 0)",
            ),
            Panel::lines(
                "Pending messages by consumer",
                Unit::Number,
                &[(
                    "max by (stream_name, consumer_name) (jetstream_consumer_num_pending{$job,is_consumer_leader=\"true\"})",
                    "{{stream_name}} {{consumer_name}}",
                )],
            ),
        ],
    )
}
