//! The chapters about secrets: which there are, and how each is rotated while the cluster runs.
//!
//! In: facts and phrases. Out: blocks. Components say how their secrets change.

use std::collections::BTreeSet;

use crate::literal::Name;
use crate::localization::Words;
use crate::markdown::{Block, Markdown};
use crate::plan::{Plan, Rotation, RotationStep};
use crate::runbook::Part;
use crate::runbook::blocks::{chapter, head, heading, names, sentence};
use crate::runbook::pages::CHANGE_SECRET;
use crate::runbook::phrases::Phrases;

/// The maximum number of members in one step, so that a cluster of a thousand hosts does not need a longer book.
const SHOWN: usize = 24;

pub(super) fn secrets(part: &Part<'_>, phrases: &Phrases) -> Vec<Block> {
    let plan = part.plan;
    let mut blocks = vec![heading(2, phrases.secrets)];
    if plan.secrets.is_empty() {
        blocks.push(sentence(phrases.none));
        return blocks;
    }
    blocks.push(sentence((phrases.secrets_says)(plan.folder.as_str())));
    // Those of components are on their pages.
    let own = plan.secrets.iter();
    let own = own.filter(|secret| !plan.order.iter().any(|turn| turn.component == secret.owner));
    let own = own.map(|secret| {
        vec![
            Markdown::code(secret.name.env_name()),
            Markdown::text(phrases.say(&secret.purpose)),
        ]
    });
    let own: Vec<_> = own.collect();
    if !own.is_empty() {
        blocks.push(Block::Table(head(phrases.secrets_head), own));
    }
    let given = plan.secrets.iter().filter_map(|secret| {
        let from = Markdown::text(phrases.say(secret.given.as_ref()?));
        let line = format!("{}=", secret.name.env_name());
        Some(vec![Markdown::code(line), from])
    });
    let given: Vec<_> = given.collect();
    if !given.is_empty() {
        blocks.push(sentence((phrases.given_says)(
            plan.folder.as_str(),
            part.target.secrets_file(),
        )));
        blocks.push(Block::Table(head(phrases.given_head), given));
    }
    blocks
}

/// How secrets change while everything runs.
pub(super) fn changes(part: &Part<'_>, phrases: &Phrases) -> Vec<Block> {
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
            sentence((phrases.change_secret_says)(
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
        match known.find(|(other, _)| is_alike(other, rotation)) {
            Some((_, variables)) => variables.push(variable),
            None => points.push((rotation, vec![variable])),
        }
    }
    let points = points.into_iter().map(|(rotation, variables)| {
        let variables = Markdown::joined(variables, phrases.comma).to_string();
        let explains = explained(rotation, phrases);
        Markdown::written((phrases.change_of)(&variables, &explains))
    });
    points.collect()
}

/// Whether one text is about both. Their commands may differ.
fn is_alike(one: &Rotation, other: &Rotation) -> bool {
    let steps = one.turns.iter().map(named);
    one.explains == other.explains && steps.eq(other.turns.iter().map(named))
}

/// What a step does, and to whom; `None` for the step that concerns all clients.
fn named(turn: &RotationStep) -> Option<(&Words, &[Name])> {
    match turn {
        RotationStep::Tell { says, members, .. } | RotationStep::Recreate { says, members } => {
            Some((says, members.as_slice()))
        }
        RotationStep::RecreateClients => None,
    }
}

fn explained(rotation: &Rotation, phrases: &Phrases) -> String {
    let mut text = phrases.say(&rotation.explains).to_owned();
    let steps = rotation.turns.iter().filter_map(named);
    let all: BTreeSet<&Name> = steps.flat_map(|(_, members)| members).collect();
    for (number, turn) in (1..).zip(&rotation.turns) {
        let (says, members) = match named(turn) {
            // Names would only make the text longer.
            Some((says, members)) if members.len() == all.len() => {
                (phrases.say(says), String::new())
            }
            Some((says, members)) => (phrases.say(says), shown(phrases, members)),
            None => (phrases.change_clients, String::new()),
        };
        text += &(phrases.change_step)(number, says, &members);
    }
    text
}

fn shown(phrases: &Phrases, members: &[Name]) -> String {
    let mut shown: Vec<&str> = members.iter().take(SHOWN).map(Name::as_str).collect();
    if members.len() > SHOWN {
        shown.push("…");
    }
    names(phrases, &shown).to_string()
}
