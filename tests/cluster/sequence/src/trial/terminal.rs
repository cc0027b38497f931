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
use crate::requests::{Kind, announced, now};
use crate::step::{Disturbance, Moment, Operation};

/// After so many seconds in one stage the operator presses Ctrl-C: if the cause is plain to see, and if not.
const FAULT_TIMEOUT: f64 = 90.0;
const TIMEOUT: f64 = 420.0;
/// The same for a check that waits for a host which has just died.
const DEAD_HOST_TIMEOUT: f64 = 45.0;
/// The seconds in which the virtual IP has moved, from the beginning of the stage that gives it up.
const VIRTUAL_IP_MOVE: f64 = 5.0;

impl Scenario<'_> {
    /// Types a line once, or as often as a disturbance `at each` stops it.
    pub(super) fn type_until_undisturbed(&mut self, line: &str) -> Result<Outcome> {
        let (repeats, drops) = (
            self.strikes_at(&Moment::Each),
            self.site.machines.path("drops"),
        );
        if repeats && self.is_disturbed_by(&Disturbance::LostAnswer) {
            self.strike(None)?;
        }
        loop {
            let outcome = self.type_line(line)?;
            let has_lost_answer = fs::remove_file(drops.join("lost")).is_ok();
            fs::remove_file(drops.join("current")).ok();
            if !repeats || outcome.succeeded() || (outcome.code.is_some() && !has_lost_answer) {
                if repeats && self.fault.has_struck {
                    self.fault.pass();
                }
                return Ok(outcome);
            }
        }
    }

    pub(super) fn type_line(&mut self, line: &str) -> Result<Outcome> {
        let before = self.snapshot()?;
        println!("$ {line}");
        self.fault.has_hit_command = false;
        // What a killed command leaves running would keep a pipe open.
        let path = self.site.machines.path("terminal");
        fs::remove_file(&path).ok();
        let mut command = self.site.shell(line);
        self.enable_predictions(&mut command)?;
        let mut child = command.stdout(File::create(&path)?).spawn()?;
        let text = self.watch(&mut child, BufReader::new(File::open(&path)?))?;
        let outcome = Outcome {
            line: line.to_owned(),
            text,
            code: child.wait()?.code(),
        };
        // Removing a lock ends no outage.
        if outcome.succeeded() && !line.ends_with("--unlock") {
            for (_, time) in &mut self.announced {
                time.end = time.end.min(now());
            }
        } else if outcome.is_refusal() {
            let result = self.changed_nothing(&before);
            self.note("refusal", result);
        }
        self.note("prediction", self.is_as_predicted(&outcome, &before));
        // A rotation changes the sealed secrets.
        self.site.commit()?;
        self.commands.push(outcome.clone());
        if outcome.code.is_none() {
            let result = self.interruption_is_known(&outcome);
            self.note("interruption", result);
        }
        let is_misused = outcome.code.is_some_and(|code| (2..128).contains(&code));
        ensure!(!is_misused, "`{line}` exits with {:?}", outcome.code);
        Ok(outcome)
    }

    /// Returns all that the command has printed.
    fn watch(&mut self, child: &mut Child, mut terminal: BufReader<File>) -> Result<String> {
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
                        self.announced.push((announced(&text), now()..f64::MAX));
                    }
                    let stops_only_edge = stage.title.starts_with("stop edge-1 on")
                        && text.contains("is the only member of edge");
                    let restarts_only_pg = self.step.operation == Operation::Single
                        && stage.title.starts_with("pg-1, pg-exporter-1 on")
                        && text.contains("is the only member of pg");
                    if stops_only_edge || restarts_only_pg {
                        self.announced.push((&Kind::ALL, now() - 1.0..f64::MAX));
                    }
                    if self.moves_virtual_ip(&text, &stage) {
                        self.announced
                            .push((&Kind::ALL, now()..now() + VIRTUAL_IP_MOVE));
                    }
                    if !has_ended && self.is_due(&stage) {
                        self.fault.stage = stage.number;
                        self.strike(Some(child))?;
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
        match self.fault.next_moment() {
            Some(Moment::Each) => {
                self.is_disturbed_by(&Disturbance::Killed) && stage.number > self.fault.stage
            }
            _ if self.fault.ends_command() => false,
            Some(Moment::Percent(share)) => stage.number * 100 >= share * stage.of,
            Some(Moment::Title(text)) => stage.title.contains(text),
            Some(Moment::Start | Moment::End) | None => false,
        }
    }
}

pub(super) fn interrupt(child: &Child) -> Result<()> {
    println!("^C");
    output(Command::new("kill").args(["-INT", &child.id().to_string()])).map(drop)
}
