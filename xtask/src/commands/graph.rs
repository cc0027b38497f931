//! `graph`: draws the connections of a cluster as Mermaid text or SVG.

use std::collections::{BTreeMap, BTreeSet};

use clap::Args;
use lurus_spec::check::check;
use lurus_spec::component::Cluster;
use lurus_spec::literal::Name;
use lurus_spec::plan::{Kind, Plan, Workload};
use lurus_spec::runbook::topology::topology_svg;

use crate::repo::description::{self, Warnings};
use crate::repo::workspace::Workspace;
use crate::system::outcome::{Failure, Verdict};
use crate::system::terminal::{pluralize, print};

/// Draw which components connect to each other, as Mermaid text
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask graph shop > shop.mmd
  cargo xtask graph shop --svg > shop.svg

GitHub, GitLab and many editors draw the text if it is in a code block of the language `mermaid`.")]
pub(crate) struct Arguments {
    /// The cluster's name
    cluster: String,
    /// Print an SVG image instead, which also shows the members on each host
    #[arg(long)]
    svg: bool,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let description = description::compiled(workspace, Some(&arguments.cluster), Warnings::Hidden)?;
    let clusters = description::clusters(workspace, Some(&arguments.cluster))?;
    for (cluster, compiled) in clusters.iter().zip(&description.compiled) {
        // Flows are the same in every target.
        if let Some(plan) = compiled.plans.values().next() {
            if arguments.svg {
                let checked = check(cluster).expect("it has compiled");
                print(&topology_svg(&checked, plan))?;
            } else {
                print(&mermaid(cluster, plan))?;
            }
        }
    }
    Ok(Verdict::Success)
}

/// A box for each component with its workloads in it, and an arrow for each pair of workloads that connect.
fn mermaid(cluster: &Cluster, plan: &Plan) -> String {
    let kinds: BTreeMap<&Name, &str> = cluster
        .components
        .iter()
        .map(|component| (&component.meta().name.value, component.kind()))
        .collect();
    let mut components: BTreeMap<&Name, Vec<&Workload>> = BTreeMap::new();
    for workload in &plan.workloads {
        let component_entry = components.entry(&workload.component);
        component_entry.or_default().push(workload);
    }
    let mut out = "flowchart LR\n".to_owned();
    for (component, workloads) in &components {
        let kind = kinds.get(component).copied().unwrap_or_default();
        let title = match kind == component.as_str() {
            true => kind.to_owned(),
            false => format!("{component} ({kind})"),
        };
        out += &format!("  subgraph {}[\"{title}\"]\n", id("c", component));
        for workload in workloads {
            let (id, members) = (id("w", &workload.name), workload.members.len());
            let text = format!("{}<br/>{}", workload.name, pluralize(members, "member"));
            out += &match workload.kind {
                Kind::Service => format!("    {id}[\"{text}\"]\n"),
                Kind::Task { .. } | Kind::Scheduled(_) => format!("    {id}([\"{text}\"])\n"),
            };
        }
        out += "  end\n";
    }
    let mut arrows: BTreeMap<(&Name, &Name), BTreeSet<String>> = BTreeMap::new();
    for flow in &plan.flows {
        let ports = arrows.entry((&flow.from, &flow.to));
        ports.or_default().insert(flow.port.to_string());
    }
    for ((from, to), ports) in arrows {
        let ports: Vec<String> = ports.into_iter().collect();
        let (from, to, ports) = (id("w", from), id("w", to), ports.join(", "));
        out += &format!("  {from} -->|\"{ports}\"| {to}\n");
    }
    let mut outside: BTreeMap<String, BTreeSet<&Name>> = BTreeMap::new();
    let departures = plan.egress.iter();
    let departures = departures.map(|egress| (egress.to.to_string(), &egress.from));
    let outbound = plan.egress_networks.iter();
    let outbound = outbound.map(|egress| (format!("{}:{}", egress.to, egress.port), &egress.from));
    for (to, from) in departures.chain(outbound) {
        outside.entry(to).or_default().insert(from);
    }
    for (index, (to, from)) in (1..).zip(outside) {
        out += &format!("  outside_{index}{{{{\"{to}\"}}}}\n");
        for from in from {
            out += &format!("  {} --> outside_{index}\n", id("w", from));
        }
    }
    out
}

/// An id that Mermaid accepts: `end` and dashes have a special meaning there. Names consist of letters, digits and dashes,
/// so different names get different ids.
fn id(prefix: &str, name: &Name) -> String {
    format!("{prefix}_{}", name.as_str().replace('-', "_"))
}
