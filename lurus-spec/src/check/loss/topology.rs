//! Computes which failures stop which components.
//!
//! In: declarations and an inventory. Out: exact answers about losses of any size. This module does not know claims or
//! findings.
//!
//! A component serves while each of its conditions holds (so many of these members are alive) and everything that it
//! needs serves. This is also true for a cycle of needs: the components of a cycle stop together. So a loss stops a
//! component if it breaks a condition of the component itself or of any component that it needs, directly or indirectly.
//! A claim about every loss of `k` domains can therefore be checked one condition at a time. The worst loss for a
//! condition is the `k` domains with the most of its members, so no search is needed. Checking all pairs of 1,000 hosts
//! takes as long as a sort; a test compares the answers with those of trying every loss.

use std::borrow::Cow;
use std::cell::LazyCell;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::component::{
    Declaration, Declarations, EndpointRef, GroupMember, Need, Promotion, ProxyChoice, Reach, Site,
    entry_points, name_of,
};
use crate::literal::Name;
use crate::localization::Words;
use crate::model::{FailureDomain, Inventory};
use crate::plan::RoleHolder;
use crate::product::rules::failover::promotions_of;

/// The host of every counted member, and the needs between components.
#[derive(Debug)]
pub(crate) struct Topology<'a> {
    inventory: &'a Inventory,
    dependencies: BTreeMap<&'a Name, Dependencies<'a>>,
    needed_by: BTreeMap<&'a Name, Vec<&'a Name>>,
}

/// The conditions and needs that decide whether a component serves.
#[derive(Debug, Default)]
struct Dependencies<'a> {
    conditions: Vec<Condition<'a>>,
    /// Components that it needs, without itself.
    needs: BTreeSet<&'a Name>,
    /// Components that it uses but can work without.
    optional: BTreeSet<&'a Name>,
}

/// A minimum number of members that must be alive.
#[derive(Debug)]
pub(crate) struct Condition<'a> {
    /// The counted members in words: `a majority of servers`.
    pub(crate) description: Cow<'a, Words>,
    /// The members that count, as the component names them.
    pub(crate) members: Vec<&'a GroupMember>,
    /// The number of them that must be alive.
    pub(crate) minimum: usize,
    /// How that number changes with the number of members.
    pub(crate) minimum_rule: MinimumRule,
}

/// How the minimum of a condition follows the number of its members.
#[derive(Clone, Copy, Debug)]
pub(crate) enum MinimumRule {
    Fixed,
    /// It is always more than half of them.
    Majority,
    /// It is all but those that this function lets go.
    AllBut(fn(usize) -> usize),
}

impl Condition<'_> {
    /// The minimum if it had so many members.
    pub(crate) fn minimum_for(&self, members: usize) -> usize {
        match self.minimum_rule {
            MinimumRule::Fixed => self.minimum,
            MinimumRule::Majority => members / 2 + 1,
            MinimumRule::AllBut(spare) => members - spare(members),
        }
    }
}

/// A host or a zone, which is lost as a whole.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Domain<'a> {
    /// A host. In an analysis of zones, this is a host without a zone, which fails alone.
    Host(&'a str),
    /// A zone.
    Zone(&'a str),
}

impl fmt::Display for Domain<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Domain::Host(name) | Domain::Zone(name) => f.write_str(name),
        }
    }
}

/// A domain with the members that a condition counts in it.
#[derive(Clone, Debug)]
pub(crate) struct DomainMembers<'a> {
    pub(crate) domain: Domain<'a>,
    pub(crate) members: Vec<&'a GroupMember>,
}

impl<'a> Topology<'a> {
    pub(crate) fn of(site: &Site<'a>, declarations: &'a Declarations) -> Self {
        let mut topology = Self::new(site.inventory, declarations);
        for component in &site.description.components {
            let name = name_of(component.as_ref());
            if let Some((part, own)) = topology
                .dependencies
                .get_mut(name)
                .zip(declarations.get(name))
            {
                for promotion in promotions_of(component.as_ref(), own, site) {
                    apply_promotion_minimum(&mut part.conditions, &promotion);
                }
            }
        }
        topology
    }

    /// With the declared conditions only.
    pub(super) fn new(inventory: &'a Inventory, declarations: &'a Declarations) -> Self {
        let members: LazyCell<BTreeMap<&Name, &GroupMember>, _> = LazyCell::new(|| {
            let groups = declarations.values().flat_map(|declared| &declared.groups);
            let members = groups.flat_map(|group| &group.members);
            members.map(|member| (&member.name, member)).collect()
        });
        let dependencies: BTreeMap<&Name, Dependencies<'a>> = declarations
            .iter()
            .map(|(component, declaration)| {
                let mut conditions = conditions(declaration, |name| members.get(name).copied());
                conditions.extend(routing_conditions(declaration, declarations));
                let part = Dependencies {
                    conditions,
                    needs: needs(
                        component,
                        declaration.required_needs(),
                        declarations,
                        can_fail_alone,
                    ),
                    optional: needs(
                        component,
                        declaration.needs.iter(),
                        declarations,
                        can_fail_alone,
                    ),
                };
                (component, part)
            })
            .collect();
        let mut needed_by: BTreeMap<&Name, Vec<&Name>> = BTreeMap::new();
        for (name, part) in &dependencies {
            for need in &part.needs {
                needed_by.entry(*need).or_default().push(*name);
            }
        }
        Self {
            inventory,
            dependencies,
            needed_by,
        }
    }

    pub(crate) fn components(&self) -> impl Iterator<Item = &'a Name> {
        self.dependencies.keys().copied()
    }

    pub(crate) fn conditions(&self, component: &Name) -> &[Condition<'a>] {
        self.dependencies
            .get(component)
            .map_or(&[], |part| &part.conditions)
    }

    /// The components that a component needs directly, by name.
    pub(crate) fn needs(&self, component: &Name) -> impl Iterator<Item = &'a Name> {
        self.dependencies
            .get(component)
            .into_iter()
            .flat_map(|part| part.needs.iter().copied())
    }

    /// The components that a component uses but can work without, by name.
    pub(crate) fn optional_dependencies(&self, component: &'a Name) -> Vec<&'a Name> {
        let needed: BTreeSet<&Name> = self.transitive_needs(component).into_iter().collect();
        let part = self.dependencies.get(component).into_iter();
        part.flat_map(|part| part.optional.iter().copied())
            .filter(|name| !needed.contains(name))
            .collect()
    }

    /// The component and everything that it needs, directly or indirectly, nearest first.
    pub(crate) fn transitive_needs(&self, component: &'a Name) -> Vec<&'a Name> {
        transitive_closure(component, |name| self.needs(name))
    }

    /// Every component that needs this one, directly or indirectly, by name.
    pub(crate) fn dependents(&self, component: &'a Name) -> BTreeSet<&'a Name> {
        transitive_closure(component, |name| {
            self.needed_by.get(name).into_iter().flatten().copied()
        })
        .into_iter()
        .filter(|name| *name != component)
        .collect()
    }

    /// The domains that carry members of a condition: those with the most members first, equal ones by name.
    pub(crate) fn members_by_domain(
        &self,
        condition: &Condition<'a>,
        kind: FailureDomain,
    ) -> Vec<DomainMembers<'a>> {
        let mut shares: BTreeMap<Domain<'a>, Vec<&'a GroupMember>> = BTreeMap::new();
        for member in &condition.members {
            shares
                .entry(self.domain_of(member, kind))
                .or_default()
                .push(member);
        }
        let mut shares: Vec<DomainMembers<'a>> = shares
            .into_iter()
            .map(|(domain, members)| DomainMembers { domain, members })
            .collect();
        shares.sort_by_key(|share| Reverse(share.members.len()));
        shares
    }

    /// The smallest loss that breaks a condition, as the shares that are lost. `None` if no loss breaks it; empty if the
    /// condition does not hold even with every member alive.
    pub(crate) fn minimal_cut_set(
        &self,
        condition: &Condition<'a>,
        kind: FailureDomain,
    ) -> Option<Vec<DomainMembers<'a>>> {
        let mut alive = condition.members.len();
        let mut lost = Vec::new();
        for share in self.members_by_domain(condition, kind) {
            if alive < condition.minimum {
                return Some(lost);
            }
            alive -= share.members.len();
            lost.push(share);
        }
        (alive < condition.minimum).then_some(lost)
    }

    /// Whether the loss of this domain alone breaks a condition: like [`Topology::minimal_cut_set`].
    pub(crate) fn single_domain_cut(
        &self,
        condition: &Condition<'a>,
        kind: FailureDomain,
        named: &str,
    ) -> Option<Vec<DomainMembers<'a>>> {
        let spare = condition.members.len().checked_sub(condition.minimum);
        let Some(spare) = spare else {
            return Some(Vec::new());
        };
        let mut shares = self.members_by_domain(condition, kind).into_iter();
        let share = shares.find(|share| share.domain == Domain::Zone(named))?;
        (share.members.len() > spare).then(|| vec![share])
    }

    /// The domains of the inventory, in the order in which their first host was written.
    pub(crate) fn domains(&self, kind: FailureDomain) -> Vec<Domain<'a>> {
        let mut seen = BTreeSet::new();
        self.inventory
            .hosts()
            .iter()
            .map(|host| domain(host.name.as_str(), host.zone.as_ref(), kind))
            .filter(|domain| seen.insert(*domain))
            .collect()
    }

    pub(crate) fn domain_of(&self, member: &GroupMember, kind: FailureDomain) -> Domain<'a> {
        let zone = self
            .inventory
            .host(member.host)
            .and_then(|host| host.zone.as_ref());
        domain(member.host.name(), zone, kind)
    }
}

fn domain<'a>(host: &'a str, zone: Option<&'a Name>, kind: FailureDomain) -> Domain<'a> {
    match (kind, zone) {
        (FailureDomain::Zone, Some(zone)) => Domain::Zone(zone.as_str()),
        (FailureDomain::Host, _) | (FailureDomain::Zone, None) => Domain::Host(host),
    }
}

/// The conditions that a component declares. If it declares none, one member of each group that serves has to be alive.
/// Otherwise a component whose author forgot the rule would seem to survive everything.
fn conditions<'a>(
    declaration: &'a Declaration,
    look_up: impl Fn(&Name) -> Option<&'a GroupMember>,
) -> Vec<Condition<'a>> {
    // Most conditions list members in their declared order, and need no lookup.
    let mut rest = declaration.groups.iter().flat_map(|group| &group.members);
    let mut member = |name: &Name| {
        rest.find(|hosts| hosts.name == *name)
            .or_else(|| look_up(name))
    };
    let votes = |name: &Name| {
        declaration.groups.iter().any(|group| {
            group.quorum.is_some() && group.members.iter().any(|member| &member.name == name)
        })
    };
    let declared = declaration.survival.iter().map(|survival| Condition {
        description: Cow::Borrowed(&survival.what),
        members: survival.of.iter().filter_map(&mut member).collect(),
        minimum: survival.minimum,
        // One of one is both a majority and any single member. The group's quorum decides which of the two is meant.
        minimum_rule: match survival.minimum == survival.of.len() / 2 + 1
            && (survival.of.len() > 1 || survival.of.iter().any(votes))
        {
            true => MinimumRule::Majority,
            false => MinimumRule::Fixed,
        },
    });
    let implied = declaration
        .groups
        .iter()
        .filter(|group| declaration.survival.is_empty() && !group.task)
        .map(|group| Condition {
            description: Cow::Owned(Words::new(
                format!("one member of {}", group.name),
                format!("{} 的任意一个成员", group.name),
            )),
            members: group.members.iter().collect(),
            minimum: 1,
            minimum_rule: MinimumRule::Fixed,
        });
    declared
        .chain(implied)
        // Other rules report components without members.
        .filter(|condition| !condition.members.is_empty())
        .collect()
}

/// Raises the declared condition on a group to what its failover needs.
fn apply_promotion_minimum(conditions: &mut [Condition<'_>], promotion: &Promotion) {
    let same = conditions.iter_mut().filter(|condition| {
        let members = condition.members.iter();
        members.map(|member| &member.name).eq(&promotion.members)
    });
    for condition in same {
        condition.minimum_rule = MinimumRule::AllBut(promotion.tolerated_losses);
        let at_least = condition.minimum_for(condition.members.len());
        if at_least >= condition.minimum.max(2) {
            condition.minimum = at_least;
            condition.description = Cow::Owned(promotion.description.clone());
        }
    }
}

/// The members that must be alive so that a platform can lead clients to the roles that a component needs. Only roles
/// without a balancer in front of them count.
fn routing_conditions<'a>(
    declaration: &'a Declaration,
    declarations: &'a Declarations,
) -> Vec<Condition<'a>> {
    let mut roles: BTreeMap<&EndpointRef, Condition<'a>> = BTreeMap::new();
    for Need { endpoint, .. } in declaration.required_needs() {
        let provider = declarations.get(&endpoint.component);
        let role = provider.and_then(|provider| provider.endpoint(&endpoint.endpoint));
        let (Some(provider), Some(role)) = (provider, role) else {
            continue;
        };
        let group = role.group().and_then(|(group, _)| provider.group(group));
        let (Reach::Role, Some(RoleHolder::Followers(_)), Some(group)) =
            (role.reach, &role.role_holder, group)
        else {
            continue;
        };
        if !entry_points(declarations, endpoint).is_empty() {
            continue;
        }
        let condition = Condition {
            description: Cow::Owned(Words::new(
                format!("a replica in {}", group.name),
                format!("{} 中至少一个副本", group.name),
            )),
            members: group.members.iter().collect(),
            minimum: 2,
            minimum_rule: MinimumRule::Fixed,
        };
        roles.insert(endpoint, condition);
    }
    roles.into_values().collect()
}

/// The components that each component needs directly, with the balancers in front of them.
pub(crate) fn all_needs(declarations: &Declarations) -> BTreeMap<&Name, BTreeSet<&Name>> {
    let all = declarations.iter();
    all.map(|(component, own)| {
        (
            component,
            needs(component, own.required_needs(), declarations, |_| true),
        )
    })
    .collect()
}

/// Where the hosts of a client have different proxies, one of those is lost only together with the clients that use it.
fn can_fail_alone(connection_path: &ProxyChoice<'_>) -> bool {
    connection_path.entry_points().len() == 1
}

/// The components behind the given needs of a component, and the proxies on those ways to them that count.
fn needs<'a>(
    component: &'a Name,
    of: impl Iterator<Item = &'a Need>,
    declarations: &'a Declarations,
    counts: fn(&ProxyChoice<'_>) -> bool,
) -> BTreeSet<&'a Name> {
    let mut needs = BTreeSet::new();
    for need in of {
        let provider = declarations.get_key_value(&need.endpoint.component);
        needs.extend(provider.map(|(name, _)| name));
        let client = declarations[component].group(&need.group);
        let connection_path = ProxyChoice::of(declarations, client, &need.endpoint).filter(counts);
        needs.extend(
            connection_path
                .iter()
                .flat_map(ProxyChoice::entry_points)
                .map(|it| it.component),
        );
    }
    needs.remove(component);
    needs
}

/// Everything that can be reached from a start by repeated steps, with the start first.
fn transitive_closure<'a, Next: Iterator<Item = &'a Name>>(
    start: &'a Name,
    step: impl Fn(&'a Name) -> Next,
) -> Vec<&'a Name> {
    let mut seen = BTreeSet::from([start]);
    let mut reached = vec![start];
    let mut next = 0;
    while next < reached.len() {
        reached.extend(step(reached[next]).filter(|name| seen.insert(*name)));
        next += 1;
    }
    reached
}
