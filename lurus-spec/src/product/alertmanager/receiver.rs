//! Receivers: where Alertmanager sends notifications, and how.

use std::fmt;

use crate::component::monitoring::Severity;
use crate::component::{EndpointRef, FreeText, TextLocation, Whereabouts};
use crate::literal::{DomainName, Input, Literal, LiteralError, Name, Port, Url, literal};
use crate::localization::Words;
use crate::model::leaves::{Leaves, Nested};
use crate::model::{Refused, Setting, accept_corrected, set_once};
use crate::plan::checked;
use crate::product::alertmanager::Alertmanager;
use crate::product::alertmanager::chat::{Chat, CompanyId};
use crate::product::common::secrets::digest::redact_tokens;
use crate::report::Origin;

literal! {
    /// An email address: at most 64 letters, digits and `.`, `_`, `+`, `-`, then `@` and a domain.
    ///
    /// Good: `oncall@example.com`, `ops+night@example.com`. Bad: `oncall`, `On Call <oncall@example.com>`, `a@b@c`.
    ///
    /// Exists because a line break in the address would add a header to the message, and a name or a comma would make it several
    /// addresses.
    pub struct Address(check_address);
}

fn check_address(text: &str) -> Result<(), LiteralError> {
    let fits = text.split_once('@').is_some_and(|(local, domain)| {
        (1..=64).contains(&local.len())
            && local
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || b"._+-".contains(&byte))
            && domain.parse::<DomainName>().is_ok()
    });
    if fits {
        return Ok(());
    }
    Err(LiteralError::not_a(
        "an email address",
        text,
        "write one such as `oncall@example.com`",
    ))
}

literal! {
    /// The user name at a mail server.
    struct MailLogin(check_login);
}

fn check_login(text: &str) -> Result<(), LiteralError> {
    if !text.is_empty() && text.chars().all(|c| c.is_ascii_graphic() && c != ':') {
        return Ok(());
    }
    let why = "write one word without the password, such as `apikey` or `alerts@example.com`";
    Err(LiteralError::not_a("a login", text, why))
}

impl Alertmanager {
    /// The URLs and paths of its receivers.
    pub(in crate::product) fn texts(&self) -> impl Iterator<Item = FreeText> {
        self.receivers.iter().filter_map(|set| {
            let text = match &set.value.channel {
                Channel::Webhook { url, .. } => url.as_str(),
                Channel::Bridge { path, .. } => path,
                Channel::Chat(_) | Channel::Mail { .. } => return None,
            };
            Some(FreeText::new(
                TextLocation::Option("receiver"),
                text,
                &set.origin,
            ))
        })
    }
}

/// A destination of notifications.
///
/// A chat or a mail server accepts messages only with a credential that it issued. It is a secret of the cluster: `cargo xtask
/// secrets` says where to get it and what to type.
///
/// ```
/// use lurus_spec::product::alertmanager::Receiver;
/// use lurus_spec::component::monitoring::Severity;
///
/// // The address of the hook is the secret `<alertmanager>-oncall-hook`.
/// let oncall = Receiver::slack("oncall").from(Severity::Critical);
/// // Warnings and critical alerts, the default.
/// let team = Receiver::email("team", "ops@example.com", "alerts@example.com", "mail.example.com", 587);
/// assert_eq!(oncall.to_string(), "oncall");
/// assert_eq!(team.to_string(), "team");
/// ```
///
/// Other chats, such as DingTalk, Feishu and WeCom group robots, accept only their own message format. They need a bridge: a
/// program that translates the messages. Run it as a service of the cluster, and send to it with [`Receiver::bridge`].
#[derive(Clone, Debug)]
pub struct Receiver {
    pub(super) name: Name,
    pub(super) channel: Channel,
    pub(super) min_severity: Severity,
    pub(super) is_heartbeat: bool,
    /// The place in the description that creates it.
    pub(super) origin: Origin,
    pub(super) refused: Vec<Refused>,
}

/// The way in which notifications are sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Channel {
    /// A request to a URL. With `token`, a secret token is appended to the URL.
    Webhook { url: Url, token: bool },
    /// A request to a service of the cluster, which passes the notification on.
    Bridge { service: EndpointRef, path: String },
    /// A message to a chat or a pager.
    Chat(Chat),
    /// An email. With `user`, Alertmanager logs in to the mail server with a password.
    Mail {
        to: Address,
        sender: Address,
        server: DomainName,
        port: Port,
        user: Option<Setting<String>>,
    },
}

#[lurus_macros::manual]
impl Receiver {
    /// Posts to a Slack channel, through an incoming webhook.
    #[track_caller]
    #[must_use]
    pub fn slack(name: impl Into<Input<Name>>) -> Self {
        Self::chat(name.into(), Chat::Slack, &Origin::caller())
    }

    /// Posts to a Microsoft Teams channel, through a workflow that posts the messages it receives. Needs Alertmanager 0.28 or
    /// later.
    #[track_caller]
    #[must_use]
    pub fn teams(name: impl Into<Input<Name>>) -> Self {
        Self::chat(name.into(), Chat::Teams, &Origin::caller())
    }

    /// Posts to a Discord channel, through a webhook. Needs Alertmanager 0.28 or later.
    #[track_caller]
    #[must_use]
    pub fn discord(name: impl Into<Input<Name>>) -> Self {
        Self::chat(name.into(), Chat::Discord, &Origin::caller())
    }

    /// Posts to a Mattermost channel, through an incoming webhook. Needs Alertmanager 0.30 or later.
    #[track_caller]
    #[must_use]
    pub fn mattermost(name: impl Into<Input<Name>>) -> Self {
        Self::chat(name.into(), Chat::Mattermost, &Origin::caller())
    }

    /// Posts to a Telegram chat, as a bot that is a member of it. The ID of a group is negative, as in
    /// `Receiver::telegram("oncall", -1001234567890)`.
    #[track_caller]
    #[must_use]
    pub fn telegram(name: impl Into<Input<Name>>, chat: i64) -> Self {
        let origin = Origin::caller();
        let mut receiver = Self::chat(name.into(), Chat::Telegram { chat }, &origin);
        if chat == 0 {
            receiver.refused.push(Refused {
                option: "receiver",
                text: chat.to_string(),
                why: "no Telegram chat has this ID, and Alertmanager does not start with it; write one such as `-1001234567890`"
                    .to_owned(),
                origin,
                replaces: None,
            });
        }
        receiver
    }

    /// Opens an incident in PagerDuty, and resolves it when the alert stops firing.
    #[track_caller]
    #[must_use]
    pub fn pagerduty(name: impl Into<Input<Name>>) -> Self {
        Self::chat(name.into(), Chat::PagerDuty, &Origin::caller())
    }

    /// Sends to everyone who may use an application of a WeCom company. Takes the ID of the company and of the application:
    /// `Receiver::wecom("ops", "ww0123456789abcdef", 1000002)`. Needs Alertmanager 0.31 or later: earlier releases need the
    /// secret in their configuration.
    #[track_caller]
    #[must_use]
    pub fn wecom(
        name: impl Into<Input<Name>>,
        company: impl Into<Input<CompanyId>>,
        application: u32,
    ) -> Self {
        let origin = Origin::caller();
        let mut refused = Vec::new();
        let chat = Chat::WeCom {
            company: value_or(&mut refused, company.into(), &origin, "ww0"),
            application,
        };
        Self::new(name.into(), Channel::Chat(chat), refused, &origin)
    }

    /// Sends to a bridge: a service of the cluster that passes notifications on to a chat that Alertmanager does not support. The
    /// manual of the bridge names the path and its parameters: `Receiver::bridge("ops", bridge.http(), "/dingtalk/ops/send")`.
    ///
    /// Alertmanager accepts one address for a bridge. Place the bridge on the hosts of Alertmanager, so that each member has its
    /// own.
    #[track_caller]
    #[must_use]
    pub fn bridge(
        name: impl Into<Input<Name>>,
        service: impl Into<EndpointRef>,
        path: &str,
    ) -> Self {
        let origin = Origin::caller();
        let mut refused = Vec::new();
        // The path may contain all that a URL may contain.
        let full_url: Input<Url> = match path.starts_with('/') {
            true => format!("http://bridge{path}").into(),
            false => path.into(),
        };
        value_or(&mut refused, full_url, &origin, "http://unnamed.example");
        let channel = Channel::Bridge {
            service: service.into(),
            path: path.to_owned(),
        };
        Self::new(name.into(), channel, refused, &origin)
    }

    fn chat(name: Input<Name>, chat: Chat, origin: &Origin) -> Self {
        Self::new(name, Channel::Chat(chat), Vec::new(), origin)
    }

    /// Sends alerts to a URL, in Alertmanager's own format. Chats do not read this format: use the constructor of the chat, or
    /// [`Receiver::bridge`].
    #[track_caller]
    #[must_use]
    pub fn webhook(name: impl Into<Input<Name>>, url: impl Into<Input<Url>>) -> Self {
        let origin = Origin::caller();
        let mut refused = Vec::new();
        let url = value_or(&mut refused, url.into(), &origin, "https://unnamed.example");
        let channel = Channel::Webhook { url, token: false };
        Self::new(name.into(), channel, refused, &origin)
    }

    /// Calls the URL of an outside monitor every minute, and sends it no alerts. The monitor notices when the whole cluster is down, or its
    /// monitoring. `.token()` keeps the end of the URL secret. `local` sends no heartbeat.
    #[track_caller]
    #[must_use]
    pub fn heartbeat(name: impl Into<Input<Name>>, url: impl Into<Input<Url>>) -> Self {
        Self {
            is_heartbeat: true,
            ..Self::webhook(name, url)
        }
    }

    /// Sends alerts by email. Takes the recipient, the sender, and the name and port of the mail server, which has to support
    /// TLS.
    #[track_caller]
    #[must_use]
    pub fn email(
        name: impl Into<Input<Name>>,
        to: impl Into<Input<Address>>,
        sender: impl Into<Input<Address>>,
        server: impl Into<Input<DomainName>>,
        port: impl Into<Input<Port>>,
    ) -> Self {
        let origin = Origin::caller();
        let mut refused = Vec::new();
        let channel = Channel::Mail {
            to: value_or(&mut refused, to.into(), &origin, "unnamed@example.com"),
            sender: value_or(&mut refused, sender.into(), &origin, "unnamed@example.com"),
            server: value_or(&mut refused, server.into(), &origin, "unnamed.example"),
            port: value_or(&mut refused, port.into(), &origin, "587"),
            user: None,
        };
        Self::new(name.into(), channel, refused, &origin)
    }

    fn new(
        name: Input<Name>,
        channel: Channel,
        mut refused: Vec<Refused>,
        origin: &Origin,
    ) -> Self {
        let name = value_or(&mut refused, name, origin, "unnamed");
        Self {
            name,
            channel,
            min_severity: Severity::Warning,
            is_heartbeat: false,
            origin: origin.clone(),
            refused,
        }
    }

    /// Appends a secret token to the URL of a webhook or a heartbeat, unchanged.
    #[track_caller]
    #[must_use]
    pub fn token(mut self) -> Self {
        let Channel::Webhook { token, .. } = &mut self.channel else {
            return self.without("token", "only a webhook or a heartbeat has a token");
        };
        *token = true;
        self
    }

    /// Refuses an option that this kind of receiver lacks.
    #[track_caller]
    fn without(mut self, option: &'static str, why: &str) -> Self {
        self.refused.push(Refused {
            option,
            text: self.name.to_string(),
            why: format!("{why}; remove `.{option}`"),
            origin: Origin::caller(),
            replaces: None,
        });
        self
    }

    /// Logs in to the mail server as this user: an email address, or a word such as `apikey`. The password is a secret.
    #[track_caller]
    #[must_use]
    pub fn login(mut self, user: impl Into<Input<Address>>) -> Self {
        // The parameter stays an `Address` for descriptions that pass one.
        let input = Input::<MailLogin>::from(match user.into() {
            Input::Valid(address) => address.to_string(),
            Input::Refused(refusal) => refusal.text,
        });
        let name = value_or(&mut self.refused, input, &Origin::caller(), "unnamed");
        let Channel::Mail { user, .. } = &mut self.channel else {
            return self.without("login", "only an email receiver logs in");
        };
        let new = Setting::new(name.as_str().to_owned(), Origin::caller());
        set_once(&mut self.refused, "login", user, new, "remove one");
        self
    }

    /// Gets alerts of this severity and above. The default is warnings and above.
    #[must_use]
    pub fn from(mut self, severity: Severity) -> Self {
        self.min_severity = severity;
        self
    }

    /// The host outside the cluster that receives the messages, and its port; `None` for a service of the cluster.
    pub(super) fn called(&self) -> Option<(Whereabouts, Port)> {
        match &self.channel {
            Channel::Webhook { url, .. } => Some(url_destination(url)),
            Channel::Chat(chat) => {
                let (.., host) = chat.support_info();
                let host = host.map_or_else(Whereabouts::everywhere, checked);
                Some((host, HTTPS))
            }
            Channel::Mail { server, port, .. } => Some((checked(server.as_str()), *port)),
            Channel::Bridge { .. } => None,
        }
    }

    /// The secret of the receiver, if it has one.
    pub(super) fn secret(&self) -> Option<ReceiverSecret> {
        let name = &self.name;
        let (suffix, purpose, from) = match &self.channel {
            Channel::Webhook { url, token: true } => (
                "token",
                Words::new(
                    format!("the token in the webhook URL of receiver {name}"),
                    format!("接收者 {name} 的通知地址末尾的令牌"),
                ),
                Words::new(
                    format!("the part after {url} in the webhook URL"),
                    format!("Webhook 地址中 {url} 之后的部分"),
                ),
            ),
            Channel::Mail {
                user: Some(Setting { value: user, .. }),
                server,
                ..
            } => (
                "password",
                Words::new(
                    format!("{user} at the mail server, for notifications to {name}"),
                    format!("{user} 在邮件服务器上的密码，用于通知 {name}"),
                ),
                Words::new(
                    format!("the password of {user} at {server}"),
                    format!("{user} 在 {server} 上的密码"),
                ),
            ),
            Channel::Chat(chat) => {
                let (suffix, from) = chat.secret();
                let purpose = Words::new(
                    format!("notifications to {name} through {chat}"),
                    format!("用于通过 {chat} 通知 {name}"),
                );
                (suffix, purpose, from)
            }
            Channel::Webhook { token: false, .. }
            | Channel::Bridge { .. }
            | Channel::Mail { user: None, .. } => return None,
        };
        Some(ReceiverSecret {
            suffix: format!("{name}-{suffix}"),
            purpose,
            source: from,
        })
    }
}

const HTTPS: Port = Port::constant(443);
const HTTP: Port = Port::constant(80);

/// The host and port that a request to a URL reaches.
fn url_destination(url: &Url) -> (Whereabouts, Port) {
    let (scheme, rest) = url.as_str().split_once("://").unwrap_or_default();
    let authority = rest.split(['/', '?', '#']).next().unwrap_or(rest);
    let (host, port) = match authority.rsplit_once(':') {
        Some((host, port)) => (host, port.parse().ok()),
        None => (authority, None),
    };
    let default_port = if scheme == "http" { HTTP } else { HTTPS };
    // An IPv6 address does not parse, and counts as any host.
    let host = host.to_ascii_lowercase().parse();
    (
        host.unwrap_or_else(|_| Whereabouts::everywhere()),
        port.unwrap_or(default_port),
    )
}

/// A secret of a receiver, issued by the service that receives its messages.
pub(super) struct ReceiverSecret {
    /// The end of its name.
    pub(super) suffix: String,
    /// The purpose of the secret.
    pub(super) purpose: Words,
    /// Where to get it.
    pub(super) source: Words,
}

/// The value. If it was refused, records the refusal and returns `fallback`.
fn value_or<T: Literal>(
    refused: &mut Vec<Refused>,
    input: Input<T>,
    origin: &Origin,
    fallback: &str,
) -> T {
    accept_corrected(refused, "receiver", input, origin.clone())
        .unwrap_or_else(|| checked(fallback))
}

impl fmt::Display for Receiver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.name)
    }
}

impl Nested for Receiver {
    fn leaves(&self, leaves: &mut Leaves) {
        let Self {
            name,
            channel,
            min_severity,
            is_heartbeat,
            origin,
            refused: _,
        } = self;
        leaves.set_origin(origin);
        leaves.key(name);
        match channel {
            Channel::Webhook { url, token } => {
                let kind = match is_heartbeat {
                    true => "heartbeat",
                    false => "webhook",
                };
                leaves.value("", &kind);
                leaves.value("url", &redact_tokens(url.as_str()));
                leaves.flag("token", *token);
            }
            Channel::Bridge { service, path } => {
                leaves.value("", &"bridge");
                leaves.value("service", service);
                leaves.value("path", &redact_tokens(path));
            }
            Channel::Chat(chat) => chat.leaves(leaves),
            Channel::Mail {
                to,
                sender,
                server,
                port,
                user,
            } => {
                leaves.value("", &"email");
                leaves.value("to", to);
                leaves.value("sender", sender);
                leaves.value("server", server);
                leaves.value("port", port);
                leaves.setting("login", user);
            }
        }
        leaves.value("from", min_severity);
    }
}
