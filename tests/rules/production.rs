//! Production on one server.

use lurus_spec::__private::undeclared_risk;
use lurus_spec::check::check;
use lurus_spec::prelude::*;

use crate::compiled::codes;

fn alone() -> Cluster {
    use shop::inventory::production::{hosts, inventory, networks};
    shop::system(
        Cluster::new("shop", inventory()).network(networks::LAN),
        &[hosts::NODE_1],
        "shop.example.com",
    )
}

pub(crate) fn l0222() -> Cluster {
    let mut cluster = super::site::empty().without_failover();
    let host = [super::site::NODE_1];
    let etcd = cluster.add(Etcd::new("etcd").on(host));
    cluster.add(
        Patroni::new("pg")
            .on(host)
            .etcd(&etcd)
            .database("app")
            .memory_share("50%"),
    );
    cluster
}

#[test]
fn the_template_on_one_host_warns_until_its_backups_leave_it() {
    let mut cluster = alone();
    assert!(!cluster.development, "`copy` would overwrite it");
    let warnings = check(&cluster).unwrap().warnings;
    assert_eq!(codes(&warnings), ["L0222"].into());
    assert!(format!("{warnings:?}").contains("with all its backups"));
    for component in &mut cluster.components {
        let component: &mut dyn std::any::Any = component.as_mut();
        if let Some(backups) = component.downcast_mut::<Backups>() {
            *backups = backups
                .clone()
                .offsite(Bucket::new("https://s3.eu-central-1.amazonaws.com", "shop"));
        }
    }
    assert!(check(&cluster).unwrap().warnings.is_empty());
}

#[test]
fn only_a_disposable_database_is_deployed_without_a_word_on_backups() {
    let risk = undeclared_risk(&l0222().development()).unwrap();
    assert!(risk.starts_with("test has no backups of `pg`"), "{risk}");
    assert_eq!(undeclared_risk(&l0222().disposable()), None);
    assert_eq!(undeclared_risk(&alone().development()), None);
    assert!(check(&l0222().disposable()).unwrap().warnings.is_empty());
}

#[test]
fn a_volume_on_the_only_host_needs_a_backup_too() {
    use shop::inventory::{images, production::hosts};
    let mut cluster = alone();
    let wiki = Service::new("wiki", images::WEB).on([hosts::NODE_1]);
    cluster.add(wiki.memory("32MiB").volume("pages", "/pages", "1GiB"));
    let warnings = format!("{:?}", check(&cluster).unwrap().warnings);
    assert!(
        warnings.contains("add `.of(&wiki)` to `backups`"),
        "{warnings}"
    );
}

#[test]
fn etcd_does_not_shrink_to_one_member() {
    use lurus_spec::plan::Cost;
    let compiled = lurus_spec::ir::compile_plans(&alone()).unwrap();
    let mut workloads = compiled.plans["hosts"].workloads.iter();
    let etcd = workloads.find(|group| group.name.as_str() == "etcd");
    let cost = compiled.record.left(etcd.unwrap(), 2);
    let Some(Cost::DataDanger(why)) = cost else {
        panic!("{cost:?}");
    };
    // `rollout` refuses also after `etcdctl member remove`, so that is no way out.
    assert!(why.to_string().ends_with(": keep three members"), "{why}");
}
