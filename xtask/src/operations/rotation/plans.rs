//! Rotations of the template's secrets, by the command's own code, on hosts that only answer.

use std::cell::RefCell;

use camino::Utf8PathBuf;
use fs_err as fs;
use lurus_spec::file_tree::digest;
use lurus_spec::plan::Kind;

use super::*;
use crate::Spec;
use crate::backend::shell::FUNCTIONS;
use crate::fixture::template::{TEMPLATE, assert_commands, assert_plan, shell};
use crate::run::Operation as _;
use crate::run::session::listing;
use crate::safety::Waivers;
use crate::secrets::{MissingPolicy, reconcile, tls};
use crate::step::Stage;

/// What a host says that runs as described. The members on node-1 lead, and no alert fires.
fn state(workspace: &Workspace, line: &str) -> String {
    let host = line.split(' ').nth(1).unwrap();
    let script = fs::read_to_string(line.rsplit_once(" < ").unwrap().1).unwrap();
    let compiled = &TEMPLATE.compiled[0];
    let mut answer = String::new();
    for question in script.lines().filter_map(|line| line.strip_prefix("ask ")) {
        let reply = match question.contains("yes_or_no") {
            true if host == "node-1" => "yes",
            true => "no",
            false => "",
        };
        answer += &format!("==> {} 0\n{reply}\n", question.split(' ').next().unwrap());
    }
    answer += &format!(
        "==> clock 0\n{}\n==> containers 0\n",
        crate::secrets::certificate::now()
    );
    for (group, member) in compiled.plans["hosts"].members() {
        let state = match group.kind {
            Kind::Service => "running\tUp 1 hour (healthy)",
            Kind::Task { .. } | Kind::Scheduled(_) => "exited\tExited (0) 1 hour ago",
        };
        answer += &format!("1\t{}\t{state}\timage\tdigest\t\n", member.name);
    }
    let folder = format!("shop/hosts/{host}/");
    let secrets = fs::read(workspace.generated.join(&folder).join(".env")).unwrap();
    answer += &format!("==> files 0\n{}  ./.env\n", digest(&secrets));
    for (path, file) in compiled.tree.iter() {
        if let Some(path) = path.as_str().strip_prefix(&folder) {
            answer += &format!("{}  ./{path}\n", file.digest());
        }
    }
    answer
}

/// The stages that `work` has run while these hosts were down.
fn stages(down: &[String], work: impl FnOnce(&mut Rotation<'_>)) -> Vec<Stage> {
    let folder = tempfile::tempdir().unwrap();
    let generated = Utf8PathBuf::try_from(folder.path().join("generated")).unwrap();
    let workspace = &Workspace::new(Spec::default(), Some(generated)).unwrap();
    let compiled = &TEMPLATE.compiled[0];
    reconcile(workspace, compiled, Scope::Deployed, MissingPolicy::Report).unwrap();
    let mut shell = shell(workspace.generated_parent());
    shell.prelude.insert_str(0, FUNCTIONS);
    shell.prelude += "lock() { :; }; unlock() { :; }; read_history() { :; }\n";
    let stages = RefCell::new(Vec::new());
    work(&mut Rotation {
        store: Store::open(workspace, compiled, On::Hosts).unwrap(),
        plan: &compiled.plans["hosts"],
        on: On::Hosts,
        outage: Outage {
            down_hosts: down,
            waivers: Waivers::default(),
        },
        shell: &shell,
        run_query: &|line| Ok(state(workspace, line)),
        simulator: Some(&|stage, _| {
            stages.borrow_mut().push(stage.clone());
            Ok(String::new())
        }),
    });
    stages.into_inner()
}

#[test]
fn all_passwords_run_as_they_were_shown() {
    let mut preview_text = String::new();
    let stages = stages(&[], |rotation| {
        let run = passwords::prepare(rotation, &[]).unwrap();
        preview_text = run.overview().unwrap();
        run.start(&Consent::GIVEN).unwrap();
    });
    let listed = listing("shop", &stages);
    let [preview_text, run] = [&preview_text, &listed].map(|text| {
        let steps = text
            .lines()
            .rev()
            .take_while(|line| !line.ends_with(" steps"));
        Vec::from_iter(steps.map(|line| &line[5..]))
    });
    assert_eq!(preview_text, run);
    assert_plan("rotation", &listed);
    assert_commands("rotation", &stages);
}

#[test]
fn a_new_ca() {
    let stages = stages(&[], |rotation| {
        certificates::rotate(rotation, Phase::TrustBoth, &Consent::GIVEN).unwrap();
    });
    assert_plan("new-ca", &listing("shop", &stages));
}

#[test]
fn with_a_host_down_outages_are_shown_and_a_new_ca_needs_consent_unless_it_has_begun() {
    let stages = stages(&["node-2".to_owned()], |rotation| {
        // Commits wait while the last standby restarts.
        rotation.outage.waivers = Waivers::of(true);
        let preview_text = passwords::prepare(rotation, &[])
            .unwrap()
            .overview()
            .unwrap();
        rotation.outage.waivers = Waivers::of(false);
        let preview_text = anstream::adapter::strip_str(&preview_text).to_string();
        let notes = preview_text.lines().map(str::trim);
        let notes = notes.filter(|line| {
            line.starts_with("outage") || line.starts_with("warning") || line.contains(" waives ")
        });
        assert_plan(
            "rotation-outages-with-dead-host",
            &Vec::from_iter(notes).join("\n"),
        );

        let plan = |rotation: &Rotation<'_>, first| {
            certificates::rotate(rotation, first, &Consent::new(true, false))
        };
        let Err(Failure::Machine(refusal)) = plan(rotation, Phase::TrustBoth) else {
            panic!("etcd would lose its quorum");
        };
        assert_plan("new-ca-with-dead-host", &refusal);
        // New certificates only need reloads.
        plan(rotation, Phase::Renew).unwrap();

        rotation.outage.waivers = Waivers::of(true);
        plan(rotation, Phase::TrustBoth).unwrap();

        rotation.outage.waivers = Waivers::of(false);
        let store = tls::Store::of(rotation.store.workspace, On::Hosts.target(), rotation.plan);
        store
            .prepare(Phase::TrustBoth, secrets::certificate::now())
            .unwrap();
        store
            .record_progress(Phase::TrustBoth, &BTreeSet::new())
            .unwrap();
        plan(rotation, Phase::TrustBoth).unwrap();
    });
    assert!(stages.is_empty());
}
