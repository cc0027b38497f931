//! Reads a list of Python packages with hashes, as `uv pip compile` and `pip-compile` write it.

use super::Inventory;
use crate::report::Origin;

/// The team's own list for the Patroni image.
pub(crate) const PATH: &str = "spec/patroni-requirements.txt";

/// The inventory with the text of `spec/patroni-requirements.txt`.
pub fn with_patroni_requirements(mut inventory: Inventory, text: &'static str) -> Inventory {
    inventory.patroni_requirements = Some(text);
    inventory
}

/// An entry of a list, without its comments and line breaks.
pub(crate) struct Package<'t> {
    line: u32,
    pub(crate) args: Vec<&'t str>,
}

impl Package<'_> {
    /// Without extras, such as `[etcd3]`.
    pub(crate) fn name(&self) -> &str {
        self.args[0].split(['=', '[']).next().unwrap_or_default()
    }

    pub(crate) fn version(&self) -> Option<&str> {
        Some(self.args[0].split_once("==")?.1)
    }

    /// Its place, if it is of the team's list.
    pub(crate) fn origin(&self) -> Origin {
        Origin::at(PATH, self.line, 1)
    }

    /// Whether it is one release with its hashes, and nothing else. Such words need no escaping between single quotes.
    pub(crate) fn is_locked(&self) -> bool {
        let (release, hashes) = (self.args[0], &self.args[1..]);
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "=.-_+![],".contains(c);
        let is_hash = |word: &&str| {
            let digits = word.strip_prefix("--hash=sha256:").unwrap_or_default();
            digits.len() == 64 && digits.bytes().all(|digit| digit.is_ascii_hexdigit())
        };
        release.starts_with(|c: char| c.is_ascii_alphanumeric())
            && release.chars().all(is_plain)
            && self.version().is_some_and(|version| !version.is_empty())
            && !hashes.is_empty()
            && hashes.iter().all(is_hash)
    }
}

pub(crate) fn packages(text: &str) -> Vec<Package<'_>> {
    let mut packages: Vec<Package<'_>> = Vec::new();
    let mut is_continued = false;
    for (line, text) in (1..).zip(text.lines()) {
        let text = text.split('#').next().unwrap_or_default().trim_end();
        let args = Vec::from_iter(text.trim_end_matches('\\').split_ascii_whitespace());
        match packages.last_mut().filter(|_| is_continued) {
            Some(package) => package.args.extend(args),
            None if args.is_empty() => {}
            None => packages.push(Package { line, args }),
        }
        is_continued = text.ends_with('\\');
    }
    packages
}
