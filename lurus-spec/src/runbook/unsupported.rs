//! The chapter about settings that a target does not support.
//!
//! In: the unsupported settings of the plans, and phrases. Out: blocks.

use crate::markdown::{Block, Markdown};
use crate::model::{Omitted, missing_effect};
use crate::plan::{Plan, Unsupported};
use crate::runbook::blocks::{heading, sentence};
use crate::runbook::phrases::Phrases;

/// A point for each missing feature of the target; empty if it supports everything.
pub(super) fn unsupported_section(plan: &Plan, phrases: &Phrases) -> Vec<Block> {
    let rows = plan.unsupported.iter();
    let rows: Vec<Markdown> = rows
        .map(|unsupported| {
            let what = match &unsupported.what {
                Omitted::Component(name) => (phrases.omitted)(name.as_str()),
                Omitted::TargetFeature(ability) => {
                    phrases.localize(&missing_effect(*ability)).to_owned()
                }
            };
            let what = Markdown::text(what);
            let options_text = render_options(unsupported, phrases);
            Markdown::raw(format!("{what}{}{options_text}", phrases.colon))
        })
        .collect();
    if rows.is_empty() {
        return Vec::new();
    }
    vec![
        heading(2, phrases.unsupported),
        sentence(phrases.unmet_intro),
        Block::List(rows),
    ]
}

/// The options without effect. `settings.txt` says where they are set.
fn render_options(unsupported: &Unsupported, phrases: &Phrases) -> Markdown {
    let options = unsupported
        .said
        .iter()
        .filter_map(|unsupported_option| unsupported_option.option);
    let settings: Vec<Markdown> = options.map(Markdown::code).collect();
    if settings.is_empty() {
        return Markdown::text(phrases.all_settings);
    }
    Markdown::joined(settings, phrases.comma)
}
