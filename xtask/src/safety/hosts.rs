//! Why a rollout cannot begin.
//!
//! In: the hosts as they answered. Out: a text for each problem, with what to type. All of them are found before anything changes.

use lurus_spec::literal::Ip;
use lurus_spec::model::Host;
use lurus_spec::plan::Plan;
use lurus_spec::targets::compose::ComposeFile;
use lurus_spec::targets::hosts::Hosts;

use crate::observe::facts::HostFacts;
use crate::safety::{Refusal, Risk};
use crate::system::images::SavedImages;

/// More seconds than these between two clocks are no measuring error, and certificates and elections depend on them.
const MAX_CLOCK_SKEW: i64 = 30;
/// Less room than this, in MiB, is not enough for a new image.
const MIN_FREE_MIB: u64 = 2048;

/// What speaks against a change of this host. `others` are the secrets of which it has unknown values.
pub(crate) fn problems(plan: &Plan, host: &str, facts: &HostFacts, others: &[&str]) -> Vec<String> {
    // Nothing else is known of such a host.
    if !facts.sudo_error.is_empty() {
        return vec![format!(
            "{host} does not let this user be root without a password: {}; as root there, install sudo and write `USER ALL=(ALL) NOPASSWD: ALL` into /etc/sudoers.d/USER, or set `ssh_user = \"root\"` under [hosts.{host}] in spec/; `ssh {host} sudo -n true` tests it",
            facts.sudo_error
        )];
    }
    let mut problems = Vec::new();
    let described = plan.inventory.hosts().iter();
    let mut described = described.filter(|described| described.name.as_str() == host);
    let described = described.next();
    problems.extend(described.and_then(|host| firewall_lockout(plan, host, facts)));
    let planned = described.into_iter().flat_map(|host| &host.addresses);
    let planned: Vec<String> = planned.map(|address| address.ip.to_string()).collect();
    if !planned
        .iter()
        .any(|address| facts.addresses.contains(address))
    {
        problems.push(format!(
            "`ssh {host}` reaches a machine with the addresses {}, not {}: correct the addresses or `ssh_address` of {host} in spec/, or its `HostName` in ~/.ssh/config",
            facts.addresses.join(", "),
            planned.join(", ")
        ));
    }
    if facts.clock_skew.abs() > MAX_CLOCK_SKEW {
        let direction = if facts.clock_skew > 0 {
            "ahead of"
        } else {
            "behind"
        };
        problems.push(format!(
            "the clock of {host} is {} s {direction} the one of this machine: `ssh {host} sudo timedatectl set-ntp true`",
            facts.clock_skew.abs()
        ));
    }
    let project = plan.identity().project();
    if !facts.project.is_empty() && facts.project != project {
        problems.push(format!(
            "{} on {host} has the files of another cluster, {}: move it away there",
            Hosts::folder(plan),
            facts.project
        ));
    }
    if facts
        .free_disk_mib
        .is_some_and(|free_space| free_space < MIN_FREE_MIB)
    {
        problems.push(format!(
            "{host} has {} MiB left for images and containers, and needs {MIN_FREE_MIB}: `ssh {host} sudo docker system df` shows what uses the space",
            facts.free_disk_mib.unwrap_or_default()
        ));
    }
    if !others.is_empty() {
        problems.push(format!(
            "{host} has other values of {}: if they were changed here, `cargo xtask secrets rotate {folder} --on hosts` changes them there; else run `git pull`; if they are not sealed, or nobody has pushed them, `cargo xtask secrets fetch {folder}` gets those of the hosts",
            others.join(", "),
            folder = plan.folder
        ));
    }
    problems
}

/// Why a host cannot run the saved images.
pub(crate) fn architecture_mismatch(
    plan: &Plan,
    host: &str,
    facts: &HostFacts,
    saved: &SavedImages,
) -> Option<String> {
    let architecture = Some(facts.architecture()).filter(|name| !name.is_empty())?;
    let members = plan
        .members()
        .filter(|(_, member)| member.host.as_str() == host);
    let mut images = members.map(|(workload, _)| workload.image.to_string());
    let missing = images
        .find(|image| saved.0.contains_key(image) && saved.get(image, architecture).is_none());
    missing.map(|image| {
        format!(
            "{host} needs images for {architecture}, and {image} was saved for another architecture: `cargo xtask images {} --platform linux/{architecture} --save FOLDER` adds them to the folder",
            plan.folder
        )
    })
}

/// Why the described firewall would not let in the connection by which this machine has come.
fn firewall_lockout(plan: &Plan, host: &Host, facts: &HostFacts) -> Option<String> {
    let ((from, port), name) = (facts.connection?, &host.name);
    if host.is_port_open(port, false) {
        return None;
    }
    if port != host.ssh_port() {
        return Some(format!(
            "ssh reaches {name} on port {port}, and its firewall would open only {}: write `ssh_port = {port}` under [hosts.{name}] in spec/",
            host.ssh_port()
        ));
    }
    let address = from.to_canonical().to_string().parse::<Ip>().ok();
    let mut networks = plan.operators.iter();
    let is_admitted = networks.any(|network| address.is_some_and(|ip| network.contains(ip)));
    (!plan.operators.is_empty() && !is_admitted).then(|| match address {
        Some(_) => format!(
            "ssh reaches {name} from {from}, which its firewall would lock out: add `.operators(cidr!(\"{from}/32\"))` to the cluster, or connect from one of its networks"
        ),
        None => format!(
            "ssh reaches {name} from {from}, and its firewall would let in operators only over IPv4: set `ssh_address` of {name} to an IPv4 address"
        ),
    })
}

/// Members that do not work, each with a sentence. An instance of an application does not count if the host's `new` Compose file replaces it: that is how a
/// bad release ends. Nor does one that gets a new third-party secret, because the old one may have been revoked.
pub(crate) fn broken_members(
    plan: &Plan,
    host: &str,
    facts: &HostFacts,
    new: &ComposeFile,
    gets_secret: impl Fn(&str) -> bool,
) -> Vec<(String, Refusal)> {
    let broken = facts.broken_containers().filter_map(|(made, how)| {
        let name = &made.container.service;
        let mut members = plan.members();
        let is_application =
            members.any(|(group, one)| one.name.as_str() == name && group.connections.is_some());
        let is_replaced = gets_secret(name)
            || new.services.get(name).is_some_and(|service| {
                let digest = facts.digests.get(name).map(String::as_str);
                facts.described_services.services.get(name) != Some(service)
                    || made.difference(service, digest).is_some()
            });
        (!is_application || !is_replaced).then(|| {
            (
                name.clone(),
                unhealthy_refusal(&format!("{name} on {host} is {how}")),
            )
        })
    });
    broken.collect()
}

pub(crate) fn unhealthy_refusal(fact: &str) -> Refusal {
    let advice = "fix that first, or add `--anyway` if this rollout is the fix";
    Refusal::new(Risk::Unhealthy, fact, advice)
}

#[cfg(test)]
mod tests {
    use lurus_spec::file_tree::digest;
    use lurus_spec::plan::Platform as _;
    use lurus_spec::targets::compose::ObservedContainer;

    use super::*;
    use crate::observe::drift::line_digests;
    use crate::observe::secrets::HostSecrets;

    #[track_caller]
    fn check(change: impl Fn(&mut HostFacts), expected: &[&str]) {
        let compiled = crate::fixture::minimal();
        let plan = &compiled.plans[Hosts.name()];
        let mut facts = HostFacts {
            addresses: vec!["10.0.1.11".to_owned()],
            has_docker: true,
            free_disk_mib: Some(MIN_FREE_MIB),
            secrets: [("A".to_owned(), digest(b"A=1"))].into(),
            ..HostFacts::default()
        };
        change(&mut facts);
        let secrets = HostSecrets {
            variables: line_digests("A=1\nB=2\n"),
            ..HostSecrets::default()
        };
        let found = problems(plan, "node-1", &facts, &secrets.conflicts(&facts));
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
            |facts| facts.addresses.clear(),
            &["`ssh_address` of node-1"],
        );
        check(
            |facts| facts.sudo_error = "a password is required".to_owned(),
            &["sudo -n true"],
        );
        check(|facts| facts.clock_skew = -300, &["300 s behind"]);
        check(
            |facts| facts.project = "lurus-other".to_owned(),
            &["another cluster, lurus-other"],
        );
        check(|facts| facts.free_disk_mib = Some(100), &["100 MiB left"]);
        let old = digest(b"A=2");
        check(
            |facts| drop(facts.secrets.insert("A".to_owned(), old.clone())),
            &["other values of A:"],
        );
    }

    #[test]
    fn a_firewall_that_would_lock_this_machine_out_is_refused() {
        let mut plan = crate::fixture::minimal().plans[Hosts.name()].clone();
        let mut found = |operators: &[&str], from: &str, port| {
            plan.operators = operators.iter().map(|one| one.parse().unwrap()).collect();
            let facts = HostFacts {
                connection: Some((from.parse().unwrap(), port)),
                ..HostFacts::default()
            };
            firewall_lockout(&plan, &plan.inventory.hosts()[0], &facts).unwrap_or_default()
        };
        let office = ["192.0.2.0/24"];
        assert_eq!(found(&[], "2001:db8::1", 22), "");
        assert_eq!(found(&office, "192.0.2.7", 22), "");
        assert!(found(&[], "192.0.2.7", 2222).contains("write `ssh_port = 2222`"));
        assert!(found(&office, "198.51.100.7", 22).contains("\"198.51.100.7/32\""));
        assert!(found(&office, "2001:db8::1", 22).contains("only over IPv4"));
    }

    #[test]
    fn images_of_an_arm_laptop_are_not_brought_to_other_hosts() {
        let compiled = crate::fixture::minimal();
        let facts = HostFacts {
            machine: "x86_64".to_owned(),
            ..HostFacts::default()
        };
        let plan = &compiled.plans["hosts"];
        let image = plan
            .workload(&"pg".parse().unwrap())
            .unwrap()
            .image
            .to_string();
        let found = |architectures: &[&str]| {
            let files = architectures
                .iter()
                .map(|name| crate::system::images::file_name(&image, "1f", name).into());
            architecture_mismatch(plan, "node-1", &facts, &SavedImages::of(files))
        };
        assert!(
            found(&["arm64"])
                .unwrap()
                .contains("--platform linux/amd64")
        );
        assert_eq!([found(&["arm64", "amd64"]), found(&[])], [None, None]);
    }

    #[test]
    fn a_broken_member_stops_the_rollout_unless_it_is_an_application_that_is_replaced() {
        let compiled = crate::fixture::move_in_cluster();
        let found = |name: &str, image: &str| {
            let file = |image| {
                ComposeFile::parse(&format!("services: {{{name}: {{image: {image}}}}}")).unwrap()
            };
            let line = format!("1\t{name}\trestarting\tRestarting (1) 2 seconds ago\tbad\thash\t");
            let facts = HostFacts {
                containers: ObservedContainer::parse(&line),
                described_services: file("bad").into(),
                ..HostFacts::default()
            };
            broken_members(
                &compiled.plans["hosts"],
                "node-1",
                &facts,
                &file(image),
                |_| false,
            )
            .into_iter()
            .map(|(_, refusal)| refusal.to_string())
            .collect::<String>()
        };
        assert_eq!(found("shop-1", "good"), "");
        assert!(found("shop-1", "bad").contains("shop-1 on node-1 is restarting: fix that first"));
        assert!(found("pg-1", "good").contains("pg-1 on node-1 is restarting"));
    }
}
