//! The sites of an edge, and how to tell that the servers behind them answer.

use crate::component::Lowering;
use crate::plan::{Symbol, Text, WorkloadDetails};
use crate::product::balancer::destinations;
use crate::product::nginx::{HTTPS, Nginx};

pub(super) fn describe(nginx: &Nginx, lowering: &Lowering<'_>, details: &mut WorkloadDetails) {
    let sites = nginx.virtual_hosts.iter();
    details.sites = sites
        .map(|host| (host.value.name.to_string(), HTTPS.into()))
        .collect();
    let endpoints = destinations(nginx.routes()).into_keys();
    for (group, port) in endpoints.filter_map(|endpoint| lowering.entry(endpoint)) {
        for server in lowering.peers(group, port) {
            if let Some(path) = lowering.readiness(group, port) {
                let address = Symbol::Lasting(server.name.clone(), port.clone());
                let url = format!("http://{address}{path}");
                let check = ["wget", "-q", "-T", "4", "-O", "/dev/null", &url];
                details.serving.insert(
                    server.name,
                    check.map(|word| Text::from(word.to_owned())).into(),
                );
            } else {
                let port = server.port.to_string();
                let connects = ["nc", "-w", "4", &server.address, &port, "-e", "true"];
                let connects = connects.map(Text::literal).into();
                details.serving.entry(server.name).or_insert(connects);
            }
        }
    }
}
