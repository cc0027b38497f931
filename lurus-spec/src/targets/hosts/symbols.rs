//! What the symbols of a plan stand for on hosts.

use crate::literal::Name;
use crate::model::public::bracketed;
use crate::plan::{Index, Member, Symbol};
use crate::targets::hosts::bridge_network;
use crate::targets::referents::port;

pub(super) fn fill_symbol(index: &Index<'_>, member: &Member, symbol: &Symbol) -> String {
    let colocated = |workload: &Name, port: &str| index.local_member(workload, port, &member.host);
    let is_inside = || {
        let own = index.member(&member.name);
        own.is_some_and(|(workload, _)| bridge_network::uses_bridge(workload))
    };
    match symbol {
        Symbol::OwnName => member.name.as_str().to_owned(),
        Symbol::OwnIndex => member.index.to_string(),
        Symbol::OwnHost => member.host.as_str().to_owned(),
        Symbol::OwnBind if is_inside() => "0.0.0.0".to_owned(),
        Symbol::OwnAddress | Symbol::OwnIp | Symbol::OwnBind => member.address.to_string(),
        Symbol::IfPublic(before, after) => {
            let addresses = index.inventory.bound_addresses(&member.host).into_iter();
            addresses
                .flat_map(|ip| [before.clone(), bracketed(ip), after.clone()])
                .collect()
        }
        Symbol::OwnPort(name) => port(member, name),
        Symbol::FirstElse(first, others) => if member.index == 1 { first } else { others }.clone(),
        Symbol::Beside(workload, name) => {
            let colocated = colocated(workload, name);
            format!("{}:{}", colocated.address, port(colocated, name))
        }
        Symbol::BesideAddress(workload, name) => colocated(workload, name).address.to_string(),
        Symbol::BesidePort(workload, name) => port(colocated(workload, name), name),
        Symbol::EachBeside(workload, name) => index
            .serving_members(workload, name, &member.host)
            .iter()
            .map(|colocated| format!("{}:{}", colocated.address, port(colocated, name)))
            .collect::<Vec<_>>()
            .join(" "),
        Symbol::Outside(other, name)
        | Symbol::Inside(other, name)
        | Symbol::Lasting(other, name) => {
            let (_, other) = index.named(other);
            format!("{}:{}", other.address, port(other, name))
        }
        Symbol::Secret(_) | Symbol::SecretInUrl(_) => {
            unreachable!("a checked plan has secrets in variables only")
        }
    }
}
