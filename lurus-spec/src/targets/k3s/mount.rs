//! The directories that the pods of a group have besides their image.
//!
//! In: the template of a group. Out: its mounts, and its volumes other than those that each member claims for its data
//! (`storage`). A member sees only its own files: if they differ, it mounts those in the folder with its name.

use std::collections::BTreeSet;

use crate::literal::{AbsPath, Size};
use crate::plan::{Tls, checked};
use crate::targets::k3s::address::pod_name;
use crate::targets::k3s::fields::{HOST_FIELD, bytes, certificate_secret_name};
use crate::targets::k3s::pod::Template;
use crate::targets::k3s::symbols::{NODE_NAME_VARIABLE, POD_NAME_VARIABLE};
use crate::targets::k3s::tls::tls_secret_name;
use crate::yaml::{Node, map, seq};

/// The volume with the files for TLS.
const TLS_VOLUME: &str = "cluster-tls";

const DISK_SCRATCH_VOLUME: &str = "disk-scratch";

impl Template<'_> {
    /// `volumeMounts` of the container.
    pub(super) fn mounts(&self) -> Node {
        let workload = self.workload;
        let reserved = self.resolver.plan.identity().reserved_env_prefix();
        let writable = |name: String, mount: String| map([("name", name), ("mountPath", mount)]);
        let read = |name: String, mount: &AbsPath| {
            map([("name", name), ("mountPath", mount.to_string())]).with("readOnly", true)
        };
        let directories = self.directories.iter().zip(0..);
        let settings = self.settings();
        let whole_directories =
            directories.filter(|(directory, _)| settings.files_in(directory.dir).is_empty());
        let config = whole_directories.flat_map(|(directory, number)| {
            let (name, mount) = (format!("config-{number}"), &directory.dir.mount);
            if !directory.is_per_member {
                return vec![read(name, mount)];
            }
            // File by file: Kubernetes would empty a mounted folder in the pods that run, as soon as the ConfigMap changes.
            let paths = directory.items.keys();
            let files = paths.filter_map(|path| Some(path.split_once('/')?.1));
            let files = files.collect::<BTreeSet<_>>().into_iter();
            let member_dir = format!("$({reserved}{})", self.folder_variable().0);
            let mounts = files.map(|file| {
                let mount = writable(name.clone(), format!("{mount}/{file}"));
                let mount = mount.with("readOnly", true);
                mount.with("subPathExpr", format!("{member_dir}/{file}"))
            });
            mounts.collect()
        });
        let data = workload.volumes.iter();
        let data = data.map(|volume| writable(volume.name.to_owned(), volume.mount.to_string()));
        let shared_volumes = workload.shared_volumes.iter();
        let shared_volumes =
            shared_volumes.map(
                |shared| match settings.read_only_shares.contains(&shared.mount) {
                    true => read(shared.name.to_owned(), &shared.mount),
                    false => writable(shared.name.to_owned(), shared.mount.to_string()),
                },
            );
        let scratch = self.scratch_paths().zip(0..);
        let scratch =
            scratch.map(|(path, number)| writable(format!("scratch-{number}"), path.to_string()));
        let on_disk = settings.disk_scratch.iter();
        let scratch = scratch
            .chain(on_disk.map(|path| writable(DISK_SCRATCH_VOLUME.to_owned(), path.to_string())));
        let shared = workload.resources.shared_memory;
        let shared = shared.map(|_| writable("shared-memory".to_owned(), "/dev/shm".to_owned()));
        let provided = workload.provided_files.iter();
        let provided =
            provided.map(|provided| read(certificate_secret_name(&provided.name), &provided.mount));
        let tls = workload.tls.iter();
        let tls = tls.map(|_| read(TLS_VOLUME.to_owned(), &checked(Tls::MOUNT)));
        let of_host = workload.host_paths.iter().zip(0..).map(|(path, number)| {
            // Later mounts of the host appear in it too.
            read(format!("host-{number}"), &path.mount).with("mountPropagation", "HostToContainer")
        });
        seq(config
            .chain(data)
            .chain(shared_volumes)
            .chain(scratch)
            .chain(shared)
            .chain(provided)
            .chain(tls)
            .chain(of_host)
            .chain(self.file_mounts()))
    }

    /// The paths for temporary files.
    fn scratch_paths(&self) -> impl Iterator<Item = &AbsPath> {
        let workload = self.workload;
        workload.scratch.iter().chain(&workload.scratch_programs)
    }

    /// The volumes of the pods besides those that the group claims.
    pub(super) fn volumes(&self) -> Node {
        let workload = self.workload;
        let volume = |name: String, kind: &'static str, content: Node| {
            map([("name", name)]).with(kind, content)
        };
        let config = self.directories.iter().zip(0..).map(|(directory, number)| {
            let source = |name: String, has: &dyn Fn(&String) -> bool| {
                let items = directory.items.iter().filter(|(_, key)| has(key));
                let items = items.map(|(path, key)| map([("key", key), ("path", path)]));
                map([("name", name)]).with("items", seq(items))
            };
            let name = format!("config-{number}");
            if self.is_migration {
                let files = source(super::address::migration_object_name(workload), &|_| true);
                return volume(name, "configMap", files);
            }
            let parts = self.config_parts(number).into_iter();
            let mut sources: Vec<Node> = parts
                .map(|(part, data)| source(part, &|key| data.contains_key(key)))
                .collect();
            if sources.len() == 1 {
                return volume(name, "configMap", sources.remove(0));
            }
            let sources = sources.into_iter().map(|files| map([("configMap", files)]));
            volume(name, "projected", map([("sources", seq(sources))]))
        });
        let in_memory = |name: String, limit: Size| {
            let medium = map([("medium", "Memory")]).with("sizeLimit", bytes(limit));
            volume(name, "emptyDir", medium)
        };
        // Its owner's claim is bound to a volume of one host, so that the pod runs there too.
        let plan = self.resolver.plan;
        let shared_volumes = workload.shared_volumes.iter().filter_map(|shared| {
            let (owner, member) = plan.owner(workload.members.first()?, shared)?;
            let claim = format!("{}-{}", shared.name, pod_name(owner, member));
            let claim = map([("claimName", claim)]);
            let name = shared.name.to_owned();
            Some(volume(name, "persistentVolumeClaim", claim))
        });
        let scratch = self.scratch_paths().zip(0..);
        let scratch = scratch.map(|(path, number)| {
            in_memory(
                format!("scratch-{number}"),
                self.settings().scratch_size(workload, path),
            )
        });
        let on_disk = self.settings().disk_scratch.iter();
        let scratch = scratch.chain(on_disk.map(|_| {
            volume(
                DISK_SCRATCH_VOLUME.to_owned(),
                "emptyDir",
                Node::empty_map(),
            )
        }));
        let shared = workload.resources.shared_memory;
        let shared = shared.map(|size| in_memory("shared-memory".to_owned(), size));
        let provided = workload.provided_files.iter().map(|provided| {
            let name = certificate_secret_name(&provided.name);
            let secret = map([("secretName", name.as_str())]);
            volume(name, "secret", secret)
        });
        let tls = workload
            .tls
            .iter()
            .map(|_| map([("secretName", tls_secret_name(workload))]));
        let tls = tls.map(|secret| volume(TLS_VOLUME.to_owned(), "secret", secret));
        let of_host = workload.host_paths.iter().zip(0..).map(|(path, number)| {
            let path = map([("path", path.path.to_string())]).with("type", "Directory");
            volume(format!("host-{number}"), "hostPath", path)
        });
        seq(config
            .chain(shared_volumes)
            .chain(scratch)
            .chain(shared)
            .chain(provided)
            .chain(tls)
            .chain(of_host)
            .chain(self.secret_files_volume())
            .chain(self.gate_token()))
    }

    /// The variable with the name of the folder that [`member_folder`] gives a member, and the field that it is from.
    pub(super) fn folder_variable(&self) -> (&'static str, &'static str) {
        if self.workload.is_per_host() {
            (NODE_NAME_VARIABLE, HOST_FIELD)
        } else {
            (POD_NAME_VARIABLE, "metadata.name")
        }
    }
}
