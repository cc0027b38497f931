//! What has to hold before a rollout changes anything: in the repository and on the hosts.

use std::collections::{BTreeMap, BTreeSet};

use camino::Utf8Path;
use lurus_spec::plan::Plan;

use super::{Options, Rollout};
use crate::observe::facts::HostFacts;
use crate::observe::history::missing_commits;
use crate::observe::hosts::Observed;
use crate::repo::commit::list_uncommitted;
use crate::repo::workspace::Workspace;
use crate::safety::{Refusal, Risk, exposure};
use crate::system::images::SavedImages;
use crate::system::outcome::{Failure, refuse};
use crate::system::target::On;
use crate::system::terminal::{WARNING, eprint, print};

impl Rollout<'_> {
    /// Refuses a checkout that would undo what the hosts run, unless the operator means to.
    pub(crate) fn check_commits(
        &self,
        options: &Options,
        hosts: &BTreeMap<String, HostFacts>,
    ) -> Result<(), Failure> {
        if options.rolls_back {
            return Ok(());
        }
        let histories = hosts.values().map(|facts| &facts.history);
        let missing = missing_commits(self.plan.folder.as_str(), &options.checkout, histories);
        let advice = "to go back on purpose, or if that commit was amended, add `--roll-back`";
        refuse(missing).map_err(|failure| failure.with_advice(advice))
    }

    /// Only a warning: the cluster may have run on these hosts for years, and this release may be urgent.
    pub(crate) fn warn_of_hosts(&self, on: On, hosts: &BTreeMap<String, HostFacts>) {
        let described = self.plan.inventory.hosts().iter();
        let small =
            described.filter_map(|host| hosts.get(host.name.as_str())?.capacity.shortfall(host));
        let unserved = exposure::unserved_edges(self.plan, hosts)
            .into_iter()
            .filter(|_| on == On::Hosts);
        for text in small.chain(unserved).chain(exposure::passwords(hosts)) {
            eprint(&format!("{WARNING}warning:{WARNING:#} {text}\n"));
        }
    }

    /// Refuses to begin while anything speaks against it. Returns the notes on what is waived.
    pub(crate) fn check_hosts(
        &self,
        observed: &Observed,
        options: &Options,
    ) -> Result<Vec<String>, Failure> {
        let secrets = self.local_secrets(&observed.hosts)?;
        let planner = self.planner(options, &secrets);
        if options.target == On::K3s {
            let admission = planner.admission(observed);
            admission.ensure_no_holds(On::K3s, observed)?;
            return admission.check_hosts(observed, Vec::new());
        }
        let waived = planner.admit(observed)?;
        if options.rolls_back || observed.has_survivors() {
            return Ok(waived);
        }
        let previous = observed.former_hosts.iter().flat_map(|host| &host.facts);
        let histories = previous.map(|facts| &facts.history);
        refuse(missing_commits(
            self.plan.folder.as_str(),
            &options.checkout,
            histories,
        ))
        .map(|()| waived)
    }
}

/// Prints the waivers that no step of the plan has.
pub(crate) fn print_waivers(notes: &[String]) -> Result<(), Failure> {
    print(&String::from_iter(
        notes.iter().map(|note| format!("{note}\n")),
    ))
}

/// Files that nobody else can see: whoever rolls out next would take them back.
pub(crate) fn uncommitted_files(
    workspace: &Workspace,
    cluster: &str,
) -> Result<Option<Refusal>, Failure> {
    let changed = list_uncommitted(&workspace.generated.join(cluster))?;
    let files = match changed.len() {
        1 => "1 file that is".to_owned(),
        number => format!("{number} files that are"),
    };
    Ok(changed.first().map(|first| {
        let fact = format!("generated/{cluster} has {files} not committed, such as {first}");
        Refusal::new(
            Risk::Uncommitted,
            fact,
            "commit them, so that others see what runs",
        )
    }))
}

/// The images in a folder, which has to have all of them.
pub(crate) fn saved_images(
    folder: &Utf8Path,
    cluster: &str,
    plan: &Plan,
) -> Result<SavedImages, Failure> {
    let folder = folder.canonicalize_utf8().map_err(|error| {
        Failure::Usage(format!(
            "{folder}: {error}; `cargo xtask images {cluster} --save {folder}` fills it"
        ))
    })?;
    let saved_images = SavedImages::read(&folder)?;
    let needed = plan.workloads.iter();
    let needed = needed.map(|workload| workload.image.to_string());
    let missing: BTreeSet<String> = needed
        .filter(|image| !saved_images.0.contains_key(image))
        .collect();
    match missing.into_iter().collect::<Vec<_>>().as_slice() {
        [] => Ok(saved_images),
        missing => Err(Failure::Machine(format!(
            "nothing was changed: {folder} lacks {}; `cargo xtask images {cluster} --save {folder}` adds what is missing",
            missing.join(", ")
        ))),
    }
}
