//! The Dockerfiles of the images that no registry has (Patroni, backups, streaming replication on PostgreSQL 18), and their tags.
//!
//! In: the images that the inventory pins. Out: a Dockerfile that installs what the tag names. Hosts build the same tag at different
//! times, so everything that must be equal on all of them is in the tag.

use std::collections::BTreeSet;

use serde::Serialize;

use crate::component::pushed_images::content_hash;
use crate::component::{Component, Site};
use crate::literal::{Image, Size};
use crate::model::{ImagePin, Meta};
use crate::plan::{Build, Workload, checked};
use crate::product::postgres::common::extensions;
use crate::product::postgres::common::python::{self, release};
use crate::template;
use crate::versions::{is_valkey, updated_postgres};

/// The base of the image of Patroni.
pub(in crate::product) const POSTGRES: Base = Base {
    built_image: "patroni",
    image: "postgres",
    server: "PostgreSQL",
    major: |version| match version.first() {
        Some(major @ 15..=18) => Some(*major),
        Some(_) | None => None,
    },
    supported_versions: "PostgreSQL 15 to 18",
    example: "postgres:16.16-bookworm",
};

/// The base image of the Citus image with Patroni.
pub(in crate::product) const CITUS: Base = Base {
    built_image: "citus",
    image: "citus-base",
    server: "Citus",
    major: |version| match version {
        [12, 1, ..] => Some(16),
        [14, 0..=2, ..] => Some(18),
        [] | [_, ..] => None,
    },
    supported_versions: "Citus 12.1, or 14.0 to 14.2",
    example: "citusdata/citus:14.1.0-pg17",
};

/// A server image that serves as the base of an image with Patroni.
#[derive(Debug)]
pub(in crate::product) struct Base {
    /// Name in the inventory of the image that is built on this one.
    pub(in crate::product) built_image: &'static str,
    /// Name of the base image in the inventory.
    pub(in crate::product) image: &'static str,
    /// The server that the image contains.
    pub(in crate::product) server: &'static str,
    /// The major version of PostgreSQL in a version of the image; `None` if the configuration does not support it.
    pub(in crate::product) major: fn(&[u64]) -> Option<u64>,
    /// The supported versions, in words.
    pub(in crate::product) supported_versions: &'static str,
    /// An image with a supported version.
    pub(in crate::product) example: &'static str,
}

const DOCKERFILE: &str = concat!(
    include_str!("Dockerfile.layout.hbs"),
    include_str!("Dockerfile.hbs")
);
const SERVER_DOCKERFILE: &str = concat!(
    include_str!("Dockerfile.layout.hbs"),
    include_str!("Dockerfile.server.hbs")
);

/// The first major version whose image has no data directory, and declares the parent directory as its volume.
const NEW_LAYOUT_SINCE: u64 = 18;

impl Base {
    /// The major version of PostgreSQL in a supported image. Citus has variants for older ones, as in `14.1.0-pg17`.
    pub(in crate::product::postgres) fn major_of(&self, image: &Image) -> Option<u64> {
        let newest = (self.major)(&image.version())?;
        let variant = number_after(image, TAG_PREFIX).filter(|_| self.image == CITUS.image);
        Some(variant.unwrap_or(newest))
    }

    fn has_new_layout(&self, site: &Site<'_>) -> bool {
        let pin = site.inventory.image(self.image);
        let major = pin.and_then(|pin| self.major_of(&pin.image));
        major.is_some_and(|major| major >= NEW_LAYOUT_SINCE)
    }
}

/// Values for the Dockerfile templates.
#[derive(Debug, Default, Serialize)]
pub(in crate::product::postgres) struct DockerfileValues {
    /// The server in the base image.
    pub(in crate::product::postgres) server: &'static str,
    pub(in crate::product::postgres) base: String,
    /// The version of Patroni that is installed. An image without it is for backups.
    pub(in crate::product::postgres) version: Option<String>,
    /// The Python packages, each with its hashes.
    pub(in crate::product::postgres) requirements: Vec<String>,
    /// Whether Patroni itself is not among them.
    pub(in crate::product::postgres) is_unlocked: bool,
    /// The version of pgBackRest, if the tag of the image says that it has it.
    pub(in crate::product::postgres) backrest: Option<String>,
    /// Packages of Debian with extensions, which the tag of the image names.
    pub(in crate::product::postgres) packages: Vec<String>,
    /// Packages that the tag pins to a release, as `NAME=PATTERN` for apt.
    pub(in crate::product::postgres) pinned: Vec<String>,
    /// Whether the base image lacks the directory on which the data volume is mounted.
    pub(in crate::product::postgres) lacks_data: bool,
    /// Programs of other stores, for their backups and restore tests.
    pub(in crate::product::postgres) programs: Vec<Program>,
    /// Whether the backups have an off-site copy.
    pub(in crate::product::postgres) has_rclone: bool,
}

/// A program that is copied from the image of its product.
#[derive(Debug, Default, Serialize)]
pub(in crate::product::postgres) struct Program {
    image: String,
    path: &'static str,
}

/// The text before the major version in the tag of an image, and before the former one.
pub(in crate::product::postgres) const TAG_PREFIX: &str = "-pg";
pub(in crate::product::postgres) const PREVIOUS_MAJOR_MARKER: &str = "-from";

/// The number after a text in the tag of an image: 17 after `-pg` in `4.1.6-pg17-from16`. Extensions may begin with the same
/// text, as `-pgvector` does.
pub(in crate::product::postgres) fn number_after(image: &Image, mark: &str) -> Option<u64> {
    let mut texts = image.tag().split(mark).skip(1);
    texts.find_map(|text| text.split(['-', '.']).next()?.parse().ok())
}

/// The release of Patroni in the image, read from its tag. Empty if the tag has no release; callers then assume an old
/// one.
pub(in crate::product) fn patroni_release(meta: &Meta, base: &Base, site: &Site<'_>) -> Vec<u64> {
    let custom_image_name = meta.image.as_ref().map(|set| set.value.name());
    let pin = site
        .inventory
        .image(custom_image_name.unwrap_or(base.built_image));
    pin.map_or_default(|pin| pin.image.version())
}

/// The text in the tag of an image before its release of pgBackRest.
const BACKREST_MARKER: &str = "-backrest";

/// The release of pgBackRest in an image: 2.60.1 for `4.1.6-pg16-backrest2.60.1`. The recipe installs it only if the tag
/// says so, because a host that has an image with this tag does not build it again.
pub(in crate::product) fn backrest_release(image: &Image) -> Option<[u64; 3]> {
    let (_, release) = image.tag().split_once(BACKREST_MARKER)?;
    let numbers = release.split('-').next()?.split('.');
    let numbers: Option<Vec<u64>> = numbers.map(|number| number.parse().ok()).collect();
    numbers?.try_into().ok()
}

/// Whether the tag of an image speaks of pgBackRest, even if it names no whole release of it.
pub(in crate::product) fn mentions_backrest(image: &Image) -> bool {
    image.tag().contains(BACKREST_MARKER)
}

/// The tag of an image with this release of pgBackRest.
pub(in crate::product) fn tag_with_backrest(image: &Image, release: &str) -> String {
    let tag = image.tag();
    let (before, rest) = tag.split_once(BACKREST_MARKER).unwrap_or((tag, ""));
    // The extensions in the image are named after it.
    let others = rest.split_once('-').map_or("", |(_, others)| others);
    let others = (!others.is_empty()).then(|| format!("-{others}"));
    format!(
        "{before}{BACKREST_MARKER}{release}{}",
        others.unwrap_or_default()
    )
}

/// The recipe of an image with Patroni; `None` if its base is not pinned, or its tag has no release of Patroni.
pub(in crate::product) fn dockerfile(base: &Base, site: &Site<'_>) -> Option<Build> {
    let version = release(&site.inventory.image(base.built_image)?.image)?;
    let dockerfile = DockerfileValues {
        requirements: python::requirements(site.inventory, &version),
        is_unlocked: python::is_unlocked(site.inventory, &version),
        version: Some(version),
        ..base_dockerfile_values(base, site, |pin| &pin.image)?
    };
    Some(Build {
        dockerfile: render_dockerfile(&dockerfile),
    })
}

/// What an image with a server and with pgBackRest has in any case.
fn base_dockerfile_values(
    base: &Base,
    site: &Site<'_>,
    name: fn(&ImagePin) -> &Image,
) -> Option<DockerfileValues> {
    let base_image = site.inventory.image(base.image)?;
    let built = &site.inventory.image(base.built_image)?.image;
    let backrest =
        backrest_release(built).map(|release| release.map(|part| part.to_string()).join("."));
    let major = base.major_of(&base_image.image);
    let packages = major.map(|major| packages(built, major));
    let update = updated_postgres(built).filter(|_| base.image == CITUS.image);
    let update = major.zip(update).map(|(major, release)| {
        ["postgresql", "postgresql-client"].map(|name| format!("{name}-{major}={release}-*[0-9]"))
    });
    let packages = packages
        .into_iter()
        .flatten()
        .chain(update.into_iter().flatten());
    let (pinned, packages) = packages.partition(|package: &String| package.contains('='));
    Some(DockerfileValues {
        server: base.server,
        base: name(base_image).to_string(),
        backrest,
        packages,
        pinned,
        lacks_data: base.has_new_layout(site),
        ..DockerfileValues::default()
    })
}

/// What an image gets beside the server of this major version: extensions, and the former server with its own.
fn packages(built: &Image, major: u64) -> Vec<String> {
    let previous = number_after(built, PREVIOUS_MAJOR_MARKER);
    let server = previous.map(|previous| format!("postgresql-{previous}"));
    let majors = previous.into_iter().chain([major]);
    let extensions = majors.flat_map(|of| extensions::packages(built, of, of != major));
    server.into_iter().chain(extensions).collect()
}

fn render_dockerfile(dockerfile: &DockerfileValues) -> String {
    template::render("Dockerfile", DOCKERFILE, dockerfile)
}

/// The official image plus the data directory, with its Dockerfile; `None` if the official image has the directory. The tag follows
/// from the content, so it needs no pin of its own.
pub(in crate::product::postgres) fn server_image(site: &Site<'_>) -> Option<(Image, Build)> {
    let pin = site.inventory.image(POSTGRES.image)?;
    // Streaming replication also runs releases that `POSTGRES` does not list.
    pin.image
        .version()
        .first()
        .filter(|major| **major >= NEW_LAYOUT_SINCE)?;
    let on = |base: &Image| {
        let dockerfile = DockerfileValues {
            base: base.to_string(),
            ..DockerfileValues::default()
        };
        template::render("Dockerfile", SERVER_DOCKERFILE, &dockerfile)
    };
    let (repository, version) = (pin.image.repository(), version(&pin.image)?);
    let content = content_hash(&on(&pin.written));
    let image = format!("{repository}-streaming:{version}-{content}");
    let dockerfile = on(&pin.image);
    Some((image.parse().ok()?, Build { dockerfile }))
}

/// Mounts a tmpfs over the volume that the base image declares since PostgreSQL 18. Without it, every container would leave an
/// anonymous volume behind.
pub(in crate::product) fn without_anonymous_volume(mut workload: Workload) -> Workload {
    let build = workload.build.as_ref();
    if build.is_some_and(|build| build.dockerfile.contains(" AS layout\n")) {
        // Nothing is stored there, so the other directories keep their sizes.
        let each = workload.scratch_share().bytes();
        workload.scratch.push(checked("/var/lib/postgresql"));
        let all = workload.scratch.iter().chain(&workload.scratch_programs);
        workload.scratch_size = Some(Size::of_bytes(all.map(|_| each).sum()));
    }
    workload
}

/// The image that makes and tries backups, with its recipe: it has the programs of the stores with backups, so that another release of one of them
/// leaves the members of PostgreSQL alone. Its name follows from that of the members' image, and its tag from its content, so no host
/// keeps an older one. `None` if what it is built from is not pinned.
pub(in crate::product) fn backup_image(
    base: &Base,
    site: &Site<'_>,
    ProgramImages(programs): &ProgramImages<'_>,
    has_rclone: bool,
) -> Option<(Image, Build)> {
    let base_image = &site.inventory.image(base.image)?.image;
    // A program that could not run is left out. `L1306` reports it if a backup needs it.
    let programs = programs.iter();
    let programs = programs.filter(|(source, pin)| source.runs_on(&pin.image, base_image));
    let programs: Vec<_> = programs.collect();
    let with = |name: fn(&ImagePin) -> &Image| {
        let programs = programs.iter();
        let programs = programs.filter_map(|(source, pin)| source.in_image(name(pin)));
        Some(DockerfileValues {
            programs: programs.collect(),
            has_rclone,
            ..base_dockerfile_values(base, site, name)?
        })
    };
    let versions = programs.iter().filter_map(|(source, pin)| {
        let version = version(&pin.image)?;
        Some(format!("-{}{version}", source.product))
    });
    let versions: BTreeSet<String> = versions.collect();
    // A mirror is another way to the same image.
    let content = content_hash(&render_dockerfile(&with(|pin| &pin.written)?));
    let base_image = version(base_image)?;
    let repository = site.inventory.image(base.built_image)?.image.repository();
    let versions = Vec::from_iter(versions).concat();
    let image = format!("{repository}-backups:{base_image}{versions}-{content}");
    let dockerfile = render_dockerfile(&with(|pin| &pin.image)?);
    Some((image.parse().ok()?, Build { dockerfile }))
}

/// The image of this store, if its backups run programs of it.
pub(in crate::product) fn with_programs<'a>(
    store: &dyn Component,
    site: &Site<'a>,
) -> Option<&'a ImagePin> {
    product_and_pin(store, site).map(|(_, pin)| pin)
}

/// The pin of this store, the pin of the backup image's base, and the Debian release that this base would need to run the store's
/// programs; `None` if they run.
pub(in crate::product) fn needs_newer_base<'a>(
    store: &dyn Component,
    site: &Site<'a>,
) -> Option<(&'a ImagePin, &'a ImagePin, &'static str)> {
    let (product, pin) = product_and_pin(store, site)?;
    let base = site.inventory.image(POSTGRES.image)?;
    let source = PROGRAMS.iter().find(|source| source.product == product)?;
    let debian = (source.debian)(&pin.image)?;
    (!source.runs_on(&pin.image, &base.image)).then_some((pin, base, debian))
}

fn product_and_pin<'a>(
    store: &dyn Component,
    site: &Site<'a>,
) -> Option<(&'static str, &'a ImagePin)> {
    let product = store.declare(site).image?;
    PROGRAMS.iter().find(|program| program.product == product)?;
    let custom_image = store.meta().image.as_ref().map(|set| set.value.name());
    Some((
        product,
        site.inventory.image(custom_image.unwrap_or(product))?,
    ))
}

/// The images from which the programs of other stores are copied. Finding them declares every store that has backups, which is too
/// slow to be done for each task.
pub(in crate::product) struct ProgramImages<'a>(Vec<(&'static Source, &'a ImagePin)>);

impl<'a> ProgramImages<'a> {
    /// For each program, the newest image that a store with backups runs, since an older program does not read its copies.
    pub(in crate::product) fn of(site: &Site<'a>) -> Self {
        let stores = site.description.components.iter();
        let kept = stores.filter(|store| site.backed_up_by(&store.meta().name.value).is_some());
        let pins = kept.filter_map(|store| product_and_pin(&**store, site));
        let pins: Vec<_> = pins.collect();
        let programs = PROGRAMS.iter().filter_map(|source| {
            let pins = pins.iter().filter(|(of, _)| *of == source.product);
            let newest = pins.map(|(_, pin)| *pin);
            let newest = newest.max_by_key(|pin| pin.image.version());
            Some((source, newest?))
        });
        Self(programs.collect())
    }
}

/// A program of another store, in the version that the store runs.
struct Source {
    /// Name of the product's image in the inventory.
    product: &'static str,
    /// The Debian release that a release of the image is built on; `None` if its program is static, and its default variant has it.
    debian: fn(&Image) -> Option<&'static str>,
    path: &'static str,
}

const PROGRAMS: [Source; 3] = [
    Source {
        product: "redis",
        debian: debian_of_redis,
        path: "/usr/local/bin/redis-server",
    },
    Source {
        product: "redis",
        debian: debian_of_redis,
        path: "/usr/local/bin/redis-cli",
    },
    Source {
        product: "nats",
        debian: |_| None,
        path: "/nats-server",
    },
];

/// Debian releases, oldest first.
pub(super) const DEBIAN_RELEASES: [&str; 4] = ["bullseye", "bookworm", "trixie", "forky"];

/// Each release of Redis or Valkey has an image for one Debian release only.
fn debian_of_redis(image: &Image) -> Option<&'static str> {
    let version = image.version();
    let first_on_trixie: &[u64] = match version[..] {
        _ if !is_valkey(image) => &[8, 4],
        [7, ..] => &[7, 2, 11],
        [8, 0, ..] => &[8, 0, 6],
        _ => &[8, 1, 4],
    };
    Some(match version[..] >= *first_on_trixie {
        true => "trixie",
        false => "bookworm",
    })
}

impl Source {
    /// Whether the base has the C library that the program was linked against, or a newer one. A tag that names no Debian release may
    /// be bookworm.
    fn runs_on(&self, image: &Image, base: &Image) -> bool {
        let age = |name: &str| DEBIAN_RELEASES.iter().position(|known| *known == name);
        let named = base.tag().split('-').find_map(age);
        (self.debian)(image).and_then(age) <= named.or(age("bookworm"))
    }

    fn in_image(&self, image: &Image) -> Option<Program> {
        let (repository, version) = (image.repository(), version(image)?);
        let variant = (self.debian)(image).map(|debian| format!("-{debian}"));
        Some(Program {
            image: format!("{repository}:{version}{}", variant.unwrap_or_default()),
            path: self.path,
        })
    }
}

/// The release at the beginning of a tag.
fn version(image: &Image) -> Option<String> {
    let parts = image.version();
    let parts: Vec<String> = parts.iter().map(u64::to_string).collect();
    (!parts.is_empty()).then(|| parts.join("."))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::template::check_against;

    fn image(tag: &str) -> Image {
        let image = format!("ghcr.io/lurus/patroni:{tag}").parse();
        image.expect("an image")
    }

    #[test]
    fn the_template_reads_what_it_is_given() {
        let dockerfile = DockerfileValues {
            programs: vec![Program::default()],
            packages: vec![String::new()],
            pinned: vec![String::new()],
            requirements: vec![String::new()],
            ..DockerfileValues::default()
        };
        for template in [DOCKERFILE, SERVER_DOCKERFILE] {
            let errors = check_against(template, &dockerfile);
            assert!(errors.is_empty(), "{errors:?}");
        }
    }

    #[test]
    fn the_tag_says_which_versions_an_image_has() {
        for (tag, own, previous) in [
            ("4.1.6", None, None),
            ("4.1.6-pg16-backrest2.60.1", Some(16), None),
            ("4.1.6-pg17-from16-backrest2.60.1", Some(17), Some(16)),
            ("4.1.6-pgvector-pg17-from15", Some(17), Some(15)),
            ("4.1.6-citus12.1", None, None),
        ] {
            let image = image(tag);
            assert_eq!(
                (
                    number_after(&image, TAG_PREFIX),
                    number_after(&image, PREVIOUS_MAJOR_MARKER)
                ),
                (own, previous),
                "{tag}"
            );
        }
    }

    #[test]
    fn an_image_has_the_extensions_of_both_servers() {
        assert!(packages(&image("4.1.6-pg17"), 17).is_empty());
        assert_eq!(
            packages(&image("4.1.6-pg17-from16-pgvector"), 17),
            [
                "postgresql-16",
                "postgresql-16-pgvector",
                "postgresql-17-pgvector"
            ]
        );
    }

    /// `pg_upgrade` needs the same TimescaleDB on both sides, but a pgAudit release exists for one major version only.
    #[test]
    fn a_pinned_release_holds_for_both_servers_where_it_can() {
        assert_eq!(
            packages(
                &image("4.1.6-pg17-from16-pgaudit17.1-timescaledb2.19.3"),
                17
            ),
            [
                "postgresql-16",
                "postgresql-16-pgaudit",
                "postgresql-16-timescaledb=2.19.3[+-]*[0-9]",
                "postgresql-17-pgaudit=17.1[+-]*[0-9]",
                "postgresql-17-timescaledb=2.19.3[+-]*[0-9]"
            ]
        );
    }

    #[test]
    fn the_authorities_are_there_before_the_archive_is_asked() {
        let dockerfile = include_str!("Dockerfile.hbs");
        let authorities = dockerfile.find("ca-certificates");
        let archive = dockerfile.find("https://apt-archive.");
        assert!(authorities.is_some() && authorities < archive);
    }
}
