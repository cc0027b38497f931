//! What a rollout does on a host: a script beside the host's files, so that whoever reviews them sees it too.
//!
//! In: a plan and a host. Out: the script, and the commands that call it. The order of the commands is not known here.

use serde::Serialize;

use crate::file_tree::{File, header};
use crate::literal::HostName;
use crate::plan::{Member, Plan, Workload};
use crate::targets::hosts::{Hosts, system, task};
use crate::targets::shell;
use crate::template;

/// The name of the script in the folder of a host.
pub(super) const SCRIPT: &str = "rollout.sh";

const TEMPLATE: &str = include_str!("rollout.sh.hbs");

/// Values for `rollout.sh.hbs`.
#[derive(Debug, Default, Serialize)]
struct Script {
    header: String,
    cluster: String,
    project: String,
    host: String,
    packages: String,
    units: String,
    /// What starts timers, and the timers of the host; empty if it has none.
    start: String,
    timers: String,
    /// The names of all hosts, as in `/etc/hosts`.
    names: String,
    /// The columns by which the engine says how members are.
    states: &'static str,
}

/// The script of a host. Nothing that runs reads it. `names` are those of all hosts, as in `/etc/hosts`.
pub(super) fn script(plan: &Plan, host: &HostName, names: &str) -> File {
    let project = plan.identity().project();
    let (packages, units) = (system::packages(plan, host), system::units(plan, host));
    let timers = task::timers(plan, host).into_iter().collect::<Vec<_>>();
    let script = Script {
        header: header(&plan.cluster),
        cluster: plan.cluster.to_string(),
        start: format!("/etc/{project}/{}", task::START),
        project,
        host: host.to_string(),
        packages: packages.into_iter().collect::<Vec<_>>().join(" "),
        units: units.join(" "),
        timers: timers.join(" "),
        names: names.to_owned(),
        states: "{{.Service}} {{.State}} {{.Health}} {{.ExitCode}}",
    };
    File::text(template::render(SCRIPT, TEMPLATE, &script))
}

impl Hosts {
    /// The command that brings the files of a host to it, beside those that it runs with, and a file of the whole cluster with them.
    pub fn send(plan: &Plan, host: &str, beside: &str) -> String {
        let (folder, next) = (
            &plan.folder,
            format!("{}/next", Hosts::rollout_folder(plan)),
        );
        format!(
            "tar -cf - -C generated/{folder} {beside} -C hosts/{host} . | ssh {host} 'rm -rf {next} && mkdir -p {next} && tar -C {next} -xpf -'"
        )
    }

    /// The command that says one word to the script among the files that [`send`](Self::send) brought.
    pub fn roll(plan: &Plan, host: &str, words: &str) -> String {
        let script = format!("{}/next/{SCRIPT}", Hosts::rollout_folder(plan));
        // Whoever may set up the system may do everything.
        let sudo = ["judge", "set-up", "reached"]
            .iter()
            .any(|word| words.starts_with(word));
        let sudo = if sudo { "sudo " } else { "" };
        format!("ssh {host} {sudo}sh {script} {words}")
    }

    /// The command with which a member's program reads the files that [`send`](Self::send) brought; `None` if it cannot.
    pub fn tries(plan: &Plan, workload: &Workload, member: &Member) -> Option<String> {
        let (program, words) = workload.tries.as_ref()?.split_first()?;
        let file = format!("{}/next/docker-compose.yml", Hosts::rollout_folder(plan));
        let run = [
            "docker",
            "compose",
            "-f",
            &file,
            "run",
            "--rm",
            "--no-deps",
            "-T",
        ];
        let own = ["--entrypoint", program, member.name.as_str()];
        let line = shell::line(
            run.into_iter()
                .chain(own)
                .chain(words.iter().map(String::as_str)),
        );
        Some(shell::remote(
            member.host.as_str(),
            &line,
            shell::Terminal::None,
        ))
    }

    /// The command that starts members anew although their containers are as described, and notes it for whoever repeats the rollout.
    pub fn renew(plan: &Plan, host: &str, members: &str) -> String {
        let (cluster, notes) = (&plan.cluster, Hosts::rollout_folder(plan));
        format!(
            "ssh {host} 'docker compose -f {cluster}/docker-compose.yml up -d --no-deps --force-recreate {members} && mkdir -p {notes}/renewed && cd {notes}/renewed && touch {members}'"
        )
    }

    /// The folder on a host with the files that its members were made from, if an earlier rollout was not done; and the usual one.
    pub fn folders(plan: &Plan) -> [String; 2] {
        [
            format!("{}/before", Hosts::rollout_folder(plan)),
            plan.cluster.to_string(),
        ]
    }

    /// The folder on a host with what a rollout needs until it is done.
    pub fn rollout_folder(plan: &Plan) -> String {
        format!(".{}", plan.identity().project())
    }
}

/// A line of a shell, with its words quoted where that is needed.
pub fn quoted(words: &[&str]) -> String {
    shell::line(words)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_script_has_what_its_template_reads() {
        let mistakes = template::check_against(TEMPLATE, &Script::default());
        assert!(mistakes.is_empty(), "{mistakes:#?}");
    }
}
