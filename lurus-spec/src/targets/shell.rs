//! Commands as they are typed.
//!
//! In: a command, word by word. Out: a line for a shell that reads it back as exactly those words. It knows no target.

use std::borrow::Cow;

use crate::model::RegistryLogin;

/// A command line. Words that a shell would change are quoted.
pub(super) fn line<T: AsRef<str>>(args: impl IntoIterator<Item = T>) -> String {
    let mut line = String::new();
    for word in args {
        if !line.is_empty() {
            line.push(' ');
        }
        line += &quote_word(word.as_ref());
    }
    line
}

/// The words of a line. One with more syntax than single quotes is given to a shell.
pub(super) fn split_words(line: &str) -> Vec<String> {
    let mut args = Vec::new();
    let (mut word, mut is_quoted) = (String::new(), false);
    for character in line.chars() {
        match character {
            '\'' => is_quoted = !is_quoted,
            ' ' if !is_quoted => args.push(std::mem::take(&mut word)),
            '$' | '&' | '|' | ';' | '<' | '>' | '"' | '\\' if !is_quoted => {
                return ["sh", "-c", line].map(str::to_owned).to_vec();
            }
            _ => word.push(character),
        }
    }
    args.push(word);
    args
}

/// Whether a command on another machine gets a terminal, by which it can be interrupted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Terminal {
    /// Its output goes through a pipe.
    None,
    /// It has one.
    Allocated,
}

/// A command line for a shell on another machine. If quoting is needed, it is quoted for both shells.
pub(super) fn remote_command(host: &str, command: &str, terminal: Terminal) -> String {
    let command = if command.split(' ').all(needs_no_quotes) {
        command.into()
    } else {
        quote_word(command)
    };
    let ssh = match terminal {
        Terminal::None => "ssh",
        Terminal::Allocated => "ssh -t",
    };
    format!("{ssh} {host} {command}")
}

/// One word, in double quotes if it contains single quotes. Not `shlex`, which quotes `a=b` and changes quotes within a word:
/// people read these lines, and containers are recreated when their commands change.
fn quote_word(word: &str) -> Cow<'_, str> {
    if needs_no_quotes(word) {
        return word.into();
    }
    // An interactive shell expands `!` in double quotes from its history.
    if !word.contains('\'') || word.contains('!') {
        return format!("'{}'", word.replace('\'', r"'\''")).into();
    }
    let escaped = word.chars().fold(String::new(), |mut out, c| {
        if matches!(c, '"' | '$' | '`' | '\\') {
            out.push('\\');
        }
        out.push(c);
        out
    });
    format!("\"{escaped}\"").into()
}

fn needs_no_quotes(word: &str) -> bool {
    !word.is_empty()
        && word
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b"_-./:=,@%+".contains(&byte))
}

/// The command that prints the password of a login, and fails without one. It is no argument of any process.
pub(super) fn password_command(login: &RegistryLogin, file: &str) -> String {
    let [direct, command] = login.variables();
    let stored = line([
        "sed",
        "-n",
        &format!("s/^{}=//p", login.password.env_name()),
        file,
    ]);
    format!(
        "if [ -n \"${{{direct}-}}\" ]; then printenv {direct}; \
         elif [ -n \"${{{command}-}}\" ]; then sh -c \"${command}\" </dev/null; \
         else {stored}; fi | tr -d '\\r\\n' | grep ."
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_that_needs_a_shell_gets_one() {
        assert_eq!(split_words("sh -c 'a && $b'"), ["sh", "-c", "a && $b"]);
        assert_eq!(
            split_words("cli -p $(port)"),
            ["sh", "-c", "cli -p $(port)"]
        );
    }

    #[test]
    fn a_shell_reads_back_the_same_words() {
        let check = |args: &[&str], expected: &str| assert_eq!(line(args), expected);
        check(&["cli", "-p", "7001", "ping"], "cli -p 7001 ping");
        check(&["sh", "-c", "echo a; echo b"], "sh -c 'echo a; echo b'");
        check(&["echo", ""], "echo ''");
        check(&["echo", "it's"], "echo \"it's\"");
        check(&["echo", "it's $HOME"], r#"echo "it's \$HOME""#);
        check(&["echo", "it's!"], r"echo 'it'\''s!'");
    }

    #[test]
    fn a_line_is_taken_apart_as_a_shell_does() {
        for argv in [
            &["sh", "-c", "kill -HUP 1"][..],
            &["nft", "-f", "/etc/nftables.conf"],
        ] {
            assert_eq!(split_words(&line(argv)), argv);
        }
    }

    #[test]
    fn two_shells_read_back_the_same_words() {
        let check = |args: &[&str], expected: &str| {
            assert_eq!(remote_command("a", &line(args), Terminal::None), expected);
        };
        check(&["cli", "ping"], "ssh a cli ping");
        check(&["echo", "a b"], "ssh a \"echo 'a b'\"");
        check(&["echo", "$HOME"], r#"ssh a "echo '\$HOME'""#);
        assert_eq!(
            remote_command("a", "run", Terminal::Allocated),
            "ssh -t a run"
        );
    }
}
