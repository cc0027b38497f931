//! Reads the services of the compose files, their dependencies, and the addresses at which this machine reaches them.
//!
//! In: the text of `docker compose config --format json`. Out: [`Layout`]. This module does not know any product, or what is
//! running.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use anyhow::{Context, Result};
use lurus_spec::targets::compose::{ComposeFile, ComposeService};

/// Every service of a project, by name.
#[derive(Debug, Default)]
pub struct Layout {
    services: BTreeMap<String, ComposeService>,
    /// The group of each service that belongs to one.
    groups: BTreeMap<String, String>,
}

impl Layout {
    /// Reads the output of compose. `groups` has the services of each group. The text contains the values of secrets, so errors
    /// do not quote it.
    pub fn parse(text: &str, groups: &BTreeMap<String, Vec<String>>) -> Result<Self> {
        let config = serde_json::from_str(text)
            .ok()
            .context("cannot read the output of `docker compose config`")?;
        let groups = groups.iter().flat_map(|(group, members)| {
            members.iter().map(|member| (member.clone(), group.clone()))
        });
        let file = ComposeFile::from_config_json(config);
        let started = file.started_services();
        let services = started.map(|(name, service)| (name.clone(), service.clone()));
        Ok(Self {
            services: services.collect(),
            groups: groups.collect(),
        })
    }

    /// The group of a service, or its own name if it is in no group.
    pub fn group<'a>(&'a self, service: &'a str) -> &'a str {
        self.groups.get(service).map_or(service, String::as_str)
    }

    pub fn service(&self, name: &str) -> Option<&ComposeService> {
        self.services.get(name)
    }

    pub fn services(&self) -> impl Iterator<Item = (&str, &ComposeService)> {
        let services = self.services.iter();
        services.map(|(name, service)| (name.as_str(), service))
    }

    /// The services `roots`, and every service that starts only after one of them.
    pub fn with_dependents(&self, roots: &BTreeSet<String>) -> BTreeSet<String> {
        let mut found = roots.clone();
        loop {
            let others = self.services().filter(|(name, _)| !found.contains(*name));
            let waiting = others.filter(|(_, service)| {
                service
                    .dependencies()
                    .iter()
                    .any(|need| found.contains(*need))
            });
            let more: Vec<String> = waiting.map(|(name, _)| name.to_owned()).collect();
            if more.is_empty() {
                return found;
            }
            found.extend(more);
        }
    }

    /// The service that is reached at an address of this machine.
    pub fn service_at(&self, address: SocketAddr) -> Option<&str> {
        let mut services = self.services();
        let (name, _) = services.find(|(_, service)| service.listens_at(address))?;
        Some(name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONFIG: &str = r#"{"services": {
        "redis-1": {"image": "redis:7", "restart": "unless-stopped", "healthcheck": {"test": ["CMD", "true"]}, "networks": {"data": {"ipv4_address": "10.0.1.31"}}},
        "form": {"image": "redis:7", "restart": "on-failure", "depends_on": {"redis-1": {"condition": "service_healthy"}}},
        "gateway-1": {"restart": "always", "depends_on": {"form": {}}, "networks": {"data": null}},
        "edge-1": {"restart": "always", "depends_on": {"gateway-1": {}}, "labels": {"lurus.host": "node-1"}, "build": {"context": "."},
                   "ports": [{"mode": "ingress", "host_ip": "127.0.0.1", "target": 443, "published": "8443", "protocol": "tcp"}]}}}"#;

    #[test]
    fn an_address_leads_to_who_publishes_it_or_has_it_as_its_own() {
        let layout = Layout::parse(CONFIG, &BTreeMap::new()).unwrap();
        let entry_point = |address: &str| layout.service_at(address.parse().unwrap());
        assert_eq!(entry_point("127.0.0.1:8443"), Some("edge-1"));
        assert_eq!(entry_point("10.0.1.31:7001"), Some("redis-1"));
        assert_eq!(entry_point("127.0.0.1:443"), None);
    }

    #[test]
    fn who_waits_for_a_service_also_waits_through_others() {
        let layout = Layout::parse(CONFIG, &BTreeMap::new()).unwrap();
        let waiting = layout.with_dependents(&BTreeSet::from(["form".to_owned()]));
        let expected = ["edge-1", "form", "gateway-1"].map(str::to_owned);
        assert_eq!(waiting, BTreeSet::from(expected));
    }

    #[test]
    fn a_service_is_in_its_group_or_alone() {
        let groups = BTreeMap::from([("edge".to_owned(), vec!["edge-1".to_owned()])]);
        let layout = Layout::parse(CONFIG, &groups).unwrap();
        assert_eq!(layout.group("edge-1"), "edge");
        assert_eq!(layout.group("form"), "form");
    }

    #[test]
    fn a_config_that_cannot_be_read_is_not_quoted() {
        let error = Layout::parse("{hunter2", &BTreeMap::new()).unwrap_err();
        assert!(!format!("{error:#}").contains("hunter2"));
    }
}
