//! How `secrets` reaches the hosts of a cluster, and which of them ssh knows.

use std::collections::BTreeSet;
use std::process::{Command, Stdio};

use lurus_spec::Compiled;
use lurus_spec::plan::Plan;
use lurus_spec::plan::Platform as _;
use lurus_spec::targets::hosts::Hosts;

pub(super) use crate::backend::runtime::RunQuery;
use crate::system::remote;

/// What a host that does not answer means for a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unreachable {
    Refused,
    Ignored,
}

/// The [`RunQuery`] of commands, which reaches hosts as the inventory says.
pub(super) fn query_runner(compiled: &Compiled) -> impl Fn(&str) -> Result<String, String> + Sync {
    let plan = compiled.plans.get(Hosts.name());
    let ssh = plan.map_or_default(remote::ssh_function);
    move |line| remote::run_query(&format!("{ssh}{line}"))
}

/// The hosts that have members, sorted.
pub(super) fn host_names(plan: &Plan) -> Vec<&str> {
    let members = plan.workloads.iter().flat_map(|group| &group.members);
    let hosts: BTreeSet<&str> = members.map(|member| member.host.as_str()).collect();
    hosts.into_iter().collect()
}

/// Whether ssh has the key of a host, or why it cannot tell. This opens no connection, and is false on a machine without ssh.
pub(crate) fn is_known_host(host: &str, ask: &RunQuery<'_>) -> Result<bool, String> {
    let config = ask(&format!("ssh -G {host} || [ $? = 127 ]"))?;
    let option = |name: &str| {
        let mut options = config.lines().filter_map(|line| line.split_once(' '));
        options.find_map(|(own, value)| (own == name).then_some(value))
    };
    let address = option("hostname").unwrap_or(host);
    let names = match (option("hostkeyalias"), option("port")) {
        (Some(alias), _) => vec![alias.to_owned()],
        (None, None | Some("22")) => vec![address.to_owned()],
        // ssh also accepts the key that it knows without a port.
        (None, Some(port)) => vec![format!("[{address}]:{port}"), address.to_owned()],
    };
    let home = std::env::var("HOME").unwrap_or_default();
    let files = ["userknownhostsfile", "globalknownhostsfile"].map(option);
    let mut files = files.into_iter().flatten().flat_map(str::split_whitespace);
    Ok(files.any(|file| {
        let in_home = file.strip_prefix("~/").map(|rest| format!("{home}/{rest}"));
        let file = in_home.as_deref().unwrap_or(file);
        names.iter().any(|name| has_key(file, name))
    }))
}

fn has_key(known_hosts: &str, name: &str) -> bool {
    let mut find = Command::new("ssh-keygen");
    find.args(["-F", name, "-f", known_hosts]);
    let found = find.stdin(Stdio::null()).output();
    found.is_ok_and(|output| output.status.success())
}
