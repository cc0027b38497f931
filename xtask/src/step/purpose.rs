//! The mark of a host that `reboot` or `maintenance` has taken out of service.

use lurus_spec::plan::Plan;

use crate::system::target::On;

/// Why a host is out of service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DowntimePurpose {
    /// `reboot` puts it back.
    Reboot,
    /// It stays out until somebody ends that.
    Maintenance,
}

impl DowntimePurpose {
    /// As the host's mark has it.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Reboot => "reboot",
            Self::Maintenance => "maintenance",
        }
    }

    pub(crate) fn parse(mark: &str) -> Self {
        match mark.trim() == Self::Reboot.as_str() {
            true => Self::Reboot,
            false => Self::Maintenance,
        }
    }

    /// A sentence about a host that is out, and the command that puts it back.
    pub(crate) fn explain(self, plan: &Plan, on: On, host: &str) -> (String, String) {
        let arguments = format!("{} {host} --on {}", plan.folder, on.name());
        match self {
            Self::Reboot => (
                format!("the reboot of {host} is unfinished"),
                format!("cargo xtask reboot {arguments}"),
            ),
            Self::Maintenance => (
                format!("{host} is in maintenance"),
                format!("cargo xtask maintenance {arguments} --end"),
            ),
        }
    }
}
