//! What to type in place of a command or an option that people know from other tools.

use std::ffi::OsString;

use clap::error::{ContextKind, ErrorKind};
use clap::{Error, ValueEnum as _};
use lurus_spec::component::Cluster;

use crate::system::target::On;

/// The error with the line to type, if it is about such a guess. clap would suggest by spelling: `explain` for `plan`.
pub(crate) fn suggest_correction(
    error: Error,
    words: &[OsString],
    clusters: fn() -> Vec<Cluster>,
) -> Error {
    let context = if error.kind() == ErrorKind::InvalidSubcommand {
        ContextKind::InvalidSubcommand
    } else if error.kind() == ErrorKind::UnknownArgument {
        ContextKind::InvalidArg
    } else {
        return error;
    };
    let Some(guess) = error.get(context).map(ToString::to_string) else {
        return error;
    };
    let words = words.iter().filter_map(|word| word.to_str());
    let words = Vec::from_iter(words.flat_map(|word| word.split('=')));
    let clusters = clusters();
    let is_cluster = |word: &&str| clusters.iter().any(|one| one.name.value.as_str() == *word);
    let cluster = words.iter().copied().rfind(is_cluster).unwrap_or("CLUSTER");
    // Without it, the line would go to the default target.
    let on = words.windows(2).find(|pair| pair[0] == "--on");
    let target = on.map_or_default(|pair| {
        let on = On::from_str(pair[1], false).map_or("TARGET", On::name);
        format!(" --on {on}")
    });
    let rollout = format!("cargo xtask rollout {cluster}{target}");
    let advice = match guess.as_str() {
        "deploy" | "apply" => format!(
            "there is no command `{guess}`; this one shows its steps, asks, and deploys:\n  {rollout}"
        ),
        "plan" => format!(
            "there is no command `plan`; to see what an edit of spec/ changes in the files:\n  cargo xtask diff {cluster}\n\
             to see the steps that the running cluster needs, without changing it:\n  {rollout} --plan"
        ),
        "rollback" => format!(
            "there is no command `rollback`; to undo a change, revert it in spec/, run `cargo xtask gen`, commit, and roll out:\n  {rollout}\n\
             to deploy an earlier commit as it is, check it out, and run:\n  {rollout} --roll-back"
        ),
        "--json" => {
            "there is no option `--json`; commands that print JSON take `--message-format json`"
                .to_owned()
        }
        "--cluster" => format!(
            "there is no option `--cluster`; the cluster is the first argument, as in `cargo xtask diff {cluster}`"
        ),
        _ => return error,
    };
    Error::raw(error.kind(), advice + "\n")
}
