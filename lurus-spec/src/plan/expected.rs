//! The output that a runbook shows, as patterns for `grep -E`.

use std::collections::BTreeMap;

use super::Plan;

/// What matches a name or an address.
const ANY_NAME: &str = "[0-9A-Za-z.-]+";

/// The names of all members, and the addresses of all hosts. Longer ones first, because they may begin with a shorter one.
pub fn interchangeable_names(plan: &Plan) -> Vec<String> {
    let members = plan.members().map(|(_, member)| member.name.to_string());
    let hosts = plan.inventory.hosts().iter();
    let addresses = hosts.flat_map(|host| &host.addresses);
    let mut names: Vec<String> = members
        .chain(addresses.map(|address| address.ip.to_string()))
        .collect();
    names.sort_by_key(|name| std::cmp::Reverse(name.len()));
    names
}

/// A pattern for each expected line, after the number of such lines.
pub fn expected_patterns(expect: &str, names: &[String]) -> Vec<String> {
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    for line in expect
        .lines()
        .filter(|line| !line.trim().is_empty() && line.trim() != "…")
    {
        *counts.entry(line_pattern(line, names)).or_default() += 1;
    }
    let patterns = counts.into_iter();
    patterns
        .map(|(pattern, count)| format!("{count} {pattern}"))
        .collect()
}

/// An extended regular expression for a line, in which `…` is any text.
fn line_pattern(line: &str, names: &[String]) -> String {
    let mut line = line.split_whitespace().collect::<Vec<_>>().join(" ");
    // A sign that no program prints.
    const NAME_SENTINEL: char = '\u{1}';
    for name in names {
        line = line.replace(name.as_str(), &NAME_SENTINEL.to_string());
    }
    // A program may add columns to a table.
    if line.ends_with('|') {
        line.push('…');
    }
    let mut out = String::new();
    for c in line.chars() {
        match c {
            NAME_SENTINEL => out += ANY_NAME,
            '…' => out += ".*",
            '\\' | '.' | '[' | ']' | '{' | '}' | '(' | ')' | '*' | '+' | '?' | '^' | '$' | '|' => {
                out.push('\\');
                out.push(c);
            }
            c => out.push(c),
        }
    }
    // What is left out may be nothing, with the spaces around it.
    out.replace(" .* ", " (.* )?")
        .replace(" .*", ".*")
        .replace(".* ", ".*")
}
