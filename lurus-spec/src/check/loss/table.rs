//! The table of the failures that each component survives, independent of the cluster's claims.

use super::survivor_count;
use super::topology::{Condition, Domain, Topology};
use crate::component::Checked;
use crate::literal::Name;
use crate::localization::Words;
use crate::model::FailureDomain;

/// The failures that each component of a checked cluster survives, by component.
pub fn survival_table(checked: &Checked<'_>) -> Vec<SurvivalRow> {
    let topology = Topology::of(&checked.site, &checked.declarations);
    let mut domains = topology.domains(FailureDomain::Zone).into_iter();
    let has_zones = domains.any(|domain| matches!(domain, Domain::Zone(_)));
    let row = |component| {
        let (hosts, stopped_by) = tolerated_losses(&topology, component, FailureDomain::Host);
        let conditions = topology.conditions(component).iter();
        let without = topology.optional_dependencies(component).into_iter();
        let needed_by = topology.dependents(component).into_iter();
        SurvivalRow {
            component: component.clone(),
            conditions: conditions.map(serving_condition).collect(),
            hosts,
            zones: has_zones.then(|| tolerated_losses(&topology, component, FailureDomain::Zone).0),
            stopped_by,
            needs: topology.needs(component).cloned().collect(),
            optional_dependencies: without.cloned().collect(),
            needed_by: needed_by.cloned().collect(),
        }
    };
    topology.components().map(row).collect()
}

/// The failures that one component survives, for the runbook.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SurvivalRow {
    /// The component.
    pub component: Name,
    /// The conditions on its own members that must hold for it to serve.
    pub conditions: Vec<ServingCondition>,
    /// The number of hosts that may be lost at once, whichever they are. This includes the components that it needs.
    pub hosts: usize,
    /// The number of zones that may be lost at once; `None` if the inventory has no zones.
    pub zones: Option<usize>,
    /// The smallest loss of hosts that stops it, with the reason; `None` if no loss does.
    pub stopped_by: Option<MinimalOutage>,
    /// Components that it needs directly, with the balancers in front of them, by name.
    pub needs: Vec<Name>,
    /// Components that it uses but can work without, by name.
    pub optional_dependencies: Vec<Name>,
    /// Every component that stops with it, by name.
    pub needed_by: Vec<Name>,
}

/// A condition under which a component serves: a majority of servers, 2 of 3.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServingCondition {
    /// The members that are counted, in words.
    pub description: Words,
    /// How many of them must be alive.
    pub minimum: usize,
    /// The total number of them.
    pub total: usize,
}

/// The smallest loss that stops a component.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MinimalOutage {
    /// The hosts that are lost.
    pub hosts: Vec<String>,
    /// The component whose condition breaks, if it is not the component itself but one that it needs.
    pub cause: Option<Name>,
    /// The condition that breaks.
    pub condition: ServingCondition,
    /// The number of counted members that are left.
    pub survivors: usize,
}

/// The number of domains that may be lost, whichever they are, and the condition that the next loss breaks.
fn tolerated_losses<'a>(
    topology: &Topology<'a>,
    component: &'a Name,
    kind: FailureDomain,
) -> (usize, Option<MinimalOutage>) {
    let violated = topology
        .transitive_needs(component)
        .into_iter()
        .flat_map(|name| {
            let conditions = topology.conditions(name).iter();
            conditions.filter_map(move |condition| {
                Some((name, condition, topology.minimal_cut_set(condition, kind)?))
            })
        });
    // Of several equal losses this takes the first, whose cause is nearest to the component.
    let first = violated.min_by_key(|(_, _, lost)| lost.len());
    let Some((cause, condition, lost)) = first else {
        return (topology.domains(kind).len(), None);
    };
    let stopped_by = MinimalOutage {
        hosts: lost.iter().map(|share| share.domain.to_string()).collect(),
        cause: (cause != component).then(|| cause.clone()),
        survivors: survivor_count(condition, &lost),
        condition: serving_condition(condition),
    };
    (lost.len().saturating_sub(1), Some(stopped_by))
}

fn serving_condition(condition: &Condition<'_>) -> ServingCondition {
    ServingCondition {
        description: condition.description.as_ref().clone(),
        minimum: condition.minimum,
        total: condition.members.len(),
    }
}
