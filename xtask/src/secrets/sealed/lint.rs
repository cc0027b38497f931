//! What `check` can say about sealed secrets without a key and without `age`, as in the job of a pull request.

use std::collections::{BTreeMap, BTreeSet};

use fs_err as fs;
use lurus_spec::Compiled;

use super::super::advice::stepwise_change;
use super::super::declared::{declared_secrets, deployed_by_rollout};
use super::super::file::parent;
use super::super::logins;
use super::super::provided::FOLDER;
use super::super::scope::Scope;
use super::super::tls::{self, SharedFiles};
use super::age::is_complete;
use super::folder::{CLUSTER_KEY_NAME, Items, SealedFolder};
use super::history::History;
use super::item::format_names;
use super::key::read_public_key;
use super::label::Label;
use crate::observe::drift::abbreviate;
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;
use crate::system::terminal::{WARNING, eprint};

type Labels<'h> = BTreeMap<String, &'h Label>;

/// The problems that would stop a rollout, each with what to type.
pub(crate) fn lint(workspace: &Workspace, compiled: &Compiled) -> Result<Vec<String>, Failure> {
    let (folder, mut problems) = (SealedFolder::of(workspace, compiled), Vec::new());
    if !folder.exists() {
        return Ok(problems);
    }
    let history = History::read(&folder)?;
    if let Err(Failure::Machine(why)) = history.ensure_no_conflicts() {
        return Ok(vec![why]);
    }
    let mut files = folder.read()?;
    let labels = files
        .keys()
        .filter_map(|name| Some((name.clone(), history.current_label(name)?)));
    let (unknown, labels): (Labels<'_>, Labels<'_>) =
        labels.partition(|(_, label)| label.is_implied());
    // COMPAT(0.3.0): files without labels.
    if !unknown.is_empty() {
        eprint(&format!(
            "{WARNING}warning:{WARNING:#} {} has files of an earlier release, which cannot be fully checked: a reader runs `{}` once, and commits the folder\n",
            folder.display_path(),
            folder.command("seal")
        ));
    }
    match read_public_key(&folder) {
        Ok(recipient) => problems.extend(former_key_problem(&folder, &labels, &recipient)),
        Err(Failure::Machine(why)) => problems.push(why),
        Err(other) => return Err(other),
    }
    problems.extend(undeployed_values(compiled, &labels));
    problems.extend(missing_provided_files(&folder, &files));
    let key = fs::read(folder.file(CLUSTER_KEY_NAME)).unwrap_or_default();
    files.insert(CLUSTER_KEY_NAME.to_owned(), key);
    let mut seen = BTreeMap::new();
    for (name, sealed) in &files {
        if !is_complete(sealed) {
            problems.push(folder.damaged_message(name));
        } else if let Some(other) = seen.insert(sealed, name) {
            let display_path = folder.display_path();
            problems.push(format!(
                "{display_path}/{name}.age and {other}.age are the same file: `git log --stat -- {display_path}` shows which was overwritten; restore it with `git checkout COMMIT -- FILE`"
            ));
        }
    }
    let mut generated = Vec::new();
    for (name, secret) in declared_secrets(compiled, Scope::Deployed) {
        match &secret.given {
            Some(from) if !files.contains_key(&name) && !logins::is_external(compiled, secret) => {
                problems.push(format!(
                    "{} lacks {name} ({from}): pipe its value into `{} {name}`",
                    folder.display_path(),
                    folder.command("set")
                ))
            }
            Some(_) => {}
            None => generated.push(name),
        }
    }
    for shared in tls::sealed_files(workspace, compiled) {
        problems.extend(certificate_problems(&folder, &shared, &files, &labels));
        generated.extend(shared.members.into_keys().chain([shared.ca]));
    }
    generated.retain(|name| !files.contains_key(name));
    if !generated.is_empty() {
        problems.push(format!(
            "{} lacks {}: a reader runs `cargo xtask secrets {}`, and commits the folder",
            folder.display_path(),
            abbreviate(&generated),
            compiled.name
        ));
    }
    Ok(problems)
}

fn former_key_problem(
    folder: &SealedFolder<'_>,
    labels: &Labels<'_>,
    recipient: &str,
) -> Option<String> {
    let names = format_names(
        labels
            .keys()
            .filter(|name| labels[*name].recipient != recipient),
    );
    (!names.is_empty()).then(|| {
        format!(
            "{} has {names} sealed for a former key: a reader runs `{}`, and commits the folder",
            folder.display_path(),
            folder.command("seal")
        )
    })
}

/// The values that wait for a rotation. A cluster may run on only one of its targets, so it is enough that one has the value.
fn undeployed_values(compiled: &Compiled, labels: &Labels<'_>) -> Vec<String> {
    let (cluster, by_rollout) = (compiled.name.as_str(), deployed_by_rollout(compiled));
    let problems = declared_secrets(compiled, Scope::Deployed).into_iter().filter_map(|(name, secret)| {
        let label = labels.get(&name)?;
        if !label.rotating_target.is_empty() {
            let resume = stepwise_change(cluster, &[], &label.rotating_target);
            return Some(format!("the rotation of {name} is unfinished: a reader runs `{resume}`, and commits secrets/"));
        }
        let rotate = stepwise_change(cluster, &[&name], label.not_deployed.first()?);
        let mut targets = compiled.plans.iter().filter(|(target, plan)| {
            Scope::Deployed.has(target) && plan.secrets.iter().any(|candidate| candidate.name == secret.name)
        });
        let waits = targets.all(|(target, _)| label.not_deployed.contains(&**target));
        (waits && !by_rollout.contains(&name)).then(|| {
            format!(
                "{name} has a new value that no rollout deploys: a reader runs `{rotate}`, and commits secrets/; if {cluster} does not run yet, `cargo xtask secrets {cluster} --allow-danger`"
            )
        })
    });
    problems.collect()
}

fn missing_provided_files(folder: &SealedFolder<'_>, files: &Items) -> BTreeSet<String> {
    let cluster = &folder.compiled.name;
    let workloads = Scope::Deployed
        .plans(folder.compiled)
        .flat_map(|plan| &plan.workloads);
    let problems = workloads.flat_map(|workload| &workload.provided_files).filter_map(|provided| {
        let (name, needed) = (&provided.name, provided.content.files());
        let files_exist = needed.iter().all(|file| files.contains_key(&format!("{FOLDER}/{name}/{file}")));
        (!files_exist && !crate::secrets::provided::is_issued(folder.compiled, name.as_str())).then(|| {
            format!(
                "{} lacks the certificate `{name}`: a reader puts {} into generated/{cluster}/{FOLDER}/{name}, runs `cargo xtask secrets {cluster}`, and commits the folder",
                folder.display_path(),
                needed.join(" and ")
            )
        })
    });
    problems.collect()
}

fn certificate_problems(
    folder: &SealedFolder<'_>,
    shared: &SharedFiles<'_>,
    files: &Items,
    labels: &Labels<'_>,
) -> Vec<String> {
    let (cluster, target) = (&folder.compiled.name, shared.store.target);
    if files.contains_key(&shared.rotation) {
        return vec![format!(
            "the rotation of TLS on {target} is unfinished: `cargo xtask status {cluster} --on {target}` tells a reader how to resume it"
        )];
    }
    let (mut problems, mut outdated) = (Vec::new(), Vec::new());
    for (path, member) in &shared.members {
        let Some(label) = labels.get(path).filter(|label| !label.ca.is_empty()) else {
            continue;
        };
        if labels.get(&shared.ca).is_some_and(|own| own.ca != label.ca) {
            problems.push(format!(
                "another CA has issued the certificate of {member}: a reader runs `git rm -r {}` and `cargo xtask secrets {cluster}`",
                parent(&folder.display_path().join(path))
            ));
        } else if !shared.accepts(member, &label.names, files.contains_key(&shared.ca_key)) {
            outdated.push(member);
        }
    }
    if !outdated.is_empty() {
        problems.push(format!(
            "the certificates of {} on {target} need other names: a reader runs `cargo xtask secrets {cluster}`, and commits {}",
            abbreviate(&outdated),
            folder.display_path()
        ));
    }
    problems
}
