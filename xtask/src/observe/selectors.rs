//! Finds the member that a step of a procedure means by `primary:`, `past:` and the like.

use lurus_spec::plan::automation::MemberSelector;
use lurus_spec::plan::{Member, Plan, Text, Workload};
use lurus_spec::targets::hosts::shell_line;

use crate::backend::answer::Answer;
use crate::backend::shell::Shell;
use crate::system::remote::parallel_map;
use crate::system::target::On;

pub(crate) struct MemberResolver<'a> {
    pub(crate) plan: &'a Plan,
    pub(crate) target: On,
    pub(crate) shell: &'a Shell<'a>,
    /// The hosts that are not asked.
    pub(crate) down_hosts: &'a [String],
}

impl MemberResolver<'_> {
    /// `None` if no member fits.
    pub(crate) fn find<'a>(
        &self,
        pick: MemberSelector,
        group: &'a Workload,
        named: &'a Member,
    ) -> Result<Option<&'a Member>, String> {
        Ok(match pick {
            MemberSelector::Named => Some(named),
            MemberSelector::Primary => self.primary(group)?,
            MemberSelector::RecoveryServer => self.recovery_member(group)?,
            MemberSelector::Any => match self.primary(group)? {
                None => self.first_passing(&group.members, &[Text::literal("true")])?,
                primary => primary,
            },
            MemberSelector::Running if self.target != On::K3s => {
                self.is_running(named)?.then_some(named)
            }
            MemberSelector::Stopped => {
                let exists = self.target != On::K3s && self.docker_succeeds("port", named)?;
                (exists && !self.is_running(named)?).then_some(named)
            }
            MemberSelector::NamedOrStandIn | MemberSelector::Running => {
                self.first_passing(std::slice::from_ref(named), &[Text::literal("true")])?
            }
        })
    }

    fn is_down(&self, member: &Member) -> bool {
        self.down_hosts
            .iter()
            .any(|host| host == member.host.as_str())
    }

    /// Asks Docker, because an image may have no program to run.
    fn is_running(&self, member: &Member) -> Result<bool, String> {
        self.docker_succeeds("top", member)
    }

    /// Whether a command of Docker succeeds for a member's container.
    fn docker_succeeds(&self, verb: &str, member: &Member) -> Result<bool, String> {
        if self.is_down(member) {
            return Ok(false);
        }
        let host = if self.target == On::Hosts {
            member.host.as_str()
        } else {
            ""
        };
        let container = format!("{}-{}-1", self.plan.identity().project(), member.name);
        match Answer::from_probe(
            self.shell,
            &shell_line(&["docker_on", host, verb, &container]),
        ) {
            Answer::Unknown(why) => Err(format!("cannot tell whether {} runs: {why}", member.name)),
            answer @ (Answer::Yes | Answer::No) => Ok(answer == Answer::Yes),
        }
    }

    fn primary<'a>(&self, group: &'a Workload) -> Result<Option<&'a Member>, String> {
        self.first_passing(
            &group.members,
            primary_test(group).unwrap_or(&[Text::literal("true")]),
        )
    }

    /// A member that does not answer may have the recovered server, but is no place for a new one.
    fn recovery_member<'a>(&self, group: &'a Workload) -> Result<Option<&'a Member>, String> {
        if let Some(past) = group.internal.recovery_server.as_ref() {
            let holder = self.first_passing(&group.members, &past.presence_check)?;
            let first_suitable = || {
                self.first_passing(&group.members, &past.placement_check)
                    .ok()?
            };
            if let Some(member) = holder.or_else(first_suitable) {
                return Ok(Some(member));
            }
        }
        self.primary(group)
    }

    /// The first member in which a test succeeds; `None` only if all have said no.
    fn first_passing<'a>(
        &self,
        members: &'a [Member],
        test: &[Text],
    ) -> Result<Option<&'a Member>, String> {
        let answers = parallel_map(members, |member| {
            let line = self.target.target().query_command(self.plan, member, test);
            line.filter(|_| !self.is_down(member))
                .map_or(Answer::No, |line| Answer::from_probe(self.shell, &line))
        });
        let mut found = Ok(None);
        for (member, answer) in members.iter().zip(answers) {
            match answer {
                Answer::Yes => return Ok(Some(member)),
                Answer::No => {}
                Answer::Unknown(why) => {
                    found = Err(format!(
                        "cannot tell whether {} runs, and in which role: {why}",
                        member.name
                    ))
                }
            }
        }
        found
    }
}

pub(crate) fn primary_test(group: &Workload) -> Option<&[Text]> {
    let writable = group
        .console
        .as_ref()
        .and_then(|console| console.writable_check.as_deref());
    writable.or(group.leads.as_deref())
}
