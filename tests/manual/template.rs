//! The shortest descriptions are good ones: those of `lurus new`, and the example of the README.

use std::process::Command;

use lurus_spec::prelude::*;
use shop::inventory::production::{hosts::ALL, inventory, networks};

use crate::compiled::{compiled, deployed, found, read};

#[test]
fn the_template_has_at_most_85_formatted_lines() {
    let lines = include_str!("../../xtask/lurus/template/spec/lib.rs").lines();
    assert!(lines.count() <= 85);
    let files = [
        "spec/lib.rs",
        "layouts/one_server.rs",
        "layouts/postgres.rs",
    ];
    // A new repository has no configuration for rustfmt.
    let output = Command::new("rustfmt")
        .args(["--check", "--edition=2024", "--config-path=/dev/null"])
        .args(files.map(|file| format!("../xtask/lurus/template/{file}")))
        .output()
        .expect("rustfmt");
    assert!(output.status.success(), "{output:?}");
}

#[test]
fn the_template_repeats_no_default() {
    for cluster in shop::clusters() {
        assert!(cluster.network.is_none() && cluster.encryption.is_none());
        assert!(cluster.journal.is_none() && cluster.languages.is_empty());
        assert!(cluster.without_connection_files.is_none());
        for component in &cluster.components {
            let manual = component.manual();
            // Without `.data(…)` of the backups, the RTO is that of full volumes.
            let settings = component.settings().into_iter();
            for set in settings.filter(|set| set.option != "data") {
                let option = manual.all_options().find(|it| it.name == set.option);
                let default = option.and_then(|option| option.default);
                assert_ne!(default, Some(set.value.as_str()), "{set:?}");
            }
        }
    }
}

/// Code that `check` may ask for.
const ADVICE: [&str; 4] = [
    r#"`cluster.add(Backups::new("backups").on(hosts.last()).of(&pg).disk("30GiB"));`"#,
    "`.passphrase_stored(",
    "`.except(&backups)`",
    "`.trusts(networks::LAN)`",
];

/// The README's example, with those parts of [`ADVICE`].
fn example([backs_up, stores, excepts, trusts]: [bool; 4]) -> Cluster {
    let (mut cluster, hosts) = (Cluster::new("shop", inventory()), &ALL[..]);
    let etcd = cluster.add(Etcd::new("etcd").on(hosts.take(3)));
    #[rustfmt::skip]
    let pg = cluster.add(Patroni::new("pg").on(hosts.take(3)).etcd(&etcd).database("app"));
    cluster.add(HaProxy::new("haproxy").on(hosts).postgres(&pg));
    let mut loss = Loss::of(1).hosts();
    if backs_up {
        let backups = Backups::new("backups")
            .on(hosts.last())
            .of(&pg)
            .disk("30GiB");
        let backups = cluster.add(match stores {
            true => backups.passphrase_stored("the safe"),
            false => backups,
        });
        if excepts {
            loss = loss.except(&backups);
        }
    }
    if trusts {
        cluster = cluster.trusts(networks::LAN);
    }
    cluster.survives_within(loss, "30s")
}

#[test]
fn the_readmes_example_with_what_check_asks_for_has_tls_backups_and_a_journal() {
    let (_, block) = include_str!("../../README.md")
        .split_once("```rust\n")
        .unwrap();
    let (block, _) = block.split_once("\n```").unwrap();
    let (components, claim) = block.rsplit_once('\n').unwrap();
    assert_eq!(
        claim,
        r#"cluster.survives_within(Loss::of(1).hosts(), "30s")"#
    );
    for line in components.lines() {
        assert!(include_str!("template.rs").contains(line), "{line}");
    }

    let mut followed = [false; ADVICE.len()];
    loop {
        let cluster = example(followed);
        let mut report = found(&cluster);
        if lurus_spec::compile_plans(&cluster).is_ok() {
            report.extend(deployed(&cluster));
        }
        if report.is_empty() {
            break;
        }
        let help = String::from_iter(report.iter().filter_map(|it| it.help.as_deref()));
        let next = (0..ADVICE.len()).find(|&at| !followed[at] && help.contains(ADVICE[at]));
        followed[next.unwrap_or_else(|| panic!("no advice helps: {report:#?}"))] = true;
    }
    let compiled = compiled(&example(followed));
    let guarantees = read(&compiled, "shop/guarantees.txt");
    for fact in [
        "pg reach: ensures that plaintext is refused",
        "etcd reach: ensures that plaintext is refused",
        "pg recovery: ensures backup retention >= 14d",
        "ensures journal size >= 2GiB",
    ] {
        assert!(guarantees.contains(fact), "{fact}:\n{guarantees}");
    }
}
