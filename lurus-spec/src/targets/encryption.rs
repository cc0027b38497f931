//! Asks what runs how far it is encrypted, and carries out the orders of a step.
//!
//! In: a plan. Out: lines for a shell, and what their answer says. It knows no product.

use std::collections::{BTreeMap, BTreeSet};

use crate::literal::Name;
use crate::model::{Encryption, Identity};
use crate::plan::{Act, Order, Plan};
use crate::targets::compose::Container;
use crate::targets::{Target, shell};

/// The states that the members of each component are in: two, where a step was interrupted. Components without members are absent.
pub type States = BTreeMap<Name, BTreeSet<Encryption>>;

/// The command that prints each member on the engine of this machine, with its state if it serves TLS.
pub fn of_containers(identity: Identity<'_>) -> String {
    let labels = ["com.docker.compose.service", &identity.label("encryption")];
    let format = labels.map(|label| format!("{{{{.Label \"{label}\"}}}}"));
    let list = Container::list_as(Some(&identity.project()), &format.join(" "));
    shell::line(std::iter::once("docker".to_owned()).chain(list))
}

/// The same for pods, which are named after their group.
pub fn of_pods(plan: &Plan) -> String {
    let (space, word) = (plan.identity().project(), plan.identity().word());
    let label = |name: &str| format!("{{.metadata.labels.{name}}}");
    let (group, state) = (
        label(r"app\.kubernetes\.io/name"),
        label(&format!("{word}/encryption")),
    );
    let each = format!(r#"jsonpath={{range .items[*]}}{group} {state}{{"\n"}}{{end}}"#);
    shell::line(["kubectl", "-n", &space, "get", "pods", "-o", &each])
}

/// Reads what these commands printed.
pub fn states(plan: &Plan, answer: &str) -> States {
    let members = plan.members().map(|(group, member)| (&member.name, group));
    let groups = plan.workloads.iter().map(|group| (&group.name, group));
    let named = members.chain(groups);
    let named: BTreeMap<&str, _> = named.map(|(name, group)| (name.as_str(), group)).collect();
    let mut of_groups: BTreeMap<(&Name, &Name), BTreeSet<Encryption>> = BTreeMap::new();
    for line in answer.lines() {
        let (name, state) = line.split_once(' ').unwrap_or((line, ""));
        let group = named.get(name);
        if let Some(group) = group.filter(|group| plan.encrypted.contains_key(&group.component)) {
            let state = Encryption::named(state.trim()).unwrap_or_default();
            let key = (&group.component, &group.name);
            of_groups.entry(key).or_default().insert(state);
        }
    }
    let mut states = States::new();
    for ((component, _), own) in of_groups {
        let all = states.entry(component.clone()).or_default();
        // Exporters and tasks have no state, whatever that of their servers is.
        if own.iter().any(|state| state.is_served()) {
            all.extend(own);
        }
    }
    for all in states.values_mut().filter(|all| all.is_empty()) {
        all.insert(Encryption::Off);
    }
    states
}

/// The command of an order, followed by that of its lookup and the pattern, if it has one.
pub fn ordered(target: &dyn Target, plan: &Plan, order: &Order) -> Vec<String> {
    let typed = |words: &Vec<String>| {
        let (_, member) = plan.member(&order.member)?;
        target.command(plan, member, &Act::Run(words.clone()))
    };
    let lookup = order.lookup.iter();
    let lookup = lookup.flat_map(|lookup| [typed(&lookup.command), Some(lookup.line.clone())]);
    let all = std::iter::once(typed(&order.command)).chain(lookup);
    all.flatten().collect()
}
