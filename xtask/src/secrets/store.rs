//! The text of a cluster's `.env`: a line for each secret, and a comment for each old value that is still needed.

use std::collections::BTreeMap;

use camino::Utf8Path;
use lurus_spec::literal::{EnvName, Name};
use lurus_spec::localization::Words;
use lurus_spec::plan::{Platform as _, Secret};
use lurus_spec::targets::local::Local;
use lurus_spec::text_file::{self, Dialect};

use super::advice::TARGET_PREFIX;
use super::key_format::random_value;
use super::scope::Scope;
use crate::migrations::rotation_command;
use crate::system::outcome::Failure;

/// Values with their line numbers, by name.
pub(crate) type StoreEntries = BTreeMap<String, (String, usize)>;

/// Parses lines of `NAME=value`. Everything after the `=` is the value; empty lines and lines that begin with `#` are
/// skipped. Problems name lines and variables, never a value.
pub(crate) fn parse(text: &str) -> (StoreEntries, Vec<String>) {
    let mut found = StoreEntries::new();
    let mut problems = Vec::new();
    for (number, variable) in text_file::parse_variables(text, Dialect::Verbatim) {
        let pair = variable.filter(|(name, _)| {
            name.parse::<EnvName>()
                .is_ok_and(|name| name.is_upper_case())
        });
        let Some((name, value)) = pair else {
            problems.push(format!(
                "line {number} does not have the form NAME=value, without `export` or spaces; a value must be on one line"
            ));
            continue;
        };
        if let Some((_, earlier)) = found.insert(name.to_owned(), (value, number)) {
            problems.push(format!(
                "line {number} sets {name}, as line {earlier} does: delete one of them"
            ));
        }
    }
    (found, problems)
}

/// The first lines of a new store.
pub(super) fn header(cluster: &Name, scope: Scope) -> String {
    let what = match scope {
        Scope::Deployed => format!(
            "The secrets of cluster {cluster}. Git ignores this file: keep a copy in a safe place."
        ),
        Scope::Local => format!(
            "The secrets of cluster {cluster} on this machine's Docker. Git ignores this file. Do not enter production values."
        ),
    };
    format!(
        "# {what}\n# `cargo xtask secrets {cluster}` adds missing secrets and never changes a value.\n"
    )
}

/// The text with this value of a secret, in its line or in a new one.
pub(super) fn with_value(text: &str, name: &str, value: &str) -> String {
    let new = format!("{name}={value}\n");
    let is_own = |line: &str| line.split_once('=').is_some_and(|(own, _)| own == name);
    let text = replace_lines(text, |line| is_own(line).then(|| new.clone()));
    match text.lines().any(is_own) {
        true => text,
        false => text + &new,
    }
}

/// The values that are not empty, by name.
pub(super) fn values(found: StoreEntries) -> BTreeMap<String, String> {
    let values = found.into_iter().map(|(name, (value, _))| (name, value));
    values.filter(|(_, value)| !value.is_empty()).collect()
}

/// The text of the store with a new line for each secret that does not have one, and the generated values. The new line of a
/// secret that others issue is empty, so that a person can enter the value.
pub(super) fn add_missing_secrets(
    mut text: String,
    found: &StoreEntries,
    secrets: &BTreeMap<String, &Secret>,
    absent: MissingPolicy,
) -> Result<(String, BTreeMap<String, String>), Failure> {
    if !text.is_empty() && !text.ends_with('\n') {
        text.push('\n');
    }
    let mut created = BTreeMap::new();
    for (name, secret) in secrets {
        if found.contains_key(name) {
            continue;
        }
        let one_line = |words: &Words| {
            let words = words.to_string();
            words.split_whitespace().collect::<Vec<_>>().join(" ")
        };
        text += &format!("\n# {}: {}\n", secret.owner, one_line(&secret.purpose));
        match &secret.given {
            Some(from) if absent == MissingPolicy::Report => {
                let from = one_line(from);
                text += &format!("# Enter the value unchanged, without quotes: {from}\n{name}=\n");
            }
            Some(_) | None => {
                let value = random_value(secret.form)?;
                text += &format!("{name}={value}\n");
                created.insert(name.clone(), value);
            }
        }
    }
    Ok((text, created))
}

/// What a secret was before its change began.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct PreviousValue {
    pub(super) value: String,
    /// The command that carries out the change.
    pub(super) command: String,
}

impl PreviousValue {
    /// Where the change is carried out.
    pub(super) fn target(&self) -> &str {
        let option = self.command.split_once(TARGET_PREFIX);
        option.map_or(Local.name(), |(_, target)| target)
    }
}

/// The parts of the comment with an old value. People read it, and releases that do not know it skip it.
const OLD_VALUE_COMMENT: [&str; 2] = ["# Old value, needed until `", "` has ended: "];

/// The comment with the old value of a secret that data keeps: backups, for example, need the one that they were made with.
const FORMER_VALUE_COMMENT: &str = "# Former value; delete this line once no data needs it: ";

/// How the comment with the progress of a rotation begins. Releases that do not know it skip it.
pub(super) const PROGRESS_COMMENT: &str = "# Members that have the new value of ";

/// The comment with a value that was replaced without a rotation.
const REPLACED_COMMENT: &str = "# Earlier value; delete this line once no host has it: ";

/// The values that a secret had before.
pub(super) fn previous_values<'t>(text: &'t str, name: &'t str) -> impl Iterator<Item = &'t str> {
    text.lines().filter_map(move |line| {
        line.strip_prefix(REPLACED_COMMENT)?
            .strip_prefix(name)?
            .strip_prefix('=')
    })
}

/// The text with one more of them, below the secret's line.
pub(super) fn with_replaced(text: &str, name: &str, value: &str) -> String {
    with_comment(text, name, &format!("{REPLACED_COMMENT}{name}={value}"))
}

/// The text with a value that data may still need, below the secret's line.
pub(super) fn with_former(text: &str, name: &str, value: &str) -> String {
    with_comment(text, name, &format!("{FORMER_VALUE_COMMENT}{name}={value}"))
}

/// The line that tells the operator where such a value is.
pub(super) fn previous_value_hint(store: &Utf8Path, name: &str) -> String {
    format!("  its old value is kept in {store}, in the comment `# Former value` below {name}\n")
}

fn with_comment(text: &str, name: &str, comment: &str) -> String {
    if text.lines().any(|line| line == comment) {
        return text.to_owned();
    }
    replace_lines(text, |line| {
        let is_own = line.split_once('=').is_some_and(|(own, _)| own == name);
        is_own.then(|| format!("{line}\n{comment}\n"))
    })
}

/// The secret that a comment of a rotation is about.
fn comment_subject(line: &str) -> Option<&str> {
    let [begin, middle] = OLD_VALUE_COMMENT;
    let old = || Some(line.strip_prefix(begin)?.split_once(middle)?.1);
    let rest = [FORMER_VALUE_COMMENT, PROGRESS_COMMENT, REPLACED_COMMENT]
        .into_iter()
        .find_map(|begin| line.strip_prefix(begin));
    rest.or_else(old)?.split(['=', ' ']).next()
}

/// The comments that rotations have left about a secret.
pub(super) fn comments_of(text: &str, name: &str) -> String {
    replace_lines(text, |line| {
        (comment_subject(line) != Some(name)).then(String::new)
    })
}

/// The text with these lines in the place of a secret's value and of [its comments](comments_of).
pub(super) fn with_lines(text: &str, name: &str, lines: &str) -> String {
    let empty = format!("{name}=");
    replace_lines(&with_value(text, name, ""), |line| match line == empty {
        true => Some(lines.to_owned()),
        false => (comment_subject(line) == Some(name)).then(String::new),
    })
}

/// The old values of the secrets that are being changed.
pub(super) fn pending_old_values(text: &str) -> BTreeMap<String, PreviousValue> {
    let lines = text.lines().filter_map(|line| {
        let [begin, middle] = OLD_VALUE_COMMENT;
        let (command, pair) = line.strip_prefix(begin)?.split_once(middle)?;
        let (name, value) = pair.split_once('=')?;
        let (value, command) = (value.to_owned(), rotation_command(command));
        Some((name.to_owned(), PreviousValue { value, command }))
    });
    lines.collect()
}

/// The text with a new value for a secret, and its old one in the line below.
pub(super) fn with_pending(text: &str, name: &str, new: &str, old: &PreviousValue) -> String {
    let [begin, middle] = OLD_VALUE_COMMENT;
    let PreviousValue { value, command } = old;
    replace_lines(text, |line| {
        let is_own = line.split_once('=').is_some_and(|(own, _)| own == name);
        is_own.then(|| format!("{name}={new}\n{begin}{command}{middle}{name}={value}\n"))
    })
}

/// The text without the old value of a secret, or with another comment about it if data may still need it.
pub(super) fn with_rotation_ended(text: &str, name: &str, in_data: bool) -> String {
    let [begin, middle] = OLD_VALUE_COMMENT;
    replace_lines(text, |line| {
        let (_, pair) = line.strip_prefix(begin)?.split_once(middle)?;
        let is_own = pair.split_once('=').is_some_and(|(own, _)| own == name);
        let previous = format!("{FORMER_VALUE_COMMENT}{pair}\n");
        is_own.then(|| match in_data && !text.contains(&previous) {
            true => previous,
            false => String::new(),
        })
    })
}

/// The text with other lines in the place of those for which `change` returns some.
fn replace_lines(text: &str, change: impl Fn(&str) -> Option<String>) -> String {
    let lines = text_file::content(text).lines();
    lines
        .map(|line| change(line).unwrap_or_else(|| format!("{line}\n")))
        .collect()
}

/// How to handle a secret that others issue, as long as its value is not entered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MissingPolicy {
    /// It has no value, and is reported as missing.
    Report,
    /// It gets a random value, for a test that does not contact other systems.
    Placeholder,
}

#[cfg(test)]
pub(super) mod tests {
    use lurus_spec::report::Origin;

    use super::*;

    pub(in super::super) fn secret(name: &str, given: Option<&'static str>) -> Secret {
        Secret {
            name: name.parse().unwrap(),
            purpose: "a test".into(),
            given: given.map(Words::from),
            form: None,
            is_stored_in_data: false,
            owner: "web".parse().unwrap(),
            origin: Origin::caller(),
        }
    }

    #[test]
    fn problems_have_a_place_and_no_value() {
        let text = "# comment\n\nA=hunter2\nhunter2\nexport B=hunter2\nA=hunter2\n C=hunter2\n";
        assert_eq!(
            parse(text).1,
            [
                "line 4 does not have the form NAME=value, without `export` or spaces; a value must be on one line",
                "line 5 does not have the form NAME=value, without `export` or spaces; a value must be on one line",
                "line 6 sets A, as line 3 does: delete one of them",
                "line 7 does not have the form NAME=value, without `export` or spaces; a value must be on one line",
            ]
        );
    }

    #[test]
    fn what_others_gave_is_entered_and_not_made() {
        let (own, given) = (secret("own", None), secret("hook", Some("its console")));
        let secrets = BTreeMap::from([("HOOK".to_owned(), &given), ("OWN".to_owned(), &own)]);
        let complete = |found: &StoreEntries, absent: MissingPolicy| {
            add_missing_secrets(String::new(), found, &secrets, absent).unwrap()
        };
        let (text, created) = complete(&StoreEntries::new(), MissingPolicy::Report);
        assert_eq!(created.keys().collect::<Vec<_>>(), ["OWN"]);
        assert!(text.contains("its console\nHOOK=\n"));
        // Its line is there once, before and after the value is entered.
        let (text, _) = complete(&parse(&text).0, MissingPolicy::Report);
        assert!(!text.contains("HOOK"));
        // A test does not ask for values from others.
        let (_, created) = complete(&StoreEntries::new(), MissingPolicy::Placeholder);
        assert_eq!(created.len(), 2);
    }

    #[test]
    fn an_old_value_is_a_comment_until_it_is_not_needed() {
        let text = "# mine\nA=old=1 \nAB=2\n";
        let old = PreviousValue {
            value: "old=1 ".to_owned(),
            command: "cargo xtask secrets rotate shop".to_owned(),
        };
        let begun = with_pending(text, "A", "it's `new`", &old);
        assert_eq!(
            begun,
            "# mine\nA=it's `new`\n# Old value, needed until `cargo xtask secrets rotate shop` has ended: A=old=1 \nAB=2\n"
        );
        let old = PreviousValue {
            command: old.command + " --on local",
            ..old
        };
        assert_eq!(
            pending_old_values(&begun),
            BTreeMap::from([("A".to_owned(), old)])
        );
        // A release that does not know of it reads the new value.
        assert_eq!(parse(&begun).0["A"].0, "it's `new`");
        assert_eq!(with_rotation_ended(&begun, "B", false), begun);
        let text = "# mine\nA=it's `new`\nAB=2\n";
        assert_eq!(with_rotation_ended(&begun, "A", false), text);
        // Another clone gets all that it needs to resume, and loses it when the rotation has ended.
        let begun = format!("{begun}{PROGRESS_COMMENT}A (0123abcd): pg-1\n");
        let item = format!("A=it's `new`\n{}", comments_of(&begun, "A"));
        let other = with_lines(text, "A", &item);
        assert!(pending_old_values(&other) == pending_old_values(&begun) && other.contains("pg-1"));
        assert_eq!(comments_of(&other, "AB"), "");
        assert_eq!(with_lines(&other, "A", "A=it's `new`\n"), text);
        let kept = with_rotation_ended(&begun, "A", true);
        assert!(kept.contains("needs it: A=old=1 \n") && pending_old_values(&kept).is_empty());
    }
}
