//! Known problems and support dates of the programs that clusters run.
//!
//! In: an image. Out: the known faults of its release, the release that its configuration needs, and the end of its
//! support. All this is data in [`PROGRAMS`]: to add a fault, add an entry there. The module has dates but no clock, so
//! a description gives the same findings on any day. Callers that check for ended support pass the date.

mod pins;
mod programs;

#[cfg(test)]
mod tests;

use std::cmp::Ordering;
use std::fmt;

use crate::literal::Image;
use crate::promql::Feature;

pub(crate) use pins::default_pin;
pub(crate) use programs::PROGRAMS;

/// A program and its known releases.
#[derive(Clone, Copy, Debug)]
pub struct Program {
    /// Its name, for people.
    pub name: &'static str,
    /// The last part of its repository names: `redis` matches `redis` and `registry.lan/mirror/library/redis`.
    pub repositories: &'static [&'static str],
    /// A tag without faults that cause a warning; empty if there is no such image.
    pub recommended: &'static str,
    /// The source of the support dates.
    pub support_source: &'static str,
    /// Its release lines, newest first. Nothing is known about lines that are not listed.
    pub lines: &'static [ReleaseLine],
    /// Generated settings that not every release understands.
    pub requirements: &'static [VersionRequirement],
    /// Known faults of some releases, the worst first.
    pub known_bugs: &'static [KnownBug],
}

/// Releases that get fixes together: 16 of PostgreSQL, 3.5 of etcd.
#[derive(Clone, Copy, Debug)]
pub struct ReleaseLine {
    /// The numbers with which their versions begin.
    pub line: &'static str,
    /// The last day of support, as `2027-04-30`, or its month, as `2027-04`.
    pub end_of_life: &'static str,
}

/// A setting in a generated file that some releases do not understand.
#[derive(Clone, Copy, Debug)]
pub struct VersionRequirement {
    /// The kind of component whose files say it, as the manual calls it.
    pub kind: &'static str,
    /// The words in the file.
    pub needle: &'static str,
    /// The first release that understands them.
    pub since: &'static str,
    /// The effect with an older release, as the end of "With an older release …".
    pub effect_if_older: &'static str,
    /// Where that is known from.
    pub source: &'static str,
}

/// A fault of some releases that affects clusters of this compiler.
#[derive(Clone, Copy, Debug)]
pub struct KnownBug {
    /// Its effect, as the end of a sentence that begins with the image.
    pub effect: &'static str,
    /// The first release that has it; none when all old ones do.
    pub since: Option<&'static str>,
    /// The first release without it, of each line in which it was fixed, the oldest first; none when no release fixes it.
    pub fixed_in: &'static [&'static str],
    /// Whether the compiler warns about it. Otherwise only `cargo xtask pins` shows it: it is rare, or no published image fixes it.
    pub causes_warning: bool,
    /// Where that is known from.
    pub source: &'static str,
}

/// The version in a tag: numbers, and that of a candidate when it is one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Version {
    numbers: Vec<u64>,
    candidate: Option<u64>,
}

impl Version {
    /// The version that a text begins with, after a `v`: of `v1.0.0-rc.51` the 51st candidate of 1.0.0. A text that begins
    /// with no number has none.
    pub fn parse(text: &str) -> Option<Self> {
        let text = text.trim_prefix('v');
        let end = text.find(|c: char| !c.is_ascii_digit() && c != '.');
        let (numbers, rest) = text.split_at(end.unwrap_or(text.len()));
        let numbers: Option<Vec<u64>> = numbers
            .trim_end_matches('.')
            .split('.')
            .map(|number| number.parse().ok())
            .collect();
        let candidate = rest.strip_prefix("-rc").map(|rest| {
            let digits = rest.trim_start_matches('.');
            let end = digits.find(|c: char| !c.is_ascii_digit());
            digits[..end.unwrap_or(digits.len())].parse().unwrap_or(0)
        });
        Some(Self {
            numbers: numbers?,
            candidate,
        })
    }

    /// The version of an image, by its tag.
    pub fn of(image: &Image) -> Option<Self> {
        Self::parse(image.tag())
    }

    /// Whether this version is a floating tag that covers the other one: `16` covers 16.14. Such a tag always points to
    /// the newest release.
    fn floats_over(&self, other: &Self) -> bool {
        self.numbers.len() < other.numbers.len() && other.numbers.starts_with(&self.numbers)
    }

    /// Whether this is a release or a newer one. A floating tag points to the newest that it covers.
    fn is_at_least(&self, release: &str) -> bool {
        let release = parse_known_version(release);
        self.floats_over(&release) || *self >= release
    }

    /// Whether this release of Prometheus has a part of an expression.
    pub fn has_feature(&self, feature: &Feature) -> bool {
        feature.since.is_none_or(|since| self.is_at_least(since))
            && !feature.until.is_some_and(|until| self.is_at_least(until))
    }

    /// The release line: all but the last number.
    fn line(&self) -> &[u64] {
        &self.numbers[..self.numbers.len().saturating_sub(1)]
    }
}

impl PartialOrd for Version {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Version {
    fn cmp(&self, other: &Self) -> Ordering {
        // A candidate comes before its release.
        let stage = |version: &Self| version.candidate.unwrap_or(u64::MAX);
        let numbers = self.numbers.cmp(&other.numbers);
        numbers.then_with(|| stage(self).cmp(&stage(other)))
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let numbers: Vec<String> = self.numbers.iter().map(ToString::to_string).collect();
        f.write_str(&numbers.join("."))?;
        match self.candidate {
            Some(candidate) => write!(f, "-rc.{candidate}"),
            None => Ok(()),
        }
    }
}

impl Program {
    /// The program in an image; none when nothing is known of it.
    pub fn of(image: &Image) -> Option<&'static Self> {
        let has_suffix = |with: &&str| {
            let before = image.repository().strip_suffix(*with);
            before.is_some_and(|before| before.is_empty() || before.ends_with('/'))
        };
        let mut programs = PROGRAMS.iter();
        programs.find(|program| program.repositories.iter().any(&has_suffix))
    }

    /// The faults of a release, the worst first.
    pub fn bugs_of(&self, version: &Version) -> impl Iterator<Item = &'static KnownBug> {
        self.known_bugs.iter().filter(|bug| bug.affects(version))
    }

    /// Whether a release is so much newer than all known ones that it is probably a typing error: `1.308` for `1.30.9`. A few
    /// years of new releases are not.
    pub fn is_implausible(&self, version: &Version) -> bool {
        let bugs = self.known_bugs.iter().flat_map(|bug| bug.fixed_in);
        let lines = self.lines.iter().map(|line| &line.line);
        let good = [self.recommended]
            .into_iter()
            .filter(|good| !good.is_empty());
        let known_versions: Vec<Version> = bugs
            .chain(lines)
            .copied()
            .chain(good)
            .map(parse_known_version)
            .collect();
        (0..version.numbers.len()).any(|at| {
            let (before, number) = (&version.numbers[..at], version.numbers[at]);
            let same = known_versions
                .iter()
                .filter(|known_versions| known_versions.numbers.starts_with(before));
            let newest = same
                .filter_map(|known_versions| known_versions.numbers.get(at))
                .max();
            newest.is_some_and(|newest| number > newest.saturating_mul(2).saturating_add(10))
        })
    }

    /// The line of a release, when it is known.
    pub fn line_of(&self, version: &Version) -> Option<&'static ReleaseLine> {
        self.lines.iter().find(|line| {
            let line = parse_known_version(line.line);
            version.numbers.starts_with(&line.numbers)
        })
    }

    /// The oldest release, from this one on, without a fault that causes a warning.
    pub(crate) fn first_fixed(&self, version: &Version) -> Option<Version> {
        let fixes = self.known_bugs.iter().flat_map(|bug| bug.fixed_in);
        let newer = fixes.map(|fixed| parse_known_version(fixed));
        let is_good = |release: &Version| self.bugs_of(release).all(|bug| !bug.causes_warning);
        newer
            .filter(|fixed| fixed > version && is_good(fixed))
            .min()
    }
}

impl ReleaseLine {
    /// Whether its support has ended on a day, as `2026-12-18`. A month ends with its last day.
    pub fn has_ended(&self, today: &str) -> bool {
        let today = today.get(..self.end_of_life.len());
        today.is_some_and(|today| self.end_of_life < today)
    }
}

impl VersionRequirement {
    /// Whether a release understands it.
    pub(crate) fn is_met(&self, version: &Version) -> bool {
        version.is_at_least(self.since)
    }
}

impl KnownBug {
    /// Whether a release has this fault. Releases between two fixed lines may be older than the fix.
    pub(crate) fn affects(&self, version: &Version) -> bool {
        if self
            .since
            .is_some_and(|since| *version < parse_known_version(since))
        {
            return false;
        }
        let fixed: Vec<Version> = self
            .fixed_in
            .iter()
            .map(|fixed| parse_known_version(fixed))
            .collect();
        if fixed.iter().any(|fixed| version.floats_over(fixed)) {
            return false;
        }
        match fixed.iter().find(|fixed| fixed.line() == version.line()) {
            Some(fixed) => version < fixed,
            None => fixed.is_empty() || fixed.iter().any(|fixed| version < fixed),
        }
    }

    /// The first release with the fix, for users of this version: in the same line, or else in the next line that has a
    /// fix.
    pub fn fixed_for(&self, version: &Version) -> Option<&'static str> {
        let mut fixed = self.fixed_in.iter().copied();
        fixed.find(|fixed| parse_known_version(fixed) > *version)
    }
}

/// The entry of PostgreSQL.
pub(crate) fn postgres() -> &'static Program {
    let found = PROGRAMS.iter().find(|program| program.name == "PostgreSQL");
    found.expect("the table has it")
}

/// The release to which a built image updates the PostgreSQL of its base: 17.12 for the tag `4.1.6-citus14.1-postgres17.12`.
pub(crate) fn updated_postgres(built: &Image) -> Option<Version> {
    let (_, release) = built.tag().split_once("-postgres")?;
    Version::parse(release).filter(|release| release.numbers.len() == 2)
}

/// A version of the table, which a test reads whole.
fn parse_known_version(text: &str) -> Version {
    Version::parse(text).expect("the table has versions only")
}

/// The last part of an image's repository, which a mirror keeps.
pub(crate) fn program_name(image: &Image) -> &str {
    image.repository().rsplit('/').next().unwrap_or_default()
}

pub(crate) fn is_valkey(image: &Image) -> bool {
    program_name(image).contains("valkey")
}
