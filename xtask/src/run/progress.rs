//! Shows the steps of a stage while they run: redrawn in place on a terminal, and as a log anywhere else.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use crate::step::Step;
use crate::system::status_line::StatusLine;
use crate::system::terminal::eprint;

/// More would push the finished steps off the screen.
const MAX_LINES: usize = 12;

pub(crate) struct Progress<'a> {
    /// When the command began.
    start: Instant,
    number: &'a str,
    terminal: Option<StatusLine>,
    screen: Mutex<Screen>,
}

impl<'a> Progress<'a> {
    pub(crate) fn new(start: Instant, number: &'a str) -> Self {
        Self {
            start,
            number,
            terminal: StatusLine::new(),
            screen: Mutex::default(),
        }
    }

    /// How often a running step says what it waits for.
    pub(crate) fn interval(&self) -> Duration {
        Duration::from_millis(if self.terminal.is_some() { 250 } else { 20_000 })
    }

    pub(crate) fn begin(&self, at: usize, step: &Step) {
        match self.terminal {
            Some(_) => self.update(at, step, ""),
            None => eprint(&(self.print_line(&step.label()) + "\n")),
        }
    }

    /// `output` is the last line that the step has printed.
    pub(crate) fn update(&self, at: usize, step: &Step, output: &str) {
        let output = anstream::adapter::strip_str(output)
            .to_string()
            .replace(char::is_control, " ");
        let (label, output) = (step.label(), output.trim());
        if self.terminal.is_some() {
            let output = split_gate_rows(output);
            self.draw(at, Some(self.print_line(&format!("{label} … {output}"))));
        } else {
            let separator = if output.is_empty() { "" } else { "; " };
            eprint(&format!("{:>18}still: {label}{separator}{output}\n", ""));
        }
    }

    pub(crate) fn end(&self, at: usize, step: &Step, has_succeeded: bool) {
        self.draw(at, None);
        if has_succeeded && let Some(terminal) = &self.terminal {
            terminal.print(&self.print_line(&step.action.title()));
        }
    }

    fn print_line(&self, text: &str) -> String {
        format!(
            "{:>5} s  {:>7}  {text}",
            self.start.elapsed().as_secs(),
            self.number
        )
    }

    fn draw(&self, at: usize, line: Option<String>) {
        if let Some(terminal) = &self.terminal {
            let mut screen = self.screen.lock().unwrap_or_else(PoisonError::into_inner);
            terminal.show(screen.set(at, line));
        }
    }
}

/// Moves what a gate expected and got into rows of their own.
fn split_gate_rows(output: &str) -> String {
    match output.split_once("; expected: ") {
        Some((waiting, rest)) => {
            let rest = rest.replacen("; got: ", "\n    got: ", 1);
            format!("{waiting}\n    expected: {rest}")
        }
        None => output.to_owned(),
    }
}

/// The lines of the running steps, at the bottom of the terminal.
#[derive(Default)]
struct Screen(BTreeMap<usize, String>);

impl Screen {
    /// Sets or removes the line of a step, and returns the text of all.
    fn set(&mut self, at: usize, line: Option<String>) -> String {
        match line {
            Some(line) => self.0.insert(at, line),
            None => self.0.remove(&at),
        };
        let rows = self.0.values().flat_map(|text| text.lines());
        // A row that is higher than the terminal would not be shown at all.
        let rows = rows.take(MAX_LINES).map(|row| format!("{row:.400}"));
        Vec::from_iter(rows).join("\n")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_running_step_has_its_rows() {
        let mut screen = Screen::default();
        let mut show = |at, line: Option<&str>| screen.set(at, line.map(str::to_owned));
        show(0, Some("a"));
        assert_eq!(show(1, Some("b")), "a\nb");
        let gate = split_gate_rows("a; expected: `ok`; got: no; never");
        assert_eq!(
            show(0, Some(&gate)),
            "a\n    expected: `ok`\n    got: no; never\nb"
        );
        assert_eq!(show(0, Some("a waits")), "a waits\nb");
        assert_eq!(show(1, None), "a waits");
        assert_eq!(show(0, None), "");
    }
}
