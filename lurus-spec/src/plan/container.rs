//! How a container differs from the hardened default, for images that were not made for it.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use hmac_sha256::Hash;

use super::{ConfigDir, ConfigFile, Text, Workload};
use crate::literal::{AbsPath, Size};

/// As in capabilities(7).
pub(crate) const CAPABILITIES: &str = "AUDIT_CONTROL AUDIT_READ AUDIT_WRITE BLOCK_SUSPEND BPF CHECKPOINT_RESTORE CHOWN DAC_OVERRIDE DAC_READ_SEARCH \
    FOWNER FSETID IPC_LOCK IPC_OWNER KILL LEASE LINUX_IMMUTABLE MAC_ADMIN MAC_OVERRIDE MKNOD NET_ADMIN NET_BIND_SERVICE NET_BROADCAST \
    NET_RAW PERFMON SETFCAP SETGID SETPCAP SETUID SYSLOG SYS_ADMIN SYS_BOOT SYS_CHROOT SYS_MODULE SYS_NICE SYS_PACCT SYS_PTRACE \
    SYS_RAWIO SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG WAKE_ALARM";

/// The settings of a workload's containers. The default changes nothing.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Container {
    /// Whether the author chose the image, so that its user and its volumes are known only after the pull.
    pub(crate) has_unknown_image: bool,
    /// Replaces the image's entrypoint, unless it is empty.
    pub(crate) entrypoint: Vec<Text>,
    /// The same for the migration.
    pub(crate) migration_entrypoint: Vec<Text>,
    /// The command that has to succeed in a new container before users reach it; empty if there is none.
    pub(crate) setup: Vec<Text>,
    /// Whether the image's entrypoint has to be PID 1.
    pub(crate) has_own_init: bool,
    /// Linux capabilities, without `CAP_`.
    pub(crate) capabilities: BTreeSet<&'static str>,
    /// Whether setuid programs may gain privileges.
    pub(crate) allows_setuid: bool,
    /// Supplementary groups.
    pub(crate) groups: BTreeSet<u32>,
    pub(crate) hostname: Option<String>,
    pub(crate) pids_limit: Option<u32>,
    /// The scratch directories that have a size of their own.
    pub(crate) scratch_sizes: BTreeMap<AbsPath, Size>,
    pub(crate) host_mounts: Vec<HostMount>,
    /// The paths of the shared volumes that it may only read.
    pub(crate) read_only_shares: BTreeSet<AbsPath>,
    /// The `VOLUME`s of the image that are left to the container runtime.
    pub(crate) anonymous_volumes: BTreeSet<AbsPath>,
    /// A directory for temporary files that are too large for memory. It has to exist in the image, writable for its user.
    pub(crate) disk_scratch: Option<AbsPath>,
    /// Generated files that are mounted one by one, in place of their directories.
    pub(crate) files: Vec<FileMount>,
}

/// A directory, file or socket of the host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct HostMount {
    pub(crate) source: AbsPath,
    pub(crate) path: AbsPath,
    pub(crate) is_writable: bool,
}

/// A generated file that hides nothing around it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FileMount {
    /// The [`ConfigDir::mount`] of the directory that has a file of this name.
    pub(crate) directory: AbsPath,
    /// Where the program finds it.
    pub(crate) path: AbsPath,
    /// Whether the generated file is a template with [marks](Self::MARK).
    pub(crate) has_secrets: bool,
}

impl FileMount {
    /// `@secret:NAME@` in a template stands for the secret that `.env` calls `NAME`.
    pub(crate) const SECRET_MARKER: &'static str = "@secret:";

    /// The name of the generated file or folder for this path. Those, and the keys of a ConfigMap, allow less than a container's paths.
    pub(crate) fn stored_name(path: &AbsPath) -> String {
        let name = path.file_name();
        if name.len() <= 100 && !name.contains(['@', '+']) && !name.starts_with("..") {
            return name.to_owned();
        }
        let plain = name.replace(['@', '+'], "_");
        let end = &plain[plain.len().saturating_sub(32)..];
        let [a, b, c, d, ..] = Hash::hash(name.as_bytes());
        format!("{:08x}-{end}", u32::from_be_bytes([a, b, c, d]))
    }
}

impl Container {
    /// Grants a Linux capability, such as `IPC_LOCK`. It takes effect for root, and for a program with that file capability.
    pub fn add_capability(&mut self, name: &'static str) -> &mut Self {
        self.capabilities.insert(name.trim_prefix("CAP_"));
        self
    }

    /// Mounts a single file at `path`, and leaves the image's files around it visible.
    ///
    /// The file has the same name in the [`ConfigDir`] whose `mount` is `directory`. That directory is then not mounted, so each
    /// of its files needs such a call. A running container does not see a new version, so the file has to cost at least a restart.
    pub fn mount_file(&mut self, directory: AbsPath, path: AbsPath) -> &mut Self {
        self.files.push(FileMount {
            directory,
            path,
            has_secrets: false,
        });
        self
    }

    /// Its Linux capabilities, without `CAP_`.
    pub fn capabilities(&self) -> impl Iterator<Item = &str> {
        self.capabilities.iter().copied()
    }

    /// The command that sets up each new member; empty if there is none.
    pub fn setup(&self) -> &[Text] {
        &self.setup
    }

    /// The files of a directory that are mounted one by one; empty if it is mounted as a whole.
    pub(crate) fn files_in<'a>(
        &'a self,
        dir: &'a ConfigDir,
    ) -> Vec<(&'a FileMount, &'a ConfigFile)> {
        let mounts = self.files.iter().filter(|item| item.directory == dir.mount);
        let by_name =
            LazyCell::new(|| BTreeMap::from_iter(dir.files.iter().map(|file| (&*file.name, file))));
        let found = mounts.filter_map(|mount| {
            let name = FileMount::stored_name(&mount.path);
            Some((mount, *by_name.get(name.as_str())?))
        });
        found.collect()
    }

    /// The size limit of one of a workload's scratch directories.
    pub(crate) fn scratch_size(&self, workload: &Workload, path: &AbsPath) -> Size {
        let explicit_size = self.scratch_sizes.get(path).copied();
        explicit_size.unwrap_or_else(|| workload.scratch_share())
    }
}
