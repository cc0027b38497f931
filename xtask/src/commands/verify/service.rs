//! Reads the services of a generated compose file, with everything that is needed to run a service's program for a check.
//! This module must not depend on any product.

use std::collections::{BTreeMap, BTreeSet};

use camino::{Utf8Path, Utf8PathBuf};
use fs_err as fs;
use lurus_spec::targets::compose::ComposeFile;
use lurus_spec::targets::compose::programs::LINKED_CONFIG_PREFIX;

use crate::system::outcome::Failure;

/// A compose file.
#[derive(Debug)]
pub(super) struct Project {
    /// Its services, without those of files that it includes.
    pub(super) services: Vec<Service>,
    /// The variables that it needs from the environment.
    pub(super) variables: BTreeSet<String>,
}

/// A service, with a made-up value for each variable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Service {
    /// The compose file, absolute.
    pub(super) file: Utf8PathBuf,
    pub(super) name: String,
    pub(super) component: Option<String>,
    pub(super) image: String,
    /// The Dockerfile of its image, if that is built.
    pub(super) dockerfile: Option<Utf8PathBuf>,
    pub(super) user: Option<String>,
    pub(super) command: Vec<String>,
    pub(super) environment: BTreeMap<String, String>,
    pub(super) mounts: Vec<Mount>,
}

/// A generated folder in a container.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Mount {
    /// On this machine, absolute.
    pub(super) host_path: Utf8PathBuf,
    /// In the container.
    pub(super) container_path: Utf8PathBuf,
    /// Whether the operator provides its files, so that they may be missing.
    pub(super) is_provided: bool,
}

impl Project {
    pub(super) fn read(file: &Utf8Path) -> Result<Project, Failure> {
        let text = crate::system::ports::without_offset(&fs::read_to_string(file)?);
        let read = ComposeFile::parse(&text)
            .map_err(|error| Failure::Machine(format!("{file} is not a compose file: {error}")))?;
        let folder = file.parent().unwrap_or(Utf8Path::new(""));
        let services = read.services.iter().map(|(name, service)| Service {
            file: file.to_owned(),
            name: name.clone(),
            component: service.component().map(str::to_owned),
            image: with_placeholders(service.image()),
            dockerfile: service.0["build"]["context"]
                .as_str()
                .map(|context| folder.join(context).join("Dockerfile")),
            user: service.user().map(str::to_owned),
            command: service
                .command()
                .into_iter()
                .map(with_placeholders)
                .collect(),
            environment: service
                .environment()
                .into_iter()
                .map(|(name, value)| (name.to_owned(), with_placeholders(value)))
                .collect(),
            mounts: service
                .mounts()
                .into_iter()
                .filter_map(|mount| {
                    Some(Mount {
                        // A named volume is not a folder next to the file.
                        host_path: folder.join(mount.source.strip_prefix("./")?),
                        // A validator replaces the entrypoint, which would link the files into their place.
                        container_path: mount
                            .target
                            .strip_prefix(LINKED_CONFIG_PREFIX)
                            .filter(|to| to.starts_with("/etc/"))
                            .unwrap_or(mount.target)
                            .into(),
                        is_provided: mount.is_operator_provided,
                    })
                })
                .collect(),
        });
        let variables = pieces(&text).filter_map(|piece| match piece {
            Piece::Variable(name) => Some(name.to_owned()),
            Piece::Text(_) | Piece::Dollar => None,
        });
        Ok(Project {
            services: services.collect(),
            variables: variables.collect(),
        })
    }
}

impl Service {
    /// The program that the command starts, without its folder.
    pub(super) fn program(&self) -> Option<&str> {
        Utf8Path::new(self.command.first()?).file_name()
    }

    /// The value of one of these flags in the command: `-f VALUE` or `--file=VALUE`.
    pub(super) fn flag(&self, flags: &[&str]) -> Option<&str> {
        let mut args = self.command.iter();
        while let Some(word) = args.next() {
            if flags.contains(&word.as_str()) {
                return args.next().map(String::as_str);
            }
            if let Some((flag, value)) = word.split_once('=')
                && flags.contains(&flag)
            {
                return Some(value);
            }
        }
        None
    }

    /// The path on this machine for a path in the container; `None` if it is not in a generated folder.
    pub(super) fn host_path(&self, inside: &str) -> Option<Utf8PathBuf> {
        let inside = Utf8Path::new(inside);
        self.mounts.iter().find_map(|mount| {
            let rest = inside.strip_prefix(&mount.container_path).ok()?;
            Some(mount.host_path.join(rest))
        })
    }

    /// A file of this name directly in a generated folder, as the container sees it.
    pub(super) fn mounted_file(&self, name: &str) -> Option<String> {
        let mut mounts = self.mounts.iter();
        let mount = mounts.find(|mount| mount.host_path.join(name).is_file())?;
        Some(mount.container_path.join(name).into_string())
    }
}

/// The made-up value of a variable. Each variable has a different value, because some programs refuse equal ones. The value
/// needs no quoting in URLs and configurations.
pub(super) fn placeholder_value(variable: &str) -> String {
    format!("made-up.{variable}")
}

/// A piece of a text in which compose replaces variables.
enum Piece<'a> {
    Text(&'a str),
    /// `$$`, which stands for a dollar sign.
    Dollar,
    /// `${NAME}` or `${NAME:?what to do}`.
    Variable(&'a str),
}

fn pieces(text: &str) -> impl Iterator<Item = Piece<'_>> {
    let mut rest = text;
    std::iter::from_fn(move || {
        if rest.is_empty() {
            return None;
        }
        if let Some(after) = rest.strip_prefix("$$") {
            rest = after;
            return Some(Piece::Dollar);
        }
        if let Some((inside, after)) = rest.strip_prefix("${").and_then(|r| r.split_once('}')) {
            rest = after;
            let end = inside.find([':', '?', '-', '+']);
            return Some(Piece::Variable(&inside[..end.unwrap_or(inside.len())]));
        }
        let end = rest[1..].find('$').map_or(rest.len(), |at| at + 1);
        let piece;
        (piece, rest) = rest.split_at(end);
        Some(Piece::Text(piece))
    })
}

/// The text with made-up values.
fn with_placeholders(text: &str) -> String {
    pieces(text)
        .map(|piece| match piece {
            Piece::Text(text) => text.to_owned(),
            Piece::Dollar => "$".to_owned(),
            Piece::Variable(name) => placeholder_value(name),
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_are_made_up_and_dollars_stay() {
        assert_eq!(
            with_placeholders("\"nats://route:${PASSWORD:?run it}@nats-1\" $${HOME} é$"),
            "\"nats://route:made-up.PASSWORD@nats-1\" ${HOME} é$"
        );
    }

    #[test]
    fn a_service_is_read_as_gen_writes_it() {
        let dir = tempfile::tempdir().unwrap();
        let dir = Utf8Path::from_path(dir.path()).unwrap();
        fs::create_dir(dir.join("config")).unwrap();
        fs::write(dir.join("config/a.conf"), "").unwrap();
        let file = dir.join("docker-compose.yml");
        let text = "services:\n  a:\n    image: \"a:1\"\n    build: { context: . }\n    command: [/bin/a, -f, /etc/a/a.conf, \"--size=3\"]\n    \
                    environment: { SECRET: \"${ONE:?}\" }\n    volumes: [\"./config:/etc/a:ro\", \"data:/data\"]\n";
        fs::write(&file, text).unwrap();
        let project = Project::read(&file).unwrap();
        assert_eq!(project.variables, BTreeSet::from(["ONE".to_owned()]));
        assert_eq!(project.services.len(), 1);
        let service = &project.services[0];
        assert!(service.dockerfile.is_some());
        assert_eq!(service.environment["SECRET"], "made-up.ONE");
        assert_eq!(service.program(), Some("a"));
        assert_eq!(service.flag(&["-f"]), Some("/etc/a/a.conf"));
        assert_eq!(service.flag(&["--size"]), Some("3"));
        let config = dir.join("config/a.conf");
        assert_eq!(service.host_path("/etc/a/a.conf"), Some(config));
        assert_eq!(service.host_path("/data/x"), None);
        assert_eq!(
            service.mounted_file("a.conf").as_deref(),
            Some("/etc/a/a.conf")
        );
        assert_eq!(service.mounts.len(), 1);
    }
}
