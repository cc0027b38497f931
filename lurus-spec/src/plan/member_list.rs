//! The list of members that a store with a quorum keeps in its data, and the commands that read and change it.

use std::collections::BTreeMap;

use crate::literal::Name;

/// Its commands run in any voting member. Their words may have symbols, and [`MemberCommand::LOOKUP_PLACEHOLDER`](super::MemberCommand::LOOKUP_PLACEHOLDER) for an ID.
#[derive(Clone, Debug)]
pub struct MemberList {
    /// Prints the list. It fails without a quorum.
    pub list: Vec<String>,
    /// Reads that.
    pub parse: fn(&str) -> Vec<ListedMember>,
    /// Takes a member off the list.
    pub remove: Vec<String>,
    /// Gives a learner its vote. It fails until the learner has caught up.
    pub promote: Vec<String>,
    /// The command of a member's first start, with [`Self::PEERS`].
    pub first_start: Vec<String>,
    /// What that prints once the member has joined.
    pub joined_marker: &'static str,
    /// By described member.
    pub entries: BTreeMap<Name, Entry>,
}

impl MemberList {
    /// Stands for the [`Entry::peer`] of each member on the list, with commas between them.
    pub const PEERS: &str = "PEERS";
}

/// How a described member gets onto the list.
#[derive(Clone, Debug)]
pub struct Entry {
    /// Adds it without a vote, so that a member that never starts costs no quorum.
    pub admit: Vec<String>,
    /// Gives an entry its address.
    pub update_address: Vec<String>,
    /// A pattern for its line of the list while it is a learner, with the ID as the first group.
    pub line: String,
    /// Its name and address.
    pub peer: String,
}

/// A line of the list.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ListedMember {
    /// What the store calls it.
    pub id: String,
    /// Empty until it has started once.
    pub name: String,
    /// Without ports.
    pub addresses: Vec<String>,
    /// Whether it counts for the quorum.
    pub is_voter: bool,
}
