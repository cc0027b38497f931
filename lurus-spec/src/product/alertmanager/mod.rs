//! Alertmanager: receives the alerts of every Prometheus server, and sends each notification once.
//!
//! Members tell each other which notifications they have sent. So two members send one message, and losing one member loses no
//! message. Notifications go to receivers. Without a receiver, alerts appear only in the Alertmanager web UI.

mod chat;
mod check;
mod guarantees;
mod inhibition;
mod login;
mod lower;
mod monitoring;
mod operations;
mod receiver;

#[cfg(test)]
mod tests;

use crate::component::monitoring::Severity;
use crate::component::{
    Component, Data, Declaration, Endpoint, EndpointRef, Group, Lowering, Need, OutboundConnection,
    Reach, SecretDeclaration, Site, Survival, place,
};
use crate::literal::{Duration, Port, Size};
use crate::localization::Words;
use crate::model::{Meta, Refused, Setting};
use crate::plan::{Ask, ClientAccess, Details, Probe, Procedure, Rotation, Workload};

pub use chat::CompanyId;
pub(crate) use check::RULES;
pub(super) use check::check_external_addresses;
pub use receiver::{Address, Receiver};

use receiver::Channel;

/// Alertmanager members, which receive alerts and send notifications.
#[derive(Component, Clone, Debug)]
#[component(kind = "alertmanager")]
pub struct Alertmanager {
    meta: Meta,
    /// Where notifications go. Each receiver gets every alert that has at least the severity it asks for.
    /// A change that adds or removes no secret costs only a reload.
    #[option(
        each = "receiver",
        cost = "recreate",
        plain,
        call = r#".receiver(Receiver::slack("oncall"))"#,
        values(Receiver, Severity)
    )]
    receivers: Vec<Setting<Receiver>>,
    /// How long Alertmanager collects alerts of one group before it sends a notification. Critical alerts wait a third of this
    /// time.
    #[option(default_value = "30s", cost = "reload")]
    group_wait: Option<Setting<Duration>>,
    /// Time after which the notification of an alert that still fires is repeated. For critical alerts it is a quarter of this
    /// time.
    #[option(default_value = "4h", cost = "reload")]
    repeat_interval: Option<Setting<Duration>>,
    /// How long expired silences and the notification log are kept. Shortening it deletes older entries.
    #[option(default_value = "5d", cost = "data-danger")]
    retention: Option<Setting<Duration>>,
    /// Port of the web UI and the API, which receives alerts. Clients log in with the secret `NAME-login` as the user name.
    #[option(default_value = "9093", cost = "recreate")]
    port: Option<Setting<Port>>,
    /// Gossip port for traffic between members, over mutual TLS.
    #[option(default_value = "9094", cost = "recreate")]
    cluster_port: Option<Setting<Port>>,
}

const WEB: &str = "web";
const CLUSTER: &str = "cluster";

/// The memory limit of a member, unless the description sets one.
const MEMORY: Size = Size::mib(128);

/// The receiver of alerts that no other receiver asks for. It sends nothing.
const NULL_RECEIVER: &str = "nobody";

/// The alert that always fires, if a receiver wants it.
const HEARTBEAT: &str = "Heartbeat";

/// The check over the network. The login covers every path, and a probe has no secret.
fn readiness_probe() -> Probe {
    Probe {
        port: WEB.into(),
        check: Ask::Tcp,
    }
}

impl Alertmanager {
    fn has_heartbeat(&self) -> bool {
        self.receivers.iter().any(|set| set.value.is_heartbeat)
    }
}

#[lurus_macros::manual]
impl AlertmanagerRef {
    /// Every member. Each alert is sent to all members, and they send one notification.
    pub fn members(&self) -> EndpointRef {
        EndpointRef::new(self, WEB)
    }
}

impl Component for Alertmanager {
    fn declare(&self, site: &Site<'_>) -> Declaration {
        let meta = &self.meta;
        let name = &meta.name.value;
        let (web, web_origin) = self.port_or_default().into_parts();
        let (cluster, cluster_origin) = self.cluster_port_or_default().into_parts();
        let ports = [
            (WEB.into(), web, web_origin),
            (CLUSTER.into(), cluster, cluster_origin),
        ];
        let members = Group {
            peer_ports: vec![CLUSTER.into()],
            token: Some(login::token(meta)),
            readiness: Some(readiness_probe()),
            ..Group::new(name.clone(), place(meta, site, MEMORY, &ports))
        };
        let what = Words::new("one Alertmanager", "任意一个 Alertmanager 成员");
        let needs = self.receivers.iter().filter_map(|receiver| {
            let Channel::Bridge { service, .. } = &receiver.value.channel else {
                return None;
            };
            Some(Need {
                group: name.clone(),
                endpoint: service.clone(),
                origin: receiver.value.origin.clone(),
            })
        });
        let calls = self.receivers.iter().filter_map(|receiver| {
            let (to, port) = receiver.value.called()?;
            let group = name.clone();
            Some(OutboundConnection { group, to, port })
        });
        let secrets = self.receivers.iter().filter_map(|receiver| {
            let secret = receiver.value.secret()?;
            let declared = SecretDeclaration {
                origin: receiver.origin.clone(),
                ..SecretDeclaration::new(meta, &secret.suffix, secret.purpose)
            };
            Some((declared.clone(), (declared.name, secret.source)))
        });
        let (mut secrets, given): (Vec<_>, _) = secrets.unzip();
        secrets.push(login::declare_token(meta));
        let mut rules = monitoring::rules(name, members.members.len());
        if self.has_heartbeat() {
            rules = rules.alert(monitoring::heartbeat());
        }
        Declaration {
            image: Some("alertmanager"),
            endpoints: vec![Endpoint::new(WEB, "http", name.clone(), WEB, Reach::Each)],
            metrics: vec![monitoring::metrics(name)],
            rule_groups: vec![rules],
            dashboards: vec![monitoring::dashboard(name)],
            survival: vec![Survival::any(what, members.member_names())],
            groups: vec![members],
            needs: needs.collect(),
            calls: calls.collect(),
            secrets,
            given,
            ..Declaration::default()
        }
    }

    fn refused(&self) -> Vec<&Refused> {
        let receivers = self.receivers.iter();
        let of_receivers = receivers.flat_map(|receiver| &receiver.value.refused);
        self.meta.refused.iter().chain(of_receivers).collect()
    }

    fn data(&self, _site: &Site<'_>) -> Option<Data> {
        Some(Data::Expendable(Words::new(
            "Prometheus resends alerts that are still firing; silences are lost.",
            "Prometheus 会重新发送仍在触发的告警；静默规则会丢失。",
        )))
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        lower::lower(self, lowering)
    }

    fn lower_details(&self, _lowering: &Lowering<'_>, details: &mut Details) {
        guarantees::describe(self, details);
    }

    fn client_access(&self, lowering: &Lowering<'_>) -> Vec<ClientAccess> {
        let group = &self.meta.name.value;
        let mut access = lowering.client_access(&self.meta, "alertmanager", group, &WEB.into());
        let token = login::token(&self.meta).env_name().to_string();
        access.entry = access.entry.with("user_env", token);
        vec![access]
    }

    fn rotations(&self, lowering: &Lowering<'_>) -> Vec<Rotation> {
        let name = &self.meta.name.value;
        vec![login::rotation(name, &login::token(&self.meta), lowering)]
    }

    fn operations(&self, lowering: &Lowering<'_>) -> Vec<Procedure> {
        operations::operations(self, lowering)
    }
}
