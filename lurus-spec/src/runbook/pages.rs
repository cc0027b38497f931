//! Where each page of the runbook is, and how pages link to each other.
//!
//! In: a page and a place on another one. Out: a relative link. Texts of components and targets
//! link to chapters by short names, such as `[switch over](#switchover)`, and do not know on which
//! page these are.

use crate::literal::Name;
use crate::markdown::Markdown;
use crate::plan::ProcedureKind;
use crate::runbook::phrases::Phrases;
use crate::runbook::{Facts, inline_commands};

/// A page of the runbook.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Page<'a> {
    /// The entrance: the README of the cluster's folder.
    Index,
    /// Hosts, connections and fault tolerance, which are the same on every target.
    Layout,
    /// The front page of a target: what is wrong, and where to look.
    Front(&'a str),
    /// What is done on purpose on a target.
    Maintenance(&'a str),
    /// Reboots and maintenance of the hosts of a target.
    Host(&'a str),
    /// A component on a target.
    Component(&'a str, &'a Name),
    /// The folder of a target whose platform must be installed first.
    Platform(&'a str),
}

impl<'a> Page<'a> {
    /// Its path below the folder of the cluster, without language and extension.
    ///
    /// Components have a folder of their own: none of them can take the name of another page.
    fn stem(self) -> String {
        match self {
            Self::Index => "README".to_owned(),
            Self::Layout => "book/layout".to_owned(),
            Self::Front(target) => format!("book/{target}/README"),
            Self::Maintenance(target) => format!("book/{target}/planned"),
            Self::Host(target) => format!("book/{target}/host"),
            Self::Component(target, name) => format!("book/{target}/components/{name}"),
            Self::Platform(target) => format!("{target}/README"),
        }
    }

    /// Its path below the folder of the cluster. Code hosting sites show `README.md` automatically, so a runbook in a single language
    /// always has names without a language.
    pub(super) fn path(self, facts: &Facts<'_>, phrases: &Phrases) -> String {
        let suffix = if facts.is_bilingual() {
            phrases.file_suffix
        } else {
            ""
        };
        format!("{}{suffix}.md", self.stem())
    }

    /// The target that it is about.
    fn target(self) -> Option<&'a str> {
        match self {
            Self::Index | Self::Layout => None,
            Self::Front(target)
            | Self::Maintenance(target)
            | Self::Host(target)
            | Self::Component(target, _)
            | Self::Platform(target) => Some(target),
        }
    }
}

/// The place of a chapter, the same in every language.
pub(super) fn anchor(kind: ProcedureKind) -> &'static str {
    match kind {
        ProcedureKind::Check => "check",
        ProcedureKind::Failure => "failure",
        ProcedureKind::Recovery => "recovery",
        ProcedureKind::Switchover => "switchover",
        ProcedureKind::FailBack => "fail-back",
        ProcedureKind::Resize => "resize",
        ProcedureKind::Move => "move",
    }
}

/// The place on the layout page that lists what stops with a component.
pub(super) fn dependents_anchor(component: &Name) -> String {
    format!("dependents-{component}")
}

/// The chapters that are no procedures of components.
pub(super) const START_CHAPTER: &str = "start";
pub(super) const ORDER_CHAPTER: &str = "order";
pub(super) const CHANGE_SECRET_CHAPTER: &str = "change-secret";

/// A page that is being written: in which language, and where.
#[derive(Clone, Copy)]
pub(super) struct PageContext<'a> {
    pub(super) facts: &'a Facts<'a>,
    pub(super) phrases: &'a Phrases,
    pub(super) page: Page<'a>,
}

impl<'a> PageContext<'a> {
    /// The same book, at another page.
    pub(super) fn for_page(self, page: Page<'a>) -> Self {
        Self { page, ..self }
    }

    /// The address of a page as this one sees it.
    pub(super) fn page_url(&self, page: Page<'_>) -> String {
        relative_path(&self.path(), &page.path(self.facts, self.phrases))
    }

    /// The address of a place on a page.
    pub(super) fn anchor_url(&self, page: Page<'_>, place: &str) -> String {
        match page == self.page {
            true => format!("#{place}"),
            false => format!("{}#{place}", self.page_url(page)),
        }
    }

    pub(super) fn path(&self) -> String {
        self.page.path(self.facts, self.phrases)
    }

    /// The link to this page in the other language, if there is one.
    pub(super) fn other_language_link(&self) -> Option<Markdown> {
        let other = self.phrases.other_language();
        let other_path = self.page.path(self.facts, other);
        let link =
            || Markdown::text(other.language_name).link(relative_path(&self.path(), &other_path));
        self.facts.is_bilingual().then(link)
    }

    /// A text of a component or a target, with links that lead to the pages of this book.
    pub(super) fn resolve_links(&self, text: &str) -> Markdown {
        const LINK: &str = "](#";
        let mut out = String::new();
        let mut rest = text;
        while let Some((before, after)) = rest.split_once(LINK) {
            out += before;
            let found = after.split_once(')');
            let found = found.and_then(|(place, after)| Some((self.chapter_url(place)?, after)));
            rest = match found {
                Some((address, after)) => {
                    out += &format!("]({address})");
                    after
                }
                None => {
                    out += LINK;
                    after
                }
            };
        }
        Markdown::raw(out + rest)
    }

    /// A paragraph of a procedure, with the links and the commands for this page.
    pub(super) fn procedure_text(&self, text: &str) -> Markdown {
        let cluster = self.facts.plan().folder.as_str();
        match self.page.target() {
            Some(target) => self.resolve_links(&inline_commands::complete(text, cluster, target)),
            None => self.resolve_links(text),
        }
    }

    /// Where a chapter with this short name is, on the target of this page.
    fn chapter_url(&self, place: &str) -> Option<String> {
        let target = self.page.target()?;
        let of_component = ProcedureKind::ALL.into_iter().find_map(|kind| {
            let name = place.strip_prefix(anchor(kind))?.strip_prefix('-')?;
            let mut components = self.facts.pages_for(target)?.components();
            let component = components.find(|known| known.as_str() == name)?;
            Some(self.anchor_url(Page::Component(target, component), anchor(kind)))
        });
        of_component.or_else(|| Some(self.anchor_url(chapter_page(target, place)?, place)))
    }
}

/// The page of a chapter.
pub(super) fn chapter_page<'a>(target: &'a str, place: &str) -> Option<Page<'a>> {
    let mut kinds = ProcedureKind::ALL.into_iter();
    match kinds.find(|kind| anchor(*kind) == place) {
        Some(ProcedureKind::Check | ProcedureKind::Failure | ProcedureKind::Recovery) => {
            Some(Page::Front(target))
        }
        Some(
            ProcedureKind::Switchover
            | ProcedureKind::FailBack
            | ProcedureKind::Resize
            | ProcedureKind::Move,
        ) => Some(Page::Maintenance(target)),
        None => [START_CHAPTER, ORDER_CHAPTER, CHANGE_SECRET_CHAPTER]
            .contains(&place)
            .then_some(Page::Maintenance(target)),
    }
}

/// The address of a file as another one sees it.
fn relative_path(from: &str, to: &str) -> String {
    let (mut from, mut to) = (from, to);
    while let (Some((here, inner)), Some((target_path, other))) =
        (from.split_once('/'), to.split_once('/'))
    {
        if here != target_path {
            break;
        }
        (from, to) = (inner, other);
    }
    format!("{}{to}", "../".repeat(from.matches('/').count()))
}

#[cfg(test)]
mod tests {
    use super::relative_path;

    #[test]
    fn a_page_finds_another() {
        let check =
            |from: &str, to: &str, expected: &str| assert_eq!(relative_path(from, to), expected);
        check("README.md", "book/a/README.md", "book/a/README.md");
        check("book/a/README.md", "README.md", "../../README.md");
        check("book/a/b/x.md", "book/a/b/y.md", "y.md");
        check("book/a/b/x.md", "book/a/README.md", "../README.md");
        check("book/a/b/x.md", "book/c/b/x.md", "../../c/b/x.md");
        check(
            "k3s/README.md",
            "book/k3s/planned.md",
            "../book/k3s/planned.md",
        );
    }
}
