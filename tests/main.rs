//! The test program `compiler`. `cargo test --test compiler scripts::` runs one folder, `cargo test --test compiler alerts` one file.

mod architecture;
mod claims;
mod compiler;
mod manual;
#[path = "shop/one_host.rs"]
mod one_host;
mod rules;
#[cfg(target_os = "linux")]
mod scripts;
mod servers;
#[cfg_attr(
    not(target_os = "linux"),
    allow(dead_code, reason = "only `scripts` uses some of it")
)]
mod support;

use std::path::Path;
use std::process::Command;

use support::{compiled, doubles};

/// Tells other systems which tests they lack.
#[cfg(not(target_os = "linux"))]
#[test]
#[ignore = "needs Linux, as the scripts of hosts and containers do"]
fn scripts() {
    panic!("these tests are only compiled on Linux");
}

/// A command of the sample's program, on these generated files.
fn command(generated: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_sample"));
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
