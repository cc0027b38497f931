//! The member that gets a new certificate before all others, and its old one back if it fails with it.
//!
//! In: the members with certificates. Out: a stage and its undo. Nothing is run here.

use std::cmp::Reverse;

use lurus_spec::plan::{Cost, Kind, Member, MemberAction, Plan, Tls};
use lurus_spec::targets::CertificateHolder;
use lurus_spec::targets::hosts::{Hosts, shell_line};

use crate::backend::checks::{CheckTiming, health_check};
use crate::backend::served_certificates;
use crate::step::{Action, Stage, Step, Subject};
use crate::system::target::On;

/// How many seconds each check may take. No data has to be copied, so a component's own limit would only prolong a failure.
const CHECK_TIMEOUT: u64 = 90;

pub(crate) struct Canary<'a> {
    on: On,
    plan: &'a Plan,
    pub(crate) holder: &'a CertificateHolder<'a>,
    pub(crate) member: &'a Member,
    renewal: &'a Cost,
}

impl<'a> Canary<'a> {
    /// The members that can go first, beginning with the one that clients would miss least. K3S has none, because the pods of a group
    /// share their files.
    pub(crate) fn candidates(
        on: On,
        plan: &'a Plan,
        holders: &'a [CertificateHolder<'a>],
    ) -> Vec<Self> {
        let servers = holders
            .iter()
            .filter(|holder| on != On::K3s && holder.workload.kind == Kind::Service);
        let all = servers.filter_map(|holder| {
            Some(Self {
                on,
                plan,
                holder,
                member: holder.members.first()?,
                renewal: &holder.tls.server_certificate.as_ref()?.renewal_cost,
            })
        });
        let mut all: Vec<Self> = all.collect();
        all.sort_by_cached_key(|canary| {
            let workload = canary.holder.workload;
            let mut order = plan.order.iter();
            (
                served_certificates::lines(on, plan, canary.holder, canary.member).is_empty(),
                canary.restarts(),
                workload.members.len() == 1,
                order.position(|start_step| start_step.component == workload.component),
                // The first member is the likeliest primary, and checks run in it.
                Reverse(canary.member.index),
            )
        });
        all
    }

    /// The stage in which it loads the files in its generated folder. `loaded` waits until it has. On `local`, the caller restores that
    /// folder before the undo.
    pub(crate) fn stage(&self, loaded: Vec<String>) -> Stage {
        let (plan, member) = (self.plan, self.member);
        let (mut trial, mut undo) = (Vec::new(), Vec::new());
        if self.on == On::Hosts {
            let host = member.host.as_str();
            let path = format!("provided/{}/{}", Tls::FOLDER, member.name);
            let folder = format!("{}/{path}", Hosts::folder(plan));
            let backup = backup_folder(plan, member);
            trial.push(shell_line(&["back_up_certificate", host, &folder, &backup]));
            trial.push(Hosts::upload(plan, host, &path));
            undo.push(shell_line(&["restore_certificate", host, &folder, &backup]));
        }
        let command = |action| self.on.target().command(plan, member, &action);
        let reload = CertificateHolder::reload_command(self.renewal)
            .and_then(|args| command(MemberAction::Run(args)));
        match (reload, command(MemberAction::Restart)) {
            (Some(reload), Some(restart)) => {
                // A reload may need a connection, which the bad certificate prevents.
                undo.push(format!("{reload} || {restart}"));
                trial.push(reload);
            }
            (None, Some(restart)) if self.restarts() => {
                undo.push(restart.clone());
                trial.push(restart);
            }
            _ => {}
        }
        trial.extend(loaded);
        let clean_up = (self.on == On::Hosts).then(|| remove_backup(plan, member));
        trial.extend(
            self.checks(CHECK_TIMEOUT)
                .into_iter()
                .chain(clean_up.clone()),
        );
        // A component that fails with the old files too must not hold up the next rollout, which may repair it.
        undo.extend(clean_up.into_iter().chain(self.checks(CHECK_TIMEOUT)));
        let subject = Subject::of(self.holder.workload, member);
        Stage {
            undo: vec![Step::new(
                Action::RestoreCertificate(subject.clone(), self.restarts()),
                undo,
            )],
            ..Stage::single_step(Action::TryCertificate(subject, self.restarts()), trial)
        }
    }

    /// The lines that wait so long for its component to be healthy. They make new connections, which verify the certificate.
    pub(crate) fn checks(&self, seconds: u64) -> Vec<String> {
        let when = CheckTiming {
            settings_pending: true,
            ..CheckTiming::SETTLED
        };
        let component = &self.holder.workload.component;
        let lines = health_check(self.on.target(), self.plan, component, when).into_iter();
        lines
            .map(|line| format!("time_limit={seconds}; {line}"))
            .collect()
    }

    fn restarts(&self) -> bool {
        !matches!(self.renewal, Cost::Nothing | Cost::Reload(_))
    }
}

/// The folder in a host's state that has a member's old files. While it exists, the member may have loaded either certificate.
pub(crate) fn backup_name(member: &Member) -> String {
    format!("certificate-{}", member.name)
}

/// The line that deletes that folder.
pub(crate) fn remove_backup(plan: &Plan, member: &Member) -> String {
    let backup = backup_folder(plan, member);
    shell_line(&["ssh", member.host.as_str(), "sudo", "rm", "-rf", &backup])
}

fn backup_folder(plan: &Plan, member: &Member) -> String {
    format!("{}/{}", Hosts::state_folder(plan), backup_name(member))
}
