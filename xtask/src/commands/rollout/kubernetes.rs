//! The rollout of a cluster on K3S: what the book says about its start, and then the check of each component.
//!
//! In: a plan. Out: stages. Each line may be repeated, so the first start and every later change are the same ones: hosts that have what
//! they need are left as they are, and Kubernetes replaces the members that differ.

use camino::Utf8Path;
use lurus_spec::plan::Plan;
use lurus_spec::targets::Target;
use lurus_spec::targets::encryption::{self, States};
use lurus_spec::targets::k3s::K3s;

use super::carry_out::Shell;
use super::checks::checks;
use super::encryption::Pass;
use super::steps::{Stage, Step};
use crate::outcome::Failure;

/// Each line is a shell of its own, and the first ones write this file.
const CREDENTIALS: &str = "[ ! -e kubeconfig ] || export KUBECONFIG=\"$PWD/kubeconfig\"\n";

/// How far the pods are encrypted. Without credentials, K3S is not installed yet.
pub(super) fn states(root: &Utf8Path, plan: &Plan) -> Result<States, Failure> {
    if !root.join("kubeconfig").exists() && std::env::var_os("KUBECONFIG").is_none() {
        return Ok(States::new());
    }
    let shell = Shell {
        folder: root,
        first: CREDENTIALS.to_owned(),
    };
    let answer = shell.ask(&encryption::of_pods(plan)).map_err(|why| {
        Failure::Machine(format!(
            "nothing was changed: Kubernetes does not answer: {why}; see `kubectl get nodes`, or delete `kubeconfig` and unset KUBECONFIG if the hosts are fresh"
        ))
    })?;
    Ok(encryption::states(plan, &answer))
}

pub(super) fn stages(plan: &Plan, pass: &Pass) -> Vec<Stage> {
    let first = [pass.questions(&K3s, plan), pass.orders(&K3s, plan)].into_iter();
    let first = first.flat_map(|stage| stage.steps);
    let first = first.map(|step| (step.says, step.lines));
    let steps = Target::start(&K3s, plan).into_iter();
    // What this program does, it has done before.
    let steps = steps.filter(|step| !step.command.starts_with("cargo xtask "));
    let steps = steps.map(|step| {
        let says = step.says.to_string();
        let first = says.split(['.', ':']).next().unwrap_or_default();
        (first.to_owned(), vec![format!("set -e\n{}", step.command)])
    });
    let order = plan.order.iter().map(|turn| &turn.component);
    let checks = order.map(|component| {
        let says = format!("{component} is whole");
        (says, checks(&K3s, plan, component))
    });
    let all = first.chain(steps).chain(checks);
    let all = all.filter(|(_, lines)| !lines.is_empty());
    let all = all.map(|(says, lines)| {
        let lines = lines.into_iter();
        let lines = lines.map(|line| format!("{CREDENTIALS}{line}"));
        Stage::of(vec![Step {
            says,
            lines: lines.collect(),
        }])
    });
    all.collect()
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use lurus_spec::plan::Platform as _;

    use super::*;

    #[test]
    fn hosts_come_first_then_manifests_and_then_each_check() {
        let mut clusters = released::clusters();
        clusters.retain(|cluster| cluster.name.value.as_str() == "minimal");
        let compiled = lurus_spec::compile(&clusters[0]).unwrap();
        let stages = stages(&compiled.plans[K3s.name()], &Pass::default());
        let steps: Vec<&Step> = stages.iter().flat_map(|stage| &stage.steps).collect();
        let at = |text: &str| {
            let mut steps = steps.iter();
            let found = steps.position(|step| step.lines.iter().any(|line| line.contains(text)));
            found.unwrap_or_else(|| panic!("no step has {text}"))
        };
        assert!(at("get.k3s.io") < at("kubectl apply -k"));
        assert!(at("kubectl apply -k") < at("patronictl"));
        for step in steps {
            for line in &step.lines {
                let read = Command::new("sh").args(["-nc", line]).status().unwrap();
                assert!(read.success(), "{}: {line}", step.says);
            }
        }
    }
}
