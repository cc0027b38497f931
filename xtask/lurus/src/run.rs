//! The program `cargo xtask`. In: the description. Out: the exit code.

use std::process::ExitCode;

use lurus_commands::Spec;
use lurus_spec::component::Cluster;

/// Runs the command in the arguments of the process on these clusters. This is all that `spec/main.rs` needs:
///
/// ```ignore
/// fn main() -> std::process::ExitCode {
///     lurus::run(shop::clusters)
/// }
/// ```
pub fn run(clusters: fn() -> Vec<Cluster>) -> ExitCode {
    let spec = Spec {
        clusters,
        ..Spec::default()
    };
    // On the hosts of the test, this program does its work there.
    #[cfg(feature = "e2e")]
    if let Some(code) = lurus_e2e::on_host() {
        return code;
    }
    if let Err(why) = crate::checkout::rebuild_if_stale("run") {
        eprintln!("error: {why}");
        return ExitCode::FAILURE;
    }
    let tools = &[
        #[cfg(feature = "e2e")]
        lurus_commands::tool::Tool(lurus_e2e::run),
    ];
    lurus_commands::run(spec, tools)
}
