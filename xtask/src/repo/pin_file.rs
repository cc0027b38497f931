//! Edits the images of `spec/images.toml`, and keeps its comments and layout.
//!
//! It replaces spans of `toml`. `toml_edit` turns on features of their parser, which every first build would then compile twice.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::ops::Range;

use camino::Utf8PathBuf;
use fs_err as fs;
use lurus_spec::literal::Image;
use tempfile::NamedTempFile;
use toml::de::DeTable;

use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;
use crate::system::terminal::{SUCCESS, pluralize, print};

pub(crate) const PATH: &str = "spec/images.toml";

pub(crate) struct PinFile {
    path: Utf8PathBuf,
    text: String,
    pub(crate) entries: Vec<Entry>,
}

pub(crate) struct Entry {
    pub(crate) name: String,
    pub(crate) image: Image,
    /// Where the image is in the text, with its quotes.
    span: Range<usize>,
}

impl PinFile {
    pub(crate) fn read(workspace: &Workspace) -> Result<Self, Failure> {
        let path = workspace.root.join(PATH);
        let text = fs::read_to_string(&path)?;
        let entries = entries(&text).ok_or_else(|| {
            Failure::Machine(format!(
                "{PATH} is not valid: `cargo xtask check` shows where"
            ))
        })?;
        Ok(Self {
            path,
            text,
            entries,
        })
    }

    /// Gives entries other images, all or nothing, and prints what has changed.
    pub(crate) fn write(&self, mut edits: Vec<(&Entry, Image)>) -> Result<(), Failure> {
        edits.retain(|(entry, image)| entry.image != *image);
        if edits.is_empty() {
            return print(&format!("{SUCCESS}unchanged:{SUCCESS:#} {PATH}\n"));
        }
        edits.sort_by_key(|(entry, _)| entry.span.start);
        let mut text = self.text.clone();
        for (entry, image) in edits.iter().rev() {
            text.replace_range(entry.span.clone(), &format!("\"{image}\""));
        }
        self.save(&text)?;
        for (entry, image) in &edits {
            print(&format!("{}: {} → {image}\n", entry.name, entry.image))?;
        }
        print_written(edits.len())
    }

    /// Makes these the only entries of their kind, and prints what has changed.
    pub(crate) fn replace_all(
        &self,
        is_of_kind: fn(&str) -> bool,
        pins: &BTreeMap<String, Image>,
    ) -> Result<(), Failure> {
        let matching_entries = self.entries.iter().filter(|entry| is_of_kind(&entry.name));
        let (kept, mut removed): (Vec<_>, Vec<_>) =
            matching_entries.partition(|entry| pins.get(&entry.name) == Some(&entry.image));
        removed.sort_by_key(|entry| entry.span.start);
        let (mut text, mut changes) = (format!("{}\n", self.text.trim_end()), Vec::new());
        for Entry { name, image, span } in removed.iter().rev() {
            let line = text[..span.start].rfind('\n').unwrap_or_default();
            let start = text[..line].trim_end().len();
            let end = span.end + text[span.end..].find('\n').unwrap_or_default();
            text.replace_range(start..end, "");
            changes.push(format!("{name}: {image} was removed\n"));
        }
        for (name, image) in pins {
            if kept.iter().all(|entry| entry.name != *name) {
                text += &format!("\n{name} = \"{image}\"\n");
                changes.push(format!("{name}: {image}\n"));
            }
        }
        if changes.is_empty() {
            return self.write(Vec::new());
        }
        let expected = self.entries.len() - removed.len() - kept.len() + pins.len();
        if entries(&text).is_none_or(|entries| entries.len() != expected) {
            return Err(Failure::Machine(format!(
                "{PATH} was not changed: write its images below `[images]`, one on each line"
            )));
        }
        self.save(&text)?;
        print(&changes.concat())?;
        print_written(changes.len())
    }

    fn save(&self, text: &str) -> Result<(), Failure> {
        let path = fs::canonicalize(&self.path)?;
        let mut new = NamedTempFile::new_in(path.parent().unwrap_or(&path))?;
        new.write_all(text.as_bytes())?;
        fs::set_permissions(new.path(), fs::metadata(&path)?.permissions())?;
        new.persist(path)?;
        Ok(())
    }
}

fn print_written(images: usize) -> Result<(), Failure> {
    print(&format!(
        "{SUCCESS}written:{SUCCESS:#} {} in {PATH}; `cargo xtask diff` shows the cost, and `cargo xtask gen` writes the files\n",
        pluralize(images, "image")
    ))
}

fn entries(text: &str) -> Option<Vec<Entry>> {
    let file = DeTable::parse(text).ok()?;
    let images = file.get_ref().get("images")?.get_ref().as_table()?;
    let entries = images.iter().map(|(name, image)| {
        Some(Entry {
            name: name.get_ref().to_string(),
            image: image.get_ref().as_str()?.parse().ok()?,
            span: image.span(),
        })
    });
    entries.collect()
}
