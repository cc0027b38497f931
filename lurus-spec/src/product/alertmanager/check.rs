//! Rules of Alertmanager.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};

use crate::component::{Check, Cluster, Group, Rule, View, image_of, is_at_least_version, name_of};
use crate::model::HostRef;
use crate::product::alertmanager::chat::{IncompatibleService, Replacement, incompatible_service};
use crate::product::alertmanager::login::CLIENT_LOGIN;
use crate::product::alertmanager::receiver::{Channel, Receiver};
use crate::product::alertmanager::{Alertmanager, NULL_RECEIVER};
use crate::product::common::address::InternalDestination;
use crate::report::{Origin, Report};

/// The rules of this product, by code.
pub(crate) const RULES: &[Rule] = &[
    UNIQUE_RECEIVERS,
    RELEASE_SUPPORT,
    INCOMPATIBLE_SERVICES,
    BRIDGE_ADDRESS,
    RETENTION,
    UNIQUE_HEARTBEAT,
    CLIENT_LOGIN,
];

const UNIQUE_RECEIVERS: Rule = Rule {
    code: "L1131",
    ensures: "Ensure every alert receiver has a unique name.",
    explain: r"Routes refer to receivers by name. Alertmanager refuses a configuration with two receivers of the same name, and does not start
with it. A member that already runs keeps its old configuration, so receivers that were added since get no alerts.

The name `nobody` is reserved for the receiver of alerts that no other receiver asks for. Give your receiver another name.",
    source: "Alertmanager 0.26, configuration: `notification config name … is not unique`",
    check: Check::Described(check_unique_receivers),
};

const RELEASE_SUPPORT: Rule = Rule {
    code: "L1132",
    ensures: "Ensure the pinned Alertmanager release supports every chat that receivers use.",
    explain: r"New releases of Alertmanager support more chats. A release refuses a configuration with a chat that it does not support: it does
not start, and no notifications are sent. Secrets are read from files, which each chat supports from the release in this table.

| chat | first release |
|---|---|
| Slack, PagerDuty, Telegram | 0.26 or earlier |
| Microsoft Teams, Discord | 0.28 |
| Mattermost | 0.30 |
| WeCom | 0.31 |

Before 0.28, Alertmanager also crashes when a webhook with a secret token in its address answers with an error. It starts again,
and other receivers get their notifications late.

Pin a newer release as `alertmanager` in `spec/images.toml`, or use another kind of receiver until then. A tag without a
number, such as `main`, counts as a new release.",
    source: "Alertmanager, CHANGELOG: 0.22, 0.25, 0.26, 0.28 (#3728, #3800), 0.30 (#4090), 0.31 (#4734)",
    check: Check::Described(check_release_support),
};

const INCOMPATIBLE_SERVICES: Rule = Rule {
    code: "L1133",
    ensures: "Ensure no plain webhook sends alerts to a chat that cannot read them.",
    explain: r#"A webhook sends alerts as data, in Alertmanager's own format. The webhook of a chat accepts only the message format of that chat, and
answers anything else with an error. Alertmanager writes the error to its log, and the alert does not reach the chat.

Alertmanager supports some chats directly: `Receiver::slack("oncall")`, `teams`, `discord`, `mattermost`, `telegram`,
`pagerduty`, `wecom`. Others, such as DingTalk, Feishu, Google Chat and WeCom group robots, need a bridge: a program that
translates the messages. Run it as a service of the cluster, on the hosts of Alertmanager:

    cluster.secret("dingtalk-token");
    let bridge = cluster.add(
        Service::new("bridge", images::BRIDGE)
            .on(hosts)
            .port("http", 8060)
            .env("TOKEN", secret!("dingtalk-token")),
    );
    … Alertmanager::new("alertmanager").receiver(Receiver::bridge("ops", bridge.http(), "/dingtalk/ops/send"))

The image, the variable and the path depend on the bridge that you choose. The integrations page of Prometheus lists some
bridges."#,
    source: "prometheus/alertmanager#4262; Prometheus documentation, Integrations: Alertmanager webhook receiver",
    check: Check::Described(check_incompatible_services),
};

const BRIDGE_ADDRESS: Rule = Rule {
    code: "L1134",
    ensures: "Ensure each Alertmanager member has exactly one address for each bridge.",
    explain: r"A webhook has one address. If a bridge has an instance on every host of Alertmanager, each member uses the instance on its own
host, and a lost host takes one of each. A bridge with a single instance has one address too, but does not work while its host is
lost. If a bridge has several instances on other hosts, Alertmanager can use only one of them.

Place the bridge on the hosts of Alertmanager, or make it a `.singleton()`.",
    source: "Alertmanager, configuration: `webhook_config` has one `url`",
    check: Check::Described(check_bridges),
};

const RETENTION: Rule = Rule {
    code: "L1135",
    ensures: "Warn if Alertmanager forgets a notification before it is due again.",
    explain: r"Alertmanager records which notifications it has sent, and forgets them after `retention`. If an alert still fires then, it
looks like a new one and is sent again, long before `repeat_interval` is over. With a retention of 0, this happens every 5 minutes.

Write a `retention` that is longer than `repeat_interval`, or leave both out.",
    source: "Alertmanager, cmd/alertmanager/main.go: `repeat_interval is greater than the data retention period`",
    check: Check::Described(check_retention),
};

const UNIQUE_HEARTBEAT: Rule = Rule {
    code: "L1136",
    ensures: "Ensure no two clusters send their heartbeats to one URL.",
    explain: r"A monitor raises its alarm when the calls of a URL stop. If two clusters call the same URL, each one hides an outage of the other:
staging keeps reporting that production is up.

Create a check for each cluster at the monitor. Either pass each cluster its URL, or write the common beginning of the URLs and add
`.token()`, which appends a secret of that cluster.",
    source: "the meaning of a heartbeat",
    check: Check::CrossCluster(check_unique_heartbeat),
};

/// The heartbeats whose whole URL is in the description.
fn heartbeats(cluster: &Cluster) -> impl Iterator<Item = &Receiver> {
    let alertmanagers = cluster.components.iter().filter_map(|component| {
        let component: &dyn Any = component.as_ref();
        component.downcast_ref::<Alertmanager>()
    });
    let receivers = alertmanagers.flat_map(|alertmanager| &alertmanager.receivers);
    receivers.map(|set| &set.value).filter(|receiver| {
        receiver.is_heartbeat && matches!(receiver.channel, Channel::Webhook { token: false, .. })
    })
}

fn check_unique_heartbeat(cluster: &Cluster, before: &[Cluster], report: &mut Report) {
    for heartbeat in heartbeats(cluster) {
        for other in before {
            let Some(other_heartbeat) =
                heartbeats(other).find(|it| it.channel == heartbeat.channel)
            else {
                continue;
            };
            let (first, second) = (&other.name.value, &cluster.name.value);
            report.push(
                UNIQUE_HEARTBEAT
                    .error(format!("`{first}` and `{second}` share a heartbeat URL"))
                    .primary(
                        heartbeat.origin.clone(),
                        format!("`{second}` would hide an outage of `{first}`"),
                    )
                    .secondary(other_heartbeat.origin.clone(), format!("`{first}` calls it too"))
                    .help("give each cluster its own URL, or leave out the end of the URL and add `.token()`")
                    .redacted(),
            );
        }
    }
}

fn check_retention(view: &View<'_>, report: &mut Report) {
    for (alertmanager, _) in view.all::<Alertmanager>() {
        let (retention, retention_origin) = alertmanager.retention_or_default().into_parts();
        let (pause, repeats) = alertmanager.repeat_interval_or_default().into_parts();
        if retention >= pause {
            continue;
        }
        let name = name_of(alertmanager);
        report.push(
            RETENTION
                .warning(format!("`{name}` repeats notifications too often"))
                .primary(retention_origin, format!("forgets them after {retention}"))
                .secondary(repeats, format!("has to repeat them after {pause}"))
                .help(format!(
                    "write `.retention(\"{pause}\")` or more, or a shorter `.repeat_interval`"
                )),
        );
    }
}

/// Warns of receivers that fail together with what they should report.
pub(in crate::product) fn check_external_addresses(
    view: &View<'_>,
    rule: &Rule,
    report: &mut Report,
) {
    for (alertmanager, _) in view.all::<Alertmanager>() {
        let must_survive = view.survival_claim(name_of(alertmanager)).is_some();
        for receiver in alertmanager.receivers.iter().map(|set| &set.value) {
            let destination = receiver.called();
            let Some(place) =
                destination.and_then(|(to, _)| InternalDestination::of(view, to.as_str()))
            else {
                continue;
            };
            let name = &receiver.name;
            let title = if receiver.is_heartbeat && place.is_cluster() {
                format!("heartbeat `{name}` cannot report an outage of the cluster")
            } else if let (InternalDestination::Host(host), true) = (place, must_survive) {
                format!("receiver `{name}` gets no alert while {host} is down")
            } else {
                continue;
            };
            report.push(
                rule.warning(title)
                    .primary(receiver.origin.clone(), place.to_string())
                    .help("send to a service outside the cluster")
                    // The path of a webhook is often its credential.
                    .redacted(),
            );
        }
    }
}

fn check_unique_receivers(view: &View<'_>, report: &mut Report) {
    for (alertmanager, _) in view.all::<Alertmanager>() {
        let mut seen: BTreeMap<&str, &Origin> = BTreeMap::new();
        for receiver in &alertmanager.receivers {
            let name = receiver.value.name.as_str();
            let finding = |title: String| {
                UNIQUE_RECEIVERS
                    .error(title)
                    .primary(receiver.origin.clone(), "")
                    .help("write another name for this receiver")
            };
            if name == NULL_RECEIVER {
                report.push(finding(format!(
                    "the receiver name `{NULL_RECEIVER}` is reserved"
                )));
            } else if let Some(first) = seen.insert(name, &receiver.origin) {
                report.push(
                    finding(format!("two receivers have the name `{name}`"))
                        .secondary(first.clone(), "the first receiver with this name"),
                );
            }
        }
    }
}

/// The first release that does not crash on an error of a webhook whose address it read from a file.
const WEBHOOK_FIX_SINCE: [u64; 3] = [0, 28, 0];

fn check_release_support(view: &View<'_>, report: &mut Report) {
    for (alertmanager, declaration) in view.all::<Alertmanager>() {
        let meta = &alertmanager.meta;
        let Some(image) = image_of(&view.site, meta, Some(declaration)) else {
            // Another rule reports a missing image.
            continue;
        };
        let release = format_version(&image.version());
        for receiver in alertmanager.receivers.iter().map(|set| &set.value) {
            let (finding, since) = match &receiver.channel {
                Channel::Chat(chat) => {
                    let (chat, since, _) = chat.support_info();
                    let title = format!(
                        "Alertmanager {release} does not support {chat}, which `{receiver}` uses"
                    );
                    (RELEASE_SUPPORT.error(title), since)
                }
                Channel::Webhook { token: true, .. } => {
                    let title = format!(
                        "Alertmanager {release} crashes when the webhook of `{receiver}` returns an error"
                    );
                    (RELEASE_SUPPORT.warning(title), WEBHOOK_FIX_SINCE)
                }
                Channel::Webhook { .. } | Channel::Bridge { .. } | Channel::Mail { .. } => continue,
            };
            if is_at_least_version(image, &since) {
                continue;
            }
            let since = format_version(&since);
            let needs = format!("needs Alertmanager {since} or later");
            let finding = finding.primary(receiver.origin.clone(), needs);
            report.push(finding.help(format!(
                "pin `alertmanager = \"{}:v{since}\"` or a newer one in spec/images.toml",
                image.repository()
            )));
        }
    }
}

fn format_version(version: &[u64]) -> String {
    let numbers: Vec<String> = version.iter().map(ToString::to_string).collect();
    numbers.join(".")
}

fn check_incompatible_services(view: &View<'_>, report: &mut Report) {
    for (alertmanager, _) in view.all::<Alertmanager>() {
        for receiver in &alertmanager.receivers {
            let Channel::Webhook { url, .. } = &receiver.value.channel else {
                continue;
            };
            let Some(IncompatibleService {
                name: destination,
                replacement: instead,
            }) = incompatible_service(url)
            else {
                continue;
            };
            let name = &receiver.value.name;
            let write = |text: &str| format!("write `{}`", text.replace("NAME", name.as_str()));
            let bridge = write("Receiver::bridge(\"NAME\", bridge.http(), \"/PATH\")");
            let bridge =
                format!("{bridge}, where `bridge` is a service that translates the messages");
            let help = match instead {
                Replacement::Native(instead) => write(instead),
                Replacement::Bridge => bridge,
                Replacement::BridgeOrNative(other) => {
                    let other = write(other);
                    format!("{bridge}; or, to use an application of the company, {other}")
                }
            };
            let title = format!("{destination} cannot read the webhook messages of `{name}`");
            let why = "a webhook sends alerts in Alertmanager's own format";
            let finding = INCOMPATIBLE_SERVICES.error(title);
            report.push(
                finding
                    .primary(receiver.value.origin.clone(), why)
                    .help(help),
            );
        }
    }
}

fn check_bridges(view: &View<'_>, report: &mut Report) {
    let declared = view.by_name();
    for (alertmanager, own_declaration) in view.all::<Alertmanager>() {
        let hosts: BTreeSet<HostRef> = own_declaration
            .groups
            .iter()
            .flat_map(Group::hosts)
            .collect();
        for receiver in &alertmanager.receivers {
            let Channel::Bridge { service, .. } = &receiver.value.channel else {
                continue;
            };
            let Some(group) = declared.get(&service.component).and_then(|stated| {
                let endpoint = stated.endpoint(&service.endpoint)?;
                stated.group(endpoint.group()?.0)
            }) else {
                // Another rule reports an endpoint that does not exist.
                continue;
            };
            let instances = group.members.len();
            if instances == 1 || hosts.is_subset(&group.hosts()) {
                continue;
            }
            let (name, bridge) = (name_of(alertmanager), &service.component);
            let title =
                format!("`{name}` can use only one of the {instances} instances of `{bridge}`");
            let uses = format!("receiver `{}` uses this bridge", receiver.value);
            report.push(
                BRIDGE_ADDRESS
                    .error(title)
                    .primary(receiver.value.origin.clone(), uses)
                    .help(format!(
                        "place `{bridge}` on the hosts of `{name}` with `.on([…])`, or add \
                         `.singleton()` to it"
                    )),
            );
        }
    }
}
