//! The edge with slow clients and with streams, in real time. These take minutes, so they are the step `edge` of `.ci/run`.

use std::process::Command;

use super::network::output;
use super::*;
use crate::rules::site::sized;

/// Nginx on a host with 32 threads, before three instances.
fn edge(network: &mut Network, edit: impl FnOnce(Nginx) -> Nginx) -> String {
    let mut cluster = sized(32, size!("128GiB"), size!("2TiB"));
    let web = cluster.add(service("web").on(NODES).port("http", 9000));
    let host = VirtualHost::new(NAME).route("/", web.http());
    let host = host.with(Route::new("/unbuffered/", web.http()).unbuffered());
    let host = host.with(Route::new("/private/", web.http()).directive("deny all;"));
    let edge = Nginx::new("edge")
        .on([NODE_1])
        .certificate(Certificate::new("shop").covers(NAME));
    cluster.add(edit(edge.serves(host)));
    network.start_member(&compiled(&cluster), "edge-1", "")
}

fn before_gunicorn(edit: impl FnOnce(Nginx) -> Nginx) -> (Network, String) {
    let mut network = Network::new();
    for address in ["10.0.1.11:9000", "10.0.1.12:9000", "10.0.1.13:9000"] {
        network.spawn(&[
            "gunicorn",
            "--workers",
            "2",
            "--log-level",
            "warning",
            "--bind",
            address,
            "site_of_django",
        ]);
        network.wait_for(
            "page",
            CLIENT,
            &address[..9],
            &[&format!("http://{address}/")],
        );
    }
    let edge = edge(&mut network, edit);
    network.wait_for("page", CLIENT, EDGE, &[HTTPS]);
    (network, edge)
}

fn clients(network: &Network, scenario: &str) -> Command {
    let mut python = network.inside("python3");
    python.args(["servers/edge/clients.py", scenario]);
    python
}

fn log(container: &str) -> String {
    let logs = Command::new("docker").args(["logs", container]).output();
    String::from_utf8_lossy(&logs.expect("Docker").stderr).into_owned()
}

#[test]
#[ignore = "needs root, Docker, Gunicorn and Django; `.ci/run edge` has them"]
fn slow_clients_hold_no_worker_of_gunicorn() {
    let edits: [fn(Nginx) -> Nginx; 2] = [Nginx::buffer_in_memory, |edge| edge];
    std::thread::scope(|scope| {
        for edit in edits {
            scope.spawn(move || output(&mut clients(&before_gunicorn(edit).0, "slow")));
        }
    });
}

#[test]
#[ignore = "needs root, Docker, Gunicorn and Django; `.ci/run edge` has them"]
fn responses_are_no_longer_buffered_before_the_memory_for_them_is_full() {
    let (network, edge) = before_gunicorn(Nginx::buffer_in_memory);
    output(&mut clients(&network, "crowd"));
    let log = log(&edge);
    assert!(
        log.contains("slow clients are not buffered") && !log.contains("No space"),
        "{log}"
    );
}

#[test]
#[ignore = "needs root and Docker; `.ci/run edge` has them"]
fn five_releases_under_websockets_get_no_worker_killed() {
    let edits: [fn(Nginx) -> Nginx; 2] = [|edge| edge, |edge| edge.workers(32)];
    for edit in edits {
        let mut network = Network::new();
        network.spawn(&["python3", "clients.py", "echo"]);
        let edge = edge(&mut network, edit);
        network.wait_for("page", CLIENT, EDGE, &[HTTPS]);
        let mut streams = clients(&network, "streams")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        for instance in ["web-1", "web-2", "web-3"].repeat(5) {
            for verb in ["drain", "enable"] {
                output(Command::new("docker").args([
                    "exec",
                    &edge,
                    "sh",
                    "/tmp/nginx.sh",
                    verb,
                    "0",
                    instance,
                ]));
            }
        }
        drop(streams.stdin.take());
        let client_output = streams.wait_with_output().unwrap();
        let log = log(&edge);
        let ended = log.matches("memory is short").count();
        println!(
            "{ended} sets of workers ended early; {}",
            String::from_utf8_lossy(&client_output.stdout)
        );
        assert!(
            client_output.status.success() && !log.contains("on signal 9"),
            "{client_output:?}\n{log}"
        );
    }
}

#[test]
#[ignore = "needs root and Docker; `.ci/run edge` has them"]
fn twenty_releases_wait_for_no_stream_of_another_instance_and_fail_no_request() {
    let mut network = Network::new();
    let edge = edge(&mut network, |edge| edge);
    let mut python = network.inside("python3");
    let client_output = output(python.args(["-B", "servers/edge/releases.py", &edge, "20"]));
    println!("{client_output}");
}
