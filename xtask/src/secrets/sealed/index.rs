//! What a clone remembers of the last time that its working copy and the sealed files agreed: the base of a three-way merge.
//!
//! It has digests of values, so it is kept in `provided/`, which git ignores.

use std::collections::BTreeMap;

use camino::Utf8PathBuf;
use lurus_spec::file_tree::digest;

use super::super::file::{read, write_private};
use super::super::provided::FOLDER;
use super::folder::{SealedFolder, create_folder};
use super::label::Lineage;
use crate::system::outcome::Failure;

pub(crate) const INDEX_FILE: &str = "sealed.txt";

#[derive(Default)]
pub(super) struct Index {
    /// The cluster's public key, as its private key has confirmed it.
    pub(super) recipient: String,
    /// The digest of the key's files at that time.
    pub(super) key_files: String,
    pub(super) items: BTreeMap<String, Digests>,
    /// The lineage of the cluster's key and of each item with a label. Unlike git's history, it survives a reset and a rebase.
    pub(super) lineages: BTreeMap<String, Lineage>,
}

pub(super) struct Digests {
    sealed: String,
    content: String,
}

fn path(folder: &SealedFolder<'_>) -> Utf8PathBuf {
    folder.working_dir().join(FOLDER).join(INDEX_FILE)
}

impl Index {
    pub(super) fn read(folder: &SealedFolder<'_>) -> Result<Self, Failure> {
        let mut index = Self::default();
        for line in read(&path(folder))?.unwrap_or_default().lines() {
            match line.split(' ').collect::<Vec<_>>()[..] {
                [recipient, files] => {
                    (index.recipient, index.key_files) = (recipient.to_owned(), files.to_owned());
                }
                [name, sealed, content] => {
                    let (sealed, content) = (sealed.to_owned(), content.to_owned());
                    let digests = Digests { sealed, content };
                    index.items.insert(name.to_owned(), digests);
                }
                ["lineage", "of", name, ref ids @ ..] => {
                    index.lineages.insert(
                        name.to_owned(),
                        ids.iter().map(ToString::to_string).collect(),
                    );
                }
                _ => {}
            }
        }
        Ok(index)
    }

    pub(super) fn write(&self, folder: &SealedFolder<'_>) -> Result<(), Failure> {
        let mut text = format!("{} {}\n", self.recipient, self.key_files);
        for (name, Digests { sealed, content }) in &self.items {
            text += &format!("{name} {sealed} {content}\n");
        }
        for (name, lineage) in self.lineages.iter().filter(|(_, own)| !own.is_empty()) {
            text += &format!(
                "lineage of {name} {}\n",
                Vec::from_iter(lineage.iter().cloned()).join(" ")
            );
        }
        create_folder(folder, &path(folder))?;
        write_private(&path(folder), &text).map(drop)
    }

    pub(super) fn record(&mut self, name: &str, sealed: &[u8], content: &[u8]) {
        let (sealed, content) = (digest(sealed), digest(content));
        let digests = Digests { sealed, content };
        self.items.insert(name.to_owned(), digests);
    }

    pub(super) fn lineage(&self, name: &str) -> Lineage {
        self.lineages.get(name).cloned().unwrap_or_default()
    }

    /// Whether an item had this content.
    pub(super) fn has_content(&self, name: &str, content: &[u8]) -> bool {
        let item = self.items.get(name);
        item.is_some_and(|item| item.content == digest(content))
    }

    /// Whether an item had this sealed file.
    pub(super) fn has_file(&self, name: &str, sealed: &[u8]) -> bool {
        let item = self.items.get(name);
        item.is_some_and(|item| item.sealed == digest(sealed))
    }
}
