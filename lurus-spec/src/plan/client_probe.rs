//! Probes that use a component as its clients do. Hosts run them, and export the results as metrics.

use super::{Member, Text};
use crate::literal::Name;

/// A command that succeeds if clients are served. Its last line says why not.
#[derive(Clone, Debug)]
pub(crate) struct ClientProbe {
    pub(crate) component: Name,
    /// What it tries, such as `a write through haproxy`. The same on each host that tries it.
    pub(crate) description: String,
    pub(crate) member: Member,
    /// Whether it runs on the member's host, instead of in its container.
    pub(crate) is_on_host: bool,
    pub(crate) command: Vec<Text>,
}

impl ClientProbe {
    /// The series of the results, with the labels `component` and `probe`.
    pub(crate) const SERIES: &'static str = "client_probe_success";
    /// The series in which a host reports whether it has a virtual IP, with the label `address`.
    pub(crate) const VIRTUAL_IP_SERIES: &'static str = "virtual_ip_held";
}
