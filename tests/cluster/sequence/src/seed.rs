//! Makes a list from a seed. Pairs of an operation and a disturbance that no committed list has come first.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::Result;
use fastrand::Rng;
use fs_err as fs;

use crate::step::{Operation, Step, parse_list};

const OPERATIONS: [&str; 21] = [
    "upgrade",
    "release",
    "bad-release",
    "options",
    "revert",
    "grow",
    "shrink",
    "replace HOST",
    "move HOST",
    "rotate PG_APP_PASSWORD",
    "rotate passwords",
    "rotate certificates",
    "rotate ca",
    "restart pg",
    "reboot HOST",
    "switchover",
    "backup",
    "restore table",
    "restore database",
    "restore store",
    "copy",
];

const DISTURBANCES: [&str; 9] = [
    "",
    ", killed at WHEN",
    ", lost-answer at WHEN",
    ", host-returns HOST at WHEN",
    ", host-lost HOST at WHEN",
    ", frozen standby at start",
    ", unready HOST at start",
    ", other-clone at WHEN",
    ", reverted at WHEN",
];

/// What the committed lists say about pairs.
#[derive(Default)]
pub(crate) struct KnownPairs {
    tried: BTreeSet<(String, String)>,
    /// A run ends at its first failure, so these would hide all later steps.
    failing: BTreeSet<(String, String)>,
}

impl KnownPairs {
    pub(crate) fn read(folder: &Path) -> Result<Self> {
        let failing = lists_in(&folder.join("failing"))?;
        let last_steps = failing.iter().filter_map(|list| list.last());
        Ok(Self {
            tried: lists_in(folder)?
                .iter()
                .flatten()
                .flat_map(Step::pairs)
                .collect(),
            failing: last_steps.flat_map(Step::pairs).collect(),
        })
    }

    fn is_failing(&self, step: &Step) -> bool {
        let undisturbed = (pair(step).0, String::new());
        self.failing.contains(&pair(step)) || self.failing.contains(&undisturbed)
    }
}

/// The steps of a seed have at most one disturbance.
fn pair(step: &Step) -> (String, String) {
    step.pairs().swap_remove(0)
}

fn lists_in(folder: &Path) -> Result<Vec<Vec<Step>>> {
    let mut lists = Vec::new();
    // Git keeps no empty folder.
    for entry in fs::read_dir(folder).into_iter().flatten() {
        let path = entry?.path();
        if path.extension().is_some_and(|ending| ending == "txt") {
            lists.push(parse_list(&fs::read_to_string(path)?)?);
        }
    }
    Ok(lists)
}

/// A start, `length` steps, and the end of a long run.
pub(crate) fn generate_list(seed: u64, length: usize, mut known: KnownPairs) -> String {
    let mut random = Rng::with_seed(seed);
    let is_upgrade = random.bool();
    let mut lines = vec![
        if is_upgrade {
            "start-released"
        } else {
            "start"
        }
        .to_owned(),
    ];
    let (mut hosts, mut hosts_before_edit) = (3, None);
    for number in 0..length {
        let mut steps = all_pairs(&mut random);
        steps.retain(|step| {
            let operation = &step.operation;
            (*operation == Operation::Upgrade) == (is_upgrade && number == 0)
                && (*operation != Operation::Grow || hosts == 3)
                && (*operation != Operation::Shrink || hosts == 5)
                && (*operation != Operation::Revert || hosts_before_edit.is_some())
        });
        random.shuffle(&mut steps);
        steps.sort_by_key(|step| (known.is_failing(step), known.tried.contains(&pair(step))));
        let step = steps.swap_remove(0);
        let is_undone = pair(&step).1 == "reverted" || step.operation == Operation::BadRelease;
        if step.operation.is_edit() && !is_undone {
            let before = hosts_before_edit.replace(hosts);
            hosts = match pair(&step).0.as_str() {
                "grow" => 5,
                "shrink" => 3,
                "revert" => before.unwrap_or(hosts),
                _ => hosts,
            };
        }
        known.tried.insert(pair(&step));
        lines.push(step.text);
    }
    lines.extend((1..=hosts).map(|place| format!("idle, host-returns {place} at start")));
    lines.push("rebuild\n".to_owned());
    lines.join("\n")
}

fn all_pairs(random: &mut Rng) -> Vec<Step> {
    let mut steps = Vec::new();
    for operation in OPERATIONS {
        for disturbance in DISTURBANCES {
            // With the same host in both places, the cluster never lacks two.
            let is_standby = random.bool() || disturbance.contains("standby");
            let line = format!("{operation}{disturbance}")
                .replace("HOST", if is_standby { "standby" } else { "primary" })
                .replace("WHEN", &format!("{}%", random.u8(1..10) * 10));
            let is_gone = operation.starts_with("replace") && disturbance.ends_with("start");
            steps.extend(Step::parse(&line).ok().filter(|_| !is_gone));
        }
    }
    steps
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_gives_one_list_of_untried_pairs() {
        assert!(
            !KnownPairs::read(Path::new("sequence/lists"))
                .unwrap()
                .tried
                .is_empty()
        );
        let steps = parse_list(include_str!("../lists/interruptions.txt")).unwrap();
        let known = || KnownPairs {
            tried: steps.iter().flat_map(Step::pairs).collect(),
            ..KnownPairs::default()
        };
        let text = generate_list(7, 12, known());
        assert_eq!(text, generate_list(7, 12, known()));
        assert_ne!(text, generate_list(8, 12, known()));
        let mut seen = known();
        for step in &parse_list(&text).unwrap()[1..=12] {
            let is_new = seen.tried.insert(pair(step));
            assert!(is_new && !seen.is_failing(step), "{}", step.text);
        }
    }
}
