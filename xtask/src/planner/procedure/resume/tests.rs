use super::*;
use crate::fixture::template::{TEMPLATE, WITH_CACHE_BACKUPS};

/// The journals of `restore shop pg` as 0.4.0 and 0.5.0 wrote them.
fn released_journals() -> [Journal; 2] {
    [
        include_str!("../../../../../tests/releases/87ff35ca/state/procedure"),
        include_str!("../../../../../tests/releases/23861955/state/procedure"),
    ]
    .map(|file| serde_json::from_str(file.lines().nth(1).unwrap()).unwrap())
}

fn reworded(automation: &Automation) -> Automation {
    let mut reworded = automation.clone();
    for step in &mut reworded.steps {
        step.title = "do something".to_owned();
    }
    reworded
}

/// The IDs of the steps that are left, after every title has changed.
fn remaining_step_ids(plan: &Plan, journal: &Journal) -> Option<String> {
    let mut all = plan.automations();
    let matched = all.find_map(|(_, automation)| match_journal(&reworded(automation), journal))?;
    let remaining = step_records(plan, &matched)
        .split_off(journal.done)
        .into_iter();
    Some(Vec::from_iter(remaining.map(|step| step.id.replace(":pg", ""))).join(" "))
}

#[test]
fn every_procedure_resumes_with_other_titles() {
    let plan = &WITH_CACHE_BACKUPS.compiled[0].plans["hosts"];
    for (_, automation) in plan.automations() {
        let steps = automation.steps[first_step(automation)..].iter();
        let journal = Journal {
            steps: steps.map(label).collect(),
            records: step_records(plan, automation),
            ..Journal::default()
        };
        let today = reworded(automation);
        assert_eq!(match_journal(&today, &journal), Some(today));
    }
}

#[test]
fn a_restore_of_an_earlier_release_goes_on_in_its_own_order() {
    let plan = &TEMPLATE.compiled[0].plans["hosts"];
    let both = "overwrite start-restored has-primary set-passwords rebuild-replicas";
    let ends = [
        "healthy restart-clients",
        "restart-clients healthy clean-up",
    ];
    for (mut journal, end) in released_journals().into_iter().zip(ends) {
        assert_eq!(
            remaining_step_ids(plan, &journal).unwrap(),
            format!("{both} {end} new-backup")
        );
        let mut all = plan.automations();
        let steps = all
            .find_map(|(_, one)| match_journal(one, &journal))
            .unwrap()
            .steps;
        assert!(
            steps.iter().any(|step| step.effect == Effect::Restart),
            "nothing has stopped the services"
        );
        journal.steps.retain(|title| !title.starts_with("stop"));
        assert_eq!(
            remaining_step_ids(plan, &journal),
            None,
            "nothing would stop pg"
        );
    }
}

#[test]
fn a_citus_restore_of_an_earlier_release_goes_on() {
    use lurus_spec::model::ImagePin;
    use lurus_spec::prelude::*;

    let site = shop::inventory::production::inventory();
    let pins = [
        ("citus-base", "citusdata/citus:14.1.0-pg17"),
        ("citus", "example.com/citus:4.1.6-citus14.1-backrest2.60.1"),
    ];
    let pins = pins.map(|(name, pin)| ImagePin::new(name.parse().unwrap(), pin.parse().unwrap()));
    let images = [site.images(), &pins].concat();
    let mut hosts = site.hosts().to_vec();
    for host in &mut hosts {
        host.disk = "500GiB".parse().unwrap();
        host.memory = "32GiB".parse().unwrap();
    }
    let site = Inventory::new(site.networks().to_vec(), hosts, images);
    let (lan, on) = (
        NetworkRef::new("lan"),
        ["node-1", "node-2"].map(HostRef::new),
    );
    let mut cluster = Cluster::new("shop", site)
        .network(lan)
        .trusts(lan)
        .disposable();
    let etcd = cluster.add(Etcd::new("etcd").on([on[0]]));
    let pg = cluster.add(Citus::new("pg").on(on).etcd(&etcd).database("app"));
    cluster.add(
        Backups::new("backups")
            .on([on[1]])
            .of(&pg)
            .passphrase_stored("a safe"),
    );
    let plan = &lurus_spec::compile(&cluster).unwrap().plans["hosts"];

    let [mut journal, _] = released_journals();
    journal.steps.retain(|step| !step.contains("the services"));
    assert!(
        remaining_step_ids(plan, &journal)
            .unwrap()
            .starts_with("overwrite")
    );
}

#[test]
fn every_restore_stops_the_services_before_it_overwrites_data() {
    let plan = &WITH_CACHE_BACKUPS.compiled[0].plans["hosts"];
    for (_, restore) in plan.automations().filter(|(_, one)| one.verb == "restore") {
        let first = |effect| restore.steps.iter().position(|step| step.effect == effect);
        let order = [Effect::StopClients, Effect::Destroy, Effect::StartClients].map(first);
        let is_right = order[1].is_none() || order[0].is_some() && order.is_sorted();
        assert!(is_right, "{:?}", restore.usage("shop"));
    }
}

#[test]
fn members_are_unfit_from_the_stop_to_the_last_overwrite() {
    let plan = &TEMPLATE.compiled[0].plans["hosts"];
    let unfit = |mut journal: Journal| {
        Vec::from_iter((0..=10).filter(|&done| {
            journal.done = done;
            leaves_members_inconsistent(plan, &journal)
        }))
    };
    let [mut journal, _] = released_journals();
    assert_eq!(unfit(journal.clone()), [1, 2, 3, 4, 5, 6]);

    let mut all = plan.automations();
    let restore = all.find_map(|(_, automation)| match_journal(automation, &journal));
    journal.steps.fill("unknown".to_owned());
    assert_eq!(unfit(journal.clone()), Vec::from_iter(0..10));

    // The recorded effects decide, although this checkout has none of the steps.
    journal.records = step_records(plan, &restore.unwrap());
    journal.records.iter_mut().for_each(|step| step.id.clear());
    assert_eq!(unfit(journal), [1, 2, 3, 4, 5, 6]);

    let [mut swap, _] = released_journals();
    swap.steps = vec!["swap the rows in; writes to the table wait".to_owned()];
    assert!(!unfit(swap).contains(&0));
}

/// The file has each restore of the template for which 0.5.0 kept a journal: its command, and the titles of its steps.
#[test]
fn each_restore_of_0_5_resumes_with_other_titles() {
    let plan = &WITH_CACHE_BACKUPS.compiled[0].plans["hosts"];
    for text in include_str!("../../../../../tests/releases/23861955/restores.txt").split("\n\n") {
        let mut lines = text.lines().map(str::to_owned);
        let (usage, mut all) = (lines.next(), plan.automations());
        let (_, restore) = all.find(|(_, one)| one.usage("shop") == usage).unwrap();
        let journal = Journal {
            steps: lines.collect(),
            ..Journal::default()
        };
        assert!(
            match_journal(&reworded(restore), &journal).is_some(),
            "{text}"
        );
    }
}
