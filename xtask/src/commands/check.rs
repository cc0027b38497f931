//! `check`: checks every cluster of `spec/` and prints its findings, as text or as cargo's JSON. Writes no files.

use std::process::Stdio;

use clap::Args;
use lurus_spec::Compiled;
use lurus_spec::check::check_accepted;
use lurus_spec::model::Accepted;
use lurus_spec::plan::client_access::UnreachableStore;
use lurus_spec::report::json::{Package, messages};
use lurus_spec::report::{Code, Diagnostic};

use crate::repo::cargo::{Metadata, cargo_missing_error};
use crate::repo::description::{check_and_compile_in, clusters, format_findings, rules, summary};
use crate::repo::workspace::Workspace;
use crate::secrets::sealed;
use crate::system::format::Format;
use crate::system::outcome::{Failure, Verdict};
use crate::system::terminal::{ERROR, SUCCESS, WARNING, eprint, pluralize, print};

/// Check the clusters and print every finding
#[derive(Args)]
#[command(after_help = "\
Examples:
  cargo xtask check
  cargo xtask check shop
  cargo xtask check --accepted
  cargo xtask check --deny-warnings
  cargo xtask check --message-format json

rust-analyzer can show findings on the lines of spec/ that cause them: set its
`check.overrideCommand` to the command below. If spec/ does not compile, cargo run prints its errors; --rustc adds the
messages of all other crates:
  cargo run --quiet --bin xtask --message-format=json -- check --message-format json --rustc")]
pub(crate) struct Arguments {
    /// The cluster's name [default: every cluster]
    cluster: Option<String>,
    /// The format; `json` prints a line for each finding, as cargo does for the messages of rustc
    #[arg(long, value_name = "FORMAT", value_enum, default_value_t = Format::Human)]
    message_format: Format,
    /// Also show the warnings that the description accepts, each with its reason
    #[arg(long)]
    accepted: bool,
    /// Fail if there is a warning that the description does not accept
    #[arg(long)]
    deny_warnings: bool,
    /// Run `cargo check --workspace --all-targets` first, and print its messages too
    #[arg(long)]
    rustc: bool,
}

pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> Result<Verdict, Failure> {
    let is_valid = !arguments.rustc || run_cargo_check(workspace, arguments.message_format)?;
    let named = clusters(workspace, arguments.cluster.as_deref())?;
    // Some rules compare a cluster with the others.
    let clusters = clusters(workspace, None)?;
    let mut validated = check_and_compile_in(workspace, &clusters);
    validated.retain(|(cluster, ..)| named.iter().any(|one| one.name.value == cluster.name.value));
    let mut found = format_findings(&validated);
    let compiled: Vec<&Compiled> = validated
        .iter()
        .filter_map(|(.., one)| one.as_ref())
        .collect();
    // Clusters may share an `.accept(…)`, so only the warnings of all of them show that it is unused.
    if compiled.len() == clusters.len() {
        let accepted: Vec<_> = compiled.iter().map(|one| &one.accepted[..]).collect();
        found.extend(check_accepted(&accepted));
    }
    let warnings = found.warnings();
    if arguments.accepted {
        found.extend(compiled.iter().flat_map(|one| accepted_warnings(one)));
    }
    let mut of_secrets = Vec::new();
    for one in &compiled {
        of_secrets.extend(sealed::lint(workspace, one)?);
    }
    for why in &of_secrets {
        eprint(&format!("{ERROR}error:{ERROR:#} {why}\n"));
    }
    match arguments.message_format {
        Format::Human => {
            workspace.print_findings(&found);
            for (cluster, report, _) in &validated {
                eprint(&summary(cluster, report).unwrap_or_default());
            }
            for (cluster, _, compiled) in &validated {
                let compiled = compiled.as_ref().filter(|_| !cluster.development);
                eprint(&compiled.map_or_default(unused_store_notes));
            }
            if found.is_empty() && of_secrets.is_empty() {
                let checked = pluralize(validated.len(), "cluster");
                print(&format!(
                    "{SUCCESS}fine:{SUCCESS:#} {checked}, no findings\n"
                ))?;
            }
        }
        Format::Json => {
            let rules = rules(workspace);
            let explain = |code: Code| {
                let known = rules.iter().find(|rule| rule.code == code.as_str());
                known.map(|rule| rule.explain.to_owned())
            };
            let metadata = Metadata::of(workspace)?;
            let root = &workspace.root;
            let (package, library) = metadata.library_in(root).ok_or_else(|| {
                Failure::Machine(format!("{root} is not a package with a library"))
            })?;
            let package = Package {
                id: &package.id,
                manifest_path: &package.manifest_path,
                library: &library.name,
                library_path: &library.src_path,
            };
            let source = |file: &str| workspace.source(file);
            print(&messages(&found, &package, &source, &explain))?;
        }
    }
    let is_denied = arguments.deny_warnings && warnings > 0;
    if is_denied {
        eprint(&format!(
            "{ERROR}error:{ERROR:#} --deny-warnings refuses {}; follow the help of each, \
             or accept it with `.accept(\"CODE\", \"the reason\")`\n",
            pluralize(warnings, "warning")
        ));
    }
    let is_refused = validated.iter().any(|(_, report, _)| report.has_errors());
    Ok(Verdict::ok_if(
        is_valid && !is_refused && !is_denied && of_secrets.is_empty(),
    ))
}

/// A note on each store without a client. It is no warning, because a store may come before its application.
fn unused_store_notes(compiled: &Compiled) -> String {
    let plan = compiled.plans.values().next();
    let stores = plan.iter().flat_map(|plan| &plan.unreachable_stores);
    let notes = stores.map(|UnreachableStore { store, entry_point, .. }| {
        format!(
            "{WARNING}note:{WARNING:#} {}: no client can connect to `{store}`; give a service its address, \
             or admit clients on other machines with `.open_to(\"10.9.0.0/24\")` on `{entry_point}`\n",
            compiled.name
        )
    });
    notes.collect()
}

/// The warnings that a cluster accepts, each with the reason and the line that gives it.
fn accepted_warnings(compiled: &Compiled) -> impl Iterator<Item = Diagnostic> {
    compiled.accepted.iter().flat_map(|acceptance| {
        let Accepted { reason, origin, .. } = &acceptance.accepted;
        let message = format!("accepted: {reason}");
        let warnings = acceptance.warnings.iter().cloned();
        warnings.map(move |warning| warning.secondary(origin.clone(), message.clone()))
    })
}

/// Runs `cargo check`, which prints the findings of rustc itself. Returns whether there are no errors.
fn run_cargo_check(workspace: &Workspace, format: Format) -> Result<bool, Failure> {
    let mut cargo = workspace.cargo();
    cargo.args(["check", "--quiet", "--workspace", "--all-targets"]);
    if format == Format::Json {
        cargo.arg("--message-format=json");
    }
    let status = cargo
        .stdin(Stdio::null())
        .status()
        .map_err(cargo_missing_error)?;
    Ok(status.success())
}
