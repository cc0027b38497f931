//! Who may read and silence alerts: clients of the API need a token, and gossip needs a member's certificate.
//!
//! Gossip carries silences too, so it has certificates whatever the encryption of the stores is.

use std::collections::BTreeSet;

use crate::component::{Check, Lowering, Rule, SecretDeclaration, View, is_at_least_version};
use crate::literal::{Duration, Name, SecretName};
use crate::localization::Words;
use crate::model::Meta;
use crate::plan::{Body, ConfigFile, Cost, Handshake, Health, Rotation, RotationStep, Symbol, Tls};
use crate::product::alertmanager::{Alertmanager, CLUSTER, WEB};
use crate::report::Report;
use crate::yaml::{map, seq};

pub(super) const SCRIPT: &str = "/etc/alertmanager/login.sh";

/// The flag with which `amtool` logs in inside a member. The script writes its file.
pub(super) const AMTOOL_LOGIN_FLAG: &str = "--http.config.file=/tmp/amtool.yml";

pub(super) const FLAGS: [&str; 2] = [
    "--web.config.file=/tmp/web.yml",
    "--cluster.tls-config=/etc/alertmanager/gossip.yml",
];

/// The first release of Prometheus with `username_file`. An earlier one would show the token to everybody, with its configuration.
const USERNAME_FILE_SINCE: [u64; 2] = [2, 49];

/// The end of the name of the token's secret.
const TOKEN_SUFFIX: &str = "login";

pub(super) const CLIENT_LOGIN: Rule = Rule {
    code: "L1137",
    ensures: "Ensure Prometheus can log in to Alertmanager.",
    explain: r"Alertmanager requires a login, because anybody who reaches it could otherwise silence all alerts. Prometheus reads that
login from a file, which it can since release 2.49. An older release does not start with such a configuration.

Pin a newer release in `spec/images.toml`. A tag without a number, such as `main`, counts as a new release.",
    source: "prometheus/prometheus #12576",
    check: Check::Described(check_client_login),
};

fn check_client_login(view: &View<'_>, report: &mut Report) {
    let Some((alertmanager, _)) = view.all::<Alertmanager>().next() else {
        return;
    };
    let components = view.cluster.components.iter();
    let servers = components.filter(|component| component.kind() == "prometheus");
    let pins = BTreeSet::from_iter(servers.map(|server| {
        let chosen = server.meta().image.as_ref();
        chosen.map_or("prometheus", |set| set.value.name())
    }));
    // Another rule reports a missing image.
    for pin in pins
        .into_iter()
        .filter_map(|name| view.site.inventory.image(name))
    {
        if !is_at_least_version(&pin.image, &USERNAME_FILE_SINCE) {
            report.push(
                CLIENT_LOGIN
                    .error(format!("{} cannot log in to Alertmanager", pin.written))
                    .primary(pin.origin.clone(), "is older than 2.49")
                    .secondary(alertmanager.meta.name.origin.clone(), "requires a login")
                    .help("pin Prometheus 2.49 or later; `cargo xtask pins` names a good release"),
            );
        }
    }
}

/// The secret with the token.
pub(super) fn token(meta: &Meta) -> SecretName {
    meta.secret(TOKEN_SUFFIX)
}

pub(super) fn declare_token(meta: &Meta) -> SecretDeclaration {
    let purpose = Words::new(
        "the user name for its web UI and API, which takes no password",
        "其 Web 界面和 API 的用户名，密码留空",
    );
    SecretDeclaration::new(meta, TOKEN_SUFFIX, purpose)
}

/// The name in the certificates of all members, and of no other program. A pod's address is not known in advance.
fn gossip_name(name: &Name) -> String {
    format!("gossip.{name}")
}

pub(super) fn certificate(name: &Name) -> Tls {
    let mut tls = Tls::client_with_certificate(Cost::Restart, Cost::Restart);
    if let Some(serves) = &mut tls.server_certificate {
        serves.names.push(gossip_name(name));
    }
    tls.with_extra_port(CLUSTER, Handshake::Direct)
}

/// The files beside `alertmanager.yml`.
pub(super) fn files(name: &Name) -> [ConfigFile; 2] {
    let key_pair = || map([("cert_file", Tls::CHAIN), ("key_file", Tls::KEY)]);
    let server = key_pair()
        .with("client_auth_type", "RequireAndVerifyClientCert")
        .with("client_ca_file", Tls::AUTHORITY)
        .with("client_allowed_sans", seq([gossip_name(name)]));
    let client = key_pair()
        .with("ca_file", Tls::AUTHORITY)
        .with("server_name", gossip_name(name));
    let gossip = map([("tls_server_config", server), ("tls_client_config", client)]);
    let script = Body::Lines(include_str!("login.sh").into());
    [
        ConfigFile::new("gossip.yml", Body::yaml(gossip), Cost::Restart),
        ConfigFile::new("login.sh", script, Cost::Restart),
    ]
}

/// A member is healthy if it asks for the login. `wget` could get the token only on its command line, which the host's users see.
pub(super) fn health(start_period: Duration) -> Health {
    let (address, port) = (Symbol::OwnAddress, Symbol::OwnPort(WEB.into()));
    let script = format!(
        "wget -q -T 4 -O /dev/null http://{address}:{port}/-/healthy 2>&1 | grep -q ' 401 '"
    );
    Health::command(["sh".to_owned(), "-c".to_owned(), script], start_period)
}

pub(super) fn rotation(name: &Name, token: &SecretName, lowering: &Lowering<'_>) -> Rotation {
    let members = lowering.members(name).iter();
    let members: Vec<Name> = members.map(|member| member.name.clone()).collect();
    Rotation {
        secret: token.clone(),
        explanation: Words::new(
            "Both values work until every client has the new one, so no alert is lost.",
            "在所有客户端换用新值之前，新旧值都有效，因此不会丢失告警。",
        ),
        steps: vec![
            RotationStep::Exec {
                description: Words::new(
                    "Let every member accept both values",
                    "让每个成员同时接受新旧值",
                ),
                members: members.clone(),
                command: vec!["sh".to_owned(), SCRIPT.to_owned()],
            },
            RotationStep::RecreateClients,
            RotationStep::Recreate {
                description: Words::new(
                    "Let the members accept only the new value",
                    "让成员只接受新值",
                ),
                members,
            },
        ],
    }
}
