//! The chapters about secrets: which there are, and how each is rotated while the cluster runs.
//!
//! In: facts and phrases. Out: blocks. Components say how their secrets change.

use std::collections::BTreeSet;

use crate::literal::Name;
use crate::localization::Words;
use crate::markdown::{Block, Markdown};
use crate::plan::{Plan, Rotation, RotationStep};
use crate::runbook::TargetPages;
use crate::runbook::blocks::{anchored_heading, heading, name_list, sentence, table_header};
use crate::runbook::pages::CHANGE_SECRET_CHAPTER;
use crate::runbook::phrases::Phrases;

/// The maximum number of members in one step, so that a cluster of a thousand hosts does not need a longer book.
const MAX_LISTED: usize = 24;

pub(super) fn secrets_section(part: &TargetPages<'_>, phrases: &Phrases) -> Vec<Block> {
    let plan = part.plan;
    let mut blocks = vec![heading(2, phrases.secrets)];
    if plan.secrets.is_empty() {
        blocks.push(sentence(phrases.none));
        return blocks;
    }
    blocks.push(sentence((phrases.secrets_intro)(plan.folder.as_str())));
    // Those of components are on their pages.
    let secret_rows = plan.secrets.iter();
    let secret_rows = secret_rows.filter(|secret| {
        !plan
            .order
            .iter()
            .any(|start_step| start_step.component == secret.owner)
    });
    let secret_rows = secret_rows.map(|secret| {
        vec![
            Markdown::code(secret.name.env_name()),
            Markdown::text(phrases.localize(&secret.purpose)),
        ]
    });
    let secret_rows: Vec<_> = secret_rows.collect();
    if !secret_rows.is_empty() {
        blocks.push(Block::Table(
            table_header(phrases.secrets_header),
            secret_rows,
        ));
    }
    let provided_secrets = plan.secrets.iter().filter_map(|secret| {
        let from = Markdown::text(phrases.localize(secret.given.as_ref()?));
        let line = format!("{}=", secret.name.env_name());
        Some(vec![Markdown::code(line), from])
    });
    let provided_secrets: Vec<_> = provided_secrets.collect();
    if !provided_secrets.is_empty() {
        blocks.push(sentence((phrases.provided_intro)(
            plan.folder.as_str(),
            part.target.secrets_file(),
        )));
        blocks.push(Block::Table(
            table_header(phrases.provided_header),
            provided_secrets,
        ));
    }
    blocks
}

/// How secrets change while everything runs.
pub(super) fn rotation_section(part: &TargetPages<'_>, phrases: &Phrases) -> Vec<Block> {
    let plan = part.plan;
    let cluster = plan.folder.as_str();
    if plan.secrets.is_empty() {
        return Vec::new();
    }
    let target = part.target.name();
    let typed = format!("cargo xtask secrets rotate {cluster} NAME --on {target}");
    let mut blocks = vec![
        anchored_heading(CHANGE_SECRET_CHAPTER, phrases.change_secret),
        Block::Group(vec![
            sentence((phrases.change_secret_intro)(
                cluster,
                part.target.secrets_file(),
            )),
            Block::Commands(typed),
        ]),
    ];
    blocks.push(sentence(phrases.change_secret_default));
    if !plan.rotations.is_empty() {
        blocks.push(sentence(phrases.change_secret_custom));
        blocks.push(Block::List(rotation_items(plan, phrases)));
    }
    blocks
}

/// What clients notice, and the steps. Secrets that change alike share a point.
fn rotation_items(plan: &Plan, phrases: &Phrases) -> Vec<Markdown> {
    let mut points: Vec<(&Rotation, Vec<Markdown>)> = Vec::new();
    for rotation in plan.rotations.values() {
        let variable = Markdown::code(rotation.secret.env_name());
        let mut known = points.iter_mut();
        match known.find(|(other, _)| is_equivalent(other, rotation)) {
            Some((_, variables)) => variables.push(variable),
            None => points.push((rotation, vec![variable])),
        }
    }
    let points = points.into_iter().map(|(rotation, variables)| {
        let variables = Markdown::joined(variables, phrases.comma).to_string();
        let explanation = describe_rotation(rotation, phrases);
        Markdown::raw((phrases.rotation_summary)(&variables, &explanation))
    });
    points.collect()
}

/// Whether one text is about both. Their commands may differ.
fn is_equivalent(one: &Rotation, other: &Rotation) -> bool {
    let steps = one.steps.iter().map(describe_step);
    one.explanation == other.explanation && steps.eq(other.steps.iter().map(describe_step))
}

/// What a step does, and to whom; `None` for the step that concerns all clients.
fn describe_step(rotation_step: &RotationStep) -> Option<(&Words, &[Name])> {
    match rotation_step {
        RotationStep::Exec {
            description,
            members,
            ..
        }
        | RotationStep::Recreate {
            description,
            members,
        } => Some((description, members.as_slice())),
        RotationStep::RecreateClients => None,
    }
}

fn describe_rotation(rotation: &Rotation, phrases: &Phrases) -> String {
    let mut text = phrases.localize(&rotation.explanation).to_owned();
    let steps = rotation.steps.iter().filter_map(describe_step);
    let all: BTreeSet<&Name> = steps.flat_map(|(_, members)| members).collect();
    for (number, rotation_step) in (1..).zip(&rotation.steps) {
        let (description, members) = match describe_step(rotation_step) {
            // Names would only make the text longer.
            Some((description, members)) if members.len() == all.len() => {
                (phrases.localize(description), String::new())
            }
            Some((description, members)) => {
                (phrases.localize(description), member_list(phrases, members))
            }
            None => (phrases.change_clients, String::new()),
        };
        text += &(phrases.change_step)(number, description, &members);
    }
    text
}

fn member_list(phrases: &Phrases, members: &[Name]) -> String {
    let mut visible: Vec<&str> = members.iter().take(MAX_LISTED).map(Name::as_str).collect();
    if members.len() > MAX_LISTED {
        visible.push("…");
    }
    name_list(phrases, &visible).to_string()
}
