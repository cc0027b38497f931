//! How a host gets images: the logins that its members need, and the commands that pass their passwords.

use std::collections::BTreeSet;

use serde::Serialize;

use crate::plan::Plan;
use crate::targets::hosts::Hosts;
use crate::targets::hosts::machine::Machine;
use crate::targets::shell;

/// A member whose image needs logins, for `rollout/images.sh.hbs`.
#[derive(Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(super) struct PrivateImage {
    pub(super) member: String,
    /// The arguments of each call of `log_in`.
    pub(super) logins: Vec<String>,
}

pub(super) fn private_images(plan: &Plan, machine: &Machine<'_>) -> Vec<PrivateImage> {
    if plan.registry_logins.is_empty() {
        return Vec::new();
    }
    let all = machine.members.iter().map(|(workload, member)| {
        let logins = plan.logins_of(workload).into_iter().map(|login| {
            let variable = login.password.env_name().to_string();
            shell::line([login.registry.as_str(), login.user.as_str(), &variable])
        });
        PrivateImage {
            member: member.name.to_string(),
            logins: logins.collect(),
        }
    });
    all.filter(|item| !item.logins.is_empty()).collect()
}

impl Hosts {
    /// The command with which a host pulls or builds the images of these members, unless it has them.
    pub fn prepare_images(plan: &Plan, host: &str, members: &[&str]) -> String {
        with_registry_logins(plan, host, "images", members)
    }

    /// The command with which a host builds the image of a member, even if it has one of that name.
    pub fn rebuild_image(plan: &Plan, host: &str, member: &str) -> String {
        with_registry_logins(plan, host, "build", &[member])
    }
}

/// A call of the host's script, with the passwords that these members need as its input.
fn with_registry_logins(plan: &Plan, host: &str, word: &str, members: &[&str]) -> String {
    let call = Hosts::run_rollout_step(plan, host, &format!("{word} {}", members.join(" ")));
    let named = plan.members();
    let named = named.filter(|(_, member)| members.contains(&member.name.as_str()));
    let logins = named.flat_map(|(workload, _)| plan.logins_of(workload));
    let file = format!("generated/{}/.env", plan.folder);
    let lines = logins.map(|login| {
        let (print, name) = (
            shell::password_command(login, &file),
            login.password.env_name(),
        );
        format!("{print} | sed 's/^/{name}=/'; ")
    });
    let lines: String = lines.collect::<BTreeSet<_>>().into_iter().collect();
    match lines.is_empty() {
        true => call,
        false => format!("{{ {lines}}} | {call}"),
    }
}
