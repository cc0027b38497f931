//! Checks that every image has a name at the site's mirrors, and that every mirror is used.

use std::collections::BTreeSet;

use crate::component::{Check, Rule, View, did_you_mean};
use crate::localization::format_list;
use crate::report::Report;

pub(super) const MIRRORS_RULE: Rule = Rule {
    code: "L0415",
    ensures: "Ensure every image has a valid name at the site's mirror, and warn of mirrors that no image uses.",
    explain: r"If public registries cannot be reached, `[registry]` in a site's inventory file names the mirrors from
which its images are pulled. In the `mirror` for all registries, the path of an image contains the name of its own
registry. A path cannot contain a port, so an image of `registry.lan:5000` cannot be named there. A name also has at
most 255 characters. An image without a valid name would be pulled from its own registry instead of the mirror.

A mirror has no effect if no image of `spec/images.toml` comes from its registry. Usually the name of the registry is
mistyped, and the images that the mirror was meant for bypass it.

Give the registry with the port its own mirror in `[registry.mirrors]`, or write the name of the registry as it appears
in the image names. The registry of an image such as `redis:7.2.5-alpine` is `docker.io`.",
    source: "distribution/reference: grammar of names; Harbor, proxy cache projects; observed: clients refuse a port inside a path",
    check: Check::Described(check_mirrors),
};

fn check_mirrors(view: &View<'_>, report: &mut Report) {
    let inventory = &view.cluster.inventory;
    let mirrors = inventory.mirrors();
    for pin in inventory.images() {
        let (Err(why), Some(mirror)) =
            (mirrors.image(&pin.written), mirrors.mirror_of(&pin.written))
        else {
            continue;
        };
        let (registry, _) = pin.written.location();
        report.push(
            MIRRORS_RULE.error(format!("image {} cannot be pulled from mirror {}", pin.written, mirror.value),
            )
            .primary(mirror.origin.clone(), "the mirror")
            .primary(pin.origin.clone(), "the image")
            .note(why.message())
            .help(format!(
                "add a mirror for {registry} alone, with a short name: `\"{registry}\" = \"…\"` in `[registry.mirrors]`"
            )),
        );
    }
    let images = inventory.images().iter();
    let registries: BTreeSet<&str> = images.map(|pin| pin.written.location().0).collect();
    for (registry, mirror) in &mirrors.of {
        if registries.contains(registry.as_str()) {
            continue;
        }
        let finding = MIRRORS_RULE
            .warning(format!(
                "the mirror of {registry} is not used, because no image comes from there"
            ))
            .primary(mirror.origin.clone(), format!("the mirror of {registry}"));
        let known = format_list(&registries);
        let otherwise = format!("write a registry that images come from: {known}");
        let registries = registries.iter().copied();
        report.push(finding.help(did_you_mean(registry.as_str(), registries, otherwise)));
    }
}
