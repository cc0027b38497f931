//! The rounds in which members get new certificates, or a new CA.
//!
//! A [`Canary`] tries a new certificate first. In each [`Phase`], all members then get their files. Those that can reload them do,
//! the others get a rolling restart, and every TLS port is verified.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use lurus_spec::literal::Name;
use lurus_spec::plan::{Content, Cost, Kind, Member, MemberAction, Plan, Tls, Workload};
use lurus_spec::targets::CertificateHolder;
use lurus_spec::targets::hosts::{Hosts, shell_line};
use lurus_spec::targets::k3s::K3s;

use super::{Planner, health_check_stage, rotate_command};
use crate::backend::served_certificates;
use crate::planner::canary::Canary;
use crate::safety::CheckedPlan;
use crate::safety::Waivers;
use crate::safety::rotation::{Situation, status_advice};
use crate::step::{Action, RestartReason, Stage, Step};
use crate::system::outcome::Failure;
use crate::system::target::On;

/// A program may act on a signal only in its next loop. The next phase relies on it.
const RELOAD_DELAY: Duration = Duration::from_secs(12);

/// A part of a rotation. Every member is through with one before the next begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Phase {
    /// Members get new certificates of the same authority.
    Renew,
    /// Members trust the next authority too.
    TrustBoth,
    /// Members get certificates of the next authority.
    Switch,
    /// Members trust only the next authority.
    TrustNext,
}

impl Phase {
    /// The option of `rotate` that begins its rotation.
    pub(crate) fn option(self) -> &'static str {
        match self {
            Self::Renew => "--certificates",
            Self::TrustBoth | Self::Switch | Self::TrustNext => "--ca",
        }
    }

    pub(crate) fn title(self) -> &'static str {
        match self {
            Self::Renew => "Members get new keys and certificates",
            Self::TrustBoth => "Members trust the old and the new CA",
            Self::Switch => "Members get keys and certificates from the new CA",
            Self::TrustNext => "Members trust only the new CA",
        }
    }

    pub(crate) fn changes_trust(self) -> bool {
        matches!(self, Self::TrustBoth | Self::TrustNext)
    }
}

/// What the store of certificates says.
#[derive(Clone, Default)]
pub(crate) struct StoredState {
    /// The phase that has begun, and the members that are through with it.
    pub(crate) progress: Option<(Phase, BTreeSet<String>)>,
    pub(crate) has_expired: bool,
    /// Whether members may have loaded weak certificates.
    pub(crate) has_served_weak: bool,
    /// Whether the next CA is another intermediate of the same root, so that members trust it already.
    pub(crate) has_same_roots: bool,
}

/// A member that has to be told of new files.
#[derive(Clone)]
pub(crate) struct Reader<'p> {
    workload: &'p Workload,
    pub(crate) member: &'p Member,
    /// The command by which it reads them; `None` if it restarts.
    reload: Option<Vec<String>>,
}

pub(crate) struct Round<'p> {
    pub(crate) phase: Phase,
    pub(crate) work: RoundWork<'p>,
}

pub(crate) enum RoundWork<'p> {
    Skip,
    Canary(Canary<'p>),
    /// The store enters the phase before this.
    Send,
    /// Of one component, as is a restart.
    Reload(Vec<Reader<'p>>),
    Restart(Vec<Reader<'p>>),
    AwaitReloads,
    /// Checks make new connections, and only those show a certificate that does not work.
    Check,
    /// If it fails, these have to reload again.
    Verify(Vec<Reader<'p>>),
}

impl Round<'_> {
    pub(crate) fn number(&self) -> &'static str {
        match self.phase {
            _ if matches!(self.work, RoundWork::Skip) => "first",
            Phase::Renew => "1/1",
            Phase::TrustBoth => "1/3",
            Phase::Switch => "2/3",
            Phase::TrustNext => "3/3",
        }
    }

    /// The members that are through with the phase once this stage of it has succeeded.
    pub(crate) fn members_finished_by(&self, stage: &Stage) -> Vec<String> {
        match &self.work {
            RoundWork::Restart(_) => stage.restarts.iter().map(Name::to_string).collect(),
            RoundWork::Reload(readers) if stage.restarts.is_empty() => readers
                .iter()
                .map(|one| one.member.name.to_string())
                .collect(),
            RoundWork::Skip
            | RoundWork::Canary(_)
            | RoundWork::Send
            | RoundWork::Reload(_)
            | RoundWork::AwaitReloads
            | RoundWork::Check
            | RoundWork::Verify(_) => Vec::new(),
        }
    }
}

pub(crate) struct Certificates<'p> {
    plan: &'p Plan,
    on: On,
    holders: &'p [CertificateHolder<'p>],
    pub(crate) stored: StoredState,
    /// Whether members refuse each other already. Then none of them is healthy before all have their new files.
    pub(crate) is_broken: bool,
    pub(crate) time_since_reloads: Duration,
    pub(crate) rounds: Vec<Round<'p>>,
}

impl<'p> Certificates<'p> {
    /// What is left of the rotation whose first phase is `first`, or its refusal.
    pub(crate) fn new(
        plan: &'p Plan,
        on: On,
        holders: &'p [CertificateHolder<'p>],
        situation: &Situation,
        first: Phase,
        stored: StoredState,
    ) -> Result<Self, Failure> {
        let servers = holders
            .iter()
            .filter(|holder| holder.tls.server_certificate.is_some());
        let mut servers = servers.flat_map(|holder| holder.members);
        let is_broken = stored.has_expired
            || stored.has_served_weak && servers.any(|member| situation.problem(member).is_some());
        let mut phases = match (first, is_broken) {
            (Phase::Renew, _) => vec![Phase::Renew],
            (_, true) => vec![Phase::TrustNext],
            (_, false) => vec![Phase::TrustBoth, Phase::Switch, Phase::TrustNext],
        };
        let started_phase = stored.progress.as_ref().map(|(phase, _)| *phase);
        phases.retain(|phase| Some(*phase) >= started_phase);
        let mut rotation = Self {
            plan,
            on,
            holders,
            stored,
            is_broken,
            time_since_reloads: Duration::ZERO,
            rounds: vec![Round {
                phase: phases[0],
                work: RoundWork::Skip,
            }],
        };
        rotation.ensure_ready(&phases, situation)?;
        for phase in phases {
            let all = rotation
                .work(phase, started_phase == Some(phase), situation)
                .into_iter();
            rotation
                .rounds
                .extend(all.map(|work| Round { phase, work }));
        }
        Ok(rotation)
    }

    /// Broken certificates are an outage already, which only the restarts can end.
    pub(crate) fn planner(&self, situation: Situation, waivers: Waivers) -> Planner<'p> {
        let has_begun = self.stored.progress.is_some();
        let planner = Planner::new(self.plan, self.on, situation, has_begun, waivers);
        match self.is_broken {
            true => planner.for_confirmed_run(),
            false => planner,
        }
    }

    pub(crate) fn members(&self, situation: &Situation) -> Vec<&'p Member> {
        let members = self.holders.iter().flat_map(|holder| holder.members);
        members
            .filter(|member| situation.is_participating(member))
            .collect()
    }

    fn work(&self, phase: Phase, has_begun: bool, situation: &Situation) -> Vec<RoundWork<'p>> {
        let mut work = Vec::new();
        // A trial needs old certificates that work, and checks that can pass.
        if !phase.changes_trust()
            && !has_begun
            && !self.is_broken
            && situation.down_hosts.is_empty()
        {
            let candidates = Canary::candidates(self.on, self.plan, self.holders);
            work.extend(candidates.into_iter().next().map(RoundWork::Canary));
        }
        work.push(RoundWork::Send);
        let readers = self.readers(phase, situation).into_iter();
        let (reloads, restarts): (Vec<_>, Vec<_>) = readers.partition(|one| one.reload.is_some());
        let are_peers =
            |one: &Reader<'_>, next: &Reader<'_>| one.workload.component == next.workload.component;
        work.extend(
            reloads
                .chunk_by(are_peers)
                .map(|peers| RoundWork::Reload(peers.to_vec())),
        );
        work.extend(
            restarts
                .chunk_by(are_peers)
                .map(|peers| RoundWork::Restart(peers.to_vec())),
        );
        if !reloads.is_empty() {
            work.push(RoundWork::AwaitReloads);
        }
        work.push(RoundWork::Check);
        if !phase.changes_trust() || self.is_broken {
            work.push(RoundWork::Verify(reloads));
        }
        work
    }

    /// Who has to be told in a phase, in the order of the plan. Tasks read the files when they run next.
    fn readers(&self, phase: Phase, situation: &Situation) -> Vec<Reader<'p>> {
        let mut readers = Vec::new();
        for start_step in &self.plan.order {
            for &CertificateHolder {
                workload,
                tls,
                members,
                ..
            } in self.holders
            {
                if workload.component != start_step.component || workload.kind != Kind::Service {
                    continue;
                }
                let renewal = tls
                    .server_certificate
                    .as_ref()
                    .map(|serves| &serves.renewal_cost);
                let costs = match phase {
                    Phase::Renew | Phase::Switch => [renewal, None],
                    Phase::TrustBoth => [Some(&tls.trust), None],
                    Phase::TrustNext => [Some(&tls.trust), renewal.filter(|_| self.is_broken)],
                };
                let costs = costs.into_iter().flatten();
                let costs = BTreeSet::from_iter(costs.filter(|cost| **cost != Cost::Nothing));
                let Some(cost) = costs.first() else { continue };
                let reload = CertificateHolder::reload_command(cost).filter(|_| costs.len() == 1);
                let members = members
                    .iter()
                    .filter(|member| situation.is_participating(member));
                readers.extend(members.map(|member| Reader {
                    workload,
                    member,
                    reload: reload.clone(),
                }));
            }
        }
        readers
    }

    fn ensure_ready(&self, phases: &[Phase], situation: &Situation) -> Result<(), Failure> {
        let (plan, on, has_begun) = (self.plan, self.on, self.stored.progress.is_some());
        situation.ensure_reachable(plan, &self.members(situation))?;
        let readers = phases
            .iter()
            .flat_map(|phase| self.readers(*phase, situation));
        // After an interruption, a member may be unhealthy for lack of its reload.
        let readers = readers.filter(|one| !has_begun || one.reload.is_none());
        let problems = match self.is_broken {
            true => Vec::new(),
            false => situation.problems(&Vec::from_iter(readers.map(|one| one.member)), has_begun),
        };
        let advice = match phases.first().filter(|_| has_begun) {
            Some(phase) => {
                let resume = rotate_command(plan.folder.as_str(), &[phase.option()], on.name());
                format!("fix that, and run `{resume}` to resume")
            }
            None => status_advice(plan, on),
        };
        situation.ensure_certificates_usable(problems, advice)
    }

    fn is_unnecessary(&self, phase: Phase) -> bool {
        phase.changes_trust() && self.stored.has_same_roots && !self.is_broken
    }

    fn is_done(&self, phase: Phase, member: &Member) -> bool {
        let progress = self.stored.progress.as_ref();
        progress.is_some_and(|(started_phase, done)| {
            *started_phase == phase && done.contains(member.name.as_str())
        })
    }

    /// The members that restart in a round. An interruption, or an expired certificate, may have stopped some.
    pub(crate) fn members_to_restart(
        &self,
        round: &Round<'p>,
        situation: &Situation,
    ) -> Vec<(&'p Workload, &'p Member)> {
        let (RoundWork::Reload(readers) | RoundWork::Restart(readers)) = &round.work else {
            return Vec::new();
        };
        let to_restart = readers.iter().filter(|one| {
            let restarts = one.reload.is_none() && !self.is_done(round.phase, one.member);
            !self.is_unnecessary(round.phase) && (restarts || situation.is_stopped(one.member))
        });
        to_restart.map(|one| (one.workload, one.member)).collect()
    }

    /// Plans the round after those that the planner has seen.
    pub(crate) fn plan(
        &self,
        round: &Round<'p>,
        planner: &mut Planner<'_>,
    ) -> Result<CheckedPlan, Failure> {
        let (phase, to_restart) = (
            round.phase,
            self.members_to_restart(round, &planner.observed),
        );
        let stages = match &round.work {
            RoundWork::Skip => planner.mark_skipped(),
            _ if self.is_unnecessary(phase) => Vec::new(),
            RoundWork::Canary(canary) => vec![self.canary_stage(canary, &planner.observed)],
            RoundWork::Send => vec![Stage::of(self.delivery_steps(phase, &planner.observed))],
            RoundWork::Reload(readers) => {
                let mut stages = planner.restart(&to_restart, RestartReason::Certificates, None);
                let remaining = readers
                    .iter()
                    .filter(|one| !self.is_done(phase, one.member));
                let steps = remaining.map(|one| self.reload(one, planner));
                stages.push(Stage::of(steps.collect::<Result<_, _>>()?));
                stages
            }
            RoundWork::Restart(_) if self.is_broken => {
                planner.restart(&to_restart, RestartReason::ExpiredCertificates, None)
            }
            RoundWork::Restart(_) => {
                planner.restart(&to_restart, RestartReason::Certificates, None)
            }
            RoundWork::AwaitReloads => {
                let remaining = RELOAD_DELAY
                    .saturating_sub(self.time_since_reloads)
                    .as_secs();
                vec![Stage::single_step(
                    Action::AwaitReloads,
                    vec![format!("sleep {remaining}")],
                )]
            }
            RoundWork::Check => {
                let with_tls =
                    BTreeSet::from_iter(self.holders.iter().map(|one| &one.workload.component));
                let all = self
                    .plan
                    .order
                    .iter()
                    .map(|start_step| &start_step.component);
                vec![health_check_stage(
                    all.filter(|name| with_tls.contains(name)),
                )]
            }
            RoundWork::Verify(_) => vec![self.verification(&planner.observed)],
        };
        planner.checked(stages)
    }

    /// The lines that wait until the TLS ports of a member serve its certificate.
    fn wait_until_served(
        &self,
        holder: &CertificateHolder<'_>,
        member: &Member,
        situation: &Situation,
    ) -> Vec<String> {
        match situation.is_participating(member)
            && !situation.unroutable_members.contains(member.name.as_str())
        {
            true => served_certificates::lines(self.on, self.plan, holder, member),
            false => Vec::new(),
        }
    }

    fn canary_stage(&self, canary: &Canary<'_>, situation: &Situation) -> Stage {
        let mut loaded = self.wait_until_served(canary.holder, canary.member, situation);
        if loaded.is_empty() {
            loaded.push(format!("sleep {}", RELOAD_DELAY.as_secs()));
        }
        let mut stage = canary.stage(loaded);
        stage
            .notes
            .push("it gets its old one back if it fails".to_owned());
        stage
    }

    /// The steps after which every member sees its new files.
    fn delivery_steps(&self, phase: Phase, situation: &Situation) -> Vec<Step> {
        let step = |to: &str, lines| Step::new(Action::SendCertificates(to.to_string()), lines);
        match self.on {
            On::Local => Vec::new(),
            On::Hosts => {
                let folder = format!("provided/{}", Tls::FOLDER);
                let hosts = BTreeSet::from_iter(
                    self.members(situation)
                        .into_iter()
                        .map(|one| one.host.as_str()),
                );
                let upload = |host: &str| step(host, vec![Hosts::upload(self.plan, host, &folder)]);
                hosts.into_iter().map(upload).collect()
            }
            On::K3s => {
                let holders = self.holders.iter();
                let steps = holders.map(|holder| {
                    step(
                        holder.name.as_str(),
                        self.pod_delivery_commands(phase, holder),
                    )
                });
                steps.filter(|step| !step.lines.is_empty()).collect()
            }
        }
    }

    fn pod_delivery_commands(&self, phase: Phase, holder: &CertificateHolder<'_>) -> Vec<String> {
        let (plan, is_trust) = (self.plan, phase.changes_trust());
        let file = if is_trust { "ca.crt" } else { Content::CHAIN };
        let mut lines = K3s::apply_certificate_commands(plan, holder);
        let is_read = holder.workload.kind == Kind::Service
            && (is_trust || holder.tls.server_certificate.is_some());
        let cat = MemberAction::Run(vec!["cat".to_owned(), format!("{}/{file}", Tls::MOUNT)]);
        let members = holder.members.iter().filter(|_| is_read);
        let cats = Vec::from_iter(
            members.filter_map(|member| self.on.target().command(plan, member, &cat)),
        );
        let copy = format!("generated/{}/{}/{file}", plan.folder, holder.folder);
        let same = Vec::from_iter(cats.iter().map(|cat| format!("{cat} | cmp - {copy}")));
        let what = "the members to see the new files";
        let same = shell_line(&["awaits", what, "300", &same.join("; ")]);
        if let Some(cat) = cats.first() {
            // Nobody can look into an image without `cat`: this is the longest that its host takes.
            lines.push(format!(
                "if {cat} >/dev/null; then {same}; else sleep 120; fi"
            ));
        }
        lines
    }

    fn reload(&self, reader: &Reader<'_>, planner: &Planner<'_>) -> Result<Step, Failure> {
        let member = reader.member;
        let mut line =
            planner.exec_command(member, reader.reload.as_deref().unwrap_or_default())?;
        // A reload may need a connection, which the certificate in use prevents.
        if self.is_broken
            && let Some(restart) =
                self.on
                    .target()
                    .command(self.plan, member, &MemberAction::Restart)
        {
            line += &format!(" || {restart}");
        }
        let action = Action::ReloadCertificates(member.name.to_string());
        Ok(Step::new(action, vec![line]))
    }

    /// It has one step for each host, because sshd limits concurrent logins.
    fn verification(&self, situation: &Situation) -> Stage {
        let mut hosts: BTreeMap<&str, (Vec<&str>, Vec<String>)> = BTreeMap::new();
        for holder in self.holders {
            for member in holder.members {
                let served = self.wait_until_served(holder, member, situation);
                if !served.is_empty() {
                    let (members, lines) = hosts.entry(member.host.as_str()).or_default();
                    members.push(member.name.as_str());
                    lines.extend(served);
                }
            }
        }
        let steps = hosts.into_values().map(|(members, lines)| {
            Step::new(Action::VerifyCertificates(members.join(", ")), lines)
        });
        Stage::of(steps.collect())
    }
}
