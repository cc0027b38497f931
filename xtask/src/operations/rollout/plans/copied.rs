//! Rollouts after another tool has copied the files, and has run `docker compose up`.

use std::any::Any;

use lurus_spec::prelude::{Patroni, Service};

use super::*;

#[test]
fn reloads_and_migrations_are_made_up_for() {
    let changed = edited(|mut cluster| {
        for component in &mut cluster.components {
            let component: &mut dyn Any = component.as_mut();
            if let Some(pg) = component.downcast_mut::<Patroni>() {
                *pg = pg.clone().parameter("work_mem", "6MB");
            } else if let Some(web) = component.downcast_mut::<Service>() {
                *web = web.clone().migrate(["true"]);
            }
        }
        cluster
    });
    let (before, after) = (Commit::of(&TEMPLATE).deployed_hosts(), Commit::of(&changed));
    for has_record in [true, false] {
        let mut observed = after.deployed_hosts();
        for (host, facts) in &mut observed.hosts {
            let loaded = &before.hosts[host];
            (facts.is_unfinished, facts.attempted_files) =
                (true, vec![facts.running_files.clone()]);
            facts.loaded_files = Some(Arc::default());
            if has_record {
                (facts.running_files, facts.running_services) = (
                    loaded.running_files.clone(),
                    loaded.running_services.clone(),
                );
                facts.loaded_files = Some(loaded.running_files.clone());
            }
        }
        let (_, stages) = after.stages(&observed, &[]).unwrap();
        let steps = stages.iter().flat_map(|stage| &stage.steps);
        let lines = Vec::from_iter(steps.flat_map(|step| &step.lines));
        let parts = [
            "pg-2 sh -c 'kill -HUP 1'",
            "migrate-web.sh --once",
            "nginx.sh reload",
            "--force-recreate pg",
        ];
        let found = parts.map(|part| lines.iter().any(|line| line.contains(part)));
        assert_eq!(found, [true, true, !has_record, false], "{lines:#?}");
    }
}
