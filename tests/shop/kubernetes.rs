//! The template with the line that adds `k3s`, for `tests/cluster/kubernetes/kubectl.sh`.
//!
//! Stage 0 changes nothing else. From stage 1 on it has the tutorial's application, whose release is the variable `RELEASE`.
//! Stage 2 adds everyday edits. With `MIGRATION`, that is the migration's shell command, and with `CRASHES`, the application exits.
//! `NAMED` gives its instances names, so that it is a StatefulSet. `STORAGE_CLASS` replaces `local-path`.

use lurus::authoring::Described as _;
use lurus::prelude::*;
use shop::inventory::production::hosts::ALL;

use crate::variants::edit;
use crate::{template, tutorial, variable};

pub(crate) fn clusters(stage: u8) -> Vec<Cluster> {
    let clusters = template().into_iter().map(|cluster| {
        let class = variable::<String>("STORAGE_CLASS");
        let mut cluster = cluster
            .target("k3s")
            .storage_class(class.as_deref().unwrap_or("local-path"));
        if stage > 0 && !cluster.development {
            cluster = with_release(cluster);
        }
        if stage > 1 && !cluster.development {
            change(&mut cluster);
        }
        cluster
    });
    clusters.collect()
}

fn with_release(shop: Cluster) -> Cluster {
    let set = |name| variable::<String>(name).filter(|text| !text.is_empty());
    // Like Alembic, the migration refuses a schema that is newer than its release.
    let migration = r#"psql "$DATABASE_URL" -c "CREATE TABLE IF NOT EXISTS runs (release int)" &&
        [ "$(psql "$DATABASE_URL" -Atc "SELECT count(*) FROM runs WHERE release > $RELEASE")" = 0 ] &&
        psql "$DATABASE_URL" -c "INSERT INTO runs VALUES ($RELEASE)""#;
    let migration = set("MIGRATION").unwrap_or_else(|| migration.replace('\n', " "));
    let release = set("RELEASE").expect("the test sets it");
    let mut shop = tutorial::with_application(shop, &release, &migration);
    edit(&mut shop, |mut web: Service| {
        web = web
            .timeout("10s")
            .setup(["sh", "-c", "echo $RELEASE > /var/lib/postgresql/setup"]);
        if set("NAMED").is_some() {
            web = web.env("NAME", Own::Name);
        }
        if set("MIGRATION").is_some() {
            web = web.migrate_timeout("10s");
        }
        match set("CRASHES") {
            Some(_) => web.command(["false"]),
            None => web,
        }
    });
    // The last release's template has this call.
    if set("FORMER").is_none() {
        edit(&mut shop, |edge: Nginx| edge.compress());
    }
    shop
}

fn change(shop: &mut Cluster) {
    let web = Service::new("web", ImageRef::new("web")).reference();
    let site = VirtualHost::new("shop.example.com").route("/", web.http());
    edit(shop, |_: Nginx| {
        Nginx::new("edge")
            .on(ALL)
            .acme(Certificate::new("web").covers("shop.example.com"))
            .hsts("1d")
            .serves(site.clone().deny("/admin"))
    });
    edit(shop, |pg: Patroni| {
        pg.parameter("work_mem", "6MB").max_connections(150)
    });
    edit(shop, |alerts: Alertmanager| {
        alerts.receiver(Receiver::webhook("on-call", "http://10.42.11.250:9099/"))
    });
    let report = Service::new("report", ImageRef::new("web")).on([ALL[0]]);
    let report = shop.add(
        report
            .user(10001)
            .memory("32MiB")
            .command(["true"])
            .schedule("03:00"),
    );
    for claim in &mut shop.survives {
        claim.value = claim.value.clone().except(&report);
    }

    let before = &shop.inventory;
    let mut hosts = before.hosts().to_vec();
    for host in &mut hosts {
        host.disk = size!("104GiB");
    }
    shop.inventory = Inventory::new(before.networks().to_vec(), hosts, before.images().to_vec());
}
