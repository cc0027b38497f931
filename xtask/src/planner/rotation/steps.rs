//! The steps by which a secret gets a new value.
//!
//! In: a plan, with what products know about their secrets. Out: who is told or recreated, in order. Nothing is run here.

use std::collections::BTreeSet;

use lurus_spec::literal::{Name, SecretName};
use lurus_spec::plan::{Kind, Member, Plan, RotationStep, Secret, Workload};

/// Steps that belong together.
#[derive(Clone, Debug)]
pub(super) struct Phase<'p> {
    /// What they do.
    pub(super) description: String,
    pub(super) steps: Vec<Task<'p>>,
}

/// Something that is done to one member.
#[derive(Clone, Copy, Debug)]
pub(super) struct Task<'p> {
    pub(super) workload: &'p Workload,
    pub(super) member: &'p Member,
    /// The command that it is told both values by; `None` if it is recreated with the new one.
    pub(super) update_command: Option<&'p [String]>,
    pub(super) recreation: Recreation,
    /// The end of its title, if a member is told several things.
    pub(super) purpose: &'static str,
}

/// How a member that is not told gets the new value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Recreation {
    Usual,
    /// With the name of the temporary login in its URLs.
    TemporaryLogin,
    /// It was told the value before, and is recreated only so that it matches its Compose service. A later change may do that.
    Deferred,
}

/// What clients notice while a secret changes.
pub(super) fn client_impact(plan: &Plan, secret: &Secret) -> String {
    plan.rotations.get(&secret.name).map_or_else(
        || {
            "Members that use it get a rolling restart. Until it has finished, members with the old value and members with the new one may reject each other."
                .to_owned()
        },
        |rotation| rotation.explanation.to_string(),
    )
}

/// The steps for a secret, in order.
pub(super) fn stages<'p>(plan: &'p Plan, secret: &Secret) -> Vec<Phase<'p>> {
    let readers = readers(plan, &secret.name);
    let Some(rotation) = plan.rotations.get(&secret.name) else {
        let is_own = |step: &Task<'_>| step.workload.component == secret.owner;
        let (own, others): (Vec<_>, Vec<_>) = readers.into_iter().partition(is_own);
        let stages = [
            (format!("Give it to the {} members", secret.owner), own),
            (CLIENTS.to_owned(), others),
        ];
        return non_empty_phases(stages);
    };
    let recreated = rotation
        .steps
        .iter()
        .flat_map(|rotation_step| match rotation_step {
            RotationStep::Recreate { members, .. } => members.as_slice(),
            RotationStep::Exec { .. } | RotationStep::RecreateClients => &[],
        });
    let recreated: BTreeSet<&Name> = recreated.collect();
    let of = |members: &'p [Name], update_command: Option<&'p [String]>| {
        let members = members.iter().filter_map(|name| plan.member(name));
        let steps = members.map(move |(workload, member)| Task {
            workload,
            member,
            update_command,
            recreation: Recreation::Usual,
            purpose: "",
        });
        steps.collect::<Vec<_>>()
    };
    let clients = || {
        let clients = readers.iter().copied();
        let clients = clients.filter(|step| !recreated.contains(&step.member.name));
        (CLIENTS.to_owned(), clients.collect::<Vec<_>>())
    };
    let mut stages: Vec<(String, Vec<Task<'p>>)> = rotation
        .steps
        .iter()
        .map(|rotation_step| match rotation_step {
            RotationStep::Exec {
                description: says,
                members,
                command,
            } => (says.to_string(), of(members, Some(command.as_slice()))),
            RotationStep::Recreate {
                description: says,
                members,
            } => (says.to_string(), of(members, None)),
            RotationStep::RecreateClients => clients(),
        })
        .collect();
    // Nobody is left with the old value.
    if !rotation.steps.contains(&RotationStep::RecreateClients) {
        stages.push(clients());
    }
    non_empty_phases(stages)
}

const CLIENTS: &str = "Give it to everything else that uses it";

pub(super) fn non_empty_phases<'p>(
    stages: impl IntoIterator<Item = (String, Vec<Task<'p>>)>,
) -> Vec<Phase<'p>> {
    let stages = stages.into_iter().filter(|(_, steps)| !steps.is_empty());
    stages
        .map(|(description, steps)| Phase { description, steps })
        .collect()
}

/// Every member that reads a secret, in the order in which changes are applied; services before tasks, which use them.
fn readers<'p>(plan: &'p Plan, secret: &SecretName) -> Vec<Task<'p>> {
    let mut readers = Vec::new();
    for start_step in &plan.order {
        let workloads = plan.workloads.iter();
        let workloads = workloads.filter(|workload| workload.component == start_step.component);
        let mut workloads: Vec<&Workload> = workloads
            .filter(|workload| workload.secrets().any(|(name, _)| name == secret))
            .collect();
        workloads.sort_by_key(|workload| workload.kind != Kind::Service);
        for workload in workloads {
            readers.extend(workload.members.iter().map(|member| Task {
                workload,
                member,
                update_command: None,
                recreation: Recreation::Usual,
                purpose: "",
            }));
        }
    }
    readers
}
