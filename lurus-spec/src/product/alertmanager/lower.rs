//! Members that share one configuration. Its secrets are in files, which each member writes when it starts.

use std::collections::BTreeMap;

use crate::component::Lowering;
use crate::component::monitoring::Severity;
use crate::literal::{Duration, EnvName, Size};
use crate::localization::Words;
use crate::plan::{
    Body, ConfigDir, ConfigFile, Cost, MembershipContract, Resources, Stop, Symbol, Text, Transfer,
    Volume, Workload, checked,
};
use crate::product::alertmanager::chat::{TEMPLATES, TITLE_TEMPLATE};
use crate::product::alertmanager::receiver::{Channel, Receiver, ReceiverSecret};
use crate::product::alertmanager::{
    Alertmanager, CLUSTER, HEARTBEAT, MEMORY, NULL_RECEIVER, WEB, login, readiness_probe,
};
use crate::yaml::{Node, commented, map, seq};

/// The folder of the secret files, kept in memory. It is the only folder of the image that every user may write to.
const SECRETS_DIR: &str = "/tmp";

const MOUNT: &str = "/etc/alertmanager";

/// The environment variable with the token of the API.
const TOKEN_VARIABLE: &str = "LOGIN";

/// The file with the message templates.
const TEMPLATES_FILE: &str = "messages.tmpl";

pub(super) fn lower(alertmanager: &Alertmanager, lowering: &Lowering<'_>) -> Vec<Workload> {
    let meta = &alertmanager.meta;
    let name = &meta.name.value;
    let receivers = alertmanager.receivers.iter().map(|set| &set.value);
    let secrets: Vec<(&Receiver, ReceiverSecret)> = receivers
        .filter_map(|receiver| Some((receiver, receiver.secret()?)))
        .collect();
    let mut flags = flags(alertmanager, lowering);
    flags.extend(login::FLAGS.map(str::to_owned));
    let command = ["-c".to_owned(), start_command(&secrets, &flags)];
    let env = secrets.iter().map(|(receiver, secret)| {
        let secret = Symbol::Secret(meta.secret(&secret.suffix));
        let value = match &receiver.channel {
            Channel::Webhook { url, .. } => format!("{url}{secret}"),
            Channel::Mail { .. } | Channel::Chat(_) | Channel::Bridge { .. } => secret.token(),
        };
        (secret_variable(receiver), value.into())
    });
    let env = env.chain([(
        checked(TOKEN_VARIABLE),
        Symbol::Secret(login::token(meta)).into(),
    )]);
    let configuration = ConfigFile::new(
        "alertmanager.yml",
        Body::yaml(configuration(alertmanager, lowering)),
        reload_cost(),
    );
    let messages = needs_templates(alertmanager)
        .then(|| ConfigFile::new(TEMPLATES_FILE, Body::Lines(TEMPLATES.into()), reload_cost()));
    let files = [configuration]
        .into_iter()
        .chain(messages)
        .chain(login::files(name));
    let config = ConfigDir {
        mount: checked(MOUNT),
        files: files.collect(),
    };
    vec![Workload {
        program: Some("/bin/sh"),
        command: command.into_iter().map(Text::from).collect(),
        env: env.collect::<BTreeMap<EnvName, Text>>(),
        scratch: vec![checked(SECRETS_DIR)],
        config: vec![config],
        tls: Some(login::certificate(name)),
        volumes: vec![Volume {
            name: "data",
            mount: checked("/alertmanager"),
            size: Size::mib(256),
        }],
        health: Some(login::health(Duration::secs(30))),
        liveness: Some(readiness_probe()),
        stop: Stop {
            signal: None,
            grace: Duration::secs(20),
            // The member tells its peers that it is leaving.
            needed: Duration::secs(10),
        },
        // Members tell each other their IP address.
        stable_address: true,
        published: vec![WEB.into()],
        unprivileged_user: Some((65_534, 65_534)),
        membership: MembershipContract {
            transfer: Some(Transfer::Rebuilt),
            may_miss_a_restore: true,
            is_resized_manually: true,
            ..MembershipContract::default()
        },
        ..lowering.workload(
            meta,
            name,
            Words::new(
                "Alertmanager, which sends notifications of alerts",
                "Alertmanager，将告警通知给值班人员",
            ),
            Resources::of(meta, MEMORY),
        )
    }]
}

fn flags(alertmanager: &Alertmanager, lowering: &Lowering<'_>) -> Vec<String> {
    let with_own_port =
        |address: Symbol, port: &'static str| format!("{address}:{}", Symbol::OwnPort(port.into()));
    let retention = alertmanager.retention_or_default().value;
    let peers = lowering
        .peers(&alertmanager.meta.name.value, CLUSTER)
        .into_iter()
        .map(|peer| format!("--cluster.peer={peer}"));
    [
        "--config.file=/etc/alertmanager/alertmanager.yml".to_owned(),
        "--storage.path=/alertmanager".to_owned(),
        // Alertmanager accepts no unit above the hour here.
        format!("--data.retention={}s", retention.as_secs()),
        format!(
            "--web.listen-address={}",
            with_own_port(Symbol::OwnBind, WEB)
        ),
        format!(
            "--web.external-url=http://{}",
            with_own_port(Symbol::OwnAddress, WEB)
        ),
        format!(
            "--cluster.listen-address={}",
            with_own_port(Symbol::OwnBind, CLUSTER)
        ),
        format!(
            "--cluster.advertise-address={}",
            with_own_port(Symbol::OwnIp, CLUSTER)
        ),
    ]
    .into_iter()
    .chain(peers)
    .collect()
}

/// The environment variable with the secret of a receiver.
fn secret_variable(receiver: &Receiver) -> EnvName {
    let name = receiver.name.as_str().replace('-', "_").to_uppercase();
    checked(&format!("RECEIVER_{name}"))
}

/// The file with the secret of a receiver.
fn secret_file(receiver: &Receiver) -> String {
    format!("{SECRETS_DIR}/{}", receiver.name)
}

/// The start command. It copies secrets from environment variables to files, because Alertmanager reads them from files only.
fn start_command(secrets: &[(&Receiver, ReceiverSecret)], flags: &[String]) -> String {
    let mut files: String = secrets
        .iter()
        .map(|(receiver, _)| {
            format!(
                "printf %s \"${}\" > {} || exit 1; ",
                secret_variable(receiver),
                secret_file(receiver)
            )
        })
        .collect();
    files += &format!(
        "echo \"${TOKEN_VARIABLE}\" | sh {} || exit 1; ",
        login::SCRIPT
    );
    format!(
        "umask 077; {files}exec /bin/alertmanager {}",
        flags.join(" ")
    )
}

fn reload_cost() -> Cost {
    Cost::Reload("kill -HUP 1".to_owned())
}

/// Whether a receiver needs the message templates. Webhooks do not: they get the alerts as data.
fn needs_templates(alertmanager: &Alertmanager) -> bool {
    let mut receivers = alertmanager.receivers.iter();
    receivers.any(|receiver| match &receiver.value.channel {
        Channel::Mail { .. } | Channel::Chat(_) => true,
        Channel::Webhook { .. } | Channel::Bridge { .. } => false,
    })
}

fn configuration(alertmanager: &Alertmanager, lowering: &Lowering<'_>) -> Node {
    let templates =
        needs_templates(alertmanager).then(|| seq([format!("{MOUNT}/{TEMPLATES_FILE}")]));
    let wait = alertmanager.group_wait_or_default().value;
    let repeat_interval = alertmanager.repeat_interval_or_default().value;
    let receivers = alertmanager.receivers.iter().map(|set| &set.value);
    // A heartbeat from a laptop would hide an outage of production.
    let monitors = receivers
        .clone()
        .filter(|receiver| receiver.is_heartbeat && lowering.is_production());
    let monitors = monitors.map(|receiver| receiver.name.as_str());
    let heartbeats = monitors
        .chain(alertmanager.has_heartbeat().then_some(NULL_RECEIVER))
        .map(heartbeat_route);
    let routes = receivers
        .clone()
        .filter(|receiver| !receiver.is_heartbeat)
        .flat_map(|receiver| {
            let severe = Severity::ALL
                .into_iter()
                .rev()
                .filter(|severity| *severity >= receiver.min_severity);
            severe.map(|severity| route(receiver, severity, wait, repeat_interval))
        });
    let route = map([(
        commented(
            "receiver",
            "For alerts that no route matches: nobody is notified.",
        ),
        NULL_RECEIVER,
    )])
    .with(
        commented(
            "group_by",
            "One message for each kind of problem, however many instances have it.",
        ),
        seq(["alertname", "cluster", "job"]),
    )
    .with("group_wait", wait.to_string())
    .with("group_interval", "5m")
    .with("repeat_interval", repeat_interval.to_string());
    let receivers_config =
        receivers.map(|receiver| receiver_config(alertmanager, receiver, lowering));
    let null_receiver = map([("name", NULL_RECEIVER)]);
    map([(
        "route",
        route.with_non_empty("routes", seq(heartbeats.chain(routes))),
    )])
    .with(
        commented(
            "inhibit_rules",
            "While a cause fires (source), its effects (target) notify nobody.",
        ),
        super::inhibition::rules(),
    )
    .with(
        "receivers",
        seq([null_receiver].into_iter().chain(receivers_config)),
    )
    .with_some("templates", templates)
}

/// Sends the heartbeat every minute.
fn heartbeat_route(receiver: &str) -> Node {
    map([
        ("receiver", Node::str(receiver)),
        ("matchers", seq([format!("alertname=\"{HEARTBEAT}\"")])),
        ("group_wait", Node::str("0s")),
        ("group_interval", Node::str("30s")),
        ("repeat_interval", Node::str("50s")),
        // The route to nobody comes last, and keeps it from people.
        ("continue", Node::Bool(receiver != NULL_RECEIVER)),
    ])
}

fn route(
    receiver: &Receiver,
    severity: Severity,
    wait: Duration,
    repeat_interval: Duration,
) -> Node {
    let (wait, repeat_interval) = match severity {
        Severity::Critical => (
            divide_duration(wait, 3),
            divide_duration(repeat_interval, 4),
        ),
        Severity::Warning | Severity::Info => (wait, repeat_interval),
    };
    let wait_key = match severity {
        Severity::Critical => commented(
            "group_wait",
            "A critical alert waits a third as long as others, and repeats four times as often.",
        ),
        Severity::Warning | Severity::Info => "group_wait".into(),
    };
    map([("receiver", receiver.name.as_str())])
        .with("matchers", seq([format!("severity=\"{severity}\"")]))
        .with(wait_key, wait.to_string())
        .with("repeat_interval", repeat_interval.to_string())
        .with(
            commented("continue", "Other receivers get the alert too."),
            true,
        )
}

fn divide_duration(duration: Duration, parts: u64) -> Duration {
    Duration::millis((duration.as_millis() / parts).max(1))
}

fn receiver_config(
    alertmanager: &Alertmanager,
    receiver: &Receiver,
    lowering: &Lowering<'_>,
) -> Node {
    let webhook = |key: &'static str, url: String| ("webhook_configs", map([(key, url)]));
    let (kind, how) = match &receiver.channel {
        Channel::Webhook { token: true, .. } => webhook("url_file", secret_file(receiver)),
        Channel::Webhook { url, token: false } => webhook("url", url.to_string()),
        Channel::Bridge { service, path } => {
            let name = &alertmanager.meta.name.value;
            let addresses = lowering.addresses(name, service);
            let [address] = &addresses[..] else {
                unreachable!("a checked bridge has one address, not {addresses:?}")
            };
            webhook("url", format!("http://{address}{path}"))
        }
        Channel::Chat(chat) => chat.configuration(secret_file(receiver)),
        Channel::Mail {
            to,
            sender,
            server,
            port,
            user,
        } => {
            let login = user.as_ref().map(|set| set.value.as_str());
            (
                "email_configs",
                map([
                    ("to", to.to_string()),
                    ("from", sender.to_string()),
                    ("smarthost", format!("{server}:{port}")),
                ])
                .with_some("auth_username", login)
                .with_some("auth_password_file", login.map(|_| secret_file(receiver)))
                .with("headers", map([("Subject", TITLE_TEMPLATE)])),
            )
        }
    };
    map([
        ("name", Node::str(receiver.name.as_str())),
        (
            kind,
            seq([how.with("send_resolved", Node::Bool(!receiver.is_heartbeat))]),
        ),
    ])
}
