//! The commands with which an operator acts on one member.
//!
//! In: a member and an action. Out: a command line with the name of the member's pod.

use crate::plan::{Act, Kind, Member, Plan, Text, Workload};
use crate::targets::k3s::address::{namespace_of, pod};
use crate::targets::k3s::controller::{Part, parts};
use crate::targets::k3s::fill::Filler;
use crate::targets::k3s::pod::{HOST_FIELD, MEMBER};
use crate::targets::k3s::{K3s, script};
use crate::targets::shell;

/// The command, or `None` if Kubernetes cannot do it.
pub(super) fn command(
    plan: &Plan,
    workload: &Workload,
    member: &Member,
    act: &Act,
) -> Option<String> {
    let namespace = namespace_of(plan.identity(), workload);
    let kubectl = ["kubectl", "-n", &namespace];
    let line = |words: &[&str]| shell::line(kubectl.iter().chain(words));
    let group = format!("app.kubernetes.io/name={}", workload.name);
    let on_host = format!("{HOST_FIELD}={}", member.host);
    let of_host = ["-l", &group, "--field-selector", &on_host];
    let is_first = member.index == 1 && parts(workload).contains(&Part::First);
    let name = pod(workload, member);
    // The names of these pods are generated. A shell must run the command that finds the name, so it is not quoted as a word.
    let pod = if member.of_host {
        let get = line(&[&["get", "pod"], &of_host[..], &["-o", "name"]].concat());
        format!("\"$({get})\"")
    } else if is_first {
        format!("deployment/{name}")
    } else {
        name.clone()
    };
    let on_member = |action| script::call(plan, action, &pod, &[]);
    match (act, &workload.kind) {
        (Act::Run(words), Kind::Service) => {
            // Some commands read a file or a secret.
            let exec = line(&["exec", "-i"]);
            Some(format!("{exec} {pod} -- {}", shell::line(words)))
        }
        (Act::Logs, Kind::Service) => {
            let logs = line(&["logs", "--tail", "50"]);
            Some(format!("{logs} {pod}"))
        }
        (Act::Logs, Kind::Task { .. } | Kind::Scheduled(_)) => {
            Some(line(&["logs", "--tail", "50", "-l", &group]))
        }
        (Act::Restart, Kind::Service) if member.of_host => {
            Some(line(&[&["delete", "pod"], &of_host[..]].concat()))
        }
        (Act::Restart, Kind::Service) if is_first => {
            let restart = line(&["rollout", "restart", &pod]);
            let wait = line(&["rollout", "status", "--timeout=15m", &pod]);
            Some(format!("{restart}\n{wait}"))
        }
        (Act::Restart, Kind::Service) => Some(on_member("restart")),
        (Act::Repeat, Kind::Task { .. }) => {
            let delete = line(&["delete", "job", "-l", &group]);
            let path = format!("generated/{}/k3s", plan.folder);
            let apply = shell::line(["kubectl", "apply", "-k", &path]);
            let ended = ["--for=condition=Complete", "--timeout=15m"];
            let wait = line(&[&["wait"], &ended[..], &["job", "-l", &group]].concat());
            let logs = line(&["logs", "--tail", "50", "-l", &group]);
            Some(format!("{delete}\n{apply}\n{wait}\n{logs}"))
        }
        (Act::Repeat, Kind::Scheduled(_)) => {
            let job = format!("cronjob/{}", workload.name);
            Some(script::call(plan, "run", &job, &[]))
        }
        (Act::LastRun, Kind::Scheduled(_)) => Some(line(&["get", "cronjob,job", "-l", &group])),
        (Act::Pause | Act::Resume, Kind::Scheduled(_)) => {
            let suspend = format!("{{\"spec\":{{\"suspend\":{}}}}}", act == &Act::Pause);
            Some(line(&[
                "patch",
                "cronjob",
                workload.name.as_str(),
                "-p",
                &suspend,
            ]))
        }
        (Act::Visit(port), Kind::Service) => {
            let number = member.port(port)?.to_string();
            Some(format!("{} {pod} {number}", line(&["port-forward"])))
        }
        // The first line shows the host of each run.
        (Act::GiveUp, Kind::Scheduled(_)) => {
            let runs = line(&["get", "pod", "-o", "wide", "-l", &group]);
            let taint = script::OUT_OF_SERVICE;
            Some(format!("{runs}\nkubectl taint node HOST {taint}"))
        }
        // Each host always has its agent.
        (Act::Stop | Act::Start | Act::Erase | Act::Instead(_), Kind::Service)
            if member.of_host =>
        {
            None
        }
        // The only pod of a Deployment, which has no data.
        (Act::Stop, Kind::Service) if is_first => {
            let own = format!("{}={name}", plan.identity().mark(MEMBER));
            let stop = line(&["scale", "--replicas=0", &pod]);
            let wait = line(&["wait", "--for=delete", "--timeout=5m", "pod", "-l", &own]);
            Some(format!("{stop}\n{wait}"))
        }
        (Act::Start, Kind::Service) if is_first => Some(line(&["scale", "--replicas=1", &pod])),
        (Act::Erase | Act::Instead(_), Kind::Service) if is_first => None,
        (Act::Stop, Kind::Service) => Some(on_member("stop")),
        (Act::Start, Kind::Service) => Some(on_member("start")),
        (Act::Erase, Kind::Service) => Some(on_member("erase")),
        (Act::Instead(words), Kind::Service) => {
            let words = filled(plan, workload, member, words);
            Some(script::call(plan, "instead", &pod, &words))
        }
        (Act::Instead(words), Kind::Scheduled(_)) => {
            let words = filled(plan, workload, member, words);
            let job = format!("cronjob/{}", workload.name);
            Some(script::call(plan, "instead", &job, &words))
        }
        (Act::Forget, _) => {
            let election = workload.election.as_ref()?;
            let records = std::iter::once(&election.lock).chain(&election.records);
            let records = records.map(String::as_str);
            let delete = ["delete", "--ignore-not-found", "endpoints"].into_iter();
            let words: Vec<&str> = delete.chain(records).collect();
            Some(line(&words))
        }
        // `Act::Repeat` runs a task. Nothing in the plan runs directly on a host.
        (
            Act::Run(_) | Act::Restart | Act::Stop | Act::Start | Act::Erase,
            Kind::Task { .. } | Kind::Scheduled(_),
        )
        | (
            Act::LastRun | Act::Pause | Act::Resume | Act::GiveUp,
            Kind::Service | Kind::Task { .. },
        )
        | (Act::Instead(_), Kind::Task { .. })
        | (Act::Visit(_), Kind::Task { .. } | Kind::Scheduled(_))
        | (Act::Repeat, Kind::Service)
        | (Act::OnHost(_), _) => None,
    }
}

impl K3s {
    /// The command that waits until every pod of a group is as described, and ready.
    pub fn rolled_out(plan: &Plan, workload: &Workload) -> String {
        let space = namespace_of(plan.identity(), workload);
        format!(
            "kubectl -n {space} rollout status --timeout=15m daemonset,deployment,statefulset -l app.kubernetes.io/name={}",
            workload.name
        )
    }
}

/// These words as the member reads them.
pub(super) fn filled(
    plan: &Plan,
    workload: &Workload,
    member: &Member,
    words: &[Text],
) -> Vec<String> {
    let filler = Filler::of(plan);
    let words = words.iter();
    words
        .map(|word| word.resolve(|symbol| filler.in_file(workload, member, symbol)))
        .collect()
}
