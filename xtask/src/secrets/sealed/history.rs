//! Every version of the sealed files that the checked-out commit has seen, including the other side of an unfinished merge.
//!
//! It reads labels, so it needs no key. Outside of a repository there are only the files themselves.

use std::collections::{BTreeMap, BTreeSet};

use fs_err as fs;

use super::age::is_complete;
use super::folder::{CLUSTER_KEY_NAME, SealedFolder};
use super::item::{display_name, is_item};
use super::label::{EXTENSION, Label, Lineage, id};
use super::winner::newest_versions;
use crate::repo::commit::{Git, next_batch_object};
use crate::system::outcome::Failure;

/// `git log`, whatever the user has configured.
const GIT_LOG: &str = "-c log.follow=false -c diff.relative=false -c core.quotePath=false \
                   log --no-show-signature --ignore-missing --full-history --date-order --root --no-renames";

pub(super) struct Version {
    /// A commit, or a stage of git's index such as `:2`; `None` for the file on disk.
    pub(super) revision: Option<String>,
    pub(super) label: Label,
}

pub(super) struct History<'a> {
    folder: &'a SealedFolder<'a>,
    /// The path of the folder in its repository, if there is one.
    prefix: Option<String>,
    /// By item: the file on disk, then commits from the oldest on, then stages.
    versions: BTreeMap<String, Vec<Version>>,
    /// The items whose files have conflict markers.
    conflicted: BTreeSet<String>,
}

impl<'a> History<'a> {
    pub(super) fn read(folder: &'a SealedFolder<'a>) -> Result<Self, Failure> {
        let prefix = match Git(&folder.path).try_run(&["rev-parse", "--show-prefix"]) {
            Ok(Ok(prefix)) => Some(prefix),
            Ok(Err(why)) if !why.contains("not a git repository") => {
                return Err(Failure::Machine(format!(
                    "git cannot read the history of {}: {why}",
                    folder.display_path()
                )));
            }
            Ok(Err(_)) | Err(_) => None,
        };
        let mut history = Self {
            folder,
            prefix,
            versions: BTreeMap::new(),
            conflicted: BTreeSet::new(),
        };
        history.read_commits()?;
        history.read_stages()?;
        history.read_files()?;
        history
            .versions
            .retain(|name, _| is_item(name) || name == CLUSTER_KEY_NAME);
        Ok(history)
    }

    fn read_commits(&mut self) -> Result<(), Failure> {
        let log = self.git(&format!(
            "{GIT_LOG} --reverse -c --name-only --format=/%h HEAD MERGE_HEAD -- *{EXTENSION}"
        ))?;
        let (mut commit, mut wanted) = ("", Vec::new());
        for line in log.lines() {
            if let Some(hash) = line.strip_prefix('/') {
                commit = hash;
            } else if let Some(file) = line.strip_prefix(self.prefix.as_deref().unwrap_or_default())
            {
                wanted.extend(file.strip_suffix(EXTENSION).map(|name| (commit, name)));
            }
        }
        for ((commit, name), text) in wanted.iter().zip(self.contents(&wanted, EXTENSION)?) {
            if let Some(label) = text.and_then(|text| Label::parse(&String::from_utf8_lossy(&text)))
            {
                self.push(name, commit, label);
            }
        }
        Ok(())
    }

    /// A rebase, a cherry-pick, a squash and a stash have their other side only here.
    fn read_stages(&mut self) -> Result<(), Failure> {
        let unmerged = self.git("ls-files --unmerged")?;
        let names = unmerged
            .lines()
            .filter_map(|line| line.split_once('\t')?.1.strip_suffix(".age"));
        let names = BTreeSet::from_iter(names).into_iter();
        let wanted: Vec<_> = names
            .flat_map(|name| [(":2", name), (":3", name)])
            .collect();
        let files = self.contents(&wanted, ".age")?.into_iter();
        for ((stage, name), (sealed, text)) in wanted
            .iter()
            .zip(files.zip(self.contents(&wanted, EXTENSION)?))
        {
            if let Some(sealed) = sealed {
                // A label that only one side has is merged without a conflict.
                let text = match text {
                    Some(text) => String::from_utf8_lossy(&text).into_owned(),
                    None => self.folder.text(&format!("{name}{EXTENSION}"))?,
                };
                self.push(
                    name,
                    stage,
                    self.label_of(name, &sealed, Label::parse(&text)),
                );
            }
        }
        Ok(())
    }

    fn read_files(&mut self) -> Result<(), Failure> {
        let mut files = self.folder.read()?;
        files.extend(
            fs::read(self.folder.file(CLUSTER_KEY_NAME))
                .map(|key| (CLUSTER_KEY_NAME.to_owned(), key)),
        );
        for (name, sealed) in &files {
            let label = self.label_of(name, sealed, self.folder.label(name)?);
            let is_copy =
                label.is_implied() && files.values().filter(|other| *other == sealed).count() > 1;
            if sealed.contains(&b'<') {
                self.conflicted.insert(name.clone());
            } else if is_complete(sealed) && !is_copy {
                let versions = self.versions.entry(name.clone()).or_default();
                versions.insert(
                    0,
                    Version {
                        revision: None,
                        label,
                    },
                );
            }
        }
        Ok(())
    }

    fn push(&mut self, name: &str, revision: &str, label: Label) {
        let revision = Some(revision.to_owned());
        self.versions
            .entry(name.to_owned())
            .or_default()
            .push(Version { revision, label });
    }

    /// The label of a file, also if somebody has checked out one without the other.
    fn label_of(&self, name: &str, sealed: &[u8], beside: Option<Label>) -> Label {
        let mut known = beside
            .iter()
            .chain(self.versions_of(name).iter().rev().map(|one| &one.label));
        let file = id(sealed);
        let own = known.find(|label| label.file == file).cloned();
        own.unwrap_or_else(|| Label::implied(sealed))
    }

    fn versions_of(&self, name: &str) -> &[Version] {
        self.versions.get(name).map_or(&[], Vec::as_slice)
    }

    /// The label of the file on disk, unless that is missing or damaged.
    pub(super) fn current_label(&self, name: &str) -> Option<&Label> {
        let own = self
            .versions_of(name)
            .first()
            .filter(|one| one.revision.is_none());
        own.map(|one| &one.label)
    }

    pub(super) fn newest(&self, name: &str) -> Vec<&Version> {
        newest_versions(self.versions_of(name), |one| &one.label.lineage)
    }

    /// The lineage that replaces every version of an item.
    pub(super) fn merged_lineage(&self, name: &str) -> Lineage {
        self.versions_of(name)
            .iter()
            .flat_map(|one| one.label.lineage.iter().cloned())
            .collect()
    }

    /// Whether the file of an item is not its only newest version. A deleted or damaged file is another matter.
    pub(super) fn has_conflict(&self, name: &str) -> bool {
        (self.conflicted.contains(name) || self.current_label(name).is_some())
            && self.newest(name).iter().any(|one| one.revision.is_some())
    }

    pub(super) fn conflicting_items(&self) -> impl Iterator<Item = &str> {
        self.versions
            .keys()
            .map(String::as_str)
            .filter(|name| self.has_conflict(name))
    }

    /// Fails with the name of each item that a merge or a revert has taken back, or has left in conflict.
    pub(super) fn ensure_no_conflicts(&self) -> Result<(), Failure> {
        let lines = self.conflicting_items().map(|name| {
            let newest = self.newest(name);
            let commits: Vec<&str> = newest
                .iter()
                .filter_map(|one| one.revision.as_deref())
                .collect();
            let what = if name == CLUSTER_KEY_NAME {
                "the list of readers"
            } else {
                display_name(name)
            };
            match self.conflicted.contains(name) {
                true => format!("\n  {what} has a merge conflict"),
                false => format!("\n  {what} lacks the change of {}", commits.join(" and ")),
            }
        });
        let lines: String = BTreeSet::from_iter(lines).into_iter().collect();
        if lines.is_empty() {
            return Ok(());
        }
        Err(Failure::Machine(format!(
            "after a merge or a revert, {} does not have the newest secrets:{lines}\na reader runs `{}`, which brings the newest back, and commits the folder\nto keep an older value on purpose, add `--take NAME@COMMIT`",
            self.folder.display_path(),
            self.folder.command("seal")
        )))
    }

    /// The last commit that wrote a file which is gone now: on this branch if there is one, or else anywhere in this clone.
    pub(super) fn last_commit(&self, name: &str) -> Result<Option<String>, Failure> {
        if let Some(version) = self.newest(name).pop() {
            return Ok(version.revision.clone());
        }
        for tips in ["HEAD", "--all --reflog"] {
            let log = self.git(&format!("{GIT_LOG} --format=%h {tips} -- {name}.age"))?;
            for commit in log.lines() {
                if self.file(Some(commit), name)?.is_some() {
                    return Ok(Some(commit.to_owned()));
                }
            }
        }
        Ok(None)
    }

    pub(super) fn is_shallow(&self) -> Result<bool, Failure> {
        Ok(self.git("rev-parse --is-shallow-repository")?.trim() == "true")
    }

    /// The sealed file of an item in a revision, or on disk.
    pub(super) fn file(
        &self,
        revision: Option<&str>,
        name: &str,
    ) -> Result<Option<Vec<u8>>, Failure> {
        Ok(match revision {
            Some(revision) => self.contents(&[(revision, name)], ".age")?.pop().flatten(),
            None => fs::read(self.folder.file(name)).ok(),
        })
    }

    /// Where a version comes from, for somebody who has to choose.
    pub(super) fn origin(&self, revision: Option<&str>) -> Result<String, Failure> {
        Ok(match revision {
            None => "as checked out".to_owned(),
            Some(":2") => "as checked out before the conflict".to_owned(),
            Some(":3") => "the change that git is applying".to_owned(),
            Some(commit) => self
                .git(&format!(
                    "{GIT_LOG} -1 --format=%as,%x20%an:%x20%s {commit} --"
                ))?
                .trim()
                .to_owned(),
        })
    }

    fn contents(
        &self,
        wanted: &[(&str, &str)],
        extension: &str,
    ) -> Result<Vec<Option<Vec<u8>>>, Failure> {
        if self.prefix.is_none() || wanted.is_empty() {
            return Ok(Vec::new());
        }
        let names = wanted
            .iter()
            .map(|(revision, name)| format!("{revision}:./{name}{extension}\n"));
        let printed =
            Git(&self.folder.path).run(&["cat-file", "--batch"], &names.collect::<String>())?;
        let mut rest = printed.as_slice();
        Ok(wanted
            .iter()
            .map(|_| next_batch_object(&mut rest))
            .collect())
    }

    /// Runs git with these words. No name of an item has a space.
    fn git(&self, words: &str) -> Result<String, Failure> {
        if self.prefix.is_none() {
            return Ok(String::new());
        }
        let printed = Git(&self.folder.path).run(&Vec::from_iter(words.split(' ')), "")?;
        Ok(String::from_utf8_lossy(&printed).into_owned())
    }
}
