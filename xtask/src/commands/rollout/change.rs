//! What has to be done on the hosts of a cluster.
//!
//! In: the hosts as they answered, and how today's files differ from theirs. Out: stages, or why a person has to do it.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::file_tree::TreePath;
use lurus_spec::literal::Name;
use lurus_spec::plan::{Cost, Kind, Member, Plan, Platform as _, Steps};
use lurus_spec::record::{NAME, Record};
use lurus_spec::targets::Target as _;
use lurus_spec::targets::compose::ComposeFile;
use lurus_spec::targets::hosts::Hosts;

use super::stage::Stage;
use super::steps::{Known, Places, stages};
use super::watch::{Alarms, leaders};
use super::{Rollout, certificates, membership};
use crate::commands::diff::danger::dangers;
use crate::commands::diff::{Deed, Stale, Turn, by_hand, by_program, compose_files, order};
use crate::outcome::Failure;
use crate::sync::Comparison;

impl Rollout<'_> {
    /// The stages that bring these hosts to today's files; none if they run with them.
    pub(super) fn stages(
        &self,
        hosts: &Places<'_>,
        comparison: &Comparison,
        anyway: bool,
    ) -> Result<Vec<Stage>, Failure> {
        let tree = self.description.tree();
        let lost = dangers(self.description, &tree, comparison, &[]);
        if !lost.is_empty() {
            self.workspace
                .draw(&lost.into_iter().map(|(_, finding)| finding).collect());
            return Err(Failure::Machine(
                "the hosts have data that the new files would lose, so this change is only made by hand: `cargo xtask diff --base` with the commit that they run shows its steps".to_owned(),
            ));
        }
        let compose = compose_files(self.description, &tree, comparison);
        let place = format!("{}/{}/", self.compiled.name, Hosts.name());
        let by_hand = by_hand(self.description, &compose, comparison, &place);
        if !by_hand.is_empty() && !anyway {
            let steps: Vec<String> = by_hand.into_iter().collect();
            return Err(Failure::Machine(format!(
                "nothing was changed, because some steps need a person:\n  {}\nthe book has them; add `--anyway` for all others",
                steps.join("\n  ")
            )));
        }
        let steps = by_program(comparison, &place);
        let anew = steps
            .iter()
            .filter(|(_, steps)| steps.iter().any(|steps| steps.renews));
        let mut anew: BTreeSet<&str> = anew.map(|(member, _)| member.as_str()).collect();
        let mut reloads: BTreeMap<&Name, Vec<String>> = BTreeMap::new();
        let mut renewing: BTreeSet<&str> = BTreeSet::new();
        let unfinished = hosts.iter().filter(|(_, there)| there.is_unfinished);
        let described = unfinished.filter_map(|(host, _)| {
            let path = TreePath::new(&format!("{place}{host}/docker-compose.yml")).ok()?;
            Some((*host, ComposeFile::read(&tree.get(&path)?.text).ok()?))
        });
        let described: BTreeMap<&str, ComposeFile> = described.collect();
        let mut stale = Stale::new();
        let mut done: BTreeSet<&str> = BTreeSet::new();
        for (workload, member) in self.plan.members() {
            let (host, name) = (member.host.as_str(), member.name.as_str());
            let Some(there) = hosts.get(host) else {
                continue;
            };
            let renewals = certificates::renewals(&self.folder(host), there, workload, member);
            for cost in renewals.into_iter().filter(|_| there.runs(name)) {
                renewing.insert(host);
                if let Cost::Reload(how) = &cost {
                    let lines = reloads.entry(&workload.component).or_default();
                    lines.extend(Hosts.reload(self.plan, member, how));
                } else if cost != Cost::Nothing {
                    anew.insert(name);
                }
            }
            // The rollout that was interrupted may have been to other files.
            let is_other = there.is_unfinished
                && described.get(host).and_then(|file| file.services.get(name))
                    != there.described.services.get(name);
            let waits = anew.contains(name) && !there.renewed.contains(name);
            let is_scheduled = matches!(workload.kind, Kind::Scheduled(_));
            if !is_scheduled && (waits || is_other || !there.is_as_described(name)) {
                let stale = stale.entry(host.to_owned()).or_default();
                stale.insert(name.to_owned());
            } else if there.is_unfinished {
                done.insert(name);
            }
        }
        let mut turns = order(self.compiled, self.plan, &compose, comparison, &stale);
        if turns.iter().any(|turn| matches!(turn.deed, Deed::Move(_))) {
            return Err(Failure::Machine(format!(
                "hosts get other addresses, which their members remember: generated/{}/README.md has the steps, under “move”",
                self.plan.folder
            )));
        }
        for turn in &mut turns {
            if let Deed::Start(_, round, _) = &mut turn.deed {
                for (_, members) in &mut round.hosts {
                    members.retain(|member| !done.contains(member.as_str()));
                }
                round.hosts.retain(|(_, members)| !members.is_empty());
            }
        }
        let changed = comparison.diffs.iter().filter_map(|diff| {
            let path = diff.path.as_str().strip_prefix(&place)?;
            Some(path.split_once('/')?.0)
        });
        let changed: BTreeSet<&str> = changed.collect();
        let concerned = hosts.iter().filter(|(host, there)| {
            changed.contains(*host)
                || renewing.contains(*host)
                || stale.contains_key(**host)
                || there.is_unfinished
        });
        let concerned: Places<'_> = concerned.map(|(host, there)| (*host, *there)).collect();
        if concerned.is_empty() {
            return Ok(Vec::new());
        }
        let before = comparison.before(&format!("{}/{NAME}", self.compiled.name));
        let before = Record::parse(&before.unwrap_or_default());
        let mut first = membership::leaves(&Hosts, self.plan, |group| before.members_of(group));
        first.push(self.pass.orders(&Hosts, self.plan));
        first.retain(|stage| !stage.steps.is_empty());
        let known = Known {
            leaders: self.leaders(&concerned, &turns),
            anew: anew.into_iter().map(str::to_owned).collect(),
            images: self.images,
            alarms: Alarms::now(&Hosts, self.plan, &self.shell(), |_, member| {
                runs(hosts, member)
            })
            .filter(|_| !self.pass.turns_clients()),
            first,
            before,
        };
        let mut deeds: Vec<Deed<'_>> = turns.into_iter().map(|turn| turn.deed).collect();
        if self.pass.is_falling() {
            clients_first(&mut deeds);
        }
        // A certificate has the name of a new balancer before clients use that one.
        let reloads = reloads.into_iter();
        deeds.splice(
            ..0,
            reloads.map(|(component, lines)| Deed::Tell(component, lines)),
        );
        let deeds = self.with_settings(deeds, &steps, hosts);
        let mut all = vec![self.pass.questions(&Hosts, self.plan)];
        all.retain(|stage| !stage.steps.is_empty());
        all.extend(stages(self.plan, &concerned, &deeds, &known));
        Ok(all)
    }

    /// Adds the commands that change settings of a whole component, before its members start anew and after.
    fn with_settings<'p>(
        &'p self,
        deeds: Vec<Deed<'p>>,
        steps: &BTreeMap<String, BTreeSet<Steps>>,
        hosts: &Places<'_>,
    ) -> Vec<Deed<'p>> {
        let mut lines = settings(self.plan, steps, |member| runs(hosts, member));
        let mut out = Vec::new();
        for deed in deeds {
            let Some(component) = deed.component() else {
                out.push(deed);
                continue;
            };
            let [first, last] = lines.remove(component).unwrap_or_default();
            let set = |lines: BTreeSet<String>| {
                (!lines.is_empty()).then(|| Deed::Set(component, lines.into_iter().collect()))
            };
            out.extend(set(first));
            out.push(deed);
            out.extend(set(last));
        }
        out
    }

    /// Of the members that are replaced, those that others follow.
    fn leaders(&self, hosts: &Places<'_>, turns: &[Turn<'_>]) -> BTreeSet<String> {
        let rounds = turns.iter().filter_map(|turn| match &turn.deed {
            Deed::Start(_, round, _) => Some(&round.hosts),
            Deed::LetIn(_)
            | Deed::System { .. }
            | Deed::Move(_)
            | Deed::Set(..)
            | Deed::Tell(..)
            | Deed::Exchange(_)
            | Deed::ShutOut(_) => None,
        });
        let started = rounds.flatten().flat_map(|(_, members)| members);
        let started: BTreeSet<&str> = started.map(String::as_str).collect();
        leaders(&Hosts, self.plan, &self.shell(), |_, member| {
            started.contains(member.name.as_str()) && runs(hosts, member)
        })
    }
}

fn runs(hosts: &Places<'_>, member: &Member) -> bool {
    let there = hosts.get(member.host.as_str());
    there.is_some_and(|there| there.runs(member.name.as_str()))
}

/// Turns the order of the components around. What is done to whole hosts keeps its place before and after them.
fn clients_first(deeds: &mut [Deed<'_>]) {
    for run in deeds.split_mut(|deed| deed.component().is_none()) {
        run.reverse();
        for own in run.chunk_by_mut(|one, next| one.component() == next.component()) {
            own.reverse();
        }
    }
}

/// For each component, the commands that change settings for all of its members, before these start anew and after. One running member
/// gets them.
fn settings<'p>(
    plan: &'p Plan,
    steps: &BTreeMap<String, BTreeSet<Steps>>,
    runs: impl Fn(&Member) -> bool,
) -> BTreeMap<&'p Name, [BTreeSet<String>; 2]> {
    let parts: [fn(&Steps) -> Option<&String>; 2] =
        [|steps| steps.first.as_ref(), |steps| steps.last.as_ref()];
    let mut lines = BTreeMap::new();
    for (workload, member) in plan.members().filter(|(_, member)| runs(member)) {
        if let Some(own) = steps.get(member.name.as_str()) {
            lines.entry(&workload.component).or_insert_with(|| {
                parts.map(|part| {
                    let commands = own.iter().filter_map(part);
                    let lines = commands.filter_map(|how| Hosts.reload(plan, member, how));
                    lines.collect()
                })
            });
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn on_the_way_down_clients_change_before_their_servers() {
        let [pg, pool]: [Name; 2] = ["pg", "pool"].map(|name| name.parse().unwrap());
        let tell = |component, line: &str| Deed::Tell(component, vec![line.to_owned()]);
        let filters = || [Deed::LetIn(Vec::new()), Deed::ShutOut(Vec::new())];
        let [open, close] = filters();
        let mut deeds = [
            open,
            tell(&pg, "a"),
            tell(&pg, "b"),
            tell(&pool, "c"),
            close,
        ];
        clients_first(&mut deeds);
        let [open, close] = filters();
        assert_eq!(
            deeds,
            [
                open,
                tell(&pool, "c"),
                tell(&pg, "a"),
                tell(&pg, "b"),
                close
            ]
        );
    }

    #[test]
    fn one_running_member_gets_every_changed_setting() {
        let mut clusters = released::clusters();
        clusters.retain(|cluster| cluster.name.value.as_str() == "minimal");
        let compiled = lurus_spec::compile(&clusters[0]).unwrap();
        let set = |command: &str| Steps {
            first: Some(command.to_owned()),
            ..Steps::renewed("all".into())
        };
        let steps = ["pg-1", "pg-2", "pg-3"].map(|member| {
            let steps = [set("set ttl"), set("set max_connections")];
            (member.to_owned(), BTreeSet::from(steps))
        });
        let plan = &compiled.plans[Hosts.name()];
        let runs = |member: &Member| member.name.as_str() != "pg-1";
        let lines = settings(plan, &steps.into(), runs);
        let [first, last] = &lines[&"pg".parse::<Name>().unwrap()];
        assert_eq!((first.len(), last.len()), (2, 0), "{first:?}");
        assert!(
            first.iter().all(|line| line.contains(" pg-2 ")),
            "{first:?}"
        );
    }
}
