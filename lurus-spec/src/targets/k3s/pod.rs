//! The pods of a group: one template for all of them.
//!
//! In: a workload, and the values of its symbols. Out: the template of its pods and the data of its ConfigMap. All restrictions
//! of pods are set here.

use std::collections::{BTreeMap, BTreeSet};

use crate::file_tree::{TextImpact, digest};
use crate::literal::{Duration, EnvName};
use crate::plan::{ConfigDir, Container, Kind, Member, Text, Workload};
use crate::targets::client_auth::{CLIENT_AUTH, client_auth};
use crate::targets::k3s::address::{is_deployment, pod_name};
use crate::targets::k3s::directory::{Directory, directory};
use crate::targets::k3s::election;
use crate::targets::k3s::fields::{
    CPU_REQUEST, HOST_LABEL, MEMBER_LABEL, SECRETS, ZONE_LABEL, host_selector, pod_ports,
    resources, restricted_security_context, run_as_ids, whole_seconds,
};
use crate::targets::k3s::metadata::{labels, selector};
use crate::targets::k3s::part::{PART_LABEL, PodSet};
use crate::targets::k3s::symbols::{POD_NAME_VARIABLE, Reference, SymbolResolver, Templated};
use crate::yaml::{Node, map, seq};

/// The template of the pods of a workload, with the values that are computed once for it.
pub(super) struct Template<'a> {
    pub(super) resolver: &'a SymbolResolver<'a>,
    pub(super) workload: &'a Workload,
    /// The members whose pods have this template.
    pub(super) pod_set: PodSet,
    /// The data of the ConfigMap.
    pub(super) data: BTreeMap<String, String>,
    pub(super) directories: Vec<Directory<'a>>,
    /// Whether the pod runs the migration of the workload.
    pub(super) is_migration: bool,
}

impl<'a> Template<'a> {
    pub(super) fn of(
        resolver: &'a SymbolResolver<'a>,
        workload: &'a Workload,
        pod_set: PodSet,
    ) -> Self {
        let mut data = BTreeMap::new();
        let mut directories = Vec::new();
        let read = |dir: &&ConfigDir| dir.files.iter().any(|file| !file.for_tools);
        for dir in workload.config.iter().filter(read) {
            directories.push(directory(resolver, workload, dir, &mut data));
        }
        Self {
            resolver,
            workload,
            pod_set,
            data,
            directories,
            is_migration: false,
        }
    }

    /// The cost of changing each file of the group, by its key in the ConfigMap.
    pub(super) fn impacts(&self) -> BTreeMap<String, TextImpact> {
        let impacts = |directory: &Directory<'_>| directory.impacts(self.workload);
        self.directories.iter().flat_map(impacts).collect()
    }

    pub(super) fn settings(&self) -> &'a Container {
        &self.workload.container
    }

    pub(super) fn members(&self) -> &'a [Member] {
        self.pod_set.members(self.workload)
    }

    /// The pod name of a first member that has its own template: no StatefulSet names its pod.
    fn explicit_pod_name(&self) -> Option<String> {
        let member = self.members().first()?;
        (self.pod_set == PodSet::First).then(|| pod_name(self.workload, member))
    }

    /// The `template` of the controller that keeps the pods running.
    pub(super) fn node(&self) -> Node {
        let identity = self.resolver.plan.identity();
        let marks = self.workload.election.iter();
        let marks = marks.flat_map(|election| election::election_labels(identity, election));
        let serves = self
            .workload
            .tls
            .iter()
            .any(|tls| tls.server_certificate.is_some());
        let state = self.resolver.plan.encryption(&self.workload.component);
        let labels = labels(self.resolver.plan, self.workload)
            .with_some(
                identity.kubernetes_label("encryption"),
                serves.then(|| state.as_str()),
            )
            .with_some(
                identity.kubernetes_label(CLIENT_AUTH),
                client_auth(self.resolver.plan, self.workload),
            )
            .with_some(identity.kubernetes_label(PART_LABEL), self.pod_set.label())
            .with_some(
                identity.kubernetes_label(MEMBER_LABEL),
                self.explicit_pod_name(),
            );
        let labels = marks.fold(labels, |labels, (key, mark)| labels.with(key, mark));
        // A changed file changes the template, and a changed template recreates the pods, one after the other.
        let digest = (!self.data.is_empty()).then(|| self.digest());
        // So does another recipe, whose image keeps its name.
        let dockerfile = self.workload.build.as_ref();
        let dockerfile = dockerfile.map(|build| short_digest(&build.dockerfile));
        let digests = [("config", digest), ("recipe", dockerfile)].into_iter();
        let digests =
            digests.filter_map(|(name, digest)| Some((identity.kubernetes_label(name), digest?)));
        let metadata = map([("labels", labels)]).with_non_empty("annotations", map(digests));
        map([("metadata", metadata), ("spec", self.spec())])
    }

    /// The digest of every file of the group.
    fn digest(&self) -> String {
        let mut all = String::new();
        for (key, text) in &self.data {
            all += &format!("{key} {}\n", text.len());
            all += text;
            all.push('\n');
        }
        short_digest(&all)
    }

    pub(super) fn spec(&self) -> Node {
        let workload = self.workload;
        let draining = self.drain_duration().map_or(0, |time| time.as_millis());
        let grace = whole_seconds(Duration::millis(workload.stop.grace.as_millis() + draining));
        let of_hosts = workload.is_per_host();
        // Every name is written in full, so it is looked up as it is, and not first below the domains of the namespace.
        let names = || map([("options", seq([env_with_value("ndots", "2")]))]);
        let tolerate_all = || seq([map([("operator", "Exists")])]);
        let account = match self.is_migration {
            true => super::address::migration_object_name(workload),
            false => workload.name.to_string(),
        };
        let first = [
            self.secrets_init_container(),
            self.migration_gate(),
            self.wrapper(),
        ];
        let restart = match workload.kind {
            Kind::Service => None,
            Kind::Task { .. } if !self.is_migration => Some("OnFailure"),
            Kind::Task { .. } | Kind::Scheduled(_) => Some("Never"),
        };
        Node::empty_map()
            // With both settings, others find the pod by this name, like a pod of a StatefulSet.
            .with_some("hostname", self.explicit_pod_name())
            .with_some(
                "subdomain",
                self.explicit_pod_name().map(|_| workload.name.to_string()),
            )
            .with("serviceAccountName", account)
            // Only members of an election use the Kubernetes API, so only they get a token.
            .with("automountServiceAccountToken", workload.election.is_some())
            // Otherwise Kubernetes sets variables for every Service of the namespace, which could override settings with the
            // same name.
            .with("enableServiceLinks", false)
            .with_some("restartPolicy", restart)
            // The pause process of the pod then reaps zombie processes.
            .with_some("shareProcessNamespace", workload.init.then_some(true))
            .with("terminationGracePeriodSeconds", grace)
            .with("securityContext", self.security_context())
            // Per-host agents use the host's network: they read its metrics and are scraped at its address.
            .with_some("hostNetwork", of_hosts.then_some(true))
            .with_some("dnsConfig", (!of_hosts).then(names))
            // Per-host agents also run on hosts that accept no other pods, so that these are still monitored.
            .with_some("tolerations", of_hosts.then(tolerate_all))
            .with_non_empty("affinity", self.affinity())
            .with_non_empty("topologySpreadConstraints", self.spread_constraints())
            .with_non_empty("initContainers", seq(first.into_iter().flatten()))
            .with("containers", seq([self.container()]))
            .with_non_empty("volumes", self.volumes())
    }

    /// The rights of all processes in a pod. If the description sets no user, the image decides. It then has to name a numeric
    /// user that is not root: Kubernetes does not start the program otherwise.
    fn security_context(&self) -> Node {
        let user = run_as_ids(self.workload);
        let sysctls = self.workload.kernel.iter();
        let sysctls = sysctls.map(|setting| env_with_value(setting.key, &setting.value));
        Node::empty_map()
            .with("runAsNonRoot", true)
            .with_some("runAsUser", user.map(|(user, _)| user))
            .with_some("runAsGroup", user.map(|(_, group)| group))
            .with_non_empty(
                "supplementalGroups",
                seq(self.settings().groups.iter().copied()),
            )
            .with_some("fsGroup", user.map(|(_, group)| group))
            .with_some("fsGroupChangePolicy", user.map(|_| "OnRootMismatch"))
            .with("seccompProfile", map([("type", "RuntimeDefault")]))
            .with_non_empty("sysctls", seq(sysctls))
    }

    /// Pods run only on the hosts of their group. If a StatefulSet has one member on each host, two never share a host.
    fn affinity(&self) -> Node {
        let members = self.workload.members.iter();
        let hosts: BTreeSet<&str> = members.map(|member| member.host.as_str()).collect();
        if self.workload.kind != Kind::Service {
            return Node::empty_map();
        }
        let alone = !self.workload.is_per_host()
            && !is_deployment(self.resolver.plan, self.workload)
            && hosts.len() == self.workload.members.len()
            && hosts.len() > 1;
        let host_terms = host_selector(hosts);
        let selector = selector(self.resolver.plan, &self.workload.name);
        let anti_affinity = seq([map([
            ("labelSelector", selector),
            ("topologyKey", Node::str(HOST_LABEL)),
        ])]);
        let required = "requiredDuringSchedulingIgnoredDuringExecution";
        map([("nodeAffinity", map([(required, host_terms)]))]).with_some(
            "podAntiAffinity",
            alone.then(|| map([(required, anti_affinity)])),
        )
    }

    /// Members without data are spread evenly; members with data run where their volumes are.
    fn spread_constraints(&self) -> Node {
        let workload = self.workload;
        let hosts: BTreeSet<_> = workload.members.iter().map(|member| &member.host).collect();
        let is_deployment = is_deployment(self.resolver.plan, workload);
        let shares_hosts = is_deployment || workload.members.len() > hosts.len();
        let inventory = &self.resolver.plan.inventory;
        let zones: BTreeSet<_> = hosts
            .iter()
            .filter_map(|host| inventory.host_named(host)?.zone.as_ref())
            .collect();
        let spread = |key: &str, when_unsatisfiable: &str| {
            map([("maxSkew", 1)])
                .with("topologyKey", key)
                .with("whenUnsatisfiable", when_unsatisfiable)
                // A lost host does not count, so that its pods may run on the others.
                .with("nodeTaintsPolicy", "Honor")
                .with(
                    "labelSelector",
                    selector(self.resolver.plan, &workload.name),
                )
                // Each release is spread by itself, wherever the pods of the last one still are.
                .with_some(
                    "matchLabelKeys",
                    is_deployment.then(|| seq(["pod-template-hash"])),
                )
        };
        if !workload.volumes.is_empty() || workload.is_per_host() || workload.kind != Kind::Service
        {
            return Node::Seq(Vec::new());
        }
        let by_host = shares_hosts.then(|| spread(HOST_LABEL, "DoNotSchedule"));
        let by_zone = (zones.len() > 1).then(|| spread(ZONE_LABEL, "ScheduleAnyway"));
        seq(by_host.into_iter().chain(by_zone))
    }

    fn container(&self) -> Node {
        let workload = self.workload;
        let ports = pod_ports(workload).map(|(port, name, protocol)| {
            map([("name", name)])
                .with("containerPort", port.port)
                .with_some("protocol", protocol)
        });
        let arguments = workload.command.iter();
        let arguments = arguments.map(|text| self.templated(text).text);
        let processor = match workload.volumes.is_empty() {
            true => CPU_REQUEST,
            false => STORE_CPU_REQUEST,
        };
        let settings = self.settings();
        let entrypoint = match self.is_migration {
            true => &settings.migration_entrypoint,
            false => &settings.entrypoint,
        };
        let args = [&entrypoint[..], &workload.command[..]].concat();
        let entrypoint = match &entrypoint[..] {
            [] => seq(workload.program),
            args => seq(args.iter().map(|word| self.templated(word).text)),
        };
        let pull_policy = match self.resolver.plan.may_pull(workload) {
            true => "IfNotPresent",
            false => "Never",
        };
        Node::empty_map()
            .with("name", workload.name.to_string())
            .with("image", workload.image.to_string())
            .with("imagePullPolicy", pull_policy)
            .with_non_empty("command", entrypoint)
            .with_non_empty("args", seq(arguments))
            .with_non_empty("env", self.environment(&args, &workload.env))
            .with_non_empty("ports", seq(ports))
            .with("resources", resources(workload.resources.memory, processor))
            .with_some("startupProbe", self.startup_probe())
            .with_some(
                "livenessProbe",
                self.liveness_probe().or_else(|| self.timeout_probe()),
            )
            .with_some("readinessProbe", self.readiness_probe())
            .with_some("lifecycle", self.lifecycle())
            .with(
                "securityContext",
                restricted_security_context(
                    workload.read_only,
                    settings.capabilities.iter().copied(),
                ),
            )
            .with_non_empty("volumeMounts", self.mounts())
    }

    fn templated(&self, text: &Text) -> Templated {
        self.resolver
            .templated(self.workload, self.members(), text)
            .expect("a checked plan says the same to all members of a part")
    }

    /// The variables of a container with this command. Those that others refer to come first: Kubernetes reads them in this order.
    pub(super) fn environment(&self, command: &[Text], env: &BTreeMap<EnvName, Text>) -> Node {
        let identity = self.resolver.plan.identity();
        let mut refers = BTreeSet::new();
        let mut own = Vec::new();
        for text in command {
            refers.extend(self.templated(text).references);
        }
        for (name, text) in env {
            let templated = self.templated(text);
            let alone = templated.references.first().filter(|reference| {
                templated.references.len() == 1
                    && templated.text == format!("$({})", reference.variable(identity))
            });
            match alone {
                Some(Reference::Secret(key)) => own.push(env_from_secret(name.as_str(), key)),
                Some(Reference::Field(..)) | None => {
                    own.push(env_with_value(name.as_str(), &templated.text));
                    refers.extend(templated.references);
                }
            }
        }
        let own_name = format!("{}{POD_NAME_VARIABLE}", identity.reserved_env_prefix());
        let mut known = None;
        if self
            .directories
            .iter()
            .any(|directory| directory.is_per_member)
        {
            known = self
                .explicit_pod_name()
                .map(|name| env_with_value(&own_name, &name));
            if known.is_none() {
                let (variable, field) = self.folder_variable();
                refers.insert(Reference::Field(variable, field.to_owned()));
            }
        }
        let referred = refers.iter().map(|reference| match reference {
            Reference::Secret(key) => env_from_secret(&reference.variable(identity), key),
            Reference::Field(_, path) => {
                let field = map([("fieldRef", map([("fieldPath", path.as_str())]))]);
                map([("name", reference.variable(identity))]).with("valueFrom", field)
            }
        });
        seq(known.into_iter().chain(referred).chain(own))
    }

    /// How long an instance keeps running after its pod is deleted: until the edge and all nodes know that it is no endpoint any more,
    /// and its requests have ended. `None` if no other instance would take the new ones.
    fn drain_duration(&self) -> Option<Duration> {
        const PROPAGATION_DELAY: Duration = Duration::secs(5);
        // Kubernetes cannot tell when the last request has ended, so every pod waits this long.
        const MAX_DRAIN_DURATION: Duration = Duration::secs(60);
        let workload = self.workload;
        let requests = workload.stop.needed.min(MAX_DRAIN_DURATION);
        let is_served = workload.gate.is_some() && workload.stop.signal.is_none();
        (is_served && (workload.members.len() > 1 || is_deployment(self.resolver.plan, workload)))
            .then(|| Duration::millis(PROPAGATION_DELAY.as_millis() + requests.as_millis()))
    }

    /// Sends the workload's own stop signal and waits until the program has ended. Only then does the signal of the image
    /// follow.
    fn lifecycle(&self) -> Option<Node> {
        if let Some(time) = self.drain_duration() {
            // The kubelet sleeps, so the image needs no shell.
            let sleep = map([("sleep", map([("seconds", whole_seconds(time))]))]);
            return Some(map([("preStop", sleep)]));
        }
        let signal = self.workload.stop.signal?.trim_start_matches("SIG");
        let wait = format!("kill -s {signal} 1; while kill -0 1; do sleep 1; done");
        let command = map([("command", seq(["sh", "-c", wait.as_str()]))]);
        Some(map([("preStop", map([("exec", command)]))]))
    }
}

/// The same for a member with data. Without it, a database would have no more than an exporter.
const STORE_CPU_REQUEST: &str = "100m";

fn env_from_secret(name: &str, key: &str) -> Node {
    let reference = map([("name", SECRETS), ("key", key)]);
    map([("name", name)]).with("valueFrom", map([("secretKeyRef", reference)]))
}

/// A setting with a text as its value.
fn env_with_value(name: &str, value: &str) -> Node {
    map([("name", name), ("value", value)])
}

fn short_digest(text: &str) -> String {
    digest(text.as_bytes())[..16].to_owned()
}
