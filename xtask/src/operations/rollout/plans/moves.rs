//! Hosts that come and go.

use std::sync::LazyLock;

use lurus_spec::targets::PersistentVolumes;

use super::*;
use crate::backend::answer::Answer;
use crate::changes::danger::{Consents, step_danger};
use crate::fixture::template::on_hosts;
use crate::observe::departures::Departures;
use crate::safety::members::{ensure_serving, mixed_architectures};

const FIRST_HOST: (&str, u8) = ("node-1", 11);
const SECOND_HOST: (&str, u8) = ("node-2", 12);
const THIRD_HOST: (&str, u8) = ("node-3", 13);
const FOURTH_HOST: (&str, u8) = ("node-4", 14);

static THREE_HOSTS: LazyLock<Description> =
    LazyLock::new(|| on_hosts(&[FIRST_HOST, SECOND_HOST, THIRD_HOST], 1));
static FOUR_HOSTS: LazyLock<Description> =
    LazyLock::new(|| on_hosts(&[FIRST_HOST, SECOND_HOST, THIRD_HOST, FOURTH_HOST], 2));
static PRIMARY_MOVED: LazyLock<Description> =
    LazyLock::new(|| on_hosts(&[FOURTH_HOST, SECOND_HOST, THIRD_HOST], 1));
static BACKUPS_MOVED: LazyLock<Description> =
    LazyLock::new(|| on_hosts(&[FIRST_HOST, SECOND_HOST, ("node-3", 15)], 1));

fn ids(commit: &Commit<'_>, observed: &Observed) -> Vec<String> {
    let (_, stages) = commit.stages(observed, &[]).unwrap();
    let steps = stages.iter().flat_map(|stage| &stage.steps);
    steps.map(|step| step.action.id()).collect()
}

#[test]
fn a_host_moves_alive() {
    let (three, moved) = (Commit::of(&THREE_HOSTS), Commit::of(&PRIMARY_MOVED));
    moved.assert_snapshots("move", &moved.observe_hosts_of(three.deployed_hosts()), &[]);
    let four = Commit::of(&FOUR_HOSTS);
    assert_plan(
        "move-to-last-host",
        &moved.plan(&moved.observe_hosts_of(four.deployed_hosts()), &[]),
    );
}

#[test]
fn a_host_that_keeps_its_name_moves_after_its_death_once_the_operator_says_so() {
    let (three, moved) = (Commit::of(&THREE_HOSTS), Commit::of(&BACKUPS_MOVED));
    let mut observed = moved.observe_hosts_of(three.deployed_hosts());
    assert!(ids(&moved, &observed).contains(&"carry/backups-1".to_owned()));
    observed.former_hosts[0].facts = Err("timed out".to_owned());
    assert!(
        moved
            .plan(&observed, &[])
            .contains("add `--without node-3-old`")
    );
    moved.assert_snapshots("move-from-dead-host", &observed, &["node-3-old".to_owned()]);
}

#[test]
fn a_silent_host_that_may_have_the_primary_gets_no_namesake() {
    let (three, moved) = (Commit::of(&THREE_HOSTS), Commit::of(&PRIMARY_MOVED));
    let mut observed = moved.observe_hosts_of(three.deployed_hosts());
    observed.former_hosts[0].facts = Err("timed out".to_owned());
    assert!(
        moved
            .plan(&observed, &["node-1".to_owned()])
            .contains("pg-1 on node-1 may still be")
    );
}

#[test]
fn the_only_host_moves_with_all_its_volumes() {
    let [old, new] = [FIRST_HOST, SECOND_HOST].map(|host| on_hosts(&[host], 1));
    let notes = crate::changes::relocated::cautions(&new.compiled[0], &old.compiled[0].record);
    assert!(
        notes
            .first()
            .unwrap()
            .contains("rollout shop --from node-1")
    );
    let (old, new) = (Commit::of(&old), Commit::of(&new));
    let mut observed = new.observe_hosts_of(old.deployed_hosts());
    let volumes = old.healthy_host("node-1").volumes.into_iter();
    let size = lurus_spec::literal::Size::mib(100);
    observed.volume_sizes = volumes.map(|volume| (volume, size)).collect();
    new.assert_snapshots("move-only-host", &observed, &[]);

    let plan = ids(&new, &observed).join("\n");
    let order = [
        "copy-live/",
        "carry/prometheus-1",
        "remove/edge-1",
        "carry/pg-1",
        "carry/backups-1",
        "seed-certificates/node-2",
        "restart/edge-1",
    ];
    let places = order.map(|step| plan.find(step).expect(&plan));
    assert!(places.is_sorted(), "{plan}");
}

#[test]
fn a_stray_member_is_removed_and_a_lost_quorum_names_its_recovery() {
    let three = Commit::of(&THREE_HOSTS);
    let mut observed = three.deployed_hosts();
    let stray = ListedMember {
        id: "4".into(),
        name: String::new(),
        addresses: vec!["10.0.0.14".into()],
        is_voter: true,
    };
    observed
        .member_lists
        .values_mut()
        .for_each(|list| list.push(stray.clone()));
    assert_eq!(ids(&three, &observed), [format!("leave//{}", stray.id)]);
    assert!(three.plan(&observed, &[]).contains("10.0.0.14"));

    observed.member_lists.clear();
    observed
        .hosts
        .extend(["node-1", "node-2"].map(|host| (host.to_owned(), empty_host())));
    assert!(
        three
            .plan(&observed, &[])
            .contains("run shop quorum-recovery etcd-3")
    );
}

#[test]
fn no_member_of_postgres_starts_empty_before_a_survivor_is_promoted() {
    let three = Commit::of(&THREE_HOSTS);
    let mut observed = three.deployed_hosts();
    observed
        .hosts
        .extend(["node-1", "node-2"].map(|host| (host.to_owned(), empty_host())));
    observed.quorums.insert("pg".parse().unwrap(), Answer::No);
    let plan = three.plan(&observed, &[]);
    assert!(plan.contains("run shop forced-failover pg-3"), "{plan}");
}

#[test]
fn a_member_does_not_leave_a_store_that_has_no_primary() {
    let (three, moved) = (Commit::of(&THREE_HOSTS), Commit::of(&PRIMARY_MOVED));
    let mut observed = three.deployed_hosts();
    let containers = &mut observed.hosts.get_mut("node-1").unwrap().containers;
    containers
        .iter_mut()
        .for_each(|made| made.container.state = "exited".into());
    assert!(
        moved
            .plan(&moved.observe_hosts_of(observed), &[])
            .contains("or have the newest data")
    );
}

#[test]
fn a_machine_stays_a_former_one_if_its_successor_takes_one_of_its_addresses() {
    let compiled = &PRIMARY_MOVED.compiled[0];
    let settings = THREE_HOSTS.compiled[0].record.to_string()
        + "host node-1 address = \"10.0.0.14 on floating\"\n";
    let found = former_hosts::find(
        &compiled.plans["hosts"],
        &compiled.record,
        &BTreeMap::new(),
        [&settings],
    );
    assert_eq!(
        Vec::from_iter(found.iter().map(|host| host.name())),
        ["node-1"]
    );
}

#[test]
fn a_stopped_voter_starts_before_another_member_joins() {
    let three = Commit::of(&THREE_HOSTS);
    let mut observed = three.deployed_hosts();
    for list in observed.member_lists.values_mut() {
        list.retain(|entry| entry.name != "etcd-2");
    }
    for made in &mut observed.hosts.get_mut("node-3").unwrap().containers {
        if made.container.service == "etcd-3" {
            made.container.state = "created".into();
        }
    }
    let plan = ids(&three, &observed).join("\n");
    let places = ["restart/etcd-3", "join/etcd-2"].map(|step| plan.find(step).expect(&plan));
    assert!(places.is_sorted(), "{plan}");
}

#[test]
fn a_cluster_that_may_have_run_starts_empty_only_on_request() {
    let commit = Commit::of(&THREE_HOSTS);
    let root = commit.workspace.generated_parent();
    let shell = shell(root);
    let git = "git init -q && git add generated/shop/settings.txt && \
               git -c user.name=a -c user.email=a@example.com -c commit.gpgsign=false commit -qm a";
    shell.query(git).unwrap();
    let rollout = Rollout {
        workspace: &commit.workspace,
        description: &THREE_HOSTS,
        compiled: &THREE_HOSTS.compiled[0],
        plan: commit.hosts_plan(),
        shell: &shell,
        images: &SavedImages::default(),
        down_hosts: &[],
        timeout: None,
        skips_migrations: false,
        pass: &Pass::default(),
    };
    let (mut options, empty) = (
        commit.options(),
        commit.observe_hosts_of(Observed::default()),
    );
    let says = |is_ci, text: &str| {
        let message = format!("{:?}", rollout.check_empty_start(&options, &empty, is_ci));
        assert!(message.contains(text), "{message}");
    };
    says(false, "first start");
    says(true, "would start empty, and a CI job");
    let reclone = "git clone -q . fresh && rm -rf .git && mv fresh/.git . && rm -r fresh";
    shell.query(reclone).unwrap();
    says(false, "would start empty, and this clone cannot tell");
    rollout.mark_as_deployed(&options);
    says(false, "has deployed it before");

    let mut stored = PersistentVolumes::default();
    stored.volumes.entry("pg-1-data".to_owned()).or_default();
    let step = &stored.lost_data(&PersistentVolumes::default())[0];
    let terms = step_danger(rollout.compiled, "shop/hosts/old", step).terms;
    Consents::write(
        &root.join("consent/shop"),
        &terms.into_iter().collect(),
        &[],
        None,
    )
    .unwrap();
    says(false, "`cargo xtask rollout shop --from old`");

    let running = rollout.check_empty_start(&options, &commit.deployed_hosts(), true);
    assert_eq!(running.unwrap(), "");
    options.starts_empty = true;
    assert_eq!(
        rollout.check_empty_start(&options, &empty, true).unwrap(),
        ""
    );
}

#[test]
fn not_all_edges_stop_at_once_while_a_host_stays() {
    let others = on_hosts(
        &[("node-5", 15), ("node-6", 16), ("node-7", 17), FOURTH_HOST],
        2,
    );
    let verdict = |description: &Description, anyway| {
        let (commit, record) = (Commit::of(description), &description.compiled[0].record);
        let observed = commit.observe_hosts_of(Commit::of(&FOUR_HOSTS).deployed_hosts());
        let departures = Departures::of(commit.hosts_plan(), record, &observed);
        ensure_serving(
            commit.hosts_plan(),
            &observed,
            &departures,
            Waivers::of(anyway),
        )
    };
    let refusal = format!("{:?}", verdict(&others, false).unwrap_err());
    assert!(
        refusal.contains("all instances of edge stop") && !refusal.contains("of web"),
        "{refusal}"
    );
    assert!(verdict(&others, true).unwrap()[0].starts_with("`--anyway` waives outage"));
    assert_eq!(verdict(&PRIMARY_MOVED, false), Ok(Vec::new()));
}

#[test]
fn two_servers_that_keep_their_names_are_not_replaced_at_once() {
    let replaced = on_hosts(&[FIRST_HOST, ("node-2", 14), ("node-3", 15)], 1);
    let replaced = Commit::of(&replaced);
    let plan = replaced.plan(
        &replaced.observe_hosts_of(Commit::of(&THREE_HOSTS).deployed_hosts()),
        &[],
    );
    assert!(plan.contains("nothing was changed"), "{plan}");
}

#[test]
fn postgresql_gets_no_new_member_on_another_architecture() {
    let refusals = |description: &Description, arm: &str| {
        let commit = Commit::of(description);
        let mut observed = commit.observe_hosts_of(Commit::of(&THREE_HOSTS).deployed_hosts());
        for (host, facts) in &mut observed.hosts {
            facts.machine = if host == arm { "aarch64" } else { "x86_64" }.to_owned();
        }
        let found = mixed_architectures(commit.hosts_plan(), &observed);
        Vec::from_iter(found.iter().map(ToString::to_string))
    };
    let moved = refusals(&PRIMARY_MOVED, "node-4");
    assert!(
        moved.len() == 1 && moved[0].contains("node-4 is arm64"),
        "{moved:?}"
    );
    assert_eq!(refusals(&PRIMARY_MOVED, ""), [""; 0]);
    assert_eq!(refusals(&THREE_HOSTS, "node-3"), [""; 0]);
    assert_eq!(refusals(&FOUR_HOSTS, "node-4"), [""; 0]);
}
