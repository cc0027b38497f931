//! Hides the numbers of members that are renumbered. One more instance on each host renames most of the others, in every file that lists them.

use std::collections::BTreeSet;

use super::changed::{Source, group};
use super::hunk::Hunk;

pub(super) fn mask_numbers(sources: &mut Vec<Source<'_>>) {
    let members = |action: &str| {
        let services = sources
            .iter()
            .filter(|one| one.action == action && one.file.ends_with("compose.yml"));
        BTreeSet::from_iter(services.filter_map(|one| one.recipient.member))
    };
    // A name that leaves one host and comes to another.
    let groups = BTreeSet::from_iter(
        (&members("added") & &members("removed"))
            .into_iter()
            .map(group),
    );
    if groups.is_empty() {
        return;
    }
    let hidden = |text: &String| {
        groups
            .iter()
            .fold(text.clone(), |text, group| without_numbers(&text, group))
    };
    for source in sources.iter_mut() {
        source.hunks.retain_mut(|hunk| {
            let was_change = is_change(hunk);
            hunk.within = hidden(&hunk.within);
            hunk.lines = hunk.lines.iter().map(hidden).collect();
            is_change(hunk) || !was_change
        });
    }
    sources.retain(|source| !source.hunks.is_empty());
}

fn without_numbers(text: &str, group: &str) -> String {
    let mut parts = text.split(group);
    let mut hidden = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let rest = part.trim_start_matches(|c: char| c.is_ascii_digit());
        hidden.extend([group, if rest == part { "" } else { "N" }, rest]);
    }
    hidden
}

fn is_change(hunk: &Hunk) -> bool {
    let side = |sign: char| {
        hunk.lines
            .iter()
            .filter_map(move |line| line.strip_prefix(sign))
    };
    side('-').ne(side('+'))
}
