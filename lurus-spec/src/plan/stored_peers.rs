//! Peer addresses that members store on disk, where no generated file can change them.

use super::PortName;
use crate::literal::Port;
use crate::localization::Words;

/// The steps needed when members get another address or port while their peers have the old one on disk.
///
/// In the texts, `OLD_PEER` stands for the old address and port of a member, and `NEW_PEER` for the
/// new ones. In the runbook the reader replaces them; a comparison of two descriptions fills them
/// in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredPeers {
    /// The port that peers use for a member.
    pub port: PortName,
    /// The option that sets this port, and its default.
    pub option: (&'static str, Port),
    /// The steps, in order, when most members keep their addresses.
    pub steps: Words,
    /// What happens when so many members move at once that the rest is no longer a majority, and what to do instead;
    /// `None` if members find each other again anyway.
    pub majority_move: Option<Words>,
}
