//! Asks a Docker host what runs of a cluster, all at once, because each connection to a host takes time.
//!
//! In: commands with names. Out: one line for a shell, and its output taken apart again.

use std::collections::BTreeMap;

use crate::plan::Plan;
use crate::targets::compose::ObservedContainer;
use crate::targets::shell;

/// The begin of the line before what a command printed. Its name and its exit status follow.
const OUTPUT_MARKER: &str = "==> ";

/// A line that runs these commands one after the other. Each has a name, under which [`parse_outputs`] has its output.
pub(in crate::targets) fn batch_commands(commands: &[(&str, String)]) -> String {
    let mut line = format!(
        r#"export LC_ALL=C; ask() {{ name=$1; shift; said=$("$@" 2>&1); printf '{OUTPUT_MARKER}%s %s\n%s\n' "$name" "$?" "$said"; }}"#
    );
    for (name, command) in commands {
        line += &format!("; ask {name} {command}");
    }
    line
}

/// What each command of such a line printed, by its name; as an error if the command failed.
pub fn parse_outputs(text: &str) -> BTreeMap<&str, Result<&str, &str>> {
    let answers = parse_exit_codes_and_outputs(text).into_iter();
    let answers = answers
        .map(|(name, code, output)| (name, if code == 0 { Ok(output) } else { Err(output) }));
    answers.collect()
}

/// The name, the exit code and the output of each command.
pub fn parse_exit_codes_and_outputs(text: &str) -> Vec<(&str, i32, &str)> {
    // A shell may have printed a greeting before.
    let begin = text
        .find(OUTPUT_MARKER)
        .map_or(text.len(), |at| at + OUTPUT_MARKER.len());
    let separator = format!("\n{OUTPUT_MARKER}");
    let answers = text[begin..].split(separator.as_str());
    let answers = answers.filter_map(|answer| {
        let (head, output) = answer.split_once('\n')?;
        let (name, code) = head.split_once(' ')?;
        Some((name, code.parse().unwrap_or(1), output))
    });
    answers.collect()
}

/// What tells the containers of a cluster, as [`ObservedContainer::parse`] reads them, and the services that a file has for them now, as
/// [`parse_digests`] does.
pub(in crate::targets) fn project_queries(plan: &Plan, file: &str) -> [(&'static str, String); 2] {
    let services = ["docker", "compose", "-f", file, "config", "--hash", "*"];
    [
        (
            "containers",
            ObservedContainer::list_command(plan.identity()),
        ),
        ("services", shell::line(services)),
    ]
}

/// Compose's digest of each service, by its name. Other lines, such as warnings, are skipped.
pub fn parse_digests(text: &str) -> BTreeMap<&str, &str> {
    let lines = text.lines().filter_map(|line| line.split_once(' '));
    lines
        .filter(|(_, digest)| {
            digest.len() == 64 && digest.bytes().all(|byte| byte.is_ascii_hexdigit())
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_are_taken_apart() {
        let text = "Welcome!\n==> a 0\none\ntwo\n==> b 1\n\n==> c 0\nlast\n";
        let expected = [("a", Ok("one\ntwo")), ("b", Err("")), ("c", Ok("last\n"))];
        let found: Vec<_> = parse_outputs(text).into_iter().collect();
        assert_eq!(found, expected);
        assert!(parse_outputs("").is_empty());
    }

    #[test]
    fn digests_are_found_among_warnings() {
        let digest = "6143f45365aed9784b777d2cd5a910249225bcacc0535dc4dcbc9aa399c6ee25";
        let text = format!(
            "time=\"2026-12-20T16:07:45Z\" level=warning msg=\"the attribute `version` is obsolete\"\nstore-1 {digest}\n"
        );
        assert_eq!(parse_digests(&text), BTreeMap::from([("store-1", digest)]));
    }
}
