//! Prometheus's rules.

use std::collections::BTreeSet;

use crate::component::monitoring::CustomRuleKind;
use crate::component::{Check, Rule, View, backticked, name_of};
use crate::literal::{Duration, Size};
use crate::model::Settings;
use crate::product::alertmanager::Alertmanager;
use crate::product::prometheus::Prometheus;
use crate::report::{Diagnostic, Report};

/// The rules of this product, by code.
pub(crate) const RULES: &[Rule] = &[TIMEOUT, ALERT_DURATION, ALERT_DELIVERY, RULE_FILES, MEMORY];

const TIMEOUT: Rule = Rule {
    code: "L1108",
    ensures: "Ensure a scrape times out before the next one starts.",
    explain: r"With a `scrape_timeout` above the `scrape_interval`, a scrape could last into the next one. Prometheus
refuses such a configuration: it does not start with it, and a running server keeps its old configuration.

Leave `.scrape_timeout` out: the default is 10 s, or the interval when that is shorter.",
    source: "Prometheus 3.13, config.go: `global scrape timeout greater than scrape interval`",
    check: Check::Described(check_timeout),
};

const ALERT_DURATION: Rule = Rule {
    code: "L1109",
    ensures: "Ensure an alert's `for` duration covers at least two evaluations, unless one is declared to be enough.",
    explain: r"Prometheus checks how long a condition has held (`for`) only when it evaluates the rule. If `for` is
shorter than two intervals, one missed scrape or one late sample can page someone at night. `for: 0s`, or no `for`,
declares that one evaluation is enough.

Make `for` longer, or the interval shorter: `.scrape_interval` of Prometheus, or `interval` of a group in a file.",
    source: "Prometheus 3.13, alerting rules",
    check: Check::Described(check_alert_durations),
};

const ALERT_DELIVERY: Rule = Rule {
    code: "L1110",
    ensures: "Ensure Prometheus sends its alerts to an Alertmanager.",
    explain: r"Without an Alertmanager, Prometheus evaluates every alert, but shows it only in its own web interface. It
notifies no one.

    let alertmanager = cluster.add(Alertmanager::new(…).receiver(…));
    cluster.add(Prometheus::new(…).alertmanager(&alertmanager));

A Prometheus that federates another one uses that one's Alertmanager. A development cluster needs none.",
    source: "Prometheus 3.13, configuration: alerting",
    check: Check::Described(check_alert_delivery),
};

const RULE_FILES: Rule = Rule {
    code: "L1111",
    ensures: "Ensure rule files are given to a Prometheus that has the series they read.",
    explain: r"A Prometheus that federates another one has only series called `job:…`. An alert on any other series never
fires there, and looks exactly like an alert whose condition is not met. Rules are checked against the metrics that a
server scrapes, and this server scrapes none. Give the files to the Prometheus that scrapes the metrics. Series that it
records under a name beginning with `job:` reach both.",
    source: "federation scrapes series called `job:…` only",
    check: Check::Described(check_rule_files),
};

const MEMORY: Rule = Rule {
    code: "L1112",
    ensures: "Warn if Prometheus may have too little memory for the targets that it scrapes.",
    explain: r#"Prometheus keeps the newest samples of every series in memory. If it is OOM-killed, it reads them back at its start, and is
killed again, so no alert fires at all. The default of 1 GiB is enough for about 200 targets.

The estimate is 256 MiB, and for each target 1,000 series of 4 KiB. `prometheus_tsdb_head_series` shows the real number. Write a larger
`.memory(…)`, or accept the warning."#,
    source: "Prometheus, storage: the current block is kept in memory; a node-exporter has about 1,000 series",
    check: Check::Described(check_memory),
};

fn check_memory(view: &View<'_>, report: &mut Report) {
    let scraped = view.declarations().flat_map(|declaration| {
        let metrics = declaration.metrics.iter();
        metrics.filter_map(|metrics| declaration.group(&metrics.group))
    });
    let targets: u64 = scraped.map(|group| group.members.len() as u64).sum();
    let needed = Size::mib(256 + targets * 4);
    for (prometheus, _) in view.all::<Prometheus>() {
        let meta = &prometheus.meta;
        let has = meta.memory_or(super::DEFAULT_MEMORY);
        // Small limits are deliberate, and another rule knows what the program itself needs.
        if prometheus.federating.is_some() || needed <= has.max(super::DEFAULT_MEMORY) {
            continue;
        }
        let wanted = Size::gib(needed.bytes().div_ceil(Size::gib(1).bytes()));
        report.push(
            MEMORY
                .warning(format!(
                    "`{}` may run out of memory with {targets} targets",
                    meta.name.value
                ))
                .primary(meta.blame(meta.memory.as_ref()), format!("has {has}"))
                .help(format!("write `.memory(\"{wanted}\")`")),
        );
    }
}

fn check_timeout(view: &View<'_>, report: &mut Report) {
    for (prometheus, _) in view.all::<Prometheus>() {
        let (timeout, interval) = (prometheus.timeout(), prometheus.interval());
        let Some(set) = prometheus
            .scrape_timeout
            .as_ref()
            .filter(|_| timeout > interval)
        else {
            continue;
        };
        let name = name_of(prometheus);
        let title = format!("`{name}` has a scrape timeout longer than its scrape interval");
        let help = format!("remove `.scrape_timeout`, or write at most `{interval}`");
        let finding = TIMEOUT
            .error(title)
            .primary(set.origin.clone(), format!("the timeout is {timeout}"))
            .help(help);
        report.push(match &prometheus.scrape_interval {
            Some(set) => finding.secondary(set.origin.clone(), "the interval is shorter"),
            None => finding.note(format!(
                "the interval is {interval} unless `.scrape_interval` is set"
            )),
        });
    }
}

fn check_alert_durations(view: &View<'_>, report: &mut Report) {
    for (prometheus, declaration) in view.all::<Prometheus>() {
        let interval = prometheus.interval();
        if prometheus.federating.is_none() {
            report.extend(short_alert_durations(prometheus, view));
        }
        let rules = declaration.custom_rules.iter();
        for (group, rule) in rules.flat_map(|rules| rules.rules()) {
            let every = group.interval.as_ref().map_or(interval, |set| set.value);
            let is_alert = rule.kind == CustomRuleKind::Alert;
            let hold = rule.for_duration.as_ref().filter(|_| is_alert);
            let Some(hold) = hold.filter(|hold| is_short(hold.value, every)) else {
                continue;
            };
            let (what, enough) = (rule.display_name(), double_interval(every));
            report.push(
                ALERT_DURATION
                    .error(format!("{what} can fire after a single evaluation"))
                    .primary(hold.origin.clone(), format!("evaluated every {every}"))
                    .help(format!("write `for: {enough}` or more, or remove `for`")),
            );
        }
    }
}

/// Reports the alerts of components whose `for` is too short for the interval.
fn short_alert_durations(prometheus: &Prometheus, view: &View<'_>) -> Option<Diagnostic> {
    let interval = prometheus.interval();
    let alerts = view
        .declarations()
        .flat_map(|declaration| &declaration.rule_groups)
        .flat_map(|group| &group.alerts)
        .filter(|alert| is_short(alert.for_duration, interval));
    let shortest = alerts.clone().map(|alert| alert.for_duration).min()?;
    let names: BTreeSet<&str> = alerts.map(|alert| alert.name.as_ref()).collect();
    let name = name_of(prometheus);
    let title =
        format!("`{name}` evaluates rules too rarely for the `for` duration of some alerts");
    let origin = prometheus.meta.blame(prometheus.scrape_interval.as_ref());
    let fire = if names.len() == 1 { "fires" } else { "fire" };
    let names = backticked(names);
    let enough = Duration::millis((shortest.as_millis() / 2).max(1));
    Some(
        ALERT_DURATION
            .error(title)
            .primary(origin, format!("evaluates rules every {interval}"))
            .note(format!("{names} {fire} after less than two evaluations"))
            .help(format!("write `.scrape_interval(\"{enough}\")` or less")),
    )
}

fn is_short(hold: Duration, interval: Duration) -> bool {
    hold > Duration::millis(0) && hold < double_interval(interval)
}

fn double_interval(interval: Duration) -> Duration {
    Duration::millis(interval.as_millis().saturating_mul(2))
}

fn check_alert_delivery(view: &View<'_>, report: &mut Report) {
    let there = view.all::<Alertmanager>().next();
    for (prometheus, _) in view.all::<Prometheus>() {
        if prometheus.alertmanager.is_some() || prometheus.federating.is_some() {
            continue;
        }
        let name = &prometheus.meta.name;
        let title = format!(
            "`{}` does not send its alerts to an Alertmanager",
            name.value
        );
        match there {
            Some((alertmanager, _)) => report.push(
                ALERT_DELIVERY
                    .error(title)
                    .primary(name.origin.clone(), "has no Alertmanager")
                    .secondary(
                        alertmanager.meta().name.origin.clone(),
                        "this Alertmanager is available",
                    )
                    .help("write `.alertmanager(&alertmanager)`, where `alertmanager` is the result of adding it"),
            ),
            None if view.site.development => {}
            None => report.push(
                ALERT_DELIVERY
                    .warning(title)
                    .primary(name.origin.clone(), "has no Alertmanager")
                    .help("add an `Alertmanager`, and pass its reference to `.alertmanager(…)`"),
            ),
        }
    }
}

fn check_rule_files(view: &View<'_>, report: &mut Report) {
    for (prometheus, _) in view.all::<Prometheus>() {
        let (Some(source), Some(file)) = (&prometheus.federating, prometheus.rule_files.first())
        else {
            continue;
        };
        let (name, source) = (name_of(prometheus), source.value.name());
        let title = format!("`{name}` does not have the series that its rule files read");
        let why = format!("it only federates `{source}`");
        let finding = RULE_FILES.error(title).primary(file.origin.clone(), why);
        report.push(finding.help(format!("move `.rule_files(…)` to `{source}`")));
    }
}
