//! What `diff` says that users will feel, beside what the plan of the rollout says.

use std::any::Any;

use lurus_spec::prelude::{Patroni, Redis, Service};

use super::*;
use crate::changes::danger::Consents;
use crate::changes::report::Report;
use crate::check::felt;
use crate::repo::sync::Before;

fn with<C: Any + Clone>(edit: impl Fn(C) -> C) -> Description {
    edited(|mut cluster| {
        for component in &mut cluster.components {
            let component: &mut dyn Any = component.as_mut();
            if let Some(component) = component.downcast_mut::<C>() {
                *component = edit(component.clone());
            }
        }
        cluster
    })
}

#[test]
fn the_comment_and_the_plan_name_the_same_outages_and_switchovers() {
    let deployed = Commit::of(&TEMPLATE).deployed();
    for (new, expected) in [
        (with(|web: Service| web.env("LOG", "debug")), "nothing"),
        (
            with(|cache: Redis| cache.max_memory("256MiB")),
            "cache is down while it restarts",
        ),
        (
            with(|pg: Patroni| pg.max_connections(150)),
            "writes to pg wait a few seconds, in a switchover",
        ),
    ] {
        let (old, tree) = (TEMPLATE.tree(), new.tree());
        let files = old.iter().map(|(path, file)| {
            (
                path.clone(),
                file.text.clone().into_bytes(),
                file.executable,
            )
        });
        let comparison = Before::committed(files)
            .compared(&tree, &new.scope)
            .unwrap();
        let report = Report::of(
            &new,
            &tree,
            &comparison,
            &[],
            &Consents::default(),
            Vec::new(),
            felt,
        );
        let comment = report.comment(&[], None);
        assert!(
            comment.contains(&format!(
                "**What users will feel**\n\n```text\nshop: {expected}\n"
            )),
            "{comment}"
        );
        let commit = Commit::of(&new);
        let plan = commit.plan(&commit.finds(deployed.clone()), &[]);
        for (said, planned) in [("is down", "outage: "), ("writes to", "writes to")] {
            assert_eq!(
                expected.contains(said),
                plan.contains(planned),
                "{expected}\n{plan}"
            );
        }
    }
}
