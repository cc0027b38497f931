//! The members that take part in backups and restores: the repository, the stores, and what runs around each store.

use std::collections::BTreeSet;

use crate::component::{Client, Endpoint, EndpointRef, Lowering, Means, Promise, WalArchiveGroup};
use crate::literal::{AbsPath, EnvName, HostName, Name, Size};
use crate::localization::Words;
use crate::markdown::Markdown;
use crate::plan::{Member, RoleHolder};
use crate::product::backups::{Backups, Store, volumes};
use crate::product::postgres::{PRIMARY, REST};

pub(super) struct Layout<'a> {
    pub(super) folder: &'a Name,
    pub(super) target: &'static str,
    pub(super) repository: &'a Name,
    pub(super) host: &'a HostName,
    /// The member that keeps the off-site copy.
    pub(super) offsite: Option<&'a Name>,
    pub(super) is_in_bucket: bool,
    pub(super) has_storage_class: bool,
    pub(super) stores: Vec<StoreLayout<'a>>,
    pub(super) schedule: String,
    pub(super) data: Size,
    pub(super) restore_time: String,
    pub(super) secrets_file: String,
    pub(super) passphrase: EnvName,
    pub(super) passphrase_stored: String,
    /// The keys that decrypt stored data, as a list for the runbook.
    pub(super) data_keys: Option<String>,
}

pub(super) struct StoreLayout<'a> {
    pub(super) name: &'a Name,
    /// The task that backs it up.
    pub(super) backup: Name,
    pub(super) restore_test: Name,
    pub(super) members: Vec<&'a Name>,
    pub(super) groups: Vec<Group<'a>>,
    pub(super) setup_tasks: Vec<&'a Name>,
    pub(super) volume_server: Option<&'a Name>,
    pub(super) users: Vec<Client<'a>>,
    /// The users that may hold its data in memory, also behind a proxy.
    pub(super) clients: Vec<Client<'a>>,
    pub(super) dependencies: Vec<&'a Name>,
    pub(super) proxies: Vec<&'a Name>,
    /// What can be restored singly, such as `keys`.
    pub(super) restorable_parts: Option<Words>,
    pub(super) is_on_one_host: bool,
}

/// A PostgreSQL primary and its replicas.
pub(super) struct Group<'a> {
    pub(super) name: Name,
    /// 0 for the coordinator.
    pub(super) number: usize,
    /// The member that is restored. The others clone it.
    pub(super) restored_member: &'a Name,
    pub(super) members: Vec<&'a Name>,
    pub(super) folder: AbsPath,
    /// Whether Patroni chooses its primary.
    pub(super) has_election: bool,
    /// Patroni's scope, unless the platform stores the election.
    pub(super) scope: Option<String>,
}

impl<'a> Layout<'a> {
    /// `None` if nothing is backed up on this target.
    pub(super) fn of(backups: &'a Backups, lowering: &'a Lowering<'a>) -> Option<Self> {
        let stores = backups.stores(&lowering.site);
        let repository = lowering.members(&backups.meta.name.value).first();
        let repository = repository.filter(|_| !stores.is_empty())?;
        let related = RelatedComponents { backups, lowering };
        let place = backups.passphrase_stored.as_ref();
        let place = place.map(|set| Markdown::text(&set.value).to_string());
        // The backup task of a store named `offsite` has the same group, but no numbered member.
        let offsite = backups.meta.derive("offsite");
        let offsite = names(lowering.members(&offsite))
            .into_iter()
            .find(|member| **member != offsite);
        let data = backups.data_or_default().value;
        let keys = lowering.data_secrets.keys.iter();
        let keys = Vec::from_iter(keys.map(|name| format!("`{name}`")));
        Some(Self {
            folder: lowering.site.folder,
            target: lowering.target(),
            repository: &repository.name,
            host: &repository.host,
            offsite,
            is_in_bucket: backups.bucket(&lowering.site).is_some(),
            has_storage_class: lowering.site.has_storage_class(),
            stores: stores.iter().map(|store| related.layout(store)).collect(),
            schedule: backups.schedule_or_default().value.to_string(),
            data,
            restore_time: Promise::time_for(data).to_string(),
            secrets_file: lowering.secrets_file(),
            passphrase: backups.meta.secret("pass").env_name(),
            passphrase_stored: place.unwrap_or_else(|| "?".to_owned()),
            data_keys: (!keys.is_empty()).then(|| keys.join(", ")),
        })
    }
}

impl StoreLayout<'_> {
    /// Whether several groups are one database.
    pub(super) fn is_sharded(&self) -> bool {
        self.groups.len() > 1
    }

    /// The member of each group that is restored.
    pub(super) fn restored_members(&self) -> impl Iterator<Item = &Name> {
        self.groups.iter().map(|group| group.restored_member)
    }

    pub(super) fn replicas(&self) -> impl Iterator<Item = &Name> {
        self.groups.iter().flat_map(|group| {
            let members = group.members.iter().copied();
            members.filter(|member| *member != group.restored_member)
        })
    }
}

/// The components around a store.
struct RelatedComponents<'a> {
    backups: &'a Backups,
    lowering: &'a Lowering<'a>,
}

fn names<'m>(members: impl IntoIterator<Item = &'m Member>) -> Vec<&'m Name> {
    let members = members.into_iter();
    members.map(|member| &member.name).collect()
}

impl<'a> RelatedComponents<'a> {
    fn layout(&self, store: &Store<'a>) -> StoreLayout<'a> {
        let name = store.name;
        let mut all = self.lowering.site.description.components.iter();
        let component = all.find(|component| component.meta().name.value == *name);
        StoreLayout {
            name,
            backup: self.backups.backup_task(name),
            restore_test: self.backups.restore_test_task(name),
            members: names(self.lowering.members(name)),
            groups: self.groups(store),
            setup_tasks: self.setup_tasks(store),
            volume_server: self.volume_server(store),
            users: self.users(store),
            clients: self.lowering.clients(name),
            dependencies: self.dependencies(store),
            proxies: self.proxies(store),
            restorable_parts: component.and_then(|component| component.partial_restore_unit()),
            is_on_one_host: self.is_on_one_host(store),
        }
    }

    /// The groups of servers of PostgreSQL, each with an archive of its own; empty if a program copies the store.
    fn groups(&self, store: &Store<'_>) -> Vec<Group<'a>> {
        let Means::Archive(archives) = &store.backup.means else {
            return Vec::new();
        };
        let primary = EndpointRef {
            component: store.name.clone(),
            endpoint: PRIMARY.into(),
        };
        let primary = self.lowering.endpoint(&primary);
        let role_holder = primary.and_then(|primary| primary.role_holder.as_ref());
        let is_platform = matches!(role_holder, Some(RoleHolder::Lock(_)));
        let primary = primary.and_then(Endpoint::fixed_role_holder);
        let group = |(number, archive): (usize, &WalArchiveGroup)| {
            let members = self.lowering.members(&archive.group);
            let described_primary = members.iter().find(|member| Some(&member.name) == primary);
            let first = described_primary.or(members.first())?;
            let has_election = first.port(REST).is_some();
            let scope = format!("{}-{}", self.lowering.site.cluster, store.name);
            Some(Group {
                name: archive.group.clone(),
                number,
                restored_member: &first.name,
                members: names(members),
                folder: archive.data_dir.clone(),
                has_election,
                scope: (has_election && !is_platform).then_some(scope),
            })
        };
        archives.iter().enumerate().filter_map(group).collect()
    }

    /// Whether some data of a store is on a single host.
    fn is_on_one_host(&self, store: &Store<'_>) -> bool {
        let is_on_one = |group: &Name| {
            let members = self.lowering.members(group).iter();
            let hosts: BTreeSet<&HostName> = members.map(|member| &member.host).collect();
            hosts.len() == 1
        };
        match &store.backup.means {
            Means::Archive(archives) => archives.iter().any(|archive| is_on_one(&archive.group)),
            Means::Program(_) => is_on_one(store.name),
        }
    }

    /// The member that serves the volumes of a service; `None` for any other store.
    fn volume_server(&self, store: &Store<'_>) -> Option<&'a Name> {
        store.files.as_ref()?;
        let group = volumes::server_group(self.backups, store.name);
        Some(&self.lowering.members(&group).first()?.name)
    }

    /// The tasks that set a store up.
    fn setup_tasks(&self, store: &Store<'_>) -> Vec<&'a Name> {
        let declared = self.lowering.declaration(store.name).into_iter();
        let groups = declared.flat_map(|declared| &declared.groups);
        let tasks = groups.filter(|group| group.task && !group.scheduled);
        names(tasks.flat_map(|group| self.lowering.members(&group.name)))
    }

    /// Whatever uses a store: servers, and tasks with a schedule. Any other task has ended.
    fn users(&self, store: &Store<'_>) -> Vec<Client<'a>> {
        let (name, backups_name) = (store.name, &self.backups.meta.name.value);
        let others = self.lowering.declarations();
        let writers = store.files.as_ref().map(|files| files.writers.as_slice());
        let others = others.filter(|(other, _)| *other != backups_name);
        let others = others.filter(|(other, _)| *other != name || writers.is_some());
        let groups = others.flat_map(|(_, declared)| {
            let groups = declared.groups.iter();
            groups.filter(move |group| {
                if let Some(writers) = writers {
                    return writers.contains(&group.name);
                }
                let mut needs = declared.needs.iter();
                needs.any(|need| need.group == group.name && need.endpoint.component == *name)
            })
        });
        let groups = groups.filter(|group| group.scheduled || !group.task);
        let users = groups.flat_map(|group| {
            let members = self.lowering.members(&group.name).iter();
            members.map(|member| Client {
                name: &member.name,
                is_scheduled: group.scheduled,
            })
        });
        let mut users = Vec::from_iter(users);
        // A service that only calls another one has nothing of its volumes.
        if writers.is_none() {
            let mut behind_proxies = self.lowering.clients(name);
            let direct = BTreeSet::from_iter(users.iter().map(|client| client.name));
            behind_proxies.retain(|client| !direct.contains(client.name));
            users.extend(behind_proxies);
        }
        users
    }

    /// The members through which clients reach a store.
    fn proxies(&self, store: &Store<'_>) -> Vec<&'a Name> {
        let mut groups: Vec<&Name> = Vec::new();
        for (_, declared) in self.lowering.declarations() {
            let fronts = declared.fronts.iter();
            let fronts = fronts.map(|front| (&front.endpoint, &front.group));
            let endpoints = declared.endpoints.iter();
            let pools = endpoints.filter_map(|endpoint| {
                Some((endpoint.backend.as_ref()?, Endpoint::group(endpoint)?.0))
            });
            for (backend, group) in fronts.chain(pools) {
                if backend.component == *store.name && !groups.contains(&group) {
                    groups.push(group);
                }
            }
        }
        let groups = groups.into_iter();
        names(groups.flat_map(|group| self.lowering.members(group)))
    }

    /// The members that have to run before the servers of a store can elect their primary.
    fn dependencies(&self, store: &Store<'_>) -> Vec<&'a Name> {
        let Some(declared) = self.lowering.declaration(store.name) else {
            return Vec::new();
        };
        let needs = declared.needs.iter();
        let needs = needs.filter(|need| !declared.optional.contains(&need.endpoint));
        let needs = needs.map(|need| &need.endpoint.component);
        let needs: BTreeSet<&Name> = needs.filter(|other| *other != store.name).collect();
        let needs = needs.into_iter();
        names(needs.flat_map(|other| self.lowering.members(other)))
    }
}
