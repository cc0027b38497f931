//! No text or path makes the compiler panic. `OPTION_SEEDS=1000 cargo test --test compiler random_options` tries more.

use std::panic::{AssertUnwindSafe, catch_unwind};

use fastrand::Rng;
use lurus_spec::component::Component;
use lurus_spec::model::Described;
use lurus_spec::prelude::*;

use crate::rules::site::{NODE_1, NODE_3, NODES, ready_for_backups};

/// Texts at the edges of what some type accepts. Most other texts are refused at once, and never reach a target.
const BOUNDARY_TEXTS: &str = "0B|1B|1KiB|1MiB|3GiB|16777215TiB|18446744073709551615B|0ms|1ms|1s|90s|7d|213503982334d|1|80|65535|1%|100% above 16777215TiB|\
    0.0.0.0/0|10.0.1.11/32|10.0.1.200|10.9.0.1:2379|every 6h|03:00|* * * * *|https://a.example.com/a@b?c=d|a.example.com|*.example.com|\
    gzip on;|a { b; }|lazyfree-lazy-expire yes|a@example.com|C.UTF-8|postgresql://a@b.example.com/c";
const PIECES: [&str; 20] = [
    "a", "b", "web", "Z", "0", "9", "-", "_", ".", "..", "@", "+", "~", "/", "$", " ", "é", "tmp",
    "etc", "%",
];

fn word(random: &mut Rng) -> String {
    let pieces = &PIECES[..*random.choice(&[3, 8, 12, 20]).unwrap()];
    let word: String = (0..random.usize(1..5))
        .map(|_| *random.choice(pieces).unwrap())
        .collect();
    match random.u8(..6) {
        0 => word
            .chars()
            .cycle()
            .take(*random.choice(&[20, 31, 40, 63, 101, 255]).unwrap())
            .collect(),
        _ => word,
    }
}

fn path(random: &mut Rng) -> String {
    (0..random.usize(1..4))
        .map(|_| format!("/{}", word(random)))
        .collect()
}

fn text(random: &mut Rng) -> String {
    match random.u8(..3) {
        0 => word(random),
        1 => path(random),
        _ => (*random
            .choice(&Vec::from_iter(BOUNDARY_TEXTS.split('|')))
            .unwrap())
        .to_owned(),
    }
}

type Setter<C> = (&'static str, fn(C, &str) -> C);

struct Round {
    random: Rng,
    /// Picks the setters in turn, so that a few rounds reach all of them.
    turn: usize,
    calls: Vec<String>,
}

impl Round {
    /// The component after one of its setters has got a text that it accepts. `more` has those that take several values.
    fn edit<C: Component + Described + Clone>(&mut self, component: C, more: &[Setter<C>]) -> C {
        let setters: Vec<&Setter<C>> = more.iter().chain(C::TEXTS).collect();
        let (option, set) = setters[self.turn % setters.len()];
        let texts = (0..300).map(|_| text(&mut self.random));
        let mut edited = texts.map(|text| (set(component.clone(), &text), text));
        let Some((edited, text)) = edited.find(|(edited, _)| edited.refused().is_empty()) else {
            return component;
        };
        self.calls.push(format!("{}: .{option}({text:?})", C::KIND));
        edited
    }
}

fn leaked(text: &str) -> &'static str {
    text.to_owned().leak()
}

fn web() -> Service {
    Service::new("web", ImageRef::new("app"))
        .user(1000)
        .on([NODE_1])
        .port("http", 8000)
}

const SERVICE_SETTERS: [Setter<Service>; 13] = [
    ("file", |it, text| {
        it.file(text, "a\n").file("/etc/a", "b\n")
    }),
    ("file with a secret", |it, text| {
        it.file(text, Value::from(secret!("token")))
    }),
    ("file below", |it, text| {
        it.file(format!("{text}/a"), "a\n")
            .file(format!("{text}/b/c"), "b\n")
    }),
    ("text of a file", |it, text| {
        it.file("/app/a", text.to_owned())
    }),
    ("fill", |it, text| {
        it.file("/app/a", text.to_owned())
            .fill(text, secret!("token"))
    }),
    ("env", |it, text| {
        it.env(text, "a")
            .env("URL", "http://" + Value::from(Own::Address) + text)
    }),
    ("env_file", |it, text| it.env_file(&format!("A={text}"))),
    ("secret", |it, text| it.secret("A", text)),
    ("volume", |it, text| it.volume("files", text, "1GiB")),
    ("port", |it, text| it.port(leaked(text), 9000)),
    ("readiness", |it, text| {
        it.readiness(Check::http(leaked(text)))
    }),
    ("metrics", |it, text| it.metrics(leaked(text))),
    ("command", |it, text| it.command([text]).migrate([text])),
];

fn host() -> VirtualHost {
    VirtualHost::new("b.example.com").route("/", web().reference().http())
}

const EDGE_SETTERS: [Setter<Nginx>; 6] = [
    ("route", |it, text| {
        it.serves(host().route(text, web().reference().http()))
    }),
    ("deny", |it, text| it.serves(host().deny(text))),
    ("basic_auth", |it, text| it.serves(host().basic_auth(text))),
    ("header", |it, text| it.serves(host().header(text, text))),
    ("maintenance", |it, text| {
        it.serves(host().maintenance(text))
    }),
    ("certificate", |it, text| {
        it.certificate(Certificate::new(text).covers("c.example.com"))
    }),
];

const DATABASE_SETTERS: [Setter<Patroni>; 4] = [
    ("parameter", |it, text| it.parameter(text, text)),
    ("user", |it, text| it.user(SqlUser::new(text).reads("app"))),
    ("publication", |it, text| {
        it.database(SqlDatabase::new("b").publication(text))
            .logical_slot(text, "b")
    }),
    ("extension", |it, text| {
        it.database(SqlDatabase::new("b").extension(text))
    }),
];

/// Small clusters, which together have every product.
const CLUSTERS: [fn(&mut Round, &mut Cluster); 6] = [
    |round, cluster| {
        cluster.secret("token");
        cluster.add(round.edit(web(), &SERVICE_SETTERS));
    },
    |round, cluster| {
        let web = cluster.add(web());
        let edge = Nginx::new("edge")
            .on([NODE_1])
            .certificate(Certificate::new("all").covers("*.example.com"));
        let edge = edge.serves(VirtualHost::new("a.example.com").route("/", web.http()));
        let edge = cluster.add(round.edit(edge, &EDGE_SETTERS));
        cluster.keep(&edge, "k3s");
        let caddy = Caddy::new("caddy")
            .on([NODE_3])
            .with(Route::new("/", web.http()));
        let caddy = cluster.add(round.edit(caddy, &[]));
        cluster.keep(&caddy, "k3s");
    },
    |round, cluster| {
        let etcd = cluster.add(round.edit(Etcd::new("etcd").on([NODE_1]), &[]));
        cluster.keep(&etcd, "k3s");
        let pg = Patroni::new("pg").on([NODE_1]).etcd(&etcd).database("app");
        cluster.add(round.edit(pg, &DATABASE_SETTERS));
    },
    |round, cluster| {
        let pg = cluster.add(round.edit(Streaming::new("pg").on([NODE_1]).database("app"), &[]));
        let haproxy =
            cluster.add(round.edit(HaProxy::new("haproxy").on([NODE_1]).postgres(&pg), &[]));
        cluster.keep(&haproxy, "k3s");
        cluster.add(round.edit(PgBouncer::new("pool").on([NODE_1]).postgres(&pg), &[]));
    },
    |round, cluster| match round.random.u8(..4) {
        0 => drop(cluster.add(round.edit(RedisCluster::new("redis").on(NODES), &[]))),
        1 => drop(cluster.add(round.edit(ClickHouse::new("logs").on([NODE_1]), &[]))),
        2 => drop(cluster.add(round.edit(Nats::new("nats").on([NODE_1]), &[]))),
        _ => {
            let cache = cluster.add(round.edit(Redis::new("cache").on([NODE_1]), &[]));
            let backups = Backups::new("backups")
                .on([NODE_3])
                .of(&cache)
                .passphrase_stored("the safe");
            cluster.add(round.edit(backups, &[]));
        }
    },
    |round, cluster| match round.random.u8(..4) {
        0 => drop(cluster.add(round.edit(Consul::new("consul").on([NODE_1]), &[]))),
        1 => {
            let etcd = cluster.add(Etcd::new("etcd").on([NODE_1]));
            cluster.add(round.edit(Citus::new("pg").on(NODES).etcd(&etcd).database("app"), &[]));
        }
        2 => drop(cluster.add(round.edit(ManagedPostgres::new("pg"), &[]))),
        _ => {
            let alerts = cluster.add(round.edit(Alertmanager::new("alerts").on([NODE_1]), &[]));
            let prometheus = Prometheus::new("prometheus")
                .on([NODE_1])
                .alertmanager(&alerts);
            let prometheus = cluster.add(round.edit(prometheus, &[]));
            cluster.add(round.edit(
                Grafana::new("grafana").on([NODE_1]).datasource(&prometheus),
                &[],
            ));
            cluster.add(round.edit(NodeExporter::new("nodes").on([NODE_1]), &[]));
        }
    },
];

#[test]
fn no_accepted_text_makes_the_compiler_panic() {
    let seeds = std::env::var("OPTION_SEEDS").map_or(24, |count| count.parse().unwrap());
    let (mut panics, mut generated) = (Vec::new(), [0; CLUSTERS.len()]);
    for (turn, (kind, describe)) in
        (0..seeds).flat_map(|turn| CLUSTERS.iter().enumerate().map(move |it| (turn, it)))
    {
        let (random, calls) = (
            Rng::with_seed((turn * CLUSTERS.len() + kind) as u64),
            Vec::new(),
        );
        let mut round = Round {
            random,
            turn,
            calls,
        };
        let outcome = catch_unwind(AssertUnwindSafe(|| {
            let mut cluster = ready_for_backups([])
                .disposable()
                .target("k3s")
                .book(Language::English);
            describe(&mut round, &mut cluster);
            lurus_spec::compile(&cluster).is_ok()
        }));
        match outcome {
            Ok(is_generated) => generated[kind] += usize::from(is_generated),
            Err(_) => panics.push(round.calls.join(", ")),
        }
    }
    assert!(panics.is_empty(), "{}", panics.join("\n"));
    // Else the rules would have hidden the targets.
    assert!(generated.iter().all(|count| *count > 0), "{generated:?}");
}
