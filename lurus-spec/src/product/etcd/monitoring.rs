//! Metrics, alerts and dashboard of etcd.

use crate::component::monitoring::{Alert, Dashboard, Metrics, Panel, RuleGroup, Severity, Unit};
use crate::literal::{Duration, Name};
use crate::product::etcd::METRICS;

pub(super) fn metrics(name: &Name) -> Metrics {
    Metrics::new(
        name,
        name,
        METRICS,
        "etcd 3.5.33",
        include_str!("metrics.tsv"),
    )
}

const MEMBER_LABELS: &[(&str, &str)] = &[("job", "$name"), ("instance", "a")];

/// The alerts of a cluster with this number of members.
pub(super) fn rules(name: &Name, members: usize) -> RuleGroup {
    let majority = members / 2 + 1;
    let lost = format!("sum by (job) (up{{$job}}) < {majority}");
    let at_risk = format!("sum by (job) (up{{$job}}) == {majority}");
    // Test data: just a majority of the members answers.
    let up: Vec<String> = (1..=majority)
        .map(|member| format!("up{{$job,instance=\"{member}\"}}"))
        .collect();
    let up: Vec<_> = up.iter().map(|series| (series.as_str(), "1x60")).collect();
    let extra_member = ("up{$job,instance=\"z\"}", "1x60");
    let more = [&up[..], &[extra_member]].concat();
    let fewer: &[(&str, &str)] = match &up[1..] {
        [] => &[("up{$job,instance=\"1\"}", "0x60")],
        fewer => fewer,
    };
    let one = |metric: &str| format!("{metric}{{$job,instance=\"a\"}}");
    let size = one("etcd_mvcc_db_total_size_in_bytes");
    let quota = one("etcd_server_quota_backend_bytes");
    let no_quorum = if members > 1 {
        "majority-fails"
    } else {
        "member-fails"
    };
    let group = RuleGroup::of(name).procedures(&[("EtcdLeaderChanges", "slow"), ("EtcdWalFsyncSlow", "slow"), ("EtcdProposalsFailing", "slow"), ("EtcdMemberDown", "member-fails"), ("EtcdQuorumAtRisk", "member-fails"), ("EtcdUnexpectedMembers", "unexpected-members"), ("EtcdQuorumLost", no_quorum), ("EtcdNoLeader", no_quorum), ("EtcdDatabaseNearQuota", "quota")])
        .record(
            "job:etcd_disk_wal_fsync_duration_seconds:p99_5m",
            "histogram_quantile(0.99, sum by (job, le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket{$job}[5m])))",
        )
        .record(
            "job:etcd_mvcc_db_total_size_in_bytes:max",
            "max by (job) (etcd_mvcc_db_total_size_in_bytes{$job})",
        )
        .alert(Alert::down(
            "EtcdMemberDown",
            Severity::Critical,
            "etcd {{ $labels.instance }} is down",
            "etcd works while the other members have quorum; one more failure may stop it. Check its log on {{ $labels.host }}. \
             If the member has lost its volume, replace it: see the runbook.",
        ))
        .alert(
            Alert::new("EtcdQuorumLost", Severity::Critical, Duration::minutes(1), lost)
                .says(
                    "etcd has lost quorum",
                    "No leader can be elected. The PostgreSQL primary usually keeps running while it reaches its replicas, but there is \
                     no failover. Restart the etcd members, first those that still have their volumes.",
                )
                .fires(fewer, &[("job", "$name")])
                .silent(&up),
        )
        .alert(
            Alert::new(
                "EtcdNoLeader",
                Severity::Critical,
                Duration::minutes(1),
                "etcd_server_has_leader{$job} == 0",
            )
            .says(
                "etcd {{ $labels.instance }} has no leader",
                "It serves neither reads nor writes. If no member has a leader, quorum is lost. If only this one has none, it is \
                 cut off from the others.",
            )
            .fires(&[("etcd_server_has_leader{$job,instance=\"a\"}", "0x60")], MEMBER_LABELS)
            .silent(&[("etcd_server_has_leader{$job,instance=\"a\"}", "1x60")]),
        )
        .alert(
            Alert::new(
                "EtcdLeaderChanges",
                Severity::Warning,
                Duration::minutes(5),
                "increase(etcd_server_leader_changes_seen_total{$job}[15m]) > 3",
            )
            .says(
                "etcd {{ $labels.instance }} sees frequent leader changes",
                "Heartbeats arrive too late: check disk latency and CPU load on the etcd hosts, and the network latency between them.",
            )
            .fires(&[("etcd_server_leader_changes_seen_total{$job,instance=\"a\"}", "0+9x60")], MEMBER_LABELS)
            .silent(&[("etcd_server_leader_changes_seen_total{$job,instance=\"a\"}", "1x60")]),
        )
        .alert(
            Alert::new(
                "EtcdWalFsyncSlow",
                Severity::Warning,
                Duration::minutes(10),
                "histogram_quantile(0.99, sum by (job, instance, le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket{$job}[5m]))) > 0.5",
            )
            .says(
                "WAL fsync on etcd {{ $labels.instance }} takes more than 500 ms",
                "Latency above the election timeout causes leader elections. Find what else writes to that disk, and move it elsewhere.",
            )
            .fires(
                &[
                    ("etcd_disk_wal_fsync_duration_seconds_bucket{$job,instance=\"a\",le=\"0.5\"}", "0x60"),
                    ("etcd_disk_wal_fsync_duration_seconds_bucket{$job,instance=\"a\",le=\"1\"}", "0+10x60"),
                    ("etcd_disk_wal_fsync_duration_seconds_bucket{$job,instance=\"a\",le=\"+Inf\"}", "0+10x60"),
                ],
                MEMBER_LABELS,
            )
            .silent(&[
                ("etcd_disk_wal_fsync_duration_seconds_bucket{$job,instance=\"a\",le=\"0.01\"}", "0+10x60"),
                ("etcd_disk_wal_fsync_duration_seconds_bucket{$job,instance=\"a\",le=\"+Inf\"}", "0+10x60"),
            ]),
        )
        .alert(
            Alert::new(
                "EtcdDatabaseNearQuota",
                Severity::Critical,
                Duration::minutes(10),
                "etcd_mvcc_db_total_size_in_bytes{$job} / etcd_server_quota_backend_bytes{$job} > 0.8",
            )
            .says(
                "etcd {{ $labels.instance }} has used 80% of its quota",
                "Above the quota, all writes are rejected. Compact and defragment (`etcdctl compaction`, `etcdctl defrag`, one member at a \
                 time) as the runbook says, or raise `.quota(…)`.",
            )
            .fires(&[(&size, "90x60"), (&quota, "100x60")], MEMBER_LABELS)
            .silent(&[(&size, "10x60"), (&quota, "100x60")]),
        )
        .alert(
            Alert::new(
                "EtcdProposalsFailing",
                Severity::Warning,
                Duration::minutes(5),
                "increase(etcd_server_proposals_failed_total{$job}[15m]) > 5",
            )
            .says(
                "writes through etcd {{ $labels.instance }} fail",
                "The cause is an election or lost quorum. If it is neither, check its disk and the network.",
            )
            .fires(&[("etcd_server_proposals_failed_total{$job,instance=\"a\"}", "0+20x60")], MEMBER_LABELS)
            .silent(&[("etcd_server_proposals_failed_total{$job,instance=\"a\"}", "9x60")]),
        );
    if members < 3 {
        return group;
    }
    // etcd 3.5 has no metric for its list, but somebody sends heartbeats to each member on it.
    let listed = format!(
        "count by (job) (count by (job, To) (rate(etcd_network_peer_sent_bytes_total{{$job}}[2m]) > 0 \
         or rate(etcd_network_peer_sent_failures_total{{$job}}[2m]) > 0)) > {members}"
    );
    let sent = Vec::from_iter(
        (1..=members).map(|id| format!("etcd_network_peer_sent_bytes_total{{$job,To=\"{id}\"}}")),
    );
    let sent = Vec::from_iter(sent.iter().map(|series| (series.as_str(), "0+9x60")));
    let with_stray = |values| {
        [
            &sent[..],
            &[(
                "etcd_network_peer_sent_failures_total{$job,To=\"z\"}",
                values,
            )],
        ]
        .concat()
    };
    let group = group.alert(
        Alert::new("EtcdUnexpectedMembers", Severity::Critical, Duration::minutes(10), listed)
            .says(
                "etcd lists more members than are described",
                "They count towards the quorum, so the cluster may not survive the loss of a host. `cargo xtask status` names them, \
                 and `cargo xtask rollout` removes them.",
            )
            .fires(&with_stray("0+9x60"), &[("job", "$name")])
            .silent(&with_stray("9x60")),
    );
    group.alert(
        Alert::new("EtcdQuorumAtRisk", Severity::Warning, Duration::minutes(5), at_risk)
            .says(
                "etcd loses quorum if one more member fails",
                "Only a bare majority of its members is up. Recover the others before you restart anything else.",
            )
            .fires(&up, &[("job", "$name")])
            .silent(&more),
    )
}

pub(super) fn dashboard(name: &Name) -> Dashboard {
    Dashboard::new(name.as_str()).over(
        name,
        [
            Panel::last("Members", Unit::UpDown, &[("up{$job}", "{{instance}}")]),
            Panel::last("Has a leader", Unit::UpDown, &[("etcd_server_has_leader{$job}", "{{instance}}")]),
            Panel::lines(
                "Leader changes",
                Unit::Number,
                &[("increase(etcd_server_leader_changes_seen_total{$job}[15m])", "{{instance}}")],
            ),
            Panel::lines(
                "WAL fsync latency (p99)",
                Unit::Seconds,
                &[(
                    "histogram_quantile(0.99, sum by (instance, le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket{$job}[5m])))",
                    "{{instance}}",
                )],
            ),
            Panel::lines(
                "Database size",
                Unit::Bytes,
                &[("etcd_mvcc_db_total_size_in_bytes{$job}", "{{instance}}")],
            ),
            Panel::lines(
                "Writes",
                Unit::PerSecond,
                &[("rate(etcd_server_proposals_committed_total{$job}[5m])", "{{instance}}")],
            ),
        ],
    )
}
