//! The two manifests of a group: `groups/NAME.yaml`, and `configmaps/NAME.yaml` if it has files.
//!
//! They are apart for people who read them. Commands compare and apply them together, because pods and their files change together.

use crate::file_tree::{FileTree, TreePath};

const GROUPS: &str = "/k3s/groups/";
const CONFIG_MAPS: &str = "/k3s/configmaps/";

/// The paths of a group's ConfigMaps and of its other objects, from either of them; `None` for any other file.
pub fn group_manifests(path: &str) -> Option<[TreePath; 2]> {
    let (cluster, name) = path
        .split_once(GROUPS)
        .or_else(|| path.split_once(CONFIG_MAPS))
        .filter(|(cluster, _)| !cluster.contains('/'))?;
    let within = |folder: &str| TreePath::new(&format!("{cluster}{folder}{name}")).ok();
    Some([within(CONFIG_MAPS)?, within(GROUPS)?])
}

/// The files that are applied as one with a manifest, in their order. Paths are below `generated/`.
pub fn manifest_bundle(tree: &FileTree, path: &str) -> Vec<String> {
    match group_manifests(path) {
        Some(both) if tree.get(&both[0]).is_some() => both.map(|item| item.to_string()).into(),
        Some(_) | None => vec![path.to_owned()],
    }
}

/// Both manifests as one text, in which they are compared. COMPAT(0.5.0): its one file had the ConfigMaps after the first object.
pub fn joined_manifests(config_maps: Option<&str>, group: Option<&str>) -> Option<String> {
    let (Some(config_maps), Some(group)) = (config_maps, group) else {
        return group.or(config_maps).map(str::to_owned);
    };
    let config_maps = match config_maps.split_once('\n') {
        Some((header, objects)) if header.starts_with('#') => objects,
        Some(_) | None => config_maps,
    };
    Some(match group.split_once("\n---\n") {
        Some((first, others)) => format!("{first}\n---\n{config_maps}---\n{others}"),
        None => format!("{group}---\n{config_maps}"),
    })
}
