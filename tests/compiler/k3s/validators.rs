//! Checks the manifests with other programs that validate objects of Kubernetes.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use super::objects::Objects;

/// Checks with the schemas of the release, and with kubectl.
#[test]
#[ignore = "needs kubernetes-validate and kubectl; .ci/run has them"]
fn kubernetes_tools_accept_the_manifests() {
    for objects in Objects::of_all_clusters() {
        let root = PathBuf::from(env!("CARGO_TARGET_TMPDIR"))
            .join("k3s")
            .join(&objects.cluster);
        let _ = fs::remove_dir_all(&root);
        let folder = format!("{}/k3s/", objects.cluster);
        let mut manifests = Vec::new();
        for (path, file) in objects.compiled.tree.iter() {
            let Some(inside) = path.as_str().strip_prefix(&folder) else {
                continue;
            };
            let at = root.join(inside);
            fs::create_dir_all(at.parent().expect("a folder")).expect("it can be made");
            fs::write(&at, &file.text).expect("it can be written");
            let is_manifest = inside.ends_with(".yaml") && !inside.starts_with("bootstrap/");
            // The validator has no schemas for the kinds of Kustomize and Traefik.
            if is_manifest
                && !inside.ends_with("kustomization.yaml")
                && inside != "middlewares.yaml"
            {
                manifests.push(at);
            }
        }
        let mut schemas = Command::new("kubernetes-validate");
        schemas.args(["--strict", "--quiet", "--kubernetes-version", "1.36"]);
        let output = validate(schemas.args(&manifests));
        assert_eq!(output, "", "it only warns of a kind that it does not know");
        let mut kustomize = Command::new("kubectl");
        let printed = validate(kustomize.arg("kustomize").arg(&root));
        let kinds = printed.lines().filter(|line| line.starts_with("kind: "));
        assert_eq!(kinds.count(), objects.all.len(), "all objects are printed");
    }
}

/// The output of a program that has to accept the files.
fn validate(command: &mut Command) -> String {
    let output = command.output().expect("the program is installed");
    let stdout = String::from_utf8_lossy_owned(output.stdout);
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{command:?}: {stdout}{stderr}");
    stdout
}
