//! In: the text of an image reference. Out: its parts. This module contacts no registry and does not know the content
//! of images.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;
use core::str::FromStr;

use crate::error::check_max_length;
use crate::{Literal, LiteralError, Port};

/// The registry for images without one in their name.
pub(crate) const DOCKER_HUB: &str = "docker.io";

/// The old name of that registry, which clients still accept.
pub(crate) const LEGACY_DOCKER_HUB: &str = "index.docker.io";

/// The longest repository that clients of the OCI distribution specification accept, including the registry, in
/// characters.
const REPOSITORY_MAX: usize = 255;
/// The longest tag in the OCI distribution specification, in characters.
const TAG_MAX: usize = 128;
/// The number of hexadecimal digits of a SHA-256.
const DIGEST_DIGITS: usize = 64;

/// A container image: a repository, a tag, and optionally a digest.
///
/// Good: `redis:7.2.5-alpine`, `quay.io/coreos/etcd:v3.5.9`, `registry:5000/a/b:1@sha256:…` with 64 digits.
/// Bad: `redis` (no tag), `redis:latest`, `Redis:7.2`, `redis:7.2@sha256:12`, `redis@sha256:…` (no tag).
///
/// Exists because an image without a tag, or with `latest`, can change at any time. A digest needs a tag too, because
/// people and version checks read it. The grammar is that of the OCI distribution specification, except that the
/// registry must also be in lower case.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Image {
    repository: String,
    tag: String,
    digest: Option<String>,
}

impl Image {
    /// The repository as it was written, including the registry if there is one: `redis`, `quay.io/coreos/etcd`.
    #[must_use]
    pub fn repository(&self) -> &str {
        &self.repository
    }

    /// The registry, if the text has one: `quay.io` for `quay.io/coreos/etcd`, `None` for `bitnami/redis`.
    #[must_use]
    pub fn registry(&self) -> Option<&str> {
        split_registry(&self.repository).0
    }

    /// The registry and the path from which clients pull the image, including the parts that
    /// clients add: `docker.io` and `library/redis` for `redis`, `quay.io` and `coreos/etcd` for
    /// `quay.io/coreos/etcd`.
    #[must_use]
    pub fn location(&self) -> (&str, String) {
        match split_registry(&self.repository) {
            (None | Some(DOCKER_HUB | LEGACY_DOCKER_HUB), path) if !path.contains('/') => {
                (DOCKER_HUB, format!("library/{path}"))
            }
            (None | Some(DOCKER_HUB | LEGACY_DOCKER_HUB), path) => (DOCKER_HUB, path.to_string()),
            (Some(registry), path) => (registry, path.to_string()),
        }
    }

    /// The image with the same tag and digest in another repository.
    ///
    /// # Errors
    /// When the text is not a valid repository.
    pub fn in_repository(&self, repository: &str) -> Result<Self, LiteralError> {
        check_repository(repository)
            .map_err(|why| LiteralError::not_a("a repository", repository, why))?;
        Ok(Self {
            repository: repository.to_string(),
            ..self.clone()
        })
    }

    /// The tag: `v3.5.9`.
    #[must_use]
    pub fn tag(&self) -> &str {
        &self.tag
    }

    /// The digest with its algorithm: `sha256:` followed by 64 hexadecimal digits.
    #[must_use]
    pub fn digest(&self) -> Option<&str> {
        self.digest.as_deref()
    }

    /// The image with the same repository and tag, but without the digest.
    #[must_use]
    pub fn without_digest(&self) -> Self {
        Self {
            digest: None,
            ..self.clone()
        }
    }

    /// The dotted numbers at the beginning of the tag, after an optional `v`: 3, 5, 9 for `v3.5.9`; 2, 10 for
    /// `2.10-alpine`; empty for `alpine`. Compare versions by comparing these lists.
    #[must_use]
    pub fn version(&self) -> Vec<u64> {
        let mut numbers = Vec::new();
        let mut rest = self.tag.strip_prefix('v').unwrap_or(&self.tag);
        loop {
            let digits = rest.bytes().take_while(u8::is_ascii_digit).count();
            let (number, after) = rest.split_at(digits);
            // This also stops at an empty number and at one that does not fit in 64 bits; real versions have neither.
            let Ok(number) = number.parse() else { break };
            numbers.push(number);
            let Some(next) = after.strip_prefix('.') else {
                break;
            };
            rest = next;
        }
        numbers
    }
}

impl FromStr for Image {
    type Err = LiteralError;

    fn from_str(text: &str) -> Result<Self, LiteralError> {
        parse(text).map_err(|why| LiteralError::not_a("an image", text, why))
    }
}

impl fmt::Display for Image {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (repository, tag) = (&self.repository, &self.tag);
        match &self.digest {
            Some(digest) => f.pad(&format!("{repository}:{tag}@{digest}")),
            None => f.pad(&format!("{repository}:{tag}")),
        }
    }
}

impl Literal for Image {}

fn parse(text: &str) -> Result<Image, String> {
    let (name, digest) = match text.split_once('@') {
        Some((name, digest)) => (name, Some(digest)),
        None => (text, None),
    };
    // A colon before the last slash belongs to the port of the registry.
    let tag_at = name
        .rfind(':')
        .filter(|&colon| !name[colon..].contains('/'));
    let Some((repository, tag)) = tag_at.map(|colon| (&name[..colon], &name[colon + 1..])) else {
        return Err(
            "it has no tag; write the version after a colon, as in `redis:7.2.5-alpine`"
                .to_string(),
        );
    };
    check_repository(repository)?;
    check_tag(tag)?;
    digest.map_or(Ok(()), check_digest)?;
    Ok(Image {
        repository: repository.to_string(),
        tag: tag.to_string(),
        digest: digest.map(ToString::to_string),
    })
}

/// Splits a repository into the registry, if there is one, and the path. As in the Docker engine, the first part is a
/// registry if it cannot be a user name on Docker Hub.
pub(crate) fn split_registry(repository: &str) -> (Option<&str>, &str) {
    match repository.split_once('/') {
        Some((first, path)) if first.contains(['.', ':']) || first == "localhost" => {
            (Some(first), path)
        }
        Some(_) | None => (None, repository),
    }
}

fn check_repository(repository: &str) -> Result<(), String> {
    if repository.chars().any(|c| c.is_ascii_uppercase()) {
        let lower = repository.to_ascii_lowercase();
        return Err(format!(
            "a repository is in lower case; write `{lower}`",
            lower = lower.escape_debug()
        ));
    }
    check_max_length(REPOSITORY_MAX, "its repository", repository)?;
    let (registry, path) = split_registry(repository);
    if let Some(registry) = registry {
        check_registry(registry)?;
    }
    for part in path.split('/') {
        if !is_path_part(part) {
            return Err(format!(
                "`{}` is not a part of a repository; write lower-case letters and digits, with single `.`, `_` or `-` between them",
                part.escape_debug(),
            ));
        }
    }
    Ok(())
}

pub(crate) fn check_registry(registry: &str) -> Result<(), String> {
    let (host, port) = match registry.split_once(':') {
        Some((host, port)) => (host, Some(port)),
        None => (registry, None),
    };
    let is_label = |label: &str| {
        let is_inside = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
        !label.is_empty()
            && label.chars().all(is_inside)
            && !label.starts_with('-')
            && !label.ends_with('-')
    };
    if !host.split('.').all(is_label) {
        return Err(format!(
            "`{}` is not a registry; write one such as `quay.io`",
            host.escape_debug()
        ));
    }
    match port.map(str::parse::<Port>) {
        Some(Err(error)) => Err(error.to_string()),
        Some(Ok(_)) | None => Ok(()),
    }
}

/// True for letters and digits, separated by one `.`, by one or two `_`, or by dashes.
pub(crate) fn is_path_part(part: &str) -> bool {
    let is_alphanumeric = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    let mut separator = String::new();
    for c in part.chars() {
        if !is_alphanumeric(c) {
            separator.push(c);
            continue;
        }
        let is_dashes = separator.chars().all(|c| c == '-');
        if !is_dashes && !matches!(separator.as_str(), "." | "_" | "__") {
            return false;
        }
        separator.clear();
    }
    part.starts_with(is_alphanumeric) && part.ends_with(is_alphanumeric)
}

fn check_tag(tag: &str) -> Result<(), String> {
    let is_inside = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '.' | '-');
    if tag == "latest" {
        return Err(
            "`latest` can change at any time; write a version, as in `redis:7.2.5-alpine`"
                .to_string(),
        );
    }
    if tag.is_empty() || tag.starts_with(['.', '-']) || !tag.chars().all(is_inside) {
        return Err(format!(
            "`{}` is not a tag; write letters, digits and `.`, `_`, `-`, as in `redis:7.2.5-alpine`",
            tag.escape_debug(),
        ));
    }
    check_max_length(TAG_MAX, "its tag", tag)
}

fn check_digest(digest: &str) -> Result<(), String> {
    let is_digit = |c: char| c.is_ascii_digit() || ('a'..='f').contains(&c);
    match digest.strip_prefix("sha256:") {
        Some(digits) if digits.len() == DIGEST_DIGITS && digits.chars().all(is_digit) => Ok(()),
        Some(_) | None => Err(format!(
            "`{}` is not a digest; write `sha256:` and {DIGEST_DIGITS} digits of `0`–`9` and `a`–`f`",
            digest.escape_debug(),
        )),
    }
}
