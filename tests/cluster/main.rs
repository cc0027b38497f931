//! Tests on this machine's Docker: the first start of every product, recovery from backups, and clusters that change while clients write to them.

mod life;
mod recovery;
mod starts;
mod writes;

use std::process::ExitCode;

use anyhow::Result;
use clap::Parser;
use lurus_commands::tool::Files;

/// Tests clusters on this machine. Run `cargo xtask down` first: they need the same ports as others.
#[derive(Parser)]
enum Trials {
    /// Starts every built-in product at its smallest size, the example and the template, and uses each once
    Starts(starts::Options),
    /// Loses the data of a cluster of the example in several ways while clients write, and restores it within the claimed RPO and RTO
    Recovery(recovery::Options),
    /// Writes to the stores of a cluster that a script of `tests/cluster/hosts` has started, and records what they acknowledge
    Write(writes::Options),
    /// Checks that the stores still have what `write` has recorded
    ReadBack(writes::ReadBack),
}

fn main() -> ExitCode {
    // Whoever changes a cluster types `cargo xtask`, which is this program too.
    if std::env::var_os(life::STAGE_VARIABLE).is_some() {
        return lurus::run(life::clusters);
    }
    if let Some(code) = recovery::run_as_xtask() {
        return code;
    }
    let passed = tested(Trials::parse()).unwrap_or_else(|why| {
        eprintln!("error: {why:#}");
        false
    });
    ExitCode::from(u8::from(!passed))
}

#[tokio::main]
async fn tested(trials: Trials) -> Result<bool> {
    let files = || Files::of(sample::clusters);
    match trials {
        Trials::Starts(options) => starts::run(&files()?, &options).await,
        Trials::Recovery(options) => {
            recovery::run(&Files::of(lurus_example::clusters)?, &options).await
        }
        Trials::Write(options) => writes::write(&options).await,
        Trials::ReadBack(arguments) => writes::read_back(&arguments).await,
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_command_line_is_consistent() {
        <super::Trials as clap::CommandFactory>::command().debug_assert();
    }
}
