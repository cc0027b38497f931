//! Checks the Python packages that a description locks for the image of Patroni.

use std::collections::BTreeSet;

use crate::component::{Check, Rule};
use crate::model::requirements::{PATH, Package, packages};
use crate::plan::{Build, Plan};
use crate::product::postgres::common::image::{CITUS, POSTGRES};
use crate::product::postgres::common::python::{PATRONI, known_release, release};
use crate::report::{Diagnostic, Origin, Report};

/// A Dockerfile has no longer lines, and the list is one argument of a shell.
const MAX_BYTES: usize = 64_000;

pub(in crate::product::postgres) const LOCKED: Rule = Rule {
    code: "L0806",
    ensures: "Ensure every Python package in the Patroni image has a version and a hash.",
    explain: r"Otherwise the same commit builds another image tomorrow. Lurus has such a list for each Patroni release that it knows.
A newer release is installed without a hash, with whatever further packages it needs.

`spec/patroni-requirements.txt` replaces that list. It has only entries like `NAME==VERSION --hash=sha256:…`, without options,
URLs or environment markers, and at most 64,000 bytes of them. It needs the Patroni release of the image's tag, and setuptools.
The finding prints the command that writes it.",
    source: "pip, Secure installs",
    check: Check::Planned(check_locked),
};

fn check_locked(plan: &Plan, report: &mut Report) {
    let inventory = &plan.inventory;
    let builds = plan.workloads.iter().filter_map(|it| it.build.as_ref());
    let with_patroni = builds.filter(|build| build.dockerfile.contains("/opt/patroni"));
    let bases = BTreeSet::from_iter(with_patroni.flat_map(Build::base_images));
    for base in [&POSTGRES, &CITUS] {
        let is_used = inventory
            .image(base.image)
            .is_some_and(|pin| bases.contains(&pin.image));
        let Some(pin) = inventory.image(base.built_image).filter(|_| is_used) else {
            continue;
        };
        let Some(release) = release(&pin.image) else {
            continue;
        };
        let finding = match inventory.patroni_requirements {
            Some(text) => first_error(&packages(text), &release),
            None => known_release(&release).is_none().then(|| {
                LOCKED
                    .warning(format!("Patroni {release} is installed without a hash"))
                    .primary(pin.origin.clone(), "Lurus does not know this release")
            }),
        };
        if let Some(finding) = finding {
            report.push(finding.help(format!(
                "run `printf '%s\\n' 'patroni[etcd3]=={release}' psycopg2-binary setuptools | \
                 uv pip compile - --upgrade --generate-hashes --python-platform linux \
                 --python-version 3.11 -o {PATH}`"
            )));
        }
    }
}

/// Only the first, because one command fixes all.
pub(super) fn first_error(packages: &[Package<'_>], release: &str) -> Option<Diagnostic> {
    let error = |what: &str, origin: Origin, label: &'static str| {
        Some(
            LOCKED
                .error(format!("{PATH} {what}"))
                .primary(origin, label),
        )
    };
    let start = Origin::at(PATH, 1, 1);
    let find = |name: &str| packages.iter().find(|package| package.name() == name);
    if let Some(package) = packages.iter().find(|package| !package.is_locked()) {
        let label = "expected `NAME==VERSION --hash=sha256:…`";
        return error("has an entry that is not locked", package.origin(), label);
    }
    let words = packages.iter().flat_map(|package| &package.args);
    if words.map(|word| word.len() + 1).sum::<usize>() > MAX_BYTES {
        return error("is too long", start, "more than 64,000 bytes");
    }
    if let Some(name) = [PATRONI, "setuptools"]
        .iter()
        .find(|name| find(name).is_none())
    {
        return error(&format!("lacks {name}"), start, "the build needs it");
    }
    let other = find(PATRONI).filter(|patroni| patroni.version() != Some(release))?;
    let label = "the image's tag names another release";
    error(&format!("lacks Patroni {release}"), other.origin(), label)
}
