//! Verifies a renewal: compares the certificate that each TLS port serves with the member's file.
//!
//! In: a member and its target. Out: shell lines that call the functions of `served.sh`.

use lurus_spec::plan::{Content, Handshake, Kind, Member, Plan};
use lurus_spec::targets::CertificateHolder;
use lurus_spec::targets::hosts::shell_line;
use lurus_spec::targets::k3s::K3s;

use crate::system::target::On;

/// How many seconds a port may take: some programs act on a reload signal only in their next loop.
const RELOAD_TIMEOUT: &str = "90";

/// For each TLS port of a member, the line that waits until it serves the member's certificate.
pub(crate) fn lines(
    on: On,
    plan: &Plan,
    holder: &CertificateHolder<'_>,
    member: &Member,
) -> Vec<String> {
    let serves = holder.tls.server_certificate.as_ref();
    let Some(serves) = serves.filter(|_| holder.workload.kind == Kind::Service) else {
        return Vec::new();
    };
    let file = format!(
        "generated/{}/{}/{}",
        plan.folder,
        holder.folder,
        Content::CHAIN
    );
    let direct = serves
        .ports
        .iter()
        .map(|name| (name.clone(), Handshake::Direct));
    let ports = direct.chain(serves.other_ports.iter().cloned());
    let lines = ports.filter_map(|(name, handshake)| {
        let port = member.port(&name)?.to_string();
        let kind = match handshake {
            Handshake::Direct => "direct",
            Handshake::AfterGreeting => "greeting",
            Handshake::StartTls(protocol) => protocol,
        };
        let from = match on {
            On::Local => format!("from_bridge {}", container(plan, member)),
            On::Hosts => shell_line(&[
                "from_host",
                member.host.as_str(),
                &member.address.to_string(),
            ]),
            On::K3s => shell_line(&[
                "from_forward",
                &K3s::port_forward_command(plan, holder.workload, member),
            ]),
        };
        let what = [
            "serves_certificate",
            RELOAD_TIMEOUT,
            member.name.as_str(),
            &file,
            &port,
            kind,
        ];
        Some(format!("{} {from}", shell_line(&what)))
    });
    lines.collect()
}

/// The line that prints the address of a member on `local`, or nothing if this machine has no route to it.
pub(crate) fn local_address(plan: &Plan, member: &Member) -> String {
    format!("bridge_address {}", container(plan, member))
}

/// The names that Compose gives to a member's container and to its network.
fn container(plan: &Plan, member: &Member) -> String {
    let project = plan.identity().project();
    shell_line(&[
        &format!("{project}-{}-1", member.name),
        &format!("{project}_{}", member.network),
    ])
}

#[cfg(test)]
mod tests;
