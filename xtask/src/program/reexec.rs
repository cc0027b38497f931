//! Starts a program of cargo over, after its sources were compiled again.

use std::env;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::sync::Mutex;
use std::time::SystemTime;

use fs_err::File;

use crate::Spec;
use crate::repo::cargo::{Metadata, cargo_missing_error, stem};
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;
use crate::system::terminal::eprint;

/// Set for the program that starts over, so that it does so only once.
const REEXEC_VARIABLE: &str = "LURUS_COMPILED_AGAIN";

/// Gives the sources of the description the current time, so that cargo compiles them, and replaces this process with the new program.
/// `word` is the command of cargo that started it, `run` or `test`; `from` is the checkout whose files it was compiled from, if it
/// was another one. Returns only if this fails, with the reason.
pub fn rebuild_and_reexec(word: &str, from: Option<&str>) -> String {
    match try_reexec(word, from) {
        Err(Failure::Machine(why) | Failure::Usage(why)) => why,
        Err(Failure::Refused) | Ok(()) => String::new(),
    }
}

/// Tests notice it at the same time, and only one of them starts over.
static REEXEC_LOCK: Mutex<()> = Mutex::new(());

fn try_reexec(word: &str, from: Option<&str>) -> Result<(), Failure> {
    let was = match from {
        Some(folder) => format!("compiled from {folder}, which shares its target folder"),
        None => "compiled before spec/ changed, although its files are older".to_owned(),
    };
    let _first = REEXEC_LOCK.lock();
    if env::var_os(REEXEC_VARIABLE).is_some() {
        return Err(Failure::Machine(format!(
            "this program was {was}: run `cargo clean --workspace`, and try again"
        )));
    }
    let workspace = Workspace::new(Spec::default(), None)?;
    eprint(&format!("this program was {was}: compiling it again\n"));
    let metadata = Metadata::of(&workspace)?;
    // Packages beside the description may differ in another checkout too.
    let only = from.is_none().then_some(&*workspace.root);
    let now = SystemTime::now();
    for source in metadata.sources(only) {
        File::options()
            .append(true)
            .open(source)?
            .set_modified(now)?;
    }
    let (package, _) = metadata.library_in(&workspace.root).ok_or_else(|| {
        Failure::Machine(format!(
            "{} is not a package with a library",
            workspace.root
        ))
    })?;
    let mut cargo = workspace.cargo();
    cargo.args([word, "--package", &package.id, "--manifest-path"]);
    cargo.arg(&package.manifest_path);
    let mut arguments = env::args_os();
    let program = arguments.next().unwrap_or_default();
    if word == "run" {
        cargo.args(["--quiet", "--bin", &stem(Path::new(&program))]);
    }
    cargo.arg("--").args(arguments).env(REEXEC_VARIABLE, "1");
    Err(cargo_missing_error(
        cargo.current_dir(env::current_dir()?).exec(),
    ))
}
