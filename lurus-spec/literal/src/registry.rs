//! In: the text of a registry, or of a path in one. Out: the checked text. This module does not know which images come
//! from it.

use alloc::format;
use alloc::string::String;

use crate::image::{LEGACY_DOCKER_HUB, check_registry, is_path_part, split_registry};
use crate::{LiteralError, literal};

literal! {
    /// An image registry: a host, and a port if it is not the HTTPS port.
    ///
    /// Good: `docker.io`, `quay.io`, `registry.lan:5000`, `localhost`.
    /// Bad: `quay` (a user of Docker Hub), `https://quay.io`, `quay.io/coreos`, `index.docker.io` (that is `docker.io`).
    ///
    /// Exists because clients treat the first part of an image name as a registry only when it looks like one.
    pub struct Registry(check_registry_name);
}

literal! {
    /// Where images from other registries are mirrored: a registry, and a path in it if it has several mirrors.
    ///
    /// Good: `harbor.example.com/dockerhub`, `mirror.example.com`, `10.0.0.5:5000/mirror`.
    /// Bad: `mirror/dockerhub` (a user of Docker Hub), `https://mirror.example.com`, `mirror.example.com/`.
    ///
    /// Exists because the name of every mirrored image begins with it.
    pub struct Mirror(check_mirror);
}

impl Mirror {
    /// The registry of the mirror: `harbor.example.com` for `harbor.example.com/dockerhub`.
    #[must_use]
    pub fn registry(&self) -> &str {
        self.as_str().split('/').next().unwrap_or_default()
    }
}

fn check_registry_name(text: &str) -> Result<(), LiteralError> {
    let refuse = |why: &str| Err(LiteralError::not_a("a registry", text, why));
    if text.contains("://") {
        return refuse("leave out the part before the host, as in `quay.io`");
    }
    if text.contains('/') {
        return refuse("leave out what follows the host, as in `quay.io`");
    }
    if text == LEGACY_DOCKER_HUB {
        return refuse("write its current name, `docker.io`");
    }
    check_host(text).map_err(|why| LiteralError::not_a("a registry", text, why))
}

fn check_mirror(text: &str) -> Result<(), LiteralError> {
    let refuse = |why: &str| Err(LiteralError::not_a("a mirror", text, why));
    if text.contains("://") {
        return refuse("leave out the part before the host, as in `registry.example.com/mirror`");
    }
    let (registry, path) = text
        .split_once('/')
        .map_or((text, None), |(registry, path)| (registry, Some(path)));
    check_host(registry).map_err(|why| LiteralError::not_a("a mirror", text, why))?;
    match path {
        Some(path) if !path.split('/').all(is_path_part) => refuse(
            "after the host, write lower-case letters and digits, with single `.`, `_` or `-` between them, as in `registry.example.com/mirror`",
        ),
        Some(_) | None => Ok(()),
    }
}

/// Checks that clients do not mistake the host for a user name on Docker Hub.
fn check_host(text: &str) -> Result<(), String> {
    match split_registry(&format!("{text}/x")) {
        (Some(registry), _) => check_registry(registry),
        (None, _) => Err(format!(
            "clients read `{}` as a Docker Hub user; write a host with a dot or a port, as in `registry.example.com`",
            text.escape_debug(),
        )),
    }
}
