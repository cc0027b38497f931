//! Finds a shell that stays between the stop signal and the program.

use crate::component::{Check, Rule, View, name_of};
use crate::product::service::Service;
use crate::report::Report;

pub(super) const STOP_SIGNAL: Rule = Rule {
    code: "L1280",
    ensures: "Ensure the stop signal reaches a program that a shell starts.",
    explain: r#"An instance gets SIGTERM when it has to stop, and then has time to finish its work. A shell does not pass that signal on. It
exits, the container ends with it, and the program is killed in the middle of a request or a job. Debian's `sh` does so even with a
single command.

Write `exec` before the program, so that it replaces the shell:

    .command(["sh", "-c", "worker prepare && exec worker run"])

Nothing runs after `exec`, and it has no effect in a pipeline. Leave `| tee FILE` out: the output of a container is collected as its log.

A script that has to keep running handles the signal itself. With `trap 'exit 0' TERM`, it exits once the current command has ended.
If several programs run at once, it passes the signal on and waits for them:

    trap 'trap "" TERM; kill 0; wait' TERM; producer | consumer & wait

Migrations, setups and scheduled services run to their end, and need none of this."#,
    source: "POSIX, Shell Command Language: exec and trap",
    check: Check::Described(check),
};

fn check(view: &View<'_>, report: &mut Report) {
    let services = view.all::<Service>();
    for (service, _) in services.filter(|(service, _)| service.schedule.is_none()) {
        for (option, set) in service.command_lines() {
            let script =
                shell_script(&set.value).filter(|_| matches!(option, "command" | "entrypoint"));
            let Some((why, help)) = script.and_then(|(shell, text)| signal_problem(shell, text))
            else {
                continue;
            };
            // `command_lines` shows a value so.
            let help = match help.contains('…') {
                true => format!("{help}, with your values in place of `…`"),
                false => help,
            };
            let title = format!(
                "the stop signal does not reach the program of `{}`",
                name_of(service)
            );
            report.push(STOP_SIGNAL.error(title).primary(set.origin, why).help(help));
        }
    }
}

/// The shell of a command such as `tini -- /bin/sh -ec TEXT`, and its text.
fn shell_script(words: &[String]) -> Option<(&str, &str)> {
    let names = words.iter().filter_map(|word| word.rsplit('/').next());
    let mut shells = names.enumerate();
    let (at, shell) =
        shells.find(|(_, name)| ["sh", "ash", "bash", "dash", "zsh"].contains(name))?;
    let (mut arguments, mut takes_text) = (words[at + 1..].iter(), false);
    loop {
        let word = arguments.next()?;
        let Some(flags) = word.strip_prefix('-') else {
            // `L1253` reports an operator that is an argument of its own.
            let is_split = arguments.any(|word| ["&&", "||", "|", ";"].contains(&word.as_str()));
            return (takes_text && !is_split).then_some((shell, word));
        };
        if !flags.starts_with('-') {
            takes_text |= flags.contains('c');
            // `-o pipefail`
            if flags.contains('o') {
                arguments.next();
            }
        }
    }
}

/// What goes wrong, and what to write.
fn signal_problem(shell: &str, text: &str) -> Option<(&'static str, String)> {
    const SHELL_EXITS_REASON: &str =
        "the shell exits at SIGTERM, and the program is killed at once";
    const PIPELINE_REASON: &str = "no program of a pipeline gets SIGTERM, so it is killed at once";
    /// Signals the shell's process group, and then waits for it.
    const FORWARD: &str = r#"trap 'trap "" TERM; kill 0; wait' TERM"#;
    // A here-document may have any quotes and operators.
    if text.contains("<<") && (text.contains("exec ") || text.contains("trap ")) {
        return None;
    }
    let commands = parse_commands(text);
    let last = commands.last()?;
    let is_early = |one: &&Command<'_>| one.replaces_shell() && one.operator_after == "&&";
    if let Some(early) = commands.iter().find(is_early) {
        let rest = text[early.start + "exec".len()..].trim_start();
        let fixed = format!("{}{rest}", &text[..early.start]);
        let help = match signal_problem(shell, &fixed) {
            Some((_, help)) => help,
            None => format!("leave that `exec` out: `{fixed:?}`"),
        };
        return Some((
            "`exec` replaces the shell, so what follows its `&&` never runs",
            help,
        ));
    }
    let runs_in_background =
        |one: &Command<'_>| one.operator_after == "&" && !one.text.starts_with("sleep ");
    if commands.iter().any(runs_in_background)
        && !commands.iter().any(Command::replaces_shell)
        && !text.contains("kill")
    {
        return Some((
            "no program in the background gets SIGTERM, so it is killed at once",
            format!(
                "pass the signal on: begin the script with `{:?}` in place of any other trap for TERM, and end it with `wait`",
                format!("{FORWARD}; ")
            ),
        ));
    }
    // These two replace themselves with their only command, unless it has a redirection.
    let is_replaced =
        matches!(shell, "bash" | "zsh") && commands.len() == 1 && !last.text.contains(['<', '>']);
    if is_replaced && last.operator_after != "&" || commands.iter().any(Command::receives_signal) {
        return None;
    }
    let first_of_pipe = commands
        .iter()
        .rfind(|command| command.operator_before != "|")?;
    let is_list = commands
        .iter()
        .all(|one| !one.is_compound && one.operator_after != "&");
    if !is_list || first_of_pipe.operator_before == "||" {
        let help = "start the program with `exec`; or if the script has to keep running, \
                    begin it with `trap 'exit 0' TERM;`, and run its commands in the foreground";
        return Some((SHELL_EXITS_REASON, help.to_owned()));
    }
    let program = first_of_pipe
        .text
        .strip_prefix("exec ")
        .unwrap_or(first_of_pipe.text);
    let fixed = format!("{}exec {program}", &text[..first_of_pipe.start]);
    let mut readers = commands
        .iter()
        .filter(|one| one.start > first_of_pipe.start);
    Some(match last.operator_before {
        "|" if readers.all(|one| one.text.starts_with("tee ")) => (
            PIPELINE_REASON,
            format!("leave the pipe out, because the output is collected as the log: `{fixed:?}`"),
        ),
        "|" => {
            let script = &text[..last.start + last.text.len()];
            let fixed = format!("{FORWARD}; {script} & wait");
            (PIPELINE_REASON, format!("pass the signal on: `{fixed:?}`"))
        }
        _ => (
            SHELL_EXITS_REASON,
            format!("let the program replace the shell: `{fixed:?}`"),
        ),
    })
}

/// A simple command, without the keywords and assignments before it.
struct Command<'t> {
    text: &'t str,
    /// Where that begins in the script.
    start: usize,
    /// The operators around it.
    operator_before: &'t str,
    operator_after: &'t str,
    /// Whether it belongs to a loop, a condition or a group.
    is_compound: bool,
}

impl Command<'_> {
    fn replaces_shell(&self) -> bool {
        let mut words = self.text.split_whitespace();
        let is_in_subshell =
            self.operator_before == "|" || matches!(self.operator_after, "|" | "&");
        // `exec 2>&1` only redirects.
        words.next() == Some("exec")
            && !is_in_subshell
            && words.any(|word| !word.contains(['<', '>']))
    }

    /// Whether it replaces the shell, handles signals, or runs text that may do either.
    fn receives_signal(&self) -> bool {
        let mut words = self.text.split_whitespace();
        match words.next() {
            Some("exec") => self.replaces_shell(),
            Some("trap") => words.any(|word| ["TERM", "SIGTERM", "15"].contains(&word)),
            Some("." | "source" | "eval") => self.operator_after.is_empty(),
            Some(_) | None => false,
        }
    }
}

fn parse_commands(script: &str) -> Vec<Command<'_>> {
    const KEYWORDS: [&str; 14] = [
        "if", "then", "elif", "else", "fi", "while", "until", "for", "do", "done", "case", "esac",
        "{", "}",
    ];
    let is_assignment = |word: &str| {
        let is_name = |name: &str| name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        word.split_once('=').is_some_and(|(name, _)| is_name(name))
    };
    let mut all: Vec<Command<'_>> = Vec::new();
    let (mut operator_before, mut is_open, mut is_compound) = ("", false, false);
    for (at, token) in tokenize(script) {
        if OPERATORS.contains(&token) {
            // A line may end with `&&` or `|`.
            if is_open || token != "\n" {
                operator_before = token;
            }
            if let Some(last) = all.last_mut().filter(|_| is_open) {
                last.operator_after = token;
            }
            is_open = false;
        } else if let Some(last) = all.last_mut().filter(|_| is_open) {
            last.text = &script[last.start..at + token.len()];
        } else if KEYWORDS.contains(&token) {
            is_compound = true;
        } else if !is_assignment(token) {
            is_open = true;
            all.push(Command {
                text: token,
                start: at,
                operator_before,
                operator_after: "",
                is_compound: is_compound || token.starts_with('('),
            });
        }
    }
    if let Some(last) = all
        .last_mut()
        .filter(|last| matches!(last.operator_after, ";" | "\n"))
    {
        last.operator_after = "";
    }
    all
}

/// The longer ones come first. A lone `)` ends the pattern of a `case`.
const OPERATORS: [&str; 7] = ["&&", "||", "|", "&", ";", "\n", ")"];

/// The words and operators of a script, each with its offset. Comments are left out.
fn tokenize(script: &str) -> Vec<(usize, &str)> {
    let (mut tokens, mut at) = (Vec::new(), 0);
    while at < script.len() {
        let rest = &script[at..];
        let operator = OPERATORS
            .iter()
            .find(|one| rest.starts_with(**one) && !rest.starts_with("&>"));
        at += if rest.starts_with([' ', '\t', '\r']) {
            1
        } else if rest.starts_with("\\\n") {
            2
        } else if rest.starts_with('#') {
            rest.find('\n').unwrap_or(rest.len())
        } else {
            let length = operator.map_or_else(|| word_length(rest), |operator| operator.len());
            tokens.push((at, &rest[..length]));
            length
        };
    }
    tokens
}

/// The length of the word at the beginning of a text, with its quotes and substitutions.
fn word_length(text: &str) -> usize {
    // What closes each open quote or bracket.
    let mut open = Vec::new();
    let mut characters = text.char_indices();
    while let Some((at, character)) = characters.next() {
        let (inside, before) = (open.last().copied(), &text[..at]);
        match (inside, character) {
            _ if inside == Some(character) => drop(open.pop()),
            (Some('\''), _) => {}
            (_, '\\') => drop(characters.next()),
            (_, '(') if inside != Some('"') || before.ends_with('$') => open.push(')'),
            (_, '{') if before.ends_with('$') => open.push('}'),
            (_, '`') => open.push('`'),
            (Some('"'), _) => {}
            (_, '"' | '\'') => open.push(character),
            (None, '&') if before.ends_with(['<', '>']) || text[at..].starts_with("&>") => {}
            (None, ' ' | '\t' | '\r' | '\n' | '&' | '|' | ';' | ')') => return at,
            _ => {}
        }
    }
    text.len()
}
