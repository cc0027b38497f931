//! Two clones set, rotate, change readers, merge and revert at random. A model says which value has to win, and `age` says what is sealed.
//!
//! `SECRETS_SEEDS="3 4 5"` runs other sequences.

use std::collections::BTreeSet;

use super::Laptop;

const NAMES: [&str; 3] = ["MAIL_TOKEN", "FORUM_SESSION", "DATA_KEY"];
const STEPS: usize = 24;
/// The actions below these are commands of Lurus.
const REVERT: usize = 6;
const MERGE: usize = 7;
/// Ways to merge, most of them careless.
const MERGES: [&str; 6] = [
    "git merge --no-edit FETCH_HEAD",
    "git -c merge.conflictStyle=diff3 merge --no-edit FETCH_HEAD || commit",
    "git merge --no-edit -X ours FETCH_HEAD",
    "git merge --no-edit -X theirs FETCH_HEAD",
    "git merge --no-edit --no-ff -s ours FETCH_HEAD",
    "git merge --no-edit FETCH_HEAD || true; git checkout --no-overlay FETCH_HEAD -- secrets; commit",
];

struct Random(u64);

impl Random {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % limit
    }
}

/// What a clone has to have.
#[derive(Clone, Default)]
struct Model {
    values: [String; 3],
    /// For each value, the steps that have led to it.
    steps: [BTreeSet<usize>; 3],
    added: BTreeSet<String>,
    removed: BTreeSet<String>,
}

#[test]
#[ignore = "needs age"]
fn no_order_of_commands_loses_a_value_or_readmits_a_reader() {
    let seeds = std::env::var("SECRETS_SEEDS").unwrap_or_else(|_| "1".to_owned());
    for seed in seeds.split_whitespace() {
        println!("seed {seed}");
        run_random_steps(&mut Random(seed.parse().unwrap()));
    }
}

fn run_random_steps(random: &mut Random) {
    let first = Laptop::first_clone();
    first.add_feature("forum");
    let second = first.colleague();
    // For each guest, their key and every cluster key that it has opened.
    first.ok(&format!(
        "mkdir ~/guests; ln -s ~/guests {}",
        second.home.path().display()
    ));
    let start = Model {
        values: NAMES.map(|name| first.value(name)),
        ..Model::default()
    };
    let (clones, mut models) = ([first, second], [start.clone(), start]);
    for clone in &clones {
        clone.ok("git tag start");
    }
    for step in 0..STEPS {
        // Both clones change something before each merge, which would otherwise mostly be a fast-forward.
        let (who, action) = match step % 4 {
            turn @ (0 | 1) => (turn, random.below(6)),
            2 => (random.below(2), random.below(12).min(REVERT)),
            _ => (random.below(2), MERGE),
        };
        let (clone, other, model) = (&clones[who], models[1 - who].clone(), &mut models[who]);
        let run = |script: &str| {
            println!("{step}: clone {who}: {script}");
            clone.ok(script)
        };
        let guest = model.added.difference(&model.removed).next().cloned();
        match (action, guest) {
            (0 | 1, _) => {
                model.values[0] = format!("token-{step}");
                model.steps[0].insert(step);
                run(&format!(
                    "echo token-{step} | xtask secrets set shop MAIL_TOKEN"
                ));
            }
            (2, _) => {
                clone.deploy();
                run("xtask secrets rotate shop FORUM_SESSION --on hosts --yes");
                assert_ne!(model.values[1], clone.value(NAMES[1]));
                model.values[1] = clone.value(NAMES[1]);
                model.steps[1].insert(step);
            }
            (3 | 4, Some(guest)) => {
                run(&format!("xtask secrets remove-reader shop {guest}"));
                model.removed.insert(guest);
            }
            (3..=5, _) => {
                let guest = format!("guest-{step}");
                run(&format!(
                    "xtask secrets add-reader shop {guest} $(age-keygen | tee ~/guests/{guest} | age-keygen -y)"
                ));
                model.added.insert(guest);
            }
            (REVERT, _) => {
                let skip = random.below(3);
                run(&format!(
                    "for one in $(git rev-list --no-merges -1 --skip {skip} start..); do git revert --no-edit $one || true; done"
                ));
                follow_merge_advice(clone, model, &model.clone(), step, random);
            }
            _ => {
                let (from, merge) = (clones[1 - who].path(""), MERGES[random.below(MERGES.len())]);
                run(&format!("git fetch -q {}; {merge} || true", from.display()));
                follow_merge_advice(clone, model, &other, step, random);
            }
        }
        clone.ok("git add -A; git commit -q --allow-empty -m step; xtask check");
        verify(clone, model);
    }
}

/// Does what the commands advise after git has brought in `other`.
fn follow_merge_advice(
    clone: &Laptop,
    model: &mut Model,
    other: &Model,
    step: usize,
    random: &mut Random,
) {
    let checked = clone.ok("xtask check || echo refused").combined;
    let mut output = match checked.contains("refused\n") {
        true => {
            clone
                .ok("xtask secrets seal shop --yes || echo refused")
                .combined
        }
        false => clone.ok("xtask secrets shop --on hosts").combined,
    };
    let mut takes = String::new();
    for name in NAMES {
        let offers = output
            .lines()
            .filter_map(|line| line.strip_prefix("  --take ")?.split(' ').next());
        let offers: Vec<&str> = offers.filter(|offer| offer.starts_with(name)).collect();
        if !offers.is_empty() {
            takes += &format!(" --take {}", offers[random.below(offers.len())]);
        }
    }
    if !takes.is_empty() {
        output = clone
            .ok(&format!("xtask secrets seal shop --yes{takes}"))
            .combined;
    }
    println!("{checked}{output}");
    assert!(!output.contains("refused\n"));
    for (at, name) in NAMES.into_iter().enumerate() {
        let (now, ours, theirs) = (clone.value(name), &model.values[at], &other.values[at]);
        let was_asked = takes.contains(name);
        if model.steps[at].is_superset(&other.steps[at]) {
            assert!(now == *ours && !was_asked, "{name} went back");
        } else if other.steps[at].is_superset(&model.steps[at]) {
            assert!(now == *theirs && !was_asked, "the newer {name} is lost");
        } else {
            assert!(was_asked || ours == theirs, "nobody has chosen {name}");
            assert!(now == *ours || now == *theirs, "{name} has a third value");
        }
        let is_named = output
            .lines()
            .any(|line| line.starts_with("updated:") && line.contains(name));
        assert!(now == *ours || is_named, "{name} has changed in silence");
        model.values[at] = now;
        model.steps[at].extend(
            other.steps[at]
                .iter()
                .copied()
                .chain(was_asked.then_some(step)),
        );
    }
    model.added.extend(other.added.clone());
    model.removed.extend(other.removed.clone());
    let confirmed = output
        .lines()
        .filter_map(|line| line.strip_prefix("  - ")?.rsplit(' ').next());
    model.removed.extend(confirmed.map(str::to_owned));
}

fn verify(clone: &Laptop, model: &Model) {
    let cluster_key =
        |identity: &str| format!("age -d -i {identity} secrets/shop/cluster-key.age | grep ^AGE-");
    clone.ok(&format!("{} >~/cluster", cluster_key("~/.ssh/id_ed25519")));
    for (name, value) in NAMES.iter().zip(&model.values) {
        clone.ok(&format!(
            "age -d -i ~/cluster secrets/shop/{name}.age >~/plain"
        ));
        let plain = std::fs::read_to_string(clone.home.path().join("plain")).unwrap();
        assert!(
            plain.contains(&format!("\n{name}={value}\n")),
            "another {name} is sealed"
        );
        assert_eq!(clone.value(name), *value);
    }
    for guest in model.added.difference(&model.removed) {
        clone.ok(&format!(
            "key=~/guests/{guest}; {} >~/opened; sort -u -o $key $key ~/opened",
            cluster_key("$key")
        ));
    }
    for guest in &model.removed {
        let opened = format!(
            "find secrets -name '*.age' -exec age -d -i ~/guests/{guest} -o ~/plain {{}} ';' -print"
        );
        assert_eq!(
            clone
                .ok(&opened)
                .assert_prints("no identity matched")
                .stdout,
            "",
            "{guest} can read"
        );
    }
}
