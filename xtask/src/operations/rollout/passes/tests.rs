use std::cell::RefCell;

use camino::Utf8PathBuf;
use lurus_spec::prelude::{Cluster, Encryption, Redis};
use lurus_spec::targets::encryption::parse_states;
use sample::inventory::minimal::{hosts, inventory, networks};

use super::*;
use crate::Spec;
use crate::backend::shell::Shell;
use crate::planner::encryption;
use crate::repo::description::{self, Warnings};
use crate::run::Consent;
use crate::run::lock::HostLock;
use crate::run::session::preview;
use crate::safety::check;
use crate::secrets::{self, MissingPolicy, Scope};
use crate::step::Action;

fn clusters() -> Vec<Cluster> {
    let mut cluster = Cluster::new("shop", inventory())
        .network(networks::DATA)
        .trusts(networks::DATA)
        .disposable()
        .may_be_lost("only tests write to it")
        .encryption(Encryption::Accepted);
    cluster.add(Redis::new("cache").on([hosts::NODE_1]));
    vec![cluster]
}

/// A target that needs one step for each pass, which names the state in its description.
struct Target {
    has_other_changes: bool,
}

impl DeployTarget for Target {
    fn plan(&self, goal: PassGoal<'_>, _has_begun: bool) -> Result<CheckedPlan, Failure> {
        let plan = &goal.description.compiled[0].plans["hosts"];
        let state = plan.encryption(&"cache".parse().unwrap());
        let stage = Stage::single_step(Action::Reload(state.to_string()), Vec::new());
        let stages = (self.has_other_changes || goal.pass.changes_encryption()).then_some(stage);
        check(
            plan,
            On::Hosts,
            Default::default(),
            Vec::from_iter(stages),
            Default::default(),
        )
    }

    fn advice(&self) -> String {
        String::new()
    }
}

/// What is shown for a cache that runs in plaintext, and the IDs of the steps that run.
fn roll_out(has_other_changes: bool, consent: &Consent) -> (String, Vec<String>) {
    let folder = tempfile::tempdir().unwrap();
    let generated = Utf8PathBuf::try_from(folder.path().join("generated")).unwrap();
    let spec = Spec {
        clusters,
        ..Spec::default()
    };
    let workspace = &Workspace::new(spec, Some(generated)).unwrap();
    let description = &description::compiled(workspace, Some("shop"), Warnings::Hidden).unwrap();
    let compiled = &description.compiled[0];
    secrets::reconcile(workspace, compiled, Scope::Deployed, MissingPolicy::Report).unwrap();
    let (plan, target) = (&compiled.plans["hosts"], Target { has_other_changes });
    let mut passes = encryption::passes(plan, &parse_states(plan, "cache-1 off \n"), &[].into());
    passes.insert(0, passes[0].starting_pass());
    let passes = Passes::plan(&target, On::Hosts, workspace, description, passes).unwrap();
    let preview_text = preview("shop", &passes.phases, &passes);
    let (shell, ran) = (Shell::new(&workspace.root, plan), RefCell::new(Vec::new()));
    let simulator = |stage: &Stage, _: &[&str]| {
        ran.borrow_mut().push(stage.steps[0].action.id());
        Ok(String::new())
    };
    let runner = Runner {
        simulator: Some(&simulator),
        ..Runner::new(HostLock::new(plan, &shell, Vec::new(), "rollout"), consent)
    };
    passes.run(&runner).unwrap();
    (preview_text, ran.take())
}

#[test]
fn each_pass_is_shown_with_its_outage_and_planned_again_from_its_own_description() {
    let (shown, ran) = roll_out(true, &Consent::GIVEN);
    for pass in ["2  cache: off → offered", "3  cache: offered → accepted"] {
        let mut below = shown.lines().skip_while(|line| !line.ends_with(pass));
        assert!(below.nth(1).unwrap().contains("outage: cache-1"), "{shown}");
    }
    assert!(shown.contains(&Action::Reload("off".into()).title()));
    assert_eq!(ran, ["reload/off", "reload/offered", "reload/accepted"]);
}

#[test]
fn a_plan_has_the_steps_of_the_first_pass_that_has_any() {
    let (shown, ran) = roll_out(false, &Consent::new(true, false));
    assert!(shown.contains(&Action::Reload("offered".into()).title()));
    assert_eq!(ran, [""; 0]);
}
