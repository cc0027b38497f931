//! The login of Alertmanager, with the real programs and the generated files of two hosts, in one network namespace of their own.

use std::fs;
use std::process::Command;

use lurus_spec::Compiled;
use lurus_spec::plan::RotationStep;
use lurus_spec::prelude::*;
use lurus_spec::targets::encryption::{clients_before_authentication, container_states_command};
use lurus_spec::targets::holders;
use lurus_spec::targets::hosts::Hosts;
use tempfile::TempDir;

use crate::compiled::compiled;
use crate::compiler::images::inventory;
use crate::rules::site::{DATA, NODE_1, NODE_2};

const FUNCTIONS: &str = include_str!("alertmanager/functions.sh");

/// Without these parts of its Compose service, a member is open, as it was in 0.7.0.
const LOGIN: [&str; 3] = [
    " --web.config.file=/tmp/web.yml",
    " --cluster.tls-config=/etc/alertmanager/gossip.yml",
    "      lurus.client-auth: token\n",
];

/// The two hosts. Their containers are removed when it is dropped.
struct Site {
    name: String,
    folder: TempDir,
}

impl Site {
    fn new() -> Self {
        let site = Self {
            name: format!("alerts-{}", std::process::id()),
            folder: TempDir::new().unwrap(),
        };
        site.run("create_network; create_ca");
        site
    }

    /// Writes the hosts' files, without these texts.
    fn write_files(&self, omitted: &[&str]) -> Compiled {
        let mut cluster = Cluster::new(self.name.as_str(), inventory(&[]))
            .network(DATA)
            .trusts(DATA)
            // This machine's Docker may have no journal.
            .journal("0B");
        let monitor = Receiver::heartbeat("monitor", "http://10.0.1.13/ping");
        let alerts = Alertmanager::new("alertmanager").on([NODE_1, NODE_2]);
        let alerts = cluster.add(alerts.receiver(monitor));
        let prometheus = Prometheus::new("prometheus").on([NODE_1]);
        cluster.add(prometheus.alertmanager(&alerts));
        let site = VirtualHost::new("alerts.test")
            .basic_auth("team")
            .with(Route::new("/open/", alerts.members()).public());
        cluster.add(
            Nginx::new("edge")
                .on([NODE_1])
                .certificate(Certificate::new("web").covers("alerts.test"))
                .serves(site.route("/", alerts.members())),
        );
        let compiled = compiled(&cluster);
        let hosts = format!("{}/hosts/", self.name);
        let network = format!("network_mode: container:{}", self.name);
        for (path, file) in compiled.tree.iter() {
            if let Some(path) = path.as_str().strip_prefix(&hosts) {
                let path = self.folder.path().join(path);
                fs::create_dir_all(path.parent().unwrap()).unwrap();
                let text = file.text.replace("network_mode: host", &network);
                let text = omitted
                    .iter()
                    .fold(text, |text, part| text.replace(part, ""));
                fs::write(path, text).unwrap();
            }
        }
        for holder in holders(&Hosts, &compiled.plans["hosts"]) {
            let folder = holder.folder.strip_prefix("hosts/").unwrap();
            let names = Vec::from_iter(holder.names.iter().map(|name| format!("DNS:{name}")));
            self.run(&format!("issue {folder} {}", names.join(",")));
        }
        compiled
    }

    fn try_run(&self, script: &str) -> Result<String, String> {
        let mut shell = Command::new("sh");
        shell.args(["-ec", &format!("{FUNCTIONS}{script}")]);
        let output = shell.env("NAME", &self.name).current_dir(&self.folder);
        let output = output.output().unwrap();
        let [out, err] =
            [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
        match output.status.success() {
            true => Ok(out.into_owned()),
            false => Err(format!("{out}{err}")),
        }
    }

    #[track_caller]
    fn run(&self, script: &str) -> String {
        self.try_run(script)
            .unwrap_or_else(|output| panic!("{script}: {output}"))
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        let _ = self.try_run("remove_all");
    }
}

#[test]
#[ignore = "needs Docker; .ci/run has it"]
fn only_a_login_silences_alerts_and_an_upgrade_loses_none() {
    let site = Site::new();
    site.write_files(&LOGIN);
    site.run(
        "issue node-1/provided/web DNS:alerts.test; give first-token
         up 1 alertmanager-1 prometheus-1; up 2 alertmanager-2; soon has_members 2
         silence 1 Before; soon lists 2 silence Before",
    );

    let compiled = site.write_files(&[]);
    let plan = &compiled.plans["hosts"];
    let order = || {
        let running = site.run(&container_states_command(plan.identity()));
        let steps = clients_before_authentication(plan, &running).order;
        Vec::from_iter(steps.into_iter().map(|step| step.component.to_string()))
    };
    assert_eq!(order(), ["edge", "prometheus", "alertmanager"]);
    site.run(
        "up 1 edge-1 prometheus-1; soon scrapes_both
         up 1 alertmanager-1; soon is_healthy 1; up 2 alertmanager-2; soon is_healthy 2; soon has_members 2
         soon lists 1 alert Heartbeat; soon lists 2 alert Heartbeat; soon scrapes_both
         lists 1 silence Before; lists 2 silence Before
         silence 1 After; soon lists 2 silence After",
    );
    assert_eq!(order(), ["alertmanager", "edge", "prometheus"]);

    let posted = |options: &str| site.run(&format!("post_silence {options}"));
    let (member, edge) = ("http://10.0.1.12:9093", "https://alerts.test");
    for (options, status) in [
        (member.to_owned(), "401"),
        (format!("{member} --user :"), "401"),
        (format!("{member} --user second-token:"), "401"),
        (format!("{member} --user first-token:"), "200"),
        (edge.to_owned(), "401"),
        // With the token, Alertmanager would say that it has no such path.
        (format!("{edge}/open"), "401"),
        (format!("{edge} --user team:team-password"), "200"),
    ] {
        assert_eq!(posted(&options), status, "{options}");
    }
    let preview_text = site.run("get http://10.0.1.11:9090/api/v1/status/config");
    assert!(!preview_text.contains("first-token"), "{preview_text}");

    // Neither a peer without TLS joins, nor one with another program's certificate from the same CA.
    site.run("issue stranger DNS:pg-1; cannot_join; cannot_join --cluster.tls-config=/tls/gossip.yml; has_members 2");

    let rotation = plan.rotations.values().next().unwrap();
    let RotationStep::Exec { command, .. } = &rotation.steps[0] else {
        panic!("clients would be refused: {rotation:?}");
    };
    let tell = format!("inside 2 {}", command.join(" "));
    site.try_run(&format!("{tell} </dev/null")).unwrap_err();
    site.run(&format!("printf 'second-token\\nfirst-token\\n' | {tell}"));
    let logins = || ["first", "second"].map(|one| posted(&format!("{member} --user {one}-token:")));
    assert_eq!(logins(), ["200", "200"]);
    site.run("give second-token; up 2 alertmanager-2; soon is_healthy 2");
    assert_eq!(logins(), ["401", "200"]);
}
