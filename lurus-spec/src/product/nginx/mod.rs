//! Nginx at the edge of the cluster: it terminates TLS, and sends each request to a service of the cluster.
//!
//! An instance runs on each of its hosts, and all instances serve the same domain names. DNS or a
//! load balancer in front of them decides which instance a user reaches. The servers behind a route
//! are exactly the members of the route's endpoint.

mod access;
mod acme;
mod bare_path;
mod certificates;
mod check;
mod directives;
mod dns;
mod draining;
mod guarantees;
mod guards;
mod headers;
mod location;
mod logs;
mod lower;
mod monitoring;
mod operations;
mod parsed;
mod path_variants;
mod patterns;
mod policy;
mod routes;
mod serving;
mod sizes;
mod tokens;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use crate::component::{
    self, ChangedDefault, Cluster, Component, Declaration, Edge, EdgeOptions, Endpoint,
    EndpointRef, Group, Http, Lowering, Need, Reach, SecretDeclaration, ServedName, Survival,
    place, place_sidecars,
};
use crate::literal::{DomainName, Duration, Input, IpNetwork, Port, Size, Url};
use crate::localization::Words;
use crate::model::{Certificate, Described, Meta, Refused, Setting};
use crate::plan::{
    ClientAccess, Details, DriftCheck, Ingress, PlatformService, Procedure, Workload,
};
use crate::product::common::http::balancer::{self, HEALTH_PATH};
use crate::product::common::http::edge::AccessOptions;
use crate::product::common::probe;
use crate::report::Origin;

pub use crate::component::RoutePattern;
pub use crate::product::common::http::literals::{
    HeaderName, HeaderValue, LoginName, NginxDirective, Page,
};
pub use crate::product::common::http::route::{Route, RoutePath, VirtualHost};
pub use acme::RootCertificate;
pub(crate) use check::RULES;
pub(in crate::product) use policy::RouteAccess;

/// Nginx, an HTTP load balancer that terminates TLS. It redirects plain HTTP to HTTPS, does not
/// respond to requests for unknown domain names, and supports WebSockets and streaming.
#[derive(Component, Clone, Debug)]
#[component(kind = "nginx")]
pub struct Nginx {
    meta: Meta,
    /// A domain name that Nginx serves, and the routes for its requests.
    #[option(
        each = "serves",
        cost = "reload",
        plain,
        entrusted,
        call = r#".serves(VirtualHost::new("shop.example.com").route("/", web.http()))"#,
        values(VirtualHost, Route)
    )]
    virtual_hosts: Vec<Setting<VirtualHost>>,
    /// A certificate that the operator provides. Each domain name uses the first certificate that
    /// contains exactly this name, otherwise the first one with a matching wildcard.
    #[option(
        each = "certificate",
        cost = "recreate",
        plain,
        entrusted,
        call = r#".certificate(Certificate::new("shop").covers("*.example.com"))"#,
        values(Certificate)
    )]
    certificates: Vec<Setting<Certificate>>,
    /// A certificate that each instance on `hosts` orders and renews by ACME, from Let's Encrypt by default. With this you agree to the
    /// CA's terms of service. Until the first order has succeeded, it serves the provided certificate of that name, or a self-signed one.
    #[option(
        each = "acme",
        cost = "recreate",
        plain,
        entrusted,
        call = r#".acme(Certificate::new("shop").covers("shop.example.com"))"#,
        values(Certificate)
    )]
    acme: Vec<Setting<Certificate>>,
    /// The directory URL of another ACME CA, or of Let's Encrypt's staging environment.
    #[option(
        default = "Let's Encrypt",
        cost = "restart",
        entrusted,
        call = r#".acme_directory("https://ca.example.com/directory")"#
    )]
    acme_directory: Option<Setting<Url>>,
    /// The root certificate with which the HTTPS of a private ACME CA is verified, in PEM format.
    #[option(
        default = "the public CAs",
        cost = "restart",
        entrusted,
        call = r#".acme_root("-----BEGIN CERTIFICATE-----…")"#,
        once = "pass the certificates in one text"
    )]
    acme_root: Option<Setting<RootCertificate>>,
    /// Port on which the ACME clients answer the challenges that the instances pass on.
    #[option(
        default = "8082",
        cost = "recreate",
        entrusted,
        call = ".acme_port(8083)"
    )]
    acme_port: Option<Setting<Port>>,
    /// Port for HTTP, which redirects every request to HTTPS.
    #[option(default_value = "80", cost = "recreate", entrusted)]
    http_port: Option<Setting<Port>>,
    /// Port for HTTPS.
    #[option(default_value = "443", cost = "recreate", entrusted)]
    https_port: Option<Setting<Port>>,
    /// Port for the health check and statistics, used by monitoring.
    #[option(default_value = "8081", cost = "recreate")]
    status_port: Option<Setting<Port>>,
    /// Maximum size of a request body.
    #[option(default_value = "64MiB", cost = "reload")]
    max_body: Option<Setting<Size>>,
    /// Idle timeout: the longest pause within a request or a response, in seconds. A route can set
    /// its own.
    #[option(default_value = "600s", cost = "reload", entrusted)]
    timeout: Option<Setting<Duration>>,
    /// Drain time: how long in-flight requests may continue after a reload or a stop.
    #[option(default_value = "600s", cost = "recreate", entrusted)]
    drain: Option<Setting<Duration>>,
    /// How many upstream servers Nginx tries for one request.
    #[option(default_value = "2", cost = "reload", plain, entrusted)]
    tries: Option<Setting<u32>>,
    /// Maximum number of concurrent connections per worker process, to clients and upstream servers
    /// together.
    #[option(default_value = "8192", cost = "recreate", plain)]
    connections: Option<Setting<u32>>,
    /// Maximum number of concurrent requests from one client address. Further requests get a 429.
    /// A proxy in front of Nginx counts as one client, unless `.behind(…)` names it.
    #[option(
        default = "an eighth of the connections (1024)",
        cost = "reload",
        plain,
        call = ".client_requests(4096)"
    )]
    client_requests: Option<Setting<u32>>,
    /// How long browsers must use only HTTPS for these domain names (HSTS). This cannot be undone before the time is over.
    #[option(default = "no HSTS header is sent", cost = "reload", entrusted)]
    hsts: Option<Setting<Duration>>,
    /// An IPv4 or IPv6 network from which a CDN or a load balancer connects. Its `X-Forwarded-For` is trusted for
    /// the client's address, and its `X-Forwarded-Proto` for whether the client used HTTPS.
    #[option(
        each = "behind",
        default = "none",
        cost = "reload",
        entrusted,
        manual,
        call = r#".behind("198.51.100.0/24")"#
    )]
    proxies: Vec<Setting<IpNetwork>>,
    /// Whether the proxies of `.behind(…)` report the client's address with the PROXY protocol,
    /// version 1 or 2, as TCP load balancers do. Connections without it are then refused.
    #[option(
        default = "no",
        cost = "reload",
        needs = "callers",
        manual,
        entrusted,
        call = ".proxy_protocol()"
    )]
    proxy_protocol: Option<Setting<bool>>,
    /// Whether request headers with an underscore in their name reach the services. Many frameworks
    /// read `X_User` as `X-User`, so a client could forge a header that a directive of yours sets.
    #[option(
        default = "they are dropped",
        cost = "reload",
        manual,
        entrusted,
        call = ".underscores_in_headers()"
    )]
    underscores_in_headers: Option<Setting<bool>>,
    /// Whether it compresses text, such as HTML, scripts and JSON, with gzip. Streaming routes are left as they are.
    #[option(
        default = "no",
        cost = "reload",
        manual,
        entrusted,
        call = ".compress()"
    )]
    compress: Option<Setting<bool>>,
    /// Whether it buffers slow uploads and downloads on the host's disk, so that their size does not matter. `.buffer_in_memory()` uses
    /// 256MiB of its memory instead.
    /// A platform's own edge streams them instead.
    ///
    /// On disk, Nginx buffers up to 1 GiB of each response, and stops buffering when the disk is 90 % full and has less than 10 GiB free.
    /// In memory, it buffers at most 32 MiB of a response, and stops buffering responses when half of the 256 MiB is used. Either way, it
    /// resumes an hour after enough space has become free.
    #[option(
        default = "yes",
        cost = "recreate",
        manual,
        entrusted,
        call = ".buffer_on_disk()"
    )]
    buffer_on_disk: Option<Setting<bool>>,
    /// Size limit of each instance's access log. At the limit, its older half is deleted. `0B` turns it off.
    ///
    /// With `.buffer_in_memory()`, the log is in memory, and lost at a restart.
    #[option(
        default = "256MiB, or with `.buffer_in_memory()` a sixteenth of the memory for bodies (16MiB)",
        cost = "reload",
        call = r#".access_log("32MiB")"#
    )]
    access_log: Option<Setting<Size>>,
    /// Whether the access log has only the requests with a status of 500 or more.
    #[option(default = "no", cost = "reload", manual, call = ".log_errors_only()")]
    log_errors_only: Option<Setting<bool>>,
    /// Number of worker processes. The memory limit follows from it.
    #[option(
        default = "the cores of its smallest host, at most 4",
        cost = "recreate",
        plain,
        call = ".workers(8)"
    )]
    workers: Option<Setting<u32>>,
    /// A directive of your own in the `http` block. Nginx validates it before a rollout changes anything.
    #[option(
        each = "directive",
        cost = "reload",
        call = r#".directive("limit_req_zone $binary_remote_addr zone=logins:10m rate=5r/s;")"#
    )]
    directives: Vec<Setting<NginxDirective>>,
}

pub(in crate::product) const HTTP: &str = "http";
pub(in crate::product) const HTTPS: &str = "https";
const STATUS: &str = "status";
const METRICS: &str = "metrics";

/// The highest limit for one address that Nginx accepts.
const MAX_CLIENT_REQUESTS: u32 = 65_535;

/// Memory limit of an exporter, which stores no data.
const EXPORTER_MEMORY: Size = Size::mib(64);

#[lurus_macros::manual]
impl NginxRef {
    /// Health (`/healthz`) and statistics (`/stub_status`) of each instance.
    pub fn status(&self) -> EndpointRef {
        EndpointRef::new(self, STATUS)
    }
}

impl Nginx {
    /// Expects the PROXY protocol on the HTTP and HTTPS ports, from the proxies of `.behind(…)`.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn proxy_protocol(mut self) -> Self {
        self.proxy_protocol = Some(Setting::new(true, Origin::caller()));
        self
    }

    /// Passes on request headers with an underscore in their name, such as `api_access_token`.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn underscores_in_headers(mut self) -> Self {
        self.underscores_in_headers = Some(Setting::new(true, Origin::caller()));
        self
    }

    /// Compresses text with gzip.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn compress(mut self) -> Self {
        self.compress = Some(Setting::new(true, Origin::caller()));
        self
    }

    /// Buffers slow uploads and downloads on the host's disk, which is the default.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn buffer_on_disk(mut self) -> Self {
        self.buffer_on_disk = Some(Setting::new(true, Origin::caller()));
        self
    }

    /// Buffers slow uploads and downloads in its memory, where large ones may not fit.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn buffer_in_memory(mut self) -> Self {
        self.buffer_on_disk = Some(Setting::new(false, Origin::caller()));
        self
    }

    /// Trusts a CDN or a load balancer that connects from this IPv4 or IPv6 network to report the client's address and scheme.
    ///
    /// Default: none. Each call adds one. A change reloads the configuration.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn behind(mut self, proxies: impl Into<Input<IpNetwork>>) -> Self {
        let origin = Origin::caller();
        let network = self.meta.take("behind", proxies.into(), &origin);
        self.proxies
            .extend(network.map(|network| Setting::new(network, origin)));
        self
    }

    /// Logs only the requests with a status of 500 or more.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn log_errors_only(mut self) -> Self {
        self.log_errors_only = Some(Setting::new(true, Origin::caller()));
        self
    }

    /// Where it was told to pass on headers with underscores.
    pub(in crate::product) fn passes_underscores(&self) -> Option<&Origin> {
        self.underscores_in_headers.as_ref().map(|set| &set.origin)
    }

    fn access_options(&self) -> AccessOptions<'_> {
        AccessOptions {
            meta: &self.meta,
            proxies: &self.proxies,
            proxy_protocol: self.proxy_protocol.as_ref(),
        }
    }

    fn edge_options(&self) -> EdgeOptions {
        let hosts = self.virtual_hosts.iter().map(|host| &host.value);
        let redirects =
            hosts.filter_map(|host| Some((host.name.clone(), host.redirect.clone()?.value)));
        EdgeOptions {
            access: self.access_options().access(),
            sticky: balancer::sticky_endpoints(self.routes()),
            redirects: redirects.collect(),
        }
    }

    /// The users of basic authentication, each with its password.
    fn logins(&self) -> BTreeMap<&LoginName, SecretDeclaration> {
        let users = self
            .virtual_hosts
            .iter()
            .flat_map(|host| host.value.logins());
        let logins = users.map(|Setting { value: user, .. }| {
            let purpose = Words::new(
                format!("basic authentication, for the user {user}"),
                format!("基本认证，用户名 {user}"),
            );
            (
                user,
                SecretDeclaration::new(&self.meta, &format!("{user}-password"), purpose),
            )
        });
        logins.collect()
    }

    /// Routes of all virtual hosts, in the order of the description.
    pub(in crate::product) fn routes(&self) -> impl Iterator<Item = &Route> {
        self.virtual_hosts
            .iter()
            .flat_map(|host| &host.value.routes)
    }

    /// Whom the routes of each virtual host admit, in the order of the description.
    pub(in crate::product) fn route_access(&self) -> impl Iterator<Item = Vec<Vec<RouteAccess>>> {
        let hosts = self.virtual_hosts.iter();
        hosts.map(|host| routes::Routes::of(self, &host.value).access())
    }

    /// The virtual host that answers for a name: its own, or else the closest one that serves the names below it.
    fn host_for(&self, name: &DomainName) -> Option<&VirtualHost> {
        let hosts = self.virtual_hosts.iter().map(|host| &host.value);
        let matching = hosts.filter(|host| {
            let is_below = || name.as_str().ends_with(&format!(".{}", host.name));
            host.name == *name || (host.includes_subdomains && is_below())
        });
        matching.max_by_key(|host| host.name.as_str().len())
    }

    /// The provided and the ordered ones, as they were written: a change of their order would recreate the instances.
    fn all_certificates(&self) -> impl Iterator<Item = &Setting<Certificate>> {
        let (mut provided, mut ordered) = (
            self.certificates.iter().peekable(),
            self.acme.iter().peekable(),
        );
        std::iter::from_fn(move || match (provided.peek(), ordered.peek()) {
            (Some(one), Some(other)) if one.origin <= other.origin => provided.next(),
            (_, Some(_)) => ordered.next(),
            (_, None) => provided.next(),
        })
    }

    /// The certificate for all names of a virtual host.
    fn certificate_for(&self, host: &VirtualHost) -> Option<&Certificate> {
        let name = &host.name;
        let names = host.names();
        let has_all = |certificate: &&Certificate| {
            let mut below = names.iter().skip(1);
            below.all(|below| {
                certificate
                    .names
                    .iter()
                    .any(|covered| &covered.value == below)
            })
        };
        let certificates = || {
            self.all_certificates()
                .map(|set| &set.value)
                .filter(has_all)
        };
        let has_exact_name = |certificate: &&Certificate| {
            let mut names = certificate.names.iter();
            names.any(|covered| covered.value.as_str() == name.as_str())
        };
        certificates()
            .find(has_exact_name)
            .or_else(|| certificates().find(|certificate| certificate.is_for(name)))
    }

    /// The domain names for a platform that serves them itself, without Nginx. Names without a certificate are left out: a
    /// rule reports them.
    fn served_names(&self) -> Vec<ServedName> {
        let hosts = self.virtual_hosts.iter();
        hosts
            .filter_map(|host| {
                let routes = host.value.routes.iter();
                let routes = routes.map(|route| route.forwarded(self.idle_timeout(route)));
                Some(ServedName {
                    name: host.value.name.clone(),
                    certificate: self.certificate_for(&host.value)?.name.clone(),
                    routes: routes.collect(),
                    origin: host.origin.clone(),
                })
            })
            .collect()
    }

    /// The largest request body that Nginx accepts, and where that was set, or the origin of the component. Zero means no
    /// limit.
    pub(in crate::product) fn max_body_size(&self) -> (Size, Origin) {
        self.max_body_or_default().into_parts()
    }

    fn idle_timeout(&self, route: &Route) -> Setting<Duration> {
        route.idle_timeout(self.timeout.as_ref(), self.timeout_or_default().value)
    }

    fn max_client_requests(&self) -> u32 {
        let share = (self.connections_or_default().value / 8).clamp(1, MAX_CLIENT_REQUESTS);
        self.client_requests.as_ref().map_or(share, |set| set.value)
    }
}

impl Component for Nginx {
    fn declare(&self, site: &component::Site<'_>) -> Declaration {
        let meta = &self.meta;
        let name = &meta.name.value;
        let ports = [
            (HTTP, self.http_port_or_default()),
            (HTTPS, self.https_port_or_default()),
            (STATUS, self.status_port_or_default()),
        ]
        .map(|(name, port)| (name.into(), port.value, port.origin));
        let instances = Group {
            readiness: Some(probe(STATUS, HEALTH_PATH)),
            ..Group::new(
                name.clone(),
                place(meta, site, self.instance_memory(), &ports),
            )
        };
        let survival = Survival::any(
            Words::new("one Nginx", "任意一个 Nginx"),
            instances.member_names(),
        );
        let edge_options = self.edge_options();
        let ingress = edge_options.access.sources().into_iter().flat_map(|from| {
            [HTTP, HTTPS].map(|port| Ingress {
                group: name.clone(),
                port: port.into(),
                from: from.clone(),
            })
        });
        let needs = balancer::needs(name, self.routes());
        let mut declaration = Declaration {
            image: Some("nginx"),
            edge: Some(Edge {
                group: name.clone(),
                http: self.http_port_or_default().value,
                https: self.https_port_or_default().value,
                names: self.served_names(),
                tries: self.tries_or_default().value,
                drain: self.drain_or_default().value,
                hsts: self.hsts.as_ref().map(|set| set.value),
            }),
            endpoints: vec![Endpoint::new(
                STATUS,
                "http",
                name.clone(),
                STATUS,
                Reach::Each,
            )],
            wildcard_names: {
                let hosts = self.virtual_hosts.iter().map(|host| &host.value);
                hosts
                    .filter(|host| host.includes_subdomains)
                    .map(|host| host.name.clone())
                    .collect()
            },
            pins: needs.iter().map(|need| need.endpoint.clone()).collect(),
            needs,
            groups: vec![instances],
            ingress: ingress.collect(),
            edge_options,
            secrets: self.logins().into_values().collect(),
            survival: vec![survival],
            ..Declaration::default()
        };
        if site.monitored {
            let exporter = meta.derive("exporter");
            let origin = &meta.name.origin;
            let port = [(METRICS.into(), Port::constant(9113), origin.clone())];
            let hosts = meta.hosts().iter().copied();
            let members = place_sidecars(meta, site, &exporter, hosts, EXPORTER_MEMORY, &port);
            declaration.groups.push(Group {
                image: Some("nginx-exporter"),
                ..Group::new(exporter.clone(), members)
            });
            declaration.needs.push(Need {
                group: exporter.clone(),
                endpoint: self.reference().status(),
                origin: origin.clone(),
            });
            declaration.metrics = vec![monitoring::metrics(name, &exporter)];
            declaration.rule_groups = vec![monitoring::rules(name, site.exports_host_metrics)];
            declaration.dashboards = vec![monitoring::dashboard(name)];
        }
        acme::declare(self, site, &mut declaration);
        declaration
    }

    fn changed_defaults(&self, _cluster: &Cluster) -> Vec<ChangedDefault> {
        let of_guards = routes::changed_default(self).into_iter();
        of_guards.chain([sizes::BUFFER_DEFAULT_CHANGE]).collect()
    }

    fn differs_in_development(&self) -> bool {
        !self.acme.is_empty()
    }

    fn refused(&self) -> Vec<&Refused> {
        let of_hosts = self.virtual_hosts.iter().flat_map(|set| &set.value.refused);
        let of_certificates = self.all_certificates().flat_map(|set| &set.value.refused);
        let refused = self.meta.refused.iter();
        refused.chain(of_hosts).chain(of_certificates).collect()
    }

    fn http_role(&self) -> Http {
        let hosts = self.virtual_hosts.iter();
        Http {
            sites: hosts.map(|host| host.value.site()).collect(),
            compresses: self.compress.is_some(),
            acme: acme::delegated_certificates(self),
            ..Http::default()
        }
    }

    fn platform_service(&self) -> Option<PlatformService> {
        Some(PlatformService::Edge)
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        lower::lower(self, lowering)
    }

    fn lower_details(&self, lowering: &Lowering<'_>, details: &mut Details) {
        guarantees::describe(self, details);
        details.probes.extend(serving::probes(self, lowering));
    }

    fn operations(&self, lowering: &Lowering<'_>) -> Vec<Procedure> {
        operations::operations(self, lowering)
    }

    fn drift_checks(&self, lowering: &Lowering<'_>) -> Vec<DriftCheck> {
        draining::drift_checks(self, lowering)
    }

    fn client_access(&self, lowering: &Lowering<'_>) -> Vec<ClientAccess> {
        lower::client_access(self, lowering)
    }
}
