//! Tests of Caddy.

use crate::component::Cluster;
use crate::fixture::{
    APP, NODES, Web, WebRef, cluster, codes, file, on_single_host, plan, with_host, with_images,
};
use crate::model::Certificate;
use crate::plan::ambiguous_paths::RejectedRequests;
use crate::plan::{Flow, checked};
use crate::product::caddy::Caddy;
use crate::product::caddy::lower::{Configuration, Handler, Redirection, Site, Snippet};
use crate::product::nginx::{Nginx, Route, VirtualHost};
use crate::template::check_against;

#[test]
fn the_template_reads_what_it_is_given() {
    let mut site = Site::default();
    site.claims.never.push("");
    site.claims.others.push("");
    let example = Configuration {
        snippets: vec![Snippet::default()],
        sites: vec![site],
        misspelled: vec![RejectedRequests::default()],
        redirects: vec![Redirection::default()],
        routes: vec![Handler {
            health_headers: vec![String::new()],
            ..Handler::default()
        }],
        ..Configuration::default()
    };
    let errors = check_against(include_str!("Caddyfile.hbs"), &example);
    assert!(errors.is_empty(), "{errors:?}");
}

/// Two services, of which the gateway has two instances on each host, and an edge that sends everything to Caddy.
fn full_cluster(caddy: impl FnOnce(&WebRef, &WebRef) -> Caddy) -> Cluster {
    let mut cluster = cluster();
    let api = cluster.add(Web::new("api").on([NODES[0], NODES[2]]).port(3000));
    let gateway = cluster.add(Web::new("gateway").on(NODES).port(18100).each(2));
    let caddy = cluster.add(caddy(&api, &gateway));
    let host = VirtualHost::new("ai.lurus.cn").route("/", caddy.http());
    let models = Route::new("/v1/", caddy.http()).streaming();
    cluster.add(
        Nginx::new("nginx")
            .on(NODES)
            .network(APP)
            .certificate(Certificate::new("lurus-cn").covers("*.lurus.cn"))
            .serves(host.with(models.timeout("20m"))),
    );
    cluster
}

fn caddy(api: &WebRef, gateway: &WebRef) -> Caddy {
    let models = Route::new("/v1/", gateway.http()).streaming();
    Caddy::new("caddy")
        .on(NODES)
        .network(APP)
        .with(Route::new("/", api.http()))
        .with(models.timeout("20m"))
}

#[test]
fn it_prefers_the_instances_of_its_own_host() {
    let cluster = full_cluster(caddy);
    for number in 1..=3 {
        let path = format!("hosts/node-{number}/config/caddy-{number}/caddy/Caddyfile");
        let text = file(&cluster, &path);
        let own = format!("10.0.1.1{number}");
        let beside = format!("reverse_proxy {own}:18100 {own}:18101 {{");
        assert!(text.contains(&beside), "{text}");
        // Beside the second Caddy there is no instance of this service.
        assert!(text.contains("reverse_proxy 10.0.1.11:3000 10.0.1.13:3000 {"));
    }
}

#[test]
fn the_longest_path_comes_first() {
    let cluster = full_cluster(caddy);
    let text = file(&cluster, "hosts/node-1/config/caddy-1/caddy/Caddyfile");
    let at = |handler: &str| text.find(handler).unwrap();
    assert!(at("@route-1 path /v1/* /v1\n") < at("@route-2 path /* /\n"));
}

#[test]
fn the_edge_leads_to_it_and_it_to_the_services() {
    let cluster = full_cluster(caddy);
    assert_eq!(codes(&cluster), Vec::<String>::new());
    let plan = plan(&cluster, "hosts");
    let flows = |from: &str, to: &str| {
        let flow = Flow::new(&checked(from), &checked(to), &"http".into());
        plan.flows.contains(&flow)
    };
    assert!(flows("nginx", "caddy") && flows("caddy", "gateway") && flows("caddy", "api"));
    assert!(!flows("nginx", "gateway"));
}

#[test]
fn with_a_domain_name_it_is_the_edge() {
    let mut cluster = cluster();
    let api = cluster.add(Web::new("api").on([NODES[0]]).port(3000));
    cluster.add(
        Caddy::new("caddy")
            .on([NODES[0]])
            .network(APP)
            .domain("shop.example.com")
            .with(Route::new("/", api.http())),
    );
    assert_eq!(codes(&cluster), Vec::<String>::new());
    insta::assert_snapshot!(
        "edge",
        file(&cluster, "hosts/node-1/config/caddy-1/caddy/Caddyfile")
    );
    let filter = file(&cluster, "hosts/node-1/system/etc/nftables.conf");
    assert!(filter.contains("tcp dport { 80, 443 }"), "{filter}");
}

#[test]
fn only_streams_are_never_kept_back() {
    let flushed = |streaming: bool| {
        let cluster = full_cluster(|api, _| {
            let route = Route::new("/", api.http());
            let caddy = Caddy::new("caddy").on(NODES).network(APP);
            caddy.with(match streaming {
                true => route.streaming(),
                false => route,
            })
        });
        file(&cluster, "hosts/node-1/config/caddy-1/caddy/Caddyfile").contains("flush_interval")
    };
    assert!(flushed(true));
    assert!(!flushed(false));
}

#[test]
fn a_program_with_a_capability_is_run_as_a_copy() {
    let cluster = full_cluster(caddy);
    let plan = plan(&cluster, "hosts");
    let workload = plan.workload(&checked("caddy")).unwrap();
    assert_eq!(workload.scratch_programs, [checked("/tmp")]);
    let script = file(&cluster, "hosts/node-1/config/caddy-1/caddy/start.sh");
    assert!(script.contains("exec /tmp/caddy-copy run"), "{script}");
}

#[test]
fn a_setting_waits_for_the_release_that_knows_it() {
    let with = |tag: &str| {
        let image = format!("caddy:{tag}");
        let images = [("caddy", image.as_str()), ("web", "example/web:1.0")];
        let cluster = Cluster::new("test", with_images(&images)).network(APP);
        let mut cluster = on_single_host(cluster.trusts(APP));
        let api = cluster.add(Web::new("api").on(NODES).port(18100));
        let route = Route::new("/", api.http());
        cluster.add(Caddy::new("caddy").on(NODES).with(route));
        file(&cluster, "hosts/node-1/config/caddy-1/caddy/Caddyfile")
    };
    assert!(!with("2.6.4").contains("stream_close_delay"));
    for tag in ["2.8.4-alpine", "2.11.4"] {
        assert!(with(tag).contains("stream_close_delay 600s"), "{tag}");
    }
}

#[test]
fn only_domain_names_are_served_on_a_public_address() {
    let public = |cluster| with_host(cluster, 0, |host| host.public(checked("203.0.113.7")));
    let path = "hosts/node-1/config/caddy-1/caddy/Caddyfile";
    let mut edge = cluster();
    let api = edge.add(Web::new("api").on([NODES[0]]).port(3000));
    let own = Caddy::new("caddy")
        .on([NODES[0]])
        .domain("shop.example.com");
    edge.add(own.with(Route::new("/", api.http())));
    let edge = public(edge);
    assert!(codes(&edge).is_empty());
    let text = file(&edge, path);
    assert!(
        text.contains("\nhttps://shop.example.com {\n\tbind 10.0.1.11 203.0.113.7\n"),
        "{text}"
    );
    assert_eq!(text.matches("203.0.113.7").count(), 1);
    assert_eq!(text.matches("reverse_proxy 10.0.1.11:3000").count(), 2);
    let firewall = file(&edge, "hosts/node-1/system/etc/nftables.conf");
    assert!(firewall.contains("  ip daddr 203.0.113.7 tcp dport { 80, 443 } accept"));
    assert_eq!(firewall.matches("203.0.113.7").count(), 1);
    // Behind Nginx it is not the edge.
    assert_eq!(
        file(&public(full_cluster(caddy)), path),
        file(&full_cluster(caddy), path)
    );
}
