//! The whole plan of a rotation. The command builds it round by round, because a restart may move the primary.

use std::collections::BTreeMap;

use super::super::change::changes;
use super::super::cluster::RunningCluster;
use super::*;
use crate::deploy::runtime;
use crate::deploy::session::listing;
use crate::fixture::template::{TEMPLATE, assert_plan, shell};

#[test]
fn all_passwords() {
    let compiled = &TEMPLATE.compiled[0];
    let (plan, shell) = (&compiled.plans[On::Hosts.name()], shell("/".into()));
    let cluster = RunningCluster {
        compiled,
        plan,
        on: On::Hosts,
        runtime: &*runtime::of(On::Hosts, plan),
        ask: &|line| shell.ask(line),
        shell: &shell,
    };
    let variables = plan.secrets.iter().map(|secret| secret.name.env_name());
    let values = variables.map(|name| (name.to_string(), "old".to_owned()));
    let (begun, written) = (BTreeMap::new(), BTreeMap::new());
    let mut changes = changes(
        plan,
        ".env".into(),
        &[],
        &values.collect(),
        &begun,
        &written,
    )
    .unwrap();

    changes
        .iter_mut()
        .for_each(|change| change.use_temporary_login(plan));
    changes.sort_by_key(Change::restarts_as_usual);

    let (mut stages, mut progress) = (Vec::new(), cluster.begin());
    for round in turns(&changes).chunk_by(is_one_restart) {
        let SharedTask { step, of } = &round[0];
        if step.tells.is_some() {
            let title = format!(
                "{} for {}{}",
                changes[of[0]].name, step.member.name, step.purpose
            );
            stages.push(Stage::alone(title, Vec::new()));
            continue;
        }
        if step.recreation == Recreation::Deferred {
            stages.push(cluster.defer(round.iter().map(|shared| shared.step.member)));
            continue;
        }
        let members = round.iter().map(|SharedTask { step, .. }| Restart {
            workload: step.workload,
            member: step.member,
            reason: Reason::Secrets,
            is_running: step.workload.kind == Kind::Service,
        });
        let members: Vec<Restart<'_>> = members.collect();
        stages.extend(cluster.restart(&members, &mut progress, false).unwrap());
    }
    stages.push(cluster.healthy(progress.restarted.iter(), &progress));
    stages.retain(|stage| !stage.steps.is_empty());
    assert_plan("rotation", &listing("shop", &stages));
}
