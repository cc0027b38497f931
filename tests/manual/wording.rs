//! What users read uses the terms that an operator would search for. `CONTRIBUTING.md` has the conventions.

use std::collections::BTreeSet;
use std::fs;

use lurus_spec::check::check;
use walkdir::WalkDir;

use crate::compiled::{SAMPLE, SHOP, read};
use crate::printed_by;

/// Each retired phrase, and what to write instead. A word with innocent uses, such as "copy" or "log", does not belong here.
const RETIRED_PHRASES: [(&str, &str); 31] = [
    ("anew", "again, or restart"),
    ("authorities", "CAs"),
    ("authority", "CA, or certificate authority"),
    ("bring back", "restore"),
    ("brings back", "restores"),
    ("comes back", "is restored, or recovers"),
    ("container engine", "Docker"),
    ("drill", "restore test"),
    ("drills", "restore tests"),
    ("is whole", "is healthy"),
    ("judge", "validate"),
    ("judged", "validated"),
    ("judges", "validates"),
    ("local engine", "local Docker"),
    ("mend", "fix"),
    ("mended", "fixed"),
    ("mends", "fixes"),
    ("one after the other", "one at a time"),
    ("one engine", "one Docker host"),
    ("packet filter", "firewall"),
    ("packet filters", "firewalls"),
    ("recipe", "Dockerfile"),
    ("recipes", "Dockerfiles"),
    ("sends its log", "archives its WAL"),
    ("single engine", "single Docker host"),
    ("speak plain", "use plaintext"),
    ("speaks plain", "uses plaintext"),
    ("the book", "the runbook"),
    ("the engine", "Docker"),
    ("the leading one", "the primary, or the leader"),
    ("the pass", "the passphrase"),
];

/// Each retired identifier, and what to write instead.
const RETIRED_IDENTIFIERS: [(&str, &str); 14] = [
    ("Alarm", "Alert"),
    ("Drill", "LocalTest, or RestoreTest"),
    ("Fate", "Policy, or Outcome"),
    ("Keeper", "BackupRepository"),
    ("LONGEST", "MAX_…, or …_TIMEOUT"),
    ("MOST", "MAX_…"),
    ("Mistake", "Error"),
    ("PATIENCE", "TIMEOUT"),
    ("PacketFilter", "Firewall, or Ruleset"),
    ("Price", "Cost"),
    ("Question", "Query"),
    ("Recipe", "Dockerfile"),
    ("Said", "Output, or Value"),
    ("Vitals", "Health"),
];

/// Proper terms that contain a retired word.
const ALLOWED_TERMS: [&str; 2] = ["certificate authority", "certificate authorities"];

/// The text without its code spans, link targets and anchors.
fn prose(text: &str) -> String {
    let mut prose = String::new();
    // A span ends with its paragraph at the latest, so a stray backtick hides little.
    for paragraph in text.replace("```", "").split("\n\n") {
        let outside: Vec<&str> = paragraph.split('`').step_by(2).collect();
        prose += &outside.join(" | ");
        prose += " | ";
    }
    for (start, end) in [("](", ')'), ("<a id=", '>')] {
        let mut parts = prose.split(start);
        let first = parts.next().unwrap_or_default();
        let rest = parts.map(|part| part.split_once(end).map_or(part, |(_, after)| after));
        prose = [first]
            .into_iter()
            .chain(rest)
            .collect::<Vec<_>>()
            .join(" ");
    }
    prose
}

/// The words in lower case, between single spaces. Names such as `--authority`, `.pass_kept(…)` and `book/hosts` stay one word.
fn words(text: &str) -> String {
    let mut words = String::from(" ");
    let prose = prose(text).to_lowercase();
    // Comments may break a phrase across lines.
    let tokens = prose.split_whitespace();
    for token in tokens.filter(|token| !["#", "//", "///", "//!"].contains(token)) {
        let word = token.trim_start_matches(['(', '[', '"', '*', '“']);
        let bare = word.trim_end_matches([')', ']', '"', '*', '”', '.', ',', ';', ':', '?', '!']);
        words += bare.trim_suffix("'s");
        // No phrase continues after a punctuation mark.
        words += if bare == word { " " } else { " | " };
    }
    words
}

/// Each use of a retired phrase, with the words around it.
fn find_retired_phrases(text: &str) -> Vec<String> {
    let mut words = words(text);
    for term in ALLOWED_TERMS {
        words = words.replace(term, "ca");
    }
    let mut found = Vec::new();
    for (phrase, replacement) in RETIRED_PHRASES {
        for (at, _) in words.match_indices(&format!(" {phrase} ")) {
            let before = words[..at].rmatch_indices(' ').nth(3);
            let around = words[before.map_or(0, |(start, _)| start)..].split_whitespace();
            let around: Vec<&str> = around.take(10).collect();
            let around = around.join(" ");
            found.push(format!(
                "\"{phrase}\" (write: {replacement}) in \"{around}\""
            ));
        }
    }
    found
}

/// Takes each text with its place.
#[track_caller]
fn assert_no_retired_words(texts: Vec<(String, String)>) {
    assert!(texts.len() > 10, "only {} texts", texts.len());
    let mut seen = BTreeSet::new();
    let mut found = Vec::new();
    for (place, text) in texts {
        let new = find_retired_phrases(&text).into_iter();
        let new = new.filter(|usage| seen.insert(usage.clone()));
        found.extend(new.map(|usage| format!("{place}: {usage}")));
    }
    assert!(found.is_empty(), "retired words:\n{}", found.join("\n"));
}

/// The files with one of the extensions at or below these paths.
fn files(paths: &[&str], extensions: &[&str]) -> Vec<(String, String)> {
    let entries = paths.iter().flat_map(|path| WalkDir::new(*path));
    let paths = entries.map(|entry| entry.unwrap().into_path());
    let wanted = paths.filter(|path| {
        let extension = path.extension().and_then(|extension| extension.to_str());
        extension.is_some_and(|extension| extensions.contains(&extension))
    });
    wanted
        .map(|path| {
            (
                path.display().to_string(),
                fs::read_to_string(path).unwrap(),
            )
        })
        .collect()
}

#[test]
fn retired_words_are_found_in_prose_but_not_in_names() {
    for text in [
        "Mend the cause.",
        "# The host's packet\n# filter drops it.",
        "See [the book](README.md).",
        "the authority's key",
        "```text\nA drill failed\n```",
    ] {
        assert_eq!(find_retired_phrases(text).len(), 1, "{text}");
    }
    for text in [
        "We recommend the passphrase and the password.",
        "Run `the book` with --authority, or call .authority() on it.",
        "A certificate\nauthority signs [it](certificates.md#authority).",
        "<a id=\"drill\"></a>backups_drill_seconds",
    ] {
        assert_eq!(find_retired_phrases(text), Vec::<String>::new(), "{text}");
    }
}

#[test]
fn the_manual_and_the_template_have_no_retired_words() {
    let paths = [
        "../README.md",
        "../ARCHITECTURE.md",
        "../CHANGELOG.md",
        "../CONTRIBUTING.md",
        "../docs",
        "../spec",
        "../xtask/lurus/src/main.rs",
        "../xtask/lurus/template",
    ];
    assert_no_retired_words(files(&paths, &["md", "rs", "toml", "yml"]));
}

#[test]
fn the_code_has_no_retired_identifiers() {
    let sources = files(&["../lurus-macros", "../lurus-spec", "../xtask"], &["rs"]);
    assert!(sources.len() > 500, "only {} files", sources.len());
    let mut found = Vec::new();
    for (path, source) in sources {
        let lines = source.lines().filter_map(|line| line.split("//").next());
        let code = lines.flat_map(|line| line.split('"').step_by(2));
        let names = code.flat_map(|code| code.split(|c: char| !c.is_alphanumeric() && c != '_'));
        let names = BTreeSet::from_iter(names);
        for (name, replacement) in RETIRED_IDENTIFIERS {
            if names.contains(name) {
                found.push(format!("{path}: `{name}` (write: {replacement})"));
            }
        }
    }
    assert!(found.is_empty(), "retired names:\n{}", found.join("\n"));
}

#[test]
fn the_help_has_no_retired_words() {
    let mut texts = Vec::new();
    let mut commands = vec![String::new()];
    while let Some(command) = commands.pop() {
        let arguments: Vec<&str> = command.split_whitespace().chain(["--help"]).collect();
        let help = printed_by(&arguments);
        let names = help
            .split("\n\n")
            .filter(|group| group.starts_with("Commands"))
            .flat_map(str::lines)
            .filter_map(|line| line.strip_prefix("  ")?.split(' ').next())
            .filter(|name| !["", "help"].contains(name));
        commands.extend(names.map(|name| format!("{command} {name}")));
        texts.push((format!("cargo xtask{command} --help"), help));
    }
    assert!(texts.len() > 33, "only {} commands were found", texts.len());
    assert_no_retired_words(texts);
}

#[test]
fn findings_have_no_retired_words() {
    let mut snapshots = files(&["rules"], &["snap"]);
    for (_, text) in &mut snapshots {
        // A numbered line quotes the source of the test.
        let is_quoted = |line: &str| line.trim_start().starts_with(|c: char| c.is_ascii_digit());
        let lines: Vec<&str> = text.lines().filter(|line| !is_quoted(line)).collect();
        *text = lines.join("\n");
    }
    assert_no_retired_words(snapshots);
}

#[test]
fn the_english_runbooks_have_no_retired_words() {
    let clusters = SAMPLE.iter().chain([&*SHOP]);
    let pages = clusters
        .flat_map(|cluster| cluster.tree.iter())
        .filter(|(path, _)| path.as_str().ends_with(".md") && !path.as_str().ends_with(".zh.md"))
        .map(|(path, page)| (path.to_string(), page.text.clone()));
    assert_no_retired_words(pages.collect());
}

#[test]
fn alerts_have_no_retired_words() {
    let mut texts = Vec::new();
    for cluster in sample::clusters().iter().chain(&shop::clusters()) {
        let checked = check(cluster).expect("a cluster without errors");
        let declarations = checked.declarations.values();
        let groups = declarations.flat_map(|declaration| &declaration.rule_groups);
        for alert in groups.flat_map(|group| &group.alerts) {
            let text = format!("{}\n\n{}", alert.summary, alert.action);
            texts.push((format!("alert {}", alert.name), text));
        }
    }
    assert_no_retired_words(texts);
}

/// The section at a link of the front page.
fn section(link: &str) -> &'static str {
    let (page, anchor) = link.split_once('#').expect("a link to a section");
    let page = read(&SHOP, &format!("shop/book/hosts/{page}"));
    let (_, rest) = page
        .split_once(&format!("<a id=\"{anchor}\">"))
        .unwrap_or_else(|| panic!("{link} is broken"));
    rest.split("\n## ").next().unwrap_or(rest)
}

#[test]
fn searching_the_front_page_for_the_usual_terms_finds_the_procedure() {
    let front = read(&SHOP, "shop/book/hosts/README.md");
    for (term, command) in [
        ("WAL archiving", "pgbackrest check"),
        ("point-in-time recovery", "restore"),
        ("certificate expired", "--certificates"),
    ] {
        let links = front.split('[').filter_map(|rest| rest.split_once("]("));
        let mut found = links
            .filter(|(title, _)| title.to_lowercase().contains(&term.to_lowercase()))
            .filter_map(|(_, rest)| rest.split(')').next());
        assert!(
            found.any(|link| section(link).contains(command)),
            "no link with \"{term}\" in its title goes to a procedure with `{command}`"
        );
    }
}
