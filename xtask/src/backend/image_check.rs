//! The steps that compare the pulled images of services with the description, before a container changes.

use camino::Utf8Path;
use lurus_spec::plan::{Member, Plan, Workload};
use lurus_spec::targets::compose::CHECK_IMAGES_SCRIPT;
use lurus_spec::targets::hosts::{Hosts, shell_line};

use crate::step::{Action, Stage, Step};

/// Of each service, the first member that is wanted: the others have the same image and mounts.
fn sample_members(plan: &Plan, is_wanted: impl Fn(&Member) -> bool) -> Vec<(&Workload, &str)> {
    let services = plan
        .workloads
        .iter()
        .filter(|workload| workload.connections.is_some() && workload.build.is_none());
    let first = services.filter_map(|workload| {
        Some((
            workload,
            workload
                .members
                .iter()
                .find(|member| is_wanted(member))?
                .name
                .as_str(),
        ))
    });
    first.collect()
}

/// The step for the members that start on a host; `None` if none is of a service.
pub(crate) fn host_step(plan: &Plan, host: &str, starting: &[&str]) -> Option<Step> {
    let members = sample_members(plan, |member| starting.contains(&member.name.as_str()));
    let members = Vec::from_iter(members.into_iter().map(|(_, member)| member)).join(" ");
    let line = Hosts::check_images(plan, host, &members);
    (!members.is_empty()).then(|| Step::new(Action::CheckImages(host.to_string()), vec![line]))
}

/// The stage for this machine, which also pulls the images. `file` is the compose file of the cluster.
pub(crate) fn local_stage(plan: &Plan, file: &Utf8Path) -> Stage {
    let script = file.with_file_name(CHECK_IMAGES_SCRIPT);
    let mut check = vec!["sh", script.as_str()];
    let mut lines = Vec::new();
    for (service, member) in sample_members(plan, |_| true) {
        let image = shell_line(&[&service.image.to_string()]);
        let pull =
            format!("docker image inspect {image} >/dev/null 2>&1 || docker pull --quiet {image}");
        if !lines.contains(&pull) {
            lines.push(pull);
        }
        check.push(member);
    }
    if !lines.is_empty() {
        lines.push(shell_line(&check));
    }
    Step::new(Action::CheckLocalImages, lines).into_stage()
}
