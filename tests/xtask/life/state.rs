//! Reads what the commands print: the differences that `status` finds, and the steps that `diff` names.
//!
//! In: text. Out: its parts. Nothing is run here.

use anyhow::{Context as _, Result};
use serde::Deserialize;

/// Something that is not as described.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(super) struct Difference {
    kind: String,
    pub(super) says: String,
    /// What ends it, line by line.
    #[serde(rename = "type")]
    pub(super) types: Vec<String>,
}

/// How a command begins that `status` cannot propose for the member that it asked. It ends the line.
const ELSEWHERE: &str = "psql -d ";

impl Difference {
    /// Reads the output of `status --message-format json`: a line for each difference.
    pub(super) fn parse(text: &str) -> Result<Vec<Self>> {
        let lines = text.lines().filter(|line| !line.trim().is_empty());
        let found = lines.map(|line| {
            let found = serde_json::from_str::<Self>(line);
            found.with_context(|| format!("`status` printed `{line}`"))
        });
        found.collect()
    }

    /// Whether something runs otherwise than described. Members that are not ready may only need time.
    pub(super) fn differs(&self) -> bool {
        self.kind == "differs"
    }

    /// The member or the component that it is about.
    pub(super) fn about(&self) -> &str {
        let first = self.says.split(' ').next().unwrap_or_default();
        first.trim_end_matches(':')
    }

    /// The command that ends it in the primary of its component, if another member was asked.
    pub(super) fn elsewhere(&self) -> Option<&str> {
        let begin = self.says.find(ELSEWHERE);
        begin.map(|begin| &self.says[begin..])
    }
}

/// The steps that `diff --summary` names for a place, without their instructions.
pub(super) fn steps_at(place: &str, text: &str) -> Vec<String> {
    let lines = text.lines().skip_while(|line| *line != place).skip(1);
    let lines = lines.take_while(|line| line.starts_with(' '));
    let steps = lines.map(|line| {
        let step = line.split_once(": ").map_or(line, |(step, _)| step);
        step.split_whitespace().collect::<Vec<_>>().join(" ")
    });
    steps
        .filter(|step| !step.starts_with("no effect"))
        .collect()
}

/// The members that `diff --summary` names for the hosts of a cluster, in the order in which they start anew. Those in one element
/// start together.
pub(super) fn order(cluster: &str, text: &str) -> Vec<Vec<String>> {
    let heading = format!("{cluster}/hosts is updated in this order");
    let lines = text.lines().skip_while(|line| !line.starts_with(&heading));
    let lines = lines.skip(1).take_while(|line| line.starts_with(' '));
    // What is typed for a step is below it, without a number.
    let steps = lines.filter(|line| line.trim_start().starts_with(char::is_numeric));
    // `2  redis: node-1 (redis-1 redis-5), node-2 (redis-2 redis-6)`
    let turns = steps.flat_map(|line| line.split('(').skip(1));
    let turns = turns.filter_map(|turn| turn.split_once(')'));
    let turns = turns.map(|(members, _)| members.split_whitespace().map(str::to_owned).collect());
    turns.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_difference_names_who_it_is_about_and_what_ends_it() {
        let text = r#"{"cluster":"a","kind":"not ready","on":"local","says":"pg-3: not created","type":["cargo xtask up a"]}
{"cluster":"a","kind":"differs","on":"local","says":"pg-1 was made from older files","type":["cargo xtask up a"]}

{"cluster":"a","kind":"differs","on":"local","says":"pg: role eve is not described; on the primary: psql -d postgres -c 'DROP ROLE eve'","type":[]}
"#;
        let found = Difference::parse(text).unwrap();
        let about: Vec<&str> = found.iter().map(Difference::about).collect();
        assert_eq!(about, ["pg-3", "pg-1", "pg"]);
        let differs: Vec<bool> = found.iter().map(Difference::differs).collect();
        assert_eq!(differs, [false, true, true]);
        assert_eq!(
            found[2].elsewhere(),
            Some("psql -d postgres -c 'DROP ROLE eve'")
        );
        assert!(found[1].elsewhere().is_none() && found[1].types.len() == 1);
        let error = Difference::parse("error: no engine").unwrap_err();
        assert!(error.to_string().contains("no engine"), "{error}");
    }

    #[test]
    fn the_steps_of_one_place_are_taken_from_a_diff() {
        let text = "\
a follows from
    redis emptied 1 (tests/x.rs:1); costs steps
      local: 7 files
a
  no effect  README.md
a/hosts/node-1
   recreate  pg-9 (a.yml)
a/local
  procedure  redis-form (form.sh): it moves the slots: slowly
        new  pg-3, redis-7..redis-9
  no effect  clients.json
a/hosts is updated in this order, one host at a time; a/book/hosts/planned.md says how
          1  the system files of node-1, node-2
          2  pg: node-1 (pg-1)
               ssh node-1 psql -c 'SELECT pg_reload_conf()'
          3  redis: node-1 (redis-1 redis-5), node-2 (redis-2)
";
        let steps = steps_at("a/local", text);
        let expected = [
            "procedure redis-form (form.sh)",
            "new pg-3, redis-7..redis-9",
        ];
        assert_eq!(steps, expected);
        assert!(steps_at("a/k3s", text).is_empty());
        let expected = [vec!["pg-1"], vec!["redis-1", "redis-5"], vec!["redis-2"]];
        assert_eq!(order("a", text), expected);
        assert!(order("b", text).is_empty());
    }
}
