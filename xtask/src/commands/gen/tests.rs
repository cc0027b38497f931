//! Tests of renamed clusters and other dangers, with a description for each case.

use camino::Utf8PathBuf;
use lurus_spec::component::Cluster;
use lurus_spec::plan::Platform as _;
use lurus_spec::report::Style;
use lurus_spec::targets::local::Local;

use super::*;
use crate::Spec;
use crate::fixture::{cluster, clusters};
use crate::secrets::{self, MissingPolicy, reconcile};

const SHOP: fn() -> Vec<Cluster> = || vec![cluster("shop")];
const STORE: fn() -> Vec<Cluster> = || vec![cluster("store")];
const STORE_FORMERLY_SHOP: fn() -> Vec<Cluster> = || vec![cluster("store").formerly("shop")];
const MARKET_FORMERLY_STORE: fn() -> Vec<Cluster> = || vec![cluster("market").formerly("store")];

/// A directory for generated files, and a description that is compiled into it.
struct Fixture {
    generated: Utf8PathBuf,
    _root: tempfile::TempDir,
}

impl Fixture {
    fn new() -> Self {
        let root = tempfile::tempdir().unwrap();
        Self {
            generated: Utf8PathBuf::from_path_buf(root.path().join("generated")).unwrap(),
            _root: root,
        }
    }

    fn workspace(&self, clusters: fn() -> Vec<Cluster>) -> Workspace {
        let spec = Spec {
            clusters,
            ..Spec::default()
        };
        Workspace::new(spec, Some(self.generated.clone())).unwrap()
    }

    fn r#gen(&self, clusters: fn() -> Vec<Cluster>, allowed: Option<&[&str]>) -> Verdict {
        let arguments = Arguments {
            cluster: None,
            check: false,
            reason: None,
            change: Vec::new(),
            allow_danger: allowed.map(|names| names.iter().map(ToString::to_string).collect()),
        };
        run(&self.workspace(clusters), &arguments).unwrap()
    }

    /// The findings about data in danger for a description.
    fn refusal(&self, clusters: fn() -> Vec<Cluster>) -> String {
        let workspace = self.workspace(clusters);
        let description = description::compiled(&workspace, None, Warnings::Hidden).unwrap();
        let foreseen =
            predict_write_effect(&workspace, &description, &description.tree(), None).unwrap();
        let WriteEffect::Danger(dangers) = foreseen.0 else {
            return String::new();
        };
        let report = dangers
            .into_iter()
            .flat_map(|danger| danger.findings)
            .collect();
        lurus_spec::report::render(&report, &|_| None, Style::Plain)
    }

    fn put(&self, path: &str, text: &str) {
        let path = self.generated.join(path);
        fs_err::create_dir_all(path.parent().unwrap()).unwrap();
        fs_err::write(path, text).unwrap();
    }

    fn read(&self, path: &str) -> Option<String> {
        fs_err::read_to_string(self.generated.join(path)).ok()
    }
}

#[test]
fn examples_that_never_ran_go_in_one_command() {
    let place = Fixture::new();
    place.r#gen(clusters, None);
    assert_eq!(place.r#gen(Vec::new, None), Verdict::Findings);
    let both = ["minimal", "recommended"];
    assert_eq!(place.r#gen(Vec::new, Some(&both[..1])), Verdict::Findings);
    assert_eq!(place.r#gen(Vec::new, Some(&both)), Verdict::Success);
    assert!(!both.iter().any(|name| place.generated.join(name).exists()));
}

#[test]
fn the_runbook_for_a_lost_site_gets_rid_of_a_storage_class() {
    fn on_k3s() -> Cluster {
        let production = shop::clusters().remove(0).target("k3s");
        production.without_target("local")
    }
    let place = Fixture::new();
    place.r#gen(|| vec![on_k3s().storage_class("local-path")], None);
    let runbook = || place.read("shop/book/k3s/components/backups.md").unwrap();
    let advice = runbook();
    let (_, rest) = advice
        .split_once("from the description, and run `cargo xtask gen --allow-danger=")
        .unwrap();
    let (allowed, _) = rest.split_once('`').unwrap();

    assert_eq!(place.r#gen(|| vec![on_k3s()], None), Verdict::Findings);
    let verdict = place.r#gen(|| vec![on_k3s()], Some(&[allowed]));
    assert_eq!(verdict, Verdict::Success);
    assert!(!runbook().contains("storage_class"));
}

#[test]
fn a_host_that_lacks_memory_points_at_the_edit() {
    use lurus_spec::prelude::{HostRef, ImageRef, Service};
    let place = Fixture::new();
    place.r#gen(shop::clusters, None);
    let mut shop = shop::clusters().remove(0);
    // The larger limits of the stores are not the cause.
    for name in ["a", "b", "c", "d", "e", "f"] {
        let service = Service::new(name, ImageRef::new("web")).on([HostRef::new("node-1")]);
        shop.add(service.user(1000).memory("300MiB"));
    }
    let clusters = [shop];
    let validated = description::check_and_compile_in(&place.workspace(shop::clusters), &clusters);
    let finding = validated[0]
        .1
        .iter()
        .find(|candidate| candidate.title.contains("more memory"))
        .unwrap();
    assert!(
        finding
            .place()
            .unwrap()
            .to_string()
            .contains("gen/tests.rs"),
        "{finding:?}"
    );
}

#[test]
fn a_renamed_cluster_finds_its_passwords() {
    let place = Fixture::new();
    let workspace = place.workspace(STORE_FORMERLY_SHOP);
    let description = description::compiled(&workspace, None, Warnings::Hidden).unwrap();
    let compiled = &description.compiled[0];
    let mut secrets = compiled.plans[Local.name()].secrets.iter();
    let made = secrets.find(|secret| secret.given.is_none()).unwrap();
    let (name, value) = (made.name.env_name().to_string(), "0123456789abcdef0123");
    // Git created the new folder, and left the ignored files in the old one.
    place.put("shop/.env", &format!("{name}={value}\n"));
    // Certificates are created after that, by a program that is not built for this test.
    let _ = reconcile(
        &workspace,
        compiled,
        secrets::Scope::Deployed,
        MissingPolicy::Report,
    );
    let store = place.read("store/.env").unwrap();
    assert!(store.contains(&format!("{name}={value}\n")), "{store}");
}

#[test]
fn another_name_leaves_no_data_behind_unasked() {
    let place = Fixture::new();
    assert_eq!(place.r#gen(SHOP, None), Verdict::Success);
    let message = place.refusal(STORE);
    for expected in [
        "error: cluster shop is now called store and would start without its data\n",
        "src/fixture.rs:",
        "`Cluster::new(\"store\", …).formerly(\"shop\")`",
        "run `cargo xtask gen --allow-danger=shop`\n",
    ] {
        assert!(
            message.contains(expected),
            "{expected} is not in:\n{message}"
        );
    }
    assert_eq!(place.r#gen(STORE, None), Verdict::Findings);
    assert!(place.read("shop/settings.txt").is_some());
    // This is allowed if the new cluster is a different one.
    assert_eq!(place.r#gen(STORE, Some(&["shop"])), Verdict::Success);
    assert!(place.read("shop/settings.txt").is_none());
}

#[test]
fn a_cluster_keeps_its_data_under_another_name() {
    let place = Fixture::new();
    place.r#gen(SHOP, None);
    let owned = ["shop/.env", "shop/local/.env", "shop/provided/site/tls.key"];
    owned.iter().for_each(|path| place.put(path, "A=secret\n"));
    let before = place.read("shop/local/docker-compose.pg-ha.yml").unwrap();

    let workspace = place.workspace(STORE_FORMERLY_SHOP);
    let description = description::compiled(&workspace, None, Warnings::Hidden).unwrap();
    let tree = description.tree();
    // All names under which data is found stay the same.
    let plan = &description.compiled[0].plans[Local.name()];
    let names = [&plan.cluster, &plan.folder].map(|name| name.as_str());
    assert_eq!(names, ["shop", "store"]);
    let mut old = Baseline::in_directory(&tree, &place.generated).unwrap();
    assert!(apply_renames(&mut old, &description)[0].keeps_name);
    let changed = old.compare_with_diffs(&tree, &description.scope).unwrap();
    for diff in &changed.diffs {
        let [before, after] = [&diff.before, &diff.after].map(|text| {
            let text = text.as_deref().unwrap_or_default();
            text.replace("secrets store", "secrets shop")
                .replace("generated/store/", "generated/shop/")
        });
        let path = diff.path.as_str();
        // Only files for people have the new name; the files of running services stay the same.
        let is_read = ["store/local/", "store/hosts/", "store/k3s/"]
            .iter()
            .any(|target| path.starts_with(target));
        let for_people = [
            ".md",
            "/secrets.sh",
            "/check-machine.sh",
            "/apply.sh",
            "/playbook.yml",
        ];
        if is_read && !for_people.iter().any(|end| path.ends_with(end)) {
            assert_eq!(before, after, "{path}");
        }
    }

    assert_eq!(place.r#gen(STORE_FORMERLY_SHOP, None), Verdict::Success);
    let after = place.read("store/local/docker-compose.pg-ha.yml").unwrap();
    assert_eq!(before.replace("generated/shop/", "generated/store/"), after);
    for path in owned {
        let now = path.replacen("shop", "store", 1);
        assert_eq!(place.read(&now).as_deref(), Some("A=secret\n"), "{now}");
    }
    assert!(!place.generated.join("shop").exists());
    assert_eq!(place.refusal(STORE_FORMERLY_SHOP), "");

    // The third name: the machines still use the first one.
    let message = place.refusal(MARKET_FORMERLY_STORE);
    assert!(message.contains(".formerly(\"shop\")`"), "{message}");
}

#[test]
fn files_that_count_as_edited_hide_no_danger() {
    let place = Fixture::new();
    place.r#gen(SHOP, None);
    fs_err::remove_file(place.generated.with_file_name(".generated.lock")).unwrap();
    assert!(
        place
            .refusal(Vec::new)
            .contains("its data would be left behind")
    );
}
