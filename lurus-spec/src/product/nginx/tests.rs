//! Tests of Nginx.

use crate::component::{Cluster, EndpointRef};
use crate::fixture::{APP, NODES, Web, WebRef, cluster, codes, file, plan, with_host};
use crate::model::{Certificate, Described as _};
use crate::plan::ambiguous_paths::RejectedRequests;
use crate::plan::{Flow, checked};
use crate::product::caddy::Caddy;
use crate::product::nginx::access::Proxies;
use crate::product::nginx::lower::{
    Configuration, Host, Location, Upstream, UpstreamMap, UpstreamMapEntry,
};
use crate::product::nginx::{Nginx, Route, RoutePath, VirtualHost};
use crate::template::check_against;

#[test]
fn the_template_reads_what_it_is_given() {
    let choice = UpstreamMap {
        paths: vec![UpstreamMapEntry::default()],
        ..UpstreamMap::default()
    };
    let upstream = Upstream {
        servers: vec![super::lower::Server::default()],
        ..Upstream::default()
    };
    let host = Host {
        routes: vec![Location {
            restored: vec![String::new()],
            directives: vec![String::new()],
            ..Location::default()
        }],
        denied: vec![String::new()],
        misspelled: vec![RejectedRequests::default()],
        maintenance_headers: vec![String::new()],
        maintenance: vec![String::new()],
        directives: vec![String::new()],
        ..Host::default()
    };
    let example = Configuration {
        addresses: vec![String::new()],
        scrapers: vec![String::new()],
        acme: vec![String::new()],
        keepalive: vec![""],
        defaults: vec![""],
        proxies: Proxies {
            networks: vec![String::new()],
            protocol: false,
            headers: vec![String::new()],
        },
        upstreams: vec![upstream],
        choices: vec![choice],
        hosts: vec![host],
        directives: vec![String::new()],
        ..Configuration::default()
    };
    let errors = check_against(include_str!("nginx.conf.hbs"), &example);
    assert!(errors.is_empty(), "{errors:?}");
}

fn nginx() -> Nginx {
    let certificate = Certificate::new("lurus-cn").covers("*.lurus.cn");
    let nginx = Nginx::new("nginx").on(NODES).network(APP);
    nginx.certificate(certificate)
}

/// An edge that sends every request for this name to an endpoint.
fn edge_serving(name: &str, to: EndpointRef) -> Nginx {
    nginx().serves(VirtualHost::new(name).route("/", to))
}

/// Two services, two of the second on each host, and an edge that a test describes.
fn edge(nginx: impl FnOnce(&WebRef, &WebRef) -> Nginx) -> Cluster {
    let mut cluster = cluster();
    let api = cluster.add(Web::new("api").on([NODES[0], NODES[2]]).port(3000));
    let gateway = Web::new("gateway").on(NODES).port(18100);
    let gateway = cluster.add(gateway.each(2).takes("300s"));
    cluster.add(nginx(&api, &gateway));
    cluster
}

#[test]
fn names_below_another_have_its_routes_and_its_certificate() {
    let serving = |names: &[&str]| {
        let certificate = names
            .iter()
            .fold(Certificate::new("shop"), |all, name| all.covers(*name));
        edge(|api, _| {
            let host = VirtualHost::new("shop.lurus.cn")
                .below()
                .route("/", api.http());
            Nginx::new("nginx")
                .on(NODES)
                .network(APP)
                .certificate(certificate)
                .serves(host)
        })
    };
    let whole = serving(&["shop.lurus.cn", "*.shop.lurus.cn"]);
    assert!(codes(&whole).is_empty());
    let conf = file(&whole, "hosts/node-1/config/nginx-1/nginx/nginx.conf");
    assert!(conf.contains("server_name shop.lurus.cn *.shop.lurus.cn;"));
    let short = codes(&serving(&["shop.lurus.cn"]));
    assert_eq!(short, ["error L1233", "warning L1233"]);
}

fn full_cluster(api: &WebRef, gateway: &WebRef) -> Nginx {
    let models = Route::new("/v1/", gateway.http()).streaming();
    let host = VirtualHost::new("ai.lurus.cn").route("/", api.http());
    edge_serving("api.lurus.cn", api.http())
        .hsts("8760h")
        .serves(host.with(models.timeout("20m")))
}

/// What follows this beginning in each line that has it.
fn values_after<'t>(text: &'t str, beginning: &str) -> Vec<&'t str> {
    let lines = text.lines().map(str::trim);
    lines
        .filter_map(|line| line.strip_prefix(beginning))
        .collect()
}

#[test]
fn browsers_are_told_to_keep_to_https_for_each_name() {
    let conf = file(
        &edge(full_cluster),
        "hosts/node-1/config/nginx-1/nginx/nginx.conf",
    );
    let header = "add_header Strict-Transport-Security ";
    assert_eq!(
        values_after(&conf, header),
        ["\"max-age=31536000\" always;"; 2]
    );
}

#[test]
fn servers_are_exactly_the_placed_members() {
    let cluster = edge(full_cluster);
    let text = file(&cluster, "hosts/node-1/config/nginx-1/nginx/nginx.conf");
    let mut expected = vec![(11, 3000), (13, 3000)];
    expected.extend([11, 12, 13].map(|host| (host, 18100)));
    expected.extend([11, 12, 13].map(|host| (host, 18101)));
    let members = [1, 2].map(|index| format!("api-{index}")).into_iter();
    let members = members.chain((1..=6).map(|index| format!("gateway-{index}")));
    let expected: Vec<String> = (expected.iter().zip(members))
        .map(|((host, port), member)| format!(".0.1.{host}:{port} max_fails=0; # {member}"))
        .collect();
    assert_eq!(values_after(&text, "server 10"), expected);
}

#[test]
fn what_is_looked_up_once_keeps_its_address() {
    let plan = plan(&edge(full_cluster), "local");
    let stable = |name: &str| plan.workload(&checked(name)).unwrap().stable_address;
    assert!(stable("api") && stable("gateway"));
    assert!(!stable("nginx"));
}

#[test]
fn only_prometheus_sees_statistics() {
    let watched = |monitored: bool| {
        let mut cluster = edge(full_cluster);
        cluster.add(Web::new("watcher").on([NODES[0]]).collecting(monitored));
        cluster
    };
    let path = "hosts/node-2/config/nginx-2/nginx/nginx.conf";
    let read = |cluster: &Cluster| file(cluster, path);
    assert_eq!(values_after(&read(&watched(false)), "allow "), [""; 0]);
    // Each instance has an exporter beside it.
    let hosts = ["10.0.0.11/32;", "10.0.0.12/32;", "10.0.0.13/32;"];
    assert_eq!(values_after(&read(&watched(true)), "allow "), hosts);
    let flow = Flow::new(
        &checked("nginx-exporter"),
        &checked("nginx"),
        &"status".into(),
    );
    assert!(plan(&watched(true), "hosts").flows.contains(&flow));
    assert!(!plan(&watched(false), "hosts").flows.contains(&flow));
}

#[test]
fn an_exact_name_comes_before_a_star() {
    let cluster = edge(|api, _| {
        edge_serving("api.lurus.cn", api.http())
            .certificate(Certificate::new("api").covers("api.lurus.cn"))
            .serves(VirtualHost::new("ai.lurus.cn").route("/", api.http()))
    });
    let text = file(&cluster, "local/config/nginx-1/nginx/nginx.conf");
    let used = ["/etc/tls/api/tls.crt;", "/etc/tls/lurus-cn/tls.crt;"];
    assert_eq!(values_after(&text, "ssl_certificate "), used);
}

#[test]
fn a_route_has_to_lead_to_something_that_is_placed() {
    let mut nowhere = cluster();
    let api = Web::new("api").reference();
    nowhere.add(edge_serving("api.lurus.cn", api.http()));
    assert_eq!(codes(&nowhere), ["error L0401"]);
    let mut unplaced = cluster();
    let api = unplaced.add(Web::new("api"));
    unplaced.add(edge_serving("api.lurus.cn", api.http()));
    assert_eq!(codes(&unplaced), ["error L0203"]);
}

#[test]
fn names_are_covered_by_one_label() {
    let served = |name: &str| codes(&edge(|api, _| edge_serving(name, api.http())));
    assert!(served("api.lurus.cn").is_empty());
    let refused = ["error L1233", "warning L1233"];
    assert_eq!(served("lurus.cn"), refused);
    assert_eq!(served("v1.api.lurus.cn"), refused);
}

#[test]
fn the_edge_waits_as_long_as_the_service() {
    let waits = |timeout: &str| {
        codes(&edge(|_, gateway| {
            edge_serving("ai.lurus.cn", gateway.http()).timeout(timeout)
        }))
    };
    assert!(waits("300s").is_empty());
    assert_eq!(waits("299s"), ["error L1232"]);
    let by_route = edge(|_, gateway| {
        let route = Route::new("/", gateway.http()).timeout("5m");
        let host = VirtualHost::new("ai.lurus.cn").with(route);
        nginx().timeout("60s").serves(host)
    });
    assert!(codes(&by_route).is_empty());
}

#[test]
fn the_edge_waits_as_long_as_what_it_is_handed_on_to() {
    // How long Caddy waits in general and on one route, and the edge for all requests and for those of one path.
    let waits = |[root, models]: [&str; 2], edge: &str, (path, by_route): (&str, &str)| {
        let mut cluster = cluster();
        let web = |name, takes: &str| Web::new(name).on(NODES).takes(takes);
        let api = cluster.add(web("api", "5s"));
        let gateway = cluster.add(web("gateway", "300s").port(18100));
        let caddy = Caddy::new("caddy").on(NODES).network(APP);
        let caddy = caddy.timeout(root).with(Route::new("/", api.http()));
        let caddy = cluster.add(caddy.with(Route::new("/v1/", gateway.http()).timeout(models)));
        let host = VirtualHost::new("ai.lurus.cn").route("/", caddy.http());
        let host = host.with(Route::new(path, caddy.http()).timeout(by_route));
        cluster.add(nginx().timeout(edge).serves(host));
        codes(&cluster)
    };
    let below = |edge, by_route| waits(["60s", "300s"], edge, ("/v1/chat/", by_route));
    assert!(below("300s", "300s").is_empty());
    // Requests below /v1/ take the longer route of Caddy by either route of the edge.
    assert_eq!(below("299s", "300s"), ["error L1232"]);
    assert_eq!(below("300s", "299s"), ["error L1232"]);
    // What has a route of its own here comes by no other.
    let split = |edge| waits(["300s", "10m"], edge, ("/v1/", "10m"));
    assert!(split("300s").is_empty());
    assert_eq!(split("299s"), ["error L1232"]);
}

#[test]
fn client_access_names_the_service_behind_the_balancers() {
    let mut cluster = cluster();
    let gateway = cluster.add(Web::new("gateway").on(NODES).port(18100));
    let caddy = Caddy::new("caddy").on(NODES).network(APP);
    let caddy = cluster.add(caddy.with(Route::new("/v1/", gateway.http())));
    let host = VirtualHost::new("ai.lurus.cn")
        .with(Route::new("/v1/", caddy.http()).streaming())
        // Caddy answers these itself, with 404.
        .with(Route::new("/v2/", caddy.http()).streaming());
    cluster.add(nginx().serves(host));
    let clients = file(&cluster, "local/clients.json");
    assert_eq!(clients.matches("\"to\":").count(), 1, "{clients}");
    assert!(clients.contains("\"to\": \"gateway\""), "{clients}");
}

#[test]
fn a_path_is_a_bare_word() {
    for path in ["/", "/v1/", "/v1", "/a.b/_c~d-e", "/.well-known/x"] {
        assert!(path.parse::<RoutePath>().is_ok(), "{path}");
    }
    let long = format!("/{}", "a".repeat(255));
    for path in [
        "", "v1", "/a b", "/v1;", "/v1{", "/v1}", "/$x", "/%2e", "/*", "/a//b", "/..", "/../x",
        "/./x", "/a\n", "/\"", "/'", "/\\", "/é", "~ /x", "= /", "^~ /x", "/x#", &long,
    ] {
        assert!(path.parse::<RoutePath>().is_err(), "{path:?}");
    }
}

#[test]
fn a_star_is_answered_with_the_setter_that_says_it() {
    let why = |name: &'static str| {
        let refused = VirtualHost::new(name).refused;
        refused
            .into_iter()
            .map(|refused| refused.why)
            .collect::<String>()
    };
    let below = "write `VirtualHost::new(\"shop.example.com\").below()`";
    assert!(why("*.shop.example.com").ends_with(below));
    assert!(why("*.*.example.com").contains("is not a domain name"));
    assert_eq!(why("shop.example.com"), "");
}

#[test]
fn what_is_refused_is_reported_where_it_was_said() {
    let hostile = edge(|api, _| {
        let certificate = Certificate::new("Bad Name").covers("*");
        let host = VirtualHost::new("b.lurus.cn").route("/{", api.http());
        edge_serving("a.lurus.cn; return 200", api.http())
            .certificate(certificate)
            .serves(host.with(Route::new("/x", api.http()).timeout("soon")))
    });
    let report = crate::check::check(&hostile).unwrap_err();
    let refused = report
        .iter()
        .filter(|finding| finding.code.is_some_and(|code| code.as_str() == "L0102"));
    assert_eq!(refused.count(), 5);
}

/// Two services behind one Caddy, and an edge that sends everything to it.
fn behind_caddy(routes: impl IntoIterator<Item = &'static str>) -> Cluster {
    let mut cluster = cluster();
    let mut caddy = Caddy::new("my-caddy").on(NODES).network(APP);
    for (path, port) in routes.into_iter().zip(18100..) {
        let name = format!("service-{port}");
        let service = cluster.add(Web::new(name.as_str()).on(NODES).port(port));
        caddy = caddy.with(Route::new(path, service.http()));
    }
    let caddy = cluster.add(caddy);
    cluster.add(edge_serving("ai.lurus.cn", caddy.http()));
    cluster
}

#[test]
fn a_service_that_fails_takes_no_server_from_another() {
    let name = "hosts/node-1/config/nginx-1/nginx/nginx.conf";
    let text = file(&behind_caddy(["/", "/v1.0/"]), name);
    let chosen = r"map $uri $to_my_caddy_http {
        ~*^/v1\.0(?:/|$) my-caddy.http.service-18101.http;
        ~*^/ my-caddy.http.service-18100.http;
        default my-caddy.http;
    }";
    assert!(text.contains(chosen), "{text}");
    assert!(text.contains("proxy_pass http://$to_my_caddy_http;"));
    for service in ["service-18100", "service-18101"] {
        assert!(text.contains(&format!("upstream my-caddy.http.{service}.http {{")));
    }
    // With one service there is nothing to tell apart.
    let text = file(&behind_caddy(["/"]), name);
    assert!(text.contains("proxy_pass http://my-caddy.http;"), "{text}");
    assert!(!text.contains("map $uri"));
}

#[test]
fn memory_follows_from_the_largest_body() {
    let limits = |change: fn(Nginx) -> Nginx| {
        let cluster = edge(|api, _| {
            let route = Route::new("/", api.http()).streaming();
            change(nginx().buffer_in_memory()).serves(VirtualHost::new("api.lurus.cn").with(route))
        });
        let plan = plan(&cluster, "hosts");
        let workload = plan.workload(&checked("nginx")).unwrap();
        let (memory, bodies) = (workload.resources.memory, workload.scratch_share());
        let found = codes(&cluster).join(", ");
        format!("{memory}, of which {bodies} for bodies; {found}")
    };
    let usual = limits(|nginx| nginx);
    assert_eq!(usual, "512MiB, of which 256MiB for bodies; ");
    let large = limits(|nginx| nginx.max_body("1GiB"));
    assert_eq!(large, "4352MiB, of which 4GiB for bodies; ");
    let small = limits(|nginx| nginx.memory("100MiB").max_body("50MiB"));
    assert_eq!(small, "100MiB, of which 50MiB for bodies; ");
    let tight = limits(|nginx| nginx.memory("100MiB").max_body("51MiB"));
    assert!(tight.ends_with("; warning L1236"), "{tight}");
    let unlimited = limits(|nginx| nginx.max_body("0B"));
    assert!(unlimited.ends_with("; warning L1236"), "{unlimited}");
}

#[test]
fn bodies_that_are_only_passed_through_need_no_memory() {
    let cluster = edge(|api, _| {
        edge_serving("api.lurus.cn", api.http())
            .buffer_in_memory()
            .max_body("10GiB")
    });
    let plan = plan(&cluster, "hosts");
    let memory = plan.workload(&checked("nginx")).unwrap().resources.memory;
    assert_eq!(memory.to_string(), "512MiB");
}

#[test]
fn one_address_has_a_share_of_the_connections() {
    let allowed = |change: fn(Nginx) -> Nginx| {
        let cluster = edge(|api, gateway| change(full_cluster(api, gateway)));
        let text = file(&cluster, "hosts/node-1/config/nginx-1/nginx/nginx.conf");
        values_after(&text, "limit_conn clients ").concat()
    };
    assert_eq!(allowed(|nginx| nginx), "1024;");
    assert_eq!(allowed(|nginx| nginx.connections(80_000)), "10000;");
    assert_eq!(allowed(|nginx| nginx.connections(600_000)), "65535;");
    assert_eq!(allowed(|nginx| nginx.client_requests(5)), "5;");
}

/// The lines that only the second text has.
fn added_lines(before: &str, after: &str) -> Vec<String> {
    let mut before = before.lines().peekable();
    let added = after
        .lines()
        .filter(|line| before.next_if_eq(line).is_none());
    let added = added
        .map(|line| line.trim().to_owned())
        .filter(|line| !line.is_empty());
    let added = added.collect();
    assert_eq!(before.next(), None, "a line is gone from {after}");
    added
}

fn with_public(cluster: Cluster, index: usize, ip: &str) -> Cluster {
    with_host(cluster, index, |host| host.public(checked(ip)))
}

#[test]
fn only_the_ports_for_anyone_are_served_and_opened_on_a_public_address() {
    let site = || edge(|api, _| edge_serving("api.lurus.cn", api.http()));
    let public = with_public(site(), 0, "203.0.113.7");
    assert!(codes(&public).is_empty());
    let more = |path| added_lines(&file(&site(), path), &file(&public, path));
    let listens = [
        "80 default_server",
        "443 ssl default_server",
        "80",
        "443 ssl",
    ];
    assert_eq!(
        more("hosts/node-1/config/nginx-1/nginx/nginx.conf"),
        listens.map(|rest| format!("listen 203.0.113.7:{rest};"))
    );
    assert_eq!(
        more("hosts/node-1/system/etc/nftables.conf"),
        [
            "# nginx, on the public address",
            "ip daddr 203.0.113.7 tcp dport { 80, 443 } accept"
        ]
    );
    assert!(more("hosts/node-2/config/nginx-2/nginx/nginx.conf").is_empty());
    assert!(more("hosts/node-2/system/etc/nftables.conf").is_empty());
}

#[test]
fn a_public_address_must_be_unique_reachable_and_served_once() {
    let site = || edge(|api, _| edge_serving("api.lurus.cn", api.http()).on([NODES[0]]));
    let found = |index, ip| codes(&with_public(site(), index, ip));
    assert_eq!(found(0, "10.0.0.11"), ["error L0104"]);
    assert_eq!(found(0, "0.0.0.0"), ["error L0103"]);
    assert_eq!(found(1, "203.0.113.7"), ["warning L0116"]);
    let first = || with_public(site(), 0, "203.0.113.7");
    assert_eq!(
        codes(&with_public(first(), 1, "203.0.113.7")),
        ["error L0104"]
    );
    let mut two = first();
    let other = two.add(Web::new("other").on([NODES[0]]).port(4000));
    let caddy = Caddy::new("caddy")
        .on([NODES[0]])
        .domain("other.example.com");
    two.add(caddy.with(Route::new("/", other.http())));
    assert_eq!(codes(&two), ["error L0116", "error L0116"]);
}

#[test]
fn an_instance_behind_a_proxy_is_drained_through_the_proxy_of_its_host() {
    let mut cluster = cluster();
    let api = cluster.add(Web::new("api").on(NODES).port(3000).each(2));
    let only = cluster.add(Web::new("only").on([NODES[0]]).port(4000));
    let caddy = Caddy::new("caddy").on(NODES).network(APP);
    let caddy = cluster.add(caddy.with(Route::new("/", api.http())));
    let second = VirtualHost::new("ai.lurus.cn").route("/", only.http());
    cluster.add(edge_serving("api.lurus.cn", caddy.http()).serves(second));
    let plan = plan(&cluster, "hosts");
    let edge = plan.workload(&checked("nginx")).unwrap();
    let servers = &edge.draining.as_ref().unwrap().servers;
    let of = |member: &str| {
        let servers = servers.get(&checked::<crate::literal::Name>(member));
        let servers = servers.into_iter().flatten().map(ToString::to_string);
        servers.collect::<Vec<_>>()
    };
    assert_eq!(of("caddy-2"), ["caddy-2"]);
    for member in &plan.workload(&checked("api")).unwrap().members {
        let colocated = member.host.as_str().replace("node", "caddy");
        assert_eq!(of(member.name.as_str()), [colocated]);
    }
    // No other instance would take its requests.
    assert!(of("only-1").is_empty());
}

#[test]
fn a_proxy_waits_for_one_instance_unless_other_requests_may_lead_there() {
    let awaited = |has_client: bool| {
        let mut cluster = cluster();
        let service = |name: &str, port: u16| {
            let service = crate::prelude::Service::new(name, crate::prelude::ImageRef::new("app"));
            service.on(NODES).network(APP).user(1000).port("http", port)
        };
        let api = cluster.add(service("api", 3000));
        let caddy = Caddy::new("caddy").on(NODES).network(APP);
        let caddy = cluster.add(caddy.with(Route::new("/", api.http())));
        if has_client {
            cluster.add(service("client", 4000).env("API", api.url()));
        }
        cluster.add(edge_serving("api.lurus.cn", caddy.http()));
        let plan = plan(&cluster, "hosts");
        let edge = plan.workload(&checked("nginx")).unwrap();
        let forwarded = edge.draining.as_ref().unwrap().forwarded.iter();
        Vec::from_iter(forwarded.map(|(member, (proxy, _))| format!("{member} {proxy}")))
    };
    assert_eq!(
        awaited(false),
        ["api-1 caddy-1", "api-2 caddy-2", "api-3 caddy-3"]
    );
    assert!(awaited(true).is_empty());
}

#[test]
fn ordering_a_provided_certificate_keeps_the_container() {
    let described = |add: fn(Nginx, Certificate) -> Nginx| {
        edge(|api, _| {
            let first = add(
                Nginx::new("nginx").on(NODES).network(APP),
                Certificate::new("shop").covers("shop.lurus.cn"),
            );
            first.serves(VirtualHost::new("shop.lurus.cn").route("/", api.http()))
        })
    };
    let (provided, ordered) = (described(Nginx::certificate), described(Nginx::acme));
    let container = |cluster| crate::fixture::container(cluster, "node-1", "nginx-1");
    assert_eq!(container(&provided), container(&ordered));
    let clients = |on| {
        plan(&ordered, on)
            .workload(&checked("nginx-acme"))
            .map(|own| own.members.len())
    };
    assert_eq!([clients("hosts"), clients("local")], [Some(3), None]);
}

#[test]
fn more_edges_than_the_ca_serves_in_a_week_are_refused() {
    let found = |edges: usize| {
        let mut cluster = crate::fixture::cluster_of_six();
        let hosts = ["node-1", "node-2", "node-3", "node-4", "node-5", "node-6"]
            .map(crate::model::HostRef::new);
        let nginx = Nginx::new("nginx")
            .on(hosts[..edges].to_vec())
            .acme(Certificate::new("shop").covers("lurus.cn"));
        cluster.add(nginx.serves(VirtualHost::new("lurus.cn").redirects_to("shop.example.com")));
        [codes(&cluster), crate::fixture::errors(&cluster)]
            .map(|all| all.concat().contains("L1256"))
    };
    assert_eq!(
        [3, 4, 6].map(found),
        [[false, false], [true, false], [true, true]]
    );
}
