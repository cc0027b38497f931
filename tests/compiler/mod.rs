//! What the compiler writes and refuses, read back without running it.

mod alerts;
mod callers;
mod commands;
mod connections;
mod determinism;
mod encryption;
mod environment;
mod firewall;
mod follow_up;
mod hostile;
mod http;
pub(crate) mod images;
mod inventory;
mod k3s;
pub(crate) mod logins;
mod macros;
mod merging;
mod migration;
mod move_in;
mod printed;
mod programs;
pub(crate) mod pulls;
mod refused;
pub(crate) mod scale;
mod stacks;
mod upgrade;
mod values;
