//! Planned maintenance on a target: the first start, changes, switchover, scaling, new addresses,
//! secret rotation.
//!
//! In: facts and phrases. Out: blocks. Procedures for a single component are on its page.

use crate::literal::Name;
use crate::markdown::{Block, Markdown};
use crate::plan::{Kind, Plan, ProcedureKind, StartStep};
use crate::runbook::blocks::{anchored_heading, name_list, sentence};
use crate::runbook::pages::{ORDER_CHAPTER, Page, PageContext, START_CHAPTER, anchor};
use crate::runbook::phrases::{OrderStep, Phrases};
use crate::runbook::{LINK_SEPARATOR, TargetPages, secrets, unsupported};
use crate::targets::RunbookStep;

pub(super) fn page(context: &PageContext<'_>, part: &TargetPages<'_>) -> Vec<Block> {
    let (phrases, plan) = (context.phrases, part.plan);
    let target = part.target.name();
    let mut blocks = context.page_header(phrases.planned);
    let front = (phrases.front_page_title)(plan.folder.as_str(), target);
    let front = Markdown::text(front).link(context.page_url(Page::Front(target)));
    let links = [Some(front), context.other_language_link()]
        .into_iter()
        .flatten();
    if let Some(last) = blocks.last_mut() {
        *last = Block::Paragraph(Markdown::joined(links, LINK_SEPARATOR));
    }
    blocks.push(anchored_heading(START_CHAPTER, phrases.start));
    blocks.push(Block::Paragraph(Markdown::raw(
        phrases.localize(&part.target.summary()),
    )));
    blocks.extend(platform_provided(plan, phrases));
    blocks.extend(render_target_steps(context, part.target.start(plan)));
    blocks.extend(start_order_section(context, part));
    for (kind, (title, says)) in [
        (ProcedureKind::Switchover, phrases.switchover),
        (ProcedureKind::FailBack, phrases.fail_back),
        (ProcedureKind::Resize, phrases.resize),
        (ProcedureKind::Move, phrases.moving),
    ] {
        let moves = if kind == ProcedureKind::Move {
            part.target.address_change_steps(plan)
        } else {
            Vec::new()
        };
        let components = part.components();
        let components = components.filter(|name| part.procedures(name, kind).next().is_some());
        let links = components.map(|name| {
            let page = Page::Component(target, name);
            Markdown::text(name).link(context.anchor_url(page, anchor(kind)))
        });
        let links: Vec<Markdown> = links.collect();
        if kind == ProcedureKind::Resize && links.is_empty() {
            continue;
        }
        blocks.push(anchored_heading(anchor(kind), title));
        let host = (phrases.host.automatic)(&context.page_url(Page::Host(target)));
        let is_automatic = kind == ProcedureKind::Switchover && part.has_hosts();
        blocks.push(Block::Paragraph(context.resolve_links(if is_automatic {
            &host
        } else {
            says
        })));
        let is_empty = moves.is_empty() && links.is_empty();
        blocks.extend(render_target_steps(context, moves));
        if is_empty {
            blocks.push(Block::Paragraph(Markdown::raw(phrases.none)));
        } else if !links.is_empty() {
            blocks.extend([sentence(phrases.steps_intro), Block::List(links)]);
        }
    }
    blocks.extend(secrets::rotation_section(part, phrases));
    blocks.extend(secrets::secrets_section(part, phrases));
    blocks.extend(unsupported::unsupported_section(plan, phrases));
    blocks
}

/// The page in the folder of a target whose platform must be installed first: people look there before there is a cluster.
pub(super) fn platform_page(context: &PageContext<'_>, part: &TargetPages<'_>) -> Vec<Block> {
    let target = part.target.name();
    let front = (context.phrases.front_page_title)(part.plan.folder.as_str(), target);
    let start = context.anchor_url(Page::Maintenance(target), START_CHAPTER);
    let description =
        (context.phrases.platform_intro)(&start, &context.page_url(Page::Front(target)));
    let mut blocks = context.page_header(&front);
    blocks.push(Block::Paragraph(Markdown::raw(description)));
    blocks
}

/// Steps of a target. They stand at the left edge, because some end with a line that a shell must find there.
fn render_target_steps(context: &PageContext<'_>, steps: Vec<RunbookStep>) -> Vec<Block> {
    let steps = steps.into_iter().map(|step| {
        let description = context.procedure_text(context.phrases.localize(&step.description));
        Block::Group(vec![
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
    let omitted = plan.platform_provided.iter().map(|(component, duty)| {
        let component = Markdown::text(component).to_string();
        Markdown::raw((phrases.delegated_component)(
            &component,
            phrases.localize(&duty.description()),
        ))
    });
    vec![
        Block::Paragraph(Markdown::raw(phrases.platform_provided)),
        Block::List(omitted.collect()),
    ]
}

fn start_order_section(context: &PageContext<'_>, part: &TargetPages<'_>) -> Vec<Block> {
    let phrases = context.phrases;
    let start_steps = part.plan.order.iter();
    let start_steps = start_steps.map(|start_step| order_step(context, part, start_step));
    vec![
        anchored_heading(ORDER_CHAPTER, phrases.order),
        Block::Paragraph(Markdown::raw(phrases.order_intro)),
        Block::Checklist(start_steps.collect()),
    ]
}

fn order_step(
    context: &PageContext<'_>,
    part: &TargetPages<'_>,
    start_step: &StartStep,
) -> Markdown {
    let (phrases, plan) = (context.phrases, part.plan);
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
        context.anchor_url(page, anchor(ProcedureKind::Check))
    });
    Markdown::raw((phrases.order_step)(&OrderStep {
        component: &Markdown::text(&start_step.component).to_string(),
        hosts: some(hosts).as_deref(),
        needs: some(name_list(phrases, &start_step.after)).as_deref(),
        tasks: some(name_list(phrases, &tasks)).as_deref(),
        check: check.as_deref(),
    }))
}
