//! Finds the programs that a shell script calls, without running it.
//!
//! In: the text of a script, or the words of a command. Out: the names of programs and functions. A name that is only known at run time is
//! left out, and so is what the shell does by itself.

use std::collections::BTreeSet;
use std::iter::Peekable;
use std::str::Chars;

/// Stands for what is only known at run time.
pub(super) const UNKNOWN: char = '\0';

/// What every shell does by itself.
const BUILT_IN: &[&str] = &[
    ".", ":", "[", "alias", "break", "cd", "continue", "echo", "eval", "exit", "export", "false",
    "getopts", "jobs", "kill", "local", "printf", "pwd", "read", "return", "set", "shift", "test",
    "trap", "true", "type", "ulimit", "umask", "unset", "wait",
];

/// What is followed by another command, after options and numbers.
const WRAPPERS: &[&str] = &["exec", "env", "nice", "nohup", "setsid", "timeout", "xargs"];

/// What is followed by another command at once.
const COMMAND_PREFIXES: &[&str] = &[
    "!", "{", "do", "elif", "else", "if", "then", "until", "while",
];

#[derive(Debug, PartialEq)]
enum Token {
    Word(String),
    /// An operator, or the end of a line.
    Operator(String),
}

/// The functions that a script defines at the beginning of lines.
pub(super) fn functions(script: &str) -> impl Iterator<Item = &str> {
    let lines = script.lines();
    lines.filter_map(|line| Some(line.trim_start().split_once("() ")?.0))
}

/// What a script calls.
pub(super) fn programs_in_script(script: &str) -> BTreeSet<String> {
    let mut inner = Vec::new();
    let tokens = tokens(script, &mut inner);
    let mut calls = programs_in_tokens(&tokens);
    calls.extend(inner.iter().flat_map(|script| programs_in_script(script)));
    calls
}

/// What a command calls, which is given word by word.
pub(super) fn programs_in_argv(args: impl IntoIterator<Item = String>) -> BTreeSet<String> {
    let args: Vec<Token> = args.into_iter().map(Token::Word).collect();
    programs_in_tokens(&args)
}

fn programs_in_tokens(tokens: &[Token]) -> BTreeSet<String> {
    let mut calls = BTreeSet::new();
    // Whether the next word is a command; the last one; and whether the next word is a pattern of `case`.
    let (mut begins, mut command, mut is_pattern) = (true, "", false);
    let mut tokens = tokens.iter().peekable();
    while let Some(token) = tokens.next() {
        let word = match token {
            Token::Operator(sign) if sign.contains(['<', '>']) => {
                tokens.next();
                continue;
            }
            Token::Operator(sign) => {
                is_pattern = sign.starts_with(";;") || is_pattern && sign != ")";
                (begins, command) = (true, "");
                continue;
            }
            Token::Word(word) => word.as_str(),
        };
        if is_pattern {
            is_pattern = word != "esac";
        } else if !begins {
            match (command, word) {
                ("case", "in") => is_pattern = true,
                ("find", "-exec") => begins = true,
                ("trap", "-") => command = "",
                ("trap" | "eval", script) => {
                    calls.extend(programs_in_script(script));
                    command = "";
                }
                ("sh" | "bash", "-c" | "-ec") => {
                    if let Some(Token::Word(script)) = tokens.next() {
                        calls.extend(programs_in_script(script));
                    }
                    command = "";
                }
                _ => {}
            }
        } else if matches!(tokens.peek(), Some(Token::Operator(sign)) if sign == "()") {
            // It defines a function.
        } else if WRAPPERS.contains(&command)
            && word.starts_with(|c: char| c == '-' || c.is_ascii_digit())
            || COMMAND_PREFIXES.contains(&word)
            || is_assignment(word)
        {
        } else {
            begins = WRAPPERS.contains(&word);
            command = word;
            let name = word.rsplit('/').next().unwrap_or_default();
            // A script may run what it has written itself.
            if !name.contains(UNKNOWN) && !name.is_empty() && !word.starts_with("/tmp/") {
                calls.insert(name.to_owned());
            }
        }
    }
    let reserved = [
        "}", "case", "done", "esac", "exec", "fi", "for", "command", "in",
    ];
    calls.retain(|name| {
        let name = name.as_str();
        !BUILT_IN.contains(&name) && !reserved.contains(&name)
    });
    calls
}

fn is_assignment(word: &str) -> bool {
    word.split_once('=').is_some_and(|(name, _)| {
        !name.is_empty() && name.chars().all(|c| c == '_' || c.is_ascii_alphanumeric())
    })
}

/// The words and signs of a script. Scripts in `$(…)` are added to `inner`.
fn tokens(script: &str, inner: &mut Vec<String>) -> Vec<Token> {
    let mut tokens = Vec::new();
    let mut word: Option<String> = None;
    let mut documents: Vec<String> = Vec::new();
    let mut rest = script.chars().peekable();
    while let Some(c) = rest.next() {
        match c {
            '\\' => match rest.next() {
                Some('\n') | None => {}
                Some(c) => word.get_or_insert_default().push(c),
            },
            '\'' => {
                let quoted = rest.by_ref().take_while(|c| *c != '\'');
                word.get_or_insert_default().extend(quoted);
            }
            '"' => {
                let word = word.get_or_insert_default();
                while let Some(c) = rest.next_if(|c| *c != '"') {
                    match c {
                        '\\' => word.extend(rest.next()),
                        '$' => word.push(read_expansion(&mut rest, inner)),
                        c => word.push(c),
                    }
                }
                rest.next();
            }
            '$' => {
                let value = read_expansion(&mut rest, inner);
                word.get_or_insert_default().push(value);
            }
            '#' if word.is_none() => while rest.next_if(|c| *c != '\n').is_some() {},
            ' ' | '\t' => tokens.extend(word.take().map(Token::Word)),
            '\n' | ';' | '&' | '|' | '(' | ')' | '<' | '>' => {
                // `2>` is about a file, and 2 is no word.
                let before = word.take();
                let is_number = before
                    .as_ref()
                    .is_some_and(|word| word.parse::<u8>().is_ok());
                if !(is_number && matches!(c, '<' | '>')) {
                    tokens.extend(before.map(Token::Word));
                }
                let mut sign = c.to_string();
                while let Some(c) = rest.next_if(|next| {
                    c != '\n' && ";&|<>".contains(*next) || c == '(' && *next == ')'
                }) {
                    sign.push(c);
                }
                if sign == "<<" {
                    rest.next_if_eq(&'-');
                    while rest.next_if_eq(&' ').is_some() {}
                    let mut end = String::new();
                    while let Some(c) = rest.next_if(|c| !c.is_whitespace()) {
                        end.extend(Some(c).filter(|c| !"'\"\\".contains(*c)));
                    }
                    documents.push(end);
                    continue;
                }
                if c == '\n' {
                    for end in documents.drain(..) {
                        while rest.peek().is_some() {
                            let line: String = rest.by_ref().take_while(|c| *c != '\n').collect();
                            if line.trim_start_matches('\t') == end {
                                break;
                            }
                        }
                    }
                }
                tokens.push(Token::Operator(sign));
            }
            c => word.get_or_insert_default().push(c),
        }
    }
    tokens.extend(word.map(Token::Word));
    tokens
}

/// Reads what follows a dollar sign.
fn read_expansion(rest: &mut Peekable<Chars<'_>>, inner: &mut Vec<String>) -> char {
    match rest.peek() {
        Some('(') => {
            let script = read_enclosed(rest, ('(', ')'));
            if !script.starts_with('(') {
                inner.push(script);
            }
        }
        Some('{') => {
            // Its default may be a script.
            let value = read_enclosed(rest, ('{', '}'));
            tokens(&format!("\"{}\"", value.replace('"', "")), inner);
        }
        _ => {
            while rest
                .next_if(|c| *c == '_' || c.is_ascii_alphanumeric())
                .is_some()
            {}
        }
    }
    UNKNOWN
}

/// The text between an opening sign, which is next, and the one that closes it.
fn read_enclosed(rest: &mut Peekable<Chars<'_>>, (open, close): (char, char)) -> String {
    let (mut depth, mut text, mut quote) = (0, String::new(), None);
    for c in rest.by_ref() {
        match (quote, c) {
            (None, '\'' | '"') => quote = Some(c),
            (Some(begun), _) if begun == c => quote = None,
            (Some('\''), _) => {}
            (_, c) if c == open => depth += 1,
            (_, c) if c == close => depth -= 1,
            _ => {}
        }
        text.push(c);
        if depth == 0 {
            break;
        }
    }
    text[1..text.len() - 1].to_owned()
}

#[test]
fn a_script_calls_what_it_would_run() {
    let script = r#"#!/bin/sh
set -eu
size=$(stat -c %s "$file" | tr -d ' ') # not awk
ask() { timeout 5 curl --fail "http://$1:80" 2>/dev/null || return 1; }
if ! ask a; then "/usr/lib/$version/bin/pg_ctl" stop; fi
case $1 in sed|grep) LANG=C exec nginx ;; *) ask "$(hostname -i)" ;; esac
for one in cat dog; do find / -exec rm {} +; done
psql <<SQL
DROP TABLE x;
SQL
trap 'rmdir x' EXIT
sh -c 'redis-cli "$0"' "$(( 1 + 2 ))"
$program
"#;
    let calls = programs_in_script(script)
        .into_iter()
        .collect::<Vec<_>>()
        .join(" ");
    assert_eq!(
        calls,
        "ask curl find hostname nginx pg_ctl psql redis-cli rm rmdir sh stat timeout tr"
    );
    assert_eq!(functions(script).collect::<Vec<_>>(), ["ask"]);
}
