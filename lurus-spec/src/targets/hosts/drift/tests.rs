use super::{Script, TEMPLATE, scripts};
use crate::compile::compile;
use crate::component::Cluster;
use crate::fixture::{NODES, Web, cluster, file, plan};
use crate::localization::Words;
use crate::model::ImageRef;
use crate::name;
use crate::plan::{DriftCheck, Index};
use crate::product::node_exporter::NodeExporter;
use crate::product::service::Service;
use crate::template::check_against;

/// Two web servers on the first host, which is the only one whose metrics are collected.
fn monitored_cluster() -> Cluster {
    let mut cluster = cluster();
    cluster.add(NodeExporter::new("hosts").on([NODES[0]]));
    cluster.add(Web::new("web").on([NODES[0]]).each(2));
    let report = Service::new("report", ImageRef::new("app"));
    let report = report.on([NODES[1]]).user(1000);
    cluster.add(report.schedule("mon-fri 03:00").timeout("2h"));
    cluster
}

#[test]
fn a_host_tells_its_differences_where_they_are_collected() {
    let cluster = monitored_cluster();
    let compiled = compile(&cluster).expect("a cluster without errors");
    let paths = compiled.tree.iter().map(|(path, _)| path.as_str());
    let paths: Vec<&str> = paths.filter(|path| path.contains("differences")).collect();
    let expected = [
        "differences.sh",
        "system/etc/lurus-test/tell-differences",
        "system/etc/systemd/system/lurus-test.differences.service",
        "system/etc/systemd/system/lurus-test.differences.timer",
        "system/etc/tmpfiles.d/lurus-test.differences.conf",
    ];
    assert_eq!(
        paths,
        expected.map(|path| format!("test/hosts/node-1/{path}"))
    );
    let inventory = file(&cluster, "hosts/inventory.yml");
    let timers = inventory.matches("lurus-test.differences.timer").count();
    assert_eq!(timers, 1, "{inventory}");
    // It finds the files as a task does.
    let tells = file(&cluster, &format!("hosts/node-1/{}", expected[1]));
    let runs = file(&cluster, "hosts/node-2/system/etc/lurus-test/run-task");
    let finds = |text: &str| {
        let lines = text.lines().filter(|line| line.starts_with("folder="));
        lines.map(str::to_owned).collect::<Vec<String>>()
    };
    assert_eq!(finds(&tells).len(), 2, "{tells}");
    assert_eq!(finds(&tells), finds(&runs));
}

/// `HostDriftCheckOverdue` looks at the age of a file, which must not wait for the first comparison.
#[test]
fn a_host_that_was_never_compared_is_noticed() {
    let mut cluster = cluster();
    cluster.add(NodeExporter::new("hosts").on(NODES));
    let system = |path: &str| file(&cluster, &format!("hosts/node-1/system/etc/{path}"));
    let metrics_file = "/var/lib/lurus-test/described_differences.prom";
    let made = system("tmpfiles.d/lurus-test.differences.conf");
    assert!(made.contains(&format!("\nf {metrics_file} ")), "{made}");
    let tells = system("lurus-test/tell-differences");
    assert!(
        tells.contains(&format!("\ntold={metrics_file}\n")),
        "{tells}"
    );
    // Whatever sets up the host makes the file.
    let script = file(&cluster, "hosts/node-1/rollout.sh");
    assert!(script.contains("systemd-tmpfiles --create"), "{script}");
}

#[test]
fn the_script_asks_what_status_asks() {
    let errors = check_against(TEMPLATE, &Script::default());
    assert!(errors.is_empty(), "{errors:?}");
    let mut plan = plan(&monitored_cluster(), "hosts");
    let comparison = DriftCheck {
        what: Words::from("the users' rights"),
        members: vec![name!("web-1"), name!("web-2")],
        command: ["compare", "all users"].map(str::to_owned).to_vec(),
    };
    plan.drift_checks.insert(name!("web"), vec![comparison]);
    let scripts = scripts(&plan, &Index::of(&plan));
    let script = scripts.into_values().next().expect("one host tells");
    for part in [
        " < test/system/etc/nftables.conf > ",
        "service_hashes lurus-test test /opt/lurus/test.state > ",
        "
said=$(timeout 60 docker compose -p lurus-test exec -T web-1 compare 'all users') ||
    said=$(timeout 60 docker compose -p lurus-test exec -T web-2 compare 'all users') ||
    said=\"the users' rights cannot be compared\"
printf '%s\\n' \"$said\" | sed -n '/./s/^/web: /p'
",
    ] {
        assert!(script.contains(part), "{part}: {script}");
    }
}
