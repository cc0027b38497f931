use std::collections::BTreeMap;

use proptest::prelude::*;

use super::*;
use crate::component::{
    Cluster, Component, Declaration, EndpointRef, Group, GroupMember, Lowering, Need, Quorum, Site,
    Survival,
};
use crate::literal::{HostName, Input, Name, Size};
use crate::model::{
    ComponentRef, Described, HostRef, Inventory, Manual, Meta, OptionDoc, Setting, SettingRecord,
    Settings,
};
use crate::plan::Workload;
use crate::report::Origin;

const HOSTS: [HostRef; 7] = [
    HostRef::new("h1"),
    HostRef::new("h2"),
    HostRef::new("h3"),
    HostRef::new("h4"),
    HostRef::new("h5"),
    HostRef::new("h6"),
    HostRef::new("h7"),
];

/// A component that declares what a test says.
#[derive(Clone, Debug)]
struct StubComponent {
    meta: Meta,
    declaration: Declaration,
}

#[derive(Clone, Debug)]
struct FixedRef(Name);

impl ComponentRef for FixedRef {
    fn name(&self) -> &Name {
        &self.0
    }
}

impl StubComponent {
    /// A group with a member on each of these hosts; every member is placed by a line of its own.
    #[track_caller]
    fn new(component: &str, hosts: &[HostRef]) -> Self {
        let origin = Origin::caller();
        let mut meta = Meta::new(Input::from(component), origin.clone());
        meta.on = Some(Setting::new(hosts.to_vec(), origin));
        let members = (1..)
            .zip(hosts)
            .map(|(index, host)| GroupMember {
                name: name(component).indexed(index).unwrap(),
                index,
                host: *host,
                network: None,
                ports: Vec::new(),
                memory: Size::mib(1),
                memory_origin: Origin::at("spec/test.rs", 1, 1),
                replica_of: None,
                origin: Origin::at("spec/test.rs", index, 1),
            })
            .collect();
        let group = Group::new(name(component), members);
        Self {
            meta,
            declaration: Declaration {
                groups: vec![group],
                ..Declaration::default()
            },
        }
    }

    fn members(&self) -> Vec<Name> {
        self.declaration.groups[0].member_names().collect()
    }

    fn any(mut self) -> Self {
        let survival = Survival::any("one server", self.members());
        self.declaration.survival.push(survival);
        self
    }

    fn majority(mut self) -> Self {
        let survival = Survival::majority("a majority of servers", self.members());
        self.declaration.survival.push(survival);
        self.declaration.groups[0].quorum = Some(Quorum { of: "the servers" });
        self
    }

    fn needs(mut self, other: &str) -> Self {
        self.declaration.needs.push(Need {
            group: self.meta.name.value.clone(),
            endpoint: EndpointRef {
                component: name(other),
                endpoint: "client".into(),
            },
            origin: Origin::at("spec/test.rs", 90, 1),
        });
        self
    }
}

impl Settings for StubComponent {
    fn kind(&self) -> &'static str {
        "fixed"
    }
    fn manual(&self) -> Manual {
        Manual::of::<Self>()
    }
    fn meta(&self) -> &Meta {
        &self.meta
    }
    fn settings(&self) -> Vec<SettingRecord> {
        Vec::new()
    }
}

impl Described for StubComponent {
    type Ref = FixedRef;
    const OPTIONS: &'static [OptionDoc] = &[];
    const DOC: &'static str = "";
    const KIND: &'static str = "fixed";
    fn reference(&self) -> FixedRef {
        FixedRef(self.meta.name.value.clone())
    }
}

impl Component for StubComponent {
    fn declare(&self, _site: &Site<'_>) -> Declaration {
        self.declaration.clone()
    }
    fn lower(&self, _lowering: &Lowering<'_>) -> Vec<Workload> {
        Vec::new()
    }
}

fn name(text: &str) -> Name {
    text.parse().unwrap()
}

/// The first hosts of [`HOSTS`], each with the zone of this index; `.` is none.
fn inventory(zones: &str) -> Inventory {
    let hosts = HOSTS.iter().zip(zones.chars()).map(|(host, zone)| {
        let host_name: HostName = host.host_name();
        let host = Host::new(host_name, 1, Size::gib(1), Size::gib(1));
        match zone {
            '.' => host,
            zone => host.zone(name(&zone.to_string())),
        }
    });
    Inventory::new(Vec::new(), hosts.collect(), Vec::new())
}

/// The findings of these rules, without colours and without source lines.
fn findings(zones: &str, claims: &[Loss], components: &[StubComponent]) -> String {
    let mut cluster = Cluster::new("test", inventory(zones));
    for claim in claims {
        cluster = cluster.survives(claim.clone());
    }
    for component in components {
        cluster.add(component.clone());
    }
    let view = View::new(&cluster);
    let mut report = Report::default();
    for rule in RULES {
        if let Check::Described(check) = rule.check {
            check(&view, &mut report);
        }
    }
    let mut lines = String::new();
    for finding in &report {
        lines += &format!("{} {}\n", finding.code.unwrap(), finding.title);
        let labels = finding.labels.iter().map(|label| label.text.as_str());
        for text in labels.filter(|text| *text != "this is what the cluster claims") {
            lines += &format!("  label: {text}\n");
        }
        for note in &finding.notes {
            lines += &format!("  note: {note}\n");
        }
        let help = finding.help.as_deref();
        lines += &format!("  help: {}\n", help.expect("it says what to type"));
    }
    lines
}

#[test]
fn a_majority_on_one_host() {
    let nats = StubComponent::new("nats", &[HOSTS[0], HOSTS[1], HOSTS[1]]).majority();
    let gateway = StubComponent::new("gateway", &HOSTS[..3])
        .any()
        .needs("nats");
    let billing = StubComponent::new("billing", &HOSTS[..2])
        .any()
        .needs("gateway");
    insta::assert_snapshot!(findings("abc", &[Loss::of(1).hosts()], &[nats, gateway, billing]), @r"
    L0204 losing host h2 stops `nats`
      label: `nats-2` is on h2
      label: `nats-3` is on h2
      note: `nats` needs a majority of servers: 1 of 3 is left, 2 are needed
      note: of 3 hosts, it survives losing h1 or h3
      note: `billing` and `gateway` need `nats`
      help: put `nats` on 3 hosts: add h3, as in `.on(hosts.take(3))`; or accept the downtime, with `.except(&nats)` in the claim
    ");
}

#[test]
fn too_few_members() {
    let nats = StubComponent::new("nats", &HOSTS[..2]).majority();
    let lone = StubComponent::new("lone", &HOSTS[..1]);
    insta::assert_snapshot!(findings("abc", &[Loss::of(1).hosts()], &[nats, lone]), @r"
    L0204 losing host h1 stops `lone`
      label: `lone-1` is on h1
      note: `lone` needs one member of lone: none of 1 is left, 1 is needed
      note: of 3 hosts, it survives losing h2 or h3
      help: put `lone` on 2 hosts: add h2, as in `.on(hosts.take(2))`; or accept the downtime, with `.except(&lone)` in the claim
    L0204 losing host h1 stops `nats`
      label: `nats-1` is on h1
      note: `nats` needs a majority of servers: 1 of 2 is left, 2 are needed
      note: of 3 hosts, it survives losing h3
      help: put `nats` on 3 hosts: add h3, as in `.on(hosts.take(3))`; or accept the downtime, with `.except(&nats)` in the claim
    ");
}

#[test]
fn two_hosts_at_once() {
    let nats = StubComponent::new("nats", &HOSTS[..3]).majority();
    insta::assert_snapshot!(findings("aabbc", &[Loss::of(2).hosts()], std::slice::from_ref(&nats)), @r"
    L0204 losing hosts h1 and h2 stops `nats`
      label: `nats-1` is on h1
      label: `nats-2` is on h2
      note: `nats` needs a majority of servers: 1 of 3 is left, 2 are needed
      note: it survives the loss of any one host
      help: put `nats` on 5 hosts: add h4 and h5, as in `.on(hosts.take(5))`; or accept the downtime, with `.except(&nats)` in the claim
    ");
    insta::assert_snapshot!(findings("abc", &[Loss::of(2).hosts()], &[nats]), @r"
    L0204 losing hosts h1 and h2 stops `nats`
      label: `nats-1` is on h1
      label: `nats-2` is on h2
      note: `nats` needs a majority of servers: 1 of 3 is left, 2 are needed
      note: it survives the loss of any one host
      help: add hosts (3 are not enough, at least 5 are needed), or claim less; or accept the downtime, with `.except(&nats)` in the claim
    ");
}

#[test]
fn a_zone_takes_all_its_hosts() {
    let nats = StubComponent::new("nats", &HOSTS[..3]).majority();
    let claims = [Loss::of(1).hosts(), Loss::of(1).zones()];
    insta::assert_snapshot!(findings("aabc", &claims, &[nats]), @r"
    L0204 losing zone a stops `nats`
      label: `nats-1` (h1) is in zone a
      label: `nats-2` (h2) is in zone a
      note: `nats` needs a majority of servers: 1 of 3 is left, 2 are needed
      note: of 3 zones, it survives losing b or c
      help: spread a majority of servers: move `nats-2` to a host in zone c, which has none of them; or accept the downtime, with `.except(&nats)` in the claim
    ");
}

#[test]
fn what_a_claim_leaves_out_is_accepted_and_what_needs_it_is_not() {
    let lone = StubComponent::new("lone", &HOSTS[..1]).any();
    let gateway = StubComponent::new("web-gateway", &HOSTS[..3])
        .any()
        .needs("lone");
    let claim = Loss::of(1).hosts().except(&lone.reference());
    let claims = [claim.clone()];
    assert_eq!(findings("abc", &claims, std::slice::from_ref(&lone)), "");
    insta::assert_snapshot!(findings("abc", &claims, &[lone.clone(), gateway.clone()]), @r"
    L0204 losing host h1 stops `web-gateway`
      label: `lone-1` is on h1
      label: `web-gateway` needs `lone` but is not excepted
      note: `lone` needs one server: none of 1 is left, 1 is needed
      note: of 3 hosts, it survives losing h2 or h3
      help: except the components that need `lone` too: add `.except(&web_gateway)`; or include `lone` in the claim again
    ");
    let claim = claim.except(&gateway.reference());
    assert_eq!(findings("abc", &[claim], &[lone, gateway]), "");
}

#[test]
fn claims_that_cannot_be_tried() {
    let nats = StubComponent::new("nats", &HOSTS[..3]).majority();
    let one = std::slice::from_ref(&nats);
    // A host that carries nothing needs no zone.
    assert_eq!(findings("abc.", &[Loss::of(1).zones()], one), "");
    // Nothing is claimed.
    assert_eq!(findings("a..", &[], one), "");
    let claims = [
        Loss::of(1).zones(),
        Loss::of(3).hosts(),
        Loss::of(0).hosts(),
    ];
    insta::assert_snapshot!(findings("a..", &claims, one), @r#"
    L0206 2 hosts have no zone, but the cluster claims to survive the loss of zones
      label: h2 has no zone
      label: h3 has no zone
      help: write `zone = "a"` for h2, with the name of its zone; or claim hosts, with `Loss::of(1).hosts()`
    L0207 the cluster claims to survive the loss of 0 hosts
      label: nothing is lost
      help: claim `Loss::of(1).hosts()`, or remove the claim
    L0207 the cluster claims to survive the loss of all its 3 hosts
      label: the inventory has 3 hosts
      help: claim at most `Loss::of(2).hosts()`, or add hosts
    "#);
    insta::assert_snapshot!(findings("aaa", &[Loss::of(1).zones()], one), @r"
    L0207 a cluster on 1 zone cannot survive the loss of 1 zone
      label: the inventory has 1 zone
      help: remove the claim, or add zones
    ");
}

#[test]
fn one_of_two_zones_may_be_lost_alone() {
    // Three servers in `a` and two in `b`: `a` holds the majority.
    let etcd = StubComponent::new("etcd", &HOSTS[..5]).majority();
    let of = |zone| findings("aaabb", &[Loss::zone(zone)], std::slice::from_ref(&etcd));
    assert_eq!(of("b"), "");
    insta::assert_snapshot!(of("a"), @r"
    L0204 losing zone a stops `etcd`
      label: `etcd-1` (h1) is in zone a
      label: `etcd-2` (h2) is in zone a
      label: `etcd-3` (h3) is in zone a
      note: `etcd` needs a majority of servers: 2 of 5 are left, 3 are needed
      note: of 2 zones, it survives losing b
      help: place at least 3 members of `etcd` outside zone `a`; or accept the downtime, with `.except(&etcd)` in the claim
    ");
    insta::assert_snapshot!(of("bb"), @r#"
    L0207 no host is in the zone `bb`
      label: this zone
      help: write `Loss::zone("b")`
    "#);
}

#[test]
fn a_condition_that_never_holds() {
    let mut nats = StubComponent::new("nats", &HOSTS[..3]);
    nats.declaration.survival.push(Survival {
        what: "four servers".into(),
        of: nats.members(),
        minimum: 4,
    });
    insta::assert_snapshot!(findings("abc", &[Loss::of(1).hosts()], &[nats]), @r"
    L0204 `nats` is unavailable even without a failure
      label: 
      note: `nats` needs four servers: 3 of 3 are left, 4 are needed
      help: add 3 members to the 3 of `nats`, spread over the hosts; or accept the downtime, with `.except(&nats)` in the claim
    ");
}

#[test]
fn the_table_follows_needs() {
    let mut cluster = Cluster::new("test", inventory("aabbc"));
    cluster.add(StubComponent::new("etcd", &HOSTS[..5]).majority());
    cluster.add(StubComponent::new("pg", &HOSTS[..4]).any().needs("etcd"));
    cluster.add(StubComponent::new("lone", &HOSTS[..1]).any().needs("pg"));
    let checked = View::new(&cluster).checked(Report::default());
    let rows = survival_table(&checked);
    let lines: Vec<String> = rows.iter().map(line).collect();
    insta::assert_snapshot!(lines.join("\n"), @r"
    etcd: a majority of servers 3/5; hosts 2, zones Some(1); stopped by h1 h2 h3 (a majority of servers 2/5); needs []; needed by [lone, pg]
    lone: one server 1/1; hosts 0, zones Some(0); stopped by h1 (one server 0/1); needs [pg]; needed by []
    pg: one server 1/4; hosts 2, zones Some(1); stopped by h1 h2 h3, etcd (a majority of servers 2/5); needs [etcd]; needed by [lone]
    ");
}

fn line(row: &SurvivalRow) -> String {
    let counted = |condition: &ServingCondition, left: usize| {
        format!("{} {left}/{}", condition.description, condition.total)
    };
    let conditions: Vec<String> = row
        .conditions
        .iter()
        .map(|condition| counted(condition, condition.minimum))
        .collect();
    let stopped_by = row.stopped_by.as_ref().map_or_default(|stop| {
        let cause = stop
            .cause
            .as_ref()
            .map_or_default(|cause| format!(", {cause}"));
        let broken = counted(&stop.condition, stop.survivors);
        format!("{}{cause} ({broken})", stop.hosts.join(" "))
    });
    let names = |names: &[Name]| {
        let names: Vec<&str> = names.iter().map(Name::as_str).collect();
        names.join(", ")
    };
    format!(
        "{}: {}; hosts {}, zones {:?}; stopped by {stopped_by}; needs [{}]; needed by [{}]",
        row.component,
        conditions.join(", "),
        row.hosts,
        row.zones,
        names(&row.needs),
        names(&row.needed_by)
    )
}

/// A small cluster: zones of hosts, and for each component the hosts of its members, how many must be alive, and
/// what it needs (itself too, and in circles).
fn clusters() -> impl Strategy<Value = (String, Vec<StubComponent>)> {
    let part = (
        prop::collection::vec((prop::collection::vec(0_usize..7, 1..6), 0_usize..6), 1..3),
        prop::collection::vec(0_usize..5, 0..3),
    );
    ("[abc.]{7}", prop::collection::vec(part, 1..5)).prop_map(|(zones, parts)| {
        let components = parts
            .iter()
            .enumerate()
            .map(|(index, (conditions, needs))| {
                let component = format!("c{index}");
                let hosts: Vec<HostRef> = conditions
                    .iter()
                    .flat_map(|(hosts, _)| hosts.iter().map(|host| HOSTS[*host]))
                    .collect();
                let mut fixed = StubComponent::new(&component, &hosts);
                let mut members = fixed.members().into_iter();
                for (hosts, at_least) in conditions {
                    fixed.declaration.survival.push(Survival {
                        what: "some".into(),
                        of: members.by_ref().take(hosts.len()).collect(),
                        minimum: *at_least,
                    });
                }
                needs
                    .iter()
                    .fold(fixed, |fixed, need| fixed.needs(&format!("c{need}")))
            });
        (zones, components.collect())
    })
}

/// Which components a loss stops, by trying: what has a broken condition stops, then what needs something that
/// stopped, until nothing changes.
fn stopped_by(
    inventory: &Inventory,
    components: &[StubComponent],
    lost: &[&str],
    kind: FailureDomain,
) -> BTreeSet<Name> {
    let dead = |member: &GroupMember| {
        let host = inventory.host(member.host).unwrap();
        let domain = match (kind, &host.zone) {
            (FailureDomain::Zone, Some(zone)) => zone.as_str(),
            (FailureDomain::Host, _) | (FailureDomain::Zone, None) => host.name.as_str(),
        };
        lost.contains(&domain)
    };
    let broken = |component: &StubComponent| {
        let members = &component.declaration.groups[0].members;
        component.declaration.survival.iter().any(|survival| {
            let alive = members
                .iter()
                .filter(|member| survival.of.contains(&member.name) && !dead(member));
            alive.count() < survival.minimum
        })
    };
    let mut stopped: BTreeSet<Name> = components
        .iter()
        .filter(|component| broken(component))
        .map(|component| component.meta.name.value.clone())
        .collect();
    loop {
        let more: Vec<Name> = components
            .iter()
            .filter(|component| {
                let mut needs = component.declaration.needs.iter();
                needs.any(|need| stopped.contains(&need.endpoint.component))
            })
            .map(|component| component.meta.name.value.clone())
            .filter(|name| !stopped.contains(name))
            .collect();
        if more.is_empty() {
            return stopped;
        }
        stopped.extend(more);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(400))]

    /// The analysis finds what trying every loss finds: the same size of the smallest loss for every component.
    #[test]
    fn no_loss_is_missed((zones, components) in clusters(), by_zone: bool) {
        let kind = if by_zone { FailureDomain::Zone } else { FailureDomain::Host };
        let inventory = inventory(&zones);
        let declarations = components
            .iter()
            .map(|it| (it.meta.name.value.clone(), it.declaration.clone().into()))
            .collect();
        let topology = Topology::new(&inventory, &declarations);
        let all: Vec<String> = topology.domains(kind).iter().map(ToString::to_string).collect();
        let mut smallest: BTreeMap<Name, usize> = BTreeMap::new();
        for mask in 0_u32..1 << all.len() {
            let lost: Vec<&str> = all
                .iter()
                .enumerate()
                .filter(|(index, _)| mask & (1 << index) != 0)
                .map(|(_, name)| name.as_str())
                .collect();
            for component in stopped_by(&inventory, &components, &lost, kind) {
                let size = smallest.entry(component).or_insert(lost.len());
                *size = lost.len().min(*size);
            }
        }
        for component in &components {
            let name = &component.meta.name.value;
            let found = topology
                .transitive_needs(name)
                .into_iter()
                .flat_map(|name| topology.conditions(name))
                .filter_map(|condition| topology.minimal_cut_set(condition, kind))
                .min_by_key(Vec::len);
            prop_assert_eq!(found.as_ref().map(Vec::len), smallest.get(name).copied());
            // The counter-example is one.
            if let Some(lost) = found {
                let lost: Vec<String> = lost.iter().map(|share| share.domain.to_string()).collect();
                let lost: Vec<&str> = lost.iter().map(String::as_str).collect();
                prop_assert!(stopped_by(&inventory, &components, &lost, kind).contains(name));
            }
        }
    }
}
