//! `diff`: shows what `gen` would change as a diff of the files, with the causes and the cost for running clusters. Writes
//! no files.

use anstyle::{AnsiColor, Style};
use clap::Args;
use lurus_spec::Compiled;

use crate::changes::danger::{Consents, is_undeployed};
use crate::changes::dedup::{self, Edit};
use crate::changes::report::{MAX_COMMENT_BYTES, Report};
use crate::changes::{fits_screen, renamed, sealed};
use crate::repo::commit::Commit;
use crate::repo::description::{self, Warnings};
use crate::repo::sync::{Baseline, FileDiff};
use crate::repo::workspace::Workspace;
use crate::safety::user_impact;
use crate::secrets;
use crate::system::format::Format;
use crate::system::outcome::{Failure, Verdict};
use crate::system::terminal::{ERROR, HEADING, SUCCESS, WARNING, eprint, pluralize, print};

/// Show what gen would change, and what that costs the running clusters
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask diff                                 as much as fits on a screen
  cargo xtask diff --full | less
  cargo xtask diff shop --summary
  cargo xtask diff --base origin/main              what a branch changes, even if gen has already written it
  cargo xtask diff --base origin/main --markdown   the same, as a comment for its pull request
  cargo xtask diff --base origin/main --message-format json

After the files, diff lists the guarantees that weaken, the dangers to data, what users will feel, and every changed setting:
  Settings of shop
      nats memory 512MiB → 1GiB (spec/lib.rs:61)

Then the steps that each target and host needs:
  shop/local
     recreate  nats-1..nats-3 (mem_limit)
       reload  haproxy-1..haproxy-3 (haproxy.cfg): sh -c 'kill -USR2 1'

Last, the order in which to update the hosts, with the members that are recreated:
  shop/hosts is updated in this order, one host at a time; `cargo xtask rollout shop` does it
            1  nats: node-1 (nats-1), node-2 (nats-2), node-3 (nats-3)

The exit code is 1 if something would change. With --base it is 0, unless the comparison fails, or --deny-dangers finds a danger.")]
pub(crate) struct Arguments {
    /// The cluster's name [default: every cluster]
    cluster: Option<String>,
    /// Show the changed lines of every file, and the whole summary
    #[arg(long, conflicts_with_all = ["summary", "markdown"])]
    full: bool,
    /// Show the whole summary, with the steps of every host, but not the files
    #[arg(long)]
    summary: bool,
    /// Show each distinct change of configuration once, and the whole summary
    #[arg(long, conflicts_with_all = ["full", "summary", "markdown"])]
    distinct: bool,
    /// Compare with the generated files of a commit (a branch, a tag or a hash) instead of those on disk
    #[arg(long, value_name = "REV")]
    base: Option<String>,
    /// Print a comment for a pull request, with folded details
    #[arg(long)]
    markdown: bool,
    /// Fail if a danger has no consent since that commit, because rollout would refuse it
    #[arg(long, requires = "base")]
    deny_dangers: bool,
    /// The format; `json` prints the whole report as one line
    #[arg(long, value_name = "FORMAT", value_enum, default_value_t = Format::Human)]
    #[arg(conflicts_with = "markdown")]
    message_format: Format,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let description =
        description::compiled(workspace, arguments.cluster.as_deref(), Warnings::Hidden)?;
    let tree = description.tree();
    let revision = arguments.base.as_deref();
    let commit = revision.map(|revision| Commit::find(&workspace.generated, revision));
    let commit = commit.transpose()?;
    let mut before = match &commit {
        Some(commit) => {
            let files = commit.files()?;
            if let Some(caution) = commit.warning(&files)? {
                eprint(&format!("{WARNING}warning:{WARNING:#} {caution}\n"));
            }
            Baseline::from_commit(files)
        }
        None => Baseline::in_directory(&tree, &workspace.generated)?,
    };
    let renamed = renamed::apply_renames(&mut before, &description);
    let comparison = before.compare_with_diffs(&tree, &description.scope)?;
    let folder = workspace.secrets_dir();
    let names: Vec<&str> = description
        .compiled
        .iter()
        .map(Compiled::deployed_name)
        .collect();
    let only = arguments.cluster.as_ref().map(|_| &names[..]);
    let sealed = revision.map(|base| sealed::changes(&folder, base, only));
    let sealed = sealed.transpose()?.unwrap_or_default();
    let consents = Consents::given_since(workspace, commit.as_ref())?;
    let mut report = Report::of(
        &description,
        &tree,
        &comparison,
        &renamed,
        &consents,
        sealed,
        user_impact,
    );
    report.has_base = commit.is_some();
    if !report.has_base {
        report.omit_dangers_of(|cluster| is_undeployed(workspace, cluster));
    }
    let is_unchanged = comparison.changes.is_empty() && !report.has_other_changes();
    let edits = || dedup::edits(&description, &comparison, &report);
    let out = if arguments.message_format == Format::Json {
        report.json(&edits(), commit.as_ref())
    } else if arguments.markdown {
        report.comment(&edits(), commit.as_ref())
    } else if is_unchanged {
        match &commit {
            None => format!("{SUCCESS}fresh:{SUCCESS:#} gen would change nothing\n"),
            Some(base) => format!("{SUCCESS}nothing changes:{SUCCESS:#} {base} matches spec/\n"),
        }
    } else {
        let mut out = for_terminal(arguments, &comparison.diffs, &report, edits);
        for path in &comparison.changes.conflicts {
            out += &format!(
                "{ERROR}in the way:{ERROR:#} {}; gen writes nothing until you move or delete it\n",
                path.display()
            );
        }
        out
    };
    if arguments.markdown && out.len() > MAX_COMMENT_BYTES {
        eprint(&format!(
            "{WARNING}warning:{WARNING:#} the comment has {} bytes, because risks are never cut; \
             if the forge refuses it, split the pull request\n",
            out.len()
        ));
    }
    print(&out)?;
    for compiled in &description.compiled {
        if let Err(Failure::Machine(why)) = secrets::ensure_deployed(workspace, compiled) {
            eprint(&format!("{WARNING}warning:{WARNING:#} {why}\n"));
        }
    }
    if arguments.deny_dangers && report.lacks_consent() {
        eprint(&format!(
            "{ERROR}error:{ERROR:#} a danger to data has no consent, so `rollout` would refuse this change\n"
        ));
        return Ok(Verdict::Findings);
    }
    // With `--base`, changes since that commit are expected.
    let is_expected = commit.is_some() || comparison.changes.is_empty();
    Ok(Verdict::ok_if(is_expected))
}

/// What the arguments ask for; without any, the most detailed form that fits on a screen.
fn for_terminal(
    arguments: &Arguments,
    diffs: &[FileDiff],
    report: &Report,
    edits: impl Fn() -> Vec<Edit>,
) -> String {
    if arguments.distinct {
        return report.text_with(&edits());
    }
    let text = report.text();
    if arguments.summary || diffs.is_empty() {
        return text;
    }
    let files: String = diffs.iter().map(|diff| colorize(&diff.unified)).collect();
    let full = format!("{files}\n{text}");
    if arguments.full || fits_screen(&full) {
        return full;
    }
    let files = pluralize(diffs.len(), "changed file");
    match fits_screen(&text) {
        true => {
            format!("{text}{files}: `--distinct` shows each change once, `--full` every line\n")
        }
        false => format!(
            "{}{files}: `--summary` shows every step and their order, `--distinct` also each change once, `--full` every line\n",
            report.overview()
        ),
    }
}

fn colorize(unified: &str) -> String {
    const HUNK_STYLE: Style = AnsiColor::Cyan.on_default();
    const ADDED_STYLE: Style = AnsiColor::Green.on_default();
    const REMOVED_STYLE: Style = AnsiColor::Red.on_default();
    let mut is_header = true;
    let mut out = String::new();
    for line in unified.lines() {
        is_header &= !line.starts_with("@@");
        let style = match line.as_bytes().first() {
            _ if is_header => HEADING,
            Some(b'@') => HUNK_STYLE,
            Some(b'+') => ADDED_STYLE,
            Some(b'-') => REMOVED_STYLE,
            Some(_) | None => Style::new(),
        };
        out += &format!("{style}{line}{style:#}\n");
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_head_of_a_diff_is_a_heading() {
        let colorized = colorize("--- a/x\n+++ b/x\n@@ -1 +1 @@\n--- gone\n+++ new\n same\n");
        let styles: Vec<bool> = colorized
            .lines()
            .map(|line| line.starts_with(&HEADING.to_string()))
            .collect();
        assert_eq!(styles, [true, true, false, false, false, false]);
    }
}
