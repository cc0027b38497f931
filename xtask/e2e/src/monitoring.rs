//! Reads the state of the cluster's monitoring: Prometheus and Alertmanager.
//!
//! In: entries of the contract. Out: instances that Prometheus does not see, rules that it cannot evaluate, active alerts, and
//! the answers to queries. This module does not know what an alert is about.

mod no_alerts;
mod query;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use serde::Deserialize;

use crate::contract::{Clients, Web};
use crate::env_file::EnvFile;
use crate::http::Client;

/// Every Prometheus and every member of Alertmanager. Each is queried separately, because the test also checks which of them has
/// the information.
pub(crate) struct Monitoring {
    collectors: Vec<MonitoredServer>,
    alertmanagers: Vec<MonitoredServer>,
    /// Services that are not started. Alerts about them are ignored.
    skipped_services: BTreeSet<String>,
}

struct MonitoredServer {
    service: String,
    client: Client,
}

/// The state of an alert.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum AlertState {
    /// Its condition does not hold.
    Silent,
    /// Its condition holds, but not yet for as long as the rule requires.
    Pending,
    /// Alertmanager has received it.
    Received,
}

/// The path at which Prometheus lists its targets.
const TARGETS_PATH: &str = "/api/v1/targets?state=active";

/// The answer of `GET /api/v1/targets`.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Targets {
    active_targets: Vec<Target>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Target {
    labels: BTreeMap<String, String>,
    scrape_pool: String,
    scrape_url: String,
    health: String,
    #[serde(default)]
    last_error: String,
}

/// The answer of `GET /api/v1/rules`.
#[derive(Deserialize)]
struct Rules {
    groups: Vec<Group>,
}

#[derive(Deserialize)]
struct Group {
    rules: Vec<Rule>,
}

#[derive(Deserialize)]
struct Rule {
    name: String,
    health: String,
    #[serde(default, rename = "lastError")]
    last_error: String,
    #[serde(default, rename = "lastEvaluation")]
    last_evaluation: String,
    /// The seconds for which the condition must hold. Only alerts have this.
    duration: Option<f64>,
    /// The alerts that are pending or firing. Only alerting rules have them.
    #[serde(default)]
    alerts: Vec<Alert>,
}

/// An alert in the list of Prometheus or Alertmanager.
#[derive(Deserialize)]
struct Alert {
    labels: BTreeMap<String, String>,
}

/// The outer object of every answer of Prometheus.
#[derive(Deserialize)]
struct ApiResponse<T> {
    data: T,
}

impl Monitoring {
    /// The started members of the contract; `None` without Prometheus or Alertmanager.
    pub(crate) fn new(
        clients: &Clients,
        secrets: &EnvFile,
        has: impl Fn(&str) -> bool,
        skipped_services: &BTreeSet<String>,
    ) -> Option<Self> {
        let to_servers = |entries: &[Web]| -> Vec<MonitoredServer> {
            let members = entries.iter().flat_map(|entry| {
                let user = entry.user_env.as_ref();
                let user = user.and_then(|name| secrets.get(name).ok());
                entry.members.iter().map(move |member| (member, user))
            });
            members
                .filter(|(member, _)| has(&member.service))
                .map(|(member, user)| MonitoredServer {
                    service: member.service.clone(),
                    client: Client::plaintext(member.address.socket()).with_user(user),
                })
                .collect()
        };
        let monitoring = Self {
            collectors: to_servers(&clients.prometheus),
            alertmanagers: to_servers(&clients.alertmanager),
            skipped_services: skipped_services.clone(),
        };
        (!monitoring.collectors.is_empty() && !monitoring.alertmanagers.is_empty())
            .then_some(monitoring)
    }

    /// The number of instances that all Prometheus servers see together. Fails if one does not see all its targets, except those
    /// that are `is_away`.
    pub(crate) async fn count_targets(&self, is_away: impl Fn(&str) -> bool) -> Result<usize> {
        let mut seen = 0;
        for MonitoredServer { service, client } in &self.collectors {
            let targets: ApiResponse<Targets> = client.get_json(TARGETS_PATH).await?;
            ensure!(
                !targets.data.active_targets.is_empty(),
                "{service} has no targets"
            );
            for target in &targets.data.active_targets {
                if is_away(target.host()) {
                    continue;
                }
                if target.health != "up" {
                    bail!(
                        "{service} reports {} of {} as {}: {}",
                        target.scrape_url,
                        target.scrape_pool,
                        target.health,
                        target.last_error
                    );
                }
                seen += 1;
            }
        }
        Ok(seen)
    }

    /// The alerts of all Prometheus servers, with the time for which each condition must hold. Fails if a rule cannot be
    /// evaluated.
    pub(crate) async fn rules(&self) -> Result<BTreeMap<String, Duration>> {
        let mut alerts = BTreeMap::new();
        for (service, rule) in self.every_rule().await? {
            ensure!(
                rule.health == "ok",
                "{service} cannot evaluate {}: {} {}",
                rule.name,
                rule.health,
                rule.last_error
            );
            if let Some(seconds) = rule.duration {
                let duration = Duration::try_from_secs_f64(seconds)?;
                alerts
                    .entry(rule.name)
                    .and_modify(|longest: &mut Duration| *longest = duration.max(*longest))
                    .or_insert(duration);
            }
        }
        Ok(alerts)
    }

    /// The state of an alert.
    pub(crate) async fn state(&self, alert: &str) -> Result<AlertState> {
        if self.active_alerts().await?.contains(alert) {
            return Ok(AlertState::Received);
        }
        let rules = self.every_rule().await?;
        let on = rules.iter().any(|(_, rule)| {
            rule.name == alert
                && rule
                    .alerts
                    .iter()
                    .any(|alert| self.is_relevant_alert(alert))
        });
        Ok(if on {
            AlertState::Pending
        } else {
            AlertState::Silent
        })
    }

    /// The names of the alerts that any member of Alertmanager has.
    pub(crate) async fn active_alerts(&self) -> Result<BTreeSet<String>> {
        let mut names = BTreeSet::new();
        for MonitoredServer { client, .. } in &self.alertmanagers {
            let alerts: Vec<Alert> = client.get_json("/api/v2/alerts?active=true").await?;
            names.extend(
                alerts
                    .into_iter()
                    .filter(|alert| self.is_relevant_alert(alert))
                    .filter_map(|mut alert| alert.labels.remove("alertname")),
            );
        }
        Ok(names)
    }

    /// Whether an alert is not about a service that is left out.
    fn is_relevant_alert(&self, alert: &Alert) -> bool {
        let instance = alert.labels.get("instance");
        let service = instance.and_then(|instance| instance.split(':').next());
        service.is_none_or(|service| !self.skipped_services.contains(service))
    }

    /// Every rule, with the name of the Prometheus that evaluates it.
    async fn every_rule(&self) -> Result<Vec<(&str, Rule)>> {
        let mut found = Vec::new();
        for MonitoredServer { service, client } in &self.collectors {
            let rules: ApiResponse<Rules> = client.get_json("/api/v1/rules").await?;
            let rules = rules.data.groups.into_iter().flat_map(|group| group.rules);
            found.extend(rules.map(|rule| (service.as_str(), rule)));
        }
        Ok(found)
    }
}

impl Target {
    /// The name of the container that is scraped.
    fn host(&self) -> &str {
        let rest = self
            .scrape_url
            .split_once("://")
            .map_or("", |(_, rest)| rest);
        rest.split([':', '/']).next().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_are_read_as_prometheus_gives_them() {
        let targets: ApiResponse<Targets> = serde_json::from_str(
            r#"{"status": "success", "data": {"activeTargets": [{"discoveredLabels": {}, "labels": {"job": "redis"},
            "scrapePool": "redis", "scrapeUrl": "http://redis-exporter-1:9121/scrape?target=redis-1", "lastError": "",
            "lastScrape": "2026-11-23T02:00:00Z", "health": "up"}], "droppedTargets": []}}"#,
        )
        .unwrap();
        assert_eq!(targets.data.active_targets[0].host(), "redis-exporter-1");
        let rules: ApiResponse<Rules> = serde_json::from_str(
            r#"{"status": "success", "data": {"groups": [{"name": "redis", "file": "x.yml", "interval": 15, "rules": [
            {"state": "inactive", "name": "RedisClusterDown", "query": "x", "duration": 60, "labels": {}, "annotations": {}, "alerts": [],
             "health": "ok", "evaluationTime": 0.1, "type": "alerting"},
            {"state": "firing", "name": "ServiceInstanceDown", "query": "x", "duration": 60, "labels": {}, "annotations": {}, "alerts": [
             {"labels": {"alertname": "ServiceInstanceDown", "instance": "billing-1:18120"}, "annotations": {}, "state": "firing",
              "activeAt": "2026-11-23T02:00:00Z", "value": "0e+00"}], "health": "ok", "evaluationTime": 0.1, "type": "alerting"},
            {"name": "x:y:z", "query": "x", "health": "ok", "evaluationTime": 0.1, "type": "recording"}]}]}}"#,
        )
        .unwrap();
        let [silent, firing, recording] = &rules.data.groups[0].rules[..] else {
            panic!("three rules are written")
        };
        assert_eq!((silent.duration, silent.alerts.len()), (Some(60.0), 0));
        assert_eq!((recording.duration, recording.alerts.len()), (None, 0));
        let monitoring = |skipped_services: &[&str]| Monitoring {
            collectors: Vec::new(),
            alertmanagers: Vec::new(),
            skipped_services: skipped_services
                .iter()
                .map(|&service| service.to_owned())
                .collect(),
        };
        assert!(monitoring(&[]).is_relevant_alert(&firing.alerts[0]));
        assert!(!monitoring(&["billing-1"]).is_relevant_alert(&firing.alerts[0]));
    }
}
