//! Commands that run inside members. Each operation chooses its own, because a release must not wait for a store that hangs.

use lurus_spec::plan::{Member, Plan, Text, Workload};

pub(super) const ROLE: &str = "role";
pub(super) const ALERTS: &str = "alerts";
pub(super) const DRAINED: &str = "drained";

#[derive(Clone)]
pub(crate) struct Query<'m> {
    /// The name under which the observation keeps the reply.
    pub(super) name: String,
    pub(crate) member: &'m Member,
    pub(super) args: Vec<Text>,
    /// Its time limit on hosts.
    pub(super) seconds: u64,
    pub(super) is_repeated: bool,
}

impl<'m> Query<'m> {
    pub(crate) fn new(name: &str, member: &'m Member, args: Vec<Text>) -> Self {
        Self {
            name: name.to_owned(),
            member,
            args,
            seconds: 30,
            is_repeated: false,
        }
    }

    pub(crate) fn within(self, seconds: u64) -> Self {
        Self { seconds, ..self }
    }

    /// Asks it once more if it gets no answer, because that would refuse a change.
    pub(crate) fn repeated(mut self) -> Self {
        self.is_repeated = true;
        self
    }

    /// Which of these members are primaries.
    pub(crate) fn roles(
        members: impl IntoIterator<Item = (&'m Workload, &'m Member)>,
    ) -> Vec<Self> {
        let members = members.into_iter();
        let questions =
            members.filter_map(|(group, one)| Some(Self::new(ROLE, one, group.leads.clone()?)));
        questions.map(|question| question.within(60)).collect()
    }

    /// Which critical alerts fire.
    pub(crate) fn alerts(plan: &'m Plan, runs: impl Fn(&Member) -> bool) -> Vec<Self> {
        let members = plan.members().filter(|(_, one)| runs(one));
        let questions = members
            .filter_map(|(group, one)| Some(Self::new(ALERTS, one, group.alerts_command.clone()?)));
        questions.collect()
    }

    /// Which servers the load balancers have drained.
    pub(crate) fn drained(plan: &'m Plan, runs: impl Fn(&Member) -> bool) -> Vec<Self> {
        let members = plan.members().filter(|(_, one)| runs(one));
        let questions = members.filter_map(|(group, one)| {
            Some(Self::new(
                DRAINED,
                one,
                literal(&group.draining.as_ref()?.list),
            ))
        });
        questions.map(Self::repeated).collect()
    }
}

pub(super) fn literal(args: &[String]) -> Vec<Text> {
    args.iter().map(|word| Text::literal(word)).collect()
}
