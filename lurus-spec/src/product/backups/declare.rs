//! What backups are made of: the repository, two tasks for each store, and everything that they connect to.
//!
//! In: the settings, and what each store says of its data. Out: groups, needs and secrets.

use std::collections::BTreeSet;

use crate::component::{
    Copier, Declaration, EndpointRef, Group, GroupMember, Means, Need, OutboundConnection,
    ScaleOut, SecretDeclaration, Site, Survival, Value, WalArchiveGroup, place_on,
};
use crate::literal::{Name, Port, Size};
use crate::localization::Words;
use crate::plan::PortName;
use crate::product::backups::{
    Backups, Bucket, IMAGE, MEMORY, METRICS, Offsite, Store, base_image, monitoring, volumes,
};
use crate::product::common::probe;
use crate::product::postgres::archive::{self, ARCHIVE};
use crate::report::Origin;

pub(super) fn declare(backups: &Backups, site: &Site<'_>) -> Declaration {
    let meta = &backups.meta;
    let name = &meta.name.value;
    let ports = [
        (ARCHIVE, backups.archive_port_or_default()),
        (METRICS, backups.metrics_port_or_default()),
    ]
    .map(|(name, port)| (name.into(), port.value, port.origin));
    let repository = Group {
        readiness: Some(probe(METRICS, "/metrics")),
        scale_out: ScaleOut::Never,
        ..Group::new(
            name.clone(),
            backups.single_member_group(site, name, MEMORY, &ports),
        )
    };
    let survival = Survival::any(
        Words::new("the backup host", "保存备份的主机"),
        repository.member_names(),
    );
    let stores = backups.stores(site);
    let tasks = stores.iter().flat_map(|store| backups.tasks(site, store));
    let groups: Vec<Group> = [repository].into_iter().chain(tasks).collect();
    let needs: Vec<Need> = stores
        .iter()
        .flat_map(|store| {
            let connections = connections(backups, store).into_iter();
            connections.map(|(group, endpoint)| Need {
                group,
                endpoint,
                origin: store.origin.clone(),
            })
        })
        .collect();
    let external_secrets = backups.bucket_of_s3_key(site).into_iter().flat_map(|_| {
        [
            (
                meta.secret("s3-key"),
                Words::new(
                    "the object store's console: create a key that may list, read, write and delete in this bucket",
                    "在对象存储的控制台中创建密钥，允许在该存储桶中列出、读取、写入和删除",
                ),
            ),
            (
                meta.secret("s3-key-secret"),
                Words::new(
                    "the object store's console shows it once, when the key is created",
                    "对象存储的控制台只在创建密钥时显示一次",
                ),
            ),
        ]
    });
    let mut declaration = Declaration {
        image: Some(IMAGE),
        endpoints: vec![archive::endpoint(ARCHIVE.into(), name)],
        // While a store is away, the backups of all others go on.
        optional: needs.iter().map(|need| need.endpoint.clone()).collect(),
        needs,
        calls: backups.bucket_egress(site, &groups),
        secrets: backups.secrets(site),
        given: external_secrets.collect(),
        // With another pass, the copies that exist cannot be read.
        data_secrets: BTreeSet::from([meta.secret("pass")]),
        survival: vec![survival],
        groups,
        ..Declaration::default()
    };
    let names: Vec<Name> = stores.iter().map(|store| store.name.clone()).collect();
    monitoring::declare(backups, site, &mut declaration, &names);
    volumes::declare(backups, site, &stores, &mut declaration);
    if let Some(offsite) = Offsite::of(backups, site) {
        offsite.declare(site, &mut declaration);
    }
    declaration
}

/// What the groups of a store connect to: a group, and an endpoint.
fn connections(
    backups: &Backups,
    Store { name, backup, .. }: &Store<'_>,
) -> Vec<(Name, EndpointRef)> {
    let backup_task = backups.backup_task(name);
    match &backup.means {
        // The repository begins a backup itself when there is none, or when a part of the log is missing.
        Means::Archive(groups) => {
            let from = [&backups.meta.name.value, &backup_task];
            let files = |WalArchiveGroup { group, files, .. }: &WalArchiveGroup| EndpointRef {
                component: (*name).clone(),
                endpoint: archive::endpoint_of(name, group, files),
            };
            let files: Vec<EndpointRef> = groups.iter().map(files).collect();
            let each = from.into_iter().flat_map(|from| {
                let files = files.iter();
                files.map(move |endpoint| (from.clone(), endpoint.clone()))
            });
            each.collect()
        }
        Means::Program(Copier { env, .. }) => {
            let endpoints = env.iter().flat_map(|(_, value)| Value::endpoints(value));
            let endpoints: BTreeSet<&EndpointRef> = endpoints.collect();
            let restore_test = backups.restore_test_task(name);
            let each = [backup_task, restore_test].into_iter().flat_map(|from| {
                let endpoints = endpoints.iter();
                endpoints.map(move |endpoint| (from.clone(), (*endpoint).clone()))
            });
            each.collect()
        }
    }
}

impl Backups {
    /// One member of a group, on the host that keeps the copies.
    pub(super) fn single_member_group(
        &self,
        site: &Site<'_>,
        group: &Name,
        memory: Size,
        ports: &[(PortName, Port, Origin)],
    ) -> Vec<GroupMember> {
        place_on(&self.meta, site, group, self.host(), memory, ports)
    }

    /// The two tasks of a store, on the host of the repository.
    fn tasks(&self, site: &Site<'_>, store: &Store<'_>) -> [Group; 2] {
        let base = base_image(site, store.name);
        let needs_own_image = base.built_image != IMAGE && self.meta.image.is_none();
        [
            (self.backup_task(store.name), MEMORY),
            (
                self.restore_test_task(store.name),
                self.restore_test_memory(store),
            ),
        ]
        .map(|(name, memory)| {
            let mut members = self.single_member_group(site, &name, memory, &[]);
            for member in &mut members {
                member.name = name.clone();
            }
            Group {
                task: true,
                scheduled: true,
                scale_out: ScaleOut::Never,
                image: needs_own_image.then_some(base.built_image),
                ..Group::new(name, members)
            }
        })
    }

    fn secrets(&self, site: &Site<'_>) -> Vec<SecretDeclaration> {
        let secret = |suffix, english: &'static str, chinese: &'static str| {
            SecretDeclaration::new(&self.meta, suffix, Words::new(english, chinese))
        };
        let mut secrets = vec![
            secret(
                "link",
                "authenticates connections between the backup repository and PostgreSQL",
                "备份仓库与 PostgreSQL 之间的连接",
            ),
            secret(
                "pass",
                "the backup passphrase; also store it outside the cluster",
                "备份的加密口令；请在集群之外另存一份",
            ),
        ];
        if self.bucket_of_s3_key(site).is_some() {
            secrets.push(secret(
                "s3-key",
                "the access key ID for the backup bucket",
                "备份所在存储桶的访问密钥 ID",
            ));
            secrets.push(secret(
                "s3-key-secret",
                "the secret access key for the backup bucket",
                "备份所在存储桶的访问密钥",
            ));
        }
        secrets
    }

    /// Connections to the bucket, from everything that keeps or reads copies.
    fn bucket_egress(&self, site: &Site<'_>, groups: &[Group]) -> Vec<OutboundConnection> {
        let place = self.bucket_of_s3_key(site).and_then(Bucket::endpoint);
        let Some((to, port)) = place else {
            return Vec::new();
        };
        let call = |group: &Group| OutboundConnection {
            group: group.name.clone(),
            to: to.clone(),
            port,
        };
        groups.iter().map(call).collect()
    }
}
