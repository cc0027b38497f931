//! Persistent volumes of services, and their rule.

use std::any::Any;
use std::collections::BTreeSet;
use std::fmt;

use crate::component::{Check, Files, Rule, Site, View, did_you_mean, name_of};
use crate::literal::{AbsPath, Input, Name, Size};
use crate::model::{HostRef, Setting};
use crate::plan::{SharedVolume, Volume};
use crate::product::service::container_check::ESSENTIAL_DIRECTORIES;
use crate::product::service::{Service, ServiceRef};
use crate::report::{Diagnostic, Origin, Report};

pub(super) const VOLUMES: Rule = Rule {
    code: "L1220",
    ensures: "Ensure a volume of a service exists once, on one host, and its users and its backups can reach it.",
    explain: r#"A volume is a directory on one host. With a copy on each of several hosts, an upload would be found only by the requests
that happen to reach the same host. Keep such files in an S3 bucket; most applications have a setting for that.

So the service with `.volume(…)` has one host and no schedule. It has one instance too, unless you allow more with
`.instances_share_volumes()`: that suits uploads, but can corrupt an embedded database.

Other services on its host mount the volume with `.shares(…)`, and
they may have several instances or a schedule. A backup reads the files as the service's user, so it needs `.user(…)`.

    let web = cluster.add(Service::new("web", …).on(hosts.take(1)).user(1000).volume("uploads", "/app/uploads", "10GiB"));
    cluster.add(Service::new("worker", …).on(hosts.take(1)).user(1000).shares(&web, "uploads", "/app/uploads"));"#,
    source: "The Twelve-Factor App, VI: processes share nothing",
    check: Check::Described(check_volumes),
};

const USE_BUCKET_HELP: &str = "or keep the files in an S3 bucket, which every host can reach";

/// A persistent directory of a service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceVolume {
    name: &'static str,
    path: AbsPath,
    size: Size,
}

/// A volume of another service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BorrowedVolume {
    owner: Name,
    name: &'static str,
    pub(super) path: AbsPath,
}

impl fmt::Display for ServiceVolume {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}, {}", self.name, self.path, self.size)
    }
}

impl fmt::Display for BorrowedVolume {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {} at {}", self.name, self.owner, self.path)
    }
}

impl Service {
    /// Keeps a directory across releases and reboots. Its name and the name of the service identify the data.
    ///
    /// Default: none. Each call adds one. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn volume(
        mut self,
        name: &'static str,
        path: impl Into<Input<AbsPath>>,
        size: impl Into<Input<Size>>,
    ) -> Self {
        let origin = Origin::caller();
        let named = Input::<Name>::from(name);
        let named = self.meta.accept("volume", named, &origin);
        let path = self.meta.take("volume", path.into(), &origin);
        let size = self.meta.take("volume", size.into(), &origin);
        if let (Some(_), Some(path), Some(size)) = (named, path, size) {
            let volume = ServiceVolume { name, path, size };
            self.volumes.push(Setting::new(volume, origin));
        }
        self
    }

    /// Lets all instances on its host mount the same volumes.
    ///
    /// Default: a service with a volume has one instance. A change restarts nothing.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn instances_share_volumes(mut self) -> Self {
        self.instances_share_volumes = Some(Setting::new(true, Origin::caller()));
        self
    }

    /// Mounts the volume of this name of another service, which runs on the same host.
    ///
    /// Default: none. Each call adds one. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn shares(
        mut self,
        owner: &ServiceRef,
        name: &'static str,
        path: impl Into<Input<AbsPath>>,
    ) -> Self {
        let volume = self.borrow_volume("shares", owner, name, path.into());
        self.shared.extend(volume);
        self
    }

    /// Like [`shares`](Self::shares), for reading only.
    ///
    /// Default: none. Each call adds one. A change recreates the container.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn shares_read_only(
        mut self,
        owner: &ServiceRef,
        name: &'static str,
        path: impl Into<Input<AbsPath>>,
    ) -> Self {
        let volume = self.borrow_volume("shares_read_only", owner, name, path.into());
        self.read_only_shares.extend(volume);
        self
    }

    #[track_caller]
    fn borrow_volume(
        &mut self,
        option: &'static str,
        owner: &ServiceRef,
        name: &'static str,
        path: Input<AbsPath>,
    ) -> Option<Setting<BorrowedVolume>> {
        let origin = Origin::caller();
        let named = self.meta.accept(option, Input::<Name>::from(name), &origin);
        let path = named.and(self.meta.take(option, path, &origin))?;
        let owner = owner.name().clone();
        Some(Setting::new(BorrowedVolume { owner, name, path }, origin))
    }

    fn borrowed_volumes(&self) -> impl Iterator<Item = &Setting<BorrowedVolume>> {
        self.shared.iter().chain(&self.read_only_shares)
    }

    /// The name, the path and the place of each volume that it mounts.
    pub(super) fn volume_settings(
        &self,
    ) -> impl Iterator<Item = (&'static str, &AbsPath, &Origin)> {
        let volumes = self.volumes.iter();
        let volumes = volumes.map(|set| (set.value.name, &set.value.path, &set.origin));
        volumes.chain(
            self.borrowed_volumes()
                .map(|set| (set.value.name, &set.value.path, &set.origin)),
        )
    }

    /// The services whose volumes it mounts, itself included.
    pub(super) fn volume_owners(&self) -> BTreeSet<&Name> {
        let own = self.volumes.iter().map(|_| &self.meta.name.value);
        let others = self.borrowed_volumes().map(|set| &set.value.owner);
        own.chain(others).collect()
    }

    pub(super) fn own_volumes(&self) -> Vec<Volume> {
        let volumes = self.volumes.iter().map(|Setting { value, .. }| Volume {
            name: value.name,
            mount: value.path.clone(),
            size: value.size,
        });
        volumes.collect()
    }

    pub(super) fn volume_origins(&self) -> impl Iterator<Item = (&'static str, Origin)> {
        let volumes = self.volumes.iter();
        volumes.map(|set| (set.value.name, set.origin.clone()))
    }

    pub(super) fn shared_volumes(&self) -> Vec<SharedVolume> {
        let volumes = self
            .borrowed_volumes()
            .map(|Setting { value, .. }| SharedVolume {
                group: value.owner.clone(),
                name: value.name,
                mount: value.path.clone(),
            });
        // `L1220` refuses several instances that may not share them.
        let member_volumes = self
            .volumes
            .iter()
            .filter(|_| self.instances_per_host() > 1);
        let member_volumes = member_volumes.map(|Setting { value, .. }| SharedVolume {
            group: name_of(self).clone(),
            name: value.name,
            mount: value.path.clone(),
        });
        member_volumes.chain(volumes).collect()
    }

    /// What a backup has to know of its volumes; `None` if it has none.
    pub(super) fn files_in_volumes(&self, site: &Site<'_>) -> Option<Files> {
        self.volumes.first()?;
        let name = name_of(self);
        let services = site.description.components.iter().filter_map(|component| {
            let component: &dyn Any = &**component;
            component.downcast_ref::<Self>()
        });
        let writers = services.filter(|service| {
            let mut shared = service.shared.iter();
            name_of(*service) == name || shared.any(|set| &set.value.owner == name)
        });
        let sizes = self.volumes.iter().map(|set| set.value.size);
        Some(Files {
            group: name.clone(),
            host: *self.meta.hosts().first()?,
            volumes: self.volumes.iter().map(|set| set.value.name).collect(),
            size: sizes.fold(Size::of_bytes(0), Size::saturating_add),
            // `L1220` refuses a backup without a user.
            user: self.file_owner().unwrap_or(0),
            writers: writers.map(|service| name_of(service).clone()).collect(),
        })
    }

    /// The hosts on which it has instances.
    fn used_hosts(&self) -> &[HostRef] {
        let hosts = self.meta.hosts();
        match self.is_singleton() || self.schedule.is_some() {
            true => hosts.get(..1).unwrap_or_default(),
            false => hosts,
        }
    }
}

fn check_volumes(view: &View<'_>, report: &mut Report) {
    for (service, _) in view.all::<Service>() {
        report.extend(own_volume_errors(service));
        report.extend(missing_user_error(view, service));
        report.extend(mount_errors(service));
        for set in service.borrowed_volumes() {
            report.extend(shared_volume_errors(view, service, set));
        }
    }
}

/// Why a service cannot have its volumes.
fn own_volume_errors(service: &Service) -> Option<Diagnostic> {
    let Setting { value, origin } = service.volumes.first()?;
    let (name, volume, meta) = (name_of(service), value.name, &service.meta);
    let (hosts, instances) = (service.used_hosts().len(), service.instances_per_host());
    let (title, place, why, help) = if hosts > 1 {
        (
            format!("`{name}` would have another volume `{volume}` on each of {hosts} hosts"),
            meta.blame(meta.on.as_ref()),
            "a file that is written on one host is missing on the others",
            format!("name one host, {USE_BUCKET_HELP}"),
        )
    } else if instances > 1 && !service.instances_share_volumes_or_default().value {
        (
            format!("each instance of `{name}` would have another volume `{volume}`"),
            meta.blame(service.replicas.as_ref()),
            "a file that one instance writes is missing in the others",
            "for uploads, add `.instances_share_volumes()`; \
             for an embedded database such as SQLite, leave `.replicas` out"
                .to_owned(),
        )
    } else if let Some(schedule) = &service.schedule {
        (
            format!("`{name}` runs on a schedule, so it cannot own a volume"),
            schedule.origin.clone(),
            "it exits after each run",
            "give the volume to a service that always runs, and write `.shares(…)` here".to_owned(),
        )
    } else {
        return None;
    };
    let finding = VOLUMES.error(title).primary(place, why);
    Some(finding.secondary(origin.clone(), "the volume").help(help))
}

/// Why a backup cannot read the volumes of a service.
fn missing_user_error(view: &View<'_>, service: &Service) -> Option<Diagnostic> {
    let (name, Setting { value, origin }) = (name_of(service), service.volumes.first()?);
    view.site.backed_up_by(name)?;
    service.file_owner().is_none().then(|| {
    VOLUMES
        .error(format!("the volume `{}` of `{name}` cannot be backed up", value.name))
        .primary(service.meta.name.origin.clone(), "the backup has to run as the user that owns the files")
        .secondary(origin.clone(), "the volume")
        .help("write the numeric user of the image, such as `.user(1000)` or `.drops_to_user(1000)`")
    })
}

/// Names and paths that a service cannot mount.
fn mount_errors(service: &Service) -> Vec<Diagnostic> {
    let mut seen = BTreeSet::new();
    let refuse = |(volume, path, origin): (&'static str, &AbsPath, &Origin)| {
        let (why, help) = if !seen.insert(volume) {
            let why = "it already mounts a volume of this name";
            (why, "give one of the volumes another name")
        } else if ESSENTIAL_DIRECTORIES.contains(&path.as_str()) || path.as_str() == "/tmp" {
            let why = "this would hide what the program needs there";
            (
                why,
                "write the directory with the data, such as `/app/uploads`",
            )
        } else {
            return None;
        };
        let name = name_of(service);
        let finding = VOLUMES.error(format!("`{name}` cannot mount `{volume}` at `{path}`"));
        Some(finding.primary(origin.clone(), why).help(help))
    };
    service.volume_settings().filter_map(refuse).collect()
}

/// Why a service cannot use the volume of another.
fn shared_volume_errors(
    view: &View<'_>,
    service: &Service,
    set: &Setting<BorrowedVolume>,
) -> Option<Diagnostic> {
    let (name, other, volume) = (name_of(service), &set.value.owner, set.value.name);
    let refuse = |why: String, help: String| {
        let title = format!("`{name}` cannot share the volume `{volume}` of `{other}`");
        let finding = VOLUMES.error(title).primary(set.origin.clone(), why);
        Some(finding.help(help))
    };
    let mut services = view.all::<Service>().map(|(service, _)| service);
    let Some(owner) = services.find(|owner| name_of(*owner) == other) else {
        let help = format!("add `{other}` to this cluster with `cluster.add(…)`");
        return refuse(format!("there is no `{other}`"), help);
    };
    let known = || owner.volumes.iter().map(|set| set.value.name);
    if !known().any(|known| known == volume) {
        let add = format!("add `.volume(\"{volume}\", …)` where `{other}` is described");
        let why = format!("`{other}` has no such volume");
        return refuse(why, did_you_mean(volume, known(), add))
            .filter(|_| !view.has_refused(other, "volume"));
    }
    // An owner on several hosts has a finding of its own.
    let [host] = owner.used_hosts() else {
        return None;
    };
    if let Some(elsewhere) = service.used_hosts().iter().find(|own| *own != host) {
        let why = format!("the volume is on {host}, and `{name}` runs on {elsewhere}");
        return refuse(
            why,
            format!("place `{name}` on {host} only, {USE_BUCKET_HELP}"),
        );
    }
    let (own, others) = (service.file_owner()?, owner.file_owner()?);
    let is_read_only = service
        .read_only_shares
        .iter()
        .any(|read| read.value == set.value);
    if own == others || is_read_only || service.groups.iter().any(|group| group.value == others) {
        return None;
    }
    let why = format!("the files belong to user {others}, and `{name}` runs as {own}");
    refuse(why, format!("write `.user({others})` on `{name}`"))
}
