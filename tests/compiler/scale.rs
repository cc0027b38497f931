//! The description of `lurus new`: how much a small change touches, and what happens when its site grows.

use std::any::Any;
use std::collections::BTreeSet;

use lurus_spec::Compiled;
use lurus_spec::component::Component;
use lurus_spec::file_tree::File;
use lurus_spec::model::{Described as _, Host, ImagePin, Network};
use lurus_spec::plan::Cost;
use lurus_spec::prelude::*;

use crate::compiled::{compiled, found, read};

/// A site with so many hosts, and their handles.
pub(crate) fn site(hosts: u16) -> (Inventory, Vec<HostRef>) {
    let names = (1..=hosts).map(|number| HostRef::new(format!("node-{number}").leak()));
    let names: Vec<HostRef> = names.collect();
    let hosts = (11_u16..).zip(&names).map(|(number, host)| {
        let [high, low] = number.to_be_bytes();
        Host::new(host.host_name(), 16, size!("64GiB"), size!("500GiB"))
            .at(name!("lan"), Ip::new(10, 0, high, low))
    });
    let network = Network::new(name!("lan"), cidr!("10.0.0.0/16"), ip!("10.0.0.1"));
    let images = shop::inventory::production::inventory().images().to_vec();
    (
        Inventory::new(vec![network], hosts.collect(), images),
        names,
    )
}

/// Production on so many hosts, with a database that has connections for 1,000 instances.
fn shop(hosts: u16) -> Cluster {
    let ((inventory, hosts), lan) = (site(hosts), NetworkRef::new("lan"));
    let cluster = Cluster::new("shop", inventory).network(lan).trusts(lan);
    let cluster = shop::system(cluster, &hosts, "shop.example.com");
    edited(cluster, |pg: Patroni| {
        pg.max_connections(2100).memory("24GiB")
    })
}

fn on_hosts(hosts: u16) -> Compiled {
    compiled(&shop(hosts).without_target("local"))
}

pub(crate) fn edited<C: Component + Clone>(mut cluster: Cluster, edit: impl Fn(C) -> C) -> Cluster {
    for component in &mut cluster.components {
        if let Some(own) = (&**component as &dyn Any).downcast_ref::<C>() {
            *component = Box::new(edit(own.clone()));
        }
    }
    cluster
}

/// The files that are new or different.
fn changed_files<'a>(before: &Compiled, after: &'a Compiled) -> Vec<(&'a str, &'a File)> {
    let files = after.tree.iter();
    let files = files.filter(|(path, file)| {
        before
            .tree
            .get(path)
            .is_none_or(|old| old.text != file.text)
    });
    files.map(|(path, file)| (path.as_str(), file)).collect()
}

#[test]
fn a_tag_or_a_variable_changes_only_compose_files_and_the_settings() {
    let variable = |cluster| edited(cluster, |web: Service| web.env("LOG_LEVEL", "debug"));
    let tag = |mut cluster: Cluster| {
        let site = &cluster.inventory;
        let mut images = site.images().to_vec();
        images.retain(|pin| pin.name.as_str() != "web");
        images.push(ImagePin::new(name!("web"), image!("busybox:1.99.0")));
        let range = site.local_range(&name!("lan")).unwrap().clone();
        cluster.inventory = Inventory::new(site.networks().to_vec(), site.hosts().to_vec(), images)
            .with_local_range(name!("lan"), range);
        cluster
    };
    let before: Vec<Compiled> = shop::clusters().iter().map(compiled).collect();
    for edit in [variable, tag] {
        let after = shop::clusters().into_iter().map(|one| compiled(&edit(one)));
        let after: Vec<Compiled> = after.collect();
        let files = before
            .iter()
            .zip(&after)
            .flat_map(|(a, b)| changed_files(a, b));
        let paths: Vec<&str> = files.map(|(path, _)| path).collect();
        assert_eq!(paths.len(), 8, "{paths:#?}");
    }
}

#[test]
fn connection_files_are_written_on_request() {
    let mut cluster = shop::clusters().remove(1);
    let before = compiled(&cluster);
    cluster.connection_files(&Service::new("web", ImageRef::new("web")).reference());
    let after = compiled(&cluster);
    let paths: Vec<&str> = changed_files(&before, &after)
        .iter()
        .map(|it| it.0)
        .collect();
    let expected = [
        "shop-staging/hosts/staging/connections/web.env",
        "shop-staging/hosts/staging/connections/web.yml",
        "shop-staging/local/connections/web.env",
        "shop-staging/local/connections/web.yml",
        "shop-staging/settings.txt",
    ];
    assert_eq!(paths, expected);
}

/// The fourth host becomes a time server, the tenth sorts before the second, and with the 51st the names move into a shared file.
#[test]
fn one_more_host_restarts_nothing_on_the_others() {
    for hosts in [4, 10, 51] {
        let (before, after) = (on_hosts(hosts - 1), on_hosts(hosts));
        let mut files = changed_files(&before, &after);
        files.retain(|(path, _)| !path.contains(&format!("/node-{hosts}/")));
        assert!(!files.is_empty());
        // The cost of this file depends on the key.
        let without_access = |text: &str| -> BTreeSet<String> {
            let lines = text.lines().filter(|line| !line.contains("- \"hostssl "));
            lines.map(str::to_owned).collect()
        };
        for (path, file) in files {
            let cost = &file.impact.cost;
            match path.ends_with("/patroni.yml") {
                true => assert_eq!(
                    without_access(&file.text),
                    without_access(read(&before, path))
                ),
                false => assert!(
                    matches!(cost, Cost::Nothing | Cost::Reload(_)),
                    "{path}: {cost:?}"
                ),
            }
        }
    }
}

#[test]
fn a_thousand_hosts_get_one_error_about_local() {
    let report = found(&shop(1000));
    assert_eq!(report.errors(), 1, "{report:#?}");
    assert!(format!("{report:?}").contains(".without_target("));
}

#[test]
fn a_thousand_hosts_take_no_more_bytes_each_than_a_hundred() {
    let (small, large) = (on_hosts(100), on_hosts(1000));
    let bytes = |compiled: &Compiled, folder: &str| -> usize {
        let files = compiled.tree.iter();
        let inside = files.filter(|(path, _)| path.as_str().starts_with(folder));
        inside.map(|(_, file)| file.text.len()).sum()
    };
    assert!(bytes(&large, "shop/") <= 10 * bytes(&small, "shop/"));
    let [before, after] = [&small, &large].map(|one| bytes(one, "shop/hosts/node-77/"));
    // The firewall has a few more ranges.
    assert!(0 < before && after < before + 500, "{before}, {after}");
    assert_eq!(bytes(&large, "shop/local/"), 0);
    let nginx = read(&large, "shop/hosts/node-1/config/edge-1/nginx/nginx.conf");
    assert!(nginx.contains("zone web.http 2048k;"));
}
