//! Members that one pass of a move keeps on their former hosts.

use std::str::FromStr;

use super::moved::parse_address;
use super::resized::recorded_values;
use super::{Record, Subject};
use crate::component::Cluster;
use crate::literal::{HostName, Name};
use crate::model::{Host, HostRef, Setting};
use crate::report::Origin;

/// The option of its component that names the host of a held member.
pub(super) fn pin_option(member: &Name) -> String {
    format!("{member}_still_on")
}

/// The host on which a pass keeps this member.
pub fn pinned_host<'r>(record: &'r Record, component: &Name, member: &Name) -> Option<&'r str> {
    record.single_value(
        &Subject::Component(component.to_string()),
        &pin_option(member),
    )
}

/// Keeps a member on a host, which returns to the inventory if it has left.
pub fn pin_member(cluster: &mut Cluster, component: &Name, member: &Name, host: &Host) {
    let inventory = &mut cluster.inventory;
    if inventory.host_named(&host.name).is_none() {
        inventory.add_host(host.clone());
    }
    // Handles are constants in descriptions, and a command makes only a few.
    let handle = HostRef::new(host.name.to_string().leak());
    let pinned = cluster.pinned_members.entry(component.clone());
    pinned.or_default().insert(member.clone(), handle);
    cluster.is_variant = true;
}

/// A host as a record has it.
pub fn recorded_host(record: &Record, name: &HostName) -> Option<Host> {
    fn all<T: FromStr>(record: &Record, host: &Subject, option: &str) -> Vec<Setting<T>> {
        let values = recorded_values(record, host, option).into_iter();
        let values = values.filter_map(|value| value.parse().ok());
        Vec::from_iter(values.map(|value| Setting::new(value, Origin::caller())))
    }
    let subject = &Subject::Host(name.to_string());
    let mut host = Host {
        disk_kind: all(record, subject, "disk_kind").pop(),
        zone: all(record, subject, "zone").pop().map(|zone| zone.value),
        public: all(record, subject, "public").pop(),
        ssh_address: all(record, subject, "ssh_address").pop(),
        ssh_user: all(record, subject, "ssh_user").pop(),
        ssh_port: all(record, subject, "ssh_port").pop(),
        open_ports: all(record, subject, "open_ports"),
        ..Host::new(
            name.clone(),
            all(record, subject, "cores").pop()?.value,
            all(record, subject, "memory").pop()?.value,
            all(record, subject, "disk").pop()?.value,
        )
    };
    for address in recorded_values(record, subject, "address") {
        let (ip, network) = parse_address(address)?;
        host = host.at(network.parse().ok()?, ip);
    }
    Some(host)
}
