//! What has changed in `secrets/` since a commit: who may read, and which sealed files differ. Nothing is decrypted.
//!
//! Whoever can push can add a reader or replace a value, so a review has to show both.

use std::collections::{BTreeMap, BTreeSet};

use camino::Utf8Path;
use fs_err as fs;
use walkdir::WalkDir;

use crate::repo::commit::Commit;
use crate::system::outcome::Failure;
use crate::system::stray_files::is_stray;
use crate::system::terminal::pluralize;

/// Contents by their paths in `secrets/`.
type Files = BTreeMap<String, Vec<u8>>;

/// A line for each change in the folder, or only in its subfolders `only`. Readers come first.
pub(crate) fn changes(
    folder: &Utf8Path,
    base: &str,
    only: Option<&[&str]>,
) -> Result<Vec<String>, Failure> {
    let before = Commit::find(folder, base)?.files()?.into_iter();
    let before: Files = before
        .map(|(path, text, _)| (path.to_string(), text))
        .collect();
    let after = read_from_disk(folder)?;
    let mut lines = Vec::new();
    let mut files = BTreeMap::<_, Vec<&str>>::new();
    for path in before.keys().chain(after.keys()).collect::<BTreeSet<_>>() {
        let (old, new) = (before.get(path), after.get(path));
        let Some((cluster, name)) = path.split_once('/') else {
            continue;
        };
        if old == new || only.is_some_and(|only| !only.contains(&cluster)) {
            continue;
        }
        if name == "readers" {
            let (old, new) = (readers(old), readers(new));
            for (what, these, others) in [("added", &new, &old), ("removed", &old, &new)] {
                let readers = these.difference(others);
                lines.extend(
                    readers.map(|one| format!("{cluster}: reader {what}: {}", abbreviate_key(one))),
                );
            }
        } else if matches!(Utf8Path::new(name).extension(), Some("age" | "pub")) {
            let what = match (old, new) {
                (None, _) => "added",
                (_, None) => "removed",
                (Some(_), Some(_)) => "changed",
            };
            files.entry((cluster, what)).or_default().push(name);
        }
    }
    for ((cluster, what), names) in files {
        let names = summarize_names(&names).into_iter();
        lines.extend(names.map(|name| format!("{cluster}: {what}: {name}")));
    }
    Ok(lines)
}

fn read_from_disk(folder: &Utf8Path) -> Result<Files, Failure> {
    let mut files = Files::new();
    if !folder.is_dir() {
        return Ok(files);
    }
    for entry in WalkDir::new(folder) {
        let path = entry?.into_path();
        if path.is_file() && !is_stray(&path) {
            let name = path.strip_prefix(folder)?.to_string_lossy().into_owned();
            files.insert(name, fs::read(path)?);
        }
    }
    Ok(files)
}

/// The words of each line `KEY NAME`.
fn readers(file: Option<&Vec<u8>>) -> BTreeSet<Vec<String>> {
    let text = String::from_utf8_lossy(file.map_or(&[], Vec::as_slice));
    let lines = text.lines().map(str::trim);
    let lines = lines.filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines
        .map(|line| line.split_whitespace().map(str::to_owned).collect())
        .collect()
}

/// The line with only the end of its key, which shows a new key under an old name.
fn abbreviate_key(words: &[String]) -> String {
    const MIN_KEY_LENGTH: usize = 60;
    const KEY_SUFFIX_LENGTH: usize = 16;
    let words = words.iter().map(
        |word| match word.is_ascii() && word.len() >= MIN_KEY_LENGTH {
            true => format!("…{}", word[word.len() - KEY_SUFFIX_LENGTH..].escape_debug()),
            false => word.escape_debug().to_string(),
        },
    );
    words.collect::<Vec<_>>().join(" ")
}

/// The names. A renewal changes dozens of certificates, so many files in one folder of `provided/` are counted.
fn summarize_names(names: &[&str]) -> Vec<String> {
    const MAX_LISTED: usize = 4;
    let mut folders = BTreeMap::<_, Vec<String>>::new();
    for name in names {
        let end = name.match_indices('/').nth(1);
        let folder = end.map_or(*name, |(end, _)| &name[..=end]);
        folders.entry(folder).or_default().push((*name).to_owned());
    }
    let listed = folders
        .into_iter()
        .flat_map(|(folder, names)| match names.len() {
            ..=MAX_LISTED => names,
            many => vec![format!("{} in {folder}", pluralize(many, "file"))],
        });
    listed.collect()
}
