//! The RPO and RTO that a backup component achieves for another component.
//!
//! In: schedules and sizes that the component knows. Out: figures for the checks of a claim and for
//! the runbook. They are computed; restore tests measure them.

use crate::literal::{Duration, Size};
use crate::model::{HostRef, Setting};

/// How much a restore is assumed to copy.
const RESTORE_SIZE_PER_MINUTE: Size = Size::mib(60 * 50);

/// The RPO and RTO that a backup component achieves for another component.
#[derive(Clone, Debug)]
pub struct Promise {
    /// The RPO: writes from at most this long before the failure are lost. Its place is that of the
    /// option that decides it, or of the component if the option has its default.
    ///
    /// For continuous WAL archiving, this is the longest time until a segment is archived. For
    /// scheduled backups, it is the [longest pause](crate::plan::Schedule::longest_pause) between
    /// two runs plus the time limit of a run.
    pub rpo: Setting<Duration>,
    /// The name of that option, for the help of findings: `archives`.
    pub rpo_option: &'static str,
    /// The RTO: how long a restore takes once it has been started: see [`Promise::time_for`].
    pub rto: Duration,
    /// The cluster's hosts that store the backups; empty if they are stored outside.
    pub hosts: Vec<HostRef>,
    /// Where the backup passphrase is stored outside the cluster, in the author's words.
    pub pass: Option<String>,
}

impl Promise {
    /// The metrics in which a backup component reports the last restore test of each store, in
    /// seconds: the measured data loss and the restore time.
    pub(crate) const RESTORE_TEST_METRICS: [&str; 2] = [
        "backup_restore_lost_seconds",
        "backup_restore_duration_seconds",
    ];

    /// How long it takes to restore this much data, in whole minutes: one minute to start, and then
    /// 50 MiB per second.
    ///
    /// ```
    /// use lurus_spec::component::Promise;
    /// use lurus_spec::{duration, size};
    ///
    /// assert_eq!(Promise::time_for(size!("1GiB")), duration!("2m"));
    /// assert_eq!(Promise::time_for(size!("100GiB")), duration!("36m"));
    /// ```
    pub fn time_for(data: Size) -> Duration {
        Duration::minutes(1 + data.bytes().div_ceil(RESTORE_SIZE_PER_MINUTE.bytes()))
    }

    /// The most data that can be restored in this time.
    pub(crate) fn restorable_size(time: Duration) -> Size {
        RESTORE_SIZE_PER_MINUTE.saturating_mul((time.as_secs() / 60).saturating_sub(1))
    }
}
