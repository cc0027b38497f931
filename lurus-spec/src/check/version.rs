//! Checks that the pinned releases of programs suit the cluster.
//!
//! The facts about releases are in the table of [`crate::versions`]. The rules here compare the pins of a cluster with it.

use std::collections::{BTreeMap, BTreeSet};

use crate::check::target_named;
use crate::component::{Check, Rule, View};
use crate::literal::{Image, Name};
use crate::model::{ImagePin, Setting};
use crate::report::{Origin, Report};
use crate::versions::{KnownBug, Need, Program, Version, postgres, updated_postgres};

pub(super) const NEEDS: Rule = Rule {
    code: "L0803",
    ensures: "Ensure every program supports the settings in its generated files.",
    explain: r"Some settings were introduced with a certain release of a program. An older release fails on them, or
ignores them and reports that only in its log. For example, prepared statements in transaction mode were introduced with
PgBouncer 1.21; before that, the statements of most drivers fail on any connection that did not prepare them.

Pin the release that the finding names, or a newer one. `cargo xtask pins` shows what is known about each image. An
image whose tag does not begin with a version is not checked.",
    source: "the release notes of each program; `cargo xtask pins` names them",
    check: Check::Described(needs),
};

pub(super) const FAULTS: Rule = Rule {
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
    check: Check::Described(faults),
};

pub(super) const EXISTS: Rule = Rule {
    code: "L0805",
    ensures: "Warn of releases that probably do not exist.",
    explain: r#"A dot in the wrong place makes another release: `nginx:1.308` for `nginx:1.30.9`. Hosts notice it when
they pull the image, after the files have been reviewed.

The compiler knows some releases of each program. It warns if a part of the version is more than twice the largest that
it knows in that position, so releases of the next few years pass. If the release exists, silence the warning with
`cluster.accept("L0805", "…")`."#,
    source: "the table of releases; `cargo xtask pins` shows it",
    check: Check::Described(exists),
};

/// An image that members run, or that their image is built on.
struct ImageUse<'v> {
    pin: &'v ImagePin,
    program: &'static Program,
    version: Version,
    /// The first component or target that needs it.
    by: &'v Name,
    origin: &'v Origin,
    /// The kinds of components that need it.
    kinds: BTreeSet<&'static str>,
}

/// Every image of the cluster whose program and version are known.
fn runs<'v>(view: &'v View<'_>) -> Vec<ImageUse<'v>> {
    let mut runs: BTreeMap<&str, ImageUse<'v>> = BTreeMap::new();
    let mut want = |image: &'v str, by: &'v Setting<Name>, kind: Option<&'static str>| {
        if let Some(run) = runs.get_mut(image) {
            run.kinds.extend(kind);
            return;
        }
        let Some(pin) = view.site.inventory.image(image) else {
            // `L0404` reports images that are not pinned.
            return;
        };
        let known = Program::of(&pin.written).zip(Version::of(&pin.written));
        if let Some((program, version)) = known {
            let run = ImageUse {
                pin,
                program,
                version,
                by: &by.value,
                origin: &by.origin,
                kinds: kind.into_iter().collect(),
            };
            runs.insert(image, run);
        }
    };
    for (component, declaration) in &view.declared {
        let meta = component.meta();
        let custom_image = meta.image.as_ref().map(|set| set.value.name());
        // A component that names an image does not have one built.
        let built_on = component.upgrades().iter().map(|upgrade| upgrade.image);
        let built_on = built_on.filter(|_| custom_image.is_none());
        let of_groups = declaration.groups.iter().filter_map(|group| group.image);
        let all = custom_image.or(declaration.image).into_iter();
        for image in all.chain(built_on).chain(of_groups) {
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
    let runs = runs(view).into_iter();
    let runs = runs.filter(|run| run.program.name == program);
    let oldest = runs.min_by(|one, other| one.version.cmp(&other.version))?;
    Some((oldest.pin.written.clone(), oldest.version))
}

/// The help text that says which pin to write instead.
fn instead(run: &ImageUse<'_>) -> String {
    format!(
        "write `{}:{}`",
        run.pin.written.repository(),
        run.program.recommended
    )
}

/// The settings in the files of a cluster that a release does not support.
fn unmet<'r>(run: &'r ImageUse<'_>) -> impl Iterator<Item = &'static Need> + use<'r> {
    let said = run.program.needs.iter();
    said.filter(|need| run.kinds.contains(need.kind) && !need.is_met(&run.version))
}

fn needs(view: &View<'_>, report: &mut Report) {
    for run in runs(view) {
        let image = &run.pin.written;
        for need in unmet(&run) {
            let older = format!("is older than {}", need.since);
            let used = format!("the files of `{}` use it", run.by);
            report.push(
                NEEDS
                    .error(format!("{image} does not support `{}`", need.needle))
                    .primary(run.pin.origin.clone(), older)
                    .secondary(run.origin.clone(), used)
                    .note(format!("with an older release, {}", need.otherwise))
                    .help(instead(&run)),
            );
        }
    }
}

fn exists(view: &View<'_>, report: &mut Report) {
    for run in runs(view) {
        if run.program.doubts(&run.version) {
            let title = format!("{} probably does not exist", run.pin.written);
            let newer = "newer than any release that this Lurus knows: a typo?";
            report.push(
                EXISTS
                    .warning(title)
                    .primary(run.pin.origin.clone(), newer)
                    .secondary(run.origin.clone(), format!("`{}` runs it", run.by))
                    .help(instead(&run)),
            );
        }
    }
}

fn faults(view: &View<'_>, report: &mut Report) {
    // A release that has to be replaced anyway gets no further warnings.
    let mut runs = runs(view);
    runs.retain(|run| unmet(run).next().is_none());
    for run in runs {
        // The fault of this image is that of its PostgreSQL, which the image that is built on it can update.
        let built = view.site.inventory.image("citus");
        let built = built.filter(|_| run.program.name == "Citus");
        let update = built.and_then(|built| updated_postgres(&built.image));
        if update.is_some_and(|release| postgres().faults_of(&release).all(|fault| !fault.warned)) {
            continue;
        }
        let fixed = |fault: &KnownBug| match fault.fixed_for(&run.version) {
            Some(release) => format!("fixed in {release}"),
            None => "no release of this image fixes this".to_owned(),
        };
        let faults = run.program.faults_of(&run.version);
        let faults: Vec<&KnownBug> = faults.filter(|fault| fault.warned).collect();
        let Some((worst, others)) = faults.split_first() else {
            continue;
        };
        let title = match others.len() {
            0 => format!("{} has a known bug", run.pin.written),
            more => format!("{} has {} known bugs", run.pin.written, more + 1),
        };
        let here = format!("it {} ({})", worst.effect, fixed(worst));
        let mut finding = FAULTS
            .warning(title)
            .primary(run.pin.origin.clone(), here)
            .secondary(run.origin.clone(), format!("`{}` runs it", run.by));
        for fault in others {
            finding = finding.note(format!("it also {} ({})", fault.effect, fixed(fault)));
        }
        if built.is_some() {
            finding = finding.help(format!(
                "end the tag of the image `citus` with the update for its major version, one of `-postgres{}`",
                postgres().faults[0].fixed.join("`, `-postgres")
            ));
        }
        if let Some(first) = run.program.first_fixed(&run.version)
            && let Some(image) = first_fixed_image(run.program, &run.pin.written)
        {
            let is_upgrade =
                Version::parse(run.program.recommended).is_some_and(|good| good >= first);
            let first = first.to_string();
            let major = |tag: &str| {
                let numbers = tag.trim_start_matches('v').split('.');
                numbers.map(str::to_owned).next()
            };
            finding = finding.help(
                if is_upgrade && major(&first) == major(run.program.recommended) {
                    let instead = instead(&run);
                    format!("{instead}; {first} is the first release without such a bug")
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
