//! Caddy's rules.

use crate::component::{Check, Rule, View};
use crate::model::Settings as _;
use crate::product::caddy::{Caddy, edge};
use crate::product::common::http::balancer::{self, BalancerRoute};
use crate::product::nginx::Nginx;
use crate::report::Report;

/// The rules of this product, by code.
pub(crate) const RULES: &[Rule] = &[
    HTTP_PROTOCOL,
    UNIQUE_PATHS,
    IDLE_TIMEOUT,
    NO_ROUTES,
    BODY_LIMIT,
    SINGLE_INSTANCE,
    edge::EDGE_OPTIONS,
    super::private_name::PRIVATE_NAME,
];

const HTTP_PROTOCOL: Rule = Rule {
    code: "L1244",
    ensures: "Ensure every Caddy route points to an HTTP service.",
    explain: balancer::HTTP_PROTOCOL_HELP,
    source: "reverse_proxy of Caddy: its transport is HTTP",
    check: Check::Described(check_http_protocol),
};

const UNIQUE_PATHS: Rule = Rule {
    code: "L1245",
    ensures: "Ensure every Caddy path has only one route.",
    explain: r#"If two routes have the same path, Caddy uses the first and reports no error. Requests for the second route never reach it.
Caddy ignores case when it compares paths, so `/V1/` and `/v1/` are the same path.

Different paths may overlap: the route with the longest matching path gets the request."#,
    source: "the handle directive of Caddy: mutually exclusive, first match; its path matcher: case-insensitive",
    check: Check::Described(check_unique_paths),
};

const IDLE_TIMEOUT: Rule = Rule {
    code: "L1246",
    ensures: "Ensure Caddy waits at least as long as the service behind it takes.",
    explain: r#"An AI model may take minutes to send its first token. If Caddy gives up first, the user sees `504 Gateway
Timeout`, the service keeps working on a response that is thrown away, and a client that retries doubles the load. Each
part of the chain has to wait at least as long as the part behind it: edge, Caddy, gateway, provider.

Raise the timeout of the route (`.timeout(…)`) or of Caddy, or lower the timeout of the service.

When Caddy stops, in-flight requests have the `.drain(…)` time to finish. Leave it out, or write at least the timeout of
the slowest service."#,
    source: "the HTTP transport of Caddy: response_header_timeout, read_timeout",
    check: Check::Described(check_idle_timeout),
};

const NO_ROUTES: Rule = Rule {
    code: "L1247",
    ensures: "Ensure Caddy has at least one route.",
    explain: r#"A load balancer without routes responds to every request with 404. Users see an outage, while health
checks still succeed.

Add a route to each service, with the reference that `add` returned:

    Caddy::new(…).with(Route::new("/v1/", gateway.http()))"#,
    source: "the meaning of a load balancer",
    check: Check::Described(check_has_routes),
};

const BODY_LIMIT: Rule = Rule {
    code: "L1249",
    ensures: "Ensure Caddy limits request bodies, and accepts every body that the edge accepts.",
    explain: r#"If the edge accepts a body that is too large for Caddy, the request is aborted midway: the user sees an
error from Caddy instead of the edge's `413`.

Removing the limit does not help. The HTTP server in Caddy closes the request body when the response begins, and its
HTTP client then checks once more whether the body has ended. With a limit, Caddy counts the body and can answer this
check. Without a limit the check fails: the connection to the service is closed, and a streamed response stops after its
first chunks, with status 200.

Give Caddy the limit of the edge, or a larger one (`.max_body("64MiB")`)."#,
    source: "request_body of Caddy, client_max_body_size of Nginx; golang/go#40747 for bodies without a limit",
    check: Check::Described(check_body_limits),
};

const SINGLE_INSTANCE: Rule = Rule {
    code: "L1250",
    ensures: "Ensure a Caddy that obtains its own certificates is the only server for its domain name.",
    explain: r#"Let's Encrypt issues a certificate to the server that answers its ACME challenge for the domain name.
Several instances would each request one, and a challenge could reach any of them: most of them would get no
certificate. Caddy instances can coordinate, but only through shared storage, which would be one more thing that can
fail.

So give the component with `.domain(…)` one host. To serve a name from several hosts, put Nginx in front, without
`.domain(…)` on Caddy: with `.acme(…)`, Nginx orders certificates on several hosts. A platform with an edge of its own
replaces both, and uses the certificates that you provide for Nginx."#,
    source: "Caddy, Automatic HTTPS: storage is shared by the instances of a cluster; RFC 8555 section 8.3: the HTTP challenge",
    check: Check::Described(check_single_instance),
};

fn balancer_routes<'v>(view: &'v View<'_>) -> impl Iterator<Item = BalancerRoute<'v>> {
    view.all::<Caddy>().flat_map(|(caddy, _)| {
        caddy.routes().map(move |route| BalancerRoute {
            route,
            competitors: caddy.routes().collect(),
            requests: route.path.to_string(),
            balancer: &caddy.meta.name.value,
            idle_timeout: caddy.idle_timeout(route),
        })
    })
}

fn check_http_protocol(view: &View<'_>, report: &mut Report) {
    balancer::check_http_protocol(view, &HTTP_PROTOCOL, balancer_routes(view), report);
}

fn check_idle_timeout(view: &View<'_>, report: &mut Report) {
    balancer::check_idle_timeout(view, &IDLE_TIMEOUT, balancer_routes(view), report);
    for (caddy, _) in view.all::<Caddy>() {
        let own_routes =
            balancer_routes(view).filter(|forwarded| *forwarded.balancer == caddy.meta.name.value);
        balancer::check_drain_timeout(
            view,
            &IDLE_TIMEOUT,
            caddy.drain.as_ref(),
            own_routes,
            report,
        );
    }
}

fn check_unique_paths(view: &View<'_>, report: &mut Report) {
    for (caddy, _) in view.all::<Caddy>() {
        let name = &caddy.meta.name.value;
        balancer::check_unique_paths(
            &UNIQUE_PATHS,
            caddy.routes(),
            |route| route.paths().to_ascii_lowercase(),
            |route| format!("{} of `{name}`", route.path),
            report,
        );
    }
}

fn check_has_routes(view: &View<'_>, report: &mut Report) {
    for (caddy, _) in view.all::<Caddy>() {
        let name = &caddy.meta.name;
        if caddy.routes.is_empty() {
            report.push(
                NO_ROUTES
                    .error(format!("`{}` has no routes", name.value))
                    .primary(name.origin.clone(), "every request gets a 404")
                    .help("add `.with(Route::new(\"/\", …))`"),
            );
        }
    }
}

fn check_single_instance(view: &View<'_>, report: &mut Report) {
    for (caddy, _) in view.all::<Caddy>() {
        let name = &caddy.meta.name.value;
        let Some(domain) = caddy.domains.first() else {
            continue;
        };
        let (why, place) = match (caddy.meta.hosts(), view.cluster.targets.first()) {
            ([_, second, ..], _) => (
                format!("would also run on {second}"),
                &caddy.meta.name.origin,
            ),
            (_, Some(target)) => (
                format!("does not run on `{}`", target.value),
                &target.origin,
            ),
            (_, None) => continue,
        };
        report.push(
            SINGLE_INSTANCE
                .error(format!("`{name}` obtains its own certificates, but {why}"))
                .primary(domain.origin.clone(), "requests a certificate")
                .secondary(place.clone(), why)
                .help("put Nginx in front, which has the same certificate everywhere; or keep one host"),
        );
    }
}

fn check_body_limits(view: &View<'_>, report: &mut Report) {
    for (caddy, _) in view.all::<Caddy>() {
        let name = &caddy.meta.name.value;
        let (caddy_limit, origin) = caddy.max_body_or_default().into_parts();
        // Caddy reads 0, and a number that does not fit into 64 signed bits, as no limit.
        if caddy_limit.bytes() == 0 || i64::try_from(caddy_limit.bytes()).is_err() {
            report.push(
                BODY_LIMIT.error(format!("`{name}` has no size limit for request bodies"))
                    .primary(origin, "this size means no limit")
                    .help("write the largest size that a request body may have, such as `.max_body(\"64MiB\")`"),
            );
            continue;
        }
        for (nginx, _) in view.all::<Nginx>() {
            for (route, limit) in nginx.custom_body_limits() {
                if route.to.component == *name
                    && (limit.value > caddy_limit || limit.value.bytes() == 0)
                {
                    report.push(
                        BODY_LIMIT.warning(format!("`{name}` accepts request bodies up to {caddy_limit}, but a route to it accepts more"))
                            .primary(origin.clone(), format!("accepts up to {caddy_limit}"))
                            .secondary(limit.origin, "accepts more")
                            .help(format!("write the same size with `.max_body(…)` on `{name}`")),
                    );
                }
            }
            let (edge_limit, edge) = nginx.max_body_size();
            let unlimited = edge_limit.bytes() == 0;
            let routes_to_caddy = nginx.routes().any(|route| route.to.component == *name);
            if !routes_to_caddy || (edge_limit <= caddy_limit && !unlimited) {
                continue;
            }
            let edge_name = &nginx.meta().name.value;
            let (allowed_size, help) = if unlimited {
                let help = format!("write `.max_body(\"{caddy_limit}\")` on `{edge_name}`");
                ("any size".to_owned(), help)
            } else {
                let help = format!(
                    "write `.max_body(\"{edge_limit}\")` on `{name}`, or a smaller size on `{edge_name}`"
                );
                (edge_limit.to_string(), help)
            };
            report.push(
                BODY_LIMIT.error(format!(
                    "`{name}` accepts request bodies up to {caddy_limit}, but `{edge_name}` accepts {allowed_size}"
                ))
                .primary(origin.clone(), format!("accepts up to {caddy_limit}"))
                .secondary(edge, format!("accepts {allowed_size}"))
                .help(help),
            );
        }
    }
}
