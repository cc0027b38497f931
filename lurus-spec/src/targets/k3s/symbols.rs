//! The value of each symbol: in a file of one member, and in the template that all pods of a group share.
//!
//! In: texts with placeholders. Out: texts as Kubernetes reads them. Variables and commands are in one template for the whole
//! group, so a value that differs between members is a reference to a variable that Kubernetes sets in each pod. A file that
//! differs is written once for each member.

use std::collections::{BTreeMap, BTreeSet};

use crate::literal::{Ip, Name};
use crate::model::Identity;
use crate::plan::{Index, Member, Piece, Plan, SecretEncoding, Symbol, Text, Workload};
use crate::targets::k3s::address::{
    any_member_service, fixed_addresses, has_fixed_addresses, is_deployment, member_address,
    pod_name, service_fqdn,
};
use crate::targets::referents::port;

/// The variable with the name of the pod, which is also the member's name. This name and the next three get the reserved
/// prefix.
pub(super) const POD_NAME_VARIABLE: &str = "NAME";
/// The variable with the number of the pod in its group.
pub(super) const POD_INDEX_VARIABLE: &str = "INDEX";
/// The variable with the name of the host that carries the pod.
pub(super) const NODE_NAME_VARIABLE: &str = "HOST";
/// The variable with the address of the pod.
pub(super) const POD_IP_VARIABLE: &str = "IP";

/// The label with the number of a pod in its group.
pub(super) const POD_INDEX_LABEL: &str = "apps.kubernetes.io/pod-index";

/// A plan, with the values that are computed once for all of it.
pub(super) struct SymbolResolver<'a> {
    pub(super) plan: &'a Plan,
    pub(super) index: Index<'a>,
    pub(super) fixed_addresses: BTreeMap<Name, Ip>,
    /// The Job of each migration that has been rendered, by its group.
    pub(super) migrations: BTreeMap<Name, String>,
}

/// Text that one template for all pods of a group can hold, with the variables that it refers to.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Templated {
    pub(super) text: String,
    pub(super) references: BTreeSet<Reference>,
}

/// A variable that Kubernetes sets in each pod.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Reference {
    /// From the pod itself: the variable, and the field.
    Field(&'static str, String),
    /// From a secret: the key.
    Secret(String),
}

impl Reference {
    pub(super) fn variable(&self, cluster: Identity<'_>) -> String {
        let reserved = cluster.reserved_env_prefix();
        match self {
            Self::Field(name, _) => format!("{reserved}{name}"),
            Self::Secret(key) => format!("{reserved}SECRET_{key}"),
        }
    }
}

impl<'a> SymbolResolver<'a> {
    pub(super) fn of(plan: &'a Plan) -> Self {
        Self {
            plan,
            index: Index::of(plan),
            fixed_addresses: fixed_addresses(plan).addresses,
            migrations: BTreeMap::new(),
        }
    }

    /// The value of a symbol in a file that one member reads.
    pub(super) fn resolve_in_file(
        &self,
        workload: &Workload,
        member: &Member,
        symbol: &Symbol,
    ) -> String {
        let cluster = self.plan.identity();
        match symbol {
            Symbol::OwnName => member.name.to_string(),
            Symbol::OwnIndex => member.index.to_string(),
            Symbol::OwnHost => member.host.to_string(),
            // Only its own health check names it.
            Symbol::OwnAddress if is_deployment(self.plan, workload) => "127.0.0.1".to_owned(),
            Symbol::OwnAddress => member_address(cluster, &workload.name, member),
            Symbol::OwnIp if member.is_host_bound => member.address.to_string(),
            Symbol::OwnIp => self
                .fixed_addresses
                .get(&member.name)
                .expect("a workload that names its own IP asks for a stable address")
                .to_string(),
            Symbol::OwnBind => "0.0.0.0".to_owned(),
            Symbol::IfPublic(..) => String::new(),
            Symbol::OwnPort(name) => port(member, name),
            Symbol::FirstElse(first, others) => {
                if member.index == 1 { first } else { others }.clone()
            }
            Symbol::Beside(other, name) => {
                let address = self.colocated_address(workload, member, other, name);
                format!("{address}:{}", self.port_of(other, name))
            }
            Symbol::BesideAddress(other, name) => {
                self.colocated_address(workload, member, other, name)
            }
            Symbol::BesidePort(other, name) => self.port_of(other, name),
            Symbol::EachBeside(other, name) => {
                let service = service_fqdn(cluster, &any_member_service(other));
                format!("{service}:{}", self.port_of(other, name))
            }
            Symbol::Outside(other, name) | Symbol::Inside(other, name) => {
                let (of, other) = self.index.named(other);
                let address = member_address(cluster, &of.name, other);
                format!("{address}:{}", port(other, name))
            }
            Symbol::Lasting(other, name) => {
                let (of, other) = self.index.named(other);
                let address = if has_fixed_addresses(of) {
                    service_fqdn(cluster, &pod_name(of, other))
                } else {
                    member_address(cluster, &of.name, other)
                };
                format!("{address}:{}", port(other, name))
            }
            Symbol::Secret(_) | Symbol::SecretInUrl(_) => {
                unreachable!("a checked plan has secrets in variables only")
            }
        }
    }

    /// Text of a variable or a command, for these members of a workload. `None` if they need different texts, and no variable
    /// of Kubernetes has the difference.
    pub(super) fn templated(
        &self,
        workload: &Workload,
        members: &[Member],
        text: &Text,
    ) -> Option<Templated> {
        let mut out = Templated::default();
        for piece in text.pieces() {
            match piece {
                Piece::Literal(literal) => out.text += &literal.replace('$', "$$"),
                Piece::Placeholder(symbol) => self.template(workload, members, symbol, &mut out)?,
            }
        }
        Some(out)
    }

    fn template(
        &self,
        workload: &Workload,
        members: &[Member],
        symbol: &Symbol,
        out: &mut Templated,
    ) -> Option<()> {
        let cluster = self.plan.identity();
        let refer = |out: &mut Templated, reference: Reference| {
            out.text += &format!("$({})", reference.variable(cluster));
            out.references.insert(reference);
        };
        let field = |variable, field: &str| Reference::Field(variable, field.to_owned());
        let index = || {
            field(
                POD_INDEX_VARIABLE,
                &format!("metadata.labels['{POD_INDEX_LABEL}']"),
            )
        };
        let of_hosts = workload.is_per_host();
        let several = members.len() > 1;
        // Pods of a StatefulSet have the names of their members; pods of per-host agents do not.
        let numbered = several && !of_hosts;
        let named_after_hosts = || {
            let mut members = members.iter();
            members
                .all(|member| member.name.as_str() == format!("{}-{}", workload.name, member.host))
        };
        match symbol {
            Symbol::Secret(secret) => {
                refer(out, Reference::Secret(secret.env_name().to_string()));
            }
            Symbol::SecretInUrl(secret) => {
                let variable = SecretEncoding::InUrl.variable(secret);
                refer(out, Reference::Secret(variable.to_string()));
            }
            Symbol::OwnHost => refer(out, field(NODE_NAME_VARIABLE, "spec.nodeName")),
            Symbol::OwnIp => refer(out, field(POD_IP_VARIABLE, "status.podIP")),
            Symbol::OwnAddress if several && of_hosts => {
                refer(out, field(POD_IP_VARIABLE, "status.podIP"))
            }
            Symbol::OwnName if several && of_hosts && named_after_hosts() => {
                out.text += &format!("{}-", workload.name);
                refer(out, field(NODE_NAME_VARIABLE, "spec.nodeName"));
            }
            Symbol::OwnName if numbered => refer(out, field(POD_NAME_VARIABLE, "metadata.name")),
            Symbol::OwnIndex if numbered => refer(out, index()),
            Symbol::OwnAddress if numbered => {
                refer(out, field(POD_NAME_VARIABLE, "metadata.name"));
                let service = service_fqdn(cluster, workload.name.as_str());
                out.text += &format!(".{service}");
            }
            Symbol::Beside(other, _) | Symbol::BesideAddress(other, _)
                if numbered && self.is_of_same_component(workload, other) =>
            {
                // One text fits all members only if the n-th member is on the same host as the n-th of the other group.
                let colocated = |member: &Member| self.index.member_on_host(other, &member.host);
                let in_step = members.iter().all(|member| {
                    let colocated = colocated(member).filter(|colocated| !colocated.is_host_bound);
                    colocated.is_some_and(|colocated| colocated.index == member.index)
                });
                if !in_step {
                    return None;
                }
                out.text += &format!("{other}-");
                refer(out, index());
                out.text += &format!(".{}", service_fqdn(cluster, other.as_str()));
                if let Symbol::Beside(_, name) = symbol {
                    out.text += &format!(":{}", self.port_of(other, name));
                }
            }
            Symbol::OwnName
            | Symbol::OwnIndex
            | Symbol::OwnAddress
            | Symbol::OwnBind
            | Symbol::IfPublic(..)
            | Symbol::OwnPort(_)
            | Symbol::FirstElse(..)
            | Symbol::Beside(..)
            | Symbol::BesideAddress(..)
            | Symbol::BesidePort(..)
            | Symbol::EachBeside(..)
            | Symbol::Outside(..)
            | Symbol::Inside(..)
            | Symbol::Lasting(..) => {
                let of = |member| self.resolve_in_file(workload, member, symbol);
                let texts: BTreeSet<String> = members.iter().map(of).collect();
                let mut texts = texts.into_iter();
                let (Some(text), None) = (texts.next(), texts.next()) else {
                    return None;
                };
                out.text += &text.replace('$', "$$");
            }
        }
        Some(())
    }

    /// A word of a health check command that runs inside a pod. Only variables with a value in the template are set there.
    /// `None` if the word needs a value that differs between members.
    pub(super) fn resolve_probe_arg(
        &self,
        workload: &Workload,
        members: &[Member],
        text: &Text,
    ) -> Option<String> {
        let mut out = String::new();
        for piece in text.pieces() {
            match piece {
                Piece::Literal(literal) => out += &literal.replace('$', "$$"),
                // Programs listen on all addresses of the pod.
                Piece::Placeholder(Symbol::OwnAddress | Symbol::OwnIp) => out += "127.0.0.1",
                Piece::Placeholder(symbol) => {
                    let mut templated = Templated::default();
                    self.template(workload, members, symbol, &mut templated)?;
                    if !templated.references.is_empty() {
                        return None;
                    }
                    out += &templated.text;
                }
            }
        }
        Some(out)
    }

    /// The address of another workload's member on the same host. If both belong to one component, it is exactly that member.
    /// Otherwise any member of the other component will do.
    fn colocated_address(
        &self,
        workload: &Workload,
        member: &Member,
        other: &Name,
        port: &str,
    ) -> String {
        let cluster = self.plan.identity();
        if !self.is_of_same_component(workload, other) {
            return service_fqdn(cluster, &any_member_service(other));
        }
        member_address(
            cluster,
            other,
            self.index.local_member(other, port, &member.host),
        )
    }

    pub(super) fn is_of_same_component(&self, workload: &Workload, other: &Name) -> bool {
        let other = self.plan.workload(other);
        other.is_some_and(|other| other.component == workload.component)
    }

    fn port_of(&self, workload: &Name, name: &str) -> String {
        let workload = self.plan.workload(workload);
        let first = workload.and_then(|workload| workload.members.first());
        let first = first.expect("a checked plan refers to workloads that exist");
        port(first, name)
    }
}

/// The symbols in a workload's variables and commands.
pub(super) fn template_symbols(workload: &Workload) -> BTreeSet<&Symbol> {
    let texts = workload.arguments().chain(workload.env.values());
    texts.flat_map(Text::placeholders).collect()
}

/// The symbols in a workload's files.
pub(super) fn file_symbols(workload: &Workload) -> BTreeSet<Symbol> {
    let files = workload.all_config().flat_map(|dir| &dir.files);
    files.flat_map(|file| file.body.placeholders()).collect()
}
