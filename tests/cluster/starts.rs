//! What compiles, starts. Each case of the [table](table::cases) is started on this machine's Docker as a user without Rust would,
//! is used once, passes its gates, and raises no alert.

mod backups;
mod clusters;
mod gates;
mod images;
mod start;
mod switchover;
mod table;

use std::time::Instant;

use anyhow::{Result, ensure};
use lurus_commands::tool::Files;

use self::table::Case;

#[derive(clap::Args)]
pub(crate) struct Options {
    /// The cases to run; an unknown name prints the list [default: all]
    #[arg(value_name = "CASE")]
    cases: Vec<String>,
    /// A case that is not run, and is reported as left out
    #[arg(long, value_name = "CASE")]
    skip: Vec<String>,
    /// A member whose substitute image has no metrics
    #[arg(long, value_name = "MEMBER")]
    unseen: Vec<String>,
    /// Time limit for each start, and for each wait after it
    #[arg(long, value_name = "SECONDS", default_value_t = 400)]
    timeout: u64,
    /// Stop after the first case that starts, and keep its cluster and files
    #[arg(long)]
    keep: bool,
}

/// Runs the chosen cases in turn. Returns whether at least one ran, and none failed.
pub(crate) async fn run(files: &Files, options: &Options) -> Result<bool> {
    let (mut passed, mut failed, mut skipped) = (0, 0, 0);
    for case in selected_cases(options)? {
        let (name, started_at) = (&case.name, Instant::now());
        eprintln!("\ncase {name}");
        let compiled = files.compile(&case.cluster())?;
        let skip_reason = match options.skip.contains(name) {
            true => Some("excluded on the command line".to_owned()),
            false => images::missing_base(&compiled)
                .map(|image| format!("image {image} is not available")),
        };
        if let Some(why) = skip_reason {
            eprintln!("  left out: case {name} ({why})");
            skipped += 1;
            continue;
        }
        if start::test(files, &case, &compiled, options).await? {
            println!(
                "case {name} passed after {} s",
                started_at.elapsed().as_secs()
            );
            passed += 1;
        } else {
            println!("  FAIL  case {name}");
            failed += 1;
        }
        if options.keep {
            break;
        }
    }
    println!("starts: {passed} passed, {failed} failed, {skipped} left out");
    Ok(passed > 0 && failed == 0)
}

fn selected_cases(options: &Options) -> Result<Vec<Case>> {
    let mut cases = table::cases();
    let names: Vec<&str> = cases.iter().map(|case| case.name.as_str()).collect();
    for name in options.cases.iter().chain(&options.skip) {
        ensure!(
            names.contains(&name.as_str()),
            "there is no case `{name}`. The cases: {}",
            names.join(" ")
        );
    }
    cases.retain(|case| options.cases.is_empty() || options.cases.contains(&case.name));
    Ok(cases)
}
