//! The front page of a target: what is wrong, and where to look.
//!
//! In: facts and phrases. Out: blocks, on at most two screens. Symptoms are the titles of procedures; alerts come from the
//! declarations of components.

use std::collections::BTreeSet;

use crate::book::blocks::{chapter, sentence};
use crate::book::component::place_of;
use crate::book::place::{Page, Sheet, anchor};
use crate::book::{Facts, Part, SEPARATOR};
use crate::literal::Name;
use crate::markdown::{Block, Markdown};
use crate::plan::ProcedureKind;
use crate::product::prometheus::federation_alert;

pub(super) fn page(sheet: &Sheet<'_>, part: &Part<'_>) -> Vec<Block> {
    let (facts, phrases) = (sheet.facts, sheet.phrases);
    let target = part.target.name();
    let folder = &part.plan.folder;
    let mut blocks = sheet.head(&(phrases.front)(folder.as_str(), target));
    let planned = Markdown::text(phrases.planned).link(sheet.to(Page::Planned(target)));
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
    let wrong = chapter(anchor(ProcedureKind::Failure), phrases.wrong);
    blocks.push(wrong);
    blocks.push(Block::Together(vec![
        Block::Paragraph(Markdown::joined(
            [
                Markdown::anchor(anchor(ProcedureKind::Check)),
                Markdown::written(phrases.status),
            ],
            "",
        )),
        Block::Commands(format!("cargo xtask status {folder} --on {target}")),
    ]));
    let daily = (phrases.daily)(&format!("{folder} NAME --on {target}"));
    blocks.push(sentence(format!("{} {daily}", phrases.find)));
    let mut components: Vec<&Name> = part.components().collect();
    components.sort_unstable();
    let rows = components.iter().map(|component| {
        let page = Page::Component(target, component);
        let name = Markdown::text(component).link(sheet.to(page));
        let symptoms = links(sheet, part, component, ProcedureKind::Failure);
        // Components that share an alert repeat its anchor, so that no row depends on another. A link leads to the first.
        let mut places = BTreeSet::new();
        let alerts = alerts(facts, component).map(|(alert, helps)| {
            let place = alert.to_lowercase();
            let mut kinds = ProcedureKind::ALL.into_iter();
            let helps = kinds.find_map(|kind| {
                let mut procedures = part.procedures(component, kind);
                procedures.find(|(_, procedure)| helps == Some(procedure.id.as_str()))
            });
            let name = Markdown::text(alert);
            let name = helps.map_or(name.clone(), |(_, procedure)| {
                name.link(sheet.place(page, &place_of(procedure)))
            });
            match places.insert(place.clone()) {
                true => Markdown::joined([Markdown::anchor(place), name], ""),
                false => name,
            }
        });
        let alerts = Markdown::joined(alerts, phrases.comma);
        let symptoms = Markdown::joined(symptoms, SEPARATOR);
        let found = [symptoms, alerts].into_iter();
        let found = found.filter(|found| *found != Markdown::default());
        Markdown::written(format!("**{name}**: {}", Markdown::joined(found, " — ")))
    });
    let mut rows = Vec::from_iter(rows);
    if facts.checked.site.has_certificates() {
        let rotate = format!("cargo xtask secrets rotate {folder} --on {target}");
        rows.push(Markdown::written((phrases.certificate_expired)(&rotate)));
    }
    let mut declared = facts.checked.declarations.values();
    if declared.any(|declared| !declared.written_rules.is_empty()) {
        rows.push(Markdown::written(phrases.own_alerts));
    }
    blocks.push(Block::List(rows));
    if part.has(ProcedureKind::Recovery) {
        let (title, says) = phrases.recovery;
        blocks.push(chapter(anchor(ProcedureKind::Recovery), title));
        blocks.push(Block::Paragraph(sheet.led(says)));
        let all = components.iter();
        let all = all.flat_map(|component| links(sheet, part, component, ProcedureKind::Recovery));
        blocks.push(Block::Paragraph(Markdown::joined(all, SEPARATOR)));
    }
    blocks
}

/// The procedures of a component, by their titles.
fn links(
    sheet: &Sheet<'_>,
    part: &Part<'_>,
    component: &Name,
    kind: ProcedureKind,
) -> Vec<Markdown> {
    let page = Page::Component(part.target.name(), component);
    let procedures = part.procedures(component, kind);
    let links = procedures.map(|(_, procedure)| {
        let title = Markdown::written(sheet.phrases.say(&procedure.title));
        title.link(sheet.place(page, &place_of(procedure)))
    });
    links.collect()
}

/// The alerts of a component, each with the identifier of the procedure that helps; none if nothing collects metrics.
pub(super) fn alerts<'a>(
    facts: &Facts<'a>,
    component: &Name,
) -> impl Iterator<Item = (&'a str, Option<&'a str>)> {
    let checked = facts.checked;
    let declared = checked.declarations.get(component);
    let declared = declared.filter(|_| checked.site.monitored).into_iter();
    let groups = declared.flat_map(|declared| &declared.rule_groups);
    let declared = groups.flat_map(|group| {
        let alerts = group.alerts.iter().map(|alert| alert.name.as_ref());
        alerts.map(|alert| (alert, group.procedure_of(alert)))
    });
    let undeclared = federation_alert(checked.cluster, component);
    declared.chain(undeclared.map(|(alert, procedure)| (alert, Some(procedure))))
}
