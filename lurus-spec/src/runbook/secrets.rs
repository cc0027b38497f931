//! The chapters about secrets: which there are, and how each is rotated while the cluster runs.
//!
//! In: facts and phrases. Out: blocks. Components say how their secrets change.

use std::collections::BTreeSet;

use crate::literal::Name;
use crate::localization::Words;
use crate::markdown::{Block, Markdown};
use crate::plan::{Plan, Rotation, RotationStep};
use crate::runbook::TargetPages;
use crate::runbook::blocks::{chapter, head, heading, names, sentence};
use crate::runbook::pages::CHANGE_SECRET;
use crate::runbook::phrases::Phrases;

/// The maximum number of members in one step, so that a cluster of a thousand hosts does not need a longer book.
const MAX_LISTED: usize = 24;

pub(super) fn secrets(part: &TargetPages<'_>, phrases: &Phrases) -> Vec<Block> {
    let plan = part.plan;
    let mut blocks = vec![heading(2, phrases.secrets)];
    if plan.secrets.is_empty() {
        blocks.push(sentence(phrases.none));
        return blocks;
    }
    blocks.push(sentence((phrases.secrets_intro)(plan.folder.as_str())));
    // Those of components are on their pages.
    let own = plan.secrets.iter();
    let own = own.filter(|secret| {
        !plan
            .order
            .iter()
            .any(|start_step| start_step.component == secret.owner)
    });
    let own = own.map(|secret| {
        vec![
            Markdown::code(secret.name.env_name()),
            Markdown::text(phrases.localize(&secret.purpose)),
        ]
    });
    let own: Vec<_> = own.collect();
    if !own.is_empty() {
        blocks.push(Block::Table(head(phrases.secrets_head), own));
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
            head(phrases.provided_header),
            provided_secrets,
        ));
    }
    blocks
}

/// How secrets change while everything runs.
pub(super) fn changes(part: &TargetPages<'_>, phrases: &Phrases) -> Vec<Block> {
    let plan = part.plan;
    let cluster = plan.folder.as_str();
    if plan.secrets.is_empty() {
        return Vec::new();
    }
    let target = part.target.name();
    let typed = format!("cargo xtask secrets rotate {cluster} NAME --on {target}");
    let mut blocks = vec![
        chapter(CHANGE_SECRET, phrases.change_secret),
        Block::Together(vec![
            sentence((phrases.change_secret_intro)(
                cluster,
                part.target.secrets_file(),
            )),
            Block::Commands(typed),
        ]),
    ];
    blocks.push(sentence(phrases.change_secret_plainly));
    if !plan.rotations.is_empty() {
        blocks.push(sentence(phrases.change_secret_otherwise));
        blocks.push(Block::List(points(plan, phrases)));
    }
    blocks
}

/// What clients notice, and the steps. Secrets that change alike share a point.
fn points(plan: &Plan, phrases: &Phrases) -> Vec<Markdown> {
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
        let explains = explained(rotation, phrases);
        Markdown::raw((phrases.change_of)(&variables, &explains))
    });
    points.collect()
}

/// Whether one text is about both. Their commands may differ.
fn is_equivalent(one: &Rotation, other: &Rotation) -> bool {
    let steps = one.steps.iter().map(named);
    one.explains == other.explains && steps.eq(other.steps.iter().map(named))
}

/// What a step does, and to whom; `None` for the step that concerns all clients.
fn named(rotation_step: &RotationStep) -> Option<(&Words, &[Name])> {
    match rotation_step {
        RotationStep::Exec { says, members, .. } | RotationStep::Recreate { says, members } => {
            Some((says, members.as_slice()))
        }
        RotationStep::RecreateClients => None,
    }
}

fn explained(rotation: &Rotation, phrases: &Phrases) -> String {
    let mut text = phrases.localize(&rotation.explains).to_owned();
    let steps = rotation.steps.iter().filter_map(named);
    let all: BTreeSet<&Name> = steps.flat_map(|(_, members)| members).collect();
    for (number, rotation_step) in (1..).zip(&rotation.steps) {
        let (says, members) = match named(rotation_step) {
            // Names would only make the text longer.
            Some((says, members)) if members.len() == all.len() => {
                (phrases.localize(says), String::new())
            }
            Some((says, members)) => (phrases.localize(says), member_list(phrases, members)),
            None => (phrases.change_clients, String::new()),
        };
        text += &(phrases.change_step)(number, says, &members);
    }
    text
}

fn member_list(phrases: &Phrases, members: &[Name]) -> String {
    let mut visible: Vec<&str> = members.iter().take(MAX_LISTED).map(Name::as_str).collect();
    if members.len() > MAX_LISTED {
        visible.push("…");
    }
    names(phrases, &visible).to_string()
}
