//! Checks that the pinned releases of programs suit the cluster.
//!
//! The facts about releases are in the table of [`crate::versions`]. The rules here compare the pins of a cluster with it.

use std::collections::{BTreeMap, BTreeSet};

use crate::check::target_named;
use crate::component::{Check, Rule, View};
use crate::literal::{Image, Name};
use crate::model::{ImagePin, Setting};
use crate::report::{Origin, Report};
use crate::versions::{KnownBug, Program, Version, VersionRequirement, postgres, updated_postgres};

pub(super) const MIN_VERSION_RULE: Rule = Rule {
    code: "L0803",
    ensures: "Ensure every program supports the settings in its generated files.",
    explain: r"Some settings were introduced with a certain release of a program. An older release fails on them, or
ignores them and reports that only in its log. For example, prepared statements in transaction mode were introduced with
PgBouncer 1.21; before that, the statements of most drivers fail on any connection that did not prepare them.

Pin the release that the finding names, or a newer one. `cargo xtask pins` shows what is known about each image. An
image whose tag does not begin with a version is not checked.",
    source: "the release notes of each program; `cargo xtask pins` names them",
    check: Check::Described(check_min_versions),
};

pub(super) const KNOWN_BUGS_RULE: Rule = Rule {
    code: "L0804",
    ensures: "Warn of releases with known data-loss, availability or security bugs that affect this cluster.",
    explain: r#"Programs have bugs, and most are fixed in a later release of the same release series. The compiler knows
the bugs that affect its own clusters, given the configuration that it writes and the clients that the firewall allows.
The finding says what would happen, and which release is the first without the bug.

Write that release, or the newer one that the help names, into `spec/images.toml`, and run `cargo xtask diff`: it shows
what the change costs and in which order the hosts get it. If a new release has to wait, `cluster.accept("L0804", "…")`
silences the warning and records your reason.

`cargo xtask pins` shows all images, with the source of each bug and the end of life of each release series."#,
    source: "the release notes and security advisories of each program; `cargo xtask pins` names them",
    check: Check::Described(check_known_bugs),
};

pub(super) const RELEASE_EXISTS_RULE: Rule = Rule {
    code: "L0805",
    ensures: "Warn of releases that probably do not exist.",
    explain: r#"A dot in the wrong place makes another release: `nginx:1.308` for `nginx:1.30.9`. Hosts notice it when
they pull the image, after the files have been reviewed.

The compiler knows some releases of each program. It warns if a part of the version is more than twice the largest that
it knows in that position, so releases of the next few years pass. If the release exists, silence the warning with
`cluster.accept("L0805", "…")`."#,
    source: "the table of releases; `cargo xtask pins` shows it",
    check: Check::Described(check_release_exists),
};

/// An image that members run, or that their image is built on.
struct ImageUse<'v> {
    pin: &'v ImagePin,
    program: &'static Program,
    version: Version,
    /// The first component or target that needs it.
    needed_by: &'v Name,
    origin: &'v Origin,
    /// The kinds of components that need it.
    kinds: BTreeSet<&'static str>,
}

/// Every image of the cluster whose program and version are known.
fn image_uses<'v>(view: &'v View<'_>) -> Vec<ImageUse<'v>> {
    let mut runs: BTreeMap<&str, ImageUse<'v>> = BTreeMap::new();
    let mut want = |image: &'v str, by: &'v Setting<Name>, kind: Option<&'static str>| {
        if let Some(image_use) = runs.get_mut(image) {
            image_use.kinds.extend(kind);
            return;
        }
        let Some(pin) = view.site.inventory.image(image) else {
            // `L0404` reports images that are not pinned.
            return;
        };
        let known = Program::of(&pin.written).zip(Version::of(&pin.written));
        if let Some((program, version)) = known {
            let image_use = ImageUse {
                pin,
                program,
                version,
                needed_by: &by.value,
                origin: &by.origin,
                kinds: kind.into_iter().collect(),
            };
            runs.insert(image, image_use);
        }
    };
    for (component, declaration) in &view.declared {
        let meta = component.meta();
        let custom_image = meta.image.as_ref().map(|set| set.value.name());
        // A component that names an image does not have one built.
        let built_on = component.upgrades().iter().map(|upgrade| upgrade.image);
        let built_on = built_on.filter(|_| custom_image.is_none());
        let group_images = declaration.groups.iter().filter_map(|group| group.image);
        let all = custom_image.or(declaration.image).into_iter();
        for image in all.chain(built_on).chain(group_images) {
            want(image, &meta.name, Some(component.kind()));
        }
    }
    for requested in &view.cluster.targets {
        let target = target_named(&requested.value);
        for upgrade in target.iter().flat_map(|target| target.upgrades()) {
            want(upgrade.image, requested, None);
        }
    }
    runs.into_values().collect()
}

/// The image of a program and its release, if components run one; the oldest, if they run several.
pub(super) fn release(view: &View<'_>, program: &str) -> Option<(Image, Version)> {
    let runs = image_uses(view).into_iter();
    let runs = runs.filter(|image_use| image_use.program.name == program);
    let oldest = runs.min_by(|one, other| one.version.cmp(&other.version))?;
    Some((oldest.pin.written.clone(), oldest.version))
}

/// The help text that says which pin to write instead.
fn replacement_help(image_use: &ImageUse<'_>) -> String {
    format!(
        "write `{}:{}`",
        image_use.pin.written.repository(),
        image_use.program.recommended
    )
}

/// The settings in the files of a cluster that a release does not support.
fn unsupported_settings<'r>(
    image_use: &'r ImageUse<'_>,
) -> impl Iterator<Item = &'static VersionRequirement> + use<'r> {
    let program_needs = image_use.program.requirements.iter();
    program_needs
        .filter(|need| image_use.kinds.contains(need.kind) && !need.is_met(&image_use.version))
}

fn check_min_versions(view: &View<'_>, report: &mut Report) {
    for image_use in image_uses(view) {
        let image = &image_use.pin.written;
        for need in unsupported_settings(&image_use) {
            let older = format!("is older than {}", need.since);
            let used = format!("the files of `{}` use it", image_use.needed_by);
            report.push(
                MIN_VERSION_RULE
                    .error(format!("{image} does not support `{}`", need.needle))
                    .primary(image_use.pin.origin.clone(), older)
                    .secondary(image_use.origin.clone(), used)
                    .note(format!("with an older release, {}", need.effect_if_older))
                    .help(replacement_help(&image_use)),
            );
        }
    }
}

fn check_release_exists(view: &View<'_>, report: &mut Report) {
    for image_use in image_uses(view) {
        if image_use.program.is_implausible(&image_use.version) {
            let title = format!("{} probably does not exist", image_use.pin.written);
            let newer = "newer than any release that this Lurus knows: a typo?";
            report.push(
                RELEASE_EXISTS_RULE
                    .warning(title)
                    .primary(image_use.pin.origin.clone(), newer)
                    .secondary(
                        image_use.origin.clone(),
                        format!("`{}` runs it", image_use.needed_by),
                    )
                    .help(replacement_help(&image_use)),
            );
        }
    }
}

fn check_known_bugs(view: &View<'_>, report: &mut Report) {
    // A release that has to be replaced anyway gets no further warnings.
    let mut runs = image_uses(view);
    runs.retain(|image_use| unsupported_settings(image_use).next().is_none());
    for image_use in runs {
        // The fault of this image is that of its PostgreSQL, which the image that is built on it can update.
        let built = view.site.inventory.image("citus");
        let built = built.filter(|_| image_use.program.name == "Citus");
        let update = built.and_then(|built| updated_postgres(&built.image));
        if update.is_some_and(|release| {
            postgres()
                .bugs_of(&release)
                .all(|fault| !fault.causes_warning)
        }) {
            continue;
        }
        let fixed = |fault: &KnownBug| match fault.fixed_for(&image_use.version) {
            Some(release) => format!("fixed in {release}"),
            None => "no release of this image fixes this".to_owned(),
        };
        let faults = image_use.program.bugs_of(&image_use.version);
        let faults: Vec<&KnownBug> = faults.filter(|fault| fault.causes_warning).collect();
        let Some((worst, others)) = faults.split_first() else {
            continue;
        };
        let title = match others.len() {
            0 => format!("{} has a known bug", image_use.pin.written),
            more => format!("{} has {} known bugs", image_use.pin.written, more + 1),
        };
        let label_text = format!("it {} ({})", worst.effect, fixed(worst));
        let mut finding = KNOWN_BUGS_RULE
            .warning(title)
            .primary(image_use.pin.origin.clone(), label_text)
            .secondary(
                image_use.origin.clone(),
                format!("`{}` runs it", image_use.needed_by),
            );
        for fault in others {
            finding = finding.note(format!("it also {} ({})", fault.effect, fixed(fault)));
        }
        if built.is_some() {
            finding = finding.help(format!(
                "end the tag of the image `citus` with the update for its major version, one of `-postgres{}`",
                postgres().known_bugs[0].fixed_in.join("`, `-postgres")
            ));
        }
        if let Some(first) = image_use.program.first_fixed(&image_use.version)
            && let Some(image) = first_fixed_image(image_use.program, &image_use.pin.written)
        {
            let is_upgrade =
                Version::parse(image_use.program.recommended).is_some_and(|good| good >= first);
            let first = first.to_string();
            let major = |tag: &str| {
                let numbers = tag.trim_start_matches('v').split('.');
                numbers.map(str::to_owned).next()
            };
            finding = finding.help(
                if is_upgrade && major(&first) == major(image_use.program.recommended) {
                    let replacement = replacement_help(&image_use);
                    format!("{replacement}; {first} is the first release without such a bug")
                } else {
                    // Data may not fit another major version, or an older release.
                    format!("write `{image}`")
                },
            );
        }
        report.push(finding);
    }
}

/// The image with the release of [`Program::first_fixed`] in its tag.
pub fn first_fixed_image(program: &Program, image: &Image) -> Option<String> {
    let first = program.first_fixed(&Version::of(image)?)?;
    let v = if image.tag().starts_with('v') {
        "v"
    } else {
        ""
    };
    let variant =
        image.tag()[v.len()..].trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
    Some(format!("{}:{v}{first}{variant}", image.repository()))
}
