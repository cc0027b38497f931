//! Compiles a layout into what `judge.py` reads: its claims, the compiler's verdict, and the files of its hosts.

use std::collections::BTreeMap;

use lurus_spec::report::{Report, Severity};
use lurus_spec::{Compiled, compile};
use serde_json::{Value, json};

use super::describe::describe;
use super::layout::{Claim, Layout};

/// The ends of the paths from which programs read their addresses and timers.
const CONFIG_PATH_SUFFIXES: &[&str] = &[
    ".conf",
    ".cfg",
    "hold.lua",
    ".ini",
    "docker-compose.yml",
    "patroni.yml",
    "prometheus.yml",
    "Caddyfile",
    "agent.json",
    "redis/start.sh",
    "form.sh",
    "streams.sh",
    "checks.tsv",
];

pub(super) fn case(layout: &Layout) -> Value {
    let claims = layout.claims();
    let cluster = describe(layout, &claims);
    let hosts = cluster.inventory.hosts().iter().map(|host| {
        let addresses = host.addresses.iter();
        let addresses = addresses.map(|item| (item.network.to_string(), item.ip.to_string()));
        let zone = host.zone.as_ref().map(ToString::to_string);
        let addresses = Vec::from_iter(addresses);
        (
            host.name.to_string(),
            json!({ "zone": zone, "addresses": addresses }),
        )
    });
    let (errors, compiled) = match compile(&cluster) {
        Ok(compiled) => (Vec::new(), Some(compiled)),
        Err(report) => {
            let weaker = weaken_claims(&claims, &report);
            (
                errors(&report),
                weaker.and_then(|claims| compile(&describe(layout, &claims)).ok()),
            )
        }
    };
    json!({
        "layout": layout.line,
        "hosts": BTreeMap::from_iter(hosts),
        "claims": claims,
        "errors": errors,
        "guarantees": compiled.as_ref().map(|item| crate::compiled::read(item, "t/guarantees.txt")),
        "files": compiled.as_ref().map(files),
    })
}

/// The code and the title of each error.
fn errors(report: &Report) -> Vec<(&'static str, String)> {
    let errors = report.iter().filter(|it| it.severity == Severity::Error);
    errors
        .map(|it| (it.code.map_or("", |code| code.as_str()), it.title.clone()))
        .collect()
}

/// To judge a refusal, the reader needs the files that there would be. Timers follow from a claimed time, so a time that is too short
/// becomes the one that the findings advise. `None` if an error is not about a claim.
fn weaken_claims(claims: &[Claim], report: &Report) -> Option<Vec<Claim>> {
    let codes = Vec::from_iter(errors(report).into_iter().map(|(code, _)| code));
    if codes.iter().any(|code| *code != "L0240") {
        let is_of_claim = |code: &&str| ["L0204", "L0240", "L0418"].contains(code);
        return codes.iter().all(is_of_claim).then(Vec::new);
    }
    let advised = report.iter().filter_map(|finding| {
        let rest = finding.help.as_ref()?.strip_prefix("claim `\"")?;
        rest.split_once('s')?.0.parse::<u32>().ok()
    });
    let advised = advised.max().expect("the finding advises a time");
    let longer = claims.iter().map(|claim| Claim {
        seconds: claim.seconds.map(|seconds| seconds.max(advised)),
        ..claim.clone()
    });
    Some(longer.collect())
}

fn files(compiled: &Compiled) -> BTreeMap<&str, &str> {
    let files = compiled.tree.iter().filter_map(|(path, file)| {
        let path = path.as_str().strip_prefix("t/hosts/")?;
        CONFIG_PATH_SUFFIXES
            .iter()
            .any(|end| path.ends_with(end))
            .then_some((path, file.text.as_str()))
    });
    files.collect()
}
