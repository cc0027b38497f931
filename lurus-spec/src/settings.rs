//! The settings of a description, one per line, so that a change of files can be traced to its cause.
//!
//! In: a cluster description. Out: a text that is written and reviewed together with the generated files, and the
//! changes between two such texts. It knows no product and no target. Options that are not set have no line, except a store's encryption. Source locations in
//! `spec/` are never written to the text.
//!
//! Hosts keep the records of earlier releases, so the line of a setting keeps its text. What that leaves out is in its leaves.

mod changed_defaults;
mod downgrade;
pub mod full_diff;
pub mod hypothetical;
pub mod images;
mod leaves;
mod leftover;
pub(crate) mod locations;
mod moved;
mod order;
pub mod pinned_members;
mod renamed;
pub mod resized;
mod unused;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::component::{ChangedDefault, Cluster, Leftover};
use crate::file_tree::{File, FileTree, TreePath, header};
use crate::localization::Language;
use crate::migrations::settings::{UNVERSIONED_RELEASE, current_name, stored_name};
use crate::model::leaves::{Leaf, Leaves, Nested as _};
use crate::model::requirements::packages;
use crate::model::{
    ChangeCosts, Encryption, Host, Inventory, Mirrors, Network, Omitted, OptionCost, OptionDoc,
    Prefix, Setting, Upgrade,
};
use crate::report::Origin;
use crate::targets::TARGETS;
use crate::yaml::Node;

/// The file's name in the folder of its cluster.
pub const NAME: &str = "settings.txt";

/// The option that records the cluster's name on its hosts.
const FORMER_NAME_OPTION: &str = "formerly";

/// The option that records how far a store is encrypted.
pub const ENCRYPTION_OPTION: &str = ChangedDefault::ENCRYPTION_OPTION;

/// The options of the cluster and the inventory that are lists, and those that all components have.
const LIST_OPTIONS: &[&str] = &[
    "accept",
    "book",
    "connection_files",
    "keep",
    "omit",
    "open_ports",
    "open_to",
    "operators",
    "recovers",
    "registry_login",
    "require",
    "routed",
    "rules",
    "secret",
    "shared_secret",
    "survives",
    "target",
    "trusts",
    "trusts_public",
    "without_target",
    "without_tls",
];

/// The leaves with the order of the inventory's tables.
const ORDER_LEAVES: [&str; 2] = ["hosts.order", "networks.order"];

// The starts of the lines that are no settings. A reader that does not know one skips it.
const COMPILER_PREFIX: &str = "compiler ";
const INVENTORY_PREFIX: &str = "inventory ";
const LEAF_PREFIX: &str = "  ";

/// All settings of a cluster, by subject.
#[derive(Clone, Debug, Default)]
pub struct Record {
    /// The name of the cluster; `None` for settings without their first line.
    name: Option<String>,
    /// The version of Lurus; `None` for an empty record.
    version: Option<String>,
    /// Whether its file has only the settings' own lines, and no leaves.
    is_incomplete: bool,
    /// The values of the inventory that belong to no host, network or image.
    inventory: Vec<Leaf>,
    values: BTreeMap<(Subject, String), Vec<RecordedValue>>,
    /// The supported image upgrades; empty for a record that was read from a file.
    upgrades: Vec<&'static Upgrade>,
    /// The values that apply where options are not set on which data depends; empty for a record that was read from a file.
    defaults: BTreeMap<(Subject, String), &'static str>,
    /// The defaults that releases have changed; empty for a record that was read from a file.
    changed_defaults: Vec<changed_defaults::Entry>,
    /// What changes cost where that depends on the values, by component; empty for a record that was read from a file.
    costs: BTreeMap<Subject, ChangeCosts>,
    /// What stays when an option no longer names it; empty for a record that was read from a file.
    leftovers: BTreeMap<(Subject, String), Leftover>,
    /// The components whose data depends on their image; empty for a record that was read from a file.
    stores: BTreeMap<Subject, images::Store>,
    /// The images that were left out, which an older file may still list.
    unused_images: BTreeSet<Subject>,
}

/// The subject of a setting.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    /// The cluster as a whole.
    Cluster,
    /// The component of this name.
    Component(String),
    /// The host of this name.
    Host(String),
    /// The image that is pinned under this name.
    Image(String),
    /// The network of this name.
    Network(String),
}

/// A value with further details; a record that was read from a file has none.
#[derive(Clone, Debug, Default)]
struct RecordedValue {
    value: String,
    /// Empty if the value says it all. These are in the file too.
    leaves: Vec<Leaf>,
    /// Whether the option is a list.
    is_item: bool,
    origin: Option<Origin>,
    cost: Option<OptionCost>,
    /// The cost if the option had no value before.
    cost_when_new: Option<OptionCost>,
}

/// A difference between two descriptions.
#[derive(Clone, Debug)]
pub struct Change {
    /// The subject that changed.
    pub subject: Subject,
    /// The option; empty if the subject itself was added or removed, or is a single value, as an image is.
    pub option: String,
    /// The old value; `None` if it was not set. Where data depends on it, the default instead.
    pub before: Option<String>,
    /// The new value; `None` if it is not set. Where data depends on it, the default instead.
    pub after: Option<String>,
    /// Where the new value is set.
    pub origin: Option<Origin>,
    /// The cost of changing the option, from the manual. If a component changes its kind, or an image skips a required
    /// version or has no way back, or data is not found under another name, this is a danger to data. `None` if there is no such cost, if the
    /// option is no longer set, or if it adds something that has no data yet.
    pub cost: Option<OptionCost>,
    /// A surprising effect of the change, and what to do about it: an image upgrade skips a
    /// required version, or something stays that is no longer described.
    pub instead: Option<String>,
    /// Set if neither description has the option, and a release of Lurus has changed its default.
    pub changed_default: Option<ChangedDefault>,
}

impl Record {
    /// The record of a description.
    pub fn of(cluster: &Cluster) -> Self {
        let Cluster {
            name,
            former_name,
            prefix,
            languages,
            inventory,
            network,
            trusted_networks,
            trusts_public,
            // Each store has a line of its own.
            encryption: _,
            encryption_of: _,
            without_tls,
            survives,
            recovers,
            secrets,
            given,
            logins,
            keys,
            operators,
            targets,
            without_targets,
            without_connection_files,
            connection_files,
            omitted,
            retained_components,
            monitors,
            accepted,
            // It follows from `disposable`.
            development: _,
            without_failover,
            disposable,
            may_be_lost,
            journal,
            storage_class,
            rules,
            requirements,
            // Commands set this, and no description.
            is_variant: _,
            pinned_members,
            components,
            // A description with refused values is not compiled.
            refused: _,
        } = cluster;
        let mut record = Self {
            name: Some(name.value.to_string()),
            version: Some(env!("CARGO_PKG_VERSION").to_owned()),
            upgrades: upgrades(cluster).collect(),
            changed_defaults: changed_defaults::cluster_defaults(cluster),
            ..Self::default()
        };
        record.record_all(FORMER_NAME_OPTION, former_name);
        // Setting the default explicitly does not change the running cluster.
        let prefix = prefix.iter().filter(|set| set.value != Prefix::Lurus);
        record.record_all("prefix", prefix);
        record.record_all("book", languages);
        record.record_all("network", network);
        record.record_all("trusts", trusted_networks);
        for (component, members) in pinned_members {
            for (member, host) in members {
                let subject = Subject::Component(component.to_string());
                record.record(
                    subject,
                    &pinned_members::pin_option(member),
                    host.name().to_owned(),
                    None,
                );
            }
        }
        record.record_all("trusts_public", trusts_public);
        record.record_all("journal", journal);
        record.record_all("may_be_lost", may_be_lost);
        record.record_all("storage_class", storage_class);
        record.record_all("without_tls", without_tls);
        record.record_all("operators", operators);
        record.record_all("target", targets);
        record.record_all("without_target", without_targets);
        record.record_all("connection_files", connection_files);
        let mut record_nested =
            |option: &str, value: String, origin: &Origin, add: &dyn Fn(&mut Leaves)| {
                let declared = record.record(Subject::Cluster, option, value, Some(origin.clone()));
                declared.set_leaves(option, add);
            };
        for Setting { value, origin } in logins {
            record_nested("registry_login", value.to_string(), origin, &|leaves| {
                value.leaves(leaves)
            });
        }
        for Setting { value, origin } in recovers {
            record_nested("recovers", value.to_string(), origin, &|leaves| {
                value.leaves(leaves)
            });
        }
        for Setting { value, origin } in survives {
            let except = value.except.iter();
            let except: String = except.map(|name| format!(" without {name}")).collect();
            let time = value.within.as_ref();
            let within = time.map_or_default(|time| format!(" within {}", time.value));
            record_nested(
                "survives",
                format!("{value}{within}{except}"),
                origin,
                &|leaves| value.leaves(leaves),
            );
        }
        for Setting { value, origin } in secrets {
            if let Some(from) = given.get(value) {
                record_nested("secret", value.to_string(), origin, &|leaves| {
                    leaves.name(value);
                    if *from == Cluster::unnamed_issuer() {
                        return;
                    }
                    leaves.value("from", from);
                    if from.is_translated() {
                        leaves.value("from_in_chinese", &from.of(Language::Chinese));
                    }
                });
            }
        }
        let mut record_value = |option: &str, value: String, origin: &Origin| {
            record.record(Subject::Cluster, option, value, Some(origin.clone()));
        };
        for Setting { value, origin } in secrets {
            if !given.contains_key(value) {
                record_value("shared_secret", value.to_string(), origin);
            }
            if let Some(key) = keys.get(value) {
                record_value("key", format!("{value}: {key}"), origin);
            }
        }
        for rule in rules {
            record_value("rules", rule.code.to_owned(), &name.origin);
        }
        for requirement in requirements {
            record_value("require", requirement.name.clone(), &requirement.origin);
        }
        for (target, collectors) in monitors {
            let value = format!("{} from {collectors}", target.value);
            record_value("monitors", value, &target.origin);
        }
        for accepted in accepted {
            record_value("accept", accepted.to_string(), &accepted.origin);
        }
        if let Some(origin) = without_connection_files {
            record_value("without_connection_files", true.to_string(), origin);
        }
        if let Some(origin) = without_failover {
            record_value("without_failover", true.to_string(), origin);
        }
        if let Some(origin) = disposable {
            record_value("disposable", true.to_string(), origin);
        }
        for (what, target) in omitted {
            let on = &target.value;
            let (subject, value) = match what {
                Omitted::Component(name) => (Subject::Component(name.to_string()), on.to_string()),
                Omitted::TargetFeature(ability) => (Subject::Cluster, format!("{ability} on {on}")),
            };
            record.record(subject, "omit", value, Some(target.origin.clone()));
        }
        for (component, target) in retained_components {
            let subject = Subject::Component(component.to_string());
            let origin = Some(target.origin.clone());
            record.record(subject, "keep", target.value.to_string(), origin);
        }
        record.record_inventory(inventory);
        for component in components {
            let name = &component.meta().name;
            let subject = Subject::Component(name.value.to_string());
            let kind = component.kind().to_owned();
            record.record(subject.clone(), "", kind, Some(name.origin.clone()));
            for accepted in &component.meta().accepted {
                let origin = Some(accepted.origin.clone());
                record.record(subject.clone(), "accept", accepted.to_string(), origin);
            }
            if let Some(state) = cluster.encryption_at(&name.value) {
                let declared = cluster.explicit_encryption(&name.value);
                record.record_encryption(
                    subject.clone(),
                    state,
                    declared.map(|declared| declared.origin.clone()),
                );
            }
            if let Some(store) = images::Store::of(&**component) {
                record.stores.insert(subject.clone(), store);
            }
            let manual = component.manual();
            let defaults = manual.all_options().filter_map(|option| {
                let default = option.default.filter(|default| *default != "none");
                let default = default.filter(|_| option.cost == OptionCost::DataDanger)?;
                Some(((subject.clone(), option.name.to_owned()), default))
            });
            record.defaults.extend(defaults);
            for default in component.changed_defaults(cluster) {
                let mut options = manual.all_options();
                let option = options.find(|option| option.name == default.option);
                record.changed_defaults.push(changed_defaults::Entry {
                    subject: subject.clone(),
                    default,
                    origin: name.origin.clone(),
                    cost: option.map(|option| option.cost),
                });
            }
            let costs = component.change_costs(inventory);
            record.costs.insert(subject.clone(), costs);
            let leftovers = component.leftovers().iter();
            let leftovers =
                leftovers.map(|left| ((subject.clone(), left.option.to_owned()), *left));
            record.leftovers.extend(leftovers);
            let mut shapes = component.setting_shapes().into_iter();
            for set in component.settings() {
                let shape = shapes.next();
                let mut options = manual.all_options();
                let option = options.find(|option| option.name == set.option);
                let mut declared = RecordedValue {
                    value: set.value,
                    leaves: Vec::new(),
                    is_item: shape
                        .map_or(LIST_OPTIONS.contains(&set.option), |shape| shape.is_item),
                    origin: Some(set.origin),
                    cost: Some(set.cost),
                    cost_when_new: option.map_or(Some(set.cost), OptionDoc::cost_when_new),
                };
                if let Some(nested) = shape.and_then(|shape| shape.nested) {
                    declared.set_leaves(set.option, &|leaves| nested.leaves(leaves));
                }
                let key = (subject.clone(), set.option.to_owned());
                record.values.entry(key).or_default().push(declared);
            }
        }
        record
    }

    /// Records every value of an option of the cluster.
    fn record_all<'s, T: fmt::Display + 's>(
        &mut self,
        option: &str,
        values: impl IntoIterator<Item = &'s Setting<T>>,
    ) {
        for Setting { value, origin } in values {
            let value = value.to_string();
            self.record(Subject::Cluster, option, value, Some(origin.clone()));
        }
    }

    /// The default has a line too, because earlier records mean plaintext by its absence.
    fn record_encryption(&mut self, store: Subject, state: Encryption, origin: Option<Origin>) {
        let declared = RecordedValue {
            value: state.to_string(),
            origin,
            cost: Some(OptionCost::Procedure),
            cost_when_new: Some(OptionCost::Procedure),
            ..RecordedValue::default()
        };
        self.values
            .insert((store, ENCRYPTION_OPTION.to_owned()), vec![declared]);
    }

    fn record_inventory(&mut self, inventory: &Inventory) {
        self.inventory = Leaves::collect("", &|leaves| {
            let hosts = inventory.hosts().iter().map(|host| host.name.as_str());
            let networks = inventory
                .networks()
                .iter()
                .map(|network| network.name.as_str());
            for (path, names) in ORDER_LEAVES
                .into_iter()
                .zip([Vec::from_iter(hosts), Vec::from_iter(networks)])
            {
                if names.len() > 1 {
                    leaves.value(path, &names.join(", "));
                }
            }
            for package in packages(inventory.patroni_requirements.unwrap_or_default()) {
                let version = package.version().unwrap_or_default();
                leaves.entry("python", &package.name(), &version, &package.origin());
            }
            let Mirrors { every, of } = inventory.mirrors();
            leaves.setting("mirror", every);
            for (registry, mirror) in of {
                leaves.entry("mirror", registry, &mirror.value, &mirror.origin);
            }
        });
        for network in inventory.networks() {
            let Network {
                name,
                cidr,
                routed,
                cidr_origin,
                gateway_origin,
                // `router` reads these two.
                gateway: _,
                has_gateway: _,
                origin: _,
            } = network;
            let subject = || Subject::Network(name.to_string());
            let cidr = cidr.to_string();
            self.record(subject(), "", cidr, Some(cidr_origin.clone()));
            for range in routed {
                let origin = Some(cidr_origin.clone());
                self.record(subject(), "routed", range.to_string(), origin);
            }
            if let Some(Setting { value, origin }) = inventory.local_range(name) {
                self.record(subject(), "local", value.to_string(), Some(origin.clone()));
            }
            if let Some(gateway) = network.router() {
                let origin = Some(gateway_origin.clone());
                self.record(subject(), "gateway", gateway.to_string(), origin);
            }
        }
        for host in inventory.hosts() {
            self.record_host(host);
        }
        for pin in inventory.images() {
            let subject = Subject::Image(pin.name.to_string());
            self.record(subject, "", pin.image.to_string(), Some(pin.origin.clone()));
        }
    }

    fn record_host(&mut self, host: &Host) {
        let Host {
            name,
            addresses,
            cores,
            memory,
            instance,
            disk,
            disk_kind,
            zone,
            ssh_address,
            ssh_user,
            ssh_port,
            open_ports,
            cores_origin,
            memory_origin,
            disk_origin,
            zone_origin,
            // `public_addresses` reads these three.
            public: _,
            public_ipv6: _,
            public_nat: _,
            origin: _,
        } = host;
        let subject = Subject::Host(name.to_string());
        let declared = self.record(
            subject.clone(),
            "cores",
            cores.to_string(),
            Some(cores_origin.clone()),
        );
        if let Some(instance) = instance {
            declared.set_leaves("", &|leaves| {
                leaves.value("cores", cores);
                leaves.value("instance", instance);
            });
        }
        let mut record_value = |option: &str, value: String, origin: &Origin| {
            self.record(subject.clone(), option, value, Some(origin.clone()));
        };
        for address in addresses {
            let value = moved::format_address(address.ip, address.network.as_ref());
            record_value("address", value, &address.origin);
        }
        record_value("memory", memory.to_string(), memory_origin);
        record_value("disk", disk.to_string(), disk_origin);
        if let Some(kind) = disk_kind {
            record_value("disk_kind", kind.value.to_string(), &kind.origin);
        }
        if let Some(zone) = zone {
            record_value("zone", zone.to_string(), zone_origin);
        }
        for public in host.public_addresses() {
            record_value(public.key(), public.ip.to_string(), &public.origin);
        }
        if let Some(Setting { value, origin }) = ssh_address {
            record_value("ssh_address", value.to_string(), origin);
        }
        if let Some(Setting { value, origin }) = ssh_user {
            record_value("ssh_user", value.to_string(), origin);
        }
        if let Some(Setting { value, origin }) = ssh_port {
            record_value("ssh_port", value.to_string(), origin);
        }
        for Setting { value, origin } in open_ports {
            record_value("open_ports", value.to_string(), origin);
        }
    }

    fn record(
        &mut self,
        subject: Subject,
        option: &str,
        value: String,
        origin: Option<Origin>,
    ) -> &mut RecordedValue {
        let all = self.values.entry((subject, option.to_owned())).or_default();
        all.push(RecordedValue {
            value,
            is_item: LIST_OPTIONS.contains(&option),
            origin,
            ..RecordedValue::default()
        });
        all.last_mut().expect("it was just added")
    }

    /// The record as a tree of one file.
    pub(crate) fn tree(&self, cluster: &Cluster) -> FileTree {
        let text = format!("# {}\n{self}", header(&cluster.name.value));
        let mut tree = FileTree::default();
        TreePath::new(NAME)
            .and_then(|path| tree.insert(path, File::text(text)))
            .expect("the only file of a tree");
        tree
    }

    /// Reads the output of [`Record::tree`]. Other lines are skipped, such as conflict markers.
    pub fn parse(text: &str) -> Self {
        let mut record = Self {
            name: renamed::parse_cluster_name(text).map(str::to_owned),
            ..Self::default()
        };
        let mut lines = text.lines().peekable();
        while let Some(line) = lines.next() {
            if let Some(version) = leaves::parse_leaf(COMPILER_PREFIX, line) {
                record.version = Some(version.value);
            }
            record
                .inventory
                .extend(leaves::parse_leaf(INVENTORY_PREFIX, line));
            let Some((what, value)) = line.split_once(" = ") else {
                continue;
            };
            let mut words = what.split(' ');
            let mut next = || words.next().unwrap_or_default().to_owned();
            let subject = match next().as_str() {
                "cluster" => Subject::Cluster,
                "component" => Subject::Component(next()),
                "host" => Subject::Host(next()),
                "image" => Subject::Image(next()),
                "network" => Subject::Network(next()),
                _ => continue,
            };
            if let Ok(value) = serde_json::from_str(value) {
                let stored = next();
                let option = current_name(record.kind(&subject), &stored);
                let declared = record.record(subject, option, value, None);
                while let Some(line) = lines.next_if(|line| line.starts_with(LEAF_PREFIX)) {
                    declared
                        .leaves
                        .extend(leaves::parse_leaf(LEAF_PREFIX, line));
                }
            }
        }
        if record.version.is_none() && !record.values.is_empty() {
            record.version = Some(UNVERSIONED_RELEASE.to_owned());
            record.is_incomplete = true;
        }
        record
    }

    /// The value of a subject's own line, which for a component is its kind.
    fn kind(&self, subject: &Subject) -> &str {
        self.single_value(subject, "").unwrap_or_default()
    }

    /// The subject of a setting.
    pub fn subjects(&self) -> impl Iterator<Item = &Subject> {
        self.values.keys().map(|(subject, _)| subject)
    }

    /// The cluster's name on its hosts, if it differs from its current name.
    pub fn former_name(&self) -> Option<&str> {
        let declared = self
            .values
            .get(&(Subject::Cluster, FORMER_NAME_OPTION.to_owned()))?;
        declared.first().map(|declared| declared.value.as_str())
    }

    /// The settings that differ in `new`, by subject. For a component, host or network that was added or removed, only
    /// that fact.
    pub fn changes(&self, new: &Self) -> Vec<Change> {
        let renamed = self.renamed_hosts(new);
        let mut changes = self.rename_changes(&renamed, new);
        let old = self.with_renamed_hosts(&renamed, new);
        let none = Vec::new();
        let keys: BTreeSet<_> = old.values.keys().chain(new.values.keys()).collect();
        for key in keys {
            let (subject, option) = key;
            let is_detail =
                !option.is_empty() && old.has_subject(subject) != new.has_subject(subject);
            if is_detail || new.unused_images.contains(subject) {
                continue;
            }
            let all_before = old.values.get(key).unwrap_or(&none);
            let all_after = new.values.get(key).unwrap_or(&none);
            let option = option.as_str();
            let leftover = new.leftovers.get(key);
            let default = new.defaults.get(key).copied();
            let value = |declared: Option<&RecordedValue>| {
                let declared = declared.map(|declared| declared.value.as_str());
                declared.or(default).map(str::to_owned)
            };
            let may_replace = leftover.is_none_or(|leftover| leftover.has_data);
            for (before, after) in leftover::pair_values(all_before, all_after, may_replace) {
                if value(before) == value(after) {
                    // The description now spells out the default, or no longer does.
                    continue;
                }
                let both = before.zip(after);
                // A replacement of another kind does not find the old data.
                let is_component = matches!(subject, Subject::Component(_));
                let is_replaced = is_component && option.is_empty() && both.is_some();
                let unsupported_upgrade = both.and_then(|(before, after)| {
                    let Subject::Image(name) = subject else {
                        return None;
                    };
                    new.forbidden_upgrade(name, &before.value, &after.value)
                });
                let left = leftover.zip(before);
                let left = left.and_then(|(left, before)| left.of(before, after, all_after));
                // Only things with data are paired with one of another name.
                let loses_data = both.is_some() && left.is_some();
                let declared_cost = new.costs.get(subject).and_then(|costs| {
                    let values = [before, after].map(|declared| Some(declared?.value.as_str()));
                    costs(option, values[0], values[1])
                });
                let is_in_data = default.is_some() && declared_cost.is_none();
                let is_danger =
                    is_replaced || loses_data || unsupported_upgrade.is_some() || is_in_data;
                changes.push(Change {
                    subject: subject.clone(),
                    option: option.to_owned(),
                    before: value(before),
                    after: value(after),
                    origin: after.and_then(|declared| declared.origin.clone()),
                    cost: match is_danger {
                        true => Some(OptionCost::DataDanger),
                        false if declared_cost.is_some() => {
                            declared_cost.map(|declared_cost| declared_cost.cost)
                        }
                        false => after.and_then(|declared| match before {
                            Some(_) => declared.cost,
                            None => declared.cost_when_new,
                        }),
                    },
                    instead: unsupported_upgrade
                        .map(|upgrade| upgrade.instead.to_owned())
                        .or(left)
                        .or_else(|| Some(declared_cost?.warning?.to_owned())),
                    changed_default: None,
                });
            }
        }
        changes.extend(old.default_changes(new));
        old.mark_other_images(new, &mut changes);
        new.mark_irreversible(&mut changes);
        new.mark_dropped_versions(&mut changes);
        changes
    }

    /// Whether the record has a subject. The cluster is always there.
    fn has_subject(&self, subject: &Subject) -> bool {
        let mut from = self.values.range((subject.clone(), String::new())..);
        let first = from.next();
        subject == &Subject::Cluster || first.is_some_and(|((first, _), _)| first == subject)
    }
}

/// The supported image upgrades of a cluster's components and targets.
fn upgrades(cluster: &Cluster) -> impl Iterator<Item = &'static Upgrade> {
    let targets = TARGETS.iter();
    let targets = targets.filter(move |target| cluster.is_for(**target));
    let components = cluster.components.iter();
    let of_components = components.flat_map(|component| component.upgrades());
    of_components.chain(targets.flat_map(|target| target.upgrades()))
}

/// The values that the others lack, as often as they lack them.
fn missing_values<'a>(
    these: &'a [RecordedValue],
    others: &[RecordedValue],
) -> Vec<&'a RecordedValue> {
    let mut others: Vec<&str> = others
        .iter()
        .map(|declared| declared.value.as_str())
        .collect();
    let mut missing = Vec::new();
    for declared in these {
        match others.iter().position(|other| *other == declared.value) {
            Some(same) => drop(others.swap_remove(same)),
            None => missing.push(declared),
        }
    }
    missing
}

/// The lines, sorted: `component redis max_memory = "768MiB"`. Git cannot merge changes of adjacent lines, so each subject
/// has a heading above it and an empty line below, also towards one that another branch adds.
impl fmt::Display for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(version) = self.version.as_ref().filter(|_| !self.is_incomplete) {
            writeln!(f, "\n{COMPILER_PREFIX}version = \"{version}\"")?;
        }
        for leaf in &self.inventory {
            writeln!(f)?;
            leaves::write_leaves(f, INVENTORY_PREFIX, std::slice::from_ref(leaf))?;
        }
        let stored = self.values.iter().map(|((subject, option), declared)| {
            ((subject, stored_name(self.kind(subject), option)), declared)
        });
        let mut last = None;
        for ((subject, option), declared) in BTreeMap::from_iter(stored) {
            if last.replace(subject) != Some(subject) {
                writeln!(f, "\n# {subject}")?;
            }
            let (word, name) = match subject {
                Subject::Cluster => ("cluster", ""),
                Subject::Component(name) => ("component", name.as_str()),
                Subject::Host(name) => ("host", name.as_str()),
                Subject::Image(name) => ("image", name.as_str()),
                Subject::Network(name) => ("network", name.as_str()),
            };
            let words = [word, name, option].into_iter();
            let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
            for declared in declared {
                let value = Node::str(declared.value.as_str()).to_json();
                write!(f, "{} = {value}", words.join(" "))?;
                leaves::write_leaves(f, LEAF_PREFIX, &declared.leaves)?;
            }
        }
        Ok(())
    }
}

/// `redis max_memory 768MiB → 1GiB`
impl Change {
    /// The change with these subjects in place of its own: `billing, log on: app-4 added`.
    pub fn display_for(&self, subjects: &str) -> String {
        let mut text = subjects.to_owned();
        if !self.option.is_empty() {
            text += &format!(" {}", self.option);
        }
        text + &self.difference()
    }

    /// The difference between the old and the new value: ` 768MiB → 1GiB`, or for a list `: app-4 added`.
    pub fn difference(&self) -> String {
        match (&self.before, &self.after) {
            (Some(before), Some(after)) if self.changed_default.is_some() => {
                format!(" {before} → {after}, the new default")
            }
            (Some(before), Some(after)) => match list_difference(before, after) {
                Some(difference) => format!(": {difference}"),
                None => format!(" {before} → {after}"),
            },
            (None, Some(after)) if self.option.is_empty() => format!(" is new: {after}"),
            (Some(before), None) if self.option.is_empty() => format!(" was removed: {before}"),
            (None, Some(after)) => format!(" {after}, previously not set"),
            (Some(before), None) => format!(" {before}, no longer set"),
            (None, None) => String::new(),
        }
    }
}

/// The items added to and removed from a list, in its order; `None` if no item stays.
fn list_difference(before: &str, after: &str) -> Option<String> {
    // A list in brackets is part of one value.
    if before.contains('(') || after.contains('(') {
        return None;
    }
    let [before, after] = [before, after].map(|list| list.split(", ").collect::<Vec<_>>());
    let (removed, kept): (Vec<_>, Vec<_>) = before.iter().partition(|item| !after.contains(item));
    let (added, still): (Vec<_>, Vec<_>) = after.iter().partition(|item| !before.contains(item));
    if kept.is_empty() || kept != still {
        return None;
    }
    let describe_items = |items: Vec<&str>, what| {
        (!items.is_empty()).then(|| format!("{} {what}", items.join(", ")))
    };
    let parts: Vec<String> = [
        describe_items(added, "added"),
        describe_items(removed, "gone"),
    ]
    .into_iter()
    .flatten()
    .collect();
    Some(parts.join("; "))
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.display_for(&self.subject.to_string()))
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Cluster => f.write_str("the cluster"),
            Self::Component(name) => f.write_str(name),
            Self::Host(name) => write!(f, "host {name}"),
            Self::Image(name) => write!(f, "image {name}"),
            Self::Network(name) => write!(f, "network {name}"),
        }
    }
}

#[cfg(test)]
mod tests;
