//! Metrics, alerts and the dashboard of hosts.

use crate::component::monitoring::{Alert, Dashboard, Metrics, Panel, RuleGroup, Severity, Unit};
use crate::literal::{Duration, Name};
use crate::plan::{Content, DriftCheck, Probe};
use crate::product::node_exporter::METRICS;

pub(super) fn metrics(name: &Name) -> Metrics {
    let series = include_str!("metrics.tsv");
    Metrics::new(name, name, METRICS, "node_exporter 1.12.1", series)
}

/// Labels of a disk in the tests of alerts.
const DISK_LABELS: &str =
    "$job,instance=\"a\",host=\"h\",device=\"/dev/vda\",fstype=\"ext4\",mountpoint=\"/\"";
const HOST_LABELS: &[(&str, &str)] = &[("job", "$name"), ("instance", "a"), ("host", "h")];

pub(super) fn rules(name: &Name, has_certificates: bool) -> RuleGroup {
    let disk = |metric: &str| format!("{metric}{{{DISK_LABELS}}}");
    let free = disk("node_filesystem_avail_bytes");
    let size = disk("node_filesystem_size_bytes");
    let readonly = disk("node_filesystem_readonly");
    let inodes = disk("node_filesystem_files");
    let inodes_free = disk("node_filesystem_files_free");
    let device = ("device", "/dev/vda");
    let on_disk = [
        HOST_LABELS,
        &[device, ("fstype", "ext4"), ("mountpoint", "/")],
    ]
    .concat();
    let host = |metric: &str| format!("{metric}{{$job,instance=\"a\",host=\"h\"}}");
    let available = host("node_memory_MemAvailable_bytes");
    let memory = host("node_memory_MemTotal_bytes");
    let idle = "node_cpu_seconds_total{$job,instance=\"a\",host=\"h\",cpu=\"0\",mode=\"idle\"}";
    let killed = host("node_vmstat_oom_kill");
    let synchronised = host("node_timex_sync_status");
    let offset = host("node_timex_offset_seconds");
    let tracked = host("node_nf_conntrack_entries");
    let limit = host("node_nf_conntrack_entries_limit");
    let series = DriftCheck::SERIES;
    let differs = format!("{series}{{$job,instance=\"a\",host=\"h\",what=\"w\"}}");
    let file = format!("/told/{series}.prom");
    let mtime =
        format!("node_textfile_mtime_seconds{{$job,instance=\"a\",host=\"h\",file=\"{file}\"}}");
    let expiry = Content::EXPIRY_SERIES;
    let expires = format!("{expiry}{{$job,instance=\"a\",host=\"h\",certificate=\"web\"}}");
    let group = RuleGroup::of(name).procedures(&[("HostInodesLow", "inodes"), ("HostMemoryLow", "memory"), ("HostOomKill", "memory"), ("HostCpuBusy", "cpu"), ("HostClockUnsynchronised", "clock"), ("HostClockSkew", "clock"), ("HostConntrackNearLimit", "conntrack"), ("ServiceRestarting", "crash-loop"), ("HostDown", "host-down"), ("HostDiskFull", "disk-full"), ("HostDiskExhausted", "disk-full"), ("HostDiskFillingUp", "disk-full"), ("HostDiskReadonly", "disk-readonly"), ("ServiceUnavailable", "not-ready"), ("ServiceInstanceNotReady", "not-ready"), ("HostConfigDrift", "differences"), ("HostDriftCheckOverdue", "differences"), ("CertificateExpiringSoon", "certificate")])
        .record(
            "job:node_cpu_busy:ratio5m",
            "1 - avg by (job) (rate(node_cpu_seconds_total{$job,mode=\"idle\"}[5m]))",
        )
        .record(
            "job:node_memory_available:ratio",
            "sum by (job) (node_memory_MemAvailable_bytes{$job}) / sum by (job) (node_memory_MemTotal_bytes{$job})",
        )
        // These two fire before the alerts that they inhibit, which wait a minute or more.
        .alert(Alert {
            for_duration: Duration::secs(0),
            // As a hold time, it would be too short for a scrape interval of 30 s.
            expression: "up{$job} == 0 and up{$job} offset 15s == 0 and up{$job} offset 30s == 0".to_owned(),
            ..Alert::down(
                "HostDown",
                Severity::Critical,
                "host {{ $labels.host }} is not reporting metrics",
                "The host is down or cut off, or its node exporter has failed. Other alerts about it are not sent meanwhile. \
                 `cargo xtask status` shows what still serves.",
            )
        })
        .alert(
            Alert::new(
                "HostDiskExhausted",
                Severity::Critical,
                Duration::secs(0),
                "node_filesystem_avail_bytes{$job} < 536870912 and node_filesystem_avail_bytes{$job} \
                 / node_filesystem_size_bytes{$job} < 0.03 and node_filesystem_readonly{$job} == 0",
            )
            .says(
                "{{ $labels.mountpoint }} on {{ $labels.host }} is full",
                "Stores there refuse writes or stop. Other alerts about this host are not sent meanwhile.",
            )
            .fires(&[(&free, "1x60"), (&size, "100x60"), (&readonly, "0x60")], &on_disk)
            .silent(&[(&free, "5x60"), (&size, "100x60"), (&readonly, "0x60")]),
        )
        .alert(
            Alert::new(
                "HostDiskFull",
                Severity::Critical,
                Duration::minutes(10),
                "node_filesystem_avail_bytes{$job} \
                 / node_filesystem_size_bytes{$job} < 0.1 and node_filesystem_readonly{$job} == 0",
            )
            .says(
                "{{ $labels.mountpoint }} on {{ $labels.host }} has less than 10 % free disk space",
                "A full disk stops databases and message queues at once. Find what is growing \
                 with `du -xh -d 2 {{ $labels.mountpoint }}`: logs, unused images, WAL retained \
                 for a replica that is gone.",
            )
            .fires(&[(&free, "5x60"), (&size, "100x60"), (&readonly, "0x60")], &on_disk)
            .silent(&[(&free, "20x60"), (&size, "100x60"), (&readonly, "0x60")]),
        )
        .alert(
            Alert::new(
                "HostDiskFillingUp",
                Severity::Warning,
                Duration::minutes(60),
                "predict_linear(node_filesystem_avail_bytes{$job}[6h], 86400) < 0 \
                 and node_filesystem_avail_bytes{$job} / node_filesystem_size_bytes{$job} < 0.4",
            )
            .says(
                "{{ $labels.mountpoint }} on {{ $labels.host }} will be full within a day at this rate",
                "Find what is growing with `du -xh -d 2 {{ $labels.mountpoint }}` before it is urgent.",
            )
            .fires(&[(&free, "39-0.1x120"), (&size, "100x120")], &on_disk)
            .silent(&[(&free, "39x120"), (&size, "100x120")]),
        )
        .alert(
            Alert::new(
                "HostInodesLow",
                Severity::Warning,
                Duration::minutes(10),
                "node_filesystem_files_free{$job} / (node_filesystem_files{$job} > 0) < 0.1",
            )
            .says(
                "{{ $labels.mountpoint }} on {{ $labels.host }} is running out of inodes",
                "Look for a folder with very many small files: `find {{ $labels.mountpoint }} -xdev -type d -size +1M`.",
            )
            .fires(&[(&inodes_free, "5x60"), (&inodes, "100x60")], &on_disk)
            .silent(&[(&inodes_free, "50x60"), (&inodes, "100x60")]),
        )
        .alert(
            Alert::new(
                "HostDiskReadonly",
                Severity::Critical,
                Duration::minutes(1),
                "min by (job, instance, host, device) (node_filesystem_readonly{$job,fstype=~\"ext4|xfs|btrfs\"}) == 1",
            )
            .says(
                "{{ $labels.device }} on {{ $labels.host }} is read-only",
                "The kernel remounted it read-only after disk errors: see `dmesg`. Move the programs to another host, then check or replace the disk.",
            )
            .fires(&[(&readonly, "1x60")], &[HOST_LABELS, &[device]].concat())
            .silent(&[(&readonly, "0x60")]),
        )
        .alert(
            Alert::new(
                "HostMemoryLow",
                Severity::Warning,
                Duration::minutes(10),
                "node_memory_MemAvailable_bytes{$job} / node_memory_MemTotal_bytes{$job} < 0.1",
            )
            .says(
                "{{ $labels.host }} has less than 10 % of its memory available",
                "The OOM killer kills processes when memory runs out. Compare each member's usage \
                 with its limit. The cause may also be a process outside the cluster.",
            )
            .fires(&[(&available, "5x60"), (&memory, "100x60")], HOST_LABELS)
            .silent(&[(&available, "50x60"), (&memory, "100x60")]),
        )
        .alert(
            Alert::new(
                "HostCpuBusy",
                Severity::Warning,
                Duration::minutes(15),
                "1 - avg by (job, instance, host) (rate(node_cpu_seconds_total{$job,mode=\"idle\"}[5m])) > 0.9",
            )
            .says(
                "CPU usage on {{ $labels.host }} has been above 90 % for 15 minutes",
                "Elections and health checks are delayed, and healthy members are treated as failed. Find the busy processes with `top`.",
            )
            .fires(&[(idle, "0+1x60")], HOST_LABELS)
            .silent(&[(idle, "0+50x60")]),
        )
        .alert(
            Alert::new(
                "HostOomKill",
                Severity::Warning,
                Duration::minutes(1),
                "increase(node_vmstat_oom_kill{$job}[10m]) > 0",
            )
            .says(
                "the OOM killer killed a process on {{ $labels.host }}",
                "`dmesg` says which one. A container that reached its limit restarts automatically. Raise the limit, or find out \
                 what uses the memory.",
            )
            .fires(&[(&killed, "0+1x60")], HOST_LABELS)
            .silent(&[(&killed, "3x60")]),
        )
        .alert(
            Alert::new(
                "HostClockUnsynchronised",
                Severity::Warning,
                Duration::minutes(10),
                "min_over_time(node_timex_sync_status{$job}[5m]) == 0",
            )
            .says(
                "the clock of {{ $labels.host }} is not synchronised",
                "Certificates, leases and the order of log lines depend on it. Check the time service: `timedatectl`, `chronyc tracking`.",
            )
            .fires(&[(&synchronised, "0x60")], HOST_LABELS)
            .silent(&[(&synchronised, "1x60")]),
        )
        .alert(
            Alert::new(
                "HostClockSkew",
                Severity::Warning,
                Duration::minutes(10),
                "abs(node_timex_offset_seconds{$job}) > 0.05",
            )
            .says(
                "the clock of {{ $labels.host }} is off by more than 50 ms",
                "Check its time service with `chronyc sources`. It may be synchronised to a server whose time is wrong.",
            )
            .fires(&[(&offset, "-0.2x60")], HOST_LABELS)
            .silent(&[(&offset, "0.001x60")]),
        )
        .alert(
            Alert::new(
                "HostConntrackNearLimit",
                Severity::Warning,
                Duration::minutes(5),
                "node_nf_conntrack_entries{$job} / node_nf_conntrack_entries_limit{$job} > 0.8",
            )
            .says(
                "the conntrack table on {{ $labels.host }} is almost full",
                "New connections are dropped silently when the table is full. Raise `net.netfilter.nf_conntrack_max`, or find \
                 the program that opens so many: `conntrack -L | awk '{print $5}' | sort | uniq -c | sort -rn | head`.",
            )
            .fires(&[(&tracked, "90x60"), (&limit, "100x60")], HOST_LABELS)
            .silent(&[(&tracked, "10x60"), (&limit, "100x60")]),
        )
        .alert(
            Alert::new(
                "HostConfigDrift",
                Severity::Info,
                Duration::minutes(15),
                format!("max by (job, host, what) ({series}{{$job}}) == 1"),
            )
            .says(
                "configuration drift on {{ $labels.host }}: {{ $labels.what }}",
                "Somebody changed it by hand, or its programs still run with older files. `cargo \
                 xtask status --on hosts` shows the command that fixes it. To keep the change, \
                 add it to the description.",
            )
            .fires(
                &[(&differs, "1x60")],
                &[("job", "$name"), ("host", "h"), ("what", "w")],
            )
            .silent(&[(&differs, "0x60")]),
        )
        .alert(
            Alert::new(
                "HostDriftCheckOverdue",
                Severity::Info,
                Duration::minutes(15),
                format!("time() - node_textfile_mtime_seconds{{$job,file=~\".+/{series}[.]prom\"}} > 3600"),
            )
            .says(
                "the drift check on {{ $labels.host }} has not run for an hour",
                "Manual changes there go unnoticed. `systemctl list-timers` on the host shows the \
                 timer of the drift check, and the journal of its unit says what failed.",
            )
            // The clock of a test starts at 0. Until the first comparison, the file is as old as the setup of the host.
            .fires(&[(&mtime, "-3600x60")], &[HOST_LABELS, &[("file", file.as_str())]].concat())
            .silent(&[(&mtime, "-600x60")])
            // A host that was set up two hours before anything ran on it is compared when its timer runs next.
            .silent(&[(&mtime, "-7200x12 780x60")]),
        )
        .alert(
            // Certificates that last 45 days are renewed 15 days before they expire, and reach the hosts within a day.
            Alert::new(
                "CertificateExpiringSoon",
                Severity::Warning,
                Duration::minutes(60),
                format!("min by (job, host, certificate) ({expiry}{{$job}}) - time() < 864000"),
            )
            .says(
                "certificate {{ $labels.certificate }} on {{ $labels.host }} expires in less than 10 days",
                "Browsers and other clients reject an expired certificate. Its renewal has \
                 failed, or the new certificate has not reached this host.",
            )
            // The clock of a test starts at 0.
            .fires(
                &[(&expires, "777600x90")],
                &[("job", "$name"), ("host", "h"), ("certificate", "web")],
            )
            .silent(&[(&expires, "1209600x90")]),
        );
    let group = super::maintenance_alerts::with_alerts(with_readiness_alerts(group));
    if !has_certificates {
        return group;
    }
    let authority_series =
        format!("{expiry}{{$job,instance=\"a\",host=\"h\",certificate=\"c\",of=\"authority\"}}");
    group
        .procedures(&[("ClusterCertificateExpiringSoon", "certificate")])
        .alert(
            Alert::new(
                "ClusterCertificateExpiringSoon",
                Severity::Warning,
                Duration::minutes(60),
                format!("min by (job, of) ({expiry}{{$job,of!=\"\"}}) - time() < 2592000"),
            )
            .says(
                "TLS between members: less than 30 days until expiry ({{ $labels.of }})",
                "Once a certificate has expired, members and their clients reject every new \
             connection. Run `cargo xtask secrets rotate` with `--certificates`, or with `--ca` for the CA; \
             `cargo xtask status` prints the whole command.",
            )
            .fires(
                &[(&authority_series, "2505600x90")],
                &[("job", "$name"), ("of", "authority")],
            )
            .silent(&[(&authority_series, "2678400x90")])
            .silent(&[(&expires, "777600x90")]),
        )
}

/// Adds the alerts about instances that keep crashing, or fail the readiness check which their host runs.
fn with_readiness_alerts(group: RuleGroup) -> RuleGroup {
    let series = Probe::SERIES;
    let member_series = |host: &str, member: &str| {
        format!(
            "{series}{{$job,instance=\"{host}\",host=\"{host}\",service=\"web\",member=\"{member}\"}}"
        )
    };
    let (one, other) = (member_series("h", "web-1"), member_series("i", "web-2"));
    let service = [("job", "$name"), ("service", "web")];
    let restarts = one.replace(series, Probe::RESTARTS_SERIES);
    group
        .alert(
            Alert::new(
                "ServiceRestarting",
                Severity::Warning,
                Duration::minutes(1),
                format!("max by (job, host, service, member) (increase({}{{$job}}[15m])) > 2.5", Probe::RESTARTS_SERIES),
            )
            .says(
                "{{ $labels.member }} on {{ $labels.host }} keeps crashing",
                "Its program has exited at least three times in 15 minutes. Read its log, and check its memory limit.",
            )
            .fires(
                &[(&restarts, "0+3x60")],
                &[service.as_slice(), &[("host", "h"), ("member", "web-1")]].concat(),
            )
            .silent(&[(&restarts, "7 7 8x60")]),
        )
        .alert(
            Alert::new(
                "ServiceInstanceNotReady",
                Severity::Warning,
                Duration::minutes(3),
                format!("max by (job, host, service, member) ({series}{{$job}}) == 0"),
            )
            .says(
                "{{ $labels.member }} on {{ $labels.host }} fails its readiness check",
                "The other instances get its requests. Read its log, and check the proxies on its host.",
            )
            .fires(
                &[(&one, "0x60"), (&other, "1x60")],
                &[service.as_slice(), &[("host", "h"), ("member", "web-1")]].concat(),
            )
            .silent(&[(&one, "1x60"), (&other, "1x60")]),
        )
        .alert(
            Alert::new(
                "ServiceUnavailable",
                Severity::Critical,
                Duration::minutes(2),
                format!("max by (job, service) ({series}{{$job}}) == 0"),
            )
            .says(
                "no instance of {{ $labels.service }} passes its readiness check",
                "Read the log of an instance. If the alerts of a store fire too, start with those.",
            )
            .fires(&[(&one, "0x60"), (&other, "0x60")], &service)
            .silent(&[(&one, "0x60"), (&other, "1x60")]),
        )
}

pub(super) fn dashboard(name: &Name) -> Dashboard {
    Dashboard::new(name.as_str()).over(
        name,
        [
            Panel::last("Hosts", Unit::UpDown, &[("up{$job}", "{{host}}")]),
            Panel::lines(
                "CPU usage",
                Unit::Ratio,
                &[(
                    "1 - avg by (host) (rate(node_cpu_seconds_total{$job,mode=\"idle\"}[5m]))",
                    "{{host}}",
                )],
            ),
            Panel::lines(
                "Memory usage",
                Unit::Ratio,
                &[(
                    "1 - node_memory_MemAvailable_bytes{$job} / node_memory_MemTotal_bytes{$job}",
                    "{{host}}",
                )],
            ),
            Panel::lines(
                "Disk usage",
                Unit::Ratio,
                &[(
                    "1 - node_filesystem_avail_bytes{$job} / node_filesystem_size_bytes{$job}",
                    "{{host}} {{mountpoint}}",
                )],
            ),
            Panel::lines(
                "Disk I/O utilisation",
                Unit::Ratio,
                &[(
                    "rate(node_disk_io_time_seconds_total{$job}[5m])",
                    "{{host}} {{device}}",
                )],
            ),
            Panel::lines(
                "Received",
                Unit::BytesPerSecond,
                &[(
                    "sum by (host) (rate(node_network_receive_bytes_total{$job,device!=\"lo\"}[5m]))",
                    "{{host}}",
                )],
            ),
        ],
    )
}
