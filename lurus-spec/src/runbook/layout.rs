//! The page that all targets share: hosts, allowed connections, fault tolerance, and backup
//! coverage.
//!
//! In: facts and phrases. Out: blocks.

use std::collections::{BTreeMap, BTreeSet};

use crate::check::loss::{ServingCondition, SurvivalRow, client_conditions};
use crate::literal::Name;
use crate::markdown::{Block, Markdown};
use crate::plan::{Edge, ExternalClients, Kind, Plan, PortName};
use crate::runbook::blocks::{heading, item_with_names, name_list, sentence, table_header};
use crate::runbook::pages::{PageContext, dependents_anchor};
use crate::runbook::phrases::Phrases;
use crate::runbook::{Facts, encryption, recovery};

pub(super) fn page(context: &PageContext<'_>) -> Vec<Block> {
    let (facts, phrases) = (context.facts, context.phrases);
    let mut blocks = context.page_header(phrases.layout);
    blocks.extend(hosts_section(facts, phrases));
    blocks.extend(flows_section(facts, phrases));
    blocks.extend(encryption::encryption_section(facts, phrases));
    blocks.extend(fault_tolerance_section(facts, phrases));
    blocks.extend(dependents_section(facts, phrases));
    blocks.extend(recovery::recovery_section(facts, phrases));
    blocks
}

/// Networks, and hosts with their addresses and members.
fn hosts_section(facts: &Facts<'_>, phrases: &Phrases) -> Vec<Block> {
    let plan = facts.plan();
    let inventory = &plan.inventory;
    let networks = inventory.networks();
    let mut hosts_head = table_header(phrases.hosts_header);
    let named = networks.iter().map(|network| {
        let (name, range) = (network.name.as_str(), network.cidr.to_string());
        Markdown::text(match network.router() {
            Some(gateway) => (phrases.network_header)(name, &range, &gateway.to_string()),
            None => format!("{name} ({range})"),
        })
    });
    hosts_head.extend(named);
    let mut members_by_host: BTreeMap<&str, Vec<&Name>> = BTreeMap::new();
    for (_, member) in plan
        .members()
        .filter(|(workload, _)| workload.kind == Kind::Service)
    {
        let names = members_by_host.entry(member.host.as_str()).or_default();
        names.push(&member.name);
    }
    let hosts = inventory.hosts().iter().map(|host| {
        let zone = host.zone.as_ref();
        let size = format!("{} vCPU, {}, {}", host.cores, host.memory, host.disk);
        let mut row = vec![
            Markdown::text(&host.name),
            zone.map_or_else(Markdown::default, Markdown::text),
            Markdown::text(size),
        ];
        row.extend(networks.iter().map(|network| {
            let address = host.address_on(&network.name);
            address.map_or_else(Markdown::default, |address| Markdown::text(address.ip))
        }));
        row
    });
    let members = inventory.hosts().iter().filter_map(|host| {
        let title = format!("{}{}", Markdown::text(&host.name), phrases.colon);
        Some(item_with_names(
            &title,
            members_by_host.get(host.name.as_str())?,
        ))
    });
    let mut blocks = vec![
        heading(2, phrases.hosts),
        Block::Table(hosts_head, hosts.collect()),
    ];
    if !members_by_host.is_empty() {
        blocks.extend([
            sentence(phrases.members_intro),
            Block::List(members.collect()),
        ]);
    }
    blocks
}

/// One row for each connection, by client: an operator asks what somebody must reach.
fn flows_section(facts: &Facts<'_>, phrases: &Phrases) -> Vec<Block> {
    let plan = facts.plan();
    let mut table = Connections::default();
    let numbers_of = |plan: &Plan, group: &Name, port: &str| {
        let workload = plan.workload(group).into_iter();
        let members = workload.flat_map(|workload| &workload.members);
        let numbers: BTreeSet<_> = members.filter_map(|member| member.port(port)).collect();
        let numbers: Vec<String> = numbers.iter().map(ToString::to_string).collect();
        Markdown::text(format!("{port} {}", numbers.join(phrases.comma)))
    };
    let numbered = |group: &Name, port: &str| numbers_of(plan, group, port);
    for ingress in &plan.ingress {
        let from = match &ingress.from {
            ExternalClients::Anyone => phrases.anyone.to_owned(),
            ExternalClients::Network(network) => (phrases.network)(&network.to_string()),
        };
        let port = numbered(&ingress.group, &ingress.port);
        table.add(Markdown::text(from), Markdown::text(&ingress.group), port);
    }
    // If the target provides the edge, users reach the services behind it through the platform.
    for part in facts.target_pages {
        let groups: BTreeSet<(&Name, &PortName)> =
            part.plan.edges.iter().flat_map(Edge::groups).collect();
        let from = Markdown::code(part.target.name()).to_string();
        let from = Markdown::raw((phrases.by_platform)(&from));
        for (group, port) in groups {
            let port = numbers_of(part.plan, group, port);
            table.add(from.clone(), Markdown::text(group), port);
        }
    }
    for flow in &plan.flows {
        let to = match flow.from == flow.to {
            true => Markdown::text(phrases.peers),
            false => Markdown::text(&flow.to),
        };
        table.add(
            Markdown::text(&flow.from),
            to,
            numbered(&flow.to, &flow.port),
        );
    }
    for egress in &plan.egress {
        let (from, to) = (
            Markdown::text(&egress.from),
            Markdown::text(&egress.to.host),
        );
        table.add(from, to, Markdown::text(egress.to.port));
    }
    for egress in &plan.egress_networks {
        let to = match egress.to.prefix() {
            0 => phrases.any_external_address.to_owned(),
            32 => egress.to.network().to_string(),
            _ => (phrases.network)(&egress.to.to_string()),
        };
        let from = Markdown::text(&egress.from);
        table.add(from, Markdown::text(to), Markdown::text(egress.port));
    }
    vec![
        heading(2, phrases.flows),
        sentence(phrases.flows_intro),
        Block::Table(table_header(phrases.flows_header), table.rows(phrases)),
    ]
}

/// Connections by client and server.
#[derive(Default)]
struct Connections {
    /// In the order in which the clients were added.
    clients: Vec<Markdown>,
    servers: BTreeMap<Markdown, Vec<(Markdown, Vec<Markdown>)>>,
}

impl Connections {
    fn add(&mut self, from: Markdown, to: Markdown, port: Markdown) {
        if !self.servers.contains_key(&from) {
            self.clients.push(from.clone());
        }
        let servers = self.servers.entry(from).or_default();
        match servers.iter_mut().find(|(known, _)| *known == to) {
            Some((_, ports)) => ports.push(port),
            None => servers.push((to, vec![port])),
        }
    }

    fn rows(mut self, phrases: &Phrases) -> Vec<Vec<Markdown>> {
        let mut rows = Vec::new();
        for client in self.clients {
            for (server, ports) in self.servers.remove(&client).unwrap_or_default() {
                let ports = Markdown::joined(ports, phrases.comma);
                let server = Markdown::raw(format!("{server} ({ports})"));
                rows.push(vec![client.clone(), server]);
            }
        }
        rows
    }
}

/// The fault tolerance of each component.
fn fault_tolerance_section(facts: &Facts<'_>, phrases: &Phrases) -> Vec<Block> {
    let claims = &facts.checked.cluster.survives;
    let mut blocks = vec![heading(2, phrases.survival)];
    if claims.is_empty() {
        blocks.push(sentence(phrases.no_claim));
    } else {
        blocks.push(sentence(phrases.claims));
        let items = claims.iter().map(|claim| {
            let time = claim.value.within.as_ref();
            let except: Vec<&Name> = claim.value.except.iter().collect();
            let mut claim = (phrases.claim)(&claim.value);
            claim.extend(time.map(|time| (phrases.failover_time)(&time.value.to_string())));
            let claim = Markdown::text(claim);
            if except.is_empty() {
                return claim;
            }
            let except = name_list(phrases, &except).to_string();
            Markdown::raw((phrases.accepted_exceptions)(&claim.to_string(), &except))
        });
        blocks.push(Block::List(items.collect()));
        blocks.extend(client_requirements(facts, phrases));
    }
    blocks.push(sentence(phrases.survival_intro));
    blocks.extend(recovery::no_backups_note(facts, phrases));
    let zoned = facts.survival.iter().any(|row| row.zones.is_some());
    // Without zones in the inventory, their column says nothing.
    let columns = |mut cells: Vec<Markdown>| {
        if !zoned {
            cells.remove(3);
        }
        cells
    };
    let rows = facts.survival.iter().map(|row| {
        let conditions = row.conditions.iter().map(|condition| {
            let ServingCondition {
                description,
                minimum,
                total,
            } = condition;
            Markdown::text((phrases.serves_with)(
                phrases.localize(description),
                *minimum,
                *total,
            ))
        });
        let without = (!row.optional_dependencies.is_empty()).then(|| {
            let without = name_list(phrases, &row.optional_dependencies).to_string();
            Markdown::raw((phrases.optional_dependencies)(&without))
        });
        columns(vec![
            Markdown::text(&row.component),
            Markdown::joined(conditions.chain(without), phrases.semicolon),
            Markdown::text(row.hosts),
            row.zones.map_or_else(Markdown::default, Markdown::text),
            stopped_by(phrases, row),
        ])
    });
    let head = columns(table_header(phrases.survival_header));
    blocks.push(Block::Table(head, rows.collect()));
    blocks
}

/// What applications have to set for the claimed time, by the server that they use.
fn client_requirements(facts: &Facts<'_>, phrases: &Phrases) -> Vec<Block> {
    let conditions = client_conditions(&facts.checked.site, &facts.checked.declarations);
    let mut by_server: BTreeMap<(&Name, &str), Vec<&Name>> = BTreeMap::new();
    for it in &conditions {
        let clients = by_server.entry((it.server, phrases.localize(&it.setting)));
        clients.or_default().push(it.client);
    }
    if by_server.is_empty() {
        return Vec::new();
    }
    let items = by_server.into_iter().map(|((server, setting), clients)| {
        item_with_names(
            &(phrases.client_setting)(server.as_str(), setting),
            &clients,
        )
    });
    vec![
        sentence(phrases.clients_intro),
        Block::List(items.collect()),
    ]
}

/// What stops with each component.
fn dependents_section(facts: &Facts<'_>, phrases: &Phrases) -> Vec<Block> {
    let mut items = Vec::new();
    for row in facts.survival {
        if !row.needed_by.is_empty() {
            let anchor = Markdown::anchor(dependents_anchor(&row.component));
            let title = format!("{anchor}{}{}", row.component, phrases.colon);
            items.push(item_with_names(&title, &row.needed_by));
        }
    }
    if items.is_empty() {
        return Vec::new();
    }
    vec![sentence(phrases.dependents_intro), Block::List(items)]
}

fn stopped_by(phrases: &Phrases, row: &SurvivalRow) -> Markdown {
    let Some(stopped) = &row.stopped_by else {
        return Markdown::text(phrases.no_loss);
    };
    let ServingCondition {
        description,
        minimum,
        total,
    } = &stopped.condition;
    let (description, counts) = (
        phrases.localize(description),
        [stopped.survivors, *total, *minimum],
    );
    let cause = stopped.cause.as_ref().map(Name::as_str);
    Markdown::text((phrases.stopped_by)(
        &stopped.hosts,
        cause,
        description,
        counts,
    ))
}
