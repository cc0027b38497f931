//! Finds the member that a step of a procedure means by `primary:`, `past:` and the like.

use lurus_spec::plan::automation::MemberSelector;
use lurus_spec::plan::{Member, Plan, Text, Workload};
use lurus_spec::targets::hosts::quoted;

use crate::backend::answer::Answer;
use crate::backend::shell::Shell;
use crate::system::remote::each;
use crate::system::target::On;

pub(crate) struct MemberResolver<'a> {
    pub(crate) plan: &'a Plan,
    pub(crate) on: On,
    pub(crate) shell: &'a Shell<'a>,
    /// The hosts that are not asked.
    pub(crate) down: &'a [String],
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
            MemberSelector::RecoveryServer => self.for_past(group)?,
            MemberSelector::Any => match self.primary(group)? {
                None => self.first_with(&group.members, &[Text::literal("true")])?,
                primary => primary,
            },
            MemberSelector::Running if self.on != On::K3s => self.runs(named)?.then_some(named),
            MemberSelector::Stopped => {
                let exists = self.on != On::K3s && self.docker("port", named)?;
                (exists && !self.runs(named)?).then_some(named)
            }
            MemberSelector::At | MemberSelector::Running => {
                self.first_with(std::slice::from_ref(named), &[Text::literal("true")])?
            }
        })
    }

    fn is_down(&self, member: &Member) -> bool {
        self.down.iter().any(|host| host == member.host.as_str())
    }

    /// Asks Docker, because an image may have no program to run.
    fn runs(&self, member: &Member) -> Result<bool, String> {
        self.docker("top", member)
    }

    /// Whether a command of Docker succeeds for a member's container.
    fn docker(&self, verb: &str, member: &Member) -> Result<bool, String> {
        if self.is_down(member) {
            return Ok(false);
        }
        let host = if self.on == On::Hosts {
            member.host.as_str()
        } else {
            ""
        };
        let container = format!("{}-{}-1", self.plan.identity().project(), member.name);
        match Answer::from_probe(self.shell, &quoted(&["docker_on", host, verb, &container])) {
            Answer::Unknown(why) => Err(format!("cannot tell whether {} runs: {why}", member.name)),
            answer @ (Answer::Yes | Answer::No) => Ok(answer == Answer::Yes),
        }
    }

    fn primary<'a>(&self, group: &'a Workload) -> Result<Option<&'a Member>, String> {
        self.first_with(
            &group.members,
            primary_test(group).unwrap_or(&[Text::literal("true")]),
        )
    }

    /// A member that does not answer may have the recovered server, but is no place for a new one.
    fn for_past<'a>(&self, group: &'a Workload) -> Result<Option<&'a Member>, String> {
        if let Some(past) = group.internal.past_server.as_ref() {
            let holder = self.first_with(&group.members, &past.presence_check)?;
            let fitting = || {
                self.first_with(&group.members, &past.placement_check)
                    .ok()?
            };
            if let Some(member) = holder.or_else(fitting) {
                return Ok(Some(member));
            }
        }
        self.primary(group)
    }

    /// The first member in which a test succeeds; `None` only if all have said no.
    fn first_with<'a>(
        &self,
        members: &'a [Member],
        test: &[Text],
    ) -> Result<Option<&'a Member>, String> {
        let answers = each(members, |member| {
            let line = self.on.target().query_command(self.plan, member, test);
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
        .and_then(|console| console.writable.as_deref());
    writable.or(group.leads.as_deref())
}
