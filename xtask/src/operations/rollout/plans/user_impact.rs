//! What `diff` says that users will feel, beside what the plan of the rollout says.

use std::any::Any;

use lurus_spec::prelude::{Certificate, ImageRef, Nginx, Patroni, Redis, Service, VirtualHost};

use super::*;
use crate::changes::Disruption;
use crate::changes::danger::Consents;
use crate::changes::report::Report;
use crate::repo::sync::Baseline;
use crate::safety::user_impact;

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
    let deployed = Commit::of(&TEMPLATE).deployed_hosts();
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
        let comparison = Baseline::from_commit(files)
            .compare_with_diffs(&tree, &new.scope)
            .unwrap();
        let report = Report::of(
            &new,
            &tree,
            &comparison,
            &[],
            &Consents::default(),
            Vec::new(),
            user_impact,
        );
        let comment = report.comment(&[], None);
        assert!(
            comment.contains(&format!(
                "**What users will feel**\n\n```text\nshop: {expected}\n"
            )),
            "{comment}"
        );
        let commit = Commit::of(&new);
        let plan = commit.plan(&commit.observe_hosts_of(deployed.clone()), &[]);
        for (said, planned) in [("is down", "outage: "), ("writes to", "writes to")] {
            assert_eq!(
                expected.contains(said),
                plan.contains(planned),
                "{expected}\n{plan}"
            );
        }
    }
}

#[test]
fn an_outage_follows_the_calls_between_services() {
    let described = edited(|mut cluster| {
        let hosts = cluster.components[0].meta().hosts().to_vec();
        let service = |name: &str, port: u16| {
            let service = Service::new(name, ImageRef::new("web")).memory("32MiB");
            service.on(hosts.iter().copied().take(1)).port("http", port)
        };
        cluster.survives.clear();
        let queue = Redis::new("queue").on(hosts.iter().copied().skip(1).take(1));
        let queue = cluster.add(queue.max_memory("32MiB").may_be_lost("a test"));
        let main = service("main", 7100).env("QUEUE", queue.url());
        let main = cluster.add(main.env("QUEUE_CA", queue.url().ca_file()));
        let sync = cluster.add(service("sync", 7200).env("MAIN", main.url()));
        cluster.add(service("push", 7300).env("SYNC", sync.url()));
        let copes = cluster.add(service("copes", 7400).env("MAIN", main.url().optional()));
        let site = |name: &str| VirtualHost::new(format!("{name}.example.org"));
        for component in &mut cluster.components {
            let component: &mut dyn Any = component.as_mut();
            if let Some(edge) = component.downcast_mut::<Nginx>() {
                *edge = edge
                    .clone()
                    .certificate(Certificate::new("org").covers("*.example.org"))
                    .serves(site("chat").route("/", sync.http()))
                    .serves(site("docs").route("/", copes.http()))
                    .serves(
                        site("www")
                            .route("/", copes.http())
                            .route("/media/", main.http()),
                    );
            }
        }
        cluster
    });
    let restart = |member: &str| {
        let disturbance = Disruption {
            restarted: [member.to_owned()].into(),
            ..Disruption::default()
        };
        user_impact(&described.compiled[0].plans["hosts"], &disturbance).join("; ")
    };
    let sites = "requests to chat.example.org, www.example.org (/media/) can fail";
    assert_eq!(
        restart("main-1"),
        format!(
            "main is down while it restarts; push, sync can fail too, because they need what is down; {sites}"
        )
    );
    assert_eq!(
        restart("queue-1"),
        format!(
            "queue is down while it restarts; main, push, sync can fail too, because they need what is down; {sites}"
        )
    );
    assert_eq!(restart("push-1"), "push is down while it restarts");
}
