//! Why a plan is refused, and who may override that. Each override has a name, and the plan lists it.

use std::collections::BTreeSet;
use std::fmt;

use lurus_spec::targets::hosts::holds::Hold;

use crate::system::outcome::{Failure, refuse};

/// What a refusal guards against.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Risk {
    DataLoss,
    /// The member's own host does not answer.
    Unreachable,
    Held(Hold),
    /// Services would write to a store that waits for its restore.
    EmptyStore,
    /// A group loses its quorum, its primary or its last ready member, although it has enough members to avoid that.
    Outage,
    /// The host of a peer is down, left out or out of service.
    HostDown,
    Unhealthy,
    /// A member stops without the check of its component.
    SkippedCheck,
    FailedSwitchover,
    UnknownPrimary,
    RunningTask,
    ManualStep,
    ClosedPort,
    MissingAddress,
    MixedArchitectures,
    Uncommitted,
}

impl Risk {
    /// Those that `--anyway` can waive.
    pub(crate) const WAIVABLE: [Self; 12] = [
        Self::Outage,
        Self::HostDown,
        Self::Unhealthy,
        Self::SkippedCheck,
        Self::FailedSwitchover,
        Self::UnknownPrimary,
        Self::RunningTask,
        Self::ManualStep,
        Self::ClosedPort,
        Self::MissingAddress,
        Self::MixedArchitectures,
        Self::Uncommitted,
    ];

    /// What the plan and `--anyway` call it.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::DataLoss => "data-loss",
            Self::Unreachable => "unreachable",
            Self::Held(Hold::Restore) => "unfinished-restore",
            Self::Held(Hold::AbandonedRestore) => "abandoned-restore",
            Self::Held(Hold::Maintenance) => "maintenance",
            Self::Held(Hold::Move) => "unfinished-move",
            Self::Held(Hold::Rotation) => "missed-rotation",
            Self::EmptyStore => "empty-store",
            Self::Outage => "outage",
            Self::HostDown => "host-down",
            Self::Unhealthy => "unhealthy-member",
            Self::SkippedCheck => "health-check",
            Self::FailedSwitchover => "failed-switchover",
            Self::UnknownPrimary => "unknown-primary",
            Self::RunningTask => "running-task",
            Self::ManualStep => "manual-step",
            Self::ClosedPort => "closed-port",
            Self::MissingAddress => "missing-address",
            Self::MixedArchitectures => "mixed-architectures",
            Self::Uncommitted => "uncommitted-files",
        }
    }

    fn index(self) -> Option<usize> {
        Self::WAIVABLE.iter().position(|other| *other == self)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Refusal {
    pub(crate) risk: Risk,
    pub(crate) fact: String,
    /// What to type. A plan that overrides the refusal leaves it out.
    advice: String,
}

impl Refusal {
    pub(crate) fn new(risk: Risk, fact: impl Into<String>, advice: impl Into<String>) -> Self {
        Self {
            risk,
            fact: fact.into(),
            advice: advice.into(),
        }
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let named = format!("`--anyway={}`", self.risk.name());
        let advice = match self.risk.index() {
            Some(_) => &self.advice.replace(FLAG, &named),
            None => &self.advice,
        };
        write!(f, "{}: {advice}", self.fact)
    }
}

/// An operation that takes certain risks by its nature, without any flag.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Exception {
    /// The operator asks for the outage.
    Stop,
    /// Nothing may keep it from repairing a local cluster.
    Up,
    /// The member that restarts is the one that is stuck.
    Repair,
    /// A refusal would leave that host out of service.
    HostIsOut,
    /// Its steps stop members on purpose.
    Procedure,
    /// It is also the way out of an abandoned one.
    Restore,
    /// The rollouts that are steps of that restore.
    SiteRestore,
    /// It stops the services of a store that starts empty, and may be repeated until the restore.
    EmptyStart,
    /// Members in adjacent states may be unable to ask each other.
    Encryption,
    /// A leaked secret cannot wait for a host.
    Rotation,
    /// Until it ends, no rollout can replace a host that is down.
    BegunRotation,
    /// It is only shown, and is planned again before it runs.
    Forecast,
}

impl Exception {
    fn risks(self) -> (&'static str, &'static [Risk]) {
        use Risk::{
            ClosedPort, EmptyStore, FailedSwitchover, Held, HostDown, Outage, SkippedCheck,
            Unhealthy, UnknownPrimary,
        };
        match self {
            Self::Stop => ("`stop`", &[Outage]),
            Self::Up => ("`up`", &[Outage, Unhealthy]),
            Self::Repair => ("the repair", &[SkippedCheck, FailedSwitchover]),
            Self::HostIsOut => ("a host that is out", &[Outage]),
            Self::Procedure => ("the procedure", &[Outage]),
            Self::Restore => (
                "the restore",
                &[Outage, Held(Hold::AbandonedRestore), EmptyStore],
            ),
            Self::EmptyStart => ("`--start-empty`", &[Outage, EmptyStore]),
            Self::SiteRestore => (
                "the restore",
                &[Held(Hold::Restore), Held(Hold::AbandonedRestore)],
            ),
            Self::Encryption => (
                "the change of encryption",
                &[FailedSwitchover, UnknownPrimary, ClosedPort],
            ),
            Self::Rotation => ("the rotation", &[HostDown]),
            Self::BegunRotation => ("the rotation", &[Outage, HostDown, Unhealthy]),
            Self::Forecast => ("the forecast", &[Outage]),
        }
    }
}

/// The risks that one command may take. By default there are none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Waivers {
    /// For each of [`Risk::WAIVABLE`].
    anyway: [bool; Risk::WAIVABLE.len()],
    exception: Option<Exception>,
}

impl From<Exception> for Waivers {
    fn from(exception: Exception) -> Self {
        Self::default().with_exception(exception)
    }
}

impl Waivers {
    /// Those that the operator has named.
    pub(crate) fn for_risks(risks: &[Risk]) -> Self {
        Self {
            anyway: Risk::WAIVABLE.map(|risk| risks.contains(&risk)),
            exception: None,
        }
    }

    /// Those of a command line, with or without a bare `--anyway`.
    pub(crate) fn of(anyway: bool) -> Self {
        Self::for_risks(if anyway { &Risk::WAIVABLE } else { &[] })
    }

    pub(crate) fn with_exception(self, exception: impl Into<Option<Exception>>) -> Self {
        Self {
            exception: exception.into().or(self.exception),
            ..self
        }
    }

    pub(crate) fn covers(self, risk: Risk) -> bool {
        self.granted_by(risk).is_some()
    }

    /// The line of the plan that names an override; `None` if the risk is not waived.
    pub(crate) fn waiver_note(self, risk: Risk, fact: &str) -> Option<String> {
        let (by, name) = (self.granted_by(risk)?, risk.name());
        Some(match risk == Risk::Outage && by != FLAG {
            // It reads like any other outage that the plan announces.
            true => format!("{name}: {fact}"),
            false => format!("{by}{WAIVES_SEPARATOR}{name}: {fact}"),
        })
    }

    /// Fails with the refusals that are not waived. Returns the notes on the others.
    pub(crate) fn ensure_waived(
        self,
        refusals: impl IntoIterator<Item = Refusal>,
    ) -> Result<Vec<String>, Failure> {
        let mut unwaived = Vec::new();
        let notes = self.partition_refusals(refusals, &mut unwaived);
        refuse(unwaived).map(|()| notes)
    }

    /// Returns the notes on the refusals that are waived, and adds the others to `unwaived`.
    pub(crate) fn partition_refusals(
        self,
        refusals: impl IntoIterator<Item = Refusal>,
        unwaived: &mut Vec<String>,
    ) -> Vec<String> {
        let mut notes = Vec::new();
        for refusal in refusals {
            match self.waiver_note(refusal.risk, &refusal.fact) {
                Some(note) => notes.push(note),
                // A plan may stop a member several times.
                None if unwaived.contains(&refusal.to_string()) => {}
                None => unwaived.push(refusal.to_string()),
            }
        }
        notes
    }

    fn granted_by(self, risk: Risk) -> Option<&'static str> {
        let exception_risks = self.exception.map(Exception::risks);
        let exception_risks = exception_risks.filter(|(_, risks)| risks.contains(&risk));
        let flag = risk.index().filter(|at| self.anyway[*at]).map(|_| FLAG);
        exception_risks.map(|(by, _)| by).or(flag)
    }
}

const FLAG: &str = "`--anyway`";
const WAIVES_SEPARATOR: &str = " waives ";

/// Drops the waivers that are among those `named` already.
pub(super) fn dedup_waiver_notes(notes: &mut Vec<String>, named: &mut BTreeSet<String>) {
    notes.retain(|note| !note.contains(WAIVES_SEPARATOR) || named.insert(note.clone()));
}
