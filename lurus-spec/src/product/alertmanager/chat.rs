//! Chats and pagers that Alertmanager supports directly.
//!
//! Each one has its part of the configuration, its secret, and the first Alertmanager release that supports it. Other chats read
//! only their own message format: [`incompatible_service`] recognizes their addresses.

use std::fmt;

use crate::literal::{LiteralError, Url, literal};
use crate::localization::Words;
use crate::model::leaves::{Leaves, Nested};
use crate::yaml::{Node, map};

literal! {
    /// The ID of a WeCom company: at most 64 letters and digits, beginning with `ww`.
    ///
    /// Good: `ww0123456789abcdef`. Bad: `my company`, `{{ .X }}`.
    ///
    /// Exists because Alertmanager expands templates in this field.
    pub struct CompanyId(check_company_id);
}

fn check_company_id(text: &str) -> Result<(), LiteralError> {
    let fits = text.len() <= 64
        && text.starts_with("ww")
        && text.bytes().all(|b| b.is_ascii_alphanumeric());
    if fits {
        return Ok(());
    }
    Err(LiteralError::not_a(
        "the ID of a WeCom company",
        text,
        "copy it from My Company in the WeCom console; it looks like `ww0123456789abcdef`",
    ))
}

/// A chat or pager that Alertmanager supports directly.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Chat {
    Slack,
    Teams,
    Discord,
    Mattermost,
    /// The bot writes to the chat with this ID.
    Telegram {
        chat: i64,
    },
    PagerDuty,
    /// An application of the company writes to everyone who may use it.
    WeCom {
        company: CompanyId,
        application: u32,
    },
}

/// The first line of a message, and the subject of a mail.
pub(super) const TITLE_TEMPLATE: &str = r#"{{ template "alert.title" . }}"#;
/// The rest of a message.
const TEXT_TEMPLATE: &str = r#"{{ template "alert.text" . }}"#;

/// The definitions of both, for Alertmanager's option `templates`. Slack has a text of its own, in which `&`, `<` and `>` are escaped:
/// it reads them as marks of links and mentions.
pub(super) const TEMPLATES: &str = include_str!("messages.tmpl");

impl Chat {
    /// Its name; the first Alertmanager release that supports it and reads its secret from a file; and the host that
    /// receives the messages, or `None` where only the secret address contains it.
    pub(super) fn support_info(&self) -> (&'static str, [u64; 3], Option<&'static str>) {
        match self {
            Self::Slack => ("Slack", [0, 22, 0], Some("hooks.slack.com")),
            Self::Teams => ("Microsoft Teams", [0, 28, 0], None),
            Self::Discord => ("Discord", [0, 28, 0], Some("discord.com")),
            Self::Mattermost => ("Mattermost", [0, 30, 0], None),
            Self::Telegram { .. } => ("Telegram", [0, 26, 0], Some("api.telegram.org")),
            Self::PagerDuty => ("PagerDuty", [0, 25, 0], Some("events.pagerduty.com")),
            Self::WeCom { .. } => ("WeCom", [0, 31, 0], Some("qyapi.weixin.qq.com")),
        }
    }

    /// The end of the name of the secret that Alertmanager needs, and where to get it.
    pub(super) fn secret(&self) -> (&'static str, Words) {
        let (suffix, english, chinese) = match self {
            Self::Slack => (
                "hook",
                "the full URL of an incoming webhook, from https://api.slack.com/apps: your app, Incoming Webhooks",
                "传入 Webhook 的完整地址：https://api.slack.com/apps，选择应用，Incoming Webhooks",
            ),
            Self::Teams => (
                "hook",
                "the full URL of a workflow, from the channel's menu in Teams: Workflows, the template that posts when a webhook request is received",
                "工作流的完整地址：Teams 频道菜单，Workflows，选择“收到 webhook 请求时发布”的模板",
            ),
            Self::Discord => (
                "hook",
                "the full URL of a webhook, from the channel's settings: Integrations, Webhooks",
                "Webhook 的完整地址：频道设置，整合，Webhook",
            ),
            Self::Mattermost => (
                "hook",
                "the full URL of an incoming webhook, from the Mattermost menu: Integrations, Incoming Webhooks",
                "传入 Webhook 的完整地址：Mattermost 菜单，集成，传入 Webhook",
            ),
            Self::Telegram { .. } => (
                "token",
                "the token that @BotFather gave for the bot",
                "@BotFather 为机器人生成的令牌",
            ),
            Self::PagerDuty => (
                "key",
                "the integration key of the service at PagerDuty: Integrations, Events API V2",
                "PagerDuty 服务的集成密钥：Integrations，Events API V2",
            ),
            Self::WeCom { .. } => (
                "secret",
                "the Secret of the application, from the WeCom console: App Management",
                "应用的 Secret：企业微信管理后台，应用管理",
            ),
        };
        (suffix, Words::new(english, chinese))
    }

    /// The receiver's configuration list for this chat, and the entry in it. `secret` is the path of the file with the secret.
    pub(super) fn configuration(&self, secret: String) -> (&'static str, Node) {
        let titled = |text: &'static str| {
            map([
                ("webhook_url_file", secret.as_str()),
                ("title", TITLE_TEMPLATE),
                (text, TEXT_TEMPLATE),
            ])
        };
        match self {
            Self::Slack => (
                "slack_configs",
                map([
                    ("api_url_file", secret.as_str()),
                    // Shown on a locked phone.
                    ("fallback", TITLE_TEMPLATE),
                    ("title", TITLE_TEMPLATE),
                    ("text", r#"{{ template "alert.slack" . }}"#),
                ]),
            ),
            Self::Teams => ("msteamsv2_configs", titled("text")),
            Self::Discord => ("discord_configs", titled("message")),
            Self::Mattermost => (
                "mattermost_configs",
                map([
                    ("webhook_url_file", secret),
                    ("text", format!("**{TITLE_TEMPLATE}**\n{TEXT_TEMPLATE}")),
                ]),
            ),
            Self::Telegram { chat } => (
                "telegram_configs",
                map([("bot_token_file", Node::str(secret))])
                    .with("chat_id", Node::Int(*chat))
                    .with("message", format!("{TITLE_TEMPLATE}\n{TEXT_TEMPLATE}"))
                    // Plain text: Telegram refuses a message that is cut in the middle of a tag.
                    .with("parse_mode", ""),
            ),
            Self::PagerDuty => (
                "pagerduty_configs",
                map([
                    ("routing_key_file", secret.as_str()),
                    ("description", TITLE_TEMPLATE),
                    ("severity", "{{ .CommonLabels.severity }}"),
                    ("group", "{{ .CommonLabels.cluster }}"),
                    ("component", "{{ .CommonLabels.job }}"),
                    ("class", "{{ .CommonLabels.alertname }}"),
                ])
                .with("details", map([("what_to_do", TEXT_TEMPLATE)])),
            ),
            Self::WeCom {
                company,
                application,
            } => (
                "wechat_configs",
                map([
                    ("api_secret_file", secret),
                    ("corp_id", company.to_string()),
                    ("agent_id", application.to_string()),
                    ("to_user", "@all".to_owned()),
                    ("message", format!("{TITLE_TEMPLATE}\n{TEXT_TEMPLATE}")),
                ]),
            ),
        }
    }
}

impl fmt::Display for Chat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (name, ..) = self.support_info();
        f.write_str(name)
    }
}

impl Nested for Chat {
    fn leaves(&self, leaves: &mut Leaves) {
        leaves.value("", self);
        match self {
            Self::Telegram { chat } => leaves.value("chat", chat),
            Self::WeCom {
                company,
                application,
            } => {
                leaves.value("company", company);
                leaves.value("application", application);
            }
            Self::Slack | Self::Teams | Self::Discord | Self::Mattermost | Self::PagerDuty => {}
        }
    }
}

/// A service that cannot read the webhook messages of Alertmanager.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct IncompatibleService {
    pub(super) name: &'static str,
    pub(super) replacement: Replacement,
}

/// The receiver to write in place of a plain webhook. `NAME` stands for the name of the receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Replacement {
    /// Alertmanager supports the service directly, with this receiver.
    Native(&'static str),
    /// Alertmanager does not support the service, which needs a bridge.
    Bridge,
    /// This address needs a bridge, but Alertmanager supports another part of the service directly, with this receiver.
    BridgeOrNative(&'static str),
}

const SLACK: IncompatibleService = natively_supported("Slack", "Receiver::slack(\"NAME\")");
const TEAMS: IncompatibleService =
    natively_supported("Microsoft Teams", "Receiver::teams(\"NAME\")");
const DISCORD: IncompatibleService = natively_supported("Discord", "Receiver::discord(\"NAME\")");
const TELEGRAM: IncompatibleService =
    natively_supported("Telegram", "Receiver::telegram(\"NAME\", CHAT)");
const PAGERDUTY: IncompatibleService =
    natively_supported("PagerDuty", "Receiver::pagerduty(\"NAME\")");
const WECOM: IncompatibleService = IncompatibleService {
    name: "a WeCom group robot",
    replacement: Replacement::BridgeOrNative("Receiver::wecom(\"NAME\", COMPANY, APPLICATION)"),
};

/// Hosts of chats and pagers. A name that begins with a dot stands for all hosts that end with it.
const INCOMPATIBLE_SERVICES: &[(&str, IncompatibleService)] = &[
    ("hooks.slack.com", SLACK),
    (".webhook.office.com", TEAMS),
    (".logic.azure.com", TEAMS),
    (".api.powerplatform.com", TEAMS),
    ("discord.com", DISCORD),
    ("discordapp.com", DISCORD),
    ("api.telegram.org", TELEGRAM),
    ("events.pagerduty.com", PAGERDUTY),
    ("qyapi.weixin.qq.com", WECOM),
    ("oapi.dingtalk.com", bridge_only("DingTalk")),
    ("api.dingtalk.com", bridge_only("DingTalk")),
    ("open.feishu.cn", bridge_only("Feishu")),
    ("open.larksuite.com", bridge_only("Lark")),
    ("chat.googleapis.com", bridge_only("Google Chat")),
];

const fn natively_supported(
    service_name: &'static str,
    replacement: &'static str,
) -> IncompatibleService {
    IncompatibleService {
        name: service_name,
        replacement: Replacement::Native(replacement),
    }
}

const fn bridge_only(service_name: &'static str) -> IncompatibleService {
    IncompatibleService {
        name: service_name,
        replacement: Replacement::Bridge,
    }
}

/// The service at this address, if it is one that cannot read a plain webhook.
pub(super) fn incompatible_service(url: &Url) -> Option<IncompatibleService> {
    let (_, rest) = url.as_str().split_once("://")?;
    let host = rest
        .split(['/', '?', '#', ':'])
        .next()?
        .to_ascii_lowercase();
    let mut services = INCOMPATIBLE_SERVICES.iter();
    let found = services.find(|(name, _)| match name.strip_prefix('.') {
        Some(_) => host.ends_with(name),
        None => host == *name,
    });
    found.map(|(_, service)| *service)
}
