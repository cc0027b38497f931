//! What a component of one's own can do with the details of a plan, and the findings for its mistakes.

use lurus::authoring::*;
use lurus::compile;
use lurus::plan::Details;
use lurus::product::service::Service;

use crate::pinger::Pinger;
use crate::{HOSTS, file, inventory, titles, yaml};

const IMAGE: ImageRef = ImageRef::new("memcached");

fn cluster() -> Cluster {
    let data = NetworkRef::new("data");
    let mut cluster = Cluster::new("site", inventory())
        .network(data)
        .trusts(data)
        .disposable();
    cluster.add(Pinger::new("pinger").on([HOSTS[0]]).image(IMAGE));
    cluster
}

#[track_caller]
fn refused(cluster: &Cluster, expected: &[&str]) {
    let found = titles(&compile(cluster).map(drop).unwrap_err()).join("\n");
    for title in expected {
        assert!(found.contains(title), "{title} is not in:\n{found}");
    }
}

#[test]
fn it_gets_its_capability_and_its_file() {
    let compiled = compile(&cluster()).unwrap();
    for (folder, compose) in [
        ("site/hosts/node-1", "docker-compose.yml"),
        ("site/local", "docker-compose.pinger.yml"),
    ] {
        let compose = yaml(file(&compiled, &format!("{folder}/{compose}")));
        let service = &compose["services"]["pinger-1"];
        assert_eq!(service["cap_add"][0], "NET_RAW");
        let mounts = service["volumes"].as_array().unwrap();
        assert_eq!(mounts.len(), 1, "{mounts:?}");
        assert_eq!(mounts[0]["target"], "/etc/pinger.conf");
        let source = mounts[0]["source"]
            .as_str()
            .unwrap()
            .replacen('.', folder, 1);
        assert!(file(&compiled, &source).ends_with("interval = 5\n"));
    }
    refused(&cluster().target("k3s"), &["`pinger` cannot have NET_RAW"]);
}

#[test]
fn its_rule_sees_the_containers_of_others() {
    let mut cluster = cluster();
    cluster.add(
        Service::new("web", IMAGE)
            .on([HOSTS[0]])
            .capabilities(["NET_RAW"]),
    );
    refused(&cluster, &["L9002 `web-1` has raw sockets"]);
}

/// Makes every mistake.
#[derive(Component, Clone, Debug)]
#[component(kind = "careless")]
pub(crate) struct Careless {
    meta: Meta,
}

impl Component for Careless {
    fn declare(&self, site: &Site<'_>) -> Declaration {
        let members = place(&self.meta, site, Size::mib(32), &[]);
        Declaration {
            image: Some("memcached"),
            groups: vec![Group::new(name!("careless"), members)],
            ..Declaration::default()
        }
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        let file = |name| ConfigFile::new(name, Body::Lines("a\n".into()), Cost::signal("HUP"));
        let resources = Resources::of(&self.meta, Size::mib(32));
        vec![Workload {
            config: vec![ConfigDir {
                mount: checked("/files"),
                files: vec![file("reloaded"), file("forgotten")],
            }],
            ..lowering.workload(&self.meta, &name!("careless"), "careless", resources)
        }]
    }

    fn lower_details(&self, _lowering: &Lowering<'_>, details: &mut Details) {
        details.workload_mut(&name!("carless")).init = true;
        details
            .workload_mut(&name!("careless"))
            .container
            .add_capability("NET_ROW")
            .mount_file(checked("/files"), checked("/etc/reloaded"))
            .mount_file(checked("/elsewhere"), checked("/etc/reloaded"));
    }
}

#[test]
fn details_that_would_not_take_effect_are_reported() {
    let mut cluster = cluster();
    cluster.add(Careless::new("careless").on([HOSTS[0]]));
    refused(
        &cluster,
        &[
            "details of `carless`, but no such workload",
            "`NET_ROW`, which is no Linux capability",
            "single files of /files, but not `forgotten`",
            "would not see a change of /etc/reloaded",
            "has no file to mount at /etc/reloaded",
            "mounts two files at /etc/reloaded",
        ],
    );
}
