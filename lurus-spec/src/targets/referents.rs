//! What the symbols of a plan refer to. It exists: otherwise a check would have refused the plan.

use crate::literal::{HostName, Name};
use crate::plan::{Index, Member, Workload};

impl<'a> Index<'a> {
    /// A member, and its workload.
    pub(super) fn named(&self, member: &Name) -> (&'a Workload, &'a Member) {
        self.member(member)
            .expect("a checked plan refers to members that exist")
    }

    /// The member of a workload on this host.
    pub(super) fn local_member(&self, workload: &Name, port: &str, host: &HostName) -> &'a Member {
        self.serving_members(workload, port, host)
            .first()
            .expect("a checked plan refers to members beside that exist")
    }
}

/// The number of a member's port.
pub(super) fn port(member: &Member, name: &str) -> String {
    let port = member.port(name);
    port.expect("a checked plan names ports that exist")
        .to_string()
}
