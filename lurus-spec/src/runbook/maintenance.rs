//! Planned maintenance on a target: the first start, changes, switchover, scaling, new addresses,
//! secret rotation.
//!
//! In: facts and phrases. Out: blocks. Procedures for a single component are on its page.

use crate::literal::Name;
use crate::markdown::{Block, Markdown};
use crate::plan::{Kind, Plan, ProcedureKind, StartStep};
use crate::runbook::blocks::{chapter, names, sentence};
use crate::runbook::pages::{ORDER, Page, START, Sheet, anchor};
use crate::runbook::phrases::{OrderStep, Phrases};
use crate::runbook::{Part, SEPARATOR, secrets, unsupported};
use crate::targets::BookStep;

pub(super) fn page(sheet: &Sheet<'_>, part: &Part<'_>) -> Vec<Block> {
    let (phrases, plan) = (sheet.phrases, part.plan);
    let target = part.target.name();
    let mut blocks = sheet.head(phrases.planned);
    let front = (phrases.front)(plan.folder.as_str(), target);
    let front = Markdown::text(front).link(sheet.to(Page::Front(target)));
    let links = [Some(front), sheet.other_language()].into_iter().flatten();
    if let Some(last) = blocks.last_mut() {
        *last = Block::Paragraph(Markdown::joined(links, SEPARATOR));
    }
    blocks.push(chapter(START, phrases.start));
    blocks.push(Block::Paragraph(Markdown::written(
        phrases.say(&part.target.summary()),
    )));
    blocks.extend(left_to_platform(plan, phrases));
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
            Markdown::text(name).link(sheet.place(page, anchor(kind)))
        });
        let links: Vec<Markdown> = links.collect();
        if kind == ProcedureKind::Resize && links.is_empty() {
            continue;
        }
        blocks.push(chapter(anchor(kind), title));
        let host = (phrases.host.automatic)(&sheet.to(Page::Host(target)));
        let is_automatic = kind == ProcedureKind::Switchover && part.has_hosts();
        blocks.push(Block::Paragraph(sheet.led(if is_automatic {
            &host
        } else {
            says
        })));
        let is_empty = moves.is_empty() && links.is_empty();
        blocks.extend(typed(sheet, moves));
        if is_empty {
            blocks.push(Block::Paragraph(Markdown::written(phrases.none)));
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
pub(super) fn platform(sheet: &Sheet<'_>, part: &Part<'_>) -> Vec<Block> {
    let target = part.target.name();
    let front = (sheet.phrases.front)(part.plan.folder.as_str(), target);
    let start = sheet.place(Page::Planned(target), START);
    let says = (sheet.phrases.platform_says)(&start, &sheet.to(Page::Front(target)));
    let mut blocks = sheet.head(&front);
    blocks.push(Block::Paragraph(Markdown::written(says)));
    blocks
}

/// Steps of a target. They stand at the left edge, because some end with a line that a shell must find there.
fn typed(sheet: &Sheet<'_>, steps: Vec<BookStep>) -> Vec<Block> {
    let steps = steps.into_iter().map(|step| {
        let says = sheet.led(sheet.phrases.say(&step.says));
        Block::Together(vec![Block::Paragraph(says), Block::Commands(step.command)])
    });
    steps.collect()
}

/// The components that a target omits because its platform replaces them.
fn left_to_platform(plan: &Plan, phrases: &Phrases) -> Vec<Block> {
    if plan.left_to_platform.is_empty() {
        return Vec::new();
    }
    let left = plan.left_to_platform.iter().map(|(component, duty)| {
        let component = Markdown::text(component).to_string();
        Markdown::written((phrases.left_one)(&component, phrases.say(&duty.says())))
    });
    vec![
        Block::Paragraph(Markdown::written(phrases.left_to_platform)),
        Block::List(left.collect()),
    ]
}

fn order(sheet: &Sheet<'_>, part: &Part<'_>) -> Vec<Block> {
    let phrases = sheet.phrases;
    let turns = part.plan.order.iter();
    let turns = turns.map(|turn| order_step(sheet, part, turn));
    vec![
        chapter(ORDER, phrases.order),
        Block::Paragraph(Markdown::written(phrases.order_says)),
        Block::Tasks(turns.collect()),
    ]
}

fn order_step(sheet: &Sheet<'_>, part: &Part<'_>, turn: &StartStep) -> Markdown {
    let (phrases, plan) = (sheet.phrases, part.plan);
    let placed = plan.placed(&turn.component);
    let placed = placed.iter().map(|(host, members)| {
        let members: Vec<&str> = members.iter().map(|member| member.name.as_str()).collect();
        let members = Markdown::code(members.join(" "));
        Markdown::written(format!("{} ({members})", Markdown::text(host)))
    });
    let services = plan.host_services.iter();
    let of_hosts = services
        .filter(|service| service.component == turn.component)
        .map(|service| Markdown::text(&service.member.host));
    let hosts = Markdown::joined(placed.chain(of_hosts), phrases.comma);
    let own = plan.workloads.iter();
    let own = own.filter(|workload| workload.component == turn.component);
    let tasks: Vec<&Name> = own
        .filter(|workload| matches!(workload.kind, Kind::Task { .. }))
        .map(|workload| &workload.name)
        .collect();
    let some = |names: Markdown| Some(names.to_string()).filter(|names| !names.is_empty());
    let mut checks = part.procedures(&turn.component, ProcedureKind::Check);
    let check = checks.next().map(|_| {
        let page = Page::Component(part.target.name(), &turn.component);
        sheet.place(page, anchor(ProcedureKind::Check))
    });
    Markdown::written((phrases.order_one)(&OrderStep {
        component: &Markdown::text(&turn.component).to_string(),
        hosts: some(hosts).as_deref(),
        needs: some(names(phrases, &turn.after)).as_deref(),
        tasks: some(names(phrases, &tasks)).as_deref(),
        check: check.as_deref(),
    }))
}
