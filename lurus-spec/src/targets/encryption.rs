//! Asks what runs how far it is encrypted, and carries out the orders of a step.
//!
//! In: a plan. Out: lines for a shell, and what their answer says. It knows no product.

use std::collections::{BTreeMap, BTreeSet};

use crate::literal::Name;
use crate::model::{Encryption, Identity};
use crate::plan::{MemberAction, MemberCommand, Plan, Workload};
use crate::targets::client_auth::{CLIENT_AUTH, client_auth};
use crate::targets::compose::Container;
use crate::targets::{Target, shell};

/// The states that the members of each component are in: two, where a step was interrupted. Components without members are absent.
pub type States = BTreeMap<Name, BTreeSet<Encryption>>;

/// The command that prints each member on the engine of this machine, with its state if it serves TLS.
pub fn container_states_command(identity: Identity<'_>) -> String {
    let labels = [
        "com.docker.compose.service",
        &identity.label("encryption"),
        &identity.label(CLIENT_AUTH),
    ];
    let format = labels.map(|label| format!("{{{{.Label \"{label}\"}}}}"));
    let list = Container::list_args_with_format(Some(&identity.project()), &format.join(" "));
    shell::line(std::iter::once("docker".to_owned()).chain(list))
}

/// The same for pods, which are named after their group.
pub fn pod_states_command(plan: &Plan) -> String {
    let (space, word) = (plan.identity().project(), plan.identity().label_prefix());
    let label = |name: &str| format!("{{.metadata.labels.{name}}}");
    let (group, state, auth) = (
        label(r"app\.kubernetes\.io/name"),
        label(&format!("{word}/encryption")),
        label(&format!("{word}/{CLIENT_AUTH}")),
    );
    let each = format!(r#"jsonpath={{range .items[*]}}{group} {state} {auth}{{"\n"}}{{end}}"#);
    shell::line(["kubectl", "-n", &space, "get", "pods", "-o", &each])
}

/// One line of what these commands printed.
struct RunningState<'p> {
    group: &'p Workload,
    state: Encryption,
    authenticates_clients: bool,
}

fn parse_running_states<'p>(plan: &'p Plan, output: &str) -> Vec<RunningState<'p>> {
    let members = plan.members().map(|(group, member)| (&member.name, group));
    let groups = plan.workloads.iter().map(|group| (&group.name, group));
    let named = members.chain(groups);
    let named: BTreeMap<&str, _> = named.map(|(name, group)| (name.as_str(), group)).collect();
    let lines = output.lines().filter_map(|line| {
        let mut words = line.split_whitespace();
        Some(RunningState {
            group: named.get(words.next()?).copied()?,
            state: words
                .next()
                .and_then(Encryption::named)
                .unwrap_or(Encryption::Off),
            authenticates_clients: words.next().is_some(),
        })
    });
    lines.collect()
}

/// The plan in the order that is safe for what these commands printed. A store that is about to demand client certificates or a token is updated
/// after its clients, because the running ones may present none.
pub fn clients_before_authentication(plan: &Plan, output: &str) -> Plan {
    let open = parse_running_states(plan, output).into_iter();
    let open =
        open.filter(|one| !one.authenticates_clients && client_auth(plan, one.group).is_some());
    let stores = BTreeMap::from_iter(open.map(|one| (&one.group.component, &one.group.token)));
    let mut ordered = plan.clone();
    for (store, token) in stores {
        // Those that only observe it do not start after it.
        let has_token = |component: &Name| {
            let groups = plan.workloads.iter();
            let groups = groups.filter(|group| &group.component == component);
            let mut secrets = groups.flat_map(Workload::secrets);
            secrets.any(|(secret, _)| Some(secret) == token.as_ref())
        };
        let order = &mut ordered.order;
        let store_position = order.iter().position(|step| &step.component == store);
        let last_client = order
            .iter()
            .rposition(|step| step.after.contains(store) || has_token(&step.component));
        if let Some((store_position, last)) = store_position
            .zip(last_client)
            .filter(|(store_position, last)| store_position < last)
        {
            order[store_position..=last].rotate_left(1);
        }
    }
    ordered
}

/// Reads the states from what these commands printed.
pub fn parse_states(plan: &Plan, output: &str) -> States {
    let mut of_groups: BTreeMap<(&Name, &Name), BTreeSet<Encryption>> = BTreeMap::new();
    for RunningState { group, state, .. } in parse_running_states(plan, output) {
        if plan.encryption_states.contains_key(&group.component) {
            let key = (&group.component, &group.name);
            of_groups.entry(key).or_default().insert(state);
        }
    }
    let mut states = States::new();
    for ((component, _), group_states) in of_groups {
        let all = states.entry(component.clone()).or_default();
        // Exporters and tasks have no state, whatever that of their servers is.
        if group_states.iter().any(|state| state.is_served()) {
            all.extend(group_states);
        }
    }
    for all in states.values_mut().filter(|all| all.is_empty()) {
        all.insert(Encryption::Off);
    }
    states
}

/// The command of an order, followed by that of its lookup and the pattern, if it has one.
pub fn ordered(target: &dyn Target, plan: &Plan, order: &MemberCommand) -> Vec<String> {
    let typed = |args: &Vec<String>| {
        let (_, member) = plan.member(&order.member)?;
        target.command(plan, member, &MemberAction::Run(args.clone()))
    };
    let lookup = order.lookup.iter();
    let lookup = lookup.flat_map(|lookup| [typed(&lookup.command), Some(lookup.line.clone())]);
    let all = std::iter::once(typed(&order.command)).chain(lookup);
    all.flatten().collect()
}
