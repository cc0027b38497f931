//! Rules about the major version of PostgreSQL in an image with Patroni.

use crate::component::{Check, Declaration, Rule, View};
use crate::model::ImagePin;
use crate::product::postgres::common::image::{
    POSTGRES, PREVIOUS_MAJOR_MARKER, TAG_PREFIX, number_after,
};
use crate::product::postgres::patroni::Patroni;
use crate::report::Report;

pub(in crate::product::postgres) const TAGGED: Rule = Rule {
    code: "L1415",
    ensures: "Ensure the Patroni image's tag names the PostgreSQL major version that it contains.",
    explain: r"The image that the inventory calls `patroni` is built on the one that it calls `postgres`. A host that has an image with
this tag does not build it again. So if the tag stays and the base image changes, some members would run one version of
PostgreSQL and some another, and those with the new one would not start on the existing data.

Write the major version into the tag, as in `4.1.6-pg17`. A tag without it is accepted for PostgreSQL 15 and 16.

To upgrade a running cluster, append its current version: `4.1.6-pg17-from16`. The image then has the binaries of both.",
    source: "the image's Dockerfile; PostgreSQL, Upgrading a PostgreSQL Cluster",
    check: Check::Described(check_tag),
};

pub(in crate::product::postgres) const PREVIOUS_MAJOR: Rule = Rule {
    code: "L1416",
    ensures: "Ensure a Patroni image upgrades from an earlier PostgreSQL major version.",
    explain: r"`-from16` in the image tag names the current version of the data. The image then has that version's binaries too, and
runs `pg_upgrade` when you tell it to. PostgreSQL cannot downgrade data, and the same version needs no upgrade.

To roll back an upgrade, use the same image: `python3 /etc/patroni/major.py back`. Keep the tag as it is until then.",
    source: "PostgreSQL, pg_upgrade: it does not write data of an earlier version",
    check: Check::Described(check_previous_major),
};

pub(in crate::product::postgres) const COMPATIBLE: Rule = Rule {
    code: "L1417",
    ensures: "Ensure Patroni and the exporter support the PostgreSQL major version.",
    explain: r"A new major version renames settings and views. An older Patroni leaves out settings that it does not know, and does not
recognise new processes of the server. An older exporter asks for columns that are no longer there, so metrics are missing and
alerts stay silent.

Pin the release that the finding names, or a later one, before you upgrade PostgreSQL.",
    source: "Patroni release notes of 4.0.0 and 4.0.7; changelog of postgres_exporter, 0.17.0",
    check: Check::Described(check_compatible),
};

/// A release from which on a program knows a major version.
struct CompatibleRelease {
    major: u64,
    /// Its image in the inventory.
    image: &'static str,
    /// The first release that does.
    since: &'static [u64],
    /// The same, as it is written in a tag.
    tag: &'static str,
}

/// The newest major version first.
const COMPATIBLE_RELEASES: [CompatibleRelease; 3] = [
    CompatibleRelease {
        major: 18,
        image: POSTGRES.built_image,
        since: &[4, 0, 7],
        tag: "4.0.7",
    },
    CompatibleRelease {
        major: 17,
        image: POSTGRES.built_image,
        since: &[4, 0, 0],
        tag: "4.0.0",
    },
    CompatibleRelease {
        major: 17,
        image: "postgres-exporter",
        since: &[0, 17, 0],
        tag: "v0.17.0",
    },
];

/// A component whose image is built, with what it is built on.
struct BuiltImage<'v> {
    patroni: &'v Patroni,
    declaration: &'v Declaration,
    image: &'v ImagePin,
    base_image: &'v ImagePin,
    /// The major version of the image below.
    major: u64,
}

/// Another rule reports images that are not pinned, and versions that are not supported.
fn built_images<'v>(view: &'v View<'_>) -> Vec<BuiltImage<'v>> {
    let inventory = view.site.inventory;
    let all = view.all::<Patroni>();
    let all = all.filter(|(patroni, _)| patroni.meta.image.is_none());
    let all = all.filter_map(|(patroni, declaration)| {
        let base_image = inventory.image(POSTGRES.image)?;
        Some(BuiltImage {
            patroni,
            declaration,
            image: inventory.image(POSTGRES.built_image)?,
            base_image,
            major: (POSTGRES.major)(&base_image.image.version())?,
        })
    });
    all.collect()
}

fn check_tag(view: &View<'_>, report: &mut Report) {
    for BuiltImage {
        patroni,
        image,
        base_image,
        major,
        ..
    } in built_images(view)
    {
        let name = &patroni.meta.name.value;
        let (title, here, help) = match number_after(&image.image, TAG_PREFIX) {
            Some(named) if named < major => (
                format!("the image of `{name}` has PostgreSQL {major}, and its tag says {named}"),
                format!("says PostgreSQL {named}"),
                format!(
                    "write `{TAG_PREFIX}{major}{PREVIOUS_MAJOR_MARKER}{named}` in place of `{TAG_PREFIX}{named}`: members then keep running the old version until you start the upgrade"
                ),
            ),
            Some(named) if named > major => (
                format!("the image of `{name}` has PostgreSQL {major}, and its tag says {named}"),
                format!("says PostgreSQL {named}"),
                format!("write an image with PostgreSQL {named}, or `{TAG_PREFIX}{major}`"),
            ),
            None if major > 16 => (
                format!("the image tag of `{name}` does not name PostgreSQL {major}"),
                "names no PostgreSQL version".to_owned(),
                format!(
                    "write `{TAG_PREFIX}{major}` into the tag, as in `4.1.6{TAG_PREFIX}{major}`"
                ),
            ),
            Some(_) | None => continue,
        };
        report.push(
            TAGGED
                .error(title)
                .primary(image.origin.clone(), here)
                .secondary(base_image.origin.clone(), "it is built on this image")
                .help(help),
        );
    }
}

fn check_previous_major(view: &View<'_>, report: &mut Report) {
    for BuiltImage {
        patroni,
        image,
        major,
        ..
    } in built_images(view)
    {
        let name = &patroni.meta.name.value;
        let Some(previous) = number_after(&image.image, PREVIOUS_MAJOR_MARKER) else {
            continue;
        };
        if previous < major && (POSTGRES.major)(&[previous]).is_some() {
            continue;
        }
        let help = match previous > major {
            true => format!(
                "keep PostgreSQL {previous}; to roll back an upgrade, use the image of that upgrade"
            ),
            false => format!(
                "write the current version of the data after `{PREVIOUS_MAJOR_MARKER}`, or remove `{PREVIOUS_MAJOR_MARKER}{previous}`"
            ),
        };
        report.push(
            PREVIOUS_MAJOR
                .error(format!(
                    "the data of `{name}` cannot be upgraded from PostgreSQL {previous} to {major}"
                ))
                .primary(image.origin.clone(), "this tag asks for it")
                .help(help),
        );
    }
}

fn check_compatible(view: &View<'_>, report: &mut Report) {
    for BuiltImage {
        declaration,
        image,
        base_image,
        major,
        ..
    } in built_images(view)
    {
        let group_images = declaration.groups.iter().filter_map(|group| group.image);
        let mut group_images: Vec<&str> = group_images.collect();
        group_images.dedup();
        for used in [image.name.as_str()].into_iter().chain(group_images) {
            let mut compatible_releases = COMPATIBLE_RELEASES.iter();
            let compatible_release =
                compatible_releases.find(|one| one.image == used && one.major <= major);
            let known = compatible_release.zip(view.site.inventory.image(used));
            let Some((compatible_release, pin)) = known else {
                continue;
            };
            let version = pin.image.version();
            if version.is_empty() || version[..] >= *compatible_release.since {
                continue;
            }
            let written = &pin.written;
            report.push(
                COMPATIBLE
                    .error(format!("{written} does not support PostgreSQL {major}"))
                    .primary(
                        pin.origin.clone(),
                        format!("is older than {}", compatible_release.tag),
                    )
                    .secondary(base_image.origin.clone(), "the members run this version")
                    .help(format!(
                        "write `{}:{}` or a later release",
                        written.repository(),
                        compatible_release.tag
                    )),
            );
        }
    }
}
