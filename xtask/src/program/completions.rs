//! `completions`: the script with which a shell completes the commands of `lurus`.

use clap::{Args, Command};
use clap_complete::Shell;

use crate::system::outcome::{Failure, Verdict};
use crate::system::terminal::print;

/// The words after `cargo` are completed by cargo's own script.
const PROGRAM: &str = "lurus";

/// Print the script with which your shell completes the commands and options of `lurus`
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask completions bash > ~/.local/share/bash-completion/completions/lurus
  cargo xtask completions zsh > ~/.zfunc/_lurus      a folder in your $fpath
  cargo xtask completions fish > ~/.config/fish/completions/lurus.fish

Create the folder first. Write the script again after an upgrade of Lurus.")]
pub(crate) struct Arguments {
    /// The shell
    shell: Shell,
}

pub(crate) fn run(commands: Command, arguments: &Arguments) -> Result<Verdict, Failure> {
    let new = Command::new("new").about("Create a repository with an example cluster");
    let mut commands = commands.name(PROGRAM).subcommand(new);
    let mut script = Vec::new();
    clap_complete::generate(arguments.shell, &mut commands, PROGRAM, &mut script);
    print(&String::from_utf8(script)?)?;
    Ok(Verdict::Success)
}
