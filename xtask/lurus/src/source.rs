//! Determines where a new repository gets Lurus from. In: the option `--lurus`, or what cargo recorded when it installed this
//! program.
//!
//! Out: the dependency for its manifest.

use std::env;
use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};

use toml::de::DeTable;

/// A source of Lurus that cargo can build.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    /// A release in the registry.
    Version(String),
    /// A commit of a git repository, with the kind of its name (`tag`, `rev` or `branch`) and the name.
    Git {
        url: String,
        reference: Option<(&'static str, String)>,
    },
    /// The package `lurus` in a clone.
    Folder(PathBuf),
}

/// The folder of this package in a clone.
const PACKAGE_DIR: &str = "xtask/lurus";

/// How cargo's record names the default registry, also behind a mirror.
const CRATES_IO: &str = "registry+https://github.com/rust-lang/crates.io-index";

const VERSION: &str = env!("CARGO_PKG_VERSION");

impl Source {
    /// Reads the value of `--lurus`.
    pub(crate) fn parse(text: &str) -> Result<Source, String> {
        if text.starts_with(|c: char| c.is_ascii_digit()) {
            return Ok(Source::Version(text.to_owned()));
        }
        if text.contains("://") || text.starts_with("git@") {
            let (url, at) = match text.rsplit_once('#') {
                Some((url, at)) => (url, Some((reference_kind(at), at.to_owned()))),
                None => (text, None),
            };
            // Cargo only accepts addresses in the form of a URL.
            let url = match url
                .strip_prefix("git@")
                .and_then(|rest| rest.split_once(':'))
            {
                Some((host, path)) if !url.contains("://") => format!("ssh://git@{host}/{path}"),
                Some(_) | None => url.to_owned(),
            };
            return Ok(Source::Git { url, reference: at });
        }
        let folder = fs::canonicalize(text).map_err(|error| {
            format!("--lurus {text} is not a version or a URL, and cannot be opened as a folder: {error}")
        })?;
        let candidates = [folder.join(PACKAGE_DIR), folder.clone()];
        let package = candidates.into_iter().find(|folder| is_lurus(folder));
        package.map(Source::Folder).ok_or_else(|| {
            format!(
                "--lurus {text}: {} is not a clone of Lurus",
                folder.display()
            )
        })
    }

    /// The source of this program, which `cargo install` records beside the folder of programs.
    ///
    /// There is no fallback: whoever owns the name `lurus` in a registry would get to run code in the new repository.
    pub(crate) fn of_this_program() -> Result<Source, String> {
        let installed = env::current_exe().ok().and_then(|program| {
            let root = program.parent()?.parent()?;
            let notes = fs::read_to_string(root.join(".crates.toml")).ok()?;
            installed_source(&notes)
        });
        // If cargo started the program in a clone.
        let in_clone = || {
            let folder = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR")?);
            is_lurus(&folder).then_some(Source::Folder(folder))
        };
        installed.or_else(in_clone).ok_or_else(|| {
            "nothing was written: cargo has no record that this program came from crates.io, a git repository or a clone\n\n\
             name the source of Lurus with `--lurus URL#TAG` or `--lurus FOLDER`; `lurus new --help` has examples"
                .to_owned()
        })
    }

    /// Where people find the files that are in no package, as a part of a sentence in Markdown.
    pub(crate) fn repository(&self) -> String {
        match self {
            Source::Version(_) => "the repository of Lurus".to_owned(),
            Source::Git { url, .. } if url.starts_with("http") => format!("<{url}>"),
            Source::Git { url, .. } => format!("`{url}`"),
            Source::Folder(folder) => {
                let root = folder
                    .ancestors()
                    .nth(Path::new(PACKAGE_DIR).iter().count());
                format!("`{}`", root.unwrap_or(folder).display())
            }
        }
    }
}

/// The entry in a manifest: `version = "0.2.0"`.
impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Source::Version(version) => write!(f, "version = {}", toml_string(version)),
            Source::Git { url, reference } => {
                write!(f, "git = {}", toml_string(url))?;
                reference
                    .iter()
                    .try_for_each(|(kind, name)| write!(f, ", {kind} = {}", toml_string(name)))
            }
            Source::Folder(folder) => {
                write!(f, "path = {}", toml_string(&folder.to_string_lossy()))
            }
        }
    }
}

/// A string of TOML.
fn toml_string(text: &str) -> String {
    let mut out = String::from('"');
    for c in text.chars() {
        match c {
            '"' | '\\' => out.extend(['\\', c]),
            c if c.is_control() => out += &format!("\\u{:04X}", u32::from(c)),
            c => out.push(c),
        }
    }
    out + "\""
}

/// A hash is a `rev`; other names are tags of releases.
fn reference_kind(name: &str) -> &'static str {
    let is_hash = name.len() >= 7 && name.bytes().all(|byte| byte.is_ascii_hexdigit());
    if is_hash { "rev" } else { "tag" }
}

fn is_lurus(folder: &Path) -> bool {
    let manifest = fs::read_to_string(folder.join("Cargo.toml"));
    manifest.is_ok_and(|text| text.contains("\nname = \"lurus\"\n"))
}

/// The source in cargo's record, whose keys are `lurus 0.2.0 (git+https://example.com/lurus.git?tag=v0.2.0#1234abc)`.
fn installed_source(notes: &str) -> Option<Source> {
    let table = DeTable::parse(notes).ok()?.into_inner();
    let packages = table.get("v1")?.get_ref().as_table()?;
    // A record of another version is that of a program which this one was copied over.
    let key_prefix = format!("lurus {VERSION} (");
    let source = packages
        .keys()
        .find_map(|key| key.get_ref().strip_prefix(key_prefix.as_str()))?;
    let source = source.strip_suffix(')')?;
    if let Some(path) = source.strip_prefix("path+file://") {
        let path = path.split('#').next()?.replace("%20", " ");
        return Some(Source::Folder(path.into()));
    }
    let Some(address) = source.strip_prefix("git+") else {
        return (source == CRATES_IO).then(|| Source::Version(VERSION.to_owned()));
    };
    let (address, rev) = address.split_once('#')?;
    let (url, query) = address.split_once('?').unwrap_or((address, ""));
    let tag = query.strip_prefix("tag=").map(|tag| ("tag", tag));
    let (kind, name) = tag.unwrap_or(("rev", rev));
    Some(Source::Git {
        url: url.to_owned(),
        reference: Some((kind, name.to_owned())),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_cargo_noted_becomes_the_line_of_a_manifest() {
        let said = |source: &str| {
            let notes = format!(
                "[v1]\n\"b 1.0.0 (x)\" = [\"b\"]\n\"lurus {VERSION} ({source})\" = [\"lurus\"]\n"
            );
            installed_source(&notes).unwrap().to_string()
        };
        assert_eq!(
            said("registry+https://github.com/rust-lang/crates.io-index"),
            format!("version = \"{VERSION}\"")
        );
        assert_eq!(
            said("git+https://example.com/lurus.git?tag=v0.2.0#0123456789abcdef"),
            "git = \"https://example.com/lurus.git\", tag = \"v0.2.0\""
        );
        assert_eq!(
            said("git+file:///srv/lurus#0123456789abcdef"),
            "git = \"file:///srv/lurus\", rev = \"0123456789abcdef\""
        );
        assert_eq!(said("path+file:///a b/lurus"), "path = \"/a b/lurus\"");
    }

    #[test]
    fn nothing_else_leads_to_the_default_registry() {
        for key in [
            format!("lurus {VERSION} (sparse+https://registry.example.com/)"),
            format!("lurus {VERSION} (registry+https://example.com/index)"),
            format!("lurus 0.2.0 ({CRATES_IO})"),
        ] {
            assert_eq!(
                installed_source(&format!("[v1]\n\"{key}\" = [\"lurus\"]\n")),
                None,
                "{key}"
            );
        }
    }

    #[test]
    fn what_a_person_types_is_a_version_an_address_or_a_folder() {
        let said = |text: &str| Source::parse(text).map(|source| source.to_string());
        assert_eq!(said("0.2.0").unwrap(), "version = \"0.2.0\"");
        assert_eq!(
            said("https://example.com/a.git#v1").unwrap(),
            "git = \"https://example.com/a.git\", tag = \"v1\""
        );
        assert_eq!(
            said("git@example.com:a/b.git").unwrap(),
            "git = \"ssh://git@example.com/a/b.git\""
        );
        let clone = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
        assert!(said(clone).unwrap().ends_with("/xtask/lurus\""));
        assert!(said("/").unwrap_err().contains("is not a clone of Lurus"));
        assert!(
            said("no-such-folder")
                .unwrap_err()
                .contains("not a version or a URL")
        );
    }

    #[test]
    fn people_are_led_to_the_pages() {
        let pages = |text: &str| Source::parse(text).unwrap().repository();
        assert_eq!(pages("0.2.0"), "the repository of Lurus");
        let url = "https://example.com/a.git";
        assert_eq!(pages(&format!("{url}#v1")), format!("<{url}>"));
        assert_eq!(pages("git@example.com:a/b"), "`ssh://git@example.com/a/b`");
        let clone = Source::Folder("/srv/lurus/xtask/lurus".into());
        assert_eq!(clone.repository(), "`/srv/lurus`");
    }

    #[test]
    fn a_strange_name_stays_text() {
        assert_eq!(toml_string("a\"b\\\n"), r#""a\"b\\\u000A""#);
    }
}
