//! The parts of a workload that only built-in products set.

use std::collections::BTreeMap;

use super::recovery_server::RecoveryServer;
use super::removal_guard::RemovalGuard;
use super::{ConfigFile, KernelSetting, PortName, Text};
use crate::literal::Name;
use crate::report::Origin;

/// They share one field of a [`Workload`](super::Workload), because a private field would forbid `Workload { command, ..base }` in other crates.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct WorkloadInternals {
    /// The file in each member to which it logs requests: `NAME.log`, which is rotated to `NAME-….log`. Each line has its time in
    /// ISO 8601 and UTC.
    pub access_log: Option<String>,
    /// How its recovered server is found.
    pub recovery_server: Option<RecoveryServer>,
    /// What it is asked before other groups of its store are removed.
    pub removal_guard: Option<RemovalGuard>,
    /// Its values that follow from the inventory.
    pub derived_values: Vec<DerivedValue>,
    /// Whether its members copy each other's files, which depend on the processor architecture.
    pub needs_one_architecture: bool,
    /// The percentage of its host's disk that a member's volume takes; 0 if that has a fixed size.
    pub(crate) disk_percent: u64,
    /// Where the setting is that decides the size of a volume, by the volume's name.
    pub(crate) volume_size_origins: BTreeMap<&'static str, Origin>,
    /// A command that prints the active alerts as JSON: `data.alerts`, each with `state`, `labels` and `annotations`.
    pub active_alerts_command: Option<Vec<Text>>,
    /// The command of `cargo xtask queries`.
    pub queries: Option<Vec<Text>>,
    /// The workload and the port through which clients reach it, if that is a proxy.
    pub proxy: Option<(Name, PortName)>,
    /// How its members obtain its [`ProvidedFiles`](super::ProvidedFiles) certificates, which operators then need not provide.
    pub issuer: Option<Issuer>,
    /// Kernel settings for the machines of the target `hosts` only. A member's [`kernel`](super::Workload::kernel) overrides them.
    pub(crate) host_kernel: Vec<KernelSetting>,
    /// COMPAT(0.3.0): files that members read only at start, and that a reload now replaces. They are not written, but stay in the digest
    /// that labels a container: another label would mean a new container.
    pub(crate) legacy_files: Vec<ConfigFile>,
    /// Tells by its name whether a file is a program that no description changes. The members of a host share these.
    pub(crate) is_program: Option<fn(&str) -> bool>,
    /// The headers of its HTTP probes, by name.
    pub(crate) probe_headers: BTreeMap<String, String>,
    /// A command that succeeds once a member that has started has caught up with its peers, and ends within a minute. It is for platforms
    /// that replace members without the component's gates.
    pub(crate) startup_check: Option<Vec<Text>>,
}

/// A value that the compiler has worked out, for `explain`.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct DerivedValue {
    /// Its name in the generated file.
    pub key: &'static str,
    /// As the file has it.
    pub value: String,
    /// How it comes about.
    pub why: String,
    /// The keys of the derived values from which it follows.
    pub from: &'static [&'static str],
}

impl DerivedValue {
    pub(crate) fn new(
        key: &'static str,
        value: impl ToString,
        why: impl Into<String>,
        from: &'static [&'static str],
    ) -> Self {
        Self {
            key,
            value: value.to_string(),
            why: why.into(),
            from,
        }
    }
}

/// A workload that writes certificates into the folders of provided ones.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Issuer {
    /// Their names.
    pub certificates: Vec<Name>,
    /// The command that orders those that are due. It prints a warning for each that it does not get.
    pub order: Vec<Text>,
}

impl Issuer {
    /// The file with the chain and the key in use. One file can be replaced atomically.
    pub const FILE: &'static str = "served.pem";
}
