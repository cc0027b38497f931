//! The compiler: a described cluster in, the files of its hosts out.
//!
//! ```text
//! Cluster ─check▶ Checked ─lower▶ Plan ─check▶ ─render▶ FileTree
//! ```
//!
//! A description is a [`Cluster`](component::Cluster) with an inventory and components. [`compile()`] returns its files with
//! their plans and warnings, or a [`Report`](report::Report) with every finding at once:
//!
//! ```
//! use lurus_spec::compile;
//! use lurus_spec::model::{Host, ImagePin, Network};
//! use lurus_spec::prelude::*;
//!
//! // `lurus::build()` writes these from `spec/*.toml`.
//! let network = Network::new(name!("data"), cidr!("10.0.1.0/24"), ip!("10.0.1.1"));
//! let host = Host::new(host_name!("node-1"), 4, size!("16GiB"), size!("100GiB"))
//!     .at(name!("data"), ip!("10.0.1.11"));
//! let redis = ImagePin::new(name!("redis"), image!("redis:8.2.3-alpine"));
//! let inventory = Inventory::new(vec![network], vec![host], vec![redis]);
//!
//! let data = NetworkRef::new("data");
//! let mut cluster = Cluster::new("shop", inventory).network(data).trusts(data);
//! cluster.add(Redis::new("cache").on([HostRef::new("node-1")]).max_memory("1GiB"));
//!
//! let compiled = compile(&cluster).expect("it has no error");
//! let files: Vec<String> = compiled.tree.iter().map(|(path, _)| path.to_string()).collect();
//! assert!(files.contains(&"shop/hosts/node-1/docker-compose.yml".to_owned()));
//! ```
//!
//! # Where to read on
//!
//! - A component of your own: [`authoring`], then [`component::Component`].
//! - What a plan means, for authors of targets: [`plan`], then [`targets::Target`].
//! - Which rule keeps which invariant: [`check`].
//!
//! The same description gives the same bytes: the crate touches no disk, clock, environment, process or random state.

// The literal macros expand to `::lurus_spec::__private::…`, also inside this crate.
extern crate self as lurus_spec;

pub mod authoring;
pub mod check;
pub mod component;
pub mod file_tree;
pub mod guarantees;
pub mod localization;
pub mod markdown;
pub mod migrations;
pub mod model;
pub mod plan;
pub mod prelude;
pub mod product;
pub mod promql;
pub mod report;
pub mod runbook;
pub mod settings;
pub mod targets;
pub mod template;
pub mod text_file;
pub mod versions;

pub use lurus_literal as literal;
pub use lurus_macros::{
    Component, cidr, description, domain, duration, env_name, host_name, image, ip, name, path,
    port, secret, size,
};
pub use lurus_yaml as yaml;

mod compile;
#[cfg(test)]
mod fixture;

pub use compile::{Compiled, compile, compile_plans, lower};

/// What the macros' expansions name, so that they work without `std`, without imports, and through the package `lurus`.
#[doc(hidden)]
pub mod __private {
    pub use std::string::{String, ToString};
    pub use std::vec::Vec;

    pub use crate::component::discarded::{Added, Assigned, Discarded, Harmless};
    pub use crate::model::leaves::{Flat, Leaves, Nested, Shape, ShapeOf};
    pub use crate::model::requirements::with_patroni_requirements;
    pub use crate::{component, literal, model, report};
}
