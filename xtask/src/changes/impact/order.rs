//! Finds the work that a change of the files has for the [phases](Phase) of a rollout, and prints it in their order, with the commands
//! that differ from the usual ones in the runbook.
//!
//! Clients stay connected as far as possible: hosts let in what is new first, and shut out what is old last. This module must
//! not depend on any product.

use std::collections::{BTreeMap, BTreeSet};

use lurus_spec::Compiled;
use lurus_spec::file_tree::TreePath;
use lurus_spec::literal::Name;
use lurus_spec::model::Encryption;
use lurus_spec::plan::{Cost, Kind, Plan, Platform as _};
use lurus_spec::settings::{Change, ENCRYPTION_OPTION, NAME, Record, Subject};
use lurus_spec::targets::Target as _;
use lurus_spec::targets::hosts::Hosts;
use lurus_spec::targets::local::Local;

use self::host::Host;
use super::firewall;
use crate::changes::phases::{Phase, SetUp, Update, UpdateStep, Work};
use crate::changes::proxies::{proxied_stores, reload_proxies_first};
use crate::changes::relocated::{Relocation, obstacle, relocations};
use crate::changes::{Compose, automatic_steps};
use crate::repo::description::Description;
use crate::repo::sync::Comparison;
use crate::system::terminal::HEADING;

mod host;
#[cfg(test)]
mod tests;

/// A numbered entry of the printed order.
struct Entry<'p> {
    /// The component that changes; `None` if it is about whole hosts.
    component: Option<&'p Name>,
    description: String,
    /// What to type in place of the usual command.
    commands: Vec<String>,
}

/// Members that do not run as the files of their host say, by host.
pub(crate) type StaleMembers = BTreeMap<String, BTreeSet<String>>;

/// The order for each cluster that needs steps on its hosts.
pub(in crate::changes) fn orders(
    description: &Description,
    compose: &BTreeMap<TreePath, Compose>,
    comparison: &Comparison,
) -> String {
    let mut out = String::new();
    for compiled in &description.compiled {
        let changes = changes(compiled, comparison);
        out += &local_commands(compiled, compose);
        let Some(plan) = compiled.plans.get(Hosts.name()) else {
            continue;
        };
        let place = format!("{}/{}", compiled.name, Hosts.name());
        let hosts = host_changes(compiled, plan, compose, comparison);
        let (folder, state) = (Hosts::folder(plan), Hosts::state_folder(plan));
        if hosts.values().any(|host| host.migrates_from_home(&state)) {
            out += &format!(
                "{HEADING}{place}{HEADING:#} moves from the ssh account's home to {folder}: `cargo xtask rollout {}` restarts every member once, primary last; volumes and passwords stay\n",
                compiled.name
            );
        }
        let before = comparison.old_text(&format!("{}/{NAME}", compiled.name));
        let before = Record::parse(&before.unwrap_or_default());
        let relocated = relocations(plan, &before, &compiled.record);
        let is_refused = |moved: &Relocation<'_>| moved.workload.membership.only_copy.is_some();
        if relocated
            .iter()
            .any(|moved| !moved.keeps_host_name() || is_refused(moved))
        {
            out += &format!(
                "{HEADING}{place}{HEADING:#} {}",
                move_advice(plan, &before, &relocated)
            );
            continue;
        }
        // Its passes have files that no commit has, and commands that members get together.
        if changes.iter().any(changes_encryption) {
            out += &format!(
                "{HEADING}{place}{HEADING:#} changes its encryption, one state at a time: do not copy these files by hand, but run `cargo xtask rollout {}`\n",
                compiled.name
            );
            continue;
        }
        let mut work = rollout_work(plan, &hosts, &changes);
        reload_proxies_first(
            plan,
            &compiled.record,
            [&before].into_iter(),
            &mut work.batches,
        );
        let steps = entries(plan, &hosts, &work);
        if steps.is_empty() {
            continue;
        }
        let how = match changes_addresses(&changes) {
            true => "if the machines stay the same, follow \"Change host addresses\" in the runbook; onto a new machine, `rollout` moves the members if another host stays, and else starts empty: give the new one a new name".to_owned(),
            false => format!("`cargo xtask rollout {}` does it", compiled.name),
        };
        out += &format!(
            "{HEADING}{place}{HEADING:#} is updated in this order, one host at a time; {how}\n"
        );
        let mut migrations: Vec<_> = plan.migrations().map(|(workload, _)| workload).collect();
        migrations.retain(|component_workloads| {
            steps
                .iter()
                .any(|step| step.component == Some(&component_workloads.component))
        });
        for (number, step) in (1..).zip(&steps) {
            let workloads = plan.workloads.iter();
            let component_workloads = workloads.filter(|component_workloads| {
                step.component == Some(&component_workloads.component)
            });
            for due in migrations.extract_if(.., |due| {
                component_workloads
                    .clone()
                    .any(|component_workloads| component_workloads.awaits_migration_of(due))
            }) {
                let line = Hosts::manual_migration(plan, due);
                out += &format!(
                    "{:>13}the migration of {}\n{:>15}{line}\n",
                    "", due.name, ""
                );
            }
            out += &format!("{number:>11}  {}\n", step.description);
            out.extend(
                step.commands
                    .iter()
                    .map(|line| format!("{:>15}{line}\n", "")),
            );
        }
        let waits = unreachable_notes(plan, &hosts, &steps).into_iter();
        out.extend(waits.map(|(_, line)| format!("{:>13}{line}\n", "")));
    }
    out
}

/// What a rollout on hosts does to members that run.
#[derive(Debug, Default)]
pub(crate) struct Disruption {
    pub(crate) restarted: BTreeSet<String>,
    /// The components whose clients cannot connect for a while, because their port changes.
    pub(crate) unreachable: Vec<String>,
}

pub(in crate::changes) fn disruption(
    compiled: &Compiled,
    plan: &Plan,
    compose: &BTreeMap<TreePath, Compose>,
    comparison: &Comparison,
) -> Disruption {
    let hosts = host_changes(compiled, plan, compose, comparison);
    let work = rollout_work(plan, &hosts, &changes(compiled, comparison));
    let members = work.batches.iter().flat_map(UpdateStep::members);
    let mut restarted = BTreeSet::from_iter(members.map(|(_, member)| member.to_owned()));
    let members = plan.members().map(|(_, member)| member);
    let readdressed = members.filter(|one| work.readdressed_hosts.contains(&one.host.to_string()));
    restarted.extend(readdressed.map(|member| member.name.to_string()));
    let settings = automatic_steps(comparison, &format!("{}/{}", compiled.name, Hosts.name()));
    let renewed = settings
        .into_iter()
        .filter(|(_, steps)| steps.iter().any(|steps| steps.needs_restart));
    restarted.extend(renewed.map(|(member, _)| member));
    let projects = || hosts.values().filter_map(|host| host.project);
    let leaving = BTreeSet::from_iter(projects().flat_map(|(before, after)| before.without(after)));
    for added in projects().flat_map(|(before, after)| after.without(before)) {
        if !leaving.contains(added) {
            restarted.remove(added);
        }
    }
    let unreachable = unreachable_notes(plan, &hosts, &entries(plan, &hosts, &work))
        .into_iter()
        .map(|(component, _)| component.to_string());
    Disruption {
        restarted,
        unreachable: unreachable.collect(),
    }
}

/// What to do about members that move. Their order depends on what runs, so only `rollout` knows it.
fn move_advice(plan: &Plan, before: &Record, relocated: &[Relocation<'_>]) -> String {
    let (cluster, first) = (&plan.folder, &relocated[0]);
    let obstacles = BTreeSet::from_iter(relocated.iter().filter_map(|moved| {
        Some(format!(
            "  {} cannot move: {}\n",
            moved.member.name,
            obstacle(plan, moved.workload)?
        ))
    }));
    let how = if !obstacles.is_empty() {
        "`rollout` refuses them".to_owned()
    } else if plan
        .members()
        .any(|(_, member)| before.has_members_on(member.host.as_str()))
    {
        format!("`cargo xtask rollout {cluster}` moves them")
    } else {
        format!(
            "no host stays, so the data moves only with `cargo xtask rollout {cluster} --from {}`",
            first.from
        )
    };
    format!(
        "moves members, such as {first}: do not copy these files by hand; {how}\n{}",
        String::from_iter(obstacles)
    )
}

/// The work that brings the hosts of a cluster to its files. `stale` names members that are recreated although their files are as they were.
/// `is_absent` says whether a host lacks the container of one of those.
pub(crate) fn order<'p>(
    compiled: &'p Compiled,
    plan: &'p Plan,
    compose: &BTreeMap<TreePath, Compose>,
    comparison: &Comparison,
    stale: &StaleMembers,
    is_absent: impl Fn(&str, &str) -> bool,
) -> Work<'p> {
    let mut hosts = host_changes(compiled, plan, compose, comparison);
    for (host, members) in stale {
        let entry = hosts.entry(host).or_default();
        entry.stale = members.iter().map(String::as_str).collect();
        entry.absent = entry
            .stale
            .iter()
            .copied()
            .filter(|member| is_absent(host, member))
            .collect();
    }
    rollout_work(plan, &hosts, &changes(compiled, comparison))
}

/// The members whose restart has to be forced, because their Compose service stays the same.
pub(crate) fn forced_restarts<'p>(
    compiled: &Compiled,
    plan: &'p Plan,
    compose: &BTreeMap<TreePath, Compose>,
    comparison: &Comparison,
) -> Vec<&'p str> {
    let hosts = host_changes(compiled, plan, compose, comparison);
    let forced = plan.members().filter_map(|(_, member)| {
        let (name, host) = (member.name.as_str(), hosts.get(member.host.as_str())?);
        host.needs_force(name).then_some(name)
    });
    forced.collect()
}

/// What changes on each host.
fn host_changes<'c>(
    compiled: &Compiled,
    plan: &'c Plan,
    compose: &'c BTreeMap<TreePath, Compose>,
    comparison: &'c Comparison,
) -> BTreeMap<&'c str, Host<'c>> {
    let place = format!("{}/{}", compiled.name, Hosts.name());
    let mut hosts: BTreeMap<&str, Host<'_>> = BTreeMap::new();
    for (path, read) in compose {
        if let (Some((host, _)), Ok(project)) = (split_host_path(path.as_str(), &place, plan), read)
        {
            hosts.entry(host).or_default().set_project(project);
        }
    }
    for diff in &comparison.diffs {
        if let Some((host, path)) = split_host_path(diff.path.as_str(), &place, plan) {
            hosts.entry(host).or_default().files.insert(path, diff);
        }
    }
    hosts
}

/// What applies a change on the local engine, if it recreates anything there.
fn local_commands(compiled: &Compiled, compose: &BTreeMap<TreePath, Compose>) -> String {
    let place = format!("{}/{}", compiled.name, Local.name());
    let mut local_files = compose
        .iter()
        .filter(|(path, _)| path.as_str().starts_with(&format!("{place}/")));
    let is_changed = local_files.any(|(_, read)| {
        let changed = read.as_ref().map(|(before, after)| after.replaces(before));
        changed.unwrap_or_default()
    });
    let line = format!(
        "{HEADING}{place}{HEADING:#} is updated by `cargo xtask up {}`, with a rolling restart\n",
        compiled.name
    );
    if is_changed { line } else { String::new() }
}

/// The host to which a file in this folder of a cluster belongs, and the path in the folder of the host. `None` if the host is no
/// longer described: it gets no files.
fn split_host_path<'p>(path: &'p str, place: &str, plan: &Plan) -> Option<(&'p str, &'p str)> {
    let path = path.strip_prefix(place)?.strip_prefix('/')?;
    let (host, path) = path.split_once('/')?;
    plan.inventory.find_host(host).map(|_| (host, path))
}

/// The settings that change, if the earlier ones are known.
fn changes(compiled: &Compiled, comparison: &Comparison) -> Vec<Change> {
    let before = comparison.old_text(&format!("{}/{NAME}", compiled.name));
    let changes = before.map(|before| Record::parse(&before).changes(&compiled.record));
    changes.unwrap_or_default()
}

/// Whether a store that exists gets another state of encryption.
fn changes_encryption(change: &Change) -> bool {
    let state = |said: &Option<String>| said.as_deref().and_then(Encryption::named);
    let [before, after] =
        [&change.before, &change.after].map(|said| state(said).unwrap_or(Encryption::Off));
    change.option == ENCRYPTION_OPTION && before != after
}

/// Whether existing hosts get other addresses.
fn changes_addresses(changes: &[Change]) -> bool {
    changes.iter().any(|change| {
        let is_of_host = matches!(change.subject, Subject::Host(_)) && change.option == "address";
        is_of_host && change.before.is_some() && change.after.is_some()
    })
}

fn rollout_work<'p>(
    plan: &'p Plan,
    hosts: &BTreeMap<&str, Host<'_>>,
    changes: &[Change],
) -> Work<'p> {
    let named = |is_selected: &dyn Fn(&Host<'_>) -> bool| -> Vec<String> {
        let selected = hosts.iter().filter(|(_, host)| is_selected(host));
        selected.map(|(name, _)| (*name).to_owned()).collect()
    };
    // The files of a host name the other hosts, so members with new addresses do not find members with old ones.
    if changes_addresses(changes) {
        return Work {
            readdressed_hosts: named(&|host| host.project.is_some()),
            ..Work::default()
        };
    }
    let mut batches = Vec::new();
    // The hosts that still run members whose places others take.
    let exchanging = hosts.iter().filter(|(_, host)| host.replaces_members);
    let mut occupied: BTreeSet<&str> = exchanging.map(|(name, _)| *name).collect();
    for turn in &plan.order {
        // New members are refused by those that do not know them yet.
        batches.extend(reload_batch(plan, hosts, &turn.component, false));
        batches.extend(restart_updates(plan, hosts, &turn.component, &mut occupied));
    }
    for turn in &plan.order {
        batches.extend(reload_batch(plan, hosts, &turn.component, true));
    }
    // Whoever still uses an old port or address needs it until everybody has new files.
    let is_late = |host: &Host<'_>| !batches.is_empty() && host.narrows_firewall();
    let early = named(&|host| host.has_system_files() && !is_late(host));
    let others = named(&|host| host.has_more_than_firewall() && is_late(host));
    let set_ups = [(early, true), (others, false)].into_iter();
    let set_ups = set_ups.filter(|(hosts, _)| !hosts.is_empty());
    Work {
        firewalls_to_open: named(&|host| host.widens_firewall() && is_late(host)),
        set_ups: Vec::from_iter(set_ups.map(|(hosts, has_firewall)| SetUp {
            hosts,
            has_firewall,
        })),
        firewalls_to_close: named(&is_late),
        batches,
        ..Work::default()
    }
}

fn entries<'p>(plan: &Plan, hosts: &BTreeMap<&str, Host<'_>>, work: &Work<'p>) -> Vec<Entry<'p>> {
    let of_hosts = |description, commands| Entry {
        component: None,
        description,
        commands,
    };
    let firewalls = |hosts: &[String], change: &str, line: String| {
        let description = format!("the firewalls of {} {change}", hosts.join(", "));
        (!hosts.is_empty()).then(|| of_hosts(description, vec![line]))
    };
    let readdressed = work.readdressed_hosts.iter();
    let mut entries = Vec::from_iter(
        readdressed.map(|host| of_hosts(format!("{host}, with everything on it"), Vec::new())),
    );
    for phase in Phase::ALL {
        match phase {
            Phase::OpenFirewalls => entries.extend(firewalls(
                &work.firewalls_to_open,
                "get the new rules in addition to the old ones, before you copy any files",
                Hosts::add_firewall_rules(plan, "HOST"),
            )),
            Phase::SetUpSystems => entries.extend(work.set_ups.iter().map(|set_up| {
                let but = if set_up.has_firewall {
                    ""
                } else {
                    ", without etc/nftables.conf"
                };
                let description = format!("the system files of {}{but}", set_up.hosts.join(", "));
                of_hosts(description, Vec::new())
            })),
            Phase::UpdateComponents => {
                entries.extend(work.batches.iter().map(|batch| entry(plan, hosts, batch)));
            }
            Phase::CloseFirewalls => entries.extend(firewalls(
                &work.firewalls_to_close,
                "drop the old rules",
                Hosts::replace_firewall(plan, "HOST"),
            )),
            // These depend on what the hosts run, or need nothing of somebody who copies the files by hand.
            Phase::NoteFormerHosts
            | Phase::AwaitEncryptedClients
            | Phase::TryCertificate
            | Phase::KeepOut
            | Phase::SendFiles
            | Phase::FetchImages
            | Phase::Validate
            | Phase::FetchImagesOfNewHosts
            | Phase::StopClients
            | Phase::Vacate
            | Phase::PrepareStores
            | Phase::AnnounceAddresses
            | Phase::FenceOldAddresses
            | Phase::OrderCertificates
            | Phase::Verify
            | Phase::Finish
            | Phase::Readdress
            | Phase::ShareCertificates
            | Phase::EndDrains
            | Phase::NoteDeployment
            | Phase::RemoveFormerHosts => {}
        }
    }
    entries
}

fn entry<'p>(plan: &Plan, hosts: &BTreeMap<&str, Host<'_>>, batch: &UpdateStep<'p>) -> Entry<'p> {
    let (component, places) = (batch.component, batch.hosts.iter());
    let places = places.map(|(host, members)| format!("{host} ({})", members.join(" ")));
    let members = format!("{component}: {}", Vec::from_iter(places).join(", "));
    let (description, commands) = match batch.update {
        Update::Exchange => {
            let args = if batch.rebuilds_images {
                "--build MEMBERS"
            } else {
                "MEMBERS"
            };
            (
                format!("{members}, replacing members that are no longer described"),
                vec![Hosts::up_removing_orphans(plan, "HOST", args)],
            )
        }
        Update::Restart => {
            let build = batch
                .rebuilds_images
                .then(|| Hosts::build(plan, "HOST", "MEMBERS"));
            let is_forced = batch
                .members()
                .any(|(host, one)| hosts[host].needs_force(one));
            let force = is_forced.then(|| Hosts::up(plan, "HOST", "--force-recreate MEMBERS"));
            (members, Vec::from_iter(build.or(force)))
        }
        Update::Reload | Update::Configure => {
            let suffix = match (batch.lines.is_empty(), batch.has_procedure) {
                (true, _) => ": what `procedure` says above",
                (false, false) => " reloads its configuration",
                (false, true) => " reloads its configuration; then what `procedure` says above",
            };
            (format!("{component}{suffix}"), batch.lines.clone())
        }
    };
    Entry {
        component: Some(component),
        description,
        commands,
    }
}

/// The turns in which members of a component restart, and in which new ones take the place of others on the `occupied` hosts.
fn restart_updates<'p>(
    plan: &Plan,
    hosts: &BTreeMap<&str, Host<'_>>,
    component: &'p Name,
    occupied: &mut BTreeSet<&str>,
) -> Vec<UpdateStep<'p>> {
    let exchanges = |name: &str, member: &str| {
        let mut members = plan.members();
        // A scheduled task starts no container now.
        let mut starts = || {
            members.any(|(group, one)| {
                one.name.as_str() == member && !matches!(group.kind, Kind::Scheduled(_))
            })
        };
        occupied.contains(name) && hosts[name].is_new(member) && starts()
    };
    let exchanged = UpdateStep::of(plan, component, Update::Exchange, exchanges);
    let restarted = UpdateStep::of(plan, component, Update::Restart, |name, member| {
        hosts.get(name).is_some_and(|host| host.recreates(member)) && !exchanges(name, member)
    });
    occupied.retain(|name| exchanged.hosts.iter().all(|(host, _)| host != name));
    let mut batches = vec![exchanged, restarted];
    batches.retain(|batch| !batch.hosts.is_empty());
    for batch in &mut batches {
        let builds = batch
            .members()
            .any(|(host, one)| hosts[host].rebuilds_image(one));
        batch.rebuilds_images = builds;
    }
    batches
}

/// The turn in which running members of a component are told about their new files; `None` if none is. `exchanges` selects the
/// hosts on which members take the place of others, or the other hosts.
fn reload_batch<'p>(
    plan: &Plan,
    hosts: &BTreeMap<&str, Host<'_>>,
    component: &'p Name,
    exchanges: bool,
) -> Option<UpdateStep<'p>> {
    let (mut types, mut has_steps) = (Vec::new(), false);
    let grows = gains_members(plan, hosts, component)
        || proxied_stores(plan, component)
            .any(|store| gains_members(plan, hosts, &store.component));
    for (name, members) in plan.members_by_host(component) {
        let host = hosts.get(name.as_str());
        let Some(host) = host.filter(|host| host.replaces_members == exchanges) else {
            continue;
        };
        for member in members {
            let name = member.name.as_str();
            let restarts = host.recreates(name);
            if restarts && (!grows || exchanges || host.lacks(name)) {
                continue;
            }
            for cost in host.costs(name) {
                match cost {
                    // It has to know the new members before it restarts. It may be down, or reject files meant for its new image.
                    Cost::Reload(how) if restarts => {
                        let line = Hosts.reload(plan, member, &how);
                        types.extend(line.map(|line| format!("{line} || [ $? != 255 ]")));
                    }
                    Cost::Reload(how) => types.extend(Hosts.reload(plan, member, &how)),
                    Cost::Steps(_) | Cost::Procedure(_) => has_steps |= !restarts,
                    Cost::Nothing | Cost::Restart | Cost::Recreate | Cost::DataDanger(_) => {}
                }
            }
        }
    }
    (has_steps || !types.is_empty()).then(|| UpdateStep {
        has_procedure: has_steps,
        ..UpdateStep::running(component, Update::Reload, types)
    })
}

/// Whether a store gets new members.
fn gains_members(plan: &Plan, hosts: &BTreeMap<&str, Host<'_>>, component: &Name) -> bool {
    let groups = plan.workloads.iter();
    let stores = groups.filter(|group| group.component == *component && !group.volumes.is_empty());
    stores.flat_map(|group| &group.members).any(|member| {
        let host = hosts.get(member.host.as_str());
        host.is_some_and(|host| host.lacks(member.name.as_str()))
    })
}

/// Who cannot reach a component that listens on another port, and until which step.
fn unreachable_notes<'p>(
    plan: &'p Plan,
    hosts: &BTreeMap<&str, Host<'_>>,
    steps: &[Entry<'_>],
) -> Vec<(&'p Name, String)> {
    let filters = hosts.values().filter_map(Host::firewalls);
    let moved = filters.flat_map(|(before, after)| firewall::moved_listeners(before, after));
    let moved: BTreeSet<(String, String)> = moved.collect();
    let mut callers: BTreeMap<&Name, BTreeSet<&Name>> = BTreeMap::new();
    for (group, port) in &moved {
        let mut workloads = plan.workloads.iter();
        let Some(workload) = workloads.find(|workload| workload.name.as_str() == group) else {
            continue;
        };
        let ports = workload.members.iter().flat_map(|member| &member.ports);
        let ports = ports.filter(|component_steps| component_steps.port.to_string() == *port);
        let ports: Vec<_> = ports.map(|component_steps| &component_steps.name).collect();
        let flows = plan.flows.iter();
        let flows = flows.filter(|flow| flow.to == workload.name && ports.contains(&&flow.port));
        let from = flows.filter_map(|flow| plan.workload(&flow.from));
        let from = from.map(|workload| &workload.component);
        let known = callers.entry(&workload.component).or_default();
        known.extend(from.filter(|component| **component != workload.component));
    }
    let numbers = |component: &Name| -> Vec<usize> {
        let steps = (1..).zip(steps);
        let component_steps = steps.filter(|(_, step)| step.component == Some(component));
        component_steps.map(|(number, _)| number).collect()
    };
    let lines = callers.into_iter().filter_map(|(component, callers)| {
        let first = *numbers(component).first()?;
        let waiting = callers.into_iter().filter_map(|caller| {
            let last = *numbers(caller).last()?;
            (last > first).then(|| format!("{caller} until step {last}"))
        });
        let waiting: Vec<String> = waiting.collect();
        let waiting = (!waiting.is_empty()).then(|| waiting.join(", "))?;
        let line = format!(
            "{component} changes its port from step {first} on; these clients cannot connect for a while: {waiting}"
        );
        Some((component, line))
    });
    lines.collect()
}
