//! What a description says about its secrets: which there are, and how each can get a new value.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::Compiled;
use lurus_spec::plan::data_secrets::DataSecrets;
use lurus_spec::plan::{Piece, Plan, Platform as _, Secret};
use lurus_spec::targets::hosts::Hosts;

use super::scope::Scope;
use crate::repo::description::{self, Warnings};
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;
use crate::system::terminal::eprint;

/// The cluster of this name. Which secrets it has, and who reads them, follows from its description.
pub(crate) fn compile_cluster(
    workspace: &Workspace,
    cluster: &str,
) -> Result<description::Description, Failure> {
    let description = description::compiled(workspace, Some(cluster), Warnings::Hidden);
    description.inspect_err(|failure| {
        if *failure == Failure::Refused {
            eprint(&format!(
                "the secrets of {cluster} are unchanged: they follow from its description, so fix that first\n"
            ));
        }
    })
}

/// The secrets of one store, by the name of their variable.
pub(super) fn declared_secrets(compiled: &Compiled, scope: Scope) -> BTreeMap<String, &Secret> {
    let all = scope.plans(compiled).flat_map(|plan| &plan.secrets);
    all.map(|secret| (secret.name.env_name().to_string(), secret))
        .collect()
}

/// The secrets that data keeps, or that have steps of their own for a change, by the name of their variable.
pub(super) fn stepwise_secrets(compiled: &Compiled) -> BTreeSet<String> {
    let plans = || compiled.plans.values();
    let in_data = plans().flat_map(|plan| &plan.secrets);
    let in_data = in_data.filter(|secret| secret.is_stored_in_data);
    let in_data = in_data.map(|secret| &secret.name);
    let with_steps = plans().flat_map(|plan| plan.rotations.keys());
    let all = in_data.chain(with_steps);
    all.map(|name| name.env_name().to_string()).collect()
}

/// The secrets whose values are parts of URLs, by the name of their variable.
pub(super) fn secrets_in_urls(compiled: &Compiled) -> BTreeSet<String> {
    let workloads = compiled.plans.values().flat_map(|plan| &plan.workloads);
    let texts = workloads.flat_map(|workload| workload.env.values());
    let is_url = |piece: &Piece| matches!(piece, Piece::Literal(text) if text.contains("://"));
    let urls = texts.filter(|text| text.pieces().iter().any(is_url));
    let secrets = urls.flat_map(|text| text.secrets());
    secrets
        .map(|(name, _)| name.env_name().to_string())
        .collect()
}

/// Why a secret cannot get a new value while there is data; `None` if it can.
pub(crate) fn rotation_blocker(plan: &Plan, secret: &Secret) -> Option<String> {
    match plan.rotations.get(&secret.name) {
        Some(rotation) if rotation.steps.is_empty() => Some(rotation.explanation.to_string()),
        None if secret.is_stored_in_data => Some(format!(
            "{} keeps it in its data, and Lurus does not know how to change it there.",
            secret.owner
        )),
        Some(_) | None => None,
    }
}

/// Whether an application may have encrypted stored data with a secret.
pub(super) fn is_encryption_key(plan: &Plan, secret: &Secret) -> bool {
    let keys = &plan.data_secrets.keys;
    keys.contains(secret.name.env_name().as_str())
}

/// The secrets whose new values a rollout to hosts deploys: a third party has issued them, so members need only a restart.
pub(super) fn deployed_by_rollout(compiled: &Compiled) -> BTreeSet<String> {
    let (plan, stepwise) = (compiled.plans.get(Hosts.name()), stepwise_secrets(compiled));
    let secrets = plan.into_iter().flat_map(|plan| {
        plan.secrets
            .iter()
            .filter(|secret| !plan.is_login(&secret.name))
    });
    let provided_secrets = secrets.filter(|secret| secret.given.is_some());
    let names = provided_secrets.map(|secret| secret.name.env_name().to_string());
    names.filter(|name| !stepwise.contains(name)).collect()
}

/// The secrets that the data of deployed targets depends on.
pub(crate) fn data_secrets(compiled: &Compiled) -> DataSecrets {
    let mut all = DataSecrets::default();
    for plan in Scope::Deployed.plans(compiled) {
        let data_secrets = plan.data_secrets.clone();
        all.passphrases.extend(data_secrets.passphrases);
        all.keys.extend(data_secrets.keys);
    }
    all
}
