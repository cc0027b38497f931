//! Files with secrets: an init container fills their templates into a volume in memory, so the program's image needs no shell.

use crate::plan::{FileMount, checked};
use crate::targets::k3s::pod::Template;
use crate::targets::k3s::task_wrapper::shell_init_container;
use crate::yaml::{Node, map, seq};

const VOLUME: &str = "secret-files";

impl Template<'_> {
    /// The files that are mounted one by one, each with a mount of its generated text that lacks the path.
    fn single_files(&self) -> impl Iterator<Item = (&FileMount, Node)> {
        let reserved = self.resolver.plan.identity().reserved_env_prefix();
        self.directories
            .iter()
            .zip(0..)
            .flat_map(move |(directory, number)| {
                let files = self.settings().files_in(directory.dir).into_iter();
                files.map(move |(mount, file)| {
                    let source = map([("name", format!("config-{number}"))]).with("readOnly", true);
                    let (folder_variable, name) = (self.folder_variable().0, &*file.name);
                    match directory.is_per_member {
                        true => (
                            mount,
                            source.with(
                                "subPathExpr",
                                format!("$({reserved}{folder_variable})/{name}"),
                            ),
                        ),
                        false => (mount, source.with("subPath", name)),
                    }
                })
            })
    }

    /// The program's mounts of single files, with secrets or without.
    pub(super) fn file_mounts(&self) -> impl Iterator<Item = Node> {
        self.single_files()
            .zip(0..)
            .map(|((file, generated), number)| {
                let source = match file.has_secrets {
                    true => map([("name", VOLUME)])
                        .with("readOnly", true)
                        .with("subPath", format!("file-{number}")),
                    false => generated,
                };
                source.with("mountPath", file.path.as_str())
            })
    }

    pub(super) fn secret_files_volume(&self) -> Option<Node> {
        let medium = map([("medium", "Memory"), ("sizeLimit", "4Mi")]);
        let is_needed = self.settings().files.iter().any(|file| file.has_secrets);
        is_needed.then(|| map([("name", VOLUME)]).with("emptyDir", medium))
    }

    /// The init container; `None` if no file has a secret.
    pub(super) fn secrets_init_container(&self) -> Option<Node> {
        self.secret_files_volume()?;
        let templates = self
            .single_files()
            .zip(0..)
            .filter(|((file, _), _)| file.has_secrets);
        let templates = templates.map(|((_, source), number)| {
            source.with("mountPath", format!("/templates/file-{number}"))
        });
        let filled = map([("name", VOLUME), ("mountPath", "/filled")]);
        let script = concat!(
            include_str!("../fill_template.sh"),
            "umask 022\n",
            "for file in /templates/*; do fill_template \"$file\" > \"/filled/${file##*/}\" || exit; done\n"
        );
        let secrets = self.workload.file_secrets.iter();
        let variables =
            secrets.map(|(name, text)| (checked(&format!("FILE_SECRET_{name}")), text.clone()));
        let container = shell_init_container(self, "fill-secrets", script, Vec::new());
        Some(
            container
                .with("env", self.environment(&[], &variables.collect()))
                .with("volumeMounts", seq(templates.chain([filled]))),
        )
    }
}
