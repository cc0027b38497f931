//! Runs the steps of one stage, each until its deadline, and shows their progress.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Write as _;
use std::os::unix::fs::FileExt as _;
use std::process::Stdio;
use std::time::{Duration, Instant};

use super::progress::Progress;
use crate::backend::answer::is_unknown;
use crate::backend::shell::Shell;
use crate::step::{Action, Stage, Step};
use crate::system::interrupt;
use crate::system::remote::{last_line, parallel_map, process};
use crate::system::terminal::{ERROR, WARNING, eprint};

/// The time between two signs of life to an attached step.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(10);

/// How much of the output of a failed step is shown: enough for all that `show_log` prints.
const MAX_QUOTED_LINES: usize = 36;

/// Why a step has not succeeded.
pub(crate) struct StepFailure {
    /// The line, and the end of what it printed.
    pub(crate) reason: String,
    /// Whether it got no answer, so that it may have had its effect or not.
    pub(crate) is_outcome_unknown: bool,
}

impl From<std::io::Error> for StepFailure {
    fn from(error: std::io::Error) -> Self {
        Self {
            reason: format!("cannot run a shell: {error}"),
            is_outcome_unknown: true,
        }
    }
}

/// Runs the steps of a stage at the same time, and returns what they have printed.
///
/// Of a declared step that fails, the reason is all of its output. That of other steps is printed, and the reason is one line.
pub(super) fn run_stage(
    shell: &Shell<'_>,
    start: Instant,
    number: &str,
    stage: &Stage,
    secrets: &[&str],
) -> Result<String, StepFailure> {
    if let [step] = &stage.steps[..]
        && matches!(
            step.action,
            Action::Declared(..) | Action::DeclaredRestart(..)
        )
    {
        return shell.capture_step(start, number, step);
    }
    let progress = Progress::new(start, number);
    let steps = Vec::from_iter(stage.steps.iter().enumerate());
    for (at, step) in &steps {
        progress.begin(*at, step);
    }
    let results = parallel_map(&steps, |&(at, step)| {
        let result = shell.run_step(at, step, secrets, &progress, MAX_QUOTED_LINES);
        progress.end(at, step, result.is_ok());
        result.map_err(|stopped| (step.label(), stopped))
    });
    let printed = String::from_iter(results.iter().flatten().map(String::as_str));
    for warning in BTreeSet::from_iter(
        printed
            .lines()
            .filter_map(|line| line.strip_prefix("warning: ")),
    ) {
        eprint(&format!("{WARNING}warning:{WARNING:#} {warning}\n"));
    }
    for result in printed
        .lines()
        .filter_map(|line| line.strip_prefix("result: "))
    {
        eprint(&format!("{result}\n"));
    }
    let failures: Vec<_> = results.into_iter().filter_map(Result::err).collect();
    for (label, stopped) in failures
        .iter()
        .filter(|(_, own)| !(own.is_outcome_unknown && interrupt::is_requested()))
    {
        let why = stopped.reason.trim_end().replace('\n', "\n  ");
        eprint(&format!("{ERROR}failed:{ERROR:#} {label}\n  {why}\n"));
        eprint(&shell.advisor.for_output(&why));
    }
    let Some((label, first)) = failures.first() else {
        return Ok(printed);
    };
    let last = last_line(&first.reason).unwrap_or("it printed nothing");
    let is_outcome_unknown = failures.iter().all(|(_, own)| own.is_outcome_unknown);
    Err(StepFailure {
        reason: format!("{label}: {last}"),
        is_outcome_unknown,
    })
}

impl Shell<'_> {
    /// Does one step whose output is meant for the operator, and returns that.
    fn capture_step(
        &self,
        start: Instant,
        number: &str,
        step: &Step,
    ) -> Result<String, StepFailure> {
        let progress = Progress::new(start, number);
        progress.begin(0, step);
        let result = self.run_step(0, step, &[], &progress, usize::MAX);
        progress.end(0, step, result.is_ok());
        result.map_err(|stopped| {
            let mut lines = step.lines.iter();
            let message =
                lines.find_map(|line| stopped.reason.strip_prefix(&format_failed_line(line)));
            let reason = message
                .filter(|message| !message.trim().is_empty())
                .unwrap_or(&stopped.reason)
                .to_owned();
            StepFailure { reason, ..stopped }
        })
    }

    /// Runs the lines of a step, which is at this place in its stage, and returns what they have printed.
    fn run_step(
        &self,
        position: usize,
        step: &Step,
        secrets: &[&str],
        progress: &Progress<'_>,
        quoted_lines: usize,
    ) -> Result<String, StepFailure> {
        let mut message = String::new();
        let (start, mut told) = (Instant::now(), Instant::now());
        for (at, line) in (1..).zip(&step.lines) {
            if interrupt::is_requested() {
                return Err(StepFailure {
                    reason: "interrupted".to_owned(),
                    is_outcome_unknown: true,
                });
            }
            // A file takes what it prints, since a full pipe would stop it.
            let printed = tempfile::tempfile()?;
            let last = |count| {
                let values = secrets.iter();
                read_tail(&printed, count)
                    .map(|text| values.fold(text, |text, value| text.replace(value, "<secret>")))
            };
            let reads = matches!(step.action, Action::TellSecrets(..)) && at == step.lines.len();
            let mut child = process::shell(&format!("{}{}", self.prelude, step.command(line)))
                .current_dir(self.folder)
                .stdin(match reads || step.is_attached {
                    true => Stdio::piped(),
                    false => Stdio::null(),
                })
                .stdout(printed.try_clone()?)
                .stderr(printed.try_clone()?)
                .spawn()?;
            // It closes however this process ends.
            let mut lifeline = child.stdin.take_if(|_| step.is_attached);
            let mut last_heartbeat = None::<Instant>;
            let mut heartbeat = || {
                if let Some(input) = &mut lifeline
                    && last_heartbeat.is_none_or(|last| last.elapsed() > HEARTBEAT_INTERVAL)
                {
                    let text = last_heartbeat.map_or("lifeline\n", |_| "\n");
                    let _ = input.write_all(text.as_bytes());
                    last_heartbeat = Some(Instant::now());
                }
            };
            heartbeat();
            if let Some(mut input) = child.stdin.take() {
                // A command that does not read its input may have ended before.
                let _ = input.write_all((secrets.join("\n") + "\n").as_bytes());
            }
            let remaining = step.deadline.saturating_sub(start.elapsed());
            let status = process::wait(&mut child, remaining, || {
                heartbeat();
                if told.elapsed() > progress.interval() {
                    told = Instant::now();
                    progress.update(position, step, &last(1).unwrap_or_default());
                }
                !interrupt::is_requested()
            })?;
            let code = status.and_then(|status| status.code());
            let ending = match code {
                Some(0) => {
                    message += &(last(usize::MAX)? + "\n");
                    continue;
                }
                _ if interrupt::is_requested() && step.is_attached => "interrupted".to_owned(),
                _ if interrupt::is_requested() => {
                    "interrupted; what it started on a host may still run".to_owned()
                }
                None if status.is_none() => format!(
                    "it did not end within {} s; what it started on a host may still run",
                    step.deadline.as_secs()
                ),
                Some(255) if last(1)?.is_empty() => "the connection was lost".to_owned(),
                Some(_) | None => String::new(),
            };
            return Err(StepFailure {
                reason: format!(
                    "{}{}\n{ending}",
                    format_failed_line(line),
                    last(quoted_lines)?
                ),
                is_outcome_unknown: is_unknown(code),
            });
        }
        Ok(message)
    }
}

/// The line of a step that has failed. Nobody can read a long one for its nested quotes; `--plan FILE` has all of it.
fn format_failed_line(line: &str) -> String {
    match line.find(['\'', '"']).filter(|_| line.len() > 200) {
        Some(quote) => format!("$ {}…\n", &line[..quote]),
        None => format!("$ {line}\n"),
    }
}

/// The last lines of a file to which others write. Reading moves nobody's place in it.
fn read_tail(file: &File, count: usize) -> std::io::Result<String> {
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

#[cfg(test)]
mod tests {
    use std::process::Command;

    use camino::Utf8Path;

    use super::*;
    use crate::backend::shell::FUNCTIONS;
    use crate::run::script::script;
    use crate::step::StepKind;
    use crate::system::outcome::Failure;

    fn step(title: &str, lines: &[&str]) -> Step {
        Step::new(
            Action::Reload(title.to_owned()),
            lines.iter().map(|line| (*line).to_owned()).collect(),
        )
    }

    fn shell(folder: &Utf8Path) -> Shell<'_> {
        let prelude = FUNCTIONS.to_owned();
        Shell {
            folder,
            prelude,
            advisor: Default::default(),
        }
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
        let Err(Failure::Machine(why)) = shell(folder).run_stages(&stages()) else {
            panic!("it has to fail");
        };
        assert!(
            why.starts_with(&format!(
                "stopped at step 2/3, {}: ls: ",
                step("c", &[]).label()
            )),
            "{why}"
        );
        check(folder, "ab");
        std::fs::write(folder.join("fixed"), "").unwrap();
        shell(folder).run_stages(&stages()).unwrap();
        check(folder, "ababcd");
    }

    #[test]
    fn a_failed_release_shows_its_exception_and_no_nested_quotes() {
        let folder = tempfile::tempdir().unwrap();
        let mut shell = shell(Utf8Path::from_path(folder.path()).unwrap());
        let frames = (1..60).map(|depth| format!("  at {}\n", "f".repeat(depth)));
        let probes = (0..200).map(|second| format!("{second} GET /ready 500\n"));
        let log = format!(
            "KeyError: MAIL\n{}",
            String::from_iter(frames.chain(probes))
        );
        std::fs::write(shell.folder.join("log"), log).unwrap();
        shell.prelude += "docker() { [ $1 = logs ] && tail -n $3 log; }\n";
        let line = format!("serves 0 shop '' web-1 answer 'false {}'", "x".repeat(200));
        let progress = Progress::new(Instant::now(), "1/1");
        let stopped = shell.run_step(0, &step("a", &[&line]), &[], &progress, MAX_QUOTED_LINES);
        let why = stopped.err().unwrap().reason;
        assert!(
            why.contains("web-1:\nKeyError: MAIL") && !why.contains("xx"),
            "{why}"
        );
        assert_eq!(why.matches("GET /ready").count(), 1, "{why}");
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
                true => shell.query(&script("shop", FUNCTIONS, &stages)).is_err(),
                false => shell.run_stages(&stages).is_err(),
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
            output.output().unwrap().stdout.ends_with(b"\nnext\n")
        };
        assert!(run("no_new_alerts 'echo Old' Old"));
        assert!(run("false; true"));
        // `set -e` would let this one pass.
        assert!(!run("false && true"));
    }

    #[test]
    fn a_step_ends_at_its_deadline_and_only_some_kinds_are_retried() {
        let dropped = "echo a >>done; [ -e again ] || { : >again; exit 255; }";
        for (kind, line, seconds, expected) in [
            (StepKind::Prepare, dropped, 600, "aab"),
            (StepKind::Migration, dropped, 600, "a"),
            (StepKind::Change, "set -e; false; echo a >>done", 600, ""),
            (StepKind::Wait, "command sleep 600", 1, ""),
        ] {
            let deadline = Duration::from_secs(seconds);
            let stages = [Step {
                action: Action::Declared(String::new(), kind, String::new()),
                deadline,
                ..step("a", &[line, "echo b >>done"])
            }
            .into_stage()];
            for is_script in [false, true] {
                let folder = tempfile::tempdir().unwrap();
                let mut shell = shell(Utf8Path::from_path(folder.path()).unwrap());
                shell.prelude += "sleep() { :; }\n";
                std::fs::write(shell.folder.join("done"), "").unwrap();
                let has_passed = match is_script {
                    true => shell.query(&script("shop", "", &stages)).is_ok(),
                    false => shell.run_stages(&stages).is_ok(),
                };
                assert_eq!(has_passed, expected.ends_with('b'), "{line}");
                check(shell.folder, expected);
            }
        }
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
            out.starts_with(&format!(
                "1/3 {}; {}\n",
                step("a", &[]).label(),
                step("b", &[]).label()
            )) && !out.contains("3/3"),
            "{out}"
        );
        check(folder, "ab");
        std::fs::write(folder.join("fixed"), "").unwrap();
        assert!(run().status.success());
        check(folder, "ababcd");
    }
}
