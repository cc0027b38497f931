//! `images --push`: builds the images that have a Dockerfile, pushes them, and pins their digests.

use std::collections::BTreeMap;
use std::process::{Command, Stdio};

use fs_err as fs;
use lurus_spec::Compiled;
use lurus_spec::component::pushed_images::{is_pushed_pin, pushed_pin};
use lurus_spec::literal::{Image, Mirror};
use lurus_spec::plan::Build;

use crate::backend::registry;
use crate::repo::pin_file::{PATH, PinFile};
use crate::repo::workspace::Workspace;
use crate::system::images::REPRODUCIBLE_BUILD_ENV;
use crate::system::outcome::Failure;
use crate::system::target::On;
use crate::system::terminal::eprint;

pub(super) fn run(
    workspace: &Workspace,
    clusters: &[Compiled],
    to: &Mirror,
    platforms: &str,
) -> Result<(), Failure> {
    let file = PinFile::read(workspace)?;
    let mut pins = BTreeMap::new();
    for (name, (image, build)) in built_images(clusters) {
        let known = file.entries.iter().find(|entry| entry.name == name);
        let pinned = match known.map(|entry| &entry.image) {
            Some(known)
                if known.digest().is_some() && known.repository() == repository(to, image) =>
            {
                known.clone()
            }
            Some(_) | None => push(&destination(to, image, &name)?, build, platforms)?,
        };
        pins.insert(name, pinned);
    }
    // The builds have taken minutes, in which somebody may have edited it.
    PinFile::read(workspace)?.replace_all(is_pushed_pin, &pins)
}

/// The images with a Dockerfile that hosts run, by the names of their pins.
fn built_images(clusters: &[Compiled]) -> BTreeMap<String, (&Image, &Build)> {
    let plans = clusters.iter().flat_map(|cluster| &cluster.plans);
    let deployed = plans.filter(|(target, _)| **target != On::Local.name());
    let workloads = deployed.flat_map(|(_, plan)| &plan.workloads);
    let built = workloads.filter_map(|workload| {
        let build = workload.build.as_ref()?;
        Some((pushed_pin(build), (&workload.image, build)))
    });
    built.collect()
}

fn repository(to: &Mirror, image: &Image) -> String {
    let name = image.repository().rsplit('/').next().unwrap_or_default();
    format!("{to}/{name}")
}

/// Each Dockerfile gets its own tag, because registries delete untagged images, which earlier commits would need.
fn destination(to: &Mirror, image: &Image, pin: &str) -> Result<Image, Failure> {
    let hash = pin.trim_start_matches(|c| c != '-');
    let tag = image.tag().trim_end_matches(hash);
    let name = format!("{}:{tag}{hash}", repository(to, image));
    name.parse()
        .map_err(|why| Failure::Usage(format!("{name} is not a valid image name: {why}")))
}

/// Returns the image with its digest.
fn push(image: &Image, build: &Build, platforms: &str) -> Result<Image, Failure> {
    registry::ensure_buildx()?;
    eprint(&format!("building {image} for {platforms}\n"));
    let context = tempfile::tempdir()?;
    fs::write(context.path().join("Dockerfile"), &build.dockerfile)?;
    let mut docker = Command::new("docker");
    // Cached layers would lack Debian's security updates.
    docker.args([
        "buildx",
        "build",
        "--no-cache",
        "--push",
        "--platform",
        platforms,
    ]);
    docker
        .args(["--tag", &image.to_string()])
        .arg(context.path());
    let failed =
        |why: String| Failure::Machine(format!("{PATH} was not changed, because {image} {why}"));
    if !docker
        .envs(REPRODUCIBLE_BUILD_ENV)
        .stdin(Stdio::null())
        .status()?
        .success()
    {
        return Err(failed(format!(
            "cannot be built or pushed; the reason is printed above. \
             A push needs `docker login {}`",
            image.location().0
        )));
    }
    registry::pin_digest(image, image).map_err(|why| failed(format!("cannot be pinned: {why}")))
}
