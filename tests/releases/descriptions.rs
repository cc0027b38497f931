//! The descriptions from which earlier releases generated `COMMIT.tar.gz`.
//!
//! Port those of older releases when the API changes, so that they describe the same clusters. The last release's is in `tests/frozen`.
#![allow(
    unused,
    unreachable_pub,
    reason = "the templates were crates, and name every component"
)]

#[path = "82207c0/spec/lib.rs"]
mod v0_1;
#[path = "ffced69d/spec/lib.rs"]
mod v0_2;
#[path = "46e084a9/spec/lib.rs"]
mod v0_3;
#[path = "87ff35ca/spec/lib.rs"]
mod v0_4;
#[path = "23861955/spec/lib.rs"]
mod v0_5;
#[path = "ca06fb8a/spec/lib.rs"]
mod v0_6;

use lurus::prelude::Cluster;

/// A release, with the description that its fixtures are of.
#[derive(Clone, Copy, Debug)]
pub struct Release {
    /// The name of its fixtures.
    pub commit: &'static str,
    /// The folder that has its `spec/`, from this one.
    pub root: &'static str,
    /// The description.
    pub clusters: fn() -> Vec<Cluster>,
}

const fn release(
    commit: &'static str,
    root: &'static str,
    clusters: fn() -> Vec<Cluster>,
) -> Release {
    Release {
        commit,
        root,
        clusters,
    }
}

/// 0.1.0, with the example.
pub const V0_1: Release = release("82207c0", "82207c0", v0_1::clusters);
/// 0.2.0, with the stores of the tests on hosts.
pub const V0_2: Release = release("ffced69d-tls", "ffced69d", v0_2::clusters);
/// 0.3.0, with its template, as all later ones.
pub const V0_3: Release = release("46e084a9", "46e084a9", v0_3::clusters);
/// 0.4.0
pub const V0_4: Release = release("87ff35ca", "87ff35ca", v0_4::clusters);
/// 0.5.0
pub const V0_5: Release = release("23861955", "23861955", v0_5::clusters);
/// 0.6.0
pub const V0_6: Release = release("ca06fb8a", "ca06fb8a", v0_6::clusters);
/// 0.7.0
pub const V0_7: Release = release("dc31c1b1", "../frozen", frozen::clusters);

/// The oldest first.
pub const ALL: [Release; 7] = [V0_1, V0_2, V0_3, V0_4, V0_5, V0_6, V0_7];
