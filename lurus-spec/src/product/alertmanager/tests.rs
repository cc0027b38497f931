//! Tests of Alertmanager.

use crate::component::Cluster;
use crate::component::monitoring::Severity;
use crate::fixture::{
    DATA, NODES, Web, cluster, codes, errors, file, on_single_host, plan, runbook_text,
    services_text, with_images,
};
use crate::model::{HostRef, OptionCost};
use crate::product::alertmanager::{Address, Alertmanager, Receiver};
use crate::settings::Record;

fn cluster_with(receivers: impl IntoIterator<Item = Receiver>) -> Cluster {
    with_receivers(cluster(), receivers)
}

/// The same with this release of Alertmanager.
fn with_release(tag: &str, receivers: impl IntoIterator<Item = Receiver>) -> Cluster {
    let image = format!("prom/alertmanager:{tag}");
    let cluster = Cluster::new("test", with_images(&[("alertmanager", image.as_str())]));
    with_receivers(
        on_single_host(cluster.network(DATA).trusts(DATA)),
        receivers,
    )
}

fn with_receivers(mut cluster: Cluster, receivers: impl IntoIterator<Item = Receiver>) -> Cluster {
    let alertmanager = Alertmanager::new("alertmanager").on([NODES[0], NODES[1]]);
    let alertmanager = receivers
        .into_iter()
        .fold(alertmanager, Alertmanager::receiver);
    cluster.add(alertmanager);
    cluster
}

/// The configuration of the member on this host.
fn configuration(cluster: &Cluster, host: u32) -> String {
    let folder = format!("hosts/node-{host}/config/alertmanager-{host}");
    file(cluster, &format!("{folder}/alertmanager/alertmanager.yml"))
}

#[test]
fn less_time_for_silences_is_a_danger_to_data() {
    let retention = |time: &str| {
        let mut cluster = cluster();
        let alertmanager = Alertmanager::new("alertmanager").on([NODES[0]]);
        cluster.add(alertmanager.retention(time));
        Record::of(&cluster)
    };
    let changes = retention("30d").changes(&retention("5d"));
    assert_eq!(changes.len(), 1, "{changes:?}");
    assert_eq!(changes[0].cost, Some(OptionCost::DataDanger));
}

#[test]
fn people_are_told_by_severity() {
    let cluster = cluster_with([
        Receiver::webhook("oncall", "https://chat.example.com/hooks/?key=")
            .token()
            .from(Severity::Critical),
        Receiver::email(
            "team",
            "ops@example.com",
            "alerts@example.com",
            "mail.example.com",
            587,
        )
        .login("alerts@example.com"),
        Receiver::webhook("log", "http://10.0.0.9:8080/").from(Severity::Info),
    ]);
    let path = "local/config/alertmanager-1/alertmanager/alertmanager.yml";
    insta::assert_snapshot!(file(&cluster, path));
}

#[test]
fn what_is_secret_is_in_variables_and_files_in_memory_only() {
    let cluster =
        cluster_with([Receiver::webhook("oncall", "https://chat.example.com/hooks/").token()]);
    let started_as = services_text(&cluster, "node-1");
    for part in [
        "RECEIVER_ONCALL: \"https://chat.example.com/hooks/${ALERTMANAGER_ONCALL_TOKEN:?",
        "> /tmp/oncall || exit 1",
        "tmpfs:\n      - \"/tmp:size=",
    ] {
        assert!(started_as.contains(part), "{part}");
    }
    assert!(configuration(&cluster, 1).contains("url_file: /tmp/oncall"));
}

#[test]
fn members_have_the_same_text() {
    let cluster = cluster_with([]);
    assert_eq!(configuration(&cluster, 1), configuration(&cluster, 2));
    let started_as = services_text(&cluster, "node-2");
    for flag in [
        "--cluster.advertise-address=10.0.1.12:9094",
        "--cluster.peer=10.0.1.11:9094",
        "--cluster.peer=10.0.1.12:9094",
    ] {
        assert!(started_as.contains(flag), "{flag}");
    }
}

#[test]
fn what_a_receiver_cannot_be_is_a_finding() {
    for (name, url) in [("a", "chat.example.com"), ("A b", "https://a")] {
        let webhook = Receiver::webhook(name, url);
        assert_eq!(
            codes(&cluster_with([webhook])),
            ["error L0102"],
            "{name}, {url}"
        );
    }
    let sender = "ops@example.com\nBcc: x@y.zz";
    let mail = Receiver::email("a", "ops", sender, "mail example", 0);
    assert_eq!(codes(&cluster_with([mail])), ["error L0102"; 4]);
    let nowhere = Receiver::telegram("a", 0);
    assert_eq!(codes(&cluster_with([nowhere])), ["error L0102"]);
}

#[test]
fn addresses_of_mail_are_plain() {
    for good in ["oncall@example.com", "ops+night.2@mail.example.com"] {
        assert!(good.parse::<Address>().is_ok(), "{good}");
    }
    for bad in [
        "",
        "oncall",
        "@example.com",
        "a b@example.com",
        "a@b@c.de",
        "a@example.com\n",
        "<a@example.com>",
    ] {
        assert!(bad.parse::<Address>().is_err(), "{bad}");
    }
}

#[test]
fn every_chat_has_its_own_words_and_its_secret_in_a_file() {
    let cluster = with_release(
        "v0.31.0",
        [
            Receiver::slack("slack"),
            Receiver::teams("teams"),
            Receiver::discord("discord"),
            Receiver::mattermost("mattermost"),
            Receiver::telegram("telegram", -1_001_234_567_890),
            Receiver::pagerduty("pager"),
            Receiver::wecom("wecom", "ww0123456789abcdef", 1_000_002),
        ],
    );
    let configuration = configuration(&cluster, 1);
    let (_, receivers) = configuration.split_once("receivers:\n").unwrap();
    insta::assert_snapshot!(receivers);
    // What a message says is the same wherever it is read, but for what Slack takes for links.
    let path = "hosts/node-1/config/alertmanager-1/alertmanager/messages.tmpl";
    insta::assert_snapshot!(file(&cluster, path));
}

#[test]
fn given_secrets_are_never_generated_and_say_where_they_are() {
    let cluster = cluster_with([
        Receiver::slack("oncall"),
        Receiver::webhook("room", "https://chat.example.com/hooks/").token(),
        Receiver::email("team", "a@b.de", "c@b.de", "mail.b.de", 587).login("c@b.de"),
    ]);
    let plan = plan(&cluster, "hosts");
    let secrets = plan.secrets.iter();
    let of_receivers = secrets.filter(|secret| secret.name.as_str() != "alertmanager-login");
    let provided = of_receivers.map(|secret| {
        let from = secret.given.as_ref().expect("nobody can make it up");
        format!("{}: {from}", secret.name)
    });
    let provided: Vec<String> = provided.collect();
    assert!(
        provided[0].starts_with("alertmanager-oncall-hook: the full URL of an incoming webhook")
    );
    assert_eq!(
        provided[1..],
        [
            "alertmanager-room-token: the part after https://chat.example.com/hooks/ in the webhook URL",
            "alertmanager-team-password: the password of c@b.de at mail.b.de",
        ]
    );
}

#[test]
fn a_chat_needs_a_release_that_knows_it() {
    let with = |tag: &str, receiver| errors(&with_release(tag, [receiver]));
    let refused = ["error L1132"];
    assert!(with("v0.26.0", Receiver::slack("a")).is_empty());
    assert!(with("v0.26.0", Receiver::telegram("a", 1)).is_empty());
    assert_eq!(with("v0.27.0", Receiver::teams("a")), refused);
    assert!(with("v0.28.0", Receiver::teams("a")).is_empty());
    assert_eq!(with("v0.27.0", Receiver::discord("a")), refused);
    assert_eq!(with("v0.29.0", Receiver::mattermost("a")), refused);
    let wecom = |company: &str| Receiver::wecom("a", company, 1);
    let company = "ww0123456789abcdef";
    assert_eq!(with("v0.30.1", wecom(company)), refused);
    assert!(with("v0.31.0", wecom(company)).is_empty());
    assert_eq!(with("v0.31.0", wecom("{{ .X }}")), ["error L0102"]);
    // A tag that says nothing is believed to be new.
    assert!(with("nightly", wecom(company)).is_empty());
    let webhook = || Receiver::webhook("a", "https://chat.example.com/");
    let warned = codes(&with_release("v0.27.0", [webhook().token()]));
    assert!(warned.contains(&"warning L1132".to_owned()), "{warned:?}");
    assert!(with("v0.27.0", webhook()).is_empty());
    assert!(with("v0.28.0", webhook().token()).is_empty());
}

#[test]
fn a_webhook_does_not_lead_to_a_chat() {
    let strange = |url: &'static str| codes(&cluster_with([Receiver::webhook("a", url)]));
    for url in [
        "https://hooks.slack.com/services/",
        "https://HOOKS.slack.com/services/T0/",
        "https://oapi.dingtalk.com/robot/send?access_token=",
        "https://open.feishu.cn/open-apis/bot/v2/hook/",
        "https://qyapi.weixin.qq.com/cgi-bin/webhook/send?key=",
        "https://prod-12.westeurope.logic.azure.com:443/workflows/",
        "https://discord.com/api/webhooks/",
    ] {
        assert_eq!(strange(url), ["error L1133"], "{url}");
    }
    for url in [
        "https://slack.example.com/hooks/",
        "https://nothooks.slack.com.example.com/",
        "https://logic.azure.com.example.com/",
    ] {
        assert!(strange(url).is_empty(), "{url}");
    }
}

#[test]
fn a_bridge_is_told_at_the_address_beside_each_member() {
    let with = |on: &[HostRef], path: &'static str| {
        let mut cluster = cluster();
        let bridge = cluster.add(Web::new("bridge").on(on.iter().copied()).port(8060));
        with_receivers(cluster, [Receiver::bridge("ops", bridge.http(), path)])
    };
    let path = "/dingtalk/ops/send?title=on";
    let colocated = with(&NODES[..2], path);
    // The one that there is, for both.
    let one = with(&NODES[2..], path);
    for (cluster, host, address) in [
        (&colocated, 1, "10.0.1.11"),
        (&colocated, 2, "10.0.1.12"),
        (&one, 1, "10.0.1.13"),
    ] {
        let url = format!("url: \"http://{address}:8060{path}\"\n");
        assert!(configuration(cluster, host).contains(&url), "{url}");
    }
    // The packet filter lets it through.
    let flows = plan(&one, "hosts").flows;
    assert!(
        flows
            .iter()
            .any(|flow| flow.from.as_str() == "alertmanager" && flow.to.as_str() == "bridge")
    );
    assert_eq!(codes(&with(&NODES[1..], path)), ["error L1134"]);
    for path in ["dingtalk/ops", "/a b", "/{{ .X }}", "@example.com/"] {
        assert_eq!(codes(&with(&NODES, path)), ["error L0102"], "{path}");
    }
}

#[test]
fn the_book_says_what_to_enter_and_that_alerts_without_a_receiver_are_lost() {
    let unheard = "**nobody is notified**";
    assert!(runbook_text(&cluster_with([])).contains(unheard));
    let runbook = |receiver| runbook_text(&cluster_with([receiver]));
    let slack = runbook(Receiver::slack("oncall"));
    assert!(slack.contains("| `ALERTMANAGER_ONCALL_HOOK=` | the full URL"));
    let plain = runbook(Receiver::webhook("oncall", "https://chat.example.com/"));
    assert!(!plain.contains("cannot be generated") && !plain.contains(unheard));
}

#[test]
fn members_are_let_out_to_whom_they_tell() {
    let cluster = cluster_with([
        Receiver::slack("oncall"),
        Receiver::mattermost("team"),
        Receiver::webhook("log", "http://10.0.0.9:8080/"),
        Receiver::webhook("page", "https://Page.example.com?key=").token(),
        Receiver::email("ops", "a@b.de", "c@b.de", "mail.example.com", 587),
    ]);
    let plan = plan(&cluster, "hosts");
    let named = plan.egress.iter().map(|egress| egress.to.to_string());
    let networks = plan
        .egress_networks
        .iter()
        .map(|egress| format!("{}:{}", egress.to, egress.port));
    assert_eq!(
        named.chain(networks).collect::<Vec<_>>(),
        [
            "hooks.slack.com:443",
            "mail.example.com:587",
            "page.example.com:443",
            "0.0.0.0/0:443",
            "10.0.0.9/32:8080",
        ]
    );
}

#[test]
fn local_sends_no_heartbeat() {
    let cluster = cluster_with([Receiver::heartbeat("outside", "https://ping.example.com/1")]);
    let text = file(
        &cluster,
        "local/config/alertmanager-1/alertmanager/alertmanager.yml",
    );
    let read = crate::yaml::value(&text).unwrap();
    let routes = read["route"]["routes"].as_array().unwrap();
    assert!(
        matches!(&routes[..], [only] if only["receiver"] == "nobody"),
        "{text}"
    );
}

#[test]
fn the_heartbeat_goes_only_to_its_monitor_which_gets_nothing_else() {
    let team = Receiver::webhook("team", "https://chat.example.com/").from(Severity::Info);
    let cluster = cluster_with([
        team,
        Receiver::heartbeat("outside", "https://ping.example.com/1"),
    ]);
    let read = crate::yaml::value(&configuration(&cluster, 1)).unwrap();
    let routes = read["route"]["routes"].as_array().unwrap().iter();
    let routes = Vec::from_iter(routes.map(|route| {
        (
            route["receiver"].as_str().unwrap(),
            route["continue"] == true,
        )
    }));
    assert_eq!(
        routes,
        [
            ("outside", true),
            ("nobody", false),
            ("team", true),
            ("team", true),
            ("team", true)
        ]
    );
    assert_eq!(
        read["receivers"][2]["webhook_configs"][0]["send_resolved"],
        false
    );
}

#[test]
fn a_renewal_verifies_the_certificate_of_gossip() {
    let tls = super::login::certificate(&crate::plan::checked("alertmanager"));
    let direct = (super::CLUSTER.into(), crate::plan::Handshake::Direct);
    assert_eq!(tls.server_certificate.unwrap().other_ports, [direct]);
}
