//! Runs a list of steps on one cluster of booted hosts, while clients use it. README.md has the format and the checks.

mod clients;
mod debian;
mod description;
mod intent;
mod light;
mod machines;
mod one_server;
mod operation;
mod output;
mod requests;
mod seed;
mod site;
mod step;
mod trial;

use std::hash::{DefaultHasher, Hasher as _};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Instant;

use anyhow::{Context as _, Result, ensure};
use clap::{Args, CommandFactory, Parser};
use fs_err as fs;

use crate::machines::Machines;
use crate::site::Site;
use crate::step::{Disturbance, Operation, Step, parse_list};

const LISTS: &str = "tests/cluster/sequence/lists";

/// Tests sequences of operations. MACHINES names the set of hosts, so that two runs can go side by side
#[derive(Parser)]
#[command(bin_name = "tests/cluster/sequence/run.sh", after_help = vocabulary())]
enum Sequence {
    /// Run the steps of a file
    List {
        /// One step on each line
        file: PathBuf,
        #[command(flatten)]
        options: Options,
    },
    /// Make a list, print it, and run it
    Seed {
        /// A whole number
        seed: u64,
        /// The number of steps between the start and the final checks
        #[arg(long, default_value_t = 10)]
        steps: usize,
        #[command(flatten)]
        options: Options,
    },
    /// Remove the hosts that were kept
    Down,
    #[command(hide = true)]
    Clients {
        certificate: PathBuf,
        edges: Vec<String>,
        #[arg(long)]
        is_light: bool,
        #[arg(long)]
        has_long_streams: bool,
    },
}

#[derive(Args)]
struct Options {
    /// Only check the syntax of the list, and print it
    #[arg(long)]
    print: bool,
    /// Keep the hosts. A list without a start continues on them
    #[arg(long)]
    keep: bool,
    /// Take `start` for `start-released`, to see what the last release does with the list
    #[arg(long)]
    released: bool,
}

fn vocabulary() -> String {
    let lists = [Operation::command(), Disturbance::command()];
    let lists = lists.map(|list| list.help_template("{about}:\n{subcommands}").render_help());
    format!("{}\n{}", lists[0], lists[1])
}

fn main() -> ExitCode {
    let result = execute(Sequence::parse()).inspect_err(|why| eprintln!("error: {why:#}"));
    ExitCode::from(u8::from(result.is_err()))
}

fn execute(command: Sequence) -> Result<()> {
    match command {
        Sequence::List { file, options } => run(&fs::read_to_string(file)?, &options),
        Sequence::Seed {
            seed,
            steps,
            options,
        } => {
            let list = seed::generate_list(seed, steps, seed::KnownPairs::read(Path::new(LISTS))?);
            println!("# seed {seed} --steps {steps}");
            run(&list, &options)
        }
        Sequence::Down => Machines::new()?.remove_all(),
        Sequence::Clients {
            certificate,
            edges,
            is_light,
            has_long_streams,
        } => clients::run(&certificate, edges, is_light, has_long_streams),
    }
}

fn run(list: &str, options: &Options) -> Result<()> {
    let mut steps = parse_list(list)?;
    let starts_again = steps[1..].iter().any(|step| step.operation.is_start());
    ensure!(!starts_again, "only the first step can be a start");
    if steps[0].operation.starts_light() {
        let needing_template = steps.iter().filter(|step| step.needs_template());
        trial::ensure_none(
            "the light cluster cannot take these steps",
            needing_template.map(|step| &step.text),
        )?;
    }
    if options.released && steps[0].operation.is_start() {
        steps[0] = Step::parse(match steps[0].operation.starts_light() {
            true => "start-light-released",
            false => "start-released",
        })?;
    }
    for step in &steps {
        println!("{}", step.text);
    }
    if options.print {
        return Ok(());
    }
    let first = &steps[0].operation;
    let site = match first.is_start() {
        true => Site::create(&steps),
        false => Site::load(),
    };
    let result = site.and_then(|mut site| run_steps(&mut site, &steps));
    if !options.keep {
        Machines::new()?.remove_all()?;
    }
    result
}

fn run_steps(site: &mut Site, steps: &[Step]) -> Result<()> {
    for step in steps {
        println!("== {}", step.text);
        let began = Instant::now();
        site.history.push(step.text.clone());
        let result = trial::run(site, step);
        site.save()?;
        let seconds = began.elapsed().as_secs();
        match result {
            Ok(summary) => println!(
                "figures: `{}` passed after {seconds} s; {summary}",
                step.text
            ),
            Err(why) => {
                println!("{why:#}");
                let file = write_regression(&site.history, &format!("{why:#}"))?;
                anyhow::bail!(
                    "`{}` failed after {seconds} s; {file} repeats it",
                    step.text
                );
            }
        }
    }
    println!("sequence: {} passed, 0 failed", steps.len());
    Ok(())
}

/// Saves the steps up to the one that has failed, below what was found.
fn write_regression(steps: &[String], findings: &str) -> Result<String> {
    let steps = steps.join("\n") + "\n";
    let folder = format!("{LISTS}/failing");
    fs::create_dir_all(&folder)?;
    for entry in fs::read_dir(&folder)? {
        let path = entry?.path();
        if fs::read_to_string(&path)?.ends_with(&format!("\n{steps}")) {
            return Ok(path.display().to_string());
        }
    }
    let mut hash = DefaultHasher::new();
    hash.write(steps.as_bytes());
    let file = format!("{folder}/{:016x}.txt", hash.finish());
    let comments = String::from_iter(findings.lines().map(|line| format!("# {line}\n")));
    fs::write(&file, comments + &steps).context("cannot save the list")?;
    Ok(file)
}
