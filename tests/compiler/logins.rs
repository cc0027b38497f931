//! Who gets the login to a private registry. `servers/registry.rs` uses it with a real one.

use lurus_spec::prelude::*;
use lurus_spec::targets::hosts::Hosts;

use crate::compiled::{compiled, found, read};
use crate::compiler::images::inventory;
use crate::rules::site::{NODES, empty};

/// A service on the first host, whose image is in a registry with a login.
pub(crate) fn private_image_service(registry: &str, tag: &str) -> Cluster {
    let mut cluster = empty().target("k3s");
    cluster.inventory = inventory(&[("app", &format!("{registry}/app:{tag}"))]);
    cluster.registry_login(registry, "robot$pull", "app-registry");
    cluster.add(Service::new("web", ImageRef::new("app")).on([NODES[0]]));
    cluster
}

#[test]
fn a_login_changes_no_member_and_is_not_needed_locally() {
    let mut cluster = private_image_service("registry.example.com", "1");
    let with = compiled(&cluster);
    cluster.logins.clear();
    let without = compiled(&cluster);
    let compose = "test/hosts/node-1/docker-compose.yml";
    assert_eq!(read(&with, compose), read(&without, compose));
    assert!(with.plans["local"].secrets.is_empty());
    assert_eq!(with.plans["hosts"].secrets.len(), 1);
    let [with, without] = [&with, &without].map(|item| {
        let objects = read(item, "test/k3s/groups/web.yaml").split("\n---\n");
        objects.partition::<Vec<_>, _>(|object| object.contains("\nkind: ServiceAccount\n"))
    });
    assert!(with.0[0].contains("imagePullSecrets"), "{}", with.0[0]);
    assert_eq!(with.1, without.1);
}

#[test]
fn a_host_gets_only_the_passwords_of_the_images_that_it_pulls() {
    let mut cluster = private_image_service("registry.example.com", "1");
    cluster.registry_login("docker.io", "team", "hub");
    cluster.add(Redis::new("cache").on([NODES[0]]));
    let compiled = compiled(&cluster);
    let line = |member| Hosts::prepare_images(&compiled.plans["hosts"], "node-1", &[member]);
    assert!(line("web-1").contains("APP_REGISTRY=") && !line("web-1").contains("HUB"));
    assert!(line("cache-1").contains("HUB=") && !line("cache-1").contains("APP_REGISTRY"));
}

#[test]
fn a_login_that_no_image_needs_is_a_warning() {
    for (registry, title, help) in [
        (
            "registry.example.org",
            "the login to registry.example.org as bot is not used",
            "come from: registry.example.com",
        ),
        (
            "registry.example.com",
            "`.registry_login(…)` is set twice",
            "use one login",
        ),
    ] {
        let mut cluster = private_image_service("registry.example.com", "1");
        cluster.registry_login(registry, "bot", "second");
        let message = format!("{:?}", found(&cluster));
        assert!(
            message.contains(title) && message.contains(help),
            "{message}"
        );
    }
}

#[test]
fn a_user_is_only_a_name() {
    for user in ["", "-p", "bot:token", "a b", "a'b", "a&b", "$(id)", "a\n"] {
        let mut cluster = empty();
        cluster.registry_login("ghcr.io", user, "token");
        assert_eq!(cluster.refused.len(), 1, "{user:?}");
    }
}
