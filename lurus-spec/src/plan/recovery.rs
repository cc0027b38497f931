//! What the cluster claims about lost data.

use std::collections::BTreeMap;

use crate::literal::Name;
use crate::report::Origin;

/// The claim that lost data can be restored, and the coverage of each component.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recovers {
    /// Where the claim was written; the first one if there are several.
    pub claim: Origin,
    /// The component that keeps the backups of that claim.
    pub backups: Name,
    /// What happens to the data of each component, whether it has any or not.
    pub fates: BTreeMap<Name, Fate>,
}

/// What happens to a component's data when it is lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// It is restored from a backup, and a claim sets its RPO.
    ComesBack,
    /// It may be lost: the description or the component says why, or it only replicates other data.
    MayBeLost,
    /// It is backed up, but no claim covers it.
    Unclaimed,
    /// It could be backed up, but is not.
    NotCopied,
    /// Its component does not declare how it is backed up.
    Unknown,
}
