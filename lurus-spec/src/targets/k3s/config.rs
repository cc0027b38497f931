//! The files of a group, in one ConfigMap, or in one or more for each directory if they are large.
//!
//! In: the directories of a workload. Out: the data of the ConfigMap, and the part of it that each pod sees. If a file differs
//! between members, each member has its own folder, named after its pod or its host.

use std::collections::BTreeMap;

use crate::targets::k3s::pod::Template;

/// `kubectl apply` repeats an object as JSON in an annotation, which holds at most 256 KiB.
const MAX_APPLIED_SIZE: usize = 230_000;

/// The bytes of an entry of a ConfigMap in that JSON.
fn applied_size((key, text): (&String, &String)) -> usize {
    let escaped = text.bytes().map(|byte| match byte {
        b'"' | b'\\' | b'\n' | b'\r' | b'\t' => 2,
        b'<' | b'>' | b'&' | ..b' ' => 6,
        _ => 1,
    });
    key.len() + escaped.sum::<usize>()
}

/// Texts by their keys.
type Data<'a> = BTreeMap<&'a String, &'a String>;

impl Template<'_> {
    /// The ConfigMaps that have the directory with this number, with their names and its data in them. There is at least one.
    pub(super) fn config_parts(&self, number: usize) -> Vec<(String, Data<'_>)> {
        let total: usize = self.data.iter().map(applied_size).sum();
        let name = match number > 0 && total > MAX_APPLIED_SIZE {
            true => format!("{}-config-{number}", self.workload.name),
            false => format!("{}-config", self.workload.name),
        };
        let files = &self.directories[number].files;
        let mut parts = vec![(name.clone(), Data::new())];
        let mut used = 0;
        for (key, text) in self.data.iter().filter(|(key, _)| files.contains_key(*key)) {
            let size = applied_size((key, text));
            if used > 0 && used + size > MAX_APPLIED_SIZE {
                parts.push((format!("{name}-part-{}", parts.len() + 1), Data::new()));
                used = 0;
            }
            used += size;
            let last = parts.len() - 1;
            parts[last].1.insert(key, text);
        }
        parts
    }

    /// The data of each ConfigMap, by its name.
    pub(super) fn config_maps(&self) -> BTreeMap<String, Data<'_>> {
        let mut maps: BTreeMap<_, Data<'_>> = BTreeMap::new();
        for (name, data) in (0..self.directories.len()).flat_map(|number| self.config_parts(number))
        {
            maps.entry(name).or_default().extend(data);
        }
        maps.retain(|_, data| !data.is_empty());
        maps
    }
}
