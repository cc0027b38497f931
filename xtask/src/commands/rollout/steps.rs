//! What a rollout does, step by step, as data: a person reads the list, a script has it, and the command carries it out. A change of
//! secrets has the same steps.
//!
//! In: the order of a change, and what the hosts have. Out: stages, one after the other. The steps of one stage are done at the same
//! time. Nothing is run here.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::literal::Name;
use lurus_spec::plan::{Kind, Member, Plan, Workload};
use lurus_spec::record::{NAME, Record};
use lurus_spec::targets::hosts::{Hosts, quoted};

use super::checks::{among_older, checks};
use super::membership;
use super::there::There;
use crate::commands::diff::Deed;
use crate::commands::images::Kept;

/// Steps that are done at the same time.
#[derive(Clone, Debug, Default)]
pub(in crate::commands) struct Stage {
    pub(in crate::commands) steps: Vec<Step>,
    /// Who leads the component whose members are replaced.
    pub(super) watch: Option<Watch>,
}

impl Stage {
    pub(in crate::commands) fn of(steps: Vec<Step>) -> Self {
        Self { steps, watch: None }
    }

    pub(super) fn alone(says: String, lines: Vec<String>) -> Self {
        Self::of(vec![Step { says, lines }])
    }
}

/// Lines that succeed for the members that others follow.
#[derive(Clone, Debug)]
pub(super) struct Watch {
    pub(super) component: String,
    pub(super) lines: Vec<String>,
    /// Whether the stage replaces such a member.
    pub(super) is_leader: bool,
}

/// The alerts that fire before a rollout, and the line that asks for them.
#[derive(Debug)]
pub(super) struct Alarms {
    pub(super) line: String,
    pub(super) known: Vec<String>,
}

impl Alarms {
    /// The line that fails if another alert fires.
    pub(super) fn calm(&self) -> String {
        let known = self.known.iter().map(String::as_str);
        let words = ["calm", self.line.as_str()].into_iter();
        quoted(&words.chain(known).collect::<Vec<_>>())
    }
}

/// Something that is done on one host. It may be repeated.
#[derive(Clone, Debug)]
pub(in crate::commands) struct Step {
    pub(in crate::commands) says: String,
    /// Lines for a shell in the folder with `generated`. The step has succeeded once the last one has; each has a time limit of its own.
    pub(in crate::commands) lines: Vec<String>,
}

/// The lines that wait until members of one host are ready, and then so many seconds until others have noticed. Without a host, they
/// are on the engine of this machine. `states` are those in which they may be: `running|exited`.
pub(in crate::commands) fn ready(
    plan: &Plan,
    host: &str,
    members: &[&str],
    states: &str,
    settles: u64,
) -> Vec<String> {
    let project = plan.identity().project();
    let ready = quoted(&[&["ready", states, &project, host], members].concat());
    let sleep = (settles > 0).then(|| format!("sleep {settles}"));
    let ready = (!members.is_empty()).then_some(ready);
    ready.into_iter().chain(sleep).collect()
}

/// The states of a member that is ready. A task may still run, because it waits for members that start later.
const ANY: &str = "running|exited";

/// What is known about a cluster before its hosts change.
#[derive(Debug)]
pub(super) struct Known<'t> {
    /// The members that others follow.
    pub(super) leaders: BTreeSet<String>,
    /// The members that start anew although their containers are as described.
    pub(super) anew: BTreeSet<String>,
    /// Images that hosts get from files.
    pub(super) images: &'t Kept,
    pub(super) alarms: Option<Alarms>,
    /// What is done once the hosts are ready for the change, before the first member changes.
    pub(super) first: Vec<Stage>,
    /// The settings that the hosts were described with.
    pub(super) before: Record,
}

/// The hosts, by name.
pub(super) type Places<'t> = BTreeMap<&'t str, &'t There>;

/// An image with a recipe.
#[derive(Default)]
struct Built<'d> {
    /// Whether the recipe has changed.
    is_new: bool,
    /// The hosts that need it, each with a member that does.
    members: Vec<(&'d str, &'d str)>,
}

/// Builds the stages.
struct Builder<'p, 't> {
    plan: &'p Plan,
    hosts: &'t Places<'t>,
    known: &'t Known<'t>,
    stages: Vec<Stage>,
    /// Hosts that have their new files in place.
    taken: BTreeSet<String>,
    /// The members that start anew, by host.
    started: BTreeMap<String, Vec<String>>,
    /// Components whose settings change first: until all members have them, only the first line of their check holds.
    unsettled: BTreeSet<Name>,
    /// Whether hosts that had no engine have their images.
    has_images: bool,
}

/// The stages that do this on these hosts. All of `hosts` get their files, even those that no deed is about.
pub(super) fn stages(
    plan: &Plan,
    hosts: &Places<'_>,
    deeds: &[Deed<'_>],
    known: &Known<'_>,
) -> Vec<Stage> {
    let mut builder = Builder {
        plan,
        hosts,
        known,
        stages: Vec::new(),
        taken: BTreeSet::new(),
        started: BTreeMap::new(),
        unsettled: deeds
            .iter()
            .filter_map(|deed| match deed {
                Deed::Set(component, _) => Some((*component).clone()),
                Deed::Start(..)
                | Deed::LetIn(_)
                | Deed::System { .. }
                | Deed::Move(_)
                | Deed::Tell(..)
                | Deed::Exchange(_)
                | Deed::ShutOut(_) => None,
            })
            .collect(),
        has_images: false,
    };
    builder.prepare(deeds);
    let mut first = Some(&known.first).filter(|first| !first.is_empty());
    for deed in deeds {
        if let Some(first) = first.take_if(|_| deed.component().is_some()) {
            // The files say to whoever goes on after an interruption that this has begun.
            let take = hosts.keys().flat_map(|host| builder.take(host)).collect();
            builder.alone("the hosts take their new files".to_owned(), take);
            builder.stages.extend(first.iter().cloned());
        }
        if matches!(deed, Deed::Start(..)) && !builder.has_images {
            builder.images(deeds, false);
            builder.has_images = true;
        }
        builder.deed(deed);
    }
    builder.end(deeds);
    let stages = builder.stages.into_iter();
    stages.filter(|stage| !stage.steps.is_empty()).collect()
}

impl<'p> Builder<'p, '_> {
    /// Whatever can fail while nothing has changed: files and images.
    fn prepare(&mut self, deeds: &[Deed<'_>]) {
        let send = self.hosts.iter().map(|(host, there)| {
            // The next rollout has to know what the hosts were described as.
            let mut lines = vec![Hosts::send(self.plan, host, NAME)];
            if there.has_engine {
                lines.push(Hosts::roll(self.plan, host, "judge"));
            }
            Step {
                says: format!("{host} gets its files, beside those that it runs with"),
                lines,
            }
        });
        let send = send.collect();
        self.stages.push(Stage::of(send));
        self.images(deeds, true);
        // Where a member does not run yet, the system may lack what its program looks for.
        let changed: BTreeSet<&Name> = deeds.iter().filter_map(Deed::component).collect();
        let tried = self.plan.members().filter_map(|(workload, member)| {
            let (name, there) = (&member.name, self.hosts.get(member.host.as_str())?);
            let is_meant = changed.contains(&workload.component) && there.runs(name.as_str());
            Some(Step {
                says: format!("{name} tries its new files"),
                lines: vec![Hosts::tries(self.plan, workload, member).filter(|_| is_meant)?],
            })
        });
        let tried = tried.collect();
        self.stages.push(Stage::of(tried));
    }

    /// Brings the images of members that start anew to the hosts that lack them: those that had an engine before, or the others. What
    /// has a recipe is built on one host, and the others get it from there: the same recipe gives something else an hour later.
    fn images(&mut self, deeds: &[Deed<'_>], had_engine: bool) {
        let mut pulled: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        let mut loaded: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
        let mut built: BTreeMap<String, Built<'_>> = BTreeMap::new();
        for deed in deeds {
            let Deed::Start(_, round, anew) = deed else {
                continue;
            };
            for (host, members) in &round.hosts {
                let there = self.hosts.get(host.as_str()).copied();
                if there.is_some_and(|there| there.has_engine) != had_engine {
                    continue;
                }
                for name in members {
                    let Some((workload, _)) = self.member(name) else {
                        continue;
                    };
                    let image = workload.image.to_string();
                    if !anew && there.is_some_and(|there| there.has(&image)) {
                        continue;
                    }
                    if let Some((id, file)) = self.known.images.0.get(&image) {
                        let line = quoted(&["loaded", &image, id, file.as_str(), host]);
                        loaded.entry(host).or_default().insert(line);
                    } else if workload.build.is_some() {
                        let built = built.entry(image).or_default();
                        built.is_new |= anew;
                        built.members.push((host, name));
                    } else {
                        pulled.entry(host).or_default().push(name);
                    }
                }
            }
        }
        let loaded = loaded.into_iter().map(|(host, lines)| Step {
            says: format!("{host} gets the images that were saved"),
            lines: lines.into_iter().collect(),
        });
        let pulled = pulled.into_iter().map(|(host, members)| Step {
            says: format!("{host} gets the images that it lacks"),
            lines: vec![self.roll(host, "images", &members)],
        });
        let mut steps: Vec<Step> = loaded.chain(pulled).collect();
        let mut copies = Vec::new();
        for (image, Built { is_new, members }) in built {
            let mut hosts = self.hosts.iter();
            let owner = hosts.find(|(_, there)| !is_new && there.has(&image));
            let source = match (owner, members.first()) {
                (Some((host, _)), _) => *host,
                (None, Some((host, member))) => {
                    let (says, word) = match is_new {
                        true => (format!("{host} builds {image}"), "build"),
                        false => (format!("{host} has {image}, or builds it"), "images"),
                    };
                    steps.push(Step {
                        says,
                        lines: vec![self.roll(host, word, &[member])],
                    });
                    host
                }
                (None, None) => continue,
            };
            let others: BTreeSet<&str> = members.iter().map(|(host, _)| *host).collect();
            let others = others.into_iter().filter(|host| *host != source);
            copies.extend(others.map(|host| Step {
                says: format!("{host} gets {image} from {source}"),
                lines: vec![quoted(&["copied", &image, source, host])],
            }));
        }
        self.stages.push(Stage::of(steps));
        self.stages.push(Stage::of(copies));
    }

    fn roll(&self, host: &str, word: &str, members: &[&str]) -> String {
        Hosts::roll(self.plan, host, &format!("{word} {}", members.join(" ")))
    }

    fn member(&self, name: &str) -> Option<(&'p Workload, &'p Member)> {
        let mut members = self.plan.members();
        members.find(|(_, member)| member.name.as_str() == name)
    }

    fn deed(&mut self, deed: &Deed<'_>) {
        match deed {
            Deed::LetIn(hosts) => {
                let steps = hosts.iter().map(|host| Step {
                    says: format!("the packet filter of {host} lets in what is new"),
                    lines: vec![Hosts::let_in(self.plan, host)],
                });
                let steps = steps.collect();
                self.stages.push(Stage::of(steps));
            }
            Deed::System { hosts, filter } => self.systems(hosts, *filter),
            Deed::Start(component, round, _) => self.start(component, &round.hosts),
            Deed::Tell(component, lines) => {
                let hosts = self.hosts.keys();
                let mut all: Vec<String> = hosts.flat_map(|host| self.take(host)).collect();
                all.extend(lines.iter().cloned());
                self.alone(format!("{component} reads its new files"), all);
            }
            Deed::Set(component, lines) => {
                self.alone(format!("{component} gets its new settings"), lines.clone());
            }
            Deed::Exchange(host) => {
                let mut lines = self.take(host);
                lines.push(Hosts::rest(&self.plan.cluster, host));
                lines.push(Hosts::ready(&self.plan.cluster, host));
                self.alone(
                    format!("everything on {host}, because new members take the place of others"),
                    lines,
                );
            }
            Deed::ShutOut(hosts) => self.systems(hosts, true),
            // A rollout is refused before.
            Deed::Move(_) => {}
        }
    }

    /// Sets up the systems of hosts: one after the other, unless nothing runs there yet.
    fn systems(&mut self, hosts: &[String], filter: bool) {
        let word = if filter {
            "set-up"
        } else {
            "set-up old-filter"
        };
        let mut fresh = Vec::new();
        for host in hosts {
            let step = Step {
                says: format!("the system of {host}"),
                lines: vec![
                    Hosts::roll(self.plan, host, word),
                    // Its own connection: the new packet filter lets this machine in.
                    Hosts::roll(self.plan, host, "reached"),
                ],
            };
            let is_fresh = self
                .hosts
                .get(host.as_str())
                .is_none_or(|there| there.made.is_empty());
            match is_fresh {
                true => fresh.push(step),
                false => self.stages.push(Stage::of(vec![step])),
            }
        }
        self.stages.push(Stage::of(fresh));
    }

    /// Starts members anew. Those that run are replaced host by host, with the leading one last; new ones start together, because they
    /// may wait for one another.
    fn start(&mut self, component: &Name, hosts: &[(String, Vec<String>)]) {
        let runs = |host: &str, members: &[String]| {
            let there = self.hosts.get(host);
            there.is_some_and(|there| members.iter().any(|member| there.runs(member)))
        };
        let (mut old, new): (Vec<_>, Vec<_>) = hosts
            .iter()
            .partition(|(host, members)| runs(host, members));
        old.sort_by_key(|(host, members)| {
            let mut members = members.iter();
            let leads = members.any(|member| self.known.leaders.contains(member));
            (leads, self.zone(host))
        });
        let at_once = self.at_once(component);
        let mut together = Vec::new();
        for (host, members) in new {
            let joins = self.joins(host, members);
            if joins.is_empty() {
                together.push(self.started(host, members));
            } else {
                let lines = self.take(host).into_iter().chain(joins).collect();
                self.alone(format!("{} joins {component}", members.join(", ")), lines);
                let started = self.started(host, members);
                self.stages.push(Stage::of(vec![started]));
            }
        }
        self.stages.push(Stage::of(together));
        // Hosts in two zones are never without a component at the same time.
        let zones = old.chunk_by(|(one, _), (other, _)| self.zone(one) == self.zone(other));
        let batches: Vec<_> = zones.flat_map(|hosts| hosts.chunks(at_once)).collect();
        for batch in batches {
            let steps = batch
                .iter()
                .map(|(host, members)| self.started(host, members));
            let steps = steps.collect();
            let mut members = batch.iter().flat_map(|(_, members)| members);
            let watch = self.watch(
                component,
                members.any(|one| self.known.leaders.contains(one)),
            );
            self.stages.push(Stage { steps, watch });
            self.check(component, false);
        }
        if old.is_empty() {
            self.check(component, false);
        }
    }

    /// The lines that let members into a group which ran without them. One that has a container has joined, and may have data.
    fn joins(&self, host: &str, members: &[String]) -> Vec<String> {
        let made = self
            .hosts
            .get(host)
            .into_iter()
            .flat_map(|there| &there.made);
        let made: Vec<&String> = made.map(|made| &made.container.service).collect();
        let new = members.iter().filter(|name| !made.contains(name));
        let joins = new.filter_map(|name| {
            let (workload, member) = self.member(name)?;
            let before = self.known.before.members_of(workload);
            let is_new = before > 0 && usize::try_from(member.index).ok()? > before;
            membership::joins(self.plan, workload, member).filter(|_| is_new)
        });
        joins.flatten().collect()
    }

    /// How to see who leads a component.
    fn watch(&self, component: &Name, is_leader: bool) -> Option<Watch> {
        let own = self.own(component);
        let members =
            own.flat_map(|workload| workload.members.iter().map(move |one| (workload, one)));
        let lines = members.filter_map(|(workload, one)| Hosts::leads(self.plan, workload, one));
        let lines: Vec<String> = lines.collect();
        (!lines.is_empty()).then(|| Watch {
            component: component.to_string(),
            lines,
            is_leader,
        })
    }

    fn zone(&self, host: &str) -> Option<&Name> {
        let mut hosts = self.plan.inventory.hosts().iter();
        let host = hosts.find(|described| described.name.as_str() == host)?;
        host.zone.as_ref()
    }

    /// How many hosts may be without a component at the same time: one where members have data, else as many as it can spare.
    fn at_once(&self, component: &Name) -> usize {
        let mut all = 1;
        for workload in self.own(component) {
            if !workload.volumes.is_empty() {
                return 1;
            }
            let declared = self.plan.declared.get(&workload.name);
            all = all.max(declared.map_or(1, |declared| declared.spare));
        }
        // Half of the members serve whoever the others cannot.
        let members = self.own(component).map(|workload| workload.members.len());
        all.min(members.max().unwrap_or(1).div_ceil(4)).max(1)
    }

    fn own(&self, component: &Name) -> impl Iterator<Item = &Workload> {
        let workloads = self.plan.workloads.iter();
        workloads.filter(move |workload| &workload.component == component)
    }

    /// The step that starts members of a host anew, and waits until they are ready and others have noticed.
    fn started(&mut self, host: &str, members: &[String]) -> Step {
        let mut lines = self.take(host);
        let cluster = &self.plan.cluster;
        let own: Vec<(&Workload, &Member)> = members
            .iter()
            .filter_map(|name| self.member(name))
            .filter(|(workload, _)| !matches!(workload.kind, Kind::Scheduled(_)))
            .collect();
        let names: Vec<&str> = own.iter().map(|(_, member)| member.name.as_str()).collect();
        if !names.is_empty() {
            let all = names.iter().copied();
            let (anew, others): (Vec<&str>, Vec<&str>) =
                all.partition(|name| self.known.anew.contains(*name));
            if !others.is_empty() {
                lines.push(Hosts::up(cluster, host, &others.join(" ")));
            }
            if !anew.is_empty() {
                lines.push(Hosts::renew(self.plan, host, &anew.join(" ")));
            }
            let there = self.hosts.get(host);
            let replaced = own
                .iter()
                .filter(|(_, member)| there.is_some_and(|there| there.runs(member.name.as_str())));
            let settles = replaced.map(|(workload, _)| workload.settles.as_secs());
            let settles = settles.max().unwrap_or_default();
            let is_new = there.is_none_or(|there| names.iter().all(|name| !there.runs(name)));
            // Clients need a moment to find a member without data again. Those of a store are safe by its own check.
            let has_data = own.iter().any(|(workload, _)| !workload.volumes.is_empty());
            let mut waited = Vec::new();
            for (workload, member) in &own {
                let name = member.name.as_str();
                match Hosts::is_well(self.plan, workload, member).filter(|_| is_new || has_data) {
                    Some(asks) => {
                        let ready = ready(self.plan, host, &[name], ANY, 0).concat();
                        lines.push(format!("{} || {ready}", quoted(&["soon", &asks])));
                    }
                    None => waited.push(name),
                }
            }
            lines.extend(ready(self.plan, host, &waited, ANY, settles));
            let started = self.started.entry(host.to_owned()).or_default();
            started.extend(names.iter().map(|name| (*name).to_owned()));
        }
        Step {
            says: format!("{} on {host}", members.join(", ")),
            lines,
        }
    }

    /// Puts the new files of a host into their place, once.
    fn take(&mut self, host: &str) -> Vec<String> {
        let is_first = self.taken.insert(host.to_owned());
        let take = is_first.then(|| Hosts::roll(self.plan, host, "take"));
        take.into_iter().collect()
    }

    /// The component's own check, as the book has it. Those that watch others can succeed only at the end.
    fn check(&mut self, component: &Name, is_end: bool) {
        let mut order = self.plan.order.iter();
        let watches = order.any(|turn| &turn.component == component && turn.watches);
        if watches != is_end {
            return;
        }
        let made = self.hosts.values().flat_map(|there| &there.made);
        let mut made =
            made.filter_map(|made| Some((self.member(&made.container.service)?.0, made)));
        let is_upgraded = made.any(|(group, made)| {
            &group.component == component && group.image.to_string() != made.image
        });
        let lines = if is_upgraded { among_older } else { checks };
        let mut lines = lines(&Hosts, self.plan, component);
        if self.unsettled.contains(component) {
            lines.truncate(1);
        }
        lines.extend(self.known.alarms.as_ref().map(Alarms::calm));
        if !lines.is_empty() {
            self.alone(format!("{component} is whole"), lines);
        }
    }

    fn alone(&mut self, says: String, lines: Vec<String>) {
        self.stages.push(Stage::alone(says, lines));
    }

    /// Removes what is not described any more, and forgets the older files.
    fn end(&mut self, deeds: &[Deed<'_>]) {
        let started: BTreeSet<&Name> = deeds
            .iter()
            .filter_map(|deed| match deed {
                Deed::Start(component, ..) => Some(*component),
                Deed::LetIn(_)
                | Deed::System { .. }
                | Deed::Move(_)
                | Deed::Set(..)
                | Deed::Tell(..)
                | Deed::Exchange(_)
                | Deed::ShutOut(_) => None,
            })
            .collect();
        for component in std::mem::take(&mut self.unsettled) {
            self.check(&component, false);
        }
        for component in started {
            self.check(component, true);
        }
        let hosts = self.hosts;
        let steps = hosts.iter().map(|(host, there)| {
            let mut lines = self.take(host);
            let is_left = |name: &str| {
                self.plan
                    .members()
                    .all(|(_, member)| member.name.as_str() != name)
            };
            if there
                .made
                .iter()
                .any(|made| is_left(&made.container.service))
            {
                lines.push(Hosts::rest(&self.plan.cluster, host));
            }
            // The engine may not know yet what their own checks have said.
            let started = self.started.get(*host).into_iter().flatten();
            let started: Vec<&str> = started.map(String::as_str).collect();
            lines.extend(ready(self.plan, host, &started, ANY, 0));
            lines.push(Hosts::roll(self.plan, host, "done"));
            Step {
                says: format!("{host} has the new files"),
                lines,
            }
        });
        let steps = steps.collect();
        self.stages.push(Stage::of(steps));
    }
}

#[cfg(test)]
mod tests {
    use lurus_spec::Compiled;
    use lurus_spec::plan::Platform as _;
    use lurus_spec::targets::compose::Made;

    use super::*;
    use crate::commands::diff::Round;

    fn compiled() -> Compiled {
        let mut clusters = released::clusters();
        clusters.retain(|cluster| cluster.name.value.as_str() == "minimal");
        lurus_spec::compile(&clusters[0]).unwrap()
    }

    fn known<'t>(leaders: &[&str], images: &'t Kept) -> Known<'t> {
        Known {
            leaders: leaders.iter().map(|&name| name.to_owned()).collect(),
            anew: BTreeSet::new(),
            images,
            alarms: None,
            first: Vec::new(),
            before: Record::default(),
        }
    }

    /// A host on which these members run, from this image.
    fn there(running: &[&str], image: &str) -> There {
        let made = running
            .iter()
            .flat_map(|name| Made::read(&format!("1\t{name}\trunning\tUp\t{image}\td\tf")));
        There {
            has_engine: true,
            made: made.collect(),
            ..There::default()
        }
    }

    /// The stages that start the members of a component on three hosts, where some run already.
    fn started(component: &str, running: &[&str], leader: &str) -> Vec<Vec<String>> {
        let compiled = compiled();
        let plan = &compiled.plans[Hosts.name()];
        let component: Name = component.parse().unwrap();
        let placed = plan.placed(&component).into_iter().map(|(host, members)| {
            let members = members.iter().map(|member| member.name.to_string());
            (host.to_string(), members.collect())
        });
        let round = Round {
            component: component.to_string(),
            hosts: placed.collect(),
        };
        let there = there(running, "i");
        let hosts = round.hosts.clone();
        let places: Places<'_> = hosts
            .iter()
            .map(|(host, _)| (host.as_str(), &there))
            .collect();
        let deeds = [Deed::Start(&component, round, false)];
        let stages = stages(plan, &places, &deeds, &known(&[leader], &Kept::default()));
        let says = stages.into_iter().map(|stage| {
            let steps = stage.steps.into_iter();
            steps.map(|step| step.says).collect()
        });
        says.collect()
    }

    /// The stages in which members start.
    #[track_caller]
    fn check(component: &str, running: &[&str], leader: &str, expected: &[&[&str]]) {
        let stages = started(component, running, leader);
        let starts = stages.iter().filter(|says| {
            says.iter()
                .any(|says| says.starts_with(&format!("{component}-")))
        });
        let starts: Vec<&Vec<String>> = starts.collect();
        assert_eq!(starts, expected, "{stages:#?}");
    }

    #[test]
    fn new_members_start_together_because_they_wait_for_one_another() {
        let together = ["etcd-1 on node-1", "etcd-2 on node-2", "etcd-3 on node-3"];
        check("etcd", &[], "", &[&together]);
    }

    #[test]
    fn members_join_a_group_that_runs_one_after_the_other() {
        let compiled = compiled();
        let plan = &compiled.plans[Hosts.name()];
        let etcd = "etcd".parse().unwrap();
        let hosts = [2, 3].map(|at| (format!("node-{at}"), vec![format!("etcd-{at}")]));
        let round = Round {
            component: "etcd".to_owned(),
            hosts: hosts.to_vec(),
        };
        // The second has joined before an interruption.
        let (joined, fresh) = (there(&["etcd-2"], "i"), there(&[], "i"));
        let places = [("node-2", &joined), ("node-3", &fresh)].into();
        let images = Kept::default();
        let known = Known {
            before: Record::parse(r#"component etcd on = "node-1""#),
            ..known(&[], &images)
        };
        let stages = stages(plan, &places, &[Deed::Start(&etcd, round, false)], &known);
        let steps = stages.iter().flat_map(|stage| &stage.steps);
        let joins: Vec<&Step> = steps.filter(|step| step.says.contains("joins")).collect();
        assert_eq!(joins.len(), 1, "{joins:#?}");
        let lines = joins[0].lines.join("\n");
        let order = [
            "member remove",
            "volume rm",
            "member add etcd-3",
            "state=existing",
        ];
        let order = order.map(|text| lines.find(text));
        assert!(order[0].is_some() && order.is_sorted(), "{lines}");
    }

    #[test]
    fn the_member_that_others_follow_is_replaced_last() {
        let expected: [&[&str]; 3] = [
            &["pg-2, pg-exporter-2 on node-2"],
            &["pg-3, pg-exporter-3 on node-3"],
            &["pg-1, pg-exporter-1 on node-1"],
        ];
        check("pg", &["pg-1", "pg-2", "pg-3"], "pg-1", &expected);
    }

    #[test]
    fn a_program_reads_its_new_files_before_anything_changes() {
        let stages = started("nginx", &["nginx-1", "nginx-2"], "");
        let tried = ["nginx-1 tries its new files", "nginx-2 tries its new files"];
        let at = |first: &str| {
            stages
                .iter()
                .position(|says| says[0].contains(first))
                .unwrap()
        };
        assert_eq!(stages[at("tries")], tried);
        assert!(at("tries") < at(" on node-"), "{stages:#?}");
    }

    #[test]
    fn a_component_is_whole_before_its_next_member_changes() {
        let stages = started("pg", &["pg-1", "pg-2", "pg-3"], "pg-3");
        let whole = stages.iter().map(|stage| stage.concat());
        let whole: Vec<String> = whole
            .filter(|says| says.starts_with("pg"))
            .map(|says| says.chars().take(4).collect())
            .collect();
        assert_eq!(whole, ["pg-1", "pg i", "pg-2", "pg i", "pg-3", "pg i"]);
    }

    /// The lines that bring images to three hosts for a member of `pg` on each, where the first has the image already.
    fn images(is_new: bool, had_engine: bool, kept: &Kept) -> Vec<String> {
        let compiled = compiled();
        let plan = &compiled.plans[Hosts.name()];
        let (component, image) = ("pg".parse().unwrap(), image(plan));
        let hosts = [1, 2, 3].map(|at| (format!("node-{at}"), vec![format!("pg-{at}")]));
        let [first, other] = [there(&["pg-1"], &image), there(&[], "")].map(|there| There {
            has_engine: had_engine,
            ..there
        });
        let places = [("node-1", &first), ("node-2", &other), ("node-3", &other)];
        let round = Round {
            component: "pg".to_owned(),
            hosts: hosts.to_vec(),
        };
        let deeds = [Deed::Start(&component, round, is_new)];
        let stages = stages(plan, &places.into(), &deeds, &known(&[], kept));
        let lines = stages.into_iter().flat_map(|stage| stage.steps);
        let lines = lines.flat_map(|step| step.lines);
        let words = ["copied", "loaded", "rollout.sh build", "rollout.sh images"];
        let lines = lines.filter(|line| words.iter().any(|word| line.contains(word)));
        lines.map(|line| line.replace(&image, "IMAGE")).collect()
    }

    fn image(plan: &Plan) -> String {
        plan.workload(&"pg".parse().unwrap())
            .unwrap()
            .image
            .to_string()
    }

    #[test]
    fn an_image_with_a_recipe_is_built_once() {
        for had_engine in [true, false] {
            let copies = ["copied IMAGE node-1 node-2", "copied IMAGE node-1 node-3"];
            assert_eq!(images(false, had_engine, &Kept::default()), copies);
            let lines = images(true, had_engine, &Kept::default());
            assert!(lines[0].ends_with("rollout.sh build pg-1"), "{lines:?}");
            assert_eq!(lines[1..], copies);
        }
    }

    #[test]
    fn a_saved_image_comes_from_its_file() {
        let compiled = compiled();
        let image = image(&compiled.plans[Hosts.name()]);
        let kept = Kept([(image, ("1f".to_owned(), "/i.tar".into()))].into());
        let expected = [
            "loaded IMAGE 1f /i.tar node-2",
            "loaded IMAGE 1f /i.tar node-3",
        ];
        assert_eq!(images(false, true, &kept), expected);
    }
}
