//! Groups that get more or fewer members. In: the old record and a workload of the new plan. Out: the steps for its members.

use super::moved::parse_address;
use super::{Record, Subject};
use crate::plan::{Cost, Member, MemberSteps, ResizeLimit, Steps, Workload};

/// The values that a description has for an option.
pub fn recorded_values<'r>(record: &'r Record, subject: &Subject, option: &str) -> Vec<&'r str> {
    let declared = record.values.get(&(subject.clone(), option.to_owned()));
    declared
        .into_iter()
        .flatten()
        .map(|declared| declared.value.as_str())
        .collect()
}

impl Record {
    /// The steps for members that are new while others of their group have data; `None` if the component is new too, or needs no
    /// steps.
    ///
    /// `self` is the old description.
    pub fn join_steps(&self, workload: &Workload) -> Option<Cost> {
        let component = Subject::Component(workload.component.to_string());
        let resizing = workload.resizing.as_ref();
        let joining = resizing.and_then(|resizing| resizing.joining.as_ref());
        let joining = joining.filter(|_| self.has_subject(&component))?;
        let new = workload.members.len();
        let new = new.saturating_sub(self.member_count(workload));
        Some(self.steps(workload, joining, new))
    }

    /// How many members a group with one on each host of its component has in this description.
    pub fn member_count(&self, workload: &Workload) -> usize {
        let hosts = self.single_value(&Subject::Component(workload.component.to_string()), "on");
        hosts.map_or(0, |hosts| hosts.split(", ").count())
    }

    /// The members that such a group has in this description, and no longer has in the new one.
    pub fn removed_members(&self, workload: &Workload) -> Vec<Member> {
        let hosts = self.single_value(&Subject::Component(workload.component.to_string()), "on");
        let hosts = (1..).zip(hosts.unwrap_or_default().split(", "));
        let members = hosts
            .skip(workload.members.len())
            .filter_map(|(index, host)| {
                let first_member = workload.members.first()?;
                let addresses = self
                    .values
                    .get(&(Subject::Host(host.to_owned()), "address".to_owned()))?;
                let mut addresses = addresses
                    .iter()
                    .filter_map(|declared| parse_address(&declared.value));
                let (address, _) =
                    addresses.find(|(_, network)| *network == first_member.network.as_str())?;
                Some(Member {
                    name: format!("{}-{index}", workload.name).parse().ok()?,
                    index,
                    host: host.parse().ok()?,
                    address,
                    ..first_member.clone()
                })
            });
        members.collect()
    }

    /// Whether a component is placed on this host.
    pub fn has_members_on(&self, host: &str) -> bool {
        let mut placed = self
            .subjects()
            .filter_map(|subject| self.single_value(subject, "on"));
        placed.any(|hosts| hosts.split(", ").any(|name| name == host))
    }

    /// The steps for the member with this number, which is no longer described while others of its group are; `None` if the
    /// component does not say what becomes of its data.
    pub fn removal_cost(&self, workload: &Workload, number: usize) -> Option<Cost> {
        let resizing = workload.resizing.as_ref()?;
        // The last members leave. One with a lower number is on another host now, where its data is not.
        let removed = number.checked_sub(workload.members.len())?;
        (removed > 0).then(|| self.steps(workload, &resizing.leaving, removed))
    }

    fn steps(&self, workload: &Workload, steps: &MemberSteps, members: usize) -> Cost {
        let component = &Subject::Component(workload.component.to_string());
        match &steps.limit {
            Some((max, otherwise)) if members > self.max_members(component, *max) => {
                Cost::DataDanger(otherwise.clone())
            }
            Some(_) | None if workload.membership.remove.is_some() => {
                Cost::Steps(Steps::rolling_restart(steps.steps.clone()))
            }
            Some(_) | None => Cost::Procedure(steps.steps.clone()),
        }
    }

    fn max_members(&self, component: &Subject, max: ResizeLimit) -> usize {
        match max {
            ResizeLimit::Count(count) => count,
            ResizeLimit::ForEach(option, members) => {
                let declared = self.single_value(component, option);
                let declared: usize = declared
                    .and_then(|declared| declared.parse().ok())
                    .unwrap_or(0);
                declared.saturating_mul(members)
            }
        }
    }
}
