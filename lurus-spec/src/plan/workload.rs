//! A workload: one program with its files, volumes and limits.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

use super::{
    Body, Container, Cost, Election, KernelSetting, KeyCost, Member, MembershipContract, PortName,
    ProvidedFiles, Resizing, Role, SecretEncoding, StoredPeers, Symbol, TaskRuns, Text, Tls,
    WorkloadInternals,
};
use crate::literal::{AbsPath, Duration, EnvName, HostName, Image, Name, Port, SecretName, Size};
use crate::localization::Words;
use crate::model::Meta;
use crate::report::Origin;
use crate::yaml::Node;

/// A group of equal members of one program. Releases add fields, so write it with a base: `Workload { command, ..lowering.workload(…) }`.
#[derive(Clone, Debug)]
pub struct Workload {
    /// The group's name, unique in the plan; the stem of its members' names.
    pub name: Name,
    /// The component that it belongs to.
    pub component: Name,
    /// The stack that it starts with.
    pub stack: Name,
    /// A short description for readers of generated files.
    pub summary: Words,
    /// Whether it runs until stopped or to completion.
    pub kind: Kind,
    /// The members, by index.
    pub members: Vec<Member>,
    /// The image of every member.
    pub image: Image,
    /// How to build the image if no registry has it.
    pub build: Option<Build>,
    /// User and group (`name`, `uid` or `uid:gid`) when the image's own is not wanted.
    pub user: Option<String>,
    /// The numeric user and group for targets that need numbers and forbid root. Not needed if `user` is a number.
    pub unprivileged_user: Option<(u32, u32)>,
    /// The entrypoint, if it is not the image's own; `command` holds its arguments.
    pub program: Option<&'static str>,
    /// The command; the image's own when empty.
    pub command: Vec<Text>,
    /// Environment variables, by name.
    pub env: BTreeMap<EnvName, Text>,
    /// The secrets that are filled into its files, by their names in `.env`. Its members get no variable for them.
    pub file_secrets: BTreeMap<EnvName, Text>,
    /// Directories of generated files, each mounted read-only.
    pub config: Vec<ConfigDir>,
    /// More such directories. A member needs only those of its host, but a target that gives all members of a group the
    /// same mounts may mount all of them, so their mount paths differ.
    pub host_config: BTreeMap<HostName, Vec<ConfigDir>>,
    /// Parts of those files with another change cost than the whole file.
    pub key_costs: Vec<KeyCost>,
    /// The cost of changing a variable, if it is more than a new container: changing the name under which a program
    /// keeps its data is a [`Cost::DataDanger`].
    pub env_costs: BTreeMap<EnvName, Cost>,
    /// Named volumes.
    pub volumes: Vec<Volume>,
    /// Volumes of other groups, whose first member on the same host owns them. If all of its own `volumes` are here too, its
    /// members share those in the same way.
    pub shared_volumes: Vec<SharedVolume>,
    /// Directories of files that the operator provides.
    pub provided_files: Vec<ProvidedFiles>,
    /// The certificates for TLS inside the cluster; `None` if its members do not use TLS.
    pub tls: Option<Tls>,
    /// The secret that its HTTP clients have to send as the user name of basic authentication, with an empty password.
    pub token: Option<SecretName>,
    /// Directories of the host that the program reads.
    pub host_paths: Vec<HostPath>,
    /// The health check inside the member.
    pub health: Option<Health>,
    /// The network check that tells others that a member can serve.
    pub readiness: Option<Probe>,
    /// The check that a rolling restart asks from the member's host, and that has to pass before the next member is replaced.
    pub gate: Option<Probe>,
    /// How long a new member may take to become ready; `None` if the description does not say.
    pub start_timeout: Option<Duration>,
    /// The network check that decides whether to restart a member. It must not depend on anything else. `None` if the
    /// program exits by itself when it cannot continue.
    pub liveness: Option<Probe>,
    /// How long other members need to catch up after a member is ready. The next member must not be stopped before
    /// that.
    pub settle_time: Duration,
    /// A command that succeeds inside the primary or leader. A rolling restart replaces it last, so
    /// that there is only one failover. `None` if there is no such member.
    ///
    /// It exits with 1 in any other member, and with 75 if it cannot tell.
    pub leads: Option<Vec<Text>>,
    /// A command that moves leadership away from the member in which it runs, and waits until another one leads. It succeeds at once
    /// in a member that does not lead, and fails if no other can take over. `None` if a clean stop does that, or nothing can.
    pub switchover: Option<Vec<Text>>,
    /// The program's interactive client, which `cargo xtask exec` opens; `None` if a shell is all there is.
    pub console: Option<super::Console>,
    /// A command that prints the name of each critical alert that fires, one per line. `None` if the program does not watch others.
    pub alerts_command: Option<Vec<Text>>,
    /// A command that reads the files of a member as its program would, starts nothing, and fails if they are wrong. `None` if the
    /// program has none.
    pub config_test: Option<Vec<String>>,
    /// What has to succeed before members get a new image or new variables.
    pub migration: Option<super::Migration>,
    /// What it is asked before the migrations of its clients.
    pub migration_guards: Vec<super::MigrationGuard>,
    /// A command that tells what has blocked the failed migration of a client. It fails in a member that knows of nothing.
    pub migration_diagnosis: Option<Vec<Text>>,
    /// How its members stop sending requests to a member that is replaced; `None` if it is no load balancer that can.
    pub draining: Option<super::Draining>,
    /// How a member is stopped.
    pub stop: Stop,
    /// Resource limits of a member.
    pub resources: Resources,
    /// CPU features without which the program crashes; `None` if it runs on any CPU that its image is built for.
    pub cpu: Option<CpuFeatures>,
    /// Whether the program needs an init process that reaps its children.
    pub init: bool,
    /// Whether the root file system is read-only, so that the program can write only to volumes and `scratch`.
    pub read_only: bool,
    /// Writable in-memory directories, empty at each start.
    pub scratch: Vec<AbsPath>,
    /// Like `scratch`, but programs may also run from these directories. They must exist in the image, writable for
    /// `user`.
    pub scratch_programs: Vec<AbsPath>,
    /// The total size limit of these directories; by default half of the memory limit. Their content counts as memory
    /// of the member: without a limit, filling one would get the member killed.
    pub scratch_size: Option<Size>,
    /// Whether every member needs an address that survives a re-creation.
    pub stable_address: bool,
    /// The steps for changing member addresses, if members store those of their peers on disk.
    pub stored_peers: Option<StoredPeers>,
    /// The steps for members that come and go while others have data; `None` if the component does not say. A group whose
    /// members are [rebuilt](super::Transfer::Rebuilt) has a default.
    ///
    /// If a group with data has neither this nor a [membership contract](super::MembershipContract), `gen` refuses to remove members.
    pub resizing: Option<Resizing>,
    /// How a rollout replaces, moves, adds and removes its members.
    pub membership: MembershipContract,
    /// Roles of its members to which the platform routes clients automatically.
    pub roles: Vec<Role>,
    /// The leader election of its members, if the platform stores it.
    pub election: Option<Election>,
    /// Kernel settings that the program needs in the member's network to start.
    pub kernel: Vec<KernelSetting>,
    /// Fixed ports on which the program listens while others connect to a different port. Its members then get their
    /// own network, in which nothing else listens. Empty if each member has its own address anyway.
    pub internal_ports: BTreeMap<PortName, Port>,
    /// Whether its program listens on every address of its host, the public one included.
    pub binds_all_addresses: bool,
    /// Ports for operators' programs outside the cluster, including those on a development machine.
    pub published: Vec<PortName>,
    /// The connections of its members, as a tree for the program's configuration files: the same texts as in `env`, by
    /// subject. `None` if the program is not an application.
    pub connections: Option<Node>,
    /// The [host names](crate::plan::Platform::host_name) in `env`, each with the address to which it has to resolve. Both may
    /// have placeholders.
    pub host_names: BTreeMap<String, String>,
    /// How its container differs from the hardened default.
    pub container: Container,
    /// For its members, or for those to which it forwards requests, a command that succeeds once that member serves clients. It runs
    /// in any container with this workload's image and files, which needs `sh`. A start on `local` waits for these.
    pub serving_checks: BTreeMap<Name, Vec<Text>>,
    /// The domain names that it serves over HTTPS, each with its port.
    pub sites: BTreeMap<String, PortName>,
    /// For each of those names that a browser can request, a path that has a route or a redirect.
    pub site_paths: BTreeMap<String, String>,
    /// Whether each connection to its `sites` has to begin with a header of the PROXY protocol.
    pub needs_proxy_protocol: bool,
    /// For a scheduled task, the line that its component's [`DriftCheck`](super::DriftCheck) prints until the task has run once.
    /// `up` and a rollout on hosts run such a task.
    pub before_first_run: Option<String>,
    /// Whether its component soon makes that run by itself, so that a rollout need not wait for it.
    pub has_automatic_first_run: bool,
    /// A command that prints a few words for the table of `status`, or nothing. It runs in each member.
    pub status: Option<Vec<Text>>,
    /// The files and folders in its volumes that hold passwords. A host that leaves the cluster deletes them.
    pub secret_files: Vec<&'static str>,
    /// What only built-in products set.
    pub internal: WorkloadInternals,
}

impl Workload {
    /// The words of its command, its entrypoints, its health check, its migration and its setup.
    pub(crate) fn arguments(&self) -> impl Iterator<Item = &Text> {
        let container = &self.container;
        let health = self.health.iter().map(|health| &health.command);
        let migration = self.migration.iter().map(|migration| &migration.command);
        let commands = [
            &self.command,
            &container.entrypoint,
            &container.migration_entrypoint,
            &container.setup,
        ];
        commands
            .into_iter()
            .chain(health)
            .chain(migration)
            .flatten()
    }

    /// The paths of a member at which its image may have a `VOLUME`.
    pub(crate) fn described_paths(&self, plan: &super::Plan, member: &Member) -> Vec<&str> {
        let volumes = self.volumes_of(member).iter().map(|volume| &volume.mount);
        let shared = self.shared_volumes_of(member).into_iter();
        let shared = shared.filter(|volume| plan.shared_volume(member, volume).is_some());
        let paths = volumes
            .chain(shared.map(|volume| &volume.mount))
            .chain(&self.scratch)
            .chain(&self.scratch_programs)
            .chain(&self.container.anonymous_volumes)
            .chain(self.container.host_mounts.iter().map(|mount| &mount.path));
        paths.map(|path| path.as_str()).collect()
    }

    /// A read-only service without members.
    pub(crate) fn new(name: &Name, component: &Name, image: Image, resources: Resources) -> Self {
        Self {
            name: name.clone(),
            component: component.clone(),
            stack: component.clone(),
            summary: Words::from(""),
            kind: Kind::Service,
            members: Vec::new(),
            image,
            build: None,
            user: None,
            program: None,
            command: Vec::new(),
            env: BTreeMap::new(),
            config: Vec::new(),
            host_config: BTreeMap::new(),
            key_costs: Vec::new(),
            env_costs: BTreeMap::new(),
            file_secrets: BTreeMap::new(),
            volumes: Vec::new(),
            shared_volumes: Vec::new(),
            provided_files: Vec::new(),
            tls: None,
            token: None,
            host_paths: Vec::new(),
            health: None,
            readiness: None,
            gate: None,
            start_timeout: None,
            liveness: None,
            settle_time: Duration::secs(0),
            leads: None,
            switchover: None,
            console: None,
            alerts_command: None,
            config_test: None,
            migration: None,
            migration_guards: Vec::new(),
            migration_diagnosis: None,
            draining: None,
            stop: Stop {
                signal: None,
                grace: Duration::secs(10),
                needed: Duration::secs(1),
            },
            resources,
            cpu: None,
            init: false,
            read_only: true,
            scratch: Vec::new(),
            scratch_programs: Vec::new(),
            scratch_size: None,
            stable_address: false,
            stored_peers: None,
            resizing: None,
            membership: MembershipContract::default(),
            roles: Vec::new(),
            election: None,
            kernel: Vec::new(),
            internal_ports: BTreeMap::new(),
            binds_all_addresses: false,
            published: Vec::new(),
            connections: None,
            host_names: BTreeMap::new(),
            unprivileged_user: None,
            container: Container::default(),
            serving_checks: BTreeMap::new(),
            sites: BTreeMap::new(),
            site_paths: BTreeMap::new(),
            needs_proxy_protocol: false,
            before_first_run: None,
            has_automatic_first_run: false,
            status: None,
            secret_files: Vec::new(),
            internal: WorkloadInternals::default(),
        }
    }

    /// The name of a member's volume. It identifies the data: with another name, the member gets a new, empty volume.
    pub fn volume(member: &Member, volume: &Volume) -> String {
        volume.name_for_member(member.name.as_str())
    }

    /// Whether the members on a host all mount the volumes of the first one.
    pub(crate) fn shares_own_volumes(&self) -> bool {
        let mut shared = self.shared_volumes.iter();
        shared.any(|volume| volume.group == self.name)
    }

    /// The volumes that are named after a member.
    pub(crate) fn volumes_of(&self, member: &Member) -> &[Volume] {
        let is_earlier = |other: &Member| other.host == member.host && other.index < member.index;
        match self.shares_own_volumes() && self.members.iter().any(is_earlier) {
            true => &[],
            false => &self.volumes,
        }
    }

    /// The volumes of other members that a member mounts.
    pub(crate) fn shared_volumes_of(&self, member: &Member) -> Vec<&SharedVolume> {
        let is_owner = !self.volumes_of(member).is_empty();
        let shared = self.shared_volumes.iter();
        Vec::from_iter(shared.filter(|volume| !(is_owner && volume.group == self.name)))
    }

    /// The size limit of each of its in-memory directories.
    pub(crate) fn scratch_share(&self) -> Size {
        const PAGE_SIZE: u64 = 4096;
        let half = Size::of_bytes(self.resources.memory.bytes() / 2);
        let all = self.scratch_size.unwrap_or(half).bytes();
        let count = self.scratch.len() + self.scratch_programs.len();
        let each = all / u64::try_from(count.max(1)).unwrap_or(u64::MAX);
        // Zero would mean no limit.
        Size::of_bytes((each / PAGE_SIZE).max(1) * PAGE_SIZE)
    }

    /// The directories of generated files that a member needs.
    pub(crate) fn config_of<'a>(&'a self, member: &Member) -> impl Iterator<Item = &'a ConfigDir> {
        let of_host = self.host_config.get(&member.host).into_iter().flatten();
        self.config.iter().chain(of_host)
    }

    /// The directories of generated files that any member needs.
    pub fn all_config(&self) -> impl Iterator<Item = &ConfigDir> {
        self.config
            .iter()
            .chain(self.host_config.values().flatten())
    }

    /// Whether its members belong to their hosts, one on each.
    pub fn is_per_host(&self) -> bool {
        self.members
            .first()
            .is_some_and(|member| member.is_host_bound)
    }

    /// The secrets in its variables and files, and how each is spelled there.
    pub fn secrets(&self) -> impl Iterator<Item = (&SecretName, SecretEncoding)> {
        let texts = self.env.values().chain(self.file_secrets.values());
        texts.flat_map(Text::secrets)
    }
}

/// Whether a workload runs until it is stopped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Runs until it is stopped.
    Service,
    /// Runs to completion after the named workloads have started; may be run again.
    Task {
        /// Workloads that the task works on.
        after: Vec<Name>,
    },
    /// Runs to completion on a schedule.
    Scheduled(Box<TaskRuns>),
}

/// Features that a program needs of an x86-64 CPU.
#[derive(Clone, Debug)]
pub struct CpuFeatures {
    /// Their names in the `flags` of `/proc/cpuinfo`.
    pub flags: &'static [&'static str],
    /// What to do if a host cannot get them, such as which release to pin.
    pub advice: &'static str,
}

/// The build context of an image: its Dockerfile and other files.
#[derive(Clone, Debug)]
pub struct Build {
    /// The file that describes the build.
    pub dockerfile: String,
}

/// A directory of generated files.
#[derive(Clone, Debug)]
pub struct ConfigDir {
    /// Where it is mounted.
    pub mount: AbsPath,
    /// Its files.
    pub files: Vec<ConfigFile>,
}

/// A generated file.
#[derive(Clone, Debug)]
pub struct ConfigFile {
    /// Its name in the directory.
    pub name: Cow<'static, str>,
    /// Its content.
    pub body: Body,
    /// The cost of changing its content.
    pub cost: Cost,
    /// Whether only a tool reads it, to check the other files, and no member does. A target may write such a file only once, in
    /// its own folder, so its name has to be unique in the cluster.
    pub for_tools: bool,
}

impl ConfigFile {
    /// A file that members read, with its name in the directory and the cost of changing it.
    pub fn new(name: impl Into<Cow<'static, str>>, body: Body, cost: Cost) -> Self {
        Self {
            name: name.into(),
            body,
            cost,
            for_tools: false,
        }
    }

    /// A file that only a tool reads, to check the other files.
    pub(crate) fn for_tools(name: impl Into<Cow<'static, str>>, body: Body) -> Self {
        Self {
            for_tools: true,
            ..Self::new(name, body, Cost::Nothing)
        }
    }
}

/// A named volume of each member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Volume {
    /// The volume's name in its member.
    pub name: &'static str,
    /// Where it is mounted.
    pub mount: AbsPath,
    /// Its size limit.
    pub size: Size,
}

impl Volume {
    /// [`Workload::volume`] of the member with this name, which may be [`Symbol::OwnName`].
    pub(crate) fn name_for_member(&self, member: &str) -> String {
        format!("{member}-{}", self.name)
    }
}

/// A volume that the member of another group on the same host owns. Both may write to it, so both must know of each other.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SharedVolume {
    /// The group that owns it.
    pub group: Name,
    /// The volume's name there.
    pub name: &'static str,
    /// Where it is mounted here.
    pub mount: AbsPath,
}

/// A directory of the host, mounted read-only.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostPath {
    /// The directory on the host.
    pub path: HostDir,
    /// Where the program sees it.
    pub mount: AbsPath,
}

/// A directory of a host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HostDir {
    /// Everything, mounts included: `/`.
    Root,
    /// This directory.
    At(AbsPath),
}

impl fmt::Display for HostDir {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Root => f.write_str("/"),
            Self::At(path) => write!(f, "{path}"),
        }
    }
}

/// A health check: a command inside the member that exits with 0.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Health {
    /// The command and its arguments.
    pub command: Vec<Text>,
    /// Time between two runs; on `local` and `hosts` at least ten seconds.
    pub interval: Duration,
    /// Longest time of one run.
    pub timeout: Duration,
    /// Failures in a row until the member counts as unhealthy.
    pub retries: u32,
    /// Time after the start in which failures do not count.
    pub start_period: Duration,
}

impl Health {
    /// Whether each run may leave an orphaned process, which stays a zombie unless PID 1 reaps it. BusyBox's `wget` does not wait for
    /// its TLS helper, and its `timeout` detaches a watcher.
    pub(crate) fn leaves_orphans(&self) -> bool {
        let command: Vec<String> = self.command.iter().map(Text::tokens).collect();
        let words = || command.iter().flat_map(|text| text.split([' ', '\'', '"']));
        let calls = |program| words().any(|word| word.rsplit('/').next() == Some(program));
        calls("timeout") || calls("wget") && words().any(|word| word.starts_with("https://"))
    }

    /// A command that runs every five seconds for at most four seconds. The member is unhealthy after three failures in
    /// a row.
    pub fn command<T: Into<Text>>(
        command: impl IntoIterator<Item = T>,
        start_period: Duration,
    ) -> Self {
        Self {
            command: command.into_iter().map(Into::into).collect(),
            interval: Duration::secs(5),
            timeout: Duration::secs(5),
            retries: 3,
            start_period,
        }
    }

    /// `GET` of a path at one of the member's own ports, as in [`Health::command`], by the `wget` that BusyBox has: the
    /// image needs one.
    pub fn http(port: impl Into<PortName>, path: &str, start_period: Duration) -> Self {
        let port = Symbol::OwnPort(port.into());
        let page = format!("http://{}:{port}{path}", Symbol::OwnAddress);
        Self::command(
            ["wget", "-q", "-T", "4", "-O", "/dev/null", &page].map(str::to_owned),
            start_period,
        )
    }
}

/// A network check that a working member passes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Probe {
    /// The port to check.
    pub port: PortName,
    /// The kind of check.
    pub check: Ask,
}

impl Probe {
    /// The series in which a host reports whether each of its members passes its [gate](Workload::gate), by the labels `service` and
    /// `member`. The host writes it into the file of this name in [`task_metrics_dir`](crate::plan::task_metrics_dir).
    pub const SERIES: &'static str = "service_ready";
    /// The series in the same file that counts how often the program of an application's member has exited by itself.
    pub const RESTARTS_SERIES: &'static str = "service_restarts_total";
}

/// The kind of check of a [`Probe`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ask {
    /// `GET` of this path over HTTP: a status from 200 to 399 is good.
    Http(String),
    /// A connection that is accepted is good.
    Tcp,
}

/// How a member is stopped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stop {
    /// The signal; the image's own when `None`.
    pub signal: Option<&'static str>,
    /// Time until it is killed.
    pub grace: Duration,
    /// The longest time that the program itself may take to stop, as its settings say.
    pub needed: Duration,
}

/// Resource limits of a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Resources {
    /// Hard memory limit.
    pub memory: Size,
    /// Where the limit was set, or the component's place when it is a default.
    pub origin: Origin,
    /// Shared memory (`/dev/shm`), where the default of 64 MiB is too small.
    pub shared_memory: Option<Size>,
    /// Files and connections that it may have open, at most [`MAX_OPEN_FILES`].
    pub open_files: u32,
}

impl Resources {
    /// The memory limit that the component's author set, or `fallback`, as in [`Resources::memory`].
    pub fn of(meta: &Meta, fallback: Size) -> Self {
        let limit = meta.memory.as_ref();
        Self::memory(meta.memory_or(fallback), meta.blame(limit))
    }

    /// A memory limit, no shared memory of its own, and 1,024 open files.
    pub fn memory(memory: Size, origin: Origin) -> Self {
        Self {
            memory,
            origin,
            shared_memory: None,
            open_files: 1024,
        }
    }
}

/// The kernel's default limit of open files per program (`fs.nr_open`).
pub(crate) const MAX_OPEN_FILES: u32 = 1 << 20;

/// The maximum size of a log file of a member, before the next one is started.
pub(crate) const MAX_LOG_FILE_SIZE: Size = Size::of_bytes(50_000_000);

/// How many log files are kept per member.
pub(crate) const MAX_LOG_FILES: u32 = 5;
