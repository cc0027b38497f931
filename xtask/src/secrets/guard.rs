//! Keeps a clone from inventing secrets that exist elsewhere, or that it would lose. Nothing here writes a file.

use std::collections::{BTreeMap, BTreeSet};

use camino::Utf8PathBuf;
use lurus_spec::Compiled;
use lurus_spec::plan::Platform as _;
use lurus_spec::targets::holders;
use lurus_spec::targets::hosts::Hosts;

use super::advice::fetch_command;
use super::declared::{declared_secrets, deployed_by_rollout, stepwise_secrets};
use super::distribute::drifted_copies;
use super::file::read;
use super::hosts::{self, RunQuery, Unreachable};
use super::scope::{Scope, target_of};
use super::{copies, store, tls};
use crate::observe::drift::line_digests;
use crate::observe::{Observer, Topic};
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;
use crate::system::remote::parallel_map;
use crate::system::target::On;

/// What this machine would have to create for the hosts of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct MissingSecrets {
    /// The variables of generated secrets without a value.
    pub(crate) secrets: BTreeSet<String>,
    /// Whether members need certificates, and there is no CA. A CA without its key is not missing.
    pub(crate) ca: bool,
}

/// What this machine lacks; nothing if the cluster is not described for hosts.
pub(crate) fn missing_secrets(
    workspace: &Workspace,
    compiled: &Compiled,
) -> Result<MissingSecrets, Failure> {
    let Some(plan) = compiled.plans.get(Hosts.name()) else {
        return Ok(MissingSecrets::default());
    };
    let values = values(workspace, compiled)?;
    let generated = plan.secrets.iter().filter(|secret| secret.given.is_none());
    let names = generated.map(|secret| secret.name.env_name().to_string());
    Ok(MissingSecrets {
        secrets: names.filter(|name| !values.contains_key(name)).collect(),
        ca: !holders(&Hosts, plan).is_empty() && !tls::has_ca(&secrets_dir(workspace, compiled))?,
    })
}

/// All secrets and certificates that this clone would generate for targets other than `local`.
pub(crate) fn to_generate(
    workspace: &Workspace,
    compiled: &Compiled,
) -> Result<Vec<String>, Failure> {
    let values = values(workspace, compiled)?;
    let mut secrets = declared_secrets(compiled, Scope::Deployed);
    secrets.retain(|name, secret| secret.given.is_none() && !values.contains_key(name));
    let certificates = tls::to_generate(workspace, compiled)?;
    Ok(secrets.into_keys().chain(certificates).collect())
}

/// Whether this is a pipeline's job, whose files are gone when it ends.
pub(crate) fn is_ci() -> bool {
    std::env::var("CI").is_ok_and(|value| !["", "0", "false"].contains(&value.as_str()))
}

/// The secrets that need a rotation, and whose edited value a rollout would write into the hosts' copies, by the digest of each line that this replaces.
pub(crate) fn edited_secrets(
    workspace: &Workspace,
    compiled: &Compiled,
) -> Result<BTreeMap<String, String>, Failure> {
    let (mut values, held) = (
        values(workspace, compiled)?,
        &stepwise_secrets(compiled) | &deployed_by_rollout(compiled),
    );
    values.retain(|name, _| !held.contains(name));
    let mut copies = drifted_copies(
        compiled,
        Scope::Deployed,
        &secrets_dir(workspace, compiled),
        &values,
    )?;
    copies.retain(|(inside, _)| target_of(inside) == Hosts.name());
    let (wanted, mut edited) = (copies::required_copies(compiled), BTreeMap::new());
    for (inside, others) in copies {
        for (name, value) in others {
            let lines = line_digests(&wanted[&inside].text(&[(name.clone(), value)].into()));
            edited.extend(lines.into_values().map(|line| (line, name.clone())));
        }
    }
    Ok(edited)
}

/// The folder with the secrets. After a rename that came with another person's commit, it has the old name.
pub(super) fn secrets_dir(workspace: &Workspace, compiled: &Compiled) -> Utf8PathBuf {
    let own = workspace.generated.join(compiled.name.as_str());
    let previous = workspace.generated.join(compiled.deployed_name());
    match !own.join(".env").exists() && previous.join(".env").exists() {
        true => previous,
        false => own,
    }
}

/// The values in the store that are meant for hosts.
pub(crate) fn values(
    workspace: &Workspace,
    compiled: &Compiled,
) -> Result<BTreeMap<String, String>, Failure> {
    let text = read(&secrets_dir(workspace, compiled).join(".env"))?;
    Ok(store::values(store::parse(&text.unwrap_or_default()).0))
}

/// Fails if this clone has no secrets or no CA for the hosts, and one of them shows that the cluster has some. Only hosts whose keys
/// ssh knows are asked: no other can answer without a prompt, and so a cluster that is only an example contacts nobody.
pub(super) fn ensure_never_deployed(
    workspace: &Workspace,
    compiled: &Compiled,
    unreachable: Unreachable,
    run_query: &RunQuery<'_>,
) -> Result<(), Failure> {
    let Some(plan) = compiled.plans.get(Hosts.name()) else {
        return Ok(());
    };
    let (lacks, values) = (
        missing_secrets(workspace, compiled)?,
        values(workspace, compiled)?,
    );
    let generated = plan.secrets.iter().filter(|secret| secret.given.is_none());
    let lacks_all = !lacks.secrets.is_empty() && lacks.secrets.len() == generated.count();
    let has_none = lacks_all && values.is_empty();
    if !lacks_all && !lacks.ca {
        return Ok(());
    }
    let (hosts, wanted) = (hosts::host_names(plan), copies::required_copies(compiled));
    let answers = parallel_map(&hosts, |host| match hosts::is_known_host(host, run_query) {
        Ok(is_known) => is_known.then(|| {
            Observer::with_runner(plan, On::Hosts, run_query)
                .facts(host, &[Topic::Containers, Topic::Digests])
        }),
        Err(why) => Some(Err(why)),
    });
    let (mut running, mut unresponsive) = (Vec::new(), String::new());
    for (host, answer) in hosts.iter().zip(answers) {
        let facts = match answer {
            None => continue,
            Some(Ok(facts)) => facts,
            Some(Err(why)) => {
                unresponsive += &format!("\n  {host}: {why}");
                continue;
            }
        };
        let local_digests =
            line_digests(&wanted[&format!("{}/{host}", Hosts.name())].text(&values));
        let has_others = facts
            .secrets
            .iter()
            .any(|(name, sum)| match local_digests.get(name) {
                Some(local_digests) => local_digests != sum,
                None => has_none || lacks.secrets.contains(name),
            });
        let has_members = !facts.containers.is_empty();
        let mut files = facts.files.keys();
        let has_ca = files.any(|path| path.starts_with("provided/") && path.ends_with("/ca.crt"));
        // A cluster that runs unencrypted needs its first CA.
        if has_others || (has_none && has_members) || (lacks.ca && has_ca) {
            running.push(*host);
        }
    }
    let (cluster, fetch) = (&compiled.name, fetch_command(&compiled.name));
    if !running.is_empty() {
        return Err(Failure::Machine(format!(
            "nothing was created, because {cluster} is already on {}, with secrets that this clone lacks: run `{fetch}`, which copies them from the hosts; `cargo xtask up {cluster}` needs none of them",
            running.join(", ")
        )));
    }
    if !unresponsive.is_empty() && unreachable == Unreachable::Refused {
        return Err(Failure::Machine(format!(
            "nothing was created, because {cluster} may already run on hosts that do not answer:{unresponsive}\nif it does, run `{fetch}` once they answer\nif they have none of its secrets, run `cargo xtask secrets {cluster} --ignore-unreachable`"
        )));
    }
    Ok(())
}

/// The secrets whose change has begun and not ended, each with the command that goes on with it.
pub(crate) fn unfinished_changes(
    workspace: &Workspace,
    compiled: &Compiled,
    scope: Scope,
) -> Result<BTreeMap<String, String>, Failure> {
    let path = workspace.generated.join(compiled.name.as_str());
    let text = read(&scope.store_path(&path))?.unwrap_or_default();
    let old_values = store::pending_old_values(&text).into_iter();
    let old_values = old_values.map(|(name, old)| (name, old.command));
    Ok(old_values
        .chain(tls::unfinished_rotations(workspace, compiled, scope)?)
        .collect())
}
