//! The files of a group, in one ConfigMap, or in one or more for each directory if they are large.
//!
//! In: the directories of a workload. Out: the data of the ConfigMap, and the part of it that each pod sees. If a file differs
//! between members, each member has its own folder, named after its pod or its host.

use std::collections::BTreeMap;

use crate::file_tree::TextImpact;
use crate::plan::{ConfigDir, ConfigFile, Symbol, Workload};
use crate::targets::k3s::fill::Filler;
use crate::targets::k3s::mount::own_folder;
use crate::targets::k3s::pod::Template;
use crate::targets::written::written;

/// A directory of files, as the pods of a group mount it.
pub(super) struct Directory<'a> {
    pub(super) dir: &'a ConfigDir,
    /// The keys of the ConfigMap, by the path in the volume.
    pub(super) items: BTreeMap<String, String>,
    /// Whether each member has files of its own.
    pub(super) of_member: bool,
    /// The file whose text is under each key of the ConfigMap.
    files: BTreeMap<String, &'a ConfigFile>,
}

impl Directory<'_> {
    /// The cost of a change of each text, by its key, as its component declares it.
    pub(super) fn impacts(&self, workload: &Workload) -> BTreeMap<String, TextImpact> {
        let files = self.files.iter().map(|(key, file)| {
            let keys = workload.key_costs.iter();
            let keys = keys.filter(|priced| priced.file == file.name);
            let keys = keys.map(|priced| (priced.key.clone(), priced.cost.clone()));
            let impact = TextImpact {
                name: file.name.to_string(),
                cost: file.cost.clone(),
                keys: keys.collect(),
            };
            (key.clone(), impact)
        });
        files.collect()
    }
}

/// `kubectl apply` repeats an object as JSON in an annotation, which holds at most 256 KiB.
const LARGEST_APPLIED: usize = 230_000;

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
        let name = match number > 0 && total > LARGEST_APPLIED {
            true => format!("{}-config-{number}", self.workload.name),
            false => format!("{}-config", self.workload.name),
        };
        let files = &self.directories[number].files;
        let mut parts = vec![(name.clone(), Data::new())];
        let mut used = 0;
        for (key, text) in self.data.iter().filter(|(key, _)| files.contains_key(*key)) {
            let size = applied_size((key, text));
            if used > 0 && used + size > LARGEST_APPLIED {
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

/// A key without the characters that paths allow and ConfigMaps do not.
fn escaped(key: &str) -> String {
    key.replace('+', "_2B").replace('@', "_40")
}

/// The files of a directory that its members read, as the template of a group mounts them; their texts go to `data`.
pub(super) fn directory<'a>(
    filler: &Filler<'_>,
    workload: &Workload,
    dir: &'a ConfigDir,
    data: &mut BTreeMap<String, String>,
) -> Directory<'a> {
    let read: Vec<&ConfigFile> = dir.files.iter().filter(|file| !file.for_tools).collect();
    let texts: Vec<Vec<String>> = read
        .iter()
        .map(|file| {
            // Without placeholders, the text is equal for all members.
            let members = &workload.members[..];
            let readers = match file.body.has_holes() {
                true => members,
                false => members.get(..1).unwrap_or_default(),
            };
            let read = readers.iter().map(|member| {
                let fill = |symbol: &Symbol| filler.in_file(workload, member, symbol);
                written(&filler.plan.cluster, &file.body, fill)
            });
            read.collect()
        })
        .collect();
    let alike = |texts: &Vec<String>| texts.windows(2).all(|pair| pair[0] == pair[1]);
    let of_member = !texts.iter().all(alike);
    let mut items = BTreeMap::new();
    let mut files = BTreeMap::new();
    let folder = dir.mount.file_name();
    for (file, texts) in read.into_iter().zip(texts) {
        let name = &file.name;
        if alike(&texts) {
            let key = escaped(&format!("{folder}.{name}"));
            files.insert(key.clone(), file);
            data.extend(texts.into_iter().next().map(|text| (key.clone(), text)));
            if of_member {
                for member in &workload.members {
                    let path = format!("{}/{name}", own_folder(workload, member));
                    items.insert(path, key.clone());
                }
            } else {
                items.insert(name.to_string(), key);
            }
            continue;
        }
        for (member, text) in workload.members.iter().zip(texts) {
            let own = own_folder(workload, member);
            let key = escaped(&format!("{own}.{folder}.{name}"));
            items.insert(format!("{own}/{name}"), key.clone());
            files.insert(key.clone(), file);
            data.insert(key, text);
        }
    }
    Directory {
        dir,
        items,
        of_member,
        files,
    }
}
