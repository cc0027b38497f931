//! Why a rollout cannot begin.
//!
//! In: the hosts as they answered. Out: a text for each problem, with what to type. All of them are found before anything changes.

use std::collections::BTreeMap;

use lurus_spec::file_tree::digest;
use lurus_spec::plan::Plan;
use lurus_spec::targets::compose::ServiceKind;

use super::there::There;

/// More seconds than these between two clocks are no measuring error, and certificates and elections depend on them.
const OFF: i64 = 30;
/// Less room than this, in MiB, is not enough for a new image.
const ROOM: u64 = 2048;

/// What speaks against a change of this host. `secrets` is the text that it would get. Members that do not work count unless `anyway`.
pub(super) fn problems(
    plan: &Plan,
    host: &str,
    there: &There,
    secrets: &str,
    anyway: bool,
) -> Vec<String> {
    let mut problems = Vec::new();
    let cluster = &plan.cluster;
    let described = plan.inventory.hosts().iter();
    let mut described = described.filter(|described| described.name.as_str() == host);
    let planned = described
        .next()
        .into_iter()
        .flat_map(|host| &host.addresses);
    let planned: Vec<String> = planned.map(|address| address.ip.to_string()).collect();
    if !planned
        .iter()
        .any(|address| there.addresses.contains(address))
    {
        problems.push(format!(
            "`ssh {host}` leads to a machine with the addresses {}, and not to {}: correct `HostName` of {host} in ~/.ssh/config, or the address in spec/",
            there.addresses.join(", "),
            planned.join(", ")
        ));
    }
    if !there.sudo.is_empty() {
        problems.push(format!(
            "{host} does not let this user be root without a password: {}; see `ssh {host} sudo -n true`",
            there.sudo
        ));
    }
    if there.ahead.abs() > OFF {
        let way = if there.ahead > 0 {
            "ahead of"
        } else {
            "behind"
        };
        problems.push(format!(
            "the clock of {host} is {} s {way} the one of this machine: `ssh {host} sudo timedatectl set-ntp true`",
            there.ahead.abs()
        ));
    }
    let project = plan.identity().project();
    if !there.project.is_empty() && there.project != project {
        problems.push(format!(
            "the folder {cluster} on {host} has the files of another cluster, {}: move it away there",
            there.project
        ));
    }
    if there.room.is_some_and(|room| room < ROOM) {
        problems.push(format!(
            "{host} has {} MiB left for images and containers, and needs {ROOM}: `ssh {host} docker system df` shows what takes the room",
            there.room.unwrap_or_default()
        ));
    }
    let others = others(there, secrets);
    if !others.is_empty() {
        problems.push(format!(
            "{host} has other values of {}: if they were changed here, `cargo xtask secrets rotate {folder} --on hosts` changes them there; else copy generated/{folder}/.env from the machine that has the secrets of this cluster",
            others.join(", "),
            folder = plan.folder
        ));
    }
    if !anyway {
        problems.extend(broken(host, there));
    }
    problems
}

/// The secrets that a host has with other values.
fn others<'t>(there: &'t There, secrets: &str) -> Vec<&'t str> {
    let here = secrets
        .lines()
        .filter_map(|line| line.split_once('=').map(|(name, _)| (name, line)));
    let here: BTreeMap<&str, String> = here
        .map(|(name, line)| (name, digest(line.as_bytes())))
        .collect();
    let others = there.secrets.iter();
    let others =
        others.filter(|(name, there)| here.get(name.as_str()).is_some_and(|here| here != *there));
    others.map(|(name, _)| name.as_str()).collect()
}

/// Members that run and do not work.
fn broken(host: &str, there: &There) -> Vec<String> {
    let made = there.made.iter();
    // An interrupted rollout leaves one that is on its way, and the next one waits for it.
    let running =
        made.filter(|made| made.container.state != "exited" && made.container.health != "starting");
    let broken = running.filter_map(|made| {
        let how = made.container.shortfall(ServiceKind::Server)?;
        let name = &made.container.service;
        Some(format!(
            "{name} on {host} is {how}: mend that first, or add `--anyway` if this rollout is the cure"
        ))
    });
    broken.collect()
}

#[cfg(test)]
mod tests {
    use lurus_spec::plan::Platform as _;
    use lurus_spec::targets::compose::Made;
    use lurus_spec::targets::hosts::Hosts;

    use super::*;

    #[track_caller]
    fn check(change: impl Fn(&mut There), expected: &[&str]) {
        let mut clusters = released::clusters();
        clusters.retain(|cluster| cluster.name.value.as_str() == "minimal");
        let compiled = lurus_spec::compile(&clusters[0]).unwrap();
        let plan = &compiled.plans[Hosts.name()];
        let mut there = There {
            addresses: vec!["10.0.1.11".to_owned()],
            has_engine: true,
            room: Some(ROOM),
            secrets: [("A".to_owned(), digest(b"A=1"))].into(),
            ..There::default()
        };
        change(&mut there);
        let found = problems(plan, "node-1", &there, "A=1\nB=2\n", false);
        let fits = found
            .iter()
            .zip(expected)
            .all(|(found, expected)| found.contains(expected));
        assert!(found.len() == expected.len() && fits, "{found:#?}");
    }

    #[test]
    fn each_problem_of_a_host_is_named() {
        check(|_| (), &[]);
        check(
            |there| there.addresses.clear(),
            &["correct `HostName` of node-1"],
        );
        check(
            |there| there.sudo = "a password is required".to_owned(),
            &["sudo -n true"],
        );
        check(|there| there.ahead = -300, &["300 s behind"]);
        check(
            |there| there.project = "lurus-other".to_owned(),
            &["another cluster, lurus-other"],
        );
        check(|there| there.room = Some(100), &["100 MiB left"]);
        let old = digest(b"A=2");
        check(
            |there| drop(there.secrets.insert("A".to_owned(), old.clone())),
            &["other values of A:"],
        );
    }

    #[test]
    fn a_member_that_does_not_work_is_a_problem() {
        let line = "1\tpg-1\trunning\tUp 2 hours (unhealthy)\timage\tdigest\tfiles";
        let made = || Made::read(line);
        assert_eq!(made().len(), 1);
        check(
            |there| there.made = made(),
            &["pg-1 on node-1 is unhealthy: mend that first"],
        );
    }
}
