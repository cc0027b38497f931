//! The rules about a service's container and its mounts.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;

use crate::component::{Check, Rule, View, did_you_mean, name_of};
use crate::literal::{AbsPath, Size};
use crate::plan::{Tls, checked};
use crate::product::service::{DEFAULT_MEMORY, Service};
use crate::report::{Origin, Report};

pub(super) const MOUNTS: Rule = Rule {
    code: "L1219",
    ensures: "Ensure the files and directories of a service hide neither each other nor what its image needs.",
    explain: r#"A mount hides what was at its path. So each path can be used once, and none can be a directory that every program needs, such
as `/usr`. Nothing can be mounted below a file. A `.file(…)` hides only the file of that name, and may be inside a volume or a scratch
directory."#,
    source: "mount(2): a mount hides the directory's previous contents",
    check: Check::Described(check_mounts),
};

pub(super) const SETTINGS: Rule = Rule {
    code: "L1270",
    ensures: "Ensure each container setting of a service can take effect.",
    explain: r#"Some settings depend on another: `.migrate_entrypoint(…)` on `.migrate(…)`, `.udp(…)` on a `.port(…)` of that name, `.fill(…)` on a
file with that placeholder, and the times of a health check on `.probe_with(…)`. Only root can change its user, so `.drops_to_user(…)`
excludes any other `.user(…)`.

A limit of 0 means no limit to the kernel. Scratch directories are in memory, and count against `.memory(…)`: an instance that fills
larger ones is killed."#,
    source: "tmpfs(5); capabilities(7)",
    check: Check::Described(check_settings),
};

pub(super) const HOST_ACCESS: Rule = Rule {
    code: "L1271",
    ensures: "Warn if a service can take over its host.",
    explain: r"Whoever can connect to the socket of the container runtime is root on the host, even through a read-only mount. Capabilities
such as `SYS_ADMIN` amount to the same, and `NET_ADMIN` can change the host's firewall. A flaw in the application then exposes the data
and the secrets of every store on that host.

If the application needs it, give it a host without stores, and accept the warning.",
    source: "unix(7); capabilities(7)",
    check: Check::Described(check_host_access),
};

/// Directories without which no program starts.
pub(super) const ESSENTIAL_DIRECTORIES: [&str; 12] = [
    "/bin",
    "/dev",
    "/etc",
    "/lib",
    "/lib64",
    "/proc",
    "/sbin",
    "/sys",
    "/usr",
    "/usr/bin",
    "/usr/lib",
    "/usr/local",
];

/// Whether a path is this one, or below it.
pub(super) fn is_within(path: &str, outer: &str) -> bool {
    let rest = path.strip_prefix(outer);
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mount {
    Volume,
    Scratch,
    Directory,
    File,
}

fn check_mounts(view: &View<'_>, report: &mut Report) {
    for (service, _) in view.all::<Service>() {
        let name = name_of(service);
        let tmp: AbsPath = checked("/tmp");
        let mut all: Vec<(Mount, &AbsPath, &Origin)> = Vec::new();
        all.extend(
            service
                .volume_settings()
                .map(|(_, path, at)| (Mount::Volume, path, at)),
        );
        if service.writable_root.is_none() {
            all.push((Mount::Scratch, &tmp, &service.meta.name.origin));
        }
        all.extend(
            service
                .scratch_settings()
                .map(|(path, at)| (Mount::Scratch, path, at)),
        );
        all.extend(
            service
                .host_mounts()
                .map(|set| (Mount::Directory, &set.value.path, &set.origin)),
        );
        all.extend(
            service
                .anonymous_volumes
                .iter()
                .map(|set| (Mount::Directory, &set.value, &set.origin)),
        );
        all.extend(
            service
                .files
                .iter()
                .map(|set| (Mount::File, &set.value.path, &set.origin)),
        );
        let files = service.files.iter().rev();
        let files = BTreeMap::from_iter(files.map(|set| (set.value.path.as_str(), &set.origin)));
        let mut seen: BTreeMap<&AbsPath, &Origin> = BTreeMap::new();
        for (kind, path, origin) in all {
            let refuse = |why: &str| {
                let finding = MOUNTS.error(format!("`{name}` cannot have a mount at `{path}`"));
                finding.primary(origin.clone(), why.to_owned())
            };
            let is_in = |outer: &str| is_within(path.as_str(), outer);
            let same = seen.get(path).copied();
            seen.entry(path).or_insert(origin);
            // Several options may name one scratch directory, and other rules compare those with volumes.
            let same = same.filter(|_| matches!(kind, Mount::Directory | Mount::File));
            let mut parents = successors(path.parent(), AbsPath::parent);
            let file = parents.find_map(|parent| files.get(parent.as_str()).copied());
            if kind != Mount::Volume
                && (ESSENTIAL_DIRECTORIES.contains(&path.as_str())
                    || is_in("/proc")
                    || is_in(Tls::MOUNT))
            {
                report.push(refuse("this would hide what the program needs there").help(match kind {
                    Mount::Scratch => format!("write the directory that the program writes to, such as `/var/cache/{name}`, or `.writable_root()`"),
                    Mount::Volume | Mount::Directory | Mount::File => "choose another path".to_owned(),
                }));
            } else if let Some(first) = same {
                let finding = refuse("the second mount at this path")
                    .secondary(first.clone(), "the first one");
                report.push(finding.help("remove one of the two, or choose another path"));
            } else if let Some(file) = file {
                let finding = refuse("this is below a file").secondary(file.clone(), "the file");
                report.push(
                    finding
                        .help("give `.file(…)` the path of the file itself, not of its directory"),
                );
            }
        }
    }
}

fn check_settings(view: &View<'_>, report: &mut Report) {
    for (service, _) in view.all::<Service>() {
        let name = name_of(service);
        let mut refuse = |option: &str, origin: &Origin, why: &str, help: &str| {
            let finding = SETTINGS.error(format!("`.{option}` of `{name}` cannot take effect"));
            report.push(
                finding
                    .primary(origin.clone(), why.to_owned())
                    .help(help.to_owned()),
            );
        };
        if let (Some(set), None) = (&service.migrate_entrypoint, &service.migrate) {
            refuse(
                "migrate_entrypoint",
                &set.origin,
                "there is no migration",
                "add its arguments with `.migrate([…])`",
            );
        }
        if let (Some(set), Some(1..)) = (
            &service.drops_to_user,
            service.user.as_ref().map(|set| set.value),
        ) {
            refuse(
                "drops_to_user",
                &set.origin,
                "it does not start as root",
                "remove `.user(…)`, or this setting",
            );
        }
        let ports = || service.ports.iter().map(|set| set.value.name);
        for set in service
            .udp
            .iter()
            .filter(|set| !ports().any(|port| port == set.value))
        {
            let add = format!("add `.port(\"{}\", …)`", set.value.escape_debug());
            refuse(
                "udp",
                &set.origin,
                "there is no such port",
                &did_you_mean(set.value, ports(), add),
            );
        }
        let placeholders = service.placeholders(|_| ());
        let files = service.files.iter().filter(|_| !service.fills.is_empty());
        let texts = files.flat_map(|file| file.value.value.texts());
        let used = BTreeSet::from_iter(texts.flat_map(|text| placeholders.found_in(text)));
        let mut seen = BTreeSet::new();
        for set in &service.fills {
            let placeholder = set.value.placeholder.as_bytes();
            if !seen.insert(placeholder) {
                refuse(
                    "fill",
                    &set.origin,
                    "this placeholder has a value already",
                    "remove one of the two calls",
                );
            } else if !used.contains(placeholder) && !view.has_refused(name, "file") {
                refuse(
                    "fill",
                    &set.origin,
                    "no file has this placeholder",
                    "write it exactly as in the text of a `.file(…)`",
                );
            }
        }
        let timing = [
            (
                "probe_interval",
                service
                    .probe_interval
                    .as_ref()
                    .map(|set| (set.value.as_millis(), &set.origin)),
            ),
            (
                "probe_timeout",
                service
                    .probe_timeout
                    .as_ref()
                    .map(|set| (set.value.as_millis(), &set.origin)),
            ),
            (
                "probe_retries",
                service
                    .probe_retries
                    .as_ref()
                    .map(|set| (u64::from(set.value), &set.origin)),
            ),
        ];
        for (option, set) in timing {
            if let (Some((_, origin)), None) = (set, &service.probe_with) {
                refuse(
                    option,
                    origin,
                    "the container has no health check",
                    "add `.probe_with(…)`, or remove this setting",
                );
            }
        }
        let limits = [
            (
                "pids_limit",
                service
                    .pids_limit
                    .as_ref()
                    .map(|set| (u64::from(set.value), &set.origin)),
            ),
            (
                "shared_memory",
                service
                    .shared_memory
                    .as_ref()
                    .map(|set| (set.value.bytes(), &set.origin)),
            ),
        ];
        let sized = service.sized_scratch.iter();
        let sized = sized.map(|set| ("writes_up_to", Some((set.value.size.bytes(), &set.origin))));
        for (option, set) in timing.into_iter().chain(limits).chain(sized) {
            if let Some((0, origin)) = set {
                refuse(
                    option,
                    origin,
                    "zero would be ignored",
                    "write a higher value, or remove this setting",
                );
            }
        }
        for set in service
            .groups
            .iter()
            .filter(|set| i32::try_from(set.value).is_err())
        {
            refuse(
                "extra_group",
                &set.origin,
                "container runtimes refuse this ID",
                "write one below 2147483648",
            );
        }
        let sizes = service.sized_scratch.iter().map(|set| set.value.size);
        let (all, memory) = (
            sizes.fold(Size::of_bytes(0), Size::saturating_add),
            service.meta.memory_or(DEFAULT_MEMORY),
        );
        if let Some(last) = service.sized_scratch.last().filter(|_| all >= memory) {
            report.push(
                SETTINGS
                    .warning(format!("`{name}` is killed before its scratch directories are full"))
                    .primary(last.origin.clone(), format!("they may hold {all}, and its memory limit is {memory}"))
                    .help("raise `.memory(…)`, or keep the files on disk with `.writable_root()` instead"),
            );
        }
    }
}

fn check_host_access(view: &View<'_>, report: &mut Report) {
    const CAPABILITIES: [&str; 6] = [
        "BPF",
        "DAC_READ_SEARCH",
        "NET_ADMIN",
        "SYS_ADMIN",
        "SYS_MODULE",
        "SYS_RAWIO",
    ];
    // Where daemons that run as root have their sockets and their data.
    const SYSTEM_DIRECTORIES: [&str; 5] =
        ["/run", "/run/containerd", "/var", "/var/lib", "/var/run"];
    let is_system = |path: &AbsPath| SYSTEM_DIRECTORIES.contains(&path.as_str());
    for (service, _) in view.all::<Service>() {
        let granted = service
            .capabilities
            .iter()
            .filter(|set| CAPABILITIES.contains(&set.value));
        let granted = granted.map(|set| {
            (
                &set.origin,
                format!("`{}` reaches beyond the container", set.value),
            )
        });
        let mounted = service.host_mounts().filter(|set| {
            let source = &set.value.source;
            let is_socket = source.file_name().ends_with(".sock");
            is_system(source) || is_socket && source.parent().as_ref().is_some_and(is_system)
        });
        let mounted = mounted.map(|set| {
            (
                &set.origin,
                "this gives access to a daemon of the host".to_owned(),
            )
        });
        for (origin, why) in granted.chain(mounted) {
            report.push(
                HOST_ACCESS
                    .warning(format!("`{}` can take over its host", name_of(service)))
                    .primary(origin.clone(), why)
                    .help("remove it, or run the service on a host without stores and accept this warning"),
            );
        }
    }
}
