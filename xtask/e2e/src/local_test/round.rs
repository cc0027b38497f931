//! Chooses the members that are killed together: first those on the way of a request, layer by layer; then the leaders, the
//! followers, and the members that requests do not depend on.
//!
//! In: the services, the layout and the flows. Out: [`Round`]s, and the [`KilledMember`]es of each at the time when it begins. This
//! module does not kill anything, and does not know any product.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::Result;
use lurus_spec::targets::compose::ServiceKind;

use super::Limits;
use crate::compose::Project;
use crate::layout::Layout;
use crate::service::{Service, Victim};

/// A fault: the members that are killed at the same moment.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Round {
    /// The leader of each component that clients write to.
    Leaders,
    /// A follower in each component that clients write to.
    Followers,
    /// The leader of each component that only other components depend on, such as etcd, and one member of each group that serves
    /// no requests.
    DependencyLeaders(BTreeSet<String>),
    /// One member of each group at the same distance from the edge, on one host.
    Layer {
        groups: BTreeSet<String>,
        /// Whether the groups are behind the services that answer requests. Then an instance that depends on the lost member is
        /// not ready until that member is back.
        is_downstream: bool,
    },
}

/// The rounds of a run.
pub(super) struct Rounds {
    /// The members on the way of a request. No data service loses a member here, so tests of data services can run at the same
    /// time.
    pub(super) request_path: Vec<Round>,
    /// The data services, and the members beside them.
    pub(super) members: Vec<Round>,
}

/// A member that a round kills.
#[derive(Debug)]
pub(super) struct KilledMember {
    pub(super) victim: Victim,
    /// The index of its service in the list of services, if it belongs to one.
    pub(super) service_index: Option<usize>,
}

/// How long clients write while the lost members are away, counted from the first answer.
const DOWNTIME: Duration = Duration::from_secs(5);

/// How long a member without writes stays away. Members that depend on it may keep a lease for a while (30 s by default for
/// Patroni), so a shorter absence would show nothing.
const IDLE_DOWNTIME: Duration = Duration::from_secs(40);

/// The rounds of a run, each list in order. `entry_points` are the groups that clients connect to.
pub(super) fn rounds(
    services: &[Service],
    project: &Project,
    flows: &BTreeMap<String, BTreeSet<String>>,
    entry_points: &BTreeSet<String>,
) -> Rounds {
    let layout = project.layout();
    let (mut stateful, mut edge) = (BTreeSet::new(), BTreeSet::new());
    let (mut answering, mut running) = (BTreeSet::new(), BTreeSet::new());
    for service in services {
        let members = service.members();
        let groups = members.iter().map(|member| layout.group(member).to_owned());
        match service {
            Service::Postgres(_)
            | Service::RedisCluster(_)
            | Service::JetStream(_)
            | Service::Etcd(_) => stateful.extend(groups),
            Service::Https(https) => {
                edge.extend(groups);
                answering.extend(https.backend_groups().map(str::to_owned));
            }
        }
    }
    for (name, service) in layout.services() {
        if service.kind() == ServiceKind::Server && project.has_service(name) {
            running.insert(layout.group(name).to_owned());
        }
    }
    let stateless = &running - &stateful;
    let layers = layers(&edge, entry_points, &stateless, flows);
    let request_path: BTreeSet<String> = layers.iter().flatten().cloned().collect();
    let bystanders = &stateless - &request_path;
    let mut depths = layers.iter();
    let answered_by = depths.rposition(|groups| !groups.is_disjoint(&answering));
    let layers = layers.into_iter().enumerate();
    let request_path = layers.map(|(depth, groups)| Round::Layer {
        groups,
        is_downstream: answered_by.is_none_or(|answers| depth > answers),
    });
    Rounds {
        request_path: request_path.collect(),
        members: vec![
            Round::Leaders,
            Round::Followers,
            Round::DependencyLeaders(bystanders),
        ],
    }
}

/// The groups of `known` by their distance from the edge, followed by the doors that no request uses. If a group is behind
/// another one of its layer, it gets a later layer, because losing the front one would cut off both.
fn layers(
    edge: &BTreeSet<String>,
    entry_points: &BTreeSet<String>,
    known: &BTreeSet<String>,
    flows: &BTreeMap<String, BTreeSet<String>>,
) -> Vec<BTreeSet<String>> {
    let mut layers = Vec::new();
    let mut seen = BTreeSet::new();
    for roots in [edge, entry_points] {
        let mut next: BTreeSet<String> = roots.intersection(known).cloned().collect();
        loop {
            let waiting: BTreeSet<String> = next.difference(&seen).cloned().collect();
            if waiting.is_empty() {
                break;
            }
            let mut layer = waiting.clone();
            layer.retain(|group| {
                let mut others = waiting.iter().filter(|other| *other != group);
                !others.any(|other| is_downstream(group, other, flows))
            });
            // The remaining groups depend on each other in a cycle, so they are at the same distance.
            if layer.is_empty() {
                layer = waiting;
            }
            let behind = layer.iter().filter_map(|group| flows.get(group)).flatten();
            next.extend(behind.filter(|group| known.contains(*group)).cloned());
            seen.extend(layer.iter().cloned());
            layers.push(layer);
        }
    }
    layers
}

/// Whether requests reach a group through another one.
fn is_downstream(group: &str, other: &str, flows: &BTreeMap<String, BTreeSet<String>>) -> bool {
    let mut seen = BTreeSet::new();
    let mut next = vec![other];
    while let Some(from) = next.pop() {
        let targets = flows.get(from).into_iter().flatten();
        for to in targets.filter(|to| seen.insert(to.as_str())) {
            next.push(to);
        }
    }
    seen.contains(group)
}

impl Round {
    /// The title of the round in tables.
    pub(super) fn title(&self) -> String {
        let listed =
            |groups: &BTreeSet<String>| groups.iter().cloned().collect::<Vec<_>>().join(", ");
        match self {
            Self::Leaders => "leaders lost".to_owned(),
            Self::Followers => "followers lost".to_owned(),
            Self::DependencyLeaders(_) => "bystanders lost".to_owned(),
            Self::Layer { groups, .. } => format!("one {} lost", listed(groups)),
        }
    }

    /// How long the lost members are away.
    pub(super) fn downtime(&self) -> Duration {
        match self {
            Self::Leaders | Self::Followers | Self::Layer { .. } => DOWNTIME,
            Self::DependencyLeaders(_) => IDLE_DOWNTIME,
        }
    }

    /// How long requests from outside may fail in this round.
    pub(super) fn edge_outage_limit(&self, limits: &Limits) -> Duration {
        match self {
            // An answer needs every component, so requests fail until the last one is back.
            Self::Leaders => limits.postgres.max(limits.redis).max(limits.nats),
            Self::Followers
            | Self::Layer {
                is_downstream: true,
                ..
            } => limits.others,
            Self::DependencyLeaders(_)
            | Self::Layer {
                is_downstream: false,
                ..
            } => limits.edge,
        }
    }

    /// The members to kill, according to the current roles.
    pub(super) async fn members_to_kill(
        &self,
        services: &[Service],
        project: &Project,
    ) -> Result<Vec<KilledMember>> {
        let mut losses = Vec::new();
        for (service_index, service) in services.iter().enumerate() {
            let victim = match self {
                Self::Leaders if service.is_durable() => service.leader(project).await?,
                Self::DependencyLeaders(_) if !service.is_durable() => {
                    service.leader(project).await?
                }
                Self::Followers => service.follower(project).await?,
                Self::Leaders | Self::DependencyLeaders(_) | Self::Layer { .. } => None,
            };
            let service_index = Some(service_index);
            losses.extend(victim.map(|victim| KilledMember {
                victim,
                service_index,
            }));
        }
        match self {
            Self::Leaders | Self::Followers => {}
            Self::DependencyLeaders(groups) | Self::Layer { groups, .. } => {
                losses.extend(one_member_per_group(groups, project.layout(), |name| {
                    project.has_service(name)
                }));
            }
        }
        Ok(losses)
    }
}

/// One member of each group, all on the host that has members of the most groups, as if the host failed.
fn one_member_per_group<'a>(
    groups: &'a BTreeSet<String>,
    layout: &'a Layout,
    has: impl Fn(&str) -> bool,
) -> impl Iterator<Item = KilledMember> + 'a {
    let mut hosts: BTreeMap<&str, usize> = BTreeMap::new();
    let mut members: BTreeMap<&str, Vec<(&str, &str)>> = BTreeMap::new();
    for (name, service) in layout.services().filter(|(name, _)| has(name)) {
        if let Some(group) = groups.get(layout.group(name)) {
            *hosts.entry(service.host()).or_default() += 1;
            let members = members.entry(group).or_default();
            members.push((name, service.host()));
        }
    }
    // Of several such hosts this takes the last one, because the first host is tested most in other ways.
    let host = hosts.into_iter().max_by_key(|(_, number)| *number);
    let host = host.map(|(host, _)| host);
    members.into_iter().filter_map(move |(group, members)| {
        let member_on_host = members.iter().find(|(_, own)| Some(*own) == host);
        let (name, _) = member_on_host.or(members.last())?;
        let role = format!("one of {} {group}", members.len());
        let (victim, service_index) = (Victim::unused_member(name, role), None);
        Some(KilledMember {
            victim,
            service_index,
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(names: &str) -> BTreeSet<String> {
        names.split_whitespace().map(str::to_owned).collect()
    }

    #[test]
    fn layers_follow_the_flows_from_the_edge_and_then_from_the_other_doors() {
        let flows = BTreeMap::from([
            ("edge".to_owned(), set("gateway billing")),
            ("gateway".to_owned(), set("pool redis")),
            ("billing".to_owned(), set("gateway")),
            ("pool".to_owned(), set("haproxy")),
            ("watcher".to_owned(), set("edge")),
        ]);
        let known = set("edge gateway billing pool haproxy watcher door");
        let found = layers(&set("edge"), &set("haproxy door"), &known, &flows);
        let expected = ["edge", "billing", "gateway", "pool", "haproxy", "door"];
        assert_eq!(found, expected.map(set));
        let without_edge = layers(&set(""), &set("haproxy"), &known, &flows);
        assert_eq!(without_edge, [set("haproxy")]);
        let circle = BTreeMap::from([
            ("edge".to_owned(), set("billing gateway")),
            ("gateway".to_owned(), set("billing")),
            ("billing".to_owned(), set("gateway")),
        ]);
        let found = layers(&set("edge"), &set(""), &known, &circle);
        assert_eq!(found, [set("edge"), set("billing gateway")]);
    }

    #[test]
    fn one_host_loses_a_member_of_each_group() {
        let layout = Layout::parse(
            r#"{"services": {
            "a-1": {"labels": {"lurus.host": "node-1"}}, "a-2": {"labels": {"lurus.host": "node-2"}},
            "b-1": {"labels": {"lurus.host": "node-1"}}, "b-2": {"labels": {"lurus.host": "node-2"}},
            "c": {"labels": {"lurus.host": "node-1"}}, "d-1": {"labels": {"lurus.host": "node-2"}}}}"#,
            &["a", "b", "d"]
                .map(|group| (group.to_owned(), vec![format!("{group}-1"), format!("{group}-2")]))
                .into(),
        )
        .unwrap();
        let groups = set("a b c");
        let lost = one_member_per_group(&groups, &layout, |name| name != "a-1");
        let lost: Vec<String> = lost.map(|loss| loss.victim.service).collect();
        assert_eq!(lost, ["a-2", "b-2", "c"]);
    }
}
