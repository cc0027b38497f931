//! The page about one host at a time: reboots, maintenance, and what is unavailable meanwhile.
//!
//! In: facts and phrases. Out: blocks.

use crate::check::loss::outages;
use crate::markdown::{Block, Markdown};
use crate::runbook::blocks::{sentence, table_header};
use crate::runbook::pages::{Page, PageContext};
use crate::runbook::{LINK_SEPARATOR, TargetPages};

pub(super) fn page(context: &PageContext<'_>, part: &TargetPages<'_>) -> Vec<Block> {
    let (phrases, folder, target) = (context.phrases, &part.plan.folder, part.target.name());
    let texts = &phrases.host;
    let mut blocks = context.page_header(texts.title);
    let front = (phrases.front_page_title)(folder.as_str(), target);
    let front = Markdown::text(front).link(context.page_url(Page::Front(target)));
    let links = [Some(front), context.other_language_link()]
        .into_iter()
        .flatten();
    if let Some(last) = blocks.last_mut() {
        *last = Block::Paragraph(Markdown::joined(links, LINK_SEPARATOR));
    }
    for (says, command, end) in [
        (texts.reboot, "reboot", ""),
        (texts.drain, "maintenance", ""),
        (texts.undrain, "maintenance", " --end"),
    ] {
        let typed = format!("cargo xtask {command} {folder} HOST --on {target}{end}");
        blocks.push(Block::Group(vec![sentence(says), Block::Commands(typed)]));
    }
    let mut rows = Vec::new();
    for (host, stopped) in outages(context.facts.checked) {
        for name in stopped {
            if part.components().any(|known| known == name) {
                rows.push(vec![Markdown::text(host), Markdown::text(name)]);
            }
        }
    }
    if !rows.is_empty() {
        blocks.push(Block::Table(table_header(texts.columns), rows));
    }
    blocks
}
