//! Finds text that was written for a shell, or for a tool that substitutes variables.

use crate::component::{Check, Rule, View, name_of};
use crate::product::service::Service;
use crate::report::Report;

pub(super) const SHELL_SYNTAX: Rule = Rule {
    code: "L1253",
    ensures: "Warn of a variable, a file or a command that expects a shell or variable substitution.",
    explain: r#"A program gets its variables and arguments exactly as the description has them. Nothing replaces `${TZ:-UTC}`, `$$` stays two
dollar signs, and `&&` is an argument like any other, so the command after it never runs.

In a variable, write the value itself, or join values with `+`. Run a command in a shell if it needs one:

    .env("TZ", "UTC")
    .command(["sh", "-c", "exec shop serve --port $PORT"])
    .migrate(["sh", "-c", "shop migrate && shop seed"])

Some programs, such as those built on Spring, substitute variables themselves. Then add `.accept("L1253", "the reason")`."#,
    source: "POSIX, execve(): arguments and environment are passed unchanged",
    check: Check::Described(check),
};

fn check(view: &View<'_>, report: &mut Report) {
    for (service, _) in view.all::<Service>() {
        let name = name_of(service);
        let variables = service.variables.iter().filter_map(|set| {
            let error = set.value.value.texts().find_map(variable_problem)?;
            let title = format!("nothing is substituted in `{}` of `{name}`", set.value.name);
            Some((title, set.origin.clone(), error))
        });
        let commands = service
            .command_lines()
            .into_iter()
            .filter_map(|(option, set)| {
                let error = command_problem(&set.value)?;
                Some((
                    format!("`.{option}` of `{name}` may not run as intended"),
                    set.origin,
                    error,
                ))
            });
        let files = service.files.iter().filter_map(|set| {
            let content = service.content(&set.value);
            let error = content
                .texts()
                .find_map(|text| file_problem(service, text))?;
            let title = format!("nothing is substituted in `{}` of `{name}`", set.value.path);
            Some((title, set.origin.clone(), error))
        });
        for (title, origin, (why, help)) in variables.chain(commands).chain(files) {
            let finding = SHELL_SYNTAX.warning(title).primary(origin, why);
            // The default of a variable may be a password.
            report.push(finding.help(help).redacted());
        }
    }
}

/// What goes wrong, and what to write.
type Problem = (&'static str, &'static str);

const DOUBLED_DOLLAR: Problem = (
    "`$$` stays two dollar signs",
    "write one `$`: nothing needs an escape here",
);

fn variable_problem(text: &str) -> Option<Problem> {
    if has_doubled_dollar(text) {
        return Some(DOUBLED_DOLLAR);
    }
    has_reference(text).then_some((
        "the program gets the dollar sign and the name as text",
        "write the value itself, or a value such as `pg.primary().dsn(\"app\")`; if the program substitutes it, add `.accept(\"L1253\", \"the reason\")`",
    ))
}

fn file_problem(service: &Service, text: &str) -> Option<Problem> {
    let names = |open: &'static str, close: char| {
        let starts = text
            .match_indices(open)
            .map(move |(at, _)| &text[at + open.len()..]);
        let names = starts.filter_map(move |rest| Some(rest.split_once(close)?.0));
        names.filter(|name| is_upper_case_name(name))
    };
    // Scripts and many programs substitute the variables that they have.
    let is_unset = |name: &str| service.environment().all(|(own, ..)| own.as_str() != name);
    if text.starts_with("./") && !text.contains(char::is_whitespace) {
        Some((
            "this is the content of the file, not its source",
            "put the file beside the description, and write `include_str!(\"NAME\")`",
        ))
    } else if !service.fills.is_empty() && names("@", '@').next().is_some() {
        Some((
            "it still has a placeholder such as `@NAME@`",
            "add a `.fill(…)` for it",
        ))
    } else if !text.starts_with("#!") && names("${", '}').any(is_unset) {
        Some((
            "it has a `${NAME}` that is no variable of the service",
            "replace it with `.fill(\"${NAME}\", …)`; if the program substitutes it, set it with `.env(…)`",
        ))
    } else {
        None
    }
}

fn command_problem(args: &[String]) -> Option<Problem> {
    const OPERATORS: [&str; 10] = [
        "&&",
        "||",
        "|",
        ";",
        "&",
        ">",
        ">>",
        "<",
        "2>&1",
        ">/dev/null",
    ];
    const USE_SHELL_HELP: &str = "run it in a shell, as one text with `exec` before the last program: `[\"sh\", \"-c\", \"… && exec …\"]`";
    let first = args.first()?;
    let why = if matches!(first.as_str(), "CMD" | "CMD-SHELL") {
        return Some((
            "the first word is taken for the program",
            "leave `CMD` out; for `CMD-SHELL`, write `[\"sh\", \"-c\", \"exec …\"]`",
        ));
    } else if args.iter().any(|word| OPERATORS.contains(&word.as_str())) {
        "no shell reads it, so operators such as `&&` and `>` are plain arguments"
    } else if runs_shell(args) {
        return args
            .iter()
            .any(|word| has_doubled_dollar(word))
            .then_some(DOUBLED_DOLLAR);
    } else if args.iter().any(|word| has_reference(word)) {
        "no shell reads it, so the program gets the name of the variable and not its value"
    } else if first.contains(' ') {
        "no shell splits its first word at the spaces"
    } else if first
        .split_once('=')
        .is_some_and(|(name, _)| is_upper_case_name(name))
    {
        "no shell reads it, so its first word sets no variable"
    } else {
        return None;
    };
    Some((why, USE_SHELL_HELP))
}

/// `sh -c`, `/bin/bash -ec`, or a leading `-c` for an image whose entrypoint is a shell.
fn runs_shell(args: &[String]) -> bool {
    let is_shell = |word: &String| {
        matches!(
            word.rsplit('/').next(),
            Some("sh" | "ash" | "bash" | "dash" | "zsh" | "su")
        )
    };
    let takes_script =
        |word: &String| word.starts_with('-') && !word.starts_with("--") && word.contains('c');
    args.first().is_some_and(|first| first == "-c")
        || args
            .iter()
            .skip_while(|word| !is_shell(word))
            .any(takes_script)
}

fn is_upper_case_name(name: &str) -> bool {
    name.len() > 1
        && name.starts_with(|c: char| c.is_ascii_uppercase())
        && name
            .chars()
            .all(|c| matches!(c, 'A'..='Z' | '0'..='9' | '_'))
}

/// `${name}`, `$(command)` or `$NAME`, but not a password hash or the `$` of a regular expression.
fn has_reference(text: &str) -> bool {
    text.split('$')
        .skip(1)
        .any(|rest| match rest.strip_prefix(['{', '(']) {
            Some(inside) => inside.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_'),
            None => rest
                .split(|c: char| !c.is_ascii_alphanumeric() && c != '_')
                .next()
                .is_some_and(is_upper_case_name),
        })
}

/// `$$HOME`, but not a shell's own `$$`.
fn has_doubled_dollar(text: &str) -> bool {
    let mut rests = text.split("$$").skip(1);
    rests.any(|rest| rest.starts_with(|c: char| c.is_ascii_alphanumeric() || "{(".contains(c)))
}
