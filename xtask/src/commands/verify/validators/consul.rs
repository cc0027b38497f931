//! Consul validates its settings together with the services that the agent registers, which are in a folder next to them.

use super::{DEFAULTS, to_strings};
use crate::commands::verify::case::{Checks, Subject, Validator};

pub(super) const PROGRAM: Validator = Validator {
    label: "consul validate",
    programs: &["consul", "sh"],
    install_hint: "consul",
    checks: Checks::Services(|service| service.mounted_file("agent.json").map(Subject::File)),
    check_command: |setting| {
        to_strings(&["sh", "-c", VALIDATE_SCRIPT, "sh", &setting.config]).collect()
    },
    ..DEFAULTS
};

/// Argument: the settings file, in the container or on disk.
const VALIDATE_SCRIPT: &str = r#"consul validate "$1" "${1%/agent/agent.json}"/on-*"#;
