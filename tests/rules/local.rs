//! The smallest clusters that the rules of `local` refuse.

use super::lowered;
use lurus_spec::model::Setting;
use lurus_spec::plan::{Plan, checked};
use lurus_spec::report::Origin;
use lurus_spec::{cidr, port};

/// Ports that cannot be published three times on one engine, and a stack of the name of the file that includes them all.
pub(crate) fn l0901() -> Plan {
    let plan = lowered::with("nats", |nats| {
        let ports = nats.members.iter_mut().flat_map(|member| &mut member.ports);
        for client in ports.filter(|port| &*port.name == "client") {
            client.port = port!(65_500);
        }
    });
    lowered::changed(plan, "etcd", |etcd| etcd.stack = checked("distributed"))
}

/// A local range inside that of the hosts, with room for too few members.
pub(crate) fn l0911() -> Plan {
    let mut plan = lowered::plan();
    let range = Setting::new(cidr!("10.0.1.0/29"), Origin::caller());
    plan.inventory = plan.inventory.with_local_range(checked("data"), range);
    plan
}
