//! Warnings that the description accepts.
//!
//! In: all findings, and the codes that each component or the whole cluster accepts. Out: the findings that remain, and the
//! warnings that each acceptance covers. This module knows rules only by their codes.

use std::collections::{BTreeMap, BTreeSet};

use crate::check::all_rules;
use crate::component::{Check, Cluster, Rule, View, did_you_mean};
use crate::literal::Name;
use crate::model::{Acceptance, Accepted};
use crate::report::{Code, Diagnostic, Label, LabelKind, Origin, Report, Severity};

pub(super) const VALID_ACCEPTANCE_RULE: Rule = Rule {
    code: "L0112",
    ensures: "Ensure every accepted warning names an existing rule and gives a reason.",
    explain: r#"A warning that you cannot act on can be accepted on its component, or on the cluster if it concerns the
whole cluster:

    Etcd::new("etcd").accept("L0511", "a test site, which may be slow")
    cluster.accept("L0202", "the third data centre comes next year")

From then on, commands no longer print the warning; `cargo xtask check --accepted` shows it with the reason. The code is
the one in brackets in the warning. The reason is required, because later readers have to know whether it still applies.
Errors cannot be accepted. An acceptance also covers later warnings with its code, but each is a line of `guarantees.txt`, so the review shows it.

Write the code as it appears in the warning, and the reason in a few words."#,
    source: "the meaning of `accept`",
    check: Check::Described(check_valid_acceptances),
};

pub(super) const UNUSED_ACCEPTANCE_RULE: Rule = Rule {
    code: "L0113",
    ensures: "Ensure every accepted warning still occurs.",
    explain: r#"`.accept("L0511", "…")` accepts a warning that no longer occurs: its cause is gone, or it now concerns another
component. If the line stays, it hides the next warning of this kind, for which the reason was never meant.

Remove the line. If one function describes several clusters, the line may stay as long as one of them has the warning.
Only `cargo xtask check` reports this, and fails for it only with `--deny-warnings`."#,
    source: "the meaning of `accept`; rustc's lint `unfulfilled_lint_expectations` does this for rustc's own warnings",
    check: Check::Accepted(check_unused_acceptances),
};

/// Removes the warnings that the description accepts from a report. Errors stay, with a label that they cannot be accepted.
pub(crate) fn remove_accepted(cluster: &Cluster, found: Report) -> (Report, Vec<Acceptance>) {
    if acceptances(cluster).next().is_none() {
        return (found, Vec::new());
    }
    let places = ComponentsByOrigin::of(cluster);
    let mut all: Vec<(Option<&Name>, Acceptance)> = acceptances(cluster)
        .map(|(of, accepted)| {
            let accepted = accepted.clone();
            let warnings = Report::new();
            (of, Acceptance { accepted, warnings })
        })
        .collect();
    let mut remaining = Report::new();
    for mut finding in found {
        let code = finding.code.map_or("", Code::as_str);
        let mut about: Vec<_> = all
            .iter_mut()
            .filter(|(_, acceptance)| acceptance.accepted.code == code)
            .collect();
        let accepting: BTreeSet<Option<&Name>> = about.iter().map(|(of, _)| *of).collect();
        let owners = places.owners(&finding);
        let accepts = |owners: &BTreeSet<&Name>| {
            let mut owners = owners.iter();
            owners.any(|owner| accepting.contains(&Some(*owner)))
        };
        let is_accepted = accepting.contains(&None)
            || (!accepting.is_empty() && !owners.is_empty() && owners.iter().all(accepts));
        if !is_accepted {
            remaining.push(finding);
            continue;
        }
        about.retain(|(of, _)| of.is_none_or(|of| owners.iter().any(|all| all.contains(of))));
        match finding.severity {
            Severity::Warning => {
                for (_, acceptance) in about {
                    acceptance.warnings.push(finding.clone());
                }
            }
            Severity::Error => {
                for (_, acceptance) in about {
                    let origin = acceptance.accepted.origin.clone();
                    finding = finding.secondary(origin, "an error cannot be accepted");
                }
                remaining.push(finding);
            }
        }
    }
    let all = all.into_iter().map(|(_, acceptance)| acceptance);
    (remaining, all.collect())
}

/// The rules that a description brings with it: those of its components, and those of the team.
pub fn custom_rules(cluster: &Cluster) -> Vec<&'static Rule> {
    let components = cluster.components.iter();
    let rules = components.flat_map(|component| component.rules());
    rules.chain(cluster.team_rules()).collect()
}

/// Each finding, with each component that it is about; `None` for the whole cluster.
///
/// Unlike for acceptance, a neighbouring line does not count, so that the result does not depend on the order of the description.
pub(crate) fn findings_by_component<'a>(
    cluster: &'a Cluster,
    found: &'a Report,
) -> Vec<(Option<&'a Name>, &'a Diagnostic)> {
    let places = ComponentsByOrigin::of(cluster);
    let mut all = Vec::new();
    for finding in found {
        let names = cluster.components.iter().map(|one| &one.meta().name.value);
        let named = names.filter(|name| finding.title.contains(&format!("`{name}`")));
        let mut owners: Vec<&Name> = named.collect();
        if owners.is_empty() {
            let components_at_origin = finding.place().and_then(|place| places.0.get(place));
            owners.extend(components_at_origin.into_iter().flatten().copied());
        }
        if owners.is_empty() {
            all.push((None, finding));
        }
        all.extend(owners.into_iter().map(|owner| (Some(owner), finding)));
    }
    all
}

/// Everything that a component or the cluster accepts.
fn acceptances(cluster: &Cluster) -> impl Iterator<Item = (Option<&Name>, &Accepted)> {
    let component_acceptances = cluster.components.iter().flat_map(|component| {
        let meta = component.meta();
        let accepted = meta.accepted.iter();
        accepted.map(|accepted| (Some(&meta.name.value), accepted))
    });
    let cluster_acceptances = cluster.accepted.iter().map(|accepted| (None, accepted));
    cluster_acceptances.chain(component_acceptances)
}

/// The components that are described at each place.
struct ComponentsByOrigin<'a>(BTreeMap<Origin, BTreeSet<&'a Name>>);

impl<'a> ComponentsByOrigin<'a> {
    fn of(cluster: &'a Cluster) -> Self {
        let mut places: BTreeMap<Origin, BTreeSet<&Name>> = BTreeMap::new();
        for component in &cluster.components {
            let name = &component.meta().name;
            let settings = component.settings().into_iter();
            let origins = settings.map(|set| set.origin);
            for place in origins.chain([name.origin.clone()]) {
                places.entry(place).or_default().insert(&name.value);
            }
        }
        Self(places)
    }

    /// The components that a finding is about, for each of its primary places that is in the description of a component. If
    /// there are none, the secondary places count, because the primary place may be a host in a data file.
    fn owners(&self, finding: &Diagnostic) -> Vec<BTreeSet<&'a Name>> {
        let of = |kind: LabelKind| {
            let labels = finding.labels.iter().filter(|label| label.kind == kind);
            let owners: Vec<_> = labels
                .filter_map(|label| self.owner(finding, label))
                .collect();
            owners
        };
        let at_fault = of(LabelKind::Primary);
        if at_fault.is_empty() {
            of(LabelKind::Secondary)
        } else {
            at_fault
        }
    }

    /// The components at the place of a label. A value with its own place, such as a route, comes after the setter that takes
    /// it. Components that one function describes share all their places; then the ones that the finding names are meant.
    fn owner(&self, finding: &Diagnostic, label: &Label) -> Option<BTreeSet<&'a Name>> {
        let (place, components_at_origin) = self.0.range(..=&label.origin).next_back()?;
        if place.file != label.origin.file {
            return None;
        }
        let mut named = components_at_origin.clone();
        named.retain(|name| {
            mentions_component(name, &finding.title) || mentions_component(name, &label.text)
        });
        if named.is_empty() {
            named.clone_from(components_at_origin);
        }
        Some(named)
    }
}

/// Whether a text names a component, or a group or a member that is named after it.
fn mentions_component(name: &Name, text: &str) -> bool {
    let mut words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '-');
    words.any(|word| {
        let rest = word.strip_prefix(name.as_str());
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('-'))
    })
}

fn check_valid_acceptances(view: &View<'_>, report: &mut Report) {
    let rules = all_rules().into_iter().chain(custom_rules(view.cluster));
    let codes: BTreeSet<&str> = rules.map(|rule| rule.code).collect();
    for (of, accepted) in acceptances(view.cluster) {
        let (code, origin) = (&accepted.code, &accepted.origin);
        if !codes.contains(code.as_str()) {
            let otherwise = "write the code that the warning shows in brackets, such as `L0511`";
            report.push(
                VALID_ACCEPTANCE_RULE
                    .error(format!("rule `{code}` does not exist"))
                    .primary(origin.clone(), "this line accepts nothing")
                    .help(did_you_mean(code, codes.iter().copied(), otherwise)),
            );
        }
        if accepted.reason.trim().is_empty() {
            let subject = of.map_or("the cluster".to_owned(), |name| format!("`{name}`"));
            report.push(
                VALID_ACCEPTANCE_RULE
                    .error(format!("{subject} accepts {code} without a reason"))
                    .primary(origin.clone(), "the reason is empty")
                    .help("write in a few words why the warning is acceptable"),
            );
        }
    }
}

fn check_unused_acceptances(clusters: &[&[Acceptance]], report: &mut Report) {
    let all = || clusters.iter().copied().flatten();
    // One function may describe several clusters.
    let used_acceptances: BTreeSet<(&Origin, &str)> = all()
        .filter(|acceptance| !acceptance.warnings.is_empty())
        .map(|Acceptance { accepted, .. }| (&accepted.origin, accepted.code.as_str()))
        .collect();
    for Acceptance { accepted, .. } in all() {
        let Accepted { code, origin, .. } = accepted;
        if !used_acceptances.contains(&(origin, code.as_str())) {
            report.push(
                UNUSED_ACCEPTANCE_RULE
                    .warning(format!("{code} is accepted but no longer occurs"))
                    .primary(origin.clone(), "this line accepts nothing")
                    .help("remove the line"),
            );
        }
    }
}
