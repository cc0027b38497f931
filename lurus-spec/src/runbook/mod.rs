//! The runbook of a cluster, in English and in Chinese. The description can limit it to one
//! language.
//!
//! In: a checked cluster and its plans. Out: Markdown files. An operator runs one
//! target, at night, with one thing broken. So each target has its own pages: a front page that
//! leads from an alert or a symptom to what to do, a page for each component, and one for planned
//! maintenance. The README of the cluster's folder leads there.
//!
//! Git merges the pages line by line. So no line counts or lists all components, and the page of a component does not
//! list those that depend on it.
//!
//! It knows no product, and knows a target only through [`Target`]. Texts about a product come from its component. Both
//! languages share one [`Facts`] and one list of pages; only the [`Phrases`] differ.

mod alerts;
mod blocks;
mod component;
mod diagram;
mod encryption;
mod front_page;
mod host;
mod index;
mod inline_commands;
mod layout;
mod maintenance;
mod pages;
mod phrases;
mod picture;
mod recovery;
mod secrets;
pub mod topology;
mod unsupported;

use std::panic::resume_unwind;
use std::thread;

use crate::check::loss::{SurvivalRow, survival_table};
use crate::check::recovery::{RecoveryTable, recovery_table};
use crate::component::{Checked, Data};
use crate::file_tree::{File, FileTree, header};
use crate::literal::Name;
use crate::localization::Language;
use crate::markdown::{self, Block, Markdown};
use crate::model::TargetFeature;
use crate::plan::{Plan, Procedure, ProcedureKind};
use crate::targets::Target;

use component::Commands;
use pages::{Page, PageContext};
use phrases::{CHINESE, ENGLISH, Phrases};

/// A runbook in progress. Plans arrive one after another, and the parts that depend on each are
/// written before the next one arrives.
pub struct Runbook<'a> {
    checked: &'a Checked<'a>,
    survival: Vec<SurvivalRow>,
    recovery: RecoveryTable,
    target_pages: Vec<TargetPages<'a>>,
}

/// What a target has of its own.
struct TargetPages<'a> {
    target: &'static dyn Target,
    plan: &'a Plan,
    commands: Commands<'a>,
}

impl<'a> Runbook<'a> {
    /// Facts that do not depend on a plan.
    pub fn new(checked: &'a Checked<'a>) -> Self {
        Self {
            checked,
            survival: survival_table(checked),
            recovery: recovery_table(checked),
            target_pages: Vec::new(),
        }
    }

    /// Takes the plan of a target, in the order of [`TARGETS`](crate::targets::TARGETS).
    pub fn add(&mut self, target: &'static dyn Target, plan: &'a Plan) {
        self.target_pages.push(TargetPages {
            target,
            plan,
            commands: component::commands(target, plan),
        });
    }

    /// Writes the runbook; empty if no plan has arrived.
    pub fn render(self) -> FileTree {
        let mut tree = FileTree::default();
        if self.target_pages.is_empty() {
            return tree;
        }
        let facts = &self.facts();
        let pages: Vec<(String, String)> = thread::scope(|scope| {
            let running: Vec<_> = facts
                .languages()
                .map(|phrases| {
                    let print = |(path, blocks): (String, Vec<Block>)| {
                        (path, markdown::print_compact(&blocks))
                    };
                    scope.spawn(move || pages(facts, phrases).into_iter().map(print).collect())
                })
                .collect();
            let pages = running.into_iter().flat_map(|thread| {
                let pages: Vec<_> = thread.join().unwrap_or_else(|panic| resume_unwind(panic));
                pages
            });
            pages.collect()
        });
        for (name, text) in pages {
            tree.add(&name, File::text(text));
        }
        tree
    }

    fn facts(&self) -> Facts<'_> {
        Facts {
            checked: self.checked,
            target_pages: &self.target_pages,
            survival: &self.survival,
            recovery: &self.recovery,
        }
    }
}

/// The facts for the runbook, in any language.
struct Facts<'a> {
    checked: &'a Checked<'a>,
    /// The targets of the cluster; never empty.
    target_pages: &'a [TargetPages<'a>],
    survival: &'a [SurvivalRow],
    recovery: &'a RecoveryTable,
}

impl<'a> Facts<'a> {
    /// The plan with the addresses of the inventory. All plans have the same members; only addresses differ.
    fn plan(&self) -> &'a Plan {
        self.target_pages[0].plan
    }

    fn pages_for(&self, target: &str) -> Option<&'a TargetPages<'a>> {
        let mut parts = self.target_pages.iter();
        parts.find(|part| part.target.name() == target)
    }

    /// Whether the runbook is written in this language: in English if the description sets none.
    fn has_language(&self, language: Language) -> bool {
        match &self.checked.cluster.languages[..] {
            [] => language == Language::English,
            named => named.iter().any(|set| set.value == language),
        }
    }

    /// The key that sorts stores first, since their failures cost most: those with users' data, then those that others elect in.
    fn stores_first_key<'n>(&self, name: &'n Name) -> (bool, bool, &'n Name) {
        let mut components = self.checked.cluster.components.iter();
        let component = components.find(|component| component.meta().name.value == *name);
        let data = component.and_then(|component| component.data(&self.checked.site));
        let has_data = matches!(data, Some(Data::Copied(_) | Data::Files(_)));
        let declared = self.checked.declarations.get(name).into_iter();
        let mut groups = declared.flat_map(|declared| &declared.groups);
        let has_quorum = groups.any(|group| group.quorum.is_some());
        (!has_data, !has_data && !has_quorum, name)
    }

    fn is_bilingual(&self) -> bool {
        self.has_language(Language::English) && self.has_language(Language::Chinese)
    }

    fn languages(&self) -> impl Iterator<Item = &'static Phrases> + '_ {
        let all = [&ENGLISH, &CHINESE].into_iter();
        all.filter(|phrases| self.has_language(phrases.language))
    }
}

impl<'a> TargetPages<'a> {
    /// The components in start order.
    fn components(&self) -> impl Iterator<Item = &'a Name> + use<'a> {
        self.plan
            .order
            .iter()
            .map(|start_step| &start_step.component)
    }

    /// The procedures of one kind of a component, each with its place among all of them. Those that need something that this target
    /// does not have are left out.
    fn procedures(
        &self,
        component: &'a Name,
        kind: ProcedureKind,
    ) -> impl Iterator<Item = (usize, &'a Procedure)> {
        let all = self.plan.operations.get(component).into_iter().flatten();
        let all = all.enumerate();
        all.filter(move |(number, procedure)| {
            let steps = procedure.steps.iter().enumerate();
            let mut actions = steps
                .filter(|(_, step)| !step.actions.is_empty())
                .map(|(step, _)| self.commands.contains_key(&(component, *number, step)))
                .peekable();
            procedure.kind == kind && (actions.peek().is_none() || actions.any(|can| can))
        })
    }

    fn has_hosts(&self) -> bool {
        self.target.has(TargetFeature::Hosts)
    }

    fn has_procedures(&self, kind: ProcedureKind) -> bool {
        let mut components = self.components();
        components.any(|component| self.procedures(component, kind).next().is_some())
    }
}

impl PageContext<'_> {
    /// The beginning of a page.
    fn page_header(&self, title: &str) -> Vec<Block> {
        let cluster = &self.facts.plan().folder;
        let mut links = vec![Markdown::text(cluster).link(self.page_url(Page::Index))];
        links.extend(self.other_language_link());
        vec![
            Block::Comment(header(cluster)),
            blocks::heading(1, title),
            Block::Paragraph(Markdown::joined(links, LINK_SEPARATOR)),
        ]
    }
}

/// Between links.
const LINK_SEPARATOR: &str = " · ";

/// The pages in one language, by path.
fn pages(facts: &Facts<'_>, phrases: &'static Phrases) -> Vec<(String, Vec<Block>)> {
    let index_context = PageContext {
        facts,
        phrases,
        page: Page::Index,
    };
    let layout = index_context.for_page(Page::Layout);
    let mut pages = vec![
        (index_context.path(), index::page(&index_context)),
        (layout.path(), layout::page(&layout)),
    ];
    for part in facts.target_pages {
        let target = part.target.name();
        let (front, planned) = (
            index_context.for_page(Page::Front(target)),
            index_context.for_page(Page::Maintenance(target)),
        );
        pages.push((front.path(), front_page::page(&front, part)));
        pages.push((planned.path(), maintenance::page(&planned, part)));
        if part.has_hosts() {
            let host = index_context.for_page(Page::Host(target));
            pages.push((host.path(), host::page(&host, part)));
        }
        for component in part.components() {
            let page_link = index_context.for_page(Page::Component(target, component));
            pages.push((
                page_link.path(),
                component::page(&page_link, part, component),
            ));
        }
        if !part.target.platform_services().is_empty() {
            let platform = index_context.for_page(Page::Platform(target));
            pages.push((platform.path(), maintenance::platform_page(&platform, part)));
        }
    }
    pages
}

#[cfg(test)]
mod tests;
