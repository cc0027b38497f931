//! Drawn guards, spellings and headers, through the real Nginx and Caddy to Express, Flask and Go's `ServeMux`.
//!
//! No request without credentials reaches a guarded handler, no forged header arrives, and ordinary paths arrive unchanged.

mod spellings;

use std::process::Command;

use lurus_spec::component::EndpointRef;

use super::directives::{random_source, seeds};
use super::network::output;
use super::*;
use crate::compiled::read;
use spellings::pick;

/// The paths of the routers' handlers, each after the shorter ones.
const HANDLERS: [&str; 7] = [
    "/",
    "/admin/",
    "/admin/export/",
    "/admin/hooks/",
    "/api/",
    "/api/keys/",
    "/internal/",
];
const ROUTERS: [(&str, u16); 3] = [("express", 9001), ("flask", 9002), ("mux", 9003)];
/// Before each router, Nginx also has a route by regular expression, which takes many of the requests.
const PATTERNS: [&str; 3] = ["^/.*[a-m]/", "(?i)^/a(dmin|pi)", "^/.+/.*/"];
const ORDINARY: &str = "x a%2Fb a;v=1 a;v=1/b%2Fc a;b%2Fc a..b/ .hidden x?next=/../y 100%25%20off caf%C3%A9 %2F/x x//y";
const FORGED: &str = "Forwarded X-Forwarded-For X-Real-IP X-Client-IP Client-IP True-Client-IP CF-Connecting-IP X-Cluster-Client-IP \
    X-Forwarded-Host X-Host X-Forwarded-Server X-Forwarded-Port X-Forwarded-Proto X-Forwarded-Scheme X-Forwarded-Ssl X-Url-Scheme \
    X-Forwarded-Prefix X-Original-URL X-Rewrite-URL X-Script-Name Proxy X_Forwarded_For X-Real_IP x_client-ip SCRIPT_NAME fOrWaRdEd";
/// `team:right`
const LOGIN: &str = "Authorization: Basic dGVhbTpyaWdodA==";
const SPELLINGS: usize = 120;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Rule {
    NoRoute,
    Plain,
    Public,
    Password,
    List,
    Denied,
}

/// The rule for each of the handlers.
#[derive(Clone, Copy, Debug)]
struct Site([Rule; HANDLERS.len()]);

impl Site {
    const DEFAULT: Self = {
        use Rule::*;
        Self([Plain, Password, Plain, Public, NoRoute, List, Denied])
    };

    fn random(root: &[Rule], others: &[Rule], below: &mut impl FnMut(usize) -> usize) -> Self {
        Self(HANDLERS.map(|path| {
            let rules = if path == "/" { root } else { others };
            rules[below(rules.len())]
        }))
    }

    /// The guards of a path, by the manual.
    fn guards(&self, path: &str) -> Vec<Rule> {
        let path = format!("{path}/");
        let all = HANDLERS.into_iter().zip(self.0);
        let mut rules = Vec::from_iter(all.filter(|(own, _)| path.starts_with(own)).map(|it| it.1));
        let is_public = rules.iter().rfind(|rule| **rule != Rule::NoRoute) == Some(&Rule::Public);
        rules.retain(|rule| match rule {
            Rule::Denied => true,
            Rule::Password | Rule::List => !is_public,
            Rule::NoRoute | Rule::Plain | Rule::Public => false,
        });
        rules
    }

    fn routes(&self, to: &EndpointRef) -> Vec<Route> {
        let each = HANDLERS.into_iter().zip(self.0).filter_map(|(path, rule)| {
            let route = Route::new(path, to.clone());
            match rule {
                Rule::NoRoute | Rule::Denied => None,
                Rule::Plain => Some(route),
                Rule::Public => Some(route.public()),
                Rule::Password => Some(route.basic_auth("team")),
                Rule::List => Some(route.directive("allow 192.0.2.0/24; deny all;")),
            }
        });
        each.collect()
    }

    fn denied(self) -> impl Iterator<Item = &'static str> {
        let all = HANDLERS.into_iter().zip(self.0);
        all.filter_map(|(path, rule)| (rule == Rule::Denied).then_some(path))
    }
}

/// A name of an edge.
struct EdgeEndpoint {
    address: String,
    port: u16,
    name: String,
}

impl EdgeEndpoint {
    /// The status and the body for each request, which is a target and headers between tabs.
    fn request(&self, network: &Network, from: &str, requests: &[String]) -> Vec<String> {
        let port = self.port.to_string();
        let url = format!("https://{}:{port}/.%2f", self.name);
        network.wait_for("400", from, &self.address, &[&url]);
        if requests.is_empty() {
            return Vec::new();
        }
        network.write("requests", requests.join("\n").as_bytes());
        let mut client = network.inside("python3");
        client.arg("servers/edge/routers/client.py");
        client.args([from, &self.address, &port, &self.name]);
        let responses = output(client.arg(network.path("requests")));
        let answers = Vec::from_iter(responses.lines().map(str::to_owned));
        assert_eq!(answers.len(), requests.len());
        answers
    }

    fn assert_guarded(&self, network: &Network, site: Site, seed: u64) {
        let below = &mut random_source(seed);
        let about = format!("seed {seed}, {}, {site:?}", self.name);
        let random_requests = (0..SPELLINGS).map(|_| {
            let target = spellings::random_spelling(HANDLERS[below(HANDLERS.len())], below);
            let headers = [0; 4].map(|_| format!("\t{}: forged", pick(FORGED, below)));
            target + &headers.concat()
        });
        let random_requests = Vec::from_iter(random_requests);
        for (request, answer) in
            random_requests
                .iter()
                .zip(self.request(network, CLIENT, &random_requests))
        {
            let about = format!("{request} gets {answer}: {about}");
            assert!(!answer.starts_with('5'), "{about}");
            let ["200", handler, target, ..] = Vec::from_iter(answer.split(' '))[..] else {
                continue;
            };
            assert_eq!(site.guards(handler), [], "{about}");
            assert!(!answer.contains("forged"), "{about}");
            for reading in spellings::interpretations(target) {
                assert_eq!(site.guards(&reading), [], "as {reading}, {about}");
            }
        }
        let mut ordinary = Vec::new();
        for path in HANDLERS {
            let guards = site.guards(path);
            if guards.iter().all(|rule| *rule == Rule::Password) {
                let suffixes = ORDINARY.split(' ');
                ordinary.extend(suffixes.map(|end| format!("{path}item/{end}\t{LOGIN}")));
            }
        }
        for (request, answer) in ordinary
            .iter()
            .zip(self.request(network, CLIENT, &ordinary))
        {
            let (target, _) = request.split_once('\t').unwrap();
            // `ServeMux` redirects a path with two slashes.
            let is_merged = target.contains("//") && answer.starts_with("30");
            assert!(
                is_merged || answer.split(' ').nth(2) == Some(target),
                "{request} gets {answer}: {about}"
            );
        }
    }
}

fn routers() -> Network {
    let mut network = Network::new();
    let mux = network.path("mux");
    output(Command::new("go").args(["build", "-o", &mux, "servers/edge/routers/mux.go"]));
    // `npm install --prefix` puts Express beside one of the `bin` folders.
    let folders = std::env::var("PATH").expect("PATH");
    let modules = format!("NODE_PATH={}", folders.replace(':', "/../node_modules:"));
    let programs = [
        vec!["env", &modules, "node", "routers/express.cjs"],
        vec!["python3", "routers/flask_router.py"],
        vec![&mux],
    ];
    for (program, (_, port)) in programs.iter().zip(ROUTERS) {
        network.spawn(&[program, &[port.to_string().as_str()][..], &HANDLERS].concat());
    }
    for (_, port) in ROUTERS {
        let url = format!("http://router:{port}/api/");
        network.wait_for("/api/ /api/", CLIENT, EDGE, &[&url]);
    }
    network
}

/// Three sites before each router.
fn start_nginx(
    network: &mut Network,
    sites: [Site; 3],
    is_behind: bool,
) -> Vec<(EdgeEndpoint, Site)> {
    let (mut cluster, mut endpoints) = (empty(), Vec::new());
    let mut edge = Nginx::new("edge")
        .on([NODE_1])
        .http_port(8080)
        .https_port(8443)
        .certificate(Certificate::new("shop").covers("*.lurus.cn"));
    for ((router, port), pattern) in ROUTERS.into_iter().zip(PATTERNS) {
        for (at, (site, host)) in sites.into_iter().zip(NODES).enumerate() {
            let web = service(&format!("{router}{at}")).on([host]);
            let web = cluster.add(web.port("http", port)).http();
            let name = format!("{router}{at}.lurus.cn");
            let host = VirtualHost::new(name.as_str());
            let host = site.routes(&web).into_iter().fold(host, VirtualHost::with);
            let host = host.with(Route::matching(pattern, web));
            edge = edge.serves(site.denied().fold(host, VirtualHost::deny));
            let (address, port) = (EDGE.to_owned(), 8443);
            endpoints.push((
                EdgeEndpoint {
                    address,
                    port,
                    name,
                },
                site,
            ));
        }
    }
    let calls = cluster.add(service("calls").on([NODE_2]).port("grpc", 9004));
    let host = VirtualHost::new("calls.lurus.cn");
    let routes = Site::DEFAULT.routes(&calls.port("grpc")).into_iter();
    edge = edge.serves(routes.fold(host, VirtualHost::with).deny("/internal/"));
    let (address, name) = (EDGE.to_owned(), "calls.lurus.cn".to_owned());
    endpoints.push((
        EdgeEndpoint {
            address,
            port: 8443,
            name,
        },
        Site::DEFAULT,
    ));
    if is_behind {
        edge = edge.behind(PROXIES).underscores_in_headers();
    }
    cluster.add(edge);
    network.start_member(&compiled(&cluster), "edge-1", "EDGE_TEAM_PASSWORD=right\n");
    endpoints
}

/// One Caddy before each router.
fn start_caddy(network: &mut Network, site: Site, is_behind: bool) -> Vec<(EdgeEndpoint, Site)> {
    let each = ROUTERS.into_iter().zip(NODES).zip(1..);
    let each = each.map(|(((router, port), host), number)| {
        let (mut cluster, name) = (empty(), format!("{router}.localhost"));
        let web = cluster.add(service("web").on([host]).port("http", port));
        let caddy = Caddy::new("caddy").on([host]).port(8090);
        let caddy = site.denied().fold(caddy.domain(name.as_str()), Caddy::deny);
        let caddy = site
            .routes(&web.http())
            .into_iter()
            .fold(caddy, Caddy::with);
        cluster.add(match is_behind {
            true => caddy.behind(PROXIES),
            false => caddy,
        });
        let path = format!("test/hosts/node-{number}/config/caddy-1/caddy/Caddyfile");
        let command = "caddy run --adapter caddyfile --config /etc/test.conf";
        network.start(
            &pinned_image("caddy"),
            read(&compiled(&cluster), &path),
            command,
        );
        let address = format!("10.0.1.1{number}");
        (
            EdgeEndpoint {
                address,
                port: 443,
                name,
            },
            site,
        )
    });
    each.collect()
}

#[test]
#[ignore = "needs root, Docker, Express, Flask and Go; .ci/run has them"]
fn no_request_without_credentials_reaches_a_guarded_handler() {
    use Rule::*;
    for seed in seeds() {
        let (below, is_behind) = (&mut random_source(seed), seed % 2 == 1);
        let any = [NoRoute, Plain, Public, Public, Password, List, Denied];
        let sites = [
            Site::DEFAULT,
            Site::random(&[Plain], &any, below),
            Site::random(&[Password, List], &any, below),
        ];
        let mut of_caddy = Site::random(&[Plain], &[NoRoute, Plain, Denied], below);
        of_caddy.0[HANDLERS.len() - 2] = Denied;
        let mut network = routers();
        let mut endpoints = start_nginx(&mut network, sites, is_behind);
        endpoints.extend(start_caddy(&mut network, of_caddy, is_behind));
        for ((endpoint, site), at) in endpoints.iter().zip(0..) {
            endpoint.assert_guarded(&network, *site, 100 * seed + at);
            if site.guards("/").is_empty() {
                let headers = "CF-Connecting-IP: of-the-cdn\tForwarded: for=forged\tUpgrade: h2c";
                let answer = endpoint.request(&network, PROXY, &[format!("/x\t{headers}")]);
                let arrived = ["of-the-cdn", "forged", "h2c"].map(|it| answer[0].contains(it));
                assert_eq!(arrived, [is_behind, false, false], "{answer:?}");
            }
        }
    }
}
