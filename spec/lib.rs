//! The clusters of this repository.
//!
//! A description cannot read a clock, a file, the environment or a random source: the crate has no `std`.
//! So the same description always compiles to the same files.
#![no_std]

mod minimal;
mod recommended;
mod system;

use lurus::prelude::*;

lurus::inventory!();

/// Every cluster, in the order in which `cargo xtask gen` lists them.
pub fn clusters() -> Vec<Cluster> {
    vec![minimal::cluster(), recommended::cluster()]
}
