//! A team's own component with procedures. Its programs are shell lines, which the tests' `docker` and `kubectl` run in their folder.

use lurus_spec::authoring::*;
use lurus_spec::plan::Details;

/// Keeps a ledger.
#[derive(Component, Clone, Debug)]
#[component(kind = "ledger")]
pub(crate) struct Ledger {
    meta: Meta,
}

const MEMORY: Size = Size::mib(64);

impl Component for Ledger {
    fn declare(&self, site: &Site<'_>) -> Declaration {
        let members = place(&self.meta, site, MEMORY, &[]);
        Declaration {
            image: Some("redis"),
            groups: vec![Group::new(self.meta.name.value.clone(), members)],
            ..Declaration::default()
        }
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        let meta = &self.meta;
        let line = |text: &str| Some(["sh", "-c", text].map(Text::from).to_vec());
        vec![Workload {
            leads: line("grep -q $MEMBER primary"),
            switchover: line("[ -e stubborn ] || echo ledger-1 >primary"),
            ..lowering.workload(
                meta,
                &meta.name.value,
                "ledger",
                Resources::of(meta, MEMORY),
            )
        }]
    }

    fn lower_details(&self, _lowering: &Lowering<'_>, details: &mut Details) {
        details.automate(
            &self.meta.name.value,
            include_str!("ledger.md"),
            &BTreeMap::<String, String>::new(),
        );
    }
}
