//! The node exporter workload, with its host's file system mounted.

use crate::component::{Lowering, is_at_least_version};
use crate::literal::Duration;
use crate::localization::Words;
use crate::plan::{
    Cost, Health, HostDir, HostPath, Resources, Symbol, Text, Tls, Workload, checked,
};
use crate::product::common::probe;
use crate::product::node_exporter::{MEMORY, METRICS, NodeExporter};

/// Where the exporter sees the file system of its host.
const HOST_ROOT: &str = "/host";

/// The first release that reads udev data about disks, and has a flag for its path.
const UDEV_SINCE: [u64; 2] = [1, 4];

pub(super) fn lower(exporter: &NodeExporter, lowering: &Lowering<'_>) -> Vec<Workload> {
    let meta = &exporter.meta;
    let port = Symbol::OwnPort(METRICS.into());
    let flags = [
        format!("--path.rootfs={HOST_ROOT}"),
        format!("--path.procfs={HOST_ROOT}/proc"),
        format!("--path.sysfs={HOST_ROOT}/sys"),
        // Excludes file systems in memory, and those that show the host's disks a second time.
        "--collector.filesystem.fs-types-exclude=^(autofs|binfmt_misc|bpf|cgroup2?|configfs|debugfs|devpts|devtmpfs|efivarfs|\
         fusectl|hugetlbfs|iso9660|mqueue|nsfs|overlay|proc|pstore|rpc_pipefs|securityfs|selinuxfs|squashfs|sysfs|tmpfs|tracefs)$"
            .to_owned(),
        format!("--web.listen-address={}:{port}", Symbol::OwnBind),
    ];
    // The exporter does not look for models and serial numbers of disks below `--path.rootfs`.
    let udev = is_at_least_version(&lowering.image(meta), &UDEV_SINCE);
    let udev = udev.then(|| format!("--path.udev.data={HOST_ROOT}/run/udev/data"));
    let metrics_folder = lowering.task_metrics_dir();
    // A host that is set up reads its certificates itself. Elsewhere, their ends come with the files for TLS.
    let reports_certificates = metrics_folder.is_none() && lowering.site.has_certificates();
    let metrics_folder = metrics_folder.map(|folder| format!("{HOST_ROOT}{folder}"));
    let metrics_folder =
        metrics_folder.or_else(|| reports_certificates.then(|| Tls::MOUNT.to_owned()));
    let metrics_folder =
        metrics_folder.map(|folder| format!("--collector.textfile.directory={folder}"));
    vec![Workload {
        tls: reports_certificates.then(|| Tls::client(Cost::Nothing)),
        command: flags
            .into_iter()
            .chain(udev)
            .chain(metrics_folder)
            .map(Text::from)
            .collect(),
        host_paths: vec![HostPath {
            path: HostDir::Root,
            mount: checked(HOST_ROOT),
        }],
        health: Some(Health::http(METRICS, "/", Duration::secs(10))),
        liveness: Some(probe(METRICS, "/")),
        // `nobody`, the user of the image.
        unprivileged_user: Some((65_534, 65_534)),
        ..lowering.workload(
            meta,
            &meta.name.value,
            Words::new("node exporter, for host metrics", "node exporter，主机指标"),
            Resources::of(meta, MEMORY),
        )
    }]
}
