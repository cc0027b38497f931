//! How far the version of a program may change when data that it wrote already exists.
//!
//! In: the limits that a component or a target declares for an image, and two pinned versions of it. Out: whether the
//! second version would start on data that it cannot read.

use crate::literal::Image;

/// How far the version in an image tag may change in one step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Upgrade {
    /// The name of the image in the inventory.
    pub image: &'static str,
    /// The text before the version in its tag, such as `-pg` in `3.2.0-pg16`; empty if the tag begins with the version.
    pub version_prefix: &'static str,
    /// The largest allowed step.
    pub max_step: VersionStep,
    /// What happens after a larger step, and what to do instead.
    pub instead: &'static str,
}

/// The largest allowed change of a version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VersionStep {
    /// To any version with the same major number.
    SameMajor,
    /// To the next minor number, and never back.
    NextMinor,
    /// To any later version, and never back to an earlier minor number.
    NoDowngrade,
    /// From a release before this one, to no later minor number than that of this release.
    Through([u32; 3]),
    /// To a later major number only if the tag has the former one after this text, because the
    /// image then has the binaries of both: `-from16`.
    Beside(&'static str),
    /// To any version. The image is only the base of another one, which has a limit of its own.
    BaseImage,
}

impl Upgrade {
    /// True when the new pin is too far from the old one. Tags without such a version are always allowed.
    #[must_use]
    pub fn refuses(&self, before: &str, after: &str) -> bool {
        let versions =
            version(before, self.version_prefix).zip(version(after, self.version_prefix));
        let Some((old, new)) = versions else {
            return false;
        };
        let ([major, minor, _], [new_major, new_minor, _]) = (old, new);
        let goes_back = new[..2] < old[..2];
        match self.max_step {
            VersionStep::SameMajor => new_major != major,
            VersionStep::NextMinor => {
                new_major != major || goes_back || new_minor > minor.saturating_add(1)
            }
            VersionStep::NoDowngrade => goes_back,
            VersionStep::Through(release) => old < release && new[..2] > release[..2],
            VersionStep::Beside(mark) => {
                let previous = version(after, mark).map(|[previous, ..]| previous);
                new_major < major || new_major > major && previous != Some(major)
            }
            VersionStep::BaseImage => false,
        }
    }

    /// The text of the old tag, such as `-from16`, if the new image no longer has the binaries of that version.
    pub(crate) fn dropped_marker(&self, before: &str, after: &str) -> Option<String> {
        let VersionStep::Beside(mark) = self.max_step else {
            return None;
        };
        let [previous, ..] = version(before, mark)?;
        let has_it = |mark| version(after, mark).is_some_and(|[major, ..]| major == previous);
        (!has_it(mark) && !has_it(self.version_prefix)).then(|| format!("{mark}{previous}"))
    }
}

/// The first three numbers after a text in the tag of a pin; numbers that are missing are 0.
fn version(pin: &str, mark: &str) -> Option<[u32; 3]> {
    let image: Image = pin.parse().ok()?;
    let (_, version) = image.tag().split_once(mark)?;
    let numbers = version.trim_start_matches('v');
    let mut numbers = numbers
        .split(|c: char| !c.is_ascii_digit())
        .map(str::parse::<u32>);
    let major = numbers.next()?.ok()?;
    let mut next = || numbers.next().and_then(Result::ok).unwrap_or(0);
    Some([major, next(), next()])
}

#[cfg(test)]
mod tests {
    use super::VersionStep::{BaseImage, Beside, NextMinor, NoDowngrade, SameMajor, Through};
    use super::*;

    #[test]
    fn a_version_that_does_not_read_the_data_is_refused() {
        for (version_prefix, max_step, before, after, refuses) in [
            ("", SameMajor, "16.9-bookworm", "16.10-bookworm", false),
            ("", SameMajor, "16.9-bookworm", "17.0-bookworm", true),
            ("", SameMajor, "16.9-bookworm", "15.13-bookworm", true),
            ("", SameMajor, "16", "17", true),
            ("", SameMajor, "latest", "17", false),
            // The version stands behind its mark.
            ("-pg", SameMajor, "3.2.0-pg16", "4.0.1-pg16", false),
            ("-pg", SameMajor, "3.2.0-pg16", "3.2.0-pg17", true),
            ("-pg", SameMajor, "3.2.0", "4.0.0", false),
            // No minor version is left out or taken back.
            ("", NextMinor, "v3.5.9", "v3.5.21", false),
            ("", NextMinor, "v3.5.21", "v3.5.9", false),
            ("", NextMinor, "v3.5.9", "v3.6.0", false),
            ("", NextMinor, "v3.4.9", "v3.6.0", true),
            ("", NextMinor, "v3.6.0", "v3.5.9", true),
            ("", NextMinor, "v1.35.5-k3s1", "v1.36.0-k3s1", false),
            ("", NextMinor, "v1.35.5-k3s1", "v1.37.0-k3s1", true),
            ("", NextMinor, "v3.5.9", "v4.0.0", true),
            ("", NoDowngrade, "7.2.17-alpine", "8.6.1-alpine", false),
            ("", NoDowngrade, "7.2.17-alpine", "7.2.5-alpine", false),
            ("", NoDowngrade, "7.4.2-alpine", "7.2.17-alpine", true),
            ("", NoDowngrade, "8.0.0", "7.4.2", true),
            // Some releases have to be run before the next minor version.
            ("", Through([3, 5, 26]), "v3.5.9", "v3.5.36", false),
            ("", Through([3, 5, 26]), "v3.5.9", "v3.6.0", true),
            ("", Through([3, 5, 26]), "v3.5.26", "v3.6.0", false),
            ("", Through([3, 5, 26]), "v3.6.0", "v3.7.0", false),
            // An image with both programs reads the data, and upgrades them.
            ("-pg", Beside("-from"), "4.1.5-pg16", "4.2.0-pg16", false),
            ("-pg", Beside("-from"), "4.1.5-pg16", "4.1.5-pg17", true),
            (
                "-pg",
                Beside("-from"),
                "4.1.5-pg16",
                "4.1.5-pg17-from16-backrest2.60.1",
                false,
            ),
            (
                "-pg",
                Beside("-from"),
                "4.1.5-pg15",
                "4.1.5-pg17-from16",
                true,
            ),
            (
                "-pg",
                Beside("-from"),
                "4.1.5-pg17-from16",
                "4.1.5-pg17",
                false,
            ),
            (
                "-pg",
                Beside("-from"),
                "4.1.5-pg17-from16",
                "4.1.5-pg16",
                true,
            ),
            (
                "-pg",
                Beside("-from"),
                "4.1.5-pg17",
                "4.1.5-pg16-from17",
                true,
            ),
            ("", BaseImage, "16.9-bookworm", "17.5-bookworm", false),
        ] {
            let upgrade = Upgrade {
                image: "app",
                version_prefix,
                max_step,
                instead: "",
            };
            let [before, after] = [before, after].map(|tag| format!("example/app:{tag}"));
            let is_refused = upgrade.refuses(&before, &after);
            assert_eq!(is_refused, refuses, "{before} → {after}");
        }
    }
}
