//! Rule files and their tests, computed from the declarations of components.
//!
//! In: recording rules, alerts and their unit tests of every component, and the team's own rule
//! files. Out: one rule file for each component with rules, one for each file of the team, and one
//! file of tests. Annotations are copied unchanged; the server fills in their labels.

use std::borrow::Cow;
use std::collections::BTreeMap;

use crate::component::Lowering;
use crate::component::monitoring::{Alert, AlertTest, RuleGroup};
use crate::literal::Name;
use crate::plan::Body;
use crate::product::prometheus::{Prometheus, instances, monitoring, producers};
use crate::yaml::{Node, map, seq};

/// Groups of rules by the file that holds them, with the component that they are about.
type RuleGroupsByFile<'a> = BTreeMap<String, (Name, Cow<'a, [RuleGroup]>)>;

/// Where the alerts of a component link to.
enum Runbook {
    /// The component's page in the generated runbook.
    Generated(String),
    /// A page of the team, which has an anchor for each alert.
    External(String),
}

impl Runbook {
    fn of(prometheus: &Prometheus, target: &str, component: &Name) -> Self {
        let page = format!("components/{component}");
        let Some(url) = prometheus
            .runbooks
            .as_ref()
            .map(|url| url.value.to_string())
        else {
            return Self::Generated(format!("book/{target}/{page}.md"));
        };
        let published = url.rsplit_once("/README.").filter(|(folder, _)| {
            let parent = folder.rsplit_once('/');
            parent.is_some_and(|(parent, _)| parent.ends_with("/book"))
        });
        match published {
            Some((folder, extension)) => Self::Generated(format!("{folder}/{page}.{extension}")),
            None => Self::External(url),
        }
    }

    fn url(&self, group: &RuleGroup, alert: &Alert) -> String {
        match self {
            Self::Generated(page) => format!("{page}#{}", group.section_anchor(&alert.name)),
            Self::External(page) => format!("{page}#{}", alert.name.to_lowercase()),
        }
    }
}

/// All rule files by name, and the file of their tests.
pub(super) fn files(
    prometheus: &Prometheus,
    lowering: &Lowering<'_>,
) -> (BTreeMap<String, Body>, Body) {
    let declared = component_rules(prometheus, lowering);
    let linked = Vec::from_iter(declared.iter().map(|(name, (component, groups))| {
        let runbook = Runbook::of(prometheus, lowering.target(), component);
        (name, &**groups, runbook)
    }));
    let component_groups = linked.iter().map(|(name, groups, runbook)| {
        (
            (*name).clone(),
            Body::yaml(render_rule_file(groups, runbook)),
        )
    });
    let silent = lowering.unmatched_rules();
    let custom_rules = lowering.declaration(&prometheus.meta.name.value);
    let read = custom_rules
        .iter()
        .flat_map(|custom_rules| &custom_rules.custom_rules);
    let team_rules = read.filter(|rules| !rules.stem.is_empty()).map(|rules| {
        // No component can have this name.
        let name = format!("own.{}.yml", rules.stem);
        let rest = rules.without(&silent);
        (
            name,
            Body::yaml(rest.as_ref().unwrap_or(rules).normalized()),
        )
    });
    let files: BTreeMap<String, Body> = component_groups.chain(team_rules).collect();
    let groups = linked.iter().map(|(_, groups, runbook)| (*groups, runbook));
    let tests = Body::yaml(tests(files.keys(), groups));
    (files, tests)
}

/// The rules of components that the servers evaluate.
fn component_rules<'a>(prometheus: &Prometheus, lowering: &Lowering<'a>) -> RuleGroupsByFile<'a> {
    let name = &prometheus.meta.name.value;
    if prometheus.federating.is_some() {
        let own = Cow::Owned(vec![monitoring::federation_alerts(name)]);
        return RuleGroupsByFile::from([(format!("{name}.yml"), (name.clone(), own))]);
    }
    let mut declared = RuleGroupsByFile::new();
    for (name, declaration) in lowering.declarations() {
        let groups = match lowering.task_metrics_dir() {
            Some(_) => Cow::Borrowed(&declaration.rule_groups[..]),
            None => Cow::Owned(producers::without_timers(declaration)),
        };
        if !groups.is_empty() {
            declared.insert(format!("{name}.yml"), (name.clone(), groups));
        }
        if let Some(group) = instances::rules(name, lowering) {
            let groups = Cow::Owned(vec![group]);
            declared.insert(format!("{name}.ready.yml"), (name.clone(), groups));
        }
    }
    declared
}

/// The content of a rule file.
fn render_rule_file(groups: &[RuleGroup], runbook: &Runbook) -> Node {
    let groups = groups.iter().map(|group| {
        let recordings = group.recordings.iter().map(|recording| {
            map([
                ("record", recording.record.as_str()),
                ("expr", recording.expression.as_str()),
            ])
        });
        let alerts = group.alerts.iter().map(|alert| {
            map([
                ("alert", Node::str(alert.name.as_ref())),
                ("expr", Node::str(&alert.expression)),
                ("for", Node::str(alert.for_duration.to_string())),
                ("labels", map([("severity", alert.severity.to_string())])),
                ("annotations", map(annotations(group, alert, runbook))),
            ])
        });
        map([("name", Node::str(group.name.as_str()))]).with("rules", seq(recordings.chain(alerts)))
    });
    map([("groups", seq(groups))])
}

fn annotations<'a>(
    group: &RuleGroup,
    alert: &'a Alert,
    runbook: &Runbook,
) -> [(&'static str, Cow<'a, str>); 3] {
    [
        ("summary", alert.summary.as_str().into()),
        ("description", alert.action.as_str().into()),
        ("runbook_url", runbook.url(group, alert).into()),
    ]
}

/// The tests for the alerts of components: every proof of every alert, with all rule files loaded.
fn tests<'a>(
    names: impl Iterator<Item = &'a String>,
    files: impl Iterator<Item = (&'a [RuleGroup], &'a Runbook)>,
) -> Node {
    let groups = files.flat_map(|(groups, runbook)| groups.iter().map(move |one| (one, runbook)));
    let proofs = groups.flat_map(|(group, runbook)| {
        group.alerts.iter().flat_map(move |alert| {
            alert
                .tests
                .iter()
                .map(move |proof| test(group, alert, proof, runbook))
        })
    });
    map([
        ("rule_files", seq(names)),
        ("evaluation_interval", Node::str("1m")),
        ("tests", seq(proofs)),
    ])
}

fn test(group: &RuleGroup, alert: &Alert, proof: &AlertTest, runbook: &Runbook) -> Node {
    let verb = if proof.expected_alerts.is_empty() {
        "is silent"
    } else {
        "fires"
    };
    let series = proof
        .series
        .iter()
        .map(|(series, values)| map([("series", series), ("values", values)]));
    let expected = proof.expected_alerts.iter().map(|labels| {
        let severity = ("severity", alert.severity.to_string());
        let said = annotations(group, alert, runbook)
            .map(|(name, text)| (name, expand_annotation(&text, labels)));
        map([
            ("exp_labels", map(labels.iter().cloned().chain([severity]))),
            ("exp_annotations", map(said)),
        ])
    });
    let name = format!("{}: {} {verb}", group.name, alert.name);
    let tested = map([
        ("eval_time", Node::str(proof.at.to_string())),
        ("alertname", Node::str(alert.name.as_ref())),
        ("exp_alerts", seq(expected)),
    ]);
    map([("name", name.as_str()), ("interval", "1m")])
        .with("input_series", seq(series))
        .with("alert_rule_test", seq([tested]))
}

/// An annotation as the server writes it for an alert with these labels. `{{ $labels.instance }}` becomes the value of
/// the label, and `{{ with $labels.host }} on {{ . }}{{ end }}` appears only if the alert has that label. Annotations
/// with proofs use no other templates.
fn expand_annotation(annotation: &str, labels: &[(&'static str, String)]) -> String {
    let annotation = substitute_known_labels(annotation, labels);
    let mut out = String::with_capacity(annotation.len());
    let mut rest = &*annotation;
    while let Some((before, (label, after))) = rest
        .split_once("{{ $labels.")
        .and_then(|(before, inside)| Some((before, inside.split_once(" }}")?)))
    {
        let value = labels.iter().find(|(name, _)| *name == label);
        out += before;
        out += value.map_or("", |(_, value)| value);
        rest = after;
    }
    out + rest
}

fn substitute_known_labels<'a>(
    annotation: &'a str,
    labels: &[(&'static str, String)],
) -> Cow<'a, str> {
    let mut out = Cow::default();
    let mut rest = annotation;
    while let Some((before, label, (said, after))) =
        rest.split_once("{{ with $labels.")
            .and_then(|(before, inside)| {
                let (label, inside) = inside.split_once(" }}")?;
                Some((before, label, inside.split_once("{{ end }}")?))
            })
    {
        out += before;
        if let Some((_, value)) = labels.iter().find(|(name, _)| *name == label) {
            out += Cow::Owned(said.replace("{{ . }}", value));
        }
        rest = after;
    }
    out + rest
}
