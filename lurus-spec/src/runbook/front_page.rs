//! The front page of a target: what is wrong, and where to look.
//!
//! In: facts and phrases. Out: blocks, on at most two screens above the index of alerts. Symptoms are the titles of procedures.

use crate::literal::Name;
use crate::markdown::{Block, Markdown};
use crate::plan::{Procedure, ProcedureKind};
use crate::runbook::blocks::{chapter, sentence};
use crate::runbook::pages::{Page, PageContext, anchor};
use crate::runbook::{SEPARATOR, TargetPages, alerts};

pub(super) fn page(sheet: &PageContext<'_>, part: &TargetPages<'_>) -> Vec<Block> {
    let (facts, phrases) = (sheet.facts, sheet.phrases);
    let target = part.target.name();
    let folder = &part.plan.folder;
    let mut blocks = sheet.head(&(phrases.front_page_title)(folder.as_str(), target));
    let planned = Markdown::text(phrases.planned).link(sheet.to(Page::Maintenance(target)));
    let layout = Markdown::text(phrases.layout).link(sheet.to(Page::Layout));
    if let Some(Block::Paragraph(links)) = blocks.last_mut() {
        let host = Markdown::text(phrases.host.title).link(sheet.to(Page::Host(target)));
        let host = part.has_hosts().then_some(host);
        let all = [Some(links.clone()), Some(planned), host, Some(layout)];
        *links = Markdown::joined(all.into_iter().flatten(), SEPARATOR);
    }
    blocks.push(sentence(format!("{} {}", phrases.terms, phrases.typed)));
    if part.target.is_production() {
        blocks.push(sentence(phrases.without_build));
    }
    let wrong = chapter(anchor(ProcedureKind::Failure), phrases.failures);
    blocks.push(wrong);
    blocks.push(Block::Together(vec![
        Block::Paragraph(Markdown::joined(
            [
                Markdown::anchor(anchor(ProcedureKind::Check)),
                Markdown::raw(phrases.status),
            ],
            "",
        )),
        Block::Commands(format!("cargo xtask status {folder} --on {target}")),
    ]));
    let daily = (phrases.daily)(&format!("{folder} NAME --on {target}"));
    blocks.push(sentence(format!("{} {daily}", phrases.find)));
    let mut components: Vec<&Name> = part.components().collect();
    components.sort_by_cached_key(|&name| facts.stores_first(name));
    let rows = components.iter().map(|component| {
        let page = Page::Component(target, component);
        let name = Markdown::text(component).link(sheet.to(page));
        let symptoms = links(sheet, part, component, ProcedureKind::Failure);
        let symptoms = Markdown::joined(symptoms, SEPARATOR);
        Markdown::raw(format!("**{name}**: {symptoms}"))
    });
    let mut rows = Vec::from_iter(rows);
    if facts.checked.site.has_certificates() {
        let rotate = format!("cargo xtask secrets rotate {folder} --on {target}");
        rows.push(Markdown::raw((phrases.certificate_expired)(&rotate)));
    }
    blocks.push(Block::List(rows));
    if part.has(ProcedureKind::Recovery) {
        let (title, says) = phrases.recovery;
        blocks.push(chapter(anchor(ProcedureKind::Recovery), title));
        blocks.push(Block::Paragraph(sheet.resolve_links(says)));
        let all = components.iter();
        let all = all.flat_map(|component| links(sheet, part, component, ProcedureKind::Recovery));
        blocks.push(Block::Paragraph(Markdown::joined(all, SEPARATOR)));
    }
    blocks.extend(alerts::index(sheet, part, &components));
    blocks
}

/// The procedures of a component, by their titles.
fn links(
    sheet: &PageContext<'_>,
    part: &TargetPages<'_>,
    component: &Name,
    kind: ProcedureKind,
) -> Vec<Markdown> {
    let page = Page::Component(part.target.name(), component);
    let procedures = part.procedures(component, kind);
    let links = procedures.map(|(_, procedure)| {
        let title = Markdown::raw(sheet.phrases.localize(&procedure.title));
        title.link(sheet.anchor_url(page, &Procedure::anchor(&procedure.id)))
    });
    links.collect()
}
