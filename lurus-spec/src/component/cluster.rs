//! The complete description of one cluster, as its author wrote it.

use std::collections::{BTreeMap, BTreeSet};
use std::str::FromStr;

use crate::component::{Check, Component, Rule, Speaks, Value, name_of};
use crate::guarantees::Violations;
use crate::literal::{Cidr, Duration, Input, Name, Registry, SecretName, Size};
use crate::localization::{Language, Words};
use crate::model::{
    Accepted, ComponentRef, Described, Encryption, HostRef, Identity, ImageRef, Inventory, Key,
    Loss, LossReason, Meta, NetworkRef, Omitted, Prefix, Recovery, Refused, RegistryLogin,
    RegistryUser, Setting, accept_corrected, set_once,
};
use crate::plan::{Platform, PlatformService};
use crate::report::Origin;

/// A described cluster: an inventory, the components on it, and the failures that it must survive.
#[derive(Debug)]
pub struct Cluster {
    /// The cluster's name: the folder under `generated/`, and the base of project, scope and cluster names.
    pub name: Setting<Name>,
    /// The earlier name that its machines still use, if the cluster was renamed.
    pub former_name: Option<Setting<Name>>,
    /// The prefix before that name wherever other clusters have names too, if the description sets one.
    pub prefix: Option<Setting<Prefix>>,
    /// The languages of its runbook; empty means English.
    pub languages: Vec<Setting<Language>>,
    /// Networks, hosts and images.
    pub inventory: Inventory,
    /// The network for components that do not name one, if the description sets it.
    pub network: Option<Setting<NetworkRef>>,
    /// Networks that are treated as private.
    pub trusted_networks: Vec<Setting<NetworkRef>>,
    /// Those of them that may have public addresses.
    pub trusts_public: Vec<Setting<NetworkRef>>,
    /// The encryption state of traffic to stores.
    pub encryption: Option<Setting<Encryption>>,
    /// The components with a different state.
    pub encryption_of: BTreeMap<Name, Setting<Encryption>>,
    /// The components that do not support TLS.
    pub without_tls: Vec<Setting<Name>>,
    /// The failures that the cluster must survive.
    pub survives: Vec<Setting<Loss>>,
    /// The recovery objectives (RPO and RTO).
    pub recovers: Vec<Setting<Recovery>>,
    /// Secrets that do not belong to one component: tokens of outside services, and secrets that several components
    /// share.
    pub secrets: Vec<Setting<SecretName>>,
    /// Where to get the secrets that come from outside.
    pub given: BTreeMap<SecretName, Words>,
    /// Logins to private registries.
    pub logins: Vec<Setting<RegistryLogin>>,
    /// The generated secrets that have a form, or that are never rotated.
    pub keys: BTreeMap<SecretName, Key>,
    /// Networks from which operators reach the hosts.
    pub operators: Vec<Setting<Cidr>>,
    /// Targets to generate in addition to the ones that every cluster has.
    pub targets: Vec<Setting<Name>>,
    /// Targets that are not generated, although clusters have them by default.
    pub without_targets: Vec<Setting<Name>>,
    /// Where the description states that only the named services need connection files, if it does.
    pub without_connection_files: Option<Origin>,
    /// The services that have connection files.
    pub connection_files: Vec<Setting<Name>>,
    /// What is left out on a target: a component or a feature, and the target.
    pub omitted: Vec<(Omitted, Setting<Name>)>,
    /// Components that stay on a target whose platform provides the same service itself: the component, and the target.
    pub retained_components: Vec<(Name, Setting<Name>)>,
    /// Targets with metrics collectors that are not part of the cluster: the target, and the namespace of the
    /// collectors.
    pub monitors: Vec<(Setting<Name>, Name)>,
    /// Accepted warnings, about any part of the cluster.
    pub accepted: Vec<Accepted>,
    /// Whether it is disposable, which also allows a quorum of one.
    pub development: bool,
    /// Where the description accepts that the cluster is down while a host is, if it does.
    pub without_failover: Option<Origin>,
    /// Where the description states that the cluster's data is disposable, if it does.
    pub disposable: Option<Origin>,
    /// Why the data of all components may be lost.
    pub may_be_lost: Option<Setting<LossReason>>,
    /// The size of each host's journal, if the description sets it.
    pub journal: Option<Setting<Size>>,
    /// The storage class from which Kubernetes takes volumes.
    pub storage_class: Option<Setting<Name>>,
    /// The team's own rules.
    pub(crate) rules: Vec<&'static Rule>,
    /// The team's conditions on the guarantees.
    pub(crate) requirements: Vec<Requirement>,
    /// Whether a command has derived it from a checked description, as a state on the way to TLS. Those two are then skipped, and
    /// plaintext is no error.
    pub is_variant: bool,
    /// By component and member, the former host on which a pass of a move keeps it.
    pub(crate) pinned_members: BTreeMap<Name, BTreeMap<Name, HostRef>>,
    /// The components, in the order in which they were added. The order has no effect.
    pub components: Vec<Box<dyn Component>>,
    /// Texts that the cluster's own setters rejected.
    pub refused: Vec<Refused>,
}

/// A condition on the guarantees of a cluster.
#[derive(Debug)]
pub(crate) struct Requirement {
    pub(crate) name: String,
    pub(crate) violations: Violations,
    pub(crate) origin: Origin,
}

#[lurus_macros::manual]
impl Cluster {
    /// An empty cluster on an inventory.
    #[track_caller]
    pub fn new(name: impl Into<Input<Name>>, inventory: Inventory) -> Self {
        let origin = Origin::caller();
        let mut meta = Meta::new(name.into(), origin);
        Self {
            name: meta.name,
            former_name: None,
            prefix: None,
            languages: Vec::new(),
            inventory,
            network: None,
            trusted_networks: Vec::new(),
            trusts_public: Vec::new(),
            encryption: None,
            encryption_of: BTreeMap::new(),
            without_tls: Vec::new(),
            survives: Vec::new(),
            recovers: Vec::new(),
            secrets: Vec::new(),
            given: BTreeMap::new(),
            logins: Vec::new(),
            keys: BTreeMap::new(),
            operators: Vec::new(),
            targets: Vec::new(),
            without_targets: Vec::new(),
            without_connection_files: None,
            connection_files: Vec::new(),
            omitted: Vec::new(),
            retained_components: Vec::new(),
            monitors: Vec::new(),
            accepted: Vec::new(),
            development: false,
            without_failover: None,
            disposable: None,
            may_be_lost: None,
            journal: None,
            storage_class: None,
            rules: Vec::new(),
            requirements: Vec::new(),
            is_variant: false,
            pinned_members: BTreeMap::new(),
            components: Vec::new(),
            refused: std::mem::take(&mut meta.refused),
        }
    }

    /// Renames a running cluster without losing its data: pass the first name that it had, and its
    /// machines keep using it. Compose projects and their volumes, Kubernetes namespaces and volume
    /// claims, the scopes of its databases and the label of its metrics keep that name. Its folder
    /// under `generated/`, its runbook and the commands use the new name.
    ///
    /// Default: the cluster was never renamed.
    #[must_use]
    #[track_caller]
    pub fn formerly(mut self, name: impl Into<Input<Name>>) -> Self {
        if let Some(name) = self.checked("formerly", name) {
            let help = "keep only the first name that the cluster had";
            set_once(
                &mut self.refused,
                "formerly",
                &mut self.former_name,
                name,
                help,
            );
        }
        self
    }

    /// The value with the place where its setter was called, or `None` after recording why its text was rejected.
    #[track_caller]
    fn checked<T: FromStr>(
        &mut self,
        option: &'static str,
        value: impl Into<Input<T>>,
    ) -> Option<Setting<T>> {
        let origin = Origin::caller();
        let value = accept_corrected(&mut self.refused, option, value.into(), origin.clone())?;
        Some(Setting::new(value, origin))
    }

    /// The name that its machines use.
    pub fn known_as(&self) -> &Setting<Name> {
        self.former_name.as_ref().unwrap_or(&self.name)
    }

    /// Sets the prefix that is put before the cluster's name wherever it shares a namespace with
    /// other clusters. With `.prefix("acme")` the cluster `shop` is `acme-shop` in Docker and in
    /// Kubernetes, and its labels and its files on hosts begin with `acme`.
    ///
    /// Default: `lurus`. Choose the prefix before the first start. Volumes and namespaces are found by it, so changing
    /// it later starts a new, empty cluster.
    #[must_use]
    #[track_caller]
    pub fn prefix(mut self, word: impl Into<Input<Name>>) -> Self {
        if let Some(Setting { value, origin }) = self.checked("prefix", word) {
            self.prefix = Some(Setting::new(Prefix::from(value), origin));
        }
        self
    }

    /// Removes the prefix of [`Cluster::prefix`]: the cluster `shop` is called `shop` everywhere.
    #[must_use]
    #[track_caller]
    pub fn without_prefix(mut self) -> Self {
        self.prefix = Some(Setting::new(Prefix::Nothing, Origin::caller()));
        self
    }

    /// The names that identify the cluster on shared machines and platforms.
    pub fn identity(&self) -> Identity<'_> {
        let prefix = self.prefix.as_ref().map(|set| &set.value);
        Identity {
            prefix: prefix.unwrap_or(&Prefix::Lurus),
            cluster: &self.known_as().value,
        }
    }

    /// Writes the runbook in this language: `.book(Language::Chinese)`. Call it again to add
    /// another language.
    ///
    /// Default: English. A runbook in a single language is written to `README.md`.
    #[must_use]
    #[track_caller]
    pub fn book(mut self, language: Language) -> Self {
        self.languages
            .push(Setting::new(language, Origin::caller()));
        self
    }

    /// Sets the network on which components listen unless they name another.
    ///
    /// Default: the inventory's network, if it has only one.
    #[must_use]
    #[track_caller]
    pub fn network(mut self, network: NetworkRef) -> Self {
        self.network = Some(Setting::new(network, Origin::caller()));
        self
    }

    /// Treats a network as private: only hosts of the cluster and its operators are on it, and the links between its
    /// parts are encrypted or their own. Members may then send data over it unencrypted, passwords included.
    ///
    /// Default: no network is private, and unencrypted traffic between hosts is an error. Can be called more than once.
    #[must_use]
    #[track_caller]
    pub fn trusts(mut self, network: NetworkRef) -> Self {
        self.trusted_networks
            .push(Setting::new(network, Origin::caller()));
        self
    }

    /// Like [`Cluster::trusts`], for a network with public addresses. It states that its packets never cross the internet, or that a tunnel
    /// encrypts them there. Servers that only share a provider do not meet that: give them a private network or WireGuard.
    ///
    /// Default: trusting such a network is an error. Can be called more than once.
    #[must_use]
    #[track_caller]
    pub fn trusts_public(mut self, network: NetworkRef) -> Self {
        let stated = Setting::new(network, Origin::caller());
        self.trusts_public.push(stated);
        self.trusts(network)
    }

    /// How far the traffic to the stores and between their members is encrypted, with certificates from the cluster's own CA:
    /// `.encryption(Encryption::Off)`. With `Encryption::Accepted`, stores use TLS but also accept plaintext clients. etcd and Consul
    /// have no passwords, so they require TLS in any case. `cargo xtask rollout` changes it without downtime.
    ///
    /// Default: `Encryption::Required`.
    #[must_use]
    #[track_caller]
    pub fn encryption(mut self, state: Encryption) -> Self {
        self.encryption = Some(Setting::new(state, Origin::caller()));
        self
    }

    /// Overrides [`Cluster::encryption`] for one store:
    /// `cluster.encryption_of(&cache, Encryption::Accepted)`.
    #[track_caller]
    pub fn encryption_of(&mut self, store: &impl ComponentRef, state: Encryption) -> &mut Self {
        let state = Setting::new(state, Origin::caller());
        self.encryption_of.insert(store.name().clone(), state);
        self
    }

    /// Declares that a program does not support TLS: `cluster.without_tls(&legacy)`. It gets the
    /// plaintext addresses of stores, so these must not require encryption.
    #[track_caller]
    pub fn without_tls(&mut self, component: &impl ComponentRef) -> &mut Self {
        let name = Setting::new(component.name().clone(), Origin::caller());
        self.without_tls.push(name);
        self
    }

    /// What the programs of a component can do with TLS.
    pub(crate) fn tls_support(&self, component: &dyn Component) -> Speaks {
        let mut plain = self.without_tls.iter();
        match plain.any(|set| &set.value == name_of(component)) {
            true => Speaks::Plain,
            false => component.speaks(),
        }
    }

    /// The component of this name, if it can serve TLS.
    fn store(&self, name: &Name) -> Option<&dyn Component> {
        let mut all = self.components.iter().map(AsRef::as_ref);
        let component = all.find(|component| name_of(*component) == name)?;
        (self.tls_support(component) == Speaks::Tls).then_some(component)
    }

    /// A component that has this one as its [control store](Component::control_store).
    pub(crate) fn controlled_through(&self, store: &Name) -> Option<&dyn Component> {
        let mut all = self.components.iter().map(AsRef::as_ref);
        all.find(|component| component.control_store() == Some(store))
    }

    /// The statement that decides the encryption of a component; `None` if the default does, or if the component cannot serve TLS.
    pub(crate) fn explicit_encryption(&self, name: &Name) -> Option<&Setting<Encryption>> {
        let needs_tls = self.store(name)?.is_open_without_tls();
        let of_all = self.encryption.as_ref();
        let of_all = of_all.filter(|set| !(needs_tls && set.value.allows_plain()));
        self.encryption_of.get(name).or(of_all)
    }

    /// How far a component serves TLS; `None` if it cannot.
    pub(crate) fn encryption_at(&self, name: &Name) -> Option<Encryption> {
        self.store(name)?;
        let declared = self.explicit_encryption(name);
        Some(declared.map_or_default(|declared| declared.value))
    }

    /// Requires that every component keeps serving after this failure. The compiler tries every
    /// combination. Can be called more than once, for hosts and for zones.
    ///
    /// It counts hosts that are cleanly lost. It does not cover slow or frozen members, packet loss, a cut between two hosts, full disks,
    /// or whether the rest can carry the load: `cargo xtask e2e CLUSTER --hosts -- --partial` tries most of those. Nor does it cover the loss
    /// of a primary together with all standbys that may have confirmed its last commit.
    #[must_use]
    #[track_caller]
    pub fn survives(mut self, loss: Loss) -> Self {
        self.survives.push(Setting::new(loss, Origin::caller()));
        self
    }

    /// Like [`Cluster::survives`], and limits how long the stores and the virtual IP pause meanwhile:
    /// `.survives_within(Loss::of(1).hosts(), "30s")`. The timers of PostgreSQL's failover follow from the time, and one that
    /// cannot be kept is refused. `cargo xtask explain failover` shows each sum, and what it leaves out.
    #[must_use]
    #[track_caller]
    pub fn survives_within(mut self, loss: Loss, time: impl Into<Input<Duration>>) -> Self {
        let within = self.checked("survives_within", time);
        self.survives(Loss { within, ..loss })
    }

    /// The shortest time of the claims that cover a component.
    pub(crate) fn failover_time(&self, component: &Name) -> Option<&Setting<Duration>> {
        self.survives
            .iter()
            .filter(|claim| !claim.value.except.contains(component))
            .filter_map(|claim| claim.value.within.as_ref())
            .min_by_key(|time| time.value)
    }

    /// Claims that lost data can be restored, with an RPO (how much recent data may be lost) and an
    /// RTO (how long the restore may take): `Recovery::to(&backups).losing("1m").within("30m")`.
    /// The compiler checks that the backups meet the claim. Can be called more than once, for
    /// components with different needs.
    #[must_use]
    #[track_caller]
    pub fn recovers(mut self, mut recovery: Recovery) -> Self {
        self.refused.append(&mut recovery.refused);
        self.recovers.push(Setting::new(recovery, Origin::caller()));
        self
    }

    /// Sets the networks from which operators reach the hosts: by SSH, and on the ports that a product publishes for
    /// operators' programs.
    ///
    /// Default: SSH is open from everywhere, so that the firewall cannot lock you out, and published ports are closed.
    /// Can be called more than once.
    #[must_use]
    #[track_caller]
    pub fn operators(mut self, network: impl Into<Input<Cidr>>) -> Self {
        let network = self.checked("operators", network);
        self.operators.extend(network);
        self
    }

    /// Generates the cluster for this target too, such as `k3s`, in addition to the targets that every cluster has.
    #[must_use]
    #[track_caller]
    pub fn target(mut self, target: impl Into<Input<Name>>) -> Self {
        let target = self.checked("target", target);
        self.targets.extend(target);
        self
    }

    /// On `k3s`, takes volumes from a storage class: `.storage_class("local-path")`. The manifests then need no ssh, and several
    /// clusters can share one K3S.
    ///
    /// Default: volumes are host folders, which `rollout` creates. Choose before the first start: a change moves no data.
    #[must_use]
    #[track_caller]
    pub fn storage_class(mut self, class: impl Into<Input<Name>>) -> Self {
        self.storage_class = self.checked("storage_class", class);
        self
    }

    /// Leaves out the development target, for a cluster that is too large for one machine: `.without_target("local")`.
    ///
    /// Default: every cluster has it.
    #[must_use]
    #[track_caller]
    pub fn without_target(mut self, target: impl Into<Input<Name>>) -> Self {
        let target = self.checked("without_target", target);
        self.without_targets.extend(target);
        self
    }

    /// States that only the services that [`Cluster::connection_files`] names need connection files, which is the default.
    #[must_use]
    #[track_caller]
    pub fn without_connection_files(mut self) -> Self {
        self.without_connection_files = Some(Origin::caller());
        self
    }

    /// Writes a service's variables to `connections/SERVICE.env` and `.yml` on each of its hosts, for programs outside the
    /// cluster: `cluster.connection_files(&web)`.
    ///
    /// Default: no service has these files. Can be called more than once.
    #[track_caller]
    pub fn connection_files(&mut self, service: &impl ComponentRef) -> &mut Self {
        let name = Setting::new(service.name().clone(), Origin::caller());
        self.connection_files.push(name);
        self
    }

    /// The components whose connection files are written.
    pub(crate) fn with_connection_files(&self) -> BTreeSet<Name> {
        let requested = self.connection_files.iter();
        requested.map(|set| set.value.clone()).collect()
    }

    /// Lets a Prometheus outside the cluster discover and scrape its metrics on a target, as the Prometheus operator
    /// does on `k3s`. `.monitors("k3s", "monitoring")` writes a `PodMonitor` for each job and allows connections from
    /// the namespace `monitoring`. The Prometheus operator must be installed and must watch the namespaces of the
    /// cluster.
    ///
    /// Default: nothing outside the cluster can scrape them. You do not need this if the cluster has its own
    /// Prometheus.
    #[must_use]
    #[track_caller]
    pub fn monitors(
        mut self,
        target: impl Into<Input<Name>>,
        collectors: impl Into<Input<Name>>,
    ) -> Self {
        if let Some(target) = self.checked("monitors", target)
            && let Some(collectors) = self.checked("monitors", collectors)
        {
            let mut earlier = self.monitors.iter();
            let first =
                earlier.find(|(on, from)| on.value == target.value && *from != collectors.value);
            self.refused.extend(first.map(|(first, _)| {
                let places = [&first.origin, &target.origin];
                Refused::duplicate("monitors", places, "name one namespace for each target")
            }));
            self.monitors.push((target, collectors.value));
        }
        self
    }

    /// The namespace from which metrics are scraped on a target.
    pub(crate) fn collectors_on(&self, target: &dyn Platform) -> Option<&Name> {
        let mut monitors = self.monitors.iter();
        let here = monitors.find(|(on, _)| on.value.as_str() == target.name());
        here.map(|(_, collectors)| collectors)
    }

    /// True when the cluster is generated for this target.
    pub fn is_for(&self, target: &dyn Platform) -> bool {
        let is_in =
            |names: &[Setting<Name>]| names.iter().any(|set| set.value.as_str() == target.name());
        (target.is_always_generated() || is_in(&self.targets)) && !is_in(&self.without_targets)
    }

    /// Runs another image wherever this cluster would run the first one: `.image(images::WEB, images::WEB_STAGING)`. Both are
    /// entries of `spec/images.toml`, so staging can get a release before production.
    #[must_use]
    #[track_caller]
    pub fn image(mut self, image: ImageRef, instead: ImageRef) -> Self {
        if let Err(missing) = self.inventory.replace_image(image, instead) {
            self.refused.push(Refused {
                option: "image",
                text: missing.name().to_owned(),
                why: "no image has this name; add it to `spec/images.toml`".to_owned(),
                origin: Origin::caller(),
                replaces: None,
            });
        }
        self
    }

    /// Sets how much the journal of each host keeps: `.journal("4GiB")`. Members log there, so their logs outlive
    /// releases and reboots, and `cargo xtask logs --since` reads them. It applies on `hosts`. With `"0B"`, a log is deleted with its container.
    /// The limit applies to the host's whole journal, so a service that logs each request shortens the history of all members. The Unix
    /// groups `adm` and `systemd-journal` can read the journal. When a member moves, its earlier log stays on the former host.
    ///
    /// Default: 2GiB. A change to or from `"0B"` recreates every member; another size restarts none.
    #[must_use]
    #[track_caller]
    pub fn journal(mut self, size: impl Into<Input<Size>>) -> Self {
        let size = self.checked("journal", size);
        let is_small = |size: Size| size.bytes() > 0 && size < Size::mib(64);
        if let Some(small) = size.as_ref().filter(|set| is_small(set.value)) {
            self.refused.push(Refused {
                option: "journal",
                text: small.value.to_string(),
                why: "the journal also has the host's own logs; write at least `64MiB`, or `0B` for no journal".to_owned(),
                origin: Origin::caller(),
                replaces: None,
            });
        }
        self.journal = size;
        self
    }

    /// The size of each host's journal, if members log to it.
    pub(crate) fn journal_size(&self) -> Option<Size> {
        let size = self.journal.as_ref().map_or(Size::gib(2), |set| set.value);
        (size.bytes() > 0).then_some(size)
    }

    /// Accepts that the cluster is down while a host is, as with production on one server: a quorum of one member is allowed.
    /// Its data still counts, so it needs backups outside that host.
    #[must_use]
    #[track_caller]
    pub fn without_failover(mut self) -> Self {
        self.without_failover = Some(Origin::caller());
        self
    }

    /// Whether single members are set up as if they had peers, so that the only proxy needs no new container when those come.
    pub(crate) fn may_grow(&self) -> bool {
        self.without_failover.is_some()
    }

    /// Whether a store may have a single member.
    pub(crate) fn allows_one_member(&self) -> bool {
        self.development || self.without_failover.is_some()
    }

    /// States that the cluster's data may be lost, as that of staging: it needs neither backups nor failover, and `cargo xtask copy`
    /// may overwrite it.
    #[must_use]
    #[track_caller]
    pub fn disposable(mut self) -> Self {
        self.disposable = Some(Origin::caller());
        self.development = true;
        self
    }

    /// Writes `.may_be_lost("why")` on every component, also on those that are added later. Unlike [`Cluster::disposable`], it keeps
    /// the checks for failover, and `cargo xtask copy` does not overwrite the cluster.
    #[must_use]
    #[track_caller]
    pub fn may_be_lost(mut self, reason: impl Into<Input<LossReason>>) -> Self {
        self.may_be_lost = self.checked("may_be_lost", reason);
        self
    }

    /// Declares a secret that comes from an outside service, such as the token of a mail provider. Its value may be any
    /// line of text. The command `secrets` lists it as missing until an operator enters it.
    #[track_caller]
    pub fn secret(&mut self, name: impl Into<Input<SecretName>>) -> &mut Self {
        self.secret_from(name, Self::unnamed_issuer())
    }

    /// Where a secret comes from if the description does not say.
    pub(crate) fn unnamed_issuer() -> Words {
        Words::new("the outside service that issued it", "使用该密钥的外部服务")
    }

    /// Like [`Cluster::secret`], and tells the operator where to get the value:
    /// `cluster.secret_from("mail-token", "the provider's console, API keys")`.
    #[track_caller]
    pub fn secret_from(
        &mut self,
        name: impl Into<Input<SecretName>>,
        from: impl Into<Words>,
    ) -> &mut Self {
        if let Some(name) = self.checked("secret", name) {
            self.given.insert(name.value.clone(), from.into());
            self.secrets.push(name);
        }
        self
    }

    /// Declares a generated secret that several components share, such as a key that one component signs with and
    /// another verifies with. The command `secrets` generates its value.
    #[track_caller]
    pub fn shared_secret(&mut self, name: impl Into<Input<SecretName>>) -> &mut Self {
        let name = self.checked("shared_secret", name);
        self.secrets.extend(name);
        self
    }

    /// Lets the hosts pull images from a private registry: `cluster.registry_login("ghcr.io", "deploy-bot", "ghcr-token")`.
    /// The last argument declares the secret with the password or token, which an operator enters. No member gets it.
    ///
    /// Default: hosts pull without a login, or with their own `docker login`; `local` always does. Can be called once for each registry.
    #[track_caller]
    pub fn registry_login(
        &mut self,
        registry: impl Into<Input<Registry>>,
        user: impl Into<Input<RegistryUser>>,
        password: impl Into<Input<SecretName>>,
    ) -> &mut Self {
        let registry = self.checked("registry_login", registry);
        let user = self.checked("registry_login", user);
        let password = self.checked("registry_login", password);
        if let (Some(registry), Some(user), Some(password)) = (registry, user, password) {
            let login = RegistryLogin {
                registry: registry.value,
                user: user.value,
                password: password.value,
            };
            let mut earlier = self.logins.iter();
            let first = earlier.find(|one| one.value.registry == login.registry);
            self.refused.extend(first.map(|first| {
                let help = "use one login that can pull all images of this registry";
                Refused::duplicate("registry_login", [&first.origin, &password.origin], help)
            }));
            self.logins.push(Setting::new(login, password.origin));
        }
        self
    }

    /// Declares a generated key, and returns it for `.env(…)`: `cluster.key("n8n-key", Key::hex(64))`.
    #[track_caller]
    pub fn key(&mut self, name: impl Into<Input<SecretName>>, key: Key) -> Value {
        if let Some(why) = key.format.and_then(|form| form.validation_error()) {
            self.refused.push(Refused {
                option: "key",
                text: key.to_string(),
                why,
                origin: Origin::caller(),
                replaces: None,
            });
        }
        let Some(name) = self.checked("key", name) else {
            return Value::default();
        };
        let secret = name.value.clone();
        self.keys.insert(secret.clone(), key);
        self.secrets.push(name);
        Value::from(secret)
    }

    /// Leaves out a component or a feature on a target that cannot provide it.
    ///
    /// With a component, `cluster.omit(&vip, "local")`, the cluster is checked and written for that
    /// target as if the component had never been added. With a feature,
    /// `cluster.omit(TargetFeature::Liveness, "hosts")`, the settings that need the feature have no
    /// effect on that target, and the runbook says so. A feature must be omitted only when no other
    /// target of the cluster provides it either (`L0920`).
    #[track_caller]
    pub fn omit(&mut self, what: impl Into<Omitted>, target: impl Into<Input<Name>>) -> &mut Self {
        if let Some(target) = self.checked("omit", target) {
            self.omitted.push((what.into(), target));
        }
        self
    }

    /// Accepts a warning and records the reason: `cluster.accept("L0202", "the third data centre comes next year")`.
    ///
    /// Commands no longer print the warning, except for `cargo xtask check --accepted`. If the warning is about a
    /// single component, accept it on that component instead, with [`Accept::accept`](crate::model::Accept::accept).
    /// Errors cannot be accepted.
    #[track_caller]
    pub fn accept(&mut self, code: impl Into<String>, reason: impl Into<String>) -> &mut Self {
        self.accepted.push(Accepted::new(code, reason));
        self
    }

    /// Adds a team's own rules about the description or the plan: `cluster.rules(&[OUR_REGISTRY])`. Their codes are `L9001` to `L9999`.
    ///
    /// Can be called more than once.
    #[track_caller]
    pub fn rules(&mut self, rules: &'static [Rule]) -> &mut Self {
        for rule in rules {
            let code = rule.code;
            let digits = code.strip_prefix("L9").unwrap_or_default();
            let why = if digits.len() != 3 || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
                "write a code from `L9001` to `L9999`"
            } else if self.team_rules().any(|other| other.code == code) {
                "the cluster already has a rule with this code; write another code"
            } else if !matches!(rule.check, Check::Described(_) | Check::Planned(_)) {
                "write its check as `Check::Described` or `Check::Planned`"
            } else {
                self.rules.push(rule);
                continue;
            };
            self.refused.push(Refused {
                option: "rules",
                text: code.to_owned(),
                why: why.to_owned(),
                origin: Origin::caller(),
                replaces: None,
            });
        }
        self
    }

    /// Refuses the cluster if a function objects to its guarantees: `cluster.require("orders are safe", orders_are_safe)`.
    /// The function gets the facts of `guarantees.txt`, and returns a line for each violation.
    ///
    /// Can be called more than once.
    #[track_caller]
    pub fn require(&mut self, name: &str, violations: Violations) -> &mut Self {
        self.requirements.push(Requirement {
            name: name.to_owned(),
            violations,
            origin: Origin::caller(),
        });
        self
    }

    /// The rules of [`Cluster::rules`].
    pub(crate) fn team_rules(&self) -> impl Iterator<Item = &'static Rule> {
        self.rules.iter().copied()
    }

    /// The checks of those rules, unless they are skipped.
    pub(crate) fn team_checks(&self) -> Vec<Check> {
        match self.is_variant {
            true => Vec::new(),
            false => self.team_rules().map(|rule| rule.check).collect(),
        }
    }

    /// Keeps a component on a target whose platform provides the same service itself. Use it for a service catalogue
    /// that applications query, or for a load balancer with its own limits. Without this call, the platform provides
    /// the service there.
    #[track_caller]
    pub fn keep(
        &mut self,
        component: &impl ComponentRef,
        target: impl Into<Input<Name>>,
    ) -> &mut Self {
        if let Some(target) = self.checked("keep", target) {
            self.retained_components
                .push((component.name().clone(), target));
        }
        self
    }

    /// The components and features that are left out on a target, with the place where the description says so.
    pub(crate) fn omitted_on(
        &self,
        target: &dyn Platform,
    ) -> impl Iterator<Item = (&Omitted, &Origin)> {
        let omitted = self.omitted.iter();
        omitted
            .filter(move |(_, on)| on.value.as_str() == target.name())
            .map(|(what, on)| (what, &on.origin))
    }

    /// The components that are generated for a target.
    pub(crate) fn components_on(&self, target: Option<&dyn Platform>) -> Vec<&dyn Component> {
        let left_out = |component: &dyn Component| {
            target.is_some_and(|target| {
                let name = &component.meta().name.value;
                let mut omitted = self.omitted_on(target);
                omitted.any(|(what, _)| matches!(what, Omitted::Component(of) if of == name))
                    || self.delegated_to(target, component).is_some()
            })
        };
        let all = self.components.iter().map(AsRef::as_ref);
        all.filter(|component| !left_out(*component)).collect()
    }

    /// The service that the target's platform provides in place of a component; `None` if the component is kept, or is
    /// left out for another reason.
    pub(crate) fn delegated_to(
        &self,
        target: &dyn Platform,
        component: &dyn Component,
    ) -> Option<PlatformService> {
        component.platform_service().filter(|duty| {
            target.platform_services().contains(duty)
                && !self.is_retained(target, &component.meta().name.value)
        })
    }

    /// True when a component stays on a target whose platform provides the same service itself.
    fn is_retained(&self, target: &dyn Platform, component: &Name) -> bool {
        let mut retained_targets = self.retained_components.iter();
        retained_targets.any(|(of, on)| of == component && on.value.as_str() == target.name())
    }

    /// Adds a component and returns its reference. Pass the reference to components that need it.
    pub fn add<C: Component + Described>(&mut self, component: C) -> C::Ref {
        let reference = component.reference();
        self.components.push(Box::new(component));
        reference
    }
}

impl Cluster {
    /// Why the data of a component may be lost, if the description gives a reason.
    pub(crate) fn loss_reason<'a>(&'a self, meta: &'a Meta) -> Option<&'a str> {
        let mut claims = self.recovers.iter();
        let excepted = claims.find_map(|claim| claim.value.except.get(&meta.name.value));
        let cluster_reason = self.may_be_lost.as_ref();
        let stated = meta.may_be_lost.as_ref().or(cluster_reason);
        let stated = stated.map(|set| set.value.as_str());
        stated.or(excepted.map(|set| set.value.as_str()))
    }

    /// Whether the data of a component may be lost.
    pub(crate) fn may_lose_data(&self, meta: &Meta) -> bool {
        self.disposable.is_some() || self.loss_reason(meta).is_some()
    }
}
