//! The smallest clusters that the rules of `hosts` refuse.

use super::lowered;
use lurus_spec::plan::Plan;
use lurus_spec::prelude::*;

/// Operators who may come from every private address, so that none is left for the engines.
pub(crate) fn l0910() -> Plan {
    let mut plan = lowered::plan();
    plan.operators = vec![
        cidr!("10.0.0.0/8"),
        cidr!("172.16.0.0/12"),
        cidr!("192.168.0.0/16"),
    ];
    // Sketches run nothing.
    plan.declared_groups.clear();
    plan.workloads.clear();
    plan.flows.clear();
    plan.ingress.clear();
    plan.client_access.clear();
    plan.secrets.clear();
    plan
}
