//! Finds members that get other addresses. Input: the old and the new description. Output: the cost for each folder of a
//! host. This module must not depend on any product.

use std::collections::BTreeMap;

use lurus_spec::plan::{Cost, Platform as _};
use lurus_spec::settings::{NAME, Record};
use lurus_spec::targets::hosts::Hosts;

use crate::repo::description::Description;
use crate::repo::sync::Comparison;

/// The costs by folder of the host, and by member. Only the target `hosts` uses addresses from the description.
pub(super) fn move_costs(
    description: &Description,
    comparison: &Comparison,
) -> BTreeMap<String, BTreeMap<String, Cost>> {
    let of_cluster = description.compiled.iter().filter_map(|compiled| {
        let name = &compiled.name;
        let plan = compiled.plans.get(Hosts.name())?;
        let before = Record::parse(&comparison.old_text(&format!("{name}/{NAME}"))?);
        let moved = before
            .readdressing_steps(&compiled.record, plan)
            .into_iter();
        Some(moved.map(move |(host, members)| {
            let members = members.into_iter();
            let members = members.map(|(member, cost)| (member.to_string(), cost));
            (format!("{name}/{}/{host}", Hosts.name()), members.collect())
        }))
    });
    of_cluster.flatten().collect()
}
