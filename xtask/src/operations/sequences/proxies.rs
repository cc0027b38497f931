//! What HAProxy has loaded. A switchover to a member that it does not know fails all writes.

use lurus_spec::prelude::{Cluster, HaProxy, HostRef, Patroni};

use super::commands::{CommandError, Terminal};
use super::commit::{Commit, Settings, TEMPLATE};
use super::explore::ROLLOUT;
use super::members::assert_in_order;
use super::regressions::first_interrupted_state;
use super::simulated_cluster::SimulatedCluster;
use crate::fixture::template::cluster_on_hosts;
use crate::step::{Action, EffectKind, Instance};

impl SimulatedCluster {
    pub(super) fn reload(&mut self, commit: &Commit, component: &str) {
        for (workload, member) in commit.plan().members() {
            if workload.component.as_str() == component
                && !self.powered_off_hosts.contains_key(member.host.as_str())
                && let Some(host) = self.hosts.get_mut(member.host.as_str())
                && let Some(files) = host.home
            {
                host.loaded_configs.insert(member.name.to_string(), files);
            }
        }
    }

    pub(super) fn ensure_proxied(&self, commit: &Commit, action: &Action) -> Result<(), String> {
        let (Some(pg), Some(proxies)) = (self.cluster.get("pg"), self.cluster.get("haproxy"))
        else {
            return Ok(());
        };
        let mut effects = action.effects();
        effects.retain(|one| matches!(one.kind, EffectKind::SwitchOver | EffectKind::Stop));
        let Some(old) = effects
            .iter()
            .find(|one| pg.primaries.contains(&one.instance))
        else {
            return Ok(());
        };
        // One that leaves gets no new files, so the manual asks to move hosts with applications in separate rollouts.
        let mut staying = proxies.running.clone();
        staying.retain(|one| {
            commit
                .plan()
                .members()
                .any(|(_, own)| Instance::of(own) == *one)
        });
        for proxy in &staying {
            let loaded = self.hosts[&proxy.host].loaded_configs[&proxy.member].plan();
            let known = Vec::from_iter(loaded.members().map(|(_, one)| Instance::of(one)));
            let mut others = pg.running.iter().filter(|one| **one != old.instance);
            if let Some(member) = others.find(|one| !known.contains(one)) {
                return Err(format!(
                    "{member} may take over, which {proxy} does not know"
                ));
            }
        }
        Ok(())
    }
}

/// The template on four hosts, of which only these have a member of PostgreSQL.
fn with_members_on(numbers: &[u8]) -> Cluster {
    let hosts = [
        ("node-1", 11),
        ("node-2", 12),
        ("node-3", 13),
        ("node-4", 14),
    ];
    let mut cluster = cluster_on_hosts(&hosts, 1);
    for component in &mut cluster.components {
        let component: &mut dyn std::any::Any = component.as_mut();
        if let Some(pg) = component.downcast_mut::<Patroni>() {
            let own = numbers
                .iter()
                .map(|number| hosts[usize::from(*number) - 1].0);
            *pg = pg.clone().on(own.map(HostRef::new));
        }
    }
    cluster.survives.clear();
    cluster.without_failover()
}

fn steps(world: &mut SimulatedCluster, goal: Settings) -> Vec<String> {
    Terminal::new().run_to_end(world, goal.commit(), ROLLOUT).0
}

fn runs_a_fourth_member(world: &SimulatedCluster) -> bool {
    world.cluster["pg"]
        .running
        .contains(&Instance::new("pg-4", "node-4"))
}

fn has_forgotten_a_member(world: &SimulatedCluster) -> bool {
    world.hosts["node-1"].loaded_configs["haproxy-1"] == TEMPLATE.commit()
}

#[test]
fn a_shrinking_is_reverted_after_the_proxies_have_reloaded() {
    let large = TEMPLATE.with_hosts(&[1, 2, 3, 4, 5]);
    let mut world = first_interrupted_state(large, TEMPLATE, has_forgotten_a_member);
    let cuts = Terminal::new().interruption_states(&world, large.commit(), ROLLOUT);
    let order = ["reload/haproxy", "restart/pg-4, pg-exporter-4"];
    assert_in_order(&steps(&mut world, large), &order);

    // Now only the files of the earlier attempt lack that member.
    let mut states = cuts.into_iter().map(|(_, world)| world);
    let is_reverted = |world: &SimulatedCluster| {
        let homes = ["node-1", "node-2", "node-3"].map(|host| world.hosts[host].home);
        homes == [Some(large.commit()); 3]
    };
    let mut world = states.find(is_reverted).unwrap();
    assert!(has_forgotten_a_member(&world));
    assert_in_order(&steps(&mut world, large), &order);
}

#[test]
fn a_reverted_growth_switches_over_before_the_proxies_forget_a_member() {
    let three = Settings::of(with_members_on);
    let mut world =
        first_interrupted_state(three, three.with_hosts(&[1, 2, 3, 4]), runs_a_fourth_member);
    assert_in_order(
        &steps(&mut world, three),
        &["switch-from-leaving/pg", "reload/haproxy"],
    );
}

#[test]
fn a_replica_stops_first_on_a_host_that_serves_to_the_end() {
    let mut world =
        first_interrupted_state(TEMPLATE, TEMPLATE.with_hosts(&[1, 2, 3, 4, 5]), |world| {
            world.cluster["haproxy"]
                .running
                .contains(&Instance::new("haproxy-4", "node-4"))
        });
    let steps = steps(&mut world, TEMPLATE);
    assert_in_order(&steps, &["switch-over/pg-4", "reload/haproxy"]);
    assert!(!steps.contains(&"vacate/node-4".to_owned()), "{steps:#?}");
}

#[test]
fn the_member_that_remains_alone_has_to_be_the_primary() {
    let of_its_own = Settings::of(with_members_on);
    for three in [TEMPLATE, of_its_own] {
        let (mut world, one) = (
            SimulatedCluster::deployed(three.commit()),
            three.with_hosts(&[1]),
        );
        let mut terminal = Terminal::new();
        let away = "switchover shop pg --to pg-2";
        terminal.run(&mut world, three.commit(), away).unwrap();
        let Err(CommandError::Refused(text)) = terminal.run(&mut world, one.commit(), ROLLOUT)
        else {
            panic!("the primary has left without a switchover");
        };
        let back = "switchover shop pg --to pg-1";
        assert!(text.contains(&format!("`cargo xtask {back}`")), "{text}");
        terminal.run(&mut world, three.commit(), back).unwrap();

        let steps = steps(&mut world, one);
        let position = |start, part| {
            let mut all = steps.iter();
            all.position(|id| id.starts_with(start) && id.contains(part))
                .expect(part)
        };
        let last = position("remove/", "pg-2").max(position("remove/", "pg-3"));
        assert!(last < position("reload/", "haproxy"), "{steps:#?}");
    }
}

#[test]
fn a_proxy_that_restarts_learns_of_a_new_member_before_it_starts() {
    let three = Settings::of(|numbers| {
        let mut cluster = with_members_on(numbers);
        for component in &mut cluster.components {
            let component: &mut dyn std::any::Any = component.as_mut();
            if let (Some(proxy), 4) = (component.downcast_mut::<HaProxy>(), numbers.len()) {
                *proxy = proxy.clone().memory("384MiB");
            }
        }
        cluster
    });
    let mut world = SimulatedCluster::deployed(three.commit());
    let steps = steps(&mut world, three.with_hosts(&[1, 2, 3, 4]));
    assert_in_order(&steps, &["reload/haproxy", "restart/pg-4, pg-exporter-4"]);
    assert!(steps.iter().any(|id| id.starts_with("restart/haproxy")));
}
