//! What a rotation asks the [`Observer`], and what it compares with this clone.

use std::collections::BTreeMap;

use lurus_spec::plan::{Kind, Member, Workload};
use lurus_spec::targets::CertificateHolder;
use lurus_spec::targets::k3s::K3s;

use super::{Rotation, hosts_of, pods, warning};
use crate::backend::answer::Answer;
use crate::backend::served_certificates;
use crate::observe::drift::line_digests;
use crate::observe::hosts::Observed;
use crate::observe::{Observer, Query, Topic};
use crate::safety::primaries;
use crate::safety::rotation::{MAX_CLOCK_LAG, Situation, status_advice};
use crate::secrets::certificate::now;
use crate::system::outcome::Failure;
use crate::system::target::On;
use crate::system::terminal::eprint;

impl Rotation<'_> {
    /// For the hosts of these members. A team may reach Kubernetes by `kubectl` alone.
    fn observer(&self, members: &[&Member]) -> Observer<'_> {
        let hosts = hosts_of(members).into_iter().filter(|_| self.on != On::K3s);
        Observer::with_runner(self.plan, self.on, self.run_query)
            .with_hosts(hosts)
            .without_hosts(self.outage.down_hosts)
    }

    pub(super) fn observe(&self) -> (Observed, Situation) {
        let members = Vec::from_iter(self.plan.members().map(|(_, member)| member));
        let topics = [Topic::Containers, Topic::Readiness, Topic::Digests];
        let observed = self.observer(&members).observe(&topics);
        let situation = Situation::of(self.plan, self.on, &observed, self.outage.down_hosts);
        (observed, situation)
    }

    /// Compares the files and secrets of the target with those of this clone.
    pub(super) fn drift(&self, observed: &Observed) -> BTreeMap<String, String> {
        match self.on {
            On::Local => BTreeMap::new(),
            On::Hosts => BTreeMap::from_iter(observed.hosts.iter().filter_map(|(host, facts)| {
                Some((host.clone(), self.store.host_drift(host, &facts.files)?))
            })),
            On::K3s => {
                let difference = pods::secrets_drift(self.plan, self.run_query);
                BTreeMap::from_iter(difference.map(|why| (String::new(), why)))
            }
        }
    }

    /// The digest of each line of the secrets that a host has, or else Kubernetes.
    pub(super) fn digests(
        &self,
        observed: &Observed,
        host: Option<&str>,
    ) -> Result<BTreeMap<String, String>, Failure> {
        let digests = match host {
            Some(host) => {
                let digests = observed.hosts.get(host).map(|facts| facts.secrets.clone());
                digests.ok_or_else(|| observed.unreachable.get(host).cloned().unwrap_or_default())
            }
            // The reason may quote a value.
            None => (self.run_query)(&K3s::read_secrets_command(self.plan))
                .map(|lines| line_digests(&lines))
                .map_err(|_| status_advice(self.plan, self.on)),
        };
        let who = host.unwrap_or("Kubernetes");
        digests.map_err(|why| {
            Failure::Machine(format!(
                "nothing was changed, because {who} does not say which secrets it has: {why}"
            ))
        })
    }

    /// Asks for the clocks, and for the routes to the members' ports.
    pub(super) fn observe_for_certificates(
        &self,
        situation: &mut Situation,
        holders: &[CertificateHolder<'_>],
    ) {
        let (plan, ask, min) = (self.plan, self.run_query, now() - MAX_CLOCK_LAG);
        match self.on {
            On::Local => {
                for holder in holders {
                    let unroutable = holder.members.iter().filter(|member| {
                        !served_certificates::lines(On::Local, plan, holder, member).is_empty()
                            && !situation.is_stopped(member)
                            && ask(&served_certificates::local_address(plan, member))
                                .is_ok_and(|address| address.trim().is_empty())
                    });
                    let names = Vec::from_iter(unroutable.map(|member| member.name.to_string()));
                    situation.unroutable_members.extend(names);
                }
                if !situation.unroutable_members.is_empty() {
                    eprint(&warning(&format!(
                        "cannot verify the certificates of {}: this machine has no route to the \
                         container network, as with Docker Desktop or rootless Docker",
                        Vec::from_iter(situation.unroutable_members.clone()).join(", ")
                    )));
                    // Nor will there be one to a member that starts later.
                    situation
                        .unroutable_members
                        .extend(plan.members().map(|(_, one)| one.name.to_string()));
                }
            }
            On::Hosts => situation.lagging_clocks.retain(|host| {
                let mut members = holders.iter().flat_map(|holder| holder.members);
                members.any(|member| member.host.as_str() == host)
            }),
            On::K3s => match is_clock_behind(ask(K3s::CLOCKS_COMMAND), min) {
                Answer::Yes => situation.lagging_clocks.push("Kubernetes".to_owned()),
                Answer::No => {}
                Answer::Unknown(why) => situation.clock_error = Some(why),
            },
        }
    }

    /// Asks for the primaries among those that restart. The `first` time, they need not answer yet, and the alerts are noted.
    pub(super) fn query_members(
        &self,
        situation: &mut Situation,
        due: &[(&Workload, &Member)],
        first: bool,
    ) -> Result<(), Failure> {
        let queried_members = Vec::from_iter(self.plan.members().filter(|(group, member)| {
            let is_due = due.iter().any(|(_, one)| one.name == member.name);
            is_due && group.kind == Kind::Service && !situation.is_stopped(member)
        }));
        let mut questions = Query::roles(queried_members.iter().copied());
        // While a host is down, its alerts begin to fire one by one.
        if first && situation.down_hosts.is_empty() {
            questions.extend(Query::alerts(self.plan, |_| true));
        }
        let mut observed = Observed::default();
        self.observer(&[]).query(&mut observed, &questions);
        situation.leaders =
            primaries::primaries_among(&observed, self.plan, self.on, first, queried_members)?;
        if first {
            situation.alerts = observed.alerts;
        }
        Ok(())
    }

    pub(super) fn update_states(
        &self,
        situation: &mut Situation,
        members: &[&Member],
    ) -> Result<(), Failure> {
        let observed = self.observer(members).observe(&[Topic::Containers]);
        let states = observed
            .all_states(self.plan)
            .map_err(|unreachable| Failure::Machine(unreachable.join("; ")))?;
        situation.states.extend(states);
        Ok(())
    }
}

/// Whether the newest of the times that Kubernetes has printed is before the minute of `min`.
fn is_clock_behind(reply: Result<String, String>, min: i64) -> Answer {
    let text = match reply {
        Ok(text) => text,
        Err(why) => return Answer::Unknown(why),
    };
    let times = text.lines().filter_map(|line| line.trim().parse().ok());
    match times.map(jiff::Timestamp::as_second).max() {
        Some(latest) if latest < min - min % 60 => Answer::Yes,
        Some(_) => Answer::No,
        None => Answer::Unknown("no node has a lease with a time".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_that_is_not_told_is_unknown() {
        let noon = "2027-01-01T12:00:30Z".parse::<jiff::Timestamp>().unwrap();
        let judge = |reply: Result<&str, &str>| {
            let reply = reply.map(str::to_owned).map_err(str::to_owned);
            is_clock_behind(reply, noon.as_second())
        };
        let [early, timely] = ["2027-01-01T11:59:59.5Z\n", "2027-01-01T12:00:01.000000Z\n"];
        assert_eq!(judge(Ok(early)), Answer::Yes);
        assert_eq!(judge(Ok(&format!("{early}<none>\n{timely}"))), Answer::No);
        for reply in [Err("timed out"), Ok(""), Ok("<none>\n")] {
            let Answer::Unknown(why) = judge(reply) else {
                panic!("{reply:?}");
            };
            let mut situation = Situation::default();
            situation.clock_error = Some(why);
            let refusal = situation.ensure_certificates_usable(Vec::new(), String::new());
            assert!(format!("{refusal:?}").contains("cannot tell the time"));
        }
    }
}
