//! The members that an action is about, and what can happen to them.

use std::collections::BTreeSet;
use std::fmt;

use lurus_spec::plan::{Member, Workload};

#[derive(Clone, Debug)]
pub(crate) struct Effect {
    pub(crate) group: String,
    pub(crate) instance: Instance,
    pub(crate) kind: EffectKind,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum EffectKind {
    /// If it is the primary, another member takes over.
    SwitchOver,
    /// Load balancers send it no more requests.
    Drain,
    Stop,
    /// It starts, becomes ready, and gets requests.
    Start,
    /// It gets a vote in its store.
    Join,
    /// Its store takes it off the member list.
    Leave,
    /// Its store forgets the member of this name, on whichever host. It may run on, but serves nobody.
    Forget,
    /// It gets the volumes of another one.
    CopyFrom(Instance),
    /// Its volumes are not used again.
    Abandon,
}

/// A member on one machine. During a move, two machines have a member of one name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Instance {
    pub(crate) member: String,
    pub(crate) host: String,
}

impl Instance {
    pub(crate) fn new(member: &str, host: &str) -> Self {
        Self {
            member: member.to_owned(),
            host: host.to_owned(),
        }
    }

    pub(crate) fn of(member: &Member) -> Self {
        Self::new(member.name.as_str(), member.host.as_str())
    }
}

impl fmt::Display for Instance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} on {}", self.member, self.host)
    }
}

/// An instance with its group. It prints as the member's name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Subject {
    pub(crate) group: String,
    pub(crate) instance: Instance,
}

impl Subject {
    pub(crate) fn of(group: &Workload, member: &Member) -> Self {
        Self::new(group, Instance::of(member))
    }

    pub(crate) fn new(group: &Workload, instance: Instance) -> Self {
        let group = group.name.to_string();
        Self { group, instance }
    }

    pub(crate) fn all(members: &[(&Workload, &Member)]) -> Vec<Self> {
        Vec::from_iter(members.iter().map(|(group, one)| Self::of(group, one)))
    }

    pub(crate) fn effects(&self, all: impl IntoIterator<Item = EffectKind>) -> Vec<Effect> {
        let effects = all.into_iter().map(|kind| Effect {
            group: self.group.clone(),
            instance: self.instance.clone(),
            kind,
        });
        effects.collect()
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.instance.member)
    }
}

/// A member whose container is replaced or removed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OutgoingMember {
    pub(crate) member: Subject,
    pub(crate) is_running: bool,
    /// Whether it first hands over, if it is the primary by then.
    pub(crate) switches_over: bool,
}

impl OutgoingMember {
    /// These effects, after its switchover.
    pub(super) fn effects(&self, all: impl IntoIterator<Item = EffectKind>) -> Vec<Effect> {
        let switchover = self.switches_over.then_some(EffectKind::SwitchOver);
        self.member.effects(switchover.into_iter().chain(all))
    }
}

impl fmt::Display for OutgoingMember {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.member.fmt(f)
    }
}

pub(super) fn names(members: impl IntoIterator<Item: ToString>) -> String {
    Vec::from_iter(members.into_iter().map(|one| one.to_string())).join(", ")
}

pub(super) fn sorted_names(members: impl IntoIterator<Item: ToString>) -> String {
    names(BTreeSet::from_iter(
        members.into_iter().map(|one| one.to_string()),
    ))
}

pub(super) fn hosts(members: &[OutgoingMember]) -> String {
    sorted_names(members.iter().map(|one| &one.member.instance.host))
}
