//! A team's own rules, as `docs/guarantees.md` shows them.

use lurus_spec::compile;
use lurus_spec::prelude::*;

use crate::compiled::{compiled, read};

fn add_requirement(cluster: &mut Cluster) {
    cluster.require("orders are safe", |guarantees| {
        let least = [
            "pg durability: ensures fsync",
            "pg durability: ensures synchronous replication",
            "pg reach: ensures that plaintext is refused",
            "pg recovery: ensures RPO <= 5m",
            "pg recovery: ensures backup retention >= 14d",
        ];
        let missing = least.iter().filter(|line| !guarantees.implies(line));
        missing.map(|line| format!("missing: {line}")).collect()
    });
}

fn add_rule(cluster: &mut Cluster) {
    use lurus::authoring::{self, Plan, Report, Rule};

    const MODEST: Rule = Rule {
        code: "L9001",
        ensures: "Ensure no member takes more than 2GiB.",
        explain: "Our spare host has no room for larger members.",
        source: "the operations team",
        check: authoring::Check::Planned(modest),
    };

    fn modest(plan: &Plan, report: &mut Report) {
        for workload in &plan.workloads {
            let limits = &workload.resources;
            if limits.memory > Size::gib(2) {
                let finding = MODEST.warning(format!("`{}` is too large", workload.name));
                report.push(finding.primary(limits.origin.clone(), "above 2GiB"));
            }
        }
    }

    cluster.rules(&[MODEST]);
}

fn production() -> Cluster {
    shop::clusters().remove(0).without_target("local")
}

#[test]
fn the_manual_shows_these_rules_and_real_facts() {
    let words = |text: &str| String::from_iter(text.split_whitespace());
    let page = include_str!("../../docs/guarantees.md");
    let blocks = |language: &str| {
        let all = page.split("```");
        Vec::from_iter(all.filter_map(|block| block.strip_prefix(language)))
    };
    assert_eq!(blocks("rust").len(), 2);
    for code in blocks("rust") {
        assert!(
            words(include_str!("team_rules.rs")).contains(&words(code)),
            "{code}"
        );
    }
    let shop = compiled(&production());
    for line in blocks("text")[0].lines() {
        assert!(read(&shop, "shop/guarantees.txt").contains(line), "{line}");
    }
}

#[test]
fn a_requirement_refuses_a_weaker_guarantee() {
    let mut cluster = production();
    add_requirement(&mut cluster);
    let line = "cluster warning: ensures requirement \"orders are safe\"";
    assert!(read(&compiled(&cluster), "shop/guarantees.txt").contains(line));

    let mut cluster = cluster.encryption(Encryption::Accepted);
    let report = compile(&cluster).map(drop).unwrap_err();
    let finding = report.iter().next().unwrap();
    assert_eq!(
        finding.notes,
        ["missing: pg reach: ensures that plaintext is refused"]
    );
    assert_eq!(finding.place().unwrap().file, file!());

    // A rollout passes through this state on its way to TLS.
    cluster.is_variant = true;
    assert!(compile(&cluster).is_ok());
}

#[test]
fn a_rule_needs_no_component_and_its_warning_can_be_accepted() {
    let mut cluster = production();
    cluster.components.clear();
    cluster.survives.clear();
    cluster.recovers.clear();
    let large = Service::new("large", ImageRef::new("web")).memory("3GiB");
    cluster.add(large.on([HostRef::new("node-1")]));
    let mut cluster = cluster.encryption(Encryption::Off);
    add_rule(&mut cluster);
    let warns = |cluster: &Cluster| {
        let mut all = compile(cluster).unwrap().warnings.into_iter();
        all.any(|finding| finding.title == "`large` is too large")
    };
    assert!(warns(&cluster));
    cluster.accept("L9001", "it needs that much");
    assert!(!warns(&cluster));

    add_rule(&mut cluster);
    let report = compile(&cluster).map(drop).unwrap_err();
    assert!(format!("{report:?}").contains("already has a rule with this code"));
}
