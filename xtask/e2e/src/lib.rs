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

#![expect(
    missing_docs,
    reason = "the modules are public only for the tests of Lurus"
)]

pub use local_test::smoke::{check_monitoring, exercise_services, prepare};
pub use program::{on_host, run};

// What the tests of Lurus use for clusters that no description has.
pub mod application;
pub mod compose;
pub mod contract;
pub mod env_file;
pub mod files;
pub mod foreground;
pub mod images;
pub mod interrupt;
pub mod lane;
pub mod layout;
pub mod local_test;
pub mod lock;
pub mod log_store;
pub mod process;
pub mod results;
pub mod runbook;
pub mod service;
pub mod shell;
pub mod table;
pub mod tls;
pub mod wait;

mod arguments;
mod cache;
mod consul;
mod dashboard;
mod hosts;
mod http;
mod ledger;
mod monitoring;
mod program;
mod provisioner;
mod remote;
