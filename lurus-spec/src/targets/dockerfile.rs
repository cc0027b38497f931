//! Where the Dockerfile of a locally built image is.

use crate::plan::{Plan, Workload};

/// Its folder, named after the image in the inventory, or after its repository if the compiler has named it: all workloads with the image
/// have one recipe.
pub(super) fn folder(plan: &Plan, workload: &Workload) -> String {
    let mut pins = plan.inventory.images().iter();
    let pin = pins.find(|pin| pin.image == workload.image);
    let repository = workload.image.repository();
    let last = repository.rsplit('/').next().unwrap_or(repository);
    format!("build/{}", pin.map_or(last, |pin| pin.name.as_str()))
}
