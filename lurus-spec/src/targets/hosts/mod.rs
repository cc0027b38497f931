//! Production: one compose project per host, on the host's own network.
//!
//! In: a plan. Out: a folder per host with a compose file and its members' files. Members are addressed by the IP plan, and
//! listen only on the addresses of their host.

mod apply;
mod baseline;
mod bridge_network;
mod check;
pub mod drift;
mod firewall;
mod firewall_changes;
mod health;
pub mod holds;
mod images;
pub mod journal;
mod layout;
mod machine;
mod migration;
mod names;
mod playbook;
mod probes;
pub mod queries;
mod readdressing;
mod readiness;
mod render;
mod rollout;
mod ssh_config;
mod state;
mod symbols;
mod system;
mod task;
mod time_servers;
mod unit_names;

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use crate::component::Rule;
use crate::file_tree::FileTree;
use crate::literal::{Cidr, HostName, Name};
use crate::localization::Words;
use crate::model::{Identity, Inventory, TargetFeature};
use crate::plan::{Index, Member, MemberAction, Plan, Platform, Symbol, Text};
use crate::targets::compose::{self, Container, Sudo, command};
use crate::targets::tls::floating_addresses;
use crate::targets::{
    Access, Names, PersistentVolumes, RunbookStep, SecretCopies, Target, command_per_action, shell,
};

pub use rollout::shell_line;
pub use task::TaskProblem;

/// Hosts with an engine each.
#[derive(Clone, Copy, Debug)]
pub struct Hosts;

impl Platform for Hosts {
    fn name(&self) -> &'static str {
        "hosts"
    }

    fn address(&self, _cluster: Identity<'_>, _group: &Name, member: &Member) -> String {
        member.address.to_string()
    }

    /// The same name as in `/etc/hosts` of the hosts, unless it is too long for a DNS label.
    fn host_name(&self, host: &str, network: &Name) -> Option<String> {
        Some(format!("{host}-{network}")).filter(|name| name.len() <= 63)
    }

    /// A member connects from its host's address on that network, or from its own address if the host is not on it.
    fn source(&self, inventory: &Inventory, member: &Member, network: &Name) -> Cidr {
        let there = inventory
            .host_named(&member.host)
            .and_then(|host| host.address_on(network));
        Cidr::containing(there.map_or(member.address, |address| address.ip), 32)
    }

    fn shares_addresses(&self) -> bool {
        true
    }

    fn sets_up_hosts(&self) -> bool {
        true
    }

    fn features(&self) -> &'static [TargetFeature] {
        // A host has one project, and its engine restarts containers that end.
        &[
            TargetFeature::Hosts,
            TargetFeature::Callers,
            TargetFeature::Operators,
        ]
    }
}

impl Target for Hosts {
    fn start_file(&self, plan: &Plan) -> Option<String> {
        let members = plan.workloads.iter().flat_map(|workload| &workload.members);
        let host = members.map(|member| &member.host).min()?;
        Some(format!("{host}/docker-compose.yml"))
    }

    fn config_folder(&self, member: &Member) -> Option<String> {
        Some(format!("{}/config/{}", member.host, member.name))
    }

    fn summary(&self) -> Words {
        Words::new(
            "production: one compose project per host, on the addresses of the IP plan",
            "生产环境：每台主机一个 compose 项目，使用 IP 规划中的地址",
        )
    }

    fn start(&self, plan: &Plan) -> Vec<RunbookStep> {
        let workloads = || plan.workloads.iter();
        let members = workloads().flat_map(|workload| &workload.members);
        let hosts: BTreeSet<&str> = members.map(|member| member.host.as_str()).collect();
        let hosts: Vec<&str> = hosts.into_iter().collect();
        let is_provided = workloads().any(|workload| !workload.provided_files.is_empty());
        let (english, chinese) = if is_provided {
            (
                "Create the missing secrets. Each host gets only the secrets of its own members. You provide the \
                 certificates: a warning names each missing one and the folder for it:",
                "生成缺少的密钥；每台主机只会得到自己成员所用的密钥。证书须自行提供：缺少证书时会给出警告，并指出应放入的目录：",
            )
        } else {
            (
                "Create the missing secrets. Each host gets only the secrets of its own members:",
                "生成缺少的密钥；每台主机只会得到自己成员所用的密钥：",
            )
        };
        let mut steps = vec![
            RunbookStep::new(
                english,
                chinese,
                format!("cargo xtask secrets {}", plan.folder),
            ),
            RunbookStep::rollout(plan, ""),
        ];
        // The only host has no peers from which a replacement could get its data.
        if hosts.len() > 1 {
            steps.push(RunbookStep::new(
                "The same command restores a host that was replaced by an empty machine with the same name and addresses. While a host is down, this changes the others:",
                "主机被名称和地址相同的空白机器替换后，同一命令会让它重新加入。某台主机宕机期间，用以下命令变更其余主机：",
                format!("cargo xtask rollout {} --without HOST", plan.folder),
            ));
        }
        steps.push(RunbookStep::new(
            "The rest of this chapter is for a change that the command refuses, and for hosts on which nothing may start yet, as when you restore a lost site. Copy each host's folder to that host:",
            "本章其余内容用于该命令拒绝的变更，以及暂时不能启动任何成员的主机（例如恢复丢失的站点时）。把各主机的目录分发过去：",
            format!(
                "for host in {}; do {}; done",
                hosts.join(" "),
                Hosts::upload_all(plan, "$host")
            ),
        ));
        steps.extend(system::setup_step(plan));
        steps.extend(migration::runbook_step(plan));
        steps.push(manual_step(plan));
        steps
    }

    fn reload(&self, plan: &Plan, member: &Member, how: &str) -> Option<String> {
        self.command(plan, member, &MemberAction::Run(shell::split_words(how)))
    }

    fn command(&self, plan: &Plan, member: &Member, action: &MemberAction) -> Option<String> {
        let host = member.host.as_str();
        let file = compose_file(plan);
        if let Some(line) = task::command(plan, member, action) {
            return Some(shell::remote_command(host, &line, shell::Terminal::None));
        }
        let terminal = match action {
            MemberAction::OnHost(args) => {
                return Some(as_root(host, args));
            }
            MemberAction::PortForward(port) => {
                let (port, address) = (member.port(port)?, member.address);
                let forward = format!("{port}:{address}:{port}");
                return Some(shell::line(["ssh", "-N", "-L", &forward, host]));
            }
            MemberAction::RunOneOff(_) => shell::Terminal::Allocated,
            MemberAction::Run(_)
            | MemberAction::Logs
            | MemberAction::Stop
            | MemberAction::Start
            | MemberAction::Restart
            | MemberAction::Rerun
            | MemberAction::LastRun
            | MemberAction::Pause
            | MemberAction::Resume
            | MemberAction::AbandonRuns
            | MemberAction::EraseVolumes
            | MemberAction::ClearElectionState => shell::Terminal::None,
        };
        let index = LazyCell::new(|| Index::of(plan));
        let fill = |symbol: &Symbol| symbols::fill_symbol(&index, member, symbol);
        let line = command(plan, Sudo::Yes, &file, member, action, &fill)?;
        Some(shell::remote_command(host, &line, terminal))
    }

    fn access(&self, plan: &Plan, member: &Member, access: Access<'_>) -> Option<String> {
        let index = LazyCell::new(|| Index::of(plan));
        let fill = |symbol: &Symbol| symbols::fill_symbol(&index, member, symbol);
        let docker = format!("sudo {}", access.docker(plan, member, &fill));
        let (line, terminal) = match access {
            Access::Log { lines, follow } => {
                let journal = task::log_command(plan, member, lines, follow);
                (journal.unwrap_or(docker), shell::Terminal::None)
            }
            Access::Exec { terminal: true, .. } => (docker, shell::Terminal::Allocated),
            Access::Exec { .. } | Access::Probe => (docker, shell::Terminal::None),
        };
        Some(shell::remote_command(member.host.as_str(), &line, terminal))
    }

    fn query_command(&self, plan: &Plan, member: &Member, args: &[Text]) -> Option<String> {
        let index = LazyCell::new(|| Index::of(plan));
        let fill = |symbol: &Symbol| symbols::fill_symbol(&index, member, symbol);
        let args = args.iter().map(|word| word.resolve(|symbol| fill(symbol)));
        // Without compose, which costs a host several times as much.
        let container = format!("{}-{}-1", plan.identity().project(), member.name);
        let exec = ["sudo", "docker", "exec", &container].map(str::to_owned);
        let (host, line) = (
            member.host.as_str(),
            shell::line(exec.into_iter().chain(args)),
        );
        Some(shell::remote_command(host, &line, shell::Terminal::None))
    }

    /// A host is told once, when it is the turn of the last of its members: those that others need are in front of them.
    fn commands(&self, plan: &Plan, actions: &[(&Member, &MemberAction)]) -> Vec<String> {
        let file = compose_file(plan);
        let batch_command = compose::uniform_action(actions).and_then(|(action, members)| {
            if let (MemberAction::OnHost(words), [_, _, ..]) = (action, &members[..]) {
                let hosts: Vec<&str> = members.iter().map(|member| member.host.as_str()).collect();
                let (hosts, line) = (hosts.join(" "), as_root("$host", words));
                return Some(vec![format!("for host in {hosts}; do {line}; done")]);
            }
            let mut hosts: BTreeMap<&HostName, (usize, Vec<&Member>)> = BTreeMap::new();
            for (turn, member) in members.into_iter().enumerate() {
                let (last, of_host) = hosts.entry(&member.host).or_default();
                *last = turn;
                of_host.push(member);
            }
            let mut hosts = Vec::from_iter(hosts);
            hosts.sort_by_key(|(_, (last, _))| *last);
            let lines = hosts.into_iter().map(|(host, (_, members))| {
                let line = compose::batch_command(plan, Sudo::Yes, &file, &members, action)?;
                Some(shell::remote_command(
                    host.as_str(),
                    &line,
                    shell::Terminal::None,
                ))
            });
            lines.collect()
        });
        batch_command.unwrap_or_else(|| {
            command_per_action(actions, |member, action| self.command(plan, member, action))
        })
    }

    fn address_change_steps(&self, plan: &Plan) -> Vec<RunbookStep> {
        readdressing::steps(plan)
    }

    fn secrets(&self) -> SecretCopies {
        SecretCopies::ComposeOnHosts
    }

    fn names<'p>(&self, plan: &'p Plan) -> Names<'p> {
        let all = plan.members().map(|(workload, member)| {
            let names = floating_addresses(plan, workload).chain([member.address.to_string()]);
            (&member.name, names.collect())
        });
        all.collect()
    }

    fn rules(&self) -> &'static [Rule] {
        check::RULES
    }

    fn render(&self, plan: &Plan) -> FileTree {
        render::render(plan)
    }

    fn read_storage(&self, path: &str, text: &str) -> Result<PersistentVolumes, String> {
        compose::read_storage(path, text)
    }
}

impl Hosts {
    /// The command that replaces the files on a host with the current ones.
    pub(crate) fn upload_all(plan: &Plan, host: &str) -> String {
        let send = Hosts::stage_files(plan, host, "settings.txt", None);
        format!("{send} && {}", Hosts::run_rollout_step(plan, host, "put"))
    }

    /// The command that replaces only one file or folder of a host, once all of it has arrived. Folders stay the same ones, and the host
    /// needs no more than for a rollout.
    pub fn upload(plan: &Plan, host: &str, path: &str) -> String {
        let (home, folder) = (Hosts::folder(plan), &plan.folder);
        let (new, unpack) = (
            format!("{}/put", Hosts::state_folder(plan)),
            rollout::UNPACK_COMMAND,
        );
        let mut moved = format!("find . -type f | xargs -I FILE mv FILE {home}/FILE");
        if path == ".env" {
            // COMPAT(0.3.0): its script has neither this file nor this word.
            let script = rollout::SCRIPT;
            moved = format!("test ! -e ../hashes || sh {home}/{script} note-hashes; {moved}");
        }
        format!(
            "tar -cf - -C generated/{folder}/hosts/{host} {path} | ssh {host} 'sudo sh -ec \"rm -rf {new}; install -d -m 700 {new}; cd {new}; {unpack}; {moved}\"'"
        )
    }

    /// The command that starts the named members of a host, or recreates them if their files have changed. Other containers
    /// stay, even those that are no longer described: the members that replace them may be started later.
    pub fn up(plan: &Plan, host: &str, members: &str) -> String {
        format!("ssh {host} {} up -d --no-deps {members}", compose(plan))
    }

    /// The same command for members whose image has another recipe than the one that the host has built.
    pub fn build(plan: &Plan, host: &str, members: &str) -> String {
        let compose = compose(plan);
        format!("ssh {host} {compose} up -d --no-deps --build {members}")
    }

    /// The command that starts all members that a host lacks. It first removes containers that are no longer described, since one
    /// of them may use the port of a new member.
    pub fn up_removing_orphans(plan: &Plan, host: &str, members: &str) -> String {
        let compose = compose(plan);
        format!("ssh {host} {compose} up -d --no-deps --remove-orphans {members}")
    }

    /// The command at the end of a change: it removes containers that are no longer described. A newer Compose would recreate all others.
    pub fn finish_change(plan: &Plan, host: &str) -> String {
        format!(
            "ssh {host} {} up -d --no-recreate --remove-orphans",
            compose(plan)
        )
    }

    /// The command that waits until every member on the host is ready. It fails if it cannot find out.
    pub fn wait_ready(plan: &Plan, host: &str) -> String {
        let (states, ready) = (Container::STATES_FORMAT, rollout::ready_pattern());
        format!(
            "ssh {host} 'while s=$({} ps --all --format \"{states}\") || exit; printf %s \"$s\" | grep -qvxE \"{ready}\"; do sleep 2; done'",
            compose(plan)
        )
    }
}

/// The command that runs these words on a host, as root.
fn as_root(host: &str, args: &[String]) -> String {
    let args = std::iter::once("sudo").chain(args.iter().map(String::as_str));
    shell::remote_command(host, &shell::line(args), shell::Terminal::None)
}

fn compose_file(plan: &Plan) -> String {
    format!("{}/docker-compose.yml", Hosts::folder(plan))
}

fn compose(plan: &Plan) -> String {
    format!("sudo docker compose -f {}", compose_file(plan))
}

/// How to start or change members without a rollout.
fn manual_step(plan: &Plan) -> RunbookStep {
    RunbookStep::new(
        "The usual commands start `MEMBERS` on `HOST`, and wait until they are ready. `cargo xtask diff --base COMMIT`, with the deployed commit, lists them in their [order](#order), and prints what differs from these lines. This is a rolling restart: take one host at a time, primaries last, and complete the [check](#check) in between. The last two lines are for each host at the very end. They remove what is no longer described, and tell `status` that all reloads and migrations are done:",
        "以下通常的命令在 `HOST` 上启动 `MEMBERS`，并等待其就绪。`cargo xtask diff --base COMMIT`（已部署的提交）会按[顺序](#order)列出成员，以及与这些命令不同之处。每次一台主机，主节点最后，其间完成[检查](#check)。最后两行在全部结束时对每台主机执行：移除不再描述的内容，并告知 `status` 所有重新加载和迁移均已完成：",
        [
            Hosts::up(plan, "HOST", "MEMBERS"),
            Hosts::wait_ready(plan, "HOST"),
            Hosts::finish_change(plan, "HOST"),
            format!(
                "ssh HOST sudo sh {}/{} note-applied",
                Hosts::folder(plan),
                rollout::SCRIPT
            ),
        ]
        .join("\n"),
    )
}
