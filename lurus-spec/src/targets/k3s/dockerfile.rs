//! The images that are in no registry.
//!
//! In: a plan. Out: the Dockerfile of each such image, once for all workloads that run it.

use crate::literal::Image;
use crate::plan::{Plan, Workload};
use crate::targets::dockerfile;

/// How an image is built.
pub(super) struct Recipe<'a> {
    pub(super) image: &'a Image,
    pub(super) text: &'a str,
    /// The workloads that run it, of which there is at least one.
    pub(super) users: Vec<&'a Workload>,
}

impl Recipe<'_> {
    pub(super) fn folder(&self, plan: &Plan) -> String {
        dockerfile::folder(plan, self.users[0])
    }
}

pub(super) fn recipes(plan: &Plan) -> Vec<Recipe<'_>> {
    let mut recipes: Vec<Recipe<'_>> = Vec::new();
    for workload in &plan.workloads {
        let Some(build) = workload.to_build() else {
            continue;
        };
        let mut known = recipes.iter_mut();
        match known.find(|recipe| recipe.image == &workload.image) {
            Some(recipe) => recipe.users.push(workload),
            None => recipes.push(Recipe {
                image: &workload.image,
                text: &build.recipe,
                users: vec![workload],
            }),
        }
    }
    recipes
}
