use std::process::Command;

use lurus_spec::model::Encryption::{Accepted, Off, Offered, Required};
use lurus_spec::plan::Platform as _;
use lurus_spec::targets::encryption::parse_states;
use lurus_spec::targets::hosts::Hosts;

use super::*;
use crate::backend::shell::FUNCTIONS;

fn plan(state: Encryption) -> Plan {
    let mut clusters = sample::clusters();
    clusters.retain(|cluster| cluster.name.value.as_str() == "minimal");
    let cluster = crate::fixture::with_encryption_state(clusters.remove(0), state);
    let mut compiled = lurus_spec::compile_plans(&cluster).unwrap();
    compiled.plans.remove(Hosts.name()).unwrap()
}

/// The passes from what Docker answers.
fn passes_from(plan: &Plan, answer: &str, begun: &[(&str, Encryption)]) -> Vec<Pass> {
    let begun = begun.iter();
    let begun = begun.map(|(store, state)| (store.parse().unwrap(), *state));
    passes(plan, &parse_states(plan, answer), &begun.collect())
}

#[track_caller]
fn check(plan: &Plan, answer: &str, begun: &[(&str, Encryption)], expected: &[&str]) {
    let texts: Vec<String> = passes_from(plan, answer, begun)
        .iter()
        .map(Pass::text)
        .collect();
    assert_eq!(texts, expected);
}

#[test]
fn stores_take_one_step_in_each_pass_from_where_they_are() {
    let plan = plan(Required);
    let all = [
        "etcd, pg: off → offered",
        "etcd, pg: offered → accepted",
        "etcd, pg: accepted → required",
    ];
    check(&plan, "pg-1 \netcd-1 \nhaproxy-1 \n", &[], &all);
    check(&plan, "", &[], &[]);
    check(&plan, "pg-1 required\npg-exporter-1 \n", &[], &[]);
    let rest = [
        "pg: off → offered",
        "pg: offered → accepted",
        "pg: accepted → required",
    ];
    check(&plan, "pg-1 offered\npg-2 \n", &[], &rest);
}

#[test]
fn etcd_alone_gets_tls_in_a_plaintext_cluster() {
    let cluster = sample::clusters().remove(0).encryption(Off);
    let compiled = lurus_spec::compile_plans(&cluster).unwrap();
    let all = [
        "etcd: off → offered",
        "etcd: offered → accepted",
        "etcd: accepted → required",
    ];
    let plan = &compiled.plans[Hosts.name()];
    check(plan, "pg-1 \netcd-1 \n", &[], &all);
    check(plan, "pg-1 off\netcd-1 required certificate\n", &[], &[]);
}

#[test]
fn a_step_that_has_begun_is_finished_before_the_way_back() {
    let back = [
        "pg: offered → accepted",
        "pg: accepted → offered",
        "pg: offered → off",
    ];
    let plan = plan(Off);
    check(&plan, "pg-1 offered", &[("pg", Accepted)], &back);
    check(&plan, "pg-1 offered\npg-2 accepted", &[], &back[1..]);
    check(&plan, "pg-1 accepted", &[("pg", Accepted)], &back[1..]);
}

#[test]
fn no_pass_goes_both_ways() {
    let expected = ["pg: off → offered", "etcd: accepted → offered"];
    check(&plan(Offered), "pg-1 \netcd-1 accepted", &[], &expected);
}

#[test]
fn only_the_pass_that_closes_ports_asks_and_only_etcd_is_told_together() {
    let found = |stage: Stage| -> Vec<String> {
        stage
            .steps
            .into_iter()
            .map(|step| step.action.id())
            .collect()
    };
    let (accepted, required) = (plan(Accepted), plan(Required));
    let passes = passes_from(&required, "pg-1 offered\netcd-1 offered", &[]);
    assert!(found(passes[0].precheck(&Hosts, &accepted)).is_empty());
    let together = ["prepare-encryption/etcd/accepted"];
    assert_eq!(
        found(passes[0].cluster_wide_stage(&Hosts, &accepted)),
        together
    );
    let asked = ["no-plaintext/pg"];
    assert_eq!(found(passes[1].precheck(&Hosts, &required)), asked);
}

/// Whether a line of the functions succeeds, and what it prints. The second try comes too late.
fn run(line: &str) -> (bool, String) {
    let clock = "late=0; sleep() { late=1000; }; date() { echo $late; }";
    let script = format!("{FUNCTIONS}\n{clock}\n{line} 2>&1");
    let output = Command::new("sh").args(["-c", &script]).output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    (output.status.success(), text)
}

#[test]
fn plain_clients_stop_it_with_their_names_and_so_does_a_member_without_an_answer() {
    assert!(run("encrypted pg true true").0);
    assert!(!run("encrypted pg false true").0);
    assert!(!run("encrypted pg '[ $rounds != 3 ] || echo a'").0);
    let (is_ok, text) = run("encrypted pg 'echo b' true 'echo a; echo b'");
    assert!(!is_ok && text.contains("use plaintext: a; b. "), "{text}");
}

#[test]
fn an_order_gets_the_word_that_was_looked_up() {
    let ordered = |listed: &str| {
        run(&format!(
            "ordered 'echo use FOUND' '{listed}' '([0-9]+), b'"
        ))
    };
    assert_eq!(
        ordered("echo 1, a; echo 2, b"),
        (true, "use 2\n".to_owned())
    );
    assert_eq!(ordered("echo 1, a"), (true, String::new()));
    assert!(!ordered("false").0);
    assert_eq!(run("ordered 'echo FOUND'"), (true, "FOUND\n".to_owned()));
    assert!(!run("ordered false").0);
}
