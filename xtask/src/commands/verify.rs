//! `verify`: checks the generated files with the programs that will read them. It checks the files on disk, and does not compile
//! the description.

mod case;
mod execute;
mod locate;
mod service;
mod validators;

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::PermissionsExt as _;
use std::sync::Mutex;
use std::thread;
use std::time::Instant;

use camino::{Utf8Path, Utf8PathBuf};
use clap::Args;
use fs_err as fs;
use lurus_spec::targets::compose::is_compose_file;
use walkdir::WalkDir;

use self::case::{Case, Source};
use self::locate::Places;
use self::service::Project;
use self::validators::cases;
use crate::repo::description::clusters;
use crate::repo::sync::make_mounts_readable;
use crate::repo::workspace::Workspace;
use crate::secrets::tls;
use crate::system::outcome::{Failure, Verdict};
use crate::system::stray_files::is_stray;
use crate::system::terminal::{ERROR, GOOD, HEADING, WARNING, columns, count, eprint, print};

/// Check the generated files with the programs that read them
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask verify                     check with the programs and images that are on this machine
  cargo xtask verify shop                only the files of shop
  cargo xtask verify --fetch --strict    pull or build missing images first; fail if a check is skipped

The files of each service are checked in the service's own image, with the folders that it mounts, made-up values for its
secrets and no network. If the image is missing, the program on the PATH is used. The files of a host's operating system
are checked by programs on the PATH, which have to run as root.")]
pub(crate) struct Arguments {
    /// The cluster's name [default: every cluster]
    cluster: Option<String>,
    /// Exit with 1 also if a check was skipped
    #[arg(long)]
    strict: bool,
    /// Pull or build missing images first
    #[arg(long)]
    fetch: bool,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let start = Instant::now();
    let files = files(workspace, arguments.cluster.as_deref())?;
    let mut projects = files
        .iter()
        .filter(|file| is_compose_file(file.as_str()))
        .map(|file| Project::read(file))
        .collect::<Result<Vec<_>, _>>()?;
    make_mounts_readable(&workspace.generated)?;
    let mut places = Places::look(&projects)?;
    stand_in(&mut projects, places.scratch())?;
    if arguments.fetch {
        places.fetch(&projects)?;
    }
    let cases = cases(&workspace.generated, &files, &projects);
    let judged = judge_all(&cases, &places);

    let unknown: BTreeSet<&str> = files
        .iter()
        .filter(|file| !cases.iter().any(|case| case.file == **file))
        .filter_map(|file| file.file_name())
        .collect();
    let number = |wanted: fn(&Opinion) -> bool| judged.iter().filter(|o| wanted(o)).count();
    let failed = number(|opinion| matches!(opinion, Opinion::Failed(..)));
    let skipped = number(|opinion| matches!(opinion, Opinion::Skipped(_)));
    print(&format!(
        "{}{}{}{} checked, {failed} failed, {skipped} skipped, {:.1} s\n",
        table(&cases, &judged),
        failures(&cases, &judged),
        skips(&cases, &judged),
        cases.len() - skipped,
        start.elapsed().as_secs_f64(),
    ))?;
    if !unknown.is_empty() {
        let names: Vec<_> = unknown.into_iter().collect();
        eprint(&format!(
            "Not checked, because no program reads them: {}\n",
            names.join(", ")
        ));
    }
    let is_whole = !arguments.strict || skipped == 0;
    Ok(Verdict::fine_if(failed == 0 && is_whole))
}

/// Creates a temporary certificate if the operator has not provided one: `verify` checks the generated file, not the
/// operator's files.
fn stand_in(projects: &mut [Project], scratch: &Utf8Path) -> Result<(), Failure> {
    let made = scratch.join("provided");
    let services = projects.iter_mut().flat_map(|one| &mut one.services);
    for mount in services.flat_map(|service| &mut service.mounts) {
        if !mount.provided || mount.from.exists() {
            continue;
        }
        if !made.exists() {
            fs::create_dir(&made)?;
            fs::set_permissions(&made, std::fs::Permissions::from_mode(0o755))?;
            // If this fails, the check of a program that needs the certificate fails too.
            if let Err(Failure::Machine(why)) = tls::make(&made) {
                eprint(&format!("{WARNING}warning:{WARNING:#} {why}\n"));
            }
        }
        mount.from.clone_from(&made);
    }
    Ok(())
}

/// The result of a check.
#[derive(Clone)]
enum Opinion {
    Accepted(Source),
    /// The program refused the file, with this message.
    Failed(Source, String),
    Skipped(Skip),
}

/// A program that this machine does not have, or cannot run.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Skip {
    /// The message of a program that exists but cannot run; `None` if the program is missing.
    why: Option<String>,
    /// How to get it.
    how: String,
}

/// Runs all checks, as many at once as there are processors. Cases that must have the same answer are checked once. The
/// answers are in the order of the cases.
fn judge_all(cases: &[Case], places: &Places) -> Vec<Opinion> {
    let workers = thread::available_parallelism().map_or(1, usize::from);
    let mut known = BTreeMap::new();
    // For each case, the index of the case that has its answer.
    let answered_by: Vec<usize> = cases
        .iter()
        .enumerate()
        .map(|(index, case)| match case.same_answer() {
            Some(same) => *known.entry(same).or_insert(index),
            None => index,
        })
        .collect();
    let all = cases.iter().enumerate();
    let queue = Mutex::new(all.filter(|(index, _)| answered_by[*index] == *index));
    let answers = Mutex::new(BTreeMap::new());
    thread::scope(|scope| {
        for _ in 0..workers {
            scope.spawn(|| {
                loop {
                    // The lock is released before the check runs.
                    let next = queue.lock().expect("no judge panics").next();
                    let Some((index, case)) = next else { break };
                    let answer = judge(case, places);
                    let mut answers = answers.lock().expect("no judge panics");
                    answers.insert(index, answer);
                }
            });
        }
    });
    let answers = answers.into_inner().expect("no judge panics");
    let answers = answered_by.iter().map(|index| answers[index].clone());
    answers.collect()
}

fn judge(case: &Case, places: &Places) -> Opinion {
    let source = match places.find(case) {
        Ok(source) => source,
        Err(how) => return Opinion::Skipped(Skip { why: None, how }),
    };
    let end = match execute::run(case, &source, places) {
        Ok(end) => end,
        Err(words) => return Opinion::Failed(source, words),
    };
    if source == Source::Path
        && let Some(why) = end.cannot_run()
    {
        return Opinion::Skipped(Skip {
            why: Some(why.to_owned()),
            how: places.instead(case),
        });
    }
    match (case.by.reads)(&source, &end) {
        Ok(()) => Opinion::Accepted(source),
        Err(words) => Opinion::Failed(source, words),
    }
}

/// The generated files of a cluster, or of all clusters, sorted.
fn files(workspace: &Workspace, cluster: Option<&str>) -> Result<Vec<Utf8PathBuf>, Failure> {
    let mut folder = workspace.generated.clone();
    if let Some(name) = cluster {
        clusters(workspace, cluster)?;
        folder.push(name);
    }
    let mut files = Vec::new();
    let entries = WalkDir::new(&folder).sort_by_file_name().into_iter();
    for entry in entries.filter(|_| folder.exists()) {
        let entry = entry?;
        if entry.file_type().is_file() && !is_stray(entry.path()) {
            files.push(Utf8PathBuf::try_from(entry.into_path())?);
        }
    }
    if files.is_empty() {
        return Err(Failure::Machine(format!(
            "{} is empty: run `cargo xtask gen` first",
            workspace.shown(&folder)
        )));
    }
    Ok(files)
}

fn table(cases: &[Case], judged: &[Opinion]) -> String {
    let mut text = "ARTIFACT\tJUDGE\tFROM\tRESULT\n".to_owned();
    for (case, opinion) in cases.iter().zip(judged) {
        let (from, style, result) = match opinion {
            Opinion::Accepted(source) => (source.to_string(), GOOD, "ok"),
            Opinion::Failed(source, _) => (source.to_string(), ERROR, "failed"),
            Opinion::Skipped(_) => ("-".to_owned(), WARNING, "skipped"),
        };
        let (artifact, judge) = (&case.artifact, case.by.judge);
        text += &format!("{artifact}\t{judge}\t{from}\t{style}{result}{style:#}\n");
    }
    let table = columns(&text);
    let (heading, rows) = table.split_once('\n').unwrap_or_default();
    format!("{HEADING}{heading}{HEADING:#}\n{rows}")
}

fn failures(cases: &[Case], judged: &[Opinion]) -> String {
    /// The maximum number of lines that are shown of a program's message.
    const MOST: usize = 8;
    let mut text = String::new();
    for (case, opinion) in cases.iter().zip(judged) {
        let Opinion::Failed(_, words) = opinion else {
            continue;
        };
        text += &format!(
            "\n{ERROR}failed:{ERROR:#} {}, checked by {}\n",
            case.artifact, case.by.judge
        );
        for line in words.lines().take(MOST) {
            text += &format!("  {line}\n");
        }
        let more = words.lines().count().saturating_sub(MOST);
        if more > 0 {
            text += &format!("  and {} more\n", count(more, "line"));
        }
    }
    if !text.is_empty() {
        text.push('\n');
    }
    text
}

fn skips(cases: &[Case], judged: &[Opinion]) -> String {
    let mut skips: BTreeMap<(&str, &Skip), usize> = BTreeMap::new();
    for (case, opinion) in cases.iter().zip(judged) {
        if let Opinion::Skipped(skip) = opinion {
            *skips.entry((case.by.judge, skip)).or_default() += 1;
        }
    }
    skips
        .into_iter()
        .map(|((judge, Skip { why, how }), times)| {
            let times = count(times, "artifact");
            let why = why.as_ref();
            let why = why.map_or_default(|why| format!(", which cannot run here ({why})"));
            format!("{WARNING}skipped:{WARNING:#} {judge} on {times}{why}; to get it: {how}\n")
        })
        .collect()
}
