//! The layer below every command that changes a running cluster. A command chooses members and a reason; all else is here.
//!
//! [`restart`] turns that choice into [`stage`]s, with the commands of a target's [`runtime`], the product's [`checks`] and what
//! [`watch`] has asked. A [`session`] shows them, asks, takes the [`lock`], and hands them to the [`runner`].

pub(crate) mod advice;
pub(crate) mod answer;
pub(crate) mod checks;
pub(crate) mod crashes;
pub(crate) mod drain;
pub(crate) mod fail_back;
#[cfg(test)]
mod faults;
pub(crate) mod history;
pub(crate) mod image_check;
pub(crate) mod journal;
pub(crate) mod lock;
pub(crate) mod migration;
pub(crate) mod missed;
pub(crate) mod pause;
mod progress;
pub(crate) mod restart;
pub(crate) mod runner;
pub(crate) mod runtime;
pub(crate) mod safety;
mod script;
pub(crate) mod session;
pub(crate) mod stage;
pub(crate) mod watch;
