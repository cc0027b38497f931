//! The text of `readers`: on each line, a public key, the name of its owner, and perhaps a `#` comment.
//!
//! No problem quotes a line, because somebody may have pasted a private key there.

use std::collections::BTreeSet;
use std::fmt;

use lurus_spec::text_file;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Reader {
    /// One name may have several keys.
    pub(super) name: String,
    pub(super) key: String,
}

pub(super) type Readers = BTreeSet<Reader>;

impl fmt::Display for Reader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.key, self.name)
    }
}

pub(super) fn is_private(text: &str) -> bool {
    let marks = ["PRIVATE KEY", "AGE-SECRET-KEY-", "AGE-PLUGIN-"];
    marks.iter().any(|mark| text.contains(mark))
}

/// The rule for the names of new readers. COMPAT(0.3.0): confirmed ones may be any words.
pub(super) const NAME_RULE: &str = "has only letters, digits and @ . _ - +";

pub(super) fn is_name(name: &str) -> bool {
    let is_allowed = |c: char| c.is_alphanumeric() || "@._-+".contains(c);
    !name.is_empty() && name.chars().all(is_allowed) && !is_private(name)
}

/// The public key at the start of a line, and the name after it.
pub(super) fn split_key_and_name(line: &str) -> Result<(String, String), &'static str> {
    if is_private(line) {
        return Err(
            "this is a private key: use its public half, from the .pub file or `age-keygen -y FILE`; if it was pushed, replace the key",
        );
    }
    let line = text_file::content(line);
    let fields: Vec<&str> = line.split_whitespace().collect();
    let length = match fields[..] {
        ["ssh-ed25519" | "ssh-rsa", data, ..] if data.starts_with("AAAA") => 2,
        // `age` does not mix post-quantum keys with others.
        [key, ..] if key.starts_with("age1") && !key.starts_with("age1pq1") => 1,
        _ => {
            return Err(
                "unsupported key: use an ssh-ed25519, ssh-rsa or classic age1 public key; `ssh-keygen -t ed25519` or `age-keygen -o FILE` creates one",
            );
        }
    };
    let comment = (length + 1..fields.len()).find(|at| fields[*at].starts_with('#'));
    let name = &fields[length..comment.unwrap_or(fields.len())];
    Ok((fields[..length].join(" "), name.join(" ")))
}

/// The readers, or every problem after its line number.
pub(super) fn parse(text: &str) -> Result<Readers, Vec<String>> {
    let (mut readers, mut problems) = (Readers::new(), Vec::new());
    for (number, line) in text_file::lines(text) {
        let problem = match split_key_and_name(line) {
            Err(why) => why.to_owned(),
            Ok((_, name)) if name.is_empty() => "write its owner's name after the key".to_owned(),
            // Removing one of two names would leave its owner a reader.
            Ok((key, name)) => match readers.iter().find(|other| other.key == key) {
                Some(other) => format!("{} has the same key: delete one line", other.name),
                None => {
                    readers.insert(Reader { name, key });
                    continue;
                }
            },
        };
        problems.push(format!("{number}: {problem}"));
    }
    match problems.is_empty() {
        true => Ok(readers),
        false => Err(problems),
    }
}

/// The text without the keys of this name.
pub(super) fn without_reader(text: &str, name: &str) -> String {
    let is_other = |line: &&str| !split_key_and_name(line).is_ok_and(|(_, own)| own == name);
    text.split_inclusive('\n').filter(is_other).collect()
}

/// `ann, ci`
pub(super) fn format_names<'r>(readers: impl IntoIterator<Item = &'r Reader>) -> String {
    let names: BTreeSet<&str> = readers.into_iter().map(|one| one.name.as_str()).collect();
    Vec::from_iter(names).join(", ")
}

/// A line for each reader that comes or goes.
pub(super) fn describe_changes(before: &Readers, after: &Readers) -> String {
    let added = after.difference(before).map(|one| format!("  + {one}\n"));
    let removed = before.difference(after).map(|one| format!("  - {one}\n"));
    added.chain(removed).collect()
}

/// The lines of both sides of a merge conflict, each reader once.
pub(super) fn merge_conflict_sides(text: &str) -> Vec<&str> {
    let (mut lines, mut is_base) = (Vec::new(), false);
    for line in text.lines() {
        match line.get(..7) {
            Some("|||||||") => is_base = true,
            Some("<<<<<<<" | "=======" | ">>>>>>>") => is_base = false,
            _ if is_base || (split_key_and_name(line).is_ok() && lines.contains(&line)) => {}
            _ => lines.push(line),
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_from_windows_is_read_and_keeps_its_comments() {
        let text = "\u{FEFF}age1x ci\r\n\r\n # ops\r\nssh-ed25519\tAAAAx  On Call \r\nage1y ci";
        assert_eq!(format_names(&parse(text).unwrap()), "On Call, ci");
        assert_eq!(
            without_reader(text, "ci"),
            "\r\n # ops\r\nssh-ed25519\tAAAAx  On Call \r\n"
        );
    }

    #[test]
    fn every_bad_line_is_named_and_none_is_quoted() {
        let text = "age1x a\necdsa-sha2-nistp256 AAAAx b\nage1pq1x c\nAGE-SECRET-KEY-1XYZ d\nage1y\nage1x e\nsk-ssh-ed25519@openssh.com AAAAx f";
        let problems = parse(text).unwrap_err();
        let begins = [
            "2: unsupported",
            "3: unsupported",
            "4: this is a private key",
            "5: write its owner's name",
            "6: a has the same key",
            "7: unsupported",
        ];
        assert_eq!(problems.len(), begins.len());
        for (problem, begin) in problems.iter().zip(begins) {
            assert!(problem.starts_with(begin), "{problem}");
            assert!(!problem.contains("XYZ"));
        }
    }
}
