//! Production on one server.

use lurus_spec::prelude::*;

use crate::compiled::{codes, deployed, found};

fn alone() -> Cluster {
    use shop::inventory::production::{hosts, inventory, networks};
    crate::one_host::fitted(shop::system(
        Cluster::new("shop", inventory()).network(networks::LAN),
        &[hosts::NODE_1],
        "shop.example.com",
    ))
}

#[test]
fn the_template_on_one_host_is_refused_until_its_backups_leave_it() {
    let mut cluster = alone();
    assert!(!cluster.development, "`copy` would overwrite it");
    assert_eq!(codes(&deployed(&cluster)), ["L0218"].into());
    for component in &mut cluster.components {
        let component: &mut dyn std::any::Any = component.as_mut();
        if let Some(backups) = component.downcast_mut::<Backups>() {
            *backups = backups
                .clone()
                .offsite(Bucket::new("https://s3.eu-central-1.amazonaws.com", "shop"));
        }
    }
    // A restore from the bucket loses more than the template claims.
    cluster.recovers[0].value = cluster.recovers[0].value.clone().losing("3m");
    assert!(found(&cluster).is_empty());
    assert!(deployed(&cluster).is_empty());
}

#[test]
fn etcd_does_not_shrink_to_one_member() {
    use lurus_spec::plan::Cost;
    let compiled = lurus_spec::compile_plans(&alone()).unwrap();
    let mut workloads = compiled.plans["hosts"].workloads.iter();
    let etcd = workloads.find(|group| group.name.as_str() == "etcd");
    let cost = compiled.record.removal_cost(etcd.unwrap(), 2);
    let Some(Cost::DataDanger(why)) = cost else {
        panic!("{cost:?}");
    };
    // `rollout` refuses also after `etcdctl member remove`, so that is no way out.
    assert!(why.to_string().ends_with(": keep three members"), "{why}");
}
