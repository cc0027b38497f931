//! The files of the repository: its program, what it backs up and how often, and the configuration of pgBackRest.
//!
//! In: the settings, and the stores with their members. Out: files for one folder.

use serde::Serialize;

use crate::component::{Copier, Means, WalArchiveGroup};
use crate::literal::{Duration, Name};
use crate::localization::Words;
use crate::plan::{Body, ConfigFile, Cost, KeyCost, Symbol};
use crate::product::backups::common::{BackupLowering, whole_days};
use crate::product::backups::offsite::Offsite;
use crate::product::backups::program::{self, PROGRAM};
use crate::product::backups::{Bucket, METRICS, Store};
use crate::product::postgres::archive::{self, ARCHIVE};
use crate::product::postgres::sizes_of;
use crate::template;
use crate::yaml::{Node, map, seq};

/// Values for `repository.conf.hbs`.
#[derive(Debug, Default, Serialize)]
pub(super) struct Configuration {
    pub(super) bind: String,
    pub(super) port: u16,
    pub(super) keep_days: u64,
    pub(super) processes: u32,
    pub(super) s3: Option<S3>,
    pub(super) stanzas: Vec<Stanza>,
}

/// The bucket with the archives.
#[derive(Debug, Default, Serialize)]
pub(super) struct S3 {
    path: String,
    endpoint: String,
    bucket: String,
    region: String,
    uri_style: &'static str,
}

/// The archive of a group of servers.
#[derive(Debug, Default, Serialize)]
pub(super) struct Stanza {
    pub(super) name: String,
    pub(super) members: Vec<Server>,
}

/// A server that may be the primary.
#[derive(Debug, Default, Serialize)]
pub(super) struct Server {
    number: u32,
    host: String,
    port: u16,
    folder: String,
    sql: u16,
}

/// The file that says what is copied.
const SITE_FILE: &str = "backups.json";

impl BackupLowering<'_> {
    /// Everything that the repository reads.
    pub(super) fn files(&self) -> Vec<ConfigFile> {
        let file = |name: String, body| ConfigFile::new(name, body, Cost::Restart);
        let lines = |name: String, text: &str| file(name, Body::Lines(text.into()));
        let program = PROGRAM.into_iter().chain(archive::RECOVERY_SCRIPTS);
        let of_offsite = Offsite::of(self.backups, &self.lowering.site).map(|_| program::MODULES);
        let program = program.chain(of_offsite.into_iter().flatten());
        let program = program.map(|(name, text)| lines(name.to_owned(), text));
        let site = file(SITE_FILE.to_owned(), Body::json(self.site_file()));
        let archive = self.archive_config();
        let archive = archive.map(|text| lines("pgbackrest.conf".to_owned(), &text));
        let copiers = self.stores.iter().filter_map(|store| {
            let Means::Program(copier) = &store.backup.means else {
                return None;
            };
            Some(lines(program_file(store.name, copier), &copier.text))
        });
        let files = program.chain([site]);
        files.chain(archive).chain(copiers).collect()
    }

    /// The file that says what is copied, and how often.
    fn site_file(&self) -> Node {
        let backups = self.backups;
        let (name, cluster) = (&backups.meta.name.value, self.lowering.site.cluster);
        let member = self.lowering.members(name).first();
        let port = |port: &str| {
            let port = member.and_then(|member| member.port(port));
            port.map_or(Node::Null, Node::from)
        };
        let bucket = backups.bucket(&self.lowering.site);
        // Not a part of `s3`, whose change moves the backups.
        let uri_style = bucket.map_or(Node::Null, |bucket| Node::str(bucket.uri_style()));
        let bucket = bucket.map(|bucket| {
            map([
                ("endpoint", bucket.store()),
                ("bucket", bucket.name()),
                ("region", bucket.region.as_str()),
            ])
        });
        let stores = self.stores.iter();
        let stores = stores.map(|store| (store.name.to_string(), self.store_config(store)));
        let offsite = Offsite::of(backups, &self.lowering.site);
        let previous = backups.import_bucket(&self.lowering.site);
        map([
            ("cluster", Node::str(cluster.as_str())),
            ("target", Node::str(self.lowering.target())),
            ("keep_seconds", seconds(backups.keep_or_default().value)),
            ("bind", Node::str(Symbol::OwnBind.token())),
            ("archive_port", port(ARCHIVE)),
            ("metrics_port", port(METRICS)),
            ("s3", bucket.unwrap_or(Node::Null)),
            ("s3_uri_style", uri_style),
            ("stores", map(stores)),
        ])
        .with_some(
            "offsite",
            offsite.map(|offsite_config| offsite_config.settings()),
        )
        .with_some("formerly_s3", previous.map(Bucket::settings))
    }

    fn store_config(&self, store: &Store<'_>) -> Node {
        match &store.backup.means {
            Means::Archive(archives) => {
                let archives = archives.iter();
                let archives = archives.map(|archived| archived.group.to_string());
                let full = seconds(self.backups.full_or_default().value);
                map([("archives", seq(archives)), ("full_seconds", full)])
            }
            Means::Program(copier) => map([("program", program_file(store.name, copier))]),
        }
    }

    /// The configuration of the program for archives; `None` if no store has one.
    fn archive_config(&self) -> Option<String> {
        let archives = self
            .stores
            .iter()
            .flat_map(|store| match &store.backup.means {
                Means::Archive(groups) => groups.as_slice(),
                Means::Program(_) => &[],
            });
        let stanzas: Vec<Stanza> = archives.map(|archived| self.stanza(archived)).collect();
        if stanzas.is_empty() {
            return None;
        }
        let backups = self.backups;
        let bucket = backups.bucket(&self.lowering.site).map(|bucket| S3 {
            path: format!("/{}/pgbackrest", self.lowering.site.cluster),
            endpoint: bucket.store().trim_start_matches("https://").to_owned(),
            bucket: bucket.name().to_owned(),
            region: bucket.region.to_string(),
            uri_style: bucket.uri_style(),
        });
        let archive_peer = self.lowering.peers(&backups.meta.name.value, ARCHIVE);
        let configuration = Configuration {
            bind: Symbol::OwnBind.token(),
            port: archive_peer
                .first()
                .map_or(0, |archive_peer| archive_peer.port),
            keep_days: whole_days(backups.keep_or_default().value),
            processes: self.parallelism(),
            s3: bucket,
            stanzas,
        };
        let template = include_str!("files/repository.conf.hbs");
        Some(template::render(
            "repository.conf",
            template,
            &configuration,
        ))
    }

    /// How many files a backup copies at a time: as many as the servers restore, if the repository has the cores.
    fn parallelism(&self) -> u32 {
        let site = &self.lowering.site;
        let sizes = self
            .stores
            .iter()
            .filter_map(|store| sizes_of(site, store.name));
        let wanted = sizes.map(|sizes| sizes.processes).max().unwrap_or_default();
        let host = self.backups.host().and_then(|host| site.host(host));
        wanted.min(host.map_or(0, |host| host.cores)).max(2)
    }

    fn stanza(&self, archived: &WalArchiveGroup) -> Stanza {
        let WalArchiveGroup {
            group,
            files,
            sql,
            data_dir,
        } = archived;
        let files = self.lowering.peers(group, files).into_iter();
        let both = files.zip(self.lowering.peers(group, sql));
        let members = (1..).zip(both).map(|(number, (files, sql))| Server {
            number,
            host: files.address,
            port: files.port,
            folder: data_dir.to_string(),
            sql: sql.port,
        });
        Stanza {
            name: group.to_string(),
            members: members.collect(),
        }
    }

    /// Where copies are found. With another place, those that exist are not.
    pub(super) fn key_costs(&self) -> Vec<KeyCost> {
        let moved = match self.backups.offsite {
            None => Words::new(
                "existing backups stay in the old place, and are no longer used for restores",
                "已有的备份仍留在原处，不再用于恢复",
            ),
            Some(_) => Words::new(
                "existing backups are no longer used for restores; `.formerly_s3(…)` imports those of a bucket",
                "已有的备份不再用于恢复；`.formerly_s3(…)` 可以导入存储桶中的备份",
            ),
        };
        // COMPAT(0.2.0): development had the bucket too. Taking it away there endangers nothing.
        let is_withheld = self.backups.s3.is_some() && !self.lowering.site.is_production();
        let is_imported = self.backups.formerly_s3.is_some();
        let keys = ["cluster"]
            .into_iter()
            .chain((!is_withheld && !is_imported).then_some("s3"));
        let keys = keys.map(|key| KeyCost {
            file: SITE_FILE,
            key: key.to_owned(),
            cost: Cost::DataDanger(moved.clone()),
        });
        keys.collect()
    }
}

/// The name of the file that copies a store.
fn program_file(store: &Name, copier: &Copier) -> String {
    format!("{store}-{}", copier.file)
}

fn seconds(time: Duration) -> Node {
    Node::Int(i64::try_from(time.as_secs()).unwrap_or(i64::MAX))
}
