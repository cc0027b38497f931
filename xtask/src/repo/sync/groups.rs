//! Makes one change of the two Kubernetes manifests of a group.
//!
//! What a changed ConfigMap costs depends on the pods that mount it. And one that has only moved between the files is neither new nor removed.

use std::collections::BTreeMap;

use lurus_spec::file_tree::{FileTree, TreePath};
use lurus_spec::targets::k3s::manifests::{group_manifests, joined_manifests};

use super::compare::{DirSnapshot, FileDiff, Kind};

/// The diffs, with one for each group. It has the path of the workload's manifest, and the unified diffs of both files.
pub(super) fn merge_by_group(
    diffs: Vec<FileDiff>,
    tree: &FileTree,
    disk: &DirSnapshot,
) -> Vec<FileDiff> {
    let mut joined: BTreeMap<TreePath, FileDiff> = BTreeMap::new();
    for diff in diffs {
        match group_manifests(diff.path.as_str()) {
            Some(paths) => {
                let group = joined.entry(paths[1].clone());
                group
                    .or_insert_with(|| group_diff(&paths, tree, disk))
                    .unified += &diff.unified;
            }
            None => {
                joined.insert(diff.path.clone(), diff);
            }
        }
    }
    joined.into_values().collect()
}

fn group_diff(
    [config_maps, group]: &[TreePath; 2],
    tree: &FileTree,
    disk: &DirSnapshot,
) -> FileDiff {
    let old = |path: &TreePath| disk.text(path.as_str());
    let new = |path: &TreePath| tree.get(path).map(|file| file.text.as_str());
    let before = joined_manifests(old(config_maps).as_deref(), old(group).as_deref());
    let after = joined_manifests(new(config_maps), new(group));
    FileDiff {
        path: group.clone(),
        kind: match (&before, &after) {
            (Some(_), Some(_)) => Kind::Changed,
            (Some(_), None) => Kind::Deleted,
            (None, _) => Kind::Added,
        },
        unified: String::new(),
        before,
        after,
        impact: tree.get(group).map(|file| file.impact.clone()),
    }
}

#[cfg(test)]
mod tests {
    use lurus_spec::file_tree::File;

    use super::*;
    use crate::repo::sync::{Baseline, Scope};

    const GROUP: &str = "a/k3s/groups/b.yaml";
    const MAPS: &str = "a/k3s/configmaps/b.yaml";
    const COMBINED: &str = "# a\nkind: ServiceAccount\n---\nkind: ConfigMap\n---\nkind: Job\n";
    const SPLIT: &[(&str, &str)] = &[
        (GROUP, "# a\nkind: ServiceAccount\n---\nkind: Job\n"),
        (MAPS, "# a\nkind: ConfigMap\n"),
    ];

    fn only_diff(before: &[(&str, &str)], after: &[(&str, &str)]) -> FileDiff {
        let path = |path: &str| TreePath::new(path).unwrap();
        let mut tree = FileTree::new();
        for (name, text) in after {
            tree.insert(path(name), File::text(*text)).unwrap();
        }
        let before = before.iter();
        let before = before.map(|(name, text)| (path(name), text.as_bytes().to_vec(), false));
        let comparison = Baseline::from_commit(before).compare_with_diffs(&tree, &Scope::All);
        let mut diffs = comparison.unwrap().diffs;
        assert_eq!((diffs.len(), diffs[0].path.as_str()), (1, GROUP));
        diffs.remove(0)
    }

    #[test]
    fn a_config_map_that_moves_to_its_own_file_does_not_change() {
        let diff = only_diff(&[(GROUP, COMBINED)], SPLIT);
        assert_eq!(diff.before, diff.after);
        assert!(diff.unified.contains(GROUP) && diff.unified.contains(MAPS));
    }

    #[test]
    fn a_group_comes_and_goes_with_its_config_maps() {
        assert_eq!(only_diff(&[], SPLIT).after.as_deref(), Some(COMBINED));
        assert_eq!(only_diff(SPLIT, &[]).before.as_deref(), Some(COMBINED));
        assert_eq!(only_diff(SPLIT, &SPLIT[..1]).kind, Kind::Changed);
    }
}
