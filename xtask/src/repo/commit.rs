//! Reads the generated files of a commit, which may be named by a branch, a tag or a hash.
//!
//! The files come from git's object store. The work tree and the index are neither read nor changed.

mod checkout;

use std::fmt;
use std::io::{ErrorKind, Write as _};
use std::process::{Output, Stdio};
use std::thread;

use camino::{Utf8Path, Utf8PathBuf};
use lurus_spec::file_tree::TreePath;
use lurus_spec::report::nearest;

pub(crate) use self::checkout::{Ancestry, Checkout, Revision};
use crate::system::environment;
use crate::system::outcome::Failure;
use crate::system::stray_files::is_stray;
use crate::system::terminal::pluralize;

/// A commit of the repository that contains a directory.
pub(crate) struct Commit {
    /// The name that the user typed.
    pub(crate) revision: String,
    hash: String,
    /// Where git runs: the folder above the directory.
    parent_dir: Utf8PathBuf,
    /// The path of the directory from the root of the repository.
    dir: String,
}

/// A file of a commit: its path in the directory, its content, and whether it is executable.
pub(crate) type CommittedFile = (TreePath, Vec<u8>, bool);

impl Commit {
    /// Finds a commit by any name that git accepts: a branch, a tag, a hash, `HEAD~1`.
    pub(crate) fn find(dir: &Utf8Path, revision: &str) -> Result<Commit, Failure> {
        let parent_dir = dir.ancestors().skip(1).find(|folder| folder.is_dir());
        let parent_dir = parent_dir.unwrap_or(Utf8Path::new("."));
        let git = Git(parent_dir);
        let root = git.try_run(&["rev-parse", "--show-toplevel"])?.map_err(|message| {
            match message.contains("not a git repository") {
                true => Failure::Machine(format!(
                    "{parent_dir} is not in a git repository, so there is no commit to compare with; without --base, `cargo xtask diff` compares with the files on disk"
                )),
                // For example, the repository belongs to another user. Git's own message then says what to type.
                false => Failure::Machine(format!("git cannot read the repository of {parent_dir}: {message}")),
            }
        })?;
        // Git reads a name that begins with a hyphen as an option; no commit has such a name.
        let wanted = format!("{revision}^{{commit}}");
        let found = match revision.starts_with('-') {
            true => Err(String::new()),
            false => git.try_run(&["rev-parse", "--verify", "--quiet", &wanted])?,
        };
        let hash = match found {
            Ok(hash) => hash,
            Err(_) => return Err(git.unknown_commit_error(revision)?),
        };
        // The repository may be reached through a link.
        let real = |path: &Utf8Path| {
            let real = path.canonicalize_utf8();
            real.unwrap_or_else(|_| path.to_owned())
        };
        let relative_path = real(parent_dir);
        let relative_path = relative_path
            .strip_prefix(real(Utf8Path::new(&root)))
            .unwrap_or(&relative_path);
        let rest = dir.strip_prefix(parent_dir).unwrap_or(dir);
        Ok(Commit {
            revision: revision.to_owned(),
            hash,
            parent_dir: parent_dir.to_owned(),
            dir: relative_path.join(rest).into_string(),
        })
    }

    /// The files of the directory; empty if the commit does not have it.
    pub(crate) fn files(&self) -> Result<Vec<CommittedFile>, Failure> {
        let git = Git(&self.parent_dir);
        let folder = format!("{}/", self.dir);
        let list = ["ls-tree", "-r", "-z", "--full-tree", &self.hash, &folder];
        let list = git.run(&list, "")?;
        let list = String::from_utf8_lossy(&list);
        // `100644 blob <hash>\t<path>`; links and nested repositories are skipped.
        let files = list.split('\0').filter_map(|line| {
            let (what, path) = line.split_once('\t')?;
            let mut what = what.split(' ');
            let mode = what.next().filter(|mode| mode.starts_with("100"))?;
            let path = TreePath::new(path.strip_prefix(&folder)?).ok()?;
            Some((path, mode == "100755", what.nth(1)?))
        });
        let files: Vec<_> = files.collect();
        let wanted: String = files.iter().map(|(.., hash)| format!("{hash}\n")).collect();
        let contents = git.run(&["cat-file", "--batch"], &wanted)?;
        let mut rest = contents.as_slice();
        let files = files.into_iter().map(|(path, executable, hash)| {
            let content = next_batch_object(&mut rest).ok_or_else(|| {
                Failure::Machine(format!(
                    "git has no content for {path} of {self} ({hash}): run `git fsck` for details"
                ))
            })?;
            Ok((path, content, executable))
        });
        files.collect()
    }

    /// A warning to print before anything is compared with these files; `None` if there is nothing to warn about.
    pub(crate) fn warning(&self, files: &[CommittedFile]) -> Result<Option<String>, Failure> {
        let dir = &self.dir;
        if files.is_empty() {
            return Ok(Some(format!(
                "{self} has no {dir}/, so everything is new; `git log --oneline -- {dir}` lists the commits that have it"
            )));
        }
        let git = Git(&self.parent_dir);
        let ask =
            |arguments: &[&str]| Ok::<_, Failure>(git.try_run(arguments)?.unwrap_or_default());
        // Git does not know the history of a shallow clone.
        if ask(&["rev-parse", "--is-shallow-repository"])? == "true" {
            return Ok(None);
        }
        let lacks = format!("HEAD..{}", self.hash);
        let only = format!(":(top,literal){dir}");
        let lacks = ask(&["rev-list", "--count", &lacks, "--", &only])?;
        let lacks = lacks.parse().unwrap_or(0);
        Ok((lacks > 0).then(|| {
            format!(
                "{self} has {} to {dir}/ that HEAD lacks, and their changes are shown as reverted; to leave them out: --base \"$(git merge-base {} HEAD)\"",
                pluralize(lacks, "commit"),
                self.revision
            )
        }))
    }
}

/// The versions of these files of a directory in `HEAD`, and in a commit that is being merged, picked or reverted. There are none
/// without git or outside of a repository.
pub(crate) fn committed_versions<'p>(
    dir: &Utf8Path,
    paths: &[&'p TreePath],
) -> Vec<(&'p TreePath, Vec<u8>)> {
    const COMMITS: [&str; 5] = [
        "HEAD",
        "MERGE_HEAD",
        "REBASE_HEAD",
        "CHERRY_PICK_HEAD",
        "REVERT_HEAD^",
    ];
    if paths.is_empty() {
        return Vec::new();
    }
    let wanted = paths
        .iter()
        .flat_map(|path| COMMITS.map(|commit| (commit, *path)));
    let names = wanted
        .clone()
        .map(|(commit, path)| format!("{commit}:./{path}\n"));
    let contents = Git(dir).run(&["cat-file", "--batch"], &names.collect::<String>());
    let mut rest = contents.as_deref().unwrap_or_default();
    wanted
        .filter_map(|(_, path)| Some((path, next_batch_object(&mut rest)?)))
        .collect()
}

/// The files below a folder that git would commit and has not; none outside of a repository.
pub(crate) fn list_uncommitted(folder: &Utf8Path) -> Result<Vec<String>, Failure> {
    let status = ["status", "--porcelain", "--untracked-files=all", "--", "."];
    let output = Git(folder).try_run(&status)?.unwrap_or_default();
    let files = output
        .lines()
        .filter_map(|line| line.trim().split_once(' '));
    let files = files.map(|(_, path)| path.trim().to_owned());
    Ok(files
        .filter(|path| !is_stray(path.trim_matches('"')))
        .collect())
}

/// Whether other clones may have a folder: some commit here has it, and the repository knows another one; or git cannot tell.
pub(crate) fn may_be_shared(folder: &Utf8Path) -> bool {
    let commits = ["rev-list", "--all", "--max-count=1", "--", folder.as_str()];
    let has =
        |what: &[&str]| !matches!(Git(folder).try_run(what), Ok(Ok(message)) if message.is_empty());
    has(&commits) && has(&["remote"])
}

/// `origin/main (82207c0)`, or the hash alone.
impl fmt::Display for Commit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let short = self.hash.get(..7).unwrap_or(&self.hash);
        match self.hash.starts_with(&self.revision) {
            true => f.write_str(short),
            false => write!(f, "{} ({short})", self.revision),
        }
    }
}

/// Cuts the next content from the output of `git cat-file --batch`: `<hash> blob <size>`, and that many bytes between line
/// breaks. `None` for a missing object.
pub(crate) fn next_batch_object(rest: &mut &[u8]) -> Option<Vec<u8>> {
    let end = rest.iter().position(|byte| *byte == b'\n')?;
    let head = str::from_utf8(&rest[..end]).ok()?;
    *rest = &rest[end + 1..];
    let size: usize = head.rsplit_once(' ')?.1.parse().ok()?;
    let content = rest.get(..size)?.to_vec();
    *rest = rest.get(size + 1..)?;
    Some(content)
}

pub(crate) struct Git<'a>(pub(crate) &'a Utf8Path);

impl Git<'_> {
    /// The output of a command, or the reason why git refuses it.
    pub(crate) fn try_run(&self, arguments: &[&str]) -> Result<Result<String, String>, Failure> {
        let output = self.output(arguments, "")?;
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim().to_owned();
        Ok(match output.status.success() {
            true => Ok(text(&output.stdout)),
            false => Err(text(&output.stderr)),
        })
    }

    /// The output of a command that git has no reason to refuse.
    pub(crate) fn run(&self, arguments: &[&str], input: &str) -> Result<Vec<u8>, Failure> {
        let output = self.output(arguments, input)?;
        match output.status.success() {
            true => Ok(output.stdout),
            false => Err(Failure::Machine(format!(
                "`git {}` failed: {}",
                arguments.join(" "),
                String::from_utf8_lossy(&output.stderr).trim()
            ))),
        }
    }

    fn output(&self, arguments: &[&str], input: &str) -> Result<Output, Failure> {
        let mut git = environment::git();
        git.current_dir(self.0).args(arguments);
        git.stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let failed = |error: std::io::Error| {
            Failure::Machine(match error.kind() == ErrorKind::NotFound {
                true => "there is no `git` on the PATH, and --base needs it: install it, or leave --base out to compare with the files on disk".to_owned(),
                false => format!("git cannot be started: {error}"),
            })
        };
        let mut child = git.spawn().map_err(failed)?;
        let stdin = child.stdin.take();
        thread::scope(|scope| {
            // Git answers while it still reads input, and stops reading until its output is read.
            scope.spawn(move || {
                // If git stops reading, its exit status gives the reason.
                let _ = stdin.map(|mut stdin| stdin.write_all(input.as_bytes()));
            });
            child.wait_with_output().map_err(failed)
        })
    }

    /// The error for a commit that does not exist, with what to type.
    fn unknown_commit_error(&self, revision: &str) -> Result<Failure, Failure> {
        if let Some((from, _)) = revision.split_once("..") {
            return Ok(Failure::Usage(format!(
                "--base takes one commit, but `{revision}` is a range; to compare with the commit where your branch left {from}: `--base \"$(git merge-base {from} HEAD)\"`"
            )));
        }
        let list = |arguments: &[&str]| -> Result<Vec<String>, Failure> {
            let lines = self.try_run(arguments)?.unwrap_or_default();
            Ok(lines.lines().map(str::to_owned).collect())
        };
        let remotes = list(&["remote"])?;
        let is_shallow = list(&["rev-parse", "--is-shallow-repository"])? == ["true"];
        let of_remote = remotes.iter().find_map(|remote| {
            let branch = revision.strip_prefix(remote.as_str())?.strip_prefix('/')?;
            Some((remote.as_str(), branch))
        });
        let is_hash = revision.len() >= 7 && revision.bytes().all(|byte| byte.is_ascii_hexdigit());
        let fetch = match (of_remote, remotes.first()) {
            // The complete refspec, because a clone of one branch does not keep other branches by default.
            (Some((remote, branch)), _) => Some(format!(
                "git fetch --depth=1 {remote} {branch}:refs/remotes/{remote}/{branch}"
            )),
            (None, Some(remote)) if is_hash || is_shallow => {
                let kind = if is_hash { "" } else { "tag " };
                Some(format!("git fetch --depth=1 {remote} {kind}{revision}"))
            }
            (None, _) => None,
        };
        let names = list(&["for-each-ref", "--format=%(refname:short)"])?;
        let mut all = names.iter().map(String::as_str);
        let ends = all.find(|name| name.ends_with(&format!("/{revision}")));
        let similar = ends.or_else(|| nearest(revision, names.iter().map(String::as_str)));
        Ok(match (fetch, similar) {
            (_, Some(similar)) if ends.is_some() || !is_shallow => Failure::Usage(format!(
                "there is no commit `{revision}` here; did you mean `{similar}`?"
            )),
            (Some(fetch), _) => {
                // A full clone stays full.
                let (fetch, why) = match is_shallow {
                    true => (fetch, "this clone has only the newest commits, and not"),
                    false => (fetch.replace(" --depth=1", ""), "this clone does not have"),
                };
                Failure::Machine(format!("{why} `{revision}`; to get it:\n  {fetch}"))
            }
            (None, _) => Failure::Usage(format!(
                "there is no commit `{revision}` here; `git branch --all` and `git tag` list the names that exist"
            )),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn contents_are_cut_by_their_size() {
        let mut rest = &b"aa blob 3\nx\ny\nbb blob 0\n\ncc missing\n"[..];
        assert_eq!(next_batch_object(&mut rest).as_deref(), Some(&b"x\ny"[..]));
        assert_eq!(next_batch_object(&mut rest).as_deref(), Some(&b""[..]));
        assert_eq!(next_batch_object(&mut rest), None);
    }
}
