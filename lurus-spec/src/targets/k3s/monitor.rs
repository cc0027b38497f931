//! The places of metrics, as objects for the operator that collects metrics.
//!
//! In: the scrapes and the schedules of a plan, if its description names collectors. Out: a PodMonitor for each job, and alerts
//! about tasks. It gives series the labels that the rules of the cluster use.

use crate::plan::{Kind, Member, Plan, PortName, Scrape, ScrapeSubject, Workload};
use crate::targets::k3s::address::{member_address, namespace_of, pod_name};
use crate::targets::k3s::metadata::{group_head, named_group_head, selector};
use crate::targets::k3s::tls::{is_tls, scrape_tls_config};
use crate::yaml::{Node, map, seq};

/// The version of the collector's objects.
const API_VERSION: &str = "monitoring.coreos.com/v1";

/// Labels of a pod that the collector knows.
const POD_LABEL: &str = "__meta_kubernetes_pod_name";
const HOST: &str = "__meta_kubernetes_pod_node_name";
const POD_NUMBER_LABEL: &str = "__meta_kubernetes_pod_label_apps_kubernetes_io_pod_index";

/// A PodMonitor for each job whose metrics the members of a workload serve.
pub(super) fn monitors(plan: &Plan, workload: &Workload) -> Vec<Node> {
    if plan.collectors.is_none() {
        return Vec::new();
    }
    let monitors = scrapes(plan, workload).map(|scrape| {
        let endpoints = endpoints(plan, workload, scrape);
        let spec = map([("selector", selector(plan, &workload.name))])
            .with("podMetricsEndpoints", seq(endpoints));
        let job = scrape.job.as_str();
        named_group_head(API_VERSION, "PodMonitor", plan, workload, job).with("spec", spec)
    });
    monitors.collect()
}

/// The alerts about a scheduled task. The collector has metrics about its jobs without further settings.
pub(super) fn task_alert_rules(plan: &Plan, workload: &Workload) -> Option<Node> {
    let Kind::Scheduled(runs) = &workload.kind else {
        return None;
    };
    plan.collectors.as_ref()?;
    let name = &workload.name;
    let space = namespace_of(plan.identity(), workload);
    let runbook = format!("book/k3s/components/{}.md#failure", workload.component);
    let alert = |alert: &str, expression: String, summary: String| {
        map([("alert", alert)])
            .with("expr", expression)
            .with("for", "1m")
            .with("labels", map([("severity", "warning")]))
            .with(
                "annotations",
                map([("summary", summary), ("runbook_url", runbook.clone())]),
            )
    };
    let late = runs.overdue_after.as_secs();
    let selector = format!("{{namespace=\"{space}\",cronjob=\"{name}\"}}");
    let jobs = format!("{{namespace=\"{space}\",job_name=~\"{name}-[0-9]+\"}}");
    let success = format!("max(kube_cronjob_status_last_successful_time{selector})");
    let rules = [
        alert(
            "TaskFailed",
            // Failed jobs are kept for a while. Only those after the last success count.
            format!(
                "max(kube_job_status_start_time{jobs} and on (job_name) kube_job_status_failed{jobs} > 0) > ({success} or vector(0))"
            ),
            format!("the last run of {name} failed"),
        ),
        alert(
            "TaskLate",
            // Before the first success, the time of creation counts.
            format!("time() - ({success} or max(kube_cronjob_created{selector})) > {late}"),
            format!("{name} has not succeeded for {{{{ $value | humanizeDuration }}}}"),
        ),
    ];
    let group = map([("name", Node::str(name.as_str())), ("rules", seq(rules))]);
    let object = group_head(API_VERSION, "PrometheusRule", plan, workload);
    Some(object.with("spec", map([("groups", seq([group]))])))
}

/// The ports of a workload that collectors scrape.
pub(super) fn scraped_ports<'p>(
    plan: &'p Plan,
    workload: &'p Workload,
) -> impl Iterator<Item = &'p PortName> {
    scrapes(plan, workload)
        .filter(|_| plan.collectors.is_some())
        .map(|scrape| &scrape.port)
}

fn scrapes<'p>(plan: &'p Plan, workload: &'p Workload) -> impl Iterator<Item = &'p Scrape> {
    let scrapes = plan.scrapes.iter();
    scrapes.filter(|scrape| scrape.group == workload.name)
}

/// How a job is scraped: once at each pod, or once for each member that a pod queries on request.
fn endpoints(plan: &Plan, workload: &Workload, scrape: &Scrape) -> Vec<Node> {
    let endpoint = |target: Option<String>, labels: Vec<Node>| {
        let given = scrape.parameters.iter().cloned();
        let target = target.map(|target| ("target", target));
        let parameters = given.chain(target);
        let parameters = parameters.map(|(name, value)| (name, seq([value])));
        let job = map([("targetLabel", "job"), ("replacement", scrape.job.as_str())]);
        let is_tls = is_tls(workload, &scrape.port);
        map([("port", scrape.port.as_ref())])
            .with_some("scheme", is_tls.then_some("https"))
            .with_some(
                "tlsConfig",
                is_tls.then(|| scrape_tls_config(plan, workload)),
            )
            .with("path", scrape.path)
            .with_non_empty("params", map(parameters))
            .with("relabelings", seq(std::iter::once(job).chain(labels)))
    };
    let from = |label: &str, replacement: String| {
        map([("sourceLabels", seq([label]))])
            .with("targetLabel", "instance")
            .with("replacement", replacement)
    };
    match &scrape.subject {
        ScrapeSubject::Itself if workload.is_per_host() => {
            let host = map([("sourceLabels", seq([HOST]))]).with("targetLabel", "host");
            let instance = from(HOST, format!("{}-$1", workload.name));
            vec![endpoint(None, vec![instance, host])]
        }
        ScrapeSubject::Itself => vec![endpoint(None, vec![from(POD_LABEL, "$1".to_owned())])],
        ScrapeSubject::Colocated(other) => {
            vec![endpoint(
                None,
                vec![from(POD_NUMBER_LABEL, format!("{other}-$1"))],
            )]
        }
        ScrapeSubject::Probed {
            group,
            port,
            scheme,
        } => {
            let queried = plan.workload(group).into_iter();
            let members = queried.flat_map(|queried| &queried.members);
            members
                .map(|member| {
                    let number = member.port(port).map_or(0, |port| port.get());
                    let address = member_address(plan.identity(), group, member);
                    let target = format!("{scheme}{address}:{number}");
                    let one = map([("sourceLabels", seq([POD_LABEL]))])
                        .with("regex", querying_pod(workload, member))
                        .with("action", "keep");
                    let instance = map([("targetLabel", "instance")])
                        .with("replacement", member.name.as_str());
                    endpoint(Some(target), vec![one, instance])
                })
                .collect()
        }
    }
}

/// The pod that queries a member: the one on its host, or the first.
fn querying_pod(workload: &Workload, queried: &Member) -> String {
    let mut members = workload.members.iter();
    let colocated = members.find(|member| member.host == queried.host);
    let asks = colocated.or_else(|| workload.members.first());
    asks.map_or_default(|member| pod_name(workload, member))
}
