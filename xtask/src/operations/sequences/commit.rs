//! The two clusters of the sequence test, and their edits. Each is compiled once.

#[allow(dead_code, reason = "its `main`")]
#[path = "../../../../tests/shop/sequence.rs"]
mod described;

use std::collections::BTreeMap;
use std::fmt;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::{Arc, Mutex, OnceLock};

use lurus_spec::model::Encryption;
use lurus_spec::plan::Plan;
use lurus_spec::prelude::Cluster;
use lurus_spec::settings::NAME;
use lurus_spec::targets::compose::ComposeFile;

use crate::observe::facts::{COMPOSE_FILE, Files};
use crate::observe::former_hosts;
use crate::planner::encryption::Pass;
use crate::repo::description::Description;
use crate::repo::sync::Scope;

#[derive(Clone, Copy, Debug)]
pub(super) struct Settings {
    /// Another cluster, from the numbers of its hosts.
    other_cluster: Option<fn(&[u8]) -> Cluster>,
    is_light: bool,
    has_store_hosts: bool,
    /// Their numbers.
    hosts: &'static [u8],
    release: u8,
    has_other_options: bool,
    encryption: Option<Encryption>,
}

pub(super) const TEMPLATE: Settings = Settings {
    other_cluster: None,
    is_light: false,
    has_store_hosts: false,
    hosts: &[1, 2, 3],
    release: 1,
    has_other_options: false,
    encryption: None,
};

pub(super) const LIGHT_TEMPLATE: Settings = Settings {
    is_light: true,
    ..TEMPLATE
};

pub(super) fn address(host: &str) -> String {
    host.replace("node-", "10.0.0.1")
}

impl Settings {
    pub(super) fn of(cluster: fn(&[u8]) -> Cluster) -> Self {
        Self {
            other_cluster: Some(cluster),
            ..TEMPLATE
        }
    }

    pub(super) fn with_store_hosts(mut self) -> Self {
        self.has_store_hosts = true;
        self.with_hosts(&[1, 2, 3, 4, 5, 6])
    }

    pub(super) fn with_hosts(self, hosts: &'static [u8]) -> Self {
        Self { hosts, ..self }
    }

    pub(super) fn with_release(mut self) -> Self {
        self.release += 1;
        self
    }

    pub(super) fn with_other_options(mut self) -> Self {
        self.has_other_options = true;
        self
    }

    pub(super) fn with_encryption(mut self, state: Encryption) -> Self {
        self.encryption = Some(state);
        self
    }

    pub(super) fn commit(self) -> &'static Commit {
        self.pass_description(None)
    }

    /// The description of a pass on the way to these settings.
    pub(super) fn pass_description(self, pass: Option<&Pass>) -> &'static Commit {
        static ALL: Mutex<BTreeMap<String, &OnceLock<Commit>>> = Mutex::new(BTreeMap::new());
        let mut all = ALL.lock().unwrap();
        let entry = all.entry(format!("{self:?} {pass:?}"));
        let cell = *entry.or_insert_with(|| Box::leak(Box::default()));
        drop(all);
        cell.get_or_init(|| Commit::of(self, pass))
    }

    /// As the sequence test writes `spec/settings`.
    fn text(self) -> String {
        let release = self.release;
        let mut text = format!("release {release}\nimage web example.com/web:{release}.0.0\n");
        let template = shop::inventory::production::inventory();
        for pin in template
            .images()
            .iter()
            .filter(|pin| pin.name.as_str() != "web")
        {
            text += &format!("image {} {}\n", pin.name, pin.image);
        }
        for host in self.hosts.iter().map(|number| format!("node-{number}")) {
            text += &format!("host {host} {}\n", address(&host));
        }
        text += match self.has_other_options {
            false => "cache-memory 256MiB\nparameter max_connections 200\n",
            true => "cache-memory 300MiB\nparameter max_connections 150\n",
        };
        if self.has_store_hosts {
            text += "store node-4\nstore node-5\nstore node-6\n";
        }
        if self.is_light {
            text += "virtual-ip 10.0.0.100\n\
                     image caddy caddy:2.11.9-alpine\n\
                     image consul hashicorp/consul:2.1.0\n\
                     image nats nats:2.15.4-alpine\n";
        }
        text
    }
}

pub(super) struct Commit {
    pub(super) settings: Settings,
    pub(super) description: Description,
    pub(super) hosts: BTreeMap<String, Folder>,
}

/// The generated files of one host.
pub(super) struct Folder {
    pub(super) files: Files,
    pub(super) compose: Arc<ComposeFile>,
    /// By member, what stands for Compose's hash of its service.
    pub(super) digests: BTreeMap<String, String>,
}

impl Commit {
    fn of(settings: Settings, pass: Option<&Pass>) -> Self {
        let mut cluster = match settings.other_cluster {
            Some(cluster) => cluster(settings.hosts),
            None => described::clusters(settings.text().leak()).remove(0),
        };
        if let Some(state) = settings.encryption {
            cluster = cluster.encryption(state);
        }
        if let Some(pass) = pass {
            pass.apply_to_description(&mut cluster);
        }
        cluster
            .omitted
            .retain(|(_, target)| target.value.as_str() != "local");
        let compiled = lurus_spec::compile(&cluster.without_target("local")).unwrap();
        let hosts = former_hosts::hosts_in_use(&compiled.plans["hosts"]).into_iter();
        let hosts = hosts.map(|host| {
            let folder = format!("shop/hosts/{host}/");
            let files = compiled.tree.iter().filter_map(|(path, file)| {
                let path = path.as_str();
                let record = path.strip_prefix("shop/").filter(|name| *name == NAME);
                let relative_path = path.strip_prefix(&folder).or(record)?;
                Some((relative_path.to_owned(), file.text.clone()))
            });
            (host.to_owned(), Folder::of(files.collect()))
        });
        Self {
            settings,
            hosts: hosts.collect(),
            description: Description {
                compiled: vec![compiled],
                all_clusters: BTreeMap::new(),
                scope: Scope::All,
            },
        }
    }

    pub(super) fn plan(&self) -> &Plan {
        &self.description.compiled[0].plans["hosts"]
    }
}

/// Each commit exists once, so its address identifies it.
impl PartialEq for Commit {
    fn eq(&self, other: &Self) -> bool {
        std::ptr::eq(self, other)
    }
}

impl fmt::Debug for Commit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self:p}")
    }
}

impl Folder {
    fn of(files: BTreeMap<String, String>) -> Self {
        let compose = ComposeFile::parse(&files[COMPOSE_FILE]).unwrap();
        let digests = compose.services.iter().map(|(name, service)| {
            let mut hasher = DefaultHasher::new();
            format!("{service:?}").hash(&mut hasher);
            (name.clone(), hasher.finish().to_string())
        });
        Self {
            digests: digests.collect(),
            compose: compose.into(),
            files: files.into(),
        }
    }
}
