//! The scrape configuration of a server, computed from the metrics that components declare.
//!
//! In: declared metrics and placed members. Out: scrape configurations. Targets are listed, since the description knows
//! every member. Each target has the label `instance` with the name of the member that the series describe, and the
//! label `host` if the host is known.

use crate::component::Lowering;
use crate::component::monitoring::Metrics;
use crate::literal::HostName;
use crate::plan::{Member, Tls};
use crate::product::prometheus::{PrometheusRef, instances, tokens};
use crate::yaml::{Node, map, seq};

/// The name of the job that scrapes aggregates.
pub(super) const FEDERATION_JOB: &str = "federation";

/// One configuration for each job, by name.
pub(super) fn scrape_configs(lowering: &Lowering<'_>) -> Vec<Node> {
    let mut declared: Vec<&Metrics> = lowering
        .declarations()
        .flat_map(|(_, declaration)| &declaration.metrics)
        .collect();
    declared.sort_by(|a, b| a.job.cmp(&b.job));
    declared
        .into_iter()
        .map(|metrics| scrape_config(metrics, lowering))
        .chain(instances::jobs(lowering))
        .collect()
}

fn scrape_config(metrics: &Metrics, lowering: &Lowering<'_>) -> Node {
    let parameters = metrics
        .parameters
        .iter()
        .map(|(name, value)| (*name, seq([value.as_str()])));
    let is_tls = lowering.is_tls(&metrics.group, &metrics.port);
    let (key, targets) = match discovery_config(metrics, lowering) {
        Some(discovery) => ("dns_sd_configs", discovery),
        None => ("static_configs", seq(targets(metrics, lowering))),
    };
    Node::empty_map()
        .with("job_name", metrics.job.as_str())
        .with_some("scheme", is_tls.then_some("https"))
        .with_some(
            "tls_config",
            is_tls.then(|| map([("ca_file", Tls::AUTHORITY)])),
        )
        .with_some("basic_auth", tokens::basic_auth(&metrics.group, lowering))
        .with("metrics_path", metrics.path)
        .with_non_empty("params", map(parameters))
        .with(key, targets)
}

/// How instances without names are found.
fn discovery_config(metrics: &Metrics, lowering: &Lowering<'_>) -> Option<Node> {
    let group = Some(&metrics.group).filter(|group| lowering.is_interchangeable(group))?;
    let port = lowering.members(group).first()?.port(&metrics.port)?;
    Some(instances::dns_sd_configs(
        &lowering.ready_instances_name(group)?,
        port.get(),
    ))
}

fn targets(metrics: &Metrics, lowering: &Lowering<'_>) -> Vec<Node> {
    let members = lowering.members(&metrics.group);
    let answering = lowering.peers(&metrics.group, &metrics.port);
    match &metrics.probe_target {
        Some(asked) => lowering
            .members(&asked.group)
            .iter()
            .zip(lowering.peers(&asked.group, &asked.port))
            .filter_map(|(member, peer)| {
                // Use the exporter on the member's own host, so that losing another host hides nothing.
                let local_index = members.iter().position(|other| other.host == member.host);
                let answers = answering.get(local_index.unwrap_or_default())?;
                let target = format!("{}{peer}", asked.scheme);
                Some(about(lowering, member, answers, Some(target)))
            })
            .collect(),
        None => members
            .iter()
            .zip(&answering)
            .map(|(member, peer)| {
                let subject = metrics.sidecar_of.as_ref().and_then(|group| {
                    let scraped_members = lowering.members(group);
                    scraped_members
                        .iter()
                        .find(|other| other.host == member.host)
                });
                about(lowering, subject.unwrap_or(member), peer, None)
            })
            .collect(),
    }
}

fn about(
    lowering: &Lowering<'_>,
    member: &Member,
    answers: &impl ToString,
    target: Option<String>,
) -> Node {
    let labels = map([("instance", member.name.as_str())])
        .with_some("host", lowering.host_of(member).map(HostName::as_str))
        .with_some("__param_target", target);
    map([("targets", seq([answers.to_string()])), ("labels", labels)])
}

/// The job that scrapes the aggregates of every server of another Prometheus, with their original names and labels.
pub(super) fn federation_job(source: &PrometheusRef, lowering: &Lowering<'_>) -> Node {
    let (members, peers) = lowering
        .entry(&source.servers())
        .map(|(group, port)| (lowering.members(group), lowering.peers(group, port)))
        .unwrap_or_default();
    let targets = members
        .iter()
        .zip(&peers)
        .map(|(member, peer)| about(lowering, member, peer, None));
    map([
        ("job_name", Node::str(FEDERATION_JOB)),
        ("honor_labels", Node::Bool(true)),
        ("metrics_path", Node::str("/federate")),
        (
            "params",
            map([("match[]", seq([r#"{__name__=~"job:.*"}"#]))]),
        ),
        ("static_configs", seq(targets)),
    ])
}
