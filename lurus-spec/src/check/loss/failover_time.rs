//! Compares each component's longest pause with the claimed failover time, and explains the sums.

use std::collections::BTreeSet;

use super::counterexample::except_call;
use super::sites::site_claims;
use super::{TimedClaim, client_conditions, timed_claims};
use crate::component::{Check, Cluster, Rule, View, backticked, format_seconds};
use crate::localization::format_list;
use crate::product::rules::failover::failover_pause;
use crate::report::Report;

pub(super) const FAILOVER_TIME_RULE: Rule = Rule {
    code: "L0240",
    ensures: "Ensure every store, balanced service and virtual IP fails over within the claimed time.",
    explain: r#"`cluster.survives_within(Loss::of(1).hosts(), "30s")` claims that clients on the other hosts are served again at most
30 seconds after a host has gone silent. The compiler adds up the timers on each component's path, and refuses a sum above the claim.
`cargo xtask explain failover` prints the sums, what they leave out, and the price of the timers.

Claim a longer time, or shorten the timer that the finding names. To give one component more time, leave it out with
`.except(&component)`, together with those that wait for it, and add a second claim that covers them.

It is a warning if clients with default settings would miss the time, and a proxy can prevent that. Accept it if all your clients
have the setting that it names."#,
    source: "the timers of each product, and measurements of hosts that drop all packets",
    check: Check::Described(check_failover_time),
};

fn check_failover_time(view: &View<'_>, report: &mut Report) {
    // The time is claimed for the cluster as described. A platform that replaces components has timers of its own.
    if view.site.platform.is_some() {
        return;
    }
    for (component, _) in &view.declared {
        let (name, origin) = component.meta().name.clone().into_parts();
        let Some(pause) = failover_pause(*component, &view.site) else {
            continue;
        };
        let declaration = || component.meta().hosts().iter().copied().collect();
        let hosts = pause.trigger_hosts.clone().unwrap_or_else(declaration);
        let claims = timed_claims(&view.site, &view.by_component, &name, &hosts);
        let Some(TimedClaim {
            time: claim,
            waiting_clients,
            ..
        }) = claims.into_iter().next()
        else {
            continue;
        };
        let (total, claimed) = (pause.total(), claim.value);
        if total > claimed {
            let mut finding = FAILOVER_TIME_RULE
                .error(format!("`{name}` cannot fail over within {claimed}"))
                .primary(claim.origin.clone(), "the claimed time")
                .secondary(
                    origin.clone(),
                    format!("may pause for {}", format_seconds(total)),
                );
            for (time, step) in &pause.steps {
                finding = finding.note(format!("{}: {step}", format_seconds(*time)));
            }
            let shortest = total.as_millis().div_ceil(1000);
            let mut help = format!("claim `\"{shortest}s\"`, the shortest time that it can keep");
            help.extend(
                pause
                    .fix_advice
                    .map(|remedy| format!("; for less, {remedy}")),
            );
            if !waiting_clients.is_empty() {
                let note = format!(
                    "the claim leaves `{name}` out, but not {}",
                    backticked(&waiting_clients)
                );
                finding = finding.note(note);
                let calls: String = waiting_clients.into_iter().map(except_call).collect();
                help += &format!("; or add `{calls}` to it");
            }
            report.push(finding.help(help));
        }
        if let (Some(setting), Some(advice)) = (pause.client_setting, pause.proxy_advice) {
            report.push(
                FAILOVER_TIME_RULE
                    .warning(format!(
                        "clients of `{name}` may wait for minutes at a lost host"
                    ))
                    .primary(origin, format!("they notice it only with {setting}"))
                    .secondary(claim.origin.clone(), format!("the claim is {claimed}"))
                    .help(advice),
            );
        }
    }
}

/// The sites that do not fail over, the sum of each component that does, and what clients have to set, for a cluster that has passed its checks.
pub fn explain_failover(cluster: &Cluster) -> String {
    let view = View::new(cluster);
    let mut text = String::new();
    let mut reported = BTreeSet::new();
    for one in site_claims(&view.site, &view.by_component) {
        for outage in &one.outages {
            let sentence = format!("{} is down {}", one.site, outage.condition_text());
            if reported.insert(sentence.clone()) {
                text += &format!(
                    "{sentence}: the claim excepts {}\n",
                    format_list(&outage.causes)
                );
            }
        }
    }
    for (component, _) in &view.declared {
        let Some(pause) = failover_pause(*component, &view.site) else {
            continue;
        };
        let name = &component.meta().name.value;
        let claim = match cluster.failover_time(name) {
            Some(claim) => format!("{} claimed at {}", claim.value, claim.origin),
            None => "no time is claimed".to_owned(),
        };
        text += &format!(
            "{name} pauses for at most {} ({claim})\n",
            format_seconds(pause.total())
        );
        for (time, step) in pause.steps {
            text += &format!("  {:>5}  {step}\n", format_seconds(time));
        }
        if let Some(setting) = pause.client_setting {
            text += &format!("  only if clients set {setting}\n");
        }
        for driver in pause.drivers {
            text += &format!("    {driver}\n");
        }
        for what in pause.exclusions {
            text += &format!("  not counted: {what}\n");
        }
        for what in pause.tradeoffs {
            text += &format!("  price: {what}\n");
        }
    }
    for it in client_conditions(&view.site, &view.by_component) {
        text += &format!(
            "{} keeps the claimed time only if its client of {} sets {}\n",
            it.client, it.server, it.setting
        );
    }
    text
}
