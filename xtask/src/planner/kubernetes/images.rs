//! The images that hosts need before their pods change.
//!
//! In: the hosts as they answered. Out: stages. An image with a Dockerfile is built on this machine, for the processor of the hosts.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::file_tree::digest;
use lurus_spec::plan::{Kind, Plan, Workload};
use lurus_spec::targets::hosts::shell_line;
use lurus_spec::targets::k3s::K3s;

use super::nodes::SetupMarker;
use crate::observe::facts::HostFacts;
use crate::step::{Action, Stage, Step};
use crate::system::images::SavedImages;

/// The stages that give hosts the images of these groups, those of tasks, which may run on any host, and all that they cannot pull.
pub(crate) fn stages(
    plan: &Plan,
    groups: &[&Workload],
    hosts: &BTreeMap<String, HostFacts>,
    saved: &SavedImages,
) -> Vec<Stage> {
    let mut processors: BTreeMap<&str, Vec<(&str, &HostFacts)>> = BTreeMap::new();
    for (host, facts) in hosts {
        let alike = processors.entry(facts.architecture()).or_default();
        alike.push((host.as_str(), facts));
    }
    let mut stages = Vec::new();
    // A build replaces the image of the same name, so the hosts of each processor get theirs before the next one.
    for (architecture, hosts) in processors {
        let recipes = K3s::build_commands(plan, architecture);
        let (mut builds, mut brought) = (BTreeMap::new(), Vec::new());
        for (host, facts) in hosts {
            let mut lines = Vec::new();
            for (image, (group, note)) in missing_images(plan, groups, (host, facts), saved) {
                let import = K3s::import_image_command(host);
                lines.push(
                    match (saved.get(&image, architecture), recipes.get(&image)) {
                        (Some(saved), _) => {
                            format!("{import} < {}", shell_line(&[saved.file.as_str()]))
                        }
                        (None, Some(build)) => {
                            builds.insert(image.clone(), build.clone());
                            format!("docker save {image} | {import}")
                        }
                        (None, None) => K3s::pull_command(plan, host, &group.image),
                    },
                );
                lines.extend(note.map(|note| note.line(plan, host)));
            }
            let pin = K3s::pin_images_command(plan, host);
            let pinned = SetupMarker::new("pins", &pin);
            let action = match lines.is_empty() {
                true if pinned.is_recorded_on(facts) => continue,
                true => Action::PinImages(host.to_string()),
                false => Action::PullImages(host.to_string()),
            };
            lines.extend([pin, pinned.line(plan, host)]);
            brought.push(Step::new(action, lines));
        }
        let builds = builds.into_iter().map(|(image, line)| {
            Step::new(
                Action::BuildImageHere(image, architecture.to_string()),
                vec![line],
            )
        });
        stages.extend([Stage::of(builds.collect()), Stage::of(brought)]);
    }
    let mut checks: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (host, line) in groups
        .iter()
        .filter_map(|group| K3s::check_volumes(plan, group))
    {
        checks.entry(host).or_default().push(line);
    }
    checks.retain(|host, _| hosts.contains_key(*host));
    let checks = checks.into_iter();
    let checks = checks.map(|(host, lines)| Step::new(Action::CheckImages(host.to_owned()), lines));
    stages.push(Stage::of(checks.collect()));
    stages
}

/// The images that a host lacks, each with a group that runs it and the note of its Dockerfile: the same name may stand for another one.
fn missing_images<'p>(
    plan: &'p Plan,
    groups: &[&Workload],
    (host, facts): (&str, &HostFacts),
    saved: &SavedImages,
) -> BTreeMap<String, (&'p Workload, Option<SetupMarker>)> {
    let changed: BTreeSet<_> = groups.iter().map(|group| &group.name).collect();
    let missing = plan.workloads.iter().filter_map(|group| {
        let image = group.image.to_string();
        let is_own = group.members.iter().any(|one| one.host.as_str() == host);
        let is_copied = group.required_build().is_some() || saved.0.contains_key(&image);
        // A migration may run on any host, as a task does.
        let may_run = is_own || group.migration.is_some();
        let is_needed = group.kind != Kind::Service
            || may_run && is_copied
            || is_own && changed.contains(&group.name);
        let dockerfile = group.required_build().map(|build| &build.dockerfile);
        let note = dockerfile
            .map(|dockerfile| SetupMarker::new(&digest(image.as_bytes())[..16], dockerfile));
        // K3S writes out the registry, and has no tag beside a digest.
        let end = image
            .find('@')
            .map_or_else(|| format!("/{image}"), |at| image[at..].to_owned());
        let is_named = |known: &String| format!("/{known}").ends_with(&end);
        let has =
            facts.images.iter().any(is_named) && note.iter().all(|note| note.is_recorded_on(facts));
        (is_needed && !has).then_some((image, (group, note)))
    });
    missing.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_host_gets_the_saved_image_of_a_migration() {
        use lurus_spec::prelude::{HostRef, ImageRef, Service};

        let node_2_gets_it = |migrates: bool| {
            let mut cluster = sample::clusters().remove(0);
            cluster.survives.clear();
            let web = Service::new("web", ImageRef::new("consul")).user(1000);
            let web = web.memory("16MiB").on([HostRef::new("node-1")]);
            cluster.add(if migrates { web.migrate(["up"]) } else { web });
            let compiled = lurus_spec::compile_plans(&cluster).unwrap();
            let plan = &compiled.plans["k3s"];
            let web = plan.workload(&"web".parse().unwrap()).unwrap();
            let image = web.image.to_string();
            let saved =
                SavedImages::of([crate::system::images::file_name(&image, "1f", "amd64").into()]);
            missing_images(plan, &[], ("node-2", &HostFacts::default()), &saved)
                .contains_key(&image)
        };
        assert!(node_2_gets_it(true) && !node_2_gets_it(false));
    }

    /// An index with two platforms, of which the host has one.
    const K3S: &str = r#"#!/bin/sh
id() { printf 'sha256:%064d' "$1"; }
case "$2 $4" in
    'images ') echo REF TYPE DIGEST; echo "docker.io/$IMAGE index $(id 1) 1MiB" ;;
    "content $(id 1)") echo "{\"manifests\": [{\"digest\": \"$(id 9)\"}, {\"digest\": \"$(id 2)\"}]}" ;;
    "content $(id 2)") printf '{\n "config": {\n "digest": "%s"\n },\n "layers": []}' "$(id 3)" ;;
    "content $(id 3)") echo "{\"config\":{$VOLUMES\"Labels\":{\"a\":\"b\"}},\"rootfs\":{}}" ;;
    *) exit 1 ;;
esac
"#;

    #[test]
    fn a_volume_of_an_image_has_to_be_described() {
        use std::os::unix::fs::PermissionsExt as _;

        use lurus_spec::prelude::{HostRef, ImageRef, Service};

        let mut cluster = sample::clusters().remove(0);
        cluster.survives.clear();
        let web = Service::new("web", ImageRef::new("consul")).user(1000);
        let web = web.memory("16MiB").on([HostRef::new("node-1")]);
        cluster.add(web.anonymous_volume("/cache"));
        let compiled = lurus_spec::compile_plans(&cluster).unwrap();
        let plan = &compiled.plans["k3s"];
        let web = plan.workload(&"web".parse().unwrap()).unwrap();
        let hosts = BTreeMap::from([("node-1".to_owned(), HostFacts::default())]);
        let stages = stages(plan, &[web], &hosts, &SavedImages::default());
        let line = &stages.last().unwrap().steps[0].lines[0];

        let bin = tempfile::tempdir().unwrap();
        let k3s = bin.path().join("k3s");
        fs_err::write(&k3s, K3S).unwrap();
        fs_err::set_permissions(&k3s, std::fs::Permissions::from_mode(0o755)).unwrap();
        let refusal = |image: &str, volumes: &str| {
            let host = r#"PATH=$0:$PATH; sudo() { "$@"; }; ssh() { eval "$2"; }"#;
            let mut shell = std::process::Command::new("sh");
            shell
                .args(["-c", &format!("{host}; {line}")])
                .arg(bin.path());
            let ended = shell
                .envs([("IMAGE", image), ("VOLUMES", volumes)])
                .output()
                .unwrap();
            (!ended.status.success()).then(|| String::from_utf8(ended.stderr).unwrap())
        };
        let image = web.image.to_string();
        assert_eq!(refusal(&image, ""), None);
        assert_eq!(refusal(&image, r#""Volumes":{"/cache/":{}},"#), None);
        let message = refusal(&image, r#""Volumes":{"/cache":{},"/uploads":{}},"#).unwrap();
        assert!(
            message.contains("`VOLUME /uploads`") && !message.contains("/cache"),
            "{message}"
        );
        assert!(refusal("other:1", "").unwrap().contains("cannot read"));
    }

    #[test]
    fn a_private_image_is_pulled_with_its_login() {
        let mut cluster = sample::clusters().remove(0);
        cluster.registry_login("docker.io", "team", "hub");
        let compiled = lurus_spec::compile_plans(&cluster).unwrap();
        let plan = &compiled.plans["k3s"];
        let hosts = BTreeMap::from([("node-1".to_owned(), HostFacts::default())]);
        let groups: Vec<&Workload> = plan.workloads.iter().collect();
        let stages = stages(plan, &groups, &hosts, &SavedImages::default());
        let steps = stages.iter().flat_map(|stage| &stage.steps);
        let lines: Vec<&String> = steps.flat_map(|step| &step.lines).collect();
        let has_login = |image: &str| {
            let pull = format!("crictl pull {image}");
            let line = lines.iter().find(|line| line.contains(&pull));
            line.expect("a pull").contains("CRICTL_CREDS=")
        };
        assert!(has_login("redis:") && !has_login("quay.io/"));
    }
}
