//! Checks `pg_hba` in the plan: which connections it admits, and which it refuses.

use std::collections::BTreeMap;

use crate::component::{Check, Rule};
use crate::literal::Cidr;
use crate::plan::{Body, ExternalClients, Member, Plan, Workload};
use crate::product::postgres::common::SQL;
use crate::product::postgres::patroni::configuration::FILE;
use crate::report::Report;
use crate::yaml::Node;

pub(in crate::product::postgres) const ACCESS: Rule = Rule {
    code: "L0701",
    ensures: "Ensure pg_hba admits the PostgreSQL members and their clients, and rejects logins without a password.",
    explain: r"PostgreSQL checks each connection against `pg_hba`, and refuses it when no line allows it. Without a line
for the member's own host, the very first start fails, and Patroni deletes the new cluster. Without lines for other
members, replicas cannot replicate from the primary. Without lines for clients, applications cannot connect. A line for all
addresses, or with `trust`, admits everyone who reaches the port. Only `.open_to(…)` can ask for all addresses.

The compiler computes the list from the declared connections. This rule reads the finished list from the plan and checks
it independently. If the rule fails, the compiler has a bug: please report it.",
    source: "PostgreSQL 16, pg_hba.conf; seen: Patroni 3.2.0 without a line for 127.0.0.1 fails to bootstrap",
    check: Check::Planned(check_access),
};

fn check_access(plan: &Plan, report: &mut Report) {
    for workload in &plan.workloads {
        let Some(list) = access_list(workload) else {
            continue;
        };
        let Some(origin) = workload.members.first().map(|member| member.origin.clone()) else {
            continue;
        };
        for error in errors(plan, workload, &list) {
            report.push(
                ACCESS
                    .error(format!("the pg_hba of `{}` {error}", workload.name))
                    .primary(origin.clone(), "its members are placed here")
                    .help("report this bug in the compiler, together with the description"),
            );
        }
    }
}

/// The lines of `pg_hba`, for workloads with a configuration file of Patroni.
fn access_list(workload: &Workload) -> Option<Vec<&str>> {
    let files = workload.config.iter().flat_map(|dir| &dir.files);
    let body = files
        .filter(|file| file.name == FILE)
        .find_map(|file| match &file.body {
            Body::Yaml(tree) => Some(tree.node()),
            Body::Lines(_)
            | Body::Commented(..)
            | Body::Plain(_)
            | Body::Xml(_)
            | Body::Verbatim(_)
            | Body::Json(_) => None,
        })?;
    let Some(Node::Seq(lines)) = body.get("postgresql").and_then(|node| node.get("pg_hba")) else {
        return Some(Vec::new());
    };
    Some(
        lines
            .iter()
            .map(|line| match line {
                Node::Str(text) => text.as_str(),
                // Not a valid line, which is reported as a mistake.
                Node::Null
                | Node::Bool(_)
                | Node::Int(_)
                | Node::Block(_)
                | Node::Seq(_)
                | Node::Map(_) => "",
            })
            .collect(),
    )
}

fn errors(plan: &Plan, workload: &Workload, texts: &[&str]) -> Vec<String> {
    let mut errors = Vec::new();
    let mut lines = Vec::new();
    for text in texts {
        match HbaLine::parse(text) {
            Some(line) => lines.push(line),
            None => errors.push(format!("has an invalid line: `{text}`")),
        }
    }
    // `L0114` warns of that. The members' own roles are never meant by it.
    let is_public = plan.ingress.iter().any(|opening| {
        let is_all =
            matches!(opening.from, ExternalClients::Network(network) if network.prefix() == 0);
        is_all && opening.group == workload.name && opening.port == SQL
    });
    let open = |line: &&HbaLine<'_>| {
        let source = line.source.parse::<Cidr>();
        let is_meant =
            is_public && !matches!(line.role, "all" | "postgres" | "replicator" | "rewind");
        matches!(line.source, "all" | "samenet")
            || source.is_ok_and(|source| source.prefix() == 0 && !is_meant)
            || matches!(line.method, "trust" | "password")
    };
    let open = lines.iter().filter(open);
    errors.extend(open.map(|line| format!("admits everyone as `{}`", line.role)));
    for (databases, role) in [("all", "postgres"), ("replication", "replicator")] {
        let own = |line: &HbaLine<'_>| {
            matches!(line.kind, "host" | "hostssl")
                && line.databases == databases
                && line.role == role
                && line.is_local()
        };
        if !lines.iter().any(own) {
            errors.push(format!("refuses `{role}` from the member's own host"));
        }
    }
    // A host may connect from any of its addresses, and only the target knows which one. On a network of its own, a
    // member may also connect from any address of that network.
    let from = |member: &Member, line: &HbaLine<'_>| {
        let Ok(source) = line.source.parse::<Cidr>() else {
            return false;
        };
        if let Some(own) = plan.member_network {
            return source.contains(own.network()) && source.contains(own.broadcast());
        }
        let host = plan.inventory.host_named(&member.host);
        let mut addresses = host.iter().flat_map(|host| &host.addresses);
        addresses.any(|address| {
            // On one engine, members get addresses of the network itself, and not of the ranges that are routed to it.
            let bridge = plan.inventory.bridge(&address.network);
            source.contains(address.ip)
                || bridge.is_some_and(|(range, _)| {
                    source.contains(range.network()) && source.contains(range.broadcast())
                })
        })
    };
    for member in &workload.members {
        for role in ["replicator", "rewind"] {
            let admits = |line: &HbaLine<'_>| line.role == role && from(member, line);
            if !lines.iter().any(admits) {
                errors.push(format!("refuses `{role}` from `{}`", member.name));
            }
        }
    }
    let clients = plan
        .flows
        .iter()
        .filter(|flow| flow.to == workload.name && flow.port == SQL && flow.from != workload.name)
        .filter_map(|flow| plan.workload(&flow.from))
        .flat_map(|client| &client.members);
    lines.retain(|line| !matches!(line.role, "postgres" | "replicator" | "rewind"));
    // A large cluster has a line for each of its many clients.
    let by_source: BTreeMap<&str, &HbaLine<'_>> =
        lines.iter().map(|line| (line.source, line)).collect();
    for client in clients {
        let own = by_source.get(format!("{}/32", client.address).as_str());
        let mut lines = own.copied().into_iter().chain(&lines);
        if !lines.any(|line| from(client, line)) {
            errors.push(format!("refuses connections from `{}`", client.name));
        }
    }
    errors
}

/// One line of the access list, as PostgreSQL reads it.
struct HbaLine<'a> {
    kind: &'a str,
    databases: &'a str,
    role: &'a str,
    /// Empty for the local socket.
    source: &'a str,
    method: &'a str,
}

impl<'a> HbaLine<'a> {
    fn parse(text: &'a str) -> Option<Self> {
        let mut fields: Vec<&str> = text.split_whitespace().collect();
        // A line for the local socket has no source.
        if fields.len() == 4 && fields[0] == "local" {
            fields.insert(3, "");
        }
        let [kind, databases, role, source, method]: [&str; 5] = fields.try_into().ok()?;
        Some(Self {
            kind,
            databases,
            role,
            source,
            method,
        })
    }

    fn is_local(&self) -> bool {
        matches!(self.source, "samehost" | "127.0.0.1/32")
    }
}
