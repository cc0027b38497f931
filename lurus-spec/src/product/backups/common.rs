//! What the workloads of a repository and of its off-site copy share.

use crate::component::Lowering;
use crate::literal::Duration;
use crate::product::backups::{Backups, Store};
use crate::product::postgres::ProgramImages;

/// Where the files of the repository are mounted.
pub(super) const FILES_MOUNT: &str = "/etc/backups";

/// What the groups have in common.
pub(super) struct BackupLowering<'a> {
    pub(super) backups: &'a Backups,
    pub(super) lowering: &'a Lowering<'a>,
    pub(super) stores: &'a [Store<'a>],
    pub(super) programs: ProgramImages<'a>,
    /// All backups of a cluster share one image.
    pub(super) needs_rclone: bool,
}

/// Whole days, at least one.
pub(super) fn whole_days(time: Duration) -> u64 {
    const DAY: u64 = 24 * 60 * 60;
    time.as_secs().div_ceil(DAY).max(1)
}
