//! The options that relax the hardened defaults of a service's container.

use std::collections::BTreeSet;
use std::fmt;

use crate::component::{Value, did_you_mean};
use crate::literal::{AbsPath, Input, Size};
use crate::model::Setting;
use crate::plan::{CAPABILITIES, Container, HostMount, Text, checked};
use crate::product::service::command::resolve_command;
use crate::product::service::{Service, rejected_inputs};
use crate::report::Origin;

/// What root needs to prepare files, become another user and signal that user's processes.
const PRIVILEGE_DROP_CAPABILITIES: [&str; 6] = [
    "CHOWN",
    "DAC_OVERRIDE",
    "FOWNER",
    "KILL",
    "SETGID",
    "SETUID",
];

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct SizedScratch {
    pub(super) path: AbsPath,
    pub(super) size: Size,
}

impl fmt::Display for SizedScratch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, {}", self.path, self.size)
    }
}

impl fmt::Display for HostMount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}", self.source, self.path)
    }
}

impl Service {
    /// Runs the image's entrypoint as PID 1.
    ///
    /// Default: the platform's init is PID 1. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn own_init(mut self) -> Self {
        self.own_init = Some(Setting::new(true, Origin::caller()));
        self
    }

    /// Lets the program write anywhere in its image. A new container starts from the image again.
    ///
    /// Default: read-only. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn writable_root(mut self) -> Self {
        self.writable_root = Some(Setting::new(true, Origin::caller()));
        self
    }

    /// Lets setuid programs such as `sudo` gain privileges.
    ///
    /// Default: `no-new-privileges`. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn allow_setuid(mut self) -> Self {
        self.allow_setuid = Some(Setting::new(true, Origin::caller()));
        self
    }

    /// Grants these Linux capabilities, with or without `CAP_`.
    ///
    /// Default: none. Each call adds to them. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn capabilities<T: AsRef<str>>(mut self, names: impl IntoIterator<Item = T>) -> Self {
        let origin = Origin::caller();
        for name in names {
            let known = self
                .meta
                .accept("capabilities", capability(name.as_ref()), &origin);
            self.capabilities
                .extend(known.map(|name| Setting::new(name, origin.clone())));
        }
        self
    }

    /// Sets the host name that the program sees.
    ///
    /// Default: chosen by the target. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn hostname(mut self, name: impl fmt::Display) -> Self {
        let origin = Origin::caller();
        let name = self
            .meta
            .accept("hostname", host_name(name.to_string()), &origin);
        self.hostname = name.map(|name| Setting::new(name, origin));
        self
    }

    /// Like `.writes(path)`, with a size limit of its own.
    ///
    /// Default: none. Each call adds one. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn writes_up_to(
        mut self,
        path: impl Into<Input<AbsPath>>,
        size: impl Into<Input<Size>>,
    ) -> Self {
        let origin = Origin::caller();
        let path = self.meta.take("writes_up_to", path.into(), &origin);
        let size = self.meta.take("writes_up_to", size.into(), &origin);
        if let (Some(path), Some(size)) = (path, size) {
            self.sized_scratch
                .push(Setting::new(SizedScratch { path, size }, origin));
        }
        self
    }

    /// Mounts a directory, file or socket of the host at a path, read-only.
    ///
    /// Default: none. Each call adds one. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn host_path(
        mut self,
        source: impl Into<Input<AbsPath>>,
        path: impl Into<Input<AbsPath>>,
    ) -> Self {
        let mount = self.host_mount("host_path", source.into(), path.into(), false);
        self.host_paths.extend(mount);
        self
    }

    /// Mounts a directory or file of the host at a path, for writing too.
    ///
    /// Default: none. Each call adds one. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn host_path_writable(
        mut self,
        source: impl Into<Input<AbsPath>>,
        path: impl Into<Input<AbsPath>>,
    ) -> Self {
        let mount = self.host_mount("host_path_writable", source.into(), path.into(), true);
        self.writable_host_paths.extend(mount);
        self
    }

    #[track_caller]
    fn host_mount(
        &mut self,
        option: &'static str,
        source: Input<AbsPath>,
        path: Input<AbsPath>,
        is_writable: bool,
    ) -> Option<Setting<HostMount>> {
        let origin = Origin::caller();
        let source = self.meta.take(option, source, &origin);
        let path = self.meta.take(option, path, &origin);
        let mount = HostMount {
            source: source?,
            path: path?,
            is_writable,
        };
        Some(Setting::new(mount, origin))
    }

    pub(super) fn host_mounts(&self) -> impl Iterator<Item = &Setting<HostMount>> {
        self.host_paths.iter().chain(&self.writable_host_paths)
    }

    /// Each mention of a scratch directory.
    pub(super) fn scratch_settings(&self) -> impl Iterator<Item = (&AbsPath, &Origin)> {
        let plain = self.scratch.iter().chain(&self.executable_scratch);
        let sized = self
            .sized_scratch
            .iter()
            .map(|set| (&set.value.path, &set.origin));
        plain.map(|set| (&set.value, &set.origin)).chain(sized)
    }

    /// The scratch directories from which programs may run, and the others.
    pub(super) fn scratch_directories(&self) -> (Vec<AbsPath>, Vec<AbsPath>) {
        let mut all: BTreeSet<AbsPath> = self
            .scratch_settings()
            .map(|(path, _)| path.clone())
            .collect();
        if !self.writable_root_or_default().value {
            all.insert(checked("/tmp"));
        }
        all.into_iter()
            .partition(|path| self.executable_scratch.iter().any(|set| set.value == *path))
    }

    /// The user that owns what the program writes, if the description names it.
    pub(super) fn file_owner(&self) -> Option<u32> {
        let user = self.drops_to_user.as_ref().or(self.user.as_ref());
        user.map(|set| set.value)
    }

    /// Everything but its files.
    pub(super) fn container(&self, mut resolve: impl FnMut(&Value) -> Text) -> Container {
        let setup = self.setup.as_ref().filter(|_| self.schedule.is_none());
        let named = self.capabilities.iter().map(|set| set.value);
        let implied = self
            .drops_to_user
            .iter()
            .flat_map(|_| PRIVILEGE_DROP_CAPABILITIES);
        let sized = self.sized_scratch.iter().map(|set| &set.value);
        let read = self.read_only_shares.iter();
        let anonymous = self.anonymous_volumes.iter();
        Container {
            has_unknown_image: true,
            entrypoint: resolve_command(self.entrypoint.as_ref(), &mut resolve),
            migration_entrypoint: resolve_command(self.entrypoint_of_migration(), &mut resolve),
            setup: resolve_command(setup, &mut resolve),
            has_own_init: self.own_init_or_default().value,
            capabilities: named.chain(implied).collect(),
            allows_setuid: self.allow_setuid_or_default().value,
            groups: self.groups.iter().map(|set| set.value).collect(),
            hostname: self.hostname.as_ref().map(|set| set.value.clone()),
            pids_limit: self.pids_limit.as_ref().map(|set| set.value),
            scratch_sizes: sized
                .map(|prefix| (prefix.path.clone(), prefix.size))
                .collect(),
            host_mounts: self.host_mounts().map(|set| set.value.clone()).collect(),
            read_only_shares: read.map(|set| set.value.path.clone()).collect(),
            disk_scratch: None,
            anonymous_volumes: anonymous.map(|set| set.value.clone()).collect(),
            files: Vec::new(),
        }
    }
}

fn capability(text: &str) -> Input<&'static str> {
    let name = text.to_ascii_uppercase();
    let name = name.strip_prefix("CAP_").unwrap_or(&name);
    let known = || CAPABILITIES.split(' ');
    match known().find(|known| *known == name) {
        Some(known) => Input::Valid(known),
        None => {
            let help = did_you_mean(name, known(), "name each one, such as `NET_RAW`".to_owned());
            rejected_inputs(text, format!("Linux has no such capability; {help}"))
        }
    }
}

fn host_name(text: String) -> Input<String> {
    const HOST_NAME_MAX: usize = 64;
    let is_label = |label: &str| {
        label.starts_with(|c: char| c.is_ascii_alphanumeric())
            && label
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_'))
    };
    match text.len() <= HOST_NAME_MAX && text.split('.').all(is_label) {
        true => Input::Valid(text),
        false => rejected_inputs(
            &text,
            "a host name has at most 64 letters, digits, `-` and dots; write one such as `mail.example.com`",
        ),
    }
}
