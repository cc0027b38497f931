//! Carries out the stages of a change, or writes them as a script. Both run the same lines.
//!
//! In: stages. Out: progress on standard error, and the first failure, with what is where.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs::File;
use std::io::Write as _;
use std::os::unix::fs::FileExt as _;
use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use camino::Utf8Path;
use lurus_spec::ir::Plan;
use lurus_spec::targets::hosts::quoted;

use super::pause::{Pauses, watching};
use super::stage::{Stage, Step};
use crate::outcome::Failure;
use crate::remote::{self, each, last_line};
use crate::terminal::{ERROR, eprint};

/// Functions that lines call.
pub(crate) const FUNCTIONS: &str = concat!(
    include_str!("functions.sh"),
    include_str!("lock.sh"),
    include_str!("served.sh")
);

/// How lines run.
pub(crate) struct Shell<'a> {
    /// The folder with `generated`.
    pub(crate) folder: &'a Utf8Path,
    /// What each shell reads first: functions that lines call.
    pub(crate) prelude: String,
}

/// Secrets that a stage is about. Nothing that is printed shows them.
#[derive(Clone, Copy, Default)]
pub(crate) struct Secrets<'a> {
    pub(crate) values: &'a [&'a str],
    /// Whether the last line of each step reads them, one in each line of its input.
    pub(crate) are_read: bool,
}

/// How long a line may be silent before somebody wonders.
const SILENT: Duration = Duration::from_secs(20);

impl<'a> Shell<'a> {
    /// A shell that reaches the cluster of a plan.
    pub(crate) fn new(folder: &'a Utf8Path, plan: &Plan) -> Self {
        // Compose would prefer variables of this shell to the values in its `.env`.
        let secrets = plan.workloads.iter().flat_map(|group| group.secrets());
        let hidden = secrets.map(|(name, spelling)| format!(" {}", spelling.variable(name)));
        let hidden: String = hidden.collect::<BTreeSet<_>>().into_iter().collect();
        let prelude = format!(
            "{FUNCTIONS}{}unset time_limit{hidden}\n",
            remote::ssh_function(plan)
        );
        Self { folder, prelude }
    }

    /// Does every step. Stops after the first stage in which one has failed. Returns how long components had nobody who leads.
    pub(crate) fn all(&self, stages: &[Stage]) -> Result<Pauses, Failure> {
        self.all_hiding(stages, &[])
    }

    /// The same, with these secrets masked in what is printed.
    pub(crate) fn all_hiding(&self, stages: &[Stage], values: &[&str]) -> Result<Pauses, Failure> {
        let secrets = Secrets {
            values,
            are_read: false,
        };
        let (mut pauses, start) = (Pauses::default(), Instant::now());
        for (at, stage) in (1..).zip(stages) {
            let number = format!("{at}/{}", stages.len());
            let pause = self.carry_out(start, &number, stage, secrets)?;
            pauses.note(stage.watch.as_ref(), pause);
        }
        Ok(pauses)
    }

    /// What a line prints, or why it failed. It has to end soon.
    pub(crate) fn ask(&self, line: &str) -> Result<String, String> {
        let folder = quoted(&["cd", self.folder.as_str()]);
        let line = format!("{}{folder}\n{line}", self.prelude);
        remote::ask(&line, None, &BTreeSet::new())
    }

    /// Does the steps of a stage, and fails if one has failed. Returns how long nobody led.
    pub(crate) fn carry_out(
        &self,
        start: Instant,
        number: &str,
        stage: &Stage,
        secrets: Secrets<'_>,
    ) -> Result<Duration, Failure> {
        for step in &stage.steps {
            let (seconds, title) = (start.elapsed().as_secs(), &step.title);
            eprint(&format!("{seconds:>5} s  {number:>7}  {title}\n"));
        }
        let (reasons, pause) = watching(self, stage.watch.as_ref(), || {
            each(&stage.steps, |step| self.run(step, secrets).err())
        });
        let failures = stage.steps.iter().zip(reasons);
        let failures = failures.filter_map(|(step, why)| Some((step, why?)));
        let failures: Vec<_> = failures.collect();
        for (step, why) in &failures {
            let why = why.trim_end().replace('\n', "\n  ");
            eprint(&format!(
                "{ERROR}failed:{ERROR:#} {}\n  {why}\n",
                step.title
            ));
        }
        let Some((step, why)) = failures.first() else {
            return Ok(pause);
        };
        let last = last_line(why).unwrap_or("it printed nothing");
        if !stage.undo.is_empty() {
            let undo = Stage::of(stage.undo.clone());
            if let Err(Failure::Machine(why)) = self.carry_out(start, "undo", &undo, secrets) {
                eprint(&format!("{ERROR}not undone:{ERROR:#} {why}\n"));
            }
        }
        Err(Failure::Machine(format!(
            "stopped at step {number}, {}: {last}",
            step.title
        )))
    }

    /// Runs the lines of a step. The error has the failed line and the end of what it printed.
    fn run(&self, step: &Step, secrets: Secrets<'_>) -> Result<(), String> {
        let failed = |error: std::io::Error| format!("cannot run a shell: {error}");
        for (at, line) in (1..).zip(&step.lines) {
            // A file takes what it prints, since a full pipe would stop it.
            let printed = tempfile::tempfile().map_err(failed)?;
            let last = |count| {
                let text = last(&printed, count).map_err(failed)?;
                let values = secrets.values.iter();
                Ok::<_, String>(values.fold(text, |text, value| text.replace(value, "<secret>")))
            };
            let mut command = Command::new("sh");
            command
                .args(["-c", &format!("{}{line}", self.prelude)])
                .current_dir(self.folder);
            let reads = secrets.are_read && at == step.lines.len();
            command.stdin(if reads { Stdio::piped() } else { Stdio::null() });
            command.stdout(printed.try_clone().map_err(failed)?);
            command.stderr(printed.try_clone().map_err(failed)?);
            let mut child = command.spawn().map_err(failed)?;
            if let Some(mut input) = child.stdin.take() {
                // A command that does not read its input may have ended before.
                let _ = input.write_all((secrets.values.join("\n") + "\n").as_bytes());
            }
            let mut told = Instant::now();
            let status = loop {
                if let Some(status) = child.try_wait().map_err(failed)? {
                    break status;
                }
                if told.elapsed() > SILENT {
                    told = Instant::now();
                    let said = Some(last(1)?).filter(|line| !line.is_empty());
                    let said = said.map(|line| format!("; {line}")).unwrap_or_default();
                    eprint(&format!("{:>18}still: {}{said}\n", "", step.title));
                }
                thread::sleep(Duration::from_millis(50));
            };
            if !status.success() {
                return Err(format!("$ {line}\n{}", last(20)?));
            }
        }
        Ok(())
    }
}

/// The last lines of a file to which others write. Reading moves nobody's place in it.
fn last(file: &File, count: usize) -> std::io::Result<String> {
    let mut bytes = vec![0; usize::try_from(file.metadata()?.len()).unwrap_or(0)];
    let read = file.read_at(&mut bytes, 0)?;
    let text = String::from_utf8_lossy(&bytes[..read]).into_owned();
    let mut lines: Vec<&str> = text
        .lines()
        .filter(|line| !line.trim().is_empty())
        .collect();
    // A wait says the same again and again.
    lines.dedup();
    Ok(lines[lines.len().saturating_sub(count)..].join("\n"))
}

/// The stages as a script for a shell in the folder with `generated`. It begins with `prelude`, and stops at the first
/// failure.
pub(crate) fn script(command: &str, prelude: &str, stages: &[Stage]) -> String {
    let mut out = format!(
        "#!/bin/sh\n\
         # What `cargo xtask {command}` would do now. Run it in the folder that contains `generated`. It stops at the first failure,\n\
         # and may be repeated. Write it again if the hosts have changed since.\n\
         set -e\n\n\
         # together COMMAND…: runs commands at the same time, and fails if one does.\n\
         together() {{\n\
         \x20   running=\n\
         \x20   for command; do\n\
         \x20       (eval \"$command\") &\n\
         \x20       running=\"$running $!\"\n\
         \x20   done\n\
         \x20   failed=0\n\
         \x20   for each in $running; do wait \"$each\" || failed=1; done\n\
         \x20   return $failed\n\
         }}\n\n{prelude}"
    );
    for (at, stage) in (1..).zip(stages) {
        let title: Vec<&str> = stage.steps.iter().map(|step| step.title.as_str()).collect();
        let title = format!("{at}/{} {}", stages.len(), title.join("; "));
        out.push('\n');
        out.extend(
            stage
                .notes
                .iter()
                .map(|note| format!("# {}\n", note.replace('\n', " "))),
        );
        let _ = writeln!(out, "echo {}", quoted(&[&title]));
        let steps = together(&stage.steps);
        out += &match stage.undo.as_slice() {
            [] => steps,
            undo => format!("(\n{steps}) || {{\n{}exit 1\n}}\n", together(undo)),
        };
    }
    out
}

/// The lines of a script that do these steps at the same time.
fn together(steps: &[Step]) -> String {
    if let [step] = steps {
        return lines(step);
    }
    let mut out = "together".to_owned();
    for step in steps {
        let _ = write!(out, " \\\n    {}", quoted(&[lines(step).trim_end()]));
    }
    out + "\n"
}

/// The lines of a step in a script. Each runs as it does for the command: in a shell of its own, where only its status counts.
fn lines(step: &Step) -> String {
    let lines = step.lines.iter();
    lines
        .map(|line| format!("({line}) </dev/null || exit\n"))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn step(title: &str, lines: &[&str]) -> Step {
        Step {
            title: title.to_owned(),
            lines: lines.iter().map(|line| (*line).to_owned()).collect(),
        }
    }

    fn shell(folder: &Utf8Path) -> Shell<'_> {
        let prelude = FUNCTIONS.to_owned();
        Shell { folder, prelude }
    }

    /// A folder for three stages, the second of which fails until somebody has made the file `fixed`.
    fn stages() -> Vec<Stage> {
        vec![
            Stage::of(vec![
                step("a", &["echo a >>done; touch first"]),
                step(
                    "b",
                    &["until rm first; do sleep 0.1; done 2>&-; echo b >>done"],
                ),
            ]),
            Stage::of(vec![step(
                "c",
                &["echo looks for it; ls fixed", "echo c >>done"],
            )]),
            Stage::of(vec![step("d", &["echo d >>done"])]),
        ]
    }

    #[track_caller]
    fn check(folder: &Utf8Path, expected: &str) {
        let done = std::fs::read_to_string(folder.join("done")).unwrap();
        assert_eq!(done.replace('\n', ""), expected);
    }

    #[test]
    fn it_stops_at_the_first_failure_and_says_what_failed() {
        let folder = tempfile::tempdir().unwrap();
        let folder = Utf8Path::from_path(folder.path()).unwrap();
        let Err(Failure::Machine(why)) = shell(folder).all(&stages()) else {
            panic!("it has to fail");
        };
        assert!(why.starts_with("stopped at step 2/3, c: ls: "), "{why}");
        check(folder, "ab");
        std::fs::write(folder.join("fixed"), "").unwrap();
        shell(folder).all(&stages()).unwrap();
        check(folder, "ababcd");
    }

    #[test]
    fn only_a_stage_that_fails_is_undone() {
        let mut stages = stages();
        for (stage, name) in stages.iter_mut().zip(["x", "y", "z"]) {
            stage.undo = vec![step(name, &[&format!("echo {name} >>done")])];
        }
        for is_script in [false, true] {
            let folder = tempfile::tempdir().unwrap();
            let shell = shell(Utf8Path::from_path(folder.path()).unwrap());
            assert!(match is_script {
                true => shell.ask(&script("shop", "", &stages)).is_err(),
                false => shell.all(&stages).is_err(),
            });
            check(shell.folder, "aby");
        }
    }

    #[test]
    fn a_line_of_a_script_counts_by_its_status_alone() {
        let run = |line: &str| {
            let stages = [Stage::of(vec![step("a", &[line, "echo next"])])];
            let mut shell = Command::new("sh");
            let output = shell.args(["-c", &script("shop", FUNCTIONS, &stages)]);
            String::from_utf8(output.output().unwrap().stdout).unwrap()
        };
        assert_eq!(run("no_new_alerts 'echo Old' Old"), "1/1 a\nnext\n");
        assert_eq!(run("false; true"), "1/1 a\nnext\n");
        // `set -e` would let this one pass.
        assert_eq!(run("false && true"), "1/1 a\n");
    }

    #[test]
    fn the_script_does_the_same() {
        let folder = tempfile::tempdir().unwrap();
        let folder = Utf8Path::from_path(folder.path()).unwrap();
        std::fs::write(
            folder.join("rollout.sh"),
            script("shop", FUNCTIONS, &stages()),
        )
        .unwrap();
        let run = || {
            let mut shell = Command::new("sh");
            shell
                .arg("rollout.sh")
                .current_dir(folder)
                .output()
                .unwrap()
        };
        let failed = run();
        assert!(!failed.status.success());
        let out = String::from_utf8_lossy(&failed.stdout);
        assert!(
            out.starts_with("1/3 a; b\n") && !out.contains("3/3"),
            "{out}"
        );
        check(folder, "ab");
        std::fs::write(folder.join("fixed"), "").unwrap();
        assert!(run().status.success());
        check(folder, "ababcd");
    }
}
