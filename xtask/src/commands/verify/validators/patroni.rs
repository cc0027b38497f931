//! Patroni validates its file. It also tries to reach every etcd member, which fails here, so its exit code says nothing:
//! only its other messages count.

use super::{DEFAULTS, fail_on_errors, to_strings};
use crate::commands::verify::case::{Checks, Source, Subject, Termination, Validator};

pub(super) const PROGRAM: Validator = Validator {
    label: "patroni --validate-config",
    programs: &["patroni"],
    install_hint: "patroni",
    checks: Checks::Services(|service| {
        // Scripts that prepare the member come before it.
        let mut words = service.command.iter();
        words.find(|word| *word == "patroni")?;
        words.next().map(|config| Subject::File(config.clone()))
    }),
    check_command: |setting| {
        to_strings(&["patroni", "--validate-config", &setting.config]).collect()
    },
    evaluate,
    ..DEFAULTS
};

fn evaluate(source: &Source, end: &Termination) -> Result<(), String> {
    let Termination::Exited(status, output) = end else {
        return Ok(());
    };
    // The exit code is 1 even for a good file; other codes mean that the file was not checked.
    if !matches!(status.code(), Some(0 | 1)) {
        return Err(format!("{status}\n{output}"));
    }
    let left = output.lines().filter(|line| !line.trim().is_empty());
    fail_on_errors(left.filter(|line| !is_about_sandbox(source, line)))
}

/// Whether a line is about the test environment, and not about the file.
fn is_about_sandbox(source: &Source, line: &str) -> bool {
    let invalid = line.contains(" didn't pass validation:");
    match source {
        _ if line.starts_with("WARNING:root:") => true,
        _ if invalid && line.starts_with("etcd3.hosts.") => true,
        // These folders exist only in the image.
        Source::Path => {
            invalid
                && (line.starts_with("postgresql.bin_dir")
                    || line.starts_with("postgresql.data_dir"))
        }
        Source::Image(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt as _;
    use std::process::ExitStatus;

    use super::*;

    fn read(source: &Source, code: i32, output: &str) -> Result<(), String> {
        let status = ExitStatus::from_raw(code << 8);
        evaluate(source, &Termination::Exited(status, output.to_owned()))
    }

    #[test]
    fn only_the_file_is_judged() {
        let place = "WARNING:root:Failed to obtain address: gaierror(-3, 'Temporary failure in name resolution')\n\
                     etcd3.hosts.0 etcd-1:2379 didn't pass validation: [Errno -3] Temporary failure in name resolution\n";
        let folder = "postgresql.bin_dir /usr/lib/postgresql/16/bin didn't pass validation: Directory does not exist.\n";
        let file = "bootstrap.dcs.ttl 5 didn't pass validation: 20 is the least\n";
        let image = Source::Image("patroni".to_owned());
        assert_eq!(read(&image, 1, place), Ok(()));
        assert_eq!(read(&Source::Path, 1, &[place, folder].concat()), Ok(()));
        assert_eq!(
            read(&image, 1, &[place, folder].concat()),
            Err(folder.trim().to_owned())
        );
        assert_eq!(
            read(&Source::Path, 1, &[place, file].concat()),
            Err(file.trim().to_owned())
        );
        assert!(read(&image, 127, "").is_err());
    }
}
