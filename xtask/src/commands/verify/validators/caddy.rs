//! Caddy reads its file and prepares everything in it, but does not serve.

use super::{DEFAULTS, to_strings};
use crate::commands::verify::case::{Checks, Subject, Validator};

pub(super) const PROGRAM: Validator = Validator {
    label: "caddy validate",
    programs: &["caddy"],
    install_hint: "caddy",
    checks: Checks::Services(|service| service.mounted_file("Caddyfile").map(Subject::File)),
    check_command: |setting| {
        to_strings(&["caddy", "validate", "--adapter", "caddyfile", "--config"])
            .chain([setting.config.clone()])
            .collect()
    },
    ..DEFAULTS
};
