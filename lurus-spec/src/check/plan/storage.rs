//! Checks of a member's container: mounts, volumes, the image that is built, and the time to stop.

use std::collections::{BTreeMap, BTreeSet};

use crate::check::group_by_shared_key;
use crate::check::plan::{origin, workload_error};
use crate::component::pushed_images::has_pushed_images;
use crate::component::{Check, Rule, label_origins};
use crate::literal::AbsPath;
use crate::plan::{Plan, Workload};
use crate::report::Report;

pub(super) const MOUNTS_RULE: Rule = Rule {
    code: "L1005",
    ensures: "Ensure every volume has one writer, and no mount hides another.",
    explain: r"Two programs that write to one data directory destroy it, because each assumes that it is alone. The name
of a volume consists of its member's name and its own, so two members can get volumes with the same name (`a` with
`b-data`, `a-b` with `data`).

Of two mounts at one path, one is hidden. A mount inside a directory that is mounted read-only has no mount point, and
one inside a volume leaves an empty directory that belongs to root in the volume. A tmpfs may contain mounts, because it
is created first. Two configuration directories with the same base name would be one directory on the host.

A directory is mounted either as a whole, or file by file. A container keeps a single file as it was at its start.

This is a mistake in the code of a component, or an unlucky choice of two names: rename one component.",
    source: "the meaning of a volume in a plan; OCI runtime specification, mounts",
    check: Check::Planned(check_mounts),
};

pub(super) const GRACE_PERIOD_RULE: Rule = Rule {
    code: "L0604",
    ensures: "Ensure a program's grace period is longer than its slowest clean shutdown.",
    explain: r"A program that is stopped gets a signal and a grace period; then it is killed. On shutdown, a NATS server
sends its clients to other servers, PostgreSQL writes a checkpoint, and Redis waits for its replicas. If the grace
period is not longer than the time that the program's own settings allow for this, every clean shutdown may turn into a
crash: clients see errors, and the next start needs crash recovery.

A component of your own sets both times in `Stop`: raise `grace`, or shorten the setting that lets the program take so long.",
    source: "Docker's stop timeout: SIGKILL follows it; nats-server, lame duck mode; PostgreSQL, shutdown checkpoint",
    check: Check::Planned(check_grace_period),
};

pub(super) const PUSHED_IMAGES_RULE: Rule = Rule {
    code: "L0807",
    ensures: "Ensure no rollout builds an image, once a team pushes its built images.",
    explain: r"`cargo xtask images --push` pins each image under a name with a hash of its Dockerfile, such as `built-1f0c9a2e`.
Another base image, package or release of Lurus may change the Dockerfile. The pin then no longer applies, and a rollout
would build the image.

Push again. To let rollouts build all images, delete the `built-` lines of `spec/images.toml`.",
    source: "OCI image specification: a digest identifies content",
    check: Check::Planned(check_pushed_images),
};

pub(super) const BUILDS_RULE: Rule = Rule {
    code: "L1008",
    ensures: "Ensure an image is built from one Dockerfile, by every workload that runs it.",
    explain: r"An image that no registry offers is built from a Dockerfile. Two Dockerfiles for the same image name would
overwrite each other, and the last build would run. A workload that names the image without the Dockerfile would look
for it in a registry that does not have it.

Give the second image its own name, or give the workload the same Dockerfile.",
    source: "OCI image specification: a name refers to one image at a time",
    check: Check::Planned(check_builds),
};

fn check_mounts(plan: &Plan, report: &mut Report) {
    for workload in &plan.workloads {
        for why in shadowed_mounts(workload) {
            let title = format!("`{}` has conflicting mounts: {why}", workload.name);
            report.push(workload_error(&MOUNTS_RULE, workload, title));
        }
    }
    for (workload, member) in plan.members() {
        let missing = workload.shared_volumes.iter();
        let missing = missing.filter(|shared| plan.shared_volume(member, shared).is_none());
        for shared in missing {
            let title = format!(
                "`{}` shares volume `{}` of `{}`, which is not on {}",
                member.name, shared.name, shared.group, member.host
            );
            report.push(workload_error(&MOUNTS_RULE, workload, title));
        }
    }
    let writers = plan.members().flat_map(|(workload, member)| {
        let volumes = workload.volumes_of(member).iter();
        volumes.map(move |volume| (Workload::volume(member, volume), (workload, member)))
    });
    for (volume, writers) in group_by_shared_key(writers) {
        let finding = MOUNTS_RULE.error(format!("volume `{volume}` has {} writers", writers.len()));
        let places = writers.into_iter().map(|(workload, member)| {
            let text = format!("`{}`, of `{}`", member.name, workload.component);
            (&member.origin, text)
        });
        report.push(label_origins(finding, places).help("give one of the components another name"));
    }
}

/// The reasons why some of a workload's mounts, folders and files would hide others.
fn shadowed_mounts(workload: &Workload) -> BTreeSet<String> {
    let mut why = BTreeSet::new();
    let config = workload.all_config().map(|dir| &dir.mount);
    let volumes = workload.volumes.iter().map(|volume| &volume.mount);
    let shared = workload.shared_volumes.iter();
    let shared = shared.filter_map(|declaration| {
        (declaration.group != workload.name).then_some(&declaration.mount)
    });
    let provided = workload
        .provided_files
        .iter()
        .map(|provided| &provided.mount);
    // Nothing can or should be mounted inside these, but other mounts can be inside a directory in memory.
    let closed: Vec<&AbsPath> = config
        .chain(volumes)
        .chain(shared)
        .chain(provided)
        .collect();
    let scratch = workload.scratch.iter().chain(&workload.scratch_programs);
    let all: Vec<&AbsPath> = closed.iter().copied().chain(scratch).collect();
    for (index, path) in all.iter().enumerate() {
        if all[..index].contains(path) {
            why.insert(format!("two mounts are at {path}"));
        }
        for outer in &closed {
            let below = path.as_str().strip_prefix(outer.as_str());
            if below.is_some_and(|rest| rest.starts_with('/')) {
                why.insert(format!("{path} is inside {outer}"));
            }
        }
    }
    let mut folders: BTreeMap<&str, &AbsPath> = BTreeMap::new();
    for dir in workload.all_config() {
        let mount = &dir.mount;
        let other = folders.insert(mount.file_name(), mount);
        if let Some(other) = other.filter(|other| *other != mount) {
            why.insert(format!(
                "{other} and {mount} would be one folder on the host"
            ));
        }
        let mut files = BTreeSet::new();
        for file in dir.files.iter().filter(|file| !files.insert(&file.name)) {
            why.insert(format!("{mount} has two files named {}", file.name));
        }
    }
    why
}

fn check_grace_period(plan: &Plan, report: &mut Report) {
    for workload in &plan.workloads {
        let (grace, needed) = (workload.stop.grace, workload.stop.needed);
        if let (true, Some(member)) = (grace <= needed, workload.members.first()) {
            report.push(
                GRACE_PERIOD_RULE.error(format!("`{}` is killed before it can stop", workload.name),
                )
                .primary(
                    member.origin.clone(),
                    format!("it may take {needed} to stop, but is killed after {grace}"),
                )
                .help("shorten the program's shutdown, or raise the grace period of its component"),
            );
        }
    }
}

fn check_pushed_images(plan: &Plan, report: &mut Report) {
    if !has_pushed_images(&plan.inventory) {
        return;
    }
    let mut reported = BTreeSet::new();
    for workload in &plan.workloads {
        if workload.required_build().is_some() && reported.insert(&workload.image) {
            report.push(
                PUSHED_IMAGES_RULE
                    .warning(format!(
                        "the image of `{}` has not been pushed",
                        workload.component
                    ))
                    .primary(origin(workload), "no pin matches its Dockerfile")
                    .help("run `cargo xtask images --push REGISTRY/PATH`"),
            );
        }
    }
}

fn check_builds(plan: &Plan, report: &mut Report) {
    let workloads = plan.workloads.iter();
    for (image, workloads) in
        group_by_shared_key(workloads.map(|workload| (&workload.image, workload)))
    {
        let builds = workloads.iter().map(|workload| workload.build.as_ref());
        let recipes: BTreeSet<Option<&String>> = builds
            .map(|build| build.map(|build| &build.dockerfile))
            .collect();
        let sources = recipes.len();
        if sources < 2 {
            continue;
        }
        let mut finding =
            BUILDS_RULE.error(format!("image {image} has {sources} different sources"));
        for workload in workloads {
            let how = match &workload.build {
                Some(_) => "builds it",
                None => "expects it in a registry",
            };
            finding = finding.primary(origin(workload), format!("`{}` {how}", workload.name));
        }
        report
            .push(finding.help(
                "give one of the images another name, or every workload the same Dockerfile",
            ));
    }
}
