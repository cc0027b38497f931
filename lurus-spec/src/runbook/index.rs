//! The runbook's index, in the cluster's folder: which page is about what.
//!
//! In: facts and phrases. Out: blocks.

use crate::file_tree::header;
use crate::literal::Name;
use crate::markdown::{Block, Markdown};
use crate::plan::{Kind, ProcedureKind};
use crate::runbook::LINK_SEPARATOR;
use crate::runbook::blocks::{heading, name_list, sentence, table_header};
use crate::runbook::diagram::diagram;
use crate::runbook::pages::{
    CHANGE_SECRET_CHAPTER, ORDER_CHAPTER, Page, PageContext, START_CHAPTER, anchor, chapter_page,
};
use crate::runbook::topology::topology;

pub(super) fn page(context: &PageContext<'_>) -> Vec<Block> {
    let (facts, phrases) = (context.facts, context.phrases);
    let plan = facts.plan();
    let mut blocks = vec![
        Block::Comment(header(&plan.folder)),
        heading(1, plan.folder.as_str()),
    ];
    blocks.extend(context.other_language_link().map(Block::Paragraph));
    blocks.push(sentence(phrases.generated_note));
    if plan.cluster != plan.folder {
        blocks.push(sentence((phrases.former_name)(plan.cluster.as_str())));
    }
    blocks.push(sentence(phrases.targets_intro));
    blocks.push(chapters_table(context));
    blocks.push(sentence((phrases.layout_link)(
        &context.page_url(Page::Layout),
    )));
    if let Some(diagram) = diagram(&topology(facts.checked, plan)) {
        blocks.extend([sentence(phrases.diagram_intro), diagram]);
    }
    blocks.push(sentence((phrases.picture_help)(plan.folder.as_str())));
    blocks.extend(connect_section(context));
    blocks.push(heading(2, phrases.components));
    blocks.push(start_files(context));
    blocks.push(components_table(context));
    blocks
}

fn start_files(context: &PageContext<'_>) -> Block {
    let links = context.facts.target_pages.iter().filter_map(|part| {
        let file = part.target.start_file(part.plan)?;
        let path = format!("{}/{file}", part.target.name());
        Some(Markdown::code(&path).link(path))
    });
    let description = Markdown::raw(context.phrases.start_files);
    let links = Markdown::joined(links, LINK_SEPARATOR);
    Block::Paragraph(Markdown::joined([description, links], " "))
}

/// Links to what the first member of a component reads: the programs' own files, or else its folder.
fn configuration_links(context: &PageContext<'_>, component: &Name) -> Option<Markdown> {
    context.facts.target_pages.iter().find_map(|part| {
        let mut workloads = part.plan.workloads.iter();
        let workload = workloads.find(|other_workload| {
            &other_workload.component == component && other_workload.kind == Kind::Service
        })?;
        let member = workload.members.first()?;
        let folder = part.target.config_folder(member)?;
        let folder = format!("{}/{folder}", part.target.name());
        let mut links = Vec::new();
        for directory in workload.config_of(member) {
            let name = directory.mount.file_name();
            let files = directory.files.iter().map(|file| file.name.as_ref());
            for file in files.filter(|file| is_main_file(name, file)) {
                links.push(Markdown::code(file).link(format!("{folder}/{name}/{file}")));
            }
        }
        if links.is_empty() && workload.config_of(member).next().is_some() {
            links.push(Markdown::code(format!("{}/", member.name)).link(folder));
        }
        Some(Markdown::joined(links, context.phrases.comma))
    })
}

/// Whether a file is the configuration of a program, as opposed to a script, a dashboard or one of many rules.
fn is_main_file(folder: &str, file: &str) -> bool {
    match file.rsplit_once('.') {
        None => file.ends_with("file"),
        Some((_, "cfg" | "conf" | "ini" | "xml")) => true,
        Some((stem, "json" | "yaml" | "yml")) => stem == folder,
        Some(_) => false,
    }
}

/// What clients outside the cluster need.
fn connect_section(context: &PageContext<'_>) -> Vec<Block> {
    let phrases = context.phrases;
    let parts = context.facts.target_pages.iter();
    let mut entry_points = Vec::from_iter(parts.flat_map(|part| &part.plan.client_routes));
    entry_points.sort_by_key(|entry_point| phrases.localize(&entry_point.title));
    let mut blocks = Vec::from_iter(entry_points.first().map(|_| heading(2, phrases.connect)));
    for entry_point in entry_points {
        blocks.push(heading(3, phrases.localize(&entry_point.title)));
        for (says, text) in &entry_point.paragraphs {
            blocks.push(sentence(phrases.localize(says)));
            blocks.extend(text.clone().map(Block::Output));
        }
    }
    blocks
}

/// A row for each chapter, with a link for each target.
fn chapters_table(context: &PageContext<'_>) -> Block {
    let phrases = context.phrases;
    let has = |kind| {
        context
            .facts
            .target_pages
            .iter()
            .any(|part| part.has_procedures(kind))
    };
    let mut chapters = vec![
        (anchor(ProcedureKind::Check), phrases.failures),
        (START_CHAPTER, phrases.start),
        (ORDER_CHAPTER, phrases.order),
    ];
    for (kind, (title, _)) in [
        (ProcedureKind::Recovery, phrases.recovery),
        (ProcedureKind::Switchover, phrases.switchover),
        (ProcedureKind::FailBack, phrases.fail_back),
        (ProcedureKind::Resize, phrases.resize),
        (ProcedureKind::Move, phrases.moving),
    ] {
        let is_rare = matches!(kind, ProcedureKind::Recovery | ProcedureKind::Resize);
        if !is_rare || has(kind) {
            let at = if kind == ProcedureKind::Recovery {
                1
            } else {
                chapters.len()
            };
            chapters.insert(at, (anchor(kind), title));
        }
    }
    if !context.facts.plan().secrets.is_empty() {
        chapters.push((CHANGE_SECRET_CHAPTER, phrases.change_secret));
    }
    let rows = chapters.into_iter().map(|(place, title)| {
        let links = context.facts.target_pages.iter().map(|part| {
            let target = part.target.name();
            let page = chapter_page(target, place).unwrap_or(Page::Front(target));
            Markdown::text(target).link(context.anchor_url(page, place))
        });
        vec![
            Markdown::text(title),
            Markdown::joined(links, LINK_SEPARATOR),
        ]
    });
    let rows = rows.collect();
    let head = [phrases.chapter, phrases.target].map(Markdown::text);
    Block::Table(head.to_vec(), rows)
}

/// What runs, and where its pages are.
fn components_table(context: &PageContext<'_>) -> Block {
    let (facts, phrases) = (context.facts, context.phrases);
    let mut components: Vec<(&Name, &'static str)> = Vec::new();
    for component in &facts.checked.cluster.components {
        components.push((&component.meta().name.value, component.kind()));
    }
    components.sort_by_cached_key(|&(name, _)| facts.stores_first_key(name));
    let rows = components.into_iter().map(|(name, kind)| {
        let own = || {
            let workloads = facts.plan().workloads.iter();
            workloads.filter(|workload| &workload.component == name)
        };
        // The component's page also has its exporters and tasks.
        let main = own().min_by_key(|workload| workload.kind != Kind::Service);
        let what = main.map(|workload| {
            let summary = phrases.localize(&workload.summary);
            Markdown::text(match workload.kind {
                Kind::Service => (phrases.service)(workload.members.len(), summary),
                Kind::Task { .. } | Kind::Scheduled(_) => (phrases.task)(summary),
            })
        });
        let of_hosts = facts.plan().host_services.iter();
        let of_hosts = Vec::from_iter(of_hosts.filter(|service| &service.component == name));
        let unit = of_hosts.first().map(|service| service.unit);
        let unit = unit.map(|unit| Markdown::text((phrases.service)(of_hosts.len(), unit)));
        let members = own().flat_map(|workload| &workload.members);
        let mut hosts: Vec<&str> = Vec::new();
        for member in members.chain(of_hosts.iter().map(|service| &service.member)) {
            if !hosts.contains(&member.host.as_str()) {
                hosts.push(member.host.as_str());
            }
        }
        let parts = facts.target_pages.iter();
        let parts = parts.filter(|part| part.components().any(|known| known == name));
        let pages = parts.map(|part| {
            let target = part.target.name();
            Markdown::text(target).link(context.page_url(Page::Component(target, name)))
        });
        vec![
            Markdown::text(name),
            Markdown::text(kind),
            what.or(unit).unwrap_or_default(),
            name_list(phrases, &hosts),
            configuration_links(context, name).unwrap_or_else(|| Markdown::text("")),
            Markdown::joined(pages, LINK_SEPARATOR),
        ]
    });
    let rows = rows.collect();
    Block::Table(table_header(phrases.components_header), rows)
}
