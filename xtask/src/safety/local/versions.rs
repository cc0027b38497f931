//! Keeps Compose from starting a version of a store on data that it cannot read.

use std::collections::BTreeSet;

use lurus_spec::Compiled;
use lurus_spec::plan::Plan;
use lurus_spec::targets::hosts::shell_line;

use crate::changes::danger::{Obstacle, image_dangers};
use crate::system::outcome::{Failure, refuse};

/// The command that prints a line `MEMBER IMAGE` for each container that runs.
pub(crate) fn list_images_command(plan: &Plan) -> String {
    let project = format!(
        "label=com.docker.compose.project={}",
        plan.identity().project()
    );
    let format = r#"{{.Label "com.docker.compose.service"}} {{.Image}}"#;
    shell_line(&[
        "docker",
        "ps",
        "--filter",
        &project,
        "--filter",
        "status=running",
        "--format",
        format,
    ])
}

pub(crate) fn check(compiled: &Compiled, plan: &Plan, containers: &str) -> Result<(), Failure> {
    let dangers = containers.lines().filter_map(|line| {
        let (member, image) = line.split_once(' ')?;
        let (group, _) = plan.member(&member.parse().ok()?)?;
        Some(image_dangers(compiled, plan, group, image))
    });
    let refusals = dangers
        .flatten()
        .filter_map(|danger| match danger.obstacle? {
            Obstacle::Impossible(steps) => Some(format!(
                "{}: {steps}; or delete the local data with `cargo xtask down {} --volumes`",
                danger.text, danger.cluster
            )),
            Obstacle::Manual(_) => None,
        });
    refuse(Vec::from_iter(BTreeSet::from_iter(refusals)))
}

#[cfg(test)]
mod tests {
    use crate::fixture::template::TEMPLATE;

    #[test]
    fn only_another_major_version_of_postgresql_is_refused() {
        let compiled = &TEMPLATE.compiled[0];
        let refused = [16, 18].map(|major| {
            let running = format!("pg-1 ghcr.io/lurus/patroni:4.0.0-pg{major}\n");
            super::check(compiled, &compiled.plans["hosts"], &running).is_err()
        });
        assert_eq!(refused, [true, false]);
    }
}
