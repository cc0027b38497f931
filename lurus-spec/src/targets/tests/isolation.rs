//! What keeps one from taking what belongs to others, and operators from believing what is not so.

use crate::component::Cluster;
use crate::fixture::{NODES, Web, cluster, file, plan, services_text, with_pods_target};
use crate::model::ImageRef;
use crate::product::service::Service;
use crate::targets::Target as _;
use crate::targets::hosts::Hosts;

/// Members that write into memory, into one directory and into two.
fn writers() -> Cluster {
    let mut cluster = with_pods_target(cluster());
    let writer = |name| {
        let service = Service::new(name, ImageRef::new("app"))
            .on(NODES)
            .user(1000);
        service.memory("100MiB").writes("/cache")
    };
    cluster.add(writer("one"));
    cluster.add(writer("two").writes("/work"));
    cluster
}

#[test]
fn what_is_written_into_memory_leaves_room_for_the_program() {
    let cluster = writers();
    let mut seen = 0;
    for workload in &plan(&cluster, "hosts").workloads {
        let directories = workload.scratch.len() + workload.scratch_programs.len();
        let all = workload.scratch_share().bytes() * u64::try_from(directories).unwrap();
        assert!(all < workload.resources.memory.bytes(), "{}", workload.name);
        seen += directories;
    }
    assert_eq!(seen, 5, "with `/tmp` of each");
    let started_as = services_text(&cluster, "node-1");
    let lines = started_as.split("tmpfs:").skip(1);
    for of_member in lines {
        let mut mounts = of_member.lines().skip(1).map(str::trim);
        let mounts = mounts.by_ref().take_while(|line| line.starts_with("- "));
        for mount in mounts {
            assert!(mount.contains("size="), "{mount}");
        }
    }
    // A third of half the limit, in whole pages.
    assert!(
        started_as.contains("- \"/cache:size=17064k,uid=1000,gid=1000\""),
        "{started_as}"
    );
    let pods = file(&cluster, "k3s/groups/two.yaml");
    assert_eq!(pods.matches("medium: Memory").count(), 3);
    assert_eq!(pods.matches("sizeLimit: \"17064Ki\"").count(), 3, "{pods}");
}

#[test]
fn waiting_for_members_fails_without_an_answer() {
    let line = Hosts::wait_ready(&plan(&writers(), "hosts"), "HOST");
    // As the shell of a host runs it, with an engine that answers as it is told.
    let script = line.strip_circumfix("ssh HOST '", '\'');
    assert!(
        script.unwrap().starts_with("while s=$(sudo docker compose"),
        "{line}"
    );
    assert!(script.unwrap().contains(") || exit;"), "{line}");
}

#[test]
fn only_the_last_command_of_a_change_removes_what_is_gone() {
    let steps = Hosts.start(&plan(&writers(), "hosts"));
    let removes = steps.iter();
    let removes = removes.map(|step| step.command.contains("--remove-orphans"));
    let removes: Vec<bool> = removes.collect();
    let (last, others) = removes.split_last().unwrap();
    assert!(*last && !others.contains(&true), "{steps:#?}");
}

#[test]
fn others_keep_their_tables_when_the_packet_filter_stops() {
    let mut cluster = with_pods_target(cluster());
    cluster.add(Web::new("web").on(NODES));
    for place in ["hosts/node-1/system", "k3s/bootstrap/node-1"] {
        let unit = format!("{place}/etc/systemd/system/nftables.service.d/60-lurus-test.conf");
        let unit = file(&cluster, &unit);
        // The first one takes back what the package says.
        let stops = "ExecStop=\nExecStop=/usr/sbin/nft delete table inet lurus-test\n";
        assert!(unit.ends_with(stops), "{unit}");
        let filter = file(&cluster, &format!("{place}/etc/nftables.conf"));
        let dhcp = "ip6 saddr fe80::/10 udp sport 547 udp dport 546 accept";
        assert!(filter.contains(dhcp), "{filter}");
    }
}
