//! Planned maintenance on a target: the first start, changes, switchover, scaling, new addresses,
//! secret rotation.
//!
//! In: facts and phrases. Out: blocks. Procedures for a single component are on its page.

use crate::literal::Name;
use crate::markdown::{Block, Markdown};
use crate::plan::{Kind, Plan, ProcedureKind, StartStep};
use crate::runbook::blocks::{chapter, names, sentence};
use crate::runbook::pages::{ORDER, Page, PageContext, START, anchor};
use crate::runbook::phrases::{OrderStep, Phrases};
use crate::runbook::{SEPARATOR, TargetPages, secrets, unsupported};
use crate::targets::RunbookStep;

pub(super) fn page(sheet: &PageContext<'_>, part: &TargetPages<'_>) -> Vec<Block> {
    let (phrases, plan) = (sheet.phrases, part.plan);
    let target = part.target.name();
    let mut blocks = sheet.head(phrases.planned);
    let front = (phrases.front_page_title)(plan.folder.as_str(), target);
    let front = Markdown::text(front).link(sheet.to(Page::Front(target)));
    let links = [Some(front), sheet.other_language()].into_iter().flatten();
    if let Some(last) = blocks.last_mut() {
        *last = Block::Paragraph(Markdown::joined(links, SEPARATOR));
    }
    blocks.push(chapter(START, phrases.start));
    blocks.push(Block::Paragraph(Markdown::raw(
        phrases.localize(&part.target.summary()),
    )));
    blocks.extend(platform_provided(plan, phrases));
    blocks.extend(typed(sheet, part.target.start(plan)));
    blocks.extend(order(sheet, part));
    for (kind, (title, says)) in [
        (ProcedureKind::Switchover, phrases.switchover),
        (ProcedureKind::FailBack, phrases.fail_back),
        (ProcedureKind::Resize, phrases.resize),
        (ProcedureKind::Move, phrases.moving),
    ] {
        let moves = if kind == ProcedureKind::Move {
            part.target.moves(plan)
        } else {
            Vec::new()
        };
        let components = part.components();
        let components = components.filter(|name| part.procedures(name, kind).next().is_some());
        let links = components.map(|name| {
            let page = Page::Component(target, name);
            Markdown::text(name).link(sheet.anchor_url(page, anchor(kind)))
        });
        let links: Vec<Markdown> = links.collect();
        if kind == ProcedureKind::Resize && links.is_empty() {
            continue;
        }
        blocks.push(chapter(anchor(kind), title));
        let host = (phrases.host.automatic)(&sheet.to(Page::Host(target)));
        let is_automatic = kind == ProcedureKind::Switchover && part.has_hosts();
        blocks.push(Block::Paragraph(sheet.resolve_links(if is_automatic {
            &host
        } else {
            says
        })));
        let is_empty = moves.is_empty() && links.is_empty();
        blocks.extend(typed(sheet, moves));
        if is_empty {
            blocks.push(Block::Paragraph(Markdown::raw(phrases.none)));
        } else if !links.is_empty() {
            blocks.extend([sentence(phrases.steps_of), Block::List(links)]);
        }
    }
    blocks.extend(secrets::changes(part, phrases));
    blocks.extend(secrets::secrets(part, phrases));
    blocks.extend(unsupported::unsupported(plan, phrases));
    blocks
}

/// The page in the folder of a target whose platform must be installed first: people look there before there is a cluster.
pub(super) fn platform(sheet: &PageContext<'_>, part: &TargetPages<'_>) -> Vec<Block> {
    let target = part.target.name();
    let front = (sheet.phrases.front_page_title)(part.plan.folder.as_str(), target);
    let start = sheet.anchor_url(Page::Maintenance(target), START);
    let description = (sheet.phrases.platform_intro)(&start, &sheet.to(Page::Front(target)));
    let mut blocks = sheet.head(&front);
    blocks.push(Block::Paragraph(Markdown::raw(description)));
    blocks
}

/// Steps of a target. They stand at the left edge, because some end with a line that a shell must find there.
fn typed(sheet: &PageContext<'_>, steps: Vec<RunbookStep>) -> Vec<Block> {
    let steps = steps.into_iter().map(|step| {
        let description = sheet.resolve_links(sheet.phrases.localize(&step.description));
        Block::Together(vec![
            Block::Paragraph(description),
            Block::Commands(step.command),
        ])
    });
    steps.collect()
}

/// The components that a target omits because its platform replaces them.
fn platform_provided(plan: &Plan, phrases: &Phrases) -> Vec<Block> {
    if plan.platform_provided.is_empty() {
        return Vec::new();
    }
    let left = plan.platform_provided.iter().map(|(component, duty)| {
        let component = Markdown::text(component).to_string();
        Markdown::raw((phrases.delegated_component)(
            &component,
            phrases.localize(&duty.says()),
        ))
    });
    vec![
        Block::Paragraph(Markdown::raw(phrases.platform_provided)),
        Block::List(left.collect()),
    ]
}

fn order(sheet: &PageContext<'_>, part: &TargetPages<'_>) -> Vec<Block> {
    let phrases = sheet.phrases;
    let start_steps = part.plan.order.iter();
    let start_steps = start_steps.map(|start_step| order_step(sheet, part, start_step));
    vec![
        chapter(ORDER, phrases.order),
        Block::Paragraph(Markdown::raw(phrases.order_intro)),
        Block::Tasks(start_steps.collect()),
    ]
}

fn order_step(sheet: &PageContext<'_>, part: &TargetPages<'_>, start_step: &StartStep) -> Markdown {
    let (phrases, plan) = (sheet.phrases, part.plan);
    let placed = plan.members_by_host(&start_step.component);
    let placed = placed.iter().map(|(host, members)| {
        let members: Vec<&str> = members.iter().map(|member| member.name.as_str()).collect();
        let members = Markdown::code(members.join(" "));
        Markdown::raw(format!("{} ({members})", Markdown::text(host)))
    });
    let services = plan.host_services.iter();
    let of_hosts = services
        .filter(|service| service.component == start_step.component)
        .map(|service| Markdown::text(&service.member.host));
    let hosts = Markdown::joined(placed.chain(of_hosts), phrases.comma);
    let workloads = plan.workloads.iter();
    let workloads = workloads.filter(|workload| workload.component == start_step.component);
    let tasks: Vec<&Name> = workloads
        .filter(|workload| matches!(workload.kind, Kind::Task { .. }))
        .map(|workload| &workload.name)
        .collect();
    let some = |names: Markdown| Some(names.to_string()).filter(|names| !names.is_empty());
    let mut checks = part.procedures(&start_step.component, ProcedureKind::Check);
    let check = checks.next().map(|_| {
        let page = Page::Component(part.target.name(), &start_step.component);
        sheet.anchor_url(page, anchor(ProcedureKind::Check))
    });
    Markdown::raw((phrases.order_one)(&OrderStep {
        component: &Markdown::text(&start_step.component).to_string(),
        hosts: some(hosts).as_deref(),
        needs: some(names(phrases, &start_step.after)).as_deref(),
        tasks: some(names(phrases, &tasks)).as_deref(),
        check: check.as_deref(),
    }))
}
