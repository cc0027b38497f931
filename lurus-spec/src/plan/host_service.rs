//! Programs and settings of the hosts themselves, outside every container.
//!
//! In: a component's system programs and kernel settings. Out: packages, files and settings, which a target writes for
//! each host. It knows no product.

use crate::literal::{AbsPath, Ip, Name};
use crate::plan::{Cost, Member, Text};

/// A program of one host itself, which its system starts at boot.
#[derive(Clone, Debug)]
pub struct HostService {
    /// The component that it belongs to.
    pub component: Name,
    /// The host, and where it is reached there.
    pub member: Member,
    /// The packages of the distribution that bring it.
    pub packages: &'static [&'static str],
    /// The name of its system service.
    pub unit: &'static str,
    /// Its files, whose texts may have holes.
    pub files: Vec<HostFile>,
    /// The number of an IP protocol without ports that it uses to talk to its peers.
    pub protocol: u8,
    /// Its peers.
    pub peers: Vec<Ip>,
}

/// A file of the host's system.
#[derive(Clone, Debug)]
pub struct HostFile {
    /// Where it is.
    pub path: AbsPath,
    /// Its content: lines of a format with `#` comments.
    pub body: Text,
    /// The cost of changing its content.
    pub cost: Cost,
}

/// A setting of the kernel for one network: a host's own, or that of a container that has one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct KernelSetting {
    /// `net.ipv4.ip_nonlocal_bind`
    pub key: &'static str,
    /// Its value.
    pub value: String,
    /// Its purpose, as a sentence.
    pub why: &'static str,
}

/// A virtual IP address, which moves between the hosts of the group that listens on it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FloatingIp {
    /// The address.
    pub ip: Ip,
    /// The group that serves it.
    pub group: Name,
}
