//! The values of a service's options.
//!
//! Input: the arguments of the setters. Output: values that print themselves for the runbook and for `diff`.

use std::fmt;

use crate::component::{EndpointRef, Value, Whereabouts};
use crate::literal::{EnvName, Input, Port, Refusal, SecretName};
use crate::model::leaves::{Leaves, Nested};
use crate::model::{ChangeCost, OptionCost};

/// An environment variable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Variable {
    /// Its name.
    pub name: EnvName,
    /// Its value.
    pub value: Value,
}

/// A variable that carries a secret of the service itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceSecret {
    /// The variable.
    pub name: EnvName,
    /// The end of the secret's name.
    pub suffix: SecretName,
}

/// A port with its name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamedPort {
    /// Its name in the service.
    pub name: &'static str,
    /// Its number for the first instance on a host.
    pub port: Port,
}

/// Where a service serves its metrics.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct MetricsEndpoint {
    /// `None` for its first port.
    pub(super) port: Option<&'static str>,
    pub(super) path: &'static str,
}

/// A system outside the cluster that a service calls.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExternalDependency {
    /// Its name, address or network.
    pub to: Whereabouts,
    /// Its port.
    pub port: Port,
}

/// The maximum number of connections from one instance to an endpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pool {
    /// The endpoint.
    pub endpoint: EndpointRef,
    /// The maximum number of connections.
    pub connections: u32,
}

/// The kind of Redis that the client library of a service supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[lurus_macros::manual]
pub enum RedisClient {
    /// A single server. The client sends it every command; a node of a cluster would answer most of them with `MOVED`.
    Single,
    /// A cluster. The client asks which node has a key; a single server would answer that with an error.
    Cluster,
}

/// The protocol of the endpoints that it can use.
impl fmt::Display for RedisClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Single => "redis",
            Self::Cluster => "redis-cluster",
        })
    }
}

/// The series that a service exports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Series {
    pub(super) exporter: &'static str,
    pub(super) lines: &'static str,
}

/// The types that a series can have.
const SERIES_TYPES: [&str; 5] = ["counter", "gauge", "histogram", "summary", "untyped"];

impl Series {
    /// The listed series, or the first line that is not a valid series or not in its place.
    pub(super) fn parse(exporter: &'static str, lines: &'static str) -> Input<Self> {
        let mut last = "";
        for line in lines.lines() {
            let fields: Vec<&str> = line.split('\t').collect();
            let why = match fields[..] {
                [name, kind, _] if !name.is_empty() && SERIES_TYPES.contains(&kind) => {
                    if last <= name {
                        last = name;
                        continue;
                    }
                    format!(
                        "series are sorted by name: move this line before that of `{}`",
                        last.escape_debug()
                    )
                }
                _ => format!(
                    "`{}` is not a series: write its name, its type (one of {}) and its labels, separated by tabs, with commas between the labels",
                    line.escape_debug(),
                    SERIES_TYPES.join(", ")
                ),
            };
            let text = line.to_owned();
            return Input::Refused(Refusal { text, why });
        }
        Input::Valid(Self { exporter, lines })
    }
}

impl fmt::Display for Variable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let one_line = format!("{:#}", self.value).replace('\n', "\\n");
        write!(f, "{}={one_line}", self.name)
    }
}

impl Nested for Variable {
    fn leaves(&self, leaves: &mut Leaves) {
        let Self { name, value } = self;
        leaves.key(name);
        value.leaves(leaves);
    }
}

impl fmt::Display for ServiceSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={{secret …-{}}}", self.name, self.suffix)
    }
}

/// What it costs to use another secret: it has a value of its own, also if only its name is new. The values are what [`ServiceSecret`]
/// prints. Another variable with the same secret is only a new container.
pub(super) fn change_cost(
    option: &str,
    before: Option<&str>,
    after: Option<&str>,
) -> Option<ChangeCost> {
    let (_, before) = before?.split_once('=')?;
    let (_, after) = after?.split_once('=')?;
    (option == "secret" && before != after).then_some(ChangeCost {
        cost: OptionCost::DataDanger,
        warning: Some(
            "a renamed secret gets a new value, which cannot read what was encrypted with the old one; to keep the old value, first write the new name before the `=` of its line in the cluster's `.env`, then run `cargo xtask secrets`",
        ),
    })
}

impl fmt::Display for NamedPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.name, self.port)
    }
}

impl fmt::Display for MetricsEndpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.path)?;
        self.port
            .iter()
            .try_for_each(|port| write!(f, " at {port}"))
    }
}

impl fmt::Display for ExternalDependency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.to, self.port)
    }
}

impl fmt::Display for Pool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.endpoint, self.connections)
    }
}

impl fmt::Display for Series {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {}", self.lines.lines().count(), self.exporter)
    }
}

impl Nested for Series {
    fn leaves(&self, leaves: &mut Leaves) {
        let Self { exporter, lines } = self;
        leaves.value("", exporter);
        for line in lines.lines() {
            leaves.item("line", &line);
        }
    }
}
