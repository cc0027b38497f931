//! Reads compose files: the generated ones, and the output of `docker compose config`.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

use serde_json::Value;

use crate::model::Encryption;
use crate::targets::PersistentVolumes;
use crate::targets::compose::Helper;
use crate::yaml;

/// A compose file.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ComposeFile {
    /// The project's name.
    pub name: Option<String>,
    /// Services by name, without those that only help Compose to start them. All services of a built image have its `build`.
    pub services: BTreeMap<String, ComposeService>,
    /// Networks by name.
    pub networks: BTreeMap<String, Value>,
    /// Names of volumes.
    pub volumes: BTreeSet<String>,
}

/// A service, as it is written.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ComposeService(pub Value);

/// What a service is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServiceKind {
    /// It runs until it is stopped.
    Server,
    /// It ends with 0 once its work is done.
    Task,
}

/// A folder or a volume in a service's container.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ComposeMount<'a> {
    /// The name of a volume, or a folder, relative to the file or absolute.
    pub source: &'a str,
    /// The path in the container.
    pub target: &'a str,
    /// Whether the operator provides the files in it.
    pub is_operator_provided: bool,
}

/// Whether a file is a compose file, by its name.
pub fn is_compose_file(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    name.starts_with("docker-compose") && name.ends_with(".yml")
}

/// Where the services of a generated file keep their data.
pub(crate) fn read_storage(path: &str, text: &str) -> Result<PersistentVolumes, String> {
    match is_compose_file(path) {
        true => Ok(ComposeFile::parse(text)?.storage()),
        false => Ok(PersistentVolumes::default()),
    }
}

impl ComposeFile {
    /// Reads a generated file.
    ///
    /// # Errors
    /// The reason why it is not YAML.
    pub fn parse(text: &str) -> Result<Self, String> {
        yaml::value(text).map(Self::from_config_json)
    }

    /// Reads the output of `docker compose config --format json`.
    pub fn from_config_json(mut file: Value) -> Self {
        let mut entries = |key: &str| match file[key].take() {
            Value::Object(entries) => entries.into_iter().collect(),
            Value::Null
            | Value::Bool(_)
            | Value::Number(_)
            | Value::String(_)
            | Value::Array(_) => BTreeMap::new(),
        };
        let mut services = entries("services");
        share_builds(&mut services);
        Self {
            services: services
                .into_iter()
                .filter(|(name, _)| !Helper::is_helper_service(name))
                .map(|(name, service)| (name, ComposeService(service)))
                .collect(),
            networks: entries("networks"),
            volumes: entries("volumes").into_keys().collect(),
            name: file["name"].as_str().map(str::to_owned),
        }
    }

    /// The services that `up` starts: all except scheduled tasks.
    pub fn started_services(&self) -> impl Iterator<Item = (&String, &ComposeService)> {
        let all = self.services.iter();
        all.filter(|(_, service)| service.0["scale"] != 0)
    }

    fn storage(&self) -> PersistentVolumes {
        let mut stored = PersistentVolumes::default();
        if let Some(name) = &self.name {
            let stop = format!("docker compose --project-name {name} down");
            stored.namespaces.insert(format!("project {name}"), stop);
        }
        for volume in &self.volumes {
            stored.volumes.entry(volume.clone()).or_default();
        }
        for (name, service) in &self.services {
            stored.members.insert(name.clone());
            let mounts = service.mounts().into_iter();
            for mount in mounts.filter(|mount| self.volumes.contains(mount.source)) {
                let users = stored.volumes.entry(mount.source.to_owned()).or_default();
                users.insert(name.clone());
            }
        }
        stored
    }
}

/// A file has `build` on one service for each image, but a new Dockerfile affects all that run it.
fn share_builds(services: &mut BTreeMap<String, Value>) {
    let builds = services.values().filter_map(|service| {
        Some((
            service["image"].as_str()?.to_owned(),
            service.get("build")?.clone(),
        ))
    });
    let builds: BTreeMap<String, Value> = builds.collect();
    for service in services.values_mut().filter(|it| it["build"].is_null()) {
        if let Some(build) = service["image"].as_str().and_then(|it| builds.get(it)) {
            service["build"] = build.clone();
        }
    }
}

impl ComposeService {
    /// What it is for.
    pub fn kind(&self) -> ServiceKind {
        match self.text("restart") {
            Some("always" | "unless-stopped") => ServiceKind::Server,
            Some(_) | None => ServiceKind::Task,
        }
    }

    /// Its image.
    pub fn image(&self) -> &str {
        self.text("image").unwrap_or_default()
    }

    /// Whether the file says how to build the image.
    pub fn is_built(&self) -> bool {
        !self.0["build"].is_null()
    }

    /// How far it is encrypted, by its label.
    pub fn encryption(&self) -> Encryption {
        let mut labels = self.0["labels"].as_object().into_iter().flatten();
        let label = labels.find(|(name, _)| name.ends_with(".encryption"));
        let state = label.and_then(|(_, state)| Encryption::named(state.as_str()?));
        state.unwrap_or(Encryption::Off)
    }

    /// Whether the file says how to check its health.
    pub fn has_healthcheck(&self) -> bool {
        !self.0["healthcheck"].is_null()
    }

    /// The user that it runs as.
    pub fn user(&self) -> Option<&str> {
        self.text("user")
    }

    /// Its command.
    pub fn command(&self) -> Vec<&str> {
        let args = self.0["command"].as_array().into_iter().flatten();
        args.filter_map(Value::as_str).collect()
    }

    /// Its variables.
    pub fn environment(&self) -> BTreeMap<&str, &str> {
        let all = self.0["environment"].as_object().into_iter().flatten();
        all.filter_map(|(name, value)| Some((name.as_str(), value.as_str()?)))
            .collect()
    }

    /// Its volumes and folders.
    pub fn mounts(&self) -> Vec<ComposeMount<'_>> {
        let all = self.0["volumes"].as_array().into_iter().flatten();
        all.filter_map(|mount| match mount.as_str() {
            // `from:to:ro`
            Some(short) => {
                let mut parts = short.split(':');
                Some(ComposeMount {
                    source: parts.next()?,
                    target: parts.next()?,
                    is_operator_provided: false,
                })
            }
            None => Some(ComposeMount {
                source: mount["source"].as_str()?,
                target: mount["target"].as_str()?,
                is_operator_provided: true,
            }),
        })
        .collect()
    }

    /// The services that are started before it.
    pub fn dependencies(&self) -> BTreeSet<&str> {
        let needs = self.0["depends_on"].as_object().into_iter().flatten();
        let names = needs.map(|(name, _)| name.as_str());
        names
            .filter(|name| !Helper::is_helper_service(name))
            .collect()
    }

    /// The component that it belongs to.
    pub fn component(&self) -> Option<&str> {
        self.label(".component")
    }

    /// The host that its container represents.
    pub fn host(&self) -> &str {
        self.label(".host").unwrap_or_default()
    }

    /// The digest of the files that it reads only when it starts, if it has any.
    pub fn files_digest(&self) -> Option<&str> {
        self.label(".config")
    }

    /// Whether it answers at an address of this machine: at a published port, or at an address of its own.
    pub fn listens_at(&self, address: SocketAddr) -> bool {
        let ports = self.0["ports"].as_array().into_iter().flatten();
        let mut published = ports.filter_map(|port| {
            let ip: IpAddr = port["host_ip"].as_str()?.parse().ok()?;
            Some(SocketAddr::new(
                ip,
                port["published"].as_str()?.parse().ok()?,
            ))
        });
        let networks = self.0["networks"].as_object().into_iter().flatten();
        let mut fixed_addresses =
            networks.filter_map(|(_, network)| network["ipv4_address"].as_str());
        published.any(|known| known == address)
            || fixed_addresses.any(|ip| ip.parse() == Ok(address.ip()))
    }

    /// The value of a label that the compiler sets. The description chooses the prefix of these labels.
    fn label(&self, ending: &str) -> Option<&str> {
        let mut labels = self.0["labels"].as_object()?.iter();
        labels.find(|(key, _)| key.ends_with(ending))?.1.as_str()
    }

    fn text(&self, key: &str) -> Option<&str> {
        self.0[key].as_str()
    }
}
