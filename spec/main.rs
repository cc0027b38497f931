//! `cargo xtask`: runs the commands on the clusters of this repository.

fn main() -> std::process::ExitCode {
    lurus::run(lurus_example::clusters)
}
