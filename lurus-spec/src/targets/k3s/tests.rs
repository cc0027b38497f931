use std::collections::BTreeSet;

use super::K3s;
use super::address::fixed_addresses;
use super::dockerfile::image_builds;
use super::host_reserves::kubelet_reserved;
use super::script::{Script, TEMPLATE};
use super::symbols::{Reference, SymbolResolver};
use super::topology::{Nodes, Release};
use crate::component::Cluster;
use crate::file_tree::TreePath;
use crate::fixture::{
    NODES, SIX_NODES, Web, cluster, cluster_of_six, file, plan, with_images, with_pods_target,
};
use crate::literal::Name;
use crate::plan::{
    Body, Build, ConfigDir, ConfigFile, Cost, Election, KeyCost, Kind, MemberAction, Plan,
    Platform as _, ServerCertificate, Symbol, TaskRuns, Text, Tls, Workload,
};
use crate::targets::{RunbookStep, Target as _, holders};
use crate::template::check_against;

/// Six web servers, two on each host.
#[track_caller]
fn servers() -> Cluster {
    let mut cluster = with_pods_target(cluster());
    cluster.add(Web::new("web").on(NODES).each(2));
    cluster
}

/// A web server on each of six hosts.
#[track_caller]
fn six_hosts() -> Cluster {
    let mut cluster = with_pods_target(cluster_of_six());
    cluster.add(Web::new("web").on(SIX_NODES));
    cluster
}

fn web() -> Name {
    "web".parse().unwrap()
}

/// Their plan with something else about the group.
fn plan_with(change: impl FnOnce(&mut Workload)) -> Plan {
    let mut plan = plan(&servers(), "k3s");
    let group = plan.workloads.iter_mut().find(|group| group.name == web());
    change(group.unwrap());
    plan
}

/// A text of the template of the group.
fn templated(plan: &Plan, text: &str) -> Option<(String, BTreeSet<Reference>)> {
    let resolver = SymbolResolver::of(plan);
    let group = plan.workload(&web()).unwrap();
    let templated = resolver.templated(group, &group.members, &Text::from(text))?;
    Some((templated.text, templated.references))
}

#[test]
fn one_template_says_what_differs_by_variables() {
    let plan = plan(&servers(), "k3s");
    let check = |text: String, expected: &str| {
        let (text, _) = templated(&plan, &text).unwrap();
        assert_eq!(text, expected);
    };
    check(
        format!("--name={}", Symbol::OwnName),
        "--name=$(LURUS_NAME)",
    );
    check(
        Symbol::OwnAddress.token(),
        "$(LURUS_NAME).web.lurus-test.svc.cluster.local",
    );
    check(Symbol::OwnHost.token(), "$(LURUS_HOST)");
    // What a shell shall read stays what it is.
    check("echo $(( 1 + 2 ))".to_owned(), "echo $$(( 1 + 2 ))");
    let first = |first: &str, others: &str| {
        let symbol = Symbol::FirstElse(first.to_owned(), others.to_owned());
        templated(&plan, &symbol.token())
    };
    assert_eq!(first("a", "b"), None);
    assert_eq!(first("a", "a").unwrap().0, "a");
    let password = Symbol::Secret("web-password".parse().unwrap());
    assert_eq!(
        templated(&plan, &format!("app:{password}@")).unwrap(),
        (
            "app:$(LURUS_SECRET_WEB_PASSWORD)@".to_owned(),
            BTreeSet::from([Reference::Secret("WEB_PASSWORD".to_owned())])
        )
    );
}

#[test]
fn a_member_alone_in_its_group_is_called_by_its_name() {
    let plan = plan_with(|group| group.members.truncate(1));
    let (text, refers) = templated(&plan, &Symbol::OwnName.token()).unwrap();
    assert_eq!((text.as_str(), refers.len()), ("web-1", 0));
}

#[test]
fn members_with_a_lasting_address_have_a_service() {
    let plan = plan_with(|group| group.stable_address = true);
    let fixed = fixed_addresses(&plan);
    assert!(fixed.without_address.is_empty());
    let addresses: BTreeSet<_> = fixed.addresses.values().collect();
    assert_eq!(addresses.len(), 6, "nobody shares one");
    assert!(
        addresses
            .iter()
            .all(|ip| ip.to_string().starts_with("10.43.0."))
    );
    let tree = K3s.render(&plan);
    let path = "groups/web.yaml".try_into().unwrap();
    let manifest = &tree.get(&path).unwrap().text;
    for ip in addresses {
        assert!(manifest.contains(&format!("clusterIP: \"{ip}\"")));
    }
}

#[test]
fn members_of_a_group_listen_on_the_same_ports() {
    let plan = plan(&servers(), "k3s");
    let members = &plan.workload(&web()).unwrap().members;
    let ports: BTreeSet<_> = members.iter().map(|member| member.port("http")).collect();
    assert_eq!((members.len(), ports.len()), (6, 1));
}

#[test]
fn a_pod_is_called_as_its_member() {
    let plan = plan(&servers(), "k3s");
    let member = &plan.workload(&web()).unwrap().members[2];
    assert_eq!(
        K3s.address(plan.identity(), &web(), member),
        "web-3.web.lurus-test.svc.cluster.local"
    );
    let command = |action| K3s.command(&plan, member, &action);
    assert_eq!(
        command(MemberAction::Run(vec![
            "web".to_owned(),
            "two words".to_owned()
        ]))
        .unwrap(),
        "kubectl -n lurus-test exec -i web-3 -- web 'two words'"
    );
}

#[test]
fn one_member_is_stopped_while_the_others_run_on() {
    let alike = plan(&servers(), "k3s");
    let check = |plan: &Plan, action: MemberAction, expected: Option<&str>| {
        let member = &plan.workload(&web()).unwrap().members[0];
        assert_eq!(K3s.command(plan, member, &action).as_deref(), expected);
    };
    let typed = |rest: &str| format!("sh generated/test/k3s/member.sh {rest}");
    check(&alike, MemberAction::Stop, Some(&typed("stop web-1")));
    check(&alike, MemberAction::Start, Some(&typed("start web-1")));
    check(&alike, MemberAction::Restart, Some(&typed("restart web-1")));
    check(
        &alike,
        MemberAction::EraseVolumes,
        Some(&typed("erase web-1")),
    );
    let instead =
        || MemberAction::RunOneOff(vec!["web".into(), Symbol::OwnName.into(), "a b".into()]);
    let line = typed("instead web-1 web web-1 'a b'");
    check(&alike, instead(), Some(&line));
    let scheduled = plan_with(|group| {
        let runs = TaskRuns::new("03:00".parse().unwrap(), None);
        group.kind = Kind::Scheduled(Box::new(runs));
    });
    let line = typed("instead cronjob/web web web-1 'a b'");
    check(&scheduled, instead(), Some(&line));
    check(&scheduled, MemberAction::Stop, None);
    // The first member has a Deployment of its own if it differs.
    let first = plan_with(|group| {
        let differs = Symbol::FirstElse("a".to_owned(), "b".to_owned());
        group.env.insert("ROLE".parse().unwrap(), differs.into());
    });
    check(
        &first,
        MemberAction::Stop,
        Some(
            "kubectl -n lurus-test scale --replicas=0 deployment/web-1\n\
             kubectl -n lurus-test wait --for=delete --timeout=5m pod -l lurus/member=web-1",
        ),
    );
    let start = "kubectl -n lurus-test scale --replicas=1 deployment/web-1";
    check(&first, MemberAction::Start, Some(start));
    check(
        &first,
        MemberAction::Restart,
        Some(
            "kubectl -n lurus-test rollout restart deployment/web-1\n\
             kubectl -n lurus-test rollout status --timeout=15m deployment/web-1",
        ),
    );
    check(&first, MemberAction::EraseVolumes, None);
}

#[test]
fn the_script_reads_what_it_is_given() {
    let errors = check_against(TEMPLATE, &Script::default());
    assert!(errors.is_empty(), "{errors:?}");
    let text = file(&servers(), "k3s/member.sh");
    for part in [
        "kubectl -n lurus-test ",
        "/var/lib/lurus/test/$member-",
        // Without an end, a stop waits for ever for a host that is lost.
        "within $((grace + 60)) ended \"$member\"",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
}

#[test]
fn an_election_is_forgotten_with_its_records() {
    let plan = plan_with(|group| {
        group.election = Some(Election {
            scope: "test-web".to_owned(),
            lock: "test-web".to_owned(),
            records: vec!["test-web-sync".to_owned()],
            labels: Vec::new(),
        });
    });
    let member = &plan.workload(&web()).unwrap().members[0];
    assert_eq!(
        K3s.command(&plan, member, &MemberAction::ClearElectionState)
            .unwrap(),
        "kubectl -n lurus-test delete --ignore-not-found endpoints test-web test-web-sync"
    );
}

/// Several workloads may run one image that no registry has.
#[test]
fn an_image_is_built_once() {
    let mut plan = plan_with(|group| {
        let dockerfile = "FROM web\n".to_owned();
        group.build = Some(Build { dockerfile });
    });
    let mut other = plan.workload(&web()).unwrap().clone();
    other.name = "worker".parse().unwrap();
    plan.workloads.push(other);
    let recipes = image_builds(&plan);
    let [dockerfile] = &recipes[..] else {
        panic!("{} recipes", recipes.len());
    };
    assert_eq!(
        (
            dockerfile.folder(&plan).as_str(),
            dockerfile.workloads.len()
        ),
        ("build/web", 2)
    );
    let steps = K3s.start(&plan);
    let builds = steps
        .iter()
        .map(|step| step.command.matches("docker build ").count());
    assert_eq!(builds.sum::<usize>(), 1);
}

#[test]
fn a_task_is_run_again_by_its_label() {
    let plan = plan_with(|group| {
        group.members.truncate(1);
        group.kind = Kind::Task { after: Vec::new() };
    });
    let member = &plan.workload(&web()).unwrap().members[0];
    assert_eq!(
        K3s.command(&plan, member, &MemberAction::Rerun).unwrap(),
        "kubectl -n lurus-test delete job -l app.kubernetes.io/name=web\n\
         kubectl apply -k generated/test/k3s\n\
         kubectl -n lurus-test wait --for=condition=Complete --timeout=15m job -l app.kubernetes.io/name=web\n\
         kubectl -n lurus-test logs --tail 50 -l app.kubernetes.io/name=web"
    );
}

#[test]
fn only_clusters_that_ask_for_it_are_written() {
    let mut quiet = cluster();
    quiet.add(Web::new("web").on(NODES));
    let compiled = crate::compile(&quiet).unwrap();
    assert!(!compiled.plans.contains_key("k3s"));
}

#[test]
fn what_is_left_out_on_a_target_is_written_for_the_others() {
    let mut cluster = with_pods_target(cluster());
    cluster.add(Web::new("web").on(NODES));
    let other = cluster.add(Web::new("other").on(NODES).port("8081"));
    cluster.omit(&other, "k3s");
    let compiled = crate::compile(&cluster).unwrap();
    let has = |target| {
        let plan: &Plan = &compiled.plans[target];
        plan.workload(&"other".parse().unwrap()).is_some()
    };
    assert_eq!(
        [has("hosts"), has("local"), has("k3s")],
        [true, true, false]
    );
}

#[test]
fn three_servers_are_in_three_zones() {
    let plan = plan(&six_hosts(), "k3s");
    let nodes = Nodes::of(&plan).unwrap();
    let names = |hosts: &[(&crate::model::Host, _)]| -> Vec<String> {
        let names = hosts.iter().map(|(host, _)| host.name.to_string());
        names.collect()
    };
    assert_eq!(names(&nodes.servers), ["node-1", "node-2", "node-3"]);
    assert_eq!(names(&nodes.agents), ["node-4", "node-5", "node-6"]);
}

#[test]
fn agents_join_by_way_of_different_servers() {
    let six = six_hosts();
    let asks = |host: &str| {
        let path = format!("k3s/bootstrap/{host}/etc/rancher/k3s/config.yaml");
        let text = file(&six, &path);
        let line = text.lines().find(|line| line.starts_with("server: "));
        line.map(str::to_owned)
    };
    let server = |number: u32| Some(format!("server: \"https://10.0.0.1{number}:6443\""));
    assert_eq!(asks("node-1"), None, "it begins the cluster");
    assert_eq!([asks("node-2"), asks("node-3")], [server(1), server(1)]);
    let agents = ["node-4", "node-5", "node-6"].map(asks);
    assert_eq!(agents, [server(1), server(2), server(3)]);
}

#[test]
fn a_server_that_gets_another_address_is_not_only_started_again() {
    let compiled = crate::compile(&six_hosts()).unwrap();
    let costly = compiled.tree.iter().filter(|(_, file)| {
        let cost = file.impact.keys.get("advertise-address");
        matches!(cost, Some(Cost::DataDanger(_))) && file.text.contains("\nadvertise-address: ")
    });
    let hosts: Vec<&str> = costly
        .filter_map(|(path, _)| path.as_str().split('/').nth(3))
        .collect();
    assert_eq!(hosts, ["node-1", "node-2", "node-3"]);
}

#[test]
fn an_agent_lets_in_less_than_a_server() {
    let six = six_hosts();
    let lets_in = |host: &str, port: u16| {
        let text = file(&six, &format!("k3s/bootstrap/{host}/etc/nftables.conf"));
        let mut lines = text.lines().filter(|line| line.ends_with(" accept"));
        lines.any(|line| line.contains(&port.to_string()))
    };
    for port in [6443, 2379, 2380] {
        assert!(lets_in("node-1", port), "a server has {port}");
        assert!(!lets_in("node-4", port), "an agent has {port}");
    }
    for host in ["node-1", "node-4"] {
        assert!(lets_in(host, 10250) && lets_in(host, 8472), "{host}");
        // What is for a pod is none of the host's.
        assert!(!lets_in(host, 8080), "{host}");
    }
}

#[test]
fn a_server_keeps_back_more_than_an_agent() {
    let plan = plan(&six_hosts(), "k3s");
    let nodes = Nodes::of(&plan).unwrap();
    let kept = |name: &str| {
        let host = plan.inventory.host_named(&name.parse().unwrap()).unwrap();
        assert_eq!(host.memory.to_string(), "16GiB");
        kubelet_reserved(&nodes, host)
    };
    let system = "system-reserved=memory=819Mi";
    assert_eq!(kept("node-1"), ["kube-reserved=memory=2Gi", system]);
    assert_eq!(kept("node-4"), ["kube-reserved=memory=512Mi", system]);
}

/// Whose directories are its host's is on each of them, and reached at its address.
#[test]
fn what_belongs_to_a_host_is_called_after_it() {
    let plan = plan_with(|group| {
        group.members.truncate(3);
        for member in &mut group.members {
            member.is_host_bound = true;
            member.name = format!("web-{}", member.host).parse().unwrap();
        }
    });
    let check = |symbol: Symbol, expected: &str| {
        let (text, _) = templated(&plan, &symbol.token()).unwrap();
        assert_eq!(text, expected);
    };
    check(Symbol::OwnName, "web-$(LURUS_HOST)");
    check(Symbol::OwnAddress, "$(LURUS_IP)");
    assert_eq!(templated(&plan, &Symbol::OwnIndex.token()), None);
    let member = &plan.workload(&web()).unwrap().members[1];
    assert_eq!(K3s.address(plan.identity(), &web(), member), "10.0.1.12");
    let command = |action| K3s.command(&plan, member, &action).unwrap();
    let pod = "kubectl -n lurus-test-host get pod -l app.kubernetes.io/name=web \
               --field-selector spec.nodeName=node-2 -o name";
    assert_eq!(
        command(MemberAction::Run(vec!["web".to_owned()])),
        format!("kubectl -n lurus-test-host exec -i \"$({pod})\" -- web")
    );
    assert_eq!(
        command(MemberAction::Restart),
        "kubectl -n lurus-test-host delete pod -l app.kubernetes.io/name=web \
         --field-selector spec.nodeName=node-2"
    );
}

#[test]
fn a_manifest_knows_what_each_file_in_it_costs() {
    let file = |text: String| {
        ConfigFile::new(
            "web.conf",
            Body::Lines(text.into()),
            Cost::Reload("kill -HUP 1".to_owned()),
        )
    };
    let step = || Cost::Procedure("tell the store".into());
    let texts = |files: Vec<ConfigFile>| {
        let plan = plan_with(|group| {
            group.config = vec![ConfigDir {
                mount: "/etc/web".parse().unwrap(),
                files,
            }];
            group.key_costs = vec![KeyCost {
                file: "web.conf",
                key: "ttl".to_owned(),
                cost: step(),
            }];
        });
        let tree = K3s.render(&plan);
        let manifest = tree.get(&TreePath::new("groups/web.yaml").unwrap());
        manifest.unwrap().impact.embedded_files.clone()
    };
    assert_eq!(texts(Vec::new()).len(), 0);
    let alike = texts(vec![file("ttl 3".to_owned())]);
    assert_eq!(alike.keys().collect::<Vec<_>>(), ["web.web.conf"]);
    let said = &alike["web.web.conf"];
    assert_eq!(said.name, "web.conf");
    assert_eq!(said.cost, Cost::Reload("kill -HUP 1".to_owned()));
    assert_eq!(said.keys["ttl"], step());
    let of_each = texts(vec![file(Symbol::OwnName.token())]);
    assert_eq!(of_each.len(), 6);
    assert!(of_each.values().all(|text| text == said));
    // What no member reads would make all of them anew when it changes.
    let tests = ConfigFile::for_tools("web.tests", Body::Lines("ttl".to_owned().into()));
    assert_eq!(texts(vec![file("ttl 3".to_owned()), tests]), alike);
}

#[test]
fn the_tag_of_the_image_is_the_release() {
    let minor = |tag: &str| {
        let image = format!("rancher/k3s:{tag}");
        let mut plan = plan(&servers(), "k3s");
        plan.inventory = with_images(&[("k3s", &image)]);
        Release::of(&plan).map(|release| release.minor())
    };
    assert_eq!(minor("v1.35.5-k3s1").as_deref(), Some("v1.35"));
    for bad in ["v1.35.5", "1.35.5-k3s1", "v1.35-k3s1", "v1.35.5-k3s1-amd64"] {
        assert_eq!(minor(bad), None, "{bad}");
    }
}

/// What ends is never ready again: whoever waited for that would wait in vain.
#[test]
fn a_start_waits_for_what_stays_and_for_the_end_of_tasks() {
    let last = |plan: &Plan| {
        let steps = K3s.start(plan);
        let apply = steps.iter().find(|step| step.command.contains("apply -k"));
        apply.unwrap().command.clone()
    };
    let ends = "wait --for=condition=Complete --timeout=15m job --all";
    let stays = plan(&servers(), "k3s");
    assert!(last(&stays).contains("rollout status --timeout=15m \"$group\""));
    assert!(!last(&stays).contains(ends));
    let task = plan_with(|group| group.kind = Kind::Task { after: Vec::new() });
    assert!(last(&task).contains(ends));
}

/// Servers refuse another token than the one that they have begun with.
#[test]
fn each_cluster_keeps_its_own_token() {
    let steps = K3s.start(&plan(&servers(), "k3s"));
    let makes = |step: &&RunbookStep| step.command.contains("openssl rand");
    let command = &steps.iter().find(makes).unwrap().command;
    assert!(command.contains("> generated/test/provided/k3s.d/token)"));
}

#[test]
fn the_pods_of_a_group_share_a_secret_with_the_names_of_all() {
    let plan = plan_with(|web| {
        let serves = ServerCertificate {
            advertises_peers: false,
            renewal_cost: Cost::Nothing,
            passthrough_proxies: Vec::new(),
            names: Vec::new(),
            ports: vec![web.members[0].ports[0].name.clone()],
            other_ports: Vec::new(),
        };
        let (trust, serves) = (Cost::Nothing, Some(serves));
        web.tls = Some(Tls {
            trust,
            server_certificate: serves,
        });
    });
    let [holder] = &holders(&K3s, &plan)[..] else {
        panic!("one for the group");
    };
    for name in ["web-1.web", "web-6.web", "web-any"] {
        let name = format!("{name}.lurus-test.svc.cluster.local");
        assert!(holder.names.contains(&name), "{:?}", holder.names);
    }
    let tree = K3s.render(&plan);
    let group = tree
        .iter()
        .find(|(path, _)| path.as_str() == "groups/web.yaml");
    let text = &group.unwrap().1.text;
    for line in [
        "secretName: web.tls",
        "mountPath: /etc/cluster-tls",
        "scheme: HTTPS",
        "lurus/encryption",
    ] {
        assert!(text.contains(line), "{line}: {text}");
    }
    let create = "generic web.tls --from-file=generated/test/provided/tls.d/k3s/secrets/web ";
    assert!(
        K3s.start(&plan)
            .iter()
            .any(|step| step.command.contains(create))
    );
}

#[test]
fn directories_that_kubectl_cannot_apply_together_get_a_config_map_each() {
    for (bytes, names) in [(10, "web-config"), (150_000, "web-config web-config-1")] {
        let directory = |mount: &str| ConfigDir {
            mount: mount.parse().unwrap(),
            files: vec![ConfigFile::new(
                "a",
                Body::Verbatim("#\n".repeat(bytes / 2)),
                Cost::Nothing,
            )],
        };
        let plan = plan_with(|web| web.config = vec![directory("/one"), directory("/two")]);
        let files = K3s.render(&plan);
        let both = ["configmaps/web.yaml", "groups/web.yaml"]
            .map(|path| files.get(&TreePath::new(path).unwrap()).unwrap());
        let lines = || both.iter().flat_map(|file| file.text.lines());
        let named = |prefix| {
            let names = lines().filter_map(|line| line.strip_prefix(prefix));
            BTreeSet::from_iter(names.filter(|name| name.starts_with("web-config")))
        };
        let (objects, mounted) = (named("  name: "), named("            name: "));
        assert_eq!(objects, names.split(' ').collect());
        assert_eq!(mounted, objects);
    }
}

#[test]
fn a_directory_that_kubectl_cannot_apply_at_once_is_mounted_from_several_config_maps() {
    // 180,000 bytes in all, and twice as many in JSON.
    let file = |name| ConfigFile::new(name, Body::Verbatim("\"\n".repeat(30_000)), Cost::Nothing);
    let plan = plan_with(|web| {
        web.config = vec![ConfigDir {
            mount: "/one".parse().unwrap(),
            files: vec![file("a"), file("b"), file("c")],
        }];
    });
    let files = K3s.render(&plan);
    let objects = |path| -> Vec<serde_json::Value> {
        let text = &files.get(&TreePath::new(path).unwrap()).unwrap().text;
        let documents = text.split("\n---\n");
        documents
            .map(|text| serde_yaml::from_str(text).unwrap())
            .collect()
    };
    let maps = objects("configmaps/web.yaml");
    assert!(maps.iter().all(|map| map.to_string().len() < 256 * 1024));

    let group = objects("groups/web.yaml");
    let sources = "/spec/template/spec/volumes/0/projected/sources";
    let sources = group
        .iter()
        .find_map(|object| object.pointer(sources))
        .unwrap();
    let mut mounted = Vec::new();
    for source in sources.as_array().unwrap() {
        let source = &source["configMap"];
        let map = maps
            .iter()
            .find(|map| map["metadata"]["name"] == source["name"])
            .unwrap();
        for item in source["items"].as_array().unwrap() {
            assert!(
                map["data"][item["key"].as_str().unwrap()].is_string(),
                "{item}"
            );
            mounted.push(item["path"].as_str().unwrap());
        }
    }
    assert_eq!(mounted, ["a", "b", "c"]);
}
