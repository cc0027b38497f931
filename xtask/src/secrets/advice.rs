//! The command lines that messages recommend.

use lurus_spec::literal::Name;

/// What stands before the target in [`stepwise_change`].
pub(super) const ON: &str = " --on ";

/// The command that changes these secrets of a running cluster, or goes on with what was interrupted there.
pub(super) fn stepwise_change(cluster: &str, names: &[&str], target: &str) -> String {
    let mut command = format!("cargo xtask secrets rotate {cluster}");
    for name in names {
        command += &format!(" {name}");
    }
    format!("{command}{ON}{target}")
}

/// The command that copies the secrets of a cluster from its hosts.
pub(super) fn fetch_command(cluster: &Name) -> String {
    format!("cargo xtask secrets fetch {cluster}")
}
