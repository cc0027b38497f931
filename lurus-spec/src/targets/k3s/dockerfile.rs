//! The images that are in no registry.
//!
//! In: a plan. Out: the Dockerfile of each such image, once for all workloads that run it.

use crate::literal::Image;
use crate::plan::{Plan, Workload};
use crate::targets::dockerfile;

/// How an image is built.
pub(super) struct ImageBuild<'a> {
    pub(super) image: &'a Image,
    pub(super) text: &'a str,
    /// The workloads that run it, of which there is at least one.
    pub(super) workloads: Vec<&'a Workload>,
}

impl ImageBuild<'_> {
    pub(super) fn folder(&self, plan: &Plan) -> String {
        dockerfile::folder(plan, self.workloads[0])
    }
}

pub(super) fn image_builds(plan: &Plan) -> Vec<ImageBuild<'_>> {
    let mut recipes: Vec<ImageBuild<'_>> = Vec::new();
    for workload in &plan.workloads {
        let Some(build) = workload.required_build() else {
            continue;
        };
        let mut known = recipes.iter_mut();
        match known.find(|dockerfile| dockerfile.image == &workload.image) {
            Some(dockerfile) => dockerfile.workloads.push(workload),
            None => recipes.push(ImageBuild {
                image: &workload.image,
                text: &build.dockerfile,
                workloads: vec![workload],
            }),
        }
    }
    recipes
}
