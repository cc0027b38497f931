//! Checks of the images that components run.

use crate::component::{Check, Rule, View};
use crate::literal::{Image, Name};
use crate::model::Inventory;
use crate::report::{Origin, Report, nearest};
use crate::versions::default_pin;

pub(in crate::check) const IMAGES_RULE: Rule = Rule {
    code: "L0404",
    ensures: "Ensure the inventory pins the image of every component, and the image exists.",
    explain: r#"A component runs the image that is set with `.image(images::…)`, or else the one that `spec/images.toml` lists under
its product's name. An image is written with its version. `latest` is refused when the file is read, because it may be
a different program tomorrow.

Some images are known to be unusable: `patroni/patroni` was never published, the images of `bitnami` were moved away
in 2025 and are no longer updated, and `your-org` is a placeholder that was never replaced.

Add a line to `spec/images.toml`, as the finding prints it for each built-in product, and pin it with a digest for production."#,
    source: "patroni/patroni issue 416; bitnami/containers issue 83267",
    check: Check::Described(check_images),
};

fn check_images(view: &View<'_>, report: &mut Report) {
    let inventory = &view.cluster.inventory;
    for (component, declaration) in &view.declared {
        let meta = component.meta();
        let name = &meta.name.value;
        // If every group has its own image, the component's image is not used.
        let mut groups = declaration.groups.iter();
        let runs_own = groups.any(|group| group.image.is_none() && !group.on_host);
        match (&meta.image, declaration.image) {
            (Some(set), _) => check_pinned(inventory, set.value.name(), name, &set.origin, report),
            (None, Some(product)) => {
                check_pinned(inventory, product, name, &meta.name.origin, report)
            }
            (None, None) if !runs_own => {}
            (None, None) => report.push(
                IMAGES_RULE
                    .error(format!("`{name}` has no image"))
                    .primary(
                        meta.name.origin.clone(),
                        "has no `.image(…)`, and its product has no default image",
                    )
                    .help("add `.image(images::…)`"),
            ),
        }
        for group in &declaration.groups {
            if let Some(custom_image) = group.image {
                check_pinned(
                    inventory,
                    custom_image,
                    &group.name,
                    &meta.name.origin,
                    report,
                );
            }
        }
    }
}

/// Reports an image that the inventory does not pin, or that cannot be used.
fn check_pinned(
    inventory: &Inventory,
    wanted: &str,
    runner: &Name,
    origin: &Origin,
    report: &mut Report,
) {
    let runs = format!("`{runner}` runs it");
    let Some(pin) = inventory.image(wanted) else {
        let known = inventory.images().iter().map(|pin| pin.name.as_str());
        let line = format!("{wanted} = \"{}\"", default_pin(wanted).unwrap_or("…"));
        let help = match nearest(wanted, known).filter(|suggestion| is_misspelt(wanted, suggestion))
        {
            Some(suggestion) => format!(
                "add `{line}` to `spec/images.toml`, or use `{suggestion}`, which is pinned there"
            ),
            None => format!("add `{line}` to `spec/images.toml`"),
        };
        let finding = IMAGES_RULE.error(format!("image `{wanted}` is not pinned"));
        report.push(finding.primary(origin.clone(), runs).help(help));
        return;
    };
    if let Some(why) = unusable_reason(&pin.written) {
        report.push(
            IMAGES_RULE
                .error(format!("image {} cannot be used", pin.written))
                .primary(pin.origin.clone(), why)
                .secondary(origin.clone(), runs)
                .help("use an image that is published and maintained, or build your own"),
        );
    }
}

/// `nats-exporter` is close to `node-exporter` as a whole, but one word differs, and so does the program.
fn is_misspelt(wanted: &str, suggestion: &str) -> bool {
    let mut words = wanted.split('-').zip(suggestion.split('-'));
    let has_same_words = wanted.matches('-').count() == suggestion.matches('-').count();
    !has_same_words || words.all(|(one, other)| one == other || nearest(one, [other]).is_some())
}

/// The reason why an image cannot be used, if it is known to be unusable.
fn unusable_reason(image: &Image) -> Option<&'static str> {
    let repository = image.repository();
    let path = match image.registry() {
        Some(registry) => repository[registry.len()..].trim_start_matches('/'),
        None => repository,
    };
    if path == "patroni/patroni" {
        Some("this image was never published: build your own")
    } else if path.starts_with("bitnami/") {
        Some("the Bitnami images are no longer updated")
    } else if path.split('/').any(|part| part.contains("your-org")) {
        Some("`your-org` is a placeholder for an organisation that was never filled in")
    } else {
        None
    }
}
