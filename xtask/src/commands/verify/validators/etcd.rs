//! etcd has no configuration file, and cannot only check its flags. So a member is started with its own command, and has
//! accepted its flags when it serves. The other members do not exist here, so it waits for them until it is stopped.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, TcpListener};

use serde_json::Value;

use super::DEFAULTS;
use crate::commands::verify::case::{Checks, Source, Subject, Termination, Validator};

pub(super) const PROGRAM: Validator = Validator {
    label: "etcd",
    programs: &["etcd"],
    install_hint: "etcd",
    checks: Checks::Services(|service| {
        (service.program() == Some("etcd")).then_some(Subject::Command)
    }),
    check_command: |setting| {
        let command = setting.case.service.map(|service| &service.command[..]);
        command_args(command.unwrap_or_default(), setting.scratch.as_str())
    },
    ready_text: Some("now serving peer/client/metrics"),
    evaluate,
    ..DEFAULTS
};

/// The words of the command, with its data directory in `scratch`, and each address on its own port of the loopback
/// interface.
fn command_args(command: &[String], scratch: &str) -> Vec<String> {
    let authorities: BTreeSet<&str> = command.iter().flat_map(|word| authorities(word)).collect();
    let free = free_ports(authorities.len());
    let ports: BTreeMap<&str, u16> = authorities.into_iter().zip(free).collect();
    let mut args = Vec::new();
    let mut is_directory = false;
    for word in command {
        args.push(if is_directory {
            format!("{scratch}/etcd")
        } else if word.starts_with("--data-dir=") {
            format!("--data-dir={scratch}/etcd")
        } else {
            on_loopback(word, &ports)
        });
        is_directory = word == "--data-dir";
    }
    args
}

/// The `host:port` of each URL in a text.
fn authorities(text: &str) -> impl Iterator<Item = &str> {
    text.split("://").skip(1).map(|url| authority(url).0)
}

/// Splits the part of a URL after `://` into its `host:port` and the rest.
fn authority(url: &str) -> (&str, &str) {
    url.split_at(url.find([',', '/']).unwrap_or(url.len()))
}

fn on_loopback(text: &str, ports: &BTreeMap<&str, u16>) -> String {
    let mut urls = text.split("://");
    let mut out = urls.next().unwrap_or_default().to_owned();
    for url in urls {
        let (authority, rest) = authority(url);
        out += &format!("://127.0.0.1:{}{rest}", ports[authority]);
    }
    out
}

/// Different free ports of the loopback interface. A port is 0 if the machine provides none; the server then chooses one.
pub(super) fn free_ports(number: usize) -> Vec<u16> {
    // All ports stay in use until the last one is known, so that they differ.
    let listeners: Vec<_> = (0..number)
        .map(|_| TcpListener::bind((Ipv4Addr::LOCALHOST, 0)))
        .collect();
    let port = |listener: std::io::Result<TcpListener>| listener?.local_addr();
    listeners
        .into_iter()
        .map(|listener| port(listener).map_or(0, |address| address.port()))
        .collect()
}

fn evaluate(_: &Source, end: &Termination) -> Result<(), String> {
    match end {
        Termination::Printed => Ok(()),
        Termination::Exited(status, output) => {
            let errors: Vec<_> = output.lines().filter_map(log_error).collect();
            Err(if errors.is_empty() {
                format!("exited before it served: {status}")
            } else {
                errors.join("\n")
            })
        }
    }
}

/// The error in a line of the log. Lines that are not JSON are messages for people.
fn log_error(line: &str) -> Option<String> {
    let Ok(Value::Object(entry)) = serde_json::from_str(line) else {
        let line = line.trim_end();
        return (!line.is_empty()).then(|| line.to_owned());
    };
    let text = |key: &str| entry.get(key).and_then(Value::as_str);
    Some(format!("{}: {}", text("msg")?, text("error")?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_move_to_the_loopback_together() {
        let command = [
            "etcd",
            "--data-dir",
            "/var/lib/etcd/data",
            "--listen-peer-urls=http://0.0.0.0:2380",
            "--initial-advertise-peer-urls=http://a:2380",
            "--initial-cluster=a=http://a:2380,b=http://b:2380",
        ]
        .map(str::to_owned);
        let args = command_args(&command, "/tmp");
        assert_eq!(args[2], "/tmp/etcd");
        let (_, own) = args[4].split_once('=').unwrap();
        let (first, second) = args[5].split_once(',').unwrap();
        assert_eq!(first, format!("--initial-cluster=a={own}"));
        assert!(second.starts_with("b=http://127.0.0.1:"), "{second}");
        assert_ne!(second, format!("b={own}"));
        assert!(!args[3].contains("0.0.0.0"), "{}", args[3]);
    }

    #[test]
    fn complaints_are_found_in_the_log() {
        let log = r#"{"level":"warn","msg":"failed to verify flags","error":"unknown auto-compaction-mode \"weekly\""}"#;
        assert_eq!(
            log_error(log).as_deref(),
            Some("failed to verify flags: unknown auto-compaction-mode \"weekly\"")
        );
        assert_eq!(log_error(r#"{"level":"info","msg":"starting"}"#), None);
        let usage = "flag provided but not defined: -heartbeat-intervall";
        assert_eq!(log_error(usage).as_deref(), Some(usage));
    }
}
