//! Members whose address changes. In: the old record and the new plan. Out: the steps for each such member.

use std::collections::BTreeMap;

use super::{Record, Subject};
use crate::literal::{HostName, Ip, Name};
use crate::localization::Words;
use crate::plan::{Cost, Member, Plan, StoredPeers, Workload};

/// An address of a host, as the record has it.
pub(super) fn format_address(ip: Ip, network: &str) -> String {
    format!("{ip} on {network}")
}

pub(super) fn parse_address(text: &str) -> Option<(Ip, &str)> {
    let (ip, network) = text.split_once(" on ")?;
    Some((ip.parse().ok()?, network))
}

impl Record {
    /// The steps for changing member addresses, by host and member, if their peers have the old ones on disk.
    ///
    /// `self` is the old description, `new` the one of the plan. Only hosts that existed before are compared.
    pub fn readdressing_steps(
        &self,
        new: &Self,
        plan: &Plan,
    ) -> BTreeMap<HostName, BTreeMap<Name, Cost>> {
        let mut moved: BTreeMap<HostName, BTreeMap<Name, Cost>> = BTreeMap::new();
        for workload in &plan.workloads {
            let Some(remembered) = &workload.stored_peers else {
                continue;
            };
            let members = workload.members.iter();
            let others: Vec<(&Member, [String; 2])> = members
                .filter_map(|member| {
                    Some((
                        member,
                        self.peer_addresses(new, workload, remembered, member)?,
                    ))
                })
                .filter(|(_, [before, after])| before != after)
                .collect();
            let can_spare = workload.members.len().saturating_sub(1) / 2;
            for (member, [before, after]) in &others {
                let told = |localized: &Words| {
                    localized
                        .map(|text| text.replace("OLD_PEER", before).replace("NEW_PEER", after))
                };
                let cost = match &remembered.majority_move {
                    Some(lost) if others.len() > can_spare => Cost::DataDanger(told(lost)),
                    Some(_) | None => Cost::Procedure(told(&remembered.steps)),
                };
                let of_host = moved.entry(member.host.clone()).or_default();
                of_host.insert(member.name.clone(), cost);
            }
        }
        moved
    }

    /// The old and the new address and port of a member, as its peers know it; `None` if its host is new.
    fn peer_addresses(
        &self,
        new: &Self,
        workload: &Workload,
        remembered: &StoredPeers,
        member: &Member,
    ) -> Option<[String; 2]> {
        let component = Subject::Component(workload.component.to_string());
        let (option, default_value) = remembered.option;
        let network = self.single_value(&component, "network");
        let network = network.or_else(|| self.single_value(&Subject::Cluster, "network"));
        let network = network.unwrap_or(member.network.as_str());
        let host = (Subject::Host(member.host.to_string()), "address".to_owned());
        let addresses = self.values.get(&host)?.iter();
        let mut addresses = addresses.filter_map(|declared| parse_address(&declared.value));
        let (before, _) = addresses.find(|(_, on)| *on == network)?;
        let port = member.port(&remembered.port)?.to_string();
        let declared = [self, new].map(|record| record.single_value(&component, option));
        let before_port = match declared {
            [before, after] if before == after => port.clone(),
            [before, _] => before.map_or_else(|| default_value.to_string(), str::to_owned),
        };
        Some([
            format!("{before}:{before_port}"),
            format!("{}:{port}", member.address),
        ])
    }

    /// The value of an option that is set once.
    pub(super) fn single_value(&self, subject: &Subject, option: &str) -> Option<&str> {
        let key = (subject.clone(), option.to_owned());
        Some(self.values.get(&key)?.first()?.value.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_printed_address_is_read_back() {
        let ip = Ip::new(10, 0, 1, 11);
        assert_eq!(parse_address(&format_address(ip, "on")), Some((ip, "on")));
    }
}
