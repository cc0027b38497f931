//! Who is alerted.

use hmac_sha256::Hash;

use super::Alertmanager;
use super::chat::Chat;
use super::receiver::Channel;
use crate::component::monitoring::Severity;
use crate::guarantees::{CLUSTER_SUBJECT, Kind};
use crate::plan::Details;

pub(super) fn describe(alertmanager: &Alertmanager, details: &mut Details) {
    // Receivers are facts of the cluster, so that removing the whole component weakens too.
    let mut cluster = details.fact_writer(CLUSTER_SUBJECT, Kind::Alerting);
    for receiver in alertmanager.receivers.iter().map(|set| &set.value) {
        let (name, to) = (&receiver.name, destination(&receiver.channel));
        if receiver.is_heartbeat {
            cluster.ensures(&format!("heartbeat {name} = {to}"));
            continue;
        }
        cluster.ensures(&format!("receiver {name} = {to}"));
        for severity in Severity::ALL
            .into_iter()
            .filter(|it| *it >= receiver.min_severity)
        {
            cluster.ensures(&format!("receiver {name} gets {severity} alerts"));
        }
    }
    let mut writer = details.fact_writer(&alertmanager.meta.name.value, Kind::Alerting);
    let wait = alertmanager.group_wait_or_default().value;
    let repeat = alertmanager.repeat_interval_or_default().value;
    writer.ensures(&format!("notification after <= {wait}"));
    writer.ensures(&format!("reminder after <= {repeat}"));
    writer.ensures("a login for silences");
}

fn destination(channel: &Channel) -> String {
    match channel {
        Channel::Webhook { url, .. } => {
            let (scheme, rest) = url.as_str().split_once("://").unwrap_or_default();
            let (host, path) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
            format!("{scheme}://{host}, path {}", redact_path(path))
        }
        Channel::Bridge { service, path } => format!("{service}, path {}", redact_path(path)),
        Channel::Chat(Chat::Telegram { chat }) => format!("Telegram chat {chat}"),
        Channel::Chat(Chat::WeCom {
            company,
            application,
        }) => format!("WeCom application {application} of {company}"),
        Channel::Chat(chat) => chat.to_string(),
        Channel::Mail { to, server, .. } => format!("{to} through {server}"),
    }
}

/// The path of a webhook is often its only credential.
fn redact_path(path: &str) -> String {
    let [a, b, c, d, ..] = Hash::hash(path.as_bytes());
    format!("sha256:{:08x}", u32::from_be_bytes([a, b, c, d]))
}
