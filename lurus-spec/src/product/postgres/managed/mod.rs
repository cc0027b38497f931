//! PostgreSQL as a managed service outside the cluster, such as that of a cloud provider.
//!
//! Nothing of it runs in the cluster. The cluster knows only its names, its ports and a reference to a password. The provider
//! keeps it available, and creates its roles and databases.

mod check;

#[cfg(test)]
mod tests;

use serde_json::json;

use crate::component::{
    Component, Declaration, Endpoint, Lowering, Reach, SecretDeclaration, ServedBy, Site, Transport,
};
use crate::literal::{AbsPath, DomainName, Port};
use crate::localization::Words;
use crate::model::{Meta, Setting};
use crate::plan::{ExternalServer, Procedure, Workload, runbook};
use crate::product::postgres::common::{
    Contents, HaMode, MONITORING_CONNECTIONS, Postgres, REPLICA, SQL, Server, SqlDatabase, SqlName,
    SqlUser,
};

pub(super) use check::NO_PLACEMENT;

/// PostgreSQL as a service: an address outside the cluster, with its databases and the role that may use them.
/// It has no members, so it refuses `.on`, `.network`, `.image`, `.memory` and `.open_to`.
///
/// The role and the databases must exist already: nothing creates them. The role's password is the one that it has at the
/// service, and may contain any characters; `secrets` says where to enter it. Connections to the service leave the cluster.
/// The plan lists them, so that a firewall in between can allow them.
#[derive(Component, Clone, Debug)]
#[component(kind = "managed-postgres")]
pub struct ManagedPostgres {
    meta: Meta,
    /// The host name for writes.
    #[option(default = "none", cost = "recreate")]
    host: Option<Setting<DomainName>>,
    /// The host name for reads that may return slightly stale data.
    #[option(
        default = "the host name for writes",
        cost = "recreate",
        once = "name one host, such as the reader endpoint of your provider"
    )]
    read_host: Option<Setting<DomainName>>,
    /// The port, for writes and for reads.
    #[option(default_value = "5432", cost = "recreate")]
    port: Option<Setting<Port>>,
    /// A database that exists at the service.
    #[option(each = "database", default = "none", cost = "reload")]
    databases: Vec<Setting<SqlName>>,
    /// The role that applications log in with.
    #[option(
        default_value = "app",
        cost = "procedure",
        once = "write `.user(…)` for another login"
    )]
    role: Option<Setting<SqlName>>,
    /// Another role that exists at the service, with a password of its own.
    #[option(each = "user", default = "none", cost = "reload")]
    users: Vec<Setting<SqlName>>,
    /// Maximum number of connections that clients may open at a time, without those that the service reserves for itself.
    #[option(default_value = "100", cost = "reload", plain)]
    max_connections: Option<Setting<u32>>,
    /// Whether clients verify the service's certificate and host name. If not, connections are encrypted, but clients
    /// accept any server that answers.
    #[option(default_value = "true", cost = "recreate", plain)]
    verify: Option<Setting<bool>>,
    /// The file on each host with the service's CA certificates. Programs that connect without a pool need the
    /// file at the same path.
    #[option(default = "the CAs that the client's image trusts", cost = "recreate")]
    authorities: Option<Setting<AbsPath>>,
}

impl Postgres for ManagedPostgresRef {
    const SCHEME: HaMode = HaMode::Managed;
}

impl ManagedPostgres {
    fn contents(&self) -> Contents<'_> {
        let databases = self.databases.iter().map(|set| {
            let database = SqlDatabase::empty(set.value.clone());
            Setting::new(database, set.origin.clone())
        });
        let users = self.users.iter().map(|set| {
            let user = SqlUser::login_only(set.value.clone());
            Setting::new(user, set.origin.clone())
        });
        Contents {
            meta: &self.meta,
            role: self.role_or_default().value,
            databases: databases.collect(),
            users: users.collect(),
        }
    }

    /// What the author says is at the service.
    pub(super) fn server(&self) -> Server<'_> {
        Server {
            contents: self.contents(),
            roles: &[],
            parameters: &[],
            scheme: HaMode::Managed,
            synchronous: false,
            image: None,
            sizes: None,
            query_statistics: false,
        }
    }

    fn remote(&self, host: &DomainName) -> ExternalServer {
        ExternalServer {
            host: host.clone(),
            port: self.port_or_default().value,
        }
    }

    /// Where to get the password of a role.
    fn password_source(&self, role: &SqlName) -> Words {
        let host = self.host.as_ref();
        let host = host.map_or("the service", |set| set.value.as_str());
        Words::new(
            format!(
                "the password of role {role} at {host}: its provider gave it to you, or you set it in the provider's console"
            ),
            format!("{host} 上角色 {role} 的密码：由其提供方给出，或在其控制台中设置"),
        )
    }

    fn transport(&self) -> Transport {
        if self.verify_or_default().value {
            Transport::Verified {
                authorities: self.authorities.as_ref().map(|set| set.value.clone()),
            }
        } else {
            Transport::Encrypted
        }
    }
}

impl Component for ManagedPostgres {
    fn declare(&self, site: &Site<'_>) -> Declaration {
        let meta = &self.meta;
        let connections = self.max_connections_or_default().value;
        let free = connections.saturating_sub(MONITORING_CONNECTIONS);
        let remote =
            |set: &Option<Setting<DomainName>>| set.as_ref().map(|set| self.remote(&set.value));
        let (writes, reads) = (remote(&self.host), remote(&self.read_host));
        let contents = self.contents();
        let others = contents.other_users().map(|user| &user.name);
        let roles = others.chain([&contents.role]);
        let endpoints = contents.endpoints(free, site).into_iter();
        let endpoints = endpoints.filter_map(|of_members| {
            let remote = match (of_members.name.as_ref(), &reads) {
                (REPLICA, Some(reads)) => reads,
                (_, _) => writes.as_ref()?,
            };
            // The service has no members that clients could address.
            (of_members.name != SQL).then(|| Endpoint {
                served: ServedBy::External(remote.clone()),
                reach: Reach::Any,
                transport: self.transport(),
                ..of_members
            })
        });
        Declaration {
            endpoints: endpoints.collect(),
            secrets: [SecretDeclaration::new(
                meta,
                "app-password",
                Words::new(
                    "the application role at the service",
                    "托管服务上应用程序使用的角色",
                ),
            )]
            .into_iter()
            .chain(contents.other_user_secrets())
            .collect(),
            given: roles
                .map(|role| (contents.password(role), self.password_source(role)))
                .collect(),
            ..Declaration::default()
        }
    }

    fn lower(&self, _lowering: &Lowering<'_>) -> Vec<Workload> {
        Vec::new()
    }

    fn operations(&self, lowering: &Lowering<'_>) -> Vec<Procedure> {
        operations(self, lowering)
    }
}

/// The steps run on its clients, because nothing of the cluster runs at the service.
fn operations(managed: &ManagedPostgres, lowering: &Lowering<'_>) -> Vec<Procedure> {
    let Some(host) = managed.host.as_ref().map(|set| &set.value) else {
        return Vec::new();
    };
    let clients: Vec<_> = lowering
        .egress()
        .into_iter()
        .filter(|departure| &departure.to.host == host)
        .filter_map(|departure| lowering.members(&departure.from).first())
        .map(|member| member.name.clone())
        .collect();
    // A cluster without backups of its own has no chapter about them.
    let mut others = lowering.site.description.components.iter();
    let data = json!({
        "host": host,
        "port": managed.remote(host).port,
        "role": managed.contents().role(),
        "databases": managed.contents().databases().join(", "),
        "clients": clients,
        "has_backups": others.any(|other| !other.backs_up().is_empty()),
    });
    runbook(
        include_str!("runbook.md.hbs"),
        include_str!("runbook.zh.md.hbs"),
        &data,
    )
}
