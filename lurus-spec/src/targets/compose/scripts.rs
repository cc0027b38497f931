//! The scripts beside a compose file that services need: one fills secrets into files, and one compares images with the description.

use std::collections::BTreeSet;

use crate::file_tree::{File, FileTree, header};
use crate::plan::Workload;
use crate::targets::compose::DeployedMember;
use crate::targets::shell::line;

/// The script that fills secrets into files. A folder has it if one of its workloads has [`Workload::file_secrets`].
pub const FILL_SECRETS_SCRIPT: &str = "fill-secrets.sh";

/// The folder that it writes. Docker names it if a file is missing, and so tells what to run.
pub const FILLED_SECRETS_DIR: &str = "provided/made-by-fill-secrets.sh";

/// The script that compares images with the description. A folder has it if one of its workloads is an application.
pub const CHECK_IMAGES_SCRIPT: &str = "check-images.sh";

/// The lines that the members of one folder add to its scripts.
#[derive(Debug, Default)]
pub(in crate::targets) struct Scripts {
    header: String,
    secrets: BTreeSet<String>,
    fills: String,
    checks: String,
}

impl Scripts {
    pub(in crate::targets) fn add(&mut self, deployed: &DeployedMember<'_>) {
        let workload = deployed.workload;
        if workload.connections.is_none() && workload.file_secrets.is_empty() {
            return;
        }
        self.header = header(&deployed.plan.cluster);
        let names = workload.file_secrets.keys();
        self.secrets
            .extend(names.map(|name| line(["secret", name.as_str()]) + "\n"));
        for file in deployed.single_files() {
            if let Some(filled) = &file.filled_name {
                self.fills += &(line(["fill", &file.generated_path, filled]) + "\n");
            }
        }
        self.checks += &format!("        ({})\n", deployed.member.name);
        for check in image_checks(deployed) {
            self.checks += &format!("            {check}\n");
        }
        self.checks += "            ;;\n";
    }

    pub(in crate::targets) fn add_to(self, tree: &mut FileTree) {
        let Self {
            header,
            secrets,
            fills,
            checks,
        } = self;
        let script = |text: String| File::text(format!("#!/bin/sh\n# {header}\n{text}"));
        if !secrets.is_empty() {
            let functions = concat!(
                include_str!("fill_secrets.sh"),
                include_str!("../fill_template.sh")
            );
            let secrets = String::from_iter(secrets);
            tree.add(
                FILL_SECRETS_SCRIPT,
                script(format!("{functions}\n{secrets}{fills}finish\n")),
            );
        }
        if !checks.is_empty() {
            let functions = concat!(
                include_str!("check_images.sh"),
                include_str!("../check_volumes.sh")
            );
            let other =
                "        (*) echo \"no service here has a member $member\" >&2 && exit 2 ;;";
            let main = format!(
                "for member; do\n    case $member in\n{checks}{other}\n    esac\ndone\n[ $status = 0 ] || echo 'they differ, as described above' >&2\nexit $status\n"
            );
            tree.add(CHECK_IMAGES_SCRIPT, script(format!("{functions}{main}")));
        }
    }
}

/// The calls of the functions of `check_images.sh` for a member.
fn image_checks(deployed: &DeployedMember<'_>) -> Vec<String> {
    let DeployedMember {
        plan,
        workload,
        member,
        ..
    } = *deployed;
    let container = deployed.container();
    if !container.has_unknown_image {
        return Vec::new();
    }
    let project = plan.identity().project();
    let member_volumes = workload.volumes_of(member).iter();
    let member_volumes =
        member_volumes.map(|volume| (Workload::volume(member, volume), &volume.mount, "own"));
    let shared = workload.shared_volumes_of(member).into_iter();
    let shared = shared
        .filter_map(|volume| Some((plan.shared_volume(member, volume)?, &volume.mount, "shared")));
    let mut volumes: Vec<_> = member_volumes.chain(shared).collect();
    let described = workload.described_paths(plan, member);
    let name = format!("{project}-{}-1", member.name);
    let head = ["image", workload.name.as_str(), &name];
    let mut lines = vec![line(head.into_iter().chain(described))];

    volumes.retain(|(_, path, _)| !container.read_only_shares.contains(*path));
    if !volumes.is_empty() {
        let may_chown = ["CHOWN", "DAC_OVERRIDE"]
            .iter()
            .any(|name| container.capabilities.contains(name));
        let head = [
            "runs_as".to_owned(),
            workload.user.clone().unwrap_or_default(),
            may_chown.to_string(),
        ];
        lines.push(line(
            head.into_iter()
                .chain(container.groups.iter().map(u32::to_string)),
        ));
    }
    for (volume, path, owner) in volumes {
        lines.push(line([
            "volume",
            &format!("{project}_{volume}"),
            path.as_str(),
            owner,
        ]));
    }
    lines.extend(
        container
            .host_mounts
            .iter()
            .map(|mount| line(["host_path", mount.source.as_str()])),
    );
    lines
}
