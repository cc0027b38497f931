//! Types a command, and watches its progress for the moment of the disturbance.

use std::fs::File;
use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command};
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Result, ensure};
use fs_err as fs;

use super::Scenario;
use crate::machines::output;
use crate::output::{Outcome, Stage, is_preparation};
use crate::requests::{Kind, announced_failures, now};
use crate::step::{Disturbance, Operation, Trigger};

/// After so many seconds in one stage the operator presses Ctrl-C: if the cause is plain to see, and if not.
const FAULT_TIMEOUT: f64 = 90.0;
const TIMEOUT: f64 = 420.0;
/// The same for a check that waits for a host which has just died.
const DEAD_HOST_TIMEOUT: f64 = 45.0;
/// The seconds in which the virtual IP has moved, from the beginning of the stage that gives it up.
const VIRTUAL_IP_MOVE_SECONDS: f64 = 5.0;

impl Scenario<'_> {
    /// Types a line once, or as often as a disturbance `at each` stops it.
    pub(super) fn run_until_undisturbed(&mut self, line: &str) -> Result<Outcome> {
        let (repeats, drops) = (
            self.is_next_trigger(&Trigger::EachStage),
            self.site.machines.path("drops"),
        );
        if repeats && self.is_disturbed_by(&Disturbance::LostAnswer) {
            self.inject_disturbance(None)?;
        }
        loop {
            let outcome = self.run_command(line)?;
            let has_lost_answer = fs::remove_file(drops.join("lost")).is_ok();
            fs::remove_file(drops.join("current")).ok();
            if !repeats || outcome.succeeded() || (outcome.exit_code.is_some() && !has_lost_answer)
            {
                if repeats && self.fault.was_injected {
                    self.fault.advance();
                }
                return Ok(outcome);
            }
        }
    }

    pub(super) fn run_command(&mut self, line: &str) -> Result<Outcome> {
        let before = self.take_snapshot()?;
        println!("$ {line}");
        self.fault.has_hit_command = false;
        // What a killed command leaves running would keep a pipe open.
        let path = self.site.machines.path("terminal");
        fs::remove_file(&path).ok();
        let mut command = self.site.shell(line);
        self.enable_predictions(&mut command)?;
        let mut child = command.stdout(File::create(&path)?).spawn()?;
        let text = self.watch_command(&mut child, BufReader::new(File::open(&path)?))?;
        let outcome = Outcome {
            command_line: line.to_owned(),
            text,
            exit_code: child.wait()?.code(),
        };
        // Removing a lock ends no outage.
        if outcome.succeeded() && !line.ends_with("--unlock") {
            for (_, time) in &mut self.announced_failures {
                time.end = time.end.min(now());
            }
        } else if outcome.is_refusal() {
            let result = self.check_nothing_changed(&before);
            self.record_check("refusal", result);
        }
        self.record_check("prediction", self.check_predictions(&outcome, &before));
        // A rotation changes the sealed secrets.
        self.site.commit()?;
        self.commands.push(outcome.clone());
        if outcome.exit_code.is_none() {
            let result = self.check_interruption_reported(&outcome);
            self.record_check("interruption", result);
        }
        let is_misused = outcome
            .exit_code
            .is_some_and(|code| (2..128).contains(&code));
        ensure!(!is_misused, "`{line}` exits with {:?}", outcome.exit_code);
        Ok(outcome)
    }

    /// Returns all that the command has printed.
    fn watch_command(
        &mut self,
        child: &mut Child,
        mut terminal: BufReader<File>,
    ) -> Result<String> {
        let (mut text, mut line) = (String::new(), String::new());
        let (mut last_progress, mut has_begun) = (now(), false);
        loop {
            let has_ended = child.try_wait()?.is_some();
            while terminal.read_line(&mut line)? > 0 && line.ends_with('\n') {
                print!("{line}");
                if !line.trim_start().starts_with("still: ") {
                    last_progress = now();
                }
                if let Some(stage) = Stage::parse(&line) {
                    self.stages.push((now(), stage.title.to_owned()));
                    let is_noticed = stage.number > 0 && !is_preparation(stage.title);
                    if is_noticed && !std::mem::replace(&mut has_begun, true) {
                        self.announced_failures
                            .push((announced_failures(&text), now()..f64::MAX));
                    }
                    let stops_only_edge = stage.title.starts_with("stop edge-1 on")
                        && text.contains("is the only member of edge");
                    let restarts_only_pg = self.step.operation == Operation::Single
                        && stage.title.starts_with("pg-1, pg-exporter-1 on")
                        && text.contains("is the only member of pg");
                    if stops_only_edge || restarts_only_pg {
                        self.announced_failures
                            .push((&Kind::ALL, now() - 1.0..f64::MAX));
                    }
                    if self.moves_virtual_ip(&text, &stage) {
                        self.announced_failures
                            .push((&Kind::ALL, now()..now() + VIRTUAL_IP_MOVE_SECONDS));
                    }
                    if !has_ended && self.is_due(&stage) {
                        self.fault.stage = stage.number;
                        self.inject_disturbance(Some(child))?;
                    }
                }
                text += &std::mem::take(&mut line);
            }
            if has_ended {
                return Ok(text + &line);
            }
            let is_waiting = self
                .stages
                .last()
                .is_some_and(|(_, title)| title.starts_with("wait until"));
            let is_hopeless = is_waiting && self.fault.has_dead_host && self.fault.has_hit_command;
            let timeout = match self.fault.is_persistent() {
                true if is_hopeless => DEAD_HOST_TIMEOUT,
                true => FAULT_TIMEOUT,
                false => TIMEOUT,
            };
            if now() - last_progress > timeout {
                interrupt(child)?;
                last_progress = now();
            }
            sleep(Duration::from_millis(50));
        }
    }

    /// Whether the plan has said that this stage may cut the connections to the virtual IP.
    fn moves_virtual_ip(&self, plan: &str, stage: &Stage<'_>) -> bool {
        let is_vacated =
            self.site.description.is_light && stage.title.contains("gives up any virtual IP");
        is_vacated
            || self.intent.hosts.iter().any(|host| {
                stage.title == format!("the members on {host} stop")
                    && plan.contains(&format!("if {host} has the virtual IP"))
            })
    }

    fn is_due(&self, stage: &Stage<'_>) -> bool {
        match self.fault.next_trigger() {
            Some(Trigger::EachStage) => {
                self.is_disturbed_by(&Disturbance::Killed) && stage.number > self.fault.stage
            }
            _ if self.fault.ends_command() => false,
            Some(Trigger::Percent(share)) => stage.number * 100 >= share * stage.total,
            Some(Trigger::Title(text)) => stage.title.contains(text),
            Some(Trigger::Start | Trigger::End) | None => false,
        }
    }
}

pub(super) fn interrupt(child: &Child) -> Result<()> {
    println!("^C");
    output(Command::new("kill").args(["-INT", &child.id().to_string()])).map(drop)
}
