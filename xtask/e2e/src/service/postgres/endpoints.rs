//! Finds the addresses and connection settings for a PostgreSQL cluster.
//!
//! In: the pools, the balancers that lead to the primary, and the connection strings of applications. Out: the settings to
//! connect to each member from this machine. This module does not know the statements that are sent.

use tokio_postgres::Config;
use tokio_postgres::config::{Host, SslMode};

use super::{CONNECT_TIMEOUT, Postgres};
use crate::contract::{self, AddressedMember, LocalAddress};

impl Postgres {
    /// How applications reach the primary: each member that they connect to, with the connection settings.
    pub(super) fn connections(&self) -> Vec<(&AddressedMember, Config)> {
        let pooled = self.pool_configs();
        if !pooled.is_empty() {
            return pooled;
        }
        let write = self.entry.write.iter();
        let connections = write.map(|member| (member, self.config(member.address)));
        connections.collect()
    }

    /// Every member of the pool, with the settings from an application's connection string if a connection file has one.
    pub(super) fn pool_configs(&self) -> Vec<(&AddressedMember, Config)> {
        let dsn = self.pool_dsn();
        let config = |address| match &dsn {
            Some((dsn, _)) => with_local_address(dsn, address),
            None => self.config(address),
        };
        let pool = self.pool.iter();
        let connections = pool.map(|member| (member, config(member.address)));
        connections.collect()
    }

    /// An application's connection string that leads to the pool, with its member. If only the applications of other databases use
    /// the pool, it is one of theirs with the test's database and role.
    pub(super) fn pool_dsn(&self) -> Option<(Config, &AddressedMember)> {
        if let Some((dsn_config, member)) = self.dsn_for(&self.pool) {
            return Some((dsn_config.clone(), member));
        }
        let (other, member) = first_dsn_to(&self.other_dsns, &self.pool)?;
        let mut config = other.clone();
        config
            .user(&self.entry.role)
            .password(&self.password)
            .dbname(&self.entry.database);
        Some((config, member))
    }

    /// The first connection string of an application that leads to one of `members`, with this member.
    pub(super) fn dsn_for<'a>(
        &'a self,
        members: &'a [AddressedMember],
    ) -> Option<(&'a Config, &'a AddressedMember)> {
        first_dsn_to(&self.dsns, members)
    }

    /// The settings for the application's role, without a connection string.
    pub(super) fn config(&self, address: LocalAddress) -> Config {
        let mut config = Config::new();
        config
            .user(&self.entry.role)
            .password(&self.password)
            .dbname(&self.entry.database)
            .ssl_mode(tls_mode(&self.entry));
        match &self.entry.server_name {
            Some(name) => {
                let mut config = with_host(&config, name, address);
                config.hostaddr(address.socket().ip());
                config
            }
            None => with_local_address(&config, address),
        }
    }
}

fn first_dsn_to<'a>(
    all: &'a [Config],
    members: &'a [AddressedMember],
) -> Option<(&'a Config, &'a AddressedMember)> {
    all.iter().find_map(|dsn_config| {
        let member = members
            .iter()
            .find(|member| connects_to(dsn_config, member));
        Some((dsn_config, member?))
    })
}

/// Whether clients of an entry speak TLS. This client verifies names in every mode.
pub(super) fn tls_mode(entry: &contract::Postgres) -> SslMode {
    match entry.tls {
        true => SslMode::Require,
        false => SslMode::Disable,
    }
}

/// The name of a member in messages.
pub(super) fn member_label(member: &AddressedMember) -> String {
    format!("{} at {}", member.service, member.address)
}

/// Whether a connection string leads to the member, by its name or by its address.
pub(super) fn connects_to(config: &Config, member: &AddressedMember) -> bool {
    let address = member.address.socket();
    let at_port = config.get_ports() == [address.port()];
    config.get_hosts().iter().any(|host| match host {
        Host::Tcp(name) => {
            *name == member.service || (at_port && *name == address.ip().to_string())
        }
        Host::Unix(_) => false,
    })
}

/// The settings of a connection string, with the address at which this machine reaches the member.
pub(super) fn with_local_address(config: &Config, address: LocalAddress) -> Config {
    with_host(config, &address.socket().ip().to_string(), address)
}

fn with_host(base_config: &Config, host: &str, address: LocalAddress) -> Config {
    let mut config = Config::new();
    config
        .host(host)
        .port(address.socket().port())
        .ssl_mode(base_config.get_ssl_mode())
        .connect_timeout(CONNECT_TIMEOUT)
        .application_name("lurus-e2e");
    base_config.get_user().map(|user| config.user(user));
    let password = base_config.get_password();
    password.map(|password| config.password(password));
    base_config
        .get_dbname()
        .map(|database| config.dbname(database));
    config
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connection_string_is_led_to_whom_it_names() {
        let member = |text: &str| serde_json::from_str::<AddressedMember>(text).unwrap();
        let pool = member(r#"{"service": "pool-1", "address": "10.0.1.5:16432"}"#);
        let dsn_config = |host: &str| -> Config {
            let dsn = format!("postgresql://app:hunter2@{host}/orders?sslmode=disable");
            dsn.parse().unwrap()
        };
        for (host, leads) in [
            ("pool-1:6432", true),
            ("10.0.1.5:16432", true),
            ("10.0.1.5:5000", false),
            ("haproxy-1:6432", false),
        ] {
            assert_eq!(connects_to(&dsn_config(host), &pool), leads, "{host}");
        }
        let led = with_local_address(&dsn_config("pool-1:6432"), pool.address);
        assert_eq!(led.get_hosts(), [Host::Tcp("10.0.1.5".to_owned())]);
        assert_eq!(led.get_ports(), [16432]);
        assert_eq!(led.get_password(), Some(b"hunter2".as_slice()));
    }
}
