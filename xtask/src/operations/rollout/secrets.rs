//! The secrets that a rollout deploys: where they come from, and when it may generate them.

use std::collections::{BTreeMap, BTreeSet};

use fs_err as fs;
use lurus_spec::Compiled;
use lurus_spec::file_tree::digest;
use lurus_spec::plan::Plan;

use super::{Options, Rollout};
use crate::backend::shell::Shell;
use crate::observe::drift::{abbreviate, line_digests};
use crate::observe::facts::HostFacts;
use crate::observe::secrets::LocalSecrets;
use crate::repo::workspace::Workspace;
use crate::safety::hosts::problems;
use crate::secrets::{
    self, MissingPolicy, Scope, ScratchCopy, guard, logins, previous_values, sealed,
};
use crate::system::outcome::{Failure, refuse};
use crate::system::target::On;
use crate::system::terminal::print;

impl Rollout<'_> {
    /// Prepares the secrets, and then does the work. For `--plan`, they are prepared in a temporary copy.
    pub(crate) fn with_secrets(
        &self,
        options: &Options,
        work: impl FnOnce(&Rollout<'_>) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        if options.consent.plan.is_none() {
            self.prepare_secrets(options)?;
            let done = work(self);
            // A step of encryption may have issued certificates of its own.
            done.and(secrets::seal_changes(self.workspace, self.compiled))?;
            return secrets::with_fingerprint(self.workspace, self.compiled, |fingerprint| {
                // The hosts have accepted these secrets, as after a restore. That says nothing about Kubernetes.
                if !self.compiled.plans.contains_key(On::K3s.name()) {
                    fingerprint.adopt(Some(On::Hosts));
                }
                fingerprint.record()
            });
        }
        let scratch = ScratchCopy::of(self.workspace, self.compiled)?;
        let copy = Rollout {
            workspace: &scratch.workspace,
            shell: &Shell::new(&scratch.workspace.root, self.plan),
            ..*self
        };
        copy.prepare_secrets(options)?;
        if options.consent.script_path().is_none() {
            return work(&copy);
        }
        scratch.ensure_equal(self.workspace, self.compiled, options.target.name())?;
        work(self)
    }

    /// Creates the secrets that are missing, unless the cluster has them already, and refuses to go on without those that people enter.
    fn prepare_secrets(&self, options: &Options) -> Result<(), Failure> {
        let Self {
            workspace,
            compiled,
            plan,
            ..
        } = *self;
        sealed::open(workspace, compiled)?;
        let unfinished_changes = secrets::unfinished_changes(workspace, compiled, Scope::Deployed)?;
        if let Some((name, command)) = unfinished_changes.into_iter().next() {
            return Err(Failure::Machine(format!(
                "the rotation of {name} is unfinished: first resume it with `{command}`"
            )));
        }
        // What a team deploys is committed first, and a job's files are gone when it ends.
        if sealed::is_sealed(workspace, compiled) || guard::is_ci() {
            secrets::ensure_complete(workspace, compiled)?;
        }
        self.ensure_secrets(options.target)?;
        // Hosts are compared with this clone later, but Kubernetes would take another CA.
        if options.target == On::K3s {
            secrets::with_fingerprint(workspace, compiled, |own| {
                own.ensure_matches(Some(On::K3s))
            })?;
        }
        secrets::ensure_deployed(workspace, compiled)?;
        self.ensure_no_rotation_needed(options.target)?;
        let unshared = sealed::unshared_items(workspace, compiled)?;
        super::print_waivers(&options.waivers.ensure_waived(unshared)?)?;
        let missing = guard::to_generate(workspace, compiled)?;
        if !missing.is_empty() {
            print(&format!("the rollout generates {}\n", abbreviate(&missing)))?;
        }
        // A script cannot store them, and a host that is left out would keep its old ones.
        if options.target == On::Hosts
            && options.consent.script_path().is_none()
            && self.down_hosts.is_empty()
        {
            secrets::tls::renew_if_due(workspace, plan, !guard::is_ci())?;
        }
        let stored_secrets =
            secrets::reconcile(workspace, compiled, Scope::Deployed, MissingPolicy::Report)?;
        if options.consent.plan.is_none() {
            print(&stored_secrets.storage_advice(compiled))?;
        }
        if !missing.is_empty() {
            secrets::record_fingerprint(workspace, compiled)?;
        }
        if let Some(missing) = stored_secrets.missing(workspace) {
            return Err(Failure::Machine(missing));
        }
        ensure_provided(workspace, compiled, plan)?;
        logins::ensure_commands_work(plan)
    }

    /// The digests of what this clone would give these hosts.
    pub(crate) fn local_secrets(
        &self,
        hosts: &BTreeMap<String, HostFacts>,
    ) -> Result<LocalSecrets, Failure> {
        let mut all = LocalSecrets::default();
        for (host, facts) in hosts {
            let (folder, secrets) = (self.folder(host), all.0.entry(host.clone()).or_default());
            if folder.join(".env").exists() {
                secrets.variables = line_digests(&fs::read_to_string(folder.join(".env"))?);
            }
            if !secrets.differing_variables(facts).is_empty() {
                secrets.superseded = previous_values::outdated_variables(
                    self.workspace,
                    self.compiled,
                    host,
                    &facts.secrets,
                )?;
            }
            for path in facts.certificates.keys() {
                if let Ok(bytes) = fs::read(folder.join("provided").join(path)) {
                    secrets.certificates.insert(path.clone(), digest(&bytes));
                }
            }
        }
        Ok(all)
    }

    /// Refuses to create secrets that the cluster has already. Hosts are asked only if this clone lacks some.
    fn ensure_secrets(&self, on: On) -> Result<(), Failure> {
        let lacks = guard::missing_secrets(self.workspace, self.compiled)?;
        if lacks.secrets.is_empty() && !lacks.ca {
            return Ok(());
        }
        let (cluster, hosts) = (&self.plan.folder, self.gather_facts(on)?);
        let has_none = !self
            .workspace
            .generated
            .join(cluster.as_str())
            .join(".env")
            .exists();
        let running = hosts.iter().filter(|(_, facts)| {
            let has_ca = facts
                .certificates
                .keys()
                .any(|path| path.ends_with("/ca.crt"));
            let has_secrets = facts
                .secrets
                .keys()
                .any(|name| lacks.secrets.contains(name));
            has_secrets
                || (lacks.ca && has_ca)
                || (on == On::K3s && has_none && !facts.k3s_done_steps.is_empty())
        });
        let running: Vec<&str> = running.map(|(host, _)| host.as_str()).collect();
        let advice = match on {
            On::K3s => format!(
                "copy generated/{cluster}/.env and generated/{cluster}/provided from whoever has rolled it out"
            ),
            On::Hosts | On::Local => format!(
                "run `cargo xtask secrets fetch {cluster}`, which copies them from the hosts"
            ),
        };
        let closed = hosts
            .iter()
            .filter(|(_, facts)| !facts.sudo_error.is_empty());
        let mut found: Vec<String> = closed
            .flat_map(|(host, facts)| problems(self.plan, host, facts, &[]))
            .collect();
        if !running.is_empty() {
            found.push(format!(
                "{cluster} is already on {}, with secrets that this clone lacks: {advice}",
                running.join(", ")
            ));
        }
        refuse(found)
    }

    /// Refuses a new value while hosts run with the old one. This comes before the copies are written: `rotate` finds the old value there.
    fn ensure_no_rotation_needed(&self, on: On) -> Result<(), Failure> {
        let edited = guard::edited_secrets(self.workspace, self.compiled)?;
        if edited.is_empty() || on != On::Hosts {
            return Ok(());
        }
        let hosts = self.gather_facts(on)?;
        let lines = hosts.values().flat_map(|facts| facts.secrets.values());
        let names: BTreeSet<&String> = lines.filter_map(|line| edited.get(line)).collect();
        let cluster = &self.plan.folder;
        let problems = names.iter().map(|name| {
            format!(
                "the hosts have the old value of {name}: `cargo xtask secrets rotate {cluster} {name} --on hosts` deploys the new one"
            )
        });
        refuse(problems.collect())
    }
}

/// Refuses to start members without the certificates that people provide.
fn ensure_provided(workspace: &Workspace, compiled: &Compiled, plan: &Plan) -> Result<(), Failure> {
    let store = workspace
        .generated
        .join(compiled.name.as_str())
        .join("provided");
    let all = plan
        .workloads
        .iter()
        .flat_map(|workload| &workload.provided_files);
    let missing = all.filter_map(|provided| {
        let (folder, files) = (store.join(provided.name.as_str()), provided.content.files());
        let files_exist = files.iter().all(|file| folder.join(file).is_file());
        (!files_exist && !plan.is_issued(provided.name.as_str())).then(|| {
            format!(
                "put {} into {}",
                files.join(" and "),
                workspace.display_path(&folder)
            )
        })
    });
    let missing: BTreeSet<String> = missing.collect();
    refuse(missing.into_iter().collect())
}
