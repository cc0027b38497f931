//! Nginx checks its file, with a temporary certificate if the operator has not provided one. It needs the files at their
//! paths in the container, so only its image can run the check.

use super::{PLAIN, words};
use crate::commands::verify::case::{Checks, Program, Subject};

pub(super) const PROGRAM: Program = Program {
    judge: "nginx -t",
    get: "nginx",
    checks: Checks::Services(|service| {
        let is_nginx = service.program() == Some("nginx") || service.mounted("nginx.sh").is_some();
        is_nginx.then(|| service.mounted("nginx.conf").map(Subject::File))?
    }),
    asks: |setting| words(&["nginx", "-t", "-c", &setting.config]).collect(),
    ..PLAIN
};
