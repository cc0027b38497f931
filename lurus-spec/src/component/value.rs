//! Values of variables, files and arguments that refer to other components.
//!
//! In: text and references to endpoints, as an author wrote them. Out: the text for one consumer on one target. This
//! module knows no product: each product defines its own connection strings.

mod free_text;
mod join;
mod leaves;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::component::lowering::NamedServer;
use crate::component::{EndpointRef, Lowering, Transport};
use crate::literal::{Name, SecretName};
use crate::model::Refused;
use crate::plan::{Piece, PortName, Symbol, Text};
use crate::report::Origin;

pub(crate) use free_text::{FreeText, TextLocation};
pub use join::IntoValue;

/// A value with placeholders that only a target can fill in.
///
/// A component that has such a value needs every endpoint of [`Value::endpoints`]. It must also return the value from
/// [`Component::values`](crate::component::Component::values), so that the checks see the names that it asks for, the
/// texts that were rejected, and whether it is [optional](Value::optional).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Value {
    parts: Vec<Part>,
    refused: Vec<Refused>,
    optional: bool,
    omits_ca_file: bool,
    /// Whether another value of its variable replaces it, as with the lines of an env file.
    pub(crate) is_default: bool,
}

/// A part of a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Part {
    /// Text as it is.
    Text(String),
    /// `address:port` of everything that the consumer connects to, joined by commas.
    Addresses(EndpointRef),
    /// The host name or IP address that the consumer connects to. The checks ensure that there is only one.
    Host(EndpointRef),
    /// The port at [`Part::Host`].
    Port(EndpointRef),
    /// The user of the endpoint's login.
    User(EndpointRef),
    /// The password of the endpoint's login.
    Password(EndpointRef),
    /// The name of a user for whom the endpoint has a login of its own.
    UserNamed {
        /// The endpoint.
        endpoint: EndpointRef,
        /// The name.
        user: String,
        /// Where the author named it.
        origin: Origin,
    },
    /// The password of such a user.
    PasswordOf {
        /// The endpoint.
        endpoint: EndpointRef,
        /// The name of the user.
        user: String,
    },
    /// One of three texts, depending on how the traffic to the endpoint is protected.
    Transport {
        /// The endpoint.
        endpoint: EndpointRef,
        /// The text for an unencrypted endpoint.
        plain: &'static str,
        /// The text for an encrypted endpoint whose certificate is not verified.
        encrypted: &'static str,
        /// The text for an endpoint whose certificate is verified.
        verified: &'static str,
        /// The text before the path of the CA file, if there is such a file. If it is empty, the path is left out.
        authorities: &'static str,
    },
    /// A text only for clients that connect to the endpoint over TLS.
    WithTls {
        /// The endpoint.
        endpoint: EndpointRef,
        /// The text.
        text: &'static str,
    },
    /// One of two texts of the author, depending on whether the consumer connects to the endpoint over TLS.
    IfTls {
        /// The endpoint.
        endpoint: EndpointRef,
        /// The text with TLS.
        with: String,
        /// The text without it.
        without: String,
    },
    /// The CA file that verifies the endpoint; empty if there is none.
    CaFile(EndpointRef),
    /// `scheme://user:password@address:port` for each of the [`Part::Addresses`], joined by commas. User and password
    /// are left out if the endpoint has no login.
    Urls {
        /// The text before `://` without TLS. With it, an `s` is added, as in `https`; `nats` becomes `tls`.
        scheme: &'static str,
        /// The endpoint.
        endpoint: EndpointRef,
    },
    /// The value of a secret.
    Secret(SecretName),
    /// A fact about the instance that reads the value.
    Own(Own),
    /// A name behind the endpoint that clients ask for, such as a database.
    ResourceName {
        /// The endpoint.
        endpoint: EndpointRef,
        /// The name.
        name: String,
        /// Where the author asked for it.
        origin: Origin,
    },
}

/// A fact that an instance gets about itself, so the value differs between instances.
///
/// ```
/// use lurus_spec::component::{Own, Value};
///
/// let port = Value::from(Own::port("http"));
/// assert_eq!(port.to_string(), "{own port http}");
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[lurus_macros::manual]
pub enum Own {
    /// Its name: `gateway-3`.
    Name,
    /// The name of its host.
    Host,
    /// How others reach it: a host name or an IP address.
    Address,
    /// The address to listen on. On `hosts` it is that of the host, so the instance does not answer on `localhost`.
    Bind,
    /// The number of its port with this name. Write it as `Own::port("http")`.
    Port(PortName),
    /// One text for the first instance and another text for all others, for programs whose configuration makes one
    /// instance special. No other instance takes over while the first one is down. Write it as
    /// `Own::first_else("leader", "follower")`.
    FirstElse(String, String),
}

impl Own {
    /// The number of its port with this name. Instances on one host have different numbers.
    pub fn port(name: impl Into<PortName>) -> Self {
        Self::Port(name.into())
    }

    /// One text for the first instance and another text for all others.
    pub fn first_else(first: impl Into<String>, others: impl Into<String>) -> Self {
        Self::FirstElse(first.into(), others.into())
    }

    fn symbol(&self) -> Symbol {
        match self {
            Self::Name => Symbol::OwnName,
            Self::Host => Symbol::OwnHost,
            Self::Address => Symbol::OwnAddress,
            Self::Bind => Symbol::OwnBind,
            Self::Port(port) => Symbol::OwnPort(port.clone()),
            Self::FirstElse(first, others) => Symbol::FirstElse(first.clone(), others.clone()),
        }
    }
}

impl Value {
    /// A value of these parts.
    pub fn new(parts: impl IntoIterator<Item = Part>) -> Self {
        Self {
            parts: parts.into_iter().collect(),
            refused: Vec::new(),
            optional: false,
            omits_ca_file: false,
            is_default: false,
        }
    }
}

#[lurus_macros::manual]
impl Value {
    /// Marks the value as optional: its reader keeps working when the endpoint in it is down. Use it as in
    /// `.env("REDIS_URL", redis.url().optional())` for an application that is slower without its cache, but still
    /// serves. Its requests there need a timeout, because a host that has gone silent causes no error.
    ///
    /// The reader still connects to the endpoint and is allowed to. But losing the endpoint does not count as losing
    /// the reader, and a deployment does not wait for the endpoint. Every value of the reader with the address of that
    /// endpoint must be optional; values with only its user or password do not matter.
    #[must_use]
    pub fn optional(mut self) -> Self {
        self.optional = true;
        self
    }

    /// The path of the CA certificate that verifies the store in this value, for clients whose URL cannot carry it:
    /// `.env("REDIS_CA_FILE", cache.url().ca_file())`. It is empty while the reader connects in plaintext.
    #[must_use]
    pub fn ca_file(&self) -> Self {
        Self::new(self.endpoints().next().cloned().map(Part::CaFile))
    }

    /// The connection string without the path of the CA file, for drivers such as postgres.js 3 that send `sslrootcert` to the
    /// server. The certificate is still verified, so pass the file in another variable, such as `NODE_EXTRA_CA_CERTS`.
    #[must_use]
    pub fn without_ca_file(mut self) -> Self {
        self.omits_ca_file = true;
        self
    }

    /// The host name or IP address of the endpoint in this value. It is optional if the value is: `api.http().optional().host()`.
    #[track_caller]
    #[must_use]
    pub fn host(&self) -> Self {
        self.of_endpoint("host", Part::Host)
    }

    /// The port at that host.
    #[track_caller]
    #[must_use]
    pub fn port(&self) -> Self {
        self.of_endpoint("port", Part::Port)
    }
}

impl Value {
    #[track_caller]
    fn of_endpoint(&self, option: &'static str, part: fn(EndpointRef) -> Part) -> Self {
        let endpoints = BTreeSet::from_iter(self.endpoints());
        let only = endpoints.first().filter(|_| endpoints.len() == 1);
        let refused = Refused {
            option,
            text: String::new(),
            why: format!(
                "the value has to refer to one endpoint; write it as in `api.http().{option}()`"
            ),
            origin: Origin::caller(),
            replaces: None,
        };
        let value = Self {
            optional: self.optional,
            ..Self::new(only.map(|&endpoint| part(endpoint.clone())))
        };
        value
            .with_refusals(self.refused.clone())
            .with_refusals(only.is_none().then_some(refused))
    }

    /// Adds texts that the author wrote and that a type rejected.
    #[must_use]
    pub(crate) fn with_refusals(mut self, refused: impl IntoIterator<Item = Refused>) -> Self {
        self.refused.extend(refused);
        self
    }

    /// The parts, in order.
    pub fn parts(&self) -> &[Part] {
        &self.parts
    }

    /// Every text that the author wrote, including the texts that depend on the instance.
    pub(crate) fn texts(&self) -> impl Iterator<Item = &str> {
        self.parts.iter().flat_map(|part| match part {
            Part::Text(text) => vec![text.as_str()],
            Part::Own(Own::FirstElse(first, others)) => vec![first.as_str(), others.as_str()],
            Part::IfTls { with, without, .. } => vec![with.as_str(), without.as_str()],
            Part::Own(Own::Name | Own::Host | Own::Address | Own::Bind | Own::Port(_))
            | Part::Host(_)
            | Part::Port(_)
            | Part::Addresses(_)
            | Part::User(_)
            | Part::Password(_)
            | Part::UserNamed { .. }
            | Part::PasswordOf { .. }
            | Part::Urls { .. }
            | Part::Secret(_)
            | Part::Transport { .. }
            | Part::WithTls { .. }
            | Part::CaFile(_)
            | Part::ResourceName { .. } => Vec::new(),
        })
    }

    /// The texts that were rejected while the value was built.
    pub fn refused(&self) -> &[Refused] {
        &self.refused
    }

    /// Every endpoint that the value refers to.
    pub fn endpoints(&self) -> impl Iterator<Item = &EndpointRef> {
        self.parts.iter().filter_map(|part| match part {
            Part::Text(_) | Part::Secret(_) | Part::Own(_) => None,
            Part::Addresses(endpoint)
            | Part::Host(endpoint)
            | Part::Port(endpoint)
            | Part::IfTls { endpoint, .. }
            | Part::User(endpoint)
            | Part::Password(endpoint)
            | Part::UserNamed { endpoint, .. }
            | Part::PasswordOf { endpoint, .. }
            | Part::Transport { endpoint, .. }
            | Part::WithTls { endpoint, .. }
            | Part::CaFile(endpoint)
            | Part::Urls { endpoint, .. }
            | Part::ResourceName { endpoint, .. } => Some(endpoint),
        })
    }

    /// The endpoints whose addresses are in the value, so that its reader can connect to them.
    pub(crate) fn addressed_endpoints(&self) -> impl Iterator<Item = &EndpointRef> {
        self.parts.iter().filter_map(|part| match part {
            Part::Addresses(endpoint) | Part::Host(endpoint) | Part::Urls { endpoint, .. } => {
                Some(endpoint)
            }
            Part::Text(_)
            | Part::Port(_)
            | Part::IfTls { .. }
            | Part::User(_)
            | Part::Password(_)
            | Part::UserNamed { .. }
            | Part::PasswordOf { .. }
            | Part::Transport { .. }
            | Part::WithTls { .. }
            | Part::CaFile(_)
            | Part::Secret(_)
            | Part::Own(_)
            | Part::ResourceName { .. } => None,
        })
    }

    /// Every name that the value asks for, with the endpoint that must have it and the place in the description.
    pub fn resource_names(&self) -> impl Iterator<Item = (&EndpointRef, &str, &Origin)> {
        self.parts.iter().filter_map(|part| {
            let Part::ResourceName {
                endpoint,
                name,
                origin,
            } = part
            else {
                return None;
            };
            Some((endpoint, name.as_str(), origin))
        })
    }

    /// Every user that the value names: the endpoint that must have it, its name, what the value asks for there, and the
    /// place in the description.
    pub fn users(&self) -> impl Iterator<Item = (&EndpointRef, &str, &str, &Origin)> {
        let mut inside = self.resource_names().map(|(_, name, _)| name);
        let inside = inside.next().unwrap_or_default();
        self.parts.iter().filter_map(move |part| {
            let Part::UserNamed {
                endpoint,
                user,
                origin,
            } = part
            else {
                return None;
            };
            Some((endpoint, user.as_str(), inside, origin))
        })
    }

    /// The value as the members of a group read it. User and password are empty if the endpoint has no login. A
    /// password that comes from outside is escaped when it is part of a URL.
    pub fn resolve(&self, consumer: &Name, lowering: &Lowering<'_>) -> Text {
        self.resolve_at(consumer, lowering, &|_| None)
    }

    /// [`Value::resolve`] with host names where the consumer verifies certificates. Adds each name to `names`, with its address.
    pub(crate) fn resolve_by_name(
        &self,
        consumer: &Name,
        lowering: &Lowering<'_>,
        names: &mut BTreeMap<String, String>,
    ) -> Text {
        let named = |endpoint: &EndpointRef| lowering.named_servers(consumer, endpoint);
        let servers = self.addressed_endpoints().filter_map(named).flatten();
        names.extend(servers.map(|server| (server.name, server.address)));
        self.resolve_at(consumer, lowering, &named)
    }

    fn resolve_at(
        &self,
        consumer: &Name,
        lowering: &Lowering<'_>,
        by_name: &dyn Fn(&EndpointRef) -> Option<Vec<NamedServer>>,
    ) -> Text {
        let addresses = |endpoint: &EndpointRef| -> Vec<String> {
            match by_name(endpoint) {
                Some(servers) => servers
                    .iter()
                    .map(|server| format!("{}:{}", server.name, server.port))
                    .collect(),
                None => lowering.addresses(consumer, endpoint),
            }
        };
        let server = |endpoint: &EndpointRef| {
            let server = match by_name(endpoint) {
                Some(servers) => servers.into_iter().next().map(|it| (it.name, it.port)),
                None => lowering.host_and_port(consumer, endpoint),
            };
            server.unwrap_or_default()
        };
        let login = |endpoint: &EndpointRef| lowering.login(endpoint);
        // A name may have one character that means something else in a URL.
        let is_url = self.texts().any(|text| text.contains("://"));
        let named = |name: &str| match is_url {
            true => vec![Piece::Literal(name.replace('@', "%40"))],
            false => vec![Piece::Literal(name.to_owned())],
        };
        let pieces = |part: &Part| -> Vec<Piece> {
            match part {
                Part::Text(text) => vec![Piece::Literal(text.clone())],
                Part::ResourceName { name, .. } | Part::UserNamed { user: name, .. } => named(name),
                Part::Addresses(endpoint) => {
                    Text::from(addresses(endpoint).join(",")).pieces().to_vec()
                }
                Part::Host(endpoint) => Text::from(server(endpoint).0).pieces().to_vec(),
                Part::Port(endpoint) => Text::from(server(endpoint).1).pieces().to_vec(),
                Part::IfTls { .. }
                | Part::Transport { .. }
                | Part::WithTls { .. }
                | Part::CaFile(_) => {
                    let text =
                        self.text_of(part, &|endpoint| lowering.transport(consumer, endpoint));
                    Vec::from_iter(text.map(Piece::Literal))
                }
                Part::User(endpoint) => login(endpoint).map_or_default(|it| named(&it.user)),
                Part::Password(endpoint) => login(endpoint)
                    .map(|login| Piece::Placeholder(Symbol::Secret(login.password.clone())))
                    .into_iter()
                    .collect(),
                Part::PasswordOf { endpoint, user } => lowering
                    .login_of(endpoint, user)
                    .map(|login| Piece::Placeholder(Symbol::Secret(login.password.clone())))
                    .into_iter()
                    .collect(),
                Part::Urls { scheme, endpoint } => {
                    let login = login(endpoint).map_or_default(|login| {
                        let password = Symbol::Secret(login.password.clone());
                        format!("{}:{password}@", login.user)
                    });
                    let scheme = Part::scheme(scheme, &lowering.transport(consumer, endpoint));
                    let urls: Vec<String> = addresses(endpoint)
                        .iter()
                        .map(|address| format!("{scheme}://{login}{address}"))
                        .collect();
                    Text::from(urls.join(",")).pieces().to_vec()
                }
                Part::Secret(secret) => vec![Piece::Placeholder(Symbol::Secret(secret.clone()))],
                Part::Own(own) => vec![Piece::Placeholder(own.symbol())],
            }
        };
        let text: Text = self.parts.iter().flat_map(pieces).collect();
        text.encode_url_secrets(|secret| lowering.is_external_secret(secret))
    }

    /// The text of one of its parts, if it is the same on all targets.
    pub(crate) fn text_of(
        &self,
        part: &Part,
        transport: &dyn Fn(&EndpointRef) -> Transport,
    ) -> Option<String> {
        let is_plain = |endpoint| transport(endpoint) == Transport::Plaintext;
        Some(match part {
            Part::Text(text) => text.clone(),
            Part::IfTls {
                endpoint,
                with,
                without,
            } => if is_plain(endpoint) { without } else { with }.clone(),
            Part::WithTls { endpoint, text } => {
                if is_plain(endpoint) { "" } else { text }.to_owned()
            }
            Part::Transport {
                endpoint,
                plain,
                encrypted,
                verified,
                authorities,
            } => match transport(endpoint) {
                Transport::Plaintext => (*plain).to_owned(),
                Transport::Encrypted => (*encrypted).to_owned(),
                Transport::Verified {
                    authorities: Some(file),
                } if !self.omits_ca_file && !authorities.is_empty() => {
                    format!("{verified}{authorities}{file}")
                }
                Transport::Verified { .. } => (*verified).to_owned(),
            },
            Part::CaFile(endpoint) => match transport(endpoint) {
                Transport::Verified {
                    authorities: Some(file),
                } => file.to_string(),
                Transport::Plaintext | Transport::Encrypted | Transport::Verified { .. } => {
                    String::new()
                }
            },
            Part::Addresses(_)
            | Part::Host(_)
            | Part::Port(_)
            | Part::User(_)
            | Part::Password(_)
            | Part::UserNamed { .. }
            | Part::PasswordOf { .. }
            | Part::Urls { .. }
            | Part::Secret(_)
            | Part::Own(_)
            | Part::ResourceName { .. } => return None,
        })
    }
}

impl Part {
    /// The scheme of [`Part::Urls`].
    pub(crate) fn scheme(plain: &str, transport: &Transport) -> String {
        match plain {
            _ if !transport.uses_cluster_ca() => plain.to_owned(),
            "nats" => "tls".to_owned(),
            _ => format!("{plain}s"),
        }
    }
}

/// The endpoints whose addresses appear only in optional values.
pub(crate) fn optional_endpoints<'v>(values: &[&'v Value]) -> BTreeSet<&'v EndpointRef> {
    let endpoints_where = |optional: bool| {
        let values = values
            .iter()
            .filter(move |value| value.optional == optional);
        values.flat_map(|value| value.addressed_endpoints())
    };
    let needed: BTreeSet<&EndpointRef> = endpoints_where(false).collect();
    endpoints_where(true)
        .filter(|endpoint| !needed.contains(endpoint))
        .collect()
}

/// The value for people: plain text, with a description in braces for each placeholder. A program cannot use this text, so
/// join values with `+` and not with `format!` (`L1252`).
impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Alone, this part would vanish from a `format!` unnoticed. Settings record it with `{:#}`, as an empty text.
        if let ([Part::Transport { endpoint, .. }], false) = (&self.parts[..], f.alternate()) {
            write!(f, "{{TLS mode of {endpoint}}}")?;
        }
        self.parts.iter().try_for_each(|part| part.fmt(f))?;
        if self.omits_ca_file {
            f.write_str(" (without CA file)")?;
        }
        if self.optional {
            f.write_str(" (optional)")?;
        }
        Ok(())
    }
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Text(text) | Self::ResourceName { name: text, .. } => f.write_str(text),
            Self::Addresses(endpoint) => write!(f, "{{addresses of {endpoint}}}"),
            Self::Host(endpoint) => write!(f, "{{host of {endpoint}}}"),
            Self::Port(endpoint) => write!(f, "{{port of {endpoint}}}"),
            Self::IfTls {
                endpoint,
                with,
                without,
            } => write!(f, "{{{with} with TLS to {endpoint}, else {without}}}"),
            Self::User(endpoint) => write!(f, "{{user of {endpoint}}}"),
            Self::Password(endpoint) => write!(f, "{{password of {endpoint}}}"),
            Self::UserNamed { user, .. } => f.write_str(user),
            Self::PasswordOf { endpoint, user } => {
                write!(f, "{{password of {user} at {endpoint}}}")
            }
            Self::Urls { endpoint, .. } => write!(f, "{{URLs of {endpoint}}}"),
            // It depends on the endpoint, not on the author, so it is not shown.
            Self::Transport { .. } | Self::WithTls { .. } => Ok(()),
            Self::CaFile(endpoint) => write!(f, "{{authority of {endpoint}}}"),
            Self::Secret(secret) => write!(f, "{{secret {secret}}}"),
            Self::Own(own) => write!(f, "{{own {own}}}"),
        }
    }
}

impl fmt::Display for Own {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Name => f.write_str("name"),
            Self::Host => f.write_str("host"),
            Self::Address => f.write_str("address"),
            Self::Bind => f.write_str("address to listen on"),
            Self::Port(port) => write!(f, "port {port}"),
            Self::FirstElse(first, others) => {
                write!(f, "rank: {first} for the first, else {others}")
            }
        }
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Self::new([Part::Text(text.to_owned())])
    }
}

impl From<String> for Value {
    fn from(text: String) -> Self {
        Self::new([Part::Text(text)])
    }
}

/// The addresses of an endpoint, joined by commas.
impl From<EndpointRef> for Value {
    fn from(endpoint: EndpointRef) -> Self {
        Self::new([Part::Addresses(endpoint)])
    }
}

impl From<SecretName> for Value {
    fn from(secret: SecretName) -> Self {
        Self::new([Part::Secret(secret)])
    }
}

impl From<Own> for Value {
    fn from(own: Own) -> Self {
        Self::new([Part::Own(own)])
    }
}

#[cfg(test)]
mod tests;
