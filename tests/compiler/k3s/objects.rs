//! The objects of a cluster, as the kustomization lists them. The reader shares no code with the writer except for YAML.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use lurus_spec::Compiled;
use lurus_spec::prelude::*;
use serde_json::Value as Json;

use super::system;
use crate::compiled::{compiled, read};

/// The compiled objects of a cluster for this target.
pub(crate) struct Objects {
    /// The name of the cluster.
    pub(crate) cluster: String,
    pub(crate) compiled: Compiled,
    /// The objects that the kustomization lists.
    pub(crate) all: Vec<Json>,
}

impl Objects {
    /// The objects of the cluster that is written for these tests.
    pub(crate) fn of_system() -> &'static Self {
        static SYSTEM: LazyLock<Objects> = LazyLock::new(|| Objects::of_cluster(&system()));
        &SYSTEM
    }

    /// The objects of every cluster of the repository, also if it does not have this target.
    pub(crate) fn of_repository() -> &'static [Self] {
        static REPOSITORY: LazyLock<Vec<Objects>> = LazyLock::new(|| {
            let clusters = sample::clusters().into_iter();
            let objects = clusters
                .map(|cluster| Objects::of_cluster(&cluster.target("k3s").without_target("local")));
            objects.collect()
        });
        &REPOSITORY
    }

    /// The objects of both.
    pub(crate) fn of_all_clusters() -> impl Iterator<Item = &'static Self> {
        [Self::of_system()].into_iter().chain(Self::of_repository())
    }

    pub(crate) fn of_cluster(cluster: &Cluster) -> Self {
        let compiled = compiled(cluster);
        let name = compiled.name.to_string();
        let [kustomization] = &documents(&compiled, "kustomization.yaml")[..] else {
            panic!("one kustomization");
        };
        let named = texts(&kustomization["resources"]);
        let folder = format!("{name}/k3s/");
        let on_disk: BTreeSet<String> = compiled
            .tree
            .iter()
            .filter_map(|(path, _)| path.as_str().strip_prefix(&folder))
            .filter(|path| path.ends_with(".yaml") && !path.starts_with("bootstrap/"))
            .filter(|path| !path.ends_with("kustomization.yaml"))
            .map(str::to_owned)
            .collect();
        assert_eq!(named.iter().cloned().collect::<BTreeSet<_>>(), on_disk);
        Self {
            cluster: name,
            all: named
                .iter()
                .flat_map(|path| documents(&compiled, path))
                .collect(),
            compiled,
        }
    }

    /// The namespace for objects that do not belong to hosts.
    pub(crate) fn namespace(&self) -> String {
        format!("lurus-{}", self.cluster)
    }

    /// The text of a file, by its path below the folder of the cluster.
    pub(crate) fn file(&self, path: &str) -> &str {
        read(&self.compiled, &format!("{}/{path}", self.cluster))
    }

    /// The files at this path that hosts need before they start, by host.
    pub(crate) fn host_files<'a>(&'a self, path: &str) -> BTreeMap<&'a str, &'a str> {
        let folder = format!("{}/k3s/bootstrap/", self.cluster);
        let files = self.compiled.tree.iter();
        files
            .filter_map(|(file, content)| {
                let (host, inside) = file.as_str().strip_prefix(&folder)?.split_once('/')?;
                (inside == path).then_some((host, content.text.as_str()))
            })
            .collect()
    }

    /// The configuration of K3S on each server.
    pub(crate) fn server_configs(&self) -> BTreeMap<&str, Json> {
        let all = self.host_files("etc/rancher/k3s/config.yaml").into_iter();
        let read = all.map(|(host, text)| (host, serde_yaml::from_str(text).expect("YAML")));
        // Only servers have an address for other nodes.
        read.filter(|(_, config): &(_, Json)| config["advertise-address"].is_string())
            .collect()
    }

    pub(crate) fn named(&self, kind: &str, wanted: &str) -> &Json {
        let found = self.by_name(kind).remove(wanted);
        found.unwrap_or_else(|| panic!("no {kind} of {} is called {wanted}", self.cluster))
    }

    pub(crate) fn of_kind(&self, kind: &str) -> Vec<&Json> {
        let found: Vec<&Json> = self
            .all
            .iter()
            .filter(|object| object["kind"] == kind)
            .collect();
        assert!(!found.is_empty(), "there is no {kind}");
        found
    }

    /// The objects of a kind by their names.
    pub(crate) fn by_name(&self, kind: &str) -> BTreeMap<&str, &Json> {
        let all = self.of_kind(kind).into_iter();
        all.map(|object| (name(object), object)).collect()
    }

    /// The templates of all pods, each with its object.
    pub(crate) fn templates(&self) -> Vec<(&Json, &Json)> {
        let kinds = ["StatefulSet", "Deployment", "DaemonSet", "Job"];
        let runs = |object: &&Json| kinds.iter().any(|kind| object["kind"] == *kind);
        let sets = self.all.iter().filter(runs);
        sets.map(|set| (set, &set["spec"]["template"])).collect()
    }

    /// The templates in a namespace that match a selector.
    pub(crate) fn selected_templates(&self, namespace: &Json, selector: &Json) -> Vec<&Json> {
        let wanted = labels(selector);
        let all = self.templates().into_iter();
        all.filter(|(set, _)| &set["metadata"]["namespace"] == namespace)
            .map(|(_, template)| template)
            .filter(|template| {
                let has = labels(&template["metadata"]["labels"]);
                // These labels are not in the template: the set adds one to each pod, and the pod sets the other one.
                let mut wanted = wanted
                    .iter()
                    .filter(|(key, _)| !key.ends_with("pod-name") && *key != "lurus/role");
                wanted.all(|(key, value)| has.get(key) == Some(value))
            })
            .collect()
    }
}

/// The documents of a file of YAML, by its path below the folder of the target.
fn documents(compiled: &Compiled, path: &str) -> Vec<Json> {
    let text = read(compiled, &format!("{}/k3s/{path}", compiled.name));
    text.split("\n---\n")
        .map(|text| serde_yaml::from_str(text).unwrap_or_else(|e| panic!("{path}: {e}")))
        .collect()
}

pub(crate) fn labels(node: &Json) -> BTreeMap<String, String> {
    let entries = node.as_object().expect("labels are a map").iter();
    entries
        .map(|(key, value)| (key.clone(), text(value).to_owned()))
        .collect()
}

pub(crate) fn text(node: &Json) -> &str {
    node.as_str().unwrap_or_else(|| panic!("{node} is no text"))
}

pub(crate) fn texts(node: &Json) -> Vec<String> {
    let items = list(node).iter();
    items.map(|item| text(item).to_owned()).collect()
}

pub(crate) fn list(node: &Json) -> &[Json] {
    node.as_array().map_or(&[], Vec::as_slice)
}

pub(crate) fn name(object: &Json) -> &str {
    text(&object["metadata"]["name"])
}

pub(crate) fn container(template: &Json) -> &Json {
    &template["spec"]["containers"][0]
}

/// The group that the pods belong to.
pub(crate) fn group(template: &Json) -> &str {
    text(&template["metadata"]["labels"]["app.kubernetes.io/name"])
}

pub(crate) fn port_names(template: &Json) -> BTreeSet<&str> {
    list(&container(template)["ports"])
        .iter()
        .map(|port| text(&port["name"]))
        .collect()
}
