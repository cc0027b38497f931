//! Sends queries to Prometheus.
//!
//! In: expressions. Out: whether each gets an answer, and which aggregates one Prometheus collects from others.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail, ensure};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;

use super::{ApiResponse, MonitoredServer, Monitoring, TARGETS_PATH, Targets};
use crate::dashboard::Panel;
use crate::http::Client;

/// The answer of `GET /api/v1/query`, also if the query is refused.
#[derive(Deserialize)]
struct QueryResponse {
    status: String,
    #[serde(default)]
    error: String,
}

/// The data of an answer with instant vectors.
#[derive(Deserialize)]
struct QueryData {
    result: Vec<Series>,
}

#[derive(Deserialize)]
struct Series {
    metric: BTreeMap<String, String>,
}

impl Monitoring {
    /// Checks that every Prometheus answers the queries of all panels. An answer without rows is valid.
    ///
    /// # Errors
    /// When a panel gets no answer. The error names the first one, and the reason.
    pub(crate) async fn check_panel_queries(&self, panels: &[Panel]) -> Result<()> {
        for MonitoredServer { service, client } in &self.collectors {
            for Panel {
                description,
                expression,
            } in panels
            {
                let path = format!("/api/v1/query?query={}", url_encode(expression));
                let answer = client.get(&path).await?;
                let read: QueryResponse =
                    serde_json::from_str(&answer.text).with_context(|| {
                        format!("{service} answers {description} with {}", answer.status)
                    })?;
                ensure!(
                    read.status == "success",
                    "{service} does not answer {description}, `{expression}`: {}",
                    read.error
                );
            }
        }
        Ok(())
    }

    /// The number of aggregates that one Prometheus collects from another. Every aggregate of the other must have a value here
    /// too. `None` if no Prometheus collects aggregates.
    ///
    /// # Errors
    /// When an aggregate is missing, or the other Prometheus has none.
    pub(crate) async fn count_aggregates(&self) -> Result<Option<usize>> {
        let mut taken = None;
        for MonitoredServer { service, client } in &self.collectors {
            let targets: ApiResponse<Targets> = client.get_json(TARGETS_PATH).await?;
            for target in &targets.data.active_targets {
                let is_target_server = |source: &&MonitoredServer| source.service == target.host();
                let Some(selector) = federation_selector(&target.scrape_url) else {
                    continue;
                };
                let Some(source) = self.collectors.iter().find(is_target_server) else {
                    continue;
                };
                let (theirs, ours) = (
                    series_names(&source.client, selector).await?,
                    series_names(client, selector).await?,
                );
                ensure!(
                    !theirs.is_empty(),
                    "{} has no aggregates for {service}",
                    source.service
                );
                if let Some(name) = theirs.difference(&ours).next() {
                    bail!(
                        "{service} has no value for {name}, but {} has one",
                        source.service
                    );
                }
                taken = taken.max(Some(theirs.len()));
            }
        }
        Ok(taken)
    }
}

/// The encoded selector in the address of a federation target; `None` for other addresses.
fn federation_selector(address: &str) -> Option<&str> {
    let (_, asked) = address.split_once("/federate?match%5B%5D=")?;
    asked.split('&').next()
}

/// The names of the series that match an encoded selector and have a value now.
async fn series_names(client: &Client, selector: &str) -> Result<BTreeSet<String>> {
    let count = url_encode("count by (__name__) (");
    let path = format!("/api/v1/query?query={count}{selector}%29");
    let found: ApiResponse<QueryData> = client.get_json(&path).await?;
    let series = found.data.result.into_iter();
    Ok(series
        .filter_map(|mut series| series.metric.remove("__name__"))
        .collect())
}

/// A text encoded for a URL.
fn url_encode(text: &str) -> String {
    utf8_percent_encode(text, NON_ALPHANUMERIC).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_encoded_byte_by_byte() {
        assert_eq!(url_encode("up{a=\"é\"}"), "up%7Ba%3D%22%C3%A9%22%7D");
    }

    #[test]
    fn what_is_taken_is_read_from_the_address() {
        let address =
            "http://prometheus-1:9090/federate?match%5B%5D=%7B__name__%3D~%22job%3A.%2A%22%7D";
        assert_eq!(
            federation_selector(address),
            Some("%7B__name__%3D~%22job%3A.%2A%22%7D")
        );
        assert_eq!(federation_selector("http://pg-1:8008/metrics"), None);
    }

    #[test]
    fn answers_are_read_as_prometheus_gives_them() {
        let refused: QueryResponse = serde_json::from_str(
            r#"{"status": "error", "errorType": "bad_data", "error": "invalid parameter \"query\""}"#,
        )
        .unwrap();
        assert_eq!(refused.error, "invalid parameter \"query\"");
        let found: ApiResponse<QueryData> = serde_json::from_str(
            r#"{"status": "success", "data": {"resultType": "vector", "result":
            [{"metric": {"__name__": "job:up:ratio"}, "value": [1700000000.1, "3"]}]}}"#,
        )
        .unwrap();
        assert_eq!(found.data.result[0].metric["__name__"], "job:up:ratio");
    }
}
