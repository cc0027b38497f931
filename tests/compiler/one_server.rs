//! The template on one server of 8 GiB, edited by hand for an application with uploads.

use std::any::Any;

use lurus_spec::authoring::Described as _;
use lurus_spec::prelude::*;

use crate::compiled::{compiled, read};

fn edit<T: Any + Clone>(cluster: &mut Cluster, change: impl Fn(T) -> T) {
    for component in &mut cluster.components {
        let component: &mut dyn Any = component.as_mut();
        if let Some(component) = component.downcast_mut::<T>() {
            *component = change(component.clone());
        }
    }
}

fn template(hosts: usize) -> Cluster {
    let all = shop::inventory::production::inventory();
    let inventory = Inventory::new(
        all.networks().to_vec(),
        all.hosts()[..hosts].to_vec(),
        all.images().to_vec(),
    );
    let lan = NetworkRef::new("lan");
    let cluster = Cluster::new("shop", inventory).network(lan).trusts(lan);
    let hosts = &shop::inventory::production::hosts::ALL[..hosts];
    let cluster = shop::system(cluster, hosts, "shop.example.com").without_target("local");
    match hosts.len() {
        1 => crate::one_host::fitted(cluster),
        _ => cluster,
    }
}

/// Two instances of 1 GiB, uploads and an off-site copy.
fn with_uploads(mut cluster: Cluster) -> Cluster {
    edit(&mut cluster, |web: Service| {
        web.on([HostRef::new("node-1")])
            .replicas(2)
            .memory("1GiB")
            .user(1000)
            .volume("uploads", "/app/uploads", "10GiB")
            .instances_share_volumes()
    });
    edit(&mut cluster, |backups: Backups| {
        backups
            .of(&Service::named("web"))
            .offsite(Bucket::new("https://s3.example.com", "shop-offsite"))
            .survives_break_in()
    });
    cluster.recovers[0].value = cluster.recovers[0].value.clone().losing("3m");
    cluster
}

fn with_claim(cluster: Cluster) -> Cluster {
    let claim = Recovery::to(&Backups::new("backups").reference()).of(&Service::named("web"));
    cluster.recovers(claim.losing("10h").within("30m"))
}

fn with_smaller_stores(mut cluster: Cluster) -> Cluster {
    edit(&mut cluster, |pg: Patroni| {
        pg.memory("1280MiB").max_connections(100).disk("30GiB")
    });
    edit(&mut cluster, |etcd: Etcd| etcd.memory("256MiB"));
    edit(&mut cluster, |cache: Redis| cache.max_memory("64MiB"));
    cluster
}

#[track_caller]
fn assert_errors(cluster: &Cluster, expected: &[&str]) {
    let report = lurus_spec::compile_plans(cluster).err().unwrap_or_default();
    let errors = report
        .iter()
        .filter(|finding| finding.severity == lurus_spec::report::Severity::Error);
    let mut codes = Vec::from_iter(errors.map(|finding| finding.code.unwrap().as_str()));
    codes.sort_unstable();
    assert_eq!(codes, expected, "{report:#?}");
}

#[test]
fn two_large_instances_fit_and_have_one_volume() {
    let shop = compiled(&with_smaller_stores(with_claim(with_uploads(template(1)))));
    let compose = read(&shop, "shop/hosts/node-1/docker-compose.yml");
    assert_eq!(compose.matches("web-1-uploads:/app/uploads").count(), 2);
    assert!(!compose.contains("web-2-uploads"));
}

#[test]
fn memory_and_disk_are_reported_together() {
    assert_errors(&with_claim(with_uploads(template(1))), &["L0501", "L0510"]);
}

#[test]
fn uploads_that_lag_by_hours_need_a_claim_of_their_own() {
    assert_errors(&with_smaller_stores(with_uploads(template(1))), &["L0216"]);
}

#[test]
fn instances_share_a_volume_only_on_request() {
    let mut cluster = template(1);
    edit(&mut cluster, |web: Service| {
        web.volume("db", "/app/db", "1GiB")
    });
    assert_errors(&cluster, &["L1220"]);
}

#[test]
fn the_same_description_grows_to_three_hosts() {
    let mut cluster = with_smaller_stores(with_claim(with_uploads(template(3))));
    let claim = &mut cluster.survives[0].value;
    *claim = claim
        .clone()
        .except(&Service::named("web"))
        .except(&Nginx::new("edge").reference());
    assert_errors(&cluster, &[]);
}
