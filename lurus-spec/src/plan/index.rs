//! Members of a plan by name and by host.
//!
//! In: a [`Plan`]. Out: an [`Index`] into it, for callers that look up many members: a plan consists of lists, and each
//! of its own lookups scans them.

use std::collections::BTreeMap;

use crate::literal::{HostName, Ip, Name};
use crate::model::Inventory;
use crate::plan::{FallbackProxies, Member, Plan, Workload};

/// Where to find each member of a plan.
#[derive(Debug)]
pub struct Index<'a> {
    pub(crate) inventory: &'a Inventory,
    fallback_proxies: &'a FallbackProxies,
    members: BTreeMap<&'a Name, (&'a Workload, &'a Member)>,
    host_service_members: BTreeMap<&'a Name, &'a Member>,
    by_host: BTreeMap<&'a Name, BTreeMap<&'a HostName, Vec<&'a Member>>>,
}

impl<'a> Index<'a> {
    /// The index of a plan.
    pub fn of(plan: &'a Plan) -> Self {
        let members = plan.members().map(|item| (&item.1.name, item)).collect();
        let mut colocated: BTreeMap<_, BTreeMap<_, Vec<_>>> = BTreeMap::new();
        for (workload, member) in plan.members() {
            let hosts = colocated.entry(&workload.name).or_default();
            hosts.entry(&member.host).or_default().push(member);
        }
        let of_hosts = plan.host_services.iter().map(|service| &service.member);
        Self {
            inventory: &plan.inventory,
            fallback_proxies: &plan.fallback_proxies,
            members,
            host_service_members: of_hosts.map(|member| (&member.name, member)).collect(),
            by_host: colocated,
        }
    }

    /// The member with this name, of a workload or of a host service.
    pub fn find_member(&self, name: &Name) -> Option<&'a Member> {
        let of_workload = self.member(name).map(|(_, member)| member);
        of_workload.or_else(|| self.host_service_members.get(name).copied())
    }

    /// The public address of a host, if it has one.
    pub fn public(&self, host: &HostName) -> Option<Ip> {
        Some(self.inventory.host_named(host)?.public.as_ref()?.value)
    }

    /// The workload and member of this member name.
    pub fn member(&self, name: &Name) -> Option<(&'a Workload, &'a Member)> {
        self.members.get(name).copied()
    }

    /// The member of a workload on a host: the one with the lowest index, if there are more.
    pub fn member_on_host(&self, workload: &Name, host: &HostName) -> Option<&'a Member> {
        self.members_on(workload, host).first().copied()
    }

    /// All members of a workload on a host, by index.
    pub(crate) fn members_on(&self, workload: &Name, host: &HostName) -> &[&'a Member] {
        let hosts = self.by_host.get(workload);
        hosts
            .and_then(|hosts| hosts.get(host))
            .map_or(&[], Vec::as_slice)
    }

    /// The members that clients on a host reach at a port of a workload: its own, or else those of one that stands in for it.
    pub(crate) fn serving_members(
        &self,
        workload: &Name,
        port: &str,
        host: &HostName,
    ) -> &[&'a Member] {
        let mut all = self.fallback_proxies.group_and_fallbacks(workload, port);
        let found = all.find(|group| self.member_on_host(group, host).is_some());
        found.map_or(&[], |group| self.members_on(group, host))
    }
}
