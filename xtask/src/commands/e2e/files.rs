//! What the end-to-end test needs of the other commands: clusters as they are described, their files with secrets, and their
//! rollout.
//!
//! The test is in a crate of its own, which only some programs include. It knows no other module of the commands.

use std::error::Error;
use std::fmt;

use camino::{Utf8Path, Utf8PathBuf};
use fs_err as fs;
use lurus_spec::component::Cluster;
use lurus_spec::plan::Plan;
use lurus_spec::targets::hosts::shell_line;
use lurus_spec::targets::local::Local;
use lurus_spec::{Compiled, compile};

use crate::Spec;
use crate::backend::shell::{FUNCTIONS, Shell};
use crate::observe::Observer;
use crate::observe::drift;
use crate::observe::health::HealthReport;
use crate::operations::rollout::{Options, Pass, Rollout, RolloutExtent};
use crate::repo::change::Change;
use crate::repo::commit::Checkout;
use crate::repo::description::{self, Warnings};
use crate::repo::sync::{Mode, Scope, sync};
use crate::repo::workspace::Workspace;
use crate::run::Consent;
use crate::secrets::{self, MissingPolicy, provided, reconcile};
use crate::system::images::SavedImages;
use crate::system::outcome::Failure;
use crate::system::target::On;

/// The clusters of a repository, and a folder for generated files.
#[derive(Debug)]
pub struct Files(pub(super) Workspace);

/// Why a test cannot be made.
#[derive(Debug)]
pub struct Refusal(pub(super) Failure);

impl Files {
    /// These clusters, in the repository that this program is started in.
    ///
    /// # Errors
    /// It is not started in a repository of clusters.
    pub fn of(clusters: fn() -> Vec<Cluster>) -> Result<Self, Refusal> {
        let spec = Spec {
            clusters,
            ..Spec::default()
        };
        Workspace::new(spec, None).map(Self).map_err(Refusal)
    }

    /// The change that the test makes to a cluster on hosts.
    pub fn change(&self) -> Change {
        self.0.spec.change
    }

    /// The cluster of this name, or every cluster that is described for `local`.
    ///
    /// # Errors
    /// There is no cluster of this name.
    pub fn clusters(&self, name: Option<&str>) -> Result<Vec<Cluster>, Refusal> {
        let mut clusters = description::clusters(&self.0, name).map_err(Refusal)?;
        clusters.retain(|cluster| name.is_some() || cluster.is_for(&Local));
        for cluster in &mut clusters {
            cluster.is_variant = true;
        }
        // The hosts of the test have no systemd.
        Ok(Vec::from_iter(
            clusters.into_iter().map(|it| it.journal("0B")),
        ))
    }

    /// Compiles a cluster, and prints the findings that refuse it.
    ///
    /// # Errors
    /// It does not pass every check.
    pub fn compile(&self, cluster: &Cluster) -> Result<Compiled, Refusal> {
        compile(cluster).map_err(|report| {
            self.0.print_findings(&report);
            Refusal::machine(format!("{} does not pass the checks", cluster.name.value))
        })
    }

    /// The same clusters with another folder for generated files.
    pub fn with_output_dir(&self, folder: Utf8PathBuf) -> Self {
        Self(self.0.with_generated_dir(folder))
    }

    /// Writes the files of a cluster, and returns their folder.
    ///
    /// # Errors
    /// The machine refuses it.
    pub fn write(&self, compiled: &Compiled) -> Result<Utf8PathBuf, Refusal> {
        let Workspace { generated, .. } = &self.0;
        sync(&compiled.tree, generated, &Scope::All, Mode::Write)
            .map_err(|error| Refusal(error.into()))?;
        Ok(generated.join(compiled.name.as_str()))
    }

    /// Gives the written files of a cluster the secrets and certificates that they lack, also those that others would issue.
    ///
    /// # Errors
    /// The machine refuses it.
    pub fn create_secrets(&self, compiled: &Compiled) -> Result<(), Refusal> {
        let folder = self.0.generated.join(compiled.name.as_str());
        let workloads = compiled.plans.values().flat_map(|plan| &plan.workloads);
        let filled = || {
            for provided in workloads.flat_map(|workload| &workload.provided_files) {
                let store = folder.join("provided").join(provided.name.as_str());
                if !store.exists() {
                    certify(&store, &provided::required_names(&provided.content))?;
                }
            }
            let mut scopes = secrets::Scope::all(compiled).into_iter();
            scopes.try_for_each(|scope| {
                reconcile(&self.0, compiled, scope, MissingPolicy::Placeholder).map(drop)
            })
        };
        filled().map_err(Refusal)
    }

    /// Brings the hosts of a test to the written files of a cluster, as `rollout` does. `tools` has the `ssh` that reaches them, and
    /// `narrow` takes out of a plan what the test does without.
    ///
    /// # Errors
    /// The rollout is refused, or stops.
    pub fn roll_out(
        &self,
        cluster: &Cluster,
        tools: &Utf8Path,
        narrow: &(dyn Fn(&mut Plan) + Sync),
    ) -> Result<(), Refusal> {
        let (workspace, name) = (&self.0, cluster.name.value.as_str());
        let clusters = std::slice::from_ref(cluster);
        let description = description::of(workspace, clusters, Some(name), Warnings::Hidden);
        let description = &description.map_err(Refusal)?;
        let plan_of = |compiled: &Compiled| {
            let mut plan = compiled.plans[On::Hosts.name()].clone();
            narrow(&mut plan);
            plan
        };
        let shell = Shell {
            advisor: Default::default(),
            folder: workspace.generated.parent().unwrap_or(&workspace.root),
            prelude: format!(
                "export PATH={}:$PATH\n{FUNCTIONS}{}",
                shell_line(&[tools.as_str()]),
                crate::system::remote::host_script(
                    &description.compiled[0].plans[On::Hosts.name()]
                )
            ),
        };
        let rollout = Rollout {
            workspace,
            description,
            compiled: &description.compiled[0],
            plan: &plan_of(&description.compiled[0]),
            shell: &shell,
            images: &SavedImages::default(),
            down_hosts: &[],
            timeout: None,
            skips_migrations: false,
            pass: &Pass::default(),
        };
        let options = Options {
            target: On::Hosts,
            consent: Consent::GIVEN,
            waivers: Default::default(),
            checkout: Checkout::of(workspace, name),
            former_host: None,
            rolls_back: false,
            starts_empty: true,
            extent: RolloutExtent::Full,
        };
        rollout.run(&options, &plan_of).map_err(Refusal)
    }

    /// What `status` says first about the hosts of a test: those that are down, and what does not serve.
    ///
    /// # Errors
    /// The cluster does not pass every check.
    pub fn status_causes(
        &self,
        cluster: &Cluster,
        tools: &Utf8Path,
    ) -> Result<Vec<String>, Refusal> {
        let compiled = compile(cluster)
            .map_err(|_| Refusal::machine("it does not pass the checks".to_owned()))?;
        let plan = &compiled.plans[On::Hosts.name()];
        let shell = Shell {
            prelude: format!("export PATH={}:$PATH\n", shell_line(&[tools.as_str()])),
            ..Shell::new(self.0.generated_parent(), plan)
        };
        let (mut observed, drift) =
            drift::find(&self.0, &compiled, On::Hosts, &shell).map_err(Refusal)?;
        let health_report = HealthReport::query(
            &Observer::new(plan, On::Hosts, &shell),
            &mut observed,
            Vec::new(),
        );
        let mut causes = drift.unreachable;
        causes.extend(health_report.causes(&[&causes[..], &drift.findings].concat()));
        causes.extend(
            drift
                .findings
                .into_iter()
                .filter(|one| one.kind == drift::Kind::NotReady || one.subject.is_some()),
        );
        Ok(causes
            .into_iter()
            .map(|one| one.message)
            .chain(health_report.alerts())
            .collect())
    }

    /// Creates a folder with a self-signed certificate for these names.
    ///
    /// # Errors
    /// The machine refuses it.
    pub fn create_certificate(folder: &Utf8Path, names: &[&str]) -> Result<(), Refusal> {
        certify(folder, names).map_err(Refusal)
    }
}

fn certify(folder: &Utf8Path, names: &[&str]) -> Result<(), Failure> {
    fs::create_dir_all(folder)?;
    provided::create_self_signed(folder, names)
}

impl Refusal {
    /// The user asked for something that does not exist.
    pub fn usage(why: String) -> Self {
        Self(Failure::Usage(why))
    }

    /// Something else is in the way.
    pub fn machine(why: String) -> Self {
        Self(Failure::Machine(why))
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Failure::Usage(why) | Failure::Machine(why) => f.write_str(why),
            Failure::Refused => f.write_str("the description has errors"),
        }
    }
}

impl Error for Refusal {}
