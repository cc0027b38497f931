//! Certificates from the cluster's own CA, and how a running component takes a step of
//! [`Encryption`].
//!
//! In: what a component knows about its product. Out: which files its members need, never their content, and commands for a rollout.

use crate::literal::Name;
use crate::model::Encryption;
use crate::plan::{Cost, PortName};

/// What the members of a workload need to use TLS. Each finds its files in [`Tls::MOUNT`], readable
/// by every user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tls {
    /// The cost of a change of [`Tls::AUTHORITY`].
    pub trust: Cost,
    /// The certificate of each member; `None` for clients, which get no key.
    pub server_certificate: Option<ServerCertificate>,
}

/// The certificate of a member that serves TLS. It has every name by which the target reaches the member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServerCertificate {
    /// The cost of replacing [`Tls::CHAIN`] and [`Tls::KEY`].
    pub renewal_cost: Cost,
    /// Workloads that pass connections on without terminating TLS. Clients verify their names, so
    /// the certificate has these too.
    pub passthrough_proxies: Vec<Name>,
    /// Further names that the program asks for.
    pub names: Vec<String>,
    /// Whether members advertise each other's addresses. Clients verify those against the host name that they first connected to,
    /// so each certificate has the host names of all members.
    pub advertises_peers: bool,
    /// The TLS-only ports.
    pub ports: Vec<PortName>,
    /// Other ports that serve the certificate. After a renewal, these are verified as well as [`ServerCertificate::ports`].
    pub other_ports: Vec<(PortName, Handshake)>,
}

/// How a client starts TLS on a port.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Handshake {
    /// As soon as it has connected.
    Direct,
    /// After the server has sent one line of plaintext.
    AfterGreeting,
    /// By a request in this protocol, as `openssl s_client -starttls` names it.
    StartTls(&'static str),
}

impl Tls {
    /// Where members find the files.
    pub const MOUNT: &str = "/etc/cluster-tls";
    /// The CA certificates that members trust: one, or two during a CA rotation.
    pub const AUTHORITY: &str = "/etc/cluster-tls/ca.crt";
    /// The member's certificate, for servers and for clients.
    pub const CHAIN: &str = "/etc/cluster-tls/tls.crt";
    /// Its key.
    pub const KEY: &str = "/etc/cluster-tls/tls.key";
    /// The folder among the provided files with a folder for each member. No name of a description has a dot.
    pub const FOLDER: &str = "tls.d";

    /// For a program that only verifies others.
    pub fn client(trust: Cost) -> Self {
        Self {
            trust,
            server_certificate: None,
        }
    }

    /// For a program that serves no TLS, but authenticates with [`Tls::CHAIN`] and [`Tls::KEY`]. `renewal_cost` is the cost of replacing them.
    pub fn client_with_certificate(renewal_cost: Cost, trust: Cost) -> Self {
        let certificate = ServerCertificate {
            renewal_cost,
            passthrough_proxies: Vec::new(),
            names: Vec::new(),
            ports: Vec::new(),
            other_ports: Vec::new(),
            advertises_peers: false,
        };
        Self {
            trust,
            server_certificate: Some(certificate),
        }
    }

    /// Adds a port to [`ServerCertificate::other_ports`]. It changes nothing for a client.
    #[must_use]
    pub fn with_extra_port(mut self, port: impl Into<PortName>, handshake: Handshake) -> Self {
        if let Some(serves) = &mut self.server_certificate {
            serves.other_ports.push((port.into(), handshake));
        }
        self
    }
}

/// The state of a component that can serve TLS, and what it takes to get there from a neighbouring one.
///
/// Each step is a rolling restart of all members. The commands are for what they cannot change
/// alone. They run in members with the files of either state, and may be repeated.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EncryptionState {
    /// The state in this plan.
    pub state: Encryption,
    /// Before the first member leaves the state below.
    pub before_raising: Vec<MemberCommand>,
    /// Before the first member leaves the state above.
    pub before_lowering: Vec<MemberCommand>,
    /// Before [`Encryption::Required`]: each prints a line for every client that still connects
    /// without TLS, with its address and what else is known of it. Empty if the program cannot
    /// tell.
    pub plaintext_clients: Vec<MemberCommand>,
    /// Whether members refuse clients without a certificate. The rollout that turns this on updates the clients first.
    pub authenticates_clients: bool,
}

/// A command in a running member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberCommand {
    /// The member.
    pub member: Name,
    /// The command, word by word, without a shell.
    pub command: Vec<String>,
    /// For an image without a shell: finds the word that stands for [`MemberCommand::LOOKUP_PLACEHOLDER`]. If it finds none, nothing is left to do.
    pub lookup: Option<OutputLookup>,
}

/// A word in the output of a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutputLookup {
    /// The command, in the same member.
    pub command: Vec<String>,
    /// An extended regular expression for a whole line, whose first group is the word.
    pub line: String,
}

impl MemberCommand {
    /// The word of a command that its [`OutputLookup`] replaces.
    pub const LOOKUP_PLACEHOLDER: &str = "FOUND";

    /// A command that needs nothing looked up.
    pub fn new<T: Into<String>>(member: &Name, command: impl IntoIterator<Item = T>) -> Self {
        Self {
            member: member.clone(),
            command: command.into_iter().map(Into::into).collect(),
            lookup: None,
        }
    }
}
