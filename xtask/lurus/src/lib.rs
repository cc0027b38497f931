#![cfg_attr(feature = "commands", doc = include_str!("overview.md"))]
//! A description needs the feature `commands`. Its build script needs no feature, and so does not wait for the compiler. The default
//! feature, `program`, is the program `lurus`, which creates a repository.

mod build;
#[doc(hidden)]
pub mod checkout;

pub use build::build;
#[cfg(feature = "compiler")]
#[doc(hidden)]
pub use lurus_spec::__private;
#[cfg(feature = "compiler")]
pub use lurus_spec::{
    Compiled, Component, authoring, cidr, compile, description, domain, duration, env_name,
    host_name, image, ip, name, path, port, prelude, secret, size,
};

#[cfg(feature = "commands")]
mod run;
#[cfg(feature = "commands")]
#[doc(hidden)]
pub use lurus_commands::description_tests;
#[cfg(feature = "commands")]
pub use run::run;

/// The built-in components, with the references that `Cluster::add` returns and the values of their options.
#[cfg(feature = "compiler")]
pub mod product {
    pub use lurus_spec::product::{
        HostShare, alertmanager, backups, caddy, clickhouse, consul, etcd, grafana, haproxy, nats,
        nginx, node_exporter, pgbouncer, postgres, prometheus, redis, service, vip,
    };
}

/// What `Component::lower_details` fills in. The other types of a plan are in [`authoring`].
#[cfg(feature = "compiler")]
pub mod plan {
    pub use lurus_spec::plan::Details;
}

/// What the data of a configuration file's template needs: `#[serde(crate = "lurus::template::serde")]`.
#[cfg(feature = "compiler")]
pub mod template {
    #[doc(no_inline)]
    pub use lurus_spec::template::serde;
}

/// The hosts, networks and images of `spec/*.toml`, as a module `inventory`. Call it in `spec/lib.rs`.
#[cfg(feature = "compiler")]
#[macro_export]
macro_rules! inventory {
    () => {
        // The code that the build script and the literal macros generate refers to the compiler as `lurus_spec`.
        extern crate lurus as lurus_spec;

        /// The hosts, networks and images of `spec/*.toml`.
        pub mod inventory {
            include!(concat!(env!("OUT_DIR"), "/inventory.rs"));
        }
    };
}

/// Tests for every description: it has no errors, always compiles to the same bytes, and matches the files in `generated/`.
///
/// ```ignore
/// lurus::tests!(shop::clusters);
/// ```
#[cfg(feature = "commands")]
#[macro_export]
macro_rules! tests {
    ($clusters:path) => {
        static LURUS_TESTS: $crate::description_tests::Tests =
            $crate::description_tests::Tests::new($clusters);

        #[test]
        fn every_cluster_passes_its_checks() {
            $crate::checkout::rebuild_if_stale("test").unwrap();
            LURUS_TESTS.passes_every_check();
        }

        #[test]
        fn the_same_description_compiles_to_the_same_files() {
            $crate::checkout::rebuild_if_stale("test").unwrap();
            LURUS_TESTS.is_deterministic();
        }

        #[test]
        fn generated_files_are_fresh() {
            $crate::checkout::rebuild_if_stale("test").unwrap();
            LURUS_TESTS.is_fresh();
        }
    };
}
