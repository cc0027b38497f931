//! A copy of a store as it was at an earlier time, which one of its members keeps beside the live data.

use super::Text;

/// Commands that run in a member.
#[derive(Clone, Debug)]
pub struct RecoveryServer {
    /// Succeeds if this member has it.
    pub presence_check: Vec<Text>,
    /// Succeeds if this member is a better place for it than the primary.
    pub placement_check: Vec<Text>,
    /// Runs the command that follows as its client.
    pub client_wrapper: Vec<Text>,
}
