//! Records what `--allow-danger` allows, and withdraws consents whose changes were undone. Both return the text to print.

use std::collections::BTreeSet;

use fs_err as fs;
use lurus_spec::Compiled;
use lurus_spec::literal::Name;

use super::{Arguments, section};
use crate::changes::danger::{ClusterDangers, Consents, DangerKey};
use crate::repo::description::Description;
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;
use crate::system::terminal::{SUCCESS, WARNING};

/// The name of the folder of consents for `--change`; `None` without that option.
pub(super) fn cluster_of_changes(
    description: &Description,
    arguments: &Arguments,
) -> Result<Option<String>, Failure> {
    if arguments.change.is_empty() {
        return Ok(None);
    }
    let names = arguments.allow_danger.as_deref().unwrap_or_default();
    let mut all = description.compiled.iter();
    let described = all.find(|compiled| names == [compiled.name.as_str()]);
    let removed = match (names, &arguments.change[..]) {
        ([name], [DangerKey::Abandoned]) if name.parse::<Name>().is_ok() => Some(name.as_str()),
        _ => None,
    };
    match described.map(Compiled::deployed_name).or(removed) {
        Some(name) => Ok(Some(name.to_owned())),
        None => Err(Failure::Usage(
            "`--change` needs the name of one cluster of spec/: `--allow-danger=NAME`".to_owned(),
        )),
    }
}

pub(super) fn record_consent(
    workspace: &Workspace,
    arguments: &Arguments,
    endangered: &[ClusterDangers],
    named: Option<&str>,
) -> Result<String, Failure> {
    let folder = Consents::folder(&workspace.generated);
    let reason = arguments
        .reason
        .as_deref()
        .filter(|text| !text.trim().is_empty());
    let (mut files, mut allowed, mut notes) = (Vec::new(), Vec::new(), BTreeSet::new());
    for candidate in endangered {
        let mut terms = BTreeSet::new();
        for danger in &candidate.dangers {
            terms.extend(danger.terms.iter().cloned());
            allowed.push(danger.text.clone());
            notes.extend(danger.advice.clone());
            notes.extend(danger.obstacle.iter().map(ToString::to_string));
        }
        notes.extend(candidate.cautions.iter().cloned());
        files.extend(Consents::write(
            &folder.join(&candidate.deployed_name),
            &terms,
            &candidate.causes,
            reason,
        )?);
    }
    if let Some(cluster) = named {
        let terms = arguments.change.iter().cloned().collect();
        allowed.extend(arguments.change.iter().map(ToString::to_string));
        files.extend(Consents::write(&folder.join(cluster), &terms, &[], reason)?);
    }
    let mut text = section("allowed", WARNING, &allowed);
    for note in notes {
        text += &format!("{WARNING}note:{WARNING:#} {note}\n");
    }
    for file in &files {
        let file = workspace.display_path(file);
        text += &format!("{SUCCESS}recorded:{SUCCESS:#} {file}; commit it with the change\n");
    }
    Ok(text)
}

pub(super) fn withdraw_consent(
    workspace: &Workspace,
    description: &Description,
    consents: &Consents,
) -> Result<String, Failure> {
    let mut text = String::new();
    for file in description
        .compiled
        .iter()
        .flat_map(|compiled_cluster| consents.obsolete_files(compiled_cluster))
    {
        fs::remove_file(&file)?;
        let file = workspace.display_path(&file);
        text += &format!("{SUCCESS}withdrawn:{SUCCESS:#} {file}, because its change was undone\n");
    }
    Ok(text)
}
