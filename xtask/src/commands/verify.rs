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
use self::locate::AvailablePrograms;
use self::service::Project;
use self::validators::cases;
use crate::repo::description::clusters;
use crate::repo::sync::make_mounts_readable;
use crate::repo::workspace::Workspace;
use crate::secrets::tls;
use crate::system::outcome::{Failure, Verdict};
use crate::system::stray_files::is_stray;
use crate::system::terminal::{
    ERROR, HEADING, SUCCESS, WARNING, align_columns, eprint, pluralize, print,
};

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
    let mut places = AvailablePrograms::inspect(&projects)?;
    create_placeholder_certificates(&mut projects, places.scratch())?;
    if arguments.fetch {
        places.fetch(&projects)?;
    }
    let cases = cases(&workspace.generated, &files, &projects);
    let validated = validate_all(&cases, &places);

    let unknown: BTreeSet<&str> = files
        .iter()
        .filter(|file| !cases.iter().any(|case| case.file == **file))
        .filter_map(|file| file.file_name())
        .collect();
    let number = |wanted: fn(&CheckResult) -> bool| validated.iter().filter(|o| wanted(o)).count();
    let failed = number(|opinion| matches!(opinion, CheckResult::Failed(..)));
    let skipped = number(|opinion| matches!(opinion, CheckResult::Skipped(_)));
    print(&format!(
        "{}{}{}{} checked, {failed} failed, {skipped} skipped, {:.1} s\n",
        table(&cases, &validated),
        failures(&cases, &validated),
        skips(&cases, &validated),
        cases.len() - skipped,
        start.elapsed().as_secs_f64(),
    ))?;
    if !unknown.is_empty() {
        let names: Vec<_> = unknown.into_iter().collect();
        eprint(&format!(
            "Not checked, because Lurus has no validator for them: {}\n",
            names.join(", ")
        ));
    }
    let is_whole = !arguments.strict || skipped == 0;
    Ok(Verdict::ok_if(failed == 0 && is_whole))
}

/// Creates a temporary certificate if the operator has not provided one: `verify` checks the generated file, not the
/// operator's files.
fn create_placeholder_certificates(
    projects: &mut [Project],
    scratch: &Utf8Path,
) -> Result<(), Failure> {
    let provided_dir = scratch.join("provided");
    let services = projects.iter_mut().flat_map(|one| &mut one.services);
    for mount in services.flat_map(|service| &mut service.mounts) {
        if !mount.is_provided || mount.host_path.exists() {
            continue;
        }
        if !provided_dir.exists() {
            fs::create_dir(&provided_dir)?;
            fs::set_permissions(&provided_dir, std::fs::Permissions::from_mode(0o755))?;
            // If this fails, the check of a program that needs the certificate fails too.
            if let Err(Failure::Machine(why)) = tls::create_member_files(&provided_dir) {
                eprint(&format!("{WARNING}warning:{WARNING:#} {why}\n"));
            }
        }
        mount.host_path.clone_from(&provided_dir);
    }
    Ok(())
}

/// The result of a check.
#[derive(Clone)]
enum CheckResult {
    Accepted(Source),
    /// The program refused the file, with this message.
    Failed(Source, String),
    Skipped(Skip),
}

/// A program that this machine does not have, or cannot run.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Skip {
    /// The message of a program that exists but cannot run; `None` if the program is missing.
    reason: Option<String>,
    /// How to get it.
    install_hint: String,
}

/// Runs all checks, as many at once as there are processors. Cases that must have the same answer are checked once. The
/// answers are in the order of the cases.
fn validate_all(cases: &[Case], places: &AvailablePrograms) -> Vec<CheckResult> {
    let workers = thread::available_parallelism().map_or(1, usize::from);
    let mut known = BTreeMap::new();
    // For each case, the index of the case that has its answer.
    let answered_by: Vec<usize> = cases
        .iter()
        .enumerate()
        .map(|(index, case)| match case.cache_key() {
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
                    let answer = validate(case, places);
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

fn validate(case: &Case, places: &AvailablePrograms) -> CheckResult {
    let source = match places.find(case) {
        Ok(source) => source,
        Err(install_hint) => {
            return CheckResult::Skipped(Skip {
                reason: None,
                install_hint,
            });
        }
    };
    let end = match execute::run(case, &source, places) {
        Ok(end) => end,
        Err(output) => return CheckResult::Failed(source, output),
    };
    if source == Source::Path
        && let Some(why) = end.launch_error()
    {
        return CheckResult::Skipped(Skip {
            reason: Some(why.to_owned()),
            install_hint: places.install_hint(case),
        });
    }
    match (case.validator.evaluate)(&source, &end) {
        Ok(()) => CheckResult::Accepted(source),
        Err(output) => CheckResult::Failed(source, output),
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
            workspace.display_path(&folder)
        )));
    }
    Ok(files)
}

fn table(cases: &[Case], validated: &[CheckResult]) -> String {
    let mut text = "ARTIFACT\tJUDGE\tFROM\tRESULT\n".to_owned();
    for (case, opinion) in cases.iter().zip(validated) {
        let (from, style, result) = match opinion {
            CheckResult::Accepted(source) => (source.to_string(), SUCCESS, "ok"),
            CheckResult::Failed(source, _) => (source.to_string(), ERROR, "failed"),
            CheckResult::Skipped(_) => ("-".to_owned(), WARNING, "skipped"),
        };
        let (artifact, judge) = (&case.artifact, case.validator.label);
        text += &format!("{artifact}\t{judge}\t{from}\t{style}{result}{style:#}\n");
    }
    let table = align_columns(&text);
    let (heading, rows) = table.split_once('\n').unwrap_or_default();
    format!("{HEADING}{heading}{HEADING:#}\n{rows}")
}

fn failures(cases: &[Case], validated: &[CheckResult]) -> String {
    /// The maximum number of lines that are shown of a program's message.
    const MAX_LINES: usize = 8;
    let mut text = String::new();
    for (case, opinion) in cases.iter().zip(validated) {
        let CheckResult::Failed(_, output) = opinion else {
            continue;
        };
        text += &format!(
            "\n{ERROR}failed:{ERROR:#} {}, checked by {}\n",
            case.artifact, case.validator.label
        );
        for line in output.lines().take(MAX_LINES) {
            text += &format!("  {line}\n");
        }
        let more = output.lines().count().saturating_sub(MAX_LINES);
        if more > 0 {
            text += &format!("  and {} more\n", pluralize(more, "line"));
        }
    }
    if !text.is_empty() {
        text.push('\n');
    }
    text
}

fn skips(cases: &[Case], validated: &[CheckResult]) -> String {
    let mut skips: BTreeMap<(&str, &Skip), usize> = BTreeMap::new();
    for (case, opinion) in cases.iter().zip(validated) {
        if let CheckResult::Skipped(skip) = opinion {
            *skips.entry((case.validator.label, skip)).or_default() += 1;
        }
    }
    skips
        .into_iter()
        .map(|((judge, Skip { reason, install_hint }), times)| {
            let times = pluralize(times, "artifact");
            let reason = reason.as_ref();
            let reason = reason.map_or_default(|reason| format!(", which cannot run here ({reason})"));
            format!("{WARNING}skipped:{WARNING:#} {judge} on {times}{reason}; to get it: {install_hint}\n")
        })
        .collect()
}
