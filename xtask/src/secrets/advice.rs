//! The command lines that messages recommend.

use lurus_spec::literal::Name;

pub(super) use crate::planner::rotation::rotate_command as stepwise_change;

/// What stands before the target in [`stepwise_change`].
pub(super) const TARGET_PREFIX: &str = " --on ";

/// The command that copies the secrets of a cluster from its hosts.
pub(super) fn fetch_command(cluster: &Name) -> String {
    format!("cargo xtask secrets fetch {cluster}")
}
