//! Today's commands, with the description of the release whose commit is in `RELEASE`.

mod descriptions;

fn main() -> std::process::ExitCode {
    let commit = std::env::var("RELEASE").expect("RELEASE is set");
    let mut all = descriptions::ALL.iter();
    let release = all.find(|release| release.commit == commit);
    lurus::run(release.expect("RELEASE is a commit").clusters)
}
