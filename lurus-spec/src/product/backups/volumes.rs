//! Backups of a service's volumes. They are on another host than the repository, so a small server beside them sends and
//! receives their files. It runs as the service's user, who can read them without a capability.

use std::collections::BTreeMap;

use crate::component::{
    Copied, Copier, Declaration, Endpoint, EndpointRef, Files, Group, Means, Reach, ScaleOut,
    SecretDeclaration, Site, Transport, Value, place_sidecars,
};
use crate::literal::{Name, SecretName, Size};
use crate::localization::Words;
use crate::plan::{
    Body, ConfigDir, ConfigFile, Cost, Resources, SharedVolume, Symbol, Text, Workload, checked,
};
use crate::product::backups::common::BackupLowering;
use crate::product::backups::{Backups, Store};
use crate::product::postgres::{POSTGRES, archive};

const PROGRAM: &str = include_str!("files/volumes.py");
const PORT: &str = "files";
const MEMORY: Size = Size::mib(64);
/// The secret from which servers and tasks derive their certificates.
const SECRET: &str = "volumes";

/// The group that serves the volumes of a service.
pub(super) fn server_group(backups: &Backups, service: &Name) -> Name {
    backups.meta.derive(&format!("{service}-files"))
}

fn server_endpoint(backups: &Backups, service: &Name) -> EndpointRef {
    EndpointRef {
        component: backups.meta.name.value.clone(),
        endpoint: format!("{PORT}-{service}").into(),
    }
}

fn secret(backups: &Backups) -> SecretName {
    backups.meta.secret(SECRET)
}

/// The volumes as a store with a backup program.
pub(super) fn volume_backup(backups: &Backups, service: &Name, files: &Files) -> Copied {
    let server = Value::from(server_endpoint(backups, service));
    let copier = Copier {
        file: "volumes.py",
        text: PROGRAM.to_owned(),
        env: vec![
            (checked("VOLUMES_SERVER"), server),
            (checked("VOLUMES_SECRET"), Value::from(secret(backups))),
        ],
    };
    Copied {
        size: files.size,
        means: Means::Program(copier),
    }
}

/// Adds a server for each service among the stores, and their secret.
pub(super) fn declare(
    backups: &Backups,
    site: &Site<'_>,
    stores: &[Store<'_>],
    declaration: &mut Declaration,
) {
    let meta = &backups.meta;
    let (first, origin) = backups.volumes_port_or_default().into_parts();
    let services = stores.iter();
    let services = services.filter_map(|store| Some((store.name, store.files.as_ref()?)));
    for (before, (service, files)) in (0_u16..).zip(services) {
        let name = server_group(backups, service);
        // A number above 65535 becomes a port conflict, which a check reports.
        let port = first.offset(before).unwrap_or(first);
        let ports = [(PORT.into(), port, origin.clone())];
        let members = place_sidecars(meta, site, &name, [files.host], MEMORY, &ports);
        let endpoint = server_endpoint(backups, service).endpoint;
        declaration.endpoints.push(Endpoint {
            transport: Transport::Verified { authorities: None },
            ..Endpoint::new(endpoint, "volumes", name.clone(), PORT, Reach::Each)
        });
        declaration.groups.push(Group {
            scale_out: ScaleOut::Never,
            ..Group::new(name, members)
        });
    }
    if stores.iter().any(|store| store.files.is_some()) {
        let purpose = Words::new(
            "authenticates connections between backup tasks and the volumes of services",
            "备份任务与服务的数据卷之间的连接",
        );
        let secret = SecretDeclaration::new(meta, SECRET, purpose);
        declaration.secrets.push(secret);
    }
}

impl BackupLowering<'_> {
    /// `None` if the store is not a service.
    pub(super) fn volume_server(&self, store: &Store<'_>) -> Option<Workload> {
        let files = store.files.as_ref()?;
        let (backups, service) = (self.backups, store.name);
        let summary = Words::new(
            format!("serves the volumes of {service} to their backups"),
            format!("把 {service} 的数据卷提供给备份"),
        );
        let args = ["/etc/volumes/volumes.py", "serve"];
        let name = server_group(backups, service);
        let workload = self.python_workload(&name, summary, MEMORY, &POSTGRES, &args);
        let programs = [
            ("volumes.py", PROGRAM),
            ("link.sh", archive::CERTIFICATE_SCRIPT),
        ];
        let programs = programs
            .map(|(name, text)| ConfigFile::new(name, Body::Lines(text.into()), Cost::Restart));
        let env = [
            ("VOLUMES_BIND", Symbol::OwnBind),
            ("VOLUMES_PORT", Symbol::OwnPort(PORT.into())),
            ("VOLUMES_SECRET", Symbol::Secret(secret(backups))),
        ];
        let env = env.map(|(name, symbol)| (checked(name), Text::from(symbol)));
        let volumes = files.volumes.iter().map(|&name| SharedVolume {
            group: files.group.clone(),
            name,
            mount: checked(&format!("/volumes/{name}")),
        });
        Some(Workload {
            user: Some(format!("{0}:{0}", files.user)),
            // It gets neither the passphrase nor the key of the bucket.
            env: BTreeMap::from(env),
            env_costs: BTreeMap::new(),
            config: vec![ConfigDir {
                mount: checked("/etc/volumes"),
                files: programs.into(),
            }],
            shared_volumes: volumes.collect(),
            resources: Resources::memory(MEMORY, store.origin.clone()),
            scratch_size: None,
            ..workload
        })
    }
}
