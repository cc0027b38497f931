//! Consul validates its settings together with the services that the agent registers, which are in a folder next to them.

use super::{PLAIN, words};
use crate::commands::verify::case::{Checks, Program, Subject};

pub(super) const PROGRAM: Program = Program {
    judge: "consul validate",
    programs: &["consul", "sh"],
    get: "consul",
    checks: Checks::Services(|service| service.mounted("agent.json").map(Subject::File)),
    asks: |setting| words(&["sh", "-c", VALIDATE, "sh", &setting.config]).collect(),
    ..PLAIN
};

/// Argument: the settings file, in the container or on disk.
const VALIDATE: &str = r#"consul validate "$1" "${1%/agent/agent.json}"/on-*"#;
