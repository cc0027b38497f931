//! Where the end-to-end test begins: with the arguments of `cargo xtask e2e`, or as a part of itself on a host.

use std::process::ExitCode;

use clap::Parser as _;
use lurus_commands::tool::{Arguments, Files, Refusal};

use crate::arguments::ON_HOST_ARG;
use crate::hosts::{self, agent};
use crate::local_test;

/// Tests what the arguments of `cargo xtask e2e` name. Returns whether every check passed.
///
/// # Errors
/// The test could not begin, or was interrupted.
pub fn run(files: &Files, arguments: &Arguments) -> Result<bool, Refusal> {
    tested(files, arguments).map_err(|error| {
        let refusal = error.downcast();
        refusal.unwrap_or_else(|error| Refusal::machine(format!("{error:#}")))
    })
}

#[tokio::main]
async fn tested(files: &Files, arguments: &Arguments) -> anyhow::Result<bool> {
    let mut passed = true;
    for mut cluster in files.clusters(arguments.cluster.as_deref())? {
        hosts::keep_older_encryption(&mut cluster, arguments)?;
        let compiled = files.compile(&cluster)?;
        passed &= match arguments.hosts {
            Some(_) => hosts::run(files, &compiled, arguments).await?,
            None => local_test::run(files, &compiled, arguments).await?,
        };
    }
    Ok(passed)
}

/// Does the work of the test on a host, if this process was started for that.
pub fn on_host() -> Option<ExitCode> {
    let mut arguments = std::env::args_os().skip(1).peekable();
    let is_meant = arguments.peek().is_some_and(|first| first == ON_HOST_ARG);
    is_meant.then(|| answer(agent::Options::parse_from(arguments)))
}

#[tokio::main]
async fn answer(options: agent::Options) -> ExitCode {
    agent::run(options).await.unwrap_or_else(|error| {
        eprintln!("error: {error:#}");
        ExitCode::FAILURE
    })
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;

    #[test]
    fn the_command_lines_are_consistent() {
        agent::Options::command().debug_assert();
        local_test::Options::command().debug_assert();
        hosts::Options::command().debug_assert();
    }
}
