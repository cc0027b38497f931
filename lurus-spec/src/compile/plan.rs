//! From declarations to a plan.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::check::loss::{all_needs, site_routes};
use crate::compile::data_settings::data_settings;
use crate::compile::unsupported;
use crate::component::pushed_images::{is_pushed_pin, use_pushed_images};
use crate::component::{Checked, Declarations, Group, Lowering, Speaks, Survival, declaration_of};
use crate::literal::{Name, SecretName};
use crate::localization::Words;
use crate::model::{RegistryLogin, Setting};
use crate::plan::condition::Condition;
use crate::plan::data_secrets::DataSecrets;
use crate::plan::{
    self, ClientAccess, DeclaredGroup, Details, DriftCheck, Edge, EncryptionState, FloatingIp,
    HostService, Plan, Platform, PlatformService, Rotation, Scrape, ScrapeSubject, Secret,
    StartStep, Workload, missing_from, sorted_unique,
};

/// Lowers a checked cluster for one target. Cannot fail: what cannot be lowered was refused by the checks.
pub fn lower(checked: &Checked<'_>, target: &dyn Platform) -> Plan {
    let mut lowering = Lowering::new(checked.site, target, &checked.declarations);
    let mut workloads: Vec<Workload> = Vec::new();
    let mut host_services: Vec<HostService> = Vec::new();
    let mut client_access: Vec<ClientAccess> = Vec::new();
    let (mut settings, mut operations) = (BTreeMap::new(), BTreeMap::new());
    let (mut drift_checks, mut rotations) = (BTreeMap::new(), fixed_key_rotations(checked));
    for component in &checked.components {
        let own = component.rotations(&lowering).into_iter();
        rotations.extend(own.map(|rotation| (rotation.secret.clone(), rotation)));
    }
    lowering.data_secrets = data_secrets(checked, &rotations);
    let mut encryption_states = BTreeMap::new();
    for component in &checked.components {
        let name = &component.meta().name.value;
        if checked.cluster.tls_support(*component) == Speaks::Tls {
            let state = checked.site.encryption(name);
            let steps = component.encryption_steps(&lowering);
            encryption_states.insert(name.clone(), EncryptionState { state, ..steps });
        }
        let mut own = component.lower(&lowering);
        if target.sets_up_hosts() {
            crate::product::relax_health_checks(
                *component,
                &mut own,
                lowering.site.description.may_grow(),
            );
        }
        workloads.extend(own);
        host_services.extend(component.host_services(&lowering));
        client_access.extend(component.client_access(&lowering));
        settings.insert(name.clone(), component.settings());
        operations.insert(name.clone(), component.operations(&lowering));
        drift_checks.insert(name.clone(), component.drift_checks(&lowering));
    }
    workloads.sort_by(|a, b| a.name.cmp(&b.name));
    // A component may change the workload of another, so all have to exist first.
    let mut details = Details {
        workloads,
        ..Details::default()
    };
    for component in &checked.components {
        component.lower_details(&lowering, &mut details);
        let name = &component.meta().name.value;
        let data_options = data_settings(*component, &checked.cluster.inventory).into_iter();
        let data_options = data_options.map(|(option, value)| (name.clone(), option, value));
        details.data_settings.extend(data_options);
    }
    let mut workloads = details.workloads;
    let mut inventory = checked.cluster.inventory.clone();
    // A laptop may have another architecture, and no login to the registry.
    inventory.retain_images(|pin| target.is_production() || !is_pushed_pin(pin.name.as_str()));
    use_pushed_images(&inventory, &mut workloads);
    details.probes.sort_by(|a, b| a.component.cmp(&b.component));
    for workload in &mut workloads {
        workload.internal.probe_headers = lowering.probe_headers(&workload.name);
        if workload.resizing.is_none() {
            workload.resizing = workload.membership.default_resizing();
        }
    }
    let unknown = details.unknown_workloads.into_iter();
    let order = start_order(checked, &workloads);
    host_services.sort_by(|a, b| a.member.name.cmp(&b.member.name));
    client_access.sort_by(|a, b| (a.protocol, &a.component).cmp(&(b.protocol, &b.component)));
    let declarations = checked.declarations.values();
    let tell_differences = checked.declarations.iter().filter(|(_, declaration)| {
        let mut metrics = declaration.metrics.iter();
        metrics.any(|metrics| metrics.catalog.family(DriftCheck::SERIES).is_some())
    });
    let ingress = declarations.flat_map(|declaration| &declaration.ingress);
    let operators = checked.cluster.operators.iter();
    // A developer's Docker has its own logins.
    let logins = match target.is_production() {
        true => checked.cluster.logins.as_slice(),
        false => &[],
    };
    Plan {
        unsupported: unsupported::unsupported(
            checked.cluster,
            &settings,
            &workloads,
            &host_services,
            target,
        ),
        cluster: checked.cluster.known_as().value.clone(),
        folder: checked.cluster.name.value.clone(),
        prefix: checked.cluster.identity().prefix.clone(),
        inventory,
        journal_size: checked.cluster.journal_size(),
        storage_class: checked.cluster.storage_class.clone().map(|set| set.value),
        delegated: lowering.delegated(),
        fallback_proxies: lowering.fallback_proxies(),
        member_network: target.member_network(&checked.cluster.inventory),
        shares_addresses: target.shares_addresses(),
        workloads,
        declared_groups: declared_groups(checked),
        host_services,
        floating_ips: floating_addresses(checked),
        flows: lowering.flows().to_vec(),
        ingress: sorted_unique(ingress.cloned()),
        operators: sorted_unique(operators.map(|network| network.value)),
        scrapes: scrapes(checked),
        collectors: checked.cluster.collectors_on(target).cloned(),
        edges: edges(checked, &lowering),
        egress: lowering.egress(),
        egress_networks: lowering.egress_networks(),
        secrets: secrets(checked, logins),
        registry_logins: logins.iter().map(|set| set.value.clone()).collect(),
        settings,
        client_access,
        connection_files: checked.cluster.with_connection_files(),
        order,
        calls: calls(checked),
        site_routes: site_routes(&checked.site),
        operations,
        drift_checks,
        drift_exporters: tell_differences.map(|(name, _)| name.clone()).collect(),
        rotations,
        encryption_states,
        platform_provided: platform_provided(checked),
        survival_conditions: conditions(checked),
        data_secrets: lowering.data_secrets.clone(),
        temporary_logins: details.temporary_logins,
        unreachable_stores: super::unreachable::unreachable(checked),
        automations: details.automations,
        probes: details.probes,
        served_details: lowering.served_details(),
        facts: details.facts,
        client_routes: details.client_routes,
        data_settings: details.data_settings,
        unknown_workloads: unknown.map(|(name, (origin, _))| (name, origin)).collect(),
    }
}

/// A pooler or a balancer is followed by the endpoint that is called, because it may have other stores behind other endpoints.
fn calls(checked: &Checked<'_>) -> BTreeMap<Name, BTreeSet<Name>> {
    let declarations = &checked.declarations;
    let needs = all_needs(declarations);
    let callers = checked.components.iter().filter(|component| {
        let role = component.http_role();
        role.is_application || role.sites.iter().any(|site| site.name.is_none())
    });
    let calls = callers.filter_map(|component| {
        let name = &component.meta().name.value;
        let backend = declarations.get(name)?.required_needs().filter_map(|need| {
            let server = declarations.get(&need.endpoint.component)?;
            let backend = server.endpoint(&need.endpoint.endpoint)?.backend.as_ref()?;
            Some(&backend.component)
        });
        let called = needs.get(name)?.iter().copied().chain(backend);
        Some((name.clone(), called.cloned().collect()))
    });
    calls.collect()
}

/// Each component in start order, after its dependencies.
fn start_order(checked: &Checked<'_>, workloads: &[Workload]) -> Vec<StartStep> {
    let components = checked.components.iter();
    let observers: BTreeSet<&Name> = components
        .filter(|component| component.collects_metrics() || !component.backs_up().is_empty())
        .map(|component| &component.meta().name.value)
        .collect();
    let needs = all_needs(&checked.declarations).into_iter();
    let steps = needs.map(|(component, needs)| StartStep {
        component: component.clone(),
        after: needs.into_iter().cloned().collect(),
        watches: observers.contains(component),
    });
    let mut steps: Vec<StartStep> = steps.collect();
    plan::order_after_volume_owners(&mut steps, workloads);
    plan::order_after_migrations(&mut steps, workloads);
    plan::order(steps)
}

/// All floating addresses, including those that the platform moves: names still refer to them.
fn floating_addresses(checked: &Checked<'_>) -> Vec<FloatingIp> {
    let site = &checked.site;
    let left = checked.cluster.components.iter().filter(|component| {
        site.platform_provided(&component.meta().name.value)
            == Some(PlatformService::VirtualAddress)
    });
    let left = left.flat_map(|component| component.declare(site).floating_addresses);
    let declarations = checked.declarations.values();
    let own = declarations.flat_map(|declaration| declaration.floating_addresses.iter().cloned());
    sorted_unique(own.chain(left))
}

fn platform_provided(checked: &Checked<'_>) -> BTreeMap<Name, PlatformService> {
    let all = checked.cluster.components.iter();
    all.filter_map(|component| {
        let name = &component.meta().name.value;
        Some((name.clone(), checked.site.platform_provided(name)?))
    })
    .collect()
}

/// The routes of edge components that the platform replaces.
fn edges(checked: &Checked<'_>, lowering: &Lowering<'_>) -> Vec<Edge> {
    let left = || {
        let all = checked.cluster.components.iter();
        let metas = all.map(|component| (component, &component.meta().name));
        metas.filter(|(_, name)| checked.site.platform_provided(&name.value).is_some())
    };
    let absent: Declarations = left()
        .map(|(component, name)| {
            let declaration = declaration_of(component.as_ref(), &checked.site);
            (name.value.clone(), Arc::new(declaration))
        })
        .collect();
    let mut edges: Vec<Edge> = left()
        .filter_map(|(_, name)| {
            let edge = absent.get(&name.value)?.edge.as_ref()?;
            Some(lowering.edge(&name.value, &name.origin, edge, &absent))
        })
        .collect();
    edges.sort_by(|a, b| a.component.cmp(&b.component));
    edges
}

fn scrapes(checked: &Checked<'_>) -> Vec<Scrape> {
    let declarations = checked.declarations.values();
    let mut scrapes: Vec<Scrape> = declarations
        .flat_map(|declaration| &declaration.metrics)
        .map(|metrics| Scrape {
            job: metrics.job.clone(),
            group: metrics.group.clone(),
            port: metrics.port.clone(),
            path: metrics.path,
            parameters: metrics.parameters.clone(),
            subject: match (&metrics.probe_target, &metrics.sidecar_of) {
                (Some(asked), _) => ScrapeSubject::Probed {
                    group: asked.group.clone(),
                    port: asked.port.clone(),
                    scheme: asked.scheme,
                },
                (None, Some(beside)) => ScrapeSubject::Colocated(beside.clone()),
                (None, None) => ScrapeSubject::Itself,
            },
        })
        .collect();
    scrapes.sort_by(|a, b| a.job.cmp(&b.job));
    scrapes
}

fn conditions(checked: &Checked<'_>) -> Vec<Condition> {
    let mut conditions = Vec::new();
    for (component, declaration) in checked.declarations.iter() {
        conditions.extend(declaration.survival.iter().map(|survival| Condition {
            component: component.clone(),
            what: survival.what.to_string(),
            of: survival.of.clone(),
            minimum: survival.minimum,
        }));
    }
    conditions
}

fn declared_groups(checked: &Checked<'_>) -> BTreeMap<Name, DeclaredGroup> {
    let mut declared = BTreeMap::new();
    for component in &checked.components {
        let name = &component.meta().name;
        let Some(declaration) = checked.declarations.get(&name.value) else {
            continue;
        };
        for group in declaration.groups.iter().filter(|group| !group.on_host) {
            let members = group.members.iter().filter_map(|member| {
                let host = checked.site.host(member.host)?;
                Some((member.name.clone(), (host.name.clone(), member.memory)))
            });
            let of = DeclaredGroup {
                component: name.value.clone(),
                members: members.collect(),
                tolerated_failures: tolerated_failures(group, &declaration.survival),
                origin: name.origin.clone(),
            };
            declared.insert(group.name.clone(), of);
        }
    }
    declared
}

/// How many members of a group, in any combination, may be down at once: as many as the strictest condition of the
/// component and a majority of a quorum allow, and always at least one.
fn tolerated_failures(group: &Group, conditions: &[Survival]) -> usize {
    let members = &group.members;
    let counted = conditions.iter().flat_map(|condition| &condition.of);
    let foreign = missing_from(counted, members.iter().map(|member| &member.name));
    let majority = group.quorum.map(|_| members.len() / 2 + 1);
    let counted = conditions.iter().filter_map(|condition| {
        let names = condition.of.iter();
        let others = names.filter(|name| foreign.contains(name)).count();
        (others < condition.of.len()).then(|| {
            // All other groups count as up: a change affects only this group.
            let own = condition.of.len() - others;
            own.saturating_sub(condition.minimum.saturating_sub(others))
        })
    });
    let quorum_tolerance = majority.map(|needed| members.len() - needed);
    let all_but_one = members.len().saturating_sub(1);
    let allowed = counted.chain(quorum_tolerance);
    allowed.fold(all_but_one, usize::min)
}

/// A rotation without steps for each key that must keep its value.
fn fixed_key_rotations(checked: &Checked<'_>) -> BTreeMap<SecretName, Rotation> {
    let keys = checked.cluster.keys.iter();
    let fixed = keys.filter(|(_, key)| !key.is_rotated).map(|(secret, _)| {
        let rotation = Rotation {
            secret: secret.clone(),
            explanation: Words::new(
                "The description marks this key as never rotated: another key cannot decrypt what the application has stored. Keep a copy of it outside the cluster, because a restored backup needs it too.",
                "描述中将该密钥标记为永不轮换：其他密钥无法解密应用已保存的数据。请在集群之外另存一份，因为恢复的备份同样需要它。",
            ),
            steps: Vec::new(),
        };
        (secret.clone(), rotation)
    });
    fixed.collect()
}

fn data_secrets(checked: &Checked<'_>, rotations: &BTreeMap<SecretName, Rotation>) -> DataSecrets {
    let variable = |secret: &SecretName| secret.env_name().to_string();
    let is_fixed = |secret: &&SecretName| {
        let rotation = rotations.get(*secret);
        rotation.is_none_or(|rotation| rotation.steps.is_empty())
    };
    let mut found = DataSecrets::default();
    let of_components = checked.declarations.values().flat_map(|own| &own.keys);
    let keys = checked.cluster.keys.keys().chain(of_components);
    found.keys.extend(keys.map(variable));
    let stores = Vec::from_iter(checked.components.iter().flat_map(|one| one.backs_up()));
    for component in &checked.components {
        let name = &component.meta().name.value;
        let declared = checked.declarations.get(name).into_iter();
        let in_data = declared.flat_map(|declaration| &declaration.data_secrets);
        if !component.backs_up().is_empty() {
            found.passphrases.extend(in_data.map(variable));
        } else if stores.contains(&name) {
            found.keys.extend(in_data.filter(is_fixed).map(variable));
        }
    }
    found
}

fn secrets(checked: &Checked<'_>, logins: &[Setting<RegistryLogin>]) -> Vec<Secret> {
    let cluster = &checked.cluster.name.value;
    let key = |name: &SecretName| checked.cluster.keys.get(name);
    let cluster_secrets = checked.cluster.secrets.iter().map(|secret| Secret {
        name: secret.value.clone(),
        purpose: Words::new("declared by the cluster", "由集群声明"),
        given: checked.cluster.given.get(&secret.value).cloned(),
        form: key(&secret.value).and_then(|key| key.format),
        is_stored_in_data: key(&secret.value).is_some_and(|key| !key.is_rotated),
        owner: cluster.clone(),
        origin: secret.origin.clone(),
    });
    let of_components = checked
        .declarations
        .iter()
        .flat_map(|(component, declaration)| {
            declaration.secrets.iter().map(|secret| Secret {
                name: secret.name.clone(),
                purpose: secret.purpose.clone(),
                given: declaration.given.get(&secret.name).cloned(),
                form: None,
                is_stored_in_data: declaration.data_secrets.contains(&secret.name),
                owner: component.clone(),
                origin: secret.origin.clone(),
            })
        });
    let passwords = logins.iter().map(|Setting { value, origin }| {
        let (registry, user) = (&value.registry, &value.user);
        Secret {
            name: value.password.clone(),
            purpose: Words::new(
                format!("pulls images from {registry}; the next rollout uses a new value"),
                format!("用于从 {registry} 拉取镜像；新值在下一次 rollout 时生效"),
            ),
            given: Some(Words::new(
                format!("the password or token of {user} at {registry}"),
                format!("{user} 在 {registry} 的口令或令牌"),
            )),
            form: None,
            is_stored_in_data: false,
            owner: cluster.clone(),
            origin: origin.clone(),
        }
    });
    let mut secrets: Vec<Secret> = cluster_secrets
        .chain(of_components)
        .chain(passwords)
        .collect();
    secrets.sort();
    secrets
}
