//! Programs that the members of a Docker host share in `lib/`, apart from their configuration in `config/`.
//!
//! A container needs both in one directory. Docker cannot merge two mounts, and a file that is mounted alone keeps its old content when
//! it is replaced. So that directory is a tmpfs, which the entrypoint fills with symbolic links into two mounted folders.

use serde_json::json;

use crate::plan::{Body, ConfigDir, ConfigFile, Cost};
use crate::targets::compose::DeployedMember;
use crate::targets::shell;
use crate::template;

/// What precedes the path of a directory of links, where its configuration is mounted.
pub const LINKED_CONFIG_PREFIX: &str = "/mnt/config";
/// The same for its programs.
const LINKED_LIB_PREFIX: &str = "/mnt/lib";
/// The script that makes the links. The script of the hosts reads it too.
const ENTRYPOINT: &str = "entrypoint.sh";

/// How a member gets shared programs.
#[derive(Clone, Copy)]
pub(super) struct Programs {
    is_program: fn(&str) -> bool,
    uid: u32,
}

impl DeployedMember<'_> {
    /// `None` if all files of the member are in `config/`.
    pub(super) fn programs(&self) -> Option<Programs> {
        // An image that Lurus does not build may need its own entrypoint.
        self.workload.build.as_ref()?;
        Some(Programs {
            is_program: self.workload.internal.is_program?,
            uid: self.workload.unprivileged_user?.0,
        })
    }
}

impl Programs {
    /// The path of a file beside the compose file, if it is a program.
    pub(super) fn path(self, dir: &ConfigDir, file: &ConfigFile) -> Option<String> {
        let is_shared = file.name != ENTRYPOINT && (self.is_program)(&file.name);
        is_shared.then(|| format!("{}/{}", folder(dir), file.name))
    }

    /// The script names each file, so that one more or less makes a new container.
    pub(super) fn script(self, dir: &ConfigDir) -> ConfigFile {
        let files = dir.files.iter().map(|file| {
            let root = match (self.is_program)(&file.name) {
                true => LINKED_LIB_PREFIX,
                false => LINKED_CONFIG_PREFIX,
            };
            shell::line([format!("{root}{}/{}", dir.mount, file.name)])
        });
        let mut files: Vec<String> = files.collect();
        files.sort();
        let values = json!({"files": files, "directory": dir.mount.as_str()});
        let text = template::render(ENTRYPOINT, include_str!("entrypoint.sh.hbs"), &values);
        ConfigFile::new(ENTRYPOINT, Body::Lines(text.into()), Cost::Restart)
    }

    /// It has an owner because runc 1.1.5 ignores the mode when a container restarts, and a mode for base images with another user ID.
    pub(super) fn tmpfs(self, dir: &ConfigDir) -> String {
        format!("{}:size=1m,mode=777,uid={}", dir.mount, self.uid)
    }
}

/// The mounts for a directory whose configuration is in the folder `config`.
pub(super) fn mounts(dir: &ConfigDir, config: &str) -> Vec<String> {
    vec![
        format!("./{config}:{LINKED_CONFIG_PREFIX}{}:ro", dir.mount),
        format!("./{}:{LINKED_LIB_PREFIX}{}:ro", folder(dir), dir.mount),
    ]
}

/// The words that fill a directory, and then run the words after them.
pub(super) fn entrypoint(dir: &ConfigDir) -> [String; 2] {
    let script = format!("{LINKED_CONFIG_PREFIX}{}/{ENTRYPOINT}", dir.mount);
    ["sh".to_owned(), script]
}

fn folder(dir: &ConfigDir) -> String {
    format!("lib/{}", dir.mount.file_name())
}
