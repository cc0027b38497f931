//! Requests the site from the operator's machine. Every other check runs on the hosts, and passes although no user gets through.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::net::{IpAddr, Ipv6Addr, UdpSocket};
use std::process::Command;

use lurus_spec::model::public::{bracketed, is_public};
use lurus_spec::plan::{ExternalClients, Member, Plan};

use crate::system::remote::parallel_map;
use crate::system::terminal::WARNING;

/// One instance of an edge, with the first of its domain names that has a route.
pub(crate) struct EdgeInstance<'p> {
    pub(crate) member: &'p Member,
    name: String,
    /// A path that the edge does not answer with its own 404. `None` if it serves only gRPC.
    path: Option<&'p str>,
    port: u16,
    /// The virtual IP addresses that lead to its edge.
    virtual_ips: Vec<IpAddr>,
    /// Otherwise it admits only some networks, or only the PROXY protocol.
    pub(crate) is_open: bool,
}

pub(crate) fn edge_instances(plan: &Plan) -> Vec<EdgeInstance<'_>> {
    let entrances = plan.members().filter_map(|(edge, member)| {
        let path = |name: &String| edge.site_paths.get(name).map(String::as_str);
        let sites = edge.sites.iter();
        let (name, port) = sites.min_by_key(|(name, _)| path(name).is_none())?;
        let mut openings = plan.ingress.iter();
        Some(EdgeInstance {
            member,
            virtual_ips: plan
                .floating_ips
                .iter()
                .filter(|one| one.group == edge.name)
                .map(|one| one.ip.addr().into())
                .collect(),
            name: name.replace('*', "www"),
            path: path(name),
            port: member.port(port)?.get(),
            is_open: !edge.needs_proxy_protocol
                && openings.any(|open| {
                    open.group == edge.name
                        && open.port == *port
                        && open.from == ExternalClients::Anyone
                }),
        })
    });
    entrances.collect()
}

enum ProbeResult {
    Status(u16),
    /// With curl's reason.
    None(String),
    Skipped(&'static str),
}

/// The lines about all entrances, except those on hosts that are down. It asks no DNS, which may still lead to another site.
pub(crate) fn report(plan: &Plan, is_down: impl Fn(&str) -> bool) -> String {
    let entrances = edge_instances(plan);
    let mut requests = BTreeMap::new();
    for edge_instance in entrances
        .iter()
        .filter(|one| !is_down(one.member.host.as_str()))
    {
        let named = plan.inventory.public_addresses(&edge_instance.member.host);
        let mut addresses = Vec::from_iter(named.iter().map(|public| public.ip));
        addresses.extend(
            edge_instance
                .virtual_ips
                .iter()
                .filter(|ip| named.is_empty() || is_public(**ip)),
        );
        if addresses.is_empty() {
            addresses.push(edge_instance.member.address.addr().into());
        }
        for ip in addresses {
            requests
                .entry((ip, edge_instance.port))
                .or_insert(edge_instance);
        }
    }
    let requests = Vec::from_iter(
        requests
            .into_iter()
            .map(|((ip, _), edge_instance)| (edge_instance, ip)),
    );
    let answers = parallel_map(&requests, |(edge_instance, ip)| request(edge_instance, *ip));
    let mut lines: Vec<((String, String), Vec<String>)> = Vec::new();
    for ((edge_instance, ip), answer) in requests.into_iter().zip(answers) {
        let url = format!(
            "https://{}{}",
            edge_instance.name,
            edge_instance.path.unwrap_or("/")
        );
        let sentence = sentence(&url, is_public(ip), &answer);
        match lines.iter_mut().find(|(known, _)| *known == sentence) {
            Some((_, addresses)) => addresses.push(ip.to_string()),
            None => lines.push((sentence, vec![ip.to_string()])),
        }
    }
    let lines = lines
        .into_iter()
        .map(|((start, end), addresses)| format!("{start} at {}{end}\n", addresses.join(", ")));
    Vec::from_iter(lines).concat()
}

/// What stands before and after the addresses.
fn sentence(url: &str, is_public: bool, answer: &ProbeResult) -> (String, String) {
    let warning = format!("{WARNING}warning:{WARNING:#} {url}");
    let unnamed = "for the internet, write `public` or `public_nat` of each host in spec/";
    match answer {
        ProbeResult::Status(status @ 500..) => {
            (format!("{warning} answers {status}"), String::new())
        }
        ProbeResult::Status(status) => {
            let end = if is_public {
                ""
            } else {
                ", on the private network"
            };
            (
                format!("from this machine: {url} answers {status}"),
                end.to_owned(),
            )
        }
        ProbeResult::None(why) => {
            let advice = if is_public {
                "if the edge runs, check the provider's firewall"
            } else {
                unnamed
            };
            (
                format!("{warning} cannot be reached from this machine"),
                format!(": {why}; {advice}"),
            )
        }
        ProbeResult::Skipped(why) => (
            format!("from this machine: {url} was not requested"),
            format!(", because {why}"),
        ),
    }
}

fn request(edge_instance: &EdgeInstance<'_>, ip: IpAddr) -> ProbeResult {
    let EdgeInstance { name, port, .. } = edge_instance;
    if !edge_instance.is_open {
        return ProbeResult::Skipped("the edge admits only some networks or proxies");
    }
    let Some(path) = edge_instance.path else {
        return ProbeResult::Skipped("the edge has only gRPC routes");
    };
    if ip.is_ipv6() && !has_route(ip) {
        return ProbeResult::Skipped("this machine has no IPv6 route there");
    }
    let mut curl = Command::new("curl");
    // A certificate that is still to come has its own warning, and the request carries nothing secret.
    curl.args(["--disable", "--silent", "--insecure", "--noproxy", "*"])
        .args(["--connect-timeout", "5", "--max-time", "10"])
        .args(["--output", "/dev/null", "--write-out", "%{http_code}"])
        .args(["--connect-to", &format!("::{}:", bracketed(ip))])
        .arg(format!("https://{name}:{port}{path}"));
    let ended = match curl.output() {
        Ok(ended) => ended,
        Err(error) if error.kind() == ErrorKind::NotFound => {
            return ProbeResult::Skipped("curl is not installed");
        }
        Err(_) => return ProbeResult::Skipped("curl does not start"),
    };
    match (
        String::from_utf8_lossy(&ended.stdout).parse(),
        ended.status.code(),
    ) {
        (Ok(status @ 100..), _) => ProbeResult::Status(status),
        (_, Some(7)) => ProbeResult::None(format!("no connection to port {port}")),
        (_, Some(28)) => ProbeResult::None(format!("port {port} does not answer")),
        (_, Some(35)) => ProbeResult::None("the TLS handshake fails".to_owned()),
        _ => ProbeResult::None(format!("curl ends with {}", ended.status)),
    }
}

/// Connecting a UDP socket sends nothing.
fn has_route(ipv6: IpAddr) -> bool {
    UdpSocket::bind((Ipv6Addr::UNSPECIFIED, 0))
        .and_then(|socket| socket.connect((ipv6, 443)))
        .is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::template::TEMPLATE;

    #[test]
    fn no_answer_is_no_success() {
        let mut plan = TEMPLATE.compiled[0].plans["hosts"].clone();
        let closed = std::net::TcpListener::bind("127.0.0.1:0")
            .unwrap()
            .local_addr()
            .unwrap();
        for member in plan
            .workloads
            .iter_mut()
            .flat_map(|group| &mut group.members)
        {
            member.address = "127.0.0.1".parse().unwrap();
            for port in &mut member.ports {
                port.port = closed.port().to_string().parse().unwrap();
            }
        }
        let message = report(&plan, |host| host != "node-1");
        let refused = "cannot be reached from this machine at 127.0.0.1: no connection";
        assert!(
            message.contains(refused) || message.contains("curl is not installed"),
            "{message}"
        );
        plan.ingress.clear();
        assert!(report(&plan, |_| false).contains("admits only some networks"));
    }
}
