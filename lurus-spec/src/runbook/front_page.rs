//! The front page of a target: what is wrong, and where to look.
//!
//! In: facts and phrases. Out: blocks, on at most two screens above the index of alerts. Symptoms are the titles of procedures.

use crate::literal::Name;
use crate::markdown::{Block, Markdown};
use crate::plan::{Procedure, ProcedureKind};
use crate::runbook::blocks::{anchored_heading, sentence};
use crate::runbook::pages::{Page, PageContext, anchor};
use crate::runbook::{LINK_SEPARATOR, TargetPages, alerts};

pub(super) fn page(context: &PageContext<'_>, part: &TargetPages<'_>) -> Vec<Block> {
    let (facts, phrases) = (context.facts, context.phrases);
    let target = part.target.name();
    let folder = &part.plan.folder;
    let mut blocks = context.page_header(&(phrases.front_page_title)(folder.as_str(), target));
    let planned = Markdown::text(phrases.planned).link(context.page_url(Page::Maintenance(target)));
    let layout = Markdown::text(phrases.layout).link(context.page_url(Page::Layout));
    if let Some(Block::Paragraph(links)) = blocks.last_mut() {
        let host = Markdown::text(phrases.host.title).link(context.page_url(Page::Host(target)));
        let host = part.has_hosts().then_some(host);
        let all = [Some(links.clone()), Some(planned), host, Some(layout)];
        *links = Markdown::joined(all.into_iter().flatten(), LINK_SEPARATOR);
    }
    blocks.push(sentence(format!(
        "{} {}",
        phrases.terms, phrases.commands_intro
    )));
    if part.target.is_production() {
        blocks.push(sentence(phrases.without_build));
    }
    let wrong = anchored_heading(anchor(ProcedureKind::Failure), phrases.failures);
    blocks.push(wrong);
    blocks.push(Block::Group(vec![
        Block::Paragraph(Markdown::joined(
            [
                Markdown::anchor(anchor(ProcedureKind::Check)),
                Markdown::raw(phrases.status_intro),
            ],
            "",
        )),
        Block::Commands(format!("cargo xtask status {folder} --on {target}")),
    ]));
    let daily = (phrases.daily_commands)(&format!("{folder} NAME --on {target}"));
    blocks.push(sentence(format!("{} {daily}", phrases.find_page_help)));
    let mut components: Vec<&Name> = part.components().collect();
    components.sort_by_cached_key(|&name| facts.stores_first_key(name));
    let rows = components.iter().map(|component| {
        let page = Page::Component(target, component);
        let name = Markdown::text(component).link(context.page_url(page));
        let symptoms = procedure_links(context, part, component, ProcedureKind::Failure);
        let symptoms = Markdown::joined(symptoms, LINK_SEPARATOR);
        Markdown::raw(format!("**{name}**: {symptoms}"))
    });
    let mut rows = Vec::from_iter(rows);
    if facts.checked.site.has_certificates() {
        let rotate = format!("cargo xtask secrets rotate {folder} --on {target}");
        rows.push(Markdown::raw((phrases.certificate_expired)(&rotate)));
    }
    blocks.push(Block::List(rows));
    if part.has_procedures(ProcedureKind::Recovery) {
        let (title, says) = phrases.recovery;
        blocks.push(anchored_heading(anchor(ProcedureKind::Recovery), title));
        blocks.push(Block::Paragraph(context.resolve_links(says)));
        let all = components.iter();
        let all = all.flat_map(|component| {
            procedure_links(context, part, component, ProcedureKind::Recovery)
        });
        blocks.push(Block::Paragraph(Markdown::joined(all, LINK_SEPARATOR)));
    }
    blocks.extend(alerts::alert_index(context, part, &components));
    blocks
}

/// The procedures of a component, by their titles.
fn procedure_links(
    context: &PageContext<'_>,
    part: &TargetPages<'_>,
    component: &Name,
    kind: ProcedureKind,
) -> Vec<Markdown> {
    let page = Page::Component(part.target.name(), component);
    let procedures = part.procedures(component, kind);
    let links = procedures.map(|(_, procedure)| {
        let title = Markdown::raw(context.phrases.localize(&procedure.title));
        title.link(context.anchor_url(page, &Procedure::anchor(&procedure.id)))
    });
    links.collect()
}
