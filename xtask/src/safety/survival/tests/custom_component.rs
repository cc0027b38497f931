//! A user's component without volumes or clients, of which the checker knows only what it declares.

use lurus_spec::authoring::*;

use super::{ALL, empty_cluster, needs_one_of, restart};

/// Signers, of which a request needs some.
#[derive(Component, Clone, Debug)]
#[component(kind = "signer")]
struct Signer {
    meta: Meta,
    /// How many have to sign.
    #[option(default = "any", cost = "restart", plain)]
    threshold: Option<Setting<u32>>,
}

const MEMORY: Size = Size::mib(64);
/// Any that the inventory has.
const IMAGE: &str = "consul";

impl Component for Signer {
    fn declare(&self, site: &Site<'_>) -> Declaration {
        let meta = &self.meta;
        let signers = Group::new(meta.name.value.clone(), place(meta, site, MEMORY, &[]));
        let survival = self.threshold.iter().map(|threshold| Survival {
            minimum: threshold.value as usize,
            ..Survival::any("enough signers", signers.member_names())
        });
        Declaration {
            image: Some(IMAGE),
            survival: survival.collect(),
            groups: vec![signers],
            ..Declaration::default()
        }
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        let meta = &self.meta;
        vec![Workload {
            command: vec!["sign".into()],
            health: Some(Health::command(["true"], Duration::secs(30))),
            ..lowering.workload(meta, &meta.name.value, IMAGE, Resources::of(meta, MEMORY))
        }]
    }
}

#[test]
fn the_checker_follows_its_declaration() {
    let mut cluster = empty_cluster();
    cluster.add(Signer::new("unsaid").on(ALL));
    for (name, threshold) in [("one", 1_u32), ("two", 2), ("all", 3)] {
        cluster.add(Signer::new(name).on(ALL).threshold(threshold));
    }
    let plan = &lurus_spec::compile(&cluster).unwrap().plans["hosts"];
    let notes = |name, down| restart(plan, name, down, false).unwrap();

    needs_one_of(plan, "two-1", "two-2", "two needs enough signers (2 of 3)");
    assert!(notes("all-1", "").starts_with("outage: all needs enough signers (3 of 3)"));
    assert_eq!(notes("one-1", "one-2"), "");
    assert!(notes("one-1", "one-2 one-3").starts_with("outage: "));
    assert_eq!(notes("unsaid-1", "unsaid-2"), "");
    assert!(notes("unsaid-1", "unsaid-2 unsaid-3").starts_with("outage: "));
}
