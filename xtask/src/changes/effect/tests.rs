use super::*;
use crate::fixture::changed_file;

const OLD: &str = "
name: lurus-x
services:
  a-1: {image: 'a:1', mem_limit: 1g, labels: {lurus.config: '1'}, volumes: ['./config/a-1:/etc:ro', 'a-1-data:/data']}
  a-2: {image: 'a:1', mem_limit: 1g, labels: {lurus.config: '1'}, volumes: ['a-2-data:/data']}
  a-3: {image: 'a:1', mem_limit: 1g, labels: {lurus.config: '1'}, volumes: ['a-3-data:/data']}
  b: {image: 'b:1', build: {context: ./build/b}, environment: {X: '1', Y: '1'}}
networks: {data: {ipam: {config: [{subnet: 10.0.0.0/24}]}}}
volumes: {a-1-data: {}, a-2-data: {}, a-3-data: {}}
";

fn diff(path: &str, workload: &str, cost: Cost) -> FileDiff {
    let impact = Impact {
        workloads: BTreeSet::from([workload.to_owned()]),
        cost,
        ..Impact::default()
    };
    changed_file(path, None, None, Some(impact))
}

/// The price of the replaced text and the changed files.
#[track_caller]
fn check(replace: &[(&str, &str)], files: &[FileDiff], expected: &[&str]) {
    let new = replace.iter().fold(OLD.to_owned(), |text, (from, to)| {
        assert!(text.contains(from), "{from} is not in the old text");
        text.replace(from, to)
    });
    let files = files.iter().map(|diff| (diff.path.as_str(), diff));
    let files: Vec<(&str, &FileDiff)> = files.collect();
    let [old, new] = [OLD, &new].map(|text| ProjectFiles::read(text).unwrap());
    assert_eq!(texts(&effects(&old, &new, &files)), expected);
}

#[test]
fn only_services_that_changed_are_named() {
    check(&[], &[], &[]);
    let memory = ("mem_limit: 1g", "mem_limit: 2g");
    check(&[memory], &[], &["recreate: a-1..a-3 (mem_limit)"]);
    let variables = ("{X: '1', Y: '1'}", "{X: '2', Z: '1'}");
    check(&[variables], &[], &["recreate: b (X, Y, Z)"]);
}

#[test]
fn a_digest_is_told_by_the_file_that_changed_it() {
    check(
        &[(
            "a-1: {image: 'a:1', mem_limit: 1g, labels: {lurus.config: '1'}",
            "a-1: {image: 'a:1', mem_limit: 1g, labels: {lurus.config: '2'}",
        )],
        &[diff("config/a-1/a.conf", "a-1", Cost::Restart)],
        &["recreate: a-1 (a.conf)"],
    );
}

#[test]
fn files_cost_what_their_component_says() {
    check(
        &[],
        &[
            diff("config/a-1/a.conf", "a-1", Cost::Reload("HUP".into())),
            diff("config/a-2/a.conf", "a-2", Cost::Reload("HUP".into())),
            diff("config/b/b.conf", "b", Cost::DataDanger("emptied".into())),
            diff("config/a-3/grants.sql", "a-3", Cost::Nothing),
        ],
        &[
            "danger: b (b.conf): emptied",
            "reload: a-1, a-2 (a.conf): HUP",
            "apply: a-3 (grants.sql): takes effect without a restart",
        ],
    );
}

#[test]
fn every_member_of_a_built_image_is_recreated() {
    check(
        &[],
        &[diff("build/b/Dockerfile", "other", Cost::Recreate)],
        &["recreate: b, other (Dockerfile)"],
    );
}

#[test]
fn a_deleted_file_is_told_by_its_folder() {
    check(
        &[("./config/a-1:/etc:ro", "./config/a-1:/x:ro")],
        &["config/a-1/gone.conf", "notes"].map(|path| changed_file(path, None, None, None)),
        &["recreate: a-1 (gone.conf, volumes)", "no effect: notes"],
    );
}

#[test]
fn a_network_is_recreated() {
    let expected = "procedure: network data is recreated: run `down` and `up`, because every service has to disconnect from it first";
    check(&[("10.0.0.0/24", "10.0.0.0/23")], &[], &[expected]);
}

#[test]
fn a_new_member_brings_its_own_volume() {
    check(
        &[
            (
                "  b: {",
                "  a-4: {image: 'a:1', volumes: ['a-4-data:/data']}\n  c: {",
            ),
            ("volumes: {a-1", "volumes: {a-4-data: {}, a-1"),
        ],
        &[diff("config/a-4/a.conf", "a-4", Cost::Restart)],
        &["removed: b", "new: a-4, c"],
    );
}

#[test]
fn a_file_that_is_no_yaml_is_refused() {
    assert!(ProjectFiles::read("a: [1").is_err());
}

#[test]
fn steps_of_a_key_are_said_beside_what_the_file_costs() {
    let change = |path: &str, workload: &str| {
        let mut diff = diff(path, workload, Cost::Reload("HUP".into()));
        let impact = diff.impact.as_mut().unwrap();
        impact.keys = [
            ("store.ttl", Cost::Procedure("tell the store".into())),
            ("memory", Cost::Restart),
            ("first", Cost::Nothing),
        ]
        .map(|(key, cost)| (key.to_owned(), cost))
        .into();
        diff.before = Some("{store: {ttl: 1}, memory: 1, first: 1, list: []}".to_owned());
        diff
    };
    let with = |after: &str| {
        ["a-1", "a-2"].map(|name| FileDiff {
            after: Some(after.to_owned()),
            ..change(&format!("config/{name}/a.yml"), name)
        })
    };
    check(
        &[],
        &with("{store: {ttl: 2}, memory: 1, first: 1, list: [x]}"),
        &[
            "procedure: a-1, a-2 (ttl in a.yml): tell the store",
            "reload: a-1, a-2 (a.yml): HUP",
        ],
    );
    let memory = with("{store: {ttl: 1}, memory: 2, first: 1, list: [x]}");
    check(&[], &memory, &["restart: a-1, a-2 (a.yml)"]);
    let first = with("{store: {ttl: 1}, memory: 1, first: 2, list: []}");
    let unread = "no effect: config/a-1/a.yml, config/a-2/a.yml";
    check(&[], &first, &[unread]);
}

#[test]
fn reloads_with_commands_of_their_own_are_all_said() {
    let reload = |path: &str, how: &str| diff(path, "a-1", Cost::Reload(how.into()));
    check(
        &[],
        &[
            reload("config/a-1/a.conf", "HUP"),
            reload("config/a-1/a.sh", "sh a.sh"),
            reload("config/a-1/b.conf", "HUP"),
        ],
        &[
            "reload: a-1 (a.conf, b.conf): HUP",
            "reload: a-1 (a.sh): sh a.sh",
        ],
    );
}

#[test]
fn steps_of_their_own_are_all_said_and_cover_what_is_milder() {
    let of_host = |path: &str, cost| diff(path, "the host's Docker daemon", cost);
    check(
        &[],
        &[
            of_host("daemon.json", Cost::Procedure("reload it".into())),
            of_host("60-x.conf", Cost::Procedure("restart it".into())),
            of_host("limits.conf", Cost::Reload("read".into())),
        ],
        &[
            "procedure: the host's Docker daemon (daemon.json): reload it",
            "procedure: the host's Docker daemon (60-x.conf, limits.conf): restart it",
        ],
    );
}

#[test]
fn a_file_that_was_not_there_has_no_steps_to_follow() {
    let steps = Cost::Procedure("one by one".into());
    let first = |path: &str, workload: &str| FileDiff {
        kind: Kind::Added,
        ..diff(path, workload, steps.clone())
    };
    check(
        &[],
        &[
            first("config/a-1/a.conf", "a-1"),
            first("system/x.conf", "x"),
        ],
        &[
            "procedure: x (x.conf): one by one",
            "recreate: a-1 (a.conf)",
        ],
    );
}

/// The component of `b` defines the cost of `Y`; a change of another variable needs a new container as usual.
#[test]
fn a_variable_may_cost_more_than_a_new_container() {
    let mut impact = Impact::default();
    let danger = Cost::DataDanger("it begins empty".into());
    impact
        .keys
        .insert("services.b.environment.Y".to_owned(), danger);
    let old = ProjectFiles::read(OLD).unwrap();
    for (variable, expected) in [
        ("Y", "danger: b (Y): it begins empty"),
        ("X", "recreate: b (X)"),
    ] {
        let new = OLD.replace(&format!("{variable}: '1'"), &format!("{variable}: '2'"));
        let new = ProjectFiles::read(&new).unwrap().with_costs(&impact);
        assert_eq!(texts(&effects(&old, &new, &[])), [expected]);
    }
}
