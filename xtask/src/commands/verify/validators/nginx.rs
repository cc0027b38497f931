//! Nginx checks its file, with a temporary certificate if the operator has not provided one. It needs the files at their
//! paths in the container, so only its image can run the check.

use super::{DEFAULTS, to_strings};
use crate::commands::verify::case::{Checks, Subject, Validator};

pub(super) const PROGRAM: Validator = Validator {
    label: "nginx -t",
    install_hint: "nginx",
    checks: Checks::Services(|service| {
        let is_nginx =
            service.program() == Some("nginx") || service.mounted_file("nginx.sh").is_some();
        is_nginx.then(|| service.mounted_file("nginx.conf").map(Subject::File))?
    }),
    check_command: |setting| to_strings(&["nginx", "-t", "-c", &setting.config]).collect(),
    ..DEFAULTS
};
