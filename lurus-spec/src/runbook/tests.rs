use std::collections::BTreeMap;
use std::mem::discriminant;

use super::component::StepOutput;
use super::*;
use crate::check::check;
use crate::compile::{compile, lower};
use crate::component::Cluster;
use crate::fixture::{
    self, APP, DATA, NODES, cluster, inventory_with, on_single_host, with_pods_target,
};
use crate::model::{Described as _, Loss};
use crate::plan::{MemberAction, ProcedureKind};
use crate::product::backups::Backups;
use crate::product::etcd::Etcd;
use crate::product::haproxy::HaProxy;
use crate::product::nats::{Nats, Stream};
use crate::product::pgbouncer::PgBouncer;
use crate::product::postgres::{ManagedPostgres, Patroni, Streaming};
use crate::product::prometheus::Prometheus;
use crate::product::redis::{Redis, RedisCluster};
use crate::targets::TARGETS;

/// One of each product that has something to say.
fn full_cluster() -> Cluster {
    without_language()
        .book(Language::English)
        .book(Language::Chinese)
}

fn without_language() -> Cluster {
    // Its tag says that it can make backups.
    let patroni = "ghcr.io/lurus/patroni:4.1.6-pg16-backrest2.60.1";
    let images = inventory_with(&[("patroni", patroni)]);
    let ledger = Streaming::new("ledger").on(NODES).port(5433);
    let backups = Backups::new("backups").on([NODES[2]]);
    let but_for = |loss: Loss| {
        loss.except(&ledger.reference())
            .except(&backups.reference())
    };
    let mut cluster = on_single_host(Cluster::new("test", images).network(DATA))
        .trusts(APP)
        .trusts(DATA)
        .survives(but_for(Loss::of(1).hosts()))
        .survives(but_for(Loss::of(1).zones()));
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("shop"));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    cluster.add(PgBouncer::new("pgbouncer").on(NODES).postgres(&pg));
    cluster.add(
        ManagedPostgres::new("archive")
            .host("pg.example.com")
            .database("archive"),
    );
    cluster.add(ledger);
    cluster.add(
        backups
            .of(&pg)
            .disk("20GiB")
            .data("512MiB")
            .changes("512MiB")
            .passphrase_stored("the safe of the operations team"),
    );
    cluster.add(RedisCluster::new("redis").on(NODES));
    cluster.add(
        Nats::new("nats")
            .on(NODES)
            .stream(Stream::new("ORDERS").subject("orders.>").max_bytes("1GiB")),
    );
    cluster
}

/// The plans of a cluster.
fn plans(cluster: &Cluster) -> BTreeMap<&'static str, Plan> {
    let checked = check(cluster).unwrap();
    let targets = TARGETS.iter().filter(|target| cluster.is_for(**target));
    let plans = targets.map(|target| (target.name(), lower(&checked, *target)));
    plans.collect()
}

/// The pages of a cluster in one language after the other, by path.
fn runbooks(cluster: &Cluster) -> [Vec<(String, Vec<Block>)>; 2] {
    let (checked, plans) = (check(cluster).unwrap(), plans(cluster));
    let mut runbook = Runbook::new(&checked);
    for target in TARGETS {
        if let Some(plan) = plans.get(target.name()) {
            runbook.add(*target, plan);
        }
    }
    let facts = runbook.facts();
    [&ENGLISH, &CHINESE].map(|phrases| pages(&facts, phrases))
}

#[test]
fn both_languages_have_the_same_structure() {
    let [english, chinese] = runbooks(&with_pods_target(full_cluster()));
    assert_eq!(english.len(), chinese.len());
    for ((path, english), (_, chinese)) in english.iter().zip(&chinese) {
        assert_same_structure(path, english, chinese);
    }
}

fn assert_same_structure(path: &str, english: &[Block], chinese: &[Block]) {
    assert_eq!(english.len(), chinese.len(), "{path}");
    for (english, chinese) in english.iter().zip(chinese) {
        let same = match (english, chinese) {
            (Block::Heading(a, _), Block::Heading(b, _)) => a == b,
            (Block::Table(head, rows), Block::Table(other_head, other_rows)) => {
                let mut all = rows.iter().chain(other_rows);
                head.len() == other_head.len()
                    && rows.len() == other_rows.len()
                    && all.all(|row| row.len() == head.len())
            }
            (Block::List(a), Block::List(b)) | (Block::Checklist(a), Block::Checklist(b)) => {
                a.len() == b.len()
            }
            (Block::Steps(a), Block::Steps(b)) => {
                a.iter()
                    .zip(b)
                    .for_each(|(a, b)| assert_same_structure(path, a, b));
                a.len() == b.len()
            }
            (Block::Group(a), Block::Group(b)) => {
                assert_same_structure(path, a, b);
                true
            }
            // What is typed and printed is the same in every language.
            (
                Block::Commands(_)
                | Block::Output(_)
                | Block::Diff(_)
                | Block::Anchor(_)
                | Block::Comment(_)
                | Block::Collapsible(..),
                _,
            ) => english == chinese,
            (Block::Paragraph(_) | Block::Image { .. }, _) => {
                discriminant(english) == discriminant(chinese)
            }
            (
                Block::Heading(..)
                | Block::Table(..)
                | Block::List(_)
                | Block::Checklist(_)
                | Block::Steps(_)
                | Block::Group(_),
                _,
            ) => false,
        };
        assert!(same, "{path}: {english:?}\n{chinese:?}");
    }
}

/// Every link of a page leads to a page of the same cluster, and to a place that is there.
#[test]
fn links_lead_somewhere() {
    let mut cluster = with_pods_target(full_cluster());
    let cache = Redis::new("cache").on([NODES[0]]);
    let copies = Backups::new("copies").on([NODES[1]]).of(&cache.reference());
    cluster.survives.clear();
    cluster.add(cache);
    let copies = copies.disk("2GiB").data("64MiB").changes("64MiB");
    cluster.add(copies.passphrase_stored("the safe of the operations team"));
    let compiled = compile(&cluster).unwrap();
    let files = compiled.tree.iter();
    let files: BTreeMap<&str, &str> = files
        .map(|(path, file)| (path.as_str(), file.text.as_str()))
        .collect();
    let mut links = 0;
    for (path, text) in files.iter().filter(|(path, _)| path.ends_with(".md")) {
        for link in text.split("](").skip(1) {
            let link = link.split(')').next().unwrap_or_default();
            if link.starts_with("http") {
                continue;
            }
            let (file, place) = link.split_once('#').unwrap_or((link, ""));
            let mut there: Vec<&str> = path.split('/').collect();
            if !file.is_empty() {
                there.pop();
            }
            for part in file.split('/').filter(|part| !part.is_empty()) {
                match part {
                    ".." => there.truncate(there.len() - 1),
                    part => there.push(part),
                }
            }
            let there = there.join("/");
            let there = files.get(there.as_str());
            let there = there.unwrap_or_else(|| panic!("{path}: no page {link}"));
            let anchor = format!("<a id=\"{place}\"></a>");
            let is_there = place.is_empty() || there.contains(&anchor);
            assert!(is_there, "{path}: no place {link}");
            links += 1;
        }
    }
    assert!(links > 500, "only {links} links");
}

#[test]
fn the_readme_has_no_anchors_and_short_cells() {
    let page = &pages_of(&full_cluster())["test/README.md"];
    assert!(!page.contains("<a id="), "{page}");
    let rows = page.lines().filter(|line| line.starts_with('|'));
    for cell in rows.flat_map(|row| row.split('|')) {
        assert!(cell.split_whitespace().count() <= 20, "{cell}");
    }
}

/// `Prometheus::runbooks` adds the name of the alert to an address that people choose.
#[test]
fn alerts_can_be_linked_if_metrics_are_collected() {
    let places = |cluster: &Cluster| {
        let front = &pages_of(cluster)["test/book/hosts/README.md"];
        front.matches("<a id=\"patroninoleader\"></a>").count()
    };
    let mut watched = cluster();
    let etcd = watched.add(Etcd::new("etcd").on(NODES));
    watched.add(Patroni::new("pg").on(NODES).etcd(&etcd));
    assert_eq!(places(&watched), 0, "nothing collects metrics");
    watched.add(Prometheus::new("prometheus").on(NODES));
    assert_eq!(places(&watched), 1);
    let front = &pages_of(&watched)["test/book/hosts/README.md"];
    let leads = "</a>`PatroniNoLeader` (pg): [The primary fails](components/pg.md#primary-fails)";
    assert!(front.contains(leads), "{front}");
}

#[test]
fn stores_come_first() {
    let mut cluster = cluster();
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd));
    cluster.add(HaProxy::new("balancer").on(NODES).postgres(&pg));
    let pages = pages_of(&cluster);
    for page in ["test/README.md", "test/book/hosts/README.md"] {
        let at = |name| pages[page].find(&format!("components/{name}.md")).unwrap();
        assert!(at("pg") < at("balancer"), "{page}");
    }
}

#[test]
fn the_front_page_leads_from_what_is_wrong_to_its_page() {
    let pages = pages_of(&full_cluster());
    let page = |name: &str| pages[name].clone().into_bytes();
    insta::assert_binary_snapshot!("front_english.md", page("test/book/hosts/README.md"));
    insta::assert_binary_snapshot!("front_chinese.md", page("test/book/hosts/README.zh.md"));
}

#[test]
fn a_page_has_only_the_commands_of_its_target() {
    for (path, text) in pages_of(&with_pods_target(full_cluster())) {
        let has = |what: &str| text.contains(what);
        match path.split('/').nth(2) {
            Some("hosts") => assert!(!has("kubectl") && !has("generated/test/local"), "{path}"),
            Some("k3s") => assert!(!has("docker compose"), "{path}"),
            Some("local") => assert!(!has("kubectl") && !has("\nssh "), "{path}"),
            Some(_) | None => {}
        }
    }
}

#[test]
fn volumes_are_deleted_together_with_their_members() {
    let plans = plans(&full_cluster());
    let (plan, target) = (&plans["hosts"], fixture::target("hosts"));
    let members = plan.members().map(|(_, member)| member);
    let members = members.filter(|member| ["redis-1", "redis-5"].contains(&member.name.as_str()));
    let acts: Vec<_> = members
        .map(|member| (member, &MemberAction::EraseVolumes))
        .collect();
    let volumes = "lurus-test_redis-1-data lurus-test_redis-5-data";
    let expected = format!(
        "ssh node-1 'sudo docker compose -f /opt/lurus/test/docker-compose.yml rm --force --stop redis-1 redis-5 && sudo docker volume rm --force {volumes}'"
    );
    assert_eq!(target.commands(plan, &acts), [expected]);
}

#[test]
fn repeated_output_is_described_in_words() {
    let check = |expect: &str, commands: usize, expected: &str| {
        let printed = StepOutput::of(expect, commands);
        let words = printed.inline_text(&ENGLISH);
        let lines = || {
            format!(
                "{} {:?}",
                ENGLISH.prints[printed.phrase_index()],
                printed.lines
            )
        };
        assert_eq!(words.unwrap_or_else(lines), expected);
    };
    check("", 1, " Expect no output:");
    check("ok", 1, " Expect `ok`:");
    check("ok\nok\nok", 3, " Expect `ok` from each:");
    check("…\nready\n…", 1, " The output includes `ready`:");
    check("a\nb\nb", 3, " Expect `a`, `b`, `b`:");
    check("b\nb\nb", 1, " Expect `b` 3 times:");
    check("  b\n…", 1, " The output includes `b`:");
    check("a | b", 1, "Expected output: [\"a | b\"]");
    check("{\n  a\n}", 1, "Expected output: [\"{\", \"  a\", \"}\"]");
    check("x\n…\nx\n…", 2, " The output of each includes `x`:");
}

#[test]
fn procedures_say_the_same_on_every_target() {
    let plans = plans(&full_cluster());
    let shape = |plan: &Plan| {
        let procedures = plan.operations.iter().flat_map(|(component, procedures)| {
            // Where members are found by name, no address moves.
            let everywhere = procedures
                .iter()
                .filter(|procedure| procedure.kind != ProcedureKind::Move);
            everywhere.map(move |procedure| {
                let steps = procedure.steps.iter();
                let steps: Vec<String> = steps
                    .map(|step| format!("{} {}", step.actions.len(), step.expect.is_some()))
                    .collect();
                format!("{component} {}: {}", procedure.title, steps.join(", "))
            })
        });
        procedures.collect::<Vec<String>>()
    };
    let mut plans = plans.values();
    let first = plans.next().unwrap();
    for other in plans {
        assert_eq!(shape(first), shape(other));
    }
}

#[test]
fn procedures_speak_of_members_that_exist_and_of_no_secret() {
    let plans = plans(&full_cluster());
    for plan in plans.values() {
        for (component, procedures) in &plan.operations {
            let mut kinds = procedures.iter().map(|procedure| procedure.kind);
            let is_checked = kinds.any(|kind| kind == ProcedureKind::Check);
            assert!(is_checked, "{component} cannot be checked");
            for step in procedures.iter().flat_map(|procedure| &procedure.steps) {
                for (member, act) in &step.actions {
                    let of_workload = plan.member(member).map(|(workload, _)| &workload.component);
                    let mut services = plan.host_services.iter();
                    let of_host = services.find(|service| &service.member.name == member);
                    let of_host = of_host.filter(|_| matches!(act, MemberAction::OnHost(_)));
                    let owner = of_workload.or(of_host.map(|service| &service.component));
                    // Backups bring back the data of others.
                    let is_own = owner == Some(component) || component.as_str() == "backups";
                    assert!(owner.is_some() && is_own, "{member}: {owner:?}");
                    if let MemberAction::Run(args) | MemberAction::OnHost(args) = act {
                        assert!(!args.is_empty(), "{member}");
                    }
                    if let MemberAction::RunOneOff(args) = act {
                        let secret = args.iter().find_map(|word| word.secrets().next());
                        assert_eq!(secret, None, "{member}");
                    }
                }
            }
        }
    }
}

#[test]
fn a_secret_changes_by_one_command() {
    let pages = pages_of(&with_pods_target(full_cluster()));
    for target in ["hosts", "k3s", "local"] {
        let page = &pages[&format!("test/book/{target}/planned.md")];
        let typed = format!("\ncargo xtask secrets rotate test NAME --on {target}\n");
        assert!(page.contains(&typed), "{typed}: {page}");
        for expected in [
            "\n- `NATS_APP_PASSWORD`: ",
            " (1) Give the new password to one server: nats-1. (2) Deploy it to everything else that uses it. (3) Give it to the other servers: nats-2, nats-3.\n",
            "`PG_REPLICATION_PASSWORD`, `PG_REWIND_PASSWORD`, `PG_SUPERUSER_PASSWORD`: ",
        ] {
            assert!(page.contains(expected), "{expected}: {page}");
        }
    }
}

#[test]
fn the_front_page_leads_to_recovery_if_there_are_backups() {
    let has = |cluster: &Cluster| {
        let pages = pages_of(cluster);
        let pages = ["test/README.md", "test/book/hosts/README.md"].map(|page| &pages[page]);
        pages.map(|page| page.contains("Restore from backup"))
    };
    assert_eq!(has(&full_cluster()), [true, true]);
    assert_eq!(has(&cluster()), [false, false]);
}

#[test]
fn an_empty_cluster_has_a_front_page_only() {
    let pages = pages_of(&cluster().book(Language::English).book(Language::Chinese));
    for page in ["test/README.md", "test/README.zh.md"] {
        assert!(!pages[page].contains("mermaid"), "{page}");
    }
    assert!(!pages.keys().any(|path| path.contains("/components/")));
}

/// The pages of a cluster by path.
fn pages_of(cluster: &Cluster) -> BTreeMap<String, String> {
    let compiled = compile(cluster).unwrap();
    let files = compiled.tree.iter();
    let files = files.map(|(path, file)| (path.to_string(), file.text.clone()));
    files.filter(|(path, _)| path.ends_with(".md")).collect()
}

#[test]
fn the_book_is_in_every_language_that_was_asked_for() {
    let (english, chinese) = (Language::English, Language::Chinese);
    let paths = |cluster: Cluster| pages_of(&cluster).into_keys().collect::<Vec<_>>();
    let (both, one) = (paths(full_cluster()), paths(without_language()));
    assert_eq!(one, paths(without_language().book(english)));
    assert_eq!(one, paths(without_language().book(chinese)));
    let (translated, others): (Vec<_>, Vec<_>) =
        both.into_iter().partition(|path| path.ends_with(".zh.md"));
    assert_eq!(others, one);
    assert_eq!(translated.len(), one.len());
}

#[test]
fn a_book_in_one_language_leads_to_no_other() {
    for (language, expected) in [
        (Language::English, "Troubleshooting"),
        (Language::Chinese, "故障排查"),
    ] {
        let pages = pages_of(&with_pods_target(without_language()).book(language));
        for (page, text) in &pages {
            assert!(!text.contains(".zh.md"), "{page} in {language}");
            assert!(!text.contains("[English]"), "{page} in {language}");
        }
        assert!(
            pages["test/book/k3s/README.md"].contains(expected),
            "{language}"
        );
    }
}

#[test]
fn the_book_names_the_state_of_each_store_and_what_stays_plain() {
    use crate::prelude::{Certificate, Consul, Encryption, Nginx, VirtualHost};

    let runbook = |state| {
        let mut cluster = cluster();
        cluster.add(Consul::new("consul").on(NODES));
        let web = cluster.add(fixture::Web::new("web").on(NODES));
        let edge = Nginx::new("edge")
            .on(NODES)
            .certificate(Certificate::new("web").covers("a.example.com"));
        cluster.add(edge.serves(VirtualHost::new("a.example.com").route("/", web.http())));
        cluster.add(Prometheus::new("prometheus").on([NODES[0], NODES[1]]));
        fixture::runbook_text(&fixture::with_encryption(cluster, state))
    };
    assert!(!runbook(Encryption::Off).contains("# Encryption"));
    let peers = "| data | consul | consul | traffic between peers |";
    assert!(runbook(Encryption::Offered).contains(peers));
    let required = runbook(Encryption::Required);
    assert!(required.contains("| consul | `required` |") && !required.contains(peers));
    assert!(required.contains("prometheus | metrics |"));
    // Also without a node exporter, which has the alert.
    let expired = "**Certificate expired** (TLS between members): run `cargo xtask secrets rotate";
    assert!(required.contains(expired) && !runbook(Encryption::Off).contains(expired));
    assert!(required.contains("| data | edge | web | requests |"));
}
