//! `kubernetes-validate` checks each object against the schemas of Kubernetes, and `kubectl` checks the folder as a whole.
//! Neither contacts a server.

use camino::Utf8Path;

use super::{DEFAULTS, expect_no_output, to_strings};
use crate::commands::verify::case::{Checks, Validator};

/// The release of the program: its schemas cover every release of Kubernetes up to its own number.
const INSTALL_HINT: &str = "pip install kubernetes-validate==1.37.0";

pub(super) const OBJECTS: Validator = Validator {
    label: "kubernetes-validate",
    programs: &["kubernetes-validate"],
    install_hint: INSTALL_HINT,
    checks: Checks::Files(|file| {
        // It has no schemas for the kinds of Traefik and cert-manager.
        let others = [
            KUSTOMIZATION_FILE,
            "k3s/middlewares.yaml",
            "bootstrap/issuers.yaml",
        ];
        kustomization_dir(file).is_some() && !others.iter().any(|other| file.ends_with(other))
    }),
    check_command: |setting| {
        let options = ["--strict", "--quiet", "--kubernetes-version"];
        let minor = pod_security_version(&setting.case.file);
        to_strings(&["kubernetes-validate"])
            .chain(options.map(str::to_owned))
            .chain([minor, setting.config.clone()])
            .collect()
    },
    // It only warns about a kind that it has no schema for.
    evaluate: |_, end| expect_no_output(end),
    ..DEFAULTS
};

pub(super) const KUSTOMIZATION: Validator = Validator {
    label: "kubectl kustomize",
    programs: &["kubectl"],
    install_hint: "kubectl (https://kubernetes.io/docs/tasks/tools/)",
    checks: Checks::Files(|file| file.file_name() == Some(KUSTOMIZATION_FILE)),
    check_command: |setting| {
        let folder = Utf8Path::new(&setting.config).parent();
        let folder = folder.map_or(".", Utf8Path::as_str);
        // Flux lets a kustomization name files above its folder.
        let is_for_flux = setting.case.file.as_str().contains("/k3s/flux/");
        let as_flux = is_for_flux.then(|| "--load-restrictor=LoadRestrictionsNone".to_owned());
        to_strings(&["kubectl", "kustomize", folder])
            .chain(as_flux)
            .collect()
    },
    ..DEFAULTS
};

const KUSTOMIZATION_FILE: &str = "kustomization.yaml";

/// The folder with the kustomization that includes a manifest: its own folder or the one above.
fn kustomization_dir(file: &Utf8Path) -> Option<&Utf8Path> {
    if file.extension() != Some("yaml") {
        return None;
    }
    let mut above = file.ancestors().skip(1).take(2);
    above.find(|folder| folder.join(KUSTOMIZATION_FILE).is_file())
}

/// The release of Kubernetes whose pod security rules apply to a namespace: `1.35`.
fn pod_security_version(file: &Utf8Path) -> String {
    let namespace = kustomization_dir(file).map(|folder| folder.join("namespace.yaml"));
    let text = namespace.and_then(|file| fs_err::read_to_string(file).ok());
    let version = text.as_deref().and_then(enforced_version);
    version.unwrap_or("latest").to_owned()
}

fn enforced_version(namespace: &str) -> Option<&str> {
    let mut lines = namespace.lines();
    let line = lines.find_map(|line| {
        line.trim()
            .strip_prefix("pod-security.kubernetes.io/enforce-version: ")
    })?;
    line.trim_matches('"').strip_prefix('v')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_release_is_that_of_the_namespace() {
        let text = "metadata:\n  labels:\n    pod-security.kubernetes.io/enforce-version: v1.35\n";
        assert_eq!(enforced_version(text), Some("1.35"));
        assert_eq!(enforced_version("metadata: {}\n"), None);
    }
}
