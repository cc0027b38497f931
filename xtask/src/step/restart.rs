//! A member that restarts, and why.

use lurus_spec::plan::{Kind, Member, Workload};

/// Why a member restarts. The backend chooses its commands by it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RestartReason {
    /// Its description has changed, or it does not exist yet.
    Changed,
    /// A rollout recreates it although its container is as described.
    Forced,
    /// It takes the place of members that are no longer described.
    Replacement,
    /// An operator asks for it, and nothing has changed.
    Requested,
    /// It reads new passwords.
    Secrets,
    /// It reads new certificates.
    Certificates,
    /// The same after the old ones have expired: no member is healthy before all have restarted, so none is waited for.
    ExpiredCertificates,
}

impl RestartReason {
    /// The end of a title.
    pub(super) fn title_suffix(self) -> &'static str {
        match self {
            Self::Changed | Self::Forced | Self::Requested => "",
            Self::Replacement => ", replacing members that are no longer described",
            Self::Secrets => ", for new secrets",
            Self::Certificates | Self::ExpiredCertificates => ", for new certificates",
        }
    }
}

/// A member that restarts.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Restart<'p> {
    pub(crate) workload: &'p Workload,
    pub(crate) member: &'p Member,
    pub(crate) reason: RestartReason,
    /// Whether clients or peers rely on it now.
    pub(crate) is_running: bool,
}

impl<'p> Restart<'p> {
    pub(crate) fn name(&self) -> &'p str {
        self.member.name.as_str()
    }

    pub(crate) fn host(&self) -> &'p str {
        self.member.host.as_str()
    }

    /// Whether it runs, and can be reached.
    pub(crate) fn is_serving(&self) -> bool {
        self.is_running && self.reason != RestartReason::ExpiredCertificates
    }

    /// Whether a running instance of an application gets a new version.
    pub(crate) fn is_release(&self) -> bool {
        let is_instance =
            self.workload.connections.is_some() && self.workload.kind == Kind::Service;
        is_instance && self.is_running && self.reason == RestartReason::Changed
    }
}
