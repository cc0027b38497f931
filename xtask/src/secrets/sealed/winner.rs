//! The one place that decides which version of a secret wins. It reads and writes nothing.
//!
//! A version wins over those in its lineage, and over no other. Dates, the order of commits and the side of a merge do not count.
//! Where that leaves two, a person chooses.

use super::label::{Lineage, removal};
use super::readers::{Reader, Readers};

/// The versions that no other one replaces; of equal ones, the first.
pub(super) fn newest<T>(versions: &[T], lineage: impl Fn(&T) -> &Lineage) -> Vec<&T> {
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
    let end = removal("", &reader.key);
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
pub(crate) enum Conflicts {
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
    pub(super) sealed: Sealed<'a>,
}

pub(super) enum Sealed<'a> {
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
    pub(super) fn winner(&self, conflicts: Conflicts) -> Winner {
        let winner = match self.sealed {
            Sealed::Absent if self.is_edited => Winner::Ours,
            Sealed::Unchanged => Winner::Ours,
            Sealed::Changed { lineage, .. } if !lineage.is_superset(self.lineage) => {
                Winner::Reverted
            }
            Sealed::Changed {
                has_same_value: false,
                ..
            } if self.is_edited => Winner::BothChanged,
            Sealed::Absent | Sealed::Changed { .. } => Winner::Theirs,
        };
        match (conflicts, winner) {
            (Conflicts::Theirs, _) => Winner::Theirs,
            (Conflicts::Ours, Winner::BothChanged | Winner::Reverted) => Winner::Ours,
            (Conflicts::Ours | Conflicts::Refused, winner) => winner,
        }
    }
}
