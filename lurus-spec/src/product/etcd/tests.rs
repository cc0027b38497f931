//! Tests of etcd.

use crate::check::check;
use crate::component::Cluster;
use crate::fixture::{self, NODES, SIX_NODES, cluster, cluster_of_six, codes, plan};
use crate::literal::{EnvName, Name};
use crate::model::Encryption;
use crate::plan::{MemberAction, ProcedureKind, Text, checked};
use crate::product::etcd::Etcd;
use crate::product::postgres::Patroni;

fn with_timing(heartbeat: &str, election: &str) -> Cluster {
    let mut cluster = cluster();
    let etcd = Etcd::new("etcd").on(NODES).heartbeat(heartbeat);
    cluster.add(etcd.election_timeout(election));
    cluster
}

#[test]
fn an_election_waits_for_heartbeats() {
    let with = |heartbeat: &str, election: &str| codes(&with_timing(heartbeat, election));
    assert!(with("100ms", "1s").is_empty());
    assert_eq!(with("100ms", "499ms"), ["error L0602"]);
    assert_eq!(with("100ms", "999ms"), ["warning L0602"]);
    assert_eq!(with("5s", "51s"), ["error L0602"]);
    assert_eq!(with("0ms", "1s"), ["error L0602"]);
}

#[test]
fn no_election_timeout_is_proposed_that_etcd_refuses() {
    let both = "write `.heartbeat(\"100ms\")` and `.election_timeout(\"1s\")`";
    for (heartbeat, election, help) in [
        ("5s", "49s", "write `.election_timeout(\"50s\")`"),
        ("5s", "51s", "write `.election_timeout(\"50s\")`"),
        ("6s", "29s", both),
        ("6s", "50s", both),
        ("6s", "51s", both),
    ] {
        let cluster = with_timing(heartbeat, election);
        let report = match check(&cluster) {
            Ok(checked) => checked.warnings,
            Err(report) => report,
        };
        let helps = report.iter().map(|finding| finding.help.as_deref());
        let helps: Vec<Option<&str>> = helps.collect();
        assert_eq!(helps, [Some(help)], "{heartbeat}, {election}");
    }
}

#[test]
fn members_name_each_other_as_each_target_addresses_them() {
    let mut cluster = cluster();
    cluster.add(Etcd::new("etcd").on(NODES));
    let command = |target| {
        let plan = plan(&cluster, target);
        let args = plan.workloads[0].command.iter();
        let args = args.map(|text| text.resolve(|symbol| format!("<{symbol:?}>")));
        args.collect::<Vec<_>>().join("\n")
    };
    assert!(command("hosts").contains("etcd-2=https://10.0.1.12:2382"));
    assert!(command("local").contains("etcd-2=https://etcd-2:2382"));
}

/// What it costs each member that the description was another one before.
fn move_costs(port: Option<u16>, before: &[(&str, &str)]) -> Vec<String> {
    let mut cluster = cluster();
    let etcd = Etcd::new("etcd").on(NODES);
    cluster.add(match port {
        Some(port) => etcd.tls_peer_port(port),
        None => etcd,
    });
    fixture::change_costs(&cluster, before)
}

#[test]
fn a_member_moves_after_the_others_know_its_address() {
    let steps = |member: &str, before: &str, after: &str| {
        format!(
            "{member}: procedure: before it moves, register both addresses: `etcdctl member update MEMBER_ID \
             --peer-urls=https://{before},https://{after}`; the runbook has the steps"
        )
    };
    assert!(move_costs(None, &[]).is_empty());
    // Another network of the same host is no address of etcd's.
    assert!(move_costs(None, &[("10.0.0.11 on app", "10.5.0.11 on app")]).is_empty());
    assert_eq!(
        move_costs(None, &[("10.0.1.12 on data", "10.5.1.12 on data")]),
        [steps("etcd-2", "10.5.1.12:2382", "10.0.1.12:2382")]
    );
}

#[test]
fn a_majority_does_not_move_without_consent() {
    let all = [
        ("on data", "on old"),
        ("on app", "on data"),
        ("on old", "on app"),
    ];
    for (port, before, first) in [
        (
            None,
            vec![("10.0.1.", "10.5.1.")],
            ["10.5.1.11:2382", "10.0.1.11:2382"],
        ),
        (
            Some(2390),
            vec![("tls_peer_port = \"2390\"", "client_port = \"2379\"")],
            ["10.0.1.11:2382", "10.0.1.11:2390"],
        ),
        (None, all.to_vec(), ["10.0.0.11:2382", "10.0.1.11:2382"]),
    ] {
        let said = move_costs(port, &before);
        assert_eq!(said.len(), 3, "{said:?}");
        let urls = format!("https://{},https://{}`", first[0], first[1]);
        assert!(said[0].starts_with("etcd-1: danger to data: "), "{said:?}");
        assert!(said[0].contains(&urls), "{said:?}");
    }
}

#[test]
fn a_member_without_peers_moves_as_it_likes() {
    let mut cluster = cluster().disposable();
    cluster.add(Etcd::new("etcd").on([NODES[0]]));
    assert_eq!(plan(&cluster, "hosts").workloads[0].stored_peers, None);
}

/// The commands with which members join a running cluster, as the book has them.
fn join_commands(members: usize) -> Vec<String> {
    let mut cluster = cluster_of_six();
    cluster.add(Etcd::new("etcd").on(SIX_NODES.into_iter().take(members)));
    let plan = plan(&cluster, "hosts");
    let procedures = plan.operations.values().flatten();
    let growing = procedures.filter(|procedure| procedure.kind == ProcedureKind::Resize);
    let steps = growing.flat_map(|procedure| &procedure.steps);
    let actions = steps.flat_map(|step| &step.actions);
    let instead = actions.filter_map(|(member, action)| {
        let MemberAction::RunOneOff(args) = action else {
            return None;
        };
        let args: Vec<String> = args.iter().map(Text::tokens).collect();
        Some(format!("{member} {}", args.join(" ")))
    });
    instead.collect()
}

#[test]
fn further_members_join_one_after_the_other() {
    assert!(join_commands(3).is_empty());
    let joined = join_commands(5);
    let [fourth, fifth] = &joined[..] else {
        panic!("two members are new");
    };
    assert!(fourth.starts_with("etcd-4 ") && fifth.starts_with("etcd-5 "));
    for command in [fourth, fifth] {
        assert!(command.contains(" --initial-cluster-state=existing "));
    }
    // etcd refuses a list with members that it does not know yet.
    assert!(!fourth.contains("etcd-5=") && fifth.contains("etcd-5="));
}

#[test]
fn patroni_needs_a_client_certificate_even_in_a_plaintext_cluster() {
    let mut cluster = cluster().encryption(Encryption::Off);
    let etcd = cluster.add(Etcd::new("etcd").on(NODES));
    cluster.add(Patroni::new("pg").on(NODES).etcd(&etcd));
    let plan = plan(&cluster, "hosts");
    assert!(plan.encryption_states[&checked::<Name>("etcd")].authenticates_clients);
    let members = plan.workload(&checked("pg")).unwrap();
    assert!(members.tls.as_ref().unwrap().server_certificate.is_some());
    let key = checked::<EnvName>("PATRONI_ETCD3_KEY");
    assert!(members.env.contains_key(&key));
}
