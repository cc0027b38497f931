//! The whole plan of each restore: its checks and steps, and which of them need the journal.

mod without;

use super::*;
use crate::fixture::template::{TEMPLATE, WITH_CACHE_BACKUPS, assert_commands, assert_plan};
use crate::repo::description::Description;

/// Every form of `restore` for a store, or for the cluster as a site.
fn restores(description: &Description, subject: &str) -> String {
    let mut text = String::new();
    for (_, automation) in description.compiled[0].plans["hosts"].automations() {
        if !automation.verb.starts_with("restore") || automation.subject != subject {
            continue;
        }
        text += &format!("\n{}\n", automation.usage("shop").unwrap());
        for (number, step) in (1..).zip(&automation.steps) {
            let note = match is_point_of_no_return(step) {
                true => " [must be finished]",
                false => "",
            };
            text += &format!("{number:>5}  {}{note}\n", label(step));
        }
    }
    text.trim().to_owned()
}

#[test]
fn postgres() {
    assert_plan("restore-pg", &restores(&TEMPLATE, "pg"));
}

/// Redis stands for all stores without point-in-time recovery, which share their steps.
#[test]
fn another_store_and_the_site() {
    assert_plan("restore-cache", &restores(&WITH_CACHE_BACKUPS, "cache"));
    assert_plan("restore-site", &restores(&WITH_CACHE_BACKUPS, "shop"));
}

#[test]
fn commands_and_outages() {
    let plan = &WITH_CACHE_BACKUPS.compiled[0].plans["hosts"];
    let running = BTreeSet::from_iter(plan.members().map(|(_, one)| one.name.to_string()));
    let (journals, values) = (Journals::default(), Values::new());
    let (mut stages, mut outages) = (Vec::new(), String::new());
    let all = plan.automations().map(|(_, automation)| automation);
    for automation in all.filter(|one| one.verb == "restore") {
        let procedure = Procedure {
            plan,
            on: On::Hosts,
            automation,
            journals: &journals,
            id: String::new(),
            title: String::new(),
            command: "",
            down_hosts: None,
            stream_file: Some("FILE".into()),
        };
        for step in &automation.steps {
            stages.extend(
                procedure
                    .stages(step, &values, &StepObservation::default())
                    .unwrap()
                    .0,
            );
        }
        for phase in procedure.outline(0, &values, &running).unwrap() {
            for note in phase.plan.stages().iter().flat_map(|stage| &stage.notes) {
                outages += &format!("{}: {note}\n", phase.step.unwrap().id);
            }
        }
    }
    assert_commands("restores", &stages);
    assert_plan("restore-outages", &outages);
}

#[test]
fn services_are_stopped_while_the_data_is_switched() {
    let plan = &WITH_CACHE_BACKUPS.compiled[0].plans["hosts"];
    let running = BTreeSet::from_iter(plan.members().map(|(_, one)| one.name.to_string()));
    let values = Values::from([(STOPPED_BEFORE_KEY.to_owned(), "web-2".to_owned())]);
    let (journals, mut switches) = (Journals::default(), 0);
    for (_, automation) in plan.automations() {
        let procedure = Procedure {
            plan,
            on: On::Hosts,
            automation,
            journals: &journals,
            id: String::new(),
            title: String::new(),
            command: "",
            down_hosts: None,
            stream_file: None,
        };
        if !["restore", "copy-in"].contains(&automation.verb.as_str()) {
            continue;
        }
        let mut web = BTreeSet::from(["web-1".to_owned(), "web-3".to_owned()]);
        let before = web.clone();
        for phase in procedure.outline(0, &values, &running).unwrap() {
            for effect in phase.plan.stages().iter().flat_map(Stage::effects) {
                if effect.group == "web" && effect.kind == crate::step::EffectKind::Start {
                    web.insert(effect.instance.member);
                } else {
                    web.remove(&effect.instance.member);
                }
            }
            let id = phase.step.map_or("", |step| &step.id);
            let switching = [
                "start-restored:pg",
                "swap-database:pg",
                "overwrite:cache",
                "swap-copy",
            ];
            if switching.contains(&id) {
                assert!(web.is_empty(), "{web:?} run at {id}");
                switches += 1;
            }
        }
        assert_eq!(
            web, before,
            "an instance that somebody has stopped stays so"
        );
    }
    assert_eq!(switches, 6);
}

#[test]
fn a_scheduled_client_is_paused_and_its_run_is_ended() {
    use lurus_spec::model::Described as _;
    use lurus_spec::prelude::{HostRef, ImageRef, Patroni, Postgres as _, Service};

    let mut cluster = shop::clusters().remove(0);
    cluster.survives.clear();
    let database = Patroni::new("pg").reference().primary().dsn("app");
    let report = Service::new("report", ImageRef::new("web"))
        .on([HostRef::new("node-1")])
        .schedule("03:00");
    cluster.add(report.env("DATABASE_URL", database));
    let plan = &lurus_spec::compile_plans(&cluster).unwrap().plans["hosts"];
    let mut steps = plan.automations().flat_map(|(_, one)| &one.steps);
    let step = steps.find(|step| step.id == "stop-clients:pg").unwrap();
    let actions = step.actions(&Values::new()).unwrap().into_iter();
    let actions = Vec::from_iter(actions.map(|(_, name, action)| {
        let (group, member) = plan.member(&name).unwrap();
        (group, member, action)
    }));
    let on = On::Hosts;
    let lines = crate::backend::procedure::Lines { plan, target: on }.of(step, &actions);
    let lines = lines.unwrap().join("\n");
    let (pause, end) = ("lurus-shop-report", "end_run node-1 lurus-shop-report");
    assert!(lines.find(end) > lines.find(pause), "{lines}");

    let on = On::K3s;
    let scheduled = Vec::from_iter(
        actions
            .into_iter()
            .filter(|(.., action)| *action == MemberAction::Pause),
    );
    let lines = crate::backend::procedure::Lines { plan, target: on }.of(step, &scheduled);
    let lines = lines.unwrap().join("\n");
    assert!(lines.find("delete job") > lines.find("suspend"), "{lines}");
}
