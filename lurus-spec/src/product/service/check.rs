//! Rules for application services.

use std::collections::BTreeMap;

use crate::component::{Check, Own, Part, Rule, Value, View, name_of};
use crate::literal::EnvName;
use crate::model::{Setting, Settings as _};
use crate::plan::{PortName, Text};
use crate::product::service::literal_address::LITERAL_ADDRESS;
use crate::product::service::public::PUBLIC;
use crate::product::service::volume::VOLUMES;
use crate::product::service::{MAX_REPLICAS, RedisClient, Service};
use crate::report::{Origin, Report, nearest};

/// The rules of services, by code.
pub(crate) const RULES: &[Rule] = &[
    PROTOCOL,
    UNIQUE_VARIABLES,
    PORTS,
    DISTINCT_PORTS,
    DRAIN,
    super::pools::POOLS,
    super::pools::OPTIONS,
    super::url::URLS,
    SCHEDULED_RUNS,
    super::container_check::MOUNTS,
    VOLUMES,
    LITERAL_ADDRESS,
    PUBLIC,
    super::migration::MIGRATION,
    super::shell_syntax::SHELL_SYNTAX,
    super::stop_signal::STOP_SIGNAL,
    super::command::SECRET_ARGUMENT,
    super::heap::HEAP,
    super::container_check::SETTINGS,
    super::container_check::HOST_ACCESS,
];

const PROTOCOL: Rule = Rule {
    code: "L1211",
    ensures: "Ensure a service connects to the kind of Redis that its client library supports.",
    explain: r#"A Redis Cluster and a single Redis use different protocols. A client for a single server sends every command to the one
address that it has. A node of a cluster answers most commands with `MOVED`, which such a client reports as an error. A
cluster client sends `CLUSTER SLOTS` first, which a single server refuses. Both mistakes only show up when the first
requests fail.

`.speaks(RedisClient::Single)` declares the kind of client. new-api has a client for a single server: its versions 0.6 and earlier
read `REDIS_CONN_STRING` as the URL of one server. Give it a Redis of its own, or leave the variable out if the service
works without Redis:

    let cache = cluster.add(Redis::new("cache").on(hosts.take(1)));
    cluster.add(Service::new("new-api", …).speaks(RedisClient::Single).env("REDIS_CONN_STRING", cache.url()));"#,
    source: "Redis Cluster specification, MOVED redirection; QuantumNous/new-api, common/redis.go: redis.ParseURL(REDIS_CONN_STRING)",
    check: Check::Described(check_protocol),
};

const UNIQUE_VARIABLES: Rule = Rule {
    code: "L1212",
    ensures: "Ensure each environment variable of a service is set only once.",
    explain: r"A variable has one value. If it were set twice, one of the two values would be dropped silently, and a reader of `spec/`
could not tell which one applies. `.env(…)` and `.secret(…)` set the same variables. Both override a line of `.env_file(…)`.

Remove one of the two settings.",
    source: "POSIX, environment variables: the behaviour is unspecified if two have the same name",
    check: Check::Described(check_unique_variables),
};

const PORTS: Rule = Rule {
    code: "L1214",
    ensures: "Ensure the ports of a service have different names, and its probes, metrics and variables refer to one of them.",
    explain: r#"A probe connects to the first port of the service, or to the one that `.at("admin")` names. Metrics are served on the first
port, or on the one that `.metrics_at("admin", "/metrics")` names. If the port does not exist, nothing is checked, and an instance that hangs keeps receiving requests. Of two ports with one name,
others find only the first.
`Own::port("http")` in a variable, a file or a command gives an instance its own port number, so that port has to exist too.

`.probe_with(ProbeTool::Wget)` and `ProbeTool::Curl` run the check of `.readiness(Check::http(…))` from inside the instance.
Without an HTTP readiness check they have nothing to run: write `ProbeTool::command([…])`, or leave `.probe_with` out."#,
    source: "the meaning of a probe",
    check: Check::Described(check_ports),
};

const DISTINCT_PORTS: Rule = Rule {
    code: "L1215",
    ensures: "Ensure all instances of a service on one host can listen on their ports.",
    explain: r#"The k-th instance on a host listens on the service's port plus k − 1. Instances share the network of their host. If two of
them listen on the same port, one serves and the other does not start. So pass each instance its port, in the
variable that the program reads:

    Service::new("gateway", …).replicas(2).port("http", port!(18100)).env("PORT", Own::port("http"))

A program that reads no such variable always listens on the same port. Declare that port with `.fixed_port(…)`. Each
instance then gets its own network, in which nothing else uses the port. Others reach the instances at `.port(…)` and the
numbers that follow:

    Service::new("api", …).replicas(2).port("http", port!(18000)).fixed_port("http", port!(8000))

A singleton has one instance, so `.replicas(2)` contradicts it. `.replicas(0)` is refused too: to remove a service, leave it
out of the cluster."#,
    source: "the meaning of a port: two processes cannot share a port of one host",
    check: Check::Described(check_distinct_ports),
};

const DRAIN: Rule = Rule {
    code: "L1216",
    ensures: "Warn if replacing an instance of a service cuts off long requests.",
    explain: r"A stopping instance may finish its in-flight requests for `.drain(…)`. A request may take up to
`.timeout(…)`. If the drain is shorter than the timeout, each rollout cuts off the longest requests. For streamed responses
these are the most expensive ones.

Leave `.drain` out: it defaults to the timeout.",
    source: "the meaning of a drain time",
    check: Check::Described(check_drain),
};

const SCHEDULED_RUNS: Rule = Rule {
    code: "L1218",
    ensures: "Ensure a service with a schedule has no settings that only apply to a service that always runs.",
    explain: r#"With `.schedule("03:00")` a service is a task: it starts, does its work and exits, once in the whole cluster. Between two
runs nothing listens, so ports, readiness and liveness checks and metrics of its own cannot work. A task also never has
several instances.

Leave these settings out. The result and the time of the last run are monitored without them. If the same program also has
to serve requests, describe it twice: once with a port, and once with a schedule."#,
    source: "the meaning of a task",
    check: Check::Described(check_scheduled_runs),
};

fn check_protocol(view: &View<'_>, report: &mut Report) {
    let declared = view.by_name();
    for (service, _) in view.all::<Service>() {
        let Some(client) = &service.speaks else {
            continue;
        };
        for need in service.needs() {
            let (name, store) = (name_of(service), &need.endpoint.component);
            let stated = declared.get(store);
            let endpoint = stated.and_then(|stated| stated.endpoint(&need.endpoint.endpoint));
            let (is, supports, help) = match (client.value, endpoint.map(|found| found.protocol)) {
                (RedisClient::Single, Some("redis-cluster")) => (
                    "a Redis Cluster",
                    "its client supports only a single server",
                    "add a single Redis with `cluster.add(Redis::new(…))`, and pass its `url()`",
                ),
                (RedisClient::Cluster, Some("redis")) => (
                    "a single Redis",
                    "its client supports only a cluster",
                    "pass the `addresses()` of a `RedisCluster`",
                ),
                (RedisClient::Single | RedisClient::Cluster, _) => continue,
            };
            report.push(
                PROTOCOL
                    .error(format!("`{name}` cannot use `{store}`, which is {is}"))
                    .primary(need.origin.clone(), format!("connects to {is}"))
                    .secondary(client.origin.clone(), supports)
                    .help(help),
            );
        }
    }
}

fn check_unique_variables(view: &View<'_>, report: &mut Report) {
    for (service, _) in view.all::<Service>() {
        let mut seen: BTreeMap<&EnvName, &Origin> = BTreeMap::new();
        for (variable, _, origin) in service.environment() {
            if let Some(first) = seen.insert(variable, origin) {
                report.push(
                    UNIQUE_VARIABLES
                        .error(format!(
                            "`{variable}` of `{}` is set twice",
                            name_of(service)
                        ))
                        .primary(origin.clone(), "the second time")
                        .primary(first.clone(), "the first time")
                        .help("remove one of the two settings"),
                );
            }
        }
    }
}

/// Options that only apply to a service that always runs.
const LONG_RUNNING_OPTIONS: [&str; 9] = [
    "migrate",
    "port",
    "replicas",
    "singleton",
    "readiness",
    "liveness",
    "probe_with",
    "metrics",
    "drain",
];

fn check_scheduled_runs(view: &View<'_>, report: &mut Report) {
    for (service, _) in view.all::<Service>() {
        let Some(schedule) = &service.schedule else {
            continue;
        };
        let mut ineffective = service.settings();
        ineffective.retain(|set| LONG_RUNNING_OPTIONS.contains(&set.option));
        if ineffective.is_empty() {
            continue;
        }
        let name = name_of(service);
        let mut finding = SCHEDULED_RUNS.error(format!(
            "`{name}` runs on a schedule but has settings for a service that always runs"
        ));
        for set in ineffective {
            let why = format!("`.{}` does not apply to a scheduled service", set.option);
            finding = finding.primary(set.origin, why);
        }
        let finding = finding.secondary(schedule.origin.clone(), "it exits after each run");
        report.push(finding.help(
            "remove these settings; if the program also has to serve requests, describe a second \
             service for that",
        ));
    }
}

fn check_ports(view: &View<'_>, report: &mut Report) {
    for (service, _) in view.all::<Service>() {
        let name = name_of(service);
        let has: Vec<&str> = service.ports.iter().map(|set| set.value.name).collect();
        for (before, Setting { value, origin }) in service.ports.iter().enumerate() {
            if has[..before].contains(&value.name) {
                report.push(
                    PORTS
                        .error(format!("`{name}` has two ports named `{}`", value.name))
                        .primary(origin.clone(), "others would not reach this one")
                        .help("give one of them another name, or remove it"),
                );
            }
        }
        let mut missing = |what: &str, wanted: Option<&str>, origin: &Origin| {
            if wanted.map_or(!has.is_empty(), |wanted| has.contains(&wanted)) {
                return;
            }
            let (title, label) = match wanted {
                Some(wanted) => (
                    format!("`{name}` has no port `{wanted}`"),
                    format!("{what} refers to this port"),
                ),
                None => (
                    format!("`{name}` has no port"),
                    format!("{what} needs a port"),
                ),
            };
            let finding = PORTS.error(title).primary(origin.clone(), label);
            let known = wanted.and_then(|wanted| nearest(wanted, has.iter().copied()));
            report.push(match known {
                Some(meant) => finding.help(format!("write `{meant}`")),
                None if !has.is_empty() => finding.help(format!(
                    "write `{}`, or add `.port(\"{}\", port!(…))`",
                    has[0],
                    wanted.unwrap_or("http")
                )),
                None => finding.help(format!(
                    "add `.port(\"{}\", port!(…))`",
                    wanted.unwrap_or("http")
                )),
            });
        };
        if let Some(check) = &service.readiness {
            missing("the readiness check", check.value.port, &check.origin);
        }
        if let Some(check) = &service.liveness {
            missing("the liveness check", check.value.port, &check.origin);
        }
        if let Some(metrics) = &service.metrics {
            missing("the metrics endpoint", metrics.value.port, &metrics.origin);
        }
        for Setting { value, origin } in &service.fixed_ports {
            missing("`.fixed_port`", Some(value.name), origin);
        }
        for Setting { value, origin } in &service.variables {
            for port in instance_ports(&value.value) {
                missing(
                    &format!("the variable `{}`", value.name),
                    Some(port),
                    origin,
                );
            }
        }
        for (value, origin) in service.file_values() {
            for port in instance_ports(value) {
                missing("a file", Some(port), origin);
            }
        }
        for (option, words, origin) in service.commands() {
            for port in words.iter().flat_map(instance_ports) {
                missing(&format!("`.{option}`"), Some(port), origin);
            }
        }
        if let Some(tool) = &service.probe_with {
            let ready = service.readiness.as_ref();
            let ready = ready.and_then(|set| set.value.probe(Some("http")));
            let anywhere = |port: &PortName| port.to_string();
            let timeout = service.probe_timeout_or_default().value;
            if tool
                .value
                .health(ready.as_ref(), timeout, anywhere, |_| Text::default())
                .is_none()
            {
                report.push(
                    PORTS.error(format!("`{name}` has no HTTP readiness check for {}", tool.value),
                    )
                    .primary(tool.origin.clone(), "runs the HTTP readiness check, which is missing")
                    .help("add `.readiness(Check::http(\"/readyz\"))`, or write `ProbeTool::command([…])`"),
                );
            }
        }
    }
}

/// Names of the ports whose own number a value gives to an instance.
fn instance_ports(value: &Value) -> impl Iterator<Item = &str> {
    value.parts().iter().filter_map(|part| {
        let Part::Own(Own::Port(port)) = part else {
            return None;
        };
        Some(port.as_ref())
    })
}

fn check_distinct_ports(view: &View<'_>, report: &mut Report) {
    for (service, declaration) in view.all::<Service>() {
        let name = name_of(service);
        if let Some(replicas) = &service.replicas {
            if replicas.value == 0 {
                report.push(
                    DISTINCT_PORTS
                        .error(format!("`{name}` has no instances"))
                        .primary(replicas.origin.clone(), "zero instances on each host")
                        .help("write `.replicas(1)`, or leave the service out of the cluster"),
                );
            }
            if replicas.value > MAX_REPLICAS {
                let title = format!("`{name}` has too many instances on each host");
                let why = format!("a host can have at most {MAX_REPLICAS}");
                let finding = DISTINCT_PORTS
                    .error(title)
                    .primary(replicas.origin.clone(), why);
                report
                    .push(finding.help("write a lower number, and name more hosts in `.on([…])`"));
            }
            if let (Some(singleton), 2..) = (&service.singleton, replicas.value) {
                let count = replicas.value;
                let one = "one instance in the whole cluster";
                let title =
                    format!("`{name}` is a singleton but has {count} instances on each host");
                report.push(
                    DISTINCT_PORTS
                        .error(title)
                        .primary(replicas.origin.clone(), "several instances on each host")
                        .primary(singleton.origin.clone(), one)
                        .help("remove one of the two settings"),
                );
                continue;
            }
        }
        let mut members = declaration.groups.iter().flat_map(|group| &group.members);
        let refused = members.find_map(|member| {
            let mut ports = member.ports.iter();
            ports.find_map(|port| Some((member, port, port.port.as_ref().err()?)))
        });
        if let Some((member, port, why)) = refused {
            let title = format!("`{}` has no valid `{}` port", member.name, port.name);
            let finding = DISTINCT_PORTS
                .error(title)
                .primary(port.origin.clone(), why.clone());
            report.push(finding.help("choose a lower port, or fewer instances on a host"));
        }
        for (value, origin) in service.located_values() {
            let passed_ports = instance_ports(value);
            let fixed = |passed_ports: &str| {
                let mut fixed = service.fixed_ports.iter();
                fixed.find(|set| set.value.name == passed_ports)
            };
            for port in passed_ports.filter_map(fixed) {
                let passes = "passes the port at which others reach the service";
                let listens = "the program always listens on this port";
                report.push(
                    DISTINCT_PORTS
                        .error(format!("`{name}` is given a port number that it ignores"))
                        .primary(origin.clone(), passes)
                        .primary(port.origin.clone(), listens)
                        .help("remove one of the two settings"),
                );
            }
        }
        let Some(replicas) = service.replicas.as_ref().filter(|set| set.value > 1) else {
            continue;
        };
        let unpassed_ports = service.ports.iter().filter(|set| {
            let mut passed_ports = service.startup_values().flat_map(instance_ports);
            service.fixed_port_number(set.value.name).is_none()
                && !passed_ports.any(|passed_ports| passed_ports == set.value.name)
        });
        for Setting { value, origin } in unpassed_ports {
            let (port, number) = (value.name, value.port);
            let second = "the second instance on a host would listen on the port of the first";
            report.push(
                DISTINCT_PORTS
                    .error(format!(
                        "instances of `{name}` on one host would all use the same `{port}` port"
                    ))
                    .primary(replicas.origin.clone(), second)
                    .secondary(origin.clone(), "the port of the first instance on a host")
                    .help(format!(
                        "add `.env(\"PORT\", Own::port(\"{port}\"))`, with the variable that the \
                         program reads; if it reads none, add `.fixed_port(\"{port}\", {number})`"
                    )),
            );
        }
    }
}

fn check_drain(view: &View<'_>, report: &mut Report) {
    for (service, _) in view.all::<Service>() {
        let (longest, timeout_origin) = service.request_timeout();
        let Some(drain) = service.drain.as_ref().filter(|set| set.value < longest) else {
            continue;
        };
        let name = name_of(service);
        let ends = format!("the drain ends after {}", drain.value);
        report.push(
            DRAIN
                .warning(format!("stopping `{name}` cuts off long requests"))
                .primary(drain.origin.clone(), ends)
                .secondary(timeout_origin, format!("a request may take {longest}"))
                .help("leave `.drain` out, or lower `.timeout`"),
        );
    }
}
