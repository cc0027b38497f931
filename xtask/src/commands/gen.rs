//! `gen`: compiles every cluster of `spec/` and writes its files under `generated/`, all or nothing.

mod allow;

use std::collections::BTreeSet;
use std::time::Instant;

use anstyle::Style;
use clap::Args;
use lurus_spec::file_tree::{FileTree, TreePath};
use lurus_spec::report::nearest;

use crate::changes::danger::{
    ClusterDangers, Consents, DangerKey, allow_command, dangers_by_cluster, is_undeployed,
};
use crate::changes::renamed::{Renamed, apply_renames};
use crate::repo::description::{self, Description, Warnings};
use crate::repo::sync::{Baseline, Changes, Lock, Mode, Outcome, make_mounts_readable, sync};
use crate::repo::workspace::Workspace;
use crate::secrets::Scope;
use crate::system::outcome::{Failure, Verdict};
use crate::system::terminal::{ERROR, SUCCESS, WARNING, eprint, pluralize, print};

/// Compile the clusters and write their files, all or nothing
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask gen                      write the files of every cluster
  cargo xtask gen shop                 write only the files of shop
  cargo xtask gen --check              write nothing; the exit code is 1 if a file does not match spec/
  cargo xtask gen --allow-danger=shop  also write changes that lose data of shop; read `cargo xtask diff` first

gen writes nothing unless every check passes. It also refuses changes that would lose, empty or split the data of a cluster
that may have been deployed, for example another name for a volume. Files that gen did not write are kept.

--allow-danger records each such change in consent/. Commit that folder too: rollout refuses a danger that it does not have.")]
pub(crate) struct Arguments {
    /// The cluster's name; the files of the others stay as they are [default: every cluster]
    cluster: Option<String>,
    /// Write nothing; list the files that are stale, missing or stray
    #[arg(long)]
    check: bool,
    /// Also write changes that lose, empty or split the data of these clusters, or that take a changed default;
    /// without a name, of all clusters
    #[arg(
        long,
        value_name = "NAME,…",
        value_delimiter = ',',
        num_args = 0..=1,
        require_equals = true,
        conflicts_with = "check"
    )]
    allow_danger: Option<Vec<String>>,
    /// Why the danger is acceptable; reviewers and the rollout's plan see it
    #[arg(long, value_name = "TEXT", requires = "allow_danger")]
    reason: Option<String>,
    /// Allow only this change, whose files are already written; copy it from diff or from rollout's refusal. May be repeated
    #[arg(long, value_name = "CHANGE", requires = "allow_danger")]
    change: Vec<DangerKey>,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let start = Instant::now();
    let cluster = arguments.cluster.as_deref();
    let description = description::compiled(workspace, cluster, Warnings::Shown);
    let description = description.map_err(|failure| match (failure, cluster) {
        (Failure::Usage(text), Some(name)) if workspace.generated.join(name).is_dir() => {
            let hint = format!(
                "to delete its generated files, run `{}`",
                allow_command([name])
            );
            Failure::Usage(format!("{text}; {hint}"))
        }
        (failure, _) => failure,
    })?;
    let tree = description.tree();
    let allowed = arguments.allow_danger.as_deref();
    let allowed = allowed.filter(|_| arguments.change.is_empty());
    let of_changes = allow::cluster_of_changes(&description, arguments)?;
    let consents = Consents::read(&workspace.generated)?;
    let check = arguments.check;
    let (known, renamed) = match check {
        true => (WriteEffect::Safe(Vec::new()), Vec::new()),
        false => predict_write_effect(workspace, &description, &tree, allowed)?,
    };
    let mode = if check { Mode::Check } else { Mode::Write };
    let mut endangered = Vec::new();
    let outcome = match known {
        WriteEffect::Unchanged => {
            make_mounts_readable(&workspace.generated)?;
            Outcome::UpToDate
        }
        WriteEffect::Danger(dangers) => {
            let clusters = dangers.iter().map(|danger| danger.cluster.as_str());
            let allowed = allowed.unwrap_or_default().iter().map(String::as_str);
            let clusters: BTreeSet<&str> = clusters.chain(allowed).collect();
            let generated = workspace.display_path(&workspace.generated);
            let mut text = format!("{ERROR}refused:{ERROR:#} {generated} was not changed");
            if clusters.len() > 1 {
                text += &format!(
                    "; to allow all these changes:\n  {}",
                    allow_command(clusters)
                );
            }
            workspace.print_findings(
                &dangers
                    .into_iter()
                    .flat_map(|danger| danger.findings)
                    .collect(),
            );
            print(&(text + "\n"))?;
            return Ok(Verdict::Findings);
        }
        WriteEffect::Safe(allowed) => {
            endangered = allowed;
            sync(&tree, &workspace.generated, &description.scope, mode)?
        }
    };
    let mut consent = String::new();
    if !check {
        consent += &allow::withdraw_consent(workspace, &description, &consents)?;
        consent +=
            &allow::record_consent(workspace, arguments, &endangered, of_changes.as_deref())?;
    }
    for renamed in renamed.iter().filter(|renamed| renamed.keeps_name) {
        let (from, to, deployed_name) = (&renamed.from, &renamed.to, &renamed.deployed_name);
        let moved = Lock::exclusive(&workspace.generated)?.move_user_files(from, to)?;
        let moved: Vec<String> = moved.iter().map(ToString::to_string).collect();
        print(&format!(
            "{}{SUCCESS}{from} is now called {to}:{SUCCESS:#} its machines still call it {deployed_name}\n",
            section("moved", SUCCESS, &moved)
        ))?;
    }
    let clusters = pluralize(description.compiled.len(), "cluster");
    let of = format!("{} of {clusters}", pluralize(tree.len(), "file"));
    let folder = workspace.display_path(&workspace.generated);
    let elapsed_seconds = start.elapsed().as_secs_f64();
    let is_stale = matches!(outcome, Outcome::Stale(_));
    print(&match outcome {
        Outcome::UpToDate => {
            format!("{SUCCESS}fresh:{SUCCESS:#} {of} in {folder}, {elapsed_seconds:.2} s\n")
        }
        Outcome::Written(changes) => {
            // Files of no cluster, such as `.gitattributes`, are not in the total either.
            let written = changes.stale.iter().chain(&changes.missing);
            let written = written.filter(|path| tree.get(path).is_some()).count();
            format!(
                "{}{SUCCESS}written:{SUCCESS:#} {written} and {} removed, of {of} in {folder}, {elapsed_seconds:.2} s\n",
                list(&changes, ["changed", "new", "removed"], "and replaced"),
                changes.stray.len(),
            )
        }
        Outcome::Stale(changes) => {
            let cluster = cluster.map_or_default(|name| format!(" {name}"));
            format!(
                "{}{ERROR}stale:{ERROR:#} {folder} does not match spec/: {} stale, {} missing, {} stray; to update it:\n  cargo xtask gen{cluster}\n",
                list(
                    &changes,
                    ["stale", "missing", "stray"],
                    "and `gen` would replace it"
                ),
                path_names(&changes.stale).len(),
                path_names(&changes.missing).len(),
                changes.stray.len(),
            )
        }
    })?;
    print(&consent)?;
    Ok(Verdict::ok_if(!is_stale))
}

/// What writing the files would do.
enum WriteEffect {
    /// Nothing would change.
    Unchanged,
    /// All data would be kept, except that of these clusters, which are allowed.
    Safe(Vec<ClusterDangers>),
    /// Data of these clusters would be in danger.
    Danger(Vec<ClusterDangers>),
}

/// Finds out what writing the files would do to data, and which clusters were renamed. Dangers to the data of `allowed`
/// clusters are not refused; an empty list allows all clusters. Earlier consents do not count: they were given for other data.
fn predict_write_effect(
    workspace: &Workspace,
    description: &Description,
    tree: &FileTree,
    allowed: Option<&[String]>,
) -> Result<(WriteEffect, Vec<Renamed>), Failure> {
    let of_all = allowed.is_some_and(<[String]>::is_empty);
    let allowed = allowed.unwrap_or_default();
    let mut before = Baseline::in_directory(tree, &workspace.generated)?;
    let known: BTreeSet<String> = before
        .clusters()
        .into_iter()
        .chain(description.all_clusters.keys().map(String::as_str))
        .map(str::to_owned)
        .collect();
    if let Some(unknown) = allowed.iter().find(|name| !known.contains(*name)) {
        let hint = match nearest(unknown, known.iter().map(String::as_str)) {
            Some(near) => format!("did you mean `{near}`?"),
            None => {
                let known: Vec<String> = known.into_iter().collect();
                format!("the clusters are: {}", known.join(", "))
            }
        };
        return Err(Failure::Usage(format!(
            "--allow-danger={unknown}: spec/ and the generated files have no cluster of this name; {hint}"
        )));
    }
    let renamed = apply_renames(&mut before, description);
    let comparison = before.compare_with_diffs(tree, &description.scope)?;
    if comparison.changes.is_empty() && renamed.is_empty() {
        return Ok((WriteEffect::Unchanged, renamed));
    }
    // Files that are in the way are reported when the new files are written.
    if !comparison.changes.conflicts.is_empty() {
        return Ok((WriteEffect::Safe(Vec::new()), renamed));
    }
    let all = dangers_by_cluster(description, tree, &comparison, &renamed).into_iter();
    let (allowed, mut dangers): (Vec<_>, Vec<_>) =
        all.partition(|danger| of_all || allowed.contains(&danger.cluster));
    for danger in dangers.extract_if(.., |danger| is_undeployed(workspace, &danger.cluster)) {
        let cluster = danger.cluster;
        if Scope::Local
            .store_path(&workspace.generated.join(&cluster))
            .exists()
        {
            eprint(&format!(
                "{WARNING}note:{WARNING:#} {cluster} has never been deployed, so this needs no consent; \
                 its data on this machine may not fit any more: `cargo xtask down {cluster} --volumes` deletes it\n"
            ));
        }
    }
    let known = match dangers.is_empty() {
        true => WriteEffect::Safe(allowed),
        false => WriteEffect::Danger(dangers),
    };
    Ok((known, renamed))
}

/// The maximum number of files that are listed for each kind of change.
const MAX_LISTED: usize = 20;

/// The files by what happens to them, including lost manual edits and files that the operator has to move. The words are those
/// for changed, new and old files, and the fate of a manual edit.
fn list(changes: &Changes, [stale, missing, stray]: [&str; 3], policy: &str) -> String {
    let edited = format!("edited by hand, {policy}");
    let in_the_way = changes.conflicts.iter();
    let in_the_way = in_the_way.map(|path| path.display().to_string()).collect();
    [
        (stale, WARNING, path_names(&changes.stale)),
        (missing, SUCCESS, path_names(&changes.missing)),
        (stray, ERROR, path_names(&changes.stray)),
        (&edited, WARNING, path_names(&changes.edited)),
        (
            "edited by hand, so kept",
            WARNING,
            path_names(&changes.preserved),
        ),
        ("in the way; move or delete it", ERROR, in_the_way),
    ]
    .into_iter()
    .map(|(word, style, paths)| section(word, style, &paths))
    .collect()
}

/// The paths as text. The manifest only repeats the other files, so it is listed only if it is alone.
fn path_names(paths: &BTreeSet<TreePath>) -> Vec<String> {
    paths
        .iter()
        .map(ToString::to_string)
        .filter(|path| path != crate::repo::manifest::FILE_NAME || paths.len() == 1)
        .collect()
}

fn section(word: &str, style: Style, paths: &[String]) -> String {
    let mut text: String = paths
        .iter()
        .take(MAX_LISTED)
        .map(|path| format!("{style}{word:>9}{style:#} {path}\n"))
        .collect();
    if paths.len() > MAX_LISTED {
        text += &format!("{:>9} and {} more\n", "", paths.len() - MAX_LISTED);
    }
    text
}

#[cfg(test)]
mod tests;
