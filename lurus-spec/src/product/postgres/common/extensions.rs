//! Extensions that are known here: which package brings them, and which library the server needs from its start.
//!
//! In: the name of an extension. Out: what it needs. The official image has everything of PostgreSQL's own source; the other
//! packages are those of PostgreSQL's source for Debian.

use crate::literal::Image;

/// The extension that runs statements on a schedule. A server has it in one database, which a parameter names.
///
/// Only the primary runs jobs. After a failover the new one does, from its next full minute on: it has the same table of jobs. Nothing
/// makes up for runs that were due while there was no primary.
pub(in crate::product) const CRON_EXTENSION: &str = "pg_cron";

/// The extension that counts the time of each statement, in all databases of a server.
pub(in crate::product) const STATISTICS_EXTENSION: &str = "pg_stat_statements";

/// A package with extensions. An image has it if its tag has its mark, as `4.1.6-pg16-pgvector` does. A release after
/// the mark pins the package: `-pgvector0.8.1`.
#[derive(Debug)]
pub(in crate::product) struct Package {
    /// The part of an image's tag that says so.
    pub(in crate::product) tag_marker: &'static str,
    /// The names of Debian's packages after `postgresql-16-`.
    names: &'static [&'static str],
    extensions: &'static [&'static str],
}

const PACKAGES: &[Package] = &[
    Package {
        tag_marker: "cron",
        names: &["cron"],
        extensions: &[CRON_EXTENSION],
    },
    Package {
        tag_marker: "hll",
        names: &["hll"],
        extensions: &["hll"],
    },
    Package {
        tag_marker: "hypopg",
        names: &["hypopg"],
        extensions: &["hypopg"],
    },
    Package {
        tag_marker: "partman",
        names: &["partman"],
        extensions: &["pg_partman"],
    },
    Package {
        tag_marker: "pgaudit",
        names: &["pgaudit"],
        extensions: &["pgaudit"],
    },
    Package {
        tag_marker: "pgvector",
        names: &["pgvector"],
        extensions: &["vector"],
    },
    Package {
        tag_marker: "pgrouting",
        names: &["pgrouting"],
        extensions: &["pgrouting"],
    },
    Package {
        tag_marker: "postgis",
        names: &["postgis-3", "postgis-3-scripts"],
        extensions: &[
            "postgis",
            "postgis_raster",
            "postgis_sfcgal",
            "postgis_topology",
        ],
    },
    Package {
        tag_marker: "repack",
        names: &["repack"],
        extensions: &["pg_repack"],
    },
    Package {
        tag_marker: "rum",
        names: &["rum"],
        extensions: &["rum"],
    },
    Package {
        tag_marker: "sampling",
        names: &["pg-wait-sampling"],
        extensions: &["pg_wait_sampling"],
    },
    // This package and the next were part of PostGIS before its release 3.7.
    Package {
        tag_marker: "standardizer",
        names: &["address-standardizer"],
        extensions: &["address_standardizer", "address_standardizer_data_us"],
    },
    Package {
        tag_marker: "tiger",
        names: &["postgis-tiger-geocoder"],
        extensions: &["postgis_tiger_geocoder"],
    },
    // The edition under the Apache License: without compression, continuous aggregates or policies.
    Package {
        tag_marker: "timescaledb",
        names: &["timescaledb"],
        extensions: &["timescaledb"],
    },
];

/// Extensions and libraries that PostgreSQL 15 lacks, or for which it has no package. Each has the first major version with it.
const NEWER_EXTENSIONS: [(&str, u64); 4] = [
    ("pg_logicalinspect", 18),
    ("pg_overexplain", 18),
    ("postgis_tiger_geocoder", 16),
    ("timescaledb", 16),
];

/// What comes with PostgreSQL itself.
const BUNDLED_EXTENSIONS: &[&str] = &[
    "amcheck",
    "autoinc",
    "bloom",
    "btree_gin",
    "btree_gist",
    "citext",
    "cube",
    "dblink",
    "dict_int",
    "dict_xsyn",
    "earthdistance",
    "file_fdw",
    "fuzzystrmatch",
    "hstore",
    "insert_username",
    "intagg",
    "intarray",
    "isn",
    "lo",
    "ltree",
    "moddatetime",
    "pageinspect",
    "pg_buffercache",
    "pg_freespacemap",
    "pg_logicalinspect",
    "pg_prewarm",
    "pg_stat_statements",
    "pg_surgery",
    "pg_trgm",
    "pg_visibility",
    "pg_walinspect",
    "pgcrypto",
    "pgrowlocks",
    "pgstattuple",
    "plpgsql",
    "postgres_fdw",
    "refint",
    "seg",
    "sslinfo",
    "tablefunc",
    "tcn",
    "tsm_system_rows",
    "tsm_system_time",
    "unaccent",
    "uuid-ossp",
    "xml2",
];

/// Extensions whose library the server loads when it starts (`shared_preload_libraries`). Each has the name of its library.
const PRELOADED_EXTENSIONS: [&str; 5] = [
    CRON_EXTENSION,
    STATISTICS_EXTENSION,
    "pg_wait_sampling",
    "pgaudit",
    "timescaledb",
];

/// Libraries of PostgreSQL itself that a server can load when it starts, without an extension.
const STANDALONE_LIBRARIES: [&str; 7] = [
    "auth_delay",
    "auto_explain",
    "basebackup_to_shell",
    "basic_archive",
    "passwordcheck",
    "pg_overexplain",
    "sepgsql",
];

/// Where an extension is from.
#[derive(Debug)]
pub(in crate::product) enum Source {
    /// Every image has it.
    Bundled,
    /// An image has it only with this package.
    Packaged(&'static Package),
}

/// Where an extension is from; `None` if it is not known here.
pub(in crate::product) fn source(extension: &str) -> Option<Source> {
    if BUNDLED_EXTENSIONS.contains(&extension) {
        return Some(Source::Bundled);
    }
    let mut packages = PACKAGES.iter();
    let package = packages.find(|package| package.extensions.contains(&extension));
    package.map(Source::Packaged)
}

/// Where a library is from that the server loads when it starts; `None` if it is not known here. Most have the name of their extension.
pub(in crate::product) fn source_of_library(library: &str) -> Option<Source> {
    let name = library.trim_matches('"');
    match name.trim_prefix("$libdir/") {
        "pg_partman_bgw" => source("pg_partman"),
        name if STANDALONE_LIBRARIES.contains(&name) => Some(Source::Bundled),
        name => source(name),
    }
}

/// The library that has to be loaded for the parameters with this prefix to have any effect.
pub(in crate::product) fn library_of_prefix(prefix: &str) -> Option<&'static str> {
    let name = if prefix == "cron" {
        CRON_EXTENSION
    } else {
        prefix
    };
    PRELOADED_EXTENSIONS
        .into_iter()
        .chain(STANDALONE_LIBRARIES)
        .find(|known| *known == name)
}

/// The extension in the package of this name, if an author wrote the package instead.
pub(in crate::product) fn extension_in_package(name: &str) -> Option<&'static str> {
    let mut packages = PACKAGES.iter();
    let package =
        packages.find(|package| package.tag_marker == name || package.names.contains(&name))?;
    package.extensions.first().copied()
}

/// Every extension that is known here.
pub(in crate::product) fn known_extensions() -> impl Iterator<Item = &'static str> {
    let packaged = PACKAGES.iter().flat_map(|package| package.extensions);
    BUNDLED_EXTENSIONS.iter().chain(packaged).copied()
}

/// The library that an extension needs from the start of the server.
pub(in crate::product) fn preload_library(extension: &str) -> Option<&'static str> {
    PRELOADED_EXTENSIONS
        .into_iter()
        .find(|loaded| *loaded == extension)
}

/// The server in an image that is too old for an extension, and the first major version that is not. An image may have two servers:
/// its own, of this major version, and that of the former data, as in `4.1.6-pg17-from16`.
pub(in crate::product) fn unmet_min_version(
    extension: &str,
    image: &Image,
    major: u64,
) -> Option<(u64, u64)> {
    let mut later = NEWER_EXTENSIONS.into_iter();
    let (_, first) = later.find(|(name, _)| *name == extension)?;
    let mut parts = image.tag().split('-');
    let former: Option<u64> = parts.find_map(|part| part.strip_prefix("from")?.parse().ok());
    let mut servers = former.into_iter().chain([major]);
    let old = servers.find(|server| *server < first)?;
    Some((old, first))
}

impl Package {
    /// Whether the tag of an image says that it has the package.
    pub(in crate::product) fn is_in_image(&self, image: &Image) -> bool {
        self.release(image).is_some()
    }

    /// The release after the mark in the tag, which is empty if the package is not pinned; `None` if the tag does not name the package.
    fn release<'i>(&self, image: &'i Image) -> Option<&'i str> {
        let is_number = |part: &str| part.parse::<u32>().is_ok();
        let parts = image.tag().split('-');
        let releases = parts.filter_map(|part| part.strip_prefix(self.tag_marker));
        let releases = releases.filter(|rest| rest.is_empty() || rest.split('.').all(is_number));
        releases.max_by_key(|release| release.len())
    }

    /// The part of the tag that names the package without an exact release, if members break when their releases differ. TimescaleDB
    /// loads a library named after the release in the database, and its package has only one.
    pub(in crate::product) fn unpinned_tag_part(&self, image: &Image) -> Option<String> {
        let release = self
            .release(image)
            .filter(|_| self.tag_marker == "timescaledb")?;
        (release.split('.').count() != 3).then(|| format!("{}{release}", self.tag_marker))
    }
}

/// The Debian packages that the image tag names for this major version, as arguments for `apt-get install`. `is_former` is for the
/// older of two servers in one image.
pub(in crate::product) fn packages(image: &Image, major: u64, is_former: bool) -> Vec<String> {
    let named = PACKAGES.iter().filter_map(|package| {
        let release = package.release(image)?;
        // Each major version of PostgreSQL has its own pgAudit releases.
        let is_pinned = !(release.is_empty() || is_former && package.tag_marker == "pgaudit");
        // Debian's version goes on with `-1` or `+dfsg-1`. apt takes a pattern that ends in `*` for a plain prefix.
        let version = is_pinned.then(|| format!("={release}[+-]*[0-9]"));
        let version = version.unwrap_or_default();
        let names = package.names.iter();
        Some(names.map(move |name| format!("postgresql-{major}-{name}{version}")))
    });
    named.flatten().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tag_says_what_an_image_has() {
        let packages = |tag: &str| {
            let image: Image = format!("example/patroni:{tag}").parse().unwrap();
            packages(&image, 16, false)
        };
        assert!(packages("4.1.6-pg16-backrest2.60.1").is_empty());
        assert_eq!(
            packages("4.1.6-pg16-backrest2.60.1-pgvector-timescaledb"),
            ["postgresql-16-pgvector", "postgresql-16-timescaledb"]
        );
        assert_eq!(
            packages("4.1.6-pg16-postgis-standardizer-tiger"),
            [
                "postgresql-16-postgis-3",
                "postgresql-16-postgis-3-scripts",
                "postgresql-16-address-standardizer",
                "postgresql-16-postgis-tiger-geocoder"
            ]
        );
    }

    #[test]
    fn both_servers_of_an_image_must_have_an_extension() {
        let too_old = |extension: &str, tag: &str, major: u64| {
            let image: Image = format!("example/patroni:{tag}").parse().unwrap();
            unmet_min_version(extension, &image, major)
        };
        assert_eq!(too_old("timescaledb", "4.1.6-pg15", 15), Some((15, 16)));
        assert_eq!(too_old("timescaledb", "4.1.6-pg17", 17), None);
        assert_eq!(
            too_old("timescaledb", "4.1.6-pg17-from15", 17),
            Some((15, 16))
        );
        assert_eq!(too_old("timescaledb", "4.1.6-pg17-from16", 17), None);
        assert_eq!(too_old("vector", "4.1.6-pg17-from15", 17), None);
        let official = "17.12-bookworm";
        assert_eq!(too_old("pg_logicalinspect", official, 17), Some((17, 18)));
    }

    #[test]
    fn each_extension_has_one_source() {
        let mut all: Vec<&str> = known_extensions().collect();
        let count = all.len();
        all.sort_unstable();
        all.dedup();
        assert_eq!(all.len(), count);
        assert!(
            PRELOADED_EXTENSIONS
                .iter()
                .all(|loaded| source(loaded).is_some())
        );
        let mut later = NEWER_EXTENSIONS.iter();
        assert!(later.all(|(later, _)| source_of_library(later).is_some()));
        assert!(source("pgvector").is_none());
        assert_eq!(extension_in_package("pgvector"), Some("vector"));
        assert_eq!(extension_in_package("partman"), Some("pg_partman"));
        assert_eq!(extension_in_package("pg_cron"), None);
    }
}
