//! `[hosts.<name>]`
//!
//! In: one table per host. Out: hosts with their addresses and their size, which is either written as numbers or taken
//! from the catalogue of instance types. This module does not check whether addresses are inside their networks.

use lurus_literal::{
    DiskKind, HostName, Ip, Name, OpenPort, Port, PublicIpv6, Size, SshAddress, SshUser,
};
use lurus_report::{Diagnostic, nearest};
use toml::de::DeValue;

use crate::instance;
use crate::parse::{Entry, Located, display_key};
use crate::site::Host;
use crate::table_reader::{Hint, Key, TableReader, optional, required, required_without};

const ADDRESSES: Key = required("addresses", "addresses = { data = \"10.0.1.11\" }");
const INSTANCE: Key = optional("instance", "instance = \"ecs.r7.xlarge\"");
const CORES: Key = required_without("instance", INSTANCE_ALTERNATIVE, "cores", "cores = 4");
const MEMORY: Key = required_without(
    "instance",
    INSTANCE_ALTERNATIVE,
    "memory",
    "memory = \"16GiB\"",
);
const DISK: Key = required("disk", "disk = \"100GiB\"");
const DISK_KIND: Key = optional("disk_kind", "disk_kind = \"ssd\"");
const ZONE: Key = optional("zone", "zone = \"a\"");
const PUBLIC: Key = optional("public", "public = \"203.0.113.7\"");
const PUBLIC_IPV6: Key = optional("public_ipv6", "public_ipv6 = \"2001:db8:1::1\"");
const PUBLIC_NAT: Key = optional("public_nat", "public_nat = \"203.0.113.7\"");
const SSH_ADDRESS: Key = optional("ssh_address", "ssh_address = \"203.0.113.7\"");
const SSH_USER: Key = optional("ssh_user", "ssh_user = \"admin\"");
const SSH_PORT: Key = optional("ssh_port", "ssh_port = 2222");
const OPEN_PORTS: Key = optional("open_ports", "open_ports = [\"8080/tcp\", \"51820/udp\"]");

const HINTS: [Hint; 5] = [
    (
        &[
            "ssh",
            "ssh_host",
            "host",
            "hostname",
            "user",
            "username",
            "port",
            "ansible_host",
            "ansible_user",
            "ansible_port",
        ],
        "write `ssh_address = \"203.0.113.7\"`, `ssh_user = \"admin\"` or `ssh_port = 2222`; keys and jump hosts belong in ~/.ssh/config",
    ),
    (
        &["public_ip", "public_address", "external_ip"],
        "write `public = \"203.0.113.7\"`",
    ),
    (
        &["ipv6", "public6", "public_v6"],
        "write `public_ipv6 = \"2001:db8:1::1\"`",
    ),
    (
        &["nat", "elastic_ip"],
        "write `public_nat = \"203.0.113.7\"`",
    ),
    (
        &["ports", "firewall"],
        "write `open_ports = [\"8080/tcp\"]` for ports of other programs that the firewall must leave open",
    ),
];

/// The alternative to writing the cores and the memory of a host.
const INSTANCE_ALTERNATIVE: &str =
    "`instance = \"ecs.r7.xlarge\"` in place of `cores` and `memory`";

/// The cores and the memory of a host, and the instance type that determines both, if there is one.
#[derive(Default)]
struct HostSize {
    cores: Option<Located<u32>>,
    memory: Option<Located<String>>,
    instance: Option<Located<String>>,
}

impl TableReader<'_> {
    pub(crate) fn read_hosts(&mut self, hosts: &Entry<'_>, declared: &[&str]) -> Vec<Host> {
        let Some(table) = self.read_table(hosts, "[hosts.node-1]") else {
            return Vec::new();
        };
        let entries = self.source.entries(table).into_iter();
        let hosts = entries.filter_map(|entry| self.read_host(&entry, declared));
        hosts.collect()
    }

    fn read_host(&mut self, entry: &Entry<'_>, declared: &[&str]) -> Option<Host> {
        let name = self.read_name::<HostName>(entry);
        if entry.key == "all" {
            let title = "a host cannot be called `all`";
            let label = "`hosts::ALL` is the list of all hosts";
            let help = "write another name, such as `node-1`";
            self.report_error(&entry.key_origin, title, label, help);
        }
        let what = format!("host {}", display_key(entry.key));
        let [
            addresses,
            instance,
            cores,
            memory,
            disk,
            disk_kind,
            zone,
            public,
            public_ipv6,
            public_nat,
            ssh_address,
            ssh_user,
            ssh_port,
            open_ports,
        ] = self.read_fields(
            entry,
            &what,
            "[hosts.node-1]",
            [
                ADDRESSES,
                INSTANCE,
                CORES,
                MEMORY,
                DISK,
                DISK_KIND,
                ZONE,
                PUBLIC,
                PUBLIC_IPV6,
                PUBLIC_NAT,
                SSH_ADDRESS,
                SSH_USER,
                SSH_PORT,
                OPEN_PORTS,
            ],
            &HINTS,
        )?;
        let addresses = addresses.and_then(|field| self.read_addresses(&field, &what, declared));
        let given = match instance {
            Some(field) => self.read_instance(&field, &what, [cores, memory]),
            None => HostSize {
                cores: cores.and_then(|field| self.read_cores(&field, &what)),
                memory: memory
                    .and_then(|field| self.read_text::<Size>(&field, &what, MEMORY.example)),
                instance: None,
            },
        };
        let disk = disk.and_then(|field| self.read_text::<Size>(&field, &what, DISK.example));
        let disk_kind = disk_kind
            .and_then(|field| self.read_text::<DiskKind>(&field, &what, DISK_KIND.example));
        let zone = zone.and_then(|field| self.read_text::<Name>(&field, &what, ZONE.example));
        let public = public.and_then(|field| self.read_public_address(&field, &what));
        let public_ipv6 = public_ipv6
            .and_then(|field| self.read_text::<PublicIpv6>(&field, &what, PUBLIC_IPV6.example));
        let public_nat =
            public_nat.and_then(|field| self.read_text::<Ip>(&field, &what, PUBLIC_NAT.example));
        let ssh_address = ssh_address
            .and_then(|field| self.read_text::<SshAddress>(&field, &what, SSH_ADDRESS.example));
        let ssh_user =
            ssh_user.and_then(|field| self.read_text::<SshUser>(&field, &what, SSH_USER.example));
        let ssh_port = ssh_port.and_then(|field| self.read_ssh_port(&field, &what));
        let open_ports = open_ports.map_or_default(|field| self.read_open_ports(&field, &what));
        Some(Host {
            name: name?,
            addresses: addresses?,
            cores: given.cores?,
            memory: given.memory?,
            instance: given.instance,
            disk: disk?,
            disk_kind,
            zone,
            public,
            public_ipv6,
            public_nat,
            ssh_address,
            ssh_user,
            ssh_port,
            open_ports,
        })
    }

    fn read_public_address(&mut self, field: &Entry<'_>, what: &str) -> Option<Located<String>> {
        if let DeValue::String(text) = field.value
            && let Ok(address) = text.parse::<PublicIpv6>()
        {
            let title = format!("`public` of {what} takes an IPv4 address");
            let help = format!("write `public_ipv6 = \"{address}\"`");
            self.report_error(&field.value_origin, title, "", help);
            return None;
        }
        self.read_text::<Ip>(field, what, PUBLIC.example)
    }

    fn read_ssh_port(&mut self, field: &Entry<'_>, what: &str) -> Option<Located<String>> {
        let DeValue::Integer(number) = field.value else {
            self.report_wrong_type(field, what, "a whole number", SSH_PORT.example);
            return None;
        };
        let port = u16::from_str_radix(number.as_str(), number.radix()).ok();
        let port = port.and_then(|port| Port::new(port).ok());
        if port.is_none() {
            let title = format!("{what} cannot have the ssh port {number}");
            let help = format!(
                "write a number from 1 to 65535, as in `{}`",
                SSH_PORT.example
            );
            self.report_error(&field.value_origin, title, "", help);
        }
        Some(field.located(port?.to_string()))
    }

    fn read_open_ports(&mut self, field: &Entry<'_>, what: &str) -> Vec<Located<String>> {
        let Some(items) = self.source.items(field) else {
            self.report_wrong_type(field, what, "an array", OPEN_PORTS.example);
            return Vec::new();
        };
        let port = |item| self.read_text::<OpenPort>(item, what, OPEN_PORTS.example);
        items.iter().filter_map(port).collect()
    }

    /// Looks up the size of an instance type. A host that also has `cores` or `memory` is a mistake, even if the values
    /// match.
    fn read_instance(
        &mut self,
        field: &Entry<'_>,
        what: &str,
        besides: [Option<Entry<'_>>; 2],
    ) -> HostSize {
        let DeValue::String(text) = field.value else {
            self.report_wrong_type(field, what, "a string", INSTANCE.example);
            return HostSize::default();
        };
        let Some(found) = instance::find_by_name(text) else {
            self.unknown_instance(field, text);
            return HostSize::default();
        };
        let cores = found.cores;
        let memory = format!("{}GiB", found.memory_gib);
        if besides.iter().any(Option::is_some) {
            let title = format!("the size of {what} is given twice");
            let mut finding = Diagnostic::error(None, title);
            for field in besides.iter().flatten() {
                finding = finding.primary(field.key_origin.clone(), "");
            }
            let has = format!("has {cores} cores and {memory}");
            let finding = finding.secondary(field.value_origin.clone(), has);
            let help = "remove either `cores` and `memory`, or `instance`";
            self.findings.push(finding.help(help));
        }
        HostSize {
            cores: Some(field.located(cores)),
            memory: Some(field.located(memory)),
            instance: Some(field.located(found.name.to_owned())),
        }
    }

    fn unknown_instance(&mut self, field: &Entry<'_>, text: &str) {
        let title = format!("`{}` is not a known instance type", display_key(text));
        let size = "write its `cores` and `memory`";
        // A similar name of another family is another machine, perhaps with another CPU architecture.
        let family = text.rsplit_once('.').map(|(family, _)| family);
        let same = instance::names()
            .filter(|name| family.is_none_or(|family| name.starts_with(&format!("{family}."))));
        let help = match nearest(&display_key(text), same) {
            Some(near) => format!("did you mean `{near}`? for another type, {size}"),
            None => format!("{size} instead"),
        };
        self.report_error(&field.value_origin, title, "", help);
    }

    fn read_addresses(
        &mut self,
        field: &Entry<'_>,
        what: &str,
        declared: &[&str],
    ) -> Option<Vec<(String, Located<String>)>> {
        let table = self.read_table(field, ADDRESSES.example)?;
        let entries = self.source.entries(table);
        let address = |entry: &Entry<'_>| {
            let network = display_key(entry.key);
            if !declared.contains(&entry.key) {
                let title =
                    format!("{what} has an address on network {network}, which is not declared");
                let help = match nearest(entry.key, declared.iter().copied()) {
                    Some(near) => format!("write `{near}`, or declare `[networks.{network}]`"),
                    None => {
                        format!("declare `[networks.{network}]` with its `cidr`")
                    }
                };
                self.report_error(&entry.key_origin, title, "", help);
            }
            let ip = self.read_text::<Ip>(entry, what, &format!("{network} = \"10.0.1.11\""));
            Some((entry.key.to_owned(), ip?))
        };
        Some(entries.iter().filter_map(address).collect())
    }

    fn read_cores(&mut self, field: &Entry<'_>, what: &str) -> Option<Located<u32>> {
        let DeValue::Integer(number) = field.value else {
            self.report_wrong_type(field, what, "a whole number", CORES.example);
            return None;
        };
        match u32::from_str_radix(number.as_str(), number.radix()) {
            Ok(value) if value > 0 => Some(field.located(value)),
            Ok(_) | Err(_) => {
                let title = format!("{what} cannot have {number} cores");
                let help = format!("write a number of at least 1, as in `{}`", CORES.example);
                self.report_error(&field.value_origin, title, "", help);
                None
            }
        }
    }
}
