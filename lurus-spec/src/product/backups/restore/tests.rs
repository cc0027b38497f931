use crate::component::Cluster;
use crate::fixture::{NODES, plan};
use crate::literal::Name;
use crate::model::{Described as _, ImageRef};
use crate::plan::{Procedure, checked};
use crate::product::backups::tests::{PGBACKREST_IMAGE, full_cluster};
use crate::product::backups::{Backups, Bucket};
use crate::product::service::Service;

fn with_volumes(change: impl FnOnce(Backups) -> Backups) -> Cluster {
    let web = Service::new("web", ImageRef::new("app"))
        .on([NODES[0]])
        .user(1000)
        .volume("uploads", "/app/uploads", "1GiB");
    let mut cluster = full_cluster(PGBACKREST_IMAGE, |backups| {
        change(backups.of(&web.reference()).disk("30GiB"))
    });
    cluster.add(web);
    cluster
}

/// The template has its own copy of these steps.
#[test]
fn the_site_checks_its_backups_as_the_rest_of_the_runbook_does() {
    let bucket = || Bucket::new("https://s3.example.com", "backups");
    for cluster in [
        with_volumes(|backups| backups),
        with_volumes(|backups| backups.s3(bucket())),
        with_volumes(|backups| backups.offsite(bucket())),
    ] {
        let plan = plan(&cluster, "hosts");
        let all: &[Procedure] = &plan.operations[&checked::<Name>("backups")];
        let steps = |id: &str| &all.iter().find(|one| one.id == id).unwrap().steps;
        for step in steps("made") {
            assert!(steps("site-lost").contains(step), "{step:?}");
        }
    }
}
