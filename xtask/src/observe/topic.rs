//! What a command wants to know of each host, and the questions for it. Marks, history and clock are always asked for.

use lurus_spec::file_tree::{File, FileTree};
use lurus_spec::plan::Plan;
use lurus_spec::targets::encryption;
use lurus_spec::targets::hosts::drift::NEEDS_REBOOT;
use lurus_spec::targets::hosts::holds::Hold;
use lurus_spec::targets::hosts::queries::Queries;
use lurus_spec::targets::hosts::{Hosts, shell_line};

use super::history::History;
use crate::backend::host::BOOT_ID;
use crate::system::target::On;

/// Defines the shell function `marks`.
pub(super) fn marks_function() -> String {
    let holds = Hold::ALL.map(Hold::pattern).join(" ");
    format!("holds='{holds}'\n{}", include_str!("marks.sh"))
}
pub(super) const FUNCTIONS: &str = include_str!("host.sh");
pub(super) const FIREWALL: &str = "/etc/nftables.conf";

#[derive(Clone, Copy)]
pub(crate) enum Topic<'t> {
    /// Which members run, and whether they are healthy and up to date.
    Containers,
    /// Which instances fail their readiness check.
    Readiness,
    /// The digests of files and secrets.
    Digests,
    /// Whether a reboot is due or done, and what else it would stop.
    Reboot,
    /// What `status` compares with these generated files, beyond containers and digests.
    Drift(&'t FileTree),
    /// The machine: its addresses, sizes and programs.
    System,
    /// What rollouts have left: the texts of files, volumes and certificates.
    Deployment,
}

const SYSTEM: &[(&str, &str)] = &[
    ("sizes", "sizes"),
    ("engine", "docker version --format '{{.Server.Version}}'"),
    ("compose", "docker compose version --short"),
    ("connection", "echo $connection"),
    ("addresses", "hostname -I"),
    ("interfaces", "interfaces"),
    ("logins", "logins"),
    ("machine", "uname -m"),
    ("project", "project"),
    ("certificates-in-use", "certificates_in_use"),
    ("k3s", "k3s --version"),
    ("images", "k3s ctr images list --quiet"),
    ("done", "ls $notes/done"),
];

const DEPLOYMENT: &[(&str, &str)] = &[
    ("drift", "drift"),
    ("installed", r#"deployed "$folder""#),
    ("before", r#"[ -d "$before" ] && deployed "$before""#),
    ("attempted", "attempted"),
    ("remembered", "remembered"),
    ("renewed", "ls $state/renewed"),
    ("origins", "origins"),
    ("volumes", "volumes"),
    ("newer-certificates", "newer_certificates"),
    ("served", "served"),
];

pub(super) fn queries<'p>(
    plan: &'p Plan,
    on: On,
    host: &'p str,
    topics: &[Topic<'_>],
) -> Queries<'p> {
    let mut questions = Queries::for_host(plan, host);
    questions.define_functions(&format!("notes={}\n", Hosts::rollout_folder(plan)));
    questions.define_functions(FUNCTIONS);
    questions.define_functions(&marks_function());
    for topic in topics {
        let mut ask_all = |table: &[(&str, &str)]| {
            for (name, command) in table {
                questions.add_query(name, command);
            }
        };
        match topic {
            Topic::System => ask_all(SYSTEM),
            Topic::Digests => questions.add_digests(),
            Topic::Reboot => {
                questions.add_query("needs-reboot", "needs_reboot");
                questions.define_functions(NEEDS_REBOOT);
                questions.add_query("boot", &shell_line(&["cat", BOOT_ID]));
                if on == On::Hosts {
                    questions.add_query("neighbours", "neighbours");
                }
            }
            // Kubernetes knows these, and its nodes do not.
            Topic::Containers | Topic::Readiness | Topic::Drift(_) | Topic::Deployment
                if on == On::K3s => {}
            Topic::Containers => {
                questions.add_service_hashes();
                questions.add_containers();
            }
            Topic::Readiness => questions.add_readiness(),
            Topic::Drift(tree) => {
                questions.add_applied_check("applied");
                questions.add_query("contents", &image_contents_command(plan, host));
                let files = system_files(plan, tree, host);
                questions.add_drift(&Vec::from_iter(files.iter().map(|(path, _)| *path)));
                if let Some((_, rules)) = files.iter().find(|(path, _)| *path == FIREWALL) {
                    // The rules of a large cluster are too long for a command.
                    questions.define_functions(&format!("rules={}\n", shell_line(&[&rules.text])));
                    questions.add_firewall(r#"printf %s "$rules""#);
                }
            }
            Topic::Deployment => {
                ask_all(DEPLOYMENT);
                questions.add_applied_check("applied");
                questions.add_query(
                    "encryption",
                    &encryption::container_states_command(plan.identity()),
                );
            }
        }
    }
    questions.add_query("folder", r#"printf %s "$folder""#);
    questions.add_query("marks", "marks $state");
    questions.add_query("history", &History::query(plan, 1));
    questions
}

/// The command that identifies the images of a host's members.
fn image_contents_command(plan: &Plan, host: &str) -> String {
    let built = plan
        .workloads
        .iter()
        .filter(|workload| workload.required_build().is_some());
    let members = built.flat_map(|workload| &workload.members);
    let members = members.filter(|member| member.host.as_str() == host);
    let mut args = vec!["contents"];
    args.extend(members.map(|member| member.name.as_str()));
    shell_line(&args)
}

/// The generated system files of a host, each with its path there.
pub(super) fn system_files<'t>(
    plan: &Plan,
    tree: &'t FileTree,
    host: &str,
) -> Vec<(&'t str, &'t File)> {
    let folder = format!("{}/hosts/{host}/system", plan.folder);
    let files = tree.iter();
    let files = files.filter_map(|(path, file)| Some((path.as_str().strip_prefix(&folder)?, file)));
    files.filter(|(path, _)| path.starts_with('/')).collect()
}
