//! Rules of Consul.

use std::collections::{BTreeMap, BTreeSet};

use crate::component::{Check, Rule, View, backticked, name_of};
use crate::literal::Name;
use crate::localization::format_list;
use crate::model::HostRef;
use crate::product::consul::Consul;
use crate::report::Report;

/// The rules of this product, by code.
pub(crate) const RULES: &[Rule] = &[AGENT_COVERAGE];

const AGENT_COVERAGE: Rule = Rule {
    code: "L0210",
    ensures: "Ensure every instance is on a host with a Consul agent, which registers it.",
    explain: r"Consul knows only the instances that its agents register. An agent registers and checks the instances on its own host, so when a
host fails, its agent and its instances disappear together. If a host has neither a server nor an agent, Consul does not know its instances.
Clients that ask Consul for such a service get other instances, or none.

List such hosts in Consul's `.agents([…])`. A host with a server already has an agent.",
    source: "Consul 1.17, architecture: agents; anti-entropy: the agent's own services are authoritative",
    check: Check::Described(check_agent_coverage),
};

fn check_agent_coverage(view: &View<'_>, report: &mut Report) {
    for (consul, declaration) in view.all::<Consul>() {
        let name = &consul.meta.name.value;
        let agents: BTreeSet<HostRef> = declaration
            .groups
            .iter()
            .flat_map(crate::component::Group::hosts)
            .collect();
        let mut unknown: BTreeMap<HostRef, BTreeSet<&Name>> = BTreeMap::new();
        for (component, group, member) in view.members() {
            if name_of(component) != name
                && group.readiness.is_some()
                && !agents.contains(&member.host)
            {
                unknown.entry(member.host).or_default().insert(&member.name);
            }
        }
        if unknown.is_empty() {
            continue;
        }
        let hosts = || unknown.keys().map(|host| host.name());
        let place = consul
            .agents
            .first()
            .map(|agent| &agent.origin)
            .or(consul.meta.on.as_ref().map(|placement| &placement.origin))
            .unwrap_or(&consul.meta.name.origin);
        let finding = AGENT_COVERAGE
            .error(format!("`{name}` has no agent on {}", format_list(hosts())))
            .primary(
                place.clone(),
                "these hosts have neither a server nor an agent",
            );
        let finding = unknown
            .iter()
            .take(4)
            .fold(finding, |finding, (host, members)| {
                finding.note(format!(
                    "not registered: {} on {}",
                    backticked(members),
                    host.name()
                ))
            });
        report.push(finding.help("add these hosts to Consul's `.agents([…])`"));
    }
}
