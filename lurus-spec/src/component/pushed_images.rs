//! Images that a team has built and pushed. The name of such a pin has a hash of the Dockerfile, so an outdated image never runs.

use crate::file_tree::digest;
use crate::model::Inventory;
use crate::plan::{Build, Workload};

const PIN_PREFIX: &str = "built-";
const HASH_DIGITS: usize = 8;

/// The first digits of a hash that differs when a Dockerfile builds something else. Comments build nothing.
pub(crate) fn content_hash(dockerfile: &str) -> String {
    let instructions = dockerfile.lines().filter(|line| !line.starts_with('#'));
    digest(String::from_iter(instructions).as_bytes())[..HASH_DIGITS].to_owned()
}

/// The name in `spec/images.toml` of the image that was pushed for this Dockerfile.
pub fn pushed_pin(build: &Build) -> String {
    format!("{PIN_PREFIX}{}", content_hash(&build.dockerfile))
}

/// Whether [`pushed_pin`] gives names like this one.
pub fn is_pushed_pin(name: &str) -> bool {
    let digits = name.strip_prefix(PIN_PREFIX).unwrap_or_default();
    digits.len() == HASH_DIGITS && digits.bytes().all(|digit| digit.is_ascii_hexdigit())
}

pub(crate) fn has_pushed_images(inventory: &Inventory) -> bool {
    inventory
        .images()
        .iter()
        .any(|pin| is_pushed_pin(pin.name.as_str()))
}

/// Gives each workload the image that was pushed for its Dockerfile, if there is one.
pub(crate) fn use_pushed_images(inventory: &Inventory, workloads: &mut [Workload]) {
    if !has_pushed_images(inventory) {
        return;
    }
    for workload in workloads {
        if let Some(build) = &workload.build
            && let Some(pin) = inventory.image(&pushed_pin(build))
        {
            workload.image = pin.image.clone();
        }
    }
}
