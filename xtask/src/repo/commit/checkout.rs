//! The commit that a command deploys, and whether it contains the one that the hosts run.

#[cfg(test)]
mod tests;

use camino::{Utf8Path, Utf8PathBuf};
use serde::{Deserialize, Serialize};

use super::{Git, list_uncommitted};
use crate::repo::workspace::Workspace;
use crate::system::terminal::eprint;

/// A squash merge is looked for among this many commits that changed the cluster after the deployed one.
const MAX_SQUASH_CANDIDATES: usize = 100;

/// A commit, as hosts record it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Revision {
    pub(crate) hash: String,
    pub(crate) subject: String,
    /// The commit date, in seconds since 1970.
    time: u64,
    /// Git's hashes of the cluster's generated files and sealed secrets. They survive a squash merge.
    trees: Vec<String>,
    /// Whether uncommitted changes were deployed with it.
    pub(crate) dirty: bool,
}

impl Revision {
    pub(crate) fn short(&self) -> &str {
        self.hash.get(..7).unwrap_or(&self.hash)
    }
}

/// Whether a checkout has the changes of a commit.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Ancestry {
    Contained,
    Missing,
    /// Why git cannot tell, and what to do.
    Unknown(&'static str),
}

/// The files of one cluster in a git work tree.
#[derive(Clone, Debug)]
pub(crate) struct Checkout {
    /// Where git runs.
    generated_dir: Utf8PathBuf,
    /// The folders that are deployed, relative to that one.
    folders: [String; 2],
    /// `None` if git does not have the files.
    pub(crate) head: Option<Revision>,
}

impl Checkout {
    pub(crate) fn of(workspace: &Workspace, cluster: &str) -> Self {
        let generated = workspace
            .original_generated
            .as_ref()
            .unwrap_or(&workspace.generated);
        Self::at(generated.clone(), cluster)
    }

    fn at(generated_dir: Utf8PathBuf, cluster: &str) -> Self {
        let mut checkout = Self {
            generated_dir,
            folders: [cluster.to_owned(), format!("../secrets/{cluster}")],
            head: None,
        };
        checkout.head = checkout.read_head();
        checkout
    }

    /// The generated files in the work tree.
    pub(crate) fn generated_files(&self) -> &Utf8Path {
        &self.generated_dir
    }

    fn read_head(&self) -> Option<Revision> {
        let line = self.git(&["log", "-1", "--no-show-signature", "--format=%H %ct %s"])?;
        let mut fields = line.splitn(3, ' ');
        let changed = list_uncommitted(&self.generated_dir.join(&self.folders[0])).ok()?;
        Some(Revision {
            hash: fields.next()?.to_owned(),
            time: fields.next()?.parse().ok()?,
            subject: fields.next().unwrap_or_default().to_owned(),
            trees: self.trees("HEAD")?,
            dirty: !changed.is_empty(),
        })
    }

    /// Like [`contains`](Self::contains), but first fetches the history that a shallow clone lacks, or the commit of a merged branch. No
    /// local branch or file changes.
    pub(crate) fn contains_after_fetch(&self, deployed: &Revision) -> Ancestry {
        let found = self.contains(deployed);
        if found == Ancestry::Contained || self.head.is_none() || !is_hash(&deployed.hash) {
            return found;
        }
        if self.is_shallow() {
            self.fetch("the history of this shallow clone", "--unshallow");
        }
        if !self.has_commit(deployed) {
            let what = format!("commit {}, which the hosts run", deployed.short());
            self.fetch(&what, &deployed.hash);
        }
        self.contains(deployed)
    }

    pub(crate) fn contains(&self, deployed: &Revision) -> Ancestry {
        if self.head.is_none() {
            return Ancestry::Unknown(
                "git has no commit with these files: deploy from a clone in which `git status` works",
            );
        }
        if !is_hash(&deployed.hash) {
            return Ancestry::Missing;
        }
        let is_ancestor = self.git(&["merge-base", "--is-ancestor", &deployed.hash, "HEAD"]);
        if is_ancestor.is_some() || self.has_rewritten(deployed) {
            Ancestry::Contained
        } else if self.is_shallow() {
            Ancestry::Unknown(
                "this clone is shallow: run `git fetch --unshallow`, or give the job `fetch-depth: 0` on GitHub, `GIT_DEPTH: 0` on GitLab",
            )
        } else {
            Ancestry::Missing
        }
    }

    /// Whether a later commit has the same changes, as after a squash merge or a rebase. An earlier one must not count: after a revert,
    /// the commit before the bad release has the deployed files too.
    fn has_rewritten(&self, deployed: &Revision) -> bool {
        let is_known = self.has_commit(deployed);
        let (range, since) = match is_known {
            true => (format!("{}..HEAD", deployed.hash), deployed.time),
            false => ("HEAD".to_owned(), deployed.time.saturating_add(1)),
        };
        let ([files, secrets], since) = (&self.folders, format!("--max-age={since}"));
        let head = self.git(&["rev-list", "-1", &since, &range]);
        let later = self.git(&[
            "rev-list",
            "--reverse",
            &since,
            &range,
            "--",
            files,
            secrets,
        ]);
        let candidates = head.iter().chain(&later).flat_map(|list| list.lines());
        candidates.take(MAX_SQUASH_CANDIDATES).any(|commit| {
            // If the target branch had moved on, the files differ, but merging the deployed commit again changes nothing.
            let merge = ["merge-tree", "--write-tree", commit, &deployed.hash];
            let merged = || self.trees(&self.git(&merge)?);
            self.trees(commit)
                .is_some_and(|own| own == deployed.trees || (is_known && merged() == Some(own)))
        })
    }

    /// A generated file of the cluster in a commit that this clone has.
    pub(crate) fn file(&self, commit: &Revision, name: &str) -> Option<String> {
        let path = format!("{}:./{}/{name}", commit.hash, self.folders[0]);
        is_hash(&commit.hash).then(|| self.git(&["cat-file", "blob", &path]))?
    }

    fn trees(&self, commit: &str) -> Option<Vec<String>> {
        let tree = |folder| self.git(&["rev-parse", "--verify", &format!("{commit}:./{folder}")]);
        let [files, secrets] = self.folders.each_ref().map(tree);
        Some([files?].into_iter().chain(secrets).collect())
    }

    fn has_commit(&self, commit: &Revision) -> bool {
        self.git(&["cat-file", "-e", &commit.hash]).is_some()
    }

    fn is_shallow(&self) -> bool {
        self.git(&["rev-parse", "--is-shallow-repository"])
            .as_deref()
            == Some("true")
    }

    /// If this fails, the commit stays missing or unknown.
    fn fetch(&self, what: &str, argument: &str) {
        let remotes = self.git(&["remote"]).unwrap_or_default();
        if let Some(remote) = remotes.lines().min_by_key(|name| *name != "origin") {
            eprint(&format!("fetching {what}\n"));
            let limits = ["-c", "http.lowSpeedLimit=1", "-c", "http.lowSpeedTime=60"];
            self.git(&[limits, ["fetch", "--no-tags", remote, argument]].concat());
        }
    }

    fn git(&self, arguments: &[&str]) -> Option<String> {
        Git(&self.generated_dir).try_run(arguments).ok()?.ok()
    }
}

/// The text comes from a host, and git must not read it as an option.
fn is_hash(text: &str) -> bool {
    text.len() >= 40 && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}
