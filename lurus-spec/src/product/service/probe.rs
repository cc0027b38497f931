//! Readiness and liveness checks of an instance.
//!
//! Input: a path or a port from the description. Output: a [`Probe`] over the network, and a command inside the instance
//! if its image has a program for that. Nothing here depends on a particular application.

use std::collections::BTreeMap;
use std::fmt;

use crate::component::{IntoValue, Value};
use crate::literal::{Duration, Input, LiteralError, literal};
use crate::model::leaves::{Leaves, Nested};
use crate::model::{Refused, accept};
use crate::plan::{Ask, Health, PortName, Probe, Text};
use crate::product::service::command::{join_words, record_command};
use crate::report::Origin;

literal! {
    /// The path of a URL with its query: `/`, then letters, digits and `-._~/:@+,%?=&`; at most 256 characters.
    ///
    /// Good: `/readyz`, `/health?ready=1`. Bad: `readyz`, `/a b`, `/a#b`, `http://gateway/readyz`.
    ///
    /// Exists because a path is written into probes, load balancer configuration and command arguments: with these
    /// characters it needs no escaping in any of them.
    pub struct UrlPath(check_url_path);
}

literal! {
    /// A [`UrlPath`] without a query or percent-encoding, which Prometheus would encode again.
    pub(super) struct MetricsPath(check_metrics_path);
}

fn check_metrics_path(text: &str) -> Result<(), LiteralError> {
    check_url_path(text)?;
    match text.contains(['?', '%']) {
        true => Err(LiteralError::not_a(
            "a path of metrics",
            text,
            "write it without `?` and `%`, as in `/metrics`",
        )),
        false => Ok(()),
    }
}

const MAX_PATH_LENGTH: usize = 256;

fn check_url_path(text: &str) -> Result<(), LiteralError> {
    let fits = text.starts_with('/')
        && text.len() <= MAX_PATH_LENGTH
        && text
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b"-._~/:@+,%?=&".contains(&byte));
    if fits {
        return Ok(());
    }
    Err(LiteralError::not_a(
        "a URL path",
        text,
        "write `/`, then letters, digits and `-._~/:@+,?=&`, as in `/readyz`; percent-encode anything else",
    ))
}

/// A check of an instance over the network.
///
/// ```
/// use lurus_spec::product::service::Check;
///
/// assert_eq!(Check::http("/readyz").to_string(), "GET /readyz");
/// assert_eq!(Check::tcp().at("grpc").to_string(), "a connection at grpc");
/// ```
#[derive(Clone, Debug)]
pub struct Check {
    pub(super) port: Option<&'static str>,
    kind: Ask,
    pub(super) refused: Vec<Refused>,
}

#[lurus_macros::manual]
impl Check {
    /// Sends `GET` for this path: a status from 200 to 399 is a success, except a redirect to the same path over HTTPS. The request
    /// has the `Host` of the first route to the service, and `X-Forwarded-Proto: https`.
    #[track_caller]
    pub fn http(path: impl Into<Input<UrlPath>>) -> Self {
        let mut refused = Vec::new();
        let path: Option<UrlPath> = accept(&mut refused, "http", path.into(), Origin::caller());
        Self {
            port: None,
            kind: Ask::Http(path.map_or_else(|| "/".to_owned(), |path| path.to_string())),
            refused,
        }
    }

    /// Opens a connection: it is a success if the connection is accepted.
    pub fn tcp() -> Self {
        Self {
            port: None,
            kind: Ask::Tcp,
            refused: Vec::new(),
        }
    }

    /// Checks the port of this name instead of the first port of the service.
    #[must_use]
    pub fn at(mut self, port: &'static str) -> Self {
        self.port = Some(port);
        self
    }

    /// The check as a probe, on the service's first port unless it names another.
    pub(super) fn probe(&self, first: Option<&'static str>) -> Option<Probe> {
        Some(Probe {
            port: PortName::Borrowed(self.port.or(first)?),
            check: self.kind.clone(),
        })
    }
}

impl fmt::Display for Check {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.kind {
            Ask::Http(path) => write!(f, "GET {path}")?,
            Ask::Tcp => f.write_str("a connection")?,
        }
        match self.port {
            Some(port) => write!(f, " at {port}"),
            None => Ok(()),
        }
    }
}

impl Nested for Check {
    fn leaves(&self, leaves: &mut Leaves) {
        let Self {
            port,
            kind,
            refused: _,
        } = self;
        match kind {
            Ask::Http(path) => leaves.value("", &format!("GET {path}")),
            Ask::Tcp => leaves.value("", &"a connection"),
        }
        leaves.optional("at", port);
    }
}

/// The program in the image that runs the health check from inside an instance. Public application images often have
/// none.
#[derive(Clone, Debug, PartialEq, Eq)]
#[lurus_macros::manual]
pub enum ProbeTool {
    /// `wget`, as in BusyBox. It runs the HTTP check of [`Service::readiness`](super::Service::readiness).
    Wget,
    /// `curl`. It runs the HTTP check of [`Service::readiness`](super::Service::readiness).
    Curl,
    /// A command in the image that exits with status 0 if the instance can serve requests. It is a list of words; no
    /// shell reads it.
    Command(Vec<Value>),
}

/// Time after the start in which failures do not count, because an application first connects to everything that it
/// needs.
const START_PERIOD: Duration = Duration::secs(30);

impl ProbeTool {
    /// Uses a command in the image.
    pub fn command<T: IntoValue>(words: impl IntoIterator<Item = T>) -> Self {
        Self::Command(words.into_iter().map(IntoValue::into_value).collect())
    }

    /// The command as the container runtime runs it; `at` gives `address:port` of a named port. `None` if there is no check that the
    /// tool can run.
    pub(super) fn health(
        &self,
        ready: Option<&Probe>,
        timeout: Duration,
        at: impl Fn(&PortName) -> String,
        resolve: impl FnMut(&Value) -> Text,
    ) -> Option<Health> {
        let url = || {
            let probe = ready?;
            match &probe.check {
                Ask::Http(path) => Some(format!("http://{}{path}", at(&probe.port))),
                Ask::Tcp => None,
            }
        };
        let command_with_url = |args: &[&str], url: String| -> Vec<Text> {
            let args = args.iter().map(|word| Text::from(*word));
            args.chain([Text::from(url)]).collect()
        };
        // The tool gives up first, and says why.
        let limit = timeout.as_secs().saturating_sub(1).max(1).to_string();
        let command = match self {
            Self::Wget => {
                command_with_url(&["wget", "-q", "-T", &limit, "-O", "/dev/null"], url()?)
            }
            Self::Curl => {
                command_with_url(&["curl", "-fsS", "-m", &limit, "-o", "/dev/null"], url()?)
            }
            Self::Command(args) => args.iter().map(resolve).collect(),
        };
        Some(Health {
            timeout,
            ..Health::command(command, START_PERIOD)
        })
    }

    /// The arguments that send these headers.
    pub(super) fn headers(&self, headers: &BTreeMap<String, String>) -> Vec<Text> {
        let sent = headers
            .iter()
            .filter(|_| matches!(self, Self::Wget | Self::Curl));
        let args =
            sent.flat_map(|(name, value)| ["--header".to_owned(), format!("{name}: {value}")]);
        args.map(Text::from).collect()
    }
}

impl fmt::Display for ProbeTool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Wget => f.write_str("wget"),
            Self::Curl => f.write_str("curl"),
            Self::Command(args) => join_words(args).fmt(f),
        }
    }
}

impl Nested for ProbeTool {
    fn leaves(&self, leaves: &mut Leaves) {
        match self {
            Self::Wget | Self::Curl => leaves.value("", self),
            Self::Command(args) => record_command(leaves, "command", args),
        }
    }
}
