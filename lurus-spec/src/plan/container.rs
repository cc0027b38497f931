//! How a container differs from the hardened default.

/// What an image needs beyond the hardened default.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Container {}
