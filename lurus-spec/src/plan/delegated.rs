//! What a plan leaves to its platform.

use std::collections::BTreeSet;

use crate::literal::Name;

/// The work of applications and edges that a platform takes over.
#[derive(Clone, Debug)]
pub(crate) struct PlatformDelegation {
    /// The applications whose instances have no names of their own there.
    pub(crate) interchangeable_apps: BTreeSet<Name>,
    /// The certificates that it orders by ACME.
    pub(crate) certificates: BTreeSet<Name>,
    /// The certificates that an edge of the description still orders itself.
    pub(crate) retained_certificates: BTreeSet<Name>,
}
