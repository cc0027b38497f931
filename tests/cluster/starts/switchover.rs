//! The manual switchover of streaming replication, typed from the runbook while clients write. No acknowledged write may be lost.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use camino::Utf8Path;
use lurus_e2e::local_test::LocalTest;
use lurus_e2e::runbook::{Line, RunbookStep, procedures};
use lurus_e2e::service::FailureMode;
use lurus_e2e::shell::LocalShell;
use lurus_e2e::wait::INTERVAL;
use lurus_e2e::{lane, wait};
use lurus_spec::Compiled;
use lurus_spec::plan::{Platform as _, ProcedureKind};
use lurus_spec::targets::Target as _;
use lurus_spec::targets::local::Local;

use super::backups;

/// The steps of an operator who follows the cluster's runbook. Members are stopped in order, not killed.
pub(super) struct Procedure {
    /// Its purpose.
    pub(super) title: String,
    /// The folder in which its commands run.
    pub(super) directory: PathBuf,
    /// Its steps, in order.
    pub(super) steps: Vec<RunbookStep>,
}

/// Follows a procedure while clients write, waits until every member has rejoined, and reads everything back.
pub(super) async fn follow_procedure(drill: &mut LocalTest, procedure: &Procedure) -> Result<()> {
    drill.open_lanes(FailureMode::Stopped).await?;
    let title = &procedure.title;
    eprintln!("{title}");
    lane::start(&mut drill.lanes, "the procedure", drill.limits.others).await?;
    let (first, shell) = (Instant::now(), LocalShell(procedure.directory.clone()));
    for (number, step) in (1..).zip(&procedure.steps) {
        eprintln!("  {number}. {}", step.description);
        let outcome = step
            .execute(async |line| shell.run_command(&line.command).await)
            .await
            .map(drop);
        let failed = outcome.is_err();
        let done = format!("{title}: step {number}");
        drill.results.check("", &done, outcome);
        if failed {
            bail!("skipped the rest of the procedure");
        }
    }
    let bound = drill.limits.rejoin;
    let last = Instant::now();
    let health = drill.wait_healthy(bound).await;
    let done = format!("{title}: every member has joined and is up to date");
    drill.results.check("", &done, health);
    let what = "every client gets answers after the procedure";
    let recovered = async || lane::ensure_recovered(&drill.lanes, last);
    let recovered = wait::until(what, drill.limits.others, INTERVAL, recovered).await;
    let done = format!("{title}: writes work afterwards");
    drill.results.check("", &done, recovered);
    lane::stop(&mut drill.lanes).await?;
    let window = (first, Instant::now());
    let longest = lane::longest_pause(drill.lanes.iter(), window, bound);
    let longest = longest.map_or(Duration::ZERO, |(pause, _)| pause);
    let event = "longest pause of writes";
    drill.results.record_duration(title, event, longest, bound);
    drill.read_back(&format!("after: {title}")).await;
    Ok(())
}

/// The procedure that moves a role of `component` to another member. Below `root`, the folder `generated` has the generated
/// files, and the folder `new` has those of the description that the procedure asks for. The backups are tested too,
/// before and after the role has moved.
pub(super) fn procedure(compiled: &Compiled, component: &str, root: &Utf8Path) -> Procedure {
    let plan = &compiled.plans[Local.name()];
    let mut procedures = procedures(plan, component);
    let procedure = procedures.find(|candidate| candidate.kind == ProcedureKind::Switchover);
    let procedure = procedure.expect("the component says how to switch over");
    let [mut steps, after] = backups::surrounding_steps(plan, component);
    for step in &procedure.steps {
        let mut step = RunbookStep::new(&Local, plan, step);
        if step.lines.is_empty() {
            step.lines = switch_description_commands(compiled);
        }
        steps.push(step);
    }
    steps.extend(after);
    Procedure {
        title: procedure.title.to_string(),
        directory: root.into(),
        steps,
    }
}

/// What to type where a step only asks for another description: its files replace the old ones, and the cluster is started with them
/// in the same way as the first time.
fn switch_description_commands(compiled: &Compiled) -> Vec<Line> {
    let name = &compiled.name;
    let copy =
        format!("cp --recursive --remove-destination new/generated/{name}/. generated/{name}");
    let mut up = Local.start(&compiled.plans[Local.name()]).into_iter();
    let up = up.find(|step| step.command.starts_with("docker compose"));
    // `--wait` would give up at a member that has not yet recovered.
    let up = up.map(|step| step.command.replace("--wait", "-d"));
    let lines = [copy].into_iter().chain(up);
    lines
        .map(|command_line| Line::new(name, command_line))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_switchover_asks_for_the_other_description_between_backups() {
        let compiled = lurus_spec::compile(&super::super::clusters::before_switchover()).unwrap();
        let procedure = procedure(&compiled, "pg", "/x".into());
        let lines = procedure.steps.iter().flat_map(|step| &step.lines);
        let command_lines: Vec<&str> = lines.map(|line| line.command.as_str()).collect();
        let at = |text| {
            command_lines
                .iter()
                .position(|line| line.contains(text))
                .unwrap()
        };
        let copied = at("cp --recursive --remove-destination new/generated/switchover/.");
        assert!(command_lines[copied + 1].starts_with("docker compose"));
        assert!(at("DROP TABLE") < copied && copied < command_lines.len() - 2);
        assert!(
            command_lines.last().unwrap().contains("-try"),
            "{command_lines:?}"
        );
    }
}
