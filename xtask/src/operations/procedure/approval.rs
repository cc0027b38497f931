//! The options with which the operator agrees to a procedure, or abandons it.

use clap::Args;

use crate::run::Consent;
use crate::system::outcome::Failure;
use crate::system::target::On;

#[derive(Args, Debug, Default)]
pub(crate) struct Approval {
    /// Run the checks, show the steps, and change nothing
    #[arg(long)]
    pub(crate) plan: bool,
    /// Do not ask for confirmation. Overwriting data needs `--confirm`, except on `local`
    #[arg(long)]
    pub(crate) yes: bool,
    /// Agree that data of this cluster is overwritten, without being asked
    #[arg(long, value_name = "CLUSTER")]
    pub(crate) confirm: Option<String>,
    /// Forget an unfinished run instead of resuming it. Nothing is undone
    #[arg(long, conflicts_with = "plan")]
    pub(crate) abandon: bool,
    /// Whether it goes on after a precaution has failed.
    #[arg(skip)]
    pub(crate) anyway: bool,
}

impl Approval {
    /// For a command without these options.
    pub(crate) fn new(plan: bool, yes: bool) -> Self {
        Self {
            plan,
            yes,
            ..Self::default()
        }
    }

    pub(crate) fn with_anyway(&self, anyway: bool) -> Self {
        Self {
            anyway,
            confirm: self.confirm.clone(),
            ..*self
        }
    }

    pub(super) fn confirm_name(&self, name: &str) -> Result<(), Failure> {
        match &self.confirm {
            Some(other) if other != name => Err(Failure::Usage(format!(
                "nothing was changed: `--confirm` names {other}, but this command changes {name}"
            ))),
            Some(_) | None => Ok(()),
        }
    }

    pub(super) fn consent(&self, overwrites: bool, on: On) -> Consent {
        let is_yes_enough = !overwrites || on == On::Local;
        Consent::new(
            self.plan,
            self.confirm.is_some() || self.yes && is_yes_enough,
        )
    }
}
