//! Whether the images of a cluster can be built on this machine.

use std::process::Command;

use lurus_e2e::images::is_present;
use lurus_spec::Compiled;

/// An image that a Dockerfile of the cluster starts from, and that neither Docker nor a registry has.
pub(super) fn missing_base(compiled: &Compiled) -> Option<&str> {
    let workloads = compiled.plans["local"].workloads.iter();
    let builds = workloads.filter_map(|workload| workload.build.as_ref());
    let lines = builds.flat_map(|build| build.dockerfile.lines());
    let mut bases = lines.filter_map(|line| line.strip_prefix("FROM ")?.split(' ').next());
    // Without a tag, it is an earlier stage.
    bases.find(|image| image.contains(':') && !is_present(image) && !pull(image))
}

fn pull(image: &str) -> bool {
    let output = Command::new("docker").args(["pull", image]).output();
    output.is_ok_and(|output| output.status.success())
}
