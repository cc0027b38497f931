//! Finds members with data that a change puts on another machine. A member's name is its position in a list of hosts, so the new one
//! would start empty under the name of the old one.

use std::fmt;

use lurus_spec::ir::Plan;
use lurus_spec::plan::{Member, Workload};
use lurus_spec::record::{Change, Record, Subject};

/// A member that was on another host, or at another address.
pub(crate) struct Relocation<'p> {
    pub(crate) workload: &'p Workload,
    pub(crate) member: &'p Member,
    /// The host that had it.
    pub(crate) from: String,
}

impl Relocation<'_> {
    /// Whether only the address is new. The description cannot tell whether that is the same machine.
    pub(crate) fn keeps_host_name(&self) -> bool {
        self.from == self.member.host.as_str()
    }

    /// Whether it has no peers and no leader lock, so that nothing could mistake it for its namesake.
    pub(crate) fn is_standalone(&self) -> bool {
        self.workload.members.len() == 1 && self.workload.leads.is_none()
    }
}

impl fmt::Display for Relocation<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Member {
            name,
            host,
            address,
            ..
        } = self.member;
        match self.keeps_host_name() {
            true => write!(f, "{name} from the former {host} to {address}"),
            false => write!(f, "{name} from {} to {host}", self.from),
        }
    }
}

/// The members with volumes that `before` has elsewhere. A renamed host with the same addresses is the same machine.
pub(crate) fn relocations<'p>(
    plan: &'p Plan,
    before: &Record,
    now: &Record,
) -> Vec<Relocation<'p>> {
    let changes = before.changes(now);
    // A member that is named after its host has no namesake elsewhere.
    let numbered = plan.members().filter(|(workload, member)| {
        !workload.volumes.is_empty()
            && member.name.as_str() == format!("{}-{}", workload.name, member.index)
    });
    let found = numbered.filter_map(|(workload, member)| {
        let from = changes
            .iter()
            .find_map(|change| former_host(change, now, workload, member))?;
        Some(Relocation {
            workload,
            member,
            from: from.to_owned(),
        })
    });
    found.collect()
}

/// The host from which this change takes the member, if it does.
fn former_host<'c>(
    change: &'c Change,
    now: &Record,
    workload: &Workload,
    member: &Member,
) -> Option<&'c str> {
    let (before, after) = (change.before.as_ref()?, change.after.as_ref()?);
    let host = member.host.as_str();
    match &change.subject {
        Subject::Host(name) => (name == host && change.option == "address").then_some(name),
        Subject::Component(name) if name == workload.component.as_str() => {
            let mut pairs = before.split(", ").zip(after.split(", "));
            let (from, _) = pairs.find(|(from, to)| *to == host && from != to)?;
            // A store that grows beyond the hosts of `on` lists the others in an option of its own.
            let is_further_host = workload.resizing.is_some()
                && workload.members.len() > now.members_of(workload)
                && workload
                    .members
                    .iter()
                    .all(|peer| peer.host.as_str() != from);
            (change.option == "on" || is_further_host).then_some(from)
        }
        Subject::Cluster | Subject::Component(_) | Subject::Image(_) | Subject::Network(_) => None,
    }
}

/// What to do instead, as indented lines.
pub(crate) fn alternatives(plan: &Plan, relocations: &[Relocation<'_>]) -> String {
    let cluster = &plan.folder;
    let mut lines = vec![
        format!(
            "to replace a machine: undo this change, run `cargo xtask maintenance {cluster} HOST` if it still works, power it off for good, give the new one its name and addresses, and roll out; keep the old disk, because what only that host has, such as backups, starts empty"
        ),
        "to add or remove hosts: change only the end of each `.on(…)`".to_owned(),
        format!(
            "to give the same machine another address: keep its name, and follow \"Change host addresses\" in the runbook, generated/{cluster}/README.md"
        ),
    ];
    if relocations
        .iter()
        .all(|moved| moved.is_standalone() && !moved.keeps_host_name())
    {
        lines.push("to start empty because the old host is down: keep that host in the inventory, and roll out with `--without HOST`".to_owned());
    }
    format!("  {}", lines.join("\n  "))
}
