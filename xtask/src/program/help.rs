//! The groups of commands in `--help`. clap has headings only for options.

use clap::Command;

/// What the commands of a group are for, and their names.
#[rustfmt::skip]
const COMMAND_GROUPS: [(&str, &[&str]); 7] = [
    ("compile and review", &["gen", "diff", "check", "verify"]),
    ("look something up", &["explain", "options", "graph", "pins", "completions"]),
    ("try a cluster on this machine", &["up", "down", "e2e"]),
    ("deploy", &["rollout", "history", "images", "set-image", "secrets"]),
    ("inspect", &["status", "logs", "queries", "tunnel", "exec", "psql"]),
    ("maintain", &["restart", "stop", "start", "switchover", "reboot", "maintenance", "run"]),
    ("handle data", &["backup", "restore", "copy", "move"]),
];

/// Replaces the list of commands in the help with one list for each group.
pub(crate) fn with_grouped_commands(command: Command) -> Command {
    let styles = command.get_styles();
    let (header, literal) = (*styles.get_header(), *styles.get_literal());
    let lengths = command.get_subcommands().map(|one| one.get_name().len());
    let width = lengths.max().unwrap_or_default();

    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n".to_owned();
    for (purpose, names) in COMMAND_GROUPS {
        template += &format!("\n{header}Commands to {purpose}:{header:#}\n");
        for name in names {
            let about = command.find_subcommand(name).and_then(Command::get_about);
            let about = about.cloned().unwrap_or_default();
            template += &format!("  {literal}{name:width$}{literal:#}  {about}\n");
        }
    }
    template += &format!("\n{header}Options:{header:#}\n{{options}}{{after-help}}");
    command
        .help_template(template)
        .after_help("`cargo xtask help COMMAND` shows the options of a command, with examples.")
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;

    #[test]
    fn every_command_is_in_one_group() {
        let command = crate::CommandLine::command();
        let mut all: Vec<&str> = command.get_subcommands().map(Command::get_name).collect();
        let mut listed = COMMAND_GROUPS.map(|(_, names)| names).concat();
        all.sort_unstable();
        listed.sort_unstable();
        assert_eq!(listed, all, "put each command into one of `GROUPS`");
    }
}
