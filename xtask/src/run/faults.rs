//! Fails each remote call of a rolling restart in turn, and lets it hang. The hosts are those of `faults.sh`, which note every unsafe act.

use std::collections::BTreeSet;
use std::fs;
use std::sync::{LazyLock, Mutex};

use camino::Utf8Path;
use lurus_spec::prelude::{
    Certificate, Check, Cluster, Etcd, Nginx, Patroni, Prometheus, Service, VirtualHost,
};
use lurus_spec::{Compiled, compile};
use sample::inventory::{images, minimal};

use crate::backend::runtime;
use crate::backend::shell::{FUNCTIONS, Shell};
use crate::observe::alerts::Alerts;
use crate::planner::restart::RollingRestart;
use crate::run::script::script;
use crate::safety::{State, Waivers, check, health_gate};
use crate::step::{Restart, RestartReason, Stage};
use crate::system::outcome::Failure;
use crate::system::remote::map_limited;
use crate::system::target::On;

static CLUSTER: LazyLock<Compiled> = LazyLock::new(|| {
    use minimal::hosts::{NODE_1, NODE_2, NODE_3};
    let (two, all) = ([NODE_1, NODE_2], [NODE_1, NODE_2, NODE_3]);
    let mut cluster = Cluster::new("shop", minimal::inventory())
        .network(minimal::networks::DATA)
        .trusts(minimal::networks::DATA)
        .disposable();
    let etcd = cluster.add(Etcd::new("etcd").on(all));
    cluster.add(Patroni::new("pg").on(all).etcd(&etcd).database("app"));
    let service = |name| Service::new(name, images::GATEWAY).user(1000);
    let web = cluster.add(
        service("web")
            .on(two)
            .port("http", 8000)
            .readiness(Check::http("/")),
    );
    cluster.add(service("worker").on(two));
    cluster.add(service("single").on([NODE_1]));
    let site = VirtualHost::new("shop.example.com").route("/", web.http());
    let certificate = Certificate::new("web").covers("shop.example.com");
    cluster.add(
        Nginx::new("edge")
            .on(two)
            .certificate(certificate)
            .serves(site),
    );
    cluster.add(Prometheus::new("prometheus").on([NODE_3]));
    compile(&cluster).unwrap()
});

struct Hosts {
    folder: tempfile::TempDir,
    group: &'static str,
    reason: RestartReason,
}

impl Hosts {
    fn new(group: &'static str, reason: RestartReason) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let hosts = Self {
            folder,
            group,
            reason,
        };
        hosts.write("primary", "pg-1\n");
        hosts
    }

    /// The stages, and a shell that reaches hosts with these settings.
    fn plan(&self, settings: &str) -> Result<(Shell<'_>, Vec<Stage>), Failure> {
        let (plan, group) = (&CLUSTER.plans["hosts"], self.group);
        let folder = Utf8Path::from_path(self.folder.path()).unwrap();
        let prelude = format!(
            "{FUNCTIONS}cd '{folder}'\n{}group={group} {settings}\n",
            include_str!("faults.sh")
        );
        let shell = Shell {
            advisor: Default::default(),
            folder,
            prelude,
        };
        let workload = plan.workload(&group.parse().unwrap()).unwrap();
        let runtime = runtime::for_target(On::Hosts, plan);
        let leaders = [self.read("primary").trim().to_owned()].into();
        let alerts = Alerts::none_firing(plan, On::Hosts, |_| true);
        // A command begins by reading the alerts.
        self.write("is.unwatched", "");
        let rolling = RollingRestart {
            runtime: &*runtime,
            component: &workload.component,
            leaders: &leaders,
            waivers: Waivers::default(),
        };
        let members = workload.members.iter().map(|member| Restart {
            workload,
            member,
            reason: self.reason,
            is_running: true,
        });
        let mut stages = rolling.stages(&Vec::from_iter(members));
        stages.push(health_gate(&workload.component));
        let mut state = State::assume_healthy(plan, |_, _| true, &leaders);
        (state.alerts, state.skips_settings) = (alerts, true);
        state
            .restarted
            .extend((!self.flags("new.").is_empty()).then(|| group.to_owned()));
        let mut stages = check(plan, On::Hosts, state, stages, Waivers::default())?
            .stages()
            .to_vec();
        // It only measures, and the number of its calls depends on the clock.
        stages
            .iter_mut()
            .for_each(|stage| stage.leader_watch = None);
        Ok((shell, stages))
    }

    fn run(&self, settings: &str) -> Result<(), Failure> {
        let (shell, stages) = self.plan(settings)?;
        shell.run_stages(&stages)
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.folder.path().join(name)).unwrap_or_default()
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.folder.path().join(name), text).unwrap();
    }

    fn flags(&self, prefix: &str) -> BTreeSet<String> {
        let files = fs::read_dir(&self.folder).unwrap();
        let names = files.map(|file| file.unwrap().file_name().into_string().unwrap());
        names
            .filter(|name| name.starts_with(prefix) && !self.read(name).is_empty())
            .collect()
    }

    #[track_caller]
    fn assert_done(&self, members: usize, case: &str) {
        assert_eq!(self.read("violations"), "", "{case}");
        assert_eq!(self.flags("is."), BTreeSet::new(), "{case}");
        assert_eq!(self.flags("new.").len(), members, "{case}");
    }
}

fn survives_every_fault(group: &'static str, members: usize, reason: RestartReason) {
    let healthy = Hosts::new(group, reason);
    healthy.run("").unwrap();
    healthy.assert_done(members, "no fault");
    let calls = healthy.read("calls");
    let cases = calls.lines().enumerate().flat_map(|(at, call)| {
        let from = calls
            .lines()
            .take(at + 1)
            .filter(|other| *other == call)
            .count();
        ["fails", "hangs"].map(|fault| format!("faulty='{call}' from={from} fault={fault}"))
    });
    let resumed = Mutex::new(BTreeSet::new());
    map_limited(4, &Vec::from_iter(cases), |case| {
        let hosts = Hosts::new(group, reason);
        if let Err(failure) = hosts.run(case) {
            assert!(matches!(failure, Failure::Machine(_)), "{case}");
            assert_eq!(hosts.read("violations"), "", "{case}");
            // Members finish starting by themselves.
            for flag in hosts.flags("is.starting") {
                hosts.write(&flag, "");
            }
            let state = (
                hosts.flags("is."),
                hosts.flags("new."),
                hosts.read("primary"),
            );
            if !resumed.lock().unwrap().insert(state) {
                return;
            }
            hosts.run("").expect(case);
        }
        hosts.assert_done(members, case);
    });
    assert!(resumed.into_inner().unwrap().len() > members);
}

#[test]
fn a_release_survives_every_fault() {
    survives_every_fault("web", 2, RestartReason::Changed);
}

#[test]
fn a_restart_of_postgresql_survives_every_fault() {
    survives_every_fault("pg", 3, RestartReason::Requested);
}

#[test]
fn the_restarts_of_a_rotation_survive_every_fault() {
    survives_every_fault("pg", 3, RestartReason::Secrets);
}

#[test]
fn a_member_that_became_the_primary_after_the_plan_gets_a_switchover() {
    let hosts = Hosts::new("pg", RestartReason::Requested);
    let (shell, stages) = hosts.plan("").unwrap();
    hosts.write("primary", "pg-2\n");
    shell.query(&script("restart", "", &stages)).unwrap();
    hosts.assert_done(3, "");
}

#[test]
fn a_late_crash_fails_the_release_and_rolls_every_instance_back() {
    // Three looks find a worker started, and one a web instance. That crashes only after the second instance has its release.
    for (group, looks, restarts) in [("single", 4, 1), ("worker", 4, 1), ("web", 2, 2)] {
        for is_script in [false, true] {
            let hosts = Hosts::new(group, RestartReason::Changed);
            let (shell, stages) = hosts.plan(&format!("crashes_after={looks}")).unwrap();
            assert!(match is_script {
                true => shell.query(&script("rollout", "", &stages)).is_err(),
                false =>
                    format!("{:?}", shell.run_stages(&stages)).contains("-1 has crashed since"),
            });
            assert_eq!(hosts.read("calls").matches("restart").count(), restarts);
            assert_eq!(hosts.flags("new."), BTreeSet::new(), "{group}");
        }
    }
}
