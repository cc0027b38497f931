//! The Python packages of the Patroni image: the team's own list, or else the one in `python/`.
//!
//! The list is written into the Dockerfile, so the Dockerfile remains the whole build context, and its hash covers the packages too.

use std::sync::LazyLock;

use crate::literal::Image;
use crate::model::Inventory;
use crate::model::requirements::{Package, packages};

pub(super) const PATRONI: &str = "patroni";

static DEPENDENCIES: LazyLock<Vec<Package<'static>>> = LazyLock::new(|| {
    let mut all = packages(include_str!("python/requirements.txt"));
    all.retain(|package| package.name() != PATRONI);
    all
});

static RELEASES: LazyLock<Vec<Package<'static>>> =
    LazyLock::new(|| packages(include_str!("python/releases.txt")));

pub(super) fn known_release(release: &str) -> Option<&'static Package<'static>> {
    RELEASES
        .iter()
        .find(|known| known.version() == Some(release))
}

/// Whether the list lacks this release of Patroni.
pub(super) fn is_unlocked(inventory: &Inventory, release: &str) -> bool {
    inventory.patroni_requirements.is_none() && known_release(release).is_none()
}

/// The list for this release of Patroni, with a line for each package.
pub(super) fn requirements(inventory: &Inventory, release: &str) -> Vec<String> {
    let line = |package: &Package<'_>| package.args.join(" ");
    match inventory.patroni_requirements {
        Some(text) => packages(text)
            .iter()
            .filter(|it| it.is_locked())
            .map(line)
            .collect(),
        None => DEPENDENCIES
            .iter()
            .chain(known_release(release))
            .map(line)
            .collect(),
    }
}

/// The release of Patroni at the beginning of an image tag: 4.1.6 for `4.1.6-pg16`. The recipe installs this release,
/// so that an image always contains the release in its tag, and an older tag keeps meaning the older release.
pub(in crate::product::postgres) fn release(image: &Image) -> Option<String> {
    match image.version()[..] {
        [major, minor, patch, ..] => Some(format!("{major}.{minor}.{patch}")),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::product::postgres::common::python_check::first_error;

    const LIST: &str = include_str!("python/requirements.txt");

    #[test]
    fn the_built_in_lists_are_locked() {
        assert!(
            DEPENDENCIES
                .iter()
                .chain(&*RELEASES)
                .all(Package::is_locked)
        );
        assert!(first_error(&packages(&LIST.replace('\n', "\r\n")), "4.1.6").is_none());
    }

    #[test]
    fn a_list_that_leaves_something_open_is_refused() {
        let hash = format!("--hash=sha256:{}", "0".repeat(64));
        for (list, title) in [
            (format!("{LIST}boto3==1.0"), "not locked"),
            (format!("{LIST}boto3>=1.0 {hash}"), "not locked"),
            (format!("{LIST}boto3==1.0' {hash}"), "not locked"),
            (format!("{LIST}--index-url==x {hash}"), "not locked"),
            (LIST.replace("setuptools", "other"), "lacks setuptools"),
            (LIST.replace("==4.1.6", "==4.1.4"), "lacks Patroni 4.1.6"),
            (LIST.repeat(3), "too long"),
            ("\\\n".to_owned(), "lacks patroni"),
        ] {
            let found = first_error(&packages(&list), "4.1.6").expect(title).title;
            assert!(found.contains(title), "{found}");
        }
    }
}
