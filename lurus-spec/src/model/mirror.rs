//! The mirrors from which a site pulls images when it cannot reach the public registries.
//!
//! In: the mirrors that a site names. Out: the name of an image at its mirror. This module does not know which images
//! exist.

use std::collections::BTreeMap;

use crate::literal::{Image, LiteralError, Mirror, Registry};
use crate::model::Setting;

/// The mirrors of one site.
///
/// There are two kinds, because registry products offer two. A mirror for a single registry uses the paths of that
/// registry: a Harbor proxy project, a remote repository in Artifactory or Nexus, or a rule of a cloud's pull-through
/// cache. A mirror for all registries has each of them below its own name:
/// `registry.example.com/mirror/quay.io/coreos/etcd`. Use the second kind also for a plain registry into which you
/// copied the images.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Mirrors {
    /// The mirror for every registry that does not have its own.
    pub every: Option<Setting<Mirror>>,
    /// Mirrors for single registries.
    pub of: BTreeMap<Registry, Setting<Mirror>>,
}

impl Mirrors {
    /// The image's name at its mirror. `redis:7.2.5` becomes `harbor.example.com/hub/library/redis:7.2.5` at a mirror
    /// for Docker Hub, and `registry.example.com/mirror/docker.io/library/redis:7.2.5` at a mirror for all registries.
    /// Tag and digest are kept. An image without a mirror is not changed, and neither is one that is already in the
    /// registry of a mirror.
    ///
    /// # Errors
    /// When the name would be invalid: it is too long, or the image's registry has a port, which cannot be part of a
    /// path.
    pub fn image(&self, image: &Image) -> Result<Image, LiteralError> {
        let (registry, path) = image.location();
        let here_already = || {
            let mut all = self.of.values().chain(&self.every);
            all.any(|mirror| mirror.value.registry() == registry)
        };
        match (self.for_registry(registry), &self.every) {
            (Some(mirror), _) => image.in_repository(&format!("{}/{path}", mirror.value)),
            (None, Some(every)) if !here_already() => {
                image.in_repository(&format!("{}/{registry}/{path}", every.value))
            }
            (None, Some(_) | None) => Ok(image.clone()),
        }
    }

    /// The mirror that [`Mirrors::image`] uses for an image.
    pub(crate) fn mirror_of(&self, image: &Image) -> Option<&Setting<Mirror>> {
        self.for_registry(image.location().0)
            .or(self.every.as_ref())
    }

    fn for_registry(&self, registry: &str) -> Option<&Setting<Mirror>> {
        let mut all = self.of.iter();
        all.find_map(|(of, mirror)| (of.as_str() == registry).then_some(mirror))
    }
}

#[cfg(test)]
mod tests {
    use crate::plan::checked;
    use crate::report::Origin;

    use super::*;

    const DIGEST: &str = "@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";

    fn mirrors(every: Option<&str>, of: &[(&str, &str)]) -> Mirrors {
        let set = |mirror: &str| Setting::new(checked(mirror), Origin::caller());
        Mirrors {
            every: every.map(set),
            of: of
                .iter()
                .map(|(of, mirror)| (checked(of), set(mirror)))
                .collect(),
        }
    }

    /// Checks the name of each image at its mirror.
    #[track_caller]
    fn check(mirrors: &Mirrors, names: &[(&str, &str)]) {
        for (image, expected) in names {
            let found = mirrors.image(&checked(image));
            assert_eq!(found.unwrap().to_string(), *expected);
        }
    }

    #[test]
    fn a_mirror_of_one_registry_has_its_paths() {
        let of = [("docker.io", "m.lan/d"), ("quay.io", "10.0.0.5:5000")];
        let mirrors = mirrors(None, &of);
        let names = [
            ("redis:7.2.5", "m.lan/d/library/redis:7.2.5"),
            ("docker.io/redis:7.2.5", "m.lan/d/library/redis:7.2.5"),
            ("index.docker.io/library/redis:7", "m.lan/d/library/redis:7"),
            ("bitnami/redis:7", "m.lan/d/bitnami/redis:7"),
            ("quay.io/coreos/etcd:3", "10.0.0.5:5000/coreos/etcd:3"),
            ("ghcr.io/lurus/patroni:3.2.0", "ghcr.io/lurus/patroni:3.2.0"),
        ];
        check(&mirrors, &names);
    }

    #[test]
    fn a_mirror_of_every_registry_has_their_names() {
        let mirrors = mirrors(Some("lan:5000/m"), &[("quay.io", "harbor.lan/quay")]);
        let names = [
            ("redis:7.2.5", "lan:5000/m/docker.io/library/redis:7.2.5"),
            ("ghcr.io/a/b:1", "lan:5000/m/ghcr.io/a/b:1"),
            ("localhost/a:1", "lan:5000/m/localhost/a:1"),
            ("quay.io/a/b:1", "harbor.lan/quay/a/b:1"),
            // What lies at a mirror stays there.
            ("lan:5000/lurus/patroni:1", "lan:5000/lurus/patroni:1"),
            ("harbor.lan/lurus/patroni:1", "harbor.lan/lurus/patroni:1"),
        ];
        check(&mirrors, &names);
    }

    #[test]
    fn a_digest_is_kept() {
        let image = format!("redis:7.2.5{DIGEST}");
        let expected = format!("m.lan/docker.io/library/redis:7.2.5{DIGEST}");
        let mirrors = mirrors(Some("m.lan"), &[]);
        check(&mirrors, &[(image.as_str(), expected.as_str())]);
    }

    #[test]
    fn some_images_have_no_name_at_a_mirror() {
        let mirrors = mirrors(Some("m.lan"), &[]);
        let long = format!("{}:1", "a".repeat(240));
        for image in ["registry.lan:5000/a:1", long.as_str()] {
            assert!(mirrors.image(&checked(image)).is_err(), "{image}");
        }
    }
}
