//! What the proxies do to open connections when instances are unready, when a host is silent, and when a client is.

use lurus_spec::Compiled;
use lurus_spec::product::service::ServiceRef;

use super::network::output;
use super::*;
use crate::compiled::read;

#[derive(Clone, Copy, Debug)]
enum Proxy {
    Nginx,
    /// With so many instances on each host.
    CaddyBehindNginx(u32),
    CaddyAsEdge,
    /// HAProxy with `.balances(…)`.
    Balancer,
    /// HAProxy with `.nats(…)`.
    NatsBalancer,
}

fn web(cluster: &mut Cluster, service: Service) -> ServiceRef {
    let service = service.port("http", 9000).env("PORT", Own::port("http"));
    cluster.add(service.readiness(Check::http("/ready")))
}

/// Gives the namespace the TCP timers of the first host. The other settings would change this machine.
fn set_timers(network: &Network, compiled: &Compiled) {
    let file = read(
        compiled,
        "test/hosts/node-1/system/etc/sysctl.d/60-lurus-test.conf",
    );
    let timers = file
        .lines()
        .filter(|line| line.starts_with("net.ipv4.tcp_"));
    output(
        network
            .inside("sysctl")
            .args(timers.map(|line| line.replace(' ', ""))),
    );
}

fn haproxy(network: &mut Network, compiled: &Compiled) {
    // Compose wants the secrets of all members.
    let file = read(compiled, "test/hosts/node-1/docker-compose.yml");
    let names = file
        .split("${")
        .skip(1)
        .filter_map(|rest| rest.split_once(":?"));
    let secrets: String = names.map(|(name, _)| format!("{name}=right\n")).collect();
    network.start_member(compiled, "haproxy-1", &secrets);
}

fn run(network: &Network, scenario: &str, port: &str) {
    let script = "servers/edge/connections.py";
    println!(
        "{}",
        output(
            network
                .inside("python3")
                .args([script, scenario, EDGE, port])
        )
    );
}

impl Proxy {
    fn assert_passes(self, scenario: &str) {
        let (mut cluster, mut network) = (empty(), Network::new());
        let far = service("web").on([NODE_2, NODE_3]);
        let stream = |to| Route::new("/", to).streaming();
        match self {
            Self::Nginx => {
                let web = web(&mut cluster, far);
                cluster.add(nginx([stream(web.http())]));
            }
            Self::CaddyBehindNginx(each) => {
                let web = web(&mut cluster, service("web").on(NODES).replicas(each));
                let caddy = cluster.add(Caddy::new("caddy").on(NODES).with(stream(web.http())));
                cluster.add(nginx([stream(caddy.http())]));
            }
            Self::CaddyAsEdge => {
                let web = web(&mut cluster, far);
                cluster.add(
                    Caddy::new("caddy")
                        .on([NODE_1])
                        .domain(NAME)
                        .with(stream(web.http())),
                );
            }
            Self::Balancer => {
                let web = web(&mut cluster, far);
                cluster.add(
                    HaProxy::new("haproxy")
                        .on([NODE_1])
                        .balances(&web, "http", 8500),
                );
            }
            Self::NatsBalancer => {
                let events = cluster.add(Nats::new("events").on(NODES));
                cluster.add(HaProxy::new("haproxy").on(NODES).nats(&events, 8500));
            }
        }
        let compiled = compiled(&cluster);
        set_timers(&network, &compiled);
        match self {
            Self::Nginx => drop(network.start_member(&compiled, "edge-1", "")),
            Self::CaddyBehindNginx(_) => {
                (1..=3)
                    .for_each(|host| network.start_caddy(&pinned_image("caddy"), &compiled, host));
                network.start_member(&compiled, "edge-1", "");
            }
            Self::CaddyAsEdge => network.start_caddy(&pinned_image("caddy"), &compiled, 1),
            Self::Balancer | Self::NatsBalancer => haproxy(&mut network, &compiled),
        }
        let port = if matches!(self, Self::Balancer | Self::NatsBalancer) {
            "8500"
        } else {
            "443"
        };
        run(&network, scenario, port);
    }
}

/// The scenarios mostly wait, so they run side by side.
fn assert_all_pass(scenario: &str, proxies: &[Proxy]) {
    std::thread::scope(|scope| {
        for proxy in proxies {
            let thread = std::thread::Builder::new().name(format!("{proxy:?}"));
            thread
                .spawn_scoped(scope, || proxy.assert_passes(scenario))
                .expect("a thread");
        }
    });
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn no_request_fails_while_all_instances_are_unready() {
    use Proxy::*;
    assert_all_pass(
        "all_unready",
        &[
            Nginx,
            CaddyBehindNginx(1),
            CaddyBehindNginx(2),
            CaddyAsEdge,
            Balancer,
        ],
    );
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn a_stream_from_a_silent_host_ends_and_a_slow_one_does_not() {
    use Proxy::*;
    assert_all_pass(
        "silent",
        &[Nginx, CaddyBehindNginx(1), CaddyAsEdge, Balancer],
    );
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn haproxy_closes_the_sessions_of_the_only_unready_instance() {
    Proxy::Balancer.assert_passes("one_unready");
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn haproxy_closes_sessions_that_began_while_all_members_were_unready() {
    assert_all_pass("last_unready", &[Proxy::Balancer, Proxy::NatsBalancer]);
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn behind_both_proxies_another_host_answers_for_a_crashed_instance() {
    Proxy::CaddyBehindNginx(1).assert_passes("crash");
}

#[test]
#[ignore = "needs root and Docker; .ci/run has them"]
fn quiet_subscribers_stay_connected() {
    let mut cluster = empty();
    let cache = cluster.add(Redis::new("cache").on(NODES));
    let events = cluster.add(Nats::new("events").on(NODES));
    let proxy = HaProxy::new("haproxy").on(NODES).session_timeout("2s");
    cluster.add(proxy.redis(&cache, 6380).nats(&events, 4223));
    let mut network = Network::new();
    let redis = "bind 10.0.1.12\nprotected-mode no\nuser probe on >probe +ping +role\n";
    network.start(&pinned_image("redis"), redis, "redis-server /etc/test.conf");
    let nats = "listen: 10.0.1.12:4222\nhttp: 10.0.1.12:8222\njetstream { store_dir: /tmp }\n";
    network.start(&pinned_image("nats"), nats, "nats-server -c /etc/test.conf");
    haproxy(&mut network, &compiled(&cluster));
    run(&network, "quiet", "0");
}
