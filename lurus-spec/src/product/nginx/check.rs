//! Nginx's rules.

use std::collections::BTreeMap;

use crate::component::{Check, Rule, View};
use crate::literal::DomainName;
use crate::localization::format_list;
use crate::model::Setting;
use crate::product::common::http::balancer::{self, BalancerRoute};
use crate::product::common::http::edge;
use crate::product::nginx::{Nginx, VirtualHost};
use crate::report::Report;

/// The rules of this product, by code.
pub(crate) const RULES: &[Rule] = &[
    HTTP_PROTOCOL,
    UNIQUE_ROUTES,
    IDLE_TIMEOUT,
    CERTIFICATE_COVERAGE,
    HAS_CERTIFICATE,
    NO_ROUTES,
    CAPACITY,
    PROXIES,
    REDIRECTS,
    STICKY,
    super::directives::duplicates::DUPLICATE_DIRECTIVE,
    super::directives::routing::SHADOWED_ROUTE,
    super::directives::routing::BYPASS,
    super::directives::duplicates::LITERAL_HEADER_VALUE,
    super::logs::SAFE_LOGGING,
    super::directives::protection::EFFECTIVE_GUARDS,
    super::acme::ISSUABLE,
    super::patterns::PATTERN_GUARDS,
    super::directives::upstreams::UPSTREAM_EXISTS,
];

const HTTP_PROTOCOL: Rule = Rule {
    code: "L1230",
    ensures: "Ensure every route points to an HTTP endpoint.",
    explain: balancer::HTTP_PROTOCOL_HELP,
    source: "ngx_http_proxy_module: proxy_pass speaks HTTP to its servers",
    check: Check::Described(check_http_protocol),
};

const UNIQUE_ROUTES: Rule = Rule {
    code: "L1231",
    ensures: "Ensure each domain name has one virtual host, and each path of it has one route.",
    explain: r#"If two server blocks have the same name, Nginx uses the first one in the file and only warns
(`conflicting server name … ignored`). The routes of the second are never used. If two locations have the same path, Nginx
refuses the configuration (`duplicate location`).

Write one virtual host for each name, with all of its routes. Routes with different paths may overlap: the longest matching
path gets the request."#,
    source: "ngx_http.c: conflicting server name; ngx_http_core_module: duplicate location; seen with nginx 1.26.3",
    check: Check::Described(check_unique_routes),
};

const IDLE_TIMEOUT: Rule = Rule {
    code: "L1232",
    ensures: "Ensure Nginx waits at least as long as the service behind it may take.",
    explain: r#"An AI model may need minutes to send its first token. If Nginx gives up before that, the user sees `504
Gateway Time-out`, and the service keeps working on a response that is never delivered. A client that retries doubles
the load. Each server in the chain must wait a little longer than the one behind it: Nginx longer than the gateway, and
the gateway longer than the provider.

Raise the timeout of the route (`.timeout(…)`) or of Nginx, or lower the timeout of the service.

After a reload, and when Nginx stops, in-flight requests have the `.drain(…)` time to finish. Leave it out, or write at
least the timeout of the slowest service."#,
    source: "ngx_http_proxy_module: proxy_read_timeout is the time between two reads",
    check: Check::Described(check_idle_timeout),
};

const CERTIFICATE_COVERAGE: Rule = Rule {
    code: "L1233",
    ensures: "Ensure a certificate covers every domain name that Nginx serves, and warn of unused certificates.",
    explain: r#"A client compares the name that it asked for with the names in the certificate. A wildcard matches exactly
one label, the leftmost: `*.lurus.cn` covers `api.lurus.cn`, but neither `lurus.cn` nor `v1.api.lurus.cn` (RFC 6125,
6.4.3). If the certificate is for another name, browsers warn of an attack, and programs refuse to connect.

Have the certificate issued for the name too and add the name with `.covers(…)`, or give Nginx another certificate that
covers it."#,
    source: "RFC 6125, section 6.4.3; RFC 2818, section 3.1",
    check: Check::Described(check_certificate_coverage),
};

const HAS_CERTIFICATE: Rule = Rule {
    code: "L1234",
    ensures: "Ensure Nginx has a certificate.",
    explain: r#"Everything that users send, including API keys, is encrypted with TLS. Plain HTTP is only redirected to HTTPS. Without a
certificate, Nginx cannot serve any domain name.

Name the certificate and the domain names that it covers:

    Nginx::new(…).certificate(Certificate::new("lurus-cn").covers("lurus.cn").covers("*.lurus.cn"))

The compiler never reads the certificate files. `cargo xtask secrets` says where to put them, and creates a self-signed
certificate for development."#,
    source: "the meaning of a server that terminates TLS",
    check: Check::Described(check_has_certificate),
};

const NO_ROUTES: Rule = Rule {
    code: "L1235",
    ensures: "Ensure Nginx serves at least one domain name, and every domain name has a route.",
    explain: r#"Without domain names, Nginx refuses every TLS handshake. A domain name without routes responds to every
request with 404. Both look like an outage to users, although the health check (`/healthz`) still succeeds.

Add the domain names and their routes, with the references that `add` returned:

    Nginx::new(…).serves(VirtualHost::new("api.lurus.cn").route("/", api.http()))"#,
    source: "the meaning of a load balancer",
    check: Check::Described(check_has_routes),
};

const CAPACITY: Rule = Rule {
    code: "L1236",
    ensures: "Warn if Nginx has too little memory for the largest request body that it allows.",
    explain: r#"Nginx receives a whole request body before it passes it on, so that a slow upload holds no worker of the service. With
`.buffer_in_memory()` it keeps bodies in a part of its memory. If four of the largest do not fit there, ordinary routes pass uploads on as they
arrive: Gunicorn then kills a worker after 30 s, and Django reads a body without `Content-Length` as empty. Streaming routes always buffer, and
refuse a body that does not fit with 500.

Remove `.buffer_in_memory()`, or lower `.max_body(…)`. A route with `.unbuffered()` needs no space."#,
    source: "ngx_http_core_module: client_body_temp_path; Linux, cgroup v2: pages of a tmpfs count for the process that writes them",
    check: Check::Described(check_capacity),
};

const PROXIES: Rule = Rule {
    code: "L1237",
    ensures: "Ensure the proxies in front of Nginx are named and can connect, and warn if everyone is trusted.",
    explain: r#"Nginx takes the client's address from `X-Forwarded-For`, or from the PROXY protocol, only if the connection
comes from a network of `.behind(…)`. Whoever is in such a network can claim any address, and so evade every limit and
allow list. With `.open_to(…)`, the firewall admits only the networks that it names, so it has to name those of the proxies.

    Nginx::new(…).behind("10.0.9.0/24").open_to("10.0.9.0/24").proxy_protocol()"#,
    source: "ngx_http_realip_module: set_real_ip_from, real_ip_header",
    check: Check::Described(check_proxies),
};

const REDIRECTS: Rule = Rule {
    code: "L1238",
    ensures: "Ensure a domain name that redirects has no routes, and its redirect ends.",
    explain: r#"`.redirects_to(…)` answers every request for a name, so its routes would never be used. Browsers remember a
permanent redirect: a loop keeps failing for them after it is fixed. A virtual host with `.below()` also answers for the
names below it, unless they have a virtual host of their own.

    VirtualHost::new("www.shop.example.com").redirects_to("shop.example.com")"#,
    source: "RFC 9110, section 15.4.9: 308 Permanent Redirect",
    check: Check::Described(check_redirects),
};

const STICKY: Rule = Rule {
    code: "L1239",
    ensures: "Ensure sticky sessions are set on the proxy that picks the instance.",
    explain: r"If a route leads to another proxy, such as Caddy, that proxy picks the instance of the service. A sticky route of
Nginx would keep a client at one proxy, which still spreads its requests.

Write `.sticky()` on the route of that proxy. Nginx then keeps the client at one proxy without being told.",
    source: "ngx_http_upstream_module: hash; reverse_proxy of Caddy: lb_policy",
    check: Check::Described(check_sticky_sessions),
};

fn check_proxies(view: &View<'_>, report: &mut Report) {
    for (nginx, _) in view.all::<Nginx>() {
        nginx.access_options().check(&PROXIES, report);
    }
}

fn check_redirects(view: &View<'_>, report: &mut Report) {
    for (nginx, _) in view.all::<Nginx>() {
        for host in nginx.virtual_hosts.iter().map(|set| &set.value) {
            let Some(to) = &host.redirect else {
                continue;
            };
            if let Some(route) = host.routes.first() {
                report.push(
                    REDIRECTS
                        .error(format!("{} has both a redirect and routes", host.name))
                        .primary(route.origin.clone(), "would never be used")
                        .secondary(to.origin.clone(), "answers every request")
                        .help("remove the routes or the redirect"),
                );
            }
            let next = |name: &DomainName| {
                let served = nginx.host_for(name)?;
                Some((&served.name, &served.redirect.as_ref()?.value))
            };
            edge::check_redirect_loop(&REDIRECTS, &host.name, to, next, report);
        }
    }
}

fn check_sticky_sessions(view: &View<'_>, report: &mut Report) {
    let declared = view.by_name();
    let routes = view.all::<Nginx>().flat_map(|(nginx, _)| nginx.routes());
    for route in routes.filter(|route| route.sticky) {
        let proxy = &route.to.component;
        let Some(declaration) = declared.get(proxy) else {
            continue;
        };
        let endpoint = declaration.endpoint(&route.to.endpoint);
        let onward_routes = endpoint
            .into_iter()
            .flat_map(|endpoint| &endpoint.forwarded_routes);
        let onward_routes = onward_routes.filter(|onward_route| {
            route.path.as_str().starts_with(&onward_route.path)
                || onward_route.path.starts_with(route.path.as_str())
        });
        let sticky = &declaration.edge_options.sticky;
        if !onward_routes
            .clone()
            .any(|onward_route| sticky.contains(&onward_route.to))
            && let Some(onward_route) =
                onward_routes.max_by_key(|onward_route| onward_route.path.len())
        {
            report.push(
                STICKY
                    .error(format!("`{proxy}` spreads the requests of a sticky route"))
                    .primary(
                        route.origin.clone(),
                        format!("keeps a client at one `{proxy}` only"),
                    )
                    .secondary(onward_route.origin.clone(), "picks the instance")
                    .help(format!(
                        "write `.sticky()` on the route of `{proxy}` instead"
                    )),
            );
        }
    }
}

fn balancer_routes<'v>(view: &'v View<'_>) -> impl Iterator<Item = BalancerRoute<'v>> {
    let hosts = view
        .all::<Nginx>()
        .flat_map(|(nginx, _)| nginx.virtual_hosts.iter().map(move |host| (nginx, host)));
    hosts.flat_map(|(nginx, host)| {
        let routes = host.value.routes.iter();
        routes.map(move |route| BalancerRoute {
            route,
            competitors: host.value.routes.iter().collect(),
            requests: format!("{}{}", host.value.name, route.paths()),
            balancer: &nginx.meta.name.value,
            idle_timeout: nginx.idle_timeout(route),
        })
    })
}

fn check_http_protocol(view: &View<'_>, report: &mut Report) {
    balancer::check_http_protocol(view, &HTTP_PROTOCOL, balancer_routes(view), report);
}

fn check_idle_timeout(view: &View<'_>, report: &mut Report) {
    balancer::check_idle_timeout(view, &IDLE_TIMEOUT, balancer_routes(view), report);
    for (nginx, _) in view.all::<Nginx>() {
        let own_routes =
            balancer_routes(view).filter(|forwarded| *forwarded.balancer == nginx.meta.name.value);
        balancer::check_drain_timeout(
            view,
            &IDLE_TIMEOUT,
            nginx.drain.as_ref(),
            own_routes,
            report,
        );
    }
}

fn check_unique_routes(view: &View<'_>, report: &mut Report) {
    for (nginx, _) in view.all::<Nginx>() {
        let mut names: BTreeMap<&DomainName, &Setting<VirtualHost>> = BTreeMap::new();
        for host in &nginx.virtual_hosts {
            let name = &host.value.name;
            if let Some(first) = names.get(name) {
                report.push(
                    UNIQUE_ROUTES
                        .error(format!("`{}` serves `{name}` twice", nginx.meta.name.value))
                        .primary(first.origin.clone(), "the first virtual host")
                        .primary(
                            host.origin.clone(),
                            "the second, whose routes would never be used",
                        )
                        .help("write one virtual host with the routes of both"),
                );
                continue;
            }
            names.insert(name, host);
            balancer::check_unique_paths(
                &UNIQUE_ROUTES,
                host.value.routes.iter(),
                |route| route.paths(),
                |route| format!("{name}{}", route.paths()),
                report,
            );
        }
    }
}

fn check_certificate_coverage(view: &View<'_>, report: &mut Report) {
    for (nginx, _) in view.all::<Nginx>() {
        let hosts = nginx.virtual_hosts.iter().map(|set| &set.value.refused);
        let certificates = nginx.all_certificates().map(|set| &set.value.refused);
        // Another rule reports a refused name, and nobody knows what covers it.
        if hosts.chain(certificates).any(|refused| !refused.is_empty()) {
            continue;
        }
        let mut used = Vec::new();
        for host in &nginx.virtual_hosts {
            let name = &host.value.name;
            if let Some(certificate) = nginx.certificate_for(&host.value) {
                used.push(&certificate.name);
                continue;
            }
            // Another rule reports Nginx without any certificate.
            let Some(first) = nginx.all_certificates().next() else {
                continue;
            };
            let names = host.value.names();
            let all = format_list(&names);
            let mut finding = CERTIFICATE_COVERAGE
                .error(format!("no certificate covers {all}"))
                .primary(host.origin.clone(), format!("`{name}` needs a certificate"));
            for certificate in nginx.all_certificates() {
                finding = finding.secondary(
                    certificate.origin.clone(),
                    format!("{} does not cover it", certificate.value),
                );
            }
            let (_, parent) = name.as_str().split_once('.').unwrap_or_default();
            let covered = nginx.all_certificates().flat_map(|set| &set.value.names);
            let mut wildcards = covered.filter_map(|name| name.value.as_str().strip_prefix("*."));
            if wildcards.any(|wildcard| {
                name.as_str() == wildcard || parent.ends_with(&format!(".{wildcard}"))
            }) {
                finding = finding.note("`*` matches exactly one label of a name");
            }
            let covers: String = names
                .iter()
                .map(|name| format!(".covers(\"{name}\")"))
                .collect();
            let this = if names.len() > 1 {
                "these names"
            } else {
                "this name"
            };
            report.push(finding.help(format!(
                "have certificate {} issued for {this} too, and add `{covers}` to it",
                first.value.name
            )));
        }
        for certificate in nginx.all_certificates() {
            let is_used = used.contains(&&certificate.value.name);
            if !is_used && !nginx.virtual_hosts.is_empty() {
                report.push(
                    CERTIFICATE_COVERAGE
                        .warning(format!(
                            "certificate `{}` is not used for any domain name",
                            certificate.value.name
                        ))
                        .primary(certificate.origin.clone(), certificate.value.to_string())
                        .help("remove it, or add the names that it covers with `.covers(…)`"),
                );
            }
        }
    }
}

fn check_has_certificate(view: &View<'_>, report: &mut Report) {
    for (nginx, _) in view.all::<Nginx>() {
        let Some(first) = nginx.virtual_hosts.first() else {
            continue;
        };
        if nginx.all_certificates().next().is_none() {
            let name = &nginx.meta.name;
            report.push(
                HAS_CERTIFICATE
                    .error(format!("`{}` has no certificate", name.value))
                    .primary(name.origin.clone(), "needs a certificate for TLS")
                    .secondary(first.origin.clone(), format!("serves {}", first.value.name))
                    .help(format!(
                        "add `.certificate(Certificate::new(\"{}\").covers(\"{}\"))`",
                        name.value, first.value.name
                    )),
            );
        }
    }
}

fn check_capacity(view: &View<'_>, report: &mut Report) {
    for (nginx, _) in view.all::<Nginx>() {
        let (largest, allowed) = nginx.max_body_size();
        let capacity = nginx.body_buffer_size();
        let name = &nginx.meta.name.value;
        for (
            route,
            Setting {
                value: limit,
                origin,
            },
        ) in nginx.custom_body_limits()
        {
            let is_buffered = !route.unbuffered && (route.streaming || nginx.buffers_requests());
            if is_buffered && !nginx.buffers_on_disk() && (limit > capacity || limit.bytes() == 0) {
                report.push(
                    CAPACITY.warning(format!(
                        "`{name}` allows larger request bodies than fit into its {capacity} for them"
                    ))
                    .primary(origin, "such an upload fails with 500")
                    .help("remove `.buffer_in_memory()` from the edge, or add `.unbuffered()` to the route"),
                );
            }
        }
        if !nginx.has_streaming_bodies() {
            let is_wanted = nginx
                .routes()
                .any(|route| !route.unbuffered && !route.is_grpc());
            if is_wanted && !nginx.buffers_requests() {
                let small = nginx
                    .meta
                    .memory
                    .as_ref()
                    .filter(|_| nginx.max_body.is_none());
                report.push(
                    CAPACITY
                        .warning(format!(
                            "`{name}` does not buffer uploads, so slow ones hold the services"
                        ))
                        .primary(
                            small.map_or(allowed, |set| set.origin.clone()),
                            format!("four of the largest bodies do not fit into {capacity}"),
                        )
                        .help("remove `.buffer_in_memory()`, or lower `.max_body(…)`"),
                );
            }
            continue;
        }
        if largest.bytes() == 0 {
            report.push(
                CAPACITY.warning(format!(
                    "`{name}` allows request bodies of any size, but has memory for {capacity}"
                ))
                .primary(allowed, "Nginx treats 0 as no limit")
                .help("write the largest size that a request body may have, such as `.max_body(\"64MiB\")`"),
            );
            continue;
        }
        let set = nginx.meta.memory.as_ref();
        let Some(memory) = set.filter(|_| largest > capacity) else {
            continue;
        };
        report.push(
            CAPACITY.warning(format!(
                "`{name}` allows request bodies of {largest}, but has memory for {capacity}"
            ))
            .primary(memory.origin.clone(), "too little for the largest body")
            .secondary(allowed, format!("allows {largest}"))
            .help(
                "remove `.memory(…)`, so that it follows from the largest body, or lower `.max_body(…)`",
            ),
        );
    }
}

fn check_has_routes(view: &View<'_>, report: &mut Report) {
    for (nginx, _) in view.all::<Nginx>() {
        let name = &nginx.meta.name;
        if nginx.virtual_hosts.is_empty() {
            report.push(
                NO_ROUTES
                    .error(format!("`{}` serves no domain name", name.value))
                    .primary(name.origin.clone(), "would refuse every request")
                    .help("add `.serves(VirtualHost::new(\"…\").route(\"/\", …))`"),
            );
        }
        for host in &nginx.virtual_hosts {
            let redirects = host.value.redirect.is_some()
                || host
                    .value
                    .refused
                    .iter()
                    .any(|refused| refused.option == "redirects_to");
            if host.value.routes.is_empty() && !redirects {
                report.push(
                    NO_ROUTES
                        .error(format!("{} has no route", host.value.name))
                        .primary(
                            host.origin.clone(),
                            "would respond to every request with 404",
                        )
                        .help("add `.route(\"/\", …)`"),
                );
            }
        }
    }
}
