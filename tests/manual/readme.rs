//! What the README shows is what `lurus new shop` writes, and no page has a broken link. `ui/examples.rs` compiles its description.

use std::fs;
use std::path::{Path, PathBuf};

use walkdir::WalkDir;

use crate::compiled::compiled;

const README: &str = "../README.md";

/// The description that `lurus new` writes.
const DESCRIPTION: &str = "../xtask/lurus/template/spec/lib.rs";

fn read(path: impl AsRef<Path>) -> String {
    let path = path.as_ref();
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

#[test]
fn the_picture_that_it_shows_is_that_of_the_template() {
    const PICTURE: &str = "../docs/shop.svg";
    let shop = shop::clusters().remove(0);
    let checked = lurus_spec::check::check(&shop).unwrap();
    let svg =
        lurus_spec::runbook::topology::topology_svg(&checked, &compiled(&shop).plans["hosts"]);
    // As for the snapshots of other tests.
    if std::env::var("INSTA_UPDATE").as_deref() == Ok("always") {
        fs::write(PICTURE, &svg).unwrap();
    }
    assert!(
        read(PICTURE) == svg,
        "the picture has changed: run this test with INSTA_UPDATE=always"
    );
}

#[test]
fn the_places_that_it_shows_are_still_there() {
    let (readme, description) = (read(README), read(DESCRIPTION));
    let line = |number: &str| {
        let number: usize = number.parse().expect("a number");
        let mut lines = description.lines();
        lines.nth(number - 1).unwrap_or_default().trim()
    };
    // `40 |             .on(hosts.take(1))` and `67 |     cluster.survives(…)`, the first with the mistake.
    let shown: Vec<(&str, &str)> = readme
        .lines()
        .filter_map(|shown| shown.trim_start().split_once(" | "))
        .filter(|(number, _)| number.parse::<usize>().is_ok())
        .collect();
    let [(mistaken, mistake), (claimed, claim)] = shown[..] else {
        panic!("two lines of {DESCRIPTION}, not {shown:?}");
    };
    assert_eq!(line(mistaken), ".on(hosts)");
    assert_eq!(mistake.trim(), ".on(hosts.take(1))");
    assert_eq!(line(claimed), claim.trim());
    for number in [mistaken, claimed] {
        assert!(readme.contains(&format!(" spec/lib.rs:{number}:")));
    }
    // `cache max_memory added: 1GiB (spec/lib.rs:35)`
    let (_, rest) = readme
        .split_once("max_memory added: 1GiB (spec/lib.rs:")
        .expect("a change");
    let (number, _) = rest.split_once(')').expect("a place");
    assert!(line(number).contains("Redis::new(\"cache\")"));
}

/// The anchors of a page: those that it declares, and those that code hosting sites derive from its headings.
fn anchors(page: &str) -> Vec<String> {
    let declared = page.split("<a id=\"").skip(1);
    let declared = declared.filter_map(|rest| Some(rest.split_once('"')?.0.to_owned()));
    let headings = page.lines().filter(|line| line.starts_with('#'));
    let derived = headings.map(|line| {
        let title = line.rsplit("</a>").next().unwrap_or(line);
        let title = title.trim_start_matches('#').trim().to_lowercase();
        let is_kept = |c: char| c.is_alphanumeric() || " -_".contains(c);
        title.replace(|c| !is_kept(c), "").replace(' ', "-")
    });
    declared.chain(derived).collect()
}

#[test]
fn every_file_and_anchor_that_a_page_links_exists() {
    let docs = WalkDir::new("../docs").into_iter();
    let mut pages: Vec<PathBuf> = docs.map(|entry| entry.unwrap().into_path()).collect();
    pages.retain(|path| path.extension().is_some_and(|extension| extension == "md"));
    let of_root = [
        "README.md",
        "ARCHITECTURE.md",
        "CHANGELOG.md",
        "CONTRIBUTING.md",
    ];
    pages.extend(of_root.map(|name| Path::new("..").join(name)));
    let mut links = 0;
    for page in pages {
        let text = read(&page);
        let targets = text
            .split("](")
            .skip(1)
            .filter_map(|rest| rest.split(')').next());
        for link in targets.filter(|link| !link.starts_with("http")) {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let path = match file {
                "" => page.clone(),
                file => page.parent().unwrap().join(file),
            };
            assert!(
                path.exists()
                    && (anchor.is_empty() || anchors(&read(&path)).contains(&anchor.to_owned())),
                "{}: {link} does not exist",
                page.display()
            );
            links += 1;
        }
    }
    assert!(links > 10, "only {links} links");
}

#[test]
fn the_book_has_every_page() {
    let contents = read(Path::new("../docs/SUMMARY.md"));
    let files = WalkDir::new("../docs").into_iter().map(Result::unwrap);
    let missing: Vec<String> = files
        .map(|file| file.path().display().to_string().replace("../docs/", ""))
        .filter(|page| page.ends_with(".md") && page != "SUMMARY.md")
        .filter(|page| !contents.contains(&format!("]({page})")))
        .collect();
    assert!(missing.is_empty(), "add {missing:?} to docs/SUMMARY.md");
}
