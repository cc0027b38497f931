//! Writes the changes as a Markdown comment for a pull request: a short summary, with the details folded.
//!
//! All text from a description is printed as code, so that no character is read as Markdown and no user is notified.

use std::collections::{BTreeMap, BTreeSet};

use anstream::adapter::strip_str;
use lurus_spec::markdown::{Block, Markdown, print};

use super::effect::Severity;
use super::story::{NO_SETTING, Price, Reason, Why};
use crate::commit::Commit;

/// The maximum size of a comment in bytes. Bitbucket accepts 32,768 characters, GitHub 65,536, GitLab a million.
const LONGEST: usize = 32_000;
/// The maximum size of the part that is not folded, in bytes.
const LONGEST_HEAD: usize = 12_000;
/// The maximum length of a line of that part, in bytes.
const LONGEST_LINE: usize = 400;
/// The maximum size of the list of sealed secrets, in bytes.
const LONGEST_SEALED: usize = 6_000;
/// The marker by which a program finds the comment that it wrote before.
const MARK: &str = "cargo xtask diff";

/// Writes the comment. `commit` is the commit to compare with; `None` for the files on disk.
pub(super) fn comment(
    reasons: &[Reason],
    prices: &[Price],
    orders: &str,
    commit: Option<&Commit>,
    sealed: &[String],
) -> String {
    let mut blocks = vec![
        Block::Comment(MARK.to_owned()),
        Block::Heading(3, Markdown::text("Changes to the clusters")),
    ];
    let against = commit.map_or_else(|| Markdown::text("the files on disk"), Markdown::code);
    if !sealed.is_empty() {
        let lines: Vec<String> = sealed.iter().map(|line| short(line)).collect();
        blocks.push(Block::Paragraph(Markdown::written(
            "**Sealed secrets change:**",
        )));
        blocks.push(Block::Output(clipped(&lines.join("\n"), LONGEST_SEALED)));
    }
    if prices.is_empty() {
        let none = if sealed.is_empty() {
            "None"
        } else {
            "Nothing else"
        };
        let nothing = format!("{none}: the generated files match {against}.");
        blocks.push(Block::Paragraph(Markdown::written(nothing)));
        return print(&blocks);
    }
    blocks.extend(dangers(prices));
    blocks.push(table(reasons, prices));
    let more = match commit {
        Some(commit) => format!("cargo xtask diff --base {} --summary", commit.revision),
        None => "cargo xtask diff --summary".to_owned(),
    };
    let more = Markdown::code(&more);
    let compared = format!("Compared with {against}. To see this in a terminal: {more}");
    blocks.push(Block::Paragraph(Markdown::written(compared)));
    let costly = prices.iter().filter(|price| !price.is_nothing());
    let costs: String = costly.map(Price::text).collect();
    let reasons: String = reasons.iter().map(Reason::text).collect();
    let parts = [
        ("Cost for each target and host", costs),
        ("Order in which to update the hosts", orders.to_owned()),
        ("Files that follow from each change", reasons),
    ];
    let mut room = LONGEST.saturating_sub(print(&blocks).len());
    for (title, text) in parts {
        // Tags and fences.
        const AROUND: usize = 200;
        let text = strip_str(&text).to_string();
        if text.is_empty() || room <= 2 * AROUND {
            continue;
        }
        let block = Block::Output(clipped(text.trim_end(), room - AROUND));
        let folded = Block::Folded(title.to_owned(), vec![block]);
        room = room.saturating_sub(print(std::slice::from_ref(&folded)).len() + 1);
        blocks.push(folded);
    }
    print(&blocks)
}

/// Lists endangered data above the folded details, so that readers cannot miss it.
fn dangers(prices: &[Price]) -> Vec<Block> {
    const MOST: usize = 8;
    let lines = prices.iter().flat_map(|price| {
        let lines = price.lines.iter().flatten();
        let dangers = lines.filter(|line| line.severity == Severity::Danger);
        dangers.map(|line| short(&format!("{}: {}", price.place, line.text)))
    });
    let mut lines: Vec<String> = lines.collect();
    if lines.is_empty() {
        return Vec::new();
    }
    let more = lines.len().saturating_sub(MOST);
    lines.truncate(MOST);
    if more > 0 {
        lines.push(format!("and {more} more, below"));
    }
    vec![
        Block::Paragraph(Markdown::written("**Data is in danger:**")),
        Block::Output(lines.join("\n")),
    ]
}

/// A row for each cluster: the causes of its changes, and the steps for each target.
fn table(reasons: &[Reason], prices: &[Price]) -> Block {
    let mut steps: BTreeMap<&str, BTreeMap<&str, BTreeSet<Severity>>> = BTreeMap::new();
    for Price { place, lines } in prices.iter().filter(|price| !price.place.is_empty()) {
        let mut parts = place.split('/');
        let cluster = parts.next().unwrap_or_default();
        let targets = steps.entry(cluster).or_default();
        if let Some(target) = parts.next() {
            let done = lines.iter().flatten().map(|line| line.severity);
            let done = done.filter(|severity| *severity != Severity::Nothing);
            targets.entry(target).or_default().extend(done);
        }
    }
    let all = steps.len();
    let mut rows = Vec::new();
    let mut length = 0;
    for (cluster, targets) in steps {
        let reason = reasons.iter().find(|reason| reason.cluster == cluster);
        let row = vec![
            match reason.and_then(|reason| reason.was.as_ref()) {
                Some(was) => Markdown::joined([was, cluster].map(Markdown::code), " → "),
                None => Markdown::code(cluster),
            },
            follows_from(reason.map(|reason| &reason.why)),
            costs(&targets),
        ];
        length += row.iter().map(|cell| cell.to_string().len()).sum::<usize>();
        if length > LONGEST_HEAD {
            break;
        }
        rows.push(row);
    }
    let more = all - rows.len();
    if more > 0 {
        let more = Markdown::text(format!("and {more} more"));
        rows.push(vec![more, Markdown::default(), Markdown::default()]);
    }
    let head = ["cluster", "follows from", "costs"].map(Markdown::text);
    Block::Table(head.into(), rows)
}

/// The changes of the description, one per line. A cluster without a reason had no files before.
fn follows_from(why: Option<&Why>) -> Markdown {
    const MOST: usize = 6;
    let causes = match why {
        None => return Markdown::text("it is new"),
        Some(Why::Removed) => return Markdown::text("it is no longer described"),
        Some(Why::Unknown) => return Markdown::text("its previous settings are unknown"),
        Some(Why::Causes(causes)) => causes,
    };
    let mut changes: Vec<&String> = Vec::new();
    for change in causes.iter().flat_map(|cause| &cause.changes) {
        if !changes.contains(&change) {
            changes.push(change);
        }
    }
    if changes.is_empty() {
        return Markdown::text(NO_SETTING);
    }
    let more = changes.len().saturating_sub(MOST);
    let more = (more > 0).then(|| Markdown::text(format!("and {more} more")));
    let changes = changes.into_iter().take(MOST);
    let changes = changes.map(|change| Markdown::code(short(change)));
    Markdown::joined(changes.chain(more), "<br>")
}

/// The steps by target: `hosts: procedure, reload`.
fn costs(targets: &BTreeMap<&str, BTreeSet<Severity>>) -> Markdown {
    let costly = targets.iter().filter(|(_, steps)| !steps.is_empty());
    let said = costly.map(|(target, steps)| {
        let steps: Vec<String> = steps.iter().map(Severity::to_string).collect();
        Markdown::text(format!("{target}: {}", steps.join(", ")))
    });
    let said: Vec<Markdown> = said.collect();
    match said.is_empty() {
        true => Markdown::text("nothing"),
        false => Markdown::joined(said, "<br>"),
    }
}

/// Cuts a line that is too long to read.
fn short(line: &str) -> String {
    match line.char_indices().find(|(at, _)| *at >= LONGEST_LINE) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line.to_owned(),
    }
}

/// Keeps the first lines that fit into `room` bytes.
fn clipped(text: &str, room: usize) -> String {
    if text.len() <= room {
        return text.to_owned();
    }
    let mut kept = String::new();
    let mut lines = text.lines();
    for line in lines.by_ref() {
        if kept.len() + line.len() >= room {
            let more = 1 + lines.count();
            return format!("{kept}… and {more} more lines");
        }
        kept += line;
        kept.push('\n');
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::super::cause::Cause;
    use super::super::effect::Line;
    use super::*;

    fn price(place: &str, severity: Severity, text: &str) -> Price {
        Price {
            place: place.to_owned(),
            lines: Ok(vec![Line::new(severity, text.to_owned())]),
        }
    }

    fn reason(cluster: &str, changes: &[&str]) -> Reason {
        Reason {
            cluster: cluster.to_owned(),
            was: None,
            why: Why::Causes(vec![Cause {
                changes: changes.iter().map(|change| (*change).to_owned()).collect(),
                everything: false,
                files: "local: 1 file".to_owned(),
            }]),
        }
    }

    #[test]
    fn a_comment_is_short_and_has_the_rest_folded() {
        let reasons = [reason("shop", &["redis max_memory 1GiB → 2GiB"])];
        let prices = [
            price("shop", Severity::Nothing, "README.md"),
            price("shop/hosts/a", Severity::Danger, "volume a is a new one"),
            price("shop/local", Severity::Recreate, "redis-1"),
        ];
        let expected = "\
<!-- cargo xtask diff -->

### Changes to the clusters

**Data is in danger:**

```text
shop/hosts/a: volume a is a new one
```

| cluster | follows from | costs |
| --- | --- | --- |
| `shop` | `redis max_memory 1GiB → 2GiB` | hosts: danger<br>local: recreate |

Compared with the files on disk. To see this in a terminal: `cargo xtask diff --summary`

<details><summary>Cost for each target and host</summary>

```text
shop/hosts/a
     danger  volume a is a new one
shop/local
   recreate  redis-1
```

</details>

<details><summary>Files that follow from each change</summary>

```text
shop follows from
    redis max_memory 1GiB → 2GiB
      local: 1 file
```

</details>
";
        assert_eq!(comment(&reasons, &prices, "", None, &[]), expected);
    }

    #[test]
    fn text_of_a_description_stays_text() {
        let mean = "x env `a``b` | </details> @everyone <img src=x>\n```\n# b";
        let reasons = [reason("shop", &[mean])];
        let prices = [price("shop/local", Severity::Danger, mean)];
        let text = comment(&reasons, &prices, "", None, &[]);
        // In a table cell it is one code span; elsewhere it is a code block that its own backticks do not end.
        let cell = "| ````x env `a``b` \\| </details> @everyone <img src=x> ``` # b```` |";
        assert!(text.contains(cell), "{text}");
        assert_eq!(text.matches("\n````text\n").count(), 3, "{text}");
        assert_eq!(text.matches("\n````\n").count(), 3, "{text}");
    }

    #[test]
    fn the_longest_comment_is_one_that_every_forge_takes() {
        let long = "ä".repeat(5_000);
        let clusters: Vec<String> = (0..200).map(|number| format!("c-{number}")).collect();
        let reasons = clusters.iter().map(|cluster| reason(cluster, &[&long]));
        let prices = clusters.iter().flat_map(|cluster| {
            let places = (0..20).map(move |host| format!("{cluster}/hosts/h-{host}"));
            places.map(|place| price(&place, Severity::Danger, "redis-1 (redis.conf)"))
        });
        let (reasons, prices): (Vec<_>, Vec<_>) = (reasons.collect(), prices.collect());
        let text = comment(&reasons, &prices, "", None, &[]);
        assert!(text.len() <= LONGEST, "{}", text.len());
        assert!(text.contains("more lines\n```\n"), "{text}");
        let count = |tag: &str| text.matches(tag).count();
        assert_eq!(count("<details>"), count("</details>"));
    }
}
