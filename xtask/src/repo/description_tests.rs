//! Tests that every description has to pass. A test that fails panics with the findings, or with the command to run.
//!
//! They run with `cargo test`, in the repository of the description. `lurus::tests!` writes one test for each.

use std::sync::OnceLock;

use lurus_spec::component::Cluster;
use lurus_spec::report::{Report, Style, render};

use crate::Spec;
use crate::repo::description::{Description, check_and_compile, format_findings};
use crate::repo::sync::Scope;
use crate::repo::workspace::Workspace;
use crate::system::outcome::Failure;

/// The tests of one description. They share one compilation, because it takes most of their time.
#[derive(Debug)]
pub struct Tests {
    clusters: fn() -> Vec<Cluster>,
    shared: OnceLock<Compilation>,
}

#[derive(Debug)]
struct Compilation {
    findings: Report,
    /// The digest of each cluster's files; `None` if it has errors.
    digests: Vec<Option<String>>,
    /// The clusters without errors.
    description: Description,
}

impl Tests {
    /// Compiles nothing until a test runs.
    pub const fn new(clusters: fn() -> Vec<Cluster>) -> Self {
        Self {
            clusters,
            shared: OnceLock::new(),
        }
    }

    /// No cluster has a finding that is an error.
    ///
    /// # Panics
    /// With the findings, as `cargo xtask check` prints them.
    pub fn passes_every_check(&self) {
        let Compilation { digests, .. } = self.without_errors();
        assert!(!digests.is_empty(), "spec/lib.rs describes no cluster");
    }

    /// The same clusters always compile to the same bytes, in any order of their components.
    ///
    /// # Panics
    /// With the name of the cluster that compiles differently.
    pub fn is_deterministic(&self) {
        let first = &self.shared().digests;
        let mut clusters = (self.clusters)();
        for cluster in &mut clusters {
            cluster.components.reverse();
        }
        let again = Compilation::of(&clusters).digests;
        for (index, cluster) in clusters.iter().enumerate() {
            let name = &cluster.name.value;
            assert!(
                again[index] == first[index],
                "{name} gives different files when it is compiled again with its components in reverse order: its description, or one of your components, keeps state between two calls or depends on that order"
            );
        }
    }

    /// The files in `generated/` match the description.
    ///
    /// # Panics
    /// With the command that writes them.
    pub fn is_fresh(&self) {
        let Compilation { description, .. } = self.without_errors();
        or_panic(description.ensure_fresh(&workspace(self.clusters)));
    }

    fn shared(&self) -> &Compilation {
        self.shared
            .get_or_init(|| Compilation::of(&(self.clusters)()))
    }

    fn without_errors(&self) -> &Compilation {
        let shared = self.shared();
        if shared.findings.has_errors() {
            let workspace = workspace(self.clusters);
            let rendered = render(
                &shared.findings,
                &|file| workspace.source(file),
                Style::Plain,
            );
            panic!("\n{rendered}");
        }
        shared
    }
}

impl Compilation {
    fn of(clusters: &[Cluster]) -> Self {
        let judged = check_and_compile(clusters);
        let findings = format_findings(&judged);
        let digests = judged.iter();
        let digests = digests.map(|(.., compiled)| Some(compiled.as_ref()?.tree.digest()));
        let digests = digests.collect();
        let compiled = judged.into_iter().filter_map(|(.., compiled)| compiled);
        Self {
            findings,
            digests,
            description: Description::new(compiled.collect(), clusters, Scope::All),
        }
    }
}

fn workspace(clusters: fn() -> Vec<Cluster>) -> Workspace {
    let spec = Spec {
        clusters,
        ..Spec::default()
    };
    or_panic(Workspace::new(spec, None))
}

fn or_panic<T>(result: Result<T, Failure>) -> T {
    match result {
        Ok(value) => value,
        Err(Failure::Machine(why) | Failure::Usage(why)) => panic!("{why}"),
        Err(Failure::Refused) => panic!("the description has errors, which are printed above"),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    fn shop() -> Vec<Cluster> {
        vec![shop::clusters().remove(0).without_target("local")]
    }

    #[test]
    fn the_clusters_are_described_twice_for_all_tests() {
        static CALLS: AtomicUsize = AtomicUsize::new(0);
        let tests = Tests::new(|| {
            CALLS.fetch_add(1, Ordering::Relaxed);
            shop()
        });
        tests.passes_every_check();
        tests.is_deterministic();
        tests.without_errors();
        assert_eq!(CALLS.load(Ordering::Relaxed), 2);
    }

    #[test]
    #[should_panic(expected = "gives different files")]
    fn a_description_that_keeps_state_fails() {
        static CALLS: AtomicUsize = AtomicUsize::new(0);
        let tests = Tests::new(|| match CALLS.fetch_add(1, Ordering::Relaxed) {
            0 => shop(),
            _ => vec![shop::clusters().remove(0)],
        });
        tests.is_deterministic();
    }
}
