//! How clients reach the stores, and which stores they cannot reach.

use crate::literal::Name;
use crate::localization::Words;

/// How clients outside the cluster connect to a store, for the cluster's README.
#[derive(Clone, Debug)]
pub(crate) struct ClientRoute {
    pub(crate) title: Words,
    /// Markdown, each with the text to copy that follows it.
    pub(crate) paragraphs: Vec<(Words, Option<String>)>,
}

/// A store that no component uses, and that is open to no network.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct UnreachableStore {
    /// Its name.
    pub store: Name,
    /// The component that clients would connect to: its proxy, or the store itself.
    pub entry_point: Name,
}
