//! Reads text that a person has saved with an editor.

/// The text without the byte-order mark with which some editors begin a file.
pub fn content(text: &str) -> &str {
    text.trim_start_matches('\u{FEFF}')
}

/// The lines that are neither blank nor a `#` comment, with their numbers.
pub fn lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let lines = (1..).zip(content(text).lines());
    lines.filter(|(_, line)| !line.trim().is_empty() && !line.trim_start().starts_with('#'))
}

/// How the `NAME=value` lines of an env file are read.
#[derive(Clone, Copy, Debug)]
pub enum Dialect {
    /// Everything after the `=` is the value, as in a cluster's `.env`, where people paste secrets.
    Verbatim,
    /// With `export`, quotes, comments and `$$`. Lines with escapes are refused: releases of Compose read them differently.
    Quoted,
}

/// The variables of an env file, each after its line number; `None` for a line that sets none.
pub fn parse_variables(
    text: &str,
    dialect: Dialect,
) -> impl Iterator<Item = (usize, Option<(&str, String)>)> {
    lines(text).map(move |(number, line)| {
        let variable = match dialect {
            Dialect::Verbatim => line
                .split_once('=')
                .map(|(name, value)| (name, value.to_owned())),
            Dialect::Quoted => parse_quoted_variable(line.trim()),
        };
        (number, variable)
    })
}

fn parse_quoted_variable(line: &str) -> Option<(&str, String)> {
    let (name, value) = line.trim_prefix("export ").split_once('=')?;
    let quoted = value.trim_start();
    let Some(quote) = quoted.chars().next().filter(|c| matches!(c, '"' | '\'')) else {
        return Some((
            name.trim(),
            value.split(" #").next()?.trim().replace("$$", "$"),
        ));
    };
    let (value, rest) = quoted[1..].split_once(quote)?;
    let has_escapes = value.ends_with('\\') || quote == '"' && value.contains('\\');
    let is_at_end = rest.is_empty() || rest.trim_start().starts_with('#');
    let value = match quote {
        '"' => value.replace("$$", "$"),
        _ => value.to_owned(),
    };
    (is_at_end && !has_escapes).then_some((name.trim(), value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_dialects_differ_only_within_a_line() {
        let text = "\u{FEFF}A='a' # b\r\n\r\n  # comment\nexport B=$$\nC";
        let read = |dialect| Vec::from_iter(parse_variables(text, dialect));
        let set = |name, value: &str| Some((name, value.to_owned()));
        let verbatim = [
            (1, set("A", "'a' # b")),
            (4, set("export B", "$$")),
            (5, None),
        ];
        assert_eq!(read(Dialect::Verbatim), verbatim);
        assert_eq!(
            read(Dialect::Quoted),
            [(1, set("A", "a")), (4, set("B", "$")), (5, None)]
        );
    }
}
