//! Starts a new local cluster, writes to it with real clients while members are killed one after the other, and checks that every
//! acknowledged write can be read back.
//!
//! In: a description, and the arguments of `cargo xtask e2e`. Out: progress on standard error, tables of measured times and of writes
//! on standard output, and a count of checks. This crate knows protocols and how to stop a member, but not any one cluster: what
//! operators do comes from the plan, and what clients know from the published `clients.json` (see `contract`).
//!
//! ```text
//! plan ─────────┐
//! clients.json ─┼▶ drill ─▶ services ─▶ lanes (one writer each) ─▶ ledgers ─▶ score, tables
//! compose file ─┘     └▶ compose project: up, kill -9, start, down
//! ```

pub use program::{on_host, run};

/// For the package `lurus`. It is not part of the API.
#[doc(hidden)]
pub mod __private {
    pub use crate::drill::first_use::{check_monitoring, prepare, use_services};
    pub use crate::recovery::recovery_command;
}

// What the tests of Lurus use for clusters that no description has.
#[doc(hidden)]
pub mod application;
#[doc(hidden)]
pub mod book;
#[doc(hidden)]
pub mod compose;
#[doc(hidden)]
pub mod contract;
#[doc(hidden)]
pub mod drill;
#[doc(hidden)]
pub mod env_file;
#[doc(hidden)]
pub mod foreground;
#[doc(hidden)]
pub mod images;
#[doc(hidden)]
pub mod lane;
#[doc(hidden)]
pub mod lock;
#[doc(hidden)]
pub mod patience;
#[doc(hidden)]
pub mod process;
#[doc(hidden)]
pub mod score;
#[doc(hidden)]
pub mod service;
#[doc(hidden)]
pub mod shell;
#[doc(hidden)]
pub mod table;

mod cache;
mod catalogue;
mod dashboard;
mod hosts;
mod http;
mod layout;
mod ledger;
mod log_store;
mod program;
mod recovery;
mod tls;
mod watch;
