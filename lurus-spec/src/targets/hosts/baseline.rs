//! The system settings that every host gets: Docker, time and kernel.
//!
//! In: a plan and one of its hosts. Out: files for that host, and the settings that its kernel needs.

use std::collections::BTreeSet;

use crate::file_tree::{File, header};
use crate::literal::{Cidr, HostName, Ip};
use crate::localization::Words;
use crate::model::Network;
use crate::plan::{Cost, ExternalClients, KernelSetting, MAX_OPEN_FILES, Plan};
use crate::targets::{nftables, upload_cost};
use crate::yaml::{map, seq};

/// The packages of the distribution that every host needs.
pub(super) const PACKAGES: [&str; 3] = ["chrony", "curl", "nftables"];
/// The path of Docker's settings, below the root.
const DOCKER_SETTINGS_PATH: &str = "etc/docker/daemon.json";
/// How many seconds Docker waits at boot for the clock to be set.
const CLOCK_WAIT_SECONDS: u32 = 15;
/// The units that start at boot, in the order in which they are reloaded. The packet filter is last, so that what it lets in
/// already runs.
pub(super) const UNITS: [&str; 2] = ["chrony", "nftables"];
/// The default number of log files that the engine keeps for a container, and the largest size of each.
const LOG_FILES: &str = "5";
const LOG_SIZE: &str = "50m";

/// Networks that engines may use for their bridges. The first is the engine's own default.
const ADDRESS_POOLS: [Cidr; 4] = [
    Cidr::containing(Ip::new(172, 17, 0, 0), 16),
    Cidr::containing(Ip::new(172, 28, 0, 0), 14),
    Cidr::containing(Ip::new(192, 168, 0, 0), 16),
    Cidr::containing(Ip::new(10, 255, 0, 0), 16),
];

/// The kernel's settings that every host has.
pub(super) fn base_sysctls() -> [KernelSetting; 4] {
    [
        (
            "net.core.somaxconn",
            "4096",
            "The listen backlog, for when many clients reconnect at once.",
        ),
        (
            "net.ipv4.tcp_keepalive_time",
            "300",
            "TCP keepalive detects a dead peer within minutes instead of two hours.",
        ),
        (
            "vm.overcommit_memory",
            "1",
            "A store that forks to write a snapshot does not need twice its memory.",
        ),
        (
            "vm.swappiness",
            "1",
            "Keeps latency-sensitive processes out of swap.",
        ),
    ]
    .map(|(key, value, why)| KernelSetting {
        key,
        value: value.to_owned(),
        why,
    })
}

/// A network for the engines that overlaps no network in the plan; `None` if all are taken.
pub(super) fn address_pool(plan: &Plan) -> Option<Cidr> {
    let networks = plan.inventory.networks().iter().flat_map(Network::ranges);
    let openings = plan.ingress.iter();
    let outside = openings.filter_map(|opening| match &opening.from {
        ExternalClients::Network(network) => Some(*network),
        ExternalClients::Anyone => None,
    });
    let operators = plan.operators.iter().copied();
    // 0.0.0.0/0 means everyone, and says nothing about the private networks that are in use.
    let callers = outside
        .chain(operators)
        .filter(|network| network.prefix() > 0);
    let taken: Vec<Cidr> = networks.chain(callers).collect();
    ADDRESS_POOLS
        .into_iter()
        .find(|pool| !taken.iter().any(|network| network.overlaps(pool)))
}

/// The hosts that carry members.
pub(super) fn used_hosts(plan: &Plan) -> BTreeSet<&HostName> {
    let workloads = plan.workloads.iter();
    let members = workloads.flat_map(|workload| &workload.members);
    let services = plan.host_services.iter().map(|service| &service.member);
    members.chain(services).map(|member| &member.host).collect()
}

/// The files that are the same on every host, by their paths below the root.
pub(super) fn files(plan: &Plan) -> [(String, File); 3] {
    let project = plan.identity().project();
    let file =
        |path, reader: &str, text: String, cost| (path, File::text(text).with_reader(reader, cost));
    [
        file(
            DOCKER_SETTINGS_PATH.to_owned(),
            "the host's Docker daemon",
            daemon_json(plan),
            Cost::Procedure(Words::new(
                "copy it to the host, run `systemctl reload docker`, then `systemctl restart docker`; containers keep running, and new log limits apply only to new containers",
                "复制到主机，先 `systemctl reload docker`，再 `systemctl restart docker`：容器继续运行；日志限制只对新容器生效",
            )),
        ),
        file(
            format!("etc/systemd/system/docker.service.d/60-{project}.conf"),
            "the host's Docker daemon",
            docker_unit(plan),
            Cost::Procedure(Words::new(
                "copy it to the host and run `systemctl daemon-reload`; it applies from the next start of Docker on",
                "复制到主机并运行 `systemctl daemon-reload`：从 Docker 下一次启动起生效",
            )),
        ),
        file(
            nftables::unit_path(plan.identity()),
            "the host's firewall",
            nftables::unit(plan.identity()),
            upload_cost("systemctl daemon-reload"),
        ),
    ]
}

/// The settings of the engine. JSON has no comments, and the engine refuses keys that it does not know, so there is no header.
pub(super) fn daemon_json(plan: &Plan) -> String {
    let pool = address_pool(plan).expect("a checked plan leaves a network to the engines");
    let logs = map([("max-size", LOG_SIZE), ("max-file", LOG_FILES)]);
    let pool = map([("base", pool.to_string())]).with("size", 24_u32);
    map([("log-driver", "json-file")])
        .with("log-opts", logs)
        .with("live-restore", true)
        // The kernel forwards published ports, so members see the address of the client.
        .with("userland-proxy", false)
        .with("default-address-pools", seq([pool]))
        .to_json()
}

/// When the engine starts, and how many files it may have open.
fn docker_unit(plan: &Plan) -> String {
    format!(
        "# {}\n\
         [Unit]\n\
         # No container listens before the firewall is loaded.\n\
         After=nftables.service systemd-sysctl.service chrony.service\n\
         # Without its data disk, Docker would start stores on empty volumes.\n\
         RequiresMountsFor=/var/lib/docker/volumes\n\
         \n\
         [Service]\n\
         # Leases and certificates need the right time, but a host without a time server still has to boot.\n\
         ExecStartPre=-/bin/sh -c \"chronyc waitsync {CLOCK_WAIT_SECONDS} 0.1 0 1 > /dev/null || echo No time server answered within {CLOCK_WAIT_SECONDS} s: Docker starts with the clock as it is.\"\n\
         LimitNOFILE={MAX_OPEN_FILES}\n",
        header(&plan.cluster)
    )
}
