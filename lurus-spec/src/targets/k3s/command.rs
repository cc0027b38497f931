//! The commands with which an operator acts on one member.
//!
//! In: a member and an action. Out: a command line with the name of the member's pod.

use std::cell::LazyCell;

use crate::plan::{Kind, Member, MemberAction, Plan, Text, Workload};
use crate::targets::access::{Access, exec_options, logs_options};
use crate::targets::k3s::address::{is_deployment, namespace_of, pod_name};
use crate::targets::k3s::fields::{HOST_FIELD, MEMBER_LABEL};
use crate::targets::k3s::part::{PodSet, pod_sets};
use crate::targets::k3s::symbols::SymbolResolver;
use crate::targets::k3s::{K3s, script};
use crate::targets::shell;

/// The command, or `None` if Kubernetes cannot do it.
pub(super) fn command(
    plan: &Plan,
    workload: &Workload,
    member: &Member,
    act: &MemberAction,
) -> Option<String> {
    let line = |args: &[&str]| kubectl(plan, workload, args);
    let group = label(workload);
    let on_host = format!("{HOST_FIELD}={}", member.host);
    let of_host = ["-l", &group, "--field-selector", &on_host];
    let is_first = is_only_pod(workload, member);
    let name = pod_name(workload, member);
    let pod = pod_reference(plan, workload, member);
    let on_member = |action| script::pod_command(plan, action, &pod, &[]);
    let is_instance = is_deployment(plan, workload);
    let count = [workload.members.len().to_string()];
    let on_instance = |action| script::instance_command(plan, action, &name, &count);
    match (act, &workload.kind) {
        (MemberAction::Restart, _) if is_instance => Some(on_instance("restart")),
        (MemberAction::Stop, _) if is_instance => Some(on_instance("stop")),
        (MemberAction::Start, _) if is_instance => Some(on_instance("start")),
        (MemberAction::EraseVolumes | MemberAction::RunOneOff(_), _) if is_instance => None,
        (MemberAction::Run(args), Kind::Service) => {
            // Some commands read a file or a secret.
            let exec = line(&["exec", "-i"]);
            let args = Vec::from_iter(args.iter().map(|word| Text::from(word.as_str())));
            let args = resolve_args(plan, workload, member, &args);
            Some(format!("{exec} {pod} -- {}", shell::line(args)))
        }
        (MemberAction::Logs, Kind::Service) => {
            let logs = line(&["logs", "--tail", "50"]);
            Some(format!("{logs} {pod}"))
        }
        (MemberAction::Logs, Kind::Task { .. } | Kind::Scheduled(_)) => {
            Some(line(&["logs", "--tail", "50", "-l", &group]))
        }
        (MemberAction::Restart, Kind::Service) if member.is_host_bound => {
            Some(line(&[&["delete", "pod"], &of_host[..]].concat()))
        }
        (MemberAction::Restart, Kind::Service) if is_first => {
            let restart = line(&["rollout", "restart", &pod]);
            let wait = line(&["rollout", "status", "--timeout=15m", &pod]);
            Some(format!("{restart}\n{wait}"))
        }
        (MemberAction::Restart, Kind::Service) => Some(on_member("restart")),
        (MemberAction::Rerun, Kind::Task { .. }) => Some(rerun_commands(plan, workload, &[])),
        (MemberAction::Rerun, Kind::Scheduled(_)) => {
            let job = format!("cronjob/{}", workload.name);
            Some(script::pod_command(plan, "run", &job, &[]))
        }
        (MemberAction::LastRun, Kind::Scheduled(_)) => {
            Some(line(&["get", "cronjob,job", "-l", &group]))
        }
        (MemberAction::Pause | MemberAction::Resume, Kind::Scheduled(_)) => {
            let suspend = format!(
                "{{\"spec\":{{\"suspend\":{}}}}}",
                act == &MemberAction::Pause
            );
            Some(line(&[
                "patch",
                "cronjob",
                workload.name.as_str(),
                "-p",
                &suspend,
            ]))
        }
        (MemberAction::PortForward(port), Kind::Service) => {
            let number = member.port(port)?.to_string();
            Some(format!(
                "{} {number}",
                K3s::port_forward_command(plan, workload, member)
            ))
        }
        (MemberAction::AbandonRuns, Kind::Scheduled(_)) => {
            Some(K3s::abandon_runs_commands(plan, workload, "HOST"))
        }
        // Each host always has its agent.
        (
            MemberAction::Stop
            | MemberAction::Start
            | MemberAction::EraseVolumes
            | MemberAction::RunOneOff(_),
            Kind::Service,
        ) if member.is_host_bound => None,
        // The only pod of a Deployment, which has no data.
        (MemberAction::Stop, Kind::Service) if is_first => {
            let member_label = format!("{}={name}", plan.identity().kubernetes_label(MEMBER_LABEL));
            let stop = line(&["scale", "--replicas=0", &pod]);
            let wait = line(&[
                "wait",
                "--for=delete",
                "--timeout=5m",
                "pod",
                "-l",
                &member_label,
            ]);
            Some(format!("{stop}\n{wait}"))
        }
        (MemberAction::Start, Kind::Service) if is_first => {
            Some(line(&["scale", "--replicas=1", &pod]))
        }
        (MemberAction::EraseVolumes | MemberAction::RunOneOff(_), Kind::Service) if is_first => {
            None
        }
        (MemberAction::Stop, Kind::Service) => Some(on_member("stop")),
        (MemberAction::Start, Kind::Service) => Some(on_member("start")),
        (MemberAction::EraseVolumes, Kind::Service) => Some(on_member("erase")),
        (MemberAction::RunOneOff(args), Kind::Service) => {
            let args = resolve_args(plan, workload, member, args);
            Some(script::pod_command(plan, "instead", &pod, &args))
        }
        (MemberAction::RunOneOff(args), Kind::Scheduled(_)) => {
            let args = resolve_args(plan, workload, member, args);
            let job = format!("cronjob/{}", workload.name);
            Some(script::pod_command(plan, "instead", &job, &args))
        }
        (MemberAction::ClearElectionState, _) => {
            let election = workload.election.as_ref()?;
            let records = std::iter::once(&election.lock).chain(&election.records);
            let records = records.map(String::as_str);
            let delete = ["delete", "--ignore-not-found", "endpoints"].into_iter();
            let args: Vec<&str> = delete.chain(records).collect();
            Some(line(&args))
        }
        // `MemberAction::Rerun` runs a task. Nothing in the plan runs directly on a host.
        (
            MemberAction::Run(_)
            | MemberAction::Restart
            | MemberAction::Stop
            | MemberAction::Start
            | MemberAction::EraseVolumes,
            Kind::Task { .. } | Kind::Scheduled(_),
        )
        | (
            MemberAction::LastRun
            | MemberAction::Pause
            | MemberAction::Resume
            | MemberAction::AbandonRuns,
            Kind::Service | Kind::Task { .. },
        )
        | (MemberAction::RunOneOff(_), Kind::Task { .. })
        | (MemberAction::PortForward(_), Kind::Task { .. } | Kind::Scheduled(_))
        | (MemberAction::Rerun, Kind::Service)
        | (MemberAction::OnHost(_), _) => None,
    }
}

/// Whether a member is the only pod of a Deployment.
fn is_only_pod(workload: &Workload, member: &Member) -> bool {
    member.index == 1 && pod_sets(workload).contains(&PodSet::First)
}

/// The command that reads the log of a member or runs something in it; `None` for a command in a task.
pub(super) fn access_command(
    plan: &Plan,
    workload: &Workload,
    member: &Member,
    access: Access<'_>,
) -> Option<String> {
    let kubectl = kubectl(plan, workload, &[]);
    let is_service = workload.kind == Kind::Service;
    let pod = match is_service {
        true => pod_reference(plan, workload, member),
        false => format!("-l {}", label(workload)),
    };
    match access {
        Access::Log { lines, follow } => Some(format!(
            "{kubectl} logs {} {pod}",
            logs_options(lines, follow)
        )),
        Access::Exec {
            argv: args,
            terminal,
        } => is_service.then(|| {
            let args = shell::line(resolve_args(plan, workload, member, args));
            format!("{kubectl} exec {} {pod} -- {args}", exec_options(terminal))
        }),
        // Fails if the node does not answer, or the container has not started.
        Access::Probe => is_service.then(|| format!("{kubectl} logs --tail 0 {pod}")),
    }
}

/// `kubectl` with these words, in the namespace of a group.
fn kubectl(plan: &Plan, workload: &Workload, args: &[&str]) -> String {
    let namespace = namespace_of(plan.identity(), workload);
    shell::line(["kubectl", "-n", &namespace].iter().chain(args))
}

fn label(workload: &Workload) -> String {
    format!("app.kubernetes.io/name={}", workload.name)
}

/// The word by which `kubectl` finds the pod of a member.
fn pod_reference(plan: &Plan, workload: &Workload, member: &Member) -> String {
    let name = pod_name(workload, member);
    // The names of these pods are generated. A shell must run the command that finds the name, so it is not quoted as a word.
    if member.is_host_bound {
        let (group, on_host) = (label(workload), format!("{HOST_FIELD}={}", member.host));
        let get = [
            "get",
            "pod",
            "-l",
            &group,
            "--field-selector",
            &on_host,
            "-o",
            "name",
        ];
        format!("\"$({})\"", kubectl(plan, workload, &get))
    } else if is_deployment(plan, workload) {
        format!(
            "\"$({})\"",
            script::instance_command(plan, "pod", &name, &[])
        )
    } else if is_only_pod(workload, member) {
        format!("deployment/{name}")
    } else {
        name
    }
}

/// The lines that run a task again. `only` are the options that select what is applied.
fn rerun_commands(plan: &Plan, workload: &Workload, only: &[&str]) -> String {
    let (group, path) = (label(workload), format!("generated/{}/k3s", plan.folder));
    let line = |args: &[&str]| kubectl(plan, workload, &[args, &["-l", group.as_str()]].concat());
    [
        line(&["delete", "job"]),
        shell::line([&["kubectl", "apply"][..], only, &["-k", path.as_str()]].concat()),
        line(&["wait", "--for=condition=Complete", "--timeout=15m", "job"]),
        line(&["logs", "--tail", "50"]),
    ]
    .join("\n")
}

impl K3s {
    /// The lines that run a task again, and apply no manifest but its own.
    pub fn rerun(plan: &Plan, workload: &Workload) -> String {
        rerun_commands(plan, workload, &["-l", &label(workload)])
    }

    /// The command that ends the runs of a scheduled task that have not succeeded, and waits until their pods are gone.
    pub fn end_runs_command(plan: &Plan, workload: &Workload) -> String {
        let unfinished = "--field-selector=status.successful=0";
        let delete = ["delete", "job", "--cascade=foreground", "--timeout=5m"];
        let group = label(workload);
        let args = [&delete[..], &["-l", &group, unfinished]].concat();
        kubectl(plan, workload, &args)
    }

    /// The command that forwards ports of a member to this machine, without the ports.
    pub fn port_forward_command(plan: &Plan, workload: &Workload, member: &Member) -> String {
        let forward = kubectl(plan, workload, &["port-forward"]);
        format!("{forward} {}", pod_reference(plan, workload, member))
    }

    /// The lines that abandon the runs of a scheduled task on a host that is down. The first one shows the host of each run.
    pub fn abandon_runs_commands(plan: &Plan, workload: &Workload, host: &str) -> String {
        let runs = ["get", "pod", "-o", "wide", "-l", &label(workload)];
        let (runs, taint) = (kubectl(plan, workload, &runs), script::OUT_OF_SERVICE_TAINT);
        format!("{runs}\nkubectl taint node {host} {taint}")
    }

    /// The command that waits until every pod of a group is as described, and ready.
    pub fn wait_for_rollout_command(plan: &Plan, workload: &Workload) -> String {
        let space = namespace_of(plan.identity(), workload);
        format!(
            "kubectl -n {space} rollout status --timeout=15m daemonset,deployment,statefulset -l app.kubernetes.io/name={}",
            workload.name
        )
    }
}

/// These words as the member reads them.
pub(super) fn resolve_args(
    plan: &Plan,
    workload: &Workload,
    member: &Member,
    args: &[Text],
) -> Vec<String> {
    let resolver = LazyCell::new(|| SymbolResolver::of(plan));
    let args = args.iter();
    args.map(|word| word.resolve(|symbol| resolver.resolve_in_file(workload, member, symbol)))
        .collect()
}
