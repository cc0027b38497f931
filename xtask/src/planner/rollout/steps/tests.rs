use lurus_spec::Compiled;
use lurus_spec::plan::Plan;
use lurus_spec::plan::Platform as _;
use lurus_spec::settings::Record;
use lurus_spec::targets::compose::ObservedContainer;

use super::*;
use crate::fixture::minimal;
use crate::observe::facts::HostFacts;
use crate::observe::hosts::Observed;
use crate::observe::secrets::LocalSecrets;
use crate::planner::encryption::Pass;
use crate::planner::rollout::change::Change;
use crate::planner::rollout::roles::Roles;
use crate::planner::rollout::{Planner, RolloutExtent};
use crate::safety::Waivers;
use crate::system::images::SavedImages;

/// What a test says of a rollout, beside its hosts and turns.
#[derive(Default)]
struct Case<'a> {
    leader: &'a str,
    resumed: &'a [&'a str],
    empty_members: &'a [&'a str],
    deployed_record: &'a str,
    down_hosts: &'a [String],
    images: SavedImages,
    secrets: LocalSecrets,
}

impl Case<'_> {
    fn stages(
        &self,
        compiled: &Compiled,
        hosts: &[(&str, &HostFacts)],
        batches: Vec<UpdateStep<'_>>,
    ) -> Vec<Stage> {
        let names = |names: &[&str]| names.iter().map(ToString::to_string).collect();
        let planner = Planner {
            compiled,
            plan: &compiled.plans[Hosts.name()],
            images: &self.images,
            down_hosts: self.down_hosts,
            readiness_timeout: Some(7),
            skips_migrations: false,
            pass: &Pass::default(),
            secrets: &self.secrets,
            // The hosts of these tests have only the members that matter to them.
            waivers: Waivers::of(true),
            starts_empty: false,
            automates_manual_steps: false,
            extent: RolloutExtent::Rest,
        };
        let hosts = hosts
            .iter()
            .map(|(name, facts)| (name.to_string(), (*facts).clone()));
        let observed = Observed {
            hosts: hosts.collect(),
            ..Observed::default()
        };
        let mut change = Change {
            affected_hosts: observed.hosts.keys().cloned().collect(),
            resumed: names(self.resumed),
            empty_members: names(self.empty_members),
            deployed_record: Record::parse(self.deployed_record),
            ..Change::default()
        };
        change.work.batches = batches;
        let roles = Roles {
            leaders: names(&[self.leader]),
            alerts: None,
            notes: BTreeMap::new(),
            canary_stage: None,
        };
        planner
            .check_stages(&observed, change, &roles)
            .unwrap()
            .stages()
            .to_vec()
    }
}

/// The turn in which these members of one component restart.
fn restart_batch<'p>(compiled: &'p Compiled, members: &[&str]) -> UpdateStep<'p> {
    let plan = &compiled.plans[Hosts.name()];
    let (group, _) = plan.member(&members[0].parse().unwrap()).unwrap();
    UpdateStep::of(plan, &group.component, Update::Restart, |_, name| {
        members.contains(&name)
    })
}

/// A host on which these members run, from this image.
fn facts(running: &[&str], image: &str) -> HostFacts {
    let made = running.iter().flat_map(|name| {
        ObservedContainer::parse(&format!("1\t{name}\trunning\tUp\t{image}\td\tf"))
    });
    HostFacts {
        has_docker: true,
        machine: "x86_64".to_owned(),
        containers: made.collect(),
        ..HostFacts::default()
    }
}

/// The stages that start the members of a component on three hosts, where some run already.
fn start_stages(component: &str, running: &[&str], leader: &str) -> Vec<Vec<String>> {
    let stages = staged(
        component,
        running,
        &Case {
            leader,
            ..Case::default()
        },
    );
    let id = stages.into_iter().map(|stage| {
        let steps = stage.steps.into_iter();
        steps.map(|step| step.action.id()).collect()
    });
    id.collect()
}

/// The same as stages. Members that are resumed have had their turn.
fn staged(component: &str, running: &[&str], case: &Case<'_>) -> Vec<Stage> {
    let (plan, component) = (&minimal().plans[Hosts.name()], component.parse().unwrap());
    let mut batch = UpdateStep::of(plan, &component, Update::Restart, |_, _| true);
    let hosts = Vec::from_iter(batch.hosts.iter().map(|(host, members)| {
        let own = running
            .iter()
            .filter(|name| members.contains(&name.to_string()));
        (host.clone(), facts(&Vec::from_iter(own.copied()), "i"))
    }));
    let hosts = Vec::from_iter(hosts.iter().map(|(host, facts)| (host.as_str(), facts)));
    batch
        .hosts
        .retain(|(_, members)| !case.resumed.contains(&members[0].as_str()));
    case.stages(minimal(), &hosts, vec![batch])
}

/// Fails unless the lines of these stages have these texts in this order.
#[track_caller]
fn assert_in_order(stages: &[Stage], texts: &[&str]) {
    let steps = stages.iter().flat_map(|stage| &stage.steps);
    let lines: Vec<String> = steps.map(|step| step.lines.join("\n")).collect();
    let mut rest = &*lines.join("\n");
    for text in texts {
        let found = rest.split_once(text);
        rest = found
            .unwrap_or_else(|| panic!("no `{text}` in its place in {lines:#?}"))
            .1;
    }
}

#[test]
fn an_instance_passes_its_readiness_check_before_the_next_is_replaced() {
    let running = ["billing-1", "billing-2", "billing-3"];
    let asked = [
        "serves 7 lurus-minimal node-1 billing-1",
        "answer GET /readyz",
    ];
    let mut case = Case::default();
    let stages = staged("billing", &running, &case);
    assert_in_order(
        &stages,
        &[
            "--no-deps billing-1",
            asked[0],
            asked[1],
            "--no-deps billing-2",
        ],
    );
    // Whoever repeats a rollout that has stopped at the first instance does not get past it.
    case.resumed = &["billing-1"];
    let stages = staged("billing", &running, &case);
    assert_in_order(&stages, &[asked[0], asked[1], "--no-deps billing-2"]);
}

#[test]
fn a_member_that_has_lost_its_disk_joins_again_through_another() {
    let case = Case {
        empty_members: &["etcd-1"],
        deployed_record: r#"component etcd on = "node-1, node-2, node-3""#,
        ..Case::default()
    };
    let order = [
        "touch /opt/lurus/minimal.state/joining.etcd-1",
        "exec -T etcd-2 etcdctl",
        "member remove",
        "member add etcd-1",
        "etcd-3=https://10.0.1.13:2382",
        "state=existing",
        "rm /opt/lurus/minimal.state/joining.etcd-1",
        "up -d --no-deps etcd-1",
    ];
    assert_in_order(&staged("etcd", &[], &case), &order);
}

/// The stages in which members start.
#[track_caller]
fn check(component: &str, running: &[&str], leader: &str, expected: &[&[&str]]) {
    let stages = start_stages(component, running, leader);
    let starts = stages.iter().filter(|id| {
        id.iter()
            .any(|id| id.starts_with(&format!("restart/{component}-")))
    });
    let starts: Vec<&Vec<String>> = starts.collect();
    assert_eq!(starts, expected, "{stages:#?}");
}

#[test]
fn new_members_start_together_because_they_wait_for_one_another() {
    let together = ["restart/etcd-1", "restart/etcd-2", "restart/etcd-3"];
    check("etcd", &[], "", &[&together]);
}

#[test]
fn members_join_a_group_that_runs_one_after_the_other() {
    // The second has joined before an interruption.
    let (joined, fresh) = (facts(&["etcd-2"], "i"), facts(&[], "i"));
    let case = Case {
        deployed_record: r#"component etcd on = "node-1""#,
        ..Case::default()
    };
    let batches = vec![restart_batch(minimal(), &["etcd-2", "etcd-3"])];
    let stages = case.stages(
        minimal(),
        &[("node-2", &joined), ("node-3", &fresh)],
        batches,
    );
    let steps = stages.iter().flat_map(|stage| &stage.steps);
    let joins: Vec<&Step> = steps
        .filter(|step| step.action.id().starts_with("join/"))
        .collect();
    assert_eq!(joins.len(), 1, "{joins:#?}");
    let lines = joins[0].lines.join("\n");
    let order = [
        "member remove",
        "volume rm",
        "member add etcd-3",
        "state=existing",
    ];
    let order = order.map(|text| lines.find(text));
    assert!(order[0].is_some() && order.is_sorted(), "{lines}");
}

#[test]
fn the_member_that_others_follow_is_replaced_last() {
    let expected: [&[&str]; 3] = [
        &["restart/pg-2, pg-exporter-2"],
        &["restart/pg-3, pg-exporter-3"],
        &["restart/pg-1, pg-exporter-1"],
    ];
    check("pg", &["pg-1", "pg-2", "pg-3"], "pg-1", &expected);
}

#[test]
fn a_program_reads_its_new_files_before_anything_changes() {
    let stages = start_stages("nginx", &["nginx-1", "nginx-2"], "");
    let tried = ["validate/nginx-1", "validate/nginx-2"];
    let at = |first: &str| stages.iter().position(|id| id[0].contains(first)).unwrap();
    assert_eq!(stages[at("validate/")], tried);
    assert!(at("validate/") < at("restart/"), "{stages:#?}");
}

#[test]
fn a_component_is_whole_before_its_next_member_changes() {
    let mut ids = start_stages("pg", &["pg-1", "pg-2", "pg-3"], "pg-3").concat();
    ids.retain(|id| id.contains("/pg"));
    let expected = [1, 2, 3].map(|at| format!("restart/pg-{at}, pg-exporter-{at} healthy/pg"));
    assert_eq!(ids.join(" "), expected.join(" "));
}

/// The lines that bring images to three hosts for a member of `pg` on each, where the first has the image already.
fn images(is_new: bool, had_engine: bool, images: SavedImages) -> Vec<String> {
    let image = image(&minimal().plans[Hosts.name()]);
    let [first, other] = [facts(&["pg-1"], &image), facts(&[], "")].map(|facts| HostFacts {
        has_docker: had_engine,
        ..facts
    });
    let hosts = [("node-1", &first), ("node-2", &other), ("node-3", &other)];
    let mut batch = restart_batch(minimal(), &["pg-1", "pg-2", "pg-3"]);
    batch.rebuilds_images = is_new;
    let stages = Case {
        images,
        ..Case::default()
    }
    .stages(minimal(), &hosts, vec![batch]);
    let lines = stages.into_iter().flat_map(|stage| stage.steps);
    let lines = lines.flat_map(|step| step.lines);
    let words = ["copied", "loaded", "rollout.sh build", "rollout.sh images"];
    let lines = lines.filter(|line| words.iter().any(|word| line.contains(word)));
    lines.map(|line| line.replace(&image, "IMAGE")).collect()
}

/// The line for the second and for the third host, each of which then notes that a rollout has brought the image.
fn with_image_record(line: &str) -> [String; 2] {
    let script = "/opt/lurus/minimal.state/next/rollout.sh";
    ["node-2", "node-3"]
        .map(|host| format!("{line} {host} 'ssh {host} sudo sh {script} note-image IMAGE'"))
}

fn image(plan: &Plan) -> String {
    plan.workload(&"pg".parse().unwrap())
        .unwrap()
        .image
        .to_string()
}

#[test]
fn an_image_with_a_recipe_is_built_once() {
    for had_engine in [true, false] {
        let copies = with_image_record("copied IMAGE node-1");
        assert_eq!(images(false, had_engine, SavedImages::default()), copies);
        let lines = images(true, had_engine, SavedImages::default());
        assert!(lines[0].ends_with("rollout.sh build pg-1"), "{lines:?}");
        assert_eq!(lines[1..], copies);
    }
}

#[test]
fn a_member_whose_image_was_replaced_is_recreated_by_force() {
    let (facts, batch) = (
        facts(&["pg-1"], "sha256:a2b973892cf2"),
        restart_batch(minimal(), &["pg-1"]),
    );
    let stages = Case::default().stages(minimal(), &[("node-1", &facts)], vec![batch]);
    assert_in_order(&stages, &["--force-recreate pg-1"]);
}

#[test]
fn a_saved_image_comes_from_its_file() {
    let compiled = minimal();
    let image = image(&compiled.plans[Hosts.name()]);
    let [arm, x86] =
        ["arm64", "amd64"].map(|name| crate::system::images::file_name(&image, "1f", name));
    let expected = with_image_record(&format!("loaded IMAGE 1f {x86}"));
    let saved_images = SavedImages::of([arm.into(), x86.into()]);
    assert_eq!(images(false, true, saved_images), expected);
}

#[test]
fn a_host_is_done_only_after_its_renewed_certificates_are_verified() {
    let compiled = crate::fixture::minimal_with_tls();
    let plan = &compiled.plans[Hosts.name()];
    let mut secrets = LocalSecrets::default();
    let here = secrets.0.entry("node-1".to_owned()).or_default();
    let mut facts = facts(&["pg-1", "etcd-1"], "i");
    for (member, text) in [("pg-1", "new"), ("etcd-1", "old")] {
        let path = format!("tls.d/{member}/tls.crt");
        here.certificates.insert(path.clone(), text.to_owned());
        facts.certificates.insert(path, "old".to_owned());
    }
    let stages = Case {
        secrets,
        ..Case::default()
    }
    .stages(compiled, &[("node-1", &facts)], Vec::new());
    let [_take, rest, sql, done] = &stages.last().unwrap().steps[0].lines[..] else {
        panic!("{stages:#?}");
    };
    assert!(rest.contains("/pg-1/tls.crt 8008 ") && sql.contains("/pg-1/tls.crt 5432 "));
    assert_eq!(*done, Hosts::run_rollout_step(plan, "node-1", "done"));
}

/// The example, with a service that migrates and has a setup, and a scheduled task.
fn with_services() -> Compiled {
    use lurus_spec::prelude::{HostRef, ImageRef, Service};

    let mut clusters = sample::clusters();
    clusters.retain(|cluster| cluster.name.value.as_str() == "minimal");
    let mut cluster = clusters.remove(0);
    cluster.survives.clear();
    let nodes = ["node-1", "node-2"].map(HostRef::new);
    let service = |name| {
        Service::new(name, ImageRef::new("consul"))
            .user(1000)
            .memory("16MiB")
    };
    cluster.add(
        service("web")
            .on(nodes)
            .migrate(["migrate"])
            .setup(["create-owner"]),
    );
    cluster.add(service("cron").on(nodes).schedule("03:00"));
    lurus_spec::compile(&cluster).unwrap()
}

/// The IDs of the stages that restart these members of a cluster whose `web` has a migration.
fn released_with_migration(members: &[&str], down_hosts: &[String]) -> Vec<String> {
    let (compiled, facts) = (with_services(), facts(members, "i"));
    let batches = members
        .iter()
        .map(|name| restart_batch(&compiled, &[name]))
        .collect();
    let [first, second] = ["node-1", "node-2"].map(|host| {
        let number = host.trim_start_matches("node");
        let mut own = facts.clone();
        own.containers
            .retain(|made| made.container.service.ends_with(number));
        own
    });
    let hosts = [("node-1", &first), ("node-2", &second)];
    let stages = Case {
        down_hosts,
        ..Case::default()
    }
    .stages(&compiled, &hosts, batches);
    let steps = stages.into_iter().flat_map(|stage| stage.steps);
    let steps = steps.map(|step| match step.lines.last() {
        Some(line) if line.contains("migrate-web.sh") => line[..10].to_owned(),
        Some(_) | None => step.action.id(),
    });
    let is_meant = |id: &String| {
        ["ssh ", "hold-timers/", "restart/"]
            .iter()
            .any(|start| id.starts_with(start))
    };
    steps.filter(is_meant).collect()
}

#[test]
fn a_migration_runs_before_the_first_instance_of_a_release() {
    let [one, two] = ["restart/web-1", "restart/web-2"];
    let release = released_with_migration(&["web-1", "web-2"], &[]);
    assert_eq!(release, ["ssh node-1", one, two]);
    // The other instance runs this release.
    assert_eq!(released_with_migration(&["web-2"], &[]), [two]);
    let without = released_with_migration(&["web-2"], &["node-1".to_owned()]);
    assert_eq!(without, ["ssh node-2", two]);
    // The restart of the store installs the files that the timer reads.
    let held = "hold-timers/web";
    let both = released_with_migration(&["etcd-1", "web-1", "web-2"], &[]);
    assert_eq!(both, [held, "restart/etcd-1", "ssh node-1", one, two]);
}

#[test]
fn each_instance_is_set_up_also_if_an_interrupted_rollout_has_started_it() {
    let (compiled, facts) = (with_services(), facts(&["web-1"], "i"));
    let case = Case {
        resumed: &["web-1"],
        ..Case::default()
    };
    let hosts = [("node-1", &facts), ("node-2", &facts)];
    let stages = case.stages(
        &compiled,
        &hosts,
        vec![restart_batch(&compiled, &["web-2"])],
    );
    let steps = stages.into_iter().flat_map(|stage| stage.steps);
    let sets_up = |step: &Step| step.lines.concat().contains("create-owner");
    let ids = Vec::from_iter(steps.filter(sets_up).map(|step| step.action.id()));
    assert_eq!(ids, ["resume/web-1", "restart/web-2"]);
}

#[test]
fn a_resumed_rollout_waits_for_no_scheduled_task() {
    let (compiled, facts) = (with_services(), facts(&[], "i"));
    let hosts = [("node-1", &facts), ("node-2", &facts)];
    let awaited = |service: &str| {
        let mut members = compiled.plans[Hosts.name()].members();
        let first = members.find(|(workload, _)| workload.component.as_str() == service);
        let (workload, member) = first.unwrap();
        let case = Case {
            resumed: &[member.name.as_str()],
            ..Case::default()
        };
        let batch = UpdateStep::new(&workload.component, Update::Restart);
        let stages = case.stages(&compiled, &hosts, vec![batch]);
        let mut steps = stages.iter().flat_map(|stage| &stage.steps);
        steps.any(|step| matches!(step.action, Action::Resume(_)))
    };
    assert!(awaited("web"));
    assert!(!awaited("cron"));
}

#[test]
fn only_the_migration_of_a_moving_database_asks_its_members_first() {
    let (compiled, facts) = (crate::fixture::move_in_cluster(), facts(&[], "i"));
    for (service, asked) in [("shop", 3), ("blog", 0)] {
        let batch = restart_batch(&compiled, &[&format!("{service}-1")]);
        let stages = Case::default().stages(&compiled, &[("node-1", &facts)], vec![batch]);
        let steps = stages.iter().flat_map(|stage| &stage.steps);
        let lines: String = steps.map(|step| step.lines.concat()).collect();
        let (before, _) = lines.rsplit_once(&format!("migrate-{service}.sh")).unwrap();
        assert_eq!(before.matches("move.py idle shop").count(), asked);
    }
}

#[test]
fn an_image_is_copied_only_between_hosts_of_one_architecture() {
    let compiled = minimal();
    let (plan, pg) = (&compiled.plans[Hosts.name()], "pg".parse().unwrap());
    let image = plan.workload(&pg).unwrap().image.to_string();
    let x86 = facts(&["pg-1"], &image);
    let arm = HostFacts {
        machine: "aarch64".to_owned(),
        ..facts(&[], "")
    };
    let hosts = [("node-1", &x86), ("node-2", &arm), ("node-3", &arm)];
    for (rebuilds, build) in [(false, "images pg-2"), (true, "build pg-2")] {
        let mut batch = UpdateStep::of(plan, &pg, Update::Restart, |_, _| true);
        batch.rebuilds_images = rebuilds;
        let stages = Case::default().stages(compiled, &hosts, vec![batch]);
        assert_in_order(&stages, &[build, &format!("copied {image} node-2 node-3")]);
        let mut steps = stages.iter().flat_map(|stage| &stage.steps);
        assert!(!steps.any(|step| step.action.id().starts_with("copy-image/node-1/")));
    }
}

#[test]
fn the_architecture_of_an_application_is_checked_before_files_are_installed() {
    let stages = staged("billing", &["billing-1"], &Case::default());
    assert_in_order(
        &stages,
        &[
            "check-architecture billing-3",
            "node-1 sudo sh /opt/lurus/minimal.state/next/rollout.sh take",
        ],
    );
}

#[test]
fn a_resumed_rollout_starts_a_lost_replica_before_it_waits_for_all() {
    let case = Case {
        leader: "pg-1",
        resumed: &["pg-3"],
        ..Case::default()
    };
    let stages = staged("pg", &["pg-1", "pg-3"], &case);
    let ids = stages.iter().map(|stage| stage.steps[0].action.id());
    assert_eq!(
        Vec::from_iter(ids.filter(|id| id.contains("/pg"))),
        [
            "resume/pg-3",
            "restart/pg-2, pg-exporter-2",
            "healthy/pg",
            "restart/pg-1, pg-exporter-1",
            "healthy/pg"
        ]
    );
}
