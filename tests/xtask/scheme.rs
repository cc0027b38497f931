//! PostgreSQL setups that no cluster of `spec/` has. For each: the smallest cluster that uses it, the services that it needs
//! beside it on the engine, and its procedures. One has backups, also of a single Redis. There is also an edge in front of a
//! WebSocket server.
//!
//! In: the inventory of release 0.1. Out: clusters as data, and a compose file that extends theirs. Nothing is started here.
//!
//! The names of the clusters begin with `e2e-`, so that the compose project in their files and runbooks is one that the test may
//! delete.

mod backups;
mod clusters;
mod follow;
mod run;

use lurus_spec::component::Cluster;
use released::inventory::minimal::{hosts, inventory, networks};

use self::clusters::{DATABASE, HOST, PG, ROLE, citus, managed, streaming, websocket};
use self::run::{Outside, Scheme, Switch};

pub(crate) use self::clusters::{on_one_engine, with_images};
pub(crate) use self::run::run;

/// All setups.
const SCHEMES: [Scheme; 4] = [
    Scheme {
        switch: Some(Switch {
            component: PG,
            after: || streaming(hosts::NODE_2),
        }),
        ..started(|| streaming(hosts::NODE_1))
    },
    started(citus),
    Scheme {
        outside: Some(server),
        ..started(managed)
    },
    Scheme {
        upgrade: Some("ai.lurus.cn/live/"),
        ..started(websocket)
    },
];

/// A cluster that is started, and nothing else.
const fn started(cluster: fn() -> Cluster) -> Scheme {
    Scheme {
        cluster,
        outside: None,
        switch: None,
        upgrade: None,
    }
}

/// An external server with the role and the database that the cluster uses. It reads a copy of its key, because it refuses a key
/// file that others may read.
fn server() -> Outside {
    let inventory = inventory();
    let image = &inventory
        .image("postgres")
        .expect("spec/images.toml pins what Patroni is built on")
        .image;
    let data = networks::DATA.name();
    let compose = format!(
        r#"services:
  outside:
    image: "{image}"
    entrypoint: [/bin/sh, -ec]
    command:
      - |
        install -d -o postgres -m 700 /tmp/tls
        install -o postgres -m 600 /tls/tls.crt /tls/tls.key /tmp/tls
        exec docker-entrypoint.sh postgres -c ssl=on -c ssl_cert_file=/tmp/tls/tls.crt -c ssl_key_file=/tmp/tls/tls.key
    environment:
      POSTGRES_USER: {ROLE}
      POSTGRES_DB: {DATABASE}
      POSTGRES_PASSWORD: "${{PG_APP_PASSWORD:?}}"
    volumes: ["./outside:/tls:ro"]
    networks:
      {data}:
        aliases: [{HOST}]
    healthcheck:
      test: [CMD, pg_isready, --username={ROLE}, --dbname={DATABASE}, --host=127.0.0.1]
      interval: 2s
      retries: 30
    restart: unless-stopped
"#
    );
    Outside {
        host: HOST,
        image: image.to_string(),
        compose,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_scheme_passes_every_check() {
        for scheme in &SCHEMES {
            let after = scheme.switch.as_ref().map(|switch| (switch.after)());
            for cluster in [(scheme.cluster)()].into_iter().chain(after) {
                if let Err(report) = lurus_spec::compile(&cluster) {
                    panic!("{}: {report:?}", cluster.name.value);
                }
                assert!(cluster.name.value.as_str().starts_with("e2e-"));
            }
        }
    }
}
