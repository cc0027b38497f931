//! The one place that decides which version of a secret wins. It reads and writes nothing.
//!
//! A version wins over those in its lineage, and over no other. Dates, the order of commits and the side of a merge do not count.
//! Where that leaves two, a person chooses.

use super::label::{Lineage, removal_entry};
use super::readers::{Reader, Readers};

/// The versions that no other one replaces; of equal ones, the first.
pub(super) fn newest_versions<T>(versions: &[T], lineage: impl Fn(&T) -> &Lineage) -> Vec<&T> {
    let mut newest: Vec<&T> = Vec::new();
    for one in versions {
        if !newest
            .iter()
            .any(|other| lineage(other).is_superset(lineage(one)))
        {
            newest.retain(|other| !lineage(one).is_superset(lineage(other)));
            newest.push(one);
        }
    }
    newest
}

/// Whether `known` has a removal of this reader that none of these versions of the cluster's key has undone on purpose.
pub(super) fn stays_removed(
    reader: &Reader,
    known: &Lineage,
    versions: &[(&Lineage, &Readers)],
) -> bool {
    let end = removal_entry("", &reader.key);
    known
        .iter()
        .filter(|entry| entry.ends_with(&end))
        .any(|removal| {
            !versions.iter().any(|(lineage, readers)| {
                lineage.contains(removal) && readers.iter().any(|one| one.key == reader.key)
            })
        })
}

/// What the user has chosen for items on which the working copy and the sealed files disagree.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ConflictPolicy {
    Refused,
    /// The clone's version stays.
    Ours,
    /// The clone gives up all of its changes, also those without a conflict: certificates only work together with their CA.
    Theirs,
}

/// An item that differs between the working copy and the sealed files, compared with the last time that they agreed.
pub(super) struct Difference<'a> {
    pub(super) is_edited: bool,
    /// The lineage at that time.
    pub(super) lineage: &'a Lineage,
    pub(super) sealed: SealedState<'a>,
}

pub(super) enum SealedState<'a> {
    Absent,
    /// At most, it was sealed again.
    Unchanged,
    Changed {
        lineage: &'a Lineage,
        /// Whether it differs from the working copy only in the state of a rotation.
        has_same_value: bool,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Winner {
    Ours,
    Theirs,
    /// Neither, because both have changed it.
    BothChanged,
    /// Neither, because the sealed file does not know the clone's version: a reset, a rebase or another branch.
    Reverted,
}

impl Difference<'_> {
    pub(super) fn winner(&self, conflicts: ConflictPolicy) -> Winner {
        let winner = match self.sealed {
            SealedState::Absent if self.is_edited => Winner::Ours,
            SealedState::Unchanged => Winner::Ours,
            SealedState::Changed { lineage, .. } if !lineage.is_superset(self.lineage) => {
                Winner::Reverted
            }
            SealedState::Changed {
                has_same_value: false,
                ..
            } if self.is_edited => Winner::BothChanged,
            SealedState::Absent | SealedState::Changed { .. } => Winner::Theirs,
        };
        match (conflicts, winner) {
            (ConflictPolicy::Theirs, _) => Winner::Theirs,
            (ConflictPolicy::Ours, Winner::BothChanged | Winner::Reverted) => Winner::Ours,
            (ConflictPolicy::Ours | ConflictPolicy::Refused, winner) => winner,
        }
    }
}
