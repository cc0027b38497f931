//! Keeps Compose from starting a majority of empty members, which would form a second cluster beside the one with the data.

use lurus_spec::plan::{Plan, Workload};

use crate::observe::member_lists;
use crate::system::outcome::{Failure, refuse};

/// `volumes` has the name of each volume of Docker on a line.
pub(crate) fn check(plan: &Plan, volumes: &str) -> Result<(), Failure> {
    let (project, cluster) = (plan.identity().project(), &plan.folder);
    let refusals = member_lists::stores(plan).filter_map(|(group, _)| {
        let volume = group.volumes.first()?;
        let names = group.members.iter().map(|member| format!("{project}_{}", Workload::volume(member, volume)));
        let old = names.filter(|name| volumes.lines().any(|line| line == name)).count();
        (old > 0 && old * 2 < group.members.len()).then(|| format!(
            "most members of {} are new, and would form a second, empty cluster: join each as its runbook says, or delete the local data with `cargo xtask down {cluster} --volumes`",
            group.name
        ))
    });
    refuse(refusals.collect())
}

#[cfg(test)]
mod tests {
    use crate::fixture::template::TEMPLATE;

    #[test]
    fn only_a_majority_of_new_members_is_refused() {
        let plan = &TEMPLATE.compiled[0].plans["hosts"];
        let volumes = [1, 2, 3].map(|number| format!("lurus-shop_etcd-{number}-data"));
        let refused =
            [0, 1, 2, 3].map(|old| super::check(plan, &volumes[..old].join("\n")).is_err());
        assert_eq!(refused, [false, true, false, false]);
    }
}
