//! Prepares users' text for a line of the report.

/// Values up to this many bytes are never shortened.
const SHORT: usize = 120;
/// How many bytes stay at the start of a value, and on each side of a difference.
const CONTEXT_BYTES: usize = 30;

/// Two values without most of their common start and end. Everything from the first to the last difference stays.
pub(super) fn abridge_pair(old: &str, new: &str) -> [String; 2] {
    if old.len().max(new.len()) <= SHORT {
        return [old, new].map(str::to_owned);
    }
    let start = common_prefix_len(old.chars(), new.chars());
    let end = common_prefix_len(old[start..].chars().rev(), new[start..].chars().rev());
    [old, new].map(|text| {
        let head = text.floor_char_boundary(CONTEXT_BYTES);
        let from = text.floor_char_boundary(start.saturating_sub(CONTEXT_BYTES));
        let to = text.floor_char_boundary(text.len() - end + CONTEXT_BYTES);
        let rest = if to < text.len() { "…" } else { "" };
        match head < from {
            true => format!("{}…{}{rest}", &text[..head], &text[from..to]),
            false => format!("{}{rest}", &text[..to]),
        }
    })
}

/// The length in bytes of what both begin with.
fn common_prefix_len(one: impl Iterator<Item = char>, other: impl Iterator<Item = char>) -> usize {
    let same = one.zip(other).take_while(|(one, other)| one == other);
    same.map(|(c, _)| c.len_utf8()).sum()
}

/// Escapes the characters that would begin a line, control a terminal, reorder text or be invisible.
pub(super) fn escape_control_chars(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        let is_hidden = matches!(c, '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}');
        match is_hidden || (c.is_control() && c != '\t') {
            true => out.extend(c.escape_default()),
            false => out.push(c),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_value_is_cut_around_its_differences() {
        let long = "ä€".repeat(200);
        let [old, new] = abridge_pair(&format!("{long} deny {long}"), &format!("{long} {long}"));
        assert!(old.contains(" deny ") && !new.contains("deny"), "{old}");
        assert!(old.len() < SHORT && new.len() < SHORT, "{old}");
        let both_ends = [format!("a{long}b"), format!("c{long}d")];
        assert_eq!(abridge_pair(&both_ends[0], &both_ends[1]), both_ends);
        assert!(abridge_pair(&long, &format!("{long}!"))[1].ends_with('!'));
    }

    #[test]
    fn nothing_in_a_line_is_invisible() {
        assert_eq!(
            escape_control_chars("ä\n\u{1b}[2K\u{202e}"),
            r"ä\n\u{1b}[2K\u{202e}"
        );
    }
}
