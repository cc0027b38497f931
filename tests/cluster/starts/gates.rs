//! The gates that a rollout waits for, asked of the real programs.

use std::collections::BTreeSet;
use std::time::Duration;

use lurus_e2e::local_test::LocalTest;
use lurus_e2e::runbook::RunbookStep;
use lurus_e2e::shell::LocalShell;
use lurus_e2e::wait;
use lurus_spec::literal::Name;
use lurus_spec::model::Described as _;
use lurus_spec::plan::{Instruction, Plan};
use lurus_spec::prelude::Prometheus;
use lurus_spec::targets::local::Local;

/// The members that this machine cannot run as they are described.
pub(super) struct UnavailableMembers {
    pub(super) images: BTreeSet<String>,
    pub(super) metrics: BTreeSet<String>,
}

/// Waits until a component has passed each of its gates.
pub(super) async fn wait_for_gates(
    drill: &mut LocalTest,
    shell: &LocalShell,
    plan: &Plan,
    (component, kind): (&Name, &str),
    unavailable: &UnavailableMembers,
) {
    for gated in plan.gates(component) {
        let title = format!("gate of {component}: {}", gated.gate.claim);
        // The gate of Prometheus is about all of its targets.
        let needed: Vec<&String> = if kind == Prometheus::KIND {
            unavailable.images.union(&unavailable.metrics).collect()
        } else {
            let members = gated.actions.iter().map(|(member, _)| member.as_str());
            members
                .filter_map(|member| unavailable.images.get(member))
                .collect()
        };
        if let Some(member) = needed.first() {
            drill
                .results
                .record_skip(&title, &format!("it needs {member}"));
            continue;
        }
        let instruction = Instruction {
            description: title.clone().into(),
            actions: gated.actions.to_vec(),
            expect: Some(gated.expect.to_owned()),
            stop_marker: None,
            gate: None,
        };
        let step = RunbookStep::new(&Local, plan, &instruction);
        let ask = async || {
            let printed = step.execute(async |line| shell.run_command(&line.command).await);
            printed.await.map(drop)
        };
        let outcome = wait::until(&title, drill.limits.rejoin, Duration::from_secs(5), ask).await;
        drill.results.check(component.as_str(), &title, outcome);
    }
}
