//! Reads the URLs of a service as its drivers will, and compares each with the endpoint that it leads to.

mod client_settings;

use std::collections::{BTreeMap, BTreeSet};

use self::client_settings::ClientSettings;
use crate::component::{
    Check, Endpoint, EndpointRef, FreeText, Part, Rule, Speaks, Transport, Value, View,
    did_you_mean, name_of,
};
use crate::literal::Name;
use crate::plan::Tls;
use crate::product::service::Service;
use crate::report::{Diagnostic, Origin, Report};

pub(super) const URLS: Rule = Rule {
    code: "L1223",
    ensures: "Ensure each URL or address of a service fits the endpoint that it leads to.",
    explain: r#"A URL that is joined from values and text can be wrong in ways that show only when the application connects. So each finished
URL is parsed, and its scheme, login, path and parameters are compared with the endpoint.

`dsn(…)` already ends in parameters: add more with `&`, as in `pg.primary().dsn("app") + "&pool=20"`. A scheme that is typed stays the same when
TLS is turned on: use `cache.url()`, or `cache.if_tls("rediss", "redis")`. A URL of Redis or NATS cannot name the CA, so pass it in the
variable that the program reads: `.env("REDIS_CA_FILE", cache.url().ca_file())`.

A list of addresses, or a host and a port, says nothing of a login or of TLS. Pass `.password()`, `.tls()` and `.ca_file()` of the store too.
A CA in a variable of one driver, such as `NATS_CA_FILE`, does not count for another; one in `SSL_CERT_FILE` counts for all.

ClickHouse has one port for its native protocol, as in `logs.dsn()`, and another for HTTP, as in `logs.http_url()`.

Only a second `?` is an error. The rest are warnings, because a program may take the missing part from elsewhere."#,
    source: "RFC 3986; libpq, connection URIs; the IANA schemes redis and rediss",
    check: Check::Described(check_urls),
};

/// The schemes that name a protocol, without and with TLS.
const SCHEMES: [(&str, &[&str], &[&str]); 7] = [
    ("postgresql", &["postgres", "postgresql"], &[]),
    ("redis", &["redis", "valkey"], &["rediss", "valkeys"]),
    ("nats", &["nats"], &["tls"]),
    ("http", &["http", "ws"], &["https", "wss"]),
    ("mysql", &["mysql", "mysql2"], &[]),
    ("amqp", &["amqp"], &["amqps"]),
    ("mongodb", &["mongodb"], &[]),
];

const SSL_MODES: [&str; 7] = [
    "disable",
    "allow",
    "prefer",
    "require",
    "verify-ca",
    "verify-full",
    "no-verify",
];

/// What only a target can fill in.
#[derive(Clone, Copy)]
enum Placeholder<'v> {
    Address(&'v EndpointRef),
    Host(&'v EndpointRef),
    Port(&'v EndpointRef),
    Password(&'v EndpointRef),
    Other,
}

/// A value as one service gets it, with [`FreeText::PLACEHOLDER`] for each hole.
struct ResolvedValue<'v> {
    text: String,
    /// By their offsets.
    placeholders: BTreeMap<usize, Placeholder<'v>>,
}

/// The endpoints as one service reaches them.
pub(super) struct Endpoints<'v> {
    view: &'v View<'v>,
    uses_tls: bool,
}

/// A URL that leads to a component.
pub(super) struct Url<'v> {
    scheme: String,
    path: String,
    query: String,
    target: EndpointRef,
    endpoint: &'v Endpoint,
    /// The endpoint that has the logins and the databases.
    server: &'v Endpoint,
    transport: Transport,
    /// Another component whose port or password it has.
    other_component: Option<(&'static str, Name)>,
    lacks_port: bool,
    location: String,
    pub(super) origin: Origin,
}

impl<'v> Endpoints<'v> {
    fn of(view: &'v View<'_>, service: &Service) -> Self {
        let declaration = view.declaration(name_of(service));
        let uses_tls = declaration.is_none_or(|declaration| declaration.speaks != Speaks::Plain);
        Self { view, uses_tls }
    }

    fn get(&self, to: &EndpointRef) -> Option<&'v Endpoint> {
        self.view.declaration(&to.component)?.endpoint(&to.endpoint)
    }

    /// The endpoint that answers, behind a proxy that only passes connections on.
    fn backend(&self, to: &EndpointRef) -> Option<&'v Endpoint> {
        let endpoint = self.get(to)?;
        match &endpoint.backend {
            Some(behind) if endpoint.protocol == "tcp" => self.get(behind),
            Some(_) | None => Some(endpoint),
        }
    }

    /// The component that has the logins of an endpoint.
    pub(super) fn owner(&self, to: &EndpointRef) -> Name {
        let behind = self.get(to).and_then(|endpoint| endpoint.backend.as_ref());
        behind.unwrap_or(to).component.clone()
    }

    /// The endpoint that has the logins and the databases.
    pub(super) fn server(&self, to: &EndpointRef) -> Option<&'v Endpoint> {
        let endpoint = self.backend(to)?;
        endpoint
            .backend
            .as_ref()
            .map_or(Some(endpoint), |behind| self.get(behind))
    }

    pub(super) fn protocol(&self, to: &EndpointRef) -> &'static str {
        self.backend(to).map_or("", |endpoint| {
            endpoint.protocol.trim_end_matches("-cluster")
        })
    }

    pub(super) fn transport(&self, to: &EndpointRef) -> Transport {
        let transport = self.backend(to).map(|endpoint| endpoint.transport.clone());
        let transport = transport.filter(|own| self.uses_tls || !own.uses_cluster_ca());
        transport.unwrap_or_default()
    }

    fn resolve_value<'p>(&self, value: &'p Value) -> ResolvedValue<'p> {
        let (mut text, mut placeholders) = (String::new(), BTreeMap::new());
        for part in value.parts() {
            if let Some(known) = value.text_of(part, &|to| self.transport(to)) {
                text += &known;
                continue;
            }
            let placeholder = match part {
                Part::Urls { scheme, endpoint } => {
                    text += &Part::scheme(scheme, &self.transport(endpoint));
                    text += "://";
                    Placeholder::Address(endpoint)
                }
                Part::Addresses(to) => Placeholder::Address(to),
                Part::Host(to) => Placeholder::Host(to),
                Part::Port(to) => Placeholder::Port(to),
                Part::Password(endpoint) | Part::PasswordOf { endpoint, .. } => {
                    Placeholder::Password(endpoint)
                }
                Part::Text(_)
                | Part::User(_)
                | Part::UserNamed { .. }
                | Part::Transport { .. }
                | Part::WithTls { .. }
                | Part::IfTls { .. }
                | Part::CaFile(_)
                | Part::Secret(_)
                | Part::Own(_)
                | Part::ResourceName { .. } => Placeholder::Other,
            };
            placeholders.insert(text.len(), placeholder);
            text.push(FreeText::PLACEHOLDER);
        }
        ResolvedValue { text, placeholders }
    }

    fn urls(&self, typed: &FreeText) -> Vec<Url<'v>> {
        let ResolvedValue { text, placeholders } = self.resolve_value(&typed.value);
        let urls = text.match_indices("://").filter_map(|(at, _)| {
            let is_scheme = |c: char| c.is_ascii_alphanumeric() || c == '+';
            let scheme = &text[text[..at].trim_end_matches(is_scheme).len()..at];
            let ends = |c: char| c.is_whitespace() || "\"'<>,;".contains(c);
            let rest = text[at + 3..].split(ends).next()?;
            let (location, query) = rest.split_once('?').unwrap_or((rest, ""));
            let (authority, path) = location.split_once('/').unwrap_or((location, ""));
            let mut own = placeholders
                .range(at..at + 3 + authority.len())
                .map(|(_, placeholder)| *placeholder);
            let to = own.clone().find_map(|placeholder| match placeholder {
                Placeholder::Address(to) | Placeholder::Host(to) => Some(to),
                Placeholder::Port(_) | Placeholder::Password(_) | Placeholder::Other => None,
            })?;
            let other_component = own.find_map(|placeholder| match placeholder {
                Placeholder::Port(of) if of.component != to.component => {
                    Some(("port", of.component.clone()))
                }
                Placeholder::Password(of) if self.owner(of) != self.owner(to) => {
                    Some(("password", of.component.clone()))
                }
                Placeholder::Address(_)
                | Placeholder::Host(_)
                | Placeholder::Port(_)
                | Placeholder::Password(_)
                | Placeholder::Other => None,
            });
            let last = (at + 3 + authority.len()).checked_sub(FreeText::PLACEHOLDER.len_utf8());
            let lacks_port = matches!(
                last.and_then(|at| placeholders.get(&at)),
                Some(Placeholder::Host(_))
            );
            let endpoint = self.backend(to)?;
            Some(Url {
                // As in `postgresql+psycopg`.
                scheme: scheme.split('+').next()?.to_ascii_lowercase(),
                path: path.to_owned(),
                query: query.to_owned(),
                target: to.clone(),
                endpoint,
                server: self.server(to)?,
                transport: self.transport(to),
                other_component,
                lacks_port,
                location: typed.location.to_string(),
                origin: typed.origin.clone(),
            })
        });
        urls.collect()
    }
}

/// The URLs in the variables and files of a service.
pub(super) fn service_urls<'v>(view: &'v View<'_>, service: &Service) -> Vec<Url<'v>> {
    let endpoints = Endpoints::of(view, service);
    service
        .texts()
        .iter()
        .flat_map(|typed| endpoints.urls(typed))
        .collect()
}

fn check_urls(view: &View<'_>, report: &mut Report) {
    let mut reported = BTreeSet::new();
    for (service, _) in view.all::<Service>() {
        // Parts of a refused value are missing.
        if service
            .located_values()
            .any(|(value, _)| !value.refused().is_empty())
        {
            continue;
        }
        let (endpoints, texts) = (Endpoints::of(view, service), service.texts());
        let all: Vec<Url<'_>> = texts
            .iter()
            .flat_map(|typed| endpoints.urls(typed))
            .collect();
        let settings = ClientSettings {
            endpoints: &endpoints,
            texts: &texts,
        };
        let parts = || settings.parts();
        // The stores that have a finding, and those with a URL that settles the use of TLS.
        let (mut judged, mut settled) = (BTreeSet::new(), BTreeSet::new());
        for url in all {
            let is_tls_aware = parts().any(
                |part| matches!(part, Part::IfTls { endpoint, .. } if *endpoint == url.target),
            );
            // `L0420` reports a service that has the port nowhere, and a program may read it from a variable of its own.
            let has_address = parts().any(|part| matches!(part, Part::Addresses(endpoint) | Part::Urls { endpoint, .. } if *endpoint == url.target));
            let has_port = parts().any(|part| matches!(part, Part::Port(of) if *of == url.target));
            let finding = (url.parameters())
                .or_else(|| url.protocol())
                .or_else(|| url.port().filter(|_| has_address && !has_port))
                .or_else(|| url.encryption().filter(|_| !is_tls_aware))
                .or_else(|| url.login(settings.has_password(&url.target)))
                .or_else(|| url.database())
                .or_else(|| url.authority().filter(|_| !settings.has_ca(&url.target)));
            if finding.is_some() {
                judged.insert(url.target.component.clone());
            }
            if url.requests_tls() {
                settled.insert(url.target.component.clone());
            }
            report.extend(finding);
        }
        for (to, typed) in settings.addresses() {
            if !judged.insert(to.component.clone()) {
                continue;
            }
            let tls = settings
                .missing_tls(to, typed)
                .filter(|_| !settled.contains(&to.component));
            let found = Vec::from_iter(settings.missing_password(to, typed).into_iter().chain(tls));
            // Services may get their variables from one function.
            if !found.is_empty() && reported.insert((typed.origin.clone(), to.clone())) {
                report.extend(found);
            }
        }
    }
}

impl Url<'_> {
    pub(super) fn is_pooled(&self) -> bool {
        self.endpoint.backend.is_some()
    }

    pub(super) fn parameter(&self, name: &str) -> Option<&str> {
        let mut pairs = self
            .query
            .split('&')
            .filter_map(|pair| pair.split_once('='));
        pairs.rfind(|(own, _)| *own == name).map(|(_, value)| value)
    }

    /// The variable that usually holds the reference.
    fn reference(&self) -> String {
        self.target.component.as_str().replace('-', "_")
    }

    fn scheme_protocol(&self) -> &str {
        self.endpoint.protocol.trim_end_matches("-cluster")
    }

    fn warning(&self, what: &str, why: impl Into<String>, help: impl Into<String>) -> Diagnostic {
        let finding = URLS.warning(format!("the URL in {} {what}", self.location));
        finding.primary(self.origin.clone(), why).help(help)
    }

    fn parameters(&self) -> Option<Diagnostic> {
        if self.scheme_protocol() != "postgresql" {
            return None;
        }
        if self.query.contains('?') {
            let finding = URLS.error(format!("the URL in {} has a second `?`", self.location));
            let finding = finding.primary(
                self.origin.clone(),
                "it becomes part of the parameter before it",
            );
            return Some(
                finding.help("write `&` in its place: `dsn(…)` already ends in parameters"),
            );
        }
        let is_known =
            |mode: &str| SSL_MODES.contains(&mode) || mode.contains(FreeText::PLACEHOLDER);
        let is_longer = |file: &str| file.starts_with(Tls::AUTHORITY) && file != Tls::AUTHORITY;
        let is_garbled = self
            .parameter("sslmode")
            .is_some_and(|mode| !is_known(mode))
            || self.parameter("sslrootcert").is_some_and(is_longer);
        is_garbled.then(|| {
            self.warning(
                "has text that runs into a parameter",
                "`dsn(…)` ends in parameters, not in the database",
                "begin further parameters with `&`",
            )
        })
    }

    fn port(&self) -> Option<Diagnostic> {
        self.lacks_port.then(|| {
            self.warning(
                "has no port",
                "at the default port, another server or none may answer",
                "add `\":\"` and the `.port()` of the same endpoint",
            )
        })
    }

    fn protocol(&self) -> Option<Diagnostic> {
        let scheme = self.scheme.as_str();
        let (named, ..) = SCHEMES
            .iter()
            .find(|(_, plain, tls)| plain.contains(&scheme) || tls.contains(&scheme))?;
        let scheme_protocol = self.scheme_protocol();
        if scheme_protocol == "clickhouse" && *named == "http" {
            return Some(self.warning(
                &format!("has the scheme `{scheme}`"),
                format!(
                    "`{}` speaks its native protocol at this port",
                    self.target.component
                ),
                format!(
                    "use `{0}.http_url()`, or the host and the port of `{0}.http()`",
                    self.reference()
                ),
            ));
        }
        // A service may speak anything on a port.
        (["postgresql", "redis", "nats"].contains(&scheme_protocol) && *named != scheme_protocol)
            .then(|| {
                self.warning(
                    &format!("has the scheme `{scheme}`"),
                    format!("`{}` speaks {scheme_protocol}", self.target.component),
                    format!(
                        "write `{scheme_protocol}://`, or use the address of another component"
                    ),
                )
            })
    }

    fn encryption(&self) -> Option<Diagnostic> {
        let is_served = self.transport != Transport::Plaintext;
        let (is_requested, help) = match self.scheme_protocol() {
            "redis" => (
                self.is_tls()?,
                format!(
                    "use `{0}.url()`, or `{0}.if_tls(\"rediss\", \"redis\")` as the scheme",
                    self.reference()
                ),
            ),
            "postgresql" => match self.parameter("sslmode")? {
                "disable" => (
                    false,
                    "use `.dsn(…)`, or `.ssl_mode()` as the value".to_owned(),
                ),
                "require" | "verify-ca" | "verify-full" => (
                    true,
                    "use `.dsn(…)`, or `.ssl_mode()` as the value".to_owned(),
                ),
                _ => return None,
            },
            "http" if is_served => (
                self.is_tls()?,
                "use `.if_tls(\"https\", \"http\")` as the scheme".to_owned(),
            ),
            _ => return None,
        };
        let (what, has) = match (is_requested, is_served) {
            (false, true) => ("connects without TLS", "expects TLS"),
            (true, false) => ("asks for TLS", "has none"),
            (false, false) | (true, true) => return None,
        };
        Some(self.warning(
            what,
            format!("`{}` {has} at this address", self.target.component),
            help,
        ))
    }

    fn requests_tls(&self) -> bool {
        let is_strict =
            |mode: &str| matches!(mode, "require" | "verify-ca" | "verify-full" | "no-verify");
        self.is_tls() == Some(true)
            || self.parameter("secure") == Some("true")
            || self.parameter("sslmode").is_some_and(is_strict)
    }

    /// `None` if the scheme is unknown.
    fn is_tls(&self) -> Option<bool> {
        SCHEMES.iter().find_map(|(_, plain, tls)| {
            let is_tls = tls.contains(&self.scheme.as_str());
            (is_tls || plain.contains(&self.scheme.as_str())).then_some(is_tls)
        })
    }

    fn login(&self, has_password: bool) -> Option<Diagnostic> {
        let name = &self.target.component;
        if let Some((what, other)) = &self.other_component {
            let help = format!("use the `.{what}()` that belongs to the address");
            return Some(self.warning(
                &format!("has the {what} of `{other}`"),
                format!("leads to `{name}`"),
                help,
            ));
        }
        (self.server.login.is_some() && !has_password).then(|| {
            self.warning(
                "has no password",
                format!("`{name}` asks for one"),
                "add its `.password()` to the URL, or pass that in another variable",
            )
        })
    }

    fn database(&self) -> Option<Diagnostic> {
        let path = self.path.as_str();
        if path.is_empty() || path.contains(FreeText::PLACEHOLDER) {
            return None;
        }
        let (known, name) = (&self.server.resource_names, &self.target.component);
        let help = match self.scheme_protocol() {
            "redis" if !path.parse::<u8>().is_ok_and(|number| number < 16) => {
                format!(
                    "use `{}.database_url(1)`, with a number from 0 to 15, and begin parameters with `?`",
                    self.reference()
                )
            }
            "postgresql" if !self.server.allows_other_names && !known.is_empty() => {
                let unpooled = path.strip_suffix("_ro").filter(|_| self.is_pooled());
                if known
                    .iter()
                    .any(|own| own == path || Some(own.as_str()) == unpooled)
                {
                    return None;
                }
                did_you_mean(
                    path,
                    known.iter().map(String::as_str),
                    "describe it with `.database(…)`",
                )
            }
            _ => return None,
        };
        Some(self.warning(
            "names a database that does not exist",
            format!("`{name}` has no database `{path}`"),
            help,
        ))
    }

    fn authority(&self) -> Option<Diagnostic> {
        let verifies = match self.scheme_protocol() {
            "postgresql" => self.parameter("sslmode")?.starts_with("verify"),
            _ => self.requests_tls(),
        };
        let is_missing =
            verifies && self.transport.uses_cluster_ca() && !self.query.contains(Tls::AUTHORITY);
        is_missing.then(|| {
            self.warning(
                "cannot be verified without the cluster's CA",
                format!("no variable has the CA of `{}`", self.target.component),
                "add `.ca_file()` of the same value as the variable that the program reads, such as `.env(\"REDIS_CA_FILE\", cache.url().ca_file())`",
            )
        })
    }
}
