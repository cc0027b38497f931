//! The probes with which Kubernetes checks that a pod works.
//!
//! In: the health check of a workload, and its check over the network. Out: probes.

use crate::literal::Duration;
use crate::plan::{Ask, Health, Kind, Probe};
use crate::targets::k3s::fields::{int, whole_seconds};
use crate::targets::k3s::pod::Template;
use crate::targets::k3s::tls::is_tls;
use crate::yaml::{Node, map, seq};

/// How long a member may fail to answer, for example while it waits for a slow disk. A restart would cost more.
const LIVENESS_TIMEOUT: Duration = Duration::secs(60);
/// How long a member may take until its first answer. A member that reads a large volume is slow, not stuck, and would never
/// finish if it were restarted meanwhile.
const STARTUP_TIMEOUT: Duration = Duration::secs(15 * 60);
/// How long one run of a setup may take, as on hosts.
const SETUP_TIMEOUT: Duration = Duration::secs(120);

impl Template<'_> {
    /// The readiness probe: over the network if possible, otherwise a command inside the pod.
    pub(super) fn readiness_probe(&self) -> Option<Node> {
        if self.workload.kind != Kind::Service {
            return None;
        }
        let ask = match (&self.workload.readiness, &self.workload.health) {
            (Some(probe), health) => {
                // A program accepts connections while it still loads its data. Only its health check shows that it is not
                // ready.
                let exec_check = health.iter().filter(|_| probe.check == Ask::Tcp);
                let exec_check = exec_check
                    .filter_map(|health| self.exec_health_check(health))
                    .next();
                exec_check.unwrap_or_else(|| self.network_probe(probe))
            }
            (None, Some(health)) => self
                .exec_health_check(health)
                .expect("a checked plan asks all members of a group the same"),
            // Only the port of the program is known.
            (None, None) => {
                let mut ports = self.workload.members.first()?.ports.iter();
                // An application may use such a port for UDP alone.
                let first =
                    ports.find(|port| !(port.has_udp && self.settings().has_unknown_image))?;
                self.network_probe(&Probe {
                    port: first.name.clone(),
                    check: Ask::Tcp,
                })
            }
        };
        Some(self.probe_with_timing(ask, Duration::secs(0)))
    }

    /// The liveness probe: whether a member has to be restarted. Clients switch to its peers long before that.
    pub(super) fn liveness_probe(&self) -> Option<Node> {
        let probe = self.workload.liveness.as_ref()?;
        // A setup takes the startup probe, and may succeed before the program answers.
        let delay = self
            .setup_probe()
            .map(|_| whole_seconds(self.startup_timeout()));
        let live = self.probe_with_timing(self.network_probe(probe), LIVENESS_TIMEOUT);
        Some(live.with_some("initialDelaySeconds", delay))
    }

    /// A probe that kills a migration at its timeout. A Job's deadline would include the wait for the stores, and delete the log.
    pub(super) fn timeout_probe(&self) -> Option<Node> {
        let migration = self
            .workload
            .migration
            .as_ref()
            .filter(|_| self.is_migration)?;
        let closed = map([("tcpSocket", map([("port", 1)]))])
            .with("initialDelaySeconds", int(migration.seconds()))
            .with("periodSeconds", 1)
            .with("failureThreshold", 1);
        Some(closed)
    }

    /// The startup probe: until it succeeds once, the pod gets no requests, and the liveness probe does not run.
    pub(super) fn startup_probe(&self) -> Option<Node> {
        self.setup_probe()
            .or_else(|| self.catch_up_probe())
            .or_else(|| {
                let probe = self.workload.liveness.as_ref()?;
                Some(self.probe_with_timing(self.network_probe(probe), self.startup_timeout()))
            })
    }

    /// Keeps a StatefulSet from stopping the next member while this one lags. In a readiness probe, lag would take it from its clients.
    fn catch_up_probe(&self) -> Option<Node> {
        const PERIOD: u64 = 5;
        let args = self.workload.internal.startup_check.as_ref()?;
        let args = args.iter().map(|text| {
            self.resolver
                .resolve_probe_arg(self.workload, self.members(), text)
        });
        let command = seq(args.collect::<Option<Vec<String>>>()?);
        let probe = map([("exec", map([("command", command)]))])
            .with("periodSeconds", int(PERIOD))
            .with("timeoutSeconds", 60)
            .with(
                "failureThreshold",
                int(self.startup_timeout().as_secs() / PERIOD),
            );
        Some(probe)
    }

    fn startup_timeout(&self) -> Duration {
        let described = self.workload.start_timeout.unwrap_or(STARTUP_TIMEOUT);
        described.max(STARTUP_TIMEOUT)
    }

    /// The setup of a service, as a probe.
    fn setup_probe(&self) -> Option<Node> {
        const PERIOD: u64 = 5;
        let args = &self.settings().setup;
        (!args.is_empty() && !self.is_migration).then(|| {
            let command = seq(args.iter().map(|word| {
                let word = self
                    .resolver
                    .resolve_probe_arg(self.workload, self.members(), word);
                word.expect("a checked plan has the same setup for all members of a part")
            }));
            let failures = self.startup_timeout().as_secs() / PERIOD;
            map([("exec", map([("command", command)]))])
                .with("periodSeconds", int(PERIOD))
                .with("timeoutSeconds", whole_seconds(SETUP_TIMEOUT))
                .with("failureThreshold", int(failures))
        })
    }

    /// A probe with the times of the member's health, which fails for good after `allowed` at the earliest.
    fn probe_with_timing(&self, ask: Node, allowed: Duration) -> Node {
        let (interval, timeout, retries) = match &self.workload.health {
            Some(health) => (health.interval, health.timeout, health.retries),
            None => (Duration::secs(5), Duration::secs(5), 3),
        };
        let interval = interval.as_secs().max(1);
        let failures = allowed.as_secs().div_ceil(interval) + u64::from(retries.max(1));
        ask.with("periodSeconds", int(interval))
            .with("timeoutSeconds", whole_seconds(timeout))
            .with("failureThreshold", int(failures))
    }

    /// The health check of a member, as a command inside its pod; `None` if the command differs between members.
    fn exec_health_check(&self, health: &Health) -> Option<Node> {
        let args = health.command.iter();
        let args = args.map(|text| {
            self.resolver
                .resolve_probe_arg(self.workload, self.members(), text)
        });
        let args: Option<Vec<String>> = args.collect();
        Some(map([("exec", map([("command", seq(args?))]))]))
    }

    /// A probe over the network. Kubernetes verifies no certificate in it.
    fn network_probe(&self, probe: &Probe) -> Node {
        let port = ("port", Node::str(probe.port.as_ref()));
        match &probe.check {
            Ask::Http(path) => {
                let scheme = is_tls(self.workload, &probe.port).then_some("HTTPS");
                let get = map([("path", Node::str(path.as_str())), port]);
                let headers = &self.workload.internal.probe_headers;
                let each = headers
                    .iter()
                    .map(|(name, value)| map([("name", name.as_str()), ("value", value)]));
                let get = get.with_some("httpHeaders", (!headers.is_empty()).then(|| seq(each)));
                map([("httpGet", get.with_some("scheme", scheme))])
            }
            Ask::Tcp => map([("tcpSocket", map([port]))]),
        }
    }
}
