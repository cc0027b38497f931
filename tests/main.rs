//! Tests of the whole compiler. `cargo test --test compiler alerts` runs those of one file.

mod alerts;
mod architecture;
mod book;
mod clickhouse_copies;
mod commands;
mod compiled;
mod connections;
mod determinism;
mod doubles;
mod encryption;
mod environment;
mod firewall;
mod follow_up;
mod host_differences;
mod host_rollout;
mod host_tasks;
mod hostile;
mod images;
mod inventory;
mod k3s;
mod macros;
mod nats_start;
mod postgres_copy;
mod postgres_keep;
mod postgres_major;
mod postgres_push;
mod postgres_server;
mod printed;
mod program_copies;
mod programs;
mod promtool;
mod readme;
mod redis_access;
mod redis_changes;
mod redis_form;
mod redis_replicas;
mod redis_stop;
mod reference;
mod refused;
mod rules;
mod store_copies;
mod store_tls;
mod upgrade;
mod verify;
mod wording;

use std::path::Path;
use std::process::Command;

/// A command of the program of release 0.1, on these generated files.
fn command(generated: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_released"));
    command.arg("--generated").arg(generated).args(arguments);
    command
}

/// The output of a command that succeeds without generated files.
fn printed_by(arguments: &[&str]) -> String {
    let mut command = command(Path::new("unused"), arguments);
    let output = command.env("NO_COLOR", "1").output().unwrap();
    assert!(output.status.success(), "{arguments:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}
