//! The sites of an edge, and how to tell that the servers behind them answer.

use crate::component::Lowering;
use crate::plan::{Text, WorkloadDetails};
use crate::product::balancer::destinations;
use crate::product::nginx::{HTTPS, Nginx, draining};

pub(super) fn describe(nginx: &Nginx, lowering: &Lowering<'_>, details: &mut WorkloadDetails) {
    let sites = nginx.virtual_hosts.iter();
    details.sites = sites
        .map(|host| (host.value.name.to_string(), HTTPS.into()))
        .collect();
    let endpoints = destinations(nginx.routes()).into_keys();
    for (group, port) in endpoints.filter_map(|endpoint| lowering.entry(endpoint)) {
        for server in lowering.peers(group, port) {
            if let Some(check) = draining::check(lowering, group, port, &server.name) {
                details.serving.insert(server.name, check);
            } else {
                let port = server.port.to_string();
                let connects = ["nc", "-w", "4", &server.address, &port, "-e", "true"];
                let connects = connects.map(Text::literal).into();
                details.serving.entry(server.name).or_insert(connects);
            }
        }
    }
}
