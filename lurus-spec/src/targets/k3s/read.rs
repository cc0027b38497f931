//! Reads the generated manifests.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::targets::PersistentVolumes;
use crate::yaml;

/// Objects by kind and name.
pub type Objects = BTreeMap<(String, String), Value>;

/// Reads the objects of a manifest, or of some of its documents. `None` if one of them is not an object.
///
/// # Errors
/// The reason why it is not YAML.
pub fn parse_objects(text: &str) -> Result<Option<Objects>, String> {
    let objects = yaml::values(text)?.into_iter().map(|object| {
        let kind = object["kind"].as_str()?.to_owned();
        let name = object["metadata"]["name"].as_str()?.to_owned();
        Some(((kind, name), object))
    });
    Ok(objects.collect())
}

/// The volumes in a manifest, with their members: each volume is reserved for the claim of one member.
pub(super) fn read_storage(path: &str, text: &str) -> Result<PersistentVolumes, String> {
    let mut stored = PersistentVolumes::default();
    if !path.ends_with(".yaml") {
        return Ok(stored);
    }
    for ((kind, name), object) in parse_objects(text)?.unwrap_or_default() {
        match kind.as_str() {
            "Namespace" => {
                let stop = format!("kubectl delete namespace/{name}");
                stored.namespaces.insert(format!("namespace {name}"), stop);
            }
            "PersistentVolume" => {
                let claim = object["spec"]["claimRef"]["name"].as_str();
                let users = claim.into_iter().map(str::to_owned);
                stored.members.extend(users.clone());
                stored.volumes.entry(name).or_default().extend(users);
            }
            "PersistentVolumeClaim" => {
                let [class, host] = [
                    &object["spec"]["storageClassName"],
                    &object["metadata"]["annotations"][super::storage::SELECTED_NODE],
                ]
                .map(|text| text.as_str().unwrap_or_default());
                let volume = format!("{class}/{host}/{name}");
                stored.members.insert(name.clone());
                stored.volumes.entry(volume).or_default().insert(name);
            }
            _ => {}
        }
    }
    Ok(stored)
}
