//! The configuration files of a pod, by the directory in which it mounts them.

use std::collections::BTreeMap;

use crate::file_tree::TextImpact;
use crate::plan::{ConfigDir, ConfigFile, Member, Symbol, Workload};
use crate::targets::file_content::render_file;
use crate::targets::k3s::address::pod_name;
use crate::targets::k3s::symbols::SymbolResolver;

/// The folder of a member among files that differ from member to member.
pub(super) fn member_folder(workload: &Workload, member: &Member) -> String {
    if member.is_host_bound {
        member.host.to_string()
    } else {
        pod_name(workload, member)
    }
}

/// A directory of files, as the pods of a group mount it.
pub(super) struct Directory<'a> {
    pub(super) dir: &'a ConfigDir,
    /// The keys of the ConfigMap, by the path in the volume.
    pub(super) items: BTreeMap<String, String>,
    /// Whether each member has files of its own.
    pub(super) is_per_member: bool,
    /// The file whose text is under each key of the ConfigMap.
    pub(super) files: BTreeMap<String, &'a ConfigFile>,
}

impl Directory<'_> {
    /// The cost of a change of each text, by its key, as its component declares it.
    pub(super) fn impacts(&self, workload: &Workload) -> BTreeMap<String, TextImpact> {
        let files = self.files.iter().map(|(key, file)| {
            let keys = workload.key_costs.iter();
            let keys = keys.filter(|file_impact| file_impact.file == file.name);
            let keys = keys.map(|file_impact| (file_impact.key.clone(), file_impact.cost.clone()));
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

/// A key without the characters that paths allow and ConfigMaps do not.
fn escape_key(key: &str) -> String {
    key.replace('+', "_2B").replace('@', "_40")
}

/// The files of a directory that its members read, as the template of a group mounts them; their texts go to `data`.
pub(super) fn directory<'a>(
    resolver: &SymbolResolver<'_>,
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
            let readers = match file.body.has_placeholders() {
                true => members,
                false => members.get(..1).unwrap_or_default(),
            };
            let read = readers.iter().map(|member| {
                let fill = |symbol: &Symbol| resolver.resolve_in_file(workload, member, symbol);
                render_file(&resolver.plan.cluster, &file.body, fill)
            });
            read.collect()
        })
        .collect();
    let are_identical = |texts: &Vec<String>| texts.windows(2).all(|pair| pair[0] == pair[1]);
    let is_per_member = !texts.iter().all(are_identical);
    let mut items = BTreeMap::new();
    let mut files = BTreeMap::new();
    let folder = dir.mount.file_name();
    for (file, texts) in read.into_iter().zip(texts) {
        let name = &file.name;
        if are_identical(&texts) {
            let key = escape_key(&format!("{folder}.{name}"));
            files.insert(key.clone(), file);
            data.extend(texts.into_iter().next().map(|text| (key.clone(), text)));
            if is_per_member {
                for member in &workload.members {
                    let path = format!("{}/{name}", member_folder(workload, member));
                    items.insert(path, key.clone());
                }
            } else {
                items.insert(name.to_string(), key);
            }
            continue;
        }
        for (member, text) in workload.members.iter().zip(texts) {
            let member_dir = member_folder(workload, member);
            let key = escape_key(&format!("{member_dir}.{folder}.{name}"));
            items.insert(format!("{member_dir}/{name}"), key.clone());
            files.insert(key.clone(), file);
            data.insert(key, text);
        }
    }
    Directory {
        dir,
        items,
        is_per_member,
        files,
    }
}
