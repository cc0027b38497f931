//! The list of all checks of a description.
//!
//! In: a [`Cluster`]. Out: a [`Checked`] cluster, or a report with all findings at once. Rules see the description and the
//! declarations; they do not know any target or file format. Rules of one product are in its folder under
//! [`crate::product`], rules about lowered plans in [`crate::check::plan`].
//!
//! # Where each invariant of a cluster is enforced
//!
//! An invariant that the types enforce has no rule, because it cannot be broken.
//!
//! | invariant | where it is enforced |
//! |---|---|
//! | names are unique labels, and short enough for the names that are derived from them | literals; `L0101`; the plan's `L1001` |
//! | a text that its type refuses is reported, never ignored | `L0102` |
//! | addresses lie in their network, are not the router's, and are unique | `L0103`, `L0104`; the plan's `L1001` |
//! | networks do not overlap each other or the ranges of Docker and Kubernetes | `L0105`; the plan's `L0905`, `L0910` |
//! | something answers at every address in a file | addresses come from [`Lowering`] and [`Symbol`] alone; `L0106`, `L0107`; the plan's `L1002` |
//! | a host's address and port belong to one member, derived ports included | `L0301`, `L0304`; the plan's `L1001` |
//! | a port is 1 to 65535, and not one that the system assigns automatically | [`Port`]; a derived one is a `Result` in [`GroupPort`]; `L0303` |
//! | published ports can be reached | networks have no internal kind; the plan's `L1002` finds published ports that do not exist |
//! | members never share a fixed port or a container name | a target writes one container for each member, with the member's name |
//! | a balancer's servers are the placed members, and the lists of peers are the same everywhere | both are [`Lowering::peers`] of the declaration: no other list exists |
//! | needs are met, and do not form a cycle | `L0401`, `L0402`, `L0403`, `L0407` |
//! | a client that expects one address gets one | addresses and checks share one resolver; `L0418`, `L0419`, `L0420` |
//! | databases and other objects in connection strings are created | `L0410` |
//! | nothing waits for a long-running workload | `Kind::Service` has no field for it; tasks: the plan's `L1003` |
//! | secrets are declared, used, and in variables only | `L0405`, `L0406`; the plan's `L1002`; the compiler does not know their values |
//! | a volume has one writer, and no mount hides another | the plan's `L1005` |
//! | both sides of a connection share a network | the plan's `L1004`; firewalls are computed from the same flows |
//! | data and ports that outsiders could read or reach are reported | `L0702`, `L0703`; admin pages: firewalls and access lists are computed from the flows |
//! | clients and stores agree about TLS, and no exception from it does nothing | `L0704`–`L0706` |
//! | images are pinned and exist | [`Image`] has a tag that is not `latest`; `L0404`; builds: the plan's `L1008` |
//! | releases support the settings in their files, and have no known bug that affects the cluster | `L0803`–`L0805`, with the table of [`crate::versions`] |
//! | images are fetched only through the site's mirror | [`Inventory::image`] returns no other name; `L0415` |
//! | text is written unchanged | one escape function for each format; the plan's `L1009` refuses characters that formats cannot carry |
//! | quorums are odd and spread | `L0201`, `L0202`, `L0203` |
//! | data has a backup that is not lost with it, or a reason to be lost | `L0222`, `L0218` |
//! | lost data can be restored as the cluster claims | `L0213`–`L0217` |
//! | no two clusters set up the same host | `L0115` |
//! | a host has enough memory for its members | `L0501` |
//! | no core of a host is reserved twice | members share the cores of their host; pods reserve a small part of one |
//! | a task runs on every day of its schedule | `L1011` |
//! | the disk of a host is large enough for its members | the plan's `L0510` |
//! | a program may open as many files as it accepts connections | limits are computed from the connections; pools of applications: `L1217`; the kernel's bound: the plan's `L0513` |
//! | a program has memory for the connections that it accepts | `L0515` |
//! | a value does what it seems to say, also if it is 0 | `L0613`, with the table of the products; rules of products where two options disagree |
//! | programs that wait for their disk have a fast one, or their own | `L0511`, `L0514` |
//! | alerts, recordings and panels read series that are scraped; every job has an alert for when it is down | `L1101`–`L1105` |
//! | alerts count the right number of members | thresholds are computed from the declared members |
//! | an alert is evaluated twice before it fires, and reaches a receiver | `L1109`, `L1110`; receivers: `L1131` |
//! | members of a host do not need conflicting kernel settings | the plan's `L1010` |
//! | rules that a team wrote are valid, and their alerts reach a receiver | `L1106`, `L1107`, `L1111`; the evaluated rules are printed from the parsed ones |
//! | components that are left to a platform are not needed, unless the platform answers in their place | `L0906`, `L0908` |
//! | a program has enough time to stop | the plan's `L0604` |
//! | a hidden warning is accepted with a reason, and still occurs | `L0112`, `L0113` |
//! | targets support every setting, or the description accepts that they do not | the plan's `L0920`, `L0921`; `L0922` |
//!
//! [`GroupPort`]: crate::component::GroupPort
//! [`Image`]: crate::literal::Image
//! [`Inventory::image`]: crate::model::Inventory::image
//! [`Lowering`]: crate::component::Lowering
//! [`Lowering::peers`]: crate::component::Lowering::peers
//! [`Port`]: crate::literal::Port
//! [`Symbol`]: crate::plan::Symbol

pub mod accepted;
mod address_lists;
pub(crate) mod capacity;
mod colocated_clusters;
mod encryption;
mod exposed_networks;
mod mirror;
mod monitoring;
mod names;
mod network;
mod placement;
mod platform;
mod port;
mod reference;
mod requirements;
mod rule_files;
mod target;

pub mod loss;

pub(crate) mod plaintext;

pub mod version;

pub mod plan;

pub mod recovery;

use std::collections::{BTreeMap, BTreeSet};

use crate::component::{Cluster, Declaration, Endpoint, EndpointRef};
use crate::literal::{Cidr, Name, Size};
use crate::model::Acceptance;
use crate::plan::Plan;
use crate::product;
use crate::report::Report;
use crate::targets::{TARGETS, Target};

// Rules need these types, so this module exports them too.
#[doc(no_inline)]
pub use crate::component::{Check, Checked, Rule, View};

pub use colocated_clusters::check_against_earlier;

pub(crate) use accepted::{findings_by_component, remove_accepted};
pub(crate) use monitoring::check_omitted_rules;
pub(crate) use requirements::check_requirements;

/// The rules for all components, by code. [`all_rules`] adds those of products, of the plan and of targets.
pub const RULES: &[Rule] = &[
    names::NAMES_RULE,
    names::REJECTED_VALUE_RULE,
    names::REPEATED_SETTER_RULE,
    network::ADDRESSES_RULE,
    network::UNIQUE_ADDRESS_RULE,
    network::OVERLAP_RULE,
    network::LISTEN_NETWORK_RULE,
    network::HANDLES_RULE,
    network::OPERATORS_RULE,
    network::OPEN_TO_RULE,
    target::TARGETS_EXIST_RULE,
    accepted::VALID_ACCEPTANCE_RULE,
    accepted::UNUSED_ACCEPTANCE_RULE,
    colocated_clusters::ISOLATION_RULE,
    placement::QUORUM_SIZE_RULE,
    placement::QUORUM_SPREAD_RULE,
    placement::PLACEMENT_RULE,
    port::PORT_CONFLICT_RULE,
    port::RESERVED_PORT_RULE,
    port::EXPOSED_PORT_RULE,
    reference::NEEDS_RULE,
    reference::LOAD_BALANCER_RULE,
    reference::NO_CYCLE_RULE,
    reference::IMAGES_RULE,
    reference::UNIQUE_SECRETS_RULE,
    reference::SELF_REFERENCE_RULE,
    reference::NAMED_RESOURCE_RULE,
    reference::ADDRESS_LIST_RULE,
    reference::SINGLE_HOST_RULE,
    reference::COMPLETE_ADDRESS_RULE,
    mirror::MIRRORS_RULE,
    version::MIN_VERSION_RULE,
    version::KNOWN_BUGS_RULE,
    version::RELEASE_EXISTS_RULE,
    capacity::MEMORY_RULE,
    capacity::SLOW_DISK_RULE,
    capacity::SHARED_DISK_RULE,
    exposed_networks::PLAINTEXT_RULE,
    exposed_networks::PUBLIC_LISTENER_RULE,
    encryption::PLAINTEXT_CLIENT_RULE,
    encryption::ENCRYPTION_OF_RULE,
    encryption::WITHOUT_TLS_RULE,
    encryption::OPEN_STORE_RULE,
    exposed_networks::TRUSTED_NETWORK_RULE,
    platform::DELEGATED_NEED_RULE,
    platform::RETAINED_RULE,
    platform::ROUTABLE_RULE,
    target::OMISSIONS_RULE,
    monitoring::VALID_PROMQL_RULE,
    monitoring::EXPORTED_SERIES_RULE,
    monitoring::KNOWN_LABELS_RULE,
    monitoring::DOWN_ALERT_RULE,
    monitoring::UNIQUE_NAMES_RULE,
    rule_files::FILE_FORMAT_RULE,
    rule_files::ALERT_ROUTING_RULE,
];

/// Every rule of the compiler, by code.
pub fn all_rules() -> Vec<&'static Rule> {
    let target_rules = TARGETS.iter().flat_map(|target| target.rules());
    let claims = loss::RULES.iter().chain(recovery::RULES);
    let general = RULES.iter().chain(claims).chain(plan::RULES);
    let mut rules: Vec<&Rule> = general
        .chain(product::rules())
        .chain(target_rules)
        .collect();
    rules.push(&product::rules::limits::LIMITS);
    rules.sort_by_key(|rule| rule.code);
    rules
}

/// Runs every check and reports all findings that the description does not accept.
///
/// # Errors
/// The report, when it holds at least one error.
pub fn check(cluster: &Cluster) -> Result<Checked<'_>, Report> {
    within_limits(cluster)?;
    let without_accepted = |report| remove_accepted(cluster, report).0;
    let checked = check_view(&View::new(cluster)).map_err(without_accepted)?;
    Ok(Checked {
        warnings: without_accepted(checked.warnings),
        ..checked
    })
}

/// Comes before a [`View`], whose declarations already parse the texts of the description.
pub(crate) fn within_limits(cluster: &Cluster) -> Result<(), Report> {
    let report = product::rules::limits::exceeded_limits(cluster);
    match report.is_empty() {
        true => Ok(()),
        false => Err(report),
    }
}

/// Runs every check on a cluster, or on the part of it that a target has.
///
/// # Errors
/// The report, when it holds at least one error.
pub(crate) fn check_view<'a>(view: &View<'a>) -> Result<Checked<'a>, Report> {
    let mut report = Report::default();
    let mut seen = BTreeSet::new();
    let components = view.declared.iter();
    let rules = components.flat_map(|(component, _)| component.rules());
    let claims = loss::RULES.iter().chain(recovery::RULES);
    let general = RULES.iter().chain(claims);
    for rule in general.chain(product::rules()).chain(rules) {
        if let (true, Check::Described(check)) = (seen.insert(rule.code), rule.check) {
            check(view, &mut report);
        }
    }
    for check in view.cluster.team_checks() {
        if let Check::Described(check) = check {
            check(view, &mut report);
        }
    }
    let report = without_transient(view.cluster, report);
    if report.has_errors() {
        return Err(report);
    }
    Ok(view.checked(report))
}

/// Runs the rules about a cluster that a repository deploys, given its plans by the names of their targets.
pub fn check_deployed<'p>(
    cluster: &Cluster,
    plans: impl IntoIterator<Item = (&'p str, &'p Plan)>,
) -> Report {
    let is_production = |name: &str| {
        let mut targets = TARGETS.iter();
        targets.any(|target| target.name() == name && target.is_production())
    };
    let plans = plans.into_iter().filter(|(name, _)| is_production(name));
    let plans = Vec::from_iter(plans.map(|(_, plan)| plan));
    let (view, mut report) = (View::new(cluster), Report::default());
    for rule in all_rules() {
        if let Check::Deployed(check) = rule.check {
            check(&view, &plans, &mut report);
        }
    }
    remove_accepted(cluster, without_transient(cluster, report)).0
}

/// The rules about placement and capacity hold before and after a move, and need not in the passes between.
pub(crate) fn without_transient(cluster: &Cluster, report: Report) -> Report {
    if cluster.pinned_members.is_empty() {
        return report;
    }
    let persistent = report.into_iter().filter(|finding| {
        let code = finding.code.map(|code| code.to_string());
        !code.is_some_and(|code| code.starts_with("L02") || code.starts_with("L05"))
    });
    persistent.collect()
}

/// Runs the rules about the warnings that all clusters of a description accept.
pub fn check_accepted(accepted: &[&[Acceptance]]) -> Report {
    let mut report = Report::default();
    for rule in all_rules() {
        if let Check::Accepted(check) = rule.check {
            check(accepted, &mut report);
        }
    }
    report
}

/// How many of many places or causes a finding shows.
const MAX_LISTED: usize = 3;

/// The things that a finding does not show, as a part of a sentence: it shows the [`MAX_LISTED`] largest.
fn omitted_count_text(count: usize, what: &str) -> String {
    match count.saturating_sub(MAX_LISTED) {
        0 => String::new(),
        1 => format!(", including 1 smaller {what}"),
        rest => format!(", including {rest} smaller {what}s"),
    }
}

fn sum(sizes: impl Iterator<Item = Size>) -> Size {
    sizes.fold(Size::of_bytes(0), Size::saturating_add)
}

/// The first of some ranges that holds all addresses of a network.
fn containing_range<'r>(ranges: &'r [Cidr], network: &Cidr) -> Option<&'r Cidr> {
    let mut ranges = ranges.iter();
    ranges.find(|range| range.prefix() <= network.prefix() && range.overlaps(network))
}

fn target_named(name: &Name) -> Option<&'static dyn Target> {
    let mut targets = TARGETS.iter().copied();
    targets.find(|target| target.name() == name.as_str())
}

/// The declaration of an endpoint, if its component has it.
fn find_endpoint<'d>(
    declarations: &BTreeMap<&Name, &'d Declaration>,
    wanted: &EndpointRef,
) -> Option<&'d Endpoint> {
    let provider = declarations.get(&wanted.component)?;
    provider.endpoint(&wanted.endpoint)
}

/// The things that share something, such as a name, by what they share.
fn group_by_shared_key<K: Ord, V>(items: impl IntoIterator<Item = (K, V)>) -> BTreeMap<K, Vec<V>> {
    let mut items: Vec<(K, V)> = items.into_iter().collect();
    items.sort_by(|(one, _), (other, _)| one.cmp(other));
    let mut all = BTreeMap::new();
    let mut items = items.into_iter().peekable();
    while let Some((key, first)) = items.next() {
        // Nearly everything has its own.
        if items.peek().is_none_or(|(next, _)| *next != key) {
            continue;
        }
        let mut same = vec![first];
        while let Some((_, item)) = items.next_if(|(next, _)| *next == key) {
            same.push(item);
        }
        all.insert(key, same);
    }
    all
}
