//! `NAME.version`, the plain file beside each sealed one: which versions it replaces, and what `check` has to know without a key.
//!
//! A version's ID is a digest of its first ciphertext, so it says nothing about the value.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use lurus_spec::file_tree::digest;

use super::super::store::pending_old_values;
use super::item::{is_secret, parse_deployed_line};

pub(super) const EXTENSION: &str = ".version";

/// The IDs of a version and of all that it replaces. Sealing it for another key does not change them.
pub(super) type Lineage = BTreeSet<String>;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Label {
    /// The [`id`] of the file that it describes.
    pub(super) file: String,
    /// The cluster's public key at the time; empty if the file has no label.
    pub(super) recipient: String,
    pub(super) lineage: Lineage,
    /// The target on which its rotation is unfinished.
    pub(super) rotating_target: String,
    /// The targets that still have another value.
    pub(super) not_deployed: BTreeSet<String>,
    /// For a CA and the certificates that it has issued, the [`id`] of the CA's certificate.
    pub(super) ca: String,
    /// The names in a member's certificate.
    pub(super) names: BTreeSet<String>,
}

/// A short digest that does not depend on the line endings of a checkout.
pub(super) fn id(file: &[u8]) -> String {
    let bytes: Vec<u8> = file
        .iter()
        .copied()
        .filter(|byte| !byte.is_ascii_whitespace())
        .collect();
    digest(&bytes)[..12].to_owned()
}

/// The entry in the lineage of the cluster's key which says that this version has removed a reader's key.
pub(super) fn removal_entry(version: &str, key: &str) -> String {
    format!("{version}-{}", id(key.as_bytes()))
}

impl Label {
    /// What is known about a file without a label. COMPAT(0.3.0): it wrote none and ignores them, and only a reader's key can add one.
    pub(super) fn implied(sealed: &[u8]) -> Self {
        Self {
            file: id(sealed),
            lineage: [id(sealed)].into(),
            ..Self::default()
        }
    }

    pub(super) fn is_implied(&self) -> bool {
        self.recipient.is_empty()
    }

    /// The label of a new version, until that is sealed.
    pub(super) fn for_new_version(lineage: Lineage) -> Self {
        Self {
            lineage,
            ..Self::default()
        }
    }

    /// The label of this version in this file.
    pub(super) fn with_sealed_file(
        mut self,
        recipient: &str,
        name: &str,
        content: &[u8],
        file: &[u8],
    ) -> Self {
        if self.file.is_empty() {
            self.lineage.insert(id(file));
        }
        (self.file, self.recipient) = (id(file), recipient.to_owned());
        if is_secret(name) {
            let text = String::from_utf8_lossy(content);
            let targets = text.lines().filter_map(parse_deployed_line);
            self.not_deployed = targets.map(|(target, _)| target.to_owned()).collect();
            self.rotating_target = pending_old_values(&text)
                .get(name)
                .map_or("", |old| old.target())
                .to_owned();
        }
        self
    }

    /// `None` if the text is incomplete, or has conflict markers.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let lines = text
            .lines()
            .filter(|line| !line.starts_with('#') && !line.trim().is_empty());
        let fields: BTreeMap<&str, &str> = lines
            .map(|line| line.split_once(": "))
            .collect::<Option<_>>()?;
        let word = |name| fields.get(name).map(|word| word.trim().to_owned());
        let words = |name| {
            fields
                .get(name)
                .map(|words| words.split_whitespace().map(str::to_owned).collect())
        };
        let mut version = fields.get("version")?.split_whitespace().map(str::to_owned);
        Some(Self {
            file: version.next()?,
            recipient: version.next()?,
            lineage: Some(Lineage::from_iter(version)).filter(|ids| !ids.is_empty())?,
            rotating_target: word("rotating").unwrap_or_default(),
            not_deployed: words("not-deployed").unwrap_or_default(),
            ca: word("ca").unwrap_or_default(),
            names: words("names").unwrap_or_default(),
        })
    }
}

impl fmt::Display for Label {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let words = |set: &BTreeSet<String>| Vec::from_iter(set.iter().cloned()).join(" ");
        writeln!(
            f,
            "# Do not edit. `cargo xtask secrets seal CLUSTER` resolves a merge conflict."
        )?;
        // On one line, so that no merge gives one side's file the other's lineage.
        writeln!(
            f,
            "version: {} {} {}",
            self.file,
            self.recipient,
            words(&self.lineage)
        )?;
        for (name, value) in [
            ("rotating", &self.rotating_target),
            ("not-deployed", &words(&self.not_deployed)),
            ("ca", &self.ca),
            ("names", &words(&self.names)),
        ] {
            if !value.is_empty() {
                writeln!(f, "{name}: {value}")?;
            }
        }
        Ok(())
    }
}
