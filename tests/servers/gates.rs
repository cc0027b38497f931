//! The commands of gates and the rollout's matcher, on answers in the shape that each version of a program gives them.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;

use lurus_commands::tool::ExpectedOutput;
use lurus_spec::plan::MemberAction;
use lurus_spec::targets::hosts::shell_line;
use serde_json::{Value, json};

use crate::compiled::SAMPLE;
use crate::doubles::{folder, shell};

/// Whether a gate of `minimal` passes. `line` gets the position and the text of each command, and returns what runs here.
fn gate_passes(component: &str, gate: usize, line: impl Fn(usize, String) -> String) -> bool {
    let minimal = SAMPLE.iter().find(|one| one.name.as_str() == "minimal");
    let plan = &minimal.expect("a cluster").plans["hosts"];
    let gate = &plan.gates(&component.parse().expect("a name"))[gate];
    let lines = gate.actions.iter().enumerate().map(|(at, (_, action))| {
        let (MemberAction::Run(words) | MemberAction::OnHost(words)) = action else {
            panic!("{action:?}");
        };
        line(
            at,
            shell_line(&Vec::from_iter(words.iter().map(String::as_str))),
        )
    });
    let command_line = Vec::from_iter(lines).join("; ");
    let wait = ExpectedOutput::of(plan).poll_command("0", &command_line, gate.expect);
    let folder = folder(&[
        ("gate.sh", &[ExpectedOutput::FUNCTIONS, &wait].concat()),
        ("patronictl", "#!/bin/sh\nprintenv MEMBERS"),
    ]);
    let output = shell(&folder, "gate.sh").output().expect("a shell");
    output.status.success()
}

/// Whether a gate passes if its request gets this response, from a server on the loopback address.
fn gate_accepts(component: &str, gate: usize, status: u16, body: &str) -> bool {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("its address");
    let length = body.len();
    let response = format!("HTTP/1.1 {status} -\r\nContent-Length: {length}\r\n\r\n{body}");
    std::thread::spawn(move || {
        let (mut client, _) = listener.accept().expect("a client");
        let head = BufReader::new(&client).lines().map_while(Result::ok);
        head.take_while(|line| !line.is_empty()).for_each(drop);
        client.write_all(response.as_bytes()).expect("it reads");
    });
    gate_passes(component, gate, |_, line| {
        match line.split_once("http://") {
            Some((before, url)) => {
                let (_, path) = url.split_once('/').expect("a path");
                format!("{before}http://{address}/{path}")
            }
            None => format!("CONSUL_HTTP_ADDR={address} {line}"),
        }
    })
}

/// Fields and statuses are from the API reference of Consul 1.22, "Read Health". A running 1.8.7 has the same.
#[test]
#[ignore = "needs curl and jq; .ci/run has them"]
fn consul_needs_every_server_as_a_healthy_voter() {
    let server = |number: u8| {
        json!({"Name": format!("consul-{number}"), "SerfStatus": "alive", "Version": "1.22.0", "LastContact": "9ms",
            "Leader": number == 2, "Voter": true, "Healthy": true})
    };
    let healthy = json!({"Healthy": true, "Servers": [server(1), server(2), server(3)]});
    for body in [format!("{healthy}"), format!("{healthy:#}")] {
        assert!(gate_accepts("consul", 0, 200, &body), "{body}");
    }
    for (field, status) in [("Voter", 200), ("Healthy", 429)] {
        let mut body = healthy.clone();
        body["Servers"][2][field] = false.into();
        assert!(
            !gate_accepts("consul", 0, status, &body.to_string()),
            "{field}"
        );
    }
    // Autopilot removes a dead server, and calls the rest healthy.
    let two = json!({"Healthy": true, "Servers": [server(1), server(2)]});
    assert!(!gate_accepts("consul", 0, 200, &two.to_string()));
    assert!(!gate_accepts("consul", 0, 500, "No cluster leader"));
}

/// As `apiHealthHandler` in `pkg/api/http_server.go` of Grafana 11.5 answers.
#[test]
#[ignore = "needs wget; .ci/run has it"]
fn grafana_is_judged_by_its_status() {
    for (status, database) in [(200, "ok"), (503, "failing")] {
        let body = json!({"database": database, "version": "11.5.0", "commit": "0"});
        assert_eq!(
            gate_accepts("grafana", 0, status, &format!("{body:#}")),
            status == 200
        );
    }
}

/// The first lag is that of Patroni 3.2.0, the others are those of 4.1.5.
#[test]
#[ignore = "needs python3; .ci/run has it"]
fn patroni_needs_every_replica_streaming_without_lag() {
    let is_healthy = |state: &str, mut third: Value| {
        third["Member"] = "pg-3".into();
        third["Role"] = "Replica".into();
        third["State"] = state.into();
        let members = json!([
            {"Member": "pg-1", "Role": "Sync Standby", "State": "streaming", "Lag in MB": 0},
            {"Member": "pg-2", "Role": "Leader", "State": "running"},
            third,
        ]);
        gate_passes("pg", 0, |_, line| format!("MEMBERS='{members:#}' {line}"))
    };
    for (state, lag, expected) in [
        ("streaming", json!({"Lag in MB": 0}), true),
        (
            "streaming",
            json!({"Receive Lag": 3, "Replay Lag": 0}),
            true,
        ),
        (
            "streaming",
            json!({"Receive Lag": 10, "Replay Lag": 20}),
            false,
        ),
        ("streaming", json!({"Receive Lag": "unknown"}), false),
        ("running", json!({"Receive Lag": 0}), false),
    ] {
        assert_eq!(is_healthy(state, lag.clone()), expected, "{state} {lag}");
    }
}

#[test]
#[ignore = "needs curl and python3; .ci/run has them"]
fn patroni_is_settled_and_synchronous_only_if_it_says_so() {
    for (gate, role, pending, pause, expected) in [
        (1, "replica", false, false, true),
        (1, "replica", true, false, false),
        (1, "replica", false, true, false),
        (2, "sync_standby", false, false, true),
        (2, "quorum_standby", false, false, true),
        (2, "replica", false, false, false),
    ] {
        let member = json!({"name": "pg-1", "role": role, "pending_restart": pending, "tags": {"hot_standby": true}});
        let body = format!("{:#}", json!({"members": [member], "pause": pause}));
        assert_eq!(gate_accepts("pg", gate, 200, &body), expected, "{body}");
    }
    for gate in [1, 2] {
        assert!(!gate_accepts("pg", gate, 503, "Service Unavailable"));
        assert!(!gate_accepts("pg", gate, 200, ""));
    }
}

/// `ip` shows the interface as `eth0@peer`, as it does a VLAN.
#[test]
#[ignore = "needs root and ip; .ci/run has them"]
fn exactly_one_host_holds_the_virtual_ip() {
    const HOST: &str = r#"ip link add "$1" type veth peer name peer && ip address add "$2/24" dev "$1" && eval "$3""#;
    for holders in 0..=2 {
        let has_passed = gate_passes("vip", 0, |at, line| {
            let after = |word| {
                let mut words = line.split([' ', ')']).skip_while(|own| *own != word);
                words.nth(1).expect("a word")
            };
            let address = if at < holders {
                after("to")
            } else {
                "192.0.2.1"
            };
            shell_line(&[
                "unshare",
                "--net",
                "sh",
                "-c",
                HOST,
                "sh",
                after("dev"),
                address,
                &line,
            ])
        });
        assert_eq!(has_passed, holders == 1, "{holders}");
    }
}
