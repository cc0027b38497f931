//! How commands reach hosts, many of them at the same time, and the reason that a failed one gives.

mod command;
#[cfg(test)]
mod login_tests;
pub(crate) mod process;
mod query;

use std::process::Command;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use lurus_spec::file_tree::digest;
use lurus_spec::plan::Plan;
use lurus_spec::targets::hosts::{Hosts, shell_line};
use lurus_spec::targets::k3s::K3s;

pub(crate) use self::command::Root;
pub(crate) use self::query::{query_with_code, run_query};
use crate::migrations::SHARED_KUBECONFIG;
use crate::system::threads;

/// The maximum number of lines that run at the same time: each has a process here, and may have a connection.
const MAX_PARALLEL: usize = 32;

/// The same behind a jump host, whose sshd drops logins beyond ten at a time.
const MAX_VIA_JUMP_HOST: usize = 8;

/// Whether hosts are reached through a jump host.
static USES_JUMP_HOST: AtomicBool = AtomicBool::new(false);

/// Asks ssh whether it reaches these hosts through another one, and then opens fewer connections at a time.
pub(crate) fn detect_jump_hosts(hosts: &[&str]) {
    if hosts.len() <= MAX_VIA_JUMP_HOST {
        return;
    }
    let relayed = parallel_map(hosts, |host| {
        let settings = Command::new("ssh").args(["-G", host]).output();
        settings.is_ok_and(|settings| uses_jump_host(&String::from_utf8_lossy(&settings.stdout)))
    });
    USES_JUMP_HOST.store(relayed.contains(&true), Ordering::Relaxed);
}

fn uses_jump_host(settings: &str) -> bool {
    let mut lines = settings.lines();
    lines.any(|line| line.starts_with("proxyjump ") || line.starts_with("proxycommand "))
}

/// Shell lines that make `ssh HOST` use the address, user and port that the inventory says. What it does not say is left to
/// ~/.ssh/config. In the root of the repository, they also make `kubectl` use the cluster's credentials.
pub(crate) fn ssh_function(plan: &Plan) -> String {
    ssh_function_with(plan, &[])
}

/// A name for a machine that the inventory does not have.
#[derive(Clone, Debug)]
pub(crate) struct Alias {
    pub(crate) name: String,
    /// The name under which ~/.ssh/config has its other settings.
    pub(crate) host: String,
    /// Such as `Port=22`.
    pub(crate) options: Vec<String>,
}

/// The same, with further machines.
pub(crate) fn ssh_function_with(plan: &Plan, aliases: &[&Alias]) -> String {
    let aliases = aliases.iter().map(|Alias { name, host, options }| {
        let options = Vec::from_iter(options.iter().map(|option| format!("-o{option}")));
        let args = [name, host].into_iter().chain(&options).map(String::as_str);
        let args = shell_line(&Vec::from_iter(args));
        format!("            {name}) connect_as \"${{is_shared:+$inventory_id.$word}}\" {args} \"$@\"; return ;;\n")
    });
    let aliases: String = aliases.collect();
    let host_options = plan.inventory.hosts().iter().filter_map(|host| {
        let options = host
            .ssh_options()
            .into_iter()
            .map(|option| format!("-o{option}"));
        let options: Vec<String> = options.collect();
        let options = shell_line(&options.iter().map(String::as_str).collect::<Vec<_>>());
        (!options.is_empty())
            .then(|| format!("            {}) set -- {options} \"$@\" ;;\n", host.name))
    });
    let kubeconfig = match K3s::release(plan).is_empty() {
        true => String::new(),
        false => prefer_kubeconfig(&format!("{}:{SHARED_KUBECONFIG}", K3s::kubeconfig(plan))),
    };
    let host_options: String = host_options.collect();
    // Two clusters may have different hosts of one name.
    let inventory = &digest(host_options.as_bytes())[..6];
    let script = host_script(plan);
    let login = include_str!("remote/login.sh");
    let connect = include_str!("remote/ssh.sh");
    format!(
        r#"{kubeconfig}{script}inventory_id={inventory}
{connect}{login}plain_ssh() {{
    is_shared=yes
    for word; do
        case $word in
            # Compression is set for a whole connection, and -G makes none.
            -oControlPath=* | -C | -G) is_shared='' && continue ;;
            -*) continue ;;
{aliases}{host_options}        esac
        break
    done
    connect "${{is_shared:+$inventory_id.$word}}" "$@"
}}
"#
    )
}

/// The shell line that tells `ready` where hosts have their script.
pub(crate) fn host_script(plan: &Plan) -> String {
    format!("host_script={}/rollout.sh\n", Hosts::folder(plan))
}

/// The shell line that puts files before the operator's own credentials. `kubectl` skips those that are missing, and the first one wins.
pub(crate) fn prefer_kubeconfig(files: &str) -> String {
    let files = shell_line(&[files]);
    format!("export KUBECONFIG={files}:\"${{KUBECONFIG:-${{HOME:-}}/.kube/config}}\"\n")
}

/// Calls a function for each value, for many values at the same time, and returns the results in the order of the values.
pub(crate) fn parallel_map<T: Sync, R: Send>(
    values: &[T],
    work: impl Fn(&T) -> R + Sync,
) -> Vec<R> {
    match USES_JUMP_HOST.load(Ordering::Relaxed) {
        true => map_limited(MAX_VIA_JUMP_HOST, values, work),
        false => map_limited(MAX_PARALLEL, values, work),
    }
}

/// The same, for this many values at the same time: all of them ask one server.
pub(crate) fn map_limited<T: Sync, R: Send>(
    max_parallel: usize,
    values: &[T],
    work: impl Fn(&T) -> R + Sync,
) -> Vec<R> {
    let next = AtomicUsize::new(0);
    let done = threads::map_in_threads(0..values.len().min(max_parallel), |_| {
        let mut done = Vec::new();
        loop {
            let at = next.fetch_add(1, Ordering::Relaxed);
            let Some(value) = values.get(at) else {
                return done;
            };
            done.push((at, work(value)));
        }
    });
    let mut done: Vec<(usize, R)> = done.into_iter().flatten().collect();
    done.sort_by_key(|(at, _)| *at);
    done.into_iter().map(|(_, result)| result).collect()
}

/// The last line that says something.
pub(crate) fn last_line(text: &str) -> Option<&str> {
    text.lines().map(str::trim).rfind(|line| !line.is_empty())
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;

    use lurus_spec::model::Inventory;

    use super::*;

    const SSH: &str = "ssh -o RemoteCommand=none -o RequestTTY=no -o PermitLocalCommand=no -o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=15";

    #[test]
    fn calls_share_a_connection_unless_they_test_a_login_or_the_user_has_one() {
        let compiled = crate::fixture::minimal();
        let functions = ssh_function(&compiled.plans["hosts"]);
        let double = r#"command() { case $* in *'-G bastion') echo controlpath /x ;; *lurus-login*) ;; *) echo "$@" ;; esac; }"#;
        let socket = |line: &str| {
            let output = run_query(&format!("{functions}{double}; {line}")).unwrap();
            output
                .split(' ')
                .find_map(|word| Some(word.strip_prefix("-oControlPath=")?.to_owned()))
        };
        assert_eq!(
            socket("ssh one true").unwrap(),
            socket("ssh -t one date").unwrap()
        );
        assert_ne!(socket("ssh one true"), socket("ssh two true"));
        assert_eq!(socket("ssh -oControlPath=none one true").unwrap(), "none");
        assert_eq!(socket("ssh bastion true"), None);
    }

    #[test]
    fn many_are_asked_at_the_same_time_and_answer_in_order() {
        let values: Vec<usize> = (0..MAX_PARALLEL * 3).collect();
        let together = Barrier::new(MAX_PARALLEL);
        let doubled = parallel_map(&values, |value| {
            together.wait();
            value * 2
        });
        assert_eq!(
            doubled,
            values.iter().map(|value| value * 2).collect::<Vec<_>>()
        );
    }

    #[test]
    fn a_jump_host_is_known_by_the_settings_of_ssh() {
        assert!(uses_jump_host("user admin\nproxyjump gate\n"));
        assert!(!uses_jump_host("user admin\nproxyusefdpass no\n"));
    }

    #[test]
    fn a_host_is_reached_as_the_inventory_says_and_is_not_waited_for() {
        let mut plan = crate::fixture::minimal().plans["hosts"].clone();
        let mut hosts = plan.inventory.hosts().to_vec();
        hosts[0] = hosts[0].clone().with_ssh_port(lurus_spec::port!(2222));
        plan.inventory = Inventory::new(Vec::new(), hosts, Vec::new());
        let typed = |line: &str| {
            let script = format!(
                "{}command() {{ echo \"$@\"; }}; {line}",
                ssh_function(&plan)
            );
            let output = Command::new("sh").args(["-c", &script]).output().unwrap();
            String::from_utf8(output.stdout).unwrap()
        };
        assert_eq!(
            typed("ssh -C node-1 true"),
            format!("{SSH} -oPort=2222 -C node-1 true\n")
        );
        assert_eq!(
            typed("ssh node-2 ping node-1"),
            format!("{SSH} node-2 ping node-1\n")
        );
    }
}
