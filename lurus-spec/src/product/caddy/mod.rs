//! Caddy on the application hosts: a load balancer in front of the services of its own host.
//!
//! Each of its hosts runs one instance, and all instances serve the same paths. Caddy uses plain HTTP: the edge in front of it
//! terminates TLS. With a domain name it is the edge itself, on one host, and gets its certificates on its own. If a service has instances on every host of Caddy, each Caddy sends requests only to the instances on its own
//! host, so that a lost host takes its Caddy and its instances together. Otherwise Caddy sends requests to all instances.

mod check;
mod edge;
mod lower;
mod monitoring;
mod operations;
mod private_name;
mod requests;

#[cfg(test)]
mod tests;

use crate::component::{
    self, Component, Data, Declaration, EdgeOptions, Endpoint, EndpointRef, Group, Http, HttpSite,
    Lowering, OutboundConnection, Reach, Survival, Whereabouts, place,
};
use crate::literal::{DomainName, Duration, Input, IpNetwork, Port, Size};
use crate::localization::Words;
use crate::model::{Meta, Refused, Setting};
use crate::plan::{
    Access, Details, ExternalClients, Ingress, PlatformService, Procedure, Workload,
};
use crate::product::caddy::edge::Redirect;
use crate::product::common::http::balancer::{self, CHECK_INTERVAL, HEALTH_PATH};
use crate::product::common::http::edge::AccessOptions;
use crate::product::common::probe;
use crate::product::nginx::Route;
use crate::report::Origin;

pub(crate) use check::RULES;

/// Caddy, an HTTP load balancer in front of the services of a host. Each request goes to the
/// instance with the fewest in-flight requests. Streams and WebSockets are supported.
#[derive(Component, Clone, Debug)]
#[component(kind = "caddy")]
pub struct Caddy {
    meta: Meta,
    /// Paths that Caddy serves, and the service that gets the requests of each path.
    #[option(
        each = "with",
        cost = "reload",
        plain,
        entrusted,
        call = r#".with(Route::new("/", web.http()))"#,
        values(Route)
    )]
    routes: Vec<Setting<Route>>,
    /// A domain name that Caddy serves to everyone over HTTPS. It obtains the certificate from
    /// Let's Encrypt and renews it automatically. The name must resolve to its host, with ports 80
    /// and 443 reachable.
    #[option(each = "domain", cost = "recreate")]
    domains: Vec<Setting<DomainName>>,
    /// A further domain name, for which Caddy obtains a certificate too, and the name to which it
    /// redirects every request permanently.
    #[option(
        each = "redirect",
        default = "none",
        cost = "reload",
        manual,
        call = r#".redirect("www.shop.example.com", "shop.example.com")"#
    )]
    redirects: Vec<Setting<Redirect>>,
    /// Refuses requests whose path begins so, whatever the routes say. With a domain name, the path of a service's `.metrics(…)` is
    /// refused without this, unless a route has exactly that path.
    #[option(each = "deny", cost = "reload", entrusted, call = r#".deny("/admin")"#)]
    denied: Vec<Setting<crate::product::common::http::route::RoutePath>>,
    /// An IPv4 or IPv6 network from which a CDN or a load balancer connects to a Caddy with a domain name. Its
    /// `X-Forwarded-For` is trusted for the client's address, and its `X-Forwarded-Proto` for whether
    /// the client used HTTPS.
    #[option(
        each = "behind",
        default = "none",
        cost = "reload",
        manual,
        call = r#".behind("198.51.100.0/24")"#
    )]
    proxies: Vec<Setting<IpNetwork>>,
    /// Whether the proxies of `.behind(…)` report the client's address with the PROXY protocol,
    /// version 1 or 2, as TCP load balancers do.
    #[option(default = "no", cost = "reload", manual, call = ".proxy_protocol()")]
    proxy_protocol: Option<Setting<bool>>,
    /// Port for HTTP requests.
    #[option(default_value = "8080", cost = "recreate")]
    port: Option<Setting<Port>>,
    /// Port for health checks and metrics.
    #[option(default_value = "9180", cost = "recreate")]
    metrics_port: Option<Setting<Port>>,
    /// Maximum size of a request body. Must be at least the edge's limit.
    #[option(default_value = "64MiB", cost = "reload")]
    max_body: Option<Setting<Size>>,
    /// Idle timeout: the longest pause within a request or a response, in seconds. A route may set
    /// its own.
    #[option(default_value = "600s", cost = "reload", entrusted)]
    timeout: Option<Setting<Duration>>,
    /// Drain time: how long in-flight requests may take to finish when Caddy stops.
    #[option(default_value = "600s", cost = "recreate")]
    drain: Option<Setting<Duration>>,
    /// Whether the access log has only the requests with a status of 500 or more.
    #[option(default = "no", cost = "reload", manual, call = ".log_errors_only()")]
    log_errors_only: Option<Setting<bool>>,
}

const HTTP: &str = "http";
const METRICS: &str = "metrics";
/// The ports for everyone, if there are domain names. Let's Encrypt asks the first one whether a name is served here.
const PUBLIC_PORTS: [(&str, Port); 2] =
    [("web", Port::constant(80)), ("https", Port::constant(443))];

/// Seconds in which a server has to answer a readiness check.
const READINESS_TIMEOUT_SECS: u64 = 10;
/// Seconds in which a server has to accept a connection.
const CONNECT_TIMEOUT_SECS: u64 = 1;
/// Seconds without requests for a server that failed twice.
const FAIL_DURATION: u64 = 10;

#[lurus_macros::manual]
impl CaddyRef {
    /// The HTTP endpoint, which serves every route.
    pub fn http(&self) -> EndpointRef {
        EndpointRef::new(self, HTTP)
    }
}

impl Caddy {
    /// Redirects every request for `from` to the same path and query at `to`.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn redirect(
        mut self,
        from: impl Into<Input<DomainName>>,
        to: impl Into<Input<DomainName>>,
    ) -> Self {
        let origin = Origin::caller();
        let from = self.meta.take("redirect", from.into(), &origin);
        let to = self.meta.take("redirect", to.into(), &origin);
        if let (Some(from), Some(to)) = (from, to) {
            let to = Setting::new(to, origin.clone());
            self.redirects
                .push(Setting::new(Redirect { from, to }, origin));
        }
        self
    }

    /// Accepts the PROXY protocol from the proxies of `.behind(…)`.
    #[track_caller]
    #[must_use = "a setter returns the component that it changed"]
    pub fn proxy_protocol(mut self) -> Self {
        self.proxy_protocol = Some(Setting::new(true, Origin::caller()));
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

    fn access_options(&self) -> AccessOptions<'_> {
        AccessOptions {
            meta: &self.meta,
            proxies: &self.proxies,
            proxy_protocol: self.proxy_protocol.as_ref(),
        }
    }

    /// Who connects to its domain names. Without one it is not an edge, and `.open_to(…)` opens its HTTP port.
    fn access(&self) -> Access {
        match self.domains.is_empty() {
            true => Access::default(),
            false => self.access_options().access(),
        }
    }

    fn routes(&self) -> impl Iterator<Item = &Route> {
        self.routes.iter().map(|set| &set.value)
    }

    fn idle_timeout(&self, route: &Route) -> Setting<Duration> {
        route.idle_timeout(self.timeout.as_ref(), self.timeout_or_default().value)
    }

    /// The memory limit of an instance. It holds the program, which runs from memory, and the buffers of a few thousand requests.
    fn instance_memory(&self) -> Size {
        self.meta.memory_or(Size::mib(384))
    }

    fn site(&self, name: Option<&Setting<DomainName>>) -> HttpSite {
        HttpSite {
            name: name.map(|set| set.value.clone()),
            routes: self.routes().map(Route::http_route).collect(),
            denied_prefixes: self
                .denied
                .iter()
                .map(|set| set.value.to_string())
                .collect(),
            has_login: false,
            proxy_only_settings: Vec::new(),
        }
    }
}

impl Component for Caddy {
    fn declare(&self, site: &component::Site<'_>) -> Declaration {
        let meta = &self.meta;
        let name = &meta.name.value;
        let base_ports = [
            (HTTP, self.port_or_default()),
            (METRICS, self.metrics_port_or_default()),
        ]
        .map(|(name, port)| (name.into(), port.value, port.origin));
        let first_domain = self.domains.first();
        let open = first_domain.into_iter().flat_map(|first_domain| {
            PUBLIC_PORTS.map(|(name, port)| (name.into(), port, first_domain.origin.clone()))
        });
        let ports: Vec<_> = base_ports.into_iter().chain(open).collect();
        let access = self.access();
        // Let's Encrypt does not publish its addresses, so the port for its challenges stays open to everyone.
        let https = access
            .sources()
            .into_iter()
            .map(|from| (PUBLIC_PORTS[1].0, from));
        let openings = [(PUBLIC_PORTS[0].0, ExternalClients::Anyone)]
            .into_iter()
            .chain(https);
        let openings = openings.filter(|_| first_domain.is_some());
        let ingress = openings.map(|(port, from)| Ingress {
            group: name.clone(),
            port: port.into(),
            from,
        });
        let authority = first_domain.map(|_| OutboundConnection {
            group: name.clone(),
            to: Whereabouts::everywhere(),
            port: Port::constant(443),
        });
        let instances = Group {
            readiness: Some(probe(METRICS, HEALTH_PATH)),
            ..Group::new(
                name.clone(),
                place(meta, site, self.instance_memory(), &ports),
            )
        };
        let survival = Survival::any(
            Words::new("one Caddy", "任意一个 Caddy"),
            instances.member_names(),
        );
        let forwarded_routes = self
            .routes()
            .map(|route| route.forwarded(self.idle_timeout(route)));
        Declaration {
            image: Some("caddy"),
            endpoints: vec![Endpoint {
                forwarded_routes: forwarded_routes.collect(),
                ..Endpoint::new(HTTP, "http", name.clone(), HTTP, Reach::Any)
            }],
            needs: balancer::needs(name, self.routes()),
            groups: vec![instances],
            metrics: vec![monitoring::metrics(name)],
            rule_groups: vec![monitoring::rules(name)],
            dashboards: vec![monitoring::dashboard(name)],
            survival: vec![survival],
            ingress: ingress.collect(),
            edge_options: EdgeOptions {
                access,
                sticky: balancer::sticky_endpoints(self.routes()),
                ..EdgeOptions::default()
            },
            calls: authority.into_iter().collect(),
            ..Declaration::default()
        }
    }

    fn data(&self, _site: &component::Site<'_>) -> Option<Data> {
        self.domains.first()?;
        Some(Data::Expendable(Words::new(
            "Caddy obtains new certificates.",
            "Caddy 会重新获取证书。",
        )))
    }

    fn http_role(&self) -> Http {
        let names = self.domains.iter().map(Some).chain([None]);
        Http {
            sites: names.map(|name| self.site(name)).collect(),
            ..Http::default()
        }
    }

    fn platform_service(&self) -> Option<PlatformService> {
        Some(PlatformService::Edge)
    }

    fn refused(&self) -> Vec<&Refused> {
        let of_routes = self.routes().flat_map(|route| &route.refused);
        self.meta.refused.iter().chain(of_routes).collect()
    }

    fn lower(&self, lowering: &Lowering<'_>) -> Vec<Workload> {
        lower::lower(self, lowering)
    }

    fn lower_details(&self, _lowering: &Lowering<'_>, details: &mut Details) {
        self.access_options().describe(details);
    }

    fn operations(&self, lowering: &Lowering<'_>) -> Vec<Procedure> {
        operations::operations(self, lowering)
    }
}
