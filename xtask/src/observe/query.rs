//! Commands that run inside members. Each operation chooses its own, because a release must not wait for a store that hangs.

use lurus_spec::plan::{Member, Plan, Text, Workload};

pub(super) const ROLE_QUERY: &str = "role";
pub(super) const ALERTS_QUERY: &str = "alerts";
pub(super) const DRAINED_QUERY: &str = "drained";

#[derive(Clone)]
pub(crate) struct Query<'m> {
    /// The name under which the observation keeps the reply.
    pub(super) name: String,
    pub(crate) member: &'m Member,
    pub(super) args: Vec<Text>,
    /// Its time limit on hosts.
    pub(super) timeout_seconds: u64,
    pub(super) is_retried: bool,
}

impl<'m> Query<'m> {
    pub(crate) fn new(name: &str, member: &'m Member, args: Vec<Text>) -> Self {
        Self {
            name: name.to_owned(),
            member,
            args,
            timeout_seconds: 30,
            is_retried: false,
        }
    }

    pub(crate) fn with_timeout(self, timeout_seconds: u64) -> Self {
        Self {
            timeout_seconds,
            ..self
        }
    }

    /// Asks it once more if it gets no answer, because that would refuse a change.
    pub(crate) fn with_retry(mut self) -> Self {
        self.is_retried = true;
        self
    }

    /// Which of these members are primaries.
    pub(crate) fn roles(
        members: impl IntoIterator<Item = (&'m Workload, &'m Member)>,
    ) -> Vec<Self> {
        let members = members.into_iter();
        let queries = members
            .filter_map(|(group, one)| Some(Self::new(ROLE_QUERY, one, group.leads.clone()?)));
        queries.map(|query| query.with_timeout(60)).collect()
    }

    /// Which critical alerts fire.
    pub(crate) fn alerts(plan: &'m Plan, runs: impl Fn(&Member) -> bool) -> Vec<Self> {
        let members = plan.members().filter(|(_, one)| runs(one));
        let queries = members.filter_map(|(group, one)| {
            Some(Self::new(ALERTS_QUERY, one, group.alerts_command.clone()?))
        });
        queries.collect()
    }

    /// Which servers the load balancers have drained.
    pub(crate) fn drained(plan: &'m Plan, runs: impl Fn(&Member) -> bool) -> Vec<Self> {
        let members = plan.members().filter(|(_, one)| runs(one));
        let queries = members.filter_map(|(group, one)| {
            Some(Self::new(
                DRAINED_QUERY,
                one,
                literal(&group.draining.as_ref()?.list_drained),
            ))
        });
        queries.map(Self::with_retry).collect()
    }
}

pub(super) fn literal(args: &[String]) -> Vec<Text> {
    args.iter().map(|word| Text::literal(word)).collect()
}
