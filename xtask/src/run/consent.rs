//! `--plan`, `--yes`, and the question to the operator.

use std::io::{self, IsTerminal as _};

use camino::{Utf8Path, Utf8PathBuf};
use clap::Args;

use crate::system::outcome::Failure;
use crate::system::target::On;
use crate::system::terminal::{confirm, eprint, print};

/// What `--plan` means without a file.
const TERMINAL: &str = "-";

/// Whether a command only shows its steps, asks first, or goes ahead.
#[derive(Args, Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Consent {
    /// Show the steps, or write them as a shell script into this file, and change nothing
    #[arg(long, value_name = "FILE", num_args = 0..=1, default_missing_value = TERMINAL)]
    pub(crate) plan: Option<Utf8PathBuf>,
    /// Do not ask for confirmation
    #[arg(long)]
    pub(crate) yes: bool,
}

impl Consent {
    /// The operator has agreed already.
    pub(crate) const GIVEN: Self = Self {
        plan: None,
        yes: true,
    };

    /// For a command whose steps cannot be a script.
    pub(crate) fn new(only_shows: bool, yes: bool) -> Self {
        let plan = only_shows.then(|| TERMINAL.into());
        Self { plan, yes }
    }

    /// The file that gets the steps as a script.
    pub(crate) fn script_path(&self) -> Option<&Utf8Path> {
        self.plan.as_deref().filter(|file| *file != TERMINAL)
    }

    /// Whether the steps may run long after they were planned: after a question, or from a script.
    pub(crate) fn may_be_delayed(&self) -> bool {
        self.script_path().is_some() || (self.plan.is_none() && !self.yes)
    }

    /// Whether to begin, after the steps were shown. Fails if the operator declines.
    pub(crate) fn confirm(&self, question: &str) -> Result<bool, Failure> {
        if self.plan.is_some() {
            print("nothing was changed\n")?;
            return Ok(false);
        }
        match self.yes || confirm(question)? {
            true => Ok(true),
            false => Err(Failure::Machine(
                "nothing was changed, because the answer was not `y`".to_owned(),
            )),
        }
    }
}

/// The question before data is overwritten. It needs the cluster's name, because `y` is typed from habit.
pub(super) fn prompt_for_name(name: &str, on: On) -> Result<(), Failure> {
    if !io::stdin().is_terminal() {
        return Err(Failure::Usage(format!(
            "this overwrites data, and nobody can answer here, so nothing was changed: add `--confirm {name}`"
        )));
    }
    eprint(&format!(
        "This overwrites data of {name} (target: {}). To go on, type {name}: ",
        on.name()
    ));
    let mut answer = String::new();
    io::stdin().read_line(&mut answer)?;
    match answer.trim() == name {
        true => Ok(()),
        false => Err(Failure::Machine(format!(
            "nothing was changed, because the answer was not `{name}`"
        ))),
    }
}
