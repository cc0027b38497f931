//! The part of a rollout that comes before the pods: nodes, their guards, CoreDNS and images.

use std::collections::BTreeMap;
use std::process::Command;

use fs_err as fs;
use lurus_spec::Compiled;
use lurus_spec::plan::Plan;
use lurus_spec::plan::Platform as _;
use lurus_spec::targets::k3s::K3s;
use serde_json::{Value, json};

use super::{ids, lines, minimal, object, running};
use crate::observe::drift::Survey;
use crate::observe::facts::HostFacts;
use crate::observe::nodes::{Cluster, JoinedNode};
use crate::planner::kubernetes::images;
use crate::planner::kubernetes::nodes::spread_dns;
use crate::planner::kubernetes::nodes::{self, Nodes};
use crate::safety::kubernetes;
use crate::step::Stage;
use crate::system::images::SavedImages;

/// The hosts of `minimal`, and their Kubernetes.
struct Site {
    compiled: &'static Compiled,
    hosts: BTreeMap<String, HostFacts>,
    cluster: Cluster,
    pending_restarts: BTreeMap<String, String>,
}

impl Site {
    fn fresh() -> Self {
        let hosts = ["node-1", "node-2", "node-3"].map(|host| (host.to_owned(), blank()));
        Self {
            compiled: minimal(),
            hosts: hosts.into(),
            cluster: Cluster::default(),
            pending_restarts: BTreeMap::new(),
        }
    }

    fn started() -> Self {
        let mut site = Self::fresh();
        site.record_markers(&site.set_up());
        let release = K3s::release(site.plan());
        for node in K3s::nodes(site.plan()) {
            site.host(&node.host).k3s_version = format!("k3s version {release} (0)");
            let joined = JoinedNode {
                address: node.address.to_string(),
                is_server: true,
                is_ready: true,
                is_cordoned: false,
            };
            site.cluster.nodes.insert(node.host, joined);
        }
        site
    }

    fn plan(&self) -> &Plan {
        &self.compiled.plans[K3s.name()]
    }

    fn host(&mut self, host: &str) -> &mut HostFacts {
        self.hosts.get_mut(host).unwrap()
    }

    fn node(&mut self, host: &str) -> &mut JoinedNode {
        self.cluster.nodes.entry(host.to_owned()).or_default()
    }

    /// Gives the hosts what these stages note.
    fn record_markers(&mut self, done: &[Stage]) {
        let lines = lines(done);
        for (host, facts) in &mut self.hosts {
            let start = format!("ssh {host} 'mkdir");
            let own = lines.lines().filter(|line| line.starts_with(&start));
            let notes = own.filter_map(|line| line.rsplit_once("touch "));
            let notes = notes.map(|(_, note)| note.replace('\'', ""));
            facts.k3s_done_steps.extend(notes);
        }
    }

    fn set_up(&self) -> Vec<Stage> {
        self.set_up_with(&Survey::default())
    }

    fn set_up_with(&self, survey: &Survey) -> Vec<Stage> {
        let nodes = Nodes {
            compiled: self.compiled,
            plan: self.plan(),
            hosts: &self.hosts,
            cluster: &self.cluster,
            pending_restarts: &self.pending_restarts,
        };
        let set_up = nodes.set_up(survey);
        [set_up.stages, set_up.firewalls].concat()
    }

    fn images(&self, plan: &Plan) -> Vec<Stage> {
        images::stages(plan, &[], &self.hosts, &SavedImages::default())
    }
}

fn blank() -> HostFacts {
    HostFacts {
        machine: "x86_64".to_owned(),
        ..HostFacts::default()
    }
}

#[test]
fn hosts_are_set_up_once_and_restart_only_for_their_own_change() {
    let first = Site::fresh().set_up();
    let found = ids(&first);
    assert_eq!(found[3], "fetch-token");
    assert!(found[4].starts_with("install-k3s/node-1"), "{found:?}");
    assert_eq!(lines(&first).matches("k3s/k3s.yaml ||").count(), 1);
    assert!(!lines(&first).contains("sh -s join"));

    let mut site = Site::started();
    assert_eq!(ids(&site.set_up()), [""; 0]);
    site.host("node-2").k3s_version = "k3s version v1.35.1+k3s1 (0)".to_owned();
    let done = &mut site.host("node-3").k3s_done_steps;
    done.retain(|note| !note.starts_with("filter."));
    let found = ids(&site.set_up());
    assert_eq!(found[2], "node-firewall/node-3");
    assert!(found[1].contains("restart-k3s/node-2") && found.len() == 3);
}

#[test]
fn a_server_that_is_down_restarts_first_and_needs_no_internet() {
    let mut site = Site::started();
    site.pending_restarts = ["node-1", "node-3"]
        .map(|host| (host.to_owned(), "to renew".to_owned()))
        .into();
    site.node("node-3").is_ready = false;
    let stages = site.set_up();
    assert!(ids(&stages)[1].contains("restart-k3s/node-3"));
    assert!(!lines(&stages).contains("get.k3s.io"));
}

#[test]
fn the_next_host_restarts_once_the_pods_of_this_one_are_ready_again() {
    let mut site = Site::started();
    site.pending_restarts = ["node-1", "node-2"]
        .map(|host| (host.to_owned(), "to renew".to_owned()))
        .into();
    let pod = |name: &str, host: &str, owner: &str, ready: &str| {
        json!({
            "kind": "Pod",
            "metadata": {"namespace": "own", "name": name, "ownerReferences": [{"kind": owner}]},
            "spec": {"nodeName": host},
            "status": {"conditions": [{"type": "Ready", "status": ready}]},
        })
    };
    let live_objects = vec![
        pod("pg-1", "node-1", "StatefulSet", "True"),
        pod("broken-1", "node-1", "StatefulSet", "False"),
        pod("task", "node-1", "Job", "True"),
        pod("pg-2", "node-2", "StatefulSet", "True"),
    ];
    let survey = Survey {
        live_objects,
        ..Survey::default()
    };
    let lines = lines(&site.set_up_with(&survey));
    let order = [
        "node-1 sudo timeout 900 systemctl restart",
        "-n own wait --for=condition=Ready --timeout=5m pod pg-1\n",
        "node-2 sudo timeout 900 systemctl restart",
        "-n own wait --for=condition=Ready --timeout=5m pod pg-2\n",
    ];
    let order = order.map(|text| lines.find(text));
    assert!(order[0].is_some() && order.is_sorted(), "{lines}");
}

#[test]
fn a_replaced_first_server_is_forgotten_and_joins_the_others() {
    let mut site = Site::started();
    *site.host("node-1") = blank();
    site.node("node-1").is_ready = false;
    let lines = lines(&site.set_up());
    let order = [
        "text=$(ssh node-2 ",
        "ssh node-1 sudo mkdir -p /var/lib/",
        "delete job -l app.kubernetes.io/name=redis-form",
        "--timeout=5m node node-1",
        "ssh node-1 sudo sh -s join 10.0.0.12",
        "timeout 900 sh -s - server",
    ];
    let order = order.map(|text| lines.find(text));
    assert!(order[0].is_some() && order.is_sorted(), "{lines}");
}

#[test]
fn a_server_leaves_etcd_before_it_stops() {
    let site = Site::started();
    let lines = lines(&[nodes::remove_node(site.plan(), "node-3", true)]);
    let order = ["rm -f /etc/rancher", "node node-3", "disable --now"].map(|text| lines.find(text));
    assert!(order[0].is_some() && order.is_sorted(), "{lines}");
}

#[test]
fn what_nodes_would_not_survive_is_refused() {
    let found = |change: &dyn Fn(&mut Site), leaving: &[String]| {
        let mut site = Site::started();
        change(&mut site);
        let mut found = kubernetes::node_refusals(site.plan(), &site.hosts, &site.cluster, leaving);
        let strangers = kubernetes::unknown_nodes(&site.hosts, &site.cluster, leaving);
        found.extend(strangers.iter().map(ToString::to_string));
        found.join("\n")
    };
    let check = |change: &dyn Fn(&mut Site), expected: &str| {
        let found = found(change, &[]);
        assert!(found.contains(expected), "{found}");
    };
    let runs = |release: &'static str| {
        move |site: &mut Site| {
            site.host("node-2").k3s_version = format!("k3s version {release} (0)")
        }
    };
    assert_eq!(found(&|_| (), &[]), "");
    assert_eq!(found(&runs("v1.35.1+k3s1"), &[]), "");
    check(&runs("v1.34.1+k3s1"), "node-2 runs K3S v1.34.1+k3s1");
    check(&runs("v1.37.1+k3s1"), "cannot skip a minor version");
    check(
        &|site| site.node("node-2").is_server = false,
        "node-2 would become a K3S server",
    );
    check(
        &|site| site.node("node-2").address = "10.0.0.99".to_owned(),
        "has 10.0.0.99 in Kubernetes",
    );
    check(
        &|site| *site.host("node-2") = blank(),
        "switch the old machine off",
    );
    check(
        &|site| site.node("node-9").is_ready = false,
        "kubectl delete node node-9",
    );
    let swap = |site: &mut Site| {
        site.node("node-9").is_server = true;
        site.cluster.nodes.remove("node-3");
        *site.host("node-3") = blank();
    };
    assert!(found(&swap, &["node-9".to_owned()]).contains("cannot leave while"));
}

#[test]
fn what_data_would_not_survive_is_refused() {
    let site = Site::started();
    let mut survey = running(site.plan());
    assert_eq!(
        kubernetes::undescribed_stores(site.plan(), &survey),
        [""; 0]
    );
    object(&mut survey, "Pod", "redis-2")["spec"]["containers"][0]["image"] = json!("redis:99.0");
    survey.live_objects.push(json!({
        "metadata": {"name": "orders", "labels": {"app.kubernetes.io/managed-by": "lurus"}},
        "spec": {"volumeClaimTemplates": [{}]},
    }));
    let found = kubernetes::undescribed_stores(site.plan(), &survey);
    assert!(found[0].starts_with("orders has data"), "{found:?}");
    let found = kubernetes::data_dangers(site.compiled, site.plan(), &survey);
    assert_eq!(found.len(), 1, "{found:?}");
    assert!(found[0].text.starts_with("image redis redis:99.0 → "));
    assert!(found[0].obstacle.is_some());
}

#[test]
fn coredns_is_spread_until_every_host_has_a_pod() {
    let site = Site::fresh();
    let described = K3s::nodes(site.plan());
    let spreads = |replicas: u32, on: &[&str]| {
        let ready = json!({"conditions": [{"type": "Ready", "status": "True"}]});
        let nodes = described.iter();
        let nodes = nodes
            .map(|node| json!({"kind": "Node", "metadata": {"name": node.host}, "status": ready}));
        let pods = on.iter();
        let pods = pods.map(|host| json!({"kind": "Pod", "spec": {"nodeName": host}}));
        let deployment = json!({"kind": "Deployment", "spec": {"replicas": replicas}});
        let items: Vec<Value> = nodes.chain(pods).chain([deployment]).collect();
        let cluster = Cluster::read(&json!({"items": items}).to_string()).unwrap();
        spread_dns(&cluster, &described).is_some()
    };
    assert!(spreads(1, &["node-1"]) && spreads(3, &["node-1", "node-1", "node-2"]));
    assert!(!spreads(3, &["node-1", "node-2", "node-3"]));
    let first = spread_dns(&site.cluster, &described).unwrap();
    assert!(lines(&[first]).contains("scale --replicas=3 deployment/coredns"));
}

#[test]
fn an_image_is_built_once_and_copied_again_only_for_another_dockerfile() {
    let mut site = Site::started();
    let mut plan = site.plan().clone();
    plan.workloads.retain(|group| group.name.as_str() == "pg");
    let image = plan.workloads[0].image.to_string();
    let count = |stages: &[Stage]| {
        let texts = [
            format!("--platform linux/amd64 -t {image} "),
            format!("docker save {image} "),
            format!("sh -s pin {image} "),
        ];
        texts.map(|text| lines(stages).matches(&text).count())
    };
    let first = site.images(&plan);
    assert_eq!(count(&first), [1, 3, 3]);
    site.record_markers(&first);
    for facts in site.hosts.values_mut() {
        facts.images.push(image.clone());
    }
    assert_eq!(count(&site.images(&plan)), [0, 0, 0]);
    plan.workloads[0].build.as_mut().unwrap().dockerfile += "RUN true\n";
    assert_eq!(count(&site.images(&plan)), [1, 3, 3]);

    site.host("node-1").machine = "aarch64".to_owned();
    let lines = lines(&site.images(&plan));
    let order = ["linux/amd64", "ssh node-3", "linux/arm64", "ssh node-1"];
    let order = order.map(|text| lines.find(text));
    assert!(order[0].is_some() && order.is_sorted(), "{lines}");
}

#[test]
fn every_host_gets_the_images_of_tasks() {
    let site = Site::started();
    let task = site.plan().workload(&"redis-form".parse().unwrap());
    let pull = format!("crictl pull {}", task.unwrap().image);
    assert_eq!(lines(&site.images(site.plan())).matches(&pull).count(), 3);
}

#[test]
fn a_token_is_the_servers_or_new_and_never_a_greeting() {
    let site = Site::fresh();
    let line = K3s::write_token_command(site.plan(), &K3s::nodes(site.plan())[0]);
    let token = |ssh: &str| {
        let root = tempfile::tempdir().unwrap();
        fs::write(root.path().join("token"), "of another cluster\n").unwrap();
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("ssh() {{ {ssh}; }}; {line}")]);
        let status = shell.current_dir(root.path()).status().unwrap();
        let file = root.path().join("generated/minimal/provided/k3s.d/token");
        assert_eq!(status.success(), file.exists());
        fs::read_to_string(file).unwrap_or_default()
    };
    assert_eq!(token("echo Welcome; echo @@secret"), "secret\n");
    let new = token("echo Welcome");
    assert!(new.len() == 65 && new.trim().chars().all(|digit| digit.is_ascii_hexdigit()));
    assert_eq!(token("return 255"), "");
}
