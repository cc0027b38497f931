//! The members of one component that a change adds or recreates, host by host. This module must not depend on any product.

use lurus_spec::ir::Plan;
use lurus_spec::literal::Name;

/// A component whose members a change adds or recreates.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Round {
    pub(crate) component: String,
    /// The hosts with such members, and the names of these members.
    pub(crate) hosts: Vec<(String, Vec<String>)>,
}

impl Round {
    /// The round of a component with those members that are meant, by host and name; `None` if there are none.
    pub(crate) fn of(
        plan: &Plan,
        component: &Name,
        is_meant: impl Fn(&str, &str) -> bool,
    ) -> Option<Self> {
        let hosts = plan.placed(component).into_iter();
        let hosts = hosts.filter_map(|(host, members)| {
            let members = members.iter().map(|member| member.name.as_str());
            let meant = members.filter(|member| is_meant(host.as_str(), member));
            let meant: Vec<String> = meant.map(str::to_owned).collect();
            (!meant.is_empty()).then(|| (host.to_string(), meant))
        });
        let hosts: Vec<_> = hosts.collect();
        (!hosts.is_empty()).then(|| Self {
            component: component.to_string(),
            hosts,
        })
    }

    /// As a line: `redis: node-1 (redis-1 redis-5), node-2 (redis-2 redis-6)`.
    pub(super) fn line(&self) -> String {
        let hosts = self.hosts.iter();
        let hosts = hosts.map(|(host, members)| format!("{host} ({})", members.join(" ")));
        let hosts: Vec<String> = hosts.collect();
        format!("{}: {}", self.component, hosts.join(", "))
    }
}
