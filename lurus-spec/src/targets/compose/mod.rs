//! The part that both Docker targets share: it writes one compose service for each member.
//!
//! In: a workload, a member, and the value that the target gives each symbol. Out: a service as a YAML tree, and the member's
//! files. It knows the compose format and no product.

mod build;
mod containers;
mod helper;
pub(super) mod logging;
pub(super) mod migration;
pub mod programs;
pub mod queries;
mod read;
mod scripts;
mod settings;

use std::collections::{BTreeMap, BTreeSet};

use crate::file_tree::{File, FileTree, Impact, digest, header};
use crate::literal::{AbsPath, Duration, Name, Size};
use crate::plan::{
    Cost, Kind, Member, MemberAction, Plan, Symbol, SymbolSubject, Text, Tls, Workload,
};
use crate::targets::client_auth::{CLIENT_AUTH, client_auth};
use crate::targets::file_content::render_file;
use crate::targets::migration::{MIGRATION, command_digest};
use crate::targets::numbers::{format_byte_size, format_duration};
use crate::targets::shell;
use crate::yaml::{Node, Template, document, key, map, seq};

pub use containers::{Container, ObservedContainer, not_ready_reasons};
pub(super) use helper::Helper;
pub(super) use queries::{batch_commands, project_queries};
pub use queries::{parse_digests, parse_outputs};
pub(super) use read::read_storage;
pub use read::{ComposeFile, ComposeMount, ComposeService, ServiceKind, is_compose_file};
pub(super) use scripts::Scripts;
pub use scripts::{CHECK_IMAGES_SCRIPT, FILL_SECRETS_SCRIPT, FILLED_SECRETS_DIR};

/// A member, and what its target decides about it.
pub(super) struct DeployedMember<'a> {
    pub(super) plan: &'a Plan,
    pub(super) workload: &'a Workload,
    pub(super) member: &'a Member,
    /// Fills a symbol other than a secret.
    pub(super) fill_symbol: &'a dyn Fn(&Member, &Symbol) -> String,
    /// Whether a member is started by the same compose project.
    pub(super) is_in_project: &'a dyn Fn(&Member) -> bool,
    pub(super) delivery: Delivery,
}

/// The shortest interval between two health checks of a member. Each check starts a process in a container: with 60 members on
/// one engine, checks every five seconds keep two cores busy.
const MIN_INTERVAL: Duration = Duration::secs(10);

/// What a host's Compose file says below its first line.
const DEPLOY_HINT: &str = "\nDeploy a change with apply.sh beside this file, or with `cargo xtask rollout`: \
    `docker compose up` does not reload, migrate or wait for replicas.\n\
    Some health checks run rarely and fail at the first miss, to save CPU time: Docker restarts no unhealthy container, and a rollout runs the check itself.\n\
    A service's `config` label is a digest of the files that it reads only at startup, so that a change of them recreates the container.";

/// How a changed file reaches a running member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Delivery {
    /// Written in place: a program may read it again while it runs.
    InPlace,
    /// Replaced by `gen`, which can keep the mounted folder only on some file systems: only a new container is sure to see the
    /// file.
    Replaced,
}

impl Delivery {
    /// How a directory of the host is mounted. In production, later mounts of the host appear in it. A development engine may
    /// itself run in a container, where that does not work.
    fn mount_mode(self) -> &'static str {
        match self {
            Self::InPlace => "ro,rslave",
            Self::Replaced => "ro",
        }
    }

    fn cost(self, cost: &Cost) -> Cost {
        match self {
            Self::InPlace => cost.clone(),
            Self::Replaced => cost.clone().max(Cost::Recreate),
        }
    }
}

/// Whether commands call Docker as root. On hosts they do, so that no account needs more than sudo.
#[derive(Clone, Copy, Debug)]
pub(super) enum Sudo {
    Yes,
    No,
}

impl Sudo {
    fn prefix_command(self, line: String) -> String {
        match self {
            Self::Yes => format!("sudo {line}"),
            Self::No => line,
        }
    }
}

/// The command that an operator types on the engine's machine to act on a member; `None` if an engine cannot do it. Commands
/// for existing containers name only the project, so they work wherever the compose file is, and without the secrets. Those that
/// stop or remove one name the file: from the containers alone, compose refuses both for all services as soon as a container is gone
/// on which another one depends, such as a task that has ended.
///
/// `fill` fills the symbols of the member.
pub(super) fn command(
    plan: &Plan,
    sudo: Sudo,
    file: &str,
    member: &Member,
    action: &MemberAction,
    fill: &dyn Fn(&Symbol) -> String,
) -> Option<String> {
    // An identity, from which engines derive the names of containers, networks and volumes.
    let project = plan.identity().project();
    let name = member.name.as_str();
    let known = ["docker", "compose", "-p", &project];
    let described = ["docker", "compose", "-f", file];
    let with = |head: [&str; 4], args: &[&str]| shell::line(head.iter().chain(args));
    Some(sudo.prefix_command(match action {
        // An engine has no scheduler, and keeps nothing about a run that has ended.
        MemberAction::OnHost(_)
        | MemberAction::ClearElectionState
        | MemberAction::LastRun
        | MemberAction::Pause
        | MemberAction::Resume
        | MemberAction::AbandonRuns
        | MemberAction::PortForward(_) => {
            return None;
        }
        MemberAction::Logs if is_scheduled(plan, member) => return None,
        // The fixed container name prevents two runs at the same time.
        MemberAction::Rerun if is_scheduled(plan, member) => {
            let full_name = format!("{project}-{name}");
            let run = ["run", "--rm", "--no-deps", "-T", "--name", &full_name, name];
            with(described, &run)
        }
        MemberAction::Run(args) => {
            let args = Vec::from_iter(args.iter().map(|word| Text::fill(word, fill)));
            with(known, &concat_args(&["exec", "-T", name], &args))
        }
        MemberAction::Logs => with(known, &["logs", "--tail", "50", name]),
        MemberAction::Stop | MemberAction::Start | MemberAction::EraseVolumes => {
            return batch_command(plan, sudo, file, &[member], action);
        }
        MemberAction::Restart => with(known, &["restart", name]),
        MemberAction::Rerun => shell::line([
            "docker",
            "start",
            "--attach",
            &format!("{project}-{name}-1"),
        ]),
        // `--use-aliases` gives it the member's name on the network, so that its peers find it.
        MemberAction::RunOneOff(args) => {
            let args: Vec<String> = args.iter().map(|word| word.resolve(fill)).collect();
            let run = ["run", "--rm", "--no-deps", "--use-aliases", name];
            with(described, &concat_args(&run, &args))
        }
    }))
}

/// The command that does the same to several members of one engine; `None` if each needs its own.
pub(super) fn batch_command(
    plan: &Plan,
    sudo: Sudo,
    file: &str,
    members: &[&Member],
    action: &MemberAction,
) -> Option<String> {
    let names: Vec<&str> = members.iter().map(|member| member.name.as_str()).collect();
    let described = ["docker", "compose", "-f", file];
    let with = |args: &[&str]| {
        sudo.prefix_command(shell::line(described.iter().chain(args).chain(&names)))
    };
    match action {
        MemberAction::Stop => Some(with(&["stop"])),
        MemberAction::Start => Some(with(&["up", "-d", "--no-deps"])),
        MemberAction::EraseVolumes => {
            let project = plan.identity().project();
            let volumes = members.iter().flat_map(|member| {
                let workload = plan.member(&member.name).map(|(workload, _)| workload);
                let volumes = workload
                    .into_iter()
                    .flat_map(|workload| workload.volumes_of(member));
                volumes.map(|volume| format!("{project}_{}", Workload::volume(member, volume)))
            });
            // A member that never ran has no volumes.
            let rm = ["docker", "volume", "rm", "--force"].map(str::to_owned);
            Some(format!(
                "{} && {}",
                with(&["rm", "--force", "--stop"]),
                sudo.prefix_command(shell::line(rm.into_iter().chain(volumes)))
            ))
        }
        MemberAction::Run(_)
        | MemberAction::OnHost(_)
        | MemberAction::Logs
        | MemberAction::Restart
        | MemberAction::Rerun
        | MemberAction::LastRun
        | MemberAction::Pause
        | MemberAction::Resume
        | MemberAction::AbandonRuns
        | MemberAction::ClearElectionState
        | MemberAction::RunOneOff(_)
        | MemberAction::PortForward(_) => None,
    }
}

/// The members of a step that does the same to all of them; `None` if it does several things.
pub(super) fn uniform_action<'a>(
    actions: &[(&'a Member, &'a MemberAction)],
) -> Option<(&'a MemberAction, Vec<&'a Member>)> {
    let (_, first) = *actions.first()?;
    let members = actions
        .iter()
        .map(|(member, action)| (*action == first).then_some(*member));
    Some((first, members.collect::<Option<_>>()?))
}

fn is_scheduled(plan: &Plan, member: &Member) -> bool {
    let workloads = plan.workloads.iter();
    let scheduled = workloads.filter(|workload| matches!(workload.kind, Kind::Scheduled(_)));
    let mut members = scheduled.flat_map(|workload| &workload.members);
    members.any(|one| one.name == member.name)
}

fn concat_args<'a>(head: &[&'a str], args: &'a [String]) -> Vec<&'a str> {
    let args = args.iter().map(String::as_str);
    head.iter().copied().chain(args).collect()
}

/// Writes the files that no member reads into the target's own folder, which no host gets.
pub(super) fn write_tool_files(
    tree: &mut FileTree,
    plan: &Plan,
    fill_symbol: &dyn Fn(&Member, &Symbol) -> String,
) {
    for workload in &plan.workloads {
        let Some(first) = workload.members.first() else {
            continue;
        };
        let files = workload.config_of(first).flat_map(|dir| &dir.files);
        for file in files.filter(|file| file.for_tools) {
            let fill = |symbol: &Symbol| fill_symbol(first, symbol);
            let text = render_file(&plan.cluster, &file.body, fill);
            tree.add(file.name.to_string(), File::text(text));
        }
    }
}

/// The services of workloads whose members differ in nothing but their symbols, as they were printed for the first member.
pub(super) type Services = BTreeMap<Name, Template<Text>>;

/// Writes the compose file of these members, each with the entries by which the target connects it, and their own files.
/// Services are kept in `known` for the next file. Without it, each is printed on its own: the entries of its members differ.
/// `more` may have `networks`, and `services` that are not members.
pub(super) fn write_compose_file(
    tree: &mut FileTree,
    path: &str,
    plan: &Plan,
    members: Vec<(DeployedMember<'_>, Node)>,
    more: Node,
    mut known: Option<&mut Services>,
) {
    let project = map([("name", plan.identity().project())]);
    let mut heading = header(&plan.cluster);
    if members
        .iter()
        .any(|(own, _)| own.delivery == Delivery::InPlace)
    {
        heading += DEPLOY_HINT;
    }
    let mut text = document(&heading, &project);
    key(&mut text, "services", 0);
    let config = plan.identity().label("config");
    let mut volumes = Vec::new();
    let mut shared = BTreeSet::new();
    let (mut costs, mut readers) = (BTreeMap::new(), BTreeSet::new());
    let mut told = BTreeSet::new();
    for (deployed, network) in members {
        let (workload, member) = (deployed.workload, deployed.member);
        let name = member.name.as_str();
        let mut own = None;
        let service = match &mut known {
            Some(known) if deployed.is_like_others() => known
                .entry(workload.name.clone())
                .or_insert_with(|| deployed.service(network)),
            Some(_) | None => own.insert(deployed.service(network)),
        };
        key(&mut text, name, 2);
        service.fill(&mut text, |text| deployed.fill_open_symbols(text));
        // The engine does not notice when a mounted file changes. So the last label has the digest of the files that are read
        // only at start: when it changes, the container is recreated.
        if let Some(digest) = deployed.write_files(tree) {
            map([(config.clone(), digest)]).print(&mut text, 6);
        }
        let names = workload.volumes_of(member).iter();
        let names = names.map(|volume| Workload::volume(member, volume));
        volumes.extend(names.map(|name| (name, Node::empty_map())));
        let of_others = workload.shared_volumes.iter();
        shared.extend(of_others.filter_map(|volume| plan.shared_volume(member, volume)));
        costs.extend(workload.env_costs.iter().map(|(variable, cost)| {
            let key = format!("services.{name}.environment.{variable}");
            (key, cost.clone())
        }));
        readers.insert(name.to_owned());
        // All members of a workload have the same connections.
        if told.insert(&workload.name) {
            for (path, file) in deployed.connection_files() {
                tree.add(path, file);
            }
        }
        // All workloads with an image share its recipe, also those of other projects in the same folder.
        if let Some((path, file)) = deployed.dockerfile() {
            tree.add_once(path, file);
        }
    }
    if let Some(helpers) = more.get("services") {
        helpers.print(&mut text, 2);
    }
    // A file has to declare the volumes that it mounts, also those whose owner is in another file of the project.
    shared.retain(|name| volumes.iter().all(|(own, _)| own != name));
    volumes.extend(shared.into_iter().map(|name| (name, Node::empty_map())));
    let rest = Node::empty_map()
        .with_some("networks", more.get("networks").cloned())
        .with_non_empty("volumes", map(volumes));
    if !rest.is_empty() {
        rest.print(&mut text, 0);
    }
    let impact = Impact {
        keys: costs,
        workloads: readers,
        cost: Cost::Recreate,
        ..Impact::default()
    };
    tree.add(path, File::with_impact(text, impact));
}

impl DeployedMember<'_> {
    /// Whether the service differs from those of the other members in nothing but its symbols, wherever they are.
    fn is_like_others(&self) -> bool {
        let Workload {
            kind,
            host_config,
            host_names,
            shared_volumes,
            ..
        } = self.workload;
        let waits = matches!(kind, Kind::Task { .. });
        let container = self.container();
        let is_own = container.hostname.is_some() || !container.files.is_empty();
        !waits
            && !is_own
            && host_config.is_empty()
            && host_names.is_empty()
            && shared_volumes.is_empty()
    }

    /// The member as a compose service, with its symbols open and without the digest of its files.
    fn service(&self, network: Node) -> Template<Text> {
        Template::yaml(&self.definition(network), 4, Text::decode_if_templated)
    }

    fn definition(&self, network: Node) -> Node {
        let workload = self.workload;
        let is_scheduled = matches!(workload.kind, Kind::Scheduled(_));
        let command = workload.command.iter().map(|text| self.interpolate(text));
        let variables = workload.env.iter();
        let variables = variables.map(|(name, text)| (name.to_string(), self.interpolate(text)));
        let restart = match workload.kind {
            Kind::Service => "unless-stopped",
            Kind::Task { .. } => "on-failure",
            Kind::Scheduled(_) => "no",
        };
        let container = self.container();
        let has_orphans = workload.health.iter().any(|it| it.leaves_orphans());
        let init = !container.has_own_init && (workload.init || has_orphans);
        let no_setuid = (!container.allows_setuid).then_some("no-new-privileges:true");
        let mut service = Node::empty_map()
            .with("image", workload.image.to_string())
            .with_some("build", self.build())
            .with_some("pull_policy", self.pull_policy())
            .with_some("user", workload.user.clone())
            .with_non_empty(
                "group_add",
                seq(container.groups.iter().map(u32::to_string)),
            )
            .with_non_empty("entrypoint", self.entrypoint(&container.entrypoint))
            .with_non_empty("command", seq(command))
            .with_non_empty("environment", map(variables))
            .with_non_empty("volumes", self.mounts());
        if let Node::Map(entries) = self.with_hostname(network) {
            for (key, value) in entries {
                service = service.with(key, value);
            }
        }
        service
            .with_some("deploy", self.file_secrets())
            .with_some("healthcheck", self.healthcheck())
            .with_non_empty("depends_on", self.depends_on())
            .with("restart", restart)
            // `up` does not start a scheduled task.
            .with_some("scale", is_scheduled.then_some(0_u32))
            .with_some("init", init.then_some(true))
            .with_some("read_only", workload.read_only.then_some(true))
            .with_non_empty("tmpfs", self.tmpfs())
            .with("cap_drop", seq(["ALL"]))
            .with_non_empty("cap_add", seq(container.capabilities.iter().copied()))
            .with_non_empty("security_opt", seq(no_setuid))
            .with_some("pids_limit", container.pids_limit)
            .with_some("stop_signal", workload.stop.signal)
            .with("stop_grace_period", format_duration(workload.stop.grace))
            .with("mem_limit", format_size(workload.resources.memory))
            .with_some(
                "shm_size",
                workload.resources.shared_memory.map(format_size),
            )
            .with("ulimits", map([("nofile", workload.resources.open_files)]))
            .with("logging", self.logging())
            .with("labels", self.labels())
    }

    /// Makes Compose recreate a container when a secret in its files changes, because a mount keeps the replaced file. The labels
    /// of `deploy` count for the service's hash, but Compose passes them on neither to the container nor to the engine.
    fn file_secrets(&self) -> Option<Node> {
        let secrets = &self.workload.file_secrets;
        let labels = secrets
            .iter()
            .map(|(name, text)| (name.to_string(), self.interpolate(text)));
        (!secrets.is_empty()).then(|| map([("labels", map(labels))]))
    }

    /// Writes the member's files, in the folder of its compose file. Returns a digest of those that it reads only when it
    /// starts, if it has any. Files that it can reload are left out of the digest.
    fn write_files(&self, tree: &mut FileTree) -> Option<String> {
        let mut at_start = String::new();
        let reader = self.member.name.as_str();
        let programs = self.programs();
        for dir in self.workload.config_of(self.member) {
            let entrypoint = programs.map(|programs| programs.script(dir));
            let read = dir.files.iter().filter(|file| !file.for_tools);
            for file in read.chain(&entrypoint) {
                let path = format!("{}/{}", config_path(reader, &dir.mount), file.name);
                let shared = programs.and_then(|programs| programs.path(dir, file));
                let fill = |symbol: &Symbol| (self.fill_symbol)(self.member, symbol);
                let text = render_file(&self.plan.cluster, &file.body, fill);
                let cost = self.delivery.cost(&file.cost);
                if cost >= Cost::Restart {
                    at_start.extend([&*file.name, "\0", &text, "\0"]);
                }
                let keys = self.workload.key_costs.iter();
                let keys = keys
                    .filter(|key| key.file == file.name)
                    .map(|key| (key.key.clone(), self.delivery.cost(&key.cost)));
                let mut file = File::text(text).with_reader(reader, cost);
                file.impact.keys = keys.collect();
                match shared {
                    Some(path) => tree.add_shared(path, file),
                    None => tree.add(path, file),
                }
            }
        }
        for file in &self.workload.internal.legacy_files {
            let text = render_file(&self.plan.cluster, &file.body, Symbol::token);
            at_start.extend([&*file.name, "\0", &text, "\0"]);
        }
        (!at_start.is_empty()).then(|| digest(at_start.as_bytes())[..16].to_owned())
    }

    /// The file from which the image is built, if no registry has it.
    fn dockerfile(&self) -> Option<(String, File)> {
        let build = self.workload.required_build()?;
        let text = format!("# {}\n{}", header(&self.plan.cluster), build.dockerfile);
        let file = File::text(text).with_reader(self.member.name.as_str(), Cost::Recreate);
        Some((format!("{}/Dockerfile", self.build_path()), file))
    }

    /// Text for a compose file: `$` is doubled, secrets are variables that must be set. Other symbols stay open.
    fn interpolate(&self, text: &Text) -> String {
        text.resolve_with(
            |literal| literal.replace('$', "$$"),
            |symbol| match symbol.subject() {
                SymbolSubject::Secret(secret, spelling) => format!(
                    "${{{}:?run {}}}",
                    spelling.variable(secret),
                    self.create_secrets_command()
                ),
                SymbolSubject::Current | SymbolSubject::Named(..) => symbol.token(),
            },
        )
    }

    /// The command that Compose names if a secret is missing.
    fn create_secrets_command(&self) -> String {
        match self.delivery {
            Delivery::InPlace => format!("cargo xtask secrets {}", self.plan.folder),
            Delivery::Replaced => local_secrets_command(&self.plan.folder),
        }
    }

    /// Text with the symbols that [`DeployedMember::interpolate`] left open.
    fn fill_open_symbols(&self, text: &Text) -> String {
        text.resolve(|symbol| (self.fill_symbol)(self.member, symbol).replace('$', "$$"))
    }

    fn mounts(&self) -> Node {
        let (workload, name) = (self.workload, Symbol::OwnName.token());
        let container = self.container();
        let whole = workload
            .config_of(self.member)
            .filter(|dir| container.files_in(dir).is_empty());
        let config = whole.flat_map(|dir| {
            let from = config_path(&name, &dir.mount);
            match self.programs() {
                Some(_) => programs::mounts(dir, &from),
                None => vec![format!("./{from}:{}:ro", dir.mount)],
            }
        });
        let volumes = workload.volumes_of(self.member).iter();
        let volumes =
            volumes.map(|volume| format!("{}:{}", volume.name_for_member(&name), volume.mount));
        let shared = workload.shared_volumes_of(self.member).into_iter();
        let shared = shared.filter_map(|shared| {
            let name = self.plan.shared_volume(self.member, shared)?;
            let is_read_only = container.read_only_shares.contains(&shared.mount);
            let access = match is_read_only {
                true => ":ro",
                // Containers that are created together would race to fill the new volume from their image.
                false if shared.group == workload.name => ":nocopy",
                false => "",
            };
            Some(format!("{name}:{}{access}", shared.mount))
        });
        let access = self.delivery.mount_mode();
        let host = workload.host_paths.iter();
        let host = host.map(|host| format!("{}:{}:{access}", host.path, host.mount));
        let provided = workload.provided_files.iter();
        let provided = provided.map(|own| (own.name.to_string(), own.mount.as_str()));
        let tls = workload.tls.iter();
        let tls = tls.map(|_| (format!("{}/{name}", Tls::FOLDER), Tls::MOUNT));
        let is_read_only = workload.internal.issuer.is_none();
        let provided = provided.chain(tls).map(|(folder, mount)| {
            settings::bind_mount(format!("./provided/{folder}"), mount, is_read_only)
        });
        let short = config
            .chain(volumes)
            .chain(shared)
            .chain(host)
            .chain(container.disk_scratch.iter().map(ToString::to_string))
            .map(Node::str);
        seq(short.chain(provided).chain(self.bind_mounts()))
    }

    fn healthcheck(&self) -> Option<Node> {
        let health = self.workload.health.as_ref()?;
        let command = health.command.iter().map(|text| self.interpolate(text));
        let command = std::iter::once("CMD".to_owned()).chain(command);
        Some(
            map([("test", seq(command))])
                .with(
                    "interval",
                    format_duration(health.interval.max(MIN_INTERVAL)),
                )
                .with("timeout", format_duration(health.timeout))
                .with("retries", health.retries)
                .with("start_period", format_duration(health.start_period)),
        )
    }

    /// A task starts after the members that it works on, if the same project starts them. The task itself waits until they are
    /// ready.
    fn depends_on(&self) -> Node {
        let Kind::Task { after } = &self.workload.kind else {
            return Node::empty_map();
        };
        let workloads = after.iter().filter_map(|name| self.plan.workload(name));
        let members = workloads.flat_map(|workload| &workload.members);
        let started = members.filter(|member| (self.is_in_project)(member));
        map(started.map(|member| {
            let condition = map([("condition", "service_started")]);
            (member.name.to_string(), condition)
        }))
    }

    fn labels(&self) -> Node {
        let identity = self.plan.identity();
        let component = self.workload.component.as_str();
        let serves = self
            .workload
            .tls
            .iter()
            .find_map(|tls| tls.server_certificate.as_ref());
        // A rollout reads from it where its steps begin.
        let state = serves.map(|_| self.plan.encryption(&self.workload.component).as_str());
        // A certificate has the names of balancers, and only a new container is sure to read another one.
        let fronts = serves.filter(|_| self.delivery == Delivery::Replaced);
        let fronts = fronts.iter().flat_map(|serves| &serves.passthrough_proxies);
        let fronts = fronts.filter_map(|front| self.plan.workload(front));
        let fronts = fronts.flat_map(|front| &front.members);
        let fronts: Vec<&str> = fronts.map(|member| member.name.as_str()).collect();
        map([(identity.label("component"), component)])
            .with(identity.label("host"), Symbol::OwnHost.token())
            .with_some(identity.label("encryption"), state)
            .with_some(
                identity.label(MIGRATION),
                command_digest(self.workload, self.container()),
            )
            .with_some(identity.label("setup"), self.setup_digest())
            .with_some(
                identity.label(CLIENT_AUTH),
                client_auth(self.plan, self.workload),
            )
            .with_some(
                identity.label("behind"),
                (!fronts.is_empty()).then(|| fronts.join(" ")),
            )
    }
}

/// The command that creates the secrets of `local`, from the root of the repository.
pub(super) fn local_secrets_command(cluster: &Name) -> String {
    format!("sh generated/{cluster}/local/secrets.sh")
}

/// The folder with the files that a member reads below this path.
fn config_path(member: &str, mount: &AbsPath) -> String {
    format!("config/{member}/{}", mount.file_name())
}

/// A size as compose reads it.
fn format_size(size: Size) -> String {
    format_byte_size(size, ["g", "m", "k", "b"])
}
