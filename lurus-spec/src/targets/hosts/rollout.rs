//! What a rollout does on a host: a script beside the host's files, so that whoever reviews them sees it too.
//!
//! In: a plan and a host. Out: the script, and the commands that call it. The order of the commands is not known here.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::file_tree::{File, FileTree, digest, header};
use crate::literal::{HostName, Name};
use crate::plan::{Member, Plan, Workload, task_metrics_dir};
use crate::targets::compose::{CHECK_IMAGES_SCRIPT, Container, ServiceKind};
use crate::targets::hosts::machine::Machine;
use crate::targets::hosts::{Hosts, baseline, images, names, state, task};
use crate::targets::{nftables, shell};
use crate::template;

/// The name of the script in the folder of a host.
pub(super) const SCRIPT: &str = "rollout.sh";

const TEMPLATE: &str = concat!(
    include_str!("rollout/head.sh.hbs"),
    include_str!("../other_firewalls.sh.hbs"),
    include_str!("rollout/modes.sh.hbs"),
    include_str!("rollout/issued.sh.hbs"),
    include_str!("rollout/survey.sh.hbs"),
    include_str!("rollout/system.sh.hbs"),
    include_str!("rollout/files.sh.hbs"),
    include_str!("rollout/images.sh.hbs"),
    include_str!("rollout/main.sh.hbs"),
);

/// Unpacks an archive from a laptop without its owners, its modes, and the files in which macOS keeps attributes. Any user of a container
/// can read the files, so the folder above them has to keep other users out.
pub(super) const UNPACK_COMMAND: &str = "tar --no-same-owner --exclude=._* -xf -; chmod -R a=r,u+w,a+X .; test ! -e .env || chmod 600 .env";

/// The image that runs and two earlier ones, so that a rollback needs no registry.
const RETAINED_IMAGES: usize = 3;

/// Stands for the name of the host in a rendered template. No shell script contains this character.
const HOST_PLACEHOLDER: &str = "\0";

/// Values for the templates in `rollout/`.
#[derive(Debug, Serialize)]
struct Script<'a> {
    #[serde(flatten)]
    common: &'a SharedValues,
    #[serde(flatten)]
    own: &'a HostValues,
}

/// The values that depend on what a host runs.
#[derive(Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
struct HostValues {
    packages: String,
    units: String,
    /// The paths of the system files.
    system: String,
    /// Empty if the host has none.
    timers: String,
    /// The certificates that it orders itself.
    issued: String,
    /// What the host's members need of its CPU.
    cpu: Vec<Cpu>,
    /// Its members whose images need a login.
    private: Vec<images::PrivateImage>,
}

/// The values that all hosts share.
#[derive(Debug, Default, Serialize)]
struct SharedValues {
    header: String,
    cluster: String,
    project: String,
    host: &'static str,
    folder: String,
    state: String,
    find_folder: String,
    hashes: &'static str,
    applied: &'static str,
    health: &'static str,
    /// The digest of Docker's settings.
    daemon: String,
    firewall_unit: String,
    /// What prints the firewall that its input describes, and the one that is loaded.
    described: String,
    loaded: String,
    /// What starts timers.
    start: String,
    /// The folder with the results of tasks.
    told: String,
    /// The names of all hosts, as in `/etc/hosts`; empty if they are in a shared file.
    names: String,
    /// The columns in which Docker lists how members are, and whose a container is.
    states: &'static str,
    containers: &'static str,
    /// Matches a line of `states` about a member that is ready.
    ready: String,
    /// The operator's file with the passwords.
    store: String,
    /// The format in which Docker prints the ID of an image.
    id: &'static str,
    /// The formats for its own architecture, and for that of an image.
    engine_architecture: &'static str,
    image_architecture: &'static str,
    /// The format for the folder of its data.
    data_root: &'static str,
    /// The format for the mounts of a container: its ID, the source, and the path at which the host sees the mount.
    mounts: &'static str,
    /// How many images of each repository stay.
    kept: usize,
}

#[derive(Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
struct Cpu {
    flags: String,
    /// The member's name, and what to do if the CPU lacks a flag: each as one word of a shell.
    member: String,
    otherwise: String,
}

/// Matches a whole line of [`Container::STATES_FORMAT`] about a server or a task that is ready.
pub(super) fn ready_pattern() -> String {
    let ready = Container::ready_pattern(&[ServiceKind::Server, ServiceKind::Task]);
    format!("[^:]+:{ready}")
}

fn cpu(machine: &Machine<'_>) -> Vec<Cpu> {
    let workloads = machine.members.chunk_by(|a, b| a.0.name == b.0.name);
    let needs = workloads.filter_map(|members| {
        let (workload, member) = members.first()?;
        let cpu = workload.cpu.as_ref()?;
        Some(Cpu {
            flags: shell::line(cpu.flags),
            member: shell::line([member.name.as_str()]),
            otherwise: shell::line([cpu.advice]),
        })
    });
    needs.collect()
}

/// The scripts of a cluster's hosts. The template is long, so it is rendered once for all hosts that differ only in their names.
pub(super) struct Scripts<'p> {
    plan: &'p Plan,
    common: SharedValues,
    /// The text before, between and after the places of the name.
    rendered_parts: BTreeMap<HostValues, Vec<String>>,
}

impl<'p> Scripts<'p> {
    /// `names` are those of all hosts, as in `/etc/hosts`.
    pub(super) fn new(plan: &'p Plan, names: &str) -> Self {
        Self {
            plan,
            common: shared_values(plan, names),
            rendered_parts: BTreeMap::new(),
        }
    }

    /// The script of a host with these system files. Nothing that runs reads it.
    pub(super) fn of(&mut self, host: &HostName, machine: &Machine<'_>, system: &FileTree) -> File {
        let (plan, common) = (self.plan, &self.common);
        let paths = system
            .iter()
            .flat_map(|(path, _)| [" ", "/", path.as_str()]);
        let workloads = machine.members.iter().map(|(workload, _)| workload);
        let issuers = workloads.flat_map(|workload| &workload.internal.issuer);
        let issued = issuers.flat_map(|issuer| &issuer.certificates);
        let host_values = HostValues {
            issued: shell::line(issued.map(Name::as_str)),
            packages: Vec::from_iter(machine.packages()).join(" "),
            units: machine.units(plan).join(" "),
            system: paths.skip(1).collect(),
            timers: Vec::from_iter(task::timers(plan, machine)).join(" "),
            cpu: cpu(machine),
            private: images::private_images(plan, machine),
        };
        let parts = self
            .rendered_parts
            .entry(host_values)
            .or_insert_with_key(|host_values| {
                let text = template::render(
                    SCRIPT,
                    TEMPLATE,
                    &Script {
                        common,
                        own: host_values,
                    },
                );
                text.split(HOST_PLACEHOLDER).map(str::to_owned).collect()
            });
        File::text(parts.join(host.as_str()))
    }
}

fn shared_values(plan: &Plan, names: &str) -> SharedValues {
    let project = plan.identity().project();
    let [described, loaded] = state::packet_filters(plan);
    let find_folder = Hosts::find_folder(plan);
    SharedValues {
        header: header(&plan.cluster),
        cluster: plan.cluster.to_string(),
        start: format!("/etc/{project}/{}", task::START_TIMERS_SCRIPT),
        project,
        host: HOST_PLACEHOLDER,
        folder: Hosts::folder(plan),
        state: Hosts::state_folder(plan),
        find_folder: find_folder
            .lines()
            .flat_map(|line| ["    ", line, "\n"])
            .collect(),
        hashes: state::HASH_FUNCTIONS,
        applied: state::APPLIED_FUNCTION,
        health: super::state::HEALTH_FUNCTIONS,
        daemon: digest(baseline::daemon_json(plan).as_bytes()),
        firewall_unit: nftables::unit_path(plan.identity()),
        described,
        loaded,
        told: task_metrics_dir(plan.identity()).to_string(),
        names: match names::uses_shared_file(plan) {
            true => String::new(),
            false => names.to_owned(),
        },
        store: format!("generated/{}/.env", plan.folder),
        id: "{{.Id}}",
        engine_architecture: "{{.Server.Arch}}",
        image_architecture: "{{.Architecture}}",
        data_root: "{{.DockerRootDir}}",
        mounts: "{{range .Mounts}}{{$.Id}} {{.Source}} /proc/{{$.State.Pid}}/root{{println .Destination}}{{end}}",
        kept: RETAINED_IMAGES,
        states: Container::STATES_FORMAT,
        ready: ready_pattern(),
        containers: r#"{{.Names}} {{.Label "com.docker.compose.project"}}"#,
    }
}

impl Hosts {
    /// The command that brings the files of a host to it, beside those that it runs with, and a file of the whole cluster with them.
    /// It then says `word`, if there is one, to the script among them.
    pub fn stage_files(plan: &Plan, host: &str, beside: &str, word: Option<&str>) -> String {
        let (folder, state) = (&plan.folder, Hosts::state_folder(plan));
        let follow_up = word.map(|word| format!("; sh {state}/next/{SCRIPT} {word} </dev/null"));
        let follow_up = follow_up.unwrap_or_default();
        format!(
            "tar -cf - -C generated/{folder} {beside} -C hosts/{host} . | ssh {host} 'sudo sh -ec \"install -d -m 700 {state}; cd {state}; rm -rf next; mkdir next; cd next; {UNPACK_COMMAND}{follow_up}\"'"
        )
    }

    /// The command that compares the images of these members with the host's architecture, and then with the description.
    pub fn check_images(plan: &Plan, host: &str, members: &str) -> String {
        let next = format!("{}/next", Hosts::state_folder(plan));
        format!(
            "ssh {host} 'sudo sh -ec \"sh {next}/{SCRIPT} check-architecture {members}; sh {next}/{CHECK_IMAGES_SCRIPT} {members}\"'"
        )
    }

    /// The command that says one word to the script among the files that [`stage_files`](Self::stage_files) brought.
    pub fn run_rollout_step(plan: &Plan, host: &str, words: &str) -> String {
        let state = Hosts::state_folder(plan);
        format!("ssh {host} sudo sh {state}/next/{SCRIPT} {words}")
    }

    /// The command that confirms a new firewall. A shared connection would pass one that lets nobody in.
    pub fn confirm_firewall(plan: &Plan, host: &str) -> String {
        let state = Hosts::state_folder(plan);
        format!("ssh -oControlPath=none {host} sudo sh {state}/next/{SCRIPT} reached")
    }

    /// The command that says a word to a host which has not got the files: it reads the script that was generated for `like`.
    pub fn run_without_files(plan: &Plan, host: &str, like: &str, word: &str) -> String {
        let folder = &plan.folder;
        format!("ssh {host} sudo sh -s {word} < generated/{folder}/hosts/{like}/{SCRIPT}")
    }

    /// The command with which a member's program reads the files that [`stage_files`](Self::stage_files) brought; `None` if it cannot.
    pub fn config_check(plan: &Plan, workload: &Workload, member: &Member) -> Option<String> {
        let (program, args) = workload.config_test.as_ref()?.split_first()?;
        let file = format!("{}/next/docker-compose.yml", Hosts::state_folder(plan));
        let run = ["sudo", "docker", "compose", "-f", &file, "run"];
        let options = ["--rm", "--no-deps", "-T", "--entrypoint", program];
        let head = run.into_iter().chain(options).chain([member.name.as_str()]);
        let line = shell::line(head.chain(args.iter().map(String::as_str)));
        let host = member.host.as_str();
        Some(shell::remote_command(host, &line, shell::Terminal::None))
    }

    /// The command that recreates members although their containers are as described, and notes it for whoever repeats the rollout.
    pub fn force_recreate(plan: &Plan, host: &str, members: &str) -> String {
        let (folder, state) = (Hosts::folder(plan), Hosts::state_folder(plan));
        format!(
            "ssh {host} 'sudo sh -ec \"docker compose -f {folder}/docker-compose.yml up -d --no-deps --force-recreate {members}; mkdir -p {state}/renewed; cd {state}/renewed; touch {members}\"'"
        )
    }

    /// The folder, in the home of the ssh account, in which rollouts note what they have done for K3S.
    pub fn rollout_folder(plan: &Plan) -> String {
        format!(".{}", plan.identity().project())
    }
}

/// A line of a shell, with its words quoted where that is needed.
pub fn shell_line(args: &[&str]) -> String {
    shell::line(args)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_script_has_what_its_template_reads() {
        let host_values = &HostValues {
            cpu: vec![Cpu::default()],
            private: vec![images::PrivateImage {
                logins: vec![String::new()],
                ..images::PrivateImage::default()
            }],
            ..HostValues::default()
        };
        let common = &SharedValues::default();
        let errors = template::check_against(
            TEMPLATE,
            &Script {
                common,
                own: host_values,
            },
        );
        assert!(errors.is_empty(), "{errors:#?}");
    }
}
