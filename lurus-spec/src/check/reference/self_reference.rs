//! Checks that a component's declaration refers to parts that the component has.

use std::collections::BTreeSet;

use crate::component::{Check, Declaration, Group, GroupMember, Rule, View, name_of};
use crate::literal::Name;
use crate::plan::missing_from;
use crate::report::Report;

pub(in crate::check) const SELF_REFERENCE_RULE: Rule = Rule {
    code: "L0407",
    ensures: "Ensure a component's endpoints, needs, peers and survival rules refer to its own groups, ports and members.",
    explain: r"Checks, flows, firewalls and the loss analysis are computed from a component's declaration. An endpoint of
a group that does not exist has no members behind it. A survival rule that counts a member that does not exist can never
hold, or always holds.

This is a mistake in the code of a component, not in a description. Compare the names in its `declare`.",
    source: "the meaning of a declaration",
    check: Check::Described(check_self_references),
};

fn check_self_references(view: &View<'_>, report: &mut Report) {
    for (component, declaration) in &view.declared {
        let name = name_of(*component);
        for why in dangling_references(declaration) {
            report.push(
                SELF_REFERENCE_RULE
                    .error(format!("`{name}` declares {why}"))
                    .primary(
                        component.meta().name.origin.clone(),
                        format!("a component of kind `{}`", component.kind()),
                    )
                    .help("compare the names in the `declare` of this component"),
            );
        }
    }
}

/// The references in a declaration to parts of the component that do not exist.
fn dangling_references(declaration: &Declaration) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    let has_port = |group: &Group, port: &str| {
        let has = |member: &GroupMember| member.ports.iter().any(|known| known.name == port);
        group.members.iter().all(has)
    };
    let mut listens = |what: String, group: &Name, port: &str| match declaration.group(group) {
        None => {
            found.insert(format!("{what} on unknown group `{group}`"));
        }
        Some(known) if !has_port(known, port) => {
            found.insert(format!(
                "{what} on port `{port}`, which `{group}` does not have"
            ));
        }
        Some(_) => {}
    };
    for endpoint in &declaration.endpoints {
        if let Some((group, port)) = endpoint.group() {
            listens(format!("the endpoint `{}`", endpoint.name), group, port);
        }
    }
    for front in &declaration.fronts {
        let backend = &front.endpoint;
        listens(
            format!(
                "a front of `{}` of `{}`",
                backend.endpoint, backend.component
            ),
            &front.group,
            &front.port,
        );
    }
    for group in &declaration.groups {
        for port in &group.peer_ports {
            listens("peers".to_owned(), &group.name, port);
        }
    }
    for need in &declaration.needs {
        if declaration.group(&need.group).is_none() {
            let wanted = &need.endpoint;
            found.insert(format!(
                "a need of `{}` of `{}` for unknown group `{}`",
                wanted.endpoint, wanted.component, need.group,
            ));
        }
    }
    let members = declaration.groups.iter().flat_map(|group| &group.members);
    let counted = declaration.survival.iter().flat_map(|rule| &rule.of);
    let unknown = missing_from(counted, members.map(|member| &member.name));
    for survival in &declaration.survival {
        if let Some(unknown_member) = survival.of.iter().find(|member| unknown.contains(member)) {
            found.insert(format!(
                "a survival rule with unknown member `{unknown_member}`"
            ));
        }
    }
    found
}
