//! What a claim with exceptions means for each site, and what the runbook says about a service with a volume.

use lurus_spec::check::loss::time::explain_failover;
use lurus_spec::prelude::*;

use crate::compiled::{compiled, read};
use crate::rules::site::{NODE_2, NODE_3, NODES, ready_for_backups};

/// `main` has a volume on the second host, and `worker` calls it.
fn chat(has_backup: bool) -> Cluster {
    let mut cluster = ready_for_backups([]);
    let service = |name: &str, port: u16| {
        let service = Service::new(name, ImageRef::new("app")).user(1000);
        service.on(NODES).port("http", port)
    };
    let main = service("main", 8100).on([NODE_2]);
    let main = cluster.add(main.volume("media", "/data", "1GiB"));
    let worker = cluster.add(service("worker", 8200).env("MAIN", main.url()));
    let pages = cluster.add(service("pages", 8300).env("MAIN", main.url().optional()));
    let site = |name: &str| VirtualHost::new(format!("{name}.example.com"));
    let edge = cluster.add(
        Nginx::new("edge")
            .on(NODES)
            .certificate(Certificate::new("web").covers("*.example.com"))
            .serves(site("chat").route("/", worker.http()))
            .serves(site("docs").route("/", pages.http()))
            .serves(
                site("www")
                    .route("/", pages.http())
                    .route("/media/", main.http()),
            ),
    );
    let mut loss = Loss::of(1)
        .hosts()
        .except(&main)
        .except(&worker)
        .except(&edge);
    if has_backup {
        let backups = Backups::new("backups").on([NODE_3]).of(&main);
        loss = loss.except(&cluster.add(backups));
    }
    cluster.survives(loss)
}

#[test]
fn a_claim_says_which_host_takes_a_site_down() {
    let cluster = chat(false);
    assert_eq!(
        Vec::from_iter(explain_failover(&cluster).lines()),
        [
            "chat.example.com is down while node-2 is: the claim excepts main",
            "www.example.com is down for /media/ while node-2 is: the claim excepts main",
        ]
    );
    let compiled = compiled(&cluster);
    let facts = read(&compiled, "test/guarantees.txt");
    let line = "edge/chat.example.com survival: notes that it is down while node-2 is  # the claim excepts main";
    assert!(facts.contains(line), "{facts}");
    assert!(!facts.contains("docs.example.com survival"), "{facts}");
}

#[test]
fn the_runbook_of_a_service_with_a_volume_leads_to_its_restore() {
    let page = |has_backup, name: &str| {
        let path = format!("test/book/hosts/components/{name}.md");
        read(&compiled(&chat(has_backup)), &path).to_owned()
    };
    let main = page(true, "main");
    assert!(main.contains("from the newest backup of backups"), "{main}");
    assert!(!main.contains("put another host first") && !main.contains("any instance"));
    assert!(page(false, "main").contains("have no backup"));
}
