//! Refuses to start a member with data while one of its name may run on another machine. Its peers would take the two for one: an empty
//! namesake of a primary releases that one's leader lock, and acknowledged writes are lost.
//!
//! The old machine is not asked. If it does not answer it may still run, and if it is off it may return.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::ir::Plan;
use lurus_spec::record::Record;

use super::facts::HostFacts;
use super::steps::FactsByHost;
use super::{Extent, Options, Rollout};
use crate::changes::relocated::{Relocation, alternatives, relocations};
use crate::outcome::Failure;
use crate::target::On;

impl Rollout<'_> {
    pub(super) fn check_namesakes(
        &self,
        options: &Options,
        hosts: &BTreeMap<String, HostFacts>,
    ) -> Result<(), Failure> {
        // Kubernetes runs one pod of a name, and the restore of a site has found that no store has a member left.
        if options.on != On::Hosts || options.extent != Extent::Whole {
            return Ok(());
        }
        let found = namesakes(self.plan, &self.compiled.record, hosts, self.without);
        if found.is_empty() {
            return Ok(());
        }
        let moves: Vec<String> = found.iter().map(ToString::to_string).collect();
        Err(Failure::Machine(format!(
            "nothing was changed, because members with data cannot move to another machine:\n  {}\neach would start empty while its namesake may still run, which can lose acknowledged writes; `--anyway` does not override this\n{}",
            moves.join("\n  "),
            alternatives(self.plan, &found)
        )))
    }
}

/// The hosts whose settings place members with data otherwise than today's. They need the new ones even if none of their files change,
/// or a later rollout would find a move in them.
pub(super) fn with_outdated_placement<'h>(
    plan: &Plan,
    now: &Record,
    hosts: &FactsByHost<'h>,
) -> BTreeSet<&'h str> {
    let mut outdated: BTreeSet<&String> =
        hosts.values().flat_map(|facts| &facts.settings).collect();
    outdated.retain(|settings| {
        let before = Record::parse(settings);
        let mut stores = plan
            .workloads
            .iter()
            .filter(|group| !group.volumes.is_empty());
        stores.any(|group| before.members_of(group) > now.members_of(group))
            || !relocations(plan, &before, now).is_empty()
    });
    let hosts = hosts
        .iter()
        .filter(|(_, facts)| facts.settings.iter().any(|text| outdated.contains(text)));
    hosts.map(|(host, _)| *host).collect()
}

fn namesakes<'p>(
    plan: &'p Plan,
    now: &Record,
    hosts: &BTreeMap<String, HostFacts>,
    without: &[String],
) -> Vec<Relocation<'p>> {
    let mut found = Vec::new();
    for (workload, member) in plan
        .members()
        .filter(|(group, _)| !group.volumes.is_empty())
    {
        let others = hosts.iter().filter(|(host, facts)| {
            *host != member.host.as_str() && facts.has_container(member.name.as_str())
        });
        found.extend(others.map(|(host, _)| Relocation {
            workload,
            member,
            from: host.clone(),
        }));
    }
    // Hosts that a rollout has left out, or has not reached, have other settings than the rest.
    let deployed: BTreeSet<&String> = hosts.values().flat_map(|facts| &facts.settings).collect();
    for settings in deployed {
        found.extend(relocations(plan, &Record::parse(settings), now));
    }
    found.retain(|moved| {
        let name = moved.member.name.as_str();
        let is_there = hosts.get(moved.member.host.as_str()).is_some_and(|facts| {
            facts.runs(name) || moved.keeps_host_name() && facts.has_container(name)
        });
        // The runbook moves a backup repository away from a dead host in this way.
        let is_given_up = moved.is_standalone() && without.contains(&moved.from);
        !is_there && !is_given_up
    });
    found.sort_by_key(|moved| &moved.member.name);
    found.dedup_by_key(|moved| &moved.member.name);
    found
}

#[cfg(test)]
mod tests {
    use lurus_spec::targets::compose::ObservedContainer;

    use super::*;

    const NEW_NAME: (&str, &str) = ("node-3", "old");
    const NEW_ADDRESS: (&str, &str) = ("10.0.1.13", "10.0.1.99");
    const PG: &str = "pg on = \"node-1, node-2, node-3";

    /// The refused moves. `edits` turn today's settings into the deployed ones, and `containers` has hosts, members and states.
    fn refused(edits: &[(&str, &str)], containers: &[[&str; 3]], without: &[&str]) -> String {
        let compiled = lurus_spec::ir::compile(&released::clusters()[0]).unwrap();
        let mut settings = compiled.record.to_string();
        for (now, before) in edits {
            assert!(settings.contains(now), "{now}");
            settings = settings.replace(now, before);
        }
        let mut hosts: BTreeMap<String, HostFacts> = BTreeMap::new();
        hosts.entry("node-1".to_owned()).or_default().settings = [settings].into();
        for [host, member, state] in containers {
            let facts = hosts.entry((*host).to_owned()).or_default();
            facts.containers =
                ObservedContainer::read(&format!("1\t{member}\t{state}\tUp\ti\td\tf"));
        }
        let without = Vec::from_iter(without.iter().map(ToString::to_string));
        let found = namesakes(&compiled.plans["hosts"], &compiled.record, &hosts, &without);
        Vec::from_iter(found.iter().map(ToString::to_string)).join(", ")
    }

    #[test]
    fn a_host_that_remembers_a_former_member_gets_new_settings() {
        let compiled = lurus_spec::ir::compile(&released::clusters()[0]).unwrap();
        let facts = |list: &str| HostFacts {
            settings: [compiled.record.to_string().replace(PG, list)].into(),
            ..HostFacts::default()
        };
        let [same, longer, moved] =
            [PG, &format!("{PG}, old"), &PG.replace("node-3", "old")].map(facts);
        let hosts = [("same", &same), ("longer", &longer), ("moved", &moved)].into();
        let found = with_outdated_placement(&compiled.plans["hosts"], &compiled.record, &hosts);
        assert_eq!(found, ["longer", "moved"].into());
    }

    #[test]
    fn a_store_does_not_move_to_a_new_machine_whichever_host_is_left_out() {
        for without in [&[][..], &["old"], &["node-3"]] {
            let found = refused(&[NEW_NAME, NEW_ADDRESS], &[], without);
            for member in ["etcd-3", "nats-3", "pg-3", "redis-3"] {
                assert!(
                    found.contains(&format!("{member} from old to node-3")),
                    "{found}"
                );
            }
            assert!(
                !found.contains("billing") && !found.contains("pg-2"),
                "{found}"
            );
        }
    }

    #[test]
    fn a_new_address_is_another_machine_unless_it_has_the_member() {
        let moved = "pg-3 from the former node-3 to 10.0.1.13";
        assert!(refused(&[NEW_ADDRESS], &[], &[]).contains(moved));
        assert!(!refused(&[NEW_ADDRESS], &[["node-3", "pg-3", "exited"]], &[]).contains(moved));
    }

    #[test]
    fn removing_a_host_from_the_middle_moves_all_later_members() {
        let found = refused(&[(PG, "pg on = \"node-1, old, node-2, node-3")], &[], &[]);
        assert_eq!(found, "pg-2 from old to node-2, pg-3 from node-2 to node-3");
    }

    #[test]
    fn a_container_on_another_host_counts_whatever_the_settings_are() {
        let found = refused(&[], &[["node-2", "pg-3", "exited"]], &[]);
        assert_eq!(found, "pg-3 from node-2 to node-3");
    }

    #[test]
    fn hosts_are_replaced_at_their_address_renamed_and_added_or_removed_at_the_end() {
        let longer = format!("{PG}, old");
        for edit in [
            (PG, PG),
            NEW_NAME,
            (PG, "pg on = \"node-1, node-2"),
            (PG, &longer),
        ] {
            assert_eq!(refused(&[edit], &[], &[]), "", "{edit:?}");
        }
    }

    #[test]
    fn a_standalone_member_leaves_only_a_host_that_is_left_out() {
        let edit = [("clickhouse on = \"node-3", "clickhouse on = \"node-2")];
        assert_eq!(
            refused(&edit, &[], &[]),
            "clickhouse-1 from node-2 to node-3"
        );
        assert_eq!(refused(&edit, &[], &["node-2"]), "");
        assert_eq!(
            refused(&edit, &[["node-3", "clickhouse-1", "running"]], &[]),
            ""
        );
    }
}
