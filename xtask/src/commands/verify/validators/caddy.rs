//! Caddy reads its file and prepares everything in it, but does not serve.

use super::{PLAIN, words};
use crate::commands::verify::case::{Checks, Program, Subject};

pub(super) const PROGRAM: Program = Program {
    judge: "caddy validate",
    programs: &["caddy"],
    get: "caddy",
    checks: Checks::Services(|service| service.mounted("Caddyfile").map(Subject::File)),
    asks: |setting| {
        words(&["caddy", "validate", "--adapter", "caddyfile", "--config"])
            .chain([setting.config.clone()])
            .collect()
    },
    ..PLAIN
};
