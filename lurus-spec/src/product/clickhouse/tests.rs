//! Tests of ClickHouse.

use crate::component::{Cluster, View};
use crate::fixture::{NODES, cluster, codes, file, plan};
use crate::literal::{Name, SecretName};
use crate::localization::Language;
use crate::model::{Described as _, Encryption, ImageRef, Loss};
use crate::plan::{ProcedureKind, checked};
use crate::product::backups::Backups;
use crate::product::clickhouse::ClickHouse;
use crate::product::clickhouse::lower::{Schema, configuration, users};
use crate::product::service::Service;
use crate::template::check_against;

fn cluster_with(clickhouse: ClickHouse) -> Cluster {
    let mut cluster = cluster();
    cluster.add(clickhouse);
    cluster
}

fn logs() -> ClickHouse {
    ClickHouse::new("logs").on([NODES[0]])
}

#[test]
fn the_templates_read_what_they_are_given() {
    let (config, users) = (
        configuration(super::MEMORY, Encryption::Accepted, true),
        users(super::MEMORY, &[String::new()], &[&checked("analytics")]),
    );
    let mut errors = check_against(include_str!("config.xml.hbs"), &config);
    errors.extend(check_against(include_str!("users.xml.hbs"), &users));
    let mut schema = Schema::default();
    schema.owned.push("analytics".to_owned());
    errors.extend(check_against(include_str!("schema.sh.hbs"), &schema));
    assert!(errors.is_empty(), "{errors:?}");
}

#[test]
fn the_task_keeps_lines_for_the_retention() {
    let script = file(
        &cluster_with(logs().retention("7d")),
        "local/config/logs-schema/clickhouse/schema.sh",
    );
    assert!(script.contains("MODIFY TTL time + INTERVAL 7 DAY"));
    assert!(script.contains("server='logs-1:9000'"));
}

#[test]
fn a_connection_string_names_the_user_by_reference() {
    let cluster = cluster_with(logs());
    let secrets = plan(&cluster, "local").secrets;
    let names: Vec<&str> = secrets.iter().map(|secret| secret.name.as_str()).collect();
    let expected = ["admin", "reader", "writer"].map(|user| format!("logs-{user}-password"));
    assert_eq!(names, expected);
    let reference = logs().reference();
    let (dsn, writer) = (reference.dsn(), reference.writer());
    assert_ne!(dsn, reference.read_dsn());
    assert_eq!(dsn.endpoints().next(), Some(&writer));
}

#[test]
fn the_user_that_creates_the_table_is_offered_only_to_backups() {
    let offers = |copied: bool| {
        let mut cluster = cluster();
        let logs = cluster.add(logs());
        if copied {
            cluster.add(Backups::new("backups").on([NODES[2]]).of(&logs));
        }
        let view = View::new(&cluster);
        let mut found = view.all::<ClickHouse>();
        found.any(|(_, declared)| declared.endpoint("admin").is_some())
    };
    assert!(!offers(false));
    assert!(offers(true));
}

#[test]
fn the_runbook_says_whether_a_lost_volume_comes_back() {
    let says = |copied: bool| {
        let mut cluster = cluster();
        let logs = cluster.add(logs());
        if copied {
            let backups = Backups::new("backups").on([NODES[2]]).of(&logs);
            let backups = backups.passphrase_stored("the safe of the operations team");
            cluster.add(backups.image(ImageRef::new("patroni")));
        }
        let plan = plan(&cluster, "hosts");
        let mut procedures = plan.operations[&checked::<Name>("logs")].iter();
        let failure = procedures.find(|procedure| procedure.kind == ProcedureKind::Failure);
        let explains = &failure.expect("a server can be lost").explanation;
        explains.of(Language::English).to_owned()
    };
    assert!(says(false).ends_with("If the volume is lost, all lines are lost."));
    assert!(says(true).ends_with("](#recovery) from the newest backup."));
}

/// The server refuses a copy if it has lines already.
#[test]
fn clients_write_only_after_a_copy_is_restored() {
    let mut cluster = cluster();
    let logs = cluster.add(logs());
    let writer = |name: &'static str| {
        let writer = Service::new(name, ImageRef::new("app")).on([NODES[1]]);
        writer.user(1000).env("LOGS", logs.dsn())
    };
    cluster.add(writer("report").schedule("03:00"));
    cluster.add(writer("shop"));
    let backups = Backups::new("backups").on([NODES[2]]).of(&logs);
    let backups = backups.passphrase_stored("the safe of the operations team");
    cluster.add(backups.image(ImageRef::new("patroni")));
    let plan = plan(&cluster, "hosts");
    let mut procedures = plan.operations[&checked::<Name>("backups")].iter();
    let back = procedures.find(|procedure| procedure.id == "data-lost-logs");
    let steps = back.expect("the logs come back").steps.iter();
    let actions = steps
        .flat_map(|step| &step.actions)
        .map(|(member, action)| {
            let (workload, _) = plan.member(member).expect("a member of the plan");
            let action = format!("{action:?}");
            let kind = action.split('(').next().unwrap_or_default();
            format!("{kind} {}", workload.component)
        });
    let expected = [
        "Run backups",
        "Pause report",
        "Stop shop",
        "Rerun backups",
        "EraseVolumes logs",
        "Start logs",
        "Start logs",
        "Rerun logs",
        "RunOneOff backups",
        "Resume report",
        "Start shop",
        "Rerun backups",
    ];
    assert_eq!(actions.collect::<Vec<_>>(), expected);
}

#[test]
fn one_server_is_an_exception_that_its_author_declares() {
    let mut claims = cluster().survives(Loss::of(1).hosts());
    let logs_ref = claims.add(logs());
    assert_eq!(codes(&claims), ["error L0204"]);
    let mut excepted = cluster().survives(Loss::of(1).hosts().except(&logs_ref));
    excepted.add(logs());
    assert_eq!(codes(&excepted), [""; 0]);
    assert_eq!(
        codes(&cluster_with(ClickHouse::new("logs").on(NODES))),
        ["error L0221"]
    );
}

#[test]
fn logs_are_kept_for_whole_days() {
    let with_retention = |retention: &str| codes(&cluster_with(logs().retention(retention)));
    assert_eq!(with_retention("1d"), [""; 0]);
    assert_eq!(with_retention("23h"), ["error L0610"]);
    assert_eq!(with_retention("25h"), ["error L0610"]);
}

#[test]
fn clients_move_to_tls_while_both_kinds_of_ports_are_open() {
    let found = Encryption::ALL.map(|state| {
        let mut cluster = cluster_with(logs()).encryption(state);
        let dsn = logs().reference().dsn();
        let web = Service::new("web", ImageRef::new("app"))
            .on([NODES[0]])
            .port("http", 18100);
        let web = cluster.add(web.env("LOGS_CA", dsn.ca_file()).env("LOGS", dsn));
        cluster.connection_files(&web);
        let read = |path: &str| file(&cluster, &format!("local/{path}"));
        let (config, told) = (
            read("config/logs-1/clickhouse/config.xml"),
            read("connections/web.yml"),
        );
        let task = read("config/logs-schema/clickhouse/schema.sh");
        let dials = [
            told.contains("logs-1:9440/logs?secure=true"),
            told.contains("authority: /etc/cluster-tls/ca.crt"),
            task.contains("--secure") && task.contains("logs-1:9440"),
        ];
        assert_eq!(dials, [state.clients_use_tls(); 3], "{state}: {told}");
        let open = ["<tcp_port>", "<tcp_port_secure>"].map(|port| config.contains(port));
        let flows = plan(&cluster, "hosts").flows;
        let may = |port: &str| {
            flows
                .iter()
                .any(|flow| flow.from.as_str() == "web" && flow.port == port)
        };
        assert_eq!(["native", "native-tls"].map(may), open, "{state}");
        open
    });
    assert_eq!(
        found,
        [[true, false], [true, true], [true, true], [false, true]]
    );
}

#[test]
fn an_owner_reaches_its_database_over_http() {
    let owner = logs().reference().owner("request_log");
    let web = Service::new("web", ImageRef::new("app")).on([NODES[1]]);
    let mut cluster = cluster_with(logs().database("request_log"));
    let web = cluster.add(web.env("LOGS", owner.http_dsn()));
    cluster.connection_files(&web);
    let users = file(&cluster, "hosts/node-1/config/logs-1/clickhouse/users.xml");
    assert!(users.contains("<ip>10.0.1.12/32</ip>"), "{users}");
    let secret = checked::<SecretName>("logs-owner-request-log-password");
    assert_eq!(plan(&cluster, "hosts").rotations[&secret].steps.len(), 2);

    let login = "request_log:${LOGS_OWNER_REQUEST_LOG_PASSWORD}";
    let told = file(&cluster, "local/connections/web.env");
    assert!(
        told.contains(&format!("http://{login}@logs-1:8123/request_log")),
        "{told}"
    );
    let told = file(
        &cluster.encryption(Encryption::Required),
        "local/connections/web.env",
    );
    assert!(
        told.contains(&format!("https://{login}@logs-1:8443/request_log")),
        "{told}"
    );
}

#[test]
fn a_database_has_a_plain_name_of_its_own() {
    for name in [
        "",
        "logs",
        "admin",
        "A",
        "a-b",
        "a__b",
        "1a",
        "a'b",
        &"a".repeat(25),
    ] {
        assert_eq!(
            codes(&cluster_with(logs().database(name))),
            ["error L0102"],
            "{name}"
        );
    }
}
