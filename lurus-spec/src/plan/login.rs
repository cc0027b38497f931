//! Which workloads need which login to a private registry, and which images no registry may supply.

use crate::literal::{Image, SecretName};
use crate::model::RegistryLogin;
use crate::plan::{Build, Plan, Workload};

/// Where the template names the images that Lurus builds. No team owns it.
const PLACEHOLDER_REGISTRY: &str = "ghcr.io/lurus/";

impl Plan {
    /// Whether a registry may supply the image of a workload. A stranger could publish one under the name of a built image, so that is
    /// only pulled by its digest, or if the team has named it with a registry of its choice. A mirror is not one: it may be a proxy.
    pub(crate) fn may_pull(&self, workload: &Workload) -> bool {
        let Some(build) = workload.required_build() else {
            return true;
        };
        // The compiler names an image by appending a word to the repository of a pin.
        let repository = workload.image.repository();
        let stem = repository.rsplit_once('-').map(|(stem, _)| stem);
        let pins = || self.inventory.images().iter();
        let pin = pins().find(|pin| pin.image == workload.image);
        let pin = pin.or_else(|| pins().find(|pin| Some(pin.image.repository()) == stem));
        pin.is_some_and(|pin| {
            let is_vendor_image = |base: &Image| base.repository() == pin.image.repository();
            pin.written.registry().is_some()
                && !pin.written.repository().contains(PLACEHOLDER_REGISTRY)
                && !build.base_images().iter().any(is_vendor_image)
        })
    }

    /// The login with which an image is pulled.
    pub(crate) fn login_for(&self, image: &Image) -> Option<&RegistryLogin> {
        self.registry_logins
            .iter()
            .find(|login| login.covers(image))
    }

    /// The logins with which a host pulls or builds the image of a workload.
    pub(crate) fn logins_of(&self, workload: &Workload) -> Vec<&RegistryLogin> {
        if self.registry_logins.is_empty() {
            return Vec::new();
        }
        let bases = workload
            .required_build()
            .into_iter()
            .flat_map(Build::base_images);
        let images = bases.chain(self.may_pull(workload).then(|| workload.image.clone()));
        let mut logins: Vec<_> = images.filter_map(|image| self.login_for(&image)).collect();
        logins.sort_by_key(|login| login.registry.as_str());
        logins.dedup();
        logins
    }

    /// Whether a secret is the password of a login. No member gets such a secret.
    pub fn is_login(&self, secret: &SecretName) -> bool {
        self.registry_logins
            .iter()
            .any(|login| &login.password == secret)
    }
}

impl RegistryLogin {
    /// The environment variables that take the place of the stored password: one with the password, and one with a command that prints it.
    pub fn variables(&self) -> [String; 2] {
        ["", "_COMMAND"].map(|end| format!("LURUS_LOGIN_{}{end}", self.password.env_name()))
    }
}

impl Workload {
    /// What a target has to build. An image with a digest can only be pulled, also if it was made from a Dockerfile.
    pub fn required_build(&self) -> Option<&Build> {
        self.build
            .as_ref()
            .filter(|_| self.image.digest().is_none())
    }
}

impl Build {
    /// The images that its Dockerfile reads. The names of its stages have no tag, and so are no images.
    pub fn base_images(&self) -> Vec<Image> {
        let referenced_images = self.dockerfile.lines().filter_map(|line| {
            let mut words = line.split_whitespace();
            match words.next()? {
                "FROM" => words.find(|word| !word.starts_with("--")),
                "COPY" => words.find_map(|word| word.strip_prefix("--from=")),
                _ => None,
            }
        });
        referenced_images
            .filter_map(|name| name.parse().ok())
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_build_needs_every_image_that_it_reads() {
        let dockerfile = "# FROM no:1\nFROM --platform=linux/amd64 a.lan/base:1 AS build\nFROM build\n\
                      COPY --from=build /a /a\nCOPY --chown=1 --from=b.lan/tool:2 /b /b\n";
        let dockerfile = dockerfile.to_owned();
        let bases = Build { dockerfile }.base_images();
        let bases: Vec<String> = bases.iter().map(ToString::to_string).collect();
        assert_eq!(bases, ["a.lan/base:1", "b.lan/tool:2"]);
    }
}
