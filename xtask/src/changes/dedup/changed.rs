//! One changed file or service, before equal changes are merged.

use super::Class;
use super::hunk::Hunk;
use super::recipient::Recipient;

/// A changed file, or one service of a compose file.
pub(super) struct Source<'a> {
    pub(super) class: Class,
    pub(super) file: String,
    pub(super) action: &'static str,
    pub(super) path: &'a str,
    pub(super) recipient: Recipient<'a>,
    /// A single empty one if the lines are left out.
    pub(super) hunks: Vec<Hunk>,
}

/// What the names of a group's members begin with.
pub(super) fn group(member: &str) -> &str {
    member.trim_end_matches(|c: char| c.is_ascii_digit())
}
