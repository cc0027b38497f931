//! Asks the hosts what the planner of a rollout needs, and calls it. Nothing is changed.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::literal::{Name, Size};

use crate::backend::shell::Shell;
use crate::observe::departures::Departures;
use crate::observe::facts::HostFacts;
use crate::observe::former_hosts::{self, FormerHost};
use crate::observe::hosts::Observed;
use crate::observe::member_lists;
use crate::observe::secrets::LocalSecrets;
use crate::observe::{Observer, Query, Topic};
use crate::operations::rollout::{Options, Rollout, RolloutExtent};
use crate::planner::rollout::moving::{self, MovePlanner};
use crate::planner::rollout::{Differences, Planner, certificates};
use crate::safety::{CheckedPlan, Exception, admission, removal};
use crate::system::outcome::Failure;
use crate::system::outcome::refuse;
use crate::system::remote::{self, parallel_map};
use crate::system::target::On;
use crate::system::terminal::{WARNING, eprint};

const TOPICS: &[Topic<'_>] = &[
    Topic::Containers,
    Topic::Readiness,
    Topic::System,
    Topic::Deployment,
    Topic::Digests,
];

impl Rollout<'_> {
    pub(crate) fn planner<'p>(
        &'p self,
        options: &Options,
        secrets: &'p LocalSecrets,
    ) -> Planner<'p> {
        // Whatever else has changed had a pass of its own.
        let is_automatic =
            self.pass.changes_encryption() && options.consent.script_path().is_none();
        Planner {
            compiled: self.compiled,
            plan: self.plan,
            images: self.images,
            down_hosts: self.down_hosts,
            readiness_timeout: self.timeout,
            skips_migrations: self.skips_migrations,
            pass: self.pass,
            secrets,
            waivers: options
                .waivers
                .with_exception(is_automatic.then_some(Exception::Encryption)),
            starts_empty: options.starts_empty,
            automates_manual_steps: is_automatic,
            extent: options.extent,
        }
    }

    /// The checked stages that bring hosts with Compose to today's files; none if they run with them.
    pub(crate) fn host_stages(
        &self,
        options: &Options,
        observed: &Observed,
    ) -> Result<CheckedPlan, Failure> {
        let secrets = self.local_secrets(&observed.hosts)?;
        let planner = self.planner(options, &secrets);
        let differences = Differences::of(self.description, observed)?;
        let change = planner.change(observed, &differences)?;

        // Only what the change touches is asked, so that a release does not wait for a store that hangs.
        let mut queries = Query::roles(planner.possible_primaries(observed, &change));
        if planner.watches_alerts(observed, &change) {
            queries.extend(Query::alerts(self.plan, |one| observed.is_running(one)));
        }
        let containers = observed.machines().flat_map(|(_, facts)| &facts.containers);
        let present = containers
            .map(|one| one.container.service.as_str())
            .collect();
        let mut removals = removal::queries(self.plan, &present);
        removals.retain(|query| observed.is_running(query.member));
        queries.extend(removals);
        let mut observed = observed.clone();
        Observer::new(self.plan, On::Hosts, self.shell).query(&mut observed, &queries);
        refuse(removal::refusals(self.plan, &present, &observed))?;
        let mut notes = self.survey(&Vec::from_iter(change.hosts_to_set_up()), planner.waivers)?;
        for (host, facts) in &mut observed.hosts {
            facts.set_up_notes = notes.remove(host).unwrap_or_default();
        }
        if planner.needs_certificate_canary(&observed, &change) {
            let checks = certificates::canary_checks(self.plan, &observed, &secrets);
            observed.healthy.extend(self.first_healthy(&checks));
        }
        observed.volume_sizes = self.volume_sizes(&observed, &change.departures);
        planner.plan(&observed, &differences)
    }

    fn volume_sizes(
        &self,
        observed: &Observed,
        departures: &Departures<'_>,
    ) -> BTreeMap<String, Size> {
        let moving = MovePlanner {
            plan: self.plan,
            observed,
            departures,
            leaders: &BTreeSet::new(),
        };
        let sizes = parallel_map(&moving.size_queries(), |(volume, line)| {
            let kibibytes: u64 = self.shell.query(line).ok()?.trim().parse().ok()?;
            Some((
                volume.clone(),
                Size::of_bytes(kibibytes.saturating_mul(1024)),
            ))
        });
        sizes.into_iter().flatten().collect()
    }

    /// The component in which a new certificate can be tried.
    fn first_healthy(&self, checks: &[(Name, Vec<String>)]) -> Option<Name> {
        let passes = |line: &String| self.shell.query(line).is_ok();
        let healthy = checks.iter().find(|(_, lines)| lines.iter().all(passes));
        if healthy.is_none() && !checks.is_empty() {
            eprint(&format!(
                "{WARNING}warning:{WARNING:#} no member tries its new certificate first, \
                 because none of their components passes its check yet\n"
            ));
        }
        healthy.map(|(component, _)| component.clone())
    }

    pub(crate) fn observe(&self, options: &Options) -> Result<Observed, Failure> {
        let mut observed = Observed {
            hosts: self.gather_facts(options.target)?,
            ..Observed::default()
        };
        if options.target != On::Hosts {
            return Ok(observed);
        }
        // The restore of a site has found that no store has a member left.
        if options.extent == RolloutExtent::Full {
            observed.former_hosts = self.former_hosts(options, &observed)?;
        }
        if let Some(other) = self
            .down_hosts
            .iter()
            .find(|host| !observed.is_machine(self.plan, host))
        {
            let names = former_hosts::hosts_in_use(self.plan)
                .into_iter()
                .chain(observed.former_hosts.iter().map(FormerHost::name));
            let (cluster, names) = (&self.plan.folder, Vec::from_iter(names).join(", "));
            return Err(Failure::Usage(format!(
                "`--without {other}`: the hosts of {cluster} are {names}"
            )));
        }
        self.query_stores(&mut observed)?;
        Ok(observed)
    }

    /// The round that every rollout on hosts needs: member lists, quorums and drained instances.
    fn query_stores(&self, observed: &mut Observed) -> Result<(), Failure> {
        let (plan, shell) = (
            self.plan,
            self.shell_with_former_hosts(&observed.former_hosts),
        );
        let departures = Departures::of(plan, &self.compiled.record, observed);
        let mut queries = Query::drained(plan, |one| observed.is_running(one));
        let mut queried = Vec::new();
        for group in &plan.workloads {
            let carried = departures
                .early
                .iter()
                .filter(|one| one.transfers_volumes && one.workload.name == group.name);
            let members = group.members.iter().chain(carried.map(|one| &one.member));
            let members = Vec::from_iter(members.filter(|one| observed.is_running(one)));
            // A quorum matters only to a member that may start empty.
            let starts_member = group.members.iter().any(|one| {
                observed.hosts.contains_key(one.host.as_str()) && !observed.is_running(one)
            });
            queries.extend(member_lists::queries(group, &members, starts_member));
            queried.push((group, members));
        }
        Observer::new(plan, On::Hosts, &shell).query(observed, &queries);
        for (group, members) in queried {
            if let Some(answer) = member_lists::quorum(observed, group) {
                observed.quorums.insert(group.name.clone(), answer);
            }
            let Some(commands) = group.membership.list.as_ref() else {
                continue;
            };
            match &member_lists::lists(observed, commands, &members)[..] {
                [] => {}
                [list] => drop(
                    observed
                        .member_lists
                        .insert(group.name.clone(), list.clone()),
                ),
                [..] => refuse(vec![format!(
                    "the members of {} have different member lists: if hosts have returned after \
                     a quorum recovery, turn them off, and replace them with empty ones; \
                     else run the command again",
                    group.name
                )])?,
            }
        }
        Ok(())
    }

    fn former_hosts(
        &self,
        options: &Options,
        observed: &Observed,
    ) -> Result<Vec<FormerHost>, Failure> {
        let ask = |host: &str, shell: &Shell<'_>| {
            let facts = Observer::new(self.plan, On::Hosts, shell).facts(host, TOPICS)?;
            if facts.sudo_error.is_empty() {
                Ok(facts)
            } else {
                Err(facts.sudo_error)
            }
        };
        let mut named = BTreeSet::new();
        if let Some(host) = &options.former_host {
            match ask(host, self.shell) {
                Ok(facts) if !facts.settings.is_empty() || !observed.settings().is_empty() => {
                    named = facts.settings
                }
                Ok(_) => refuse(vec![format!(
                    "`--from {host}`: no rollout has deployed {} there",
                    self.plan.folder
                )])?,
                Err(why) => refuse(vec![format!(
                    "`--from {host}` does not answer: {why}; see `ssh {host} sudo -n true`"
                )])?,
            }
        }
        let settings = observed.settings().into_iter().chain(&named);
        let mut previous =
            former_hosts::find(self.plan, &self.compiled.record, &observed.hosts, settings);
        let shell = self.shell_with_former_hosts(&previous);
        let answers = parallel_map(&previous, |host| {
            let is_skipped = self.down_hosts.iter().any(|name| name == host.name());
            (!is_skipped).then(|| ask(host.name(), &shell))
        });
        for (host, answer) in previous.iter_mut().zip(answers) {
            match answer {
                Some(Ok(facts)) if !host.is(&facts) => {
                    host.facts = Err(format!(
                        "ssh reaches another machine, with the addresses {}",
                        facts.addresses.join(", ")
                    ))
                }
                Some(answer) => host.facts = answer,
                None => {}
            }
        }
        // A described host may have kept its old address beside a new one.
        previous.retain(|host| !observed.hosts.values().any(|facts| host.is(facts)));
        Ok(previous)
    }

    /// A shell that also reaches former hosts.
    pub(crate) fn shell_with_former_hosts(&self, previous: &[FormerHost]) -> Shell<'_> {
        let mut prelude = self.shell.prelude.clone() + &moving::shell_functions();
        let aliases = Vec::from_iter(
            previous
                .iter()
                .map(|host| &host.ssh)
                .filter(|alias| !alias.options.is_empty()),
        );
        if !aliases.is_empty() {
            prelude += &remote::ssh_function_with(self.plan, &aliases);
        }
        Shell {
            folder: self.shell.folder,
            prelude,
            advisor: self.shell.advisor.clone(),
        }
    }

    /// Fails with the names of all hosts that do not answer.
    pub(crate) fn gather_facts(&self, on: On) -> Result<BTreeMap<String, HostFacts>, Failure> {
        let topics = match on {
            On::K3s => &[Topic::System, Topic::Digests],
            On::Hosts | On::Local => TOPICS,
        };
        let observer = Observer::new(self.plan, on, self.shell)
            .with_hosts(former_hosts::hosts_in_use(self.plan));
        let observed = observer.without_hosts(self.down_hosts).observe(topics);
        admission::ensure_responsive(&observed, self.down_hosts)?;
        Ok(observed.hosts)
    }
}
