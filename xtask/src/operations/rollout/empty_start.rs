//! Keeps a cluster that has been deployed from starting empty on new hosts.
//!
//! Empty hosts cannot tell a first start from a forgotten `--from` or `--site`, so the evidence comes from the repository and the clone.

use std::collections::BTreeSet;

use camino::Utf8PathBuf;
use fs_err as fs;
use lurus_spec::plan::Workload;
use lurus_spec::settings::resized::recorded_values;
use lurus_spec::settings::{NAME, Subject};

use super::{Options, Rollout};
use crate::changes::danger::Consents;
use crate::observe::hosts::Observed;
use crate::repo::commit::Git;
use crate::system::outcome::{Failure, refuse};
use crate::system::target::On;
use crate::system::terminal::{WARNING, eprint};

impl Rollout<'_> {
    /// What the operator reads before the plan; empty unless all stores start empty.
    pub(super) fn check_empty_start(
        &self,
        options: &Options,
        observed: &Observed,
        is_ci: bool,
    ) -> Result<String, Failure> {
        let (cluster, volumes) = (&self.plan.folder, self.volumes_of_stores());
        let is_empty = observed
            .machines()
            .all(|(_, facts)| facts.containers.is_empty() && facts.volumes.is_disjoint(&volumes));
        let disposable = recorded_values(&self.compiled.record, &Subject::Cluster, "disposable");
        let has_value = !volumes.is_empty() && disposable.is_empty();
        if options.target != On::Hosts || options.starts_empty || !is_empty || !has_value {
            return Ok(String::new());
        }

        let consents = Consents::read(options.checkout.generated_files())?;
        let left = consents.abandoned_volumes(self.compiled.deployed_name());
        let left = left.filter(|(host, volume)| {
            volumes.contains(*volume) && !observed.hosts.contains_key(*host)
        });
        let previous = Vec::from_iter(BTreeSet::from_iter(left.map(|(host, _)| host)));
        let restore = format!("`cargo xtask restore {cluster} --site`");
        let why = if !previous.is_empty() {
            format!("its data was on {}", previous.join(", "))
        } else if self
            .deployment_mark(options)
            .is_some_and(|mark| mark.exists())
        {
            "this clone has deployed it before".to_owned()
        } else if is_ci {
            "a CI job cannot tell whether it has run before".to_owned()
        } else if self.is_foreign_clone(options) {
            "this clone cannot tell whether another one has deployed it".to_owned()
        } else {
            return Ok(format!(
                "{WARNING}first start:{WARNING:#} all stores of {cluster} start empty; \
                 if it has run before, move it with `--from HOST`, or use `restore --site`\n"
            ));
        };
        let (from, condition) = match previous[..] {
            [] => ("OLD", ", once the new host has another name"),
            [only] => (only, ""),
            [..] => ("HOST", ", with a host that runs it now"),
        };
        let advice = format!(
            "to move the data: `cargo xtask rollout {cluster} --from {from}`{condition}\n\
             if the old hosts are lost: {restore}\n\
             if it never ran, or its data is not needed: add `--start-empty`"
        );
        refuse(vec![format!("{cluster} would start empty, and {why}")])
            .map(|()| String::new())
            .map_err(|failure| failure.with_advice(&advice))
    }

    /// Notes in this clone that the cluster has run.
    pub(crate) fn mark_as_deployed(&self, options: &Options) {
        let mark = self.deployment_mark(options).filter(|mark| !mark.exists());
        if let Some(Err(why)) = mark.map(|mark| fs::write(mark, "")) {
            eprint(&format!(
                "{WARNING}warning:{WARNING:#} this clone cannot note the deployment: {why}\n"
            ));
        }
    }

    /// Whether the cluster's first commit was made in another clone, or too long ago for the reflog.
    fn is_foreign_clone(&self, options: &Options) -> bool {
        let git = |arguments: &[&str]| {
            Git(options.checkout.generated_files())
                .try_run(arguments)
                .ok()?
                .ok()
        };
        let settings = format!("{}/{NAME}", self.plan.folder);
        let commits = git(&["log", "--format=%H", "--", &settings]).unwrap_or_default();
        let Some(first) = commits.lines().next_back() else {
            return false;
        };
        let reflog = git(&["log", "--walk-reflogs", "--format=%H %gs", "HEAD"]).unwrap_or_default();
        let mut events = reflog.lines().filter_map(|line| line.strip_prefix(first));
        !events.any(|event| {
            let (action, _) = event.split_once(": ").unwrap_or_default();
            action.starts_with(" commit") || action.ends_with("(pick)")
        })
    }

    /// It is in git's own folder, which `git clean` leaves alone and all work trees share.
    fn deployment_mark(&self, options: &Options) -> Option<Utf8PathBuf> {
        options.checkout.head.as_ref()?;
        let generated = options.checkout.generated_files();
        let folder = Git(generated)
            .try_run(&["rev-parse", "--git-common-dir"])
            .ok()?
            .ok()?;
        let name = format!("{}.deployed", self.plan.identity().project());
        Some(generated.join(folder).join(name))
    }

    /// Without those of backups and monitoring: a surviving backup disk needs a restore too.
    fn volumes_of_stores(&self) -> BTreeSet<String> {
        let mut volumes = BTreeSet::new();
        for (group, member) in self.plan.members() {
            let mut start_steps = self.plan.order.iter();
            if !start_steps
                .any(|start_step| start_step.watches && start_step.component == group.component)
            {
                volumes.extend(
                    group
                        .volumes
                        .iter()
                        .map(|item| Workload::volume(member, item)),
                );
            }
        }
        volumes
    }
}
