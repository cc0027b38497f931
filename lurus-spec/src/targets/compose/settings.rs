//! The parts of a compose service that follow from a plan's [`Container`].

use crate::file_tree::digest;
use crate::literal::AbsPath;
use crate::plan::{Container, Symbol, Text};
use crate::targets::compose::{
    DeployedMember, FILLED_SECRETS_DIR, config_path, format_size, programs,
};
use crate::targets::file_content::render_file;
use crate::targets::migration::words_digest;
use crate::yaml::{Node, map, seq};

/// A file that is mounted alone.
pub(super) struct SingleFile<'a> {
    path: &'a AbsPath,
    /// Its path in the folder of the compose file.
    pub(super) generated_path: String,
    /// Its name in [`FILLED_SECRETS_DIR`], if it has secrets. The name has the digest of the template, so that no container starts with a file
    /// that was filled from an older one.
    pub(super) filled_name: Option<String>,
}

impl<'a> DeployedMember<'a> {
    pub(super) fn container(&self) -> &'a Container {
        &self.workload.container
    }

    /// A setup runs in new containers, so another command has to make some.
    pub(super) fn setup_digest(&self) -> Option<String> {
        let args = &self.container().setup;
        (!args.is_empty()).then(|| words_digest(args))
    }

    pub(super) fn entrypoint(&self, args: &[Text]) -> Node {
        let own: Vec<String> = match args {
            [] => Vec::from_iter(self.workload.program.map(str::to_owned)),
            args => args.iter().map(|word| self.interpolate(word)).collect(),
        };
        let dirs = self.workload.config_of(self.member);
        let linked = dirs.filter(|_| self.programs().is_some());
        seq(linked.flat_map(programs::entrypoint).chain(own))
    }

    /// A tmpfs belongs to root, with the mode of the directory below it, unless its options say otherwise.
    pub(super) fn tmpfs(&self) -> Node {
        let (workload, container) = (self.workload, self.container());
        let access = match workload
            .user
            .as_deref()
            .and_then(|user| user.split_once(':'))
        {
            _ if !container.has_unknown_image => String::new(),
            Some(("0", _)) | None => ",mode=1777".to_owned(),
            Some((user, group)) => format!(",uid={user},gid={group}"),
        };
        let plain = workload.scratch.iter().map(|path| (path, ""));
        let programs = workload.scratch_programs.iter().map(|path| (path, "exec,"));
        let scratch = plain.chain(programs).map(|(path, exec)| {
            let size = format_size(container.scratch_size(workload, path));
            format!("{path}:{exec}size={size}{access}")
        });
        let dirs = workload.config_of(self.member);
        let links = dirs.filter_map(|dir| Some(self.programs()?.tmpfs(dir)));
        seq(scratch.chain(links))
    }

    pub(super) fn single_files(&self) -> impl Iterator<Item = SingleFile<'a>> {
        let member = self.member.name.as_str();
        let files = self
            .workload
            .config
            .iter()
            .flat_map(|dir| self.container().files_in(dir));
        files.map(move |(mount, file)| SingleFile {
            path: &mount.path,
            generated_path: format!("{}/{}", config_path(member, &mount.directory), file.name),
            filled_name: mount.has_secrets.then(|| {
                let text = render_file(&self.plan.cluster, &file.body, |symbol| {
                    (self.fill_symbol)(self.member, symbol)
                });
                format!("{member}.{:.12}.{:.64}", digest(text.as_bytes()), file.name)
            }),
        })
    }

    /// The mounts of single files, and of paths of the host.
    pub(super) fn bind_mounts(&self) -> impl Iterator<Item = Node> {
        let files = self.single_files().map(|file| {
            let source = file.filled_name.map_or(file.generated_path, |name| {
                format!("{FILLED_SECRETS_DIR}/{name}")
            });
            bind_mount(format!("./{source}"), file.path.as_str(), true)
        });
        let of_host = self.container().host_mounts.iter();
        files.chain(
            of_host
                .map(|own| bind_mount(own.source.to_string(), own.path.as_str(), !own.is_writable)),
        )
    }

    /// The target's network entries, with the described host name in place of its own.
    pub(super) fn with_hostname(&self, mut network: Node) -> Node {
        let (Some(name), Node::Map(entries)) = (&self.container().hostname, &mut network) else {
            return network;
        };
        entries.retain(|(key, _)| key != "hostname");
        // On the host's network, Docker does not make the name resolve.
        if entries.iter().any(|(key, _)| key == "network_mode") {
            let own = Node::str(format!(
                "{name}:{}",
                (self.fill_symbol)(self.member, &Symbol::OwnIp)
            ));
            match entries.iter_mut().find(|(key, _)| key == "extra_hosts") {
                Some((_, Node::Seq(names))) if !names.contains(&own) => names.push(own),
                Some(_) => {}
                None => entries.push(("extra_hosts".into(), seq([own]))),
            }
        }
        network.with("hostname", name.as_str())
    }
}

/// A mount without which the member must not start: Docker would create an empty folder, owned by root, in its place.
pub(super) fn bind_mount(source: String, target: &str, read_only: bool) -> Node {
    map([("type", "bind")])
        .with("source", source)
        .with("target", target)
        .with_some("read_only", read_only.then_some(true))
        .with("bind", map([("create_host_path", false)]))
}
