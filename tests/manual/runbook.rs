//! The runbooks of the sample clusters speak of every component, in both languages.

use std::collections::BTreeSet;
use std::fs;

use lurus_spec::check::check;
use lurus_spec::localization::Words;
use lurus_spec::plan::{Plan, ProcedureKind};

use crate::compiled::{SAMPLE, SHOP, compiled, read};

fn plans() -> impl Iterator<Item = &'static Plan> {
    SAMPLE.iter().flat_map(|compiled| compiled.plans.values())
}

#[test]
fn every_built_in_component_says_what_to_do() {
    let mut components = 0;
    for product in fs::read_dir("../lurus-spec/src/product").unwrap() {
        let path = product.unwrap().path().join("mod.rs");
        let source = fs::read_to_string(&path).unwrap_or_default();
        if source.contains("impl Component for") {
            assert!(
                source.contains("fn operations("),
                "{path:?}: write `Component::operations`: whoever is paged at night has nothing else"
            );
            components += 1;
        }
    }
    assert!(components > 10, "only {components} components");
}

#[test]
fn every_component_can_be_checked_and_its_failure_is_described() {
    for plan in plans() {
        for (component, procedures) in &plan.operations {
            let kinds: BTreeSet<ProcedureKind> =
                procedures.iter().map(|procedure| procedure.kind).collect();
            if kinds.is_empty() {
                continue;
            }
            for kind in [ProcedureKind::Check, ProcedureKind::Failure] {
                assert!(kinds.contains(&kind), "{component}: no {kind:?}");
            }
        }
    }
}

/// A product that declares no gate would be gated like the components that users wrote for 0.2.0.
#[test]
fn every_built_in_check_with_an_expected_output_declares_its_gate() {
    for plan in plans() {
        for component in plan.operations.keys() {
            let steps = plan.operations[component]
                .iter()
                .flat_map(|procedure| &procedure.steps);
            let declared: Vec<_> = steps.filter_map(|step| step.gate.as_ref()).collect();
            for step in plan.gates(component) {
                assert!(declared.contains(&&step.gate), "{component}: {step:?}");
            }
        }
    }
}

#[test]
fn every_word_is_in_both_languages() {
    let mut missing: BTreeSet<String> = BTreeSet::new();
    let mut check_words = |place: &str, localized: &Words| {
        if !localized.is_translated() {
            missing.insert(format!("{place}: {localized}"));
        }
    };
    for plan in plans() {
        for workload in &plan.workloads {
            check_words("summary", &workload.summary);
        }
        for secret in &plan.secrets {
            check_words("secret", &secret.purpose);
        }
        for procedure in plan.operations.values().flatten() {
            check_words("procedure", &procedure.title);
            check_words("procedure", &procedure.explanation);
            for step in &procedure.steps {
                check_words("procedure", &step.description);
            }
        }
    }
    assert!(
        missing.is_empty(),
        "write `Words::new(english, chinese)`:\n{}",
        missing.into_iter().collect::<Vec<_>>().join("\n")
    );
}

/// The pages that an operator of one target may need, in one language.
fn pages(cluster: &str, target: &str) -> Vec<(&'static str, &'static str)> {
    let mut clusters = SAMPLE.iter();
    let compiled = clusters.find(|compiled| compiled.name.as_str() == cluster);
    let files = compiled.expect("the cluster").tree.iter();
    let own = format!("{cluster}/book/{target}/");
    let shared = ["README.md", "book/layout.md"].map(|page| format!("{cluster}/{page}"));
    let pages = files.filter(|(path, _)| {
        let path = path.as_str();
        let exists = path.starts_with(&own) || shared.iter().any(|page| page == path);
        exists && !path.ends_with(".zh.md")
    });
    pages
        .map(|(path, page)| (path.as_str(), page.text.as_str()))
        .collect()
}

#[test]
fn only_a_host_with_peers_is_replaced_by_a_rollout() {
    let staging = compiled(&shop::clusters()[1]);
    for (cluster, has_peers) in [(&*SHOP, true), (&staging, false)] {
        let contains_text = |text: &str| {
            let mut files = cluster.tree.iter();
            files.any(|(path, page)| path.as_str().contains("/book/") && page.text.contains(text))
        };
        assert_eq!(contains_text("If it is lost, install a new one"), has_peers);
        assert_eq!(
            contains_text("restores a host that was replaced"),
            has_peers
        );
        assert_eq!(contains_text("would start without any data"), !has_peers);
    }
}

#[test]
fn the_readme_of_a_cluster_links_to_its_configuration() {
    let paths = Vec::from_iter(SHOP.tree.iter().map(|(path, _)| path.as_str()));
    let mut files = SHOP.tree.iter();
    let (path, readme) = files
        .find(|(path, _)| path.as_str() == "shop/README.md")
        .unwrap();
    let links = readme.text.split("](").skip(1);
    let links = Vec::from_iter(links.filter_map(|rest| rest.split([')', '#']).next()));
    for link in &links {
        let linked = format!("shop/{link}");
        assert!(
            paths.iter().any(|path| path.starts_with(&linked)),
            "{path}: {link}"
        );
    }
    for name in [
        "/docker-compose.yml",
        "/haproxy.cfg",
        "/patroni.yml",
        "/nginx.conf",
    ] {
        assert!(links.iter().any(|link| link.ends_with(name)), "{name}");
    }
}

/// A screen shows about 45 lines of 110 characters.
#[test]
fn the_front_page_fits_on_two_screens() {
    for cluster in ["minimal", "recommended"] {
        let front = format!("{cluster}/book/hosts/README.md");
        let pages = pages(cluster, "hosts");
        let page = pages.iter().find(|(path, _)| *path == front);
        let (_, text) = page.expect("a front page");
        // Nobody reads the index of alerts from top to bottom.
        let (text, _) = text.split_once("<a id=\"alerts\">").expect("an index");
        let shown = text.lines().map(|line| {
            let words = line
                .split('<')
                .map(|part| part.split_once('>').map_or(part, |(_, rest)| rest));
            let words: String = words.collect();
            let links = words.split("](");
            let shown = links.map(|part| part.split_once(')').map_or(part, |(_, rest)| rest));
            let length: usize = shown.map(|part| part.chars().count()).sum();
            length.div_ceil(110).max(1)
        });
        let shown: usize = shown.sum();
        assert!(shown <= 2 * 45, "{cluster}: {shown} lines");
    }
}

#[test]
fn the_picture_counts_serving_members_and_begins_at_the_edge() {
    let minimal = sample::clusters().remove(0);
    let checked = check(&minimal).unwrap();
    let picture = lurus_spec::runbook::topology::topology_svg(&checked, &SAMPLE[0].plans["hosts"]);
    let diagram = read(&SAMPLE[0], "minimal/README.md");
    for line in [
        "  c_pg[\"pg<br/>patroni × 3\"]\n",
        "  c_new_api --> c_pgbouncer\n",
        "([\"0.0.0.0/0\"]) -->|443| c_nginx\n",
    ] {
        assert!(diagram.contains(line), "{line}");
    }
    // The exporters of both count as members too, but a program on the host itself does not run in a container.
    for counted in ["patroni × 3", "nats × 3", "vip × 3"] {
        assert!(picture.contains(&format!(">{counted}<")), "{counted}");
    }
    let height = |name: &str| -> u32 {
        let label = format!(">{name}<");
        let (before, _) = picture.split_once(&label).expect("it is drawn");
        let (_, place) = before.rsplit_once(" y=\"").expect("it has a place");
        place.split('"').next().unwrap().parse().expect("a number")
    };
    assert!(height("vip") < height("nginx"));
    assert!(height("nginx") < height("caddy"));
}

#[test]
fn people_reach_the_database_where_no_port_is_open() {
    let minimal = SAMPLE.iter().find(|one| one.name.as_str() == "minimal");
    let minimal = minimal.expect("a cluster");
    let page = |target: &str| {
        let path = format!("minimal/book/{target}/components/haproxy.md");
        read(minimal, &path).contains("ssh -N -L 5000:10.0.1.11:5000 node-1\n")
    };
    // The ports of a single engine are on the own machine already.
    assert_eq!(["hosts", "local"].map(page), [true, false]);
}
