//! Copies of a cluster's secrets. Input: plans and values. Output: the text of a `.env` file for each folder that needs one.
//!
//! A secret that others issue may be any line of text. All programs must read the same value, so it is escaped for each of
//! them: compose interprets quotes and `$`, `kubectl` interprets nothing, and many characters have a meaning in URLs.

use std::collections::BTreeMap;

use lurus_spec::Compiled;
use lurus_spec::literal::SecretName;
use lurus_spec::plan::{Plan, SecretEncoding};
use lurus_spec::targets::{SecretCopies, TARGETS};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use super::store::StoreEntries;

/// The program that reads a copy.
#[derive(Clone, Copy, Debug, Default)]
enum Reader {
    /// `docker compose`, beside its project; a shell may read it too.
    #[default]
    Compose,
    /// `kubectl create secret --from-env-file`.
    Kubectl,
}

/// The content of a copy.
#[derive(Debug, Default)]
pub(super) struct SecretsCopy {
    reader: Reader,
    variables: Variables,
}

/// For each variable, the name of the secret's own variable, and how the value is escaped.
type Variables = BTreeMap<String, (String, SecretEncoding)>;

/// The copies by folder, as each target reads them.
pub(super) fn required_copies(compiled: &Compiled) -> BTreeMap<String, SecretsCopy> {
    let mut wanted: BTreeMap<String, SecretsCopy> = BTreeMap::new();
    for target in TARGETS {
        let Some(plan) = compiled.plans.get(target.name()) else {
            continue;
        };
        let reader = match target.secrets() {
            SecretCopies::Compose => Reader::Compose,
            SecretCopies::Kubectl => Reader::Kubectl,
            SecretCopies::ComposeOnHosts => {
                for workload in &plan.workloads {
                    for member in &workload.members {
                        let folder = format!("{}/{}", target.name(), member.host);
                        let copy = wanted.entry(folder).or_default();
                        copy.variables.extend(variables(workload.secrets()));
                    }
                }
                continue;
            }
        };
        let variables = all_variables(plan);
        wanted.insert(target.name().to_owned(), SecretsCopy { reader, variables });
    }
    wanted
}

/// Every secret of a plan unchanged, and also escaped for URLs if a URL contains it.
fn all_variables(plan: &Plan) -> Variables {
    let declared = plan.secrets.iter();
    let declared = declared.filter(|secret| !plan.is_login(&secret.name));
    let plain = declared.map(|secret| (&secret.name, SecretEncoding::Plain));
    let workloads = plan.workloads.iter();
    variables(plain.chain(workloads.flat_map(|workload| workload.secrets())))
}

fn variables<'p>(secrets: impl Iterator<Item = (&'p SecretName, SecretEncoding)>) -> Variables {
    secrets
        .map(|(name, escaping)| {
            let variable = escaping.variable(name).to_string();
            (variable, (name.env_name().to_string(), escaping))
        })
        .collect()
}

/// The name and the value of the secret in a line of a host's copy. The host may run another commit, so a variable that no copy has is
/// taken for a secret's own.
pub(super) fn parse_line(
    copies: &BTreeMap<String, SecretsCopy>,
    variable: &str,
    line: &str,
) -> (String, String) {
    let value = unquote_env_value(line);
    match copies
        .values()
        .find_map(|copy| copy.variables.get(variable))
    {
        Some((secret, escaping)) => (secret.clone(), unescape(&value, *escaping)),
        None => (variable.to_owned(), value),
    }
}

impl SecretsCopy {
    /// The names of the secrets in it.
    pub(super) fn secrets(&self) -> impl Iterator<Item = &String> {
        self.variables.values().map(|(secret, _)| secret)
    }

    /// The secrets that these lines have no variable for.
    pub(super) fn missing_secrets<'c>(
        &'c self,
        lines: &'c StoreEntries,
    ) -> impl Iterator<Item = &'c String> {
        let absent = self.variables.iter();
        let absent = absent.filter(|(variable, _)| !lines.contains_key(*variable));
        absent.map(|(_, (secret, _))| secret)
    }

    /// The lines of the copy. A secret without a value is left out, so that the program that needs it refuses to start.
    pub(super) fn text(&self, values: &BTreeMap<String, String>) -> String {
        self.updated_text(&StoreEntries::new(), values, |_| false)
    }

    /// The lines of the copy, which had these lines before. Secrets that are held keep theirs.
    pub(super) fn updated_text(
        &self,
        before: &StoreEntries,
        values: &BTreeMap<String, String>,
        is_pinned: impl Fn(&str) -> bool,
    ) -> String {
        let mut text = String::new();
        for (variable, (secret, escaping)) in &self.variables {
            let pinned = before.get(variable).filter(|_| is_pinned(secret));
            let pinned = pinned.map(|(line, _)| line.clone());
            let now = || Some(self.line(values.get(secret)?, *escaping));
            if let Some(line) = pinned.or_else(now) {
                text += &format!("{variable}={line}\n");
            }
        }
        text
    }

    /// The secrets that had other values in these lines, with the values that they had.
    pub(super) fn differing_values(
        &self,
        before: &StoreEntries,
        values: &BTreeMap<String, String>,
    ) -> BTreeMap<String, String> {
        let mut others = BTreeMap::new();
        for (variable, (secret, escaping)) in &self.variables {
            let now = values.get(secret);
            let now = now.map(|value| self.line(value, *escaping));
            if let (Some((line, _)), Some(now)) = (before.get(variable), now)
                && *line != now
            {
                let value = match self.reader {
                    Reader::Compose => unquote_env_value(line),
                    Reader::Kubectl => line.clone(),
                };
                others.insert(secret.clone(), unescape(&value, *escaping));
            }
        }
        others
    }

    /// A value as the reader of the copy needs it.
    fn line(&self, value: &str, escaping: SecretEncoding) -> String {
        let value = escape(value, escaping);
        match self.reader {
            Reader::Compose => quote_env_value(&value),
            Reader::Kubectl => value,
        }
    }
}

/// A value, escaped for the text that contains it.
pub(super) fn escape(value: &str, escaping: SecretEncoding) -> String {
    match escaping {
        SecretEncoding::Plain => value.to_owned(),
        SecretEncoding::InUrl => utf8_percent_encode(value, URL_RESERVED).to_string(),
    }
}

/// The value that was escaped for such a text.
fn unescape(text: &str, escaping: SecretEncoding) -> String {
    match escaping {
        SecretEncoding::Plain => text.to_owned(),
        SecretEncoding::InUrl => percent_decode_str(text).decode_utf8_lossy().into_owned(),
    }
}

/// What a URL may not contain as it is.
const URL_RESERVED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'.')
    .remove(b'_')
    .remove(b'~')
    .remove(b'-');

/// Whether a byte has no special meaning in URLs, YAML and shells.
pub(super) fn is_safe_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'~' | b'-')
}

/// A value as compose and shells read it in an env file.
///
/// Releases of compose differ in how they read a backslash before a quote. All of them read text in single quotes unchanged,
/// if it contains no single quote and does not end with a backslash. All other values are put in double quotes. There, an
/// empty variable separates a backslash at the end from the closing quote.
fn quote_env_value(value: &str) -> String {
    if value.bytes().all(is_safe_byte) {
        return value.to_owned();
    }
    if !value.contains('\'') && !value.ends_with('\\') {
        return format!("'{value}'");
    }
    let mut text = String::from("\"");
    for c in value.chars() {
        if matches!(c, '\\' | '"' | '$') {
            text.push('\\');
        }
        text.push(c);
    }
    if value.ends_with('\\') {
        text += "${LURUS_NOTHING:-}";
    }
    text.push('"');
    text
}

/// The value that [`quote_env_value`] wrote.
fn unquote_env_value(text: &str) -> String {
    let inside = |quote: char| text.strip_circumfix(quote, quote);
    if let Some(value) = inside('\'') {
        return value.to_owned();
    }
    let Some(escaped) = inside('"') else {
        return text.to_owned();
    };
    let mut value = String::new();
    let mut rest = escaped.chars();
    while let Some(c) = rest.next() {
        match c {
            '\\' => value.extend(rest.next()),
            // The empty variable at the end.
            '$' => break,
            c => value.push(c),
        }
    }
    value
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::process::Command;

    use super::super::key_format::random_value;
    use super::*;

    const NASTY: &[&str] = &[
        "plain.text_~-",
        "Secret+Pass/word123=",
        "https://hooks.slack.com/services/T0/B0/x?y=1&z#a",
        "two words",
        " around ",
        "it's",
        "'quoted'",
        "\"quoted\"",
        "say \"it's\"",
        "$HOME ${HOME} $$ $(id)",
        "it's $HOME",
        "back\\slash \\n \\\\",
        "end\\",
        "it's end\\\\",
        "it's \\$HOME \\\"x\\\"",
        "#hash # comment",
        "pässwörd 密码",
        "%41&=?",
        "tab\there",
    ];

    /// Reads the right side of a line as `docker compose` does: its rules since 2022, according to its documentation.
    fn read_by_compose(text: &str) -> String {
        let Some(quote) = text.chars().next().filter(|c| matches!(c, '\'' | '"')) else {
            return text.to_owned();
        };
        let mut chars = text.char_indices().skip(1);
        let end = chars.find(|(at, c)| *c == quote && !text[..*at].ends_with('\\'));
        let (end, _) = end.expect("the value is closed");
        assert_eq!(end + 1, text.len(), "{text} has more text after its value");
        let inside = &text[1..end];
        if quote == '\'' {
            return inside.to_owned();
        }
        let mut read = String::new();
        let mut rest = inside.chars().peekable();
        while let Some(c) = rest.next() {
            match c {
                '\\' => match rest.next() {
                    Some(escaped @ ('\\' | '"' | '$')) => read.push(escaped),
                    other => panic!("\\{other:?} is read as something else"),
                },
                '$' => {
                    let variable: String = rest.by_ref().take_while(|c| *c != '}').collect();
                    assert_eq!(variable, "{LURUS_NOTHING:-");
                }
                c => read.push(c),
            }
        }
        read
    }

    #[test]
    fn compose_and_shells_read_the_value_that_was_given() {
        for value in NASTY {
            let text = quote_env_value(value);
            assert_eq!(read_by_compose(&text), *value, "{text}");
            assert_eq!(unquote_env_value(&text), *value, "{text}");
            let script = format!("VALUE={text}\nprintf %s \"$VALUE\"");
            let output = Command::new("sh").args(["-uc", &script]).output().unwrap();
            assert_eq!(String::from_utf8_lossy(&output.stdout), *value, "{text}");
        }
    }

    #[test]
    fn a_url_holds_the_value_that_was_given() {
        assert_eq!(
            escape("a b/ü@:%", SecretEncoding::InUrl),
            "a%20b%2F%C3%BC%40%3A%25"
        );
        for value in NASTY {
            let escaped = escape(value, SecretEncoding::InUrl);
            assert!(
                escaped
                    .bytes()
                    .all(|byte| is_safe_byte(byte) || byte == b'%')
            );
            assert_eq!(unescape(&escaped, SecretEncoding::InUrl), *value);
        }
        // Generated values are the same text everywhere, as in all running clusters.
        let made = random_value(None).unwrap();
        assert_eq!(
            (
                quote_env_value(&made),
                super::escape(&made, SecretEncoding::InUrl)
            ),
            (made.clone(), made)
        );
    }

    #[test]
    fn a_secret_that_is_held_keeps_its_line() {
        let variables = |secret: &str, escaping| (secret.to_owned(), escaping);
        let copy = SecretsCopy {
            reader: Reader::Compose,
            variables: BTreeMap::from([
                ("A".to_owned(), variables("A", SecretEncoding::Plain)),
                ("B_IN_URL".to_owned(), variables("B", SecretEncoding::InUrl)),
                ("C".to_owned(), variables("C", SecretEncoding::Plain)),
            ]),
        };
        let values = |values: [&str; 3]| {
            let values = values.into_iter().map(str::to_owned);
            let names = ["A", "B", "C"].map(str::to_owned);
            names.into_iter().zip(values).collect::<BTreeMap<_, _>>()
        };
        let (old, new) = (values(["it's", "a/b", "c"]), values(["1", "2", "c"]));
        let before = super::super::store::parse(&copy.text(&old)).0;
        let others = copy.differing_values(&before, &new);
        let names: BTreeSet<&str> = others.keys().map(String::as_str).collect();
        assert_eq!(names, BTreeSet::from(["A", "B"]));
        assert!(others.iter().all(|(name, value)| old[name] == *value));
        let text = copy.updated_text(&before, &new, |secret| secret == "B");
        assert_eq!(text, "A=1\nB_IN_URL='a%2Fb'\nC=c\n");
    }
}
