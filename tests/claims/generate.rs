//! Draws a layout from a seed. Hosts, zones, products, modes and placements do not depend on each other, except that most are
//! plausible: otherwise the compiler would refuse nearly all of them.

use std::fmt::Display;

use fastrand::Rng;

type Hosts = Vec<usize>;

/// The components that wait for a store, from the first proxy to the edge.
const CLIENTS: &[&str] = &[
    "proxy",
    "rproxy",
    "nproxy",
    "aproxy",
    "jobs-proxy",
    "worker-proxy",
    "pool",
    "web",
    "caddy",
    "nginx",
    "vip",
];

pub(super) fn layout(seed: u64) -> String {
    let mut generator = LayoutGenerator::site(Rng::with_seed(seed));
    let web = generator.service();
    let mut proxies = Vec::new();
    if generator.percent(55) {
        proxies.push(generator.postgres(&web));
    }
    if generator.percent(30) {
        proxies.extend(generator.redis(&web));
    }
    if generator.percent(20) {
        generator.redis_cluster();
    }
    if generator.percent(30) {
        proxies.extend(generator.nats(&web));
    }
    generator.proxies(proxies);
    if generator.percent(20) {
        let servers = generator.voters();
        generator.set_hosts("consul", &servers);
    }
    if generator.percent(35) {
        generator.api(&web);
    }
    if generator.percent(55) {
        generator.edge(&web);
    }
    if generator.percent(20) {
        let hosts = generator.instances();
        generator.set_hosts("prometheus", &hosts);
    }
    if generator.percent(30) {
        generator.second_claim();
    }
    generator.line()
}

struct LayoutGenerator {
    rng: Rng,
    zones: Vec<u8>,
    /// Whether the claim is for two hosts, which takes more members of everything.
    is_large: bool,
    words: Vec<String>,
    except: Vec<&'static str>,
}

/// An HAProxy in front of a store.
struct Proxy {
    name: &'static str,
    clients: Hosts,
    servers: Hosts,
}

impl LayoutGenerator {
    fn site(mut rng: Rng) -> Self {
        let loss = ["1h", "1h", "2h", "1z", "1z", "a"][rng.usize(..6)];
        let is_large = loss == "2h";
        let hosts = rng.u8(if is_large { 5 } else { 3 }..=17);
        let count = match loss {
            "1z" => 3,
            "a" => rng.u8(2..=3),
            _ => rng.u8(1..=3),
        };
        let zones = (0..hosts).map(|host| match host < count || rng.u8(..100) < 70 {
            true => b'a' + host % count,
            false => b'a' + rng.u8(..count),
        });
        let zones: Vec<u8> = zones.collect();
        let words = vec![format!("zones={}", String::from_utf8_lossy(&zones))];
        let mut generator = Self {
            rng,
            zones,
            is_large,
            words,
            except: Vec::new(),
        };
        generator.claim("claim", loss);
        generator.flag(30, "tls");
        generator.maybe(35, "nets", &["both", "sparse"]);
        generator.flag(15, "operators");
        generator
    }

    fn claim(&mut self, key: &str, loss: &str) {
        let time = match self.percent(60) {
            true => self.pick(&[
                ":10s", ":20s", ":30s", ":30s", ":30s", ":39s", ":45s", ":45s", ":60s",
            ]),
            false => "",
        };
        self.set(key, format!("{loss}{time}"));
    }

    /// It may leave a store out, with or without the components that wait for it.
    fn second_claim(&mut self) {
        let losses = ["1h", "1h", "1z", "a", "b"];
        let has_zones = self.zones.contains(&b'b');
        let loss = self.pick(&losses[..if has_zones { 5 } else { 2 }]);
        self.claim("also", loss);
        let stores =
            self.present_components(&["pg", "redis", "rc", "nats", "consul", "api", "web"]);
        if self.percent(70) {
            let mut spared = vec![self.pick(&stores)];
            if self.percent(50) {
                spared.extend(self.present_components(CLIENTS));
            }
            self.set("spares", spared.join(","));
        }
    }

    fn service(&mut self) -> Hosts {
        let web = self.instances();
        self.set_hosts("web", &web);
        self.maybe(20, "replicas", &[2]);
        self.flag(85, "ready");
        web
    }

    fn postgres(&mut self, web: &Hosts) -> Proxy {
        let sizes: &[usize] = if self.is_large {
            &[3, 4, 4, 5, 5]
        } else {
            &[2, 3, 3, 3, 4, 5]
        };
        let members = self.random_hosts(sizes);
        let etcd = match self.percent(40) && members.len() % 2 == 1 {
            true => members.clone(),
            false => self.voters(),
        };
        self.set_hosts("pg", &members);
        self.set_hosts("etcd", &etcd);
        if self.percent(20) {
            let (workers, standbys) = (self.pick(&[1, 2, 3]), self.pick(&[1, 1, 2]));
            self.set("citus", workers);
            self.set("standbys", standbys);
        } else {
            self.flag(15, "patroni3");
        }
        self.maybe(40, "sync", &["off", "strict"]);
        self.maybe(10, "election", &["500ms", "2s"]);
        self.flag(30, "reads");
        if self.percent(35) {
            let host = self.random_hosts(&[1]);
            self.set_hosts("backups", &host);
            self.except.push("backups");
        }
        let mut clients = web.clone();
        if self.percent(45) {
            clients = self.proxy_hosts(web, &members);
            self.set_hosts("pool", &clients);
        }
        Proxy {
            name: "proxy",
            clients,
            servers: members,
        }
    }

    /// On one host, it is an optional cache.
    fn redis(&mut self, web: &Hosts) -> Option<Proxy> {
        let servers = match self.percent(25) {
            true => self.random_hosts(&[1, 1, 4, 6]),
            false => self.voters(),
        };
        self.set_hosts("redis", &servers);
        if servers.len() == 1 {
            self.except.push("redis");
            return None;
        }
        self.maybe(25, "minrep", &[0, 2]);
        Some(Proxy {
            name: "rproxy",
            clients: web.clone(),
            servers,
        })
    }

    fn redis_cluster(&mut self) {
        let hosts = self.random_hosts(&[3, 5, 6, 6, 9, 10]);
        self.set_hosts("rc", &hosts);
        self.maybe(40, "shards", &[4, 5]);
        self.maybe(if self.is_large { 90 } else { 20 }, "copies", &[2]);
        self.maybe(15, "nodetimeout", &["2s", "15s"]);
    }

    fn nats(&mut self, web: &Hosts) -> Option<Proxy> {
        let servers = self.voters();
        self.set_hosts("nats", &servers);
        let replicas = if self.is_large {
            [5, 5, 5, 5, 3]
        } else {
            [3, 3, 3, 5, 1]
        };
        self.maybe(80, "stream", &replicas);
        let clients = web.clone();
        self.percent(65).then_some(Proxy {
            name: "nproxy",
            clients,
            servers,
        })
    }

    /// Places the proxies, and perhaps a second one for all their stores: elsewhere, or on some of the clients' hosts instead.
    fn proxies(&mut self, proxies: Vec<Proxy>) {
        let mut taken_over = Hosts::new();
        if let Some(first) = proxies.first().filter(|_| self.percent(25)) {
            // Its name sorts before or after those of the others.
            let name = self.pick(&["jobs-proxy", "worker-proxy"]);
            let hosts = match self.percent(50) {
                true => self.instances(),
                false => {
                    taken_over = first.clients[first.clients.len() / 2..].to_vec();
                    self.except.push(name);
                    self.except.extend(proxies.iter().map(|proxy| proxy.name));
                    taken_over.clone()
                }
            };
            self.set_hosts(name, &hosts);
        }
        for proxy in proxies {
            let mut hosts = self.proxy_hosts(&proxy.clients, &proxy.servers);
            if hosts.iter().any(|host| !taken_over.contains(host)) {
                hosts.retain(|host| !taken_over.contains(host));
            }
            self.set_hosts(proxy.name, &hosts);
        }
    }

    fn api(&mut self, web: &Hosts) {
        let api = match self.percent(60) {
            true => web.clone(),
            false => self.instances(),
        };
        self.set_hosts("api", &api);
        self.flag(15, "optional");
        if self.percent(35) {
            let hosts = self.proxy_hosts(web, &api);
            self.set_hosts("aproxy", &hosts);
        }
    }

    /// Nginx, Caddy, or Caddy behind Nginx.
    fn edge(&mut self, web: &Hosts) {
        self.flag(15, "sticky");
        if self.percent(15) {
            // With a domain name, it has to be alone.
            let caddy = self.random_hosts(&[1]);
            self.set_hosts("caddy", &caddy);
            if self.percent(70) {
                self.except.push("caddy");
            }
            return;
        }
        if self.percent(50) {
            let caddy = self.proxy_hosts(web, web);
            self.set_hosts("caddy", &caddy);
            if self.percent(30) {
                return;
            }
        }
        let nginx = self.proxy_hosts(web, web);
        self.set_hosts("nginx", &nginx);
        if self.percent(60) {
            let vip = self.proxy_hosts(&nginx, &nginx);
            self.set_hosts("vip", &vip);
        }
    }

    /// Some hosts. Mostly they are spread over the zones, as a careful author would do.
    fn random_hosts(&mut self, sizes: &[usize]) -> Hosts {
        let mut hosts = Hosts::from_iter(0..self.zones.len());
        self.rng.shuffle(&mut hosts);
        if self.percent(80) {
            let order = hosts.clone();
            hosts.sort_by_key(|host| {
                let before = order.iter().take_while(|other| *other != host);
                before
                    .filter(|other| self.zones[**other] == self.zones[*host])
                    .count()
            });
        }
        hosts.truncate(self.pick(sizes));
        hosts
    }

    fn voters(&mut self) -> Hosts {
        self.random_hosts(if self.is_large {
            &[5, 5, 5, 7]
        } else {
            &[3, 3, 3, 5]
        })
    }

    fn instances(&mut self) -> Hosts {
        self.random_hosts(if self.is_large {
            &[3, 3, 4, 5]
        } else {
            &[2, 2, 3, 3, 4]
        })
    }

    /// The hosts of a proxy: those of its clients, all, those of its servers, or any.
    fn proxy_hosts(&mut self, clients: &Hosts, servers: &Hosts) -> Hosts {
        match self.rng.u8(..10) {
            0..7 => clients.clone(),
            7 => (0..self.zones.len()).collect(),
            8 => servers.clone(),
            _ => self.instances(),
        }
    }

    fn percent(&mut self, chance: u8) -> bool {
        self.rng.u8(..100) < chance
    }

    fn pick<T: Copy>(&mut self, of: &[T]) -> T {
        of[self.rng.usize(..of.len())]
    }

    fn flag(&mut self, chance: u8, key: &str) {
        if self.percent(chance) {
            self.words.push(key.to_owned());
        }
    }

    fn maybe(&mut self, chance: u8, key: &str, values: &[impl Display + Copy]) {
        if self.percent(chance) {
            let value = self.pick(values);
            self.set(key, value);
        }
    }

    fn set(&mut self, key: &str, value: impl Display) {
        self.words.push(format!("{key}={value}"));
    }

    fn set_hosts(&mut self, component: &str, hosts: &Hosts) {
        let numbers = Vec::from_iter(hosts.iter().map(usize::to_string));
        self.set(component, numbers.join(","));
    }

    fn present_components(&self, components: &[&'static str]) -> Vec<&'static str> {
        let has = |name: &&str| {
            self.words
                .iter()
                .any(|word| word.starts_with(&format!("{name}=")))
        };
        components.iter().copied().filter(has).collect()
    }

    fn line(mut self) -> String {
        if !self.except.is_empty() {
            self.set("except", self.except.join(","));
        }
        self.words.join(" ")
    }
}
