//! The whole plans of rollouts, from fixed facts about the hosts.

mod copied;
mod danger_tests;
mod moves;
mod user_impact;

use std::sync::Arc;

use crate::observe::member_lists;
use camino::Utf8Path;
use lurus_spec::model::{Encryption, ImagePin, Inventory};
use lurus_spec::plan::Member;
use lurus_spec::plan::member_list::ListedMember;
use lurus_spec::plan::{Kind, Workload};
use lurus_spec::settings::NAME;
use lurus_spec::targets::compose::{ComposeFile, ObservedContainer};
use tempfile::TempDir;

use super::*;
use crate::Spec;
use crate::backend::answer::Answer;
use crate::backend::shell::FUNCTIONS;
use crate::fixture::template::{
    TEMPLATE, WITH_CACHE_BACKUPS, assert_commands, assert_plan, cluster_on_hosts, edited, on_hosts,
    shell,
};
use crate::observe::alerts::Alerts;
use crate::observe::facts::group_of;
use crate::observe::secrets::LocalSecrets;
use crate::planner::rollout::Differences;
use crate::repo::sync::{Mode, sync};
use crate::run::session::listing;
use crate::safety::Waivers;
use crate::step::Stage;

/// A description with its generated files.
struct Commit<'d> {
    description: &'d Description,
    workspace: Workspace,
    /// Whether its rollout gets `--anyway`.
    anyway: bool,
    _folder: TempDir,
}

impl<'d> Commit<'d> {
    fn of(description: &'d Description) -> Self {
        let folder = TempDir::new().unwrap();
        let generated = Utf8Path::from_path(folder.path())
            .unwrap()
            .join("generated");
        sync(
            &description.tree(),
            &generated,
            &description.scope,
            Mode::Write,
        )
        .unwrap();
        Self {
            description,
            workspace: Workspace::new(Spec::default(), Some(generated)).unwrap(),
            anyway: false,
            _folder: folder,
        }
    }

    fn hosts_plan(&self) -> &Plan {
        &self.description.compiled[0].plans[Hosts.name()]
    }

    /// The hosts after a rollout of this commit.
    fn deployed_hosts(&self) -> Observed {
        let plan = self.hosts_plan();
        let hosts = former_hosts::hosts_in_use(plan).into_iter();
        let lists = member_lists::stores(plan).map(|(group, _)| {
            (
                group.name.clone(),
                group.members.iter().map(format_listing).collect(),
            )
        });
        Observed {
            hosts: hosts
                .map(|host| (host.to_owned(), self.healthy_host(host)))
                .collect(),
            member_lists: lists.collect(),
            ..Observed::default()
        }
    }

    /// What a rollout of this commit sees of the hosts of another.
    fn observe_hosts_of(&self, mut observed: Observed) -> Observed {
        let plan = self.hosts_plan();
        let mut machines = Vec::from_iter(std::mem::take(&mut observed.hosts).into_values());
        let settings = BTreeSet::from_iter(
            machines
                .iter()
                .flat_map(|facts| facts.settings.union(&facts.interrupted_settings))
                .cloned(),
        );
        let mut take = |address: &String| {
            machines
                .extract_if(.., |facts| facts.addresses.contains(address))
                .next()
        };
        for host in plan.inventory.hosts() {
            let facts = take(&host.addresses[0].ip.to_string()).unwrap_or_else(empty_host);
            observed.hosts.insert(host.name.to_string(), facts);
        }
        observed.former_hosts = former_hosts::find(
            plan,
            &self.description.compiled[0].record,
            &observed.hosts,
            &settings,
        );
        for host in &mut observed.former_hosts {
            host.facts = take(&host.addresses["lan"]).ok_or_else(|| "timed out".to_owned());
        }
        observed
    }

    fn healthy_host(&self, host: &str) -> HostFacts {
        let plan = self.hosts_plan();
        let (compiled, folder) = (&self.description.compiled[0], format!("shop/hosts/{host}/"));
        let runs = BTreeMap::from_iter(compiled.tree.iter().filter_map(|(path, file)| {
            let path = path.as_str();
            let inside = path
                .strip_prefix(&folder)
                .or(path.strip_prefix("shop/").filter(|name| *name == NAME))?;
            Some((inside.to_owned(), file.text.clone()))
        }));
        let compose = Arc::new(ComposeFile::parse(&runs["docker-compose.yml"]).unwrap());
        let mut facts = HostFacts {
            has_docker: true,
            addresses: vec![
                plan.inventory.find_host(host).unwrap().addresses[0]
                    .ip
                    .to_string(),
            ],
            settings: [runs[NAME].clone()].into(),
            running_services: compose.clone(),
            described_services: compose,
            running_files: runs.into(),
            ..empty_host()
        };
        for (workload, member) in plan.members().filter(|(_, one)| one.host.as_str() == host) {
            let state = match workload.kind {
                Kind::Service => "running\tUp 1 hour (healthy)",
                Kind::Task { .. } => "exited\tExited (0) 1 hour ago",
                Kind::Scheduled(_) => continue,
            };
            let name = member.name.as_str();
            let service = &facts.described_services.services[name];
            let (image, files) = (service.image(), service.files_digest().unwrap_or_default());
            let line = format!("1\t{name}\t{state}\t{image}\t\t{files}");
            facts.containers.extend(ObservedContainer::parse(&line));
            let [encryption, auth] = ["encryption", "client-auth"].map(|label| {
                let value = &service.0["labels"][format!("lurus.{label}")];
                value.as_str().unwrap_or_default()
            });
            facts.encryption += &format!("{name} {encryption} {auth}\n");
            let volumes = workload.volumes.iter();
            facts
                .volumes
                .extend(volumes.map(|volume| Workload::volume(member, volume)));
        }
        facts
    }

    /// What `rollout` lists before it deploys this commit. With a change of encryption, that is the pass which makes it.
    fn plan(&self, observed: &Observed, without: &[String]) -> String {
        match self.stages(observed, without) {
            Ok((summary, stages)) => [summary, vec![listing("shop", &stages)]]
                .concat()
                .join("\n"),
            Err(refusal) => format!("{refusal:?}"),
        }
    }

    /// Compares the listing and the commands with their snapshots.
    fn assert_snapshots(&self, name: &str, observed: &Observed, without: &[String]) {
        let (mut summary, stages) = self.stages(observed, without).unwrap();
        summary.push(listing("shop", &stages));
        assert_plan(name, &summary.join("\n"));
        assert_commands(name, &stages);
    }

    fn options(&self) -> Options {
        Options {
            target: On::Hosts,
            consent: Consent::new(true, false),
            waivers: Waivers::of(self.anyway),
            checkout: Checkout::of(&self.workspace, "shop"),
            former_host: None,
            rolls_back: false,
            starts_empty: false,
            extent: RolloutExtent::Full,
        }
    }

    fn stages(
        &self,
        observed: &Observed,
        down_hosts: &[String],
    ) -> Result<(Vec<String>, Vec<Stage>), Failure> {
        let hosts = &observed.hosts;
        let compiled = &self.description.compiled[0];
        let options = self.options();
        let shell = shell(self.workspace.generated_parent());
        // Once node-1 has lost its PostgreSQL member to a move, that of node-2 leads.
        let is_silent = observed.former_hosts.iter().any(|host| host.facts.is_err());
        let has_first = observed
            .machine("node-1")
            .is_some_and(|facts| facts.has_container("pg-1"));
        let leader = if is_silent || has_first {
            "node-1"
        } else {
            "node-2"
        };
        let (mut asked, secrets) = (observed.clone(), LocalSecrets::default());
        for made in observed
            .machine(leader)
            .iter()
            .flat_map(|facts| &facts.containers)
        {
            let name = &made.container.service;
            if group_of(self.hosts_plan(), name, leader).is_some_and(|group| group.leads.is_some())
            {
                asked.roles.insert(name.clone(), Answer::Yes);
            }
        }
        asked.alerts =
            Alerts::none_firing(self.hosts_plan(), On::Hosts, |one| observed.is_running(one));
        let mut rollout = Rollout {
            workspace: &self.workspace,
            description: self.description,
            compiled,
            plan: &compiled.plans[Hosts.name()],
            shell: &shell,
            images: &SavedImages::default(),
            down_hosts,
            timeout: None,
            skips_migrations: false,
            pass: &Pass::default(),
        };
        rollout
            .planner(&options, &secrets)
            .admission(observed)
            .check_members(observed)?;
        let dangers = rollout.check_dangers(&options, observed)?;
        let mut summary = Vec::from_iter(dangers.lines().map(str::to_owned));
        let missing = rollout.missing_hosts();
        rollout.down_hosts = &missing;
        let passes = rollout.plan_passes(&options, hosts).unwrap();
        rollout.pass = passes.last().unwrap_or(rollout.pass);
        let ordered = rollout.order_components(&options, hosts).unwrap();
        rollout.plan = &ordered;
        summary.extend(rollout.summary(&options, hosts, &passes)?);
        Ok((
            summary,
            rollout
                .planner(&options, &secrets)
                .plan(&asked, &Differences::of(self.description, observed)?)?
                .stages()
                .to_vec(),
        ))
    }
}

fn format_listing(member: &Member) -> ListedMember {
    ListedMember {
        id: format!("{}@{}", member.name, member.address),
        name: member.name.to_string(),
        addresses: vec![member.address.to_string()],
        is_voter: true,
    }
}

fn empty_host() -> HostFacts {
    HostFacts {
        machine: "x86_64".to_owned(),
        ..HostFacts::default()
    }
}

#[test]
fn empty_hosts() {
    let commit = Commit::of(&TEMPLATE);
    let mut hosts = commit.deployed_hosts();
    let unchanged = commit.plan(&hosts, &[]);
    assert!(unchanged.contains("needs 0 steps"), "{unchanged}");
    hosts.hosts.insert("node-2".to_owned(), empty_host());
    commit.assert_snapshots("replaced-host", &hosts, &[]);
    hosts.member_lists.clear();
    hosts
        .hosts
        .values_mut()
        .for_each(|facts| *facts = empty_host());
    commit.assert_snapshots("first-start", &hosts, &[]);
}

#[test]
fn a_store_with_new_backups_gets_its_first_one_unless_it_has_some() {
    let (before, after) = (Commit::of(&TEMPLATE), Commit::of(&WITH_CACHE_BACKUPS));
    let (_, mut stages) = after.stages(&before.deployed_hosts(), &[]).unwrap();
    stages.retain(|stage| stage.steps[0].action.id().starts_with("first-run/"));
    assert_eq!(stages.len(), 1, "PostgreSQL needs none");
    let folder = after.workspace.generated_parent();
    for (answer, runs) in [
        ("pg has no backup yet", false),
        ("cache has no backup yet", true),
    ] {
        let mut shell = shell(folder);
        shell.prelude =
            format!("{FUNCTIONS}query() {{ echo {answer}; }}; ssh() {{ touch ran; }}\n");
        shell.query(&stages[0].steps[0].lines[0]).unwrap();
        assert_eq!(folder.join("ran").exists(), runs);
    }
}

#[test]
fn a_release() {
    let release = edited(|mut cluster| {
        let before = &cluster.inventory;
        let images = before.images().iter().map(|pin| match pin.name.as_str() {
            "web" => ImagePin::new(pin.name.clone(), "example.com/web:2.0.0".parse().unwrap()),
            _ => pin.clone(),
        });
        let (networks, hosts) = (before.networks().to_vec(), before.hosts().to_vec());
        let lan = networks[0].name.clone();
        let local = before.local_range(&lan).unwrap().clone();
        let after = Inventory::new(networks, hosts, images.collect());
        cluster.inventory = after.with_local_range(lan, local);
        cluster
    });
    let (before, after) = (Commit::of(&TEMPLATE), Commit::of(&release));
    let mut hosts = before.deployed_hosts();
    after.assert_snapshots("release", &hosts, &[]);
    let mut unhealthy = before.deployed_hosts();
    for number in [2, 3] {
        unhealthy
            .hosts
            .get_mut(&format!("node-{number}"))
            .unwrap()
            .unready = [(
            format!("web-{number}"),
            crate::backend::runtime::Readiness::Unready,
        )]
        .into();
    }
    assert_plan(
        "release-with-unready-instances",
        &after.plan(&unhealthy, &[]),
    );
    let (dead, _) = hosts.hosts.remove_entry("node-2").unwrap();
    assert_plan("release-with-dead-host", &after.plan(&hosts, &[dead]));
}

#[test]
fn each_pass_to_tls_and_back() {
    let states = [Encryption::Off, Encryption::Offered, Encryption::Accepted];
    let [off, offered, accepted] =
        states.map(|state| edited(|cluster| crate::fixture::with_encryption_state(cluster, state)));
    let commits = [
        ("off", Commit::of(&off)),
        ("offered", Commit::of(&offered)),
        ("accepted", Commit::of(&accepted)),
        ("required", Commit::of(&TEMPLATE)),
    ];
    for (lower, higher) in commits.iter().zip(&commits[1..]) {
        for ((from, before), (to, after)) in [(lower, higher), (higher, lower)] {
            let plan = after.plan(&before.deployed_hosts(), &[]);
            assert_plan(&format!("tls-{from}-to-{to}"), &plan);
        }
    }
}

#[test]
fn one_host_releases_and_grows() {
    let hosts = [("node-1", 11), ("node-2", 12), ("node-3", 13)];
    let descriptions = [
        on_hosts(&hosts[..1], 1),
        on_hosts(&hosts[..1], 2),
        on_hosts(&hosts, 1),
    ];
    let [alone, release, grown] = descriptions.each_ref().map(Commit::of);
    assert_plan(
        "release-on-one-host",
        &release.plan(&alone.deployed_hosts(), &[]),
    );
    grown.assert_snapshots(
        "grow-from-one-host",
        &grown.observe_hosts_of(alone.deployed_hosts()),
        &[],
    );

    // With its former settings, the last member would take no writes.
    let observed = alone.observe_hosts_of(grown.deployed_hosts());
    let (_, stages) = alone.stages(&observed, &[]).unwrap();
    let steps = || stages.iter().flat_map(|stage| &stage.steps);
    let configured =
        steps().position(|step| matches!(step.action, crate::step::Action::Configure(_)));
    let stopped = steps().position(|step| {
        matches!(step.action, crate::step::Action::Vacate(_)) || step.action.id().contains("pg-2")
    });
    assert!(configured.unwrap() < stopped.unwrap());
}

#[test]
fn proxies_know_a_new_member_before_it_can_become_the_primary() {
    use lurus_spec::prelude::{HostRef, Patroni};
    let hosts = [
        ("node-1", 11),
        ("node-2", 12),
        ("node-3", 13),
        ("node-4", 14),
    ];
    let grown = edited(|_| {
        let mut cluster = cluster_on_hosts(&hosts, 1);
        for component in &mut cluster.components {
            let component: &mut dyn std::any::Any = component.as_mut();
            if let Some(pg) = component.downcast_mut::<Patroni>() {
                *pg = pg.clone().on(hosts.map(|(name, _)| HostRef::new(name)));
            }
        }
        cluster
    });
    let deployed = Commit::of(&on_hosts(&hosts[..3], 1)).deployed_hosts();
    let grown = Commit::of(&grown);
    let (_, stages) = grown
        .stages(&grown.observe_hosts_of(deployed), &[])
        .unwrap();
    let steps = stages.iter().flat_map(|stage| &stage.steps);
    let ids = Vec::from_iter(steps.map(|step| step.action.id())).join("\n");
    let order = ["reload/haproxy", "restart/pg-4", "reload/prometheus"];
    let places = order.map(|id| ids.find(id).expect(&ids));
    assert!(places.is_sorted(), "{ids}");
}

#[test]
fn the_alerts_of_members_that_a_resumed_rollout_still_has_to_start_do_not_stop_it() {
    let commit = Commit::of(&TEMPLATE);
    for (missing, is_watched) in [("haproxy-3", false), ("web-3", true)] {
        let mut observed = commit.deployed_hosts();
        let facts = observed.hosts.get_mut("node-3").unwrap();
        facts.is_unfinished = true;
        facts
            .containers
            .retain(|made| made.container.service != missing);
        // It makes a running member restart.
        facts.foreign_containers.insert("alertmanager-3".to_owned());
        let (_, stages) = commit.stages(&observed, &[]).unwrap();
        let mut lines = stages.iter().flat_map(|stage| &stage.steps[0].lines);
        let watches = lines.any(|line| line.starts_with("no_new_alerts"));
        assert_eq!(watches, is_watched, "without {missing}");
    }
}

#[test]
fn an_edge_with_a_placeholder_gets_the_certificate_of_a_peer() {
    let commit = Commit::of(&TEMPLATE);
    for (valid, copies) in [(0, 0), (1, 2), (2, 1), (3, 0)] {
        let mut observed = commit.deployed_hosts();
        for (place, facts) in observed.hosts.values_mut().enumerate() {
            facts.acme_certificates = [("web".to_owned(), place < valid)].into();
        }
        let (_, stages) = commit.stages(&observed, &[]).unwrap();
        let lines = stages.iter().flat_map(|stage| &stage.steps[0].lines);
        assert_eq!(lines.count(), copies, "with {valid} valid certificates");
    }
}

#[test]
fn hosts_whose_files_stay_get_the_new_settings() {
    let larger = edited(|mut cluster| {
        for component in &mut cluster.components {
            let component: &mut dyn std::any::Any = component.as_mut();
            if let Some(cache) = component.downcast_mut::<lurus_spec::prelude::Redis>() {
                *cache = cache.clone().max_memory("300MiB");
            }
        }
        cluster
    });
    let (before, after) = (Commit::of(&TEMPLATE), Commit::of(&larger));
    after.assert_snapshots("change-on-one-host", &before.deployed_hosts(), &[]);
}

#[test]
fn the_restart_of_a_single_primary_promises_no_switchover() {
    let alone = on_hosts(&[("node-1", 11)], 1);
    let commit = Commit::of(&alone);
    let mut observed = commit.deployed_hosts();
    let facts = observed.hosts.get_mut("node-1").unwrap();
    facts
        .containers
        .retain(|made| made.container.service != "pg-1");
    let outdated = "1\tpg-1\trunning\tUp 1 hour (healthy)\tpatroni:older\t\tother";
    facts.containers.extend(ObservedContainer::parse(outdated));
    let plan = commit.plan(&observed, &[]);
    assert!(plan.contains("is the only member of pg"), "{plan}");
    assert!(!plan.contains("switchover"), "{plan}");
}
