//! Follows a procedure: runs its commands step by step while clients write to every service.
//!
//! In: a [`Procedure`]. Out: checks and a measured time. This module does not know what the procedure is for: it runs each
//! command as written, and every acknowledged write must be found at the end.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use lurus_e2e::book::RunbookStep;
use lurus_e2e::drill::{Drill, INTERVAL};
use lurus_e2e::service::Hazard;
use lurus_e2e::shell::LocalShell;
use lurus_e2e::{lane, patience};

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
pub(super) async fn follow(drill: &mut Drill, procedure: &Procedure) -> Result<()> {
    drill.open_lanes(Hazard::Stopped).await?;
    let title = &procedure.title;
    eprintln!("{title}");
    lane::start(&mut drill.lanes, "the procedure", drill.bounds.others).await?;
    let (first, shell) = (Instant::now(), LocalShell(procedure.directory.clone()));
    for (number, step) in (1..).zip(&procedure.steps) {
        eprintln!("  {number}. {}", step.says);
        let outcome = step
            .follow(async |line| shell.types(&line.types).await)
            .await
            .map(drop);
        let failed = outcome.is_err();
        let done = format!("{title}: step {number}");
        drill.score.check("", &done, outcome);
        if failed {
            bail!("skipped the rest of the procedure");
        }
    }
    let bound = drill.bounds.rejoin;
    let last = Instant::now();
    let whole = drill.wait_whole(bound).await;
    let done = format!("{title}: every member has joined and is up to date");
    drill.score.check("", &done, whole);
    let what = "every client gets answers after the procedure";
    let recovered = async || lane::recovered(&drill.lanes, last);
    let recovered = patience::until(what, drill.bounds.others, INTERVAL, recovered).await;
    let done = format!("{title}: writes work afterwards");
    drill.score.check("", &done, recovered);
    lane::stop(&mut drill.lanes).await?;
    let during = (first, Instant::now());
    let longest = lane::longest_pause(drill.lanes.iter(), during, bound);
    let longest = longest.map_or(Duration::ZERO, |(pause, _)| pause);
    let event = "longest pause of writes";
    drill.score.measure(title, event, longest, bound);
    drill.read_back(&format!("after: {title}")).await;
    Ok(())
}
