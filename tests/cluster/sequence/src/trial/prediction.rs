//! Compares the hosts with what the checker's replay has predicted for a command.

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use fs_err as fs;
use serde::Deserialize;

use super::{SETTLE_SECONDS, Scenario, Snapshot, ensure_none};
use crate::machines::{Facts, Host};
use crate::output::{Outcome, subcommand_of};
use crate::site::eventually;
use crate::step::{Disturbance, Operation};

const FILE: &str = "predictions";

/// A line of the file: the cluster after a stage. Members are named as in `pg-1 on node-1`.
#[derive(Deserialize)]
struct Prediction {
    running: BTreeMap<String, bool>,
    stops: BTreeSet<String>,
    starts: BTreeSet<String>,
    demoted: BTreeSet<String>,
    voters: BTreeMap<String, BTreeSet<String>>,
}

impl Scenario<'_> {
    pub(super) fn enable_predictions(&self, command: &mut Command) -> Result<()> {
        let path = self.site.machines.path(FILE);
        command.env("LURUS_PREDICTIONS", &path);
        Ok(fs::write(path, "")?)
    }

    pub(super) fn check_predictions(&self, outcome: &Outcome, before: &Snapshot) -> Result<()> {
        if !self.is_predictable(outcome) {
            return Ok(());
        }
        let (machines, is_killed) = (&self.site.machines, outcome.exit_code.is_none());
        let text = fs::read_to_string(machines.path(FILE))?;
        // A kill may have cut the last line, and then its stage has not begun.
        let lines = text.split_inclusive('\n').filter(|one| one.ends_with('\n'));
        let stages: Vec<Prediction> = lines.map(serde_json::from_str).collect::<Result<_, _>>()?;
        let Some(last) = stages.last() else {
            let has_begun = outcome.stages().any(|stage| stage.number > 0);
            ensure!(!has_begun, "the command has predicted nothing");
            return Ok(());
        };
        let mut after = Snapshot::new();
        for &host in &machines.running {
            // A killed command may have left the host rebooting.
            let facts = eventually(SETTLE_SECONDS, || {
                machines.facts(host, &["running_members"])
            })?;
            after.insert(host, facts);
        }
        let problems = prediction_mismatches(
            &stages,
            is_killed,
            &running_members(before),
            &running_members(&after),
        );
        ensure_none("the replay was wrong", problems)?;
        if !is_killed && !self.site.description.is_light {
            eventually(60.0, || self.has_predicted_roles(last))?;
        }
        println!("   as predicted: {} members", last.running.len());
        Ok(())
    }

    /// Whether only the stages of this command have changed the cluster. Those of a killed one may outlive it.
    fn is_predictable(&self, outcome: &Outcome) -> bool {
        let is_only_killed = matches!(
            self.step.disturbances[..],
            [(Disturbance::Killed | Disturbance::OtherClone, _), ..]
        );
        let has_typed_effects = matches!(
            subcommand_of(&outcome.command_line),
            Some("rollout" | "restart" | "reboot" | "switchover" | "rotate")
        );
        let is_undisturbed = match outcome.exit_code {
            Some(code) => code == 0 && (!self.fault.was_injected || self.is_only_blocked()),
            None => is_only_killed && !self.fault.is_persistent(),
        };
        has_typed_effects
            && is_undisturbed
            && (self.commands.is_empty() || self.is_only_blocked())
            && !self.site.is_released
            && self.step.operation != Operation::BadRelease
    }

    /// A busy machine may cause a failover at any time, so it is not checked that a primary has stayed.
    fn has_predicted_roles(&self, last: &Prediction) -> Result<()> {
        if !last.demoted.is_empty() {
            let (member, host) = self.site.primary()?;
            let primary = format!("{member} on {host}");
            ensure!(!last.demoted.contains(&primary), "{primary} still leads");
        }
        let Some(voters) = last.voters.get("etcd") else {
            return Ok(());
        };
        let voters = voters.iter().map(|voter| self.locate_instance(voter));
        let voters = voters.collect::<Result<Vec<_>>>()?;
        let (member, host) = voters[0];
        let found = self.site.machines.exec(host, &["etcd_voters", member])?;
        let found = BTreeSet::from_iter(found.lines().map(str::to_owned));
        let entry = |(member, host): (&str, Host)| format!("{member} at {}", host.address());
        let predicted = BTreeSet::from_iter(voters.into_iter().map(entry));
        ensure!(found == predicted, "{found:?} vote, and not {predicted:?}");
        Ok(())
    }

    fn locate_instance<'m>(&self, instance: &'m str) -> Result<(&'m str, Host)> {
        let mut hosts = self.site.machines.running.iter();
        hosts
            .find_map(|&host| Some((instance.strip_suffix(&format!(" on {host}"))?, host)))
            .with_context(|| format!("{instance} is on no running host"))
    }
}

/// The running members, each with a value that changes when it restarts.
fn running_members(snapshot: &Snapshot) -> Facts {
    let mut members = Facts::new();
    for (host, facts) in snapshot {
        for (key, start) in facts {
            if let Some(member) = key.strip_prefix("member ") {
                members.insert(format!("{member} on {host}"), start.clone());
            }
        }
    }
    members
}

fn prediction_mismatches(
    stages: &[Prediction],
    is_killed: bool,
    before: &Facts,
    after: &Facts,
) -> Vec<String> {
    let mut running = BTreeMap::<&String, &bool>::new();
    for stage in stages {
        running.extend(stage.running.iter());
    }
    if let Some(last) = stages.last().filter(|_| is_killed) {
        running.retain(|&member, _| !last.stops.contains(member) && !last.starts.contains(member));
    }
    let problems = running.into_iter().filter_map(|(member, &runs)| {
        let stops = stages.iter().any(|stage| stage.stops.contains(member));
        let starts = stages.iter().any(|stage| stage.starts.contains(member));
        let how = match (before.get(member), after.get(member)) {
            (_, None) if runs => "does not run",
            (_, Some(_)) if !runs => "still runs",
            (Some(old), Some(new)) if old == new && stops => "has not restarted",
            (Some(old), Some(new)) if old != new && !starts => "has restarted",
            _ => return None,
        };
        Some(format!("{member} {how}"))
    });
    problems.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_difference_is_found_unless_its_stage_was_killed() {
        let line = r#"{"running": {"a": true, "b": true, "c": true, "d": false},
            "stops": ["a", "d"], "starts": ["a"], "demoted": [], "voters": {}}"#;
        let facts = |text: &str| {
            let pairs = text.split(' ').map(|pair| pair.split_at(1));
            Facts::from_iter(pairs.map(|(member, start)| (member.into(), start.into())))
        };
        let stages = [serde_json::from_str(line).unwrap()];
        let found = |is_killed, after| {
            prediction_mismatches(&stages, is_killed, &facts("a1 b1 c1 d1"), &facts(after))
                .join(", ")
        };
        assert_eq!(found(false, "a2 b1 c1"), "");
        assert_eq!(
            found(false, "a1 b2 d1"),
            "a has not restarted, b has restarted, c does not run, d still runs"
        );
        assert_eq!(found(true, "b2 c1 d1"), "b has restarted");
    }
}
