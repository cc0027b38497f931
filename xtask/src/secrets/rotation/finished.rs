//! The members that have the new value of a secret, from one run to the next.
//!
//! The text of the store names them, with the beginning of the value's digest: with another value, every member has to change again.

use std::collections::BTreeSet;

use lurus_spec::file_tree::digest;

use super::super::store::PROGRESS_COMMENT;

/// The comment of a secret with this value, up to the members.
fn comment_prefix(name: &str, value: &str) -> String {
    format!(
        "{PROGRESS_COMMENT}{name} ({}): ",
        &digest(value.as_bytes())[..8]
    )
}

/// The members that have this value of a secret.
pub(super) fn finished_members<'t>(text: &'t str, name: &str, value: &str) -> BTreeSet<&'t str> {
    let prefix = comment_prefix(name, value);
    let own = text.lines().find_map(|line| line.strip_prefix(&prefix));
    own.into_iter().flat_map(str::split_whitespace).collect()
}

/// The text in which one more member has this value of a secret.
pub(super) fn with_member(text: &str, name: &str, value: &str, member: &str) -> String {
    let mut all = finished_members(text, name, value);
    all.insert(member);
    let all: Vec<&str> = all.into_iter().collect();
    let line = comment_prefix(name, value) + &all.join(" ");
    format!("{}{line}\n", without_comment(text, name))
}

/// The text in which nobody has a value of this secret but, perhaps, this one.
pub(super) fn retain_value(text: &str, name: &str, value: &str) -> String {
    match finished_members(text, name, value).is_empty() {
        true => without_comment(text, name),
        false => text.to_owned(),
    }
}

/// The text without the comment about a secret.
pub(super) fn without_comment(text: &str, name: &str) -> String {
    let own = format!("{PROGRESS_COMMENT}{name} ");
    let others = text.lines().filter(|line| !line.starts_with(&own));
    others.map(|line| format!("{line}\n")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_known_by_the_value_that_they_have() {
        let store = "A=1\nAB=2\n";
        let text = with_member(&with_member(store, "A", "1", "pg-2"), "A", "1", "pg-1");
        assert_eq!(
            finished_members(&text, "A", "1"),
            BTreeSet::from(["pg-1", "pg-2"])
        );
        assert!(
            finished_members(&text, "A", "2").is_empty()
                && finished_members(&text, "AB", "1").is_empty()
        );
        assert_eq!(retain_value(&text, "A", "1"), text);
        assert_eq!(retain_value(&text, "A", "2"), store);
        assert_eq!(without_comment(&text, "AB"), text);
        assert_eq!(without_comment(&text, "A"), store);
    }
}
