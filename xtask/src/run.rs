//! Confirms, locks, journals and runs. The [`Runner`] takes only plans that have passed the [checker](crate::safety).

mod anyway;
mod consent;
#[cfg(test)]
mod faults;
pub(crate) mod journal;
pub(crate) mod lock;
mod operation;
mod pause;
mod prediction;
mod progress;
mod script;
pub(crate) mod session;
mod stage;

pub(crate) use self::anyway::Anyway;
pub(crate) use self::consent::Consent;
pub(crate) use self::operation::{Operation, Phase};
pub(crate) use self::session::Runner;
pub(crate) use self::stage::StepFailure;
