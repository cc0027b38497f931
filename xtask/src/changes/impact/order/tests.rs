use std::collections::BTreeMap;
use std::sync::LazyLock;

use lurus_spec::component::Cluster;
use lurus_spec::file_tree::TreePath;
use lurus_spec::model::Encryption;
use lurus_spec::plan::Platform as _;
use lurus_spec::targets::hosts::Hosts;

use super::orders;
use crate::changes::compose_files;
use crate::changes::danger::dangers_by_cluster;
use crate::repo::description::Description;
use crate::repo::sync::{Baseline, Scope};

/// The order for a cluster whose files on hosts had other texts, and which had one more host. `older` gets the path of a file below
/// their folder, and its text.
fn order(cluster: &str, older: impl Fn(&str, &str) -> String) -> String {
    order_after(cluster, str::to_owned, older)
}

/// The sample clusters by name, without the targets that have no order.
static ON_HOSTS: LazyLock<BTreeMap<String, Description>> = LazyLock::new(|| {
    let described = |mut cluster: Cluster| {
        cluster.targets.clear();
        let name = cluster.name.value.to_string();
        let cluster = cluster.without_target("local");
        let description = Description {
            compiled: vec![lurus_spec::compile(&cluster).unwrap()],
            all_clusters: [].into(),
            scope: Scope::All,
        };
        (name, description)
    };
    sample::clusters().into_iter().map(described).collect()
});

/// Like [`order`], for a cluster whose settings had another text too.
fn order_after(
    cluster: &str,
    settings: impl Fn(&str) -> String,
    older: impl Fn(&str, &str) -> String,
) -> String {
    let description = &ON_HOSTS[cluster];
    let tree = description.tree();
    let place = format!("{cluster}/{}/", Hosts.name());
    let files = tree.iter().map(|(path, file)| {
        let text = match path.as_str().strip_prefix(&place) {
            Some(path) => older(path, &file.text),
            None if path.as_str().ends_with("/settings.txt") => settings(&file.text),
            None => file.text.clone(),
        };
        (path.clone(), text.into_bytes(), file.executable)
    });
    let removed = TreePath::new(&format!("{place}gone/system/etc/nftables.conf")).unwrap();
    let before = Baseline::from_commit(files.chain([(removed, Vec::new(), false)]));
    let comparison = before
        .compare_with_diffs(&tree, &description.scope)
        .unwrap();
    let compose = compose_files(description, &tree, &comparison);
    orders(description, &compose, &comparison)
}

/// Where the first line with this text is.
#[track_caller]
fn at(order: &str, text: &str) -> usize {
    let line = order.lines().position(|line| line.contains(text));
    line.unwrap_or_else(|| panic!("`{text}` is not in\n{order}"))
}

#[test]
fn an_old_port_stays_open_until_all_clients_use_the_new_one() {
    let order = order("recommended", |_, text| text.replace("5432", "5431"));
    let steps = [
        "the firewalls of pg-1, pg-2, pg-3 get the new rules in addition to the old ones",
        "| ssh HOST sudo nft -f -",
        "  pg: ",
        "  haproxy reloads its configuration",
        "exec -T haproxy-3",
        "the firewalls of pg-1, pg-2, pg-3 drop the old rules",
        "pg changes its port from step",
    ];
    let found = steps.map(|step| at(&order, step));
    assert!(found.is_sorted(), "{found:?}\n{order}");
    at(&order, "haproxy until step");
    assert!(!order.contains("the system files of"), "{order}");
}

#[test]
fn the_move_out_of_the_home_folder_is_shown_with_its_cost() {
    let older = order("minimal", |path, text| {
        match path.ends_with("/rollout.sh") {
            true => text.replace("/opt/lurus", "$HOME"),
            false => text.to_owned(),
        }
    });
    at(
        &older,
        "to /opt/lurus/minimal: `cargo xtask rollout minimal` restarts every member once",
    );
    assert_eq!(
        order("minimal", |_, text| text.replace("umask 022", "")),
        ""
    );
}

#[test]
fn an_unused_port_closes_at_once() {
    let order = order("recommended", |_, text| {
        text.replace("tcp dport { 5432 }", "tcp dport { 5432, 5433 }")
    });
    at(&order, "1  the system files of pg-1, pg-2, pg-3");
    assert_eq!(order.lines().count(), 2, "{order}");
}

#[test]
fn only_the_members_that_come_and_go_are_exchanged() {
    let order = order("minimal", |path, text| match path {
        "node-1/docker-compose.yml" => text.replace("haproxy-1", "haproxy-2"),
        "node-2/docker-compose.yml" => text.replace("haproxy-2", "haproxy-1"),
        "node-1/build/patroni/Dockerfile" => text.replace("COPY --from=", "COPY --from=older/"),
        _ => text.to_owned(),
    });
    let exchange = "haproxy: node-1 (haproxy-1), node-2 (haproxy-2), replacing";
    // The store on the same host keeps its own turn, and with it its order and its check.
    for (step, typed) in [
        ("pg: node-1 (pg-1)", "up -d --no-deps --build MEMBERS"),
        (exchange, "up -d --no-deps --remove-orphans MEMBERS"),
    ] {
        let line = order.lines().nth(at(&order, step) + 1).unwrap();
        assert!(line.ends_with(typed), "{order}");
    }
    assert_eq!(order.matches("haproxy: ").count(), 1, "{order}");
}

#[test]
fn an_image_with_another_recipe_is_rebuilt() {
    let with = |older: fn(&str) -> String| {
        order("recommended", |path, text| {
            match path.ends_with("/Dockerfile") {
                true => older(text),
                false => text.to_owned(),
            }
        })
    };
    let changed = with(|text| text.replace("COPY --from=", "COPY --from=older/"));
    let step = at(&changed, "pg: pg-1 (pg-1), pg-2 (pg-2)");
    let line = changed.lines().nth(step + 1).unwrap();
    assert!(line.ends_with("up -d --no-deps --build MEMBERS"), "{line}");
    // What builds the same image leaves its members alone, and so does a program that is no longer in it.
    assert_eq!(with(|text| text.replace("\n# ", "\n# older: ")), "");
    assert_eq!(
        with(|text| format!("{text}COPY --from=redis:7.2 /a /b\n")),
        ""
    );
}

#[test]
fn a_change_of_encryption_is_left_to_a_rollout() {
    let compiled = |state| {
        let mut clusters = sample::clusters();
        clusters.retain(|described| described.name.value.as_str() == "minimal");
        Description {
            compiled: vec![lurus_spec::compile(&clusters.remove(0).encryption(state)).unwrap()],
            all_clusters: [].into(),
            scope: Scope::All,
        }
    };
    let (before, after) = (
        compiled(Encryption::Off).tree(),
        compiled(Encryption::Required),
    );
    let files = before.iter();
    let files = files.map(|(path, file)| {
        (
            path.clone(),
            file.text.clone().into_bytes(),
            file.executable,
        )
    });
    let tree = after.tree();
    let comparison = Baseline::from_commit(files)
        .compare_with_diffs(&tree, &after.scope)
        .unwrap();
    assert!(dangers_by_cluster(&after, &tree, &comparison, &[]).is_empty());
    let order = orders(
        &after,
        &compose_files(&after, &tree, &comparison),
        &comparison,
    );
    at(
        &order,
        "do not copy these files by hand, but run `cargo xtask rollout minimal`",
    );
    assert!(!order.contains("goes in this order"), "{order}");
}

#[test]
fn a_key_that_is_read_only_at_start_gets_a_forced_restart() {
    let order = order("minimal", |path, text| {
        match path.ends_with("/patroni.yml") {
            true => text.replace(":2379", ":2378"),
            false => text.to_owned(),
        }
    });
    let step = at(&order, "pg: node-1 (pg-1), node-2 (pg-2), node-3 (pg-3)");
    assert_eq!(at(&order, "--force-recreate MEMBERS"), step + 1);
}

#[test]
fn members_that_restart_let_a_new_one_in_first() {
    let order = order("minimal", |path, text| match path {
        "node-3/docker-compose.yml" => "name: lurus-minimal\nservices: {}\n".to_owned(),
        _ if path.ends_with("/patroni.yml") => text.replace("10.0.1.13", "10.0.1.12"),
        _ => text.to_owned(),
    });
    assert!(at(&order, "exec -T pg-1") < at(&order, "pg: node-1 (pg-1)"));
    assert!(!order.contains("exec -T pg-3"), "{order}");
}

#[test]
fn no_rollout_is_promised_for_a_new_machine_or_a_new_address() {
    for (name, expected) in [
        ("old", "from old to node-3"),
        ("node-3", "if the machines stay the same"),
    ] {
        let older = |text: &str| {
            text.replace("node-3", name)
                .replace("10.0.1.13", "10.0.1.99")
        };
        let order = order_after("minimal", older, |_, text| older(text));
        at(&order, expected);
        assert!(!order.contains("does it"), "{order}");
    }
}
