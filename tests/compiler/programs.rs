//! Every program that a container calls is in its image: in commands, health checks, scripts, settings, and the steps of the book.
//!
//! `images/public.tsv` and the lists in `programs/` say what public images have. What a recipe adds is read from the recipe.

mod shell;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use lurus_spec::model::{Host, ImagePin};
use lurus_spec::plan::{Body, ConfigFile, MemberAction, Plan, Text, Workload};
use lurus_spec::prelude::*;
use lurus_spec::yaml::Node;
use lurus_spec::{Compiled, image, name, size};

use crate::compiled::{SAMPLE, compiled};
use crate::rules::site::{DATA, NODES, data, hosts, images};

/// The programs of a system on which images are built.
fn system_programs(name: &str) -> BTreeSet<&'static str> {
    let list = match name {
        "alpine" => include_str!("programs/alpine.txt"),
        "busybox" => include_str!("programs/busybox.txt"),
        "debian" => include_str!("programs/debian.txt"),
        _ => "",
    };
    list.split_whitespace().collect()
}

/// The programs of public images, by their names without tags.
static PUBLIC_IMAGE_PROGRAMS: LazyLock<BTreeMap<&str, BTreeSet<&str>>> = LazyLock::new(|| {
    let images = crate::compiler::images::table::ROWS.iter().map(|row| {
        let own = row.programs.iter().copied();
        (
            row.image,
            system_programs(row.system).into_iter().chain(own).collect(),
        )
    });
    images.collect()
});

/// The programs of Debian's packages that recipes install.
const PACKAGE_PROGRAMS: &[(&str, &[&str])] = &[
    ("curl", &["curl"]),
    ("openssl", &["openssl"]),
    ("pgbackrest", &["pgbackrest"]),
    ("python3", &["python3"]),
    ("restic", &["restic"]),
];

/// Images of applications: their authors know what is in them.
pub(crate) fn is_application(image: &str) -> bool {
    ["calciumion/", "example/", "ghcr.io/lurus/lurus-"]
        .iter()
        .any(|prefix| image.starts_with(prefix))
}

/// What the image of a workload has; `None` if it is not ours to know.
fn image_programs(workload: &Workload) -> Option<BTreeSet<&str>> {
    let public = |image: &str| {
        let programs = PUBLIC_IMAGE_PROGRAMS.get(image).cloned();
        programs.unwrap_or_else(|| panic!("images/public.tsv does not say what {image} has"))
    };
    let image = workload.image.repository();
    let Some(build) = &workload.build else {
        return (!is_application(image)).then(|| public(image));
    };
    let (_, dockerfile) = build
        .dockerfile
        .rsplit_once("\nFROM ")
        .expect("a recipe has a base");
    let base = dockerfile.split([':', '\n']).next().unwrap_or_default();
    let mut programs = public(base);
    for line in dockerfile.lines() {
        let words: Vec<&str> = line.split([' ', '\'', '=']).collect();
        let packages = PACKAGE_PROGRAMS
            .iter()
            .filter(|(package, _)| words.contains(package));
        programs.extend(packages.flat_map(|(_, programs)| *programs));
        match words[..] {
            ["COPY", _, _, "/opt/patroni", _] => programs.extend(["patroni", "patronictl"]),
            ["COPY", _, _, path, _] => programs.extend(path.rsplit('/').next()),
            _ => {}
        }
    }
    Some(programs)
}

/// A text in which everything that differs between members is unknown.
fn mask_symbols(text: &Text) -> String {
    text.resolve(|_| shell::UNKNOWN.to_string())
}

/// The text of a script; `None` for other files.
fn script(file: &ConfigFile) -> Option<String> {
    let is_script = file.name.ends_with(".py") || file.name.ends_with(".sh");
    match &file.body {
        _ if !is_script => None,
        Body::Lines(text) | Body::Commented(_, text) | Body::Plain(text) => {
            Some(mask_symbols(text))
        }
        Body::Verbatim(text) => Some(text.clone()),
        Body::Yaml(_) | Body::Json(_) | Body::Xml(_) => None,
    }
}

/// What a file calls.
fn programs_in_file(file: &ConfigFile) -> BTreeSet<String> {
    match (&file.body, script(file)) {
        (Body::Yaml(tree) | Body::Json(tree), _) => programs_in_settings("", tree.node()),
        (_, Some(text)) if file.name.ends_with(".py") => programs_in_python(&text),
        (_, Some(text)) => shell::programs_in_script(&text),
        (_, None) => BTreeSet::new(),
    }
}

/// The programs that settings name, such as `archive_command`.
fn programs_in_settings(key: &str, node: &Node) -> BTreeSet<String> {
    match node {
        Node::Str(text) | Node::Block(text) if key.ends_with("command") => {
            shell::programs_in_script(&mask_symbols(&text.as_str().into()))
        }
        Node::Seq(items) => items
            .iter()
            .flat_map(|item| programs_in_settings(key, item))
            .collect(),
        Node::Map(entries) => entries
            .iter()
            .flat_map(|(key, value)| programs_in_settings(key, value))
            .collect(),
        Node::Null | Node::Bool(_) | Node::Int(_) | Node::Str(_) | Node::Block(_) => {
            BTreeSet::new()
        }
    }
}

/// The programs that a script of Python calls: words at the beginning of a command, if any image has such a program.
fn programs_in_python(script: &str) -> BTreeSet<String> {
    let lists = script.match_indices("[\"").filter(|(at, _)| {
        // `row["time"]` is no list.
        !script[..*at].ends_with(|c: char| c.is_alphanumeric() || ")]_".contains(c))
    });
    let commands = lists.chain(script.match_indices("run(\""));
    let words = commands.filter_map(|(at, begin)| {
        let line = script[at + begin.len()..].lines().next()?;
        // A program may run under another name.
        let program = line.split_once("program=\"");
        program.map_or(line, |(_, name)| name).split('"').next()
    });
    let known = |word: &&str| {
        PUBLIC_IMAGE_PROGRAMS
            .values()
            .any(|programs| programs.contains(word))
            || PACKAGE_PROGRAMS
                .iter()
                .any(|(_, programs)| programs.contains(word))
    };
    words.filter(known).map(str::to_owned).collect()
}

/// What is called in the members of a workload, each with where.
fn calls<'p>(plan: &'p Plan, workload: &'p Workload) -> Vec<(String, BTreeSet<String>)> {
    let args = |args: &[Text]| shell::programs_in_argv(args.iter().map(mask_symbols));
    let mut calls = Vec::new();
    // Without a program of its own, the entrypoint of the image gets the command, which may be no more than options.
    if let Some(program) = workload.program {
        calls.push((
            "its program".to_owned(),
            shell::programs_in_argv([program.to_owned()]),
        ));
    } else if !workload
        .command
        .first()
        .is_some_and(|word| mask_symbols(word).starts_with('-'))
    {
        calls.push(("its command".to_owned(), args(&workload.command)));
    }
    let health = workload.health.iter();
    calls.extend(health.map(|health| ("its health check".to_owned(), args(&health.command))));
    let files = workload.all_config().flat_map(|folder| &folder.files);
    let files = files.filter(|file| !file.for_tools);
    calls.extend(files.map(|file| (file.name.to_string(), programs_in_file(file))));
    let steps = plan.encryption_states.values();
    let orders = steps.flat_map(|candidate| {
        candidate
            .before_raising
            .iter()
            .chain(&candidate.before_lowering)
            .chain(&candidate.plaintext_clients)
    });
    for order in orders.filter(|order| {
        workload
            .members
            .iter()
            .any(|candidate| candidate.name == order.member)
    }) {
        let args = shell::programs_in_argv(order.command.iter().cloned());
        calls.push(("a step of encryption".to_owned(), args));
    }
    for procedure in plan.operations.values().flatten() {
        let actions = procedure.steps.iter().flat_map(|step| &step.actions);
        for (name, action) in actions {
            let args = if let MemberAction::Run(args) = action {
                shell::programs_in_argv(args.iter().cloned())
            } else if let MemberAction::RunOneOff(command) = action {
                args(command)
            } else {
                continue;
            };
            if workload.members.iter().any(|member| member.name == *name) {
                calls.push((format!("`{}`", procedure.title), args));
            }
        }
    }
    calls
}

/// What is called and missing, for every workload of every target.
fn missing_programs(compiled: &Compiled) -> BTreeSet<String> {
    let mut missing = BTreeSet::new();
    for plan in compiled.plans.values() {
        for workload in &plan.workloads {
            let Some(has) = image_programs(workload) else {
                continue;
            };
            // Scripts read one another.
            let files = workload.all_config().flat_map(|folder| &folder.files);
            let scripts: Vec<String> = files.filter_map(script).collect();
            let functions = scripts.iter().flat_map(|script| shell::functions(script));
            let functions: BTreeSet<&str> = functions.collect();
            for (place, programs) in calls(plan, workload) {
                let absent = programs
                    .iter()
                    .map(String::as_str)
                    .filter(|program| !has.contains(program) && !functions.contains(program));
                missing.extend(absent.map(|program| {
                    format!(
                        "{program} is not in {}, but {} calls it in {place}",
                        workload.image, workload.name
                    )
                }));
            }
        }
    }
    missing
}

/// Every store, with its backups.
fn stores() -> Cluster {
    let patroni = ImagePin::new(
        name!("patroni"),
        image!("ghcr.io/lurus/patroni:4.1.6-pg16-backrest2.60.1"),
    );
    let others = images().into_iter().filter(|pin| pin.name != patroni.name);
    let images = others.chain([patroni.clone()]).collect();
    let hosts = hosts().into_iter().map(|host| Host {
        disk: size!("1TiB"),
        ..host
    });
    let inventory = Inventory::new(vec![data()], hosts.collect(), images);
    let mut cluster = Cluster::new("test", inventory)
        .network(DATA)
        .trusts(DATA)
        .target("k3s");
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    let pg = cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd).database("orders"));
    cluster.add(HaProxy::new("haproxy").on(NODES).postgres(&pg));
    cluster.add(PgBouncer::new("pool").on(NODES).postgres(&pg));
    let redis = cluster.add(RedisCluster::new("redis").on(NODES));
    let nats = cluster.add(
        Nats::new("nats")
            .on(NODES)
            .stream(Stream::new("S").subject("s.>")),
    );
    let logs = cluster.add(ClickHouse::new("logs").on([NODES[0]]));
    let backups = Backups::new("backups")
        .on([NODES[2]])
        .disk("30GiB")
        .passphrase_stored("a safe");
    cluster.add(backups.of(&pg).of(&redis).of(&nats).of(&logs));
    cluster
}

#[test]
fn every_program_that_is_called_is_in_its_image() {
    let own = compiled(&stores());
    let encrypted = compiled(&stores().encryption(Encryption::Required));
    let all = SAMPLE.iter().chain([&own, &encrypted]);
    let missing: BTreeSet<String> = all.flat_map(missing_programs).collect();
    let missing = Vec::from_iter(missing);
    assert!(missing.is_empty(), "{}", missing.join("\n"));
}

/// A recipe names its user. Pods and their volumes need its number.
#[test]
fn built_images_run_as_the_user_that_they_have() {
    // Images of PostgreSQL on Debian create it with this number, and those on Alpine with 70.
    const POSTGRES_UID: (u32, u32) = (999, 999);
    let own = compiled(&stores());
    let plans = SAMPLE.iter().chain([&own]);
    let workloads = plans.flat_map(|compiled| compiled.plans.values());
    let workloads = workloads.flat_map(|plan| &plan.workloads);
    let mut found = 0;
    for workload in workloads {
        let Some(build) = &workload.build else {
            continue;
        };
        let dockerfile = &build.dockerfile;
        let user = dockerfile.lines().rfind(|line| line.starts_with("USER "));
        assert_eq!(user, Some("USER postgres"), "{}", workload.name);
        assert!(!dockerfile.contains("-alpine"), "{dockerfile}");
        assert_eq!(
            workload.unprivileged_user,
            Some(POSTGRES_UID),
            "{}",
            workload.name
        );
        found += 1;
    }
    assert!(found > 10, "only {found} images are built");
}
