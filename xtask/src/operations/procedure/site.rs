//! The steps of a procedure that are rollouts: for a site that is rebuilt on empty hosts.

use std::collections::BTreeSet;

use lurus_spec::plan::Workload;
use lurus_spec::plan::automation::{Effect, Preflight, Values};
use lurus_spec::targets::hosts::{Hosts, shell_line};

use super::Run;
use crate::observe::journal::Journals;
use crate::operations::rollout::{
    Options, Pass, Rollout, RolloutExtent, saved_images, uncommitted_files,
};
use crate::repo::commit::Checkout;
use crate::repo::description::{self, Warnings};
use crate::run::Consent;
use crate::run::journal::RESUME_PRELUDE;
use crate::safety::{Exception, Waivers};
use crate::secrets::{self, MissingPolicy, Scope, ScratchCopy, guard};
use crate::system::environment;
use crate::system::outcome::{Failure, refuse};
use crate::system::remote::parallel_map;
use crate::system::terminal::{WARNING, eprint, print};

/// Refuses hosts that have data of the cluster, other than that of the component whose procedure this is.
pub(super) fn ensure_empty(run: &Run<'_>, journals: &Journals) -> Result<(), Failure> {
    let (plan, project) = (&run.cluster.plan, run.cluster.plan.identity().project());
    let keeper = run.component();
    let others = plan
        .members()
        .filter(|(group, _)| keeper != Some(&group.component));
    let volumes = others.flat_map(|(group, one)| {
        group
            .volumes
            .iter()
            .map(move |volume| Workload::volume(one, volume))
    });
    let volumes = BTreeSet::from_iter(volumes.map(|name| format!("{project}_{name}")));
    let problems = parallel_map(&journals.remote_hosts(), |host| {
        let list = "! command -v docker >/dev/null || sudo docker volume ls --quiet";
        match run.cluster.query(&shell_line(&["ssh", host, list])) {
            Ok(listed) => listed
                .lines()
                .find(|name| volumes.contains(*name))
                .map(|volume| format!("{host} is not empty, it has the volume {volume}")),
            Err(why) => Some(format!("cannot tell whether {host} is empty: {why}")),
        }
    });
    let advice = format!(
        "do not erase or replace a host that has data: it may have the only copy, and newer writes than any backup
`--site` is for the loss of all hosts; the runbook in generated/{0}/README.md has the other cases:
  a minority of the hosts is lost: replace only those, and run `cargo xtask rollout {0}`
  most hosts are lost: `cargo xtask status {0} --on hosts` names the commands that recover from a survivor
  the hosts work, but data is wrong: `cargo xtask restore {0} STORE`",
        plan.folder
    );
    refuse(problems.into_iter().flatten().collect()).map_err(|failure| failure.with_advice(&advice))
}

/// Refuses what the rollout would refuse in this repository, before the journal exists.
pub(super) fn ensure_deployable(run: &Run<'_>) -> Result<(), Failure> {
    with_rollout(
        run,
        RolloutExtent::SetUp,
        Consent::new(true, false),
        |_, _| Ok(()),
    )
}

/// Refuses a clone that lacks what opens the backups or decrypts the data in them. A rollout would generate other values.
/// Returns the clone's secrets.
pub(super) fn ensure_secrets(run: &Run<'_>) -> Result<Values, Failure> {
    let (workspace, plan) = (run.workspace, &run.cluster.plan);
    let cluster = plan.folder.as_str();
    let description = description::compiled(workspace, Some(cluster), Warnings::Hidden)?;
    let compiled = &description.compiled[0];
    let unsealed = ScratchCopy::with_unsealed(workspace, compiled, Scope::Deployed)?;
    let values = guard::values(
        unsealed.as_ref().map_or(workspace, |copy| &copy.workspace),
        compiled,
    )?;

    let keys = secrets::data_secrets(compiled).keys;
    let of_backups = plan.secrets.iter().filter(|secret| {
        run.component() == Some(&secret.owner)
            && (secret.is_stored_in_data || secret.given.is_some())
    });
    let mut missing = keys.clone();
    missing.extend(of_backups.map(|secret| secret.name.env_name().to_string()));
    missing.retain(|name| !values.contains_key(name));
    if missing.is_empty() {
        for name in &keys {
            print(&format!(
                "{name} of this clone has to be the key that the lost site ran with; \
                 nothing can check that\n"
            ))?;
        }
        return Ok(values);
    }
    let store = workspace.generated.join(cluster).join(".env");
    let lines = Vec::from_iter(missing.iter().map(|name| format!("{name}=…")));
    let mut problems = vec![format!(
        "this clone lacks secrets of the lost site: put {} back, or write these lines into it: {}",
        workspace.display_path(&store),
        lines.join(", ")
    )];
    problems.extend(keys.intersection(&missing).map(|name| {
        format!(
            "no other key decrypts what was stored with {name}; \
             if it is lost for good, enter the other lines, and give up that data with \
             `cargo xtask secrets {cluster} --allow-danger`, which generates a new key"
        )
    }));
    refuse(problems).map(|()| values)
}

/// Without an answer it only warns, because the hosts check the same again.
pub(super) fn preflight(
    check: &Preflight,
    values: &Values,
    secrets: &Values,
) -> Result<(), Failure> {
    let mut command = environment::sh();
    command.args(["-c", check.script]);
    command.envs(check.settings.iter().cloned());
    command.envs(
        values
            .iter()
            .map(|(name, value)| (name.to_uppercase(), value)),
    );
    for (variable, secret) in &check.secrets {
        let value = secrets.get(secret.env_name().as_str());
        command.env(variable, value.map_or("", String::as_str));
    }
    let ended = command.output()?;
    let why = String::from_utf8_lossy(&ended.stderr).trim().to_owned();
    if ended.status.code() == Some(1) {
        let advice = "if the backup disk has survived, or only the hosts may read the backups, \
                      add `--anyway`";
        return refuse(vec![why]).map_err(|failure| failure.with_advice(advice));
    }
    print(&String::from_utf8_lossy(&ended.stdout))?;
    if !ended.status.success() {
        eprint(&format!(
            "{WARNING}warning:{WARNING:#} the backups are checked only \
             once the hosts are set up: {why}\n"
        ));
    }
    Ok(())
}

pub(super) fn roll_out(run: &Run<'_>, effect: Effect) -> Result<(), Failure> {
    let extent = if effect == Effect::SetUp {
        RolloutExtent::SetUp
    } else {
        RolloutExtent::Rest
    };
    with_rollout(run, extent, Consent::GIVEN, |rollout, options| {
        rollout.run(options, &|between| {
            between.plans[options.target.name()].clone()
        })
    })
}

/// Gives the hosts that are set up the secrets of this clone.
pub(super) fn resend_secrets(run: &Run<'_>) -> Result<(), Failure> {
    let description = description::compiled(
        run.workspace,
        Some(run.cluster.plan.folder.as_str()),
        Warnings::Hidden,
    )?;
    secrets::sealed::open(run.workspace, &description.compiled[0])?;
    secrets::reconcile(
        run.workspace,
        &description.compiled[0],
        Scope::Deployed,
        MissingPolicy::Report,
    )?;
    let plan = &run.cluster.plan;
    let readers = plan
        .members()
        .filter(|(group, _)| group.secrets().next().is_some());
    for host in BTreeSet::from_iter(readers.map(|(_, one)| one.host.as_str())) {
        run.cluster
            .query(&Hosts::upload(plan, host, ".env"))
            .map_err(Failure::Machine)?;
    }
    Ok(())
}

fn with_rollout(
    run: &Run<'_>,
    extent: RolloutExtent,
    consent: Consent,
    work: impl FnOnce(&Rollout<'_>, &Options) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let (workspace, plan, cluster) = (
        run.workspace,
        &run.cluster.plan,
        run.cluster.plan.folder.as_str(),
    );
    let description = description::compiled(workspace, Some(cluster), Warnings::Hidden)?;
    description.ensure_fresh(workspace)?;
    Waivers::default().ensure_waived(uncommitted_files(workspace, cluster)?)?;
    let options = Options {
        target: run.cluster.target,
        consent,
        waivers: Exception::SiteRestore.into(),
        checkout: Checkout::of(workspace, cluster),
        former_host: None,
        rolls_back: false,
        starts_empty: true,
        extent,
    };
    let mut shell = run.cluster.deploy_shell();
    shell.prelude += RESUME_PRELUDE;
    let images = run.images.map(|folder| saved_images(folder, cluster, plan));
    let rollout = Rollout {
        workspace,
        description: &description,
        compiled: &description.compiled[0],
        plan,
        shell: &shell,
        images: &images.transpose()?.unwrap_or_default(),
        down_hosts: &[],
        timeout: None,
        skips_migrations: false,
        pass: &Pass::default(),
    };
    rollout.with_secrets(&options, |rollout| work(rollout, &options))
}
