//! The question that a sharded store is asked before whole groups of its members are removed.

use super::Text;

/// It belongs to the workload that knows where the shards are.
#[derive(Clone, Debug)]
pub struct RemovalGuard {
    /// How the names of the guarded members begin.
    pub prefix: String,
    /// Prints `used` or `unused` about the groups that are not described, or nothing in a member that cannot know.
    pub command: Vec<Text>,
    /// What to do while they are used.
    pub advice: String,
}
