//! What a platform that places members does for applications and edges.

use crate::component::Lowering;
use crate::component::monitoring::ObserverTarget;
use crate::literal::Name;
use crate::plan::{PlatformDelegation, Role, RoleHolder};

impl Lowering<'_> {
    pub(crate) fn delegated(&self) -> PlatformDelegation {
        let groups = self.members.keys();
        let certificates = |is_delegated: bool| {
            let edges = self.http.iter();
            edges
                .filter(|(name, _)| self.site.platform_provided(name).is_some() == is_delegated)
                .flat_map(|(_, http)| &http.acme)
                .flat_map(|acme| acme.certificates.clone())
                .collect()
        };
        PlatformDelegation {
            interchangeable_apps: groups
                .filter(|group| self.is_interchangeable(group))
                .cloned()
                .collect(),
            certificates: certificates(true),
            retained_certificates: certificates(false),
        }
    }

    /// Whether the platform runs the instances of an application without names. A described proxy or registry needs to tell them apart.
    pub(crate) fn is_interchangeable(&self, group: &Name) -> bool {
        let is_stateless = self
            .http
            .get(group)
            .is_some_and(|declaration| declaration.is_stateless);
        if !self.platform.moves_members()
            || !is_stateless
            || self.stable_address_groups.contains(group)
        {
            return false;
        }
        // A single worker may be a scheduler, of which two must never run.
        let is_lone_worker = matches!(self.members(group), [only] if only.ports.is_empty());
        let scrapes = |caller: &Name| {
            let mut observers = self
                .declarations()
                .flat_map(|(_, declaration)| &declaration.observers);
            observers.any(|declaration| {
                declaration.group == *caller && declaration.scope == ObserverTarget::Metrics
            })
        };
        let mut inbound = self.flows.iter().filter(|flow| flow.to == *group);
        !is_lone_worker
            && inbound.all(|flow| self.is_application(&flow.from) || scrapes(&flow.from))
    }

    /// The name that leads to any instance of an interchangeable application.
    pub(super) fn any_instance_name(&self, group: &Name) -> Option<String> {
        self.is_interchangeable(group)
            .then(|| self.all_members_name(group, "any"))?
    }

    /// The name that resolves to each ready instance of an application, if the platform has one.
    pub(crate) fn ready_instances_name(&self, group: &Name) -> Option<String> {
        let serves = !self.declaration(group)?.group(group)?.task;
        (serves && self.is_application(group)).then(|| self.all_members_name(group, "ready"))?
    }

    fn is_application(&self, group: &Name) -> bool {
        self.http
            .get(group)
            .is_some_and(|declaration| declaration.is_application)
    }

    fn all_members_name(&self, group: &Name, role: &'static str) -> Option<String> {
        let role = Role {
            name: role.into(),
            port: role.into(),
            holder: RoleHolder::All,
        };
        self.platform
            .role_address(self.site.identity(), group, &role)
    }
}
