//! Leaves out the images that a cluster does not use. All clusters share `spec/images.toml`, and a release for one of them must not
//! change the files of another.

use std::collections::BTreeSet;

use super::{Record, Subject};
use crate::component::Checked;
use crate::component::pushed_images::{has_pushed_images, pushed_pin};
use crate::literal::Image;
use crate::plan::{Build, Plan};

impl Record {
    /// The record that neither prints nor compares unused images. They are told by name: staging's often equals production's.
    pub(crate) fn without_unused_images<'p>(
        mut self,
        checked: &Checked<'_>,
        plans: impl Iterator<Item = &'p Plan>,
    ) -> Self {
        let workloads = plans.flat_map(|plan| &plan.workloads);
        let builds = workloads.filter_map(|workload| workload.build.as_ref());
        let builds = Vec::from_iter(builds);
        let pushed = match has_pushed_images(&checked.cluster.inventory) {
            true => Vec::from_iter(builds.iter().copied().map(pushed_pin)),
            false => Vec::new(),
        };
        let bases: BTreeSet<Image> = builds.into_iter().flat_map(Build::base_images).collect();
        // No component declares what a Dockerfile reads; such an image is pinned under the name of its program.
        let programs = bases
            .iter()
            .filter_map(|base| base.repository().rsplit('/').next());
        let mut used: BTreeSet<&str> = programs.collect();
        used.extend(pushed.iter().map(String::as_str));
        used.extend(self.upgrades.iter().map(|upgrade| upgrade.image));
        for meta in checked.components.iter().map(|component| component.meta()) {
            used.extend(meta.image.iter().map(|set| set.value.name()));
            if let Some(declaration) = checked.declarations.get(&meta.name.value) {
                used.extend(declaration.image);
                used.extend(declaration.groups.iter().filter_map(|group| group.image));
            }
        }
        let pins = checked.cluster.inventory.images().iter();
        let unused = pins.filter(|pin| !used.contains(pin.name.as_str()));
        self.unused_images = unused
            .map(|pin| Subject::Image(pin.name.to_string()))
            .collect();
        self.values
            .retain(|(subject, _), _| !self.unused_images.contains(subject));
        self
    }
}
