//! What the rules of this target share.

use crate::literal::Name;
use crate::plan::{Member, Platform as _, Symbol, Text, Workload};
use crate::report::Origin;
use crate::targets::k3s::K3s;
use crate::targets::k3s::part::parts;
use crate::targets::k3s::symbols::{SymbolResolver, of_files};

/// Where a workload is described.
pub(super) fn origin(workload: &Workload) -> Option<Origin> {
    workload.members.first().map(|member| member.origin.clone())
}

/// The help text that says how to leave a component out.
pub(super) fn omit(component: &Name) -> String {
    let variable = component.as_str().replace('-', "_");
    format!(
        "leave it out on this target: `cluster.omit(&{variable}, \"{}\")`",
        K3s.name()
    )
}

/// The texts of a workload that do not fit into one template for all pods of a group.
pub(super) fn unsayable(filler: &SymbolResolver<'_>, workload: &Workload) -> Vec<(String, String)> {
    let split = "split it into a component for its first member and one for the others";
    let mut missing = Vec::new();
    let mut miss = |what: String, help: &str| missing.push((what, help.to_owned()));
    let parts = parts(workload);
    let to_all = |said: &dyn Fn(&[Member]) -> bool| {
        let mut parts = parts.iter();
        parts.all(|part| said(part.members(workload)))
    };
    let sayable =
        |text: &Text| to_all(&|members| filler.templated(workload, members, text).is_some());
    let reserved = filler.plan.identity().reserved();
    for (name, text) in &workload.env {
        if !sayable(text) {
            let what = format!("a variable `{name}` that differs between members");
            miss(what, split);
        }
        if name.as_str().starts_with(reserved) {
            let what = format!("the variable `{name}`, because the name is reserved");
            let help = format!("choose a name that does not begin with `{reserved}`");
            miss(what, &help);
        }
    }
    let mut command = workload
        .container
        .entrypoint
        .iter()
        .chain(&workload.command);
    if !command.all(sayable) {
        miss("a command that differs between members".to_owned(), split);
    }
    let asked_inside = workload.health.iter().filter(|_| workload.ready.is_none());
    let probed = |text: &Text| to_all(&|members| filler.probed(workload, members, text).is_some());
    for health in asked_inside {
        if !health.command.iter().all(probed) {
            let what = "a health check that differs between members".to_owned();
            miss(what, "check it over the network instead");
        }
    }
    if !workload.container.setup.iter().all(probed) {
        let what = "a setup command that differs between members".to_owned();
        miss(
            what,
            "pass the value with `.env(…)`, and let the command read that variable",
        );
    }
    if parts.len() > 1 && !workload.volumes.is_empty() {
        let what = "volumes, because its first member differs".to_owned();
        miss(what, split);
    }
    let may_be_any = workload.volumes.is_empty() && !workload.is_of_hosts();
    if may_be_any && of_files(workload).contains(&Symbol::OwnHost) {
        let help = "pass the name in a variable: the member may run on any host";
        miss("a file with its host's name".to_owned(), help);
    }
    missing
}
