//! Tests of major versions.

use crate::component::Cluster;
use crate::fixture::{DATA, NODES, inventory_with, on_single_host, plan};
use crate::literal::Image;
use crate::plan::{Plan, checked};
use crate::product::etcd::Etcd;
use crate::product::haproxy::HaProxy;
use crate::product::postgres::patroni::Patroni;
use crate::product::postgres::patroni::major::UPGRADES;

fn image(tag: &str) -> Image {
    let image = format!("ghcr.io/lurus/patroni:{tag}").parse();
    image.expect("an image")
}

/// The plan of members whose image has this tag, and is built on this image.
fn plan_with_image(tag: &str, postgres: &str) -> Plan {
    let patroni = image(tag).to_string();
    let inventory = inventory_with(&[("patroni", patroni.as_str()), ("postgres", postgres)]);
    let cluster = Cluster::new("test", inventory).network(DATA).trusts(DATA);
    let mut cluster = on_single_host(cluster);
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    plan(&cluster, "hosts")
}

/// The files of the members, and the identifiers of their procedures.
fn names(plan: &Plan) -> (Vec<String>, Vec<String>) {
    let mut workloads = plan.workloads.iter();
    let members = workloads.find(|workload| workload.name.as_str() == "pg");
    let folders = &members.expect("a workload of Patroni").config;
    let files = folders.iter().flat_map(|folder| &folder.files);
    let procedures = &plan.operations[&checked("pg")];
    (
        files.map(|file| file.name.to_string()).collect(),
        procedures
            .iter()
            .map(|procedure| procedure.id.clone())
            .collect(),
    )
}

#[test]
fn members_get_the_program_with_the_image_that_needs_it() {
    let upgrade = "upgrade".to_owned();
    let (files, procedures) = names(&plan_with_image("4.1.6-pg17", "postgres:17.12-bookworm"));
    assert!(!files.contains(&"major.py".to_owned()), "{files:?}");
    assert!(!procedures.contains(&upgrade), "{procedures:?}");
    let (files, procedures) = names(&plan_with_image(
        "4.1.6-pg17-from16",
        "postgres:17.12-bookworm",
    ));
    assert!(files.contains(&"major.py".to_owned()), "{files:?}");
    assert!(procedures.contains(&upgrade), "{procedures:?}");
}

#[test]
fn an_image_without_the_programs_of_the_data_is_refused() {
    let refuses = |name: &str, before: &str, after: &str| {
        let mut upgrades = UPGRADES.iter();
        upgrades.any(|upgrade| upgrade.image == name && upgrade.refuses(before, after))
    };
    let [old, new, both] =
        ["4.1.6-pg16", "4.1.6-pg17", "4.1.6-pg17-from16"].map(|tag| image(tag).to_string());
    assert!(refuses("patroni", &old, &new));
    assert!(!refuses("patroni", &old, &both));
    assert!(!refuses("patroni", &both, &new));
    assert!(refuses("patroni", &both, &old));
    let [old, new] = ["postgres:16.16-bookworm", "postgres:17.12-bookworm"];
    assert!(!refuses("postgres", old, new));
}
