//! What steps can change in the description. `tests/shop/sequence.rs` reads its text.

use serde::{Deserialize, Serialize};

use crate::machines::Host;

/// On the laptops' address.
pub(crate) const BUCKET: &str = "http://10.0.0.1:8333";

pub(crate) const VIRTUAL_IP: &str = "10.0.0.100";

const PINS: &str = include_str!("../../../../xtask/lurus/template/spec/images.toml");
/// A team keeps its pins through upgrades.
const RELEASED_PINS: &str = include_str!("../../../frozen/spec/images.toml");
/// For the products that the template lacks.
const EXAMPLE_PINS: &str = include_str!("../../../../spec/images.toml");
/// The releases from which the step `pins` upgrades.
const OLDER_PINS: &str = "haproxy = \"haproxy:2.8.10-alpine\"\nnats = \"nats:2.10.18-alpine\"\n";
pub(crate) const STAGING_ADDRESS: &str = "10.0.0.200";
/// The application encrypts with it, so it is never rotated.
pub(crate) const ENCRYPTION_KEY: &str = "LEDGER_KEY";
/// Hosts reach no registry, so they get all tags of the application at the start, and releases take them in turn.
pub(crate) const TAGS: usize = 8;

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Description {
    pub(crate) hosts: Vec<Host>,
    /// Those of Redis Cluster and NATS, once they have their own.
    pub(crate) store_hosts: Vec<Host>,
    pub(crate) release: usize,
    pub(crate) is_bad_release: bool,
    /// How often the options have changed.
    pub(crate) options: usize,
    /// The retention of the backups, unless it is the default.
    pub(crate) backup_days: Option<usize>,
    /// A team that upgrades Lurus keeps the description that it has.
    pub(crate) has_released_template: bool,
    /// What replaces the template's encryption: `default` or `off`.
    #[serde(default)]
    pub(crate) encryption: Option<String>,
    /// Whether PostgreSQL still waits for the step `debian`.
    #[serde(default)]
    pub(crate) has_older_debian: bool,
    /// Whether HAProxy and NATS still wait for the step `pins`.
    #[serde(default)]
    pub(crate) has_older_pins: bool,
    /// Whether the application connects through PgBouncer.
    #[serde(default)]
    pub(crate) has_pool: bool,
    /// Whether it is the light cluster, and not the template's.
    pub(crate) is_light: bool,
    /// Whether each shard of its Redis has got a second replica, which it then keeps.
    #[serde(default)]
    pub(crate) has_more_replicas: bool,
    /// Whether the application has a volume, and the backups an off-site copy.
    pub(crate) has_uploads: bool,
    /// Whether PostgreSQL has only its first member.
    pub(crate) has_single_pg: bool,
}

impl Description {
    pub(crate) fn all_hosts(&self) -> Vec<Host> {
        [&self.hosts[..], &self.store_hosts].concat()
    }

    /// A standby cannot start with lower limits than its primary, so each direction needs another order of restarts.
    pub(crate) fn parameters(&self) -> [(&'static str, &'static str); 4] {
        [
            ("max_connections", ["200", "150", "220"]),
            ("max_worker_processes", ["8", "12", "10"]),
            ("max_files_per_process", ["1000", "2000", "1500"]),
            ("work_mem", ["4MB", "3MB", "2MB"]),
        ]
        .map(|(name, values)| (name, values[self.options % 3]))
    }

    pub(crate) fn cache_mebibytes(&self) -> usize {
        [256, 300, 200][self.options % 3]
    }

    /// The members of `etcd`, `pg` or `web`, with their hosts.
    pub(crate) fn members(&self, component: &str) -> Vec<(String, Host)> {
        let max = match component {
            "pg" if self.has_single_pg => 1,
            "pg" => 4,
            "web" if self.is_light => 3,
            _ => usize::MAX,
        };
        let names = (1..=max).map(|number| format!("{component}-{number}"));
        names.zip(self.hosts.iter().copied()).collect()
    }

    pub(crate) fn text(&self) -> String {
        let quality = if self.is_bad_release { "bad-" } else { "" };
        let mut text = format!("release {quality}{}\n", self.release);
        text += &format!("image web {}\n", self.application(self.release));
        text += &format!("cache-memory {}MiB\n", self.cache_mebibytes());
        if self.has_single_pg {
            text += "single pg\n";
        }
        if self.has_pool {
            text += "pool pgbouncer\n";
        }
        let extra = pins(EXAMPLE_PINS).filter(|(name, _)| match *name {
            "caddy" | "consul" | "nats" => self.is_light,
            "pgbouncer" | "pgbouncer-exporter" => self.has_pool,
            _ => false,
        });
        let own = match self.has_released_template {
            true => RELEASED_PINS,
            false => PINS,
        };
        for (name, image) in pins(own).filter(|(name, _)| *name != "web").chain(extra) {
            let image = match name {
                "postgres" if self.has_older_debian => image.replace("trixie", "bookworm"),
                "redis" => std::env::var("REDIS_IMAGE").unwrap_or_else(|_| image.to_owned()),
                "haproxy" | "nats" if self.has_older_pins => {
                    text += &format!("later-image {name} {image}\n");
                    let older = pins(OLDER_PINS).find(|(own, _)| *own == name);
                    older.expect("both have an older pin").1.to_owned()
                }
                _ => image.to_owned(),
            };
            text += &format!("image {name} {image}\n");
        }
        text.extend(
            self.store_hosts
                .iter()
                .map(|host| format!("store {host}\n")),
        );
        for host in self.all_hosts() {
            text += &format!("host {host} {}\n", host.address());
        }
        for (name, value) in self.parameters() {
            text += &format!("parameter {name} {value}\n");
        }
        text.extend(self.backup_days.map(|days| format!("keep {days}d\n")));
        text += "key ledger-key\n";
        if self.has_released_template {
            text += "template released\n";
        }
        text.extend(
            self.encryption
                .iter()
                .map(|it| format!("encryption {it}\n")),
        );
        if self.has_uploads {
            text += &format!("bucket {BUCKET}\n");
        }
        if self.has_more_replicas {
            text += "redis-replicas 2\n";
        }
        if self.is_light {
            text += &format!("virtual-ip {VIRTUAL_IP}\n");
            let extra = self.hosts.iter().skip(3);
            text.extend(extra.map(|host| format!("server {host}\n")));
        }
        text
    }

    /// The image of a release. It is named after the folder of its sources.
    pub(crate) fn application(&self, release: usize) -> String {
        let name = if self.is_light { "gateway" } else { "ledger" };
        format!("lurus-test/{name}:1.0.{}", release % TAGS)
    }
}

fn pins(file: &'static str) -> impl Iterator<Item = (&'static str, &'static str)> {
    let lines = file.lines().filter(|line| !line.starts_with('#'));
    lines.filter_map(|line| line.strip_suffix('"')?.split_once(" = \""))
}
