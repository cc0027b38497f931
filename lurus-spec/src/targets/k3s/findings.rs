//! What the rules of this target share.

use crate::literal::Name;
use crate::plan::{Member, Platform as _, Symbol, Text, Workload};
use crate::report::Origin;
use crate::targets::k3s::K3s;
use crate::targets::k3s::part::pod_sets;
use crate::targets::k3s::symbols::{SymbolResolver, file_symbols};

/// Where a workload is described.
pub(super) fn origin(workload: &Workload) -> Option<Origin> {
    workload.members.first().map(|member| member.origin.clone())
}

/// The help text that says how to leave a component out.
pub(super) fn omit_component_help(component: &Name) -> String {
    let variable = component.as_str().replace('-', "_");
    format!(
        "leave it out on this target: `cluster.omit(&{variable}, \"{}\")`",
        K3s.name()
    )
}

/// The texts of a workload that do not fit into one template for all pods of a group.
pub(super) fn inexpressible_texts(
    resolver: &SymbolResolver<'_>,
    workload: &Workload,
) -> Vec<(String, String)> {
    let split = "split it into a component for its first member and one for the others";
    let mut missing = Vec::new();
    let mut add_missing = |what: String, help: &str| missing.push((what, help.to_owned()));
    let parts = pod_sets(workload);
    let holds_for_all = |said: &dyn Fn(&[Member]) -> bool| {
        let mut parts = parts.iter();
        parts.all(|part| said(part.members(workload)))
    };
    let is_expressible = |text: &Text| {
        holds_for_all(&|members| resolver.templated(workload, members, text).is_some())
    };
    let reserved = resolver.plan.identity().reserved_env_prefix();
    for (name, text) in &workload.env {
        if !is_expressible(text) {
            let what = format!("a variable `{name}` that differs between members");
            add_missing(what, split);
        }
        if name.as_str().starts_with(reserved) {
            let what = format!("the variable `{name}`, because the name is reserved");
            let help = format!("choose a name that does not begin with `{reserved}`");
            add_missing(what, &help);
        }
    }
    let mut command = workload
        .container
        .entrypoint
        .iter()
        .chain(&workload.command);
    if !command.all(is_expressible) {
        add_missing("a command that differs between members".to_owned(), split);
    }
    let asked_inside = workload
        .health
        .iter()
        .filter(|_| workload.readiness.is_none());
    let probed = |text: &Text| {
        holds_for_all(&|members| {
            resolver
                .resolve_probe_arg(workload, members, text)
                .is_some()
        })
    };
    for health in asked_inside {
        if !health.command.iter().all(probed) {
            let what = "a health check that differs between members".to_owned();
            add_missing(what, "check it over the network instead");
        }
    }
    if !workload.container.setup.iter().all(probed) {
        let what = "a setup command that differs between members".to_owned();
        add_missing(
            what,
            "pass the value with `.env(…)`, and let the command read that variable",
        );
    }
    if parts.len() > 1 && !workload.volumes.is_empty() {
        let what = "volumes, because its first member differs".to_owned();
        add_missing(what, split);
    }
    let may_be_any = workload.volumes.is_empty() && !workload.is_per_host();
    if may_be_any && file_symbols(workload).contains(&Symbol::OwnHost) {
        let help = "pass the name in a variable: the member may run on any host";
        add_missing("a file with its host's name".to_owned(), help);
    }
    missing
}
