//! The operating system release in a PostgreSQL image. Its glibc and ICU decide how text sorts, and so the order of indexes.

use std::ops::RangeInclusive;

use serde_json::json;

use crate::component::Lowering;
use crate::literal::{Image, Name};
use crate::plan::Details;
use crate::product::postgres::common::image::{CITUS, DEBIAN_RELEASES, POSTGRES};

const UBUNTU: [&str; 3] = ["focal", "jammy", "noble"];

/// What the official tags without a suffix are built on, by major and minor version. Those that were current when the default
/// changed are left out, because they may have been published on both.
const UNSUFFIXED_TAG_BASES: [(u64, RangeInclusive<u64>, &str); 7] = [
    (15, 4..=12, "bookworm"),
    (15, 14..=20, "trixie"),
    (16, 0..=8, "bookworm"),
    (16, 10..=16, "trixie"),
    (17, 0..=4, "bookworm"),
    (17, 6..=12, "trixie"),
    (18, 0..=7, "trixie"),
];

/// An image with its name in the inventory.
type Pin<'a> = (&'a str, &'a Image);

fn system_release((name, image): Pin<'_>) -> Option<&str> {
    let mut words = image.tag().split('-');
    let named = words.find(|word| {
        DEBIAN_RELEASES.contains(word) || UBUNTU.contains(word) || word.starts_with("alpine")
    });
    if let Some(named) = named {
        // Without a number, it is whichever release is the newest.
        return (named != "alpine").then_some(named);
    }
    match image.version()[..] {
        [12, 1, 0..=6] if name == CITUS.image => Some("bookworm"),
        [14, 1, 0] if name == CITUS.image => Some("trixie"),
        [major, minor] if name == POSTGRES.image || image.repository() == "postgres" => {
            let mut known = UNSUFFIXED_TAG_BASES.iter();
            let row = known.find(|(of, minors, _)| *of == major && minors.contains(&minor));
            row.map(|(.., release)| *release)
        }
        _ => None,
    }
}

/// A mirror or a first digest changes only the name.
fn is_same_image(old: &Image, new: &Image) -> bool {
    let [old_name, new_name] = [old, new].map(|image| image.repository().rsplit('/').next());
    let digests = old.digest().zip(new.digest());
    digests.map_or(
        old_name == new_name && old.tag() == new.tag(),
        |(old, new)| old == new,
    )
}

/// Why the indexes may be corrupt on the new image, and what to do; `None` if both sort alike.
pub(crate) fn collation_danger(old: Pin<'_>, new: Pin<'_>) -> Option<String> {
    if is_same_image(old.1, new.1) {
        return None;
    }
    let cause = match system_release(old).zip(system_release(new)) {
        Some((old, new)) if old == new => return None,
        Some((old, new)) => format!("{new} sorts text differently from {old}"),
        None => "a tag does not name its operating system release, as `-trixie` or `-alpine3.22` \
                 do; if /etc/os-release differs between the images, text sorts differently"
            .to_owned(),
    };
    Some(format!(
        "{cause}, so existing indexes may miss rows and accept duplicates, \
         and a backup does not prevent that: \
         follow \"Change the operating system release of the image\" in the PostgreSQL runbook, \
         in book/TARGET/components/, which rebuilds them"
    ))
}

/// Adds the procedure `refresh-collations`. Each of the groups has a primary, with its scripts in that folder.
pub(in crate::product::postgres) fn automate(
    name: &Name,
    groups: &[Name],
    scripts: &str,
    lowering: &Lowering<'_>,
    details: &mut Details,
) {
    let firsts = groups
        .iter()
        .filter_map(|group| lowering.members(group).first());
    let firsts = Vec::from_iter(firsts.map(|member| &member.name));
    if !firsts.is_empty() {
        let data = json!({"name": name, "groups": firsts, "scripts": scripts});
        details.automate(name, include_str!("reindex.md.hbs"), &data);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_release_that_is_known_to_stay_is_safe() {
        for (name, before, after, is_safe) in [
            ("postgres", "18.6-bookworm", "18.7-bookworm", true),
            ("postgres", "18.7-bookworm", "18.7-trixie", false),
            ("postgres", "18.7-trixie", "18.7-bookworm", false),
            ("postgres", "18.7-bookworm", "18.7", false),
            ("postgres", "18.6", "18.7-trixie", true),
            ("postgres", "16.8", "16.10", false),
            ("postgres", "18.7", "18.30", false),
            ("postgres", "16", "16.16-trixie", false),
            ("postgres", "17.6-alpine", "17.6-trixie", false),
            ("postgres", "17.6-alpine", "17.7-alpine", false),
            ("postgres", "17.6-alpine3.22", "17.7-alpine3.22", true),
            ("postgres", "17.6-alpine3.21", "17.6-alpine3.22", false),
            ("citus-base", "12.1.3", "12.1.6", true),
            ("citus-base", "14.1.0-pg17", "14.1.9-pg17", false),
            ("own", "18.1", "18.2", false),
            ("own", "v1", "v1", true),
            ("own", "v1-noble", "v2-noble", true),
        ] {
            let old = format!("example.com/pg:{before}").parse().unwrap();
            let new = format!("mirror.example.com/pg:{after}").parse().unwrap();
            let danger = collation_danger((name, &old), (name, &new));
            assert_eq!(danger.is_none(), is_safe, "{before} → {after}");
        }
    }
}
