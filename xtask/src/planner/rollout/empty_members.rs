//! The members that have lost their data, because their host was replaced.

use lurus_spec::plan::{Member, Workload};

use super::FactsByHost;

/// Whether a member has neither a container nor data, while most of its group runs: its host has been replaced. So has one whose
/// joining was interrupted.
pub(crate) fn is_empty_member(
    hosts: &FactsByHost<'_>,
    workload: &Workload,
    member: &Member,
) -> bool {
    let Some(facts) = hosts.get(member.host.as_str()) else {
        return false;
    };
    let name = member.name.as_str();
    let mut volumes = workload.volumes.iter();
    let has_data = volumes.any(|volume| facts.volumes.contains(&Workload::volume(member, volume)));
    let has_container = facts
        .containers
        .iter()
        .any(|made| made.container.service == name);
    let running = workload.members.iter().filter(|other| runs(hosts, other));
    // A Docker that does not answer lists no volumes either.
    let is_known = facts.has_docker || facts.described_services.services.is_empty();
    is_known
        && !workload.volumes.is_empty()
        && !has_container
        && (!has_data || facts.marks.contains(&joining_mark(name)))
        && running.count() * 2 > workload.members.len()
}

/// The mark that a host has while this member joins its group.
pub(crate) fn joining_mark(member: &str) -> String {
    format!("joining.{member}")
}

pub(crate) fn runs(hosts: &FactsByHost<'_>, member: &Member) -> bool {
    let facts = hosts.get(member.host.as_str());
    facts.is_some_and(|facts| facts.is_running(member.name.as_str()))
}

#[cfg(test)]
mod tests {
    use lurus_spec::plan::Plan;
    use lurus_spec::targets::compose::{ComposeFile, ObservedContainer};

    use super::*;
    use crate::observe::facts::HostFacts;

    fn plan() -> Plan {
        crate::fixture::minimal().plans["hosts"].clone()
    }

    #[test]
    fn only_a_member_without_data_in_a_running_group_is_blank() {
        let plan = plan();
        let (workload, member) = plan.member(&"etcd-1".parse().unwrap()).unwrap();
        let running = |name: &str| HostFacts {
            containers: ObservedContainer::parse(&format!("1\t{name}\trunning\tUp\ti\td\tf")),
            ..HostFacts::default()
        };
        let (second, third, off) = (running("etcd-2"), running("etcd-3"), HostFacts::default());
        let blank = |own: &HostFacts, third: &HostFacts| {
            let hosts = [("node-1", own), ("node-2", &second), ("node-3", third)];
            is_empty_member(&hosts.into(), workload, member)
        };
        let mut own = HostFacts::default();
        assert!(blank(&own, &third));
        let file = "services: {etcd-1: {image: i}}";
        let without_docker = HostFacts {
            described_services: ComposeFile::parse(file).unwrap().into(),
            ..HostFacts::default()
        };
        assert!(!blank(&without_docker, &third));
        // An interrupted first start: nobody could let it in.
        assert!(!blank(&own, &off));
        own.volumes
            .insert(Workload::volume(member, &workload.volumes[0]));
        assert!(!blank(&own, &third));
        own.marks.insert(joining_mark("etcd-1"));
        assert!(blank(&own, &third));
    }
}
