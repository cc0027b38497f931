//! What members do with the proxies in front of them: they pause them for a switchover, and write through them as a probe.
//!
//! A proxy takes part by an endpoint named [`ROUTER_ENDPOINT`] or [`POOL_ENDPOINT`], and by an observer that opens its firewall to the members.

use std::any::Any;

use crate::component::monitoring::{Observer, ObserverTarget};
use crate::component::{
    Declaration, Endpoint, EndpointRef, Lowering, Reach, SecretDeclaration, Site,
};
use crate::literal::{Name, SecretName};
use crate::localization::Words;
use crate::model::{ComponentRef, Encryption};
use crate::plan::{
    Body, ClientProbe, ConfigFile, Cost, PlatformService, Rotation, RotationStep, Symbol, Text,
    Workload, checked,
};
use crate::product::postgres::common::{PRIMARY, PostgresRef};
use crate::product::postgres::patroni::Patroni;
use crate::product::postgres::patroni::shared_settings::MOUNT;
use crate::yaml::{Node, map, seq};

/// The control port of a proxy that routes connections.
pub(in crate::product) const ROUTER_ENDPOINT: &str = "switchover-router";
/// The console of a transaction pool.
pub(in crate::product) const POOL_ENDPOINT: &str = "switchover-pool";
/// The variable with the password of both.
pub(in crate::product) const PASSWORD_VARIABLE: &str = "SWITCHOVER_PASSWORD";

const SECRET: &str = "switchover-password";

/// A platform moves its own address of the primary, and cannot be told to wait.
pub(super) fn pauses_clients(patroni: &Patroni, site: &Site<'_>) -> bool {
    (patroni.meta.hosts().len() > 1 || site.description.may_grow())
        && !site.platform_provides(PlatformService::Balancing)
}

pub(super) fn secret(patroni: &Patroni, site: &Site<'_>) -> Option<SecretDeclaration> {
    let purpose = Words::new(
        "pausing the proxies during a switchover",
        "切换主库期间暂停代理",
    );
    pauses_clients(patroni, site).then(|| SecretDeclaration::new(&patroni.meta, SECRET, purpose))
}

/// The password with which this PostgreSQL pauses its proxies; `None` if it does not.
pub(in crate::product) fn password(postgres: &PostgresRef, site: &Site<'_>) -> Option<SecretName> {
    let all = site.description.components.iter();
    let mut all = all.filter_map(|one| (one.as_ref() as &dyn Any).downcast_ref::<Patroni>());
    let patroni = all.find(|one| one.meta.name.value == *postgres.name())?;
    Some(secret(patroni, site)?.name)
}

/// The members come first: the primary restarts last, and so pauses the proxies while both have the old password.
pub(super) fn rotation(patroni: &Patroni, lowering: &Lowering<'_>) -> Option<Rotation> {
    let explanation = Words::new(
        "The proxies restart too, which drops their connections.",
        "各代理也会重启，其连接会断开。",
    );
    let servers =
        super::changes::rotation_servers(std::slice::from_ref(&patroni.meta.name.value), lowering);
    let mut rotation =
        servers.restart_rotation(secret(patroni, &lowering.site)?.name, &explanation);
    rotation.steps.push(RotationStep::RecreateClients);
    Some(rotation)
}

/// Lets the members reach a port of a proxy, as its [`ROUTER_ENDPOINT`] or [`POOL_ENDPOINT`].
pub(in crate::product) fn allow_control_access(
    declaration: &mut Declaration,
    postgres: &PostgresRef,
    proxy: &impl ComponentRef,
    [kind, port]: [&'static str; 2],
) {
    declaration.endpoints.push(Endpoint::new(
        kind,
        "switchover",
        proxy.name().clone(),
        port,
        Reach::Each,
    ));
    let writes = (kind == ROUTER_ENDPOINT).then(|| postgres.primary());
    for endpoint in [EndpointRef::new(proxy, kind)].into_iter().chain(writes) {
        allow_probe_access(declaration, postgres, endpoint);
    }
}

/// Lets the members reach an endpoint. They probe it if it is for writes.
pub(in crate::product) fn allow_probe_access(
    declaration: &mut Declaration,
    postgres: &PostgresRef,
    endpoint: EndpointRef,
) {
    declaration.observers.push(Observer {
        group: postgres.name().clone(),
        scope: ObserverTarget::Endpoint(endpoint),
    });
}

/// The endpoints of proxies that the members may reach.
fn reachable_endpoints<'a>(
    name: &'a Name,
    lowering: &Lowering<'a>,
) -> impl Iterator<Item = &'a EndpointRef> {
    let observers = lowering
        .declarations()
        .flat_map(|(_, declaration)| &declaration.observers);
    observers.filter_map(move |observer| match &observer.scope {
        ObserverTarget::Endpoint(endpoint) if observer.group == *name => Some(endpoint),
        ObserverTarget::Endpoint(_) | ObserverTarget::Metrics | ObserverTarget::Readiness => None,
    })
}

/// The members with the programs for both.
pub(super) fn with_scripts(
    mut members: Workload,
    patroni: &Patroni,
    lowering: &Lowering<'_>,
) -> Workload {
    let Some(secret) = secret(patroni, &lowering.site) else {
        return members;
    };
    let instances = |kind| {
        let endpoints = reachable_endpoints(&patroni.meta.name.value, lowering)
            .filter(|own| own.endpoint == kind);
        let entries = endpoints.filter_map(|endpoint| lowering.entry(endpoint));
        seq(entries.flat_map(|(group, port)| {
            // In the states before, a proxy may not have restarted with its certificate yet.
            let is_tls = lowering.site.encryption(group) == Encryption::Required;
            lowering.peers(group, port).into_iter().map(move |peer| {
                map([("name", peer.name.to_string()), ("host", peer.address)])
                    .with("port", peer.port)
                    .with("tls", is_tls)
            })
        }))
    };
    let proxies = map([
        ("member", Node::str(Symbol::OwnName.token())),
        ("routers", instances(ROUTER_ENDPOINT)),
        ("pools", instances(POOL_ENDPOINT)),
    ]);
    let files = [
        ("proxies.json", Body::json(proxies)),
        (
            "switchover.py",
            Body::Lines(include_str!("switchover.py").into()),
        ),
        ("probe.sh", Body::Lines(include_str!("probe.sh").into())),
    ];
    members.config[0]
        .files
        .extend(files.map(|(name, body)| ConfigFile::new(name, body, Cost::Nothing)));
    members.env.insert(
        checked(PASSWORD_VARIABLE),
        Symbol::Secret(secret.name).into(),
    );
    members
}

/// Each member writes through each kind of proxy, as the owner of a database: through the instance on its host, if there is one.
pub(super) fn probes(patroni: &Patroni, lowering: &Lowering<'_>) -> Vec<ClientProbe> {
    let (name, contents) = (&patroni.meta.name.value, patroni.contents());
    let logins = contents.logins(lowering);
    // One that is moving in refuses writes.
    let mut databases = patroni
        .databases
        .iter()
        .map(|set| &set.value)
        .filter(|item| item.source.is_none());
    let login = databases.find_map(|database| {
        let (role, variable, _) = logins
            .iter()
            .find(|(role, ..)| role == contents.owner(database).as_str())?;
        Some([role.as_str(), database.name.as_str(), variable.as_str()])
    });
    let Some(login) = login else {
        return Vec::new();
    };
    let writable = reachable_endpoints(name, lowering)
        .filter(|item| item.endpoint == POOL_ENDPOINT || item.endpoint == PRIMARY);
    let entries: std::collections::BTreeSet<_> = writable
        .filter_map(|endpoint| lowering.entry(endpoint))
        .collect();
    let mut probes = Vec::new();
    for (group, port) in entries {
        let proxies = lowering.members(group);
        for (member, other) in lowering.members(name).iter().zip(proxies.iter().cycle()) {
            let proxy = proxies
                .iter()
                .find(|proxy| proxy.host == member.host)
                .unwrap_or(other);
            let (script, address) = (
                format!("{MOUNT}/probe.sh"),
                lowering.peer(group, proxy, port).to_string(),
            );
            probes.push(ClientProbe {
                component: name.clone(),
                description: format!("a write through {group}"),
                member: member.clone(),
                is_on_host: false,
                command: ["sh", &script, &address]
                    .into_iter()
                    .chain(login)
                    .map(Text::literal)
                    .collect(),
            });
        }
    }
    probes
}
