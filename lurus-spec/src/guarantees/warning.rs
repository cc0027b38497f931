//! The facts about the compiler's warnings: `warning L1412 for parameter[autovacuum] as accepted`.

/// What the text of an accepted one ends with.
pub(crate) const ACCEPTED_MARKER: &str = " as accepted";

/// The note of a warning whose cause the facts about access state exactly. Those decide whether it weakens.
pub(crate) const STATED_NOTE: &str = "`guarantees.txt` states who may request which path";

/// Whether the text of a fact says all that another one says, which may lack its setting or its acceptance.
pub(super) fn implies(own: &str, other: &str) -> bool {
    let (Some((code, setting, is_accepted)), Some(other)) =
        (parse_warning(own), parse_warning(other))
    else {
        return false;
    };
    code == other.0 && (setting == other.1 || other.1.is_empty()) && is_accepted >= other.2
}

/// The code, the setting, and whether it is accepted.
pub(crate) fn parse_warning(text: &str) -> Option<(&str, &str, bool)> {
    let text = text.strip_prefix("warning ")?;
    let rest = text.trim_suffix(ACCEPTED_MARKER);
    let (code, setting) = rest.split_once(' ').unwrap_or((rest, ""));
    Some((code, setting, rest != text))
}
